/* SPDX-License-Identifier: MIT */
#include "cli/repository/envelope.h"

#include "base/clock.h"

#include <libdeflate.h>
#include <nettle/gcm.h>
#include <nettle/hkdf.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>

enum { VERSION = 1, SALT_BYTES = 32, CHECK_BYTES = 8, TAG_BYTES = 16, COMPRESSION_LEVEL = 1 };
enum {
    AT_VERSION = 4,
    AT_IS_ENCRYPTED,
    AT_LENGTH,
    AT_SALT = AT_LENGTH + 4,
    AT_CHECK = AT_SALT + SALT_BYTES,
    HEADER_BYTES = AT_CHECK + CHECK_BYTES,
};

static void update_hmac(void *hmac, size_t len, const uint8_t *data)
{
    hmac_sha256_update(hmac, len, data);
}

static void digest_hmac(void *hmac, size_t len, uint8_t *out)
{
    hmac_sha256_digest(hmac, len, out);
}

static void derive(const struct pl_secret *secret, const uint8_t *salt, const char *purpose, size_t len,
                   uint8_t *out)
{
    struct hmac_sha256_ctx hmac;
    uint8_t extracted[SHA256_DIGEST_SIZE];

    hmac_sha256_set_key(&hmac, SALT_BYTES, salt);
    hkdf_extract(&hmac, update_hmac, digest_hmac, sizeof extracted, secret->len,
                 (const uint8_t *)secret->text, extracted);
    hmac_sha256_set_key(&hmac, sizeof extracted, extracted);
    hkdf_expand(&hmac, update_hmac, digest_hmac, sizeof extracted, strlen(purpose), (const uint8_t *)purpose,
                len, out);
    explicit_bzero(extracted, sizeof extracted);
    explicit_bzero(&hmac, sizeof hmac);
}

static void derive_check(const struct pl_secret *secret, const uint8_t *header, uint8_t out[CHECK_BYTES])
{
    derive(secret, header + AT_SALT, "perilune archive key check", CHECK_BYTES, out);
}

/* GCM takes its associated data in whole blocks, so the header and the name enter as their hash. */
static void begin_hash(struct sha256_ctx *sha256, const char *name, const uint8_t *header)
{
    sha256_init(sha256);
    sha256_update(sha256, HEADER_BYTES, header);
    sha256_update(sha256, strlen(name) + 1, (const uint8_t *)name);
}

typedef void (*cipher_fn)(struct gcm_aes256_ctx *gcm, size_t len, uint8_t *to, const uint8_t *from);

/* Encrypt or decrypt the `len` bytes after the header in place, and compute the tag. `secret` may be NULL. */
static void transform(const struct pl_secret *secret, cipher_fn cipher, const char *name, uint8_t *header,
                      size_t len, uint8_t tag[TAG_BYTES])
{
    static const uint8_t nonce[GCM_IV_SIZE];
    uint8_t key[AES256_KEY_SIZE], associated[SHA256_DIGEST_SIZE], *body = header + HEADER_BYTES;
    struct gcm_aes256_ctx gcm;
    struct sha256_ctx sha256;

    begin_hash(&sha256, name, header);
    if (secret == NULL) {
        sha256_update(&sha256, len, body);
        sha256_digest(&sha256, TAG_BYTES, tag);
        return;
    }
    sha256_digest(&sha256, sizeof associated, associated);
    derive(secret, header + AT_SALT, "perilune archive key", sizeof key, key);
    gcm_aes256_set_key(&gcm, key);
    gcm_aes256_set_iv(&gcm, sizeof nonce, nonce);
    gcm_aes256_update(&gcm, sizeof associated, associated);
    cipher(&gcm, len, body, body);
    gcm_aes256_digest(&gcm, TAG_BYTES, tag);
    explicit_bzero(key, sizeof key);
    explicit_bzero(&gcm, sizeof gcm);
}

/* ---- sealing ---------------------------------------------------------------------------------------- */

/* An unencrypted object has a salt too, so that two writers never produce equal bytes. */
static void write_header(const struct pl_secret *secret, size_t content_len, uint8_t *header)
{
    struct pl_random random = pl_random_system();

    memset(header, 0, HEADER_BYTES);
    memcpy(header, PL_ENVELOPE_MAGIC, AT_VERSION);
    header[AT_VERSION] = VERSION;
    header[AT_IS_ENCRYPTED] = secret != NULL;
    pl_put_le32(header + AT_LENGTH, (uint32_t)content_len);
    for (size_t i = 0; i < SALT_BYTES; i += sizeof(uint64_t))
        pl_put_le64(header + AT_SALT + i, pl_random_next(&random));
    if (secret != NULL)
        derive_check(secret, header, header + AT_CHECK);
}

int pl_envelope_seal(const struct pl_secrets *secrets, const char *name, struct pl_bytes content,
                     struct pl_buf *out)
{
    const struct pl_secret *secret = secrets != NULL ? &secrets->each[0] : NULL;
    struct libdeflate_compressor *compressor = libdeflate_alloc_compressor(COMPRESSION_LEVEL);
    size_t len = libdeflate_deflate_compress_bound(NULL, content.len);
    uint8_t *header;

    PL_ASSERT(content.len <= UINT32_MAX);
    pl_buf_clear(out);
    header = (uint8_t *)pl_buf_reserve(out, HEADER_BYTES + len + TAG_BYTES);
    if (compressor != NULL && header != NULL) {
        write_header(secret, content.len, header);
        len = libdeflate_deflate_compress(compressor, content.data, content.len, header + HEADER_BYTES, len);
        transform(secret, gcm_aes256_encrypt, name, header, len, header + HEADER_BYTES + len);
        out->len = HEADER_BYTES + len + TAG_BYTES;
    }
    libdeflate_free_compressor(compressor);
    return out->len > 0 ? 0 : PL_ENOMEM;
}

/* ---- opening ---------------------------------------------------------------------------------------- */

static int damaged(const char *name, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECORRUPT, "the object %s is damaged, or was changed or renamed", name);
}

/* With a key, an unencrypted object is refused, because anybody who can write to the repository could have made it. */
static int find_secret(const struct pl_secrets *secrets, const char *name, const uint8_t *header,
                       const struct pl_secret **out, struct pl_reason *why)
{
    uint8_t check[CHECK_BYTES];

    if (secrets == NULL)
        return header[AT_IS_ENCRYPTED]
                   ? pl_reason_set(why, PL_ECONFIG, "the object %s is encrypted: use --key-file", name)
                   : 0;
    if (!header[AT_IS_ENCRYPTED])
        return pl_reason_set(
            why, PL_ECONFIG,
            "the object %s is not encrypted: if the archive was made with --unencrypted, use that flag",
            name);
    for (uint32_t i = 0; i < secrets->count; i++) {
        derive_check(&secrets->each[i], header, check);
        if (memeql_sec(check, header + AT_CHECK, CHECK_BYTES)) {
            *out = &secrets->each[i];
            return 0;
        }
    }
    return pl_reason_set(why, PL_ECONFIG, "wrong key: no line of the key file decrypts the object %s", name);
}

static int decompress(const uint8_t *header, size_t len, struct pl_buf *out)
{
    struct libdeflate_decompressor *decompressor = libdeflate_alloc_decompressor();
    size_t content_len = pl_get_le32(header + AT_LENGTH);
    char *content;
    int rc = PL_ENOMEM;

    pl_buf_clear(out);
    content = pl_buf_reserve(out, content_len + 1);
    if (decompressor != NULL && content != NULL)
        rc = libdeflate_deflate_decompress(decompressor, header + HEADER_BYTES, len, content, content_len,
                                           NULL) == LIBDEFLATE_SUCCESS
                 ? 0
                 : PL_ECORRUPT;
    if (rc == 0)
        out->len = content_len;
    libdeflate_free_decompressor(decompressor);
    return rc;
}

int pl_envelope_open(const struct pl_secrets *secrets, const char *name, struct pl_buf *sealed,
                     struct pl_buf *out, struct pl_reason *why)
{
    uint8_t *header = (uint8_t *)sealed->data, tag[TAG_BYTES];
    const struct pl_secret *secret = NULL;
    size_t len;
    int rc;

    if (sealed->len < HEADER_BYTES + TAG_BYTES || memcmp(header, PL_ENVELOPE_MAGIC, AT_VERSION) != 0)
        return damaged(name, why);
    if (header[AT_VERSION] != VERSION)
        return pl_reason_set(
            why, PL_EFORMAT,
            "the object %s has format %d, and this version reads format %d: use a newer Perilune", name,
            header[AT_VERSION], VERSION);
    rc = find_secret(secrets, name, header, &secret, why);
    if (rc != 0)
        return rc;
    len = sealed->len - HEADER_BYTES - TAG_BYTES;
    transform(secret, gcm_aes256_decrypt, name, header, len, tag);
    rc = memeql_sec(tag, header + HEADER_BYTES + len, TAG_BYTES) ? decompress(header, len, out) : PL_ECORRUPT;
    return rc == PL_ECORRUPT ? damaged(name, why) : rc;
}

/* Whether another value of one byte of the salt or the key check would make the key fit. */
static bool nearly_fits(const struct pl_secret *secret, uint8_t *header)
{
    uint8_t check[CHECK_BYTES];
    bool fits = false;

    for (size_t at = AT_SALT; at < HEADER_BYTES; at++) {
        for (unsigned bits = 1; !fits && bits <= UINT8_MAX; bits++) {
            header[at] ^= (uint8_t)bits;
            derive_check(secret, header, check);
            fits = memeql_sec(check, header + AT_CHECK, CHECK_BYTES);
            header[at] ^= (uint8_t)bits;
        }
    }
    return fits;
}

bool pl_envelope_has_damaged_header(const struct pl_secrets *secrets, const char *name, struct pl_buf *sealed)
{
    uint8_t *header = (uint8_t *)sealed->data;
    struct pl_buf content = { 0 };
    bool is_damaged;

    if (sealed->len < HEADER_BYTES)
        return true;
    header[AT_VERSION] = VERSION;
    header[AT_IS_ENCRYPTED] = secrets != NULL;
    is_damaged = pl_envelope_open(secrets, name, sealed, &content, NULL) == 0;
    pl_buf_deinit(&content);
    for (uint32_t i = 0; !is_damaged && secrets != NULL && i < secrets->count; i++)
        is_damaged = nearly_fits(&secrets->each[i], header);
    return is_damaged;
}
