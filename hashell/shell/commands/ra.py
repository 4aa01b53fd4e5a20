"""Handlers of the `ra` commands, which list, describe and validate resource agents."""

from __future__ import annotations

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.diagnostics import failed
from hashell.grammar.agent_metadata import resolve_agent_name
from hashell.model.agent_metadata import AgentMetadata
from hashell.model.exit_codes import ExitCode
from hashell.model.options.cluster import PROPERTIES, Option
from hashell.model.options.fencing import FENCE_OPTIONS
from hashell.shell.output import format_table
from hashell.shell.session import Session

#: Daemons whose options are properties of the cluster; crmsh explains them as if they were agents.
_DAEMONS = ("pacemaker-based", "pacemaker-controld", "pacemaker-schedulerd")
#: The daemon whose options are parameters of fencing devices.
_FENCER = "pacemaker-fenced"


def classes(session: Session, words: list[str]) -> None:
    registry = ClusterAgents(session.connection).registry
    for name in registry.class_names():
        providers = registry.providers(name)
        session.out(f"{name} / {' '.join(providers)}" if providers else name)


def list_(session: Session, words: list[str]) -> None:
    agents = ClusterAgents(session.connection)
    standard = words[0]
    agents.registry.get(standard)
    providers = [words[1]] if len(words) > 1 else (agents.registry.providers(standard) or [""])
    names = sorted({name for provider in providers for name in agents.types(standard, provider)})
    if not names:
        raise failed(f"no agents of class {' '.join(words)}", "see: ra classes", reason="no-such-agent")
    _print_columns(session, names)


def providers(session: Session, words: list[str]) -> None:
    agents = ClusterAgents(session.connection)
    standard = words[1] if words[1:] else "ocf"
    found = [p for p in agents.registry.providers(standard) if words[0] in agents.types(standard, p)]
    if not found:
        raise failed(f"no provider has an agent {words[0]}", "see: ra list ocf", reason="no-such-agent")
    session.out(" ".join(found))


def info(session: Session, words: list[str]) -> None:
    if words == ["cluster"] or (len(words) == 1 and words[0] in _DAEMONS):
        session.out("\n".join(_property_lines()))
        return
    if words == [_FENCER]:
        lines = ["Parameters of every fencing device ([]: default):", "", *map(_describe_option, FENCE_OPTIONS)]
        session.out("\n".join(lines))
        return
    agents = ClusterAgents(session.connection)
    parts = resolve_agent_name(agents, ":".join([*words[1:], words[0]]))
    metadata = agents.metadata(parts[0], parts[1], parts[2])
    session.out("\n".join(info_lines(":".join(p for p in parts if p), metadata)))


def _property_lines() -> list[str]:
    """Return the descriptions of all cluster properties, formatted like agent parameters."""
    return ["Properties of the cluster ([]: default):", "", *(_describe_option(o) for o in PROPERTIES.values())]


def _describe_option(option: Option) -> str:
    kind = "|".join(option.choices) or option.kind
    return f"{option.name} ({kind}{f', [{option.default}]' if option.default else ''}): {option.text}"


def property_help(session: Session, words: list[str]) -> None:
    """Print the descriptions of cluster properties, for `property NAME… --help`."""
    for word in words:
        option = PROPERTIES.get(word.partition("=")[0])
        if option is None:
            raise failed(f"there is no property {word}", "see: ra info cluster", reason="no-such-property")
        session.out(_describe_option(option))


def print_property_names(session: Session) -> None:
    """Print the names of all cluster properties in columns."""
    _print_columns(session, sorted(PROPERTIES))


def _print_columns(session: Session, names: list[str]) -> None:
    width = max(map(len, names)) + 2
    columns = max(1, 80 // width)
    for start in range(0, len(names), columns):
        session.out("".join(f"{name:<{width}}" for name in names[start : start + columns]).rstrip())


def validate(session: Session, words: list[str]) -> ExitCode:
    """Run an agent's validate-all action with the given NAME=VALUE parameters."""
    from hashell.ra.agent_types import AgentId, AgentJob
    from hashell.shell.agent_calls import run_local_job

    agents = ClusterAgents(session.connection)
    agent = AgentId(*resolve_agent_name(agents, words[0]))
    params = dict(w.partition("=")[::2] for w in words[1:])
    known = {p.name for p in agents.metadata(*resolve_agent_name(agents, words[0])).parameters}
    for name in params:
        if name not in known:
            raise failed(f"{agent} has no parameter {name}", f"ra info {words[0]}", reason="no-such-parameter")
    job = AgentJob(agent, "hashell-validate", "validate-all", 60.0, params=params)
    result = run_local_job(session, agents.registry, job)
    for text in (result.output.strip(), result.reason):
        if text:
            session.out(text)
    if int(result.rc) == 0:
        session.note(f"{agent} accepts these parameters")
        return ExitCode.OK
    raise failed(
        f"{agent} rejects these parameters: rc={int(result.rc)}",
        f"see: ra info {words[0]}",
        reason="parameters-rejected",
    )


def info_lines(name: str, metadata: AgentMetadata) -> list[str]:
    """Format an agent's description, parameters (required ones marked *) and advised operations."""
    lines = [
        f"{metadata.shortdesc} ({name})",
        "",
        *metadata.longdesc.strip().splitlines(),
        "",
        "Parameters (*: required, []: default):",
        "",
    ]
    for parameter in metadata.parameters:
        star = "*" if parameter.required else ""
        default = f", [{parameter.default}]" if parameter.default not in (None, "") else ""
        lines.append(f"{parameter.name}{star} ({parameter.type}{default}): {parameter.shortdesc}")
        lines += [f"    {line.strip()}" for line in parameter.longdesc.strip().splitlines()]
    lines += ["", "Operations' defaults (advisory minimum):", ""]
    actions = [a for a in metadata.actions if a.name not in ("meta-data", "validate-all")]
    advice = [(("timeout", a.timeout), ("interval", a.interval), ("role", a.role)) for a in actions]
    return lines + format_table(
        ((a.name, " ".join(f"{key}={value}" for key, value in pairs if value)) for a, pairs in zip(actions, advice)),
        14,
        margin="    ",
    )
