"""What a reader needs after a failure."""

import subprocess
from pathlib import Path

LOG_LINES = 30


def shown(*words: str) -> str:
    done = subprocess.run(["kubectl", "--request-timeout=30s", *words], capture_output=True, text=True)
    return done.stdout + done.stderr


def print_state(logs: Path) -> None:
    """Also saves each pod's whole log."""
    print(shown("get", "pods,jobs,persistentvolumeclaims", "--all-namespaces", "--output=wide"))
    print("\n".join(shown("get", "events", "--all-namespaces", "--sort-by=.lastTimestamp").splitlines()[-60:]))
    print(shown("get", "--namespace=portcullis", "configmap/controller-status", "--output=jsonpath={.data}"))
    names = '--output=jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}{"\\n"}{end}'
    listed = subprocess.run(["kubectl", "get", "pods", "--all-namespaces", names], capture_output=True, text=True)
    for namespace, pod in (line.split("/") for line in listed.stdout.split()):
        for label, flags in (("previous", ["--previous"]), ("current", [])):
            log = shown("logs", f"--namespace={namespace}", pod, "--all-containers", *flags)
            if "previous terminated container" not in log:
                (logs / f"{namespace}.{pod}.{label}.log").write_text(log)
                print(f"\n== {namespace}/{pod}, {label} container")
                print("\n".join(line[:400] for line in log.splitlines()[-LOG_LINES:]))
