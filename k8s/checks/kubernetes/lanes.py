"""Lanes that inspect travellers and record crossings through the service `portcullis`, with the Python client."""

import contextlib
import itertools
import json
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import asdict
from pathlib import Path

from portcullis import Advice, Client, Identity, Inspection, PortcullisError, Traveller

from ..common import eventually, none
from ..desk import expect
from ..isolation import add_host
from .machine import kubectl

SERVICE, PORT = "portcullis.portcullis.svc", "2404"
# On OFAC's list.
LISTED = Traveller(name="Abu Abbas", birth_date="1948-12-10")
# How long an officer asks again after NOT CHECKED. An error has been retried by the client, and is final.
PATIENCE_SECONDS = 30
PAUSE_SECONDS = 0.5


class Unanswered(Exception):
    pass


def visitor(number: int) -> Traveller:
    """A citizen who is on no list, and has not crossed before."""
    ending = "".join("bdfgklmnpr"[int(digit)] + "o" for digit in str(number))
    return Traveller(
        name=f"Maelle Quillivic{ending}", birth_date="1991-03-09", nationality="USA", document=f"7{number:08}:USA"
    )


def connect(context_file: Path) -> Client:
    """Logs on as the user of a context."""
    address = kubectl("get", "--namespace=portcullis", "service/portcullis", "--output=jsonpath={.spec.clusterIP}")
    add_host(SERVICE, address)
    context = json.loads(context_file.read_text())
    identity = Identity(context["user"], context["agency"], PORT, "primary")
    files = {name: context_file.parent / context["tls"][name] for name in ("ca", "certificate", "key")}
    client = Client.with_certificate(f"{SERVICE}:7000", identity, **files)
    client.log_on(client.banner().sha256)
    return client


class Lanes:
    """One lane sees only the listed person, and the other admits visitors."""

    def __init__(self, context_file: Path) -> None:
        self.client = connect(context_file)
        self.crossings: list[str] = []
        self.faults: list[str] = []
        self.referrals, self.slowest = 0, 0.0
        self.visitors = map(visitor, itertools.count(1))
        self.may_fail = False
        self.admitting = threading.Lock()
        for serve in (self.refer, self.admit):
            threading.Thread(target=self.work, args=[serve], daemon=True).start()

    def work(self, serve: Callable[[], None]) -> None:
        while True:
            may_fail = self.may_fail
            try:
                serve()
            except (PortcullisError, Unanswered) as error:
                if not (may_fail or self.may_fail):
                    self.note(f"{serve.__name__}: {error!r}")
            except Exception as error:
                self.note(f"{serve.__name__}: {error!r}")
            time.sleep(PAUSE_SECONDS)

    def note(self, fault: str) -> None:
        self.faults.append(f"{time.strftime('%T')} {fault}")

    def inspect(self, traveller: Traveller, lane: str) -> Inspection:
        begun = time.monotonic()
        while (answer := self.client.inspect([traveller], lane=lane)).advice is Advice.ASK_AGAIN:
            if time.monotonic() > begun + PATIENCE_SECONDS:
                raise Unanswered(f"still NOT CHECKED after {PATIENCE_SECONDS} s: {answer.unchecked}")
            time.sleep(PAUSE_SECONDS)
        if not self.may_fail:
            self.slowest = max(self.slowest, time.monotonic() - begun)
        return answer

    def refer(self) -> None:
        answer = self.inspect(LISTED, "1")
        expect(answer.advice is Advice.REFER, f"the listed person got GO: {answer.raw}")
        self.referrals += 1

    def admit(self) -> None:
        with self.admitting:
            traveller = next(self.visitors)
            answer = self.inspect(traveller, "2")
            expect(answer.advice is Advice.GO, f"a visitor was referred: {answer.raw}")
            decision = {"traveller": asdict(traveller), "disposition": "admitted"}
            request = {"encounter": answer.encounter, "lane": "2", "travellers": [decision]}
            self.crossings += self.client.write("primary/dispose", request)["crossings"]

    @contextlib.contextmanager
    def no_crossings(self) -> Iterator[None]:
        """From the last backup to the end of a restore, which loses what was written after that backup."""
        with self.admitting:
            yield

    @contextlib.contextmanager
    def outage(self) -> Iterator[None]:
        """Inspections may fail, but the listed person must still not get GO."""
        self.may_fail = True
        yield
        self.await_more("referrals", lambda: self.referrals)
        self.may_fail = False

    def await_more(self, what: str, count: Callable[[], int]) -> None:
        target = count() + 3
        eventually(lambda: expect(self.faults or count() >= target, f"the lanes make no {what}"))
        none(self.faults)

    def check(self) -> None:
        """Both lanes work, nothing has failed, and every acknowledged crossing is on record."""
        self.await_more("referrals", lambda: self.referrals)
        self.await_more("crossings", lambda: len(self.crossings))
        missing = set(self.crossings)

        def find_all() -> None:
            request = {"port": PORT, "page_size": 100}
            while True:
                page = self.client.call("primary/crossings", request)
                missing.difference_update(it["id"] for it in page.get("crossings", []))
                if not page.get("next_page_token"):
                    break
                request["page_token"] = page["next_page_token"]
            expect(not missing, f"{len(missing)} acknowledged crossings are lost, such as {sorted(missing)[:5]}")

        # A decision is durable before its crossing is delivered.
        eventually(find_all, 60)

    def summary(self) -> str:
        counts = f"{self.referrals} referrals and {len(self.crossings)} crossings"
        return f"{counts}; the slowest inspection took {self.slowest:.1f} s"
