"""`apply` and the API's ACL user on a cluster of Corosync and Pacemaker."""

from __future__ import annotations

import json

import pytest

from tests.lab.frontends.theirs import CONFIG, cluster
from tests.lab.harness.peerlab import HOST_LIB

ACLS = "property enable-acl=true\nrole watch read xpath:/cib\nacl_target reader watch\n"
AS_READER = """
from hashell import api
with api.connect(user="reader", local=True) as cluster:
    for method, argument in ((cluster.stop, "g"), (cluster.apply, "tag t g"), (cluster.online, "node2")):
        try:
            method(argument)
        except api.HashellError as error:
            print(int(error.exit_code))
"""


@pytest.mark.smoke
@pytest.mark.full
def test_apply_keeps_the_settings_of_pacemakers_tools(lab: None) -> None:
    with cluster("3.0.0") as (shell, _):

        def apply(text: str, *options: str) -> int:
            done = shell.say("--output-as=json", "apply", "--prune", *options, "-", text=text, timeout=200)
            print(done.stdout, done.stderr)
            return json.loads(done.stdout)["code"]

        for command in (
            "crm_resource -r d3 --meta -p target-role -v Stopped",
            "crm_resource -r g --ban -N node2",
            "crm_attribute -N node2 -n standby -v on -l reboot",
            "crm_attribute -N node1 -n site -v a",
        ):
            shell.host.run(*command.split(), check=True)
        shell.settle()
        assert apply(CONFIG, "--check") == 0
        new = CONFIG.replace("primitive d1", "# primitive d1").replace("g d1", "g").replace("11s", "12s") + ACLS
        assert apply(new, "--allow=stop") == 11
        assert apply(new, "--allow=stop,restart", "-w") == apply(new, "--check") == 0
        assert shell.resources().count("Started") == 1 and "cli-ban-g" in shell.cib()
        denied = shell.host.run("env", f"PYTHONPATH={HOST_LIB}", "python3", "-c", AS_READER, check=True, timeout=200)
        assert denied.stdout.split() == ["4", "4", "4"]
