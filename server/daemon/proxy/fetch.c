/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/fetch.h"

#include "daemon/proxy/origin.h"
#include "daemon/proxy/tables.h"
#include "model/json/json.h"
#include "protocol/dynamo/replies.h"

#include <stdlib.h>

struct wanted {
    size_t key_at, key_len; /* encoded, in `keys` */
    struct pl_cache_fill *fill;
    pl_fetch_done_fn done;
    void *state;
    struct pl_cache_value value;
};

struct pl_fetch {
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

struct pl_fetch *pl_fetch_new(struct pl_proxy_thread *thread, struct pl_table *table, uint32_t count)
{
    struct pl_fetch *fetch = calloc(1, sizeof *fetch + count * sizeof fetch->wanted[0]);

    if (fetch == NULL)
        return NULL;
    fetch->thread = thread;
    fetch->table = pl_table_ref(table);
    fetch->is_batch = count > 1;
    pl_buf_append_bytes(&fetch->body, pl_str(fetch->is_batch ? "{\"RequestItems\":{" : "{\"TableName\":"));
    pl_json_write_string(&fetch->body, table->name);
    pl_buf_append_bytes(&fetch->body, pl_str(fetch->is_batch ? ":{\"Keys\":[" : ",\"Key\":"));
    return fetch;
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

void pl_fetch_add(struct pl_fetch *fetch, struct pl_item key, struct pl_cache_fill *fill,
                  pl_fetch_done_fn done, void *state)
{
    const struct pl_key_schema *schema = &fetch->table->keys;
    size_t at = fetch->keys.len, pk_len;

    pl_buf_append(&fetch->body, ",", fetch->count > 0);
    write_attribute(&fetch->body, '{', key, schema->partition[0].name);
    if (schema->sort_count > 0)
        write_attribute(&fetch->body, ',', key, schema->sort[0].name);
    pl_buf_append_byte(&fetch->body, '}');
    pl_key_schema_append(schema, key, &fetch->keys, &pk_len, NULL);
    if (!fetch->is_batch && !fetch->keys.failed)
        fetch->leader =
            pl_proxy_leader_of_key(&fetch->thread->proxy->leaders, pl_bytes(fetch->keys.data, pk_len));
    fetch->wanted[fetch->count++] = (struct wanted){ .key_at = at,
                                                     .key_len = fetch->keys.len - at,
                                                     .fill = fill,
                                                     .done = done,
                                                     .state = state,
                                                     .value = { .is_absent = true } };
}

/* With a `failure`, all keys get that. */
static void conclude(struct pl_fetch *fetch, const struct pl_cache_value *failure)
{
    for (struct wanted *w = fetch->wanted; w < fetch->wanted + fetch->count; w++)
        if (w->fill != NULL)
            pl_cache_finish(w->fill, failure != NULL ? failure : &w->value);
        else
            w->done(w->state, failure != NULL ? failure : &w->value);
    pl_table_unref(fetch->table);
    pl_buf_deinit(&fetch->body);
    pl_buf_deinit(&fetch->keys);
    pl_arena_deinit(&fetch->arena);
    free(fetch);
}

static void fail(struct pl_fetch *fetch, int rc)
{
    struct pl_cache_value failure = pl_origin_failure_of(rc);

    conclude(fetch, &failure);
}

/* NULL: nobody has asked for it. The body is sent, so it serves as scratch. */
static struct wanted *find(struct pl_fetch *fetch, struct pl_item item)
{
    size_t pk_len;

    pl_buf_clear(&fetch->body);
    if (pl_key_schema_append(&fetch->table->keys, item, &fetch->body, &pk_len, NULL) != PL_KEY_WHOLE ||
        fetch->body.failed)
        return NULL;
    for (struct wanted *w = fetch->wanted; w < fetch->wanted + fetch->count; w++)
        if (pl_bytes_equal(pl_buf_view(&fetch->body), pl_bytes(fetch->keys.data + w->key_at, w->key_len)))
            return w;
    return NULL;
}

static int take_item(void *state, struct pl_item item, bool is_unprocessed)
{
    struct pl_fetch *fetch = state;
    struct wanted *w = find(fetch, item);

    if (w == NULL)
        return PL_ESYNTAX;
    if (is_unprocessed) {
        w->value = pl_origin_failure_of(PL_ETHROUGHPUT);
        return 0;
    }
    w->value =
        (struct pl_cache_value){ .bytes = pl_arena_copy(&fetch->arena, item.bytes), .note = item.size_bytes };
    return w->value.bytes.data == NULL ? PL_ENOMEM : 0;
}

static void answered(struct pl_origin_call *call, const struct pl_origin_answer *reply)
{
    struct pl_fetch *fetch = pl_container_of(call, struct pl_fetch, call);
    struct pl_cache_value failure;
    int rc;

    if (reply->rc != 0 || reply->status != 200) {
        if (reply->error == PL_ENOTABLE || reply->error == PL_EINVALID)
            pl_proxy_tables_doubt(fetch->thread, fetch->table);
        failure = pl_origin_failure(reply);
        conclude(fetch, &failure);
        return;
    }
    rc = pl_dynamo_reply_items(reply->text, fetch->is_batch, &fetch->arena, take_item, fetch);
    if (rc == 0) {
        conclude(fetch, NULL);
        return;
    }
    pl_cache_count_origin_error(fetch->thread->cache);
    fail(fetch, rc);
}

/* Only Perilune knows the fill flag. Another origin reads its newest state for ConsistentRead. */
void pl_fetch_send(struct pl_fetch *fetch)
{
    struct pl_buf *body = &fetch->body;
    int rc;

    if (fetch->count == 0) {
        conclude(fetch, NULL);
        return;
    }
    pl_buf_append(body, "]", fetch->is_batch);
    if (!pl_proxy_is_watching(fetch->thread->proxy))
        pl_buf_append_bytes(body, pl_str(",\"ConsistentRead\":true"));
    pl_buf_append_bytes(body, pl_str(fetch->is_batch ? "}}}" : "}"));
    fetch->call =
        (struct pl_origin_call){ .call = fetch->is_batch ? &pl_dynamo_batch_get_item : &pl_dynamo_get_item,
                                 .body = pl_buf_view(body),
                                 .is_fill = true,
                                 .leader = fetch->leader,
                                 .done = answered };
    rc = body->failed || fetch->keys.failed ? PL_ENOMEM : pl_origin_send(fetch->thread->origin, &fetch->call);
    if (rc != 0)
        fail(fetch, rc);
}
