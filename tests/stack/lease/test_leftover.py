"""What a node has left behind goes only when it keeps nobody apart any more."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack import hashelld
from hashell.stack.lease import leftover


class Left:
    """Stands for the filter."""

    def __init__(self) -> None:
        self.fate = ""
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
def test_addresses_are_released_once_they_are_on_no_card(
    present: set[str], code: int, fate: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    left = Left()
    monkeypatch.setattr(leftover, "list_addresses", lambda: present)
    monkeypatch.setattr(leftover.Filter, "find", lambda _folder: left)
    monkeypatch.setattr(hashelld.prepare, "check_not_running", lambda _settings: None)
    assert hashelld.main(["--release"]) == code
    assert left.fate == fate
    assert ("fd00::9 is still on a card" in capsys.readouterr().err) == bool(code)


def test_an_address_is_forgotten_once_no_resource_has_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    left, settings = Left(), NodeSettings(state_dir=tmp_path, run_dir=tmp_path)
    monkeypatch.setattr(leftover.Filter, "find", lambda _folder: left)
    monkeypatch.setattr(hashelld, "load_settings", lambda _arguments: settings)
    for folder in (settings.cib_dir, settings.address_dir):
        folder.mkdir()
    (settings.address_dir / "10.0.0.7").touch()
    pair = '<nvpair name="ip" value="FD00:0::9/64"/>'
    (settings.cib_dir / "cib.xml").write_text(
        f"<cib><configuration><resources>{pair}</resources></configuration></cib>"
    )
    assert [hashelld.main(["--forget", address]) for address in left.addresses()] == [0, 1]
    assert left.dropped == ["10.0.0.7"] and not any(settings.address_dir.iterdir())
