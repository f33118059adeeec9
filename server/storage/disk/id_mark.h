/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_ID_MARK_H
#define PL_STORAGE_DISK_ID_MARK_H

#include "storage/disk/datadir.h"

#include <xxhash.h>

/**
 * Tells a directory that a release with sorted runs has made from an older one, whose owner may want to go back. A new directory's id
 * ends with a hash of its beginning. Earlier releases drew all of it, and would refuse another line in `format`. Unlike a file, this mark
 * cannot get lost. A cluster's id has it if its founder's has.
 */
enum { PL_ID_MARK_AT = PL_DATADIR_ID_BYTES - 4 };

static inline void pl_id_mark(uint8_t id[PL_DATADIR_ID_BYTES])
{
    pl_put_le32(id + PL_ID_MARK_AT, (uint32_t)XXH3_64bits(id, PL_ID_MARK_AT));
}

static inline bool pl_id_has_mark(const uint8_t id[PL_DATADIR_ID_BYTES])
{
    return pl_get_le32(id + PL_ID_MARK_AT) == (uint32_t)XXH3_64bits(id, PL_ID_MARK_AT);
}

#endif
