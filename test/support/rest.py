"""A client of http-port."""

import json
from http.client import HTTPConnection, HTTPSConnection

from support.server import PATIENCE


class Rest:
    """It keeps its connection while the server does. `response` is the last one."""

    def __init__(self, port, token="secret", context=None):
        kind, settings = (HTTPSConnection, {"context": context}) if context else (HTTPConnection, {})
        self.connection = kind("127.0.0.1", port, timeout=30 * PATIENCE, **settings)
        self.token, self.response = token, None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.response:
            self.response.close()
        self.connection.close()

    def send(self, path, body=None, method=None, **headers):
        """A list or a dictionary is sent as JSON. A header that is None is left out."""
        headers = {"Authorization": f"Bearer {self.token}", **headers}
        self.connection.request(method or ("GET" if body is None else "POST"), path,
                                json.dumps(body).encode() if isinstance(body, (list, dict)) else body,
                                {name.replace("_", "-"): value for name, value in headers.items() if value is not None})

    def receive(self):
        """The status, and the body: decoded if it is JSON, and as a file if it is a stream."""
        response = self.response = self.connection.getresponse()
        kind = response.getheader("Content-Type")
        body = response if kind == "text/event-stream" else response.read()
        return response.status, json.loads(body) if body and kind == "application/json" else body

    def ask(self, *arguments, **settings):
        self.send(*arguments, **settings)
        return self.receive()

    def status(self, *arguments, **settings):
        return self.ask(*arguments, **settings)[0]
