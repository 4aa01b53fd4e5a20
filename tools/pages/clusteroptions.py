"""The cluster option reference, generated from the option declarations."""

from __future__ import annotations

from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from tools.pages.markdown import GENERATED, code_list, table

_HEAD = f"""# Cluster options

{GENERATED}

Set an option with `hashell configure property NAME=VALUE`. Note that `cluster init` sets `stonith-enabled=false` until
you configure [fencing](../operate/fencing.md).
"""
_ALIASES = """## Aliases

These names from newer Pacemaker releases are also accepted. If both names are set, the alias wins.
"""


def page() -> str:
    """Return the page with every option and alias."""
    options = [
        (f"`{name}`", code_list(option.choices) or option.kind, option.default or "", option.text)
        for name, option in sorted(PROPERTIES.items())
    ]
    aliases = [(f"`{alias}`", f"`{name}`") for alias, name in sorted(NEWER_NAMES.items())]
    return "\n".join(
        [
            _HEAD,
            table(("Option", "Values", "Default", "Meaning"), options),
            _ALIASES,
            table(("Alias", "Option"), aliases),
        ]
    )
