"""Asks Z3 whether formulas can all be true."""

from collections.abc import Sequence
from enum import Enum

import z3  # type: ignore[import-not-found, import-untyped, unused-ignore]

from .logic import Sort, Symbol, Term, all_of, total_order

# Z3's effort varies much with its seed, so it gets several tries, each with more resources. They are counted in Z3's own steps,
# not in seconds, so that the answer does not depend on the machine or its load.
RESOURCE_LIMITS = [1_000_000 << attempt for attempt in range(7)]
EXAMPLE_RESOURCE_LIMIT = 200_000_000


class Answer(Enum):
    POSSIBLE = "sat"
    IMPOSSIBLE = "unsat"
    UNKNOWN = "unknown"


def decide(sorts: Sequence[Sort], formulas: Sequence[Term]) -> tuple[Answer, str]:
    """The answer for any number of values of each sort, and an example if there is one."""
    formulas = [*(total_order(sort) for sort in sorts if sort.is_totally_ordered), *formulas]
    lines = [f"(declare-sort {sort.name} 0)" for sort in sorts]
    lines += [symbol.declaration for symbol in symbols_of(formulas)]
    lines += [f"(assert {formula.text})" for formula in formulas]
    for seed, limit in enumerate(RESOURCE_LIMITS):
        solver = z3.SimpleSolver(ctx=z3.Context())
        solver.set(rlimit=limit, random_seed=seed)
        solver.from_string("\n".join(lines))
        answer = Answer(str(solver.check()))
        if answer != Answer.UNKNOWN:
            return answer, solver.model().sexpr() if answer == Answer.POSSIBLE else ""
    return Answer.UNKNOWN, ""


def find_example(sorts: Sequence[Sort], formulas: Sequence[Term]) -> Answer:
    """The answer for a fixed number of values of each sort. It finds an example sooner, but `IMPOSSIBLE` proves nothing."""
    orders = {sort.order.name: sort for sort in sorts if sort.is_totally_ordered}
    lines = [f"(define-sort {sort.name} () (_ BitVec {sort.example_bits}))" for sort in sorts]
    lines += [f"(define-fun {name} ((a {sort.name}) (b {sort.name})) Bool (bvule a b))" for name, sort in orders.items()]
    lines += [symbol.declaration for symbol in symbols_of(formulas) if symbol.name not in orders]
    lines += [f"(assert {formula.text})" for formula in formulas]
    context = z3.Context()
    expand_quantifiers = z3.Tactic("elim-small-bv", context)
    solver = z3.Then(expand_quantifiers, z3.Tactic("simplify", context), z3.Tactic("smt", context)).solver()
    solver.set(rlimit=EXAMPLE_RESOURCE_LIMIT)
    solver.from_string("\n".join(lines))
    return Answer(str(solver.check()))


def symbols_of(formulas: Sequence[Term]) -> list[Symbol]:
    symbols = sorted(all_of(*formulas).symbols)
    if unbound := [symbol.name for symbol in symbols if symbol.is_variable]:
        raise ValueError(f"no quantifier binds {', '.join(unbound)}")
    return symbols
