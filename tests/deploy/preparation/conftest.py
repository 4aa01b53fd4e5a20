from __future__ import annotations

import pytest

from hashell.deploy.preparation import base, site


@pytest.fixture(autouse=True)
def no_network(monkeypatch):
    monkeypatch.setattr(site, "is_used", lambda address: address == "192.0.2.99")
    monkeypatch.setattr(base, "check_port", lambda *arguments: [])
