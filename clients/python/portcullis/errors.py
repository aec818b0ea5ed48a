"""The errors of a call. Decide by class or by `code`, never by the message."""


class PortcullisError(Exception):
    """A call failed. `code` is one of docs/reference/errors.md, and `field` the request's field at fault, if any."""

    def __init__(self, code: str, detail: str, field: str | None = None) -> None:
        super().__init__(code, detail, field)
        self.code, self.detail, self.field = code, detail, field

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"


class Invalid(PortcullisError):
    """The request is wrong."""


class NotAuthenticated(PortcullisError):
    """The session, certificate or API key is missing or not accepted."""


class Refused(PortcullisError):
    """An access rule forbids the call. Do not repeat it: refusals count towards a suspension."""


class NotFound(PortcullisError):
    """There is no such call or record, or the record is hidden from the caller."""


class Conflict(PortcullisError):
    """The state of the record or of a quota does not allow the call."""


class Unavailable(PortcullisError):
    """No endpoint answered in time. Nothing was changed."""


class OutcomeUnknown(PortcullisError):
    """The change may have been made. Send it again with `request_id`; if that is None, check before you do."""

    request_id: str | None = None


def error_class(status: int) -> type[PortcullisError]:
    """The error that an HTTP status stands for."""
    if status in (408, 429) or status >= 500:
        return Unavailable
    return {401: NotAuthenticated, 403: Refused, 404: NotFound, 409: Conflict}.get(status, Invalid)
