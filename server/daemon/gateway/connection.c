/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/connection.h"

#include "daemon/gateway/call.h"
#include "daemon/gateway/files.h"
#include "daemon/gateway/response.h"

/* So many connections beyond an address's share are told why they are closed. Further ones are closed at once. */
enum { SURPLUS_MAX = 16 };

/* --- limits --- */

/* Returns false if the address has its share already. The connection may be counted all the same. */
static bool count_for_address(struct pl_gateway_connection *c)
{
    struct pl_gateway *gateway = pl_gateway_of(&c->http.client);
    size_t share = gateway->address_connections_max;
    size_t surplus = c->is_of_proxy ? 0 : share < SURPLUS_MAX ? share : SURPLUS_MAX;
    size_t count =
        pl_limits_hold(gateway->limits, c->address.network, PL_HOLDING_CONNECTIONS, 1, share + surplus);

    c->is_counted = count > 0;
    if (c->is_counted && count <= share)
        return true;
    pl_gateway_count_refusal(&c->http.client, PL_REFUSED_CONNECTIONS);
    return false;
}

static void stop_counting(struct pl_gateway_connection *c)
{
    if (c->is_counted)
        pl_limits_release(pl_gateway_of(&c->http.client)->limits, c->address.network, PL_HOLDING_CONNECTIONS,
                          1);
    c->is_counted = false;
}

bool pl_gateway_connection_pay(struct pl_gateway_connection *c, struct pl_payer payer)
{
    c->retry_after_s = pl_limits_take(pl_gateway_of(&c->http.client)->limits, payer, uv_hrtime());
    if (c->retry_after_s > 0)
        pl_gateway_count_refusal(&c->http.client, PL_REFUSED_RATE);
    return c->retry_after_s == 0;
}

/* A handshake of TLS costs more than most requests, so it counts as one. */
static void opened(struct pl_client *client)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);
    struct pl_gateway *gateway = pl_gateway_of(client);

    gateway->connections++;
    pl_list_init(&c->calls);
    (void)pl_client_address_read(pl_str(client->remote.host), &c->peer);
    c->address = c->peer;
    c->is_of_proxy = pl_proxies_contain(gateway->options.proxies, &c->peer);
    if (c->is_of_proxy)
        return;
    c->is_surplus = !count_for_address(c);
    if (!c->is_counted ||
        (client->tls != NULL &&
         !pl_gateway_connection_pay(c, pl_limits_visitor(gateway->limits, c->peer.network))))
        pl_client_cut(client);
}

static void refuse_surplus(struct pl_gateway_connection *c)
{
    c->is_surplus = false;
    pl_gateway_response_write_last(pl_client_out(&c->http.client), 429, PL_EOVERLOAD,
                                   PL_GATEWAY_TOO_MANY_CONNECTIONS, pl_str(""));
    pl_client_finish(&c->http.client);
}

bool pl_gateway_connection_begin_request(struct pl_gateway_connection *c, const struct pl_http_head *head)
{
    c->retry_after_s = 0;
    if (!c->is_of_proxy)
        return true;
    c->address = c->peer;
    pl_proxies_follow(pl_gateway_of(&c->http.client)->options.proxies, head, &c->address);
    return count_for_address(c);
}

void pl_gateway_connection_end_request(struct pl_gateway_connection *c)
{
    if (c->is_of_proxy && c->socket == NULL && c->download_files == NULL)
        stop_counting(c);
}

bool pl_gateway_connection_is_silent(const struct pl_gateway_connection *c, uint64_t now_ms)
{
    const struct pl_client *client = &c->http.client;

    return client->in_flight == 0 && pl_link_unsent(&client->link) == 0 &&
           now_ms > client->heard_ms + PL_GATEWAY_SILENCE_MS_MAX;
}

/* --- downloads --- */

void pl_gateway_connection_download(struct pl_gateway_connection *c, struct pl_public_files *files,
                                    struct pl_bytes bytes)
{
    c->download_files = pl_public_files_ref(files);
    c->download = bytes;
    c->http.is_lent = true;
    pl_client_hold(&c->http.client);
}

/* Only a client that is gone could be freed here, and that one is held while it is notified. */
static void end_download(struct pl_gateway_connection *c)
{
    pl_public_files_unref(c->download_files);
    c->download_files = NULL;
    c->http.is_lent = false;
    pl_gateway_connection_end_request(c);
    if (c->http.client.blocked)
        pl_client_defer(&c->http.client);
    pl_client_release(&c->http.client);
}

static void send_piece(struct pl_gateway_connection *c)
{
    size_t len = c->download.len < PL_GATEWAY_PIECE_BYTES ? c->download.len : PL_GATEWAY_PIECE_BYTES;

    pl_link_append(&c->http.client.link, pl_bytes(c->download.data, len));
    c->download = pl_bytes(c->download.data + len, c->download.len - len);
    pl_client_heard(&c->http.client);
    pl_client_mark_dirty(&c->http.client);
}

static void notified(struct pl_client *client)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);

    if (c->download_files == NULL)
        return;
    if (pl_client_is_open(client) && pl_link_unsent(&client->link) == 0)
        send_piece(c);
    if (c->download.len == 0 || client->gone)
        end_download(c);
}

/* --- the kind --- */

static size_t consume(struct pl_client *client, struct pl_bytes in)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);
    size_t used;

    if (c->is_surplus) {
        refuse_surplus(c);
        return in.len;
    }
    used = pl_http_connection_kind.consume(client, in);
    if (used == in.len || !c->http.is_lent)
        return used;
    if (c->socket != NULL)
        return used + client->kind->consume(client, pl_bytes(in.data + used, in.len - used));
    client->blocked = client->in_order = true;
    return used;
}

static bool is_owed_more(const struct pl_client *client)
{
    return pl_http_connection_kind.is_owed_more(client);
}

static void tick(struct pl_client *client, uint64_t now_ms)
{
    struct pl_gateway_connection *c = pl_gateway_connection_of(client);

    if (c->is_surplus)
        refuse_surplus(c);
    else if (pl_gateway_connection_is_silent(c, now_ms))
        pl_client_cut(client);
    else
        pl_http_connection_kind.tick(client, now_ms);
}

static void drop_gathered(struct pl_client *client)
{
    pl_http_connection_kind.drop_gathered(client);
}

static void deinit(struct pl_client *client)
{
    pl_gateway_of(client)->connections--;
    stop_counting(pl_gateway_connection_of(client));
    pl_http_connection_kind.deinit(client);
}

static void describe(const struct pl_client *client, struct pl_client_activity *activity)
{
    pl_gateway_call_describe(pl_gateway_connection_of(client), activity);
}

/* The reasons name the flags of the private ports, and are for operators. */
static void refuse(struct pl_buf *out, int rc, const struct pl_reason *why)
{
    (void)why;
    if (rc == PL_ESYNTAX)
        pl_gateway_response_write_last(out, 400, rc, "this port requires TLS: use https://", pl_str(""));
    else
        pl_gateway_response_write_last(out, 503, PL_ECLOSED, "the server takes no more clients now",
                                       pl_str(""));
}

const struct pl_client_kind pl_gateway_connection_kind = {
    .protocol = "gateway",
    .size_bytes = sizeof(struct pl_gateway_connection),
    .opened = opened,
    .consume = consume,
    .is_owed_more = is_owed_more,
    .notified = notified,
    .tick = tick,
    .drop_gathered = drop_gathered,
    .deinit = deinit,
    .describe = describe,
    .refuse = refuse,
};
