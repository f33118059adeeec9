/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_PLACE_H
#define PL_ENGINE_RECORDS_PLACE_H

#include "engine/records/write_view.h"
#include "model/key.h"

/**
 * The place in the store (struct pl_place of key.h) of one item or index entry, made from its encoded keys. It is
 * good as long as the bytes that it was made from, and `arena`. Each returns 0 or PL_ENOMEM.
 */
int pl_place_make(struct pl_place *out, const struct pl_keyspace *space, struct pl_bytes pk,
                  struct pl_bytes tail, struct pl_arena *arena);

/** The same without a copy: `bytes` has PL_KEY_HEAD_BYTES of room, then pk ▸ tail, and may become the key itself. */
int pl_place_make_in(struct pl_place *out, const struct pl_keyspace *space, char *bytes, size_t pk_len,
                     size_t tail_len, struct pl_arena *arena);

/** The same for entries whose key begins with a second: pl_key_build_at(). */
int pl_place_make_at(struct pl_place *out, const struct pl_keyspace *space, uint64_t second,
                     struct pl_bytes pk, struct pl_bytes tail, struct pl_arena *arena);

bool pl_place_equal(const struct pl_place *a, const struct pl_place *b);

/** The item that stands there now. PL_ENOTFOUND: none. */
int pl_place_get(const struct pl_place *place, const struct pl_write_view *view, struct pl_item *out);

/**
 * Append to `change` the effect that puts `item` there or, with NULL, removes what is there. Other items of a
 * shortened key stay. `scratch` is a buffer to build the record in.
 */
int pl_place_set(const struct pl_place *place, const struct pl_write_view *view, const struct pl_item *item,
                 struct pl_buf *scratch, struct pl_buf *change);

#endif
