--------------------------- MODULE QuorumAbstract ---------------------------
(***************************************************************************)
(* The controller quorum (KRaft) without messages in flight: a request and *)
(* its response are one step, in which the response may be lost. Writes    *)
(* are durable at once. Quorum.tla adds messages and disks.                *)
(*                                                                         *)
(*   Unattached --> Prospective --> Candidate --> Leader --> Resigned      *)
(*        ^   \         |   ^                       (Q1)                   *)
(*        |    `--> Follower                                               *)
(*                                                                         *)
(* A node is a record. Each handler of a request or response is a function *)
(* from that record to the next one. The actions at the end combine two    *)
(* such functions. Rules Q1 to Q12 are those of docs/internals/rules.md. *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Voters,      \* ids, integers above 0
    MaxEpoch,    \* no election begins a later epoch
    MaxRecords,  \* the number of records that leaders append besides LeaderChanges
    Mutation     \* the guard that is disabled, or "none"

VARIABLES
    node,        \* each voter's state and log
    proposed,    \* the number of proposed records; each has its own number
    led,         \* <<epoch, id>> of every leader so far
    committed    \* the longest prefix that any node has considered committed

vars == <<node, proposed, led, committed>>

-----------------------------------------------------------------------------
(* Nodes.                                                                  *)

None == 0

\* The leader's entry for a voter that has not fetched in its epoch.
Unknown == -1

Roles == {"Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"}

Nobody == [v \in Voters |-> Unknown]

\* A record: its epoch, and the number of the proposal, 0 for a LeaderChange.
LeaderChange(e) == <<e, 0>>

Holds(guard) == Mutation # guard

LastEpoch(log) == IF log = <<>> THEN 0 ELSE log[Len(log)][1]

\* Q6: the largest epoch of the log that is not above e, and where it ends.
EndOfEpoch(log, e) ==
    LET below == {k \in 1..Len(log) : log[k][1] <= e}
    IN  IF below = {} THEN [epoch |-> e, end |-> 0]
        ELSE LET last == Cardinality(below) IN [epoch |-> log[last][1], end |-> last]

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

\* Q5, Q7: more than half.
Majority == LET half == Cardinality(Voters) \div 2
            IN  IF Holds("majority-is-half") THEN half + 1 ELSE Max(half, 1)

\* Q7: the offset at which the leader's epoch begins.
EpochStart(n) == CHOOSE at \in 0..(Len(n.log) - 1) :
    /\ n.log[at + 1] = LeaderChange(n.epoch)
    /\ \A later \in (at + 2)..Len(n.log) : n.log[later] # LeaderChange(n.epoch)

\* The leader has committed a record of its epoch, so its controller is active (KAFKA-15345).
Serves(n) == n.role = "Leader" /\ n.hw > EpochStart(n)

\* A role change resets the fields that belong to a role.
Become(n, role, leader) ==
    [n EXCEPT !.role = role, !.leader = leader, !.fetched = FALSE,
              !.granted = {}, !.refused = {}, !.ends = Nobody]

-----------------------------------------------------------------------------
(* Learning of epochs and leaders.                                         *)

\* The node becomes Unattached, in a higher epoch or in the current one.
Detach(n, e) ==
    [Become(n, "Unattached", None) EXCEPT !.epoch = e, !.vote = IF e > n.epoch THEN None ELSE @]

\* Q4: `fetched` is reset for each new leader.
Follow(n, e, leader) ==
    [Become(n, "Follower", leader) EXCEPT !.epoch = e, !.vote = IF e > n.epoch THEN None ELSE @]

\* A node adopts only a higher epoch, or the leader of its own epoch if it knows none.
Learn(n, e, leader) ==
    LET known == IF leader = n.id THEN None ELSE leader
    IN  CASE e > n.epoch /\ known # None -> Follow(n, e, known)
          [] e > n.epoch /\ known = None -> Detach(n, e)
          [] e = n.epoch /\ known # None /\ n.leader = None -> Follow(n, e, known)
          [] OTHER -> n

-----------------------------------------------------------------------------
(* The high watermark.                                                     *)

\* The largest log end that a majority has reached.
Reached(ends) ==
    CHOOSE end \in {ends[v] : v \in Voters} :
        /\ Cardinality({v \in Voters : ends[v] >= end}) >= Majority
        /\ Cardinality({v \in Voters : ends[v] > end}) < Majority

\* Q7: the prefix that a majority of the voters has is committed once it includes a record of this epoch.
AdvanceHighWatermark(n) ==
    LET reached == Reached([n.ends EXCEPT ![n.id] = Len(n.log)])
        own == \/ ~Holds("commit-old-epoch")
               \/ reached > EpochStart(n)
               \/ ~Holds("hw-at-epoch-start") /\ reached >= EpochStart(n)
    IN  IF own /\ reached > n.hw THEN [n EXCEPT !.hw = reached] ELSE n

-----------------------------------------------------------------------------
(* Votes.                                                                  *)

\* Q4: the node first requests pre-votes; it stores nothing.
BecomeProspective(n) ==
    [Become(n, "Prospective", IF n.role = "Follower" THEN n.leader ELSE None)
        EXCEPT !.granted = {n.id}]

\* Q4: a granted pre-vote does not count as a vote.
BecomeCandidate(n) ==
    [Become(n, "Candidate", None)
        EXCEPT !.epoch = n.epoch + 1, !.vote = n.id,
               !.granted = IF Holds("prevote-is-vote") THEN {n.id} ELSE n.granted]

\* Q5: the new leader appends the first record of its epoch.
Lead(n) == AdvanceHighWatermark(
    [Become(n, "Leader", n.id)
        EXCEPT !.log = Append(@, LeaderChange(n.epoch)), !.ends[n.id] = 0])

\* The node becomes Candidate, and Leader at once if it already has a majority.
BecomeCandidateOrLeader(n) ==
    LET c == BecomeCandidate(n)
    IN  IF Cardinality(c.granted) >= Majority THEN Lead(c) ELSE c

StartElection(n) ==
    LET p == BecomeProspective(n)
    IN  IF ~Holds("drop-prevote") \/ Majority = 1 THEN BecomeCandidateOrLeader(p) ELSE p

\* Q4: the node returns to its known leader, or becomes Unattached.
AbandonPreVote(n) ==
    IF n.leader = None THEN Detach(n, n.epoch) ELSE Become(n, "Follower", n.leader)

VoteRequest(n) ==
    [epoch |-> n.epoch, candidate |-> n.id, lastEpoch |-> LastEpoch(n.log), end |-> Len(n.log),
     preVote |-> n.role = "Prospective"]

\* Q3: compares (last epoch, log end) lexicographically.
UpToDate(n, r) ==
    LET e == LastEpoch(n.log) IN
    CASE ~Holds("skip-log-up-to-date") -> TRUE
      [] ~Holds("compare-log-memberwise") -> r.lastEpoch >= e /\ r.end >= Len(n.log)
      [] OTHER -> r.lastEpoch > e \/ (r.lastEpoch = e /\ r.end >= Len(n.log))

\* Q4: a leader refuses pre-votes, and so does a follower that has fetched from its leader.
WouldVote(n, r) ==
    /\ n.role # "Leader"
    /\ ~(n.role = "Follower" /\ n.fetched /\ Holds("prevote-under-live-leader"))
    /\ UpToDate(n, r)

\* Q3: a voter grants one vote per epoch, and no new vote once it knows the epoch's leader.
MayVote(n, r) ==
    \/ n.vote = r.candidate
    \/ /\ n.vote = None \/ ~Holds("vote-twice")
       /\ n.leader = None
       /\ UpToDate(n, r)

\* Q3: returns [node, answer]. A voter that has granted its vote waits for the result of the election.
AnswerVote(n, r) ==
    IF r.epoch < n.epoch
    THEN [node |-> n, answer |-> [epoch |-> n.epoch, leader |-> n.leader, granted |-> FALSE]]
    ELSE LET there == IF r.epoch > n.epoch THEN Detach(n, r.epoch) ELSE n
             granted == IF r.preVote THEN WouldVote(there, r) ELSE MayVote(there, r)
             voted == IF ~granted \/ r.preVote \/ there.vote = r.candidate THEN there
                      ELSE IF there.role = "Prospective"
                           THEN [Become(there, "Unattached", None) EXCEPT !.vote = r.candidate]
                           ELSE [there EXCEPT !.vote = r.candidate]
         IN  [node |-> voted,
              answer |-> [epoch |-> voted.epoch, leader |-> voted.leader, granted |-> granted]]

Count(n, from, granted) ==
    IF granted THEN [n EXCEPT !.granted = @ \cup {from}, !.refused = @ \ {from}]
    ELSE IF from \in n.granted THEN n
    ELSE [n EXCEPT !.refused = @ \cup {from}]

Lost(n) == Cardinality(Voters) - Cardinality(n.refused) < Majority

\* Q4: a refusal that names the leader of this epoch ends the pre-vote at once.
CountPreVote(n, from, a) ==
    LET c == Count(n, from, a.granted)
    IN  CASE Cardinality(c.granted) >= Majority -> BecomeCandidateOrLeader(c)
          [] Cardinality(c.granted) < Majority /\ ~a.granted /\ a.leader \notin {None, n.id} ->
                IF c.leader # None THEN AbandonPreVote(c) ELSE Learn(c, a.epoch, a.leader)
          [] Lost(c) -> AbandonPreVote(c)
          [] OTHER -> c

\* Q5.
CountVote(n, from, a) ==
    LET c == Count(n, from, a.granted)
    IN  IF Cardinality(c.granted) >= Majority THEN Lead(c) ELSE c

OnVoteResponse(n, from, a) ==
    CASE a.epoch > n.epoch -> Learn(n, a.epoch, a.leader)
      [] a.epoch = n.epoch /\ n.role = "Prospective" -> CountPreVote(n, from, a)
      [] a.epoch = n.epoch /\ n.role = "Candidate" -> CountVote(n, from, a)
      [] OTHER -> n

-----------------------------------------------------------------------------
(* Fetches.                                                                *)

FetchRequest(n) ==
    [epoch |-> n.epoch, offset |-> Len(n.log), lastEpoch |-> LastEpoch(n.log)]

\* Q6: the leader records the offset that a fetch acknowledges.
RecordFetch(n, from, offset) ==
    IF from = n.id THEN n ELSE AdvanceHighWatermark([n EXCEPT !.ends[from] = offset])

\* Q6: returns [node, answer].
AnswerFetch(n, from, r) ==
    LET answer(m, kind) == [kind |-> kind, epoch |-> m.epoch, leader |-> m.leader,
                            records |-> <<>>, hw |-> 0, end |-> [epoch |-> 0, end |-> 0]]
        end == EndOfEpoch(n.log, r.lastEpoch)
        valid == /\ end.epoch = r.lastEpoch
                 /\ r.offset <= end.end \/ ~Holds("ack-own-end")
    IN  IF r.epoch # n.epoch \/ n.role # "Leader"
        THEN [node |-> n, answer |-> answer(n, "Refused")]
        ELSE IF valid \/ ~Holds("ignore-divergence")
        THEN LET m == RecordFetch(n, from, r.offset)
                 next == IF r.offset < Len(m.log) THEN <<m.log[r.offset + 1]>> ELSE <<>>
             IN  [node |-> m,
                  answer |-> [answer(m, "Records") EXCEPT !.records = next, !.hw = m.hw]]
        ELSE LET m == IF Holds("commit-on-nack") THEN n ELSE RecordFetch(n, from, r.offset)
             IN  [node |-> m, answer |-> [answer(m, "Diverging") EXCEPT !.end = end, !.hw = m.hw]]

\* Q8: the follower truncates the diverging records, and ignores the high watermark of this response.
Truncate(n, a) ==
    LET to == Min(a.end.end, EndOfEpoch(n.log, a.end.epoch).end)
        hw == IF Holds("hw-from-divergence") THEN n.hw ELSE Max(n.hw, Min(a.hw, to))
    IN  [n EXCEPT !.log = SubSeq(@, 1, to), !.fetched = TRUE, !.hw = hw]

OnFetchResponse(n, a) ==
    CASE a.epoch # n.epoch -> Learn(n, a.epoch, a.leader)
      [] a.epoch = n.epoch /\ a.kind = "Refused" -> [n EXCEPT !.fetched = FALSE]
      [] a.epoch = n.epoch /\ a.kind = "Diverging" -> Truncate(n, a)
      [] a.epoch = n.epoch /\ a.kind = "Records" ->
            LET log == n.log \o a.records
                leaders_hw == IF Holds("hw-beyond-own-end") THEN Min(a.hw, Len(log)) ELSE a.hw
                hw == IF Holds("hw-falls") THEN Max(n.hw, leaders_hw) ELSE leaders_hw
            IN  [n EXCEPT !.log = log, !.hw = hw, !.fetched = TRUE]

-----------------------------------------------------------------------------
(* Restarts and resignations.                                              *)

\* Q2: the role before the restart determines the new role. A candidate does not continue its election.
Restarted(n) ==
    LET led_it == \/ n.leader = n.id \/ n.role = "Resigned"
                  \/ n.vote = n.id /\ n.leader = None /\ LastEpoch(n.log) = n.epoch
        down == [n EXCEPT !.hw = 0]
    IN  CASE led_it /\ Holds("restart-as-leader") -> Become(down, "Resigned", None)
          [] led_it /\ ~Holds("restart-as-leader") -> Lead(down)
          [] ~led_it /\ n.leader # None -> Become(down, "Follower", n.leader)
          [] OTHER -> Become(down, "Unattached", None)

\* Q10: a voter receives EndQuorumEpoch.
OnEnd(n, from, e) ==
    CASE e > n.epoch -> Detach(n, e)
      [] e = n.epoch /\ n.leader = from /\ n.role = "Follower" -> [n EXCEPT !.fetched = FALSE]
      [] OTHER -> n

-----------------------------------------------------------------------------
(* Actions.                                                                *)

\* `\E x \in {e}` stands for `LET x == e` here: in a fairness condition TLC would evaluate e again at each use of x.

\* Sets the nodes' new states and updates the history variables.
Set(nodes) == \E next \in {nodes} :
    /\ node' = next
    /\ led' = led \cup {<<next[v].epoch, v>> : v \in {w \in Voters : next[w].role = "Leader"}}
    /\ LET further == {v \in Voters : next[v].hw > Len(committed)}
       IN  committed' = IF further = {} THEN committed
                        ELSE LET most == CHOOSE v \in further : \A w \in further : next[v].hw >= next[w].hw
                             IN  SubSeq(next[most].log, 1, Min(next[most].hw, Len(next[most].log)))

Update(i, n) == Set([node EXCEPT ![i] = n])
Update2(i, n, j, m) == Set([node EXCEPT ![i] = n, ![j] = m])

\* Q1, Q4: the election timer or a follower's fetch timer expires.
Timeout(i) ==
    /\ node[i].role # "Leader"
    /\ \E n \in {IF node[i].role = "Prospective" THEN AbandonPreVote(node[i]) ELSE StartElection(node[i])} :
           n.epoch <= MaxEpoch /\ Update(i, n)
    /\ UNCHANGED proposed

\* The follower suspects that its leader is dead. A false suspicion is safe: it acts like an early timeout.
PeerGone(i) ==
    /\ node[i].role = "Follower" /\ node[i].fetched
    /\ Update(i, [node[i] EXCEPT !.fetched = FALSE])
    /\ UNCHANGED proposed

\* Q3, Q4: i requests j's vote or pre-vote; `is_answered` is whether i receives the response.
Vote(i, j, is_answered) ==
    /\ node[i].role \in {"Prospective", "Candidate"}
    /\ j \notin node[i].granted \cup node[i].refused
    /\ \E a \in {AnswerVote(node[j], VoteRequest(node[i]))} :
       \E n \in {IF is_answered THEN OnVoteResponse(node[i], j, a.answer) ELSE node[i]} :
           n.epoch <= MaxEpoch /\ Update2(i, n, j, a.node)
    /\ UNCHANGED proposed

\* Q5: leader i sends BeginQuorumEpoch to a voter that has not fetched from it.
Begin(i, j, is_answered) ==
    /\ node[i].role = "Leader" /\ node[i].ends[j] = Unknown
    /\ LET m == Learn(node[j], node[i].epoch, i)
           n == IF is_answered THEN Learn(node[i], m.epoch, m.leader) ELSE node[i]
       IN  Update2(i, n, j, m)
    /\ UNCHANGED proposed

\* Q6, Q7, Q8: i fetches from j, which it considers its leader.
Fetch(i, j, is_answered) ==
    /\ node[i].role = "Follower" /\ node[i].leader = j
    /\ \E a \in {AnswerFetch(node[j], i, FetchRequest(node[i]))} :
           Update2(i, IF is_answered THEN OnFetchResponse(node[i], a.answer) ELSE node[i], j, a.node)
    /\ UNCHANGED proposed

\* The active controller on node i appends one record.
Propose(i) ==
    /\ Serves(node[i]) /\ proposed < MaxRecords
    /\ proposed' = proposed + 1
    /\ Update(i, AdvanceHighWatermark([node[i] EXCEPT !.log = Append(@, <<node[i].epoch, proposed + 1>>)]))

\* Q9, Q10: the leader resigns (orderly stop, or no majority fetches). The voters in `notified` receive EndQuorumEpoch.
Resign(i, notified) ==
    /\ node[i].role = "Leader"
    /\ Holds("drop-end-quorum") \/ notified = {}
    /\ Set([v \in Voters |->
            CASE v = i -> Become(node[i], "Resigned", None)
              [] v \in notified -> OnEnd(node[v], i, node[i].epoch)
              [] OTHER -> node[v]])
    /\ UNCHANGED proposed

\* Q2.
Restart(i) ==
    /\ Update(i, Restarted(node[i]))
    /\ UNCHANGED proposed

Init ==
    /\ node = [v \in Voters |->
            [id |-> v, epoch |-> 0, vote |-> None, role |-> "Unattached", leader |-> None,
             fetched |-> FALSE, granted |-> {}, refused |-> {}, log |-> <<>>, hw |-> 0,
             ends |-> Nobody]]
    /\ proposed = 0
    /\ led = {}
    /\ committed = <<>>

Next ==
    \E i \in Voters :
        \/ Timeout(i)
        \/ PeerGone(i)
        \/ Propose(i)
        \/ Restart(i)
        \/ \E notified \in SUBSET (Voters \ {i}) : Resign(i, notified)
        \/ \E j \in Voters \ {i}, is_answered \in BOOLEAN :
            Vote(i, j, is_answered) \/ Begin(i, j, is_answered) \/ Fetch(i, j, is_answered)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
(* Invariants, with the names in model/src/invariant/quorum.rs.            *)

TypeOK ==
    \A v \in Voters : LET n == node[v] IN
        /\ n.epoch \in 0..MaxEpoch
        /\ n.vote \in Voters \cup {None}
        /\ n.role \in Roles
        /\ n.leader \in Voters \cup {None}
        /\ (n.role = "Leader") <=> (n.leader = v)
        /\ n.role = "Follower" => n.leader # None
        /\ n.fetched => n.role = "Follower"
        /\ n.hw \in 0..Len(n.log)

OneLeaderPerEpoch == \A a, b \in led : a[1] = b[1] => a = b

LogsMatch ==
    \A v, w \in Voters : \A k \in 1..Min(Len(node[v].log), Len(node[w].log)) :
        node[v].log[k][1] = node[w].log[k][1] =>
            SubSeq(node[v].log, 1, k) = SubSeq(node[w].log, 1, k)

EpochsAscend ==
    \A v \in Voters : LET log == node[v].log IN
        /\ \A k \in 1..(Len(log) - 1) : log[k][1] <= log[k + 1][1]
        /\ LastEpoch(log) <= node[v].epoch

StartsWith(log, prefix) == Len(prefix) <= Len(log) /\ SubSeq(log, 1, Len(prefix)) = prefix

LeaderIsComplete ==
    \A v \in Voters :
        node[v].role = "Leader" /\ node[v].epoch >= LastEpoch(committed) =>
            StartsWith(node[v].log, committed)

CommittedNeverChanges ==
    \A v \in Voters :
        /\ node[v].hw <= Len(node[v].log)
        /\ SubSeq(node[v].log, 1, Min(node[v].hw, Len(committed))) =
           SubSeq(committed, 1, Min(node[v].hw, Len(committed)))

CommittedIsDurable ==
    2 * Cardinality({v \in Voters : StartsWith(node[v].log, committed)}) > Cardinality(Voters)

\* Action properties.
PromisesKept == [][
    \A v \in Voters :
        \/ node'[v].epoch > node[v].epoch
        \/ /\ node'[v].epoch = node[v].epoch
           /\ node[v].vote \in {None, node'[v].vote}]_vars

HighWatermarkRises == [][\A v \in Voters : node'[v].hw >= node[v].hw \/ Restart(v)]_vars

\* The committed prefix of the whole quorum only grows.
CommittedGrows == [][StartsWith(committed', committed)]_vars
=============================================================================
