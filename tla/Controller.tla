------------------------------ MODULE Controller ------------------------------
(* The controller, its brokers and one partition: rules B1 to B5, K1, K2, P3  *)
(* to P8, D2 and D3. The metadata log has a committed prefix. A failover may  *)
(* lose uncommitted entries, and the next controller continues from the       *)
(* remaining log.                                                             *)
(*                                                                            *)
(*   controller --append--> log --commit--> replay --> brokers                *)
(*       ^                                                |                   *)
(*       +--- registration, heartbeat, AlterPartition ----+                   *)
(*                                                                            *)
(* Quorum.tla specifies how the prefix is committed. A log entry is the image *)
(* after one atomic batch, so K4 holds by construction. The entry's index     *)
(* represents the batch's offset.                                             *)
(*                                                                            *)
(* Replication.tla specifies the records. This module tracks only `complete`, *)
(* the brokers that have every acknowledged record. An acknowledgement        *)
(* reduces it to the maximal ISR, and a follower joins it by catching up with *)
(* a complete leader.                                                         *)
EXTENDS Partition

CONSTANTS
    Brokers,
    InitialReplicas,    \* the partition's replicas
    InitialIsr,         \* the replicas that are in sync at first
    MinIsrs,            \* the values to which min.insync.replicas may be set
    Targets,            \* the replica lists to which the partition may be reassigned
    Budget  \* [fences, stops, crashes, shrinks, reassigns, cancels, elections, failovers, removals,
            \*  settings, repeats]

VARIABLES
    log,        \* a sequence of images; the last is the active controller's state
    committed,  \* length of the committed prefix
    seen,       \* by broker: the index up to which it has replayed the metadata
    process,    \* by broker: its process; see NewProcess
    alters,     \* by broker: its open AlterPartition request (L3), or its resignation (D3)
    late,       \* duplicate requests and refusals that are still in flight
    shutdownAt, \* by broker: end of the log when its controlled shutdown began, or 0
    complete,   \* the brokers that hold every acknowledged record
    left        \* the part of Budget that is not spent

vars == <<log, committed, seen, process, alters, late, shutdownAt, complete, left>>

Nobody == [incarnation |-> 0, epoch |-> 0, fenced |-> TRUE, stopping |-> FALSE]

NoAlter == [kind |-> "none"]

Latest == log[Len(log)]

Committed == log[committed]

(* B5 *)
Active(image) ==
    {b \in Brokers : /\ image.registration[b].incarnation > 0
                     /\ ~image.registration[b].fenced /\ ~image.registration[b].stopping}

EpochsIn(image) == [b \in Brokers |-> image.registration[b].epoch]

Spend(what) == left[what] > 0 /\ left' = [left EXCEPT ![what] = @ - 1]

Write(partition, registration) ==
    log' = Append(log, [partition |-> partition, registration |-> registration])

Registered(b, changed) == [Latest.registration EXCEPT ![b] = changed]

(* B4: the partition after broker b has left the ISR.                         *)
Leaving(b) ==
    IF b \in Latest.partition.isr THEN Change(Latest.partition, Left(b), Active(Latest))
    ELSE Latest.partition

(***************************** the broker's view *****************************)

(* K1: a broker learns of its registration once that is committed.            *)
Knows(b) ==
    /\ process[b].up
    /\ Committed.registration[b].incarnation = process[b].incarnation

(* A broker ignores metadata from before its registration.                    *)
Acts(b) ==
    /\ Knows(b)
    /\ seen[b] >= Committed.registration[b].epoch \/ ~Holds("view-without-registration")

View(b) == log[seen[b]]

LeadsIn(b) == Acts(b) /\ View(b).partition.leader = b /\ alters[b].kind # "resigned"

(* f fetches from l in l's leader epoch.                                      *)
FollowsIn(f, l) ==
    /\ Acts(f) /\ f # l
    /\ View(f).partition.leader = l
    /\ View(f).partition.leaderEpoch = View(l).partition.leaderEpoch

(* The controller accepts b's heartbeats: b's process has the committed and   *)
(* the latest registration.                                                   *)
IsAccepted(b) == Knows(b) /\ Latest.registration[b].incarnation = process[b].incarnation

(******************************** registration *******************************)

(* B1, L6: a new incarnation registers and leaves the ISR. After an unclean   *)
(* stop it may have lost unflushed records, so it leaves the ELR too. Its     *)
(* broker epoch is the offset of its registration.                            *)
Register(b) ==
    LET p       == Latest.partition
        depends == b \in p.isr \cup p.elr \cup p.lastKnown /\ Holds("restart-keeps-isr")
        cause   == IF process[b].clean THEN Left(b) ELSE LostTail(b)
    IN /\ process[b].up
       /\ Latest.registration[b].incarnation # process[b].incarnation
       /\ Write(IF depends THEN Change(p, cause, Active(Latest)) ELSE p,
                Registered(b, [incarnation |-> process[b].incarnation,
                               epoch |-> Len(log) + 1, fenced |-> TRUE, stopping |-> FALSE]))
       /\ shutdownAt' = [shutdownAt EXCEPT ![b] = 0]
       /\ UNCHANGED <<committed, seen, process, alters, complete, left, late>>

(* B4: the broker leaves the ISR and the ELR, then its registration is        *)
(* removed.                                                                   *)
Unregister(b) ==
    LET p       == Latest.partition
        depends == b \in p.isr \cup p.elr \cup p.lastKnown /\ Holds("unregister-keeps-isr")
    IN /\ Spend("removals")
       /\ ~process[b].up /\ Latest.registration[b].incarnation > 0
       /\ Write(IF depends THEN Change(p, LostLog(b), Active(Latest)) ELSE p,
                Registered(b, Nobody))
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

(********************************* heartbeats ********************************)

(* B2: a fenced broker that is not stopping is unfenced once it has replayed  *)
(* its own registration. B4: the registration changes first, then a partition *)
(* without a leader has an election.                                          *)
Unfence(b) ==
    LET p == Latest.partition
        r == Latest.registration[b]
    IN /\ IsAccepted(b) /\ r.fenced /\ ~process[b].stopping
       /\ seen[b] >= r.epoch \/ ~Holds("unfence-at-once")
       /\ Write(IF p.leader = None /\ b \in Range(p.replicas)
                THEN Change(p, Elect("online"), Active(Latest) \cup {b}) ELSE p,
                Registered(b, [r EXCEPT !.fenced = FALSE, !.stopping = FALSE]))
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, left, late>>

(* B3: the controller fences one broker at a time. This bug fences two from   *)
(* the same image, so the second decision undoes the first.                   *)
FenceTwo(b, other) ==
    LET fenced(r) == [r EXCEPT !.fenced = TRUE]
        r         == Latest.registration
    IN /\ ~Holds("fence-two-at-once")
       /\ Spend("fences")
       /\ b # other /\ ~r[b].fenced /\ ~r[other].fenced
       /\ Write(Leaving(other), [r EXCEPT ![b] = fenced(@), ![other] = fenced(@)])
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

Fence(b) ==
    LET r == Latest.registration[b]
    IN /\ Spend("fences")
       /\ ~r.fenced
       /\ Write(Leaving(b), Registered(b, [r EXCEPT !.fenced = TRUE]))
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

(* B2: controlled shutdown of a leader. The broker is marked as stopping and  *)
(* leaves the ISR; the step repeats while it is still a member. leadsMore:    *)
(* the broker leads other partitions.                                         *)
BeginShutdown(b, leadsMore) ==
    LET r == Latest.registration[b]
        moves == b \in Latest.partition.isr
    IN /\ IsAccepted(b) /\ process[b].stopping /\ ~r.fenced
       /\ IF r.stopping THEN moves ELSE leadsMore \/ Latest.partition.leader = b
       /\ Write(IF Holds("stopping-stays-in-isr") THEN Leaving(b) ELSE Latest.partition,
                Registered(b, [r EXCEPT !.stopping = TRUE]))
       /\ shutdownAt' = [shutdownAt EXCEPT ![b] = Len(log) + 1]
       /\ UNCHANGED <<committed, seen, process, alters, complete, left, late>>

(* B2: the broker is fenced and may exit once it leads nothing and, after a   *)
(* controlled shutdown, every active broker has replayed the new leaders.     *)
FinishShutdown(b) ==
    LET r == Latest.registration[b]
    IN /\ IsAccepted(b) /\ process[b].stopping /\ ~r.fenced
       /\ Latest.partition.leader # b
       /\ r.stopping => /\ shutdownAt[b] > 0
                        /\ \A other \in Active(Latest) : seen[other] >= shutdownAt[b]
       /\ Write(Leaving(b), Registered(b, [r EXCEPT !.fenced = TRUE]))
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, left, late>>

(******************************** the partition ******************************)

(* P3, P4: the controller accepts a proposal. The leader learns the result    *)
(* from the metadata; a repeated request would be refused.                    *)
Grant(b, x) ==
    LET p == Latest.partition
        after == Change(p, Altered(x.asked.isr, FALSE), Active(Latest))
    IN /\ x.epoch = Latest.registration[b].epoch
       /\ AlterError(p, b, x.asked, Active(Latest), EpochsIn(Latest)) = ""
       /\ after # p
       /\ Write(after, Latest.registration)
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete>>

Decide(b) ==
    /\ alters[b].kind = "asked" /\ Grant(b, alters[b])
    /\ UNCHANGED <<left, late>>

(* The leader resends its request, to the same controller or the next one.    *)
(* The copy arrives late.                                                     *)
Repeat(b) ==
    LET x == alters[b]
    IN /\ x.kind = "asked" /\ Spend("repeats")
       /\ late' = late \cup {[kind |-> "question", sender |-> b, epoch |-> x.epoch, asked |-> x.asked]}
       /\ UNCHANGED <<log, committed, seen, process, alters, shutdownAt, complete>>

DecideLate(m) ==
    /\ m.kind = "question" /\ Grant(m.sender, m)
    /\ late' = late \ {m}
    /\ UNCHANGED left

(* L3: the controller refuses an ineligible member. The leader rolls its      *)
(* proposal back when it replays the new partition epoch, or when it receives *)
(* the response (RollBack), which may be earlier or much later.               *)
Refuse(b) ==
    LET x     == alters[b]
        p     == Latest.partition
        error == AlterError(p, b, x.asked, Active(Latest), EpochsIn(Latest))
        answer == [kind |-> "refusal", sender |-> b, at |-> Len(log) + 1,
                   leaderEpoch |-> x.asked.leaderEpoch, partitionEpoch |-> x.asked.partitionEpoch]
    IN /\ x.kind = "asked" /\ x.epoch = Latest.registration[b].epoch
       /\ IF Holds("refuse-without-trace")
          THEN /\ Refusal(p, error) # p
               /\ Write(Refusal(p, error), Latest.registration)
               /\ \/ UNCHANGED <<late, left>>
                  \/ Spend("repeats") /\ late' = late \cup {answer}
               /\ UNCHANGED alters
          ELSE /\ error = "INELIGIBLE_REPLICA"
               /\ alters' = [alters EXCEPT ![b] = NoAlter]
               /\ UNCHANGED <<log, late, left>>
       /\ UNCHANGED <<committed, seen, process, shutdownAt, complete>>

(* K1: the response is sent once the refusal is committed. The leader uses it *)
(* only if it matches the open proposal.                                      *)
RollBack(m) ==
    LET x == alters[m.sender]
        current == \/ ~Holds("stale-alter-partition")
                   \/ /\ m.leaderEpoch = x.asked.leaderEpoch
                      /\ m.partitionEpoch = x.asked.partitionEpoch
    IN /\ m.kind = "refusal"
       /\ m.at <= committed \/ ~Holds("reply-before-commit")
       /\ late' = late \ {m}
       /\ alters' = IF x.kind = "asked" /\ current THEN [alters EXCEPT ![m.sender] = NoAlter] ELSE alters
       /\ UNCHANGED <<log, committed, seen, process, shutdownAt, complete, left>>

(* L3: the partition state that the leader uses. A new ISR takes effect with  *)
(* its record, not with the response: otherwise the leader would use it       *)
(* before replaying the preceding records.                                    *)
InForce(b) ==
    IF alters[b].kind # "granted" THEN View(b).partition
    ELSE [View(b).partition EXCEPT !.isr = alters[b].asked.isr, !.partitionEpoch = @ + 1]

TakeGrant(b) ==
    LET x == alters[b]
    IN /\ ~Holds("grant-before-record") /\ x.kind = "asked" /\ LeadsIn(b)
       /\ \E i \in (seen[b] + 1)..committed :
            /\ log[i].partition.partitionEpoch = x.asked.partitionEpoch + 1
            /\ log[i].partition.leaderEpoch = x.asked.leaderEpoch
            /\ log[i].partition.isr = x.asked.isr
       /\ alters' = [alters EXCEPT ![b].kind = "granted"]
       /\ UNCHANGED <<log, committed, seen, process, late, shutdownAt, complete, left>>

(* P7 *)
Reassign(target) ==
    LET p == Latest.partition
    IN /\ Spend("reassigns")
       /\ target # p.replicas
       /\ \A b \in Range(target) : Latest.registration[b].incarnation > 0
       /\ MayReassign(p, target)
       /\ Write(Change(p, Reassigned(target), Active(Latest)), Latest.registration)
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

Cancel ==
    LET p == Latest.partition
    IN /\ Spend("cancels")
       /\ MayCancel(p)
       /\ Write(Change(p, Cancelled, Active(Latest)), Latest.registration)
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

(* P6. The topic's min.insync.replicas.                                       *)
SetMinIsr(minIsr) ==
    LET p == Latest.partition
    IN /\ Spend("settings")
       /\ minIsr # p.minIsr
       /\ Write(WithMinIsr(p, minIsr, Active(Latest)), Latest.registration)
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

(* P8 *)
Balance ==
    LET p == Latest.partition
    IN /\ Spend("elections")
       /\ p.leader \notin {None, p.replicas[1]}
       /\ p.replicas[1] \in Active(Latest)
       /\ p.replicas[1] \in p.isr \/ ~Holds("preferred-from-anywhere")
       /\ Write(Change(p, Elect("preferred"), Active(Latest)), Latest.registration)
       /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, late>>

(* D2: the partition if the replicas have reported, and b's log is longest.   *)
WithLongest(b) ==
    LET ends == [r \in Brokers |-> [epoch |-> 0, end |-> IF r = b THEN 1 ELSE 0]]
    IN ChangeWith(Latest.partition, Elect("online"), Active(Latest), ends)

(* Replication.tla has the logs. Here the longest one is complete if that of  *)
(* any active replica is. A replica reports once it knows that nobody leads.  *)
Elects(b) ==
    /\ Latest.partition.leader = None /\ WithLongest(b).leader = b
    /\ Write(WithLongest(b), Latest.registration)
    /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, left, late>>

MayElectLongest(b) ==
    LET up == Range(Latest.partition.replicas) \cap Active(Latest)
    IN /\ Latest.partition.leader = None /\ WithLongest(b).leader = b
       /\ \A r \in up : Acts(r) /\ View(r).partition.leaderEpoch = Latest.partition.leaderEpoch
       /\ b \in complete \/ up \cap complete = {} \/ ~Holds("elect-first-log")

ElectLongest(b) == MayElectLongest(b) /\ Elects(b)

(* D3: a leader resigns for a follower outside the ISR whose log continues    *)
(* its own. It acknowledges nothing from now on.                              *)
Resign(l, f) ==
    LET p == View(l).partition
    IN /\ Spend("elections")
       /\ LeadsIn(l) /\ alters[l] = NoAlter /\ FollowsIn(f, l)
       /\ f \in (Range(p.replicas) \ p.isr) \cap Active(View(l))
       /\ View(l).registration[f].incarnation = process[f].incarnation
       /\ l \in complete => f \in complete \/ ~Holds("diverged-log-leads")
       /\ alters' = [alters EXCEPT ![l] =
            [kind |-> "resigned", leaderEpoch |-> p.leaderEpoch,
             holder |-> f, epoch |-> View(l).registration[f].epoch]]
       /\ UNCHANGED <<log, committed, seen, process, shutdownAt, complete, late>>

HandsOver(l, x) ==
    /\ Latest.partition.leader = l
    /\ Write(Succeeded(Latest.partition, l, x, Active(Latest), EpochsIn(Latest)),
             Latest.registration)
    /\ UNCHANGED <<committed, seen, process, alters, shutdownAt, complete, left, late>>

MayHandOver(l) ==
    /\ alters[l].kind = "resigned" /\ IsAccepted(l)
    /\ alters[l].leaderEpoch = Latest.partition.leaderEpoch

HandOver(l) == MayHandOver(l) /\ HandsOver(l, alters[l])

(****************************** the metadata log *****************************)

Commit ==
    /\ committed < Len(log)
    /\ committed' = committed + 1
    /\ UNCHANGED <<log, seen, process, alters, shutdownAt, complete, left, late>>

(* K2: another controller takes over, with the committed log and any          *)
(* surviving uncommitted entries. Controlled shutdowns count from the end of  *)
(* that log.                                                                  *)
FailOver ==
    /\ Spend("failovers")
    /\ \E kept \in committed..Len(log) : log' = SubSeq(log, 1, kept)
    /\ shutdownAt' = [b \in Brokers |->
            IF log'[Len(log')].registration[b].stopping THEN Len(log') ELSE 0]
    /\ late' = {m \in late : \/ m.kind = "question" \/ m.at <= Len(log')
                             \/ ~Holds("reply-before-commit")}
    /\ UNCHANGED <<committed, seen, process, alters, complete>>

(* A broker replays committed entries. L3: a new partition epoch closes the   *)
(* leader's proposal, and a new leader epoch its resignation. A broker that   *)
(* is no longer a replica deletes its log.                                    *)
ReplayTo(b, upTo) ==
    LET before == View(b).partition
        after  == log[upTo].partition
        stands == IF alters[b].kind = "resigned" THEN before.leaderEpoch = after.leaderEpoch
                  ELSE before.partitionEpoch = after.partitionEpoch
    IN /\ process[b].up /\ seen[b] < upTo /\ upTo <= committed
       /\ seen' = [seen EXCEPT ![b] = upTo]
       /\ alters' = IF stands THEN alters ELSE [alters EXCEPT ![b] = NoAlter]
       /\ complete' = IF b \in Range(after.replicas) THEN complete ELSE complete \ {b}
       /\ UNCHANGED <<log, committed, process, shutdownAt, left, late>>

(* A partial replay is equivalent to an earlier full replay, so it is         *)
(* omitted.                                                                   *)
Replay(b) == ReplayTo(b, committed)

(********************************** records **********************************)

(* L1: the leader proposes f for the ISR. f has every acknowledged record,    *)
(* and is active under the registration with which it fetches.                *)
AskToJoin(l, f) ==
    LET p == View(l).partition
        r == View(l).registration[f]
        isr == p.isr \cup {f}
        epoch(m) == View(l).registration[m].epoch
    IN /\ LeadsIn(l) /\ alters[l] = NoAlter
       /\ f \in Range(p.replicas) \ p.isr
       /\ FollowsIn(f, l) /\ f \in complete
       /\ \/ r.incarnation = process[f].incarnation /\ f \in Active(View(l))
          \/ ~Holds("fenced-joins-isr")
       /\ alters' = [alters EXCEPT ![l] =
            [kind |-> "asked", epoch |-> View(l).registration[l].epoch,
             asked |-> [leaderEpoch |-> p.leaderEpoch, partitionEpoch |-> p.partitionEpoch,
                        isr |-> isr, epochs |-> [m \in isr |-> IF m \in {f, l} THEN epoch(m) ELSE -1]]]]
       /\ UNCHANGED <<log, committed, seen, process, shutdownAt, complete, left, late>>

(* The leader proposes to remove a lagging follower or, if f = l, reports     *)
(* that it has recovered (P5).                                                *)
AskToLeave(l, f) ==
    LET p == View(l).partition
        isr == p.isr \ {f}
    IN /\ LeadsIn(l) /\ alters[l] = NoAlter
       /\ IF f = l THEN p.recovering /\ UNCHANGED left ELSE f \in p.isr /\ Spend("shrinks")
       /\ alters' = [alters EXCEPT ![l] =
            [kind |-> "asked", epoch |-> View(l).registration[l].epoch,
             asked |-> [leaderEpoch |-> p.leaderEpoch, partitionEpoch |-> p.partitionEpoch,
                        isr |-> isr \cup {l}, epochs |-> [m \in isr \cup {l} |-> -1]]]]
       /\ UNCHANGED <<log, committed, seen, process, shutdownAt, complete, late>>

(* L4: f has fetched everything from a complete leader.                       *)
CatchUp(f, l) ==
    /\ LeadsIn(l) /\ FollowsIn(f, l)
    /\ f \in Range(View(l).partition.replicas)
    /\ l \in complete /\ f \notin complete
    /\ complete' = complete \cup {f}
    /\ UNCHANGED <<log, committed, seen, process, alters, shutdownAt, left, late>>

(* L2: acks=all. The whole maximal ISR has fetched the record in this epoch;  *)
(* other replicas may lack it.                                                *)
Acknowledge(l) ==
    LET p == InForce(l)
        maximal == IF alters[l].kind = "asked" /\ Holds("hw-over-committed-isr")
                   THEN p.isr \cup alters[l].asked.isr ELSE p.isr
    IN /\ LeadsIn(l)
       /\ \/ Cardinality(p.isr) >= EffectiveMinIsr(p)
          \/ ~Holds("hw-under-min-isr")
       /\ \A m \in maximal \ {l} : FollowsIn(m, l)
       /\ l \in complete /\ complete # maximal
       /\ complete' = maximal
       /\ UNCHANGED <<log, committed, seen, process, alters, shutdownAt, left, late>>

(********************************* processes *********************************)

WantStop(b) ==
    /\ Spend("stops")
    /\ process[b].up /\ ~process[b].stopping
    /\ process' = [process EXCEPT ![b].stopping = TRUE]
    /\ UNCHANGED <<log, committed, seen, alters, shutdownAt, complete, late>>

(* K1: the broker exits once its fencing is committed. Its whole log is on    *)
(* disk.                                                                      *)
Exit(b) ==
    /\ process[b].up /\ process[b].stopping
    /\ Knows(b)
    /\ \/ Committed.registration[b].fenced
       \/ Committed.registration[b].stopping /\ ~Holds("stop-while-leading")
    /\ process' = [process EXCEPT ![b].up = FALSE, ![b].clean = TRUE]
    /\ UNCHANGED <<log, committed, seen, alters, shutdownAt, complete, left, late>>

(* A cfg file replaces this by FALSE for log.flush=before-ack.                *)
AcknowledgesUnflushed == TRUE

(* A power failure may lose unflushed records. `clean` stays FALSE until the  *)
(* next clean stop.                                                           *)
Crash(b) ==
    /\ Spend("crashes")
    /\ process[b].up
    /\ process' = [process EXCEPT ![b].up = FALSE, ![b].clean = FALSE]
    /\ complete' \in {complete, IF AcknowledgesUnflushed THEN complete \ {b} ELSE complete}
    /\ UNCHANGED <<log, committed, seen, alters, shutdownAt, late>>

Start(b) ==
    /\ ~process[b].up
    /\ process' = [process EXCEPT ![b].up = TRUE, ![b].stopping = FALSE,
                                  ![b].incarnation = @ + 1]
    /\ alters' = [alters EXCEPT ![b] = NoAlter]
    /\ UNCHANGED <<log, committed, seen, shutdownAt, complete, left, late>>

(********************************* behaviours ********************************)

NewProcess == [up |-> TRUE, incarnation |-> 1, clean |-> TRUE, stopping |-> FALSE]

(* Initial registrations precede the log, so their epochs are negative. They  *)
(* avoid -1, which means no epoch (P3).                                       *)
Init ==
    /\ log = <<[partition |-> NewPartition(InitialReplicas, InitialIsr),
                registration |-> [b \in Brokers |->
                    [incarnation |-> 1, epoch |-> -1 - b, fenced |-> FALSE, stopping |-> FALSE]]]>>
    /\ committed = 1
    /\ seen = [b \in Brokers |-> 1]
    /\ process = [b \in Brokers |-> NewProcess]
    /\ alters = [b \in Brokers |-> NoAlter]
    /\ late = {}
    /\ shutdownAt = [b \in Brokers |-> 0]
    /\ complete = InitialIsr
    /\ left = Budget

Next ==
    \/ Commit \/ FailOver \/ Cancel \/ Balance
    \/ \E target \in Targets : Reassign(target)
    \/ \E minIsr \in MinIsrs : SetMinIsr(minIsr)
    \/ \E m \in late : DecideLate(m) \/ RollBack(m)
    \/ \E b \in Brokers :
        \/ Register(b) \/ Unregister(b) \/ Unfence(b) \/ Fence(b)
        \/ BeginShutdown(b, FALSE) \/ FinishShutdown(b)
        \/ Decide(b) \/ Refuse(b) \/ Replay(b) \/ Acknowledge(b)
        \/ Repeat(b) \/ TakeGrant(b) \/ ElectLongest(b) \/ HandOver(b)
        \/ WantStop(b) \/ Exit(b) \/ Crash(b) \/ Start(b)
        \/ \E other \in Brokers :
            \/ AskToJoin(b, other) \/ AskToLeave(b, other) \/ CatchUp(other, b)
            \/ FenceTwo(b, other) \/ Resign(b, other)

Spec == Init /\ [][Next]_vars

(* The enabling conditions of the fair actions. Each action changes the state *)
(* when its condition holds.                                                  *)
MayRegister(b) ==
    process[b].up /\ Latest.registration[b].incarnation # process[b].incarnation

MayUnfence(b) ==
    LET r == Latest.registration[b]
    IN IsAccepted(b) /\ r.fenced /\ ~process[b].stopping /\ seen[b] >= r.epoch

MayBeginShutdown(b) ==
    LET r == Latest.registration[b]
    IN /\ IsAccepted(b) /\ process[b].stopping /\ ~r.fenced
       /\ IF r.stopping THEN b \in Latest.partition.isr ELSE Latest.partition.leader = b

MayFinishShutdown(b) ==
    LET r == Latest.registration[b]
    IN /\ IsAccepted(b) /\ process[b].stopping /\ ~r.fenced /\ Latest.partition.leader # b
       /\ r.stopping => /\ shutdownAt[b] > 0
                        /\ \A other \in Active(Latest) : seen[other] >= shutdownAt[b]

MayExit(b) ==
    process[b].up /\ process[b].stopping /\ Knows(b) /\ Committed.registration[b].fenced

MayDecide(b) ==
    LET x == alters[b]
        p == Latest.partition
    IN /\ x.kind = "asked"
       /\ x.epoch = Latest.registration[b].epoch
       /\ AlterError(p, b, x.asked, Active(Latest), EpochsIn(Latest)) = ""
       /\ Change(p, Altered(x.asked.isr, FALSE), Active(Latest)) # p

MayRefuse(b) ==
    /\ alters[b].kind = "asked" /\ alters[b].epoch = Latest.registration[b].epoch
    /\ AlterError(Latest.partition, b, alters[b].asked, Active(Latest), EpochsIn(Latest))
        = "INELIGIBLE_REPLICA"

MayAskToJoin(l) ==
    /\ LeadsIn(l) /\ alters[l] = NoAlter
    /\ \E f \in Range(View(l).partition.replicas) \ View(l).partition.isr :
        /\ FollowsIn(f, l) /\ f \in complete
        /\ View(l).registration[f].incarnation = process[f].incarnation
        /\ f \in Active(View(l))

MayCatchUp(f) ==
    \E l \in complete :
        /\ LeadsIn(l) /\ FollowsIn(f, l)
        /\ f \in Range(View(l).partition.replicas) /\ f \notin complete

(* Once the budget is spent, an enabled action stays enabled, except          *)
(* AskToJoin: the next record leaves a caught-up follower behind again. So    *)
(* AskToJoin needs strong fairness. The formulas avoid WF and SF because TLC  *)
(* evaluates ENABLED without caching.                                         *)
Fairness ==
    /\ []<>(committed = Len(log)) \/ []<><<Commit>>_vars
    /\ \A b \in Brokers :
        /\ []<>~MayRegister(b) \/ []<><<Register(b)>>_vars
        /\ []<>~MayUnfence(b) \/ []<><<Unfence(b)>>_vars
        /\ []<>~(process[b].up /\ seen[b] < committed) \/ []<><<Replay(b)>>_vars
        /\ []<>~MayBeginShutdown(b) \/ []<><<BeginShutdown(b, FALSE)>>_vars
        /\ []<>~MayFinishShutdown(b) \/ []<><<FinishShutdown(b)>>_vars
        /\ []<>~MayExit(b) \/ []<><<Exit(b)>>_vars
        /\ []<>process[b].up \/ []<><<Start(b)>>_vars
        /\ []<>~MayDecide(b) \/ []<><<Decide(b)>>_vars
        /\ []<>~MayElectLongest(b) \/ []<><<ElectLongest(b)>>_vars
        /\ []<>~MayHandOver(b) \/ []<><<HandOver(b)>>_vars
        /\ []<>~MayRefuse(b) \/ []<><<Refuse(b)>>_vars
        /\ <>[]~MayAskToJoin(b) \/ []<><<\E f \in Brokers : AskToJoin(b, f)>>_vars
        /\ []<>~MayCatchUp(b) \/ []<><<\E l \in Brokers : CatchUp(b, l)>>_vars

FairSpec == Spec /\ Fairness

(* The VIEW omits the log entries before the slowest broker's position: no    *)
(* action reads them.                                                         *)
Recent ==
    LET lowest == CHOOSE s \in {seen[b] : b \in Brokers} : \A b \in Brokers : s <= seen[b]
    IN <<[i \in DOMAIN log |-> IF i < lowest THEN <<>> ELSE log[i]],
         committed, seen, process, alters, late, shutdownAt, complete, left>>

(*********************************** safety **********************************)

PartitionIsSound == \A i \in DOMAIN log : SoundPartition(log[i].partition)

(* B5, KIP-841. This covers the leader too, because it is in the ISR.         *)
IsrIsActive == \A i \in DOMAIN log : log[i].partition.isr \subseteq Active(log[i])

BrokerEpochsAreUnique ==
    \A a, b \in Brokers : a # b /\ Latest.registration[a].incarnation > 0
        => Latest.registration[a].epoch # Latest.registration[b].epoch

(* An electable replica whose registered process is up has every acknowledged *)
(* record. A new process leaves the ISR when it registers.                    *)
ElectableIsComplete ==
    \A b \in ElectableSet(Latest.partition) :
        /\ process[b].up /\ Latest.registration[b].incarnation = process[b].incarnation
        => b \in complete

(* A leader epoch never has two leaders.                                      *)
LeaderEpochNamesLeader ==
    \A i \in DOMAIN log : i > 1 =>
        LET was == log[i - 1].partition
            is  == log[i].partition
        IN is.leader # was.leader => is.leaderEpoch > was.leaderEpoch

CommittedStands ==
    [][/\ committed' >= committed
       /\ SubSeq(log', 1, committed) = SubSeq(log, 1, committed)]_vars

(* P6, except for brokers that may have lost records: those that registered   *)
(* again or were unregistered. A successor from outside the ISR ends the ELR. *)
ElrIsKept ==
    [][Len(log') > Len(log) =>
        LET was == Latest
            is  == log'[Len(log')]
            lossy == {b \in Brokers :
                        was.registration[b].incarnation # is.registration[b].incarnation}
            succeeds == is.partition.recovering /\ is.partition.leader \notin was.partition.isr
        IN succeeds \/ ElrKept(was.partition, is.partition, lossy)]_log

(* P7: a reassignment completes only with enough members in the ISR.          *)
ReassignmentsKeepMinIsr ==
    [][Len(log') > Len(log) =>
        LET was == Latest.partition
            is  == log'[Len(log')].partition
            done == Reassigning(was) /\ ~Reassigning(is) /\ was.adding \subseteq Range(is.replicas)
        IN done => Cardinality(is.isr) >= EffectiveMinIsr(is)]_log

(* P7: an ISR or ELR member that was being added is dropped only if enough    *)
(* other members remain.                                                      *)
CancellationsKeepMinIsr ==
    [][Len(log') > Len(log) =>
        LET was     == Latest.partition
            is      == log'[Len(log')].partition
            dropped == was.adding \ Range(is.replicas)
            holders == was.isr \cup was.elr
            rest    == Len(Without(was.replicas, dropped))
        IN dropped \cap holders # {} /\ ~Unclean =>
            Cardinality(holders \ dropped) >= Effective(was.minIsr, rest)]_log

(* B2: a broker that may stop is fenced and leads no partition.             *)
StoppedLeadsNothing ==
    [][\A b \in Brokers :
        process[b].up /\ ~process'[b].up /\ process'[b].clean =>
            Committed.registration[b].fenced /\ Committed.partition.leader # b]_process

(********************************** liveness *********************************)

(* A fenced broker is eventually unfenced, unless it wants to stop.           *)
UnfencedInTheEnd ==
    \A b \in Brokers :
        Latest.registration[b].fenced ~>
            (process[b].stopping \/ ~Latest.registration[b].fenced)

ReassignmentEnds == Reassigning(Latest.partition) ~> ~Reassigning(Latest.partition)

ShutdownEnds == \A b \in Brokers : process[b].stopping ~> ~process[b].up

MetadataConverge == <>[](\A b \in Brokers : seen[b] = Len(log))
==============================================================================
