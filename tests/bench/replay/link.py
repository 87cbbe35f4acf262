"""A connection to a broker that never blocks. With TLS, it works on memory, so that one system call carries many TLS records."""

import collections
import contextlib
import select
import socket
import ssl
import struct
from collections.abc import Iterator

from kafka_wire import octets, string

HOST = "127.0.0.1"
CONNECT_TIMEOUT_S = 60
TLS_RECORD_BYTES = 1 << 14
SIZE = struct.Struct(">i")
ENCRYPTED = memoryview(bytearray(1 << 18))
CLOSED = "the broker has closed the connection"


def frame(api: int, version: int, body: bytes) -> bytes:
    return octets(struct.pack(">hhi", api, version, 1) + string("capacity") + body)


class Link:
    def __init__(self, poll: select.epoll, port: int, context: ssl.SSLContext | None, room_bytes: int) -> None:
        self.poll = poll
        self.socket = socket.create_connection((HOST, port), CONNECT_TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.room = bytearray(room_bytes)  # For all responses that may be outstanding.
        self.view = memoryview(self.room)
        self.filled = 0
        self.unsent = collections.deque[memoryview]()
        self.is_blocked = False
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname=HOST) if context else None
        if self.tls:
            self.shake_hands()
        self.socket.setblocking(False)
        poll.register(self.socket, select.EPOLLIN)

    def shake_hands(self) -> None:
        while True:
            try:
                self.tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                self.socket.sendall(self.outgoing.read())
            if not (data := self.socket.recv(TLS_RECORD_BYTES)):
                raise ConnectionError(f"{CLOSED} during the handshake")
            self.incoming.write(data)
        self.socket.sendall(self.outgoing.read())

    def send(self, request: bytes) -> None:
        rest = memoryview(request)
        if self.tls:
            while rest:
                rest = rest[self.tls.write(rest):]
            rest = memoryview(self.outgoing.read())
        self.unsent.append(rest)
        if not self.is_blocked:
            self.flush()

    def flush(self) -> None:
        while self.unsent:
            try:
                count = self.socket.send(self.unsent[0])
            except BlockingIOError:
                break
            if count < len(self.unsent[0]):
                self.unsent[0] = self.unsent[0][count:]
                break
            self.unsent.popleft()
        if self.is_blocked != bool(self.unsent):
            self.is_blocked = not self.is_blocked
            self.poll.modify(self.socket, select.EPOLLIN | select.EPOLLOUT * self.is_blocked)

    def decrypt(self, data: memoryview) -> None:
        self.incoming.write(data)
        with contextlib.suppress(ssl.SSLWantReadError):  # OpenSSL keeps an incomplete record.
            while self.incoming.pending:
                if not (count := self.tls.read(TLS_RECORD_BYTES, self.view[self.filled:])):
                    raise ConnectionError(CLOSED)
                self.filled += count

    def responses(self) -> Iterator[int]:
        """Reads once. Yields the position in the room of each complete response, after its size."""
        try:
            count = self.socket.recv_into(ENCRYPTED if self.tls else self.view[self.filled:])
        except BlockingIOError:
            return
        if not count:
            raise ConnectionError(CLOSED)
        if self.tls:
            self.decrypt(ENCRYPTED[:count])
        else:
            self.filled += count

        at = 0
        while at + SIZE.size <= self.filled:
            size, = SIZE.unpack_from(self.room, at)
            if not 0 < size <= len(self.room) - SIZE.size:
                raise RuntimeError(f"a response claims to have {size} bytes")
            if at + SIZE.size + size > self.filled:
                break
            yield at + SIZE.size
            at += SIZE.size + size
        if 0 < at < self.filled:
            self.room[:self.filled - at] = self.room[at:self.filled]
        self.filled -= at
