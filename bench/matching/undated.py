"""Writes the set `undated`: people of the OFAC list who have a patronymic, a kunya or two surnames.

Three in four are listed without their birth dates. The others travel with a date, and should not be referred. Many are
relatives of someone listed.
"""

import argparse
import csv
import json
import re
import zlib
from pathlib import Path

KINDS = {
    "patronymic": r", .*\w(vich|vych|vna)\b",
    "kunya": r"(?i)\bAbu ",
    "two-surnames": r"^\w{3,} \w{3,}, ",
}
NAME, TYPE = 1, 2


def people(sdn: Path) -> dict[str, str]:
    """The kind of each name, written as `FAMILY, Given`."""
    with sdn.open(encoding="latin-1", newline="") as file:
        names = [row[NAME] for row in csv.reader(file) if len(row) > TYPE and row[TYPE] == "individual"]
    return {name: kind for name in names for kind, pattern in KINDS.items() if re.search(pattern, name)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--ofac", type=Path, required=True)
    arguments = parser.parse_args()
    (arguments.out / "lists").mkdir(parents=True, exist_ok=True)
    everybody = people(arguments.ofac / "sdn.csv")
    with (
        (arguments.out / "lists" / "undated.jsonl").open("w") as listed,
        (arguments.out / "queries.jsonl").open("w") as out,
    ):
        for number, (name, kind) in enumerate(everybody.items()):
            share = zlib.crc32(name.encode()) % 8
            family, _, given = name.partition(", ")
            if share > 1:
                names = [{"full": f"{given} {family}", "weak": False}]
                record = {"id": str(number), "kind": "person", "names": names, "birth_dates": [], "countries": []}
                listed.write(json.dumps(record) + "\n")
            is_listed = share > 1
            query = {
                "id": name,
                "set": "undated",
                "list": "undated",
                "part": ("tune", "report")[share % 2],
                "kind": f"{'listed' if is_listed else 'innocent'}-{kind}",
                "script": "Latn",
                "name": f"{given} {family}",
                "birth_date": "1975-06-15",
                "country": None,
                "truth": str(number) if is_listed else None,
            }
            out.write(json.dumps(query) + "\n")


if __name__ == "__main__":
    main()
