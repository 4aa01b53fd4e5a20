"""The CIB as another machine has it, for one that only votes or is stopped."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from lxml import etree

from hashell.client.hosts import Host
from hashell.deploy.machines.unit import elsewhere
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.model.xmltext import parse


@dataclass(frozen=True)
class Witness:
    """A machine on which the cluster runs, and what it knows."""

    host: Host
    cib: etree._Element


def witness_among(hosts: Iterable[Host]) -> Witness | None:
    """This machine if it is one, else the first; None when none of them answers with a CIB."""
    for host in sorted(hosts, key=lambda host: not host.local):
        with suppress(HashellError, etree.XMLSyntaxError, ValueError):
            # The configuration is shown where no cluster runs, too. The state is not.
            status = parse(elsewhere(host, "cibstatus show").stdout)
            cib = parse(elsewhere(host, "configure show xml").stdout)
            cib.append(status)
            return Witness(host, cib)
    return None
