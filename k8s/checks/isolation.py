"""Runs a module in namespaces of its own: no route out, private system folders, and no process that outlives it."""

import contextlib
import os
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from .common import K8S, Skipped, eventually, need, run

CGROUPS = Path("/sys/fs/cgroup")
UNSHARE = [
    "unshare",
    "--net",
    "--mount",
    "--uts",
    "--ipc",
    "--cgroup",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
]
PASSED_ON = ("PATH", "CHROMIUM", "PORTCULLIS_BIN", "PYTHONDONTWRITEBYTECODE")


def need_namespaces() -> None:
    need("unshare", "setpriv", "ip")
    if os.geteuid() or subprocess.run([*UNSHARE, "true"], capture_output=True).returncode:
        raise Skipped("it takes root, to make namespaces")


def hierarchies() -> Iterator[tuple[str, Path, str]]:
    """Each mounted cgroup hierarchy: its controllers (none in version 2), where it is, and this process's group."""
    if (CGROUPS / "cgroup.controllers").exists():
        # In version 2 only a group without processes can hand its controllers down.
        yield "", CGROUPS, "/"
        return
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, group = line.split(":", 2)
        mount = CGROUPS / (controllers.removeprefix("name=") or "unified")
        if mount.is_dir():
            yield controllers, mount, group


@contextlib.contextmanager
def own_cgroups(name: str) -> Iterator[list[Path]]:
    """They hold the groups that a container runtime makes, so that none is left behind."""
    made: list[Path] = []
    try:
        for controllers, mount, parent in hierarchies():
            group = mount / parent.lstrip("/") / name
            group.mkdir()
            made.append(group)
            for key in ("cpuset.cpus", "cpuset.mems") if "cpuset" in controllers else ():
                (group / key).write_text((group.parent / key).read_text())
        yield made
    finally:
        for group in made:
            for folder, _, _ in os.walk(group, topdown=False):
                eventually(Path(folder).rmdir)


def run_isolated(work: Path, module: str, *arguments: str) -> int:
    """Returns the exit code. The module finds `work` in HOME, and must first call `make_private`."""
    env = {key: os.environ[key] for key in PASSED_ON if key in os.environ} | {"HOME": str(work), "LANG": "C.UTF-8"}
    with own_cgroups(work.name) as groups:
        enter = "".join(f"echo $$ >{shlex.quote(str(group))}/cgroup.procs; " for group in groups) + 'exec "$@"'
        # The shell stays as process 1, and collects orphans.
        inside = ["bash", "-c", '"$@"; exit $?', "init", sys.executable, "-u", "-m", module, *arguments]
        command = ["sh", "-ec", enter, "sh", "setpriv", "--pdeathsig=KILL", *UNSHARE, *inside]
        process = subprocess.Popen(command, cwd=K8S, env=env, stdin=subprocess.DEVNULL)
        try:
            (work / "enter").write_text(entrance(process.pid, work, env))
            (work / "enter").chmod(0o755)
            return process.wait()
        finally:
            process.kill()
            process.wait()


def entrance(unshare: int, work: Path, env: dict[str, str]) -> str:
    """A script that runs a command, or a shell, in the namespaces."""
    settings = shlex.join(f"{key}={value}" for key, value in env.items())
    target = f"--target $(pgrep --parent {unshare})"
    return f'#!/bin/sh\n[ $# != 0 ] || set bash\nexec nsenter {target} --all env -i -C {work} {settings} TERM="$TERM" "$@"\n'


def cover(path: str, work: Path, text: str) -> Path:
    """Puts a file of this text in the place of a system file, and returns it."""
    copy = work / "system" / path.strip("/").replace("/", "-")
    copy.write_text(text)
    # A link may lead into a folder that is now empty.
    target = Path(path).resolve()
    if not target.exists():
        target.parent.mkdir(parents=True, exist_ok=True)
        target.touch()
    run("mount", "--bind", copy, target)
    return copy


def mount_cgroups() -> None:
    """Shows the namespace's own groups as the roots."""
    found = list(hierarchies())
    run("mount", "-t", "tmpfs", "tmpfs", CGROUPS)
    for controllers, mount, _ in found:
        mount.mkdir(exist_ok=True)
        options = f"none,{controllers}" if controllers.startswith("name=") else controllers
        run("mount", *(("-t", "cgroup", "-o", options) if controllers else ("-t", "cgroup2")), "cgroup", mount)
    if (CGROUPS / "cgroup.controllers").exists():
        (CGROUPS / "init").mkdir()
        for process in (CGROUPS / "cgroup.procs").read_text().split():
            (CGROUPS / "init/cgroup.procs").write_text(process)
        available = (CGROUPS / "cgroup.controllers").read_text().split()
        (CGROUPS / "cgroup.subtree_control").write_text(" ".join(f"+{it}" for it in available))


def make_private() -> Path:
    """Hides the folders in which daemons keep sockets and state. Returns the working folder."""
    if os.getppid() != 1:
        sys.exit("this module must be started by `run_isolated`")
    work = Path.home()
    for folder in ("/run", "/dev/shm"):
        run("mount", "-t", "tmpfs", "tmpfs", folder)
    for folder in ("/var/lib", "/var/log", "/var/cache"):
        private = work / "system" / Path(folder).name
        private.mkdir(parents=True)
        run("mount", "--bind", private, folder)
    cover("/etc/hosts", work, "127.0.0.1 localhost machine\n")
    cover("/etc/resolv.conf", work, "")
    mount_cgroups()
    run("mount", "--make-rshared", "/")
    run("hostname", "machine")
    run("ip", "link", "set", "lo", "up")
    return work


def add_host(name: str, address: str) -> None:
    with open("/etc/hosts", "a") as hosts:
        hosts.write(f"{address} {name}\n")
