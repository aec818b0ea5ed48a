"""One installation with all outside services of the guide: a CA, a key service, S3 and single sign-on."""

import json
import secrets
import shutil

from ..common import eventually
from ..desk import OFAC, expect, find, step
from .cluster import SECONDS_MAX, Operator, in_namespace, served_serial, stored
from .day_two import DayTwo
from .guide import Guide
from .lanes import Lanes
from .openssl import Ca, node_hosts, serial_of
from .stand_ins import Provider, Store, load_plugin_image

SECTION = "Outside services"
# The provider accepts no other host in a redirect.
PORTAL = "https://127.0.0.1:8443"
HOLDERS = ("portal/main", "user/cluster-controller", "user/list-refresh", "user/ann", "user/bob")
REPLACE_SECRET = (
    "kubectl -n portcullis create secret generic certificates --from-file=certificates --dry-run=client -o yaml"
    " | kubectl replace -f -"
)


class Certificates:
    """The guide's folder `certificates`."""

    def __init__(self, guide: Guide) -> None:
        self.desk, self.folder = guide.desk, guide.desk.folder / "certificates"
        self.ca, self.cluster = Ca(guide.desk.folder.with_name("outside-ca")), secrets.token_hex(16)
        self.folder.mkdir()
        for holder in HOLDERS:
            self.issue(holder, [])
        self.issue_nodes(1, 2, 3)
        self.ca.publish(self.folder)

    def issue(self, holder: str, hosts: list[str]) -> None:
        self.ca.issue(self.folder / holder.replace("/", "-"), hosts, f"portcullis://cluster/{self.cluster}/{holder}")

    def issue_nodes(self, *nodes: int) -> None:
        for node in nodes:
            self.issue(f"node/{node}", node_hosts(node))

    def revoke(self, *stems: str) -> None:
        for stem in stems:
            self.ca.revoke(self.folder / f"{stem}.pem")
        self.ca.publish(self.folder)

    def replace_secret(self) -> None:
        self.desk.type(REPLACE_SECRET)


def start_services(guide: Guide) -> tuple[Store, Provider]:
    """Also writes the files that the guide's commands read."""
    desk, work = guide.desk.folder, guide.desk.folder.parent
    load_plugin_image(work / "plugin", find(r'(?<=image: ")[^"]+', guide.example(SECTION)["keyService"]))
    store = Store(work / "store", work / "logs/minio.log")
    (desk / "s3.env").write_text(store.variables())
    shutil.copy(store.ca.certificate, desk / "s3-ca.pem")
    provider = Provider(work / "provider", work / "logs/provider.log")
    (desk / "sso").mkdir()
    (desk / "sso/secret").write_text(provider.secret)
    shutil.copy(provider.ca.certificate, desk / "sso")
    return store, provider


def restore(day_two: DayTwo, certificates: Certificates) -> None:
    certificates.issue_nodes(11, 12, 13)
    certificates.replace_secret()
    certificates.revoke("node-1", "node-2", "node-3", "node-4")
    revocation = "kubectl -n portcullis exec deploy/controller -- portcullis key pki revoke /work/authority node/$id"
    from_volume = "restore.claim=backup-node-1-0,restore.from={/old}"
    day_two.restore({from_volume: "restore.from={s3://first/backups}", revocation: REPLACE_SECRET})


def replace_certificates(day_two: DayTwo, certificates: Certificates) -> None:
    with day_two.step("renew and revoke by replacing the secret", [11, 12, 13]):
        bob = Operator(day_two.guide.desk.folder / "admins/bob/context.json")
        bob.ask("node", "list")
        certificates.issue_nodes(11)
        certificates.issue("user/cluster-controller", [])
        certificates.revoke("user-bob")
        for user in ("ann", "bob"):
            (certificates.folder / f"user-{user}.key").unlink()
        certificates.replace_secret()
        renewed = serial_of((certificates.folder / "node-11.pem").read_text())
        eventually(lambda: expect(served_serial(11) == renewed, "node 11 serves its old certificate"), SECONDS_MAX)
        eventually(lambda: bob.is_revoked([11, 12, 13]), SECONDS_MAX)


def check(guide: Guide) -> str:
    with step("start the outside services"):
        certificates, (store, provider) = Certificates(guide), start_services(guide)
    with step("install the chart"):
        guide.set_values(guide.example(SECTION) | {"portal": f'portal: {{publicUrl: "{PORTAL}"}}\n'})
        guide.follow(SECTION)
        guide.follow("Install")
        guide.follow("Command line", {"root-key authority controller": "root-key controller"})
        ann = guide.desk.folder / "admins/ann/context.json"
        operator = Operator(ann)
        operator.await_members([1, 2, 3])
        expect(json.loads(stored("portcullis", "root-key", "cluster.key"))["ciphertext"], "the root key is in the open")
    with step("import OFAC's list, and record a crossing after a single sign-on"):
        guide.desk.folder.with_name("ofac").symlink_to(OFAC)
        guide.follow("Import")
        provider.record_crossing(PORTAL, "lee")
    day_two = DayTwo(guide, operator, Lanes(ann))
    with day_two.step("verify a backup in S3", [1, 2, 3]):
        operator.back_up_first_node()
        expect(any((store.data / "first/backups/node-1").iterdir()), "the bucket has no backup of node 1")
        in_namespace("create", "job", "verification", "--from=cronjob/verify-backup-1")
        in_namespace("wait", "job/verification", "--for=condition=Complete", f"--timeout={SECONDS_MAX}s")
    certificates.issue_nodes(4)
    certificates.replace_secret()
    day_two.add_node()
    restore(day_two, certificates)
    replace_certificates(day_two, certificates)
    return day_two.lanes.summary()
