"""Writes lists of several sizes and travellers drawn from the same population, for `portcullis-matching --referrals`.

Names come from Faker's locales and from the tenth of the name2nat corpus that the tables were not learned from. Namesakes
are kept: an innocent is whoever was drawn apart from the list.
"""

import argparse
import datetime
import importlib
import json
import random
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# These modules have no type annotations.
corpus: Any = importlib.import_module("corpus")
tables: Any = importlib.import_module("tables")
faker: Any = importlib.import_module("faker")

FIRST_BIRTH = datetime.date(1945, 1, 1)
BIRTH_DAYS = 60 * 365
POOL = 3000
"""Names drawn from each Faker locale. Drawing from the pool again keeps the locale's frequencies."""
SHARES = {"faker": 0.45, "corpus": 0.35, "native": 0.2}


@dataclass
class Origin:
    """The given and family names of one country."""

    script: str
    country: str
    given: list[str]
    family: list[str]


@dataclass
class Person:
    origin: Origin
    given: str
    family: str
    born: datetime.date

    @property
    def name(self) -> str:
        joined = self.origin.script in ("Hani", "Hang")
        return self.family + self.given if joined else f"{self.given} {self.family}"


def of_locale(locale: str, script: str, country: str) -> Origin:
    fake = faker.Faker(locale)
    fake.seed_instance(1)
    return Origin(script, country, [fake.first_name() for _ in range(POOL)], [fake.last_name() for _ in range(POOL)])


def load_origins(path: Path) -> dict[str, list[Origin]]:
    real = []
    for nationality, names in sorted(corpus.by_nationality(corpus.unlearned(corpus.load(path))).items()):
        if len(names) >= 200:
            given, family = zip(*(name.split(" ", 1) for name in names), strict=True)
            real.append(Origin("Latn", tables.NATIONALITIES[nationality], list(given), list(family)))
    return {
        "faker": [of_locale(locale, "Latn", country) for locale, country in tables.LATIN_LOCALES.items()],
        "corpus": real,
        "native": [of_locale(locale, script, code) for locale, (script, _, code) in tables.SCRIPT_LOCALES.items()],
    }


def draw(origins: dict[str, list[Origin]], rng: random.Random) -> Person:
    origin = rng.choice(origins[rng.choices(list(SHARES), list(SHARES.values()))[0]])
    born = FIRST_BIRTH + datetime.timedelta(rng.randrange(BIRTH_DAYS))
    return Person(origin, rng.choice(origin.given), rng.choice(origin.family), born)


def with_typo(person: Person, rng: random.Random) -> str:
    """Replaces, drops, doubles or swaps one letter anywhere in the name."""
    name = person.name
    at = rng.choice([at for at, letter in enumerate(name) if letter.isalpha()])
    other = rng.choice(rng.choice(person.origin.family) or "e").lower()
    head, letter, tail = name[:at], name[at], name[at + 1 :]
    typos = [other + tail, tail, letter + letter.lower() + tail, tail[:1] + letter + tail[1:]]
    return head + rng.choice([typo for typo in typos if head + typo != name])


def mistyped(born: datetime.date, rng: random.Random) -> datetime.date:
    """Changes one digit of the day, the month or the year within its century."""
    while True:
        text, at = born.isoformat(), rng.choice([2, 3, 5, 6, 8, 9])
        try:
            return datetime.date.fromisoformat(
                text[:at] + rng.choice("0123456789".replace(text[at], "")) + text[at + 1 :]
            )
        except ValueError:
            continue


def record(number: int, person: Person) -> dict[str, object]:
    return {
        "id": str(number),
        "kind": "person",
        "names": [{"full": person.name, "weak": False}],
        "birth_dates": [person.born.isoformat()],
        "countries": [person.origin.country],
    }


def query(kind: str, person: Person, truth: int | None, name: str, born: datetime.date) -> dict[str, object]:
    return {
        "id": name,
        "kind": kind,
        "script": person.origin.script,
        "name": name,
        "birth_date": born.isoformat(),
        "country": person.origin.country,
        "truth": None if truth is None else str(truth),
    }


def travellers(
    origins: dict[str, list[Origin]], listed: list[Person], innocents: int, rng: random.Random
) -> list[dict[str, object]]:
    people = [draw(origins, rng) for _ in range(innocents)]
    rows = [query("innocent", person, None, person.name, person.born) for person in people]
    for turn, number in enumerate(rng.sample(range(len(listed)), min(len(listed), innocents // 4))):
        person = listed[number]
        # One character of these scripts is a whole syllable: changing it makes another name, not a typo.
        if person.origin.script not in ("Hani", "Hang"):
            rows.append(query("typo", person, number, with_typo(person, rng), person.born))
        if turn % 4 == 0:
            rows.append(query("mistyped-date", person, number, person.name, mistyped(person.born, rng)))
        if turn % 4 == 1 and person.origin.script == "Latn":
            spouse = rng.choice(person.origin.family)
            rows.append(query("added-family-name", person, number, f"{person.name}-{spouse}", person.born))
            rows.append(query("new-family-name", person, number, f"{person.given} {spouse}", person.born))
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--corpus", type=Path, required=True)
    parser.add_argument("--innocents", type=int, default=10_000)
    parser.add_argument("sizes", type=int, nargs="+")
    arguments = parser.parse_args()
    origins, rng = load_origins(arguments.corpus), random.Random(1)
    listed = [draw(origins, rng) for _ in range(max(arguments.sizes))]
    (arguments.out / "lists").mkdir(parents=True, exist_ok=True)
    with (arguments.out / "queries.jsonl").open("w") as queries:
        for size in arguments.sizes:
            with (arguments.out / "lists" / f"{size}.jsonl").open("w") as file:
                file.writelines(json.dumps(record(number, listed[number])) + "\n" for number in range(size))
            for part in ("tune", "report"):
                for row in travellers(origins, listed[:size], arguments.innocents, random.Random(f"{size} {part}")):
                    queries.write(json.dumps(row | {"set": str(size), "list": str(size), "part": part}) + "\n")


if __name__ == "__main__":
    main()
