"""Totem and vote settings derived from corosync.conf, and errors with a line number and a remedy."""

from __future__ import annotations

import pytest

from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.nodes import find_local, read_nodes
from hashell.stack.corosyncconf.parser import parse_conf
from hashell.stack.membership.effective_config import EffectiveConfig, build_effective_config, compute_totem_values
from tests.stack.corosyncconf.samples import GOOD, changed


def facts(text: str = GOOD, name: str = "beta") -> EffectiveConfig:
    conf = parse_conf(text, "c.conf")
    nodes = read_nodes(conf)
    return build_effective_config(conf, nodes, find_local(conf, nodes, name, "host", lambda a: False))


def failure(text: str) -> list[tuple[int, str, str]]:
    with pytest.raises(HashellError) as caught:
        facts(text)
    return [(d.place.line if d.place else 0, d.text(), d.remedy()) for d in caught.value.diagnostics]


def test_effective_values_match_corosync() -> None:
    f = facts()
    values = compute_totem_values(parse_conf(GOOD), 3)
    assert (values["token"], values["consensus"], values["token_retransmit"], values["hold"]) == (1650, 1980, 392, 303)
    assert f.config.totem.token == 1.65 and f.config.totem.consensus == 1.98
    assert f.config.totem.token_retransmit == 0.392 and f.config.totem.hold == 0.303
    assert f.config.totem.net_mtu == 1410
    assert f.config.totem.members == (1, 2, 3) and f.local.nodeid == 2 and f.port == 5410
    assert f.config.votes and f.config.votes.expected == 3
    assert f.keys["nodelist.local_node_pos"].python() == 1
    assert f.keys["runtime.config.totem.token"].python() == 1650


def test_all_errors_are_reported_at_once() -> None:
    text = changed("token: 1000", "token: abc").replace("transport: udpu", "transport: knett")
    errors = failure(text)
    assert [line for line, _, _ in errors] == [5, 6]
    assert "did you mean knet?" in errors[0][2]
    assert errors[1][1] == 'totem.token cannot be "abc"'
    assert "integer in range (0..4294967295)" in errors[1][2]


@pytest.mark.parametrize(
    ("old", "new", "line", "words"),
    [
        ("token: 1000", "token: 10\n  token_coefficient: 0", 6, "The token timeout parameter"),
        ("token: 1000", "token: -1", 6, "totem.token"),
        ("version: 2", "version: 1", 3, "This totem parser can only parse version 2 configurations."),
        ("version: 2", "version: 2\n    crypto_cipher: aes256\n    crypto_hash: sha256", 4, "only valid for the Knet"),
        ("transport: udpu", "transport: knet\n    crypto_cipher: aes256", 6, "requires crypto_hash"),
        ("token: 1000", "token_warning: 200", 6, "must be between 0"),
        ("nodeid: 3", "nodeid: 2", 26, "Nodeid 2 appears twice"),
        ("        ring0_addr: 10.0.0.3\n", "", 23, "has no ring0_addr"),
        ("ring0_addr: 10.0.0.3", "ring0_addr: fe80::1", 24, "different IP families"),
        ("ring0_addr: 10.0.0.3", "ring0_addr: 10.0.0.3\n  ring1_addr: 10.1.0.3", 24, "same number of links"),
        ("corosync_votequorum", "magic", 30, "Quorum provider: magic failed to initialize."),
    ],
)
def test_invalid_setting_is_reported_with_its_line_and_a_remedy(old: str, new: str, line: int, words: str) -> None:
    errors = failure(changed(old, new))
    assert words in errors[0][1]
    assert errors[0][0] == line
    assert errors[0][2]


def test_two_node_implies_wait_for_all_and_no_provider_disables_votes() -> None:
    provider = "provider: corosync_votequorum"
    f = facts(changed(provider, provider + "\n two_node: 1\n expected_votes: 2"))
    assert f.config.votes and f.config.votes.two_node and f.config.votes.waits_for_all
    assert f.config.votes.expected == 2
    assert facts(changed("    provider: corosync_votequorum\n", "")).config.votes is None


def test_zero_window_size_uses_the_default_and_a_huge_one_is_refused() -> None:
    line = "    token: 1000"
    assert facts(changed(line, f"{line}\nwindow_size: 0\nmax_messages: 0")).config.totem.window_size == 50
    assert "16384" in failure(changed(line, f"{line}\nwindow_size: 65535"))[0][1]


NUMBERS = {
    "    token: 1000": (
        "token",
        "token_coefficient",
        "token_warning",
        "token_retransmits_before_loss_const",
        "token_retransmit",
        "hold",
        "join",
        "send_join",
        "consensus",
        "merge",
        "downcheck",
        "fail_recv_const",
        "seqno_unchanged_const",
        "heartbeat_failures_allowed",
        "max_network_delay",
        "window_size",
        "max_messages",
        "miss_count_const",
        "netmtu",
        "config_version",
        "knet_pmtud_interval",
        "knet_mtu",
        "knet_compression_threshold",
        "knet_compression_level",
    ),
    "        nodeid: 3": ("nodeid", "quorum_votes"),
    "    provider: corosync_votequorum": (
        "expected_votes",
        "votes",
        "two_node",
        "wait_for_all",
        "auto_tie_breaker",
        "last_man_standing",
        "last_man_standing_window",
        "expected_votes_tracking",
        "allow_downscale",
    ),
    "        mcastport: 5410": ("mcastport", "knet_ping_interval", "knet_ping_timeout", "knet_pong_count"),
}


@pytest.mark.parametrize("value", [0, 1, 255, 256, 65535, 65536, 2**31 - 1, 2**31, 2**32 - 1, 2**32, 2**64 - 1, 2**64])
def test_extreme_numbers_are_accepted_or_give_a_diagnostic(value: int) -> None:
    for line, keys in NUMBERS.items():
        for key in keys:
            try:
                assert facts(changed(line, f"{line}\n{key}: {value}")).keys
            except HashellError as error:
                assert error.diagnostics[0].text() and error.diagnostics[0].remedy(), key


def test_an_explicit_idle_rotation_count_disables_the_early_hold() -> None:
    assert facts().config.totem.may_hold_early
    explicit = GOOD.replace("    token: 1000", "    token: 1000\n    seqno_unchanged_const: 30")
    assert not facts(explicit).config.totem.may_hold_early
