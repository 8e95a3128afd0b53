"""The tests that each kit runs. Their steps are rows of the table in docs/kits.md, or other entries of checks.py."""

from dataclasses import dataclass, field

TEST, MODULE, RUN = "for one test", "for a class or module", "for a whole run"
#: The step in which the test itself fails.
FAIL = "fail"
#: The rows whose result is checked.
VALUES = {"bootstrap servers", "schema registry", "client properties", "properties with a login", "add a node", "any command",
          "findings", "diagnosis"}

LOGS = r"\d\d:\d\d:\d\d\.\d+ 1 \| INFO"
WEAK = "AT RISK: weak-acks"
SMALL = ["one node", "topics"]


@dataclass(frozen=True)
class Story:
    """One run of a test framework. It must fail and print `failure`, or pass if that is empty."""

    name: str
    options: list[str]
    steps: list[str]
    failure: list[str] = field(default_factory=list)
    scope: str = TEST

    @property
    def tests(self) -> range:
        """A shared cluster has the same test twice, so that their order does not matter."""
        return range(1 if self.scope == TEST else 2)


STORIES = [
    Story("nodes", ["topics"], [
        "a group reads", "bootstrap servers",
        "find the leader", "latency", "heal",
        "find the coordinator", "kill a coordinator",
        "find the leader", "kill a leader",
        "find the controller", "kill the controller",
        "settle", "a node is away for a second", "wait until in sync",
        "settle", "lose a disk",
        "settle", "kill two nodes"]),
    Story("network", ["topics"], [
        "cut one direction", "heal", "a slow disk", "heal",
        "cut one link", "cut a node off", "heal", "cut clients off, too", "an outage"]),
    Story("requests", SMALL, [
        "settle", "a weak write", "power failure",
        "settle", "rolling restart", "pause", "resume", "keep a node down", "restart", "an outage", "heal, and start all nodes",
        "error responses", "heal", "errors after the effect", "heal",
        "hold requests", "heal", "hold responses", "heal", "hold a whole API", "an outage", "conclude now"]),
    Story("data", [*SMALL, "broker settings", "topics from a file", "fixture", "schemas", "report"], [
        "the options are in force", "schema registry", "any command", "a weak write", "findings", "diagnosis", "save a fixture",
        "a key is written twice", "compact", "skip time", "add a node", "bootstrap servers", "balance", "remove a node"]),
    Story("secure", ["other options", "TLS and logins"], ["one broker apart", "client properties", "properties with a login"]),
    Story("allowed", [*SMALL, "strict verdict", "allowed findings"], ["a weak write"]),
    Story("chaos", ["topics", "strict verdict", "chaos", "seed of the chaos"], ["a weak write", "a fault comes"],
          ["set acks=all", "chaos: [1-9].*--seed 7 ", LOGS]),
    Story("idle", ["seed of the chaos"], [], ["required arguments", "--chaos"]),
    Story("lost", SMALL, ["a safe write", "lose a disk"], ["orders/0 has lost offset 0", LOGS]),
    Story("lossy", [*SMALL, "allowed loss"], ["a safe write", "lose a disk", "verify now"]),
    Story("failed", [*SMALL, "report"], ["a weak write", "an outage", FAIL], ["on purpose", "held", WEAK, LOGS]),
    Story("module", [*SMALL, "strict verdict"], ["the same cluster is whole", "a weak write", "an outage"], [WEAK], MODULE),
    Story("run", [*SMALL, "strict verdict"], ["the same cluster is whole", "a weak write", "an outage"], [WEAK], RUN),
    Story("both", SMALL, ["the same cluster is whole", "an outage", FAIL], ["on purpose", "held", LOGS], MODULE),
]
