"""The table of routes, which determines dispatch, permissions and the OpenAPI document."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from aiohttp.typedefs import Handler

from hashell import api
from hashell.server import request_bodies
from hashell.server.access_tokens import PLAN, READ, WRITE
from hashell.server.handlers import (
    cluster_queries,
    load_balancer_checks,
    login_sessions,
    metrics,
    plan_and_apply,
    server_sent_events,
)
from hashell.status.local_resource_roles import ROLES

PUBLIC = "public"


@dataclass(frozen=True)
class Route:
    """An HTTP endpoint: its method, path, required permission and handler.

    `result` describes the response body. It is a dataclass for a JSON body, a media type string for any other body, or
    None if there is no body.
    """

    method: str
    path: str
    access: str
    handler: Handler
    summary: str
    result: type | str | None = None
    body: type | None = None
    parameters: tuple[str, ...] = ()


# fmt: off
CHECKS = (
    Route("GET", "/health", PUBLIC, load_balancer_checks.check_cluster,
          "Check that this node sees a quorate cluster without errors"),
    *(
        Route("GET", f"/resources/{{id}}/{role}", PUBLIC, partial(load_balancer_checks.check_role, role),
              f"Check that a resource is {role} on this node", parameters=("id",))
        for role in ROLES
    ),
)
ROUTES = (
    *CHECKS,
    Route("GET", "/metrics", READ, metrics.get_metrics, "Get Prometheus metrics", "text/plain"),
    Route("POST", "/v1/session", PUBLIC, login_sessions.log_in, "Log in a browser", login_sessions.Session,
          request_bodies.Login),
    Route("GET", "/v1/session", READ, login_sessions.get_session, "Get the caller's permissions",
          login_sessions.Session),
    Route("DELETE", "/v1/session", READ, login_sessions.log_out, "Log out a browser"),
    Route("GET", "/v1/status", READ, cluster_queries.get_status, "Get nodes, resources and problems", api.Status),
    Route("GET", "/v1/health", READ, cluster_queries.get_health, "Check whether the cluster can fail over", api.Health),
    Route("GET", "/v1/why/{id}", READ, cluster_queries.explain, "Explain the state of a resource or node",
          api.Explanation, parameters=("id", "node")),
    Route("GET", "/v1/events", READ, server_sent_events.stream_events, "Follow events, heartbeats and the status",
          "text/event-stream", parameters=("status", "Last-Event-ID")),
    Route("GET", "/v1/configuration", READ, cluster_queries.get_configuration, "Get the configuration, without secrets",
          api.Configuration),
    # Reading does not include plans of a text, which can be expensive and run the agents that the text names.
    Route("POST", "/v1/plan", PLAN, plan_and_apply.plan, "Plan a desired configuration", api.Plan,
          request_bodies.PlanRequest),
    Route("POST", "/v1/apply", WRITE, plan_and_apply.apply, "Apply a desired configuration",
          api.Result, request_bodies.ApplyRequest, ("If-Match",)),
    Route("POST", "/v1/configuration/plan", PLAN, plan_and_apply.plan_edit, "Plan an edit of the whole configuration",
          api.Plan, request_bodies.EditPlanRequest),
    Route("POST", "/v1/configuration/apply", WRITE, plan_and_apply.apply_edit,
          "Apply an edit of the whole configuration",
          api.Result, request_bodies.EditRequest, ("If-Match",)),
    Route("POST", "/v1/actions/plan", READ, plan_and_apply.plan_action, "Plan an action on a resource or node",
          api.Plan, request_bodies.ActionPlanRequest),
    Route("POST", "/v1/actions/apply", WRITE, plan_and_apply.apply_action, "Run an action on a resource or node",
          api.Result, request_bodies.ActionRequest, ("If-Match",)),
)
# fmt: on
