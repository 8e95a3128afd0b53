"""Where the program under test and the downloads are."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KRAFT = Path(os.environ.get("KRAFT", ROOT / "target/release/kraft")).resolve()
CACHE = Path(os.environ.get("INTEROP_CACHE", ROOT / "target/interop")).resolve()


def existing(program: Path) -> Path:
    if not program.exists():
        raise SystemExit(f"{program} is not there: run `cargo build --release`, or set KRAFT to another build")
    return program
