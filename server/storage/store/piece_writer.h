/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PIECE_WRITER_H
#define PL_STORAGE_STORE_PIECE_WRITER_H

#include "storage/store/piece_cursor.h"

/**
 * Writes one piece (piece.h), and sends it to the disk in small, paced parts. Its filter and index wait in memory, where they take a few
 * percent of its size. Failures are PL_EFULL and PL_ENOMEM, which may pass, and PL_EIO.
 */
struct pl_piece_writer;

/** `folder` outlives the writer. A lack of descriptors is PL_ENOMEM. */
int pl_piece_writer_open(const struct pl_piece_folder *folder, uint64_t number, struct pl_piece_writer **out,
                         struct pl_reason *why);

/** Removes the file, unless it was finished. NULL is allowed. */
void pl_piece_writer_close(struct pl_piece_writer *writer);

/** Keys must grow. `dead_bytes`: see struct pl_piece_facts. After a failure, close the writer. */
int pl_piece_writer_add(struct pl_piece_writer *writer, const struct pl_run_record *record,
                        uint64_t dead_bytes, struct pl_reason *why);

/** True if it has `bytes` of records, or as many keys as its memory allows. */
bool pl_piece_writer_is_full(const struct pl_piece_writer *writer, uint64_t bytes);

/** Complete the file, sync it but not its name, and map it. It must have a record. The caller owns the piece. */
int pl_piece_writer_finish(struct pl_piece_writer *writer, struct pl_piece **out, struct pl_reason *why);

#endif
