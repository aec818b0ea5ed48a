"""Makes two tables of search/data: firm_forms.txt, the legal forms of all countries, and firms.txt, how rare a word is
among the names of firms. Raise `Tables::VERSION` afterwards.

    python3 bench/matching/train/firm_tables.py --iso FILE --forms FILE --listed FILE --people FILE --data search/data NAMES...

Only words that are far more frequent among firms than among people are kept.
"""

import argparse
import collections
import csv
import gzip
import json
import math
import re
import unicodedata
from collections.abc import Iterable, Iterator
from pathlib import Path

KINDS = {"LLC": "llc", "JSC": "jsc", "LP": "lp", "LLP": "lp", "GP": "lp", "SP": "sp", "COOP": "coop", "JV": "jv"}
KINDS |= {"SOE": "stateowned"}
"""The kinds in rigour's list that say nothing of what a firm does."""
UNKNOWN_KIND = "form"
TRADE = re.compile(
    r"ban[kcq]|банк|insur|assur|segur|versicher|f[ou]nd|фонд|union|church|school|universit|minist|savings|credit|trust"
    r"|invest|railw|associa|asocia|institu|branch|hospital|housing|servic|agri|commun|group|holding|trad|nation|state$",
    re.IGNORECASE,
)
"""ISO 20275 also lists savings banks, schools and the like, whose words are part of a name."""
PHRASE_WORDS = range(1, 11)
CERTAIN_LETTERS = 7
"""A shorter form in Latin or Cyrillic letters may be a firm's own name."""
SEEN_MIN = 12
"""A word in fewer names may be the brand of one group."""
RARER_THAN_NAME = 700
RARE_NAME = 1600
PEOPLE_UNSEEN = 1500
"""In hundredths of a bit. The table also lowers the weight of people's names, so it takes few of them."""
LISTED_ONLY = 1200
"""A word that is common only on sanctions lists may be the brand of a large group, so it stays distinctive."""
PAPERS = re.compile(
    r"\d|\b(class|shares?|ordinary|preferred|adr|ads|units?|depositary|cumulative|warrants?|notes?|stock|dl|series"
    r"|etf|fund|trust|certificates?|registered|fixed)\b",
    re.IGNORECASE,
)
"""The words of a security, which lists of equities mix with firms."""
LETTERS = str.maketrans({"ß": "ss", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "æ": "ae", "œ": "oe", "ı": "i"})


def unmarked(text: str) -> str:
    decomposed = unicodedata.normalize("NFKD", text.lower().translate(LETTERS))
    return re.sub(r"['’`]", "", "".join(c for c in decomposed if not unicodedata.combining(c)))


def latin_words(name: str) -> list[str]:
    return [word for word in re.findall(r"\w+", unmarked(name)) if re.fullmatch("[a-z]{3,}", word)]


def form_entry(text: str, is_abbreviation: bool, people: dict[str, int]) -> str | None:
    """A legal form as the table holds it: without spaces, and with `?` if it may be a name."""
    words = re.sub(r"[.,/&\-–'’\"«»]", " ", re.sub(r"\(.*?\)", "", text).lower()).split()
    form = "".join(words)
    is_letters = all(unicodedata.category(c)[0] in "LM" for c in form)
    if len(words) not in PHRASE_WORDS or len(form) < 2 or not is_letters or TRADE.search(text):
        return None
    if unmarked(form) in people:
        return None
    is_alphabetic = max(form) < "\u0530" or "\u1e00" <= max(form) <= "\u1fff"
    if not is_alphabetic:
        return form if len(form) > 2 and not is_abbreviation else None
    if len(form) >= CERTAIN_LETTERS and (len(words) > 1 or len(form) >= 2 * CERTAIN_LETTERS):
        return form
    is_dotted_phrase = len(text.split()) > 2 and len(form) > 4
    return form if is_dotted_phrase else f"{form}?" if is_abbreviation else None


def rigour_forms(path: Path) -> Iterator[tuple[str, bool, str]]:
    """Each form's text, whether it is an abbreviation, and its kind."""
    for form in json.loads(path.read_text(encoding="utf-8")):
        kind = KINDS.get(form.get("generic"))
        if kind:
            for text in [*form.get("aliases", ()), form.get("display") or "", form.get("compare") or ""]:
                yield text, len(text) < CERTAIN_LETTERS or "." in text, kind


def iso_forms(path: Path) -> Iterator[tuple[str, bool, str]]:
    with path.open(encoding="utf-8-sig", newline="") as file:
        for row in list(csv.reader(file))[1:]:
            if not TRADE.search(row[5]):
                yield from ((name, False, UNKNOWN_KIND) for name in (row[5], row[8]))
                yield from ((short, True, UNKNOWN_KIND) for short in f"{row[9]};{row[10]}".split(";"))


def people_rarities(path: Path) -> dict[str, int]:
    rows = [line.split() for line in path.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return {row[0]: int(row[1]) for row in rows if len(row) == 2}


def firms_of_list(path: Path) -> list[set[str]]:
    """The words of each firm, from lines of id, country and name."""
    words = collections.defaultdict(set)
    for line in path.read_text(encoding="utf-8").splitlines():
        firm, _, name = line.split("\t")
        words[firm].update(latin_words(name))
    return list(words.values())


def firms_of_names(path: Path) -> list[set[str]]:
    names = (name for name in path.read_text(encoding="utf-8").splitlines() if not PAPERS.search(name))
    return [set(words) for words in {tuple(latin_words(name)) for name in names} if words]


def rarities(sources: Iterable[list[set[str]]], people: dict[str, int]) -> dict[str, int]:
    """Each word's rarity in the source where it is commonest."""
    table: dict[str, int] = {}
    for firms in sources:
        for word, count in collections.Counter(word for words in firms for word in words).items():
            rarity = round(-100 * math.log2(count / len(firms)))
            rarer = people[word] - RARER_THAN_NAME if word in people else PEOPLE_UNSEEN
            if count >= SEEN_MIN and rarity <= rarer:
                table[word] = min(rarity, table.get(word, rarity))
    return table


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--iso", required=True, type=Path, help="the CSV of ISO 20275")
    parser.add_argument("--forms", required=True, type=Path, help="org_types.json of rigour")
    parser.add_argument("--listed", required=True, type=Path, help="what firm_aliases.py --tune-names wrote")
    parser.add_argument("--people", required=True, type=Path, help="person_names.txt.gz of rigour")
    parser.add_argument("--data", required=True, type=Path, help="the directory to write to")
    parser.add_argument("names", nargs="+", type=Path, help="files with one name on a line")
    args = parser.parse_args()
    people = people_rarities(args.data / "frequency.txt")
    forms: dict[str, str] = {}
    for text, is_abbreviation, kind in (*rigour_forms(args.forms), *iso_forms(args.iso)):
        if entry := form_entry(text, is_abbreviation, people):
            forms.setdefault(entry, kind)
    rare_names = dict.fromkeys(latin_words(gzip.decompress(args.people.read_bytes()).decode()), RARE_NAME)
    table = rarities(map(firms_of_names, args.names), rare_names | people)
    for word, rarity in rarities([firms_of_list(args.listed)], rare_names | people).items():
        table[word] = min(rarity, table[word]) if word in table else max(rarity, LISTED_ONLY)
    for file in ("legal_forms.txt", "particles.txt"):
        for name in re.findall(r"(\w+)\?", (args.data / file).read_text(encoding="utf-8")):
            table.pop(name, None)
    (args.data / "firm_forms.txt").write_text(
        "# Legal forms as `kind form`, without spaces. One with `?` may be a firm's own name. Made by\n"
        "# `bench/matching/train/firm_tables.py` from ISO 20275 (GLEIF, 2023-09-28, CC0) and rigour (MIT, OpenSanctions).\n"
        + "".join(f"{kind} {form}\n" for form, kind in sorted(forms.items())),
        encoding="utf-8",
    )
    (args.data / "firms.txt").write_text(
        "# How rare a word is among firms, in hundredths of a bit, for words that are far rarer among people. Made by\n"
        "# `bench/matching/train/firm_tables.py` from JerBouma/FinanceDatabase (MIT), the Research Organization Registry (CC0)\n"
        "# and the part *tune* of the firms on the OFAC, EU and UK lists.\n"
        + "".join(f"{word} {cost}\n" for word, cost in sorted(table.items())),
        encoding="utf-8",
    )
    print(len(forms), "forms,", len(table), "words")


if __name__ == "__main__":
    main()
