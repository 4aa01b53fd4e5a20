"""The monitor script that decides whether a guest may keep running after a cancelled migration."""

from __future__ import annotations

import subprocess

import pytest

from hashell.ra.agent_types import NEVER_PAUSED


@pytest.mark.parametrize(
    ("state", "code"),
    [
        ("running (booted)", 0),
        ("running (migrated)", 0),
        ("running (migration canceled)", 1),
        ("paused (migrating)", 1),
        ("shut off (migrated)", 1),
        ("error: failed to connect to the hypervisor", 1),
    ],
)
def test_only_a_guest_that_no_migration_has_paused_passes(tmp_path, state, code):
    virsh, config = tmp_path / "virsh", tmp_path / "guest.xml"
    arguments = "--connect=qemu:///system --quiet domstate --reason web"
    virsh.write_text(f'#!/bin/sh\n[ "$*" = "{arguments}" ] && echo "{state}"\n')
    virsh.chmod(0o755)
    config.write_text("<domain type='kvm'>\n  <name>web</name>\n</domain>\n")
    parameters = {"OCF_RESKEY_config": str(config), "OCF_RESKEY_hypervisor": "qemu:///system"}
    result = subprocess.run([NEVER_PAUSED], env={"PATH": f"{tmp_path}:/usr/bin:/bin", **parameters}, check=False)
    assert result.returncode == code
