----------------------------- MODULE QuorumNode -----------------------------
(***************************************************************************)
(* One node of the controller quorum: how it handles messages, timers and  *)
(* disk completions. Each handler is a function of one node's state and    *)
(* returns [n |-> the next state, out |-> the messages to send].           *)
(* Quorum.tla combines nodes, network and disks; QuorumTrace.tla checks    *)
(* traces of real processes against the same functions.                    *)
(*                                                                         *)
(* Rules Q1 to Q12 are those of docs/internals/rules.md.                             *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Nodes,     \* ids, integers above 0: voters, and observers that may become voters
    Dynamic,   \* whether voters may change (Q12, kraft.version 1)
    Mutation   \* the guard that is disabled, or "none"

None == 0
NoKey == <<0, 0>>
Unknown == -1

Holds(guard) == Mutation # guard

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

-----------------------------------------------------------------------------
(* Logs. A record has an epoch and either a proposal number or a voter     *)
(* set; a LeaderChange has neither.                                        *)

LeaderChange(e) == [epoch |-> e, number |-> 0, voters |-> {}]
Data(e, number) == [epoch |-> e, number |-> number, voters |-> {}]
VotersRecord(e, keys) == [epoch |-> e, number |-> 0, voters |-> keys]

LastEpoch(log) == IF log = <<>> THEN 0 ELSE log[Len(log)].epoch

\* The largest number in 0..k that satisfies Test. Test(0) must hold.
Last(k, Test(_)) == CHOOSE last \in 0..k : Test(last) /\ \A at \in (last + 1)..k : ~Test(at)

\* Q6: the largest epoch not above e in the retained log, and its end offset.
EndOfEpoch(n, e) ==
    LET Within(k) == k <= n.start \/ n.log[k].epoch <= e
        end == Last(Len(n.log), Within)
    IN  [epoch |-> IF end <= n.start THEN e ELSE n.log[end].epoch, end |-> end]

Truncated(n, to) ==
    [n EXCEPT !.log = SubSeq(@, 1, to), !.flushed = Min(@, to)]

-----------------------------------------------------------------------------
(* Nodes.                                                                  *)

\* A replica is a node and its disk's directory (KIP-853).
Key(n) == <<n.id, n.dir>>

\* Q12: the last Voters record, committed or not, determines the voters.
VotersIn(log, bootstrap) ==
    LET IsVoters(k) == k = 0 \/ log[k].voters # {}
        at == Last(Len(log), IsVoters)
    IN  IF at = 0 THEN bootstrap ELSE log[at].voters

VotersAt(log) == LET IsVoters(k) == k = 0 \/ log[k].voters # {} IN Last(Len(log), IsVoters)

VotersOf(n) ==
    LET known == IF Holds("voters-on-commit") THEN n.log ELSE SubSeq(n.log, 1, Min(n.hw, Len(n.log)))
    IN  IF Dynamic THEN VotersIn(known, n.bootstrap) ELSE n.bootstrap

Ids(keys) == {key[1] : key \in keys}

Same(a, b) == a = b \/ (~Holds("voter-without-directory") /\ a[1] = b[1])

IsVoter(n) == \E key \in VotersOf(n) : Same(key, Key(n))

\* Q5, Q7: more than half.
Majority(keys) ==
    LET half == Cardinality(keys) \div 2
    IN  IF Holds("majority-is-half") THEN half + 1 ELSE Max(half, 1)

Nobody == [v \in Nodes |-> Unknown]

NewNode(id, dir, bootstrap) ==
    [id |-> id, dir |-> dir, bootstrap |-> bootstrap,
     epoch |-> 0, vote |-> NoKey, role |-> "Unattached", leader |-> None, fetched |-> FALSE,
     granted |-> {}, refused |-> {}, ends |-> Nobody, hw |-> 0,
     log |-> <<>>, start |-> 0, snapshot |-> 0, flushed |-> 0]

\* A role change resets the fields that belong to a role.
Become(n, role, leader) ==
    [n EXCEPT !.role = role, !.leader = leader, !.fetched = FALSE,
              !.granted = {}, !.refused = {}, !.ends = Nobody]

\* Q2: the contents of the quorum-state file, which a restart reads.
Stored(n) == [epoch |-> n.epoch, vote |-> n.vote,
              leader |-> IF n.role = "Resigned" THEN n.id ELSE n.leader]

Sends(n, out) == [n |-> n, out |-> out]
SendsNothing(n) == Sends(n, {})

\* The other voters in this node's voter set.
Peers(n) == {key \in VotersOf(n) : key[1] # n.id}

\* Q7: the offset at which the leader's epoch begins.
EpochStart(n) ==
    LET Opens(k) == k = 0 \/ n.log[k] = LeaderChange(n.epoch) IN Last(Len(n.log), Opens) - 1

\* The leader has committed a record of its epoch, so its controller is active (KAFKA-15345).
Serves(n) == n.role = "Leader" /\ n.hw > EpochStart(n)

\* Q12: the current voter set is committed.
VotersAreCommitted(n) == VotersAt(n.log) # 0 /\ VotersAt(n.log) <= n.hw

-----------------------------------------------------------------------------
(* Learning of epochs and leaders.                                         *)

Detach(n, e) ==
    [Become(n, "Unattached", None) EXCEPT !.epoch = e, !.vote = IF e > n.epoch THEN NoKey ELSE @]

\* Q4: `fetched` is reset for each new leader.
Follow(n, e, leader) ==
    [Become(n, "Follower", leader) EXCEPT !.epoch = e, !.vote = IF e > n.epoch THEN NoKey ELSE @]

\* A node adopts only a higher epoch, or the leader of its own epoch if it knows none.
Learn(n, e, leader) ==
    LET known == IF leader = n.id THEN None ELSE leader
    IN  CASE e > n.epoch /\ known # None -> Follow(n, e, known)
          [] e > n.epoch /\ known = None -> Detach(n, e)
          [] e = n.epoch /\ known # None /\ n.leader = None -> Follow(n, e, known)
          [] OTHER -> n

-----------------------------------------------------------------------------
(* Advancing the high watermark.                                           *)

\* The largest log end that a majority of the voters has flushed.
Reached(n) ==
    LET keys == VotersOf(n)
        own == IF Holds("count-unflushed") THEN n.flushed ELSE Len(n.log)
        counted == Ids(keys) \cup (IF Holds("count-removed-leader") THEN {} ELSE {n.id})
        end(v) == IF v = n.id THEN own ELSE n.ends[v]
        IsReached(at) == at = 0 \/ Cardinality({v \in counted : end(v) >= at}) >= Majority(keys)
    IN  Last(Len(n.log), IsReached)

\* Q7: a majority commits nothing until it has a record of this epoch (KAFKA-12619).
AdvanceHighWatermark(n) ==
    LET reached == Reached(n)
        own == \/ ~Holds("commit-old-epoch")
               \/ reached > EpochStart(n)
               \/ ~Holds("hw-at-epoch-start") /\ reached >= EpochStart(n)
        next == IF n.role = "Leader" /\ own /\ reached > n.hw THEN [n EXCEPT !.hw = reached] ELSE n
    IN  \* Q12: a removed leader leads until its removal is committed.
        IF next.role = "Leader" /\ ~IsVoter(next) /\ VotersAreCommitted(next)
        THEN Become(next, "Unattached", None)
        ELSE next

\* The node discards the progress and the votes of removed voters.
AdoptVoters(n) ==
    [n EXCEPT !.ends = [v \in Nodes |-> IF v \in Ids(VotersOf(n)) \cup {n.id} THEN @[v] ELSE Unknown],
              !.granted = @ \cap Ids(VotersOf(n)), !.refused = @ \cap Ids(VotersOf(n))]

\* Q12: a node that is no longer a voter withdraws from elections.
DetachIfNotVoter(n) ==
    IF Dynamic /\ ~IsVoter(n) /\ n.role \in {"Prospective", "Candidate", "Resigned"}
    THEN Detach(n, n.epoch) ELSE n

\* The whole log is flushed.
Flushed(n) == AdvanceHighWatermark([n EXCEPT !.flushed = Len(n.log)])

-----------------------------------------------------------------------------
(* Requesting votes (Q3, Q4).                                              *)

VoteRequests(n) ==
    {[kind |-> "Vote", from |-> n.id, to |-> key[1], epoch |-> n.epoch, candidate |-> Key(n),
      voter |-> key, lastEpoch |-> LastEpoch(n.log), end |-> Len(n.log),
      preVote |-> n.role = "Prospective"] : key \in Peers(n)}

Announcements(n) ==
    {[kind |-> "Begin", from |-> n.id, to |-> key[1], epoch |-> n.epoch, voter |-> key]
        : key \in {k \in Peers(n) : n.ends[k[1]] = Unknown}}

\* Q5: the new leader appends a LeaderChange and, in a dynamic quorum, a Voters record if its log has none.
Lead(n) ==
    LET leader == [Become(n, "Leader", n.id)
            EXCEPT !.ends[n.id] = 0,
                   !.log = @ \o <<LeaderChange(n.epoch)>> \o
                        (IF Dynamic /\ VotersAt(n.log) = 0
                         THEN <<VotersRecord(n.epoch, n.bootstrap)>> ELSE <<>>)]
        led == AdvanceHighWatermark(leader)
    IN  Sends(led, Announcements(led))

\* Q12: an observer's own vote does not count.
OwnVote(n) == IF IsVoter(n) THEN {n.id} ELSE {}

\* Q4: a granted pre-vote does not count as a vote, and only a Prospective becomes Candidate.
BecomeCandidate(n) ==
    LET candidate == [Become(n, "Candidate", None)
            EXCEPT !.epoch = n.epoch + 1, !.vote = Key(n),
                   !.granted = IF Holds("prevote-is-vote") THEN OwnVote(n) ELSE n.granted]
        asks == VoteRequests(candidate)
    IN  IF Cardinality(candidate.granted) >= Majority(VotersOf(n))
        THEN LET l == Lead(candidate) IN Sends(l.n, asks \cup l.out)
        ELSE Sends(candidate, asks)

\* Q4: the node first requests pre-votes; it stores nothing.
BecomeProspective(n) ==
    LET p == [Become(n, "Prospective", IF n.role = "Follower" THEN n.leader ELSE None)
                EXCEPT !.granted = OwnVote(n)]
    IN  IF ~Holds("drop-prevote") THEN BecomeCandidate(p)
        ELSE IF Cardinality(p.granted) >= Majority(VotersOf(n))
             THEN LET s == BecomeCandidate(p) IN Sends(s.n, VoteRequests(p) \cup s.out)
             ELSE Sends(p, VoteRequests(p))

\* Q4: the node returns to its known leader, or becomes Unattached.
AbandonPreVote(n) ==
    IF n.leader = None THEN Detach(n, n.epoch) ELSE Become(n, "Follower", n.leader)

\* The election timer or a follower's fetch timer expires.
TimedOut(n) ==
    CASE ~IsVoter(n) -> SendsNothing(Detach(n, n.epoch))
      [] IsVoter(n) /\ n.role = "Prospective" -> SendsNothing(AbandonPreVote(n))
      [] OTHER -> BecomeProspective(n)

-----------------------------------------------------------------------------
(* Handling vote requests and responses.                                   *)

\* Q3: compares (last epoch, log end) lexicographically.
UpToDate(n, m) ==
    LET e == LastEpoch(n.log) IN
    CASE ~Holds("skip-log-up-to-date") -> TRUE
      [] ~Holds("compare-log-memberwise") -> m.lastEpoch >= e /\ m.end >= Len(n.log)
      [] OTHER -> m.lastEpoch > e \/ (m.lastEpoch = e /\ m.end >= Len(n.log))

\* Q4: a leader refuses pre-votes, and so does a follower that has fetched from its leader.
WouldVote(n, m) ==
    /\ n.role # "Leader"
    /\ ~(n.role = "Follower" /\ n.fetched /\ Holds("prevote-under-live-leader"))
    /\ UpToDate(n, m)

\* Q3: a voter grants one vote per epoch, and no new vote once it knows the epoch's leader.
MayVote(n, m) ==
    \/ Same(n.vote, m.candidate)
    \/ /\ n.vote = NoKey \/ ~Holds("vote-twice")
       /\ n.leader = None
       /\ UpToDate(n, m)

\* Q3: a voter that has granted its vote waits for the result of the election.
RecordVote(n, candidate) ==
    IF n.vote = candidate THEN n
    ELSE IF n.role = "Prospective"
         THEN [Become(n, "Unattached", None) EXCEPT !.vote = candidate]
         ELSE [n EXCEPT !.vote = candidate]

VoteAnswer(n, m, granted, error) ==
    Sends(n, {[kind |-> "VoteResponse", from |-> n.id, to |-> m.from, epoch |-> n.epoch,
              leader |-> n.leader, granted |-> granted, preVote |-> m.preVote, error |-> error]})

\* Q12: an observer without a working leader campaigns if a candidate with a shorter log needs its vote.
MustCampaign(n, m) ==
    /\ Dynamic /\ ~IsVoter(n) /\ VotersOf(n) # {} /\ m.preVote /\ ~UpToDate(n, m)
    /\ n.role \in {"Unattached", "Follower"} /\ ~n.fetched

\* Q3: the candidate's log determines the voters, so the receiver checks only its own key (KIP-853).
OnVote(n, m) ==
    CASE m.epoch < n.epoch -> VoteAnswer(n, m, FALSE, "FencedLeaderEpoch")
      [] m.epoch >= n.epoch /\ ~Same(m.voter, Key(n)) -> VoteAnswer(n, m, FALSE, "InvalidVoterKey")
      [] OTHER ->
            LET there == IF m.epoch > n.epoch THEN Detach(n, m.epoch) ELSE n
                granted == IF m.preVote THEN WouldVote(there, m) ELSE MayVote(there, m)
                voted == IF granted /\ ~m.preVote THEN RecordVote(there, m.candidate) ELSE there
                answer == VoteAnswer(voted, m, granted, "")
                campaign == BecomeProspective(Detach(there, there.epoch))
            IN  IF MustCampaign(there, m) THEN Sends(campaign.n, answer.out \cup campaign.out) ELSE answer

Count(n, from, granted) ==
    IF granted THEN [n EXCEPT !.granted = @ \cup {from}, !.refused = @ \ {from}]
    ELSE IF from \in n.granted THEN n
    ELSE [n EXCEPT !.refused = @ \cup {from}]

Enough(n) == Cardinality(n.granted) >= Majority(VotersOf(n))
Lost(n) == Cardinality(VotersOf(n)) - Cardinality(n.refused) < Majority(VotersOf(n))

\* Q4: a refusal that names the leader of this epoch ends the pre-vote at once.
CountPreVote(n, m) ==
    LET c == Count(n, m.from, m.granted)
    IN  CASE Enough(c) -> BecomeCandidate(c)
          [] ~Enough(c) /\ ~m.granted /\ m.leader \notin {None, n.id} ->
                SendsNothing(IF c.leader # None THEN AbandonPreVote(c) ELSE Learn(c, m.epoch, m.leader))
          [] ~Enough(c) /\ Lost(c) /\ (m.granted \/ m.leader \in {None, n.id}) ->
                SendsNothing(AbandonPreVote(c))
          [] OTHER -> SendsNothing(c)

\* Q5.
CountVote(n, m) ==
    LET c == Count(n, m.from, m.granted) IN IF Enough(c) THEN Lead(c) ELSE SendsNothing(c)

OnVoteResponse(n, m) ==
    CASE m.from \notin Ids(VotersOf(n)) -> SendsNothing(n)
      [] m.from \in Ids(VotersOf(n)) /\ m.epoch > n.epoch -> SendsNothing(Learn(n, m.epoch, m.leader))
      [] m.from \in Ids(VotersOf(n)) /\ m.epoch <= n.epoch
            /\ (m.error # "" \/ (m.epoch < n.epoch /\ Holds("stale-vote-counts"))) -> SendsNothing(n)
      [] OTHER -> CASE n.role = "Prospective" /\ m.preVote -> CountPreVote(n, m)
                    [] n.role = "Candidate" /\ ~m.preVote -> CountVote(n, m)
                    [] OTHER -> SendsNothing(Learn(n, m.epoch, m.leader))

-----------------------------------------------------------------------------
(* BeginQuorumEpoch and EndQuorumEpoch (Q5, Q10).                          *)

OnBegin(n, m) ==
    IF ~Same(m.voter, Key(n)) THEN SendsNothing(n)
    ELSE LET next == Learn(n, m.epoch, m.from)
         IN  Sends(next, {[kind |-> "BeginResponse", from |-> n.id, to |-> m.from,
                          epoch |-> next.epoch, leader |-> next.leader]})

OnBeginResponse(n, m) == SendsNothing(Learn(n, m.epoch, m.leader))

\* The leader is gone or has resigned: a voter grants pre-votes again, an observer becomes Unattached.
LoseLeader(n) ==
    CASE n.role = "Follower" /\ IsVoter(n) -> [n EXCEPT !.fetched = FALSE]
      [] n.role = "Follower" /\ ~IsVoter(n) -> Detach(n, n.epoch)
      [] OTHER -> n

OnEnd(n, m) ==
    SendsNothing(CASE m.epoch > n.epoch -> Detach(n, m.epoch)
            [] m.epoch = n.epoch /\ n.leader = m.from -> LoseLeader(n)
            [] OTHER -> n)

\* Q10.
EndQuorumRequests(n) ==
    IF ~Holds("drop-end-quorum") THEN {}
    ELSE {[kind |-> "End", from |-> n.id, to |-> key[1], epoch |-> n.epoch] : key \in Peers(n)}

\* Q9, Q10.
Resign(n) == Sends(Become(n, IF IsVoter(n) THEN "Resigned" ELSE "Unattached", None), EndQuorumRequests(n))

\* Q12: a removed leader also sends EndQuorumEpoch, once its removal is committed.
Leaving(before, after) ==
    IF before.role = "Leader" /\ after.role = "Unattached" /\ after.epoch = before.epoch
    THEN EndQuorumRequests(after) ELSE {}

-----------------------------------------------------------------------------
(* Fetching (Q6, Q7, Q8).                                                  *)

\* A follower fetches only after it has flushed its log, because the fetch acknowledges the records.
MayFetch(n) ==
    n.role = "Follower" /\ (n.flushed = Len(n.log) \/ ~Holds("count-unflushed"))

FetchRequest(n, to) ==
    [kind |-> "Fetch", from |-> n.id, to |-> to, epoch |-> n.epoch, replica |-> Key(n),
     offset |-> Len(n.log), lastEpoch |-> LastEpoch(n.log)]

SnapshotRequest(n, to, id) ==
    [kind |-> "FetchSnapshot", from |-> n.id, to |-> to, epoch |-> n.epoch, replica |-> Key(n),
     id |-> id]

\* Q6: only a valid fetch from a voter moves that voter's recorded log end.
RecordFetch(n, m) ==
    IF \E key \in VotersOf(n) : Same(key, m.replica)
    THEN AdvanceHighWatermark([n EXCEPT !.ends[m.from] = m.offset])
    ELSE n

FetchAnswer(n, m, outcome, records, hw, end) ==
    Sends(n, {[kind |-> "FetchResponse", from |-> n.id, to |-> m.from, epoch |-> n.epoch,
              leader |-> n.leader, offset |-> m.offset, lastEpoch |-> m.lastEpoch,
              outcome |-> outcome, records |-> records, hw |-> hw, end |-> end]})

NoEnd == [epoch |-> 0, end |-> 0]

\* Q11: a snapshot's id is its end offset and the epoch of its last record.
SnapshotId(log, end) == [epoch |-> LastEpoch(SubSeq(log, 1, end)), end |-> end]

\* Q11: the fetch offset is before the log's start, or it is 0 and a snapshot is faster. At the log's start, only
\* the snapshot id gives the epoch of the preceding record.
NeedsSnapshot(n, m) ==
    /\ n.snapshot > 0
    /\ \/ m.offset = 0
       \/ m.offset < n.start
       \/ /\ n.start > 0 /\ m.offset = n.start
          /\ [epoch |-> m.lastEpoch, end |-> m.offset] # SnapshotId(n.log, n.snapshot)

\* A response has at most `size` records; 1 gives the most interleavings. The leader applies Then after it has
\* recorded a valid fetch and before it reads the records.
OnFetchThen(n, m, size, Then(_)) ==
    LET end == EndOfEpoch(n, m.lastEpoch)
        valid == /\ end.epoch = m.lastEpoch
                 /\ m.offset <= end.end \/ ~Holds("ack-own-end")
    IN  CASE m.epoch # n.epoch -> FetchAnswer(n, m, "Fenced", <<>>, 0, NoEnd)
          [] m.epoch = n.epoch /\ n.role # "Leader" -> FetchAnswer(n, m, "Refused", <<>>, 0, NoEnd)
          [] m.epoch = n.epoch /\ n.role = "Leader" /\ NeedsSnapshot(n, m) ->
                FetchAnswer(n, m, "Snapshot", <<>>, 0, SnapshotId(n.log, n.snapshot))
          [] m.epoch = n.epoch /\ n.role = "Leader" /\ ~NeedsSnapshot(n, m)
                /\ (valid \/ ~Holds("ignore-divergence")) ->
                LET next == Then(RecordFetch(n, m))
                    records == SubSeq(next.log, m.offset + 1, Min(m.offset + size, Len(next.log)))
                IN  IF next.role = "Leader"
                    THEN FetchAnswer(next, m, "Records", records, next.hw, NoEnd)
                    ELSE FetchAnswer(next, m, "Refused", <<>>, 0, NoEnd)
          [] OTHER ->
                LET next == IF Holds("commit-on-nack") THEN n ELSE RecordFetch(n, m)
                IN  FetchAnswer(next, m, "Diverging", <<>>, next.hw, end)

OnFetch(n, m) == LET AsItIs(next) == next IN OnFetchThen(n, m, 1, AsItIs)

\* Q8: the follower truncates the diverging records, including any Voters records. It ignores the high watermark of
\* this response (KAFKA-14704).
OnDiverging(n, m) ==
    LET to == Min(m.end.end, EndOfEpoch(n, m.end.epoch).end)
        cut == [Truncated(n, to) EXCEPT !.fetched = TRUE]
        hw == IF Holds("hw-from-divergence") THEN cut.hw ELSE Max(cut.hw, Min(m.hw, Len(cut.log)))
    IN  DetachIfNotVoter([cut EXCEPT !.hw = hw])

\* Q7, Q8: the follower appends the records and adopts the leader's high watermark up to its own log end. Its high
\* watermark never falls, although a new leader's may be lower.
OnRecords(n, m) ==
    LET log == n.log \o m.records
        leaders_hw == IF Holds("hw-beyond-own-end") THEN Min(m.hw, Len(log)) ELSE m.hw
        hw == IF Holds("hw-falls") THEN Max(n.hw, leaders_hw) ELSE leaders_hw
    IN  DetachIfNotVoter([n EXCEPT !.log = log, !.hw = hw, !.fetched = TRUE])

\* A follower ignores the records and the divergence in a response to an earlier fetch position.
OnFetchResponse(n, m) ==
    LET current == m.offset = Len(n.log) /\ m.lastEpoch = LastEpoch(n.log)
        \* The bug: the follower truncates to the response's offset and appends the records again.
        again == /\ ~Holds("truncate-then-append")
                 /\ m.outcome = "Records" /\ m.offset < Len(n.log)
    IN  CASE m.epoch # n.epoch \/ n.leader = None -> SendsNothing(Learn(n, m.epoch, m.leader))
          [] m.epoch = n.epoch /\ n.leader # None
                /\ (n.role # "Follower" \/ n.leader # m.from \/ ~(current \/ again)) -> SendsNothing(n)
          [] OTHER ->
                CASE m.outcome = "Refused" -> SendsNothing(LoseLeader(n))
                     \* The fetch had an earlier epoch; the sender may still be the leader.
                  [] m.outcome = "Fenced" -> SendsNothing(n)
                  [] m.outcome = "Diverging" -> SendsNothing(OnDiverging(n, m))
                  [] m.outcome = "Records" ->
                        SendsNothing(OnRecords(IF current THEN n ELSE Truncated(n, m.offset), m))
                  [] m.outcome = "Snapshot" ->
                        Sends([n EXCEPT !.fetched = TRUE],
                             IF m.end.end > n.hw THEN {SnapshotRequest(n, m.from, m.end)} ELSE {})

-----------------------------------------------------------------------------
(* Snapshots (Q11). A snapshot's content, `state`, is the records that it  *)
(* replaces. The log begins at or before the end of the latest snapshot:   *)
(* only whole files are deleted, so a restart may find earlier records     *)
(* again.                                                                  *)

\* A snapshot replaces the records below `end`, and the log's start moves there.
Snapshot(n, end) == [n EXCEPT !.start = end, !.snapshot = end]

\* A voter that fetches a snapshot has contacted its leader, but has acknowledged nothing.
OnFetchSnapshot(n, m) ==
    LET there == /\ m.epoch = n.epoch /\ n.role = "Leader"
                 /\ n.snapshot = m.id.end /\ m.id = SnapshotId(n.log, n.snapshot)
        voter == \E key \in VotersOf(n) : Same(key, m.replica)
        next == IF there /\ voter THEN [n EXCEPT !.ends[m.from] = Max(@, 0)] ELSE n
        upTo == IF Holds("snapshot-off-by-one") THEN m.id.end ELSE m.id.end - 1
    IN  Sends(next, {[kind |-> "FetchSnapshotResponse", from |-> n.id, to |-> m.from, epoch |-> n.epoch,
                  leader |-> n.leader, id |-> m.id, found |-> there,
                  state |-> IF there THEN SubSeq(n.log, 1, upTo) ELSE <<>>]})

\* The snapshot is durable and loaded. The log now begins at the snapshot's end, and is discarded unless it
\* continues the snapshot.
Install(n, m) ==
    LET continues == Len(n.log) >= m.id.end /\ SnapshotId(n.log, m.id.end) = m.id
        rest == IF continues THEN SubSeq(n.log, m.id.end + 1, Len(n.log)) ELSE <<>>
        log == m.state \o rest
    IN  [n EXCEPT !.log = log, !.start = m.id.end, !.snapshot = m.id.end, !.hw = m.id.end,
                  !.flushed = Len(log)]

TakesSnapshot(n, m) ==
    m.epoch = n.epoch /\ n.role = "Follower" /\ n.leader = m.from /\ m.found /\ m.id.end > n.hw

OnFetchSnapshotResponse(n, m) ==
    CASE m.epoch # n.epoch -> SendsNothing(Learn(n, m.epoch, m.leader))
      [] TakesSnapshot(n, m) -> SendsNothing(DetachIfNotVoter(Install([n EXCEPT !.fetched = TRUE], m)))
      [] OTHER -> SendsNothing(n)

-----------------------------------------------------------------------------
(* Message dispatch.                                                       *)

On(n, m) ==
    CASE m.kind = "Vote" -> OnVote(n, m)
      [] m.kind = "VoteResponse" -> OnVoteResponse(n, m)
      [] m.kind = "Begin" -> OnBegin(n, m)
      [] m.kind = "BeginResponse" -> OnBeginResponse(n, m)
      [] m.kind = "End" -> OnEnd(n, m)
      [] m.kind = "Fetch" -> OnFetch(n, m)
      [] m.kind = "FetchResponse" -> OnFetchResponse(n, m)
      [] m.kind = "FetchSnapshot" -> OnFetchSnapshot(n, m)
      [] m.kind = "FetchSnapshotResponse" -> OnFetchSnapshotResponse(n, m)

-----------------------------------------------------------------------------
(* Proposals and voter changes.                                            *)

Append1(n, record) == AdvanceHighWatermark([n EXCEPT !.log = Append(@, record)])

\* Q12: the leader has committed a record in its epoch, and the current voter set is committed.
MayChangeVoters(n) ==
    /\ Dynamic /\ n.role = "Leader"
    /\ Serves(n) \/ ~Holds("reconfigure-before-commit")
    /\ VotersAreCommitted(n) \/ ~Holds("two-uncommitted-voter-sets")

\* Q12: a voter set takes effect when it is appended, and a majority of the new set commits it.
ChangeVoters(n, keys) ==
    AdvanceHighWatermark(AdoptVoters([n EXCEPT !.log = Append(@, VotersRecord(n.epoch, keys))]))

-----------------------------------------------------------------------------
(* Restarts (Q2).                                                          *)

\* The node restarts from its quorum-state file and its log. Unlike in Kafka, a candidate does not continue its
\* election: votes for its log from before the crash may still arrive.
Restarted(n, file, log, start) ==
    LET fresh == [NewNode(n.id, n.dir, n.bootstrap)
                    EXCEPT !.epoch = file.epoch, !.vote = file.vote, !.log = log, !.start = start,
                           !.snapshot = n.snapshot, !.flushed = Len(log), !.hw = start]
        led == \/ file.leader = n.id
               \/ file.vote = Key(n) /\ file.leader = None /\ LastEpoch(log) = file.epoch
    IN  CASE file.epoch < LastEpoch(log) ->
                SendsNothing([fresh EXCEPT !.epoch = LastEpoch(log), !.vote = NoKey])
          [] file.epoch >= LastEpoch(log) /\ led /\ IsVoter(fresh) ->
                IF Holds("restart-as-leader") THEN SendsNothing(Become(fresh, "Resigned", None)) ELSE Lead(fresh)
          [] file.epoch >= LastEpoch(log) /\ ~(led /\ IsVoter(fresh))
                /\ file.leader \notin {None, n.id} -> SendsNothing(Become(fresh, "Follower", file.leader))
          [] file.epoch >= LastEpoch(log) /\ ~led /\ file.leader = None /\ file.vote = Key(n)
                /\ ~Holds("restart-as-candidate") ->
                SendsNothing([Become(fresh, "Candidate", None) EXCEPT !.granted = {n.id}])
          [] OTHER -> SendsNothing(fresh)
=============================================================================
