/* SPDX-License-Identifier: MIT */
#include "engine/shard/catalog_state.h"

#include "engine/records/history.h"
#include "engine/shard/features.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/recovery/restores.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/state_receiver.h"

#include <stdlib.h>

struct pl_catalog_state {
    struct pl_catalog newest;
    uint64_t batch; /* which has the newest change */
    bool is_stale;
    struct pl_tables *published; /* NULL once taken */
};

struct pl_catalog_state *pl_catalog_state_new(void)
{
    struct pl_catalog_state *state = calloc(1, sizeof *state);

    if (state == NULL || pl_catalog_init(&state->newest) == 0)
        return state;
    free(state);
    return NULL;
}

void pl_catalog_state_free(struct pl_catalog_state *state)
{
    if (state == NULL)
        return;
    pl_tables_unref(state->published);
    pl_catalog_deinit(&state->newest);
    free(state);
}

const struct pl_catalog *pl_shard_catalog(const struct pl_shard *shard)
{
    return &shard->catalog_state->newest;
}

/* Set the capacity of all tables as the catalog and the settings say, and the floor of later writes' times. */
static void provision(struct pl_shard *shard)
{
    pl_history_follow_tables(&shard->evaluator.history, shard->catalog_state->newest.tables);
    pl_catalog_provision(&shard->catalog_state->newest, shard->options.number,
                         shard->options.settings.provisioned_throughput == PL_THROUGHPUT_ENFORCED,
                         pl_shard_now_ns(shard));
}

/* ---- publishing --------------------------------------------------------------------------------------- */

void pl_shard_publish_tables(struct pl_shard *shard, struct pl_tables *tables)
{
    pl_text_copies_follow(shard->text_copies, tables);
    pl_tables_unref(shard->catalog_state->published);
    shard->catalog_state->published = pl_tables_ref(tables);
}

struct pl_tables *pl_shard_take_tables(struct pl_shard *shard)
{
    struct pl_tables *tables = shard->catalog_state->published;

    shard->catalog_state->published = NULL;
    return tables;
}

bool pl_shard_tables_are_taken(const struct pl_shard *shard)
{
    return shard->catalog_state->published == NULL;
}

/* ---- changing ----------------------------------------------------------------------------------------- */

/* Only a table with an attached module can have triggers without a stream. A restored one gets them when it is complete. */
static void log_missing_streams(struct pl_shard *shard, const struct pl_tables *next)
{
    for (uint32_t i = 0; i < next->count; i++) {
        const struct pl_table *table = next->tables[i], *old;

        if (table->trigger_count == 0 || table->stream_id != 0)
            continue;
        old = pl_tables_find_id(shard->catalog_state->newest.tables, table->id);
        if (old == NULL || old->origin.fill_id != 0)
            pl_log(shard->options.logger, PL_LOG_WARN, "an attached module waits",
                   "table %.*s: its triggers need a stream", (int)table->name.len, table->name.data);
    }
}

int pl_shard_adopt_catalog(struct pl_shard *shard, int rc, struct pl_catalog *next, struct pl_buf *change,
                           enum pl_journal_use use, struct pl_reason *why)
{
    struct pl_catalog_state *state = shard->catalog_state;
    uint64_t version = state->newest.tables->catalog_version;

    if (rc == 0 && shard->is_meta)
        rc = pl_shard_take_over_restored(shard, next, change, why);
    if (rc == 0)
        rc = pl_buf_status(change);
    if (rc == 0 && use == PL_JOURNAL_GROW)
        rc = pl_shard_check_catalog_size(shard, next, why);
    if (rc == 0)
        rc = pl_shard_enable_features(shard, next, change, why);
    if (rc == 0 && change->len > 0 && shard->is_meta && version != 0)
        rc = pl_catalog_set_version(next, version + 1, change);
    if (rc == 0 && change->len > 0)
        rc = pl_shard_append(shard, 0, pl_buf_view(change), use, why);
    pl_buf_deinit(change);
    if (rc != 0) {
        pl_catalog_deinit(next);
        return rc;
    }
    if (shard->is_meta) {
        pl_shard_log_recovery(shard, next);
        log_missing_streams(shard, next->tables);
    }
    if (shard->options.table_observer.changed != NULL)
        shard->options.table_observer.changed(shard->options.table_observer.state, state->newest.tables,
                                              next->tables);
    pl_catalog_deinit(&state->newest);
    state->newest = *next;
    state->batch = pl_shard_attach_tables(shard, next->tables);
    provision(shard);
    pl_maintenance_wake(shard->maintenance);
    return 0;
}

bool pl_shard_catalog_is_applied(const struct pl_shard *shard)
{
    return shard->catalog_state->batch <= pl_shard_applied_batch(shard);
}

/* ---- loading ------------------------------------------------------------------------------------------ */

static void replace_catalog(struct pl_shard *shard, const struct pl_catalog *fresh)
{
    pl_catalog_deinit(&shard->catalog_state->newest);
    shard->catalog_state->newest = *fresh;
    pl_shard_record_features(shard);
    provision(shard);
    pl_shard_publish_tables(shard, fresh->tables);
}

int pl_shard_reload_catalog(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_catalog fresh;
    int rc;

    if (!shard->catalog_state->is_stale || pl_shard_is_receiving(shard))
        return 0;
    rc = pl_catalog_init(&fresh);
    if (rc != 0)
        return rc;
    fresh.limiters = shard->options.limiters;
    pl_shard_drop_view(shard);
    rc = pl_shard_renew_view(shard);
    if (rc == 0)
        rc = pl_catalog_load(&fresh, shard->evaluator.view.snapshot, why);
    pl_shard_drop_view(shard);
    if (rc != 0) {
        pl_catalog_deinit(&fresh);
        return rc;
    }
    /* After a start or a state transfer. The catalog gets a version when the ring gets its second group. */
    if (fresh.tables->catalog_version != 0)
        atomic_store(&shard->may_lack_partitions, true);
    replace_catalog(shard, &fresh);
    shard->catalog_state->is_stale = false;
    return 0;
}

int pl_shard_load_catalog(struct pl_shard *shard, struct pl_reason *why)
{
    if (pl_shard_is_receiving(shard) || pl_group_lacks_state(shard->group)) {
        pl_shard_publish_tables(shard, shard->catalog_state->newest.tables);
        return 0;
    }
    pl_shard_invalidate_catalog(shard);
    return pl_shard_reload_catalog(shard, why);
}

int pl_shard_clear_catalog(struct pl_shard *shard)
{
    struct pl_catalog empty;
    int rc = pl_catalog_init(&empty);

    if (rc == 0)
        replace_catalog(shard, &empty);
    return rc;
}

void pl_shard_invalidate_catalog(struct pl_shard *shard)
{
    shard->catalog_state->is_stale = true;
    shard->catalog_state->batch = 0;
}

bool pl_shard_catalog_is_stale(const struct pl_shard *shard)
{
    return shard->catalog_state->is_stale;
}
