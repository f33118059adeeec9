/* SPDX-License-Identifier: MIT */
#include "node/discarded.h"

#include "node/internal.h"
#include "partition/ownership.h"
#include "stream/lag.h"

enum { COUNT_MAX = 100000, COUNT_MS_MAX = 200 }; /* writes wait while this counts */

struct loss {
    struct pl_lag lag;
    uint64_t dead_letters;
};

static int count_records(struct pl_node *node, struct pl_snapshot *snapshot,
                         const struct pl_ownership *ownership, const struct pl_trigger_source *source,
                         struct pl_lag *lag)
{
    uint64_t deadline_ns = pl_clock_monotonic_ns(&node->options.clock) + COUNT_MS_MAX * UINT64_C(1000000);
    int rc = 0;

    for (uint32_t partition = 0; rc == 0 && partition < node->partition_count; partition++) {
        uint64_t positions[PL_PROGRESS_SLOTS_MAX] = { 0 };
        struct pl_progress progress = { 0 };

        if (pl_ownership_epoch(ownership, partition) == 0)
            continue;
        for (uint32_t slot = 0; rc == 0 && slot < source->trigger.parallel; slot++) {
            rc = pl_progress_get(snapshot, (uint16_t)partition, source->trigger.id, (uint8_t)slot, &progress);
            positions[slot] = progress.sequence;
        }
        if (rc == 0)
            rc = pl_lag_add(snapshot, source, (uint16_t)partition, positions, lag);
        if (lag->records == COUNT_MAX || pl_clock_monotonic_ns(&node->options.clock) > deadline_ns)
            return PL_ELIMIT;
    }
    return rc;
}

/* Returns false if the counts are only lower bounds. */
static bool count_loss(struct pl_host *host, const struct pl_trigger_source *source, bool removed,
                       struct loss *loss)
{
    struct pl_snapshot *snapshot = NULL;
    struct pl_ownership ownership;
    bool complete = false;

    if (pl_snapshot_open(host->replica->state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0 &&
        pl_ownership_read(snapshot, host->group, &ownership) == 0) {
        complete = count_records(host->node, snapshot, &ownership, source, &loss->lag) == 0;
        if (removed)
            loss->dead_letters =
                (uint64_t)pl_ownership_count(&ownership, host->replica->counters, source->trigger.id).items;
    }
    pl_snapshot_close(snapshot);
    return complete;
}

/* `kept` is what the trigger becomes, or NULL if it is removed. */
static void log_trigger(struct pl_host *host, struct pl_table *table, const struct pl_trigger *trigger,
                        const struct pl_trigger *kept)
{
    struct pl_trigger_source source = { .table = table, .trigger = *trigger };
    struct loss loss = { .lag.records_max = COUNT_MAX };
    bool complete;

    if (kept != NULL) {
        source.trigger.on_insert &= !kept->on_insert;
        source.trigger.on_modify &= !kept->on_modify;
        source.trigger.on_remove &= !kept->on_remove;
        if (!source.trigger.on_insert && !source.trigger.on_modify && !source.trigger.on_remove)
            return;
    }
    complete = count_loss(host, &source, kept == NULL, &loss);
    if (!complete || loss.lag.records > 0 || loss.dead_letters > 0)
        pl_log(host->node->options.logger, PL_LOG_WARN, "discarded a trigger's backlog",
               "table %.*s, trigger %.*s %s: %s%llu unhandled records and %llu dead letters",
               (int)table->name.len, table->name.data, (int)trigger->name.len, trigger->name.data,
               kept == NULL ? "was removed or renamed" : "listens to fewer events",
               complete ? "" : "at least ", (unsigned long long)loss.lag.records,
               (unsigned long long)loss.dead_letters);
}

static const struct pl_trigger *find_trigger(const struct pl_table *table, uint32_t id)
{
    for (uint32_t i = 0; table != NULL && i < table->trigger_count; i++)
        if (table->triggers[i].id == id)
            return &table->triggers[i];
    return NULL;
}

void pl_host_log_discarded(struct pl_host *host, const struct pl_tables *before,
                           const struct pl_tables *after)
{
    for (uint32_t i = 0; i < before->count; i++) {
        struct pl_table *table = before->tables[i];
        const struct pl_table *changed = pl_tables_find(after, table->name);

        for (uint32_t j = 0; j < table->trigger_count; j++)
            log_trigger(host, table, &table->triggers[j], find_trigger(changed, table->triggers[j].id));
    }
}
