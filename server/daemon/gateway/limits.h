/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_GATEWAY_LIMITS_H
#define PL_DAEMON_GATEWAY_LIMITS_H

#include "base/bytes.h"

/**
 * What each session and address has used of one node's gateway. Any thread may call these functions.
 *
 * Rates are token buckets in a table of a fixed size. When it is crowded, the bucket that is nearest to full is forgotten, so
 * those of heavy users stay. What an address holds is counted exactly, and takes memory only while it holds something.
 */
struct pl_limits;

/** `rate` is --gateway-rate. `seed` must be secret, so that nobody can aim at another's bucket. NULL: no memory. */
struct pl_limits *pl_limits_new(uint64_t rate, uint64_t seed);
/** NULL is allowed. */
void pl_limits_free(struct pl_limits *limits);

/** The buckets that pay for a request: that of its address in all, and maybe one of its own. */
struct pl_payer {
    uint64_t address_key, own_key; /* 0: none */
};

/** For a call. `network` is that of struct pl_client_address. Without a `session`, the strangers of an address share a bucket. */
struct pl_payer pl_limits_caller(const struct pl_limits *limits, uint64_t network, struct pl_bytes session);

/** For a request that runs no procedure. */
struct pl_payer pl_limits_visitor(const struct pl_limits *limits, uint64_t network);

/** Count one request, and return 0. Or count nothing, and return the seconds after which there is room. `now_ns` is monotonic. */
uint32_t pl_limits_take(struct pl_limits *limits, struct pl_payer payer, uint64_t now_ns);

/** Count work that is done already as `count` requests. The payer may get into debt. */
void pl_limits_charge(struct pl_limits *limits, struct pl_payer payer, uint64_t count, uint64_t now_ns);

enum pl_holding { PL_HOLDING_CONNECTIONS, PL_HOLDING_WAITING_BYTES, PL_HOLDING_TOTAL };

/** Add to what an address holds, and return the new sum. Returns 0, and adds nothing, beyond `most` or without memory. */
size_t pl_limits_hold(struct pl_limits *limits, uint64_t network, enum pl_holding what, size_t amount,
                      size_t most);
void pl_limits_release(struct pl_limits *limits, uint64_t network, enum pl_holding what, size_t amount);

#endif
