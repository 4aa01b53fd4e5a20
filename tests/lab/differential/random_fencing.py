"""Seeded fence devices, topologies and requests for the recording agent, `fence_recorder.sh`.

Configurations in which hashell differs from Pacemaker on purpose (docs/protocols/daemons.md 5.5) are not generated.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random

from lxml import etree
from lxml.builder import E

#: Every delay and timeout is a multiple of this many seconds, so that it can be measured on a busy host.
TICK = 4
_DURATIONS = (f"{TICK}", f"{TICK}s", f"{TICK}000ms", f"{TICK}.0s", f"{TICK}seconds")
_SWITCHING = "off,reboot,cut,cycle"
#: For each agent: its parameters, its actions other than `on`, and the attributes of `on` if it has that action.
AGENTS: dict[str, tuple[str, str, dict[str, str] | None]] = {
    "fence_both": ("port plug", "off reboot list status", {}),
    "fence_port": ("port", "off reboot list status", {}),
    "fence_plug": ("plug nodeid", "off reboot status", {}),
    "fence_bare": ("", "off reboot", {}),
    "fence_no_on": ("port plug", "off reboot", None),
    "fence_no_reboot": ("port plug", "off", {}),
    "fence_automatic": ("port plug", "off", {"automatic": "1"}),
    "fence_required": ("plug", "off", {"required": "1"}),
}


@dataclass(frozen=True)
class Device:
    """A fence device. `form` is how the CIB expresses it."""

    id: str
    agent: str
    params: dict[str, str]
    meta: dict[str, str]
    form: str


@dataclass(frozen=True)
class Case:
    """One request with its own target and devices. A `timed` case has delays and timeouts, any other has retries."""

    target: str
    devices: list[Device]
    levels: list[list[str]]
    action: str
    delay: int
    timed: bool


def agent_metadata(agent: str) -> str:
    """Return the metadata document of one of AGENTS."""
    parameters, actions, on = AGENTS[agent]
    root = E(
        "resource-agent",
        E.parameters(*(E.parameter(E.content(type="string"), name=name) for name in parameters.split())),
        E.actions(*(E.action(name=name) for name in [*actions.split(), "monitor", "metadata"])),
        name=agent,
    )
    root[0].append(E.parameter(E.content(type="string", default="cycle"), name="method"))  # one call, as in Pacemaker
    root[0].append(E.parameter(E.content(type="string", default="power"), name="hashell_device_kind"))
    if on is not None:
        root[1].append(E.action(name="on", **on))
    return etree.tostring(root, encoding="unicode")


def generate_case(seed: int) -> Case:
    """Return the case of a seed."""
    random, target = Random(seed), f"t{seed}x"
    timed = random.random() < 0.7
    action = random.choice(["reboot", "reboot", "reboot", "fence", "unfence"])
    sizes = random.choice([[], [], [1], [2], [3], [1, 1], [1, 2], [2, 1], [2, 2], [1, 1, 1]])
    levels = [[f"{target}-{level}{place}" for place in range(size)] for level, size in enumerate(sizes)]
    devices = [
        _generate_device(random, name, target, 0.15 if level is levels[-1] else 0.6, timed=timed)
        for level in levels
        for name in level
    ]
    # Pacemaker takes devices outside a level in hash order: they have to be alike, or at most one.
    if not levels:
        device = _generate_device(random, target, target, 0.4, timed=timed)
        forms = random.choice([[device.form], [device.form, "clone"]])
        devices = [replace(device, id=f"{target}-{number}", form=form) for number, form in enumerate(forms)]
    elif action == "unfence":
        devices = [*(replace(device, agent="fence_both", meta={}) for device in devices[:-1]), devices[-1]]
    return Case(target, devices, levels, action, random.choice([0, 0, TICK, -1]) if timed else 0, timed)


def _generate_device(random: Random, name: str, target: str, failure_rate: float, *, timed: bool) -> Device:
    agent = random.choice(["fence_both", *AGENTS])
    params = {"case": target, "device": name, **_choose_hosts(random, target)}
    optional = {
        random.choice(["plug", "port"]): ["outlet-9"],
        "pcmk_host_argument": ["none", "NONE", "vm", "nodename"],
        "nodeid": ["77"],
        "password": ["two words", "a=b=", ""],
        "pcmk_reboot_action": ["off", "cycle"],
        "pcmk_off_action": ["cut"],
        "pcmk_on_action": ["restore"],
        random.choice(["action", "Action", "stonith-timeout", "pcmk_other", "pcmk_x1_timeout"]): ["reboot"],
    }
    if params.get("pcmk_host_check") != "status":
        optional["nodename"] = ["other-name"]
    for action in ("off", "reboot", "on"):
        if timed:
            params[f"pcmk_{action}_retries"] = "1"
            optional[f"pcmk_{action}_timeout"] = list(_DURATIONS)
        else:
            optional[f"pcmk_{action}_retries"] = ["0", "1", "3"]
    params |= {key: random.choice(values) for key, values in optional.items() if random.random() < 0.25}
    if timed and random.random() < 0.4:
        params |= _choose_delay(random, target)
    if random.random() < failure_rate:
        how = "hangs" if timed and random.random() < 0.3 else "fails"
        params[how] = _SWITCHING if how == "hangs" else random.choice([_SWITCHING, f"{_SWITCHING},on", "on,restore"])
    meta = random.choices([{}, {"provides": "unfencing"}, {"target-role": "Stopped"}], [16, 3, 1])[0]
    form = random.choices(["plain", "template", "set-ref", "pair-ref", "banned-group"], [10, 3, 3, 3, 1])[0]
    return Device(name, agent, params, meta, form)


def _choose_hosts(random: Random, target: str) -> dict[str, str]:
    listed = {"pcmk_host_check": "dynamic-list", "pcmk_action_limit": "-1"}
    choices = [
        (10, {"pcmk_host_list": random.choice([target, f"a,{target}", f"a {target.upper()};b"])}),
        (10, {"pcmk_host_map": random.choice([f"{target}:3", f"a:1;{target.upper()}=2,3", rf"{target}:vm\ 1 a:1"])}),
        (1, {"pcmk_host_list": "a"}),
        (1, {**listed, "outlets": target}),
        (2, {**listed, "pcmk_host_map": f"{target}:3", "outlets": random.choice(["3", target])}),
        (0.3, {"pcmk_host_check": "status", "pcmk_action_limit": "-1", "pcmk_status_retries": "1", "outlets": target}),
    ]
    return random.choices([params for _, params in choices], [weight for weight, _ in choices])[0]


def _choose_delay(random: Random, target: str) -> dict[str, str]:
    """Return delay parameters whose random part is less than a second."""
    duration = random.choice([*_DURATIONS, f"PT{TICK}S"])
    return random.choice(
        [
            {"pcmk_delay_base": duration},
            {"pcmk_delay_base": f"a:60;{target}:{duration}"},
            {"pcmk_delay_base": "a:60"},
            {"pcmk_delay_base": "60", "pcmk_delay_max": duration},
            {"pcmk_delay_base": duration, "pcmk_delay_max": str(TICK + 1)},
        ]
    )


def build_sections(cases: list[Case], banned_node: str) -> list[etree._Element]:
    """Return the CIB's resources, constraints and topology for the cases; `banned_node` may use no device."""
    resources, constraints, topology = E.resources(), E.constraints(), E("fencing-topology")
    constraints.append(E.rsc_location({"rsc-pattern": ".*"}, id="ban", node=banned_node, score="-INFINITY"))
    for case in cases:
        for device in case.devices:
            resources.extend(_build_resources(device))
        for index, level in enumerate(case.levels, 1):
            key = {"target": case.target} if len(case.devices) % 2 else {"target-pattern": f"^{case.target}$"}
            topology.append(E("fencing-level", key, id=f"{level[0]}-level", index=str(index), devices=",".join(level)))
    everywhere = E.rule(E.expression(id="any", attribute="#uname", operation="defined"), id="all", score="-1")
    constraints.append(E.rsc_location(everywhere, {"rsc-pattern": "-group$"}, id="ban-groups"))
    return [resources, constraints, topology]


def _build_resources(device: Device) -> list[etree._Element]:
    name, agent = device.id, {"class": "stonith", "type": device.agent}
    dummy = {"id": f"{name}-dummy", "class": "ocf", "provider": "pacemaker", "type": "Dummy"}
    sets = [
        E(tag, *(E.nvpair(id=f"{name}-{key}", name=key, value=value) for key, value in pairs.items()), id=name + tag)
        for tag, pairs in (("instance_attributes", device.params), ("meta_attributes", device.meta))
    ]
    if device.form == "template":
        return [E.template(agent, *sets, id=f"{name}-template"), E.primitive(id=name, template=f"{name}-template")]
    if device.form in ("set-ref", "pair-ref"):
        references = [
            E(each.tag, {"id-ref": each.get("id")})
            if device.form == "set-ref"
            else E(each.tag, *(E.nvpair({"id-ref": pair.get("id")}) for pair in each), id=f"{each.get('id')}-ref")
            for each in sets
        ]
        return [E.template(dummy, *sets), E.primitive(agent, *references, id=name)]
    primitive = E.primitive(agent, *sets, id=name)
    if device.form == "banned-group":
        return [E.group(E.primitive(dummy), primitive, id=f"{name}-group")]
    return [E.clone(primitive, id=f"{name}-clone") if device.form == "clone" else primitive]
