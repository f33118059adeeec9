/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_VERBS_H
#define PL_PROTOCOL_LINE_VERBS_H

#include "model/operation.h"
#include "protocol/access/permission.h"

/**
 * The line protocol's verbs and clauses, as data. Parsing, HELP and the shell's completion all read these
 * tables, so the help always agrees with the parser. Permissions, forwarding and the cache ask a verb's row too.
 */
enum pl_verb_name {
    PL_VERB_PUT,
    PL_VERB_GET,
    PL_VERB_UPDATE,
    PL_VERB_DEL,
    PL_VERB_QUERY,
    PL_VERB_SCAN,
    PL_VERB_COUNT,
    PL_VERB_SEARCH,
    PL_VERB_BATCH,
    PL_VERB_TRANSACT,
    PL_VERB_CALL,
    PL_VERB_EVAL,
    PL_VERB_TABLES,
    PL_VERB_DESCRIBE,
    PL_VERB_CREATE,
    PL_VERB_ALTER,
    PL_VERB_DROP,
    PL_VERB_RECOVERY,
    PL_VERB_TAIL,
    PL_VERB_DEADLETTERS,
    PL_VERB_JOB,
    PL_VERB_RING,
    PL_VERB_NODES,
    PL_VERB_NODE,
    PL_VERB_REGION,
    PL_VERB_STATS,
    PL_VERB_RELOAD,
    PL_VERB_UPGRADE,
    PL_VERB_CHECK,
    PL_VERB_BACKUP,
    PL_VERB_ARCHIVE,
    PL_VERB_PING,
    PL_VERB_HELLO,
    PL_VERB_AUTH,
    PL_VERB_HELP,
    PL_VERB_ORDER,
    PL_VERB_QUIT,
    PL_VERB_WATCH,
    PL_VERB_INVALIDATE,
    PL_VERB_HEALTH,
    PL_VERB_METRICS,
    PL_VERB_WHOAMI,
    PL_VERB_SYNC,
    PL_VERB_CLIENTS,
    PL_VERB_CONFIG,
    PL_VERB_PROBLEMS,
    PL_VERB_TOTAL
};

/** The arguments that stand between a verb and its clauses, in order. */
enum pl_argument {
    PL_ARGUMENT_NONE,
    PL_ARGUMENT_TABLE,        /* a table's name */
    PL_ARGUMENT_SOURCE,       /* table or table/index */
    PL_ARGUMENT_ITEM,         /* a JSON object: the item to store */
    PL_ARGUMENT_KEY,          /* a JSON object: exactly the key */
    PL_ARGUMENT_VECTOR,       /* a JSON array of numbers, or the JSON string of a text search */
    PL_ARGUMENT_DEFINITION,   /* [table] and a JSON object in the form of model/table.h */
    PL_ARGUMENT_CHANGES,      /* a JSON object: the members of the definition to replace */
    PL_ARGUMENT_BATCH,        /* GET or WRITE, and a JSON object with a member for each table */
    PL_ARGUMENT_TRANSACTION,  /* [TOKEN "token"] and a JSON array with an object for each item */
    PL_ARGUMENT_CALL,         /* a procedure's name, [a JSON object] and [TOKEN "token"] */
    PL_ARGUMENT_EVAL,         /* Lua source as a JSON string, and then as for a call */
    PL_ARGUMENT_WORD,         /* a word that may be left out */
    PL_ARGUMENT_FROM,         /* FROM and a word; may be left out */
    PL_ARGUMENT_DEAD_LETTERS, /* FROM id, REPLAY id or PURGE id; may be left out */
    PL_ARGUMENT_JOB,          /* a job's name */
    PL_ARGUMENT_NODE,         /* LEAD or REMOVE, and a node's name */
    PL_ARGUMENT_RELOAD,       /* CHECK; may be left out */
    PL_ARGUMENT_ORDER,        /* KEY or ALL */
    PL_ARGUMENT_RING,         /* what RING is to do; may be left out */
    PL_ARGUMENT_REGION,       /* what REGION is to do, and the rest of the line */
    PL_ARGUMENT_RECOVERY,     /* what RECOVERY is to do, and the rest of the line */
    PL_ARGUMENT_ARCHIVE,      /* what ARCHIVE is to do, and the rest of the line */
    PL_ARGUMENT_WATCH,        /* a JSON object, which daemon/line/watch.h reads */
    PL_ARGUMENT_CLIENTS,      /* CLOSE and a connection's ID; may be left out */
    PL_ARGUMENT_CONFIG,       /* SET, a setting's name and its value; may be left out */
    PL_ARGUMENT_PROBLEMS,     /* LOG, which becomes the line's `word`; may be left out */
    PL_ARGUMENT_ACCESS_KEY,   /* an access key's id */
    PL_ARGUMENT_PROOF,        /* that the client has its secret; may be left out */
};

enum { PL_VERB_ARGUMENTS_MAX = 2 };

/**
 * Clauses follow the arguments in any order, each at most once.
 *
 * X(name, word, what it takes, grammar)
 */
#define PL_CLAUSE_MAP(X)                                                                                     \
    X(IF, "IF", CONDITION, "IF condition | IF @name [args]")                                                 \
    X(ELSE, "ELSE", ELSE, "ELSE ALL_OLD")                                                                    \
    X(SET, "SET", UPDATE, "SET path = value, ...")                                                           \
    X(REMOVE, "REMOVE", UPDATE, "REMOVE path, ...")                                                          \
    X(ADD, "ADD", UPDATE, "ADD path value, ...")                                                             \
    X(DELETE, "DELETE", UPDATE, "DELETE path set, ...")                                                      \
    X(RETURN, "RETURN", RETURNS, "RETURN ALL_OLD|ALL_NEW|UPDATED_OLD|UPDATED_NEW|NONE")                      \
    X(WHERE, "WHERE", KEY_CONDITION, "WHERE key condition")                                                  \
    X(FILTER, "FILTER", FILTER, "FILTER condition")                                                          \
    X(SELECT, "SELECT", PROJECTION, "SELECT path, ... | *")                                                  \
    X(COUNT, "COUNT", NOTHING, "COUNT")                                                                      \
    X(LIMIT, "LIMIT", LIMIT, "LIMIT n")                                                                      \
    X(ASC, "ASC", NOTHING, "ASC")                                                                            \
    X(DESC, "DESC", NOTHING, "DESC")                                                                         \
    X(AFTER, "AFTER", START_KEY, "AFTER {key}")                                                              \
    X(CONSISTENT, "CONSISTENT", NOTHING, "CONSISTENT")                                                       \
    X(SEGMENT, "SEGMENT", SEGMENT, "SEGMENT i OF n")                                                         \
    X(NAMES, "NAMES", NAMES, "NAMES {\"#name\":\"attribute\"}")                                              \
    X(VALUES, "VALUES", VALUES, "VALUES {\":name\":value}")                                                  \
    X(CAPACITY, "CAPACITY", CAPACITY, "CAPACITY TOTAL|INDEXES")                                              \
    X(RAW, "RAW", NOTHING, "RAW")                                                                            \
    X(DYNAMODB, "DYNAMODB", NOTHING, "DYNAMODB")                                                             \
    X(MATCH, "MATCH", MATCH, "MATCH ANY|ALL")                                                                \
    X(SNIPPETS, "SNIPPETS", SNIPPETS, "SNIPPETS name, ...")

enum pl_clause_name {
#define PL_CLAUSE_NAME(name, word, takes, grammar) PL_CLAUSE_##name,
    PL_CLAUSE_MAP(PL_CLAUSE_NAME)
#undef PL_CLAUSE_NAME
        PL_CLAUSE_TOTAL
};

enum pl_clause_takes {
    PL_TAKES_NOTHING,
    PL_TAKES_CONDITION,
    PL_TAKES_ELSE,
    PL_TAKES_UPDATE, /* the word itself belongs to the expression */
    PL_TAKES_RETURNS,
    PL_TAKES_KEY_CONDITION,
    PL_TAKES_FILTER,
    PL_TAKES_PROJECTION,
    PL_TAKES_LIMIT,
    PL_TAKES_START_KEY,
    PL_TAKES_SEGMENT,
    PL_TAKES_NAMES,
    PL_TAKES_VALUES,
    PL_TAKES_CAPACITY,
    PL_TAKES_MATCH,
    PL_TAKES_SNIPPETS,
};

struct pl_clause {
    const char *word;
    enum pl_clause_takes takes;
    const char *grammar;
};

/** All but operations have a handler in daemon/line/handlers.c. */
enum pl_verb_kind {
    PL_VERB_OPERATION, /* goes to the router as `operation` */
    PL_VERB_ADMIN,     /* about the node; may take a while, and may be forwarded */
    PL_VERB_CONTROL,   /* about the connection; answered at once */
    PL_VERB_LASTING,   /* sends rows for long, and has the connection to itself */
};

enum pl_verb_flag {
    PL_VERB_ANY_KEY = 1 << 0, /* every access key may use it */
    PL_VERB_NO_PIPELINE =
        1 << 1,               /* an operation that runs alone among its connection's requests without a tag */
    PL_VERB_CHANGES = 1 << 2, /* PL_VERB_ADMIN: it changes something, so a lost link does not repeat it */
    PL_VERB_STAYS_ON_NODE = 1 << 3, /* it is never forwarded to the leader */
    PL_VERB_NEEDS_NODE = 1 << 4,    /* PL_VERB_CONTROL: a cache cannot use its handler */
    PL_VERB_PASSES_CACHE =
        1 << 5, /* a cache sends it to the origin. It refuses others, unless it has its own answer */
    PL_VERB_LONG_POLL = 1 << 6,        /* it waits on purpose, so it is not logged as slow */
    PL_VERB_NEEDS_CONNECTION = 1 << 7, /* it is refused as a single line over HTTP */
    PL_VERB_ABOUT_PROCESS = 1 << 8,    /* PL_VERB_ADMIN: its handler needs no node, so a cache runs it too */
    PL_VERB_WRITES_LINES =
        1 << 9, /* PL_VERB_ADMIN: its handler writes whole lines, and not the JSON of an OK */
};

struct pl_verb {
    const char *word;
    enum pl_verb_kind kind;
    enum pl_operation_name operation; /* BATCH, TRANSACT: the arguments decide it */
    enum pl_argument arguments[PL_VERB_ARGUMENTS_MAX];
    uint32_t clauses; /* bit n: clause n may follow */
    bool open;        /* clients need not authenticate for it */
    /*
     * What it needs on the table that its first argument names, or else on `*`. Without one, limited keys are denied.
     * Operations need none here: see pl_access_require_operation().
     */
    enum pl_permission permission;
    unsigned flags; /* enum pl_verb_flag */
    const char *grammar;
    const char *summary;
    const char *example;
};

extern const struct pl_verb pl_verbs[PL_VERB_TOTAL];
extern const struct pl_clause pl_clauses[PL_CLAUSE_TOTAL];

/** NULL when there is no such verb. Upper case only. */
const struct pl_verb *pl_verb_find(struct pl_bytes word);

/** The verb that was probably meant by `word` (other case, one typing error), or NULL. */
const struct pl_verb *pl_verb_guess(struct pl_bytes word);

/** The clause whose first word is `word`, or PL_CLAUSE_TOTAL. */
enum pl_clause_name pl_clause_find(struct pl_bytes word);

#endif
