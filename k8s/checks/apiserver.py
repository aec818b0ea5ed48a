"""Applies the manifests to a real kube-apiserver with its own etcd, on loopback. No controller or kubelet runs."""

import contextlib
import json
import os
import secrets
import socket
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from .common import eventually, need, run, scratch, started
from .manifests import CLIENTS, OPERATORS, client, of_kind, overlays, template


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextlib.contextmanager
def server(work: Path) -> Iterator[Callable[..., str]]:
    """Yields a kubectl that reaches this server and no other."""
    port, *others = free_ports(3)
    store, peer = (f"http://127.0.0.1:{it}" for it in others)
    token, key = secrets.token_hex(16), work / "accounts.key"
    env = {"PATH": os.environ["PATH"], "HOME": str(work), "KUBECONFIG": str(work / "kubeconfig")}
    run("openssl", "genrsa", "-out", key, "2048")
    (work / "tokens").write_text(f"{token},check,check,system:masters\n")
    cluster = {"server": f"https://127.0.0.1:{port}", "certificate-authority": str(work / "apiserver.crt")}
    (work / "kubeconfig").write_text(
        json.dumps(
            {
                "apiVersion": "v1",
                "kind": "Config",
                "current-context": "check",
                "clusters": [{"name": "check", "cluster": cluster}],
                "users": [{"name": "check", "user": {"token": token}}],
                "contexts": [{"name": "check", "context": {"cluster": "check", "user": "check"}}],
            }
        )
    )

    def kubectl(*words: str, objects: Sequence[Any] = ()) -> str:
        listed = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
        return run("kubectl", f"--kubeconfig={work}/kubeconfig", "--warnings-as-errors", *words, input=listed, env=env)

    with (
        started(
            work / "etcd.log",
            "etcd",
            f"--data-dir={work}/etcd",
            f"--listen-client-urls={store}",
            f"--advertise-client-urls={store}",
            f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
            env=env,
        ),
        started(
            work / "apiserver.log",
            "kube-apiserver",
            f"--etcd-servers={store}",
            f"--cert-dir={work}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            f"--secure-port={port}",
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.96.0.0/24",
            f"--token-auth-file={work}/tokens",
            "--authorization-mode=RBAC",
            "--service-account-issuer=check",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            # It needs the accounts that a controller would create.
            "--disable-admission-plugins=ServiceAccount",
            env=env,
        ),
    ):
        eventually(lambda: kubectl("get", "--raw=/readyz"))
        yield kubectl


def pod(workload: Any) -> dict[str, Any]:
    """The pod that a controller would create. Only pods are checked in full, and against the namespace's security level."""
    made, claims = (
        template(workload),
        [it["metadata"]["name"] for it in workload["spec"].get("volumeClaimTemplates", [])],
    )
    volumes = made["spec"]["volumes"] + [{"name": it, "persistentVolumeClaim": {"claimName": it}} for it in claims]
    names = {key: workload["metadata"][key] for key in ("name", "namespace")}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": made["metadata"] | names,
        "spec": made["spec"] | {"volumes": volumes},
    }


def applied() -> str:
    need("kube-apiserver", "etcd", "openssl")
    built, count = overlays() | {name: client(name) for name in CLIENTS}, 0
    with scratch() as work, server(work) as kubectl:
        for everything in built.values():
            objects = [it for it in everything if it["apiVersion"] != OPERATORS]
            kubectl("apply", "--server-side", "--validate=strict", "--filename=-", objects=objects)
            pods = [pod(it) for it in of_kind(objects, "StatefulSet", "CronJob", "Deployment")]
            kubectl("create", "--dry-run=server", "--filename=-", objects=pods)
            # Overlays share names. Without controllers, the deletion of a namespace would never end.
            kubectl(
                "delete", "--wait=false", "--filename=-", objects=[it for it in objects if it["kind"] != "Namespace"]
            )
            count += len(objects)
    version = run("kube-apiserver", "--version").strip()
    return f"{version} accepts {count} objects of {', '.join(built)} and their pods; the operator's kinds are left out"
