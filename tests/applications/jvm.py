"""The applications' jars, the compiler, and Java processes."""

import contextlib
import pathlib
import shutil
import subprocess

from harness import ROOT, kafka_libraries, run

HERE = pathlib.Path(__file__).resolve().parent
WORK = ROOT / "target/applications"
KAFKA = "4.3.1"
LOGGER = "org.slf4j:slf4j-simple:1.7.36"
SMALL = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# `path` and `classfile` are about other people's jars.
LINT = ["-Xlint:all,-path,-classfile", "-Werror"]


def jars(name, *artifacts):
    """The jars of these artifacts (GROUP:ARTIFACT:VERSION) and of their dependencies, from Maven Central."""
    form = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
    dependencies = "".join(form.format(*it.split(":")) for it in artifacts)
    text = ("<project><modelVersion>4.0.0</modelVersion><groupId>kraft</groupId><artifactId>jars</artifactId>"
            f"<version>1</version><dependencies>{dependencies}</dependencies></project>\n")
    folder = WORK / "jars" / name
    pom, complete = folder / "pom.xml", folder / "complete"
    if not complete.exists() or pom.read_text() != text:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        pom.write_text(text)
        run("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={folder}", timeout=1800)
        complete.touch()
    return sorted(folder.glob("*.jar"))


def more_of_kafka(*patterns):
    """Jars that the other tests do not need."""
    artifacts = [f"org.apache.kafka:{it}:{KAFKA}" for it in ["connect-file", "connect-mirror", "kafka-shell"]]
    return [jar for jar in jars("kafka", *artifacts, LOGGER) if jar.name.startswith(patterns)]


def kafka():
    """Apache Kafka with its tools, Connect and Streams, and a logger that prints."""
    quiet = sorted(kafka_libraries().glob("*.jar"))
    return [jar for jar in quiet if not jar.name.startswith("slf4j-nop")] + more_of_kafka("slf4j-simple")


def class_path(libraries):
    return ":".join(map(str, [*libraries, "classes"]))


def javac(libraries, *names):
    """Compiles files of `java` into the current directory. A warning is an error."""
    files = [HERE / "java" / f"{name}.java" for name in ["Recipe", *names]]
    options = [*(f"-J{it}" for it in SMALL), *LINT, "-proc:none", "-parameters", "-d", "classes"]
    run("javac", *options, "-cp", class_path(libraries), *files, timeout=600)


def java(libraries, *arguments, options=()):
    """The command for a class, which is the first of the arguments."""
    times = ["-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss"]
    return ["java", *SMALL, "-Xmx384m", *times, *options, "-cp", class_path(libraries), *map(str, arguments)]


@contextlib.contextmanager
def running(name, command, **options):
    """A process that ends with the block. Its output is in NAME.log."""
    with open(f"{name}.log", "a") as log:
        process = subprocess.Popen(command, **{"stdout": log, "stderr": log, **options})
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def finish(name, command):
    """Runs a program that judges itself, and prints its verdicts."""
    with running(name, command) as process:
        code = process.wait(timeout=1200)
    lines = pathlib.Path(f"{name}.log").read_text(errors="replace").splitlines()
    for line in lines:
        if line.startswith(("ok: ", "lacking: ", "FAILED: ")):
            print(f"  {line[:400]}")
    assert code == 0, f"{name} ended with {code}: see {name}.log"
