"""registry_http.py -- requests to a broker's schema registry, as the application's user."""

from __future__ import annotations

import base64
import contextlib
import http.client
import json
from typing import Any

from sites import PASSWORD, USER

HEADERS = {"Authorization": "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode(), "Content-Type": "application/json"}
TIMEOUT_S = 10


def call(port: int, target: str, body: Any = None) -> tuple[int, Any]:
    """The status, and the JSON of a success or the text of a failure. With a body, it is a POST."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
        connection.request("GET" if body is None else "POST", f"/registry{target}", body and json.dumps(body), HEADERS)
        response = connection.getresponse()
        text = response.read().decode()
    return response.status, json.loads(text) if response.status == 200 else text


def name_of(version: dict[str, Any]) -> str:
    return str(json.loads(version["schema"])["name"])


def listed(port: int) -> dict[int, str] | None:
    """The names of all schemas by ID, or None if the registry is away."""
    rows: list[dict[str, Any]] = []
    with contextlib.suppress(OSError, http.client.HTTPException):
        while (page := call(port, f"/schemas?offset={len(rows)}"))[0] == 200:
            if not page[1]:
                return {row["id"]: name_of(row) for row in rows}
            rows += page[1]
    return None
