#!/usr/bin/env python3
"""Writes the fixture of a release: a stopped sharded cluster, its backups, and what the release reads from them.

It also lists the release's metrics.

Usage: create.py PROGRAMS OUT, where PROGRAMS holds that release's portcullis and portcullis-node.
"""

import json
import os
import re
import shlex
import shutil
import secrets
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from itertools import combinations
from pathlib import Path
from typing import Any

# The fewest at which a node lacks a replica of some group.
NODES = 4
PORT_NODE = NODES + 1
# Pointers are built only in a cluster with this many records groups.
GROUPS_WITH_POINTERS = 9
# The nodes keep their addresses, so each release needs a block of ports that no other test uses.
PORTS = "12500-12599"
# These change with every request.
VOLATILE = {"audit", "as_of", "last_activity", "minutes_left"}
# By the start of a command, further fields that are not stored: scores, wording and the id of a new encounter.
COMPUTED = {
    "find": {"score", "sentence"},
    "primary inspect": {"encounter", "reason"},
    "trust list": {"text"},
    "--as registrar approve": {"summary", "changes", "needs"},
}
# Logs, and what a playground or a client writes again.
LEFT_OUT = ["log", "LOG", "LOG.old.*", "data/context*.json*", "*.sock", "*session*"]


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


def without(fields: set[str], answer: Any) -> Any:
    if isinstance(answer, dict):
        return {field: without(fields, value) for field, value in answer.items() if field not in fields}
    return [without(fields, value) for value in answer] if isinstance(answer, list) else answer


class Cli:
    def __init__(self, program: Path, work: Path) -> None:
        self.program, self.work = program, work

    def lines(self, line: str) -> list[Any]:
        command = [str(self.program), "--context", "data/context.json", "--output", "json", *shlex.split(line)]
        return [json.loads(it) for it in subprocess.check_output(command, cwd=self.work).splitlines()]

    def __call__(self, line: str) -> Any:
        """Runs a command, or makes a JSON call if the line is `call USER PATH BODY`."""
        first, *rest = shlex.split(line)
        if first != "call":
            return self.lines(line)[0]
        command = [Path(__file__).resolve().with_name("call.sh"), self.node(1)["grpc"], "data/pki", *rest]
        return json.loads(subprocess.check_output(command, cwd=self.work))

    def succeeds(self, line: str) -> bool:
        try:
            self(line)
        except subprocess.CalledProcessError:
            return False
        return True

    def insist(self, line: str) -> None:
        """Repeats a command that fails until the cluster has finished another change."""
        wait_until(lambda: self.succeeds(line))

    def ready(self) -> Any:
        return json.loads((self.work / "ready.json").read_text())

    def node(self, number: int) -> Any:
        return next(node for node in self.ready()["nodes"] if node["id"] == number)


def call(user: str, path: str, **body: Any) -> str:
    return shlex.join(["call", user, f"/v1/{path}", json.dumps(body)])


def request_id() -> str:
    return f"{time.time_ns() // 1_000_000:012x}{secrets.token_hex(10)}"


def scrape(address: str) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/metrics") as answer:
        return str(answer.read().decode())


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


def write_edits(cli: Cli) -> list[str]:
    """Leaves an edit and a request to go off primary pending, and takes a lookout off primary in an emergency."""
    names = ["Mara Voss", "Nils Brandt", "Odile Faure", "Piet Smeets"]
    ids = [cli(f"lookout create --name '{name}' --action refer --reason fraud")["id"] for name in names]
    for lookout in ids:
        cli(f"--as supervisor lookout approve {lookout} --expected-version 1")
    weakened, approved, leaving, off = ids
    for lookout in [weakened, approved]:
        cli(f"lookout update {lookout} --expected-version 2 --action information-only")
    cli(f"--as supervisor lookout approve-edit {approved} --expected-version 3")
    cli(f"lookout off-primary {leaving} --reason solved")
    cli(f"--as supervisor lookout off-primary {off} --reason 'wrong person'")
    return [*(f"lookout {verb} {it}" for it in ids for verb in ["show", "history"]), "lookout pending"]


def write_stay(cli: Cli) -> list[str]:
    """Admits a visitor with a visa, corrects that crossing and voids a duplicate."""
    who = "--name 'Rui Costa' --dob 1984-07-19"
    issued, expires = (from_now(timedelta(days=days))[:10] for days in (-30, 700))
    visa = cli(
        f"document add --kind visa --number N4471902 --country USA {who} --issued {issued} --expires {expires}"
        " --visa-class B-1/B-2 --visa-entries two"
    )["id"]
    lane = f"--lane 9 {who} --nationality BRA --document passport:FZ418826:BRA"
    inspect = f"primary inspect {lane} --visa N4471902:USA"
    admit = f"{lane} --disposition admitted --class B2 --strict"
    first, duplicate = (cli(f"primary dispose {cli(inspect)['encounter']} {admit}") for _ in range(2))
    corrected, void = first["crossings"][0], duplicate["crossings"][0]
    cli(f"--as supervisor crossing void {void} --reason 'Recorded twice'")
    cli(f"crossing correct {corrected} --class B1 --reason 'Pressed the wrong key'")
    return [
        f"document show {visa}",
        *(f"crossing history {it}" for it in [corrected, void]),
        *(f"i94 show {it['cases'][0]['id']}" for it in [first, duplicate]),
        "--as supervisor crossing flagged",
        inspect,
    ]


def write_party(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Refers a party, and records what only the portal's calls write."""
    lane = "--lane 7 --name 'Rosa Marin' --dob 1975-05-05 --name 'Teo Marin' --dob 2009-09-09 --plate TX:KLM4821"
    encounter = cli(f"primary inspect {lane}")["encounter"]
    referred = cli(f"primary dispose {encounter} {lane} --disposition referred --disposition referred")
    cases = [it["id"] for it in referred["cases"]]
    cli(f"secondary take {cases[0]} --party")
    cli(f"secondary conclude {cases[0]} --party --disposition paroled")

    for alert in cli(call("officer", "safety-alerts/list"))["alerts"]:
        cli(call("officer", "safety-alerts/acknowledge", request_id=request_id(), inspections=alert["inspections"]))
    passenger = cli("manifest hits")["passengers"][0]["id"]
    cli(call("supervisor", "arrivals/assign", request_id=request_id(), id=passenger, officer="officer"))
    cli(call("supervisor", "arrivals/meet", request_id=request_id(), id=passenger, place="Bay 2"))
    pair = {"record": kinds["subject"], "other": kinds["i94"], "verdict": "different-people"}
    cli(call("officer", "persons/correct", request_id=request_id(), reason="Photographs differ", **pair))
    return [
        *(f"secondary show {it}" for it in cases),
        call("officer", "safety-alerts/list"),
        call("supervisor", "arrivals/get-traveller", id=passenger),
        call("officer", "persons/get", id=kinds["subject"]),
        # These two need the record index.
        "find --name 'Roza Marin' --kind crossing",
        "find-text 'the fence'",
    ]


def write_trust(cli: Cli) -> list[str]:
    """Approves a root with its signer and revocation list, distrusts a second and leaves a third proposed."""
    proposals = []
    for name in ["specimens", "distrusted", "proposed"]:
        cli(f"generate passports --out {name}")
        proposals.append(cli(f"trust import {name}/trust --yes"))
    for proposal in proposals[:2]:
        cli(f"--as custodian approve {proposal['proposal']} --yes")
    cli(f"trust remove {proposals[1]['files'][0]['sha256']} --reason 'Key compromised'")
    return ["trust list", "trust status"]


def write_proposals(cli: Cli) -> list[str]:
    """Leaves proposals of accounts open, rejected and approved, and pauses repair. A restore drops what these read."""
    add = "user add {0} --role officer --port 2404 --name 'Officer {0}'"
    _, rejected, approved = (cli(add.format(user))["proposal"] for user in ["open", "rejected", "approved"])
    cli(f"--as registrar approve {rejected} --reject --reason 'Wrong port'")
    cli(f"--as registrar approve {approved} --yes")
    cli("placement repair pause")
    return ["--as registrar approve --closed", "placement repair status"]


def write_purge(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Purges a crossing whose term has ended, and places a legal hold."""
    (cli.work / "old.csv").write_text(
        "ref,at,port,lane,disposition,name,document,class_of_admission\n"
        "1,2001-02-03T04:05:06Z,2404,1,admitted,Otto Lang,C0200103,USC\n"
    )
    cli("crossing load --source legacy old.csv")
    cli(f"retention hold {kinds['subject']} --matter case-18 --reason 'Preservation order'")
    cli("retention purge --yes --reason 'Monthly disposal'")
    return ["retention certificates", "retention holds", "crossing list --document C0200103"]


def recover_a_group(cli: Cli) -> None:
    """Loses two replicas of a records group, recovers it from the third, and lets the two nodes return."""
    voters = {it["group"]: set(it["voters"]) for it in cli("cluster status")["groups"]}
    losses = {pair: [it for it in voters if set(pair) <= voters[it]] for pair in combinations(range(2, NODES + 1), 2)}
    lost, [group] = next((pair, it) for pair, it in losses.items() if len(it) == 1 and it[0].startswith("records"))
    for node in lost:
        os.kill(cli.node(node)["pid"], signal.SIGTERM)
    cli.insist(f"recover-group plan {group} --reason fire --out plan.json")
    for user in ["administrator", "auditor"]:
        cli(f"--as {user} recover-group approve plan.json --accept-the-loss")
    cli("recover-group apply plan.json --wait 180")
    for node in lost:
        cli(f"playground restart-node {node}")
    cli.insist("status")


def build_pointers(cli: Cli) -> None:
    """Adds records groups until pointers are built, then removes them. The pointers stay."""
    added = range(2, GROUPS_WITH_POINTERS)
    for number in added:
        cli.insist(f"slots add-group records-{number}")
        cli.insist(f"slots move --to records-{number} --slots {number}")
    # The gauge is 0 until its next update.
    time.sleep(5)
    wait_until(lambda: "portcullis_pointers_missing_groups 0\n" in scrape(cli.node(1)["http"]))
    cli.insist(f"slots move --to records-0 --slots {added[0]}-{added[-1]}")
    for number in added:
        cli.insist(f"slots remove-group records-{number}")


def add_a_port(cli: Cli) -> None:
    address = cli(f"playground add-node {PORT_NODE} --port 2404")["grpc"]
    cli.insist(f"cluster rebalance --add {PORT_NODE}={address}")


def is_backed_up(cli: Cli, time: str) -> bool:
    status = cli("backup status")
    keepers = (node for node in status["nodes"] if node["keeps"])
    return not status["uncovered"] and all((node["complete_until"] or "") > time for node in keepers)


def wait_for_backup(cli: Cli) -> None:
    written = from_now(timedelta(seconds=1))
    wait_until(lambda: cli.succeeds("backup status") and is_backed_up(cli, written))


def read(cli: Cli, line: str) -> dict[str, Any]:
    fields = VOLATILE.union(*(fields for start, fields in COMPUTED.items() if line.startswith(start)))
    return {"command": shlex.split(line), "answer": without(fields, cli(line))}


def fill_before_backup(cli: Cli, kinds: dict[str, str]) -> list[str]:
    """Writes what the backup has in its tables."""
    commands = write_lookouts(cli, kinds) + write_edits(cli) + write_trust(cli)
    recover_a_group(cli)
    build_pointers(cli)
    add_a_port(cli)
    return commands


def fill_after_backup(cli: Cli, kinds: dict[str, str], commands: list[str]) -> dict[str, Any]:
    """Writes what the backup has in its log, and returns the content of expected.json."""
    wait_for_backup(cli)
    for write in [write_other_records, write_cases, write_manifest, write_party, write_purge]:
        commands += write(cli, kinds)
    commands += [*write_stay(cli), "team show", "user show approved"]
    until_restore = write_proposals(cli)
    # Time for every node's copies and indexes to catch up.
    time.sleep(5)
    reads = [read(cli, line) for line in commands] + [read(cli, it) | {"until_restore": True} for it in until_restore]
    events = cli.lines("audit search")
    wait_for_backup(cli)
    return {"clock": from_now(timedelta(minutes=2)), "kinds": kinds, "reads": reads, "events": events}


@contextmanager
def playground(programs: Path, work: Path, flags: str) -> Iterator[Cli]:
    cli = Cli(programs / "portcullis", work)
    words = f"playground {flags} --no-portal --data-dir data --ready-file ready.json".split()
    environment = os.environ | {"PORTCULLIS_PLAYGROUND_PORTS": PORTS}
    with subprocess.Popen([cli.program, *words], cwd=work, env=environment) as process:
        try:
            wait_until(lambda: (work / "ready.json").exists() or process.poll() is not None)
            yield cli
        finally:
            process.send_signal(signal.SIGINT)


def list_metrics(programs: Path, out: Path, work: Path) -> None:
    """Writes the name, kind and labels of each metric of a node and of a gateway."""
    table = subprocess.check_output([programs / "portcullis-node", "metrics"], text=True)
    rows = re.findall(r"^\| `(\w+)` \| (\w+) \| (.*?) \|", table, re.M)
    metrics = [(name, kind, re.findall(r"\w+", labels)) for name, kind, labels in rows]
    with playground(programs, work, "--nodes 1 --gateway") as cli:
        wait_until(lambda: bool(scrape(cli.ready()["gateway"]["http"])))
        families = re.findall(r"^# TYPE (\w+) (\w+)\n(.*)", scrape(cli.ready()["gateway"]["http"]), re.M)
    metrics += [(name, kind, re.findall(r'(\w+)="', sample)) for name, kind, sample in families]
    lines = sorted(" ".join([name, kind, *sorted(labels)]) for name, kind, labels in metrics)
    (out / "metrics.txt").write_text("".join(f"{line}\n" for line in lines))


def write_cluster(programs: Path, out: Path, work: Path) -> None:
    kinds: dict[str, str] = {}
    with playground(programs, work, f"--nodes {NODES} --records-groups 2 --backups") as cli:
        commands = fill_before_backup(cli, kinds)
    # Each change of layout has started a backup. One is enough.
    for backup in work.glob("data/backup-*"):
        shutil.rmtree(backup)
    with playground(programs, work, "--backups") as cli:
        expected = fill_after_backup(cli, kinds, commands)
    # Out of reach of the nodes, which start new backups when a test runs them.
    (work / "backup").mkdir()
    for backup in work.glob("data/backup-*"):
        node = int(backup.name.removeprefix("backup-"))
        # Each group has three replicas, so any two core nodes hold all of them.
        backup.rename(work / (f"backup/node-{node}" if node <= 2 else f"unused-{node}"))
    (out / "expected.json").write_text(json.dumps(expected, indent=1, ensure_ascii=False) + "\n")
    # Unlike gzip, xz finds what the replicas have in common.
    with tarfile.open(out / "cluster.tar.xz", "w:xz") as archive:
        for name in ["data", "backup", "face.png"]:
            archive.add(work / name, name, filter=lambda it: None if any(map(Path(it.name).match, LEFT_OUT)) else it)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if Path(sys.argv[2], "expected.json").exists():
        sys.exit("the fixture of a release is never written again")
    Path(sys.argv[2]).mkdir(parents=True, exist_ok=True)
    for step in [list_metrics, write_cluster]:
        with tempfile.TemporaryDirectory() as directory:
            step(Path(sys.argv[1]).resolve(), Path(sys.argv[2]), Path(directory))
