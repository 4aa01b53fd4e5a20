"""Arguments that crmsh's code accepts, although its manual omits them."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest
from lxml import etree

from tests.support.hashellcommand import Hashell, parse_words

DUMMY = "ocf:pacemaker:Dummy op monitor interval=10s"
CONFIG = f"primitive web1 {DUMMY}\nprimitive web2 {DUMMY}\nprimitive db {DUMMY}\nclone dbs db\n"

#: Each form, and the documented command with the same effect on the CIB.
CHANGES = [
    ("resource param web1 set fake='192.0.2.1 192.0.2.2'", "resource param web1 set fake '192.0.2.1 192.0.2.2'"),
    ("resource param web1 set fake=/a=b", "resource param web1 set fake /a=b"),
    ("resource meta web1 set priority=-5", "resource meta web1 set priority -5"),
    ("resource utilization web1 set cpu=2 -y", "resource utilization web1 set cpu 2"),
    ("node attribute node1 set rack=7", "node attribute node1 set rack 7"),
    ("node utilization node1 set cpu=4", "node utilization node1 set cpu 4"),
    ("resource stop web*", "resource stop web1 web2"),
    ("resource start web? web1", "resource start web1 web2"),
    ("resource restart web*", "resource restart web1 web2"),
    ("resource unmanage *1", "resource unmanage web1"),
    ("resource maintenance web[2] on", "resource maintenance web2 on"),
    ("resource trace web1 10 monitor", "resource trace web1 monitor 10"),
    ("resource trace web1 /srv/traces monitor 10", "resource trace web1 monitor 10 /srv/traces"),
]
#: Each form, the documented command with the same output, and the word that the warning must name.
QUERIES = [
    ("status node1", "status", "node1"),
    ("status node1 bynode", "status bynode", "node1"),
    ("status -1 -j -V -Q -r", "status", ""),
    ("status -1rf", "status inactive failcounts", ""),
    ("status -L bynode", "status bynode -L", ""),
    ("verify all scores", "verify scores", "all"),
    ("ra info Dummy ocf pacemaker long", "ra info ocf:pacemaker:Dummy", "long"),
    ("cibstatus run actions", "cibstatus run", ""),
    ("cibstatus show all", "cibstatus show", "all"),
    ("cibstatus op monitor web1 7 2 node1", "cibstatus op monitor web1 not_running timeout node1", ""),
    ("options check_mode relaxed", "options check-mode relaxed", ""),
    ("options output color,uppercase", "options output color", ""),
    ("options user", "options user ''", ""),
    ("-o core.dotty=xdot configure show", "configure show", "core.dotty"),
]
#: crmsh drops a word of these, or cannot be followed.
REFUSED = [
    "resource param web1 set fake=a b",
    "resource param web1 set fake=",
    "node attribute node1 set rack=7 8",
    "resource move web1 node1 10min",
    "resource ban web1 nod1",
    "resource trace web1 10",
    "resource stop x*",
    "resource delete web* -y",
    "resource restart",
    "resource restart dbs --node node1",
    "configure default-timeouts",
    "configure delete",
    "sbd purge crashdmp",
    "cluster geo_init -s a=192.0.2.1 -t one two",
    "maintenance action web1 stop ssh node2",
    "maintenance action web1 monitor shh",
    "resource trace web1 monitor 10 20",
    "resource failcount web1 set node1 1 monitor 1month",
    "cib use live trial",
    "--cbi=trial resource stop web1",
    "-o core.no_ssh=yes resource stop web1",
    "status --daemonize",
    "status --output-to=file",
    "status --include=nothing",
]


@pytest.fixture(autouse=True)
def configured(hashell: Hashell) -> None:
    assert hashell("configure", stdin=CONFIG).code == 0


@pytest.mark.parametrize(("form", "documented"), CHANGES)
def test_form_makes_the_documented_change(hashell: Hashell, cib_file: Path, form: str, documented: str) -> None:
    original, unchanged = cib_file.read_text(), hashell("configure", "show").out
    results = []
    for line in (form, documented):
        cib_file.write_text(original)
        assert hashell(*shlex.split(line)).code == 0
        results.append(hashell("configure", "show").out)
    assert results[0] == results[1] != unchanged


@pytest.mark.parametrize(("form", "documented", "ignored"), QUERIES)
def test_form_gives_the_documented_output(hashell: Hashell, form: str, documented: str, ignored: str) -> None:
    results = [hashell(*shlex.split(line)) for line in (form, documented)]
    given, wanted = ([line for line in each.out.splitlines() if "Last updated" not in line] for each in results)
    assert results[0].code == results[1].code == 0 and given == wanted
    assert f"'{ignored}'" in results[0].err if ignored else results[0].err == results[1].err


@pytest.mark.parametrize("form", REFUSED)
def test_unsafe_form_is_refused(hashell: Hashell, cib_file: Path, form: str) -> None:
    before = cib_file.read_text()
    assert hashell(*shlex.split(form)).code in (1, 64)
    assert cib_file.read_text() == before


@pytest.mark.parametrize(
    ("command", "words", "parsed"),
    [
        ("resource secret", "web set passwd=open", ["web", "set", "passwd", "open"]),
        ("resource secret", "web set c2VzYQ==", ["web", "set", "c2VzYQ=="]),
        ("node status-attr", "node1 set load=3", ["node1", "set", "load", "3"]),
        ("resource param", "web set fake a=b", ["web", "set", "fake", "a=b"]),
        ("resource param", "web delete a=b", ["web", "delete", "a=b"]),
        ("history diff", "1 2 html long status", ["1", "2", "html", "status"]),
        ("configure graph", "dot file svg png", ["dot", "file", "svg"]),
        ("cluster geo_join", "--use-ssh-agent", []),
    ],
)
def test_handler_receives_the_documented_arguments(command: str, words: str, parsed: list[str]) -> None:
    assert parse_words(command, words.split()) == parsed


@pytest.mark.parametrize(
    ("words", "path", "found"),
    [
        ("--as-xml", "/crm_mon/nodes/node/@name", ["node1", "node2", "node3"]),
        ("xml --node node2", "//nodes/node/@name", ["node2"]),
        ("xml --resource=web2", "//resources//@id", ["web2"]),
        ("xml --exclude nodes", "//nodes", []),
        ("xml --include tickets --node node1", "//nodes/node/@name", ["node1"]),
    ],
)
def test_status_takes_the_filters_of_crm_mon(hashell: Hashell, words: str, path: str, found: list[str]) -> None:
    assert etree.XML(hashell("status", *words.split()).out).xpath(path) == found


def test_warning_stays_out_of_json(hashell: Hashell) -> None:
    result = hashell("status", "node1", "--output-as=json")
    assert "problems" in json.loads(result.out) and "node1" in result.err


def test_status_of_pcs_names_its_equivalent(hashell: Hashell) -> None:
    assert "node show`" in hashell("status", "nodes").err


def test_shadow_is_replaced_with_the_force_option(hashell: Hashell) -> None:
    assert [hashell("cib", "new", "trial", *words).code for words in ([], [], ["--force"])] == [0, 1, 0]


def test_options_are_listed_by_prefix(hashell: Hashell) -> None:
    listed = [line.split()[0] for line in hashell("options", "show", "color").out.splitlines()]
    assert listed == ["color.style", "color.scheme"]


def test_reboot_before_the_node_does_not_make_standby_permanent(hashell: Hashell) -> None:
    hashell("node", "standby", "reboot", "node1")
    assert "standby" not in hashell("configure", "show").out


@pytest.mark.parametrize(
    "command",
    [
        *(f"node {verb} --all node1" for verb in ("standby", "online", "maintenance", "ready")),
        *(f"cluster {verb} node1 --all" for verb in ("start", "stop", "restart", "enable", "disable")),
        "cluster stop --all --embedded node1",
    ],
)
def test_node_beside_all_is_a_usage_error(hashell: Hashell, cib_file: Path, command: str) -> None:
    before = cib_file.read_bytes()
    assert hashell("-F", *command.split()).code == 64 and cib_file.read_bytes() == before
    assert hashell("check", "-", stdin=command).code == 65
