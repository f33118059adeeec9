# SPDX-License-Identifier: MIT
"""faults_boto3.py ENDPOINT: boto3 retries the failures that a test asks for. The server has the table Counters."""
import json
import sys
import urllib.request

import boto3

endpoint = sys.argv[1]
resource = boto3.resource("dynamodb", endpoint_url=endpoint, region_name="us-east-1",
                          aws_access_key_id="test", aws_secret_access_key="test")
table, client = resource.Table("Counters"), resource.meta.client
ADD = {"Key": {"p": "a"}, "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": 1}}


def fail_next(**failure):
    urllib.request.urlopen(endpoint + "/fail", json.dumps(failure).encode()).close()


def report(name, response):
    print(name, response["ResponseMetadata"]["RetryAttempts"], table.get_item(Key={"p": "a"})["Item"]["n"])


for kind in "throttling", "error", "error_after_write":
    fail_next(kind=kind, times=2)
    report(kind, table.update_item(**ADD))

fail_next(kind="error_after_write")
report("token", client.transact_write_items(TransactItems=[{"Update": {"TableName": "Counters", **ADD}}]))

fail_next(kind="conflict")
try:
    table.update_item(**ADD)
except client.exceptions.TransactionConflictException as error:
    report("conflict", error.response)

batches = []
client.meta.events.register("before-send.dynamodb.BatchWriteItem", lambda request, **_: batches.append(request.body.count(b"PutRequest")))
fail_next(kind="unprocessed", times=2)
with table.batch_writer() as writer:
    for i in range(8):
        writer.put_item({"p": str(i)})
print("unprocessed", batches, table.scan()["Count"])
