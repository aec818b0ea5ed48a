"""One attempt at one endpoint, and what its failure means for the next."""

import http.client
import ipaddress
import json
import ssl
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from urllib.parse import urlsplit

from .answers import Json
from .errors import PortcullisError, Unavailable, error_class

ANSWER_BYTES_MAX = 32 << 20
CONNECT_SECONDS = 2.0
# On a request it asks for the addresses of the core nodes, and on a successful answer it lists them.
MEMBERS = "portcullis-members"
# The node gives up first, so that its own error is heard.
MARGIN_SECONDS = 0.5
# After these the node may have made the change.
UNSETTLED_CODES = ("deadline", "internal", "outcome-unknown", "request-too-old")


@dataclass(frozen=True)
class Failure:
    error: PortcullisError
    maybe_done: bool
    wait: float = 0.0
    # A node or portal sent the error, so it explains more than a failed connection.
    answered: bool = False


def is_loopback(host: str) -> bool:
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


class Endpoint:
    """A node or portal: HOST:PORT, or a URL without a path."""

    def __init__(self, address: str, tls: ssl.SSLContext) -> None:
        url = urlsplit(address if "://" in address else f"https://{address}")
        self.address, self.host, self.port = address, url.hostname or "", url.port
        if not self.host or url.path.strip("/") or url.query or url.username:
            raise ValueError("an endpoint must be HOST:PORT or https://HOST[:PORT]")
        if url.scheme != "https" and not (url.scheme == "http" and is_loopback(self.host)):
            raise ValueError(f"{address}: only a loopback address may be used without HTTPS")
        self.tls = tls if url.scheme == "https" else None

    def connection(self, seconds: float) -> http.client.HTTPConnection:
        timeout = min(seconds, CONNECT_SECONDS)
        if self.tls is None:
            return http.client.HTTPConnection(self.host, self.port or 80, timeout=timeout)
        return http.client.HTTPSConnection(self.host, self.port or 443, timeout=timeout, context=self.tls)

    def is_reachable(self, seconds: float) -> bool:
        """Whether it accepts a connection, with a certificate that we trust."""
        try:
            with closing(self.connection(seconds)) as connection:
                connection.connect()
        except (OSError, UnicodeError):
            return False
        return True

    def post(
        self,
        path: str,
        body: bytes,
        headers: dict[str, str],
        seconds: float,
        learn: Callable[[str | None], None] | None = None,
    ) -> Json | Failure:
        """Uses a new connection, so that a failure to connect proves that nothing was sent. `learn` gets the nodes."""
        connection, is_sent = self.connection(seconds), False
        deadline = str(max(1, int(seconds * 1000)))
        headers = headers | {"content-type": "application/json", "portcullis-deadline-ms": deadline}
        if learn:
            headers[MEMBERS] = "1"
        try:
            with closing(connection):
                connection.connect()
                connection.sock.settimeout(seconds + MARGIN_SECONDS)
                is_sent = True
                connection.request("POST", f"/v1/{path}", body, headers)
                with connection.getresponse() as response:
                    if learn and response.status == 200:
                        learn(response.getheader(MEMBERS))
                    return self.read(response.status, response.read(ANSWER_BYTES_MAX))
        except (OSError, http.client.HTTPException) as error:
            is_tls = isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError)
            return Failure(Unavailable("tls" if is_tls else "unavailable", f"{self.address}: {error}"), is_sent)

    def read(self, status: int, body: bytes) -> Json | Failure:
        try:
            document = json.loads(body)
        except ValueError:
            document = None
        if isinstance(document, dict) and status == 200:
            return document
        if not isinstance(document, dict) or not isinstance(document.get("code"), str):
            # A proxy's page, or an answer that was cut short.
            kind = Unavailable if status == 200 else error_class(status)
            error = kind("unreadable", f"{self.address} answered {status} without a document of the API")
            return Failure(error, maybe_done=status < 400 or status >= 500)
        error = error_class(status)(document["code"], document.get("detail", ""), document.get("field"))
        maybe_done = document.get("outcome") == "unknown" or error.code in UNSETTLED_CODES
        return Failure(error, maybe_done, wait=document.get("retry_ms", 0) / 1000, answered=True)
