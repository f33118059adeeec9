/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_FAILING_CRYPTO_H
#define PL_TESTS_UNIT_FAILING_CRYPTO_H

#include <openssl/crypto.h>
#include <stdbool.h>
#include <stdlib.h>

/** OpenSSL's allocations are to fail in turn too, so they go through the test program's own, which are wrapped. */
static void *crypto_malloc(size_t len, const char *file, int line)
{
    (void)file;
    (void)line;
    return malloc(len);
}

static void *crypto_realloc(void *at, size_t len, const char *file, int line)
{
    (void)file;
    (void)line;
    return realloc(at, len);
}

static void crypto_free(void *at, const char *file, int line)
{
    (void)file;
    (void)line;
    free(at);
}

/** Call it before anything else of OpenSSL. */
static bool failing_crypto(void)
{
    return CRYPTO_set_mem_functions(crypto_malloc, crypto_realloc, crypto_free) == 1;
}

#endif
