"""The summary of a status report: stack, DC, quorum, timestamps, and node and resource counts."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.status.listing.failures import format_ctime
from hashell.status.listing.node_list import feature_set, node_title

if TYPE_CHECKING:
    from hashell.overview.crm_mon.facts import Facts
    from hashell.status.listing.outline import Outline


def read_stack(facts: Facts) -> str:
    return facts.ws.options.get("cluster-infrastructure") or "unknown"


def has_mixed_versions(facts: Facts) -> bool:
    """Return whether the active cluster nodes report different CRM feature sets.

    Pending nodes are ignored, because they have not reported one yet.
    """
    return len({feature_set(node) for node in facts.ws.nodes if not node.pending} - {""}) > 1


def write_summary(facts: Facts, out: Outline) -> None:
    """Write the `Cluster Summary` section. With headers hidden, report only a missing DC."""
    if not facts.display.headers:
        if facts.ws.dc_node is None:
            out.begin("Cluster Summary")
            _write_dc(facts, out)
            out.end()
            out.blank()
        return
    omitted = facts.display.omitted
    out.begin("Cluster Summary")
    if "stack" not in omitted:
        state = (" (", f"Pacemaker is {facts.daemons}", ")") if facts.daemons else ()
        _write_field(out, "Stack", read_stack(facts), *state)
    if "dc" not in omitted or facts.ws.dc_node is None:
        _write_dc(facts, out)
    if "times" not in omitted:
        _write_times(facts, out)
    if "counts" not in omitted:
        _write_counts(facts, out)
    out.end()
    if not out.is_page and "maint-mode" not in omitted:
        _write_mode(facts, out)
    out.blank()


def _write_times(facts: Facts, out: Outline) -> None:
    _write_field(out, "Last updated", format_ctime(facts.ws, facts.now), *((" on ", facts.host) if facts.host else ()))
    changed = facts.cib.get("cib-last-written", "")
    for word, name in (("by", "update-user"), ("via", "update-client"), ("on", "update-origin")):
        if value := facts.cib.get(name):
            changed += f" {word} {value}"
    _write_field(out, "Last change", changed, gap="  ")


def _write_mode(facts: Facts, out: Outline) -> None:
    if facts.ws.in_maintenance:
        out.blank()
        out.text("              *** Resource management is DISABLED ***")
        out.text("  The cluster will not attempt to start, stop or recover services")
    elif facts.ws.stop_all:
        out.blank()
        out.text("    *** Resource management is DISABLED ***")
        out.text("  The cluster will keep all resources stopped")


def _write_field(out: Outline, name: str, *value: str, gap: str = " ") -> None:
    """Write a labelled value. In HTML, each piece of the value gets its own span."""
    out.item(f"{name}:{gap}{''.join(value)}", spans=[("bold", f"{name}: "), *(("", piece) for piece in value)])


def _write_spans(out: Outline, spans: list[tuple[str, str]]) -> None:
    """Write an item that consists of (HTML class, text) pieces."""
    out.item("".join(text for _, text in spans), spans=spans)


def _write_dc(facts: Facts, out: Outline) -> None:
    ws = facts.ws
    if ws.dc_node is None:
        _write_spans(out, [("bold", "Current DC: "), ("warning", "NONE")])
        return
    dc = f"{node_title(ws.dc_node, facts.display)} (version {ws.options.get('dc-version') or 'unknown'}) -"
    mixed = [("warning", " MIXED-VERSION")] if has_mixed_versions(facts) else []
    quorum = ("", " with") if ws.quorate else ("warning", " WITHOUT")
    _write_spans(out, [("bold", "Current DC: "), ("", dc), *mixed, ("", " partition"), quorum, ("", " quorum")])


def _write_counts(facts: Facts, out: Outline) -> None:
    ws = facts.ws
    count = len(ws.nodes)
    _write_spans(out, [("", f"{count} node{'s' * (count != 1)} configured")])
    text = f"{ws.ninstances} resource instance{'s' * (ws.ninstances != 1)} configured"
    disabled = [("", f"{text} ({ws.disabled_resources} "), ("bold", "DISABLED")]
    reason = ("", " from further action due to failure)")
    if ws.disabled_resources and ws.blocked_resources:
        _write_spans(out, [*disabled, ("", f", {ws.blocked_resources} "), ("warning", "BLOCKED"), reason])
    elif ws.disabled_resources:
        _write_spans(out, [*disabled, ("", ")")])
    elif ws.blocked_resources:
        _write_spans(out, [("", f"{text} ({ws.blocked_resources} "), ("bold", "BLOCKED"), reason])
    else:
        _write_spans(out, [("", text)])
