/* SPDX-License-Identifier: MIT */
#include "daemon/local/seed.h"

#include "base/feature.h"
#include "model/json/tree.h"

#include <stdlib.h>

struct call {
    enum pl_seed_call kind;
    struct pl_bytes body, place;
};

int pl_seed_add(struct pl_local_seed *seed, enum pl_seed_call kind, struct pl_bytes body, const char *place)
{
    struct call call = { kind, pl_arena_copy(&seed->texts, body),
                         pl_arena_copy(&seed->texts, pl_str(place)) };

    if (call.body.data == NULL || call.place.data == NULL)
        return PL_ENOMEM;
    pl_buf_append(&seed->calls, &call, sizeof call);
    return pl_buf_status(&seed->calls);
}

void pl_seed_deinit(struct pl_local_seed *seed)
{
    pl_buf_deinit(&seed->calls);
    pl_arena_deinit(&seed->texts);
}

static size_t call_count(const struct pl_local_seed *seed)
{
    return seed->calls.len / sizeof(struct call);
}

static struct call call_at(const struct pl_local_seed *seed, size_t i)
{
    struct call call;

    memcpy(&call, seed->calls.data + i * sizeof call, sizeof call);
    return call;
}

static bool is_about_item(struct call call)
{
    return call.kind == PL_SEED_PUT_ITEM || call.kind == PL_SEED_DELETE_ITEM;
}

/* ---- running ---------------------------------------------------------------------------------------- */

enum { WINDOW_CALLS = 256, WINDOW_BYTES = 1 << 20 };

struct slot {
    struct call call;
    struct pl_dynamo_request request;
    enum pl_dynamo_step step;
};

static struct pl_dynamo_context context_of(const struct pl_local_seed *seed, struct pl_local_session *session)
{
    struct pl_node *node = pl_attachment_node(session->attachment);
    struct pl_dynamo_context context = seed->context;

    context.tables = pl_router_tables(session->router);
    context.now_ms = pl_node_wall_ms(node);
    context.partition_count = pl_node_partition_count(node);
    return context;
}

static void start(const struct pl_local_seed *seed, struct pl_local_session *session, struct slot *slot)
{
    static const char *const targets[] = {
        [PL_SEED_CREATE_TABLE] = "DynamoDB_20120810.CreateTable",
        [PL_SEED_TIME_TO_LIVE] = "DynamoDB_20120810.UpdateTimeToLive",
        [PL_SEED_PUT_ITEM] = "DynamoDB_20120810.PutItem",
        [PL_SEED_DELETE_ITEM] = "DynamoDB_20120810.DeleteItem",
    };
    struct pl_dynamo_context context = context_of(seed, session);
    struct pl_operation *op = &slot->request.op;

    pl_dynamo_request_reset(&slot->request);
    slot->step = pl_dynamo_read(&slot->request, pl_str(targets[slot->call.kind]), slot->call.body, &context);
    if (slot->step == PL_DYNAMO_ANSWERED)
        return;
    if (is_about_item(slot->call)) {
        op->asked.actor = PL_ACTOR_RAW;
        op->features |= PL_FEATURE_RAW_WRITES;
    }
    pl_local_session_start(session, op);
}

static int explain(const struct slot *slot, struct pl_reason *why)
{
    const struct pl_buf *answer = &slot->request.body;
    cJSON *error = cJSON_ParseWithLength(answer->data, answer->len);
    const char *message =
        pl_json_get_text(error, "Message", pl_json_get_text(error, "__type", "out of memory"));
    int rc = slot->request.status == 400 && slot->request.op.reply.rc != PL_EFULL ? PL_ECONFIG : PL_EFULL;

    pl_reason_set(why, rc, "%.*s: %s", (int)slot->call.place.len, slot->call.place.data,
                  pl_json_get_text(error, "message", message));
    cJSON_Delete(error);
    return rc;
}

/* The call's first operation is done. */
static int finish(const struct pl_local_seed *seed, struct pl_local_session *session, struct slot *slot,
                  struct pl_reason *why)
{
    while (slot->step != PL_DYNAMO_ANSWERED) {
        struct pl_dynamo_context context = context_of(seed, session);

        slot->step = pl_dynamo_advance(&slot->request, &context);
        if (slot->step != PL_DYNAMO_ANSWERED) {
            pl_local_session_start(session, &slot->request.op);
            pl_local_session_wait(session);
        }
    }
    return slot->request.status == 200 ? 0 : explain(slot, why);
}

/* Items depend on their tables, so the two never run together. */
static bool may_join(struct call first, struct call next)
{
    return is_about_item(first) ? is_about_item(next)
                                : first.kind == PL_SEED_CREATE_TABLE && next.kind == PL_SEED_CREATE_TABLE;
}

static int run_window(const struct pl_local_seed *seed, struct pl_local_session *session, struct slot *slots,
                      size_t *next, struct pl_reason *why)
{
    size_t count = 0, bytes = 0;
    int rc = 0;

    pl_router_release_snapshot(session->router);
    pl_router_renew_tables(session->router);
    do {
        slots[count].call = call_at(seed, (*next)++);
        bytes += slots[count].call.body.len;
        start(seed, session, &slots[count++]);
    } while (count < WINDOW_CALLS && bytes < WINDOW_BYTES && *next < call_count(seed) &&
             may_join(slots[0].call, call_at(seed, *next)));
    pl_local_session_wait(session);
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = finish(seed, session, &slots[i], why);
    return rc;
}

static int run_from(const struct pl_local_seed *seed, size_t next, struct pl_local_session *session,
                    struct pl_reason *why)
{
    struct slot *slots = calloc(WINDOW_CALLS, sizeof *slots);
    int rc = 0;

    if (slots == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < WINDOW_CALLS; i++)
        pl_dynamo_request_init(&slots[i].request);
    while (rc == 0 && next < call_count(seed))
        rc = run_window(seed, session, slots, &next, why);
    for (size_t i = 0; i < WINDOW_CALLS; i++)
        pl_dynamo_request_deinit(&slots[i].request);
    free(slots);
    return rc;
}

int pl_seed_apply(const struct pl_local_seed *seed, struct pl_local_session *session, struct pl_reason *why)
{
    return run_from(seed, 0, session, why);
}

int pl_seed_try(struct pl_local_seed *seed, struct pl_local_session *session, struct pl_reason *why)
{
    size_t first = seed->tried_count;

    seed->tried_count = call_count(seed);
    return run_from(seed, first, session, why);
}

void pl_seed_remove_last(struct pl_local_seed *seed)
{
    seed->calls.len -= sizeof(struct call);
    seed->tried_count = call_count(seed);
}
