"""Client for a server that takes the requests as they are."""

import json
import os
import socket
import sys

ADDRESS = os.environ["HOST"], int(os.environ["CLIENT"])

server = None
for line in sys.stdin:
    try:
        server = server or socket.create_connection(ADDRESS, timeout=2).makefile("rw")
        print(line, end="", file=server, flush=True)
        answer = json.loads(server.readline())
    except (OSError, ValueError) as error:
        # Without a connection, the request was not sent.
        answer = {"result": "unknown" if server else "fail", "error": repr(error)}
        server = None
    print(json.dumps({"id": json.loads(line)["id"], **answer}), flush=True)
