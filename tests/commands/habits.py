"""Names, options and places as other tools have them."""

import json
import subprocess

from harness import KRAFT, KraftUp, eventually, free_port
from shell import Shell, case, numbers
from transaction import transact


@case
def a_partition_has_three_spellings_and_a_topic_comes_first(kraft):
    topic = kraft.name
    kraft("topics", "create", "--topic", topic, "-p", 3, "-c", "retention.ms=1d", "-b", kraft.cluster.bootstrap, env={})
    assert "retention.ms=86400000" in kraft("topics", "describe", topic) and topic in kraft("topics", "ls")
    kraft("topics", "create", f"{topic}-2", "-p", 1)

    def chosen(name):
        resets = kraft.json("groups", "reset-offsets", topic, "--topic", name, "--to-earliest", "--create", "--dry-run")
        return [(it["topic"], it["partition"]) for it in resets]
    for name in [f"{topic}/1", f"{topic}:1", f"{topic}-1"]:
        assert chosen(name) == [(topic, 1)]
        assert [it["partition"] for it in kraft.json("partitions", "list", name)["partitions"]] == [1]
    assert chosen(f"{topic}:0,2") == [(topic, 0), (topic, 2)]
    assert chosen(f"{topic}-2") == [(f"{topic}-2", 0)]
    assert "no partition 3" in kraft.refusal("groups", "reset-offsets", topic, "--topic", f"{topic}:3", "--to-latest")


@case
def the_brokers_of_a_clients_file_count_before_the_local_cluster(kraft):
    topic = kraft.topic()
    for command in [["topics", "list"], ["kafka-topics", "--list"]]:
        text = f"bootstrap.servers={kraft.cluster.bootstrap}\n"
        assert topic in kraft(*command, "--command-config", "/dev/stdin", stdin=text, env={})
        other = kraft.file("other", "bootstrap.servers=127.0.0.1:1\ndefault.api.timeout.ms=500\n")
        assert "127.0.0.1:1" in kraft.refusal(*command, "--command-config", other)


@case
def a_local_cluster_is_found_from_below_and_keeps_the_port_of_its_page(kraft):
    port, below = free_port(), kraft.dir / "src/main"
    below.mkdir(parents=True)
    try:
        kraft("up", "-d", "--combined", 1, "--port", 0, "--ui-port", port, "--topic", "orders", env={})
        assert "orders" in kraft("topics", "list", env={}, cwd=below)
        assert "it is HTTP" in kraft.refusal("topics", "list", "-b", f"127.0.0.1:{port}")
        kraft("down", env={}, cwd=below)
        page = kraft.json("up", "-d", env={})["page"]
    finally:
        kraft("down", "--delete", env={})
    assert page.endswith(f":{port}") and not (kraft.dir / ".kraft").exists()


@case
def a_roll_passes_a_node_that_was_removed(kraft):
    kraft("run", "sh", "-ec", f"{KRAFT} add broker; {KRAFT} remove 4; {KRAFT} roll")


@case
def a_topic_with_one_replica_moves_and_grows_while_it_is_written(outer):
    with KraftUp("--combined", 3) as cluster:
        kraft = Shell(cluster, outer.dir, "single")
        topic = kraft.topic(100_000, "-r", 1)
        [leader] = kraft.json("partitions", "list", topic)["partitions"][0]["replicas"]
        move = kraft.start("partitions", "move", f"{topic}-0", "--to", leader % 3 + 1, "--throttle", "1kB")
        eventually("the move", lambda: kraft.json("partitions", "list", "--moving")["partitions"])
        kraft("produce", topic, stdin="100001\n")
        move.terminate()
        assert move.wait(60) == 1 and "min.insync.replicas=1" not in kraft("topics", "describe", topic)
        kraft("brokers", "drain", leader)
        kraft("brokers", "drain", leader, "--end")
        kraft("topics", "alter", topic, "-r", 3)
        [partition] = kraft.json("partitions", "list", topic)["partitions"]
        assert (len(partition["isr"]), partition["min_isr"]) == (3, 2)
        assert kraft.all(topic) == numbers(1, 100_001)


@case
def a_dump_decodes_the_records_that_kraft_writes(outer):
    with KraftUp("--combined", 1) as cluster:
        kraft = Shell(cluster, outer.dir, "dumped")
        transact(cluster.bootstrap, kraft.topic(), ["a"], "abort")
        kraft("consume", "dumped", "-g", "readers", "--from-beginning", "-e")
        kraft("consume", "dumped", "--share", "workers", "--from-beginning", "-e")

        def values(log):
            dumps = [kraft("log", "dump", it.name, "--records", "-o", "json", cwd=it.parent)
                     for it in cluster.dir.rglob(f"{log}-*/*.log") if it.stat().st_size]
            return "\n".join(it["value"] for line in "".join(dumps).splitlines() for it in json.loads(line)["records"])
        assert values("dumped") == "a\nABORT, coordinator epoch 0"
        for log, words in [("__consumer_offsets", ['"readers"', '"workers"', "offset: 2"]), ("__transaction_state", ["Prepare(Abort)"])]:
            text = values(log)
            assert all(it in text for it in words) and "unreadable" not in text and "\0" not in text, text


@case
def a_key_of_kerberos_can_be_changed_without_effect(kraft):
    key = "sasl.kerberos.min.time.before.relogin"
    kraft("configs", "alter", "broker", 1, "--set", f"{key}=58000")
    eventually("the value", lambda: "58000" in kraft("configs", "describe", "broker", 1))


@case
def run_takes_a_command_without_dashes(kraft):
    done = subprocess.run([KRAFT, "run", "--combined", "1", "echo", "--keep", "--", "-x"], capture_output=True, check=True)
    assert done.stdout == b"--keep -- -x\n"
