"""A CIB file in which a small web service runs."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell import api
from tests.api.site import WEB, settle


@pytest.fixture
def site(cib_file: Path) -> Iterator[api.Cluster]:
    with api.connect() as cluster:
        cluster.apply(WEB)
        settle(cib_file)
        yield cluster
