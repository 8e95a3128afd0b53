"""Formulas of first-order logic, as text for the solver (SMT-LIB)."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, order=True)
class Symbol:
    """A name that the solver must be told about, or that a quantifier must bind."""

    name: str
    declaration: str
    is_variable: bool = False


@dataclass(frozen=True)
class Sort:
    """A kind of thing, such as nodes or epochs. A proof holds for any number of them."""

    name: str
    is_totally_ordered: bool = False
    example_bits: int = 2
    """An example has two to the power of this many values."""

    @property
    def order(self) -> Symbol:
        return Symbol(f"{self.name}<=", f"(declare-fun {self.name}<= ({self.name} {self.name}) Bool)")


Bool = Sort("Bool")


@dataclass(frozen=True, eq=False)
class Term:
    """A value or a formula. `~` negates a formula. `<=` and `<` compare the values of an ordered sort."""

    text: str
    sort: Sort
    symbols: frozenset[Symbol] = frozenset()

    def __eq__(self, other: Term) -> Term:  # type: ignore[override]
        return apply("=", Bool, self, other)

    def __ne__(self, other: Term) -> Term:  # type: ignore[override]
        return ~(self == other)

    def __invert__(self) -> Term:
        return apply("not", Bool, self)

    def __le__(self, other: Term) -> Term:
        return apply(self.sort.order, Bool, self, other)

    def __lt__(self, other: Term) -> Term:
        return all_of(self <= other, self != other)

    def __bool__(self) -> bool:
        raise TypeError("a formula has no truth value in Python: use all_of, any_of and ~")


TRUE, FALSE = Term("true", Bool), Term("false", Bool)


def apply(operator: Symbol | str, sort: Sort, *arguments: Term) -> Term:
    name, own = (operator.name, [operator]) if isinstance(operator, Symbol) else (operator, [])
    text = f"({name} {' '.join(argument.text for argument in arguments)})" if arguments else name
    return Term(text, sort, frozenset(own).union(*(argument.symbols for argument in arguments)))


@dataclass(frozen=True)
class Function:
    """A function, or a relation if its values are `Bool`. Each part of a protocol's state is one."""

    value_at: Callable[..., Term]
    signature: Sequence[Sort] = ()
    """Only of a function that was declared."""

    def __call__(self, *arguments: Term) -> Term:
        return self.value_at(*arguments)

    def set(self, *key: Term, to: Term | Function) -> Function:
        """The same function, but with the value `to` where its first arguments are `key`. A function gets the other arguments."""

        def value_at(*arguments: Term) -> Term:
            is_key = all_of(*(argument == part for argument, part in zip(arguments, key, strict=False)))
            value = to(*arguments[len(key) :]) if isinstance(to, Function) else to
            return if_else(is_key, value, self(*arguments))

        return Function(value_at)

    def add(self, *key: Term, when: Term | Function = TRUE) -> Function:
        """The same relation, which also holds for `key` if `when` does. A function gets the other arguments."""

        def holds(*rest: Term) -> Term:
            return any_of(self(*key, *rest), when(*rest) if isinstance(when, Function) else when)

        return self.set(*key, to=Function(holds))


def declare(name: str, *signature: Sort) -> Function:
    """A function about which nothing is known. The last sort is that of its values."""
    *domain, result = signature
    name = f"|{name}.|"  # No word of SMT-LIB looks like this.
    symbol = Symbol(name, f"(declare-fun {name} ({' '.join(sort.name for sort in domain)}) {result.name})")
    return Function(lambda *arguments: apply(symbol, result, *arguments), signature)


def constant(name: str, sort: Sort) -> Term:
    return declare(name, sort)()


def variable(name: str, sort: Sort) -> Term:
    """A variable for `every` and `some`. The solver refuses a formula in which it is not bound."""
    name = f"?{name}"
    return Term(name, sort, frozenset({Symbol(name, f"({name} {sort.name})", is_variable=True)}))


def all_of(*formulas: Term) -> Term:
    return apply("and", Bool, *formulas) if formulas else TRUE


def any_of(*formulas: Term) -> Term:
    return apply("or", Bool, *formulas) if formulas else FALSE


def implies(premise: Term, conclusion: Term) -> Term:
    return apply("=>", Bool, premise, conclusion)


def if_else(condition: Term, then: Term, otherwise: Term) -> Term:
    return apply("ite", then.sort, condition, then, otherwise)


def every(*variables: Term, where: Sequence[Term] = (), holds: Term) -> Term:
    """`holds` is true for all values of `variables` for which all of `where` is."""
    return quantified("forall", variables, implies(all_of(*where), holds))


def some(*variables: Term, holds: Term) -> Term:
    return quantified("exists", variables, holds)


def quantified(quantifier: str, variables: Sequence[Term], body: Term) -> Term:
    bound = [symbol for term in variables for symbol in term.symbols]
    declarations = " ".join(symbol.declaration for symbol in bound)
    return Term(f"({quantifier} ({declarations}) {body.text})", Bool, body.symbols - set(bound))


def partial_order(sort: Sort) -> Term:
    first, second, third = (variable(name, sort) for name in ("first", "second", "third"))
    return all_of(
        every(first, holds=first <= first),  # noqa: PLR0124
        every(first, second, where=[first <= second, second <= first], holds=first == second),
        every(first, second, third, where=[first <= second, second <= third], holds=first <= third),
    )


def total_order(sort: Sort) -> Term:
    first, second = variable("first", sort), variable("second", sort)
    return all_of(partial_order(sort), every(first, second, holds=any_of(first <= second, second <= first)))
