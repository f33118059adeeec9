/* SPDX-License-Identifier: MIT */
#include "daemon/line/reload.h"

#include "daemon/forward/scatter.h"
#include "model/json/tree.h"
#include "protocol/line/line_reply.h"

struct relay {
    struct pl_request *request;
    struct pl_port *port;
    struct pl_forward forward;
    struct pl_buf reply;
};

static void end(struct pl_request *request, int rc, const struct pl_reason *why)
{
    if (pl_buf_status(&request->answer) != 0)
        pl_operation_fail(&request->op, PL_ENOMEM, NULL);
    else
        pl_operation_fail(&request->op, rc, why);
    request->done(request);
}

/* After a refusal the modules are still in `answer`, and go to whoever leads by then. */
static void relayed(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct relay *relay = pl_container_of(forward, struct relay, forward);
    struct pl_request *request = relay->request;
    struct pl_reason said;

    if (rc == 0) {
        struct pl_reply_line reply = pl_reply_line_read_last(pl_buf_view(&relay->reply));

        rc = reply.kind == PL_REPLY_OK    ? 0
             : reply.kind == PL_REPLY_ERR ? pl_reply_line_error(&reply)
                                          : PL_EIO;
        pl_reason_set(&said, rc, "%.*s", (int)reply.message.len,
                      reply.message.len > 0 ? reply.message.data : "");
        why = &said;
        if (rc == 0) {
            pl_buf_clear(&request->answer);
            pl_buf_append_bytes(&request->answer, reply.text);
        }
    }
    pl_buf_deinit(&relay->reply);
    relay->port->users--;
    request->loop->touched = true;
    end(request, rc, why);
}

static bool relay_to(struct pl_request *request, uint16_t node)
{
    struct relay *relay = pl_arena_alloc(&request->op.arena, sizeof *relay);
    struct pl_port *port = relay == NULL ? NULL : pl_port_to_node(request->loop, node);

    if (port == NULL)
        return false;
    *relay = (struct relay){ .request = request, .port = port };
    relay->forward = (struct pl_forward){
        .client = request->link,
        .request = { .protocol = PL_RPC_LINE,
                     .head = request->line.text,
                     .body = pl_buf_view(&request->answer) },
        .kind = request->line.only_checks ? PL_FORWARD_READ : PL_FORWARD_WRITE,
        .reply = &relay->reply,
        .done = relayed,
    };
    pl_rpc_client_add(&port->rpc_client, NULL, &relay->forward);
    pl_rpc_client_hurry(&port->rpc_client);
    return true;
}

static void reloaded(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct pl_request *request = state;
    uint16_t target = 0;

    if (rc == 0 || rc == PL_ENOTLEADER)
        pl_buf_append_bytes(&request->answer, answer);
    if (rc == PL_ENOTLEADER && !request->is_from_node && pl_buf_status(&request->answer) == 0)
        target = pl_node_find_reload_target(request->loop->options.node);
    if (target == 0 || !relay_to(request, target))
        end(request, rc, why);
}

/* ---- RELOAD CHECK ------------------------------------------------------------------------------------- */

/*
 * The meta group tries the modules on its own items. In a ring it may have few of a table's items, or none:
 *
 *     check ┄▸ scan each table whose sample is incomplete ┄▸ check again, with those items
 */
enum { SAMPLE_ITEMS = 100, SAMPLES_BYTES_MAX = 32 << 20 };

/* In the arena of the request's operation. */
struct check {
    struct pl_request *request;
    struct pl_bytes modules;
    cJSON *report;     /* of the first check */
    const cJSON *next; /* among its samples */
    struct pl_operation scan;
    struct pl_buf items, samples;
};

static void scan_next(struct check *check);

static void checked_again(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct check *check = state;

    cJSON_Delete(check->report);
    pl_buf_deinit(&check->samples);
    reloaded(check->request, rc, why, answer);
}

static int take_item(struct pl_operation *scan, struct pl_item item)
{
    struct check *check = scan->owner;

    pl_fields_put_sized(&check->items, item.bytes);
    return pl_buf_status(&check->items);
}

/* After a failure the remaining samples stay incomplete, because each scan might wait for the same group. */
static void scanned(struct pl_operation *scan)
{
    struct check *check = scan->owner;

    if (scan->reply.rc == 0) {
        pl_fields_put_sized(&check->samples, scan->asked.table_name);
        pl_fields_put_sized(&check->samples, pl_buf_view(&check->items));
    }
    check->next = scan->reply.rc == 0 && check->samples.len < SAMPLES_BYTES_MAX ? check->next->next : NULL;
    pl_buf_deinit(&check->items);
    pl_operation_deinit(scan);
    scan_next(check);
}

static const cJSON *find_incomplete(const cJSON *sample)
{
    while (sample != NULL && pl_json_get(sample, "counts_incomplete") == NULL)
        sample = sample->next;
    return sample;
}

static void check_again(struct check *check)
{
    int rc = pl_buf_status(&check->samples);

    if (rc == 0)
        rc = pl_node_check_reload(pl_request_attachment(check->request), check->modules,
                                  pl_buf_view(&check->samples), checked_again, check);
    if (rc != 0)
        checked_again(check, rc, NULL, pl_str(""));
}

static void scan_next(struct check *check)
{
    struct pl_loop *loop = check->request->loop;
    struct pl_operation *scan = &check->scan;

    check->next = find_incomplete(check->next);
    if (check->next == NULL) {
        check_again(check);
        return;
    }
    pl_operation_init(scan, PL_OP_SCAN);
    scan->asked.table_name = pl_str(pl_json_get(check->next, "table")->valuestring);
    scan->asked.walk.limit = SAMPLE_ITEMS;
    scan->asked.consistent = true;
    scan->owner = check;
    scan->row = take_item;
    scan->done = scanned;
    pl_rpc_client_hurry(&loop->meta->rpc_client);
    if (pl_scatter_run(loop, scan, check->request->link, false))
        scanned(scan);
}

static void checked(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct check *check = state;

    if (rc == 0 && check->request->loop->is_spread)
        check->report = cJSON_ParseWithLength(answer.data, answer.len);
    check->next = find_incomplete(cJSON_GetArrayItem(pl_json_get(check->report, "samples"), 0));
    if (check->next != NULL)
        scan_next(check);
    else
        checked_again(check, rc, why, answer);
}

static int begin_check(struct pl_request *request)
{
    struct check *check = pl_arena_zalloc(&request->op.arena, 1, sizeof *check);

    if (check == NULL)
        return PL_ENOMEM;
    check->request = request;
    check->modules = pl_arena_copy(&request->op.arena, request->modules);
    if (check->modules.data == NULL)
        return PL_ENOMEM;
    return pl_node_check_reload(pl_request_attachment(request), check->modules, pl_str(""), checked, check);
}

bool pl_reload_run(struct pl_request *request)
{
    int rc = request->line.only_checks
                 ? begin_check(request)
                 : (request->line.is_forced ? pl_node_force_reload : pl_node_reload)(
                       pl_request_attachment(request), request->modules, reloaded, request);

    return rc != 0 && pl_request_end(request, rc);
}
