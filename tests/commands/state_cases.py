"""The cases of states.py: a command line each, with what is right for it in each state of a cluster.

The cluster has the controllers 1 to 3 and the brokers 4 to 7. The broker that is down is 7, and the partition without
a leader is lost/0, in which the group `stuck` has an offset. The user with few rights may read the topics and their
configurations, and describe the groups.
"""

from dataclasses import dataclass, field

STATES = HEALTHY, BROKER_DOWN, NO_LEADER, NO_QUORUM, FEW_RIGHTS = "healthy", "broker-down", "no-leader", "no-quorum", "few-rights"

QUORUM = r"quorum\b|controller"
DENIED = "AUTHORIZATION_FAILED|permission|status 403"
LEADERLESS = "no leader|without a leader|LEADERS?_NOT_AVAILABLE"


@dataclass
class Case:
    """All texts but `line` are regular expressions."""

    line: str
    # The JSON of a success has this, written without spaces. It may differ by state.
    answer: str | dict[str, str] = ""
    # In these states the command fails, and names this cause. In the others it succeeds.
    causes: dict[str, str] = field(default_factory=dict)
    # In these states it exits with 3.
    findings: tuple[str, ...] = ()
    is_change: bool = False
    # A success makes such a difference in `Scene.facts`, and no other case of its round does.
    effect: str = ""
    # It concerns the whole cluster, so it has a round of its own wherever it can succeed.
    is_alone: bool = False


def change(line: str, effect: str, causes: dict[str, str] | None = None, *, alone: bool = False, controller: bool = True) -> Case:
    usual = {FEW_RIGHTS: DENIED} | ({NO_QUORUM: QUORUM} if controller else {})
    return Case(line, causes=usual | (causes or {}), is_change=True, effect=effect, is_alone=alone)


def refused(line: str, cause: str) -> Case:
    """A change that is wrong in every state. Where it has two causes, either is right."""
    return change(line, "", dict.fromkeys(STATES, cause) | {NO_QUORUM: f"{cause}|{QUORUM}", FEW_RIGHTS: f"{cause}|{DENIED}"})


TOPICS = ["orders", "lost", "grown", "configured", "trimmed", "deleted", "moved", "widened", "unaltered", "kept"]
GROUPS = {"billing": "orders", "stuck": "lost", "rewound": "orders", "dropped": "orders", "forgetful": "orders"}
FILES = {
    "password": "secret\n",
    "text.avsc": '"string"',
    "number.avsc": '"int"',
    "loaded.jsonl": '{"value": "a"}\n',
    "same.yaml": "topics: [{name: orders, partitions: 1}]\n",
    "new.yaml": "topics: [{name: applied, partitions: 1}]\n",
}
PRIVATE = {FEW_RIGHTS: DENIED}

CASES = [
    Case("health", {HEALTHY: '"healthy":true', BROKER_DOWN: "broker 7", NO_LEADER: "lost/0",
                    NO_QUORUM: '"active_controller":null'}, PRIVATE, findings=(BROKER_DOWN, NO_LEADER, NO_QUORUM)),
    Case("topics list", '"lost".*"orders"'),
    Case("topics describe", '"lost".*"orders"'),
    Case("topics describe lost", {HEALTHY: '"leader":7', BROKER_DOWN: '"leader":4', NO_LEADER: '"leader":null'}),
    change("topics create created", r"\+\w+ created"),
    change("topics alter grown -p 2", r"\+partition grown/1"),
    change("topics alter widened -r 3", "partition widened/0"),
    refused("topics alter unaltered -p 4 --set typo=1", "typo"),
    change("topics trim trimmed --before 1", "start trimmed", controller=False),
    change("topics trim lost --before end", "start lost", {NO_LEADER: LEADERLESS}, controller=False),
    refused("topics compact orders", "only a local cluster"),
    change("topics delete deleted", r"-\w+ deleted"),
    refused("topics delete kept missing", "missing"),
    Case("partitions list", '"lost".*"orders"'),
    change("partitions move moved --to 5,6", "partition moved/0", alone=True),
    # These three have nothing to do while all brokers run.
    change("partitions cancel", "", alone=True, controller=False),
    change("partitions elect lost", "", {BROKER_DOWN: LEADERLESS, NO_LEADER: LEADERLESS}, controller=False),
    change("partitions elect lost --unclean", "", {NO_LEADER: LEADERLESS}, controller=False),
    Case("groups list", '"billing".*"stuck"'),
    Case("groups describe", '"billing".*"lag":2.*"stuck"'),
    Case("groups describe stuck", {HEALTHY: '"lag":2', BROKER_DOWN: '"lag":2', NO_LEADER: '"lag":null'}),
    change("groups delete dropped", "-offset dropped", controller=False),
    refused("groups delete billing missing", "missing"),
    change("groups delete-offsets forgetful --topic orders", "-offset forgetful", controller=False),
    change("groups reset-offsets rewound --to-earliest", "offset rewound", controller=False),
    change("groups reset-offsets stuck --to-latest", "offset stuck", {NO_LEADER: LEADERLESS}, controller=False),
    Case("transactions list", dict.fromkeys(STATES, '"pending"') | {FEW_RIGHTS: r"^\[\]$"}),
    Case("transactions describe pending", '"pending"', PRIVATE),
    Case("transactions find-hanging orders", r"^\[\]$"),
    refused("transactions abort orders/0 --start-offset 1", "no .*transaction"),
    Case("configs describe topic orders --all", "retention.ms"),
    change("configs alter topic configured --set retention.ms=86400000", "topic configured"),
    Case("acls list", "User:revoked", PRIVATE),
    change("acls allow allowed read --topic orders", r"\+acls.*User:allowed"),
    change("acls deny denied read --topic orders", r"\+acls.*User:denied"),
    change("acls remove --user revoked", "-acls.*User:revoked"),
    Case("users list", '"leaver"', PRIVATE),
    change("users add joiner --password-file password", r"\+users.*joiner"),
    change("users remove leaver", "-users.*leaver"),
    refused("users remove stayer missing", "missing"),
    Case("quotas list", '"freed"', PRIVATE),
    change("quotas set --user limited producer_byte_rate=100000", r"\+quotas.*limited"),
    change("quotas remove --user freed", "-quotas.*freed"),
    Case("brokers list", '"id":4.*"id":7'),
    Case("brokers describe 4", "node.id", PRIVATE),
    change("balance", "partition", {BROKER_DOWN: "broker 7 .*down", NO_LEADER: "broker 7 .*down"}, alone=True),
    change("brokers maintenance 4", "partition", {BROKER_DOWN: "too few in-sync replicas.*lost"}, alone=True),
    change("brokers drain 7", "partition", {NO_LEADER: LEADERLESS}, alone=True),
    change("brokers remove 7", "-broker 7", {HEALTHY: "still runs", NO_LEADER: "would lose a replica"}, alone=True),
    Case("quorum status", r'"voters":\[1,2,3\]', PRIVATE | {NO_QUORUM: QUORUM}),
    Case("quorum replicas", '"leader"', PRIVATE | {NO_QUORUM: QUORUM}),
    change("quorum remove-voter {follower}", "-voter", alone=True),
    change("quorum add-voter {follower}", r"\+voter", alone=True),
    Case("features describe", "transaction.version"),
    change("features downgrade transaction.version=1", "feature transaction.version", alone=True),
    change("features upgrade transaction.version=2", "feature transaction.version", alone=True),
    Case("schemas list", "orders-value"),
    Case("schemas show orders-value", "string"),
    Case("schemas check text.avsc --subject orders-value", '"compatible":true'),
    change("schemas register fresh-value text.avsc", r"\+schemas.*fresh", controller=False),
    refused("schemas register orders-value number.avsc", "incompatible"),
    change("schemas delete stale-value", "-schemas.*stale", controller=False),
    Case("fixture save orders.tar --topic orders --waive groups", '"records":3'),
    Case("fixture save lost.tar --topic lost --waive groups", '"records":3', {NO_LEADER: LEADERLESS}),
    change("fixture load loaded.jsonl", r"\+\w+ loaded"),
    Case("export", '"lost".*"orders"', PRIVATE),
    Case("apply same.yaml --check"),
    Case("apply new.yaml --check", "applied", findings=STATES),
    change("apply new.yaml", r"\+\w+ applied"),
    Case("clusters list", '"scene"'),
    Case("clusters test scene", '"scene"'),
]

# These only write files of this machine, so no state of a cluster concerns them.
WITHOUT_CLUSTER = {"users certificate", "clusters add", "clusters remove"}
# A registry cannot be asked what a user may change, so these dry runs pass for the user with few rights.
BLIND_TO_RIGHTS = {"schemas register", "schemas delete"}
