-------------------------- MODULE MCQuorumAbstract --------------------------
(* Spec allows every action; AimedSpec allows a subset, to reach specific     *)
(* bugs.                                                                      *)
EXTENDS QuorumAbstract

CONSTANTS
    Restarts,   \* whether nodes restart in AimedSpec
    Losses      \* whether responses can be lost in AimedSpec

\* By symmetry, node 1 times out first.
Untouched == \A v \in Voters : node[v].role = "Unattached" /\ node[v].epoch = 0

AimedNext ==
    \E i \in Voters :
        \/ (Untouched => i = 1) /\ Timeout(i)
        \/ Propose(i)
        \/ Restarts /\ Restart(i)
        \/ \E j \in Voters \ {i}, is_answered \in {TRUE, ~Losses} :
            Vote(i, j, is_answered) \/ Begin(i, j, is_answered) \/ Fetch(i, j, is_answered)

AimedSpec == Init /\ [][AimedNext]_vars

\* Nodes 1 and 2 are candidates in turn, each with the vote of node 3, which fetches only from node 2.
Duel ==
    /\ node[3].role \in {"Unattached", "Follower"} /\ node[3].leader # 1 /\ node[2].leader # 1
    /\ \A v \in {1, 2} : node[v].granted \subseteq {v, 3} /\ node[v].refused = {}

-----------------------------------------------------------------------------
(* Q3: the log comparison lets every majority elect one of its members.       *)
MajorityCanElect ==
    \A some \in SUBSET Voters : 2 * Cardinality(some) > Cardinality(Voters) =>
        \E v \in some : \A w \in some : UpToDate(node[w], VoteRequest(node[v]))

\* Q4: a leader, or a follower that has fetched from it, grants no pre-vote in that epoch. A Prospective gains a
\* pre-vote or becomes Candidate only if a voter that is neither has yet to respond.
LiveLeaderKeepsVoters == [][
    \A i \in Voters :
        LET n == node[i]
            InTouch(j) == /\ node[j].epoch = n.epoch
                          /\ node[j].role = "Leader" \/ node[j].fetched
        IN  /\ n.role = "Prospective"
            /\ node'[i].epoch > n.epoch \/ node'[i].granted \ n.granted # {}
            /\ node'[i].role \in {"Prospective", "Candidate", "Leader"}
            => \E j \in Voters \ (n.granted \cup n.refused) : ~InTouch(j)]_vars
=============================================================================
