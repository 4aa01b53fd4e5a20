"""Preflight checks for a migration: blockers, and differences in behaviour afterwards.

An error prevents the migration; warnings and notes only inform the user.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import PurePath

from hashell.client.diagnostics import CommandFailed, Note, Warned
from hashell.deploy.corosync.conf_validation import conf_warnings, validate_conf
from hashell.deploy.rolling_upgrade import ignored_settings
from hashell.deploy.rolling_upgrade.host_facts import Facts
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER, Stack
from hashell.grammar.editable_cib import Cib, object_id
from hashell.model.cib.feature_set import effective_feature_set
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.cib.version import compare_feature_sets
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES, SET_BY_CLUSTER
from hashell.model.query import Agent, CibQuery
from hashell.model.query.fencing import find_fence_primitives, has_watchdog_fencing, is_fencing_enabled
from hashell.model.release import FEATURE_SET, VERSION
from hashell.model.values.scalars import is_true
from hashell.ra.bundled_agents import PROVIDER, fence_path, ocf_path
from hashell.ra.environment import DEFAULT_PATH
from hashell.ra.fence_agents import candidate_paths, pacemaker_candidate_paths
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.stonithd.self_fencing import AGENT as WATCHDOG_AGENT
from hashell.stack.supervisor.installation import ACCESS_ADVICE
from hashell.system.distribution import format_install

_LEAST_FREE = 100  #: MiB
# Cluster properties and resource meta attributes that only hashell supports.
_HASHELL_ONLY_OPTIONS = (
    "fencing-lease",
    "dc-preference",
    "dropout-tolerance",
    "start-alone",
    "start-alone-delay",
    "monitor-on-event",
)
_OCF = PurePath("/usr/lib/ocf/resource.d")
#: Only the Corosync releases that encrypt by default list one of these features.
_ENCRYPTING_FEATURES = frozenset({"enforce_encryption", "unencrypted"})
_SETTINGS_HINT = "if you rely on such a setting, see docs/migrate/pacemaker.md#ignored-settings"
_UNIT_HINT = "add the dependencies, limits and variables that you still need to a drop-in of hashelld.service"


def agent_files(cib: Cib, after: Stack) -> dict[str, list[str]]:
    """Map the path of each configured agent to the resources that use it.

    Agents bundled with hashell are omitted when migrating to hashell.
    """
    found: dict[str, list[str]] = {}
    query = CibQuery(cib.root)
    for element in query.primitives():
        if paths := _agent_paths(query.agent(element), after):
            found.setdefault(paths[0], []).append(object_id(element))
    return found


def required_files(cib: Cib, after: Stack) -> list[tuple[str, ...]]:
    """Return the agent and schema files that hosts need after a migration, each as a tuple of possible paths."""
    query = CibQuery(cib.root)
    agents = {_agent_paths(query.agent(element), after) for element in query.primitives()}
    return [*sorted(filter(None, agents)), (schema_file(cib),)]


def schema_file(cib: Cib) -> str:
    """Return the path of Pacemaker's schema file for this CIB."""
    return f"/usr/share/pacemaker/{cib.schema}.rng"


def _agent_paths(agent: Agent, after: Stack) -> tuple[str, ...]:
    """Return the paths at which the target cluster stack would look for an agent.

    The result is empty for an agent that is built in or is not a file.
    """
    if agent.is_fencing:
        if after is not HASHELL:
            return tuple(map(str, pacemaker_candidate_paths(agent.type)))
        built_in = agent.type == WATCHDOG_AGENT or fence_path(agent.type)
        return () if built_in else tuple(map(str, candidate_paths(agent.type, DEFAULT_PATH)))
    if agent.klass != "ocf" or agent.is_remote or (after is HASHELL and ocf_path(agent.provider, agent.type)):
        return ()
    return (str(_OCF / agent.provider / agent.type),)


# -- before any change -------------------------------------------------------------------------------------------


def check_hosts(machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    for one in machines:
        if not one.root:
            yield _obstacle(f"{one.name}: stopping and starting services requires root", "run as root")
        if one.free < _LEAST_FREE:
            yield _obstacle(
                f"{one.name} has only {one.free} MiB left for the cluster's files", "free some space in /var"
            )
    if len({one.conf for one in machines}) > 1:
        yield _obstacle(
            "corosync.conf differs between the nodes",
            "`corosync diff` shows the differences; `corosync push` synchronizes the file",
        )


def check_boot_units(machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    """Yield an error for each node whose running stack (hashell or Pacemaker) is not enabled at boot.

    A rolling upgrade or migration restarts each node with the stack that is enabled at boot, so the two must match.
    """
    for one in machines:
        stack = one.services.stack
        if stack is not None and one.services.starting is not stack:
            yield _obstacle(
                f"{one.name} runs {stack.title}, which is not started at boot",
                f"on that host: systemctl enable {' '.join(stack.units)}",
            )


def check_quorum(conf: str) -> Iterator[Diagnostic]:
    """Yield an error if the cluster cannot run resources with one node stopped."""
    text = CorosyncText(conf)
    count = len(text.names())
    if count == 1:
        yield _obstacle("there is no other node, so services would stop", "use --maintenance to keep them running")
    elif count == 2 and text.value("quorum.two_node") != "1" and not text.value("quorum.device.model"):
        yield _obstacle(
            "one of two nodes has no quorum without the other, so services would stop",
            "use --maintenance to keep them running",
        )


def check_configuration(cib: Cib) -> Iterator[Diagnostic]:
    """Yield the problems that the cluster's fencing and standby settings pose for a rolling operation.

    Disabled fencing is a warning. A node in transient standby (lifetime `reboot`) is an error, because the operation
    restarts the node and would thereby end its standby.
    """
    if not is_fencing_enabled(CibQuery(cib.root)):
        yield Warned(
            message="fencing is disabled: if a node fails during the operation, "
            "the cluster cannot make sure that the node's resources have stopped",
            hint="`help Fencing` shows how to enable fencing",
        )
    for state in cib.root.iterfind("status/node_state"):
        pairs = state.iterfind("transient_attributes/instance_attributes/nvpair")
        if any(pair.get("name") == "standby" and is_true(pair.get("value")) for pair in pairs):
            name = state.get("uname", "")
            yield _obstacle(
                f"{name} is in standby only until its next restart, and this operation restarts it",
                f"make it permanent: node standby {name}",
            )


# -- before switching stacks -------------------------------------------------------------------------------------


def check_stack_switch(cib: Cib, conf: str, machines: Sequence[Facts], after: Stack) -> Iterator[Diagnostic]:
    """Yield the host and configuration problems that switching between Pacemaker and hashell would cause."""
    for one in machines:
        yield from _check_host_software(one, after)
        if one.services.stack is not None and one.services.starting is None:
            what = f"{one.name}: {one.services.stack.title} is not enabled at boot, but {after.title} will be"
            undo = f"systemctl disable {' '.join(after.units)}"
            yield Warned(message=what, hint=f"if it should not be, run this on that host after the migration: {undo}")
    for path, resources in agent_files(cib, after).items():
        without = [one.name for one in machines if path in one.lacks]
        what = f"{' '.join(resources)} cannot run under {after.title} on {', '.join(without)}: there is no {path}"
        if without and len(without) == len(machines):
            yield _obstacle(what, "install its agent")
        elif without:
            yield Warned(message=what, hint="install the agent on those nodes, unless the resource never runs there")
    yield from _check_action_parameters(CibQuery(cib.root), machines)
    yield from _check_corosync_conf(conf, machines, after)
    yield from _check_for_hashell(cib, machines) if after is HASHELL else _check_for_pacemaker(cib, machines)
    names = [node.name for node in remote_nodes(cib.configuration)]
    if names:
        yield Note(
            message=f"remote and guest nodes keep their daemon, and their resources keep running: {' '.join(names)}"
        )


def _check_action_parameters(query: CibQuery, machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    """Warn about fence devices whose `action` parameter hashell and the installed Pacemaker treat differently."""
    obeys = {one.pacemaker.startswith(("1.", "2.")) for one in machines if one.pacemaker}
    for device in find_fence_primitives(query):
        params = query.parameters(device)
        for value in params.possible("action"):
            if value == "off" and False in obeys and "pcmk_reboot_action" not in params:
                yield Warned(
                    message=f"{object_id(device)} has action=off: hashell leaves a fenced node off, "
                    "while Pacemaker 3 ignores the parameter and reboots the node",
                    hint="remove the action parameter; to keep fenced nodes off, set pcmk_reboot_action=off",
                )
            elif value not in ("", "off", "reboot") and True in obeys:
                yield Warned(
                    message=f"{object_id(device)} has action={value}: hashell ignores the parameter, "
                    "while Pacemaker 2 uses it in place of off and reboot",
                    hint="remove the action parameter; if the agent needs that action, "
                    "set pcmk_off_action and pcmk_reboot_action",
                )


def _check_host_software(one: Facts, after: Stack) -> Iterator[Diagnostic]:
    name = one.name
    if after is HASHELL and one.hashell != VERSION:
        has = (
            f"hashell {one.hashell}, but this host has {VERSION}"
            if one.hashell
            else "no hashell in the PATH of ssh sessions"
        )
        yield _obstacle(f"{name} has {has}", "install the same release there")
    if after is not HASHELL and not (one.pacemaker and one.corosync):
        yield _obstacle(
            f"{name} lacks Corosync or Pacemaker",
            "on that host (masking prevents an immediate start): systemctl mask --runtime corosync pacemaker; "
            f"{format_install('corosync', 'pacemaker')}; systemctl unmask --runtime corosync pacemaker",
        )
    if after is HASHELL and one.unreadable:
        yield _obstacle(f"{name}: the cluster user cannot read {one.unreadable}", f"on that host: {ACCESS_ADVICE}")
    if compare_feature_sets(one.feature_set or FEATURE_SET, effective_feature_set(one.feature_set)) < 0:
        yield _obstacle(
            f"{name} has Pacemaker {one.pacemaker}, which cannot form a cluster with hashell nodes",
            "switch all nodes at once in maintenance mode: docs/migrate/back-to-pacemaker.md",
        )


def _check_corosync_conf(conf: str, machines: Sequence[Facts], after: Stack) -> Iterator[Diagnostic]:
    """Yield the incompatibilities between corosync.conf and the cluster stack being migrated to."""
    text = CorosyncText(conf)
    if old := [one for one in machines if one.corosync.startswith(("1.", "2."))]:
        # Advice on the file would mislead: no setting makes these releases compatible.
        page = "pacemaker.md" if after is HASHELL else "back-to-pacemaker.md"
        yield _obstacle(
            f"Corosync {old[0].corosync} on {', '.join(one.name for one in old)} cannot form a cluster with hashell "
            "nodes, which use the protocol of Corosync 3",
            f"switch all nodes at once in maintenance mode: docs/migrate/{page}",
        )
        return
    yield from _check_encryption(text, machines, after)
    if after is HASHELL:
        try:
            validate_conf(conf, "corosync.conf", bundled=True)
        except HashellError as error:
            yield from error.diagnostics
        else:
            yield from conf_warnings(conf)
            if keys := ignored_settings.find_in_conf(conf):
                yield Warned(message=f"hashell ignores {', '.join(keys)} in corosync.conf", hint=_SETTINGS_HINT)
        return
    if voters := " ".join(text.voters()):
        yield _obstacle(
            f"Corosync does not support voter nodes: {voters}", f"remove them first: cluster remove {voters}"
        )
    if without := [one.name for one in machines if text.value("quorum.device.model") and not one.qdevice]:
        yield _obstacle(
            f"Corosync's quorum device client is not installed on {', '.join(without)}",
            f"on those nodes: {format_install('corosync-qdevice')}",
        )


def _check_encryption(text: CorosyncText, machines: Sequence[Facts], after: Stack) -> Iterator[Diagnostic]:
    """Yield an error if a host's Corosync would encrypt differently from hashell with the same corosync.conf."""
    keys = ("transport", "secauth", "crypto_cipher", "crypto_hash")
    transport, secauth, cipher, digest = (text.value(f"totem.{key}") for key in keys)
    encrypting = [one.name for one in machines if one.corosync_features & _ENCRYPTING_FEATURES]
    enforcing = [one.name for one in machines if "enforce_encryption" in one.corosync_features]
    advice = "set crypto_cipher: aes256 and crypto_hash: sha256 in the totem section, with a key and the knet transport"
    if encrypting and transport in ("", "knet") and not secauth and not (cipher and digest):
        yield _obstacle(
            f"Corosync on {', '.join(encrypting)} encrypts by default and hashell does not, "
            "so corosync.conf must name the cipher and the hash",
            advice,
        )
    elif after is not HASHELL and enforcing and (text.is_open() or cipher == "none" or not (cipher or secauth == "on")):
        yield _obstacle(f"Corosync on {', '.join(enforcing)} does not start without encryption", advice)


def _check_for_hashell(cib: Cib, machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    for name in CibQuery(cib.root).options():
        if name not in PROPERTIES and name not in NEWER_NAMES and name not in SET_BY_CLUSTER:
            yield Warned(message=f"hashell does not know the option {name}, and ignores it")
        elif name in ignored_settings.UNUSED_OPTIONS:
            yield Warned(message=f"hashell ignores the option {name}", hint=_SETTINGS_HINT)
    for name in ignored_settings.UNUSED_CIB_ATTRIBUTES:
        if cib.root.get(name, "0") != "0":
            yield Warned(message=f"hashell ignores the CIB's attribute {name}", hint=_SETTINGS_HINT)
    yield from _check_ignored_files(machines)
    if any(PACEMAKER in (one.services.stack, one.services.starting) for one in machines):
        yield Note(
            message="monitoring that looks for the processes or log files of Corosync and Pacemaker must look for "
            "hashelld and /var/log/hashell/hashell.log instead: docs/operate/monitoring.md"
        )


def _check_ignored_files(machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    """Yield a warning for each file with settings that hashell ignores. Hosts with the same findings share one."""
    for path, names in sorted({found for one in machines for found in one.ignored}):
        hosts = [one.name for one in machines if (path, names) in one.ignored]
        yield Warned(
            message=f"{', '.join(hosts)}: hashell ignores {', '.join(names)} in {path}",
            hint=_UNIT_HINT if ignored_settings.is_unit_file(path) else _SETTINGS_HINT,
        )


def _check_for_pacemaker(cib: Cib, machines: Sequence[Facts]) -> Iterator[Diagnostic]:
    query = CibQuery(cib.root)
    without = [one.name for one in machines if not one.sbd]
    if without and has_watchdog_fencing(query):
        yield _obstacle(
            f"watchdog self-fencing is configured, for which Pacemaker needs sbd on {', '.join(without)}",
            "configure a fence device instead, then: configure property stonith-watchdog-timeout=0",
        )
    used = cib.root.get("crm_feature_set", "")
    for one in machines:
        if one.feature_set and (compare_feature_sets(one.feature_set, used) < 0 or schema_file(cib) in one.lacks):
            yield _obstacle(
                f"{one.name} has Pacemaker {one.pacemaker}, which is too old for the cluster's feature set or schema",
                "install a version that supports feature set " + used,
            )
    for name in _HASHELL_ONLY_OPTIONS:
        if cib.configuration.find(f".//nvpair[@name='{name}']") is not None:
            yield Warned(message=f"Pacemaker does not know the option {name}, and ignores it")
    own = [object_id(element) for element in query.primitives() if query.agent(element).provider == PROVIDER]
    if own:
        yield _obstacle(
            f"only hashell has the agents of {' '.join(own)}", "change them to agents that Pacemaker can run first"
        )


def _obstacle(message: str, hint: str) -> CommandFailed:
    return CommandFailed(message=message, hint=hint, reason="migration-blocked")
