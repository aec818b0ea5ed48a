"""Alerts on their way from a real Prometheus through a real Alertmanager to a webhook, all on loopback."""

import contextlib
import json
import shutil
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from .common import Failed, eventually, free_address, need, scratch, started
from .rules import RULES

# Two alerts that fire without delay: their receivers, and the series that raise them.
EXPECTED = {
    "PortcullisSelfTestFailed": ("critical", "portcullis_self_test_failed"),
    "PortcullisSourceStale": ("warning", 'portcullis_sources{state="stale"}'),
}


class Peer(ThreadingHTTPServer):
    """Stands in for a node, and receives the notifications."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.is_failing = True
        self.received: list[tuple[str, dict[str, Any]]] = []


class Handler(BaseHTTPRequestHandler):
    server: Peer

    def do_GET(self) -> None:
        self.reply("".join(f"{series} {int(self.server.is_failing)}\n" for _, series in EXPECTED.values()))

    def do_POST(self) -> None:
        notification = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.received += [(notification["receiver"], alert) for alert in notification["alerts"]]
        self.reply("")

    def reply(self, text: str) -> None:
        self.send_response(200)
        self.send_header("content-type", "text/plain; version=0.0.4")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass


@contextlib.contextmanager
def serving() -> Iterator[Peer]:
    with Peer() as peer:
        threading.Thread(target=peer.serve_forever, daemon=True).start()
        try:
            yield peer
        finally:
            peer.shutdown()


def routes(webhook: str) -> dict[str, Any]:
    """Alertmanager's configuration, with a receiver for each severity."""
    critical = {"matchers": ['severity="critical"'], "receiver": "critical"}
    timing = {"group_wait": "0s", "group_interval": "1s"}
    hooks = [{"url": f"http://{webhook}/", "send_resolved": True}]
    return {
        "route": {"receiver": "warning", "group_by": ["alertname"], "routes": [critical]} | timing,
        "receivers": [{"name": name, "webhook_configs": hooks} for name in ("critical", "warning")],
    }


def scrapes(node: str, alertmanager: str) -> dict[str, Any]:
    """Prometheus's configuration, with the shipped rules."""
    return {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(RULES)],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]},
        "scrape_configs": [{"job_name": "portcullis", "static_configs": [{"targets": [node]}]}],
    }


def have_arrived(peer: Peer, status: str) -> None:
    arrived = {it["labels"]["alertname"]: (to, it) for to, it in peer.received[:] if it["status"] == status}
    for name, (severity, _) in EXPECTED.items():
        if name not in arrived:
            raise Failed(f"the webhook was not told that {name} is {status}")
        receiver, alert = arrived[name]
        summary, runbook = (alert["annotations"].get(key, "") for key in ("summary", "runbook"))
        if receiver != severity or not summary or "{{" in summary or not runbook.endswith(f"#{name.lower()}"):
            raise Failed(f"the receiver {receiver} got {alert}")


def delivered() -> str:
    # Debian renames the program.
    program = "alertmanager" if shutil.which("alertmanager") else "prometheus-alertmanager"
    need("prometheus", program)
    with scratch() as work, serving() as peer:
        address = free_address()
        (work / "alertmanager.yml").write_text(json.dumps(routes(peer.address)))
        (work / "prometheus.yml").write_text(json.dumps(scrapes(peer.address, address)))
        alertmanager = [
            f"--config.file={work}/alertmanager.yml",
            f"--storage.path={work}/alerts",
            f"--web.listen-address={address}",
            # An empty address switches off the cluster listener, whose default is every interface.
            "--cluster.listen-address=",
        ]
        prometheus = [
            f"--config.file={work}/prometheus.yml",
            f"--storage.tsdb.path={work}/series",
            "--web.listen-address=127.0.0.1:0",
            # Alerts that were sent before Alertmanager listened are sent again after this time.
            "--rules.alert.resend-delay=1s",
        ]
        with (
            started(work / "alertmanager.log", program, *alertmanager),
            started(work / "prometheus.log", "prometheus", *prometheus),
        ):
            eventually(lambda: have_arrived(peer, "firing"))
            peer.is_failing = False
            eventually(lambda: have_arrived(peer, "resolved"))
    return f"{' and '.join(EXPECTED)} reached the receivers of their severities with a runbook, and were resolved"
