"""JSON responses of the HTTP API, including its common error format."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Mapping

from aiohttp import web

from hashell import api
from hashell.model.exit_codes import ExitCode

_STATUS_BY_EXIT_CODE = {
    ExitCode.INSUFFICIENT_PRIV: (403, "forbidden"),
    ExitCode.NOPERM: (403, "forbidden"),
    ExitCode.NOSUCH: (404, "not-found"),
    ExitCode.OLD: (409, "configuration-changed"),
    ExitCode.DISCONNECT: (503, "unavailable"),
    ExitCode.UNAVAILABLE: (503, "unavailable"),
    ExitCode.QUORUM: (503, "unavailable"),
    ExitCode.TIMEOUT: (503, "unavailable"),
}
_STATUS_BY_REASON = {
    "plan-changed": (412, "plan-changed"),
    "disruption-not-allowed": (409, "disruption-not-allowed"),
    "risk-not-accepted": (409, "risk-not-accepted"),
    "review-required": (409, "review-required"),
    "cluster-starting": (503, "unavailable"),
    "no-such-resource": (404, "not-found"),
    "no-such-ticket": (404, "not-found"),
    "no-such-node": (404, "not-found"),
}


@dataclasses.dataclass(frozen=True)
class Error:
    """The JSON body of an error response.

    `error` is a stable identifier for the kind of error. If a change was refused, `plan` describes the effects that the
    change would have on the current cluster.
    """

    error: str
    message: str
    remedy: str
    diagnostics: tuple[api.Message, ...] = ()
    plan: api.Plan | None = None


class HttpError(Exception):
    """Ends a request with an error response."""

    def __init__(
        self, status: int, error: str, message: str, remedy: str = "", *, headers: Mapping[str, str] | None = None
    ) -> None:
        super().__init__(message)
        self.status, self.body, self.headers = status, Error(error, message, remedy), headers

    def to_response(self) -> web.Response:
        response = json_response(self.body, self.status)
        response.headers.update(self.headers or {})
        return response


def convert_error(error: api.HashellError) -> HttpError:
    """Return the HTTP error for a failed API call."""
    messages = api.messages_of(error)
    first = next((each for each in messages if each.severity == "error"), messages[0] if messages else None)
    status, name = _STATUS_BY_EXIT_CODE.get(error.exit_code, (422, "invalid"))
    if isinstance(error, api.Incomplete):
        status, name = 503, "incomplete"
    elif first is not None and not first.line:
        status, name = _STATUS_BY_REASON.get(first.reason, (status, name))
    converted = HttpError(status, name, first.text if first else "the request failed", first.remedy if first else "")
    plan = error.plan if isinstance(error, api.Refused) else None
    converted.body = dataclasses.replace(converted.body, diagnostics=messages, plan=plan)
    return converted


def encode_json(value: object) -> bytes:
    """Encode plain data and dataclasses as one line of JSON."""
    return json.dumps(value, default=dataclasses.asdict, separators=(",", ":")).encode()


def json_response(value: object, status: int = 200) -> web.Response:
    """Return a response with `value` as its JSON body."""
    return web.Response(body=encode_json(value), status=status, content_type="application/json")
