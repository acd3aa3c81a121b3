"""Client for one member of a MongoDB replica set. With the argument `initiate`, it creates the set instead."""

import json
import os
import sys
from typing import Any

from pymongo import MongoClient, WriteConcern
from pymongo.errors import OperationFailure, PyMongoError, ServerSelectionTimeoutError
from pymongo.read_concern import ReadConcern

Document = dict[str, Any]

PRIMARY, SECONDARY = 1, 2
ALREADY_INITIALIZED = 23
NOT_WRITABLE_PRIMARY = 10107


def connect(timeout_ms: int) -> MongoClient[Document]:
    """The library must not retry writes, or choose another member."""
    return MongoClient(
        os.environ["HOST"],
        int(os.environ["CLIENT"]),
        directConnection=True,
        retryWrites=False,
        retryReads=False,
        serverSelectionTimeoutMS=1000,
        connectTimeoutMS=1000,
        socketTimeoutMS=timeout_ms,
    )


def initiate() -> None:
    members = [{"_id": index, "host": host} for index, host in enumerate(os.environ["MEMBERS"].split(","))]
    election_ms = int(os.environ["ELECTION_MS"])
    settings = {"electionTimeoutMillis": election_ms, "heartbeatIntervalMillis": election_ms // 5}
    try:
        connect(20_000).admin.command("replSetInitiate", {"_id": "lab", "members": members, "settings": settings})
    except OperationFailure as error:
        if error.code != ALREADY_INITIALIZED:
            raise


def status(server: MongoClient[Document]) -> Document:
    member = server.admin.command("replSetGetStatus")
    if member["myState"] not in (PRIMARY, SECONDARY):
        return {"result": "fail", "error": f"the member is in state {member['myState']}"}
    position = member["optimes"]["appliedOpTime"]["ts"]
    return {"leader": member["myState"] == PRIMARY, "term": member["term"], "applied": position.time << 32 | position.inc}


def execute(server: MongoClient[Document], request: Document) -> Document:
    if request["op"] == "status":
        return status(server)
    copies = os.environ["W"]
    concern = WriteConcern(w=int(copies) if copies.isdigit() else copies, j=True, wtimeout=2000)
    pairs = server.lab.get_collection("pairs", write_concern=concern, read_concern=ReadConcern("linearizable"))
    if request["op"] == "get":
        pair = pairs.find_one({"_id": request["key"]}, max_time_ms=2000)
        return {"value": pair and pair["value"]}
    pairs.replace_one({"_id": request["key"]}, {"value": request["value"]}, upsert=True)
    return {}


def is_rejection(error: PyMongoError) -> bool:
    """A write concern error can have the same code as a rejection, but its command has succeeded."""
    details = getattr(error, "details", None)
    is_follower = isinstance(details, dict) and details.get("code") == NOT_WRITABLE_PRIMARY and details.get("ok") == 0
    return is_follower or isinstance(error, ServerSelectionTimeoutError)


def serve() -> None:
    server = connect(3000)
    for request in map(json.loads, sys.stdin):
        try:
            response = {"result": "ok", **execute(server, request)}
        except PyMongoError as error:
            response = {"result": "fail" if is_rejection(error) else "unknown", "error": str(error)[:200]}
        print(json.dumps({"id": request["id"], **response}), flush=True)


if sys.argv[1:] == ["initiate"]:
    initiate()
else:
    serve()
