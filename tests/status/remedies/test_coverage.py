"""Every command that the status can suggest only reads, or a test follows it."""

from __future__ import annotations

import ast
import re
from collections import Counter
from pathlib import Path

import pytest

from hashell.model.hints import commands_in
from hashell.shell.command_traits import classify_command
from tests.status.remedies.sources import PACKAGE, find_suggestions, list_modules

TESTS = Path(__file__).parents[2]
_LIVE = "status/remedies/test_following_live.py::test_"
_ELECTING = "ra/postgresql/test_commands_live.py::test_"
_ABSENT = "lab/incidents/test_incidents.py::test_advised_command_brings_an_absent_node_back"
_UNBLOCK = "operations/test_unblock.py::test_unblock_starts_resources_on_a_lone_node_only_after_confirmation"
_BROKEN_OFF = "lab/deploy/test_cluster_broken_off.py::test_interrupted_"
_DIVERGED = "lab/databases/test_stalls.py::test_primary_that_was_fenced_after_its_demotion_is_reported_and_rebuilt"
#: The suggestions that need real daemons or hosts, each with the test that runs the command in that situation.
ELSEWHERE = [
    ("faults.RELOAD: corosync reload", f"{_LIVE}reload_and_restart_end_their_faults"),
    ("faults.RESTART_NEEDED: cluster restart", f"{_LIVE}reload_and_restart_end_their_faults"),
    ("faults.BROKEN_MODULE: cluster restart", f"{_LIVE}restart_after_a_reinstallation_ends_the_fault"),
    ("faults.STALE_CONFIGURATION: cluster restart", f"{_LIVE}restart_replaces_an_outdated_nodelist"),
    ("absent_nodes._CAUSES: cluster restart", _ABSENT),
    ("absent_nodes._CAUSES: cluster start", _ABSENT),
    (
        "start_alone.list_start_alone_notices: cluster remove",
        "lab/fencing/test_start_alone.py::test_advice_for_a_dead_peer_and_fence_device_survives_another_outage",
    ),
    ("faults.POWER_ON: node clearstate", "lab/fencing/test_dead_server.py::test_remedy_leaves_the_server_off"),
    ("faults.LEFT_OFF: node clearstate", "lab/fencing/test_saved_guest.py::test_confirmation_ends_the_problem"),
    ("absent_nodes.advise_on_wait: cluster unblock", _UNBLOCK),
    ("fencing_problems.report_pending_fencing: cluster unblock", _UNBLOCK),
    ("start_alone.list_start_alone_notices: cluster unblock", _UNBLOCK),
    (
        "start_alone.list_start_alone_problems: cluster unblock",
        "lab/fencing/test_start_alone.py::test_only_the_holder_fences_across_a_cut_link",
    ),
    (
        "problem_detection._incomplete_membership_problems: cluster join",
        f"{_BROKEN_OFF}join_is_reported_and_completed_by_repeating_it",
    ),
    ("problem_detection._incomplete_membership_problems: cluster remove", f"{_BROKEN_OFF}join_is_undone_by_remove"),
    (
        "problem_detection._incomplete_membership_problems: cluster remove",
        f"{_BROKEN_OFF}removal_is_reported_and_completed_by_repeating_it",
    ),
    (
        "problem_detection.find_mixed_cluster_problems: cluster migrate",
        "lab/migration/test_migrate_older.py::test_finishing_the_migration_raises_the_feature_set",
    ),
    (
        "problem_detection.find_mixed_cluster_problems: configure property",
        "lab/remote/test_remote_mixed.py::test_connection_moves_under_a_hashell_dc",
    ),
    (
        "rolling_markers.command: cluster migrate",
        "lab/migration/test_migrate.py::test_migration_killed_at_any_moment_is_completed_by_the_next_call",
    ),
    (
        "rolling_markers.command: cluster upgrade",
        "lab/procedures/test_procedures.py::test_routine_work_fences_nothing_and_loses_no_write",
    ),
    (
        "missing_nodes.find_excluded_nodes: resource rebuild",
        "lab/databases/test_paf_rounds.py::test_lost_primary_returns_as_a_standby_and_keeps_its_old_data",
    ),
    ("notices._restart_notices: resource restart", f"{_ELECTING}a_pending_setting_is_applied_by_a_rolling_restart"),
    ("replicas._check_finding: resource rebuild", f"{_ELECTING}a_lost_lone_primary_is_replaced_and_rebuilt"),
    ("inactive_resources.find_unscored_replicas: node standby", _DIVERGED),
    ("inactive_resources.find_unscored_replicas: resource rebuild", _DIVERGED),
    ("inactive_resources.find_unscored_replicas: node online", _DIVERGED),
]
#: Texts that look like suggestions, but are none.
NOT_ADVICE = [
    "absent_nodes._REJECTIONS: node id",
    "missing_nodes.explain_absences: cluster start",  # withdraws that advice
    "problem_detection._not_running_problems: resource cleanup",  # recognizes that remedy
    *["failures.describe_hold: resource guard"] * 3,  # names the cause
]


def list_changing(module: str, source: str) -> list[str]:
    found = (each for each in find_suggestions(module, source) if each.command != "corosync diff")  # it reads by SSH
    return [str(each) for each in found if "*" in each.command or not classify_command(each.command.split()).tells]


def list_followed() -> list[str]:
    """Return the suggestions that the simulated tests declare with `@follows`."""
    tree = ast.parse(Path(__file__).with_name("test_following.py").read_text())
    calls = (node for node in ast.walk(tree) if isinstance(node, ast.Call) and ast.unparse(node.func) == "follows")
    return [ast.literal_eval(argument) for call in calls for argument in call.args]


def test_every_suggestion_that_changes_something_is_followed() -> None:
    suggested = Counter(each for path in list_modules() for each in list_changing(path.stem, path.read_text()))
    simulated = list_followed()
    covered = Counter([*simulated, *(each for each, _ in ELSEWHERE), *NOT_ADVICE])
    assert list(suggested - covered) == [], "add a test to test_following.py"
    assert not covered.keys() - suggested.keys(), "the status no longer suggests these"


@pytest.mark.parametrize(("suggestion", "test"), ELSEWHERE)
def test_named_test_exists(suggestion: str, test: str) -> None:
    path, _, name = test.partition("::")
    functions = [node.name for node in ast.parse((TESTS / path).read_text()).body if isinstance(node, ast.FunctionDef)]
    assert name in functions, suggestion


def test_no_advice_formats_an_argument_into_a_command() -> None:
    """Only `Remedy` and `Advice` quote arguments."""
    found = [
        f"{path.name}:{node.lineno}"
        for path in {*list_modules(), *PACKAGE.glob("health/*.py")}
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.JoinedStr)
        if any(re.search("{.*}", command) for command in commands_in(ast.unparse(node)))
    ]
    assert found == []


def test_new_remedy_is_found_wherever_it_is_worded() -> None:
    source = '''
_TABLE = {"kind": "cluster stop {node}"}

def report(name):
    """Mentions `node standby`."""
    restart = Remedy("resource restart", name)
    yield Problem(f"resource {name} is odd, somehow", Advice("run {}, or `node fence {}`", restart, name))
    yield Problem("odd", Advice("`corosync status` shows why"))
'''
    expected = ["new._TABLE: cluster stop", "new.report: resource restart", "new.report: node fence"]
    assert list_changing("new", source) == expected
