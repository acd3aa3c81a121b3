"""A store for the tests of `bench --client`: a file for each key, and a file for the list.

Usage: bench_client.py DIRECTORY [BEHAVIOUR...]
"""

import fcntl
import json
import os
import sys
import time
from pathlib import Path
from typing import Any

STORE = Path(sys.argv[1])
BEHAVIOUR = sys.argv[2:]
LIST = STORE / "list"


def execute(op: str, key: str = "", value: str = "", expected: str = "") -> dict[str, Any]:
    """Runs an operation. The behaviours `lose`, `repeat` and `damage` affect write 3 of worker 0."""
    is_affected = value.split("-")[1:2] == ["0"] and int(value.split("-")[2]) == 3
    held = (STORE / key).read_text() if (STORE / key).is_file() else None
    if "refuse" in BEHAVIOUR or ("unreadable" in BEHAVIOUR and op == "get" and held):
        return {"result": "fail", "error": "not the leader"}
    if op == "get":
        return {"value": None if "empty" in BEHAVIOUR else held}
    if op == "list":
        return {"values": ["probe-1", *(LIST.read_text().split() if LIST.exists() else [])]}
    if op == "cas" and held != expected:
        return {"swapped": False}
    if is_affected and "lose" in BEHAVIOUR:
        return {}
    if op == "delete":
        if "keep" not in BEHAVIOUR:
            (STORE / key).unlink(missing_ok=True)
    elif op == "append":
        with LIST.open("a") as file:
            file.write(f"{value}\n" * (2 if is_affected and "repeat" in BEHAVIOUR else 1))
    else:
        (STORE / key).write_text("other" if is_affected and "damage" in BEHAVIOUR else value)
    return {"swapped": True}


for earlier, line in enumerate(sys.stdin):
    request = json.loads(line)
    number = request.pop("id")
    if request["op"] == "put" and "hang" in BEHAVIOUR and earlier:  # The first request is a probe.
        print(os.getpid(), file=sys.stderr, flush=True)
        time.sleep(100)
    if request["op"] in ("get", "list") and "write-only" in BEHAVIOUR:
        sys.exit("no such operation")
    if "break" in BEHAVIOUR and earlier:
        BEHAVIOUR.append("refuse")
    if "slow" in BEHAVIOUR:
        time.sleep(0.01)
    if request["op"] == "put" and "crash" in BEHAVIOUR:
        raise ConnectionRefusedError("the node is down")
    with (STORE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        answer = {"id": number, "result": "ok", **execute(**request)}
    print(json.dumps(answer), flush=True)
