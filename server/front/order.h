/* SPDX-License-Identifier: MIT */
#ifndef PL_FRONT_ORDER_H
#define PL_FRONT_ORDER_H

#include "front/request.h"

/**
 * With several groups, requests of one connection go different ways, and any may be sent again. So one without a tag leaves
 * only when the earlier ones that it must not overtake are answered. Only eventual reads may pass each other. After ORDER KEY,
 * so may requests for different partition keys.
 */

/** Set `request->order` for one that is parsed, and about to be scattered. */
void pl_order_classify(struct pl_request *request, bool by_key);

/** `first` begins the connection's requests without a tag, which may or may not include `request` yet. */
bool pl_order_may_leave(const struct pl_request *first, const struct pl_request *request);

#endif
