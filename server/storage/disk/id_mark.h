/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_ID_MARK_H
#define PL_STORAGE_DISK_ID_MARK_H

#include "storage/disk/datadir.h"

#include <xxhash.h>

/**
 * A mark tells a directory that was made by a release with some feature from an older one, whose owner may want to go back. It is
 * four bytes of the directory's id, which are a hash of the bytes before them. Earlier releases drew those bytes at random, and would
 * refuse another line in `format`. Unlike a file, a mark cannot get lost. A cluster's id has the marks of its founder's.
 *
 * The values are the marks' positions. The first eight bytes must stay random, because they identify the database in stream records.
 */
enum pl_id_mark { PL_ID_MARK_JOB_RESULTS = 8, PL_ID_MARK_RUNS = 12 };

static inline bool pl_id_has_mark(const uint8_t id[PL_DATADIR_ID_BYTES], enum pl_id_mark mark)
{
    return pl_get_le32(id + mark) == (uint32_t)XXH3_64bits(id, mark);
}

/** Give `id` the marks that `model` has, or all of them if that is NULL. */
static inline void pl_id_set_marks(uint8_t id[PL_DATADIR_ID_BYTES], const uint8_t *model)
{
    static const enum pl_id_mark marks[] = { PL_ID_MARK_JOB_RESULTS, PL_ID_MARK_RUNS };

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (model == NULL || pl_id_has_mark(model, marks[i]))
            pl_put_le32(id + marks[i], (uint32_t)XXH3_64bits(id, marks[i]));
}

#endif
