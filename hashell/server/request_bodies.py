"""The JSON bodies of requests, and their validation."""

from __future__ import annotations

import asyncio
import json
import re
from dataclasses import MISSING, Field, dataclass, field, fields
from typing import Any, TypeVar

from aiohttp import web

from hashell import api
from hashell.model.hazards import Hazard
from hashell.server import request_limits
from hashell.server.responses import HttpError

T = TypeVar("T")

_NOT_IN_XML = "[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]"
_DISRUPTIONS = {"choices": tuple(sorted(api.DISRUPTIONS))}
_RISKS = {"choices": tuple(sorted(hazard.value for hazard in Hazard))}


@dataclass(frozen=True)
class Login:
    """The body of an HTTP login request, which exchanges an API access token for a session cookie."""

    token: str


@dataclass(frozen=True)
class PlanRequest:
    """The body of a request to preview applying a configuration in the crm language.

    `prune` deletes the objects that the configuration omits.
    """

    text: str
    prune: bool = False


@dataclass(frozen=True)
class ApplyRequest(PlanRequest):
    """The body of a request to apply a configuration.

    `allow` lists the permitted disruptions, `accept_risks` the accepted risks, and `expect` is the id of the plan that
    the client reviewed.
    """

    allow: tuple[str, ...] = field(default=(), metadata=_DISRUPTIONS)
    expect: str = ""
    accept_risks: tuple[str, ...] = field(default=(), metadata=_RISKS)


@dataclass(frozen=True)
class EditPlanRequest:
    """The body of a request to preview an edit: the complete new configuration and its base revision."""

    text: str
    revision: str


@dataclass(frozen=True)
class EditRequest(EditPlanRequest):
    """The body of an HTTP request to commit an edited configuration.

    `allow` lists the service disruptions that the client accepts. If the client previewed the edit's effects first,
    `expect` is the id of that preview (the plan).
    """

    allow: tuple[str, ...] = field(default=(), metadata=_DISRUPTIONS)
    expect: str = ""
    accept_risks: tuple[str, ...] = field(default=(), metadata=_RISKS)


@dataclass(frozen=True)
class ActionPlanRequest:
    """The body of a request to preview an action on a node or resource.

    `target` is a node for standby, online, node-maintenance, node-ready, fence and confirm; a ticket for grant and
    revoke; the version from a configuration event for rollback; and otherwise a resource.
    """

    action: str = field(metadata={"choices": api.ACTIONS})
    target: str
    node: str = ""


@dataclass(frozen=True)
class ActionRequest(ActionPlanRequest):
    """The body of a request to run an action on a node or resource.

    `expect` is the id of the plan that the client reviewed. `wait` is the number of seconds to wait for the action to
    reach its goal, at most 300. The actions fence and confirm need fence access, and the node's name in `confirm`.
    """

    expect: str = ""
    wait: int = 0
    confirm: str = ""
    accept_risks: tuple[str, ...] = field(default=(), metadata=_RISKS)


@dataclass(frozen=True)
class FormEdit:
    """The entries in one of the console's forms, for the existing object `subject` or a new one of a `kind`.

    `values` holds the changed fields as (key, value), in the order of entry. `revision` came with the form.
    """

    values: tuple[tuple[str, str], ...] = ()
    subject: str = ""
    kind: str = ""
    revision: str = ""
    delete: bool = False


@dataclass(frozen=True)
class DraftRequest:
    """The body of the console's request to plan or apply a draft, or to get the form of its last edit."""

    edits: tuple[FormEdit, ...]
    allow: tuple[str, ...] = field(default=(), metadata=_DISRUPTIONS)
    expect: str = ""
    accept_risks: tuple[str, ...] = field(default=(), metadata=_RISKS)


@dataclass(frozen=True)
class PowerRequest:
    """The body of the console's request to switch a node of the demo on or off."""

    node: str
    on: bool


def refuse_request(message: str) -> HttpError:
    """Return the error for a malformed request."""
    return HttpError(400, "bad-request", message, "see /openapi.json")


def check_text(name: str, value: object) -> str:
    """Return `value` if it is a string that a CIB can hold. Raises HttpError."""
    if not isinstance(value, str):
        raise refuse_request(f"{name} must be a string")
    if found := re.search(_NOT_IN_XML, value):
        raise refuse_request(f"{name} contains the invalid character {found[0]!a} at position {found.start() + 1}")
    return value


async def read_body(request: web.Request, kind: type[T]) -> T:
    """Parse and validate a request's JSON body into the given dataclass. Raises HttpError."""
    # Browsers do not send this type across sites without CORS, which also protects the login.
    if request.content_type != "application/json":
        raise HttpError(415, "unsupported-media-type", "the body must be JSON", "send Content-Type: application/json")
    try:
        async with asyncio.timeout(request_limits.CLIENT_SECONDS):
            document = json.loads(await request.read())
    except web.HTTPRequestEntityTooLarge:
        message = f"the body is larger than {request_limits.BODY_BYTES} bytes"
        raise HttpError(
            413, "too-large", message, "for a configuration of this size, run hashell apply on a node instead"
        ) from None
    except TimeoutError:
        raise HttpError(408, "timeout", f"the body did not arrive within {request_limits.CLIENT_SECONDS:g} s") from None
    except (ValueError, RecursionError, ConnectionError, web.RequestPayloadError) as error:
        raise refuse_request(f"the body is not valid JSON: {error}") from None
    return _check_object("the body", kind, document)


def _check_object(title: str, kind: type[T], document: object) -> T:
    if not isinstance(document, dict):
        raise refuse_request(f"{title} must be a JSON object")
    known = {each.name: each for each in fields(kind)}  # type: ignore[arg-type]
    if unknown := sorted(document.keys() - known.keys()):
        raise refuse_request(f"unknown key {unknown[0][:40]!a}: expected {', '.join(known)}")
    if missing := [name for name, each in known.items() if each.default is MISSING and name not in document]:
        raise refuse_request(f"{title} lacks {', '.join(missing)}")
    return kind(**{name: _check_value(known[name], value) for name, value in document.items()})


def _check_value(key: Field[Any], value: object) -> object:
    if key.type == "str":
        return _check_choice(key, value)
    if key.type == "bool":
        if not isinstance(value, bool):
            raise refuse_request(f"{key.name} must be true or false")
        return value
    if key.type == "int":
        if type(value) is not int or not 0 <= value <= request_limits.WAIT_SECONDS:
            raise refuse_request(f"{key.name} must be a whole number from 0 to {request_limits.WAIT_SECONDS}")
        return value
    if not isinstance(value, list):
        raise refuse_request(f"{key.name} must be a list")
    if key.type == "tuple[FormEdit, ...]":
        if not 1 <= len(value) <= request_limits.DRAFT_EDITS:
            raise refuse_request(f"a draft must have from 1 to {request_limits.DRAFT_EDITS} edits")
        return tuple(_check_object("an edit", FormEdit, item) for item in value)
    if key.type == "tuple[tuple[str, str], ...]":
        if not all(isinstance(item, list) and len(item) == 2 for item in value):
            raise refuse_request(f"{key.name} must be a list of pairs")
        return tuple((check_text(key.name, name), check_text(name, text)) for name, text in value)
    return tuple(_check_choice(key, item) for item in value)


def _check_choice(key: Field[Any], value: object) -> str:
    if (choices := key.metadata.get("choices")) and value not in choices:
        raise refuse_request(f"invalid value for {key.name}: expected {', '.join(choices)}")
    return check_text(key.name, value)
