"""Records from lines, dumps and fixtures, and files without an end."""

import gzip
import resource
import subprocess
import xml.dom.minidom

from harness import KRAFT
from shell import case, numbers

FORM = "%k|%v|%h|%T\n"


@case
def batches_are_split_for_a_topic_with_a_low_limit(kraft):
    for at, options in enumerate([[], ["--no-idempotence"], ["-z", "gzip", "-H", "a=b"]]):
        topic = kraft.topic(0, "-c", "max.message.bytes=2000", suffix=f"x{at}")
        kraft("produce", topic, *options, stdin=numbers(1, 30_000))
        assert kraft.all(topic) == numbers(1, 30_000)


@case
def a_line_that_is_too_large_is_named_and_ends_the_writing(kraft):
    for at, (size, options) in enumerate([(2_000_000, []), (3_000, ["-c", "max.message.bytes=2000"])]):
        topic = kraft.topic(0, *options, suffix=f"x{at}")
        assert "line 3 is too large" in kraft.refusal("produce", topic, stdin=f"a\nb\n{'x' * size}\nc\n")
        assert kraft.all(topic) == "a\nb\n"


@case
def a_line_that_the_topic_refuses_is_named_and_ends_the_writing(kraft):
    keyed = [f"{it},{it},\n" for it in range(1, 30_000)]
    for at, (bad, cause) in enumerate([(",v,\n", "has no key"), ("k,v,2999-01-01\n", "has the time 2999")]):
        topic = f"{kraft.name}x{at}"
        kraft("topics", "create", topic, "-p", 3, "-c", "cleanup.policy=compact")
        table = "".join(["key,value,timestamp\n", *keyed[:20_000], bad, *keyed[20_000:]])
        assert f"line 20002 {cause}" in kraft.refusal("produce", topic, "--csv", stdin=table)
        assert sorted(map(int, kraft.all(topic).split())) == list(range(1, 20_001))


@case
def a_dump_in_reverse_or_of_two_topics_gets_a_warning(kraft):
    lines = [f'{{"topic": "{topic}", "partition": 0, "offset": {offset}, "value": "v"}}' for topic, offset in ["a2", "a1", "b5"]]
    kraft("produce", kraft.topic(), "--json", stdin="\n".join(lines))
    assert "its offsets fall" in kraft.said and "several topics" in kraft.said
    kraft.file("shop/good.jsonl", '{"value": 1}')
    kraft.file("shop/bad.csv", "key,value\na,b\nc,d,e\n")
    assert "line 3" in kraft.refusal("fixture", "load", "shop")


@case
def a_separator_has_escapes_and_one_that_is_in_no_line_is_reported(kraft):
    topic = kraft.topic()
    kraft("produce", topic, "-K", r"\t", "-H", r"app\:kind=order", stdin="\ufeffada\tbooks\r\n")
    assert kraft.said == ""
    kraft("produce", topic, "-K", ";", "-H", "app:kind=order", stdin="bob,lamp\n")
    assert "no line has the separator ';'" in kraft.said and r"app\:kind" in kraft.said
    kraft("produce", topic, "--raw", stdin="\ufeffraw\n")
    assert kraft.all(topic, "%k|%v|%h\n") == "ada|books|app:kind:order\n|bob,lamp|app:kind=order\n|\ufeffraw|\n"


@case
def a_dump_of_kcat_is_copied_byte_for_byte(kraft):
    topic, copy = kraft.topic(), kraft.topic(suffix="b")
    records = '{"key_hex": "ff00", "value_hex": "%s", "headers": [["a", "1"], ["a", null]]}\n{"key": "é", "value": null}'
    kraft("produce", topic, "--json", stdin=records % bytes(range(256)).hex())
    dump = subprocess.check_output(["kcat", "-b", kraft.cluster.bootstrap, "-C", "-t", topic, "-e", "-q", "-J"], timeout=120)
    kraft("produce", copy, "--json", stdin=dump)
    assert kraft.said == "standard input: reading the JSON of kcat\n"
    one, other = (kraft("consume", it, "--from-beginning", "-e", "-o", "json").replace(it, "") for it in [topic, copy])
    assert one == other and one.count("\n") == 2


@case
def a_fixture_has_files_of_each_kind_and_leaves_out_a_tests_own(kraft):
    line = '{"key": "ada", "value": "größe", "headers": {"a": "b"}, "timestamp_ms": 5}'
    table = 'key;value;headers;timestamp_ms\r\nada;größe;{"a":"b"};5\r\n'
    files = {"a.jsonl": line, "b.jsonl.gz": gzip.compress(line.encode()), "c.json": f"[\n{line}\n]".encode("utf-16"),
             "d.csv": table.encode("utf-8-sig")}
    for name, content in (files | {"e.json": '{"expected": 3}', "f.jsonl.zst": ""}).items():
        kraft.file(f"shop/{kraft.name}{name}", content)
    loaded = kraft.json("fixture", "load", "shop")["topics"]
    assert kraft.said.count("is left out") == 2 and "but expected" in kraft.said
    assert [kraft.all(it["name"], FORM) for it in loaded] == ["ada|größe|a:b|5\n"] * 4
    topic = kraft.topic(0, "-c", "retention.ms=-1")
    kraft("produce", topic, "--csv", stdin=gzip.compress(table.encode("utf-16")))
    assert "gzip and UTF-16" in kraft.said and kraft.all(topic, FORM) == "ada|größe|a:b|5\n"


@case
def offsets_are_read_as_csv(kraft):
    topic = kraft.topic(10)
    for content in [f'"{topic}","0","5"\r\n', f"\ufeff{topic},{topic},0,5\n", f"{topic},0,5\n".encode("utf-16")]:
        words = ["--group", topic, "--reset-offsets", "--dry-run", "--export", "--from-file", kraft.file("plan.csv", content)]
        assert kraft("kafka-consumer-groups", *words).split() == [f"{topic},0,5"]


@case
def each_option_refuses_an_endless_file_within_a_gigabyte(kraft):
    topic = kraft.topic()
    for name in ["huge", "huge.toml", "lines/a.jsonl", "table/a.csv", "00000000000000000000.index"]:
        with (kraft.dir / kraft.file(name, '{"value": "')).open("ab") as file:
            file.truncate(8 << 30)
    limited = [
        f"produce {topic} -f %", f"produce {topic} --json -f huge", f"produce {topic} --csv -f %", "fixture load lines",
        "fixture load table", "crash-test --input in=huge --output-topic out -- true", "topics list --command-config %",
        "users add ann --password-file %", "users add ann", "partitions move --file %", "partitions move --file -",
        "node --config %", "node --config huge.toml", "storage info --config %", "check --replay %", "trace show %",
        "log dump 00000000000000000000.index", f"kafka-console-producer --topic {topic}",
        f"kafka-console-producer --topic {topic} --reader-config %", f"kafka-console-consumer --topic {topic} --formatter-config %",
        f"kafka-configs --alter --topic {topic} --add-config-file %", "kafka-delete-records --offset-json-file %",
        f"kafka-consumer-groups --group {topic} --reset-offsets --dry-run --from-file %",
        "kafka-leader-election --election-type preferred --path-to-json-file %",
        "kafka-reassign-partitions --execute --reassignment-json-file %",
    ]
    keys = ["security.protocol=SSL\nssl.truststore.location=%", "peer.tls.ca=%\npeer.tls.certificate=%\npeer.tls.key=%",
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:%"]
    for endless in ["/dev/zero", str(kraft.dir / "huge")]:
        by_keys = [f"topics list --command-config {kraft.file(f'{at}.properties', it.replace('%', endless))}"
                   for at, it in enumerate(keys)]
        for line in [*(it for it in limited if "%" in it or endless == "/dev/zero"), *by_keys]:
            with open(endless, "rb") as stdin:
                _, out, said = kraft.attempt(*line.replace("%", endless).split(), stdin=stdin,
                                             preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (1 << 30, 1 << 30)))
            assert "MiB, the limit for" in out + said, f"{line}: {said}"


@case
def junit_is_xml_whatever_a_client_is_called(kraft):
    produce = f"echo a | {KRAFT} kafka-console-producer --topic t --request-required-acks 1 --command-property client.id=a\uffffb"
    kraft("run", "--combined", 1, "--topic", "t", "--report-junit", "report.xml", "sh", "-c", produce)
    assert "a b" in xml.dom.minidom.parse(str(kraft.dir / "report.xml")).toxml()
