"""No code reads a user's file without the limits on input."""

import ast
from collections import Counter
from pathlib import Path

import pytest

import hashell
from hashell.client.host import all_hosts, this_host
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.limited_reads import read_settings_text

SOURCE = Path(hashell.__file__).parent
#: The modules that read files directly, with their number of reads, by the reason why they may.
READERS = {
    "the shared reader and its input from a pipe": {
        "authoring/input_files.py": 1, "client/secrets/value_reader.py": 1, "system/limited_reads.py": 1,
    },
    "archives, logs and file signatures, read in part or with a limit of their own": {
        "client/sources.py": 3, "deploy/archive/backup.py": 1, "deploy/rolling_upgrade/install_wheel.py": 1,
        "history/archives.py": 4, "history/collector.py": 2, "history/report_layout.py": 1,
    },
    "input from the calling agent or daemon": {
        "agenttools/attrd_updater.py": 1, "agenttools/fence_lease.py": 1, "workloads/paf/failed_stop.py": 1,
    },
    "files that ship with hashell": {
        "buildinfo.py": 1, "demo.py": 3, "deploy/host_setup/system.py": 8, "health/prober.py": 1,
        "ra/bundled_agents.py": 1, "ra/catalogue/__init__.py": 1, "server/console/routes.py": 1,
    },
    "files of the kernel, the distribution or another program": {
        "agenttools/drbd_fence_peer.py": 1, "agenttools/drbd_state.py": 1, "cli.py": 1, "client/user_identity.py": 3,
        "client/voters.py": 1, "deploy/corosync/conf_updates.py": 1, "deploy/host_setup/addresses.py": 1,
        "deploy/host_setup/packages.py": 2, "workloads/paf/instance.py": 3, "system/distribution.py": 1,
        "health/probe_script.py": 2, "ra/exec_errors.py": 1, "ra/lsb.py": 1, "ra/replication_links.py": 2,
        "ra/systemd.py": 1, "ra/systemd_agent_stops.py": 2, "ra/virtual_ip/actions.py": 1,
        "shell/commands/cluster/crash_testing.py": 1, "shell/commands/cluster/install_tools.py": 1,
        "stack/boot_id.py": 2, "system/cloud.py": 1, "stack/embedded/remote_node_launcher.py": 2,
        "stack/fencing_lease/packet_filter.py": 1, "stack/membership/daemon.py": 1,
        "stack/remoted/container_init.py": 1, "stack/supervisor/liveness_checks.py": 2,
        "stack/supervisor/process_cleanup.py": 1, "stack/tickle/sockets.py": 1, "stack/watchdog/device.py": 4,
        "ra/postgresql/postmaster.py": 1, "stack/watchdog/sbd.py": 5, "stack/wire/ipc/service_names.py": 2,
    },
    "an `open` method that opens a socket": {
        "stack/membership/ring_host.py": 1, "stack/wire/ipc/server.py": 1,
    },
    "state that hashell wrote itself": {
        "authoring/metadata_cache.py": 1, "client/on_disk_cib_reader.py": 1, "client/undo/history_file.py": 1,
        "deploy/backups.py": 1, "deploy/cluster_init.py": 1, "deploy/cluster_join.py": 1, "workloads/paf/rebuild.py": 2,
        "deploy/rolling_upgrade/resume_state.py": 1, "ra/daemon_search.py": 2, "ra/orphans.py": 2, "ra/secrets.py": 2,
        "ra/systemd_shutdown_order.py": 2, "ra/tool_wrappers.py": 1, "shell/commands/history/crm_report.py": 2,
        "shell/commands/resource/secret.py": 2, "stack/attrd/daemon.py": 1, "stack/cib/snapshot.py": 1,
        "stack/cib/storage.py": 2, "stack/cib/daemon.py": 1, "stack/embedded/cluster.py": 1,
        "stack/embedded/remote_nodes.py": 1, "stack/fencing_lease/lease_guard.py": 1,
        "stack/membership/state_files.py": 3, "stack/remoted/daemon.py": 1, "stack/schedulerd/saved_inputs.py": 1,
        "stack/stonithd/daemon.py": 2, "stack/supervisor/node_lock.py": 2, "stack/watchdog/self_fencing.py": 1,
        "stack/watchdog/stop_proof.py": 1, "history/fetcher.py": 2,
        "history/report_redaction.py": 2, "tui/cluster_changes/command_runner.py": 1,
        "ra/postgresql/files.py": 2, "stack/lrmd/postgresql_agent.py": 2,
    },
}  # fmt: skip
_WHOLE_FILE = ("read_text", "read_bytes", "FileType", "ZipFile", "iterparse")
_FUNCTIONS = ("etree.parse", "json.load", "tomllib.load", "sys.stdin.read", "sys.stdin.buffer.read")
_OPENERS = ("open", "io.open", "tarfile.open", "gzip.open", "bz2.open", "lzma.open", "codecs.open")


def is_read(call: ast.Call) -> bool:
    """Return whether a call reads a file or standard input, or opens a file for reading."""
    method = call.func.attr if isinstance(call.func, ast.Attribute) else ""
    if method not in (*_WHOLE_FILE, "open", "read", "parse", "load") and getattr(call.func, "id", "") != "open":
        return False
    function = ast.unparse(call.func)
    if method in _WHOLE_FILE or function in _FUNCTIONS or function.endswith("parser.read"):
        return True
    if function not in _OPENERS and method != "open" or any(each.arg == "fileobj" for each in call.keywords):
        return False
    modes = [*call.args[function in _OPENERS :][:1], *(each.value for each in call.keywords if each.arg == "mode")]
    return not modes or isinstance(modes[0], ast.Constant) and str(modes[0].value).startswith("r")


def count_reads(source: str) -> int:
    return sum(isinstance(node, ast.Call) and is_read(node) for node in ast.walk(ast.parse(source)))


def find_readers() -> Counter[str]:
    words = (*_WHOLE_FILE, *_FUNCTIONS, "open(", "parser.read")
    sources = {str(path.relative_to(SOURCE)): path.read_text() for path in SOURCE.rglob("*.py")}
    return +Counter({name: count_reads(text) for name, text in sources.items() if any(w in text for w in words)})


def test_no_code_bypasses_the_shared_reader() -> None:
    allowed = sum(map(Counter, READERS.values()), Counter())
    unlisted = find_readers() - allowed
    assert not unlisted, "use hashell.system.limited_reads, or list the module with its reason"


@pytest.mark.parametrize(("encoding", "newline"), [("utf-8-sig", "\r\n"), ("utf-16", "\n"), ("utf-8", "\r")])
def test_settings_are_read_from_any_editor(tmp_path, encoding, newline) -> None:
    (tmp_path / "config").write_bytes(f"[core]{newline}editor = é{newline}".encode(encoding))
    assert read_settings_text(tmp_path / "config") == "[core]\neditor = é\n"


def test_each_way_to_read_is_recognized() -> None:
    reads = ["p.read_text()", "p.read_bytes()", "open(p)", "open(p, 'rb')", "p.open()", "p.open(mode='r')",
             "etree.parse(p)", "parser.read(p)", "sys.stdin.read()", "tarfile.open(p)"]  # fmt: skip
    others = ["read_text(p)", "open(p, 'w')", "p.open('a')", "LiveCluster.open(source)"]
    assert [count_reads(way) for way in reads + others] == [1] * len(reads) + [0] * len(others)


@pytest.mark.parametrize(
    ("text", "limit"),
    [
        ("a {\n" * 50_000 + "}\n" * 50_000, "32 levels"),
        ("a {\n}\n" * 50_000, "10,000 sections"),
        ("a" * 1_000_000 + " {\n" + "b {\n}\n" * 5000, "1,024 characters"),
    ],
    ids=["nested", "many", "long"],
)
def test_corosync_conf_past_a_limit_is_refused(tmp_path, monkeypatch, text, limit) -> None:
    settings = NodeSettings(corosync_conf=tmp_path / "corosync.conf")
    settings.corosync_conf.write_text(text)
    monkeypatch.setattr("hashell.client.host.NodeSettings", lambda: settings)
    for read in (this_host(settings).conf, lambda: all_hosts({})):
        with pytest.raises(HashellError) as refusal:
            read()
        message = refusal.value.diagnostics[0].text()
        assert str(settings.corosync_conf) in message and limit in message
    # Readers that only look up a value stay within their memory too.
    assert sum(len(section.path) for section in CorosyncText(text).sections()) < 1 << 20
