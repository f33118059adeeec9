/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_REGIONS_H
#define PL_ENGINE_REGION_REGIONS_H

#include "base/trusted_clock.h"
#include "model/fence.h"
#include "model/operation.h"
#include "model/tables.h"

/**
 * All that one node does for global tables. It is passive: it has no thread, socket or clock, and one thread calls it. It
 * answers every REGION request that reaches its node, pulls the changes of the partitions that are led here, and changes
 * the states of tables while the meta group is led here.
 *
 * A request is the text after the verb. Its reply is one JSON object (but see attachment.h), or an error. These are for operators:
 *
 *     ADD table region [STREAM]            {}  The region has begun to join. STREAM first switches a missing stream on
 *     REMOVE table region [FORCE] [DROP]   {"state":"leaving"} or {"state":"removed"}. It may be this region
 *     REJOIN table DISCARD                 {}  The detached or split table is empty now, and joins
 *     KEEP table [FORCE]                   {}  The detached or undecided table is local now, or founds a global table if it has `regions`
 *     PAUSE region, RESUME region          {}
 *     WAIT table [seconds]                 {"done":false,"regions":[{"region":"eu","done":false,"problem":".."}]}
 *     VERIFY table [cursor]                {"regions":["eu","us"],"items":16384,"different":1,"next":"cursor",
 *                                           "differences":[{"key":{"Name":"Ada"},"problem":"missing in eu"}]}
 *     LIST [table]                         {"region":"us","tables":[{"table":"People","state":"copying","percent":41,"problem":"..",
 *                                           "regions":[{"region":"eu","state":"copying","percent":41,"lag_ms":84,
 *                                           "received":0,"duplicates":0,"conflicts":0,"clock_ahead_ms":0,"missing_ms":0,
 *                                           "paused":true,"modules_differ":true,"problem":".."}]}]}
 *
 * Each is answered within about 15 s, or later on a slow link. Repeat a WAIT that is not done. VERIFY covers one page, and the last has no "next". It
 * shows at most 100 differences. LIST shows the other regions, and one that a module names but that has not joined is
 * "absent". "problem", "percent", "missing_ms", "paused" and "modules_differ" appear only where they apply, and "lag_ms" only
 * if it is known. With "never_heard", "missing_ms" counts from this node's start.
 *
 * Regions send each other `HELLO {json}`, which says nothing about tables, and `WORD table {json}`: see serve.c.
 */
struct pl_regions;

/** A request to another region, or to the nodes of this one, that waits for pl_regions_replied(). */
struct pl_region_call;

/** A pointer that is the driver's until it replies, so that it can list a call without memory. */
struct pl_region_call **pl_region_call_link(struct pl_region_call *call);

/** No function may call back before it returns. Texts are good only during the call. */
struct pl_regions_driver {
    /** The newest tables that this node knows, with a reference for the caller. */
    struct pl_tables *(*tables)(void *state);
    /** Whether this node leads the group that owns the partition. A stale answer costs only time. */
    bool (*leads)(void *state, uint16_t partition);
    bool (*leads_meta)(void *state);
    /** Take `op` to the leader that it needs, on any node. `op->done` follows exactly once. `op->owner` is not the driver's. */
    void (*run)(void *state, struct pl_operation *op);
    /** Send "REGION " and `request` to `names[region]`. pl_regions_replied() follows exactly once, within `timeout_ms`.
     * That time should not count while the link is busy with a large reply. A HELLO should not wait behind those. */
    void (*send)(void *state, uint32_t region, struct pl_bytes request, uint32_t timeout_ms,
                 struct pl_region_call *call);
    /**
     * Give `request` to pl_regions_serve() on each node of this database, this one included, with `is_from_node`.
     * pl_regions_replied() follows exactly once, with the JSON of those that have answered, one on each line.
     */
    void (*ask_nodes)(void *state, struct pl_bytes request, struct pl_region_call *call);
    /** The reply to pl_regions_serve(): JSON, or the message of the error `rc`. */
    void (*answer)(void *state, void *client, int rc, struct pl_bytes text);
    void *state;
};

/** No reply is longer. */
enum { PL_REGION_REPLY_BYTES_MAX = 8 << 20 };

/** Zeroes are the defaults. The simulator makes them small. */
struct pl_regions_limits {
    uint32_t hello_ms;     /* 1000: how often clocks and states are exchanged, and the unit of other waits */
    uint32_t round_ms;     /* 30,000: how often a channel acknowledges, so that tombstones can be purged */
    uint32_t page_rows;    /* 2,048 in one page. A reply has up to eight pages */
    uint64_t memory_bytes; /* 64 MiB for all pages that wait to be applied */
};

struct pl_regions_options {
    struct pl_bytes name;         /* of this region. It and `names` outlive the result */
    const struct pl_bytes *names; /* of the other regions in --regions, each once */
    uint32_t name_count;          /* 0: nothing is founded or joined, but operators' requests are answered */
    uint32_t partition_count;
    struct pl_clock clock;
    struct pl_random random;
    const struct pl_logger *logger;
    struct pl_regions_limits limits;
    struct pl_regions_driver driver;
    struct pl_trusted_clock *trust; /* whose source is `clock`, and which hears of comparisons; may be NULL */
    struct pl_fence *fence;         /* the node's; may be NULL */
    /** Turns a stored code hash into the own hash (engine/shard/code_hash.h). It gets `driver.state`, and may be NULL. */
    uint64_t (*own_code_hash)(void *state, uint64_t stored);
};

int pl_regions_new(const struct pl_regions_options *options, struct pl_regions **out);

/** Begin nothing more. Requests are answered with PL_ECLOSED as soon as their operations and calls are back. */
void pl_regions_stop(struct pl_regions *regions);

/** Call it after pl_regions_stop(), once all operations and calls are back. NULL is allowed. */
void pl_regions_free(struct pl_regions *regions);

/** Call it about every 50 ms, and after the tables have changed. False: no call is needed before a request or such a change. */
bool pl_regions_tick(struct pl_regions *regions);

/** `request` is copied. `answer` follows exactly once, perhaps before this returns. */
void pl_regions_serve(struct pl_regions *regions, struct pl_bytes request, bool is_from_node, void *client);

/**
 * `text` is the JSON after "OK ", or an error message. `rc` is PL_EINVALID for a ValidationException, and otherwise any error,
 * such as PL_ECLOSED for a link that is down.
 */
void pl_regions_replied(struct pl_region_call *call, int rc, struct pl_bytes text);

/** What this node has pulled from one other region since its start. Over nodes, add the counts and take the largest lag. */
struct pl_region_stats {
    struct pl_bytes region; /* a view into the table */
    const char *state;
    uint64_t lag_ms; /* of the slowest channel led here. While that is unknown, the age of the table */
    uint64_t received, duplicates, conflicts;
    int64_t clock_ahead_ms;
};

enum { PL_REGION_STATS_MAX = 16 };

/** Returns how many regions there are. */
uint32_t pl_regions_stats(struct pl_regions *regions, const struct pl_table *table,
                          struct pl_region_stats out[PL_REGION_STATS_MAX]);

#endif
