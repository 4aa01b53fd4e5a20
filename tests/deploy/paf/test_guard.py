"""What the guard does to an instance before its node joins the cluster."""

from __future__ import annotations

import pytest

from hashell.deploy.paf.guard import guard_instance
from hashell.deploy.paf.instance import Instance
from hashell.model.diagnostics import HashellError
from tests.deploy.paf.conftest import Site
from tests.support.patience import wait_until


def guard(instance: Instance) -> None:
    guard_instance(lambda _event: None, instance, seconds=0)


def test_crashed_primary_is_disabled_and_cannot_start(site: Site) -> None:
    node = site.crash_as_primary(site.clone(is_debian=True))
    control = node.control_file.read_bytes()
    # After a reboot, another server may have the recorded process id.
    (node.datadir / "postmaster.pid").write_bytes((site.primary.datadir / "postmaster.pid").read_bytes())
    guard(node)
    guard(node)
    assert node.control_file.with_suffix(".old").read_bytes() == control
    assert node.read_state() == "" and node.read_conninfo()  # PAF's validation gets as far as the control file
    (node.datadir / "postmaster.pid").unlink()
    assert node.run("pg_ctl", "start", "-D", str(node.pgdata), "-l", "/dev/null").returncode


def test_primary_that_was_killed_after_its_shutdown_checkpoint_is_disabled(site: Site) -> None:
    node = site.clone()
    site.start(node)
    pid_file = (node.datadir / "postmaster.pid").read_bytes()
    site.stop(node)
    (node.datadir / "postmaster.pid").write_bytes(pid_file)
    # pg_ctl returns when the PID file is gone, which is before the process has exited.
    wait_until(lambda: not node.is_running(), "the server's exit")
    guard(node)
    assert not node.control_file.exists()


@pytest.mark.parametrize("answer", ["nothing", "a standby"])
def test_crashed_primary_is_kept_out_and_intact_without_a_successor(site: Site, answer: str) -> None:
    node = site.crash_as_primary(site.clone())
    site.stop(site.primary)
    if answer == "a standby":
        (site.primary.datadir / "standby.signal").touch()
        site.start(site.primary)
    with pytest.raises(HashellError):
        guard(node)
    assert node.read_state() == "in production"


def test_crashed_standby_is_recovered(site: Site) -> None:
    node = site.clone()
    site.follow(node)
    site.stop(node, "immediate")
    guard(node)
    assert node.read_state() == "shut down in recovery"


def test_new_running_and_cleanly_stopped_instances_pass_without_a_primary(site: Site) -> None:
    node = site.clone()
    site.stop(site.primary)
    guard(node)
    site.start(node)
    guard(node)
    site.stop(node)
    guard(node)
    assert node.read_state() == "shut down"
