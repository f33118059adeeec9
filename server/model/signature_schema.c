/* SPDX-License-Identifier: MIT */
#include "model/signature.h"

static void describe(const struct pl_value_type *type, cJSON *schema);

static void add_number(cJSON *to, const char *name, const struct pl_number *number)
{
    char text[PL_NUMBER_TEXT_MAX];

    if (number == NULL)
        return;
    pl_number_format(number, text);
    pl_json_add(to, name, cJSON_CreateRaw(text));
}

static void add_bounds(const struct pl_value_type *type, cJSON *schema, const char *min, const char *max)
{
    add_number(schema, min, type->min);
    add_number(schema, max, type->max);
}

static void add_type(const struct pl_value_type *type, cJSON *schema, const char *name)
{
    const char *const names[] = { name, "null" };

    pl_json_add(schema, "type",
                type->declared.is_optional ? cJSON_CreateStringArray(names, 2) : cJSON_CreateString(name));
}

static void add_choices(const struct pl_value_type *type, cJSON *list)
{
    struct pl_number number;

    for (uint32_t i = 0; i < type->choice_count; i++)
        if (type->declared.type == PL_TYPE_S)
            pl_json_add_bytes(list, NULL, type->choices[i]);
        else if (pl_number_decode(type->choices[i], &number) == 0)
            add_number(list, NULL, &number);
    if (type->declared.is_optional)
        pl_json_add(list, NULL, cJSON_CreateNull());
}

static void describe_map(const struct pl_value_type *type, cJSON *schema)
{
    cJSON *properties, *required;

    add_type(type, schema, "object");
    add_bounds(type, schema, "minProperties", "maxProperties");
    /* Generators of types allow other fields only where the schema names them. */
    if (type->of != NULL || type->fields == NULL)
        pl_value_type_add_schema(type->of, schema, "additionalProperties");
    if (type->fields == NULL)
        return;
    properties = pl_json_add_object(schema, "properties");
    required = pl_json_add_array(schema, "required");
    for (const struct pl_value_type *field = type->fields; field < type->fields + type->field_count;
         field++) {
        describe(field, pl_json_add_named_object(properties, field->declared.name));
        if (!field->declared.is_optional)
            pl_json_add_bytes(required, NULL, field->declared.name);
    }
}

/* Plain JSON has {"$binary":"..."} and {"$set":[...]} for the values that JSON lacks. */
static void describe_marker(const struct pl_value_type *type, cJSON *schema)
{
    static const enum pl_type elements[] = { [PL_TYPE_SS] = PL_TYPE_S,
                                             [PL_TYPE_NS] = PL_TYPE_N,
                                             [PL_TYPE_BS] = PL_TYPE_B };
    struct pl_value_type element = { .declared.type = elements[type->declared.type] };
    struct pl_value_type binary = { .declared = { .name = pl_str("$binary"), .type = PL_TYPE_S } };
    struct pl_value_type set = { .declared = { .name = pl_str("$set"), .type = PL_TYPE_L },
                                 .min = type->min,
                                 .max = type->max,
                                 .of = &element };
    struct pl_value_type marker = { .declared = type->declared,
                                    .fields = type->declared.type == PL_TYPE_B ? &binary : &set,
                                    .field_count = 1 };

    describe_map(&marker, schema);
}

static void describe(const struct pl_value_type *type, cJSON *schema)
{
    switch (type->declared.type) {
    case PL_TYPE_S:
        add_type(type, schema, "string");
        add_bounds(type, schema, "minLength", "maxLength");
        break;
    case PL_TYPE_N:
        add_type(type, schema, type->is_integer ? "integer" : "number");
        add_bounds(type, schema, "minimum", "maximum");
        break;
    case PL_TYPE_BOOL:
        add_type(type, schema, "boolean");
        break;
    case PL_TYPE_L:
        add_type(type, schema, "array");
        add_bounds(type, schema, "minItems", "maxItems");
        pl_value_type_add_schema(type->of, schema, "items");
        break;
    case PL_TYPE_M:
        describe_map(type, schema);
        break;
    default:
        describe_marker(type, schema);
    }
    if (type->choices != NULL)
        add_choices(type, pl_json_add_array(schema, "enum"));
}

void pl_value_type_add_schema(const struct pl_value_type *type, cJSON *to, const char *name)
{
    cJSON *schema = pl_json_add_object(to, name);

    if (type != NULL)
        describe(type, schema);
}
