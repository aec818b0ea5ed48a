"""Typed answers. Each keeps the whole JSON document in `raw`."""

from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NoReturn

Json = dict[str, Any]


class Advice(Enum):
    """What to do with a traveller. Only GO is clear."""

    GO = "go"
    REFER = "refer"
    ASK_AGAIN = "ask-again"

    def __bool__(self) -> NoReturn:
        raise TypeError("advice is neither true nor false: use is_clear")


@dataclass(frozen=True)
class Verdict:
    """The node's judgement. In the state `compare` the advice is GO, but an officer must first look at `reason`."""

    advice: Advice
    state: str
    reason: str
    reasons: list[str]
    safety: list[str]
    unchecked: list[str]

    @property
    def is_clear(self) -> bool:
        """True only in the state `go`. The state `compare` and unknown states are not clear."""
        return self.advice is Advice.GO and self.state == "go"

    def __bool__(self) -> NoReturn:
        raise TypeError("an answer is neither true nor false: use is_clear")


def verdict_fields(answer: Json, gaps: list[str]) -> Json:
    """Reads an answer's verdict. Missing or unknown advice, and GO despite a gap, become ASK_AGAIN."""
    verdict = answer.get("verdict") or {}
    said = [verdict.get("advice"), answer.get("advice", verdict.get("advice"))]
    unchecked = list(verdict.get("unchecked") or gaps)
    if "refer" in said:
        advice = Advice.REFER
    elif said == ["go", "go"] and not unchecked:
        advice = Advice.GO
    else:
        advice = Advice.ASK_AGAIN
    return {
        "advice": advice,
        "state": verdict.get("state", advice.value) if advice.value == said[0] else advice.value,
        "reason": verdict.get("reason", ""),
        "reasons": verdict.get("reasons", []),
        "safety": verdict.get("safety") or answer.get("safety", []),
        "unchecked": unchecked,
    }


@dataclass(frozen=True)
class Hit:
    """A lookout that matches."""

    id: str
    name: str
    score: float
    action: str
    reason: str
    source: str

    @staticmethod
    def of(hit: Json) -> "Hit":
        return Hit(hit["id"], hit["name"], hit["score"], hit["action"], hit["reason"], hit["source"])


@dataclass(frozen=True)
class Answer(Verdict):
    """`receipt` identifies the audit event. `offline` means that an offline port answered, without later changes."""

    receipt: str
    offline: bool
    raw: Json = field(repr=False)


def answer_fields(answer: Json, gaps: list[str]) -> Json:
    return verdict_fields(answer, gaps) | {
        "receipt": (answer.get("audit") or {}).get("receipt", ""),
        "offline": (answer.get("as_of") or {}).get("mode") == "island",
        "raw": answer,
    }


def missing_records(answer: Json) -> list[str]:
    return ["some records did not answer in time"] if answer.get("partial") else []


@dataclass(frozen=True)
class Screening(Answer):
    """The answer about one query. No hits does not mean clear: a document may be stolen, or a check incomplete."""

    hits: list[Hit]

    @staticmethod
    def of(answer: Json) -> "Screening":
        gaps = answer.get("unchecked", []) + missing_records(answer)
        return Screening(**answer_fields(answer, gaps), hits=[Hit.of(hit) for hit in answer.get("hits", [])])


@dataclass(frozen=True)
class TravellerVerdict(Verdict):
    """With what was found about the traveller's chip, seals, visa and stays, as the API gives it."""

    chip: Json | None = None
    seals: list[Json] = field(default_factory=list)
    visa: Json | None = None
    stay: Json | None = None

    @staticmethod
    def of(answer: Json, gaps: list[str]) -> "TravellerVerdict":
        evidence = {part: answer[part] for part in ("chip", "seals", "visa", "stay") if part in answer}
        return TravellerVerdict(**verdict_fields(answer, gaps), **evidence)


@dataclass(frozen=True)
class Inspection(Answer):
    """The answer about a party at a lane. `encounter` is the id for primary/dispose."""

    encounter: str
    travellers: list[TravellerVerdict]

    @staticmethod
    def of(answer: Json) -> "Inspection":
        # `unchecked` also lists gaps that the node accepts at a lane, such as missing crossings.
        gaps = missing_records(answer)
        travellers = [TravellerVerdict.of(traveller, gaps) for traveller in answer.get("travellers", [])]
        return Inspection(**answer_fields(answer, gaps), encounter=answer.get("encounter", ""), travellers=travellers)


@dataclass(frozen=True)
class Change:
    """A record that was written."""

    id: str
    version: int
    raw: Json = field(repr=False)


@dataclass(frozen=True)
class Banner:
    """The notice that a person must accept to log on."""

    text: str
    sha256: str
