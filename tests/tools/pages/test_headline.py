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


def test_virtual_ip_row_has_each_stacks_median_and_range(figures):
    outages = {
        "hashell": [Outage(seconds, 1, None) for seconds in (0.5, 3, 0.4)],
        "Pacemaker": [Outage(7, 2, 3)],
        "Pacemaker, token 300": [Outage(0.8, 1, None)],
        "keepalived": [Outage(50, 0, 0, False), Outage(1, 0, 0), Outage(50, 0, 0, False)],
    }
    results = {stack: dict.fromkeys(("dropout", "power loss"), runs) for stack, runs in outages.items()}
    (figures / "client_outage.txt").write_text(format_table(results))
    expected = ("0.50 s (0.40–3.00)", "7.00 s (7.00–7.00)", "keepalived over 50.00 s (1.00–over 50.00)")
    power_loss, dropout = list_rows(figures)[:2]
    assert dropout[2:] == expected
    assert "7.00 s" in power_loss[3] and "0.80 s" in power_loss[3]


def test_postgresql_row_has_the_connected_clients_outage(figures):
    results = {}
    for stack, runs in {"hashell": (9, 4, 5), "Patroni": (inf, inf, 8)}.items():
        outages = [postgresql._Outage(connected=seconds, new=inf, server=1, noticed=None) for seconds in runs]
        results[stack] = {"process killed": outages, "power loss": outages[:1], "switchover": outages[:1]}
    (figures / "postgresql.txt").write_text("\n".join(postgresql._format_outages(results)))
    assert list_rows(figures)[3][2:] == ("5.0 s (4.0–9.0)", "", "Patroni over 90 s (8.0–over 90)")


def test_missing_row_or_table_is_rejected(figures):
    (figures / "storage.txt").write_text("skipped\n")
    with pytest.raises(ValueError, match="storage"):
        list_rows(figures)
    with pytest.raises(ValueError, match="README"):
        page("# hashell\n")
