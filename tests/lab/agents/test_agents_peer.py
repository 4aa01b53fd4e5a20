"""hashell's agents compared with Pacemaker's agents of the same names, on a Pacemaker node.

The tests compare the metadata, the exit codes and the resulting node attributes.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from lxml import etree

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for

THEIRS = "/usr/lib/ocf/resource.d/pacemaker"
AGENTS = (
    "ClusterMon",
    "HealthCPU",
    "HealthIOWait",
    "HealthSMART",
    "SysInfo",
    "attribute",
    "controld",
    "ifspeed",
    "ping",
)
OURS = f"{peerlab.HOST_LIB}/hashell/ra/agents/pacemaker"

HERE, NOBODY = f"{peerlab.NET}.1", f"{peerlab.NET}.99"

#: Agent, and its actions in order, each with parameters. None of the results depends on how busy the machine is.
STORIES: dict[str, tuple[str, list[tuple[str, dict[str, str]]]]] = {
    "ping": (
        "ping",
        [
            ("monitor", {"host_list": HERE}),
            ("validate-all", {}),
            ("start", {"host_list": f"{HERE} {NOBODY}"}),
            ("monitor", {"host_list": HERE, "multiplier": "100"}),
            ("reload-agent", {"host_list": HERE}),
            ("monitor", {"host_list": NOBODY, "failure_score": "1", "attempts": "1", "timeout": "1"}),
            ("stop", {"host_list": HERE}),
            ("stop", {"host_list": HERE}),
            ("nonsense", {"host_list": HERE}),
        ],
    ),
    "cpu": (
        "HealthCPU",
        [
            ("monitor", {}),
            ("start", {}),
            ("monitor", {"yellow_limit": "0", "red_limit": "0", "dampening": "0"}),
            ("monitor", {"yellow_limit": "x"}),
            ("validate-all", {"red_limit": "101"}),
            ("stop", {"yellow_limit": "0", "red_limit": "0"}),
            ("monitor", {}),
        ],
    ),
    "iowait": (
        "HealthIOWait",
        [
            ("monitor", {}),
            ("start", {}),
            ("monitor", {"red_limit": "-1", "dampening": "0"}),
            ("monitor", {"red_limit": "101", "yellow_limit": "-1", "dampening": "0"}),
            ("validate-all", {"red_limit": "x"}),
        ],
    ),
    "facts": (
        "SysInfo",
        [
            ("monitor", {}),
            ("start", {}),
            ("monitor", {"min_disk_free": "9999999"}),
            ("validate-all", {"disk_unit": "x"}),
            ("validate-all", {"disks": "/nosuch"}),
            ("validate-all", {"min_disk_free": "x"}),
            ("stop", {}),
            ("monitor", {}),
        ],
    ),
    "attribute": (
        "attribute",
        [
            ("monitor", {}),
            ("start", {}),
            ("monitor", {}),
            ("monitor", {"active_value": "8"}),
            ("reload", {"active_value": "8"}),
            ("migrate_to", {}),
            ("monitor", {}),
            ("monitor", {"inactive_value": "3"}),
            ("migrate_from", {}),
            ("stop", {}),
            ("stop", {}),
        ],
    ),
    "speed": (
        "ifspeed",
        [
            ("start", {}),
            ("start", {"iface": "eth0"}),
            ("monitor", {"ip": HERE, "weight_base": "10"}),
            ("monitor", {"iface": "lo"}),
            ("stop", {"iface": "lo"}),
            ("monitor", {"iface": "lo"}),
        ],
    ),
    "page": (
        "ClusterMon",
        [
            ("monitor", {}),
            ("start", {"extra_options": "-n -r", "update": "2"}),
            ("start", {}),
            ("monitor", {}),
            ("stop", {}),
            ("monitor", {}),
            ("stop", {}),
        ],
    ),
    "dlm": ("controld", [("monitor", {}), ("start", {}), ("stop", {})]),
    "disks": ("HealthSMART", [("start", {}), ("monitor", {})]),
}
#: Attributes that both set, and those of them whose value changes by itself.
NAMES = ("pingd", "#health-cpu", "#health-iowait", "#health_disk", "arch", "os", "cpu_info", "cpu_speed", "cpu_cores",
         "cpu_load", "ram_total", "ram_free", "free_swap", "root_free", "opa-r", "ifspeed")  # fmt: skip
MOVING = ("cpu_load", "ram_free", "root_free")


@pytest.fixture(scope="module")
def host(lab: None) -> Iterator[Host]:
    """Yield a Pacemaker node that has hashell's command line and agents."""
    made = peerlab.up_real_with_shell(1)[0]
    wait_for("a DC", lambda: "node1" in made.run("crmadmin", "-D").stdout, 180)
    yield made


def _act(host: Host, folder: str, agent: str, action: str, params: dict[str, str], run: str) -> int:
    env = {
        "OCF_ROOT": "/usr/lib/ocf",
        "OCF_RESOURCE_INSTANCE": "r",
        "HA_VARRUN": run,
        "HA_RSCTMP": run,
        "HA_logfacility": "none",
        **{f"OCF_RESKEY_{name}": value for name, value in params.items()},
    }
    words = [f"{name}={value}" for name, value in env.items()]
    # What an agent leaves in the background may keep its output open.
    quiet = ("sh", "-c", 'exec "$0" "$@" > /dev/null 2>&1')
    return host.run(*quiet, "env", *words, f"{folder}/{agent}", action, timeout=300).returncode


def _attributes(host: Host) -> dict[str, str]:
    asked = "; ".join(f"attrd_updater -n '{name}' -Q" for name in NAMES)
    shown = re.findall(r'name="(.*?)" .*value="(.*)"', host.run("sh", "-c", asked).stdout)
    return {name: "some" if name in MOVING else value for name, value in shown}


@pytest.mark.timeout(900)
@pytest.mark.parametrize("story", STORIES)
def test_exit_codes_and_attributes_match_pacemakers_agents(host: Host, story: str) -> None:
    agent, steps = STORIES[story]
    seen: dict[str, list[object]] = {}
    for who, folder in (("theirs", THEIRS), ("ours", OURS)):
        run = f"/run/{story}-{who}"
        host.run("mkdir", "-p", run, check=True)
        host.run("sh", "-c", "; ".join(f"attrd_updater -n '{name}' -U before" for name in NAMES))
        seen[who] = []
        for action, params in steps:
            code = _act(host, folder, agent, action, params, run)
            # The original's SysInfo tells its facts only from the first monitor on: at start it gives a wrong delay.
            told = {} if (agent, action) == ("SysInfo", "start") else _attributes(host)
            seen[who].append((action, params, code, told))
    assert seen["ours"] == seen["theirs"]


def _interface(host: Host, path: str) -> tuple[dict, dict]:
    """Return the parameters with types and defaults, and the actions with their timeouts."""
    text = host.run("env", "OCF_ROOT=/usr/lib/ocf", path, "meta-data", check=True).stdout
    root = etree.fromstring(text.encode())
    parameters = {}
    for one in root.iter("parameter"):
        content = one.find("content")
        assert content is not None
        kind, default = content.get("type"), content.get("default") or ""
        parameters[one.get("name")] = {**one.attrib, "type": kind, "default": default}
    return parameters, {one.get("name"): dict(one.attrib) for one in root.iter("action")}


@pytest.mark.parametrize("agent", AGENTS)
def test_metadata_matches_pacemakers_agents(host: Host, agent: str) -> None:
    def plain(value: object) -> object:
        """Remove redundant attributes: `required="0"` and depth 0."""
        if not isinstance(value, dict):
            return value
        return {k: plain(v) for k, v in value.items() if (k, v) not in (("required", "0"), ("depth", "0"))}

    mine, real = _interface(host, f"{OURS}/{agent}"), _interface(host, f"{THEIRS}/{agent}")
    if agent == "controld":  # Pacemaker 3.0.2 added this name
        real[0]["allow_fencing_disabled"] = {**real[0]["allow_stonith_disabled"], "name": "allow_fencing_disabled"}
    assert [plain(part) for part in mine] == [plain(part) for part in real]


def test_bundled_agents_are_not_offered_on_a_pacemaker_cluster(host: Host) -> None:
    assert "hashell" not in host.run("hashell", "ra", "classes", check=True).stdout
    assert "webserver" not in host.run("hashell", "ra", "list", "ocf", check=True).stdout
    assert "ping" in host.run("hashell", "ra", "list", "ocf", "pacemaker", check=True).stdout
    refused = host.run("hashell", "configure", "primitive", "w", "ocf:hashell:webserver", "op", "monitor")
    assert refused.returncode and "ocf:hashell:webserver" in refused.stderr


@pytest.mark.parametrize("provider", ["pacemaker", "heartbeat"])
@pytest.mark.parametrize("agent", ["Dummy", "Stateful"])
def test_a_fallback_agent_has_all_parameters_and_actions(host: Host, provider: str, agent: str) -> None:
    bundled = _interface(host, f"{OURS}/../ocf/{agent}")
    real = _interface(host, f"{THEIRS}/../{provider}/{agent}")
    assert [{*theirs} - {*ours} for ours, theirs in zip(bundled, real)] == [set(), set()]


@pytest.mark.parametrize("unique", ["false", "true"])
@pytest.mark.parametrize("agent", ["HealthCPU", "HealthIOWait", "SysInfo", "attribute", "ifspeed", "ping"])
def test_each_agent_finds_a_resource_that_the_other_started(host: Host, agent: str, unique: str) -> None:
    params = {"host_list": HERE, "attempts": "1", "timeout": "1s", "iface": "eth0", "CRM_meta_globally_unique": unique}
    for first, second in ((THEIRS, OURS), (OURS, THEIRS)):
        steps = ((first, "start"), (second, "monitor"), (second, "stop"), (second, "monitor"), (first, "stop"))
        assert [_act(host, folder, agent, action, params, "/run") for folder, action in steps] == [0, 0, 0, 7, 0]
