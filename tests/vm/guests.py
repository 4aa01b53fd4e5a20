"""The guests of a cluster under test: running commands, injecting faults and collecting logs."""

from __future__ import annotations

import re
import shutil
import socket
from collections.abc import Mapping
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

from tests.support.patience import DEADLINE, wait_until
from tests.vm.lab import ADMIN_NET, Lab

PORT = 7000
_FOLLOW_LOGS = "journalctl -f -b -n all -o short-iso-precise >&2 & exec tail -F -n +1 /var/log/hashell/hashell.log"
_FAILED_OPERATION = re.compile(r"event=operation\.result .* outcome=failed")


class Guests:
    """Runs commands on `guests`, given as names with their numbers, and streams their logs to the directory `logs`."""

    #: The log that reports a successful fencing, and the pattern of that line with its time.
    FENCING_LOG, FENCING_LINE = "hashell", r"^(\S+ \S+) .*\b(?:reboot|off) of {victim} .*\bsucceeded"

    def __init__(self, lab: Lab, guests: Mapping[str, int], logs: Path) -> None:
        self.lab = lab
        self.guests = guests
        self.logs = logs
        self._pids: dict[str, str] = {}
        self._victims: set[str] = set()
        self._followers = {node: ExitStack() for node in self.guests}

    def close(self) -> None:
        """Stop streaming logs."""
        for follower in self._followers.values():
            follower.close()

    def run(self, script: str, node: str = "", stdin: str = "") -> str:
        """Run a shell script on `node`, or else on one without an injected fault, and return its output."""
        node = node or next(node for node in self.guests if node not in self._victims)
        with (self.logs / "commands.log").open("a") as log:
            print(f"{datetime.now(UTC):%T} {node}# {script}", file=log, flush=True)
            output = self.lab.run(self.guests[node], script, stdin)
            log.write(output)
        return output

    def connect(self, node: str) -> socket.socket:
        """Connect to a node's file server over the admin network, which `cut` does not affect."""
        return self.lab.connect(f"{ADMIN_NET}.{self.guests[node]}", PORT)

    def inject(self, fault: str, node: str) -> None:
        """Apply a vmlab command such as `kill` or `cut` to a node."""
        self.expect_reset(node)
        self.lab.call(fault, self.guests[node])

    def shut_down_for_reboot(self, node: str) -> None:
        """Run `systemctl reboot` on a node, and switch it off when its kernel restarts the machine."""
        console = self.lab.home / f"nodes/{self.guests[node]}/console.log"
        start = console.stat().st_size
        self.expect_reset(node)
        self.run("systemctl --no-block reboot", node)
        wait_until(
            lambda: b"reboot: Restarting system" in console.read_bytes()[start:] or self.has_been_reset(node),
            f"{node} to shut down",
            interval=0.5,
            timeout=2 * DEADLINE,
        )
        self.inject("kill", node)
        assert b"reboot: Restarting system" in console.read_bytes()[start:], f"{node} was reset while it shut down"

    def list_failed_operations(self) -> list[str]:
        """Return the log lines of all failed resource operations. Unlike a fail count, they outlast a reboot."""
        logs = [path.read_text(errors="replace") for path in self.logs.glob("*.hashell.log")]
        return [line for log in logs for line in log.splitlines() if _FAILED_OPERATION.search(line)]

    def expect_reset(self, node: str) -> None:
        """Treat a node as the victim of a fault: run no commands on it, and boot it when the cluster is restored."""
        self._victims.add(node)

    def has_been_reset(self, node: str) -> bool:
        """Return whether a node has lost power or been reset since it last joined the cluster."""
        return self._read_pid(node) != self._pids[node] or self.lab.call("status", self.guests[node]).strip() == "off"

    def find_fencing_time(self, victim: str, since: float) -> float:
        """Return when the first survivor logged the successful fencing of `victim`, on the host's monotonic clock."""
        pattern = re.compile(self.FENCING_LINE.format(victim=victim), re.MULTILINE)
        times = []
        for node in self.guests.keys() - self._victims:
            offset = self.lab.measure_clock_offset(self.guests[node])
            stamps = pattern.findall((self.logs / f"{node}.{self.FENCING_LOG}.log").read_text(errors="replace"))
            times += [datetime.fromisoformat(stamp).replace(tzinfo=UTC).timestamp() + offset for stamp in stamps]
        recent = [moment for moment in times if moment > since]
        assert recent, f"no survivor reported {victim} fenced"
        return min(recent)

    def save_logs(self, target: Path) -> None:
        """Replace the directory `target` with the logs of the nodes, their consoles and the power switch."""
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(self.logs, target)
        for console in self.lab.home.glob("nodes/*/console.log"):
            shutil.copy(console, target / f"node{console.parent.name}.console.log")
        for log in self.lab.home.glob("*.log"):
            shutil.copy(log, target)

    def _read_pid(self, node: str) -> str:
        return (self.lab.home / f"nodes/{self.guests[node]}/pid").read_text()

    def _follow_logs(self, node: str) -> None:
        guest, follower = self.guests[node], self._followers[node]
        self._pids[node] = self._read_pid(node)
        # A reset loses the end of the logs on the guest's disk, which is the part that explains it.
        follower.close()
        with (
            (self.logs / f"{node}.hashell.log").open("ab") as log,
            (self.logs / f"{node}.journal.log").open("ab") as journal,
        ):
            follower.enter_context(self.lab.spawn(guest, _FOLLOW_LOGS, stdout=log, stderr=journal))
