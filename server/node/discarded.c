/* SPDX-License-Identifier: MIT */
#include "node/discarded.h"

#include "engine/records/ownership.h"
#include "node/internal.h"
#include "node/stream/lag.h"

enum { COUNT_MAX = 100000, COUNT_MS_MAX = 200 }; /* writes wait while this counts */

static int count_records(struct pl_host *host, struct pl_snapshot *snapshot,
                         const struct pl_ownership *ownership, const struct pl_trigger_source *source,
                         struct pl_lag *lag)
{
    struct pl_node *node = host->node;
    uint64_t deadline_ns = pl_clock_monotonic_ns(&node->options.clock) + COUNT_MS_MAX * UINT64_C(1000000);
    int rc = 0;

    for (uint32_t partition = 0; rc == 0 && partition < node->partition_count; partition++) {
        struct pl_slot_positions positions;

        if (pl_ownership_epoch(ownership, partition) == 0)
            continue;
        rc = pl_triggers_find_positions(host->triggers, snapshot, source, (uint16_t)partition, &positions);
        if (rc == 0)
            rc = pl_lag_add(snapshot, source, (uint16_t)partition, &positions, lag);
        if (lag->records == COUNT_MAX || pl_clock_monotonic_ns(&node->options.clock) > deadline_ns)
            return PL_ELIMIT;
    }
    return rc;
}

static struct pl_trigger_loss count_loss(struct pl_host *host, const struct pl_trigger_source *source,
                                         const struct pl_trigger *kept)
{
    struct pl_trigger_loss loss = { .is_incomplete = true };
    struct pl_lag lag = { .records_max = COUNT_MAX, .kept = kept };
    struct pl_snapshot *snapshot = NULL;
    struct pl_ownership ownership;

    if (pl_snapshot_open(host->replica->state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0 &&
        pl_ownership_read(snapshot, host->group, &ownership) == 0) {
        loss.is_incomplete = count_records(host, snapshot, &ownership, source, &lag) != 0;
        loss.records = lag.records;
        loss.has_other_groups = !pl_ownership_is_complete(&ownership);
        if (kept == NULL)
            loss.dead_letters =
                (uint64_t)pl_ownership_count(&ownership, host->replica->counters, source->trigger.id).items;
    }
    pl_snapshot_close(snapshot);
    return loss;
}

/* Leaves those events in `trigger` that `kept` lacks. False if there is none. */
static bool subtract_events(struct pl_trigger *trigger, const struct pl_trigger *kept)
{
    trigger->on_insert &= !kept->on_insert;
    trigger->on_modify &= !kept->on_modify;
    trigger->on_remove &= !kept->on_remove;
    trigger->on_conflict &= !kept->on_conflict;
    return trigger->on_insert || trigger->on_modify || trigger->on_remove || trigger->on_conflict;
}

struct pl_trigger_loss pl_host_count_loss(struct pl_host *host, struct pl_table *table,
                                          const struct pl_trigger *trigger, const struct pl_trigger *kept)
{
    struct pl_trigger_source source = pl_trigger_source_of(table, trigger, &host->node->options.settings);

    if (kept != NULL) {
        struct pl_trigger stays = pl_trigger_source_of(table, kept, &host->node->options.settings).trigger;
        struct pl_trigger declared = *trigger; /* it decides about retries, wherever the trigger runs */

        if (!subtract_events(&source.trigger, &stays) && !subtract_events(&declared, kept))
            return (struct pl_trigger_loss){ 0 };
    }
    return count_loss(host, &source, kept);
}

static void log_loss(struct pl_trigger_loss loss, const struct pl_logger *logger,
                     const struct pl_table *table, const struct pl_trigger *trigger, const char *cause)
{
    struct pl_logger unlimited = pl_logger_without_quota(logger); /* each line is the only trace of a loss */

    if (loss.is_incomplete || loss.records > 0 || loss.dead_letters > 0)
        pl_log(&unlimited, PL_LOG_WARN, "discarded a trigger's backlog",
               "table %.*s, trigger %.*s %s: %s%llu unhandled records and %llu dead letters",
               (int)table->name.len, table->name.data, (int)trigger->name.len, trigger->name.data, cause,
               loss.is_incomplete ? "at least " : "", (unsigned long long)loss.records,
               (unsigned long long)loss.dead_letters);
}

void pl_trigger_loss_log(struct pl_trigger_loss loss, const struct pl_logger *logger,
                         const struct pl_table *table, const struct pl_trigger *trigger,
                         const struct pl_trigger *kept)
{
    log_loss(loss, logger, table, trigger, kept == NULL ? "was dropped" : "listens to fewer events");
}

/* The records of writes that wait for their commit are in no snapshot yet. They may belong to any table. */
static bool has_unapplied_records(const struct pl_sequences *sequences)
{
    for (uint32_t p = 0; p < sequences->partition_count; p++)
        if (sequences->at[p].drawn > pl_sequences_applied(sequences, (uint16_t)p))
            return true;
    return false;
}

static void log_dropped(struct pl_host *host, struct pl_table *table, const struct pl_trigger *trigger)
{
    struct pl_trigger_loss loss = pl_host_count_loss(host, table, trigger, NULL);

    loss.is_incomplete |= table->stream_id != 0 && has_unapplied_records(host->replica->sequences);
    log_loss(loss, host->node->options.logger, table, trigger, "was dropped with its table");
}

static void log_omitted(struct pl_host *host, const struct pl_table *table, const struct pl_trigger *trigger)
{
    pl_log(host->node->options.logger, PL_LOG_WARN, "paused a trigger that its module omits",
           "table %.*s, trigger %.*s: it keeps its records until it is back or dropped", (int)table->name.len,
           table->name.data, (int)trigger->name.len, trigger->name.data);
}

void pl_host_log_discarded(struct pl_host *host, const struct pl_tables *before,
                           const struct pl_tables *after)
{
    for (uint32_t i = 0; i < before->count; i++) {
        struct pl_table *table = before->tables[i];
        const struct pl_table *changed =
            table->trigger_count == 0 ? table : pl_tables_find(after, table->name);

        for (uint32_t j = 0; changed != table && j < table->trigger_count; j++) {
            const struct pl_trigger *trigger = &table->triggers[j],
                                    *kept = pl_table_trigger_by_id(changed, trigger->id);

            if (changed == NULL)
                log_dropped(host, table, trigger);
            else if (kept != NULL && kept->is_omitted && !trigger->is_omitted)
                log_omitted(host, table, trigger);
            else
                pl_trigger_loss_log(pl_host_count_loss(host, table, trigger, kept),
                                    host->node->options.logger, table, trigger, kept);
        }
    }
}
