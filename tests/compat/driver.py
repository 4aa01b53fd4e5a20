"""Run command lines with the hashell on PYTHONPATH, in one process, and print the results as JSON.

This file runs under the released code too.
"""

from __future__ import annotations

import contextlib
import io
import json
import shlex
import sys

import hashell
from hashell.cli import main


def run(line: str) -> tuple[int, str, str]:
    out, err = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
        try:
            code = main(shlex.split(line))
        except SystemExit as stop:
            code = int(stop.code or 0)
    return code, out.getvalue(), err.getvalue()


if __name__ == "__main__":
    results = [run(line) for line in sys.argv[1:]]
    print(json.dumps({"package": hashell.__path__[0], "results": results}))
