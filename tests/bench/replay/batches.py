"""Batches of JSON events, compressed as Apache Kafka's Java producer compresses them. The codecs are the libraries that Jackdaw needs, too."""

import ctypes
import dataclasses
import functools
import json
import random
import struct
from collections.abc import Callable

from kafka_wire import batch, record

LZ4_HEAD = bytes.fromhex("04224d18604082")  # Independent blocks of 64 KiB; no content size, and no checksum of the data.
LZ4_BLOCK_BYTES = 1 << 16
LZ4_STORED = 1 << 31  # In the size of a block that is not compressed.
ZSTD_FLUSH, ZSTD_END = 1, 2


class ZstdBuffer(ctypes.Structure):
    _fields_ = (("data", ctypes.c_void_p), ("size", ctypes.c_size_t), ("at", ctypes.c_size_t))


def lz4(data: bytes) -> bytes:
    assert len(data) <= LZ4_BLOCK_BYTES
    out = ctypes.create_string_buffer(len(data))
    size = ctypes.CDLL("liblz4.so.1").LZ4_compress_default(data, out, len(data), len(data) - 1)
    block = struct.pack("<I", size) + out.raw[:size] if size > 0 else struct.pack("<I", LZ4_STORED | len(data)) + data
    return LZ4_HEAD + block + bytes(4)


def zstd(data: bytes) -> bytes:
    """A stream that is flushed and then ended. So the frame has no content size, and asks the decoder for a window of 2 MiB."""
    library = ctypes.CDLL("libzstd.so.1")
    library.ZSTD_createCCtx.restype = ctypes.c_void_p
    library.ZSTD_compressStream2.restype = ctypes.c_size_t
    plain, packed = ctypes.create_string_buffer(data), ctypes.create_string_buffer(2 * len(data) + 1024)
    source, target = ZstdBuffer(ctypes.addressof(plain), len(data), 0), ZstdBuffer(ctypes.addressof(packed), len(packed), 0)
    context = ctypes.c_void_p(library.ZSTD_createCCtx())
    left = [library.ZSTD_compressStream2(context, ctypes.byref(target), ctypes.byref(source), step) for step in (ZSTD_FLUSH, ZSTD_END)]
    library.ZSTD_freeCCtx(context)
    assert left == [0, 0] and source.at == len(data), "zstd has failed"
    return packed.raw[:target.at]


@dataclasses.dataclass(frozen=True)
class Load:
    codec: int  # In the attributes of a batch.
    compress: Callable[[bytes], bytes]
    count: int  # Of the records in a batch. 70 events fill the default batch.size of 16 KiB.


LOADS = {"lz4": Load(3, lz4, 70), "zstd": Load(4, zstd, 70), "uncompressed": Load(0, bytes, 70), "small-batches": Load(3, lz4, 3)}


def event(r: random.Random, delta: int) -> bytes:
    """The key and the value have about 200 bytes."""
    customer = f"customer-{r.randrange(10**6)}"
    value = {"id": f"{r.getrandbits(96):024x}", "customer": customer, "event": r.choice(("viewed", "added", "paid", "left")),
             "article": r.randrange(10**5), "cents": r.randrange(10**4), "page": f"/shop/category/{r.randrange(200)}",
             "agent": r.choice(("firefox", "safari", "android")), "at": 1790000000000 + r.randrange(10**6)}
    return record(json.dumps(value).encode(), delta, customer.encode())


@functools.cache
def build(load: Load, partition: int, connection: int) -> bytes:
    """The same arguments give the same events in each run."""
    r = random.Random(f"{partition} {connection}")
    records = b"".join(event(r, delta) for delta in range(load.count))
    return batch((), count=load.count, records=load.compress(records), attributes=load.codec)
