---------------------------- MODULE ReplicaTrace ----------------------------
(* Checks a trace of a real partition's replicas against Replication.tla. The *)
(* generated ReplicaTraceLog.tla has a line for each step of each replica, in *)
(* time order: the event, the messages sent, and the state afterwards. It     *)
(* also has a line for each committed image. A line fits if the specification *)
(* computes the same result from the replica's state and the event, and if    *)
(* each received message was sent. A line that does not fit has no successor. *)
(*                                                                            *)
(* TraceController checks the controller's decisions. Here a broker's views   *)
(* and granted ISRs only have to match committed images. Records have no      *)
(* values: offset and epoch identify a record.                                *)
(*                                                                            *)
(* There is one initial state and one state for each line that fits, so the   *)
(* number of states shows how much of the trace is a behaviour. (An invariant *)
(* that the last line violates would show it too, but TLC would print whole   *)
(* logs for every line: gigabytes.)                                           *)
EXTENDS Replication, ReplicaTraceLog

VARIABLES
    line,
    asked   \* by follower: its last few fetches, each with the leader that it was sent to

Line == TraceLines[line]

OfReplicas == <<broker, shown, asked>>

TraceInit ==
    /\ partition = TraceImages[1].partition
    /\ registration = TraceImages[1].registration
    /\ broker = [b \in Brokers |-> [Fresh(<<>>, 0, 0) EXCEPT !.process = "stopped"]]
    /\ ends = <<>> /\ fetches = <<>> /\ alters = <<>> /\ acknowledged = <<>> /\ left = <<>>
    /\ shown = <<>>
    /\ line = 1
    /\ asked = [b \in Brokers |-> <<>>]

(* Faster EndOfEpoch and EpochStart: they search from the log's end, since    *)
(* epochs ascend.                                                             *)
RECURSIVE UpToEpoch(_, _, _)
UpToEpoch(log, epoch, i) ==
    IF i = 0 \/ log[i].epoch <= epoch THEN i ELSE UpToEpoch(log, epoch, i - 1)

SoonEndOfEpoch(log, epoch) ==
    LET last == UpToEpoch(log, epoch, Len(log))
    IN [epoch |-> IF last = 0 THEN epoch ELSE log[last].epoch, end |-> last]

SoonEpochStart(s) == UpToEpoch(s.log, s.view.leaderEpoch - 1, Len(s.log))

(************************** the results of an event **************************)

(* The disk may have flushed more records since the last line.                *)
OnDisk(s, l) == [s EXCEPT !.flushed = Larger(@, Smaller(l.after.flushed, End(s)))]

(* L6: the log has lost at most its unflushed records, and the checkpoint may *)
(* be below the replica's last high watermark. If the process was killed      *)
(* during a step, the trace lacks that step, which sent no message. The log   *)
(* may still have the records that the step appended: of the known leader     *)
(* epoch or, if fetched, of an earlier one.                                   *)
Begun(s, l) ==
    LET more == l.after.end - End(s)
        last == [epoch |-> l.after.lastEpoch, value |-> 0]
        log  == IF more > 0 THEN s.log \o [i \in 1..more |-> last] ELSE SubSeq(s.log, 1, l.after.end)
        fits == more > 0 => l.after.lastEpoch \in LastEpoch(s.log)..s.view.leaderEpoch
    IN  IF l.after.end >= s.flushed /\ l.after.hw <= s.hw /\ fits
        THEN {Fresh(log, l.after.flushed, l.after.hw)} ELSE {}

Viewed(b, s, l) ==
    IF l.image = 0 THEN {}
    ELSE LET view == ViewFor(b, TraceImages[l.image].partition, TraceImages[l.image].registration)
         IN {IF Leads(b, s) \/ view.leaderEpoch # s.view.leaderEpoch \/ view.leader # s.view.leader
             THEN Replayed(b, s, view) ELSE s}

(* I5. An append that adds no record is refused, or is a duplicate and waits  *)
(* for the existing record.                                                   *)
Appended(b, s, l) ==
    LET count    == l.after.end - End(s)
        records  == [i \in 1..count |-> [epoch |-> s.view.leaderEpoch, value |-> 0]]
        appended == [s EXCEPT !.log = @ \o records,
                              !.waiting = IF l.all THEN @ \cup {l.after.end - 1} ELSE @]
        waits    == {o \in l.after.waiting \cup l.acked : o < End(s)}
    IN IF count > 0
       THEN IF Leads(b, s) /\ (l.all => Enough(s)) THEN {Settled(b, appended)} ELSE {}
       ELSE IF l.error = "NOT_LEADER_OR_FOLLOWER" THEN IF Leads(b, s) THEN {} ELSE {s}
       ELSE IF l.error = "NOT_ENOUGH_REPLICAS" THEN IF Enough(s) THEN {} ELSE {s}
       ELSE IF l.all /\ ~Enough(s) THEN {}
       ELSE {[s EXCEPT !.waiting = @ \cup waits]}

(* The specification has no request timeouts: any waiting request may expire. *)
Expired(s, l) == {[s EXCEPT !.waiting = @ \cap l.after.waiting]}

AnswerFits(l, outcome) ==
    /\ l.answer.kind = outcome.kind
    /\ outcome.kind = "records" => l.answer.hw = outcome.hw
    /\ outcome.kind = "diverging" => l.answer.parting = outcome.parting
    /\ outcome.kind = "shorter" => l.answer.kept = outcome.kept
    /\ outcome.kind = "out-of-range" => l.answer.end = outcome.end

(* L4. The machine decides whether a follower has reached the leader's log    *)
(* end as of its last fetch (L1).                                             *)
Fetched(b, s, l) ==
    LET served == {ServedAs(b, s, l.from, l.epoch, l.position, over) :
                        over \in {s.progress[l.from].over, StaysOver(s, l.from, l.position)}}
    IN {r.next : r \in {r \in served : AnswerFits(l, r.outcome)}}

(* L4: a response is used only if it matches the current fetch, and may be    *)
(* lost even then.                                                            *)
Answer(b, s, l) ==
    LET current == /\ Fetching(b, s) /\ s.view.leader = l.from
                   /\ Position(s) = l.position
    IN IF current /\ ~FlushesFirst(s, l.answer) THEN {ApplyResponse(s, l.answer), s} ELSE {s}

Altering(b, s, l) == {Learned(b, s, l)}

Over(b, s, l) ==
    LET may == Leads(b, s) /\ l.from \in s.view.isr /\ IsBehind(s, l.from)
    IN IF may THEN {FoundSilent(b, s, l.from), s} ELSE {s}

Retried(b, s) ==
    {IF s.proposal.kind = "rolled-back" THEN AskedAnew(b, s)
     ELSE IF s.proposal.kind = "unanswered" THEN [s EXCEPT !.proposal.kind = "sent"] ELSE s}

Results(b, s, l) ==
    CASE l.event = "Began" -> Begun(s, l)
      [] l.event = "View" -> Viewed(b, s, l)
      [] l.event = "Append" -> Appended(b, s, l)
      [] l.event = "RequestExpired" -> Expired(s, l)
      [] l.event = "Fetch" -> Fetched(b, s, l)
      [] l.event = "Fetched" -> Answer(b, s, l)
      [] l.event = "Objection" -> {Objected(b, s, l.from, l.epoch, l.objection)}
      [] l.event = "Overruled" -> {Overruled(b, s, l.from, l.objection)}
      [] l.event = "Altered" -> Altering(b, s, l)
      [] l.event = "Silent" -> Over(b, s, l)
      [] l.event = "AlterRetry" -> Retried(b, s)
      [] l.event = "Flushed" -> {IF Leads(b, s) THEN Settled(b, s) ELSE s}
      [] l.event \in {"FetchRetry", "FetchFailed", "ProducersChecked"} -> {s}

(********************** comparing a result with the line *********************)

FitsLine(s, a) ==
    /\ End(s) = a.end /\ LastEpoch(s.log) = a.lastEpoch /\ s.hw = a.hw
    /\ FlushBeforeAck => s.flushed = a.flushed
    /\ s.view.leader = a.leader /\ s.view.leaderEpoch = a.leaderEpoch
    /\ s.view.isr = a.isr /\ s.view.partitionEpoch = a.partitionEpoch
    /\ s.confirmed = a.confirmed /\ (s.resigned # Nothing) = a.hasResigned
    /\ s.progress = a.progress /\ s.proposal = a.proposal /\ s.waiting = a.waiting

(* L2, I5: a waiting request is acknowledged exactly when its record is       *)
(* committed and the ISR is large enough.                                     *)
AcksFit(s, l) == l.acked = IF Enough(s) THEN Answered(s) ELSE {}

(* L4: a follower fetches from its log end, after any required flush.         *)
AsksFit(b, s, l) ==
    \A i \in DOMAIN l.asks :
        /\ Fetching(b, s) /\ l.asks[i].leader = s.view.leader
        /\ l.asks[i].position = Position(s)

(* D3: only a response causes an objection.                                   *)
ObjectsFit(s, l) ==
    l.objects = Nothing \/ (l.event = "Fetched" /\ l.objects = ObjectionTo(s, l.answer))

(* Each received message was sent.                                            *)
WasSent(b, l) ==
    CASE l.event = "Fetch" ->
            \E i \in DOMAIN asked[l.from] :
                asked[l.from][i] = [leader |-> b, position |-> l.position]
      [] l.event = "Fetched" ->
            LET lead == broker[l.from]
                at   == l.position
            IN Leads(l.from, lead) /\ lead.view.leaderEpoch = at.leaderEpoch =>
                /\ l.answer.kind = "records" =>
                    /\ l.answer.hw <= lead.hw
                    /\ LET upTo == at.offset + Len(l.answer.records)
                       IN upTo <= End(lead)
                          /\ SubSeq(lead.log, at.offset + 1, upTo) = l.answer.records
                /\ l.answer.kind = "diverging" =>
                    l.answer.parting = EndOfEpoch(lead.log, at.lastEpoch)
      [] l.event = "Altered" ->
            LET s == broker[b]
            IN (l.error = "" /\ s.proposal.kind = "sent" /\ l.partitionEpoch = s.view.partitionEpoch) =>
                \E i \in DOMAIN TraceImages :
                    /\ TraceImages[i].partition.partitionEpoch = l.partitionEpoch + 1
                    /\ TraceImages[i].partition.isr = s.proposal.asked.isr
      [] OTHER -> TRUE

Last(asks) == IF Len(asks) <= 4 THEN asks ELSE SubSeq(asks, Len(asks) - 3, Len(asks))

TraceStep ==
    LET l == Line
        b == l.node
        s == IF l.event = "Began" THEN broker[b] ELSE OnDisk(broker[b], l)
    IN /\ WasSent(b, l)
       /\ \E next \in Results(b, s, l) :
            /\ FitsLine(Released(next), l.after)
            /\ l.event # "Began" => AcksFit(next, l) /\ AsksFit(b, next, l) /\ ObjectsFit(s, l)
            /\ broker' = [broker EXCEPT ![b] = Released(next)]
            /\ shown' = Showing(shown, next)
       /\ asked' = IF l.event = "Began" THEN [asked EXCEPT ![b] = <<>>]
                   ELSE [asked EXCEPT ![b] = Last(@ \o l.asks)]
       /\ UNCHANGED <<partition, registration>>

Committed ==
    /\ partition' = TraceImages[Line.image].partition
    /\ registration' = TraceImages[Line.image].registration
    /\ UNCHANGED OfReplicas

TraceNext ==
    /\ line <= Len(TraceLines)
    /\ IF Line.event = "Committed" THEN Committed ELSE TraceStep
    /\ line' = line + 1
    /\ UNCHANGED <<ends, fetches, alters, acknowledged, left>>

(* There is one successor for each line, or none.                             *)
Place == line

TraceSpec == TraceInit /\ [][TraceNext]_<<line, vars, asked>>

(*********************************** safety **********************************)

(* The invariants of Replication, comparing whole prefixes at once.           *)
ShownStands ==
    \A b \in Candidates :
        Len(shown) <= End(broker[b]) /\ SubSeq(broker[b].log, 1, Len(shown)) = shown

ShownIsShownByAll ==
    \A b \in Brokers :
        LET upTo == Smaller(Visible(b), Len(shown))
        IN upTo <= End(broker[b]) /\ SubSeq(broker[b].log, 1, upTo) = SubSeq(shown, 1, upTo)
=============================================================================
