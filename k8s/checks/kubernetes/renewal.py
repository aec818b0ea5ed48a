"""The controller's own CA renews certificates by their age. The root key exists beforehand, and a plugin on the machine keeps it."""

import base64
import json
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from ..common import eventually, run
from ..desk import OFAC, expect, find, record_crossing, step
from .cluster import SECONDS_MAX, Operator, in_namespace, node_pods, served_serial, stored
from .day_two import DayTwo
from .guide import Guide
from .lanes import Lanes
from .machine import kubectl
from .openssl import DAYS, Ca, node_hosts, serial_of
from .stand_ins import start_plugin

SOCKET = Path("/run/kms/plugin.sock")


@dataclass(frozen=True)
class Holder:
    name: str
    namespace: str
    secret: str
    file: str
    hosts: list[str]

    def certificate(self) -> str:
        return stored(self.namespace, self.secret, self.file)

    def age(self, ca: Ca, days: int) -> str:
        """Stores a certificate that was issued so many days ago, and returns its serial number."""
        names = run("openssl", "x509", "-noout", "-ext", "subjectAltName", input=self.certificate())
        uri = find(r"portcullis://[^\s,]+", names)
        certificate, key = (it.read_text() for it in ca.issue(ca.folder / "aged", self.hosts, uri, days))
        files = {"tls.crt": certificate, "tls.key": key} if self.file == "tls.crt" else {self.file: certificate + key}
        patch = json.dumps({"data": {name: base64.b64encode(text.encode()).decode() for name, text in files.items()}})
        kubectl("patch", f"--namespace={self.namespace}", f"secret/{self.secret}", "--type=merge", f"--patch={patch}")
        return serial_of(certificate)

    def is_renewed(self, aged: str) -> None:
        expect(serial_of(self.certificate()) != aged, f"{self.name} still has its old certificate")
        run("openssl", "x509", "-noout", "-checkend", str((DAYS - 1) * 86_400), input=self.certificate())


def node(number: int) -> Holder:
    hosts = [*node_hosts(number), "portcullis.portcullis.svc.cluster.local"]
    return Holder(f"node/{number}", "portcullis", f"node-{number}", "tls.crt", hosts)


PORTAL = Holder("portal/main", "portcullis-portal", "portal", "tls.crt", [])
REFRESH = Holder("user/list-refresh", "portcullis-refresh", "refresh", "identity.pem", [])


def is_served(number: int) -> None:
    expect(served_serial(number) == serial_of(node(number).certificate()), f"node {number} serves another certificate")


def provide_root_key(guide: Guide) -> str:
    """Returns the text of the key file."""
    start_plugin(SOCKET, guide.desk.folder.with_name("logs") / "plugin.log")
    service = {"socket": str(SOCKET), "volume": {"hostPath": {"path": str(SOCKET.parent)}}}
    guide.set_values({"keyService": f"keyService: {json.dumps(service)}\n"})
    guide.desk.type(f"""
        portcullis key root-key create --out cluster.key
        portcullis key root-key keep cluster.key --out kept.key --key-service {SOCKET}
        kubectl create namespace portcullis
        kubectl -n portcullis create secret generic root-key --from-file=cluster.key=kept.key
    """)
    return (guide.desk.folder / "kept.key").read_text()


def renew_in_time(ca: Ca) -> None:
    """Node 3's certificate is too young. No pod restarts."""
    pods, young = set(node_pods()), node(3).age(ca, 29)
    due = [
        (holder, holder.age(ca, days)) for holder, days in ((node(1), 31), (node(2), 80), (PORTAL, 31), (REFRESH, 31))
    ]
    for holder, aged in due:
        eventually(partial(holder.is_renewed, aged))
    for number in (1, 2, 3):
        eventually(partial(is_served, number), SECONDS_MAX)
    expect(served_serial(3) == young, "a certificate was renewed before a third of its validity")
    expect(set(node_pods()) == pods, "a node was restarted")


def renew_after_expiry(ca: Ca) -> None:
    """As after a shutdown of three months: no node can be asked."""
    in_namespace("scale", "deployment/controller", "--replicas=0")
    in_namespace("wait", "pods", "--selector=app.kubernetes.io/component=controller", "--for=delete", "--timeout=5m")
    expired = {number: node(number).age(ca, DAYS + 1) for number in (1, 2, 3)}
    in_namespace("delete", "pods", *(f"node-{number}-0" for number in expired))
    eventually(lambda: [in_namespace("logs", f"node-{number}-0") for number in expired])
    in_namespace("scale", "deployment/controller", "--replicas=1")
    for number, aged in expired.items():
        eventually(partial(node(number).is_renewed, aged), SECONDS_MAX)


def check(guide: Guide) -> str:
    desk = guide.desk.folder
    with step("install the chart with an existing root key"):
        root_key = provide_root_key(guide)
        links = guide.follow("Install")
        guide.follow("Command line")
        expect(stored("portcullis", "root-key", "cluster.key") == root_key, "the root key was replaced")
        desk.with_name("ofac").symlink_to(OFAC)
        guide.follow("Import")
    ann, ca = desk / "admins/ann/context.json", Ca(desk / "safe/authority")
    day_two = DayTwo(guide, Operator(ann), Lanes(ann))
    with day_two.step("renew old certificates", [1, 2, 3]):
        renew_in_time(ca)
        record_crossing("bob", links)
        in_refresh = partial(kubectl, f"--namespace={REFRESH.namespace}")
        in_refresh("create", "job", "renewed", "--from=cronjob/refresh")
        in_refresh("wait", "job/renewed", "--for=condition=Complete", "--timeout=5m")
    with day_two.step("renew expired certificates", [1, 2, 3]), day_two.lanes.no_crossings(), day_two.lanes.outage():
        renew_after_expiry(ca)
        day_two.operator.await_members([1, 2, 3])
    return day_two.lanes.summary()
