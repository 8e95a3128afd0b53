"""The applications, what they promise, and which harm their mistake must cause."""

import json
import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache, partial

from applications import jvm
from harness import CACHE, ROOT, kafka_libraries, run
from surroundings import BUILT, GRADLE, HERE, VENV, launcher_project, plain, postgres, postgres_for_spring, redis

FILE = 'cat "$KRAFT_SCRATCH/out.jsonl"'
ONCE = ("--promise", "exactly-once")
LOST = ("lost-results",)

PSQL = 'psql -XAtq -v ON_ERROR_STOP=1 "$DATABASE_URL"'
INVOICES = f'{PSQL} -c "select id, amount from invoices"'
RESET = ("--reset", f"{PSQL} -f services/reset.sql")
VIA_POSTGRES = ("--via", "DATABASE_URL", *RESET)
DATABASE = ("--database", "DATABASE_URL")
TO_TOPIC = (*DATABASE, "--output-topic", "out")
VIA_REDIS = ("--via", "REDIS_URL", "--reset", 'redis-cli -u "$REDIS_URL" del invoices')
BY_HTTP = ("--url", "http://127.0.0.1:$KRAFT_PORT/orders", "--env", "PORT=$KRAFT_PORT")
BY_INSERT = ("--send", f'{PSQL} -c "copy outbox (event) from stdin"')


@dataclass(frozen=True)
class Case:
    command: tuple
    # One of these kinds must be found. Empty for an application without a mistake.
    harms: tuple
    # Installs or builds it.
    prepare: Callable
    set: str
    promise: tuple = ()
    # For --output-command. Without it the results are in the topic `out`, unless `options` has --stub or --database.
    output: str = ""
    id: str = "/id"
    # "poison": one record is no JSON. "tombstone": it is null. "aborted": some lines are those of aborted transactions.
    input: str = "plain"
    # Its harm is only a warning.
    warns: bool = False
    # The last arguments. `twin` is None if there is no twin.
    mistake: tuple = ()
    twin: tuple | None = ("--fixed",)
    # The harm must be put down to one of these causes, and to no other. If there are none, any cause will do.
    causes: tuple = ()
    # kraft gets these options, too.
    options: tuple = ()
    # These options say how the orders are sent as requests. Without them the orders are in the topic `in`.
    requests: tuple = ()
    records: int = 600
    # Each run is inside this context manager of surroundings.py.
    surroundings: Callable = plain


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


def spring_jars(name="copier", *more):
    return jvm.jars(name, "org.slf4j:slf4j-api:2.0.17", "org.springframework.boot:spring-boot-starter:3.5.6",
                    "org.springframework.kafka:spring-kafka:3.3.10", *more)


def spring_jdbc_jars():
    return spring_jars("invoices", "org.springframework.boot:spring-boot-starter-jdbc:3.5.6", "org.postgresql:postgresql:42.7.7")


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
                       it["output"], it["id"], it["input"]) for name, it in cases.items()}


@cache
def service_libraries():
    if not (VENV / "bin/pip").exists():
        run(sys.executable, "-m", "venv", VENV)
    run(VENV / "bin/pip", "install", "--requirement", HERE / "services/requirements.txt")


def service(name, *causes, program=None, **more):
    """A program of `services`. It loses results for one of these causes. Without any, it has no mistake."""
    command = (VENV / "bin/python", "-B", f"services/{program or name}.py")
    return {name: Case(command, more.pop("harms", LOST if causes else ()), service_libraries, "services", causes=causes, records=300, **more)}


def database_service(name, *causes, tls=False, options=DATABASE, **more):
    return service(name, *causes, options=options, surroundings=partial(postgres, tls), **more)


def install_gradle():
    if not shutil.which("gradle") and not (GRADLE / "bin/gradle").exists():
        run("micromamba", "create", "--yes", "--prefix", GRADLE, "--channel", "conda-forge", "--no-deps", "gradle=9.3.1",
            timeout=900)


def install_exec_plugin():
    run("mvn", "--batch-mode", "--file", HERE / "launchers/pom.xml", "exec:exec", "-Dexec.skip", timeout=900)


def install_uv():
    run(VENV / "bin/pip", "install", "uv==0.14.0")


def launcher(name, command, install=None, options=()):
    """The faulty launchers/application.py, which this command starts."""
    def install_all():
        service_libraries()
        if install:
            install()

    scenarios = ("--scenario", "kill-before-write", "--scenario", "sigterm-under-load")
    return {name: Case(tuple(command.split()), LOST, install_all, "launchers", twin=None, causes=("early-commit",),
                       options=(*scenarios, *options), records=300, surroundings=launcher_project)}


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
    **python("stale_commit", "foreign-commit", warns=True),
    **python("shared_transactional_id", "shared-transactional-id", promise=ONCE, warns=True),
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
    # SQLite has one writer. A copy that is frozen in a transaction locks the other one out.
    **python("offsets_in_database", id="/id", options=("--skip", "frozen-copy"), output="""python3 -c 'import os, sqlite3
for row in sqlite3.connect(os.environ["KRAFT_SCRATCH"] + "/out.jsonl.sqlite").execute("select * from results"): print(*row)'"""),
    # At least once fails exactly-once, and passes the default.
    **java("streams_exactly_once", jvm.kafka, "StreamsTotals", "at_least_once", twin=("exactly_once_v2",), promise=ONCE,
           harms=("counted-twice", "duplicate-results")),
    **java("streams_at_least_once", jvm.kafka, "StreamsTotals", twin=("at_least_once",)),
    **java("spring_exactly_once", spring_jars, "copier/SpringCopier", *SPRING, twin=SPRING_ONCE, promise=ONCE,
           harms=("duplicate-results",)),
    **java("spring_at_least_once", spring_jars, "copier/SpringCopier", twin=SPRING),
    **java("spring_database", spring_jdbc_jars, "invoices/SpringInvoices", twin=SPRING, records=300,
           options=("--database", "SPRING_DATASOURCE_URL"), surroundings=postgres_for_spring),
    **database_service("database_error_skipped", "ignored-call-error"),
    **database_service("database_behind_tls", "ignored-call-error", program="database_error_skipped", tls=True),
    **database_service("deadlock_skipped", "ignored-call-error"),
    **database_service("dead_letter_not_awaited", "lost-dead-letter"),
    **database_service("dead_letter_failure_ignored", "lost-dead-letter", program="dead_letter_not_awaited",
                       mistake=("--ignores-failure",), twin=None),
    **database_service("select_then_insert", "zombie", harms=("duplicate-results",), promise=ONCE),
    **database_service("three_places", options=(*TO_TOPIC, "--stub", "SERVICE_URL")),
    # These two also skip an order when they repeat an insert whose reply was lost.
    **database_service("marked_before_done", "skipped-repeat", "lost-reply", output=INVOICES, options=VIA_POSTGRES),
    **database_service("dual_write", "skipped-repeat", "lost-reply", options=TO_TOPIC),
    **database_service("outbox_relay", "early-response", requests=BY_INSERT, options=TO_TOPIC),
    **database_service("outbox_with_sweeper", requests=BY_HTTP, options=TO_TOPIC),
    **service("calls_in_background", "early-commit", options=("--stub", "SERVICE_URL")),
    **service("accepted_before_written", "early-response", requests=BY_HTTP),
    **service("redis_write_behind", "early-commit", output='redis-cli -u "$REDIS_URL" hvals invoices', options=VIA_REDIS,
              surroundings=redis),
    **service("late_results"),
    **service("no_group", "no-offsets"),
    **service("starts_at_end", "starts-at-end"),
    **launcher("gradle", "gradle --offline --quiet run", install_gradle, options=("--patience", "120s")),
    **launcher("maven", "mvn --offline --quiet exec:exec", install_exec_plugin),
    **launcher("npm", "npm --no-update-notifier start"),
    **launcher("uv_run", "uv run --offline --no-project application.py", install_uv),
    **launcher("go_run", "go run ."),
    **unseen("python", python_libraries, lambda name: (CACHE / "venv/bin/python", "-B", f"unseen/python/{name}.py")),
    **unseen("javascript", kafkajs,
             lambda name: ("env", f"NODE_PATH={CACHE}/kafkajs/node_modules", "node", f"unseen/javascript/{name}.js")),
    **unseen("java", compile_java, lambda name: ("java", *jvm.SMALL, "-cp", f"{BUILT}/classes:{CACHE}/kafka-libs/*", name)),
    **unseen("go", compile_go, lambda name: (BUILT / "go", name)),
}
