"""The studio on hashell and on Debian 13's and 12's Pacemaker, while another administrator uses crm."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.frontends import theirs
from tests.lab.frontends.terminal import Terminal, terminal
from tests.lab.frontends.theirs import Shell
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import wait_for

pytestmark = [pytest.mark.timeout(900), pytest.mark.programs({"tmux": "tmux"})]
OURS = "hashell"


@pytest.fixture(scope="module", params=[OURS, *theirs.RELEASES])
def shells(request: pytest.FixtureRequest, lab: None) -> Iterator[list[Shell]]:
    """Yield two nodes, with d1 and d2 in a group, and d3."""
    if request.param != OURS:
        with theirs.cluster(request.param) as found:
            yield found
        return
    hosts = peerlab.up_ours(2)
    wait_for("the nodes online", lambda: "[ node1 node2 ]" in hosts[0].run("crm_mon", "-1").stdout)
    hosts[0].write("/root/config.crm", theirs.CONFIG)
    hosts[0].run("crm", "configure", "load", "update", "/root/config.crm", check=True)
    wait_for("all started", lambda: hosts[0].run("crm_mon", "-1").stdout.count("Started") == 3)
    yield [Shell(host) for host in hosts]
    peerlab.down()


@pytest.fixture
def studio(shells: list[Shell]) -> Iterator[Terminal]:
    """Yield the configuration view on the first node."""
    with terminal(shells[0].host, "hashell monitor") as opened:
        opened.until("(nodes)", "d3")
        opened.press("0")
        opened.until("▾ Services", "d3")
        yield opened


def crm(shells: list[Shell], *words: str) -> None:
    """Run crm as the other administrator on the other node."""
    shells[1].host.run("crm", "-F", *words, check=True)


def select(studio: Terminal, name: str) -> None:
    """Move the cursor to an object."""
    studio.press("/")
    studio.until("Find an object")
    studio.type(name)
    studio.press("Enter")
    studio.until(f"│ primitive {name}")


def open_text(studio: Terminal, name: str) -> None:
    """Open the text of an object."""
    select(studio, name)
    studio.press("v")
    studio.until("Enter Done", f"primitive {name}")


def commit(studio: Terminal) -> None:
    studio.press("C-s")
    studio.until("Configuration changes", "y Commit")
    studio.press("y")
    studio.until("configuration", "done")


def test_commit_starts_the_new_resource_and_keeps_crms_concurrent_change(shells: list[Shell], studio: Terminal) -> None:
    studio.press("a")
    studio.until("What should the cluster run?")
    studio.type("as text")
    studio.press("Enter")
    studio.until("Enter Done")
    studio.type("primitive mine ocf:pacemaker:Dummy op monitor interval=10s")
    studio.press("Enter")
    studio.until("mine +")
    crm(shells, "resource", "param", "d3", "set", "fake", "theirs")
    select(studio, "d3")
    studio.until("fake=theirs")  # A change that arrives during the review needs a new confirmation.
    commit(studio)
    assert re.search(r"mine\s.*Started", shells[0].resources())
    assert 'name="fake" value="theirs"' in shells[0].cib()


def test_concurrent_edits_of_one_resource_are_merged(shells: list[Shell], studio: Terminal) -> None:
    open_text(studio, "d3")
    crm(shells, "resource", "meta", "d3", "set", "priority", "5")
    studio.until("changed d3")
    studio.type(" meta resource-stickiness=7")
    studio.press("Enter")
    studio.until("DRAFT 1 changed")
    commit(studio)
    cib = shells[0].cib()
    assert 'name="priority" value="5"' in cib and 'name="resource-stickiness" value="7"' in cib


def test_concurrent_deletion_of_the_edited_resource_can_be_accepted(shells: list[Shell], studio: Terminal) -> None:
    open_text(studio, "d3")
    shells[1].host.run("cibadmin", "-D", "-X", '<primitive id="d3"/>', check=True)
    studio.until("deleted d3")
    studio.type(" meta priority=6")
    studio.press("Enter")
    studio.until("m Mine")
    studio.press("t")
    assert "DRAFT" not in studio.until("a Add")
    assert 'id="d3"' not in shells[0].cib("-o", "configuration")
