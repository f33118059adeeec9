/* SPDX-License-Identifier: MIT */
#include "engine/move/move.h"

#include "engine/records/change.h"
#include "engine/records/ownership.h"

bool pl_move_cursor_equal(const struct pl_move_cursor *a, const struct pl_move_cursor *b)
{
    return a->index == b->index && a->has_pages == b->has_pages &&
           pl_bytes_equal(pl_key_view(&a->after), pl_key_view(&b->after));
}

bool pl_move_is_over(const struct pl_move *move)
{
    return move->state == PL_MOVE_NONE || move->state == PL_MOVE_GAINED || move->state == PL_MOVE_ABORTED ||
           move->state == PL_MOVE_GIVEN;
}

static void put_cursor(struct pl_buf *out, const struct pl_move_cursor *cursor)
{
    pl_fields_put(out, cursor->index, 8);
    pl_fields_put(out, cursor->has_pages, 1);
    pl_fields_put(out, cursor->after.len, 2);
    pl_buf_append_bytes(out, pl_key_view(&cursor->after));
}

static void take_cursor(struct pl_fields *in, struct pl_move_cursor *cursor)
{
    struct pl_bytes key;

    cursor->index = pl_fields_take_u64(in);
    cursor->has_pages = pl_fields_take_bool(in);
    key = pl_fields_take_bytes(in, pl_fields_take(in, 2, PL_KEY_BYTES_MAX));
    cursor->after = (struct pl_key){ .len = (uint16_t)key.len };
    memcpy(cursor->after.bytes, key.data, key.len);
}

void pl_move_put(const struct pl_move *move, struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_owner_key(PL_OWNER_MOVE));

    pl_fields_put(change, move->epoch, 4);
    pl_fields_put(change, move->partition, 2);
    pl_fields_put(change, move->other, 2);
    pl_fields_put(change, move->state, 1);
    pl_fields_put(change, move->must_wipe, 1);
    pl_fields_put(change, move->catalog_version, 8);
    pl_fields_put(change, move->copied_bytes, 8);
    put_cursor(change, &move->cursor);
    pl_change_end_put(change, begun);
}

bool pl_move_read(struct pl_bytes record, struct pl_move *out)
{
    struct pl_fields in = { .rest = record };

    out->epoch = pl_fields_take_u32(&in);
    out->partition = pl_fields_take_u16(&in);
    out->other = pl_fields_take_u16(&in);
    out->state = (enum pl_move_state)pl_fields_take(&in, 1, PL_MOVE_GIVEN);
    out->must_wipe = pl_fields_take_bool(&in);
    out->catalog_version = pl_fields_take_u64(&in);
    out->copied_bytes = pl_fields_take_u64(&in);
    take_cursor(&in, &out->cursor);
    return !in.failed && in.rest.len == 0;
}

void pl_move_write_pull(const struct pl_move_pull *pull, uint16_t from, struct pl_buf *out)
{
    pl_group_rpc_write_head(out, PL_GROUP_RPC_PULL, from);
    pl_fields_put(out, pull->epoch, 4);
    pl_fields_put(out, pull->partition, 2);
    pl_fields_put(out, pull->wants_handoff, 1);
    pl_fields_put(out, pull->page_bytes, 4);
    put_cursor(out, &pull->cursor);
}

bool pl_move_read_pull(struct pl_bytes bytes, struct pl_move_pull *out)
{
    struct pl_fields in = { .rest = bytes };

    out->epoch = pl_fields_take_u32(&in);
    out->partition = pl_fields_take_u16(&in);
    out->wants_handoff = pl_fields_take_bool(&in);
    out->page_bytes = pl_fields_take_u32(&in);
    take_cursor(&in, &out->cursor);
    return !in.failed && in.rest.len == 0;
}

void pl_move_write_answer(const struct pl_move_answer *answer, uint16_t from, struct pl_buf *out)
{
    pl_group_rpc_write_head(out, PL_GROUP_RPC_ANSWER, from);
    pl_fields_put(out, answer->epoch, 4);
    put_cursor(out, &answer->asked);
    pl_fields_put(out, answer->result, 1);
    put_cursor(out, &answer->cursor);
    pl_fields_put(out, answer->is_current, 1);
    pl_fields_put(out, answer->catalog_version, 8);
    pl_fields_put(out, answer->partition_bytes, 8);
    pl_fields_put(out, answer->page_bytes, 4);
    pl_buf_append_bytes(out, answer->effects);
}

bool pl_move_read_answer(struct pl_bytes bytes, struct pl_move_answer *out)
{
    struct pl_fields in = { .rest = bytes };

    out->epoch = pl_fields_take_u32(&in);
    take_cursor(&in, &out->asked);
    out->result = (enum pl_move_result)pl_fields_take(&in, 1, PL_MOVE_TRIMMED);
    take_cursor(&in, &out->cursor);
    out->is_current = pl_fields_take_bool(&in);
    out->catalog_version = pl_fields_take_u64(&in);
    out->partition_bytes = pl_fields_take_u64(&in);
    out->page_bytes = pl_fields_take_u32(&in);
    out->effects = in.rest;
    return !in.failed;
}
