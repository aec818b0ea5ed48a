"""A Kubernetes of one machine, for private namespaces. It enforces RBAC and pod security, but no network policy."""

import hashlib
import io
import json
import os
import subprocess
import tarfile
from pathlib import Path
from typing import Any

from ..common import eventually, run
from ..isolation import cover

TOOLS = (
    *("etcd", "kubeadm", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet"),
    *("kubectl", "helm", "coredns", "containerd", "ctr", "runc", "iptables", "gcc"),
)
NAME, ADDRESS = "machine", "10.77.0.1"
SERVICES, PODS = "10.96.0.0/16", "10.78.0.0/24"
SANDBOX_IMAGE = "localhost/sandbox:1"
# A released volume is not used again.
VOLUMES = 40
# The kubelet writes these, which no namespace separates from the machine's.
KERNEL_SETTINGS = (
    *("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops"),
    *("kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes"),
)


def kubectl(*words: str, **options: Any) -> str:
    return run("kubectl", *words, **options)


def load_image(archive: Path, name: str) -> None:
    """Stands in for a registry: pods find the image of the archive under this name."""
    with tarfile.open(archive) as tar:
        packed = json.load(tar.extractfile("manifest.json") or io.BytesIO())[0]["RepoTags"][0]
    run("ctr", "--namespace=k8s.io", "images", "import", archive)
    if packed != name:
        run("ctr", "--namespace=k8s.io", "images", "tag", "--force", packed, name)


def pack_image(root: Path, name: str, entrypoint: list[str]) -> Path:
    """Makes an image of a folder, and returns its archive, which is beside that folder."""
    folder = root.parent
    run("tar", "-cf", folder / "layer.tar", ".", cwd=root)
    layer = "sha256:" + hashlib.sha256((folder / "layer.tar").read_bytes()).hexdigest()
    platform = {"os": "linux", "architecture": run("dpkg", "--print-architecture").strip()}
    content = {"config": {"Entrypoint": entrypoint}, "rootfs": {"type": "layers", "diff_ids": [layer]}}
    (folder / "image.json").write_text(json.dumps(platform | content))
    manifest = {"Config": "image.json", "RepoTags": [name], "Layers": ["layer.tar"]}
    (folder / "manifest.json").write_text(json.dumps([manifest]))
    run("tar", "-cf", "image.tar", "manifest.json", "image.json", "layer.tar", cwd=folder)
    return folder / "image.tar"


class Machine:
    def __init__(self, work: Path) -> None:
        self.work, self.folder, self.logs = work, work / "kubernetes", work / "logs"
        self.pki, self.config = self.folder / "pki", work / ".kube/config"

    def start(self) -> None:
        for folder in (self.folder, self.logs, self.config.parent):
            folder.mkdir(exist_ok=True)
        run("ip", "link", "add", "name", "uplink", "type", "bridge")
        run("ip", "address", "add", f"{ADDRESS}/24", "dev", "uplink")
        run("ip", "link", "set", "uplink", "up")
        run("ip", "route", "add", SERVICES, "dev", "uplink")
        self.start_runtime()
        self.start_control_plane()
        self.start_node()
        eventually(lambda: kubectl("wait", "--for=condition=Ready", f"node/{NAME}", "--timeout=5s"), 600)
        eventually(lambda: kubectl("get", "serviceaccount", "default"))
        self.offer_volumes()

    def daemon(self, program: str, *words: object, **flags: object) -> None:
        """It ends with the namespaces."""
        options = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
        with open(self.logs / f"{program}.log", "w") as log:
            subprocess.Popen([program, *map(str, words), *options], stdout=log, stderr=log)

    def write(self, name: str, content: object) -> Path:
        path = self.folder / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def start_runtime(self) -> None:
        # The pods' default route ends at this machine, which has none.
        bridge = {"type": "bridge", "bridge": "pods", "isDefaultGateway": True, "hairpinMode": True}
        plugins = [bridge | {"ipam": {"type": "host-local", "subnet": PODS}}]
        network = self.write("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": plugins})
        settings = f"""
            version = 2
            disabled_plugins = ["io.containerd.internal.v1.opt"]
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{SANDBOX_IMAGE}"
            restrict_oom_score_adj = true
            cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{network.parent}"}}
        """
        self.daemon("containerd", config=self.write("containerd.toml", settings))
        archive = self.sandbox_image()
        eventually(lambda: load_image(archive, SANDBOX_IMAGE))

    def sandbox_image(self) -> Path:
        """The image whose process holds a pod's namespaces."""
        source = self.write("sandbox/wait.c", "#include <unistd.h>\nint main(void) { return pause(); }\n")
        root = source.with_name("root")
        root.mkdir()
        run("gcc", "-static", "-o", root / "wait", source)
        return pack_image(root, SANDBOX_IMAGE, ["/wait"])

    def start_control_plane(self) -> None:
        # Without a version, kubeadm asks the internet for one.
        version = run("kubeadm", "version", "--output=short").strip()
        pki = self.pki
        common = [f"--cert-dir={pki}", f"--apiserver-advertise-address={ADDRESS}", f"--kubernetes-version={version}"]
        run("kubeadm", "init", "phase", "certs", "all", *common)
        run("kubeadm", "init", "phase", "kubeconfig", "super-admin", f"--kubeconfig-dir={self.folder}", *common)
        os.replace(self.folder / "super-admin.conf", self.config)
        self.daemon("etcd", "--unsafe-no-fsync", data_dir=self.folder / "etcd")
        self.daemon(
            "kube-apiserver",
            etcd_servers="http://127.0.0.1:2379",
            advertise_address=ADDRESS,
            service_cluster_ip_range=SERVICES,
            authorization_mode="RBAC",
            client_ca_file=pki / "ca.crt",
            tls_cert_file=pki / "apiserver.crt",
            tls_private_key_file=pki / "apiserver.key",
            kubelet_client_certificate=pki / "apiserver-kubelet-client.crt",
            kubelet_client_key=pki / "apiserver-kubelet-client.key",
            kubelet_preferred_address_types="InternalIP",
            service_account_issuer="https://kubernetes.default.svc",
            service_account_key_file=pki / "sa.pub",
            service_account_signing_key_file=pki / "sa.key",
        )
        eventually(lambda: kubectl("get", "--raw=/readyz"), 600)
        alone = ("--leader-elect=false", f"--kubeconfig={self.config}")
        self.daemon("kube-scheduler", *alone)
        keys = {"root_ca_file": pki / "ca.crt", "service_account_private_key_file": pki / "sa.key"}
        self.daemon("kube-controller-manager", *alone, "--flex-volume-plugin-dir=/var/lib/volume-plugins", **keys)

    def start_node(self) -> None:
        for key in KERNEL_SETTINGS:
            if (setting := Path("/proc/sys", key)).exists():
                cover(str(setting), self.work, setting.read_text())
        settings = {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
            "authentication": {"x509": {"clientCAFile": str(self.pki / "ca.crt")}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "clusterDomain": "cluster.local",
            "clusterDNS": [ADDRESS],
            "resolvConf": "",
            "volumePluginDir": "/var/lib/volume-plugins",
            # The machine is not the kubelet's to manage.
            "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [],
            "failSwapOn": False,
            "failCgroupV1": False,
            "oomScoreAdj": 0,
            "evictionHard": {"nodefs.available": "0%", "imagefs.available": "0%"},
            "imageGCHighThresholdPercent": 100,
        }
        self.daemon("kubelet", config=self.write("kubelet.json", settings), kubeconfig=self.config, node_ip=ADDRESS)
        # Zero leaves the kernel's connection tracking as it is.
        tracking = ("max_per_core", "tcp_timeout_established", "tcp_timeout_close_wait")
        unchanged = {f"conntrack_{name}": 0 for name in tracking}
        self.daemon("kube-proxy", kubeconfig=self.config, oom_score_adj=0, **unchanged)
        zone = f".:53 {{\nbind {ADDRESS}\nkubernetes cluster.local in-addr.arpa {{\nkubeconfig {self.config}\n}}\n}}\n"
        # The names of stand-ins, from /etc/hosts.
        zone += f"example:53 {{\nbind {ADDRESS}\nhosts\n}}\n"
        self.daemon("coredns", conf=self.write("Corefile", zone))

    def offer_volumes(self) -> None:
        """Empty folders for claims of the default storage class."""
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NAME]}]}
        volumes = []
        for number in range(VOLUMES):
            folder = self.work / "volumes" / str(number)
            folder.mkdir(parents=True)
            spec = {
                "capacity": {"storage": "1Ti"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": str(folder)},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}},
            }
            metadata = {"name": f"volume-{number}"}
            volumes.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec})
        kubectl("create", "--filename=-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": volumes}))
