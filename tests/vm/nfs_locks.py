"""Two NFS clients that compete for one file lock while the server fails over."""

from __future__ import annotations

from tests.vm.pair import CLIENT, Pair
from tests.vm.workloads import MOUNTPOINT

# Both programs log each answer of the server. The holder ends if its lock is lost, because Linux
# then fails every write through that descriptor with EIO.
_HOLDER = f"""
import fcntl, os, time
file = os.open("{MOUNTPOINT}/.lock", os.O_RDWR | os.O_CREAT | os.O_SYNC)
fcntl.lockf(file, fcntl.LOCK_EX)
while True:
    os.pwrite(file, b" ", 0)
    print("held", flush=True)
    time.sleep(1)
"""
_CLAIMANT = """
import fcntl, os, time
file = os.open("/mnt/.lock", os.O_RDWR)
while True:
    try:
        fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("refused", flush=True)
        time.sleep(0.5)
    else:
        print("granted", flush=True)
        break
"""


class LockContest:
    """A holder of a lock, and a claimant that keeps asking the server for it.

    Both run on the client's guest. The claimant mounts with NFS 4.1, which makes it another client to the server.
    Otherwise the guest's own kernel would refuse it the lock.
    """

    def __init__(self, pair: Pair) -> None:
        self._pair = pair

    def start(self) -> None:
        """Take the lock, and start the claimant."""
        self._start("holder", _HOLDER)
        self._pair.run(self._pair.workload.mount.replace("vers=4.2", "vers=4.1").replace(MOUNTPOINT, "/mnt"), CLIENT)
        self._start("claimant", _CLAIMANT)
        assert self._pair.run("grep -c ^v4 /proc/net/nfsfs/servers", CLIENT) == "2\n"
        self.check()

    def check(self) -> None:
        """Assert that the holder still writes under its lock, and that the server still refuses the claimant."""
        for name, expected in (("holder", "held"), ("claimant", "refused")):
            count = f"$(wc -l </run/{name}.log)"
            # The first new line may report an answer from before this call.
            target = int(self._pair.run(f"echo {count}", CLIENT)) + 2
            self._pair.wait_for(f"[ {count} -ge {target} ] || ! systemctl -q is-active {name}", CLIENT)
            report = self._pair.run(f"uniq /run/{name}.log; systemctl is-active {name} || true", CLIENT)
            assert report.split() == [expected, "active"], f"the lock was lost; the {name} reports:\n{report}"

    def finish(self) -> None:
        """Release the lock, which the claimant must then get."""
        self._pair.run("systemctl stop holder", CLIENT)
        self._pair.wait_for("grep -q granted /run/claimant.log", CLIENT)

    def _start(self, name: str, program: str) -> None:
        command = f"systemd-run --unit {name} -p StandardOutput=append:/run/{name}.log python3 /root/{name}.py"
        self._pair.run(f"cat >/root/{name}.py; {command}", CLIENT, program)
        self._pair.wait_for(f"[ -s /run/{name}.log ]", CLIENT)
