"""The attribute managers' rules on a perfect group."""

from __future__ import annotations

import random

import pytest

from hashell.model.text.xml_format import compact, parse
from hashell.stack.attrd import messages
from hashell.stack.attrd.attributes import Attribute, expand, failure_pattern, parse_dampening
from hashell.stack.attrd.restart_recovery import LAST_LOOK, SECOND_LOOK
from hashell.stack.election.state_machine import Election
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE
from tests.stack.attrd.network import Network


@pytest.fixture
def net():
    return Network("n1", "n2", "n3")


def test_one_writer_is_elected_and_known_to_all(net):
    assert len(net.writers()) == 1
    (writer,) = net.writers()
    net[writer].set("a", "1")
    assert {node.core.writer for node in net.nodes.values()} == {writer}


def concede_to_a_vote_without_a_winner(net: Network) -> None:
    """Make every node concede to a candidate that never announces itself as the writer."""
    for node in net.nodes.values():
        vote = Election("9", "n9", "attrd", lambda *_: "r").start(net.now, (0, 0))[0].element
        node.core.election.message("n9", vote, net.now - 10, (0, 0), list(net.nodes), can_win=False)
        node.core.writer = None
    net.sent.clear()


def test_updates_start_no_round_while_losers_wait_for_the_winner(net):
    concede_to_a_vote_without_a_winner(net)
    net["n2"].set("a", "1")
    assert not [text for _sender, text, _to in net.sent if 'crm_task="vote"' in text]


def test_losers_elect_a_writer_if_no_winner_appears_while_updates_continue(net):
    concede_to_a_vote_without_a_winner(net)
    for value in "12345":
        net["n2"].set("a", value)
        net.wait(0.5)
    assert len(net.writers()) == 1 and net.written("a") == {"2": "5"}


def test_a_value_reaches_all_and_the_cib(net):
    net["n2"].set("a", "5")
    assert all(node.values("a") == {"n2": "5"} for node in net.nodes.values())
    assert net.written("a") == {"2": "5"}
    assert compact(net.cib.find("status")[1]) == (
        '<node_state id="2" uname="n2"><transient_attributes id="2"><instance_attributes id="status-2">'
        '<nvpair id="status-2-a" name="a" value="5"/></instance_attributes></transient_attributes></node_state>'
    )
    assert net["n2"].acks == [("c", 1, 112)]


def test_the_form_on_the_wire(net):
    net.sent.clear()
    net["n2"].set("a", "5", src="attrd_updater")
    updates = [text for _s, text, _t in net.sent if 'task="update"' in text]
    assert updates == [
        '<create_attrd_op t="attrd" task="update" attr_name="a" attr_value="5" src="attrd_updater" attr_host="n2" '
        f'attr_host_id="2" attr_version="7" confirm="false" attr_writer="{int(net["n2"].core.election.state)}"/>'
    ]


def test_values_of_other_nodes_and_remote_nodes(net):
    net["n1"].set("a", "x", attr_host="n3")
    net["n1"].set("a", "y", attr_host="far", attr_is_remote="1")
    net["n1"].set("a", "z", attr_host="stranger")
    assert net.written("a") == {"3": "x", "far": "y"}


def test_a_value_of_a_node_that_is_listed_later_is_written_then(net):
    net["n1"].set("a", "z", attr_host="Stranger")
    assert net.written("a") == {}
    for node in net.nodes.values():
        node.core.set_node_ids({"stranger": "9"})
        node.run(node.core.peers(list(node.core.members.items()), 0.0))
    net.settle()
    assert net.written("a") == {"9": "z"}


def test_a_remote_node_is_known_from_the_cib(net):
    """A program on the node itself does not say what kind of node it is."""
    remote = '<primitive id="Far" class="ocf" provider="pacemaker" type="remote"/>'
    net.cib.find("configuration/resources").append(parse(remote))
    net["n1"].set("a", "5", attr_host="far", attr_is_remote="0")
    net["n1"].set("a", "6", attr_host="stranger")
    assert net.written("a") == {"Far": "5"}


def test_counting(net):
    for _ in range(2):
        net["n1"].set("f", "value++")
    net["n1"].set("f", "value+=10")
    assert net["n3"].values("f") == {"n1": "12"}
    assert expand("INFINITY", "value++") == "1000000" and expand(None, "value++") == "1"
    assert expand("3", "x++") == "x++" and expand("3", None) is None


def test_removing_a_value_removes_it_from_the_cib(net):
    net["n1"].set("a", "1")
    net["n1"].set("a", None)
    assert net.written("a") == {} and net["n2"].values("a") == {}


def test_private_attributes_stay_out_of_the_cib(net):
    net["n1"].set("secret", "1", attr_is_private="1")
    assert net["n3"].values("secret") == {"n1": "1"} and net.written("secret") == {}
    assert net.written("#attrd-protocol") == {}


def test_an_unchanged_value_is_not_written_again(net):
    net["n1"].set("a", "Yes")
    count = len(net.writes)
    net["n1"].set("a", "yes")
    assert len(net.writes) == count and net["n2"].values("a") == {"n1": "Yes"}


def test_dampening_waits_until_the_value_is_quiet(net):
    net["n1"].set("a", "1", attr_dampening="5s")
    for value in "234":
        net.wait(4)
        net["n1"].set("a", value)
    assert net.written("a") == {}
    net.wait(4.9)
    assert net.written("a") == {}
    net.wait(0.2)
    assert net.written("a") == {"1": "4"}


def test_dampening_can_be_changed_with_and_without_a_value(net):
    net["n1"].set("a", "1")
    net["n1"].set("a", "2", task="update-both", attr_dampening="3")
    assert net.written("a") == {"1": "1"}
    net.wait(3)
    assert net.written("a") == {"1": "2"}
    net["n1"].ask('<x task="update-delay" attr_name="a" attr_dampening="0"/>')
    net.settle()
    net["n1"].set("a", "3")
    assert net.written("a") == {"1": "3"}
    net["n1"].ask('<x task="update-delay" attr_name="none" attr_dampening="0"/>')
    net.settle()
    assert "none" in net["n1"].log[-1]
    assert (
        parse_dampening("5s") == 5
        and parse_dampening("500ms") == 0.5
        and parse_dampening("x") == 0
        and parse_dampening(None) == 0
    )


def test_a_write_under_way_is_followed_by_one_for_what_came_meanwhile(net):
    (writer,) = net.writers()
    node = net[writer]
    node.set("a", "1", settle=False)
    while net.queue:
        sender, text, _to = net.queue.popleft()
        for other in net.nodes.values():
            other.run(other.core.peer_message(sender, parse(text), net.now))
    assert len(net.results) == 1
    node.set("a", "2", settle=False)
    net.settle()
    assert net.written("a") == {node.node_id: "2"}


def test_a_failed_write_is_repeated(net):
    net.fail_writes = 2
    net["n1"].set("a", "1")
    assert net.written("a") == {}
    net.wait(2.1)
    assert net.written("a") == {}
    net.wait(2.1)
    assert net.written("a") == {"1": "1"}


def test_the_loss_of_the_writer_loses_no_value(net):
    (writer,) = net.writers()
    others = [name for name in net.nodes if name != writer]
    net[writer].set("a", "w")
    net[others[0]].set("a", "o")
    net.leave(writer)
    net.cib = parse(compact(net.cib).replace('value="o"', 'value="stale"'))
    net.wait(130)
    assert len(net.writers()) == 1 and net[others[1]].values("a") == {others[0]: "o"}
    net[others[1]].set("b", "1")
    net[others[0]].ask('<x task="refresh"/>')
    net[others[1]].ask('<x task="refresh"/>')
    net.settle()
    assert net.written("a")[others[0][1:]] == "o"


def test_the_feature_set_is_written_last_so_that_it_says_that_all_is_there(net, monkeypatch):
    (writer,) = net.writers()
    for name in ("!first", FEATURE_SET_ATTRIBUTE, "last"):
        net[writer].set(name, "1")
    commit, names = net.commit, []

    def note(node, effect):
        names.extend(pair.get("name") for pair in (effect.element.iter("nvpair") if effect.element is not None else ()))
        commit(node, effect)

    monkeypatch.setattr(net, "commit", note)
    net[writer].ask('<x task="refresh"/>')
    net.settle()
    assert list(dict.fromkeys(names)) == ["!first", "last", FEATURE_SET_ATTRIBUTE]


def test_a_node_that_joins_learns_everything_and_starts_clean(net):
    net["n1"].set("a", "1")
    net["n3"].set("a", "3")
    net["n3"].set("p", "x", attr_is_private="1")
    net.leave("n3")
    assert net["n1"].values("a") == {"n1": "1"}
    node = net.join("n3")
    net.wait(130)
    assert node.values("a") == {"n1": "1"} and len(net.writers()) == 1
    node.set("a", "4")
    assert net["n1"].values("a") == {"n1": "1", "n3": "4"}


def test_a_node_is_right_about_itself(net):
    net["n2"].set("a", "mine")
    lie = (
        '<attrd_peer_sync task="sync-response" t="attrd" attr_writer="2"><x attr_name="a" attr_host="n2" '
        'attr_value="yours"/><x attr_name="b" attr_host="n2" attr_value="new"/></attrd_peer_sync>'
    )
    net.queue.append(("n3", lie, None))
    net.settle()
    assert {tuple(node.values("a").items()) for node in net.nodes.values()} == {(("n2", "mine"),)}
    assert all(node.values("b") == {} for node in net.nodes.values())


def test_two_writers_elect_anew():
    net = Network("n1", "n2")
    for name in ("n1", "n2"):
        net[name].core.election.state = type(net[name].core.election.state).WON
        net[name].core.writer = name
    net["n1"].set("a", "1")
    net["n2"].set("b", "2")
    net.wait(130)
    assert len(net.writers()) == 1
    assert net.written("a") == {"1": "1"} and net.written("b") == {"2": "2"}


def fail(net: Network, host: str, *operations: str) -> None:
    for operation in operations:
        net[host].set(f"fail-count-r#{operation}", "1")
        net[host].set(f"last-failure-r#{operation}", "99")


@pytest.mark.parametrize(
    ("request_", "left"),
    [
        ('attr_resource="r"', {}),
        ("", {}),
        ('attr_resource="r" attr_host="n1"', {"n2": ["start_0"]}),
        ('attr_resource="r" attr_clear_operation="start"', {"n1": ["monitor_10000"]}),
        (
            'attr_resource="r" attr_clear_operation="monitor" attr_clear_interval="10s"',
            {"n1": ["start_0"], "n2": ["start_0"]},
        ),
        ('attr_resource="other"', {"n1": ["monitor_10000", "start_0"], "n2": ["start_0"]}),
    ],
)
def test_clearing_failures(net, request_, left):
    fail(net, "n1", "monitor_10000", "start_0")
    fail(net, "n2", "start_0")
    net["n1"].set("fail-countess", "1")
    net["n3"].ask(f'<x t="attrd" task="clear-failure" {request_}/>')
    net.settle()
    for node in net.nodes.values():
        found: dict[str, list[str]] = {}
        for operation in ("monitor_10000", "start_0"):
            for host in node.values(f"fail-count-r#{operation}"):
                found.setdefault(host, []).append(operation)
            assert node.values(f"fail-count-r#{operation}").keys() == node.values(f"last-failure-r#{operation}").keys()
        assert found == left
    assert net.written("fail-countess") == {"1": "1"}


def test_names_of_failures_are_taken_literally():
    assert failure_pattern("a.b", "start", None) == r"^(fail-count|last-failure)-a\.b#start_0$"
    assert failure_pattern("a", None, "5s") == "^(fail-count|last-failure)-a#.+_[0-9]+$"


def test_patterns_update_what_exists(net):
    net["n1"].set("x1", "1")
    net["n1"].set("x2", "1")
    net["n1"].ask('<x task="update" attr_regex="^x[0-9]$" attr_value="7"/>')
    net["n1"].ask('<x task="update" attr_regex="(" attr_value="7"/>')
    net.settle()
    assert net.written("x1") == net.written("x2") == {"1": "7"}


def test_several_values_in_one_message(net):
    net["n1"].ask(
        '<x t="attrd" task="update" attr_host="n2"><op task="update" attr_name="a" attr_value="1"/>'
        '<op task="update" attr_name="b" attr_value="2"/></x>'
    )
    net.settle()
    assert net["n3"].values("a") == {"n2": "1"} and net.written("b") == {"2": "2"}


def test_queries(net):
    net["n1"].set("a", "1")
    net["n2"].set("a", "2")
    net["n1"].ask('<x task="query" attr_name="a"/>')
    net["n1"].ask('<x task="query" attr_name="a" attr_host="localhost"/>')
    net["n1"].ask('<x task="query" attr_name="none"/>')
    head = '<build_query_reply t="attrd" subt="query" attr_version="7"'
    assert [compact(reply) for reply in net["n1"].replies] == [
        f'{head} attr_name="a"><node attr_host="n1" attr_value="1"/><node attr_host="n2" attr_value="2"/>'
        "</build_query_reply>",
        f'{head} attr_name="a"><node attr_host="n1" attr_value="1"/></build_query_reply>',
        f"{head}/>",
    ]


def test_sync_points(net):
    node = net["n1"]
    for point in ("local", "cluster"):
        node.acks.clear()
        node.set("a", point, settle=False, attr_sync_point=point)
        assert node.acks == []
        net.settle()
        assert node.acks == [("c", 1, 112)]
    node.acks.clear()
    node.set("a", "z", settle=False, attr_sync_point="cluster")
    del net.nodes["n3"]
    net.settle()
    assert node.acks == []
    net.members()
    net.settle()
    assert node.acks == [("c", 1, 112)]


def test_removing_a_node(net):
    net["n1"].set("a", "1")
    net["n1"].set("a", "3", attr_host="gone", attr_host_id="9")
    net["n2"].ask('<x task="peer-remove" attr_host_id="9"/>')
    net["n2"].ask('<x task="peer-remove" attr_host_id="77"/>')
    net.settle()
    assert all(node.values("a") == {"n1": "1"} for node in net.nodes.values())


def remove_remote_node(net: Network, feature_set: str) -> None:
    """Have n2, which has the given feature set, remove a remote node that has requested its shutdown."""
    net["n2"].set(FEATURE_SET_ATTRIBUTE, feature_set)
    net["n2"].set("shutdown", "0")
    net["n2"].set("shutdown", "1700", attr_host="far", attr_is_remote="1")
    net["n2"].ask('<x task="peer-remove" attr_host="far"/>')


@pytest.mark.parametrize(("feature_set", "left"), [("3.20.5", {"2": "0"}), ("3.20.0", {"2": "0", "far": "1700"})])
def test_writer_erases_a_removed_node_unless_the_senders_controller_does(net, feature_set, left):
    remove_remote_node(net, feature_set)
    net.settle()
    assert net.written("shutdown") == left


def test_value_that_follows_the_removal_of_its_node_stays(net):
    remove_remote_node(net, "3.20.5")
    net["n2"].set("a", "1", attr_host="far", attr_is_remote="1")
    assert (net.written("shutdown"), net.written("a")) == ({"2": "0"}, {"far": "1"})


def test_next_writer_erases_a_node_that_was_removed_during_the_election(net):
    (writer,) = net.writers()
    assert writer != "n2"
    remove_remote_node(net, "3.20.5")
    net["n2"].set("a", "1", attr_host="far", attr_is_remote="1", settle=False)
    net.leave(writer)
    assert (net.written("shutdown"), net.written("a")) == ({"2": "0"}, {"far": "1"})


def test_removed_node_is_erased_once_the_cib_is_connected_again(net):
    writer = net[net.writers()[0]]
    remove_remote_node(net, "3.20.5")
    writer.core.cib_lost(net.now)
    net.settle()
    assert "far" in net.written("shutdown")
    writer.run(writer.core.cib_connected(net.now))
    assert net.written("shutdown") == {"2": "0"}


def test_bad_requests_are_said_and_harmless(net):
    node = net["n1"]
    node.ask('<x task="sing"/>', 5)
    node.ask('<x task="update" attr_value="1"/>', 6)
    assert node.acks == [("c", 5, 2), ("c", 6, 112)] and len(node.log) >= 2
    net.queue.append(("n2", '<x t="attrd" task="dance"/>', None))
    net.queue.append(("n2", '<x t="attrd" task="update" attr_host="n2"/>', None))
    net.queue.append(("n2", '<x t="attrd" crm_task="vote"/>', None))
    net.settle()
    assert len(net.writers()) == 1


def test_a_node_asked_to_leave_follows_the_others_until_it_ends(net):
    net["n2"].set("shutdown", "123")
    assert not net["n1"].core.table.stays("n2") and net["n2"].core.table.stays("n1")
    net["n1"].set("a", "1")
    assert net["n2"].values("a") == {"n1": "1"}, "a whole cluster may stop at once, and its attributes must be written"
    net["n2"].core.shutdown(0)
    net["n1"].set("a", "2")
    assert net["n2"].values("a") == {"n1": "1"} and net["n3"].values("a") == {"n1": "2"}


def test_the_last_of_the_nodes_that_stop_has_its_attributes_written():
    """Who stops leaves it to others to write, but not to nobody: the DC waits for the attribute that lets a node go."""
    net = Network("n1", "n2")
    for name in ("n1", "n2"):
        net[name].set("shutdown", "1")
    (writer,) = net.writers()
    net.leave(writer)
    net.wait(300)
    (last,) = net.nodes
    net[last].set("shutdown", "123")
    assert net.writers() == [last] and net.written("shutdown") == {last[1:]: "123"}


@pytest.mark.parametrize("stops", ["n1", "n3"])
def test_somebody_writes_after_two_writers_met_of_whom_one_stops(net, stops):
    net[stops].set("shutdown", "1")
    net.wait(10)
    for name in ("n1", "n3"):
        net[name].core.election.state = type(net[name].core.election.state).WON
        net[name].core.writer = name
    net["n1"].set("a", "1", settle=False)
    net["n3"].set("a", "3")
    assert len(net.writers()) == 1
    net["n2"].set("a", "2")
    assert net.written("a") == {"1": "1", "2": "2", "3": "3"}


def test_who_changes_an_attribute_answers_for_it(net):
    """What a user may not write is not tried again and again, and does not keep others from writing it."""
    net.denied = "reader"
    net["n1"].set("a", "2", attr_user="reader")
    tries = len(net.writes)
    net.wait(60)
    assert len(net.writes) == tries and net.written("a") == {}
    net["n1"].set("a", "3", attr_user="root")
    assert net.written("a") == {"1": "3"}


def test_a_client_cannot_name_another_nodes_id(net):
    net["n1"].set("a", "1", attr_host="n1", attr_host_id="2")
    assert net.written("a") == {"1": "1"}


def test_a_pattern_does_not_mean_what_daemons_say_of_themselves(net):
    net["n1"].set("a", "1")
    net["n1"].set("shutdown", "0")
    net["n1"].ask('<x task="update" attr_regex=".*" attr_value="5"/>')
    net.settle()
    values = {name: net["n2"].values(name).get("n1") for name in ("a", "shutdown", "#attrd-protocol")}
    assert values == {"a": "5", "shutdown": "0", "#attrd-protocol": "7"}


def test_among_updates_there_are_only_updates(net):
    """Each part of a list is sent on as a message of its own; who may do what was asked of the list."""
    net["n2"].set("a", "1")
    net["n1"].ask('<x task="update"><op task="peer-remove" attr_name="a" attr_host="n2"/></x>')
    net.settle()
    assert net["n1"].values("a") == {"n2": "1"}


@pytest.mark.parametrize("seed", range(10))
def test_all_agree_whatever_happens(seed):
    rng = random.Random(seed)
    net = Network("n1", "n2", "n3")
    for _ in range(60):
        present = list(net.nodes)
        name = rng.choice(present)
        kind = rng.random()
        if kind < 0.08 and len(present) > 1:
            net.leave(name)
        elif kind < 0.16 and len(present) < 3:
            net.join(next(n for n in ("n1", "n2", "n3") if n not in net.nodes))
        else:
            value = rng.choice([None, "1", "2", "value++"])
            host = rng.choice(present)
            net[name].set(rng.choice("ab"), value, settle=rng.random() < 0.7, attr_host=host)
        net.wait(rng.random() * 5)
    net.settle()
    net.wait(300)
    assert len(net.writers()) == 1
    for name in "ab":
        views = {tuple(sorted(node.values(name).items())) for node in net.nodes.values()}
        assert len(views) == 1
        (view,) = views
        alive = {node.node_id for node in net.nodes.values()}
        written = {ident: value for ident, value in net.written(name).items() if ident in alive}
        assert written == {host[1:]: value for host, value in view if host[1:] in alive}


def test_a_value_that_is_too_long_is_refused() -> None:
    net = Network("n1", "n2")
    net["n1"].set("a", "x" * 100_001)
    assert net["n1"].acks[-1][2] == 2 and net["n2"].values("a") == {}
    net["n1"].set("a", "x" * 100_000)
    assert len(net["n2"].values("a")["n1"]) == 100_000


def _left_over(net, name):
    """A value of n2 that came back with the CIB of another node."""
    pair = f'<nvpair id="status-2-{name}" name="{name}" value="9"/>'
    block = f'<instance_attributes id="status-2">{pair}</instance_attributes>'
    state = f'<node_state id="2"><transient_attributes id="2">{block}</transient_attributes></node_state>'
    assert net.perform("cib_modify", "status", parse(state), 0) == 0


def test_a_node_that_joins_has_no_values_of_its_former_life(net):
    net["n1"].set("master-db", "5")
    net["n2"].set("early", "1")
    _left_over(net, "master-db")
    writers = net.writers()
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    assert (net.written("master-db"), net.written("early")) == ({"1": "5"}, {"2": "1"})
    assert net.written(FEATURE_SET_ATTRIBUTE) == {"2": "3.20.0"} and net.writers() == writers


def test_what_somebody_wrote_into_the_cib_himself_stays_at_later_joins(net):
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    _left_over(net, "mine")
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    assert net.written("mine") == {"2": "9"}


def test_leftovers_go_when_the_cib_manager_is_back(net):
    _left_over(net, "old")
    net["n2"].run(net["n2"].core.cib_lost(net.now))
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    net["n2"].run(net["n2"].core.cib_connected(net.now))
    assert net.written("old") == {}


def test_a_new_value_that_was_taken_for_a_leftover_comes_back(net, monkeypatch):
    late, commit = [], net.commit
    monkeypatch.setattr(net, "commit", lambda *asked: late.append(asked) if asked[1].section else commit(*asked))
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    net["n2"].set("new", "1")
    commit(*late.pop())
    assert net.written("new") == {}
    net.settle()
    assert net.written("new") == {"2": "1"}


def test_so_it_does_when_a_second_deletion_of_leftovers_spares_it(net, monkeypatch):
    late, commit = [], net.commit
    monkeypatch.setattr(net, "commit", lambda *asked: late.append(asked) if asked[1].section else commit(*asked))
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    net["n2"].set("new", "1")
    net["n2"].run(net["n2"].core.peer_message("n1", messages.build_stale_value_notice(Attribute("old")), net.now))
    for asked in late:
        commit(*asked)
    net.settle()
    assert len(late) == 2 and net.written("new") == {"2": "1"}


@pytest.mark.parametrize("own", ["", None, "1", "2"], ids=["never set", "deleted", "another", "the same"])
def test_a_write_from_the_other_side_of_a_cut_leaves_the_node_its_own_value(net, monkeypatch, own):
    """The writer was cut off when it wrote the value, and has met the others again before the CIB took it."""
    writer = net[net.writers()[0]]
    node = next(each for each in net.nodes.values() if each is not writer)
    if own != "":
        node.set("x", own)
    late, commit = [], net.commit
    monkeypatch.setattr(net, "commit", lambda *asked: late.append(asked))
    writer.set("x", "2", settle=False, attr_host=node.name)
    writer.run(writer.core.peer_message(writer.name, parse(net.queue.pop()[1]), net.now))
    monkeypatch.setattr(net, "commit", commit)
    writer.run(writer.core.peers([(writer.name, writer.node_id)], net.now))
    net.members()
    for asked in late:
        commit(*asked)
    net.settle()
    assert net.written("x") == ({node.node_id: own} if own else {})
    assert all(each.values("x") == ({node.name: own} if own else {}) for each in net.nodes.values())


def test_a_manager_that_could_not_take_its_values_over_deletes_nothing(net):
    """It may have asked a CIB manager that knew nothing yet."""
    _left_over(net, "master-db")
    net["n2"].core.table.complete = False
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    assert net.written("master-db") == {"2": "9"}


def _restarted_behind_an_update(net):
    """A node that does not write has set `late`, and its manager has died before that was delivered."""
    name = next(name for name in net.nodes if name not in net.writers())
    net[name].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    net[name].set("early", "1")
    net[name].set("late", "1", settle=False)
    return net.restart(name)


def test_the_last_update_of_a_manager_that_dies_is_known_to_all_in_the_end(net):
    node = _restarted_behind_an_update(net)
    assert net.written("late") == {node.node_id: "1"} and node.values("late") == {}
    net.wait(SECOND_LOOK)
    assert all(each.values("late") == {node.name: "1"} for each in net.nodes.values())
    node.set("late", None)
    assert (net.written("late"), net.written("early")) == ({}, {node.node_id: "1"})


def test_the_second_look_gives_way_to_what_is_newer(net):
    node = _restarted_behind_an_update(net)
    node.set("early", None, attr_dampening="60s", task="update-both")
    node.set("late", "2", settle=False)
    net.wait(SECOND_LOOK)
    assert all(each.values("late") == {node.name: "2"} and not each.values("early") for each in net.nodes.values())
    assert net.written("late") == {node.node_id: "2"}


def test_what_was_deleted_before_the_second_look_leaves_the_cib(net):
    _restarted_behind_an_update(net).set("late", None)
    net.wait(SECOND_LOOK)
    assert net.written("late") == {} and not any(each.values("late") for each in net.nodes.values())


@pytest.mark.parametrize(("seconds", "taken"), [(SECOND_LOOK, {"n2": "9"}), (LAST_LOOK, {})])
def test_what_its_cib_lacked_then_is_taken_over_when_that_is_replaced_soon(net, seconds, taken):
    net["n2"].set(FEATURE_SET_ATTRIBUTE, "3.20.0")
    node = net.restart("n2")
    net.wait(seconds)
    _left_over(net, "late")
    node.ask('<create_attrd_op t="attrd" task="refresh"/>')
    net.settle()
    assert all(each.values("late") == taken for each in net.nodes.values())
