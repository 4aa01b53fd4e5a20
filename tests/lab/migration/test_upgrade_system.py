"""The system below a running cluster is exchanged: machines start anew, and one of them comes back as Debian 13."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from tests.lab.harness.migrated import OlderLab
from tests.lab.harness.visited import WARM, Ring
from tests.lab.migration.newdebian import restarts

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture
def site(lab: None) -> Iterator[OlderLab]:
    with OlderLab.up(Ring(token=1000), WARM, real=True) as site:
        yield site


def test_machines_start_anew_and_one_has_another_debian(site: OlderLab) -> None:
    """Pass: each has run the command once and is back, the cluster is of both releases, and the website was silent only
    while it moved."""
    first, second, third = site.hosts
    site.wait_calm()
    began = time.monotonic()
    words = ("hashell", "cluster", "upgrade", "-y", "--run", "echo once >>/root/ran", "--reboot", "node2", "node3")
    with restarts(site, [third]):
        done = first.run(*words, timeout=900)
    print(done.stdout, done.stderr)
    assert done.returncode == 0
    assert [host.read("/root/ran") for host in site.hosts] == ["", "once\n", "once\n"]
    assert [host.run("pacemakerd", "--version").stdout.split()[1] for host in (second, third)] == ["2.1.5", "3.0.0"]
    site.wait_calm()
    site.check_silence(began)
    assert site.stacks() == ["pacemaker"] * 3 and not site.power.asked
