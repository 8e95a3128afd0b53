"""Commands that must succeed, waiting, and the script's own process."""

import os
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

from .paths import ROOT

T = TypeVar("T")


def run(*command: object, timeout: float = 300, **options: Any) -> bytes:
    """The standard output of a command. If it fails, the script ends with its output."""
    words = [str(word) for word in command]
    done: subprocess.CompletedProcess[bytes] = subprocess.run(words, capture_output=True, timeout=timeout, check=False, **options)
    if done.returncode != 0:
        sys.stderr.write((done.stdout[-4000:] + done.stderr[-4000:]).decode(errors="replace"))
        raise SystemExit(f"failed with {done.returncode}: {' '.join(words)[:300]}")
    return done.stdout


def until(condition: Callable[[], T], seconds: float = 60, pause_s: float = 0.02) -> T:
    """The first result of `condition` that is true, or its last one when the time is over."""
    end = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(pause_s)
    return result


def eventually(what: str, condition: Callable[[], T], seconds: float = 90, pause_s: float = 0.1) -> T:
    """As `until`, but fails when the time is over."""
    result = until(condition, seconds, pause_s)
    assert result, f"not within {seconds} s: {what}"
    return result


def run_main(main: Callable[[], None]) -> None:
    """Runs a script. SIGTERM ends its clusters, too."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        main()
    except BaseException as error:
        if isinstance(error, SystemExit) and isinstance(error.code, int):
            raise
        # Consumers whose cluster has ended would take a minute to close.
        traceback.print_exc()
        sys.stdout.flush()
        os._exit(1)


def enter_venv(name: str, *requirements: object) -> None:
    """Starts the script again in the virtual environment target/NAME. `requirements` are arguments of `pip install`."""
    venv = ROOT / "target" / name
    if Path(sys.prefix) != venv:
        if not (venv / "bin/pip").exists():
            run(sys.executable, "-m", "venv", venv)
        run(venv / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *requirements)
        os.execv(venv / "bin/python", [str(venv / "bin/python"), "-B", *sys.argv])
