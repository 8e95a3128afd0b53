#!/usr/bin/env python3
"""dist/kubernetes.yaml on Kubernetes, under the transactions and the judges of exactly_once.py.

    tests/kubernetes/machine.sh target/interop/venv/bin/python tests/interop/stateful_set.py

It is deployed, loses a pod, and the volume of the pod that has begun the quorum. It is updated to an image that cannot be pulled,
while a node is down, and with slow starts. It scales from 3 to 5 and back. That machine has no other network, so
exactly_once.py must have downloaded its Go modules before.
"""

import json
import os
import subprocess
import time
from pathlib import Path

import exactly_once
import history
from harness import ROOT, Cluster, eventually, run, run_main


def kubeconfig():
    # Only machine.sh sets WORK, so this reaches no cluster of the user.
    return "--kubeconfig", Path(os.environ["WORK"], "kubeconfig")


def kubectl(line, **options):
    return run("kubectl", *kubeconfig(), *line.split(), **options).decode()


class StatefulSet(Cluster):
    name, bootstrap = "kraft", "kraft:9092"
    target = ("--bootstrap-server", bootstrap)

    def open(self):
        on_machine = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        for number in range(6):
            folder = Path(os.environ["WORK"], f"volume-{number}")
            (folder / "lost+found").mkdir(parents=True, mode=0o700)
            spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(folder)},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [on_machine]}}}
            volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": folder.name}, "spec": spec}
            kubectl("apply --filename -", input=json.dumps(volume).encode())
        self.change("apply --filename dist/kubernetes.yaml", 3)

    def close(self):
        kubectl("delete statefulset kraft --ignore-not-found --cascade=foreground")

    def logs(self):
        print(kubectl("get events")[-4000:], kubectl("get pods"))
        return sorted(Path("/var/log/pods").glob("*/*/*.log"))

    def change(self, line, pods):
        began = time.monotonic()
        kubectl(line, cwd=ROOT)
        eventually(f"{pods} pods are ready", lambda: are_ready(pods), 240, 1)
        print(f"kubectl {line}: {time.monotonic() - began:.0f} s", flush=True)

    def ask(self, line):
        return json.loads(self.kraft(*line.split(), "--output=json"))

    def voters(self):
        return {it["directory_id"] for it in self.ask("quorum replicas") if it["status"] != "observer"}


def are_ready(count):
    wanted, *pods = json.loads(kubectl("get statefulsets,pods --output json"))["items"]
    return len(pods) == count and all(
        it["spec"]["containers"][0]["image"] == wanted["spec"]["template"]["spec"]["containers"][0]["image"]
        and any(state["ready"] for state in it["status"].get("containerStatuses", [])) for it in pods)


def running():
    """The ids of the pods whose nodes run, and have not been told to stop."""
    pods = json.loads(kubectl("get pods --output json"))["items"]
    return {it["metadata"]["uid"] for it in pods if "deletionTimestamp" not in it["metadata"]
            and any("running" in state["state"] for state in it["status"].get("containerStatuses", []))}


def roll(patience_s):
    """The exit code of the script for updates, during which two nodes must always run."""
    environment = os.environ | {"PATIENCE": str(patience_s)}
    with subprocess.Popen([ROOT / "dist/kubernetes-roll.sh", *kubeconfig()], env=environment) as script:
        try:
            while script.poll() is None:
                assert len(running()) >= 2, "a second node has stopped"
                time.sleep(0.5)
        finally:
            script.kill()
    return script.returncode


def update():
    before = running()
    kubectl("set image statefulset/kraft kraft=kraft.invalid/missing")
    assert roll(20) == 1 and len(running() & before) == 2
    kubectl("set image statefulset/kraft kraft=kraft-kafka")
    assert roll(240) == 0 and len(running() & before) == 2

    # Without a machine kraft-0 stays down. A RollingUpdate would begin with kraft-2.
    kubectl("cordon machine")
    kubectl("delete pod kraft-0")
    before = running()
    kubectl("set image statefulset/kraft kraft=kraft-kafka:next")
    run("kubectl", *kubeconfig(), "set", "env", "statefulset/kraft", "CUSTOM_INIT_SCRIPT=sleep 8")
    assert roll(20) == 1 and running() == before
    kubectl("uncordon machine")
    assert roll(240) == 0 and are_ready(3) and not running() & before


def operate(kafka):
    voters = kafka.voters()
    kafka.change("delete pod kraft-1", 3)
    assert kafka.voters() == voters and len(voters) == 3

    kafka.change("delete persistentvolumeclaim/data-kraft-0 pod/kraft-0", 3)
    assert len(kafka.voters()) == 3 and len(kafka.voters() & voters) == 2

    update()

    kafka.change("scale statefulset kraft --replicas 5", 5)
    kafka.kraft("balance")
    assert {node for it in kafka.ask("partitions list --internal")["partitions"] for node in it["isr"]} == set(range(5))
    kafka.kraft("brokers", "drain", 3, 4)
    kafka.change("scale statefulset kraft --replicas 3", 3)
    for node in (3, 4):
        kafka.kraft("brokers", "remove", node)
    kafka.kraft("health")
    assert kubectl("get pods --output jsonpath={..restartCount}") == "0 0 0"


def main():
    with history.Recorder() as recorder, StatefulSet() as kafka:
        for topic in ("in", "out"):
            kafka.kraft("topics", "create", topic, "--partitions", exactly_once.PARTITIONS)
        exactly_once.under_load(kafka, recorder, operate)


if __name__ == "__main__":
    run_main(main)
