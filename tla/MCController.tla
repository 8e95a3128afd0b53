----------------------------- MODULE MCController -----------------------------
(* Three brokers, one partition; the cfg files bound the events.              *)
EXTENDS Controller

CONSTANTS Fences, Stops, Crashes, Shrinks, Reassigns, Cancels, Elections, FailOvers, Removals,
          Settings, Repeats

TwoOfThree == <<1, 2>>
AllThree == <<1, 2, 3>>

Never == FALSE

EveryReplica == Range(InitialReplicas)
FirstTwo == {1, 2}

(* Reassignments to one replica and to two others: Kafka loses records here.  *)
MovingTargets == {<<3>>, <<3, 1>>, <<3, 2>>}

(* A partition with one replica does not survive a crash.                     *)
SameSizeTargets == {<<3, 1>>, <<2, 3>>}

MCBudget == [fences |-> Fences, stops |-> Stops, crashes |-> Crashes, shrinks |-> Shrinks,
             reassigns |-> Reassigns, cancels |-> Cancels, elections |-> Elections,
             failovers |-> FailOvers, removals |-> Removals, settings |-> Settings,
             repeats |-> Repeats]
==============================================================================
