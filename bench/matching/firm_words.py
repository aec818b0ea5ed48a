"""Decides whether two names of firms have anything in common. It uses none of the product's tables."""

import collections
import functools
import importlib
import re
import unicodedata
from collections.abc import Iterable, Sequence
from typing import Any

# These modules have no type annotations.
anyascii: Any = importlib.import_module("anyascii")
ofac: Any = importlib.import_module("ofac")

SCRIPTS = {
    "CYRILLIC": "Cyrl",
    "ARABIC": "Arab",
    "CJK": "Hani",
    "HANGUL": "Hang",
    "GREEK": "Grek",
    "HEBREW": "Hebr",
    "KATAKANA": "Kana",
    "HIRAGANA": "Kana",
    "THAI": "Thai",
    "MYANMAR": "Mymr",
}
LEGAL_FORM = re.compile(
    r"llc|llp|lp|ltda?|limited|liability|inc|incorporated|corp|corporation|co|cia|compan(y|ia)|plc|pte|pty|pvt|private"
    r"|[ocp]?jsc|joint|stock|open|closed|public|[ozpnt]?a[ot]|ooo|too|tov|[fg]?[gk]?up|fgbu|fkp|gmbh|mbh|ag|kg|bv|nv|oy|ab"
    r"|as|sa|sas|sal|sarl|srl|sl|spa|sro|doo|cv|rl|sadecv|fze|fzc|fzco|fzllc|fz|dmcc|sdn|bhd|sti|sirketi|anonim|sociedad"
    r"|anonima|ob[sc]\w*stvo|a[kc]\w{1,3}ionern\w+|ogranichen\w+|otvet?stven\w+|[oz]\w?[ta]kr[yi]t\w+|publichn\w+"
    r"|tovar[iy]\w*stvo|unitar\w+|shrk[th]?|obme[zh]+en\w+|vidpovidal\w+|kazenn\w+|byudzhetn\w+|uchrezhdeni\w+"
    r"|societ(e|a|atea)|anonyme|responsabili(te|ta|dade?)|raspundere|limit(ada|ata|ee)|acciones|simplificada|variable"
    r"|(aktien)?gesellschaft|beschrankter|haftung|spolka|akcyjna|ograniczona|odpowiedzialnoscia|kabushiki|kaisha"
)
LINKS = {"the", "of", "and", "for", "in", "de", "del", "la", "y", "e", "i", "s", "po", "cu", "ve", "al", "el"}
SPELLINGS = {
    "shch": "sh",
    "sch": "sh",
    "kh": "h",
    "ts": "c",
    "ph": "f",
    "x": "ks",
    "w": "v",
    "y": "i",
    "j": "i",
    "ie": "e",
}
COMMON_SHARE = 0.005
"""A word in the names of this share of entries is a common trade word."""
SHORT = 3
"""Letters of the shortest word or run of initials that counts."""
JOINED = 4
"""The most words that another name may write as one."""


def script_of(name: str) -> str:
    """The script of a name: Latin, unless a third of its letters are of another."""
    letters = [SCRIPTS.get(unicodedata.name(it, "").partition(" ")[0], "Latn") for it in name if it.isalpha()]
    others = collections.Counter(script for script in letters if script != "Latn")
    return others.most_common(1)[0][0] if others and 3 * others.total() >= len(letters) else "Latn"


@functools.cache
def words(name: str) -> tuple[str, ...]:
    """The transliterated words. Dotted initials are one word, and so is each Han character."""
    text = re.sub("[ьъЬЪ]", "", re.sub(r"([\u4e00-\u9fff])", r" \1 ", name))
    text = anyascii.anyascii(text).lower()
    text = re.sub(r"\b(?:[a-z]\.)+[a-z]\b", lambda found: found[0].replace(".", ""), text)
    return tuple(re.findall(r"[a-z0-9]+", re.sub(r"(?<=\w)['`](?=\w)", "", text)))


@functools.cache
def fold(word: str) -> str:
    """Removes the usual differences between romanisations."""
    for written, folded in SPELLINGS.items():
        word = word.replace(written, folded)
    return re.sub(r"([a-z])\1+", r"\1", word)


@functools.cache
def own_words(name: str) -> tuple[str, ...]:
    """The words other than legal forms and linking words."""
    return tuple(word for word in words(name) if word not in LINKS and not LEGAL_FORM.fullmatch(word))


def keys(name: str) -> set[str]:
    """Two names are equal if they share a key. Legal forms, brackets, word order and spaces do not count."""
    found = set()
    for text in (name, re.sub(r"\s\([^)]*\)$", "", name)):
        folded = [fold(word) for word in own_words(text)]
        found |= {"".join(folded), "".join(sorted(folded))}
    return found - {""}


def runs(parts: Sequence[str], lengths: range) -> set[str]:
    """Neighbouring parts, joined."""
    return {"".join(parts[at : at + length]) for length in lengths for at in range(len(parts) - length + 1)}


def initials(name: str) -> set[str]:
    """The initials of three or more neighbouring words, with and without legal forms and linking words."""
    readings = (words(name), own_words(name), [word for word in words(name) if word not in LINKS])
    return {run for it in readings for run in runs([word[0] for word in it], range(SHORT, len(it) + 1))}


def consonants(word: str) -> str:
    """What Arabic and Hebrew letters keep of a word."""
    return re.sub("[aeiouv]", "", word.replace("q", "k").replace("c", "k"))


def is_close(left: str, right: str) -> bool:
    """The rule of `ofac.shares_word`. An equal word of three letters counts too, as in VTB."""
    letters = min(len(left), len(right))
    if letters <= SHORT:
        return letters == SHORT and left == right
    edits: int = min(ofac.edits(left, right, 2), ofac.edits(fold(left), fold(right), 2))
    return edits <= (1 if letters < 6 else 2)


class Vocabulary:
    """Knows the commonest trade words of the lists."""

    def __init__(self, entries: Sequence[Iterable[str]]) -> None:
        counts: collections.Counter[str] = collections.Counter()
        for names in entries:
            counts.update({fold(word) for name in names for word in own_words(name)})
        self.common = {word for word, count in counts.items() if count >= COMMON_SHARE * len(entries)}

    def distinctive(self, name: str) -> list[str]:
        """The words other than legal forms and common words."""
        return [word for word in own_words(name) if fold(word) not in self.common]

    def shares_word(self, alias: str, primary: str) -> bool:
        """Whether the names are equal or have a distinctive word in common."""
        if keys(alias) & keys(primary) or self._joins(alias, primary) or self._joins(primary, alias):
            return True
        left, right = self.distinctive(alias), self.distinctive(primary)
        script = script_of(alias)
        if script in ("Arab", "Hebr"):
            shared = {consonants(fold(word)) for word in left} & {consonants(fold(word)) for word in right}
            return any(len(word) >= SHORT for word in shared)
        # One Han character is a syllable, which counts only when joined to the next.
        return script != "Hani" and any(is_close(a, b) for a in left for b in right)

    def abbreviates(self, alias: str, primary: str) -> bool:
        """Whether a distinctive word of one name is a run of initials of the other."""
        pairs = ((alias, primary), (primary, alias))
        return any(initials(long).intersection(self.distinctive(short)) for short, long in pairs)

    def shares_token(self, alias: str, primary: str) -> bool:
        """The loose rule of `ofac.shares_token`, on distinctive words."""
        return bool(ofac.shares_token(" ".join(self.distinctive(alias)), " ".join(self.distinctive(primary))))

    def _joins(self, apart: str, together: str) -> bool:
        joined = {fold(run) for run in runs(own_words(apart), range(2, JOINED + 1))}
        return any(len(word) > SHORT and fold(word) in joined for word in self.distinctive(together))
