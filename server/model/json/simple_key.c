/* SPDX-License-Identifier: MIT */
#include "model/json/simple_key.h"

#include "model/json/run.h"

enum { DIGITS_MAX = 18 }; /* far from every limit of numbers */

/* ---- reading ---- */

static inline const char *take_string(const char *at, const char *end, struct pl_bytes *out)
{
    uint64_t high = 0;

    at = pl_simple_take_text(at, end, "\"");
    if (at == NULL)
        return NULL;
    *out = pl_bytes(at, (size_t)(pl_json_run(at, end, &high) - at));
    if (out->len == 0 || ((high & PL_JSON_HIGH_BITS) != 0 && !pl_bytes_is_utf8(*out)))
        return NULL;
    return pl_simple_take_text(at + out->len, end, "\"");
}

const char *pl_simple_take_string(const char *at, const char *end, struct pl_bytes *out)
{
    return take_string(at, end, out);
}

static const char *take_natural(const char *at, const char *end, struct pl_bytes *out)
{
    const char *from = at;

    if (at == NULL)
        return NULL;
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    *out = pl_bytes(from, (size_t)(at - from));
    return out->len == 1 || (out->len > 1 && out->len <= DIGITS_MAX && *from != '0') ? at : NULL;
}

static const char *take_plain_value(const char *at, const char *end, struct pl_simple_attribute *out)
{
    out->type = pl_simple_take_text(at, end, "\"") != NULL ? PL_TYPE_S : PL_TYPE_N;
    return out->type == PL_TYPE_S ? take_string(at, end, &out->text) : take_natural(at, end, &out->text);
}

static const char *take_typed_value(const char *at, const char *end, struct pl_simple_attribute *out)
{
    const char *string = pl_simple_take_text(at, end, "{\"S\"");

    out->type = string != NULL ? PL_TYPE_S : PL_TYPE_N;
    if (string != NULL) {
        at = pl_simple_take_string(pl_simple_take_separator(string, end, ':'), end, &out->text);
        return pl_simple_take_text(at, end, "}");
    }
    at = pl_simple_take_separator(pl_simple_take_text(at, end, "{\"N\""), end, ':');
    return pl_simple_take_text(take_natural(pl_simple_take_text(at, end, "\""), end, &out->text), end, "\"}");
}

const char *pl_simple_take_key(const char *at, const char *end, enum pl_json_dialect dialect,
                               struct pl_simple_key *out)
{
    at = pl_simple_take_text(at, end, "{");
    for (out->count = 0; at != NULL && out->count < 2; at = pl_simple_take_separator(at, end, ',')) {
        struct pl_simple_attribute *attribute = &out->attributes[out->count++];

        at = pl_simple_take_separator(take_string(at, end, &attribute->name), end, ':');
        at = dialect == PL_JSON_PLAIN ? take_plain_value(at, end, attribute)
                                      : take_typed_value(at, end, attribute);
        if (pl_simple_take_text(at, end, "}") != NULL)
            return at + 1;
    }
    return NULL;
}

/* ---- encoding ---- */

static inline bool matches(const struct pl_simple_attribute *given, const struct pl_key_attribute *wanted)
{
    return given->type == wanted->type && pl_bytes_equal(given->name, wanted->name);
}

static inline size_t encoded_bytes_max(const struct pl_simple_attribute *attribute)
{
    return attribute->type == PL_TYPE_N ? PL_NUMBER_ENCODED_MAX : attribute->text.len + 2;
}

/* As pl_key_append_component(). A string without escapes has no zero byte. */
static inline uint16_t encode(const struct pl_simple_attribute *attribute, char *to)
{
    struct pl_bytes text = attribute->text;
    struct pl_number number;

    if (attribute->type == PL_TYPE_N) {
        PL_ASSERT(pl_number_parse(text, &number, NULL) == 0);
        return (uint16_t)pl_number_encode(&number, (uint8_t *)to);
    }
    memcpy(to, text.data, text.len);
    pl_put_be16(to + text.len, 0x0001);
    return (uint16_t)(text.len + 2);
}

bool pl_simple_key_encode(const struct pl_simple_key *key, const struct pl_key_schema *schema,
                          struct pl_encoded_key *out)
{
    bool has_sort = key->count == 2, is_swapped = has_sort && matches(&key->attributes[0], schema->sort);
    const struct pl_simple_attribute *pk = &key->attributes[is_swapped], *sk = &key->attributes[!is_swapped];

    if (schema->partition_count != 1 || schema->sort_count != key->count - 1 ||
        !matches(pk, schema->partition) || encoded_bytes_max(pk) > PL_KEY_PLAIN_PK_MAX)
        return false;
    out->pk_len = encode(pk, out->bytes + PL_KEY_HEAD_BYTES);
    out->tail_len = 0;
    if (!has_sort)
        return true;
    if (!matches(sk, schema->sort) ||
        PL_KEY_HEAD_BYTES + out->pk_len + encoded_bytes_max(sk) >= PL_KEY_BYTES_MAX)
        return false;
    out->tail_len = encode(sk, out->bytes + PL_KEY_HEAD_BYTES + out->pk_len);
    return true;
}
