"""Parsing of corosync.conf, with a line number and a remedy for every error."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.nodes import find_local, read_nodes
from hashell.stack.corosyncconf.parser import Conf, parse_conf
from hashell.stack.wire.corosync.cmap import CmapType
from tests.stack.corosyncconf.samples import GOOD, changed


def test_keys_are_typed_as_cmap_has_them() -> None:
    conf = parse_conf(GOOD)
    assert conf.values["totem.token"].type is CmapType.U32
    assert conf.values["totem.transport"].data == b"udpu\0"
    assert conf.number("totem.interface.0.mcastport") == 5410
    assert conf.values["totem.interface.0.mcastport"].type is CmapType.U16
    assert conf.text("nodelist.node.1.name") == "beta"
    assert conf.text("logging.logger_subsys.TOTEM.debug") == "on"
    assert conf.number("uidgid.config.uid.1000") == 1
    assert conf.lines["totem.token"] == 6
    assert not conf.warnings


@pytest.mark.parametrize(
    ("text", "line", "problem"),
    [
        ("totem {\nnonsense\n}\n", 2, "Line is not opening or closing section or key value"),
        ("totem {\n", 1, "Missing closing brace"),
        ("}\n", 1, "Unexpected closing brace"),
        ("{\n}\n", 1, "Missing section name before opening bracket '{'"),
        ("totem { version: 2\n}\n", 1, "Extra characters after opening bracket '{'"),
        ("totem {\n} x\n", 2, "Extra characters before or after closing bracket '}'"),
        ("totem {\nx: " + "y" * 600 + "\n}\n", 2, "Line too long"),
        ("uidgid {\nname: x\n}\n", 2, "uidgid: Only uid and gid are allowed items"),
        ("totem {\ninterface {\nlinknumber: ²\n}\n}\n", 2, "interface ring number ² is bigger than allowed maximum 7"),
        ("totem {\ninterface {\nlinknumber: 9\n}\n}\n", 2, "interface ring number 9 is bigger than allowed maximum 7"),
    ],
)
def test_syntax_error_has_its_line_and_a_remedy(text: str, line: int, problem: str) -> None:
    with pytest.raises(HashellError) as caught:
        parse_conf(text, "c.conf")
    first = caught.value.diagnostics[0]
    assert first.text() == problem and first.remedy()
    assert str(first).startswith(f"c.conf:{line}: error: ")


def test_misspelt_key_is_kept_with_a_warning() -> None:
    conf = parse_conf(changed("cluster_name: lab", "cluster_nam: lab"))
    assert [(w.place.line, w.remedy()) for w in conf.warnings if w.place] == [(4, "did you mean cluster_name?")]
    assert conf.text("totem.cluster_nam") == "lab"


def test_local_node_is_found_by_name_hostname_or_address() -> None:
    conf = parse_conf(GOOD)
    nodes = read_nodes(conf)

    def find(name: str, host: str, address: str = "") -> str:
        return find_local(conf, nodes, name, host, lambda a: a == address).name

    assert find("gamma", "alpha") == "gamma", "a given name goes before the host's"
    assert find("", "alpha.example.org") == "alpha"
    assert find("", "elsewhere", "10.0.0.2") == "beta"
    for arguments in (("delta", "alpha"), ("", "elsewhere")):
        with pytest.raises(HashellError, match="alpha, beta, gamma"):
            find(*arguments)


def test_missing_node_id_is_derived_from_the_address_except_with_knet() -> None:
    text = GOOD.replace("        nodeid: 1\n", "").replace("10.0.0.1", "10.0.0.1")
    assert read_nodes(parse_conf(text))[0].nodeid == 167772161
    with pytest.raises(HashellError, match="requires an explicit nodeid"):
        read_nodes(parse_conf(text.replace("udpu", "knet")))


@given(st.text(alphabet="totem{}:# \n\tversion2node", max_size=200))
def test_any_text_is_read_or_refused(text: str) -> None:
    try:
        assert isinstance(parse_conf(text), Conf)
    except HashellError as error:
        assert error.diagnostics
