/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_DICTIONARY_FILES_H
#define PL_STORAGE_STORE_DICTIONARY_FILES_H

#include "storage/store/dictionaries.h"
#include "storage/store/piece.h"

/**
 * The third copy of each dictionary. LMDB decides where the two in the tree lie, and they are usually neighbours, so one
 * stretch of bad sectors can destroy both. The third is a file beside the tree:
 *
 *     data/0.mdb-dictionary-ID        checksum u64 ▸ the dictionary        (ID is hexadecimal)
 *
 * The tree alone says which dictionaries exist. The files can be made again from it, so they need no feature.
 */

/** Where the store's files are. NULL: it has none, because it is in memory. */
const struct pl_piece_folder *pl_dictionary_files_folder(const struct pl_store *store);

/** Any thread. `out` is a view of `room`, which the caller frees. PL_ECORRUPT, PL_ENOMEM, or as pl_disk_open(). */
int pl_dictionary_file_read(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                            struct pl_buf *room, struct pl_bytes *out);

/** Any thread. False if the file of a listed dictionary is missing, or differs from the tree. */
bool pl_dictionary_files_match(struct pl_txn *txn);

/* ---- on the writing thread ---- */

/** If the tree of `txn` lacks the dictionary, write it there from its file. PL_ENOTFOUND: neither has it. */
int pl_dictionary_file_restore(struct pl_txn *txn, const struct pl_piece_folder *folder,
                               struct pl_dictionary_id id);

/** Make the file and its name durable. A failure is logged, and is never PL_EIO, because the tree is not affected. */
int pl_dictionary_file_write(struct pl_store *store, struct pl_dictionary_id id, struct pl_bytes content);

/** Failures are ignored, because the next start removes what the list does not name. */
void pl_dictionary_file_remove(struct pl_store *store, struct pl_dictionary_id id);

/** Make the files match the newest commit, which `txn` reads. False: a file could not be written. */
bool pl_dictionary_files_repair(struct pl_txn *txn);

#endif
