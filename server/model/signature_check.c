/* SPDX-License-Identifier: MIT */
#include "model/signature.h"

#include "model/json/json.h"

#include <stdlib.h>

enum { NAME_SHOWN_MAX = 255, CHOICES_SHOWN_MAX = 20 };

struct walk {
    const struct pl_signature_check *check;
    bool is_result;
    bool must_rewrite;
};

/* NULL is the path of the arguments as a whole, or of the result. */
struct path {
    const struct path *outer;
    struct pl_bytes name;
    uint32_t index; /* in a list, from 1; otherwise 0 */
};

/* Choices and fields both begin with their bytes. */
static int compare_bytes(const void *a, const void *b)
{
    return pl_bytes_compare(*(const struct pl_bytes *)a, *(const struct pl_bytes *)b);
}

const struct pl_value_type *pl_value_type_field(const struct pl_value_type *map, struct pl_bytes name)
{
    return map->field_count == 0
               ? NULL
               : bsearch(&name, map->fields, map->field_count, sizeof *map->fields, compare_bytes);
}

/* ---- error messages --------------------------------------------------------------------------------- */

static void write_path(struct pl_buf *out, const struct path *path)
{
    if (path == NULL)
        return;
    write_path(out, path->outer);
    if (path->index > 0)
        pl_buf_append_format(out, "[%u]", path->index);
    else if (path->outer != NULL)
        pl_buf_append_byte(out, '.');
    for (size_t i = 0, len = pl_bytes_shortened(path->name, NAME_SHOWN_MAX).len; i < len; i++)
        pl_buf_append_byte(out, (uint8_t)path->name.data[i] < ' ' ? ' ' : path->name.data[i]);
}

__attribute__((format(printf, 3, 4))) static int refuse(const struct walk *w, const struct path *path,
                                                        const char *format, ...)
{
    struct pl_buf subject = { 0 };
    struct pl_reason rule;
    va_list args;
    int rc;

    va_start(args, format);
    pl_reason_vset(&rule, 0, format, args);
    va_end(args);
    pl_buf_append_bytes(&subject, pl_str(w->is_result ? "" : "the argument "));
    write_path(&subject, path);
    if (w->is_result)
        pl_buf_append_bytes(&subject, pl_str(path == NULL ? "the result" : " in the result"));
    rc = pl_buf_status(&subject);
    if (rc == 0)
        rc = pl_reason_set(w->check->why, PL_EINVALID, "%.*s of %s %s", (int)subject.len, subject.data,
                           w->check->procedure, rule.text);
    pl_buf_deinit(&subject);
    return rc;
}

static int refuse_choice(const struct walk *w, const struct path *path, const struct pl_value_type *type)
{
    char number[PL_NUMBER_TEXT_MAX];
    struct pl_buf list = { 0 };
    int rc;

    if (type->choice_count > CHOICES_SHOWN_MAX)
        return refuse(w, path, "must be one of its %u declared values", type->choice_count);
    for (uint32_t i = 0; i < type->choice_count; i++) {
        pl_buf_append_bytes(&list, pl_str(i > 0 ? ", " : ""));
        if (type->declared.type == PL_TYPE_S)
            pl_json_write_string(&list, type->choices[i]);
        else
            pl_buf_append(&list, number, pl_number_format_encoded(type->choices[i], number));
    }
    rc = pl_buf_status(&list) != 0 ? PL_ENOMEM
                                   : refuse(w, path, "must be one of %.*s", (int)list.len, list.data);
    pl_buf_deinit(&list);
    return rc;
}

/* ---- checking --------------------------------------------------------------------------------------- */

static int check_value(struct walk *w, const struct path *path, const struct pl_value_type *type,
                       struct pl_value value);

static size_t length_of(struct pl_value value)
{
    size_t characters = 0;

    if (value.type != PL_TYPE_S)
        return value.type == PL_TYPE_B ? value.payload.len : pl_value_count(value);
    for (size_t i = 0; i < value.payload.len; i++)
        characters += ((uint8_t)value.payload.data[i] & 0xC0) != 0x80;
    return characters;
}

static int check_range(const struct walk *w, const struct path *path, const struct pl_value_type *type,
                       struct pl_value value)
{
    char found[PL_NUMBER_TEXT_MAX], bound[PL_NUMBER_TEXT_MAX];
    struct pl_number number;
    bool is_low, is_high;

    if (value.type == PL_TYPE_N)
        pl_value_number(value, &number);
    else
        pl_number_from_int64((int64_t)length_of(value), &number);
    is_low = type->min != NULL && pl_number_compare(&number, type->min) < 0;
    is_high = type->max != NULL && pl_number_compare(&number, type->max) > 0;
    if (!is_low && !is_high && (!type->is_integer || number.exponent >= 0))
        return 0;
    pl_number_format(&number, found);
    if (!is_low && !is_high)
        return refuse(w, path, "must be an integer, but it is %s", found);
    pl_number_format(is_low ? type->min : type->max, bound);
    return refuse(w, path, "must %s at %s %s, but it is %s",
                  value.type == PL_TYPE_N ? "be" : "have a length of", is_low ? "least" : "most", bound,
                  found);
}

/* Lua's integers wrap around at 64 bits, which a product of two such arguments cannot reach. */
static int check_default_bounds(const struct walk *w, const struct path *path,
                                const struct pl_value_type *type, struct pl_value value)
{
    char found[PL_NUMBER_TEXT_MAX];
    struct pl_number number, min, max;
    bool is_low;

    pl_value_number(value, &number);
    pl_number_from_int64(INT32_MIN, &min);
    pl_number_from_int64(INT32_MAX, &max);
    is_low = type->min == NULL && pl_number_compare(&number, &min) < 0;
    if (!is_low && (type->max != NULL || pl_number_compare(&number, &max) <= 0))
        return 0;
    pl_number_format(&number, found);
    return refuse(w, path, "must be at %s %d, but it is %s: declare %s to allow more",
                  is_low ? "least" : "most", is_low ? INT32_MIN : INT32_MAX, found, is_low ? "min" : "max");
}

/* It walks the map and not the fields, so that many small maps cost little however many fields are optional. */
static int check_map(struct walk *w, const struct path *path, const struct pl_value_type *type,
                     struct pl_bytes map)
{
    struct path inner = { .outer = path };
    uint32_t required_count = 0;
    struct pl_value value;
    int rc = 0;

    for (struct pl_bytes rest = map; rc == 0 && pl_attribute_take(&rest, &inner.name, &value);) {
        const struct pl_value_type *field = pl_value_type_field(type, inner.name);

        if (field != NULL || type->of != NULL)
            rc = check_value(w, &inner, field != NULL ? field : type->of, value);
        else if (w->is_result)
            rc = refuse(w, &inner, "is not declared: add it to fields, or leave it out");
        else if (path != NULL)
            rc = refuse(w, &inner, "is not declared");
        required_count += field != NULL && !field->declared.is_optional;
        w->must_rewrite |= field != NULL && value.type == PL_TYPE_NULL && !w->is_result;
    }
    for (uint32_t i = 0; rc == 0 && required_count < type->required_count && i < type->field_count; i++) {
        inner.name = type->fields[i].declared.name;
        if (!type->fields[i].declared.is_optional && !pl_map_find(map, inner.name, &value))
            rc = check_value(w, &inner, &type->fields[i], (struct pl_value){ 0 });
    }
    return rc;
}

static int check_list(struct walk *w, const struct path *path, const struct pl_value_type *of,
                      struct pl_bytes list)
{
    struct pl_value value;
    int rc = 0;

    for (struct path inner = { .outer = path, .name = pl_str(""), .index = 1 };
         rc == 0 && pl_value_take(&list, &value); inner.index++)
        rc = check_value(w, &inner, of, value);
    return rc;
}

static int check_value(struct walk *w, const struct path *path, const struct pl_value_type *type,
                       struct pl_value value)
{
    int rc = 0;

    if (type->declared.is_optional && (value.type == 0 || value.type == PL_TYPE_NULL))
        return 0;
    if (type->declared.type == PL_TYPE_L && value.type == PL_TYPE_M && value.payload.len == 0)
        w->must_rewrite = true;
    else if (value.type != type->declared.type)
        return refuse(w, path, "must be %s, but it is %s", pl_type_phrase(type->declared.type),
                      pl_type_phrase(value.type));
    if (type->choices != NULL && bsearch(&value.payload, type->choices, type->choice_count,
                                         sizeof *type->choices, compare_bytes) == NULL)
        return refuse_choice(w, path, type);
    if (type->is_integer || type->min != NULL || type->max != NULL)
        rc = check_range(w, path, type, value);
    if (rc == 0 && type->is_integer && type->choices == NULL && !w->is_result &&
        (type->min == NULL || type->max == NULL))
        rc = check_default_bounds(w, path, type, value);
    if (rc != 0 || (type->of == NULL && type->fields == NULL))
        return rc;
    return value.type == PL_TYPE_L && type->of != NULL ? check_list(w, path, type->of, value.payload)
                                                       : check_map(w, path, type, value.payload);
}

/* ---- rewriting a value that has passed -------------------------------------------------------------- */

static void rewrite(const struct walk *w, const struct pl_value_type *type, struct pl_value value,
                    struct pl_builder *b);

static void rewrite_fields(const struct walk *w, const struct pl_value_type *type, struct pl_bytes map,
                           struct pl_builder *b)
{
    struct pl_value value;
    struct pl_bytes name;

    while (pl_attribute_take(&map, &name, &value)) {
        const struct pl_value_type *field = pl_value_type_field(type, name);

        if (field != NULL && value.type == PL_TYPE_NULL && !w->is_result)
            continue;
        pl_builder_name(b, name);
        rewrite(w, field != NULL ? field : type->of, value, b);
    }
    pl_builder_end(b);
}

static void rewrite(const struct walk *w, const struct pl_value_type *type, struct pl_value value,
                    struct pl_builder *b)
{
    if (type == NULL || (value.type != PL_TYPE_L && value.type != PL_TYPE_M)) {
        pl_builder_value(b, value);
    } else if (type->declared.type == PL_TYPE_M) {
        pl_builder_begin_map(b);
        rewrite_fields(w, type, value.payload, b);
    } else {
        pl_builder_begin_list(b);
        for (struct pl_value element; pl_value_take(&value.payload, &element);)
            rewrite(w, type->of, element, b);
        pl_builder_end(b);
    }
}

/* If `rc` is 0, move `bytes` from `buf` to the arena. Frees `buf` in any case. */
static int keep(const struct walk *w, int rc, struct pl_buf *buf, struct pl_bytes *bytes)
{
    if (rc == 0)
        *bytes = pl_arena_copy(w->check->arena, *bytes);
    pl_buf_deinit(buf);
    return rc == 0 && bytes->data == NULL ? PL_ENOMEM : rc;
}

int pl_signature_check_args(const struct pl_signature *signature, const struct pl_signature_check *check,
                            struct pl_item *args)
{
    struct walk w = { .check = check };
    struct pl_buf buf = { 0 };
    struct pl_builder b;
    int rc = check_map(&w, NULL, &signature->args, args->bytes);

    if (rc != 0 || !w.must_rewrite)
        return rc;
    pl_builder_init(&b, &buf, check->arena);
    pl_builder_begin_item(&b);
    rewrite_fields(&w, &signature->args, args->bytes, &b);
    return keep(&w, pl_builder_finish_item(&b, args, check->why), &buf, &args->bytes);
}

int pl_signature_check_result(const struct pl_signature *signature, const struct pl_signature_check *check,
                              struct pl_value *result)
{
    struct walk w = { .check = check, .is_result = true };
    struct pl_buf buf = { 0 };
    struct pl_builder b;
    struct pl_bytes bytes;
    int rc = check_value(&w, NULL, signature->result, *result);

    if (rc != 0 || !w.must_rewrite)
        return rc;
    pl_builder_init(&b, &buf, check->arena);
    rewrite(&w, signature->result, *result, &b);
    rc = pl_builder_finish_value(&b, result, check->why);
    bytes = result->whole;
    rc = keep(&w, rc, &buf, &bytes);
    if (rc == 0)
        pl_value_take(&bytes, result);
    return rc;
}
