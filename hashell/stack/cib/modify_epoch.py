"""Rewrites `cib_modify` requests so that all nodes increment the CIB version in the same way. No I/O.

Pacemaker 2.1.5 does not increment the epoch when a `cib_modify` creates an element in a named section
(docs/protocols/daemons.md 2.5). Its CIB version would then differ from the other nodes'. Wrapping the new element in
its section's element makes that release increment the epoch too.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption, find_section, section_path
from hashell.model.cib.feature_set import TRANSACTIONS, effective_feature_set, is_feature_set_at_least
from hashell.model.cib_requests.xml_operations import find_by_tag_and_id
from hashell.stack.cib.clients import read_options


def wrap_in_section(cib: etree._Element, request: etree._Element) -> None:
    """Rewrite a `cib_modify` request that creates an element, so that older Pacemaker peers raise the epoch.

    They do so only if the new element is wrapped in its section's element, such as `<constraints>`. The request is left
    unchanged if the cluster's feature set rules out such peers.
    """
    section = request.get("cib_section", "")
    options = read_options(request)
    creates = request.get("cib_op") == "cib_modify" and CallOption.CAN_CREATE in options
    payload = next(request.iterfind("cib_calldata/*"), None)
    if not creates or payload is None or CallOption.XPATH in options or payload.tag in (section, "cib"):
        return
    if is_feature_set_at_least(effective_feature_set(cib.get("crm_feature_set")), TRANSACTIONS):
        return
    where = find_section(cib, section)
    if (section_path(section) or "").count("/") == 3 and (where is None or find_by_tag_and_id(where, payload) is None):
        holder = request.find("cib_calldata")
        assert holder is not None
        etree.SubElement(holder, section).append(payload)
