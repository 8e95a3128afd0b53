#!/usr/bin/env python3
"""Runs .ci/run and .ci/long in a small repository whose checks only note that they have run."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

CI = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(CI))

from runner import repository
from runner.table import Table


def check(name, tier, run="true", **more):
    keys = {"about": name, f"{tier}.run" if tier else "run": f"echo {name} >> target/ran; {run}", "paths": [name], **more}
    return f"[{name}]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(CI, self.root / ".ci", ignore=shutil.ignore_patterns("results.md", "environment"))
        (self.root / "target").mkdir()
        self.git("init")
        self.commit({".gitignore": "target\n", ".ci/environment": ""})

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@localhost"]
        subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True, capture_output=True)

    def commit(self, files):
        for name, text in files.items():
            (self.root / name).write_text(text)
        self.git("add", "--all")
        self.git("commit", "--message", "change")

    def table(self, *checks):
        self.commit({".ci/checks.toml": "".join(checks)})

    def ran(self):
        """Returns the steps that have run since the last call."""
        file = self.root / "target/ran"
        names = file.read_text().split() if file.exists() else []
        file.unlink(missing_ok=True)
        return names

    def call(self, line, code, ran=None):
        done = subprocess.run(f".ci/{line}", shell=True, cwd=self.root, capture_output=True, text=True, check=False)
        output, names = done.stdout + done.stderr, self.ran()
        self.assertEqual(done.returncode, code, output)
        if ran is not None:
            self.assertEqual(names, ran, output)
        return output

    def test_run_takes_its_tier_with_the_preparations_and_stops_at_a_failure(self):
        self.table(check("build", None), check("a", "commit", after=["build"]), check("g", "gate"),
                   check("b", "commit", "echo the reason; false | cat; true"), check("c", "commit"))
        self.assertIn("the reason", self.call("run", 1, ["build", "a", "b"]))
        self.call("run c", 0, ["c"])
        self.assertFalse((self.root / ".ci/results.md").exists())

    def test_lanes_run_beside_each_other_and_compute_gives_way(self):
        self.table(check("a", "commit", "touch target/a; until [ -e target/b ]; do sleep 0.1; done", minutes=1),
                   check("b", "commit", "[ $(nice) = 19 ]; until [ -e target/a ]; do sleep 0.1; done; touch target/b",
                         lane="compute", minutes=1))
        self.call("run", 0)

    def test_the_lane_alone_waits_for_all_others(self):
        self.table(check("a", "commit", "[ -e target/b ]", lane="alone"), check("b", "commit", "sleep 0.5; touch target/b"))
        self.call("run", 0, ["b", "a"])

    def test_the_gate_repeats_only_what_has_not_passed_on_this_commit(self):
        self.table(check("a", "commit"), check("b", "gate", "[ -e target/mended ]"), check("c", "gate"), check("d", "changed"))
        self.assertIn("cannot be released: b.gate failed", self.call("long gate", 1, ["a", "b", "c"]))
        (self.root / "target/mended").touch()
        self.assertRegex(self.call("long gate", 0, ["b"]), "can be released: the gate's 3 checks.*\nThese failed on it at first.*: b")
        self.commit({})
        self.call("long gate", 0, [])
        self.commit({"unrelated": "text"})
        self.call("long gate", 0, ["a", "b", "c"])

    def wait_for(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def gate_that_waits(self):
        """Returns the running gate, and a function that tells whether a child of its second step has ended."""
        self.table(check("a", "gate"), check("b", "gate", "[ -e target/pid ] || { sleep 600 & echo $! > target/pid; wait; }"))
        gate = subprocess.Popen([self.root / ".ci/long", "gate"], stdout=subprocess.DEVNULL)
        pid = self.root / "target/pid"
        self.wait_for(lambda: pid.exists() and pid.read_text())
        self.assertEqual(self.ran(), ["a", "b"])

        def has_ended():
            state = subprocess.run(["ps", "-o", "stat=", "-p", pid.read_text().strip()], capture_output=True, text=True, check=False)
            return state.stdout.strip()[:1] in ["", "Z"]

        return gate, has_ended

    def test_an_interrupted_gate_ends_its_processes_and_continues(self):
        gate, has_ended = self.gate_that_waits()
        self.assertIn("other checks run", self.call("long a", 2, []))
        gate.send_signal(signal.SIGTERM)
        self.assertEqual(gate.wait(), 130)
        self.assertTrue(has_ended())
        self.call("long gate", 0, ["b"])

    def test_a_killed_runner_leaves_no_step(self):
        gate, has_ended = self.gate_that_waits()
        gate.kill()
        gate.wait()
        self.wait_for(has_ended)

    def test_a_file_that_is_hidden_from_git_gives_no_verdict(self):
        self.table(check("a", "gate"))
        for option in ("assume-unchanged", "skip-worktree"):
            self.git("update-index", f"--{option}", ".gitignore")
            self.assertIn(".gitignore differs", self.call("long gate", 2, []))
            self.git("update-index", f"--no-{option}", ".gitignore")

    def test_a_step_does_not_get_the_callers_program_and_settings(self):
        self.commit({".ci/environment": (CI / "environment").read_text()})
        self.table(check("a", "commit", '[ -z "${KRAFT-}${KRAFT_CLUSTER-}${CARGO_TARGET_DIR-}${PYTHONOPTIMIZE-}" ]'))
        with mock.patch.dict(os.environ, KRAFT="other", KRAFT_CLUSTER="prod", CARGO_TARGET_DIR="other", PYTHONOPTIMIZE="1"):
            self.call("run", 0, ["a"])

    def test_the_gate_judges_only_a_commit(self):
        self.table(check("a", "gate", "touch written"))
        self.assertIn("written has changed during the gate", self.call("long gate", 3, ["a"]))
        self.assertIn("written differs", self.call("long gate", 2, []))
        (self.root / "written").unlink()
        self.call("long gate", 3, ["a"])

    def test_a_check_that_cannot_run_is_no_pass(self):
        self.table(check("a", "gate"), check("b", "gate", needs=["podman"]))
        machine = self.root / ".ci/runner/machine.py"
        self.commit({".ci/runner/machine.py": machine.read_text().replace("type podman", "false")})
        self.assertIn("Cannot tell", self.call("long gate", 3, ["a"]))

    def test_a_failed_preparation_and_a_failure_outside_the_gate_block_it(self):
        self.table(check("build", None, "[ -e target/mended ]"), check("a", "gate", after=["build"]), check("s", "changed", "false"))
        self.call("long gate", 1, ["build"])
        (self.root / "target/mended").touch()
        self.call("long gate", 0, ["build", "a"])
        self.call("long s", 1, ["s"])
        self.assertIn("s.changed failed", self.call("long gate", 1, []))

    def test_a_failure_stays_until_a_commit_passes(self):
        self.table(check("a", "gate"), check("build", None, "[ -e cure ]"), check("s", "changed", after=["build"]))
        self.call("long changed", 1, ["build"])
        (self.root / "cure").touch()
        self.call("long changed", 0, ["build", "s"])
        (self.root / "cure").unlink()
        self.assertIn("s.changed failed", self.call("long gate", 1, ["a"]))

    def test_a_failure_outlives_its_cell(self):
        self.table(check("a", "gate", "[ -e target/mended ] && echo retry: one"), check("s", "changed", "[ -e target/mended ]"))
        self.call("long a s", 1)
        self.git("stash", "--include-untracked")
        (self.root / "target/mended").touch()
        self.assertIn("cannot be released: s.changed failed", self.call("long gate", 1, ["a"]))
        self.call("long s", 0)
        self.assertIn("find out why: a.gate, s.changed.\na.gate has passed with 1 retry", self.call("long gate", 0, []))

    def test_an_earlier_pass_in_the_page_does_not_hide_a_failure(self):
        self.table(check("a", "gate", "[ ! -e target/broken ]"), check("s", "changed", "[ ! -e target/broken ]"))
        self.call("long a s", 0)
        self.commit({})
        (self.root / "target/broken").touch()
        self.call("long a s", 1)
        (self.root / "target/broken").unlink()
        self.git("checkout", ".ci/results.md")
        self.assertIn("cannot be released: s.changed failed", self.call("long gate", 1, ["a"]))
        self.git("checkout", ".ci/results.md")
        self.commit({"unrelated": "text"})
        self.call("long gate", 1, ["a"])
        self.call("long changed", 0, ["s"])
        self.call("long gate", 0, [])

    def test_an_edit_that_is_undone_during_the_gate_gives_no_verdict(self):
        self.commit({"source": "wrong"})
        for undo in ("git checkout source", "mv target/backup source"):
            edit = "sleep 0.1; mv source target/backup; echo right > source"
            self.table(check("build", None, f"{edit}; cp source target/program; {undo}"),
                       check("a", "gate", "grep right target/program", after=["build"]))
            self.assertIn("source was written during this run", self.call("long gate", 3))

    def test_a_hangup_does_not_end_a_run_under_nohup(self):
        self.table(check("a", "gate", "kill -HUP $PPID; sleep 0.5"))
        done = subprocess.run(["nohup", self.root / ".ci/long", "gate"], stdin=subprocess.DEVNULL, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_gate_without_checks_is_refused(self):
        self.table(check("s", "changed"))
        self.assertIn("has no check in the tiers", self.call("long gate", 2, []))
        self.assertIn("has no check in the tier", self.call("run", 2, []))

    def test_a_page_of_results_with_a_conflict_is_refused(self):
        self.table(check("a", "gate"))
        self.call("long gate", 0)
        page = self.root / ".ci/results.md"
        text = page.read_text()
        for line in ["=======", text.splitlines()[-1], "| b | - | failed | - | no |",
                     "| b | - | passed?, 1 min, 2027-01-01, 0123abcd | - | no |", "| b | - | passed, 1 min, 2027-01-01, HEAD | - | no |"]:
            page.write_text(f"{text}{line}\n")
            self.assertIn("mend or delete it", self.call("long gate", 2, []))

    def test_a_result_is_stale_when_the_commands_of_its_check_change(self):
        self.table(check("a", "changed"), check("b", "changed"))
        self.call("long changed", 0)
        self.table(check("a", "changed"), check("b", "changed", "false"))
        self.call("long changed", 1, ["b"])

    def test_changed_runs_the_checks_whose_files_have_changed(self):
        self.table(check("a", "changed"), check("b", "changed"), check("g", "gate"))
        self.call("long changed", 0, ["a", "b"])
        self.call("long changed", 0, [])
        self.commit({"b": "text"})
        page = self.call("long status", 0, [])
        self.assertRegex(page, r"\| a \| - \| - \| passed, 1 min, .* \| no \|")
        self.assertRegex(page, r"\| b \| - \| - \| passed, .* \| changed: b \|")
        self.call("long changed", 0, ["b"])
        (self.root / "a").write_text("not committed")
        self.call("long changed", 0, ["a"])
        (self.root / "a").unlink()
        self.call("long changed", 0, ["a"])

    def test_each_size_of_a_check_has_a_result_of_its_own(self):
        self.table(check("a", "commit", **{"gate.run": "echo longer >> target/ran", "changed.run": "echo full >> target/ran; false"}))
        self.call("run", 0, ["a"])
        self.call("long a", 0, ["a"])
        self.call("long a.changed", 1, ["full"])
        self.assertIn("a.changed failed", self.call("long gate", 1, ["longer"]))
        self.assertRegex(self.call("long status", 0), r"\| a \| passed, [^|]+\| passed, [^|]+\| failed with exit code 1, [^|]+\| no \|")

    def test_run_adds_an_early_check_until_it_has_passed_with_its_files_as_they_are(self):
        self.table(check("a", "commit"), check("b", "gate", "[ ! -e target/broken ]", early=True), check("c", "gate"))
        self.call("run", 0, ["a", "b"])
        self.call("long b", 0, ["b"])
        self.commit({"unrelated": "text"})
        self.assertIn("b.gate is left out", self.call("run", 0, ["a"]))
        self.commit({"b": "text"})
        self.commit({"unrelated": "other text"})
        self.call("run", 0, ["a", "b"])
        (self.root / "target/broken").touch()
        self.call("long b", 1, ["b"])
        self.call("run", 1, ["a", "b"])

    def test_a_retry_is_reported(self):
        self.table(check("a", "gate", "echo retry: one; echo retry: two"), check("b", "gate", "echo no retry: none"))
        self.assertRegex(self.call("long gate", 0), "can be released.*\na.gate has passed with 2 retries[^\n]*\n$")
        self.assertIn("| a | - | passed with 2 retries, 1 min, ", self.call("long status", 0))
        self.call("long gate", 0, [])

    def test_a_name_or_a_program_without_a_test_that_runs_fails(self):
        (self.root / "src").mkdir()
        (self.root / "tests").mkdir()
        self.commit({
            ".ci/environment": (CI / "environment").read_text() + "plain_cargo\n",
            "Cargo.toml": '[workspace]\n[package]\nname = "small"\nedition = "2021"\n',
            "src/lib.rs": "#[test] #[ignore] fn unit() {}",
            "tests/one.rs": "#[test] fn quick() {} #[test] #[ignore] fn slow() {} #[test] #[ignore] fn broken() { panic!() }",
            "tests/two.rs": "#[test] fn other() {}",
        })
        for line, error in [("chosen_tests --test one --test two -- --nocapture quick other", None),
                            ("chosen_tests --test one -- --ignored --skip broken", None),
                            ("chosen_tests --test one -- --ignored", "1 failed"),
                            ("chosen_tests --test one -- quick renamed", "no test that has run has 'renamed'"),
                            ("chosen_tests --test one -- quick slow", "no test that has run has 'slow'"),
                            ("chosen_tests --test one --test two -- --ignored slow", "has run no test"),
                            ("unit_tests_of small", "has run no test")]:
            self.table(check("a", "commit", line))
            self.assertIn(error or "passed", self.call("run", 1 if error else 0))

    def test_a_check_that_exceeds_its_time_fails(self):
        self.table(check("a", "changed", "sleep 600", minutes=0.005))
        self.assertIn("not finished", self.call("long a", 1))

    def test_the_time_limit_of_the_lowest_lane_waits_for_the_others(self):
        self.table(check("a", "commit", "sleep 4; touch target/a; until [ -e target/b ]; do sleep 0.1; done", minutes=1),
                   check("b", "commit", "until [ -e target/a ]; do sleep 0.1; done; touch target/b", lane="compute", minutes=0.05))
        self.call("run", 0)

    def test_a_wrong_table_or_name_runs_nothing(self):
        for wrong, words in [({"after": ["b.commit"]}, "no step above"), ({"gaet.run": "true"}, "no key 'gaet'"),
                             ({'"run"': "true"}, "commands in a tier"),
                             ({"paths": ["@nothing"]}, "no set 'nothing'"), ({"needs": ["luck"]}, "'luck'"),
                             ({"paths": "src"}, "must be a list"), ({"paths": [1]}, "must be a list"),
                             ({"minutes": [1]}, "above 0"), ({"minutes": 0}, "above 0"), ({"gate.run": "# false"}, "must have a command"),
                             ({"early": "false"}, "without quotes")]:
            self.table(check("a", "commit", **wrong), check("b", "commit"))
            self.assertIn(words, self.call("run", 2, []))
        for head, words in [("minutes = 3", "a table of keys"), ("[paths]\nx = ['@x']", "itself"), ("[paths]\nx = 'src'", "a list")]:
            self.table(f"{head}\n", check("a", "commit", paths=["@x"]))
            self.assertIn(words, self.call("run", 2, []))
        self.table(check("a", "commit"), check("forgotten", None))
        self.assertIn("would never run", self.call("run", 2, []))
        self.table(check("a", "commit"))
        self.assertIn("no check 'b'", self.call("long a b", 2, []))


class TableTest(unittest.TestCase):
    def test_there_are_at_most_40_checks(self):
        """More of them are a backlog, which nobody runs."""
        self.assertLessEqual(len({step.check for step in Table().checks()}), 40)

    def test_each_path_of_a_check_has_files(self):
        """A check whose folder has moved would never be stale."""
        for path in {path for step in Table().checks() for path in step.paths if not path.startswith(":!")}:
            self.assertTrue(repository.git("ls-files", "--", path), path)


if __name__ == "__main__":
    unittest.main()
