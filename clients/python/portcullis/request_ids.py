"""Request ids, which make a change happen once however often it is sent."""

import re
import secrets
import time

from .errors import Invalid

DAY_MS = 24 * 60 * 60 * 1000


def new_request_id() -> str:
    """48 bits of Unix time in milliseconds, then 80 random bits."""
    return f"{time.time_ns() // 1_000_000:012x}{secrets.token_hex(10)}"


def check_request_id(request_id: object) -> str:
    """Refuses what is not a request id. Whether an old one is still remembered is for the node to say."""
    is_hex = isinstance(request_id, str) and re.fullmatch("[0-9a-fA-F]{32}", request_id)
    if not is_hex or int(str(request_id)[:12], 16) > time.time() * 1000 + DAY_MS:
        detail = "request_id: must start with the time at which it was made; use new_request_id(), not a UUID"
        raise Invalid("invalid", detail, "request_id")
    return str(request_id)
