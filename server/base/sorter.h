/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_SORTER_H
#define PL_BASE_SORTER_H

#include "base/bytes.h"
#include "base/error.h"

/**
 * A stable merge sort of more records than fit into memory.
 *
 *     add ─▸ memory ─ sort, when it is full ─▸ file: │ run │ run │ run │ ─┐
 *               ╰──────────── the last run ───────────────────────────────┴─▸ merge ─▸ take
 *
 * The file has no name, so nobody else can open it, and it goes with the process. It takes at most a third of its disk's free
 * space. Without room, or if the file cannot be written, the sorter is *full*, which is no failure: its user takes the records
 * out, and goes on with the next *portion*. One thread at a time may use a sorter. A large run is sorted and written by a thread of its own.
 */
struct pl_sorter;

struct pl_sorter_options {
    const char *folder; /* for the file; outlives the sorter */
    size_t
        memory_bytes; /* of one run, of which it holds two. A merge takes up to 64 MiB, depending on the number of runs */
    uint64_t reserve_bytes; /* of the disk's free space, which do not count as free */
};

/** Records are sorted by `order`, and then by `key`. */
struct pl_sorted {
    uint64_t order;
    struct pl_bytes key, value;
};

/** NULL: no memory. */
struct pl_sorter *pl_sorter_new(const struct pl_sorter_options *options);
/** NULL is allowed. */
void pl_sorter_free(struct pl_sorter *sorter);

/** Copy a record, even if the sorter is full. Not while records are being taken. After PL_ENOMEM, the sorter can only be freed. */
[[nodiscard]] int pl_sorter_add(struct pl_sorter *sorter, struct pl_sorted record);

bool pl_sorter_is_full(const struct pl_sorter *sorter);

/** The records of this portion, including those that were taken. */
uint64_t pl_sorter_count(const struct pl_sorter *sorter);

/** True if the sorter has a file, and others have filled its disk up to the reserve. Freeing the sorter gives the space back. */
bool pl_sorter_crowds_disk(const struct pl_sorter *sorter);

/**
 * Returns 1 and the next record, which is valid until the next call. Returns 0 after the last one, and is then empty. After
 * PL_ENOMEM or PL_EIO, the sorter can only be freed.
 */
[[nodiscard]] int pl_sorter_take(struct pl_sorter *sorter, struct pl_sorted *out);

#endif
