/* SPDX-License-Identifier: MIT */
#include "daemon/http/http_shared.h"

#include "daemon/http/exchange.h"

#include <stdlib.h>

struct pl_http_shared *pl_http_shared_new(const struct pl_http_options *options,
                                          const struct pl_access_keys *keys)
{
    struct pl_http_shared *shared = calloc(1, sizeof *shared);

    if (shared == NULL)
        return NULL;
    shared->options = options;
    pl_sigv4_init(&shared->sigv4, keys, pl_str("dynamodb"));
    shared->id_state = pl_random_next(&options->random);
    shared->date_s = -1;
    return shared;
}

void pl_http_shared_free(struct pl_http_shared *shared)
{
    while (shared->spare != NULL) {
        struct pl_exchange *exchange = shared->spare;

        shared->spare = exchange->next;
        pl_exchange_free(exchange);
    }
    pl_coder_deinit(&shared->coder);
    pl_sigv4_deinit(&shared->sigv4);
    pl_buf_deinit(&shared->words);
    free(shared);
}

int64_t pl_http_shared_now_ms(const struct pl_http_shared *shared)
{
    return pl_clock_wall_ms(&shared->options->clock);
}

struct pl_bytes pl_http_shared_date(struct pl_http_shared *shared)
{
    int64_t now_s = pl_http_shared_now_ms(shared) / 1000;

    if (now_s != shared->date_s) {
        pl_http_date(now_s, shared->date);
        shared->date_s = now_s;
    }
    return pl_bytes(shared->date, sizeof shared->date);
}

/* splitmix64: no state repeats before 2^64 steps, and loops begin at random ones. */
static uint64_t next_random(struct pl_http_shared *shared)
{
    uint64_t x = shared->id_state += UINT64_C(0x9E3779B97F4A7C15);

    x = (x ^ (x >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
    x = (x ^ (x >> 27)) * UINT64_C(0x94D049BB133111EB);
    return x ^ (x >> 31);
}

/* Eight characters of 0-9 and A-V, each from five bits of a byte. */
static uint64_t spell(uint64_t random)
{
    const uint64_t each = UINT64_C(0x0101010101010101);
    uint64_t digits = random & each * 31, letters = (digits + each * (128 - 10)) >> 7 & each;

    return digits + each * '0' + letters * ('A' - '0' - 10);
}

void pl_http_shared_write_request_id(struct pl_http_shared *shared, char id[PL_HTTP_REQUEST_ID_LEN])
{
    uint64_t eight;

    for (size_t at = 0; at < PL_HTTP_REQUEST_ID_LEN; at += sizeof eight) {
        size_t left = PL_HTTP_REQUEST_ID_LEN - at;

        eight = spell(next_random(shared));
        memcpy(id + at, &eight, left < sizeof eight ? left : sizeof eight);
    }
}
