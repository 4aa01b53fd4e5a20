"""The handler of `analyze`."""

from __future__ import annotations

import json
import math
from pathlib import Path

from hashell.analysis.document import Request, analyze, find_last_time
from hashell.analysis.page import render_page
from hashell.analysis.text import render_text
from hashell.analysis.timeline import Timeline
from hashell.client.diagnostics import failed
from hashell.history.log_files import MOST_LINES
from hashell.shell.command_options import Arguments
from hashell.shell.report_mode import open_in_scratch, show_progress, use_time_zone
from hashell.shell.session import Session
from hashell.status.time_formats import parse_time
from hashell.system.atomicfile import write_atomically


def analyze_report(session: Session, words: Arguments) -> None:
    """Print the incidents and risks that reports, logs or scheduler inputs show."""
    if session.options.form == "xml":
        raise failed("analyze has no XML output", "use --output-as=json", reason="unsupported-feature")
    if (page := words.get("--html")) and Path(page).resolve() in {Path(each).expanduser().resolve() for each in words}:
        raise failed(f"--html would overwrite the input {page}", "choose another path", reason="conflicting-arguments")
    most_lines = math.inf if words.has("--from") or words.has("--to") else MOST_LINES
    with show_progress(session) as progress, open_in_scratch(words, progress, most_lines) as (report, scratch):
        last = report.find_end() or find_last_time(Timeline(report))
        with use_time_zone(report.clock.offset_at(last)):
            start = parse_time(words.get("--from"), last) if words.has("--from") else 0.0
            end = parse_time(words.get("--to"), last) if words.has("--to") else math.inf
            if start >= end:
                raise failed("the period is empty", "--from must be before --to", reason="invalid-period")
            timeline = Timeline(report, progress, (start, end))
            document = analyze(timeline, scratch, Request(start, end, words.has("--replay")), progress)
    if page:
        try:
            write_atomically(Path(page), render_page(document))
        except OSError as error:
            raise failed(
                f"cannot write {page}: {error.strerror}", "choose another path", reason="cannot-write"
            ) from None
    if session.options.form == "json":
        session.out(json.dumps(document, indent=2, ensure_ascii=False))
    else:
        session.output.print_report(render_text(document))
