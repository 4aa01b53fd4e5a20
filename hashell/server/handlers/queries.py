"""Requests for the cluster's status, health, explanations and configuration."""

from __future__ import annotations

from aiohttp import web

from hashell.server.request_bodies import check_text
from hashell.server.request_context import call_api, current_view
from hashell.server.responses import HttpError, json_response


async def get_status(request: web.Request) -> web.Response:
    return web.Response(body=(await current_view(request)).status_json, content_type="application/json")


async def require_whole_cib(request: web.Request) -> None:
    """Raise HttpError unless the caller may see the health checks."""
    if (await current_view(request)).restricted:  # the checks also read sources that ACLs cannot filter
        raise HttpError(403, "forbidden", "health checks need read access to the whole CIB", "use /v1/status")


async def get_health(request: web.Request) -> web.Response:
    await require_whole_cib(request)
    return json_response(await call_api(request, lambda cluster: cluster.health()))


async def explain(request: web.Request) -> web.Response:
    name, node = check_text("id", request.match_info["id"]), check_text("node", request.query.get("node", ""))
    return json_response(await call_api(request, lambda cluster: cluster.why(name, node)))


async def get_configuration(request: web.Request) -> web.Response:
    return json_response(await call_api(request, lambda cluster: cluster.configuration()))
