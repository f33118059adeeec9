/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_VERSION_H
#define PL_ENGINE_RECORDS_VERSION_H

#include "engine/records/place.h"
#include "engine/records/region_record.h"
#include "engine/records/stream.h"
#include "model/version.h"

/**
 * The versions of a global table's items, and each partition's list of changes. Every key that has a version has exactly one
 * entry in the list, which moves to the end with each change. Other regions pull along that list (region_read.h).
 *
 *     key     the item's key, with kind VERSION and the table's versions id
 *     value   a record (record.h) of: sequence u64 ▸ version (model/version.h)
 *
 *     key     partition u16 ▸ CHANGED ▸ versions id u32 ▸ sequence u64                        (big-endian)
 *     value   is deleted u8 ▸ source u64 ▸ length of pk u16 ▸ pk ▸ tail                       (little-endian)
 *
 * The table's `versions_id` counts its tombstones (counters.h). Failures are PL_ENOMEM, PL_EIO and PL_ECORRUPT.
 */
struct pl_stored_version {
    struct pl_version version;
    uint64_t
        sequence; /* of its entry; 0: an item from before the table was global, which is not listed yet */
};

/** An entry of the list. */
struct pl_changed {
    uint64_t sequence;
    bool is_deleted;
    uint64_t source; /* the incarnation that has sent the version; 0: it was made here */
    struct pl_bytes pk, tail;
};

/** The work on one key. pl_version_locate() or pl_version_locate_at() sets the second part. */
struct pl_version_work {
    const struct pl_write_view *view;
    const struct pl_table *table; /* a global one */
    uint32_t partition_count;
    struct pl_arena *arena;         /* has all that is returned, unless it is a view into the store */
    struct pl_region_writer writer; /* only for storing a version */

    struct pl_bytes pk, tail;
    struct pl_place item_place, place;
    uint16_t partition;
};

/** PL_EREGION unless the table's state allows clients to read, or with `writes` to write. `why` may be NULL. */
int pl_version_admit(const struct pl_table *table, bool writes, struct pl_reason *why);

int pl_version_locate(struct pl_version_work *work, struct pl_bytes pk, struct pl_bytes tail);

/** The same if the item's place is known. */
int pl_version_locate_at(struct pl_version_work *work, struct pl_bytes pk, struct pl_bytes tail,
                         struct pl_place item_place);

/** The same for the key of `item`. PL_EINVALID: it has no valid one. `scratch` is overwritten. */
int pl_version_locate_item(struct pl_version_work *work, struct pl_item item, struct pl_buf *scratch);

/** Whether the table has rejoined, and may still have items from before. */
bool pl_version_has_old_items(const struct pl_table *table);

/** The key's version. `has_item` says whether its item exists. PL_ENOTFOUND: there is neither. */
int pl_version_get(const struct pl_version_work *work, bool has_item, struct pl_stored_version *out);

/** Read what a VERSION record holds for one key. */
int pl_version_read(struct pl_item stored, struct pl_stored_version *out);

/**
 * Complete the version of a write that is made here, whose `is_deleted`, `actor` and `cascade_depth` are set. It beats `before`,
 * or if that is NULL, all that was purged from the partition.
 */
int pl_version_make(const struct pl_version_work *work, const struct pl_stored_version *before,
                    int64_t now_ms, struct pl_version *version);

/**
 * What an expiry's tombstone says about its item. It is stored as a last entry of `seen`, whose incarnation is all ones, so older
 * releases pass it on.
 */
struct pl_expiry_note {
    uint64_t second;   /* at which it was due */
    bool has_only_key; /* so the key is its image (early_expiry.h) */
};

int pl_version_add_note(struct pl_version *tombstone, struct pl_expiry_note note, struct pl_arena *arena);

/** Remove the note from `version`. False if it has none. */
bool pl_version_take_note(struct pl_version *version, struct pl_expiry_note *out);

/** The version that beats the expiry of `before`, and loses to all that beat `before`. Every region makes the same one. */
int pl_version_revive(const struct pl_version *before, struct pl_arena *arena, struct pl_version *out);

/** Append the effects that replace `before` by `after`, which came from `source`. One of both may be NULL. */
int pl_version_replace(const struct pl_version_work *work, const struct pl_stored_version *before,
                       const struct pl_stored_version *after, uint64_t source, struct pl_buf *scratch,
                       struct pl_buf *change);

/** To which region a stream record attributes the version. */
struct pl_stream_origin pl_version_origin(const struct pl_global *global, const struct pl_version *version);

/* ---- the list ---- */

/** A view into `key`. */
struct pl_bytes pl_changed_key(uint8_t key[PL_STREAM_KEY_BYTES], uint16_t partition, uint32_t versions_id,
                               uint64_t sequence);

/** These walk upwards over one partition's list, as pl_stream_seek() does. The walk's `stream_id` is the versions id. */
int pl_changed_seek(const struct pl_stream_walk *walk, uint64_t sequence, struct pl_changed *out);
int pl_changed_next(const struct pl_stream_walk *walk, struct pl_changed *out);

/** The sequence number of the last entry; 0: the list is empty. Ends the walk. */
int pl_changed_last(const struct pl_stream_walk *walk, uint64_t *out);

#endif
