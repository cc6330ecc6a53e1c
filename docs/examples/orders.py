"""orders.py [URL...] - an order service that survives failed nodes.

It answers one line for each line of its input:
  create ID ITEM   records the order once, if repeated within 270 s
  ship ID          ships it once, however many services try
  settings         prints its mirror of the keys `setting:*`"""
import json
import re
import sys
import threading
import time
import uuid
from typing import Any

import redis
from redis.exceptions import ClusterDownError, TryAgainError

URLS = sys.argv[1:] or ["redis://127.0.0.1:7412"]
PREFIX = "setting:"
RETRY_SECONDS = 240  # the cluster remembers an ID for 270
Command = list[Any]


def has_code(error: Exception, codes: str) -> bool:
    return bool(re.search(rf"\b({codes})\b", str(error)))


def may_pass(error: Exception) -> bool:
    return isinstance(error, (redis.ConnectionError, redis.TimeoutError,
                              ClusterDownError, TryAgainError)) or \
        has_code(error, "CLUSTERDOWN|LOADING|TRYAGAIN|UNKNOWN")


class Store:
    """Uses one node until it fails, and then the next."""

    def __init__(self) -> None:
        self.nodes = [redis.Redis.from_url(
            url, decode_responses=True, socket_timeout=3,
            socket_connect_timeout=3) for url in URLS]

    def send(self, *commands: Command) -> Any:
        """Sends a command, or several as a MULTI. It must be safe to repeat."""
        give_up = time.monotonic() + RETRY_SECONDS
        while True:
            try:
                if len(commands) == 1:
                    return self.nodes[0].execute_command(*commands[0])
                with self.nodes[0].pipeline() as multi:
                    for command in commands:
                        multi.execute_command(*command)
                    return multi.execute()
            except redis.RedisError as error:
                if not may_pass(error) or time.monotonic() > give_up:
                    raise
            self.nodes.append(self.nodes.pop(0))
            time.sleep(0.1)


def apply(changes: list[Any], to: dict[str, str]) -> dict[str, str]:
    to = dict(to)  # the other thread may be reading it
    for change in changes:
        if isinstance(change, list):  # RESP2 has no maps
            change = dict(zip(change[::2], change[1::2]))
        name = change["key"].removeprefix(PREFIX)
        to.pop(name, None)
        if "value" in change:
            to[name] = change["value"]
    return to


class Mirror:
    """Keeps `values` equal to the settings, from a thread."""

    def __init__(self) -> None:
        self.store = Store()
        self.scan()
        threading.Thread(target=self.follow, daemon=True).start()

    def scan(self) -> None:
        values: dict[str, str] = {}
        options: Command = []
        while options != ["CURSOR", None]:
            cursor, self.position, keys = self.store.send(
                ["COAT.SCAN", PREFIX, *options])
            values, options = apply(keys, values), ["CURSOR", cursor]
        self.values = values

    def follow(self) -> None:
        while True:
            try:
                self.position, changes = self.store.send(
                    ["COAT.CHANGES", PREFIX, self.position, "BLOCK", 1000])
                self.values = apply(changes, self.values)
            except redis.ResponseError as error:
                if not has_code(error, "COMPACTED"):  # we were away too long
                    raise
                self.scan()


def create(order: str, item: str) -> str:
    try:
        store.send(["COAT.ONCE", f"create:{order}"], ["RPUSH", "orders", order],
                   ["HSET", f"order:{order}", "item", item, "state", "new"])
    except redis.ResponseError as error:
        if has_code(error, "REUSED"):
            return f"order {order} has another item"
        raise
    return f"created {order}"


def ship_with_lock(order: str, token: str) -> None:
    key, carrier = f"order:{order}", mirror.values.get("carrier", "post")
    # Present the token before reading, so that no earlier holder can write.
    store.send(["COAT.FENCE", token, "HSET", key, "token", token])
    if store.send(["HGET", key, "state"]) == "new":
        store.send(["COAT.ONCE", str(uuid.uuid4())], ["COAT.FENCE", token],
                   ["HSET", key, "state", "shipped"],
                   ["RPUSH", f"parcels:{order}", carrier])


def ship(order: str) -> str:
    lock = f"lock:{order}"
    while store.send(["EXISTS", f"order:{order}"]):
        try:
            token = store.send(["COAT.ONCE", str(uuid.uuid4()),
                                "COAT.LOCK", lock, 3000, "WAIT", 2000])
            if token:
                ship_with_lock(order, token)
                store.send(["COAT.UNLOCK", lock, token])
                return f"shipped {order}"
        except redis.ResponseError as error:
            if not has_code(error, "FENCED|LOST"):  # our lock has expired
                raise
    return f"no order {order}"


store, mirror = Store(), Mirror()
for line in sys.stdin:
    answer = "expected create ID ITEM, ship ID or settings"
    match line.split():
        case ["create", order, item]:
            answer = create(order, item)
        case ["ship", order]:
            answer = ship(order)
        case ["settings"]:
            answer = json.dumps(mirror.values)
    print(answer, flush=True)
