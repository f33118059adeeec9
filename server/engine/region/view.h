/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_VIEW_H
#define PL_ENGINE_REGION_VIEW_H

#include "engine/region/flow.h"

/**
 * What one region tells another about a table, and how the lists of incarnations are merged. A list only grows, and the state
 * of each entry only advances, so the order in which regions hear of each other does not matter.
 */
struct pl_region_view {
    bool exists;
    bool has_module, is_attached; /* a module defines the table, or only adds functions */
    bool wants_to_found;          /* see pl_region_wants_to_found() */
    bool is_undecided;            /* see lifecycle.h; releases up to 0.6.0 do not say */
    struct pl_global global;      /* `own` is 0 unless it has joined or founded a global table */
    struct pl_bytes keys;
    uint64_t definition_hash, code_hash; /* the second is 0 if a spare has answered */
    struct pl_bytes settings, stamps;    /* only in a reply to a region with other settings */
    uint64_t token;                      /* see identity.h; 0: it has none */
    uint64_t your_token;      /* in a reply: the one that it has just seen at the asker's address */
    struct pl_bytes obstacle; /* only with the items: why the table cannot join; empty: nothing is known */
    uint64_t items;           /* only if they were asked for */
};

/** Append the members for the flow's table, which may be NULL. */
void pl_region_view_write(struct pl_flow *flow);

/** The hash of the code of the flow's table, in the form that all releases compare. 0: it is unknown. */
uint64_t pl_region_code_hash(const struct pl_flow *flow);

/** Read what `region` has said. PL_EINVALID; PL_ENOMEM. The result lives as long as the message and the flow. */
int pl_region_view_read(struct pl_flow *flow, struct pl_region_message *message, struct pl_bytes region,
                        struct pl_region_view *out, struct pl_reason *why);

/** The same for the reply to the newest call to `region`, which may have failed. */
int pl_region_view_of(struct pl_flow *flow, struct pl_bytes region, struct pl_region_view *out,
                      struct pl_reason *why);

/** Send the own view to `region`, which answers with its own. `word` is SYNC or KNOW. */
void pl_region_view_exchange(struct pl_flow *flow, const char *word, struct pl_bytes region, bool counts);

/** The same with SYNC and a count. Before it answers, an undecided table there voids any decision that it has not stored yet. */
void pl_region_view_overrule(struct pl_flow *flow, struct pl_bytes region);

/** PL_EINVALID unless the flow's table has the keys of the view. */
int pl_region_view_check_keys(const struct pl_flow *flow, const struct pl_region_view *view,
                              struct pl_bytes region, struct pl_reason *why);

/** Both are incarnations of one global table. `global` may be NULL. */
static inline bool pl_region_is_related(const struct pl_global *global, const struct pl_region_view *view)
{
    return global != NULL && global->own != 0 && view->global.own != 0 &&
           global->founder == view->global.founder;
}

/** The table in `view` has no live incarnation of this one, so it neither pulls nor is pulled. */
static inline bool pl_region_is_gone(const struct pl_global *global, const struct pl_region_view *view)
{
    return !pl_region_is_related(global, view) || view->global.state == PL_GLOBAL_DETACHED;
}

/** Add what `view` says to `global`, which is detached if that removes it. PL_ELIMIT; PL_ENOMEM. */
int pl_region_merge(struct pl_flow *flow, struct pl_global *global, const struct pl_region_view *view,
                    struct pl_reason *why);

/** Add one entry, or advance the one that has its id. */
int pl_region_merge_entry(struct pl_flow *flow, struct pl_global *global, struct pl_incarnation entry,
                          struct pl_reason *why);

/** Mark an incarnation of the list as removed. */
int pl_region_remove(struct pl_flow *flow, struct pl_global *global, uint64_t id, struct pl_reason *why);

/** The next incarnation after `previous` (NULL: the first) that is neither removed nor the own one. NULL: no more. */
const struct pl_incarnation *pl_region_next_other(const struct pl_global *global,
                                                  const struct pl_incarnation *previous);

/** The first incarnation of this region that is not removed; NULL: none. `global` may be NULL. */
const struct pl_incarnation *pl_region_find_live(const struct pl_global *global, struct pl_bytes region);

bool pl_region_is_removed(const struct pl_global *global, uint64_t id);

/** `a` may be NULL. */
bool pl_region_is_same(const struct pl_global *a, const struct pl_global *b);

/** Whether the table's `regions` has this name. */
bool pl_region_is_named(const struct pl_table *table, struct pl_bytes region);

/** Whether that region has joined the table, or its `regions` has the name. */
bool pl_region_is_expected(const struct pl_table *table, struct pl_bytes region);

/** Say why the table does not replicate, as far as the catalog and this server's flags show it. Empty: they show nothing. */
void pl_region_find_obstacle(const struct pl_regions *regions, const struct pl_table *table,
                             struct pl_reason *why);

/** Whether the table's definition asks this server to make it global. */
bool pl_region_is_wanted(const struct pl_regions *regions, const struct pl_table *table);

/** Whether the table was restored under its own name. It then becomes global only if no other region has the former one. */
bool pl_region_replaces_table(const struct pl_table *table);

/** Whether the table is not global yet, and will be made so here if it has items and no other region comes first. */
bool pl_region_wants_to_found(const struct pl_regions *regions, const struct pl_table *table);

/** `table` may be NULL. */
static inline bool pl_region_has_incarnation(const struct pl_table *table)
{
    return table != NULL && table->global != NULL && table->global->own != 0;
}

/** `table` may be NULL. */
static inline bool pl_region_is_undecided(const struct pl_table *table)
{
    return table != NULL && table->global != NULL && table->global->own == 0;
}

#endif
