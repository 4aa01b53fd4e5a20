"""The options of `cluster init` and `cluster join`."""

from __future__ import annotations

import pytest

from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import HashellError
from hashell.shell.commands.cluster.setup import STAGES, parse_options
from tests.support.hashellcommand import parse_words


def parse(words: list[str], command: str) -> Options:
    return parse_options(parse_words(f"cluster {command}", words), command)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["-z"], "'-z' is not an option"),
        (["-n"], "-n needs a value"),
        (["-t", "tcp"], "unknown transport 'tcp'"),
        (["-S"], "-s DEVICE"),
        (["--qdevice-port", "5403"], "--qnetd-hostname HOST"),
        (["--qnetd-hostname", "h", "--qdevice-port", "x"], "'x' is not a port"),
        (["--qnetd-hostname", "h", "--qdevice-tls", "never"], "invalid quorum device tls 'never'"),
        (["nosuch"], "no stage 'nosuch'"),
        (["-t", "udp"], "does not support multicast"),
        (["-M"], "one per link"),
        (["admin"], "missing administration IP"),
        (["ocfs2", "-o", "/dev/x"], "OCFS2 is not set up"),
        (["--name", " "], "invalid cluster name ' '"),
        (["-n", ""], "invalid cluster name"),
        (["qdevice"], "missing quorum server"),
        (["--qnetd-hostname", "h", "--qdevice-heuristics", "x"], "needs an absolute path"),
        (["--qdevice-heuristics", "/bin/true"], "require a quorum server"),
        (["--qnetd-hostname", "h", "--qdevice-heuristics-mode", "on"], "requires heuristics commands"),
        (
            ["--qnetd-hostname", "h", "--qdevice-heuristics", "/bin/true", "--qdevice-heuristics-mode", "no"],
            "invalid heuristics mode",
        ),
    ],
)
def test_invalid_options_are_refused(words: list[str], message: str) -> None:
    with pytest.raises(HashellError) as caught:
        parse(words, "init")
    assert message in str(caught.value) and len(caught.value.diagnostics) == 1


@pytest.mark.parametrize(("command", "meant"), [("join", "cluster join -c node1"), ("init", "cluster init -N node1")])
def test_positional_host_gets_a_hint_with_the_right_option(command: str, meant: str) -> None:
    with pytest.raises(HashellError, match=meant):
        parse(["-y", "node1"], command)


def test_options_are_parsed() -> None:
    options = parse(["-y", "--name=x", "-N", "a b", "-N", "c", "-i", "eth0", "-i", "eth1"], "init")
    assert (options.yes, options.name, options.hosts) == (True, "x", ["a", "b", "c"])
    assert options.addresses == ["eth0", "eth1"] and options.device == {}
    assert parse(["qdevice", "--qnetd-hostname=h"], "init").device == {"host": "h", "algorithm": "ffsplit", "tls": "on"}
    with pytest.raises(HashellError):
        parse(["--qnetd-hostname=h"], "join")


def test_voter_option_is_valid_only_for_join() -> None:
    assert parse(["-c", "node1", "--voter"], "join").voter
    with pytest.raises(HashellError):
        parse(["--voter"], "init")


@pytest.mark.parametrize(
    ("words", "command", "same"),
    [
        (["-yq", "-nparis"], "init", ["-y", "-q", "-n", "paris"]),
        (["--qnetd-host=h", "--qdevice-al", "lms"], "init", ["--qnetd-hostname=h", "--qdevice-algo", "lms"]),
        (["-y", "--nam", "paris", "corosync"], "init", ["corosync", "-y", "--name", "paris"]),
        (["-x", "--skip-csync2", "--no-overwrite-sshkey", "--use-ssh-agent", "-u"], "init", []),
        (["-c", "node1", "-y", "cluster"], "join", ["cluster", "-y", "--cluster-node=node1"]),
    ],
)
def test_combined_and_abbreviated_options_are_accepted(words: list[str], command: str, same: list[str]) -> None:
    assert parse(words, command) == parse(same, command)


@pytest.mark.parametrize(
    ("command", "stage"), [(command, stage) for command, stages in STAGES.items() for stage in stages]
)
def test_each_stage_is_known(command: str, stage: str) -> None:
    needed = {"admin": ["-A", "192.0.2.99"], "qdevice": ["--qnetd-hostname", "h"], "sbd": ["-s", "/dev/a"]}
    assert parse([stage, *needed.get(stage, [])], command).stage == stage
