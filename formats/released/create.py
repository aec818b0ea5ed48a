#!/usr/bin/env python3
"""Writes the fixture of a release: a stopped sharded cluster, its backups, and what the release reads from them.

Usage: create.py PROGRAMS OUT, where PROGRAMS holds that release's portcullis and portcullis-node.
"""

import json
import os
import shlex
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
import zlib
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

# The fewest at which a node lacks a replica of some group.
NODES = 4
# The nodes keep their addresses. No other test uses these ports.
PORTS = "12400-12499"
# These change with every request.
VOLATILE = {"audit", "as_of", "last_activity"}
# Logs, and what a playground or a client writes again.
LEFT_OUT = ["log", "LOG", "LOG.old.*", "context*.json*", "*.sock", "*session*"]


def from_now(delta: timedelta) -> str:
    return (datetime.now(timezone.utc) + delta).strftime("%Y-%m-%dT%H:%M:%SZ")


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 180
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("the playground did not answer within three minutes")
        time.sleep(0.2)


def one_pixel_png() -> bytes:
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 1, 1, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(b"\0\x80"), b"IEND"]
    framed = (struct.pack(">I", len(it) - 4) + it + struct.pack(">I", zlib.crc32(it)) for it in chunks)
    return b"\x89PNG\r\n\x1a\n" + b"".join(framed)


def stable(answer: Any) -> Any:
    if isinstance(answer, dict):
        return {field: stable(value) for field, value in answer.items() if field not in VOLATILE}
    return [stable(value) for value in answer] if isinstance(answer, list) else answer


class Cli:
    def __init__(self, program: Path, work: Path) -> None:
        self.program, self.work = program, work

    def lines(self, line: str) -> list[Any]:
        command = [str(self.program), "--context", "data/context.json", "--output", "json", *shlex.split(line)]
        return [json.loads(it) for it in subprocess.check_output(command, cwd=self.work).splitlines()]

    def __call__(self, line: str) -> Any:
        return self.lines(line)[0]


def write_lookouts(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Writes lookouts in several states, and returns the commands that read them."""
    who = "--name 'Ivan Petrov' --dob 1970-01-02"
    wanted = kinds["lookout"] = cli(
        f"--as supervisor lookout create {who} --alias 'Иван Петров' --nationality RUS --notify-on-encounter"
        " --document passport:P1234567:RUS --action refer --reason 'warrant 17'"
    )["id"]
    cli(f"--as supervisor lookout update {wanted} --expected-version 1 --action armed-and-dangerous")
    expires = from_now(timedelta(days=300))
    cli(f"override record {wanted} --name 'Ivan Petrov' --document BG123456 --reason photo --expires {expires}")
    vehicle = cli("lookout create --subject vehicle --plate 'AB 1234:TX' --action refer --reason stolen")["id"]
    cli(f"--as supervisor lookout approve {vehicle} --expected-version 1")
    cli(f"lookout hold {vehicle} --matter case-17")
    hidden = cli("lookout create --name 'Ivan Petrow' --action refer --reason informant --level 4")["id"]
    (cli.work / "list.csv").write_text(
        "ref,name,action,reason\n1,Iwan Petrow,information-only,overstay\n2,Rosa Klein,refer,ban\n"
    )
    cli("import --format csv --source sample list.csv")
    listed = [it["id"] for it in cli.lines("lookout list --source sample --all")]
    (cli.work / "list.csv").write_text("ref,name,action,reason\n1,Iwan Petrow,information-only,overstay\n")
    cli("import --format csv --source sample list.csv")
    cli(
        f"disclosure record {wanted} --to 'Dana Reed' --agency 'State Troopers' --address '1 Main St' --inquiry oral"
        " --purpose 'border security' --nature warrant --condition routine-use --reference G"
    )
    # Its hits are in the order of their scores, and not of their severity.
    receipt = cli("screen --name 'Iwan Petrow' --freshness linearizable")["audit"]["receipt"]
    reads = [f"lookout {verb} {it}" for it in [wanted, vehicle, hidden, *listed] for verb in ["show", "history"]]
    return [
        *reads,
        "lookout list",
        f"override list {wanted}",
        f"disclosure account {wanted}",
        f"audit shown --receipt {receipt}",
    ]


def write_other_records(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Writes one record of every other kind, and returns the commands that read them."""
    subject = kinds["subject"] = cli("subject create --name 'Ann Lee' --dob 1980-03-04 --eyes BRO --narrative Calm.")[
        "id"
    ]
    firm = cli("subject create --subject business --name 'Lee Freight'")["id"]
    kinds["link"] = cli(f"link add {firm} {subject} --kind employer --evidence 'pay slip'")["id"]
    kinds["note"] = cli(f"subject note {subject} --version 1 --field eyes --on-record brown --seen green")["id"]
    (cli.work / "face.png").write_bytes(one_pixel_png())
    kinds["image"] = cli(f"image attach {subject} face.png --caption lane")["id"]
    document = kinds["travel-document"] = cli("document add --number L898902C3 --country SWE --name 'Anna Eriksson'")[
        "id"
    ]
    cli(f"document status {document} stolen --by holder")
    licence = "--kind enhanced-licence --number EDL777001 --country USA --name 'Ann Lee'"
    (cli.work / "feed.csv").write_text("ref,kind,number,country,name\n1,enhanced-licence,EDL777001,USA,Ann Lee\n")
    cli("document import --source licences feed.csv")
    # No call reveals its id.
    kinds["enhanced-document"] = cli(f"document check {licence}")["kind"]
    lane = "--lane 4 --name 'Ivan Petrov' --dob 1970-01-02 --document P1234567"
    encounter = cli(f"primary inspect {lane}")["encounter"]
    kinds["crossing"] = cli(f"primary dispose {encounter} {lane} --disposition referred")["crossings"][0]
    wait_until(lambda: bool(cli("--as supervisor notice list")["notices"]))
    return [
        *(
            f"{verb} {subject}"
            for verb in ["subject show", "subject history", "subject notes", "link show", "image list"]
        ),
        f"subject show {firm}",
        f"document show {document}",
        f"document history {document}",
        f"document check {licence}",
        "crossing list --document P1234567",
        "query list --lane 4",
        "--as supervisor notice list",
        "user show officer",
    ]


def write_cases(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Writes a case of every kind and a biometric reference, and returns the commands that read them."""
    biometric = f"crossing add-biometric {kinds['crossing']} --modality face --system IDENT --reference F-17"
    kinds["biometric"] = cli(biometric)["id"]
    case = kinds["secondary"] = cli("secondary list")["cases"][0]["id"]
    cli(f"secondary take {case}")
    cli(f"secondary exam {case} --kind baggage --text 'Two suitcases'")
    who = "--name 'Ann Lee' --dob 1980-03-04 --nationality FRA --document X1234567:FRA"
    today = from_now(timedelta())[:10]
    item = "Watches,kind=merchandise,quantity=12"
    commands = {
        "moir": f"moir create --parent {case} --category security --narrative 'Photographed the fence'",
        "cmir": f"cmir create --parent {case} --direction inbound --amount 6000 --amount 4000,currency=EUR,usd=4350",
        "seizure": f"seizure create --parent {case} --statute '19 USC 1497' --item {item}",
        "warning": f"warning create --parent {case} --violation 'Undeclared fruit'",
        "i94": f"i94 create {who} --arrived {today} --class B2 --admit-until {from_now(timedelta(days=90))[:10]}",
        "redress": f"redress open {who} --request misidentification --route trip --statement 'Stopped on every trip'",
        "check": f"record-check create {who} --purpose visa --reference V-1042",
    }
    kinds |= {kind: cli(command)["id"] for kind, command in commands.items()}
    reads = [f"{command.split()[0]} show {kinds[kind]}" for kind, command in commands.items()]
    return [*reads, f"secondary show {case}", f"crossing get {kinds['crossing']}"]


def write_manifest(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Submits a manifest with one listed passenger, and returns the commands that read it."""
    (cli.work / "coach.csv").write_text(
        "name,dob,sex,nationality,document,document_country\n"
        "Ivan Petrov,1970-01-02,M,RUS,P1234567,RUS\nBo Lind,1990-05-06,M,SWE,S7654321,SWE\n"
    )
    cli(f"manifest submit coach.csv --mode bus --number 402 --departure {from_now(timedelta(days=2))[:16]}")
    flight = kinds["flight"] = cli("manifest flights")["flights"][0]["id"]
    passengers = [it["id"] for it in cli(f"manifest show {flight}")["passengers"]]
    kinds["manifest"] = passengers[0]
    return [f"manifest show {flight}", *(f"manifest passenger {it}" for it in passengers)]


def is_backed_up(cli: Cli, time: str) -> bool:
    status = cli("backup status")
    return not status["uncovered"] and all((node["complete_until"] or "") > time for node in status["nodes"])


def fill(cli: Cli) -> dict[str, Any]:
    kinds: dict[str, str] = {}
    commands = write_lookouts(cli, kinds)
    # What came before is in the backup's tables; what follows is in its log.
    cli("backup now")
    for write in [write_other_records, write_cases, write_manifest]:
        commands += write(cli, kinds)
    reads = [{"command": shlex.split(line), "answer": stable(cli(line))} for line in commands]
    events = cli.lines("audit search")
    written = from_now(timedelta(seconds=1))
    wait_until(lambda: is_backed_up(cli, written))
    return {"clock": from_now(timedelta(minutes=2)), "kinds": kinds, "reads": reads, "events": events}


def main(programs: Path, out: Path, work: Path) -> None:
    cli = Cli(programs / "portcullis", work)
    flags = (
        f"playground --nodes {NODES} --records-groups 2 --backups --no-portal --data-dir data --ready-file ready.json"
    )
    environment = os.environ | {"PORTCULLIS_PLAYGROUND_PORTS": PORTS}
    with subprocess.Popen([cli.program, *flags.split()], cwd=work, env=environment) as playground:
        try:
            wait_until((work / "ready.json").exists)
            expected = fill(cli)
        finally:
            playground.send_signal(signal.SIGINT)
    # Out of reach of the nodes, which start new backups when a test runs them.
    (work / "backup").mkdir()
    for node in range(1, NODES + 1):
        # Each group has three replicas, so any two nodes hold all of them.
        (work / f"data/backup-{node}").rename(work / (f"backup/node-{node}" if node <= 2 else f"unused-{node}"))
    out.mkdir(parents=True, exist_ok=True)
    (out / "expected.json").write_text(json.dumps(expected, indent=1, ensure_ascii=False) + "\n")
    with tarfile.open(out / "cluster.tar.gz", "w:gz") as archive:
        for name in ["data", "backup", "face.png"]:
            archive.add(work / name, name, filter=lambda it: None if any(map(Path(it.name).match, LEFT_OUT)) else it)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if Path(sys.argv[2], "expected.json").exists():
        sys.exit("the fixture of a release is never written again")
    with tempfile.TemporaryDirectory() as directory:
        main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]), Path(directory))
