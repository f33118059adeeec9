/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_ENCODING_H
#define PL_PROTOCOL_HTTP_ENCODING_H

#include "base/bytes.h"

/**
 * Bodies in gzip or deflate (the zlib format), both ways, and the checksum over a reply. libdeflate does the work. A
 * coder keeps its memory, which is taken when first needed, for the next body. One thread at a time.
 */
enum pl_encoding { PL_ENCODING_IDENTITY, PL_ENCODING_GZIP, PL_ENCODING_DEFLATE };

/** Zeroed memory is a coder. */
struct pl_coder {
    struct libdeflate_compressor *packer;
    struct libdeflate_decompressor *unpacker;
};

void pl_coder_deinit(struct pl_coder *coder);

/** The encoding that a Content-Encoding names; empty is identity. False: it is not supported. */
bool pl_encoding_read(struct pl_bytes text, enum pl_encoding *out);

/** The best of what an Accept-Encoding allows, by its q-values; gzip before deflate. */
enum pl_encoding pl_encoding_choose(struct pl_bytes accepted);

/** "gzip"; empty for identity. */
struct pl_bytes pl_encoding_name(enum pl_encoding encoding);

/**
 * Append the unpacked bytes of `in`. PL_ESYNTAX: it is damaged or cut short, or other bytes follow it
 * (members of gzip may follow one another). PL_ELIMIT: it has more than `most` bytes. PL_ENOMEM.
 */
int pl_coder_unpack(struct pl_coder *coder, enum pl_encoding encoding, struct pl_bytes in, size_t most,
                    struct pl_buf *out);

/** Append the packed bytes of `in`. 0 or PL_ENOMEM; then `out` may have failed (pl_buf_status()) or be unchanged. */
int pl_coder_pack(struct pl_coder *coder, enum pl_encoding encoding, struct pl_bytes in, struct pl_buf *out);

/** The CRC-32 of IEEE 802.3, as in gzip and x-amz-crc32. */
uint32_t pl_encoding_crc32(struct pl_bytes bytes);

#endif
