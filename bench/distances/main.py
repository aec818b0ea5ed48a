"""What an officer waits at ports that are far from three regions. Start it with `bench/run distances`.

It exits with 1 if a call failed, an answer was wrong or a new lookout did not refer, and with 2 if it could not
measure. It needs `ip`, `unshare`, /dev/net/tun and user namespaces, but no root.
"""

import argparse
import multiprocessing
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import officers
import waits
from connections import keeping_connections
from installation import API_PORT, Installation, SetupError, note, write_table
from network import CORE, FAR_MS, LATE_SECONDS, REGIONS, Forwarder, Host, port_sites
from officers import Arrival, Lanes, Sample, Spread
from portcullis import Client, PortcullisError

SMALL = {"ports": 2, "distances": [10, 600], "lookouts": 200, "seconds": 20, "warm_up": 2, "rate": 2, "new_lookouts": 3}
# An account has at most 64 stations, and the administrators need the head office too.
PORTS_MAX = 63
# For the lanes' processes to start and log on.
START_SECONDS = 5


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="bench/run distances", description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter
    )
    add = parser.add_argument
    add("--program", type=Path, required=True, help="the `portcullis` program; bench/run gives it")
    add("--small", action="store_true", help="two ports and a short window, to try it")
    add("--ports", type=int, default=20, help="port nodes")
    add("--distances", type=int, nargs="+", default=[10, 50, 150, 300, 600], help="round trips of their links, in ms")
    add("--loss", type=float, default=1, help=f"percent of packets lost each way on links of {FAR_MS} ms or more")
    add("--rate", type=float, default=1, help="travellers a second at each port")
    add("--seconds", type=float, default=300, help="length of the measurement")
    add("--warm-up", type=float, default=15, help="seconds of traffic before it")
    add("--lookouts", type=int, default=2000, help="lookouts besides those of the listed travellers")
    add("--new-lookouts", type=int, default=20, help="lookouts to follow to the farthest port")
    add("--records-groups", type=int, default=3, help="groups that share the records")
    add("--new-connections", action="store_true", help="connect for each call, as the Python client does")
    add("--seed", type=int, default=1, help="of the travellers and the losses")
    add("--keep", action="store_true", help="keep the nodes' folders and logs, which are under TMPDIR")
    add("--inside", type=Path, help=argparse.SUPPRESS)
    if parser.parse_args().small:
        parser.set_defaults(**SMALL)
    args = parser.parse_args()
    if not 1 <= args.ports <= PORTS_MAX:
        parser.error(f"--ports must be from 1 to {PORTS_MAX}")
    if min(*args.distances, args.rate, args.seconds, args.lookouts, args.new_lookouts) <= 0:
        parser.error("--distances, --rate, --seconds, --lookouts and --new-lookouts must be positive")
    if not 0 <= args.loss < 100 or args.warm_up < 0:
        parser.error("--loss must be at least 0 and below 100, and --warm-up at least 0")
    return args


@dataclass(frozen=True)
class Shift:
    """The work of one port's process."""

    port: Host
    schedule: Sequence[Arrival]
    new_connections: bool


def lanes_of(port: Host, *, new_connections: bool) -> Lanes:
    return Lanes(port.site, OFFICERS[port] if new_connections else keeping_connections(OFFICERS[port]))


def work_shift(shift: Shift, start: float) -> list[Sample]:
    with shift.port.entered():
        return lanes_of(shift.port, new_connections=shift.new_connections).work(shift.schedule, start)


# Clients cannot be pickled, so the lanes' processes inherit them.
OFFICERS: dict[Host, Client] = {}


def install(installation: Installation, args: argparse.Namespace, everyone: Sequence[Arrival]) -> None:
    work, run = installation.work, installation.run
    note("founding the cluster")
    installation.found(args.records_groups)
    installation.add_officers()
    note("importing lookouts and documents")
    run("generate", "lists", f"--people={args.lookouts}", f"--seed={args.seed}", f"--out={work}/lists")
    run("import", "--format=csv", "--source=others", f"{work}/lists/list.csv")
    run("import", "--format=csv", "--source=listed", write_table(work / "listed.csv", officers.lookout_rows(everyone)))
    run("document", "import", "--source=issuer", write_table(work / "documents.csv", officers.document_rows(everyone)))
    note("joining the other regions")
    installation.join(installation.core[1:])
    run("cluster", "rebalance")
    installation.add_audit_logs()
    note("joining the ports")
    installation.join(installation.ports)
    installation.spread_leaders()
    installation.authorise_islands()
    installation.until_ports_serve()


def measured_link_ms(port: Host) -> float:
    """The quickest of three TCP handshakes with the port's region."""
    times = []
    with port.entered():
        for _ in range(3):
            begun = time.monotonic()
            with socket.create_connection((CORE[port.site.region].address, API_PORT), timeout=30):
                times.append(officers.ms_since(begun))
    return min(times)


def follow_lookouts(installation: Installation, port: Host, args: argparse.Namespace) -> list[Spread | None]:
    office, author, draw = installation.core[0], installation.administrator(), random.Random(args.seed)
    with office.entered():
        author.log_on(installation.banner)
    travellers = [officers.invent(draw, "USA", f"N{number:08}") for number in range(args.new_lookouts)]
    with port.entered():
        watcher = lanes_of(port, new_connections=args.new_connections)
        return [watcher.watch_new_lookout(traveller, office, author) for traveller in travellers]


def leaders(installation: Installation) -> str:
    groups = installation.placement()["groups"]
    regions = dict(enumerate(REGIONS, start=1))
    return ", ".join(f"{group['group']} {regions.get(group['leader'], 'none')}" for group in groups)


def measure(args: argparse.Namespace) -> int:
    if os.getpid() != 1:
        raise SetupError("--inside is only for the benchmark's own namespaces")
    core = [Host.create(site) for site in CORE]
    ports = [Host.create(site) for site in port_sites(args.ports, args.distances, args.loss / 100)]
    forwarder = Forwarder([*core, *ports], args.seed)
    # The forwarder goes first when the cores are busy.
    os.nice(5)
    shifts = [
        Shift(
            port,
            officers.arrivals(port.site, rate=args.rate, warm_up=args.warm_up, seconds=args.seconds, seed=args.seed),
            args.new_connections,
        )
        for port in ports
    ]
    if any(sum(arrival.at >= 0 for arrival in shift.schedule) < len(officers.KINDS) for shift in shifts):
        raise SetupError("too few travellers would arrive; raise --rate or --seconds")
    installation = Installation(args.program.resolve(), args.inside, core, ports)
    install(installation, args, [arrival for shift in shifts for arrival in shift.schedule])
    for port in ports:
        with port.entered():
            OFFICERS[port] = installation.officer(port)
            OFFICERS[port].log_on(installation.banner)
    farthest = max(ports, key=lambda port: port.site.quorum_ms)
    link_ms, led_before = measured_link_ms(farthest), leaders(installation)

    note("measuring checks and decisions")
    metrics = [installation.metrics(host) for host in core]
    before, start = forwarder.packets(), time.monotonic() + START_SECONDS + args.warm_up
    with ProcessPoolExecutor(len(ports), multiprocessing.get_context("fork")) as pool:
        samples = [sample for found in pool.map(work_shift, shifts, [start] * len(shifts)) for sample in found]
    audits = waits.audit_table(metrics, [installation.metrics(host) for host in core])
    packets, led_after = forwarder.packets().since(before), leaders(installation)
    print(f"Three regions and {len(ports)} ports; {args.rate:g} travellers a second at each for {args.seconds:g} s.")
    print("a / b is p50 / p99. A link trip is the round trip from a port to its region; a quorum trip is that to its")
    handshake = "always" if args.new_connections else "only if no kept connection is idle"
    print(f"second nearest core node. A wait includes any retries, and a TLS handshake {handshake}.\n")
    print(waits.wait_table(samples, "check"), waits.wait_table(samples, "decision"), audits, sep="\n\n", end="\n\n")
    print(f"Leaders: {led_before}" + ("." if led_after == led_before else f"; at the end: {led_after}."))
    print(f"Packets: {packets.sent}, {packets.lost} lost, {packets.late} over {LATE_SECONDS * 1000:g} ms late.")
    print(f"The farthest port's link is set to {farthest.site.link_ms} ms and measures {link_ms:.1f} ms.\n", flush=True)

    note("following new lookouts to the farthest port")
    spreads = follow_lookouts(installation, farthest, args)
    if arrived := [spread for spread in spreads if spread]:
        print(waits.spread_table(arrived))
    installation.check_running()
    faults = waits.faults(samples, spreads)
    for fault in faults:
        print(f"FAILED: {fault}")
    return int(bool(faults))


def in_private_namespaces(keep: bool) -> int:
    """Runs this program again with no route out. When it ends, the kernel ends every process that it started."""
    os.environ["PATH"] += ":/usr/sbin"
    if not shutil.which("ip") or not os.path.exists("/dev/net/tun"):
        raise SetupError("it needs /dev/net/tun, and `ip`, which scripts/setup --full installs")
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, signal.default_int_handler)
    work = tempfile.mkdtemp(prefix="portcullis-distances-")
    unshare = ["unshare", "--user", "--map-root-user", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
    try:
        return subprocess.run([*unshare, sys.executable, *sys.argv, "--inside", work]).returncode
    finally:
        if keep:
            note(f"kept {work}")
        else:
            # After a signal, the nodes may write for a moment longer.
            shutil.rmtree(work, ignore_errors=True)
            if os.path.exists(work):
                time.sleep(1)
                shutil.rmtree(work)


def main() -> int:
    args = parse()
    try:
        return measure(args) if args.inside else in_private_namespaces(args.keep)
    except (SetupError, PortcullisError, OSError, ValueError, subprocess.SubprocessError) as error:
        print(f"cannot measure: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
