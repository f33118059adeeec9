/* SPDX-License-Identifier: MIT */
#include "model/signature.h"

#include <math.h>

#define EXACT_MAX                                                                                            \
    9007199254740991.0 /* a definition holds doubles, so a larger integer may have been rounded */

struct reader {
    const struct pl_definition_reader *l;
    struct pl_arena *arena;
};

static int take_type(const struct reader *r, const struct pl_definition_place *at, const cJSON *json,
                     struct pl_value_type *out);

static int take_number(const struct reader *r, const struct pl_definition_place *at, const cJSON *json,
                       struct pl_number *out)
{
    if (!cJSON_IsNumber(json) || fabs(json->valuedouble) > EXACT_MAX ||
        pl_number_from_double(json->valuedouble, out, NULL) != 0)
        return pl_definition_expected(r->l, at, "a number above -2^53 and below 2^53", json);
    return 0;
}

static int take_bound(const struct reader *r, const struct pl_definition_place *outer, const cJSON *json,
                      enum pl_type type, const struct pl_number **out)
{
    struct pl_definition_place at = { .outer = outer };
    struct pl_number *bound;
    int rc;

    if (json == NULL)
        return 0;
    at.name = json->string;
    *out = bound = pl_arena_zalloc(r->arena, 1, sizeof *bound);
    rc = bound == NULL ? PL_ENOMEM : take_number(r, &at, json, bound);
    if (rc == 0 && type != PL_TYPE_N && (bound->negative || bound->exponent < 0))
        return pl_definition_expected(r->l, &at, "a length, which is a whole number from 0 on", json);
    return rc;
}

static int take_choice(const struct reader *r, const struct pl_definition_place *at, const cJSON *json,
                       enum pl_type type, struct pl_bytes *out)
{
    uint8_t encoded[PL_NUMBER_ENCODED_MAX];
    struct pl_number number;

    if (type == PL_TYPE_S && !cJSON_IsString(json))
        return pl_definition_expected(r->l, at, "only strings", json);
    if (type != PL_TYPE_S && take_number(r, at, json, &number) != 0)
        return PL_EINVALID;
    *out = pl_arena_copy(r->arena, type == PL_TYPE_S ? pl_str(json->valuestring)
                                                     : pl_bytes(encoded, pl_number_encode(&number, encoded)));
    return out->data == NULL ? PL_ENOMEM : 0;
}

static int take_choices(const struct reader *r, const struct pl_definition_place *outer, const cJSON *json,
                        struct pl_value_type *out)
{
    struct pl_definition_place at = { .outer = outer, .name = "one_of" };
    int rc;

    if (json == NULL)
        return 0;
    if (!cJSON_IsArray(json))
        return pl_definition_expected(r->l, &at, "a list of at least one value", json);
    out->choices = pl_arena_zalloc(r->arena, (size_t)cJSON_GetArraySize(json), sizeof *out->choices);
    rc = out->choices == NULL ? PL_ENOMEM : 0;
    for (const cJSON *choice = json->child; choice != NULL && rc == 0; choice = choice->next)
        rc = take_choice(r, &at, choice, out->declared.type, &out->choices[out->choice_count++]);
    if (rc == 0 && pl_definition_sort(r->l, &at, out->choices, out->choice_count, sizeof *out->choices) != 0)
        return pl_definition_wrong(r->l, &at, "a value is given twice");
    return rc;
}

static int take_fields(const struct reader *r, const struct pl_definition_place *outer, const cJSON *json,
                       struct pl_value_type *out)
{
    struct pl_definition_place at = { .outer = outer };
    int rc;

    if (json == NULL)
        return 0;
    at.name = json->string;
    out->fields = pl_arena_zalloc(r->arena, (size_t)cJSON_GetArraySize(json), sizeof *out->fields);
    rc = out->fields == NULL ? PL_ENOMEM : pl_definition_check_typed_names(r->l, &at, json);
    for (const cJSON *child = json->child; child != NULL && rc == 0; child = child->next) {
        struct pl_definition_place inner = { .outer = &at, .name = child->string };
        struct pl_value_type *field = &out->fields[out->field_count++];

        field->declared.name = pl_arena_copy(r->arena, pl_str(child->string));
        rc = field->declared.name.data == NULL ? PL_ENOMEM : take_type(r, &inner, child, field);
        out->required_count += !field->declared.is_optional;
    }
    return rc != 0 ? rc : pl_definition_sort(r->l, &at, out->fields, out->field_count, sizeof *out->fields);
}

/* `json` is the member `of` or `result`, or NULL. */
static int take_new_type(const struct reader *r, const struct pl_definition_place *outer, const cJSON *json,
                         struct pl_value_type **out)
{
    struct pl_definition_place at = { .outer = outer };

    if (json == NULL)
        return 0;
    at.name = json->string;
    *out = pl_arena_zalloc(r->arena, 1, sizeof **out);
    return *out == NULL ? PL_ENOMEM : take_type(r, &at, json, *out);
}

static int take_type(const struct reader *r, const struct pl_definition_place *at, const cJSON *json,
                     struct pl_value_type *out)
{
    static const char *const known[][6] = {
        [PL_TYPE_S] = { "type", "min", "max", "one_of" },
        [PL_TYPE_N] = { "type", "min", "max", "one_of", "integer" },
        [PL_TYPE_B] = { "type", "min", "max" },
        [PL_TYPE_BOOL] = { "type" },
        [PL_TYPE_L] = { "type", "min", "max", "of" },
        [PL_TYPE_M] = { "type", "min", "max", "of", "fields" },
        [PL_TYPE_SS] = { "type", "min", "max" },
        [PL_TYPE_NS] = { "type", "min", "max" },
        [PL_TYPE_BS] = { "type", "min", "max" },
    };
    struct pl_definition_place type = { .outer = at, .name = "type" },
                               integer = { .outer = at, .name = "integer" };
    int rc;

    if (!cJSON_IsObject(json) || pl_definition_is_function(json))
        return pl_definition_take_type(r->l, at, json, &out->declared);
    rc = pl_definition_take_type(r->l, &type, pl_json_get(json, "type"), &out->declared);
    if (rc == 0)
        rc = pl_definition_check_fields(r->l, at, json, known[out->declared.type]);
    if (rc == 0)
        rc = pl_definition_take_bool(r->l, &integer, pl_json_get(json, "integer"), &out->is_integer);
    if (rc == 0)
        rc = take_bound(r, at, pl_json_get(json, "min"), out->declared.type, &out->min);
    if (rc == 0)
        rc = take_bound(r, at, pl_json_get(json, "max"), out->declared.type, &out->max);
    if (rc == 0 && out->min != NULL && out->max != NULL && pl_number_compare(out->min, out->max) > 0)
        rc = pl_definition_wrong(r->l, at, "min is greater than max");
    if (rc == 0)
        rc = take_choices(r, at, pl_json_get(json, "one_of"), out);
    if (rc == 0)
        rc = take_new_type(r, at, pl_json_get(json, "of"), &out->of);
    return rc != 0 ? rc : take_fields(r, at, pl_json_get(json, "fields"), out);
}

int pl_signature_read(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const cJSON *procedure, struct pl_arena *arena, struct pl_declared_types *outline,
                      struct pl_signature *out)
{
    const cJSON *args = pl_json_get(procedure, "args");
    struct reader r = { l, arena };
    int rc;

    *out = (struct pl_signature){ .args.declared.type = PL_TYPE_M };
    rc = take_fields(&r, at, args, &out->args);
    if (rc == 0)
        rc = take_new_type(&r, at, pl_json_get(procedure, "result"), &out->result);
    if (rc != 0 || args == NULL)
        return rc;
    for (const cJSON *child = args->child; child != NULL; child = child->next)
        out->refines_args |= !cJSON_IsString(child);
    outline->all = pl_arena_zalloc(arena, out->args.field_count, sizeof *outline->all);
    if (outline->all == NULL)
        return PL_ENOMEM;
    for (outline->count = 0; outline->count < out->args.field_count; outline->count++)
        outline->all[outline->count] = out->args.fields[outline->count].declared;
    return 0;
}
