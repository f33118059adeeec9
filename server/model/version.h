/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VERSION_H
#define PL_MODEL_VERSION_H

#include "base/fields.h"
#include "model/operation.h"

/**
 * A version of an item of a global table. Of two versions of an item, the one with the greater timestamp wins.
 *
 *     version   flags u8 (1: expired, 2: deleted) ▸ actor u8 ▸ cascade depth u8 ▸ count u8 ▸ time u64 ▸ incarnation u64 ▸ seen
 *     seen      `count` times, sorted by incarnation: incarnation u64 ▸ time u64                        (little-endian)
 *     row       version ▸ length u32 ▸ item
 */
enum { PL_SEEN_MAX = 32, PL_SEEN_ENTRY_BYTES = 16 };

struct pl_version {
    struct pl_timestamp at;
    bool is_deleted; /* a tombstone */
    enum pl_actor actor;
    uint8_t cascade_depth;
    /** For incarnations other than that of `at`: the time of their last write that this version builds on. */
    struct pl_bytes seen;
};

/** Take the first entry off `*seen`. False at the end. */
bool pl_seen_take(struct pl_bytes *seen, struct pl_timestamp *out);

/** True if `version` is the write at `at`, or its writer knew that one. */
bool pl_version_builds_on(const struct pl_version *version, struct pl_timestamp at);

/* Writers append, and failures show in pl_buf_status(). Readers trust nothing, and return views. */
void pl_version_put(struct pl_buf *out, const struct pl_version *version);
void pl_version_take(struct pl_fields *in, struct pl_version *out);

/** What a page consists of. */
struct pl_version_row {
    struct pl_version version;
    struct pl_item item; /* of a tombstone: the key attributes, or the item that has expired */
};

void pl_version_row_put(struct pl_buf *rows, const struct pl_version_row *row);

/** False at the end, or if `in` fails. */
bool pl_version_row_take(struct pl_fields *in, struct pl_version_row *out);

#endif
