/* SPDX-License-Identifier: MIT */
#include "model/global.h"

#include "base/fields.h"
#include "model/matched_words.h"

/*
 * Numbers are little-endian, and texts have a length u32:
 *
 *     global        state u8 ▸ own u64 ▸ founder u64 ▸ pauses_expiry u8 ▸ flags u8 (1: dropped, 2: old items) ▸
 *                   time of the settings u64 ▸ their incarnation u64 ▸ notes ▸ count u32 ▸ incarnations
 *     incarnation   id u64 ▸ region ▸ partition count u32 ▸ is_removed u8 ▸ state u8
 */
enum { NOTES_BYTES_MAX = 1 << 20, PARTITIONS_MAX = 1 << 16 };
enum { DROPPED = 1, OLD_ITEMS = 2 };

bool pl_region_name_is_valid(struct pl_bytes name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

    for (size_t i = 0; i < name.len; i++)
        if (memchr(allowed, name.data[i], sizeof allowed - 1) == NULL)
            return false;
    return name.len > 0 && name.len <= PL_REGION_NAME_MAX;
}

int pl_timestamp_compare(struct pl_timestamp a, struct pl_timestamp b)
{
    if (a.time_us != b.time_us)
        return a.time_us < b.time_us ? -1 : 1;
    if (a.incarnation != b.incarnation)
        return a.incarnation < b.incarnation ? -1 : 1;
    return (int)a.is_expired - (int)b.is_expired;
}

const char *pl_global_state_name(enum pl_global_state state)
{
    static const char *const names[] = { "joining", "copying", "active", "leaving", PL_WORDS_DETACHED };

    return names[state];
}

const struct pl_incarnation *pl_global_find(const struct pl_global *global, uint64_t id)
{
    for (uint32_t i = 0; i < global->incarnation_count; i++)
        if (global->incarnations[i].id == id)
            return &global->incarnations[i];
    return NULL;
}

struct pl_bytes pl_global_own_region(const struct pl_global *global)
{
    const struct pl_incarnation *own = pl_global_find(global, global->own);

    return own != NULL ? own->region : pl_str("");
}

bool pl_global_has_others(const struct pl_global *global)
{
    for (uint32_t i = 0; i < global->incarnation_count; i++)
        if (!global->incarnations[i].is_removed && global->incarnations[i].id != global->own)
            return true;
    return false;
}

void pl_global_encode(const struct pl_global *global, struct pl_buf *out)
{
    pl_fields_put(out, global->state, 1);
    pl_fields_put(out, global->own, 8);
    pl_fields_put(out, global->founder, 8);
    pl_fields_put(out, global->pauses_expiry, 1);
    pl_fields_put(out, (global->is_dropped ? DROPPED : 0) | (global->has_old_items ? OLD_ITEMS : 0), 1);
    pl_fields_put(out, global->settings_at.time_us, 8);
    pl_fields_put(out, global->settings_at.incarnation, 8);
    pl_fields_put_sized(out, global->notes);
    pl_fields_put(out, global->incarnation_count, 4);
    for (uint32_t i = 0; i < global->incarnation_count; i++) {
        pl_fields_put(out, global->incarnations[i].id, 8);
        pl_fields_put_sized(out, global->incarnations[i].region);
        pl_fields_put(out, global->incarnations[i].partition_count, 4);
        pl_fields_put(out, global->incarnations[i].is_removed, 1);
        pl_fields_put(out, global->incarnations[i].state, 1);
    }
}

static void take_incarnation(struct pl_fields *in, uint64_t previous_id, struct pl_incarnation *out)
{
    out->id = pl_fields_take_u64(in);
    out->region = pl_fields_take_sized(in);
    out->partition_count = (uint32_t)pl_fields_take(in, 4, PARTITIONS_MAX);
    out->is_removed = pl_fields_take_bool(in);
    out->state = (enum pl_global_state)pl_fields_take(in, 1, PL_GLOBAL_DETACHED);
    pl_fields_require(in, out->id > previous_id && pl_region_name_is_valid(out->region) &&
                              __builtin_popcount(out->partition_count) == 1);
}

int pl_global_decode(struct pl_bytes bytes, struct pl_arena *arena, struct pl_global **out)
{
    struct pl_global *global = pl_arena_zalloc(arena, 1, sizeof *global);
    struct pl_fields in = { .rest = pl_arena_copy(arena, bytes) };
    struct pl_incarnation *list;
    uint64_t flags;

    if (global == NULL || in.rest.data == NULL)
        return PL_ENOMEM;
    global->state = (enum pl_global_state)pl_fields_take(&in, 1, PL_GLOBAL_DETACHED);
    global->own = pl_fields_take_u64(&in);
    global->founder = pl_fields_take_u64(&in);
    global->pauses_expiry = pl_fields_take_bool(&in);
    flags = pl_fields_take(&in, 1, DROPPED | OLD_ITEMS);
    global->is_dropped = (flags & DROPPED) != 0;
    global->has_old_items = (flags & OLD_ITEMS) != 0;
    global->settings_at.time_us = pl_fields_take(&in, 8, PL_TIME_US_MAX);
    global->settings_at.incarnation = pl_fields_take_u64(&in);
    global->notes = pl_fields_take_sized(&in);
    global->incarnation_count = (uint32_t)pl_fields_take(&in, 4, PL_INCARNATIONS_MAX);
    global->incarnations = list = pl_arena_zalloc(arena, global->incarnation_count + 1, sizeof *list);
    if (list == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < global->incarnation_count; i++)
        take_incarnation(&in, i == 0 ? 0 : list[i - 1].id, &list[i]);
    pl_fields_require(&in, global->own != 0 ? pl_global_find(global, global->own) != NULL
                                            : global->state != PL_GLOBAL_ACTIVE);
    if (in.failed || in.rest.len > 0 || global->notes.len > NOTES_BYTES_MAX)
        return PL_ECORRUPT;
    *out = global;
    return 0;
}
