"""Translation of hashell's remedies for a cluster that is managed with pcs or crmsh."""

from __future__ import annotations

from hashell.model.hints import Advice, Remedy

PCS, CRMSH, HASHELL = "pcs", "crm", "hashell"
#: These work on a report.
_READING = ("why", "simulate", "status")
#: The remedies that crmsh words differently from hashell, in pcs and in crmsh.
_REWORDED = {
    "maintenance off": ("pcs property set maintenance-mode=false", "crm configure property maintenance-mode=false"),
    "corosync status": ("corosync-cfgtool -s", "corosync-cfgtool -s"),
}
_PCS_NODE_ACTIONS = {
    "online": "pcs node unstandby",
    "ready": "pcs node unmaintenance",
    "fence": "pcs stonith fence",
    "clearstate": "pcs stonith confirm",
}


def translate_remedy(remedy: Remedy, shell: str) -> str:
    """Return a remedy as the user of `shell` types it, or "" if no equivalent is known."""
    if remedy.is_any(*_READING):
        return f"hashell --report PATH {remedy}"
    if shell == HASHELL:
        return f"hashell {remedy}"
    if remedy in _REWORDED:
        pcs, crmsh = _REWORDED[remedy]
    elif pcs := _translate_to_pcs(remedy):
        crmsh = f"crm {remedy}"
    else:
        return ""
    return pcs if shell == PCS else crmsh


def _translate_to_pcs(remedy: Remedy) -> str:
    """Return the pcs command for a remedy that crmsh accepts as it is, or "" for any other remedy."""
    match remedy.words:
        case ("resource", "cleanup" | "refresh" as verb, name, node):
            return Remedy("pcs resource", verb, name, f"node={node}")
        case ("resource", "cleanup" | "refresh" | "manage" | "clear", _) | ("cluster", "start", _):
            return f"pcs {remedy}"
        case ("resource", "cleanup" | "refresh" | "manage"):
            return f"pcs {remedy}"
        case ("resource", "start", name):
            return Remedy("pcs resource enable", name)
        case ("resource", "maintenance", name, "off"):
            return Remedy("pcs resource meta", name, "maintenance=false")
        case ("node", verb, node) if verb in _PCS_NODE_ACTIONS:
            return Remedy(_PCS_NODE_ACTIONS[verb], node)
        case ("configure", "property", pair) if "=" in pair:
            return Remedy("pcs property set", pair)
    return ""


def translate_advice(advice: str, shell: str) -> str:
    """Return advice with its remedies translated, without the clauses whose remedy has no equivalent."""
    clauses = []
    for clause in map(Advice, advice.split("; ")):
        commands = {remedy: translate_remedy(remedy, shell) for remedy in clause.remedies}
        if all(commands.values()):
            # `Advice.render` would take a translation for a key, and change "run" before it.
            clauses.append(
                "".join(f"`{commands[part]}`" if isinstance(part, Remedy) else part for part in clause.parts)
            )
    return "; ".join(clauses)
