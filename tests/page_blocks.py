"""Does what a marked block of a page tells its reader to do, in the current directory: page_blocks.py PAGE LINE

tests/pages.py calls this. A mark follows the block's language, where readers do not see it:

    ```python file=app.py    The block is written to this file. It may have any language.
    ```diff file=app.py      The change is made in this file, where it must fit exactly once.
    ```sh exit=3             The commands must end with this exit code.
    ```text output           After a block with `exit`: its commands must print these lines. See `shape` for what may differ.
"""

import os
import re
import shlex
import sys
from pathlib import Path

import shells

MARKED = re.compile(r"```(\w+) (file|exit)=(\S+)")
BLOCK = re.compile(r"^(```[^\n]*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def command(page: Path, line: int) -> str:
    """The shell command for the marked block that begins in this line."""
    return shlex.join([sys.executable, __file__, str(page), str(line)])


def patch(file: Path, diff: str) -> None:
    lines = diff.splitlines()
    old = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("+"))
    new = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("-"))
    text = file.read_text()
    if text.count(old) != 1:
        sys.exit(f"{file} must have these lines once, and has them {text.count(old)} times:\n{old}")
    file.write_text(text.replace(old, new))


def shape(line: str) -> str:
    """A line's words, without what differs between runs: numbers, their plural, and lists of offsets."""
    line = re.sub(r"/\d+ (at )?offset.*", "", line).replace(" has ", " have ")
    return " ".join(re.findall(r"[A-Za-z]+", line))


def check(commands: str, code: int, shown: str) -> None:
    print(commands, end="", flush=True)
    done = shells.run(os.environ.get(shells.VARIABLE, "bash"), commands, capture=True)
    print(done.stdout, end="", flush=True)
    if done.returncode != code:
        sys.exit(f"the exit code is {done.returncode}, and the page says {code}")
    printed = [shape(line) for line in done.stdout.splitlines()]
    for line in shown.splitlines():
        is_shortened = line.endswith("...")
        if not any(it.startswith(shape(line)) if is_shortened else it == shape(line) for it in printed):
            sys.exit(f"the page shows a line that was not printed: {line}")


def main(page: Path, line: int) -> None:
    (fence, body), *later = BLOCK.findall("\n".join(page.read_text().splitlines()[line - 1:]))
    marked = MARKED.fullmatch(fence)
    if not marked:
        sys.exit(f"{page}:{line}: no marked block begins here")
    language, mark, value = marked.groups()
    if mark == "exit":
        check(body, int(value), later[0][1] if later and later[0][0] == "```text output" else "")
    elif language == "diff":
        patch(Path(value), body)
    else:
        Path(value).parent.mkdir(parents=True, exist_ok=True)
        Path(value).write_text(body)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
