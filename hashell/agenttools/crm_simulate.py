"""The `crm_simulate` tool, which runs `hashell simulate` with the local node as its live cluster."""

from __future__ import annotations

from hashell.agenttools.cib_access import is_file_selected, select_source
from hashell.agenttools.options import Options
from hashell.settings import NodeSettings
from hashell.shell import simulate


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return CIB_user for --in-place, which overwrites the selected CIB file as a whole."""
    return ("CIB_user",) if is_file_selected() and simulate.is_in_place(words) else ()


def run(settings: NodeSettings, words: list[str]) -> int:
    if words in (["--version"], ["-$"]):
        Options("crm_simulate", "").parse(words)
    return simulate.main(words, select_source(settings))
