/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_DEFINITION_READER_H
#define PL_MODEL_DEFINITION_READER_H

#include "model/json/tree.h"
#include "model/table.h"

/**
 * What the files share that read a table's definition from JSON. engine/script/modules/routine.c reads a job's fields with it.
 *
 *     table_json.c            the table, field by field
 *     definition_indexes.c    keys, throughput and indexes
 *     definition_triggers.c   triggers
 *     declared_types.c        the types of attributes
 *     signature.c             the types of a procedure's arguments and result
 *     definition_fields.c     names, numbers, functions; the sentence about a mistake
 *
 * Each function is told the place at which it reads. It returns 0; PL_ENOMEM; or PL_EINVALID with
 * "place: what was expected" in the reader's `why`. Names are copied into the table's arena.
 */
struct pl_definition_place {
    const struct pl_definition_place *outer; /* NULL: a field of the definition itself */
    const char *name;                        /* NULL: element `index` of a list */
    int index;
};

struct pl_definition_reader {
    struct pl_table *table; /* to be filled in */
    bool functions;         /* the definition may have functions: it is a Lua module's */
    struct pl_reason *why;
    struct pl_buf *unknown; /* see pl_definition_check_fields(). May be NULL */
};

/** PL_EINVALID, with the place before the sentence. */
int pl_definition_wrong(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                        const char *format, ...) __attribute__((format(printf, 3, 4)));

/** PL_EINVALID: "expected `what`, found" and a short form of `found`, which may be NULL. */
int pl_definition_expected(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                           const char *what, const cJSON *found);

/** An empty list is also an object: an empty Lua table may mean either. */
bool pl_definition_is_object(const cJSON *json);

/**
 * Refuse a field that is not in `known` (a list ended by NULL), and one that is given twice. If the reader has `unknown`, such a field is
 * deleted from `object` instead, and the message is appended there as a struct pl_reason.
 */
int pl_definition_check_fields(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                               const cJSON *object, const char *const *known);

/** The same for the fields of a table. */
int pl_definition_check_table_fields(const struct pl_definition_reader *l, const cJSON *object);

/** pl_table_from_json() with a reader that has no table yet. */
int pl_definition_read_table(struct pl_definition_reader l, const cJSON *definition, struct pl_table **out);

/** A text of 1 to `len_max` bytes. */
int pl_definition_take_text(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const char *text, size_t len_max, struct pl_bytes *out);

/** The name of a table or index. */
int pl_definition_take_table_name(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                                  const char *text, struct pl_bytes *out);

/** The name of a region. */
int pl_definition_take_region(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                              const cJSON *json, struct pl_bytes *out);

/** The member `name` of `object`, a whole number from `min` to `max`. Without it `*out` stays as it is. */
int pl_definition_take_integer(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                               const cJSON *object, const char *name, int64_t min, int64_t max, int64_t *out);

/** Without `json` (NULL) `*out` stays as it is. */
int pl_definition_take_bool(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const cJSON *json, bool *out);

/** A function of a Lua module has the form {"$function":true}. */
bool pl_definition_is_function(const cJSON *json);
int pl_definition_check_function(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                                 const cJSON *json);

/** Zeroed memory of `size` bytes for each member of `json`. `out` is the address of the pointer to it. */
int pl_definition_take_room(const struct pl_definition_reader *l, const cJSON *json, size_t size, void *out);

/** Sort `things` (names, indexes or triggers, `size` bytes each) by name. Refuses a name that is there twice. */
int pl_definition_sort(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                       void *things, uint32_t count, size_t size);

/** The fields partition_key and sort_key. A partition key that is in `keys` already is kept (local indexes). */
int pl_definition_take_keys(const struct pl_definition_reader *l, const struct pl_definition_place *outer,
                            const cJSON *object, int count_max, struct pl_key_schema *keys);

int pl_definition_take_throughput(const struct pl_definition_reader *l,
                                  const struct pl_definition_place *outer, const cJSON *object,
                                  struct pl_throughput *out);

/** The whole fields "indexes" and "triggers"; `json` may be NULL. The table's keys and stream are read before. */
int pl_definition_take_indexes(const struct pl_definition_reader *l, const cJSON *json);
int pl_definition_take_triggers(const struct pl_definition_reader *l, const cJSON *json);

/** A type such as "S?". The name in `out` stays as it is. */
int pl_definition_take_type(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                            const cJSON *json, struct pl_declared_type *out);

/** Check the names of an object that has a type under each. */
int pl_definition_check_typed_names(const struct pl_definition_reader *l,
                                    const struct pl_definition_place *at, const cJSON *json);

/** For error messages: "a string (S)", or "missing" for 0. */
const char *pl_type_phrase(enum pl_type type);

/** The field "attributes", with its memory in `arena`. Without `json` (NULL) `*out` stays as it is. */
int pl_definition_take_types(const struct pl_definition_reader *l, const struct pl_definition_place *at,
                             const cJSON *json, struct pl_arena *arena, struct pl_declared_types *out);

/** The end of the message that refuses a migration, after the table's name. */
#define PL_MIGRATION_IN_REGIONS                                                                              \
    "is a global table, so each region would change its items again. Remove the migration. Instead, let "    \
    "a job in one region rewrite the items, with a condition on an attribute that tells old from new ones"

#endif
