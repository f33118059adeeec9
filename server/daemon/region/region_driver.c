/* SPDX-License-Identifier: MIT */
#include "daemon/region/region_driver.h"

#include "daemon/forward/broadcast.h"
#include "daemon/region/region_links.h"
#include "daemon/region/region_route.h"
#include "engine/region/regions.h"
#include "model/json/tree.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

enum {
    TICK_MS = 50,
    IDLE_TICK_MS = 200,
    QUESTIONS_MAX = 65536,
    LINE_OVERHEAD_BYTES = 64, /* a tag, and the word OK */
};

struct pl_region_driver {
    struct pl_region_driver_options options;
    struct pl_bytes names[PL_REGION_PEERS_MAX];

    pthread_mutex_t
        machine_lock; /* held during each call into `machine`, because metrics are read on other threads */
    struct pl_regions *machine;

    pthread_mutex_t inbox_lock; /* of the next three */
    bool is_open;
    struct pl_region_question *inbox, **inbox_end;
    atomic_uint question_count; /* that are not answered */

    /* The rest belongs to the loop's thread. The machine must not be called back, so what it starts waits for the next wake. */
    struct pl_loop *loop;
    uv_timer_t timer;
    struct pl_region_links links;
    struct pl_link client; /* has no socket. Once it is `closing`, no operation waits for a leader */
    struct pl_operation_queue queued;
    struct pl_region_call *unsent; /* that have failed at once */
    uint32_t pending;              /* operations and calls that are not back */
};

static void wake(struct pl_region_driver *driver)
{
    uv_async_send(&driver->loop->wake);
}

static void enter(struct pl_region_driver *driver)
{
    pthread_mutex_lock(&driver->machine_lock);
}

static void leave(struct pl_region_driver *driver)
{
    pthread_mutex_unlock(&driver->machine_lock);
    if (driver->client.closing)
        wake(driver);
}

/* --- questions --- */

static int post(struct pl_region_driver *driver, struct pl_region_question *question, struct pl_reason *why)
{
    int rc = 0;

    pthread_mutex_lock(&driver->inbox_lock);
    if (!driver->is_open) {
        rc = pl_reason_set(why, PL_ECLOSED, "this server is starting or stopping");
    } else if (atomic_load(&driver->question_count) >= QUESTIONS_MAX) {
        rc = pl_reason_set(why, PL_EOVERLOAD, "too many REGION requests are open");
    } else {
        atomic_fetch_add(&driver->question_count, 1);
        question->next = NULL;
        *driver->inbox_end = question;
        driver->inbox_end = &question->next;
        wake(driver);
    }
    pthread_mutex_unlock(&driver->inbox_lock);
    return rc;
}

int pl_region_ask(struct pl_region_question *question, struct pl_reason *why)
{
    struct pl_region_driver *driver = question->loop->options.regions;

    if (driver == NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "this server knows no other regions: start it with --regions NAME=HOST:PORT");
    return post(driver, question, why);
}

static void serve_inbox(struct pl_region_driver *driver)
{
    struct pl_region_question *question, *next;

    pthread_mutex_lock(&driver->inbox_lock);
    question = driver->inbox;
    driver->inbox = NULL;
    driver->inbox_end = &driver->inbox;
    driver->is_open = !driver->loop->stopping;
    pthread_mutex_unlock(&driver->inbox_lock);
    for (; question != NULL; question = next) {
        next = question->next;
        enter(driver);
        pl_regions_serve(driver->machine, question->text, question->is_from_node, question);
        leave(driver);
    }
}

/* The loop may end as soon as it has its last answer, so it is woken under its lock. */
static void answer(void *state, void *client, int rc, struct pl_bytes text)
{
    struct pl_region_driver *driver = state;
    struct pl_region_question *question = client;
    struct pl_loop *loop = question->loop;

    pl_buf_clear(question->answer);
    pl_buf_append_bytes(question->answer, text);
    question->rc = rc == PL_ENOTLEADER ? PL_ECLOSED : rc; /* no other node would do better */
    if (pl_buf_status(question->answer) != 0) {
        pl_buf_clear(question->answer);
        question->rc = PL_ENOMEM;
    }
    atomic_fetch_sub(&driver->question_count, 1);
    uv_mutex_lock(&loop->mailbox_lock);
    question->next = loop->region_answers;
    loop->region_answers = question;
    uv_async_send(&loop->wake);
    uv_mutex_unlock(&loop->mailbox_lock);
}

static void deliver_answers(struct pl_loop *loop)
{
    struct pl_region_question *question, *next;

    uv_mutex_lock(&loop->mailbox_lock);
    question = loop->region_answers;
    loop->region_answers = NULL;
    uv_mutex_unlock(&loop->mailbox_lock);
    for (; question != NULL; question = next) {
        next = question->next;
        question->done(question);
    }
}

void pl_region_question_conclude(const struct pl_region_question *question, struct pl_operation *op)
{
    struct pl_bytes message = pl_bytes_shortened(pl_buf_view(question->answer), PL_REASON_MAX - 1);

    op->reply.rc = question->rc;
    if (question->rc != 0 && message.len > 0)
        pl_operation_refuse(op, question->rc, "%.*s", (int)message.len, message.data);
}

/* --- operations --- */

static void run(void *state, struct pl_operation *op)
{
    struct pl_region_driver *driver = state;

    driver->pending++;
    pl_operation_queue_push(&driver->queued, op);
    wake(driver);
}

static void operation_done(void *state, struct pl_operation *op)
{
    struct pl_region_driver *driver = state;

    driver->pending--;
    enter(driver);
    op->done(op);
    leave(driver);
}

static void route_queued(struct pl_region_driver *driver)
{
    struct pl_operation *op = pl_operation_queue_take_all(&driver->queued), *next;

    for (; op != NULL; op = next) {
        next = op->next;
        pl_region_route(driver->loop, op, &driver->client, operation_done, driver);
    }
}

/* --- calls --- */

static void end_call(struct pl_region_driver *driver, struct pl_region_call *call, int rc,
                     struct pl_bytes text)
{
    driver->pending--;
    enter(driver);
    pl_regions_replied(call, rc, text);
    leave(driver);
}

static void fail_later(struct pl_region_driver *driver, struct pl_region_call *call)
{
    *pl_region_call_link(call) = driver->unsent;
    driver->unsent = call;
    wake(driver);
}

static void fail_unsent(struct pl_region_driver *driver)
{
    struct pl_region_call *call = driver->unsent, *next;

    driver->unsent = NULL;
    for (; call != NULL; call = next) {
        next = *pl_region_call_link(call);
        end_call(driver, call, PL_ECLOSED, pl_str("this server is stopping, overloaded or out of memory"));
    }
}

static void replied(struct pl_region_links *links, void *call, int rc, struct pl_bytes text)
{
    end_call(pl_container_of(links, struct pl_region_driver, links), call, rc, text);
}

static void send_to_region(void *state, uint32_t region, struct pl_bytes request, uint32_t timeout_ms,
                           struct pl_region_call *call)
{
    struct pl_region_driver *driver = state;

    driver->pending++;
    if (pl_region_links_send(&driver->links, region, request, timeout_ms, call) != 0)
        fail_later(driver, call);
}

/* A request to all nodes. This one answers first. */
struct round {
    struct pl_region_driver *driver;
    struct pl_region_call *call;
    struct pl_region_question own;
    struct pl_buf line, replies;
};

static void free_round(struct round *round)
{
    pl_buf_deinit(&round->line);
    pl_buf_deinit(&round->replies);
    free(round);
}

static void others_answered(void *state, struct pl_bytes lines)
{
    struct round *round = state;
    const char *end;

    while (lines.len > 0 && (end = memchr(lines.data, '\n', lines.len)) != NULL) {
        size_t len = (size_t)(end + 1 - lines.data);
        struct pl_reply_line line = pl_reply_line_read(pl_bytes(lines.data, len));

        if (line.kind == PL_REPLY_OK && line.text.len > 0)
            pl_buf_append(&round->replies, line.text.data, line.text.len + 1); /* with its line feed */
        lines = pl_bytes(end + 1, lines.len - len);
    }
    if (pl_buf_status(&round->replies) != 0)
        end_call(round->driver, round->call, PL_ENOMEM, pl_str(pl_error_sentence(PL_ENOMEM)));
    else
        end_call(round->driver, round->call, 0, pl_buf_view(&round->replies));
    free_round(round);
}

static void ask_others(struct pl_region_question *own)
{
    struct round *round = own->owner;
    const struct pl_region_driver_options *options = &round->driver->options;
    uint16_t nodes[PL_REGION_NODES_MAX];
    uint32_t count = options->other_nodes == NULL ? 0 : options->other_nodes(options->state, nodes);

    if (own->rc == 0)
        pl_buf_append_byte(&round->replies, '\n');
    else
        pl_buf_clear(&round->replies);
    if (count == 0 || own->loop->stopping ||
        pl_broadcast(own->loop, nodes, count, pl_buf_view(&round->line), others_answered, round) != 0)
        others_answered(round, pl_str(""));
}

static void ask_nodes(void *state, struct pl_bytes request, struct pl_region_call *call)
{
    static const char verb[] = "REGION ";
    struct pl_region_driver *driver = state;
    struct round *round = calloc(1, sizeof *round);

    driver->pending++;
    if (round == NULL) {
        fail_later(driver, call);
        return;
    }
    round->driver = driver;
    round->call = call;
    pl_buf_append_bytes(&round->line, pl_str(verb));
    pl_buf_append_bytes(&round->line, request);
    if (pl_buf_status(&round->line) == 0) {
        round->own =
            (struct pl_region_question){ .loop = driver->loop,
                                         .text = pl_bytes(round->line.data + strlen(verb), request.len),
                                         .is_from_node = true,
                                         .answer = &round->replies,
                                         .done = ask_others,
                                         .owner = round };
        if (post(driver, &round->own, NULL) == 0)
            return;
    }
    free_round(round);
    fail_later(driver, call);
}

/* --- what the machine knows of its node --- */

static struct pl_tables *newest_tables(void *state)
{
    struct pl_node *node = ((struct pl_region_driver *)state)->options.node;

    return atomic_load(&pl_node_routing(node)->is_spread) ? pl_node_copied_tables(node)
                                                          : pl_node_tables(node);
}

static uint64_t own_code_hash(void *state, uint64_t stored)
{
    return pl_node_own_code_hash(((struct pl_region_driver *)state)->options.node, stored);
}

static bool leads_group(const struct pl_region_driver *driver, uint16_t group)
{
    const struct pl_role *role;

    if (driver->options.other_nodes == NULL)
        return true;
    role = pl_node_role_in(driver->options.node, group);
    return role != NULL && pl_role_lead_term(role) != 0;
}

static bool leads(void *state, uint16_t partition)
{
    struct pl_region_driver *driver = state;

    return leads_group(driver,
                       pl_routing_table_route(pl_node_routing(driver->options.node), partition, 0).group);
}

static bool leads_meta(void *state)
{
    return leads_group(state, PL_META_GROUP);
}

/* --- metrics --- */

static void add_region(cJSON *regions, const struct pl_region_stats *stats)
{
    cJSON *json = pl_json_add_named_object(regions, stats->region);

    pl_json_add_text(json, "state", stats->state);
    pl_json_add_number(json, "lag_ms", stats->lag_ms);
    pl_json_add_number(json, "received", stats->received);
    pl_json_add_number(json, "duplicates", stats->duplicates);
    pl_json_add_number(json, "conflicts", stats->conflicts);
    pl_json_add_number(json, "clock_ahead_ms", stats->clock_ahead_ms);
}

static int add_stats(void *state, const struct pl_table *table, cJSON *json)
{
    struct pl_region_driver *driver = state;
    struct pl_region_stats stats[PL_REGION_STATS_MAX];
    cJSON *regions = pl_json_add_object(json, "regions");
    uint32_t count;

    enter(driver);
    count = pl_regions_stats(driver->machine, table, stats);
    for (uint32_t i = 0; i < count; i++)
        add_region(regions, &stats[i]);
    pthread_mutex_unlock(&driver->machine_lock);
    return pl_json_status(regions);
}

/* --- from start to end --- */

int pl_region_driver_new(const struct pl_region_driver_options *options, struct pl_region_driver **out)
{
    struct pl_region_driver *driver = calloc(1, sizeof *driver);
    struct pl_regions_options machine = {
        .name = options->settings->region,
        .name_count = options->peers->count,
        .partition_count = pl_node_partition_count(options->node),
        .clock = pl_trusted_clock_source(pl_node_trust(options->node)),
        .trust = pl_node_trust(options->node),
        .fence = pl_node_fence(options->node),
        .random = pl_random_system(),
        .logger = options->logger,
        .limits.round_ms = (uint32_t)options->settings->tombstone_round_ms / 2,
        .driver = { newest_tables, leads, leads_meta, run, send_to_region, ask_nodes, answer, driver },
        .own_code_hash = own_code_hash,
    };

    if (driver == NULL)
        return PL_ENOMEM;
    driver->options = *options;
    for (uint32_t i = 0; i < options->peers->count; i++)
        driver->names[i] = pl_str(options->peers->each[i].name);
    machine.names = driver->names;
    if (pl_regions_new(&machine, &driver->machine) != 0) {
        free(driver);
        return PL_ENOMEM;
    }
    driver->inbox_end = &driver->inbox;
    pthread_mutex_init(&driver->machine_lock, NULL);
    pthread_mutex_init(&driver->inbox_lock, NULL);
    pl_node_show_regions(options->node, add_stats, driver);
    *out = driver;
    return 0;
}

static void ticked(uv_timer_t *timer)
{
    struct pl_region_driver *driver = pl_container_of(timer, struct pl_region_driver, timer);
    bool is_busy;

    enter(driver);
    is_busy = pl_regions_tick(driver->machine);
    leave(driver);
    uv_timer_start(timer, ticked, is_busy ? TICK_MS : IDLE_TICK_MS, 0);
}

void pl_region_driver_begin(struct pl_loop *loop)
{
    struct pl_region_driver *driver = loop->options.regions;

    driver->loop = loop;
    driver->links =
        (struct pl_region_links){ .loop = loop,
                                  .peers = driver->options.peers,
                                  .tls = driver->options.tls,
                                  .user = driver->options.user,
                                  .reply_bytes_max = PL_REGION_REPLY_BYTES_MAX + LINE_OVERHEAD_BYTES,
                                  .replied = replied };
    loop->runs_regions = true;
    uv_timer_init(&loop->uv, &driver->timer);
    uv_timer_start(&driver->timer, ticked, 0, 0);
    serve_inbox(driver); /* opens it */
}

static void begin_stop(struct pl_region_driver *driver)
{
    driver->client.closing = true;
    uv_close((uv_handle_t *)&driver->timer, NULL);
    pl_region_links_close(&driver->links);
    enter(driver);
    pl_regions_stop(driver->machine);
    leave(driver);
}

void pl_region_driver_woken(struct pl_loop *loop)
{
    struct pl_region_driver *driver = loop->options.regions;

    deliver_answers(loop);
    if (!loop->runs_regions)
        return;
    if (loop->stopping && !driver->client.closing)
        begin_stop(driver);
    serve_inbox(driver);
    fail_unsent(driver);
    route_queued(driver);
    if (loop->stopping && driver->pending == 0 && driver->links.open == 0)
        loop->runs_regions = false;
}

void pl_region_driver_free(struct pl_region_driver *driver)
{
    if (driver == NULL)
        return;
    PL_ASSERT(atomic_load(&driver->question_count) == 0);
    pl_regions_free(driver->machine);
    pthread_mutex_destroy(&driver->machine_lock);
    pthread_mutex_destroy(&driver->inbox_lock);
    free(driver);
}
