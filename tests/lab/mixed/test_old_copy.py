"""A node that missed a new resource returns while a script sets options to their existing values.

Each is a change to the node's old CIB. Pacemaker 3.0.0 then considers that CIB the newest, and the resource is lost.
hashell must prevent this, both as the returning node and as the DC.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator

import pytest

from tests.lab.harness.mixed_cluster import NEW, OURS, MixedCluster, ask
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.mixed.initial_state import begin

pytestmark = pytest.mark.timeout(1800)
ROUNDS = 3
_OPTIONS = range(12)
_PAIR = '<nvpair id="r{0}-{1}" name="r{0}-{1}" value="1"/>'
_SET = '<cluster_property_set id="r{0}">{1}</cluster_property_set>'
#: Nobody joins before it has started.
_SERVICE = """<primitive id="web{0}" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="web{0}-i">
<nvpair id="web{0}-d" name="op_sleep" value="10"/></instance_attributes><operations>
<op id="web{0}-s" name="start" interval="0" timeout="60s"/></operations></primitive>"""
#: Each option in a request of its own, until the file that is named first is gone.
_AGAIN = """touch /root/again; while [ -e /root/again ]; do for each in /root/option-*.xml; do
cibadmin --modify --allow-create --scope crm_config --xml-file "$each"; done; done"""


@pytest.fixture(params=((OURS, OURS, OURS), (NEW, NEW, OURS), (OURS, OURS, NEW)), ids="-".join)
def mixture(lab: None, request: pytest.FixtureRequest) -> Iterator[MixedCluster]:
    with MixedCluster.up(request.param) as found:
        begin(found)
        yield found


def test_stale_cib_of_a_returning_node_does_not_win(mixture: MixedCluster) -> None:
    first, _, away = mixture.hosts
    for number in range(ROUNDS):
        mixture.stop(away)
        wait_for("it is away", lambda: re.search(r"OFFLINE: \[ node3", ask(first, "crm_mon", "-1")), 60, 0.5)
        for option in _OPTIONS:
            text = _SET.format(number, _PAIR.format(number, option))
            first.write(f"/root/option-{option}.xml", text)
        together = "".join(_PAIR.format(number, option) for option in _OPTIONS)
        _bring(first, "crm_config", _SET.format(number, together))
        with _options_again(first):
            _bring(first, "resources", _SERVICE.format(number))
            mixture.start(away)
            wait_for("all nodes online", mixture.online, 120, 0.5)
        wait_for("equal digests", lambda: len(set(mixture.digests().values())) == 1, 60, 1)
        cib = ask(first, "cibadmin", "--query", "--local")
        assert all(f'<primitive id="web{each}"' in cib for each in range(number + 1)), f"round {number}"


def _bring(host: Host, section: str, text: str) -> None:
    host.write("/root/new.xml", text)
    words = ("cibadmin", "--modify", "--allow-create", "--scope", section, "--xml-file", "/root/new.xml")
    host.run(*words, check=True)


@contextlib.contextmanager
def _options_again(host: Host) -> Iterator[None]:
    host.run("sh", "-c", f"setsid sh -c '{_AGAIN}' >/dev/null 2>&1 </dev/null &", check=True)
    try:
        yield
    finally:
        host.run("rm", "/root/again", check=True)
