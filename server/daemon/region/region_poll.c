/* SPDX-License-Identifier: MIT */
#include "daemon/region/region_poll.h"

#include "daemon/rpc/long_poll.h"
#include "daemon/rpc/port.h"
#include "model/region_request.h"

#include <stdlib.h>
#include <sys/param.h>

/* The list and the items need one each. If the page cache has lost them again, the pull waits for the disk itself. */
enum { LOADS_MAX = 3 };

/* The other region must also get past entries that it does not need, or a REGION WAIT here would not end. */
enum { SKIPPED_MS = 1000 };

/* What a pull has seen of its partition. */
struct sight {
    uint64_t sequence;
    uint16_t owner;
};

struct pl_region_poll {
    struct pl_long_poll poll;
    struct pl_operation *op;
    struct pl_region_request request; /* its `after` skips entries that the other region does not need */
    uint32_t versions_id;
    struct sight sight; /* from before the last attempt */
    bool was_caught_up, has_read;
    uint32_t loads; /* of the first attempt */
    struct pl_operation attempt;
};

static struct sight look(const struct pl_region_poll *read, const struct pl_replica *replica)
{
    const struct pl_routing_table *routing = read->poll.port->loop->routing;
    uint16_t partition = read->request.partition;

    if (replica == NULL || partition >= replica->sequences->partition_count)
        return (struct sight){ 0 };
    return (struct sight){ pl_sequences_applied_of(replica->sequences, partition, read->versions_id),
                           routing == NULL ? 0 : pl_routing_table_route(routing, partition, 0).group };
}

static bool has_news(struct pl_long_poll *poll, const struct pl_replica *replica)
{
    const struct pl_region_poll *read = pl_container_of(poll, struct pl_region_poll, poll);
    struct sight now = look(read, replica);

    return now.sequence != read->sight.sequence || now.owner != read->sight.owner;
}

/* True if there is nothing to tell the other region yet. */
static bool was_in_vain(struct pl_region_poll *read)
{
    struct pl_region_result result;
    bool is_same;

    if (pl_region_result_read(&read->attempt, &result) != 0 || result.row_count > 0 || !result.is_at_end ||
        result.is_ahead)
        return false;
    is_same = !read->has_read || result.is_caught_up == read->was_caught_up;
    read->has_read = true;
    read->was_caught_up = result.is_caught_up;
    if (result.to != read->request.after)
        read->poll.deadline_ms = MIN(read->poll.deadline_ms, uv_now(&read->poll.port->loop->uv) + SKIPPED_MS);
    read->request.after = result.to;
    return is_same;
}

static bool waits_again(struct pl_region_poll *read)
{
    return was_in_vain(read) && pl_long_poll_begin(&read->poll);
}

/* False: the attempt has the reply. Otherwise it is set aside, or the poll waits. */
static bool run_attempt(struct pl_region_poll *read)
{
    read->sight = look(read, pl_attachment_replica(read->poll.port->attachment));
    return !pl_router_run(read->poll.port->router, &read->attempt) || waits_again(read);
}

/* Frees `read`. */
static struct pl_operation *take_reply(struct pl_region_poll *read)
{
    struct pl_operation *op = read->op, *attempt = &read->attempt;
    struct pl_buf unused = op->reply_bytes;

    op->reply_bytes = attempt->reply_bytes;
    attempt->reply_bytes = unused;
    op->reply = (struct pl_reply){ .text = attempt->reply.text, .epoch = attempt->reply.epoch };
    pl_operation_fail(op, attempt->reply.rc, attempt->reply.why);
    pl_operation_deinit(attempt);
    free(read);
    return op;
}

static void finish(struct pl_region_poll *read)
{
    struct pl_operation *op = take_reply(read);

    op->done(op);
}

static void loaded(struct pl_operation *attempt)
{
    struct pl_region_poll *read = pl_container_of(attempt, struct pl_region_poll, attempt);

    if (++read->loads == LOADS_MAX || read->request.kind != PL_REGION_PULL)
        attempt->resume = NULL;
    if (!run_attempt(read))
        finish(read);
}

static void confirmed(struct pl_operation *attempt)
{
    struct pl_region_poll *read = pl_container_of(attempt, struct pl_region_poll, attempt);

    if (!waits_again(read))
        finish(read);
}

/* As run_attempt(). What a poll finds after a wait was just written, so only the first attempt may be cold. */
static bool begin_attempt(struct pl_region_poll *read)
{
    struct pl_operation *attempt = &read->attempt;

    pl_operation_reset(attempt, PL_OP_REGION_READ);
    attempt->asked.run = read->op->asked.run;
    attempt->reply.rc = pl_region_request_write(&read->request, attempt);
    attempt->resume = read->has_read ? NULL : loaded;
    attempt->done = confirmed;
    return attempt->reply.rc == 0 && run_attempt(read);
}

static void read_again(struct pl_long_poll *poll)
{
    struct pl_region_poll *read = pl_container_of(poll, struct pl_region_poll, poll);

    if (!begin_attempt(read))
        finish(read);
}

void pl_region_poll_end(struct pl_region_poll *read)
{
    read->poll.deadline_ms = 0;
    if (read->attempt.cold != NULL)
        return;
    pl_long_poll_cancel(&read->poll);
    read_again(&read->poll);
}

/* NULL: it is a STATUS, or there is no memory for that. */
static struct pl_region_poll *new_read(struct pl_port *port, struct pl_operation *op)
{
    const struct pl_table *table = pl_tables_find(pl_router_tables(port->router), op->asked.table_name);
    struct pl_region_request request;
    struct pl_region_poll *read;

    if (table == NULL || pl_region_request_read(op, &request) != 0 || request.kind == PL_REGION_STATUS)
        return NULL;
    read = malloc(sizeof *read);
    if (read == NULL)
        return NULL;
    *read = (struct pl_region_poll){ .poll = { .port = port,
                                               .deadline_ms = uv_now(&port->loop->uv) + request.wait_ms,
                                               .has_news = has_news,
                                               .ended = read_again },
                                     .op = op,
                                     .request = request,
                                     .versions_id = table->versions_id };
    pl_operation_init(&read->attempt, PL_OP_REGION_READ);
    return read;
}

bool pl_region_poll_run(struct pl_port *port, struct pl_operation *op, struct pl_region_poll **out)
{
    struct pl_region_poll *read = new_read(port, op);

    if (out != NULL)
        *out = read;
    if (read == NULL)
        return pl_router_run(port->router, op);
    if (begin_attempt(read))
        return false;
    (void)take_reply(read);
    return true;
}
