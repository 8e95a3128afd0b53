"""What is true in each state of a partition.

The argument has three parts. The leader of COMMIT_EPOCH waits for all that may be eligible when its epoch ends, the heirs.
So each heir has confirmed RECORDS when they are committed. Whoever becomes eligible later has fetched them from a leader
that had them.

A leader with late metadata can commit after its epoch has ended. So the invariants about later epochs must hold already while the
commit is only possible.
"""

from ..logic import Term, all_of, any_of, every, implies, some
from ..logs import EMPTY, has
from .log_invariants import about_divergence, about_leader_epochs, about_starts
from .state import (
    COMMIT_EPOCH,
    RECORDS,
    State,
    broker,
    broker_epoch,
    epoch,
    follower,
    later_version,
    log,
    part,
    partition_epoch,
    version,
)


def invariants(state: State) -> dict[str, Term]:
    parts = [
        theorems,
        about_leader_epochs,
        about_divergence,
        about_starts,
        about_metadata,
        about_brokers,
        about_proposals,
        about_the_commit_epoch,
        about_later_epochs,
    ]
    return {sentence: formula for about in parts for sentence, formula in about(state).items()}


def is_acknowledged(state: State) -> Term:
    """COMMIT_EPOCH may be any epoch, so this is true of each acknowledged record for one choice."""
    return all_of(state.acknowledged(RECORDS), state.commit_epoch(RECORDS) == COMMIT_EPOCH)


def later_leaders_have(state: State, records: Term, commit_epoch: Term) -> Term:
    is_committed = all_of(records != EMPTY, state.committed(records), state.commit_epoch(records) == commit_epoch)
    has_later_leader = all_of(commit_epoch <= epoch, state.has_begun(epoch))
    return every(epoch, where=[is_committed, has_later_leader], holds=state.leader_had(epoch, records))


def theorems(state: State) -> dict[str, Term]:
    is_eligible = state.is_eligible(state.latest(), broker)
    # A log includes the records below its start. So "has" means "has or has deleted", and the third theorem limits deletions.
    return {
        "THEOREM: an acknowledged record is durable on each eligible replica that has not just lost data": every(
            broker,
            where=[is_acknowledged(state), is_eligible, ~state.has_lost_data(broker)],
            holds=has(state.durable(broker), RECORDS),
        ),
        "THEOREM: each leader from the epoch of its commit on has an acknowledged record": every(
            broker,
            where=[is_acknowledged(state), state.is_leading(broker), COMMIT_EPOCH <= state.epoch_of(broker)],
            holds=has(state.log(broker), RECORDS),
        ),
        "THEOREM: a log starts behind a record only if a leader has committed and deleted it": every(
            broker, where=[has(state.log_start(broker), RECORDS)], holds=all_of(state.committed(RECORDS), state.deleted(RECORDS))
        ),
        "THEOREM: while few brokers lose data, one that loses none is eligible": implies(
            state.counts_losses(), state.has_sound_eligible_replica()
        ),
    }


def about_metadata(state: State) -> dict[str, Term]:
    latest = state.latest()
    in_order = [version <= later_version, later_version <= latest]
    same_epoch = state.leader_epoch(version) == state.leader_epoch(later_version)
    is_not_behind_view = state.view(broker) <= version
    return {
        "epochs rise with the versions": every(
            version,
            later_version,
            where=in_order,
            holds=all_of(
                state.leader_epoch(version) <= state.leader_epoch(later_version),
                state.partition_epoch(version) <= state.partition_epoch(later_version),
            ),
        ),
        "a partition epoch has one leader epoch and one ISR": every(
            version,
            later_version,
            broker,
            where=[*in_order, state.partition_epoch(version) == state.partition_epoch(later_version)],
            holds=all_of(same_epoch, state.in_isr(version, broker) == state.in_isr(later_version, broker)),
        ),
        "an epoch has one leader, and a future epoch none": every(
            epoch,
            broker,
            follower,
            where=[state.is_elected(epoch, broker), state.is_elected(epoch, follower)],
            holds=all_of(broker == follower, epoch <= state.latest_epoch()),
        ),
        "a leader is a replica throughout its epoch": every(
            version,
            broker,
            where=[version <= latest, state.is_elected(state.leader_epoch(version), broker)],
            holds=state.is_replica(version, broker),
        ),
        "an ISR of min.insync.replicas has no ELR beside it": every(
            version, broker, where=[version <= latest, state.has_min_isr(version)], holds=~state.in_elr(version, broker)
        ),
        "no replica is removed within an epoch": every(
            version,
            later_version,
            broker,
            where=[*in_order, same_epoch, state.is_replica(version, broker)],
            holds=state.is_replica(later_version, broker),
        ),
        "no metadata on its way makes an eligible replica delete its log": every(
            version,
            broker,
            where=[state.is_eligible(latest, broker), is_not_behind_view, version <= latest],
            holds=state.is_replica(version, broker),
        ),
        "no metadata on its way makes a leader delete its log before its epoch": every(
            version,
            broker,
            epoch,
            where=[state.is_elected(epoch, broker), is_not_behind_view, version <= latest, state.leader_epoch(version) < epoch],
            holds=state.is_replica(version, broker),
        ),
    }


def about_brokers(state: State) -> dict[str, Term]:
    own_epoch, own_log, is_leading = state.epoch_of(broker), state.log(broker), state.is_leading(broker)
    return {
        "a broker's metadata is not from the future": every(broker, holds=state.view(broker) <= state.latest()),
        "a log has its durable part and its high watermark": every(
            broker, holds=all_of(has(own_log, state.durable(broker)), has(own_log, state.high_watermark(broker)))
        ),
        "each log was written, and each high watermark committed": every(
            broker, holds=all_of(state.written(own_log), state.is_committed_by(own_epoch, state.high_watermark(broker)))
        ),
        "records are written and committed with all before them": every(
            log,
            part,
            where=[has(log, part)],
            holds=all_of(
                implies(state.written(log), state.written(part)),
                implies(state.committed(log), state.is_committed_by(state.commit_epoch(log), part)),
            ),
        ),
        "acknowledged records are committed": implies(state.acknowledged(RECORDS), state.committed(RECORDS)),
        "a broker that has lost data is down, and not sound": every(
            broker, where=[state.has_lost_data(broker)], holds=all_of(~state.is_running(broker), ~state.is_sound(broker))
        ),
        "a leader runs, was elected, and has all that it had in its epoch": every(
            broker,
            log,
            where=[is_leading],
            holds=all_of(
                state.is_running(broker),
                state.is_elected(own_epoch, broker),
                state.has_begun(own_epoch),
                state.leader_had(own_epoch, log) == has(own_log, log),
                has(own_log, state.epoch_start(broker)),
            ),
        ),
        "an epoch begins when its leader enters it": every(
            epoch,
            broker,
            where=[state.has_begun(epoch)],
            holds=all_of(epoch <= state.latest_epoch(), implies(state.is_elected(epoch, broker), epoch <= own_epoch)),
        ),
        "a claim is from a process that has been a replica in its epoch": every(
            epoch,
            broker,
            broker_epoch,
            log,
            where=[state.claim(epoch, broker, broker_epoch, log)],
            holds=was_follower(state, epoch),
        ),
        "a follower's position is from a fetch in this epoch, and in the leader's log": every(
            broker,
            follower,
            where=[is_leading, state.has_fetched(broker, follower)],
            holds=all_of(
                state.claim(own_epoch, follower, state.fetched_as(broker, follower), state.position(broker, follower)),
                has(own_log, state.position(broker, follower)),
            ),
        ),
        "a successor was a follower, and the leader has stopped": every(
            epoch,
            broker,
            broker_epoch,
            follower,
            where=[state.resignation(epoch, broker, broker_epoch)],
            holds=all_of(was_follower(state, epoch), state.has_begun(epoch), ~leads(state, follower, epoch)),
        ),
    }


def about_proposals(state: State) -> dict[str, Term]:
    latest, present = state.latest(), state.latest_partition_epoch()
    is_proposed = state.proposal(partition_epoch, follower, broker_epoch)
    is_admitted = state.admitted(partition_epoch, follower)
    version_epoch, own = state.leader_epoch(version), state.partition_epoch_of(broker)
    return {
        "a proposal is not from the future": every(
            partition_epoch,
            follower,
            broker_epoch,
            where=[is_proposed],
            holds=all_of(partition_epoch <= present, broker_epoch <= state.registration(follower)),
        ),
        "a proposal is from a leader that has replayed its partition epoch": every(
            version,
            broker,
            follower,
            broker_epoch,
            where=[
                version <= latest,
                any_of(
                    state.proposal(state.partition_epoch(version), follower, broker_epoch),
                    state.admitted(state.partition_epoch(version), follower),
                ),
            ],
            holds=all_of(
                state.has_begun(version_epoch),
                implies(state.is_elected(version_epoch, broker), state.partition_epoch(version) <= own),
            ),
        ),
        "a partition epoch ends with a grant or a refusal, not both": every(
            partition_epoch,
            follower,
            where=[any_of(is_admitted, state.refusal(partition_epoch))],
            holds=all_of(partition_epoch < present, ~all_of(is_admitted, state.refusal(partition_epoch))),
        ),
        "a member that can still be admitted is a replica in the present epoch": every(
            follower,
            where=[can_be_admitted(state, follower)],
            holds=all_of(state.epoch_of(follower) == state.latest_epoch(), state.is_replica_in_own_view(follower)),
        ),
        "a leader waits for each member that was admitted or still can be": every(
            broker,
            follower,
            where=[
                state.is_leading(broker),
                any_of(state.admitted(own, follower), all_of(own == present, can_be_admitted(state, follower))),
            ],
            holds=state.is_joining(broker, follower),
        ),
        "the ISR has no member of which its leader does not know": every(
            broker,
            follower,
            version,
            later_version,
            where=[
                state.is_elected(version_epoch, broker),
                state.view(broker) <= version,
                version <= later_version,
                later_version <= latest,
                state.leader_epoch(later_version) == version_epoch,
                state.in_isr(later_version, follower),
            ],
            holds=any_of(state.in_isr(version, follower), state.admitted(state.partition_epoch(version), follower)),
        ),
    }


def about_the_commit_epoch(state: State) -> dict[str, Term]:
    latest, is_committed = state.latest(), state.is_committed_in_commit_epoch()
    is_present, is_leader = state.latest_epoch() == COMMIT_EPOCH, leads(state, broker, COMMIT_EPOCH)
    # Its sender has lost the records since.
    void_claim = [state.claim(COMMIT_EPOCH, follower, broker_epoch, log), has(log, RECORDS), ~state.has_confirmed(follower)]
    is_counted = any_of(state.in_isr(state.view(broker), follower), state.admitted(state.partition_epoch_of(broker), follower))
    matters = any_of(all_of(state.is_heir(follower), is_counted), all_of(is_present, can_be_admitted(state, follower)))
    return {
        "records are committed in the lowest epoch of their commits": implies(
            all_of(state.committed(RECORDS), state.commit_epoch(RECORDS) == COMMIT_EPOCH), is_committed
        ),
        "until the commit epoch ends, the heirs are the eligible replicas": every(
            broker, where=[state.latest_epoch() <= COMMIT_EPOCH], holds=state.is_heir(broker) == state.is_eligible(latest, broker)
        ),
        "the leader knows all heirs": every(
            broker,
            follower,
            version,
            where=[
                state.is_elected(COMMIT_EPOCH, broker),
                any_of(is_leader, ~state.has_begun(COMMIT_EPOCH)),
                state.is_heir(follower),
                state.leader_epoch(version) == COMMIT_EPOCH,
                state.view(broker) <= version,
                version <= latest,
            ],
            holds=any_of(state.is_eligible(version, follower), state.admitted(state.partition_epoch(version), follower)),
        ),
        "a void claim is from an earlier process, which can return to the ISR only through the leader": every(
            follower,
            broker_epoch,
            log,
            where=void_claim,
            holds=all_of(
                broker_epoch != state.registration(follower), implies(state.is_heir(follower), state.has_begun(COMMIT_EPOCH))
            ),
        ),
        "the leader refuses a void claim of a follower that matters": every(
            broker,
            follower,
            broker_epoch,
            log,
            where=[is_leader, matters, *void_claim],
            holds=all_of(state.has_fetched(broker, follower), broker_epoch < state.fetched_as(broker, follower)),
        ),
        "only replicas of the commit epoch confirm, and its leader only by committing": every(
            broker,
            where=[state.has_confirmed(broker)],
            holds=all_of(
                COMMIT_EPOCH <= state.epoch_of(broker),
                implies(is_present, state.is_replica_in_own_view(broker)),
                implies(is_leader, is_committed),
            ),
        ),
        "a commit is confirmed by all heirs, and by all that can still become one": implies(
            is_committed,
            every(
                follower,
                where=[any_of(state.is_heir(follower), all_of(is_present, can_become_eligible(state, follower)))],
                holds=state.has_confirmed(follower),
            ),
        ),
        "committed records are in the leader's log, below its high watermark": implies(
            is_committed,
            all_of(
                state.has_begun(COMMIT_EPOCH),
                state.written(RECORDS),
                state.leader_had(COMMIT_EPOCH, RECORDS),
                every(broker, where=[is_leader], holds=has(state.high_watermark(broker), RECORDS)),
            ),
        ),
    }


def about_later_epochs(state: State) -> dict[str, Term]:
    latest_epoch = state.latest_epoch()
    has_ended = COMMIT_EPOCH < latest_epoch
    # No leader to which it still listens, itself included, can make it truncate them.
    is_settled = any_of(state.has_confirmed(broker), COMMIT_EPOCH < state.epoch_of(broker))
    keeps = any_of(state.has_lost_data(broker), all_of(has(state.durable(broker), RECORDS), is_settled))
    # The commit waits for this heir, and becomes impossible if it enters a later epoch first.
    will_keep = any_of(keeps, all_of(state.is_heir(broker), ~state.has_confirmed(broker)))
    claims_now = all_of(state.claim(latest_epoch, broker, state.registration(broker), log), has(log, RECORDS))
    invariants = {
        "whoever has confirmed the records keeps them in the commit epoch": every(
            broker, where=[state.has_confirmed(broker), latest_epoch == COMMIT_EPOCH], holds=keeps
        ),
        "after the commit epoch, each eligible replica has the records or is awaited": every(
            broker, where=[has_ended, state.is_eligible(state.latest(), broker)], holds=will_keep
        ),
        "a later leader that has not begun has the records or is awaited": every(
            broker,
            epoch,
            where=[COMMIT_EPOCH < epoch, state.is_elected(epoch, broker), state.epoch_of(broker) < epoch],
            holds=will_keep,
        ),
        "each later leader has had the records": every(
            epoch, where=[COMMIT_EPOCH < epoch, state.has_begun(epoch)], holds=state.leader_had(epoch, RECORDS)
        ),
        "each later epoch starts behind the records": every(
            broker,
            where=[state.is_leading(broker), COMMIT_EPOCH < state.epoch_of(broker)],
            holds=has(state.epoch_start(broker), RECORDS),
        ),
        "a follower that claims the records in the present epoch keeps them": every(
            broker, log, where=[has_ended, claims_now], holds=keeps
        ),
        "whoever can become eligible after the commit epoch has the records": every(
            broker, where=[has_ended, can_become_eligible(state, broker)], holds=keeps
        ),
    }
    return {sentence: implies(commit_is_possible(state), formula) for sentence, formula in invariants.items()}


def commit_is_possible(state: State) -> Term:
    """RECORDS are committed in COMMIT_EPOCH, or still can be."""
    leader_lacks_them = all_of(state.has_begun(COMMIT_EPOCH), state.written(RECORDS), ~state.leader_had(COMMIT_EPOCH, RECORDS))
    heir_has_left = all_of(state.is_heir(follower), ~state.has_confirmed(follower), COMMIT_EPOCH < state.epoch_of(follower))
    return all_of(~leader_lacks_them, ~some(follower, holds=heir_has_left))


def leads(state: State, leader: Term, in_epoch: Term) -> Term:
    return all_of(state.is_leading(leader), state.epoch_of(leader) == in_epoch)


def was_follower(state: State, in_epoch: Term) -> Term:
    """About the variables `broker` and `broker_epoch`."""
    return all_of(
        broker_epoch <= state.registration(broker),
        in_epoch <= state.epoch_of(broker),
        implies(in_epoch == state.epoch_of(broker), state.is_replica_in_own_view(broker)),
    )


def can_be_admitted(state: State, member: Term) -> Term:
    return state.proposal(state.latest_partition_epoch(), member, state.registration(member))


def can_become_eligible(state: State, member: Term) -> Term:
    return any_of(can_be_admitted(state, member), state.resignation(state.latest_epoch(), member, state.registration(member)))
