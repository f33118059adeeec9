/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_EARLY_EXPIRY_H
#define PL_ENGINE_RECORDS_EARLY_EXPIRY_H

#include "engine/records/version.h"

/**
 * What lets a global table survive an expiry by a wrong clock.
 *
 * If some region may lack the version that has expired, its item stays as the *image* of the tombstone. It is sent in the place of
 * the key, and deleted with the tombstone. A region that gets the tombstone too early stores the item instead, and notes it as
 * *kept*. That ends with its own expiry, or else the item is sent to the others again (engine/maintenance/purge.h).
 *
 *     key     partition u16 ▸ REGION ▸ versions id u32 ▸ all ones u64 ▸ tag u8 ▸ hash of pk u64 ▸ hash of tail u64
 *     image   time u64 ▸ incarnation u64 ▸ item
 *     kept    time u64 ▸ incarnation u64 ▸ length of pk u32 ▸ pk ▸ tail
 *
 * Older releases never read these records, and delete them with the table. Each names its version, so one that they leave
 * behind does no harm, and no feature is needed. `work` is located. Failures are PL_ENOMEM, PL_EIO and PL_ECORRUPT.
 */
enum { PL_EARLY_EXPIRY_KEY_BYTES = PL_KEY_PREFIX_BYTES + 1 + 8 + 8 };

/**
 * Store `item` as the image of the tombstone at `at`, unless all other regions have that version. `sequence` is the entry that it
 * had in the list here, or 0. The incarnation `source` needs no image.
 */
int pl_image_set(const struct pl_version_work *work, struct pl_timestamp at, struct pl_item item,
                 uint64_t sequence, uint64_t source, struct pl_buf *change);

/** A view into the store. PL_ENOTFOUND: the tombstone has none. */
int pl_image_get(const struct pl_version_work *work, struct pl_timestamp at, struct pl_item *out);

int pl_image_delete(const struct pl_version_work *work, struct pl_buf *change);

void pl_kept_set(const struct pl_version_work *work, struct pl_timestamp at, struct pl_buf *change);

/** A walk over a partition's kept items. It starts as zeroes, and may go on in a later snapshot. */
struct pl_kept_walk {
    uint8_t key[PL_EARLY_EXPIRY_KEY_BYTES]; /* of the last record */
};

/** Locate `work` at the next one, which was kept in the version `*at`. PL_ENOTFOUND: there is no more. */
int pl_kept_next(struct pl_kept_walk *walk, uint16_t partition, struct pl_version_work *work,
                 struct pl_timestamp *at);

void pl_kept_delete(const struct pl_kept_walk *walk, struct pl_buf *change);

#endif
