"""The catalogue of objects that can be added, searchable by purpose, such as `postgres` or `power switch`."""

from __future__ import annotations

import difflib
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from hashell.authoring.forms.factory import WIZARD
from hashell.authoring.wizards import Wizard, load_wizard, wizard_names
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_id
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.query.agent import is_fence_agent, read_agent
from hashell.ra.catalogue import known_names, purposes, summary_of

# The entry that opens the text editor instead of a form.
AS_TEXT = "text"
_MAX_RESULTS = 200
_AGENT = re.compile(r"\b(?:ocf|stonith|systemd):[\w:.@-]+")
# Built-in fence agents that must not be mistaken for power switches.
_NO_DEVICES = {
    "stonith:fence_embedded": "only for the nodes of an embedded cluster",
    "stonith:fence_lease": "cuts no power: waits until a lost node's lease expires",
    "stonith:fence_watchdog": "no device: names the nodes that reset themselves",
}
# Object types other than primitives, with their search keywords.
_OTHERS = (
    ("group", "group", "resources that run together on one node", "together order"),
    ("clone", "clone", "a resource that runs on several nodes at once", "everywhere all nodes promotable"),
    ("bundle", "bundle", "containers that the cluster starts", "container docker podman"),
    ("property", "cluster options", "cluster-wide properties", "property quorum maintenance stonith settings"),
    ("rsc_defaults", "resource defaults", "default meta attributes of all resources", "stickiness threshold"),
    ("op_defaults", "operation defaults", "default options of all operations", "timeout"),
    ("fencing_topology", "order of fencing devices", "which device is tried first", "topology levels stonith"),
    ("tag", "tag", "one name for several objects", "label"),
    ("alert", "alert", "a program that is run on cluster events", "mail notification snmp"),
    ("role", "role", "a set of ACL permissions", "access rights permission acl"),
    ("user", "user", "the ACL roles of a user", "access rights permission acl"),
    (AS_TEXT, "as text", "a statement of the crm language", "location colocation order ticket crm"),
    ("group of users", "group of users", "the ACL roles of a group", "access rights permission acl"),
)


@dataclass(frozen=True)
class CatalogueEntry:
    """A wizard, agent or object type that the user can pick when adding to the configuration.

    `what` is the identifier to pass to `new_form` to open the entry's form. `words` holds extra search keywords.
    """

    what: str
    name: str
    about: str
    words: str = ""
    place: int = 0  # tie-breaker for sorting; lower comes first
    absent: bool = False  # its agent is not installed on any node


def list_catalogue(config: Configuration, installed: Iterable[str] = (), *, only: bool = False) -> list[CatalogueEntry]:
    """List everything that a user can add to the configuration: wizards, agents and other object types.

    Well-known agents are listed even if they are not in `installed`.

    Set `only` for a running cluster, where `installed` is complete. Entries that need a missing agent are then marked
    as absent, and adding a node is not offered.
    """
    known, there = purposes(), set(installed)
    places = {name: place for place, name in enumerate(known)}
    last = len(places)
    found = []
    for name in wizard_names():
        what = f"{WIZARD}{name}"
        with suppress(HashellError):  # skip a user's wizard that cannot be loaded
            wizard = load_wizard(name)
            absent = only and not _agents_of(wizard) <= there
            if wizard.text:  # otherwise it only prepares hosts
                found.append(_addable(what, name, wizard.summary, known.get(what, ""), places.get(what, 0), absent))
    for element in config.objects():
        if element.tag == "template":
            name = object_id(element)
            found.append(
                CatalogueEntry(f"@{name}", f"@{name}", "a new resource from this template", read_agent(element).type)
            )
    found += [CatalogueEntry(what, name, about, words, last) for what, name, about, words in _OTHERS]
    if not only:  # nodes are added to a running cluster with `cluster join`
        found.append(CatalogueEntry("node", "node", "a cluster node", "add machine computer", last))
    set_ups = wizard_names()
    for name in dict.fromkeys([*known_names(), *installed]):
        if not name.endswith("@"):  # a systemd template unit
            about = summary_of(name) or _NO_DEVICES.get(name) or _kind(name)
            short = _short_agent_name(name)
            title = name.removeprefix("ocf:") if short in set_ups else short
            place, absent = places.get(name, last + 1), only and name not in there
            found.append(_addable(name, title, about, known.get(name, ""), place, absent))
    for name in config.node_names():
        found.append(CatalogueEntry(f"node {name}", f"node {name}", "its attributes and capacity", "", last))
    return found


def _addable(what: str, name: str, about: str, words: str, place: int, absent: bool) -> CatalogueEntry:
    return CatalogueEntry(what, name, f"not installed here: {about}" if absent else about, words, place, absent)


def _agents_of(wizard: Wizard) -> set[str]:
    """Return the agents that a wizard needs regardless of its parameters."""
    always = (line for line in wizard.text.splitlines() if not line.startswith(("?", "!")))
    return {agent for line in always for agent in _AGENT.findall(line)}


def _short_agent_name(name: str) -> str:
    """Return an agent's name without the usual class and provider prefix."""
    return name.removeprefix("ocf:heartbeat:").removeprefix("ocf:").removeprefix("stonith:")


def _is_old_plugin(name: str) -> bool:
    """Return whether a fence agent is a legacy cluster-glue plugin.

    Debian installs these plugins along with Pacemaker, so their presence does not mean that the user has such a device.
    """
    return name == "stonith:fence_legacy" or (is_fence_agent(name) and not name.startswith("stonith:fence_"))


def _kind(name: str) -> str:
    if _is_old_plugin(name):
        return "an old fencing plug-in of cluster-glue"
    standard = name.partition(":")[0]
    return {"systemd": "a systemd service on this host", "stonith": "a fencing device"}.get(
        standard, "installed on a node"
    )


def search_catalogue(things: Sequence[CatalogueEntry], text: str) -> list[CatalogueEntry]:
    """Search the wizards, agents and object types that the user can add, and return the best matches first.

    An entry must match every word of `text`. If none does, typos are tolerated. Agents that are not installed come
    last. An empty query matches everything, with wizards first and legacy cluster-glue fence plugins last.
    """
    words = text.lower().split()
    scored = _score_entries(things, words, _match_score) or _score_entries(things, words, _fuzzy_match_score)

    def is_last(thing: CatalogueEntry) -> bool:
        return thing.absent or (not words and _is_old_plugin(thing.what))

    scored.sort(key=lambda pair: (is_last(pair[1]), -pair[0], pair[1].place, pair[1].name))
    return [thing for _, thing in scored[:_MAX_RESULTS]]


def _score_entries(
    things: Sequence[CatalogueEntry], words: Sequence[str], fit: Callable[[CatalogueEntry, str], int]
) -> list[tuple[int, CatalogueEntry]]:
    return [(sum(scores), thing) for thing in things if all(scores := [fit(thing, word) for word in words])]


def _match_score(thing: CatalogueEntry, word: str) -> int:
    """Score a search word against a catalogue entry's name, keywords and description, from 0 to 100."""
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


def _fuzzy_match_score(thing: CatalogueEntry, word: str) -> int:
    """Score how well a search word matches an entry in the catalogue of objects to add; 0 means no match.

    A word of four or more letters also matches if it is slightly misspelled.
    """
    names = [thing.name.lower().rpartition(":")[2], *thing.words.lower().split()]
    near = len(word) > 3 and difflib.get_close_matches(word, names, 1, 0.8)
    return _match_score(thing, word) or (20 if near else 0)
