"""Proves a protocol by induction, and shows that the proof is not empty."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Generic

from .logic import Term, all_of, constant
from .protocol import Protocol, State, Step
from .solver import Answer, decide, find_example
from .story import formulas_of_story


@dataclass(frozen=True)
class Result:
    claim: str
    expected: Answer
    answer: Answer
    counterexample: str = ""

    @property
    def holds(self) -> bool:
        return self.answer == self.expected


@dataclass(frozen=True)
class Transition:
    name: str
    conditions: dict[str, Term]
    known: list[Term]
    """The invariants before the step."""
    lemmas: dict[str, Term]
    invariants_after: dict[str, Term]
    """Only those that speak of something that the step changes."""

    def without(self, dropped: str) -> list[Term]:
        return [formula for name, formula in self.conditions.items() if name != dropped]


class Prover(Generic[State]):
    def __init__(self, protocol: Protocol[State]) -> None:
        self.protocol = protocol
        self.invariants = self.invariants_of(protocol.state)
        self.transitions = [self.transition(name) for name in protocol.steps]

    def invariants_of(self, state: State) -> dict[str, Term]:
        invariants = list(self.protocol.invariants(state).items())
        for about, sort in self.protocol.on_demand.items():
            invariants += about(state, constant(f"any {sort.name}", sort)).items()
        if theorem := self.protocol.general_theorem:
            invariants.append((theorem.sentence, theorem.about(state, *theorem.constants)))
        if len(dict(invariants)) < len(invariants):
            raise ValueError("two invariants have the same sentence")
        return dict(invariants)

    def transition(self, name: str) -> Transition:
        step = Step()
        after = self.invariants_of(self.protocol.steps[name](step, self.protocol.state))
        changed = {sentence: formula for sentence, formula in after.items() if formula.text != self.invariants[sentence].text}
        known = list(self.invariants.values())
        for about, value in step.recalled:
            if about not in self.protocol.on_demand:
                raise ValueError(f"'{name}' recalls something that is not proved")
            known += about(self.protocol.state, value).values()
        known += self.recalled_theorem(name, step)
        return Transition(name, step.conditions, known, step.lemmas, changed)

    def recalled_theorem(self, name: str, step: Step) -> list[Term]:
        theorem = self.protocol.general_theorem
        if not theorem:
            if step.theorem_values:
                raise ValueError(f"'{name}' recalls something that is not proved")
            return []
        assumed = all_of(*step.conditions.values()).symbols
        if any(value.symbols <= assumed for value in theorem.constants):
            raise ValueError(f"'{name}' assumes something about a constant of the general theorem")
        return [theorem.about(self.protocol.state, *values) for values in step.theorem_values]

    def prove(self, claim: str, known: list[Term], conclusion: Term) -> Result:
        return Result(claim, Answer.IMPOSSIBLE, *decide(self.protocol.sorts, [*self.protocol.axioms, *known, ~conclusion]))

    def show_possible(self, claim: str, *formulas: Term) -> Result:
        return Result(claim, Answer.POSSIBLE, find_example(self.protocol.sorts, [*self.protocol.axioms, *formulas]))

    def obligations(self) -> Iterator[Result]:
        """The invariants hold at the start, and each step keeps them."""
        start = self.protocol.start(self.protocol.state)
        for sentence, invariant in self.invariants.items():
            yield self.prove(f"'{sentence}' holds at the start", [start], invariant)
        for step in self.transitions:
            known = [*step.known, *step.conditions.values()]
            for sentence, lemma in step.lemmas.items():
                yield self.prove(f"in '{step.name}', {sentence}", known, lemma)
                known.append(lemma)
            for sentence, invariant in step.invariants_after.items():
                yield self.prove(f"'{step.name}' keeps '{sentence}'", known, invariant)

    def possibilities(self) -> Iterator[Result]:
        """Conditions that contradict each other would prove anything."""
        state = self.protocol.state
        yield self.show_possible("the start is possible", self.protocol.start(state))
        for step in self.transitions:
            known = [*step.known, self.protocol.is_of_interest(state), *step.conditions.values()]
            yield self.show_possible(f"'{step.name}' is possible", *known)

    def contents(self) -> Iterator[Result]:
        """An invariant that is always true says nothing. Nor does one about states that no run reaches."""
        for sentence, invariant in self.invariants.items():
            yield self.show_possible(f"'{sentence}' can be false", ~invariant)
        yield self.show_possible("the story can happen", *formulas_of_story(self.protocol))

    def necessities(self) -> Iterator[Result]:
        """Without any one of the conditions, a step breaks an invariant."""
        for condition in dict.fromkeys(name for step in self.transitions for name in step.conditions):
            yield self.drop(condition)

    def drop(self, condition: str) -> Result:
        results = []
        for step in (step for step in self.transitions if condition in step.conditions):
            known = [*step.known, *step.without(condition), ~step.conditions[condition]]
            is_broken = ~all_of(*step.invariants_after.values())
            results.append(self.show_possible(f"the proof fails without '{condition}'", *known, is_broken))
            if results[-1].holds:
                break
        return results[-1]
