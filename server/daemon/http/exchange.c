/* SPDX-License-Identifier: MIT */
#include "daemon/http/exchange.h"

#include "daemon/loop/audit.h"
#include "daemon/loop/client.h"
#include "protocol/access/key_set.h"

#include <stdlib.h>

enum { SPARES_MAX = 128, KEPT_BYTES_MAX = 64 * 1024 };

struct pl_exchange *pl_exchange_take(struct pl_http_shared *shared)
{
    struct pl_exchange *exchange = shared->spare;

    if (exchange != NULL) {
        shared->spare = exchange->next;
        shared->spare_count--;
        return exchange;
    }
    exchange = calloc(1, sizeof *exchange);
    if (exchange != NULL)
        pl_dynamo_request_init(&exchange->call.dynamo);
    return exchange;
}

void pl_exchange_free(struct pl_exchange *exchange)
{
    pl_dynamo_request_deinit(&exchange->call.dynamo);
    pl_buf_deinit(&exchange->head_text);
    pl_buf_deinit(&exchange->body);
    pl_buf_deinit(&exchange->unpacked);
    pl_buf_deinit(&exchange->more);
    pl_buf_deinit(&exchange->rpc_request);
    pl_buf_deinit(&exchange->rpc_reply);
    pl_key_set_unref(exchange->keys);
    free(exchange);
}

/* Memory that a large request needed is not kept for small ones. */
static void keep_small(struct pl_buf *buf)
{
    if (buf->capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(buf);
    else
        pl_buf_clear(buf);
}

void pl_exchange_release(struct pl_http_shared *shared, struct pl_exchange *exchange)
{
    if (shared->spare_count == SPARES_MAX) {
        pl_exchange_free(exchange);
        return;
    }
    pl_dynamo_request_reset(&exchange->call.dynamo);
    keep_small(&exchange->head_text);
    keep_small(&exchange->body);
    keep_small(&exchange->unpacked);
    keep_small(&exchange->more);
    keep_small(&exchange->rpc_request);
    keep_small(&exchange->rpc_reply);
    exchange->client = NULL;
    exchange->call.guest = NULL;
    exchange->call.fault.kind = PL_FAULT_NONE;
    exchange->head.text = pl_bytes(NULL, 0);
    exchange->reply = (struct pl_http_reply){ 0 };
    exchange->answer = pl_bytes(NULL, 0);
    exchange->accepts = PL_ENCODING_IDENTITY;
    exchange->keep_alive = exchange->head_only = false;
    exchange->next = shared->spare;
    shared->spare = exchange;
    shared->spare_count++;
}

/* The head is a view of the connection's input, unless it had to wait for its body. */
int pl_exchange_keep_head(struct pl_exchange *exchange)
{
    if (exchange->head_text.len == 0)
        pl_buf_append_bytes(&exchange->head_text, exchange->head.text);
    if (pl_buf_status(&exchange->head_text) != 0)
        return PL_ENOMEM;
    exchange->head.text = pl_buf_view(&exchange->head_text);
    return 0;
}

bool pl_exchange_verify(struct pl_exchange *exchange, struct pl_sigv4_refusal *refusal)
{
    struct pl_client *client = exchange->client;
    struct pl_http_shared *shared = client->loop->http_shared;
    struct pl_sigv4_request request = { .head = &exchange->head,
                                        .body = pl_buf_view(&exchange->body),
                                        .now_ms = pl_http_shared_now_ms(shared) };

    *refusal = (struct pl_sigv4_refusal){ 0 };
    if (pl_sigv4_verify(&shared->sigv4, &request, &shared->words, refusal)) {
        exchange->call.dynamo.access.key = shared->sigv4.key;
        pl_client_set_key(client, shared->sigv4.key);
        return true;
    }
    pl_client_set_key(client, NULL);
    if (refusal->key_id.len > 0)
        pl_audit_wrong_key(client->loop, &client->link, refusal->key_id);
    return false;
}
