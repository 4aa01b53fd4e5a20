"""The checks know every setting that the daemons read."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hashell import stack
from hashell.grammar.checks.settings import META, OPERATION
from tests.support.hashellcommand import Hashell

#: Meta attributes that the scheduler sets itself, on implicit resources and on actions.
INTERNAL = {"clone", "container", "external-ip", "internal_rsc"}


def test_each_resource_meta_attribute_that_a_daemon_reads_is_declared() -> None:
    reads = re.compile(r'\b(?:rsc|resource|child|parent|top|clone|group)\.meta(?:\.get\(|\[)"([^"]+)"')
    names = {name for path in Path(stack.__file__).parent.rglob("*.py") for name in reads.findall(path.read_text())}
    assert "provides" in names and names - {*META, *OPERATION} <= INTERNAL


@pytest.mark.parametrize(
    "text",
    [
        "primitive disks stonith:fence_scsi params devices=/dev/sdb pcmk_host_list=node1 meta provides=unfencing",
        "primitive a ocf:pacemaker:Dummy\ngroup g a meta ordered=true collocated=true",
        "primitive a ocf:pacemaker:Dummy op monitor interval=10s op reload interval=0s timeout=20s",
        "primitive a ocf:pacemaker:Stateful params notify_delay=1",
    ],
)
def test_a_valid_setting_is_not_called_unknown(hashell: Hashell, text: str) -> None:
    result = hashell("apply", "--force", "-", stdin=text)
    assert result.code == 0 and not re.search("unknown|not known", result.out + result.err)
