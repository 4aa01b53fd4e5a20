"""Handling of virtual IPs that were assigned manually on this host while another node runs them.

This host stops answering ARP and neighbour solicitations for them. Other traffic passes, because a load balancer may
send to several hosts that share one address.
"""

from __future__ import annotations

from collections.abc import Collection

from hashell.stack.fencing_lease.network_interfaces import list_answering
from hashell.stack.fencing_lease.packet_filter import Filter, address_key


class DuplicateAddresses:
    """Detects local IP addresses that also run on another node, and suppresses ARP and NDP replies for them.

    `addresses` is the result of the last check.
    """

    def __init__(self, found: Filter) -> None:
        self.addresses: tuple[str, ...] = ()
        self._filter = found

    def look(self, elsewhere: Collection[str]) -> None:
        """Suppress ARP and neighbour replies for local addresses that are also active on other nodes.

        Replies resume for addresses that are no longer duplicates. Raises OSError.
        """
        here = {address_key(address) for address in list_answering()} if elsewhere else set()
        both = [address for address in elsewhere if address_key(address) in here]
        for address in self._filter.hidden():
            if address not in both:
                self._filter.drop_address(address)
        self.addresses = tuple(address for address in both if self._filter.hide_address(address))
