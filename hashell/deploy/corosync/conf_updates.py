"""Changes to corosync.conf: validated first, then written to all hosts or to none."""

from __future__ import annotations

import difflib
import os
import shlex
import time
from collections.abc import Callable, Collection, Sequence
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_or_first, map_hosts
from hashell.client.sources import is_running
from hashell.deploy.corosync.authkey import check_no_rotation, locate_key
from hashell.deploy.corosync.conf_validation import (
    addresses_in,
    check_agreement,
    check_machines,
    conf_warnings,
    hosts_in_conf,
    runs_bundled,
    validate_conf,
)
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.progress_events import ProgressCallback, mark_changed, warn
from hashell.deploy.setup_options import check_name
from hashell.deploy.setup_plan import Plan, Step, note_step
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import encode_text
from hashell.model.text.suspicious_characters import check_lines
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.line_syntax import decode_conf, is_portable
from hashell.stack.corosyncconf.restart_keys import RestartKeys, find_restart_keys
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText, parse_configured_cluster
from hashell.stack.supervisor.startup_checks import corosync_pid, running_pid

# Reloads corosync.conf under either hashell or Corosync.
_RELOAD = "if command -v hashell >/dev/null; then {}hashell corosync reload; else corosync-cfgtool -R; fi"
#: Tells `corosync reload` that a procedure has judged the timeouts. Unlike an option, any release tolerates it.
TIMING_JUDGED = "HASHELL_TIMING_JUDGED"


def check_writable(settings: NodeSettings) -> None:
    """Raise HashellError if the user cannot write to the Corosync configuration directory."""
    folder = settings.corosync_conf.parent
    if not os.access(folder if folder.exists() else folder.parent, os.W_OK):
        raise failed(
            f"{folder} cannot be written",
            "run as root; or start a local test cluster, which needs no root: cluster start --embedded 3",
            reason="permission-denied",
        )


def read_cluster_conf(host: Host) -> CorosyncText | None:
    """Return the host's corosync.conf if it defines a cluster. Raises HashellError if the host is unreachable."""
    said = host.run(f"cat -- {shlex.quote(str(host.settings.corosync_conf))}").stdout
    return parse_configured_cluster(decode_conf(said))


def find_cluster_conf(host: Host) -> CorosyncText | None:
    """Return the host's corosync.conf if the host is reachable and the file defines a cluster."""
    try:
        return read_cluster_conf(host)
    except HashellError:
        return None


def validate_for_hosts(
    progress: ProgressCallback, hosts: Sequence[Host], own: Host, text: str, where: str = "", before: str = ""
) -> str:
    """Check that a new corosync.conf is usable on every host that it names, and return it unchanged.

    `before` is the text of the file being replaced. Raises HashellError.
    """
    old = set(before.split("\n"))
    new_lines = "\n".join("" if line in old else line for line in text.split("\n"))
    if suspect := next(check_lines(new_lines, where or "the new corosync.conf"), None):
        raise HashellError(suspect)
    validate_conf(text, where or "the new corosync.conf", bundled=runs_bundled(own.settings))
    check_machines(progress, text, hosts_in_conf(text, hosts), addresses_in(before))
    return text


def activation_hint(text: str, before: str) -> str:
    """Return a hint on how to apply a corosync.conf change: reload or restart."""
    return restart_hint(find_restart_keys(before, text)) or "`corosync reload` applies it"


def restart_hint(waiting: RestartKeys) -> str:
    """Return a hint on the restart needed for settings that a reload does not apply, or ''."""
    if waiting.together:
        return (
            f"changing {' and '.join(waiting.together)} requires a restart, and nodes with different values cannot "
            "communicate. Stop all nodes together, services included: `cluster stop --all`, then `cluster start "
            "--all`"
        )
    if waiting.singly:
        return f"changing {' and '.join(waiting.singly)} requires a restart: `cluster restart NODE`, one by one"
    return ""


def plan_change(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    own: Host,
    work: Callable[[CorosyncEditor], object],
    endings: Sequence[Step] = (),
    *,
    everywhere: bool = False,
) -> Plan:
    """Return the plan that edits corosync.conf with the `work` function.

    Only the local file is written, unless `everywhere` is set or the cluster is embedded. `endings` are steps to run
    afterwards to activate the change, such as a reload. Raises HashellError if the edited file is invalid.
    """
    for host in hosts if everywhere else []:
        host.run("true")
    text = CorosyncEditor(own.conf())
    before = str(text)
    work(text)
    new = str(text)
    # An interrupted cluster-wide change may have reached only this host.
    if new == before and all(text_for(host.conf(), host, own) == new for host in (hosts if everywhere else [])):
        return Plan([], [], endings=[note_step("corosync.conf is already up to date"), *endings])
    validate_for_hosts(progress, hosts, own, new, before=before)
    for doubt in conf_warnings(new, before):
        progress(doubt)
    targets = hosts if own.settings.embedded or everywhere else [own]
    further = "" if len(targets) > 1 else "`corosync push` copies it to the other nodes; "
    then = "" if everywhere else f"; {further}{activation_hint(new, before)}"
    changed = note_step(f"changed on {', '.join(host.name for host in targets)}{then}")
    copy = plan_copy(new, own, targets)
    return replace(copy, endings=[changed, *endings], difference=_difference(before, new), confs=(new, before))


def _difference(before: str, text: str) -> list[str]:
    found = difflib.unified_diff(before.splitlines(), text.splitlines(), lineterm="", n=0)
    return [line for line in list(found)[2:] if not line.startswith("@@")]


def plan_live_change(
    progress: ProgressCallback,
    running: LocalCluster,
    hosts: Sequence[Host],
    own: Host,
    work: Callable[[CorosyncEditor], object],
) -> Plan:
    """Return the plan that edits the file on all hosts and reloads a running cluster. Raises HashellError."""
    return plan_change(
        progress, hosts, own, work, [_reload(running)] if is_running(own.settings) else [], everywhere=True
    )


def plan_name(progress: ProgressCallback, running: LocalCluster, hosts: Sequence[Host], own: Host, name: str) -> Plan:
    """Return the plan that renames the cluster in corosync.conf and the CIB. Raises HashellError."""
    check_name(name)
    statement = f"property cluster-name={name}\n"
    running.review(statement)  # rules can depend on #cluster-name, and on #site-name, which defaults to it
    endings = [
        Step(f"set the property cluster-name={name}", lambda _: running.configure(statement), idempotent=True),
        _reload(running),
        note_step(f"the cluster is named {name}; the membership layer uses the new name after its next start"),
    ]
    return plan_change(
        progress, hosts, own, lambda text: text.set("totem.cluster_name", name), endings, everywhere=True
    )


def _reload(running: LocalCluster) -> Step:
    return Step("reload corosync.conf", lambda _: running.reload_ring(), idempotent=True)


def check_current(text: str, origin: str, targets: Sequence[Host], leaving: Collection[str] = ()) -> None:
    """Raise HashellError if a corosync.conf about to be copied to other hosts has an outdated node list.

    origin: the node that the file comes from. leaving: nodes that it omits deliberately.
    """
    names = CorosyncText(text).names()
    others = [host for host in targets if host.name != origin and not host.settings.embedded]
    for host, theirs in zip(others, map_hosts(others, read_cluster_conf)):
        if theirs is None:
            continue
        if origin in names and origin not in theirs.names():
            raise failed(
                f"{host.name} is in cluster {theirs.cluster} (nodes: {' '.join(theirs.names())}), "
                f"but {origin} is not in that cluster: "
                f"refusing to copy files from {origin}",
                f"if {origin} was removed, run the command on a node of that cluster; if {host.name} has left: "
                f"cluster remove {host.name}",
                reason="different-cluster",
            )
        if lost := [name for name in theirs.names() if name not in (*names, *leaving)]:
            raise failed(
                f"corosync.conf of {origin} lacks nodes that are in the node list of {host.name}: {' '.join(lost)}",
                f"to keep those nodes, run on {origin}: corosync pull {host.name}; to remove them, "
                f"run on {host.name}: cluster remove {' '.join(lost)}; "
                "to overwrite the node list anyway: hashell -F corosync push",
                reason="corosync-config-outdated",
            )


def check_one_cluster(hosts: Sequence[Host]) -> None:
    """Raise HashellError unless all hosts are reachable and agree with this host's node list."""
    own = local_or_first(hosts)
    check_current(own.conf(), own.name, hosts)


def plan_copy(text: str, own: Host, targets: Sequence[Host], *, force: bool = False) -> Plan:
    """Return the plan that copies corosync.conf to the target hosts, all or nothing. Raises HashellError."""
    return Plan(targets if len(targets) > 1 else [], [write_step(text, own, targets, force=force)])


def write_step(
    text: str, own: Host, targets: Sequence[Host], leaving: Collection[str] = (), *, force: bool = False
) -> Step:
    """Return the plan step that writes corosync.conf to the target hosts.

    Raises HashellError if the file's node list is outdated, unless `force` is set.
    """
    if not force:
        check_current(text, own.name, targets, leaving)

    def do(progress: ProgressCallback) -> None:
        for host in targets:
            if host.update(host.settings.corosync_conf, encode_text(text_for(text, own, host))):
                mark_changed(progress)

    return Step(
        f"write {own.settings.corosync_conf} on {', '.join(host.name for host in targets)}", do, idempotent=True
    )


def text_for(text: str, origin: Host, host: Host) -> str:
    """Return the text of one node's corosync.conf, adapted for use on another node.

    Each embedded node has its own log directory, so that path is replaced. For regular nodes, the text is returned
    unchanged.
    """
    if host.settings.embedded:
        return text.replace(str(origin.settings.log_dir), str(host.settings.log_dir))
    return text


def check_encoding(host: Host, data: bytes) -> None:
    """Raise HashellError if the host runs Corosync and its corosync.conf is in a form that only hashell reads."""
    if not is_portable(data) and not runs_bundled(host.settings):
        raise failed(
            f"{host.name}: Corosync cannot read corosync.conf: it has a byte order mark, UTF-16, CR line ends or "
            "no-break spaces",
            "`corosync edit` on that node rewrites it as plain text",
            reason="invalid-file",
        )


def check_files(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    known: Collection[tuple[str, str]] = (),
    ring: Sequence[Host] | None = None,
    *,
    is_reload: bool = False,
) -> None:
    """Raise HashellError if the hosts' current corosync.conf files or keys would make a start or reload fail.

    One such error is that a host does not have the IP address configured for it. `known` lists the (node, address)
    pairs that the cluster already uses. For those pairs, a missing address causes only a warning.

    The files are also compared with each other. `ring` lists the nodes that must communicate afterwards, by default
    `hosts`. It may include others, whose files are only compared.
    """
    ring = hosts if ring is None else ring
    if ring and not is_reload:
        check_no_rotation(hosts)
    files: list[tuple[Host, str]] = []
    for host in hosts:
        try:
            data = host.read(host.settings.corosync_conf)
        except HashellError as error:
            warn(progress, f"{error.diagnostics[0].text()}; that node's corosync.conf and key were not checked")
            continue
        check_encoding(host, data)
        text = decode_conf(data)
        validate_conf(text, f"{host.name}: corosync.conf", bundled=runs_bundled(host.settings))
        check_machines(progress, text, [host], known)
        files.append((host, text))
    peers = [host for host in ring if host not in hosts]
    files += [(host, text) for host, text in zip(peers, map_hosts(peers, _read_valid_conf)) if text]
    check_agreement(progress, files, [host.name for host in ring])
    unchecked = sorted({host.name for host in ring} - {host.name for host, _ in files})
    if is_reload and unchecked and any(host.local and _has_new_key(host, text) for host, text in files):
        raise failed(
            f"the key has changed since this node started, and cannot be compared with that of {' '.join(unchecked)}",
            "repair the ssh access; or, if you have verified that all nodes have this key: hashell -F corosync reload",
            reason="host-unreachable",
        )


def _has_new_key(here: Host, text: str) -> bool:
    """Return whether the local key file was written after the node's daemons started."""
    conf, pid = CorosyncText(text), corosync_pid(here.settings) or running_pid(here.settings)
    try:
        ticks = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19])
        age = time.time() - locate_key(here.settings, conf).stat().st_ctime
    except OSError:
        return False
    return not conf.is_open() and age < time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")


def compare_files(progress: ProgressCallback, hosts: Sequence[Host], ring: Collection[str] | None = None) -> None:
    """Raise HashellError if a node that starts with the files on one of these hosts could not join the others.

    The settings are compared among the nodes named in `ring`, by default all. Unreachable hosts are skipped.
    """
    check_no_rotation(hosts)
    files = [(host, text) for host, text in zip(hosts, map_hosts(hosts, _read_valid_conf)) if text]
    check_agreement(progress, files, [host.name for host in hosts] if ring is None else ring)


def _read_valid_conf(host: Host) -> str:
    """Return a host's corosync.conf, or "" if the host is unreachable or the file is unreadable or invalid."""
    try:
        return validate_conf(host.conf())
    except HashellError:
        return ""


def reload(host: Host, *, checks_timing: bool = False) -> None:
    """Reload corosync.conf on `host`, with `checks_timing` only if no timeout becomes unsafe. Raises HashellError."""
    result = host.run(_RELOAD.format("" if checks_timing else f"{TIMING_JUDGED}=1 "))
    if result.returncode:
        raise failed(
            f"{host.name}: cannot reload corosync.conf: {last_line(result.stderr)}",
            "fix the cause, run `corosync reload` on that node, then repeat the command",
            reason="corosync-config-rejected",
        )
