"""The prover refuses proofs that hold only because they say nothing."""

import unittest
from dataclasses import replace

from .. import logs
from ..logic import TRUE, every
from ..prover import Prover
from ..replication import PROTOCOL
from ..replication.state import RECORDS, broker, epoch, log


def not_shown(protocol):
    return [result.claim for result in Prover(protocol).contents() if not result.holds]


def restricted(name, condition):
    """The protocol in which this step must also meet a condition on the state after it."""

    def step(it, now):
        after = PROTOCOL.steps[name](it, now)
        it.given("a restriction", condition(after))
        return after

    return replace(PROTOCOL, steps={**PROTOCOL.steps, name: step})


class EmptyProofs(unittest.TestCase):
    def test_the_story_needs_acknowledgements_leaders_and_losses(self):
        restrictions = {
            "a leader acknowledges": lambda it: every(log, where=[it.acknowledged(log)], holds=log == logs.EMPTY),
            "the controller changes a partition": lambda it: every(epoch, broker, holds=~it.is_elected(epoch, broker)),
            "a broker loses data": lambda it: every(
                broker, where=[it.has_lost_data(broker)], holds=~it.is_eligible(it.latest(), broker)
            ),
        }
        for name, condition in restrictions.items():
            assert not_shown(restricted(name, condition)) == ["the story can happen"], name

    def test_no_step_may_assume_something_about_the_followed_record(self):
        with self.assertRaisesRegex(ValueError, "a constant of the general theorem"):
            Prover(restricted("a leader commits", lambda it: it.committed(RECORDS)))

    def test_an_invariant_must_be_able_to_fail(self):
        assert not_shown(replace(PROTOCOL, invariants=lambda _: {"all is well": TRUE})) == ["'all is well' can be false"]
