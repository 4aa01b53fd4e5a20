"""Crash reports: the traceback of an internal error goes to a file, and the user sees one line with its path."""

from __future__ import annotations

import os
import sys
import tempfile
import traceback
from pathlib import Path

from hashell.model.secrets import has_secret_argument, redact_named_values, redact_secret_argument, redact_words
from hashell.shell.diagnostics import Crashed


def report_crash(error: BaseException) -> Crashed:
    """Write a crash file and return a diagnostic, which includes the path if the file could be written."""
    from hashell.settings import cache_dir

    what = f"{type(error).__name__}: {error}".splitlines()[0][:200]
    text = "".join(traceback.format_exception(error))
    line = " ".join(sys.argv)
    arguments = redact_secret_argument(line).split() if has_secret_argument(line) else redact_words(sys.argv)
    details = redact_named_values(f"hashell crash\npython {sys.version}\narguments {arguments}\n\n{text}")
    for folder in (cache_dir(os.environ) / "crash", Path(tempfile.gettempdir())):
        try:
            folder.mkdir(parents=True, exist_ok=True)
            handle, path = tempfile.mkstemp(prefix="crash-", suffix=".txt", dir=folder)
            with os.fdopen(handle, "w", encoding="utf-8", errors="replace") as file:
                file.write(details)
        except OSError:
            continue
        return Crashed(what=what, path=path)
    return Crashed(what=what)
