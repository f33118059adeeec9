/* SPDX-License-Identifier: MIT */
#include "daemon/loop/client.h"

#include "model/matched_words.h"
#include "protocol/access/key_set.h"
#include "protocol/net/link_batch.h"
#include "protocol/net/tls.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

enum { LINGER_MS = 2000, HANDSHAKE_MS = 10000, KEPT_INPUT_BYTES_MAX = 128 * 1024 };

/* The time at the beginning of the loop's turn is exact enough: timeouts are seconds. */
static uint64_t now_ms(const struct pl_client *c)
{
    return uv_now(&c->loop->uv);
}

/* --- opening and closing --- */

static bool readable(struct pl_link *link);
static void received(struct pl_link *link, struct pl_bytes bytes);
static void ended(struct pl_link *link, int rc);
static void drained(struct pl_link *link);
static void closed(struct pl_link *link);
static void tls_failed(struct pl_link *link, int rc, const struct pl_reason *why);

static const struct pl_link_events link_events = {
    .readable = readable,
    .received = received,
    .ended = ended,
    .drained = drained,
    .closed = closed,
    .tls_failed = tls_failed,
};

static struct pl_client *of_link(struct pl_link *link)
{
    return pl_container_of(link, struct pl_client, link);
}

static void join_loop(struct pl_client *c, struct pl_loop *loop)
{
    c->loop = loop;
    c->links = (struct pl_loop_links){ .next = loop->clients };
    if (c->links.next != NULL)
        c->links.next->links.previous = c;
    loop->clients = c;
}

static void enter(struct pl_client *c, struct pl_loop *loop, int fd)
{
    int rc;

    join_loop(c, loop);
    c->heard_ms = now_ms(c);
    rc = pl_link_open(&c->link, &loop->uv, fd, &loop->scratch->wire, &link_events);
    if (rc != 0) {
        close(fd);
        pl_log(loop->options.logger, PL_LOG_ERROR, "refused a connection", "%s", pl_error_sentence(rc));
        return;
    }
    if (c->remote.host[0] == '\0')
        pl_link_remote(&c->link, &c->remote);
    pl_link_use_tls(&c->link, c->tls);
    if (pl_budget_is_crowded(&loop->budget, atomic_load(&loop->connection_count)))
        pl_link_limit_kernel_queue(&c->link);
    if (pl_link_read_start(&c->link) != 0)
        pl_client_cut(c);
}

void pl_client_open(struct pl_loop *loop, const struct pl_client_kind *kind, int fd)
{
    struct pl_loop *first = loop->options.loop_count > 0 ? loop->options.loops[0] : loop;
    struct pl_client *c = calloc(1, kind->size_bytes);

    if (c == NULL || (loop->options.tls != NULL &&
                      pl_tls_new(loop->options.tls, false, &c->link.encrypted, &c->tls) != 0)) {
        free(c);
        close(fd);
        atomic_fetch_sub(&loop->connection_count, 1);
        pl_log(loop->options.logger, PL_LOG_ERROR, "refused a connection", "out of memory");
        return;
    }
    c->kind = kind;
    c->home = loop;
    c->id = atomic_fetch_add(&first->last_client_id, 1) + 1;
    c->opened_ms = uv_now(&loop->uv);
    enter(c, loop, fd);
    if (kind->opened != NULL)
        kind->opened(c);
}

void pl_client_cut(struct pl_client *c)
{
    pl_link_close(&c->link);
}

static void leave_dirty(struct pl_client *c)
{
    struct pl_client **at = &c->loop->dirty;

    while (*at != c)
        at = &(*at)->next_dirty;
    *at = c->next_dirty;
}

static void leave_deferred(struct pl_client *c)
{
    struct pl_client **at = &c->loop->deferred;

    while (*at != c)
        at = &(*at)->next_deferred;
    *at = c->next_deferred;
}

static void leave_loop(struct pl_client *c)
{
    pl_budget_forget(&c->loop->budget, &c->share);
    if (c->dirty)
        leave_dirty(c);
    if (c->deferred)
        leave_deferred(c);
    if (c->links.previous != NULL)
        c->links.previous->links.next = c->links.next;
    else
        c->loop->clients = c->links.next;
    if (c->links.next != NULL)
        c->links.next->links.previous = c->links.previous;
}

static void client_free(struct pl_client *c)
{
    leave_loop(c);
    if (c->kind->deinit != NULL)
        c->kind->deinit(c);
    pl_tls_free(c->tls);
    pl_key_set_unref(c->keys);
    pl_buf_deinit(&c->input);
    free(c);
}

static void notify(struct pl_client *c)
{
    if (c->kind->notified != NULL)
        c->kind->notified(c);
}

static void note_departure(struct pl_client *c)
{
    if (!c->has_left)
        c->left_ms = now_ms(c);
    c->has_left = true;
    c->loop->has_departures |= c->waiting_calls > 0;
}

bool pl_client_socket_has_hung_up(int socket)
{
    return poll(&(struct pollfd){ .fd = socket, .events = POLLRDHUP }, 1, 0) > 0;
}

bool pl_client_has_left(struct pl_client *c)
{
    if (!c->has_left && pl_client_socket_has_hung_up(pl_link_socket(&c->link)))
        note_departure(c);
    return c->has_left;
}

void pl_client_set_key(struct pl_client *c, const struct pl_access_key *key)
{
    struct pl_key_set *old = c->keys;

    if (key == c->key)
        return;
    c->key = key;
    c->keys = key == NULL ? NULL : pl_key_set_ref(c->loop->keys);
    pl_key_set_unref(old);
}

void pl_client_log_closing(struct pl_client *c, const char *text)
{
    pl_log(c->loop->options.logger, PL_LOG_WARN, "closed a connection", "client %s: %s",
           c->remote.host[0] != '\0' ? c->remote.host : "that is gone", text);
}

/* --- the budget of memory --- */

static void count_memory(struct pl_client *c)
{
    size_t bytes[PL_BUDGET_PART_TOTAL] = { [PL_BUDGET_UNFINISHED] = c->input.len + c->gathered_bytes,
                                           [PL_BUDGET_RUNNING] = c->running_bytes,
                                           [PL_BUDGET_UNSENT] = pl_link_held_bytes(&c->link),
                                           [PL_BUDGET_HELD] = c->held_bytes };

    pl_budget_count(&c->loop->budget, &c->share, bytes);
}

/*
 * The memory is freed at once, because the other clients of this turn can ask for more before the link has closed. A client
 * is told why, if that reply cannot be taken for the reply to an earlier request.
 */
static void evict(struct pl_client *c)
{
    static const struct pl_reason why = {
        "the server's clients use too much memory together (--client-memory-mb): try again later"
    };
    char text[128];

    snprintf(text, sizeof text,
             "it used %zu bytes, the most of all clients, which are over --client-memory-mb",
             c->share.total_bytes);
    pl_client_log_closing(c, text);
    pl_buf_deinit(&c->input);
    if (c->gathered_bytes > 0)
        c->kind->drop_gathered(c);
    c->blocked = false;
    if (c->in_flight == 0 && pl_link_held_bytes(&c->link) == 0 && !c->link.closing) {
        c->kind->refuse(pl_client_out(c), PL_EOVERLOAD, &why);
        pl_client_finish(c);
    } else {
        pl_link_abandon(&c->link);
    }
    if (c->held_bytes > 0)
        c->kind->drop_held(c);
    count_memory(c);
}

/* Closing the client in consume() would free the input that it reads. It is checked afterwards. */
static struct pl_client *find_largest(const struct pl_loop *loop)
{
    struct pl_client *largest = NULL;

    for (struct pl_client *c = loop->clients; c != NULL; c = c->links.next)
        if (c != loop->consuming && (largest == NULL || pl_budget_closable_bytes(&c->share) >
                                                            pl_budget_closable_bytes(&largest->share)))
            largest = c;
    return largest;
}

static void keep_within_budget(struct pl_client *c)
{
    struct pl_budget *budget = &c->loop->budget;
    size_t before = c->share.total_bytes;

    count_memory(c);
    if (c->share.total_bytes <= before)
        return;
    while (budget->limit_bytes != 0 && budget->total_bytes > budget->limit_bytes) {
        struct pl_client *largest = find_largest(c->loop);

        if (largest == NULL || !pl_budget_is_exceeded(budget, &largest->share, 0))
            return;
        evict(largest);
    }
}

/* It may evict any client of the loop, so no kind may be in the middle of its work. */
static inline void check_memory(struct pl_client *c)
{
    if (c->share.total_bytes + c->input.len + c->gathered_bytes + c->running_bytes + c->held_bytes +
            pl_link_held_bytes(&c->link) >=
        PL_BUDGET_COUNTED_BYTES_MIN)
        keep_within_budget(c);
}

/* --- moving to another loop --- */

static bool is_quiet(const struct pl_client *c)
{
    return c->in_flight == 0 && !c->dirty && !c->deferred && !c->blocked && !c->ending && !c->link.closing &&
           !c->link.ended && pl_link_unsent(&c->link) == 0 && c->kind->is_quiet != NULL &&
           c->kind->is_quiet(c);
}

/* Each client is looked at once in each migration. */
static void choose_loop(struct pl_client *c)
{
    struct pl_loop *loop = c->loop;

    c->round = loop->migration.round;
    c->moves = loop->migration.one_in > 0 && loop->migration_seen++ % loop->migration.one_in == 0;
}

/*
 * libuv closes its descriptor with the handle, so the socket gets a second one first. What the client sends meanwhile waits
 * in the kernel. Without a free descriptor the client stays.
 */
static void begin_move(struct pl_client *c)
{
    int fd = pl_link_duplicate(&c->link);

    c->moves = false;
    if (fd <= 0)
        return;
    c->moving_fd = fd;
    pl_budget_forget(&c->loop->budget, &c->share); /* so that it is not evicted on its way */
    pl_link_use_tls(&c->link, NULL);               /* or closing would end the session */
    pl_link_close(&c->link);
}

static void move_when_quiet(struct pl_client *c)
{
    if (c->round != c->loop->migration.round)
        choose_loop(c);
    if (c->moves && is_quiet(c))
        begin_move(c);
}

/* False: the client stays, without a socket. A loop that stops closes its clients itself. */
static bool end_move(struct pl_client *c)
{
    struct pl_loop *from = c->loop, *to = from->migration.to != NULL ? from->migration.to : c->home;
    int fd = c->moving_fd;

    c->moving_fd = 0;
    if (!from->stopping && !c->ending) {
        leave_loop(c);
        if (pl_loop_take_over(to, c, fd) == 0) {
            from->touched = true;
            atomic_fetch_sub(&from->connection_count, 1);
            return true;
        }
        join_loop(c, from);
    }
    pl_link_drop_duplicate(fd);
    return false;
}

void pl_client_arrive(struct pl_loop *loop, struct pl_client *c, int fd)
{
    c->round = loop->migration.round;
    enter(c, loop, fd);
    count_memory(c);
}

/* Requests that are still on their way hold the client. It is freed with the last of them. */
static void closed(struct pl_link *link)
{
    struct pl_client *c = of_link(link);

    if (c->moving_fd > 0 && end_move(c))
        return;
    c->is_abandoned = true;
    c->gone = true;
    note_departure(c);
    if (c->held_bytes > 0)
        c->kind->drop_held(c);
    count_memory(c);
    c->loop->touched = true;
    atomic_fetch_sub(&c->loop->connection_count, 1);
    pl_client_hold(c);
    notify(c);
    pl_client_release(c);
}

void pl_client_release(struct pl_client *c)
{
    c->in_flight--;
    if (c->gone && c->in_flight == 0)
        client_free(c);
}

/* --- the loop's lists --- */

void pl_client_mark_dirty(struct pl_client *c)
{
    if (c->dirty || c->gone)
        return;
    c->dirty = true;
    c->next_dirty = c->loop->dirty;
    c->loop->dirty = c;
}

void pl_client_defer(struct pl_client *c)
{
    if (c->deferred || c->gone)
        return;
    c->deferred = true;
    c->next_deferred = c->loop->deferred;
    c->loop->deferred = c;
}

void pl_client_heard(struct pl_client *c)
{
    c->loop->touched = true;
    c->heard_ms = now_ms(c);
}

static void count_receipt(struct pl_loop *loop)
{
    uint64_t receipts = atomic_load_explicit(&loop->receipts, memory_order_relaxed);

    atomic_store_explicit(&loop->receipts, receipts + 1, memory_order_relaxed);
}

bool pl_client_has_room(struct pl_client *c)
{
    const struct pl_loop_options *options = &c->loop->options;

    c->in_order = false;
    return c->in_flight - c->parked_calls < options->settings.in_flight_max &&
           pl_link_unsent(&c->link) + c->held_bytes < options->unsent_bytes_max && !c->link.closing &&
           (c->share.total_bytes == 0 || !pl_budget_must_wait(&c->loop->budget, &c->share));
}

/*
 * Closing a socket with unread bytes resets the connection, and the last reply may be lost. So a client that
 * lingers shuts down its output, then reads and drops all bytes until the other side has closed.
 */
static void linger(struct pl_client *c)
{
    if (c->lingers_since_ms != 0)
        return;
    c->lingers_since_ms = now_ms(c);
    pl_link_shut(&c->link);
    if (pl_link_read_start(&c->link) != 0)
        pl_client_cut(c);
}

/* Close when nothing is left to read, to answer or to send. */
static void conclude(struct pl_client *c)
{
    if (!c->ending || c->in_flight > 0 || c->deferred || c->blocked || pl_link_unsent(&c->link) > 0)
        return;
    if (c->lingers && !c->link.ended && !c->link.closing)
        linger(c);
    else
        pl_link_close(&c->link);
}

void pl_client_finish(struct pl_client *c)
{
    c->ignores_input = true;
    c->ending = true;
    c->lingers = true;
    pl_client_mark_dirty(c);
}

/* --- receiving --- */

/* Read more only when all input is consumed, so that waiting requests need no more memory. */
static void choose_reading(struct pl_client *c)
{
    check_memory(c);
    if (c->blocked || c->deferred || (c->ending && c->lingers_since_ms == 0))
        pl_link_read_stop(&c->link);
    else if (pl_link_read_start(&c->link) != 0)
        pl_client_cut(c);
    conclude(c);
}

static size_t consume(struct pl_client *c, struct pl_bytes in)
{
    size_t used = 0;

    c->blocked = false;
    c->loop->consuming = c;
    if (!c->ignores_input)
        used = c->kind->consume(c, in);
    c->loop->consuming = NULL;
    return c->ignores_input ? in.len : used;
}

/* A client with waiting calls is read at once. If it has left, they are withdrawn before this turn's writes are sent. */
static bool readable(struct pl_link *link)
{
    return of_link(link)->waiting_calls == 0 && pl_link_batch_add(of_link(link)->loop->batch, link);
}

static void received(struct pl_link *link, struct pl_bytes bytes)
{
    struct pl_client *c = of_link(link);
    size_t used;

    pl_client_heard(c);
    count_receipt(c->loop);
    if (c->input.len == 0) {
        /* The usual case: whole requests, which run without a copy of their bytes. */
        used = consume(c, bytes);
        bytes = pl_bytes(bytes.data + used, bytes.len - used);
    }
    pl_buf_append_bytes(&c->input, bytes);
    if (pl_buf_status(&c->input) != 0) {
        pl_log(c->loop->options.logger, PL_LOG_ERROR, "closed a connection", "out of memory for its request");
        pl_client_cut(c);
        return;
    }
    if (c->input.len > bytes.len)
        pl_client_resume(c);
    else
        choose_reading(c);
}

/* The budget counts only the bytes that are left, so a few of them must not keep the buffer of a long request. */
static void drop_input(struct pl_client *c, size_t used)
{
    size_t left = c->input.len - used;
    struct pl_buf rest = { 0 };

    if (left == 0) {
        pl_buf_deinit(&c->input);
        return;
    }
    if (c->input.capacity > KEPT_INPUT_BYTES_MAX && left < c->input.capacity / 4)
        pl_buf_append(&rest, c->input.data + used, left);
    if (rest.len == 0) { /* also without memory for the copy */
        pl_buf_consume(&c->input, used);
        return;
    }
    pl_buf_deinit(&c->input);
    c->input = rest;
}

void pl_client_resume(struct pl_client *c)
{
    c->deferred = false;
    if (c->link.closing)
        return;
    drop_input(c, consume(c, pl_buf_view(&c->input)));
    choose_reading(c);
}

/* --- sending --- */

/* False: the client is closed. */
static inline bool send_output(struct pl_client *c)
{
    int rc;

    if (c->link.closing)
        return false;
    rc = pl_link_flush(&c->link);
    if (rc != 0) {
        if (rc != PL_ECLOSED)
            pl_log(c->loop->options.logger, PL_LOG_WARN, "closed a connection", "%s", pl_error_sentence(rc));
        pl_client_cut(c);
    }
    return rc == 0;
}

void pl_client_send_early(struct pl_client *c)
{
    if (c != c->loop->consuming && send_output(c))
        check_memory(c);
}

void pl_client_flush(struct pl_client *c)
{
    c->dirty = false;
    if (!send_output(c))
        return;
    check_memory(c);
    if (c->blocked && !c->in_order && pl_client_has_room(c))
        pl_client_defer(c);
    notify(c);
    conclude(c);
    move_when_quiet(c);
}

static void drained(struct pl_link *link)
{
    struct pl_client *c = of_link(link);

    pl_client_heard(c);
    pl_client_mark_dirty(c);
}

/* --- ending --- */

static void ended(struct pl_link *link, int rc)
{
    struct pl_client *c = of_link(link);

    c->loop->touched = true;
    if (rc != 0)
        pl_client_cut(c);
    else
        pl_client_drain(c);
}

/* A client that speaks plain text is told so in its own protocol. Nothing that it sends is read as a request. */
static void tls_failed(struct pl_link *link, int rc, const struct pl_reason *why)
{
    static const struct pl_reason advice = { PL_WORDS_REQUIRES_TLS ": use --tls, or https://" };
    struct pl_client *c = of_link(link);

    pl_client_log_closing(c, pl_reason_text(why, rc));
    if (rc != PL_EINVALID) {
        pl_client_cut(c);
        return;
    }
    pl_link_use_tls(link, NULL);
    c->kind->refuse(pl_client_out(c), PL_ESYNTAX, &advice);
    pl_client_finish(c);
}

/* Bytes of the handshake do not count as heard, so a client gains no time by sending them slowly. */
static void limit_handshake(struct pl_client *c, uint64_t silent_ms)
{
    uint64_t stall_ms = c->loop->options.settings.stall_timeout_ms;

    if (silent_ms <= HANDSHAKE_MS && (stall_ms == 0 || silent_ms <= stall_ms))
        return;
    pl_client_log_closing(c, "it did not complete the TLS handshake in time");
    pl_client_cut(c);
}

/* An incomplete request is dropped: its rest will not be read. */
void pl_client_drain(struct pl_client *c)
{
    note_departure(c);
    c->ending = true;
    if (c->lingers_since_ms == 0)
        pl_link_read_stop(&c->link);
    notify(c);
    conclude(c);
}

/* The client's kernel holds megabytes, and acknowledges more only when a large part of them was read. */
static bool has_shown_life(struct pl_client *c)
{
    size_t before = c->unread_bytes;

    c->unread_bytes = c->shows_life ? pl_link_unread(&c->link) : 0;
    return c->unread_bytes > before;
}

/* A client that waits for a reply is silent too, so output counts only from the tick that first saw it unsent. */
static bool is_stalled(struct pl_client *c, uint64_t silent_ms)
{
    size_t unsent = pl_link_unsent(&c->link);
    bool reads;

    if (unsent > 0)
        unsent += pl_link_unacknowledged(&c->link);
    reads = has_shown_life(c) || unsent < c->unsent_bytes || (unsent > 0 && c->unsent_bytes == 0);
    c->unsent_bytes = unsent;
    if (reads)
        c->heard_ms = now_ms(c);
    return (c->kind->is_owed_more(c) || (unsent > 0 && !reads)) &&
           silent_ms > c->loop->options.settings.stall_timeout_ms;
}

/* A client such as nc closes its end, and still reads the replies. That looks the same as one that has exited. */
enum { HALF_CLOSED_MS = 5000 };

void pl_client_tick(struct pl_client *c, uint64_t now)
{
    const struct pl_loop_options *options = &c->loop->options;
    uint64_t silent_ms = now > c->heard_ms ? now - c->heard_ms : 0;
    bool busy = c->in_flight > 0 || c->blocked || pl_link_unsent(&c->link) > 0;

    if (c->link.closing)
        return;
    if (c->waiting_calls > 0 && !c->link.reading)
        (void)pl_client_has_left(c); /* a blocked client is not read, so its link does not notice the end */
    if (c->has_left && now > c->left_ms + HALF_CLOSED_MS)
        c->is_abandoned = true;
    if (c->lingers_since_ms != 0) {
        if (now > c->lingers_since_ms + LINGER_MS)
            pl_client_cut(c);
        return;
    }
    if (c->tls != NULL && !pl_tls_is_open(c->tls)) {
        limit_handshake(c, silent_ms);
    } else if (options->settings.stall_timeout_ms > 0 && is_stalled(c, silent_ms)) {
        pl_log(options->logger, PL_LOG_WARN, "closed a connection", "the client stalled for %llu ms",
               (unsigned long long)silent_ms);
        pl_client_cut(c);
    } else if (options->settings.idle_timeout_ms > 0 && !busy && !c->kind->is_never_idle &&
               silent_ms > options->settings.idle_timeout_ms) {
        pl_log(options->logger, PL_LOG_INFO, "closed a connection", "idle for %llu ms",
               (unsigned long long)silent_ms);
        pl_client_cut(c);
    } else if (c->kind->tick != NULL) {
        c->kind->tick(c, now); /* last, because it may queue a heartbeat, which is no sign of a stall */
    }
}
