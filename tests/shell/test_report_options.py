"""The options of `report`, in the forms that crmsh accepts."""

from __future__ import annotations

import pytest

from hashell.model.diagnostics import HashellError
from hashell.shell.commands.history.crm_report import ReportOptions, read_options
from tests.support.hashellcommand import parse_words

NOW = 1_797_508_440.0


def options(line: str) -> ReportOptions:
    return read_options(parse_words("report", line.split()), NOW)


def test_separate_combined_and_valued_options_are_parsed() -> None:
    found = read_options(
        parse_words(
            "report",
            [
                "-SdQ",
                "-n",
                "node1 node2",
                "-nnode3",
                "-E",
                "/a b",
                "-e",
                "*.x",
                "-u",
                "eve",
                "-X",
                "-p 22",
                "-f2d",
                "-t",
                "1d",
                "x/r",
            ],
        ),
        NOW,
    )
    assert found.flags == {"S", "d", "Q"} and found.nodes == ["node1", "node2", "node3"]
    assert (found.extra, found.skip, found.ssh) == (["/a b"], ["*.x"], ["-l", "eve", "-p", "22"])
    assert (NOW - found.start, NOW - found.end) == (2 * 86400, 86400) and str(found.path) == "x/r"


@pytest.mark.parametrize(
    ("dest", "path"),
    [("r", "r.tar.gz"), ("/a/r.tar.bz2", "/a/r.tar.bz2"), ("r.tgz", "r.tgz"), ("r.1", "r.1.tar.gz"), ("-d r.tar", "r")],
)
def test_report_path_gets_an_archive_suffix(dest: str, path: str) -> None:
    assert str(options(dest).path) == path


@pytest.mark.parametrize("dest", ["", ".", "/tmp/"])
def test_directory_destination_gets_a_default_file_name(dest: str) -> None:
    assert options(dest).path.name.startswith("hashell-report-2026")


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("-x", "'-x' is not an option"),
        ("-f", "-f needs a value"),
        ("a b", "unexpected argument 'b'"),
        ("-f never", "is not a time"),
        ("-f 1d -t 2d", "end before it begins"),
        ("--nonsense", "is not an option"),
        ("-p (", "-p: "),
        ("-Zx", "x'"),
    ],
)
def test_invalid_option_is_named(line: str, said: str) -> None:
    with pytest.raises(HashellError) as caught:
        options(line)
    assert said in str(caught.value)
