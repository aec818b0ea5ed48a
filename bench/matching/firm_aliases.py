"""Makes the set `firms`: real aliases of firms against their primary names, with other real firms as innocents.

`prepare.py --firms DIR` writes the set. Run this file to write the names of the part `tune`, for `train/firm_tables.py`:
one name a line, as firm id, country and name, separated by tabs and without a header.
"""

import argparse
import collections
import hashlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import firm_lists
from firm_lists import Entry
from firm_words import Vocabulary, fold, keys, script_of, words

PARTS = ("tune", "report")
LEFT_OUT = "left-out"
"""The kind of an alias that has nothing in common with the primary name. It is counted and not asked."""
ACRONYM = 5
"""Different firms often share a name of up to this many letters."""


def identifiers(entry: Entry) -> set[str]:
    """The numbers and normalised names of an entry."""
    return {f"number {number}" for number in entry.numbers}.union(*map(keys, entry.names))


@dataclass
class Firm:
    """Entries that are linked by equal numbers or names. The first has the primary name."""

    entries: list[Entry]

    @property
    def id(self) -> str:
        return self.entries[0].id

    @property
    def primary(self) -> str:
        return self.entries[0].names[0]

    @property
    def part(self) -> str:
        return PARTS[hashlib.sha256(self.id.encode()).digest()[0] % 2]

    @property
    def is_listed(self) -> bool:
        return hashlib.sha256(self.id.encode()).digest()[1] % 2 == 0

    @property
    def sources(self) -> set[str]:
        return {entry.source for entry in self.entries}

    @property
    def country(self) -> str | None:
        return next((code for entry in self.certain_entries() for code in entry.countries), None)

    def all_names(self) -> list[str]:
        return list(dict.fromkeys(name for entry in self.entries for name in entry.names))

    def certain_entries(self) -> list[Entry]:
        """The first entry, and from each other list the one that shares most with it.

        A chain of links or a shared acronym can join different firms, whose names are no aliases of each other.
        """
        first = self.entries[0]
        known = {key for key in identifiers(first) if len(key) > ACRONYM} | keys(self.primary)
        found = [first]
        for source in sorted(self.sources - {first.source}):
            best = max((it for it in self.entries if it.source == source), key=lambda it: len(known & identifiers(it)))
            if known & identifiers(best):
                found.append(best)
        return found

    def aliases(self) -> list[str]:
        """The names that differ from the primary one, and from each other, by more than order and punctuation."""
        distinct: dict[str, str] = {}
        for entry in self.certain_entries():
            for name in entry.names:
                distinct.setdefault(" ".join([script_of(name), *sorted(words(name))]), name)
        return list(distinct.values())[1:]

    def record(self) -> dict[str, object]:
        """The firm as a line of a list, with its primary name only."""
        names = [{"full": self.primary, "weak": False}]
        countries = [self.country] if self.country else []
        return {"id": self.id, "kind": "entity", "names": names, "birth_dates": [], "countries": countries}


@dataclass
class Query:
    firm: Firm
    kind: str
    name: str

    @property
    def script(self) -> str:
        return script_of(self.name)


def merge(entries: list[Entry]) -> list[Firm]:
    """Groups the entries that share a number or a name, directly or through others."""
    parents = list(range(len(entries)))

    def root(at: int) -> int:
        while parents[at] != at:
            at = parents[at]
        return at

    owners: dict[str, int] = {}
    for at, entry in enumerate(entries):
        for key in identifiers(entry):
            first, last = sorted((root(at), root(owners.setdefault(key, at))))
            parents[last] = first
    groups = collections.defaultdict(list)
    for at, entry in enumerate(entries):
        groups[root(at)].append(entry)
    return [Firm(group) for group in groups.values()]


def alias_kind(alias: str, primary: str, vocabulary: Vocabulary) -> str:
    if vocabulary.shares_word(alias, primary):
        return "firm-same-script" if script_of(alias) == script_of(primary) else "firm-other-script"
    if vocabulary.abbreviates(alias, primary):
        return "firm-abbreviation"
    return "firm-chance" if vocabulary.shares_token(alias, primary) else LEFT_OUT


def distinctive_parts(firm: Firm, vocabulary: Vocabulary) -> set[str]:
    parts = ("".join(sorted(map(fold, vocabulary.distinctive(name)))) for name in firm.all_names())
    return {part for part in parts if len(part) > ACRONYM}


def part_queries(firms: list[Firm], vocabulary: Vocabulary) -> Iterator[Query]:
    """The queries of one part.

    An unlisted firm is a namesake if it has the distinctive words of a listed firm and no list has both: it may be
    the same firm, which the merge missed.
    """
    bearers = collections.defaultdict(list)
    for firm in firms:
        if firm.is_listed:
            for part in distinctive_parts(firm, vocabulary):
                bearers[part].append(firm)
            for alias in firm.aliases():
                yield Query(firm, alias_kind(alias, firm.primary, vocabulary), alias)
    for firm in firms:
        if not firm.is_listed:
            alike = (other for part in distinctive_parts(firm, vocabulary) for other in bearers[part])
            is_namesake = any(firm.sources.isdisjoint(other.sources) for other in alike)
            yield Query(firm, "namesake" if is_namesake else "innocent-primary", firm.primary)
            for alias in firm.aliases():
                yield Query(firm, "namesake" if is_namesake else "innocent-alias", alias)


def read(folder: Path) -> list[Firm]:
    return merge(firm_lists.read(folder))


def queries(firms: list[Firm]) -> Iterator[Query]:
    vocabulary = Vocabulary([firm.all_names() for firm in firms])
    for part in PARTS:
        yield from part_queries([firm for firm in firms if firm.part == part], vocabulary)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--firms", type=Path, required=True, help=f"directory with {', '.join(firm_lists.FILES)}")
    parser.add_argument("--tune-names", type=Path, required=True, help="file to write")
    arguments = parser.parse_args()
    firms = [firm for firm in read(arguments.firms) if firm.part == "tune"]
    with arguments.tune_names.open("w", encoding="utf-8") as out:
        for firm in firms:
            country = firm.country or ""
            out.writelines(f"{firm.id}\t{country}\t{name}\n" for name in firm.all_names())


if __name__ == "__main__":
    main()
