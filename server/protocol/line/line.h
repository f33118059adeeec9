/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_LINE_LINE_H
#define PL_PROTOCOL_LINE_LINE_H

#include "model/tables.h"
#include "protocol/line/verbs.h"

/** Which requests without a tag keep their order: all, or those with the same partition key, or those for the same item. */
enum pl_line_order { PL_LINE_ORDER_ALL, PL_LINE_ORDER_KEY, PL_LINE_ORDER_ITEM };

/**
 * The line protocol: bytes ⇄ operations.
 *
 *     request   [#tag] VERB arguments clauses \n
 *     reply     [#tag] OK [json]
 *               [#tag] ERR Code sentence
 *               [#tag] ROW json          any number of them, and then
 *               [#tag] END json          {"count":2,"scanned":2,"next":{..},"capacity":{..}}
 *
 * JSON is the plain dialect of model/json/json.h, always on one line.
 *
 * A single-item operation replies with OK alone when there is nothing to show. With CAPACITY it replies with
 * ROW and END. With ELSE ALL_OLD, a failed condition shows the stored item as a ROW before its ERR.
 *
 * A cancelled transaction has a ROW {"reasons":[..]} before its ERR, in the order of the request. A
 * transaction that reads has a ROW for each item in that order, null where there is none.
 *
 * An EVAL has a ROW {"printed":".."} for each line that it has printed, before its OK or ERR.
 *
 * A batch leaves out what a table has no throughput for, and a BATCH GET what exceeds its 16 MB. The END then
 * has "unprocessed":{..}, in the form of a batch's argument. Rows may also be followed by an ERR when reading
 * on failed.
 */
struct pl_line {
    struct pl_bytes text; /* the whole line, without its end */
    struct pl_bytes tag;  /* with its '#'; empty: none */
    const struct pl_verb *verb;
    struct pl_bytes rest; /* what follows the verb */
    struct pl_bytes
        word; /* of STATS, HELLO, HELP, AUTH, INVALIDATE: the word after the verb; of TAIL: after FROM; of WATCH: its JSON; of CLIENTS: after CLOSE; or empty */
    union {
        struct pl_bytes proof; /* of AUTH; or empty */
        struct pl_bytes value; /* of CONFIG SET, whose `word` is the setting's name */
    };
    uint32_t arguments_len; /* of `rest`, up to the clauses */
    uint32_t deadline_len;  /* of the DEADLINE clause, with which `rest` and `text` end; 0: there is none */
    bool confirms_clock;    /* of NODE */
    bool lists_nodes;       /* of NODE */
    bool removes;           /* of NODE, whose `word` is a name: REMOVE, and not LEAD */
    bool only_checks;       /* of RELOAD: CHECK */
    bool is_forced;         /* of RELOAD: FORCE */
    struct pl_line_ring {
        /* WHERE fills in the operation as a GET does. */
        enum {
            PL_LINE_RING_SHOW,
            PL_LINE_RING_WHERE,
            PL_LINE_RING_ON,
            PL_LINE_RING_MOVE,
            PL_LINE_RING_PAUSE,
            PL_LINE_RING_RESUME,
            PL_LINE_RING_GROUPS
        } action;
        uint16_t partition, group; /* of MOVE */
        uint16_t count;            /* of GROUPS; 0: AUTO */
        bool is_for_cache;         /* of SHOW: it was asked for as LEADERS */
    } ring;
    enum pl_line_order order; /* of ORDER */
    /* Of REGION, as far as permissions depend on it. Its `word` is the table, the region, or empty. engine/region/ reads the rest. */
    enum pl_line_region {
        PL_LINE_REGION_HELLO,
        PL_LINE_REGION_LIST,
        PL_LINE_REGION_INSPECT,   /* WAIT, VERIFY */
        PL_LINE_REGION_CHANGE,    /* ADD, REMOVE, REJOIN, KEEP */
        PL_LINE_REGION_SWITCH,    /* PAUSE, RESUME */
        PL_LINE_REGION_REPLICATE, /* what regions ask each other about a table */
    } region;
};

enum { PL_LINE_TAG_MAX = 64, PL_LINE_BATCH_GET_MAX = 100, PL_LINE_BATCH_WRITE_MAX = 25 };

/** True when the line has only white space: it is no request and gets no reply. */
bool pl_line_is_blank(struct pl_bytes text);

/**
 * Find tag and verb, which is enough to know whether a request may run yet. `out` holds views into `text`. On
 * failure (PL_EUNKNOWN, PL_ESYNTAX) `out` still has the tag when that could be read.
 */
int pl_line_read(struct pl_bytes text, struct pl_line *out, struct pl_reason *why);

/**
 * Read arguments and clauses into `op`, which is fresh (pl_operation_reset()). Its views point into
 * op->arena, op->bytes and the line, which must live as long as `op`. PL_ESYNTAX and PL_EINVALID name the
 * argument and say what was expected. On failure `op` can only be reset.
 */
int pl_line_parse(struct pl_line *line, struct pl_operation *op, struct pl_reason *why);

/**
 * Cut a DEADLINE clause, with the space before it, off the end of `text`, and return its time. 0: there is none.
 * The clause always stands last, so that it is found without parsing the line.
 */
uint64_t pl_line_cut_deadline(struct pl_bytes *text);

/* Replies. Each appends whole lines to `out`. A lack of memory shows in pl_buf_status(). */
void pl_line_write_ok(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json); /* json may be empty */
void pl_line_write_error(struct pl_buf *out, struct pl_bytes tag, int rc, const struct pl_reason *why);
void pl_line_write_row(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op,
                       struct pl_item item);
/** The end of a finished operation's reply: OK, END or ERR, as `op->reply` requires. */
void pl_line_write_reply(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op);
/* A row, or the end, of a reply that is no operation's: `json` is an object on one line. */
void pl_line_write_row_of(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json);
void pl_line_write_end_of(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json);
/**
 * `database` is its identity, in binary. `instance` may be empty. It is left out of a HELLO without a version, whose reply is the
 * same after a restart. So is `founded_from` (model/instance.h), which is binary and may be empty too.
 * Returns the protocol version that was agreed on, or 0 after an ERR.
 */
int pl_line_write_hello(struct pl_buf *out, const struct pl_line *line, struct pl_bytes database,
                        struct pl_bytes founded_from, const char *instance);
void pl_line_write_help(struct pl_buf *out, const struct pl_line *line);
void pl_line_write_tables(struct pl_buf *out, struct pl_bytes tag, const struct pl_tables *tables);

#endif
