"""The example configurations, and a cluster that is simulated with one."""

from __future__ import annotations

import contextlib
import io
import os
import re
from pathlib import Path
from unittest import mock

from hashell.cli import main

EXAMPLES = Path(__file__).parents[2] / "examples"
EMPTY = """<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0"
 have-quorum="1"><configuration><crm_config/><nodes>{nodes}</nodes><resources/><constraints/></configuration>
<status>{states}</status></cib>"""


def run(*words: str) -> tuple[int, str, str]:
    """Run hashell and return its exit code, stdout and stderr."""
    with (
        contextlib.redirect_stdout(io.StringIO()) as out,
        contextlib.redirect_stderr(io.StringIO()) as err,
        mock.patch("sys.stdin", io.StringIO()),
    ):
        code = main(list(words))
    return code, out.getvalue(), err.getvalue()


class Site:
    """A CIB file with online nodes and no resources."""

    def __init__(self, folder: Path, nodes: int) -> None:
        names = [f"node{n}" for n in range(1, nodes + 1)]
        self.path = folder / "cib.xml"
        states = "".join(
            f'<node_state id="{n}" uname="{name}" in_ccm="1" crmd="1" join="member" expected="member"/>'
            for n, name in enumerate(names, 1)
        )
        defined = "".join(f'<node id="{n}" uname="{name}"/>' for n, name in enumerate(names, 1))
        self.path.write_text(EMPTY.format(nodes=defined, states=states))

    def hashell(self, *words: str) -> str:
        with mock.patch.dict(os.environ, CIB_file=str(self.path)):
            code, printed, complaints = run(*words)
        assert code == 0, printed + complaints
        return printed

    def load(self, name: str) -> None:
        self.hashell("-F", "configure", "load", "update", str(EXAMPLES / f"{name}.crm"))
        # The examples leave the fence devices to the reader, and the simulation would start nothing without one.
        self.hashell("-F", "--accept-risk=unfenced-data", "configure", "property", "stonith-enabled=false")

    def go_on(self, *events: str) -> dict[str, str]:
        """Simulate the transition and return the node of each resource, or '' if it is stopped."""
        text = self.hashell("simulate", "-x", str(self.path), "-S", *events, "-O", str(self.path))
        after = text.rpartition("Revised Cluster Status:")[2]
        places = dict(re.findall(r"\* (\S+)\s+\(\S+\):\s+Started (\S+)", after))
        stopped = re.findall(r"\* (\S+)\s+\(\S+\):\s+Stopped", after)
        promoted = re.findall(r"\* Promoted: \[ (.*?) \]", after)
        return places | dict.fromkeys(stopped, "") | ({"promoted": promoted[0]} if promoted else {})
