"""The facts that hashell needs about the agent of a workload. Each default describes an unknown agent."""

from collections.abc import Callable, Mapping
from typing import NamedTuple

from hashell.model.query import Attributes
from hashell.model.replica_state import Query


class Profile(NamedTuple):
    """The behaviour of one OCF agent. A workload with several agents has a profile for each."""

    workload: str = ""  #: its module's name; every workload has data that two nodes must not write at once
    services: tuple[str, ...] = ()  #: the units or init scripts that a resource can use instead of the agent
    units: tuple[str, ...] = ()  #: those that the agent starts, or whose restart propagates to them; run `make pages`
    port: str = ""  #: the server's default
    programs: tuple[str, ...] = ()  #: the names of the server's processes and units
    tools: tuple[str, ...] = ()  #: the cluster's tools that are called from outside the agent's PATH
    utilization: tuple[str, ...] = ()  #: the attributes that the agent sets on its own resource
    check_level: int = 0  #: the OCF_CHECK_LEVEL without which the monitor cannot notice a hang
    has_intrusive_monitor: bool = False  #: a monitor outside the cluster's control can disturb another node's server
    has_fragile_port: bool = False  #: the server blocks a client that connects without logging in
    needs_address: bool = False  #: the server usually needs its virtual IP at its start
    grants_delegations: bool = False  #: clients may hold locks that the server does not know
    address_parameter: str = ""  #: names an address that another resource must provide
    nodes_parameter: str = ""  #: lists cluster nodes by name
    guest_parameter: str = ""  #: names a virtual machine, of which the agent can show that it was never handed over
    exclusive_parameter: str = ""  #: names storage that only one instance may use
    device: tuple[str, str] | None = None  #: the parameter that names a replicated device, and its path with `{}`
    always_replicates: bool = False  #: even if the resource is not promotable
    compares_replicas: bool = False  #: a restarted replica is not promoted until it has been compared with its peers
    scores_standbys: bool = False  #: the agent removes the promotion score of a replica that is behind
    records_status: bool = False  #: it records which standby is current; that can score below 0 until it is elected
    elects_primary: bool = False  #: it scores only an election's winner, once the primary is gone, whatever the list
    holds_crashed_instances: bool = False  #: `resource guard` keeps them out of the agent's election; see `holds`
    hold_module: str = ""  #: the program that can hold such an instance after a failed stop, which then succeeds
    keeps_election: bool = False  #: the agent keeps its own list in `model/election.py`'s record, and heals itself
    open_prefixes: tuple[str, ...] = ()  #: any parameter that begins with one of these is valid, and reloadable
    #: For the name and value of such a parameter: a clause that says why it is unusable and a remedy, or None.
    check_setting: Callable[[str, str], tuple[str, str] | None] = lambda name, value: None
    #: Whether, with these parameters, the agent runs `crm_resource --ban` for a standby whose data has diverged.
    bans_standbys: Callable[[Mapping[str, str]], bool] = lambda parameters: False
    #: Whether the primary waits for a lost replica for only a limited time, and then writes alone.
    has_write_timeout: Callable[[Attributes, bool], bool] = lambda parameters, is_promotable: False
    runs_standbys: bool = True  #: an unpromoted instance has a running server
    query: Query | None = None  #: asks the running server for its true state
    final_query: Query | None = None  #: finds where a demoted server's log ends, if the agent does not compare that
