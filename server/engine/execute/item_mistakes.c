/* SPDX-License-Identifier: MIT */
#include "engine/execute/item_mistakes.h"

#include "engine/execute/expiry.h"

#include <limits.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { KEY_BYTES_SHOWN = 200, KEYLESS_ITEMS_MAX = 100 };

/* The next character in lower case, after any underscores and spaces. -1 at the end. */
static int take_letter(struct pl_bytes name, size_t *at)
{
    unsigned char c;

    do {
        if (*at == name.len)
            return -1;
        c = (unsigned char)name.data[(*at)++];
    } while (c == '_' || c == ' ');
    return c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}

/* Key attributes often differ by one letter on purpose, as GSI1PK and GSI1SK do. So only case and separators are ignored. */
static bool is_same_word(struct pl_bytes a, struct pl_bytes b)
{
    size_t in_a = 0, in_b = 0;
    int letter;

    while ((letter = take_letter(a, &in_a)) == take_letter(b, &in_b))
        if (letter < 0)
            return true;
    return false;
}

/* `written` is `name` followed by a type, as in "Embedding:L", or by a path into `value`, as in "Address.City". */
static bool has_suffix(struct pl_bytes written, struct pl_bytes name, struct pl_value value)
{
    struct pl_bytes rest;

    if (written.len <= name.len || !pl_bytes_has_prefix(written, name))
        return false;
    rest = pl_bytes(written.data + name.len + 1, written.len - name.len - 1);
    switch (written.data[name.len]) {
    case ':':
        rest.len -= rest.len > 0 && rest.data[rest.len - 1] == '?';
        return value.type == PL_TYPE_L || pl_type_from_name(rest) != 0;
    case '.':
        return value.type == PL_TYPE_M;
    default:
        return written.data[name.len] == '[' && value.type == PL_TYPE_L;
    }
}

/* `absent` is not in the item. */
static bool find_other_spelling(struct pl_item item, struct pl_bytes absent, struct pl_bytes *out)
{
    struct pl_value value;

    while (pl_attribute_take(&item.bytes, out, &value))
        if (is_same_word(*out, absent) || has_suffix(absent, *out, value) || has_suffix(*out, absent, value))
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

/* ---- indexes ---------------------------------------------------------------------------------------- */

static struct pl_bytes key_at(const struct pl_key_schema *keys, int i)
{
    return i < keys->partition_count ? keys->partition[i].name : keys->sort[i - keys->partition_count].name;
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
        struct pl_bytes key = key_at(keys, i);

        if (pl_item_find(item, key, &value) || !find_other_spelling(item, key, &other))
            continue;
        pl_reason_set(out, 0, "index %.*s/%.*s: its key is %.*s, but the item has %.*s: check the spelling",
                      NAME(table->name), NAME(index->name), NAME(key), NAME(other));
        return true;
    }
    return false;
}

static bool lists_input(const struct pl_index *index, struct pl_bytes name)
{
    for (uint32_t i = 0; i < index->input_count; i++)
        if (pl_bytes_equal(index->inputs[i], name))
            return true;
    return false;
}

bool pl_item_mistake_in_inputs(const struct pl_table *table, const struct pl_index *index,
                               struct pl_item item, struct pl_reason *out)
{
    struct pl_bytes other;
    struct pl_value value;

    for (const struct pl_bytes *input = index->inputs; input < index->inputs + index->input_count; input++) {
        if (pl_item_find(item, *input, &value) || !find_other_spelling(item, *input, &other) ||
            lists_input(index, other))
            continue;
        pl_reason_set(out, 0, "index %.*s/%.*s: from names %.*s, but the item has %.*s: check the spelling",
                      NAME(table->name), NAME(index->name), NAME(*input), NAME(other));
        return true;
    }
    return false;
}

void pl_item_mistake_note_entry(const struct pl_index *index)
{
    if (atomic_load_explicit(&index->keyless_items, memory_order_relaxed) != UINT_MAX)
        atomic_store((atomic_uint *)&index->keyless_items, UINT_MAX);
}

/* The function has returned its entries under names, as in entries[tag] = { Tag = tag }. */
static bool has_nested(struct pl_item entry, struct pl_bytes key)
{
    struct pl_value value, inner;
    struct pl_bytes name;

    while (pl_attribute_take(&entry.bytes, &name, &value))
        if (value.type == PL_TYPE_M && pl_item_find((struct pl_item){ .bytes = value.payload }, key, &inner))
            return true;
    return false;
}

bool pl_item_mistake_in_entry(const struct pl_table *table, const struct pl_index *index, struct pl_item item,
                              struct pl_item entry, bool is_listed, struct pl_reason *out)
{
    const struct pl_key_schema *keys = &index->keys;
    unsigned keyless = atomic_load(&index->keyless_items);
    struct pl_bytes other;
    struct pl_value value;

    if (keyless < KEYLESS_ITEMS_MAX)
        atomic_store((atomic_uint *)&index->keyless_items, keyless + 1);
    for (int i = 0; i < keys->partition_count + keys->sort_count; i++) {
        struct pl_bytes key = key_at(keys, i);

        if (pl_item_find(entry, key, &value) || pl_item_find(item, key, &value))
            continue;
        if (find_other_spelling(entry, key, &other)) {
            pl_reason_set(out, 0,
                          "index %.*s/%.*s: its key is %.*s, but the entry has %.*s: check the spelling",
                          NAME(table->name), NAME(index->name), NAME(key), NAME(other));
            return true;
        }
        if (keyless == UINT_MAX || pl_declared_types_is_optional(table->attributes, key))
            continue;
        if (keyless == KEYLESS_ITEMS_MAX - 1 || (is_listed && i < keys->partition_count) ||
            has_nested(entry, key) || find_other_spelling(item, key, &other)) {
            pl_reason_set(out, 0,
                          "index %.*s/%.*s: its key is %.*s, but the entries from project lack it: return an "
                          "entry with that attribute, a list of such entries, or nil",
                          NAME(table->name), NAME(index->name), NAME(key));
            return true;
        }
    }
    return false;
}

/* ---- migrations ------------------------------------------------------------------------------------- */

bool pl_item_mistake_in_type(const struct pl_table *table, uint32_t position, struct pl_item item,
                             struct pl_reason *out)
{
    struct pl_declared_types one = { &table->attributes.all[position], 1 };

    return pl_declared_types_check_item(one, table->name, item, NULL, out) != 0;
}

static uint64_t shape_of(const struct pl_table *table, struct pl_item item)
{
    uint64_t hash = table->id;
    struct pl_bytes name;
    struct pl_value value;

    while (pl_attribute_take(&item.bytes, &name, &value))
        hash = hash * 31 + (pl_key_hash(name) ^ value.type);
    return hash;
}

static size_t slot_of(const struct pl_old_shapes *shapes, uint64_t hash)
{
    return hash % (sizeof shapes->hashes / sizeof shapes->hashes[0]);
}

void pl_old_shapes_note(struct pl_old_shapes *shapes, const struct pl_table *table, struct pl_item old,
                        struct pl_item migrated)
{
    uint64_t before = shape_of(table, old), after = shape_of(table, migrated);

    if (shapes->hashes[slot_of(shapes, after)] == after)
        shapes->hashes[slot_of(shapes, after)] = 0;
    if (before == after)
        return;
    shapes->hashes[slot_of(shapes, before)] = before;
    shapes->has_any = true;
}

bool pl_item_mistake_in_shape(const struct pl_old_shapes *shapes, const struct pl_table *table,
                              struct pl_item item, struct pl_reason *out)
{
    uint64_t hash;

    if (!shapes->has_any || table->migration_count == 0)
        return false;
    hash = shape_of(table, item);
    if (shapes->hashes[slot_of(shapes, hash)] != hash)
        return false;
    pl_reason_set(out, 0,
                  "table %.*s: its names and types are from before the migration %.*s, which does not run "
                  "for new writes: update the program that writes it",
                  NAME(table->name), NAME(table->migrations[table->migration_count - 1].name));
    pl_item_mistake_add_key(table, item, out);
    return true;
}

/* ---- warnings --------------------------------------------------------------------------------------- */

void pl_item_mistake_add_key(const struct pl_table *table, struct pl_item item, struct pl_reason *text)
{
    struct pl_reason start = *text;
    struct pl_arena arena = { 0 };
    struct pl_buf key = { 0 };

    if (pl_key_schema_write_json(&table->keys, item, &arena, &key) == 0) {
        struct pl_bytes shown = pl_bytes_shortened(pl_str(key.data), KEY_BYTES_SHOWN);

        pl_reason_set(text, 0, "%s (item %.*s)", start.text, NAME(shown));
    }
    pl_buf_deinit(&key);
    pl_arena_deinit(&arena);
}

static uint64_t bits_of(struct pl_bytes name)
{
    uint64_t hash = pl_key_hash(name), one = 1;

    return one << (hash & 63) | one << (hash >> 6 & 63) | one << (hash >> 12 & 63) | one << (hash >> 18 & 63);
}

bool pl_name_filter_has(const _Atomic uint64_t *filter, struct pl_bytes name)
{
    return (bits_of(name) & ~atomic_load_explicit(filter, memory_order_relaxed)) == 0;
}

bool pl_name_filter_add(const _Atomic uint64_t *filter, struct pl_bytes name)
{
    uint64_t bits = bits_of(name);

    return (bits & ~atomic_fetch_or((_Atomic uint64_t *)filter, bits)) != 0;
}
