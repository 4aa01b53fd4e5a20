"""The commands of a transaction one by one: nodes of older releases in the cluster know no transactions. Pure."""

from __future__ import annotations

from lxml import etree

from hashell.model.document import CallOption, copy_tree
from hashell.model.featureset import TRANSACTIONS, kept_feature_set, knows
from hashell.model.request.apply import CibRequest
from hashell.model.version import counter

#: What each command takes over from the request.
_ASKED_BY = ("cib_clientid", "cib_clientname", "acl_target", "cib_user", "src")


def are_needed(cib: etree._Element, request: etree._Element) -> bool:
    """Whether a request has to be taken apart in the cluster that has this CIB."""
    kept = kept_feature_set(cib.get("crm_feature_set"))
    return request.get("cib_op") == "cib_commit_transact" and not knows(kept, TRANSACTIONS)


def commands(request: etree._Element) -> list[etree._Element]:
    """The commands of a transaction as requests of the same client, which gets the answer to the last one.

    They are those that `perform` would carry out, and no others: a trial with it decides whether they are sent.
    """
    found = [copy_tree(element) for element in CibRequest.of(request).commands or ()]
    answered = counter(request, "cib_callopt") & (CallOption.SYNC_CALL | CallOption.DISCARD_REPLY)
    for command in found:
        last = command is found[-1]
        options = counter(command, "cib_callopt") & ~CallOption.TRANSACTION
        options |= answered if last else CallOption.DISCARD_REPLY
        command.set("cib_callopt", str(int(options)))
        command.set("cib_callid", request.get("cib_callid", "") if last else "0")
        for name in _ASKED_BY:
            if (value := request.get(name)) is not None:
                command.set(name, value)
    return found
