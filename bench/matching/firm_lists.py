"""Reads the firms of the OFAC, EU and UK sanctions lists, in the publishers' formats."""

import csv
import importlib
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from firm_words import script_of

# This module has no type annotations.
tables: Any = importlib.import_module("tables")

FILES = ("sdn.csv", "alt.csv", "add.csv", "eu.xml", "uk.xml")
OFAC_EMPTY = "-0-"
OFAC_NUMBER = re.compile(r"(?:Registration|Tax ID|Company Number|Identification Number|USCC)\D*(\d[\d-]*)")
EU_NUMBERS = {"regnumber", "fiscalcode", "taxid", "euvat", "imo"}
NUMBER_DIGITS = 7
"""Shorter numbers recur between registers."""
COUNTRIES: dict[str, str] = {
    **tables.COUNTRIES,
    "russian federation": "RUS",
    "iran (islamic republic of)": "IRN",
    "syrian arab republic": "SYR",
    "korea, democratic people's republic of": "PRK",
    "north korea": "PRK",
}


@dataclass
class Entry:
    """A firm as one list has it. The first name is the primary one."""

    source: str
    reference: str
    names: list[str]
    countries: list[str]
    numbers: set[str]

    @property
    def id(self) -> str:
        return f"{self.source}-{self.reference}"


def clean_names(texts: Iterable[str]) -> list[str]:
    """The EU and UK lists sometimes have several names in one field, separated by semicolons."""
    names = (" ".join(part.split()) for text in texts for part in text.split(";"))
    return list(dict.fromkeys(name for name in names if any(letter.isalpha() for letter in name)))


def country_codes(texts: Iterable[str]) -> list[str]:
    codes = (COUNTRIES.get(text.strip().casefold()) for text in texts)
    return list(dict.fromkeys(code for code in codes if code))


def clean_numbers(texts: Iterable[str]) -> set[str]:
    runs = (run for text in texts for run in re.findall(r"\d+", text.replace("-", "")))
    return {run for run in runs if len(run) >= NUMBER_DIGITS}


def ofac_rows(path: Path) -> Iterator[list[str]]:
    with path.open(encoding="latin-1", newline="") as file:
        # The files end with a lone control character.
        yield from ([field.strip() for field in row] for row in csv.reader(file) if len(row) > 1)


def ofac_column(path: Path, column: int) -> dict[str, list[str]]:
    """The values of one column, by entry."""
    values: dict[str, list[str]] = {}
    for row in ofac_rows(path):
        values.setdefault(row[0], []).append(row[column])
    return values


def read_ofac(folder: Path) -> Iterator[Entry]:
    aliases, countries = ofac_column(folder / "alt.csv", 3), ofac_column(folder / "add.csv", 4)
    for reference, name, kind, *_, remarks in ofac_rows(folder / "sdn.csv"):
        if kind == OFAC_EMPTY:
            yield Entry(
                source="ofac",
                reference=reference,
                names=clean_names([name, *aliases.get(reference, [])]),
                countries=country_codes(countries.get(reference, [])),
                numbers=clean_numbers(OFAC_NUMBER.findall(remarks)),
            )


def eu_rank(alias: ElementTree.Element) -> tuple[bool, bool, int]:
    """The EU marks no name as primary, so the oldest English name in Latin letters is taken."""
    is_latin = script_of(alias.get("wholeName", "")) == "Latn"
    return not is_latin, alias.get("nameLanguage", "") not in ("", "EN"), int(alias.attrib["logicalId"])


def read_eu(path: Path) -> Iterator[Entry]:
    for entity in ElementTree.parse(path).iterfind("{*}sanctionEntity"):
        if entity.find("{*}subjectType[@code='enterprise']") is None:
            continue
        aliases = sorted(entity.iterfind("{*}nameAlias"), key=eu_rank)
        documents = (
            it for it in entity.iterfind("{*}identification") if it.get("identificationTypeCode") in EU_NUMBERS
        )
        yield Entry(
            source="eu",
            reference=entity.attrib["logicalId"],
            names=clean_names(alias.get("wholeName", "") for alias in aliases),
            countries=country_codes(it.get("countryDescription", "") for it in entity.iterfind("{*}address")),
            numbers=clean_numbers(document.get("number", "") for document in documents),
        )


def texts_of(element: ElementTree.Element, tag: str) -> list[str]:
    return [found.text or "" for found in element.iter(tag)]


def read_uk(path: Path) -> Iterator[Entry]:
    for entity in ElementTree.parse(path).iter("Designation"):
        if entity.findtext("IndividualEntityShip") != "Entity":
            continue
        names = sorted(entity.iter("Name"), key=lambda it: it.findtext("NameType", "").casefold() != "primary name")
        latin = [" ".join(name.findtext(f"Name{part}", "") for part in range(1, 7)) for name in names]
        yield Entry(
            source="uk",
            reference=entity.findtext("UniqueID", ""),
            names=clean_names(latin + texts_of(entity, "NameNonLatinScript")),
            countries=country_codes(texts_of(entity, "AddressCountry")),
            numbers=clean_numbers(texts_of(entity, "BusinessRegistrationNumber")),
        )


def read(folder: Path) -> list[Entry]:
    """The entries of all three lists: OFAC, then EU, then UK."""
    entries = [*read_ofac(folder), *read_eu(folder / "eu.xml"), *read_uk(folder / "uk.xml")]
    return [entry for entry in entries if entry.names]
