"""The fixture that starts a simulated cluster, and checks that a test has followed the advice that it claims."""

from __future__ import annotations

import pytest

from tests.simulation.cluster import Layout
from tests.simulation.sites import COLD
from tests.simulation.stall_cases import start
from tests.status.remedies.incident import Incident


@pytest.fixture
def begin(request):
    incidents = []

    def begin(site=COLD, layout=None, *, stalls=None, **options):
        incidents.append(Incident(stalls or start(site, layout or Layout(3), **options)))
        return incidents[-1]

    failures = request.session.testsfailed
    yield begin
    for suggestion in getattr(request.function, "follows", ()) if request.session.testsfailed == failures else ():
        assert any(each.has_followed(suggestion) for each in incidents), f"{suggestion} was not followed"
