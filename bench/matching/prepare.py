"""Writes the test data by which name matchers are measured side by side.

Four sets of people: "real" (aliases of the OFAC list asked against its primary names), "made" (names with one known change each),
"script" (people listed in Latin letters, asked for in their own script) and "original" (the same with names that people really wrote),
each with innocents who stand on no list. A fifth, "firms", is described in firm_aliases.py; its lists are lists/firms-<part>.jsonl.
Written to --out: lists/ofac_full.jsonl (with aliases), lists/ofac.jsonl (primary names only: the list of the set real),
lists/made.jsonl (the same and 2,000 people more), lists/latin.jsonl (of the set script), lists/un.jsonl (of original), queries.jsonl (each with
the id of the record it should find, or null), heldout_classes.txt (rare classes of equal names kept for the part "report")
and summary.txt (counts). A query of kind "namesake" comes from an innocent who bears a listed name.

See --help for the inputs; what is missing is named on stderr and its sets are left out.
"""

import argparse
import collections
import hashlib
import json
import os
import pathlib
import random
import sys

import corpus
import firm_aliases
import firm_lists
import innocents
import ofac
import people_in_scripts
import united_nations
from equal_names import Classes
from tables import ORIGIN_OF
from variations import Base, made_queries

HERE = os.path.dirname(os.path.abspath(__file__))
# For each list in Latin letters: the threshold of 0.1 % is the score of the tenth highest of a part, and not of one or two.
INNOCENT_CORPUS, INNOCENT_FAKER = 11000, 9000
# The list of the United Nations is filled up to about the length of OFAC's.
ORIGINAL_LIST = 9000


def part_of(text):
    """Half of all people are for tuning, half for the report."""
    return "tune" if hashlib.sha256(text.encode()).digest()[0] < 128 else "report"


class Output:
    """Gathers the queries and counts them."""

    def __init__(self, folder):
        self.folder = folder
        self.numbers = collections.Counter()
        self.counts = collections.Counter()
        os.makedirs(os.path.join(folder, "lists"), exist_ok=True)
        self.handle = open(os.path.join(folder, "queries.jsonl"), "w", encoding="utf-8")

    def write_list(self, name, records):
        """One record a line."""
        with open(os.path.join(self.folder, "lists", f"{name}.jsonl"), "w", encoding="utf-8") as handle:
            for record in records:
                handle.write(json.dumps(record, ensure_ascii=False) + "\n")

    def query(self, group, listed, kind, script, origin, name, birth_date, country, truth, part=None):
        """One query; an innocent's part goes by its own number."""
        self.numbers[group] += 1
        ident = f"{group}-{self.numbers[group]:06}"
        part = part or part_of(truth or ident)
        row = {"id": ident, "set": group, "list": listed, "kind": kind, "script": script, "origin": origin, "name": name,
               "birth_date": birth_date, "country": country, "truth": truth, "part": part}
        self.handle.write(json.dumps(row, ensure_ascii=False) + "\n")
        self.counts[group, kind, script, part] += 1

    def close(self):
        """Writes the counts."""
        self.handle.close()
        with open(os.path.join(self.folder, "summary.txt"), "w", encoding="utf-8") as handle:
            handle.write(f"{'set':10}{'kind':18}{'script':8}{'tune':>8}{'report':>8}\n")
            for group, kind, script in sorted({key[:3] for key in self.counts}):
                tune, report = (self.counts[group, kind, script, part] for part in ("tune", "report"))
                handle.write(f"{group:10}{kind:18}{script:8}{tune:8}{report:8}\n")
            for group in sorted(self.numbers):
                handle.write(f"{group:10}{'all':18}{'':8}{self.numbers[group]:16}\n")


def first_country(record):
    """The first country of a record, or None."""
    return next(iter(record["countries"]), None)


def write_real(out, records):
    """Aliases against primary names."""
    for record, kind, name in ofac.real_queries(records):
        country = first_country(record)
        out.query("real", "ofac", kind, "Latn", ORIGIN_OF.get(country, "other"), name, ofac.full_date(record), country, record["id"])


def made_people(groups, rng):
    """2,000 real-looking people of the corpus, as records."""
    people = innocents.corpus_names(groups, rng, 2000)
    return [{"id": f"made-{number:06}", "kind": "person", "names": [{"full": name, "weak": False}],
             "birth_dates": [innocents.birth_date(rng, 2004)], "countries": [country]}
            for number, (name, country) in enumerate(people)]


def write_made(out, listed, extra, counts, rng, per_kind):
    """Changed names against the listed ones."""
    persons = [record for record in listed if record["kind"] == "person"]
    entities = [record for record in listed if record["kind"] == "entity"]
    chosen = rng.sample(persons, min(3000, len(persons))) + rng.sample(entities, min(500, len(entities))) + extra
    bases = [Base(record, ofac.full_date(record)) for record in chosen]
    for record, kind, name, birth_date in made_queries(bases, counts, rng, per_kind):
        country = first_country(record)
        out.query("made", "made", kind, "Latn", ORIGIN_OF.get(country, "other"), name, birth_date, country, record["id"])


def write_latin_innocents(out, group, listed_name, known, groups, faker, rng, seed):
    """People on no list, for a list in Latin letters; known are the listed ones with all their aliases."""
    listed = innocents.Listed(known)
    people = [(name, code, "innocent-corpus") for name, code in
              (innocents.corpus_names(groups, rng, INNOCENT_CORPUS) if groups else ())]
    if faker:
        people += [(name, code, "innocent-faker") for name, code in innocents.faker_latin(faker, rng, INNOCENT_FAKER, seed)]
    for name, code, kind in people:
        kind = "namesake" if listed.holds(name) else kind
        out.query(group, listed_name, kind, "Latn", ORIGIN_OF.get(code, "other"), name, innocents.birth_date(rng), code, None)


def write_script(out, groups, classes, faker, rng, seed, hard):
    """People in their own scripts, and innocents in the same; gives back the list and these."""
    records, queries, strangers = people_in_scripts.build(groups, classes, rng, part_of, hard)
    out.write_list("latin", records)
    asked = set()
    for record, script, origin, written, part in queries:
        asked.add(written.replace(" ", ""))
        out.query("script", "latin", f"script-{origin}", script, origin.partition("-")[0], written, record["birth_dates"][0],
                  first_country(record), record["id"], part)
    listed = innocents.Listed(records)
    people = [(*person, "innocent-corpus") for person in strangers]
    if faker:
        people += [(*person, None, "innocent-faker") for person in people_in_scripts.faker_strangers(faker, rng, seed)]
    for script, origin, name, words, country, part, kind in people:
        if name.replace(" ", "") in asked or listed.holds_written(words, classes):
            kind = "namesake"
        out.query("script", "latin", kind, script, origin.partition("-")[0], name, innocents.birth_date(rng), country, None, part)
    with open(os.path.join(out.folder, "heldout_classes.txt"), "w", encoding="utf-8") as handle:
        handle.writelines(f"{ident}\n" for ident in classes.held_out())
    return records, people


def write_original(out, persons, others, people, classes, rng):
    """Original names against Latin ones, among others of the same countries. They are few, so none is spent on tuning."""
    records = [record for record, _, _ in persons] + rng.sample(others, max(0, ORIGINAL_LIST - len(persons)))
    out.write_list("un", records)
    for record, name, script in persons:
        if script:
            country = first_country(record)
            out.query("original", "un", "original", script, ORIGIN_OF.get(country, "other"), name, ofac.full_date(record), country,
                      record["id"], "report")
    listed = innocents.Listed(records)
    for script, origin, name, words, country, _, kind in people:
        if script in united_nations.SCRIPTS:
            kind = "namesake" if listed.holds_written(words, classes) else kind
            out.query("original", "un", kind, script, origin.partition("-")[0], name, innocents.birth_date(rng), country, None, "report")


def write_firms(out, folder):
    """Aliases of firms against primary names. Each part has a list of its own, so tuning sees no firm of the report."""
    firms = firm_aliases.read(pathlib.Path(folder))
    for part in firm_aliases.PARTS:
        out.write_list(f"firms-{part}", [firm.record() for firm in firms if firm.part == part and firm.is_listed])
    for query in firm_aliases.queries(firms):
        firm = query.firm
        if query.kind == firm_aliases.LEFT_OUT:
            out.counts["firms", query.kind, query.script, firm.part] += 1
        else:
            out.query("firms", f"firms-{firm.part}", query.kind, query.script, ORIGIN_OF.get(firm.country, "other"), query.name, None,
                      firm.country, firm.id if firm.is_listed else None, firm.part)


def parse_arguments():
    """The command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    shared = os.path.join(HERE, "..", "..", "..", "shared", "data")
    parser.add_argument("--out", required=True, help="directory to write to")
    parser.add_argument("--ofac", default=os.path.join(shared, "ofac"), help="directory with sdn.csv, alt.csv and add.csv")
    parser.add_argument("--names", default=os.path.join(shared, "names"), help="directory with person_names.txt.gz (package rigour)")
    parser.add_argument("--corpus", help="name2nats.pkl of the package name2nat 0.5.1")
    parser.add_argument("--un", default=os.path.join(shared, "un", "consolidated.xml"),
                        help="the Consolidated List of the United Nations Security Council")
    parser.add_argument("--firms", default=os.path.join(shared, "firms"), help=f"directory with {', '.join(firm_lists.FILES)}")
    parser.add_argument("--per-kind", type=int, default=1500, help="queries of each kind of the set made, at most (default 1500)")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--hard", action=argparse.BooleanOptionalAction, default=True,
                        help="names of the set script written in any form of their class that is not plainly another word; "
                             "--no-hard: only in those most like them (Han and kana always by their reading)")
    return parser.parse_args()


def present(path, what, left_out):
    """Whether an input is there; else a line on stderr."""
    if path and os.path.exists(path):
        return True
    print(f"prepare: no {what} at {path}: {left_out} left out", file=sys.stderr)
    return False


def main():
    """Reads what is there and writes the sets that can be made of it."""
    args = parse_arguments()
    names_path = os.path.join(args.names, "person_names.txt.gz")
    have_ofac = all(present(os.path.join(args.ofac, name), "OFAC file", "sets real and made are")
                    for name in ("sdn.csv", "alt.csv", "add.csv"))
    have_corpus = present(args.corpus, "corpus", "set script, generated people and innocent-corpus are")
    have_names = present(names_path, "classes of equal names", "set script is")
    people = corpus.load(args.corpus) if have_corpus else []
    counts, groups = corpus.token_counts(people), corpus.by_nationality(people)
    faker = innocents.load_faker()
    out = Output(args.out)

    # Each set draws from a source of its own, so that one set stays as it is when another changes.
    if have_ofac:
        records = ofac.read(args.ofac)
        listed = [ofac.strip_aliases(record) for record in records]
        out.write_list("ofac_full", records)
        out.write_list("ofac", listed)
        # Nobody lends his words to a listed person and to an innocent: a rare one would make them kin.
        unlearned = corpus.unlearned(people)
        lenders = corpus.by_nationality(unlearned[::3])
        strangers = corpus.by_nationality(unlearned[1::3] + unlearned[2::3])
        write_real(out, records)
        rng = random.Random(f"{args.seed} real")
        write_latin_innocents(out, "real", "ofac", records, strangers, faker, rng, args.seed)
        rng = random.Random(f"{args.seed} made")
        extra = made_people(lenders, rng) if lenders else []
        out.write_list("made", listed + extra)
        write_made(out, listed, extra, counts, rng, args.per_kind)
        write_latin_innocents(out, "made", "made", records + extra, strangers, faker, rng, args.seed + 1)
    if have_corpus and have_names:
        classes = Classes(names_path, counts)
        others, unlisted = write_script(out, groups, classes, faker, random.Random(f"{args.seed} script"), args.seed, args.hard)
        if present(args.un, "list of the United Nations", "set original is"):
            write_original(out, list(united_nations.read(args.un)), others, unlisted, classes, random.Random(f"{args.seed} original"))
    if all(present(os.path.join(args.firms, name), "sanctions list", "set firms is") for name in firm_lists.FILES):
        write_firms(out, args.firms)
    out.close()


if __name__ == "__main__":
    main()
