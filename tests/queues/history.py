"""Judges what the members of a share group have seen."""

import collections
from typing import NamedTuple

LIMIT = 6
# A delivery to a member that is being killed is in no history. It follows the one before it within this time.
UNSEEN_S = 3


class Event(NamedTuple):
    """`kind` is written, delivered, accepted, confirmed or kill. A delivery has a time before its fetch."""

    kind: str
    at: float
    place: tuple = ()
    value: str = ""
    deliveries: int = 0


def faults(events):
    """The kind and the place of each broken promise."""
    by_place = collections.defaultdict(lambda: collections.defaultdict(list))
    for event in events:
        by_place[event.place][event.kind].append(event)
    kills = by_place.pop((), {}).get("kill", [])
    for place, of in by_place.items():
        delivered = of["delivered"]
        if {it.value for it in delivered} - {it.value for it in of["written"]}:
            yield "never written", place
        if any(it.deliveries > LIMIT for it in delivered):
            yield "beyond the limit", place
        if any(it.at > confirmed.at for it in delivered for confirmed in of["confirmed"]):
            yield "again after its confirmation", place
        possible = (it.deliveries + sum(abs(kill.at - it.at) < UNSEEN_S for kill in kills) for it in delivered)
        if of["written"] and not of["accepted"] and max(possible, default=0) < LIMIT:
            yield "lost", place


def assert_finds_planted_faults(events):
    """Changes a history without faults in each way."""
    last = max((it for it in events if it.kind == "confirmed"), key=lambda it: it.at)
    own = [it for it in events if it.place == last.place]
    written = [it for it in own if it.kind == "written"]
    delivery = next(it for it in own if it.kind == "delivered")
    planted = [
        ("lost", written),
        ("lost", [*written, delivery._replace(deliveries=LIMIT - 1)]),
        ("never written", [*own, delivery._replace(value="other")]),
        ("beyond the limit", [*own, delivery._replace(deliveries=LIMIT + 1)]),
        ("again after its confirmation", [*own, delivery._replace(at=last.at + 0.001)]),
    ]
    for kind, changed in planted:
        assert list(faults(changed)) == [(kind, last.place)], kind
