"""Writes the stories as a user's project in each language, with the cells of the table as their code.

After each step a test calls `check`, which sends the step, the cluster's directory and the cell's result to features.py, and waits."""

import os
import shutil
import subprocess
from abc import ABC, abstractmethod
from pathlib import Path

from stories import FAIL, MODULE, RUN, STORIES, TEST, VALUES, Story

KITS = Path(__file__).resolve().parent.parent
WORK = KITS.parent / "target/kits"


class Language(ABC):
    column: str
    page: str
    #: The language of its blocks in the page.
    fence: str
    failure: str
    cluster = "kafka"
    separator = ";\n"

    def __init__(self, cells: dict[str, list[str]], work: Path) -> None:
        """cells: the pieces of code in each row of its column."""
        self.cells, self.work = cells, work

    @abstractmethod
    def build(self) -> None:
        """Writes and compiles all stories."""

    @abstractmethod
    def command(self, story: Story) -> list[str]:
        """Runs one story."""

    @abstractmethod
    def examples(self, files: list[str]) -> list[str]:
        """Runs the examples of the page."""

    def check(self, step: str, value: str) -> str:
        return f'check("{step}", kafka, {value})'

    def start(self, story: Story) -> str:
        return self.cells[story.scope][0].replace("...", ", ".join(self.cells[it][0] for it in story.options))

    def body(self, story: Story) -> str:
        lines = []
        for step in story.steps:
            calls = [f"{self.cluster}.{code}" for code in self.cells.get(step, [])]
            if step == FAIL:
                lines.append(self.failure)
            elif step in VALUES:
                lines.append(self.check(step, *calls))
            else:
                lines += [*calls, self.check(step, '""')]
        return "".join(line + self.separator for line in lines)

    def write(self, name: str, text: str) -> None:
        (self.work / name).parent.mkdir(parents=True, exist_ok=True)
        (self.work / name).write_text(text)

    def run(self, *command: str | Path) -> None:
        subprocess.run(command, cwd=self.work, check=True)


class Python(Language):
    column, page, fence, failure, separator = "Python", "pytest.md", "python", 'assert False, "on purpose"', "\n    "
    HEAD = """import os, socket, pytest
from kraft_kafka.plugin import shared_kafka
def check(step, kafka, value):
    with socket.create_connection(("127.0.0.1", os.environ["CHECKS"])) as checks:
        checks.sendall(f"{step}\\n{kafka.dir}\\n{value}".encode())
        checks.shutdown(socket.SHUT_WR)
        checks.recv(1)
"""

    def build(self) -> None:
        for story in STORIES:
            start = self.start(story) if story.scope == TEST else f"kafka = {self.start(story)}"
            tests = [f"\ndef test_{number}(kafka):\n    {self.body(story)}pass\n" for number in story.tests]
            if story.scope == RUN:
                self.write(f"{story.name}/conftest.py", self.HEAD + start)
                for number, test in enumerate(tests):
                    self.write(f"{story.name}/test_{number}.py", self.HEAD + test)
            else:
                self.write(f"{story.name}/test_story.py", self.HEAD + start + "".join(tests))

    def command(self, story: Story) -> list[str]:
        return self.examples([story.name])

    def examples(self, files: list[str]) -> list[str]:
        return [str(WORK / "venv/bin/pytest"), "-q", "--tb=short", "-p", "no:cacheprovider", *files]


class Node(Language):
    column, page, fence, failure, cluster = "Node.js", "node.md", "js", "throw new Error('on purpose')", "await kafka"
    HEAD = """import { once } from 'node:events'
import { connect } from 'node:net'
import { after, test } from 'node:test'
import { Kafka } from 'kraft-kafka'
const check = (step, kafka, value) =>
  once(connect(process.env.CHECKS, '127.0.0.1').end(`${step}\\n${kafka.dir}\\n${JSON.stringify(value)}`).resume(), 'close')
"""

    def check(self, step: str, value: str) -> str:
        return f"await {super().check(step, value)}"

    def build(self) -> None:
        self.write("package.json", "{}")
        # A copy has only the files that a package would have.
        self.run("npm", "install", "--silent", "--no-audit", "--no-fund", "--install-links", KITS / "node", "kafkajs@2.2.4")
        for story in STORIES:
            text, use = f"{self.HEAD}const body = async kafka => {{\n{self.body(story)}}}\n", self.start(story)
            if story.scope != TEST:
                text, use = f"{text}const kafka = await {use}\nafter(() => kafka.stop())\n", self.cells[MODULE][1]
            self.write(f"{story.name}.mjs", text + "".join(f"test('{number}', () => {use})\n" for number in story.tests))

    def command(self, story: Story) -> list[str]:
        return ["node", f"{story.name}.mjs"]

    def examples(self, files: list[str]) -> list[str]:
        return ["node", "--test", *files]


class Go(Language):
    column, page, fence, failure = "Go", "go.md", "go", 't.Fatal("on purpose")'
    HEAD = """package stories
import ("fmt"; "io"; "net"; "os"; "testing"; "time"; . "github.com/kraft-rs/kraft/kits/go")
func check(step string, kafka *Cluster, value any) {
    checks, _ := net.Dial("tcp", "127.0.0.1:" + os.Getenv("CHECKS"))
    fmt.Fprintf(checks, "%s\\n%s\\n%v", step, kafka.Dir, value)
    checks.(*net.TCPConn).CloseWrite()
    io.ReadAll(checks)
}
"""

    def build(self) -> None:
        self.write("go.mod", (KITS / "go/clienttest/go.mod").read_text().replace("=> ../", f'=> "{KITS}/go"'))
        shutil.copy(KITS / "go/clienttest/go.sum", self.work)
        text, main = self.HEAD, ""
        for story in STORIES:
            start = self.start(story)
            if story.scope == MODULE:
                main += f'if os.Args[1] == "{self.command(story)[1]}" {{ {start} }}\n'
                start = self.cells[MODULE][1]
            for number in story.tests:
                text += f"func Test_{story.name}_{number}(t *testing.T) {{\nkafka := {start}\n_ = kafka\n{self.body(story)}}}\n"
        self.write("stories/stories_test.go", f"{text}func TestMain(m *testing.M) {{\n{main}m.Run()\n}}\n")
        self.run("go", "test", "-c", "./stories")

    def command(self, story: Story) -> list[str]:
        return ["./stories.test", f"-test.run=_{story.name}_"]

    def examples(self, files: list[str]) -> list[str]:
        return ["go", "test", "-count=1", *files]


class Java(Language):
    column, page, fence, failure = "Java", "kits.md", "java", 'throw new AssertionError("on purpose")'
    LIBRARIES = ("org.junit.platform:junit-platform-console-standalone:1.11.4", "org.apache.kafka:kafka-clients:4.3.1",
                 "org.slf4j:slf4j-api:1.7.36")
    CLASS_PATH = f"classes:{WORK}/jars/*"
    HEAD = """import static kraft.test.Which.*;
import java.nio.file.Path;
import java.time.Duration;
import kraft.test.*;
import org.junit.jupiter.api.Test;
class Story {
    void check(String step, Kafka kafka, Object value) throws Exception {
        try (var checks = new java.net.Socket("127.0.0.1", Integer.parseInt(System.getenv("CHECKS")))) {
            checks.getOutputStream().write((step + "\\n" + kafka.dir() + "\\n" + value).getBytes());
            checks.shutdownOutput();
            checks.getInputStream().read();
        }
    }
}
"""

    def classes(self, story: Story) -> dict[str, str]:
        on_class, on_test = ("", self.start(story)) if story.scope == TEST else (self.start(story), "@Test")
        tests = [f"{on_test} void test{it}(Kafka kafka) throws Exception {{\n{self.body(story)}}}\n" for it in story.tests]
        bodies = enumerate(tests if story.scope == RUN else ["".join(tests)])
        return {f"{story.name}{it}": f"{on_class} class {story.name}{it} extends Story {{\n{body}}}\n" for it, body in bodies}

    def build(self) -> None:
        for library in self.LIBRARIES:
            if not (WORK / "jars" / f"{'-'.join(library.split(':')[1:])}.jar").exists():
                self.run("mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy",
                         f"-Dartifact={library}", f"-DoutputDirectory={WORK}/jars")
        self.write("Story.java", self.HEAD + "".join(text for story in STORIES for text in self.classes(story).values()))
        sources = [*(KITS / "java/src/main/java/kraft/test").glob("*.java"), *self.work.glob("*.java")]
        self.run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", self.CLASS_PATH, "-d", "classes", *sources)

    def command(self, story: Story) -> list[str]:
        return self.examples(list(self.classes(story)))

    def examples(self, files: list[str]) -> list[str]:
        return ["java", "-XX:TieredStopAtLevel=1", "-cp", self.CLASS_PATH, "org.junit.platform.console.ConsoleLauncher",
                "execute", "--fail-if-no-tests", *(f"--select-class={Path(it).stem}" for it in files)]


class Rust(Language):
    column, page, fence, failure = "Rust", "kits.md", "rust", 'panic!("on purpose")'
    CARGO = ("cargo", "test", "--quiet", f"--target-dir={WORK}/rust")
    HEAD = """#![allow(warnings)]
use std::{io::{Read, Write}, net, time::Duration};
use kraft_kafka::{Kafka, Shared, Which::*};
fn check(step: &str, value: String, kafka: &Kafka) {
    let mut checks = net::TcpStream::connect(format!("127.0.0.1:{}", std::env::var("CHECKS").unwrap())).unwrap();
    write!(checks, "{step}\\n{}\\n{value}", kafka.dir().display());
    checks.shutdown(net::Shutdown::Write);
    checks.read(&mut [0]);
}
"""

    def check(self, step: str, value: str) -> str:
        return f'check("{step}", format!("{{:?}}", {value}), &kafka)'

    def build(self) -> None:
        # .ci/run compiles with Clippy, which is not for generated code.
        os.environ.pop("RUSTC_WORKSPACE_WRAPPER", None)
        self.write("Cargo.toml", f'package = {{ name = "stories", edition = "2024" }}\nworkspace = {{}}\n'
                                 f'dev-dependencies.kraft-kafka.path = "{KITS}/rust"\nprofile.dev.debug = false\n')
        shutil.copy(KITS.parent / "Cargo.lock", self.work)
        text = self.HEAD
        for story in STORIES:
            start = self.start(story)
            if story.scope == MODULE:
                text += f"static {story.name}: Shared = {start};\n"
                start = f"{story.name}.{self.cells[MODULE][1]}"
            for number in story.tests:
                text += f"#[test] fn {story.name}_{number}() {{\nlet mut kafka = {start};\n{self.body(story)}}}\n"
        self.write("tests/stories.rs", text)
        self.run(*self.CARGO, "--no-run")

    def command(self, story: Story) -> list[str]:
        return [*self.CARGO, "--test=stories", "--", f"{story.name}_", f"--test-threads={1 if story.scope == RUN else 2}"]

    def examples(self, files: list[str]) -> list[str]:
        return [*self.CARGO, *(f"--test={Path(it).stem}" for it in files)]


LANGUAGES = {"python": Python, "java": Java, "go": Go, "node": Node, "rust": Rust}
