"""Assembles the aiohttp applications, with the permission checks, error handling and headers common to all routes."""

from __future__ import annotations

import logging
from collections.abc import Sequence

from aiohttp import web
from aiohttp.typedefs import Handler

from hashell.server import request_limits
from hashell.server.access_tokens import READ
from hashell.server.console.routes import add_routes
from hashell.server.listener import cancel_deadline
from hashell.server.openapi import build_document
from hashell.server.request_context import SERVICES, Services, require_access
from hashell.server.responses import HttpError, json_response
from hashell.server.routes import CHECKS, PUBLIC, ROUTES, Route

_ACCESS = web.AppKey("access", dict[web.AbstractRoute, str])
_BROWSER_HEADERS = {
    "Content-Security-Policy": (
        "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
}

log = logging.getLogger(__name__)


def create_app(services: Services, *, with_checks: bool = True) -> web.Application:
    """Create the aiohttp application for the server's main port, with the API and the web console.

    Without the checks for load balancers, nothing about the cluster can be read without a token.
    """
    app = _assemble(services, [route for route in ROUTES if with_checks or route not in CHECKS])
    document = build_document()

    async def get_document(_request: web.Request) -> web.Response:
        return json_response(document)

    app.router.add_get("/openapi.json", get_document)
    add_routes(app)
    return app


def create_checks_app(services: Services) -> web.Application:
    """Create the aiohttp application for the health port, which serves only the checks for load balancers."""
    return _assemble(services, CHECKS)


def _assemble(services: Services, routes: Sequence[Route]) -> web.Application:
    app = web.Application(middlewares=[_guard], client_max_size=request_limits.BODY_BYTES)
    app[SERVICES] = services
    app[_ACCESS] = {
        app.router.add_route(method, route.path, route.handler): route.access
        for route in routes
        for method in (("GET", "HEAD", "OPTIONS") if route in CHECKS else (route.method,))  # HAProxy sends OPTIONS
    }
    app.on_response_prepare.append(_add_headers)
    return app


@web.middleware
async def _guard(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Authorize a request, and turn every failure into an error response."""
    cancel_deadline(request)
    try:
        _authorize(request)
        return await handler(request)
    except HttpError as error:
        return error.to_response()
    except web.HTTPError as error:
        name, message = error.reason.lower().replace(" ", "-"), f"{request.method} {request.path}: {error.reason}"
        headers = {"Allow": error.headers["Allow"]} if "Allow" in error.headers else None
        return HttpError(error.status, name, message, "see /openapi.json", headers=headers).to_response()
    except web.HTTPException:
        raise
    except Exception:
        log.exception("internal error in %s %a", request.method, request.path)
        return HttpError(500, "internal", "internal error", "see the server's log, and report the bug").to_response()


def _authorize(request: web.Request) -> None:
    route = request.match_info.route
    access = request.app[_ACCESS].get(route)
    if access is None:  # the console's routes are not in the table
        access = READ if route.resource is not None and route.resource.canonical.startswith("/v1/") else PUBLIC
    if access != PUBLIC:
        require_access(request, access)


async def _add_headers(_request: web.Request, response: web.StreamResponse) -> None:
    headers = response.headers
    headers["Server"] = "hashell"
    headers.setdefault("Cache-Control", "no-store")
    if "Content-Type" in headers:
        headers.update(_BROWSER_HEADERS)
