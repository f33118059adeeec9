/* SPDX-License-Identifier: MIT */
/*
 * Only a loop's own thread may look at its clients. So the request sends a tour to one loop after the other, and the
 * last one sends it back:
 *
 *     pl_clients_run ┄▸ visit ┄▸ visit ┄▸ ... ┄▸ returned ─▸ done
 *
 * A connection that moves to another loop meanwhile can be seen twice or missed. So rows with the same ID are merged,
 * and CLOSE goes round twice before it gives up.
 */
#include "daemon/line/clients.h"

#include "base/timed_wait.h"
#include "daemon/loop/client.h"
#include "daemon/loop/tally_meter.h"
#include "model/json/writer.h"

#include <inttypes.h>
#include <stdlib.h>

struct row {
    uint64_t id;
    size_t offset, len; /* in the tour's `text` */
};

/* It lives in the request's arena. Only the loop that it visits uses it. */
struct tour {
    struct pl_loop_errand errand;
    struct pl_request *request;
    struct pl_loop *home;
    uint32_t visit_count, visits_wanted;
    uint64_t own_id;
    uint64_t closed_id; /* 0: the tour lists */
    bool has_closed;
    struct pl_buf rows; /* struct row */
    struct pl_buf text;
};

/* --- one connection --- */

static const char *state_of(const struct pl_client *client, const struct pl_client_activity *activity)
{
    static const char *const states[] = { [PL_CLIENT_RUNS] = "running",
                                          [PL_CLIENT_WAITS] = "waiting",
                                          [PL_CLIENT_STREAMS] = "streaming" };

    if (!pl_client_is_open(client))
        return client->moving_fd > 0 ? "idle" : "closing";
    if (activity->operation != NULL || client->in_flight > 0)
        return states[activity->state];
    if (pl_link_unsent(&client->link) > 0)
        return "sending";
    return client->input.len > 0 || client->kind->is_owed_more(client) ? "receiving" : "idle";
}

static size_t memory_bytes_of(const struct pl_client *client)
{
    return client->kind->size_bytes + client->input.len + client->gathered_bytes + client->running_bytes +
           client->held_bytes + pl_link_held_bytes(&client->link);
}

static uint64_t since(uint64_t now, uint64_t then)
{
    return now > then ? now - then : 0;
}

static void put_activity(struct pl_json_writer *w, const struct pl_client *client)
{
    struct pl_client_activity activity = { 0 };

    client->kind->describe(client, &activity);
    pl_json_put_text(w, "state", state_of(client, &activity));
    if (activity.operation != NULL)
        pl_json_put_text(w, "operation", activity.operation);
    if (pl_tally_is_name(activity.name))
        pl_json_put_bytes(w, pl_tally_kind_name(activity.kind), activity.name);
    if (activity.began_ns != 0)
        pl_json_put_uint(w, "request_ms", since(uv_hrtime(), activity.began_ns) / PL_MS_NS);
}

static void add_row(struct tour *tour, const struct pl_client *client)
{
    struct pl_json_writer w = { .out = &tour->text };
    struct row row = { .id = client->id, .offset = tour->text.len };
    uint64_t now_ms = uv_now(&client->loop->uv);

    pl_json_begin_object(&w, NULL);
    pl_json_put_uint(&w, "id", client->id);
    pl_json_put_text(&w, "protocol", client->kind->protocol);
    pl_json_put_text(&w, "address", client->remote.host);
    pl_json_put_uint(&w, "port", client->remote.port);
    if (client->key != NULL)
        pl_json_put_bytes(&w, "key", client->key->id);
    pl_json_put_uint(&w, "age_ms", since(now_ms, client->opened_ms));
    pl_json_put_uint(&w, "idle_ms", client->in_flight > 0 ? 0 : since(now_ms, client->heard_ms));
    pl_json_put_uint(&w, "requests", client->request_count);
    pl_json_put_uint(&w, "memory_bytes", memory_bytes_of(client));
    pl_json_put_uint(&w, "in_flight", client->in_flight);
    put_activity(&w, client);
    if (client->id == tour->own_id)
        pl_json_put_bool(&w, "self", true);
    pl_json_end_object(&w);
    row.len = tour->text.len - row.offset;
    pl_buf_append(&tour->rows, &row, sizeof row);
}

/* `ending` also keeps a connection from moving to another loop. The one that asks gets its reply first. */
static void close_client(struct tour *tour, struct pl_client *client)
{
    char text[64];

    snprintf(text, sizeof text, "an admin sent CLIENTS CLOSE %" PRIu64, client->id);
    pl_client_log_closing(client, text);
    client->ignores_input = client->ending = true;
    if (client->id != tour->own_id)
        pl_client_cut(client);
    tour->has_closed = true;
}

/* --- the tour --- */

static void visit(struct pl_loop_errand *errand, struct pl_loop *loop);
static void returned(struct pl_loop_errand *errand, struct pl_loop *loop);

/* A loop that is stopping is skipped. A command that opens a directory by itself has one loop, which is in no list. */
static void go_on(struct tour *tour)
{
    const struct pl_loop_options *options = &tour->home->options;

    tour->errand.run = visit;
    while (tour->visit_count < tour->visits_wanted && !tour->has_closed) {
        uint32_t i = tour->visit_count++;

        if (pl_loop_send_errand(options->loop_count > 0 ? options->loops[i % options->loop_count]
                                                        : tour->home,
                                &tour->errand) == 0)
            return;
    }
    tour->errand.run = returned;
    pl_loop_return_errand(tour->home, &tour->errand);
}

static void visit(struct pl_loop_errand *errand, struct pl_loop *loop)
{
    struct tour *tour = pl_container_of(errand, struct tour, errand);

    for (struct pl_client *client = loop->clients; client != NULL; client = client->links.next)
        if (tour->closed_id == 0)
            add_row(tour, client);
        else if (client->id == tour->closed_id)
            close_client(tour, client);
    go_on(tour);
}

static int compare_ids(const void *first, const void *second)
{
    const struct row *a = first, *b = second;

    return (a->id > b->id) - (a->id < b->id);
}

static int write_rows(struct tour *tour, struct pl_bytes tag, struct pl_buf *out)
{
    struct row *rows = (struct row *)(void *)tour->rows.data;
    size_t total = tour->rows.len / sizeof *rows, count = 0;
    char end[40];

    if (pl_buf_status(&tour->rows) != 0 || pl_buf_status(&tour->text) != 0)
        return PL_ENOMEM;
    if (total > 0)
        qsort(rows, total, sizeof *rows, compare_ids);
    for (size_t i = 0; i < total; i++) {
        if (i > 0 && rows[i].id == rows[i - 1].id)
            continue;
        pl_line_write_row_of(out, tag, pl_bytes(tour->text.data + rows[i].offset, rows[i].len));
        count++;
    }
    snprintf(end, sizeof end, "{\"count\":%zu}", count);
    pl_line_write_end_of(out, tag, pl_str(end));
    return 0;
}

static void returned(struct pl_loop_errand *errand, struct pl_loop *loop)
{
    struct tour *tour = pl_container_of(errand, struct tour, errand);
    struct pl_request *request = tour->request;

    (void)loop;
    if (tour->closed_id == 0)
        request->op.reply.rc = write_rows(tour, request->line.tag, &request->answer);
    else if (tour->has_closed)
        pl_line_write_ok(&request->answer, request->line.tag, pl_str(""));
    else
        request->op.reply.rc = pl_operation_refuse(
            &request->op, PL_ENOTFOUND, "this server has no connection %" PRIu64 ": CLIENTS lists them",
            tour->closed_id);
    pl_buf_deinit(&tour->rows);
    pl_buf_deinit(&tour->text);
    request->done(request);
}

/* 0: the word is no ID. */
static uint64_t read_id(struct pl_bytes word)
{
    enum { DIGITS_MAX = 18 };
    uint64_t id = 0;

    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] < '0' || word.data[i] > '9' || i == DIGITS_MAX)
            return 0;
        id = 10 * id + (uint64_t)(word.data[i] - '0');
    }
    return id;
}

bool pl_clients_run(struct pl_request *request)
{
    uint32_t loop_count = request->loop->options.loop_count > 0 ? request->loop->options.loop_count : 1;
    uint64_t closed_id = read_id(request->line.word);
    struct tour *tour;

    if (request->is_from_node) /* it has no client, and no node forwards this verb */
        return pl_request_end(request, PL_EUNKNOWN);
    if (request->line.word.len > 0 && closed_id == 0)
        return pl_request_end(
            request, pl_operation_refuse(&request->op, PL_EINVALID,
                                         "CLIENTS CLOSE takes the id of a connection, as CLIENTS shows it"));
    tour = pl_arena_alloc(&request->op.arena, sizeof *tour);
    if (tour == NULL)
        return pl_request_end(request, PL_ENOMEM);
    *tour = (struct tour){ .request = request,
                           .home = request->loop,
                           .visits_wanted = closed_id == 0 ? loop_count : 2 * loop_count,
                           .own_id = pl_container_of(request->link, const struct pl_client, link)->id,
                           .closed_id = closed_id };
    go_on(tour);
    return false;
}
