/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_BASE64URL_H
#define PL_MODEL_BASE64URL_H

#include "base/bytes.h"

#include <sodium.h>

/**
 * Read base64 with the alphabet for URLs, and without padding (RFC 4648, section 5). Like base64.h it is strict, so all bytes have
 * exactly one spelling. False also if they exceed `capacity`.
 */
[[nodiscard]] static inline bool pl_base64url_decode(struct pl_bytes text, void *out, size_t capacity,
                                                     size_t *len)
{
    /* Where char has a sign, libsodium 1.0.18 takes the bytes beyond ASCII for the alphabet's last letter. */
    for (size_t i = 0; i < text.len; i++)
        if ((uint8_t)text.data[i] >= 0x80)
            return false;
    return sodium_base642bin(out, capacity, text.len > 0 ? text.data : "", text.len, NULL, len, NULL,
                             sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
}

#endif
