"""The display options of crm_mon and crm_simulate."""

from __future__ import annotations

from collections.abc import Mapping

from hashell.lightclass import dataclass, field


@dataclass(frozen=True)
class Display:
    """Options that select the sections and level of detail of a cluster status listing.

    The defaults match crm_simulate's output.
    """

    inactive: bool = True  # include inactive resources (-r)
    pending: bool = False  # show pending operations as states, such as Starting
    detail: bool = False  #: node ids and every instance of a clone (-R)
    by_node: bool = False  #: resources below their nodes (-n)
    brief: bool = False  #: numbers of resources by agent (-b)
    failcounts: bool = False  #: (-f)
    operations: bool = False  #: (-o)
    timing: bool = False  #: operations with times and results (-t)
    attributes: bool = False  #: (-A)
    tickets: bool = False  #: (-c)
    bans: bool = False  #: negative location constraints (-L)
    ban_prefix: str = ""  # show only bans with this id prefix
    headers: bool = True  # if False, omit the summary except for a missing DC (-D)
    omitted: tuple[str, ...] = ()  #: names of crm_mon's sections, and `locations` (of primitives)
    hidden_nodes: frozenset[str] = frozenset()  #: names of the nodes that --node leaves out
    hidden_resources: frozenset[str] = frozenset()  #: ids of the resources that --node or --resource leaves out
    fencing_level: int = 1  #: 0 none, 1 failed and pending, 2 last successes too, 3 everything (-m)
    description: bool = False  #: descriptions of resources (--show-description)
    lost: bool = False  # show resources on lost nodes as Lost, where crm_mon shows Started
    unknown: Mapping[str, str] = field(
        default_factory=dict
    )  # why a resource's state is unknown, by id; a hashell extension
    is_probing: bool = False  # a clone's state is unknown on the nodes that have yet to probe it; likewise
