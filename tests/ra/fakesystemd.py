"""A fake systemd on a private message bus, with the few methods that the `systemd` resource class calls.

    python -m tests.ra.fakesystemd ADDRESS

Units are named after what they do: `good`, `bad` (start fails), `slow` (is activating for ever), `stuck` (stops never),
`killed` (has been), `masked`, `refused` (no permission), `immortal` (its process survives a stop), `sshd` (leaves its
children on purpose), `bound` (to `link`, which is bound to `good`); anything else is not found.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any

from hashell.ra.dbus_library import Message, MessageBus, MessageType, Variant

SERVICE = "org.freedesktop.systemd1"
MANAGER = f"{SERVICE}.Manager"
KNOWN = ("good", "bad", "slow", "stuck", "masked", "refused", "immortal", "sshd", "skipped", "asserting",
         "bound", "link")  # fmt: skip
REQUIRES = {"sshd": ["killed.service"], "crashed": ["sshd.service"], "bound": ["link.service"],
            "link": ["good.service", "bound.service"]}  # fmt: skip
FAILED = {"killed": "signal", "crashed": "signal", "unconfigured": "resources"}


class FakeSystemd:
    def __init__(self, bus: Any) -> None:
        self.bus = bus
        self.states = {**dict.fromkeys(KNOWN, "inactive"), **dict.fromkeys(FAILED, "failed")}
        self.number = 0
        self.calls: list[str] = []
        self.subscribed: set[str] = set()
        self.errors: list[str] = []
        self.queued: set[str] = set()  # the units that have a job
        self.tasks: list[asyncio.Task[None]] = []

    def handle(self, message: Any) -> Any:
        if message.message_type is not MessageType.METHOD_CALL:
            return None
        if message.interface == "org.freedesktop.DBus.Properties":
            return self.get(message)
        handler = getattr(self, f"do_{message.member.lower()}", None)
        if message.interface != MANAGER or handler is None:
            return None
        self.calls.append(message.member)
        return handler(message)

    def get(self, message: Any) -> Any:
        interface, name = message.body
        unit = message.path.rpartition("/")[2].replace("_2eservice", "")
        if interface.endswith(".Job"):
            return Message.new_error(message, "org.freedesktop.DBus.Error.UnknownObject", "no such job")
        if name == "ExecStartPre":
            command = ["/usr/sbin/check", ["check", "secret"], False, 0, 0, 0, 0, 0, 0, 0]
            return Message.new_method_return(message, "v", [Variant("a(sasbttttuii)", [command])])
        if name in ("Requires", "Requisite", "BindsTo"):
            return Message.new_method_return(message, "v", [Variant("as", REQUIRES.get(unit, []))])
        if name == "EnvironmentFiles":
            files = [["/no/optional.env", True], ["/no/required.env", False]]
            return Message.new_method_return(message, "v", [Variant("a(sb)", files)])
        if name == "Conditions":
            paths = {"ConditionPathExists": "/opt/app", "ConditionFileIsExecutable": "/dev/null"}
            conditions = [[kind, False, False, path, 0] for kind, path in paths.items() if unit == "skipped"]
            return Message.new_method_return(message, "v", [Variant("a(sbbsi)", conditions)])
        if name == "Asserts":
            assertions = [["AssertPathExists", False, False, "/srv/ready", -1]]
            return Message.new_method_return(message, "v", [Variant("a(sbbsi)", assertions)])
        if name == "Job":
            return Message.new_method_return(message, "v", [Variant("(uo)", [int(unit in self.queued), "/"])])
        values = {
            "Id": f"{unit}.service",
            "AssertResult": unit != "asserting",
            "ConditionResult": unit != "skipped",
            "ActiveState": self.states.get(unit, "inactive"),
            "LoadState": "masked" if unit == "masked" else "loaded" if unit in KNOWN else "not-found",
            "Result": FAILED.get(unit, "exit-code" if self.states.get(unit) == "failed" else "success"),
            "ExecMainStatus": 9 if unit == "killed" else 3,
            "Description": f"The unit {unit}",
            "CanReload": unit == "good",
            "NeedDaemonReload": unit == "bad",
            "KillMode": "process" if unit == "sshd" else "control-group",
            "ExecMainPID": 40,
            "Calls": " ".join(self.calls),
        }
        value = values[name]
        return Message.new_method_return(message, "v", [Variant({bool: "b", int: "i", str: "s"}[type(value)], value)])

    def do_subscribe(self, message: Any) -> Any:
        if message.sender in self.subscribed:
            return Message.new_error(message, f"{SERVICE}.AlreadySubscribed", "already subscribed")
        self.subscribed.add(message.sender)
        return Message.new_method_return(message)

    def do_reexecute(self, message: Any) -> Any:
        """Leave the bus for a moment, and keep all state."""

        async def reexecute() -> None:
            await self.bus.release_name(SERVICE)
            self.bus.send(Message.new_method_return(message))
            await asyncio.sleep(0.6)
            await self.bus.request_name(SERVICE)

        self.tasks.append(asyncio.create_task(reexecute()))
        return True

    def do_getunitprocesses(self, message: Any) -> Any:
        left = [["/", 41, "worker"]] if message.body[0] in ("immortal.service", "sshd.service") else []
        return Message.new_method_return(message, "a(sus)", [left])

    def do_failreload(self, message: Any) -> Any:
        """Answer all further reloads with an error. Only the tests have this method."""
        self.errors.append(message.body[0])
        return Message.new_method_return(message)

    def do_setstate(self, message: Any) -> Any:
        """Change a unit's state, and whether it has a job. Only the tests have this method."""
        unit, self.states[unit], has_job = message.body
        (self.queued.add if has_job else self.queued.discard)(unit)
        path, body = f"/org/freedesktop/systemd1/unit/{unit}_2eservice", [f"{SERVICE}.Unit", {}, ["ActiveState"]]
        self.bus.send(
            Message.new_signal(path, "org.freedesktop.DBus.Properties", "PropertiesChanged", "sa{sv}as", body)
        )
        return Message.new_method_return(message)

    def do_reload(self, message: Any) -> Any:
        if self.errors:
            return Message.new_error(message, self.errors[-1], "refused")
        return Message.new_method_return(message)

    def do_loadunit(self, message: Any) -> Any:
        path = "/org/freedesktop/systemd1/unit/" + message.body[0].replace(".", "_2e")
        return Message.new_method_return(message, "o", [path])

    def do_startunit(self, message: Any) -> Any:
        unit = message.body[0].removesuffix(".service")
        if unit == "masked":
            return Message.new_error(message, f"{SERVICE}.UnitMasked", "Unit masked.service is masked.")
        if unit == "refused":
            return Message.new_error(message, "org.freedesktop.DBus.Error.AccessDenied", "Permission denied")
        if unit not in KNOWN:
            return Message.new_error(message, f"{SERVICE}.NoSuchUnit", "Unit not found.")
        return self.job(
            message,
            unit,
            {"bad": "failed", "slow": "activating", "skipped": "inactive", "asserting": "failed"}.get(unit, "active"),
        )

    do_restartunit = do_startunit
    do_reloadunit = do_startunit

    def do_stopunit(self, message: Any) -> Any:
        unit = message.body[0].removesuffix(".service")
        if unit not in KNOWN:
            return Message.new_error(message, f"{SERVICE}.NoSuchUnit", "Unit not loaded.")
        return self.job(message, unit, "deactivating" if unit == "stuck" else "inactive")

    def job(self, message: Any, unit: str, state: str) -> Any:
        self.number += 1
        path = f"/org/freedesktop/systemd1/job/{self.number}"
        self.states[unit] = state
        if state not in ("activating", "deactivating") and self.subscribed:
            result = "assert" if unit == "asserting" else "failed" if state == "failed" else "done"
            body = [self.number, path, f"{unit}.service", result]
            signal = Message.new_signal("/org/freedesktop/systemd1", MANAGER, "JobRemoved", "uoss", body)
            asyncio.get_running_loop().call_soon(self.bus.send, signal)
        return Message.new_method_return(message, "o", [path])


async def main(address: str) -> None:
    bus = await MessageBus(bus_address=address).connect()
    bus.add_message_handler(FakeSystemd(bus).handle)
    await bus.request_name(SERVICE)
    print("ready", flush=True)
    await bus.wait_for_disconnect()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
