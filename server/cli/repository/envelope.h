/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_REPOSITORY_ENVELOPE_H
#define PL_CLI_REPOSITORY_ENVELOPE_H

#include "protocol/net/secret.h"

/**
 * Compresses, encrypts and authenticates an object:
 *
 *     0 "PLAR"   4 version u8   5 is encrypted u8   6 length of the content u32   10 salt   42 key check   50 deflate   tag
 *
 * HKDF-SHA256 makes the object's AES-256-GCM key from a secret and the random salt. Each key is used once, so the nonce is zero.
 * The key check comes from the same derivation, and distinguishes a wrong key from a changed object. The tag also covers the
 * header and the object's name, so an object cannot take the place of another. Without encryption the tag is a SHA-256.
 *
 * `secrets` is NULL for no encryption. Otherwise the first one encrypts, and all decrypt.
 */
#define PL_ENVELOPE_MAGIC "PLAR"

/** Replace the content of `out`. PL_ENOMEM. */
int pl_envelope_seal(const struct pl_secrets *secrets, const char *name, struct pl_bytes content,
                     struct pl_buf *out);

/**
 * Replace the content of `out`. `sealed` is decrypted in place. PL_ECONFIG: the key is wrong, missing or not needed.
 * PL_ECORRUPT, PL_EFORMAT, PL_ENOMEM.
 */
int pl_envelope_open(const struct pl_secrets *secrets, const char *name, struct pl_buf *sealed,
                     struct pl_buf *out, struct pl_reason *why);

/* After PL_ECONFIG or PL_EFORMAT from opening: whether one changed byte explains that error. It overwrites `sealed`. */
bool pl_envelope_has_damaged_header(const struct pl_secrets *secrets, const char *name,
                                    struct pl_buf *sealed);

#endif
