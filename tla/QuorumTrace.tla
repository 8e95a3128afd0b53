---------------------------- MODULE QuorumTrace ----------------------------
(***************************************************************************)
(* Checks a trace of real voters against QuorumNode.tla. The generated     *)
(* QuorumTraceLog.tla has a line for each step of each node's machine, in  *)
(* time order: the event, the messages sent, and the state afterwards. A   *)
(* line fits if the specification computes the same result from the node's *)
(* state and the event, and if each message received from a voter was      *)
(* sent. A line that does not fit has no successor, so the search depth    *)
(* shows how many lines fit.                                               *)
(*                                                                         *)
(* A node that is a voter at any time is also checked while it is an       *)
(* observer.                                                               *)
(***************************************************************************)
EXTENDS QuorumPromises, QuorumTraceLog

VARIABLES
    line,
    sent,    \* the messages sent between voters, in the trace's format
    states,  \* the FetchSnapshot responses, with the snapshots' contents
    files,   \* per id: the states that its election file may have, oldest first
    asking,  \* per id: whether this follower waits for a fetch response
    change   \* per id: <<>>, or <<this leader's pending voter change>> (Q12)

vars == <<node, led, committed, line, sent, states, files, asking, change>>

\* The directory of a node before its first process starts; it matches no real disk.
NoDisk == -1

Init ==
    /\ node = [id \in Nodes |-> NewNode(id, NoDisk, {})]
    /\ led = {} /\ committed = <<>>
    /\ line = 1 /\ sent = {} /\ states = {}
    /\ files = [id \in Nodes |-> <<>>]
    /\ asking = [id \in Nodes |-> FALSE]
    /\ change = [id \in Nodes |-> <<>>]

-----------------------------------------------------------------------------
(* A line has only the epochs of records, and the voter sets among them;   *)
(* the first record of an epoch is its LeaderChange. A line has only the   *)
(* id of a snapshot; the content is the sender's log below the snapshot's  *)
(* end.                                                                    *)

Records(log, traced) ==
    LET epochs == traced[1]
        Epoch(k) == IF k = 0 THEN LastEpoch(log) ELSE epochs[k]
    IN  [k \in 1..Len(epochs) |->
            CASE epochs[k] # Epoch(k - 1) -> LeaderChange(epochs[k])
              [] epochs[k] = Epoch(k - 1) /\ \E set \in traced[2] : set[1] = k ->
                    VotersRecord(epochs[k], (CHOOSE set \in traced[2] : set[1] = k)[2])
              [] OTHER -> Data(epochs[k], 1)]

FromTrace(n, m) ==
    IF m.kind = "FetchResponse" THEN [m EXCEPT !.records = Records(n.log, m.records)] ELSE m

\* A message in the trace's format.
InTraceFormat(m) ==
    CASE m.kind = "FetchResponse" ->
            [m EXCEPT !.records = <<[k \in 1..Len(m.records) |-> m.records[k].epoch],
                                    {<<k, m.records[k].voters>> :
                                        k \in {r \in 1..Len(m.records) : m.records[r].voters # {}}}>>,
                      !.hw = IF m.outcome = "Records" THEN @ ELSE 0]
      [] m.kind = "FetchSnapshotResponse" -> [m EXCEPT !.state = <<>>]
      [] OTHER -> m

-----------------------------------------------------------------------------
(* A follower has one fetch in flight. If that is lost or refused, the     *)
(* follower retries after a backoff and ignores responses until then. The  *)
(* specification treats these responses as lost.                           *)

\* The response matches the fetch that n would send now.
IsCurrent(n, m) ==
    /\ m.kind = "FetchResponse" /\ m.epoch = n.epoch
    /\ n.role = "Follower" /\ m.from = n.leader
    /\ m.offset = Len(n.log) /\ m.lastEpoch = LastEpoch(n.log)

Asking(n, r, l) ==
    IF \E m \in l.out : m.kind = "Fetch" THEN r.role = "Follower"
    ELSE /\ asking[n.id] /\ l.event # "Began"
         /\ ~(l.event \in {"Disconnected", "PeerGone"} /\ l.peer = n.leader)
         /\ ~(l.event = "Received" /\ IsCurrent(n, l.message))

-----------------------------------------------------------------------------
(* Q2: a store runs in the background, so a process can end before its     *)
(* last states are in the file. Messages wait for the store: a state is    *)
(* known to be on disk once a peer has received a message that was first   *)
(* sent in it.                                                             *)

File(l) == [epoch |-> l.message.epoch, vote |-> l.message.vote, leader |-> l.message.leader]

Requested(all, state, out) ==
    IF all[Len(all)].state = state THEN [all EXCEPT ![Len(all)].out = @ \cup out]
    ELSE Append(all, [state |-> state, out |-> out])

Proven(all, m) ==
    LET at == {k \in 2..Len(all) : m \in all[k].out}
    IN  IF at = {} THEN all ELSE SubSeq(all, CHOOSE k \in at : TRUE, Len(all))

Files(r, l) ==
    LET own == IF l.event = "Began" THEN <<[state |-> File(l), out |-> {}]>> ELSE files[l.node]
    IN  [id \in Nodes |->
            CASE id = l.node -> Requested(own, Stored(r), {m \in l.out : m.to \in TraceVoters} \ sent)
              [] id # l.node /\ l.event = "Received" -> Proven(files[id], l.message)
              [] OTHER -> files[id]]

-----------------------------------------------------------------------------
(* Voter changes (Q12): request, refusal, start and response.              *)

\* The maximum number of voters.
MaxVoters == 8

\* The first reason to refuse a change, or "".
Refusal(n, l) ==
    LET voter == l.message.voter IN
    CASE n.role # "Leader" -> "NotLeader"
      [] n.role = "Leader" /\ change[n.id] # <<>> -> "ChangePending"
      [] n.role = "Leader" /\ change[n.id] = <<>> /\ ~MayChangeVoters(n) ->
            IF ~Serves(n) THEN "EpochNotCommitted"
            ELSE IF VotersAt(n.log) = 0 THEN "Static" ELSE "SetNotCommitted"
      [] OTHER ->
            CASE l.event = "AddVoter" /\ voter[2] = 0 -> "NoDirectory"
              [] l.event = "AddVoter" /\ voter[2] # 0 /\ voter[1] \in Ids(VotersOf(n)) -> "Duplicate"
              [] l.event = "AddVoter" /\ voter[2] # 0 /\ voter[1] \notin Ids(VotersOf(n))
                    /\ Cardinality(VotersOf(n)) >= MaxVoters -> "Full"
              [] l.event # "AddVoter" /\ voter \notin VotersOf(n) -> "NotFound"
              [] l.event = "RemoveVoter" /\ VotersOf(n) = {voter} -> "Last"
              [] OTHER -> ""

\* The leader handles a change request. A new voter must catch up before its record is appended.
Asked(n, l) ==
    IF Refusal(n, l) # "" \/ l.event = "AddVoter" THEN SendsNothing(n)
    ELSE SendsNothing(ChangeVoters(n, IF l.event = "RemoveVoter" THEN VotersOf(n) \ {l.message.voter}
                               ELSE VotersOf(n)))

\* Whether fetch m shows that the new voter has caught up.
CatchesUp(n, m) ==
    /\ n.role = "Leader" /\ change[n.id] # <<>>
    /\ LET c == change[n.id][1]
       IN  c.at = 0 /\ c.voter = m.replica /\ m.offset >= c.target /\ MayChangeVoters(n)

\* The pending change after the step from n to r. `at` is the index of its record, or 0 until that is appended.
Under(n, r, l) ==
    CASE l.event = "Began" -> <<>>
      [] l.event \in {"AddVoter", "RemoveVoter", "UpdateVoter"} /\ Refusal(n, l) = "" ->
            <<[id |-> l.message.id, voter |-> l.message.voter, target |-> Len(n.log),
               at |-> IF l.event = "AddVoter" THEN 0 ELSE Len(n.log) + 1]>>
      [] l.event \in {"Received", "HoldExpired"} /\ VotersAt(r.log) > VotersAt(n.log)
            /\ n.role = "Leader" /\ change[n.id] # <<>> ->
            <<[change[n.id][1] EXCEPT !.at = VotersAt(r.log)]>>
      [] OTHER -> change[n.id]

\* The result of the change at this line, or <<>> if it is still pending.
Outcome(c, r, l) ==
    CASE c.at # 0 /\ r.hw >= c.at -> <<"">>
      [] ~(c.at # 0 /\ r.hw >= c.at) /\ r.role # "Leader" -> <<"LostLeadership">>
      [] ~(c.at # 0 /\ r.hw >= c.at) /\ r.role = "Leader" /\ l.timer = "VoterChange" ->
            <<IF c.at = 0 THEN "Lagging" ELSE "NotCommitted">>
      [] OTHER -> <<>>

Ends(n, r, l) == LET c == Under(n, r, l) IN IF c = <<>> THEN <<>> ELSE Outcome(c[1], r, l)

ChangesFit(n, r, l) ==
    LET c == Under(n, r, l)
        refused == l.event \in {"AddVoter", "RemoveVoter", "UpdateVoter"} /\ Refusal(n, l) # ""
    IN  l.answers = (IF refused THEN {<<l.message.id, Refusal(n, l)>>} ELSE {})
                        \cup (IF Ends(n, r, l) = <<>> THEN {} ELSE {<<c[1].id, Ends(n, r, l)[1]>>})

-----------------------------------------------------------------------------
(* The possible results of a line's event; one must match the line.        *)

\* The disk may have flushed more records since the last line.
OnDisk(n, l) == [n EXCEPT !.flushed = Max(@, Min(l.after.flushed, Len(n.log)))]

\* The disk with which a process starts: the previous one, or a new one.
Disk(n, l) == IF l.message.me = Key(n) THEN n ELSE NewNode(n.id, l.message.me[2], l.message.voters)

\* The possible logs after a restart, which loses at most the unflushed records. If the process was killed during a
\* step, the trace lacks that step, which sent no message. The log may still have the records that the step
\* appended; another node's log has them too.
LogsOnDisk(disk, l) ==
    LET extends == {id \in DOMAIN node : /\ Len(node[id].log) >= l.after.end
                                         /\ SubSeq(node[id].log, 1, Len(disk.log)) = disk.log}
    IN  IF l.after.end <= Len(disk.log) THEN {SubSeq(disk.log, 1, l.after.end)}
        ELSE {SubSeq(node[id].log, 1, l.after.end) : id \in extends}

\* Q2: the node restarts from its last stored state.
Begun(n, l) ==
    LET disk == Disk(n, l)
    IN  {Restarted(disk, File(l), log, l.after.start) : log \in LogsOnDisk(disk, l)}

TimeRanOut(n, l) ==
    CASE l.timer = "Election" /\ n.role = "Follower" ->
            IF ~IsVoter(n) \/ l.after.role = "Follower" THEN SendsNothing(n) ELSE TimedOut(n)
      [] l.timer = "Election" /\ n.role \notin {"Follower", "Leader"} ->
            TimedOut(n)
      [] l.timer = "Fetch" /\ n.role = "Follower" -> TimedOut(n)
      [] l.timer = "CheckQuorum" /\ n.role = "Leader" -> Resign(n)
      [] l.timer = "Announce" /\ n.role = "Leader" -> Sends(n, Announcements(n))
      [] OTHER -> SendsNothing(n)

\* The line gives the number of records in the leader's response.
Fetched(n, l) ==
    LET sizes == {Len(m.records[1]) : m \in {o \in l.out : o.kind = "FetchResponse"}}
        size == IF sizes = {} THEN 0 ELSE CHOOSE s \in sizes : TRUE
        m == l.message
        Then(next) == IF CatchesUp(n, m) THEN ChangeVoters(next, VotersOf(next) \cup {m.replica})
                      ELSE next
    IN  OnFetchThen(n, m, size, Then)

\* Q11: the requested snapshot may have been deleted in favour of a later one that is not in use yet.
FetchedSnapshot(n, m) ==
    LET r == OnFetchSnapshot(n, m)
    IN  {r, Sends(n, {[answer EXCEPT !.found = FALSE, !.state = <<>>] : answer \in r.out})}

\* An observer does not follow a voter to which it has no link, even if a response names it as the leader.
MayPassOver(n, m) ==
    /\ ~IsVoter(n)
    /\ m.kind \in {"VoteResponse", "BeginResponse", "FetchResponse", "FetchSnapshotResponse"}
    /\ m.leader \in Ids(VotersOf(n))

Received(n, l) ==
    LET m == l.message IN
    CASE IsCurrent(n, m) /\ ~asking[n.id] -> {SendsNothing(n)}
      [] m.kind = "Fetch" -> {Fetched(n, l)}
      [] m.kind = "FetchSnapshot" -> FetchedSnapshot(n, m)
         \* A snapshot takes effect when it is installed; an unrequested response is ignored.
      [] m.kind = "FetchSnapshotResponse" /\ TakesSnapshot(n, m) ->
            {SendsNothing(n), SendsNothing([n EXCEPT !.fetched = TRUE])}
      [] OTHER -> {On(n, FromTrace(n, m))} \cup
            (IF MayPassOver(n, m) THEN {On(n, [FromTrace(n, m) EXCEPT !.leader = None])} ELSE {})

\* Q11: a snapshot covers only committed records.
Written(n, l) ==
    LET id == l.message.id
    IN  IF id.end > n.hw \/ id # SnapshotId(n.log, id.end) THEN {}
        ELSE {SendsNothing(IF id.end > n.start THEN Snapshot(n, id.end) ELSE n)}

\* The node installs the snapshot even if the leader has changed since.
Installed(n, l) ==
    {SendsNothing(IF m.id.end > n.hw THEN DetachIfNotVoter(Install(n, m)) ELSE n) :
        m \in {answer \in states : answer.to = n.id /\ answer.id = l.message.id}}

RECURSIVE AppendData(_, _)
AppendData(n, count) ==
    IF count = 0 THEN n ELSE AppendData([n EXCEPT !.log = Append(@, Data(n.epoch, 1))], count - 1)

Proposed(n, l) ==
    LET count == l.after.end - Len(n.log)
    IN  IF count > 0 /\ Serves(n) THEN SendsNothing(AdvanceHighWatermark(AppendData(n, count))) ELSE SendsNothing(n)

Results(n, l) ==
    CASE l.event = "Timeout" -> {TimeRanOut(n, l)}
      [] l.event \in {"Received", "HoldExpired"} -> Received(n, l)
      [] l.event = "Flushed" -> {SendsNothing(AdvanceHighWatermark(n))}
      [] l.event = "Connected" -> {Sends(n, IF n.role = "Leader" THEN Announcements(n) ELSE {})}
      [] l.event = "PeerGone" -> {SendsNothing(IF n.leader = l.peer THEN LoseLeader(n) ELSE n)}
         \* Q13: the node accepts this message only from a controller.
      [] l.event = "NotAmongVoters" /\ IsVoter(n) ->
            {SendsNothing(n), SendsNothing(Learn(n, l.message.epoch, l.message.leader))}
      [] l.event = "Propose" -> {Proposed(n, l)}
      [] l.event = "Resign" -> {IF n.role = "Leader" THEN Resign(n) ELSE SendsNothing(n)}
      [] l.event = "SnapshotWritten" -> Written(n, l)
      [] l.event = "SnapshotInstalled" -> Installed(n, l)
      [] l.event \in {"AddVoter", "RemoveVoter", "UpdateVoter"} -> {Asked(n, l)}
      [] OTHER -> {SendsNothing(n)}

Leads(n, l) ==
    IF l.event = "Began" THEN Begun(n, l)
    ELSE LET now == OnDisk(n, l)
         IN  {[r EXCEPT !.out = @ \cup Leaving(now, r.n)] : r \in Results(now, l)}

-----------------------------------------------------------------------------
(* Comparing a result with the line.                                       *)

FitsLine(n, l) ==
    LET a == l.after IN
    /\ n.epoch = a.epoch /\ n.vote = a.vote /\ n.role = a.role /\ n.leader = a.leader
    /\ n.fetched = a.fetched /\ n.granted = a.granted /\ n.refused = a.refused
    /\ n.hw = a.hw /\ n.start = a.start /\ VotersOf(n) = a.voters
    /\ Len(n.log) = a.end /\ LastEpoch(n.log) = a.lastEpoch /\ n.flushed = a.flushed
    /\ \A end \in a.ends : n.ends[end[1]] = end[2]

\* A follower fetches from its leader when MayFetch holds; an observer without a leader fetches to find one.
FetchesFit(n, l) ==
    \A m \in l.out : m.kind = "Fetch" =>
        /\ m = FetchRequest(n, m.to)
        /\ \/ MayFetch(n) /\ m.to = n.leader
           \/ n.role = "Unattached" /\ ~IsVoter(n)

\* A leader may hold back a fetch response without records, and need not resend BeginQuorumEpoch.
AnswersFit(r, l) ==
    LET got == {m \in l.out : m.kind # "Fetch"}
        wanted == {InTraceFormat(m) : m \in r.out}
    IN  \/ got = wanted
        \/ l.event = "Connected" /\ got = {}
        \/ /\ l.event = "Received" /\ l.message.kind = "Fetch" /\ got = {}
           /\ \A m \in wanted : m.kind = "FetchResponse" /\ m.outcome = "Records" /\ m.records[1] = <<>>

WasSent(l) ==
    l.event \in {"Received", "HoldExpired"} =>
        l.message.from \notin TraceVoters \/ l.message \in sent

WasOnDisk(n, l) ==
    l.event = "Began" =>
        LET disk == Disk(n, l)
        IN  /\ IF Key(disk) = Key(n) THEN File(l) \in {files[n.id][k].state : k \in DOMAIN files[n.id]}
               ELSE File(l) = Stored(disk)
            /\ l.after.end >= disk.flushed
            /\ l.after.start <= disk.snapshot

Next ==
    /\ line <= Len(TraceLines)
    /\ LET l == TraceLines[line]
           n == node[l.node]
       IN  /\ WasSent(l)
           /\ WasOnDisk(n, l)
           /\ \E r \in Leads(n, l) :
                /\ FitsLine(r.n, l)
                /\ FetchesFit(r.n, l)
                /\ AnswersFit(r, l)
                /\ ChangesFit(n, r.n, l)
                /\ node' = [node EXCEPT ![l.node] = r.n]
                /\ sent' = sent \cup {m \in l.out : m.to \in TraceVoters}
                /\ states' = states \cup {m \in r.out : m.kind = "FetchSnapshotResponse" /\ m.found}
                /\ files' = Files(r.n, l)
                /\ asking' = [asking EXCEPT ![l.node] = Asking(n, r.n, l)]
                /\ change' = [change EXCEPT ![l.node] =
                        IF Ends(n, r.n, l) = <<>> THEN Under(n, r.n, l) ELSE <<>>]
                /\ Remember({r.n})
    /\ line' = line + 1

Spec == Init /\ [][Next]_vars

\* The VIEW omits the sent messages and the files, because `line` determines them.
Place == <<line, node, asking, change>>
=============================================================================
