"""A slow power controller hits a host that has already returned, which then returns once more."""

from __future__ import annotations

import pytest

from tests.lab.harness.fencing import is_on
from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.web_service import NOW_AND_THEN, Ring, WebServiceLab


@pytest.fixture
def service():
    with WebServiceLab.up(Ring(), visits=NOW_AND_THEN) as lab:
        yield lab


def test_a_host_that_is_fenced_at_its_return_comes_back_once_more(service) -> None:
    service.wait_idle()
    service.power.takes = 5.0
    victim = service.active()
    service.lose(victim)
    service.boot(victim)
    wait_for("the host being hit", lambda: not is_on(victim.number), 30)
    service.power.takes = 0.0
    service.restore()
    assert service.power.asked == [victim.name], "it was fenced once, for the first loss"
