/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_GLOBAL_H
#define PL_MODEL_GLOBAL_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/error.h"

/**
 * A global table lives in several independent databases, its regions. An incarnation is one life of a region in one table.
 * This is what the catalog stores about them. Only PL_REGION_SET and the like (region_request.h), DROP and a restore change it.
 */
enum {
    PL_REGIONS_MAX = 8,
    PL_REGION_NAME_MAX = 63,
    PL_INCARNATIONS_MAX = 1024, /* including the removed ones */
};

/** True for 1 to 63 of [a-zA-Z0-9_.-]. */
bool pl_region_name_is_valid(struct pl_bytes name);

/** When and where something was written. Zeroes are before all others. */
struct pl_timestamp {
    uint64_t time_us; /* since 1970; at most PL_TIME_US_MAX */
    uint64_t incarnation;
    bool is_expired; /* the deletion, by its TTL, of the version with the same time and incarnation */
};

#define PL_TIME_US_MAX ((uint64_t)INT64_MAX)

/** By time, incarnation and `is_expired`, in that order. Below, equal to or above 0. */
int pl_timestamp_compare(struct pl_timestamp a, struct pl_timestamp b);

/** The numbers are stored. */
enum pl_global_state {
    PL_GLOBAL_JOINING, /* clients are refused */
    PL_GLOBAL_COPYING, /* clients are refused */
    PL_GLOBAL_ACTIVE,  /* only in this state do items expire, and are tombstones purged */
    PL_GLOBAL_LEAVING, /* clients may read */
    PL_GLOBAL_DETACHED /* clients may read */
};

/** "joining", "copying", ... */
const char *pl_global_state_name(enum pl_global_state state);

struct pl_incarnation {
    uint64_t id; /* random, and never 0 */
    struct pl_bytes region;
    uint32_t partition_count; /* of its database; a power of two */
    bool is_removed;
    enum pl_global_state
        state; /* as last heard. Of the own one, COPYING says that it was detached without a copy */
};

struct pl_global {
    enum pl_global_state state;
    uint64_t
        own; /* this database's incarnation, which is in the list. 0: it has none yet, and is not active */
    uint64_t founder; /* an item without a version counts as written by it at time 1 */
    const struct pl_incarnation *incarnations; /* sorted by id */
    uint32_t incarnation_count;
    bool pauses_expiry; /* because the clocks of the regions differ */
    bool is_dropped;    /* the table is to be dropped when it has left */
    /**
     * It has rejoined without being emptied, so its stream shows only what the copy changes. An item without a version is from
     * before, and loses to all versions. Clearing this after the copy sets `versions_filling`, which deletes those that are left.
     */
    bool has_old_items;

    /* The engine only stores these. */
    struct pl_timestamp settings_at; /* of the last change of the settings that regions share */
    struct pl_bytes notes;           /* whatever else engine/region/ must keep; at most 1 MiB */
};

/** NULL if the list does not have it. */
const struct pl_incarnation *pl_global_find(const struct pl_global *global, uint64_t id);

/** The name of this database's region; empty while `own` is 0. */
struct pl_bytes pl_global_own_region(const struct pl_global *global);

/** True if an incarnation other than the own one is not removed. */
bool pl_global_has_others(const struct pl_global *global);

/** Append it. A lack of memory shows in pl_buf_status(). */
void pl_global_encode(const struct pl_global *global, struct pl_buf *out);

/** Everything in the result lives in `arena`. PL_ECORRUPT if it breaks a rule above; PL_ENOMEM. */
int pl_global_decode(struct pl_bytes bytes, struct pl_arena *arena, struct pl_global **out);

#endif
