"""Consumers at the ends of a log, and when they are stopped."""

import fcntl
import signal
import subprocess
import termios

from harness import KraftUp, eventually
from harness.protocol import Connection
from shell import Shell, case, numbers
from transaction import transact


def member(kraft, lines, *words, **options):
    """A consumer that has printed so many lines."""
    words = words or ("consume", kraft.name, "-g", kraft.name, "--from-beginning")
    process = kraft.start(*words, **options)
    assert all(process.stdout.readline() for _ in range(lines))
    return process


@case
def a_group_behind_the_start_of_the_log_goes_on_there(kraft):
    topic = kraft.topic(10)
    kraft("consume", topic, "-g", topic, "--from-beginning", "-n", 2)
    kraft("topics", "trim", topic, "--before", 5)
    assert kraft("consume", topic, "-g", topic, "--from-beginning", "-e") == numbers(6, 10)
    assert "offset 2 is not in the log" in kraft.said
    assert "begins at 5 and ends at 10" in kraft.refusal("consume", topic, "-p", 0, "-o", 2, "-e")


@case
def a_commit_passes_markers_and_aborted_records(kraft):
    topic = kraft.topic()
    transact(kraft.cluster.bootstrap, topic, ["a"], "commit")
    assert kraft("consume", topic, "-g", topic, "--from-beginning", "-e") == "a\n"
    assert kraft.group() == ("Empty", [2])
    transact(kraft.cluster.bootstrap, topic, ["b"], "abort")
    assert kraft("consume", topic, "-g", topic, "-e", "--isolation-level", "read_committed") == ""
    assert kraft.group() == ("Empty", [4])


@case
def each_signal_commits_and_leaves(kraft):
    topic = kraft.topic()
    for count, (number, code) in enumerate([(signal.SIGINT, 0), (signal.SIGTERM, 143), (signal.SIGHUP, 129)], 1):
        kraft("produce", topic, stdin="a\n")
        consumer = member(kraft, 1, preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))
        consumer.send_signal(number)
        assert (consumer.wait(60), kraft.group()) == (code, ("Empty", [count]))


@case
def nohup_keeps_a_consumer(kraft):
    topic = kraft.topic(1)
    consumer = member(kraft, 1, "consume", topic, "--from-beginning", "-n", 2,
                      preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
    consumer.send_signal(signal.SIGHUP)
    kraft("produce", topic, stdin="2\n")
    assert (consumer.stdout.read(), consumer.wait(60)) == (b"2\n", 0)


@case
def a_closed_or_full_pipe_commits_no_more_than_was_written(kraft):
    kraft.topic(100_000)
    consumer = member(kraft, 1)
    consumer.stdout.close()
    assert consumer.wait(60) == 0
    state, [first] = kraft.group()
    assert state == "Empty" and first < 30_000

    consumer = member(kraft, 0)
    eventually("the pipe fills", lambda: fcntl.ioctl(consumer.stdout, termios.FIONREAD, bytes(4)) != bytes(4))
    consumer.terminate()
    assert consumer.wait(60) == 143
    state, [second] = kraft.group()
    assert state == "Empty" and consumer.stdout.read().decode().startswith(numbers(first + 1, second))


@case
def a_closed_pipe_ends_the_consumer_of_a_quiet_topic(kraft):
    kraft.topic(1)
    consumer = member(kraft, 1)
    consumer.stdout.close()
    assert (consumer.wait(60), kraft.group()) == (0, ("Empty", [1]))


@case
def a_second_signal_does_not_wait_for_the_brokers(outer):
    with KraftUp("--combined", 1) as cluster:
        kraft = Shell(cluster, outer.dir, "paused")
        kraft.topic(1)
        consumer = member(kraft, 1)
        kraft("pause", 1)
        eventually("it ends", lambda: consumer.send_signal(signal.SIGINT) or consumer.poll() is not None, 20, 0.3)
        kraft("resume")
        assert consumer.returncode == 130


@case
def a_member_that_waits_for_others_leaves_at_a_signal(kraft):
    kraft.topic(1)
    frozen = member(kraft, 1)
    frozen.send_signal(signal.SIGSTOP)
    try:
        def members():
            return {it["id"] for it in kraft.json("groups", "describe", kraft.name)[0]["members"]}
        before, waiting = members(), member(kraft, 0)
        eventually("it joins", lambda: members() - before)
        waiting.terminate()
        assert waiting.wait(60) == 143 and members() <= before
    finally:
        frozen.kill()
        frozen.wait()


@case
def a_share_group_ends_before_an_open_transaction(kraft):
    topic = kraft.topic(2)
    transact(kraft.cluster.bootstrap, topic, ["open"], "open")
    kraft("configs", "alter", "group", topic, "--set", "share.isolation.level=read_committed")
    assert kraft("consume", topic, "--share", topic, "--from-beginning", "-e") == "1\n2\n"


@case
def a_new_share_group_begins_at_an_offset(kraft):
    topic = kraft.topic(10)
    assert kraft("consume", topic, "--share", topic, "-o", 7, "-e") == numbers(8, 10)
    kraft("topics", "alter", topic, "-p", 2)
    eventually("the partition", lambda: kraft.attempt("produce", topic, "-p", 1)[0] == 0)
    advice = eventually("advice", lambda: kraft.attempt("consume", topic, "--share", f"{topic}b", "-o", 8, "-e")[2])
    kraft(*advice.split("'kraft ")[1].split("'")[0].split())
    assert kraft("consume", topic, "--share", f"{topic}b", "-e") == numbers(9, 10)


@case
def a_topic_or_partition_that_is_named_twice_is_read_once(kraft):
    topic = kraft.topic(2)
    assert kraft("consume", topic, topic, "-p", 0, "-p", 0, "--from-beginning", "-e", "-f", r"%s\x1e") == "1\x1e2\x1e"


@case
def times_have_zones_seconds_and_units(kraft):
    topic = kraft.topic(0, "-c", "retention.ms=-1")
    kraft("produce", topic, "--json", stdin='{"value": "old", "timestamp_ms": 1600000000000}\n'
          '{"value": "new", "timestamp_ms": 1700000000000}\n{"value": "now"}')
    for time in ["1650000000", "1650000000000", "2023-11-14T23:00:00+01:00"]:
        assert kraft("consume", topic, "-o", f"@{time}", "-e") == "new\nnow\n"
    kraft("groups", "reset-offsets", topic, "--topic", topic, "--to-datetime", "1d", "--create")
    assert kraft.group() == ("Empty", [2])


@case
def a_pattern_of_the_consumer_protocol_gets_internal_topics(kraft):
    kraft("consume", kraft.topic(1), "-g", f"{kraft.name}b", "-n", 0)
    request = {"groupId": kraft.name, "memberId": "m", "memberEpoch": 0, "rebalanceTimeoutMs": 60_000,
               "subscribedTopicRegex": "__consumer.*", "topicPartitions": []}

    def is_assigned(server):
        with Connection(server) as connection:
            assignment = connection.call("ConsumerGroupHeartbeat", 1, request)["assignment"]
        return assignment and assignment["topicPartitions"]
    eventually("an assignment", lambda: any(map(is_assigned, kraft.cluster.bootstrap.split(","))), 30)
    assert {it["topic"] for it in kraft.json("groups", "describe", kraft.name)[0]["partitions"]} == {"__consumer_offsets"}


@case
def a_streams_group_shows_its_members_and_tasks(kraft):
    topic = kraft.topic()
    request = {"groupId": topic, "memberId": "m", "memberEpoch": 0, "rebalanceTimeoutMs": 60_000, "processId": "p",
               "topology": {"epoch": 0, "subtopologies": [{"subtopologyId": "0", "sourceTopics": [topic]}]},
               "activeTasks": [], "standbyTasks": [], "warmupTasks": []}

    def has_tasks(server):
        with Connection(server) as connection:
            connection.call("FindCoordinator", 1, {"key": topic})
            return connection.call("StreamsGroupHeartbeat", 0, request)["activeTasks"]
    eventually("tasks", lambda: any(map(has_tasks, kraft.cluster.bootstrap.split(","))), 30)
    [group] = kraft.json("groups", "describe", topic)
    assert [(it["id"], it["tasks"]["active"]) for it in group["members"]] == [("m", ["0_0"])]
    assert [(it["topic"], it["member"]) for it in group["partitions"]] == [(topic, "m")]
    assert "0_0" in kraft("groups", "describe", topic)


@case
def a_producer_writes_what_it_has_read_before_a_signal(kraft):
    topic = kraft.topic()
    producer = kraft.start("produce", topic, "--linger-ms", 600_000, stdin=subprocess.PIPE)
    # More than pipes and buffers hold, so the first lines have been read.
    producer.stdin.write(b"first\n" + b"x" * 4_000_000)
    producer.stdin.flush()
    producer.terminate()
    assert (producer.wait(60), kraft.all(topic)) == (143, "first\n")
