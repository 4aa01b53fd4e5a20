"""What can be added to a configuration, found by what it is for: `postgres`, `floating address`, `power switch`."""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from hashell.authoring.forms.opening import WIZARD
from hashell.authoring.wizards import Wizard, load_wizard, wizard_names
from hashell.grammar.cib import object_id
from hashell.grammar.configuration import Configuration
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.query.agents import is_fence_agent, read_agent
from hashell.ra.catalogue import known_names, purposes, summary_of

#: What is no form: a statement, typed.
AS_TEXT = "text"
_MOST = 200
_AGENT = re.compile(r"\b(?:ocf|stonith|systemd):[\w:.@-]+")
#: Fence agents that come with the cluster itself, and that nobody should take for a power switch.
_NO_DEVICES = {
    "stonith:fence_embedded": "only for the nodes of an embedded cluster",
    "stonith:fence_lease": "cuts no power: waits until the lease of a lost node is over",
    "stonith:fence_watchdog": "no device: names the nodes that reset themselves",
}
#: Other things than services, with the words that people look for.
_OTHERS = (
    ("group", "group", "resources that run together on one node", "together order"),
    ("clone", "clone", "a resource that runs on several nodes at once", "everywhere all nodes promotable"),
    ("bundle", "bundle", "containers that the cluster starts", "container docker podman"),
    ("property", "cluster options", "what holds for the whole cluster", "property quorum maintenance stonith settings"),
    ("rsc_defaults", "defaults of resources", "what holds for every resource", "stickiness threshold"),
    ("op_defaults", "defaults of operations", "what holds for every operation", "timeout"),
    ("fencing_topology", "order of fencing devices", "which device is tried first", "topology levels stonith"),
    ("tag", "tag", "one name for several objects", "label"),
    ("alert", "alert", "a program that is told of events", "mail notification snmp"),
    ("role", "role", "what some people may do", "access rights permission acl"),
    ("user", "user", "who has which roles", "access rights permission acl"),
    (AS_TEXT, "as text", "a statement of the crm language", "location colocation order ticket crm"),
    ("group of users", "group of users", "which roles a group has", "access rights permission acl"),
)


@dataclass(frozen=True)
class Addable:
    """One thing to add. `what` is for `new_form`; `words` are found as well as its name."""

    what: str
    name: str
    about: str
    words: str = ""
    place: int = 0  #: among equals, the lower the earlier
    absent: bool = False  #: no node can run it as it is


def addables(config: Configuration, installed: Iterable[str] = (), *, only: bool = False) -> list[Addable]:
    """Everything there is: set-ups, agents (those that are known, and those installed somewhere), and the rest.

    only: the cluster is there, and has no other agents than the installed ones.
    """
    known, there = purposes(), set(installed)
    places = {name: place for place, name in enumerate(known)}
    last = len(places)
    found = []
    for name in wizard_names():
        what = f"{WIZARD}{name}"
        with suppress(HashellError):  # one of the user's own that cannot be read
            wizard = load_wizard(name)
            absent = only and not _agents_of(wizard) <= there
            found.append(_addable(what, name, wizard.summary, known.get(what, ""), places.get(what, 0), absent))
    for element in config.objects():
        if element.tag == "template":
            name = object_id(element)
            found.append(Addable(f"@{name}", f"@{name}", "one more of this template", read_agent(element).type))
    found += [Addable(what, name, about, words, last) for what, name, about, words in _OTHERS]
    if not only:  # a machine joins a running cluster by `cluster join`, not by its name
        found.append(Addable("node", "node", "a machine of the cluster: its name", "add machine computer", last))
    set_ups = wizard_names()
    for name in dict.fromkeys([*known_names(), *installed]):
        if not name.endswith("@"):  # a template of systemd
            about = summary_of(name) or _NO_DEVICES.get(name) or _kind(name)
            short = _short(name)
            title = name.removeprefix("ocf:") if short in set_ups else short
            place, absent = places.get(name, last + 1), only and name not in there
            found.append(_addable(name, title, about, known.get(name, ""), place, absent))
    for name in config.node_names():
        found.append(Addable(f"node {name}", f"node {name}", "its attributes and capacity", "", last))
    return found


def _addable(what: str, name: str, about: str, words: str, place: int, absent: bool) -> Addable:
    return Addable(what, name, f"not installed here: {about}" if absent else about, words, place, absent)


def _agents_of(wizard: Wizard) -> set[str]:
    """Those that a set-up needs whatever is filled in."""
    always = (line for line in wizard.text.splitlines() if not line.startswith(("?", "!")))
    return {agent for line in always for agent in _AGENT.findall(line)}


def _short(name: str) -> str:
    """An agent's name as people say it."""
    return name.removeprefix("ocf:heartbeat:").removeprefix("ocf:").removeprefix("stonith:")


def _is_old_plugin(name: str) -> bool:
    """Whether it is of cluster-glue, which comes with Debian's Pacemaker whatever devices there are."""
    return name == "stonith:fence_legacy" or (is_fence_agent(name) and not name.startswith("stonith:fence_"))


def _kind(name: str) -> str:
    if _is_old_plugin(name):
        return "an old fencing plug-in of cluster-glue"
    standard = name.partition(":")[0]
    return {"systemd": "a service of this machine's systemd", "stonith": "a fencing device"}.get(
        standard, "installed on a node"
    )


def fitting(things: Sequence[Addable], text: str) -> list[Addable]:
    """Those that every word of the text fits, the best first; all of them, set-ups first, without a text.

    What no node has stands last, and with it old plug-ins that nobody has asked for. Where nothing fits, words
    count that are written nearly so.
    """
    words = text.lower().split()
    scored = _scored(things, words, _fit) or _scored(things, words, _near)

    def is_last(thing: Addable) -> bool:
        return thing.absent or (not words and _is_old_plugin(thing.what))

    scored.sort(key=lambda pair: (is_last(pair[1]), -pair[0], pair[1].place, pair[1].name))
    return [thing for _, thing in scored[:_MOST]]


def _scored(
    things: Sequence[Addable], words: Sequence[str], fit: Callable[[Addable, str], int]
) -> list[tuple[int, Addable]]:
    return [(sum(scores), thing) for thing in things if all(scores := [fit(thing, word) for word in words])]


def _fit(thing: Addable, word: str) -> int:
    """How well a word fits a thing; 0 is not at all."""
    own = thing.name.lower().rpartition(":")[2]
    purposes, about = thing.words.lower().split(), thing.about.lower().split()
    if word in (own, thing.name.lower()):
        return 100
    if word in purposes:
        return 90
    if own.startswith(word) or any(one.startswith(word) for one in purposes):
        return 70
    if word in thing.name.lower():
        return 50
    return 40 if any(one.startswith(word) for one in about) else 0


def _near(thing: Addable, word: str) -> int:
    """The same for a word with a mistake in it."""
    names = [thing.name.lower().rpartition(":")[2], *thing.words.lower().split()]
    near = len(word) > 3 and difflib.get_close_matches(word, names, 1, 0.8)
    return _fit(thing, word) or (20 if near else 0)
