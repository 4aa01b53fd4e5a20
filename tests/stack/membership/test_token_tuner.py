"""Automatic tuning of the token timeout, with daemons on real sockets."""

from __future__ import annotations

import time
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hashell.stack.membership import token_tuner
from hashell.stack.membership.auto_token_timeout.common_token import CommonToken
from hashell.stack.membership.auto_token_timeout.estimator import TokenEstimator
from hashell.stack.membership.token_tuner import ALARMS
from hashell.system.cloud import AWS
from tests.stack.membership.loopback_ring import Lab
from tests.support.patience import until

WISH = "  hashell_token: auto\n"


@pytest.fixture
async def lab(tmp_path: Path) -> AsyncIterator[Lab]:
    value = Lab(tmp_path)
    yield value
    await value.close()


async def test_highest_stored_estimate_applies_to_all_nodes_until_tuning_is_disabled(lab: Lab) -> None:
    lab.write(800, f"{WISH}  token_coefficient: 0\n")
    hosts = [await lab.start(n) for n in (1, 2, 3)]
    # The second begins with a day in which it needed more than the file has.
    hosts[1].storage.store_token_need(TokenEstimator(950, time.time()).text())
    await lab.settled(1, 2, 3)

    def agreed() -> bool:
        """Return whether all nodes use one timeout of at least 950 ms. A busy host may need more."""
        tokens = {round(host.node.timing.token * 1000) for host in hosts}
        told = {host.node.cmap.values["runtime.config.totem.token"].python() for host in hosts}
        return tokens == told and len(told) == 1 and min(tokens) >= 950

    await until(agreed)
    await until(lambda: hosts[0].stalls.interval == 0.01)
    await until(lambda: all((lab.folder / f"ring{n}" / f"token_{n}").exists() for n in (1, 2, 3)))
    lab.write(900, "  token_coefficient: 0\n")
    for host in hosts:
        host.reload()
    await until(lambda: not any(ALARMS in host.node.cmap.values for host in hosts))
    assert {host.node.timing.token for host in hosts} == {0.9}
    await until(lambda: hosts[0].stalls.interval == 0.05)


async def test_cloud_node_never_proposes_less_than_the_file(lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(token_tuner, "detect_local_cloud", lambda _settings: AWS)
    announced: list[int] = []
    monkeypatch.setattr(CommonToken, "tick", lambda _self, needed, *_: announced.append(needed))
    lab.write(5000, f"{WISH}  token_coefficient: 0\n")
    host = await lab.start(1)
    host.storage.store_token_need(TokenEstimator(150, time.time()).text())
    await until(lambda: bool(announced))
    assert announced[0] == 5000
