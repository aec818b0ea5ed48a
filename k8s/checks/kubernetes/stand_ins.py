"""The outside services of the guide, at its addresses in the private network. They end with the namespaces."""

import json
import os
import re
import shutil
import ssl
import subprocess
import urllib.request
from pathlib import Path

from ..common import K8S, ROOT, eventually, run
from ..desk import expect
from ..isolation import add_host
from .machine import load_image, pack_image
from .openssl import Ca

PLUGIN = K8S / "checks/stand-ins/kms-plugin.mjs"


def offer_host(name: str, address: str) -> None:
    run("ip", "address", "add", f"{address}/32", "dev", "uplink")
    add_host(name, address)


def load_plugin_image(folder: Path, name: str) -> None:
    """The key service's plugin, with this machine's Node.js."""
    root, node = folder / "root", run("node", "--print", "process.execPath").strip()
    for file in (node, *re.findall(r"/\S+(?= \(0x)", run("ldd", node))):
        copy = root / os.path.normpath(file).lstrip("/")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)
    shutil.copy(PLUGIN, root)
    load_image(pack_image(root, name, [node, f"/{PLUGIN.name}"]), name)


def start_plugin(socket: Path, log: Path) -> None:
    """The same plugin as a process of the machine."""
    socket.parent.mkdir()
    with open(log, "w") as out:
        subprocess.Popen(["node", PLUGIN, socket], stdout=out, stderr=out)
    eventually(socket.stat)


class Store:
    """MinIO over HTTPS, with a CA of its own."""

    HOST, ADDRESS = "s3.example", "192.0.2.20"
    USER, PASSWORD = "portcullis", "only-for-this-test"

    def __init__(self, folder: Path, log: Path) -> None:
        self.ca, self.data = Ca(folder), folder / "data"
        offer_host(self.HOST, self.ADDRESS)
        for name in ("data/first", "data/second", "certs"):
            (folder / name).mkdir(parents=True)
        certificate, key = self.ca.issue(folder / "store", [self.HOST])
        certificate.rename(folder / "certs/public.crt")
        key.rename(folder / "certs/private.key")
        env = dict.fromkeys(("MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"), "off")
        env |= {"MINIO_ROOT_USER": self.USER, "MINIO_ROOT_PASSWORD": self.PASSWORD}
        command = ["minio", "server", f"--address={self.ADDRESS}:443", "--certs-dir=certs", "data"]
        with open(log, "w") as out:
            subprocess.Popen(command, cwd=folder, env=os.environ | env, stdout=out, stderr=out)
        trust = ssl.create_default_context(cafile=self.ca.certificate)
        eventually(lambda: urllib.request.urlopen(f"https://{self.HOST}/minio/health/cluster", context=trust).close())

    def variables(self) -> str:
        access = f"AWS_ACCESS_KEY_ID={self.USER}\nAWS_SECRET_ACCESS_KEY={self.PASSWORD}\nAWS_REGION=us-east-1\n"
        return f"BUCKET=first\nSECOND_BUCKET=second\nAWS_ENDPOINT_URL=https://{self.HOST}\n{access}"


class Provider:
    """The OpenID Connect provider of the browser tests over HTTPS, with a CA of its own."""

    HOST, ADDRESS = "id.example", "192.0.2.30"

    def __init__(self, folder: Path, log: Path) -> None:
        self.ca = Ca(folder)
        offer_host(self.HOST, self.ADDRESS)
        pair = self.ca.issue(folder / "provider", [self.HOST])
        with open(log, "w") as out:
            self.process = subprocess.Popen(
                ["node", ROOT / "tests/browser/outside-provider.js", self.HOST, *pair],
                env=os.environ | {"TMPDIR": str(folder)},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=out,
                text=True,
            )
        self.secret = self.next_line()

    def next_line(self) -> str:
        line = self.process.stdout.readline() if self.process.stdout else ""
        expect(line, "the provider has stopped")
        return line.strip()

    def record_crossing(self, portal: str, user: str) -> None:
        print(portal, user, file=self.process.stdin, flush=True)
        result = json.loads(self.next_line())
        expect(result.get("user") == user, f"{user}'s single sign-on led to {result}")
