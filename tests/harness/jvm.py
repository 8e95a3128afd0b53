"""Apache Kafka's jars, and Java programs that use them."""

from pathlib import Path

from .paths import CACHE, ROOT
from .processes import run


def kafka_libraries(version: str = "") -> Path:
    """The directory with Apache Kafka's broker, clients, console tools and Kafka Streams, from Maven Central.

    Without a `version` they have that of the pom."""
    libraries = CACHE / f"kafka-libs{version}"
    options = [f"-Dkafka.version={version}"] if version else []
    if not list(libraries.glob("kafka-streams-*.jar")):
        run("mvn", "-q", "-B", "-f", ROOT / "tests/interop/java/pom.xml", "dependency:copy-dependencies",
            f"-DoutputDirectory={libraries}", *options, timeout=900)
    return libraries


def java(*arguments: object, heap: str = "256m", classes: Path | None = None, version: str = "") -> list[str]:
    """The command of a JVM with Kafka's jars. It compiles little, because it does not run long."""
    path = f"{classes}:{kafka_libraries(version)}/*" if classes else f"{kafka_libraries(version)}/*"
    return ["java", f"-Xmx{heap}", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, *map(str, arguments)]


def compiled(source: Path, *options: str, heap: str = "256m") -> list[str]:
    """Compiles a program of one file, and returns its command. `options` are for the JVM."""
    classes = CACHE / "classes" / source.stem
    run("javac", "-d", classes, "-cp", f"{kafka_libraries()}/*", source)
    return java(*options, source.stem, heap=heap, classes=classes)
