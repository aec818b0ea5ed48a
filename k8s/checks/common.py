"""What the checks share. A check returns what it has shown, or raises Failed or Skipped."""

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

K8S = Path(__file__).resolve().parent.parent
ROOT = K8S.parent
BIN = Path(os.environ.get("PORTCULLIS_BIN") or ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "release").resolve()


class Failed(Exception):
    pass


class Skipped(Exception):
    pass


def need(*tools: str) -> None:
    for tool in tools:
        if not shutil.which(tool):
            raise Skipped(f"`{tool}` is not installed (scripts/setup --full)")


def need_programs() -> None:
    if not ((BIN / "portcullis").exists() and (BIN / "portcullis-node").exists()):
        raise Skipped(f"the programs are not in {BIN} (cargo build --release --bins)")


def none(faults: Iterable[str]) -> None:
    if faults := list(dict.fromkeys(faults)):
        raise Failed("\n  " + "\n  ".join(faults))


def run(*command: Any, **options: Any) -> str:
    done = subprocess.run(command, capture_output=True, text=True, **options)
    if done.returncode:
        raise Failed(f"{' '.join(map(str, command))} ended with {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def eventually(attempt: Callable[[], Any], seconds: float = 180) -> Any:
    """Repeats until it neither fails nor finds a connection refused."""
    end = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except (Failed, OSError) as last:
            if time.monotonic() > end:
                raise Failed(f"not within {seconds} s: {last}") from None
            time.sleep(0.5)


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return f"127.0.0.1:{probe.getsockname()[1]}"


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    """A directory that stays if the check fails."""
    work = Path(tempfile.mkdtemp(prefix="portcullis-k8s-"))
    try:
        yield work
    except Failed as failed:
        raise Failed(f"{failed}\n  files are in {work}") from None
    shutil.rmtree(work)


@contextlib.contextmanager
def started(log: Path, *command: Any, **options: Any) -> Iterator[Any]:
    with open(log, "w") as out:
        process = subprocess.Popen(command, stdout=out, stderr=out, **options)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()
