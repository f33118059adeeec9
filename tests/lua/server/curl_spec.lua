--- DynamoDB's API through curl, which also signs the requests. It needs no SDK, so the core tier can run it.
local json = require "dkjson"
local server = require "server"

describe("DynamoDB's API through curl #direct", function()
  local folder, running

  local function start()
    running = assert(server.start(folder .. "/log", "--data", folder .. "/data", "--access-keys", "app:correct-horse"))
  end

  local function call(name, body, secret)
    local said, code = server.execute(([[curl -sS --noproxy '*' --max-time 120 -w '\n%%{http_code}' \
      --aws-sigv4 aws:amz:us-east-1:dynamodb --user app:%s -H 'Content-Type: application/x-amz-json-1.0' \
      -H 'X-Amz-Target: DynamoDB_20120810.%s' -d %s %s/]])
      :format(secret or "correct-horse", name, server.quote(json.encode(body)), running.http))
    assert.are.equal(0, code, said)
    return json.decode(said), tonumber(said:match "%d+$")
  end

  local function must(name, body)
    local reply, status = call(name, body)
    assert.are.equal(200, status, json.encode(reply))
    return reply
  end

  local function refusal(...)
    local reply, status = call(...)
    assert.are.equal(400, status)
    return reply.__type:match "%a+$"
  end

  local function order(number) return { User = { S = "ann" }, Id = { N = tostring(number) } } end
  local function put(number)
    return { TableName = "Orders", Item = order(number), ConditionExpression = "attribute_not_exists(Id)" }
  end

  before_each(function()
    folder = server.new_folder()
    start()
    must("CreateTable", {
      TableName = "Orders", BillingMode = "PAY_PER_REQUEST",
      KeySchema = { { AttributeName = "User", KeyType = "HASH" }, { AttributeName = "Id", KeyType = "RANGE" } },
      AttributeDefinitions = {
        { AttributeName = "User", AttributeType = "S" }, { AttributeName = "Id", AttributeType = "N" },
      },
    })
    must("PutItem", put(9))
  end)

  after_each(function()
    assert.are.equal(0, running:stop())
    server.remove(folder)
  end)

  it("queries in pages, in the order of the sort key", function()
    must("TransactWriteItems", { TransactItems = { { Put = put(10) }, { Put = put(2) } } })
    local query = { TableName = "Orders", KeyConditionExpression = "#u = :u", Limit = 2,
      ExpressionAttributeNames = { ["#u"] = "User" }, ExpressionAttributeValues = { [":u"] = { S = "ann" } } }
    local page = must("Query", query)
    assert.are.same({ order(2), order(9) }, page.Items)
    query.ExclusiveStartKey = page.LastEvaluatedKey
    assert.are.same({ order(10) }, must("Query", query).Items)
  end)

  it("writes nothing after a failed condition or a wrong signature", function()
    assert.are.equal("ConditionalCheckFailedException", refusal("PutItem", put(9)))
    assert.are.equal("TransactionCanceledException",
      refusal("TransactWriteItems", { TransactItems = { { Put = put(1) }, { Put = put(9) } } }))
    assert.are.equal("InvalidSignatureException", refusal("PutItem", put(1), "wrong"))
    assert.are.same({ order(9) }, must("Scan", { TableName = "Orders" }).Items)
  end)

  it("keeps an update across kill -9", function()
    must("UpdateItem", { TableName = "Orders", Key = order(9), UpdateExpression = "ADD Price :n",
      ExpressionAttributeValues = { [":n"] = { N = "0.1" } } })
    running:kill()
    start()
    assert.are.same({ N = "0.1" }, must("GetItem", { TableName = "Orders", Key = order(9) }).Item.Price)
  end)
end)
