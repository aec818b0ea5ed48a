"""Reads the persons of the Consolidated List of the United Nations Security Council as published (consolidated.xml).

About half of them have a name in its original script, which somebody who knew it wrote down: no class of equal names made it.
"""

from xml.etree import ElementTree

from letters import in_script
from tables import COUNTRIES

SCRIPTS = ("Arab", "Cyrl")
_NAME = ("FIRST_NAME", "SECOND_NAME", "THIRD_NAME", "FOURTH_NAME")


def _texts(person, *paths):
    texts = (" ".join((element.text or "").split()) for path in paths for element in person.findall(path))
    return [text for text in texts if text]


def read(path):
    """(record with its primary name alone, original name, its script); the script is None unless all letters are of one of SCRIPTS."""
    for person in ElementTree.parse(path).iter("INDIVIDUAL"):
        dates = _texts(person, "INDIVIDUAL_DATE_OF_BIRTH/DATE", "INDIVIDUAL_DATE_OF_BIRTH/YEAR")
        countries = (COUNTRIES.get(country.casefold()) for country in _texts(person, "NATIONALITY/VALUE"))
        record = {"id": f"un-{person.findtext('DATAID')}", "kind": "person",
                  "names": [{"full": " ".join(_texts(person, *_NAME)), "weak": False}],
                  "birth_dates": [date[:10] for date in dates], "countries": [code for code in countries if code]}
        original = " ".join(_texts(person, "NAME_ORIGINAL_SCRIPT"))
        letters = "".join(filter(str.isalpha, original))
        yield record, original, next((script for script in SCRIPTS if in_script(letters, script)), None)
