/* SPDX-License-Identifier: MIT */
#include "model/declared_types.h"

#include "model/definition_reader.h"

#include <stdio.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

const struct pl_declared_type *pl_declared_types_find(struct pl_declared_types types, struct pl_bytes name)
{
    for (uint32_t i = 0; i < types.count; i++)
        if (pl_bytes_equal(types.all[i].name, name))
            return &types.all[i];
    return NULL;
}

bool pl_declared_types_is_optional(struct pl_declared_types types, struct pl_bytes name)
{
    const struct pl_declared_type *declared = pl_declared_types_find(types, name);

    return declared != NULL && declared->is_optional;
}

/* ---- definitions ------------------------------------------------------------------------------------ */

int pl_definition_take_type(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const cJSON *json, struct pl_declared_type *out)
{
    struct pl_bytes type = pl_str(cJSON_IsString(json) ? json->valuestring : "");

    out->is_optional = type.len > 0 && type.data[type.len - 1] == '?';
    out->type = pl_type_from_name(pl_bytes(type.data, type.len - out->is_optional));
    if (out->type == 0 || out->type == PL_TYPE_NULL)
        return pl_definition_expected(
            l, at, "S, N, B, BOOL, L, M, SS, NS or BS, followed by ? if it is optional", json);
    return 0;
}

int pl_definition_check_typed_names(const struct pl_definition_reader *l,
                                    const struct pl_definition_place *at, const cJSON *json)
{
    int count = cJSON_GetArraySize(json);

    if (!pl_definition_is_object(json) || pl_definition_is_function(json))
        return pl_definition_expected(l, at, "a type such as \"S\" or \"N?\" under each name", json);
    if (count > PL_DECLARED_TYPES_MAX)
        return pl_definition_wrong(l, at, "expected at most %d names, found %d", PL_DECLARED_TYPES_MAX,
                                   count);
    for (const cJSON *child = json->child; child != NULL; child = child->next) {
        struct pl_bytes name = pl_str(child->string);

        if (name.len == 0 || name.len > PL_KEY_ATTRIBUTE_NAME_MAX || !pl_bytes_is_utf8(name))
            return pl_definition_wrong(l, at, "expected names of 1 to %d bytes of UTF-8",
                                       PL_KEY_ATTRIBUTE_NAME_MAX);
    }
    return 0;
}

_Static_assert(offsetof(struct pl_declared_type, name) == 0, "see pl_definition_sort()");

int pl_definition_take_types(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                             const cJSON *json, struct pl_arena *arena, struct pl_declared_types *out)
{
    int count = cJSON_GetArraySize(json), rc;

    if (json == NULL)
        return 0;
    rc = pl_definition_check_typed_names(l, at, json);
    if (rc != 0)
        return rc;
    *out = (struct pl_declared_types){ .all = pl_arena_zalloc(arena, (size_t)count, sizeof *out->all) };
    if (out->all == NULL)
        return PL_ENOMEM;
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next) {
        struct pl_definition_place inner = { .outer = at, .name = child->string };
        struct pl_declared_type *type = &out->all[out->count++];

        type->name = pl_arena_copy(arena, pl_str(child->string));
        rc = type->name.data == NULL ? PL_ENOMEM : pl_definition_take_type(l, &inner, child, type);
    }
    return rc != 0 ? rc : pl_definition_sort(l, at, out->all, out->count, sizeof *out->all);
}

void pl_declared_types_describe(struct pl_declared_types types, cJSON *to, const char *name)
{
    cJSON *json = pl_json_add_object(to, name);

    for (uint32_t i = 0; i < types.count; i++) {
        char member[PL_KEY_ATTRIBUTE_NAME_MAX + 1], type[sizeof "BOOL?"];

        snprintf(member, sizeof member, "%.*s", NAME(types.all[i].name));
        snprintf(type, sizeof type, "%.4s%s", pl_type_name(types.all[i].type),
                 types.all[i].is_optional ? "?" : "");
        pl_json_add_text(json, member, type);
    }
}

/* ---- checks ----------------------------------------------------------------------------------------- */

/* Skip the attributes of `rest` that sort before `name`. The result has type 0 if there is none of that name. */
static struct pl_value seek(struct pl_bytes *rest, struct pl_bytes name)
{
    struct pl_bytes next = *rest, found;
    struct pl_value value;

    while (pl_attribute_take(&next, &found, &value)) {
        int order = pl_bytes_compare(found, name);

        if (order > 0)
            break;
        *rest = next;
        if (order == 0)
            return value;
    }
    return (struct pl_value){ 0 };
}

static bool fits(const struct pl_declared_type *declared, struct pl_value value)
{
    return value.type == declared->type ||
           (declared->is_optional && (value.type == 0 || value.type == PL_TYPE_NULL));
}

/* Lua's {} is a map, even where its author has meant a list. */
static bool is_meant_as_list(const struct pl_declared_type *declared, struct pl_value value)
{
    return declared->type == PL_TYPE_L && value.type == PL_TYPE_M && value.payload.len == 0;
}

const char *pl_type_phrase(enum pl_type type)
{
    static const char *const phrases[] = {
        [0] = "missing",
        [PL_TYPE_S] = "a string (S)",
        [PL_TYPE_N] = "a number (N)",
        [PL_TYPE_B] = "binary (B)",
        [PL_TYPE_BOOL] = "a boolean (BOOL)",
        [PL_TYPE_NULL] = "null",
        [PL_TYPE_L] = "a list (L)",
        [PL_TYPE_M] = "a map (M)",
        [PL_TYPE_SS] = "a string set (SS)",
        [PL_TYPE_NS] = "a number set (NS)",
        [PL_TYPE_BS] = "a binary set (BS)",
    };

    return phrases[type];
}

static int refuse(const char *noun, struct pl_bytes owner, const struct pl_declared_type *declared,
                  struct pl_value value, struct pl_reason *why)
{
    return pl_reason_set(
        why, PL_EINVALID, "the %s %.*s of %.*s must be %s, but it is %s%s", noun, NAME(declared->name),
        NAME(owner), pl_type_phrase(declared->type), pl_type_phrase(value.type),
        is_meant_as_list(declared, value) ? ". In Lua, an empty list is perilune.list()" : "");
}

int pl_declared_types_check_item(struct pl_declared_types types, struct pl_bytes table, struct pl_item item,
                                 const struct pl_item *stored, struct pl_reason *why)
{
    struct pl_bytes old = stored != NULL ? stored->bytes : pl_str("");

    for (uint32_t i = 0; i < types.count; i++) {
        struct pl_value value = seek(&item.bytes, types.all[i].name);

        if (!fits(&types.all[i], value) &&
            (stored == NULL || seek(&old, types.all[i].name).type != value.type))
            return refuse("attribute", table, &types.all[i], value, why);
    }
    return 0;
}

int pl_declared_types_check_args(struct pl_declared_types types, struct pl_bytes procedure,
                                 struct pl_item args, struct pl_reason *why)
{
    for (uint32_t i = 0; i < types.count; i++) {
        struct pl_value value = seek(&args.bytes, types.all[i].name);

        if (!fits(&types.all[i], value) && !is_meant_as_list(&types.all[i], value))
            return refuse("argument", procedure, &types.all[i], value, why);
    }
    return 0;
}
