"""In-place editing of the values, nodes and links in corosync.conf, preserving comments and layout.

A repeated section (`nodelist.node`, `totem.interface`) is selected by index, the first by default.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.diagnostics import change_refused_error
from hashell.stack.corosyncconf.keys import SECTIONS
from hashell.stack.corosyncconf.section_and_value_lookup import MAX_LINKS, CorosyncText, Section
from hashell.stack.corosyncconf.timing import (
    PROVISIONAL_TOKEN_COMMENT,
    TOLERANT_TOKEN_MS,
    default_consensus,
    min_consensus,
    ping_options,
)

#: Options that belong to a link: its section is totem.interface.
LINK_OPTIONS = (
    "mcastport",
    "knet_link_priority",
    "knet_ping_interval",
    "knet_ping_timeout",
    "knet_ping_precision",
    "knet_pong_count",
    "knet_transport",
)
# Totem options whose values only make sense for a particular token timeout.
_TUNING = ("consensus", "join", "hold", "token_retransmit", "token_retransmits_before_loss_const")
_ENCRYPTION = ("transport", "crypto_cipher", "crypto_hash")


def _is_section(path: str) -> bool:
    """Return whether a dotted path names a known corosync.conf section that may be created empty.

    Node sections may not, because they need addresses.
    """
    return path in SECTIONS and not path.startswith("nodelist")


class CorosyncEditor(CorosyncText):
    """An editable corosync.conf text."""

    def set(self, path: str, value: str, index: int = 0) -> None:
        """Set a corosync.conf option by its path, such as `totem.token`. Raises HashellError.

        A missing standard section is created. `index` selects among sections with the same name.
        """
        name, _, key = path.rpartition(".")
        if not self.of(name) and index == 0 and _is_section(name):
            self._add_section(name.rpartition(".")[0], name.rpartition(".")[2], {})
        sections = self.of(name)
        if not name or not sections:
            raise change_refused_error(
                f"corosync.conf has no section '{name or path}'",
                "a path looks like totem.token; `corosync show` shows the file",
            )
        if not 0 <= index < len(sections):
            raise change_refused_error(
                f"section index {index} is out of range for {name} in corosync.conf",
                f"the index is from 0 to {len(sections) - 1}",
            )
        self._put(sections[index], key, value)
        if path == "totem.token":
            self.lines = [line for line in self.lines if line.strip() != PROVISIONAL_TOKEN_COMMENT]

    def _put(self, section: Section, key: str, value: str) -> None:
        if key in section.keys:
            number = section.keys[key][1]
            self.lines[number] = f"{self._indent_of(number)}{key}: {value}"
        else:
            self.lines.insert(section.end, f"{self._indent(section)}{key}: {value}")

    def _indent(self, section: Section) -> str:
        if section.keys:
            return self._indent_of(next(iter(section.keys.values()))[1])
        return self._indent_of(section.start) + "    "

    def _indent_of(self, number: int) -> str:
        line = self.lines[number]
        return line.removesuffix(line.lstrip())

    def drop(self, path: str, index: int = 0) -> None:
        """Remove a key from corosync.conf, if it is present."""
        name, _, key = path.rpartition(".")
        sections = self.of(name)
        if index < len(sections) and key in sections[index].keys:
            del self.lines[sections[index].keys[key][1]]

    def reconcile_encryption(self, given: Collection[str]) -> None:
        """Keep the cipher and hash settings consistent with the corosync.conf keys that the user changed.

        A cipher requires a hash, and both require the knet transport.
        """
        transport, cipher, digest = (self.value(f"totem.{key}") for key in _ENCRYPTION)
        if transport not in ("", "knet") and "totem.transport" in given:
            for key in _ENCRYPTION[1:]:
                if f"totem.{key}" not in given:
                    self.drop(f"totem.{key}")
        elif cipher not in ("", "none") and digest in ("", "none"):
            if "totem.crypto_hash" not in given:
                self.set("totem.crypto_hash", "sha256")
            elif "totem.crypto_cipher" not in given:
                self.set("totem.crypto_cipher", "none")

    def _add_section(self, parent: str, name: str, values: Mapping[str, str]) -> None:
        if not parent:
            self.lines += ["", f"{name} {{", *(f"    {k}: {v}" for k, v in values.items()), "}"]
            return
        holders = self.of(parent)
        if not holders and _is_section(parent):
            self._add_section(parent.rpartition(".")[0], parent.rpartition(".")[2], {})
            holders = self.of(parent)
        if not holders:
            raise change_refused_error(f"corosync.conf has no section '{parent}'")
        holder = holders[0]
        indent = self._indent_of(holder.start) + "    "
        body = [f"{indent}    {k}: {v}" for k, v in values.items()]
        self.lines[holder.end : holder.end] = [f"{indent}{name} {{", *body, f"{indent}}}"]

    def _drop_section(self, section: Section) -> None:
        del self.lines[section.start : section.end + 1]

    def add_node(self, name: str, address: str, further: Sequence[str] = (), *, only_ring: bool = False) -> int:
        """Add a node to the nodelist and return its new node id. Raises HashellError.

        `address` is the node's address on the first link, and `further` holds its addresses on the other links. With
        `only_ring`, the node votes for quorum but runs no resources.
        """
        known = self.nodes()
        if name in self.names():
            raise change_refused_error(f"node {name} is in the node list already")
        for one in (address, *further):
            if any(one in node.values() for node in known):
                raise change_refused_error(f"address {one} is in the node list already")
            if (address, *further).count(one) > 1:
                raise self._duplicate_address_error(one)
        number = 1 + max([int(n["nodeid"]) for n in known if n.get("nodeid", "").isdigit()], default=0)
        rings = dict(zip((f"ring{link}_addr" for link in self.links() or [0]), (address, *further)))
        self._add_section(
            "nodelist",
            "node",
            {**rings, "name": name, "nodeid": str(number), **({"only_ring": "yes"} if only_ring else {})},
        )
        self._update_quorum_settings()
        self._lengthen_consensus()
        return number

    def _lengthen_consensus(self) -> None:
        """Raise totem.consensus if it is too short for the number of nodes."""
        nodes, token, consensus = len(self.names()), self.compute_token(), self.value("totem.consensus")
        if token is None or not (consensus or "0").isdigit():
            return
        if int(consensus or default_consensus(token)) < min_consensus(token, nodes):
            self.set("totem.consensus", str(min_consensus(token, nodes)))

    def has_provisional_token(self) -> bool:
        """Return whether the timing is still what `cluster init` chose for a cluster without a fencing lease."""
        is_tuned = any(self.get(f"totem.{key}") for key in _TUNING) or self.get("totem.interface.knet_ping_timeout")
        is_marked = PROVISIONAL_TOKEN_COMMENT in map(str.strip, self.lines)
        return is_marked and self.compute_token() == TOLERANT_TOKEN_MS and not is_tuned

    def set_token(self, token_ms: int) -> None:
        """Set the token timeout, together with the consensus and ping timeouts that it requires."""
        self.set("totem.token", str(token_ms))
        self._lengthen_consensus()
        self.ensure_ping_times()

    def ensure_ping_times(self) -> None:
        """Keep a short token timeout from reducing the links' knet ping timeouts below hashell's minimum.

        The default ping times derive from the token timeout. Where needed, `knet_ping_interval` and `knet_ping_timeout`
        are set explicitly. Links that already set a ping timeout are unchanged.
        """
        token = self.compute_token()
        if token is None or self.value("totem.transport", "knet") != "knet":
            return
        for number in self.links():
            section = self._interface(number)
            if section is None or "knet_ping_timeout" not in section.keys:
                self.update_link(number, {}, ping_options(token))

    def remove_node(self, name: str) -> None:
        """Remove a node and adjust the quorum settings. Raises HashellError if it is not in the nodelist."""
        for section, known in zip(self.of("nodelist.node"), self.names()):
            if known == name:
                self._drop_section(section)
                self._update_quorum_settings()
                return
        raise change_refused_error(f"node {name} is not in the node list", f"nodes: {' '.join(self.names())}")

    def add_device(self, net: Mapping[str, str], heuristics: Mapping[str, str] | None = None) -> None:
        """Add a `quorum.device` section to corosync.conf. Raises HashellError if one exists already.

        `net` and `heuristics` hold the options for the subsections of those names.
        """
        if self.of("quorum.device"):
            raise change_refused_error(
                "there is a quorum device in corosync.conf already",
                "remove the existing device first: cluster remove --qdevice",
            )
        self._add_section("quorum", "device", {"model": "net"})
        self._add_section("quorum.device", "net", net)
        if heuristics:
            self._add_section("quorum.device", "heuristics", heuristics)
        self._update_quorum_settings()

    def remove_device(self) -> None:
        """Remove the quorum device and adjust the quorum settings. Raises HashellError if there is none."""
        found = self.of("quorum.device")
        if not found:
            raise change_refused_error("there is no quorum device in corosync.conf", "`corosync show` shows the file")
        self._drop_section(found[0])
        self._update_quorum_settings()

    def _update_quorum_settings(self) -> None:
        """Update two_node, expected_votes and the quorum device's votes to match the nodelist.

        two_node is set only for two nodes without a device. With lms, the device gets one vote fewer than there are
        nodes.
        """
        if not self.of("quorum"):
            return
        nodes = len(self.nodes())
        if self.of("quorum.device"):
            self.drop("quorum.two_node")
            self.drop("quorum.expected_votes")  # it follows from the node list and the device
            lms = self.get("quorum.device.net.algorithm") == ["lms"]
            self.set("quorum.device.votes", str(max(1, nodes - 1) if lms else 1))
        elif nodes == 2:
            self.set("quorum.two_node", "1")
        else:
            self.drop("quorum.two_node")
        if self.get("quorum.expected_votes"):
            self.set("quorum.expected_votes", str(nodes))

    def add_link(self, addresses: Mapping[str, str], options: Mapping[str, str]) -> int:
        """Add a link with an address for every node, and return its number. Raises HashellError."""
        transport = self.value("totem.transport", "knet")
        if transport != "knet":
            raise change_refused_error(
                f"transport {transport} supports only one link",
                f"knet supports up to {MAX_LINKS}: corosync set totem.transport knet",
            )
        missing = [name for name in self.names() if name not in addresses]
        if missing:
            raise change_refused_error(
                f"the new link has no address for {', '.join(missing)}", "a link needs an address of every node"
            )
        free = next((n for n in range(MAX_LINKS) if n not in self.links()), None)
        if free is None:
            raise change_refused_error(f"there are {MAX_LINKS} links already, which is the maximum")
        self.update_link(free, addresses, options, new=True)
        self.ensure_ping_times()
        return free

    def update_link(
        self, number: int, addresses: Mapping[str, str], options: Mapping[str, str], *, new: bool = False
    ) -> None:
        """Change a link's addresses and options. An empty value removes the option. Raises HashellError."""
        if not new and number not in self.links():
            raise change_refused_error(f"there is no link {number}", f"links: {' '.join(map(str, self.links()))}")
        self._check(addresses, options)
        for name, address in addresses.items():
            self._put(self.of("nodelist.node")[self.names().index(name)], f"ring{number}_addr", address)
        for address in addresses.values():
            if address in self.shared_addresses():
                raise self._duplicate_address_error(address)
        if options and self._interface(number) is None:
            self._add_section("totem", "interface", {"linknumber": str(number)})
        for key, value in options.items():
            section = self._interface(number)
            if section is not None and value:
                self._put(section, key, value)
            elif section is not None and key in section.keys:
                del self.lines[section.keys[key][1]]

    @staticmethod
    def _duplicate_address_error(address: str) -> HashellError:
        return change_refused_error(
            f"duplicate address: {address} would be used by two links or nodes",
            "each link needs its own address on each node",
        )

    def _check(self, addresses: Mapping[str, str], options: Mapping[str, str]) -> None:
        for name in addresses:
            if name not in self.names():
                raise change_refused_error(f"node {name} is not in the node list", f"nodes: {' '.join(self.names())}")
        for key in options:
            if key not in LINK_OPTIONS:
                raise change_refused_error(f"a link has no option {key}", f"options: {' '.join(LINK_OPTIONS)}")

    def remove_link(self, number: int) -> None:
        """Remove a link's addresses and options. Raises HashellError if it does not exist or is the only link."""
        links = self.links()
        if number not in links:
            raise change_refused_error(f"there is no link {number}", f"links: {' '.join(map(str, links))}")
        if len(links) == 1:
            raise change_refused_error(
                f"cannot remove link {number}: it is the only one", "the cluster needs at least one link"
            )
        for position, _ in enumerate(self.nodes()):
            self.drop(f"nodelist.node.ring{number}_addr", position)
        section = self._interface(number)
        if section is not None:
            self._drop_section(section)
