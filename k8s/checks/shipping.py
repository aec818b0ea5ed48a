"""The backups of a playground go to a store and are restored from there, also after what may go wrong on the way.

The store is a directory, unless PORTCULLIS_STORE names an empty place of rclone's."""

import contextlib
import json
import os
import shutil
import subprocess

from .common import BIN, K8S, Failed, eventually, need, need_programs, run, scratch, started


def expect(holds, fault):
    if not holds:
        raise Failed(fault)


def files(place):
    return set(run("rclone", "lsf", "--recursive", "--files-only", place).split())


@contextlib.contextmanager
def changed(file, change):
    whole = file.read_bytes()
    file.write_bytes(change(whole))
    yield
    file.write_bytes(whole)


class Site:
    """A node's backups, and their store."""

    def __init__(self, work):
        self.work, self.backups = work, work / "data/backup-1"
        self.store = os.environ.get("PORTCULLIS_STORE", f":local:{work}/store")
        self.command = [K8S / "portcullis-ship-backup", "--from", self.backups, "--to", self.store]

    def back_up(self):
        environment = os.environ | {"PORTCULLIS_CONTEXT": str(self.work / "data/context.json")}
        run(BIN / "portcullis", "retention", "purge", "--yes", "--reason", "check", env=environment)
        run(BIN / "portcullis", "backup", "now", env=environment)
        run(BIN / "portcullis", "lookout", "create", "--name", "Casimir Thwaite", "--action", "refer", "--reason", "check", env=environment)
        eventually((max(self.backups.glob("backup-*")) / "00000001.manifest").read_text)

    def ship(self, *flags):
        return json.loads(run(*self.command, *flags))

    def fails(self, reason, **environment):
        done = subprocess.run(self.command, capture_output=True, text=True, env=os.environ | environment)
        expect(done.returncode == 1 and reason in done.stderr, f"not refused with '{reason}': {done}")

    def fetched(self, *words):
        """What the node's program says of the store alone."""
        shutil.rmtree(self.work / "fetched", ignore_errors=True)
        run("rclone", "copy", self.store, self.work / "fetched")
        return run(BIN / "portcullis-node", *words, "--from", self.work / "fetched", "--key-file", self.work / "data/cluster.key")

    def restores(self):
        self.fetched("restore", "plan", "--scratch", self.work / "trial", "--members", "11=127.0.0.1:7000", "--reason", "check")

    def unsent(self):
        """Objects of states, the smallest first."""
        paths = [self.backups / name for name in files(self.backups) - files(self.store) if name.startswith("objects/")]
        return sorted(paths, key=lambda path: path.stat().st_size)


def a_run_breaks_off(site):
    allowed = sum(path.stat().st_size for path in site.unsent()) - 1
    site.fails("rclone copy ended", RCLONE_MAX_TRANSFER=f"{allowed}B", RCLONE_CUTOFF_MODE="cautious", RCLONE_TRANSFERS="1")
    expect(site.unsent(), "all was sent")
    site.fetched("backup", "verify")


def files_are_damaged_and_mended(site):
    file = site.unsent()[-1]
    with changed(file, lambda whole: bytes([whole[0] ^ 1]) + whole[1:]):
        site.fails(f"{file} is damaged")
        file.unlink()
        site.fails(f"No such file or directory: '{file}'")
    site.fetched("backup", "verify")
    run("rclone", "rcat", f"{site.store}/objects/{file.name}", input="a beginning")
    last = max(site.backups.glob("*/*.manifest"))
    with changed(last, lambda whole: whole[:40]):
        site.fails("is no manifest")
    with changed(last, lambda whole: whole.replace(b'"previous":"', b'"previous":"0')):
        site.fails("does not follow")
    with changed(last, lambda whole: whole.replace(b'"format":', b'"format":9', 1)):
        site.fails("use a newer program")
    with changed(max(site.backups.glob("backup-00000001/*.manifest")), lambda _: b"rotten"):
        site.fails("backup-00000001 is not sent further")
    expect(str(last.relative_to(site.backups)) in files(site.store), "an old backup has held up the newest")
    site.ship()
    expect(site.ship()["sent"] == 0, "files are sent again and again")
    site.fetched("backup", "verify")
    expect(site.ship()["sent"] == 0, "files were sent twice")


def the_directory_is_another(site):
    before, newest = files(site.store), max(site.backups.glob("backup-*"))
    for file in (site.backups / "OWNER", max(newest.glob("*.manifest"))):
        with changed(file, lambda _: b"another"):
            site.fails("differs from that in the store")
    newest.rename(site.work / "aside")
    site.fails("is newer than all")
    (site.work / "aside").rename(newest)
    expect(files(site.store) == before, "a run that was refused has changed the store")


def backups_are_pruned_and_objects_lost(site):
    *older, newest = sorted(site.backups.glob("backup-*"))
    for folder in (*older, site.backups / "objects"):
        shutil.rmtree(folder)
    before = files(site.store)
    expect(site.ship()["removed"] == 0, "fewer than seven backups are kept")
    site.ship("--keep=1")
    removed = {name.partition("/")[0] for name in before - files(site.store)}
    expect(removed == {"objects", *(folder.name for folder in older)}, f"files of {removed} were removed")
    expect(newest.name in site.fetched("backup", "verify"), "the newest backup is gone")
    ledger = files(site.backups / "ledger")
    expect(ledger and files(f"{site.store}/ledger") == ledger, "the store lacks the retention ledger")


def the_directory_is_empty(site):
    shutil.rmtree(site.backups)
    site.backups.mkdir()
    site.fails("holds no backup")
    site.restores()


def kept():
    """Needs no cluster: the backups are bare manifests, and the directory loses each as soon as it is shipped."""
    need("rclone")
    with scratch() as work:
        backups, store = work / "backups", work / "store"
        both, alone = ["directory", "records-0"], ["directory"]
        for number, (groups, day, expected) in enumerate(
            [(both, 0, [1]), (alone, 0, [1, 2]), (["records-0"], 0, [1, 2, 3]), (alone, 0, [1, 2, 3, 4]), (both, 1, [5])]
            + [(alone, 2, [5, 6]), (alone, 3, [6, 7]), (alone, 4, [7, 8])],
            start=1,
        ):
            shutil.rmtree(backups, ignore_errors=True)
            folder = backups / f"backup-{number:08}"
            folder.mkdir(parents=True)
            (backups / "OWNER").write_text("node 1")
            manifest = {"format": 1, "time": day * 86_400_000, "groups": {group: {"log": []} for group in groups}}
            (folder / "00000000.manifest").write_text(json.dumps(manifest))
            run(K8S / "portcullis-ship-backup", "--from", backups, "--to", f":local:{store}", "--keep=1")
            left = sorted(int(file.parent.name[-8:]) for file in store.glob("backup-*/*.manifest"))
            expect(left == expected, f"after backup {number} the store has {left}, not {expected}")
    return "backups of single groups do not displace a full one"


def store():
    need("rclone")
    need_programs()
    with scratch() as work:
        site, ready = Site(work), work / "ready.json"
        playground = [BIN / "portcullis", "playground", "--no-portal", "--nodes", "1", "--backups", "--data-dir", work / "data", "--ready-file", ready]
        with started(work / "playground.log", *playground):
            eventually(ready.read_text)
            site.back_up()
            site.ship()
            site.back_up()
        a_run_breaks_off(site)
        files_are_damaged_and_mended(site)
        the_directory_is_another(site)
        backups_are_pruned_and_objects_lost(site)
        the_directory_is_empty(site)
    return "the store can be restored from after a run that broke off, damaged files, pruning, and the loss of the directory"
