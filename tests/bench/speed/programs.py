"""Compiles the programs in `c`. Environment: CC, CFLAGS (-DPORTABLE_CRC for the checksum without SSE 4.2)."""

import functools
import os
import shlex
from pathlib import Path

from harness import ROOT, run

SOURCES = {"floor": ["floor", "fetch", "log", "crc32c", "net"], "load": ["load", "consumer", "net"], "slower.so": ["slower"],
           "slow_syncs.so": ["slow_syncs"]}
FLAGS = ["-O2", "-std=gnu11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror"]
FOLDER = ROOT / "target/speed"


@functools.cache
def built(name: str) -> Path:
    FOLDER.mkdir(parents=True, exist_ok=True)
    sources = [Path(__file__).parent / f"c/{source}.c" for source in SOURCES[name]]
    # Another run may be using the program.
    output = FOLDER / f"{name}.{os.getpid()}"
    kind = ["-shared", "-fPIC"] if name.endswith(".so") else []
    run(os.environ.get("CC", "cc"), *FLAGS, *kind, *shlex.split(os.environ.get("CFLAGS", "")), *sources, "-o", output)
    return output.replace(FOLDER / name)
