"""PostgreSQL's timeouts are read with the server's syntax and precedence."""

from __future__ import annotations

import pytest

from hashell.client.host import Host
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.workloads.postgresql import read_timeouts

NAME = "wal_sender_timeout"
FILES = {
    "conf.d/10-a.conf": f"{NAME} = 1s",
    "conf.d/20 b.conf": "include '../it''s.conf'",
    "conf.d/30.conf.bak": f"{NAME} = 2s",
    "conf.d/40.conf/ignored": "",
    "conf.d/.hidden.conf": "tcp_user_timeout = 3s",
    "it's.conf": f"{NAME} = 70s",
    "data/postgresql.auto.conf": f"{NAME} = '80s'",
}
CONFIGURATIONS = [
    (f"#{NAME} = 100s", 60),
    (f"{NAME} = 100000", 100),
    (f"\t{NAME.upper()}=2min\t# it's long\r\n\r\n", 120),
    (f"{NAME} '1.5 min'", 90),
    (f"{NAME} = 1h\nlog_line_prefix = '# \\' '\ncluster_name = ''\n{NAME} = 30s", 30),
    (f"{NAME} = 1h\ninclude_dir = 'conf.d'", 70),
    (f"include_dir 'conf.d'\ninclude_if_exists 'none'\n{NAME} = 1h", 3600),
    (f"data_directory = 'data'\n{NAME} = 1h", 80),
]


@pytest.fixture
def read_shortest(tmp_path):
    def read(text, **params):
        for name, content in (FILES | {"postgresql.conf": text}).items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(content)
        timeouts = read_timeouts(Host("node1", NodeSettings(), local=True), {"pgdata": str(tmp_path), **params})
        return min(timeouts, key=lambda timeout: timeout.seconds)

    return read


@pytest.mark.parametrize(("text", "seconds"), CONFIGURATIONS)
def test_last_setting_in_the_files_applies(read_shortest, text, seconds):
    assert read_shortest(text).seconds == seconds


@pytest.mark.parametrize(
    "params",
    [
        {"start_opt": f"-p 5433 -c {NAME}=5s"},
        {"start_opt": "--wal-sender-timeout='5000'"},
        {"start_opt": f"-c {NAME}=1h", "primary_conninfo_opt": f"options=''-c {NAME}=5s''"},
    ],
)
def test_resource_parameters_override_the_files(read_shortest, params):
    assert read_shortest("data_directory = 'data'", **params).seconds == 5


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("", 7875),
        ("tcp_user_timeout = 9000", 9),
        ("tcp_keepalives_idle = 10\ntcp_keepalives_interval = 5s\ntcp_keepalives_count = 3", 25),
    ],
)
def test_tcp_timeouts_apply_without_a_sender_timeout(read_shortest, text, seconds):
    assert read_shortest(f"{NAME} = 0\n{text}").seconds == seconds


@pytest.mark.parametrize(("interval", "heartbeat"), [("2", 2), ("0", 30)])
def test_timeout_counts_from_the_last_report_of_the_standby(read_shortest, interval, heartbeat):
    assert read_shortest(f"wal_receiver_status_interval = {interval}").heartbeat == heartbeat


@pytest.mark.parametrize(
    "text",
    [
        "include 'none'",
        "include_dir 'none'",
        "include_if_exists 'conf.d'",
        "include 'postgresql.conf'",
        f"{NAME} = 2m",
        f"{NAME} = 100 s",
        f"{NAME} = '100s",
    ],
)
def test_unreadable_configuration_is_an_error(read_shortest, text):
    with pytest.raises(HashellError):
        read_shortest(text)
