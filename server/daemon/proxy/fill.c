/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/fill.h"

#include "daemon/proxy/origin.h"
#include "daemon/proxy/tables.h"
#include "model/json/json.h"
#include "protocol/dynamo/replies.h"

#include <stdlib.h>

struct wanted {
    size_t key_at, key_len; /* encoded, in `keys` */
    struct pl_cache_fill *fill;
    pl_fill_batch_done_fn done;
    void *state;
    struct pl_cache_value value;
};

struct pl_fill_batch {
    struct pl_proxy_thread *thread;
    struct pl_table *table;
    struct pl_origin_call call;
    struct pl_buf body, keys;
    struct pl_arena arena;
    bool is_batch;
    uint32_t leader; /* of a single item */
    uint32_t count;
    struct wanted wanted[];
};

struct pl_fill_batch *pl_fill_batch_new(struct pl_proxy_thread *thread, struct pl_table *table,
                                        uint32_t count)
{
    struct pl_fill_batch *batch = calloc(1, sizeof *batch + count * sizeof batch->wanted[0]);

    if (batch == NULL)
        return NULL;
    batch->thread = thread;
    batch->table = pl_table_ref(table);
    batch->is_batch = count > 1;
    pl_buf_append_bytes(&batch->body, pl_str(batch->is_batch ? "{\"RequestItems\":{" : "{\"TableName\":"));
    pl_json_write_string(&batch->body, table->name);
    pl_buf_append_bytes(&batch->body, pl_str(batch->is_batch ? ":{\"Keys\":[" : ",\"Key\":"));
    return batch;
}

static void write_attribute(struct pl_buf *out, char before, struct pl_item item, struct pl_bytes name)
{
    struct pl_value value;

    PL_ASSERT(pl_item_find(item, name, &value));
    pl_buf_append_byte(out, (uint8_t)before);
    pl_json_write_string(out, name);
    pl_buf_append_byte(out, ':');
    pl_json_write_value(out, PL_JSON_TYPED, value);
}

void pl_fill_batch_add(struct pl_fill_batch *batch, struct pl_item key, struct pl_cache_fill *fill,
                       pl_fill_batch_done_fn done, void *state)
{
    const struct pl_key_schema *schema = &batch->table->keys;
    size_t at = batch->keys.len, pk_len;

    pl_buf_append(&batch->body, ",", batch->count > 0);
    write_attribute(&batch->body, '{', key, schema->partition[0].name);
    if (schema->sort_count > 0)
        write_attribute(&batch->body, ',', key, schema->sort[0].name);
    pl_buf_append_byte(&batch->body, '}');
    pl_key_schema_append(schema, key, &batch->keys, &pk_len, NULL);
    if (!batch->is_batch && !batch->keys.failed)
        batch->leader =
            pl_proxy_leader_of_key(&batch->thread->proxy->leaders, pl_bytes(batch->keys.data, pk_len));
    batch->wanted[batch->count++] = (struct wanted){ .key_at = at,
                                                     .key_len = batch->keys.len - at,
                                                     .fill = fill,
                                                     .done = done,
                                                     .state = state,
                                                     .value = { .is_absent = true } };
}

/* With a `failure`, all keys get that. */
static void conclude(struct pl_fill_batch *batch, const struct pl_cache_value *failure)
{
    for (struct wanted *w = batch->wanted; w < batch->wanted + batch->count; w++)
        if (w->fill != NULL)
            pl_cache_finish(w->fill, failure != NULL ? failure : &w->value);
        else
            w->done(w->state, failure != NULL ? failure : &w->value);
    pl_table_unref(batch->table);
    pl_buf_deinit(&batch->body);
    pl_buf_deinit(&batch->keys);
    pl_arena_deinit(&batch->arena);
    free(batch);
}

static void fail(struct pl_fill_batch *batch, int rc)
{
    struct pl_cache_value failure = pl_origin_failure_of(rc);

    conclude(batch, &failure);
}

/* NULL: nobody has asked for it. The body is sent, so it serves as scratch. */
static struct wanted *find(struct pl_fill_batch *batch, struct pl_item item)
{
    size_t pk_len;

    pl_buf_clear(&batch->body);
    if (pl_key_schema_append(&batch->table->keys, item, &batch->body, &pk_len, NULL) != PL_KEY_WHOLE ||
        batch->body.failed)
        return NULL;
    for (struct wanted *w = batch->wanted; w < batch->wanted + batch->count; w++)
        if (pl_bytes_equal(pl_buf_view(&batch->body), pl_bytes(batch->keys.data + w->key_at, w->key_len)))
            return w;
    return NULL;
}

static int take_item(void *state, struct pl_item item, bool is_unprocessed)
{
    struct pl_fill_batch *batch = state;
    struct wanted *w = find(batch, item);

    if (w == NULL)
        return PL_ESYNTAX;
    if (is_unprocessed) {
        w->value = pl_origin_failure_of(PL_ETHROUGHPUT);
        return 0;
    }
    w->value =
        (struct pl_cache_value){ .bytes = pl_arena_copy(&batch->arena, item.bytes), .note = item.size_bytes };
    return w->value.bytes.data == NULL ? PL_ENOMEM : 0;
}

static void answered(struct pl_origin_call *call, const struct pl_origin_answer *reply)
{
    struct pl_fill_batch *batch = pl_container_of(call, struct pl_fill_batch, call);
    struct pl_cache_value failure;
    int rc;

    if (reply->rc != 0 || reply->status != 200) {
        if (reply->error == PL_ENOTABLE || reply->error == PL_EINVALID)
            pl_proxy_tables_doubt(batch->thread, batch->table);
        failure = pl_origin_failure(reply);
        conclude(batch, &failure);
        return;
    }
    rc = pl_dynamo_reply_items(reply->text, batch->is_batch, &batch->arena, take_item, batch);
    if (rc == 0) {
        conclude(batch, NULL);
        return;
    }
    pl_cache_count_origin_error(batch->thread->cache);
    fail(batch, rc);
}

/* Only Perilune knows the fill flag. Another origin reads its newest state for ConsistentRead. */
void pl_fill_batch_send(struct pl_fill_batch *batch)
{
    struct pl_buf *body = &batch->body;
    int rc;

    if (batch->count == 0) {
        conclude(batch, NULL);
        return;
    }
    pl_buf_append(body, "]", batch->is_batch);
    if (!pl_proxy_is_watching(batch->thread->proxy))
        pl_buf_append_bytes(body, pl_str(",\"ConsistentRead\":true"));
    pl_buf_append_bytes(body, pl_str(batch->is_batch ? "}}}" : "}"));
    batch->call =
        (struct pl_origin_call){ .call = batch->is_batch ? &pl_dynamo_batch_get_item : &pl_dynamo_get_item,
                                 .body = pl_buf_view(body),
                                 .is_fill = true,
                                 .leader = batch->leader,
                                 .done = answered };
    rc = body->failed || batch->keys.failed ? PL_ENOMEM : pl_origin_send(batch->thread->origin, &batch->call);
    if (rc != 0)
        fail(batch, rc);
}
