"""The handler of `configure graph`, which renders the configuration with Graphviz."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically


def graph(session: Session, words: list[str]) -> None:
    """Print or save the configuration graph: `graph [dot [FILE [FORMAT]]]`."""
    from hashell.grammar.dot_graph import render_dot_graph

    if words and words[0] != "dot":
        raise usage_error("configure", "graph [dot [FILE [FORMAT]]]", f"unknown graph type '{words[0]}'")
    text = render_dot_graph(session.workspace.config)
    if len(words) < 2:
        session.out(text.rstrip("\n"))
        return
    write_graph(session, text, Path(words[1]), words[2] if len(words) > 2 else "")


def write_graph(session: Session, text: str, path: Path, form: str = "") -> None:
    """Save a Graphviz graph as dot source, or as an image in the requested or file suffix's format."""
    form = form or (path.suffix.lstrip(".") if path.suffix in (".png", ".svg", ".pdf") else "")
    if not form or form == "dot":
        try:
            write_atomically(path, text)
        except OSError as error:
            raise failed(f"cannot write {path}: {error.strerror}", reason="cannot-write") from None
        session.note(f"{path} written")
        return
    program = shutil.which("dot")
    if program is None:
        raise failed(
            f"a {form} image needs the program dot, which is not installed",
            f"install graphviz, or save the dot source: graph dot {path.stem}.dot",
            reason="not-installed",
        )
    result = subprocess.run([program, f"-T{form}", "-o", str(path)], input=text, capture_output=True, text=True)
    if result.returncode != 0:
        reason = (result.stderr.strip().splitlines() or [f"exit status {result.returncode}"])[0]
        raise failed(f"dot: {reason}", "formats are those of graphviz: svg, png, pdf", reason="program-failed")
    session.note(f"{path} written")
