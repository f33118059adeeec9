/* SPDX-License-Identifier: MIT */
#include "engine/region/notes.h"

enum { STAMPS_AT = 16 };

struct pl_region_notes pl_region_notes_of(const struct pl_global *global)
{
    struct pl_fields in = { .rest = global->notes };
    struct pl_region_notes notes;

    notes.hash = pl_fields_take_u64(&in);
    notes.token = pl_fields_take_u64(&in);
    notes.stamps = pl_fields_take_bytes(&in, in.rest.len);
    return notes;
}

int pl_region_notes_set(struct pl_flow *flow, struct pl_global *global, struct pl_region_notes notes)
{
    char *bytes = pl_arena_alloc(&flow->arena, STAMPS_AT + notes.stamps.len);

    if (bytes == NULL)
        return PL_ENOMEM;
    pl_put_le64(bytes, notes.hash);
    pl_put_le64(bytes + 8, notes.token);
    memcpy(bytes + STAMPS_AT, notes.stamps.data, notes.stamps.len);
    global->notes = pl_bytes(bytes, STAMPS_AT + notes.stamps.len);
    return 0;
}
