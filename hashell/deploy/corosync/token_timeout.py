"""Fits the token timeout to a cluster's size: short where a fencing lease is possible, and long elsewhere.

Without a lease every failover waits for fencing, so a short timeout gains little, and lets a brief network dropout get
a node fenced. On a public cloud, the vendor's timeout applies whatever the size.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from hashell.client.host import Host, map_hosts
from hashell.deploy.host_setup.latency import choose_token_timeout, measure_latency
from hashell.deploy.progress_events import warn
from hashell.deploy.setup_plan import Step
from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.timing import (
    DROPOUT_SECONDS,
    MIN_LEASE_NODES,
    SAFE_TOKEN_MS,
    TOLERANT_TOKEN_MS,
    default_consensus,
)
from hashell.system import cloud

_MINORITY_QUORUM_OPTIONS = ("two_node", "auto_tie_breaker", "last_man_standing", "allow_downscale")


def can_have_lease(text: CorosyncText) -> bool:
    """Return whether the node list and quorum settings of a corosync.conf allow a fencing lease."""
    needs_majority = all(text.value(f"quorum.{name}", "0") == "0" for name in _MINORITY_QUORUM_OPTIONS)
    return len(text.names()) >= MIN_LEASE_NODES and needs_majority and not text.of("quorum.device")


def find_cloud(hosts: Sequence[Host]) -> tuple[str, cloud.Cloud] | None:
    """Return the name and the cloud of the host that needs the longest token timeout, or None if none is on a cloud."""
    found = [(host.name, each) for host, each in zip(hosts, map_hosts(hosts, _detect_cloud)) if each]
    return max(found, key=lambda pair: pair[1].token_ms, default=None)


def _detect_cloud(host: Host) -> cloud.Cloud | None:
    if host.local or host.settings.embedded:
        return cloud.detect_local_cloud(host.settings)
    try:
        result = host.run(f"cd {shlex.quote(str(cloud.DMI_DIR))} && grep -aH . {' '.join(cloud.DMI_FIELDS)}")
    except HashellError:
        return None  # later steps report an unreachable host
    lines = (line.partition(":") for line in result.stdout.decode(errors="replace").splitlines())
    return cloud.identify_cloud({name: value for name, _, value in lines})


def choose_initial_token(hosts: Sequence[Host], *, has_device: bool) -> tuple[int, str]:
    """Return the token timeout in milliseconds for a new cluster of these hosts, and a message that explains it."""
    if found := find_cloud(hosts):
        name, (vendor, token_ms) = found
        reason = f"{name} runs on {vendor}, which prescribes this value to survive host maintenance"
        cost = f"detecting a lost node takes {(token_ms + default_consensus(token_ms)) // 1000} s"
        return token_ms, f"token timeout {token_ms} ms: {reason}; {cost}"
    if len(hosts) >= MIN_LEASE_NODES and not has_device:
        return choose_token_timeout(measure_latency(hosts))
    outlook = (
        "a quorum device rules out fast failover"
        if has_device
        else "it is shortened for fast failover when a third node or a voter joins"
    )
    reason = f"survives network dropouts of {DROPOUT_SECONDS} s; {outlook}"
    return TOLERANT_TOKEN_MS, f"token timeout {TOLERANT_TOKEN_MS} ms: {reason}"


def plan_short_token_warning(before: str, after: str) -> list[Step]:
    """Return a step that warns if a change of corosync.conf rules out the lease but leaves a short token timeout.

    The timeout is not raised automatically, because the timeouts of sbd, DRBD or booth may depend on it.
    """
    new = CorosyncEditor(after)
    token = new.compute_token()
    if token is None or token > SAFE_TOKEN_MS or can_have_lease(new) or not can_have_lease(CorosyncText(before)):
        return []
    message = (
        f"fast failover is no longer possible, and with a token timeout of {token} ms "
        "a brief network dropout can get a node fenced"
    )
    return [Step("", lambda progress: warn(progress, message, "`corosync tune` suggests a longer timeout"))]
