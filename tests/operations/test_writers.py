"""Only `operations/commit.py` writes the configuration, apart from code that cannot break its rules."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import hashell

SOURCE = Path(hashell.__file__).parent
#: The daemons, which store what their clients send, and the agent that the executor runs.
SERVERS = ("stack/", "ra/postgresql/", "model/cib_requests/")
#: Each file that writes the CIB, the number of its writes, and why they need not pass through the shared step.
WRITERS = {
    "operations/commit.py": (3, "the step itself: the commit, the stop before a deletion, and the end of that stop"),
    "client/cluster.py": (1, "the transport"),
    "client/connection.py": (1, "the transport"),
    "client/live_cluster.py": (5, "the transport; tickets, removed nodes and the term are no configuration"),
    "operations/move.py": (3, "adds and removes the constraints of one move, whose risks `Runner` has announced"),
    "operations/restart.py": (4, "sets and restores target-role"),
    "operations/drill.py": (1, "sets the time of the last drill"),
    "deploy/tokens.py": (1, "sets the list of revoked tokens"),
    "deploy/secrets/cluster_secrets.py": (1, "sets one parameter, and the bans of nodes that lack its value"),
    "deploy/sbd/fence_resources.py": (5, "edits fence devices; `sbd purge` announces its risks first"),
    "deploy/remote_nodes/connection_resource.py": (3, "deletes a remote node that it has stopped"),
    "deploy/rolling_upgrade/main_loop.py": (2, "sets standby and maintenance"),
    "deploy/rolling_upgrade/node_operation.py": (2, "sets standby"),
}
#: Pacemaker's tools and DRBD's handler, through which agents write their records.
TOOLS = "agenttools/"
_CIB_REQUESTS = {"cib_create", "cib_modify", "cib_replace", "cib_delete", "cib_erase", "cib_apply_diff"}


def is_write(call: ast.Call) -> bool:
    """Return whether a call may write the CIB: through `Cluster`, `Connection` or the CIB manager's client."""
    if not isinstance(call.func, ast.Attribute):
        return False
    method, receiver = call.func.attr, ast.unparse(call.func.value).lower()
    if method == "change":  # other classes have such a method too; a working copy's takes no argument
        return bool(call.args) and receiver not in ("self", "super()")
    if method == "commit":
        return len(call.args) == 2 and "delivery" not in receiver or receiver.endswith("cib")
    if method == "call":
        return bool(call.args) and ast.unparse(call.args[0]).strip("'") in _CIB_REQUESTS
    return method in ("apply_diff", "create", "modify", "replace", "erase", "delete") and receiver.endswith("_cib")


def find_writes(source: str) -> Iterator[ast.Call]:
    return (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call) and is_write(node))


def test_no_code_bypasses_the_shared_step() -> None:
    found: Counter[str] = Counter()
    for path in SOURCE.rglob("*.py"):
        name, source = str(path.relative_to(SOURCE)), path.read_text()
        if not name.startswith((*SERVERS, TOOLS)) and any(word in source for word in (".change(", ".commit(", "cib")):
            found.update(name for _ in find_writes(source))
    assert dict(found) == {name: count for name, (count, _) in WRITERS.items()}, "commit through operations.commit"


def test_each_way_to_write_is_recognized() -> None:
    ways = [
        "session.connection.change(edit)",
        "running.ask(lambda one: one.change(edit))",
        "caller.cluster().commit(before, after)",
        "self._cib.apply_diff(patch)",
        "client.call('cib_replace', data=new)",
    ]
    assert [len(list(find_writes(way))) for way in ways] == [1] * len(ways)
