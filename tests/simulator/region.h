/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_REGION_H
#define PL_TESTS_SIMULATOR_REGION_H

#include "ring.h"

#include "engine/region/regions.h"
#include "model/region_request.h"

/**
 * Two to four regions with one global table. Each is a single node, a cluster or a ring of real shards (ring.h), and each node
 * runs server/engine/region/. The first region is never removed, so that one always survives.
 *
 *     region_nodes.c   the driver of each node: operations, and the links between regions
 *     region_truth.c   what the regions have stored, and what must be true of it
 *     region_run.c     clients, operators, faults, and the end
 */
enum {
    REGION_COUNT = 4,
    REGION_KEYS = 8,
    REGION_MERGED_KEYS = 2, /* these only get updates, which note all the writes that they build on */
    REGION_PARTITIONS_MAX = 8,
    REGION_WRITES_MAX = 1024,
    REGION_HELLO_MS = 200,
};

#define REGION_TABLE "Global"

/** X(name, description) */
#define REGION_EVENT_MAP(X)                                                                                  \
    X(MS, "milliseconds")                                                                                    \
    X(WRITES, "writes")                                                                                      \
    X(TRANSACTIONS, "transactions")                                                                          \
    X(CONFLICTS, "conflicts")                                                                                \
    X(EXPIRIES, "expiries")                                                                                  \
    X(PURGES, "purged tombstones")                                                                           \
    X(JOINS, "incarnations that became active")                                                              \
    X(LEAVES, "regions that have left")                                                                      \
    X(FORCED, "forced removals")                                                                             \
    X(RESTORES, "restores")                                                                                  \
    X(PUT_BACK, "disks that were put back")                                                                  \
    X(OVERTAKEN, "old copies that wrote past their original")                                                \
    X(RESUMED, "of those that had resumed from its memory")                                                  \
    X(WAITS, "waits that an old copy has failed")                                                            \
    X(TWINS, "copies beside their original")                                                                 \
    X(MERGES, "changes of different settings at the same time")                                              \
    X(NARROW, "backlogs on a link of limited rate")                                                          \
    X(RESTS, "idle times")                                                                                   \
    X(SCHEMA_CHANGES, "schema changes")                                                                      \
    X(VERIFIED, "verified pages")                                                                            \
    X(CRASHES, "crashes")                                                                                    \
    X(LEADS, "elections") X(MOVES, "partitions that were moved") X(JUMPS, "jumps of a clock")

enum region_event {
#define REGION_EVENT_NAME(name, description) REGION_##name,
    REGION_EVENT_MAP(REGION_EVENT_NAME)
#undef REGION_EVENT_NAME
        REGION_EVENTS
};

/** The newest version of a key that an incarnation was seen to have. */
struct region_key {
    struct pl_timestamp at;
    uint64_t hash;  /* 0: it is deleted */
    bool is_stored; /* false: it is purged, or was never there */
};

struct region_node {
    struct region *region;
    struct ring_node *ring_node;
    struct pl_regions *regions;    /* NULL: it is down */
    struct pl_trusted_clock trust; /* only with `steps_clocks` */
    uint64_t old_token;            /* that its table had when it started */
};

struct region {
    struct ring ring;
    struct region_world *world;
    struct pl_bytes name, others[REGION_COUNT];
    struct region_node nodes[MACHINES_MAX + 1];
    struct pl_tables *tables; /* the newest of its meta group */
    uint64_t tables_entry, cut_until_ms;
    bool has_changed; /* since it was looked at */
    bool is_unwatched;
    bool only_answers; /* its own requests are lost */
    uint64_t changed_ms;
    uint64_t
        writer; /* not 0: its shard keeps this id when it starts, as if it resumed from a snapshot of its memory */

    /* Of its present incarnation. */
    uint64_t incarnation;
    enum pl_global_state state;
    struct region_key keys[REGION_KEYS];
    uint64_t streamed[REGION_PARTITIONS_MAX];
    bool is_removed[REGION_KEYS]; /* by the key's last record in the stream */

    uint64_t wrong_until_ms;       /* its clock was last more than 10 s ahead then */
    uint64_t seen_ms[REGION_KEYS]; /* when each key was last looked at */
};

/** An operation on its way to a leader and back. */
struct region_trip {
    struct pl_operation op;
    struct region_trip *next;
    struct region *region;
    struct replica *replica; /* that has it now */
    enum { REGION_TO_SEND, REGION_RUNNING, REGION_TO_RETURN, REGION_LOST } state;
    uint64_t due_ms, begun_ms;
    struct replica_grounds grounds;  /* of that replica, when it came */
    uint64_t held_ms, hold_until_ms; /* of a pull that has found nothing */

    /** Make `op` for each attempt, and return the partition that it is for. */
    uint16_t (*build)(struct region_trip *trip);
    /** NULL: nobody waits. `rc` replaces that of the reply. */
    void (*done)(struct region_trip *trip, int rc);
    uint32_t number;

    /* Of one that a node has asked for. */
    struct region_node *node;
    struct pl_operation *origin;
};

#define REGION_NEW_YEAR_MS INT64_C(1767225600000)

struct region_world {
    struct region regions[REGION_COUNT];
    uint32_t count;
    bool
        has_twin; /* `regions[count]` is a copy of the last region. It has that one's name, but not its address */
    uint64_t random, now_ms;
    struct pl_regions_limits limits;
    uint32_t delay_ms, loss, doubled, late; /* the last three of 1000 messages */
    uint32_t bytes_per_ms;                  /* of each link; 0: there is no limit */
    uint64_t link_free_ms[REGION_COUNT]
                         [REGION_COUNT]; /* when all replies to a region from another have crossed it */
    uint64_t carried_bytes;              /* by all links, without HELLO */
    uint32_t padding_bytes;              /* of the items that are written now */
    struct region_trip *trips;
    struct region_exchange *exchanges;

    struct region_write {
        uint8_t key, kind;
        uint8_t runs; /* of a default trigger, in all regions */
        bool is_acknowledged;
        uint64_t incarnation;
    } writes[REGION_WRITES_MAX];
    uint32_t write_count;
    struct region_key handed_over[REGION_KEYS]; /* by regions that have left */
    bool
        steps_clocks; /* by a second to a year. Nodes then have trusted clocks, and the items of odd keys outlive the run */
    /* Any clock steps, and a wrong one may be believed. Otherwise only the last region's steps, and it never is. */
    bool believes_wrong_clocks;
    bool is_time_true;    /* REGION_NEW_YEAR_MS + `now_ms` is the right time */
    bool may_lose_writes; /* a region was removed by force, or restored */
    uint64_t events[REGION_EVENTS];
    char failure[512];
};

#define REGION_FAIL(world, format, ...)                                                                      \
    MACHINES_FAIL(world, "at %llu ms " format, (unsigned long long)(world)->now_ms, ##__VA_ARGS__)

uint64_t region_chance(struct region_world *world, uint64_t n);

/* region_nodes.c */

/** Set the callbacks of its machines. */
void region_prepare(struct region *region);
/** After its machine has started. */
void region_node_begin(struct region_node *node);
/** The leader that should own the partition; NULL: there is none. */
struct replica *region_find_owner(struct region *region, uint16_t partition);
/** As pl_router_run(), but without a confirmation, so that a read ends at once. */
bool region_run_at(struct replica *replica, struct pl_operation *op);
struct region_trip *region_submit(struct region *region, uint16_t (*build)(struct region_trip *trip),
                                  uint32_t number);
/** An operator's request, at any node that runs. */
void region_command(struct region *region, const char *format, ...) __attribute__((format(printf, 2, 3)));
void region_nodes_pass_ms(struct region_world *world);
/** After all machines have crashed. */
void region_nodes_end(struct region_world *world);

/* region_truth.c */

/** NULL while it has none. */
const struct pl_table *region_table(const struct region *region);
/** `attributes` is JSON that follows the key's. Returns the key's partition. */
uint16_t region_read_item(const struct region *region, struct pl_operation *op, uint32_t key,
                          const char *attributes);
/** Check what has changed. */
void region_look(struct region *region);
void region_answered(struct region *region, const char *request, int rc, const char *reply);
/** What is not yet as it should be after the faults have stopped; NULL: nothing. */
const char *region_find_unrest(struct region_world *world);
/** Once there is none. */
void region_check_end(struct region_world *world);

/* region_run.c */

/** Adds to `events`. `failure` is empty afterwards, or says what went wrong. */
void region_run(uint64_t seed, bool steps_clocks, const char *folder, uint64_t events[REGION_EVENTS],
                char failure[512]);

/** One of two regions has decided to found the table, and the other gets `regions` before that is stored. */
struct region_race {
    uint32_t slow;      /* the index of the first */
    bool slow_had_item; /* when it decided; that is deleted before the other asks */
    bool other_has_item;
};

/** `failure` is empty afterwards if the right one of them has founded the table, and only that one. */
void region_run_race(const struct region_race *how, const char *folder, char failure[512]);

#endif
