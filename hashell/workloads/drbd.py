"""Reads how long an isolated DRBD primary suspends its writes, and tests that its fence-peer handler can work."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from shlex import quote
from textwrap import shorten

from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.model.workloads.drbd import DRBD_CONFIG, SAFE_QUORUM
from hashell.workloads.needs import TOOLS_ADVICE, Need, Placement, WriteTimeout

#: The timeout options of crm-fence-peer.sh and crm-fence-peer.9.sh, with their defaults in seconds.
_HANDLER_OPTIONS = (("-t", "--timeout", "90"), ("-d", "--dc-timeout", "20"))
_ADVICE = (
    "set --timeout and --dc-timeout of crm-fence-peer to at least {least}, and keep the promote timeout above that"
)
_ATTRIBUTE_OPTIONS = ("-a ", "--fencing-attribute ", "--fencing-attribute=")
_KERNEL_PATH = "/sbin:/usr/sbin:/bin:/usr/bin"


def read_timeouts(host: Host, params: Mapping[str, str]) -> list[WriteTimeout] | None:
    """Return the write timeouts of a DRBD resource on a host, or None for an unknown handler. Raises HashellError."""
    config = params.get("drbdconf") or DRBD_CONFIG
    # Without --dry-run, drbdadm prints nothing while the address of any resource is down.
    result = host.run(f"PATH=$PATH:/usr/sbin:/sbin:/usr/local/sbin drbdadm --dry-run -c {quote(config)} dump")
    if result.returncode:
        cause = shorten(result.stderr.decode(errors="replace"), 120, placeholder=" …") or "drbdadm failed"
        raise failed(f"cannot read {config}: {cause}", reason="cannot-read")
    return parse_timeouts(result.stdout.decode(errors="replace"), params.get("drbd_resource", ""))


def parse_timeouts(dump: str, resource: str) -> list[WriteTimeout] | None:
    """Return a resource's write timeouts from `drbdadm dump`, or None for an unknown handler. Raises HashellError."""
    common, *parts = re.split(r'^resource\s+"?([^\s"]+)"?\s*\{', dump, flags=re.M)
    own = dict(zip(parts[::2], parts[1::2])).get(resource)
    if own is None:
        raise failed(f"DRBD's configuration has no resource '{resource}'", reason="cannot-read")

    def read(option: str, default: str) -> str:
        found = re.search(rf"^\s*{re.escape(option)}\s+(.*);", own + common, re.M)
        return found[1] if found else default

    if read("quorum", "off") not in ("off", "1"):  # DRBD 9 then refuses the writes of an isolated node
        return []
    is_lossy = read("protocol", "C").upper() == "A"
    policy = read("fencing", "dont-care")
    if policy != "resource-and-stonith":
        advice = f"use DRBD's policy resource-and-stonith, {_ADVICE}"
        return [WriteTimeout(f"DRBD's fencing policy is {policy}", 0, advice, is_lossy=is_lossy)]
    handler = re.sub(r"[\"'\\]", "", read("fence-peer", ""))
    if re.fullmatch(r"\S*\bdrbd_fence_peer", handler.strip()):  # hashell's handler has no timeout
        return []
    call = re.search(r"\bcrm-fence-peer(?:\.9)?\.sh\b([^;&|]*)", handler)
    if not call:
        return None
    seconds = min(_parse_option(call[1], *option) for option in _HANDLER_OPTIONS)
    return [WriteTimeout(f"the fence-peer handler of {resource}", seconds, _ADVICE, is_lossy=is_lossy)]


def _parse_option(arguments: str, short: str, long: str, default: str) -> int:
    values = re.findall(rf"\s(?:{re.escape(short)}\s+|{re.escape(long)}(?:\s+|=))(\S+)", arguments)
    value = values[-1] if values else default
    if not re.fullmatch("0|[1-9][0-9]{0,17}", value):  # the handler knows no units, and reads 060 as octal
        raise failed(f"{long} of crm-fence-peer is '{value}', not a plain number of seconds", reason="cannot-read")
    return int(value)


def list_needs(params: Mapping[str, str], placement: Placement) -> Iterator[Need]:
    """Yield the tests that the fence-peer handler is installed and can identify its node, and of DRBD's quorum."""
    config = params.get("drbdconf") or DRBD_CONFIG
    dump = f"drbdadm -c {quote(config)} dump 2>/dev/null"
    programs = f'{dump} | grep -o "[^ \\"\']*drbd_fence_peer"'
    test = f'for p in $({programs}); do PATH={_KERNEL_PATH} command -v "$p" >/dev/null || exit 1; done'
    yield Need("tools", test, "the handler drbd_fence_peer", TOOLS_ADVICE)
    # drbd-utils' handler bans every node whose name differs from the local `uname -n`. It therefore bans its own node
    # too if the cluster knows that by another name, unless it identifies the node by a node attribute.
    attributes = (name for name in placement.attributes if not name.startswith("#"))
    patterns = " ".join("-e " + quote(f" {option}{name} ") for name in attributes for option in _ATTRIBUTE_OPTIONS)
    handlers = f"{dump} | grep crm-fence-peer | tr -s \"'\\\" \" ' '"
    test = f"uname -n | grep -qixF -e {quote(placement.node)} || ! {handlers} | grep -qvF -f /dev/null {patterns}"
    name = "a node attribute for DRBD's fence-peer handler, which takes the host name for the node name"
    advice = "give each node its own value of an attribute, and add `--fencing-attribute NAME` to the handler"
    yield Need("tools", test, name, advice)
    test = build_quorum_test(config, params.get("drbd_resource") or "")
    advice = "set `quorum majority` in the options of the DRBD resource on all hosts, and run `drbdadm adjust`"
    yield Need("tools", test, "DRBD's own quorum, which a third DRBD host requires", advice)


def build_quorum_test(config: str, resource: str) -> str:
    """Return a shell test that fails if a DRBD 9 resource has a third host but no quorum.

    A stale replica that has restarted then takes itself to be up to date as soon as it loses that host.
    """
    commands = f"drbdadm --dry-run -c {quote(config)} up {quote(resource)} 2>/dev/null"
    has_two_hosts = f'[ "$({commands} | grep -c " new-peer ")" -lt 2 ]'
    return f"{has_two_hosts} || {commands} | grep -qE -e '--quorum=({SAFE_QUORUM})'"
