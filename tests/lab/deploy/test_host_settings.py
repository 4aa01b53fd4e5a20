"""A packaged cluster under a site's own settings: needrestart, PCMK_* variables, and systemd's limit on reloads."""

import re

import pytest

from tests.lab.databases.cluster import Cluster
from tests.lab.harness.health import read_checks
from tests.lab.harness.packaged import build_image
from tests.lab.harness.web_service import NGINX
from tests.lab.harness.website import main_process, run

REPLACE_LIBC = "f=$(realpath /usr/lib/*/libc.so.6); cp -p $f $f.new; mv $f.new $f"
LOG = "/var/log/hashell/hashell.log"


@pytest.fixture(scope="module")
def cluster(lab):
    with Cluster.start(2, build_image("nginx-light", ("hashell", "hashelld", "needrestart")), 10_000) as started:
        for host in started.hosts:
            host.write("/etc/nginx/nginx.conf", NGINX % host.name)
            host.run("systemctl", "disable", "--now", "nginx", check=True)
        first = started.hosts[0]
        first.write("/root/web.crm", "primitive web systemd:nginx op monitor interval=10s\nlocation home web 99: node1")
        run(first, "-w", "configure", "load", "update", "/root/web.crm")
        yield started


def test_library_update_restarts_nothing_until_the_advised_command_runs(cluster):
    host = cluster.hosts[0]
    # In an overlay file system, only a file of the upper layer shows as deleted.
    host.run("sh", "-ec", REPLACE_LIBC, check=True)
    run(host, "cluster", "upgrade", "-y", "--run", "true", host.name)
    host.run("systemctl", "restart", "ssh", check=True)
    assert not read_checks(host, "libraries")
    before = {unit: main_process(host, unit) for unit in ("hashelld", "nginx", "ssh")}

    host.run("sh", "-ec", REPLACE_LIBC, check=True)
    report = host.run("needrestart", "-l", "-r", "a", timeout=300, check=True)
    print(report.stdout, report.stderr)
    assert [unit for unit, pid in before.items() if main_process(host, unit) != pid] == ["ssh"]
    (note,) = read_checks(cluster.hosts[1], "libraries")
    print(note)
    assert (note.state, note.node) == ("note", host.name)
    assert all(name in note.message for name in ("libc.so.6", "hashelld", "nginx"))

    run(host, *note.command.removeprefix("hashell ").split(), "-y")
    assert not read_checks(host, "libraries") and not cluster.list_fenced()


def test_pacemakers_settings_take_effect_at_the_start(cluster):
    host = cluster.hosts[1]
    assert "DEBUG" not in host.read(LOG)
    host.write("/etc/default/pacemaker", 'PCMK_debug="pacemaker-controld"\nPCMK_node_action_limit=1\n')
    host.run("systemctl", "restart", "hashelld", timeout=180, check=True)
    run(host, "cluster", "wait_for_startup", "120")
    log = host.read(LOG)
    assert set(re.findall(r"(\w+)\[\d+\] DEBUG", log)) == {"crmd"}
    assert "up to 1 operations" in log


def test_service_restarts_although_systemd_refuses_to_reload(cluster):
    host = cluster.hosts[0]
    host.write("/etc/systemd/system.conf.d/limit.conf", "[Manager]\nReloadLimitIntervalSec=1h\nReloadLimitBurst=1\n")
    assert any(host.run("systemctl", "daemon-reload").returncode for _ in range(4))
    before = main_process(host, "nginx")
    run(host, "-w", "resource", "restart", "web")
    assert main_process(host, "nginx") not in ("0", before)
    assert "fail-count" not in run(host, "status", "full")
