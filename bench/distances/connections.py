"""Connections that stay open between calls, as the portal's do. The Python client itself opens one for each attempt."""

import copy
import http.client
import select
import ssl
import threading
from collections.abc import Callable

from portcullis import Client, Json
from portcullis.transport import CONNECT_SECONDS, Endpoint, Failure


class KeptConnection(http.client.HTTPSConnection):
    """Outlasts the `connect` and `close` around each attempt."""

    def connect(self) -> None:
        if self.sock is None:
            super().connect()

    def close(self) -> None:
        """Only `discard` closes it."""

    def discard(self) -> None:
        super().close()

    def is_open(self) -> bool:
        """An idle connection has something to read only if the node has closed it."""
        return self.sock is not None and not select.select([self.sock], [], [], 0)[0]


class KeptEndpoint(Endpoint):
    """Gives each attempt an idle connection, or a new one if all are in use."""

    def __init__(self, address: str, tls: ssl.SSLContext) -> None:
        super().__init__(address, tls)
        self.idle: list[KeptConnection] = []
        self.lock, self.attempt = threading.Lock(), threading.local()

    def connection(self, seconds: float) -> KeptConnection:
        taken = self.take_idle()
        if taken is None:
            taken = KeptConnection(self.host, self.port, timeout=min(seconds, CONNECT_SECONDS), context=self.tls)
        self.attempt.connection = taken
        return taken

    def take_idle(self) -> KeptConnection | None:
        with self.lock:
            while self.idle:
                if (connection := self.idle.pop()).is_open():
                    return connection
                connection.discard()
        return None

    def post(
        self,
        path: str,
        body: bytes,
        headers: dict[str, str],
        seconds: float,
        learn: Callable[[str | None], None] | None = None,
    ) -> Json | Failure:
        result = super().post(path, body, headers, seconds, learn)
        if isinstance(result, Failure):
            # A late answer must not reach the next call.
            self.attempt.connection.discard()
        else:
            with self.lock:
                self.idle.append(self.attempt.connection)
        return result


def keeping_connections(client: Client) -> Client:
    """A copy of a client of one node, with the same session. Make it in the process that uses it."""
    (seed,) = client._nodes.usable()
    if seed.tls is None:
        raise ValueError(f"{seed.address}: only connections with TLS are kept")
    kept = copy.copy(client)
    kept._nodes, kept._current = copy.copy(client._nodes), KeptEndpoint(seed.address, seed.tls)
    kept._nodes._seeds = [kept._current]
    return kept
