"""The client: sign-on, failover and the typed calls."""

import base64
import json
import random
import re
import ssl
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from enum import Enum, auto
from os import PathLike
from pathlib import Path
from typing import Self

from .answers import Banner, Change, Inspection, Json, Screening
from .errors import OutcomeUnknown, PortcullisError, Unavailable
from .nodes import Nodes
from .request_ids import check_request_id, new_request_id
from .transport import Failure

File = str | PathLike[str]

# The calls that change nothing. Any other without a request id is sent once.
READ = re.compile(
    r"[a-z-]+/((get|list|history|screen|explain|find|status)(-[a-z-]+)?|banner|who-am-i)|primary/(inspect|examine)"
)
# Waiting does not cure these, so each endpoint is tried once.
LASTING_CODES = ("tls", "internal", "group-down")
# The request ids that one new lookout is tried under.
REQUEST_IDS_MAX = 32
ATTEMPT_SECONDS_MAX = 60.0
FIRST_PAUSE_SECONDS, PAUSE_SECONDS_MAX = 0.05, 1.0
RENEWALS_MAX = 3


class Effect(Enum):
    """What repeating a call would do."""

    HARMLESS = auto()
    ONCE_BY_ID = auto()
    UNSAFE = auto()


@dataclass(frozen=True)
class Identity:
    """The holder of a certificate, where they work, and the purpose that the audit log records."""

    user: str
    agency: str
    port: str
    purpose: str


@dataclass(frozen=True, kw_only=True)
class Traveller:
    """A machine-readable zone, or what was typed. `document` is [KIND:]NUMBER[:COUNTRY]."""

    mrz: str = ""
    name: str = ""
    birth_date: str = ""
    nationality: str = ""
    document: str = ""


@dataclass(frozen=True, kw_only=True)
class Scan:
    """What the readers returned for one traveller, counted from 1. `visa` is a zone, or NUMBER[:COUNTRY]."""

    traveller: int = 1
    sod: bytes = b""
    data_groups: Sequence[bytes] = ()
    seals: Sequence[bytes] = ()
    visa: str = ""

    def to_json(self) -> Json:
        return {
            "traveller": self.traveller,
            "sod": base64.b64encode(self.sod).decode(),
            "data_groups": [base64.b64encode(group).decode() for group in self.data_groups],
            "seals": [base64.b64encode(seal).decode() for seal in self.seals],
            "visa": self.visa,
        }


class Client:
    """Threads may share one. `timeout` limits a call with all its attempts, and `attempt_timeout` each, in seconds."""

    timeout = 30.0
    attempt_timeout = 5.0

    def __init__(
        self,
        endpoints: str | Sequence[str],
        tls: ssl.SSLContext,
        headers: dict[str, str],
        *,
        discover: bool = False,
        members_file: File | None = None,
    ) -> None:
        """Use `with_certificate` or `with_api_key`, unless you need a TLS context of your own."""
        addresses = [endpoints] if isinstance(endpoints, str) else endpoints
        for name, value in headers.items():
            if not (value and value.isascii() and value.isprintable()):
                raise ValueError(f"{name}: must be printable ASCII, and not empty")
        self._nodes = Nodes(addresses, tls, discover=discover, file=Path(members_file) if members_file else None)
        self._headers = headers
        self._current = self._nodes.usable()[0]
        self._was_partial = False
        self._accepted: str | None = None
        self._session: str | None = None
        self._logging_on = threading.Lock()

    @classmethod
    def with_certificate(
        cls,
        nodes: str | Sequence[str],
        identity: Identity,
        *,
        ca: File,
        certificate: File,
        key: File,
        discover: bool = True,
        members_file: File | None = None,
    ) -> Self:
        """A client of the nodes. A person must then `log_on`; a system need not.

        With `discover` it learns the other core nodes, and calls them when `nodes` fail. `members_file` keeps their
        addresses for the next process.
        """
        tls = ssl.create_default_context(cafile=ca)
        tls.minimum_version = ssl.TLSVersion.TLSv1_3
        tls.load_cert_chain(certificate, key)
        headers = {f"portcullis-{name}": value for name, value in asdict(identity).items()}
        return cls(nodes, tls, headers, discover=discover, members_file=members_file)

    @classmethod
    def with_api_key(
        cls, portals: str | Sequence[str], key: str, *, ca: File | None = None, purpose: str | None = None
    ) -> Self:
        """A client of one or more portals. Without `ca`, the system's CAs are trusted."""
        headers = {"authorization": f"ApiKey {key.strip()}"} | ({"portcullis-purpose": purpose} if purpose else {})
        return cls(portals, ssl.create_default_context(cafile=ca), headers)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        # A session that no node hears of again ends after 15 minutes.
        with suppress(PortcullisError):
            self.log_off()

    def banner(self) -> Banner:
        """The notice to show a person before they log on."""
        answer = self.call("sessions/banner")
        return Banner(answer["text"], answer["sha256"])

    def log_on(self, banner_sha256: str) -> None:
        """Accepts the banner with this digest. From now on a session that ends is renewed, until the banner changes."""
        self._begin_session(banner_sha256, time.monotonic() + self.timeout)
        self._accepted = banner_sha256

    def log_off(self) -> None:
        """Ends the session, if there is one."""
        self._accepted = None
        try:
            if self._session is not None:
                self.write("sessions/log-off")
        except PortcullisError as error:
            if error.code != "session-needed":
                raise
        finally:
            self._session = None

    def screen(
        self,
        *,
        name: str = "",
        birth_date: str = "",
        nationality: str = "",
        document: str = "",
        mrz: str = "",
        plate: str = "",
        registration: str = "",
        limit: int = 10,
        linearizable: bool = False,
    ) -> Screening:
        """Screens a person, business, document or vehicle. `linearizable` sees all earlier writes, given a quorum."""
        person = Traveller(mrz=mrz, name=name, birth_date=birth_date, nationality=nationality, document=document)
        request = asdict(person) | {"plate": plate, "registration": registration, "limit": limit}
        request["freshness"] = "linearizable" if linearizable else "local"
        return Screening.of(self.call("screening/screen", request))

    def inspect(
        self,
        travellers: Sequence[Traveller],
        *,
        lane: str,
        direction: str = "inbound",
        mode: str = "land",
        plate: str = "",
        conveyance: str = "",
        scans: Sequence[Scan] = (),
    ) -> Inspection:
        """Inspects a party at primary, with any chips, seals and visas."""
        request = {"lane": lane, "direction": direction, "mode": mode, "plate": plate, "conveyance": conveyance}
        inspection = {**request, "travellers": [asdict(traveller) for traveller in travellers]}
        if not scans:
            return Inspection.of(self.call("primary/inspect", inspection))
        examination = {"inspection": inspection, "scans": [scan.to_json() for scan in scans]}
        return Inspection.of(self.call("primary/examine", examination))

    def create_lookout(self, lookout: Json, *, request_id: str | None = None) -> Change:
        """Creates a lookout of level 1, which all users can see. For another level, `write` to lookouts/create."""
        end, ids_left = time.monotonic() + self.timeout, 0 if request_id else REQUEST_IDS_MAX - 1
        while True:
            try:
                answer = self.write("lookouts/create", {"lookout": lookout}, request_id=request_id)
                return Change(answer["id"], int(answer["version"]), answer)
            except Unavailable as error:
                # Nothing was changed, and the request id chooses the records group.
                if error.code != "group-down" or ids_left == 0 or time.monotonic() >= end:
                    raise
                ids_left -= 1

    def write(self, path: str, request: Json | None = None, *, request_id: str | None = None) -> Json:
        """Makes a change that takes a request id. Every attempt has the same id, so it happens once."""
        request = request or {}
        return self.call(path, request | {"request_id": request_id or request.get("request_id") or new_request_id()})

    def call(self, path: str, request: Json | None = None) -> Json:
        """Makes any call that is not a stream, such as `lookouts/get`. It is repeated only if that is safe."""
        if not re.fullmatch("[a-z0-9-]+/[a-z0-9-]+", path):
            raise ValueError(f"{path!r}: expected SERVICE/CALL, such as lookouts/get")
        body = request or {}
        if "request_id" in body:
            check_request_id(body["request_id"])
            effect = Effect.ONCE_BY_ID
        else:
            effect = Effect.HARMLESS if READ.fullmatch(path) else Effect.UNSAFE
        return self._send(path, lambda: body, effect, time.monotonic() + self.timeout, RENEWALS_MAX)

    def _begin_session(self, banner_sha256: str, end: float) -> None:
        # A new id for each attempt, because the handle in a lost answer cannot be fetched again.
        def request() -> Json:
            return {"request_id": new_request_id(), "banner_sha256": banner_sha256}

        self._session = self._send("sessions/log-on", request, Effect.HARMLESS, end, renewals=0)["session"]

    def _renew(self, code: str, refused: str | None, end: float) -> bool:
        """Does what a refusal asks of the session. False if it asks nothing, or nobody has logged on."""
        accepted = self._accepted
        if accepted is None or code not in ("session-needed", "step-up-needed"):
            return False
        if code == "step-up-needed":
            self._send("sessions/prove", lambda: {"request_id": new_request_id()}, Effect.HARMLESS, end, renewals=0)
            return True
        with self._logging_on:
            if self._session == refused:
                self._begin_session(accepted, end)
        return True

    def _send(self, path: str, request: Callable[[], Json], effect: Effect, end: float, renewals: int) -> Json:
        """Tries the endpoints in turn until one answers, `end` has come, or the call must not be repeated."""
        nodes, at = self._nodes, self._current
        # After a partial answer, asking again reaches another node.
        if self._was_partial or at not in nodes.usable():
            self._was_partial = False
            self._current = at = nodes.after(at, end)
        failures, lasting, pause, maybe_done = 0, 0, FIRST_PAUSE_SECONDS, False
        telling: Failure | None = None
        while True:
            body, session = request(), self._session
            headers = self._headers | ({"portcullis-session": session} if session else {})
            limit = ATTEMPT_SECONDS_MAX if effect is Effect.UNSAFE else min(self.attempt_timeout, ATTEMPT_SECONDS_MAX)
            seconds = max(0.1, min(limit, end - time.monotonic()))
            learn = nodes.learn if nodes.wants_members() else None
            result = at.post(path, json.dumps(body).encode(), headers, seconds, learn)
            if not isinstance(result, Failure):
                self._current, self._was_partial = at, bool(result.get("partial"))
                return result
            error = result.error
            maybe_done |= result.maybe_done and effect is not Effect.HARMLESS
            if not isinstance(error, Unavailable):
                self._current = at
                try:
                    if renewals > 0 and self._renew(error.code, session, end):
                        renewals, at = renewals - 1, self._current
                        continue
                except PortcullisError as failed:
                    error = failed
                break
            # A rate limit is not evaded at another node.
            if error.code != "slow-down":
                self._current = at = nodes.after(at, end, is_down=not (result.answered or result.maybe_done))
            if maybe_done and effect is Effect.UNSAFE:
                break
            if telling is None or result.answered or not telling.answered:
                telling = result
            failures, lasting = failures + 1, lasting + 1 if error.code in LASTING_CODES else 0
            wait, count = result.wait, len(nodes.usable())
            if failures % count == 0:
                wait, pause = max(wait, pause * random.uniform(0.5, 1)), min(2 * pause, PAUSE_SECONDS_MAX)
            if lasting >= count or time.monotonic() + wait >= end:
                error = telling.error
                break
            time.sleep(wait)
        if not maybe_done:
            raise error
        unknown = OutcomeUnknown(error.code, f"the change may have been made; {error.detail}", error.field)
        unknown.request_id = body.get("request_id")
        raise unknown from error
