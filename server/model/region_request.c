/* SPDX-License-Identifier: MIT */
#include "model/region_request.h"

#include "model/wire_format.h"

uint32_t pl_arcs_of(uint32_t partition, uint32_t partition_count, uint32_t other_count, struct pl_arc *first)
{
    uint32_t count = other_count > partition_count ? other_count / partition_count : 1;

    *first = (struct pl_arc){ partition * count, partition_count * count };
    return count;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

static void put_global(struct pl_buf *out, const void *field)
{
    struct pl_buf bytes = { 0 };

    pl_global_encode(*(const struct pl_global *const *)field, &bytes);
    pl_wire_put_bytes(out, pl_buf_view(&bytes));
    out->failed |= bytes.failed;
    pl_buf_deinit(&bytes);
}

static void take_global(struct pl_wire_reader *r, void *field)
{
    pl_wire_require_ok(r, pl_global_decode(pl_wire_take_bytes(r), r->arena, field),
                       "the state of the global table is not valid");
}

#define ASKED(name) PL_WIRE_MEMBERS(struct pl_region_request, name, name)

static const struct pl_wire_field request_fields[] = {
    { ASKED(kind), .max = PL_REGION_DROP },
    { ASKED(own), .max = UINT64_MAX },
    { ASKED(other), .max = UINT64_MAX },
    { ASKED(arc.index), .max = UINT32_MAX },
    { ASKED(arc.count), .max = UINT32_MAX },
    { ASKED(after), .max = UINT64_MAX - 1 },
    { ASKED(to), .max = UINT64_MAX - 1 },
    { ASKED(clock_floor_us), .max = PL_TIME_US_MAX },
    { ASKED(gc_horizon), .max = UINT64_MAX },
    { ASKED(rows), PL_WIRE_BYTES },
    { ASKED(locks), PL_WIRE_BYTES },
    { ASKED(start), PL_WIRE_BYTES },
    { ASKED(key), PL_WIRE_ITEM },
    { ASKED(table_id), .max = UINT32_MAX },
    { ASKED(table_version), .max = UINT64_MAX },
    { ASKED(global), .put = put_global, .take = take_global },
    { ASKED(definition), PL_WIRE_TEXT },
    { ASKED(rows_max), .max = PL_REGION_PAGE_ROWS_MAX },
    { ASKED(bytes_max), .max = PL_REGION_PAGE_BYTES },
    { ASKED(wait_ms), .max = 60000 },
    { ASKED(is_caught_up), .max = 1 },
};

static const struct pl_wire_layout request_layout = { request_fields,
                                                      sizeof request_fields / sizeof request_fields[0] };

static enum pl_operation_name name_of(enum pl_region_kind kind)
{
    return kind < PL_REGION_APPLY ? PL_OP_REGION_READ
           : kind < PL_REGION_SET ? PL_OP_REGION_WRITE
                                  : PL_OP_REGION_ALTER;
}

int pl_region_request_write(const struct pl_region_request *request, struct pl_operation *op)
{
    op->name = name_of(request->kind);
    op->asked.needs_leader = op->name == PL_OP_REGION_READ;
    op->asked.table_name = pl_arena_copy(&op->arena, request->table);
    op->asked.region.partition = op->name == PL_OP_REGION_ALTER ? 0 : request->partition;
    pl_wire_put_fields(&op->bytes, &request_layout, op->name, request, NULL);
    op->asked.region.body = pl_buf_view(&op->bytes);
    return op->asked.table_name.data == NULL ? PL_ENOMEM : pl_buf_status(&op->bytes);
}

int pl_region_request_read(struct pl_operation *op, struct pl_region_request *out)
{
    struct pl_wire_reader r = { .in = op->asked.region.body, .arena = &op->arena };
    struct pl_reason why;
    int rc;

    *out =
        (struct pl_region_request){ .table = op->asked.table_name, .partition = op->asked.region.partition };
    pl_wire_take_fields(&r, &request_layout, op->name, out, NULL);
    pl_wire_require(&r, name_of(out->kind) == op->name, "its kind does not match the operation");
    rc = pl_wire_finish(&r, "region's request", &why);
    return rc == PL_ESYNTAX ? pl_operation_refuse(op, PL_EINVALID, "%s", why.text) : rc;
}

/* ---- results ------------------------------------------------------------------------------------------ */

#define FOUND(name) PL_WIRE_MEMBERS(struct pl_region_result, name, name)

static const struct pl_wire_field result_fields[] = {
    { FOUND(rows), PL_WIRE_BYTES },
    { FOUND(row_count), .max = UINT32_MAX },
    { FOUND(clock_floor_us), .max = UINT64_MAX },
    { FOUND(gc_horizon), .max = UINT64_MAX },
    { FOUND(to), .max = UINT64_MAX },
    { FOUND(is_at_end), .max = 1 },
    { FOUND(is_caught_up), .max = 1 },
    { FOUND(is_ahead), .max = 1 },
    { FOUND(acknowledged), .max = UINT64_MAX },
    { FOUND(received), .max = UINT32_MAX },
    { FOUND(duplicates), .max = UINT32_MAX },
    { FOUND(conflicts), .max = UINT32_MAX },
    { FOUND(left_out), .max = UINT32_MAX },
    { FOUND(table_id), .max = UINT32_MAX },
    { FOUND(table_version), .max = UINT64_MAX },
    { FOUND(locks), PL_WIRE_BYTES },
    { FOUND(last_sequence), .max = UINT64_MAX },
    { FOUND(items), .max = UINT64_MAX },
    { FOUND(tombstones), .max = UINT64_MAX },
    { FOUND(next), PL_WIRE_BYTES },
};

static const struct pl_wire_layout result_layout = { result_fields,
                                                     sizeof result_fields / sizeof result_fields[0] };

int pl_region_result_write(const struct pl_region_result *result, struct pl_operation *op)
{
    pl_buf_clear(&op->reply_bytes);
    pl_wire_put_fields(&op->reply_bytes, &result_layout, op->name, result, NULL);
    op->reply.text = pl_buf_view(&op->reply_bytes);
    return pl_buf_status(&op->reply_bytes);
}

int pl_region_result_read(const struct pl_operation *op, struct pl_region_result *out)
{
    struct pl_wire_reader r = { .in = op->reply.text };

    *out = (struct pl_region_result){ 0 };
    if (op->reply.rc != 0 || op->name == PL_OP_REGION_ALTER)
        return op->reply.rc;
    pl_wire_take_fields(&r, &result_layout, op->name, out, NULL);
    return pl_wire_finish(&r, "region's result", NULL);
}

/* ---- rows --------------------------------------------------------------------------------------------- */

void pl_region_channel_put(struct pl_buf *rows, const struct pl_region_channel *channel)
{
    pl_fields_put(rows, channel->other, 8);
    pl_fields_put(rows, channel->arc_index, 4);
    pl_fields_put(rows, channel->position, 8);
    pl_fields_put(rows, channel->acknowledged, 8);
    pl_fields_put(rows, channel->complete, 8);
}

bool pl_region_channel_take(struct pl_fields *in, struct pl_region_channel *out)
{
    if (!pl_fields_remain(in))
        return false;
    out->other = pl_fields_take_u64(in);
    out->arc_index = pl_fields_take_u32(in);
    out->position = pl_fields_take_u64(in);
    out->acknowledged = pl_fields_take_u64(in);
    out->complete = pl_fields_take_u64(in);
    return !in->failed;
}

struct pl_bytes pl_region_mark_encode(struct pl_region_mark mark, char memory[PL_REGION_MARK_BYTES])
{
    pl_put_le64(memory, mark.run);
    pl_put_le64(memory + 8, mark.sequence);
    return pl_bytes(memory, mark.run != 0 ? PL_REGION_MARK_BYTES : 0);
}

struct pl_region_mark pl_region_mark_decode(struct pl_bytes bytes)
{
    if (bytes.len != PL_REGION_MARK_BYTES)
        return (struct pl_region_mark){ 0 };
    return (struct pl_region_mark){ pl_get_le64(bytes.data), pl_get_le64(bytes.data + 8) };
}

void pl_region_marks_put(struct pl_buf *marks, const struct pl_region_channel_mark *entry)
{
    pl_fields_put(marks, entry->other, 8);
    pl_fields_put(marks, entry->arc_index, 4);
    pl_fields_put(marks, entry->position, 8);
    pl_fields_put(marks, entry->mark.run, 8);
    pl_fields_put(marks, entry->mark.sequence, 8);
}

struct pl_region_channel_mark pl_region_marks_find(struct pl_bytes marks, uint64_t other, uint32_t arc_index)
{
    for (struct pl_fields in = { .rest = marks }; pl_fields_remain(&in);) {
        struct pl_region_channel_mark entry;

        entry.other = pl_fields_take_u64(&in);
        entry.arc_index = pl_fields_take_u32(&in);
        entry.position = pl_fields_take_u64(&in);
        entry.mark = pl_region_mark_decode(pl_fields_take_bytes(&in, PL_REGION_MARK_BYTES));
        if (entry.other == other && entry.arc_index == arc_index)
            return entry;
    }
    return (struct pl_region_channel_mark){ 0 };
}

void pl_region_digest_put(struct pl_buf *rows, const struct pl_region_digest *digest)
{
    pl_fields_put_sized(rows, digest->order);
    pl_fields_put_sized(rows, digest->key.bytes);
    pl_fields_put(rows, digest->at.time_us, 8);
    pl_fields_put(rows, digest->at.incarnation, 8);
    pl_fields_put(rows, digest->at.is_expired, 1);
    pl_fields_put(rows, digest->hash, 8);
}

bool pl_region_digest_take(struct pl_fields *in, struct pl_region_digest *out)
{
    if (!pl_fields_remain(in))
        return false;
    out->order = pl_fields_take_sized(in);
    pl_fields_require(in, pl_item_check(pl_fields_take_sized(in), &out->key) == 0 && out->order.len >= 8);
    out->at.time_us = pl_fields_take_u64(in);
    out->at.incarnation = pl_fields_take_u64(in);
    out->at.is_expired = pl_fields_take_bool(in);
    out->hash = pl_fields_take_u64(in);
    return !in->failed;
}

/* COPYING replaces LEAVING if a rejoin is interrupted, so it may hide that. */
bool pl_region_was_rolled_back(const struct pl_global *global)
{
    const struct pl_incarnation *own = pl_global_find(global, global->own);

    return own != NULL && (own->state == PL_GLOBAL_LEAVING || own->state == PL_GLOBAL_COPYING);
}
