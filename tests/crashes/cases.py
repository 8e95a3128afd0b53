"""The applications, what they promise, and which harm their mistake must cause."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from applications import jvm
from harness import CACHE, ROOT, kafka_libraries, run

HERE = Path(__file__).resolve().parent
BUILT = ROOT / "target/crashes/built"
FILE = 'cat "$KRAFT_SCRATCH/out.jsonl"'
IGNORE_FAILED_WRITES = ["price_relay", "PriceRelay"]
ONCE = ("--promise", "exactly-once")


@dataclass(frozen=True)
class Case:
    command: tuple
    # One of these kinds must be found. Empty for an application without a mistake.
    harms: tuple
    # Installs or builds it.
    prepare: Callable
    set: str
    promise: tuple = ()
    # For --output-command. Without it the results are in the topic `out`.
    output: str = ""
    id: str = "/id"
    # "poison": one record is no JSON. "tombstone": it is null. "aborted": some lines are those of aborted transactions.
    input: str = "plain"
    # Its harm is only a warning.
    warns: bool = False
    # The last arguments.
    mistake: tuple = ()
    twin: tuple = ("--fixed",)


def python_libraries():
    for library, folder in [("confluent-kafka", "confluent_kafka"), ("kafka-python", "kafka"), ("aiokafka", "aiokafka")]:
        if not any(CACHE.glob(f"venv/lib/*/site-packages/{folder}")):
            run(ROOT / "tests/interop/run.py", "--install", library)


def python(name, *harms, **more):
    return {name: Case((CACHE / "venv/bin/python", "-B", f"applications/{name}.py"), harms, python_libraries, "python", **more)}


def java(name, jars, source, *arguments, twin=(), **more):
    """An application of tests/applications/java. Its mistake is in its arguments."""
    folder = BUILT / source

    def build():
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "options").write_text(f"-cp {':'.join(map(str, [*jars(), folder]))}")
        run("javac", *jvm.LINT, "-proc:none", "-parameters", "-d", folder, f"@{folder}/options", jvm.HERE / f"java/{source}.java")

    command = ("java", *jvm.SMALL, "-Xmx256m", f"@{folder}/options", source.replace("/", "."))
    return {name: Case(command, more.pop("harms", ()), build, "frameworks", mistake=arguments, twin=twin, **more)}


def spring_jars():
    return jvm.jars("copier", "org.slf4j:slf4j-api:2.0.17", "org.springframework.boot:spring-boot-starter:3.5.6",
                    "org.springframework.kafka:spring-kafka:3.3.10")


SPRING = ("--spring.kafka.consumer.auto-offset-reset=earliest",)
SPRING_ONCE = (*SPRING, "--spring.kafka.producer.transaction-id-prefix=copier-${KRAFT_COPY}-")


def kafkajs():
    if not (CACHE / "kafkajs/node_modules/kafkajs").exists():
        run(ROOT / "tests/interop/run.py", "--install", "kafkajs")


def compile_java():
    sources = sorted(HERE.glob("unseen/java/*.java"))
    run("javac", *jvm.LINT, "-proc:none", "-d", BUILT / "classes", "-cp", f"{kafka_libraries()}/*", *sources)


def compile_go():
    run("go", "-C", HERE / "unseen/go", "build", "-o", BUILT / "go", ".", timeout=900)


def unseen(language, step, command):
    """The applications of one folder. Any broken promise counts, because their authors knew no kinds of findings."""
    cases = json.loads((HERE / "unseen" / language / "cases.json").read_text())
    return {name: Case(command(name), ("",), step, "unseen", ("--promise", it["promise"], *["--ordered"] * it["ordered"]),
                       it["output"], it["id"], it["input"], name in IGNORE_FAILED_WRITES) for name, it in cases.items()}


def prepare(cases):
    for step in dict.fromkeys(it.prepare for it in cases):
        step()


CASES = {
    **python("commit_first", "lost-results"),
    **python("worker_pool", "lost-results"),
    **python("ignored_delivery_errors", "lost-results"),
    **python("exit_without_flush", "lost-results"),
    **python("produce_then_commit", "duplicate-results", promise=ONCE),
    **python("repeated_side_effect", "duplicate-results", promise=ONCE, output=FILE),
    **python("poison_record", "stalled-partition", "endless-repeats", input="poison"),
    **python("retry_reorders", "reordered-results", promise=("--ordered",)),
    **python("slow_handler", "endless-repeats", output=FILE),
    **python("offset_without_plus_one", "lasting-lag", output=FILE),
    **python("stale_commit", "foreign-commit"),
    **python("shared_transactional_id", "shared-transactional-id", promise=ONCE),
    **python("reads_aborted", "aborted-results", output=FILE, input="aborted"),
    **python("share_never_accepts", "endless-repeats", output=FILE),
    **python("acks_one", "lost-results"),
    **python("slow_poll", "endless-repeats", "reads-all-again"),
    **python("no_abort", "lost-results", "stalled-partition", promise=ONCE),
    **python("read_uncommitted", "aborted-results", input="aborted"),
    **python("reset_latest", "lost-results", "stalled-partition"),
    **python("seek_to_end", "lost-results"),
    **python("never_commit", "reads-all-again"),
    # Only the undisturbed runs can judge it.
    **python("totals_in_memory", "wrong-results", id=""),
    **python("offsets_in_database", id="/id", output="""python3 -c 'import os, sqlite3
for row in sqlite3.connect(os.environ["KRAFT_SCRATCH"] + "/out.jsonl.sqlite").execute("select * from results"): print(*row)'"""),
    # At least once fails exactly-once, and passes the default.
    **java("streams_exactly_once", jvm.kafka, "StreamsTotals", "at_least_once", twin=("exactly_once_v2",), promise=ONCE,
           harms=("counted-twice", "duplicate-results")),
    **java("streams_at_least_once", jvm.kafka, "StreamsTotals", twin=("at_least_once",)),
    **java("spring_exactly_once", spring_jars, "copier/SpringCopier", *SPRING, twin=SPRING_ONCE, promise=ONCE,
           harms=("duplicate-results",)),
    **java("spring_at_least_once", spring_jars, "copier/SpringCopier", twin=SPRING),
    **unseen("python", python_libraries, lambda name: (CACHE / "venv/bin/python", "-B", f"unseen/python/{name}.py")),
    **unseen("javascript", kafkajs,
             lambda name: ("env", f"NODE_PATH={CACHE}/kafkajs/node_modules", "node", f"unseen/javascript/{name}.js")),
    **unseen("java", compile_java, lambda name: ("java", *jvm.SMALL, "-cp", f"{BUILT}/classes:{CACHE}/kafka-libs/*", name)),
    **unseen("go", compile_go, lambda name: (BUILT / "go", name)),
}
