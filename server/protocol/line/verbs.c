/* SPDX-License-Identifier: MIT */
#include "protocol/line/verbs.h"

#include <strings.h>

#define BIT(clause) (UINT32_C(1) << PL_CLAUSE_##clause)

#define PLACEHOLDERS (BIT(NAMES) | BIT(VALUES) | BIT(CAPACITY))
#define GUARDED      (BIT(IF) | BIT(ELSE) | BIT(RETURN) | PLACEHOLDERS)
#define PAGED        (BIT(FILTER) | BIT(LIMIT) | BIT(AFTER) | BIT(CONSISTENT) | PLACEHOLDERS)

const struct pl_clause pl_clauses[PL_CLAUSE_TOTAL] = {
#define PL_CLAUSE_ENTRY(name, word, takes, grammar) [PL_CLAUSE_##name] = { word, PL_TAKES_##takes, grammar },
    PL_CLAUSE_MAP(PL_CLAUSE_ENTRY)
#undef PL_CLAUSE_ENTRY
};

const struct pl_verb pl_verbs[PL_VERB_TOTAL] = {
    [PL_VERB_PUT] = {
        .word = "PUT", .kind = PL_VERB_OPERATION, .operation = PL_OP_PUT,
        .arguments = { PL_ARGUMENT_TABLE, PL_ARGUMENT_ITEM }, .clauses = GUARDED | BIT(COUNT) | BIT(RAW) | BIT(DYNAMODB),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "PUT table {item} [IF condition | IF @name [args]] [ELSE ALL_OLD|DUPLICATE|REFUSAL] [RETURN ALL_OLD | COUNT] "
                   "[NAMES {..}] [VALUES {..}] [CAPACITY TOTAL|INDEXES] [RAW] [DYNAMODB]",
        .summary = "store an item, replacing any item with the same key",
        .example = "PUT Messages {\"ChatID\":\"chat#123\",\"MsgID\":\"001\",\"Text\":\"Hello!\"} "
                   "IF attribute_not_exists(MsgID)",
    },
    [PL_VERB_GET] = {
        .word = "GET", .kind = PL_VERB_OPERATION, .operation = PL_OP_GET,
        .arguments = { PL_ARGUMENT_SOURCE, PL_ARGUMENT_KEY },
        .clauses = BIT(SELECT) | BIT(CONSISTENT) | BIT(NAMES) | BIT(CAPACITY), .flags = PL_VERB_PASSES_CACHE,
        .grammar = "GET table[/index] {key} [SELECT path, ...] [CONSISTENT] [NAMES {..}] [CAPACITY TOTAL|INDEXES]",
        .summary = "read an item by its key, or by the value of a unique global index; a bare OK means that it does not exist",
        .example = "GET Messages {\"ChatID\":\"chat#123\",\"MsgID\":\"001\"} SELECT Text",
    },
    [PL_VERB_UPDATE] = {
        .word = "UPDATE", .kind = PL_VERB_OPERATION, .operation = PL_OP_UPDATE,
        .arguments = { PL_ARGUMENT_TABLE, PL_ARGUMENT_KEY },
        .clauses = BIT(SET) | BIT(REMOVE) | BIT(ADD) | BIT(DELETE) | GUARDED, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "UPDATE table {key} [SET path = value, ...] [REMOVE path, ...] [ADD path value, ...] "
                   "[DELETE path set, ...] [IF condition | IF @name [args]] [ELSE ALL_OLD|DUPLICATE|REFUSAL] "
                   "[RETURN ALL_OLD|ALL_NEW|UPDATED_OLD|UPDATED_NEW] [NAMES {..}] [VALUES {..}] "
                   "[CAPACITY TOTAL|INDEXES]",
        .summary = "change attributes of an item, creating the item if it does not exist",
        .example = "UPDATE Messages {\"ChatID\":\"chat#123\",\"MsgID\":\"001\"} "
                   "SET Likes = if_not_exists(Likes, 0) + 1 RETURN ALL_NEW",
    },
    [PL_VERB_DEL] = {
        .word = "DEL", .kind = PL_VERB_OPERATION, .operation = PL_OP_DELETE,
        .arguments = { PL_ARGUMENT_TABLE, PL_ARGUMENT_KEY }, .clauses = GUARDED | BIT(RAW),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "DEL table {key} [IF condition | IF @name [args]] [ELSE ALL_OLD|REFUSAL] [RETURN ALL_OLD] "
                   "[NAMES {..}] [VALUES {..}] [CAPACITY TOTAL|INDEXES] [RAW]",
        .summary = "delete an item by its key",
        .example = "DEL Messages {\"ChatID\":\"chat#123\",\"MsgID\":\"001\"} IF @author {\"user\":\"u_a\"}",
    },
    [PL_VERB_QUERY] = {
        .word = "QUERY", .kind = PL_VERB_OPERATION, .operation = PL_OP_QUERY,
        .arguments = { PL_ARGUMENT_SOURCE },
        .clauses = BIT(WHERE) | BIT(SELECT) | BIT(COUNT) | BIT(ASC) | BIT(DESC) | PAGED, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "QUERY table[/index] WHERE key condition [FILTER condition] [SELECT path, ... | COUNT] "
                   "[LIMIT n] [ASC|DESC] [AFTER {key}] [CONSISTENT] [NAMES {..}] [VALUES {..}] "
                   "[CAPACITY TOTAL|INDEXES]",
        .summary = "read the items of one partition key in sort key order, a page at a time",
        .example = "QUERY Messages WHERE ChatID = \"chat#123\" AND MsgID BETWEEN \"001\" AND \"010\" LIMIT 10 DESC",
    },
    [PL_VERB_SCAN] = {
        .word = "SCAN", .kind = PL_VERB_OPERATION, .operation = PL_OP_SCAN,
        .arguments = { PL_ARGUMENT_SOURCE },
        .clauses = BIT(SELECT) | BIT(COUNT) | BIT(SEGMENT) | PAGED, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "SCAN table[/index] [DUPLICATES] [FILTER condition] [SELECT path, ... | COUNT] [LIMIT n] [SEGMENT i OF n] "
                   "[AFTER {key}] [CONSISTENT] [NAMES {..}] [VALUES {..}] [CAPACITY TOTAL|INDEXES]",
        .summary = "read all items of a table or index, a page at a time",
        .example = "SCAN Messages FILTER contains(Text, \"Hello\") LIMIT 100",
    },
    [PL_VERB_COUNT] = {
        .word = "COUNT", .kind = PL_VERB_OPERATION, .operation = PL_OP_SCAN,
        .arguments = { PL_ARGUMENT_SOURCE },
        .clauses = BIT(WHERE) | BIT(FILTER) | BIT(CONSISTENT) | BIT(NAMES) | BIT(VALUES) | BIT(CAPACITY),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "COUNT table[/index] [WHERE key condition] [FILTER condition] [CONSISTENT] [NAMES {..}] "
                   "[VALUES {..}] [CAPACITY TOTAL|INDEXES]",
        .summary = "count the matching items across all pages",
        .example = "COUNT Messages WHERE ChatID = \"chat#123\"",
    },
    [PL_VERB_SEARCH] = {
        .word = "SEARCH", .kind = PL_VERB_OPERATION, .operation = PL_OP_SEARCH,
        .arguments = { PL_ARGUMENT_SOURCE, PL_ARGUMENT_VECTOR },
        .clauses = BIT(WHERE) | BIT(LIMIT) | BIT(SELECT) | BIT(NAMES) | BIT(VALUES) | BIT(MATCH) | BIT(AFTER) | BIT(SNIPPETS),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "SEARCH table/index \"text\" | [number, ...] [WHERE condition] [MATCH ANY|ALL] [LIMIT n] [AFTER \"cursor\"] "
                   "[SELECT path, ...] [SNIPPETS name, ...] [NAMES {..}] [VALUES {..}]",
        .summary = "find the best items of a text index, or the nearest ones of a vector index",
        .example = "SEARCH Docs/Similar [0.1, 0.7, 0.2] WHERE Tenant = \"acme\" LIMIT 5",
    },
    [PL_VERB_BATCH] = {
        .word = "BATCH", .kind = PL_VERB_OPERATION, .operation = PL_OP_BATCH_GET,
        .arguments = { PL_ARGUMENT_BATCH },
        .clauses = BIT(ELSE) | BIT(SELECT) | BIT(CONSISTENT) | BIT(NAMES) | BIT(CAPACITY),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "BATCH GET {\"table\":[{key}, ...]} [SELECT path, ...] [CONSISTENT] [NAMES {..}] [CAPACITY TOTAL] | "
                   "BATCH WRITE {\"table\":{\"put\":[{item}, ...],\"delete\":[{key}, ...]}} [CAPACITY TOTAL|INDEXES] "
                   "[ELSE REFUSAL]",
        .summary = "run up to 100 reads or 25 writes, not atomically; throttled entries are returned as "
                   "\"unprocessed\" and should be sent again",
        .example = "BATCH WRITE {\"Users\":{\"put\":[{\"UserID\":\"u_a\",\"Name\":\"Ada\"}],"
                   "\"delete\":[{\"UserID\":\"u_b\"}]}}",
    },
    [PL_VERB_TRANSACT] = {
        .word = "TRANSACT", .kind = PL_VERB_OPERATION, .operation = PL_OP_TRANSACT_WRITE,
        .arguments = { PL_ARGUMENT_TRANSACTION }, .clauses = BIT(CAPACITY) | BIT(RAW),
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "TRANSACT [TOKEN \"token\"] [{\"put\":\"table\",\"item\":{item}} | "
                   "{\"update\":\"table\",\"key\":{key},\"set\":\"SET path = value, ...\"} | "
                   "{\"delete\":\"table\",\"key\":{key}} | {\"check\":\"table\",\"key\":{key}}, ...] "
                   "[CAPACITY TOTAL|INDEXES] [RAW] [DEADLINE time], each with \"if\":\"condition\" (or \"@name\" and \"args\"), "
                   "\"else\":\"ALL_OLD\", \"names\":{..}, \"values\":{..} as needed | "
                   "TRANSACT [{\"get\":\"table\",\"key\":{key},\"project\":\"path, ...\",\"names\":{..}}, ...] "
                   "[CAPACITY TOTAL|INDEXES]",
        .summary = "write up to 100 items atomically, or read them from one snapshot",
        .example = "TRANSACT [{\"update\":\"Accounts\",\"key\":{\"Id\":\"a\"},\"set\":\"SET Euros = Euros - 5\","
                   "\"if\":\"Euros >= 5\"},{\"update\":\"Accounts\",\"key\":{\"Id\":\"b\"},"
                   "\"set\":\"SET Euros = Euros + 5\"}]",
    },
    [PL_VERB_CALL] = {
        .word = "CALL", .kind = PL_VERB_OPERATION, .operation = PL_OP_CALL, .arguments = { PL_ARGUMENT_CALL },
        .flags = PL_VERB_PASSES_CACHE | PL_VERB_NO_PIPELINE,
        .grammar = "CALL procedure [{arguments}] [AS \"caller\"] [TOKEN \"token\"] [SEEN \"version\"] [WAIT ms] [ELSE DUPLICATE|REFUSAL] "
                   "[DEADLINE time]",
        .summary = "run a Lua procedure as one transaction",
        .example = "CALL checkout {\"product\":\"mug\"} TOKEN \"order-17\"",
    },
    [PL_VERB_EVAL] = {
        .word = "EVAL", .kind = PL_VERB_OPERATION, .operation = PL_OP_CALL, .arguments = { PL_ARGUMENT_EVAL },
        .flags = PL_VERB_PASSES_CACHE | PL_VERB_NO_PIPELINE,
        .grammar = "EVAL \"lua source\" [{arguments}] [TOKEN \"token\"] [ELSE REFUSAL] [DEADLINE time]",
        .summary = "run Lua code as one transaction, with the variables db and args",
        .example = "EVAL \"return args.a + 2\" {\"a\":3}",
    },
    [PL_VERB_TABLES] = {
        .word = "TABLES", .kind = PL_VERB_ADMIN,
        .flags = PL_VERB_PASSES_CACHE | PL_VERB_WRITES_LINES | PL_VERB_ANY_KEY, /* its reply is filtered */
        .grammar = "TABLES",
        .summary = "list the tables with their keys, indexes and triggers",
        .example = "TABLES",
    },
    [PL_VERB_DESCRIBE] = {
        .word = "DESCRIBE", .kind = PL_VERB_OPERATION, .operation = PL_OP_DESCRIBE, .arguments = { PL_ARGUMENT_TABLE },
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "DESCRIBE table",
        .summary = "show a table's definition, its size, and the state of its indexes and time to live",
        .example = "DESCRIBE Messages",
    },
    [PL_VERB_CREATE] = {
        .word = "CREATE", .kind = PL_VERB_OPERATION, .operation = PL_OP_CREATE,
        .arguments = { PL_ARGUMENT_DEFINITION }, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "CREATE table {definition}",
        .summary = "create a table",
        .example = "CREATE Carts {\"partition_key\":\"UserID:S\",\"sort_key\":\"Product:S\","
                   "\"indexes\":{\"ByPrice\":{\"sort_key\":\"Price:N\",\"project\":\"all\"}}}",
    },
    [PL_VERB_ALTER] = {
        .word = "ALTER", .kind = PL_VERB_OPERATION, .operation = PL_OP_ALTER,
        .arguments = { PL_ARGUMENT_TABLE, PL_ARGUMENT_CHANGES }, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "ALTER table {changes}",
        .summary = "change fields of a table's definition; null removes a field",
        .example = "ALTER Carts {\"ttl\":\"ExpiresAt\"}",
    },
    [PL_VERB_DROP] = {
        .word = "DROP", .kind = PL_VERB_OPERATION, .operation = PL_OP_DROP, .arguments = { PL_ARGUMENT_TABLE },
        .flags = PL_VERB_PASSES_CACHE,
        .grammar = "DROP table",
        .summary = "delete a table and all its items",
        .example = "DROP Carts",
    },
    [PL_VERB_RECOVERY] = {
        .word = "RECOVERY", .kind = PL_VERB_OPERATION, .operation = PL_OP_RECOVER,
        .arguments = { PL_ARGUMENT_RECOVERY }, .flags = PL_VERB_PASSES_CACHE,
        .grammar = "RECOVERY LIST [table] | BACKUP table name | DELETE table id | "
                   "RESTORE table AS name [BACKUP id] [AT milliseconds]",
        .summary = "manage the backups inside the database, or restore a backup or an earlier time as a new table",
        .example = "RECOVERY LIST",
    },
    [PL_VERB_TAIL] = {
        .word = "TAIL", .kind = PL_VERB_LASTING, .arguments = { PL_ARGUMENT_TABLE, PL_ARGUMENT_FROM },
        .permission = PL_PERMISSION_READ,
        .grammar = "TAIL table [FROM oldest|latest|position]",
        .summary = "follow a table's stream until the client sends another line, which may be empty; "
                   "pass a reported position to FROM to resume",
        .example = "TAIL Messages FROM oldest",
    },
    [PL_VERB_DEADLETTERS] = {
        /*
         * REPLAY and PURGE write, and continue when the connection ends. Listing does neither. The arguments
         * tell them apart.
         */
        .word = "DEADLETTERS", .kind = PL_VERB_OPERATION, .operation = PL_OP_REPLAY_DEAD_LETTERS,
        .arguments = { PL_ARGUMENT_SOURCE, PL_ARGUMENT_DEAD_LETTERS }, .clauses = BIT(LIMIT) | BIT(AFTER),
        .flags = PL_VERB_NO_PIPELINE,
        .grammar = "DEADLETTERS table/trigger [FROM id] [AFTER {id}] [LIMIT n] | REPLAY id|ALL [FORCE] | PURGE id|ALL",
        .summary = "list, replay or delete the records that a trigger failed to process",
        .example = "DEADLETTERS Messages/welcome LIMIT 10",
    },
    [PL_VERB_JOB] = {
        .word = "JOB", .kind = PL_VERB_OPERATION, .operation = PL_OP_RUN_JOB, .arguments = { PL_ARGUMENT_JOB },
        .flags = PL_VERB_NO_PIPELINE,
        .grammar = "JOB name [STOP]",
        .summary = "run a job now and wait until it has finished, or stop its run",
        .example = "JOB report",
    },
    [PL_VERB_RING] = {
        .word = "RING", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_RING }, .flags = PL_VERB_CHANGES,
        .grammar = "RING [LEADERS | WHERE table {key} | MOVE partition group | PAUSE | RESUME | GROUPS n|AUTO | ON]",
        .summary = "show which nodes store the partitions or one key, or change how the ring spreads them",
        .example = "RING",
    },
    [PL_VERB_NODES] = {
        .word = "NODES", .kind = PL_VERB_CONTROL,
        .flags = PL_VERB_PASSES_CACHE | PL_VERB_ANY_KEY | PL_VERB_NEEDS_NODE, /* clients need it to find the leader */
        .grammar = "NODES",
        .summary = "show the role and state of each cluster node",
        .example = "NODES",
    },
    [PL_VERB_NODE] = {
        .word = "NODE", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_NODE },
        .permission = PL_PERMISSION_ADMIN, .flags = PL_VERB_CHANGES,
        .grammar = "NODE LEAD name | REMOVE name | LIST | CHECK | CONFIRM CLOCK",
        .summary = "make a node the leader, remove it permanently, list the nodes that answer now, "
                   "check that any one node may stop, or confirm that this server's clock is right",
        .example = "NODE LEAD n2",
    },
    [PL_VERB_REGION] = {
        .word = "REGION", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_REGION },
        .flags = PL_VERB_CHANGES | PL_VERB_LONG_POLL,
        .grammar = "REGION LIST [table] | ADD table region [STREAM] | REMOVE table region [FORCE] [DROP] | "
                   "WAIT table [seconds] | VERIFY table [cursor] | PAUSE region | RESUME region | "
                   "REJOIN table DISCARD | KEEP table [FORCE]",
        .summary = "show or change the regions of global tables; used by perilune region",
        .example = "REGION LIST",
    },
    [PL_VERB_STATS] = {
        .word = "STATS", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_WORD },
        .permission = PL_PERMISSION_READ, /* for hot keys; without a table it needs `admin` */
        .grammar = "STATS [table]",
        .summary = "show metrics for the server or for one table",
        .example = "STATS Messages",
    },
    [PL_VERB_RELOAD] = {
        .word = "RELOAD", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_RELOAD },
        .permission = PL_PERMISSION_ADMIN, .flags = PL_VERB_CHANGES,
        .grammar = "RELOAD [CHECK | FORCE]",
        .summary = "reload the Lua modules; if the new ones have an error, the old ones stay active. "
                   "CHECK only lists what would be created, rebuilt or discarded. "
"FORCE takes a cluster back to this node's older files",
        .example = "RELOAD",
    },
    [PL_VERB_UPGRADE] = {
        .word = "UPGRADE", .kind = PL_VERB_OPERATION, .operation = PL_OP_UPGRADE, .flags = PL_VERB_NO_PIPELINE,
        .grammar = "UPGRADE",
        .summary = "enable what this release adds, once all nodes have it; the previous release cannot open the data afterwards",
        .example = "UPGRADE",
    },
    [PL_VERB_CHECK] = {
        .word = "CHECK", .kind = PL_VERB_ADMIN, .permission = PL_PERMISSION_ADMIN,
        .grammar = "CHECK",
        .summary = "verify the checksums, indexes and counters of all stored data",
        .example = "CHECK",
    },
    [PL_VERB_BACKUP] = {
        .word = "BACKUP", .kind = PL_VERB_LASTING, .arguments = { PL_ARGUMENT_WORD }, .permission = PL_PERMISSION_READ,
        .flags = PL_VERB_NEEDS_CONNECTION,
        .grammar = "BACKUP [table]",
        .summary = "stream a snapshot of the database or of one table; used by perilune backup and export",
        .example = "BACKUP Messages",
    },
    [PL_VERB_ARCHIVE] = {
        .word = "ARCHIVE", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_ARCHIVE }, .permission = PL_PERMISSION_ADMIN,
        .flags = PL_VERB_STAYS_ON_NODE, /* its handler finds the group's leader */
        .grammar = "ARCHIVE INFO | START group destination | PAGE group [after] | LOG group cursor | "
                   "DONE group destination number cursor through_ms | OFF [group] | ANNOUNCE",
        .summary = "read the log for a continuous archive, or turn that off; used by perilune archive",
        .example = "ARCHIVE INFO",
    },
    [PL_VERB_PING] = {
        .word = "PING", .kind = PL_VERB_CONTROL, .open = true,
        .grammar = "PING",
        .summary = "check that the server responds",
        .example = "PING",
    },
    [PL_VERB_HELLO] = {
        .word = "HELLO", .kind = PL_VERB_CONTROL, .open = true, .arguments = { PL_ARGUMENT_WORD },
        .flags = PL_VERB_NEEDS_NODE,
        .grammar = "HELLO [protocol]",
        .summary = "show the server's version, or check that it supports a protocol version",
        .example = "HELLO 1",
    },
    [PL_VERB_AUTH] = {
        .word = "AUTH", .kind = PL_VERB_CONTROL, .open = true,
        .arguments = { PL_ARGUMENT_ACCESS_KEY, PL_ARGUMENT_PROOF }, .flags = PL_VERB_NEEDS_CONNECTION,
        .grammar = "AUTH id [proof]",
        .summary = "authenticate with an access key: send the id to get a nonce, then the id and the proof, "
                   "which is the hex HMAC-SHA-256 of the nonce keyed with the secret",
        .example = "AUTH app",
    },
    [PL_VERB_HELP] = {
        .word = "HELP", .kind = PL_VERB_CONTROL, .open = true, .arguments = { PL_ARGUMENT_WORD },
        .grammar = "HELP [verb]",
        .summary = "list all verbs, or show the syntax of one with an example",
        .example = "HELP PUT",
    },
    [PL_VERB_ORDER] = {
        .word = "ORDER", .kind = PL_VERB_CONTROL, .arguments = { PL_ARGUMENT_ORDER },
        .flags = PL_VERB_ANY_KEY | PL_VERB_NEEDS_CONNECTION,
        .grammar = "ORDER ALL | KEY | ITEM",
        .summary = "in a ring, keep all requests of this connection in order, or those for one partition key or item",
        .example = "ORDER KEY",
    },
    [PL_VERB_QUIT] = {
        .word = "QUIT", .kind = PL_VERB_CONTROL, .open = true, .flags = PL_VERB_NEEDS_CONNECTION,
        .grammar = "QUIT",
        .summary = "finish pending requests, then close the connection",
        .example = "QUIT",
    },
    [PL_VERB_WATCH] = {
        .word = "WATCH", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_WATCH },
        .flags = PL_VERB_ANY_KEY | PL_VERB_STAYS_ON_NODE | PL_VERB_LONG_POLL, /* its handler requires `read` on each table */
        .grammar = "WATCH {\"group\":n,\"after\":\"position\",\"tables\":[\"table\", ...],\"wait\":false}",
        .summary = "wait for changes that make cached entries invalid; used by perilune cache",
        .example = "WATCH {\"group\":0,\"tables\":[],\"wait\":false}",
    },
    [PL_VERB_INVALIDATE] = {
        .word = "INVALIDATE", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_WORD },
        .permission = PL_PERMISSION_WRITE,
        .grammar = "INVALIDATE [table]",
        .summary = "make a cache forget the entries of one table, or all; a server has none, and answers OK",
        .example = "INVALIDATE Messages",
    },
    [PL_VERB_HEALTH] = {
        .word = "HEALTH", .kind = PL_VERB_ADMIN,
        .flags = PL_VERB_ANY_KEY | PL_VERB_STAYS_ON_NODE, /* it shows no more than NODES */
        .grammar = "HEALTH",
        .summary = "list the nodes that answer now, and say which failures a write survives",
        .example = "HEALTH",
    },
    [PL_VERB_METRICS] = {
        .word = "METRICS", .kind = PL_VERB_ADMIN, .permission = PL_PERMISSION_ADMIN,
        .flags = PL_VERB_STAYS_ON_NODE | PL_VERB_ABOUT_PROCESS,
        .grammar = "METRICS",
        .summary = "show this server's requests, latencies and memory",
        .example = "METRICS",
    },
    [PL_VERB_WHOAMI] = {
        .word = "WHOAMI", .kind = PL_VERB_CONTROL, .flags = PL_VERB_ANY_KEY,
        .grammar = "WHOAMI",
        .summary = "show the access key in use, and its permissions",
        .example = "WHOAMI",
    },
    [PL_VERB_SYNC] = {
        .word = "SYNC", .kind = PL_VERB_ADMIN, .flags = PL_VERB_ANY_KEY | PL_VERB_STAYS_ON_NODE,
        .grammar = "SYNC",
        .summary = "make this node's later reads see all writes that other nodes have acknowledged",
        .example = "SYNC",
    },
    [PL_VERB_CLIENTS] = {
        .word = "CLIENTS", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_CLIENTS }, .permission = PL_PERMISSION_ADMIN,
        .flags = PL_VERB_STAYS_ON_NODE | PL_VERB_ABOUT_PROCESS | PL_VERB_WRITES_LINES,
        .grammar = "CLIENTS [CLOSE id]",
        .summary = "list this server's connections with their keys and running requests, or close one",
        .example = "CLIENTS",
    },
    [PL_VERB_CONFIG] = {
        .word = "CONFIG", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_CONFIG }, .permission = PL_PERMISSION_ADMIN,
        .flags = PL_VERB_STAYS_ON_NODE | PL_VERB_ABOUT_PROCESS,
        .grammar = "CONFIG [SET slow-ms|log-rejected|log-level value]",
        .summary = "show what this server logs, or change that until its next start",
        .example = "CONFIG SET slow-ms 100",
    },
    [PL_VERB_PROBLEMS] = {
        .word = "PROBLEMS", .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_PROBLEMS }, .permission = PL_PERMISSION_ADMIN,
        .flags = PL_VERB_STAYS_ON_NODE | PL_VERB_WRITES_LINES,
        .grammar = "PROBLEMS [LOG|JOBS]",
        .summary = "list failing jobs, triggers, migrations and scripts of all nodes, the scripts' log, or all jobs",
        .example = "PROBLEMS",
    },
};

const struct pl_verb *pl_verb_find(struct pl_bytes word)
{
    /* The other frequent verbs are at the start of the table. */
    if (pl_bytes_equal(word, pl_str(pl_verbs[PL_VERB_CALL].word)))
        return &pl_verbs[PL_VERB_CALL];
    for (int i = 0; i < PL_VERB_TOTAL; i++)
        if (pl_bytes_equal(word, pl_str(pl_verbs[i].word)))
            return &pl_verbs[i];
    return NULL;
}

/* True when `a` becomes `b` by one letter changed, left out, added, or swapped with its neighbour. */
static bool one_slip_apart(struct pl_bytes a, struct pl_bytes b)
{
    size_t front = 0, back = 0;
    size_t longer = a.len > b.len ? a.len : b.len, shorter = a.len > b.len ? b.len : a.len;

    if (longer - shorter > 1)
        return false;
    while (front < shorter && strncasecmp(&a.data[front], &b.data[front], 1) == 0)
        front++;
    while (back < shorter - front &&
           strncasecmp(&a.data[a.len - 1 - back], &b.data[b.len - 1 - back], 1) == 0)
        back++;
    if (front + back + 1 >= longer)
        return true;
    return a.len == b.len && front + back + 2 == a.len &&
           strncasecmp(&a.data[front], &b.data[front + 1], 1) == 0 &&
           strncasecmp(&a.data[front + 1], &b.data[front], 1) == 0;
}

/* Common words of other databases for the same verbs. */
static const struct {
    const char *word;
    enum pl_verb_name verb;
} synonyms[] = {
    { "DELETE", PL_VERB_DEL },  { "SET", PL_VERB_PUT },       { "INSERT", PL_VERB_PUT },
    { "SHOW", PL_VERB_TABLES }, { "LIST", PL_VERB_TABLES },   { "EXIT", PL_VERB_QUIT },
    { "INFO", PL_VERB_STATS },  { "DESC", PL_VERB_DESCRIBE },
};

const struct pl_verb *pl_verb_guess(struct pl_bytes word)
{
    if (word.len == 0)
        return NULL;
    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
        if (word.len == strlen(synonyms[i].word) && strncasecmp(word.data, synonyms[i].word, word.len) == 0)
            return &pl_verbs[synonyms[i].verb];
    for (int i = 0; i < PL_VERB_TOTAL; i++)
        if (word.len == strlen(pl_verbs[i].word) && strncasecmp(word.data, pl_verbs[i].word, word.len) == 0)
            return &pl_verbs[i];
    for (int i = 0; i < PL_VERB_TOTAL; i++)
        if (word.len > 2 && one_slip_apart(word, pl_str(pl_verbs[i].word)))
            return &pl_verbs[i];
    return NULL;
}

enum pl_clause_name pl_clause_find(struct pl_bytes word)
{
    for (int i = 0; i < PL_CLAUSE_TOTAL && word.len > 0; i++)
        if (word.data[0] == pl_clauses[i].word[0] && pl_bytes_equal(word, pl_str(pl_clauses[i].word)))
            return (enum pl_clause_name)i;
    return PL_CLAUSE_TOTAL;
}
