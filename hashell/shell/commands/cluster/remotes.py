"""Handlers of `cluster add-remote` and `cluster remove-remote`."""

from __future__ import annotations

from hashell.client.diagnostics import failed
from hashell.client.host import Host, all_hosts, parse_ssh_host
from hashell.client.voters import resource_hosts
from hashell.deploy.remote_nodes import add_remote, remove_remote
from hashell.deploy.remote_nodes.add_remote import RemoteOptions
from hashell.deploy.setup_plan import execute_plan
from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import Arguments
from hashell.shell.commands.cluster.lifecycle import refuse_on_remote_node
from hashell.shell.commands.cluster.outages import confirm_removal
from hashell.shell.commands.cluster.session_cluster import SessionCluster, exclusive
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session

_ADD = "add-remote [-y] [-q] [-n NAME] [-i ADDRESS] [-p PORT] HOST"
_REMOVE = "remove-remote [-y] [-F] NODE [HOST]"


def _members(session: Session, command: str, embedded: str) -> list[Host]:
    """Return the hosts of the cluster nodes that can run resources, for adding or removing a remote node.

    Raises HashellError if run on a remote node or in an embedded cluster. `command` is the user's command, which the
    first error quotes. `embedded` is the remedy that the second error suggests.
    """
    refuse_on_remote_node(session, command)
    hosts = all_hosts(session.environ())
    if hosts[0].settings.embedded:
        raise failed(
            "cannot add or remove a remote host: the remote nodes of an embedded cluster all run on this host",
            embedded,
            reason="unsupported-on-embedded",
        )
    return resource_hosts(hosts)


@exclusive
def add(session: Session, words: Arguments) -> ExitCode:
    if len(words) != 1:
        raise usage_error("cluster", _ADD, "expected one host to add as a remote node")
    port = words.get("--port")
    if port and not (port.isdigit() and 0 < int(port) < 65536):
        raise usage_error("cluster", _ADD, f"invalid port '{port}'")
    options = RemoteOptions(
        words[0],
        name=words.get("--name"),
        address=words.get("--interface"),
        port=port,
        terminal=session.terminal and not session.options.decline,
    )
    members = _members(
        session, f"cluster add-remote {words[0]}", "create them at start: cluster start --embedded 3 --remotes 5"
    )
    running = SessionCluster(session)
    found = add_remote.inspect_candidate(session.tell, running, members, options)
    if found.is_done:
        session.note(f"{found.name} is a remote node already, and {found.state}")
        return ExitCode.OK
    if found.name != found.host.name.partition(".")[0] and not options.name:
        session.note(
            f"the node will be named {found.name}, the host name of {found.host.name}; use -n NAME to override"
        )
    plan = add_remote.plan(running, found)
    if not words.has("--quiet"):
        session.print_lines(plan.lines())
    session.confirm(f"Make {found.host.name} a remote node", yes=words.has("--yes"))
    return execute_plan(plan, session.tell)


def _services(session: Session, name: str) -> list[str]:
    """Return the primitives that the cluster believes to be running on a node."""
    return [one.id for one in session.board().resources if one.kind == "primitive" and name in (*one.nodes, *one.left)]


@exclusive
def remove(session: Session, words: Arguments) -> ExitCode:
    if len(words) not in (1, 2):
        raise usage_error("cluster", _REMOVE, "expected one node to remove, optionally followed by its host")
    force = session.options.force or words.has("--force")
    name = words[0]
    _members(session, f"cluster remove-remote {name}", f"resource stop {name}, then: configure delete {name}")
    running = SessionCluster(session)
    node = remove_remote.find(running, name)
    host = parse_ssh_host(words[1]) if len(words) == 2 else remove_remote.host_of(node)
    found = remove_remote.inspect_if_reachable(node, host, force=force)
    services = _services(session, node.name)
    running.check_leaves_nothing(session.cib().root, node.name)
    if found is None:
        remove_remote.check_absent(running, node, services)
    plan = remove_remote.plan(running, node, host, found, services)
    if not words.has("--quiet"):
        session.print_lines(plan.lines())
    confirm_removal(session, [node.name], yes=force or words.has("--yes"))
    return execute_plan(plan, session.tell)
