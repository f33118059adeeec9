/* SPDX-License-Identifier: MIT */
#include "engine/archive/stamp.h"

#include "base/fields.h"
#include "base/trusted_clock.h"
#include "engine/records/change.h"
#include "model/key.h"

struct pl_bytes pl_archive_key(enum pl_archive_record record)
{
    static const char keys[][PL_KEY_SPACE_BYTES] = { { 0, 0, PL_KIND_ARCHIVE, 0, 0, 0, PL_ARCHIVE_STAMP },
                                                     { 0, 0, PL_KIND_ARCHIVE, 0, 0, 0, PL_ARCHIVE_PROGRESS },
                                                     { 0, 0, PL_KIND_ARCHIVE, 0, 0, 0, PL_ARCHIVE_MODULES } };

    return pl_bytes(keys[record], sizeof keys[record]);
}

bool pl_archive_is_in(struct pl_bytes key)
{
    return key.len > 2 && key.data[2] == PL_KIND_ARCHIVE;
}

/*
 * Stamps that are ahead of the wall clock have been wrong since they leapt there. While a step is in doubt they may be too early, so
 * that also concerns the time up to the first stamp after it.
 */
static int64_t find_unsure_from_ms(const struct pl_stamp *last, const struct pl_stamp *stamp, int64_t wall_ms)
{
    int64_t from_ms = last->id != 0 ? last->at_ms : stamp->at_ms;

    if (stamp->at_ms - wall_ms <= PL_CLOCK_STEP_MS)
        return ((last->flags | stamp->flags) & PL_STAMP_IN_DOUBT) != 0 ? from_ms : 0;
    if (stamp->leap_to_ms > wall_ms && stamp->leap_from_ms < from_ms)
        from_ms = stamp->leap_from_ms;
    return wall_ms < from_ms ? wall_ms : from_ms;
}

struct pl_stamp pl_stamp_after(const struct pl_stamp *last, const struct pl_stamp_input *input)
{
    const uint64_t origin[] = { last->id, (uint64_t)input->at_ms, input->salt };
    struct pl_stamp stamp = { .flags = input->flags,
                              .at_ms = input->at_ms,
                              .id = pl_key_hash(pl_bytes(origin, sizeof origin)) | 1,
                              .previous_id = last->id,
                              .leap_from_ms = last->leap_from_ms,
                              .leap_to_ms = last->leap_to_ms };

    /* A leap is remembered at least until the wall clock has caught up with it. */
    if (last->id != 0 && stamp.at_ms - last->at_ms > PL_CLOCK_STEP_MS && last->leap_to_ms <= input->wall_ms) {
        stamp.leap_from_ms = last->at_ms;
        stamp.leap_to_ms = stamp.at_ms;
    }
    stamp.unsure_from_ms = find_unsure_from_ms(last, &stamp, input->wall_ms);
    return stamp;
}

void pl_stamp_put(const struct pl_stamp *stamp, struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_archive_key(PL_ARCHIVE_STAMP));

    pl_fields_put(change, stamp->flags, 1);
    pl_fields_put(change, (uint64_t)stamp->at_ms, 8);
    pl_fields_put(change, stamp->id, 8);
    pl_fields_put(change, stamp->previous_id, 8);
    pl_fields_put(change, (uint64_t)stamp->unsure_from_ms, 8);
    pl_fields_put(change, (uint64_t)stamp->leap_from_ms, 8);
    pl_fields_put(change, (uint64_t)stamp->leap_to_ms, 8);
    pl_change_end_put(change, begun);
}

static int64_t take_time(struct pl_fields *in)
{
    return (int64_t)pl_fields_take(in, 8, PL_ARCHIVE_MS_MAX);
}

bool pl_stamp_read(struct pl_bytes value, struct pl_stamp *out)
{
    struct pl_fields in = { .rest = value };
    struct pl_stamp stamp = { .flags = (unsigned)pl_fields_take(&in, 1, UINT8_MAX) };

    stamp.at_ms = take_time(&in);
    stamp.id = pl_fields_take_u64(&in);
    stamp.previous_id = pl_fields_take_u64(&in);
    stamp.unsure_from_ms = take_time(&in);
    stamp.leap_from_ms = take_time(&in);
    stamp.leap_to_ms = take_time(&in);
    if (!in.failed)
        *out = stamp;
    return !in.failed;
}

bool pl_stamp_find(struct pl_bytes change, struct pl_stamp *out)
{
    struct pl_effect effect;

    return pl_change_take(&change, &effect) == 1 && effect.kind == PL_EFFECT_PUT &&
           pl_bytes_equal(effect.key, pl_archive_key(PL_ARCHIVE_STAMP)) && pl_stamp_read(effect.value, out);
}
