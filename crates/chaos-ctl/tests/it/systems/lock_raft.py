"""A gRPC server for tests. The node that holds a file lock is the leader, and acknowledges every entry."""

import fcntl
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]

sys.path.insert(0, os.environ["HERE"])
messages, services = grpc.protos_and_services("lock_raft.proto")
ADDRESS = f"{os.environ['HOST']}:{os.environ['PORT']}"
LOCK = Path(os.environ["DIR"]).parent / "leader"


class Node:
    def Who(self, _request: Any, _context: Any) -> Any:
        return messages.Leader(address=LOCK.read_text())

    def Submit(self, request: Any, _context: Any) -> Any:
        leader = LOCK.read_text()
        return messages.Submitted(accepted=leader == ADDRESS and bool(request.command), hint=messages.Leader(address=leader))


lock = LOCK.open("a")
server = grpc.server(ThreadPoolExecutor(4))
services.add_NodeServicer_to_server(Node(), server)
server.add_insecure_port(ADDRESS)
server.start()
fcntl.flock(lock, fcntl.LOCK_EX)
time.sleep(0.5)
LOCK.write_text(ADDRESS)
server.wait_for_termination()
