"""A reduced scenario keeps its failure, and only what that failure needs."""

from __future__ import annotations

from tests.simulation.reduction import classify, reduce_script
from tests.simulation.scenario_files import read_script

SCRIPT = """\
set site=combined workload=free_ip+guest+ticket fencing=fabric slow_boots=yes shutdown-lock=true fencing-lease=no
fault power_loss node=n1
serve
recover
fault hung_disk node=n2
operation stop subject=vm
fault isolation node=n3
serve
recover
"""


def read(tmp_path, text):
    path = tmp_path / "test.scenario"
    path.write_text(text)
    return read_script(path)


def test_only_the_steps_and_settings_that_the_failure_needs_remain(tmp_path):
    def run(script):
        names = {step.name for step in script.steps}
        if not {"stop", "isolation"} <= names:
            return "another fault" * ("stop" in names)
        return f"vm is active on n{len(names)}" * ("shutdown-lock" in dict(script.settings.options))

    reduced, failure = reduce_script(read(tmp_path, SCRIPT), run)
    text = "set site=combined workload=guest shutdown-lock=true\noperation stop subject=vm\nfault isolation node=n3"
    assert (reduced, failure) == (read(tmp_path, text), "vm is active on n2")


def test_a_script_that_passes_is_left_alone(tmp_path):
    script = read(tmp_path, SCRIPT)
    assert reduce_script(script, lambda _: "") == (script, "")


def test_failures_of_one_kind_differ_only_in_numbers_and_nodes():
    kind = classify("Violation: seed 7: vm is active on ['n1', 'n2'] at 12.500")
    assert kind == classify("Violation: seed 81: vm is active on ['n2', 'n3'] at 3.250")
    assert kind != classify("Violation: seed 7: vm is stopped on n1, which has had no trouble at 12.500")
