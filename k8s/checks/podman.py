"""Follows the Compose guide of docs/operate/install.md under Podman, in namespaces with no route out."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from .common import BIN, K8S, ROOT, Failed, Skipped, eventually, need, need_programs, run, scratch
from .desk import OFAC, Desk, blocks, expect, record_crossing
from .isolation import make_private, need_namespaces, run_isolated

PAGE = ROOT / "docs/operate/install.md"


def compose_guide() -> str:
    need("podman", "docker-compose", "buildah", "iptables", "node")
    need_programs()
    need_namespaces()
    if not (OFAC / "sdn.csv").is_file():
        raise Skipped(f"{OFAC} is missing")
    with scratch() as work:
        image = run(ROOT / "scripts/image", "--test", BIN, env=os.environ | {"CARGO_TARGET_DIR": str(work)}).strip()
        expect(run_isolated(work, "checks.podman", image) == 0, "the guide's commands failed, as shown above")
    return "the guide's commands make three nodes, import OFAC's list, and give two people links that work in Chromium"


def checkout(folder: Path, image: str) -> None:
    """What the guide uses of the repository. Its `scripts/image` only names the image that was already made."""
    (folder / "k8s").mkdir()
    shutil.copy(K8S / "compose.yaml", folder / "k8s")
    (folder / "scripts").mkdir()
    (folder / "scripts/image").write_text(f"#!/bin/sh\necho '{image}'\n")
    (folder / "scripts/image").chmod(0o755)


def follow(work: Path, image: str) -> None:
    desk = Desk(work, COMPOSE_PROGRESS="plain")
    checkout(desk.folder, image)
    shutil.copytree(OFAC, work / "ofac")
    load, found, join, use = blocks(PAGE, "Docker Compose")

    def ask(words: str) -> Any:
        return json.loads(desk.output(f"docker compose run --rm -T cli --output json {words} || true") or "{}")

    def is_ready() -> None:
        log = desk.output("docker compose logs node-1")
        expect("Portcullis is ready" in log, log)

    def every_node_votes() -> None:
        members = ask("node list")
        expect([it["voter_in"] for it in members.get("nodes", [])] == [members.get("groups")] * 3, str(members))

    def typed(lines: str) -> str:
        """Podman 4.3 loses the exit code of `run --rm`."""
        text = desk.type(lines)
        expect(not re.search(r"(?m)^error\b", text), f"{lines}\n{text}")
        return text

    shown = typed(*blocks(PAGE, "Podman")) + typed(load) + typed(found)
    eventually(is_ready)
    shown += typed(join) + typed(use)
    eventually(every_node_votes)
    for user in ("bob", "lee"):
        record_crossing(user, shown)
    desk.type("docker compose down && docker compose up --detach")
    eventually(lambda: expect(len(ask("crossing list --port 2404").get("crossings", [])) == 2, "a crossing is lost"))


def container_logs() -> str:
    each = "podman ps --all; for it in $(podman ps --all --quiet); do podman logs --tail=10 $it; done 2>&1"
    return subprocess.run(["sh", "-c", each], capture_output=True, text=True).stdout


if __name__ == "__main__":
    try:
        follow(make_private(), sys.argv[1])
    except Failed as failed:
        sys.exit(f"{container_logs()}\n{failed}")
