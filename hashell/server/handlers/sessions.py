"""Browser login and logout."""

from __future__ import annotations

import logging
from dataclasses import dataclass

from aiohttp import web

from hashell.server import request_limits
from hashell.server.access_tokens import FENCE, PLAN
from hashell.server.authentication import Caller
from hashell.server.request_bodies import Login, read_body
from hashell.server.request_context import COOKIE, SERVICES, Services, authenticate, find_client_address
from hashell.server.responses import json_response

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Session:
    """A client's login session: its token name, ACL user and permissions.

    POST and DELETE requests that authenticate with a cookie must include `csrf_token`.
    """

    name: str
    user: str
    plan: bool
    write: bool
    node: str
    csrf_token: str
    fence: bool


async def log_in(request: web.Request) -> web.Response:
    services, address = request.app[SERVICES], find_client_address(request)
    login = await read_body(request, Login)
    caller, cookie = services.authenticator.open_session(login.token.strip(), address)
    log.info("%s logged in from %s", caller.token.name, address)
    response = _describe(services, caller)
    secure = request.secure or services.is_behind_proxy
    response.set_cookie(
        COOKIE, cookie, max_age=request_limits.SESSION_SECONDS, httponly=True, samesite="Strict", secure=secure
    )
    return response


async def get_session(request: web.Request) -> web.Response:
    return _describe(request.app[SERVICES], authenticate(request))


async def log_out(request: web.Request) -> web.Response:
    request.app[SERVICES].authenticator.close_session(authenticate(request))
    response = web.Response(status=204)
    response.del_cookie(COOKIE)
    return response


def _describe(services: Services, caller: Caller) -> web.Response:
    token, write = caller.token, services.may_change(caller)
    plan, fence = services.allows_edits and token.allows(PLAN), write and token.allows(FENCE)
    return json_response(Session(token.name, token.user, plan, write, services.node, caller.csrf_token, fence))
