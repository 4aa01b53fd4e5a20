"""Two embedded nodes, and the shell's commands on them."""

from __future__ import annotations

import contextlib
import io
import os
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from hashell.cli import main
from tests.support.hashellcommand import Result

SCRIPT = """\
property stonith-enabled=false no-quorum-policy=ignore
rsc_defaults resource-stickiness=100
primitive p ocf:pacemaker:Dummy params state={}/p.state op monitor interval=10s
primitive q ocf:pacemaker:Dummy params state={}/q.state
"""


def run(*words: str, stdin: str = "") -> Result:
    out, err = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err), patch("sys.stdin", io.StringIO(stdin)):
        code = main(list(words))
    assert "internal error" not in err.getvalue(), err.getvalue()
    return Result(code, out.getvalue(), err.getvalue())


@pytest.fixture(scope="module", autouse=True)
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    home = tmp_path_factory.mktemp("live")
    environ = {
        "HOME": str(home),
        "HASHELL_EMBEDDED_DIR": str(home / "embedded"),
        "NO_COLOR": "1",
        "TERM": "dumb",
        "PATH": os.environ["PATH"],
    }
    with patch.dict(os.environ, environ, clear=True):
        assert run("cluster", "start", "--embedded", "2").code == 0
        try:
            assert run("cluster", "wait_for_startup", "60").code == 0
            (home / "s.crm").write_text(SCRIPT.replace("{}", str(home)))
            loaded = run("-w", "configure", "load", "update", str(home / "s.crm"))
            assert loaded.code == 0, loaded.err
            yield home
        finally:
            run("cluster", "destroy", "-y")
