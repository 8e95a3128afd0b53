"""Hosts as network namespaces on a bridge. This process is on the bridge, too, and is the host of the clients."""

import os
import subprocess
import sys

CLIENTS = 0
DOMAIN = "cluster.test"
# No interface has this hardware address, so packets to it vanish without an error.
NOWHERE = "02:00:00:00:00:ff"


def isolate():
    """Runs this script again in namespaces of its own. Its network, its mounts and its processes end with it."""
    if os.environ.get("KRAFT_TEST_ISOLATED") and os.getpid() == 1:
        return
    namespaces = ["--map-root-user", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    environment = os.environ | {"KRAFT_TEST_ISOLATED": "1", "PATH": os.environ["PATH"] + ":/usr/sbin"}
    os.execvpe("unshare", ["unshare", *namespaces, sys.executable, *sys.argv], environment)


def name(host):
    return f"kraft-{host}.{DOMAIN}"


def on(host):
    """The words before a command that runs on this host."""
    return [] if host == CLIENTS else ["nsenter", f"--net=/run/netns/host{host}"]


def ip(host, command):
    subprocess.run([*on(host), "ip", *command.split()], check=True)


class Network:
    def __init__(self, hosts):
        self.addresses = {host: f"10.77.0.{10 + host}" for host in [CLIENTS, *hosts]}
        self.cuts = []
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
        self.write_names()
        subprocess.run(["mount", "--bind", "/run/hosts", "/etc/hosts"], check=True)
        ip(CLIENTS, "link add name eth0 type bridge")
        for host in hosts:
            ip(CLIENTS, f"netns add host{host}")
            ip(CLIENTS, f"link add name port{host} type veth peer name eth0 netns host{host}")
            ip(CLIENTS, f"link set port{host} master eth0 up")
        for host, address in self.addresses.items():
            ip(host, f"address add {address}/24 dev eth0")
            ip(host, "link set eth0 mtu 1400 up")
            ip(host, "link set lo up")

    def write_names(self):
        """In place, so that running processes see the change."""
        with open("/run/hosts", "w") as names:
            names.write("127.0.0.1 localhost\n")
            names.writelines(f"{address} {name(host)}\n" for host, address in self.addresses.items())

    def cut(self, senders, receivers):
        """Drops the packets of one direction."""
        for sender in senders:
            for receiver in receivers:
                neighbour = f"{self.addresses[receiver]} dev eth0"
                ip(sender, f"neighbour replace {neighbour} lladdr {NOWHERE} nud permanent")
                self.cuts.append((sender, neighbour))

    def heal(self):
        while self.cuts:
            sender, neighbour = self.cuts.pop()
            ip(sender, f"neighbour delete {neighbour}")

    def unplug(self, host):
        """Removes the host's address. Its connections stay open at their other ends."""
        ip(host, "address flush dev eth0")

    def plug_in_elsewhere(self, host):
        self.addresses[host] = f"10.77.0.{100 + host}"
        ip(host, f"address add {self.addresses[host]}/24 dev eth0")
        self.write_names()
