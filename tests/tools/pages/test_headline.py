"""The README's table shows the clients' outages from the benchmarks' tables."""

import shutil
from math import inf

import pytest

from tests.benchmarks import postgresql
from tests.benchmarks.client_outage import Outage, format_table
from tools.pages.headline import FIGURES, list_rows, page


@pytest.fixture
def figures(tmp_path):
    return shutil.copytree(FIGURES, tmp_path / "figures")


def test_virtual_ip_row_has_each_stacks_gap(figures):
    outages = {"hashell": Outage(0.5, 1, None), "Pacemaker": Outage(7, 2, 3), "keepalived": Outage(50, 0, 0, False)}
    results = {stack: dict.fromkeys(("2.0 s dropout", "power loss"), outage) for stack, outage in outages.items()}
    (figures / "client_outage.txt").write_text(format_table(results))
    assert list_rows(figures)[1][2:] == ("0.50 s", "7.00 s", "keepalived over 50.00 s")


@pytest.mark.parametrize("runs", [1, 3])
def test_postgresql_row_has_the_connected_clients_outage(figures, runs):
    results = {}
    for stack, seconds in {"hashell": 5, "Pacemaker": inf, "Patroni": 2}.items():
        outage = postgresql._Outage(connected=seconds, new=inf, server=1, noticed=None)
        results[stack] = {"process killed": [outage] * runs, "power loss": [outage]}
    (figures / "postgresql.txt").write_text("\n".join(postgresql._format_outages(results)))
    assert list_rows(figures)[4][2:] == ("5.0 s", "over 90 s", "Patroni 2.0 s")


def test_missing_row_or_table_is_rejected(figures):
    (figures / "storage.txt").write_text("skipped\n")
    with pytest.raises(ValueError, match="storage"):
        list_rows(figures)
    with pytest.raises(ValueError, match="README"):
        page("# hashell\n")
