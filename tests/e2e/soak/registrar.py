"""registrar.py NAME PORT... -- registers schemas over HTTP and reads earlier ones, on any broker. It prints the events of schema_ids.py."""

from __future__ import annotations

import http.client
import itertools
import json
import random
import sys
import time

sys.path.insert(1, f"{sys.path[0]}/../support")
from registry_http import call, name_of
from registry_wire import avro

NAME, PORTS = sys.argv[1].replace("-", "_"), [int(word) for word in sys.argv[2:]]
PAUSE_S, READS = 1, 3  # For each registration.
draw = random.Random(NAME)


def step(number: int, known: list[int]) -> None:
    port = draw.choice(PORTS)
    if number % (READS + 1) == 0 or not known:
        name = f"{NAME}_{number}"
        status, body = call(port, f"/subjects/app.{name}/versions", {"schema": avro(name)})
        if status == 200:
            known.append(body["id"])
            print(json.dumps(["registered", body["id"], name]), flush=True)
    else:
        wanted = draw.choice((known[-1], draw.choice(known)))
        status, body = call(port, f"/schemas/ids/{wanted}")
        if status in (200, 404):
            print(json.dumps(["read", wanted, name_of(body) if status == 200 else None]), flush=True)
    if status != 200:
        print(status, body, file=sys.stderr)


def main() -> None:
    known: list[int] = []
    for number in itertools.count():
        try:
            step(number, known)
        except (OSError, http.client.HTTPException) as error:
            print(error, file=sys.stderr)
        time.sleep(PAUSE_S)


main()
