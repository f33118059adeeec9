/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_REFUSAL_H
#define PL_MODEL_REFUSAL_H

#include "model/item.h"

/**
 * The details of a refusal with a code are an item: {"code":"taken","data":...}. A `struct pl_reason` keeps them apart from
 * its message. So whatever logs, stores or quotes the message cannot show them, and no text can pass for them. pl_reason_set() removes
 * them. To pass them on, use pl_reason_copy() or assign the struct.
 */
enum { PL_REFUSAL_BYTES_MAX = 1000 }; /* of the message and the encoded details together */

/** On the line protocol, the details are a ROW that has this text before them, and a brace after them. */
#define PL_REFUSAL_ROW_START "{\"refusal\":"

/** False unless `rc` is PL_EREJECTED and `why`, which may be NULL, has details. `out` is a view into `why`. */
bool pl_reason_details(const struct pl_reason *why, int rc, struct pl_item *out);

/** Add the bytes of such an item, if any, to the message in `why`, which may be NULL. The message is cut to make room. */
void pl_reason_set_details(struct pl_reason *why, struct pl_bytes details);

/** Give `to` the message and details of `from`, and return `rc`. Either may be NULL. They must not be the same. */
int pl_reason_copy(struct pl_reason *to, int rc, const struct pl_reason *from);

#endif
