"""Manifests, the container file and units, without running them."""

import functools
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any

import yaml

from .common import BIN, K8S, ROOT, Skipped, need, need_programs, none, run, scratch

# Kubernetes supports its three newest minor versions; the schemas' package, which scripts/setup pins, says which these are.
SUPPORTED = 3
CLIENTS = ("portal", "gateway")
# The name of the service and the network policy by which lanes reach a port.
LANES = "lanes"
OPERATORS = "monitoring.coreos.com/v1"


def need_kustomize():
    need("kubectl")
    version = json.loads(run("kubectl", "version", "--client", "--output=json")).get("kustomizeVersion", "v0")
    if int(re.match(r"v(\d+)", version)[1]) < 5:
        raise Skipped("this kubectl has no kustomize 5: 1.27 or newer is needed")


def objects_of(text: str) -> list[Any]:
    return [it for it in yaml.safe_load_all(text) if it]


@functools.cache
def overlays() -> dict[str, list[Any]]:
    need_kustomize()
    return {path.name: objects_of(run("kubectl", "kustomize", path)) for path in sorted(K8S.glob("overlays/*"))}


@functools.cache
def client(name: str) -> list[Any]:
    need_kustomize()
    return objects_of(run("kubectl", "kustomize", K8S / name))


def client_pod(name):
    (deployment,) = of_kind(client(name), "Deployment")
    return template(deployment)["spec"]


def of_kind(objects: list[Any], *kinds: str) -> list[Any]:
    return [it for it in objects if it["kind"] in kinds]


def template(workload: Any) -> Any:
    return (workload["spec"]["jobTemplate"] if workload["kind"] == "CronJob" else workload)["spec"]["template"]


def schema_faults(built: list[Any]) -> tuple[list[str], int, list[str]]:
    """The faults, how many different objects were checked, and against which versions."""
    try:
        from kubernetes_validate import utils
    except ModuleNotFoundError:
        raise Skipped("Python has no kubernetes-validate (scripts/setup --full)") from None
    versions = list(dict.fromkeys(map(utils.major_minor, utils.all_versions())))[-SUPPORTED:]
    objects = {json.dumps(it): it for it in built if it["apiVersion"] != OPERATORS}
    faults = []
    for it in objects.values():
        for version in versions:
            try:
                utils.validate(it, version, strict=True)
            except (utils.ValidationError, utils.SchemaNotFoundError) as error:
                faults.append(f"{utils.kn(it)} in {version}: {error.message}")
    return faults, len(objects), versions


def schemas():
    faults, count, versions = schema_faults([it for built in [*overlays().values(), *map(client, CLIENTS)] for it in built])
    none(faults)
    return f"{count} objects of {', '.join(overlays())}, the portal and the gateway fit {', '.join(versions)}; not the operator's kinds, for lack of a schema"


def selects(selector: Any, labels: Any) -> bool:
    expressions = selector.get("matchExpressions", [])
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        it["operator"] == ("In" if labels.get(it["key"]) in it["values"] else "NotIn") for it in expressions
    )


def pod_rules(pod: Any) -> Iterator[tuple[str, Any]]:
    outer = pod.get("securityContext", {})
    yield "not root", outer.get("runAsNonRoot") and outer.get("runAsUser")
    yield "seccomp", outer.get("seccompProfile") == {"type": "RuntimeDefault"}
    yield "nothing of the host", not any(pod.get(key) for key in ("hostNetwork", "hostPID", "hostIPC"))
    yield "no token", pod.get("automountServiceAccountToken") is False
    yield "plain volumes", all(set(it) <= {"name", "secret", "configMap", "projected", "emptyDir", "ephemeral", "persistentVolumeClaim"} for it in pod["volumes"])
    locked = {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}
    for container in pod["containers"] + pod.get("initContainers", []):
        yield "a read-only root, no capabilities, no escalation", container.get("securityContext") == locked
        for bound in ("requests", "limits"):
            yield bound, {"cpu", "memory"} <= set(container.get("resources", {}).get(bound, {}))
        yield "an image of a version", re.search(r":\d[^/]*$", container["image"])


def flag_of(workload, name):
    return dict(it.partition("=")[::2] for it in template(workload)["spec"]["containers"][0]["args"]).get(name, "")


def place(workload, name):
    """The S3 prefix or the volume claim behind a flag."""
    if flag_of(workload, name).startswith("s3://"):
        return flag_of(workload, name).replace("$(NODE)", template(workload)["metadata"]["labels"]["portcullis/node"])
    if workload["kind"] == "StatefulSet":
        return f"backup-{workload['metadata']['name']}-0"
    return template(workload)["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"]


def port_rules(pod, objects, cores):
    """What a port needs to serve its lanes while its machine is cut off, and as the link returns."""
    labels, tolerated = pod["metadata"]["labels"], pod["spec"].get("tolerations", [])
    for taint in ("unreachable", "not-ready"):
        yield f"a port stays on a machine that is {taint}", {"key": f"node.kubernetes.io/{taint}", "operator": "Exists", "effect": "NoExecute"} in tolerated
    yield "a port tolerates its machine's taint", {"key": "portcullis/port", "operator": "Exists", "effect": "NoSchedule"} in tolerated
    own = {it["kind"]: it["spec"] for it in objects if it["metadata"]["name"] == LANES}
    service, policy = own.get("Service", {}), own.get("NetworkPolicy", {})
    local = {"type": "NodePort", "externalTrafficPolicy": "Local", "publishNotReadyAddresses": True}
    yield "a fixed local address for lanes", local.items() <= service.items() and all("nodePort" in it for it in service["ports"])
    for selector in ({"matchLabels": service.get("selector", {})}, policy.get("podSelector", {})):
        yield "lanes reach ports and no core node", [it for it in [labels, *cores] if selects(selector, it)] == [labels]


def cluster_rules(objects):
    sets = of_kind(objects, "StatefulSet")
    nodes = [template(it)["metadata"]["labels"] for it in sets]
    pods = [template(it)["metadata"]["labels"] for it in of_kind(objects, "StatefulSet", "CronJob")]
    chosen = lambda selector: [labels for labels in pods if selects(selector, labels)]
    (namespace,), (budget,) = of_kind(objects, "Namespace"), of_kind(objects, "PodDisruptionBudget")
    yield "restricted pods", namespace["metadata"]["labels"].get("pod-security.kubernetes.io/enforce") == "restricted"
    cores = [labels for it, labels in zip(sets, nodes) if not flag_of(it, "--port-code")]
    yield "one core node away at most", budget["spec"].get("minAvailable") == len(cores) - 1 and chosen(budget["spec"]["selector"]) == cores
    closed = {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}
    yield "a network that is closed", closed in [it["spec"] for it in of_kind(objects, "NetworkPolicy")]
    served = {it["metadata"]["name"]: chosen({"matchLabels": it["spec"]["selector"]}) for it in of_kind(objects, "Service")}
    yield "names for all nodes, and only core nodes for clients", served["peers"] == nodes and served["portcullis"] == cores
    for it in sets:
        if flag_of(it, "--port-code"):
            yield from port_rules(template(it), objects, cores)
    regions = [template(it)["metadata"]["annotations"]["portcullis/region"] for it in sets]
    yield "no region with half of the voters", len(set(regions)) == 1 or max(map(regions.count, regions)) * 2 < len(regions)
    verified = [place(job, "--from") for job in of_kind(objects, "CronJob")]
    yield "each backup is verified", verified == [place(it, "--backup-dir") for it in sets if not flag_of(it, "--port-code")]
    for it, labels in zip(sets, nodes):
        pod, name = template(it)["spec"], f"node-{labels['portcullis/node']}"
        yield "one pod, restarted by hand", it["spec"]["replicas"] == 1 and it["spec"]["updateStrategy"]["type"] == "OnDelete"
        yield "its own certificate", it["metadata"]["name"] == name == pod["volumes"][0]["secret"]["secretName"]
        yield "spread over all nodes", all(chosen(by["labelSelector"]) == nodes for by in pod.get("topologySpreadConstraints", []))


def policies():
    faults = [f"the {name}: {rule}" for name in CLIENTS for rule, holds in pod_rules(client_pod(name)) if not holds]
    for overlay, objects in overlays().items():
        faults += [f"{overlay}: {rule}" for rule, holds in cluster_rules(objects) if not holds]
        for it in of_kind(objects, "StatefulSet", "CronJob"):
            faults += [f"{overlay}, {it['metadata']['name']}: {rule}" for rule, holds in pod_rules(template(it)["spec"]) if not holds]
    if not re.search(r"^USER [1-9]", (K8S / "Containerfile").read_text(), re.M):
        faults.append("Containerfile: not root, by number")
    none(f"does not hold in {fault}" for fault in faults)
    return "no root, read-only roots, limits, a closed network, one core node away at most, ports that outlast an outage"


def units():
    need("systemd-analyze")
    with scratch() as work:
        for unit in K8S.glob("systemd/*"):
            # It wants to find the program.
            (work / unit.name).write_text(re.sub(r"/usr/local/bin/\S+", shutil.which("true"), unit.read_text()))
        # Of a key that it does not know it only warns.
        said = subprocess.run(["systemd-analyze", "verify", *work.iterdir()], capture_output=True, text=True)
        none(line for line in said.stderr.splitlines() if said.returncode or "portcullis" in line)
        for service in work.glob("*.service"):
            run("systemd-analyze", "security", "--offline=true", "--threshold=25", service)
    return "systemd-analyze takes them, and rates their exposure at 2.5 of 10 at most"


@functools.cache
def usage(program, *words):
    folder = K8S if (K8S / program).exists() else BIN
    done = subprocess.run([folder / program, *words, "--help"], capture_output=True, text=True)
    return "" if done.returncode else done.stdout


def unknown(line: str) -> list[str]:
    """What the programs do not know of a command line."""
    program, *words = line.split()
    path = []
    # `portcullis-node` does not list its commands; what follows a command of `portcullis` may be an argument.
    for word in words:
        if not re.fullmatch(r"[a-z][a-z-]*", word):
            break
        if program == "portcullis-node" or "<COMMAND>" in usage(program, *path).partition("Usage:")[2].split("\n")[0]:
            path.append(word)
    if not usage(program, *path):
        return [f"there is no `{program} {' '.join(path)}`"]
    flags = re.findall(r"(?<= )--[a-z-]+", line)
    return [f"`{' '.join([program, *path])}` has no {flag}" for flag in flags if not re.search(rf"{flag}(?![\w-])", usage(program, *path))]


def wiring(objects):
    """Ports and files of an overlay that lead nowhere. That probes and metrics answer under their paths is shown by `pods`."""
    for it in of_kind(objects, "StatefulSet", "CronJob"):
        (container,) = template(it)["spec"]["containers"]
        line = " ".join(container["command"] + container["args"])
        yield from unknown(line)
        mounts = tuple(mount["mountPath"] + "/" for mount in container["volumeMounts"])
        yield from (f"{path} is on no volume" for path in re.findall(r"=(/\S+)", line) if not f"{path}/".startswith(mounts))
        if it["kind"] == "StatefulSet":
            ports = {name: int(re.search(rf"--{flag}=\S*:(\d+)", line)[1]) for name, flag in (("grpc", "bind"), ("http", "http"))}
            if not re.search(rf"--listen=\S*:{ports['grpc']} ", line):
                yield "a node tells another port than it binds"
            if ports != {port["name"]: port["containerPort"] for port in container["ports"]}:
                yield f"the ports of the container are not {ports}"
    for service in of_kind(objects, "Service"):
        yield from (f"no node listens on {it}" for it in service["spec"]["ports"] if ports.get(it["targetPort"]) != it["port"])
    for policy in of_kind(objects, "NetworkPolicy"):
        opened = {port["port"] for rule in policy["spec"].get("ingress", []) for port in rule["ports"]}
        if opened and opened != ({ports["grpc"]} if policy["metadata"]["name"] == LANES else set(ports.values())):
            yield f"the network policy opens {opened}"
    for monitor in of_kind(objects, "ServiceMonitor"):
        found = [it for it in of_kind(objects, "Service") if selects(monitor["spec"]["selector"], it["metadata"]["labels"])]
        if len(found) != 1 or monitor["spec"]["endpoints"][0]["port"] not in [port["name"] for port in found[0]["spec"]["ports"]]:
            yield "the service monitor finds no port"
    if f"EXPOSE {ports['grpc']} {ports['http']}\n" not in (K8S / "Containerfile").read_text():
        yield "the container file exposes other ports"


def names():
    need_programs()
    faults = [fault for objects in overlays().values() for fault in wiring(objects)]
    lines = [line for unit in K8S.glob("systemd/*.service")
             for line in re.findall(r"^ExecStart=\S*/(.*)", unit.read_text().replace("\\\n", ""), re.M)]
    lines += [" ".join(it["command"] + it["args"]) for name in CLIENTS for it in client_pod(name)["containers"]]
    runbooks, install = ((ROOT / "docs/operate" / page).read_text() for page in ("runbooks.md", "install.md"))
    pods = (K8S / "README.md").read_text()
    # In these parts, a bare flag is the node's.
    pages = [runbooks, install[install.index("\n## Installing by hand\n") :], pods[pods.index("\n## Installing by hand\n") : pods.index("\n### Helm without the controller\n")]]
    lines += [line for page in pages for line in re.findall(r"`(portcullis(?:-node)?\s[^`]*)`", page)]
    lines += [f"portcullis-node {flag}" for page in pages for flag in re.findall(r"`(--[a-z-]+)[^`]*`", page)]
    program = (BIN / "portcullis-node").read_bytes()
    faults += [f"the node has no {name}" for page in pages for name in re.findall(r"`(portcullis_\w+)", page) if name.encode() not in program]
    none(faults + [fault for line in lines for fault in unknown(line)])
    return f"the programs know the flags, ports and files of all overlays, and {len(lines)} commands and flags of units and pages"
