#!/usr/bin/env python3
"""Writes messages.json: the fields of all requests that a broker of Apache Kafka serves, and of their responses.

    tests/harness/definitions.py kafka-clients-VERSION.jar kafka-clients-3.9.2.jar

An API of which Kafka 4 has removed versions has these under "legacy", as Kafka 3.9 defines them.
"""

import json
import pathlib
import re
import sys
import zipfile
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]

OUTPUT = pathlib.Path(__file__).with_name("messages.json")
KEPT = ["type", "versions", "nullableVersions", "taggedVersions", "tag", "default", "ignorable", "entityType"]
# The removed versions of these have old record formats, or were previews.
WITHOUT_LEGACY = re.compile(r"Produce|Fetch|Share.*")


def load(text: str) -> Any:
    """JSON with comments, on lines of their own or behind a value."""
    text = re.sub(r"^\s*//.*$", "", text, flags=re.MULTILINE)
    return json.loads(re.sub(r'("\s*[,}\]]?|[,{}\[\]])\s*//.*$', r"\1", text, flags=re.MULTILINE))


def fields(struct: Json, common: Json) -> list[Json]:
    result = []
    for field in struct["fields"]:
        kept = {"name": field["name"][0].lower() + field["name"][1:], **{key: field[key] for key in KEPT if key in field}}
        inner = field if "fields" in field else common.get(field["type"].removeprefix("[]"))
        result.append({**kept, "fields": fields(inner, common)} if inner else kept)
    return result


def body(message: Json) -> list[Json]:
    return fields(message, {it["name"]: it for it in message.get("commonStructs", [])})


def apis(jar: str) -> Iterator[Json]:
    with zipfile.ZipFile(jar) as files:
        for name in files.namelist():
            if not re.fullmatch(r"common/message/\w+Request\.json", name):
                continue
            request = load(files.read(name).decode())
            if "broker" not in request.get("listeners", []) or request["validVersions"] == "none":
                continue
            response = load(files.read(name.replace("Request", "Response")).decode())
            first, _, last = request["validVersions"].partition("-")
            yield {
                "key": request["apiKey"],
                "name": request["name"].removesuffix("Request"),
                "versions": f"{first}-{int(last or first) - bool(request.get('latestVersionUnstable'))}",
                "flexibleVersions": request["flexibleVersions"],
                "request": body(request),
                "response": body(response),
            }


def with_legacy(api: Json, old: Json | None) -> Json:
    first = int(api["versions"].partition("-")[0])
    if not old or not first or WITHOUT_LEGACY.fullmatch(api["name"]):
        return api
    return api | {"legacy": old | {"versions": f"0-{first - 1}"}}


if __name__ == "__main__":
    older = {api["key"]: api for api in apis(sys.argv[2])}
    newest = sorted(apis(sys.argv[1]), key=lambda it: it["key"])
    lines = [json.dumps(with_legacy(api, older.get(api["key"])), separators=(",", ":")) for api in newest]
    OUTPUT.write_text("[\n" + ",\n".join(lines) + "\n]\n")
