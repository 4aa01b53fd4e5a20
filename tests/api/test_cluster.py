"""Queries, actions and restricted connections on CIB files."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path

import pytest

from hashell import api
from tests.api.site import WEB, locate, settle


def test_queries_return_plain_data_and_print_nothing(site: api.Cluster, capsys: pytest.CaptureFixture[str]) -> None:
    status = site.status()
    assert status.nodes[0].resources == ("disk", "www") and status.resources[1].parent == status.resources[0].key
    assert "node1" in site.why("www").answers[0].text
    for result in (status, site.health(), site.why("node2"), site.why("www", "node3"), site.plan(WEB)):
        assert "hunter2" not in json.dumps(asdict(result))
    assert capsys.readouterr() == ("", "")


def test_actions_make_the_changes_that_were_planned(site: api.Cluster, cib_file: Path) -> None:
    for words, disruptions, place in [
        ("stop web", ("stop",), ()),
        ("start web", (), ("node1",)),
        ("move web node3", ("move",), ("node3",)),
        ("clear web", (), ("node3",)),
        ("standby node3", ("move",), ("node1",)),
        ("online node3", (), ("node1",)),
    ]:
        before, plan = cib_file.read_bytes(), site.plan_action(*words.split())
        with pytest.raises(api.Refused):
            site.run_action(*words.split(), expect="stale")
        assert plan.disruptions == disruptions and cib_file.read_bytes() == before
        assert site.run_action(*words.split(), expect=plan.id).committed
        settle(cib_file)
        assert locate(site, "www") == place
    assert not site.online("node3").changed


@pytest.mark.parametrize("action", [*api.ACTIONS, "fence"])
def test_unknown_names_are_errors(site: api.Cluster, action: str) -> None:
    for arguments in (["no'such\0"], ["web", "no'such\0"]):
        with pytest.raises(api.HashellError):
            site.plan_action(action, *arguments)


def test_a_requested_stop_is_not_blamed_on_the_nodes(site: api.Cluster) -> None:
    (step,) = site.plan_action("stop", "www").steps
    assert step.text.startswith("stop www (node1)") and "target-role" in step.text


@pytest.mark.parametrize("action", ["restart", "stop", "move"])
def test_an_empty_resource_name_is_reported_as_such(site: api.Cluster, action: str) -> None:
    with pytest.raises(api.HashellError, match="name is empty") as raised:
        site.plan_action(action, "")
    assert api.messages_of(raised.value)[0].reason == "no-such-resource"


def test_errors_have_a_reason_and_a_line(site: api.Cluster) -> None:
    for method, arguments, expected in [
        (site.why, ["absent"], ("no-such-resource", 0)),
        (site.why, ["www", "absent"], ("no-such-node", 0)),
        (site.plan, ["\nprimitive x"], ("syntax-error", 2)),
    ]:
        with pytest.raises(api.HashellError) as error:
            method(*arguments)
        assert [(each.reason, each.line) for each in api.messages_of(error.value)] == [expected]


def test_a_read_only_caller_can_neither_change_nor_learn_secrets(site: api.Cluster) -> None:
    alias = "primitive x ocf:pacemaker:Dummy params @www-instance_attributes-passwd:op_sleep"
    with api.connect(read_only=True, local=True) as reader:
        assert reader.plan_action("stop", "web").changed
        for method, argument in (
            (reader.stop, "web"),
            (reader.apply, "tag t web"),
            (reader.plan, WEB),
            (reader.plan, alias),
        ):
            with pytest.raises(api.HashellError) as error:
                method(argument)
            assert error.value.exit_code == 4


def test_text_from_the_network_cannot_choose_a_program_to_run(cib_file: Path, tmp_path: Path) -> None:
    program = tmp_path / "agent"
    program.write_text(f"#!/bin/sh\ntouch {tmp_path}/ran\n")
    program.chmod(0o755)
    with api.connect(local=True) as cluster:
        cluster.plan(f'xml <primitive id="x" class="ocf" provider="pacemaker" type="{program}"/>', force=True)
    assert not (tmp_path / "ran").exists()
