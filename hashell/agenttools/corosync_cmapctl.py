"""`corosync-cmapctl`: read the configuration map or the statistics map."""

from __future__ import annotations

import sys

from hashell.agenttools.options import Options
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.cmap import MAP_ICMAP, MAP_STATS, CmapType, CmapValue
from hashell.stack.wire.corosync.ipc_clients import CmapClient
from hashell.status.membership.queries import connected

_MAPS = {"icmap": MAP_ICMAP, "stats": MAP_STATS}
_ABBREVIATIONS = {CmapType.FLOAT: "flt", CmapType.DOUBLE: "dbl", CmapType.STRING: "str", CmapType.BINARY: "bin"}


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return no variable, because this tool never changes the cluster."""
    return ()


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("corosync-cmapctl", "Show keys of the configuration or statistics map.", pacemaker=False)
    options.add_argument("keys", nargs="*", metavar="PREFIX", help="show only the cmap keys that begin with PREFIX")
    options.switch("-g", "--get", text="match key names exactly instead of by prefix")
    options.switch("-q", "--quiet", text="show only the values, without the key names")
    options.value(
        "-m",
        "--map",
        text="the map to read: icmap (configuration and state) or stats (statistics)",
        choices=_MAPS,
        default="icmap",
    )
    given = options.parse(words)
    if given.get and not given.keys:
        options.error("-g needs a key name, such as totem.token")
    async with connected(CmapClient(settings)) as client:
        await client.use_map(_MAPS[given.map])
        keys = given.keys if given.get else [key for prefix in given.keys or [""] for key in await client.keys(prefix)]
        found = {key: await client.get_typed(key) for key in keys}
    for key, value in found.items():
        if value is not None:
            print(_format(key, value, quiet=given.quiet))
        elif given.get:
            print(f"Can't get key {key}. Error CS_ERR_NOT_EXIST", file=sys.stderr)
    return ExitCode.ERROR if not found or (given.get and None in found.values()) else ExitCode.OK


def _format(key: str, typed: CmapValue, *, quiet: bool) -> str:
    kind, value = CmapType(typed.type), typed.python()
    label = f"{key} ({_ABBREVIATIONS.get(kind, kind.name.lower())})"
    if isinstance(value, bytes):
        return label
    text = f"{value:f}" if isinstance(value, float) else str(value)
    return text if quiet else f"{label} = {text}"
