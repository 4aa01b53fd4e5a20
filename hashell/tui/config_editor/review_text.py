"""The text of the review screen: a draft's effects on services, its errors and its diff."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from lxml import etree
from rich.style import Style
from rich.text import Text

from hashell.client.sources import Source
from hashell.grammar.configuration import Configuration
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.operations.risks import find_commit_risks
from hashell.prediction.forecast import Forecast
from hashell.prediction.impact import format_name_list
from hashell.prediction.lost_services import find_affected_services
from hashell.status.dashboard.board_builder import build_board
from hashell.tui.config_editor.colours import difference_text
from hashell.tui.config_editor.key_bindings import with_editor_keys
from hashell.tui.draft.draft import Finding
from hashell.tui.draft.unstartable_resources import find_unstartable

_NO_QUORUM_WARNING = (
    "This partition has no quorum. The change may be lost, or overwrite changes made in another partition."
)

_CUT = "The change is rolled back unless you confirm it afterwards."

_MANAGEMENT_OPTIONS = ("maintenance-mode", "maintenance", "is-managed")

EDITOR_KEYS_HINT = "These keys work in the editor: Esc returns there."


def review_text(
    before: etree._Element,
    draft: Configuration,
    forecast: Forecast,
    findings: Sequence[Finding],
    difference: Sequence[str],
    styles: Mapping[str, Style],
    *,
    alone: bool = False,
    cut: str = "",
    later: str = "",
    risks: Sequence[str] = (),
) -> Text:
    """Render the pre-commit review of a draft configuration: its predicted effects, errors and diff.

    `before` is the currently committed CIB. Warnings appear at the top. If `alone` is true, one warns that
    the cluster has no quorum. `cut` is the text of a warning that the change would disconnect the user. `later` is the
    text of a warning that maintenance mode postpones some effects. `risks` are from `describe_risks`.
    """
    text, unstartable = Text(), find_unstartable(findings, draft)
    if alone:
        text.append(f"{_NO_QUORUM_WARNING}\n\n", styles.get("bad", Style()))
    if cut:
        text.append(f"{cut[:1].upper()}{cut[1:]}. {_CUT}\n\n", styles.get("warn", Style()))
    if later:
        text.append(f"{later}\n\n", styles.get("warn", Style()))
    for risk in risks:
        text.append(f"Warning: {risk}.\n\n", styles.get("bad", Style()))
    if forecast.waiting:
        what = "Waiting for quorum" if alone else "Waiting, with or without this change"
        text.append(f"{what}: {format_name_list(list(forecast.waiting))}\n\n")
    for title, part in _review_sections(
        before, draft.root, forecast.without(unstartable), unstartable, findings, styles
    ):
        text.append(f"{title}\n", Style(bold=True)).append(part).append("\n")
    text.append("Configuration changes\n", Style(bold=True))
    return text.append(difference_text(difference, dict(styles)))


def describe_risks(before: etree._Element, wanted: etree._Element, source: Source | None) -> list[str]:
    """Return the warnings that every commit announces, such as that it overrides a data record."""
    risks = find_commit_risks(before, wanted, source)
    return [
        risk.as_question() if risk.hazard else "; ".join(filter(None, (risk.message, risk.advice))) for risk in risks
    ]


def deferred_effects_warning(wanted: etree._Element) -> str:
    """Return a warning that effects on unmanaged resources are deferred and missing from the preview, or ''."""
    if not any(pair.get("name") in _MANAGEMENT_OPTIONS for pair in wanted.iter("nvpair")):
        return ""
    try:
        board = build_board(wanted)
    except HashellError:
        return ""  # the forecast fails too, and reports the error
    later = "Stops, moves and restarts are deferred until that ends, and are not shown below."
    if board.maintenance:
        return f"The cluster is in maintenance. {later}"
    alone = board.find_outermost(lambda view: view.maintenance or not view.managed)
    names = list(dict.fromkeys(base_name(view.id) for view in alone))
    return f"The cluster is not managing {format_name_list(names)}. {later}" if names else ""


def _review_sections(
    before: etree._Element,
    wanted: etree._Element,
    forecast: Forecast,
    unstartable: Mapping[str, str],
    findings: Sequence[Finding],
    styles: Mapping[str, Style],
) -> Iterator[tuple[str, Text]]:
    warn, bad = styles.get("warn", Style()), styles.get("bad", Style())
    happens = Text()
    gone, paused = find_affected_services(before, wanted, forecast.stopped, forecast.disturbed)
    for what, services in (("No longer served", gone), ("Interrupted for a moment", paused)):
        if services:
            happens.append(f"  {what}: {', '.join(services)}\n", warn)
    for name in _clones_promoted_later(before, wanted):
        happens.append(
            f"  {name} is promoted only after it starts and its agent requests it; its dependents start then\n", warn
        )
    for line in (forecast.problem or forecast.summary, *forecast.steps):
        happens.append(f"  {line}\n")
    for name in forecast.failed_starts:
        happens.append(f"  {name} cannot start: {unstartable[name]}\n", bad)
    yield "What would happen", happens
    if forecast.unrelated_actions:
        yield (
            "What happens even without this change",
            Text("".join(f"  {line}\n" for line in forecast.unrelated_actions)),
        )
    wrong = Text()
    for finding in findings:
        mark, style = ("✗", bad) if finding.is_error else ("!", warn)
        wrong.append(f"  {mark} {finding.diagnostic.text()}\n", style)
        if remedy := with_editor_keys(finding.diagnostic.remedy(), reviewed=True):
            wrong.append(f"      {remedy}\n", styles.get("dim", Style()))
    if "key " in wrong.plain:
        wrong.append(f"  {EDITOR_KEYS_HINT}\n", styles.get("dim", Style()))
    if wrong:
        yield "Errors and warnings", wrong


def _clones_promoted_later(before: etree._Element, wanted: etree._Element) -> Iterator[str]:
    """Yield the id of each newly added promotable clone if a constraint depends on its promoted role.

    The preview cannot predict where such a clone will be promoted, because its agent has not yet set any promotion
    scores.
    """
    known = {each.get("id") for each in before.iterfind("configuration/resources//primitive")}
    needed = {
        rule.get(end)
        for rule in wanted.iterfind("configuration/constraints/*")
        for end, how in (("with-rsc", "with-rsc-role"), ("first", "first-action"))
        if rule.get(how) in ("Promoted", "Master", "promote")
    }
    query = CibQuery(wanted)
    for clone in wanted.iterfind("configuration/resources/*"):
        inside = {each.get("id") for each in clone.iter("primitive")}
        if query.is_promotable(clone) and not inside & known and needed & {clone.get("id"), *inside}:
            yield clone.get("id") or ""
