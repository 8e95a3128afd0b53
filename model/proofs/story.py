"""A story is one run from the start. It shows that the steps can reach the states of which the theorems speak."""

from collections.abc import Iterator
from dataclasses import fields, replace
from typing import Any

from .logic import Term, declare, every, variable
from .protocol import Protocol, Step


def formulas_of_story(protocol: Protocol[Any]) -> Iterator[Term]:
    """They can all be true only if the story can happen."""
    state = protocol.state
    yield protocol.start(state)
    for number, scene in enumerate(protocol.story, start=1):
        if scene.step not in protocol.steps:
            raise ValueError(f"the story has the step '{scene.step}', which the protocol lacks")
        step = Step(f"step {number}")
        after = protocol.steps[scene.step](step, state)
        yield from step.conditions.values()
        # Each changed part gets a new name. Otherwise the formulas would double with each step.
        for part in (field.name for field in fields(state)):
            changed, signature = getattr(after, part), getattr(state, part).signature
            if changed is not getattr(state, part):
                named = declare(f"{part} after step {number}", *signature)
                key = [variable(f"key{place}", sort) for place, sort in enumerate(signature[:-1])]
                is_equal = named(*key) == changed(*key)
                yield every(*key, holds=is_equal) if key else is_equal
                state = replace(state, **{part: named})
        yield scene.leads_to(state)
