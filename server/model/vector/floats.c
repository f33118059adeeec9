/* SPDX-License-Identifier: MIT */
#include "model/vector/floats.h"

#include <float.h>

#define INVALID     "One or more parameter values were invalid. "
#define NAME(bytes) (int)(bytes).len, (bytes).data

enum {
    NEGATIVE = 0x40, /* these three: see pl_number_encode() */
    EXPONENT_BIAS = 130,
    FRAME_BYTES = 3,
    PAIRS_MAX = 9, /* later digits are far beyond the precision of a float */
    EXPONENT_MIN = -46,
};

static const double tens[] = { 1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11, 1e12,
                               1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22, 1e23, 1e24, 1e25,
                               1e26, 1e27, 1e28, 1e29, 1e30, 1e31, 1e32, 1e33, 1e34, 1e35, 1e36, 1e37, 1e38,
                               1e39, 1e40, 1e41, 1e42, 1e43, 1e44, 1e45, 1e46, 1e47, 1e48, 1e49, 1e50, 1e51,
                               1e52, 1e53, 1e54, 1e55, 1e56, 1e57, 1e58, 1e59, 1e60, 1e61, 1e62, 1e63 };

/* This takes a few nanoseconds, where pl_number_to_double() takes many times as long. False: the number is too large. */
static inline bool to_float(struct pl_bytes number, float *out)
{
    const double rounds_to_infinity = 0x1.ffffffp127;
    const uint8_t *p = (const uint8_t *)number.data;
    int pairs = (int)number.len - FRAME_BYTES, exponent;
    uint8_t flip = p[0] == NEGATIVE ? 0xFF : 0;
    int64_t digits = 0;
    double value;

    exponent = pairs > 0 ? (p[1] ^ flip) - EXPONENT_BIAS : EXPONENT_MIN - 1;
    *out = 0;
    if (exponent < EXPONENT_MIN || exponent > FLT_MAX_10_EXP)
        return exponent < 0;
    if (pairs > PAIRS_MAX)
        pairs = PAIRS_MAX;
    for (int i = 0; i < pairs; i++)
        digits = digits * 100 + (p[2 + i] ^ flip) - 1;
    exponent -= 2 * pairs - 1;
    value = exponent < 0 ? (double)digits / tens[-exponent] : (double)digits * tens[exponent];
    if (value >= rounds_to_infinity)
        return false;
    *out = (float)(value > FLT_MAX ? FLT_MAX : value) * (float)(1 - 2 * (flip & 1));
    return true;
}

uint32_t pl_floats_from_list(struct pl_bytes payload, uint32_t count_max, float *out, struct pl_bytes *rest)
{
    struct pl_bytes next = payload;
    struct pl_value element;
    uint32_t count = 0;

    while (count < count_max && pl_value_take(&next, &element) && element.type == PL_TYPE_N &&
           to_float(element.payload, &out[count])) {
        count++;
        payload = next;
    }
    *rest = payload;
    return count;
}

static int read_vector(const struct pl_index *index, struct pl_value list, float *out, struct pl_reason *why)
{
    const struct pl_vector_index *vector = index->vector;
    struct pl_bytes rest;
    struct pl_value wrong;
    uint32_t count;

    if (list.type != PL_TYPE_L)
        return pl_reason_set(
            why, PL_EINVALID,
            INVALID
            "Invalid type for parameter %.*s, Expected: 32-bit floating point number list IndexName: %.*s",
            NAME(vector->attribute), NAME(index->name));
    count = pl_floats_from_list(list.payload, vector->dimensions, out, &rest);
    if (count == vector->dimensions && rest.len == 0)
        return 0;
    if (pl_value_count(list) != vector->dimensions)
        return pl_reason_set(
            why, PL_EINVALID,
            INVALID "Invalid size for parameter %.*s, Expected: %u, Actual: %u IndexName: %.*s",
            NAME(vector->attribute), vector->dimensions, pl_value_count(list), NAME(index->name));
    PL_ASSERT(pl_value_take(&rest, &wrong));
    return pl_reason_set(why, PL_EINVALID,
                         INVALID "Invalid type for parameter %.*s[%u], Expected: 32-bit floating point "
                                 "number, Actual: %s. IndexName: %.*s",
                         NAME(vector->attribute), count,
                         wrong.type == PL_TYPE_N ? "a number outside its range" : pl_type_name(wrong.type),
                         NAME(index->name));
}

static bool find(struct pl_item item, struct pl_bytes name, bool skips_null, struct pl_value *out)
{
    return pl_item_find(item, name, out) && !(skips_null && out->type == PL_TYPE_NULL);
}

static int check_types(const struct pl_index *index, const struct pl_key_attribute *attributes, uint8_t count,
                       struct pl_item item, bool skips_nulls, struct pl_reason *why)
{
    struct pl_value value;

    for (uint8_t i = 0; i < count; i++)
        if (find(item, attributes[i].name, skips_nulls || attributes[i].is_optional, &value) &&
            value.type != attributes[i].type)
            return pl_reason_set(why, PL_EINVALID,
                                 INVALID
                                 "Attribute '%.*s' type mismatch. Expected: %s, Actual: %s. IndexName: %.*s",
                                 NAME(attributes[i].name), pl_type_name(attributes[i].type),
                                 pl_type_name(value.type), NAME(index->name));
    return 0;
}

static int read_item(const struct pl_index *index, struct pl_item item, bool is_indexed, float *out,
                     struct pl_reason *why)
{
    const struct pl_key_schema *keys = &index->keys;
    const struct pl_vector_index *vector = index->vector;
    struct pl_value value;
    int rc = check_types(index, keys->partition, keys->partition_count, item, false, why);

    if (rc == 0)
        rc = check_types(index, vector->filters, vector->filter_count, item, is_indexed, why);
    if (rc == 0)
        rc = find(item, vector->attribute, vector->is_optional, &value) ? read_vector(index, value, out, why)
                                                                        : PL_ENOTFOUND;
    if (rc == 0 && keys->partition_count > 0 && !find(item, keys->partition[0].name, true, &value))
        return PL_ENOTFOUND;
    return rc;
}

int pl_floats_from_item(const struct pl_index *index, struct pl_item item, float *out, struct pl_reason *why)
{
    return read_item(index, item, false, out, why);
}

int pl_floats_from_indexed(const struct pl_index *index, struct pl_item item, float *out)
{
    return read_item(index, item, true, out, NULL);
}
