/* SPDX-License-Identifier: MIT */
#include "protocol/http/encoding.h"

#include "base/error.h"

#include <libdeflate.h>

enum {
    LEVEL = 1,       /* fast: clients wait while replies are packed */
    ROOM_MIN = 4096, /* for what is unpacked */
    USUAL_RATIO = 4, /* of JSON, unpacked to packed */
};

void pl_coder_deinit(struct pl_coder *coder)
{
    libdeflate_free_compressor(coder->packer);
    libdeflate_free_decompressor(coder->unpacker);
    *coder = (struct pl_coder){ 0 };
}

/* --- names --- */

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c + ('a' - 'A')) : c;
}

static bool is_word(struct pl_bytes text, const char *word)
{
    size_t i = 0;

    while (i < text.len && word[i] != '\0' && lower(text.data[i]) == word[i])
        i++;
    return i == text.len && word[i] == '\0';
}

bool pl_encoding_read(struct pl_bytes text, enum pl_encoding *out)
{
    if (text.len == 0 || is_word(text, "identity"))
        *out = PL_ENCODING_IDENTITY;
    else if (is_word(text, "gzip") || is_word(text, "x-gzip"))
        *out = PL_ENCODING_GZIP;
    else if (is_word(text, "deflate"))
        *out = PL_ENCODING_DEFLATE;
    else
        return false;
    return true;
}

struct pl_bytes pl_encoding_name(enum pl_encoding encoding)
{
    return pl_str(encoding == PL_ENCODING_GZIP ? "gzip" : encoding == PL_ENCODING_DEFLATE ? "deflate" : "");
}

/* Cut the text before the first `separator` off `*rest`. */
static struct pl_bytes cut(struct pl_bytes *rest, char separator)
{
    const char *at = memchr(rest->data, separator, rest->len);
    struct pl_bytes first = *rest;

    if (at == NULL) {
        *rest = pl_bytes(rest->data + rest->len, 0);
        return pl_bytes_trim(first);
    }
    first.len = (size_t)(at - rest->data);
    *rest = pl_bytes(at + 1, rest->len - first.len - 1);
    return pl_bytes_trim(first);
}

/* q=0.5 in thousandths. An invalid weight counts as 0. */
static unsigned read_weight(struct pl_bytes parameters)
{
    struct pl_bytes text = cut(&parameters, ';');
    unsigned weight, unit = 1000;

    if (text.len == 0)
        return 1000;
    if (text.len < 3 || lower(text.data[0]) != 'q' || text.data[1] != '=')
        return 0;
    if (text.data[2] != '0' && text.data[2] != '1')
        return 0;
    weight = text.data[2] == '1' ? 1000 : 0;
    for (size_t i = 4; i < text.len && i < 7 && text.data[3] == '.'; i++) {
        unit /= 10;
        if (text.data[i] < '0' || text.data[i] > '9')
            return 0;
        weight += (unsigned)(text.data[i] - '0') * unit;
    }
    return weight > 1000 ? 1000 : weight;
}

enum pl_encoding pl_encoding_choose(struct pl_bytes accepted)
{
    unsigned any = 0, gzip = 0, deflate = 0;
    bool has_gzip = false, has_deflate = false;

    while (accepted.len > 0) {
        struct pl_bytes parameters = cut(&accepted, ','), name = cut(&parameters, ';');
        unsigned weight = read_weight(parameters);

        if (is_word(name, "gzip") || is_word(name, "x-gzip")) {
            gzip = weight;
            has_gzip = true;
        } else if (is_word(name, "deflate")) {
            deflate = weight;
            has_deflate = true;
        } else if (is_word(name, "*")) {
            any = weight;
        }
    }
    gzip = has_gzip ? gzip : any;
    deflate = has_deflate ? deflate : any;
    if (gzip == 0 && deflate == 0)
        return PL_ENCODING_IDENTITY;
    return gzip >= deflate ? PL_ENCODING_GZIP : PL_ENCODING_DEFLATE;
}

/* --- unpacking --- */

/*
 * Unpack one member of gzip, or the whole of a deflate body, and step over it. libdeflate needs room for all of the
 * result, whose length nobody knows. Where it does not fit, the room is doubled and the work begins again.
 */
static int unpack_member(struct pl_coder *coder, enum pl_encoding encoding, struct pl_bytes *in, size_t most,
                         struct pl_buf *out)
{
    size_t left = most - out->len, room = in->len * USUAL_RATIO + ROOM_MIN, used, len;
    enum libdeflate_result result;

    for (;; room *= 2) {
        char *at = pl_buf_reserve(out, room < left ? room : left + 1);

        if (at == NULL)
            return PL_ENOMEM;
        result =
            (encoding == PL_ENCODING_GZIP ? libdeflate_gzip_decompress_ex : libdeflate_zlib_decompress_ex)(
                coder->unpacker, in->data, in->len, at, room < left ? room : left, &used, &len);
        if (result != LIBDEFLATE_INSUFFICIENT_SPACE)
            break;
        if (room >= left)
            return PL_ELIMIT;
    }
    if (result != LIBDEFLATE_SUCCESS)
        return PL_ESYNTAX;
    out->len += len;
    *in = pl_bytes(in->data + used, in->len - used);
    return 0;
}

int pl_coder_unpack(struct pl_coder *coder, enum pl_encoding encoding, struct pl_bytes in, size_t most,
                    struct pl_buf *out)
{
    int rc;

    PL_ASSERT(out->len <= most && encoding != PL_ENCODING_IDENTITY);
    if (coder->unpacker == NULL)
        coder->unpacker = libdeflate_alloc_decompressor();
    if (coder->unpacker == NULL)
        return PL_ENOMEM;
    do
        rc = unpack_member(coder, encoding, &in, most, out);
    while (rc == 0 && in.len > 0 && encoding == PL_ENCODING_GZIP);
    return rc == 0 && in.len > 0 ? PL_ESYNTAX : rc;
}

/* --- packing --- */

int pl_coder_pack(struct pl_coder *coder, enum pl_encoding encoding, struct pl_bytes in, struct pl_buf *out)
{
    bool gzip = encoding == PL_ENCODING_GZIP;
    size_t room, len;
    char *at;

    if (coder->packer == NULL)
        coder->packer = libdeflate_alloc_compressor(LEVEL);
    if (coder->packer == NULL)
        return PL_ENOMEM;
    room = (gzip ? libdeflate_gzip_compress_bound : libdeflate_zlib_compress_bound)(coder->packer, in.len);
    at = pl_buf_reserve(out, room);
    if (at == NULL)
        return PL_ENOMEM;
    len = (gzip ? libdeflate_gzip_compress : libdeflate_zlib_compress)(coder->packer, in.data, in.len, at,
                                                                       room);
    PL_ASSERT(len > 0); /* there was room for all of it */
    out->len += len;
    return 0;
}

uint32_t pl_encoding_crc32(struct pl_bytes bytes)
{
    return libdeflate_crc32(0, bytes.data, bytes.len);
}
