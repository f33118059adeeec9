/* SPDX-License-Identifier: MIT */
#include "daemon/line/connection.h"
#include "node/node_instance.h"

#include <stdlib.h>

/*
 * The input is what a client without a key sends to a server with access keys. There is no engine behind the connection, so
 * a request that is let through to it crashes. Afterwards the owner of a key authenticates, and the same proof is refused
 * when it comes again.
 */
static const struct pl_access_key key = { { "app", 3 }, { "a secret that is in no seed", 27 } };

/* HELLO needs no key, and tells the database's identity. */
__typeof__(pl_node_facts) __wrap_pl_node_facts;
const struct pl_datadir_facts *__wrap_pl_node_facts(const struct pl_node *node)
{
    static const struct pl_datadir_facts facts;

    (void)node;
    return &facts;
}

__typeof__(pl_node_instance) __wrap_pl_node_instance;
void __wrap_pl_node_instance(struct pl_node *node, char out[PL_INSTANCE_TEXT_BYTES])
{
    (void)node;
    pl_instance_format((struct pl_instance){ .start = 1 }, PL_INSTANCE_OF_SERVER, out);
}

static uint64_t next_random(void *state)
{
    return *(uint64_t *)state += UINT64_C(0x9E3779B97F4A7C15);
}

static struct pl_connection *open_connection(struct pl_loop *loop)
{
    struct pl_connection *c = calloc(1, sizeof *c);

    if (c == NULL || uv_tcp_init(&loop->uv, &c->client.link.tcp) != 0)
        abort();
    c->client.kind = &pl_connection_kind;
    c->client.loop = loop;
    return c;
}

static void let_go(uv_handle_t *handle)
{
    (void)handle;
}

static void close_connection(struct pl_connection *c)
{
    uv_close((uv_handle_t *)&c->client.link.tcp, let_go);
    uv_run(&c->client.loop->uv, UV_RUN_DEFAULT);
    pl_buf_deinit(&c->client.link.out);
    pl_auth_deinit(&c->auth);
    free(c);
}

/* As the loop does it, but a delayed verdict is due at the next attempt. */
static void say(struct pl_connection *c, struct pl_bytes text)
{
    size_t used;

    do {
        if (c->auth.due_ms != 0)
            c->auth.due_ms = 1;
        c->client.blocked = false;
        used = pl_connection_kind.consume(&c->client, text);
        text = pl_bytes(text.data + used, text.len - used);
        pl_buf_clear(&c->client.link.out);
    } while (text.len > 0 && (used > 0 || c->client.blocked));
}

static void prove(struct pl_connection *c, char line[96])
{
    say(c, pl_str("AUTH app\n"));
    memcpy(line, "AUTH app ", 9);
    pl_access_proof_make(key.secret, pl_bytes(c->auth.nonce, sizeof c->auth.nonce), line + 9);
    line[9 + PL_ACCESS_PROOF_LEN] = '\n';
    say(c, pl_bytes(line, 10 + PL_ACCESS_PROOF_LEN));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_loop loop;
    uint64_t seed = 1;
    struct pl_connection *c;
    char line[96];

    loop = (struct pl_loop){
        .options = { .settings = { .access_keys = { &key, 1 }, .line_bytes_max = 4096, .in_flight_max = 8 },
                     .unsent_bytes_max = 1 << 20,
                     .random = { next_random, &seed } },
    };
    if (uv_loop_init(&loop.uv) != 0)
        abort();
    c = open_connection(&loop);
    say(c, pl_bytes(data, size));
    if (c->auth.key != NULL)
        abort();
    c->skipping = c->client.ignores_input = false; /* a new line begins */
    c->scanned_bytes = 0;
    prove(c, line);
    if (c->auth.key != &key)
        abort();
    say(c, pl_bytes(line, 10 + PL_ACCESS_PROOF_LEN));
    if (c->auth.key != NULL)
        abort();
    close_connection(c);
    if (uv_loop_close(&loop.uv) != 0)
        abort();
    return 0;
}
