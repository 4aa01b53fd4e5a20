"""Handlers of `cluster init`, `join`, `replace`, `remove`, `rename`, `rotate-key` and `ssh-user`, and their options."""

from __future__ import annotations

import os
from collections.abc import Collection
from contextlib import suppress
from copy import deepcopy
from functools import partial
from typing import cast

from lxml import etree

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, all_hosts, chosen_hosts, in_cluster, local_hostname, map_hosts, this_host
from hashell.client.sources import LiveSource
from hashell.client.ssh import Login, parse_users, read_users
from hashell.deploy import cluster_init, cluster_join, node_removal, node_replacement, prerequisites, setup_stages
from hashell.deploy.cluster_init import Survey
from hashell.deploy.corosync import conf_updates, key_rotation, quorum_device
from hashell.deploy.growth import Growth, survey_growth
from hashell.deploy.host_setup import packages, ssh_keys
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.node_control import has_daemons, is_cluster_running
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.rolling_upgrade import version_skew
from hashell.deploy.sbd import setup as sbdsetup
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.deploy.setup_options import TRANSPORTS, Options
from hashell.deploy.setup_plan import execute_plan
from hashell.grammar.checks.fence_race import RACE
from hashell.grammar.edit.node_references import find_exclusive_references
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.release import VERSION
from hashell.operations.configuration_risks import find_configuration_risks
from hashell.settings import NodeSettings
from hashell.shell.command_options import Arguments
from hashell.shell.command_table import load_handler
from hashell.shell.commands import corosync
from hashell.shell.commands.cluster import corosync_conf, lifecycle, sbd
from hashell.shell.commands.cluster.node_equipment import warn_if_unequipped, warn_of_counts
from hashell.shell.commands.cluster.outages import confirm_removal
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.status.dashboard.board_builder import build_board
from hashell.status.membership.queries import read_members

# The stages that can be run individually. By default, all necessary stages run.
STAGES = {
    "init": ("ssh", "firewalld", "csync2", "corosync", "sbd", "cluster", "admin", "qdevice"),
    "join": ("ssh", "firewalld", "csync2", "ssh_merge", "cluster"),
}
_USAGE = {
    "init": "init [ssh|firewalld|corosync|sbd|cluster|admin|qdevice] [-y] [-q] [-n NAME] [-i ADDRESS|INTERFACE]… "
    "[-I] [-t knet|udpu] [-A IP] [-N HOST]… [--voter HOST]… [--install] [--qnetd-hostname HOST] [-s DEVICE]… "
    "[-w WATCHDOG]",
    "join": "join [ssh|firewalld|ssh_merge|cluster] -c HOST [-y] [-q] [-n NAME] [-i ADDRESS|INTERFACE]… [--voter] "
    "[--install]",
}
#: The field of `Options` that each option with a value sets.
_FIELDS = {
    "--name": "name",
    "--transport": "transport",
    "--admin-ip": "admin",
    "--cluster-node": "contact",
    "--node": "hosts",
    "--interface": "addresses",
    "--sbd-device": "disks",
    "--watchdog": "watchdog",
    "--qnetd-hostname": "device.host",
    "--qdevice-port": "device.port",
    "--qdevice-algo": "device.algorithm",
    "--qdevice-tie-breaker": "device.tie_breaker",
    "--qdevice-tls": "device.tls",
    "--qdevice-heuristics": "heuristics.commands",
    "--qdevice-heuristics-mode": "heuristics.mode",
}
_DISK = "make the file system first, then define its resources in configure"
# Unsupported options and stages of crmsh, with the error and the alternative.
_REFUSED = {
    "--enable-sbd": (
        "diskless fencing needs no sbd: enable hashell's own watchdog fencing once the cluster runs",
        "configure property stonith-enabled=true stonith-watchdog-timeout=10s; or share a disk: -s DEVICE",
    ),
    "--ocfs2-device ocfs2": ("OCFS2 is not set up by hashell", _DISK),
    "--gfs2-device gfs2": ("GFS2 is not set up by hashell", _DISK),
    "--multi-heartbeats": ("to get a second link, give its address", "one per link: -i ADDRESS -i ADDRESS"),
}


def read_options(session: Session, words: Arguments, command: str) -> Options:
    """Return the options of `init` or `join`, with those of the session. Raises HashellError."""
    options = parse_options(words, command)
    # A password login would authorize a key.
    options.terminal = session.terminal and not (session.options.decline or session.options.dry_run)
    options.trusts_key = partial(_ask_about_key, session) if options.terminal else None
    options.force = session.options.force
    options.accepts_timing = Hazard.UNSAFE_TIMING in session.accepted
    options.expects_fencing = session.expects_fencing
    return options


def _ask_about_key(session: Session, name: str, fingerprints: str) -> bool:
    """Ask whether to trust the new SSH keys of a node that may have been reinstalled. -y and -F are no answer."""
    with suppress(HashellError, EOFError):
        if SessionCluster(session).node_state(name) in ("offline", "UNCLEAN", "unknown"):
            question = f"{name} has new SSH keys: {fingerprints}. Trust them, because it was reinstalled (y/n)? "
            return session.answer(question, ("yes", "no")) == "yes"
    return False


# -- a new cluster -----------------------------------------------------------------------------------------------


def init(session: Session, words: Arguments) -> ExitCode:
    """Create a cluster from this host and the hosts given with -N."""
    if words.has("--embedded") or words.has("--remotes"):
        if not words.has("--embedded") or dict(words.options).keys() - {"--embedded", "--remotes", "--yes"}:
            raise usage_error("cluster", _USAGE["init"], "an embedded cluster takes only --embedded [N] [--remotes N]")
        return lifecycle.start(session, words)
    options = read_options(session, words, "init")
    lifecycle.refuse_on_remote_node(session, "cluster remove-remote NODE")
    if options.stage not in ("", "corosync"):
        return _run_init_stage(session, options)
    path = NodeSettings().corosync_conf
    old = cluster_init.read_existing_cluster()
    is_kept = old is not None and cluster_init.may_grow(old, options) and is_cluster_running(NodeSettings())
    if old is not None and not (
        is_kept or options.yes or session.ask(f"{path} exists: create a new cluster and keep a backup of the old file")
    ):
        raise failed(
            f"{path} exists, so this host is in a cluster already",
            "`cluster init -y` creates a new cluster and keeps the old file; `cluster start` starts the existing one",
            reason="already-in-cluster",
        )
    if options.stage and old is not None and cluster_init.is_already_created(old, options):
        return _resume_existing(session, options)
    survey = prerequisites.survey_new_cluster(session.tell, options)
    if survey.existing:
        return _grow(session, options, survey_growth(session.tell, options, survey, read_node_state))
    session.tell(*survey.warnings)
    prerequisites.refuse(survey.problems)
    # -y and -F do not accept the offer of a second link, because scripts use them.
    may_ask = session.is_typed and not (options.yes or session.has_agreed or session.options.decline)
    if survey.warnings and may_ask:
        session.confirm("Create the cluster despite these warnings")
    if options.install:
        packages.install_missing(session.tell, [*survey.hosts.values()], "hashelld")
    return _create(session, options, survey, may_ask=may_ask)


def _create(session: Session, options: Options, survey: Survey, *, may_ask: bool) -> ExitCode:
    """Create a cluster on hosts that meet the prerequisites, or continue an interrupted creation."""
    others = [*survey.hosts.values()][1:]
    text = survey.unfinished
    if text is None:
        text = cluster_init.new_conf(session.tell, options, survey)
        if may_ask or not options.quiet:
            text = cluster_init.offer_second_link(session.tell, text, others, session.ask if may_ask else None)
        lifecycle.forget_changes(NodeSettings())
    else:
        session.note(f"continuing the interrupted creation of cluster {text.cluster}")
    disks = _disks(session, options, [*survey.nodes.values()], text.compute_token()) if options.disks else None
    plan = cluster_init.plan(SessionCluster(session), options, text, others, disks)
    return execute_plan(plan if survey.unfinished is None else cluster_init.drop_rollback(plan), session.tell)


def _grow(session: Session, options: Options, growth: Growth) -> ExitCode:
    """Add the named hosts that an existing cluster lacks, after the script's wizards have prepared them."""
    session.tell(*growth.warnings)
    prerequisites.refuse(growth.problems)
    if not growth.newcomers:
        return _resume_existing(session, options)
    if not options.quiet:
        session.print_lines(growth.describe(install=options.install))
    session.confirm(f"Let {' '.join(each.name for each in growth.newcomers)} join", yes=options.yes)
    growth.prepare_hosts(session.tell, install=options.install)
    load_handler("cluster.preparation:equip_newcomers")(session, growth)
    growth.join(session.tell, sorted(session.accepted))
    code = SessionCluster(session).settle()
    for each in (each for each in growth.newcomers if not each.is_voter):
        warn_if_unequipped(session, each.name, with_counts=not session.early_wizards)
    return code


def describe_init(options: Options, survey: Survey) -> list[str]:
    """Return what `cluster init` would do on the hosts of a survey without problems. Raises HashellError."""
    hosts = [*survey.hosts.values()]
    lacking = [host.name for host in hosts if options.install and not packages.has_program(host, "hashelld")]
    notes: list[Diagnostic] = []
    text = survey.unfinished or cluster_init.new_conf(notes.append, options, survey)
    title, *steps = cluster_init.plan(cast(LocalCluster, None), options, text, hosts[1:], None).lines()
    return [
        title,
        *(f"  install the packages hashell and hashelld {VERSION} on {name}" for name in lacking),
        *steps,
        *([f"  set up SBD on {', '.join(options.disks)}"] if options.disks else []),
        *([f"  define the resource admin-ip with the address {options.admin}"] if options.admin else []),
        *(f"  {each.text()}{' (chosen again after the installation)' if lacking else ''}" for each in notes),
        f"  {NodeSettings().corosync_conf}:",
        *(f"    {line}".rstrip() for line in str(text).splitlines()),
    ]


def _disks(session: Session, options: Options, hosts: list[Host], token_ms: int | None) -> sbdsetup.Setup:
    slow = bool(options.device)
    return sbd.confirm_overwrite(
        session,
        sbdsetup.new_setup(session.tell, hosts, options.disks, options.watchdog, quorum_device=slow, token_ms=token_ms),
    )


def _resume_existing(session: Session, options: Options) -> ExitCode:
    settings = NodeSettings()
    session.note(
        f"cluster {options.cluster} already exists on this host and is left unchanged; to recreate it: cluster stop, "
        f"then remove {settings.corosync_conf}"
    )
    if options.stage:
        return ExitCode.OK
    if not is_cluster_running(settings):
        lifecycle.start(session, Arguments())
    return SessionCluster(session).settle()


def _run_init_stage(session: Session, options: Options) -> ExitCode:
    """Run one stage of `cluster init`, other than `corosync`, which `init` handles itself. Raises HashellError."""
    running = SessionCluster(session)
    if options.stage == "sbd":
        return sbd.add(session, options.disks, options.watchdog)
    if options.stage == "qdevice":
        hosts = all_hosts(session.environ())
        return quorum_device.add(session.tell, running, hosts, options.device, options.heuristics)
    if options.stage == "ssh":
        return execute_plan(setup_stages.plan_init_ssh(options), session.tell)
    if options.stage == "cluster":
        return execute_plan(setup_stages.plan_first_start(running, options), session.tell)
    if options.stage == "admin":
        return execute_plan(setup_stages.plan_admin_ip(running, options), session.tell)
    return _run_shared_stage(session, options)


def _run_shared_stage(session: Session, options: Options) -> ExitCode:
    """Run the firewalld or csync2 setup stage of `cluster init` or `cluster join`."""
    if options.stage == "firewalld":
        return execute_plan(setup_stages.plan_firewall(), session.tell)
    session.note("csync2 is not needed: files are copied over ssh (corosync push, cluster copy)")
    return ExitCode.OK


# Adding and removing nodes


def join(session: Session, words: Arguments) -> ExitCode:
    """Add this host to the cluster of the node given with -c."""
    options = read_options(session, words, "join")
    lifecycle.refuse_on_remote_node(session, "cluster remove-remote NODE")
    if not options.contact and options.stage not in ("firewalld", "csync2"):
        raise usage_error("cluster", _USAGE["join"], "-c is missing: name a node of the cluster to join")
    if options.stage in ("firewalld", "csync2"):
        return _run_shared_stage(session, options)
    if options.stage in ("ssh", "ssh_merge"):
        return execute_plan(setup_stages.plan_join_ssh(options, own_keys=options.stage == "ssh"), session.tell)
    running = SessionCluster(session)
    found = cluster_join.inspect_target(session.tell, options)
    if found.is_done(running):
        if options.voter and local_hostname() not in found.text.voters():
            hint = f"`cluster remove {local_hostname()}` on another node, then join it again"
            raise failed(
                f"{local_hostname()} is a full node of cluster {found.text.cluster}, not a voter",
                hint,
                reason="wrong-node-type",
            )
        session.note(f"{local_hostname()} is a node of cluster {found.text.cluster} already")
        if found.voter and not options.voter:
            session.note(
                "this host is a voter; to let it run resources, "
                f"run `cluster remove {local_hostname()}` on another node, then join again"
            )
        return ExitCode.OK if found.voter else cluster_join.settle(session.tell, running)
    if not options.quiet:
        session.print_lines(cluster_join.plan(running, options, found).lines())
    if not found.voter and not found.was_in:
        _confirm_further_node(session, found.contact)
    session.confirm(f"Add {local_hostname()} to cluster {found.text.cluster}", yes=options.yes)
    if options.install:
        packages.install_missing(session.tell, [this_host()], "hashelld")
    is_driven = cluster_join.UNFINISHED_JOIN.exists()  # by `cluster init`, which reports what the node lacks
    code = cluster_join.join(session.tell, running, options, found)
    if options.install:  # root now has SSH access to all nodes
        packages.install_missing(session.tell, found.others, "hashell")
    session.tell(*version_skew.version_skew_warnings(version_skew.query_releases([found.contact, this_host()])))
    if not (found.voter or is_driven):
        warn_if_unequipped(session, local_hostname())
    return code


def _confirm_further_node(session: Session, contact: Host) -> None:
    """Have the user accept the hazards that the contact's configuration gains with this host. Raises HashellError."""
    before = fetch_cib(contact)
    after = Cib(deepcopy(before))
    etree.SubElement(after.section("nodes"), "node", id=local_hostname(), uname=local_hostname())
    session.confirm_risks(find_configuration_risks(before, after.root))


def replace_node(session: Session, words: Arguments) -> ExitCode:
    """Make this reinstalled host the node of the same name in the cluster of the node given with -c."""
    if words or not words.has("--cluster-node"):
        problem = "run this on the new host, and name a running node with -c"
        usage = "replace -c HOST [-y] [-i ADDRESS|INTERFACE]…"
        raise usage_error("cluster", usage, problem)
    options, running = read_options(session, words, "join"), SessionCluster(session)
    lifecycle.refuse_on_remote_node(session, "cluster replace")
    found = node_replacement.inspect(session.tell, options, read_node_state)
    session.out("\n".join(cluster_join.plan(running, options, found).lines()))
    session.confirm(f"Replace node {local_hostname()} with this host", yes=options.yes)
    node_replacement.forget_fencing_proof(session.tell, found)
    is_driven = cluster_join.UNFINISHED_JOIN.exists()
    code = cluster_join.join(session.tell, running, options, found)
    session.tell(*version_skew.version_skew_warnings(version_skew.query_releases([found.contact, this_host()])))
    if not (found.voter or is_driven):
        name = local_hostname()
        warn_if_unequipped(session, name)
        session.note(f"test the fence device of {name} with this host: on another node, run `cluster drill {name}`")
    return code


def read_node_state(cib: etree._Element, name: str) -> str:
    return next((node.state for node in build_board(cib).nodes if node.name == name), "")


def remove(session: Session, words: Arguments) -> ExitCode:
    """Permanently remove nodes or, with --qdevice, the quorum device."""
    names = list(dict.fromkeys(filter(None, [*words.values("--cluster-node"), *words])))
    lifecycle.refuse_on_remote_node(session, "cluster remove")
    running = SessionCluster(session)
    if words.has("--qdevice") and not names:
        return quorum_device.remove(session.tell, running, all_hosts(session.environ()))
    if words.has("--qdevice") or not names:
        problem = "'--qdevice' cannot be combined with a node" if names else "no node named"
        raise usage_error("cluster", "remove [-y] [-F] NODE…", problem)
    force = session.options.force or words.has("--force")
    hosts = all_hosts(session.environ())
    begun = _find_partly_removed(session, {*names} - {host.name for host in hosts})
    listed = [name for name in names if name not in [host.name for host in begun]]
    gone = [*begun, *(chosen_hosts(session.environ(), listed) if listed else ())]
    hosts += begun
    node_removal.check(gone, hosts, force=force)
    confirm_removal(session, names, _describe_deletions(session, names), yes=force or words.has("--yes"))
    node_removal.remove(session.tell, running, hosts, names, force=force)
    with suppress(HashellError):  # this host may be the one that was removed
        if corosync.has_fence_race(session):
            session.tell(Warned(message=RACE[0], hint=RACE[1]))
        warn_of_counts(session, names)
    return ExitCode.OK


def _find_partly_removed(session: Session, names: Collection[str]) -> list[Host]:
    """Return the named hosts whose removal from the cluster is incomplete.

    They are gone from corosync.conf, but still in the CIB or the running node list.
    """
    try:
        ring = session.run(read_members(session.cluster().source)) if names else None
        lists = ring.lists if ring else None
        known = {*session.cib().member_names(), *lists.ring} if lists is not None else set()
    except HashellError:
        return []
    return [Host(name, NodeSettings()) for name in names if name in known]


def _describe_deletions(session: Session, names: list[str]) -> str:
    """Return confirmation prompt text listing the CIB objects that removing the nodes would also delete.

    Return "" if none are known.
    """
    try:
        cib = session.cib()
    except HashellError:
        return ""
    found = [traced for name in names for traced in find_exclusive_references(cib, name)]
    pronoun = "it" if len(names) == 1 else "them"
    return f", and deletes the objects that concern only {pronoun}: {' '.join(found)}" if found else ""


@exclusive
def rename(session: Session, words: list[str]) -> None:
    """Change the cluster name in corosync.conf and in the cluster-name property."""
    hosts, own = all_hosts(session.environ()), corosync.own_host(session)
    corosync_conf.show_and_apply(
        session, conf_updates.plan_name(session.tell, SessionCluster(session), hosts, own, words[0])
    )


def require_real_host(session: Session) -> None:
    """Raise HashellError unless root runs the command for this host, not for an embedded cluster or a file."""
    source = session.find_base_source()
    if not isinstance(source, LiveSource):
        raise failed(
            "this command needs a live cluster", "unset CIB_file and CIB_shadow", reason="live-cluster-required"
        )
    if source.settings.embedded:
        raise failed(
            "this command does not work on an embedded cluster",
            "run it on a real node",
            reason="unsupported-on-embedded",
        )
    if os.geteuid():
        raise failed(
            "this command uses the cluster's keys or SSH settings", "run it as root", reason="permission-denied"
        )


@exclusive
def rotate_key(session: Session, words: list[str]) -> None:
    """Replace the authkey on all nodes, and activate it."""
    require_real_host(session)
    hosts = all_hosts(session.environ())
    running = [host for host, runs in zip(hosts, map_hosts(hosts, has_daemons)) if runs]
    members = corosync.list_members(session) if any(host.local for host in running) else []
    key_rotation.check_ring([host.name for host in running], [host.name for host in members])
    plan = key_rotation.plan(session.tell, hosts, SessionCluster(session).reload_ring if running else None)
    session.out("\n".join(plan.lines()))
    session.confirm("Rotate the key")
    execute_plan(plan, session.tell)


def ssh_user(session: Session, words: list[str]) -> None:
    """Print the users as which root logs in to other hosts, or set them on all nodes."""
    users = parse_users(words, "cluster ssh-user", "name one user, and any exceptions: ssh-user admin root@witness")
    require_real_host(session)
    if not users:
        stored = read_users()
        session.out("\n".join(stored.list_entries() if stored.default else ["root", *stored.list_entries()]))
        return
    if not users.default:
        raise usage_error("cluster", "ssh-user [USER [USER@HOST…]]", "the user for all other hosts is missing")
    hosts = all_hosts(session.environ()) if in_cluster(NodeSettings()) else [this_host()]
    with lock_node_list(session.tell, hosts):
        ssh_keys.change_users(session.tell, hosts, users, terminal=session.terminal and not session.options.decline)
    session.note(f"the SSH user is stored on {', '.join(host.name for host in hosts)}")
    for name in sorted(users.by_host.keys() - {host.listed_name for host in hosts}):
        message = f"{name} is not a node in corosync.conf, so its login was not tested"
        hint = f"correct the name, or check on each node: {Login(name, users.find(name)).format_command()}"
        session.tell(Warned(message=message, hint=hint))


def parse_options(words: Arguments, command: str) -> Options:
    """Convert the arguments of `init` or `join` to setup options. Raises HashellError if they are invalid."""
    refused = {name: why for names, why in _REFUSED.items() for name in names.split()}
    for word in (*(words[:1] if command == "init" else ()), *dict(words.options)):
        if word in refused:
            raise failed(*refused[word], reason="unsupported-feature")
    options = Options(
        stage=_stage(words[0], command) if words else "",
        yes=words.has("--yes"),
        quiet=words.has("--quiet"),
        ipv6=words.has("--ipv6"),
        install=words.has("--install"),
        voter=command == "join" and words.has("--voter"),
    )
    if len(words) > 1:
        raise usage_error("cluster", _USAGE[command], f"'{words[1]}' is not an option")
    for name, value in words.options:
        if name in _FIELDS:
            options.set_option(_FIELDS[name], value)
        elif name == "--voter" and command == "init":
            options.set_option("voters", value)
        elif name in ("--use-ssh-agent", "--no-use-ssh-agent"):
            options.agent = name == "--use-ssh-agent"
    if options.transport not in ("", "udp", *TRANSPORTS):
        raise usage_error("cluster", _USAGE[command], f"unknown transport '{options.transport}'")
    options.settle()
    return options


def _stage(word: str, command: str) -> str:
    """Validate and return a setup stage name for `cluster init` or `cluster join`. Raises HashellError."""
    if word not in STAGES[command]:
        meant = "to join the cluster of" if command == "join" else "to create a cluster with"
        option = "-c" if command == "join" else "-N"
        raise failed(
            f"{command} has no stage '{word}'",
            f"{meant} host {word}, run: cluster {command} {option} {word}; stages: {' '.join(STAGES[command])}",
            reason="unexpected-argument",
        )
    return word
