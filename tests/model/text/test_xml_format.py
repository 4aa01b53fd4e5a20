"""XML serialization: the fast and the slow path agree, and digests match Pacemaker's."""

from __future__ import annotations

import random
import subprocess
import sys
from io import StringIO

import pytest
from lxml import etree

from hashell.model.cib.digest import VOLATILE, digest_v1, digest_v2
from hashell.model.text import xml_format
from hashell.model.text.xml_format import canonical, compact, parse, pretty


def slowly(element: etree._Element, omit: frozenset[str] = frozenset()) -> str:
    out = StringIO()
    xml_format._write(element, out.write, omit)
    return out.getvalue()


VALUES = [
    "", "x", 'a"b', "<&>", "q'", "é", "\x7f", "a\nb", "\t", " update-user=", " x update-origin=", "/", " ", "xmlns",
    "a update-user='1'", "&#10;",
]  # fmt: skip
NAMES = ["id", "v", "update-user", "update-origin", "crm-debug-origin", "cib-last-written", "update-client"]


def random_tree(rng: random.Random, depth: int = 0) -> etree._Element:
    element = etree.Element(rng.choice(["a", "b-c", "d"]))
    for name in rng.sample(NAMES, rng.randint(0, 4)):
        element.set(name, rng.choice(VALUES))
    for _ in range(rng.randint(0, 3) if depth < 3 else 0):
        element.append(etree.Comment(" x ") if rng.random() < 0.1 else random_tree(rng, depth + 1))
    if rng.random() < 0.05:
        element.text = rng.choice([" ", "\n", "text <&> \"'"])
    return element


@pytest.mark.parametrize("seed", range(300))
def test_fast_and_slow_serializers_agree(seed):
    tree = random_tree(random.Random(seed))
    tree.tail = "tail"
    assert compact(tree) == slowly(tree)
    assert compact(tree, VOLATILE) == slowly(tree, VOLATILE)
    indented = StringIO()
    xml_format._write(tree, indented.write, frozenset(), 0)
    assert pretty(tree) == indented.getvalue()


def test_digests_match_pacemaker():
    cib = parse(
        '<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="5" num_updates="3" admin_epoch="0">'
        '<!-- top --><configuration><crm_config/><nodes/><resources><!-- hello <x> & --><primitive id="a" '
        'class="ocf" provider="pacemaker" type="Dummy" description="a&#10;b&quot;&#9;é"/></resources><constraints/>'
        "</configuration><status/></cib>"
    )
    assert digest_v1(cib) == "d7e72e1c2a55430c4fba05810ef6544e"
    assert digest_v2(cib) == "b4db36bcc77f0e09f289f58201bef85d"


_TWO_THREADS = """
import threading
from lxml import etree
from hashell.model.text.xml_format import canonical
root = etree.fromstring("<a>" + "<b y='1' x='2'><c><d/></c></b>" * 50 + "</a>")
writer = threading.Thread(target=lambda: [etree.tostring(root) for _ in range(20000)])
writer.start()
while writer.is_alive():
    for each in root:
        canonical(each)
"""


def test_canonicalizing_is_safe_while_another_thread_serializes_the_document() -> None:
    result = subprocess.run([sys.executable, "-c", _TWO_THREADS], capture_output=True, text=True)
    # An exception in the second thread does not change the exit status.
    assert result.returncode == 0 and "Traceback" not in result.stderr, result.stderr


def test_canonical_form_ignores_attribute_order_and_tail_text() -> None:
    one, other = etree.fromstring("<a><b y='1' x='2'><c/></b> <b x='2' y='1'><c/></b></a>")
    assert canonical(one) == canonical(other) == b'<b x="2" y="1"><c></c></b>'
