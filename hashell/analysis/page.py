"""Renders an analysis as one HTML page without scripts or external files."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from html import escape

from hashell.analysis import text
from hashell.analysis.document import Document, format_seconds

_STYLE = """
:root { color-scheme: light dark; --ink: #1c2330; --soft: #566070; --paper: #fff; --panel: #f3f5f8; --rule: #d3d9e2;
  --bad: #b3261e; --warn: #8a5a00; --good: #1b6e3c; --log: #b9cbe6 }
@media (prefers-color-scheme: dark) { :root { --ink: #e4e8ef; --soft: #a3adbd; --paper: #14181f; --panel: #1e242e;
  --rule: #38414f; --bad: #ff9088; --warn: #e8b654; --good: #74d39a; --log: #3d5578 } }
body { font: 16px/1.5 system-ui, sans-serif; color: var(--ink); background: var(--paper); max-width: 62rem;
  margin: 0 auto; padding: 1.5rem 1rem 3rem; overflow-wrap: anywhere }
h1 { font-size: 1.6rem; margin: 0 } h2 { font-size: 1.2rem; margin: 2rem 0 .5rem } h3 { font-size: 1.1rem; margin: 0 }
p, ul, ol { margin: .4rem 0 } .soft, time, .axis { color: var(--soft) }
code, samp { font: .85rem ui-monospace, monospace }
article { border: 1px solid var(--rule); border-radius: 8px; padding: 1rem; margin: 1rem 0 }
.cause { border-left: 4px solid; padding-left: .75rem; margin: 1rem 0 } .cause > * { color: var(--ink) }
.confirmed, .problem, .cause.confirmed b.label { color: var(--bad) }
.likely, .cause.likely b.label { color: var(--warn) } .unknown, .note { color: var(--soft) }
.quote { background: var(--panel); border-radius: 4px; padding: .35rem .6rem; margin: .35rem 0 }
.quote code { display: block; color: var(--soft) }
.lanes { display: grid; grid-template-columns: fit-content(28%) 1fr; gap: .3rem .9rem; align-items: start;
  margin: .75rem .7rem .75rem 0; font-size: .9rem }
.lane { position: relative; min-height: 1.6rem;
  background: linear-gradient(var(--rule) 0 0) 0 .8rem / 100% 1px no-repeat }
.bar { position: absolute; top: .5rem; height: .6rem; min-width: 3px; border-radius: 2px; background: var(--log) }
.bar.down { background: var(--bad) }
.bar.open { background: repeating-linear-gradient(90deg, var(--bad) 0 6px, #0000 0 9px) }
.mark { position: absolute; width: 1.3rem; margin: .15rem 0 0 -.65rem; border-radius: 50%; text-align: center;
  font: 600 .72rem/1.3rem system-ui, sans-serif; color: var(--paper); background: var(--ink); text-decoration: none;
  white-space: nowrap; print-color-adjust: exact }
.mark.recovered { background: var(--good) } .bar { print-color-adjust: exact }
.axis { grid-column: 2; display: flex; justify-content: space-between; gap: 1rem; font-size: .8rem }
.axis :last-child { text-align: right } .events { font-size: .9rem; columns: 19rem; padding-left: 1.8rem }
"""
_MARK_WIDTH = 9.0  # percent of a lane on a narrow screen; closer marks are stacked
_MOST_ROWS = 4
_ROW_HEIGHT = 1.45  # rem


def render_page(document: Document) -> str:
    """Return the page. Every string from the report is escaped."""
    count = sum(1 + len(each["repeats"]) for each in document["incidents"])
    title = f"{count or 'No'} incident{'s' * (count != 1)} found" + f" in cluster {document['cluster']}" * bool(
        document["cluster"]
    )
    parts = [
        '<!doctype html><html lang="en"><head><meta charset="utf-8">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        """<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">""",
        f"<title>{escape(title)}</title><style>{_STYLE}</style></head><body><main><h1>{escape(title)}</h1>",
        f'<p class="soft">{escape(text.describe_cluster(document))}</p><h2>Timeline</h2>',
        *_render_overview(document),
        _list((*(f"{node['name']}: {text.describe_coverage(node)}" for node in document["nodes"]), *document["notes"])),
        "<h2>Incidents</h2>",
        *(
            part
            for number, each in enumerate(document["incidents"], 1)
            for part in _render_incident(number, each, document)
        ),
        "" if count else f"<p>{escape(text.describe_absence(document))}</p>",
        *_render_remainder(document),
        "<h2>Risks at the end of the report</h2>",
        *(map(_render_risk, document["risks"]) if document["risks"] else ["<p>None found.</p>"]),
        f'<p class="soft">Not checked: {escape(document["not_checked"])}.</p>',
        f"<h2>Replay</h2>{_list(text.describe_replay(document['replay']))}" if document["replay"] else "",
        "</main></body></html>\n",
    ]
    return "\n".join(filter(None, parts))


def _render_remainder(document: Document) -> Iterator[str]:
    """Yield the interruptions and the errors that belong to no incident."""
    if document["interruptions"]:
        yield "<h2>Interruptions without a failure</h2>"
    for number, each in enumerate(document["interruptions"], len(document["incidents"]) + 1):
        yield from _render_incident(number, each, document)
    if document["leftovers"]:
        yield f"<h2>{text.describe_leftovers(document)}</h2>"
        yield from (_render_quote(each, with_date=True) for each in document["leftovers"][: text.MOST_LEFTOVERS])


def _render_quote(evidence: Document, *, with_date: bool = False) -> str:
    place = escape(text.locate(evidence, with_date=with_date))
    return f'<div class="quote"><code>{place}</code><samp>{escape(evidence["text"])}</samp></div>'


def _list(items: Iterable[str]) -> str:
    return f'<ul class="soft">{"".join(f"<li>{escape(item)}</li>" for item in items)}</ul>'


def _code(sentence: str) -> str:
    return re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(sentence))


def _render_risk(risk: Document) -> str:
    return f'<p><b class="{risk["state"]}">{risk["state"].title()}:</b> {_code(text.describe_risk(risk))}</p>'


def _render_axis(first: str, last: str) -> str:
    """Return the labels of the time axis, and the end of the lanes."""
    return f'<div class="axis"><span>{first}</span><span>{last}</span></div></div>'


def _epoch(iso: str) -> float:
    moment = datetime.fromisoformat(iso)
    return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()


def _render_lane(name: str, bar: str, marks: Iterable[tuple[float, str, str]]) -> str:
    """Return a lane. Each mark has its position in percent, its attributes and its label."""
    rows: list[float] = []
    tags = []
    for left, attributes, label in sorted(marks, key=lambda mark: mark[0]):
        row = next((index for index, used in enumerate(rows) if left - used >= _MARK_WIDTH), len(rows))
        row = row if row < _MOST_ROWS else rows.index(min(rows))
        rows[row : row + 1] = [left]
        tags.append(f'<a {attributes} style="left:{left:.2f}%;top:{row * _ROW_HEIGHT:.2f}rem">{label}</a>')
    height = len(rows) * _ROW_HEIGHT
    return f'<span>{escape(name)}</span><div class="lane" style="height:{height:.2f}rem">{bar}{"".join(tags)}</div>'


def _render_bar(kind: str, left: float, right: float) -> str:
    return f'<div class="bar {kind}" style="left:{left:.2f}%;width:{right - left:.2f}%"></div>'


def _render_overview(document: Document) -> Iterator[str]:
    """Yield one lane per node, with the period of its logs and a link to each of its incidents."""
    marks = [
        (node, each["time"], number, each["summary"])
        for number, incident in enumerate(document["incidents"], 1)
        for node in dict.fromkeys(event["node"] for event in incident["events"] if event["kind"] != "recovered")
        for each in (incident, *incident["repeats"][:200])
    ]
    periods = {node["name"]: (node["start"], node["end"]) for node in document["nodes"] if node["start"]}
    times = sorted(
        (*(time for period in periods.values() for time in period), *(mark[1] for mark in marks)), key=_epoch
    )
    if not times:
        return

    def place(time: str) -> float:
        return 100 * (_epoch(time) - _epoch(times[0])) / max(1.0, _epoch(times[-1]) - _epoch(times[0]))

    yield '<div class="lanes">'
    for name in dict.fromkeys((*(node["name"] for node in document["nodes"]), *(mark[0] for mark in marks))):
        own = (
            (place(time), f'class="mark" href="#incident-{number}" title="{escape(summary)}"', str(number))
            for node, time, number, summary in marks
            if node == name
        )
        yield _render_lane(name, _render_bar("", *map(place, periods[name])) if name in periods else "", own)
    yield _render_axis(text.format_time(times[0]), text.format_time(times[-1]))


def _render_incident(number: int, incident: Document, document: Document) -> Iterator[str]:
    yield f'<article id="incident-{number}"><time>{text.format_time(incident["time"])}</time>'
    yield f"<h3>{number}. {escape(incident['summary'])}</h3>"
    if incident["repeats"]:
        yield f"<p>Repeated {text.describe_repeats(incident)}</p>"
    for cause in incident["causes"]:
        yield f'<div class="cause {cause["certainty"]}">'
        yield f'<p><b class="label">{text.describe_label(cause)}:</b> {escape(cause["text"])}</p>'
        yield from map(_render_quote, cause["evidence"])
        if cause["candidates"]:
            yield f"<p><b>Candidates:</b> {escape('; '.join(cause['candidates']))}</p>"
        yield f"<p><b>Next:</b> {_code(cause['next'])}</p></div>" if cause["next"] else "</div>"
    if incident["errors"]:
        yield "<p><b>Also logged:</b></p>" + "".join(map(_render_quote, incident["errors"]))
    events, outages = incident["events"], incident["downtime"]
    span = max(
        (1.0, *(each["after"] for each in events), *(each["after"] + (each["seconds"] or 1) for each in outages))
    )
    yield '<div class="lanes">'
    for name in dict.fromkeys((*(node["name"] for node in document["nodes"]), *(each["node"] for each in events))):
        own = (
            (100 * each["after"] / span, f'class="mark {each["kind"]}" title="{escape(each["text"])}"', str(index))
            for index, each in enumerate(events, 1)
            if each["node"] == name
        )
        yield _render_lane(name, "", own)
    for each in outages:
        is_open, left = each["seconds"] is None, 100 * max(0, each["after"]) / span
        bar = _render_bar(
            "open" if is_open else "down", left, 100 if is_open else 100 * (each["after"] + each["seconds"]) / span
        )
        yield _render_lane(f"{each['resource']} down", bar, ())
    yield _render_axis("0 s", format_seconds(span)) + '<ol class="events">'
    yield from (
        f'<li><span class="soft">+{one["after"]:.0f} s, {escape(one["node"])}:</span> {escape(one["text"])}</li>'
        for one in events
    )
    yield "</ol>" + f"<p><b>Time:</b> {text.describe_phases(incident)}</p>" * bool(incident["phases"]) + "</article>"
