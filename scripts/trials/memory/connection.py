"""A gRPC connection that discards responses, and that can read slowly or not at all.

The libraries for gRPC assemble every response, and hide the flow control. So this module uses HTTP/2 directly.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass, field
from enum import Enum
from urllib.parse import unquote

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection
from h2.exceptions import ProtocolError
from h2.settings import SettingCodes

HOST = "127.0.0.1"
OK = "ok"
CLOSED = "connection closed"
NO_SPACE = "etcdserver: mvcc: database space exceeded"
# The outcomes with this prefix are INVALID_ARGUMENT and UNIMPLEMENTED. They mean that a request has tested nothing.
INVALID = "invalid request: "

WINDOW_BYTES = 1 << 30
FIRST_WINDOW_BYTES = 65535
PREFIX_BYTES = 5
HEAD_BYTES = 64
SLOW_BYTES_PER_S = 2 << 20


class Reading(Enum):
    """How a client reads its responses."""

    FAST = "at full speed"
    SLOW = "slowly"
    NO_WINDOW = "nothing, with a closed window"
    NO_SOCKET = "nothing, with a full socket"


@dataclass
class Call:
    """An open call. Its outcome is `OK`, or the text of an error."""

    stream: int
    outcome: asyncio.Future[str] = field(default_factory=asyncio.Future)
    # The first bytes of the first response, which contain its header.
    head: bytes = b""


class Connection(asyncio.Protocol):
    """One connection to a node. No method fails: the calls of a closed connection have the outcome `CLOSED`."""

    def __init__(self, reading: Reading, outcomes: Counter[str]) -> None:
        self.reading = reading
        self.outcomes = outcomes
        checks = ("validate_outbound_headers", "normalize_outbound_headers", "validate_inbound_headers", "normalize_inbound_headers")
        config = H2Configuration()
        for check in checks:
            setattr(config, check, False)
        self.http = H2Connection(config)
        self.transport: asyncio.Transport | None = None
        self.calls: dict[int, Call] = {}
        self.greeted = asyncio.Event()
        self.may_send = asyncio.Event()

    async def connect(self, port: int) -> None:
        try:
            await asyncio.get_running_loop().create_connection(lambda: self, HOST, port)
        except OSError:
            return
        await self.greeted.wait()

    def is_open(self) -> bool:
        return self.transport is not None

    def close(self) -> None:
        if self.transport:
            self.transport.abort()
        self.transport = None
        self.greeted.set()
        self.may_send.set()
        for call in self.calls.values():
            if not call.outcome.done():
                call.outcome.set_result(CLOSED)
        self.calls.clear()

    async def begin(self, method: str, *requests: bytes, stays_open: bool = False) -> Call:
        """Opens a call and sends its requests. With `stays_open`, the node must expect more requests."""
        call = Call(self.http.get_next_available_stream_id())
        if not self.is_open():
            self.outcomes[CLOSED] += 1
            call.outcome.set_result(CLOSED)
            return call
        self.calls[call.stream] = call
        self.outcomes["calls"] += 1
        headers = [(":method", "POST"), (":scheme", "http"), (":authority", HOST), (":path", method), ("content-type", "application/grpc")]
        body = memoryview(b"".join(part for it in requests for part in (len(it).to_bytes(PREFIX_BYTES, "big"), it)))
        try:
            self.http.send_headers(call.stream, headers)
            while body and not call.outcome.done():
                size = min(len(body), self.http.local_flow_control_window(call.stream), self.http.max_outbound_frame_size)
                if size <= 0:
                    self.flush()
                    self.may_send.clear()
                    await self.may_send.wait()
                    continue
                self.http.send_data(call.stream, bytes(body[:size]), end_stream=size == len(body) and not stays_open)
                body = body[size:]
        except ProtocolError:
            self.end(call.stream, "stream refused")
        self.flush()
        return call

    async def call(self, method: str, request: bytes) -> str:
        """Makes a call, and returns its outcome."""
        return await (await self.begin(method, request)).outcome

    def flush(self) -> None:
        if self.transport and not self.transport.is_closing():
            self.transport.write(self.http.data_to_send())

    def end(self, stream: int, outcome: str) -> None:
        if (call := self.calls.pop(stream, None)) and not call.outcome.done():
            self.outcomes[outcome] += 1
            call.outcome.set_result(outcome)
        self.may_send.set()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport
        self.http.initiate_connection()
        window = 0 if self.reading is Reading.NO_WINDOW else WINDOW_BYTES
        self.http.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: window, SettingCodes.MAX_FRAME_SIZE: 1 << 18})
        self.http.increment_flow_control_window(WINDOW_BYTES - FIRST_WINDOW_BYTES)
        self.flush()

    def connection_lost(self, exc: Exception | None) -> None:
        self.close()

    def data_received(self, data: bytes) -> None:
        try:
            for event in self.http.receive_data(data):
                self.on_event(event)
        except ProtocolError as error:
            self.outcomes[f"HTTP/2: {type(error).__name__}"] += 1
            self.close()
        self.flush()
        if self.transport and self.greeted.is_set() and self.reading in (Reading.SLOW, Reading.NO_SOCKET):
            self.transport.pause_reading()
            if self.reading is Reading.SLOW:
                asyncio.get_running_loop().call_later(len(data) / SLOW_BYTES_PER_S, self.transport.resume_reading)

    def on_event(self, event: events.Event) -> None:
        match event:
            case events.DataReceived():
                if (call := self.calls.get(event.stream_id)) and not call.head:
                    call.head = event.data[PREFIX_BYTES : PREFIX_BYTES + HEAD_BYTES]
                self.outcomes["bytes read"] += len(event.data)
                self.http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            case events.ResponseReceived() | events.TrailersReceived() if event.stream_ended:
                self.end(event.stream_id, outcome_of(dict(event.headers)))
            case events.StreamReset():
                self.end(event.stream_id, "stream reset")
            case events.WindowUpdated():
                self.may_send.set()
            case events.SettingsAcknowledged():
                self.greeted.set()
            case events.ConnectionTerminated():
                self.close()


def outcome_of(trailers: dict[bytes, bytes]) -> str:
    code = trailers.get(b"grpc-status", b"none").decode()
    if code == "0":
        return OK
    text = unquote(trailers.get(b"grpc-message", b"")) or f"status {code}"
    return INVALID + text if code in ("3", "12") else text
