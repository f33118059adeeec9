/* SPDX-License-Identifier: MIT */
#include "node/stream/trigger_internal.h"

#include "engine/records/ownership.h"

enum { PIECE_RECORDS = 4096, PIECE_BYTES = 8 << 20 };

int pl_trigger_read_epochs(struct pl_trigger_context *context, struct pl_span span, uint64_t *out)
{
    struct pl_ownership ownership;
    int rc;

    *out = 0;
    if (!context->is_member)
        return 0;
    rc = pl_snapshot_renew(context->snapshot);
    if (rc == 0)
        rc = pl_ownership_read(context->snapshot, context->group, &ownership);
    for (uint32_t p = span.first; rc == 0 && p <= span.last; p++) {
        uint32_t epoch = pl_ownership_epoch(&ownership, p);

        *out += epoch;
        rc = epoch == 0 ? PL_EMOVED : 0;
    }
    pl_snapshot_reset(context->snapshot);
    return rc;
}

int pl_trigger_check_epochs(struct pl_trigger_context *context, struct pl_span span, uint64_t epochs)
{
    uint64_t now;
    int rc = pl_trigger_read_epochs(context, span, &now);

    return rc == 0 && context->is_member && now != epochs ? PL_EMOVED : rc;
}

/* What a reading has found. */
struct piece {
    uint64_t last, skipped;
    uint32_t records;
    size_t bytes;
};

static int take_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at, const struct pl_stream_record *record,
                       struct pl_bytes value, struct piece *piece)
{
    bool wanted = pl_backlog_wants(source->table->global, at->lane.rules, record);
    uint8_t slot = at->slot;
    int rc = wanted ? pl_backlog_slot(source->table, at->parallel, record, &context->scratch, &slot) : 0;

    if (rc == 0 && wanted && slot == at->slot)
        rc = pl_lane_hold(&at->lane, record, value, pl_clock_monotonic_ns(&context->clock));
    else if (slot == at->slot)
        piece->skipped++;
    if (rc != 0)
        return rc;
    piece->last = record->sequence;
    piece->records++;
    piece->bytes += value.len;
    return 0;
}

/* On a renewed snapshot. PL_ENOTFOUND: all records up to `applied` were seen. */
static int walk_piece(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at, uint64_t applied, struct piece *piece)
{
    struct pl_bytes key, value;
    struct pl_stream_record record;
    uint8_t first[PL_STREAM_KEY_BYTES];
    struct pl_bytes start =
        pl_stream_key(first, at->partition, source->table->stream_id, at->lane.looked + 1);
    int rc = pl_snapshot_seek_in(context->snapshot, start, PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0) {
        if (key.len != start.len || memcmp(key.data, start.data, start.len - sizeof(uint64_t)) != 0)
            return PL_ENOTFOUND;
        rc = pl_stream_record_read(key, value, &record);
        if (rc == 0 && record.sequence > applied && at->parallel != source->trigger.parallel)
            return PL_ENOTFOUND; /* the old slots must meet there */
        if (rc == 0)
            rc = take_record(context, source, at, &record, value, piece);
        if (rc != 0 || !pl_lane_has_room(&at->lane) || piece->records == PIECE_RECORDS ||
            piece->bytes >= PIECE_BYTES)
            return rc;
        rc = pl_snapshot_next(context->snapshot, &key, &value);
    }
    return rc;
}

int pl_trigger_read_piece(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at, uint64_t applied)
{
    struct piece piece = { .last = at->lane.looked };
    int rc = pl_snapshot_renew(context->snapshot);

    if (rc != 0)
        return rc;
    rc = walk_piece(context, source, at, applied, &piece);
    pl_snapshot_reset(context->snapshot);
    /* `applied` was read before the snapshot was taken, so the walk has seen all records up to there. */
    if (rc == PL_ENOTFOUND) {
        if (applied > piece.last)
            piece.last = applied;
        rc = 0;
    }
    pl_lane_looked(&at->lane, piece.last, piece.skipped);
    return rc;
}
