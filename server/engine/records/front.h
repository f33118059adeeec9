/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_FRONT_H
#define PL_ENGINE_RECORDS_FRONT_H

#include "model/key.h"

/**
 * What the queries of direct runs have learnt about the front of a collection. Each take from a queue leaves a deleted
 * key there. Without this memory, the next take would walk over all of those, and sort all writes in flight.
 *
 *     from            first               lowest_put
 *      ▾               ▾                   ▾
 *      ✗ ✗ ✗ ✗ ✗ ✗ ✗ ✗ ● ● ● ● ● ● ● ● ● ● ○ ● ○        ✗ deleted   ● stored   ○ put in flight
 *
 * A front describes the state with the writes in flight on top (inflight.h). Deletes, and applying what is in flight,
 * leave it true. Every put that goes in flight must be noted. When the state can change in any other way, or writes in
 * flight are dropped, all fronts must be forgotten. They belong to one shard and its thread.
 */
struct pl_front {
    struct pl_key prefix;      /* of the collection's store keys */
    struct pl_key from, first; /* no record has a key in [from, first) */
    struct pl_key lowest_put;  /* no put in flight has a lower key */
    bool may_have_puts;        /* false: no put is in flight at all */
};

enum { PL_FRONT_SLOTS = 256 };

/** Zeroes are an empty set. A slot has the front of the last collection that was looked up in it. */
struct pl_fronts {
    struct pl_front *slots[PL_FRONT_SLOTS];
};

/** Also frees all memory. The set can be used again. */
void pl_fronts_forget(struct pl_fronts *fronts);

void pl_fronts_note_put(struct pl_fronts *fronts, struct pl_bytes key);

/** The collection's front, which knows nothing if it is new. Good until the next call. NULL: there is no memory. */
struct pl_front *pl_fronts_get(struct pl_fronts *fronts, struct pl_bytes prefix);

/** Move `start` up over the keys that are known to have no record, without changing a front. False: it has not moved. */
bool pl_fronts_skip(struct pl_fronts *fronts, struct pl_bytes prefix, struct pl_key *start);

/**
 * Begin a walk upwards from the key `start`. If this returns true, the walk may seek `first` instead, and may report
 * what it finds with pl_front_set_first().
 */
bool pl_front_enter(struct pl_front *front, struct pl_bytes start);

/** `key` is the lowest record at or after `from`. NULL: there is none. */
void pl_front_set_first(struct pl_front *front, const struct pl_bytes *key);

/** `key` is the collection's lowest put in flight. NULL: there is none. */
void pl_front_set_lowest_put(struct pl_front *front, const struct pl_bytes *key);

/** Whether a put in flight may lie at or before `key`. NULL stands for the collection's end. */
bool pl_front_may_have_put(const struct pl_front *front, const struct pl_bytes *key);

#endif
