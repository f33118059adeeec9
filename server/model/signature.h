/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_SIGNATURE_H
#define PL_MODEL_SIGNATURE_H

#include "model/definition_reader.h"

/**
 * The types of a procedure's arguments and result. Each is a declared type (declared_types.h), or a table that refines one:
 *
 *     { "type": "L?", "max": 20, "of": { "type": "M", "fields": { "Id": "S" } } }
 *
 * signature.c reads them, signature_check.c applies them to values, and signature_schema.c writes them as JSON Schema.
 * The memory belongs to an arena of the module.
 */
struct pl_value_type {
    struct pl_declared_type declared; /* it has a name only as a field */
    bool is_integer;
    const struct pl_number *min, *max; /* NULL: none. They limit a number, or else a length */
    struct pl_bytes *choices;          /* payloads of strings or numbers, sorted */
    struct pl_value_type *of;     /* of a list's elements, or of a map's values outside `fields`; NULL: any */
    struct pl_value_type *fields; /* sorted by name; NULL: they are not declared */
    uint32_t choice_count, field_count;
    uint32_t required_count; /* of the fields */
};

struct pl_signature {
    struct pl_value_type args;    /* a map */
    struct pl_value_type *result; /* NULL: any */
    bool refines_args;            /* pl_declared_types_check_args() is not enough */
};

/** Read `args` and `result` of the procedure at `at`. `outline` gets only the names and outer types of the arguments. */
int pl_signature_read(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                      const cJSON *procedure, struct pl_arena *arena, struct pl_declared_types *outline,
                      struct pl_signature *out);

/** The type of a map's declared field, or NULL. */
const struct pl_value_type *pl_value_type_field(const struct pl_value_type *map, struct pl_bytes name);

/** Whether it has more than the outline shows. `signature` may be NULL. */
static inline bool pl_signature_is_detailed(const struct pl_signature *signature)
{
    return signature != NULL && (signature->refines_args || signature->result != NULL);
}

struct pl_signature_check {
    const char *procedure;  /* its name, for messages */
    struct pl_arena *arena; /* for a value that has to change */
    struct pl_reason *why;
};

/**
 * PL_EINVALID with the path of the first wrong value or undeclared field, or PL_ENOMEM. On success an empty map has become a list wherever one is
 * declared, and the arguments have lost their optional fields that were null. A result of type 0 means that there is none.
 */
int pl_signature_check_args(const struct pl_signature *signature, const struct pl_signature_check *check,
                            struct pl_item *args);
int pl_signature_check_result(const struct pl_signature *signature, const struct pl_signature_check *check,
                              struct pl_value *result);

/** Add the member `name` to `to`: the JSON Schema of the type's plain JSON. NULL is the type of any value. */
void pl_value_type_add_schema(const struct pl_value_type *type, cJSON *to, const char *name);

#endif
