"""Text, JSON and XML output for the ring status and token timeout proposals."""

from __future__ import annotations

import json
from dataclasses import asdict

from lxml import etree

from hashell.status.membership.advice import advice, list_link_faults
from hashell.status.membership.ring_status import LinkView, RingView
from hashell.status.membership.token_proposal import Proposal

# Duplicate tokens are normal under load and during membership changes.
_EVERYDAY = ("old-token", "foreign-token")


def status_text(view: RingView) -> str:
    lines = [f"local node {view.name(view.here)} ({view.here}), transport {view.transport}, token {view.token:.2f} s"]
    for node in sorted(view.names):
        lines.append(f"  {view.name(node)} ({node}): {view.state(node)}")
        lines += [f"    {_link_text(link)}" for link in view.links if link.node == node]
    lines += [each.text for each in list_link_faults(view) if each.link not in view.links or each.link.failed_ago]
    lines += [f"the links of {node} were not checked: {reason}" for node, reason in view.unseen.items()]
    if view.rotation:
        lines.append(f"token rotation time: {view.rotation * 1000:.1f} ms")
    if view.late:
        lines.append(f"worst scheduling delay on this node in the last hour: {view.late * 1000:.1f} ms")
        lines.append(token_text(view))
    if view.stalls and view.stalls.count:
        stalls = view.stalls
        lines.append(
            f"stalls on this node: {stalls.count}, longest {stalls.longest:.1f} s, last {stalls.last:.1f} s, "
            f"{_ago(stalls.since)} ago: {stalls.cause}"
        )
    for kind, count in view.ignored.items():
        if kind not in _EVERYDAY:
            lines.append(f"{count} packets ignored: {kind}")
    lines.append(f"advice: {advice(view)}")
    return "\n".join(lines)


def token_text(view: RingView) -> str:
    """Describe whether the token timeout is fixed or tuned automatically."""
    if view.false_alarms is None:
        return "the token timeout is set in corosync.conf; `hashell help Token` explains automatic tuning"
    return (
        "the token timeout is tuned automatically (hashell_token: auto); false alarms within a day: "
        f"{view.false_alarms}"
    )


def _link_text(link: LinkView) -> str:
    state = "connected" if link.connected else "DOWN"
    return ", ".join([f"link {link.number}: {link.ends()}", state, *link.measures()])


def _ago(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 120 else f"{seconds / 60:.0f} min"


def status_json(view: RingView) -> str:
    common = {"command": "corosync status", "code": 0, "lines": status_text(view).splitlines()}
    fields = asdict(view)
    del fields["peers"], fields["unseen"]
    del fields["membership"]["survivor"]  # its form is internal
    return json.dumps({**common, **fields, "advice": advice(view)}, indent=2)


def status_xml(view: RingView) -> str:
    root = etree.Element("ring", node=str(view.here), transport=view.transport, token=f"{view.token:.3f}")
    for node in sorted(view.names):
        element = etree.SubElement(
            root, "node", id=str(node), name=view.name(node), member=str(node in view.members).lower()
        )
        for link in view.links:
            if link.node == node:
                values = {k: _plain(v) for k, v in asdict(link).items() if k != "node" and v is not None}
                etree.SubElement(element, "link", values)
    if view.late:
        root.set("late", _plain(view.late))
    if view.false_alarms is not None:
        root.set("false-alarms", str(view.false_alarms))
    if view.stalls:
        etree.SubElement(root, "stalls", {k: _plain(v) for k, v in asdict(view.stalls).items()})
    for kind, count in view.ignored.items():
        etree.SubElement(root, "ignored", kind=kind, count=str(count))
    etree.SubElement(root, "advice").text = advice(view)
    return etree.tostring(root, pretty_print=True, encoding="unicode").rstrip("\n")


def _plain(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else f"{value:.6f}" if isinstance(value, float) else str(value)


def tune_text(proposal: Proposal) -> str:
    lines = [f"because {reason}" for reason in proposal.reasons]
    if not proposal.changes:
        return "\n".join([f"token: keep {proposal.current} ms", *lines])
    lines.insert(
        0,
        f"token: {proposal.token} ms instead of {proposal.current} ms ({proposal.effective / 1000:.2f} s effective "
        "for this cluster size)",
    )
    options = {"token": proposal.token, **({"token_coefficient": 0} if proposal.flatten else {})}
    if proposal.retransmits != 4:
        options["token_retransmits_before_loss_const"] = proposal.retransmits
    lines += [
        "to apply this to all nodes, run on one of them:",
        *(f"    hashell corosync set totem.{name} {value}" for name, value in options.items()),
        "    hashell corosync push",
        "    hashell corosync reload",
    ]
    return "\n".join(lines)


def tune_json(proposal: Proposal) -> str:
    return json.dumps({**asdict(proposal), "changes": proposal.changes}, indent=2)


def tune_xml(proposal: Proposal) -> str:
    root = etree.Element("token", {k: _plain(v) for k, v in asdict(proposal).items() if k != "reasons"})
    root.set("changes", _plain(proposal.changes))
    for reason in proposal.reasons:
        etree.SubElement(root, "reason").text = reason
    return etree.tostring(root, pretty_print=True, encoding="unicode").rstrip("\n")
