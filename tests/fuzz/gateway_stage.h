/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_FUZZ_GATEWAY_STAGE_H
#define PL_TESTS_FUZZ_GATEWAY_STAGE_H

#include "daemon/gateway/connection.h"
#include "daemon/line/line_call.h"
#include "model/caller.h"
#include "protocol/line/line.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/**
 * One connection of a gateway, without a database. Each line that would reach one must be a single public CALL, or be refused by the
 * parser. Calls are answered at once or after the next bytes, in turn.
 */
static struct pl_line_call *late_call;
static unsigned call_count;

static void check_line(const struct pl_line_call *call, struct pl_bytes text)
{
    struct pl_operation op;
    struct pl_reason why;
    struct pl_line line;

    PL_ASSERT(call->is_public && memchr(text.data, '\n', text.len) == NULL);
    PL_ASSERT(text.len <= call->auth.client->loop->options.settings.line_bytes_max);
    PL_ASSERT(pl_line_read(text, &line, &why) == 0 && line.verb == &pl_verbs[PL_VERB_CALL]);
    pl_operation_init(&op, PL_OP_GET);
    PL_ASSERT(pl_line_parse(&line, &op, &why) != 0 || pl_call_is_public(&op));
    pl_operation_deinit(&op);
}

static void answer_late_call(void)
{
    struct pl_line_call *call = late_call;

    late_call = NULL;
    if (call != NULL)
        call->done(call);
}

__typeof__(pl_line_call_run) __wrap_pl_line_call_run;
void __wrap_pl_line_call_run(struct pl_line_call *call, struct pl_bytes text)
{
    static const char *const replies[] = { "OK 1\n", "ERR ResourceNotFoundException none\n", "" };

    check_line(call, text);
    pl_buf_append_bytes(&call->reply, pl_str(replies[call_count % 3]));
    if (call_count++ % 2 == 0 && late_call == NULL)
        late_call = call;
    else
        call->done(call);
}

static struct pl_loop *open_loop(void)
{
    static struct pl_peer_scratch scratch;
    static struct pl_proxies proxies;
    static struct pl_gateway *gateway;
    static struct pl_loop loop = { .scratch = &scratch, .options.unsent_bytes_max = 1 << 20 };
    struct pl_gateway_options options = { .proxies = &proxies,
                                          .body_bytes_max = 1000,
                                          .connections_max = 10 };

    if (gateway != NULL)
        return &loop;
    /* The address of a pair of sockets is all zeroes. So that is a proxy, and X-Forwarded-For is read. */
    PL_ASSERT(pl_proxies_read("::", &proxies, NULL) == 0);
    PL_ASSERT(uv_loop_init(&loop.uv) == 0 && pl_gateway_open(&options, &gateway, NULL) == 0);
    pl_gateway_adapt_loop(gateway, &loop.options);
    loop.http_shared = pl_http_shared_new(loop.options.http, NULL);
    return &loop;
}

/* Ends a turn of the loop, in which the client has read everything. */
static void end_turn(struct pl_loop *loop, struct pl_client *client)
{
    do {
        answer_late_call();
        pl_buf_clear(pl_client_out(client));
        if (loop->deferred != NULL) {
            loop->deferred = NULL;
            pl_client_resume(client);
        }
    } while (late_call != NULL || loop->deferred != NULL);
}

/** A client sends `opening`, and then `input` in pieces of growing size. Afterwards nothing of it may be left. */
static void talk(struct pl_bytes opening, struct pl_bytes input)
{
    struct pl_loop *loop = open_loop();
    struct pl_gateway *gateway;
    struct pl_client *client;
    int ends[2];

    PL_ASSERT(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    call_count = 0;
    pl_client_open(loop, &pl_gateway_connection_kind, ends[0]);
    client = loop->clients;
    gateway = pl_gateway_of(client);
    client->link.events->received(&client->link, opening);
    for (size_t at = 0, len = 1; at < input.len && pl_client_is_open(client); at += len, len *= 3) {
        client->link.events->received(&client->link,
                                      pl_bytes(input.data + at, len < input.len - at ? len : input.len - at));
        end_turn(loop, client);
    }
    pl_client_cut(client);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    close(ends[1]);
    PL_ASSERT(loop->clients == NULL && gateway->connections + gateway->sockets + gateway->running_calls == 0);
}

#endif
