/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_client.h"

#include "model/matched_words.h"
#include "protocol/line/line.h"
#include "protocol/line/line_reply.h"
#include "protocol/net/tls.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    TICK_MS = 100,
    PAUSE_MS_MIN = 50,
    PAUSE_MS_MAX = 1000,
    PROOF_DELAY_MS = 5000, /* after anybody's wrong secrets, a server delays its verdict by up to 4 s */
    PINGS_IN_SILENCE = 4,
    PATIENT_TIMEOUTS_MAX = 15, /* a reply that never comes must not hide behind others for good */
    PING_TAG = 0,
    TAG_DIGITS_MAX = 18,
    QUOTED_BYTES_MAX = 400,
};

#define NO_TAG UINT64_MAX

/* In the order in which a connection passes them. From CONNECTING on, `link` is open. */
enum phase { PAUSING, RESOLVING, CONNECTING, ASKING_NONCE, PROVING, GREETING, READY };

struct request {
    struct request *next;
    uint64_t tag, began_ms;
    uint32_t timeout_ms, repeats_left;
    bool is_write, is_patient, is_sent;
    pl_line_client_done_fn done;
    void *state;
    struct pl_buf reply;
    size_t len;
    char line[];
};

struct pl_line_client {
    struct pl_line_client_options options;
    uv_timer_t timer;
    uv_getaddrinfo_t lookup;
    uv_connect_t connect;
    struct pl_link link;
    struct pl_tls *tls;
    enum phase phase;
    bool is_held, is_closing;
    bool is_shut; /* see pl_line_client_shut() */

    uint32_t address;              /* the index of the one in use */
    unsigned replacements;         /* of the options, when this connection was accepted */
    uint32_t failures;             /* of addresses, in this round */
    struct addrinfo *found, *next; /* what it resolves to, and the next of these to try */
    uint64_t pause_ms, resume_ms, ready_ms, heard_ms, pinged_ms, ticked_ms;
    struct pl_reason failure; /* the last one */
    struct pl_reason refusal; /* the last one in this round from a server that answered, which says more */

    struct request *requests,
        **requests_end; /* oldest first. All are sent if it is READY, and otherwise none */
    uint32_t request_count;
    uint64_t last_tag;
    uint64_t busy_ms;     /* when a reply was last seen to arrive in pieces */
    uint64_t advanced_ms; /* when a request without a tag was last answered */
    struct pl_buf input;  /* an incomplete line */
    size_t reply_bytes;   /* of the incomplete replies */
};

static void ticked(uv_timer_t *timer);
static void connect_to_next(struct pl_line_client *c);
static void break_off(struct pl_line_client *c, const char *sentence);

static struct pl_line_client *of_link(struct pl_link *link)
{
    return pl_container_of(link, struct pl_line_client, link);
}

static uint64_t now_ms(const struct pl_line_client *c)
{
    return uv_now(c->options.loop);
}

static const struct pl_address *address_of(const struct pl_line_client *c)
{
    return &c->options.addresses->each[c->address];
}

static bool is_ready(const struct pl_line_client *c)
{
    return c->phase == READY && !c->link.closing;
}

static void tick_soon(struct pl_line_client *c)
{
    uv_timer_start(&c->timer, ticked, 0, TICK_MS);
}

int pl_line_client_open(const struct pl_line_client_options *options, struct pl_line_client **out)
{
    struct pl_line_client *c = calloc(1, sizeof *c);

    if (c == NULL)
        return PL_ENOMEM;
    c->options = *options;
    c->address = options->first_address;
    c->requests_end = &c->requests;
    uv_timer_init(options->loop, &c->timer);
    tick_soon(c);
    *out = c;
    return 0;
}

/* --- requests --- */

static void write_request(struct pl_line_client *c, struct request *request)
{
    struct pl_buf *out = pl_link_out(&c->link);
    struct pl_bytes line = pl_bytes(request->line, request->len);

    request->is_sent = true;
    if (request->tag != NO_TAG)
        pl_buf_append_format(out, "#%" PRIu64 " ", request->tag);
    pl_buf_append_bytes(out, line);
    pl_buf_append_byte(out, '\n');
}

int pl_line_client_send(struct pl_line_client *c, struct pl_bytes line, uint32_t timeout_ms,
                        pl_line_client_done_fn done, void *state)
{
    return pl_line_client_send_as(c, line, 0, timeout_ms, done, state);
}

int pl_line_client_send_as(struct pl_line_client *c, struct pl_bytes line, unsigned flags,
                           uint32_t timeout_ms, pl_line_client_done_fn done, void *state)
{
    struct request *request;

    if (c->is_closing)
        return PL_ECLOSED;
    if (c->request_count == c->options.requests_max)
        return PL_EOVERLOAD;
    request = malloc(sizeof *request + line.len);
    if (request == NULL)
        return PL_ENOMEM;
    *request = (struct request){ .tag = (flags & PL_LINE_CLIENT_IN_ORDER) != 0 ? NO_TAG : ++c->last_tag,
                                 .is_write = (flags & PL_LINE_CLIENT_WRITE) != 0,
                                 .is_patient = (flags & PL_LINE_CLIENT_PATIENT) != 0,
                                 .began_ms = now_ms(c),
                                 .timeout_ms = timeout_ms,
                                 .done = done,
                                 .state = state,
                                 .len = line.len };
    if ((flags & PL_LINE_CLIENT_REPEATABLE) != 0)
        request->repeats_left = c->options.addresses->count - 1;
    memcpy(request->line, line.data, line.len);
    *c->requests_end = request;
    c->requests_end = &request->next;
    c->request_count++;
    if (is_ready(c)) {
        write_request(c, request);
        tick_soon(c);
    }
    return 0;
}

static void finish(struct pl_line_client *c, struct request **at, int rc, const struct pl_reason *why)
{
    struct request *request = *at;

    *at = request->next;
    if (*at == NULL)
        c->requests_end = at;
    c->request_count--;
    c->reply_bytes -= request->reply.len;
    if (rc != 0 && request->is_write && request->is_sent)
        rc = PL_EUNSURE;
    request->done(request->state, rc, why, rc == 0 ? pl_buf_view(&request->reply) : pl_str(""));
    pl_buf_deinit(&request->reply);
    free(request);
}

/* Requests that the callbacks make wait for the next connection. */
static void fail_requests(struct pl_line_client *c, const struct pl_reason *why)
{
    for (uint32_t left = c->request_count; left > 0 && c->requests != NULL; left--)
        finish(c, &c->requests, PL_ECLOSED, why);
}

/* After a connection has ended: the requests that may be repeated wait for the next one, and the others fail. */
static void fail_unrepeatable(struct pl_line_client *c, const struct pl_reason *why)
{
    struct request **at = &c->requests;

    for (uint32_t left = c->request_count; left > 0 && *at != NULL; left--) {
        struct request *request = *at;

        if (request->repeats_left == 0) {
            finish(c, at, PL_ECLOSED, why);
            continue;
        }
        request->repeats_left--;
        request->is_sent = false;
        c->reply_bytes -= request->reply.len;
        pl_buf_clear(&request->reply);
        at = &request->next;
    }
}

static bool is_overdue(const struct pl_line_client *c, const struct request *request)
{
    bool is_patient = request->is_patient &&
                      now_ms(c) - request->began_ms < (uint64_t)request->timeout_ms * PATIENT_TIMEOUTS_MAX;
    uint64_t since_ms = request->tag == NO_TAG ? c->advanced_ms : is_patient ? c->busy_ms : 0;

    return now_ms(c) >= (since_ms > request->began_ms ? since_ms : request->began_ms) + request->timeout_ms;
}

static void fail_overdue(struct pl_line_client *c)
{
    static const struct pl_reason late = { "there was no reply in time" };

    for (struct request **at = &c->requests; *at != NULL;) {
        if (!is_overdue(c, *at)) {
            at = &(*at)->next;
            continue;
        }
        if ((*at)->tag == NO_TAG && (*at)->is_sent) /* its reply would be taken for that of the next one */
            break_off(c, late.text);
        finish(c, at, PL_ECLOSED, c->phase == READY || c->failure.text[0] == '\0' ? &late : &c->failure);
    }
}

/* --- failing --- */

static void note_failure(struct pl_line_client *c, const char *sentence)
{
    char address[PL_ADDRESS_TEXT_MAX];

    pl_address_format(address_of(c), address);
    pl_reason_set(&c->failure, 0, "%s: %s", address, sentence);
}

/* link_closed() goes on. */
static void break_off(struct pl_line_client *c, const char *sentence)
{
    if (!c->link.closing)
        note_failure(c, sentence);
    pl_link_close(&c->link);
}

static void refuse(struct pl_line_client *c, const char *sentence)
{
    break_off(c, sentence);
    c->refusal = c->failure;
}

/* A server that drops each connection at once must not be dialled in a tight loop. */
static void end_round(struct pl_line_client *c, bool was_ready)
{
    if (!was_ready && c->refusal.text[0] != '\0') {
        c->failure = c->refusal;
        c->pause_ms = PAUSE_MS_MAX; /* each wrong proof delays the other clients from this address */
    }
    if (c->pause_ms == 0 || (was_ready && now_ms(c) - c->ready_ms > PAUSE_MS_MAX))
        c->pause_ms = PAUSE_MS_MIN;
    else
        c->pause_ms = 2 * c->pause_ms < PAUSE_MS_MAX ? 2 * c->pause_ms : PAUSE_MS_MAX;
    c->resume_ms = now_ms(c) + c->pause_ms;
    c->failures = 0;
    c->refusal.text[0] = '\0';
    if (was_ready)
        fail_unrepeatable(c, &c->failure);
    else
        fail_requests(c, &c->failure);
}

static void leave_address(struct pl_line_client *c)
{
    bool was_ready = c->phase == READY;

    if (c->options.left != NULL)
        c->options.left(c->options.state, address_of(c));
    uv_freeaddrinfo(c->found);
    c->found = c->next = NULL;
    c->phase = PAUSING;
    c->address = (c->address + 1) % c->options.addresses->count;
    if (!c->is_closing && (was_ready || ++c->failures == c->options.addresses->count))
        end_round(c, was_ready);
    tick_soon(c);
}

static void link_closed(struct pl_link *link)
{
    struct pl_line_client *c = of_link(link);

    pl_tls_free(c->tls);
    c->tls = NULL;
    pl_buf_deinit(&c->input);
    if (c->phase == CONNECTING && !c->is_closing)
        connect_to_next(c);
    else
        leave_address(c);
}

static void ended(struct pl_link *link, int rc)
{
    break_off(of_link(link), rc == 0 ? "the server closed the connection" : "the connection broke");
}

static void tls_failed(struct pl_link *link, int rc, const struct pl_reason *why)
{
    refuse(of_link(link), pl_reason_text(why, rc));
}

static void flush(struct pl_link *link)
{
    int rc = pl_link_flush(link);

    if (rc != 0)
        break_off(of_link(link), rc == PL_ENOMEM ? pl_error_sentence(rc) : "the connection broke");
}

/* --- from the first byte to READY --- */

static void become_ready(struct pl_line_client *c)
{
    c->phase = READY;
    c->ready_ms = c->heard_ms = now_ms(c);
    for (struct request *request = c->requests; request != NULL; request = request->next)
        write_request(c, request);
    pl_line_client_hold(c, c->is_held);
}

/* The reply shows that the other side is a server which serves this client. */
static void greet(struct pl_line_client *c)
{
    c->phase = GREETING;
    pl_buf_append_bytes(pl_link_out(&c->link), pl_str(c->options.accepts != NULL ? "HELLO 1\n" : "PING\n"));
}

static int quote(struct pl_bytes line, const char *what, struct pl_reason *why)
{
    char text[QUOTED_BYTES_MAX + 1] = "";

    if (pl_bytes_has_prefix(line, pl_str("HTTP/")))
        return pl_reason_set(why, PL_ECLOSED, "this is an HTTP port, not that of the line protocol");
    if (line.len >= 2 && line.data[line.len - 2] == '\r')
        line.len--;
    for (size_t i = 0; i + 1 < line.len && i < QUOTED_BYTES_MAX; i++)
        text[i] = line.data[i] >= ' ' && line.data[i] <= '~' ? line.data[i] : '?';
    return pl_reason_set(why, PL_ECLOSED, "%s: %s", what, text);
}

/* The value of a member of an OK's JSON, which needs no escapes. Empty: there is none. `head` ends with the opening quote. */
static struct pl_bytes text_after(const struct pl_reply_line *reply, const char *head)
{
    const char *end = reply->text.data + reply->text.len;
    const char *start = memmem(reply->text.data, reply->text.len, head, strlen(head));

    if (reply->kind != PL_REPLY_OK || start == NULL)
        return pl_str("");
    start += strlen(head);
    end = memchr(start, '"', (size_t)(end - start));
    return end == NULL ? pl_str("") : pl_bytes(start, (size_t)(end - start));
}

static int hear_greeting(struct pl_line_client *c, struct pl_bytes line, struct pl_reason *why)
{
    struct pl_reply_line reply = pl_reply_line_read(line);
    struct pl_bytes id = text_after(&reply, "\"database\":\"");

    if (reply.kind != PL_REPLY_OK)
        return quote(line, "it answers", why);
    if (c->options.accepts != NULL && id.len > 0 &&
        !c->options.accepts(c->options.state, address_of(c), id, text_after(&reply, "\"instance\":\""), why))
        return PL_ECLOSED;
    if (c->options.replacements != NULL)
        c->replacements = *c->options.replacements;
    become_ready(c);
    return 0;
}

static int hear_nonce(struct pl_line_client *c, struct pl_bytes line, struct pl_reason *why)
{
    struct pl_reply_line reply = pl_reply_line_read(line);
    struct pl_bytes nonce = text_after(&reply, "{\"nonce\":\"");
    struct pl_buf *out = pl_link_out(&c->link);
    int rc;

    if (pl_reply_line_has_code(&reply, PL_EINVALID) &&
        pl_bytes_has_prefix(reply.message, pl_str(PL_WORDS_NO_AUTH))) {
        greet(c);
        return 0;
    }
    if (nonce.len == 0)
        return quote(line, "it answers AUTH with", why);
    c->phase = PROVING;
    if (c->options.proof_names_user)
        pl_buf_append_bytes(out, pl_str("AUTH "));
    else
        pl_buf_append_format(out, "AUTH %s ", c->options.user);
    rc = c->options.prove(c->options.state, nonce, out, why);
    pl_buf_append_byte(out, '\n');
    return rc;
}

/* --- replies --- */

/* False: the line has none. */
static bool take_tag(struct pl_bytes *line, uint64_t *tag)
{
    size_t at = 1;

    for (*tag = 0; at <= TAG_DIGITS_MAX && at < line->len && line->data[at] >= '0' && line->data[at] <= '9';
         at++)
        *tag = *tag * 10 + (uint64_t)(line->data[at] - '0');
    if (line->data[0] != '#' || at == 1 || at == line->len || line->data[at] != ' ')
        return false;
    *line = pl_bytes(line->data + at + 1, line->len - at - 1);
    return true;
}

/* The reply to a PING, or to a request that was given up, is dropped. */
static int hear_reply(struct pl_line_client *c, struct pl_bytes line, struct pl_reason *why)
{
    struct request **at = &c->requests;
    uint64_t tag;

    if (!take_tag(&line, &tag))
        tag = NO_TAG;
    while (*at != NULL && (*at)->tag != tag)
        at = &(*at)->next;
    if (*at == NULL)
        return tag == NO_TAG ? quote(line, "it sends a line that answers no request", why) : 0;
    pl_buf_append_bytes(&(*at)->reply, line);
    if (pl_buf_status(&(*at)->reply) != 0)
        return PL_ENOMEM;
    c->reply_bytes += line.len;
    if (tag == NO_TAG)
        c->advanced_ms = now_ms(c);
    if (pl_reply_line_read(line).kind != PL_REPLY_ROW)
        finish(c, at, 0, NULL);
    return 0;
}

/* `line` ends with its line feed. */
static int hear_line(struct pl_line_client *c, struct pl_bytes line, struct pl_reason *why)
{
    switch (c->phase) {
    case ASKING_NONCE:
        return hear_nonce(c, line, why);
    case PROVING:
        if (pl_reply_line_read(line).kind != PL_REPLY_OK)
            return pl_reason_set(why, PL_EAUTH, "it refuses the access key %s", c->options.user);
        greet(c);
        return 0;
    case GREETING:
        return hear_greeting(c, line, why);
    default:
        return hear_reply(c, line, why);
    }
}

/* `piece` is a line, or a part of one. */
static int hear_piece(struct pl_line_client *c, struct pl_bytes piece, struct pl_reason *why)
{
    bool is_end = piece.data[piece.len - 1] == '\n';
    int rc;

    if (c->reply_bytes + c->input.len + piece.len > c->options.reply_bytes_max)
        return pl_reason_set(why, PL_ELIMIT, "it sends a reply of more than %zu bytes",
                             c->options.reply_bytes_max);
    if (is_end && c->input.len == 0)
        return hear_line(c, piece, why);
    c->busy_ms = now_ms(c);
    pl_buf_append_bytes(&c->input, piece);
    rc = pl_buf_status(&c->input);
    if (rc != 0 || !is_end)
        return rc;
    rc = hear_line(c, pl_buf_view(&c->input), why);
    pl_buf_clear(&c->input);
    return rc;
}

static void received(struct pl_link *link, struct pl_bytes bytes)
{
    struct pl_line_client *c = of_link(link);
    struct pl_reason why;
    int rc = 0;

    why.text[0] = '\0';
    if (c->options.witness_bit != 0)
        atomic_fetch_and(c->options.silent, ~c->options.witness_bit);
    if (c->phase == READY)
        c->heard_ms = now_ms(c);
    while (rc == 0 && bytes.len > 0 && !c->is_closing && !link->closing) {
        const char *end = memchr(bytes.data, '\n', bytes.len);
        size_t len = end == NULL ? bytes.len : (size_t)(end + 1 - bytes.data);

        rc = hear_piece(c, pl_bytes(bytes.data, len), &why);
        bytes = pl_bytes(bytes.data + len, bytes.len - len);
    }
    if (rc != 0)
        refuse(c, pl_reason_text(&why, rc));
    else
        flush(link);
}

void pl_line_client_hold(struct pl_line_client *c, bool is_held)
{
    if (c->is_held && c->phase == READY)
        c->heard_ms = now_ms(c);
    c->is_held = is_held;
    if (is_ready(c) && is_held)
        pl_link_read_stop(&c->link);
    else if (is_ready(c) && pl_link_read_start(&c->link) != 0)
        break_off(c, "the connection broke");
}

/* --- connecting --- */

static const struct pl_link_events link_events = {
    .received = received, .ended = ended, .drained = flush, .closed = link_closed, .tls_failed = tls_failed
};

static void connected(uv_connect_t *connect, int status)
{
    struct pl_line_client *c = pl_container_of(connect, struct pl_line_client, connect);
    int rc = 0;

    if (status != 0 || c->link.closing) {
        break_off(c, uv_strerror(status));
        return;
    }
    c->phase = ASKING_NONCE;
    if (c->options.tls != NULL)
        rc = pl_tls_new_client(c->options.tls, address_of(c)->host, &c->link.encrypted, &c->tls);
    pl_link_use_tls(&c->link, c->tls);
    if (c->options.user != NULL)
        pl_buf_append_format(pl_link_out(&c->link), "AUTH %s\n", c->options.user);
    else
        greet(c);
    if (rc == 0)
        rc = pl_link_read_start(&c->link);
    if (rc == 0)
        flush(&c->link);
    else
        break_off(c, pl_error_sentence(rc));
}

static void connect_to_next(struct pl_line_client *c)
{
    const struct addrinfo *to;
    int fd = -1, rc;

    while (fd < 0 && (to = c->next) != NULL) {
        c->next = to->ai_next;
        fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
            note_failure(c, strerror(errno));
    }
    if (fd < 0) {
        leave_address(c);
        return;
    }
    c->phase = CONNECTING;
    c->heard_ms = now_ms(c);
    rc = pl_link_open(&c->link, c->options.loop, fd, c->options.scratch, &link_events);
    if (rc != 0) {
        note_failure(c, pl_error_sentence(rc));
        close(fd);
        return;
    }
    rc = uv_tcp_connect(&c->connect, &c->link.tcp, to->ai_addr, connected);
    if (rc != 0)
        break_off(c, uv_strerror(rc));
}

static void resolved(uv_getaddrinfo_t *lookup, int status, struct addrinfo *found)
{
    struct pl_line_client *c = pl_container_of(lookup, struct pl_line_client, lookup);

    if (status != 0)
        note_failure(c, uv_strerror(status));
    c->found = found;
    c->next = c->is_closing ? NULL : found;
    connect_to_next(c);
}

static bool should_avoid_address(const struct pl_line_client *c)
{
    unsigned silent = c->options.silent == NULL || c->options.witness_bit != 0 ? 0 : *c->options.silent;

    return (silent >> c->address & 1) != 0 && silent != (1U << c->options.addresses->count) - 1;
}

/* Each attempt resolves the name again, because a server may have moved. */
static void resolve(struct pl_line_client *c)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
    char port[8];
    int rc;

    while (should_avoid_address(c))
        c->address = (c->address + 1) % c->options.addresses->count;
    snprintf(port, sizeof port, "%u", address_of(c)->port);
    c->phase = RESOLVING;
    rc = uv_getaddrinfo(c->options.loop, &c->lookup, resolved, address_of(c)->host, port, &hints);
    if (rc != 0)
        resolved(&c->lookup, rc, NULL);
}

/* --- time --- */

static void watch_silence(struct pl_line_client *c)
{
    uint64_t silent_ms = now_ms(c) - c->heard_ms, ping_ms = c->options.silence_ms / PINGS_IN_SILENCE;
    bool is_patient = c->phase == READY && c->requests != NULL && silent_ms <= c->options.patience_ms;

    if (c->phase == READY && c->is_held)
        return;
    if (c->phase == READY && c->options.replacements != NULL && *c->options.replacements != c->replacements) {
        break_off(c, "its database was replaced");
    } else if (should_avoid_address(c)) {
        break_off(c, "it does not answer");
    } else if (c->phase == PROVING) {
        if (silent_ms > c->options.silence_ms + PROOF_DELAY_MS)
            break_off(c, "it does not answer the proof of the access key");
    } else if (silent_ms > c->options.silence_ms && !is_patient) {
        if (c->options.witness_bit != 0)
            atomic_fetch_or(c->options.silent, c->options.witness_bit);
        break_off(c, "it does not answer");
    } else if (c->phase == READY && !c->is_shut && silent_ms >= ping_ms &&
               now_ms(c) - c->pinged_ms >= ping_ms) {
        c->pinged_ms = now_ms(c);
        pl_buf_append_format(pl_link_out(&c->link), "#%d PING\n", PING_TAG);
    }
}

static void timer_closed(uv_handle_t *timer)
{
    struct pl_line_client *c = pl_container_of((uv_timer_t *)timer, struct pl_line_client, timer);
    struct pl_line_client_options options = c->options;

    free(c);
    options.closed(options.state);
}

static void go_on_closing(struct pl_line_client *c)
{
    static const struct pl_reason closing = { "the link was closed" };

    fail_requests(c, &closing);
    if (c->phase == PAUSING)
        uv_close((uv_handle_t *)&c->timer, timer_closed);
    else if (c->phase == RESOLVING)
        uv_cancel((uv_req_t *)&c->lookup);
    else
        pl_link_close(&c->link);
}

static void ticked(uv_timer_t *timer)
{
    struct pl_line_client *c = pl_container_of(timer, struct pl_line_client, timer);

    if (c->options.witness_bit != 0 && now_ms(c) - c->ticked_ms > c->options.silence_ms / 2)
        c->heard_ms = now_ms(c); /* this process was paused, which says nothing about the server */
    c->ticked_ms = now_ms(c);
    fail_overdue(c);
    if (c->is_closing) {
        go_on_closing(c);
    } else if (c->phase == PAUSING && now_ms(c) >= c->resume_ms) {
        resolve(c);
    } else if (c->phase >= CONNECTING) {
        watch_silence(c);
        if (c->phase > CONNECTING)
            flush(&c->link);
    }
}

uint32_t pl_line_client_address(const struct pl_line_client *c)
{
    return c->address;
}

void pl_line_client_move_on(struct pl_line_client *c)
{
    if (is_ready(c) && c->options.addresses->count > 1)
        break_off(c, "it answers only with errors");
}

bool pl_line_client_shut(struct pl_line_client *c, uint32_t timeout_ms)
{
    if (is_ready(c))
        flush(&c->link);
    if (!is_ready(c) || pl_link_unsent(&c->link) > 0)
        return false;
    for (struct request *request = c->requests; request != NULL; request = request->next) {
        request->began_ms = now_ms(c);
        request->timeout_ms = timeout_ms;
    }
    c->is_shut = true;
    pl_link_shut(&c->link);
    return true;
}

void pl_line_client_close(struct pl_line_client *c)
{
    c->is_closing = true;
    tick_soon(c);
}
