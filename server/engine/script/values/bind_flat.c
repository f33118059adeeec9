/* SPDX-License-Identifier: MIT */
#include "engine/script/values/bind_flat.h"

#include "model/short_integer.h"

enum {
    ENTRIES_MAX = 16, /* the charge for a request covers so many */
    ONE_BYTE_LENGTH_MAX = 0x7F,
};

struct scalar {
    enum pl_type type;
    union {
        struct pl_bytes text;
        int64_t integer; /* or the boolean */
    };
};

struct entry {
    struct pl_bytes name;
    struct scalar value;
};

struct table {
    uint32_t count;
    size_t room_bytes; /* the encoding needs no more */
    struct entry entries[ENTRIES_MAX];
    const struct entry *sorted[ENTRIES_MAX];
};

/* ---- reading ---------------------------------------------------------------------------------------- */

static inline bool is_utf8(struct pl_bytes text)
{
    uint8_t seen = 0;

    if (text.len >= 8)
        return pl_bytes_is_utf8(text);
    for (size_t i = 0; i < text.len; i++)
        seen |= (uint8_t)text.data[i];
    return seen < 0x80 || pl_bytes_is_utf8(text);
}

static inline bool read_name(lua_State *L, int index, struct pl_bytes *out)
{
    if (lua_type(L, index) != LUA_TSTRING)
        return false;
    out->data = lua_tolstring(L, index, &out->len);
    return out->len > 0 && out->len <= ONE_BYTE_LENGTH_MAX && is_utf8(*out);
}

bool pl_flat_read_name(lua_State *L, int index, struct pl_bytes *out)
{
    return read_name(L, index, out);
}

static inline bool read_scalar(lua_State *L, int index, struct scalar *out)
{
    if (lua_isinteger(L, index)) {
        out->type = PL_TYPE_N;
        out->integer = lua_tointeger(L, index);
        return pl_integer_is_short(out->integer);
    }
    switch (lua_type(L, index)) {
    case LUA_TSTRING:
        out->type = PL_TYPE_S;
        out->text.data = lua_tolstring(L, index, &out->text.len);
        return out->text.len <= PL_FLAT_STRING_MAX && is_utf8(out->text);
    case LUA_TBOOLEAN:
        out->type = PL_TYPE_BOOL;
        out->integer = lua_toboolean(L, index);
        return true;
    default:
        return false;
    }
}

static inline bool sorts_before(struct pl_bytes a, struct pl_bytes b)
{
    return a.data[0] != b.data[0] ? (uint8_t)a.data[0] < (uint8_t)b.data[0] : pl_bytes_compare(a, b) < 0;
}

/* Its name and its value are on top of the stack. */
static inline bool read_entry(lua_State *L, struct table *table)
{
    struct entry *entry = &table->entries[table->count];
    uint32_t at = table->count;

    if (at == ENTRIES_MAX || !read_name(L, -2, &entry->name) || !read_scalar(L, -1, &entry->value))
        return false;
    table->room_bytes +=
        4 + entry->name.len +
        (entry->value.type == PL_TYPE_S ? entry->value.text.len : PL_SHORT_INTEGER_ENCODED_MAX);
    for (; at > 0 && sorts_before(entry->name, table->sorted[at - 1]->name); at--)
        table->sorted[at] = table->sorted[at - 1];
    table->sorted[at] = entry;
    table->count++;
    return true;
}

static bool read_table(lua_State *L, int index, struct table *out)
{
    out->count = 0;
    out->room_bytes = 0;
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_pop(L, 1))
        if (!read_entry(L, out)) {
            lua_pop(L, 2);
            return false;
        }
    return out->count > 0;
}

/* ---- writing ---------------------------------------------------------------------------------------- */

/* Returns the end of the value. */
static inline char *write_scalar(const struct scalar *value, char *to, uint64_t *size_bytes)
{
    size_t len;

    *to++ = (char)value->type;
    if (value->type == PL_TYPE_N) {
        len = pl_short_integer_encode(value->integer, (uint8_t *)to + 1);
        *size_bytes += pl_short_integer_size_bytes(value->integer, len);
        *to = (char)len;
        return to + 1 + len;
    }
    if (value->type == PL_TYPE_BOOL) {
        to[0] = 1;
        to[1] = (char)value->integer;
        *size_bytes += 1;
        return to + 2;
    }
    len = value->text.len;
    if (len > ONE_BYTE_LENGTH_MAX)
        *to++ = (char)(len | 0x80);
    *to++ = (char)(len > ONE_BYTE_LENGTH_MAX ? len >> 7 : len);
    *size_bytes += len;
    return mempcpy(to, value->text.data, len);
}

bool pl_flat_build_value(lua_State *L, int index, char room[PL_FLAT_VALUE_MAX], struct pl_value *out)
{
    struct scalar value;
    struct pl_bytes encoded;
    uint64_t unused = 0;

    if (!read_scalar(L, index, &value))
        return false;
    encoded = pl_bytes(room, (size_t)(write_scalar(&value, room, &unused) - room));
    return pl_value_take(&encoded, out);
}

bool pl_flat_build_item(lua_State *L, int index, struct pl_builder *b)
{
    struct table table;
    char *first = read_table(L, index, &table) ? pl_buf_reserve(b->out, table.room_bytes) : NULL, *to = first;
    uint64_t size_bytes = 0;

    if (first == NULL)
        return false;
    for (uint32_t i = 0; i < table.count; i++) {
        const struct entry *entry = table.sorted[i];

        *to++ = (char)entry->name.len;
        size_bytes += entry->name.len;
        to = write_scalar(&entry->value, mempcpy(to, entry->name.data, entry->name.len), &size_bytes);
    }
    b->out->len += (size_t)(to - first);
    b->size_bytes += size_bytes;
    return true;
}
