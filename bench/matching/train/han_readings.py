"""Writes search/data/han_readings.txt: how names spell Han characters in five languages.

    python3 bench/matching/train/han_readings.py /usr/share/unicode > search/data/han_readings.txt

The folder holds Unihan_Readings.txt.bz2 and Unihan_Variants.txt.bz2, as in Debian's package unicode-data.
"""

import argparse
import bz2
import re
import sys
import unicodedata
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

HEADER = """\
# Readings of Han characters: `language spelling,spelling characters`, the usual spelling first.
# Made by `bench/matching/train/han_readings.py`, which selects and respells the readings of the Unihan database of
# Unicode {version}, and adds customary spellings of names. Raise `Tables::VERSION` when it changes.
# Unihan is Copyright (c) Unicode, Inc., under the Unicode licence for data files: see han_readings.LICENSE.
"""

Spellings = tuple[str, ...]
Fields = dict[str, list[str]]


def table(text: str) -> dict[str, list[str]]:
    """Reads `key=value,value` entries; `-` is the empty string."""
    entries = (entry.replace("-", "").split("=") for entry in text.split())
    return {key: values.split(",") for key, values in entries}


# From Pinyin to Wade-Giles without apostrophes, as in Taiwan's passports.
WADE_INITIALS = table("b=p d=t g=k j=ch q=ch x=hs zh=ch r=j z=ts c=ts")
WADE_FINALS = table("ong=ung iong=iung ian=ien ie=ieh ue=ueh")
WADE_SYLLABLES = table(
    "zhi=chih chi=chih shi=shih ri=jih zi=tzu ci=tzu si=szu,ssu yan=yen ye=yeh you=yu yi=i er=erh ge=ko ke=ko he=ho "
    "gui=kuei kui=kuei luo=lo duo=to tuo=to nuo=no ruo=jo zuo=tso suo=so zhuo=cho ying=ing"
)
# From Jyutping to the spellings of Hong Kong's identity cards.
HONG_KONG_INITIALS = table("b=p,b d=t,d g=k gw=kw z=ch,ts c=ch,ts s=s,sh j=y")
HONG_KONG_FINALS = table(
    "aa=a,ah aai=ai aau=au aam=am aan=an aang=ang aap=ap aat=at aak=ak am=am,um an=an,un ap=ap,up ei=ei,ee,i i=i,ee "
    "ik=ik,ick oi=oi,oy ou=o,ou u=u,oo un=un,oon uk=uk,ook oe=eu oeng=eung,eong oek=euk eoi=ui eon=un eot=ut "
    "yu=u,ue yun=uen,un yut=uet,ut"
)
HONG_KONG_SYLLABLES = table("si=sze zau=chow zi=tsz,tze ci=tsz,tze lau=lau,low")
# The letters of a Hangul syllable in Unicode's order: Revised Romanization, McCune-Reischauer and customary spellings.
KOREAN_INITIALS = "k,g kk n d,t tt r,l m b,p pp s ss - j,ch jj ch k t p h"
KOREAN_VOWELS = "a ae ya yae eo,o,u e yeo,yo,yu ye o wa wae oe,oi yo u,oo wo we wi yu eu,u ui,ee,i i,ee"
KOREAN_FINALS = "- k k k n n n t l k m l l l l l m p p t t ng t t k t p t"
KOREAN_SYLLABLES = table(
    "이=lee,yi,rhee 리=rhee 박=park 오=oh 우=woo 운=woon 웅=woong 욱=wook 노=noh,roh 로=roh 안=ahn 임=lim,yim 아=ah "
    "신=shin 심=shim 시=shi 식=shik 영=young 경=kyoung 형=hyoung 명=myoung 병=byoung 성=soung 서=suh 허=huh 고=koh "
    "유=you 백=paik 희=hui 계=kay"
)
# Characters of common Vietnamese names whose Sino-Vietnamese reading Unihan lacks or spells otherwise.
VIETNAMESE_NAMES = table(
    "李=ly 黃=hoang,huynh 武=vu,vo 范=pham 潘=phan 鄧=dang 裴=bui 杜=do 胡=ho 吳=ngo 楊=duong 黎=le 鄭=trinh 梁=luong "
    "氏=thi 德=duc 玉=ngoc 英=anh 俊=tuan 勇=dung 國=quoc 清=thanh 福=phuc,phuoc 光=quang 春=xuan 秋=thu 芳=phuong "
    "仲=trong 強=cuong 美=my 蘭=lan 維=duy 晉=tan 馮=phung 陶=dao 劉=luu 何=ha 周=chau 雪=tuyet 幸=hanh 燕=yen"
)


def plain(reading: str) -> str:
    """Lower-case letters without tones and other marks."""
    return re.sub("[^a-z]", "", unicodedata.normalize("NFD", reading.lower().replace("đ", "d")))


def mandarin(reading: str) -> Spellings:
    pinyin = plain(reading)
    initial = next((it for it in ("zh", "ch", "sh") if pinyin.startswith(it)), pinyin[0])
    final = pinyin[len(initial) :]
    wade = WADE_INITIALS.get(initial, [initial])[0] + WADE_FINALS.get(final, [final])[0]
    return (pinyin, *WADE_SYLLABLES.get(pinyin, [wade]))


def cantonese(reading: str) -> Spellings:
    jyutping = plain(reading)
    found = re.match("(?:ng|gw|kw|[bpmfdtnlgkhwzcsj])(?=[aeiouy])", jyutping)
    initial = found.group() if found else ""
    final = jyutping[len(initial) :]
    heads, tails = HONG_KONG_INITIALS.get(initial, [initial]), HONG_KONG_FINALS.get(final, [final])
    return (*(head + tail for head in heads for tail in tails), *HONG_KONG_SYLLABLES.get(jyutping, []))


def korean(reading: str) -> Spellings:
    syllable = reading[0]
    if not "가" <= syllable <= "힣":
        return ()
    code = ord(syllable) - ord("가")
    heads, vowels, ends = (
        letters.split()[at].replace("-", "").split(",")
        for letters, at in (
            (KOREAN_INITIALS, code // 588),
            (KOREAN_VOWELS, code // 28 % 21),
            (KOREAN_FINALS, code % 28),
        )
    )
    # `ee` ends a syllable: Hee, but Min.
    vowels = [vowel for vowel in vowels if vowel != "ee" or ends == [""]]
    return (*(head + vowel + ends[0] for head in heads for vowel in vowels), *KOREAN_SYLLABLES.get(syllable, []))


def vietnamese(reading: str) -> Spellings:
    return (plain(reading),)


def japanese(reading: str) -> Spellings:
    """Hepburn as in passports, where long vowels are short."""
    written = plain(reading)
    return (re.sub("o[ou]", "o", written).replace("uu", "u"), written)


def japanese_stem(reading: str) -> Spellings:
    """Names use a native reading without its inflection: `hiro` of `hiroi`."""
    return japanese(re.sub("(?<=..[aiueo])(shii|[ae]?ru|i)$", "", plain(reading)))


SOURCES: list[tuple[str, str, Callable[[str], Spellings]]] = [
    ("cmn", "kMandarin", mandarin),
    ("cmn", "kTGHZ2013", mandarin),
    ("yue", "kCantonese", cantonese),
    ("kor", "kHangul", korean),
    ("vie", "kVietnamese", vietnamese),
    ("jpn", "kJapaneseOn", japanese),
    ("jpn", "kJapaneseKun", japanese),
    ("jpn", "kJapaneseKun", japanese_stem),
]


def read(folder: Path) -> tuple[dict[str, Fields], str]:
    """The fields of each character, and the version of Unicode."""
    characters: dict[str, Fields] = defaultdict(dict)
    version = ""
    for name in ("Unihan_Readings.txt.bz2", "Unihan_Variants.txt.bz2"):
        with bz2.open(folder / name, "rt", encoding="utf-8") as lines:
            for line in lines:
                if line.startswith("U+"):
                    code, field, values = line.rstrip("\n").split("\t")
                    characters[character(code)][field] = values.split()
                elif line.startswith("# Unicode version"):
                    version = line.split()[-1]
    return characters, version


def character(code: str) -> str:
    return chr(int(code.removeprefix("U+"), 16))


def readings(letter: str, fields: Fields) -> set[tuple[str, Spellings]]:
    found: set[tuple[str, Spellings]] = {("vie", (name,)) for name in VIETNAMESE_NAMES.get(letter, [])}
    for language, field, spell in SOURCES:
        for value in fields.get(field, []):
            found.add((language, tuple(dict.fromkeys(filter(None, spell(value))))))
    return {(language, spellings) for language, spellings in found if spellings}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    characters, version = read(parser.parse_args().folder)
    rows: dict[tuple[str, Spellings], list[str]] = defaultdict(list)
    for letter, fields in sorted(characters.items()):
        # Outside the basic block, only characters that China or Korea allow in names.
        if not ("\u4e00" <= letter <= "\u9fff" or "kTGHZ2013" in fields or "kHangul" in fields):
            continue
        if unicodedata.normalize("NFKC", letter) != letter:
            continue
        found = readings(letter, fields)
        # Unihan gives Korean and Vietnamese readings only for the traditional form.
        for traditional in map(character, fields.get("kTraditionalVariant", [])):
            found |= {it for it in readings(traditional, characters.get(traditional, {})) if it[0] in ("kor", "vie")}
        for reading in found:
            rows[reading].append(letter)
    sys.stdout.write(HEADER.format(version=version))
    for (language, spellings), letters in sorted(rows.items()):
        sys.stdout.write(f"{language} {','.join(spellings)} {''.join(letters)}\n")


if __name__ == "__main__":
    main()
