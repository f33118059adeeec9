/* SPDX-License-Identifier: MIT */
#include "model/wire_format.h"

#define ENDS_EARLY "it ends too early"

/* ---- failures and memory ---------------------------------------------------------------------------- */

static bool fail(struct pl_wire_reader *r, int rc, const char *problem)
{
    if (r->rc == 0) {
        r->rc = rc;
        r->problem = problem;
    }
    r->in.len = 0;
    return false;
}

bool pl_wire_require(struct pl_wire_reader *r, bool holds, const char *problem)
{
    return holds ? r->rc == 0 : fail(r, PL_ESYNTAX, problem);
}

bool pl_wire_require_ok(struct pl_wire_reader *r, int rc, const char *problem)
{
    return rc == PL_ENOMEM ? fail(r, rc, NULL) : pl_wire_require(r, rc == 0, problem);
}

void *pl_wire_allocated(struct pl_wire_reader *r, void *memory)
{
    return pl_wire_require_ok(r, memory == NULL ? PL_ENOMEM : 0, NULL) ? memory : NULL;
}

void *pl_wire_alloc(struct pl_wire_reader *r, size_t count, size_t size)
{
    return r->rc != 0 ? NULL : pl_wire_allocated(r, pl_arena_zalloc(r->arena, count, size));
}

void pl_wire_keep_rest(struct pl_wire_reader *r)
{
    struct pl_bytes copy = pl_arena_copy(r->arena, r->in);

    if (copy.data == NULL)
        fail(r, PL_ENOMEM, NULL);
    else
        r->in = copy;
}

int pl_wire_finish(struct pl_wire_reader *r, const char *what, struct pl_reason *why)
{
    if (pl_wire_require(r, r->in.len == 0, "it has bytes after its end"))
        return 0;
    if (r->rc == PL_ENOMEM)
        return pl_reason_set(why, r->rc, "%s", pl_error_sentence(r->rc));
    return pl_reason_set(why, r->rc, "another node's %s cannot be read: %s", what, r->problem);
}

/* ---- numbers and bytes ------------------------------------------------------------------------------ */

enum { NUMBER_BYTES_MAX = 10 };

void pl_wire_put_number(struct pl_buf *out, uint64_t number)
{
    char *to = pl_buf_reserve(out, NUMBER_BYTES_MAX);

    if (to == NULL)
        return;
    for (; number >= 0x80; number >>= 7)
        *to++ = (char)(number | 0x80);
    *to++ = (char)number;
    out->len = (size_t)(to - out->data);
}

uint64_t pl_wire_take_number(struct pl_wire_reader *r, uint64_t max)
{
    uint64_t number = 0;

    for (size_t i = 0; i < r->in.len; i++) {
        uint8_t byte = (uint8_t)r->in.data[i];

        if ((i > 0 && byte == 0) || (i == NUMBER_BYTES_MAX - 1 && byte > 1))
            return fail(r, PL_ESYNTAX, "a number is too long");
        number |= (uint64_t)(byte & 0x7F) << (7 * i);
        if (byte >= 0x80)
            continue;
        r->in = pl_bytes(r->in.data + i + 1, r->in.len - i - 1);
        return pl_wire_require(r, number <= max, "a number is out of range") ? number : 0;
    }
    return fail(r, PL_ESYNTAX, ENDS_EARLY);
}

uint32_t pl_wire_take_count(struct pl_wire_reader *r)
{
    uint32_t count = (uint32_t)pl_wire_take_number(r, UINT32_MAX);

    return pl_wire_require(r, count <= r->in.len, ENDS_EARLY) ? count : 0;
}

void pl_wire_put_bytes(struct pl_buf *out, struct pl_bytes bytes)
{
    pl_wire_put_number(out, bytes.len);
    pl_buf_append_bytes(out, bytes);
}

struct pl_bytes pl_wire_take_bytes(struct pl_wire_reader *r)
{
    uint32_t len = pl_wire_take_count(r);
    struct pl_bytes bytes = pl_bytes(r->in.data, len);

    if (r->rc != 0)
        return pl_str("");
    r->in = pl_bytes(r->in.data + len, r->in.len - len);
    return bytes;
}

struct pl_bytes pl_wire_take_text(struct pl_wire_reader *r)
{
    struct pl_bytes text = pl_wire_take_bytes(r);

    pl_wire_require(r, pl_bytes_is_utf8(text), "a text is not UTF-8");
    return text;
}

/* ---- items and values ------------------------------------------------------------------------------- */

struct pl_item pl_wire_check_item(struct pl_wire_reader *r, struct pl_bytes bytes)
{
    struct pl_item item = { 0 };

    pl_wire_require_ok(r, pl_item_check(bytes, &item), "an item or a value is malformed");
    return item;
}

/* The length comes from the payload, because PartiQL shortens the payload of a key that is too long. */
void pl_wire_put_value(struct pl_buf *out, struct pl_value value)
{
    if (pl_type_has_wide_length(value.type)) {
        pl_buf_append_bytes(out, value.whole);
        return;
    }
    pl_buf_append_byte(out, (uint8_t)value.type);
    pl_wire_put_bytes(out, value.payload);
}

struct pl_value pl_wire_take_unchecked_value(struct pl_wire_reader *r)
{
    struct pl_value value = { 0 };

    return pl_wire_require(r, pl_value_step(&r->in, &value), "a value is malformed") ? value
                                                                                     : (struct pl_value){ 0 };
}

struct pl_value pl_wire_check_value(struct pl_wire_reader *r, struct pl_value value)
{
    static const char name[] = { 1, 'v' };
    size_t len = sizeof name + value.whole.len;
    char *item = r->rc != 0 ? NULL : pl_wire_allocated(r, pl_arena_alloc(r->arena, len));

    if (item == NULL)
        return value;
    memcpy(item, name, sizeof name);
    memcpy(item + sizeof name, value.whole.data, value.whole.len);
    pl_wire_check_item(r, pl_bytes(item, len));
    return value;
}

/* ---- structures ------------------------------------------------------------------------------------- */

void pl_wire_put_bytes_field(struct pl_buf *out, const void *field)
{
    pl_wire_put_bytes(out, *(const struct pl_bytes *)field);
}

void pl_wire_take_bytes_field(struct pl_wire_reader *r, void *field)
{
    *(struct pl_bytes *)field = pl_wire_take_bytes(r);
}

void pl_wire_take_text_field(struct pl_wire_reader *r, void *field)
{
    *(struct pl_bytes *)field = pl_wire_take_text(r);
}

void pl_wire_take_item_field(struct pl_wire_reader *r, void *field)
{
    *(struct pl_item *)field = pl_wire_check_item(r, pl_wire_take_bytes(r));
}

void pl_wire_put_value_field(struct pl_buf *out, const void *field)
{
    pl_wire_put_value(out, **(struct pl_value *const *)field);
}

void pl_wire_take_value_field(struct pl_wire_reader *r, void *field)
{
    struct pl_value *value = pl_wire_alloc(r, 1, sizeof *value);

    if (value != NULL)
        *value = pl_wire_check_value(r, pl_wire_take_unchecked_value(r));
    *(struct pl_value **)field = value;
}

static bool belongs_to(const struct pl_wire_field *field, enum pl_operation_name name)
{
    return field->operations == 0 || (field->operations >> name & 1) != 0;
}

static uint64_t load_number(const char *at, size_t size)
{
    return size == 1   ? (uint8_t)*at
           : size == 2 ? pl_get_le16(at)
           : size == 4 ? pl_get_le32(at)
                       : pl_get_le64(at);
}

static bool is_present(const struct pl_wire_field *field, const char *at)
{
    const void *pointer;

    if (field->put == NULL)
        return load_number(at, field->size) != 0;
    memcpy(&pointer, at, sizeof pointer);
    return pointer != NULL;
}

void pl_wire_put_fields(struct pl_buf *out, const struct pl_wire_layout *layout, enum pl_operation_name name,
                        const void *from, const void *previous)
{
    uint64_t present = 0, shared = 0;

    for (uint32_t i = 0; i < layout->count; i++) {
        const struct pl_wire_field *field = &layout->fields[i];
        const char *at = (const char *)from + field->offset;

        if (!belongs_to(field, name) || !is_present(field, at))
            continue;
        if (previous != NULL && field->put != NULL &&
            memcmp(at, (const char *)previous + field->offset, field->size) == 0)
            shared |= UINT64_C(1) << i;
        else
            present |= UINT64_C(1) << i;
    }
    pl_wire_put_number(out, present);
    if (previous != NULL)
        pl_wire_put_number(out, shared);
    for (; present != 0; present &= present - 1) {
        const struct pl_wire_field *field = &layout->fields[__builtin_ctzll(present)];
        const char *at = (const char *)from + field->offset;

        if (field->put != NULL)
            field->put(out, at);
        else if (field->max > 1)
            pl_wire_put_number(out, load_number(at, field->size));
    }
}

static void take_field(struct pl_wire_reader *r, const struct pl_wire_field *field, char *at)
{
    uint64_t number;

    if (field->take != NULL) {
        field->take(r, at);
        return;
    }
    number = field->max > 1 ? pl_wire_take_number(r, field->max) : 1;
    memcpy(at, &number, field->size); /* the machine is little-endian: see base/bytes.h */
}

void pl_wire_take_fields(struct pl_wire_reader *r, const struct pl_wire_layout *layout,
                         enum pl_operation_name name, void *to, const void *previous)
{
    uint64_t all = UINT64_MAX >> (64 - layout->count);
    uint64_t present = pl_wire_take_number(r, all),
             shared = previous != NULL ? pl_wire_take_number(r, all) : 0;

    for (uint64_t left = present | shared; left != 0; left &= left - 1) {
        int i = __builtin_ctzll(left);
        const struct pl_wire_field *field = &layout->fields[i];
        char *at = (char *)to + field->offset;

        if (!pl_wire_require(r, belongs_to(field, name), "a field does not belong to its operation"))
            return;
        if ((present >> i & 1) != 0)
            take_field(r, field, at);
        else if (previous != NULL)
            memcpy(at, (const char *)previous + field->offset, field->size);
    }
}
