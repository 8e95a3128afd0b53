#!/usr/bin/env python3
"""Administers Apache Kafka 2.8 with ZooKeeper and 3.9 and 4.4 with KRaft, with logins by SCRAM and with ACLs: older_kafka.py [VERSION]

Needs Java and Maven. Environment: KRAFT (the program, by default target/release/kraft).
"""

import json
import sys

from harness import ApacheKafka3, NewestKafka, eventually, run_main, write_properties
from harness.protocol import Connection
from round_trip import round_trip
from shell import Shell, numbers
from zookeeper import OldKafka

LOGINS = "SASL_PLAINTEXT"
MECHANISMS = {"admin": "SCRAM-SHA-512", "ann": "SCRAM-SHA-256"}
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
# The brokers reach each other without a login, as the first two users are added.
SETTINGS = {
    "super.users": "User:ANONYMOUS;User:admin",
    "sasl.enabled.mechanisms": ",".join(MECHANISMS.values()),
    **{f"listener.name.sasl_plaintext.{name.lower()}.sasl.jaas.config": SCRAM for name in MECHANISMS.values()},
    "min.insync.replicas": 2,
    "offsets.topic.replication.factor": 2,
    "offsets.topic.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
}


class User(Shell):
    """Runs commands with the login of the user `name`."""

    def attempt(self, *words, **options):
        line = " ".join(map(str, words)).split()
        return super().attempt(*line, "--command-config", self.dir / f"{self.name}.conf", **options)

    def health(self):
        code, out, said = self.attempt("health -o json --waive unchecked-quorum,unchecked-topics,unchecked-defaults,unchecked-moves,unchecked-disks")
        assert code in (0, 3), said
        health = json.loads(out)
        assert health["healthy"] == (code == 0), health
        return health

    def finding(self, among, kind):
        return next((finding for finding in self.health()[among] if finding["kind"] == kind), None)


def log_in(cluster, name):
    password, mechanism = f"password-of-{name}", MECHANISMS[name]
    cluster.kraft("users", "add", name, "--mechanism", mechanism.lower(), input=f"{password}\n".encode())
    write_properties(cluster.dir / f"{name}.conf", {
        "bootstrap.servers": cluster.servers(LOGINS, cluster.brokers), "security.protocol": LOGINS,
        "sasl.mechanism": mechanism, "sasl.username": name, "sasl.password": password})
    user = User(cluster, cluster.dir, name)
    for broker in cluster.brokers:
        address = cluster.address(broker, LOGINS)
        eventually(f"{name} logs in at {address}", lambda address=address: user.attempt("topics list -b", address)[0] == 0)
    return user


def the_system_is_known_without_a_permission(users, is_old):
    expected = {"vendor": "apache-kafka", "has_zookeeper": is_old, "caps_min_isr": not is_old, "has_elr": False, "shows_isr": True}
    for user in users:
        assert user.health()["system"] == expected, user.health()
    quorum = users[0].finding("hints", "unchecked-quorum")
    assert "ZooKeeper" in quorum["what"] if is_old else quorum is None, quorum
    assert "cannot log in" in users[0].refusal("topics list -X sasl.password=wrong")


def a_topic_below_the_brokers_minimum_is_named(admin, is_old):
    effect = "refuse every write" if is_old else "counts as 1"
    for options in ["-r 1 --dry-run", ""]:
        admin("topics create lonely", options)
        assert effect in admin.said, admin.said
    admin("topics create sound -r 2")
    assert not admin.said, admin.said
    admin("wait lonely sound")

    code, _, said = admin.attempt("produce lonely --timeout-ms 3000" if is_old else "produce lonely", stdin="a\n")
    assert (code == 1 and "NOT_ENOUGH_REPLICAS" in said) if is_old else code == 0, said
    named = eventually("health names the topic", lambda: admin.finding("problems", "too-few-replicas"))
    assert named["partitions"] == ["lonely/0"] and not admin.health()["healthy"], named

    answers = admin.json("durability lonely sound")["answers"]
    assert sorted(topic for answer in answers for topic in answer["topics"]) == ["lonely", "sound"][is_old:], answers
    assert {answer["rules"] for answer in answers} == {"kafka-without-elr"}, answers
    assert "eligible.leader.replicas.version" not in json.dumps(answers), answers
    assert admin.attempt("durability lonely --now")[0] == (3 if is_old else 0)
    if is_old:
        for line in ["durability lonely", "durability lonely sound --survive 0"]:
            assert "no verdict for topic 'lonely'" in admin.refusal(line)

    admin("topics alter sound --set min.insync.replicas=3 --dry-run")
    assert ("refuse every write" if is_old else "counts as 2") in admin.said, admin.said
    admin("topics alter lonely --delete min.insync.replicas --dry-run")
    assert effect in admin.said, admin.said
    admin("topics alter lonely --replication-factor 2")
    admin("produce lonely", stdin="b\n")
    eventually("the advice has helped", lambda: admin.health()["healthy"])


def commit(cluster, group, offset):
    """No command commits an offset outside of the log."""
    request = {"groupId": group, "topics": [{"name": "orders", "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]}

    def is_stored_by(broker):
        with Connection(cluster.address(broker, "PLAINTEXT")) as connection:
            return connection.call("OffsetCommit", 7, request)["topics"][0]["partitions"][0]["errorCode"] == 0

    eventually(f"{group} has its offset", lambda: any(map(is_stored_by, cluster.brokers)))


def lag_tells_of_groups_in_trouble(admin):
    admin("topics create orders -p 2 -r 2")
    admin("produce orders -p 0", stdin=numbers(1, 10))
    admin("consume orders -g fine --from-beginning -n 7")
    for group, offset in [("ahead", 500), ("late", 1)]:
        commit(admin.cluster, group, offset)
    admin("topics trim orders -p 0 --before 4")

    def lags(command):
        return {group["group"]: (group["lag"], group["lag_is_complete"], [(one["kind"], one["offsets"]) for one in group["anomalies"]])
                for group in admin.json("groups", command)}

    expected = {"fine": (3, True, []), "ahead": (None, False, [("beyond-end", 490)]), "late": (9, True, [("below-start", 3)])}
    assert lags("list") == lags("describe") == expected, lags("list")
    admin("produce orders -p 1", stdin=numbers(1, 5))
    assert lags("list")["late"] == (9, False, [("below-start", 3), ("no-commit", 5)]), lags("list")


def records_are_found_and_copied(admin, is_old):
    admin("topics create letters -p 2 -r 2")
    admin("produce letters -K =", stdin="".join(f'k{it}={{"id":{it},"error":"{"timeout" if it % 2 else "invalid"}"}}\n' for it in range(10)))
    assert admin("consume letters -e --where id=7 -f %k") == "k7"
    assert len(admin("consume letters --sort time --grep invalid").split()) == 5
    replay = "copy letters replayed --where error=timeout --group replay --create"
    assert [admin.json(replay, more)["matched"] for more in ["--dry-run", "", ""]] == [5, 5, 0]
    assert sorted(admin("consume letters -e --where error=timeout -f %p%T%k%v\\n").split()) == sorted(
        admin("consume replayed --from-beginning -e -f %p%T%k%v\\n").split())
    partitions = admin.json("topics describe letters")[0]["partitions"]
    assert sum(it["end"] - it["start"] for it in partitions) == 10 and all((it["last_write_ms"] is None) == is_old for it in partitions)
    admin("produce letters -p 0", stdin="late\n")
    assert [it["lag_ms"] > 0 for it in admin.json("groups describe replay")[0]["partitions"]] == [True, False]
    assert len(admin.json("groups delete-offsets replay --topic letters")) == 2
    admin("topics delete letters replayed")


def acls_hold_for_a_login(admin, ann):
    assert "TOPIC_AUTHORIZATION_FAILED" in ann.refusal("consume orders --from-beginning -e")
    admin("acls allow ann read --topic orders --group late")
    eventually("ann may read", lambda: ann.attempt("consume orders -p 1 --from-beginning -e")[1] == numbers(1, 5))
    # Everybody may describe the cluster, and so list all groups.
    lags = {"ahead": None, "fine": None, "late": 9}
    eventually("ann has the lag of her group alone", lambda: {group["group"]: group["lag"] for group in ann.json("groups list")} == lags)
    assert "AUTHORIZATION_FAILED" in ann.refusal("produce orders", stdin="a\n")
    assert ann.health()["healthy"] and "DescribeConfigs" in ann.finding("hints", "unchecked-topics")["next"]


def users_of(cluster):
    nobody = Shell(cluster, cluster.dir, "nobody")
    eventually("the brokers take a topic", lambda: nobody.attempt("topics", "create", "t", "-r2", "--dry-run", *cluster.target)[0] == 0)
    return [log_in(cluster, name) for name in MECHANISMS]


def administer(cluster, is_old):
    with cluster:
        admin, ann = users_of(cluster)
        cluster.target = ["-b", cluster.servers(LOGINS, cluster.brokers), "--command-config", cluster.dir / "admin.conf"]
        the_system_is_known_without_a_permission([admin, ann], is_old)
        round_trip(cluster)
        admin("topics delete orders 007 null")
        admin("acls remove --user ann")
        eventually("the topics are gone", lambda: admin.json("topics list") == [])
        a_topic_below_the_brokers_minimum_is_named(admin, is_old)
        lag_tells_of_groups_in_trouble(admin)
        acls_hold_for_a_login(admin, ann)
        records_are_found_and_copied(admin, is_old)


def main():
    versions = sys.argv[1:] or ["2.8", "3.9", "4.4"]
    assert set(versions) <= {"2.8", "3.9", "4.4"}, __doc__
    if "2.8" in versions:
        settings = SETTINGS | {"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}
        administer(OldKafka("2.8.2", settings, listeners=["PLAINTEXT", LOGINS]), is_old=True)
    settings = SETTINGS | {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                           "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{LOGINS}:{LOGINS}"}
    shape = {"brokers": [1, 2], "listeners": ["PLAINTEXT", LOGINS, "CONTROLLER"]}
    if "3.9" in versions:
        administer(ApacheKafka3(settings, **shape), is_old=False)
    if "4.4" in versions:
        with NewestKafka(settings, **shape) as cluster:
            records_are_found_and_copied(users_of(cluster)[0], is_old=False)
    print(f"{len(versions)} passed, 0 failed")


if __name__ == "__main__":
    run_main(main)
