"""Requests that plan or make a change, and the audit log of changes."""

from __future__ import annotations

import json
import logging
import re
from collections.abc import Callable

from aiohttp import web

from hashell import api
from hashell.operations.actions import DECLARATIONS
from hashell.server import request_bodies
from hashell.server.access_tokens import FENCE, PLAN
from hashell.server.request_bodies import read_body, refuse_request
from hashell.server.request_context import ServedCluster, authenticate, call_api, find_client_address, require_access
from hashell.server.responses import HttpError, convert_error, json_response

_LOGGED_CHARACTERS = 200

log = logging.getLogger(__name__)


async def plan(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.PlanRequest)
    return await send_plan(request, lambda cluster: cluster.plan(body.text, prune=body.prune))


async def apply(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.ApplyRequest)
    expect = _read_expected_plan(request, body.expect)
    return await make_change(
        request,
        "apply",
        lambda cluster: cluster.apply(
            body.text, prune=body.prune, allow=body.allow, expect=expect, accept_risks=body.accept_risks
        ),
    )


async def plan_edit(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.EditPlanRequest)
    return await send_plan(request, lambda cluster: cluster.plan_edit(body.text, body.revision))


async def apply_edit(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.EditRequest)
    expect = _read_expected_plan(request, body.expect)
    return await make_change(
        request,
        "edit",
        lambda cluster: cluster.edit(
            body.text, body.revision, allow=body.allow, expect=expect, accept_risks=body.accept_risks
        ),
    )


async def plan_action(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.ActionPlanRequest)
    _authorize_action(request, body.action)
    return await send_plan(request, lambda cluster: cluster.plan_action(body.action, body.target, body.node))


async def apply_action(request: web.Request) -> web.Response:
    body = await read_body(request, request_bodies.ActionRequest)
    expect, words = _read_expected_plan(request, body.expect), (body.action, body.target, body.node)
    if (body.wait or body.action == "restart") and authenticate(request).token.user:  # a restart waits for its stop
        raise refuse_request("a token with a CIB user cannot wait, because the errors could name hidden resources")
    _authorize_action(request, body.action)
    if DECLARATIONS[body.action].is_fencing or (
        body.action == "revoke" and await _fences_on_loss(request, body.target)
    ):
        require_access(request, FENCE)
    return await make_change(
        request,
        " ".join(words).strip(),
        lambda cluster: cluster.run_action(
            *words, expect=expect, wait=body.wait, confirm=body.confirm, accept_risks=body.accept_risks
        ),
    )


def _authorize_action(request: web.Request, verb: str) -> None:
    """Raise HttpError if an action would let a token do or see more than an edit of the configuration does."""
    declaration = DECLARATIONS[verb]
    if (declaration.on_ticket or declaration.may_delete) and authenticate(request).token.user:
        message = f"a token with a CIB user cannot use the {verb} action"
        raise HttpError(403, "forbidden", message, "edit the configuration, or use a token without --user")
    if declaration.may_delete:
        require_access(request, PLAN)


async def _fences_on_loss(request: web.Request, ticket: str) -> bool:
    cib = await call_api(request, lambda cluster: cluster.read_configuration().root)
    constraints = cib.iterfind("configuration/constraints/rsc_ticket[@loss-policy='fence']")
    return any(each.get("ticket") == ticket for each in constraints)


def _read_expected_plan(request: web.Request, expect: str) -> str:
    """Return the id of the change plan that the client reviewed, from If-Match or the request body.

    `expect` is the id from the body. Raises HttpError if the two ids differ or the header is malformed. An empty header
    is rejected too, because it may come from an unset variable in a script.
    """
    header = request.headers.get("If-Match", "*")
    if header == "*":
        return expect
    found = re.fullmatch(r'("?)([0-9A-Za-z]+)\1', header)
    if found is None:
        raise refuse_request("If-Match must be the id of one plan")
    if expect not in ("", found[2]):
        raise refuse_request("If-Match and expect name different plans")
    return found[2]


async def send_plan(request: web.Request, call: Callable[[ServedCluster], api.Plan]) -> web.Response:
    """Compute a plan, and return it with its id as the ETag."""
    planned = await call_api(request, call, changes=True)  # a read-only connection refuses text with passwords
    response = json_response(planned)
    response.etag = planned.id
    return response


async def make_change(
    request: web.Request, operation: str, call: Callable[[ServedCluster], api.Result]
) -> web.Response:
    """Apply a requested cluster change, write its audit log entry, and return the HTTP response.

    The worker thread that makes the change also writes the entry. The change is therefore logged even if the HTTP
    request is cancelled.
    """
    token = authenticate(request).token
    record: dict[str, object] = {
        "token": token.name,
        "user": token.user,
        "address": find_client_address(request),
        "operation": operation[:_LOGGED_CHARACTERS],
        "outcome": "internal",
    }

    def call_and_log(cluster: ServedCluster) -> api.Result:
        try:
            result = call(cluster)
            record.update(_summarize(result), outcome="changed" if result.changed else "unchanged")
            return result
        except api.HashellError as error:
            details = _summarize(error.result) if isinstance(error, api.Incomplete) else {}
            record.update(details, outcome=convert_error(error).body.error)
            raise
        finally:
            log.info("audit %s", json.dumps(record))

    return json_response(await call_api(request, call_and_log, changes=True))


def _summarize(result: api.Result) -> dict[str, object]:
    return {"plan": result.plan_id, "changes": [f"{change.action} {change.id}" for change in result.changes]}
