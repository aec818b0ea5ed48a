"""A CA that is run with OpenSSL, and what certificates say."""

import shutil
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from ..common import run
from ..desk import find

NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
DAYS = 90
SETTINGS = """
[ca]
default_ca = own
[own]
certificate = ca.pem
private_key = ca.key
database = index
new_certs_dir = .
crlnumber = number
rand_serial = yes
unique_subject = no
copy_extensions = copy
default_md = sha256
default_crl_days = 30
crl_extensions = list
policy = any
[list]
authorityKeyIdentifier = keyid
[any]
commonName = supplied
"""


def node_hosts(node: int) -> list[str]:
    return [f"node-{node}-0.peers.portcullis.svc.cluster.local", "portcullis.portcullis.svc", "localhost"]


def serial_of(text: str) -> str:
    """Of the first certificate in the text."""
    return find(r"(?<=serial=)\w+", run("openssl", "x509", "-noout", "-serial", input=text)).lower()


class Ca:
    def __init__(self, folder: Path) -> None:
        """Creates a CA, unless the folder has `ca.pem` and `ca.key`."""
        self.folder, self.certificate = folder, folder / "ca.pem"
        folder.mkdir(exist_ok=True)
        for name, text in (("settings", SETTINGS), ("index", ""), ("number", "01\n")):
            (folder / name).write_text(text)
        if not self.certificate.exists():
            own = ("-subj", f"/CN={folder.name}", "-addext", "keyUsage=keyCertSign,cRLSign", "-days", "365")
            run("openssl", "req", "-x509", *NEW_KEY, *own, "-keyout", "ca.key", "-out", "ca.pem", cwd=folder)

    def operate(self, *words: object) -> None:
        run("openssl", "ca", "-batch", "-config", "settings", *map(str, words), cwd=self.folder)

    def issue(self, stem: Path, hosts: Sequence[str], uri: str = "", age_days: int = 0) -> tuple[Path, Path]:
        """Writes the certificate and its key, and returns their files."""
        certificate, key, request = stem.with_suffix(".pem"), stem.with_suffix(".key"), self.folder / "request"
        names = ",".join([f"DNS:{host}" for host in hosts] + [f"URI:{uri}"] * bool(uri))
        usage = "extendedKeyUsage=clientAuth" + ",serverAuth" * bool(hosts)
        content = ("-subj", f"/CN={stem.name}", "-addext", f"subjectAltName={names}", "-addext", usage)
        run("openssl", "req", "-new", *NEW_KEY, *content, "-keyout", key, "-out", request)
        start = datetime.now(UTC) - timedelta(days=age_days, hours=1)
        begins, ends = (f"{it:%Y%m%d%H%M%SZ}" for it in (start, start + timedelta(days=DAYS)))
        self.operate("-notext", "-in", request, "-out", certificate, "-startdate", begins, "-enddate", ends)
        return certificate, key

    def revoke(self, certificate: Path) -> None:
        self.operate("-revoke", certificate)

    def publish(self, folder: Path) -> None:
        """Writes `ca.pem` and `revoked.pem`."""
        shutil.copy(self.certificate, folder)
        self.operate("-gencrl", "-out", folder / "revoked.pem")
