"""Two clusters of two hosts each that are told the same: one runs Corosync and Pacemaker, the other hashelld.

What can be seen of each after a step is a Sight: the calls of the agents with their variables, what the CIB says of the
operations, the attributes of the nodes, and what the tools returned. Times, and how often a recurring operation has
run, are left out.
"""

from __future__ import annotations

import difflib
import re
import subprocess
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.model.cib.feature_set import VERSION_ATTRIBUTE
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, NET, Host, wait_for

AGENT = Path(__file__).with_name("twin_agent.sh")
#: A: with parameters that can be reloaded; B: without; P: can be promoted.
AGENTS = ("A", "B", "P")
LOG, STATE = "/var/log/twins", "/run/twins"
_EMPTY = """<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="node1"/>
<node id="2" uname="node2"/></nodes><resources/><constraints/></configuration><status/></cib>"""
#: What differs from run to run: when something was, how long it took, and the run itself.
_TIMES = (
    "last-rc-change",
    "exec-time",
    "queue-time",
    "crm-debug-origin",
    "transition-key",
    "transition-magic",
    "call-id",
)
_DIGESTS = ("op-force-", "op-restart-", "op-secure-")
#: Variables that only one of the two gives to agents, which do not look at them.
_NOT_TOLD = ("OCF_OUTPUT_FORMAT", *(f"OCF_RESKEY_CRM_meta_{n}" for n in ("ordered_at", "op_target_rc", "clone")))

T = TypeVar("T", bound="Twin")


@dataclass
class Sight:
    """The observable state of a cluster after a step, by topic."""

    parts: dict[str, list[str]] = field(default_factory=dict)

    def unlike(self, other: Sight) -> list[str]:
        """Return the lines in which another observation differs."""
        found = []
        for part in sorted({*self.parts, *other.parts}):
            mine, others = self.parts.get(part, []), other.parts.get(part, [])
            for kind, *places in difflib.SequenceMatcher(None, mine, others, autojunk=False).get_opcodes():
                if kind != "equal":
                    here, there = mine[places[0] : places[1]], others[places[2] : places[3]]
                    found += [f"{part}: {words}" for words in _unlike(here, there)]
        return found


def _unlike(here: list[str], there: list[str]) -> Iterator[str]:
    """Yield the differing lines, or only the differing words of lines with the same subject."""
    if [line.split()[:3] for line in here] != [line.split()[:3] for line in there]:
        yield f"{[_short(line) for line in here]} != {[_short(line) for line in there]}"
        return
    for one, other in zip(here, there, strict=True):
        mine, others = one.split(), other.split()
        only = [w for w in mine if w not in others], [w for w in others if w not in mine]
        yield f"{' '.join(mine[:3])}: {' '.join(only[0])} != {' '.join(only[1])}"


def _short(line: str) -> str:
    return " ".join(line.split()[:3])


class Twin:
    """One of the two clusters."""

    def __init__(self, name: str, hosts: Sequence[Host]) -> None:
        self.name, self.hosts = name, list(hosts)
        self._read = [0] * len(hosts)
        self._recurring: dict[tuple[int, str], set[str]] = {}  #: seen since the last one-time operation

    def boot(self, place: int) -> None:
        """Start one of the hosts as a node."""
        _BOOT[self.name](self.hosts[place], place + 1)

    def speaker(self) -> Host:
        """Return the host on which commands are run."""
        return self.hosts[0]

    def run(self, words: str, timeout: float = 120) -> subprocess.CompletedProcess[str]:
        return self.speaker().run("sh", "-c", words, timeout=timeout)

    def wait_online(self) -> None:
        wait_for(f"{self.name} online", lambda: "Online: [ node1 node2 ]" in self.run("crm_mon -1").stdout, 240)

    def wait_idle(self) -> None:
        """Wait until the DC is idle."""
        self.run("crm_resource --wait --timeout=60")

    def configure(self, text: str) -> str:
        """Replace all resources and constraints at once."""
        configuration = etree.fromstring(self.run("cibadmin --query --scope configuration").stdout)
        for section in sections(text):
            old = configuration.find(str(section.tag))
            assert old is not None
            configuration.replace(old, section)
        self.speaker().write("/root/new.xml", etree.tostring(configuration).decode())
        return str(self.run("cibadmin --replace --scope configuration --xml-file /root/new.xml").returncode)

    def have_fail(self, node: str, resource: str, action: str, code: str) -> None:
        """Let the next such action of a resource on a node return a code, and wait until that is known."""
        before = self._history(resource)
        self.hosts[node == "node2"].write(f"{STATE}/{resource}.{action}", code)
        wait_for(f"{action} of {resource}", lambda: self._history(resource) != before, 60)

    def _history(self, resource: str) -> str:
        name = f"{resource}_last_failure_0"
        return self.run(f"""cibadmin --query --xpath "//lrm_rsc_op[@id='{name}']" 2>&1""").stdout

    def forget(self) -> None:
        """Remove all resources, failures and attributes."""
        self.run("crm_attribute -n maintenance-mode -D; crm_standby -N node1 -D; crm_resource --cleanup")
        self.configure("")
        self.run("crm_resource --wait --timeout=15")
        for host in self.hosts:
            host.run("sh", "-c", f"rm -f {STATE}/*")
        self.run("for n in node1 node2; do OCF_RESOURCE_INSTANCE=p crm_attribute --promotion=p -N $n -D; done")
        self.run("crm_ticket -t T -c --force")
        # Pacemaker now and then keeps the history of what was removed, until it is asked again.
        self.run("crm_resource --refresh")
        self.wait_idle()
        self.look()

    def act(self, words: str) -> str:
        """Perform a step and return its result."""
        if words.startswith("="):
            return self.configure(words[1:])
        if words.startswith("fail "):
            self.have_fail(*words.split()[1:])
            return ""
        return str(self.run(words).returncode)

    def step(self, words: str) -> Sight:
        """Perform a step, wait until the cluster is idle, and observe it."""
        told = self.act(words)
        self.wait_idle()
        return self.look(told)

    def look(self, told: str = "") -> Sight:
        sight = Sight({"tools": [told]})
        for number, host in enumerate(self.hosts):
            lines = _written(host)
            for line in lines[self._read[number] :]:
                call, resource = seen_call(line)
                again = self._recurring.setdefault((number, resource), set())
                if " interval=0 " in call:
                    again.clear()
                elif call in again:
                    continue
                else:
                    again.add(call)
                calls = sight.parts.setdefault(f"node{number + 1} {resource}", [])
                if not (calls and _is_probe_after_agent_change(calls[-1], call)):
                    calls.append(call)
            self._read[number] = len(lines)
        status = self.run("cibadmin --query --scope status").stdout
        sight.parts.update(seen_status(etree.fromstring(status)))
        return sight


def _is_probe_after_agent_change(previous: str, call: str) -> bool:
    """Return whether a new agent probes what the old one stopped. Pacemaker does so only if its start loses a race."""
    (old_agent, old_action), (agent, *action) = previous.split()[:2], call.split()[:3]
    return old_action == "stop" and agent != old_agent and action == ["monitor", "interval=0"]


def _written(host: Host) -> list[str]:
    """Return the agents' log of a host, even if it is powered off."""
    path = HOME / "nodes" / str(host.number) / "upper" / LOG.lstrip("/")
    return path.read_text().splitlines() if path.exists() else []


def seen_call(line: str) -> tuple[str, str]:
    """Return a normalised agent call from the log, and its resource."""
    agent, *variables = line.rstrip("\x1f").split("\x1f")
    pairs = dict(v.partition("=")[::2] for v in variables)
    for name in _NOT_TOLD:
        pairs.pop(name, None)
    resource = pairs.pop("OCF_RESOURCE_INSTANCE", "")
    interval = pairs.pop("OCF_RESKEY_CRM_meta_interval", "0")
    rest = " ".join(f"{name.removeprefix('OCF_RESKEY_')}={_unordered(value)}" for name, value in sorted(pairs.items()))
    return f"{agent} interval={interval} {rest}", resource


def _unordered(value: str) -> str:
    """Normalise instance numbers and node order, which depend on the join order."""
    return "_".join(sorted(re.sub(r":\d+$", "", word) for word in value.split()))


def seen_status(status: etree._Element) -> dict[str, list[str]]:
    """Return the content of a status section, without volatile values."""
    parts: dict[str, list[str]] = {}
    for state in status.iterchildren("node_state"):
        node = state.get("uname")
        parts[f"{node} state"] = [f"{name}={bool(state.get(name))}" for name in ("crmd", "join", "expected")]
        for resource in state.iter("lrm_resource"):
            ops = sorted(_valid(list(resource.iterchildren("lrm_rsc_op"))), key=_turn)
            what = " ".join(f"{k}={v}" for k, v in sorted(resource.items()))
            parts[f"{node} history {resource.get('id')}"] = [what, *map(_seen_record, ops)]
        pairs = sorted((p.get("name", ""), p.get("value", "")) for p in state.iter("nvpair"))
        pairs = [(name, value) for name, value in pairs if name != VERSION_ATTRIBUTE]  # Only hashell sets it.
        parts[f"{node} attributes"] = [f"{name}={_timeless(name, value)}" for name, value in pairs]
    return parts


def _valid(ops: list[etree._Element]) -> Iterator[etree._Element]:
    """Skip recurring operations that a start or stop has ended, which Pacemaker forgets on a rejoin."""
    since = max((_call(op) for op in ops if op.get("operation") in ("start", "stop")), default=0)
    return (op for op in ops if op.get("interval") == "0" or _call(op) > since)


def _call(op: etree._Element) -> int:
    return int(op.get("call-id", "0"))


def _turn(op: etree._Element) -> tuple[bool, int, str]:
    """Return a sort key that orders only one-time operations, because the rest depends on timing."""
    return op.get("interval") != "0", _call(op), op.get("id", "")


def _seen_record(op: etree._Element) -> str:
    target = (op.get("transition-magic") or "").split(":")[-2:-1]
    named = {k: v for k, v in op.items() if k not in _TIMES and not k.startswith("hashell-output")}
    if str(op.get("id")).endswith("_last_failure_0") or op.get("operation") == "stop":
        # Only ours always says more than one digest of these, and both schedulers do the same with them.
        named = {k: v for k, v in named.items() if not k.startswith(_DIGESTS)}
    first = [named.pop(name, "") for name in ("id", "operation", "rc-code")]
    # Which parameters are listed is compared, not their order.
    rest = [f"{k}={'_'.join(sorted(v.split()))}" for k, v in sorted(named.items())]
    return " ".join([*first, *rest, f"target={target}"])


def _timeless(name: str, value: str) -> str:
    return "TIME" if name.startswith("last-failure") or value.isdigit() and len(value) == 10 else value


def sections(text: str) -> list[etree._Element]:
    """Return the resources and constraints sections for a text in the configure language."""
    made = Configuration(etree.fromstring(_EMPTY, etree.XMLParser(remove_blank_text=True)))
    apply_statements(made, CrmParser().parse_text(text).check(), Mode.UPDATE)
    return [made.section(name) for name in ("resources", "constraints")]


@contextmanager
def twins(kind: type[T]) -> Iterator[list[T]]:
    """Yield both clusters, online and without resources. Their nodes have the same names."""
    peerlab.down()
    try:
        made = [kind("Pacemaker", [Host(1), Host(2)]), kind("hashelld", [Host(3), Host(4)])]
        for twin in made:
            twin.boot(0)
            twin.boot(1)
        for twin in made:
            twin.wait_online()
            twin.run("crm_attribute -n stonith-enabled -v false")
            # All hosts report the outer host's load. A throttled DC runs one action at a time, in more transitions.
            twin.run("crm_attribute -n load-threshold -v 10000%")
        yield made
    finally:
        peerlab.down()


def boot_theirs(host: Host, number: int) -> None:
    """Start a host as a node of the Pacemaker cluster."""
    peerlab.peerlab("host", str(host.number), peerlab.peerlab("image").strip())
    prepare(host, number)
    conf = HOME / "corosync-twins.conf"
    conf.write_text(ring(host.number - number))
    peerlab.peerlab("start", str(host.number), str(conf))


def boot_ours(host: Host, number: int) -> None:
    """Start a host as a node of the hashell cluster."""
    peerlab.make_ours(host, 2)
    prepare(host, number)
    host.write("/etc/corosync/corosync.conf", ring(host.number - number))
    peerlab.start_ours(host)


def ring(before: int) -> str:
    """Return a corosync.conf for the two hosts that follow the first `before` hosts."""
    return re.sub(
        rf"{re.escape(NET)}\.(\d)", lambda m: f"{NET}.{int(m[1]) + before}", peerlab.peerlab("conf", "2", "udpu")
    )


def prepare(host: Host, number: int) -> None:
    """Give a host the name of a node and the agents."""
    host.run("hostname", f"node{number}", check=True)
    first = host.number - number + 1
    host.write("/etc/hosts", f"127.0.0.1 localhost\n{NET}.{first} node1\n{NET}.{first + 1} node2\n")
    for name in AGENTS:
        path = f"/usr/lib/ocf/resource.d/test/{name}"
        host.write(path, AGENT.read_text())
        host.run("chmod", "755", path, check=True)


_BOOT = {"Pacemaker": boot_theirs, "hashelld": boot_ours}


def together(twins: Sequence[Twin], words: str) -> list[Sight]:
    """Run the same step on both clusters concurrently."""
    with ThreadPoolExecutor(len(twins)) as pool:
        return list(pool.map(lambda twin: twin.step(words), twins))


def play(both: Sequence[Twin], steps: list[str]) -> list[str]:
    """Return the steps whose results differ between the clusters, with the differences."""
    with ThreadPoolExecutor(len(both)) as pool:
        list(pool.map(lambda twin: twin.forget(), both))
    found = []
    for step in steps:
        theirs, ours = together(both, step)
        found += [f"{step}\n    {line}" for line in theirs.unlike(ours)]
    return found
