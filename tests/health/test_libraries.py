"""Detection of a replaced program, with a real process."""

import shlex
import shutil
import subprocess
from types import SimpleNamespace

import pytest

from hashell.health import libraries, probe_script
from tests.health.primitives import HOST


def test_replaced_program_is_reported_only_for_the_given_units(tmp_path, monkeypatch):
    program = shutil.copy("/bin/sh", tmp_path / "my server")
    with subprocess.Popen([program, "-c", "echo; read x"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        monkeypatch.setattr(probe_script, "read_marks", lambda: {f"/proc/{process.pid}": {"app.service"}})
        assert probe_script.list_replaced(["app.service"]) == []
        program.unlink()
        shutil.copy("/bin/sh", program)
        assert probe_script.list_replaced(["app.service"]) == [("app.service", "my server")]
        assert probe_script.list_replaced(["other.service"]) == []


@pytest.mark.parametrize(
    ("unit", "command"), [("hashelld.service", "true"), ("rpcbind.service", "systemctl try-restart rpcbind.service")]
)
def test_advice_restarts_a_unit_that_needrestart_has_spared(monkeypatch, unit, command):
    def ask(_self, tasks):
        _, units = tasks["node1"]["libraries"]
        return {"node1": {"libraries": [(each, "libtirpc.so.3") for each in units if each == unit]}}

    monkeypatch.setattr(libraries.Prober, "ask", ask)
    monkeypatch.setattr(libraries, "list_services", lambda *_: [])
    context = SimpleNamespace(has_real_hosts=True, hosts={"node1": HOST}, list_online=lambda _: ["node1"])
    (note,) = libraries.report_replaced_libraries(context)
    assert shlex.split(note.command) == ["cluster", "upgrade", "--run", command, "node1"]
