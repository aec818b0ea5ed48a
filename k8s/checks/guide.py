"""Runs the `sh` blocks of "Installing by hand" in docs/operate/install.md, and in k8s/README.md. They run in namespaces, which end
every process that they started; stand-ins/ emulates ssh, systemd and Kubernetes there."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

from . import live
from .common import BIN, K8S, ROOT, Failed, Skipped, eventually, need, need_programs, none, run, scratch
from .manifests import need_kustomize

BY_HAND, PODS = "install.md", "../../k8s/README.md"
APART = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
# In memory, since the upper layer of a machine cannot lie within its lower one.
DESK = """
mount -t tmpfs -o mode=755 tmpfs "$WORLD"
echo '127.0.0.1 localhost' >"$WORLD/hosts"
mount --bind "$WORLD/hosts" /etc/hosts
ip link set lo up
ip link add name lan type bridge
ip address add 10.77.0.254/24 dev lan
ip link set lan up
mkdir "$WORLD/desk"
"""


def lines(page, *sections):
    text = (ROOT / "docs/operate" / page).read_text()
    parts = dict(re.findall(r"^###? (.*?)\n(.*?)(?=^###? |\Z)", text, re.M | re.S))
    blocks = [re.findall(r"^```sh\n(.*?)^```", parts.get(section, ""), re.M | re.S) for section in sections]
    if not all(blocks):
        raise Failed(f"docs/operate/{page} lacks lines in one of {sections}")
    return "".join(block for section in blocks for block in section)


def at_the_desk(name):
    need("unshare", "nsenter", "ip", "jq", "curl")
    need_programs()
    if os.geteuid() or subprocess.run([*APART, "ip", "link", "add", "name", "lan", "type", "bridge"], capture_output=True).returncode:
        raise Skipped("it takes root, for namespaces with users of their own")
    with scratch() as work:
        (work / "world").mkdir()
        path = f"{K8S}/checks/stand-ins:{BIN}:{Path(sys.executable).parent}:{os.environ['PATH']}"
        env = {"PATH": path, "WORLD": str(work / "world"), "LOGS": str(work), "HOME": str(work), "source": str(ROOT)}
        return run(*APART, sys.executable, "-m", "checks.guide", name, cwd=K8S, env=env).strip()


def follow(script):
    # Somebody at a terminal acknowledges each banner.
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"yes\n" * 20)
    with open(f"{os.environ['LOGS']}/desk.log", "w+") as log:
        command = ["timeout", "900", "bash", "-euxo", "pipefail", "-c", script]
        if subprocess.run(command, cwd=f"{os.environ['WORLD']}/desk", stdin=terminal, stdout=log, stderr=log).returncode:
            log.seek(0)
            raise Failed("".join(log.readlines()[-15:]))


def founders():
    need("jq")
    made = json.loads(run("jq", "-n", "-f", K8S / "founders.jq", "--arg", "cluster", "0", "--arg", "day", "0", "--argjson", "keys", "{}"))
    functions = set(re.findall(r'\d+ "([a-z-]+)" =>', (ROOT / "crates/model/src/access/function.rs").read_text()))
    roles = {role["id"]: set(role["functions"]) for role in made["roles"]}
    officers = [it for it in made["founders"] if it["user"] in made["agency"]["national_control_officers"]]
    faults = [f"{it['user']} differs in {name}" for it in officers for name in functions ^ set(it["assigns"])]
    faults += [f"the role administrator differs in {name}" for name in (functions - {"ncic-query"}) ^ roles["administrator"]]
    none(faults + ["the auditor cannot verify the log"] * ("cluster-status" not in roles["auditor"]))
    return f"{len(officers)} control officers may assign all {len(functions)} functions"


def machines():
    need("prometheus", "systemd-sysusers", "setpriv")
    return at_the_desk("machines")


def pods():
    need_kustomize()
    return at_the_desk("pods")


def on_machines():
    for name in ("node-1", "node-2", "node-3", "watch"):
        run("machine", name)
    follow(lines(BY_HAND, "Prepare", "Start three machines", "Bootstrap", "Finish"))
    # These appear with the first write or denial since a node's start, and the guide has neither after its restarts.
    unused = ("portcullis_index_records{", "portcullis_group_outbox_delivered_total", "portcullis_denied_total")
    # The guide inspects nobody, and scrapes no gateway or portal; the check `live` covers their series.
    answered = eventually(lambda: live.all_answer("watch:9090", live.OF_AN_OUTAGE + live.UNPROVOKED + unused + ("gateway", "portal", "verdicts", "decisions")))
    return f"the guide's lines end with a cluster under TLS, three verified backups, and {answered} queries of panels that answer"


def in_pods():
    follow(lines(BY_HAND, "Prepare") + lines(PODS, "Start the nodes") + lines(BY_HAND, "Bootstrap") + lines(PODS, "Finish"))
    return "the guide's lines found a cluster of the manifests' own commands and volumes, restart it and verify a backup; probes answer"


if __name__ == "__main__":
    try:
        run("sh", "-ec", DESK)
        print({"machines": on_machines, "pods": in_pods}[sys.argv[1]]())
    except Failed as failed:
        sys.exit(str(failed))
