#!/usr/bin/env python3
"""Checks the library crates and the protocol against those of the releases (docs/reference/stability.md).

scripts/released_items.py                 check this tree
scripts/released_items.py --list SOURCES  print the list of Rust items for a new release
"""

import re
import sys
from collections import Counter, deque
from collections.abc import Iterator
from pathlib import Path

from public_items import TYPE_KINDS, Item, Module, Printer, Workspace

ROOT = Path(__file__).resolve().parent.parent
RELEASES = ROOT / "formats/released"
LATEST = RELEASES / "fec49ebf"
EXCEPTIONS = ROOT / "formats/exceptions.txt"


def public_paths(workspace: Workspace) -> Iterator[tuple[str, Item]]:
    """Every public path that is not hidden. A module with several is entered only once, by its own if possible."""
    queue = deque((crate.name, crate) for crate in workspace.crates.values() if not crate.hidden)
    yield from queue.copy()
    entered: set[Module] = set()
    aliases: deque[tuple[str, Module]] = deque()
    while queue or aliases:
        path, module = (queue or aliases).popleft()
        if module in entered or module.hidden:
            continue
        entered.add(module)
        for name, item, hidden in workspace.exports(module):
            if not hidden:
                yield f"{path}::{name}", item
                if isinstance(item, Module):
                    (queue if item.module is module else aliases).append((f"{path}::{name}", item))


def short_names(paths: dict[Item, str]) -> dict[Item, str]:
    """A type is written by its name alone, unless another has the same."""
    types = {item: path for item, path in paths.items() if item.kind in TYPE_KINDS - {"mod"}}
    counts = Counter(path.split("::")[-1] for path in set(types.values()))
    return {item: name if counts[name := path.split("::")[-1]] == 1 else path for item, path in types.items()}


def listing(workspace: Workspace) -> Iterator[str]:
    """Each item's first path and description, then its other paths and its members, indented."""
    paths: dict[Item, list[str]] = {}
    for path, item in public_paths(workspace):
        paths.setdefault(item, []).append(path)
    for item, known in paths.items():
        home = item.module.root.name if item.module else item.name
        known[:] = sorted(known, key=lambda path: path.split("::")[0] != home)
    printer = Printer(workspace, short_names({item: known[0] for item, known in paths.items()}))
    for item, (path, *others) in sorted(paths.items(), key=lambda entry: entry[1]):
        first, *members = printer.describe(item, with_hidden=False)
        traits = sorted({line[5:] for line in members if re.fullmatch(r"impl \w+", line)})
        rest = sorted(set(members) - {f"impl {name}" for name in traits})
        yield f"{path} {first}"
        yield from (f"  also {other}" for other in others)
        yield from (f"  {line}" for line in ([f"traits {' '.join(traits)}"] if traits else []) + rest)


def read_listing(text: str) -> list[tuple[list[str], str, set[str]]]:
    entries: list[tuple[list[str], str, set[str]]] = []
    for line in text.splitlines():
        if line.startswith("  also "):
            entries[-1][0].append(line.split()[1])
        elif line.startswith("  traits "):
            entries[-1][2].update(f"impl {name}" for name in line.split()[1:])
        elif line.startswith("  "):
            entries[-1][2].add(line[2:])
        else:
            path, first = line.split(" ", 1)
            entries.append(([path], first, set()))
    return entries


def is_type(first: str) -> bool:
    return first.split()[0] in TYPE_KINDS


def breaks_of_release(workspace: Workspace, released: str, seen: set[Item]) -> Iterator[str]:
    """Adds the release's items to `seen`. Those that are in it already may have grown in a later release."""
    entries = read_listing(released)
    exports: dict[Module, list[tuple[str, Item, bool]]] = {}

    def children(parent: Item | None, name: str) -> list[Item]:
        if not isinstance(parent, Module):
            return []
        if parent not in exports:
            exports[parent] = list(workspace.exports(parent))
        return [item for known, item, _ in exports[parent] if known == name]

    def item_at(path: str, first: str) -> Item | None:
        parent, _, name = path.rpartition("::")
        if not parent:
            return next((crate for crate in workspace.crates.values() if crate.name == name), None)
        items = children(item_at(parent, "mod"), name)
        return next((item for item in items if (item.kind in TYPE_KINDS) == is_type(first)), None)

    # What is in a module was public under each of that module's paths.
    modules = {path: paths for paths, first, _ in entries if first == "mod" for path in paths}

    def spellings(path: str) -> list[str]:
        parent, _, name = path.rpartition("::")
        return [f"{outer}::{name}" for other in modules[parent] for outer in spellings(other)] if parent else [path]

    found = [item_at(paths[0], first) for paths, first, _ in entries]
    known = {item: paths[0] for item, (paths, _, _) in zip(found, entries, strict=True) if item}
    # A type that is gone still counts, so that its namesakes are written as they were.
    missing = (entry for item, entry in zip(found, entries, strict=True) if not item)
    gone = {Item(first.split()[0], "", None): paths[0] for paths, first, _ in missing}
    printer = Printer(workspace, short_names(known | gone))
    for item, (paths, first, members) in zip(found, entries, strict=True):
        for path in (spelling for path in paths for spelling in spellings(path)):
            other = item_at(path, first)
            if other is None:
                yield f"{path} is gone"
            elif item and other is not item and first not in ("mod", "foreign"):
                yield f"{path} is no longer the same as {paths[0]}"
        if item is None:
            continue
        first_now, *rest = printer.describe(item)
        now = set(rest) | {line.removeprefix("const ") for line in rest if line.startswith("const fn")}
        now |= {line.replace("provided", "required", 1) for line in rest}
        if first not in (first_now, first_now.replace("const fn", "fn")):
            yield f"{paths[0]} was `{first}` and is `{first_now}`"
        yield from (f"{paths[0]} has lost `{line}`" for line in sorted(members - now))
        if "exhaustive" in members and item not in seen:
            grown = [line for line in rest if line.startswith(("field ", "variant ", "required "))]
            yield from (f"{paths[0]} has gained `{line}`" for line in grown if line not in members)
    seen.update(known)


def rust_breaks(workspace: Workspace, *releases: str) -> Iterator[str]:
    """Takes the lists of the releases, the latest first."""
    seen: set[Item] = set()
    for released in releases:
        yield from breaks_of_release(workspace, released, seen)
    printer = Printer(workspace, {})
    for path, item in public_paths(workspace):
        if item.kind in ("struct", "enum") and item not in seen:
            seen.add(item)
            if "exhaustive" in printer.describe(item):
                yield f"{path} is new: make it #[non_exhaustive], #[doc(hidden)] or private"


def protocol_breaks(now: str, released: str, may_grow: bool) -> Iterator[str]:
    """A released message or enum may not grow: in Rust it is an exhaustive type."""
    then, lines = set(released.splitlines()), set(now.splitlines())
    yield from (f"the protocol has lost `{line}`" for line in sorted(then - lines))
    # A message without fields has no line of its own, but a call or a field names it.
    names = {word.removeprefix(".") for line in then for word in line.split()}
    for name, added in (line.split(" ", 1) for line in sorted(lines - then)):
        if name in names and not may_grow:
            yield f"{name} has gained `{added}`"


def main() -> int:
    if len(sys.argv) == 3 and sys.argv[1] == "--list":
        print(*listing(Workspace(Path(sys.argv[2]))), sep="\n")
        return 0
    if len(sys.argv) > 1:
        print(__doc__, file=sys.stderr)
        return 2
    lists = sorted(RELEASES.glob("*/rust.txt"), key=lambda path: path.parent != LATEST)
    found = list(rust_breaks(Workspace(ROOT), *(path.read_text() for path in lists)))
    # A black-box test keeps this file equal to the .proto files.
    protocol = (ROOT / "formats/protocol.txt").read_text()
    for released in sorted(RELEASES.glob("*/protocol.txt")):
        found += protocol_breaks(protocol, released.read_text(), may_grow=released.parent != LATEST)
    exceptions = [line for line in EXCEPTIONS.read_text().splitlines() if line and not line.startswith("#")]
    problems = [problem for problem in dict.fromkeys(found) if problem not in exceptions]
    problems += [
        f"no longer true; remove it from {EXCEPTIONS.name}: {line}" for line in exceptions if line not in found
    ]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
