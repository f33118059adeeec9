/* SPDX-License-Identifier: MIT */
#include "engine/execute/item_mistakes.h"

#include "engine/execute/expiry.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* The next character in lower case, after any underscores. -1 at the end. */
static int take_letter(struct pl_bytes name, size_t *at)
{
    unsigned char c;

    do {
        if (*at == name.len)
            return -1;
        c = (unsigned char)name.data[(*at)++];
    } while (c == '_');
    return c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}

/* Key attributes often differ by one letter on purpose, as GSI1PK and GSI1SK do. So only case and underscores are ignored. */
static bool is_same_word(struct pl_bytes a, struct pl_bytes b)
{
    size_t in_a = 0, in_b = 0;
    int letter;

    while ((letter = take_letter(a, &in_a)) == take_letter(b, &in_b))
        if (letter < 0)
            return true;
    return false;
}

/* `absent` is not in the item. */
static bool find_other_spelling(struct pl_item item, struct pl_bytes absent, struct pl_bytes *out)
{
    struct pl_value value;

    while (pl_attribute_take(&item.bytes, out, &value))
        if (is_same_word(*out, absent))
            return true;
    return false;
}

/* NULL unless the value looks like a time but will never expire. */
static const char *describe_wrong_time(struct pl_value value, const struct pl_clock *clock)
{
    /* As seconds, the range from here to ten times as much begins in the year 33658. As milliseconds, it is from 2001 to 2286. */
    const int64_t first_ms = INT64_C(1000000000000);
    struct pl_number number;
    int64_t second;

    if (value.type != PL_TYPE_N)
        return value.type == PL_TYPE_S ? "a string" : NULL;
    pl_value_number(value, &number);
    if (!pl_number_floor_int64(&number, &second))
        return NULL;
    if (second >= first_ms && second < 10 * first_ms)
        return "milliseconds";
    /* The clock of a test may be in 1970. */
    if (second > 0 && second <= PL_EXPIRY_AGE_MAX_S &&
        second + PL_EXPIRY_AGE_MAX_S < pl_clock_wall_ms(clock) / 1000)
        return "a duration";
    return NULL;
}

bool pl_item_mistake_in_ttl(const struct pl_table *table, struct pl_item item, const struct pl_clock *clock,
                            struct pl_reason *out)
{
    struct pl_bytes other;
    struct pl_value value;
    const char *found;

    if (pl_item_find(item, table->ttl_attribute, &value)) {
        if ((found = describe_wrong_time(value, clock)) == NULL)
            return false;
        pl_reason_set(out, 0, "table %.*s: %.*s holds %s: write a number of seconds since 1970",
                      NAME(table->name), NAME(table->ttl_attribute), found);
        return true;
    }
    if (!find_other_spelling(item, table->ttl_attribute, &other))
        return false;
    pl_reason_set(out, 0, "table %.*s: ttl names %.*s, but the item has %.*s: check the spelling",
                  NAME(table->name), NAME(table->ttl_attribute), NAME(other));
    return true;
}

bool pl_item_mistake_in_index(const struct pl_table *table, const struct pl_index *index, struct pl_item item,
                              struct pl_reason *out)
{
    const struct pl_key_schema *keys = &index->keys;
    struct pl_bytes other;
    struct pl_value value;

    if (index->projection == PL_PROJECT_FUNCTION)
        return false;
    if (index->vector != NULL && !pl_item_find(item, index->vector->attribute, &value) &&
        find_other_spelling(item, index->vector->attribute, &other)) {
        pl_reason_set(out, 0,
                      "index %.*s/%.*s: its vector is %.*s, but the item has %.*s: check the spelling",
                      NAME(table->name), NAME(index->name), NAME(index->vector->attribute), NAME(other));
        return true;
    }
    for (int i = 0; i < keys->partition_count + keys->sort_count; i++) {
        struct pl_bytes key =
            i < keys->partition_count ? keys->partition[i].name : keys->sort[i - keys->partition_count].name;

        if (pl_item_find(item, key, &value) || !find_other_spelling(item, key, &other))
            continue;
        pl_reason_set(out, 0, "index %.*s/%.*s: its key is %.*s, but the item has %.*s: check the spelling",
                      NAME(table->name), NAME(index->name), NAME(key), NAME(other));
        return true;
    }
    return false;
}
