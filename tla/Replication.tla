----------------------------- MODULE Replication -----------------------------
(* One partition on its brokers, with changing leaders, ISRs and processes:   *)
(* rules L1 to L6, P3, D2, D3, and the parts of B1 and B4 that affect a       *)
(* partition, at the newest format level.                                     *)
(*                                                                            *)
(*   clients --Produce-> leader <--Fetch-- followers                          *)
(*                         |  ^                                               *)
(*          AlterPartition v  | Replay (the metadata, late)                   *)
(*                       controller --Fence, Unfence, registration            *)
(*                                                                            *)
(* The controller is one atomic register here: Quorum.tla covers the          *)
(* durability of its log, and Controller.tla its failover. Brokers replay its *)
(* decisions late. Requests to it and, if FetchesInFlight, fetches may be     *)
(* delayed without limit or lost. Each fault is charged to `left`; only that  *)
(* and MaxLeaderEpoch bound a behaviour.                                      *)
EXTENDS Partition

CONSTANTS
    Replicas,           \* the brokers of the partition, in order of preference
    FlushBeforeAck,     \* acknowledge only flushed records
    FetchesInFlight,    \* FALSE: a fetch and its response are one step
    MaxLeaderEpoch,     \* steps that would begin a later leader epoch are disabled
    Budget              \* [appends, fences, silences, cleanStops, lossyStops]

VARIABLES
    partition,      \* the controller's metadata for the partition
    registration,   \* by broker: its broker epoch, and whether it is fenced
    ends,           \* by broker: the log that it has reported in this leader epoch
    broker,         \* by broker: its process, log and view; see Fresh
    fetches,        \* by follower and leader: the fetch or response in flight
    alters,         \* by leader: the AlterPartition request or response in flight
    acknowledged,   \* by value: the offset acknowledged with acks=all, or -1
    shown,          \* by offset: the first record that a consumer read there
    left            \* the part of Budget that is not spent

vars == <<partition, registration, ends, broker, fetches, alters, acknowledged, shown, left>>

Brokers == Range(Replicas)

Active == {b \in Brokers : ~registration[b].fenced}

RegisteredEpochs == [b \in Brokers |-> registration[b].epoch]

(******************************** a broker ***********************************)

(* The record at offset o is log[o + 1]. `waiting` has the offsets of the     *)
(* pending acks=all requests.                                                 *)
NoView == [leader |-> None, leaderEpoch |-> -1, isr |-> {}, recovering |-> FALSE,
           partitionEpoch |-> -1, brokers |-> <<>>]

NoProgress == [fetched |-> FALSE, end |-> 0, epoch |-> -1, over |-> FALSE]

InitialProgress == [b \in Brokers |-> NoProgress]

NoProposal == [kind |-> "none"]

Nothing == [kind |-> "none"]

(* The state of a process at its start; hw comes from the checkpoint. Until a *)
(* leader's log has agreed with this one (`confirmed`), only the disk says    *)
(* that it is complete. For `unproven` and `resigned` see Lead and Objected.  *)
Fresh(log, flushed, hw) ==
    [process |-> "up", log |-> log, flushed |-> flushed, hw |-> hw, view |-> NoView,
     progress |-> InitialProgress, proposal |-> NoProposal, waiting |-> {},
     confirmed |-> FALSE, unproven |-> Nothing, resigned |-> Nothing]

End(s) == Len(s.log)

LastEpoch(log) == IF log = <<>> THEN -1 ELSE log[Len(log)].epoch

(* The largest epoch not above `epoch` in the log, and its end offset.        *)
EndOfEpoch(log, epoch) ==
    LET upTo == {i \in DOMAIN log : log[i].epoch <= epoch}
        last == IF upTo = {} THEN 0 ELSE CHOOSE i \in upTo : \A j \in upTo : j <= i
    IN [epoch |-> IF last = 0 THEN epoch ELSE log[last].epoch, end |-> last]

(* The first `end` records, as the epoch of the last one and their number.    *)
Below(log, end) == [epoch |-> IF end = 0 THEN -1 ELSE log[end].epoch, end |-> end]

Leads(b, s) == s.view.leader = b /\ s.resigned = Nothing

HasRole(s) == s.view.leader # None /\ s.resigned = Nothing

Follows(b, s) == s.view.leader \notin {None, b}

(* The offset at which this leader's epoch begins.                            *)
EpochStart(s) == Cardinality({i \in DOMAIN s.log : s.log[i].epoch < s.view.leaderEpoch})

(* Broker b's view of the metadata. A broker that does not lead reads only    *)
(* the leader and the leader epoch.                                           *)
ViewFor(b, p, registered) ==
    IF p.leader = b
    THEN [leader |-> b, leaderEpoch |-> p.leaderEpoch, isr |-> p.isr,
          recovering |-> p.recovering, partitionEpoch |-> p.partitionEpoch,
          brokers |-> registered]
    ELSE [NoView EXCEPT !.leader = p.leader, !.leaderEpoch = p.leaderEpoch]

(********************** the leader's ISR (L1, L2, L3, L5) ********************)

IsBehind(s, f) == ~s.progress[f].fetched \/ s.progress[f].end < End(s)

Enough(s) == Cardinality(s.view.isr) >= Effective(MinIsr, Len(Replicas))

(* L1: the conditions for joining the ISR, all evaluated in one state.        *)
MayJoin(b, s, f) ==
    LET seen == s.progress[f]
    IN /\ f # b /\ f \notin s.view.isr
       /\ seen.fetched
       /\ seen.end >= s.hw \/ ~Holds("join-below-high-watermark")
       /\ seen.end >= EpochStart(s) \/ ~Holds("join-before-epoch-start")
       /\ \/ s.view.brokers[f] = [epoch |-> seen.epoch, fenced |-> FALSE]
          \/ ~Holds("fenced-joins-isr")

(* L2: the current ISR, the proposed ISR, and the followers that the leader   *)
(* would propose if no proposal were open.                                    *)
MaximalIsr(b, s) ==
    IF ~Holds("hw-over-committed-isr") THEN s.view.isr
    ELSE s.view.isr
         \cup (IF s.proposal.kind \in {"sent", "unanswered", "decided"}
               THEN s.proposal.asked.isr ELSE {})
         \cup {f \in Brokers : MayJoin(b, s, f)}

OwnEnd(s) == IF FlushBeforeAck THEN s.flushed ELSE End(s)

(* L2: the smallest log end in the maximal ISR. It does not advance until     *)
(* every member has fetched in this epoch, or while the ISR is too small.     *)
Settled(b, s) ==
    LET held(f) == IF s.progress[f].fetched THEN s.progress[f].end ELSE s.hw
        all     == {OwnEnd(s)} \cup {held(f) : f \in MaximalIsr(b, s) \ {b}}
        lowest  == CHOOSE e \in all : \A other \in all : e <= other
    IN IF ~Enough(s) /\ Holds("hw-under-min-isr") THEN s
       ELSE [s EXCEPT !.hw = Larger(@, lowest)]

(* L3: the leader proposes a new ISR, unless a proposal is open. After an     *)
(* unclean election, the proposal reports that the leader has recovered.      *)
Proposed(b, s) ==
    LET late  == {f \in s.view.isr \ {b} : s.progress[f].over /\ IsBehind(s, f)}
        isr   == (s.view.isr \ late) \cup {f \in Brokers : MayJoin(b, s, f)} \cup {b}
        epoch(m) == IF m = b THEN s.view.brokers[b].epoch
                    ELSE IF s.progress[m].fetched THEN s.progress[m].epoch ELSE -1
        asked == [leaderEpoch |-> s.view.leaderEpoch,
                  partitionEpoch |-> s.view.partitionEpoch,
                  isr |-> isr, epochs |-> [m \in isr |-> epoch(m)]]
    IN IF s.proposal # NoProposal \/ (isr = s.view.isr /\ ~s.view.recovering) THEN s
       ELSE [s EXCEPT !.proposal = [kind |-> "sent", asked |-> asked]]

(* A new ISR takes effect: the open proposal is void, and a removed follower  *)
(* must fetch again before it may rejoin.                                     *)
IsrSettled(b, s, before) ==
    LET known(f) == IF f \in s.view.isr THEN s.progress[f]
                    ELSE IF f \in before THEN NoProgress
                    ELSE [s.progress[f] EXCEPT !.over = FALSE]
        now == [s EXCEPT !.proposal = NoProposal,
                         !.progress = [f \in Brokers |-> known(f)]]
    IN Settled(b, Proposed(b, now))

Forgotten(s) == IF Holds("keep-follower-state") THEN InitialProgress ELSE s.progress

(* L5: the broker leads a new epoch. Pending requests of its last epoch keep  *)
(* waiting. D3: its log is unproven unless it was eligible and confirmed.     *)
Lead(b, s, view) ==
    LET kind     == IF view.recovering THEN "stand-in" ELSE "eligible"
        unproven == IF kind = "eligible" /\ s.confirmed THEN Nothing
                    ELSE [kind |-> kind, last |-> Below(s.log, End(s))]
    IN Settled(b, Proposed(b,
        [s EXCEPT !.view = view, !.hw = Smaller(@, End(s)), !.proposal = NoProposal,
                  !.progress = Forgotten(s), !.unproven = unproven, !.resigned = Nothing]))

(****************************** the follower (L4) ****************************)

Truncated(s, to) ==
    IF to >= End(s) THEN s
    ELSE [s EXCEPT !.log = SubSeq(@, 1, to), !.hw = Smaller(@, to),
                   !.flushed = Smaller(@, to)]

(* Pending requests fail with NOT_LEADER_OR_FOLLOWER.                         *)
Rest(s, view) ==
    [s EXCEPT !.view = view, !.proposal = NoProposal, !.waiting = {},
              !.progress = Forgotten(s), !.unproven = Nothing, !.resigned = Nothing]

(* The follower's first fetch finds where its log diverges from the leader's. *)
Follow(s, view) ==
    LET now == [Rest(s, view) EXCEPT !.hw = Smaller(@, End(s))]
    IN IF Holds("truncate-to-high-watermark") THEN now ELSE Truncated(now, now.hw)

(* A new leader epoch gives the broker a new role. Within an epoch, only the  *)
(* leader reacts to other changes.                                            *)
Replayed(b, s, view) ==
    LET same == Leads(b, s) /\ view.leader = b /\ view.leaderEpoch = s.view.leaderEpoch
        seen == [s EXCEPT !.view = view]
    IN IF same /\ view.partitionEpoch > s.view.partitionEpoch
           THEN IsrSettled(b, seen, s.view.isr)
       ELSE IF same THEN Settled(b, Proposed(b, seen))
       ELSE IF view.leader = b THEN Lead(b, s, view)
       ELSE IF view.leader = None THEN Rest(s, view)
       ELSE Follow(s, view)

(* The fetch position acknowledges the records below it. With FlushBeforeAck, *)
(* the follower fetches only after it has flushed them.                       *)
Fetching(b, s) == Follows(b, s) /\ (FlushBeforeAck => s.flushed = End(s))

Position(s) ==
    [leaderEpoch |-> s.view.leaderEpoch, offset |-> End(s),
     lastEpoch |-> IF Holds("truncate-to-high-watermark") THEN LastEpoch(s.log) ELSE -1]

Diverges(log, position) ==
    LET parting == EndOfEpoch(log, position.lastEpoch)
    IN /\ position.lastEpoch # -1 /\ Holds("ignore-divergence")
       /\ parting.epoch < position.lastEpoch \/ parting.end < position.offset

(* The conditions under which the leader refuses a fetch from f.              *)
Refused(b, s, f, epoch, position) ==
    \/ ~Leads(b, s)
    \/ position.leaderEpoch < s.view.leaderEpoch /\ Holds("skip-leader-epoch")
    \/ position.leaderEpoch > s.view.leaderEpoch
    \/ s.progress[f].fetched /\ epoch < s.progress[f].epoch

(* A fetch clears f's lag mark (`over`) if f has reached the leader's log end *)
(* or has fetched before. This approximates L1's "reached the log end as of   *)
(* its last fetch".                                                           *)
StaysOver(s, f, position) ==
    s.progress[f].over /\ ~s.progress[f].fetched /\ position.offset < End(s)

(* A valid fetch shows that f has every record below its position.            *)
Observed(b, s, f, epoch, position, over) ==
    LET was  == s.progress[f]
        now  == [fetched |-> TRUE, end |-> position.offset, epoch |-> epoch, over |-> over]
        next == [s EXCEPT !.progress[f] = now]
    IN IF [was EXCEPT !.over = over] = now THEN next ELSE Settled(b, Proposed(b, next))

(* D3: a leader with an unproven log, which has committed nothing in its      *)
(* epoch, does not truncate a longer log of a follower outside the ISR.       *)
Doubts(s, f, position) ==
    /\ s.unproven # Nothing /\ s.hw <= s.unproven.last.end
    /\ f \notin s.view.isr
    /\ IsLonger([epoch |-> position.lastEpoch, end |-> position.offset], s.unproven.last)
    /\ position.lastEpoch < s.view.leaderEpoch /\ position.offset > s.hw

(* The records that a successor must have too.                                *)
Kept(s) == IF s.unproven.kind = "eligible" THEN s.unproven.last ELSE Below(s.log, s.hw)

(* The leader handles a fetch: the result is its next state and its response. *)
(* A valid fetch returns the updated high watermark.                          *)
ServedAs(b, s, f, epoch, position, over) ==
    IF Refused(b, s, f, epoch, position)
        THEN [next |-> s, outcome |-> [kind |-> "refused"]]
    ELSE IF (Diverges(s.log, position) \/ position.offset > End(s)) /\ Doubts(s, f, position)
        THEN [next |-> s, outcome |-> [kind |-> "shorter", kept |-> Kept(s)]]
    ELSE IF Diverges(s.log, position)
        THEN [next |-> s, outcome |-> [kind |-> "diverging",
                                       parting |-> EndOfEpoch(s.log, position.lastEpoch)]]
    ELSE IF position.offset > End(s)
        THEN [next |-> s, outcome |-> [kind |-> "out-of-range", end |-> End(s)]]
    ELSE LET next == Observed(b, s, f, epoch, position, over)
         IN [next |-> next,
             outcome |-> [kind |-> "records", hw |-> next.hw,
                          records |-> SubSeq(next.log, position.offset + 1, End(next))]]

Served(b, s, f, epoch, position) == ServedAs(b, s, f, epoch, position, StaysOver(s, f, position))

(* D3: whether the follower has the records that a shorter leader must keep.  *)
Continues(s, kept) ==
    LET own == EndOfEpoch(s.log, kept.epoch)
    IN \/ s.hw >= kept.end
       \/ own.epoch = kept.epoch /\ own.end >= kept.end
       \/ ~Holds("diverged-log-leads")

(* The end of the follower's log that a response asks for. If this log lacks  *)
(* the epoch that the leader returned, the next response asks for less        *)
(* (KIP-279).                                                                 *)
CutAt(s, outcome) ==
    LET common(part) == Smaller(part.end, EndOfEpoch(s.log, part.epoch).end)
    IN CASE outcome.kind = "diverging" -> common(outcome.parting)
         [] outcome.kind = "out-of-range" -> outcome.end
         [] outcome.kind = "shorter" /\ ~Continues(s, outcome.kept) -> common(outcome.kept)
         [] OTHER -> End(s)

(* D3: the follower objects instead of truncating committed records, and asks *)
(* to lead if its log continues that of a leader with doubts. It would then   *)
(* be the only eligible replica, so it flushes first, and fetches again.      *)
FlushesFirst(s, outcome) ==
    /\ outcome.kind = "shorter" /\ Continues(s, outcome.kept)
    /\ s.flushed < Smaller(outcome.kept.end, End(s)) /\ Holds("successor-unflushed")

ObjectionTo(s, outcome) ==
    LET objection(kind, at) == [kind |-> kind, leaderEpoch |-> s.view.leaderEpoch, at |-> at]
    IN IF FlushesFirst(s, outcome) THEN Nothing
       ELSE IF outcome.kind = "shorter" /\ Continues(s, outcome.kept)
           THEN objection("longer", outcome.kept.end)
       ELSE IF CutAt(s, outcome) < s.hw THEN objection("committed", CutAt(s, outcome))
       ELSE Nothing

(* The follower applies a response. Only one with records has a high          *)
(* watermark.                                                                 *)
ApplyResponse(s, outcome) ==
    IF outcome.kind = "records"
    THEN LET log == s.log \o outcome.records
         IN [s EXCEPT !.log = log, !.hw = Larger(@, Smaller(outcome.hw, Len(log))),
                      !.confirmed = TRUE]
    ELSE IF FlushesFirst(s, outcome) THEN [s EXCEPT !.flushed = End(s)]
    ELSE IF ObjectionTo(s, outcome) = Nothing THEN Truncated(s, CutAt(s, outcome)) ELSE s

(* D3: the leader gets objection o of follower f. It stays if it has          *)
(* committed other records there. Otherwise it resigns, and drops the         *)
(* uncommitted records of its epoch.                                          *)
Heeds(b, s, o) == o # Nothing /\ Leads(b, s) /\ o.leaderEpoch = s.view.leaderEpoch

Overrules(b, s, o) == Heeds(b, s, o) /\ o.kind = "committed" /\ s.hw > o.at

Objected(b, s, f, epoch, o) ==
    LET idle == Rest(s, [NoView EXCEPT !.leader = b, !.leaderEpoch = s.view.leaderEpoch])
    IN IF Heeds(b, s, o) /\ s.hw <= o.at /\ s.view.brokers[f] = [epoch |-> epoch, fenced |-> FALSE]
       THEN [Truncated(idle, Larger(EpochStart(s), s.hw))
                EXCEPT !.resigned = [kind |-> "lacks", holder |-> f, epoch |-> epoch]]
       ELSE s

Overruled(f, s, l, o) ==
    IF Follows(f, s) /\ s.view.leader = l /\ s.view.leaderEpoch = o.leaderEpoch
    THEN [s EXCEPT !.hw = Smaller(@, o.at)] ELSE s

(* The leader sends a response only if it has records, a higher high          *)
(* watermark or a truncation point.                                           *)
IsWorthSending(outcome, knownHw) ==
    \/ outcome.kind \in {"diverging", "out-of-range", "shorter"}
    \/ outcome.kind = "records" /\ (outcome.records # <<>> \/ outcome.hw > knownHw)

(************************ the common end of every step ***********************)

(* L2, I5: acks=all is answered once the high watermark is past the record,   *)
(* with NOT_ENOUGH_REPLICAS_AFTER_APPEND if the ISR is too small by then.     *)
Answered(s) == {o \in s.waiting : o < s.hw}

Released(s) == [s EXCEPT !.waiting = @ \ Answered(s)]

Acknowledging(acks, s) ==
    IF Answered(s) = {} \/ (~Enough(s) /\ Holds("append-under-min-isr")) THEN acks
    ELSE [v \in DOMAIN acks |->
            LET offsets == {o \in Answered(s) : s.log[o + 1].value = v}
            IN IF offsets = {} THEN acks[v] ELSE CHOOSE o \in offsets : TRUE]

(* Consumers immediately read all records below the high watermark of any     *)
(* leader or follower.                                                        *)
Showing(records, s) ==
    IF ~HasRole(s) \/ s.hw <= Len(records) THEN records
    ELSE records \o SubSeq(s.log, Len(records) + 1, s.hw)

(* A broker sends its pending proposal or fetch whenever it has no such       *)
(* request in flight.                                                         *)
NoAlter == [kind |-> "none"]

Sending(requests) ==
    [b \in Brokers |->
        IF requests[b] = NoAlter /\ broker'[b].proposal.kind = "sent"
        THEN [kind |-> "asked", sender |-> registration'[b].epoch,
              asked |-> broker'[b].proposal.asked]
        ELSE requests[b]]

NoFetch == [kind |-> "none"]

Asking(exchanges) ==
    IF ~FetchesInFlight THEN exchanges
    ELSE [f \in Brokers |-> [l \in Brokers |->
            IF /\ exchanges[f][l] = NoFetch
               /\ Fetching(f, broker'[f]) /\ broker'[f].view.leader = l
            THEN [kind |-> "asked", epoch |-> registration'[f].epoch,
                  position |-> Position(broker'[f])]
            ELSE exchanges[f][l]]]

(* Broker b takes state s. `requests` and `exchanges` are the AlterPartition  *)
(* and fetch messages then in flight.                                         *)
Step(b, s, requests, exchanges) ==
    /\ broker' = [broker EXCEPT ![b] = Released(s)]
    /\ acknowledged' = Acknowledging(acknowledged, s)
    /\ shown' = Showing(shown, s)
    /\ alters' = Sending(requests)
    /\ fetches' = Asking(exchanges)

LocalStep(b, s) == UNCHANGED <<partition, registration>> /\ Step(b, s, alters, fetches)

OnlyController ==
    /\ partition'.leaderEpoch <= MaxLeaderEpoch
    /\ UNCHANGED <<broker, fetches, alters, acknowledged, shown>>

Spend(what) == left[what] > 0 /\ left' = [left EXCEPT ![what] = @ - 1]

IsUp(b) == broker[b].process = "up"

(********************************** actions **********************************)

(* I5: the leader refuses the record, or appends it in its epoch. Each record *)
(* has a unique value.                                                        *)
Produce(b) ==
    LET s == broker[b]
        record == [epoch |-> s.view.leaderEpoch, value |-> Budget.appends - left.appends]
        next == IF Enough(s) \/ ~Holds("append-under-min-isr")
                THEN Settled(b, [s EXCEPT !.log = Append(@, record), !.waiting = @ \cup {End(s)}])
                ELSE s
    IN /\ Leads(b, s)
       /\ Spend("appends")
       /\ LocalStep(b, next)

(* The broker replays the latest metadata.                                    *)
Replay(b) ==
    LET s    == broker[b]
        view == ViewFor(b, partition, registration)
    IN /\ IsUp(b)
       /\ IF Leads(b, s) THEN view # s.view ELSE view.leaderEpoch # s.view.leaderEpoch
       /\ LocalStep(b, Replayed(b, s, view))
       /\ UNCHANGED left

(* L4, D3: a fetch, its response and an objection as one step.                *)
Fetch(f, l) ==
    LET served == Served(l, broker[l], f, registration[f].epoch, Position(broker[f]))
        news   == IsWorthSending(served.outcome, broker[f].hw)
        o      == ObjectionTo(broker[f], served.outcome)
        taken  == IF Overrules(l, served.next, o) THEN Overruled(f, broker[f], l, o)
                  ELSE IF news THEN ApplyResponse(broker[f], served.outcome) ELSE broker[f]
        leader == Objected(l, served.next, f, registration[f].epoch, o)
    IN /\ ~FetchesInFlight
       /\ IsUp(f) /\ IsUp(l)
       /\ Fetching(f, broker[f]) /\ broker[f].view.leader = l
       /\ UNCHANGED <<partition, registration, fetches, left>>
       /\ broker' = [broker EXCEPT ![f] = taken, ![l] = Released(leader)]
       /\ acknowledged' = Acknowledging(acknowledged, served.next)
       /\ shown' = Showing(Showing(shown, served.next), taken)
       /\ alters' = Sending(alters)

Wanted(f, l, position) ==
    /\ Fetching(f, broker[f]) /\ broker[f].view.leader = l
    /\ Position(broker[f]) = position

(* L4: the leader answers a fetch. If the response would be empty, it holds   *)
(* the fetch, or drops it if the follower no longer waits for it.             *)
Serve(f, l) ==
    LET x      == fetches[f][l]
        served == Served(l, broker[l], f, x.epoch, x.position)
        answer == [kind |-> "answered", position |-> x.position, outcome |-> served.outcome]
        after  == IF IsWorthSending(served.outcome, broker[f].hw) THEN answer
                  ELSE IF Wanted(f, l, x.position) THEN x ELSE NoFetch
    IN /\ x.kind = "asked" /\ IsUp(l)
       /\ UNCHANGED <<partition, registration, left>>
       /\ Step(l, served.next, alters, [fetches EXCEPT ![f][l] = after])

(* L4: the follower uses a response only if it matches the current fetch.     *)
Take(f, l) ==
    LET x       == fetches[f][l]
        current == Wanted(f, l, x.position)
        follows == Follows(f, broker[f])
        uses    == follows /\ (current \/ ~Holds("stale-fetch-response"))
        o       == IF uses THEN ObjectionTo(broker[f], x.outcome) ELSE Nothing
        sent    == IF o = Nothing THEN NoFetch
                   ELSE [kind |-> "objected", epoch |-> registration[f].epoch, objection |-> o]
    IN /\ x.kind = "answered"
       /\ UNCHANGED <<partition, registration, left>>
       /\ Step(f, IF uses THEN ApplyResponse(broker[f], x.outcome) ELSE broker[f],
               alters, [fetches EXCEPT ![f][l] = sent])

(* D3: an objection and its response use the connection of the fetches.       *)
Hear(f, l) ==
    LET x      == fetches[f][l]
        answer == IF Overrules(l, broker[l], x.objection)
                  THEN [kind |-> "overruled", objection |-> x.objection] ELSE NoFetch
    IN /\ x.kind = "objected" /\ IsUp(l)
       /\ UNCHANGED <<partition, registration, left>>
       /\ Step(l, Objected(l, broker[l], f, x.epoch, x.objection),
               alters, [fetches EXCEPT ![f][l] = answer])

GiveUp(f, l) ==
    /\ fetches[f][l].kind = "overruled"
    /\ UNCHANGED <<partition, registration, left>>
    /\ Step(f, Overruled(f, broker[f], l, fetches[f][l].objection),
            alters, [fetches EXCEPT ![f][l] = NoFetch])

(* Any message is lost, except a current fetch, which would be resent at      *)
(* once.                                                                      *)
LoseFetch(f, l) ==
    LET x == fetches[f][l]
    IN /\ x # NoFetch /\ (x.kind = "asked" => ~Wanted(f, l, x.position))
       /\ UNCHANGED <<partition, registration, left>>
       /\ Step(f, broker[f], alters, [fetches EXCEPT ![f][l] = NoFetch])

(* P3, P4: the controller decides on an AlterPartition request. A sender that *)
(* is down receives no response.                                              *)
Decide(b) ==
    LET x     == alters[b]
        error == IF x.sender # registration[b].epoch THEN "STALE_BROKER_EPOCH"
                 ELSE AlterError(partition, b, x.asked, Active, RegisteredEpochs)
        after == IF error = "" THEN Change(partition, Altered(x.asked.isr, FALSE), Active)
                 ELSE Refusal(partition, error)
        answer == [kind |-> "answered", leaderEpoch |-> x.asked.leaderEpoch,
                   partitionEpoch |-> x.asked.partitionEpoch, error |-> error]
    IN /\ x.kind = "asked"
       /\ partition' = after
       /\ alters' = [alters EXCEPT ![b] = IF IsUp(b) THEN answer ELSE NoAlter]
       /\ UNCHANGED <<registration, broker, fetches, acknowledged, shown, left>>

(* L3: the state of an open proposal after a response.                        *)
AfterAnswer(error) ==
    IF error = "INELIGIBLE_REPLICA" THEN "rolled-back"
    ELSE IF error \in {"", "FENCED_LEADER_EPOCH", "INVALID_UPDATE_VERSION", "INVALID_REQUEST"}
    THEN "decided" ELSE "unanswered"

TakeAheadOfTheRecord(b, s, granted) ==
    IsrSettled(b, [s EXCEPT !.view.isr = granted.isr,
                            !.view.partitionEpoch = @ + 1,
                            !.view.recovering = FALSE], s.view.isr)

(* L3: a response counts only if it matches the leader epoch and the          *)
(* partition epoch. A new ISR takes effect with its record in the metadata    *)
(* log, never with the response.                                              *)
Learned(b, s, x) ==
    LET current == /\ Leads(b, s) /\ s.proposal.kind = "sent"
                   /\ \/ /\ x.leaderEpoch = s.view.leaderEpoch
                         /\ x.partitionEpoch = s.view.partitionEpoch
                      \/ ~Holds("stale-alter-partition")
        becomes(kind) == [s EXCEPT !.proposal =
            IF kind = "rolled-back" THEN [kind |-> kind]
            ELSE [kind |-> kind, asked |-> s.proposal.asked]]
    IN IF ~current THEN s
       ELSE IF x.error = "" /\ ~Holds("grant-before-record")
       THEN TakeAheadOfTheRecord(b, s, s.proposal.asked)
       ELSE becomes(AfterAnswer(x.error))

Learn(b) ==
    /\ alters[b].kind = "answered"
    /\ UNCHANGED <<partition, registration, left>>
    /\ Step(b, Learned(b, broker[b], alters[b]), [alters EXCEPT ![b] = NoAlter], fetches)

(* A response is lost, or a request that is no longer the leader's open       *)
(* proposal.                                                                  *)
LoseAlter(b) ==
    LET x == alters[b]
    IN /\ \/ x.kind = "answered"
          \/ /\ x.kind = "asked"
             /\ broker[b].proposal # [kind |-> "sent", asked |-> x.asked]
       /\ UNCHANGED <<partition, registration, left>>
       /\ Step(b, broker[b], [alters EXCEPT ![b] = NoAlter], fetches)

(* L3: after a refusal the leader backs off, then proposes again.             *)
AskedAnew(b, s) == Settled(b, Proposed(b, [s EXCEPT !.proposal = NoProposal]))

RetryAlter(b) ==
    /\ broker[b].proposal.kind = "rolled-back"
    /\ LocalStep(b, AskedAnew(b, broker[b]))
    /\ UNCHANGED left

(* f has lagged for replica.lag.time.max.ms, so the leader proposes to remove *)
(* it from the ISR.                                                           *)
FoundSilent(b, s, f) == Proposed(b, [s EXCEPT !.progress[f].over = TRUE])

Silent(b, f) ==
    LET s == broker[b]
    IN /\ Leads(b, s) /\ f # b
       /\ f \in s.view.isr /\ IsBehind(s, f) /\ ~s.progress[f].over
       /\ Spend("silences")
       /\ LocalStep(b, FoundSilent(b, s, f))

Flush(b) ==
    LET s == [broker[b] EXCEPT !.flushed = End(broker[b])]
    IN /\ FlushBeforeAck /\ IsUp(b) /\ broker[b] # s
       /\ LocalStep(b, IF Leads(b, s) THEN Settled(b, s) ELSE s)
       /\ UNCHANGED left

(* B4: the partition changes first, then the registration.                    *)
Fence(b) ==
    /\ ~registration[b].fenced
    /\ Spend("fences")
    /\ partition' = Change(partition, Left(b), Active)
    /\ registration' = [registration EXCEPT ![b].fenced = TRUE]
    /\ OnlyController

(* B4: the registration changes first, then a partition without a leader has  *)
(* an election.                                                               *)
Unfence(b) ==
    /\ registration[b].fenced /\ IsUp(b)
    /\ registration' = [registration EXCEPT ![b].fenced = FALSE]
    /\ partition' = IF partition.leader # None THEN partition
                    ELSE Change(partition, Elect("online"), Active \cup {b})
    /\ UNCHANGED left
    /\ OnlyController

(* Reports count until the leader epoch or their broker's epoch changes.      *)
Current(reports) ==
    [b \in Brokers |->
        IF /\ partition'.leaderEpoch = partition.leaderEpoch
           /\ registration'[b].epoch = registration[b].epoch
        THEN reports[b] ELSE Unreported]

(* D2: a replica without a leader reports its log. D3: a leader reports that  *)
(* it has resigned. The controller gets either at once.                       *)
HasReport(b) ==
    /\ IsUp(b) /\ ~HasRole(broker[b])
    /\ broker[b].view.leaderEpoch = partition.leaderEpoch

Reports(b) ==
    IF broker[b].resigned # Nothing THEN ends
    ELSE [ends EXCEPT ![b] = Below(broker[b].log, End(broker[b]))]

AfterReport(b) ==
    IF broker[b].resigned # Nothing
    THEN Succeeded(partition, b, broker[b].resigned, Active, RegisteredEpochs)
    ELSE ChangeWith(partition, Elect("online"), Active, Reports(b))

Report(b) ==
    /\ HasReport(b)
    /\ partition' = AfterReport(b)
    /\ UNCHANGED <<registration, left>>
    /\ ends' = Current(Reports(b))
    /\ OnlyController

(* The process ends and its connections close. An AlterPartition request in   *)
(* flight may still arrive.                                                   *)
GoDown(b, how, kept, flushed) ==
    LET hw   == IF how = "crashed" THEN 0 ELSE broker[b].hw
        down == [Fresh(SubSeq(broker[b].log, 1, kept), flushed, hw)
                    EXCEPT !.process = how]
        cut  == [f \in Brokers |-> [l \in Brokers |->
                    IF b \in {f, l} THEN NoFetch ELSE fetches[f][l]]]
    IN /\ IsUp(b)
       /\ UNCHANGED <<partition, registration>>
       /\ Step(b, down, [alters EXCEPT ![b] = IF @.kind = "answered" THEN NoAlter ELSE @], cut)

(* An orderly stop, or a kill while the machine stays up: no record is lost,  *)
(* flushed or not, and the next registration reports a clean stop.            *)
Stop(b) == Spend("cleanStops") /\ GoDown(b, "stopped", End(broker[b]), broker[b].flushed)

(* A power failure keeps any prefix of the unflushed records. L6: the         *)
(* checkpointed high watermark is no longer valid for this log.               *)
Crash(b) ==
    /\ Spend("lossyStops")
    /\ \E kept \in broker[b].flushed..End(broker[b]) : GoDown(b, "crashed", kept, kept)

(* B1, L6: a new incarnation registers as fenced, and ignores metadata from   *)
(* before its registration. A power failure takes no flushed record.          *)
Restart(b) ==
    LET lost == IF broker[b].process = "crashed" /\ ~FlushBeforeAck
                THEN LostTail(b) ELSE Left(b)
        up   == [broker[b] EXCEPT !.process = "up"]
        view == IF Holds("view-without-registration") THEN ViewFor(b, partition', registration')
                ELSE ViewFor(b, partition, registration)
    IN /\ ~IsUp(b)
       /\ partition' = Change(partition, lost, Active)
       /\ partition'.leaderEpoch <= MaxLeaderEpoch
       /\ registration' = [registration EXCEPT
                            ![b] = [epoch |-> @.epoch + 1, fenced |-> TRUE]]
       /\ Step(b, Replayed(b, up, view), [alters EXCEPT ![b] = NoAlter], fetches)
       /\ UNCHANGED left

(******************************** behaviours *********************************)

Init ==
    /\ partition = NewPartition(Replicas, Brokers)
    /\ registration = [b \in Brokers |-> [epoch |-> 0, fenced |-> FALSE]]
    /\ ends = [b \in Brokers |-> Unreported]
    /\ broker = [b \in Brokers |->
                    Replayed(b, Fresh(<<>>, 0, 0), ViewFor(b, partition, registration))]
    /\ alters = [b \in Brokers |-> NoAlter]
    /\ fetches = [f \in Brokers |-> [l \in Brokers |->
                    IF FetchesInFlight /\ f # l /\ l = Replicas[1]
                    THEN [kind |-> "asked", epoch |-> 0,
                          position |-> [leaderEpoch |-> 0, offset |-> 0, lastEpoch |-> -1]]
                    ELSE NoFetch]]
    /\ acknowledged = [v \in 0..(Budget.appends - 1) |-> -1]
    /\ shown = <<>>
    /\ left = Budget

OtherStep(b) ==
    \/ Produce(b) \/ Replay(b) \/ Flush(b)
    \/ Decide(b) \/ Learn(b) \/ LoseAlter(b) \/ RetryAlter(b)
    \/ Fence(b) \/ Unfence(b) \/ Stop(b) \/ Crash(b) \/ Restart(b)
    \/ \E other \in Brokers :
        \/ Silent(b, other) \/ Fetch(b, other)
        \/ Serve(b, other) \/ Take(b, other) \/ LoseFetch(b, other)
        \/ Hear(b, other) \/ GiveUp(b, other)

Next == \E b \in Brokers : Report(b) \/ (OtherStep(b) /\ ends' = Current(ends))

Spec == Init /\ [][Next]_vars

(* Liveness assumes that the network eventually delivers a repeated message,  *)
(* the controller handles requests, brokers replay, flush, fetch and restart, *)
(* and no running broker stays fenced. The formulas avoid WF because TLC      *)
(* evaluates ENABLED without caching, which takes minutes per state.          *)
MayReplay(b) ==
    LET s    == broker[b]
        view == ViewFor(b, partition, registration)
    IN IsUp(b) /\ IF Leads(b, s) THEN view # s.view ELSE view.leaderEpoch # s.view.leaderEpoch

MayUnfence(b) ==
    /\ registration[b].fenced /\ IsUp(b)
    /\ partition.leader = None =>
        Change(partition, Elect("online"), Active \cup {b}).leaderEpoch <= MaxLeaderEpoch

MayRestart(b) ==
    /\ ~IsUp(b)
    /\ LET lost == IF broker[b].process = "crashed" THEN LostTail(b) ELSE Left(b)
       IN Change(partition, lost, Active).leaderEpoch <= MaxLeaderEpoch

(* A fetch would change the state.                                            *)
MayFetch(f) ==
    /\ ~FetchesInFlight /\ IsUp(f) /\ Fetching(f, broker[f])
    /\ LET l      == broker[f].view.leader
           served == Served(l, broker[l], f, registration[f].epoch, Position(broker[f]))
       IN /\ IsUp(l)
          /\ \/ served.next # broker[l]
             \/ /\ IsWorthSending(served.outcome, broker[f].hw)
                /\ ApplyResponse(broker[f], served.outcome) # broker[f]
             \/ LET o == ObjectionTo(broker[f], served.outcome)
                IN Objected(l, broker[l], f, registration[f].epoch, o) # broker[l]

MayReport(b) ==
    /\ HasReport(b) /\ AfterReport(b).leaderEpoch <= MaxLeaderEpoch
    /\ AfterReport(b) # partition \/ Reports(b) # ends

Fairness ==
    \A b \in Brokers :
        /\ []<>~MayReplay(b) \/ []<><<Replay(b)>>_vars
        /\ []<>~MayUnfence(b) \/ []<><<Unfence(b)>>_vars
        /\ []<>~MayRestart(b) \/ []<><<Restart(b)>>_vars
        /\ []<>~MayReport(b) \/ []<><<Report(b)>>_vars
        /\ []<>~MayFetch(b) \/ []<><<\E l \in Brokers : Fetch(b, l)>>_vars
        /\ []<>(alters[b].kind # "asked") \/ []<><<Decide(b)>>_vars
        /\ <>[](alters[b].kind # "answered") \/ []<><<Learn(b)>>_vars
        /\ []<>(broker[b].proposal.kind # "rolled-back") \/ []<><<RetryAlter(b)>>_vars
        /\ []<>~(FlushBeforeAck /\ IsUp(b) /\ broker[b].flushed < End(broker[b]))
            \/ []<><<Flush(b)>>_vars

FairSpec == Spec /\ Fairness

(*********************************** safety **********************************)

TypeOk ==
    /\ partition.leader \in Brokers \cup {None}
    /\ \A b \in Brokers :
        /\ broker[b].process \in {"up", "stopped", "crashed"}
        /\ broker[b].flushed <= End(broker[b])
        /\ ~IsUp(b) => broker[b].view = NoView
        /\ Leads(b, broker[b]) => broker[b].hw <= End(broker[b])

(* The electable replicas that are up. A broker that is down must register,   *)
(* and so leave the ISR, before it can lead again.                            *)
Candidates == {b \in ElectableSet(partition) : IsUp(b)}

HoldsRecord(b, offset, record) ==
    End(broker[b]) > offset /\ broker[b].log[offset + 1] = record

(* An acknowledged record is on every electable replica.                      *)
AcknowledgedIsElectable ==
    \A b \in Candidates, v \in DOMAIN acknowledged :
        acknowledged[v] # -1 =>
            /\ End(broker[b]) > acknowledged[v]
            /\ broker[b].log[acknowledged[v] + 1].value = v

(* Every record that a consumer has read is on every electable replica.       *)
ShownIsElectable ==
    \A b \in Candidates, i \in DOMAIN shown : HoldsRecord(b, i - 1, shown[i])

Visible(b) == IF HasRole(broker[b]) THEN broker[b].hw ELSE 0

(* F2: all consumers read the same record at an offset.                       *)
ConsumersAgree ==
    \A b \in Brokers, i \in DOMAIN shown :
        i <= Visible(b) => HoldsRecord(b, i - 1, shown[i])

LogsAgree ==
    \A a, b \in Brokers :
        \A i \in 1..Smaller(Visible(a), Visible(b)) : broker[a].log[i] = broker[b].log[i]

(* B5, KIP-841.                                                               *)
IsrIsActive == partition.isr \subseteq Active

PartitionIsSound == SoundPartition(partition)

(* A leader's high watermark does not fall in its epoch.                      *)
HighWatermarkStands ==
    [][\A b \in Brokers :
        /\ Leads(b, broker[b]) /\ Leads(b, broker'[b])
        /\ broker[b].view.leaderEpoch = broker'[b].view.leaderEpoch
        => broker'[b].hw >= broker[b].hw]_broker

(* P2: epochs never fall, and every change has its own partition epoch.       *)
EpochsGrow ==
    [][/\ partition'.partitionEpoch = partition.partitionEpoch + 1
       /\ partition'.leaderEpoch >= partition.leaderEpoch
       /\ partition'.leader # partition.leader =>
            partition'.leaderEpoch > partition.leaderEpoch]_partition

(********************************** liveness *********************************)

(* L3: every proposal is answered, or superseded by a newer state.            *)
AlterPartitionEnds ==
    \A b \in Brokers : broker[b].proposal.kind = "sent" ~> broker[b].proposal.kind # "sent"

(* An acknowledged record eventually reaches every replica.                   *)
AcknowledgedIsReplicated ==
    \A v \in 0..(Budget.appends - 1) :
        (acknowledged[v] # -1) ~>
            \A b \in Brokers : \E i \in DOMAIN broker[b].log : broker[b].log[i].value = v

(* Eventually the ISR contains every replica, and stays complete.             *)
IsrHeals == <>[](partition.isr = Brokers)
==============================================================================
