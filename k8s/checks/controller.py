"""The chart with its controller: what it renders, and what a real kube-apiserver makes of that."""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .apiserver import pod, server
from .common import K8S, ROOT, Failed, need, none, run, scratch
from .manifests import OPERATORS, of_kind, pod_rules, schema_faults, selects, template
from .packaging import FIRST_START, FOUNDING, NAMESPACE, NEW_NODES, PLAN, PORTAL, RESTORE, helm, layout, rendered

RELEASED = "fec49ebf"
WORKLOADS = ("StatefulSet", "CronJob", "Deployment", "Job")
PORT = {"port": "2404", "addresses": ["198.51.100.10"]}
NODES: list[dict[str, Any]] = [{"id": 1}, {"id": 2}, {"id": 3}, {"id": 4, **PORT}, {"id": 5, **PORT}]
RESOURCES = {"cpu": "1", "memory": "64Mi"}
EVERYTHING = {
    "init": {"profile": "screening", "agency": "ACME=Acme", "controls": True, "founders": {"roles": []}},
    "nodes": NODES,
    "lanes": {"cidrs": ["198.51.100.0/24"]},
    "certificates": {"secret": "issued"},
    "keyService": {
        "socket": "/run/kms/plugin.sock",
        "container": {"image": "plugin:1", "resources": {"requests": RESOURCES, "limits": RESOURCES}},
        "cidrs": ["192.0.2.1/32"],
    },
    "singleSignOn": {
        "providers": [{"name": "ID", "issuer": "https://id.example.gov", "client_id": "portal", "agency": "ACME"}],
        "secret": "provider",
        "cidrs": ["192.0.2.2/32"],
    },
    "portal": {"publicUrl": "https://portal.example.gov", "httpsSecret": "web", "serviceType": "LoadBalancer"},
    "gateway": {"enabled": True},
}
ALL = [FOUNDING, *(f"--set-json={key}={json.dumps(value)}" for key, value in EVERYTHING.items())]
ADOPTED = '--set-json=controller={"enabled": true, "account": {"user": "operator", "agency": "CBP", "port": "2404"}}'
Rules = Iterator[tuple[str, object]]


def named(objects: list[Any], kind: str, name: str) -> Any:
    return next(it for it in of_kind(objects, kind) if it["metadata"]["name"] == name)


def names(objects: list[Any], kind: str) -> list[str]:
    return sorted(it["metadata"]["name"] for it in of_kind(objects, kind))


def settings(objects: list[Any]) -> Any:
    return json.loads(named(objects, "ConfigMap", "controller-settings")["data"]["settings.json"])


def container(workload: Any) -> Any:
    return template(workload)["spec"]["containers"][0]


def opened(objects: list[Any], workload: Any, direction: str) -> list[tuple[int, Any]]:
    """Each port and peer that the network policies open for a workload's pods. The peer `None` is any address."""
    policies = [
        it["spec"]
        for it in of_kind(objects, "NetworkPolicy")
        if it["metadata"]["namespace"] == workload["metadata"]["namespace"]
        and selects(it["spec"]["podSelector"], template(workload)["metadata"]["labels"])
    ]
    rules = [rule for policy in policies for rule in policy.get(direction, [])]
    peers = "to" if direction == "egress" else "from"
    return [(it["port"], peer) for rule in rules for it in rule["ports"] for peer in rule.get(peers, [None])]


def common_rules(objects: list[Any]) -> Rules:
    controller = named(objects, "Deployment", "controller")
    for it in of_kind(objects, *WORKLOADS):
        name, spec = it["metadata"]["name"], template(it)["spec"]
        for rule, holds in pod_rules(spec):
            yield f"{name}: {rule}", holds or (it is controller and rule == "no token")
        has_root_key = any(volume["name"] == "root-key" for volume in spec["volumes"])
        is_client = name in ("portal", "gateway", "refresh")
        yield f"{name} is apart from the root key", is_client == (it["metadata"]["namespace"] != NAMESPACE)
        yield (
            f"{name} has no way out",
            not has_root_key or all(to or n == 53 for n, to in opened(objects, it, "egress")),
        )
    text = named(objects, "ConfigMap", "controller-settings")["data"]["settings.json"]
    digest = hashlib.sha256(text.encode()).hexdigest()
    yield "new settings restart the controller", digest in template(controller)["metadata"]["annotations"].values()
    reached = {port for port, _ in opened(objects, controller, "egress")}
    yield "the controller reaches DNS, the API server and the nodes", {53, 6443, 7000} <= reached
    yield "nothing reaches the controller", not opened(objects, controller, "ingress")
    budget = named(objects, "PodDisruptionBudget", "portcullis")["spec"]
    yield "a crashing pod can be evicted", budget["unhealthyPodEvictionPolicy"] == "AlwaysAllow"
    peer = {"podSelector": controller["spec"]["selector"]}
    for it in of_kind(objects, "StatefulSet"):
        start = {"configMapRef": {"name": it["metadata"]["name"].replace("node", "start"), "optional": True}}
        yield "a node reads its start settings", start in container(it)["envFrom"]
        yield "a node admits the controller", (7000, peer) in opened(objects, it, "ingress")


def default_rules(objects: list[Any]) -> Rules:
    yield "three nodes", names(objects, "StatefulSet") == ["node-1", "node-2", "node-3"]
    yield "the portal", names(objects, "Deployment") == ["controller", "portal"]
    yield "the refresh", "refresh" in names(objects, "CronJob")
    yield "the administrators", {"--admin=ann", "--admin=bob"} <= set(settings(objects)["init"])
    yield "no need for the Prometheus operator", all(it["apiVersion"] != OPERATORS for it in objects)
    kept = [it for it in of_kind(objects, "Namespace") if "helm.sh/resource-policy" in it["metadata"]["annotations"]]
    yield "namespaces that stay", names(kept, "Namespace") == ["portcullis-portal", "portcullis-refresh"]


def outside_rules(objects: list[Any]) -> Rules:
    sets, portal = of_kind(objects, "StatefulSet"), named(objects, "Deployment", "portal")
    clients = {"matchLabels": named(objects, "Service", "portcullis")["spec"]["selector"]}
    for it, node, certified in zip(sets, NODES, settings(objects)["nodes"], strict=True):
        is_port, tolerated = "port" in node, template(it)["spec"].get("tolerations", [])
        yield "clients reach no port", selects(clients, template(it)["metadata"]["labels"]) != is_port
        yield "only ports run on ports' machines", any(by["key"] == "portcullis/port" for by in tolerated) == is_port
        yield "lanes can verify a port", ("198.51.100.10" in certified["names"]) == is_port
    for it in [*sets, portal]:
        yield "the providers file", "--oidc-providers=/single-sign-on/providers.json" in container(it)["args"]
        yield "a way to the provider", (443, {"ipBlock": {"cidr": "192.0.2.2/32"}}) in opened(objects, it, "egress")
    yield "the portal's profile", "--screening-agency=ACME" in container(portal)["args"]
    monitoring = {"namespaceSelector": {"matchLabels": {"portcullis/monitoring": "true"}}}
    scrapers = [peer for port, peer in opened(objects, portal, "ingress") if port == 7001]
    yield "the portal's metrics", scrapers == [monitoring] and "portal" in names(objects, "PodMonitor")


def key_service_rules(objects: list[Any]) -> Rules:
    for it in of_kind(objects, *WORKLOADS):
        if it["metadata"]["namespace"] == NAMESPACE:
            flags = container(it)["args"] + (settings(objects)["init"] if it["kind"] == "Deployment" else [])
            yield "the key service's socket", "--key-service=/run/kms/plugin.sock" in flags
            yield "a way to it", (443, {"ipBlock": {"cidr": "192.0.2.1/32"}}) in opened(objects, it, "egress")


def restore_rules(objects: list[Any], job: str) -> Rules:
    yield f"only the job {job}", names(objects, "Job") == [job]
    yield "only ports run during a restore", names(objects, "StatefulSet") == ["node-4", "node-5"]
    yield "the controller knows the restored node", settings(objects)["restoring"] == [11]
    records = [it["data"] for it in of_kind(objects, "ConfigMap") if it["metadata"]["name"] == "restored"]
    yield "a restore is recorded, and a plan is not", records == ([] if job == "restore-plan" else [{"lowest": "11"}])


def renders() -> str:
    need("helm")
    new_nodes = f"--set-json=nodes={json.dumps([{'id': 12}, {'id': 11}, *NODES[3:]])}"
    with scratch() as work:
        plain, full = rendered(work, FOUNDING), rendered(work, *ALL, f"--api-versions={OPERATORS}")
        planning, restoring = (rendered(work, *ALL, new_nodes, *flags) for flags in ([RESTORE, PLAN], [RESTORE]))
        adopted, restarting = (rendered(work, *PORTAL, flag) for flag in (ADOPTED, "--set=controller.enabled=true"))
        older = named(rendered(work, *PORTAL), "Deployment", "portal")
        every = [plain, full, planning, restoring, adopted, restarting]
        rules = [
            *(rule for objects in every for rule in common_rules(objects)),
            *default_rules(plain),
            *outside_rules(full),
            *(rule for objects in (full, planning, restoring) for rule in key_service_rules(objects)),
            *restore_rules(planning, "restore-plan"),
            *restore_rules(restoring, "restore-11"),
            ("an adopted release is not founded", "init" not in settings(adopted) and "account" in settings(adopted)),
            ("restarts need no rights elsewhere", len(of_kind(restarting, "Role")) == 1),
            ("an older portal gets no new flag", "--http-beyond-loopback" not in container(older)["args"]),
        ]
        faults = [f"does not hold: {rule}" for rule, holds in rules if not holds]
        none(faults + schema_faults([it for objects in every for it in objects])[0])
    return f"{len(every)} sets of values give valid objects, closed networks and hardened pods"


def refused(work: Path, message: str, *flags: str) -> None:
    try:
        helm(work, "upgrade", "portcullis", K8S, "--set=image.tag=next", *flags)
    except Failed as failed:
        if message not in str(failed):
            raise
    else:
        raise Failed(f"an upgrade was not refused with `{message}`")


def founding(work: Path, kubectl: Any) -> None:
    """A new release: its pods, the controller's rights, the upgrades that are refused, and what an uninstallation leaves."""

    def may(namespace: str, *words: str) -> bool:
        account = f"--as=system:serviceaccount:{NAMESPACE}:controller"
        try:
            return bool(kubectl("auth", "can-i", account, f"--namespace={namespace}", *words))
        except Failed:
            return False

    for flags in ([FOUNDING], ALL, ALL, [*ALL, RESTORE, PLAN]):
        helm(work, "upgrade", "--install", "portcullis", K8S, *flags)
        pods = [pod(it) for it in of_kind(rendered(work, *flags), *WORKLOADS)]
        kubectl("create", "--dry-run=server", "--filename=-", objects=pods)
    rights = {
        (NAMESPACE, "update", "secrets"): True,
        (NAMESPACE, "list", "statefulsets"): True,
        (NAMESPACE, "create", "pods", "--subresource=eviction"): True,
        ("portcullis-refresh", "create", "secrets"): True,
        (NAMESPACE, "create", "pods"): False,
        (NAMESPACE, "delete", "persistentvolumeclaims"): False,
        ("portcullis-portal", "list", "pods"): False,
        ("default", "get", "secrets"): False,
    }
    none(f"the controller's right {right} is not {held}" for right, held in rights.items() if may(*right) != held)
    refused(work, "controller.enabled: is not set")
    kubectl("create", "secret", "generic", "controller", f"--namespace={NAMESPACE}")
    refused(work, "administrators: is empty")
    refused(work, "nodes: lacks the installed node 4", FOUNDING)
    helm(work, "upgrade", "portcullis", K8S, FOUNDING, "--set=removed={4,5}")
    for flags in ([RESTORE], []):
        helm(work, "upgrade", "portcullis", K8S, FOUNDING, NEW_NODES, *flags)
    refused(work, "nodes: a restore replaced", FOUNDING, "--set=removed={11,12,13}")
    helm(work, "uninstall", "portcullis")
    kubectl("get", "configmap/restored", f"--namespace={NAMESPACE}")
    if "Terminating" in kubectl("get", "namespaces"):
        raise Failed("an uninstallation deletes a namespace")


def adoption(work: Path, kubectl: Any) -> None:
    """The released chart is upgraded in place while its pods run, and then gets the controller."""
    run("git", "archive", f"--output={work}/released.tar", RELEASED, "k8s", cwd=ROOT)
    run("tar", "--extract", "--file=released.tar", cwd=work)
    flags = [layout("sharded"), *PORTAL, "--set=monitoring.enabled=false"]

    def live(*words: str) -> Any:
        return json.loads(kubectl("get", *words, f"--namespace={NAMESPACE}", "--output=json"))

    def restart() -> None:
        kubectl("delete", "pods", "--all", f"--namespace={NAMESPACE}")
        kubectl("create", "--filename=-", objects=[pod(it) for it in live("statefulsets")["items"]])

    def upgrade(*more: str, clients: int) -> None:
        helm(work, "upgrade", "portcullis", K8S, *flags, *more)
        service, budget = (live(f"{kind}/portcullis")["spec"]["selector"] for kind in ("service", "pdb"))
        labels = [it["metadata"]["labels"] for it in live("pods")["items"]]
        counts = [sum(selects(by, it) for it in labels) for by in ({"matchLabels": service}, budget)]
        if counts != [clients, 6]:
            raise Failed(f"the service and the budget select {counts} pods, not {[clients, 6]}")

    helm(work, "install", "portcullis", work / "k8s", *flags, f"--set={FIRST_START['sharded']}")
    restart()
    upgrade(clients=7)
    upgrade(ADOPTED, "--set=nodes[6].addresses={198.51.100.10}", clients=7)
    restart()
    upgrade(ADOPTED, "--set=nodes[6].addresses={198.51.100.10}", clients=6)


def installs() -> str:
    need("helm", "kube-apiserver", "etcd", "openssl", "git")
    for story, folders in ((founding, ["base"]), (adoption, ["base", "portal", "gateway"])):
        with scratch() as work, server(work) as kubectl:
            for folder in folders:
                kubectl("apply", f"--filename={K8S / folder}/namespace.yaml")
            story(work, kubectl)
    return f"a kube-apiserver accepts a new release, limits its controller, and upgrades and adopts one of {RELEASED}"
