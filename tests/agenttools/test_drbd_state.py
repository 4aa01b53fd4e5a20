"""The state of a DRBD resource, as versions 8.4 and 9 report it."""

from __future__ import annotations

import pytest

from hashell.agenttools.drbd_state import Replica, parse_events, parse_proc
from hashell.agenttools.errors import ToolError


def proc(*devices):
    lines = [f"{minor:2}: {state} C r-----\n    ns:0 nr:0 dw:0 dr:0" for minor, state in devices]
    return "\n".join(["version: 8.4.11 (api:1/proto:86-101)", *lines])


def events(role, disk, *peers):
    lines = [f"exists resource name:r0 role:{role} suspended:no", f"exists device name:r0 volume:0 minor:0 disk:{disk}"]
    for number, (connection, peer_disk) in enumerate(peers, 1):
        peer = f"name:r0 peer-node-id:{number} conn-name:host{number}"
        lines.append(f"exists connection {peer} connection:{connection} role:Unknown")
        lines.append(f"exists peer-device {peer} volume:0 replication:Off peer-disk:{peer_disk}")
    return "\n".join([*lines, "exists -"])


QUORUM = "options {\n    quorum  \tmajority;\n    quorum-minimum-redundancy\t2;\n}"
IN_SYNC = "cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate"
LOST = "cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown"


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        (IN_SYNC, Replica(True, True, True, True)),
        (LOST, Replica(True, True, False, False)),
        ("cs:NetworkFailure ro:Secondary/Unknown ds:Consistent/DUnknown", Replica(False, False, False, False)),
        ("cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent", Replica(True, True, True, False)),
        # A handshake can still fail, and DRBD then calls no new handler.
        ("cs:WFReportParams ro:Primary/Unknown ds:UpToDate/DUnknown", Replica(True, True, False, False)),
    ],
)
def test_version_8_reads_only_the_devices_of_its_resource(state, expected):
    assert parse_proc(proc((0, LOST), (1, state), (10, IN_SYNC)), ["1"]) == expected


def test_one_volume_that_is_behind_counts_for_the_resource():
    replica = parse_proc(proc((0, IN_SYNC), (1, IN_SYNC.replace("ds:UpToDate", "ds:Diskless"))), ["0", "1"])
    assert not replica.is_current and not replica.is_in_sync


@pytest.mark.parametrize("minors", [[], ["1"], ["0", "1"]])
def test_unconfigured_device_is_an_error(minors):
    with pytest.raises(ToolError):
        parse_proc(proc((0, IN_SYNC), (1, "cs:Unconfigured")), minors)


def test_version_9_follows_the_connection_that_the_handler_was_called_for():
    text = events("Primary", "UpToDate", ("Connected", "UpToDate"), ("Connecting", "DUnknown"))
    assert parse_events(text, "1", settings=QUORUM) == Replica(True, True, True, False)
    for peer in ("2", ""):
        assert parse_events(text, peer, settings=QUORUM) == Replica(True, True, False, False)


def test_diskless_client_of_version_9_does_not_keep_the_replicas_from_being_in_sync():
    text = events("Secondary", "UpToDate", ("Connected", "UpToDate"), ("Connected", "Diskless peer-client:yes"))
    assert parse_events(text, "", settings=QUORUM) == Replica(False, True, True, True)


@pytest.mark.parametrize(
    ("replica", "peer", "up_to_date", "expected"),
    [
        (("Connected", "UpToDate"), "2", "0x00000003", True),
        (("Connected", "UpToDate"), "2", "0x00000001", False),
        (("Connected", "UpToDate"), "2", "", False),
        (("Connected", "UpToDate"), "2", "three", False),
        (("Connected", "UpToDate"), "1", "0x00000003", False),
        (("Connected", "UpToDate"), "", "0x00000003", False),
        (("Connecting", "DUnknown"), "2", "0x00000003", False),
    ],
)
def test_no_replica_is_lost_only_if_the_peer_is_diskless_and_the_others_are_up_to_date(
    replica, peer, up_to_date, expected
):
    text = events("Primary", "UpToDate", replica, ("Connecting", "DUnknown peer-client:yes"))
    assert parse_events(text, peer, up_to_date).has_all_replicas == expected


@pytest.mark.parametrize(
    ("peers", "quorum", "expected"),
    [(1, "off", False), (2, "off", True), (2, "1", True), (2, "2", False), (2, "majority", False), (2, "all", False)],
)
def test_disk_may_be_stale_with_a_third_host_but_no_quorum(peers, quorum, expected):
    text = events("Secondary", "UpToDate", *[("Connecting", "DUnknown")] * peers)
    assert parse_events(text, "1", settings=QUORUM.replace("majority", quorum)).may_be_stale == expected


def test_resource_of_version_9_that_is_down_is_an_error():
    with pytest.raises(ToolError):
        parse_events("exists -\n", "1")
