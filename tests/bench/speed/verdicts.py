"""Decides from noisy ratios whether a build is slower than another one. Each ratio is of one round, with new processes."""

import enum
import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass

# The true median lies beyond one end of its interval with at most this probability.
ERROR = 0.025
# A pass must show that the ratio is below its limit times this. With a limit of 1.05, that excludes a build that is a fifth slower.
DOUBT = 1.12
MOST_ROUNDS = 72


def judged_rounds(fewest: int) -> list[int]:
    """Returns the rounds after which a row is judged. With a look after every round, noise would sooner or later pass a slow row."""
    rounds = [fewest]
    while rounds[-1] < MOST_ROUNDS:
        rounds.append(2 * rounds[-1])
    return rounds


class Verdict(enum.StrEnum):
    PASSED = "passed"
    SLOWER = "SLOWER"
    UNDECIDED = "cannot tell"


@dataclass(frozen=True)
class Estimate:
    median: float
    low: float
    high: float

    @staticmethod
    def of(ratios: Sequence[float]) -> "Estimate":
        """The interval is that of the sign test, so a round that other work has disturbed counts like any other."""
        count, ordered = len(ratios), [0, *sorted(ratios), math.inf]
        outside = 0
        while sum(math.comb(count, fewer) for fewer in range(outside + 1)) <= ERROR * 2**count:
            outside += 1
        return Estimate(statistics.median(ratios), ordered[outside], ordered[-1 - outside])

    def verdict(self, limit: float) -> Verdict:
        if self.low > limit:
            return Verdict.SLOWER
        return Verdict.PASSED if self.median <= limit and self.high < limit * DOUBT else Verdict.UNDECIDED
