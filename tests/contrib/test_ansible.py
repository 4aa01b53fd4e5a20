"""The Ansible module, run by the real ansible-playbook against a CIB file."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.api.site import WEB, settle
from tests.support.hashellcommand import Hashell

PATH = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
LIBRARY = Path(__file__).parents[2] / "contrib/ansible/library"


@pytest.mark.skipif(not shutil.which("ansible-playbook", path=PATH), reason="ansible-core is not installed")
def test_check_mode_diff_refusal_and_idempotence(hashell: Hashell, cib_file: Path) -> None:
    hashell("apply", "-", stdin=WEB)
    settle(cib_file)
    new = WEB.replace("fake=1", "fake=2")
    Path("new site.crm").write_text(new)
    allowed = {"content": new, "allow": ["restart"]}
    disk = {"content": "primitive data Filesystem params device=/dev/sdb directory=/srv fstype=ext4", "force": True}
    outcomes = [
        "check.changed and not check.committed",
        "refused.failed and refused.code == 11 and not refused.changed",
        "first.changed and first.committed",
        "not second.changed",
        "risky.failed and 'accept_risks: [unfenced-data]' in risky.msg and not risky.changed",
        "accepted.committed",
    ]
    tasks = [
        {"hashell_apply": allowed, "check_mode": True, "register": "check"},
        {"hashell_apply": {"content": new}, "ignore_errors": True, "register": "refused"},
        {"hashell_apply": {**allowed, "expect": "{{ check.plan_id }}", "wait": 60}, "register": "first"},
        {"hashell_apply": {"paths": ["new site.crm"], "prune": True}, "register": "second"},
        {"hashell_apply": disk, "ignore_errors": True, "register": "risky"},
        {"hashell_apply": {**disk, "accept_risks": ["unfenced-data"]}, "register": "accepted"},
        {"assert": {"that": outcomes}},
    ]
    Path("play.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}], indent=1))
    environ = {
        **os.environ,
        "PATH": PATH,
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_LIBRARY": str(LIBRARY),
        "ANSIBLE_REMOTE_TEMP": str(cib_file.parent / "remote"),
    }
    done = subprocess.run(
        ["ansible-playbook", "--diff", "play.yml"], env=environ, input="", capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
    added = [line for line in done.stdout.splitlines() if line.startswith("+\t")]
    assert "fake=2" in added[0] and "hunter2" not in added[0] and "plan: restart www" in done.stdout
