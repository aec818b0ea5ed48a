"""The Helm chart and the Compose file."""

import difflib
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .apiserver import pod, server
from .common import K8S, ROOT, Failed, need, need_programs, none, run, scratch
from .manifests import CLIENTS, client, objects_of, of_kind, overlays, pod_rules, schema_faults, template, unknown

NAMESPACE = "portcullis"
PORTAL = ["--set=portal.enabled=true,portal.publicUrl=https://portal.example.gov,gateway.enabled=true"]
FIRST_START = {
    "kind": "firstStart.found={1,2,3}",
    "one-region": "firstStart.found={1,2,3}",
    "three-regions": "firstStart.found={1,2,3,4,5}",
    "sharded": "firstStart.found={1,2,3},firstStart.join={4,5,6,7}",
}
NEW_NODES = '--set-json=nodes=[{"id": 11, "zone": "a"}, {"id": 12, "zone": "b"}, {"id": 13, "zone": "c"}]'
RESTORES = [
    [NEW_NODES, "--set=restore.from={/old/1,/old/2},restore.claim=old,volumes.data.class=fast"],
    [NEW_NODES, "--set=restore.from={s3://old/backups},s3.enabled=true,s3.cidrs={192.0.2.0/24}"],
]
FOUNDING = "--set=administrators={ann,bob}"
RESTORE = "--set=restore.from={/old},restore.claim=backup-node-1-0"
PLAN = "--set=restore.reason=the data is lost"
# Values that must be refused, and the key that the error must name.
BAD_VALUES = {
    "nodes=[]": "nodes",
    'nodes=[{"id": 1}, {"id": 1}]': "nodes",
    'nodes=[{"id": 1}, {"id": 2, "port": 2404}]': "port",
    'nodes=[{"id": 1}, {"id": 2, "port": "2404"}]': "lanes.cidrs",
    "firstStart.found=[4]": "firstStart.found",
    "firstStart.join=[1, 2, 3]": "firstStart.join",
    'volumes.data.size="100"': "size",
    "s3.enabled=true": "s3.cidrs",
    "portal.enabled=true": "portal.publicUrl",
    'portal.publicUrl="http://portal.example.gov"': "publicUrl",
    "portal.replica=3": "replica",
    'restore.from=["/old"]': "restore.claim",
    'restore.reason="lost"': "restore.from",
    'restore={"from": ["/old"], "claim": "old", "nodes": [4]}': "restore.nodes",
    'restore={"from": ["/old"], "claim": "old", "nodes": [1]}': "restore.nodes",
    'administrators=["ann"]': "administrators",
    'administrators=["ann", "ann"]': "administrators",
    'administrators=["ann", "Bob"]': "administrators",
    "controller.enabled=true,firstStart.found=[1]": "firstStart",
    'administrators=["ann", "bob"],controller.enabled=false': "controller.enabled",
    'administrators=["ann", "bob"],firstStart.found=[1]': "firstStart",
    'administrators=["ann", "bob"],nodes=[{"id": 1}, {"id": 2, "port": "1"}],lanes.cidrs=["192.0.2.0/24"]': "addresses",
    'nodes=[{"id": 1, "addresses": ["192.0.2.1"]}]': "addresses",
    'controller={"enabled": true, "account": {"user": "operator"}}': "agency",
    'init.coursePassed=["yesterday"]': "coursePassed",
    "init.ports=[2404]": "ports",
    "refresh.enabled=true": "refresh.enabled",
    'certificates.secret="issued"': "certificates.secret",
    'keyService.socket="/run/kms/plugin.sock"': "keyService",
    'singleSignOn.providers=[{"name": "a", "issuer": "b", "client_id": "c", "agency": "d"}]': "singleSignOn.cidrs",
    'portal.serviceType="Ingress"': "serviceType",
}


def helm(work: Path, *words: Any) -> str:
    """It reaches no cluster but that of `server(work)`."""
    return run("helm", f"--kubeconfig={work}/kubeconfig", f"--namespace={NAMESPACE}", *words)


def rendered(work: Path, *flags: str) -> list[Any]:
    return objects_of(helm(work, "template", "portcullis", K8S, *flags))


def layout(overlay: str) -> str:
    return f"--values={K8S}/overlays/{overlay}/values.yaml"


def comparable(objects: list[Any]) -> list[str]:
    """Without the namespaces, the digests in the names of config maps, and the order of mounts."""
    texts = []
    for it in json.loads(json.dumps(objects)):
        if it["kind"] == "StatefulSet":
            template(it)["spec"]["containers"][0]["volumeMounts"].sort(key=lambda mount: mount["name"])
        if (it["kind"], it["metadata"]["name"]) == ("Service", "portcullis"):
            # The chart adds it only when it can see the pods, which the check `adoption` covers.
            it["spec"]["selector"].pop("portcullis/role", None)
        if it["kind"] != "Namespace":
            texts.append(re.sub(r'"(portal|gateway)-\w{10}"', r'"\1"', json.dumps(it, indent=1, sort_keys=True)))
    return "\n".join(sorted(texts)).splitlines()


def refusals(work: Path) -> Iterator[str]:
    for value, key in BAD_VALUES.items():
        try:
            rendered(work, f"--set-json={value}")
            yield f"{value} is accepted"
        except Failed as failed:
            # The first line repeats the command.
            if key not in str(failed).partition("\n")[2]:
                yield f"the error for {value} does not name {key}"


def chart() -> str:
    need("helm")
    faults: list[str] = []
    with scratch() as work:
        for name, objects in overlays().items():
            flags = [layout(name), f"--set={FIRST_START[name]}", "--set=portal.metrics=true"]
            if name == "sharded":
                flags, objects = flags + PORTAL, objects + [it for each in CLIENTS for it in client(each)]
            helm(work, "lint", "--strict", K8S, *flags)
            expected = comparable(objects)
            found = comparable(rendered(work, *flags))
            if lines := list(difflib.unified_diff(expected, found, name, "chart", lineterm="")):
                faults.append("\n  ".join(lines[:40]))
        faults += refusals(work)
        for flags in RESTORES:
            objects = rendered(work, *flags)
            faults += schema_faults(objects)[0]
            if of_kind(objects, "StatefulSet") or len(of_kind(objects, "Job")) != 3:
                faults.append("a restore must run a job for each node, and no node")
            for job in of_kind(objects, "Job"):
                faults += [f"a restore: {rule}" for rule, holds in pod_rules(template(job)["spec"]) if not holds]
        none(faults)
    return (
        f"it renders the objects of {', '.join(overlays())}, portal and gateway, and names {len(BAD_VALUES)} bad values"
    )


def released() -> str:
    need("helm", "kube-apiserver", "etcd", "openssl")
    # This server lacks the Prometheus operator's kinds.
    common = [*PORTAL, "--set=monitoring.enabled=false"]
    with scratch() as work, server(work) as kubectl:

        def upgrade(*flags: str) -> None:
            helm(work, "upgrade", "--install", "portcullis", K8S, *common, *flags)
            workloads = of_kind(rendered(work, *common, *flags), "StatefulSet", "CronJob", "Deployment", "Job")
            kubectl("create", "--dry-run=server", "--filename=-", objects=[pod(it) for it in workloads])

        def live(kinds: str, output: str = "name") -> str:
            return kubectl("get", kinds, f"--namespace={NAMESPACE}", f"--output={output}")

        for folder in ("base", *CLIENTS):
            kubectl("apply", f"--filename={K8S / folder}/namespace.yaml")
        for name, first_start in FIRST_START.items():
            upgrade(layout(name), f"--set={first_start}")
            upgrade(layout(name))
            if re.search("--(join|cluster-id)=", live("statefulsets", "json")):
                raise Failed(f"{name}: an upgrade kept the settings of the first start")
            helm(work, "uninstall", "portcullis")
        upgrade(layout("one-region"))
        upgrade(*RESTORES[0])
        during = live("statefulsets,jobs").split()
        upgrade(NEW_NODES, "--set=volumes.data.class=fast")
        claims = json.loads(live("persistentvolumeclaims", "json"))["items"]
        kept = [it["metadata"]["name"] for it in claims if "deletionTimestamp" not in it["metadata"]]
        if during != [f"job.batch/restore-{id}" for id in (11, 12, 13)]:
            raise Failed(f"during a restore there are {during}")
        if kept != [f"data-{it.partition('/')[2]}-0" for it in live("statefulsets").split()] or not kept:
            raise Failed(f"after a restore the nodes do not find their volumes among {kept}")
    return "a kube-apiserver accepts the installation and upgrade of each layout and their pods, and keeps restored volumes"


def compose() -> str:
    need("docker-compose")
    parsed = run("docker-compose", f"--file={K8S}/compose.yaml", "--profile=cli", "config", "--format=json")
    services, image = json.loads(parsed)["services"], (K8S / "Containerfile").read_text()
    faults = []
    for name, service in services.items():
        if not service.get("read_only") or service.get("cap_drop") != ["ALL"] or service.get("environment"):
            faults.append(f"{name} needs a read-only root, no capabilities and no environment")
        for volume in service["volumes"]:
            if volume["type"] != "volume" or not re.search(rf"--chown=\S+ \S+ {volume['target']}$", image, re.M):
                faults.append(f"{name}: {volume['target']} must be a named volume that the image gives to its user")
    none(faults)
    return f"Compose parses {', '.join(services)}; nothing is run"


def commands() -> str:
    """Those of the Compose guide and of the chart's jobs and deployments."""
    need("helm")
    need_programs()
    page = (ROOT / "docs/operate/install.md").read_text().replace("\\\n", "")
    found = re.findall(r"docker compose run .*?\b(?:cli|node-\S+) ([^|\n#]+)", page)
    # `unknown` expects global flags after the command.
    lines = ["portcullis " + re.sub(r"^(--as \S+) (.*)", r"\2 \1", line) for line in found]
    with scratch() as work:
        jobs = [job for flags in [*RESTORES, [*RESTORES[0], PLAN]] for job in of_kind(rendered(work, *flags), "Job")]
        jobs += of_kind(rendered(work, FOUNDING), "Deployment", "CronJob")
    lines += [" ".join(it["command"] + it["args"]) for job in jobs for it in template(job)["spec"]["containers"]]
    missing = [] if found else ["install.md has no Compose commands"]
    none([fault for line in lines for fault in unknown(line)] + missing)
    return f"the programs know the commands and flags of {len(lines)} lines"
