#!/usr/bin/env python3
"""Controllers that start as in dist/kubernetes.yaml, without Kubernetes: they begin one quorum, and rejoin it on empty disks.

Environment: KRAFT.
"""

import json
import shutil
import subprocess

from harness import KRAFT, Kraft, eventually, run_main, until, write_properties


class Pods(Kraft):
    def format(self, node, *_):
        keys = self.properties(node) | {"controller.quorum.bootstrap.servers": self.servers("CONTROLLER", self.controllers)}
        del keys["controller.quorum.voters"]
        write_properties(self.config(node), keys)

    def command(self, node):
        return [*super().command(node), "--from-environment"]

    def voters(self):
        asked = [KRAFT, "quorum", "replicas", "--output=json", "--bootstrap-controller", self.servers("CONTROLLER", self.ids)]
        replicas = json.loads(subprocess.run(asked, capture_output=True, check=False).stdout or "[]")
        return {it["directory_id"] for it in replicas if it["status"] != "observer" and it["lag"] == 0}

    def await_voters(self, before):
        """Until there are three, and not those of `before`."""
        return eventually("three voters", lambda: (now := self.voters()) != before and len(now) == 3 and now)


def main():
    with Pods({"controller.quorum.auto.join.enable": "true"}, controllers=[1, 2, 3], brokers=[1, 2, 3]) as pods:
        voters = pods.await_voters(None)
        eventually("three brokers", lambda: all("Kafka Server started" in pods.log(it) for it in pods.ids))
        pods.kraft("topics", "create", "orders", "--replication-factor=3")
        pods.kraft("produce", "orders", input=b"kept\n")

        for node in pods.ids:
            pods.kill(node)
        shutil.rmtree(pods.data(1))
        pods.start(1)
        eventually("it asks the others", lambda: pods.log(1).count("whether the cluster is new") == 2)
        assert not until((pods.data(1) / "meta.properties").exists, 2), "silence does not show that a cluster is new"
        pods.start(2)
        pods.start(3)
        after = pods.await_voters(voters)
        assert len(after & voters) == 2
        assert pods.kraft("consume", "orders", "--from-beginning", "--exit-at-end") == "kept\n"

        pods.kill(2)
        shutil.rmtree(pods.data(2))
        pods.start(2)
        assert len(pods.await_voters(after) & after) == 2
        print("controllers with empty disks have rejoined")


if __name__ == "__main__":
    run_main(main)
