// SPDX-License-Identifier: MIT
// The sentences that refuse a statement.
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { attribute, index, KEYS_ONLY, P, useServer } from "../lib/suite.js";
import { B, nested, S } from "../lib/values.js";

const WF = "Statement wasn't well formed, can't be processed: ";
const INTO_KEY = "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: ";
const TOO_DEEP = "Nesting Levels have exceeded supported limits";
const OVERFLOW = "Number overflow. Attempting to store a number with magnitude larger than supported range";
const KEY = "p = 'a' AND s = 1";

const where = (...conditions) => conditions.map((condition) => `SELECT * FROM Tab WHERE ${condition}`);
const set = (...values) => values.map((value) => `UPDATE Tab SET a = ${value} WHERE ${KEY}`);
const insert = (...values) => values.map((value) => `INSERT INTO Tab VALUE {'p': 'a', 's': 1, 'v': ${value}}`);
const remove = (...conditions) => conditions.map((condition) => `DELETE FROM Tab WHERE ${condition}`);
const each = (cases, row) => Object.entries(cases).map(([name, text]) => row(name, text));

// A sentence, and statements that get it. «» mark the token whose position follows the sentence.
const REFUSALS = {
  "that cannot be read": [
    [WF, where("#a = 1", "a & 1", "~a", "\\", "é = 1", "a = 'x", '"a = 1', "a = 1 /* x", "a = 1..2", "a = 5e", "a = 1e+", "a = 1e2147483648", "a = 1.5e-2147483647", "= 1 #")],
    [`${WF}Unexpected token after expression`, where("a = 1 b", "a = 1)", "a = 1 e5", "a = 1.2.3", "a = 1_000"), "INSERT INTO Tab t VALUE {}", "INSERT INTO Tab AS t VALUE {}",
      remove(`${KEY} ORDER BY s`), "SELECT * FROM Tab ORDER BY s WHERE p = 'a'", "FROM Tab SET a = 1 WHERE p = 'a'"],
    [`${WF}Unexpected token after semicolon. (Only one query is allowed.)`, where("a = 1; b", "a = 1;;")],
    [`${WF}Unexpected term`, "SELECT", "SELECT * FROM", "SELECT , a FROM Tab", "UPDATE Tab SET a =", where("", "(", ";", "()", "a = .", "a = .e5"), set("from", "select", "asc", "desc")],
    [`${WF}Missing right-hand side expression of infix operator`, where("a = 1 AND", "a = 1 OR", "a =", "a <", "a +", "a BETWEEN", "a LIKE", "a IN")],
    [`${WF}Unexpected keyword`, where("ORDER BY s", "list = 1", "offset = 1", "int4 = 1"), "SELECT * FROM WHERE", "INSERT Tab VALUE {}", "LIMIT 1"],
    [`${WF}Unexpected operator`, where("= 1", "IS NULL", "p = LIKE")],
    [`${WF}Invalid path dot component`, where("m.inner = 1", "m.1 = 1", "m.", "a = 1.2.")],
    [`${WF}Expected type name`, where("a IS", "a IS NUMBER", "a IS NOT 'NULL'")],
    [`${WF}Expected identifier for simple path`, "UPDATE SET a = 1", "UPDATE Tab SET value = 1", "UPDATE Tab SET 1 = 1"],
    [`${WF}Expected identifier for AS-alias`, "SELECT a AS FROM Tab", "SELECT * FROM Tab AS"],
    [`${WF}Expected data manipulation`, 'SLECT * FROM "Tab"', 'FROM "Tab"', "SELECT value FROM Tab"],
    [`${WF}Expected identifier or an expression but found unexpected keyword 'from' in a select list.`, "SELECT FROM Tab", "SELECT a, FROM Tab"],
    ...each({
      "FROM after DELETE": "DELETE Tab", "'='": "UPDATE Tab SET a", "AND keyword": where("a BETWEEN 1"), "expression after AND": where("a BETWEEN 1 AND"), COLON: set("{'k' 1}"),
      "a WHEN clause in CASE": "CASE a END", "THEN keyword": "CASE WHEN a END", "END keyword": "CASE WHEN a THEN b", RIGHT_BRACKET: where("a IN [1", "l[1 2] = 1"),
      RIGHT_CURLY: set("{'k': 1"), RIGHT_PAREN: where("((a = 1)", "moon(a) AND (b"), RIGHT_DOUBLE_ANGLE_BRACKET: set("<<1"),
    }, (what, statements) => [`${WF}Expected ${what}`, statements]),
  ],
  "that DynamoDB does not have": [
    ...each({
      Id: "a", Path: "a.b", Lit: "1", Missing: "MISSING", Parameter: "?", List: "[1]", Struct: "{}", Bag: "<<1>>", IsType: "a IS NULL",
      SimpleCase: "CASE a WHEN 1 THEN 2 END", SearchedCase: "CASE WHEN a THEN 1 ELSE 2 END",
    }, (kind, text) => [`Unsupported operation: ${kind}`, text]),
    ["EXISTS can only be used in ExecuteTransaction write requests.", `EXISTS(${where(KEY)})`, where(`EXISTS(${where(KEY)})`), "1 + 1", "NOT a", "a IS NOT NULL", "size(a)"],
    ["Only select from a single table or index is supported.", "SET a = 1", "REMOVE a", "SELECT * FROM Tab, Other"],
    ['Unsupported operation: Inserting multiple items in a single statement is not supported, use "INSERT INTO tableName VALUE item" instead', "INSERT INTO Tab VALUES (1, 2), (3, 4)", "INSERT INTO Tab <<{'p': 'a'}>>"],
    ["Aliasing is not supported", ["t", "AS t", "AT t", "BY t"].map((alias) => `SELECT * FROM Tab ${alias}`), "SELECT a b FROM Tab", "SELECT a AS b FROM Tab", "UPDATE Tab t SET a = 1", "DELETE FROM Tab AS t"],
    ["Unsupported clause: LIMIT", "SELECT * FROM Tab LIMIT «10»", "SELECT *\r\n-- é\nFROM Tab WHERE a = '漢𝄞' LIMIT «1»"],
    ["Unsupported clause: GROUP BY", "SELECT a FROM Tab GROUP BY «a» HAVING a > 1"],
    ...each({ INT: "1", DECIMAL: "1.5", FLOAT: "1e3", STRING: '"é"', STRUCT: "{a: 1}", LIST: "[1]" }, (type, text) => [`Ion Literals are not supported: ${type} under key root`, where(`a = «\`${text}\`»`)]),
  ],
  "for a name or a path": [
    ["Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', '-', '_', '.'.", "SELECT * FROM ab", 'SELECT * FROM Tab."a b"', 'INSERT INTO "" VALUE {}'],
    ["FROM clause may only contain a single table name", "INSERT INTO Tab.Absent VALUE {}"],
    ["This operation is not supported on an index", `UPDATE Tab.ByG SET a = 1 WHERE ${KEY}`, `DELETE FROM Tab.ByG WHERE ${KEY}`],
    ["Unexpected path component", where("l[«?»] = 1", "l[«1.5»] = 1", "l[«true»] = 1", "l[«k».j] = 1"), "SELECT «COUNT»(*) FROM Tab", "SELECT a, «size»(a) FROM Tab", "SELECT «'a'» FROM Tab"],
    ["List index is not within the allowable range; index: [-12]", where("l[-«12»] = 1")],
    ["Duplicate identifiers in select clause: a", "SELECT a, a FROM Tab"],
  ],
  "for a literal": [
    ...each({ "": "1e2147483645", ".x": "{'x': 1e126}", "[1]": "[0, -1e126]", ".y[0]": "{'y': [1e126]}" }, (way, text) => [`${OVERFLOW} under root${way}`, set(text), insert(text)]),
    ["Number underflow. Attempting to store a number with magnitude smaller than supported range under root", set("1e-131", "1e2147483646")],
    ["Negative zero decimal is not supported under key root", set("-«0.0»", "- «0e1»", "-(«.0»)")],
    ["Unsupported data type: size under key root", insert("«size»(a)")],
    ["Unsupported data type: q under key root", insert("«q»")],
    ["Unsupported data type: Parameter under key root.k", insert("{'k': «?»}")],
    ["Unsupported data type: Parameter under key root[0].k", set("[{'k': «?»}]")],
    ["Empty bags are not supported", set("<<>>")],
    ["Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags", set("<<«true»>>", "<<1, «'a'»>>", "<<«?»>>")],
    [`${TOO_DEEP} under root${".n".repeat(32)}`, set(`${"{'n':".repeat(32)}1${"}".repeat(32)}`)],
  ],
  "for its condition": [
    ...["+", "-", "*", "/", "%", "||"].map((sign) => [`Unsupported operator in Condition Expression. Operator: ${sign}`, where(`a ${sign} 1 = 2`)]),
    ["Unsupported operator in Condition Expression. Operator: -", where("-a = 1")],
    ["Unsupported operator in Condition Expression. Operator: like", where("a LIKE 'x' AND moon(a)", "a NOT LIKE 'x' ESCAPE 'y'"), "SELECT * FROM Absent WHERE a LIKE 'x'"],
    ["WHERE clause must contain an expression that resolves to a boolean", where("a", "true", "size(l)")],
    ["The arguments to AND/OR must be Expressions", where("a = 1 AND b", "true OR a = 1")],
    ["The argument to NOT must be a Type or Expression", where("NOT a")],
    ["A condition can only be compared with true or false", where("(a «<» 1) = 2")],
    ["Unrecognized function: moon", where("«Moon»(a) AND a LIKE 'x'"), set("«moon»(a)")],
    ["Unrecognized function: upper", where("«UPPER»(a) = 'A'")],
    ["Operator or function requires a document path; operator or function: attribute_not_exists", where("attribute_not_exists(?)")],
    ["Incorrect number of operands for operator or function; operator or function: contains, number of operands: 1", where("contains(a)")],
    ["Incorrect number of operands for operator or function; operator or function: size, number of operands: 0", where("size() = 1")],
    ["Incorrect operand type for operator or function; operator or function: BETWEEN, operand type: SS", where("a BETWEEN <<'a'>> AND 1")],
    ...each({
      INT: "Integer", INTEGER: "Integer", INT4: "Integer4", INT8: "Integer8", BIGINT: "Integer8", SMALLINT: "Smallint", FLOAT: "Float", "DECIMAL(5, 2)": "Decimal",
      TIMESTAMP: "Timestamp", "VARCHAR(9)": "CharacterVarying", "CHARACTER VARYING": "CharacterVarying", SYMBOL: "Symbol", BAG: "Bag",
    }, (type, name) => [`Unsupported data type for IS operator: ${name}Type. Supported data types are [MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST]`, where(`«abc» IS ${type}`)]),
    ["The left hand side argument to IS must be a Variable Reference, Literal, or Path", where("? IS NULL")],
  ],
  "for its keys": [
    [`${INTO_KEY}Key p`, where("p.x = 1", "a = 1 OR p[0] IS MISSING"), "SELECT p.x FROM Tab", remove("p.x = 1 AND s.x = 1", "s = 1 AND s = 2 AND p.x > 1")],
    [`${INTO_KEY}Key: s`, remove(`${KEY} AND s.x IS MISSING`, `${KEY} AND p.x = s.x`)],
    ["Key value must be of type S, N, or B. Key name: p, Key type: BOOL", where("p = true", "p IN ['a', true]"), remove("p = true AND s = 1")],
    ["Key attribute's data type should match its data type in table's schema: Key s", where("p = 1 AND s > 'x'", "p = 'a' AND s IN [1, 1, 'x']", "p = 'a' AND s = 'x' OR a = 1")],
    [`${P}Size of hashkey has exceeded the maximum size limit of2048 bytes`, where(`p IN ['a', '${"x".repeat(2049)}']`)],
    ["Filter Expression can only contain non-primary key attributes: Primary key attribute: s", where("p = 'a' AND s = a", "p = 'a' AND (NOT s = 1 OR a = 2)")],
    ["A statement may name at most 5000 keys and ranges of keys", where(Array(40).fill("(p = 'a' OR p = 'a')").join(" AND "))],
    ["Argument to ORDER BY must be of type VariableReference. Type: PATH", where("p = 'a' ORDER BY «m».k")],
    ["Argument to ORDER BY must be of type VariableReference. Type: s", where("p = 'a' ORDER BY «'s'»")],
    ["Overlapping conditions with range keys are not supported in where clause", where("p IN ['a', 'b', 'a'] ORDER BY s"), "SELECT * FROM Tab.ByG WHERE g = 'x' AND (begins_with(p, 'a') OR p = 'ab')"],
    ["Must have at least one non-optional hash key condition in WHERE clause when using ORDER BY clause.", where("p = 'a' AND s <> 1 ORDER BY s")],
    ["Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.", where("p IN ['a', 'b'] ORDER BY s")],
    ["Multiple conditions on same key s. Only single item Update/Insert/Delete are supported", remove(`${KEY} AND s = 2`)],
  ],
  "for its index": [
    [`${P}Global secondary index ByG does not project [z, a]`, "SELECT z, g, a FROM Tab.ByG"],
    [`${P}Secondary index ByG does not project one or more filter attributes: [a]`, ["NOT a = 1", "a IS MISSING", "(s = 1 OR a = 1)"].map((filter) => `SELECT * FROM Tab.ByG WHERE g IN ['x', 'y'] AND ${filter}`)],
    ["PartiQL statements cannot be executed on tables with multi-attribute HASH keys or multi-attribute RANGE keys.", "SELECT * FROM Tab.Wide", "SELECT * FROM Tab.Wide WHERE g = 1 ORDER BY a", "SELECT a, a FROM Tab.Wide WHERE a LIKE 'x'"],
    [`${OVERFLOW} under root`, "SELECT * FROM Tab.Wide WHERE a = 1e126"],
  ],
  "for what it sets": [
    ["The function is not allowed in an update expression; function: size", set("size(a)", "1 + SIZE(a)")],
    ["IS operator is not supported in update expressions", set("b IS NULL")],
    ["Unsupported operator in Update Expression. Operator: >", set("b > 1")],
    ...["set_add", "set_delete"].flatMap((name) => [
      [`${name.toUpperCase()} must have exactly two arguments`, set(`«${name}»(a)`)],
      [`The first argument to ${name.toUpperCase()} must equal the assignment value`, set(`«${name}»(b, <<1>>)`, `«${name}»(<<1>>, a)`)],
      [`The second argument to ${name.toUpperCase()} must be a value with type SET`, set(`${name}(«a», [1])`, `${name}(«a», ?)`, `${name}(«a», b)`)],
    ]),
  ],
};

/**
 * @param {string} marked a statement
 * @returns {string} " at line:column:length" of the token between «», or nothing
 */
function position(marked) {
  const [head, token] = marked.split(/[«»]/);
  const lines = head.split("\n");
  return token ? ` at ${lines.length}:${[...lines.at(-1)].length + 1}:${[...token].length}` : "";
}

describe("a statement is refused", () => {
  const db = useServer();
  const refused = (Statement, sentence, Parameters) => db.invalid("ExecuteStatement", { Statement, Parameters }, sentence);
  before(() => db.makeTable("Tab", "N", { attributes: [attribute("g")], input: { GlobalSecondaryIndexes: [index("ByG", "g", "p", KEYS_ONLY), index("Wide", ["g", "p"])] } }));

  for (const [why, refusals] of Object.entries(REFUSALS))
    for (const [sentence, ...statements] of refusals)
      for (const marked of statements.flat())
        it(`${why}: ${JSON.stringify(marked.slice(0, 100))}`, () => refused(marked.replace(/[«»]/g, ""), sentence + position(marked), marked.includes("?") ? [S("x")] : undefined));

  it("with the bytes of binary bounds", () => refused(...where("a BETWEEN ? AND ?"), /lower bound operand: AttributeValue: \{B:\[Mg==\]\}, upper bound operand: AttributeValue: \{B:\[MQ==\]\}$/, [B("2"), B("1")]));
  it("for a parameter of 33 lists before it is read", () => refused("NO SENSE", `${TOO_DEEP}: Attributes in the item have nested levels beyond supported limit`, [nested(34)]));
  it("for a parameter of 32 lists only when that is written", async () => {
    await refused(...insert("?"), TOO_DEEP, [nested(33)]);
    await db.ask("ExecuteStatement", { Statement: insert("?")[0], Parameters: [nested(32)] });
    await refused(...set("?"), TOO_DEEP, [nested(33)]);
    assert.deepEqual(await db.ask("ExecuteStatement", { Statement: where("v = ?")[0], Parameters: [nested(33)] }), { Items: [] });
  });
});
