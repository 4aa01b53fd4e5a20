"""The `sbd` commands judge the timeouts that a setup would lead to, before they write a disk."""

from __future__ import annotations

from copy import deepcopy
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client import timing_report
from hashell.client.sources import LiveSource
from hashell.deploy.sbd import fence_resources
from hashell.deploy.sbd.settings import Timeouts
from hashell.deploy.sbd.setup import Setup
from hashell.grammar.editable_cib import Cib
from hashell.model.timing.formulas import CONSENSUS_KEY, TOKEN_KEY
from hashell.settings import NodeSettings
from hashell.shell.timing_warnings import confirm_sbd_timing
from tests.grammar.constraint_text.constraints import configured


@pytest.mark.parametrize("existing", ["", "primitive disk stonith:fence_sbd params devices=/dev/a"])
@pytest.mark.parametrize(("watchdog", "msgwait", "hazards"), [(15, 30, []), (45, 90, []), (15, 16, ["unsafe-timing"])])
def test_msgwait_that_ends_before_the_reset_is_a_hazard(
    monkeypatch: pytest.MonkeyPatch, existing: str, watchdog: int, msgwait: int, hazards: list[str]
) -> None:
    monkeypatch.setattr(timing_report, "_read_cmap", AsyncMock(return_value={TOKEN_KEY: 3000, CONSENSUS_KEY: 3600}))
    monkeypatch.setattr(timing_report, "_read_output", lambda *command: "")
    before, setup = configured(existing), Setup("SBD_DEVICE=/dev/a\n", Timeouts(watchdog=watchdog, msgwait=msgwait))
    after = Cib(deepcopy(before.root))
    fence_resources.apply(after, setup.devices, setup.timeouts, ring=7, race=0)
    session = Mock(cib=lambda: before)
    session.cluster().source = LiveSource(NodeSettings())
    confirm_sbd_timing(session, setup, after.root)
    assert [risk.hazard for risk in session.confirm_risks.call_args.args[0]] == hazards
