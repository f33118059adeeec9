/* SPDX-License-Identifier: MIT */
#include "model/base64url.h"
#include "model/jwt.h"

#include <stdlib.h>

/* Four lines: a key set, a token's header and claims as JSON, and its signature in base64. The first line is also tried as a token. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void append_encoded(struct pl_buf *token, const char *text)
{
    size_t len = sodium_base64_ENCODED_LEN(strlen(text), sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    char *encoded = malloc(len);

    sodium_bin2base64(encoded, len, (const uint8_t *)text, strlen(text),
                      sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    pl_buf_append_format(token, "%s.", encoded);
    free(encoded);
}

static void check(struct pl_bytes token, struct pl_bytes keys)
{
    struct pl_errand errand = { .kind = PL_ERRAND_CHECK_JWT,
                                .arguments = { token, pl_str("issuer"), pl_str("app") } };
    struct pl_arena arena = { 0 };
    struct pl_signed_text text;

    if (pl_jwt_check_claims(&errand, 1000000, &arena, &text)) {
        PL_ASSERT(pl_jwt_claims(token, pl_arena_alloc(&arena, token.len)).len > 0);
        if (pl_jwk_verify(keys, &text) == 0) {
            text.text.len--;
            PL_ASSERT(pl_jwk_verify(keys, &text) != 0);
        }
    } else {
        PL_ASSERT(errand.rc == PL_EREJECTED && errand.problem != NULL);
    }
    pl_arena_deinit(&arena);
}

static const char *take_line(char **rest)
{
    const char *line = strsep(rest, "\n");

    return line != NULL ? line : "";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = memcpy(calloc(size + 1, 1), data, size), *rest = text;
    struct pl_bytes first = pl_str(take_line(&rest));
    struct pl_buf keys = { 0 }, token = { 0 };

    (void)pl_jwk_read_set(first, &keys);
    append_encoded(&token, take_line(&rest));
    append_encoded(&token, take_line(&rest));
    pl_buf_append_bytes(&token, pl_str(take_line(&rest)));
    check(pl_buf_view(&token), pl_buf_view(&keys));
    check(first, pl_buf_view(&keys));
    pl_buf_deinit(&keys);
    pl_buf_deinit(&token);
    free(text);
    return 0;
}
