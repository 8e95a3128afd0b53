"""Apache Kafka's tools, all in one JVM inside this process."""

import pathlib
import subprocess
import sys

import jpype
from harness import kafka_libraries

CLASSES = {
    "kafka-topics": "org.apache.kafka.tools.TopicCommand",
    "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "kafka-configs": "kafka.admin.ConfigCommand",
    "kafka-acls": "org.apache.kafka.tools.AclCommand",
    "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
    "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
}
# Kafka's scripts log warnings to standard error, too. Those of the clients depend on timing.
LOG_LEVELS = {"defaultLogLevel": "error", "log.org.apache.kafka.tools": "warn"}


def logger():
    jar = pathlib.Path(sys.prefix) / "slf4j-simple-1.7.36.jar"
    if not jar.exists():
        subprocess.run(["mvn", "-q", "-B", "dependency:copy", "-Dartifact=org.slf4j:slf4j-simple:1.7.36",
                        f"-DoutputDirectory={jar.parent}"], check=True)
    return jar


class Tools:
    def __init__(self):
        jars = [logger(), *(it for it in kafka_libraries().glob("*.jar") if not it.name.startswith("slf4j-nop"))]
        levels = [f"-Dorg.slf4j.simpleLogger.{key}={level}" for key, level in LOG_LEVELS.items()]
        jpype.startJVM("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Dfile.encoding=UTF-8", *levels,
                       classpath=list(map(str, jars)), interrupt=False)
        self.io, self.system = jpype.JPackage("java").io, jpype.JClass("java.lang.System")
        self.streams = self.io.ByteArrayOutputStream(), self.io.ByteArrayOutputStream()
        self.system.setOut(self.io.PrintStream(self.streams[0], True))
        self.system.setErr(self.io.PrintStream(self.streams[1], True))
        self.hooks, self.result = [], None
        exits = jpype.JClass("org.apache.kafka.common.utils.Exit")
        exits.setExitProcedure(self.exit)
        exits.setShutdownHookAdder(lambda _, hook: self.hooks.append(hook))

    def end(self, code):
        """Does what the end of a JVM does. What the tool prints afterwards does not count."""
        if self.result is None:
            while self.hooks:
                self.hooks.pop().run()
            self.result = *(bytes(it.toByteArray()) for it in self.streams), int(code)

    def exit(self, code, _message):
        self.end(code)
        raise jpype.JClass("java.lang.Error")("the tool has ended")

    def run(self, words, stdin):
        """Standard output, standard error and the exit code."""
        name, *arguments = words[1:] if words[0] == "kafka-run-class" else [CLASSES[words[0]], *words[1:]]
        self.result = None
        for stream in self.streams:
            stream.reset()
        self.system.setIn(self.io.ByteArrayInputStream(stdin))
        try:
            jpype.JClass(name).main(arguments)
            self.end(0)
        except jpype.JException as error:
            error.printStackTrace()
            self.end(1)
        return self.result
