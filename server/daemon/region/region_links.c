/* SPDX-License-Identifier: MIT */
#include "daemon/region/region_links.h"

#include "protocol/line/line_client.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

enum {
    SILENCE_MS = 5000,
    REQUESTS_MAX = 512, /* of one connection: half of a server's default --max-in-flight */
    LINKS_MAX = 128,    /* to one region */
    REFUSING_MS = 5000,
};

struct pl_region_connection {
    struct pl_region_connection *next;
    struct pl_region_links *links;
    struct pl_line_client *client;
    uint32_t region;
    bool is_for_hellos;         /* which must not wait behind pages */
    uint64_t refusing_since_ms; /* 0: the last reply about a table was no error */
};

struct request {
    struct pl_region_connection *link;
    void *call;
    bool is_hello;
};

/* The secret is looked up each time, so a reload of the keys file rotates it. */
static int prove(void *state, struct pl_bytes nonce, struct pl_buf *out, struct pl_reason *why)
{
    const struct pl_region_links *links = ((struct pl_region_connection *)state)->links;
    const struct pl_access_key *key =
        pl_access_key_find(&links->loop->options.settings.access_keys, pl_str(links->user));
    char proof[PL_ACCESS_PROOF_LEN];

    if (key == NULL)
        return pl_reason_set(why, PL_EAUTH, "this server no longer has the key %s of --region-user",
                             links->user);
    pl_access_proof_make(key->secret, nonce, proof);
    pl_buf_append(out, proof, sizeof proof);
    return 0;
}

static void closed(void *state)
{
    struct pl_region_connection *link = state;

    link->links->open--;
    uv_async_send(&link->links->loop->wake);
    free(link);
}

static int open_link(struct pl_region_links *links, uint32_t region, bool is_for_hellos,
                     struct pl_region_connection **out)
{
    struct pl_region_connection *link = malloc(sizeof *link);
    struct pl_line_client_options options = { .loop = &links->loop->uv,
                                              .scratch = &links->loop->scratch->wire,
                                              .addresses = &links->peers->each[region].addresses,
                                              .tls = links->tls,
                                              .user = links->user,
                                              .silence_ms = SILENCE_MS,
                                              .requests_max = REQUESTS_MAX,
                                              .reply_bytes_max = links->reply_bytes_max,
                                              .prove = prove,
                                              .closed = closed,
                                              .state = link };

    if (link == NULL)
        return PL_ENOMEM;
    *link = (struct pl_region_connection){ .links = links, .region = region, .is_for_hellos = is_for_hellos };
    if (pl_line_client_open(&options, &link->client) != 0) {
        free(link);
        return PL_ENOMEM;
    }
    links->open++;
    *out = link;
    return 0;
}

/* A node that is cut off from its cluster still answers, but only with errors. Another node of its region may do better. */
static void judge_address(struct pl_region_connection *link, bool is_error)
{
    uint64_t now_ms = uv_now(&link->links->loop->uv);

    if (!is_error || link->refusing_since_ms == 0)
        link->refusing_since_ms = is_error ? now_ms : 0;
    if (is_error && now_ms - link->refusing_since_ms > REFUSING_MS) {
        link->refusing_since_ms = 0;
        pl_line_client_move_on(link->client);
    }
}

/* Leaves the JSON or the message. */
static int read_reply(struct pl_bytes *text)
{
    struct pl_reply_line line = pl_reply_line_read(*text);

    *text = line.kind == PL_REPLY_OK ? line.text : line.message;
    if (text->len == 0) {
        *text = pl_str("its reply cannot be read");
        return PL_ECLOSED;
    }
    return line.kind == PL_REPLY_OK                     ? 0
           : pl_reply_line_has_code(&line, PL_EINVALID) ? PL_EINVALID
                                                        : PL_ECLOSED;
}

static void done(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct request request = *(struct request *)state;
    struct pl_region_links *links = request.link->links;

    free(state);
    if (rc != 0) {
        reply = pl_str(pl_reason_text(why, rc));
    } else {
        rc = read_reply(&reply);
        judge_address(request.link, rc != 0);
    }
    links->loop->touched = true;
    links->replied(links, request.call, rc, reply);
}

static int send_line(struct pl_region_links *links, uint32_t region, uint32_t timeout_ms,
                     struct request *request)
{
    struct pl_region_connection **at = &links->first;
    int rc = PL_EOVERLOAD;

    for (uint32_t tried = 0; rc == PL_EOVERLOAD && tried < LINKS_MAX; at = &(*at)->next) {
        if (*at == NULL && open_link(links, region, request->is_hello, at) != 0)
            return PL_ENOMEM;
        if ((*at)->region != region || (*at)->is_for_hellos != request->is_hello)
            continue;
        tried++;
        request->link = *at;
        rc = pl_line_client_send_as((*at)->client, pl_buf_view(&links->line), PL_LINE_CLIENT_PATIENT,
                                    timeout_ms, done, request);
    }
    return rc;
}

int pl_region_links_send(struct pl_region_links *links, uint32_t region, struct pl_bytes text,
                         uint32_t timeout_ms, void *call)
{
    struct request *request;
    int rc;

    if (links->is_closing)
        return PL_ECLOSED;
    request = malloc(sizeof *request);
    if (request == NULL)
        return PL_ENOMEM;
    *request = (struct request){ .call = call, .is_hello = pl_bytes_has_prefix(text, pl_str("HELLO ")) };
    pl_buf_clear(&links->line);
    pl_buf_append_bytes(&links->line, pl_str("REGION "));
    pl_buf_append_bytes(&links->line, text);
    rc = pl_buf_status(&links->line) != 0 ? PL_ENOMEM : send_line(links, region, timeout_ms, request);
    if (rc != 0)
        free(request);
    return rc;
}

void pl_region_links_close(struct pl_region_links *links)
{
    links->is_closing = true;
    for (; links->first != NULL; links->first = links->first->next)
        pl_line_client_close(links->first->client);
    pl_buf_deinit(&links->line);
}
