/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_HTTP_SHARED_H
#define PL_DAEMON_HTTP_HTTP_SHARED_H

#include "base/clock.h"
#include "base/settings.h"
#include "protocol/http/encoding.h"
#include "protocol/http/sigv4.h"

struct pl_http_settings {
    PL_HTTP_SETTINGS(PL_SETTING_FIELD)
};

enum pl_console_setting { PL_CONSOLE_AUTO, PL_CONSOLE_ON, PL_CONSOLE_OFF };

struct pl_client;
struct pl_exchange;

/** What answers a port's requests instead of endpoint.h. Its replies are not packed, and have none of DynamoDB's fields. */
struct pl_http_service {
    /** As pl_endpoint_serve(), with the exchange's `body` as it came. */
    void (*serve)(struct pl_exchange *exchange);
    /** Write a whole reply, after which the connection is closed. `head` is NULL if it could not be read. */
    void (*refuse)(struct pl_client *client, const struct pl_http_head *head, unsigned status);
};

/** The options of HTTP, the same for every loop. */
struct pl_http_options {
    size_t body_bytes_max;    /* as sent, and as unpacked: a longer one is refused with 413 */
    uint64_t head_timeout_ms; /* from a request's first byte to the end of its head; 0: no limit */
    uint32_t body_rate_min; /* average bytes a second; checked once a body has taken as long as a head may */
    struct pl_http_settings settings;
    struct pl_bytes region;                /* in ARNs */
    const struct pl_http_service *service; /* may be NULL */
    bool has_console;
    unsigned console_eval; /* enum pl_eval_setting, for the console's lines */
    struct pl_clock clock;
    struct pl_random random;
};

enum { PL_HTTP_REQUEST_ID_LEN = 52 };

/**
 * What the HTTP connections of one loop share: spare exchanges, the coder's memory, the date as text. Only the
 * loop's thread uses it.
 */
struct pl_http_shared {
    const struct pl_http_options *options;
    struct pl_exchange *spare;
    uint32_t spare_count;
    struct pl_coder coder;
    struct pl_sigv4 sigv4;
    struct pl_buf words; /* scratch: for signatures and for packed bodies */
    uint64_t id_state;
    int64_t date_s; /* the second that `date` shows */
    char date[PL_HTTP_DATE_LEN];
};

/** NULL: no memory. `options` and `keys` are lent until it is freed. */
struct pl_http_shared *pl_http_shared_new(const struct pl_http_options *options,
                                          const struct pl_access_keys *keys);
void pl_http_shared_free(struct pl_http_shared *shared);

int64_t pl_http_shared_now_ms(const struct pl_http_shared *shared);

/** Now, as HTTP writes it; good until the next call. */
struct pl_bytes pl_http_shared_date(struct pl_http_shared *shared);

/** A new request id: 52 characters of 0-9 and A-V. */
void pl_http_shared_write_request_id(struct pl_http_shared *shared, char id[PL_HTTP_REQUEST_ID_LEN]);

#endif
