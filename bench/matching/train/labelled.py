"""Writes pairs.tsv, the labelled pairs of words for `portcullis-train`: source, part, label, Latin word, other word.

    python3 bench/matching/train/labelled.py --names person_names.txt.gz --held-out heldout_classes.txt FILE... > pairs.tsv

Each FILE is one of these, by its name:

    Ancestry{Givenname,Surname}Pairs.csv   tfmorris/Names (Apache-2.0), labelled by Ancestry.com
    ar2en.txt                              google/transliteration (Apache-2.0), from Wikipedia
    wd_*.normalized.aligned.tokens         steveash/NETransliteration-COLING2018 (CC0), by Merhav and Ash from Wikidata

A fifth of the Latin words is held out, by hash. Words of the classes that the benchmark reports on are never trained on.
"""

import argparse
import csv
import gzip
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

HELD_OUT_ONE_IN = 5


class Pair(NamedTuple):
    source: str
    is_same: bool
    latin: str
    other: str


def pairs(path: Path) -> Iterator[Pair]:
    with path.open(encoding="utf-8", newline="") as file:
        if path.name.startswith("Ancestry"):
            source = "ancestry-given" if "Given" in path.name else "ancestry-surname"
            for row in csv.DictReader(file):
                # A nickname is no spelling.
                if row["Bad"] in ("", "1") and not row.get("Nickname"):
                    yield Pair(source, not row["Bad"], row["HeadName"], row["VariantName"])
        elif path.name == "ar2en.txt":
            for line in file:
                arabic, latin = line.rstrip().split("\t")
                yield Pair("ar2en", True, latin, arabic)
        elif path.name.startswith("wd_"):
            for line in file:
                latin, letters, _ = line.split("\t")
                yield Pair(path.name.split(".")[0].replace("_", "-"), True, latin, letters.replace(" ", ""))
        else:
            sys.exit(f"{path}: not a known file of pairs; see --help")


def reported_forms(names: Path, held_out: Path) -> set[str]:
    """The forms of the classes that the benchmark keeps from training."""
    classes = set(held_out.read_text(encoding="utf-8").split())
    with gzip.open(names, "rt", encoding="utf-8") as lines:
        rows = (line.rstrip("\n").rpartition(" => ") for line in lines)
        return {form.casefold() for forms, _, ident in rows if ident in classes for form in forms.split(", ")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--names", type=Path, required=True)
    parser.add_argument("--held-out", type=Path, required=True, help="written by prepare.py")
    parser.add_argument("files", type=Path, nargs="+")
    arguments = parser.parse_args()
    reported = reported_forms(arguments.names, arguments.held_out)
    for path in sorted(arguments.files):
        for pair in pairs(path):
            is_held_out = zlib.crc32(pair.latin.encode()) % HELD_OUT_ONE_IN == 0
            if is_held_out or not {pair.latin, pair.other} & reported:
                part, label = "held-out" if is_held_out else "train", "same" if pair.is_same else "different"
                sys.stdout.write(f"{pair.source}\t{part}\t{label}\t{pair.latin}\t{pair.other}\n")


if __name__ == "__main__":
    main()
