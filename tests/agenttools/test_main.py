"""A tool's error message says when the change took effect nevertheless."""

from __future__ import annotations

import errno
from unittest import mock

from hashell.agenttools.__main__ import main
from hashell.stack.wire.cib.client import CibError


def test_failed_call_reports_its_caveat(capsys):
    error = CibError("cib_modify", -errno.ENOSPC, caveat="not saved on node2")
    with mock.patch("hashell.agenttools.__main__._run", side_effect=error):
        assert main(["cibadmin", "--modify"]) != 0
    assert error.caveat in capsys.readouterr().err
