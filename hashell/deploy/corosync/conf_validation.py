"""Validation of a corosync.conf, with the membership daemon's parser and against the hosts that it names.

Once distributed, a file that fails these checks would prevent every node from starting.
"""

from __future__ import annotations

import ipaddress
import shlex
import shutil
import socket
from collections.abc import Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import Path

from hashell.client.diagnostics import CommandFailed, Warned
from hashell.client.host import Host, local_hostname, map_hosts
from hashell.deploy.progress_events import ProgressCallback, warn
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.diagnostics import NotSupported, UnknownKey
from hashell.stack.corosyncconf.links import crypto_names
from hashell.stack.corosyncconf.nodes import ConfNode, read_nodes, required_nodes
from hashell.stack.corosyncconf.parser import Conf, parse_conf
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.membership.effective_config import build_effective_config, find_short_timeouts
from hashell.stack.membership.transport.knet.config_loader import check_knet
from hashell.stack.supervisor.startup_checks import corosync_pid

_NO_KEY = "no key"
# Prints a host's IPv4 addresses, IPv6 addresses and authkey checksum.
_ASK = (
    "cat /proc/net/fib_trie; echo; cat /proc/net/if_inet6 2>/dev/null; echo; sha256sum < {key} 2>/dev/null || echo {no}"
)
# The sections that must match on all nodes, and the one key in them that may differ.
_SHARED, _OWN = ("totem", "nodelist", "quorum"), "bindnetaddr"
# Globs of the settings in which a difference splits the cluster, or lets two partitions have quorum.
_VITAL = (
    "totem.transport", "totem.secauth", "totem.crypto_hash", "totem.crypto_cipher", "totem.key",
    "totem.interface.mcastport", "totem.interface.knet_transport", "nodelist.*", "quorum.provider",
    "quorum.expected_votes", "quorum.two_node", "quorum.auto_tie_breaker*", "quorum.last_man_standing",
)  # fmt: skip
_PUSH_HINT = "`corosync diff` shows how they differ; run `corosync push` on the node with the correct file"


def runs_bundled(settings: NodeSettings) -> bool:
    """Return whether this host uses hashell's membership daemon rather than Corosync."""
    return settings.embedded or not (corosync_pid(settings) or shutil.which("corosync"))


def validate_conf(text: str, where: str = "the new corosync.conf", *, bundled: bool = False) -> str:
    """Return `text` if it is a valid corosync.conf for all of its nodes. Raises HashellError with every error.

    bundled: also reject Corosync features that hashell's membership daemon lacks.
    """
    conf = parse_conf(text, where)
    nodes = required_nodes(conf) if bundled else read_nodes(conf)
    faults: dict[str, Diagnostic] = {}
    for node in nodes:
        try:
            if conf.text("totem.transport", "knet") == "knet":
                check_knet(conf, nodes)
            build_effective_config(conf, nodes, node)
        except HashellError as error:
            faults.update({str(d): d for d in error.diagnostics if bundled or not isinstance(d, NotSupported)})
    if faults:
        raise HashellError(*faults.values())
    return text


def conf_warnings(text: str, before: str = "") -> list[Diagnostic]:
    """Return warnings for unknown keys, short timeouts and duplicate addresses that a corosync.conf edit adds."""

    def unread(conf: str) -> dict[str, UnknownKey]:
        return {w.key: w for w in parse_conf(conf, "corosync.conf").warnings if isinstance(w, UnknownKey)}

    def short(conf: str) -> dict[str, Diagnostic]:
        try:
            parsed = parse_conf(conf, "corosync.conf")
            return {doubt.code: doubt for doubt in find_short_timeouts(parsed, read_nodes(parsed))}
        except HashellError:
            return {}  # an error, which has already been reported

    shared = [
        address
        for address in CorosyncText(text).shared_addresses()
        if address not in CorosyncText(before).shared_addresses()
    ]
    return [
        *(found for key, found in unread(text).items() if key not in unread(before)),
        *(found for code, found in short(text).items() if code not in short(before)),
        *(
            Warned(
                message=f"{address} is used by two links or nodes in corosync.conf",
                hint="`corosync link show` lists them",
            )
            for address in shared
        ),
    ]


def check_machines(
    progress: ProgressCallback, text: str, hosts: Sequence[Host], known: Collection[tuple[str, str]] = ()
) -> None:
    """Check that the hosts have the IP addresses and authkey that a corosync.conf needs. Raises HashellError.

    Unreachable hosts are skipped with a warning. `known` lists the (node, address) pairs that the cluster already uses.
    If a host lacks one of those addresses, that is only a warning, so that an interface that is down does not block
    unrelated changes.
    """
    conf = parse_conf(text, "the new corosync.conf")
    nodes = {node.label: node for node in read_nodes(conf)}
    wanted = {host.name: nodes[word] for host in hosts for word in (host.listed_name, host.name) if word in nodes}
    asked = [host for host in hosts if host.name in wanted]
    answers = dict(zip([host.name for host in asked], map_hosts(asked, lambda host: _query_host(host, conf))))
    faults: list[Diagnostic] = []
    keys: dict[str, str] = {}
    for name, answer in answers.items():
        if isinstance(answer, HashellError):
            reason = answer.diagnostics[0].text()
            warn(progress, f"{reason}; that node's addresses are not checked against corosync.conf, nor is its key")
            continue
        ipv4, ipv6, keys[name] = answer
        for word, fault in _missing_addresses(wanted[name], [*_parse_fib_trie(ipv4), *_parse_if_inet6(ipv6)]):
            if (name, word) in known or (wanted[name].label, word) in known:
                warn(progress, fault.text())
            else:
                faults.append(fault)
    if asked and uses_key_file(conf):
        place = _key_path(asked[0], conf)
        faults += [*_find_missing_keys(keys, place), *_compare_keys(keys, place)]
    if faults:
        raise HashellError(*faults)


def check_agreement(progress: ProgressCallback, files: Sequence[tuple[Host, str]], ring: Collection[str]) -> None:
    """Raise HashellError if hosts could not form one cluster with their own corosync.conf files and keys.

    The keys of all hosts are compared. The settings are compared only among the nodes named in `ring`, so that the
    outdated file of a stopped node blocks nothing. A difference that the cluster survives causes only a warning.
    """
    confs = {host.name: parse_conf(text, f"{host.name}: corosync.conf") for host, text in files}
    keyed = [host for host, _ in files if uses_key_file(confs[host.name])]
    faults: list[Diagnostic] = []
    if len(keyed) > 1:
        answers = zip(keyed, map_hosts(keyed, lambda host: _query_host(host, confs[host.name])))
        keys = {host.name: answer[2] for host, answer in answers if not isinstance(answer, HashellError)}
        faults += _compare_keys(keys, _key_path(keyed[0], confs[keyed[0].name]))
    faults += _compare_settings(progress, [(host, text) for host, text in files if host.name in ring])
    if faults:
        raise HashellError(*faults)


def check_settings(progress: ProgressCallback, files: Sequence[tuple[Host, str]]) -> None:
    """Raise HashellError if the hosts' corosync.conf files differ in a way that splits the cluster."""
    if faults := list(_compare_settings(progress, files)):
        raise HashellError(*faults)


def _compare_settings(progress: ProgressCallback, files: Sequence[tuple[Host, str]]) -> Iterator[Diagnostic]:
    texts = [(host.name, CorosyncText(text)) for host, text in files]
    for name, text in texts[1:]:
        if settings := list_differing_settings(texts[0][1], text):
            message = f"{texts[0][0]} and {name} have different settings in corosync.conf: {' '.join(settings)}"
            if any(map(is_vital, settings)):
                yield CommandFailed(message=message, hint=_PUSH_HINT, reason="corosync-config-differs")
            else:
                progress(Warned(message=message, hint=_PUSH_HINT))


def is_vital(setting: str) -> bool:
    """Return whether nodes that differ in this dotted key of corosync.conf cannot form one safe cluster."""
    return any(fnmatchcase(setting, pattern) for pattern in _VITAL)


def list_differing_settings(one: CorosyncText, other: CorosyncText) -> list[str]:
    """Return the dotted keys that must be equal on all nodes, but differ between two corosync.conf files."""
    return sorted({key for key, _, _ in _shared_settings(one) ^ _shared_settings(other)})


def _shared_settings(text: CorosyncText) -> set[tuple[str, str, str]]:
    """Return the settings that must be equal on all nodes, as (dotted key, node or link that it belongs to, value)."""
    settings = set()
    for section in text.sections():
        values = {key: value for key, (value, _) in section.keys.items() if key != _OWN}
        owner = next((values[key] for key in ("nodeid", "name", "linknumber", "ringnumber") if key in values), "")
        if section.path.partition(".")[0] in _SHARED:
            settings |= {(f"{section.path}.{key}", owner, value) for key, value in values.items()}
    return settings


def addresses_in(text: str) -> set[tuple[str, str]]:
    """Return the (node, address) pairs of a corosync.conf; empty if it cannot be parsed."""
    try:
        return {(node.label, word) for node in read_nodes(parse_conf(text, "")) for word in node.addresses}
    except HashellError:
        return set()


def hosts_in_conf(text: str, known: Sequence[Host]) -> list[Host]:
    """Return a `Host` object for each node in a corosync.conf, reusing the given ones where the name matches."""
    by_name = {name: host for host in known for name in (host.name, host.listed_name)}
    settings = known[0].settings
    return [
        by_name.get(name) or Host(name, settings, local=name == local_hostname()) for name in CorosyncText(text).names()
    ]


def _query_host(host: Host, conf: Conf) -> tuple[str, str, str] | HashellError:
    """Return a host's kernel IPv4 and IPv6 address tables and authkey checksum, or the connection error."""
    command = _ASK.format(key=shlex.quote(str(_key_path(host, conf))), no=shlex.quote(_NO_KEY))
    try:
        parts = host.run(command).stdout.decode("utf-8", "replace").split("\n\n")
    except HashellError as error:
        return error
    ipv4, ipv6, key = (*parts, "", "", "")[:3]
    return ipv4, ipv6, key.strip()


def _parse_fib_trie(text: str) -> Iterator[ipaddress.IPv4Network]:
    """Parse local addresses from /proc/net/fib_trie: `|-- ADDRESS` followed by `/LENGTH host LOCAL`."""
    address = ""
    for line in text.splitlines():
        words = line.split()
        if words[:1] == ["|--"]:
            address = words[1]
        elif words[1:] == ["host", "LOCAL"] and address:
            yield ipaddress.IPv4Network(address + words[0], strict=False)


def _parse_if_inet6(text: str) -> Iterator[ipaddress.IPv6Network]:
    """Parse local addresses from /proc/net/if_inet6, where each is 32 hex digits."""
    for line in text.splitlines():
        digits = line.partition(" ")[0]
        if len(digits) == 32:
            yield ipaddress.IPv6Network(int(digits, 16))


def _missing_addresses(
    node: ConfNode, own: list[ipaddress.IPv4Network | ipaddress.IPv6Network]
) -> Iterator[tuple[str, Diagnostic]]:
    """Yield (address, error) for each of a node's corosync.conf addresses that is unresolvable or not its own."""
    for word in node.addresses:
        try:
            found = {
                ipaddress.ip_address(str(entry[4][0]).partition("%")[0])
                for entry in socket.getaddrinfo(word, None, type=socket.SOCK_DGRAM)
            }
        except (OSError, ValueError):
            message = f"cannot resolve {word}, an address of {node.label}"
            hint = "give a numeric address, or add the name to /etc/hosts"
            yield word, CommandFailed(message=message, hint=hint, reason="no-address")
            continue
        if own and not any(address in network for address in found for network in own):
            message = f"{node.label} does not have the address {word}"
            hint = f"`ip addr` on {node.label} lists those it has"
            yield word, CommandFailed(message=message, hint=hint, reason="wrong-network")


def uses_key_file(conf: Conf) -> bool:
    return crypto_names(conf)[1] != "none" and not conf.has("totem.key")


def _key_path(host: Host, conf: Conf) -> Path:
    return Path(conf.text("totem.keyfile")) if conf.has("totem.keyfile") else host.settings.authkey


def _find_missing_keys(keys: dict[str, str], place: Path) -> Iterator[Diagnostic]:
    """Yield an error for each node without an authkey. `keys` maps node names to checksums."""
    for name, key in keys.items():
        if key in ("", _NO_KEY):
            yield CommandFailed(
                message=f"encryption is enabled, but {name} has no key in {place}",
                hint=f"create one: (umask 077; head -c 256 /dev/urandom >{place}); then copy it to every node: "
                f"cluster copy {place}",
                reason="secret-missing",
            )


def _compare_keys(keys: dict[str, str], place: Path) -> Iterator[Diagnostic]:
    """Yield an error if the nodes' authkeys differ. `keys` maps node names to checksums."""
    holders: dict[str, list[str]] = {}
    for name, key in keys.items():
        if key not in ("", _NO_KEY):
            holders.setdefault(key, []).append(name)
    if len(holders) > 1:
        groups = (names[0] if len(names) == 1 else f"({' '.join(names)})" for names in holders.values())
        yield CommandFailed(
            message=f"{' and '.join(groups)} have different keys in {place}",
            hint=f"copy one node's key to all: cluster copy {place}",
            reason="secret-differs",
        )
