"""A protocol is a state, the steps that change it, and the invariants that they keep."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from .logic import TRUE, Function, Sort, Term, constant, declare

State = TypeVar("State")
InvariantsAbout = Callable[[State, Term], Mapping[str, Term]]
"""Invariants about any one value, by their sentences."""


class Step:
    """Collects the conditions under which a step can be taken."""

    def __init__(self, label: str = "chosen") -> None:
        self.label = label
        self.conditions: dict[str, Term] = {}
        self.recalled: list[tuple[InvariantsAbout[Any], Term]] = []
        self.theorem_values: list[Sequence[Term]] = []
        self.lemmas: dict[str, Term] = {}

    def choose(self, name: str, sort: Sort) -> Term:
        """Any value that meets the step's conditions."""
        return constant(f"{self.label} {name}", sort)

    def choose_function(self, name: str, *signature: Sort) -> Function:
        """Any function or set that meets the step's conditions."""
        return declare(f"{self.label} {name}", *signature)

    def require(self, rule: str, formula: Term) -> None:
        """A rule of the code. model/src/proof checks it under the same name, at each step of the real machine."""
        if rule in self.conditions:
            raise ValueError(f"a step has two conditions with the name '{rule}'")
        self.conditions[rule] = formula

    def given(self, fact: str, formula: Term) -> None:
        """A fact about disks, networks or the proof's own bookkeeping."""
        self.require(fact, formula)

    def recall(self, invariants: InvariantsAbout[Any], value: Term) -> None:
        """The solver needs to know what held for this value before the step. See `Protocol.on_demand`."""
        self.recalled.append((invariants, value))

    def recall_theorem(self, *values: Term) -> None:
        """The solver needs to know that the theorem held for these values before the step. See `Protocol.general_theorem`."""
        self.theorem_values.append(values)

    def conclude(self, lemma: str, formula: Term) -> None:
        """This follows from the invariants and the conditions. It is proved first, and then used."""
        self.lemmas[lemma] = formula


Action = Callable[[Step, State], State]


@dataclass
class Steps(Generic[State]):
    """The steps of a protocol by their names. It is the decorator of their functions, which return the state after the step."""

    by_name: dict[str, Action[State]] = field(default_factory=dict)

    def __call__(self, name: str) -> Callable[[Action[State]], Action[State]]:
        if name in self.by_name:
            raise ValueError(f"two steps have the name '{name}'")
        return lambda action: self.by_name.setdefault(name, action)


@dataclass(frozen=True)
class Scene(Generic[State]):
    """A step of a story, and what must be true after it."""

    step: str
    leads_to: Callable[[State], Term] = lambda _: TRUE


@dataclass(frozen=True)
class GeneralTheorem:
    """An invariant about constants of which nothing is assumed. So the induction proves it for all their values at once, and
    a step may use it for other values. It must not speak of bookkeeping that depends on the constants.
    """

    sentence: str
    about: Callable[..., Term]
    """Takes a state and a value for each constant."""
    constants: Sequence[Term]


@dataclass(frozen=True)
class Protocol(Generic[State]):
    name: str
    sorts: Sequence[Sort]
    axioms: Sequence[Term]
    state: State
    """A state about which nothing is known."""
    start: Callable[[State], Term]
    steps: Mapping[str, Action[State]]
    invariants: Callable[[State], Mapping[str, Term]]
    """By their sentences. The theorems are among them."""
    is_of_interest: Callable[[State], Term]
    """The theorems say something about such a state. Each step must be possible in one."""
    story: Sequence[Scene[State]]
    """A run from the start that must be possible."""
    on_demand: Mapping[InvariantsAbout[State], Sort] = field(default_factory=dict)
    """More invariants, for each value of a sort. With a quantifier they would leave the decidable fragment. So they are proved
    for one unknown value, and used only for that and for the values that a step recalls."""
    general_theorem: GeneralTheorem | None = None
