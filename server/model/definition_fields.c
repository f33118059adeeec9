/* SPDX-License-Identifier: MIT */
#include "model/definition_reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { PLACE_MAX = 400, SHOWN_MAX = 64 };

/* What a person wrote, if it can be shown: it must be UTF-8 and not too long. */
static const char *shown(const char *text)
{
    size_t len = strnlen(text, SHOWN_MAX + 1);

    return len <= SHOWN_MAX && pl_bytes_is_utf8(pl_bytes(text, len)) ? text : "(unprintable)";
}

static size_t write_place(const struct pl_definition_place *at, char text[PLACE_MAX])
{
    size_t len = at->outer != NULL ? write_place(at->outer, text) : 0;
    int written;

    if (at->name != NULL)
        written = snprintf(text + len, PLACE_MAX - len, "%s%s", len > 0 ? "." : "", shown(at->name));
    else
        written = snprintf(text + len, PLACE_MAX - len, "[%d]", at->index + 1);
    len += (size_t)written;
    return len < PLACE_MAX ? len : PLACE_MAX - 1;
}

int pl_definition_wrong(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                        const char *format, ...)
{
    char place[PLACE_MAX];
    struct pl_reason sentence;
    va_list args;

    write_place(at, place);
    va_start(args, format);
    pl_reason_vset(&sentence, PL_EINVALID, format, args);
    va_end(args);
    return pl_reason_set(l->why, PL_EINVALID, "%s: %s", place, sentence.text);
}

int pl_definition_expected(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                           const char *what, const cJSON *found)
{
    if (cJSON_IsString(found))
        return pl_definition_wrong(l, at, "expected %s, found \"%s\"", what, shown(found->valuestring));
    if (cJSON_IsNumber(found))
        return pl_definition_wrong(l, at, "expected %s, found %.15g", what, found->valuedouble);
    return pl_definition_wrong(l, at, "expected %s, found %s", what,
                               found == NULL           ? "nothing"
                               : cJSON_IsArray(found)  ? "a list"
                               : cJSON_IsObject(found) ? "an object"
                               : cJSON_IsTrue(found)   ? "true"
                               : cJSON_IsFalse(found)  ? "false"
                                                       : "null");
}

bool pl_definition_is_object(const cJSON *json)
{
    return cJSON_IsObject(json) || (cJSON_IsArray(json) && json->child == NULL);
}

int pl_definition_check_fields(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                               const cJSON *object, const char *const *known)
{
    uint32_t seen = 0;

    if (at != NULL && pl_definition_is_function(object))
        return pl_definition_wrong(l, at, "expected a table, found a function");
    for (cJSON *child = object->child, *next; child != NULL; child = next) {
        struct pl_definition_place here = { .outer = at, .name = child->string };
        char list[PL_REASON_MAX / 2];
        size_t len = 0;
        int i = 0;

        next = child->next;
        while (known[i] != NULL && strcmp(known[i], child->string) != 0)
            i++;
        if (known[i] != NULL && (seen & UINT32_C(1) << i) == 0) {
            seen |= UINT32_C(1) << i;
            continue;
        }
        if (known[i] != NULL)
            return pl_definition_wrong(l, &here, "the field is given twice");
        for (i = 0; known[i] != NULL; i++)
            len += (size_t)snprintf(list + len, sizeof list - len, "%s%s", i > 0 ? ", " : "", known[i]);
        pl_definition_wrong(l, &here, "there is no such field; known here are %s", list);
        if (l->unknown == NULL)
            return PL_EINVALID;
        pl_buf_append(l->unknown, l->why, sizeof *l->why);
        cJSON_Delete(cJSON_DetachItemViaPointer((cJSON *)object, child));
    }
    return 0;
}

int pl_definition_take_text(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const char *text, size_t len_max, struct pl_bytes *out)
{
    struct pl_bytes copy = pl_str(text);

    if (copy.len == 0 || copy.len > len_max)
        return pl_definition_wrong(l, at, "expected a name of 1 to %zu bytes, found %zu", len_max, copy.len);
    if (!pl_bytes_is_utf8(copy))
        return pl_definition_wrong(l, at, "the name is not well-formed UTF-8");
    copy = pl_arena_copy(&l->table->arena, copy);
    if (copy.data == NULL)
        return PL_ENOMEM;
    *out = copy;
    return 0;
}

int pl_definition_take_table_name(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                                  const char *text, struct pl_bytes *out)
{
    if (!pl_table_name_is_valid(pl_str(text)))
        return pl_definition_wrong(
            l, at, "expected a name of %d to %d characters of a-z, A-Z, 0-9, '_', '-' and '.', found \"%s\"",
            PL_TABLE_NAME_MIN, PL_TABLE_NAME_MAX, shown(text));
    return pl_definition_take_text(l, at, text, PL_TABLE_NAME_MAX, out);
}

int pl_definition_take_integer(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                               const cJSON *object, const char *name, int64_t min, int64_t max, int64_t *out)
{
    struct pl_definition_place at = { .outer = outer, .name = name };
    const cJSON *json = pl_json_get(object, name);
    char what[80];

    if (json == NULL)
        return 0;
    if (cJSON_IsNumber(json) && json->valuedouble >= (double)min && json->valuedouble <= (double)max &&
        (double)(int64_t)json->valuedouble == json->valuedouble) {
        *out = (int64_t)json->valuedouble;
        return 0;
    }
    snprintf(what, sizeof what, "a whole number from %lld to %lld", (long long)min, (long long)max);
    return pl_definition_expected(l, &at, what, json);
}

int pl_definition_take_bool(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const cJSON *json, bool *out)
{
    if (json == NULL)
        return 0;
    if (!cJSON_IsBool(json))
        return pl_definition_expected(l, at, "true or false", json);
    *out = cJSON_IsTrue(json);
    return 0;
}

bool pl_definition_is_function(const cJSON *json)
{
    return cJSON_IsObject(json) && json->child != NULL && json->child->next == NULL &&
           strcmp(json->child->string, "$function") == 0 && cJSON_IsTrue(json->child);
}

int pl_definition_check_function(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                                 const cJSON *json)
{
    if (!pl_definition_is_function(json))
        return pl_definition_expected(l, at, "a function", json);
    if (!l->functions)
        return pl_definition_wrong(l, at, "a function can only be given by a Lua module");
    return 0;
}

int pl_definition_take_room(const struct pl_definition_reader *l, const cJSON *json, size_t size, void *out)
{
    void *room = pl_arena_zalloc(&l->table->arena, (size_t)cJSON_GetArraySize(json), size);

    if (room == NULL)
        return PL_ENOMEM;
    memcpy(out, &room, sizeof room);
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    /* Indexes and triggers begin with their name, so this compares all three kinds. */
    return pl_bytes_compare(*(const struct pl_bytes *)a, *(const struct pl_bytes *)b);
}

_Static_assert(offsetof(struct pl_index, name) == 0 && offsetof(struct pl_trigger, name) == 0,
               "see compare_names");

int pl_definition_sort(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                       void *things, uint32_t count, size_t size)
{
    if (count == 0)
        return 0;
    qsort(things, count, size, compare_names);
    for (uint32_t i = 1; i < count; i++) {
        const struct pl_bytes *name = (const void *)((const char *)things + i * size);

        if (compare_names((const char *)name - size, name) == 0)
            return pl_definition_wrong(l, at, "\"%.*s\" is given twice",
                                       (int)(name->len > SHOWN_MAX ? 0 : name->len), name->data);
    }
    return 0;
}

int pl_definition_take_region(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                              const cJSON *json, struct pl_bytes *out)
{
    if (!cJSON_IsString(json) || !pl_region_name_is_valid(pl_str(json->valuestring)))
        return pl_definition_expected(l, at, "the name of a region, such as \"eu-west-1\"", json);
    return pl_definition_take_text(l, at, json->valuestring, PL_REGION_NAME_MAX, out);
}
