"""The filter as it stands in the kernel: its numbers, the floating addresses, and the cards that it is on.

All of it has names below /sys/fs/bpf/hashell, in a folder for each network namespace, and so for each node. The filter
outlives the ring daemon, and the executor, which is another process, puts addresses under it. Names can be lost, when
somebody unmounts that file system. So who has the filter also keeps all parts of it open, and they go on working.
"""

from __future__ import annotations

import errno
import ipaddress
import mmap
import os
import struct
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from hashell.stack.lease import cards, kernel
from hashell.stack.lease.cards import Card
from hashell.stack.lease.program import HIDDEN, STOPPED, lease_program

HOME = Path("/sys/fs/bpf")
OPEN = (1 << 64) - 1  #: a deadline that never comes: the filter lets everything pass
_LAYOUT = 1
_DEADLINE, _EPOCH, _CHANGES, _LAYOUT_PLACE = range(4)
_WORDS = 32  #: bytes
_MOST_ADDRESSES = 65536
_OLD_KERNEL = (errno.EINVAL, errno.EOPNOTSUPP)


def own_folder() -> Path:
    """Where the filter of this process's network namespace has its names."""
    return HOME / "hashell" / str(os.stat("/proc/self/ns/net").st_ino)


def is_there(folder: Path) -> bool:
    """Has a filter its names there?"""
    return os.path.exists(f"{folder}/words")  # ten times a second: a Path takes five times as long


def check_clock() -> None:
    """Raises OSError where this process has another CLOCK_BOOTTIME than the kernel: a deadline would be wrong."""
    try:
        offsets = Path("/proc/self/timens_offsets").read_text()
    except FileNotFoundError:
        return  # a kernel without time namespaces
    if any(int(number) for line in offsets.splitlines() for number in line.split()[1:]):
        raise OSError(errno.ENOTSUP, "a time namespace has shifted the clock")


def key_of(address: str) -> bytes:
    """An address as the filter looks for it. Raises ValueError for what is none."""
    parsed = ipaddress.ip_address(address.partition("%")[0].partition("/")[0])
    return parsed.packed if parsed.version == 6 else bytes(10) + b"\xff\xff" + parsed.packed


def address_of(key: bytes) -> str:
    parsed = ipaddress.IPv6Address(key)
    return str(parsed.ipv4_mapped or parsed)


def _make_folder(folder: Path) -> None:
    if HOME in folder.parents and not os.path.ismount(HOME):
        kernel.mount_bpf(HOME)
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)


class Filter:
    """Raises OSError where the kernel refuses. Only the ring daemon sets the deadline and the epoch."""

    def __init__(self, folder: Path, words: int, addresses: int) -> None:
        self.folder = folder
        self._addresses = addresses
        self._page = words
        self._memory = mmap.mmap(words, mmap.PAGESIZE)
        #: 8 bytes are written at once, so the kernel never sees half a number
        self._words = memoryview(self._memory).cast("Q")
        self._programs: dict[tuple[bool, bool], int] = {}
        self._renewed: dict[int, int] = {}  #: the program of each card that is known to have one of this release
        self._links: dict[int, int] = {}  #: a descriptor of each card's link
        self.needs_queues = False  #: this kernel has the filter in a queue of each card, which others may delete

    @classmethod
    def find(cls, folder: Path) -> Filter | None:
        """The filter that is there already, if there is one."""
        try:
            words = kernel.pinned(folder / "words")
        except FileNotFoundError:
            return None
        try:
            found = cls(folder, words, kernel.pinned(folder / "addresses"))
        except BaseException:
            os.close(words)
            raise
        if found._words[_LAYOUT_PLACE] != _LAYOUT:
            found.close()
            raise OSError(errno.EPROTO, "another release has left its filter in the kernel; it goes with the next boot")
        return found

    @classmethod
    def make(cls, folder: Path) -> Filter:
        """A new filter that lets everything pass."""
        _make_folder(folder)
        made = cls(
            folder,
            kernel.make_page("lease_words", _WORDS),
            kernel.make_table("lease_addresses", 16, 8, _MOST_ADDRESSES),
        )
        made._words[_LAYOUT_PLACE] = _LAYOUT
        made.deadline = OPEN
        for link in folder.glob("link-*"):
            link.unlink()  # what a removal that was broken off has left; any other filter is replaced in its place
        made._name_maps()
        return made

    def is_named(self) -> bool:
        """Can another process find it?"""
        return is_there(self.folder)

    def name_again(self) -> None:
        """Give it the names that somebody has taken from it; `cover_cards` does the same for its cards."""
        _make_folder(self.folder)
        self._name_maps()

    def _name_maps(self) -> None:
        self._name(self._addresses, "addresses")
        self._name(self._page, "words")  # the last: who finds it finds everything

    def close(self) -> None:
        """Let go of the filter, which goes on working."""
        self._words.release()
        self._memory.close()
        for descriptor in (self._page, self._addresses, *self._programs.values(), *self._links.values()):
            os.close(descriptor)
        self._programs.clear()
        self._links.clear()

    def remove(self) -> None:
        """Take the filter off every card and out of the kernel, and let go of it."""
        for index in self._covered():
            self._uncover_card(index)
        for name in ("words", "addresses"):
            (self.folder / name).unlink(missing_ok=True)
        with suppress(FileNotFoundError):  # its names are gone already
            self.folder.rmdir()
        self.close()

    # ---------------------------------------------------------------- numbers

    @property
    def deadline(self) -> int:
        """Nanoseconds of CLOCK_BOOTTIME until which the addresses may speak."""
        return int(self._words[_DEADLINE])

    @deadline.setter
    def deadline(self, value: int) -> None:
        self._words[_DEADLINE] = value

    @property
    def epoch(self) -> int:
        """When this node was left out last, in nanoseconds of CLOCK_BOOTTIME: addresses that were started before are
        silent for good. Earlier releases counted how often it was."""
        return int(self._words[_EPOCH])

    def next_epoch(self) -> None:
        self._words[_EPOCH] = max(self.epoch + 1, time.clock_gettime_ns(time.CLOCK_BOOTTIME))

    @property
    def changes(self) -> int:
        """Counts the changes of the addresses."""
        return int(self._words[_CHANGES])

    # -------------------------------------------------------------- addresses

    def put_address(self, address: str, ordered_at: int = 0) -> None:
        """It is started here now, as somebody has ordered then; 0: just now. If this node is left out at the same
        moment, it counts as started before."""
        epoch = self.epoch
        kernel.put_entry(self._addresses, key_of(address), struct.pack("<Q", min(ordered_at or epoch, epoch)))
        self._words[_CHANGES] += 1

    def block_address(self, address: str) -> None:
        """It is silent until it is started. What it was used for goes on here: packets wait for a neighbour to answer,
        and IPv6 sockets speak from an address that has gone for as long as they are open."""
        kernel.put_entry(self._addresses, key_of(address), struct.pack("<q", STOPPED))
        self._words[_CHANGES] += 1

    def hide_address(self, address: str) -> bool:
        """Tell the neighbours nothing of it; False when the filter knows it as one that was started or stopped here."""
        try:
            kernel.put_entry(self._addresses, key_of(address), struct.pack("<q", HIDDEN), new=True)
        except FileExistsError:
            return self._started(address) == HIDDEN
        return True

    def hidden(self) -> list[str]:
        """The addresses of which the neighbours are told nothing."""
        return [address for address in self.addresses() if self._started(address) == HIDDEN]

    def drop_address(self, address: str) -> None:
        kernel.drop_entry(self._addresses, key_of(address))
        self._words[_CHANGES] += 1

    def _started(self, address: str) -> int | None:
        """The epoch in which it was started; None for an address that the filter does not know."""
        value = kernel.get_entry(self._addresses, key_of(address), 8)
        return None if value is None else int.from_bytes(value, "little", signed=True)

    def knows(self, address: str) -> bool:
        return self._started(address) is not None

    def is_blocked(self, address: str) -> bool:
        return self._started(address) == STOPPED

    def started(self) -> list[str]:
        """The addresses that were started, and not stopped since."""
        return [address for address in self.addresses() if self._started(address) not in (None, STOPPED, HIDDEN)]

    def is_stale(self, address: str) -> bool:
        """Is this a floating address that was started, and is silent until it is started anew?"""
        return self._started(address) not in (None, STOPPED, HIDDEN, self.epoch)

    def stale(self) -> list[str]:
        """The addresses that were started, and are silent until they are started anew."""
        return [address for address in self.addresses() if self.is_stale(address)]

    def addresses(self) -> list[str]:
        return sorted(address_of(key) for key in kernel.keys_of(self._addresses, 16))

    # ------------------------------------------------------------------ cards

    def _program(self, card: Card) -> int:
        kind = card.ethernet, card.bridged
        if kind not in self._programs:
            code = lease_program(self._page, self._addresses, ethernet=card.ethernet, bridged=card.bridged)
            self._programs[kind] = kernel.load_program("hashell_lease", code)
        return self._programs[kind]

    def _covered(self) -> list[int]:
        named = {int(path.name.partition("-")[2]) for path in self.folder.glob("*-*")}
        return sorted(named.union(self._links))

    def covers(self, index: int) -> bool:
        """Is the filter on this card?"""
        return self._link(index) is not None or ((self.folder / f"tc-{index}").exists() and cards.has_filter(index))

    def _link(self, index: int) -> int | None:
        """The link to a card, which stays open."""
        if index not in self._links:
            try:
                self._links[index] = kernel.pinned(self.folder / f"link-{index}")
            except FileNotFoundError:
                return None
        if kernel.linked_card(self._links[index]) == index:
            return self._links[index]
        os.close(self._links.pop(index))
        return None

    def cover_card(self, card: Card) -> None:
        """Put the filter on the way out of a card, in the place of one that an earlier ring daemon has left: it may be
        that of another release."""
        program, index = self._program(card), card.index
        known = self._renewed.get(index) == program
        link = self._link(index)
        if link is not None:
            if not known:
                kernel.relink(link, program)
            self._name(link, f"link-{index}", anew=False)
        elif (link := self._new_link(index, program)) is not None:
            self._name(link, f"link-{index}")
        else:
            if not (known and cards.has_filter(index)):
                cards.put_filter(index, program)
            self._name(program, f"tc-{index}", anew=not known)
        self._renewed[index] = program

    def _new_link(self, index: int, program: int) -> int | None:
        """None for a kernel before 6.6, which has no links."""
        try:
            self._links[index] = kernel.link_to_card(program, index)
        except OSError as error:
            if error.errno not in _OLD_KERNEL:
                raise
            self.needs_queues = True
            return None
        return self._links[index]

    def _name(self, descriptor: int, name: str, *, anew: bool = True) -> None:
        path = self.folder / name
        if anew or not path.exists():
            path.unlink(missing_ok=True)
            kernel.pin(descriptor, path)

    def _uncover_card(self, index: int) -> None:
        self._renewed.pop(index, None)
        if index in self._links:
            os.close(self._links.pop(index))
        (self.folder / f"link-{index}").unlink(missing_ok=True)
        if (self.folder / f"tc-{index}").exists():
            try:
                cards.drop_filter(index)
            except OSError:
                pass  # the card is gone, and its filter with it
            (self.folder / f"tc-{index}").unlink()

    def cover_cards(self, present: Iterable[Card]) -> None:
        """Have the filter on every card by which this machine speaks. Where it was put, it stays: the executor may be
        about to start an address there."""
        there = {card.index: card for card in present}
        covered = self._covered()
        for index in covered:
            if index not in there:
                self._uncover_card(index)
        failures: list[OSError] = []  # one interface must not leave the others without the filter
        for card in there.values():
            if not card.speaks and card.index not in covered:
                continue
            try:
                self.cover_card(card)
            except OSError as error:
                if error.errno != errno.ENODEV:  # it is gone meanwhile
                    failures.append(error)
        if failures:
            raise failures[0]
