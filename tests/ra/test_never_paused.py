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
    assert run_script(tmp_path, state, "None") == code
    assert not (tmp_path / "aborted").exists()


@pytest.mark.parametrize(("state_after", "code"), [("running (booted)", 0), ("running (migration canceled)", 1)])
def test_a_leftover_job_is_aborted_before_the_verdict(tmp_path, state_after, code):
    assert run_script(tmp_path, "running (booted)", "Unbounded", state_after) == code
    assert (tmp_path / "aborted").exists()


def test_the_migration_of_a_paused_guest_is_not_aborted(tmp_path):
    """libvirt would resume the guest, although the target may have written to its disk."""
    assert run_script(tmp_path, "paused (migrating)", "Unbounded") == 1
    assert not (tmp_path / "aborted").exists()


def run_script(directory, state, job, state_after=""):
    """Return the script's exit code for a domain with this state and type of job, and `state_after` an abort."""
    virsh, config = directory / "virsh", directory / "guest.xml"
    virsh.write_text(f"""#!/bin/sh
state="{state}" job="{job}"
[ ! -e {directory}/aborted ] || state="{state_after}" job=None
[ "$1" = --connect=qemu:///system ] && shift 2
case $* in
"domstate --reason web") echo "$state";;
"domjobinfo web") echo "Job type:         $job";;
"domjobabort web") touch {directory}/aborted;;
esac
""")
    virsh.chmod(0o755)
    config.write_text("<domain type='kvm'>\n  <name>web</name>\n</domain>\n")
    parameters = {"OCF_RESKEY_config": str(config), "OCF_RESKEY_hypervisor": "qemu:///system"}
    return subprocess.run([NEVER_PAUSED], env={"PATH": f"{directory}:/usr/bin:/bin", **parameters}).returncode
