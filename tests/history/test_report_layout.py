"""Reports are opened in any layout and encoding, and hostile or damaged ones are refused."""

from __future__ import annotations

import gzip
import io
import tarfile
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest

from hashell.history.archives import Extraction, Limits
from hashell.history.history_files import stored_records
from hashell.history.report_layout import is_needed, open_report
from hashell.model.diagnostics import HashellError
from tests.analysis.reports import analyze_paths, find_recording, list_causes, unpack_recording

MESSAGE = "Result of monitor operation for web on n1: Timed Out"
LINE = f"May  6 10:00:00 n1 pacemaker-controld[9]: error: {MESSAGE}\n"


def pack(files: dict[str, bytes]) -> bytes:
    whole = io.BytesIO()
    with tarfile.open(fileobj=whole, mode="w") as tar:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return whole.getvalue()


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def test_top_directory_of_a_crm_report_is_no_node(tmp_path: Path) -> None:
    write(tmp_path, {"report/ha-log.txt": LINE, "report/n1/ha-log.txt": LINE, "report/n1/RUNNING": ""})
    records = stored_records(tmp_path)
    assert records.nodes() == ["n1"] and len(records.lines()) == 1


def test_directories_of_a_sosreport_are_no_nodes(tmp_path: Path) -> None:
    files = {"sos_commands/host/hostname": "n1.example.com\n", "sos_strings/logs/var.log.messages.tailed": LINE}
    write(tmp_path / "sosreport-x", {**files, "var/log/dnf.log": LINE, "opt/app/a.log": "x", "sos_logs/sos.log": "x"})
    records = stored_records(tmp_path)
    assert records.nodes() == ["n1"] and len(records.lines()) == 1


@pytest.mark.parametrize(
    "data",
    [
        gzip.compress(LINE.encode()),
        LINE.replace("\n", "\r\n").encode("utf-16"),
        LINE.encode("utf-8-sig"),
        b"\0" * 5000 + LINE.encode(),
        f"It failed again:\n\n> {LINE}".encode(),
        f"/var/log/messages:88:{LINE}".encode(),
        f"<27>1 2024-05-06T10:00:00+02:00 n1 pacemaker-controld 9 - - error: {MESSAGE}".encode(),
        f"Mon 2024-05-06 10:00:00 CEST n1 pacemaker-controld[9]: error: {MESSAGE}".encode(),
        f"2024-05-06T10:00:00.123456+0200 n1.example.com pacemaker-controld[9]: error: {MESSAGE}".encode(),
        f"May 06 10:00:00 [9] n1       crmd:    error: process_lrm_event:\t{MESSAGE}".encode(),
    ],
    ids=range(10),
)
def test_loose_log_is_read_in_any_form(data: bytes, tmp_path: Path) -> None:
    (path := tmp_path / "attachment").write_bytes(data)
    document = analyze_paths(path)
    assert list_causes(document) == [("confirmed", "timeout")]
    assert document["incidents"][0]["time"][5:19] == "05-06T10:00:00"
    assert [node["name"] for node in document["nodes"]] == ["n1"]


def test_reports_inside_a_zip_file_are_opened(tmp_path: Path) -> None:
    with zipfile.ZipFile(tmp_path / "case.zip", "w") as archive:
        archive.write(find_recording("frozen-node"), "case/crm_report.tar.xz")
    assert list_causes(analyze_paths(tmp_path / "case.zip")) == [("likely", "stall")]


def test_only_needed_members_are_extracted_and_links_are_not_followed(tmp_path: Path) -> None:
    (path := tmp_path / "r.tar").write_bytes(pack({"r/var/log/messages": b"x", "r/var/crash/vmcore": b"x"}))
    Extraction(is_needed).extract(path, tmp_path / "out")
    assert [each.name for each in (tmp_path / "out").rglob("*") if each.is_file()] == ["messages"]
    write(tmp_path, {"private": LINE})
    (tmp_path / "out/r/var/log/syslog").symlink_to(tmp_path / "private")
    assert [log.path.name for log in open_report([tmp_path / "out"], tmp_path).logs] == ["messages"]


def declare(size: int, kind: bytes = tarfile.REGTYPE, stored: int = 1024) -> bytes:
    member = tarfile.TarInfo("r/n1/pacemaker.log")
    member.size, member.type = size, kind
    return gzip.compress(member.tobuf(tarfile.GNU_FORMAT) + bytes(stored))


def test_header_limit_does_not_apply_to_content(tmp_path: Path) -> None:
    (path := tmp_path / "r.tar").write_bytes(declare(8 << 20, stored=9 << 20))
    Extraction(is_needed).extract(path, tmp_path / "out")
    assert (tmp_path / "out/r/n1/pacemaker.log").stat().st_size == 8 << 20


def nest(depth: int) -> bytes:
    return pack({"report.tar": nest(depth - 1)} if depth else {"n1/pacemaker.log": LINE.encode()})


@pytest.mark.parametrize(
    ("build", "reason"),
    [
        (lambda: declare(100 << 30), "unpacked bytes"),
        (lambda: declare(9 << 30), "extracted bytes"),
        (lambda: declare(1 << 30, tarfile.XHDTYPE, stored=8 << 20), "header is too long"),
        (lambda: nest(3), "nested"),
        (lambda: pack({"../pacemaker.log": b"x"}), "outside"),
        (lambda: find_recording("healthy").read_bytes()[:9000], "ended before"),
        (lambda: nest(0)[:1024], "truncated"),
    ],
)
def test_unreasonable_archive_is_refused(build: Callable[[], bytes], reason: str, tmp_path: Path) -> None:
    (path := tmp_path / "r.tar").write_bytes(build())
    with pytest.raises(HashellError, match=reason):
        open_report([path], tmp_path / "scratch")


def test_members_are_counted(tmp_path: Path) -> None:
    (path := tmp_path / "r.tar").write_bytes(pack({str(number): b"" for number in range(4)}))
    with pytest.raises(HashellError, match="3 members"):
        Extraction(is_needed, Limits(members=3)).extract(path, tmp_path / "out")


def test_reports_of_different_clusters_are_refused(tmp_path: Path) -> None:
    top = unpack_recording("healthy", tmp_path)
    for path in top.glob("db2/cib.xml*"):
        path.write_text(path.read_text().replace('value="erp"', 'value="shop"'))
    with pytest.raises(HashellError, match="different clusters"):
        open_report([top], tmp_path)
