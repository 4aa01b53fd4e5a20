"""`cluster restore`: the plans that put a backup's files onto a running cluster, or rebuild a stopped or lost one."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.host import Host, Permissions, find_local_name, last_line, local_or_first, map_hosts
from hashell.client.ssh import USERS_FILE, SshUsers, decode_users, read_users
from hashell.deploy.archive.backup import Backup, unify
from hashell.deploy.backups import archive_cib_directory
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.conf_validation import addresses_in, check_machines
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.packages import format_install_on
from hashell.deploy.host_setup.system import prepare
from hashell.deploy.inventory import Inventory, Kind
from hashell.deploy.node_files import NodeFile, plan_files, read_files
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.sbd.host_operations import disable_if_unconfigured, is_in_use
from hashell.deploy.setup_plan import Plan, Step
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.model.text.xml_format import parse, pretty
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

#: Older versions of these files would cut running nodes off from each other, their peers or their disks.
_IN_USE = (Kind.MEMBERSHIP, Kind.SBD, Kind.PEER_KEYS)


def locate_rebuild_marker(settings: NodeSettings) -> Path:
    """Return the path of the file that exists until a rebuild has started all nodes."""
    return settings.state_dir / "restore-unfinished"


def is_rebuild_unfinished(backup: Backup, here: Host) -> bool:
    """Return whether a rebuild from this backup was interrupted on the local host."""
    return (here.read_optional(locate_rebuild_marker(here.settings)) or b"").startswith(backup.created.encode())


def list_hosts(backup: Backup, settings: NodeSettings) -> list[Host]:
    """Return the hosts of the backup's nodes. Raises HashellError unless the local host is one of them."""
    names, local = backup.names, find_local_name(str(backup.conf))
    if not local:
        raise failed(
            f"the backup is of another cluster: this host is not one of its nodes ({' '.join(names)})",
            "run the command on a host with one of these names or addresses; nothing was changed",
            reason="different-cluster",
        )
    users = _find_users(backup)
    return [
        Host(name, settings, local=listed == local, user=users.find(listed), address=listed if listed != name else "")
        for listed, name in names.items()
    ]


def _find_users(backup: Backup) -> SshUsers:
    """Return the SSH users that are stored on this host, or else those in the backup. Raises HashellError."""
    saved = (file.data for files in backup.files.values() for file in files if file.path == USERS_FILE)
    return read_users() or decode_users(next(saved, b""), f"{USERS_FILE} in the backup")


def check_same_cluster(backup: Backup, host: str, conf: CorosyncText, *, force: bool = False) -> None:
    """Raise HashellError unless a host's corosync.conf has the backup's cluster name and one of its addresses.

    The name alone would not do, because many clusters keep the default. `force` accepts other addresses.
    """
    saved, names = addresses_in(str(backup.conf)), backup.names
    saved |= {(names.get(listed, listed), address) for listed, address in saved}  # names may have been added since
    is_related = force or addresses_in(str(conf)) & saved
    if conf.cluster != backup.conf.cluster or not is_related:
        raise failed(
            f"the backup is of another cluster: {_describe(backup.conf)}, but {host} is in {_describe(conf)}",
            "use a backup of this cluster; nothing was changed",
            reason="different-cluster",
        )


def _describe(conf: CorosyncText) -> str:
    nodes = next(iter(conf.links().values()), {})
    return f"{conf.cluster} ({' '.join(f'{name}={address}' for name, address in nodes.items())})"


def plan_running(progress: ProgressCallback, backup: Backup, hosts: Sequence[Host]) -> Plan:
    """Return the plan that restores secrets, agents and settings on a running cluster. Raises HashellError."""
    own = local_or_first(hosts)
    conf_updates.check_one_cluster(hosts)
    inventory = Inventory(own.settings, backup.conf, backup.cib)
    present = _list_present(inventory, hosts, (Kind.PEER_KEYS, Kind.TOKENS))
    kept = [Kind.MEMBERSHIP, Kind.SBD, Kind.SSH_USERS, *present]
    in_use = [file for file in backup.files_for(own.name) if inventory.classify(file.path) in {*kept} & {*_IN_USE}]
    now = read_files(own, [file.path for file in in_use])
    if changed := [str(file.path) for file in in_use if file.path not in now or now[file.path].data != file.data]:
        note(progress, f"not restored, because the running cluster depends on their current state: {' '.join(changed)}")
    _report_tokens(progress, backup, inventory, kept)
    steps = map_hosts(hosts, lambda host: plan_files(host, _select(backup, host, inventory, kept)))
    return Plan([], [step for own_steps in steps for step in own_steps], _title(backup))


def _title(backup: Backup) -> str:
    return f"restore cluster {backup.conf.cluster} from its backup of {backup.created}:"


def _list_present(inventory: Inventory, hosts: Sequence[Host], kinds: Collection[Kind]) -> list[Kind]:
    """Return the kinds of which any host has a file."""
    found = map_hosts(hosts, partial(inventory.collect, kinds=kinds))
    return [kind for kind in kinds if any(inventory.classify(file.path) is kind for files in found for file in files)]


def _select(backup: Backup, host: Host, inventory: Inventory, kept: Collection[Kind]) -> list[NodeFile]:
    return [file for file in backup.files_for(host.name) if inventory.classify(file.path) not in kept]


def _report_tokens(progress: ProgressCallback, backup: Backup, inventory: Inventory, kept: Collection[Kind]) -> None:
    if not any(inventory.classify(file.path) is Kind.TOKENS for files in backup.files.values() for file in files):
        return
    if Kind.TOKENS in kept:
        note(progress, "the current access tokens are kept, so that no revoked token works again")
    else:
        message = "the access tokens of the backup are restored, including any that were revoked since"
        warn(progress, message, "check them afterwards: hashell serve token list")


def check_hosts(progress: ProgressCallback, backup: Backup, hosts: Sequence[Host], *, force: bool) -> None:
    """Raise HashellError unless the hosts can become the backup's nodes.

    `force` accepts that nodes which joined after the backup drop out of the cluster.
    """
    known = {*backup.names, *backup.names.values()}
    map_hosts(hosts, partial(_check_host, backup))
    for host, conf in zip(hosts, map_hosts(hosts, conf_updates.read_cluster_conf)):
        if conf is not None:
            check_same_cluster(backup, host.name, conf)
        if conf is not None and not force and (newer := [n for n in conf.names() if n not in known]):
            raise failed(
                f"the backup lacks {' '.join(newer)}, which would no longer be in the cluster",
                "start the cluster and restore then, which keeps all nodes; or switch those off, "
                "and run: hashell -F cluster restore FILE",
                reason="corosync-config-outdated",
            )
    try:
        check_machines(progress, str(backup.conf), hosts)
    except HashellError as error:
        # The keys are about to be replaced.
        if faults := [one for one in error.diagnostics if not one.stable_reason().startswith("secret-")]:
            raise HashellError(*faults) from None


def _check_host(backup: Backup, host: Host) -> None:
    """Raise HashellError if a host would start as another node, or lacks the sbd that its node needs."""
    if host.address and (actual := last_line(host.run("uname -n").stdout, "")).lower() != host.name.lower():
        raise failed(
            f"{host.address} has the host name {actual}, but is node {host.name} in the backup, "
            "whose corosync.conf has no node names",
            f"on that host: hostnamectl set-hostname {host.name}; nothing was changed",
            reason="different-cluster",
        )
    if backup.uses_sbd(host.name) and host.run("systemctl cat sbd.service").returncode:
        raise failed(
            f"{host.name}: the cluster uses sbd, which is not installed",
            f"on that host: {format_install_on(host, 'sbd')}; nothing was changed",
            reason="not-installed",
        )


def read_stored_cibs(hosts: Sequence[Host], backup: Backup) -> list[etree._Element | None]:
    """Return the CIB that each host has stored for the backup's cluster, or None. Raises HashellError."""

    def read(host: Host) -> etree._Element | None:
        try:
            cib = parse(host.read_optional(host.settings.cib_dir / "cib.xml") or b"")
        except (ValueError, etree.XMLSyntaxError):
            return None  # a lost or damaged CIB is a reason for the restore
        return cib if CibQuery(cib).options().get("cluster-name") in (None, backup.conf.cluster) else None

    return map_hosts(hosts, read)


def plan_rebuild(progress: ProgressCallback, backup: Backup, hosts: Sequence[Host], stopped: Sequence[Host]) -> Plan:
    """Return the plan that writes all files and the CIB on the stopped hosts. Raises HashellError.

    The other hosts were started by an interrupted restore, and so have their files already.
    """
    own = local_or_first(hosts)
    saved = backup.files
    backup = unify(backup, own.settings)
    if odd := [node for node, files in saved.items() if list(files) != backup.files[node]]:
        note(progress, f"the backup has a differing key or corosync.conf for {' '.join(odd)}; all nodes get the same")
    inventory = Inventory(own.settings, backup.conf, backup.cib)
    # An interrupted restore may have written the tokens on some hosts only.
    path, with_tokens = locate_rebuild_marker(own.settings), f"{backup.created} with tokens".encode()
    kept = [] if own.read_optional(path) == with_tokens else _list_present(inventory, hosts, [Kind.TOKENS])
    _report_tokens(progress, backup, inventory, kept)
    marker = NodeFile(path, backup.created.encode() if kept else with_tokens, Permissions(0o600))
    steps = [Step("", step.do, step.undo) for step in plan_files(own, [marker])]
    if len(hosts) > 1 or read_users():
        kept.append(Kind.SSH_USERS)  # the key exchange stores them
    for host in stopped:
        steps += [
            *plan_files(host, _select(backup, host, inventory, kept)),
            Step(f"set aside any CIB on {host.name}, and write that of the backup", partial(_write_cib, backup, host)),
            _plan_sbd(backup, host),
        ]
    steps.append(Step("", lambda tell: conf_updates.check_files(tell, hosts)))
    names, others = [host.listed_name for host in hosts], [host for host in hosts if not host.local]
    preparations = [Step("", partial(prepare, host=host)) for host in stopped]
    if others:

        def exchange(tell: ProgressCallback) -> None:
            users = _find_users(backup) or ssh_keys.choose_users(others)
            ssh_keys.exchange(tell, names, others[0], others, own=own.listed_name, users=users)

        preparations.append(Step(ssh_keys.describe_exchange(", ".join(names), _find_users(backup)), exchange))
    return Plan(stopped, steps, _title(backup), preparations, new=stopped)


def _write_cib(backup: Backup, host: Host, _progress: ProgressCallback) -> None:
    settings = host.settings
    owner = f"{settings.user}:{settings.group}" if settings.user else ""
    archive_cib_directory(host)
    host.remove(settings.rotation_marker)  # all nodes now start with the backup's key
    text, directory = pretty(backup.cib).encode(), {settings.cib_dir: Permissions(0o750, owner)}
    host.write(settings.cib_dir / "cib.xml", text, 0o600, owner=owner, parents=directory)


def _plan_sbd(backup: Backup, host: Host) -> Step:
    if not backup.uses_sbd(host.name):
        return Step("", partial(disable_if_unconfigured, host=host))
    undo = None if is_in_use(host) else partial(host.run, "systemctl disable sbd.service")
    return Step(f"enable sbd on {host.name}", partial(_enable_sbd, host), undo)


def _enable_sbd(host: Host, _progress: ProgressCallback) -> None:
    result = host.run("systemctl restart systemd-modules-load; systemctl daemon-reload && systemctl enable sbd.service")
    if result.returncode:
        raise failed(
            f"{host.name}: systemctl enable sbd: {last_line(result.stderr)}",
            "check on that host: journalctl; then repeat the command",
            reason="systemctl-failed",
        )
