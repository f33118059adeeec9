/* SPDX-License-Identifier: MIT */
#include "storage/store/codec.h"

#include "storage/store/discards.h"

#include <stdlib.h>

enum { MARK_ZSTD = 0xf0, MARK_LZ4 = 0xf1 };
enum { PLAIN_BYTES_MIN = 32, ZSTD_BYTES_MIN = 512, ZSTD_LEVEL = 1, SAVED_ONE_IN = 8 };

/* From model/key.h and engine/records/history.h. Index entries and expiries lie between items and streams. */
enum { KIND_ITEM = 16, KIND_STREAM = 21, KIND_HISTORY = 34, HISTORY_HEAD_BYTES = 24 };

bool pl_codec_takes(struct pl_bytes key)
{
    uint8_t kind = key.len > PL_SPAN_BYTES ? (uint8_t)key.data[PL_STORE_KIND_AT] : 0;

    return (kind >= KIND_ITEM && kind <= KIND_STREAM) || kind == KIND_HISTORY;
}

static size_t head_len_of(struct pl_bytes key)
{
    return key.data[PL_STORE_KIND_AT] == KIND_HISTORY ? HISTORY_HEAD_BYTES : 0;
}

bool pl_codec_takes_value(struct pl_bytes key, struct pl_bytes value)
{
    return value.len >= head_len_of(key) + PLAIN_BYTES_MIN && value.len <= PL_STORE_VALUE_MAX;
}

/* ---- compressing. Both libraries give 0 here if the result does not fit, or memory is lacking ---- */

static size_t compress_lz4(struct pl_dictionary *dictionary, struct pl_bytes plain, char *to, size_t capacity)
{
    LZ4_stream_t stream;

    if (dictionary == NULL)
        return (size_t)LZ4_compress_default(plain.data, to, (int)plain.len, (int)capacity);
    if (dictionary->lz4_encoder == NULL) {
        dictionary->lz4_encoder = LZ4_createStream();
        if (dictionary->lz4_encoder == NULL)
            return 0;
        LZ4_loadDict(dictionary->lz4_encoder, dictionary->content, (int)dictionary->len);
    }
    stream = *dictionary->lz4_encoder; /* a copy, because no value may refer to an earlier one */
    return (size_t)LZ4_compress_fast_continue(&stream, plain.data, to, (int)plain.len, (int)capacity, 1);
}

static size_t compress_zstd(struct pl_encoder *encoder, struct pl_dictionary *dictionary,
                            struct pl_bytes plain, char *to, size_t capacity)
{
    size_t len;

    if (encoder->zstd == NULL)
        encoder->zstd = ZSTD_createCCtx();
    if (dictionary != NULL && dictionary->zstd_encoder == NULL)
        dictionary->zstd_encoder = ZSTD_createCDict(dictionary->content, dictionary->len, ZSTD_LEVEL);
    if (encoder->zstd == NULL || (dictionary != NULL && dictionary->zstd_encoder == NULL))
        return 0;
    len = dictionary == NULL
              ? ZSTD_compressCCtx(encoder->zstd, to, capacity, plain.data, plain.len, ZSTD_LEVEL)
              : ZSTD_compress_usingCDict(encoder->zstd, to, capacity, plain.data, plain.len,
                                         dictionary->zstd_encoder);
    return ZSTD_isError(len) ? 0 : len;
}

struct pl_bytes pl_encode(struct pl_encoder *encoder, struct pl_dictionary *dictionary, struct pl_bytes key,
                          struct pl_bytes value)
{
    struct pl_buf *out = &encoder->out;
    size_t head_len = head_len_of(key), len;
    struct pl_bytes plain;
    char *to;

    if (!pl_codec_takes_value(key, value))
        return value;
    plain = pl_bytes(value.data + head_len, value.len - head_len);
    pl_buf_clear(out);
    pl_buf_append(out, value.data, head_len);
    pl_buf_append_byte(out, plain.len < ZSTD_BYTES_MIN ? MARK_LZ4 : MARK_ZSTD);
    pl_buf_append_varint(out, dictionary == NULL ? 0 : pl_get_be32(dictionary->id.number));
    pl_buf_append_varint(out, (uint32_t)plain.len);
    to = pl_buf_reserve(out, plain.len);
    if (to == NULL || pl_buf_status(out) != 0)
        return value;
    len = plain.len < ZSTD_BYTES_MIN ? compress_lz4(dictionary, plain, to, plain.len)
                                     : compress_zstd(encoder, dictionary, plain, to, plain.len);
    out->len += len;
    return len == 0 || out->len > value.len - value.len / SAVED_ONE_IN ? value : pl_buf_view(out);
}

void pl_encoder_deinit(struct pl_encoder *encoder)
{
    ZSTD_freeCCtx(encoder->zstd);
    encoder->zstd = NULL;
    pl_buf_deinit(&encoder->out);
}

/* ---- decompressing ---- */

struct pl_decoded {
    struct pl_decoded *older;
    char bytes[];
};

struct frame {
    size_t head_len;
    uint8_t mark;
    uint32_t number, plain_len;
    struct pl_bytes rest;
};

/* Returns 1 if the value is compressed, 0 if it is plain, or PL_ECORRUPT. */
static int read_frame(struct pl_bytes key, struct pl_bytes stored, struct frame *out)
{
    if (!pl_codec_takes(key) || stored.len <= head_len_of(key))
        return 0;
    out->head_len = head_len_of(key);
    out->mark = (uint8_t)stored.data[out->head_len];
    if (out->mark < MARK_ZSTD)
        return 0;
    out->rest = pl_bytes(stored.data + out->head_len + 1, stored.len - out->head_len - 1);
    if (out->mark > MARK_LZ4 || !pl_bytes_take_varint(&out->rest, &out->number) ||
        !pl_bytes_take_varint(&out->rest, &out->plain_len) || out->plain_len > PL_STORE_VALUE_MAX)
        return PL_ECORRUPT;
    return 1;
}

bool pl_codec_find_dictionary(struct pl_bytes key, struct pl_bytes stored, struct pl_dictionary_id *out)
{
    struct frame frame;

    if (read_frame(key, stored, &frame) != 1 || frame.number == 0)
        return false;
    *out = pl_dictionary_id_of(key, frame.number);
    return true;
}

static int find_dictionary(struct pl_decoder *decoder, struct pl_txn *txn, struct pl_dictionary_id id,
                           struct pl_dictionary **out)
{
    int rc;

    for (int i = 0; i < PL_DECODER_DICTIONARIES; i++)
        if (pl_dictionary_has_id(decoder->recent[i], id)) {
            *out = decoder->recent[i];
            return 0;
        }
    rc = pl_dictionary_cache_get(decoder->cache, txn, id, out);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? PL_ECORRUPT : rc;
    pl_dictionary_unref(decoder->recent[decoder->next_recent]);
    decoder->recent[decoder->next_recent] = *out;
    decoder->next_recent = (decoder->next_recent + 1) % PL_DECODER_DICTIONARIES;
    return 0;
}

static int decompress(struct pl_decoder *decoder, const struct pl_dictionary *dictionary,
                      const struct frame *frame, char *to)
{
    size_t len;

    if (frame->mark == MARK_LZ4) {
        struct pl_bytes content =
            dictionary == NULL ? pl_str("") : pl_bytes(dictionary->content, dictionary->len);

        len = (size_t)LZ4_decompress_safe_usingDict(frame->rest.data, to, (int)frame->rest.len,
                                                    (int)frame->plain_len, content.data, (int)content.len);
    } else {
        if (decoder->zstd == NULL)
            decoder->zstd = ZSTD_createDCtx();
        if (decoder->zstd == NULL)
            return PL_ENOMEM;
        len =
            ZSTD_decompress_usingDDict(decoder->zstd, to, frame->plain_len, frame->rest.data, frame->rest.len,
                                       dictionary == NULL ? NULL : dictionary->zstd_decoder);
    }
    return len == frame->plain_len ? 0 : PL_ECORRUPT;
}

int pl_decode(struct pl_decoder *decoder, struct pl_txn *txn, struct pl_bytes key, struct pl_bytes *value)
{
    struct pl_dictionary *dictionary = NULL;
    struct pl_decoded *decoded;
    struct frame frame;
    int rc = read_frame(key, *value, &frame);

    if (rc != 1)
        return rc;
    rc = frame.number == 0
             ? 0
             : find_dictionary(decoder, txn, pl_dictionary_id_of(key, frame.number), &dictionary);
    if (rc != 0)
        return rc;
    decoded = malloc(sizeof *decoded + frame.head_len + frame.plain_len);
    if (decoded == NULL)
        return PL_ENOMEM;
    decoded->older = decoder->newest;
    decoder->newest = decoded;
    decoder->count++;
    memcpy(decoded->bytes, value->data, frame.head_len);
    rc = decompress(decoder, dictionary, &frame, decoded->bytes + frame.head_len);
    if (rc == 0)
        *value = pl_bytes(decoded->bytes, frame.head_len + frame.plain_len);
    return rc;
}

void pl_decoder_release(struct pl_decoder *decoder, size_t kept_count)
{
    for (; decoder->count > kept_count; decoder->count--) {
        struct pl_decoded *decoded = decoder->newest;

        decoder->newest = decoded->older;
        free(decoded);
    }
}

void pl_decoder_deinit(struct pl_decoder *decoder)
{
    pl_decoder_release(decoder, 0);
    for (int i = 0; i < PL_DECODER_DICTIONARIES; i++)
        pl_dictionary_unref(decoder->recent[i]);
    ZSTD_freeDCtx(decoder->zstd);
}
