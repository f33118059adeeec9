/* SPDX-License-Identifier: MIT */
#include "protocol/peer/peer_link.h"

#include "protocol/peer/handshaker.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* A connection whose other end has disappeared is noticed by the kernel too, even where nobody looks at `heard_ms`. */
enum { KEEPALIVE_S = 15 };

static void received(struct pl_link *link, struct pl_bytes bytes);
static void ended(struct pl_link *link, int rc);
static void drained(struct pl_link *link);
static void closed(struct pl_link *link);
static void connected(uv_connect_t *request, int status);
static int begin_step(struct pl_peer_link *p, struct pl_bytes wire);

static const struct pl_link_events link_events = {
    .received = received,
    .ended = ended,
    .drained = drained,
    .closed = closed,
};

static struct pl_peer_link *of_link(struct pl_link *link)
{
    return pl_container_of(link, struct pl_peer_link, link);
}

static void end(struct pl_peer_link *p, const struct pl_reason *why)
{
    if (p->link.closing)
        return;
    /* What was gathered last tells the other side why, if it can still be told. */
    (void)pl_link_flush(&p->link);
    pl_link_close(&p->link);
    p->options.events->ended(p, why);
}

static void fail(struct pl_peer_link *p, int rc, struct pl_reason *why)
{
    if (why->text[0] == '\0')
        pl_reason_set(why, rc, "%s", rc == PL_ECLOSED ? "it closed the connection" : pl_error_sentence(rc));
    end(p, why);
}

/* --- beginning --- */

static int take_socket(struct pl_peer_link *p, const struct pl_peer_link_options *options, int fd)
{
    int rc;

    *p = (struct pl_peer_link){ .options = *options, .reader.payload_max = PL_FRAME_PAYLOAD_MAX };
    p->heard_ms = uv_now(options->loop);
    rc = pl_link_open(&p->link, options->loop, fd, &options->scratch->wire, &link_events);
    if (rc != 0) {
        close(fd);
        return rc;
    }
    uv_tcp_keepalive(&p->link.tcp, 1, KEEPALIVE_S);
    return 0;
}

/* The side that dials greets at once; what is sent by a link without TLS needs no proof. */
static int begin(struct pl_peer_link *p)
{
    int rc = 0;

    if (p->options.keys != NULL && p->options.handshaker != NULL && p->dials)
        return begin_step(p, pl_bytes(NULL, 0));
    if (p->options.keys != NULL)
        rc = pl_tls_new(p->options.keys, p->dials, pl_link_out(&p->link), &p->tls);
    if (rc == 0)
        rc = pl_link_flush(&p->link);
    if (rc == 0)
        rc = pl_link_read_start(&p->link);
    if (rc == 0 && p->tls == NULL) {
        p->open = true;
        p->options.events->opened(p);
    }
    return rc;
}

int pl_peer_link_accept(struct pl_peer_link *p, const struct pl_peer_link_options *options, int fd)
{
    int rc = take_socket(p, options, fd);

    if (rc == 0)
        rc = begin(p);
    if (rc != 0)
        pl_link_close(&p->link);
    return rc;
}

int pl_peer_link_dial(struct pl_peer_link *p, const struct pl_peer_link_options *options,
                      const struct sockaddr *to)
{
    int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int no_socket = fd < 0 ? errno : 0;
    int rc = take_socket(p, options, fd); /* also without one, so that `closed` is called */

    p->dials = true;
    if (rc == 0)
        p->dial_errno = -uv_tcp_connect(&p->connect, &p->link.tcp, to, connected);
    else
        p->dial_errno = no_socket != 0 ? no_socket : EIO;
    if (p->dial_errno == 0)
        return 0;
    pl_link_close(&p->link);
    return pl_error_from_errno(p->dial_errno);
}

static void connected(uv_connect_t *request, int status)
{
    struct pl_peer_link *p = pl_container_of(request, struct pl_peer_link, connect);
    struct pl_reason why = { { 0 } };
    int rc;

    if (p->link.closing)
        return;
    if (status != 0) {
        pl_reason_set(&why, 0, "%s", strerror(-status));
        end(p, &why);
        return;
    }
    rc = begin(p);
    if (rc != 0)
        fail(p, rc, &why);
}

/* --- receiving --- */

static bool may_read(const struct pl_peer_link *p)
{
    return !p->held && !p->link.closing;
}

static void keep(struct pl_peer_link *p, struct pl_buf *to, struct pl_bytes rest)
{
    struct pl_reason why = { { 0 } };

    if (p->link.closing)
        return;
    pl_buf_append_bytes(to, rest);
    if (pl_buf_status(to) != 0)
        fail(p, PL_ENOMEM, &why);
}

/* Ports are easily mixed up. */
static void say_it_is_no_node(const struct pl_peer_link *p, struct pl_reason *why)
{
    struct pl_reason said = *why;

    pl_reason_set(why, 0,
                  p->dials ? "no node answers there (%s): nodes are reached at the address of their --peer"
                           : "it is no node (%s): this is the port of --peer, and clients have others",
                  said.text);
}

static void take_frames(struct pl_peer_link *p, struct pl_bytes plain)
{
    struct pl_reason why = { { 0 } };
    struct pl_frame frame;
    int rc = 1;

    while (may_read(p) && (rc = pl_frame_take(&p->reader, &plain, &frame, &why)) == 1) {
        p->framed = true;
        p->options.events->received(p, &frame);
    }
    if (rc == PL_ESYNTAX && !p->framed)
        say_it_is_no_node(p, &why);
    if (rc < 0)
        fail(p, rc, &why);
    else
        keep(p, &p->plain, plain);
}

/* Both sides are proven, or the handshake goes on: then there is something to send. */
static bool go_on_greeting(struct pl_peer_link *p)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_link_flush(&p->link);

    if (rc != 0) {
        fail(p, rc, &why);
        return false;
    }
    if (pl_tls_is_open(p->tls)) {
        p->open = true;
        p->options.events->opened(p);
    }
    return true;
}

static void decrypt(struct pl_peer_link *p, struct pl_bytes wire)
{
    struct pl_peer_scratch *scratch = p->options.scratch;
    struct pl_reason why = { { 0 } };
    size_t len = 1;

    while (may_read(p) && len > 0) {
        int rc = pl_tls_read(p->tls, &wire, scratch->plain, sizeof scratch->plain, &len, &why);

        if (rc != 0) {
            fail(p, rc, &why);
            return;
        }
        if (!p->open && !go_on_greeting(p))
            return;
        take_frames(p, pl_bytes(scratch->plain, len));
    }
    keep(p, &p->wire, wire);
}

static const char one_has_no_secret[] =
    "it has a cluster secret, and this node has none: start both with the same file";

/* How TLS begins: with a greeting, or with an alert. A HELLO is shorter than the frames that these would be. */
static bool is_tls(struct pl_bytes bytes)
{
    return pl_bytes_has_prefix(bytes, pl_bytes("\x16\x03\x01", 3)) ||
           pl_bytes_has_prefix(bytes, pl_bytes("\x15\x03\x01", 3)) ||
           pl_bytes_has_prefix(bytes, pl_bytes("\x15\x03\x03", 3));
}

static void received(struct pl_link *link, struct pl_bytes bytes)
{
    struct pl_peer_link *p = of_link(link);
    struct pl_reason why = { { 0 } };
    bool first = !p->greeted;

    p->heard_ms = uv_now(p->options.loop);
    p->greeted = true;
    if (p->step != NULL) {
        keep(p, &p->wire, bytes);
    } else if (p->tls != NULL && !p->open && p->options.handshaker != NULL) {
        if (begin_step(p, bytes) != 0)
            fail(p, PL_ENOMEM, &why);
    } else if (p->tls != NULL) {
        decrypt(p, bytes);
    } else if (first && is_tls(bytes)) {
        pl_reason_set(&why, 0, "%s", one_has_no_secret);
        end(p, &why);
    } else {
        take_frames(p, bytes);
    }
}

void pl_peer_link_hold(struct pl_peer_link *p)
{
    p->held = true;
    pl_link_read_stop(&p->link);
}

static struct pl_buf take_buf(struct pl_buf *from)
{
    struct pl_buf taken = *from;

    *from = (struct pl_buf){ 0 };
    return taken;
}

/* What waits is read first: the frames, then what was not decrypted yet. It may hold the link again. */
void pl_peer_link_go_on(struct pl_peer_link *p)
{
    struct pl_reason why = { { 0 } };
    struct pl_buf plain = take_buf(&p->plain), wire;

    p->held = false;
    take_frames(p, pl_buf_view(&plain));
    pl_buf_deinit(&plain);
    if (may_read(p) && p->tls != NULL) {
        wire = take_buf(&p->wire);
        decrypt(p, pl_buf_view(&wire));
        pl_buf_deinit(&wire);
    }
    if (may_read(p) && pl_link_read_start(&p->link) != 0)
        fail(p, PL_EIO, &why);
}

/* --- a step of the handshake, on the handshaker's thread --- */

struct pl_handshake_step {
    struct pl_handshake_job job;
    struct pl_peer_link *link;
    atomic_bool is_link_closed; /* the link's owner is told when the step has ended */
    struct pl_tls_keys *keys;
    struct pl_tls *tls; /* NULL: the step makes it, for the side that dials */
    struct pl_buf in, out;
    struct pl_bytes unread; /* the end of `in` */
    char plain;             /* the first byte after the handshake, if `plain_len` is 1 */
    size_t plain_len;
    int rc;
    struct pl_reason why;
};

static void run_step(struct pl_handshake_job *job)
{
    struct pl_handshake_step *step = pl_container_of(job, struct pl_handshake_step, job);

    if (atomic_load(&step->is_link_closed))
        return;
    if (step->tls == NULL) {
        step->rc = pl_tls_new(step->keys, true, &step->out, &step->tls);
        return;
    }
    pl_tls_move(step->tls, &step->out);
    step->rc = pl_tls_read(step->tls, &step->unread, &step->plain, 1, &step->plain_len, &step->why);
}

/* What the step has left unread goes before what has come since. */
static void go_on_after(struct pl_peer_link *p, struct pl_handshake_step *step)
{
    struct pl_buf later = take_buf(&p->wire);

    pl_buf_append_bytes(pl_link_out(&p->link), pl_buf_view(&step->out));
    if (step->rc != 0) {
        fail(p, step->rc, &step->why);
    } else if (go_on_greeting(p)) {
        keep(p, &p->plain, pl_bytes(&step->plain, step->plain_len));
        keep(p, &p->wire, step->unread);
        keep(p, &p->wire, pl_buf_view(&later));
        if (may_read(p))
            pl_peer_link_go_on(p);
    }
    pl_buf_deinit(&later);
}

static void end_step(struct pl_handshake_job *job)
{
    struct pl_handshake_step *step = pl_container_of(job, struct pl_handshake_step, job);
    struct pl_peer_link *p = step->link;

    p->step = NULL;
    p->tls = step->tls;
    if (atomic_load(&step->is_link_closed)) {
        closed(&p->link);
    } else if (!p->link.closing) {
        if (p->tls != NULL)
            pl_tls_move(p->tls, pl_link_out(&p->link));
        go_on_after(p, step);
    }
    pl_buf_deinit(&step->in);
    pl_buf_deinit(&step->out);
    free(step);
}

static int begin_step(struct pl_peer_link *p, struct pl_bytes wire)
{
    struct pl_handshake_step *step = malloc(sizeof *step);

    if (step == NULL)
        return PL_ENOMEM;
    *step = (struct pl_handshake_step){
        .job = { .run = run_step, .done = end_step }, .link = p, .keys = p->options.keys, .tls = p->tls
    };
    pl_buf_append_bytes(&step->in, wire);
    if (pl_buf_status(&step->in) != 0) {
        pl_buf_deinit(&step->in);
        free(step);
        return PL_ENOMEM;
    }
    step->unread = pl_buf_view(&step->in);
    p->step = step;
    p->tls = NULL;
    pl_link_read_stop(&p->link);
    pl_handshaker_add(p->options.handshaker, &step->job);
    return 0;
}

/* --- sending --- */

void pl_peer_link_send(struct pl_peer_link *p, struct pl_bytes frames)
{
    PL_ASSERT(p->open);
    if (p->link.closing)
        return;
    if (p->tls == NULL)
        pl_link_append(&p->link, frames);
    else if (pl_tls_write(p->tls, frames) != 0)
        pl_link_out(&p->link)->failed = true; /* a part of it may be there: the next flush tells */
}

int pl_peer_link_flush(struct pl_peer_link *p)
{
    return pl_link_flush(&p->link);
}

enum { KEPT_BYTES_MAX = 256 * 1024 };

void pl_peer_link_pair(struct pl_peer_link *a, struct pl_peer_link *b)
{
    a->twin = b;
    b->twin = a;
}

int pl_peer_link_flush_frames(struct pl_peer_link *p, struct pl_buf *frames)
{
    if (frames->len == 0)
        return 0;
    if (p->twin == NULL)
        pl_peer_link_send(p, pl_buf_view(frames));
    else if (!p->link.closing)
        received(&p->twin->link, pl_buf_view(frames));
    if (frames->capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(frames);
    pl_buf_clear(frames);
    return pl_link_flush(&p->link);
}

size_t pl_peer_link_unsent(const struct pl_peer_link *p)
{
    return pl_link_unsent(&p->link);
}

/* More may have been gathered while the kernel had no room. */
static void drained(struct pl_link *link)
{
    struct pl_peer_link *p = of_link(link);
    struct pl_reason why = { { 0 } };
    int rc = pl_link_flush(link);

    if (rc != 0)
        fail(p, rc, &why);
    else if (p->options.events->drained != NULL)
        p->options.events->drained(p);
}

/* --- moving to another loop --- */

void pl_peer_link_detach(struct pl_peer_link *p)
{
    int fd = p->link.closing || pl_link_unsent(&p->link) > 0 ? -1 : pl_link_duplicate(&p->link);

    p->detached_fd = fd > 0 ? fd : 0;
    pl_link_close(&p->link);
}

bool pl_peer_link_take_socket(struct pl_peer_link *p, struct pl_peer_socket *out)
{
    *out = (struct pl_peer_socket){ .fd = p->detached_fd, .tls = p->tls };
    return p->detached_fd != 0;
}

int pl_peer_link_adopt(struct pl_peer_link *p, const struct pl_peer_link_options *options,
                       struct pl_peer_socket socket)
{
    int rc = take_socket(p, options, socket.fd);

    p->open = p->greeted = p->framed = true;
    p->tls = socket.tls;
    if (p->tls != NULL)
        pl_tls_move(p->tls, pl_link_out(&p->link));
    if (rc == 0)
        rc = pl_link_read_start(&p->link);
    if (rc != 0)
        pl_link_close(&p->link);
    return rc;
}

void pl_peer_socket_close(struct pl_peer_socket socket)
{
    pl_link_drop_duplicate(socket.fd);
    pl_tls_free(socket.tls);
}

/* --- ending --- */

static void ended(struct pl_link *link, int rc)
{
    struct pl_peer_link *p = of_link(link);
    struct pl_reason why = { { 0 } };

    p->hung_up = pl_frame_end(&p->reader, NULL) == 0;
    if (rc == 0 && !p->open)
        pl_reason_set(&why, 0,
                      "it closed the connection before it had proven that it has the cluster's secret: "
                      "both need the same file");
    else if (p->tls == NULL && !p->greeted)
        pl_reason_set(
            &why, 0,
            "it closed the connection without a word: has it a cluster secret, which this node lacks? "
            "Then start both with the same file");
    else if (rc == 0)
        (void)pl_frame_end(&p->reader, &why);
    fail(p, rc == 0 ? PL_ECLOSED : rc, &why);
}

static void closed(struct pl_link *link)
{
    struct pl_peer_link *p = of_link(link);

    if (p->step != NULL) {
        atomic_store(&p->step->is_link_closed, true);
        return;
    }
    if (p->twin != NULL)
        p->twin->twin = NULL;
    if (p->detached_fd == 0) {
        pl_tls_free(p->tls);
        p->tls = NULL;
    }
    pl_frame_reader_deinit(&p->reader);
    pl_buf_deinit(&p->wire);
    pl_buf_deinit(&p->plain);
    p->options.events->closed(p);
}

void pl_peer_link_close(struct pl_peer_link *p)
{
    pl_link_close(&p->link);
}
