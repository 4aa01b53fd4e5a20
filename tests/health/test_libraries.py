"""Detection of a replaced program, with a real process."""

import shutil
import subprocess

from hashell.health import probe_script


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
