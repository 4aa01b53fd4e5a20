"""What is configured so that a service may not be reached, or not start: what `configure verify` warns of."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.lightclass import replace

if TYPE_CHECKING:
    from hashell.status.board.views import Board

Warnings = tuple[tuple[str, str, str], ...]  #: objects, what is wrong with each, and what helps


def with_warnings(board: Board, cib: etree._Element, known: Warnings | None = None) -> Board:
    """known: those of the same configuration, if somebody has them."""
    if board.partial:  # it would look wrong for what is missing
        return board
    return replace(board, warnings=warnings_of(cib) if known is None else known)


def warnings_of(cib: etree._Element) -> Warnings:
    """Those that the configuration alone tells, and that no failure will tell at once."""
    if cib.find("configuration/resources//nvpair") is None:
        return ()
    from hashell.grammar.checkaddresses import unbrought, unconnected  # they take longer to load than many a status
    from hashell.grammar.checkorders import find_order_cycles
    from hashell.grammar.checkrules import contradictions
    from hashell.grammar.cib import Cib

    root = etree.Element("cib")
    root.extend(deepcopy(each) for each in cib.iterfind("configuration"))  # looking at one adds missing sections
    config = Cib(root)
    elements = config.objects()
    found = [check(config, elements) for check in (unconnected, unbrought, contradictions, find_order_cycles)]
    return tuple((each.owner, each.message, each.hint) for warnings in found for each in warnings)
