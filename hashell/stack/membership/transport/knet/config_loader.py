"""Loading of the knet settings from corosync.conf (docs/protocols/totem.md 4.1, 4.4 and 6.2)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.stack.corosyncconf.diagnostics import ConfRule, NotSupported
from hashell.stack.corosyncconf.links import PONG_COUNT, crypto_names, link_numbers, link_port, ping_times
from hashell.stack.corosyncconf.nodes import ConfNode
from hashell.stack.corosyncconf.parser import Conf
from hashell.stack.membership.transport.knet.compress import is_available
from hashell.stack.membership.transport.knet.config import KnetConfig, LinkConfig

MAX_NODE_ID = 0xFFFF
MIN_KEY, MAX_KEY = 128, 4096
_PRECISION = 2048


def check_knet(conf: Conf, nodes: Sequence[ConfNode]) -> None:
    """Raise HashellError for node ids, link transports or compression models that are unsupported with knet."""
    errors: list[Diagnostic] = []
    for node in nodes:
        if node.nodeid > MAX_NODE_ID:
            place = conf.place(f"nodelist.node.{node.pos}.nodeid")
            problem = f"node id {node.nodeid} is too large for knet; the maximum is {MAX_NODE_ID}"
            errors.append(ConfRule(place=place, problem=problem, advice="give a smaller nodeid"))
    for number in link_numbers(conf, nodes):
        key = f"totem.interface.{number}.knet_transport"
        if conf.text(key, "udp") != "udp":
            what = f"knet over {conf.text(key)}"
            errors.append(NotSupported(place=conf.place(key), what=what, instead="set knet_transport: udp"))
    model = conf.text("totem.knet_compression_model", "none")
    if model != "none" and not is_available(model):
        package = {"lz4": "lz4", "lz4hc": "lz4", "zstd": "zstandard"}.get(model, "")
        instead = f"install the Python package {package}, or set" if package else "set"
        place = conf.place("totem.knet_compression_model")
        errors.append(
            NotSupported(place=place, what=f"compression with {model}", instead=f"{instead} zlib, bzip2 or lzma")
        )
    if errors:
        raise HashellError(*errors)


def knet_config(
    conf: Conf,
    nodes: Sequence[ConfNode],
    local: ConfNode,
    addresses: Mapping[int, Sequence[str]],
    token_ms: int,
    key: bytes,
) -> KnetConfig:
    """Build the knet transport settings of the node `local` from corosync.conf.

    `addresses` maps each node id to that node's IP addresses, one per link and in link order.
    """
    check_knet(conf, nodes)
    cipher, digest = crypto_names(conf)
    links = []
    for index, number in enumerate(link_numbers(conf, nodes)):
        prefix = f"totem.interface.{number}."
        interval, timeout = ping_times(conf, number, token_ms)
        links.append(
            LinkConfig(
                number,
                addresses[local.nodeid][index],
                {n.nodeid: addresses[n.nodeid][index] for n in nodes if n is not local},
                port=link_port(conf, number),
                priority=conf.number(prefix + "knet_link_priority", 1),
                ping_interval=interval / 1000,
                ping_timeout=timeout / 1000,
                ping_precision=conf.number(prefix + "knet_ping_precision", _PRECISION),
                pong_count=conf.number(prefix + "knet_pong_count", PONG_COUNT),
            )
        )
    return KnetConfig(
        local.nodeid,
        tuple(links),
        policy=conf.text("totem.link_mode", "passive"),
        cipher=cipher,
        digest=digest,
        key=key,
        compression=conf.text("totem.knet_compression_model", "none"),
        compression_threshold=conf.number("totem.knet_compression_threshold"),
        compression_level=conf.number("totem.knet_compression_level"),
        mtu=conf.number("totem.knet_mtu"),
        pmtud_interval=float(conf.number("totem.knet_pmtud_interval", 30)),
        block_unlisted=conf.text("totem.block_unlisted_ips", "yes") == "yes",
    )


def check_key(key: bytes, place: str) -> bytes:
    """Return the key truncated to MAX_KEY bytes. Raises ValueError, with Corosync's message, if it is too short."""
    if len(key) < MIN_KEY:
        raise ValueError(f"Could only read {len(key) * 8} bits of minimum {MIN_KEY * 8} bits from {place}.")
    return key[:MAX_KEY]
