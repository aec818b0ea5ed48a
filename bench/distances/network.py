"""Test hosts in network namespaces, joined by links with delay and loss.

Each host has one TUN device. A forwarder holds every IP packet for its link's delay, or drops it, so TCP sees both.
That needs no netem in the kernel.
"""

import ctypes
import fcntl
import heapq
import multiprocessing
import os
import random
import select
import socket
import struct
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

REGIONS = ("east", "central", "west")
# Round trips in milliseconds, in the order of REGIONS.
BETWEEN_REGIONS = ((0, 20, 70), (20, 0, 50), (70, 50, 0))
# A port's link loses packets if its round trip is at least this long.
FAR_MS = 150
# A packet that leaves the forwarder later than this counts as late.
LATE_SECONDS = 0.005

CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
LIBC = ctypes.CDLL(None, use_errno=True)


@dataclass(frozen=True)
class Site:
    """A core node's place in a region, or a port's at the end of a link to that region."""

    number: int
    region: int
    link_ms: int = 0
    loss: float = 0.0

    @property
    def address(self) -> str:
        return f"10.77.0.{self.number}"

    @property
    def port_code(self) -> str:
        return str(3000 + self.number)

    def round_trip_ms(self, other: "Site") -> int:
        return self.link_ms + BETWEEN_REGIONS[self.region][other.region] + other.link_ms

    @property
    def quorum_ms(self) -> int:
        """The round trip to the nearest majority of the core nodes."""
        return sorted(self.round_trip_ms(core) for core in CORE)[len(CORE) // 2]


CORE = tuple(Site(number=region + 1, region=region) for region in range(len(REGIONS)))


def port_sites(count: int, distances: Sequence[int], loss: float) -> list[Site]:
    """Takes the distances in turn, and gives the ports of one distance different regions."""
    sites = []
    for index in range(count):
        turn, at = divmod(index, len(distances))
        link_ms = distances[at]
        sites.append(Site(len(CORE) + 1 + index, (turn + at) % len(REGIONS), link_ms, loss * (link_ms >= FAR_MS)))
    return sites


@dataclass(frozen=True, order=True)
class Flight:
    """A packet on its way."""

    due: float
    serial: int
    to: int
    packet: bytes


class Links:
    """Decides when each packet arrives, if at all. Each direction of each pair of sites draws its own losses."""

    def __init__(self, sites: Sequence[Site], seed: int) -> None:
        self.sites = {socket.inet_aton(site.address): site for site in sites}
        self.draws = {
            (a.number, b.number): random.Random(f"{seed} {a.number} {b.number}") for a in sites for b in sites
        }
        self.flights: list[Flight] = []
        self.sent = self.lost = 0

    def send(self, source: Site, packet: bytes, now: float) -> None:
        target = self.sites.get(packet[16:20])
        if target is None or packet[0] >> 4 != 4:
            return
        self.sent += 1
        if self.draws[source.number, target.number].random() >= (1 - source.loss) * (1 - target.loss):
            self.lost += 1
            return
        heapq.heappush(
            self.flights, Flight(now + source.round_trip_ms(target) / 2000, self.sent, target.number, packet)
        )

    def arrivals(self, now: float) -> Iterator[Flight]:
        while self.flights and self.flights[0].due <= now:
            yield heapq.heappop(self.flights)


def succeed(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def current_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextmanager
def returning() -> Iterator[None]:
    """Puts this thread back into its network namespace afterwards."""
    home = current_namespace()
    try:
        yield
    finally:
        succeed(LIBC.setns(home, CLONE_NEWNET))
        os.close(home)


@dataclass(frozen=True)
class Host:
    """A site's network namespace and its device, as descriptors that forked processes inherit."""

    site: Site
    namespace: int
    device: int

    @staticmethod
    def create(site: Site) -> "Host":
        with returning():
            succeed(LIBC.unshare(CLONE_NEWNET))
            device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
            fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"line", IFF_TUN | IFF_NO_PI))
            commands = f"link set lo up\naddress add {site.address}/24 dev line\nlink set line txqueuelen 10000 up\n"
            subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
            return Host(site, current_namespace(), device)

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Meanwhile this thread is on the host. Threads and processes that it starts stay there."""
        with returning():
            succeed(LIBC.setns(self.namespace, CLONE_NEWNET))
            yield


@dataclass(frozen=True)
class Packets:
    sent: int
    lost: int
    late: int

    def since(self, before: "Packets") -> "Packets":
        return Packets(self.sent - before.sent, self.lost - before.lost, self.late - before.late)


class Forwarder:
    """Carries the packets, in a process of its own so that no client holds it up."""

    def __init__(self, hosts: Sequence[Host], seed: int) -> None:
        context = multiprocessing.get_context("fork")
        self.counts = context.RawArray(ctypes.c_uint64, 3)
        self.process = context.Process(target=self.forward, args=(hosts, seed), daemon=True)
        self.process.start()

    def packets(self) -> Packets:
        if not self.process.is_alive():
            raise OSError("the packet forwarder has stopped")
        return Packets(*self.counts)

    def forward(self, hosts: Sequence[Host], seed: int) -> None:
        links = Links([host.site for host in hosts], seed)
        sites = {host.device: host.site for host in hosts}
        devices = {host.site.number: host.device for host in hosts}
        late = 0
        while True:
            # `select` waits to the microsecond; `poll` and `epoll` round up to a millisecond.
            wait = max(0.0, links.flights[0].due - time.monotonic()) if links.flights else None
            for device in select.select(list(sites), [], [], wait)[0]:
                links.send(sites[device], os.read(device, 2048), time.monotonic())
            now = time.monotonic()
            for flight in links.arrivals(now):
                os.write(devices[flight.to], flight.packet)
                late += now - flight.due > LATE_SECONDS
            self.counts[:] = [links.sent, links.lost, late]
