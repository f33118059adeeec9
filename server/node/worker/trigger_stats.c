/* SPDX-License-Identifier: MIT */
#include "node/worker/trigger_stats.h"

#include "model/json/tree.h"

enum { LAG_RECORDS_MAX = 10000, LAG_SAMPLE_RECORDS = 64 };

/* Once many records are counted, each further partition adds an estimate from a sample. */
static int find_lag(struct pl_triggers *triggers, struct pl_snapshot *snapshot,
                    const struct pl_trigger_source *source, struct pl_span span, struct pl_lag *lag)
{
    const struct pl_sequences *sequences = pl_triggers_options(triggers)->attachments->replica->sequences;
    struct pl_slot_positions positions;
    int rc = pl_snapshot_renew(snapshot);

    for (uint32_t p = span.first; rc == 0 && p <= span.last; p++) {
        if (pl_sequences_applied(sequences, (uint16_t)p) == 0)
            continue;
        rc = pl_triggers_find_positions(triggers, snapshot, source, (uint16_t)p, &positions);
        if (rc == 0 &&
            source->trigger
                .is_unordered) { /* the snapshot must have the retries of all records that are passed */
            pl_snapshot_reset(snapshot);
            rc = pl_snapshot_renew(snapshot);
        }
        if (lag->records_max < lag->records + LAG_SAMPLE_RECORDS)
            lag->records_max = lag->records + LAG_SAMPLE_RECORDS;
        if (rc == 0)
            rc = pl_lag_add(snapshot, source, (uint16_t)p, &positions, lag);
    }
    pl_snapshot_reset(snapshot);
    return rc;
}

static void add_lag(struct pl_triggers *triggers, const struct pl_trigger_source *source, struct pl_span span,
                    struct pl_snapshot *snapshot, cJSON *json)
{
    struct pl_lag lag = { .records_max = LAG_RECORDS_MAX };
    int64_t now_ms = pl_clock_wall_ms(&pl_triggers_options(triggers)->clock);

    if (snapshot == NULL || find_lag(triggers, snapshot, source, span, &lag) != 0)
        return; /* the figures that are known are added */
    pl_json_add_number(json, "lag_records", lag.records + lag.estimated);
    pl_json_add_number(json, "lag_ms",
                       lag.oldest_ms == 0 || lag.oldest_ms > now_ms ? 0 : (uint64_t)(now_ms - lag.oldest_ms));
}

static void add_work(struct pl_triggers *triggers, const struct pl_trigger_source *source,
                     struct pl_span span, struct pl_snapshot *snapshot, cJSON *json)
{
    struct pl_schedule_report report = pl_triggers_report(triggers, source->trigger.id);

    pl_json_add_number(json, "runs", report.runs);
    pl_json_add_number(json, "records", report.records);
    pl_json_add_number(json, "failures", report.failures);
    pl_json_add_number(json, "waiting", report.waiting);
    pl_json_add_number(json, "failing_ms", report.failing_ms);
    pl_json_add_number(json, "trimmed", 0);
    pl_json_add_number(json, "conflicts", report.conflicts);
    add_lag(triggers, source, span, snapshot, json);
}

int pl_triggers_stats(struct pl_triggers *triggers, struct pl_table *table, struct pl_counters *counters,
                      struct pl_span span, struct pl_snapshot *snapshot, cJSON *json)
{
    cJSON *all = table->trigger_count == 0 ? NULL : pl_json_add_object(json, "triggers");

    for (uint32_t i = 0; i < table->trigger_count; i++) {
        struct pl_trigger_source source = { .table = table, .trigger = table->triggers[i] };
        cJSON *at = pl_json_add_named_object(all, source.trigger.name);

        if (triggers != NULL)
            source =
                pl_trigger_source_of(table, &table->triggers[i], pl_triggers_options(triggers)->settings);
        pl_json_add_if_true(at, "paused", source.trigger.paused);
        pl_json_add_if_true(at, "omitted", source.trigger.is_omitted);
        pl_json_add_number(at, "dead_letters",
                           pl_counters_sum(counters, source.trigger.id, span.first, span.last).items);
        if (triggers != NULL)
            add_work(triggers, &source, span, snapshot, at);
    }
    return pl_json_status(json);
}
