"""Looks at the installed cluster from outside the guide: its pods, and what the command line says."""

import base64
import contextlib
import json
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ..common import Failed, eventually, none, run
from ..desk import expect
from ..isolation import add_host
from .lanes import SERVICE, connect
from .machine import kubectl
from .openssl import serial_of

SECONDS_MAX = 900
NODES = "--selector=app.kubernetes.io/component=node"


def in_namespace(*words: str) -> str:
    return kubectl("--namespace=portcullis", *words)


def stored(namespace: str, secret: str, file: str) -> str:
    found = json.loads(kubectl("get", f"--namespace={namespace}", f"secret/{secret}", "--output=json"))
    return base64.b64decode(found["data"][file]).decode()


def served_serial(node: int) -> str:
    """Of the certificate that the node shows to a new connection."""
    address = in_namespace("get", f"pod/node-{node}-0", "--output=jsonpath={.status.podIP}")
    # It fails after the node has shown its certificate, since it has none of its own.
    command = ["openssl", "s_client", "-connect", f"{address}:7000"]
    return serial_of(subprocess.run(command, input="", capture_output=True, text=True).stdout)


def node_pods() -> dict[str, bool]:
    """The unique id of each node's pod that is not being deleted, and whether it is ready."""
    pods = json.loads(in_namespace("get", "pods", NODES, "--output=json"))["items"]
    return {
        pod["metadata"]["uid"]: any(it["ready"] for it in pod["status"].get("containerStatuses", []))
        for pod in pods
        if "deletionTimestamp" not in pod["metadata"]
    }


@contextlib.contextmanager
def restarted_in_turn() -> Iterator[None]:
    """Every node's pod must be replaced, and none while another is missing or has not yet been ready."""
    old, has_ended = set(node_pods()), threading.Event()
    faults: list[str] = []

    def watch() -> None:
        started = set(old)
        while not has_ended.wait(1):
            with contextlib.suppress(Failed):
                pods = node_pods()
                started |= {uid for uid, is_ready in pods.items() if is_ready}
                if len(started & set(pods)) < len(old) - 1:
                    faults.append("two nodes were restarted at the same time")

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        has_ended.set()
        watcher.join()
    none(faults)
    expect(not old & set(node_pods()), "the controller says `settled`, but a node has not been restarted")


class Operator:
    """The command line with a copy of a context that uses the service, since a port forward ends with its pod."""

    def __init__(self, context_file: Path) -> None:
        changed = {"endpoints": [f"{SERVICE}:7000"], "acknowledges": connect(context_file).banner().sha256}
        self.context = context_file.with_name("through-the-service.json")
        self.context.write_text(json.dumps(json.loads(context_file.read_text()) | changed))

    def ask(self, *words: str) -> Any:
        command = ["portcullis", f"--context={self.context}", "--output=json", *words]
        return json.loads(eventually(lambda: run(*command)).splitlines()[-1])

    def is_revoked(self, ids: list[int]) -> None:
        """A call fails, and each of these nodes has refused a revoked certificate."""
        done = subprocess.run(["portcullis", f"--context={self.context}", "node", "list"], capture_output=True)
        expect(done.returncode, "a revoked certificate is accepted")
        for node in ids:
            log = in_namespace("logs", f"node-{node}-0", "--container=node")
            expect("certificate: Revoked" in log, f"node {node} has refused no revoked certificate")

    def back_up_first_node(self) -> None:
        """`backup now` reaches only the nodes of its context, and the service would lead to any of them."""
        host = "node-1-0.peers.portcullis.svc.cluster.local"
        add_host(host, in_namespace("get", "pod/node-1-0", "--output=jsonpath={.status.podIP}"))
        usual = self.context.read_text()
        self.context.write_text(json.dumps(json.loads(usual) | {"endpoints": [f"{host}:7000"]}))
        self.ask("backup", "now")
        self.context.write_text(usual)

    def await_members(self, ids: list[int]) -> None:
        """Exactly these nodes are up and ready, and every group has three voters."""

        def check() -> None:
            members, pods = self.ask("node", "list"), node_pods()
            states = {int(it["node"]): it["state"] for it in members["nodes"]}
            expect(states == dict.fromkeys(ids, "up"), f"expected the nodes {ids}: {members}")
            votes = [group for it in members["nodes"] for group in it["voter_in"]]
            expect(all(votes.count(it) >= 3 for it in members["groups"]), f"a group lacks voters: {members}")
            expect(list(pods.values()) == [True] * len(ids), f"expected {len(ids)} ready pods: {pods}")

        eventually(check, SECONDS_MAX)
