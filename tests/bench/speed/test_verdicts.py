#!/usr/bin/env python3
"""Tests the verdicts of compare.py with invented ratios."""

import unittest

from verdicts import Estimate, Verdict, judged_rounds

NOISE = [0.96, 0.98, 0.99, 1, 1, 1.01, 1.02, 1.04]


class VerdictTest(unittest.TestCase):
    def assert_verdict(self, ratios: list[float], verdict: Verdict) -> None:
        self.assertEqual(Estimate.of(ratios).verdict(1.05), verdict)

    def test_equal_builds_pass_and_a_slower_one_fails(self) -> None:
        self.assert_verdict(NOISE, Verdict.PASSED)
        self.assert_verdict([1.2 * ratio for ratio in NOISE], Verdict.SLOWER)

    def test_few_rounds_decide_nothing(self) -> None:
        self.assert_verdict([0.5] * 5, Verdict.UNDECIDED)
        self.assert_verdict([2] * 5, Verdict.UNDECIDED)

    def test_noise_that_could_hide_a_fifth_is_no_pass(self) -> None:
        self.assert_verdict([0.7, 1, 1.3] * 10, Verdict.UNDECIDED)

    def test_a_median_above_the_limit_is_no_pass(self) -> None:
        self.assert_verdict([1.06 * ratio for ratio in NOISE], Verdict.UNDECIDED)

    def test_one_disturbed_round_does_not_fail_a_build(self) -> None:
        self.assert_verdict([*NOISE, 3], Verdict.PASSED)

    def test_a_row_is_judged_when_its_rounds_have_doubled(self) -> None:
        self.assertEqual(judged_rounds(9), [9, 18, 36, 72])
        self.assertEqual(judged_rounds(100), [100])

    def test_the_interval_is_that_of_the_sign_test(self) -> None:
        self.assertEqual(Estimate.of(range(1, 21)), Estimate(10.5, 6, 15))


if __name__ == "__main__":
    unittest.main()
