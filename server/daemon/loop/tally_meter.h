/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_TALLY_METER_H
#define PL_DAEMON_LOOP_TALLY_METER_H

#include "daemon/loop/tally.h"
#include "model/table.h"
#include "protocol/access/access_key.h"

struct pl_loop;

enum { PL_TALLY_RECENT_COUNT = 32 };

/**
 * Decides which names one I/O thread counts. Clients can send any name, so only a name that exists gets an entry, and
 * the entry is freed when its table, procedure or key is gone.
 *
 * A cache or a spare cannot always tell whether a name exists. There a reply must prove it, and the number of such
 * names is limited. Only the loop's thread calls these functions.
 */
struct pl_tally_meter {
    struct pl_tally of[PL_TALLY_KIND_TOTAL];
    uint64_t request_number;                             /* of the request that is being counted */
    uint64_t pruned_request_number[PL_TALLY_KIND_TOTAL]; /* the same, when each kind was last pruned */

    /* These save hashing the name. A table that was dropped may leave its address to another, so its ID is kept too. */
    struct pl_recent_table {
        const struct pl_table *table;
        uint32_t id;
        struct pl_tally_entry *entry;
    } recent_tables[PL_TALLY_RECENT_COUNT];
    struct pl_recent_key {
        const struct pl_access_key *key;
        struct pl_tally_entry *entry;
    } recent_keys[PL_TALLY_RECENT_COUNT];
    struct pl_tally_entry
        *last_named; /* the result of the last pl_tally_meter_named() for a table; may be NULL */
};

/** The memory must be zeroed. */
void pl_tally_meter_init(struct pl_tally_meter *meter);
void pl_tally_meter_deinit(struct pl_tally_meter *meter);

/** The entry of a name that is known to exist. NULL: no memory. */
struct pl_tally_entry *pl_tally_meter_existing(struct pl_tally_meter *meter, enum pl_tally_kind kind,
                                               struct pl_bytes name);

/**
 * The entry of a name that a client has sent. `is_proven`: the reply shows that the name exists. NULL: it does not
 * exist, or there is no memory.
 */
struct pl_tally_entry *pl_tally_meter_named(struct pl_tally_meter *meter, struct pl_loop *loop,
                                            enum pl_tally_kind kind, struct pl_bytes name, bool is_proven);

/** Free the entries whose names are gone. Call this every few seconds, and whenever the loop adopts new keys. */
void pl_tally_meter_prune(struct pl_tally_meter *meter, struct pl_loop *loop, enum pl_tally_kind kind);

/** True if the loop is sure that there is no such table, procedure or key. */
bool pl_tally_is_gone(struct pl_loop *loop, enum pl_tally_kind kind, struct pl_bytes name);

/** False for text that cannot name a table or procedure. Such text may be a client's data, so never show it. */
bool pl_tally_is_name(struct pl_bytes text);

/* The next two return NULL if there is no memory. */

static inline struct pl_tally_entry *pl_tally_meter_table(struct pl_tally_meter *meter,
                                                          const struct pl_table *table)
{
    struct pl_recent_table *recent = &meter->recent_tables[table->id % PL_TALLY_RECENT_COUNT];

    if (recent->table != table || recent->id != table->id || recent->entry == NULL)
        *recent = (struct pl_recent_table){ table, table->id,
                                            pl_tally_meter_existing(meter, PL_TALLY_TABLE, table->name) };
    return recent->entry;
}

static inline struct pl_tally_entry *pl_tally_meter_key(struct pl_tally_meter *meter,
                                                        const struct pl_access_key *key)
{
    struct pl_recent_key *recent = &meter->recent_keys[(uintptr_t)key / 16 % PL_TALLY_RECENT_COUNT];

    if (recent->key != key || recent->entry == NULL)
        *recent = (struct pl_recent_key){ key, pl_tally_meter_existing(meter, PL_TALLY_KEY, key->id) };
    return recent->entry;
}

/** The name of the table that a `remote_read_id` (struct pl_reply_call) stands for, until the loop's turn ends. Empty: there is none. */
struct pl_bytes pl_tally_remote_table(struct pl_loop *loop, uint32_t remote_read_id);

#endif
