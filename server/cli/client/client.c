/* SPDX-License-Identifier: MIT */
#include "cli/client/client.h"

#include "cli/client/json_member.h"
#include "protocol/access/access_key.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { READ_BYTES = 64 * 1024, SENT_BYTES_MAX = 256 * 1024, POLL_MS = 250, GIVE_UP_MS = 3000 };

int pl_shell_client_connect(struct pl_shell_client *client, const struct pl_address *address,
                            struct pl_tls_keys *tls, struct pl_reason *why)
{
    int rc;

    *client = (struct pl_shell_client){
        .fd = -1, .address = *address, .timeout_ms = PL_SHELL_SILENCE_MS, .needs_pings = true
    };
    rc = pl_address_connect(address, &client->fd, why);
    if (rc != 0 || tls == NULL ||
        pl_tls_new_client(tls, address->host, &client->encrypted, &client->tls) == 0)
        return rc;
    pl_shell_client_close(client);
    return pl_reason_set(why, PL_ENOMEM, "out of memory");
}

/* The struct may have been copied since the last use. */
static struct pl_tls *tls_of(struct pl_shell_client *client)
{
    pl_tls_move(client->tls, &client->encrypted);
    return client->tls;
}

static void send_encrypted(struct pl_shell_client *client);

void pl_shell_client_close(struct pl_shell_client *client)
{
    if (client->tls != NULL && client->encrypted.len == 0) {
        pl_tls_shut(tls_of(client));
        send_encrypted(client);
    }
    if (client->fd >= 0)
        close(client->fd);
    pl_tls_free(client->tls);
    pl_buf_deinit(&client->encrypted);
    pl_buf_deinit(&client->input);
    pl_buf_deinit(&client->output);
    *client =
        (struct pl_shell_client){ .fd = -1, .address = client->address, .timed_out = client->timed_out };
}

void pl_shell_client_reset_at_close(struct pl_shell_client *client)
{
    static const struct linger reset = { .l_onoff = 1 };

    if (client->fd >= 0)
        (void)setsockopt(client->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

static int lost(struct pl_shell_client *client, struct pl_reason *why)
{
    char text[PL_ADDRESS_TEXT_MAX];

    /* After a normal close the kernel would still deliver the requests, whenever the server comes back. */
    pl_shell_client_reset_at_close(client);
    pl_shell_client_close(client);
    if (!client->timed_out)
        return pl_reason_set(why, PL_ECLOSED, "the server has closed the connection");
    pl_address_format(&client->address, text);
    return pl_reason_set(why, PL_ECLOSED, "%s does not answer", text);
}

/* ---- sending and receiving -------------------------------------------------------------------------- */

size_t pl_shell_client_unsent_bytes(const struct pl_shell_client *client)
{
    return client->output.len - client->sent_bytes + client->encrypted.len;
}

/* Returns how many bytes are done with. */
static size_t send_bytes(struct pl_shell_client *client, struct pl_bytes bytes)
{
    ssize_t len = bytes.len == 0 ? 0 : send(client->fd, bytes.data, bytes.len, MSG_NOSIGNAL | MSG_DONTWAIT);

    if (len < 0 && (errno == EINTR || errno == EAGAIN))
        return 0;
    client->silent_ms = client->stalled_ms = 0;
    /* A server that has closed the connection may have sent the reason: read that before its end is reported. */
    return len < 0 ? bytes.len : (size_t)len;
}

static void send_encrypted(struct pl_shell_client *client)
{
    if (client->encrypted.len > 0)
        pl_buf_consume(&client->encrypted, send_bytes(client, pl_buf_view(&client->encrypted)));
}

/* During the handshake, requests wait. */
static bool can_send(const struct pl_shell_client *client)
{
    return client->encrypted.len > 0 ||
           (client->sent_bytes < client->output.len && (client->tls == NULL || pl_tls_is_open(client->tls)));
}

/* False: out of memory. */
static bool send_some(struct pl_shell_client *client)
{
    struct pl_bytes rest = pl_buf_view(&client->output);

    if (client->sent_bytes > 0)
        rest = pl_bytes(rest.data + client->sent_bytes, rest.len - client->sent_bytes);
    if (client->tls == NULL) {
        client->sent_bytes += send_bytes(client, rest);
    } else if (client->encrypted.len == 0) {
        rest.len = rest.len < READ_BYTES ? rest.len : READ_BYTES;
        if (pl_tls_write(tls_of(client), rest) != 0)
            return false;
        client->sent_bytes += rest.len;
    }
    send_encrypted(client);
    if (client->sent_bytes == client->output.len || client->sent_bytes >= SENT_BYTES_MAX) {
        pl_buf_consume(&client->output, client->sent_bytes);
        client->sent_bytes = 0;
    }
    return true;
}

/* A server that cannot take a connection says so in plain text, because a handshake would need a connection. */
static int tls_failed(struct pl_shell_client *client, int rc, struct pl_bytes wire,
                      const struct pl_reason *failure, struct pl_reason *why)
{
    struct pl_reply_line line = pl_reply_line_read(wire);
    char text[PL_ADDRESS_TEXT_MAX];
    int len = 0;

    send_encrypted(client); /* the alert, for the server's log */
    pl_address_format(&client->address, text);
    if (rc == PL_EINVALID &&
        (pl_reply_line_has_code(&line, PL_ELIMIT) || pl_reply_line_has_code(&line, PL_ECLOSED))) {
        while ((size_t)len < wire.len && wire.data[len] >= ' ' && wire.data[len] <= '~')
            len++;
        return pl_reason_set(why, PL_ECLOSED, "%.*s", len, wire.data);
    }
    return pl_reason_set(why, rc == PL_EINVALID || rc == PL_EAUTH ? PL_ECONFIG : PL_ECLOSED, "%s: %s", text,
                         pl_reason_text(failure, rc));
}

static int decrypt(struct pl_shell_client *client, struct pl_bytes wire, struct pl_reason *why)
{
    struct pl_reason failure = { { 0 } };
    int rc = 0;

    while (rc == 0 && wire.len > 0) {
        char *to = pl_buf_reserve(&client->input, READ_BYTES);
        size_t len = 0;

        rc = to == NULL ? PL_ENOMEM : pl_tls_read(tls_of(client), &wire, to, READ_BYTES, &len, &failure);
        client->input.len += len;
    }
    if (rc != PL_ECLOSED)
        return rc == 0 ? 0 : tls_failed(client, rc, wire, &failure, why);
    shutdown(client->fd, SHUT_RD); /* the next read finds the end, after the caller has had these bytes */
    return 0;
}

enum { ENDED = 1 };

/* Returns 0, ENDED, or a failure of TLS. */
static int read_some(struct pl_shell_client *client, struct pl_reason *why)
{
    char wire[READ_BYTES], *to = client->tls != NULL ? wire : pl_buf_reserve(&client->input, READ_BYTES);
    size_t before = client->input.len;
    ssize_t len;
    int rc = 0;

    if (to == NULL)
        return ENDED;
    len = recv(client->fd, to, READ_BYTES, MSG_DONTWAIT);
    if (len < 0 && (errno == EINTR || errno == EAGAIN))
        return 0;
    if (len <= 0)
        return ENDED;
    if (client->tls != NULL)
        rc = decrypt(client, pl_bytes(wire, (size_t)len), why);
    else
        client->input.len += (size_t)len;
    client->silent_ms = 0;
    if (client->input.len - before > 1) /* a heartbeat is one byte */
        client->stalled_ms = 0;
    return rc;
}

bool pl_shell_client_is_lost(struct pl_shell_client *client)
{
    char byte;

    /* With TLS, an alert precedes the end. */
    if (client->tls != NULL && client->taken_bytes == client->input.len && read_some(client, NULL) != 0)
        return true;
    return client->taken_bytes == client->input.len &&
           recv(client->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

/* Start a second connection to the IP address of the first. Its descriptor is -1 after a failure. */
static struct pollfd start_ping(const struct pl_shell_client *client)
{
    struct pollfd ping = { .fd = -1, .events = POLLOUT };
    struct sockaddr_storage to = { 0 };
    socklen_t len = sizeof to;

    if (getpeername(client->fd, (struct sockaddr *)&to, &len) == 0)
        ping.fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (ping.fd >= 0)
        (void)connect(ping.fd, (struct sockaddr *)&to, len); /* a failure shows in continue_ping() */
    return ping;
}

/* Any answer is a sign of life, even the error of a server that has too many connections. */
static void continue_ping(struct pl_shell_client *client, struct pollfd *ping)
{
    static const char request[] = "PING\n";
    char answer[256];

    if (ping->events == POLLOUT) {
        (void)send(ping->fd, request, sizeof request - 1, MSG_NOSIGNAL);
        ping->events = POLLIN;
        return;
    }
    if (recv(ping->fd, answer, sizeof answer, 0) > 0)
        client->silent_ms = 0;
    close(ping->fd);
    ping->fd = -1;
}

static bool keeps_waiting(struct pl_shell_client *client)
{
    client->timed_out = client->timeout_ms != 0 && client->silent_ms >= client->timeout_ms;
    return !client->timed_out && client->stalled_ms < GIVE_UP_MS;
}

/*
 * Returns the poll() events that occurred, or 0 to give up. It counts expired polls instead of reading a clock, so
 * that the time for which this process is suspended does not count against the server.
 */
static int wait_for(struct pl_shell_client *client, short events)
{
    struct pollfd waits[] = { { .fd = client->fd, .events = events }, { .fd = -1 } }, *ping = &waits[1];

    while (waits[0].revents == 0 && keeps_waiting(client)) {
        int ready;

        if (client->is_tailing && client->gives_up()) {
            client->is_tailing = false;
            pl_buf_append_byte(&client->output, '\n');
            waits[0].events |= POLLOUT;
        }
        ready = poll(waits, 2, POLL_MS);
        if (ready < 0 && errno != EINTR)
            break;
        if (ready > 0 && ping->revents != 0)
            continue_ping(client, ping);
        if (ready != 0)
            continue;
        client->silent_ms += POLL_MS;
        if (client->gives_up != NULL && client->gives_up())
            client->stalled_ms += POLL_MS;
        if (client->needs_pings && ping->fd < 0 && client->silent_ms >= PL_SHELL_PROBE_MS)
            *ping = start_ping(client);
    }
    if (ping->fd >= 0)
        close(ping->fd);
    return waits[0].revents;
}

/*
 * A server whose replies are not read stops reading requests. So this reads while it writes, and neither side
 * waits for the other.
 */
static int exchange(struct pl_shell_client *client, struct pl_reason *why)
{
    int events = client->fd < 0 ? 0 : wait_for(client, (short)(can_send(client) ? POLLIN | POLLOUT : POLLIN));
    int rc = events == 0 || ((events & POLLOUT) != 0 && !send_some(client)) ? ENDED : 0;

    if (rc == 0 && events != POLLOUT)
        rc = read_some(client, why);
    if (rc == ENDED)
        return lost(client, why);
    if (rc != 0)
        (void)lost(client, NULL);
    return rc;
}

/* ---- requests --------------------------------------------------------------------------------------- */

int pl_shell_client_queue(struct pl_shell_client *client, struct pl_bytes line, struct pl_reason *why)
{
    pl_buf_append_bytes(&client->output, line);
    pl_buf_append_byte(&client->output, '\n');
    if (pl_buf_status(&client->output) == 0)
        return 0;
    pl_shell_client_close(client);
    return pl_reason_set(why, PL_ENOMEM, "out of memory");
}

int pl_shell_client_send(struct pl_shell_client *client, struct pl_bytes line, struct pl_reason *why)
{
    int rc = pl_shell_client_queue(client, line, why);

    /* Replies are read while sending. A caller that never has to wait for one would otherwise keep them all. */
    if (client->taken_bytes > READ_BYTES) {
        pl_buf_consume(&client->input, client->taken_bytes);
        client->taken_bytes = 0;
    }
    while (rc == 0 && pl_shell_client_unsent_bytes(client) > 0)
        rc = exchange(client, why);
    return rc;
}

void pl_shell_client_nudge(struct pl_shell_client *client)
{
    if (client->fd < 0)
        return;
    if (pl_shell_client_unsent_bytes(client) == 0)
        pl_buf_append_byte(&client->output, '\n');
    (void)send_some(client);
}

/* ---- replies ---------------------------------------------------------------------------------------- */

static const char *find_newline(const struct pl_shell_client *client, size_t from)
{
    return client->input.len == from ? NULL
                                     : memchr(client->input.data + from, '\n', client->input.len - from);
}

bool pl_shell_client_has_line(const struct pl_shell_client *client)
{
    size_t start = client->taken_bytes;

    while (start < client->input.len && client->input.data[start] == '\n')
        start++;
    return find_newline(client, start) != NULL;
}

static int receive_line(struct pl_shell_client *client, struct pl_bytes *out, struct pl_reason *why)
{
    size_t scanned = client->taken_bytes;
    const char *newline, *start;
    int rc;

    while ((newline = find_newline(client, scanned)) == NULL) {
        pl_buf_consume(&client->input, client->taken_bytes);
        client->taken_bytes = 0;
        scanned = client->input.len;
        rc = exchange(client, why);
        if (rc != 0)
            return rc;
    }
    start = client->input.data + client->taken_bytes;
    client->taken_bytes += (size_t)(newline - start) + 1;
    *out = pl_bytes(start, (size_t)(newline - start));
    return 0;
}

int pl_shell_client_receive(struct pl_shell_client *client, struct pl_reply_line *out, struct pl_reason *why)
{
    struct pl_bytes line;
    int rc;

    do {
        rc = receive_line(client, &line, why);
    } while (rc == 0 && line.len == 0); /* a heartbeat */
    if (rc != 0)
        return rc;
    *out = pl_reply_line_read(line);
    if (out->kind != PL_REPLY_MALFORMED)
        return 0;
    pl_shell_client_close(client);
    return pl_reason_set(why, PL_EINVALID, "the server does not speak Perilune's line protocol");
}

/* --- the greeting --- */

static void note_id(struct pl_bytes json, const char *member, char out[PL_SHELL_DATABASE_ID_MAX])
{
    struct pl_arena arena = { 0 };
    struct pl_bytes id = pl_json_member_find(json, member, &arena);

    if (id.len > 2) /* in quotes */
        snprintf(out, PL_SHELL_DATABASE_ID_MAX, "%.*s", (int)id.len - 2, id.data + 1);
    pl_arena_deinit(&arena);
}

int pl_shell_client_greet(struct pl_shell_client *client, uint32_t timeout_ms, struct pl_reason *why)
{
    struct pl_reply_line line;
    int rc = pl_shell_client_queue(client, pl_str("HELLO 2"), why);

    client->timeout_ms = timeout_ms;
    client->needs_pings = false;
    if (rc == 0)
        rc = pl_shell_client_receive(client, &line, why);
    if (rc != 0)
        return rc;
    client->timeout_ms = PL_SHELL_SILENCE_MS;
    if (line.kind == PL_REPLY_OK) {
        note_id(line.text, "database", client->database);
        note_id(line.text, "instance", client->instance);
        note_id(line.text, "founded_from", client->founded_from);
    } else if (pl_reply_line_has_code(&line, PL_EINVALID)) {
        client->needs_pings = true; /* it knows only version 1 */
    } else {
        rc = pl_reason_set(why, PL_ECLOSED, "ERR %.*s", (int)line.text.len, line.text.data);
        pl_shell_client_close(client);
    }
    return rc;
}

/* --- access keys --- */

/* Send `AUTH id [proof]` and wait for the answer, which is a single line. */
static int ask_auth(struct pl_shell_client *client, struct pl_bytes id, struct pl_bytes proof,
                    struct pl_reply_line *out, struct pl_reason *why)
{
    struct pl_buf line = { 0 };
    int rc;

    pl_buf_append_bytes(&line, pl_str("AUTH "));
    pl_buf_append_bytes(&line, id);
    pl_buf_append_byte(&line, ' ');
    pl_buf_append_bytes(&line, proof);
    rc = pl_buf_status(&line);
    if (rc == 0)
        rc = pl_shell_client_send(client, pl_buf_view(&line), why);
    if (rc == 0)
        rc = pl_shell_client_receive(client, out, why);
    pl_buf_deinit(&line);
    return rc;
}

static int refused(const struct pl_reply_line *line, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EAUTH, "ERR %.*s", (int)line->text.len, line->text.data);
}

static int answer_nonce(struct pl_shell_client *client, struct pl_bytes id, struct pl_bytes secret,
                        struct pl_reply_line *line, struct pl_reason *why)
{
    struct pl_arena arena = { 0 };
    struct pl_bytes nonce = pl_json_member_find(line->text, "nonce", &arena);
    char proof[PL_ACCESS_PROOF_LEN];
    int rc = PL_EINVALID;

    if (nonce.len > 2) { /* in quotes */
        pl_access_proof_make(secret, pl_bytes(nonce.data + 1, nonce.len - 2), proof);
        rc = 0;
    }
    pl_arena_deinit(&arena);
    if (rc == 0)
        rc = ask_auth(client, id, pl_bytes(proof, sizeof proof), line, why);
    return rc == 0 && line->kind != PL_REPLY_OK ? refused(line, why) : rc;
}

int pl_shell_client_authenticate(struct pl_shell_client *client, struct pl_bytes id, struct pl_bytes secret,
                                 struct pl_reason *why)
{
    struct pl_reply_line line;
    int rc = ask_auth(client, id, pl_str(""), &line, why);

    if (rc == 0 && line.kind == PL_REPLY_OK)
        rc = answer_nonce(client, id, secret, &line, why);
    else if (rc == 0 && !pl_reply_line_has_code(&line, PL_EINVALID))
        rc = refused(&line, why); /* that one is a server that asks for no key */
    if (rc != 0)
        pl_shell_client_close(client);
    return rc;
}
