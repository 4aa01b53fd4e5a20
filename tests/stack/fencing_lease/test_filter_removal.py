"""A leftover filter or address entry is removed only when it no longer prevents a duplicate address."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest
from lxml import etree

from hashell.model.operation.digest import operation_digest
from hashell.settings import NodeSettings
from hashell.stack import hashelld
from hashell.stack.fencing_lease import address_removal, filter_removal
from hashell.stack.fencing_lease.packet_filter import OPEN
from tests.model.fencing_lease_policy.cibs import HERE, cib, history


class Left:
    """A fake packet filter."""

    def __init__(self) -> None:
        self.fate = ""
        self.deadline = OPEN
        self.dropped: list[str] = []

    def knows(self, address: str) -> bool:
        return address in self.addresses()

    def drop_address(self, address: str) -> None:
        self.dropped.append(address)

    def addresses(self) -> list[str]:
        return ["10.0.0.7", "fd00::9"]

    def close(self) -> None:
        self.fate = "stays"

    def remove(self) -> None:
        self.fate = "removed"


@pytest.mark.parametrize(
    ("present", "code", "fate"), [({"10.0.0.1"}, 0, "removed"), ({"10.0.0.1", "fd00::9"}, 1, "stays")]
)
def test_filter_is_released_only_when_no_interface_has_its_addresses(
    present: set[str], code: int, fate: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    left = Left()
    monkeypatch.setattr(filter_removal, "list_addresses", lambda: present)
    monkeypatch.setattr(filter_removal.Filter, "find", lambda _folder: left)
    monkeypatch.setattr(hashelld.startup_checks, "check_not_running", lambda _settings: None)
    assert hashelld.main(["--release"]) == code
    assert left.fate == fate
    assert ("fd00::9 is still assigned here" in capsys.readouterr().err) == bool(code)


@pytest.mark.parametrize(
    ("address", "deadline", "refusal"),
    [
        ("10.0.0.7/24", OPEN, ""),
        ("10.0.0.7", 0, "this node's lease has expired"),
        ("fd00::9", OPEN, "a resource uses it"),
        ("10.0.0.32", OPEN, "a resource uses it"),
        ("10.0.0.9", OPEN, "a resource uses it"),
        ("10.0.0.6", OPEN, "`hashell resource refresh deleted` first"),
        ("10.0.0.8", OPEN, "the cluster has not started it on this host"),
    ],
)
def test_address_is_forgotten_only_if_no_other_node_may_have_it(
    address: str, deadline: int, refusal: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Any
) -> None:
    left, settings = Left(), NodeSettings(state_dir=tmp_path, run_dir=tmp_path)
    left.deadline = deadline
    monkeypatch.setattr(filter_removal.Filter, "find", lambda _folder: left)
    monkeypatch.setattr(hashelld, "load_settings", lambda _arguments: settings)
    settings.address_dir.mkdir()
    for noted, resource in (("10.0.0.7", "changed"), ("10.0.0.6", "deleted")):
        (settings.address_dir / noted).write_text(f"eth0\n{resource}")
    pairs = '<a><nvpair name="ip" value="FD00:0::9/64"/></a>'
    pairs += '<a><nvpair name="ip" value="10.0.0.30"/><nvpair name="unique_clone_address" value="true"/></a>'
    referred = '<nodes><a id="shared"><nvpair name="ip" value="10.0.0.9"/></a></nodes>'
    status = '<status><lrm_resource id="changed"/><lrm_resource id="deleted"/></status>'
    resources = f'<resources>{pairs}<primitive id="changed"/></resources>'
    root = etree.fromstring(f"<cib><configuration>{referred}{resources}</configuration>{status}</cib>")
    monkeypatch.setattr(address_removal, "query_live_cib", lambda _settings: root)
    assert hashelld.main(["--forget", address]) == bool(refusal) and refusal in capsys.readouterr().err
    assert left.dropped == ([] if refusal else ["10.0.0.7"])
    assert (settings.address_dir / "10.0.0.7").exists() == bool(refusal)


def test_address_is_not_forgotten_while_the_node_is_stopped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    settings = NodeSettings(state_dir=tmp_path, run_dir=tmp_path, embedded=True)
    monkeypatch.setattr(hashelld, "load_settings", lambda _arguments: settings)
    assert hashelld.main(["--forget", "10.0.0.7"]) == 1 and "start the node and retry" in capsys.readouterr().err


@pytest.mark.parametrize("runs_with", ["10.0.0.7", "10.0.0.8"])
def test_address_is_not_forgotten_while_its_reconfigured_resource_still_uses_it(
    runs_with: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(filter_removal.Filter, "find", lambda _folder: None)
    (tmp_path / "10.0.0.7").write_text("eth0\nip")
    root = cib("primitive ip IPaddr2 params ip=10.0.0.8", HERE, history("ip"))
    root.find(".//lrm_rsc_op").set("op-digest", operation_digest({"ip": runs_with}, recurring=False))
    with pytest.raises(address_removal.ForgetRefused, match="refresh ip") if runs_with == "10.0.0.7" else nullcontext():
        address_removal.forget("10.0.0.7", root, tmp_path)


@pytest.mark.parametrize("later", [-1, 60])
def test_address_with_rule_based_parameters_is_forgotten_only_after_a_later_operation(
    tmp_path: Path, later: int
) -> None:
    (tmp_path / "10.0.0.7").write_text("eth0\nip")
    text = "primitive ip IPaddr2 params 2: rule #uname eq n1 nic=eth0 params 1: ip=10.0.0.8"
    root = cib(text, HERE, history("ip"))
    root.find(".//lrm_rsc_op").set("last-rc-change", str(int((tmp_path / "10.0.0.7").stat().st_mtime) + later))
    with pytest.raises(address_removal.ForgetRefused, match="refresh ip") if later < 0 else nullcontext():
        address_removal.forget("10.0.0.7", root, tmp_path)
