/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DATADIR_FORMAT_H
#define PL_STORAGE_DISK_DATADIR_FORMAT_H

#include "storage/disk/datadir.h"

/** The text of a data directory's file `format`. Only datadir.c uses this. */

enum {
    PL_DATADIR_FORMAT_BYTES_MAX = 2048,
    PL_DATADIR_ID_TEXT_BYTES = 2 * PL_DATADIR_ID_BYTES + 1,
    PL_DATADIR_FLUSHES_MAX = 128, /* they must fit into the file, beside all features */
};

/** The shards that have an unfinished flush. */
struct pl_datadir_flushes {
    uint32_t count;
    uint16_t shards[PL_DATADIR_FLUSHES_MAX];
};

/** Returns `text`. */
const char *pl_datadir_id_print(const uint8_t *id, char text[PL_DATADIR_ID_TEXT_BYTES]);

/** The lowest format that can describe the directory, so that as many releases as possible can open it. */
uint32_t pl_datadir_format_of(const struct pl_datadir_facts *facts);

bool pl_datadir_counts_possible(uint32_t shards, uint32_t partitions);

bool pl_datadir_name_possible(struct pl_bytes name);

/** Returns the length. `size` is at least PL_DATADIR_FORMAT_BYTES_MAX. */
size_t pl_datadir_format_print(const struct pl_datadir_facts *facts, const struct pl_datadir_flushes *flushes,
                               char *text, size_t size);

/** `flushes` must be empty, and `path` is only for messages. PL_EFORMAT: of another version. PL_ECORRUPT. */
int pl_datadir_format_parse(const char *text, const char *path, struct pl_datadir_facts *out,
                            struct pl_datadir_flushes *flushes, struct pl_reason *why);

#endif
