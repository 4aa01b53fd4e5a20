"""Pacemaker Remote frames match Pacemaker's, and invalid ones are refused."""

from __future__ import annotations

import bz2
import json
import struct
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from lxml import etree

from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS
from hashell.model.text.xml_format import compact, parse
from hashell.stack.wire.remote import frame
from hashell.stack.wire.remote.frame import MessageReader, RemoteFrameError
from hashell.stack.wire.remote.messages import content_of, from_remote, to_remote, with_remote_header

VECTORS = Path(__file__).resolve().parents[3] / "conformance/data/remote-vectors.json"


def recorded() -> list[tuple[str, str]]:
    return [(found["header_hex"], found["xml"]) for found in json.loads(VECTORS.read_text())["frames"]]


def check(header: str, xml: str) -> None:
    number = struct.unpack_from("<Q", bytes.fromhex(header), 8)[0]
    written = frame.encode(number, xml.encode())
    assert (written[0].hex(), written[1]) == (header, xml.encode() + b"\0")
    assert MessageReader().feed(b"".join(written)) == [xml.encode()]


def test_recorded_frames_are_encoded_identically():
    frames = recorded()
    assert len(frames) >= 60
    for header, xml in frames:
        check(header, xml)


def test_relayed_messages_have_pacemakers_attributes_in_its_order():
    relayed = [(xml, parse(xml)) for _header, xml in recorded() if xml.startswith("<lrmd_ipc_proxy")]
    assert relayed
    for xml, element in relayed:
        given = {name.removeprefix("lrmd_ipc_"): value for name, value in element.items() if "lrmd_ipc_" in name}
        op, session = given.pop("op"), given.pop("session", "")
        kind, number = element.get("lrmd_remote_msg_type"), int(element.get("lrmd_remote_msg_id"))
        make = to_remote if kind == "request" else from_remote
        assert compact(with_remote_header(make(op, session, content_of(element), **given), kind, number)) == xml


@given(st.lists(st.binary(min_size=1, max_size=200).filter(lambda text: not text.endswith(b"\0"))), st.data())
def test_messages_are_reassembled_from_any_chunking(texts, data):
    stream = b"".join(b"".join(frame.encode(number, text)) for number, text in enumerate(texts))
    cuts = sorted(data.draw(st.lists(st.integers(0, len(stream)))))
    reader, found = MessageReader(), []
    for begin, end in zip([0, *cuts], [*cuts, len(stream)]):
        found += reader.feed(stream[begin:end])
    assert found == texts and not reader.has_partial_message


def header(
    order: str = "<", magic: int = frame.MAGIC, total: int = 44, offset: int = 40, packed: int = 0, plain: int = 4
):
    return struct.pack(f"{order}IIQQIIII", magic, 1, 1, 0, total, offset, packed, plain)


def test_big_endian_and_compressed_frames_are_read():
    assert MessageReader().feed(header(">") + b"<a/>") == [b"<a/>"]
    packed = bz2.compress(b"<a/>\0")
    size = len(packed)
    assert MessageReader().feed(header(total=40 + size, packed=size, plain=5) + packed) == [b"<a/>"]


@pytest.mark.parametrize(
    ("begin", "reason"),
    [
        (header(magic=0x47455420), "magic number 0x47455420"),
        (header(total=2**32 - 1, plain=2**32 - 41), f"4294967295 bytes; the limit is {PRIVILEGED_XML_LIMITS.size}"),
        (header(total=60, packed=20, plain=2**31), "2147483648 bytes"),
        (header(total=39, offset=40), "contradict"),
        (header(total=50), "contradict"),
        (header(offset=0, total=4), "contradict"),
        (header(total=60, packed=20, plain=100) + b"x" * 20, "damaged"),
    ],
)
def test_invalid_header_is_refused_before_the_payload_arrives(begin, reason):
    with pytest.raises(RemoteFrameError, match=reason):
        MessageReader().feed(begin)


@given(st.binary(max_size=120))
def test_any_bytes_are_messages_or_an_error(data):
    def read(pieces):
        reader = MessageReader()
        try:
            return [text for piece in pieces for text in reader.feed(piece)]
        except RemoteFrameError as error:
            return str(error)

    assert read([data]) == read(bytes([byte]) for byte in data)


def test_remote_header_is_added_to_a_copy():
    element = etree.Element("lrmd_notify", lrmd_op="lrmd_rsc_poke")
    assert compact(with_remote_header(element, "notify")) == (
        '<lrmd_notify lrmd_op="lrmd_rsc_poke" lrmd_remote_msg_id="0" lrmd_remote_msg_type="notify"/>'
    )
    assert compact(element) == '<lrmd_notify lrmd_op="lrmd_rsc_poke"/>'
