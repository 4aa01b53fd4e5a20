"""A whole CIB on its way loses none of the changes that overtake it."""

from __future__ import annotations

import pytest

from hashell.model.cib.document import CallOption, empty_cib
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.status_updates import execute_request
from hashell.model.text.xml_format import parse
from hashell.stack.cib import transfers
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Network, Node
from tests.stack.cib.peer_versions import ALL, configured, knowing, version
from tests.stack.cib.transfers import CHANGES, STATE, STOP, change, having


@pytest.fixture
def net() -> Network:
    """n1 was away when n2 and n3 were configured."""
    return Network("n1", "n2", "n3", documents={"n2": configured(), "n3": configured()})


def until_the_copy(net: Network) -> None:
    while not net.queue[0][1].startswith("<copy "):
        net.step()


@pytest.mark.parametrize(("section", "data", "path"), CHANGES, ids=("configuration", "status"))
@pytest.mark.parametrize("dc", ["n1", "n3"])
@pytest.mark.parametrize("steps", range(4))
def test_all_have_a_change_wherever_it_comes_in_a_join(net, dc: str, steps: int, section, data, path) -> None:
    net[dc].ask(net[dc].client("crmd"), "cib_sync", **({"cib_host": "n3"} if dc == "n1" else {}))
    for _ in range(steps):
        if net.queue:
            net.step()
    change(net, section, data, first=True)
    net.settle()
    assert having(net, path) == knowing(net) == ["n1", "n2", "n3"] and len(net.digests()) == 1
    assert [answer.get("cib_rc") for client, _, answer, _ in net[dc].replies if "crmd" in client][-1] == "0"


def test_the_copy_that_heals_a_node_is_not_spoilt_by_a_change(net) -> None:
    net["n3"].call(net["n3"].client("crmd"), "cib_master")
    net["n3"].run(net["n3"].core.timer("digest", net.now))
    until_the_copy(net)
    change(net, "resources", STOP, first=True)
    net.settle()
    assert len(net.digests()) == 1 and len(having(net, CHANGES[0][2])) == 3


def test_each_of_two_copies_gets_the_changes_that_it_lacks_and_no_others(net) -> None:
    """A counter shows it when a change is carried out twice."""
    counting = int(CallOption.CAN_CREATE | CallOption.SCORE_UPDATE)
    user = net["n2"].client("user")
    net["n2"].call(user, "cib_modify", '<node_state id="7" n="0"/>', options=counting | 4096, cib_section="status")
    for asker in ("n2", "n3"):
        net[asker].ask(net[asker].client("crmd"), "cib_sync")
        net["n2"].ask(user, "cib_modify", '<node_state id="7" n="n++"/>', counting, cib_section="status")
    net.settle()
    assert len(net.digests()) == 1 and len(having(net, "status/node_state[@n='2']")) == 3


def test_an_old_copy_does_not_become_the_newer_one_by_what_is_news_to_it_alone(net) -> None:
    net["n1"].ask(net["n1"].client("crmd"), "cib_sync")
    until_the_copy(net)
    change(net, "crm_config", ALL, first=True)
    net.settle()
    assert knowing(net) == ["n2", "n3"]


def test_nor_does_it_where_it_is_taken_by_those_who_are_as_old() -> None:
    net = Network("n1", "n2", "n3", documents={"n3": configured()})
    net["n1"].ask(net["n1"].client("crmd"), "cib_sync")
    until_the_copy(net)
    change(net, "crm_config", ALL, first=True)
    net.settle()
    for name in ("n1", "n2"):
        assert net[name].core.peer_versions.behind and version(net, name)[:2] < version(net, "n3")[:2]


def test_nor_where_they_hear_of_the_newer_one_while_it_is_under_way() -> None:
    net = Network("n1", "n2")
    net["n1"].ask(net["n1"].client("crmd"), "cib_sync")
    net["n1"].core.peer_versions.members(["n2", "n3"], version(net, "n1"))
    until_the_copy(net)
    newer = CibVersion.of(configured())
    net["n1"].run(net["n1"].core.peer_message("n3", messages.greeting(newer), net.now))
    change(net, "crm_config", ALL, first=True)
    net.settle()
    assert net["n1"].core.peer_versions.behind and version(net, "n1")[:2] < newer[:2]


def test_news_of_the_senders_own_version_and_of_a_newcomer_spoil_nothing(net) -> None:
    net["n3"].ask(net["n3"].client("crmd"), "cib_sync")
    until_the_copy(net)
    late = net["n1"]
    late.run(late.core.peer_message("n2", messages.greeting(version(net, "n2")), net.now))
    late.run(late.core.peers(["n1", "n2", "n3", "n4"], net.now))
    change(net, "resources", STOP, first=True)
    net.settle()
    assert len(net.digests()) == 1 and len(having(net, CHANGES[0][2])) == 3


def test_an_announcement_in_our_name_that_we_did_not_make_has_nothing_sent(net) -> None:
    assert not net["n1"].core.peer_message("n1", messages.announcement("1", None), net.now)


def test_a_damaged_copy_is_refused_also_when_it_was_overtaken(net) -> None:
    net["n3"].ask(net["n3"].client("crmd"), "cib_sync")
    until_the_copy(net)
    sender, text, to = net.queue.popleft()
    net.queue.append((sender, text.replace("Dummy", "Dumny"), to))
    change(net, "status", STATE.format(7), first=True)
    net.settle()
    assert not having(net, ".//primitive[@type='Dumny']")


def test_what_one_heard_apart_from_the_sender_is_not_put_into_its_copy(net) -> None:
    net["n3"].ask(net["n3"].client("crmd"), "cib_sync")
    until_the_copy(net)
    alone = net["n1"]
    alone.run(alone.core.peers(["n1"], net.now))
    heard = messages.command("cib_modify", section="status", data=parse(STATE.format(7)), options=CallOption.CAN_CREATE)
    alone.run(alone.core.peer_message("n1", heard, net.now))
    net.members()
    net.settle()
    assert len(net.digests()) == 1 and not having(net, CHANGES[1][2])


def test_changes_are_not_kept_without_end_for_a_sender_that_hangs(net) -> None:
    net["n3"].ask(net["n3"].client("cibadmin"), "cib_sync")
    until_the_copy(net)
    copy = net.queue.popleft()
    for number in range(501):
        change(net, "status", f'<node_state id="7" n="{number}"/>')
    net.queue.append(copy)
    net.settle()
    assert version(net, "n1") == version(net, "n3")._replace(num_updates=0)


def test_many_copies_at_once_are_not_all_carried_out_on_each_other(net, monkeypatch: pytest.MonkeyPatch) -> None:
    again: list[object] = []
    monkeypatch.setattr(transfers, "execute_request", lambda *what: again.append(what) or execute_request(*what))
    for _ in range(40):
        net["n3"].ask(net["n3"].client("crmd"), "cib_sync")
    net.settle()
    assert len(net.digests()) == 1 and len(again) < 40


def test_a_copy_that_has_only_counted_a_change_hides_no_newer_one_whose_greeting_is_late() -> None:
    net, newer = Network("n1", "n2"), configured()
    newer.set("epoch", str(version(net, "n1").epoch + 1))
    net["n1"].ask(net["n1"].client("crmd"), "cib_sync")
    until_the_copy(net)
    copy = net.queue.popleft()
    net.nodes["n3"] = Node(net, "n3", newer, 0)
    net.members()
    greetings = [message for message in net.queue if message[0] == "n3"]
    for message in greetings:
        net.queue.remove(message)
    net["n2"].ask(net["n2"].client("user"), "cib_modify", ALL, cib_section="crm_config")
    net.settle()
    net.queue.extend([copy, *greetings])
    net.settle()
    assert knowing(net) == ["n3"] and version(net, "n1") < version(net, "n3")


def test_the_copy_of_a_peer_that_announces_none_is_taken_as_it_is() -> None:
    net = Network("n1", documents={"n1": empty_cib()})
    net["n1"].run(net["n1"].core.peer_message("theirs", messages.copy_for("n1", configured()), net.now))
    assert knowing(net) == ["n1"]
