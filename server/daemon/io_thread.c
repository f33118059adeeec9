/* SPDX-License-Identifier: MIT */
#include "daemon/io_thread.h"

#include "daemon/forward/relayed.h"
#include "daemon/http/http_shared.h"
#include "daemon/keyring.h"
#include "daemon/line/connection.h"
#include "daemon/line/waiting_call.h"
#include "daemon/region/region_driver.h"
#include "daemon/rpc/long_poll.h"
#include "daemon/rpc/port.h"
#include "daemon/rpc/rpc_server.h"
#include "daemon/rpc_handlers.h"
#include "protocol/net/link_batch.h"

#include <stdlib.h>

/* One allocation, so that the port of group 0 cannot be missing. */
struct io_thread {
    struct pl_loop loop;
    struct pl_port meta;
};

static void thread_main(void *arg);
static void woken(uv_async_t *async);
static void checked(uv_check_t *check);
static void prepared(uv_prepare_t *prepare);
static void stay_awake(uv_idle_t *idle);
static void ticked(uv_timer_t *timer);

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

/* --- starting --- */

static int error_from_uv(int rc)
{
    return rc == 0 ? 0 : pl_error_from_errno(-rc);
}

/* Other threads reach the loop through this handle, so it must exist before the loop's thread. */
static int open_loop(struct pl_loop *loop)
{
    int rc;

    rc = uv_loop_init(&loop->uv);
    if (rc != 0)
        return error_from_uv(rc);
    rc = uv_async_init(&loop->uv, &loop->wake, woken);
    if (rc != 0) {
        PL_ASSERT(uv_loop_close(&loop->uv) == 0);
        return error_from_uv(rc);
    }
    /* None of these can fail: they only fill in memory. */
    uv_check_init(&loop->uv, &loop->check);
    uv_prepare_init(&loop->uv, &loop->prepare);
    uv_idle_init(&loop->uv, &loop->idle);
    uv_timer_init(&loop->uv, &loop->tick);
    uv_timer_init(&loop->uv, &loop->poll_timer);
    return 0;
}

static void close_handles(struct pl_loop *loop)
{
    uv_close((uv_handle_t *)&loop->wake, NULL);
    uv_close((uv_handle_t *)&loop->check, NULL);
    uv_close((uv_handle_t *)&loop->prepare, NULL);
    uv_close((uv_handle_t *)&loop->idle, NULL);
    uv_close((uv_handle_t *)&loop->tick, NULL);
    uv_close((uv_handle_t *)&loop->poll_timer, NULL);
}

static void free_memory(struct pl_loop *loop)
{
    if (loop->http_shared != NULL)
        pl_http_shared_free(loop->http_shared);
    pl_key_set_unref(loop->keys);
    pl_link_batch_free(loop->batch);
    free(loop->scratch);
    free(pl_container_of(loop, struct io_thread, loop));
}

static void free_loop(struct pl_loop *loop)
{
    /* A handle that is still open here is a mistake of ours: it would be used after its memory is freed. */
    PL_ASSERT(uv_loop_close(&loop->uv) == 0);
    pl_request_free_spares(loop);
    pl_buf_deinit(&loop->words);
    pl_buf_deinit(&loop->key_parts[0]);
    pl_buf_deinit(&loop->key_parts[1]);
    free(loop->key_predictor);
    uv_sem_destroy(&loop->started);
    uv_mutex_destroy(&loop->mailbox_lock);
    free(loop->mailbox);
    free_memory(loop);
}

static int fail_start(struct pl_loop *loop, int rc)
{
    close_handles(loop);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    free_loop(loop);
    return rc;
}

static struct pl_loop *new_loop(const struct pl_loop_options *options)
{
    struct io_thread *thread = calloc(1, sizeof *thread);
    struct pl_loop *loop;

    if (thread == NULL)
        return NULL;
    loop = &thread->loop;
    loop->meta = &thread->meta;
    loop->options = *options;
    pl_list_init(&loop->waiting_calls);
    loop->budget.limit_bytes = options->budget_bytes;
    loop->rpc_handlers = &pl_rpc_handlers;
    if (options->keyring != NULL)
        pl_keyring_adopt(loop);
    loop->scratch = malloc(sizeof *loop->scratch);
    loop->batch = pl_link_batch_new(options->logger);
    if (options->http != NULL)
        loop->http_shared = pl_http_shared_new(options->http, &loop->options.settings.access_keys);
    if (pl_auth_is_on(loop))
        loop->auth_delay.seed = pl_random_next(&options->random);
    if (loop->scratch == NULL || loop->batch == NULL ||
        (options->http != NULL && loop->http_shared == NULL) || uv_mutex_init(&loop->mailbox_lock) != 0) {
        free_memory(loop);
        return NULL;
    }
    if (uv_sem_init(&loop->started, 0) != 0) {
        uv_mutex_destroy(&loop->mailbox_lock);
        free_memory(loop);
        return NULL;
    }
    return loop;
}

int pl_loop_start(const struct pl_loop_options *options, struct pl_loop **out)
{
    struct pl_loop *loop = new_loop(options);
    int rc;

    if (loop == NULL)
        return PL_ENOMEM;
    rc = open_loop(loop);
    if (rc != 0) {
        uv_sem_destroy(&loop->started);
        uv_mutex_destroy(&loop->mailbox_lock);
        free_memory(loop);
        return rc;
    }
    rc = uv_thread_create(&loop->thread, thread_main, loop);
    if (rc != 0)
        return fail_start(loop, error_from_uv(rc));
    uv_sem_wait(&loop->started);
    if (loop->start_rc != 0) {
        uv_thread_join(&loop->thread);
        return fail_start(loop, loop->start_rc);
    }
    *out = loop;
    return 0;
}

static void wake(void *state)
{
    struct pl_loop *loop = state;

    uv_async_send(&loop->wake);
}

static void join_cluster(struct pl_loop *loop)
{
    loop->role = pl_link_pool_options(loop->options.link_pool)->role;
    loop->origin = pl_link_pool_join(loop->options.link_pool, loop);
    loop->routing = pl_node_routing(loop->options.node);
    loop->is_spread = atomic_load(&loop->routing->is_spread);
    loop->meta->role = loop->role;
    pl_rpc_client_open(&loop->meta->rpc_client, loop->meta);
    pl_relayed_listen(loop, wake);
}

static int attach_to_node(struct pl_loop *loop)
{
    int rc = pl_node_attach(loop->options.node, wake, loop, &loop->attachment);

    if (rc != 0)
        return rc;
    loop->router = pl_attachment_router(loop->attachment);
    *loop->meta = (struct pl_port){ .loop = loop, .attachment = loop->attachment, .router = loop->router };
    if (loop->options.link_pool != NULL)
        join_cluster(loop);
    if (loop->options.runs_regions)
        pl_region_driver_begin(loop);
    return 0;
}

/* For a single socket, io_uring saves no system call. */
static void open_uring(struct pl_loop *loop)
{
    unsigned setting = loop->options.settings.io_uring;

    if (setting != PL_IO_URING_OFF && !loop->options.runs_regions)
        loop->uring_errno = pl_link_batch_open_uring(loop->batch, setting == PL_IO_URING_ON ? 1 : 2);
}

static void thread_main(void *arg)
{
    struct pl_loop *loop = arg;
    struct pl_backend *backend = loop->options.backend;

    pthread_setname_np(pthread_self(), loop->options.runs_regions ? "pl-regions" : "pl-io");
    loop->start_rc = backend != NULL ? backend->attach(backend, loop) : attach_to_node(loop);
    if (loop->start_rc != 0) {
        uv_sem_post(&loop->started);
        return;
    }
    open_uring(loop);
    uv_check_start(&loop->check, checked);
    uv_prepare_start(&loop->prepare, prepared);
    uv_timer_start(&loop->tick, ticked, 1000, 1000);
    uv_sem_post(&loop->started);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    pl_request_free_spares(loop);
}

void pl_loop_join_all(struct pl_loop *const *loops, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        uv_thread_join(&loops[i]->thread);
    for (uint32_t i = 0; i < count; i++)
        free_loop(loops[i]);
}

/* --- turns --- */

static void open_mail(struct pl_loop *loop, const struct pl_loop_arrival *mail, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (mail[i].client != NULL) {
            pl_client_arrive(loop, mail[i].client, mail[i].fd);
            pl_auth_renew(mail[i].client);
        } else {
            pl_client_open(loop, mail[i].kind, mail[i].fd);
        }
}

static void run_errands(struct pl_loop *loop, struct pl_loop_errand *errand)
{
    for (struct pl_loop_errand *next; errand != NULL; errand = next) {
        next = errand->next;
        errand->run(errand, loop);
    }
}

static void adopt_links(struct pl_loop *loop)
{
    struct pl_link_pool_link link;

    while (pl_link_pool_take_link(loop->options.link_pool, loop->origin, &link))
        if (link.dialled)
            pl_ports_adopt(loop, link.node, link.socket);
        else if (loop->stopping)
            pl_peer_socket_close(link.socket);
        else
            pl_rpc_server_open(loop, link.node, link.socket);
}

static void adopt_migration(struct pl_loop *loop, struct pl_loop_migration wanted)
{
    if (wanted.round != loop->migration.round)
        loop->migration_seen = 0;
    loop->migration = wanted;
}

static void begin_stop(struct pl_loop *loop)
{
    struct pl_client *c, *next;

    loop->stopping = true;
    pl_relayed_listen(loop, NULL);
    loop->stop_deadline_ms = now_ms() + loop->options.settings.drain_timeout_ms;
    for (c = loop->clients; c != NULL; c = next) {
        next = c->links.next;
        pl_client_drain(c);
    }
    pl_long_polls_check(loop);
}

static void woken(uv_async_t *async)
{
    struct pl_loop *loop = pl_container_of(async, struct pl_loop, wake);
    struct pl_loop_arrival *mail;
    struct pl_loop_errand *errands;
    struct pl_loop_migration migration;
    uint32_t count;
    bool stop;

    loop->touched = true;
    uv_mutex_lock(&loop->mailbox_lock);
    mail = loop->mailbox;
    count = loop->mailbox_count;
    if (count > 0) {
        loop->mailbox = NULL;
        loop->mailbox_count = loop->mailbox_capacity = 0;
    }
    errands = loop->errands;
    loop->errands = NULL;
    stop = loop->stop_wanted;
    migration = loop->migration_wanted;
    uv_mutex_unlock(&loop->mailbox_lock);
    adopt_migration(loop, migration);
    if (loop->options.keyring != NULL) /* before the mail, so that no client arrives with newer keys */
        pl_keyring_adopt(loop);
    if (count > 0) {
        open_mail(loop, mail, count);
        free(mail);
    }
    run_errands(loop, errands);
    if (loop->role != NULL)
        adopt_links(loop);
    if (loop->options.backend != NULL) {
        loop->options.backend->deliver(loop);
    } else {
        pl_attachment_deliver(loop->attachment);
        pl_ports_deliver(loop);
        for (struct pl_loop_guest *guest = loop->guests; guest != NULL; guest = guest->next)
            pl_attachment_deliver(guest->attachment);
    }
    if (stop && !loop->stopping)
        begin_stop(loop);
    if (loop->options.regions != NULL)
        pl_region_driver_woken(loop);
}

/* A client that is not finished enters the list again, for the next turn. */
static void go_on_reading(struct pl_loop *loop)
{
    struct pl_client *list = loop->deferred;

    loop->deferred = NULL;
    while (list != NULL) {
        struct pl_client *c = list;

        list = c->next_deferred;
        pl_client_resume(c);
    }
}

/* All COUNTs together delay the other clients of this loop by this time, and by one page. */
enum { COUNTS_NS = 5 * 1000 * 1000 };

/* Reading may begin a COUNT, so the list is taken afterwards. Those that had no turn come first in the next. */
static void go_on_counting(struct pl_loop *loop)
{
    struct pl_request *list = loop->counting, **end = &list;
    uint64_t start_ns;

    if (list == NULL)
        return;
    start_ns = uv_hrtime();
    loop->counting = NULL;
    while (list != NULL) {
        struct pl_request *request = list;

        list = request->next_counting;
        pl_request_count_on(request);
        if (uv_hrtime() - start_ns > COUNTS_NS)
            break;
    }
    while (*end != NULL)
        end = &(*end)->next_counting;
    *end = loop->counting;
    loop->counting = list;
}

/*
 * All TAILs together delay the other clients of this loop by this time at most. Those that had no turn come
 * first in the next.
 */
enum { TAILS_NS = 5 * 1000 * 1000 };

static void go_on_tailing(struct pl_loop *loop)
{
    const struct pl_tail *last = loop->tailing_last;
    uint64_t start_ns = uv_hrtime();
    bool over = false;

    while (!over && loop->tailing != NULL) {
        struct pl_tail *tail = loop->tailing;

        loop->tailing = tail->next;
        if (loop->tailing == NULL)
            loop->tailing_last = NULL;
        over = tail == last;
        pl_tail_go_on(tail); /* it may enter the list again, or be freed */
        over = over || uv_hrtime() - start_ns > TAILS_NS;
    }
}

/* A flush can free other clients or add them to the list, so each stays in the list until its own flush. */
static void send_replies(struct pl_loop *loop)
{
    while (loop->dirty != NULL) {
        struct pl_link *links[PL_LINK_BATCH_SIZE];
        size_t count = 0;

        for (struct pl_client *c = loop->dirty; c != NULL && count < PL_LINK_BATCH_SIZE; c = c->next_dirty)
            links[count++] = &c->link;
        pl_link_batch_send(loop->batch, links, count);
        for (; count > 0 && loop->dirty != NULL; count--) {
            struct pl_client *c = loop->dirty;

            loop->dirty = c->next_dirty;
            pl_client_flush(c);
        }
    }
}

/* True when a node that forwards to this one has more to be read, or a link to this loop itself has delivered something. */
static bool serve_cluster(struct pl_loop *loop)
{
    bool more;

    pl_relayed_turn(loop);
    pl_ports_flush(loop);
    pl_rpc_client_end_turn(&loop->meta->rpc_client);
    pl_ports_end_turn(loop);
    more = pl_rpc_servers_flush(loop);
    pl_ports_release_snapshots(loop);
    return more || loop->touched;
}

/* False: links to other nodes are still closing. */
static bool leave_cluster(struct pl_loop *loop)
{
    if (loop->scatters > 0 || !pl_rpc_client_close(&loop->meta->rpc_client) || loop->rpc_servers != NULL ||
        loop->meta->next != NULL)
        return false;
    pl_tables_unref(loop->tables);
    pl_link_pool_leave(loop->options.link_pool, loop->origin);
    return true;
}

/* The last connection is closed: release everything, and let uv_run() end. */
static void finish(struct pl_loop *loop)
{
    if (loop->role != NULL && !leave_cluster(loop))
        return;
    while (loop->guests != NULL) {
        struct pl_loop_guest *guest = loop->guests;

        loop->guests = guest->next;
        pl_attachment_close(guest->attachment);
        free(guest);
    }
    pl_attachment_close(loop->attachment);
    loop->attachment = NULL;
    close_handles(loop);
}

static void end_turn_of_backend(struct pl_loop *loop)
{
    go_on_reading(loop);
    loop->touched = false;
    loop->options.backend->flush(loop);
    send_replies(loop);
    if (loop->deferred != NULL)
        uv_idle_start(&loop->idle, stay_awake);
    else
        uv_idle_stop(&loop->idle);
    if (loop->stopping && loop->clients == NULL && loop->options.backend->detach(loop))
        close_handles(loop);
    else if (loop->touched)
        uv_idle_start(&loop->idle, stay_awake);
}

/* Complete what this turn of the loop has begun. */
static void end_turn(struct pl_loop *loop)
{
    bool work = loop->touched || loop->deferred != NULL || loop->counting != NULL || loop->tailing != NULL ||
                loop->dirty != NULL;
    bool peers_wait;

    if (!work)
        return;
    if (loop->has_departures)
        pl_waiting_calls_withdraw(loop);
    if (loop->attachment == NULL) {
        if (loop->backend_state != NULL)
            end_turn_of_backend(loop);
        return;
    }
    loop->touched = false;
    go_on_reading(loop);
    pl_rpc_servers_resume(loop);
    go_on_counting(loop);
    go_on_tailing(loop);
    pl_request_meter_end_burst(loop->options.meter);
    pl_attachment_flush(loop->attachment);
    for (struct pl_loop_guest *guest = loop->guests; guest != NULL; guest = guest->next) {
        pl_attachment_flush(guest->attachment);
        pl_router_release_snapshot(pl_attachment_router(guest->attachment));
    }
    peers_wait = loop->role != NULL && serve_cluster(loop);
    loop->touched = loop->touched || peers_wait;
    send_replies(loop);
    pl_router_release_snapshot(loop->router);
    if (peers_wait || loop->deferred != NULL || loop->counting != NULL || loop->tailing != NULL)
        uv_idle_start(&loop->idle, stay_awake);
    else
        uv_idle_stop(&loop->idle);
    if (loop->stopping && loop->clients == NULL && loop->tailing == NULL && !loop->runs_regions)
        finish(loop);
}

/*
 * The shard and the clients of one batch go on working while the next batch is read. The rest of end_turn() can take
 * milliseconds, so it runs only once. No write may overtake the withdrawal of a waiting call there.
 */
static void read_clients(struct pl_loop *loop)
{
    while (pl_link_batch_receive(loop->batch)) {
        loop->touched = true;
        if (loop->attachment != NULL && !loop->has_departures)
            pl_attachment_flush(loop->attachment);
        send_replies(loop);
    }
}

static void checked(uv_check_t *check)
{
    struct pl_loop *loop = pl_container_of(check, struct pl_loop, check);

    read_clients(loop);
    end_turn(loop);
    if (loop->routing != NULL)
        loop->is_spread = atomic_load(&loop->routing->is_spread);
}

/* Timers and close callbacks run outside the poll, so end the turn that they began before the loop sleeps. */
static void prepared(uv_prepare_t *prepare)
{
    struct pl_loop *loop = pl_container_of(prepare, struct pl_loop, prepare);

    end_turn(loop);
    pl_request_meter_end_burst(loop->options.meter);
}

static void stay_awake(uv_idle_t *idle)
{
    (void)idle;
}

static void ticked(uv_timer_t *timer)
{
    struct pl_loop *loop = pl_container_of(timer, struct pl_loop, tick);
    uint64_t now = now_ms();
    bool overdue = loop->stopping && now > loop->stop_deadline_ms;
    struct pl_client *c, *next;

    loop->touched = true;
    if (!loop->stopping)
        pl_request_meter_tick(loop->options.meter, loop);
    pl_waiting_calls_tick(loop);
    /* Forwarded writes fail with their link. Their clients get that reply before the next tick cuts them off. */
    if (overdue && !loop->gave_up_forwarded &&
        (loop->meta->rpc_client.queues != NULL || loop->scatters > 0)) {
        loop->gave_up_forwarded = true;
        pl_rpc_client_close_links(&loop->meta->rpc_client);
        pl_ports_close_links(loop);
        return;
    }
    for (c = loop->clients; c != NULL; c = next) {
        next = c->links.next;
        if (overdue)
            pl_client_cut(c);
        else
            pl_client_tick(c, now);
    }
    pl_rpc_servers_tick(loop, overdue);
    if (!overdue)
        return;
    pl_rpc_client_close_links(&loop->meta->rpc_client);
    pl_ports_close_links(loop);
}
