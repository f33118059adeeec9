/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SYNC_H
#define PL_ENGINE_CATALOG_SYNC_H

#include "engine/catalog/catalog.h"

/**
 * In a ring, every group keeps a copy of the meta group's catalog under the same keys. A group whose version is behind gets
 * all records from one that is ahead, and commits the difference as one change. Bookmarks stay each group's own.
 */

/** A new group commits all records as one change. A journal record holds 8 MiB more, for changes that cannot be refused. */
enum { PL_CATALOG_BYTES_MAX = 24 << 20 };

/** PL_ELIMIT with a message if `next` is larger than both the limit and `before`. PL_ENOMEM. */
int pl_catalog_check_size(const struct pl_catalog *before, const struct pl_catalog *next,
                          struct pl_reason *why);

/** Append all records, as the PUT effects of a change. The snapshot is renewed. PL_ENOMEM, PL_EIO, PL_ECORRUPT. */
int pl_catalog_pack(struct pl_snapshot *snapshot, struct pl_buf *out);

/**
 * Load `packed` into the empty catalog `next`, and append the effects that make the snapshot's records equal to it. Fails as
 * pl_catalog_load().
 */
int pl_catalog_sync(struct pl_bytes packed, struct pl_snapshot *snapshot, struct pl_catalog *next,
                    struct pl_buf *change, struct pl_reason *why);

#endif
