"""Agent calls that the shell makes on this host, outside the cluster's control."""

from __future__ import annotations

from lxml import etree

from hashell.client.host import local_hostname
from hashell.lightclass import replace
from hashell.model.operation import OperationResult
from hashell.model.query import CibQuery
from hashell.model.secrets import redact_configuration
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.redaction import redact_values
from hashell.ra.registry import AgentRegistry
from hashell.shell.session import Session
from hashell.status.time_formats import host_now


def run_local_job(session: Session, registry: AgentRegistry, job: AgentJob) -> OperationResult:
    """Run an agent on this host, and return its result for display: an agent may print its passwords."""
    result = session.run(registry.run(job))
    output, reason = (
        redact_configuration(redact_values(text, job.params, ())) for text in (result.output, result.reason)
    )
    return replace(result, output=output, reason=reason)


def build_local_job(primitive: etree._Element, action: str, timeout: float) -> AgentJob:
    """Build a resource agent call for running an action directly on this host.

    Rules in the resource's parameters are evaluated for this host and the current time.
    """
    query, name = CibQuery(primitive, host_now()), local_hostname()
    parameters = dict(query.parameters(primitive, query.node_attributes(name)))
    return AgentJob(AgentId(*query.agent(primitive)), primitive.get("id", ""), action, timeout, params=parameters)
