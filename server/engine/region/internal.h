/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_INTERNAL_H
#define PL_ENGINE_REGION_INTERNAL_H

#include "engine/region/regions.h"
#include "engine/region/window.h"

/** What the files of this folder share. */

/** For "%.*s". */
#define PL_SHOWN(bytes) (int)(bytes).len, (bytes).data

enum { PL_REGION_PROBLEM_MAX = 384 };

/** In place of an index into `options.names`. */
enum { PL_REGION_SELF = -1, PL_REGION_UNKNOWN = -2 };

/** What this node knows about its link to another region. */
struct pl_region_link {
    struct pl_regions *regions;
    struct pl_region_call *hello; /* NULL: none is under way */
    uint64_t due_ms;              /* of the next one */
    uint64_t heard_ms;            /* when one was last answered, or this node started */
    bool is_up, is_paused;
    bool was_heard;      /* since this node started */
    bool clocks_differ;  /* at the last comparison, however long ago */
    bool is_clock_known; /* it was compared since this node started, or an operator has confirmed this one */
    int64_t clock_ahead_ms;
    uint64_t their_digest, all_digests, changed_ms; /* see quiet.h */
    struct pl_region_window window;
    bool wants_turns;                    /* one of its sources may wait for the window */
    uint64_t turns;                      /* that its sources have had in the window */
    uint32_t channels_behind;            /* that are led here, as of the last tick */
    char problem[PL_REGION_PROBLEM_MAX]; /* why it is down */
};

/** Work that a flow does again and again. */
struct pl_region_duty {
    bool is_running;
    uint64_t due_ms;
    uint64_t begun_ms, succeeded_ms;     /* when its last run began. The second is 0 if that has failed */
    char problem[PL_REGION_PROBLEM_MAX]; /* how its last run failed */
};

/** What the leader of the meta group has learned about a table in another region. */
struct pl_region_peer {
    struct pl_region_duty sync;
    bool modules_differ;
    bool has_settings;  /* its last reply had no change of a setting that this region lacks */
    bool knows_removal; /* of this region's incarnation */
    bool is_gone;       /* it has no live incarnation of this table */
    uint32_t percent;   /* of its first copy */

    /* See identity.h. All nodes keep these. */
    struct pl_region_duty ask_token;
    uint64_t token; /* that was last seen at the region's address */
    bool wants_token;
    uint32_t displaced_replies; /* in a row, which had another token at this region's address */
};

/** A table that is global or has `regions`, in one incarnation. */
struct pl_region_watch {
    struct pl_region_watch *next;
    struct pl_table *table; /* a reference; NULL: it has ended, and waits for its flows */
    uint32_t flows;
    uint64_t since_ms;
    uint32_t percent;                     /* of the first copy here */
    char obstacle[PL_REGION_PROBLEM_MAX]; /* the last that was logged; see pl_region_find_obstacle() */
    struct pl_region_duty advance, renew_token, confirm;
    uint64_t token_version;            /* the table's first with this node's token; 0: it must be renewed */
    struct pl_channel_source *sources; /* see channel.h */
    struct pl_region_peer peers[];     /* as `options.names` */
};

struct pl_regions {
    struct pl_regions_options options;
    struct pl_tables *tables; /* that the watches follow */
    struct pl_region_watch *watches;
    struct pl_flow *flows;
    uint64_t page_bytes;          /* of replies that wait to be applied */
    unsigned clock_confirmations; /* of an operator, as far as they were acted on */
    bool is_stopped;
    struct pl_region_link links[]; /* as `options.names` */
};

/** Never 0. */
static inline uint64_t pl_regions_now_ms(const struct pl_regions *regions)
{
    return pl_clock_monotonic_ns(&regions->options.clock) / 1000000 + 1;
}

/** The time after `tenths` tenths of `hello_ms`, which by default is a second. */
static inline uint64_t pl_regions_after(const struct pl_regions *regions, uint32_t tenths)
{
    return pl_regions_now_ms(regions) + (uint64_t)regions->options.limits.hello_ms * tenths / 10;
}

/** The number of arcs, and so of channels, between this region and `other`. */
static inline uint32_t pl_regions_arc_count(const struct pl_regions *regions,
                                            const struct pl_incarnation *other)
{
    uint32_t partitions = regions->options.partition_count;

    return other->partition_count > partitions ? other->partition_count : partitions;
}

/** An index into `options.names`, PL_REGION_SELF or PL_REGION_UNKNOWN. */
int pl_regions_index(const struct pl_regions *regions, struct pl_bytes name);

/** Returns PL_EINVALID, with a message that suggests a similar name. */
int pl_regions_refuse_name(const struct pl_regions *regions, struct pl_bytes name, struct pl_reason *why);

/** Store `text` in `problem`, and log it unless it is empty or was there already. */
void pl_regions_note_problem(const struct pl_regions *regions, struct pl_bytes table, char *problem,
                             const char *text);

/** Whether the table is global, or has `regions` on a server with --regions. */
bool pl_regions_concern(const struct pl_regions *regions, const struct pl_table *table);

/** Bring the watches up to date with the newest tables. */
void pl_regions_refresh(struct pl_regions *regions);

/** NULL if the table has none. */
struct pl_region_watch *pl_regions_watch_of(const struct pl_regions *regions, const struct pl_table *table);

#endif
