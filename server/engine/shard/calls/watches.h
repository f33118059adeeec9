/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_WATCHES_H
#define PL_ENGINE_SHARD_WATCHES_H

#include "base/hash_table.h"
#include "base/list.h"
#include "engine/execute/read_set.h"

/**
 * The index of a shard's parked calls (parked_calls.h). It only keeps the structure, and decides nothing.
 *
 * A *watch* is one condition: an item or a range still has a certain digest, or a time has not come. A *cohort* has the calls with
 * the same procedure, arguments and watches. All cohorts with the same condition share its watch, so it is checked once for all.
 */
struct pl_read_watch {
    struct pl_hash_entry slot;
    uint64_t id;
    struct pl_list subscriptions; /* never empty */
    struct pl_list changed;       /* in that list of the index, or in none */
    uint32_t woken_count;         /* woken calls whose outcome is not known yet */
    uint32_t next_wave_size;      /* how many to wake next; 0 means 1 */
    uint64_t woken_ns;
    int64_t until_ms;    /* not 0: it watches the time, and has no `read` */
    struct pl_read read; /* views into `entry` */
    char entry[];
};

struct pl_subscription {
    struct pl_list link;
    struct pl_read_watch *watch;
    struct pl_cohort *cohort;
};

struct pl_cohort {
    struct pl_hash_entry slot;
    struct pl_digest signature;
    struct pl_list link;         /* among all */
    struct pl_list calls;        /* struct pl_wait, oldest first */
    struct pl_read_watch *timer; /* may be NULL */
    bool must_poll;
    uint32_t subscription_count;
    struct pl_subscription subscriptions[];
};

struct pl_watches {
    struct pl_list cohorts;
    struct pl_list changed; /* watches whose condition may have become false */
    size_t size_bytes;

    /* Private. */
    struct pl_hash_table by_key, by_signature;
    uint64_t last_id;
};

void pl_watches_init(struct pl_watches *watches);
void pl_watches_deinit(struct pl_watches *watches);

/** Add an empty cohort that watches the entries of a read set, which are copied, and `until_ms` unless that is 0. NULL: no memory. */
struct pl_cohort *pl_watches_add_cohort(struct pl_watches *watches, struct pl_digest signature,
                                        struct pl_bytes reads, int64_t until_ms);
/** Free the cohort, and the watches that no other has. */
void pl_watches_remove_cohort(struct pl_watches *watches, struct pl_cohort *cohort);

/* NULL if there is none. */
struct pl_cohort *pl_watches_find_cohort(const struct pl_watches *watches, struct pl_digest signature);
struct pl_read_watch *pl_watches_find(const struct pl_watches *watches, uint64_t hash, uint64_t id);

/** Put the watch into the list `changed`, unless it is there. */
void pl_watches_mark(struct pl_watches *watches, struct pl_read_watch *watch);
/** Mark all that cover this store key of an item or a local index entry. */
void pl_watches_mark_key(struct pl_watches *watches, struct pl_bytes key);

#endif
