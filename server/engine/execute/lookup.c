/* SPDX-License-Identifier: MIT */
#include "engine/execute/lookup.h"

#include "engine/execute/computed_index.h"
#include "engine/execute/prepare_internal.h"
#include "engine/execute/unique.h"
#include "engine/records/claim.h"
#include "model/matched_words.h"

/* ---- preparing ---------------------------------------------------------------------------------------- */

int pl_lookup_check_index(struct pl_operation *op)
{
    bool is_get = op->name == PL_OP_GET;

    if (op->plan.index != NULL && (op->plan.index->has_claims || (op->plan.index->is_unique && !is_get)))
        return 0;
    return pl_operation_refuse(op, PL_EINVALID, "%s index with unique = true, which %.*s is not",
                               is_get ? "a get by an index needs a global" : "DUPLICATES needs an",
                               NAME(op->plan.index != NULL ? op->plan.index->name : op->plan.table->name));
}

static int find_index(struct pl_operation *op)
{
    struct pl_bytes name = pl_bytes_shortened(op->asked.walk.index_name, PL_TABLE_NAME_MAX);
    int rc;

    op->plan.index = pl_table_any_index(op->plan.table, op->asked.walk.index_name);
    if (op->plan.index == NULL)
        return pl_operation_refuse(op, PL_EINVALID, PL_NO_SUCH_INDEX "%.*s", NAME(name));
    rc = pl_lookup_check_index(op);
    if (rc != 0 || op->plan.index->state == PL_INDEX_ACTIVE)
        return rc;
    return pl_operation_refuse(op, PL_EOVERLOAD, "the unique index %.*s" PL_WORDS_BEING_FILLED "the read",
                               NAME(name));
}

/* The encoded value is kept in `start_pk` and `start_tail`. */
static int encode_value(struct pl_operation *op)
{
    const struct pl_key_schema *keys = &op->plan.index->keys;
    const struct pl_key_attribute *bad = NULL;
    struct pl_buf *bytes = &op->key_bytes;
    enum pl_key_found found;
    struct pl_bytes value;
    size_t pk_len;

    if (pl_prepare_attribute_count(op->asked.item) != (uint32_t)keys->partition_count + keys->sort_count)
        return pl_prepare_refuse(op, SCHEMA_MISMATCH);
    pl_buf_clear(bytes);
    found = pl_key_schema_append(keys, op->asked.item, bytes, &pk_len, &bad);
    if (found != PL_KEY_WHOLE)
        return pl_prepare_lookup_failure(found, keys, bad, op->asked.item, pl_operation_why(op));
    if (pl_buf_status(bytes) != 0 || (value = pl_arena_copy(&op->arena, pl_buf_view(bytes))).data == NULL)
        return PL_ENOMEM;
    op->plan.walk.start_pk = pl_bytes(value.data, pk_len);
    op->plan.walk.start_tail = pl_bytes(value.data + pk_len, value.len - pk_len);
    return 0;
}

static int locate_claim(struct pl_operation *op, uint32_t partition_count)
{
    struct pl_key key;

    op->plan.pk = op->plan.walk.start_pk;
    op->plan.tail = op->plan.walk.start_tail;
    pl_claim_key(&key, op->plan.index, partition_count, op->plan.pk, op->plan.tail);
    op->plan.place = (struct pl_place){ .key = pl_arena_copy(&op->arena, pl_key_view(&key)) };
    op->plan.partition = pl_get_be16(key.bytes);
    return op->plan.place.key.data == NULL ? PL_ENOMEM : 0;
}

int pl_lookup_prepare(struct pl_operation *op, uint32_t partition_count)
{
    int rc = find_index(op);

    if (rc == 0)
        rc = encode_value(op);
    if (rc == 0 && op->plan.projection != NULL)
        rc = pl_prepare_check_key_paths(op, pl_projection_paths(op->plan.projection));
    if (rc != 0)
        return rc;
    return op->asked.walk.claims == PL_CLAIMS_READ_OWNER
               ? pl_prepare_place(op, op->plan.table, op->asked.walk.start_key, partition_count)
               : locate_claim(op, partition_count);
}

int pl_lookup_follow(struct pl_operation *op)
{
    struct pl_item *key = &op->asked.walk.start_key;

    *key = op->reply.item;
    key->bytes = pl_arena_copy(&op->arena, key->bytes);
    op->asked.walk.claims = PL_CLAIMS_READ_OWNER;
    op->reply = (struct pl_reply){ 0 };
    return key->bytes.data == NULL ? PL_ENOMEM : 0;
}

int pl_lookup_give_up(struct pl_operation *op)
{
    return pl_operation_refuse(op, PL_EOVERLOAD,
                               "this value of the unique index %.*s keeps changing its owner: retry the read",
                               NAME(op->asked.walk.index_name));
}

int pl_lookup_claim_key(const struct pl_index *index, uint32_t partition_count, struct pl_item entry,
                        struct pl_key *out)
{
    struct pl_buf value = { 0 };
    size_t pk_len;
    int rc = pl_key_schema_append(&index->keys, entry, &value, &pk_len, NULL) == PL_KEY_WHOLE
                 ? pl_buf_status(&value)
                 : PL_ENOTFOUND;

    if (rc == 0)
        pl_claim_key(out, index, partition_count, pl_bytes(value.data, pk_len),
                     pl_bytes(value.data + pk_len, value.len - pk_len));
    pl_buf_deinit(&value);
    return rc;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static int decode_components(struct pl_bytes encoded, const struct pl_key_attribute *attributes,
                             uint32_t count, struct pl_builder *b, struct pl_arena *arena)
{
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++) {
        pl_builder_name(b, attributes[i].name);
        rc = pl_key_decode_component(&encoded, attributes[i].type, b, arena);
    }
    return rc;
}

/* The second step pays for the whole lookup. */
static int answer_with_key(struct pl_operation *op, struct pl_bytes pk, struct pl_bytes tail)
{
    const struct pl_key_schema *keys = &op->plan.table->keys;
    struct pl_builder b;
    int rc;

    pl_buf_clear(&op->reply_bytes);
    pl_builder_init(&b, &op->reply_bytes, &op->arena);
    pl_builder_begin_item(&b);
    rc = decode_components(pk, keys->partition, keys->partition_count, &b, &op->arena);
    if (rc == 0)
        rc = decode_components(tail, keys->sort, keys->sort_count, &b, &op->arena);
    if (rc != 0)
        return rc;
    pl_builder_end(&b);
    rc = pl_builder_finish_item(&b, &op->reply.item, NULL);
    op->reply.has_item = rc == 0;
    return rc != 0 ? rc : 1;
}

static int answer_with_owner(struct pl_operation *op, struct pl_item record)
{
    struct pl_claim_record claim;
    struct pl_bytes pk, tail;
    int rc = pl_claim_read(record, &claim);

    if (rc == 0 && claim.count > 1)
        return pl_operation_refuse(op, PL_EINVALID,
                                   "this value of the unique index %.*s has duplicates: query the index for "
                                   "its %lld items, and correct them",
                                   NAME(op->plan.index->name), (long long)claim.count);
    if (rc == 0)
        rc = pl_claim_owner(&claim, op->plan.table, &pk, &tail);
    return rc != 0 ? rc : answer_with_key(op, pk, tail);
}

static struct pl_write_view view_of(const struct pl_read_context *context)
{
    return (struct pl_write_view){ .inflight = context->overlay != NULL ? context->overlay->inflight : NULL,
                                   .snapshot = context->snapshot };
}

static int check_remembered(struct pl_read_context *context, struct pl_operation *op, struct pl_item item,
                            struct pl_bytes value)
{
    struct pl_write_view view = view_of(context);
    struct pl_index_work work = { .view = &view,
                                  .partition_count = context->partition_count,
                                  .table = op->plan.table,
                                  .arena = &op->arena };
    struct pl_computed_entries entries;
    uint32_t at;
    int rc = pl_computed_index_recall(&work, op->plan.index, item, &entries);

    return rc != 0 || pl_computed_entries_find(&entries, value, &at) ? rc : PL_ECONFLICT;
}

static int check_attributes(const struct pl_index *index, struct pl_item item, struct pl_bytes value)
{
    struct pl_buf own = { 0 };
    size_t pk_len;
    bool is_whole = pl_key_schema_append(&index->keys, item, &own, &pk_len, NULL) == PL_KEY_WHOLE;
    int rc = pl_buf_status(&own);

    if (rc == 0 && (!is_whole || !pl_bytes_equal(pl_buf_view(&own), value)))
        rc = PL_ECONFLICT;
    pl_buf_deinit(&own);
    return rc;
}

int pl_lookup_conclude(struct pl_read_context *context, struct pl_operation *op, struct pl_item *item)
{
    const struct pl_plan_walk *walk = &op->plan.walk;
    struct pl_bytes value = pl_bytes(walk->start_pk.data, walk->start_pk.len + walk->start_tail.len);

    if (op->asked.walk.claims != PL_CLAIMS_READ_OWNER)
        return item == NULL ? 0 : answer_with_owner(op, *item);
    if (item == NULL)
        return PL_ECONFLICT;
    item->bytes = pl_arena_copy(&op->arena, item->bytes);
    if (item->bytes.data == NULL)
        return PL_ENOMEM;
    return op->plan.index->projection == PL_PROJECT_FUNCTION ? check_remembered(context, op, *item, value)
                                                             : check_attributes(op->plan.index, *item, value);
}

/* The key of a count has nothing of the item's own key, so the value alone gives its place. */
static int is_counted_twice(const struct pl_write_view *view, uint32_t partition_count,
                            const struct pl_index *index, struct pl_item entry)
{
    struct pl_keyspace space = { PL_KIND_LOCAL_INDEX, index->id, partition_count };
    struct pl_buf pk = { 0 }, sk = { 0 };
    struct pl_arena arena = { 0 };
    struct pl_place place;
    struct pl_key key;
    uint64_t count = 0;
    int rc = pl_key_schema_encode(&index->keys, entry, &pk, &sk, NULL) == PL_KEY_WHOLE ? pl_buf_status(&pk)
                                                                                       : PL_ECORRUPT;

    if (rc == 0)
        rc = pl_buf_status(&sk);
    if (rc == 0)
        rc = pl_place_make(&place, &space, pl_buf_view(&pk), pl_buf_view(&sk), &arena);
    if (rc == 0)
        rc = pl_unique_key(index, &place, &key);
    if (rc == 0)
        rc = pl_unique_get(view, pl_key_view(&key), &count);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&sk);
    pl_arena_deinit(&arena);
    return rc != 0 ? rc : count > 1;
}

int pl_lookup_is_shared(struct pl_read_context *context, const struct pl_index *index, struct pl_item entry)
{
    struct pl_write_view view = view_of(context);
    struct pl_claim_record claim;
    struct pl_key key;
    int rc;

    if (index->is_unique)
        return is_counted_twice(&view, context->partition_count, index, entry);
    rc = pl_lookup_claim_key(index, context->partition_count, entry, &key);
    if (rc == 0)
        rc = pl_claim_get(&view, pl_key_view(&key), &claim);
    return rc != 0 ? rc : claim.count > 1;
}
