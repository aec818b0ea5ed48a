"""A name as another scheme of romanisation writes it: rules from the usual English spelling, for names of an origin.

Written by hand from the schemes' tables (Duden, French passports, ICAO Doc 9303, ISO 9, Wade-Giles, Revised Romanization).
They see Latin letters only, so they are right for most names and not for all, as clerks are.
"""

import re

_SLAVIC = ("russian", "ukrainian")
_VOWEL = "[aeiou]"
# Every scheme writes these alike.
_STAY = {"bin", "kim", "park", "lee", "choi"}

# Pinyin, roughly: what is not (the `Bruce` of a man from Hong Kong) is not written anew.
_PINYIN = re.compile("((zh|ch|sh|[b-df-hj-np-tw-z])?[aeiou]{1,3}(ng|n)?){1,2}")

# kind: origins, rules. Of the rules the first that fits a place is taken, and what it writes is not read again.
SCHEMES = {
    "scheme-german": (_SLAVIC, [
        ("shch", "schtsch"), ("sh", "sch"), ("kh", "ch"), ("zh", "sch"), ("ch", "tsch"), ("ts", "z"), ("z", "s"), ("v", "w"),
        ("x", "ks"), ("[iy]y$", "i"), (f"y(?={_VOWEL})", "j"), (f"(?<={_VOWEL})y", "i")]),
    "scheme-french": (_SLAVIC, [
        ("shch", "chtch"), ("sh", "ch"), ("kh", "kh"), ("zh", "j"), ("ch", "tch"), ("u", "ou"), ("g(?=[ei])", "gu"), ("in$", "ine"),
        ("ks", "x"), ("[iy]y$", "i"), ("y", "i"), (f"(?<={_VOWEL})s(?={_VOWEL})", "ss")]),
    "scheme-icao": (_SLAVIC, [("x", "ks"), ("ye", "e"), ("yo", "e"), ("(?<=[kr])[iy]?y$", "ii"), (f"y(?={_VOWEL})", "i"),
                              (f"(?<={_VOWEL})y", "i")]),
    "scheme-scientific": (_SLAVIC, [
        ("shch", "šč"), ("sh", "š"), ("kh", "ch"), ("zh", "ž"), ("ch", "č"), ("ts", "c"), ("x", "ks"), ("ye", "e"),
        ("(?<=[kr])[iy]?y$", "ij"), (f"y(?={_VOWEL})", "j"), (f"(?<={_VOWEL})y", "j")]),
    "scheme-maghreb": (("arabic",), [
        ("^al$", "el"), ("sh", "ch"), ("ou|oo|u|w", "ou"), ("d?j", "dj"), ("q", "k"), ("ee", "i"), ("in$", "ine"), ("an$", "ane"),
        ("ay", "ei"), (f"(?<={_VOWEL})s(?={_VOWEL})", "ss"), ("ah$", "a")]),
    "scheme-egyptian": (("arabic", "persian", "urdu"), [
        ("^al$", "el"), ("ou|oo", "ou"), ("i(?=[^aeiou]$)", "ee"), ("u(?=[^aeiou]$)", "oo"), ("u", "o"), ("dh", "z"), ("th", "s"),
        ("q", "k"), ("ay", "ei"), ("ah$", "a"), ("(?<=[^aeiou])i$", "y")]),
    "scheme-wade-giles": (("chinese",), [
        ("zhi", "chih"), ("shi", "shih"), ("zh", "ch"), ("ch", "ch'"), ("q", "ch'"), ("x", "hs"), ("j", "ch"), ("b", "p"), ("d", "t"),
        ("ong", "ung"), ("ng", "ng"), ("guo", "kuo"), ("g", "k"), ("z", "ts"), ("c", "ts'"), ("ian(?!g)", "ien"), ("^r", "j")]),
    "scheme-revised": (("korean",), [
        ("^ri$", "lee"), ("^pak$", "park"), ("o'", "eo"), ("ch'", "ch"), ("k'", "k"), ("p'", "p"),
        ("t'", "t"), ("^ch", "j"), ("^k", "g"), ("^p", "b"), ("^t", "d"), ("(?<=y)o", "eo"), ("oo", "u")]),
}


def written(kind, name):
    """The name in a scheme, each word with a capital."""
    rules = SCHEMES[kind][1]
    pattern = re.compile("|".join(f"(?P<r{number}>{old})" for number, (old, _) in enumerate(rules)))

    def replace(match):
        return rules[int(match.lastgroup[1:])][1]

    def word(match):
        text = match.group().lower()
        stays = text in _STAY or kind == "scheme-wade-giles" and not _PINYIN.fullmatch(text)
        return (text if stays else pattern.sub(replace, text)).capitalize()

    return re.sub(r"[^\s-]+", word, name)
