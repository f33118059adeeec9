/* SPDX-License-Identifier: MIT */
#include "model/password.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>

/* OWASP's least parameters. An imported hash may have higher ones, up to what a server can afford for a stranger. */
enum { PASSES = 2, MEMORY_KIB = 19 * 1024, PASSES_MAX = 16, MEMORY_KIB_MAX = 256 * 1024 };

static_assert(PL_PASSWORD_HASH_BYTES == crypto_pwhash_STRBYTES);

static int make_hash(struct pl_bytes password, char out[PL_PASSWORD_HASH_BYTES])
{
    return crypto_pwhash_str_alg(out, password.data, password.len, PASSES, (size_t)MEMORY_KIB << 10,
                                 crypto_pwhash_ALG_ARGON2ID13) == 0
               ? 0
               : PL_ENOMEM;
}

static bool has_parameter(const char *hash, const char *prefix, unsigned long most)
{
    const char *at = strstr(hash, prefix);

    return at != NULL && strtoul(at + strlen(prefix), NULL, 10) <= most;
}

static bool is_usable(const char *hash)
{
    return crypto_pwhash_str_needs_rehash(hash, PASSES, (size_t)MEMORY_KIB << 10) >= 0 &&
           has_parameter(hash, "$m=", MEMORY_KIB_MAX) && has_parameter(hash, ",t=", PASSES_MAX);
}

static int check(struct pl_bytes password, struct pl_bytes stored)
{
    char hash[PL_PASSWORD_HASH_BYTES] = "";

    if (stored.len > 0 && stored.len < sizeof hash)
        memcpy(hash, stored.data, stored.len);
    if (!is_usable(hash))
        return make_hash(password, hash) == 0 ? PL_EREJECTED : PL_ENOMEM;
    errno = 0;
    if (crypto_pwhash_str_verify(hash, password.data, password.len) == 0)
        return 0;
    return errno == ENOMEM ? PL_ENOMEM : PL_EREJECTED;
}

void pl_password_run(struct pl_errand *errand)
{
    PL_ASSERT(sodium_init() >= 0);
    errand->rc = errand->kind == PL_ERRAND_HASH_PASSWORD ? make_hash(errand->password, errand->hash)
                                                         : check(errand->password, errand->stored_hash);
    errand->problem = errand->rc == PL_EREJECTED ? "the password is wrong" : pl_error_sentence(errand->rc);
}

bool pl_secrets_are_equal(struct pl_bytes a, struct pl_bytes b)
{
    return a.len == b.len && (a.len == 0 || sodium_memcmp(a.data, b.data, a.len) == 0);
}
