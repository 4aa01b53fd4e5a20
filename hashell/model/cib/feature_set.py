"""The CRM feature set that a mixed-version cluster stays compatible with, as recorded in its CIB.

A Pacemaker DC writes its own feature set to the CIB, after which older nodes cannot join. A hashell DC keeps the
recorded one until the user raises it, so that older nodes can rejoin (docs/protocols/daemons.md 1.4).
"""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.cib.version import FEATURE_SET, compare_feature_sets

# Feature set and newest schema of Pacemaker 2.1.5, the oldest release that hashell has run with.
_OLDEST, _OLD_SCHEMA = "3.16.1", "pacemaker-3.9"
# First feature sets with timestamps instead of flags in node states, and with CIB transactions.
TIMES, TRANSACTIONS = "3.18.0", "3.19.0"
# The newest supported feature set (Pacemaker 3.0.3), which renames the fencing options.
NEWEST = RENAMED = "3.20.5"
# From this feature set on, the attribute managers purge a lost node's transient attributes, not the DC.
PURGED_BY_ATTRD = "3.20.5"
# From this feature set on (Pacemaker 3.0.2), a UTC offset in a date needs no space before it.
_READS_OFFSETS = "3.20.5"
#: The transient node attribute with the release of hashell. It is set before `#feature-set`.
VERSION_ATTRIBUTE = "#hashell-version"


def effective_feature_set(told: str | None) -> str:
    """Return the CRM feature set to use: the CIB's if it is older but still supported, else hashell's own."""
    if told and compare_feature_sets(_OLDEST, told) <= 0 and compare_feature_sets(told, FEATURE_SET) < 0:
        return told
    return FEATURE_SET


def is_feature_set_at_least(feature_set: str, since: str) -> bool:
    """Return whether a CRM feature set is the given version or newer."""
    return compare_feature_sets(feature_set, since) >= 0


def has_renamed_options(cib: etree._Element) -> bool:
    """Return whether every node that can join a cluster knows the newer names of the cluster options."""
    return is_feature_set_at_least(cib.get("crm_feature_set", ""), RENAMED)


def pinned_feature_set(cib: etree._Element) -> str:
    """Return the older feature set that the cluster is pinned to so that older nodes can rejoin, or "" if none."""
    kept = effective_feature_set(cib.get("crm_feature_set"))
    return kept if kept != FEATURE_SET else ""


def feature_set_for_schema(schema: str) -> str:
    """Choose a CRM feature set for a new cluster that the installed Pacemaker tools can work with.

    `schema` is the newest CIB schema that those tools know. If it equals hashell's newest schema, return hashell's own
    feature set. Otherwise return the oldest feature set that hashell supports.
    """
    return _OLDEST if schema != HIGHEST_SCHEMA else FEATURE_SET


def older_members(cib: etree._Element) -> list[str]:
    """Return the joined cluster nodes that report no feature set, or one older than hashell's."""
    found = []
    for state in cib.iterfind("status/node_state"):
        said = state.find("transient_attributes/instance_attributes/nvpair[@name='#feature-set']")
        here = state.get("join") == "member" and state.get("remote_node") != "true"
        if here and not is_feature_set_at_least(said.get("value", "") if said is not None else "", FEATURE_SET):
            found.append(state.get("uname", ""))
    return found


def list_nodes_ignoring_offsets(cib: etree._Element) -> list[str]:
    """Return the cluster nodes that may ignore the UTC offset in a date such as `2027-03-06T22:00:00-08:00`.

    That includes offline nodes, whose release is unknown.
    """
    found = []
    for state in cib.iterfind("status/node_state"):
        values = {pair.get("name"): pair.get("value", "") for pair in state.iterfind("transient_attributes/*/nvpair")}
        is_newer = VERSION_ATTRIBUTE in values or is_feature_set_at_least(
            values.get("#feature-set", ""), _READS_OFFSETS
        )
        if not is_newer and state.get("remote_node") != "true":
            found.append(state.get("uname") or state.get("id", ""))
    return found


def newest_schema(cib: etree._Element) -> str | None:
    """Return the newest schema that the cluster's pinned feature set allows, or None if there is no limit."""
    return _OLD_SCHEMA if pinned_feature_set(cib) else None


def feature_set_in_patch(diff: etree._Element) -> str:
    """Return the CIB's `crm_feature_set` after a patchset, or "" if the patchset leaves the root unchanged."""
    roots = (change.find("change-result/cib") for change in diff.iterchildren("change") if change.get("path") == "/cib")
    return next((root.get("crm_feature_set", "") for root in roots if root is not None), "")


def downgrade_node_states(element: etree._Element) -> None:
    """Convert the `in_ccm` and `crmd` timestamps in node states to the flags that older Pacemaker expects."""
    for state in element.iter("node_state"):
        for name, words in (("in_ccm", ("false", "true")), ("crmd", ("offline", "online"))):
            if state.get(name, "").isdigit():
                state.set(name, words[state.get(name) != "0"])
