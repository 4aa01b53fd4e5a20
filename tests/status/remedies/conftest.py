"""The fixture that starts a simulated cluster, and checks that a test has followed the advice that it claims."""

from __future__ import annotations

import pytest

from tests.simulation.cluster import Layout
from tests.simulation.sites import COLD
from tests.simulation.stall_cases import start
from tests.simulation.starts import pytest_runtest_call
from tests.status.remedies.incident import Incident

__all__ = ["pytest_runtest_call"]

_INCIDENTS = pytest.StashKey[list[Incident]]()


@pytest.fixture
def begin(request):
    incidents = request.node.stash[_INCIDENTS] = []

    def begin(site=COLD, layout=None, *, stalls=None, **options):
        incidents.append(Incident(stalls or start(site, layout or Layout(3), **options)))
        return incidents[-1]

    return begin


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Check the advice in the process that has run the test. A fixture's teardown would run in its parent."""
    result = yield
    incidents = pyfuncitem.stash.get(_INCIDENTS, [])
    for suggestion in getattr(pyfuncitem.function, "follows", ()):
        assert any(each.has_followed(suggestion) for each in incidents), f"{suggestion} was not followed"
    return result
