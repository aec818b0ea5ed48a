"""The travellers, and the officers who check them and decide."""

import copy
import random
import threading
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from datetime import date, timedelta

from network import Host, Site
from portcullis import Advice, Client, Inspection, PortcullisError, Scan, Traveller

CITIZEN, VISITOR, SINGLE_ENTRY, HIT = KINDS = ("citizen", "visitor", "single-entry visitor", "hit")
# The attempts of the Rust client, which the portal uses. A node divides this time between its steps.
CHECK_ATTEMPT_SECONDS, DECISION_ATTEMPT_SECONDS = 2.0, 3.0
# Between an answer and the officer's decision.
THINK_SECONDS = 1.0
# Between the checks that look for a new lookout, and how long they go on.
PROBE_SECONDS, PROBE_SECONDS_MAX = 0.05, 20.0
SYLLABLES = [consonant + vowel for consonant in "bdfgklmnprstvz" for vowel in "aeiou"]


@dataclass(frozen=True)
class Arrival:
    """`at` is in seconds from the start of the measurement, and negative during the warm-up."""

    at: float
    kind: str
    traveller: Traveller
    visa: str


@dataclass(frozen=True)
class Sample:
    """One wait of an officer. `offline` is also set for a decision that is still to be delivered."""

    site: Site
    step: str
    kind: str
    ms: float
    offline: bool = False
    unchecked: bool = False
    false_go: bool = False
    record_missed: bool = False
    error: str = ""


@dataclass(frozen=True)
class Spread:
    """Milliseconds from sending a new lookout until it was stored, and until the first referral was asked for and shown."""

    stored_ms: float
    asked_ms: float
    shown_ms: float


def invent(draw: random.Random, country: str, number: str) -> Traveller:
    name = " ".join("".join(draw.choices(SYLLABLES, k=4)).title() for _ in range(2))
    born = date(1950, 1, 1) + timedelta(days=draw.randrange(18_000))
    return Traveller(name=name, birth_date=str(born), nationality=country, document=f"passport:{number}:{country}")


def arrivals(site: Site, *, rate: float, warm_up: float, seconds: float, seed: int) -> list[Arrival]:
    """Travellers come at random times, whether or not earlier ones still wait. Each crosses once."""
    draw, at = random.Random(f"{seed} {site.number}"), -warm_up
    found: list[Arrival] = []
    while (at := at + draw.expovariate(rate)) < seconds:
        kind, serial = KINDS[len(found) % len(KINDS)], f"{site.number:02}{len(found):06}"
        traveller = invent(draw, "USA" if kind == CITIZEN else "IND", f"P{serial}")
        found.append(Arrival(at, kind, traveller, f"V{serial}" if kind in (VISITOR, SINGLE_ENTRY) else ""))
    return found


def holder(arrival: Arrival) -> dict[str, str]:
    traveller = arrival.traveller
    return {"name": traveller.name, "dob": traveller.birth_date, "nationality": traveller.nationality}


def lookout_rows(everyone: Sequence[Arrival]) -> list[dict[str, str]]:
    listed = (arrival for arrival in everyone if arrival.kind == HIT)
    return [
        holder(arrival) | {"ref": str(ref), "document": arrival.traveller.document, "action": "refer"}
        for ref, arrival in enumerate(listed)
    ]


def document_rows(everyone: Sequence[Arrival]) -> list[dict[str, str]]:
    """The issuers' records of the citizens' passports and the visitors' visas."""
    rows, year = [], timedelta(days=365)
    common = {"country": "USA", "issued": str(date.today() - year), "expires": str(date.today() + 5 * year)}
    for arrival in everyone:
        if arrival.kind == CITIZEN:
            number = arrival.traveller.document.split(":")[1]
            paper = {"kind": "passport", "number": number, "visa_class": "", "visa_entries": ""}
        elif arrival.visa:
            entries = "one" if arrival.kind == SINGLE_ENTRY else "multiple"
            paper = {"kind": "visa", "number": arrival.visa, "visa_class": "B1/B2", "visa_entries": entries}
        else:
            continue
        rows.append(common | holder(arrival) | paper | {"ref": paper["number"]})
    return rows


def shows_record(arrival: Arrival, answer: Inspection) -> bool:
    """Whether the check found the traveller's lookout, visa or passport, and so did the work that is to be timed."""
    found = answer.raw["travellers"][0]
    if arrival.kind == HIT:
        return bool(found.get("hits"))
    return bool((found.get("visa" if arrival.visa else "document") or {}).get("state") == "valid")


def ms_since(start: float) -> float:
    return (time.monotonic() - start) * 1000


def sleep_until(moment: float) -> None:
    time.sleep(max(0.0, moment - time.monotonic()))


class Lanes:
    """The lanes of one port, which share a session."""

    def __init__(self, site: Site, client: Client) -> None:
        self.site, self.checks, self.decisions = site, copy.copy(client), copy.copy(client)
        self.checks.attempt_timeout, self.decisions.attempt_timeout = CHECK_ATTEMPT_SECONDS, DECISION_ATTEMPT_SECONDS

    def work(self, schedule: Sequence[Arrival], start: float) -> list[Sample]:
        with ThreadPoolExecutor(max_workers=256) as pool:
            crossings = []
            for arrival in schedule:
                sleep_until(start + arrival.at)
                crossings.append(pool.submit(self.cross, arrival, start + arrival.at))
        done = [crossing.result() for crossing in crossings]
        return [sample for arrival, samples in zip(schedule, done) if arrival.at >= 0 for sample in samples]

    def cross(self, arrival: Arrival, due: float) -> list[Sample]:
        """A check is timed from when it was due. A call that fails counts with the time that it took."""
        scans = [Scan(visa=f"{arrival.visa}:USA")] if arrival.visa else []
        try:
            answer = self.checks.inspect([arrival.traveller], lane="1", mode="air", scans=scans)
        except PortcullisError as error:
            return [Sample(self.site, "check", arrival.kind, ms_since(due), error=str(error))]
        # The answer's own list also has the gaps that still allow GO.
        unchecked = bool(answer.unchecked or answer.raw.get("unchecked"))
        check = Sample(
            self.site,
            "check",
            arrival.kind,
            ms_since(due),
            offline=answer.offline,
            unchecked=unchecked,
            record_missed=not (answer.offline or unchecked or shows_record(arrival, answer)),
            false_go=arrival.kind == HIT and answer.advice is Advice.GO,
        )
        time.sleep(THINK_SECONDS)
        if arrival.kind == HIT or answer.advice is Advice.REFER:
            decision = {"disposition": "referred", "referral": "immigration"}
        else:
            decision = {"disposition": "admitted", "class_of_admission": "B2" if arrival.visa else "USC"}
        if not answer.is_clear:
            decision["comment"] = "Checked by hand"
        travellers = [decision | {"traveller": asdict(arrival.traveller)}]
        request = {"encounter": answer.encounter, "lane": "1", "mode": "air", "travellers": travellers}
        begun = time.monotonic()
        try:
            pending = bool(self.decisions.write("primary/decide", request).get("pending"))
        except PortcullisError as error:
            return [check, Sample(self.site, "decision", arrival.kind, ms_since(begun), error=str(error))]
        return [check, Sample(self.site, "decision", arrival.kind, ms_since(begun), offline=pending)]

    def watch_new_lookout(self, traveller: Traveller, office: Host, author: Client) -> Spread | None:
        """Checks the traveller again and again while `author` lists them. None if no check referred in time."""
        referred = threading.Event()
        asked: list[float] = []
        shown: list[float] = []

        def create() -> float:
            names = [{"kind": "primary", "full": traveller.name}]
            lookout = {"subject": "person", "names": names, "birth_dates": [traveller.birth_date]}
            with office.entered():
                author.create_lookout(lookout | {"action": "refer", "reason": "Benchmark"})
            return ms_since(start)

        def probe() -> None:
            begun = ms_since(start)
            try:
                answer = self.checks.inspect([traveller], lane="1", mode="air")
            except PortcullisError:
                return
            if answer.advice is Advice.REFER:
                asked.append(begun)
                shown.append(ms_since(start))
                referred.set()

        if self.checks.inspect([traveller], lane="1", mode="air").advice is Advice.REFER:
            raise ValueError(f"{traveller.name} is referred without a lookout; use another --seed")
        start = time.monotonic()
        with ThreadPoolExecutor(max_workers=256) as pool:
            stored = pool.submit(create)
            while not referred.is_set() and time.monotonic() < start + PROBE_SECONDS_MAX:
                pool.submit(probe)
                referred.wait(PROBE_SECONDS)
        stored_ms = stored.result()
        return Spread(stored_ms, min(asked), min(shown)) if shown else None
