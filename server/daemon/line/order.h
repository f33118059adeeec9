/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_ORDER_H
#define PL_DAEMON_LINE_ORDER_H

#include "daemon/line/request.h"

/**
 * With several groups, requests of one connection go different ways, and any may be sent again. So one without a tag leaves
 * only when the earlier ones that it must not overtake are answered. Only eventual reads may pass each other. After ORDER KEY,
 * so may requests for different partition keys, and after ORDER ITEM those for different items.
 */

/** What a connection has under way. Zeroes are a new one. */
struct pl_order {
    enum pl_line_order scope;
    uint32_t strict;  /* requests without a tag that are no eventual reads */
    uint32_t keyless; /* requests without a tag whose `order` has no key */
    uint8_t
        keyed[256]; /* the others, by the hash's low bits. A count that has reached its limit stays there */
};

/** Set `request->order` for one that is parsed, and about to be scattered, and count it. True: it can certainly leave. */
bool pl_order_add(struct pl_order *order, struct pl_request *request);
/** It is answered. */
void pl_order_remove(struct pl_order *order, const struct pl_request *request);

/** `first` begins the connection's requests without a tag, which may or may not include `request` yet. */
bool pl_order_may_leave(const struct pl_request *first, const struct pl_request *request);

#endif
