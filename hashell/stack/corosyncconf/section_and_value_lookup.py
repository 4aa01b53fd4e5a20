"""The text of a corosync.conf: its sections with their lines, its nodes and its links.

Paths are those of corosync.conf, sections and key joined by dots: `totem.token`, `quorum.device.net.host`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from ipaddress import ip_address

from hashell.model.quorum.votes import Votes
from hashell.model.text.input_limits import MAX_NESTING, MAX_SECTIONS, InputTooLarge, check_lines
from hashell.model.values.scalars import integer
from hashell.stack.corosyncconf.line_syntax import Kind, read_line
from hashell.stack.corosyncconf.timing import default_consensus

MAX_LINKS = 8
_MAX_PATH = 1024


@dataclass
class Section:
    """A section of corosync.conf: its dotted path, its keys, and their zero-based line numbers.

    `start` and `end` are the lines of its braces.
    """

    path: str
    start: int
    end: int = 0
    keys: dict[str, tuple[str, int]] = field(default_factory=dict)


class CorosyncText:
    """Read access by path to the text of a syntactically valid corosync.conf."""

    def __init__(self, text: str) -> None:
        self.lines = text.rstrip("\n").split("\n")

    def __str__(self) -> str:
        return "\n".join(self.lines) + "\n"

    def sections(self) -> list[Section]:
        """Return all sections of the corosync.conf text, including nested ones, in the order in which they begin.

        The list ends where the text exceeds a limit, which `check_sections` reports.
        """
        found: list[Section] = []
        open_: list[Section] = []
        for number, raw in enumerate(self.lines):
            kind, name, value = read_line(raw)
            if kind is Kind.SECTION:
                path = ".".join([*(s.path for s in open_[-1:]), name])
                if len(path) > _MAX_PATH or len(found) > MAX_SECTIONS:
                    break
                open_.append(Section(path, number))
                found.append(open_[-1])
            elif kind is Kind.END and open_:
                open_.pop().end = number
            elif kind is Kind.VALUE and open_:
                open_[-1].keys[name] = (value, number)
        return found

    def of(self, path: str) -> list[Section]:
        return [s for s in self.sections() if s.path == path]

    def get(self, path: str) -> list[str]:
        """Return all values of a dotted corosync.conf key, or the `key: value` lines if it names a section."""
        section, _, key = path.rpartition(".")
        found = [s.keys[key][0] for s in self.of(section) if key in s.keys]
        return found or [f"{k}: {v}" for s in self.of(path) for k, (v, _) in s.keys.items()]

    def value(self, path: str, default: str = "") -> str:
        """Return the first value of a dotted corosync.conf key such as `totem.token`, or `default` if it is unset."""
        return next(iter(self.get(path)), default)

    @property
    def cluster(self) -> str:
        """The name of the cluster."""
        return self.value("totem.cluster_name")

    def nodes(self) -> list[dict[str, str]]:
        """Return the keys and values of each node in the nodelist."""
        return [{k: v for k, (v, _) in s.keys.items()} for s in self.of("nodelist.node")]

    def names(self) -> list[str]:
        return [n.get("name") or n.get("ring0_addr", "") for n in self.nodes()]

    def compute_token(self) -> int | None:
        """Return the effective token timeout in milliseconds, or None if its settings are not numeric."""
        given = self.value("totem.token", "3000"), self.value("totem.token_coefficient", "650")
        if not all(value.isdecimal() for value in given):
            return None
        token, coefficient = map(int, given)
        return token + max(0, len(self.names()) - 2) * coefficient

    def compute_exclusion_time(self) -> int:
        """Return the milliseconds for which a silent node can stay a member: the token plus the consensus timeout.

        Return 0 if the token settings are not numeric.
        """
        token, consensus = self.compute_token() or 0, self.value("totem.consensus")
        return token + (int(consensus) if token and consensus.isdecimal() else default_consensus(token))

    def voters(self) -> list[str]:
        """Return the names of the nodes that only vote and run no resources."""
        return [name for name, node in zip(self.names(), self.nodes()) if node.get("only_ring") == "yes"]

    def count_votes(self) -> Votes:
        """Return the vote counts of the whole cluster. The nodes are numbered by their position in `names`."""
        of = {number: integer(node.get("quorum_votes"), 1) for number, node in enumerate(self.nodes())}
        device = integer(self.value("quorum.device.votes"), max(sum(of.values()) - 1, 1))
        return Votes.of_whole_cluster(
            of,
            device=device if self.value("quorum.device.model") else 0,
            expected=integer(self.value("quorum.expected_votes"), 0),
            two_node=self.value("quorum.two_node") == "1",
        )

    def links(self) -> dict[int, dict[str, str]]:
        """Return each link's addresses by node name, keyed by link number."""
        found: dict[int, dict[str, str]] = {}
        for name, node in zip(self.names(), self.nodes()):
            for number in range(MAX_LINKS):
                if address := node.get(f"ring{number}_addr"):
                    found.setdefault(number, {})[name] = address
        return dict(sorted(found.items()))

    def link_options(self, number: int) -> dict[str, str]:
        section = self._interface(number)
        return {} if section is None else {k: v for k, (v, _) in section.keys.items() if k != "linknumber"}

    def _interface(self, number: int) -> Section | None:
        return next(
            (
                s
                for s in self.of("totem.interface")
                if s.keys.get("linknumber", s.keys.get("ringnumber", ("0", 0)))[0] == str(number)
            ),
            None,
        )

    def shared_addresses(self) -> list[str]:
        """Return the addresses that more than one link or node uses."""
        listed = [address for of_link in self.links().values() for address in of_link.values()]
        return [address for address in dict.fromkeys(listed) if listed.count(address) > 1]

    def is_open(self) -> bool:
        """Return whether the cluster accepts unauthenticated packets from its network."""
        return is_open(*(self.value(f"totem.{key}") for key in ("transport", "secauth", "crypto_hash")))


def check_sections(conf: str) -> str:
    """Return a corosync.conf's text unchanged. Raises InputTooLarge if it has too many lines or sections."""
    check_lines(conf)
    count = 0
    lengths: list[int] = []  # of the open sections' names
    for kind, name, _ in map(read_line, conf.split("\n")):
        if kind is Kind.END and lengths:
            lengths.pop()
        elif kind is Kind.SECTION:
            count += 1
            lengths.append(len(name) + 1)
            if len(lengths) > MAX_NESTING:
                raise InputTooLarge(f"{MAX_NESTING} levels of nested sections")
            if count > MAX_SECTIONS:
                raise InputTooLarge(f"{MAX_SECTIONS:,} sections")
            if sum(lengths) > _MAX_PATH:
                raise InputTooLarge(f"{_MAX_PATH:,} characters in a section's path")
    return conf


def is_open(transport: str, secauth: str, digest: str) -> bool:
    """Return whether these totem settings accept unauthenticated packets. Pass "" for an unset value."""
    if transport not in ("", "knet"):
        return True
    return digest == "none" if digest else secauth != "on"


def parse_configured_cluster(conf: str) -> CorosyncText | None:
    """Parse a corosync.conf, or return None if it has only loopback nodes, like a distribution's sample file."""
    text = CorosyncText(conf)
    return None if all(_is_loopback(node.get("ring0_addr", "")) for node in text.nodes()) else text


def _is_loopback(address: str) -> bool:
    try:
        return ip_address(address).is_loopback
    except ValueError:
        return address in ("", "localhost")
