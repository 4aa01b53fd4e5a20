"""The semantic check of what the nodes need: files and cards that services do not start without, alerts' programs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from pathlib import PurePath

from lxml import etree

from hashell.grammar.checkaddresses import may_get_cards
from hashell.grammar.cib import object_id
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import AbsentFile, NoNetwork

#: The parameters that name them, by type of agent. Without such a file these agents do not start.
_NEEDED = {"apache": "configfile", "haproxy": "conffile", "nginx": "configfile", "webserver": "docroot"}
#: Parameters of resources that bring a folder with all that is in it.
_BRINGING = ("directory", "mountpoint")


#: Where Linux has a folder for each network card.
_CARDS = "/sys/class/net"


def absent_cards(
    config: Configuration, elements: Iterable[etree._Element], has: Callable[[str, bool], bool | None]
) -> Iterator[NoNetwork]:
    """Floating addresses for a network card that no node has, and no resource makes. has: as for files."""
    if may_get_cards(config):
        return
    for element in elements:
        is_address = element.tag == "primitive" and config.query.agent(element).type == "IPaddr2"
        card = config.query.parameters(element).get("nic", "").partition(":")[0] if is_address else ""
        if card and "/" not in card and has(f"{_CARDS}/{card}", False) is False:
            hint = "`ip link` on a node lists them; without nic= the address finds its own"
            yield NoNetwork(owner=object_id(element), message=f"no node has a network card named {card}", hint=hint)


def absent_files(
    config: Configuration, elements: Iterable[etree._Element], has: Callable[[str, bool], bool | None]
) -> Iterator[AbsentFile]:
    """Those of the elements that would not find what they need, nor get it with a file system.

    has: whether a node has a file, and can run it if that is asked, too; None where that is not known.
    """
    parameters = map(config.query.parameters, config.query.primitives())
    brought = [PurePath(value) for given in parameters for name in _BRINGING for value in given.possible(name)]
    for element in elements:
        name = _NEEDED.get(config.query.agent(element).type) if element.tag == "primitive" else None
        path = PurePath(config.query.parameters(element).get(name, "") if name else "")
        covered = not path.is_absolute() or any(map(path.is_relative_to, brought))
        if not covered and has(str(path), False) is False:
            hint = "make it on each node, or add the file system that has it"
            yield AbsentFile(owner=object_id(element), message=f"no node has its {name} {path}", hint=hint)
        program = element.get("path", "") if element.tag == "alert" else ""
        if program and has(program, True) is False:
            hint = f"each node needs it: put it there, and `chmod +x {program}`"
            message = f"no node can run {program}, so nobody is told"
            yield AbsentFile(owner=object_id(element), message=message, hint=hint)
