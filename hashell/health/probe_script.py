"""A standalone script that reports what runs on a node and what the node can reach. It must work with Python 3.6."""

import json
import os
import re
import socket
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

#: Through these, a monitor would set promotion scores and attributes. Agents find `true` under their names.
TOOLS = ("attrd_updater", "cibadmin", "crm_attribute", "crm_master", "crm_resource", "crm_ticket", "stonith_admin")
VARIABLES = "(?:OCF_RESOURCE_INSTANCE|HA_RSCTMP)=[^\0]*"
#: In seconds. No further task starts after the budget.
COMMAND_TIMEOUT, ANSWER_TIMEOUT, ARP_TIMEOUT, BUDGET = 10, 4, 0.5, 25


def run(argv: "list[str]", env: Any = None) -> Any:
    """Return a command's exit status, output and OCF exit reason. Raises OSError, also after a timeout."""
    with tempfile.TemporaryFile() as file:
        words = ["timeout", "-s", "KILL", str(COMMAND_TIMEOUT), *argv]
        code = subprocess.call(words, stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=env, cwd="/")
        file.seek(0)
        output = file.read().decode(errors="replace")
    if code < 0 or code == 137:
        raise TimeoutError(f"no result within {COMMAND_TIMEOUT} s")
    if code == 127:
        raise OSError(output.strip().rpartition("\n")[2] or f"{argv[0]} is missing")
    return {"code": code, "output": output, "reason": ["", *re.findall("ocf-exit-reason:([ -~]+)", output)][-1]}


def read(path: str) -> str:
    with suppress(OSError), open(path, errors="replace") as file:
        return file.read()
    return ""


def run_agent(commands: "list[list[str]]", action: str, variables: "dict[str, str]") -> Any:
    """Run the first installed agent of `commands`, cut off from the cluster. Return False if there is none."""
    for argv in (each for each in commands if os.path.isfile(each[-1])):
        with tempfile.TemporaryDirectory() as tools:
            for name in TOOLS:
                os.symlink("/bin/true", os.path.join(tools, name))
            env = {**variables, "PATH": tools + ":" + variables["PATH"], "HA_SBIN_DIR": tools, "CIB_file": os.devnull}
            result = run([*argv, action], {**os.environ, **env})
        return {**result, "uses_tools": any(name in read(argv[-1]) for name in TOOLS)}
    return False


def list_addresses() -> Any:
    """Describe each IP address and its interface."""
    links = re.findall(r"(?m)^\d+: ([^:@]+)\S* <(\S*)>(?:.*link/ether (\S+))?", run(["ip", "-o", "link"])["output"])
    known = {name: {"name": name, "mac": mac, "is_up": "LOWER_UP" in flags} for name, flags, mac in links}
    found = re.findall(r"(?m)^\d+: (\S+)\s+inet6? (\S+)", run(["ip", "-o", "address"])["output"])
    return [{**known[name], "cidr": cidr, "ip": cidr.split("/")[0]} for name, cidr in found if name in known]


def list_listeners() -> Any:
    """Describe each listening TCP socket. Its marks are the cgroups and agent variables of its processes."""
    found, table = [], run(["ss", "-ltnp"])["output"]
    for queue, host, port, rest in re.findall(r"(?m)^LISTEN +(\d+) +\d+ +(\S+):(\d+)(.*)", table):
        pids, program = re.findall(r"pid=(\d+)", rest), "".join(re.findall('"([ -~]*?)"', rest)[:1])
        marks = [m for pid in pids for m in re.findall(r"[^/\n]+", read(f"/proc/{pid}/cgroup"))]
        marks += [m for pid in pids for m in re.findall(VARIABLES, read(f"/proc/{pid}/environ"))]
        host = re.sub(r"^\[(::ffff:)?|\]|%.*", "", host)
        found.append({"port": int(port), "host": host, "program": program, "queue": int(queue), "marks": marks})
    return found


def connect(address: str, port: int, is_local: bool = False) -> str:
    """Return whether connections are "open", "refused", "blocked", or "not accepted" by a local server.

    Nothing is sent. Whatever its protocol, a working server greets or closes a connection that its client has ended.
    """
    result = "blocked"
    try:
        with socket.create_connection((address, port), ANSWER_TIMEOUT) as link:
            result = "open"
            link.shutdown(socket.SHUT_WR)
            if is_local:
                link.recv(1)
    except TimeoutError:
        return "not accepted" if is_local and any(s["queue"] for s in list_listeners() if s["port"] == port) else result
    except OSError as error:
        return "refused" if isinstance(error, ConnectionRefusedError) else result
    return result


def resolve(interface: str, source: str, address: str) -> "list[str]":
    """Return the hardware addresses of all hosts that answer an ARP request for an IPv4 address."""
    replies, target, deadline = [], socket.inet_aton(address), time.monotonic() + 2 * ARP_TIMEOUT
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as link, suppress(socket.timeout):
        link.bind((interface, 0x0806))
        link.settimeout(ARP_TIMEOUT)
        request = b"\0\1\x08\0\6\4\0\1" + link.getsockname()[4] + socket.inet_aton(source) + bytes(6) + target
        for _ in range(3):  # a single request may be lost
            link.sendto(request, (interface, 0x0806, 0, 0, b"\xff" * 6))
        while time.monotonic() < deadline:
            replies.append(link.recv(64))
    return [":".join(f"{b:02x}" for b in each[8:14]) for each in replies if each[7] == 2 and each[14:18] == target]


def main(tasks: "list[Any]") -> None:
    """Run each [function, argument…] in parallel, and print JSON results, with the `error` of a failed task."""
    deadline = time.monotonic() + BUDGET

    def perform(task: "list[Any]") -> Any:
        try:
            if time.monotonic() > deadline:
                raise TimeoutError(f"earlier tests took over {BUDGET} s")
            return globals()[task[0]](*task[1:])
        except (OSError, ValueError) as error:
            return {"error": str(error), "is_timeout": isinstance(error, TimeoutError)}

    with ThreadPoolExecutor(8) as pool:
        print(json.dumps(list(pool.map(perform, tasks))))
