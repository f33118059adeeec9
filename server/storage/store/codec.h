/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_CODEC_H
#define PL_STORAGE_STORE_CODEC_H

#include "storage/store/dictionaries.h"

/**
 * The stored form of a compressed value:
 *
 *     head ▸ F0 (zstd) or F1 (LZ4) ▸ the dictionary's number varint, or 0 ▸ length varint ▸ the compressed rest
 *
 * Only some kinds of keys have such values. A plain value of those kinds has a format byte below F0, and the *head* is what comes
 * before that byte. Short values use LZ4, which shrinks them as much as zstd does, and reads them faster.
 */

/** True if values under this key may be compressed. */
bool pl_codec_takes(struct pl_bytes key);

/** True if the plain value under such a key is neither too short nor too long for that. */
bool pl_codec_takes_value(struct pl_bytes key, struct pl_bytes value);

/** True if the stored value needs a dictionary. */
bool pl_codec_find_dictionary(struct pl_bytes key, struct pl_bytes stored, struct pl_dictionary_id *out);

/** Zeroes are a new one. Only the store's writing thread may use one. */
struct pl_encoder {
    ZSTD_CCtx *zstd;
    struct pl_buf out;
};

void pl_encoder_deinit(struct pl_encoder *encoder);

/**
 * The form to store, as a view that lasts until the next call. It is `value` itself if compression would save little, or lacks
 * memory. `dictionary` may be NULL.
 */
struct pl_bytes pl_encode(struct pl_encoder *encoder, struct pl_dictionary *dictionary, struct pl_bytes key,
                          struct pl_bytes value);

enum { PL_DECODER_DICTIONARIES = 4 };

/** Owns the values that it has decompressed, as a stack. Zeroes with `cache` set are a new one. */
struct pl_decoder {
    struct pl_dictionary_cache *cache;
    struct pl_dictionary
        *recent[PL_DECODER_DICTIONARIES]; /* references, which spare most reads the cache's lock */
    uint32_t next_recent;
    ZSTD_DCtx *zstd;
    struct pl_decoded *newest;
    size_t count;
};

void pl_decoder_deinit(struct pl_decoder *decoder);

/** If `*value`, which was read in `txn`, is compressed, replace it by a view of the plain one. PL_ENOMEM, PL_ECORRUPT. */
int pl_decode(struct pl_decoder *decoder, struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *value);

/** Free all values but the oldest `kept_count`. */
void pl_decoder_release(struct pl_decoder *decoder, size_t kept_count);

#endif
