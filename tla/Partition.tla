------------------------------ MODULE Partition ------------------------------
(* The controller's metadata for one partition, and how each event changes    *)
(* it: rules P2 to P7, D2 and D3. The operators are pure; Replication and     *)
(* Controller hold the state.                                                 *)
(*                                                                            *)
(*   cause -> Entered -> Finished -> WithElr -> Elected -> Remembered -> Merged *)
(*            (event)   (P7)        (P6)       (P5)       (P6)         (P2)    *)
(*                                                                            *)
(* P4 gives the order: a complete reassignment is finished first, so that a   *)
(* removed replica is neither counted nor elected afterwards.                 *)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    MinIsr,     \* the initial min.insync.replicas
    Unclean,    \* unclean.leader.election.enable
    Mutation    \* the guard that is disabled, or "none"

Holds(guard) == Mutation # guard

None == 0       \* no broker; brokers are 1, 2, 3, ...

Range(seq) == {seq[i] : i \in DOMAIN seq}

Without(seq, out) == SelectSeq(seq, LAMBDA x : x \notin out)

(* The first member of a list that satisfies P, or None.                      *)
First(seq, P(_)) ==
    LET found == {i \in DOMAIN seq : P(seq[i])}
    IN IF found = {} THEN None
       ELSE seq[CHOOSE i \in found : \A j \in found : i <= j]

Smaller(a, b) == IF a < b THEN a ELSE b

Larger(a, b) == IF a < b THEN b ELSE a

(* A partition's metadata. replicas is a list in order of preference; isr,    *)
(* elr, lastKnown, adding and removing are sets. lastKnown has at most one    *)
(* broker. The topic's min.insync.replicas is included, so that its changes   *)
(* are ordered with the partition's.                                          *)
NewPartition(replicas, isr) ==
    [replicas |-> replicas, isr |-> isr, elr |-> {}, lastKnown |-> {},
     adding |-> {}, removing |-> {},
     leader |-> First(replicas, LAMBDA r : r \in isr),
     recovering |-> FALSE, leaderEpoch |-> 0, partitionEpoch |-> 0, minIsr |-> MinIsr]

Reassigning(p) == p.adding \cup p.removing # {}

(* P6, L2: the effective min.insync.replicas, for controller and brokers.     *)
Effective(minIsr, replicaCount) == Smaller(Larger(minIsr, 1), Larger(replicaCount, 1))

EffectiveMinIsr(p) == Effective(p.minIsr, Len(p.replicas))

(* With either bug, the controller uses the replica count of another          *)
(* partition, as Kafka does: of one with a single replica, or of one with at  *)
(* least min.insync.replicas. The latter lets a removed replica stay in the   *)
(* ELR of a partition that has shrunk.                                        *)
ControllerMinIsr(p) ==
    IF ~Holds("two-min-isrs") THEN 1
    ELSE IF ~Holds("elr-outside-replicas") THEN Larger(p.minIsr, 1)
    ELSE EffectiveMinIsr(p)

(*********************************** events **********************************)

Altered(isr, recovering) == [kind |-> "altered", isr |-> isr, recovering |-> recovering]

(* A fenced or stopping broker leaves the ISR, but keeps its records.         *)
Left(b) == [kind |-> "left", broker |-> b]

(* B1, L6: the broker is back from an unclean stop, and may have lost         *)
(* unflushed records.                                                         *)
LostTail(b) == [kind |-> "lost-tail", broker |-> b]

(* The broker has a new disk, or was unregistered.                            *)
LostLog(b) == [kind |-> "lost-log", broker |-> b]

(* kind is "online", "preferred" or "unclean" (P5).                           *)
Elect(kind) == [kind |-> "elect", election |-> kind]

(* D3: the leader has ended its epoch, because `successor` has more records.  *)
(* If that one is gone, the leader succeeds itself.                           *)
Resigned(successor) == [kind |-> "resigned", successor |-> successor]

Reassigned(target) == [kind |-> "reassigned", target |-> target]

Cancelled == [kind |-> "cancelled"]

Leaves(c) == IF c.kind \in {"left", "lost-tail", "lost-log"} THEN {c.broker} ELSE {}

Lossy(c) ==
    IF c.kind \in {"lost-tail", "lost-log"} /\ Holds("unclean-keeps-elr")
    THEN {c.broker} ELSE {}

(* P7: during a reassignment the list has the target replicas, then those to  *)
(* be removed. Replicas that an earlier reassignment was adding are dropped   *)
(* at once unless they are in the new target.                                 *)
EnterTarget(p, target) ==
    LET original  == Without(p.replicas, p.adding)
        abandoned == p.adding \ Range(target)
        going     == Without(original, Range(target))
    IN [p EXCEPT !.replicas = target \o going,
                 !.isr      = @ \ abandoned,
                 !.removing = Range(going),
                 !.adding   = Range(target) \ Range(original)]

Entered(p, c) ==
    CASE c.kind = "altered" -> [p EXCEPT !.isr = c.isr, !.recovering = c.recovering]
      [] c.kind \in {"left", "lost-tail"} -> [p EXCEPT !.isr = @ \ {c.broker}]
      [] c.kind = "lost-log" ->
            [p EXCEPT !.isr = @ \ {c.broker}, !.lastKnown = @ \ {c.broker}]
      [] c.kind = "elect" -> p
      \* D3: the successor is the ISR, and the eligible replicas stay eligible.
      [] c.kind = "resigned" ->
            IF c.successor = p.leader THEN p ELSE [p EXCEPT !.isr = {c.successor}]
      [] c.kind = "reassigned" -> EnterTarget(p, c.target)
      [] c.kind = "cancelled" ->
            [p EXCEPT !.replicas = Without(@, p.adding), !.isr = @ \ p.adding,
                      !.adding = {}, !.removing = {}]

(* P7: a reassignment completes when every target replica is in the ISR,      *)
(* which then meets the target's effective min.insync.replicas. Kafka         *)
(* requires only the added replicas, and can complete below that minimum      *)
(* (KAFKA-19975).                                                             *)
Finished(p) ==
    LET target   == Without(p.replicas, p.removing)
        isr      == p.isr \ p.removing
        complete == IF Holds("reassign-below-min-isr")
                    THEN isr # {} /\ Range(target) \subseteq isr
                    ELSE isr # {} /\ p.adding \subseteq isr
    IN IF Reassigning(p) /\ complete
       THEN [p EXCEPT !.replicas = target, !.adding = {}, !.removing = {},
                      !.isr = IF Holds("removed-stays-in-isr") THEN isr ELSE @]
       ELSE p

ClearedElr(p) ==
    IF Cardinality(p.isr) >= ControllerMinIsr(p)
    THEN [p EXCEPT !.elr = {}, !.lastKnown = {}] ELSE p

(* P6: a replica that leaves an ISR that is then too small keeps every        *)
(* committed record, because nothing is committed until the ISR is large      *)
(* enough again. Stricter than Kafka: the ELR is limited to the replicas,     *)
(* because a removed replica deletes its log. `looks`: the event is only an   *)
(* election.                                                                  *)
WithElr(before, p, lossy, looks) ==
    LET holders == IF looks /\ ~Holds("election-wipes-elr") THEN {}
                   ELSE ((before.elr \cup before.isr) \ p.isr) \ lossy
        cut(set) == IF Holds("elr-outside-replicas")
                    THEN set \cap Range(p.replicas) ELSE set
    IN ClearedElr([p EXCEPT !.elr = cut(holders), !.lastKnown = cut(@)])

(* P5: an electable replica is alive and in the ISR or, if the ISR is empty,  *)
(* in the ELR.                                                                *)
Electable(p, alive, r) ==
    /\ r \in Range(p.replicas) /\ r \in alive
    /\ \/ r \in p.isr
       \/ p.isr = {} /\ r \in p.elr
       \/ ~Holds("elect-any-replica")

(* P6: the last known leader is electable only if ISR and ELR are empty, it   *)
(* is the only entry of lastKnown, and it is alive.                           *)
LastKnownLeader(p, alive) ==
    IF /\ p.isr = {} /\ p.elr = {} /\ Cardinality(p.lastKnown) = 1
       /\ (p.lastKnown \subseteq alive \/ ~Holds("elect-dead-last-leader"))
    THEN CHOOSE r \in p.lastKnown : TRUE ELSE None

CleanLeader(p, alive, r) ==
    IF r \in p.isr THEN [p EXCEPT !.leader = r]
    ELSE [p EXCEPT !.leader = r, !.isr = {r}, !.elr = @ \ {r}]

UncleanLeader(p, r) ==
    [p EXCEPT !.leader = r, !.isr = {r}, !.elr = {}, !.recovering = TRUE]

(* D2: the last epoch and the end of a log, as its replica has reported them. *)
Unreported == [epoch |-> -1, end |-> -1]

IsLonger(a, b) == a.epoch > b.epoch \/ (a.epoch = b.epoch /\ a.end > b.end)

(* D2: the leader if no replica is eligible. Two or more replicas that are    *)
(* alive compare their logs, once all of them have reported: if one of them   *)
(* could be elected anyway, or if they are all the replicas.                  *)
BestOther(p, alive, election, ends) ==
    LET up      == Range(p.replicas) \cap alive
        last    == LastKnownLeader(p, alive)
        usual   == IF last # None \/ election # "unclean" THEN last
                   ELSE First(p.replicas, LAMBDA r : r \in up)
        best(r) == /\ r \in up
                   /\ Holds("elect-first-log") => \A o \in up : ~IsLonger(ends[o], ends[r])
    IN IF Cardinality(up) < 2 THEN usual
       ELSE IF usual = None /\ up # Range(p.replicas) THEN None
       ELSE IF \E r \in up : ends[r] = Unreported THEN None
       ELSE First(p.replicas, best)

Elected(p, alive, election, ends) ==
    LET may(r)    == Electable(p, alive, r)
        preferred == IF p.replicas = <<>> THEN None ELSE p.replicas[1]
        first     == First(p.replicas, may)
        other     == BestOther(p, alive, election, ends)
    IN ClearedElr(
       CASE /\ election = "preferred"
            /\ may(preferred) \/ (~Holds("preferred-from-anywhere") /\ preferred \in alive) ->
                CleanLeader(p, alive, preferred)
         [] OTHER ->
            IF may(p.leader) THEN CleanLeader(p, alive, p.leader)
            ELSE IF first # None THEN CleanLeader(p, alive, first)
            ELSE IF other # None THEN UncleanLeader(p, other)
            ELSE [p EXCEPT !.leader = None])

(* P6: the last leader is stored when the ISR becomes empty, and cleared when *)
(* a leader is elected.                                                       *)
Remembered(before, p, c) ==
    IF p.leader # None THEN [p EXCEPT !.lastKnown = {}]
    ELSE IF /\ p.isr = {} /\ before.isr # {}
            /\ before.leader \in Range(p.replicas)
            /\ ~(c.kind = "lost-log" /\ c.broker = before.leader)
         THEN [p EXCEPT !.lastKnown = {before.leader}]
    ELSE p

(* P2: the partition epoch counts changes. The leader epoch grows when the    *)
(* leader changes or has resigned, or when a replica is removed, to fence     *)
(* that replica's fetches.                                                    *)
Merged(before, p, c) ==
    LET named == \/ before.leader # p.leader
                 \/ c.kind = "resigned"
                 \/ ~(Range(before.replicas) \subseteq Range(p.replicas))
                 \/ ~(before.isr \subseteq p.isr) /\ ~Holds("bump-on-shrink")
    IN IF p = before /\ ~named THEN before
       ELSE [p EXCEPT !.partitionEpoch = @ + 1,
                      !.leaderEpoch = IF named THEN @ + 1 ELSE @]

(* The partition after event `c`. `active` is the set of brokers that are     *)
(* registered and neither fenced nor stopping (B5). `ends` has their reports. *)
ChangeWith(p, c, active, ends) ==
    LET alive    == active \ Leaves(c)
        election == IF c.kind = "elect" /\ c.election # "online" THEN c.election
                    ELSE IF Unclean THEN "unclean" ELSE "online"
        entered  == WithElr(p, Finished(Entered(p, c)), Lossy(c), c.kind = "elect")
        elected  == Elected(entered, alive, election, ends)
    IN Merged(p, Remembered(p, elected, c), c)

(* Only the handling of a report reads the reports. Replicas repeat them.     *)
Change(p, c, active) == ChangeWith(p, c, active, [r \in active |-> Unreported])

(* D3: the partition after leader l has reported that it lacks the records of *)
(* x.holder, which had the broker epoch x.epoch.                              *)
Succeeded(p, l, x, active, epochOf) ==
    LET there == x.holder \in Range(p.replicas) \cap active /\ epochOf[x.holder] = x.epoch
    IN Change(p, Resigned(IF there THEN x.holder ELSE l), active)

(* P6: if min.insync.replicas falls to the size of the ISR, the leader may    *)
(* commit records that the ELR lacks, so the ELR is cleared. Otherwise the    *)
(* ELR stays.                                                                 *)
WithMinIsr(p, minIsr, active) ==
    LET set == [p EXCEPT !.minIsr = minIsr]
    IN IF p.elr # {} /\ p.isr # {} /\ Holds("min-isr-keeps-elr")
       THEN Change(set, Elect("online"), active) ELSE set

(***************************** request validation ****************************)

(* P3, without the checks on the sender's registration: "" or the error of    *)
(* the first failed check. `asked.epochs` has the broker epoch with which     *)
(* each member fetched, or -1 if unknown.                                     *)
AlterError(p, sender, asked, active, epochOf) ==
    IF asked.leaderEpoch > p.leaderEpoch \/ asked.partitionEpoch > p.partitionEpoch
        THEN "NOT_CONTROLLER"
    ELSE IF asked.leaderEpoch < p.leaderEpoch THEN "FENCED_LEADER_EPOCH"
    ELSE IF sender # p.leader THEN "INVALID_REQUEST"
    ELSE IF asked.partitionEpoch < p.partitionEpoch /\ Holds("skip-partition-epoch")
        THEN "INVALID_UPDATE_VERSION"
    ELSE IF ~(asked.isr \subseteq Range(p.replicas)) \/ sender \notin asked.isr
        THEN "INVALID_REQUEST"
    ELSE IF \E m \in asked.isr :
                \/ asked.epochs[m] \notin {-1, epochOf[m]} /\ Holds("any-broker-epoch-joins")
                \/ m \notin active /\ Holds("fenced-joins-isr")
        THEN "INELIGIBLE_REPLICA"
    ELSE ""

(* P3: the refusal of an ineligible member raises the partition epoch and     *)
(* changes nothing else. This invalidates every copy of the proposal still in *)
(* flight, because the leader no longer counts that member.                   *)
Refusal(p, error) ==
    IF error = "INELIGIBLE_REPLICA" /\ Holds("refuse-without-trace")
    THEN [p EXCEPT !.partitionEpoch = @ + 1] ELSE p

(* P7: replicas that were being added may be dropped only if enough others    *)
(* have every committed record, because a commit may have counted them.       *)
MayDrop(p, dropped) ==
    LET held == Cardinality(p.isr \ dropped) + Cardinality(p.elr \ dropped)
        rest == Len(Without(p.replicas, dropped))
    IN \/ held = Cardinality(p.isr) + Cardinality(p.elr)
       \/ Unclean
       \/ IF Holds("cancel-below-min-isr") THEN held >= Effective(p.minIsr, rest)
          ELSE p.isr \ dropped # {}

MayReassign(p, target) == MayDrop(p, p.adding \ Range(target))

MayCancel(p) == Reassigning(p) /\ MayDrop(p, p.adding)

(*********************************** safety **********************************)

(* P5: the replicas that can be elected without losing records.               *)
ElectableSet(p) == (IF p.isr = {} THEN p.elr ELSE p.isr) \cap Range(p.replicas)

(* P6: while the ISR is too small, its former members stay in the ELR, unless *)
(* they may have lost records or are no longer replicas.                      *)
ElrKept(before, p, lossy) ==
    Cardinality(p.isr) < EffectiveMinIsr(p) =>
        ((before.isr \cup before.elr) \cap Range(p.replicas)) \ lossy
            \subseteq p.isr \cup p.elr

SoundPartition(p) ==
    /\ p.isr \subseteq Range(p.replicas)
    /\ p.elr \subseteq Range(p.replicas)
    /\ p.isr \cap p.elr = {}
    /\ p.leader # None => p.leader \in p.isr
    /\ p.isr # {} => p.leader # None
    /\ p.lastKnown # {} => p.leader = None /\ p.lastKnown \subseteq Range(p.replicas)
    /\ p.recovering => Cardinality(p.isr) <= 1
    /\ p.adding \cup p.removing \subseteq Range(p.replicas)
    /\ p.adding \cap p.removing = {}
    /\ Cardinality(p.isr) >= EffectiveMinIsr(p) => p.elr = {}
==============================================================================
