"""The `configure verify` warnings about resources that may be unreachable or unable to start."""

from __future__ import annotations

from copy import deepcopy

from lxml import etree

Warnings = tuple[tuple[str, str, str], ...]  # object id, message and remedy


def find_config_warnings(cib: etree._Element) -> Warnings:
    """Return warnings about configuration mistakes that would not show up as an immediate failure."""
    if cib.find("configuration/resources//nvpair") is None:
        return ()
    from hashell.grammar.checks.addresses import check_required_addresses, check_server_reachability  # slow to import
    from hashell.grammar.checks.constraints import check_contradictions
    from hashell.grammar.checks.order_cycles import find_order_cycles
    from hashell.grammar.editable_cib import Cib

    root = etree.Element("cib")
    root.extend(deepcopy(each) for each in cib.iterfind("configuration"))  # Cib adds missing sections
    config = Cib(root)
    elements = config.objects()
    found = [
        check(config, elements)
        for check in (check_server_reachability, check_required_addresses, check_contradictions, find_order_cycles)
    ]
    return tuple((each.owner, each.message, each.hint) for warnings in found for each in warnings)
