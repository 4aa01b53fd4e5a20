"""Which files a successor offers to its archiver."""

from __future__ import annotations

from hashell.model.election import Position
from hashell.ra.postgresql.archive import list_inherited, read_offset

_SIZE = 16 << 20


def test_files_follow_the_history_up_to_the_segment_of_the_last_fork():
    end = Position(5, 300 * _SIZE, ((1, 255 * _SIZE + 7), (3, 257 * _SIZE + 7)))
    assert list(list_inherited(end, 254 * _SIZE, _SIZE)) == [
        "0000000100000000000000FE",
        "00000003.history",
        "0000000300000000000000FF",
        "000000030000000100000000",
    ]
    assert list(list_inherited(end, 256 * _SIZE, _SIZE)) == ["000000030000000100000000"]
    assert not list(list_inherited(end, 257 * _SIZE, _SIZE))


def test_offset_of_a_segment_beyond_4_gib():
    assert read_offset("000000030000000100000002", _SIZE) == 258 * _SIZE
