"""The arguments of a fence agent call, from a device's parameters (docs/protocols/daemons.md 5.2). Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hashell.model.options.fencing import is_fencer_option
from hashell.model.values.fence_parameters import parse_host_map

#: In the fence-agents library these are two names of one option, and the later line wins.
_OUTLET_NAMES = ("port", "plug")


def agent_action(params: Mapping[str, str], action: str) -> str:
    """Return the action to pass to a fence agent when the fencing action `action` is requested.

    The device parameter `pcmk_<action>_action` overrides the request. Otherwise the device parameter `action=off` turns
    a reboot into `off`, as in Pacemaker 2. Other values of that parameter are ignored, as in Pacemaker 3. Honouring
    `status` or `on` would make a node that is still running count as fenced.
    """
    default = "off" if action == "reboot" and params.get("action") == "off" else action
    return params.get(f"pcmk_{action}_action") or default


def agent_arguments(
    params: Mapping[str, str], declared: Collection[str], action: str, target: str, nodeid: str
) -> list[tuple[str, str]]:
    """Return the (name, value) pairs to write to a fence agent's standard input, in order.

    They consist of the device's parameters, the action, and arguments such as `plug` that identify the node to fence.
    If the device's configuration already sets such an argument, its value is kept. `declared` are the parameter names
    in the agent's metadata. `target` and `nodeid` are the node's name and id, and each is "" if there is none.
    """
    arguments = {name: value for name, value in params.items() if not _is_for_fencer(name)}
    arguments["action"] = agent_action(params, action)
    if target:
        outlet = parse_host_map(params.get("pcmk_host_map", "")).get(target.lower(), target)
        for name in _host_arguments(params, declared):
            if params.get(name, "").lower() in ("", "dynamic"):
                arguments[name] = outlet
        arguments.setdefault("nodename", target)
        if nodeid and "nodeid" in declared:
            arguments.setdefault("nodeid", nodeid)
    if "port" in arguments and "plug" in arguments:
        winner = "plug" if arguments["plug"] else "port"
        arguments[winner] = arguments.pop(winner)
    return list(arguments.items())


def _host_arguments(params: Mapping[str, str], declared: Collection[str]) -> list[str]:
    """Return the names of the fence agent parameters, such as `plug`, that identify the node to fence.

    If the device sets `pcmk_host_argument`, that setting decides. Otherwise the candidates are `port` and `plug`, if
    they are among the agent's `declared` parameters. Return the candidates that the device already has a value for, or
    else just the first candidate.
    """
    if explicit := params.get("pcmk_host_argument"):
        return [] if explicit.lower() == "none" else [explicit]
    names = [name for name in _OUTLET_NAMES if name in declared]
    return [name for name in names if params.get(name)] or names[:1]


def _is_for_fencer(name: str) -> bool:
    return name.lower() == "action" or name == "crm_feature_set" or "CRM_meta" in name or is_fencer_option(name)
