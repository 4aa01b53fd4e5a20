"""Environment variables for agents (docs/protocols/daemons.md 6.2). Callers pass in the inherited environment."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from hashell.model.values.scalars import is_true
from hashell.ra.agent_types import AgentJob
from hashell.ra.bundled_agents import SHELL_FUNCTIONS, TOOLS
from hashell.ra.exit_status import EXIT_REASON_PREFIX
from hashell.ra.tool_wrappers import is_real_tool
from hashell.settings import NodeSettings

#: Passed on verbatim instead of as OCF_RESKEY_…
_VERBATIM = frozenset({"OCF_CHECK_LEVEL"})
DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def daemon_environment(settings: NodeSettings, inherited: Mapping[str, str], python: str) -> dict[str, str]:
    """Return the environment variables common to all agents on this node.

    `python` is the interpreter for the bundled Python agents.
    """
    env = dict(inherited)
    env.update(settings.env)
    env.update(
        {
            "LC_ALL": "C",
            "HA_cluster_type": "corosync",
            "HA_logfacility": env.get("PCMK_logfacility", "daemon"),
            "HA_debug": "1" if settings.env.get("HASHELL_DEBUG") or is_true(env.get("PCMK_debug")) else "0",
            "HA_RSCTMP": str(settings.agent_dir),
            "PCMK_service": "pacemaker-execd",
            "PCMK_cluster_type": "corosync",
            "HASHELL_PYTHON": python,
            "HASHELL_SETTINGS": settings.to_json(),
            "HASHELL_TOOLS": str(tools_socket(settings)),
        }
    )
    if settings.name:
        env["HASHELL_NODE_NAME"] = settings.name
        # Marks all processes of a node; on an embedded one the supervisor has chosen a value already.
        env.setdefault("HASHELL_NODE", settings.name)
    if settings.embedded:
        env["HASHELL_EMBEDDED"] = "1"
        env["HA_VARRUN"] = str(settings.agent_dir)  # instead of /run, which is root's and shared by all nodes
    env.update(_tools(settings, env.get("PATH") or DEFAULT_PATH))
    return _bundled_fallbacks(settings.ocf_root) | env


def _bundled_fallbacks(ocf_root: Path) -> dict[str, str]:
    """Return the variables that point agents to the bundled tools and shell functions, if the usual ones are missing.

    This is checked again for each action, because their packages can be removed while the daemon runs.
    """
    fallbacks = {} if is_real_tool("attrd_updater") else {"HA_SBIN_DIR": str(TOOLS)}
    if not (ocf_root / "lib/heartbeat/ocf-shellfuncs").exists():
        fallbacks["OCF_FUNCTIONS_DIR"] = str(SHELL_FUNCTIONS)
    return fallbacks


def tools_socket(settings: NodeSettings) -> Path:
    """Return the path of the socket on which the executor serves agents' calls to tools such as crm_attribute."""
    return settings.run_dir / "agenttools"


def _tools(settings: NodeSettings, path: str) -> dict[str, str]:
    """Return the environment variables through which agents find attrd_updater and similar tools.

    Pacemaker's tools are preferred if they are installed. Nodes of an embedded cluster always use hashell's tools,
    because Pacemaker's would act on the host's real cluster.
    """
    if settings.embedded:
        # A user's PATH may lack the sbin directories with ip, fping and others.
        further = [folder for folder in DEFAULT_PATH.split(":") if folder not in path.split(":")]
        return {"PATH": ":".join([str(TOOLS), path, *further]), "HA_SBIN_DIR": str(TOOLS)}
    theirs = is_real_tool("attrd_updater")
    return {"PATH": f"{path}:{TOOLS}", **({} if theirs else {"HA_SBIN_DIR": str(TOOLS)})}


def ocf_environment(base: Mapping[str, str], job: AgentJob, ocf_root: str) -> dict[str, str]:
    """Return the environment for one OCF agent action: the common variables plus the OCF_* ones.

    A parameter is truncated at its first NUL, as in Pacemaker, because the environment cannot hold one.
    """
    env = {**_bundled_fallbacks(Path(ocf_root)), **base}
    env.update(
        {
            "OCF_RA_VERSION_MAJOR": "1",
            "OCF_RA_VERSION_MINOR": "1",
            "OCF_ROOT": ocf_root,
            "OCF_EXIT_REASON_PREFIX": EXIT_REASON_PREFIX,
            "OCF_OUTPUT_FORMAT": "text",
            "OCF_RESOURCE_INSTANCE": job.resource,
            "OCF_RESOURCE_TYPE": job.agent.type,
            "OCF_RESOURCE_PROVIDER": job.agent.provider,
        }
    )
    for name, value in job.params.items():
        if "=" in name or not name:
            continue
        prefix = "" if name in _VERBATIM else "OCF_RESKEY_"
        env[prefix + name] = value.split("\0", 1)[0]
    return env
