"""Answers each request of chaos-ctl with one line of JSON. Replace `put` and `get` by calls to your system.

Give each call a timeout, and never let a library repeat a write. Write logs to standard error.
"""

import json
import os
import socket
import sys
from collections.abc import Callable

ADDRESS = (os.environ["HOST"], int(os.environ["CLIENT"]))


def call(*words: str) -> object:
    with socket.create_connection(ADDRESS, timeout=2) as connection, connection.makefile() as answers:
        connection.sendall(json.dumps(words).encode() + b"\n")
        return json.loads(answers.readline())


def put(key: str, value: str) -> dict[str, object]:
    call("put", key, value)
    return {}


def get(key: str) -> dict[str, object]:
    return {"value": call("get", key)}  # None if the key does not exist.


# Further operations, for `operations` in the system file:
#   cas(key, expected, value)  returns {"swapped": True or False}
#   delete(key)                returns {}
#   status()                   returns {"leader": True or False}, optionally with "term", "applied" and "hash"
#   append(value)              returns {}
#   list()                     returns {"values": [the values that this node has applied, in order]}
OPERATIONS: dict[str, Callable[..., dict[str, object]]] = {"put": put, "get": get}

for line in sys.stdin:
    request = json.loads(line)
    number, operation = request.pop("id"), OPERATIONS[request.pop("op")]
    try:
        answer = {"result": "ok", **operation(**request)}
    except ConnectionRefusedError as error:  # Answer `fail` only if the request can never take effect.
        answer = {"result": "fail", "error": repr(error)}
    except (OSError, ValueError) as error:  # After a timeout or a broken connection, a write may have been done.
        answer = {"result": "unknown", "error": repr(error)}
    print(json.dumps({"id": number, **answer}), flush=True)
