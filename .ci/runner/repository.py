"""Asks git which commit this is, and which files have changed since another one."""

import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RESULTS = ".ci/results.md"
# Checks write these files, so a change in them is no change of what is checked.
RECORDED = (RESULTS, "model/check/results/*.md", "tla/results")


def git(*arguments: str) -> str | None:
    """Returns the output of git, or None if it fails."""
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else None


def head() -> str | None:
    commit = git("rev-parse", "--short=8", "HEAD")
    return commit.strip() if commit else None


def changed_files(commit: str, paths: Sequence[str]) -> list[str] | None:
    """Returns the files below `paths` that differ between the commit and the working tree, with the untracked ones.

    A file that git was told not to look at (`--assume-unchanged`, `--skip-worktree`) counts as changed.
    It returns None if git does not know the commit, as in a shallow clone.
    """
    changed = git("diff", "--name-only", "--no-renames", f"{commit}^{{commit}}", "--", *paths)
    untracked = git("ls-files", "--others", "--exclude-standard", "--", *paths)
    tagged = git("ls-files", "-v", "--", *paths)
    if changed is None or untracked is None or tagged is None:
        return None
    hidden = [line[2:] for line in tagged.splitlines() if not line.startswith("H ")]
    return (changed + untracked).splitlines() + hidden


def differences(commit: str) -> list[str] | None:
    """Returns all files in which the working tree differs from the commit, apart from the page of results."""
    return changed_files(commit, [".", f":!{RESULTS}"])


def written_since(moment: float) -> list[str]:
    """Returns the tracked files that were written after this time of `time.time`, apart from those that checks write."""
    names = (git("ls-files", "-z", "--", ".", *(f":!{path}" for path in RECORDED)) or "").split("\0")
    now = time.time()
    # A backup that is moved back has its old time of modification, but a new `st_ctime`.
    return [name for name in names if (ROOT / name).is_file() and moment < (ROOT / name).stat().st_ctime <= now]
