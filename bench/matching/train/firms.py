"""Makes legal_phrases.txt in search/data: the legal forms of several words and of many languages.

    python3 bench/matching/train/firms.py --forms org_types.json --data search/data
"""

import argparse
import json
import pathlib
import re
import unicodedata

# Kinds of the forms that say nothing of what a firm is called; foundations, banks and the like are names.
KINDS = {"LLC": "llc", "JSC": "jsc", "LP": "lp", "LLP": "lp", "GP": "lp", "SP": "sp", "COOP": "coop", "JV": "jv", "SOE": "stateowned",
         None: "form"}
# Forms as lists write them that are too short for the rule below. Left apart, their letters would be taken for initials.
WRITTEN = {"sa de c v": "jsc", "s a de c v": "jsc", "sa de cv": "jsc", "sab de c v": "jsc", "s de r l": "llc",
           "s de rl": "llc", "s p r de r l": "llc", "s p r de r i": "llc", "s en c": "lp", "sp z o o": "llc"}
PHRASE_WORDS = range(2, 9)
# Letters of all words together: of fewer, only initials are a form (`s a r l`).
PHRASE_LETTERS = 8
INITIALS = 3
# What is written apart becomes one word for a reader of names.
LETTERS = str.maketrans({"ß": "ss", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "æ": "ae", "œ": "oe", "ı": "i"})


def words_of(text):
    """The Latin words of a text as the product reads them; none where it has letters of another script."""
    text = "".join(c for c in unicodedata.normalize("NFKD", text.lower().translate(LETTERS)) if not unicodedata.combining(c))
    text = re.sub(r"['’`\"]", "", text)
    return re.findall(r"[a-z]+", text) if re.fullmatch(r"[ -~–—]*", text) and not re.search(r"\d", text) else []


def dotted(alias):
    """`S.A.R.L.` is one word where the form in one word is known, and letters apart where it is not."""
    return words_of(re.sub(r"[./]", " ", alias))


def phrases(forms):
    """phrase -> kind."""
    found = dict(WRITTEN)
    for form in forms:
        kind = form.get("generic")
        if kind not in KINDS:
            continue
        for alias in [*form.get("aliases", ()), form.get("display") or "", form.get("compare") or ""]:
            words = dotted(alias)
            initials = all(len(word) == 1 for word in words) and len(words) >= INITIALS
            if len(words) in PHRASE_WORDS and (initials or sum(map(len, words)) >= PHRASE_LETTERS):
                found.setdefault(" ".join(words), KINDS[kind])
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--forms", required=True)
    parser.add_argument("--data", required=True, type=pathlib.Path)
    args = parser.parse_args()
    with open(args.forms, encoding="utf-8") as file:
        forms = phrases(json.load(file))
    made = "Made, not written: raise `VERSION` in `tables.rs` when it is made anew."
    with open(args.data / "legal_phrases.txt", "w", encoding="utf-8") as out:
        out.write("# Legal forms of several words: what they are written as here, and the words.\n"
                  "# Made by `bench/matching/train/firms.py` from the package rigour 2.6.1 (MIT, OpenSanctions), its list of legal\n"
                  f"# forms. {made}\n")
        out.writelines(f"{kind} {phrase}\n" for phrase, kind in sorted(forms.items()))
    print(len(forms), "phrases")


if __name__ == "__main__":
    main()
