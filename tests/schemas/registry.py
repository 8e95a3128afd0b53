"""A foreign schema registry: it wants a login, and has one schema, under an id that the cluster's own registry uses too."""

import base64
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

LOGIN = "ann:p@ss"
SCHEMA = json.dumps({"type": "record", "name": "Foreign", "fields": [{"name": "count", "type": "int"}]})
ANSWERS = {"/schemas/ids/1": {"schema": SCHEMA},
           "/subjects/foreign-value/versions/latest": {"subject": "foreign-value", "version": 1, "id": 1, "schema": SCHEMA}}


class Registry(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"http://{LOGIN.replace('@', '%40')}@{self.address}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        status, answer = 200, ANSWERS.get(self.path.partition("?")[0])
        if self.headers.get("Authorization") != f"Basic {base64.b64encode(LOGIN.encode()).decode()}":
            status, answer = 401, {"error_code": 401, "message": "who are you?"}
        elif not answer:
            status, answer = 404, {"error_code": 40403, "message": "not found"}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *_):
        pass
