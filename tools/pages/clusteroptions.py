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

Pacemaker 3.0.2 renamed these options. The shell, the APIs and the bundled `crm_attribute` accept either name. They
write the value under every name that is already stored. Below feature set 3.20.5, they always write the older name,
which every member understands.

Pacemaker's own tools can give the two names different values. Pacemaker before 3.0.2 then uses the older
name, while later releases and hashell use the alias. `get_property` and `status` show the value that the DC uses.
`configure verify` warns of the conflict, and setting the option again resolves it.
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
