/* SPDX-License-Identifier: MIT */
#include "daemon/forward/remote_tail.h"

#include "base/fields.h"
#include "daemon/rpc/port.h"

#include <stdlib.h>

enum {
    LENGTH_BYTES = 4,
    FLAG_BYTES = 2,
    PAUSE_MS = 2, /* for each refusal so far, before a partition that moves is asked for again */
    PAUSE_MS_MAX = 40,
    RETRY_MS = 100, /* after a failure, which may come at once */
};

/* --- at the node that has the client --- */

struct place {
    uint16_t group;      /* that is asked for it */
    uint32_t refusals;   /* since it was last read */
    uint64_t refused_ms; /* when the first of them came */
    uint64_t retry_ms;
    bool is_polled, has_begun;
    bool is_done; /* its stream has ended, or it was read up to the moment of `is_last` */
    bool has_ended;
};

struct request {
    struct pl_forward forward;
    struct pl_remote_tail *tail;
    struct request *next;
    struct pl_buf head, position, reply;
    bool is_last;
    uint64_t answered_ms; /* 0: it is under way */
    int rc;
    struct pl_reason why;
};

struct pl_remote_tail {
    struct pl_loop *loop;
    struct request *requests;
    struct pl_buf table, from;
    struct pl_buf records; /* that were received, and wait until all partitions have begun */
    struct pl_position position, received;
    uint32_t begun_count;
    bool is_running; /* for its client */
    bool is_last;
    struct pl_reason why;
    void (*ready)(void *state);
    void *ready_state;
    struct place places[];
};

static uint32_t partition_count(const struct pl_remote_tail *tail)
{
    return tail->position.partition_count;
}

static bool has_begun(const struct pl_remote_tail *tail)
{
    return tail->begun_count == partition_count(tail);
}

static uint16_t route(const struct pl_remote_tail *tail, uint32_t p)
{
    return pl_routing_table_route(tail->loop->routing, (uint16_t)p, tail->places[p].refusals).group;
}

int pl_remote_tail_open(struct pl_loop *loop, const struct pl_stream_reader_options *options, bool is_running,
                        struct pl_remote_tail **out)
{
    uint32_t count = pl_node_partition_count(loop->options.node);
    struct pl_remote_tail *tail =
        calloc(1, sizeof *tail + count * (sizeof tail->places[0] + 2 * sizeof(uint64_t)));

    if (tail == NULL)
        return PL_ENOMEM;
    tail->loop = loop;
    tail->is_running = is_running;
    tail->ready = options->ready;
    tail->ready_state = options->state;
    tail->position = (struct pl_position){ 0, count, (uint64_t *)&tail->places[count] };
    tail->received = (struct pl_position){ 0, count, tail->position.seen + count };
    for (uint32_t p = 0; p < count; p++)
        tail->places[p].group = route(tail, p);
    pl_buf_append_bytes(&tail->table, options->table_name);
    pl_buf_append_bytes(&tail->from, options->from);
    if (pl_buf_status(&tail->table) != 0 || pl_buf_status(&tail->from) != 0) {
        pl_remote_tail_close(tail);
        return PL_ENOMEM;
    }
    *out = tail;
    return 0;
}

static void free_request(struct request *request)
{
    pl_buf_deinit(&request->head);
    pl_buf_deinit(&request->position);
    pl_buf_deinit(&request->reply);
    free(request);
}

void pl_remote_tail_close(struct pl_remote_tail *tail)
{
    for (struct request *request = tail->requests, *next; request != NULL; request = next) {
        next = request->next;
        if (request->answered_ms == 0)
            request->forward.abandoned = true;
        else
            free_request(request);
    }
    pl_buf_deinit(&tail->table);
    pl_buf_deinit(&tail->from);
    pl_buf_deinit(&tail->records);
    free(tail);
}

void pl_remote_tail_position(const struct pl_remote_tail *tail, struct pl_buf *out)
{
    if (has_begun(tail))
        pl_position_write(&tail->position, out);
    else
        pl_buf_append_bytes(out, pl_buf_view(&tail->from));
}

/* --- sending --- */

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct request *request = pl_container_of(forward, struct request, forward);

    if (forward->abandoned) {
        free_request(request);
        return;
    }
    request->answered_ms = uv_now(&request->tail->loop->uv);
    if (rc != 0)
        request->rc = pl_reason_set(&request->why, rc, "%s", pl_reason_text(why, rc));
    else if (forward->status != PL_RPC_DONE)
        request->rc = pl_rpc_read_failure(pl_buf_view(&request->reply), &request->why);
    request->tail->ready(request->tail->ready_state);
}

static bool is_due(const struct pl_remote_tail *tail, const struct place *place)
{
    return !place->is_polled && !place->is_done && (has_begun(tail) || !place->has_begun) &&
           uv_now(&tail->loop->uv) >= place->retry_ms;
}

/* A partition that was refused is asked for separately, so that its pauses do not delay the others. */
static void write_request(struct pl_remote_tail *tail, const struct place *first, struct request *request)
{
    pl_buf_append_byte(&request->head, first->has_begun && first->refusals == 0 && !tail->is_last);
    pl_buf_append_bytes(&request->head, pl_buf_view(&tail->table));
    pl_buf_append_byte(&request->head, 0);
    for (struct place *place = tail->places; place < tail->places + partition_count(tail); place++) {
        bool is_wanted = is_due(tail, place) && place->group == first->group &&
                         (place->refusals > 0) == (first->refusals > 0);

        place->is_polled = place->is_polled || is_wanted;
        pl_buf_append_byte(&request->head, is_wanted);
    }
    pl_remote_tail_position(tail, &request->position);
}

static int send_request(struct pl_remote_tail *tail, const struct place *first)
{
    struct pl_port *port = pl_port_of(tail->loop, first->group);
    struct request *request = port == NULL ? NULL : calloc(1, sizeof *request);
    uint32_t pause_ms = first->refusals * PAUSE_MS < PAUSE_MS_MAX ? first->refusals * PAUSE_MS : PAUSE_MS_MAX;

    if (request == NULL)
        return PL_ENOMEM;
    write_request(tail, first, request);
    if (pl_buf_status(&request->head) != 0 || pl_buf_status(&request->position) != 0) {
        free_request(request);
        return PL_ENOMEM;
    }
    request->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_TAIL,
                     .head = pl_buf_view(&request->head),
                     .body = pl_buf_view(&request->position) },
        .kind = PL_FORWARD_READ,
        .reply = &request->reply,
        .done = answered,
        .alone.resume_ms = uv_now(&tail->loop->uv) + pause_ms,
    };
    request->tail = tail;
    request->is_last = tail->is_last;
    request->next = tail->requests;
    tail->requests = request;
    pl_rpc_client_add(&port->rpc_client, NULL, &request->forward);
    return 0;
}

static int send_requests(struct pl_remote_tail *tail)
{
    int rc = 0;

    for (uint32_t p = 0; p < partition_count(tail) && rc == 0; p++)
        if (is_due(tail, &tail->places[p]))
            rc = send_request(tail, &tail->places[p]);
    return rc;
}

/* --- partitions that were not read --- */

static int give_up(struct pl_remote_tail *tail, const struct request *request, uint32_t p)
{
    struct pl_buf missing = { 0 };

    if (request->rc == 0)
        return pl_reason_set(&tail->why, PL_ECLOSED, "partition %u is between two groups: see perilune ring",
                             p);
    if (request->rc == PL_ENOTLEADER && tail->loop->is_spread) {
        pl_node_tell_missing(tail->loop->options.node, &missing);
        if (missing.len == 0)
            pl_buf_append_bytes(&missing, pl_str("try again in a moment"));
        pl_reason_set(&tail->why, PL_ECLOSED, "partition %u has no leader: %.*s", p, (int)missing.len,
                      missing.len > 0 ? missing.data : "");
        pl_buf_deinit(&missing);
        return PL_ECLOSED;
    }
    if (request->rc == PL_ENOTLEADER && tail->is_running && !tail->is_last)
        return pl_reason_set(&tail->why, PL_ECLOSED, PL_TAIL_CUT_OFF);
    tail->why = request->why;
    return request->rc;
}

/* A TAIL that opens or ends has a client that waits, so after a failure it tries only another group. */
static int try_again(struct pl_remote_tail *tail, const struct request *request, uint32_t p)
{
    struct place *place = &tail->places[p];
    uint64_t now_ms = uv_now(&tail->loop->uv);
    uint16_t asked = place->group;

    if (place->refusals++ == 0)
        place->refused_ms = now_ms;
    else if (request->rc != 0)
        place->retry_ms = now_ms + RETRY_MS;
    place->group = route(tail, p);
    if (request->answered_ms >= place->refused_ms + PL_TAIL_WAIT_MS_MAX ||
        (request->rc != 0 && place->group == asked && (!tail->is_running || tail->is_last)))
        return give_up(tail, request, p);
    return 0;
}

/* A TAIL that comes from the replica on this node may be a moment ahead of what the leader has applied. */
static bool may_try_again(const struct pl_remote_tail *tail, int rc)
{
    return rc == PL_ENOTLEADER || (rc == PL_EINVALID && tail->is_running && !has_begun(tail));
}

/* --- receiving --- */

struct reply {
    struct pl_bytes records;
    bool more, ended;
    struct pl_bytes partitions; /* that were read */
};

/* Empty: the end of the records. A client must find one record on each line. */
static struct pl_bytes take_record(struct pl_fields *in)
{
    struct pl_bytes json = pl_fields_take_bytes(in, pl_fields_take_u32(in));

    pl_fields_require(in, memchr(json.data, '\n', json.len) == NULL);
    return json;
}

/* Its position goes into `tail->received`. */
static int read_reply(struct pl_remote_tail *tail, struct pl_bytes bytes, struct reply *out)
{
    struct pl_fields in = { .rest = bytes };
    int rc;

    out->records = pl_bytes(bytes.data, 0);
    while (take_record(&in).len > 0)
        out->records.len = bytes.len - in.rest.len;
    out->more = pl_fields_take_bool(&in);
    out->ended = pl_fields_take_bool(&in);
    out->partitions = pl_fields_take_bytes(&in, partition_count(tail));
    rc = in.failed ? PL_EINVALID : pl_position_read(in.rest, &tail->received);
    if (rc != 0 && rc != PL_ENOMEM)
        return pl_reason_set(&tail->why, PL_EIO,
                             "the leader's records cannot be read: check that all nodes run the same build");
    if (rc == 0 && tail->begun_count > 0 && tail->received.stream_id != tail->position.stream_id)
        return pl_reason_set(&tail->why, PL_ECLOSED, "the table's stream is being changed: try again");
    tail->position.stream_id = tail->received.stream_id;
    return rc;
}

static void advance(struct pl_remote_tail *tail, const struct request *request, const struct reply *reply,
                    uint32_t p)
{
    struct place *place = &tail->places[p];

    tail->position.seen[p] = tail->received.seen[p];
    tail->begun_count += !place->has_begun;
    *place = (struct place){ .group = place->group,
                             .has_begun = true,
                             .is_done = reply->ended || (request->is_last && !reply->more),
                             .has_ended = reply->ended };
}

static int receive(struct pl_remote_tail *tail, const struct request *request)
{
    const char *wanted = request->head.data + request->head.len - partition_count(tail);
    struct reply reply = { 0 };
    int rc = 0;

    if (request->rc == 0)
        rc = read_reply(tail, pl_buf_view(&request->reply), &reply);
    else if (!may_try_again(tail, request->rc))
        return give_up(tail, request, 0);
    for (uint32_t p = 0; p < partition_count(tail) && rc == 0; p++) {
        if (wanted[p] == 0)
            continue;
        tail->places[p].is_polled = false;
        if (request->rc == 0 && reply.partitions.data[p] != 0)
            advance(tail, request, &reply, p);
        else
            rc = try_again(tail, request, p);
    }
    if (rc == 0 && reply.records.len > 0)
        pl_buf_append_bytes(&tail->records, reply.records);
    return rc != 0 ? rc : pl_buf_status(&tail->records);
}

static int receive_all(struct pl_remote_tail *tail, bool *has_news)
{
    int rc = 0;

    for (struct request **at = &tail->requests, *request; rc == 0 && (request = *at) != NULL;) {
        if (request->answered_ms == 0) {
            at = &request->next;
            continue;
        }
        *at = request->next;
        *has_news = true;
        rc = receive(tail, request);
        free_request(request);
    }
    return rc;
}

static int give_records(struct pl_remote_tail *tail, int (*give)(void *state, struct pl_bytes json),
                        void *state)
{
    struct pl_fields in = { .rest = pl_buf_view(&tail->records) };
    int rc = 0;

    while (rc == 0 && in.rest.len > 0)
        rc = give(state, pl_fields_take_bytes(&in, pl_fields_take_u32(&in)));
    pl_buf_deinit(&tail->records); /* an idle TAIL should not keep a page of records */
    tail->is_running = true;
    return rc;
}

static void note_progress(const struct pl_remote_tail *tail, struct pl_stream_reader_progress *progress)
{
    progress->ended = true;
    for (const struct place *place = tail->places; place < tail->places + partition_count(tail); place++) {
        progress->ended = progress->ended && place->has_ended;
        progress->more = progress->more || (tail->is_last && !place->is_done);
    }
}

int pl_remote_tail_read_json(struct pl_remote_tail *tail, bool is_last,
                             int (*give)(void *state, struct pl_bytes json), void *state,
                             struct pl_stream_reader_progress *progress)
{
    bool has_news = false;
    int rc;

    tail->is_last = is_last;
    rc = receive_all(tail, &has_news);
    if (rc == 0)
        rc = send_requests(tail);
    *progress = (struct pl_stream_reader_progress){ .pending = rc == 0 && !(has_news && has_begun(tail)) };
    if (rc == 0 && !progress->pending) {
        rc = give_records(tail, give, state);
        note_progress(tail, progress);
    }
    if (rc != 0)
        progress->sentence = pl_reason_text(&tail->why, rc);
    return rc;
}

/* --- at the leader --- */

struct poll {
    struct pl_rpc_session session;
    struct pl_rpc_server *server;
    uint32_t number;
    struct pl_stream_reader *reader;
    struct pl_buf partitions; /* that were asked for, and that the group owns */
    bool has_records, is_waiting, is_cold, is_overdue;
};

static void end_poll(struct poll *poll)
{
    pl_stream_reader_close(poll->reader);
    pl_rpc_server_remove(poll->server, &poll->session);
    pl_buf_deinit(&poll->partitions);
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
 * A reader is pending until a majority has confirmed the lead. If that lasts until the next look, the poll is sent again. One write may wake thousands of polls:
 * those for which the link has no room are told to ask again. So is one whose partition has left, and the next reply shows which.
 * A poll that has only cold records waits for them until the next look.
 */
static void read_on(struct poll *poll, bool may_wait)
{
    struct pl_buf *out = pl_rpc_server_out(poll->server);
    bool is_put_off = poll->is_waiting && !pl_rpc_server_has_room(poll->server);
    struct pl_stream_reader_progress progress = { .more = is_put_off };
    size_t begun = pl_rpc_server_begin_reply(poll->server);
    int rc = is_put_off ? 0 : pl_stream_reader_read_json(poll->reader, write_record, poll, &progress);
    bool more = progress.more || rc == PL_EMOVED;
    const char end[LENGTH_BYTES + FLAG_BYTES] = { [LENGTH_BYTES] = (char)more, (char)progress.ended };

    if (rc == 0 && progress.pending && !poll->is_overdue) {
        pl_frame_cancel(out, begun);
    } else if ((rc != 0 && rc != PL_EMOVED) || progress.pending) {
        pl_frame_cancel(out, begun);
        fail_poll(poll, progress.pending ? PL_ENOTLEADER : rc, progress.sentence);
    } else if (!poll->has_records &&
               (progress.is_cold ? !poll->is_cold || may_wait : may_wait && !more && !progress.ended)) {
        poll->is_cold = progress.is_cold;
        pl_frame_cancel(out, begun);
        poll->is_waiting = true;
    } else {
        pl_buf_append(out, end, sizeof end);
        pl_buf_append_bytes(out, pl_buf_view(&poll->partitions));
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

/* A poll that was refused would be sent again as it is, and a TAIL on a loop that stops must get to its last one. */
static void look(struct pl_rpc_session *session, bool must_end)
{
    struct poll *poll = pl_container_of(session, struct poll, session);

    (void)must_end;
    poll->is_overdue = true;
    read_on(poll, false);
}

struct question {
    bool may_wait;
    struct pl_bytes table, partitions;
};

static bool read_question(const struct pl_rpc_request *asked, struct question *out)
{
    struct pl_fields in = { .rest = asked->head };

    out->may_wait = pl_fields_take_bool(&in);
    out->table = pl_fields_take_bytes(&in, in.failed ? 0 : strnlen(in.rest.data, in.rest.len));
    pl_fields_take_bytes(&in, in.rest.len > 0);
    out->partitions = in.rest;
    return out->table.len > 0 && pl_bytes_is_utf8(out->table) && pl_bytes_is_utf8(asked->body);
}

static int open_poll(struct poll *poll, const struct question *question, struct pl_bytes from,
                     struct pl_reason *why)
{
    struct pl_stream_reader_options options = { .table_name = question->table,
                                                .from = from,
                                                .partitions = &poll->partitions,
                                                .ready = stream_changed,
                                                .state = poll,
                                                .may_be_cold = true };
    int rc;

    pl_buf_append_bytes(&poll->partitions, question->partitions);
    rc = pl_buf_status(&poll->partitions) != 0 ? PL_ENOMEM : pl_rpc_server_add(poll->server, &poll->session);
    if (rc != 0)
        return rc;
    rc = pl_stream_reader_open(pl_rpc_server_port(poll->server)->attachment, &options, &poll->reader, why);
    if (rc != 0)
        pl_rpc_server_remove(poll->server, &poll->session);
    return rc == PL_EMOVED ? PL_ENOTLEADER : rc; /* a partition left just now, so the poll is sent again */
}

void pl_remote_tail_serve(struct pl_rpc_server *server, uint32_t number, const struct pl_rpc_request *asked)
{
    struct poll *poll = calloc(1, sizeof *poll);
    struct pl_reason why = { { 0 } };
    struct question question;
    int rc;

    if (poll == NULL) {
        pl_rpc_server_fail(server, number, PL_ENOMEM, NULL);
        return;
    }
    *poll = (struct poll){ .session.look = look, .server = server, .number = number };
    rc = read_question(asked, &question)
             ? open_poll(poll, &question, asked->body, &why)
             : pl_reason_set(&why, PL_EINVALID,
                             "the leader cannot read this TAIL: check that all nodes run the same build");
    if (rc == 0) {
        read_on(poll,
                question.may_wait && pl_bytes_equal(question.partitions, pl_buf_view(&poll->partitions)));
        return;
    }
    pl_rpc_server_fail(server, number, rc, &why);
    pl_buf_deinit(&poll->partitions);
    free(poll);
}
