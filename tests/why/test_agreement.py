"""`why` agrees with the scheduler on generated clusters. `HASHELL_ROUNDS` sets their number."""

from __future__ import annotations

import os

import pytest

from tests.why.agreement import find_contradictions
from tests.why.generated import generate_cluster


@pytest.mark.parametrize("seed", range(int(os.environ.get("HASHELL_ROUNDS", "12"))))
def test_why_agrees_with_the_scheduler(seed: int) -> None:
    assert list(find_contradictions(generate_cluster(seed))) == []
