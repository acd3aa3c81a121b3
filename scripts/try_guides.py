#!/usr/bin/env python3
"""Follows the guides for operators under systemd, with the Debian package that scripts/package has written.

The script takes its commands from docs/guides, and runs them on four machines in namespaces. A load writes meanwhile. After each
procedure, all machines lose their processes and boot again. Every node must then run as a service, and have all acknowledged writes.

The script needs root, and Debian 12 with the packages systemd, dbus and iproute2. It downloads Debian's packages of etcd, and installs
nothing on this machine.

Exit codes: 0 all procedures passed; 1 a procedure failed, or a write was lost; 2 wrong usage.
"""

import argparse
import os
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path

from guides.machines import Failure, Lan, Machine
from guides.site import Site, download_etcd
from guides.with_cluster_file import Cluster
from guides.with_etcd import Etcd


def follow(site: Site, only: str | None) -> None:
    installations: dict[str, Cluster | Etcd] = {"cluster-file": Cluster(site), "etcd": Etcd(site)}
    for name, installation in installations.items():
        if only not in (None, name):
            continue
        for procedure in installation.procedures():
            print(procedure.__doc__, flush=True)
            procedure()
            installation.check()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("package", type=Path, help="the file raft-server_*.deb")
    parser.add_argument("--only", choices=["cluster-file", "etcd"], help="only the procedures for nodes with these settings")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("the script needs root")
    if not options.package.is_file():
        parser.error(f"{options.package} is no file; scripts/package writes the package")
    if not Path("/usr/lib/systemd/systemd").exists() or not shutil.which("ip", path="/usr/sbin:/usr/bin"):
        parser.error("install the packages systemd, dbus and iproute2")

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.umask(0o022)
    began = time.monotonic()
    with ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-guides-")))
        (work / "share").mkdir()
        shutil.copy(options.package, work / "share/raft-server_new.deb")
        lan = stack.enter_context(closing(Lan()))
        machines = [stack.enter_context(closing(Machine(number, lan, work))) for number in range(1, 5)]
        site = Site(lan, machines, work)
        try:
            download_etcd(work)
            follow(site, options.only)
        except Failure as failure:
            print(f"{site.diagnose()}error: {failure}", file=sys.stderr)
            return 1
    print(f"all procedures passed, in {time.monotonic() - began:.0f} s")
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
