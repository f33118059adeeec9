/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/socket.h"

#include "daemon/gateway/call.h"
#include "daemon/gateway/message.h"
#include "daemon/gateway/response.h"
#include "model/json/writer.h"
#include "protocol/line/line.h"

#include <nettle/sha1.h>
#include <stdlib.h>
#include <wslay/wslay.h>

enum { KEPT_BYTES_MAX = 1024, STATUS_DIGITS = 3 };

struct pl_socket {
    wslay_event_context_ptr frames;
    struct pl_bytes unread; /* within consume() */
    /* wslay would allocate for each fragment, and outside the budget. So the message is gathered here. */
    struct pl_buf message;
    bool is_in_message, is_in_control_frame;
};

static struct pl_client *client_of(struct pl_gateway_connection *c)
{
    return &c->http.client;
}

/* --- sending --- */

static ssize_t gather_output(wslay_event_context_ptr frames, const uint8_t *data, size_t len, int flags,
                             void *state)
{
    (void)frames;
    (void)flags;
    pl_buf_append(pl_client_out(client_of(state)), data, len);
    return (ssize_t)len;
}

/* `rc` is that of queueing. */
static void send_queued(struct pl_gateway_connection *c, int rc)
{
    if (rc == WSLAY_ERR_NOMEM || wslay_event_send(c->socket->frames) != 0)
        pl_client_cut(client_of(c));
    pl_client_mark_dirty(client_of(c));
}

/* Nothing may follow a close frame, so the waiting calls are withdrawn as if the client had left. */
static void end(struct pl_gateway_connection *c)
{
    wslay_event_shutdown_read(c->socket->frames);
    pl_client_finish(client_of(c));
    pl_client_drain(client_of(c));
}

static void send_close(struct pl_gateway_connection *c, uint16_t code, const char *reason)
{
    enum { REASON_BYTES_MAX = 123 };
    struct pl_bytes text = pl_bytes_shortened(pl_str(reason), REASON_BYTES_MAX);

    wslay_event_shutdown_read(c->socket->frames);
    send_queued(c, wslay_event_queue_close(c->socket->frames, code, (const uint8_t *)text.data,
                                           pl_bytes_is_utf8(text) ? text.len : 0));
}

static void write_reply(struct pl_buf *out, uint64_t id, const struct pl_buf *lines)
{
    struct pl_json_writer w = { .out = out };
    size_t status_at;
    unsigned status;

    pl_json_begin_object(&w, NULL);
    pl_json_put_uint(&w, "id", id);
    pl_json_put_uint(&w, "status", 200);
    status_at = out->len - STATUS_DIGITS;
    status = pl_json_call_write_answer(pl_json_begin_value(&w, "body"), lines);
    pl_json_end_object(&w);
    for (size_t i = STATUS_DIGITS; pl_buf_status(out) == 0 && i-- > 0; status /= 10)
        out->data[status_at + i] = (char)('0' + status % 10);
}

static void answer(struct pl_gateway_connection *c, uint64_t id, const struct pl_buf *lines)
{
    struct pl_client *client = client_of(c);
    struct pl_buf reply = { 0 };

    pl_client_heard(client);
    if (!pl_client_is_open(client))
        return;
    write_reply(&reply, id, lines);
    send_queued(c, pl_buf_status(&reply) != 0
                       ? WSLAY_ERR_NOMEM
                       : wslay_event_queue_msg(c->socket->frames,
                                               &(struct wslay_event_msg){ .opcode = WSLAY_TEXT_FRAME,
                                                                          .msg = (const uint8_t *)reply.data,
                                                                          .msg_length = reply.len }));
    pl_buf_deinit(&reply);
    pl_client_check_replies(client);
}

/* --- receiving --- */

/* The request gets a reply first if its ID is known, so that a client does not send it again on its next socket. */
static void refuse_message(struct pl_gateway_connection *c, const struct pl_socket_message *message, int rc,
                           const struct pl_reason *why)
{
    struct pl_buf lines = { 0 };

    pl_gateway_count_refusal(client_of(c), PL_REFUSED_MALFORMED);
    pl_line_write_error(&lines, pl_str(""), rc, why);
    if (message->has_id)
        answer(c, message->id, &lines);
    pl_buf_deinit(&lines);
    send_close(c, rc == PL_ENOMEM ? WSLAY_CODE_INTERNAL_SERVER_ERROR : WSLAY_CODE_POLICY_VIOLATION,
               pl_reason_text(why, rc));
}

static void run_message(struct pl_gateway_connection *c, struct pl_bytes text)
{
    struct pl_socket_message message;
    struct pl_arena arena = { 0 };
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = pl_socket_message_read(text, &arena, &message, &why);
    if (rc != 0)
        refuse_message(c, &message, rc, &why);
    else if (message.cancels)
        pl_gateway_call_cancel(c, message.id);
    else
        pl_gateway_call(
            &(struct pl_gateway_asker){
                .connection = c, .session = message.session, .id = message.id, .answer = answer },
            message.call);
    pl_arena_deinit(&arena);
}

static bool is_reading(const struct pl_gateway_connection *c)
{
    return wslay_event_get_read_enabled(c->socket->frames) && pl_client_is_open(&c->http.client);
}

static void frame_began(wslay_event_context_ptr frames,
                        const struct wslay_event_on_frame_recv_start_arg *frame, void *state)
{
    struct pl_gateway_connection *c = state;

    (void)frames;
    c->socket->is_in_control_frame = wslay_is_ctrl_frame(frame->opcode);
    if (c->socket->is_in_control_frame)
        return;
    c->socket->is_in_message = true;
    if (frame->opcode == WSLAY_BINARY_FRAME) {
        pl_gateway_count_refusal(client_of(c), PL_REFUSED_MALFORMED);
        send_close(c, WSLAY_CODE_POLICY_VIOLATION, "messages must be text");
    } else if (frame->payload_length >
               pl_gateway_of(client_of(c))->options.body_bytes_max - c->socket->message.len) {
        pl_gateway_count_refusal(client_of(c), PL_REFUSED_SIZE);
        send_close(c, WSLAY_CODE_MESSAGE_TOO_BIG, "the message is too long");
    }
}

static void chunk_came(wslay_event_context_ptr frames,
                       const struct wslay_event_on_frame_recv_chunk_arg *chunk, void *state)
{
    struct pl_gateway_connection *c = state;

    (void)frames;
    if (!c->socket->is_in_control_frame && is_reading(c))
        pl_buf_append(&c->socket->message, chunk->data, chunk->data_length);
}

static void message_came(wslay_event_context_ptr frames, const struct wslay_event_on_msg_recv_arg *message,
                         void *state)
{
    struct pl_gateway_connection *c = state;
    struct pl_buf *text = &c->socket->message;

    (void)frames;
    if (message->opcode != WSLAY_TEXT_FRAME || !is_reading(c))
        return;
    if (pl_buf_status(text) != 0)
        send_close(c, WSLAY_CODE_INTERNAL_SERVER_ERROR, pl_error_sentence(PL_ENOMEM));
    else
        run_message(c, text->len > 0 ? pl_buf_view(text) : pl_str(""));
    c->socket->is_in_message = false;
    if (text->capacity > KEPT_BYTES_MAX)
        pl_buf_deinit(text);
    pl_buf_clear(text);
}

/* wslay asks for 4 KiB at a time, and handles all frames in them. */
static ssize_t lend_input(wslay_event_context_ptr frames, uint8_t *to, size_t room, int flags, void *state)
{
    struct pl_gateway_connection *c = state;
    struct pl_bytes *unread = &c->socket->unread;
    size_t len = unread->len < room ? unread->len : room;

    (void)flags;
    if (len == 0 || !pl_client_has_room(client_of(c))) {
        wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(to, unread->data, len);
    *unread = pl_bytes(unread->data + len, unread->len - len);
    return (ssize_t)len;
}

/* After a breach of the protocol, wslay has queued its close frame. */
static size_t consume(struct pl_client *client, struct pl_bytes in)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);
    struct pl_socket *socket = c->socket;
    int rc;

    socket->unread = in;
    rc = wslay_event_recv(socket->frames);
    send_queued(c, rc);
    client->gathered_bytes = socket->message.len;
    if (rc != 0 || !is_reading(c))
        end(c);
    else
        client->blocked = socket->unread.len > 0;
    return in.len - socket->unread.len;
}

/* --- the kind --- */

static bool is_owed_more(const struct pl_client *client)
{
    return !client->blocked && pl_gateway_connection_of(client)->socket->is_in_message;
}

/* The server stops, or has evicted the client. The close frame follows the last reply. */
static void notified(struct pl_client *client)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);

    if (client->ending && c->call_count == 0 && pl_client_is_open(client) &&
        !wslay_event_get_close_sent(c->socket->frames))
        send_close(c, WSLAY_CODE_GOING_AWAY, "");
}

static void tick(struct pl_client *client, uint64_t now_ms)
{
    if (pl_gateway_connection_is_silent(pl_gateway_connection_of(client), now_ms))
        pl_client_finish(client);
}

static void drop_gathered(struct pl_client *client)
{
    pl_buf_deinit(&pl_gateway_connection_of(client)->socket->message);
    client->gathered_bytes = 0;
}

static void deinit(struct pl_client *client)
{
    struct pl_socket *socket = pl_gateway_connection_of(client)->socket;

    pl_gateway_of(client)->sockets--;
    wslay_event_context_free(socket->frames);
    pl_buf_deinit(&socket->message);
    free(socket);
    pl_gateway_connection_kind.deinit(client);
}

static void describe(const struct pl_client *client, struct pl_client_activity *activity)
{
    pl_gateway_call_describe(pl_gateway_connection_of(client), activity);
}

/* notified() sends a close frame instead. */
static void refuse(struct pl_buf *out, int rc, const struct pl_reason *why)
{
    (void)out;
    (void)rc;
    (void)why;
}

static const struct pl_client_kind socket_kind = {
    .protocol = "socket",
    .size_bytes = sizeof(struct pl_gateway_connection) + sizeof(struct pl_socket),
    .consume = consume,
    .is_owed_more = is_owed_more,
    .notified = notified,
    .tick = tick,
    .drop_gathered = drop_gathered,
    .deinit = deinit,
    .describe = describe,
    .refuse = refuse,
};

/* --- the handshake --- */

static int become_socket(struct pl_gateway_connection *c)
{
    static const struct wslay_event_callbacks callbacks = { .recv_callback = lend_input,
                                                            .send_callback = gather_output,
                                                            .on_frame_recv_start_callback = frame_began,
                                                            .on_frame_recv_chunk_callback = chunk_came,
                                                            .on_msg_recv_callback = message_came };
    struct pl_socket *socket = calloc(1, sizeof *socket);

    if (socket == NULL || wslay_event_context_server_init(&socket->frames, &callbacks, c) != 0) {
        free(socket);
        return PL_ENOMEM;
    }
    wslay_event_config_set_no_buffering(socket->frames, 1);
    c->socket = socket;
    c->http.is_lent = true;
    client_of(c)->kind = &socket_kind;
    pl_gateway_of(client_of(c))->sockets++;
    return 0;
}

static bool is_handshake(const struct pl_exchange *x, struct pl_bytes key)
{
    enum { KEY_LEN = 24, NONCE_BYTES = 16 };
    char nonce[KEY_LEN];
    size_t len;

    return x->head.method == PL_HTTP_GET && x->head.minor == 1 && x->keep_alive && x->body.len == 0 &&
           pl_http_lists(&x->head, "upgrade", "websocket") &&
           pl_http_lists(&x->head, "connection", "upgrade") && key.len == KEY_LEN &&
           pl_base64_decode(key, nonce, &len) && len == NONCE_BYTES;
}

static void write_acceptance(struct pl_buf *fields, struct pl_bytes key)
{
    static const char suffix[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    uint8_t digest[SHA1_DIGEST_SIZE];
    struct sha1_ctx hash;

    sha1_init(&hash);
    sha1_update(&hash, key.len, (const uint8_t *)key.data);
    sha1_update(&hash, strlen(suffix), (const uint8_t *)suffix);
    sha1_digest(&hash, sizeof digest, digest);
    pl_buf_append_bytes(fields, pl_str("Upgrade: websocket\r\nSec-WebSocket-Accept: "));
    pl_base64_write(fields, pl_bytes(digest, sizeof digest));
    pl_buf_append_bytes(fields, pl_str("\r\n"));
}

void pl_socket_serve(struct pl_exchange *x)
{
    struct pl_bytes key = pl_http_find(&x->head, pl_str("sec-websocket-key"));

    if (!is_handshake(x, key)) {
        pl_gateway_response_fail(x, 400, PL_ESYNTAX,
                                 "this path needs the handshake of a WebSocket, which a proxy must pass on");
    } else if (!pl_bytes_equal(pl_http_find(&x->head, pl_str("sec-websocket-version")), pl_str("13"))) {
        pl_buf_append_bytes(&x->more, pl_str("Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"));
        pl_gateway_response_fail(x, 426, PL_ESYNTAX,
                                 "only version 13 of the WebSocket protocol is supported");
    } else {
        write_acceptance(&x->more, key);
        if (pl_buf_status(&x->more) != 0 || become_socket(pl_gateway_connection_of(x->client)) != 0)
            pl_gateway_response_fail(x, 503, PL_ECLOSED, pl_error_sentence(PL_ENOMEM));
        else
            pl_gateway_response_send(x, 101, "", pl_str(""));
    }
}
