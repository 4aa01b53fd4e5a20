"""Reports what `cluster join`, `replace` and `remove` leave to the user, and how to finish it."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress

from hashell.authoring.deletion_checks import list_services
from hashell.client.diagnostics import Warned
from hashell.client.fencing.devices import suggest_device_command
from hashell.health.readiness import describe_findings, inspect_candidates
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_devices
from hashell.model.values.scalars import integer
from hashell.settings import NodeSettings
from hashell.shell.session import Session

_WIZARDS = {"fence_redfish": "fencing-redfish", "fence_ipmilan": "fencing-ipmi"}
_INSPECTION_SECONDS = 20.0


def warn_if_unequipped(session: Session, name: str, *, with_counts: bool = True) -> None:
    """Warn of each fence device and program that a node lacks after its join, and `with_counts` of each instance."""
    with suppress(HashellError):  # the join succeeded, and `cluster health` reports this too
        cib = session.cib()
        if any(node == name and not gap.device for node, gap in session.board().unfenced):
            command = suggest_wizard(cib.query, name) or suggest_device_command(cib.root, name)
            message = f"no fence device covers {name}: if this node is lost, its resources may never be recovered"
            session.tell(Warned(message=message, hint=f"add a fence device with `{command}`; see `help Fencing`"))
        checks = inspect_candidates(cib.root, NodeSettings(), list_services(cib.root), _INSPECTION_SECONDS)
        if findings := list(describe_findings([check for check in checks if check.node == name])):
            session.tell(*findings)
            session.note("to set up what a wizard has built, repeat that wizard or the site script")
        count = len(cib.member_names())
        for clone, limit in _list_limits(cib.query).items():
            if with_counts and limit == count - 1:
                message = f"{clone} has clone-max={limit}, so one of the {count} nodes has no instance of it"
                session.tell(Warned(message=message, hint=_advise_count(clone, count)))


def suggest_wizard(query: CibQuery, node: str) -> str:
    """Return the wizard's command that adds a node's device to those that it has built, or ""."""
    for device in find_fence_devices(query):
        target, own = device.params.get("pcmk_host_list", ""), device.params
        if device.agent in _WIZARDS and device.id.endswith(f"-{target}") and "username" in own:
            values = {"id": device.id.removesuffix(f"-{target}"), "username": own["username"]}
            values |= {"port": own.get("ipport", ""), "ssl_insecure": own.get("ssl_insecure", "")}
            words = " ".join(f"{name}={shlex.quote(value)}" for name, value in values.items() if value)
            placeholders = f"password_file=FILE controllers={node}=ADDRESS"
            return f"script run {_WIZARDS[device.agent]} prepare=yes {words} {placeholders}"
    return ""


def warn_of_counts(session: Session, removed: Sequence[str]) -> None:
    """Warn of what still counts or names the removed nodes. Raises HashellError."""
    cib = session.cib()
    count = len(cib.member_names())
    for clone, limit in _list_limits(cib.query).items():
        if count < limit <= count + len(removed):
            message = f"{clone} has clone-max={limit}, but {count} nodes remain"
            session.tell(Warned(message=message, hint=_advise_count(clone, count)))
    session.note(f"delete {' '.join(removed)} from any site script, or its next run adds that again")


def _list_limits(query: CibQuery) -> dict[str, int]:
    """Return the clone-max of each promotable clone that has one."""
    metas = {clone.get("id", ""): query.meta(clone) for clone in query.root.iterfind("configuration/resources/clone")}
    return {name: integer(meta["clone-max"]) for name, meta in metas.items() if {"clone-max", "promotable"} <= {*meta}}


def _advise_count(clone: str, count: int) -> str:
    return f"repeat the wizard that has built it, or run: resource meta {clone} set clone-max {count}"
