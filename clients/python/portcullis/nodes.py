"""The endpoints of a client: the configured ones, called seeds, and the core nodes that they name."""

import json
import random
import re
import ssl
import tempfile
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from .transport import Endpoint

MEMBERS_MAX = 32
LEARN_EVERY_SECONDS = 10.0
PROBE_EVERY_SECONDS = 5.0
FILE_BYTES_MAX = 256 << 10
ADDRESS = re.compile(r"([A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\]):[0-9]{1,5}")


class Nodes:
    """Threads may share one. A learned node is called only once it has accepted a connection."""

    def __init__(self, addresses: Sequence[str], tls: ssl.SSLContext, *, discover: bool, file: Path | None) -> None:
        if not addresses:
            raise ValueError("at least one endpoint is needed")
        self._seeds = [Endpoint(address, tls) for address in addresses]
        self._tls, self._discover, self._file = tls, discover, file
        self._learned: dict[str, Endpoint] = {}
        self._reachable: list[Endpoint] = []
        self._ask_at = self._probe_at = time.monotonic()
        self._learning, self._probing = threading.Lock(), threading.Lock()
        if discover:
            self._learned = self._open(self._load())

    def usable(self) -> list[Endpoint]:
        learned = self._learned
        return self._seeds + [node for node in self._reachable if node.address in learned]

    def after(self, endpoint: Endpoint, end: float, *, is_down: bool = False) -> Endpoint:
        """The endpoint to try next. Before starting over at the first seed, it looks for learned nodes until `end`.

        A learned node that `is_down` is dropped, and all are probed at once, since the others may be down too.
        """
        if is_down:
            with self._probing:
                self._reachable = [node for node in self._reachable if node is not endpoint]
        if endpoint not in self.usable()[:-1]:
            self._probe(end)
        usable = self.usable()
        return usable[(usable.index(endpoint) + 1) % len(usable) if endpoint in usable else 0]

    def wants_members(self) -> bool:
        return self._discover and time.monotonic() >= self._ask_at

    def learn(self, members: str | None) -> None:
        """Takes the header of a successful answer. Ports and nodes that are cut off send none."""
        with self._learning:
            self._ask_at = time.monotonic() + LEARN_EVERY_SECONDS
            learned = self._open(members.split(",")) if members else self._learned
            if learned.keys() != self._learned.keys():
                self._learned, self._probe_at = learned, time.monotonic()
                self._save()

    def _open(self, addresses: Sequence[str]) -> dict[str, Endpoint]:
        """Leaves out seeds and malformed addresses. The others are reached in the same way as the first seed."""
        scheme, seeds = "https" if self._seeds[0].tls else "http", {(seed.host, seed.port) for seed in self._seeds}
        nodes = {}
        for address in filter(ADDRESS.fullmatch, addresses[:MEMBERS_MAX]):
            with suppress(ValueError):
                node = Endpoint(f"{scheme}://{address}", self._tls)
                if (node.host, node.port) not in seeds:
                    nodes[node.address] = self._learned.get(node.address, node)
        return nodes

    def _probe(self, end: float) -> None:
        """Connects to all learned nodes at once, so that many unreachable ones take no longer than one."""
        with self._probing:
            nodes, now = list(self._learned.values()), time.monotonic()
            if not nodes or now < self._probe_at or now >= end:
                return
            # Clients fall back on different nodes.
            random.shuffle(nodes)
            with ThreadPoolExecutor(len(nodes)) as pool:
                found = list(pool.map(lambda node: node.is_reachable(end - now), nodes))
            self._reachable = [node for node, is_reachable in zip(nodes, found, strict=True) if is_reachable]
            self._probe_at = time.monotonic() + PROBE_EVERY_SECONDS

    def _seed_addresses(self) -> list[str]:
        return sorted({seed.address for seed in self._seeds})

    def _load(self) -> list[str]:
        """The file is valid only for the seeds that it was written for: others may be those of another cluster."""
        if self._file is None:
            return []
        with suppress(OSError, ValueError, LookupError, TypeError, RecursionError), self._file.open("rb") as file:
            saved = json.loads(file.read(FILE_BYTES_MAX))
            if saved["seeds"] == self._seed_addresses():
                return [address for address in saved["members"] if isinstance(address, str)]
        return []

    def _save(self) -> None:
        """The file is only a cache, so a failure to write it is ignored."""
        if self._file is None:
            return
        members = [address.partition("://")[2] for address in self._learned]
        with suppress(OSError), tempfile.TemporaryDirectory(prefix=".members-", dir=self._file.parent) as folder:
            draft = Path(folder, "members")
            draft.write_text(json.dumps({"seeds": self._seed_addresses(), "members": members}) + "\n")
            draft.replace(self._file)
