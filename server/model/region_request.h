/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_REGION_REQUEST_H
#define PL_MODEL_REGION_REQUEST_H

#include "model/version.h"

/**
 * What the replication of global tables asks of the engine. A request becomes an ordinary operation, which any router runs and
 * which has a wire form. Only the leader of the partition's owner answers, so PL_ENOTLEADER and PL_EMOVED are possible.
 * Every request is safe to repeat.
 *
 *     request ─▸ pl_region_request_write() ─▸ operation ┄▸ reply ─▸ pl_region_result_read() ─▸ result
 *
 * A channel is a pair of another incarnation and an arc. The arc is a partition of the one of both regions that has more.
 *
 * Errors of all kinds: PL_ENOTABLE. PL_EINVALID: the request is malformed. PL_ENOTFOUND: the table is not global, `own`
 * is not its incarnation, or `other` is unknown or removed. STATUS and the kinds for the catalog do not look at these two.
 */
enum pl_region_kind {
    /* Reads of `partition`, at its leader. */
    PL_REGION_STATUS, /* also of a local table */
    PL_REGION_PULL, /* the versions of `arc` that changed after `after`, except those that came from `other` */
    PL_REGION_SCAN,   /* digests of the items, from `start` on */
    PL_REGION_LOOKUP, /* the digest of the item with `key` */

    /*
     * Store `rows`, then `to` as the channel's position, and raise the clock floor. Waits up to 3 s for locks. PL_EINUSE: the
     * position is not `after`, or there are rows and the horizon is not `gc_horizon`. PL_EREGION: the table is joining or
     * detached. After any other failure the position is unchanged, but some rows may be stored: pull again after a pause.
     */
    PL_REGION_APPLY,
    /* Store that `other` has all of `arc` up to `after`. Nothing is written unless that is more than before.
     * With `is_old_copy`, give all histories a gap instead, which begins when `other` last acknowledged anything. */
    PL_REGION_ACKNOWLEDGE,

    /*
     * Changes of the catalog. PL_EINUSE: the table does not have `table_id` and `table_version`, or for CREATE it exists. After
     * a success every partition acts on the new state, even if the request changed nothing. After PL_EUNSURE some may not yet.
     */
    PL_REGION_SET,    /* store `global`, and apply `definition` as a patch. Once `own` is set, it must stay */
    PL_REGION_CREATE, /* create a table from `definition`, with `global` */
    PL_REGION_EMPTY, /* replace the table by an empty one with a new id, and with `global`; with `has_old_items` only its versions */
    PL_REGION_KEEP,  /* make it a local table */
    PL_REGION_DROP,  /* drop it, whatever its state and its deletion protection */
};

/** Partition `index` of `count`, which is a power of two. */
struct pl_arc {
    uint32_t index, count;
};

/** The arcs that `partition` shares with a region of `other_count` partitions: returns how many, beginning with `*first`. */
uint32_t pl_arcs_of(uint32_t partition, uint32_t partition_count, uint32_t other_count, struct pl_arc *first);

/** The partition that contains the arc. `partition_count` is at most `arc.count`. */
static inline uint16_t pl_arc_partition(struct pl_arc arc, uint32_t partition_count)
{
    return (uint16_t)(arc.index / (arc.count / partition_count));
}

/**
 * Whether the table was detached as a backup or an old copy, or has not finished its rejoin after that. Its triggers may then have
 * handled more than their checkpoints say. The state of the own incarnation stores this as LEAVING, which older releases ignore.
 */
bool pl_region_was_rolled_back(const struct pl_global *global);

/** A field is zero for the kinds that do not use it. */
struct pl_region_request {
    enum pl_region_kind kind;
    struct pl_bytes table;
    uint16_t partition;
    uint64_t own; /* the incarnation of the database that is asked */

    /* PULL, APPLY, ACKNOWLEDGE */
    uint64_t other;
    struct pl_arc arc;
    uint64_t after;

    /* PULL */
    uint32_t rows_max, bytes_max; /* 0: PL_REGION_PAGE_ROWS_MAX, PL_REGION_PAGE_BYTES */
    uint32_t wait_ms; /* how long the front may hold it while it finds nothing; the engine ignores this */

    union {                /* They share a field of the wire form. */
        bool is_old_copy;  /* ACKNOWLEDGE, with `after` 0, so that older nodes do nothing */
        bool is_caught_up; /* APPLY: the page was, so `complete` of the channel is stored too */
        bool finds_kept;   /* STATUS: set `has_kept` of the result */
    };

    /* APPLY */
    struct pl_bytes rows; /* see pl_version_row_put() */
    uint64_t to, clock_floor_us;
    uint64_t gc_horizon; /* of this partition, from a result that came before the pull was sent */

    struct pl_bytes locks;     /* STATUS: only these are looked for; empty: all */
    union {                    /* They share a field of the wire form, which older nodes accept and ignore. */
        struct pl_bytes start; /* SCAN: it begins after this `order` of any region's digest; may be empty */
        struct pl_bytes mark;  /* PULL: the last that `other` got. APPLY: the page's. Empty: there is none */
    };
    struct pl_item key; /* LOOKUP */

    /* The catalog. */
    uint32_t table_id;
    uint64_t table_version;
    const struct pl_global *global;
    struct pl_bytes
        definition; /* JSON, as for CREATE and ALTER. SET: may be empty, and must be for a module's table */
};

enum {
    PL_REGION_PAGE_ROWS_MAX = 2048,
    PL_REGION_PAGE_BYTES = 1 << 20,    /* a page ends with the row that reaches this */
    PL_REGION_PAGE_ENTRIES_MAX = 4096, /* that are looked at */
};

/** Views are good until the operation is reset. The kinds for the catalog have no result. */
struct pl_region_result {
    /** PULL: version rows. SCAN, LOOKUP: digests. STATUS: the channels that have a record. */
    struct pl_bytes rows;
    uint32_t row_count;
    uint64_t clock_floor_us; /* PULL, STATUS */
    uint64_t gc_horizon;     /* APPLY, STATUS */

    /* PULL */
    uint64_t to; /* the last entry that was looked at, or `after`: writes to other tables do not raise it */
    bool is_at_end;        /* of the list */
    bool is_caught_up;     /* also, all old items are listed, and the table is active or leaving */
    bool is_ahead;         /* `after` or `mark` was never given out here, so this is an old copy */
    uint64_t acknowledged; /* what is stored for the channel */

    /* APPLY. Each row is either received or a duplicate. */
    uint32_t received, duplicates, conflicts;
    union {                /* as in a request */
        uint32_t left_out; /* entries that an index could not take */
        uint32_t
            has_kept; /* STATUS: 1 if items that another region has expired early may not be listed again yet */
    };

    /* STATUS, which is read in this order. The channels and `has_kept` come before `last_sequence`. */
    uint32_t table_id;
    uint64_t table_version; /* that the partition acts on */
    struct pl_bytes
        locks; /* names the prepared transactions that will write to the table; empty: there are none */
    uint64_t last_sequence; /* the end of the list */
    uint64_t items, tombstones;

    union {                    /* as in a request */
        struct pl_bytes next;  /* SCAN: the next page's `start`; empty: the partition has no more */
        struct pl_bytes mark;  /* PULL: of the list, after the page was read */
        struct pl_bytes marks; /* STATUS: see pl_region_marks_find() */
    };
};

/** Make the fresh or reset `op` this request. All of it is copied. PL_ENOMEM. */
int pl_region_request_write(const struct pl_region_request *request, struct pl_operation *op);

/** Views into `op`, and memory in its arena. PL_EINVALID with the reply's sentence; PL_ENOMEM. */
int pl_region_request_read(struct pl_operation *op, struct pl_region_request *out);

/** Set `op->reply.text`, which is made in `op->reply_bytes`. PL_ENOMEM. */
int pl_region_result_write(const struct pl_region_result *result, struct pl_operation *op);

/** Returns the reply's `rc` if that is not 0. PL_ESYNTAX: the reply is malformed. */
int pl_region_result_read(const struct pl_operation *op, struct pl_region_result *out);

/* Rows. Writers append. Readers return views, and false at the end or if `in` fails. */

/** What a partition has stored about a channel. Without a record the numbers are 0. */
struct pl_region_channel {
    uint64_t other;
    uint32_t arc_index;
    uint64_t position;     /* in the other's list: all up to here is stored */
    uint64_t acknowledged; /* the other's position in this partition's list */
    /** 1 + the position after the last page that was caught up; 0: none was. A key that is written again moves past any other page. */
    uint64_t complete;
};

void pl_region_channel_put(struct pl_buf *rows, const struct pl_region_channel *channel);
bool pl_region_channel_take(struct pl_fields *in, struct pl_region_channel *out);

/**
 * A copy of a data directory draws the same sequence numbers again, for other writes. So does a process that resumes from a
 * snapshot of its memory. A *run* is one write to a list, or under load the writes of up to a second, and has a random id. Each
 * list remembers how far each run has written it, until all regions have acknowledged that. So it knows whether it has all that
 * a reader has seen. A mark is encoded as run u64 ▸ sequence u64.
 */
struct pl_region_mark {
    uint64_t run; /* 0: there is no mark */
    uint64_t sequence;
};

enum { PL_REGION_MARK_BYTES = 16 };

/** A view into `memory`, which is empty if there is no mark. */
struct pl_bytes pl_region_mark_encode(struct pl_region_mark mark, char memory[PL_REGION_MARK_BYTES]);
/** Bytes of another length are no mark. */
struct pl_region_mark pl_region_mark_decode(struct pl_bytes bytes);

/** The last mark that came through a channel. With `other` 0, the mark of the partition's own list. */
struct pl_region_channel_mark {
    uint64_t other;
    uint32_t arc_index;
    uint64_t position; /* of the channel at that time. Older releases advance a channel without a mark */
    struct pl_region_mark mark;
};

void pl_region_marks_put(struct pl_buf *marks, const struct pl_region_channel_mark *entry);
/** Zeroes if `marks` does not have the channel. */
struct pl_region_channel_mark pl_region_marks_find(struct pl_bytes marks, uint64_t other, uint32_t arc_index);

/** A SCAN gives only items that exist. A LOOKUP always gives one digest. */
struct pl_region_digest {
    /** Digests come in the order of these bytes, for any partition count. They begin with the key's hash, a big-endian u64. */
    struct pl_bytes order;
    struct pl_item key;
    struct pl_timestamp at; /* zeroes: there is neither an item nor a tombstone */
    uint64_t hash;          /* of the item; 0: there is none */
};

void pl_region_digest_put(struct pl_buf *rows, const struct pl_region_digest *digest);
bool pl_region_digest_take(struct pl_fields *in, struct pl_region_digest *out);

#endif
