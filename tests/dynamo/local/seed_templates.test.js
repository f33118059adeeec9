// SPDX-License-Identifier: MIT
// Seeds from templates and descriptions, and what a seed says about the things that it leaves out.
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { ask } from "../lib/check.js";
import { fails, folderWith, startLocal, tablesOf, until } from "../lib/local.js";

const KEYS = { AttributeDefinitions: [{ AttributeName: "p", AttributeType: "S" }], KeySchema: [{ AttributeName: "p", KeyType: "HASH" }] };
const request = (TableName) => ({ TableName, BillingMode: "PAY_PER_REQUEST", ...KEYS });
const resource = (name, more) => ({ Type: "AWS::DynamoDB::Table", Properties: { ...request(name), ...more } });
/** A resource in YAML, with the name in its fourth line. */
const named = (id, name) => `  ${id}:\n    Type: AWS::Serverless::SimpleTable\n    Properties:\n      TableName: ${name}\n`;

function treeWith(files) {
  const folder = folderWith({});
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === "string" || Buffer.isBuffer(content) ? content : JSON.stringify(content, null, 2));
  }
  return folder;
}

async function start(t, path, ...variables) {
  const server = await startLocal("-inMemory", "-sharedDb", "--seed", path, ...variables.flatMap((variable) => ["--seed-var", variable]));
  t.after(() => server.stop());
  return server;
}

/** Each table in a line: keys, indexes, stream, time to live, read units. */
async function schemaOf({ client }) {
  return Object.fromEntries(await Promise.all((await tablesOf(client)).map(async (TableName) => {
    const { Table } = await ask(client, "DescribeTable", { TableName });
    const typeOf = (name) => Table.AttributeDefinitions.find(({ AttributeName }) => AttributeName === name).AttributeType;
    const keys = ({ KeySchema }) => KeySchema.map(({ AttributeName }) => `${AttributeName}:${typeOf(AttributeName)}`).join();
    const indexes = [...Table.GlobalSecondaryIndexes ?? [], ...Table.LocalSecondaryIndexes ?? []]
      .map((index) => `${index.IndexName}(${keys(index)} ${index.Projection.NonKeyAttributes ?? index.Projection.ProjectionType})`);
    const expiry = (await ask(client, "DescribeTimeToLive", { TableName })).TimeToLiveDescription.AttributeName;
    return [TableName, [keys(Table), ...indexes, Table.StreamSpecification?.StreamViewType, expiry, Table.ProvisionedThroughput.ReadCapacityUnits].filter(Boolean).join(" ")];
  })));
}

async function assertLogged(server, ...patterns) {
  const missing = () => patterns.filter((pattern) => !pattern.test(server.said.join("")));
  await until(() => missing().length === 0).catch(() => assert.fail(`${missing()} is not in ${server.said.join("")}`));
}

const CLOUDFORMATION = `AWSTemplateFormatVersion: 2010-09-09
Parameters:
  Stage: { Type: String, Default: dev }
  Copied: { Type: CommaDelimitedList, Default: "a, b" }
  Secret: { Type: String }
Mappings:
  Sizes: { prod: { Reads: 50 } }
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
  IsTrial: !And [!Not [!Condition IsProd], !Or [!Equals [1, 2], !Equals [True, "true"]]]
Resources:
  Queue: { Type: AWS::SQS::Queue, Properties: { QueueName: !Ref Secret } }
  Trips:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub ["\${Kind}-\${Stage}-\${AWS::Region}", { Kind: !Select [1, !Split ["/", "x/trips"]] }]
      AttributeDefinitions:
        - { AttributeName: p, AttributeType: S }
        - { AttributeName: 2024, AttributeType: N }
        - { AttributeName: no, AttributeType: B }
      KeySchema: [&hash { AttributeName: p, KeyType: HASH }, { AttributeName: 2024, KeyType: RANGE }]
      ProvisionedThroughput: &units
        ReadCapacityUnits: !FindInMap [Sizes, !Ref Stage, Reads, DefaultValue: 3]
        WriteCapacityUnits: "5"
      LocalSecondaryIndexes:
        - IndexName: Local
          KeySchema: [*hash, { AttributeName: no, KeyType: RANGE }]
          Projection: { ProjectionType: INCLUDE, NonKeyAttributes: !Ref Copied }
      GlobalSecondaryIndexes:
        - !If
          - IsTrial
          - !Ref AWS::NoValue
          - IndexName: Global
            KeySchema: [{ <<: *hash, AttributeName: no }]
            Projection: { ProjectionType: KEYS_ONLY }
            ProvisionedThroughput: *units
            ContributorInsightsSpecification: { Enabled: !Ref Secret }
      StreamSpecification: { StreamViewType: NEW_IMAGE, ResourcePolicy: !GetAtt Queue.Arn }
      TimeToLiveSpecification: { AttributeName: until, Enabled: !If [IsProd, false, true] }
      SSESpecification: { KMSMasterKeyId: !ImportValue key }
  Everywhere:
    Type: AWS::DynamoDB::GlobalTable
    Condition: IsProd
    Properties:
      TableName: !Join [".", [!Ref Trips, copy]]
      AttributeDefinitions: [{ AttributeName: p, AttributeType: N }]
      KeySchema: [*hash]
      Replicas: [Region: eu-west-1]
  Here: { Type: AWS::Serverless::SimpleTable, Condition: IsTrial, Properties: { TableName: !Sub "\${Trips}.copy" } }
`;

test("evaluates CloudFormation's YAML, with its defaults or with --seed-var", async (t) => {
  const folder = folderWith({ "stack.template": CLOUDFORMATION });
  assert.deepEqual(await schemaOf(await start(t, folder)),
    { "trips-dev-us-east-1": "p:S,2024:N Local(p:S,no:B a,b) NEW_IMAGE until 3", "trips-dev-us-east-1.copy": "id:S" });
  const server = await start(t, folder, "Stage=old", "Copied=x,y,AWS::Region=moon", "Stage=prod", "Stgae=1");
  assert.deepEqual(await schemaOf(server),
    { "trips-prod-moon": "p:S,2024:N Global(no:B KEYS_ONLY) Local(p:S,no:B x,y) NEW_IMAGE 50", "trips-prod-moon.copy": "p:N" });
  await assertLogged(server, /no table depends on Stgae/, /stack.template:49: Here: skipped/);
});

test("takes only the AllowedValues of a parameter from --seed-var", async (t) => {
  const folder = folderWith({ "t.yml": `Parameters:
  Stage: { Type: String, Default: dev, AllowedValues: [dev, prod] }
  Zones: { Type: CommaDelimitedList, Default: a, AllowedValues: [a, b] }
Resources:\n${named("Main", "!Join ['-', [!Ref Stage, !Select [0, !Ref Zones]]]")}` });
  assert.deepEqual(await tablesOf((await start(t, folder, "Stage=prod", "Zones=b, a")).client), ["prod-b"]);
  for (const [variable, message] of [
    ["Stage=prd", /t.yml:2: .*gives Stage the value "prd", but its AllowedValues are dev, prod/],
    ["Zones=a,c", /t.yml:3: .*gives Zones the value "c"/],
  ]) fails(78, message, "-inMemory", "--seed", folder, "--seed-var", variable);
});

test("reads SAM's simple tables and nested applications", async (t) => {
  const server = await start(t, folderWith({
    "child.yaml": `Parameters: { Prefix: { Type: String } }\nResources:\n${named("Inner", "!Sub ${Prefix}-inner")}`,
    "template.yaml": `Transform: AWS::Serverless-2016-10-31
Resources:
  Bare: { Type: AWS::Serverless::SimpleTable }
  Tickets:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: { Name: number, Type: Number }
      ProvisionedThroughput: { ReadCapacityUnits: 2, WriteCapacityUnits: 2 }
  Child:
    Type: AWS::Serverless::Application
    Properties: { Location: ./child.yaml, Parameters: { Prefix: !Ref AWS::StackName, Unused: !GetAtt Bare.Arn } }
${named("Imported", "!Join ['-', [!ImportValue shared, !GetAtt [Child, Outputs.Name]]]")}`,
  }), "AWS::StackName=shop", "shared=a", "Child.Outputs.Name=b");
  assert.deepEqual(await schemaOf(server), { "Bare": "id:S", "Tickets": "number:N 2", "a-b": "id:S", "shop-inner": "id:S" });
});

test("resolves the variables and files of a serverless.yml", async (t) => {
  process.env.SEED_TEST_OWNER = "ada";
  const folder = treeWith({
    "serverless.yml": `service: notes
provider:
  name: aws
  stage: \${opt:stage, 'dev'}
  environment: { TABLE: "\${self:service}-\${self:provider.stage}", KEY: "\${ssm:/unknown}" }
params: { default: { suffix: any } }
stages: { prod: { params: { suffix: live } } }
custom:
  settings: \${file(./config/\${sls:stage}.json)}
resources:
  - \${file(tables.yml)}
  - Resources:
      Whole: \${file(config/whole.yml):table}
`,
    "config/dev.json": { names: ["small"] },
    "config/prod.json": { names: ["large"] },
    "config/whole.yml": `table: ${JSON.stringify(resource("${self:provider.environment.TABLE}", {
      GlobalSecondaryIndexes: [{ IndexName: "Again", KeySchema: KEYS.KeySchema, Projection: { ProjectionType: "ALL" } }],
      StreamSpecification: { StreamViewType: "KEYS_ONLY" }, TimeToLiveSpecification: { AttributeName: "ttl", Enabled: "${strToBool(${opt:expires, 1})}" },
    }))}`,
    "tables.yml": `Resources:\n${named("A", "${self:custom.settings.names.0}-${param:suffix}-${env:SEED_TEST_OWNER}")}` +
      named("B", '!Sub ${AWS::StackName}.${ssm:/name, ${opt:none}, "in-${aws:region}"}'),
  });
  assert.deepEqual(await schemaOf(await start(t, folder)),
    { "notes-dev": "p:S Again(p:S ALL) KEYS_ONLY ttl", "notes-dev.in-us-east-1": "id:S", "small-any-ada": "id:S" });
  assert.deepEqual(await schemaOf(await start(t, join(folder, "serverless.yml"), "stage=prod", "SEED_TEST_OWNER=bob", "ssm:/name=given", "expires=false")),
    { "notes-prod": "p:S Again(p:S ALL) KEYS_ONLY", "notes-prod.given": "id:S", "large-live-bob": "id:S" });
});

test("reads the stacks that the manifest of a cdk.out lists", async (t) => {
  const stack = (templateFile, stackName) => ({ type: "aws:cloudformation:stack", properties: { templateFile, stackName } });
  const folder = treeWith({
    "Orders.jsonl": '{"p":"a"}',
    "cdk.out/cdk.out": { version: "36.0.0" },
    "cdk.out/asset.1234/index.js": "",
    "cdk.out/manifest.json": { artifacts: {
      "Shop.assets": { type: "cdk:asset-manifest", properties: { file: "Shop.assets.json" } },
      "Shop": stack("Shop.template.json"),
      "assembly-Beta": { type: "cdk:cloud-assembly", properties: { directoryName: "assembly-Beta" } },
    } },
    "cdk.out/Removed.template.json": { Resources: { Old: resource("Old") } },
    "cdk.out/Shop.template.json": { Resources: {
      OrdersA9B65338: resource(undefined, { StreamSpecification: { StreamViewType: "OLD_IMAGE" }, TimeToLiveSpecification: { AttributeName: "ttl", Enabled: true } }),
      Inner: { Type: "AWS::CloudFormation::Stack", Properties: { TemplateURL: { Ref: "Bucket" } }, Metadata: { "aws:asset:path": "Inner.nested.template.json" } },
    } },
    "cdk.out/Inner.nested.template.json": { Resources: { Carts: resource("Carts") } },
    "cdk.out/assembly-Beta/manifest.json": { artifacts: { BetaShop12: stack("BetaShop12.template.json", "Beta-Shop") } },
    "cdk.out/assembly-Beta/BetaShop12.template.json": { Resources: { Carts: resource("Carts"), Own: resource({ Ref: "AWS::StackName" }) } },
  });
  assert.deepEqual(await schemaOf(await start(t, join(folder, "cdk.out"))), { "Beta-Shop": "p:S", "Carts": "p:S", "OrdersA9B65338": "p:S OLD_IMAGE ttl" });
  const server = await start(t, folder, "OrdersA9B65338=Orders");
  assert.equal((await ask(server.client, "Scan", { TableName: "Orders" })).Count, 1);
  await assertLogged(server, /BetaShop12.template.json:\d+: Carts: skipped/);
});

test("makes the same tables from their descriptions", async (t) => {
  const GlobalSecondaryIndexes = [{ IndexName: "Again", KeySchema: KEYS.KeySchema, Projection: { ProjectionType: "ALL" } }];
  const first = await start(t, folderWith({ "t.yml": CLOUDFORMATION, "u.json": { ...request("Users"), GlobalSecondaryIndexes } }), "Stage=prod");
  const [a, b, c] = await Promise.all((await tablesOf(first.client)).map((TableName) => ask(first.client, "DescribeTable", { TableName })));
  const second = await start(t, folderWith({ "a.json": [a], "b.yaml": `Table: ${JSON.stringify(b.Table)}`, "c.json": c.Table }));
  assert.deepEqual(await schemaOf(second), await schemaOf(first));
});

test("logs what it leaves out, and still loads a template in JSON whose simple tables do not work", async (t) => {
  const puts = (p) => [{ PutRequest: { Item: { p: { S: p } } } }], simple = (TableName) => ({ Type: "AWS::Serverless::SimpleTable", Properties: { TableName } });
  const server = await start(t, folderWith({
    "a.json": { Description: "🌕", Conditions: { Never: { "Fn::Equals": [1, 2] } }, Resources: {
      ...Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`BeyondTheQuota${i}`, {}])),
      "Twice": simple("Books"), "Unknown": simple({ Ref: "Missing" }), "Short": simple("x"),
      "Remote": { Type: "AWS::CloudFormation::Stack", Properties: { TemplateURL: "https://bucket.invalid/stack.json" } },
      "Fn::ForEach::Tables": ["Name", ["A"], {}],
      "Custom": { Type: "Custom::DynamoDBTable" },
      "Authors": { ...resource("Authors", { GlobalSecondaryIndex: [], BillingMode: undefined, ProvisionedThroughput: { ReadCapacityUnits: { Ref: "Units" } } }), Condition: "Never" },
    } },
    "b.json": request("Books"),
    "serverless.yml": "service: s\ncustom: { dynamodb: { seed: {} } }\nresources: ${file(tables.js)}",
    "empty.yaml": "Resources: { Queue: { Type: AWS::SQS::Queue } }",
    "Authors.json": { Authors: puts("a"), Books: puts("skipped") },
    "Books.json": { Items: [{ p: { S: "a" } }], LastEvaluatedKey: { p: { S: "a" } } },
    "batch.json": { RequestItems: { Authors: puts("b"), Books: puts("b") } },
  }));
  assert.equal((await fetch(`${server.endpoint}/reset`, { method: "POST" })).status, 200);
  assert.deepEqual(await schemaOf(server), { Authors: "p:S", Books: "p:S" });
  for (const TableName of ["Authors", "Books"]) assert.deepEqual((await ask(server.client, "Scan", { TableName })).Items.map(({ p }) => p.S).sort(), ["a", "b"]);
  await assertLogged(server, ...["Twice", "Unknown", "Short", "Remote", "Tables", "Custom", "Authors.json"].map((name) => new RegExp(`${name}: .*skipped`)),
    /GlobalSecondaryIndex is ignored/, /Units.*unlimited/, /Condition is false/, /tables.js.*skipped/, /plugin's seed/, /empty.yaml:1: .*no table/, /Books.json ends with/);
});

test("names the file and the line of a mistake, and bounds aliases and nesting", () => {
  const withName = (name, rest = "") => `Resources:\n${named("Main", name)}${rest}`;
  const laughs = Array.from({ length: 30 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}, *a${i}]\n`).join("");
  for (const [text, message] of [
    ["Resources:\n  a: 1\n b: 2\n", /t.yml:3: this is not valid YAML/],
    ["a: 1\nb: \u0001\n", /t.yml:2: this is not valid YAML/],
    [withName("!Ref Stage"), /t.yml:5: Main: Stage .* --seed-var Stage=VALUE/],
    [withName("${opt:stage}"), /t.yml:5: Main: .* --seed-var 'stage=VALUE'/],
    [withName("!Select [2, [a]]"), /t.yml:5: Main: .*no element 2/],
    [withName("abc", "    Condition: Absent"), /t.yml:6: Main: Conditions has no Absent/],
    [withName("x"), /t.yml:2: Main: /],
    [withName("abc", "Resources: {}"), /t.yml:6: Resources appears twice/],
    [withName("abc", "---\nResources: {}"), /t.yml:7: a second YAML document/],
    [withName("${self:a}", "a: ${self:a}"), /t.yml:6: Main: this value refers to itself/],
    ["Resources: { Again: { Type: AWS::CloudFormation::Stack, Properties: { TemplateURL: t.yml } } }", /t.yml:1: .*refers to itself/],
    ["a: &a [*a]", /t.yml:1: no complete value .* &a/],
    ["[".repeat(10_000), /t.yml:1: .*more than 100 levels/],
    [`a0: &a0 ${"x".repeat(1000)}\n${laughs}${withName("abc", "      KeySchema: *a30")}`, /t.yml:\d+: Main: .*too many values/],
    ["- p: a", /t.yml defines no table in JSON, and is not named after one, such as TABLE.csv or TABLE.jsonl. In YAML/],
  ]) fails(78, message, "-inMemory", "--seed", folderWith({ "t.yml": text }));
  fails(78, /t.json:7: Main: Stage/, "-inMemory", "--seed", folderWith({ "t.json": { Resources: { Main: resource({ Ref: "Stage" }) } } }));
  fails(78, /Users.csv: .*day or month.*as in Name:S/, "-inMemory", "--seed", folderWith({ "t.json": request("Users"), "Users.csv": "p,since\na,01/02/2025\n" }));
  fails(78, /--seed-var expects NAME=VALUE/, "-inMemory", "--seed", folderWith({}), "--seed-var", "Stage");
});

test("keeps the words of the messages of version 0.1", () => {
  const unsupported = (what) => `cannot evaluate ${what}: only Ref, Fn::Join and Fn::Sub with a string are supported`;
  for (const [Main, message] of [
    [resource({ "Fn::Base64": "a" }), unsupported("Fn::Base64")],
    [resource({ "Fn::GetAtt": ["A", "B"] }), `${unsupported("Fn::GetAtt")}.*--seed-var A.B=VALUE`],
    [resource({ "Fn::ImportValue": { "Fn::Sub": "a" } }), unsupported("Fn::ImportValue")],
    [resource({ "Fn::Join": ["-", "a"] }), unsupported("Fn::Join")],
    [resource({ "Fn::Join": ["-", [[]]] }), unsupported("a part of Fn::Join")],
    [resource({ Ref: [] }), unsupported("Ref")],
    [resource({ Ref: "Stage" }), "Stage is not a parameter with a Default"],
    [resource("Main", { KeySchema: [] }), "1 validation error detected: Value '\\[\\]' at 'keySchema'"],
  ]) fails(78, new RegExp(`t.json:\\d+: Main: ${message}`), "-inMemory", "--seed", folderWith({ "t.json": { Resources: { Main } } }));
});

test("refuses items in YAML, and a cdk.out whose stages multiply", () => {
  for (const items of ["- p: a\n", "- p: a\n  n: 1\n- p: b\n", "p: a\n", "Items:\n- p:\n    S: a\n"])
    fails(78, /Users.yml.*but no items/, "-inMemory", "--seed", folderWith({ "t.json": request("Users"), "Users.yml": items }));
  const artifacts = { ...Array(40).fill({ properties: { directoryName: "a" } }) };
  fails(78, /too many stages/, "-inMemory", "--seed",
    treeWith({ "tree.json": {}, "manifest.json": { artifacts }, "a/manifest.json": { artifacts }, "a/a/manifest.json": {} }));
});

test("warns of tables and items in the wrong place, and of a time to live without Enabled", async (t) => {
  const table = "{ Type: AWS::Serverless::SimpleTable }";
  await assertLogged(await start(t, treeWith({
    "t.yml": `Resources:\n  Queue:\n    Type: AWS::SQS::Queue\n    Deep: ${table}\n    Properties:\n      Deeper: ${table}\nShallow: ${table}\nOutputs:\n  Appended: ${table}`,
    "serverless.yml": `resources:\n  - \${file(db/tables.json)}\n  - Bare: ${table}`,
    "db/tables.json": { Resources: { Visits: resource("Visits", { TimeToLiveSpecification: { AttributeName: "until" } }) } },
    "db/Visits.csv": "p\na\n",
  })), /t.yml:4: Queue: skipped Deep,/, /t.yml:6: Queue: skipped Deeper/, /t.yml:7: skipped Shallow/, /t.yml:9: skipped Appended/,
  /serverless.yml:3: skipped Bare/, /Visits: .*Enabled is missing/, /Visits.csv: skipped/);
});

test("asks for values of the Parameter Store, and reads a global table with auto scaling", async (t) => {
  const folder = folderWith({ "t.yml": `Parameters:
  Team: { Type: "AWS::SSM::Parameter::Value<String>", Default: key-of-team }
Resources:
  Ferries:
    Type: AWS::DynamoDB::GlobalTable
    Properties:
      TableName: !Sub "\${Team}-{{resolve:ssm:/\${Team}/table:2}}"
      BillingMode: PROVISIONED
      AttributeDefinitions: [{ AttributeName: p, AttributeType: S }]
      KeySchema: &keys [{ AttributeName: p, KeyType: HASH }]
      WriteProvisionedThroughputSettings: &writes
        WriteCapacityAutoScalingSettings: { MinCapacity: 1, MaxCapacity: 9, TargetTrackingScalingPolicyConfiguration: { TargetValue: 60 } }
      GlobalSecondaryIndexes: [{ IndexName: Again, KeySchema: *keys, Projection: { ProjectionType: ALL }, WriteProvisionedThroughputSettings: *writes }]
      StreamSpecification: { StreamViewType: NEW_AND_OLD_IMAGES }
      TimeToLiveSpecification: { AttributeName: "{{resolve:ssm:expiry}}", Enabled: true }
      Replicas:
        - Region: eu-north-1
          ReadProvisionedThroughputSettings: &reads { ReadCapacityUnits: 4 }
          GlobalSecondaryIndexes: [{ IndexName: Again, ReadProvisionedThroughputSettings: *reads }]
` });
  fails(78, /t.yml:7: .*--seed-var Team=VALUE/, "-inMemory", "--seed", folder);
  fails(78, /t.yml:7: .*--seed-var 'ssm:\/sea\/table:2=VALUE'/, "-inMemory", "--seed", folder, "--seed-var", "Team=sea");
  assert.deepEqual(await schemaOf(await start(t, folder, "Team=sea", "ssm:/sea/table:2=ferries", "ssm:expiry=until")),
    { "sea-ferries": "p:S Again(p:S ALL) NEW_AND_OLD_IMAGES until" });
});

test("reads a description with warm throughput and removed limits, with a byte-order mark and CR LF", async (t) => {
  const WarmThroughput = { ReadUnitsPerSecond: 12000, WriteUnitsPerSecond: 4000, Status: "ACTIVE" };
  const index = (IndexName, MaxWriteRequestUnits) => ({
    IndexName, IndexStatus: "ACTIVE", KeySchema: KEYS.KeySchema, Projection: { ProjectionType: "ALL" }, WarmThroughput,
    OnDemandThroughput: { MaxReadRequestUnits: -1, MaxWriteRequestUnits },
  });
  const saved = (value) => Buffer.from(`\ufeff${JSON.stringify(value, null, 4).replaceAll("\n", "\r\n")}\r\n`);
  const server = await start(t, treeWith({
    "ports-table.json": saved({ Table: {
      TableName: "Ports", TableStatus: "ACTIVE", ...KEYS, WarmThroughput, BillingModeSummary: { BillingMode: "PAY_PER_REQUEST" },
      GlobalSecondaryIndexes: [index("One", -1), index("Two", 50)],
    } }),
    "Ports.json": saved({ Items: [{ p: { S: "Tromsø" } }], Count: 1, ScannedCount: 1, ConsumedCapacity: null }),
  }));
  assert.deepEqual(await schemaOf(server), { Ports: "p:S One(p:S ALL) Two(p:S ALL)" });
  assert.deepEqual((await ask(server.client, "Scan", { TableName: "Ports" })).Items, [{ p: { S: "Tromsø" } }]);
});

test("evaluates pseudo parameters, merged lists and older forms of serverless.json, and warns of what it ignores", async (t) => {
  const server = await start(t, treeWith({
    "t.yml": `Metadata: [&type { Type: AWS::Serverless::SimpleTable }, &name { Properties: { TableName: merged } }]
Resources:
  Merged: { <<: [*type, *name] }
${named("Pseudo", "!Sub ${AWS::Partition}-${AWS::AccountId}-${AWS::URLSuffix}")}${named("Outside", "outside")}    KeySchema: []`,
    "serverless.json": {
      service: { name: "notes" },
      constructs: {},
      custom: { names: ["first", "second"] },
      resources: { Resources: { A: resource("${self:service}-${self:provider.stage}-${ self:custom.names.1 }-${file('db/more.yml'):last}") } },
    },
    "db/more.yml": "last: quoted",
    "u.json": { ...request("Users"), TimeToLiveSpecification: { AttributeName: "until", Enabled: true } },
  }));
  const { merged, outside, Users, ...others } = await schemaOf(server);
  assert.deepEqual([merged, outside, Users], ["id:S", "id:S", "p:S"]);
  assert.match(Object.keys(others).join(), /^aws-\d{12}-amazonaws\.com,notes-dev-second-quoted$/);
  await assertLogged(server, /Outside: KeySchema is ignored/, /constructs are skipped/, /Users: CreateTable ignores TimeToLiveSpecification/);
});

test("refuses values of the wrong shape, and a cdk.out without stacks or with a cycle", () => {
  const withName = (name, rest = "") => ({ "t.yml": `Resources:\n${named("Main", name)}${rest}` });
  for (const [files, message] of [
    [withName("abc", "      PrimaryKey: { Name: p, Type: Boolean }"), /t.yml:6: Main: .*String, Number or Binary/],
    [withName("abc", "      PrimaryKey: { Name: [p], Type: String }"), /t.yml:6: Main: expected a text, found a list/],
    [withName("!FindInMap [Names, dev, Main]", "Mappings: { Names: {} }"), /t.yml:5: Main: Mappings has no Names.dev.Main/],
    [withName("{ Ref: null }"), /t.yml:5: Main: .*Ref.*no argument/],
    [withName("${self:a"), /t.yml:5: Main: a variable has no closing brace/],
    [withName("!Sub ${!Stage}"), /t.yml:2: Main: .*\$\{Stage\}/],
    [{ "serverless.yml": "resources:\n  Resources: [a]" }, /serverless.yml:2: Resources must be a map/],
    [{ "cdk.out": {}, "manifest.json": { artifacts: {} } }, /manifest.json lists no stack: run cdk synth/],
    [{ "tree.json": {}, "manifest.json": { artifacts: { Again: { properties: { directoryName: "." } } } } }, /nested too deeply/],
    [{ "tree.json": {}, "manifest.json": '{\n"artifacts": oops\n}' }, /manifest.json:2: this is not valid JSON/],
  ]) fails(78, message, "-inMemory", "--seed", folderWith(files));
});

test("gives a template's values the types of CreateTable, and warns of a misspelled boolean", async (t) => {
  const server = await start(t, treeWith({ "t.json": { Resources: { Docs: resource("Docs", {
    VectorIndexes: [{ IndexName: "Near", VectorAttribute: { AttributeName: "7" }, Dimensions: "4", DistanceFunction: "COSINE", Projection: { ProjectionType: "ALL" } }],
    TimeToLiveSpecification: { AttributeName: "until", Enabled: "ture" },
  }) } } }));
  await assertLogged(server, /t.json:\d+: Docs: "ture" is neither true nor false/);
  await assert.rejects(ask(server.client, "Query", { TableName: "Docs", IndexName: "Near", KeyConditionExpression: "p = :p", ExpressionAttributeValues: { ":p": { S: "a" } } }),
    /Query operation not supported on this index type/);
});
