"""A stand-in for a schema registry. It stores texts as they come, and checks nothing."""

import base64
import json
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

LOGIN = "ann:p@ss"


class Registry(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.schemas, self.subjects, self.lock = [], {}, threading.Lock()
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"http://{LOGIN.replace('@', '%40')}@{self.address}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def entry(self, subject, version):
        number = self.subjects[subject][version - 1]
        return {**self.schemas[number - 1], "subject": subject, "version": version, "id": number, "guid": str(uuid.UUID(int=number))}

    def answer(self, method, path, body):
        """Raises LookupError or ValueError for what it lacks."""
        schema = {"schemaType": body.get("schemaType") or "AVRO", "schema": body.get("schema"), "references": body.get("references") or []}
        match method, *path:
            case "GET", "subjects":
                return list(self.subjects)
            case "GET", "subjects", subject, "versions":
                return list(range(1, len(self.subjects[subject]) + 1))
            case "GET", "subjects", subject, "versions", version:
                return self.entry(subject, len(self.subjects[subject]) if version == "latest" else int(version))
            case "GET", "schemas", kind, number:
                return self.schemas[(int(number) if kind == "ids" else uuid.UUID(number).int) - 1]
            case "GET", "config":
                return {"compatibilityLevel": "FULL"}
            case "POST", "subjects", subject, *more:
                if more:
                    self.schemas += [schema] * (schema not in self.schemas)
                    versions = self.subjects.setdefault(subject, [])
                    versions += {self.schemas.index(schema) + 1} - set(versions)
                return self.entry(subject, self.subjects[subject].index(self.schemas.index(schema) + 1) + 1)
            case "DELETE", "subjects", subject:
                return list(range(1, len(self.subjects.pop(subject)) + 1))
        raise LookupError


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        path = [unquote(it) for it in self.path.partition("?")[0].strip("/").split("/")]
        status, answer = 401, {"error_code": 401, "message": "who are you?"}
        if self.headers.get("Authorization") == f"Basic {base64.b64encode(LOGIN.encode()).decode()}":
            try:
                with self.server.lock:
                    status, answer = 200, self.server.answer(self.command, path, body)
            except (LookupError, ValueError):
                status, answer = 404, {"error_code": 40403, "message": "not found"}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    do_GET = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass
