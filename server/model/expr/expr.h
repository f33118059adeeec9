/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_EXPR_EXPR_H
#define PL_MODEL_EXPR_EXPR_H

#include "model/item.h"
#include "model/table.h"

/**
 * DynamoDB's expressions: one lexer, one parser, one evaluator for conditions, filters, key conditions,
 * projections and updates.
 *
 * A request makes one `struct pl_expr_params` and parses its expressions with it, in the order update,
 * condition, key condition, filter, projection. At the end it asks whether a placeholder was left unused.
 * Parsed expressions live in the request's arena and point into its text. Evaluation does not change them, so
 * any thread may evaluate one.
 */
struct pl_expr_placeholder {
    struct pl_bytes name;      /* with its '#' or ':' */
    struct pl_bytes attribute; /* for '#' */
    struct pl_value value;     /* for ':' */
    bool used;
};

struct pl_expr_params {
    struct pl_arena *arena;
    struct pl_expr_placeholder *names;
    uint32_t name_count;
    struct pl_expr_placeholder *values;
    uint32_t value_count;
    /* Tables for quick look-up, made when first needed. Zero at first. */
    struct pl_expr_placeholder **names_sorted, **values_sorted;
    /**
     * Literals may stand where DynamoDB wants placeholders (line protocol): JSON strings, numbers, true, false,
     * null, [..], {..} in the plain dialect. DynamoDB's reserved words are then allowed as names;
     * only the keywords and literals of the grammar are not.
     */
    bool literals;
    /** All placeholders were generated for the caller, so an older node does not apply the reserved words. */
    bool generated_placeholders;
};

enum pl_expr_kind {
    PL_EXPR_CONDITION,
    PL_EXPR_FILTER,
    PL_EXPR_KEY_CONDITION,
    PL_EXPR_PROJECTION,
    PL_EXPR_UPDATE,
    PL_EXPR_SEARCH,
    PL_EXPR_STATEMENT /* of PartiQL: its sentences do not say which expression is meant */
};

struct pl_path_step {
    bool is_index;
    uint32_t index;
    struct pl_bytes name;
};

/** A document path; step 0 is always a name. */
struct pl_path {
    struct pl_path_step *steps;
    uint32_t step_count;
};

/** Every path that an expression mentions, in the order of the text. */
struct pl_path_list {
    const struct pl_path *const *paths;
    uint32_t count;
};

struct pl_condition;
struct pl_key_parts;
struct pl_projection;
struct pl_update;

/*
 * Each parse returns 0, PL_ENOMEM, or PL_EINVALID with DynamoDB's whole sentence, prefix included. The text
 * has at most 4096 bytes, as in DynamoDB. Literals do not count, but a text with literals has at most 1 MiB.
 * Sentences quote the text, so it must be UTF-8 already.
 */

/** `kind` is PL_EXPR_CONDITION, PL_EXPR_FILTER or PL_EXPR_SEARCH: they differ in the prefix of their sentences. */
int pl_condition_parse(struct pl_expr_params *params, enum pl_expr_kind kind, struct pl_bytes text,
                       struct pl_condition **out, struct pl_reason *why);

/**
 * `item` is NULL when there is none. Allocates nothing and cannot fail: a condition whose operands do not fit
 * is false.
 */
bool pl_condition_test(const struct pl_condition *condition, const struct pl_item *item);

/**
 * The same for a vector index, where a null counts as absent for attribute_exists and attribute_not_exists. Unless `exact` is NULL,
 * numbers are compared as doubles, except those of the attributes in it.
 */
bool pl_condition_test_in_search(const struct pl_condition *condition, const struct pl_item *item,
                                 const struct pl_key_schema *exact);

struct pl_path_list pl_condition_paths(const struct pl_condition *condition);

enum pl_range_kind {
    PL_RANGE_NONE,
    PL_RANGE_EQ,
    PL_RANGE_LT,
    PL_RANGE_LE,
    PL_RANGE_GT,
    PL_RANGE_GE,
    PL_RANGE_BETWEEN,
    PL_RANGE_BEGINS_WITH,
};

/**
 * A key condition, assigned to the key attributes of a schema. Every partition key attribute has an equality,
 * and so have the first `equal_count` sort key attributes. `range` (with `low`, and `high` for BETWEEN) is
 * for the next one. A single equality on the last used sort attribute is in `equals`, not in `range`.
 * PL_RANGE_EQ is unused here; readers of the text form use it.
 */
struct pl_key_condition {
    struct pl_value partition[PL_KEY_COMPONENTS_MAX];
    struct pl_value equals[PL_KEY_COMPONENTS_MAX];
    uint8_t equal_count;
    enum pl_range_kind range;
    struct pl_value low, high;
};

/**
 * The first call reads the condition without the schema, the second assigns its parts to the key attributes.
 * So mistakes in the text are reported before the table is looked for.
 */
int pl_key_condition_parse(struct pl_expr_params *params, struct pl_bytes text, struct pl_key_parts **out,
                           struct pl_reason *why);
int pl_key_condition_fit(const struct pl_key_parts *parts, const struct pl_key_schema *keys,
                         struct pl_key_condition *out, struct pl_reason *why);
/** PL_EINVALID when there are more conditions than key attributes. */
int pl_key_condition_check_count(const struct pl_key_parts *parts, const struct pl_key_schema *keys,
                                 struct pl_reason *why);

/**
 * The range of encoded sort keys that a condition comes to: from `low` on, and before `high` (empty: no end). Both
 * live in the arena. PL_ENOMEM.
 */
int pl_key_condition_range(const struct pl_key_condition *where, struct pl_arena *arena, struct pl_bytes *low,
                           struct pl_bytes *high);

int pl_projection_parse(struct pl_expr_params *params, struct pl_bytes text, struct pl_projection **out,
                        struct pl_reason *why);
struct pl_path_list pl_projection_paths(const struct pl_projection *projection);
/**
 * From now on each value comes as an attribute of the item, named by the last name of its path and what is behind it: m.l[0] as
 * `l[0]`. PL_EINVALID when two would have one name; PL_ENOMEM.
 */
int pl_projection_name_columns(struct pl_projection *projection, struct pl_arena *arena,
                               struct pl_reason *why);
/** Append the projected item (possibly empty) to `buf`, in which `item` must not lie. `arena` is scratch. */
int pl_projection_apply(const struct pl_projection *projection, struct pl_item item, struct pl_arena *arena,
                        struct pl_buf *buf, struct pl_item *out);

int pl_update_parse(struct pl_expr_params *params, struct pl_bytes text, struct pl_update **out,
                    struct pl_reason *why);
/** The paths that the update writes (targets of SET, REMOVE, ADD, DELETE). */
struct pl_path_list pl_update_targets(const struct pl_update *update);
/**
 * The value that target `i` is set to, when the request alone decides it. NULL when it is computed, added to
 * or removed.
 */
const struct pl_value *pl_update_constant(const struct pl_update *update, uint32_t i);
/** What its SETs and ADDs carry: all names in the paths that they write, and every value in them, each time it is used. */
uint64_t pl_update_carried_bytes(const struct pl_update *update);
/** True when the update creates a missing item: it has a SET or an ADD. */
bool pl_update_creates(const struct pl_update *update);
/**
 * Apply the update to `old`, the stored item. For a missing item, with `missing` true, `old` has only the key
 * attributes. PL_EINVALID with DynamoDB's sentence when the item does not fit the update. `out` is a view
 * into `buf`, in which `old` must not lie. The caller checks size and keys. A success changes `why` only if a sum has lost digits.
 */
int pl_update_apply(const struct pl_update *update, struct pl_item old, bool missing, struct pl_arena *arena,
                    struct pl_buf *buf, struct pl_item *out, struct pl_reason *why);
/** After PL_EINVALID from that, with the same arguments: the top-level attribute that has caused it. Empty: not known. */
struct pl_bytes pl_update_find_misfit(const struct pl_update *update, struct pl_item old, bool missing,
                                      struct pl_arena *arena, struct pl_buf *buf);
/**
 * UPDATED_OLD and UPDATED_NEW: the values of `item` at exactly the targets, inside the maps and lists that
 * lead to them. For UPDATED_NEW, pass the new item: a REMOVE target is then looked up like the others.
 */
int pl_update_returned(const struct pl_update *update, struct pl_item item, struct pl_arena *arena,
                       struct pl_buf *buf, struct pl_item *out);

/** A sign, '#' or ':', and then letters, digits or '_'. */
bool pl_expr_is_placeholder(struct pl_bytes name, char sign);

/**
 * Are the names and values of the placeholders valid, whether they are used or not? PL_EINVALID with
 * DynamoDB's sentence, which quotes them: they must be UTF-8 already.
 */
int pl_expr_check_names(const struct pl_expr_params *params, struct pl_reason *why);
int pl_expr_check_values(const struct pl_expr_params *params, struct pl_reason *why);

/**
 * After every expression of the request was parsed: PL_EINVALID "Value provided in
 * ExpressionAttributeNames unused in expressions: keys: {...}".
 */
int pl_expr_check_used(const struct pl_expr_params *params, struct pl_reason *why);

/**
 * The longest beginning of `text` that can be one expression in the line protocol. It ends before the first
 * of `stops` that stands as a separate word outside strings and brackets. `stops` is a list ended by NULL,
 * and case matters: an attribute `limit` does not end an expression.
 */
struct pl_bytes pl_expr_extent(struct pl_bytes text, const char *const *stops);

#endif
