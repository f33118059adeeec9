"""client.py perilune|boto3 ENDPOINT CALLS: makes the calls of clients.mjs, and prints the milliseconds of each."""

import json
import sys
import time
from collections.abc import Callable
from typing import Any

import boto3  # type: ignore
import perilune

Send = Callable[[dict[str, Any]], object]


def with_perilune(endpoint: str) -> Send:
    db = perilune.Client([endpoint])

    def send(call: dict[str, Any]) -> object:
        if call["isRead"]:
            return db.read(call["name"], call["args"])
        return db.call(call["name"], call["args"])

    return send


def with_boto3(endpoint: str) -> Send:
    session = boto3.Session(
        aws_access_key_id="any", aws_secret_access_key="any", region_name="us-east-1"
    )
    db = session.resource(
        "dynamodb", endpoint_url=endpoint
    ).meta.client  # which converts plain values
    return lambda call: db.execute_statement(
        Statement=f"CALL {call['name']}(?)", Parameters=[call["args"]]
    )


send = {"perilune": with_perilune, "boto3": with_boto3}[sys.argv[1]](sys.argv[2])
for each in json.loads(sys.argv[3]):
    began = time.perf_counter()
    send(each)
    print(1000 * (time.perf_counter() - began))
