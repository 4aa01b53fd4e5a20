"""Renders an analysis as text."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.analysis.document import Document

_LONGEST_QUOTE = 300
MOST_LEFTOVERS = 8
_MOST_REPEATS = 3
_LABELS = {"confirmed": "Confirmed cause", "likely": "Likely cause", "unknown": "Cause unknown"}


def format_time(iso: str) -> str:
    """Return an ISO 8601 time without its offset, which the heading gives once."""
    return iso[:19].replace("T", " ")


def describe_cluster(document: Document) -> str:
    """Return the heading: the cluster's name and release, and the time zone of all times."""
    release = f"Pacemaker {document['version'].partition('-')[0]}" if document["version"] else "release unknown"
    release = release if document["stack"] == "Pacemaker" else document["stack"]  # its CIB names no release
    zone = (
        f"times in UTC{document['time_zone']}" if document["time_zone"] else "time zone unknown, times as in the logs"
    )
    name = f"Cluster {document['cluster']}".strip()
    return f"{name}: {release}, {document['inputs']} scheduler inputs, {zone}"


def describe_coverage(node: Document) -> str:
    """Return the period that a node's logs cover, and the correction of its clock."""
    if node["start"] is None:
        return "no logs"
    ahead = node["clock_ahead"]
    skew = f"; its clock was {abs(ahead):g} s {'ahead' if ahead > 0 else 'behind'}, which is corrected" if ahead else ""
    return f"logs from {format_time(node['start'])} to {format_time(node['end'])}{skew}"


def describe_label(cause: Document) -> str:
    return "Trigger" if cause["kind"] == "trigger" else _LABELS[cause["certainty"]]


def locate(evidence: Document, *, with_date: bool = False) -> str:
    """Return the time, file and line of a piece of evidence, and how often it was repeated."""
    place = f"{evidence['file']}:{evidence['line']}" if evidence["line"] else evidence["file"]
    time = format_time(evidence["time"] or "")
    if evidence.get("count", 1) > 1:
        until = f" until {format_time(evidence['last'])}" if with_date and evidence["last"] != evidence["time"] else ""
        place += f" ({evidence['count']} times{until})"
    return f"{time if with_date else time[11:]} {place}".strip()


def describe_leftovers(document: Document) -> str:
    """Return the heading of the errors that belong to no incident."""
    count = len(document["leftovers"])
    part = f" (the worst {MOST_LEFTOVERS}; the JSON output has {count})" if count > MOST_LEFTOVERS else ""
    return f"Unexplained errors and warnings{part}"


def describe_phases(incident: Document) -> str:
    return ", ".join(f"{seconds:.0f} s {name}" for name, seconds in incident["phases"].items())


def describe_repeats(incident: Document) -> str:
    """Return how often and when the same incident happened again."""
    times = [format_time(each["time"]) for each in incident["repeats"]]
    listed = ", ".join(times) if len(times) <= _MOST_REPEATS else f"{times[0]} to {times[-1]}"
    return f"{len(times)} more time{'s' * (len(times) != 1)}, {listed}"


def describe_absence(document: Document) -> str:
    """Return what can be said if no incident was found."""
    if count := document["outside_period"]:
        return f"No incident was found in the chosen period; the report has {count} outside it."
    if document["leftovers"]:
        return "No incident was recognized, but the logs show trouble."
    if document["inconclusive"]:
        return "No incident was recognized, but these files do not rule one out: see the notes above."
    if not any(node["start"] for node in document["nodes"]):
        return "These files include no cluster logs, so they cannot show every incident."
    if document["interruptions"]:
        return "No failure was found, but services were interrupted."
    return "No node loss, fencing, failed operation or quorum loss in the periods that these logs cover."


def describe_replay(replay: Document) -> Iterator[str]:
    """Yield the result of comparing hashell's scheduler with Pacemaker's."""
    total = replay["agreed"] + len(replay["differences"])
    unlogged = f"; {replay['not_logged']} more are not in the logs" if replay["not_logged"] else ""
    count = f"{replay['agreed']} of {total} inputs"
    yield f"Replay: hashell's scheduler agrees with Pacemaker's logged actions on {count}{unlogged}"
    for each in replay["differences"]:
        pacemaker, hashell = ("; ".join(each[name]) or "nothing" for name in ("pacemaker", "hashell"))
        yield f"{each['file']}: Pacemaker: {pacemaker}. hashell: {hashell}"


def describe_risk(risk: Document) -> str:
    """Return a health check's finding with its advice."""
    return "; ".join(filter(None, (risk["message"], risk["advice"])))


def format_risk(risk: Document) -> str:
    """Return a health check's result as `cluster health` prints it."""
    label = risk["state"] if risk["state"] in ("ok", "note") else risk["state"].upper()
    return f"{label:<7} {describe_risk(risk)}"


def render_text(document: Document) -> str:
    """Return the whole analysis."""
    lines = [
        describe_cluster(document),
        *(f"  {node['name']}: {describe_coverage(node)}" for node in document["nodes"]),
    ]
    lines += [f"  note: {note}" for note in document["notes"]]
    for number, incident in enumerate(document["incidents"], 1):
        lines += ["", f"{number}. {format_time(incident['time'])}  {incident['summary']}"]
        lines += [f"   {line}" for line in _render_incident(incident)]
    if not document["incidents"]:
        lines += ["", describe_absence(document)]
    if document["interruptions"]:
        lines += ["", "Interruptions without a failure"]
    for each in document["interruptions"]:
        lines += [f"{format_time(each['time'])}  {each['summary']}", *(f"   {line}" for line in _render_incident(each))]
    if leftovers := document["leftovers"][:MOST_LEFTOVERS]:
        lines += ["", describe_leftovers(document), *(_quote(each, with_date=True) for each in leftovers)]
    lines += ["", "Risks at the end of the report" + ": none found" * (not document["risks"])]
    lines += [*map(format_risk, document["risks"]), f"Not checked: {document['not_checked']}"]
    if document["replay"]:
        lines += ["", *describe_replay(document["replay"])]
    return "\n".join(lines)


def _quote(evidence: Document, *, with_date: bool = False) -> str:
    text = evidence["text"]
    return f"  {locate(evidence, with_date=with_date)}  {text[:_LONGEST_QUOTE]}{'…' * (len(text) > _LONGEST_QUOTE)}"


def _render_incident(incident: Document) -> Iterator[str]:
    advised = {""}
    quoted: list[Document] = []
    for cause in incident["causes"]:
        yield f"{describe_label(cause)}: {cause['text']}"
        yield from (_quote(each) for each in cause["evidence"] if each not in quoted)
        quoted += cause["evidence"]
        if cause["candidates"]:
            yield f"  Candidates: {'; '.join(cause['candidates'])}"
        if cause["next"] not in advised:
            advised.add(cause["next"])
            yield f"  Next: {cause['next']}"
    if incident["errors"]:
        yield "Also logged:"
        yield from map(_quote, incident["errors"])
    if incident["phases"]:
        yield f"Time: {describe_phases(incident)}"
    if incident["repeats"]:
        yield f"Repeated: {describe_repeats(incident)}"
