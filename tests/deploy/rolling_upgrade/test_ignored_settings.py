"""The migration check lists the settings that hashell would ignore, and no others."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import hashell
from hashell.client.host import this_host
from hashell.deploy.rolling_upgrade import ignored_settings
from hashell.deploy.rolling_upgrade.host_facts import gather_facts
from hashell.deploy.rolling_upgrade.ignored_settings import find_in_conf, find_in_files
from hashell.deploy.rolling_upgrade.preflight import check_stack_switch
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER, Services
from hashell.lightclass import replace
from hashell.model.diagnostics import Severity
from hashell.model.options.cluster import PROPERTIES
from tests.deploy.rolling_upgrade.healthy_cluster import CONF, WELL, cib

SOURCE = Path(hashell.__file__).parent
DROP_IN = "/etc/systemd/system/pacemaker.service.d/site.conf"


def read_source(*directories: str, without: tuple[str, ...]) -> str:
    paths = [path for directory in directories for path in (SOURCE / directory).rglob("*.py")]
    return "".join(path.read_text() for path in paths if set(without).isdisjoint(path.relative_to(SOURCE).parts))


@pytest.mark.parametrize("encode", [str, lambda text: "\ufeff" + text.replace("\n", "\r\n")], ids=["plain", "windows"])
@pytest.mark.parametrize(
    ("path", "text", "names"),
    [
        ("/etc/default/pacemaker", "PCMK_novel=1\n  PCMK_fail_fast = 'yes'\n", "PCMK_fail_fast PCMK_novel"),
        ("/etc/sysconfig/pacemaker", "PCMK_node_start_state=standby\nHA_debug=1", "HA_debug PCMK_node_start_state"),
        ("/etc/default/pacemaker", "PCMK_debug=yes\nPCMK_node_action_limit=2\nhttps_proxy=x\n", ""),
        ("/etc/default/pacemaker", '# PCMK_stderr=yes\nVALGRIND_OPTS="-q"\nPCMK_trace_tags=""\n', ""),
        ("/etc/default/pacemaker", 'PCMK_fail_fast=yes\nPCMK_fail_fast="no"\n', ""),
        ("/etc/sysconfig/corosync", 'COROSYNC_INIT_TIMEOUT=60\nCOROSYNC_OPTIONS=""\n', ""),
        ("/etc/default/corosync", "COROSYNC_OPTIONS=-r\nPCMK_debug=yes\n", "COROSYNC_OPTIONS PCMK_debug"),
        ("/etc/default/corosync", 'A=\'x\nHidden==\'\nB="\\"\nHidden=="\nC=\\\nHidden==\n', "A B C"),
        (DROP_IN, "[Unit]\nDescription=x\nAfter=iscsi.service\n[Service]\n;Nice=1\nRestart=\n", "After Restart"),
        (DROP_IN, "[Service]\nEnvironment=A=1 \\\n# key\n  Hidden=2\n", "Environment"),
        ("/etc/systemd/system/pacemaker.service.d/with-hashelld.conf", "[Unit]\nAfter=hashelld.service\n", ""),
    ],
)
def test_only_changed_and_unapplied_settings_are_listed(path: str, text: str, names: str, encode: type[str]) -> None:
    assert find_in_files({path: encode(text)}) == ({path: tuple(names.split())} if names else {})


def test_lines_of_the_packaged_unit_and_lines_copied_to_hashelld_are_not_listed() -> None:
    files = {
        "/usr/lib/systemd/system/corosync.service": "Type=notify\nPrivateTmp=yes\n",
        "/etc/systemd/system/corosync.service": "Type=notify\nPrivateTmp=no\n",
        DROP_IN: "After=iscsi.service\nLimitNOFILE=9000\n",
        "/etc/systemd/system/hashelld.service.d/local.conf": "After=iscsi.service\nLimitNOFILE=100\n",
    }
    assert find_in_files(files) == {"/etc/systemd/system/corosync.service": ("PrivateTmp",), DROP_IN: ("LimitNOFILE",)}


@pytest.mark.parametrize(
    ("key", "value", "is_listed"),
    [
        ("totem.ip_dscp", "ef", True),
        ("totem.token", "5000", False),
        ("totem.tokn", "5000", False),  # the parser reports it
        ("logging.debug", "on", True),
        ("logging.debug", "off", False),
        ("logging.logfile", "/srv/corosync.log", True),
        ("resources.watchdog_device", "/dev/watchdog", True),
        ("resources.watchdog_device", "off", False),
        ("nozzle.name", "tap0", True),
        ("system.state_dir", "/srv", True),
        ("system.sched_rr", "no", False),
        ("quorum.device.net.force_ip_version", "6", True),
        ("quorum.device.heuristics.exec_ping", "/bin/true", False),
        ("uidgid.uid", "nagios", False),
    ],
)
def test_corosync_key_is_listed_unless_applied_or_default(key: str, value: str, is_listed: bool) -> None:
    *sections, name = key.split(".")
    added = "".join(f"{section} {{\n" for section in sections) + f"{name}: {value}\n" + "}\n" * len(sections)
    assert find_in_conf(CONF + added) == [key] * is_listed


def test_check_warns_once_for_equal_hosts_and_prints_no_value(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "my site.conf").write_bytes(b"# \xe4\n[Service]\nEnvironment=TOKEN=hunter2")
    (tmp_path / "empty.conf").touch()
    monkeypatch.setattr(ignored_settings, "FILES", (f"{tmp_path}/*.conf", f"{tmp_path}/missing"))
    monkeypatch.setattr("hashell.deploy.rolling_upgrade.stack_control.query_units", lambda host: Services({}))
    facts = gather_facts(this_host(), [])
    hosts = [replace(WELL, name=name, ignored=facts.ignored) for name in ("node1", "node2")]
    configured = cib('<nvpair id="p" name="cluster-ipc-limit" value="2000"/>')
    configured.root.set("remote-tls-port", "9898")
    conf = CONF + "nozzle {\nname: hunter2\n}\n"

    found = [one for one in check_stack_switch(configured, conf, hosts, HASHELL) if one.severity is not Severity.NOTE]

    names = ("nozzle.name", "cluster-ipc-limit", "remote-tls-port", "Environment")
    for one, name in zip(found, names, strict=True):
        assert one.severity is Severity.WARNING and name in one.text()
    assert all(part in found[-1].text() for part in ("node1", "node2", "my site.conf"))
    assert "hunter2" not in repr([facts, *(one.as_json() for one in found)])
    assert list(check_stack_switch(configured, conf, hosts, PACEMAKER)) == []


def test_applied_variables_are_those_that_the_daemons_read() -> None:
    named = set(re.findall(r'"(PCMK_\w+)"', read_source("stack", without=("remoted", "embedded"))))
    only_written, only_on_remote_nodes = {"PCMK_service"}, {"PCMK_node_start_state"}
    assert named - only_written - only_on_remote_nodes == ignored_settings.APPLIED_VARIABLES


def test_applied_corosync_keys_are_read_by_the_daemons() -> None:
    tables = ("keys.py", "restart_keys.py", "editor.py", "store.py")
    source = read_source("stack/membership", "stack/corosyncconf", "stack/qdevice", without=tables)
    keys = {key for keys in ignored_settings.APPLIED_KEYS.values() for key in keys if not key.endswith("_addr")}
    obsolete, multicast = {"threads", "rrp_mode", "vsftype"}, {"mcastaddr", "broadcast", "ttl"}
    assert keys - set(re.findall(r'[."](\w+)"', source)) == obsolete | multicast | {"cluster_uuid", "crypto_model"}


def test_unused_options_are_those_that_no_daemon_reads() -> None:
    source = read_source("stack", "model", without=("options",))
    unread = {name for name in PROPERTIES if f'"{name}"' not in source}
    computed = {name for name in unread if re.fullmatch(r"pe-\w+-series-max|node-health-\w+", name)}
    assert unread - computed == set(ignored_settings.UNUSED_OPTIONS)
