/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DYNAMO_LISTING_H
#define PL_PROTOCOL_DYNAMO_LISTING_H

#include "protocol/access/key_set.h"
#include "protocol/dynamo/dynamo.h"

/**
 * ListTables or ListStreams for a key that may see only some tables. The answers may come from another node, which knows
 * nothing of the key, so they are filtered afterwards. Further pages are read until the client's own is full: neither its
 * length nor its last name reveals a hidden table.
 */
struct pl_dynamo_listing;

/** For a request with `needs_filter`, whose key is one of `keys`. It keeps a reference to them. NULL: no memory. */
struct pl_dynamo_listing *pl_dynamo_listing_new(const struct pl_dynamo_request *request,
                                                struct pl_key_set *keys);
void pl_dynamo_listing_free(struct pl_dynamo_listing *listing);

/**
 * Take the successful answer in `body`. If `*next` is then empty, `body` has the client's answer. Otherwise `body` is empty,
 * and the call must run again with the input `*next`, which lives until the next of these calls. PL_ENOMEM.
 */
int pl_dynamo_listing_add(struct pl_dynamo_listing *listing, struct pl_buf *body, struct pl_bytes *next);

#endif
