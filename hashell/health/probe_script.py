"""A standalone script that reports what a node runs, has, lacks and can reach. It must work with Python 3.6."""

import grp
import hashlib
import json
import os
import pwd
import re
import signal
import socket
import stat
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import lru_cache
from glob import escape, glob
from typing import Any

#: Through these, a monitor would set promotion scores and attributes. Agents find `true` under their names.
TOOLS = ("attrd_updater", "cibadmin", "crm_attribute", "crm_master", "crm_resource", "crm_ticket", "stonith_admin")
VARIABLES = "(?:OCF_RESOURCE_INSTANCE|HA_RSCTMP)=[^\0]*"
#: In seconds. No further task starts after the budget.
COMMAND_TIMEOUT, KILL_DELAY, ANSWER_TIMEOUT, ARP_TIMEOUT, BUDGET = 10, 2, 4, 0.5, 25
BLOCKED_SECONDS, MAX_FILES, MAX_TEXT, MAX_BYTES, ECHOES = 8, 200, 1 << 16, 1 << 25, 100
PATH = r"(?<![^\s=\"'])/[\w@+.-][\w@+./-]*"
OWN_DROP_IN = "/50-pacemaker.conf"  # the executor writes it where the unit runs
UNIT_FILES = "FragmentPath,DropInPaths,ExecStartPre,ExecStart,ExecStop,EnvironmentFiles,WorkingDirectory,User,Group"
UNIT_LIMITS = "LimitNOFILE,MemoryMax,MemoryHigh,CPUQuotaPerSecUSec,NeedDaemonReload"
CGROUP_EVENTS = {"oom_kill": "run out of memory", "high": "exceeded MemoryHigh", "nr_throttled": "used up its CPUQuota"}


def run(argv: "list[str]", env: Any = None) -> Any:
    """Return a command's exit status, output and OCF exit reason. Raises OSError, also after a timeout."""
    with tempfile.TemporaryFile() as file:
        words = ["timeout", "-k", str(KILL_DELAY), str(COMMAND_TIMEOUT), *argv]
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=env, cwd="/")
        code = process.wait()
        file.seek(0)
        output = file.read().decode(errors="replace")
    if code == 124:  # SIGTERM has ended the command, but `timeout` does not wait for the command's children
        end_group(process.pid)
    if code < 0 or code in (124, 137):
        raise TimeoutError(f"no result within {COMMAND_TIMEOUT} s")
    if code == 127:
        raise OSError(output.strip().rpartition("\n")[2] or f"{argv[0]} is missing")
    return {"code": code, "output": output, "reason": ["", *re.findall("ocf-exit-reason:([ -~]+)", output)][-1]}


def end_group(group: int) -> None:
    """Give the processes of a group time to act on SIGTERM, and kill those that remain."""
    deadline = time.monotonic() + KILL_DELAY
    with suppress(ProcessLookupError):
        while time.monotonic() < deadline:
            os.killpg(group, 0)
            time.sleep(0.05)
        os.killpg(group, signal.SIGKILL)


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


def measure_loss(address: str) -> float:
    """Return the fraction of ICMP echo requests to an address that get no reply."""
    family, protocol, kind = (socket.AF_INET6, 58, 128) if ":" in address else (socket.AF_INET, 1, 8)
    token, replies = os.urandom(4), 0
    token += bytes(255 - each for each in token)  # with its complement, it does not affect the checksum
    with socket.socket(family, socket.SOCK_RAW, protocol) as link:
        link.connect((address, 0))
        for wait in [0.02] * (ECHOES - 1) + [1]:
            link.send(bytes([kind, 0, 255 - kind, 255, 0, 0, 0, 0]) + token)
            time.sleep(wait)
            with suppress(BlockingIOError):
                while True:
                    replies += link.recv(128, socket.MSG_DONTWAIT).endswith(token)
    return max(0, 1 - replies / ECHOES)


def show_unit(unit: str, properties: str) -> "list[tuple[str, str]]":
    return re.findall(r"(?m)^(\w+)=(.*)", run(["systemctl", "show", "-p", properties, "--", unit])["output"])


def list_required(unit: str) -> "list[str]":
    """Return a unit and the services without which it does not start."""
    names = [name for _, value in show_unit(unit, "Requires,Requisite,BindsTo") for name in value.split()]
    return [unit, *(name for name in names if name.endswith(".service"))]


@lru_cache(maxsize=1)
def read_marks() -> "dict[str, set[str]]":
    """Map each /proc directory to its units and, unless another unit owns it, its program and agent variables."""
    found = {path: set(re.findall(r"[^/\n]+\.service", read(path + "/cgroup"))) for path in glob("/proc/[0-9]*")}
    for path, marks in found.items():
        if all(each.startswith(("hashell", "pacemaker", "user@")) for each in marks):
            marks.update([read(path + "/comm").strip()], re.findall(VARIABLES, read(path + "/environ")))
    return found


def list_processes(service: Any) -> "list[str]":
    wanted = {service["unit"]} if service["unit"] else {service["variable"], *service["programs"]}
    return [path for path, marks in read_marks().items() if marks & wanted]


def read_settings(path: str) -> Any:
    """Return the lines of a small configuration file without comments, or None unless every user may read it."""
    with suppress(OSError):
        info = os.stat(path)
        is_public = info.st_mode & 0o5 == 0o4 and all(os.stat(p).st_mode & 1 for p in list_parents(path))
        if is_public and stat.S_ISREG(info.st_mode) and info.st_size < MAX_TEXT:
            text = re.sub(r"(?m)(^|[ \t])#.*", "", read(path))
            if "\0" not in text and "-----BEGIN" not in text:
                return [" ".join(line.split()) for line in text.splitlines() if line.strip()]
    return None


def list_parents(path: str) -> "list[str]":
    parts = os.path.realpath(path).split("/")
    return ["/".join(parts[:count]) for count in range(2, len(parts))]


def list_needs(service: Any) -> Any:
    """Return (kind, name) for the unit, files and accounts that a service names, and the owners of its shared data."""
    agents = [path for path in service["agents"] if os.path.isfile(path)][:1]
    defaults = re.findall(r"(?m)^\s*OCF_RESKEY_(\w+)_default=\"?([\w/.-]+)\"?$", "".join(map(read, agents)))
    values = [*{**dict(defaults), **service["values"]}.items()]
    units = list_required(service["unit"]) if service["unit"] else []
    values += [value for unit in units for value in show_unit(unit, UNIT_FILES)]
    values = [(name.lower(), value) for name, value in values if not re.search("pass|secret|token", name)]
    needs = {("unit", service["unit"])} if service["unit"] else set()
    needs |= {("user", value) for name, value in values if re.fullmatch("(run_?)?user|pgdba|system_user|owner", name)}
    needs |= {("group", value) for name, value in values if name == "group"}
    for process in list_processes(service):
        with suppress(KeyError, IndexError):
            needs.add(("user", pwd.getpwuid(int(re.findall(r"Uid:\s(\d+)", read(process + "/status"))[0])).pw_name))
    mounts = [os.path.realpath(each) + "/" for each in service["mounts"]]
    for mount in filter(os.path.ismount, mounts if needs else ()):
        command = 'find "$0" -xdev -maxdepth 3 -printf "%u\\n" 2>/dev/null | head -n 2000'
        needs |= {("owner", name) for name in run(["sh", "-c", command, mount])["output"].split()}
    foreign = (*mounts, "/proc/", "/sys/", "/dev/")
    paths = [path for _, value in values for path in re.findall(PATH, value) if not path.endswith(OWN_DROP_IN)]
    # By convention, a service also reads the neighbours of its configuration file, and the files with its name.
    roots = [os.path.dirname(path) for path in paths if re.match(r"/etc/(?!systemd|default|sysconfig|init).+/", path)]
    roots += [f"/etc/{each}{name}" for name in service["programs"] for each in ("", "default/", "sysconfig/")]
    for pattern in ("", ".conf", "/*", "/*/*", "/*/*/*"):
        paths += [path for root in roots for path in sorted(glob(escape(root) + pattern))]
    paths = [path for path in dict.fromkeys(paths) if not (os.path.realpath(path) + "/").startswith(foreign)]
    settings = [line for path in paths[:MAX_FILES] if path.startswith("/etc/") for line in read_settings(path) or ()]
    for path in [*agents, *paths[:MAX_FILES], *re.findall(PATH, " ".join(settings))[:MAX_FILES]]:
        if not (os.path.realpath(path) + "/").startswith(foreign):
            needs |= {("file", each) for each in [os.path.normpath(path), *list_parents(path)]}
    return sorted(needs)


def describe_needs(needs: "list[tuple[str, str]]") -> Any:
    """Return the label of each item of `list_needs`, with its comparable properties, or None if it is missing."""
    found: Any = {}
    for kind, name in needs:
        label = name if kind == "file" else f"{kind} {name}"
        found[label] = dict(show_unit(name, UNIT_LIMITS)) if kind == "unit" else None
        with suppress(KeyError, FileNotFoundError, NotADirectoryError):
            if kind == "file":
                found[label] = describe_file(name)
            elif kind == "group":
                found[label] = {"gid": grp.getgrnam(name).gr_gid}
            elif kind == "user":
                user, groups = pwd.getpwnam(name), ",".join(sorted(run(["id", "-Gn", "--", name])["output"].split()))
                found[label] = {"uid": user.pw_uid, "gid": user.pw_gid, "groups": groups, "shell": user.pw_shell}
    return list(found.items())


def describe_file(path: str) -> Any:
    """Return a file's owner, mode and mount flags and, unless it holds changing state, its content. Raises OSError."""
    info, flags = os.stat(path), os.statvfs(path).f_flag
    found: Any = {"mode": stat.filemode(info.st_mode), "owner": info.st_uid, "group": info.st_gid}
    found["mount options"] = ("ro" if flags & os.ST_RDONLY else "rw") + (",noexec" if flags & os.ST_NOEXEC else "")
    with suppress(KeyError):
        found["group"] = grp.getgrgid(info.st_gid).gr_name
    with suppress(KeyError):
        found["owner"] = pwd.getpwuid(info.st_uid).pw_name
    is_state = re.match(r"/(var|tmp|run(?!/systemd/system))/|.*(log|\.pid)$", path)
    if stat.S_ISREG(info.st_mode) and not is_state:
        with open(path, "rb") as file:
            found.update(checksum=hashlib.sha256(file.read(MAX_BYTES)).hexdigest(), lines=read_settings(path))
    return found


def find_blocked(services: Any) -> Any:
    """Return (resource, whether it is a problem, text) for threads that stay stopped or wait uninterruptibly."""
    owners = {process: id for id, service in services.items() for process in list_processes(service)}

    def sample(thread: str) -> "list[str]":
        return re.findall(r"(?m)^(?:Name|State|\w+_ctxt_switches):\t(.*)", read(thread + "/status"))

    suspects = {}
    for thread in glob("/proc/[0-9]*/task/*"):
        owner, state = owners.get(thread.partition("/task")[0], ""), sample(thread)
        if state and state[1][0] in ("DTt" if owner else "D") and os.path.exists(thread + "/exe"):
            suspects[thread] = owner, state
    deadline = time.monotonic() + BLOCKED_SECONDS
    while suspects and time.monotonic() < deadline:
        time.sleep(0.2)
        suspects = {thread: seen for thread, seen in suspects.items() if sample(thread) == seen[1]}
    found: Any = {}
    for thread, (owner, (name, status, *_)) in suspects.items():
        text = f"process {thread.split('/')[2]} ({name}) stays blocked in state {status}, in {read(thread + '/wchan')}"
        found.setdefault((owner, name), [owner, bool(owner), text])
    return list(found.values())


def find_exhausted(services: Any) -> Any:
    """Return (resource, whether it is a problem, text) for limits that are nearly reached, and for pressure stalls."""
    found, table = [], "/proc/sys/net/netfilter/nf_conntrack_"
    gauges = {("", "tracked connections (nf_conntrack_max)"): (read(table + "count"), read(table + "max"))}
    for id, process in ((id, each) for id, service in services.items() for each in list_processes(service)):
        limit = "".join(re.findall(r"Max open files +(\d+)", read(process + "/limits")))
        gauges[id, f"open files of process {process[6:]} (LimitNOFILE)"] = str(len(glob(process + "/fd/*"))), limit
        for group in ("/sys/fs/cgroup" + each for each in re.findall(r"(?m)^0::(.*)", read(process + "/cgroup"))):
            if re.search("max [1-9]", read(group + "/pids.events")):
                gauges[id, "tasks (TasksMax)"] = read(group + "/pids.current"), read(group + "/pids.max")
            if "frozen 1" in read(group + "/cgroup.events"):
                found.append([id, True, f"its control group {os.path.basename(group)} is frozen"])
            counters = read(group + "/memory.events") + read(group + "/cpu.stat")
            for name in re.findall(r"(?m)^(oom_kill|high|nr_throttled) [1-9]", counters):
                found.append([id, False, f"since its start, {os.path.basename(group)} has {CGROUP_EVENTS[name]}"])
    for (id, name), (used, limit) in gauges.items():
        with suppress(ValueError):  # there is no limit
            if int(used) >= 0.9 * int(limit) > 0:
                found.append([id, int(used) >= int(limit), f"{int(used)} of {int(limit)} {name} are in use"])
    for name, kind, threshold in (("cpu", "some", 90), ("io", "full", 40), ("memory", "full", 10)):
        for share in re.findall(re.escape(kind) + r" avg10=(\d+)", read("/proc/pressure/" + name)):
            if int(share) >= threshold:
                found.append(["", False, f"{name} pressure: tasks were stalled for {share} % of the last 10 s"])
    return found


def find_holders(id: str, service: Any) -> Any:
    """Return (resource, False, text) for other processes that lock a service's files or keep its mount point busy."""
    paths = {os.path.realpath(name) for kind, name in list_needs(service) if kind == "file"}
    paths -= {os.path.dirname(path) for path in paths}
    mounts = tuple(os.path.realpath(each) + "/" for each in service["mounts"] if each in service["values"].values())
    found: Any = {}
    for process in sorted(read_marks().keys() - list_processes(service)):
        unit = os.path.basename(read(process + "/cgroup").strip()) or "no unit"
        holder = f"process {process[6:]} ({read(process + '/comm').strip()}, in {unit})"
        for link in [process + "/cwd", *glob(process + "/fd/*")]:
            with suppress(OSError):
                path = os.readlink(link)
                if (path + "/").startswith(mounts):
                    found.setdefault(unit, [id, False, f"{holder} uses {path}"])
                elif paths & {path, os.path.dirname(path)} and "lock:" in read(link.replace("/fd/", "/fdinfo/")):
                    found.setdefault(unit, [id, False, f"{holder} holds a lock on {path}"])
    return list(found.values())[:3]


def find_full() -> Any:
    """Return ("", whether it is a problem, text) for writable local file systems with little space or few inodes."""
    found, writable = [], re.findall(r"(?m)^\S+ (\S+) (?!efivarfs)\S+ rw", read("/proc/mounts"))
    table = run(["df", "-lk", "--output=used,avail,iused,iavail,target"])["output"]
    for *counts, path in re.findall(r"(?m)^ *(\d+) +(\d+) +(\d+) +(\d+) (/.*)", table):
        for unit, used, free in (("KiB", *counts[:2]), ("inodes", *counts[2:])):
            if path in writable and int(free) < 0.03 * int(used):
                text = f"the file system {path} is {'nearly ' * (free != '0')}full: {free} {unit} are free"
                found.append(["", free == "0" and path in ("/", "/run", "/tmp", "/var", "/var/log"), text])
    return found


def list_replaced(units: "list[str]") -> "list[tuple[str, str]]":
    """Return (unit, file name) for each deleted program or library that a process of one of the units executes."""
    found = set()
    for process, marks in read_marks().items():
        for unit in marks.intersection(units):
            for path in re.findall(r"(?m)^\S+ r-xp [^/\n]+(/.*) \(deleted\)$", read(process + "/maps")):
                # Compilers and loaders also execute temporary files, which nothing replaces.
                if os.path.isfile(path) or path.startswith(("/usr/", "/lib", "/opt/")):
                    found.add((unit, os.path.basename(path)))
    return sorted(found)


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
