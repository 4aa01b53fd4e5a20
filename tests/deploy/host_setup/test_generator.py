"""Which units the systemd generator turns into proxies of hashelld, and how they are enabled and disabled."""

import shutil
import subprocess
from pathlib import Path

import pytest

from hashell.deploy.host_setup import system

BOTH = "corosync pacemaker"


@pytest.mark.parametrize(
    ("claimed", "enabled", "running", "proxies"),
    [
        pytest.param("", BOTH, False, "", id="installed beside Pacemaker"),
        pytest.param("", f"{BOTH} dlm", False, "", id="DLM under Pacemaker"),
        pytest.param(BOTH, "hashelld dlm", False, BOTH, id="DLM enabled"),
        pytest.param("", "", False, "", id="never started"),
        pytest.param(BOTH, "hashelld", False, BOTH, id="stopped"),
        pytest.param(BOTH, "", False, BOTH, id="not started at boot"),
        pytest.param(BOTH, f"hashelld {BOTH}", False, BOTH, id="after pcs cluster enable"),
        pytest.param(BOTH, BOTH, False, "", id="returned to Pacemaker"),
        pytest.param(BOTH, BOTH, True, BOTH, id="returned but still running"),
        pytest.param(BOTH, "hashelld corosync", False, "pacemaker", id="moved to Corosync"),
        pytest.param("pacemaker", "hashelld corosync", True, "pacemaker", id="running on Corosync"),
    ],
)
def test_only_units_that_hashelld_replaces_become_proxies(tmp_path, claimed, enabled, running, proxies):
    presets, wants = tmp_path / "etc/systemd/system-preset", tmp_path / "etc/systemd/system/multi-user.target.wants"
    for directory in (presets, wants, tmp_path / "run"):
        directory.mkdir(parents=True)
    for name in claimed.split():
        (presets / f"50-hashelld-{name}.preset").touch()
    for name in enabled.split():
        (wants / f"{name}.service").symlink_to("unit")
    if running:
        (tmp_path / "run/hashell-units").touch()

    generator = Path(system.__file__).with_name(system.GENERATOR)
    outputs = [tmp_path / name for name in ("normal", "early", "late")]
    subprocess.run(["/bin/sh", generator, *outputs], env={"HASHELL_UNITS_ROOT": str(tmp_path)}, check=True)

    replaced = {path.parent.name for path in tmp_path.glob("early/*/*") if "\nExecStart=\n" in path.read_text()}
    assert replaced == {f"{name}.service.d" for name in proxies.split()}
    for name in replaced:  # The unit's control group can hold services that Pacemaker started.
        assert "KillMode=process" in (tmp_path / "early" / name / "zz-hashelld.conf").read_text().splitlines()
    # systemd reports a unit as enabled even if its only link is a mask, and Debian's package would then start it.
    is_masked = (tmp_path / "early/multi-user.target.wants/dlm.service").is_char_device()
    assert is_masked == ("corosync" in proxies and "dlm" in enabled)


class Node:
    """A directory with the systemd files of a stopped node on which hashelld has run, for `systemctl --root`."""

    def __init__(self, root: Path, installed: str = BOTH) -> None:
        self._root = root
        for name in ("etc/systemd/system-preset", "usr/lib/systemd/system", "run/systemd"):
            (root / name).mkdir(parents=True)
        for name in BOTH.split():
            (root / f"etc/systemd/system-preset/50-hashelld-{name}.preset").write_text(f"disable {name}.service\n")
        self.install(f"hashelld {installed}")

    def install(self, names: str) -> None:
        text = "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n"
        for name in names.split():
            (self._root / f"usr/lib/systemd/system/{name}.service").write_text(text)

    def reload(self) -> None:
        outputs = [self._root / f"run/systemd/generator{suffix}" for suffix in ("", ".early", ".late")]
        for output in outputs:
            shutil.rmtree(output, ignore_errors=True)
        generator = Path(system.__file__).with_name(system.GENERATOR)
        subprocess.run(["/bin/sh", generator, *outputs], env={"HASHELL_UNITS_ROOT": str(self._root)}, check=True)

    def run(self, commands: str) -> str:
        """Run systemctl commands, separated by commas, and return the units that are then enabled."""
        for command in commands.split(","):
            subprocess.run(["systemctl", "--quiet", f"--root={self._root}", *command.split()], check=True)
            self.reload()
        return " ".join(sorted(link.stem for link in self._root.glob("etc/systemd/system/*.wants/*")))


needs_systemctl = pytest.mark.skipif(not shutil.which("systemctl"), reason="needs systemctl")
PCS_ENABLE, PCS_DISABLE = "enable corosync, enable pacemaker", "disable corosync, disable pacemaker"


@needs_systemctl
@pytest.mark.parametrize(
    ("installed", "commands", "enabled"),
    [
        (BOTH, "disable pacemaker", ""),
        (BOTH, "disable corosync", ""),
        ("", "disable pacemaker", ""),
        ("", PCS_DISABLE, ""),
        (BOTH, f"{PCS_ENABLE}, {PCS_DISABLE}", ""),
        (BOTH, f"{PCS_ENABLE}, disable pacemaker", ""),
        (BOTH, f"{PCS_ENABLE}, disable hashelld", ""),
        (BOTH, f"{PCS_DISABLE}, {PCS_ENABLE}", "corosync hashelld pacemaker"),
        (BOTH, "disable hashelld, enable pacemaker", "hashelld pacemaker"),
        (BOTH, "disable hashelld, enable corosync", "corosync"),
        (BOTH, "enable corosync, disable corosync", "hashelld"),  # to Corosync's ring and back
    ],
)
def test_enabling_and_disabling_a_proxy_acts_on_hashelld(tmp_path, installed, commands, enabled):
    assert Node(tmp_path, installed).run(f"enable hashelld, {commands}") == enabled


@needs_systemctl
@pytest.mark.parametrize("unit", BOTH.split())
def test_installing_an_rpm_leaves_hashelld_enabled(tmp_path, unit):
    node = Node(tmp_path, installed="")
    node.run("enable hashelld")
    node.install(unit)
    assert node.run(f"preset {unit}") == "hashelld"
