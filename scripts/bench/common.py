"""Shared code of the benchmarks: builds the programs, runs clusters on this machine, and measures loads.

It needs only the standard library. A cluster keeps all its files in one directory, which is removed at the end.
"""

import argparse
import contextlib
import datetime
import json
import os
import platform
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# All loads on a cluster share their keys. The short name leaves 8 digits in a key of 16 bytes.
KEEP_KEYS = "--keep-keys=k"
READY_S = 30
# Servers that write nothing for this time are idle.
QUIET_S = 0.1
# With less free space on the disk, that is the likely reason for an error.
LITTLE_SPACE = 256 << 20
HERTZ = os.sysconf("SC_CLK_TCK")


class Refused(Exception):
    """An error that ends the benchmark, and possibly a hint."""

    def __init__(self, error, hint=None):
        super().__init__(error)
        self.hint = hint


# The error of an argument parser.
Unfit = argparse.ArgumentTypeError


class Parser(argparse.ArgumentParser):
    """Reports an invalid argument in one line."""

    def __init__(self, **options):
        super().__init__(formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False, **options)

    def error(self, message):
        raise Refused(message, f"{self.prog} --help lists the options")


def main(run):
    """Runs a benchmark and exits with its exit code. SIGTERM and SIGHUP also end the processes that it started."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, lambda *_: sys.exit(129))
    try:
        run()
    except Refused as refused:
        print(f"error: {refused}", file=sys.stderr)
        if refused.hint:
            print(f"\nhint: {refused.hint}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)


def say(text):
    print(text, file=sys.stderr, flush=True)


def size(text):
    """Bytes: `256`, `4k`, `4KiB` or `1MiB`."""
    found = re.fullmatch(r"([1-9]\d*)(?:([kmg])(?:ib)?)?", text, re.IGNORECASE)
    if not found:
        raise Unfit(f"invalid size `{text}`: expected bytes, such as 256, 4KiB or 1MiB")
    return int(found[1]) << {"k": 10, "m": 20, "g": 30}.get((found[2] or "").lower(), 0)


def number(text):
    """A count: `500`, `10k` or `1m`."""
    found = re.fullmatch(r"([1-9]\d*)([km]?)", text, re.IGNORECASE)
    if not found:
        raise Unfit(f"invalid number `{text}`: expected a positive number such as 500, 10k or 1m")
    return int(found[1]) * {"k": 1000, "m": 1_000_000}.get(found[2].lower(), 1)


def seconds(text):
    """A time: `500ms`, `3s` or `10m`."""
    found = re.fullmatch(r"(\d+(?:\.\d+)?)(ms|s|m)", text)
    if not found or float(found[1]) == 0:
        raise Unfit(f"invalid duration `{text}`: expected a duration such as 500ms, 3s or 10m")
    return float(found[1]) * {"ms": 0.001, "s": 1, "m": 60}[found[2]]


def listed(parse):
    """Returns a parser for lists with spaces or commas, for argparse."""

    def parse_list(text):
        parts = text.replace(",", " ").split()
        if not parts:
            raise Unfit("the list is empty")
        return [parse(part) for part in parts]

    return parse_list


def one_of(names):
    """Returns a parser for one of these names, for argparse."""

    def parse_name(text):
        if text not in names:
            raise Unfit(f"unknown part `{text}`: expected {', '.join(names)}")
        return text

    return parse_name


def bytes_in_words(count):
    for unit, shift in (("GiB", 30), ("MiB", 20), ("KiB", 10)):
        if count >= 1 << shift and count % (1 << shift) == 0:
            return f"{count >> shift} {unit}"
    return f"{count} B"


def programs(*names):
    """Builds the programs, unless RAFT_BIN names their directory. Returns the directory."""
    if named := os.environ.get("RAFT_BIN"):
        place = Path(named).resolve()
    else:
        if not shutil.which("cargo"):
            raise Refused("cargo is not installed", "install Rust, or name the directory of the programs with RAFT_BIN=DIR")
        built = subprocess.run([ROOT / "scripts/build-dist"], stdout=subprocess.PIPE, text=True)
        if built.returncode:
            raise Refused("could not build the programs")
        place = Path(built.stdout.strip())
    return programs_in(place, names)


def tool(bin_dir, name):
    """Returns chaos-ctl or an example. Unless RAFT_BIN is set, it builds the tool, and puts it beside the programs."""
    if not os.environ.get("RAFT_BIN"):
        target = (ROOT / os.environ.get("CARGO_TARGET_DIR", "target")).resolve()
        build = ["cargo", "build", "--release", "--locked", "--target-dir", str(target), "-p", "chaos-ctl", "-p", "raft-bench"]
        if subprocess.run([*build, "--bins", "--examples"], cwd=ROOT).returncode:
            raise Refused(f"could not build {name}")
        (bin_dir / name).parent.mkdir(exist_ok=True)
        shutil.copy(target / "release" / name, bin_dir / name)
    return programs_in(bin_dir, [name]) / name


def programs_in(place, names):
    """Returns the directory, if it contains these programs."""
    for name in names:
        if not os.access(place / name, os.X_OK):
            raise Refused(f"{place} does not contain the program {name}")
    return place


class Workplace:
    """A new directory that exists until the end of the `with` block."""

    def __init__(self, path):
        self.path = Path(path).absolute()

    def __enter__(self):
        try:
            self.path.mkdir(parents=True)
        except FileExistsError:
            hint = "choose a new directory with --dir, or remove this one if an interrupted benchmark has left it"
            raise Refused(f"{self.path} already exists", hint) from None
        except OSError as error:
            raise Refused(f"could not create {self.path}: {error.strerror}") from None
        return self.path

    def __exit__(self, *_):
        shutil.rmtree(self.path, ignore_errors=True)


def free_ports(count):
    """The first of `count` consecutive free ports, below the range that the system uses for connections."""
    step = 0
    while step < 500:
        first = 12_000 + (os.getpid() * 31 + step * count) % 8_000
        if all(is_free(port) for port in range(first, first + count)):
            return first
        step += 1
    raise Refused(f"could not find {count} consecutive free ports between 12000 and 20000")


def is_free(port):
    with socket.socket() as trial:
        trial.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            trial.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True


class Cluster:
    """Servers on this machine, and the client that loads them. The servers run until the end of the `with` block."""

    def __init__(self, place: Path, bin_dir: Path, nodes: int = 3, raft_options: str = "") -> None:
        self.place, self.bin, self.nodes = Path(place), Path(bin_dir), nodes
        self.raft_options = raft_options
        self.first_port = free_ports(3 * nodes)
        self.endpoints = ",".join(f"127.0.0.1:{self.port(id, 1)}" for id in self.ids())
        self.servers = {}
        self.client_options: list[str] = []
        self.server_options: list[str] = []

    system = "raft"

    def ids(self):
        return range(1, self.nodes + 1)

    def port(self, id, which):
        return self.first_port + 3 * (id - 1) + which

    def __enter__(self):
        self.place.mkdir(parents=True)
        self.configure(self.raft_options)
        for id in self.ids():
            self.start(id)
        return self

    def __exit__(self, _kind, error, _traceback):
        self.kill()
        if isinstance(error, Refused) and (free := shutil.disk_usage(self.place).free) < LITTLE_SPACE:
            error.hint = f"the disk has only {free >> 20} MiB left; choose another one with --dir"
        shutil.rmtree(self.place, ignore_errors=True)

    def configure(self, raft_options: str) -> None:
        """Writes the cluster file, which servers read when they start."""
        lines = ["version: 1", "cluster: {name: bench}", 'storage: {dir: "n{id}"}']
        if raft_options:
            lines.append(f"raft: {raft_options}")
        lines.append("nodes:")
        for id in self.ids():
            peer, client, http = (f"127.0.0.1:{self.port(id, which)}" for which in range(3))
            lines.append(f"  - {{id: {id}, peer: {peer}, client: {client}, http: {http}}}")
        (self.place / "cluster.yaml").write_text("\n".join(lines) + "\n")

    def command(self, id):
        return [str(self.bin / "raft-server"), "--id", str(id), *self.server_options, "--config", "cluster.yaml"]

    def log(self, id):
        return self.place / f"n{id}.log"

    def start(self, id):
        with open(self.log(id), "ab") as log:
            self.servers[id] = subprocess.Popen(
                self.command(id), cwd=self.place, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def kill(self, ids=None):
        for id in list(self.servers) if ids is None else ids:
            server = self.servers.pop(id)
            server.kill()
            server.wait()

    def stop(self):
        for server in self.servers.values():
            server.terminate()
        for server in self.servers.values():
            server.wait()
        self.servers = {}

    def has_ended(self, id):
        words = self.log(id).read_text(errors="replace").strip().splitlines()[-3:]
        return Refused(f"server {id} of {self.system} has exited; its last output: {' / '.join(words)}")

    def each(self, look):
        """Calls `look` with the process id of each server, and returns the results."""
        seen = []
        for id, server in self.servers.items():
            try:
                seen.append(look(server.pid))
            except OSError:
                raise self.has_ended(id) from None
        self.require_running()
        return seen

    def require_running(self) -> None:
        for id, server in self.servers.items():
            if server.poll() is not None:
                raise self.has_ended(id)

    def cpu_s(self):
        """CPU time that the servers have used."""

        def ticks(pid):
            # The name of the program, before the last ")", may contain spaces.
            fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            return int(fields[11]) + int(fields[12])

        return sum(self.each(ticks)) / HERTZ

    def thread_cpu_s(self) -> dict[str, float]:
        """CPU time that each thread of the servers has used, except the threads for connections, whose number can grow."""
        threads = [thread for found in self.each(lambda pid: [*Path(f"/proc/{pid}/task").iterdir()]) for thread in found]
        threads = [thread for thread in threads if read(thread / "comm") != "connections\n"]
        return {thread.name: int(read(thread / "schedstat").partition(" ")[0] or 0) / 1e9 for thread in threads}

    def memory(self, field="VmRSS"):
        """Memory of the server that uses most, in bytes."""

        def kib(pid):
            text = Path(f"/proc/{pid}/status").read_text()
            return int(re.search(rf"^{field}:\s*(\d+) kB", text, re.MULTILINE)[1])

        return max(self.each(kib)) << 10

    def forget_peaks(self):
        """Resets VmHWM, the peak memory of each server."""

        def forget(pid):
            Path(f"/proc/{pid}/clear_refs").write_text("5")

        self.each(forget)

    def settle(self):
        """Waits until the servers have stopped writing to the disk, for example a snapshot or a spare."""

        def written():
            return self.each(lambda pid: re.findall(r"^write_bytes: (\d+)", read(f"/proc/{pid}/io"), re.MULTILINE))

        end, before = time.monotonic() + READY_S, None
        while (now := written()) != before and time.monotonic() < end:
            before = now
            time.sleep(QUIET_S)

    def bench(self, *options):
        """Runs the load generator, and returns its report. The report counts failed and unknown operations."""
        with self.start_bench(*options) as bench:
            return self.report_of(bench)

    @contextlib.contextmanager
    def start_bench(self, *options):
        """Runs the load generator, at most until the end of the `with` block."""
        command = [str(self.bin / "raft-client"), "--endpoints", self.endpoints, *self.client_options, "bench", "--json"]
        command += ["--system", self.system, "--wait", f"{READY_S}s", KEEP_KEYS]
        if "--out" not in options:
            command.append("--no-files")
        command += [str(option) for option in options]
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RAFT_")}
        with subprocess.Popen(
            command, cwd=self.place, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as bench:
            try:
                yield bench
            finally:
                bench.kill()

    def report_of(self, bench):
        """Waits for the end of the load generator, and returns its report."""
        output, errors = bench.communicate()
        if bench.returncode not in (0, 4, 130):
            self.require_running()
            words = " / ".join(errors.strip().splitlines()[-3:])
            if words.startswith("{") and "\n" not in errors.strip():
                words = json.loads(words).get("message", words)
            raise Refused(f"raft-client bench failed on {self.system} (exit code {bench.returncode}): {words}")
        return json.loads(output)


class Etcd(Cluster):
    """A cluster of etcd with its default settings, but with space for the old versions of the keys from all rounds."""

    system = "etcd"

    def __init__(self, place, bin_dir, etcd, nodes=3):
        super().__init__(place, bin_dir, nodes)
        self.etcd = etcd

    def configure(self, _):
        pass

    def command(self, id):
        peer, client = (f"http://127.0.0.1:{self.port(id, which)}" for which in range(2))
        everyone = ",".join(f"n{other}=http://127.0.0.1:{self.port(other, 0)}" for other in self.ids())
        return [
            *(str(self.etcd), "--name", f"n{id}", "--data-dir", f"n{id}", "--log-level", "error"),
            *("--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer),
            *("--listen-client-urls", client, "--advertise-client-urls", client),
            *("--initial-cluster", everyone, "--initial-cluster-state", "new"),
            *("--quota-backend-bytes", str(8 << 30)),
            *self.server_options,
        ]


def measure(cluster, options, warm_s, measured_s):
    """Runs a load after a warm-up with the same load, and returns its figures in the units of the tables."""
    if warm_s:
        cluster.bench(*options, "-z", f"{warm_s}s", "-w", "0s")
    cluster.forget_peaks()
    before, threads_before = cluster.cpu_s(), cluster.thread_cpu_s()
    report = cluster.bench(*options, "-z", f"{measured_s}s", "-w", "0s", "--seed", 1)
    servers_s = cluster.cpu_s() - before
    busiest_s = max(used - threads_before.get(thread, 0) for thread, used in cluster.thread_cpu_s().items())
    done = max(report["ok"], 1)
    return {
        "per_s": report["ops_per_s"],
        "p50_ms": (report["latency_us"]["p50"] or 0) / 1000,
        "p99_ms": (report["latency_us"]["p99"] or 0) / 1000,
        # CPU seconds per 1000 operations, which are milliseconds per operation.
        "servers_cpu_s": servers_s * 1000 / done,
        "busiest_thread_us": busiest_s * 1e6 / done,
        "client_cpu_s": report["cpu"]["client_us"] / 1e6 * 1000 / done,
        "peak_mib": cluster.memory("VmHWM") / (1 << 20),
        "not_done": report["failed"] + report["unknown"],
    }


def floor(bin_dir, place):
    """Measures the disk and the loopback interface now."""
    place = Path(place)
    place.mkdir(parents=True, exist_ok=True)
    command = [str(bin_dir / "raft-server"), "disk-probe", str(place), "--json"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise Refused(f"raft-server disk-probe failed: {done.stderr.strip()}")
    return {name: value for name, value in json.loads(done.stdout).items() if name != "dir"}


def machine(place):
    """Describes this machine."""
    cpu = re.search(r"^model name\s*: (.*)$", read("/proc/cpuinfo"), re.MULTILINE)
    memory = re.search(r"^MemTotal:\s*(\d+)", read("/proc/meminfo"), re.MULTILINE)
    return {
        "cores": len(os.sched_getaffinity(0)),
        "cpu": cpu[1] if cpu else platform.machine(),
        "memory_gib": round(int(memory[1]) / (1 << 20)) if memory else 0,
        "kernel": platform.release(),
        "filesystem": filesystem(place),
    }


def filesystem(place):
    """The type of the file system that contains a path."""
    path = Path(place).resolve()
    best = ("", "unknown")
    for line in read("/proc/self/mounts").splitlines():
        _, point, kind = line.split(" ")[:3]
        point = point.replace("\\040", " ")
        if (path == Path(point) or Path(point) in path.parents) and len(best[0]) <= len(point):
            best = (point, kind)
    return best[1]


def read(path):
    try:
        return Path(path).read_text()
    except OSError:
        return ""


def load():
    return read("/proc/loadavg").split(" ")[0]


def commit():
    """The checked-out commit, with a star if files have changed."""

    def git(*arguments):
        done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True)
        return done.stdout.strip() if done.returncode == 0 else ""

    changed = git("status", "--porcelain", "--untracked-files=no")
    return (git("rev-parse", "--short", "HEAD") or "unknown") + ("*" if changed else "")


def today():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%d %H:%M UTC")


def wait_until(what, condition, limit_s):
    """Waits until the condition is true, at most `limit_s` seconds."""
    end = time.monotonic() + limit_s
    while not (found := condition()):
        if end < time.monotonic():
            raise Refused(f"timeout after {limit_s:g} s while waiting for {what}")
        time.sleep(0.005)
    return found


class Spread:
    """The median, minimum and maximum of some figures."""

    def __init__(self, values):
        self.median, self.least, self.most = statistics.median(values), min(values), max(values)
        self.count = len(values)

    def __str__(self):
        shown = figure(self.median)
        if self.count > 1:
            shown += f" ({figure(self.least)}–{figure(self.most)})"
        return shown


def figure(value):
    """Formats a number with three significant digits, and with spaces between thousands."""
    if value >= 99.95:
        return f"{value:,.0f}".replace(",", " ")
    digits = 1 if value >= 9.995 else 2 if value >= 0.9995 else 3 if value >= 0.09995 else 4
    return f"{value:.{digits}f}"
