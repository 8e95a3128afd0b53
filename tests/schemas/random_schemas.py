"""Random schemas of each format, and the plain JSON of what Python's libraries decode."""

import datetime
import decimal
import json
import uuid

LOGICAL = [{"type": "int", "logicalType": "date"}, {"type": "int", "logicalType": "time-millis"},
           {"type": "long", "logicalType": "time-micros"}, {"type": "long", "logicalType": "timestamp-millis"},
           {"type": "long", "logicalType": "timestamp-micros"}, {"type": "long", "logicalType": "local-timestamp-micros"},
           {"type": "string", "logicalType": "uuid"}, {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 12}]
SCALARS = "double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes".split(" ")  # noqa: SIM905


def avro(random):
    names = iter(range(10_000))

    def record(depth):
        name = f"R{next(names)}"
        fields = [{"name": f"f{it}", "type": of(name, depth)} for it in range(random.randint(1, 6))]
        return {"type": "record", "name": name, "namespace": "shop", "fields": fields}

    def of(outer, depth, is_in_union=False):
        choices = [
            lambda: random.choice(["boolean", "int", "long", "float", "double", "string", "bytes"]),
            lambda: random.choice(LOGICAL),
            lambda: {"type": "enum", "name": f"E{next(names)}", "symbols": ["A", "B", "C"]},
            lambda: {"type": "fixed", "name": f"F{next(names)}", "size": 9,
                     **random.choice([{}, {"logicalType": "decimal", "precision": 10, "scale": 3}])},
            lambda: {"type": "array", "items": outer},
            lambda: {"type": "array", "items": of(outer, depth - 1)},
            lambda: {"type": "map", "values": of(outer, depth - 1)},
            lambda: record(depth - 1),
            lambda: ["null", of(outer, depth - 1, True)],
            lambda: random.sample(["null", "string", "long", "boolean", outer], 3),
        ]
        return random.choice(choices[:5] if depth <= 0 else choices[:8] if is_in_union else choices)()
    return json.dumps(record(3))


def protobuf(random):
    def message(name, depth):
        inner = [message(f"{name}x{it}", depth - 1) for it in range(random.randint(0, depth))]
        types = [*SCALARS, "State", "M", "google.protobuf.Timestamp", "google.protobuf.Int64Value", "google.type.Money",
                 *(f"{name}x{it}" for it in range(len(inner)))]
        shapes = ["{}", "optional {}", "repeated {}", "map<string, {}>", "map<sint32, {}>"]
        fields = [f"{random.choice(shapes).format(random.choice(types))} field_{it} = {it};" for it in range(1, random.randint(2, 8))]
        oneof = f"oneof choice {{ {random.choice(types)} one = 20; {random.choice(types)} other = 21; }}"
        return f"message {name} {{ {' '.join(fields)} {oneof} {' '.join(inner)} }}"
    imports = "".join(f'import "google/{it}.proto"; ' for it in ["protobuf/timestamp", "protobuf/wrappers", "type/money"])
    return f'syntax = "proto3"; package shop; {imports} enum State {{ NEW = 0; PAID = 1; }} message First {{}} {message("M", 2)}'


def json_schema(random):
    def of(depth):
        choices = [
            lambda: {"type": "integer", "minimum": random.randint(-50, 5), "exclusiveMaximum": 50, "multipleOf": random.randint(1, 4)},
            lambda: {"type": ["number", "null"], "maximum": random.choice([-3, 0.5, 1e6])},
            lambda: {"type": "string", "minLength": random.randint(0, 12), "maxLength": 12},
            lambda: {"type": "string", "pattern": r"^[A-Z]{2}\d+$", "examples": ["DE12"]},
            lambda: {"enum": ["a", 1, None, [2]]},
            lambda: {"type": "array", "items": {"$ref": "#"}},
            lambda: {"type": "array", "items": of(depth - 1), "minItems": random.randint(0, 2)},
            lambda: {"oneOf": [{"type": "boolean"}, whole(depth - 1)]},
            lambda: whole(depth - 1),
        ]
        return random.choice(choices[:6] if depth <= 0 else choices)()

    def whole(depth):
        properties = {f"p{it}": of(depth) for it in range(random.randint(1, 5))}
        return {"type": "object", "properties": properties, "required": [it for it in properties if random.random() < 0.5],
                "additionalProperties": random.random() < 0.5}
    return json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": "T", **whole(2)})


def is_plain_form(value, plain):
    """Whether `plain`, whose fractions are decimals, is the JSON for what fastavro has decoded."""
    match value:
        case dict():
            return isinstance(plain, dict) and value.keys() == plain.keys() and all(is_plain_form(it, plain[key]) for key, it in value.items())
        case list():
            return isinstance(plain, list) and len(value) == len(plain) and all(map(is_plain_form, value, plain))
        case datetime.date() | datetime.time():
            return value == type(value).fromisoformat(plain)
        case bytes():
            return value.decode("latin-1") == plain
        case uuid.UUID():
            return str(value) == plain
        case float():
            return value == float(plain)
    return value == plain and isinstance(value, decimal.Decimal | type(plain))
