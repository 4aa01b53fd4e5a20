"""HTTP routes of the web console: its public static files, and its JSON endpoints, which need a login."""

from __future__ import annotations

import asyncio
import hashlib
import json
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from aiohttp import web

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.server.access_tokens import FENCE, PLAN, WRITE
from hashell.server.change_history import Authors
from hashell.server.console.definition import build_definitions
from hashell.server.console.dependency_graph import build_graph
from hashell.server.console.draft import Draft, list_additions
from hashell.server.console.overview import build_overview
from hashell.server.console.timeline import build_timeline
from hashell.server.demo_site import DemoSite
from hashell.server.handlers.changes import make_change, send_plan
from hashell.server.handlers.queries import require_whole_cib
from hashell.server.request_bodies import DraftRequest, PowerRequest, read_body
from hashell.server.request_context import SERVICES, ServedCluster, call_api, current_view, require_access, run_blocking
from hashell.server.responses import convert_error, json_response
from hashell.server.views import View

_STATIC = Path(__file__).with_name("static")
# Not taken from the host's MIME database: browsers refuse a module with the wrong type.
_CONTENT_TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
_CACHED_VIEWS = 4
#: How long a request waits for the result before it reports the progress instead.
_WAIT_SECONDS = 0.5


class HealthRun:
    """The latest run of the health checks, which all users share, since each of them may read the whole CIB.

    It runs in the background, because on a large cluster the checks outlast a browser's request.
    """

    def __init__(self) -> None:
        self._task: asyncio.Task[dict[str, object]] | None = None
        self._progress: dict[str, object] = {}

    async def handle(self, request: web.Request) -> web.Response:
        """Return the run's progress or its report. A POST starts a new run unless one is under way."""
        await require_whole_cib(request)
        if self._task is None or (request.method == "POST" and self._task.done()):
            self._progress = {}
            self._task = asyncio.create_task(self._run(request))
            # The browser may have left, and asyncio logs an error that nobody has retrieved.
            self._task.add_done_callback(lambda task: task.cancelled() or task.exception())
        task = self._task
        await asyncio.wait([task], timeout=_WAIT_SECONDS)
        return json_response(task.result() if task.done() else {"progress": self._progress})

    async def _run(self, request: web.Request) -> dict[str, object]:
        report = await call_api(request, lambda cluster: cluster.check_health(self._record_progress))
        return {"report": report, "time": time.time()}

    def _record_progress(self, check: str, done: int, total: int) -> None:
        self._progress = {"check": check, "done": done, "total": total}


def add_routes(app: web.Application) -> None:
    """Register the web console's HTTP routes: its page at `/`, its static files and its JSON endpoints."""
    for file in sorted(_STATIC.iterdir()):
        if content_type := _CONTENT_TYPES.get(file.suffix):
            path = "/" if file.name == "index.html" else f"/console/static/{file.name}"
            app.router.add_get(path, partial(_send, file.read_bytes(), content_type))
    app.router.add_get("/v1/console/overview", _Document(_build_overview).handle)
    app.router.add_get("/v1/console/graph", _Document(lambda view: build_graph(view.snapshot.cib)).handle)
    app.router.add_get("/v1/console/timeline", _Document(partial(_build_timeline, app[SERVICES].authors)).handle)
    app.router.add_get("/v1/console/resources/{id}", _get_definitions)
    app.router.add_get("/v1/console/additions", _get_additions)
    app.router.add_post("/v1/console/form", _describe_form)
    app.router.add_post("/v1/console/draft/plan", _plan_draft)
    app.router.add_post("/v1/console/draft/apply", _apply_draft)
    health = HealthRun()
    app.router.add_get("/v1/console/health", health.handle)
    app.router.add_post("/v1/console/health", health.handle)
    if (demo := app[SERVICES].demo) is not None:
        app.router.add_get("/v1/console/demo", partial(_get_demo, demo))
        app.router.add_post("/v1/console/demo/power", partial(_switch_power, demo))


def _build_overview(view: View) -> object:
    return build_overview(view.snapshot, view.events, restricted=view.restricted)


def _build_timeline(authors: Authors, view: View) -> object:
    events = [
        replace(event, text=f"{event.text} (token {token})") if (token := authors.find_requester(event)) else event
        for event in view.events
    ]
    summaries = {event: each.describe(authors) for event, each in view.changes.items()}
    reversible = {each.change.ident for each in view.changes.values() if each.change is not None}
    return build_timeline(events, summaries, reversible)


async def _get_definitions(request: web.Request) -> web.Response:
    view, name = await current_view(request), request.match_info["id"]

    def build() -> object:
        assert view.snapshot.cib is not None
        return build_definitions(view.snapshot.cib, name)

    return json_response(await run_blocking(request, build))


async def _get_additions(request: web.Request) -> web.Response:
    require_access(request, PLAN)
    return json_response(
        await call_api(request, lambda cluster: list_additions(cluster.read_configuration(), cluster.agents))
    )


async def _describe_form(request: web.Request) -> web.Response:
    require_access(request, PLAN)  # building a form runs the agent that the client names
    body = await read_body(request, DraftRequest)
    form = await call_api(request, lambda cluster: Draft(cluster.read_configuration()).describe_form(body.edits))
    return json_response(form)


async def _plan_draft(request: web.Request) -> web.Response:
    require_access(request, PLAN)
    body = await read_body(request, DraftRequest)
    return await send_plan(request, lambda cluster: cluster.plan_edit(*_build_text(cluster, body)))


async def _apply_draft(request: web.Request) -> web.Response:
    require_access(request, WRITE)
    body = await read_body(request, DraftRequest)
    return await make_change(
        request,
        ", ".join(f"add {edit.kind}" if edit.kind else f"edit {edit.subject}" for edit in body.edits),
        lambda cluster: cluster.edit(
            *_build_text(cluster, body), allow=body.allow, expect=body.expect, accept_risks=body.accept_risks
        ),
    )


def _build_text(cluster: ServedCluster, body: DraftRequest) -> tuple[str, str]:
    return Draft(cluster.read_configuration()).build_text(body.edits)


async def _get_demo(demo: DemoSite, request: web.Request) -> web.Response:
    require_access(request, FENCE)
    return json_response(await run_blocking(request, demo.describe))


async def _switch_power(demo: DemoSite, request: web.Request) -> web.Response:
    require_access(request, FENCE)
    body = await read_body(request, PowerRequest)
    switch = demo.nodes.start_node if body.on else demo.nodes.kill_node
    try:
        await asyncio.shield(switch(body.node))
    except HashellError as error:
        raise convert_error(error) from None
    return web.Response(status=204)


class _Document:
    """A JSON endpoint whose response is cached until the user's view of the cluster changes."""

    def __init__(self, build: Callable[[View], object]) -> None:
        self._build = build
        self._recent: list[tuple[View, bytes]] = []

    async def handle(self, request: web.Request) -> web.Response:
        view = await current_view(request)
        # Users with different ACLs never share a view.
        body = next((body for known, body in self._recent if known is view), None)
        if body is None:
            body = await run_blocking(request, lambda: json.dumps(self._build(view)).encode())
            self._recent = [(view, body), *self._recent][:_CACHED_VIEWS]
        return await _send(body, "application/json", request)


async def _send(body: bytes, content_type: str, request: web.Request) -> web.Response:
    """Return an HTTP response with an ETag, or 304 Not Modified if the client's cached copy is current."""
    etag = hashlib.sha256(body).hexdigest()[:32]
    if any(known.value == etag for known in request.if_none_match or ()):
        response = web.Response(status=304)
    else:
        response = web.Response(body=body, content_type=content_type, charset="utf-8")
        response.enable_compression()
    response.etag = etag
    return response
