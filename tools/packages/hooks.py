"""Debian maintainer scripts and RPM scriptlets, assembled from `packaging/hooks/PACKAGE/HOOK`.

A hook is a shell fragment. In `installed`, $former is empty on first installation and set on upgrade. `leaving` runs
before files are removed or, on Debian, replaced; `removing` and `removed` run only on removal. `purged` runs when a
Debian package is purged. `replacing` runs before an upgrade or downgrade replaces the files, and may run twice. On
Debian, `abandoned` runs after a failed upgrade, when no `installed` will follow.
"""

from __future__ import annotations

import textwrap
from pathlib import Path

_ON_UPGRADE = 'if [ "$1" = upgrade ]; then\n'
#: Debian maintainer script -> its (shell condition, hook) pairs.
DEBIAN = {
    "preinst": ((_ON_UPGRADE, "replacing"),),
    "postinst": (('if [ "$1" = configure ]; then\n    former=$2\n', "installed"),),
    "prerm": ((_ON_UPGRADE, "replacing"), ("if true; then\n", "leaving"), ('if [ "$1" = remove ]; then\n', "removing")),
    "postrm": (
        ('if [ "$1" = abort-upgrade ]; then\n', "abandoned"),
        ('if [ "$1" = remove ]; then\n', "removed"),
        ('if [ "$1" = purge ]; then\n', "purged"),
    ),
}
_RPM = {
    "pre": (('if [ "$1" -ge 2 ]; then\n', "replacing"),),
    "post": (('if true; then\n    former=$([ "$1" -lt 2 ] || echo before)\n', "installed"),),
    "preun": (('if [ "$1" = 0 ]; then\n', "leaving"), ('if [ "$1" = 0 ]; then\n', "removing")),
    "postun": (('if [ "$1" = 0 ]; then\n', "removed"),),
}


def scripts(source: Path, package: str, *, debian: bool) -> dict[str, str]:
    """Return the package's non-empty maintainer scripts, keyed by their Debian or RPM name."""
    found = {}
    for name, parts in (DEBIAN if debian else _RPM).items():
        hooks = [(begin, source / "packaging/hooks" / package / moment) for begin, moment in parts]
        text = "".join(
            f"{begin}{textwrap.indent(hook.read_text(), '    ')}fi\n" for begin, hook in hooks if hook.exists()
        )
        if text:
            found[name] = f"#!/bin/sh\nset -e\n{text}" if debian else text
    return found
