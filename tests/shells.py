"""Runs commands as a reader of the manual does: in bash, or pasted at the prompt of zsh, which is the shell of macOS."""

import os
import subprocess
from collections.abc import Mapping

SHELLS = ["bash", "zsh"]

# Tells page_blocks.py in which shell its page runs.
VARIABLE = "PAGE_SHELL"


def run(
    shell: str, commands: str, *, cwd: str | None = None, env: Mapping[str, str] | None = None, capture: bool = False
) -> subprocess.CompletedProcess[str]:
    """Runs the commands until one fails. Their input is empty. With `capture`, the result has their output and errors."""
    if shell == "bash":
        arguments, typed = ["bash", "-euo" if capture else "-euvo", "pipefail", "-c", commands], ""
    else:
        # Only at its prompt does zsh take '#' for a word and expand '!'. It reads the whole group before it runs a command.
        arguments = ["zsh", "--no-rcs", "--interactive", "--no-zle", "--no-monitor", "--no-prompt-cr", "--no-prompt-sp"]
        env = {**(env or os.environ), "PS1": "", "PS2": ""}
        options = "setopt err_exit no_unset pipe_fail" + ("" if capture else " verbose")
        # A line that zsh cannot parse is dropped together with its group, and then the last line is reached.
        typed = f"{options}\n{{\n{commands}\nexit\n}} < /dev/null\nexit 1\n"
    output = subprocess.PIPE if capture else None
    errors = subprocess.STDOUT if capture else None
    return subprocess.run(arguments, input=typed, stdout=output, stderr=errors, text=True, cwd=cwd, env=env, check=False)
