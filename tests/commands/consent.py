"""Deletions at a terminal, on the live page, and through the admin API of Redpanda."""

import json
import os
import pty
import re
import subprocess
import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

from harness import KRAFT, eventually
from shell import case


def at_terminal(kraft, answers, line):
    """Returns the exit code of a line of bash, and the topics for which it has asked."""
    keyboard, terminal = pty.openpty()
    # The first terminal that the leader of a session opens becomes its /dev/tty.
    words = ["bash", "-c", f"exec <>{os.ttyname(terminal)}; kraft() {{ \"$0\" \"$@\"; }}; {line}", KRAFT]
    with subprocess.Popen(words, stderr=terminal, stdout=subprocess.DEVNULL, start_new_session=True, **kraft.options()) as command:
        os.close(terminal)
        shown = ""
        for count, answer in enumerate(answers, 1):
            while shown.count("[y/N") < count:
                shown += os.read(keyboard, 4096).decode()
            os.write(keyboard, f"{answer}\n".encode())
        code = command.wait(120)
    os.close(keyboard)
    return code, re.findall(r"delete topic (\S+),", shown)


def refusal_of_page(page, topic, action):
    [token] = re.findall(r'"kraft-token" content="(.*?)"', urllib.request.urlopen(f"{page}/").read().decode())
    headers = {"x-kraft-token": token, "content-type": "application/json"}
    try:
        urllib.request.urlopen(urllib.request.Request(f"{page}/topics/{topic}", json.dumps(action).encode(), headers))
    except urllib.error.HTTPError as error:
        return error.read().decode()
    return None


def confirming(kraft):
    """Returns the variables of a user whose profile `prod` asks before it destroys."""
    env = {"XDG_CONFIG_HOME": str(kraft.dir), "KRAFT_CLUSTER": "prod"}
    kraft("clusters", "add", "prod", "-b", kraft.cluster.bootstrap, "--confirm", env=env)
    return env


@case
def apply_asks_for_each_deletion_at_a_terminal(kraft):
    a, b, c, d = (kraft.topic(suffix=f".{name}") for name in "abcd")
    kraft.file("k.yaml", f"topics: []\nowns: {{topics: {kraft.name}.*}}")
    apply = "kraft apply k.yaml --delete topics"

    def has(*topics):
        def own():
            return [topic["name"] for topic in kraft.json("topics", "list") if topic["name"].startswith(f"{kraft.name}.")]
        eventually(f"the topics are {topics}", lambda: all(own() == list(topics) for _ in range(5)))

    has(a, b, c, d)
    assert at_terminal(kraft, ["y", "quit"], apply) == (1, [a, b])
    assert at_terminal(kraft, ["quit"], f"set -o pipefail; {apply} </dev/null 2>&1 | cat") == (1, [a])
    assert at_terminal(kraft, ["y", "\x04"], "cat k.yaml | kraft apply - --delete topics") == (1, [a, b])
    has(a, b, c, d)
    assert at_terminal(kraft, ["", "what", "n", "all"], apply) == (0, [a, b, b, c])
    has(a, b)
    assert at_terminal(kraft, [], f"{apply} --yes") == (0, [])
    has()


@case
def the_page_of_a_confirming_cluster_destroys_only_with_yes(kraft):
    topic, env = kraft.topic(1), confirming(kraft)

    def refusals(*options):
        with kraft.start("ui", "--port", 0, *options, env=env, stderr=subprocess.DEVNULL) as ui:
            try:
                page = ui.stdout.readline().decode().split()[0].rstrip("/")
                for action in [{"configure": {"key": "retention.ms", "value": "200d"}}, {"configure": {"key": "retention.ms", "value": "1"}},
                               {"trim": {"before": "end"}}, "delete"]:
                    said = refusal_of_page(page, topic, action)
                    yield "needs --yes" if "needs --yes" in (said or "") else said
            finally:
                ui.terminate()

    assert (found := list(refusals())) == [None, *["needs --yes"] * 3], found
    assert (found := list(refusals("--yes"))) == [None] * 4, found


@case
def rpk_replaces_a_password_only_with_yes(kraft):
    written = []

    class AdminApi(BaseHTTPRequestHandler):
        def answer(self, body):
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            self.answer(b'["ann"]')

        def do_POST(self):
            written.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["username"])
            self.answer(b"{}")

        def log_message(self, *_):
            pass

    env = {"XDG_CONFIG_HOME": confirming(kraft)["XDG_CONFIG_HOME"]}
    with HTTPServer(("127.0.0.1", 0), AdminApi) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        create = ["rpk", "security", "user", "create", "-p", "secret", "-X", f"brokers={kraft.cluster.bootstrap}",
                  "-X", f"admin.hosts=127.0.0.1:{server.server_port}"]
        try:
            assert "needs --yes" in kraft.refusal(*create, "ann", env=env)
            kraft(*create, "bob", env=env)
            kraft(*create, "ann", "--yes", env=env)
        finally:
            server.shutdown()
    assert written == ["bob", "ann"]


@case
def the_page_of_kraft_up_does_not_change_a_protected_cluster(outer):
    home = {"XDG_CONFIG_HOME": str(outer.dir)}
    outer("up", "--detach", "--port", 0, "--ui-port", 0, "--combined", 1, "--topic", "orders", env=home)
    try:
        status = outer.json("status", env=home)
        page = status["page"].rstrip("/")
        outer("clusters", "add", "prod", "-b", status["bootstrap"][0], "--confirm", env=home)
        assert "'kraft ui'" in refusal_of_page(page, "orders", "delete")
        outer("clusters", "remove", "prod", env=home)
        assert refusal_of_page(page, "orders", "delete") is None
    finally:
        outer("down", env=home)
