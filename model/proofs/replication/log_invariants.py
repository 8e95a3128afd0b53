"""What is true of logs, whichever records are committed: why leader epochs show where two logs diverge, and where logs start."""

from ..logic import Term, all_of, any_of, every, implies
from ..logs import EMPTY, has
from .state import State, asked_epoch, broker, broker_epoch, epoch, last_epoch, log, named_epoch, part


def about_leader_epochs(state: State) -> dict[str, Term]:
    return {
        "the empty log has the lowest epoch": every(epoch, holds=last_epoch(EMPTY) <= epoch),
        "log matching: the logs of an epoch's leader continue each other": every(
            epoch,
            log,
            part,
            where=[state.leader_had(epoch, log), state.leader_had(epoch, part)],
            holds=any_of(has(log, part), has(part, log)),
        ),
        "a record was written by the leader of its epoch": every(
            log, where=[state.written(log), log != EMPTY], holds=state.leader_had(last_epoch(log), log)
        ),
        "the epochs in a log rise": every(
            log, part, where=[state.written(log), has(log, part)], holds=last_epoch(part) <= last_epoch(log)
        ),
        "a leader has only records that were written in its epoch or before, with all before them": every(
            epoch,
            log,
            part,
            where=[state.leader_had(epoch, log), has(log, part)],
            holds=all_of(state.has_begun(epoch), state.written(log), last_epoch(log) <= epoch, state.leader_had(epoch, part)),
        ),
        "no log has records of a later epoch than its broker knows": every(
            broker, holds=last_epoch(state.log(broker)) <= state.epoch_of(broker)
        ),
        "a claim names records that were written in its epoch or before": every(
            epoch,
            broker,
            broker_epoch,
            log,
            where=[state.claim(epoch, broker, broker_epoch, log)],
            holds=all_of(state.written(log), last_epoch(log) <= epoch),
        ),
    }


def about_divergence(state: State) -> dict[str, Term]:
    is_of_asked_epochs = all_of(state.leader_had(epoch, part), last_epoch(part) <= asked_epoch)
    is_covered = all_of(has(log, part), last_epoch(part) <= named_epoch)
    return {
        "a divergence covers all that its leader will ever have of the follower's epochs": every(
            epoch,
            asked_epoch,
            named_epoch,
            log,
            part,
            where=[state.divergence(epoch, asked_epoch, named_epoch, log)],
            holds=all_of(state.has_begun(epoch), asked_epoch < epoch, implies(is_of_asked_epochs, is_covered)),
        ),
    }


def about_starts(state: State) -> dict[str, Term]:
    own_start = state.log_start(broker)
    return {
        "a log has its start, and a leader has deleted all below it": every(
            broker, holds=all_of(has(state.log(broker), own_start), state.is_deleted_by(state.epoch_of(broker), own_start))
        ),
        "records are deleted with all before them, and only after their commit": every(
            log, part, where=[state.deleted(log), has(log, part)], holds=all_of(state.deleted(part), state.committed(part))
        ),
        "the empty log counts as committed and deleted": every(epoch, holds=state.is_deleted_by(epoch, EMPTY)),
    }
