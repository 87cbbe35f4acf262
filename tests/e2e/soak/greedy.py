"""greedy.py NAME AUTHORITY PORT... -- a user with a quota produces to each broker as fast as that allows. It prints the events of rates.py.

It ignores throttle_time_ms, so the brokers themselves must hold it back."""

from __future__ import annotations

import itertools
import json
import os
import ssl
import sys
import threading
import time

sys.path.insert(1, f"{sys.path[0]}/../support")
import kafka_wire as wire
import secure
from rates import LIMITED, LIMITED_USER, RECORD_BYTES
from sites import PASSWORD

NAME, TLS, PORTS = sys.argv[1], ssl.create_default_context(cafile=sys.argv[2]), [int(word) for word in sys.argv[3:]]
TLS.verify_flags &= ~ssl.VERIFY_X509_STRICT
PAUSE_S = 1  # After a failure, and while the broker leads no partition.


def produce(client: secure.Client, partition: int) -> tuple[int, int]:
    """The error and throttle_time_ms."""
    client.send_produce(LIMITED, partition, wire.batch([b"q" * RECORD_BYTES]), timeout_ms=10000)
    r = client.receive()
    topics = r.array(lambda: (r.string(), r.array(lambda: (r.take("ihqqq")[1], r.array(lambda: (r.take("i"), r.string())), r.string()))))
    return topics[0][1][0][0], r.take("i")


def flood(client: secure.Client, broker: int, connection: str) -> None:
    while True:
        own = [number for number, _, leader, *_ in client.metadata(LIMITED)[1] if leader == broker]
        while own:
            sent = time.monotonic()
            error, throttle_ms = produce(client, own[0])
            if error:
                break
            os.write(1, json.dumps(["stored", broker, connection, sent, time.monotonic(), throttle_ms]).encode() + b"\n")
        time.sleep(PAUSE_S)


def serve(broker: int, port: int) -> None:
    for number in itertools.count():
        try:
            with secure.Client(port, TLS, "127.0.0.1") as client:
                flood(client.scram(LIMITED_USER, PASSWORD, 512), broker, f"{NAME}.{broker}.{number}")
        except (OSError, wire.Closed, wire.Silence, secure.Refused) as error:
            print(f"broker {broker}: {error!r}", file=sys.stderr)
        time.sleep(PAUSE_S)


for pair in enumerate(PORTS, 1):
    threading.Thread(target=serve, args=pair).start()
