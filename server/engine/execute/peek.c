/* SPDX-License-Identifier: MIT */
#include "engine/execute/peek.h"

#include "engine/execute/cold.h"
#include "engine/records/place.h"

void pl_peek_deinit(struct pl_peek *peek)
{
    pl_read_context_deinit(&peek->context);
    pl_buf_deinit(&peek->overlay.records);
    if (peek->no_writes != NULL)
        pl_inflight_free(peek->no_writes);
}

int pl_peek_begin(struct pl_peek *peek, struct pl_snapshot *snapshot, uint32_t partition_count,
                  struct pl_clock clock, struct pl_run_budget *budget)
{
    if (peek->no_writes == NULL && pl_inflight_new(0, &peek->no_writes) != 0)
        return PL_ENOMEM;
    peek->context.snapshot = snapshot;
    peek->context.overlay = &peek->overlay;
    peek->context.partition_count = partition_count;
    peek->context.clock = clock;
    peek->overlay.inflight = peek->no_writes;
    peek->overlay.budget = budget;
    return 0;
}

static bool is_cold(struct pl_peek *peek, struct pl_bytes key)
{
    bool found;

    if (!pl_cold_alert_is_due(&peek->alert))
        return false;
    found = pl_snapshot_is_cold(peek->context.snapshot, &(struct pl_store_range){ .key = key });
    pl_cold_alert_note(&peek->alert, 1, found);
    return found;
}

int pl_peek_item(struct pl_peek *peek, const struct pl_place *place, struct pl_item *out)
{
    struct pl_write_view view = { .snapshot = peek->context.snapshot, .inflight = peek->no_writes };
    int rc = peek->overlay.budget->work_left < 0 || is_cold(peek, place->key)
                 ? PL_EOVERLOAD
                 : pl_place_get(place, &view, out);

    if (rc == PL_ENOTFOUND)
        *out = (struct pl_item){ 0 };
    else if (rc != 0)
        return rc;
    return pl_run_budget_spend(peek->overlay.budget, out->bytes.len) ? 0 : PL_EOVERLOAD;
}

int pl_peek_query(struct pl_peek *peek, struct pl_operation *query)
{
    if (!pl_run_budget_spend(peek->overlay.budget, PL_WORK_OF_ROW) ||
        pl_cold_check(&peek->alert, peek->context.snapshot, NULL, peek->context.partition_count, query))
        return PL_EOVERLOAD;
    query->asked.is_free = true;
    return pl_read(&peek->context, query);
}
