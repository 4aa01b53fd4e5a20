"""Decides how long fencing waits for a node that an earlier fencing request has probably just rebooted."""

from __future__ import annotations

from collections.abc import Iterable

from hashell.stack.crmd.membership.peers import Peer

# Seconds by which a device may report a power cycle before it takes effect.
_DEVICE_LAG = 5.0
# A node that was absent for more seconds was probably switched off, not booting.
_LONGEST_BOOT = 300.0
# Seconds by which a boot may take longer than the previous one.
_BOOT_MARGIN = 10.0


def estimate_return(peer: Peer, pending: Iterable[float], detection: float) -> float:
    """Return the time by which a lost node should be back if a late reboot caused its loss, or 0 if none can have.

    A node that boots faster than its fence device acts rejoins first and is then rebooted. Fencing it for that loss
    would repeat the sequence indefinitely. `pending` holds the times of the unanswered requests to reboot the node.
    `detection` is the time that the membership needs to report a loss.
    """
    is_recent = peer.left < peer.reboot_confirmed + _DEVICE_LAG + detection
    confirmed = peer.reboot_requested if is_recent and peer.came < peer.reboot_confirmed else 0.0
    requested = max((confirmed, *pending))
    has_booted = 0 < requested <= peer.came and (not peer.mark or peer.mark != peer.former_mark)
    if peer.online or not has_booted:
        return 0.0
    # The boot began before the request if that was itself held back, or followed a failed attempt.
    boot = max(peer.came - requested, min(peer.absence, _LONGEST_BOOT))
    return peer.left + boot + _BOOT_MARGIN
