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
    uint64_t lost;  /* sequence numbers whose records, if there were any, were trimmed unread */
    uint64_t first; /* the first record found, and its time; 0: none was */
    int64_t first_ms;
    uint32_t records;
    size_t bytes;
};

static int take_record(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                       struct pl_trigger_lane *at, const struct pl_stream_record *record,
                       struct pl_bytes value, struct piece *piece)
{
    bool wanted = pl_lane_wants(at->lane.rules, record);
    uint8_t slot = at->slot;
    int rc = wanted ? pl_trigger_slot(source, record, &context->scratch, &slot) : 0;

    if (rc == 0 && wanted && slot == at->slot)
        rc = pl_lane_hold(&at->lane, record, value, pl_clock_monotonic_ns(&context->clock));
    else if (slot == at->slot)
        piece->skipped++;
    if (rc != 0)
        return rc;
    if (piece->records == 0) {
        piece->first = record->sequence;
        piece->first_ms = record->at_ms;
    }
    piece->last = record->sequence;
    piece->records++;
    piece->bytes += value.len;
    return 0;
}

/* On a renewed snapshot. PL_ENOTFOUND: the end of the stream was seen. */
static int walk_piece(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      struct pl_trigger_lane *at, struct piece *piece)
{
    struct pl_bytes key, value;
    struct pl_stream_record record;
    uint8_t first[PL_STREAM_KEY_BYTES];
    struct pl_bytes start =
        pl_stream_key(first, at->partition, source->table->stream_id, at->lane.looked + 1);
    int rc = pl_snapshot_seek(context->snapshot, start, &key, &value);

    while (rc == 0) {
        if (key.len != start.len || memcmp(key.data, start.data, start.len - sizeof(uint64_t)) != 0)
            return PL_ENOTFOUND;
        rc = pl_stream_record_read(key, value, &record);
        if (rc == 0)
            rc = take_record(context, source, at, &record, value, piece);
        if (rc != 0 || !pl_lane_has_room(&at->lane) || piece->records == PIECE_RECORDS ||
            piece->bytes >= PIECE_BYTES)
            return rc;
        rc = pl_snapshot_next(context->snapshot, &key, &value);
    }
    return rc;
}

/*
 * The trimmed records may all be older than the trigger, or nobody can say whether they are. Then the trigger
 * has lost nothing.
 */
static bool is_older_than_trigger(const struct pl_trigger_context *context, const struct pl_lane *lane,
                                  const struct piece *piece)
{
    if (piece->first != 0)
        return piece->first_ms < lane->rules->created_ms;
    return lane->looked == 0 && pl_clock_wall_ms(&context->clock) - lane->rules->created_ms < PL_LANE_KEPT_MS;
}

/* Ask after the walk, so that records that were trimmed during it are included. */
static int find_lost(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                     struct pl_trigger_lane *at, struct piece *piece)
{
    struct pl_stream_walk walk = { .snapshot = context->snapshot,
                                   .stream_id = source->table->stream_id,
                                   .partition = at->partition };
    int rc = pl_stream_trimmed(&walk, &at->lane.trimmed);
    uint64_t gone = at->lane.trimmed;

    if (rc != 0 || gone <= at->lane.looked)
        return rc;
    if (piece->first != 0 && piece->first <= gone)
        gone = piece->first - 1;
    if (gone > at->lane.looked && !is_older_than_trigger(context, &at->lane, piece))
        piece->lost = gone - at->lane.looked;
    if (gone > piece->last)
        piece->last = gone;
    return 0;
}

/* The trigger has lost records that were trimmed, and operators must learn of it. */
static void tell_lost(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                      const struct pl_trigger_lane *at, uint64_t lost)
{
    const struct pl_table *table = source->table;

    if (source->stats != NULL)
        atomic_fetch_add_explicit(&source->stats->trimmed, lost, memory_order_relaxed);
    pl_log(context->logger, PL_LOG_WARN, "a trigger was too far behind: records were trimmed before it came",
           "table %.*s, trigger %.*s, partition %u, slot %u: %llu sequence numbers after %llu passed by",
           (int)table->name.len, table->name.data, (int)source->trigger.name.len, source->trigger.name.data,
           at->partition, at->slot, (unsigned long long)lost, (unsigned long long)at->lane.looked);
}

int pl_trigger_read_piece(struct pl_trigger_context *context, const struct pl_trigger_source *source,
                          struct pl_trigger_lane *at, uint64_t applied)
{
    struct piece piece = { .last = at->lane.looked };
    int rc = pl_snapshot_renew(context->snapshot), lost_rc;

    if (rc != 0)
        return rc;
    rc = walk_piece(context, source, at, &piece);
    lost_rc = rc == 0 || rc == PL_ENOTFOUND || piece.records > 0 ? find_lost(context, source, at, &piece) : 0;
    pl_snapshot_reset(context->snapshot);
    if (lost_rc != 0 && (rc == 0 || rc == PL_ENOTFOUND))
        rc = lost_rc;
    /* `applied` was read before the snapshot was taken, so the walk has seen all records up to there. */
    if (rc == PL_ENOTFOUND) {
        if (applied > piece.last)
            piece.last = applied;
        rc = 0;
    }
    if (piece.lost > 0 && pl_trigger_check_owner(context, at) != PL_EMOVED) {
        tell_lost(context, source, at, piece.lost);
        pl_lane_lost(&at->lane);
    }
    pl_lane_looked(&at->lane, piece.last, piece.skipped);
    return rc;
}
