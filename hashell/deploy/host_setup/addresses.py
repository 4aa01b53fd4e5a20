"""Discovery of local IP addresses, and reachability checks for remote ones."""

from __future__ import annotations

import errno
import fcntl
import re
import shutil
import socket
import struct
import subprocess
from collections.abc import Mapping
from ipaddress import IPv4Address, IPv4Network, ip_address, ip_interface
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, is_local_address, this_host

_ANSWER_SECONDS = 3.0
_SSH = 22
_NEIGHBOURS = Path("/proc/net/arp")
_ROUTES = Path("/proc/net/route")
_IPV6 = Path("/proc/net/if_inet6")
_COMPLETE = 2
_ADDRESS = re.compile(r"\binet6? (\S+/\d+)")  # matches the output of `ip -o addr`


def check_address_free(address: str, nodes: Mapping[str, str]) -> None:
    """Raise HashellError if the administration virtual IP (-A) is already in use or not on a local network.

    If a node already had this address, it would lose the address whenever the cluster stops the virtual IP. `nodes`
    maps the names of the new cluster's nodes to their own addresses.
    """
    other = "choose an unused address in the same network: -A ADDRESS"
    holder = next((name for name, own in nodes.items() if own == address), "")
    if holder or is_local_address(address):
        raise failed(f"-A {address} is already assigned to {holder or 'this host'}", other, reason="address-in-use")
    networks = _networks()
    if networks and ":" not in address and not any(ip_address(address) in network for network in networks):
        raise failed(
            f"-A {address} is not in any network of this host",
            f"choose an address in one of these networks: {', '.join(str(n) for n in networks)}",
            reason="wrong-network",
        )
    if is_used(address):
        raise failed(f"-A {address} is in use: another host answers at that address", other, reason="address-in-use")


def find_local_address(word: str = "", towards: str = "", *, ipv6: bool = False) -> str:
    """Return the local IP address that the user selected with `word`, an interface name or an address.

    If `word` is empty, return the source address that this host uses to reach the host `towards`. If both are empty,
    return the source address of the default route. With `ipv6`, the IPv6 address of the interface or default route is
    chosen.
    """
    anywhere = "" if towards else "2001:db8::1" if ipv6 else "192.0.2.1"
    if word and (word[0].isdigit() or ":" in word):
        _check_own(word)
        if ipv6 and ":" not in word:
            raise failed(
                f"{word} is not an IPv6 address",
                "omit -I, or specify an IPv6 address: -i 2001:db8::1",
                reason="invalid-address",
            )
        return word
    if word:
        return _ipv6_address(word) if ipv6 else _interface_address(word)
    try:
        family, _, _, _, there = socket.getaddrinfo(towards or anywhere, 9, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            # Connecting a UDP socket sends nothing; it only selects the source address.
            probe.connect(there)
            return str(probe.getsockname()[0])
    except OSError:
        own = _own_addresses(ipv6=ipv6) if anywhere else []
        if len(own) == 1:
            return own[0]
        raise failed(
            "cannot determine this host's address: no route shows which interface to use",
            f"specify the address: -i {'|'.join(own) or 'ADDRESS|INTERFACE'}",
            reason="no-address",
        ) from None


def _own_addresses(*, ipv6: bool) -> list[str]:
    """Return this host's addresses with global scope."""
    said = this_host().run("PATH=$PATH:/usr/sbin:/sbin ip -o addr show scope global").stdout.decode()
    found = [one.partition("/")[0] for one in _ADDRESS.findall(said)]
    return [address for address in found if (":" in address) is ipv6]


def _interface_address(name: str) -> str:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            answer = fcntl.ioctl(probe.fileno(), 0x8915, struct.pack("256s", name.encode()[:15]))
        except OSError as error:
            raise failed(
                f"interface {name} has no address: {error.strerror}",
                "name an address: -i 192.0.2.1",
                reason="no-address",
            ) from None
    return socket.inet_ntoa(answer[20:24])


def _ipv6_address(name: str) -> str:
    """Return the first global IPv6 address of an interface."""
    for words in _table(_IPV6, skip=0):
        if words[5] == name and int(words[3], 16) == 0:
            return str(ip_address(int(words[0], 16).to_bytes(16, "big")))
    raise failed(
        f"interface {name} has no IPv6 address",
        "`ip -6 addr` lists this host's addresses; specify an address: -i 2001:db8::1",
        reason="no-address",
    )


def address_in_same_subnet(own: str, host: Host) -> str:
    """Return another host's IP address in the same subnet as a given local address, or ""."""
    command = "PATH=$PATH:/usr/sbin:/sbin ip -o addr show to {}"
    network = _ADDRESS.search(this_host(host.settings).run(command.format(own)).stdout.decode())
    if network is None:
        return ""
    found = _ADDRESS.search(host.run(command.format(ip_interface(network[1]).network)).stdout.decode())
    return found[1].partition("/")[0] if found is not None else ""


def resolve_address(name: str) -> str:
    """Resolve a host name to its first address, or return ""."""
    try:
        return str(socket.getaddrinfo(name, None, type=socket.SOCK_STREAM)[0][4][0])
    except OSError:
        return ""


def is_reachable(address: str, own: str = "") -> bool:
    """Return whether an address answers on the ssh port, even if only to refuse the connection.

    own: the source address to connect from.
    """
    return _connect(address, _SSH, own) in (0, errno.ECONNREFUSED)


def is_port_open(address: str, port: int) -> bool:
    """Return whether a TCP port accepts connections."""
    return _connect(address, port) == 0


def _connect(address: str, port: int, own: str = "") -> int:
    """Try a TCP connection and return the errno, or 0 on success."""
    try:
        family, kind, _, _, there = socket.getaddrinfo(address, port, type=socket.SOCK_STREAM)[0]
        with socket.socket(family, kind) as probe:
            probe.settimeout(_ANSWER_SECONDS)
            if own:
                probe.bind((own, 0))
            probe.connect(there)
    except OSError as error:
        return error.errno or errno.ETIMEDOUT
    return 0


def _check_own(address: str) -> None:
    try:
        ip_address(address)
    except ValueError:
        raise failed(
            f"'{address}' is not an address",
            "specify an address or interface of this host: -i 192.0.2.1",
            reason="invalid-address",
        ) from None
    if not is_local_address(address):
        raise failed(
            f"{address} is not an address of this host", "`ip addr` lists this host's addresses", reason="wrong-network"
        )


def is_used(address: str) -> bool:
    """Return whether any host answers TCP, ARP or ping at `address`."""
    known = _neighbours()
    if is_reachable(address) or (address in _neighbours() and address not in known):
        return True
    ping = shutil.which("ping")
    return (
        ping is not None and subprocess.run([ping, "-c", "1", "-W", "1", address], capture_output=True).returncode == 0
    )


def _neighbours() -> list[str]:
    """Return the IPv4 addresses with a complete ARP entry."""
    return [words[0] for words in _table(_NEIGHBOURS) if int(words[2], 16) & _COMPLETE]


def _networks() -> list[IPv4Network]:
    """Return the directly connected IPv4 networks."""
    return [
        IPv4Network((_address(words[1]), str(_address(words[7]))))
        for words in _table(_ROUTES)
        if int(words[2], 16) == 0 and int(words[7], 16)
    ]


def _address(word: str) -> IPv4Address:
    """Parse a little-endian hexadecimal address from /proc/net/route."""
    return IPv4Address(int.from_bytes(bytes.fromhex(word), "little"))


def _table(path: Path, skip: int = 1) -> list[list[str]]:
    """Return the fields of each line of a /proc table, skipping `skip` header lines."""
    try:
        return [line.split() for line in path.read_text().splitlines()[skip:]]
    except OSError:
        return []
