"""Scripts are parsed strictly, and keep their text. No test here runs a cluster."""

from __future__ import annotations

import re

import pytest

from tests.simulation.cluster_scenario import REGRESSIONS, ClusterScenario
from tests.simulation.combined_scenario import CombinedScenario
from tests.simulation.scenario_files import read_script
from tests.simulation.script import ARGUMENTS, Script, ScriptError


def test_stored_scenarios_parse_and_print_without_loss(tmp_path):
    paths = list(REGRESSIONS.iterdir())
    assert {path.suffix for path in paths} == {".scenario"}
    for path in paths:
        script = read_script(path)
        copy = tmp_path / path.name
        copy.write_text(str(script))
        assert read_script(copy) == script


def test_defaults_that_stored_scenarios_rely_on_are_unchanged():
    assert str(Script()) == "set nodes=3 site=cold no_quorum_policy=stop token=1000\n"


def test_every_argument_of_a_step_has_a_reader():
    kinds = [*ClusterScenario.signatures.values(), *CombinedScenario.signatures.values()]
    signatures = [signature for steps in kinds for signature in steps.values()]
    assert {name for signature in signatures for name in signature.arguments} == set(ARGUMENTS)


@pytest.mark.parametrize(
    ("lines", "culprit"),
    [
        ("explode", "explode"),
        ("set colour=red", "colour"),
        ("set nodes=many", "many"),
        ("set guest=maybe", "maybe"),
        ("recover\nset nodes=4", "settings"),
        ("recover wait=1", "wait"),
        ("story", "plain_loss"),
        ("story choose", "choose"),
        ("story loss_of_remote", "remote=yes"),
        ("story plain_loss resource=vm", "vm"),
        ("fault power_loss node=n4", "n4"),
        ("fault power_loss node", "node"),
        ("fault power_loss node=n1 node=n2", "node"),
        ("fault power_loss daemon=cib", "daemon"),
        ("fault power_loss wait=-1", "-1"),
        ("fault power_loss wait=inf", "inf"),
        ("fault cut side=n1+n9", "n9"),
        ("fault inbound_loss link=n3", "n3"),
        ("set fencing=fabric", "site=combined"),
        ("set site=combined shutdown-lock=banana", "banana"),
        ("set site=combined meta.requires=quorum", "tuned"),
        ("set site=combined nodes=9", "hosts"),
        ("set site=combined\noperation standby subject=a", "node"),
        ("serve", "site=combined"),
    ],
)
def test_bad_line_is_reported_with_file_and_line(tmp_path, lines, culprit):
    path = tmp_path / "bad.scenario"
    text = f"# a comment\n\n{lines}\n"
    path.write_text(text)
    place = f"{path}:{len(text.splitlines())}: "
    with pytest.raises(ScriptError, match=f"{re.escape(place)}.*{culprit}"):
        read_script(path)
