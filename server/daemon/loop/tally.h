/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_TALLY_H
#define PL_DAEMON_LOOP_TALLY_H

#include "base/bytes.h"
#include "base/hash_table.h"

#include <pthread.h>
#include <stdatomic.h>

/**
 * Calls, errors and time by name, for the tables, the procedures or the access keys of one I/O thread.
 *
 * That thread alone counts, finds, adds and removes. It takes the lock only to add and remove, so counting costs no
 * more than a few additions. Other threads read through pl_tally_merge().
 */
struct pl_tally {
    pthread_mutex_t lock;
    struct pl_hash_table entries;
};

/** It stays at its address until it is removed. */
struct pl_tally_entry {
    _Atomic uint64_t calls, total_ns, max_ns;
    _Atomic uint64_t errors;
    _Atomic uint64_t rejected; /* the errors that came from a condition or a Lua function's refusal */
    _Atomic uint64_t untimed;  /* the calls whose time is not known */
    /* The calls that have committed across groups only for their reads, and the latest `remote_read_id` (struct pl_reply_call). */
    _Atomic uint64_t remote_read_calls;
    _Atomic uint32_t remote_read_id;

    /* Which request was last counted here, so that a batch counts once for each table. Not read by other threads. */
    uint64_t request_number;

    struct pl_hash_entry link;
    size_t name_len;
    char name[] __attribute__((counted_by(name_len)));
};

enum pl_tally_kind { PL_TALLY_TABLE, PL_TALLY_PROCEDURE, PL_TALLY_KEY, PL_TALLY_KIND_TOTAL };

/** "table", "procedure" or "key". */
const char *pl_tally_kind_name(enum pl_tally_kind kind);

static inline struct pl_bytes pl_tally_name(const struct pl_tally_entry *entry)
{
    return pl_bytes(entry->name, entry->name_len);
}

void pl_tally_init(struct pl_tally *tally);
void pl_tally_deinit(struct pl_tally *tally);

/** NULL: there is none. */
struct pl_tally_entry *pl_tally_find(const struct pl_tally *tally, struct pl_bytes name);

/** A new entry of zeroes, for a name that has none. NULL: no memory. */
struct pl_tally_entry *pl_tally_add(struct pl_tally *tally, struct pl_bytes name);

/** Free the entries for which `is_gone` returns true. */
void pl_tally_remove_if(struct pl_tally *tally,
                        bool (*is_gone)(void *state, const struct pl_tally_entry *entry), void *state);

/** Add the counts of `from`, which may belong to another thread, to the caller's own `sum`. PL_ENOMEM. */
int pl_tally_merge(struct pl_tally *sum, struct pl_tally *from);

/** All entries, those with the most time first. The caller frees the array. NULL: no memory. */
const struct pl_tally_entry **pl_tally_sorted(const struct pl_tally *tally);

/** For a counter that only one thread writes, which needs no locked instruction. */
static inline void pl_counter_add(_Atomic uint64_t *counter, uint64_t amount)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + amount,
                          memory_order_relaxed);
}

static inline void pl_tally_count_call(struct pl_tally_entry *entry, uint64_t duration_ns)
{
    pl_counter_add(&entry->calls, 1);
    pl_counter_add(&entry->total_ns, duration_ns);
    if (duration_ns > atomic_load_explicit(&entry->max_ns, memory_order_relaxed))
        atomic_store_explicit(&entry->max_ns, duration_ns, memory_order_relaxed);
}

#endif
