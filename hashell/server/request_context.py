"""Request handler context: shared server state, client authentication and access to the cluster API."""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
import logging
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import cached_property, partial
from typing import TypeVar

from aiohttp import web

from hashell import api
from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.host import read_local_node_name
from hashell.client.sources import LiveSource, Source
from hashell.grammar.configuration import Configuration
from hashell.operations import caller as operations
from hashell.server import request_limits
from hashell.server.access_tokens import FENCE, PLAN, WRITE
from hashell.server.authentication import Authenticator, Caller, is_same_secret, require_login
from hashell.server.change_history import Authors
from hashell.server.demo_site import DemoSite
from hashell.server.responses import HttpError, convert_error
from hashell.server.role_gate import RoleGate
from hashell.server.views import View, refuse_without_acls
from hashell.server.watcher import Watcher

T = TypeVar("T")

COOKIE = "hashell_session"
CSRF_HEADER = "X-CSRF-Token"

log = logging.getLogger(__name__)


@dataclass
class Services:
    """The objects that all HTTP request handlers share, such as the authenticator and the worker threads."""

    source: Source
    authenticator: Authenticator
    watcher: Watcher
    gate: RoleGate
    allows_changes: bool = False
    is_behind_proxy: bool = False
    demo: DemoSite | None = None
    allows_edits: bool = True  #: if false, the only changes are actions, which cannot make a node run a new program
    access_remedy: str = "use a token that was created with --{}"  #: for a token that lacks this level of access
    is_stopping: bool = False
    authors: Authors = field(default_factory=Authors)
    # Separate from the default executor, so that slow requests cannot make the role monitor wait for a thread.
    workers: ThreadPoolExecutor = field(default_factory=lambda: ThreadPoolExecutor(request_limits.WORKERS, "request"))
    queue_slots: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(request_limits.QUEUED_REQUESTS))

    @cached_property
    def node(self) -> str:
        """The name of the served node, or a description of the served file."""
        return read_local_node_name(self.source.settings) if isinstance(self.source, LiveSource) else str(self.source)

    def may_change(self, caller: Caller) -> bool:
        return self.allows_changes and caller.token.allows(WRITE)


SERVICES = web.AppKey("services", Services)


def find_client_address(request: web.Request) -> str:
    """Return the client's IP address. Behind a proxy, that is the last one in X-Forwarded-For."""
    if request.app[SERVICES].is_behind_proxy:
        forwarded = request.headers.getall("X-Forwarded-For", [""])[-1].rpartition(",")[2]
        with contextlib.suppress(ValueError):
            return str(ipaddress.ip_address(forwarded.strip().partition("%")[0]))
    return request.remote or "unknown"


def authenticate(request: web.Request) -> Caller:
    """Return the caller, identified by a bearer token or a session cookie. Raises HttpError."""
    authenticator = request.app[SERVICES].authenticator
    scheme, _, secret = request.headers.get("Authorization", "").partition(" ")
    if scheme.lower() == "bearer":
        return authenticator.check_token(secret.strip(), find_client_address(request))
    if COOKIE not in request.cookies:
        raise require_login("the request has no 'Authorization: Bearer TOKEN' header and no session")
    caller = authenticator.check_cookie(request.cookies[COOKIE])
    if request.method in ("GET", "HEAD") or is_same_secret(request.headers.get(CSRF_HEADER, ""), caller.csrf_token):
        return caller
    raise HttpError(403, "csrf", f"the {CSRF_HEADER} header is missing or wrong", "reload the page")


def require_access(request: web.Request, access: str) -> None:
    """Raise HttpError unless the caller's token has this level of access, and the server allows its use."""
    token = authenticate(request).token
    if not token.allows(access):
        log.warning(
            "refused %s %a for token %s, which has %s access", request.method, request.path, token.name, token.access
        )
        message = f"the token {token.name} has no {access} access"
        remedy = request.app[SERVICES].access_remedy.format(access)
        raise HttpError(403, "forbidden" if access == FENCE else "read-only", message, remedy)
    if access in (WRITE, FENCE) and not request.app[SERVICES].allows_changes:
        raise HttpError(403, "read-only", "this server does not accept changes", "start it with --allow-changes")
    if access in (PLAN, WRITE) and not (request.app[SERVICES].allows_edits or request.path.startswith("/v1/actions/")):
        raise HttpError(403, "forbidden", "this console does not edit the configuration", "start it with --allow-shell")


async def current_view(request: web.Request) -> View:
    """Return the cluster status that the HTTP client may see.

    Raises HttpError if the status is stale or ACLs deny access.
    """
    return await request.app[SERVICES].watcher.view(authenticate(request).token.user)


async def run_blocking(request: web.Request, work: Callable[[], T]) -> T:
    """Run a blocking function in a worker thread and return its result.

    Raises HttpError if too many requests are waiting, or if the function raises HashellError.
    """
    services = request.app[SERVICES]
    if services.queue_slots.locked():
        message = f"{request_limits.QUEUED_REQUESTS} requests are already in progress"
        raise HttpError(503, "busy", message, "send the request again later", headers={"Retry-After": "5"})
    async with services.queue_slots:
        try:
            return await asyncio.get_running_loop().run_in_executor(services.workers, work)
        except api.HashellError as error:
            raise convert_error(error) from None


class ServedCluster(api.Cluster):
    """An API connection for one HTTP request, with the additions that the web console needs."""

    @cached_property
    def agents(self) -> ClusterAgents:
        return ClusterAgents(self._caller.connection)

    def read_configuration(self) -> Configuration:
        """Return the configuration that the user's ACLs show, including its secrets. Raises HashellError."""
        return Configuration(self._begin().cib().root, self.agents)

    def check_health(self, on_progress: Callable[[str, int, int], None]) -> api.Health:
        """Return the result of `health`, and report each check as it begins. Raises HashellError."""
        return self._check_health(on_progress)

    def record_commits(self, authors: Authors, name: str) -> None:
        """Record `name` as the author of the configuration changes that this connection commits."""
        self._caller.cluster().on_commit = lambda old: authors.add(old, name)

    def record_fencing(self, authors: Authors, name: str) -> None:
        """Record `name` as the author of this connection's fencing requests."""
        self._caller.cluster().around_fencing = partial(authors.record_fencing, name)


async def call_api(request: web.Request, call: Callable[[ServedCluster], T], *, changes: bool = False) -> T:
    """Call a function with a cluster API connection that has the HTTP client's permissions.

    The connection is read-only unless `changes` is set and the client may make changes.
    """
    services, caller = request.app[SERVICES], authenticate(request)
    user, read_only = caller.token.user, not (changes and services.may_change(caller))
    view = await services.watcher.view(user)  # fails at once where a hung daemon would occupy a worker

    def work() -> T:
        context = operations.Caller(
            dict(os.environ),
            services.watcher.source,
            user=user,
            read_only=read_only,
            local=True,
            accepting_argument='"accept_risks": ["{}"]',
        )
        context.observed_changes = [each.change for each in view.changes.values() if each.change is not None]
        with ServedCluster(context) as cluster:
            if user and not cluster.has_acls():
                raise refuse_without_acls(user)
            if not user:  # the CIB names an ACL user, whose commits are not tied to one version
                cluster.record_commits(services.authors, caller.token.name)
            cluster.record_fencing(services.authors, caller.token.name)
            return call(cluster)

    return await run_blocking(request, work)
