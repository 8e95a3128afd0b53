-------------------------- MODULE MCQuorumReconfig --------------------------
EXTENDS QuorumReconfig

\* By symmetry, node 1 is the first leader.
FirstLeader == led = {} \/ \E l \in led : l[2] = 1
=============================================================================
