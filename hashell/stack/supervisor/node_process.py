"""The supervisor process, which forks a node's daemons and reaps them when they exit.

It passes signals and timer events to `state_machine.py`. It runs no asyncio loop, because each
forked daemon needs a fresh one. If the supervisor exited, all daemons would be killed. It therefore retries failed
system calls and recovers from its own internal errors.
"""

from __future__ import annotations

import contextlib
import ctypes
import functools
import importlib
import json
import logging
import os
import pwd
import selectors
import signal
import socket
import sys
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING, format_faults
from hashell.settings import NodeSettings
from hashell.stack.boot_id import choose_boot_id
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.effects import CancelTimer, Effect, Exit, LogLine, SetTimer
from hashell.stack.fault_reports import FaultSender, receive_reports
from hashell.stack.internal_errors import CrashingInputs
from hashell.stack.process_setup import allow_many_files, log_level, run_daemon
from hashell.stack.supervisor import state_machine
from hashell.stack.supervisor.fault_tracker import FaultTracker
from hashell.stack.supervisor.hang_detector import PERIOD
from hashell.stack.supervisor.liveness_checks import LivenessChecks
from hashell.stack.supervisor.node_lock import SUPERVISOR, NodeLock
from hashell.stack.supervisor.panic import panic
from hashell.stack.supervisor.preloading import freeze_heap
from hashell.stack.supervisor.socket_names import HeldNames
from hashell.stack.supervisor.state_machine import PACEMAKERD
from hashell.stack.supervisor.systemd_notify import ServiceManager
from hashell.stack.watchdog.self_fencing import own_file, read_protection
from hashell.stack.wire.ipc.frame import abstract_address
from hashell.stack.wire.ipc.service_names import peer_of, trusted_servers
from hashell.system.limited_reads import read_text

_PR_SET_PDEATHSIG = 1
_PR_SET_NAME = 15
_WORDS_LIMIT = 4000
_BLAMED = "\0"  # precedes each blocklist key on a daemon's error pipe
_PROBE = "probe the ring"
_PROBE_SECONDS = 0.1
_PULSE = "sign of life"
_KEEP = "keep the lock"
_KEEP_SECONDS = 5.0
_ASK = "ask the daemons"
_HELD_SECONDS = 1800.0  # for the rest of a stop that has waited; systemd stops sbd when its timeout expires
_MEND = "mend"
_MEND_SECONDS = 1.0
_ERROR_PAUSE_SECONDS = 0.1
_SIGNALS = (signal.SIGCHLD, signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)

Main = Callable[..., Awaitable[int]]

log = logging.getLogger(SUPERVISOR)


class PauseLimit:
    """The longest pause of this host that corosync.conf tolerates, by which the supervisor extends its timeouts."""

    def __init__(self, corosync_conf: Path) -> None:
        self._path = corosync_conf
        self._version = 0, 0  # inode and modification time of the file that was read last
        self._milliseconds = 0

    def read(self) -> int:
        """Return the limit in milliseconds, reading the file only if it has changed.

        The limit never shrinks, because the cluster may not have reloaded a shorter token timeout yet.
        """
        with contextlib.suppress(OSError, ValueError):
            status = self._path.stat()
            if (version := (status.st_ino, status.st_mtime_ns)) != self._version:
                configured = CorosyncText(read_text(self._path)).compute_exclusion_time()
                self._version, self._milliseconds = version, max(self._milliseconds, configured)
        return self._milliseconds


class NodeProcess:
    """The supervisor process, which runs the daemons of one node until the node is stopped.

    `on_ready()` is called once, when the membership daemon first responds. `lock` is the supervisor's lock on the PID
    file. The forked daemons do not keep that lock.
    """

    def __init__(
        self,
        settings: NodeSettings,
        specs: tuple[state_machine.DaemonSpec, ...],
        on_ready: Callable[[], None],
        lock: NodeLock | None = None,
    ) -> None:
        self._settings = replace(settings, boot=choose_boot_id(settings), supervisor_id=os.urandom(8).hex())
        self._lock = lock
        self._core = state_machine.Supervisor(specs)
        self._specs = {spec.name: spec for spec in specs}
        self._names = HeldNames(settings, specs)
        self._suspects = {spec.name: CrashingInputs() for spec in specs}
        self._pids: dict[int, str] = {}
        self._words: dict[str, int] = {}
        self._timers: dict[str, float] = {}
        self._control: socket.socket | None = None
        self._state = "init"
        self._on_ready = on_ready
        self._service = ServiceManager(os.environ, os.getpid())
        self._pause_limit = PauseLimit(settings.corosync_conf)
        self._ready = False
        self._finished: int | None = None
        self._interrupts = 0
        self._selector = selectors.DefaultSelector()
        self._questions = LivenessChecks(settings, specs, self._selector, lambda: self._send_state(answered=True))
        self._wake_read, self._wake_write = socket.socketpair()
        self._faults = FaultTracker()
        self._faults_read, self._faults_write = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.last_words = ""  # the last fatal error of a daemon, for the caller

    def run(self) -> int:
        """Run the node until it stops and return its exit code. Raises HashellError if an IPC name is in use."""
        self._names.take()
        for sock in (self._wake_read, self._wake_write):
            sock.setblocking(False)
        signal.set_wakeup_fd(self._wake_write.fileno(), warn_on_full_buffer=False)
        for number in _SIGNALS:
            signal.signal(number, lambda _number, _frame: None)
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
        self._selector.register(self._wake_read, selectors.EVENT_READ, self._signalled)
        self._selector.register(self._faults_read, selectors.EVENT_READ, self._read_faults)
        sender = FaultSender(self._faults_write, SUPERVISOR)
        logging.getLogger().addHandler(sender)
        if state_machine.PACEMAKERD not in self._specs:
            self._timers[_PROBE] = time.monotonic()
        if self._service.pulse:
            self._timers[_PULSE] = time.monotonic()
        if self._lock is not None:
            self._timers[_KEEP] = time.monotonic() + _KEEP_SECONDS
        self._timers[_ASK] = time.monotonic() + PERIOD
        freeze_heap()
        self._guard(lambda: self._apply(self._core.start()))
        while self._finished is None:
            self._guard(self._turn)
        logging.getLogger().removeHandler(sender)
        return self._finished

    def _turn(self) -> None:
        for key, _events in self._selector.select(self._wait_seconds()):
            key.data()
        self._reap()
        self._fire_timers()

    def _guard(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Exception:
            with contextlib.suppress(Exception):
                log.exception("internal error in the supervisor; continuing", extra=RECURRING.extra)
            self._timers[_MEND] = time.monotonic() + _MEND_SECONDS
            time.sleep(_ERROR_PAUSE_SECONDS)

    # -- inputs -------------------------------------------------------------------------------------------

    def _wait_seconds(self) -> float | None:
        if not self._timers:
            return None
        return max(0.0, min(self._timers.values()) - time.monotonic())

    def _fire_timers(self) -> None:
        now = time.monotonic()
        for name in [name for name, deadline in self._timers.items() if deadline <= now]:
            due = self._timers.pop(name, None)
            if due is None:
                continue
            if name == _PROBE:
                self._probe_ring(now)
            elif name == _PULSE:
                self._service.alive()
                self._timers[_PULSE] = now + self._service.pulse
            elif name == _KEEP:
                self._keep_lock(now)
            elif name == _ASK:
                self._ask_daemons(now, now - due)
            elif name == _MEND:
                self._apply(self._core.reconcile({name: pid for pid, name in self._pids.items()}))
            else:
                self._apply(self._core.timer(name, now))

    def _keep_lock(self, now: float) -> None:
        assert self._lock is not None
        self._timers[_KEEP] = now + _KEEP_SECONDS
        try:
            self._lock.keep()
        except (HashellError, OSError, KeyError) as error:
            log.error(
                "the lock file or directories of hashelld were deleted and cannot be recreated: %s",
                error,
                extra=RECURRING.extra,
            )

    def _ask_daemons(self, now: float, late: float) -> None:
        self._timers[_ASK] = now + PERIOD
        pause_ms = self._pause_limit.read()
        self._service.allow_pause(pause_ms)
        self._core.tolerated_pause = pause_ms / 1000
        for name in self._questions.ask({name: pid for pid, name in self._pids.items()}, late):
            self._apply(self._core.unresponsive(name))

    def _probe_ring(self, now: float) -> None:
        """Mark this node's startup as complete if the membership daemon accepts connections, or else retry later.

        This polling is needed only on a node without the pacemakerd service, which normally reports readiness.
        """
        try:
            with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as probe:
                probe.connect(abstract_address(self._settings.ipc_name("cmap")))
                ours = peer_of(probe).uid in trusted_servers(self._settings, "cmap")
        except OSError:
            ours = False
        if not ours:
            self._timers[_PROBE] = now + _PROBE_SECONDS
            return
        self._become_ready()

    def _become_ready(self) -> None:
        if not self._ready:
            self._ready = True
            self._apply(self._core.ready())
            self._on_ready()
            self._service.ready("membership is up; the node is running")

    def _signalled(self) -> None:
        for number in self._wake_read.recv(4096):
            if number == signal.SIGTERM:
                self._request_stop()
            elif number == signal.SIGQUIT:
                self._apply(self._core.stop_now())
            elif number == signal.SIGINT:
                self._interrupts += 1
                if self._interrupts == 1:
                    self._request_stop()
                else:
                    self._apply(self._core.stop_now())

    def _request_stop(self) -> None:
        guard = read_protection(self._settings)
        self._core.is_guarded = guard.there
        self._apply(self._core.request_stop(has_sbd_disk=not guard.resets_in))

    def _read_faults(self) -> None:
        for daemon, fault, message in receive_reports(self._faults_read):
            self._faults.record(daemon, fault, message, time.monotonic(), time.time())

    def _reap(self) -> None:
        while self._pids:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG)
            except ChildProcessError:
                return
            if not pid:
                return
            name = self._pids.pop(pid, None)
            if name is None:
                continue
            self._read_faults()  # its last reports must not outlive it
            self._faults.forget(name)
            words, blamed = self._read_exit_report(name)
            for suspect in blamed:
                self._suspects[name].died(suspect, time.monotonic())
            if words:
                self.last_words = words
            code = os.waitstatus_to_exitcode(status)
            if name == state_machine.CONTROLLER:  # the record of the watchdog is invalid while pacemakerd restarts
                self._core.is_guarded |= read_protection(self._settings).there or own_file(self._settings).exists()
            self._apply(self._core.exited(name, code, words, time.monotonic()))
            if self._core.phase in (state_machine.Phase.STOPPING, state_machine.Phase.STOPPED):
                self._names.release(name)
            elif not self._core.children[name].pid:
                self._names.reject_clients(name, self._selector)

    def _read_exit_report(self, name: str) -> tuple[str, list[str]]:
        """Read the report that a daemon wrote to its error pipe before it exited.

        Return (error text, keys). The keys identify the incoming message that crashed the daemon, if there was one. The
        supervisor uses them to put that message on a blocklist.
        """
        fd = self._words.pop(name)
        try:
            words, *blamed = os.read(fd, _WORDS_LIMIT).decode(errors="replace").split(_BLAMED)
        except BlockingIOError:
            # A process that an agent left behind may still hold the other end.
            return "", []
        finally:
            os.close(fd)
        return words, blamed

    def _read_control_message(self) -> None:
        """Read and act on a message from the pacemakerd child process to the supervisor.

        The message reports that the node is ready, asks for more time to stop, gives the result of a stop's check, or
        relays a client's shutdown request.
        """
        assert self._control is not None
        try:
            data = self._control.recv(65536)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if not data:
            self._close_control()
            return
        note = json.loads(data)
        if note.get("ready"):
            self._become_ready()
        if note.get("waiting"):
            self._apply(self._core.extend_stop(PACEMAKERD))
        if reason := note.get("obstacle"):
            self._service.extend_timeout(_HELD_SECONDS, f"the stop waits: {reason}")
        if check := note.get("passed"):
            self._apply(self._core.pass_check(state_machine.StopCheck(check)))
        if note.get("failed"):
            self._apply(self._core.fail_check())
        if note.get("quit"):
            log.info("a client requested a shutdown of cluster services on this node")
            self._request_stop()

    # -- effects ------------------------------------------------------------------------------------------

    def _apply(self, effects: list[Effect]) -> None:
        for effect in effects:
            match effect:
                case state_machine.Spawn(name):
                    self._spawn(name)
                case state_machine.Terminate(name):
                    self._signal(name, signal.SIGTERM)
                case state_machine.Kill(name):
                    self._signal(name, signal.SIGKILL)
                case state_machine.ReportState(state):
                    self._state = state
                    if state == "shutting_down":
                        self._service.stopping()
                    self._send_state()
                case state_machine.Panic(reason):
                    panic(self._settings, reason)
                    self._finished = ExitCode.PANIC
                case Exit(exit_code):
                    self._finished = exit_code
                case SetTimer(name, seconds):
                    self._timers[name] = time.monotonic() + seconds
                case CancelTimer(name):
                    self._timers.pop(name, None)
                case LogLine():
                    log.log(log_level(effect.level), "%s", effect.text, extra=effect.extra)

    def _signal(self, name: str, number: signal.Signals) -> None:
        pid = self._core.children[name].pid
        if pid:
            os.kill(pid, number)

    def _send_state(self, *, answered: bool = False) -> None:
        """Send the node's state, its faults and its daemons' PIDs and liveness to the pacemakerd service.

        `answered` is true if a daemon has just passed a liveness check.
        """
        if self._control is not None:
            note = {
                "state": self._state,
                "check": self._core.check,
                "pids": {name: child.pid for name, child in self._core.children.items()},
                "answered": answered,
                "silent": self._questions.silent,
                "faults": format_faults(self._faults.list_active(time.monotonic())),
            }
            try:
                self._control.send(json.dumps(note).encode())
            except OSError as error:
                log.debug("cannot send to the pacemakerd service: %s", error)

    def _close_control(self) -> None:
        if self._control is not None:
            self._selector.unregister(self._control)
            self._control.close()
            self._control = None

    def _spawn(self, name: str) -> None:
        self._names.hand_over(name, self._selector)
        snapshots = {"attrd": self._settings.attribute_snapshot, "cib": self._settings.cib_snapshot}
        with contextlib.ExitStack() as opened:  # closes the channels if a later step fails
            try:
                if name in snapshots and not self._core.resumes(name):
                    # Not left to the daemon, whose successor would read the file if it died first.
                    snapshots[name].unlink(missing_ok=True)
                words, control = self._channels(name, opened)
                pid = self._fork(self._specs[name], words, control)
            except OSError as error:
                self._apply(self._core.not_spawned(name, error.strerror or str(error)))
                return
            opened.pop_all()
        os.close(words[1])
        self._pids[pid] = name
        self._words[name] = words[0]
        if control is not None:
            control[1].close()
            self._control = control[0]
        self._apply(self._core.spawned(name, pid, time.monotonic()))
        self._send_state()

    def _channels(
        self, name: str, opened: contextlib.ExitStack
    ) -> tuple[tuple[int, int], tuple[socket.socket, socket.socket] | None]:
        """Create the channels between the supervisor and a daemon that is about to be forked. Raises OSError.

        Return a pipe for the daemon's fatal error message, and a socket pair for control messages. The socket pair is
        None for every daemon except pacemakerd.
        """
        words = os.pipe()
        for fd in words:
            opened.callback(os.close, fd)
        os.set_blocking(words[0], False)
        if name != state_machine.PACEMAKERD:
            return words, None
        self._close_control()
        ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        opened.enter_context(ours)
        opened.enter_context(theirs)
        ours.setblocking(False)
        self._selector.register(ours, selectors.EVENT_READ, self._read_control_message)
        opened.callback(self._selector.unregister, ours)
        return words, (ours, theirs)

    def _fork(
        self,
        spec: state_machine.DaemonSpec,
        words: tuple[int, int],
        control: tuple[socket.socket, socket.socket] | None,
    ) -> int:
        """Fork a daemon and return its PID. Raises OSError."""
        parent = os.getpid()
        # With the inherited handler, a signal for the child would be delivered to the supervisor instead.
        signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        try:
            pid = os.fork()
            if pid == 0:
                self._be_child(spec, parent, words, control)
        finally:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
        return pid

    # -- in the child -------------------------------------------------------------------------------------

    def _be_child(
        self,
        spec: state_machine.DaemonSpec,
        parent: int,
        words: tuple[int, int],
        control: tuple[socket.socket, socket.socket] | None,
    ) -> NoReturn:
        code = int(ExitCode.SOFTWARE)
        try:
            os.close(words[0])
            if control is not None:
                control[0].close()
            code = self._child(spec, parent, words[1], control[1] if control is not None else None)
        except BaseException:
            log.exception("daemon %s could not be started", spec.name)
        finally:
            logging.shutdown()
            os._exit(code & 0xFF)

    def _child(self, spec: state_machine.DaemonSpec, parent: int, words: int, control: socket.socket | None) -> int:
        signal.set_wakeup_fd(-1)
        for number in _SIGNALS:
            signal.signal(number, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
        self._selector.close()
        self._questions.forget()
        self._wake_read.close()
        self._wake_write.close()
        self._faults_read.close()
        if self._control is not None:
            self._control.close()
        for fd in self._words.values():
            os.close(fd)
        if self._lock is not None and self._lock.fd >= 0:
            # Held by a daemon, the lock would make a dead node look alive.
            os.close(self._lock.fd)
        os.setpgid(0, 0)
        set_up_daemon_process(self._settings, spec, parent)
        try:
            module = importlib.import_module(spec.module)
        except ImportError as error:
            log.exception("the daemon's Python module %s cannot be imported", spec.module)
            os.write(words, f"{spec.module} cannot be imported: {error}".encode()[:_WORDS_LIMIT])
            return int(ExitCode.NOT_INSTALLED)
        if spec.name != state_machine.EXECUTOR:  # resources must inherit the unchanged limit
            allow_many_files()
        main: Main = functools.partial(module.main, control=control) if control is not None else module.main
        refused, listeners = self._suspects[spec.name].refused(time.monotonic()), self._names.keep_only(spec.name)
        resumes, leaves = self._core.resumes(spec.name), self._core.phase is state_machine.Phase.STOPPING
        settings = replace(self._settings, refused=refused, listeners=listeners, resumes=resumes, leaves=leaves)
        settings = replace(settings, respawned=self._core.children[spec.name].ended)
        blame = functools.partial(_blame, words)
        run = functools.partial(_run_reporting_errors, main, words)
        return run_daemon(settings, spec.name, run, blame, self._faults_write)


async def _run_reporting_errors(main: Main, words: int, settings: NodeSettings, stop: object) -> int:
    """Run a daemon, and send a HashellError to the supervisor as a message without a traceback."""
    try:
        return await main(settings, stop)
    except HashellError as error:
        text = "; ".join(str(diagnostic) for diagnostic in error.diagnostics)
        logging.getLogger().critical("%s", text)
        os.write(words, text.encode()[:_WORDS_LIMIT])
        return int(error.exit_code) or int(ExitCode.ERROR)


def _blame(words: int, name: str) -> None:
    os.write(words, (_BLAMED + name).encode())


def set_process_name(name: str) -> None:
    """Set the process name shown by `ps` and `pgrep`."""
    ctypes.CDLL(None).prctl(_PR_SET_NAME, name.encode()[:15], 0, 0, 0)


def set_up_daemon_process(settings: NodeSettings, spec: state_machine.DaemonSpec, parent: int) -> None:
    """Set a forked daemon's priority, user and name, and make it die with the supervisor."""
    if spec.priority:
        try:
            os.setpriority(os.PRIO_PROCESS, 0, spec.priority)
        except OSError:
            log.debug("not allowed to raise the priority of %s", spec.name)
    if settings.user and not spec.privileged and os.getuid() == 0:
        account = pwd.getpwnam(settings.user)
        os.initgroups(account.pw_name, account.pw_gid)
        os.setgid(account.pw_gid)
        os.setuid(account.pw_uid)
    libc = ctypes.CDLL(None, use_errno=True)
    # Changing the user clears the setting, so it comes after.
    libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    if os.getppid() != parent:
        sys.exit(int(ExitCode.DISCONNECT))
    set_process_name(f"hashelld-{spec.name}")
