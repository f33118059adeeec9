/* SPDX-License-Identifier: MIT */
#include "engine/region/call.h"

#include "engine/region/attachment.h"
#include "engine/region/serve.h"

#include <stdlib.h>

static struct pl_region_call *new_call(struct pl_regions *regions)
{
    struct pl_region_call *call = calloc(1, sizeof *call);

    if (call == NULL)
        return NULL;
    call->is_pending = true;
    call->regions = regions;
    call->begun_ms = pl_regions_now_ms(regions);
    call->region = PL_REGION_SELF;
    return call;
}

void pl_region_call_free(struct pl_region_call *call)
{
    if (call == NULL)
        return;
    if (call->is_pending) {
        call->done = pl_region_call_free;
        return;
    }
    pl_operation_deinit(&call->op);
    pl_buf_deinit(&call->memory);
    pl_buf_deinit(&call->attachment);
    free(call);
}

struct pl_region_call **pl_region_call_link(struct pl_region_call *call)
{
    return &call->link;
}

static void finish(struct pl_region_call *call, int rc)
{
    call->rc = rc;
    call->is_pending = false;
    if (call->done != NULL)
        call->done(call);
}

static void fail(struct pl_region_call *call, int rc, struct pl_bytes message)
{
    pl_buf_clear(&call->memory);
    pl_buf_append_bytes(&call->memory, pl_bytes_shortened(message, PL_REASON_MAX - 1));
    pl_buf_append_byte(&call->memory, 0);
    finish(call, rc);
}

const char *pl_region_call_error(const struct pl_region_call *call)
{
    return call->memory.len > 1 && !call->memory.failed ? call->memory.data : pl_error_sentence(call->rc);
}

/* ---- operations --------------------------------------------------------------------------------------- */

static void operation_done(struct pl_operation *op)
{
    struct pl_region_call *call = pl_container_of(op, struct pl_region_call, op);
    int rc = pl_region_result_read(op, &call->result);

    if (op->reply.rc != 0)
        fail(call, rc, pl_str(pl_reply_sentence(&op->reply)));
    else
        finish(call, rc);
}

struct pl_region_call *pl_region_call_run(struct pl_regions *regions, const struct pl_region_request *request)
{
    struct pl_region_call *call = new_call(regions);
    int rc;

    if (call == NULL)
        return NULL;
    rc = regions->is_stopped ? PL_ECLOSED : pl_region_request_write(request, &call->op);
    call->op.done = operation_done;
    if (rc == 0)
        regions->options.driver.run(regions->options.driver.state, &call->op);
    else
        finish(call, rc);
    return call;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

void pl_region_call_begin_request(const struct pl_regions *regions, const char *word, struct pl_bytes table,
                                  struct pl_bytes to, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str(word));
    pl_buf_append_byte(out, ' ');
    pl_buf_append_bytes(out, table);
    pl_buf_append_bytes(out, pl_str(table.len > 0 ? " {" : "{"));
    pl_message_put_text(out, "from", regions->options.name);
    pl_message_put_text(out, "to", to);
}

static int check_link(const struct pl_region_call *call, struct pl_bytes region, struct pl_reason *why)
{
    if (call->regions->is_stopped)
        return PL_ECLOSED;
    if (call->region == PL_REGION_UNKNOWN)
        return pl_regions_refuse_name(call->regions, region, why);
    if (call->region >= 0 && call->regions->links[call->region].is_paused)
        return pl_reason_set(why, PL_EREGION, "the link to %.*s is paused", PL_SHOWN(region));
    return 0;
}

struct pl_region_call *pl_region_call_send(struct pl_regions *regions, struct pl_bytes region,
                                           const struct pl_buf *request, uint32_t timeout_tenths)
{
    const struct pl_regions_options *options = &regions->options;
    struct pl_region_call *call = new_call(regions);
    struct pl_reason why;
    int rc;

    if (call == NULL)
        return NULL;
    why.text[0] = '\0';
    call->region = pl_regions_index(regions, region);
    rc = request->failed ? PL_ENOMEM : check_link(call, region, &why);
    if (rc != 0)
        fail(call, rc, pl_str(why.text));
    else if (call->region == PL_REGION_SELF)
        pl_region_serve_call(regions, pl_buf_view(request), call);
    else
        options->driver.send(options->driver.state, (uint32_t)call->region, pl_buf_view(request),
                             options->limits.hello_ms * timeout_tenths / 10, call);
    return call;
}

struct pl_region_call *pl_region_call_nodes(struct pl_regions *regions, const struct pl_buf *request)
{
    struct pl_region_call *call = new_call(regions);

    if (call == NULL)
        return NULL;
    call->is_raw = true;
    if (request->failed || regions->is_stopped)
        finish(call, request->failed ? PL_ENOMEM : PL_ECLOSED);
    else
        regions->options.driver.ask_nodes(regions->options.driver.state, pl_buf_view(request), call);
    return call;
}

static int read_reply(struct pl_region_call *call, struct pl_bytes text, struct pl_reason *why)
{
    struct pl_reason syntax;
    int rc;

    if (call->is_raw) {
        pl_buf_append_bytes(&call->memory, text);
        return pl_buf_status(&call->memory);
    }
    syntax.text[0] = '\0';
    rc = pl_region_attachment_take(&text, &call->attachment);
    if (rc == 0)
        rc = pl_message_read(text, &call->memory, &call->reply, &syntax);
    if (rc == 0 || rc == PL_ENOMEM)
        return rc;
    return pl_reason_set(why, PL_EREGION, "a reply is malformed: %s", pl_reason_text(&syntax, rc));
}

/* A pause also discards the replies that were on their way. */
void pl_regions_replied(struct pl_region_call *call, int rc, struct pl_bytes text)
{
    struct pl_reason why;

    if (call->done == pl_region_call_free) {
        finish(call, rc);
        return;
    }
    if (rc != 0) {
        fail(call, rc == PL_EINVALID ? rc : PL_EREGION, text);
        return;
    }
    why.text[0] = '\0';
    if (call->region >= 0)
        rc = check_link(call, call->regions->options.names[call->region], &why);
    if (rc == 0)
        rc = read_reply(call, text, &why);
    if (rc == 0)
        finish(call, 0);
    else
        fail(call, rc, pl_str(why.text));
}
