"""A client for the REST API of Portcullis. See docs/start/tutorials/python.md."""

from .answers import Advice, Banner, Change, Hit, Inspection, Json, Screening, TravellerVerdict, Verdict
from .client import Client, Identity, Scan, Traveller
from .errors import (
    Conflict,
    Invalid,
    NotAuthenticated,
    NotFound,
    OutcomeUnknown,
    PortcullisError,
    Refused,
    Unavailable,
)
from .request_ids import new_request_id

__all__ = [
    "Advice",
    "Banner",
    "Change",
    "Client",
    "Conflict",
    "Hit",
    "Identity",
    "Inspection",
    "Invalid",
    "Json",
    "NotAuthenticated",
    "NotFound",
    "OutcomeUnknown",
    "PortcullisError",
    "Refused",
    "Scan",
    "Screening",
    "Traveller",
    "TravellerVerdict",
    "Unavailable",
    "Verdict",
    "new_request_id",
]
