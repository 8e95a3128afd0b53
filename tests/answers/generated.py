"""Cases from Kafka's message definitions: a valid request of each API, with one field at a time changed."""

import copy
import re

from cases import REQUEST, Case, parse, sections, selected, show
from harness.protocol import APIS, default, definition, versions

BITS = {"int8": 8, "int16": 16, "int32": 32, "int64": 64}
# By the kind of name: an unknown one, illegal ones, and special ones.
NAMES = {
    "topicName": ["$x.unknown", "$x !", "", ".", "$x.a{*250}", "__cluster_metadata"],
    "groupId": ["$x.unknown", "$x \u00e9/!", "", "$x.a{*3000}"],
    "transactionalId": ["$x.unknown", "$x \u00e9/!", "", "$x.a{*3000}"],
    None: ["$x.unknown", "$x !", "", " ", "$x.a{*3000}"],
}
# Unknown names for these are shared between cases, because they cannot have the case's name in them.
SHARED = ["", " ", ".", None]


def values(field, kind, present):
    """Other values for a field that is no list and no struct."""
    if kind == "bool":
        return [not present]
    if kind in BITS:
        top = 2 ** (BITS[kind] - 1)
        # Whether a millisecond is enough is a matter of luck.
        small = [-2, -1, 0] if field["name"].endswith("Ms") else [-2, -1, 0, 1, 2, 7]
        return [-top, *small, top - 1] + ([3, 4, 5, 6, 8, 12, 16, 32] if kind == "int8" else [])
    if kind == "string":
        return NAMES.get(field.get("entityType"), NAMES[None])
    return {
        "uint16": [0, 65535],
        "float64": [-1, 0, 0.5, 1e19, "nan", "inf"],
        "uuid": ["0", "1", "77"],
        "bytes": ["", "x", "x{*100000}"],
        "records": ["", "x"],
    }[kind]


def mutations(fields, request, path=(), within=range(100)):
    """(path, description, new value, versions) for everything in the request."""
    for field in fields:
        kind, here = field["type"], (*path, field["name"])
        present = request.get(field["name"], default(field))
        found = [it for it in within if it in versions(field["versions"])]
        if "nullableVersions" in field and present is not None:
            yield here, "null", None, [it for it in found if it in versions(field["nullableVersions"])]
        if kind.startswith("[]"):
            if present != []:
                yield here, "empty", [], found
            if not present:
                continue
            yield here, "twice", present + present, found
            here, kind, present = (*here, 0), kind[2:], present[0]
        if "fields" in field:
            yield from mutations(field["fields"], present, here, found) if isinstance(present, dict) else []
            continue
        for value in values(field, kind, present):
            if value != present:
                yield here, show(value), value, found


def changed(request, path, value):
    result = node = copy.deepcopy(request)
    for part in path[:-1]:
        node = node.setdefault(part, {}) if isinstance(node, dict) else node[part]
    node[path[-1]] = value
    return result


class Template:
    """A section of cases/templates.txt. The request is the line with `~`; those after it show what it has changed."""

    def __init__(self, title, lines):
        self.title, _, kind = title.partition(" | ")
        self.is_read_only = kind == "reads"
        self.skipped = [re.compile(it[5:]) for it in lines if it.startswith("skip ")]
        lines = [it for it in lines if not it.startswith("skip ")]
        at = next(at for at, line in enumerate(lines) if line.startswith("~"))
        self.before, self.after = lines[:at], lines[at + 1:]
        *_, self.api, wanted, body, _ = REQUEST.fullmatch(lines[at]).groups()
        self.request, self.versions = parse(body), selected(self.api, wanted)
        self.has_legacy_versions, self.prefix = wanted == "*" and "legacy" in APIS[self.api], ""

    def for_legacy_versions(self):
        """The same for the versions that Kafka 4 has removed, without the fields that Kafka 3.9 lacks."""
        old = copy.copy(self)
        old.versions, old.prefix = selected(self.api, "old"), "old:"
        names = {it["name"] for it in definition(self.api, 0)["request"]}
        old.request = {name: it for name, it in self.request.items() if name in names}
        return old

    def requests(self):
        """(description, request, versions, whether it touches what other cases touch)"""
        yield "as it is", self.request, self.versions, False
        fields = definition(self.api, self.versions[-1])["request"]
        for path, text, value, found in mutations(fields, self.request, (), self.versions):
            text = ".".join(it for it in path if it != 0) + " " + text
            if found and not any(it.search(text) for it in self.skipped):
                yield text, changed(self.request, path, value), found, value in SHARED

    def line(self, request, found):
        return f"~{self.api} {self.prefix}{found[0]}-{found[-1]} {show(request)}"

    def together(self, title, before=(), instead=lambda line: line):
        """One case for all requests, which change nothing."""
        lines = [self.line(request, found) for _, request, found, _ in self.requests()]
        return Case(f"{self.title}{title}", [*map(instead, self.before), *before, *lines])

    def apart(self, only_newest=False, before=()):
        """A case for each request and version."""
        for text, request, found, is_shared in self.requests():
            for version in found[-1:] if only_newest else found:
                lines = ["alone"] * is_shared + [*self.before, *before, self.line(request, [version])]
                yield Case(f"{self.title}: {text}", lines + ["as admin"] * bool(before) + self.after, version)


def templates():
    return [Template(*it) for it in sections("templates.txt")]


def legacy_templates():
    return [it.for_legacy_versions() for it in templates() if it.has_legacy_versions]


def on_one_node(source=templates):
    for it in source():
        yield from [it.together("")] if it.is_read_only else it.apart()


PARTITION_APIS = {"Produce", "Fetch", "ListOffsets", "DeleteRecords", "OffsetForLeaderEpoch", "DescribeProducers",
                  "WriteTxnMarkers", "DescribeLogDirs", "AlterReplicaLogDirs"}
COORDINATOR_APIS = re.compile(r".*(Group|Txn|Transactions|Heartbeat|Offset(Commit|Fetch|Delete)|InitProducerId).*")


def on_three_nodes():
    """Broker 2 leads and coordinates. Broker 1 follows, and broker 3 has no replica."""
    def replicated(line):
        return f"{line} replicas=2,1" if line.startswith("topic ") else line
    for it in templates():
        if it.api in PARTITION_APIS:
            yield it.together(" at a follower", ["at 1"], replicated)
            yield it.together(" at a broker without the partition", ["at 3"], replicated)
        elif COORDINATOR_APIS.fullmatch(it.api):
            yield it.together(" at another broker", ["at 1"])
        elif it.api in ("CreateTopics", "CreatePartitions", "AlterPartitionReassignments", "ElectLeaders", "Metadata"):
            it.before = [replicated(line) for line in it.before] + ["ignore [lL]eader|replicaNodes|isrNodes"]
            yield from [it.together("")] if it.is_read_only else it.apart(only_newest=True)


def with_the_authorizer(source=templates):
    """`nobody` has no permission, `viewer` may describe everything, and `owner` may do everything."""
    for it in source():
        if it.api.startswith("Sasl"):
            continue
        yield it.together(" as nobody", ["as nobody"])
        yield it.together(" as viewer", ["as viewer"])
        if it.api.endswith("Acls"):
            yield from [it.together(" as owner", ["as owner"])] if it.is_read_only else it.apart(before=["as owner"])
        else:
            yield Case(f"{it.title} as owner", [*it.before, "as owner", it.line(it.request, it.versions[-1:])])
