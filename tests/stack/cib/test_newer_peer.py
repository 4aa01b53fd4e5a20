"""A primary whose copy is older than a peer's asks for the peer's instead of sending one that would be refused."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.cib.version import CibVersion
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.cib.sync import DIGEST_TIMER
from hashell.stack.effects import LogLine, SendPeer, SetTimer

NOW = 1_795_431_600.0


def test_a_newer_peer_spreads_its_cib() -> None:
    nodes = {name: CibCore(name, empty_cib()) for name in ("n1", "n2")}
    ahead = nodes["n2"].snapshot()
    ahead.set("num_updates", "9")
    nodes["n2"].document = ahead
    nodes["n1"].client_opened("crmd")
    nodes["n1"].client_request("crmd", 0, etree.fromstring('<cib_command cib_op="cib_master" cib_callid="1"/>'), NOW)
    queue = [("n1", e) for e in nodes["n1"].timer(DIGEST_TIMER, NOW)]
    ops, logged = [], []
    while queue:
        sender, effect = queue.pop(0)
        if isinstance(effect, LogLine):
            logged.append(effect.text)
        if not isinstance(effect, SendPeer):
            continue
        ops.append(effect.element.get("cib_op"))
        for name, core in nodes.items():
            if effect.to in (None, name):
                element = etree.fromstring(etree.tostring(effect.element))
                queue += [(name, e) for e in core.peer_message(sender, element, NOW)]
    assert ops[0] == "ping" and "cib_sync" in ops and ops[-1] == "cib_replace"
    assert nodes["n1"].digest() == nodes["n2"].digest()
    assert CibVersion.of(nodes["n1"].document) == CibVersion.of(ahead)
    assert logged[-1] == "replaced the local CIB with that of n2: 0.0.0 -> 0.0.9"


@pytest.mark.parametrize(("name", "is_logged"), [("update-client", False), ("dc-uuid", True)])
def test_a_sync_is_logged_only_if_the_copies_differed(name: str, is_logged: bool) -> None:
    """Pacemaker 3.0.0 writes the user's name to `update-client`, so its copy differs after each change."""
    core = CibCore("n1", empty_cib())
    copy = core.snapshot()
    copy.set(name, "2")
    sync = etree.fromstring(
        '<cib_command t="cib" cib_op="cib_replace" cib_update="true" src="n2"><cib_calldata/></cib_command>'
    )
    sync[0].append(copy)
    effects = core.peer_message("n2", sync, NOW)
    assert core.document.get(name) == "2"
    assert any(isinstance(effect, LogLine) for effect in effects) is is_logged


@pytest.mark.parametrize(("name", "updates"), [("update-client", 0), ("cib-last-written", 0), ("dc-uuid", 1)])
def test_replace_with_a_peers_equal_copy_keeps_the_version(name: str, updates: int) -> None:
    """That peer counts no change, and a Pacemaker DC cannot correct a node that is ahead of it."""
    core = CibCore("n1", empty_cib())
    copy = core.snapshot()
    copy.set(name, "2")
    replace = etree.fromstring('<cib_command t="cib" cib_op="cib_replace" src="n2"><cib_calldata/></cib_command>')
    replace[0].append(copy)
    core.peer_message("n2", replace, NOW)
    assert CibVersion.of(core.document) == (0, 0, updates)


def test_replace_with_an_equal_cib_still_schedules_a_digest_check() -> None:
    """Pacemaker 2.1.5 increments the version even if the replacement is identical, and is then ahead."""
    core = CibCore("n1", empty_cib())
    replace = etree.fromstring('<cib_command t="cib" cib_op="cib_replace" cib_callid="2"><cib_calldata/></cib_command>')
    replace[0].append(core.snapshot())
    effects = core.peer_message("n2", replace, NOW)
    assert [effect.name for effect in effects if isinstance(effect, SetTimer)] == [DIGEST_TIMER]
