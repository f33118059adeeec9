/* SPDX-License-Identifier: MIT */
#include "front/remote_tail.h"

#include <stdlib.h>

enum { LENGTH_BYTES = 4, FLAG_BYTES = 2 };

/* --- at the node that has the client --- */

struct pl_remote_tail {
    struct pl_loop *loop;
    struct pl_forward forward;
    enum { IDLE, POLLING, ANSWERED } state;
    bool is_last; /* the poll was sent with it */
    struct pl_buf head, position, reply;
    int rc; /* of the poll */
    struct pl_reason why;
    void (*ready)(void *state);
    void *ready_state;
};

static void free_tail(struct pl_remote_tail *tail)
{
    pl_buf_deinit(&tail->head);
    pl_buf_deinit(&tail->position);
    pl_buf_deinit(&tail->reply);
    free(tail);
}

int pl_remote_tail_open(struct pl_loop *loop, const struct pl_stream_reader_options *options,
                        struct pl_remote_tail **out)
{
    struct pl_remote_tail *tail = calloc(1, sizeof *tail);

    if (tail == NULL)
        return PL_ENOMEM;
    tail->loop = loop;
    tail->ready = options->ready;
    tail->ready_state = options->state;
    pl_buf_append_byte(&tail->head, 0);
    pl_buf_append_bytes(&tail->head, options->table_name);
    pl_buf_append_bytes(&tail->position, options->from);
    if (pl_buf_status(&tail->head) != 0 || pl_buf_status(&tail->position) != 0) {
        free_tail(tail);
        return PL_ENOMEM;
    }
    *out = tail;
    return 0;
}

void pl_remote_tail_close(struct pl_remote_tail *tail)
{
    if (tail->state == POLLING)
        tail->forward.abandoned = true;
    else
        free_tail(tail);
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_remote_tail *tail = pl_container_of(forward, struct pl_remote_tail, forward);

    if (forward->abandoned) {
        free_tail(tail);
        return;
    }
    tail->state = ANSWERED;
    if (rc != 0)
        tail->rc = pl_reason_set(&tail->why, rc, "%s", pl_reason_text(why, rc));
    else
        tail->rc =
            forward->status == PL_RPC_DONE ? 0 : pl_rpc_read_failure(pl_buf_view(&tail->reply), &tail->why);
    tail->ready(tail->ready_state);
}

static void send_poll(struct pl_remote_tail *tail, bool may_wait, bool is_last)
{
    tail->state = POLLING;
    tail->is_last = is_last;
    tail->head.data[0] = (char)may_wait;
    tail->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_TAIL,
                     .head = pl_buf_view(&tail->head),
                     .body = pl_buf_view(&tail->position) },
        .kind = PL_FORWARD_READ,
        .reply = &tail->reply,
        .done = answered,
    };
    pl_rpc_client_add(&tail->loop->meta.rpc_client, NULL, &tail->forward);
}

static struct pl_bytes after(struct pl_bytes bytes, size_t len)
{
    return pl_bytes(bytes.data + len, bytes.len - len);
}

/* 1: a record. 0: the end of the records. PL_EIO: the reply is malformed. A client must find one record on each line. */
static int take_record(struct pl_bytes *rest, struct pl_bytes *json)
{
    size_t len = rest->len < LENGTH_BYTES ? SIZE_MAX : pl_get_le32(rest->data);

    if (len == SIZE_MAX || len > rest->len - LENGTH_BYTES ||
        memchr(rest->data + LENGTH_BYTES, '\n', len) != NULL)
        return PL_EIO;
    *json = pl_bytes(rest->data + LENGTH_BYTES, len);
    *rest = after(*rest, LENGTH_BYTES + len);
    return len > 0;
}

static int give_reply(struct pl_remote_tail *tail, int (*give)(void *state, struct pl_bytes json),
                      void *state, struct pl_stream_reader_progress *progress)
{
    struct pl_bytes rest = pl_buf_view(&tail->reply), json;
    int rc;

    while ((rc = take_record(&rest, &json)) == 1) {
        rc = give(state, json);
        if (rc != 0)
            return pl_reason_set(&tail->why, rc, "%s", pl_error_sentence(rc));
    }
    if (rc != 0 || rest.len <= FLAG_BYTES)
        return pl_reason_set(&tail->why, PL_EIO,
                             "the leader's records cannot be read: check that all nodes run the same build");
    progress->more = rest.data[0] != 0;
    progress->ended = rest.data[1] != 0;
    pl_buf_clear(&tail->position);
    pl_buf_append_bytes(&tail->position, after(rest, FLAG_BYTES));
    return pl_buf_status(&tail->position);
}

int pl_remote_tail_read_json(struct pl_remote_tail *tail, bool is_last,
                             int (*give)(void *state, struct pl_bytes json), void *state,
                             struct pl_stream_reader_progress *progress)
{
    int rc;

    if (tail->state == IDLE)
        send_poll(tail, false, is_last);
    *progress = (struct pl_stream_reader_progress){ .pending = tail->state == POLLING };
    if (progress->pending)
        return 0;
    tail->state = IDLE;
    rc = tail->rc != 0 ? tail->rc : give_reply(tail, give, state, progress);
    pl_buf_deinit(&tail->reply); /* an idle TAIL should not keep a page of records */
    if (rc != 0)
        progress->sentence = pl_reason_text(&tail->why, rc);
    else if (is_last)
        progress->more = progress->more || !tail->is_last;
    else if (!progress->more && !progress->ended)
        send_poll(tail, true, false);
    return rc;
}

void pl_remote_tail_position(const struct pl_remote_tail *tail, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_buf_view(&tail->position));
}

/* --- at the leader --- */

struct poll {
    struct pl_rpc_session session;
    struct pl_rpc_server *server;
    uint32_t number;
    struct pl_stream_reader *reader;
    bool has_records, is_waiting;
};

static void end_poll(struct poll *poll)
{
    pl_stream_reader_close(poll->reader);
    pl_rpc_server_remove(poll->server, &poll->session);
    free(poll);
}

static int write_record(void *state, struct pl_bytes json)
{
    struct poll *poll = state;
    struct pl_buf *out = pl_rpc_server_out(poll->server);
    char len[LENGTH_BYTES];

    poll->has_records = true;
    pl_put_le32(len, (uint32_t)json.len);
    pl_buf_append(out, len, sizeof len);
    pl_buf_append_bytes(out, json);
    return pl_buf_status(out);
}

static void fail_poll(struct poll *poll, int rc, const char *sentence)
{
    struct pl_reason why = { { 0 } };

    if (sentence != NULL)
        pl_reason_set(&why, rc, "%s", sentence);
    pl_rpc_server_fail(poll->server, poll->number, rc, &why);
    end_poll(poll);
}

/*
 * A reader is pending only while this node has no lease, so the poll is sent again. One write may wake thousands of polls:
 * those for which the link has no room are told to ask again.
 */
static void read_on(struct poll *poll, bool may_wait)
{
    struct pl_buf *out = pl_rpc_server_out(poll->server);
    bool is_put_off = poll->is_waiting && !pl_rpc_server_has_room(poll->server);
    struct pl_stream_reader_progress progress = { .more = is_put_off };
    size_t begun = pl_rpc_server_begin_reply(poll->server);
    int rc = is_put_off ? 0 : pl_stream_reader_read_json(poll->reader, write_record, poll, &progress);
    const char end[LENGTH_BYTES + FLAG_BYTES] = { [LENGTH_BYTES] = (char)progress.more,
                                                  (char)progress.ended };

    if (rc != 0 || progress.pending) {
        pl_frame_cancel(out, begun);
        fail_poll(poll, progress.pending ? PL_ENOTLEADER : rc, progress.sentence);
    } else if (may_wait && !poll->has_records && !progress.more && !progress.ended) {
        pl_frame_cancel(out, begun);
        poll->is_waiting = true;
    } else {
        pl_buf_append(out, end, sizeof end);
        pl_stream_reader_position(poll->reader, out);
        pl_rpc_server_end_reply(poll->server, begun, poll->number,
                                (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED });
        end_poll(poll);
    }
}

static void stream_changed(void *state)
{
    read_on(state, true);
}

static void look(struct pl_rpc_session *session, bool must_end)
{
    struct poll *poll = pl_container_of(session, struct poll, session);

    if (must_end)
        fail_poll(poll, PL_ENOTLEADER, NULL);
    else
        read_on(poll, false);
}

static int open_poll(struct poll *poll, const struct pl_rpc_request *asked, struct pl_reason *why)
{
    struct pl_stream_reader_options options = { .from = asked->body, .ready = stream_changed, .state = poll };
    int rc;

    if (asked->head.len < 2 || !pl_bytes_is_utf8(after(asked->head, 1)) || !pl_bytes_is_utf8(asked->body))
        return pl_reason_set(why, PL_EINVALID,
                             "the leader cannot read this TAIL: check that all nodes run the same build");
    options.table_name = after(asked->head, 1);
    rc = pl_rpc_server_add(poll->server, &poll->session);
    if (rc != 0)
        return rc;
    rc = pl_stream_reader_open(pl_rpc_server_loop(poll->server)->attachment, &options, &poll->reader, why);
    if (rc != 0)
        pl_rpc_server_remove(poll->server, &poll->session);
    return rc;
}

void pl_remote_tail_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked)
{
    struct poll *poll = malloc(sizeof *poll);
    struct pl_reason why = { { 0 } };
    int rc = PL_ENOMEM;

    if (poll != NULL) {
        *poll = (struct poll){ .session.look = look, .server = server, .number = number };
        rc = open_poll(poll, asked, &why);
    }
    if (rc == 0) {
        read_on(poll, asked->head.data[0] != 0);
        return;
    }
    pl_rpc_server_fail(server, number, rc, &why);
    free(poll);
}
