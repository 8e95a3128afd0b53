--------------------------- MODULE QuorumLiveness ---------------------------
(***************************************************************************)
(* Liveness of the quorum: a leader is elected and stays, also under the   *)
(* network partition of KIP-996, and proposed records are committed. This  *)
(* extends QuorumAbstract.tla with these assumptions:                      *)
(*                                                                         *)
(* - Timeouts are random and longer than a round trip: no node times out   *)
(*   while a useful response is due, and no two nodes time out at once.    *)
(* - Linked nodes always receive responses; other nodes never do.          *)
(* - The leader of the first epoch may crash once.                         *)
(***************************************************************************)
EXTENDS QuorumAbstract

CONSTANT Cut  \* pairs of ids, {a, b}, that cannot reach each other

Linked(i, j) == {i, j} \notin Cut

TopEpoch == CHOOSE e \in {node[v].epoch : v \in Voters} : \A v \in Voters : node[v].epoch <= e

Leads(v) == node[v].role = "Leader" /\ node[v].epoch = TopEpoch

Follows(w, v) == node[w].leader = v /\ node[w].epoch = node[v].epoch /\ node[w].fetched

\* A leader exists, and every voter linked to it has fetched from it. With the leader they are a majority.
Settled ==
    \E v \in Voters :
        /\ Leads(v)
        /\ \A w \in Voters \ {v} : Linked(v, w) => Follows(w, v)
        /\ 2 * Cardinality({w \in Voters : w = v \/ Follows(w, v)}) > Cardinality(Voters)

IsElecting(v) == node[v].role \in {"Prospective", "Candidate"}

\* Node i waits for a vote response that will arrive.
VoteIsDue(i) ==
    IsElecting(i) /\ \E j \in Voters \ {i} : Linked(i, j) /\ j \notin node[i].granted \cup node[i].refused

LiveTimeout(i) ==
    /\ \A v \in Voters \ {i} : ~IsElecting(v)
    /\ ~VoteIsDue(i)
    /\ (\E v \in Voters : Leads(v)) => Settled
    /\ ~node[i].fetched
    /\ Timeout(i)

LiveVote(i, j) == Linked(i, j) /\ Vote(i, j, TRUE)
LiveBegin(i, j) == Linked(i, j) /\ Begin(i, j, TRUE)
LiveFetch(i, j) == Linked(i, j) /\ Fetch(i, j, TRUE)

\* Q2: the leader of epoch 1 restarts once, and does not lead that epoch again.
CrashOnce(i) == proposed = 0 /\ node[i].role = "Leader" /\ node[i].epoch = 1 /\ Restart(i)

\* Q9: a leader that a majority cannot reach resigns.
CheckQuorum(i) ==
    /\ node[i].role = "Leader"
    /\ 2 * Cardinality({w \in Voters : w = i \/ (Linked(w, i) /\ node[w].epoch <= node[i].epoch)}) <= Cardinality(Voters)
    /\ Resign(i, {})

LiveNext ==
    \E i \in Voters :
        \/ LiveTimeout(i) \/ Propose(i) \/ CrashOnce(i) \/ CheckQuorum(i)
        \/ \E j \in Voters \ {i} : LiveVote(i, j) \/ LiveBegin(i, j) \/ LiveFetch(i, j)

LiveSpec ==
    /\ Init /\ [][LiveNext]_vars
    /\ \A i \in Voters :
        /\ SF_vars(LiveTimeout(i)) /\ WF_vars(Propose(i)) /\ WF_vars(CheckQuorum(i))
        /\ \A j \in Voters \ {i} :
            WF_vars(LiveVote(i, j)) /\ WF_vars(LiveBegin(i, j)) /\ WF_vars(LiveFetch(i, j))

-----------------------------------------------------------------------------
\* Eventually a leader is elected and stays.
LeaderIsElectedAndStays == <>[]Settled

\* Every proposed record is eventually committed.
ProposedIsCommitted ==
    \A number \in 1..MaxRecords :
        (proposed >= number) ~> (\E k \in 1..Len(committed) : committed[k][2] = number)

\* A settled quorum stays settled unless its leader crashes (KIP-996).
SettledStays == [][Settled => Settled' \/ \E i \in Voters : CrashOnce(i)]_vars
=============================================================================
