"""A sharded cluster on the test hosts, set up with the commands of the installation guide."""

import csv
import http.client
import json
import os
import subprocess
import sys
import time
import tomllib
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from network import REGIONS, Host, Site
from portcullis import Client, Identity, Json, PortcullisError

AGENCY = "CBP"
HEAD_OFFICE = "2404"
API_PORT = 7000
ADMINISTRATORS = ("ann", "bob")
# The longest step of the set-up. Ports are admitted in turn, and copy the lookouts over their links.
STEP_SECONDS = 1800
REGIONAL_LOGS = {f"audit-{number}": region for number, region in enumerate(REGIONS, start=1)}


class SetupError(Exception):
    """The benchmark cannot measure."""


def note(text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, file=sys.stderr, flush=True)


def write_table(path: Path, rows: Sequence[dict[str, str]]) -> str:
    with path.open("w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return str(path)


def officer_of(site: Site) -> str:
    return f"officer-{site.port_code}"


def wanted_leader(group: str, index: int) -> int:
    """Each region leads its own audit log. They lead the other groups in turn, so that runs can be compared."""
    return (REGIONS.index(REGIONAL_LOGS[group]) if group in REGIONAL_LOGS else index % len(REGIONS)) + 1


class Installation:
    """The administrators work on the first core node's host. The nodes end with the benchmark's PID namespace."""

    def __init__(self, program: Path, work: Path, core: Sequence[Host], ports: Sequence[Host]) -> None:
        self.program, self.work, self.core, self.ports = program, work, core, ports
        self.first = self.folder(core[0])
        self.environment = {name: value for name, value in os.environ.items() if name != "PORTCULLIS_CONTEXT"}
        self.environment["PORTCULLIS_NODES_ON_MACHINE"] = str(len(core) + len(ports))
        self.servers: dict[Path, subprocess.Popen[bytes]] = {}
        self.cluster_id = self.banner = ""

    def folder(self, host: Host) -> Path:
        return self.work / f"host-{host.site.number}"

    def run(self, *arguments: str, on: Host | None = None) -> Json:
        """Runs a command, and returns its last line of JSON."""
        host = on or self.core[0]
        self.folder(host).mkdir(exist_ok=True)
        with host.entered():
            done = subprocess.run(
                [self.program, "--output", "json", *arguments],
                cwd=self.folder(host),
                env=self.environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=STEP_SECONDS,
            )
        if done.returncode != 0:
            raise SetupError(f"portcullis {' '.join(arguments[:3])}: exit code {done.returncode}: {done.stderr}")
        answer: Json = json.loads((done.stdout.splitlines() or ["{}"])[-1])
        return answer

    def serve(self, host: Host) -> None:
        path = self.folder(host) / "log"
        with host.entered(), path.open("w") as log:
            self.servers[path] = subprocess.Popen(
                [self.program, "serve"],
                cwd=path.parent,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def check_running(self) -> None:
        for log, server in list(self.servers.items()):
            if server.poll() is not None:
                raise SetupError(f"the node of {log.parent.name} has stopped:\n{log.read_text()[-2000:]}")

    def until(self, what: str, condition: Callable[[], object]) -> None:
        end, problem = time.monotonic() + STEP_SECONDS, ""
        while time.monotonic() < end:
            self.check_running()
            try:
                if condition():
                    return
            except (SetupError, PortcullisError) as error:
                problem = f"; {error}"
            time.sleep(0.5)
        raise SetupError(f"waited {STEP_SECONDS} s for {what}{problem}")

    def client(self, host: Host, identity: Identity) -> Client:
        """A client that knows only this host's node. Use it inside `host.entered()`."""
        authority = self.first / "authority"
        certificate, key = (authority / f"user-{identity.user}.{ending}" for ending in ("pem", "key"))
        if identity.user in ADMINISTRATORS:
            certificate = key = self.first / "admins" / identity.user / "identity.pem"
        endpoint = f"{host.site.address}:{API_PORT}"
        return Client.with_certificate(
            endpoint, identity, ca=authority / "ca.pem", certificate=certificate, key=key, discover=False
        )

    def administrator(self) -> Client:
        return self.client(self.core[0], Identity(ADMINISTRATORS[1], AGENCY, HEAD_OFFICE, "administration"))

    def officer(self, port: Host) -> Client:
        return self.client(port, Identity(officer_of(port.site), AGENCY, port.site.port_code, "primary"))

    def context(self, user: str, name: str, changes: Json) -> str:
        """Writes a variant of an administrator's context file."""
        folder = self.first / "admins" / user
        (folder / name).write_text(json.dumps(json.loads((folder / "context.json").read_text()) | changes))
        return str(folder / name)

    def found(self, records_groups: int) -> None:
        flags = [f"--admin={user}" for user in ADMINISTRATORS]
        flags += [f"--port={code}" for code in (HEAD_OFFICE, *(port.site.port_code for port in self.ports))]
        flags += [f"--agency={AGENCY}", f"--host={self.core[0].site.address}", f"--records-groups={records_groups}"]
        flags += [f"--first-port={API_PORT}", "--controls=off", "--without=portal,gateway,refresh"]
        # One account stands for all officers of a port.
        flags += [f"--set=node.region={REGIONS[0]}", "--set=node.rate-factor=1000"]
        self.cluster_id = self.run("init", *flags)["cluster_id"]
        self.serve(self.core[0])
        with self.core[0].entered():
            self.until("the first node", self.administrator().banner)
            self.banner = self.administrator().banner().sha256
        for user in ADMINISTRATORS:
            self.context(user, "context.json", {"acknowledges": self.banner, "port": HEAD_OFFICE})
        self.until("the founding", lambda: self.run("node", "list"))

    def add_officers(self) -> None:
        rows = []
        for port in self.ports:
            user = officer_of(port.site)
            self.run("key", "pki", "issue", "authority", "user", user)
            name = f"portcullis://cluster/{self.cluster_id}/user/{user}"
            rows.append({"user": user, "port": port.site.port_code, "certificate": name})
        self.run("user", "add", "--role=officer", "--file", write_table(self.work / "officers.csv", rows))
        self.approve()

    def approve(self) -> None:
        self.run("--as", ADMINISTRATORS[1], "approve", "--all", "--yes")

    def join(self, hosts: Sequence[Host]) -> None:
        for host in hosts:
            site = host.site
            flags = [f"--region={REGIONS[site.region]}", f"--host={site.address}"]
            flags += [f"--port={site.port_code}"] if host in self.ports else ["--without=authority"]
            token = self.run("node", "add", *flags)["token"]
            self.run("join", token, on=host)
            self.serve(host)
        self.until("the new nodes", self.is_placed)

    def placement(self) -> Json:
        return self.run("cluster", "placement", "status")

    def metrics(self, host: Host) -> str:
        address = tomllib.loads((self.folder(host) / "portcullis.toml").read_text())["node"]["http"]
        with host.entered(), closing(http.client.HTTPConnection(address, timeout=30)) as connection:
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode()

    def is_placed(self) -> bool:
        placement = self.placement()
        alive = sum(node["alive"] for node in placement["nodes"])
        has_voters = all(len(group["voters"]) == len(self.core) for group in placement["groups"])
        return alive == len(self.servers) and has_voters and placement["state"] != "under-way"

    def add_audit_logs(self) -> None:
        """A region has one core node, so the other regions' nodes are the other voters of its log."""
        for group, region in REGIONAL_LOGS.items():
            self.run("cluster", "placement", "add-audit-group", group, f"--region={region}")
        self.until("the regional audit logs", self.is_placed)

    def spread_leaders(self) -> None:
        for index, group in enumerate(self.placement()["groups"]):
            leader = wanted_leader(group["group"], index)
            if group["group"] not in REGIONAL_LOGS and group["leader"] != leader:
                self.run("cluster", "transfer-leader", group["group"], f"--to={leader}")
        self.until("each region to lead its audit log", self.regions_lead_their_logs)

    def regions_lead_their_logs(self) -> bool:
        leaders = {group["group"]: group["leader"] for group in self.placement()["groups"]}
        return all(leaders.get(log) == wanted_leader(log, 0) for log in REGIONAL_LOGS)

    def authorise_islands(self) -> None:
        # A session belongs to one station, and the contexts of a user share it.
        self.run("account", "logout")
        for port in self.ports:
            context = self.context(ADMINISTRATORS[0], "at-port.json", {"port": port.site.port_code})
            self.run("--context", context, "cluster", "island", "authorise", "--hours=12")
            self.run("--context", context, "account", "logout")

    def until_ports_serve(self) -> None:
        def wait(port: Host) -> None:
            def logs_on() -> bool:
                client.log_on(self.banner)
                return True

            def is_current() -> bool:
                answer = client.screen(name="Nobody Listed")
                return not answer.offline and not answer.unchecked

            with port.entered(), self.officer(port) as client:
                self.until(f"a session at port {port.site.port_code}", logs_on)
                self.until(f"the copy at port {port.site.port_code}", is_current)

        with ThreadPoolExecutor(len(self.ports)) as pool:
            list(pool.map(wait, self.ports))
