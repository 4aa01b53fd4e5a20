"""The link and encryption settings in corosync.conf, with their defaults (docs/protocols/totem.md 4.1 and 6.2)."""

from __future__ import annotations

from collections.abc import Sequence

from hashell.stack.corosyncconf.nodes import ConfNode
from hashell.stack.corosyncconf.parser import Conf
from hashell.stack.corosyncconf.section_and_value_lookup import MAX_LINKS

DEFAULT_PORT = 5405
PONG_COUNT = 2


def crypto_names(conf: Conf) -> tuple[str, str]:
    """Return the configured (cipher, hash). `secauth: on` defaults them to aes256 and sha256."""
    strong = conf.text("totem.secauth") == "on"
    return (
        conf.text("totem.crypto_cipher", "aes256" if strong else "none"),
        conf.text("totem.crypto_hash", "sha256" if strong else "none"),
    )


def link_numbers(conf: Conf, nodes: Sequence[ConfNode]) -> list[int]:
    """Return the link numbers used in the nodelist, sorted."""
    return sorted({n for node in nodes for n in range(MAX_LINKS) if conf.has(f"nodelist.node.{node.pos}.ring{n}_addr")})


def link_port(conf: Conf, number: int) -> int:
    """Return a link's UDP port: its mcastport, or by default 5405 plus the link number."""
    return conf.number(f"totem.interface.{number}.mcastport", DEFAULT_PORT + number)


def ping_times(conf: Conf, link: int, token_ms: int) -> tuple[int, int]:
    """Return a link's ping (interval, timeout) in ms, by default derived from the token timeout."""
    prefix = f"totem.interface.{link}."
    count = max(1, conf.number(prefix + "knet_pong_count", PONG_COUNT))
    interval = conf.number(prefix + "knet_ping_interval", token_ms // (count * 2))
    return max(1, interval), max(1, conf.number(prefix + "knet_ping_timeout", token_ms // count))
