"""A node for Maelstrom's workload lin-kv. The first node has all keys, and the others forward their requests to it."""

import json
import sys

keys: dict[int, int] = {}
me = first = ""
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        me, first = body["node_id"], body["node_ids"][0]
    elif me != first:
        print(json.dumps({**message, "dest": first}), flush=True)
        continue
    elif body["type"] == "write":
        keys[int(body["key"])] = int(body["value"])
    elif body["key"] not in keys:
        reply.update(type="error", code=20)
    elif body["type"] == "read":
        reply.update(value=keys[body["key"]])
    elif keys[body["key"]] == body["from"]:
        keys[body["key"]] = int(body["to"])
    else:
        reply.update(type="error", code=22)
    print(json.dumps({"src": me, "dest": message["src"], "body": reply}), flush=True)
