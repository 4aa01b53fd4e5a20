"""`corosync-cmapctl`: read or set keys of the configuration map, or read the statistics map."""

from __future__ import annotations

import argparse
import sys

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.cmap import MAP_ICMAP, MAP_STATS, CmapType, CmapValue
from hashell.stack.wire.corosync.ipc_clients import CmapClient
from hashell.status.membership.queries import connected
from hashell.system.launcher import CIB_VARIABLES

_MAPS = {"icmap": MAP_ICMAP, "stats": MAP_STATS}
_ABBREVIATIONS = {CmapType.FLOAT: "flt", CmapType.DOUBLE: "dbl", CmapType.STRING: "str", CmapType.BINARY: "bin"}
_SETTABLE = {kind.name.lower(): kind for kind in CmapType if kind not in _ABBREVIATIONS} | {"str": CmapType.STRING}


def _parse(words: list[str]) -> argparse.Namespace:
    options = Options("corosync-cmapctl", "Show keys of the configuration or statistics map.", pacemaker=False)
    options.add_argument("keys", nargs="*", metavar="PREFIX", help="show only the cmap keys that begin with PREFIX")
    options.switch("-g", "--get", text="match key names exactly instead of by prefix")
    options.switch("-s", "--set", text="set a key; the arguments are KEY TYPE VALUE, with a type such as u8 or str")
    options.switch("-b", "--binary", text="show binary values too")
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
    if given.set and (len(given.keys) != 3 or given.keys[1] not in _SETTABLE):
        options.error(f"-s needs KEY TYPE VALUE, with one of the types {', '.join(_SETTABLE)}")
    return given


def list_ignored_variables(words: list[str]) -> tuple[str, ...]:
    """Return all CIB variables for a change, which goes to the membership daemon."""
    return CIB_VARIABLES if _parse(words).set else ()


async def _set(client: CmapClient, key: str, kind: str, text: str) -> None:
    try:
        await client.set(key, _SETTABLE[kind], text if kind == "str" else int(text))
    except (ValueError, CodecError):
        raise ToolError(f"cannot set {key}: '{text}' is not a value of type {kind}") from None


async def run(settings: NodeSettings, words: list[str]) -> int:
    given = _parse(words)
    async with connected(CmapClient(settings)) as client:
        await client.use_map(_MAPS[given.map])
        if given.set:
            await _set(client, *given.keys)
            return ExitCode.OK
        keys = given.keys if given.get else [key for prefix in given.keys or [""] for key in await client.keys(prefix)]
        found = {key: await client.get_typed(key) for key in keys}
    for key, value in found.items():
        if value is not None:
            print(_format(key, value, quiet=given.quiet, binary=given.binary))
        elif given.get:
            print(f"Can't get key {key}. Error CS_ERR_NOT_EXIST", file=sys.stderr)
    return ExitCode.ERROR if not found or (given.get and None in found.values()) else ExitCode.OK


def _format(key: str, typed: CmapValue, *, quiet: bool, binary: bool) -> str:
    kind, value = CmapType(typed.type), typed.python()
    label = f"{key} ({_ABBREVIATIONS.get(kind, kind.name.lower())})"
    if isinstance(value, bytes):
        if not binary:
            return label
        value = "".join(chr(byte) if 32 <= byte < 127 else f"\\x{byte:02X}" for byte in value.replace(b"\\", b"\\\\"))
    text = f"{value:f}" if isinstance(value, float) else str(value)
    return text if quiet else f"{label} = {text}"
