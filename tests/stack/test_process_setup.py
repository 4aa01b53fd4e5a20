"""A daemon's process setup: worker threads when the system is short of resources, and debug logging."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from hashell.stack.process_setup import is_debug_enabled

#: Threads cannot be started the first two times, and not any more once the daemon serves.
SCRIPT = """
import asyncio, sys, threading, time
from pathlib import Path
from hashell.stack import process_setup as runtime
from hashell.settings import NodeSettings

start, scarce = threading.Thread.start, [False, True, False, True]

def starting(thread):
    if thread.name != "log" and (scarce.pop(0) if scarce else serving):
        raise RuntimeError("can't start new thread")
    start(thread)

async def main(settings, stop):
    global serving
    serving = True
    await asyncio.gather(*(asyncio.to_thread(time.sleep, 0.01) for _ in range(20)))
    serving = False
    return 7

serving = False
threading.Thread.start = starting
runtime._THREADS_AGAIN_SECONDS = 0.0
sys.exit(runtime.run_daemon(NodeSettings(log_dir=Path(sys.argv[1]), user=""), "x", main))
"""


def test_threaded_work_continues_if_no_thread_can_be_started(tmp_path: Path) -> None:
    command = [sys.executable, "-P", "-c", SCRIPT, str(tmp_path)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    log = (tmp_path / "hashell.log").read_text()
    assert (done.returncode, done.stderr) == (7, ""), log
    assert "cannot start worker threads" in log


@pytest.mark.parametrize(
    ("value", "selected"),
    [("", ""), ("no", ""), ("yes", "cib crmd lrmd"), ("crmd, pacemaker-execd", "crmd lrmd"), ("pacemaker", "")],
)
def test_pcmk_debug_selects_daemons_by_either_name(value, selected):
    daemons = [name for name in ("cib", "crmd", "lrmd") if is_debug_enabled({"PCMK_debug": value}, name)]
    assert daemons == selected.split()
