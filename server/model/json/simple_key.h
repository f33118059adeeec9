/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_JSON_SIMPLE_KEY_H
#define PL_MODEL_JSON_SIMPLE_KEY_H

#include "model/json/json.h"
#include "model/key.h"
#include "model/table.h"

/**
 * A *simple* key goes from a request's JSON to the store key without becoming an item. It has one or two attributes,
 * which are strings without escapes or natural numbers. Its only white space is one blank after a colon or comma.
 *
 *     {"K":"a","N":7}                  PL_JSON_PLAIN
 *     {"K":{"S":"a"},"N":{"N":"7"}}    PL_JSON_TYPED
 *
 * Nothing here reports errors. Whatever it does not accept is left to the general reader, which knows all the rules.
 */
struct pl_simple_key {
    struct pl_simple_attribute {
        struct pl_bytes name, text; /* views of the JSON */
        enum pl_type type;          /* S or N */
    } attributes[2];
    uint32_t count;
};

/** `bytes` has PL_KEY_HEAD_BYTES of room and then pk ▸ tail, which are short enough for pl_key_complete(). */
struct pl_encoded_key {
    uint16_t pk_len, tail_len;
    char bytes[PL_KEY_BYTES_MAX];
};

/*
 * Each of these returns what follows, or NULL if the text is not as expected. `at` may be NULL, so calls can be
 * chained.
 */

static inline const char *pl_simple_take_text(const char *at, const char *end, const char *text)
{
    size_t len = strlen(text);

    return at != NULL && (size_t)(end - at) >= len && memcmp(at, text, len) == 0 ? at + len : NULL;
}

/** A colon or comma, and the blank that Python puts after it. */
static inline const char *pl_simple_take_separator(const char *at, const char *end, char separator)
{
    if (at == NULL || at == end || *at != separator)
        return NULL;
    return end - at > 1 && at[1] == ' ' ? at + 2 : at + 1;
}

/** A string that is not empty. */
const char *pl_simple_take_string(const char *at, const char *end, struct pl_bytes *out);
const char *pl_simple_take_key(const char *at, const char *end, enum pl_json_dialect dialect,
                               struct pl_simple_key *out);

/** False if `key` is not a key of a table with this schema, or if its store key would be shortened. */
bool pl_simple_key_encode(const struct pl_simple_key *key, const struct pl_key_schema *schema,
                          struct pl_encoded_key *out);

#endif
