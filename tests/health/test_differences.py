"""The comparison of failover targets. Each node's facts are read from real files, before and after a change."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hashell.client.host import Host
from hashell.health import differences, probe_script
from hashell.health.results import Check, State
from hashell.health.services import Service
from tests.health.conftest import Settle

BLANK = {"unit": "", "variable": "none", "agents": [], "programs": [], "mounts": [], "values": {}}


def compare(good: Any, other: Any, *, has_failed: bool = False, may_quote: bool = True) -> list[Check]:
    answers = json.loads(json.dumps([good, other]), object_hook=lambda fields: SimpleNamespace(**fields))
    facts = dict(zip(("node1", "node2"), map(dict, answers)))
    service = Service("app", facts, {"node1"}, {"node2"} if has_failed else set(), is_cloned=False)
    return differences._compare(service, facts, "node1", "node2", may_quote=may_quote)


@pytest.mark.parametrize(
    ("change", "is_quiet", "shown"),
    [
        ("echo '# remark' >>app.conf", True, ""),
        ("rm app.log", True, ""),
        ("sed -i s/node1/node2/ app.conf", True, "name node2"),
        ("echo hunter2 >private", True, "private"),
        ("echo preload missing >>app.conf", False, "preload missing"),
        ("echo password hunter2 >>app.conf", False, "app.conf"),
        ("chmod 600 app.conf", False, "-rw-------"),
        ("rm private", False, "private is missing"),
        ("echo newer >>agent", False, "agent"),
    ],
)
def test_ordinary_difference_is_shown_only_after_a_failure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, change: str, is_quiet: bool, shown: str
) -> None:
    monkeypatch.chdir(tmp_path)  # relative names, because everything below /tmp counts as changing state
    monkeypatch.setattr(probe_script, "list_parents", lambda _: [])
    modes = {"app.conf": 0o644, "app.log": 0o644, "private": 0o600, "agent": 0o755}
    for name, mode in modes.items():
        Path(name).write_text("name node1\n")
        Path(name).chmod(mode)
    needs = [("file", name) for name in modes]
    good = probe_script.describe_needs(needs)
    subprocess.run(["sh", "-c", change], check=True)
    other = probe_script.describe_needs(needs)
    assert [check.state for check in compare(good, other)] == ([] if is_quiet else [State.NOTE])
    text = "".join(check.message for check in compare(good, other, has_failed=True))
    assert shown in text and bool(text) == bool(shown) and "hunter2" not in text
    assert all('"' not in check.message for check in compare(good, other, has_failed=True, may_quote=False))


def test_other_uid_excludes_a_node_only_if_the_account_owns_shared_data() -> None:
    good, other = ([("user postgres", {"uid": uid})] for uid in (105, 106))
    assert not compare(good, other)
    owner = ("owner postgres", None)
    (check,) = compare([*good, owner], [*other, owner])
    assert check.excludes_node and check.node == "node2"


def test_files_of_a_required_service_are_compared(monkeypatch: pytest.MonkeyPatch) -> None:
    units = {"app.service": {"Requires": "system.slice keys.service"}, "keys.service": {"ExecStart": "path=/opt/keys"}}
    monkeypatch.setattr(
        probe_script, "show_unit", lambda unit, names: [p for p in units[unit].items() if p[0] in names]
    )
    assert ("file", "/opt/keys") in probe_script.list_needs({**BLANK, "unit": "app.service"})


def test_difference_of_a_whole_directory_is_reported_once() -> None:
    paths = ("/etc/app", "/etc/app/conf.d", "/etc/app/conf.d/a")
    (check,) = compare(*([(path, {"owner": owner}) for path in paths] for owner in ("app", "root")))
    assert check.message.count("/etc/app") == 1


def test_needs_include_the_agents_defaults_but_no_file_on_a_managed_mount(tmp_path: Path) -> None:
    agent = tmp_path / "agent"
    agent.write_text('OCF_RESKEY_user_default="shop"\nOCF_RESKEY_config_default=/opt/unused\n')
    values = {"config": "/opt/shop.ini", "data": "/srv/shop/db", "password": "/hunter2"}
    needs = probe_script.list_needs(BLANK | {"agents": [str(agent)], "values": values, "mounts": ["/srv/shop"]})
    assert {name for _, name in needs if not str(agent).startswith(name)} == {"shop", "/opt", "/opt/shop.ini"}


def test_comparison_passes_only_with_answers_from_two_nodes(settle: Settle) -> None:
    context = settle("primitive app Dummy")
    hosts = {node: Host(node, context.settings, local=True) for node in ("node1", "node2")}
    assert [check.examined for check in differences.compare_hosts(context, hosts)] == [("app",)]
    assert {check.state for check in differences.compare_hosts(context, hosts, seconds=0)} == {State.UNKNOWN}
    del hosts["node2"]
    assert [check.state for check in differences.compare_hosts(context, hosts)] == [State.NOTE]
