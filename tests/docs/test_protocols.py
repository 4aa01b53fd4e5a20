"""The specifications' example programs start, match upstream recordings, and work with hashell's daemons."""

from __future__ import annotations

import asyncio
import contextlib
import importlib
import json
import mmap
import os
import socket
import subprocess
import sys
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import pytest

from tests.stack.cib.daemons import connected, stack  # noqa: F401
from tests.support.patience import DEADLINE, wait_until

REPO = Path(__file__).resolve().parents[2]
EXAMPLES = REPO / "docs" / "protocols" / "examples"
DATA = REPO / "tests" / "conformance" / "data"


@pytest.fixture(autouse=True)
def _importable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(EXAMPLES)


def example(name: str) -> ModuleType:
    try:
        return importlib.import_module(name)
    except OSError as error:
        pytest.skip(f"a library is not here: {error}")


def recorded(name: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads((DATA / f"{name}-vectors.json").read_text())
    return found


@pytest.mark.parametrize("name", ["booth_peer", "remote_client", "sbd_disk"])
def test_program_without_arguments_prints_its_usage(name: str) -> None:
    if name.startswith("remote"):
        example("remote_tls")
    done = subprocess.run([sys.executable, EXAMPLES / f"{name}.py"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and f"    {name}.py " in done.stderr and "Traceback" not in done.stderr


@pytest.mark.usefixtures("stack")
async def test_example_client_reads_the_cib(stack: Any) -> None:  # noqa: F811
    read_cib = example("read_cib")
    await (await connected(stack)).close()

    def ask() -> str:
        connection = read_cib.Connection(stack.settings.ipc_name("cib_ro"))
        answers = [connection.ask(f'<cib_command t="cib" cib_op="{op}" cib_callid="1" cib_callopt="4096"/>')
                   for op in ("register", "cib_query")]  # fmt: skip
        return str(answers[-1])

    assert 'cib_rc="0"><cib_calldata><cib ' in await asyncio.to_thread(ask)


@pytest.mark.usefixtures("stack")
async def test_front_page_program_reads_the_cib(stack: Any) -> None:  # noqa: F811
    """It runs as printed, except for the socket name, because the default one belongs to the host."""
    await (await connected(stack)).close()
    program = (EXAMPLES.parent / "README.md").read_text().split("```python\n")[1].split("```")[0]
    assert program.count("cib_ro") == 1
    program = program.replace("cib_ro", stack.settings.ipc_name("cib_ro"))
    command = [sys.executable, "-c", program]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, timeout=30, check=False)
    assert 'cib_rc="0"><cib_calldata><nodes' in done.stdout and done.stdout.endswith("</cib-reply>\n"), done.stderr


def test_booth_datagrams_match_the_recording() -> None:
    booth, data = example("booth_peer"), recorded("booth")
    key = data["key"].encode()
    for datagram in data["udp"]:
        head, ticket = booth.opened(key, bytes.fromhex(datagram["hex"]))
        fields = datagram["fields"]
        assert booth.word(head["cmd"]) == fields["cmd"] and booth.word(head["result"]) == fields["result"]
        assert f"{head['sender']:08x}" == fields["from"]
        name, leader, term, valid = ticket
        assert name.rstrip(b"\0").decode() == fields["ticket"] and f"{leader:08x}" == fields["leader"]
        assert (term, valid) == (fields["term"], fields["valid_for"])
    assert {name: f"{booth.site_id(address):08x}" for name, address in data["addresses"].items()} == data["site_ids"]


def test_the_booth_arbitrator_votes(tmp_path: Path) -> None:
    booth, key = example("booth_peer"), b"a key of some length"
    (tmp_path / "key").write_bytes(key)
    network = f"127.{os.getpid() >> 8 & 255}.{os.getpid() & 255}"  # other runs on this machine have others
    own, site = f"{network}.1", f"{network}.2"
    request = booth.message(key, booth.site_id(site), "RVot", ticket=(b"ticket-a", booth.site_id(site), 1, 0))
    command = [sys.executable, EXAMPLES / "booth_peer.py", tmp_path / "key", "arbitrate", own, site]
    with (
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as member,
        subprocess.Popen(command, stdout=subprocess.DEVNULL) as process,
    ):
        try:
            member.bind((site, booth.PORT))
            member.settimeout(0.2)
            head, ticket = booth.opened(key, _answer(member, request, (own, booth.PORT)))
        finally:
            process.kill()
    assert booth.word(head["cmd"]) == "VtFr" and ticket[1] == booth.site_id(site)


def _answer(member: socket.socket, request: bytes, to: tuple[str, int]) -> bytes:
    """Repeat a request until it is answered, and return the reply."""

    def ask() -> bytes | None:
        member.sendto(request, to)
        with contextlib.suppress(TimeoutError):
            return member.recv(1024)
        return None

    return wait_until(ask, "an answer")


def test_an_sbd_disk_is_written_as_sbd_does(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sbd, data = example("sbd_disk"), recorded("sbd")
    (tmp_path / "disk").touch()
    disk = sbd.Disk.__new__(sbd.Disk)  # opening one asks for the sectors of a block device
    disk.fd, disk.size, disk.page = os.open(tmp_path / "disk", os.O_RDWR), 512, mmap.mmap(-1, 4096)
    monkeypatch.setattr(sbd.time, "sleep", lambda seconds: None)
    monkeypatch.setattr(sbd.os, "uname", lambda: SimpleNamespace(nodename="node61"))

    def written(name: str) -> bool:
        return bool(disk.read(data[name]["sector"]) == bytes.fromhex(data[name]["hex"]).ljust(512, b"\0"))

    disk.create()
    assert disk.read(0)[:33] == bytes.fromhex(data["default_header"]["hex"])[:33]  # the disk's own UUID follows
    disk.allocate("Alpha")
    disk.allocate("beta.example.org")
    assert written("slot_0_Alpha") and written("slot_1_beta.example.org")
    for command in ("test", "reset", "off", "exit", "crashdump", "clear"):
        disk.message("beta.example.org", command)
        assert written(f"mailbox_1_{command}_from_node61")
    os.close(disk.fd)


def test_sbd_sectors_match_the_recording() -> None:
    sbd, data = example("sbd_disk"), recorded("sbd")
    magic, version, slots, sector, *times, minor, _ = sbd.HEADER.unpack_from(
        bytes.fromhex(data["default_header"]["hex"]).ljust(512, b"\0")
    )
    assert (magic, version, slots, sector, times, minor) == (b"SBD_SBD_", 2, 255, 512, [5, 2, 1, 10], 1)
    for name in ("test", "reset", "off", "exit", "crashdump", "clear"):
        mailbox = bytes.fromhex(data[f"mailbox_1_{name}_from_node61"]["hex"])
        assert sbd.COMMANDS[mailbox[0]] == name and sbd.text(mailbox) == "node61"


def test_remote_frames_match_the_recording() -> None:
    header = example("remote_client").HEADER
    for frame in recorded("remote")["frames"]:
        payload = frame["xml"].encode() + b"\0"
        fields = (0xBADADBBD, 1, frame["id"], frame["flags"], 40 + len(payload), 40, 0, len(payload))
        assert header.pack(*fields).hex() == frame["header_hex"]


async def test_a_remote_client_and_server_understand_each_other() -> None:
    tls, client, server = example("remote_tls"), example("remote_client"), example("remote_server")
    ends = socket.socketpair()
    node = server.Node(b"k" * 4096)
    serving = asyncio.create_task(server.Connection(tls.PskStream(ends[0], node.key, server=True), node).serve())
    stream = tls.PskStream(ends[1], node.key)
    await asyncio.wait_for(stream.handshake(), DEADLINE)
    remote = client.Remote(stream)
    assert "lrmd_clientid" in await remote.ask("register", 'lrmd_clientname="x" lrmd_protocol_version="1.2"')
    assert 'lrmd_rc="-19"' in await remote.ask("lrmd_rsc_info", data='<lrmd_rsc lrmd_rsc_id="T"/>')
    stream.close()
    await asyncio.wait_for(serving, DEADLINE)
