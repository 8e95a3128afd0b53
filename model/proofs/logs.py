"""What both protocols have: nodes, epochs and logs.

A log is a value: all its records, from offset 0 on. An offset in a log is the part of that log below it. Logs form a tree, in
which the empty log is the root, and a log's ancestors are its prefixes.
"""

from .logic import Function, Sort, Term, all_of, any_of, constant, every, partial_order, variable

Node, Epoch, Log = Sort("Node"), Sort("Epoch", is_totally_ordered=True), Sort("Log")
EMPTY = constant("empty log", Log)


def has(log: Term, records: Term) -> Term:
    """`log` begins with `records`."""
    return records <= log


def reaches(log: Term, records: Term) -> Term:
    """What a comparison of offsets shows: `log` does not end inside `records`. It may have other records at their offsets."""
    return ~(log < records)


def prefixes_of(log: Term) -> Function:
    return Function(lambda records: has(log, records))


def is_common_part(common: Term, log: Term, other: Term) -> Term:
    """`common` is all that both logs have."""
    part = variable("part", Log)
    return every(part, holds=has(common, part) == all_of(has(log, part), has(other, part)))


def axioms() -> list[Term]:
    log, first, second = (variable(name, Log) for name in ("log", "first", "second"))
    in_one_line = any_of(has(first, second), has(second, first))
    return [
        partial_order(Log),
        every(log, holds=has(log, EMPTY)),
        every(log, first, second, where=[has(log, first), has(log, second)], holds=in_one_line),
    ]
