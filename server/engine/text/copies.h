/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_COPIES_H
#define PL_ENGINE_TEXT_COPIES_H

#include "base/list.h"
#include "base/logger.h"
#include "engine/text/copy.h"
#include "model/tables.h"

/**
 * The copies of text indexes that a node has in memory (engine/text/copy.h). Each replica has its own, and the node's *keeper* limits
 * their memory and gives out their background work.
 *
 * If an index has its table's partition key, each value has a copy, which its first search loads. When memory is short, those that
 * were searched least recently are dropped. Any other index has one copy, which is loaded in the background.
 *
 * Replaced texts take memory until a compaction. If that is why a copy does not fit, the copies that have them are loaded again.
 */
struct pl_text_keeper {
    uint64_t limit_bytes;
    struct pl_clock clock;
    const struct pl_logger *logger;
    /** Asks for calls of pl_text_keeper_work(). Any thread. NULL: there are no threads, and searches do all the work. */
    void (*wake)(void *state);
    void *state;

    /* Private. */
    _Atomic uint64_t used_bytes, evictable_bytes;
    atomic_bool has_warned;
    pthread_mutex_t lock; /* of the rest, and of all lists of copies and their notes */
    pthread_cond_t rested;
    uint64_t note_bytes;
    struct pl_list by_use;          /* copies of one partition key, the least recently searched first */
    struct pl_list whole;           /* the other copies */
    struct pl_list queue;           /* copies that may have work */
    struct pl_list garbage;         /* copies that only have to be freed */
    struct pl_text_copies *working; /* whose copy pl_text_keeper_work() has now */
};

/** The public members must be set, and the others zero. */
void pl_text_keeper_init(struct pl_text_keeper *keeper);
/** All of its copies are freed already. */
void pl_text_keeper_deinit(struct pl_text_keeper *keeper);

/** Load, update or compact a copy for about `time_ns`. True: there is more to do. One thread at a time. */
bool pl_text_keeper_work(struct pl_text_keeper *keeper, uint64_t time_ns);

/** The memory of all copies and notes. Any thread. */
uint64_t pl_text_keeper_bytes(const struct pl_text_keeper *keeper);

/** The part of it that makes room when it is needed: the copies of single partition keys, unless one takes half the limit. */
uint64_t pl_text_keeper_evictable_bytes(const struct pl_text_keeper *keeper);

/** What the copies of one replica read. It must outlive them. */
struct pl_text_source {
    struct pl_text_keeper *keeper; /* NULL: the replica is never searched */
    struct pl_state *state;
    uint32_t partition_count;
    uint16_t group;
};

struct pl_text_copies;

/** NULL: no memory. */
struct pl_text_copies *pl_text_copies_new(const struct pl_text_source *source);
/** No search may be under way. Waits for the keeper's slice. NULL is allowed. */
void pl_text_copies_free(struct pl_text_copies *copies);

const struct pl_text_source *pl_text_copies_source(const struct pl_text_copies *copies);

/** Call `report` for each index that has a copy whose searches fail, with the cause. Any thread. It runs under the keeper's lock. */
void pl_text_copies_report_failures(struct pl_text_copies *copies,
                                    void (*report)(void *state, const struct pl_text_copy *copy,
                                                   const char *cause),
                                    void *state);

/* ---- the shard's thread ---- */

/** Call this before readers get `tables`. It drops the copies of indexes that are gone or have changed. */
void pl_text_copies_follow(struct pl_text_copies *copies, struct pl_tables *tables);

/**
 * Note the items that a change writes. Call this for each change of a batch, then make the batch visible, and then call
 * pl_text_copies_end_batch(). No copy takes its notes in between. So a search sees every write that a get before it has seen.
 */
void pl_text_copies_note(struct pl_text_copies *copies, struct pl_bytes change);
void pl_text_copies_end_batch(struct pl_text_copies *copies);

/** False if none of these is an item of a table with a text index, so that there is nothing to note. */
bool pl_text_copies_may_cover(const struct pl_text_copies *copies, const struct pl_memtable_entry *entries,
                              size_t count);

/** Begin the loads that are due, and hand notes to the background. */
void pl_text_copies_tick(struct pl_text_copies *copies);

/* ---- searches, on any thread ---- */

/** A search's reference to a copy. Zeroes are none. */
struct pl_text_hold {
    struct pl_text_copy *copy;
    uint64_t noted_bytes; /* the copy is fresh enough when it has applied so many */
    bool has_helped;      /* with the load */
};

/**
 * `tenant` is the encoded partition key of the index. PL_ENOTFOUND: the replica's table has no such index any more. PL_ENOMEM.
 */
int pl_text_copies_hold(struct pl_text_copies *copies, const struct pl_table *table,
                        const struct pl_index *index, struct pl_bytes tenant, struct pl_text_hold *out);
void pl_text_copies_release(struct pl_text_copies *copies, struct pl_text_hold *hold);

/** How far a slice has come. Failures are negative. */
enum pl_text_progress {
    PL_TEXT_DONE,
    PL_TEXT_MORE,    /* call again */
    PL_TEXT_BLOCKED, /* only in a brief slice: call again on a thread that may wait */
    PL_TEXT_WAITS,   /* call again after pl_text_keeper_work() */
};

/** A part of a search. A brief one runs on a thread that has other work, so it waits for no lock and loads nothing. */
struct pl_search_slice {
    struct pl_snapshot *snapshot; /* open; it may be renewed */
    uint64_t until_ns;
    bool is_brief;
};

/**
 * Let the copy see all writes from before the hold. PL_ECONFLICT: it was dropped, so hold it again. PL_ELIMIT: it does not fit into
 * the memory. PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 */
int pl_text_copies_catch_up(struct pl_text_copies *copies, struct pl_text_hold *hold,
                            const struct pl_search_slice *slice);

#endif
