"""Fits what parts of a name say (the constants of search/src/score/scorer.rs) on rows of `portcullis-matching --features`.

Coordinate search: each constant in turn is moved as long as the true records stand out better, by name and with date, at
false-positive rates of 0.07 to 0.5 % and at the usual threshold, and stand among the first ten, while no more innocents reach
the usual threshold than at the start. Every count is softened, so that a small step shows. Only the part "tune" is for this.
"""

import argparse
import collections
import json
import random
import time

import numpy as np

# name: what scorer.rs has, in bits (raise or lower it there when a fit finds better), and the least and the most that it may be.
# Some are held back, as the data know too little: nearly all of their names have the given name first or a comma, and nearly
# none of their innocents is asked for by an initial.
CONSTANTS = {
    "words": (0.57, 0.4, 0.8), "cost": (-0.14, -0.4, 0), "turn": (-2.85, -2.85, -2.85), "initial": (1.6, 0, 1.6),
    "asked_1": (-1.45, -4, 0), "asked_2": (-0.95, -4, 0), "asked_3": (-0.3, -4, 0),
    "held_1": (-0.55, -4, 0), "held_2": (-1.3, -4, 0), "held_3": (-2.2, -4, 0),
    "family_1": (-0.9, -3, 0), "family_2": (-1.1, -3, 0), "asked_first": (-2.1, -2.2, 0), "held_first": (-1.2, -2, 0),
    "crossed": (-1.6, -3, 0), "company": (-1.75, -3, -1.5), "whole": (1.3, 0, 3),
    "whole_letter": (0.3, 0, 1), "whole_cost": (-0.32, -1, -0.3), "whole_turn": (-0.8, -1.1, -0.3),
    "copy_likely": (8.4, 5, 9), "copy_two": (6.6, 4, 7),
    "copy_unlikely": (4.2, 0, 6), "copy_letter": (0.48, 0, 1), "copy_rarity": (0.19, 0, 0.4),
    "copy_turn": (-1.3, -1.6, -0.5), "asked_last": (-0.45, -2, 0), "held_last": (-0.9, -2, 0),
    "other_initial": (-0.95, -3, 0), "loose_join": (-1.85, -3, 0), "thing": (-0.65, -2, 0), "usual": (0.4, 0.3, 0.6),
}
# Not fitted: the least of a whole name, what a copy without a slip says more, the usual threshold and the lowest, in bits.
WHOLE_LEAST, COPY_SAME, USUAL, LOWEST = 8.05, 2.5, 7.7, -1.0
# Below so many bits the letters that two names have in common rank them.
RANKED_BELOW = 5.0
SCRIPTS = {"Arab": 0.06, "Cyrl": 0.06, "Hebr": 0.015, "Deva": 0.015, "Kana": 0.015, "Hang": 0.015}
RATES = np.array([0.0007, 0.001, 0.0014, 0.002, 0.003, 0.005])


class Rows:
    """The rows of one set, those of a question together."""

    def __init__(self, path, asked):
        """asked: id -> question, of those that count."""
        with open(path, encoding="utf-8") as handle:
            headings = next(handle).split()[1:]
            rows = [line.split("\t", 1) for line in handle]
        rows = [row for row in rows if row[0] in asked]
        numbers = np.loadtxt([row[1] for row in rows], dtype=np.float32, ndmin=2)
        for heading, column in zip(headings, numbers.T):
            setattr(self, heading, column / 100 if heading in ("total", "cost", "rarity", "date") else column.copy())
        ids = np.array([row[0] for row in rows])
        self.starts = np.flatnonzero(np.r_[True, ids[1:] != ids[:-1]])
        self.question = np.repeat(np.arange(len(self.starts)), np.diff(np.r_[self.starts, len(ids)]))
        self.innocent = np.array([not asked[ident]["truth"] for ident in ids[self.starts]])
        self.innocents = sum(not query["truth"] for query in asked.values())
        self.truths = collections.defaultdict(list)
        for at in np.flatnonzero(self.true):
            self.truths[asked[ids[at]]["kind"]].append(at)
        self.truths = {"all": np.flatnonzero(self.true), **{kind: np.array(at) for kind, at in sorted(self.truths.items())}}
        met = [self.words == 1, self.words == 2, self.words >= 3]
        person = 1 - self.thing
        terms = {"words": self.total, "cost": self.cost, "turn": np.minimum(self.turns, 2), "initial": self.initials,
                 "family_1": self.family_left * met[0], "family_2": self.family_left * met[1], "crossed": self.crossed,
                 "asked_first": self.asked_first_left * ~met[0], "held_first": self.held_first_left, "whole": self.whole,
                 "asked_last": self.asked_last_left * ~met[0] * person, "held_last": self.held_last_left * ~met[0] * person,
                 "other_initial": self.other_initial * person,
                 "loose_join": self.loose_joins, "thing": self.thing * (self.asked_left > 0) * met[0] * (1 - self.company),
                 "company": self.company * (self.asked_left > 0)}
        for number, so_many in enumerate(met, 1):
            terms[f"asked_{number}"] = np.minimum(self.asked_names_left, 6) * so_many
            terms[f"held_{number}"] = np.minimum(self.held_names_left, 6) * so_many
        self.names, self.terms = list(terms), np.array(list(terms.values()), dtype=np.float32).T.copy()

    def says(self, p):
        """What each row says by name, and with date and country."""
        words = np.where(self.words > 0, self.terms @ np.array([p[name] for name in self.names], dtype=np.float32), -99)
        name, at = words.copy(), np.flatnonzero(self.whole)
        least = WHOLE_LEAST + p["whole_letter"] * np.clip(self.letters[at] - 4, 0, 9) * (self.words[at] > 1)
        least += p["whole_cost"] * np.maximum(0, self.cost[at] - self.words[at]) + p["whole_turn"] * np.minimum(self.turns[at], 2)
        name[at] = np.maximum(name[at], least)
        at = np.flatnonzero(self.slip >= 0)
        copy = np.array([p["copy_likely"] + COPY_SAME, p["copy_likely"], p["copy_two"], p["copy_unlikely"]])[self.slip[at].astype(int)]
        copy += p["copy_letter"] * np.clip(self.copy_letters[at] - 4, 0, 12) + p["copy_turn"] * self.copy_turned[at]
        copy += p["copy_rarity"] * (np.minimum(self.rarity[at], 50) - 15)
        name[at] = np.maximum(name[at], copy - 0.02 * np.where(self.whole[at], np.minimum(self.cost[at], 20), 20))
        # What a whole name and a copy say at least they say only where no date speaks against it.
        dated = np.where(self.date < 0, words, name)
        dated += np.minimum(self.date, np.maximum(0, dated + 12)) + np.where(self.country > 0, 1.5, self.country)
        closer = (np.minimum(self.in_common / 100, 0.9) - p["usual"]) * (self.in_common >= 0)
        return name + closer * np.maximum(0, RANKED_BELOW - name), dated + closer * np.maximum(0, RANKED_BELOW - dated)

    def of_innocents(self, said):
        """Their best scores, the highest first, and the thresholds of RATES."""
        best = -np.sort(-np.maximum.reduceat(said, self.starts)[self.innocent])
        return best, best[np.minimum(len(best), np.ceil(self.innocents * RATES).astype(int)) - 1]

    def ranks(self, said, kind):
        """How many others stand above the true record of each question of a kind."""
        own = np.full(len(self.starts), 99, dtype=np.float32)
        own[self.question[self.truths[kind]]] = said[self.truths[kind]]
        return np.add.reduceat(above(said, own[self.question], 0.15), self.starts)[self.question[self.truths[kind]]] - 0.5


def above(value, limit, softness=0.35):
    """About 1 above the limit and 0 below."""
    return 1 / (1 + np.exp(np.clip((limit - value) / softness, -20, 20)))


def recall(said, thresholds):
    return above(said[:, None], thresholds[None, :]).mean()


def false_hits(sets, said):
    """Innocents at the usual threshold, by name and with date."""
    return [sum(above(sets[name].of_innocents(said[name][mode])[0], USUAL).sum() for name in ("real", "made")) for mode in (0, 1)]


def worth(sets, p, allowed):
    """What is to be made high."""
    real, made = sets["real"], sets["made"]
    said = {name: rows.says(p) for name, rows in sets.items()}
    total = -0.25 * sum(max(0, now / most - 1) for now, most in zip(false_hits(sets, said), allowed))
    for mode, (of_real, of_made) in enumerate(((0.35, 1), (0.5, 2))):
        # The two sets have innocents of one kind, and together twice as many.
        thresholds = (real.of_innocents(said["real"][mode])[1] + made.of_innocents(said["made"][mode])[1]) / 2
        aliases, firms = (said["real"][mode][real.truths[kind]] for kind in ("real-alias", "real-entity"))
        variations = said["made"][mode][made.truths["all"]]
        total += of_real * (recall(aliases, thresholds) + 0.3 * recall(firms, thresholds)) + of_made * recall(variations, thresholds)
        total += 0.2 * above(aliases, USUAL).mean() + 0.3 * above(variations, USUAL).mean()
    for script, weight in SCRIPTS.items():
        own = said[script][0][sets[script].truths["all"]]
        total += weight * (recall(own, sets[script].of_innocents(said[script][0])[1]) + above(own, USUAL).mean())
    by_name = said["real"][0]
    in_ten = above(9.5, real.ranks(by_name, "real-alias"), 1.5) * above(by_name[real.truths["real-alias"]], LOWEST)
    return total + 2.5 * in_ten.mean()


def permitted(p):
    """The bound of search/src/score/bound.rs needs the orders."""
    within = all(least <= p[name] <= most for name, (_, least, most) in CONSTANTS.items())
    within = within and p["copy_likely"] >= p["copy_two"] >= p["copy_unlikely"]
    return within and p["asked_1"] <= p["asked_2"] <= p["asked_3"] and p["held_1"] >= p["held_2"] >= p["held_3"]


def show(sets, p):
    said = {name: rows.says(p) for name, rows in sets.items()}
    print(f"{'':28}by name, at 0.1 and 0.5 %; with date; at the usual threshold by name")
    for name, rows in sets.items():
        thresholds = [rows.of_innocents(of_mode)[1] for of_mode in said[name]]
        for kind, at in rows.truths.items() if name in ("real", "made") else [("all", rows.truths["all"])]:
            shares = [np.mean(said[name][mode][at] > thresholds[mode][rate]) for mode in (0, 1) for rate in (1, 5)]
            print(f"{name:6}{kind:20}" + "".join(f"{100 * share:7.1f}" for share in shares + [np.mean(said[name][0][at] >= USUAL)]))
    print("innocents at the usual threshold, by name and with date:", [round(float(count)) for count in false_hits(sets, said)])


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name in ("real", "made", "script"):
        parser.add_argument(f"--{name}", required=True, help=f"rows of the set {name}, part tune")
    parser.add_argument("--queries", required=True, help="queries.jsonl, which tells kind and script of a question")
    parser.add_argument("--seconds", type=float, default=60, help="how long to search (default 60)")
    arguments = parser.parse_args()
    asked = collections.defaultdict(dict)
    with open(arguments.queries, encoding="utf-8") as lines:
        for query in map(json.loads, lines):
            if query["part"] == "tune" and query["kind"] != "namesake":
                asked[query["script"] if query["set"] == "script" else query["set"]][query["id"]] = query
    sets = {"real": Rows(arguments.real, asked["real"]), "made": Rows(arguments.made, asked["made"])}
    sets.update((script, Rows(arguments.script, asked[script])) for script in SCRIPTS)
    p = {name: start for name, (start, _, _) in CONSTANTS.items()}
    allowed = false_hits(sets, {name: rows.says(p) for name, rows in sets.items()})
    best, rng, until = worth(sets, p, allowed), random.Random(1), time.monotonic() + arguments.seconds
    print(f"from {best:.4f}")
    while time.monotonic() < until:
        # Two at once, as many make up for each other.
        other = dict(p)
        for name in rng.sample(sorted(p), rng.choice((1, 2))):
            _, least, most = CONSTANTS[name]
            other[name] = round(p[name] + rng.gauss(0, (most - least) / 12), 2)
        value = worth(sets, other, allowed) if other != p and permitted(other) else best
        if value > best + 1e-4:
            best, p = value, other
    show(sets, p)
    print(f"{best:.4f}", p)


if __name__ == "__main__":
    main()
