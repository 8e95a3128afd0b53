"""Checks the proofs: `python -m proofs` in the directory model/. Exits with 1 unless all of them hold."""

import argparse
import sys
import time
from collections.abc import Iterable
from typing import Any

from . import quorum, replication
from .protocol import Protocol
from .prover import Prover, Result

PROTOCOLS: dict[str, Protocol[Any]] = {protocol.name: protocol for protocol in (replication.PROTOCOL, quorum.PROTOCOL)}


def report(protocol: str, what: str, results: Iterable[Result], shows_examples: bool) -> bool:
    """Prints the results that do not hold, and a line for all. True if all hold."""
    began, total, failed = time.process_time(), 0, 0
    for result in results:
        total += 1
        if not result.holds:
            failed += 1
            print(f"{protocol}: NOT SHOWN: {result.claim} (the solver answers {result.answer.value})", flush=True)
            if shows_examples:
                print(result.counterexample)
    print(f"{protocol}: {total - failed} of {total} {what} ({time.process_time() - began:.0f} s of processor time)", flush=True)
    return total > 0 and failed == 0


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m proofs", description=__doc__)
    parser.add_argument("--only", choices=PROTOCOLS, help="check one protocol")
    parser.add_argument("--examples", action="store_true", help="print the state and the step that break an invariant")
    options = parser.parse_args()
    for name in [options.only] if options.only else PROTOCOLS:
        prover = Prover(PROTOCOLS[name])
        parts = {
            "obligations are proved": prover.obligations(),
            "steps and starts are possible": prover.possibilities(),
            "invariants and stories say something": prover.contents(),
            "conditions are needed": prover.necessities(),
        }
        if not all(report(name, what, results, options.examples) for what, results in parts.items()):
            return 1
    return 0


sys.exit(main())
