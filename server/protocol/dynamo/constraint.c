/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/constraint.h"

#include "protocol/dynamo/arn.h"
#include "protocol/dynamo/echo.h"
#include "protocol/dynamo/leniency.h"
#include "protocol/dynamo/rules.h"

#include <ctype.h>

enum { VIOLATIONS_MAX = 10 };

/* A sentence has violations of one rank only: the first in this list that occurs. */
enum rank { TABLE_NAME, WHOLE_SENTENCE, NEWER_FORM, OLDER_FORM, LAST };

/* A value and where it stands: "keySchema.1.member.attributeName". */
struct path {
    const struct path *outer;
    const struct pl_dynamo_node *node; /* NULL: absent */
    const struct pl_dynamo_shape *shape;
    struct pl_bytes name; /* a member's; a map's key; empty: element `index` of a list */
    uint32_t index;
    bool as_json; /* how its value is shown */
    bool inside;  /* an element or entry: ".member" follows */
};

struct violations {
    struct pl_dynamo_request *request;
    const struct pl_dynamo_rules *rules;
    bool all_together; /* the older validator has no ranks */
    struct pl_buf text;
    uint32_t count;
    enum rank rank;
};

/* ---- sentences -------------------------------------------------------------------------------------- */

static void write_path(struct pl_buf *out, const struct path *path, bool newer)
{
    if (path->outer != NULL) {
        write_path(out, path->outer, newer);
        pl_buf_append_byte(out, '.');
    }
    if (path->inside && path->name.data == NULL)
        pl_buf_append_format(out, "%u", path->index);
    else if (path->inside || newer)
        pl_buf_append_bytes(out, path->name);
    else
        pl_dynamo_echo_name(out, path->name);
    if (path->inside)
        pl_buf_append_bytes(out, pl_str(".member"));
}

/* True when the sentence takes another violation of this rank, which the caller then writes. */
static bool takes_more(struct violations *v, enum rank rank)
{
    uint32_t most = v->rules->first_member_alone && rank != TABLE_NAME ? 1 : VIOLATIONS_MAX;

    if (v->all_together)
        rank = OLDER_FORM;
    if (rank < v->rank) {
        v->rank = rank;
        v->count = 0;
        pl_buf_clear(&v->text);
    }
    if (rank > v->rank || v->count == most)
        return false;
    pl_buf_append_bytes(&v->text, pl_str(v->count++ > 0 ? "; " : ""));
    return true;
}

/* Write a violation up to its constraint. False: it is left out. */
static bool begin(struct violations *v, const struct path *path, enum rank rank)
{
    if (!takes_more(v, path->shape->table_name ? TABLE_NAME : rank))
        return false;
    if (rank == NEWER_FORM) {
        pl_buf_append_bytes(&v->text, pl_str("Value at '"));
    } else if (path->node == NULL) {
        pl_buf_append_bytes(&v->text, pl_str("Value null at '"));
    } else {
        pl_buf_append_bytes(&v->text, pl_str("Value '"));
        pl_dynamo_echo(&v->text, path->node, path->as_json);
        pl_buf_append_bytes(&v->text, pl_str("' at '"));
    }
    write_path(&v->text, path, rank == NEWER_FORM);
    pl_buf_append_bytes(&v->text, pl_str("' failed to satisfy constraint: "));
    return true;
}

/* ---- single values ---------------------------------------------------------------------------------- */

/* The newer validator leaves a number with a fraction to the older one. */
static enum rank form_of(const struct pl_dynamo_node *node, bool newer)
{
    bool has_fraction =
        node->shape->kind == PL_DYNAMO_INTEGER && memchr(node->text.data, '.', node->text.len) != NULL;

    return newer && !has_fraction ? NEWER_FORM : OLDER_FORM;
}

/* `what` is "length" or "value". False when it is out of bounds. */
static bool check_bounds(struct violations *v, const struct path *path, const char *what, int64_t amount,
                         int64_t max)
{
    const struct pl_dynamo_shape *shape = path->shape;
    bool low = shape->has_min && amount < shape->min;

    if (!low && (max == 0 || amount <= max))
        return true;
    if (begin(v, path, form_of(path->node, low ? shape->newer_min : shape->newer_max)))
        pl_buf_append_format(&v->text, "Member must have %s %s than or equal to %lld", what,
                             low ? "greater" : "less", (long long)(low ? shape->min : max));
    return false;
}

static int64_t length_of(struct pl_bytes text, bool in_utf16)
{
    int64_t count = 0;

    for (size_t i = 0; i < text.len; i++)
        count += (((unsigned char)text.data[i] & 0xC0) != 0x80) +
                 (in_utf16 && (unsigned char)text.data[i] >= 0xF0);
    return count;
}

static bool matches_name_pattern(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (!isalnum((unsigned char)text.data[i]) && strchr("_.-", text.data[i]) == NULL)
            return false;
    return text.len > 0 && memchr(text.data, 0, text.len) == NULL;
}

static void check_pattern(struct violations *v, const struct path *path)
{
    if (path->shape->pattern != NULL && !matches_name_pattern(path->node->text) && begin(v, path, OLDER_FORM))
        pl_buf_append_format(&v->text, "Member must satisfy regular expression pattern: %s",
                             path->shape->pattern);
}

static enum pl_dynamo_arn_mistake check_table_arn(struct violations *v, struct pl_bytes arn)
{
    struct pl_dynamo_request *request = v->request;
    enum pl_dynamo_arn_mistake mistake =
        pl_dynamo_arn_check_table(arn, request->context, &(struct pl_bytes){ 0 });

    request->names_other_region |= mistake == PL_DYNAMO_ARN_WRONG_REGION;
    request->names_other_account |= mistake == PL_DYNAMO_ARN_IS_RIGHT && !pl_dynamo_arn_is_own(request, arn);
    return mistake;
}

static void report_arn(struct violations *v, const struct path *path, enum pl_dynamo_arn_mistake mistake)
{
    struct pl_bytes arn = pl_bytes_shortened(path->node->text, PL_REASON_MAX);

    if (mistake == PL_DYNAMO_ARN_IS_RIGHT || !begin(v, path, OLDER_FORM))
        return;
    pl_buf_append_bytes(&v->text, pl_str(pl_dynamo_arn_constraint(mistake)));
    if (mistake >= PL_DYNAMO_ARN_WRONG_PARTITION && !v->rules->is_for_items)
        pl_buf_append_format(&v->text, " in '%.*s'", (int)arn.len, arn.data);
}

static void check_other_arn(struct violations *v, const struct path *path)
{
    enum pl_dynamo_arn_mistake mistake = pl_dynamo_arn_check_place(path->node->text, v->request->context);

    v->request->names_other_region |= mistake == PL_DYNAMO_ARN_WRONG_REGION;
    report_arn(v, path, mistake);
}

static void check_arn_as_name(struct violations *v, const struct path *path)
{
    if (v->rules->table_name.refuses_arn) {
        if (takes_more(v, WHOLE_SENTENCE))
            pl_buf_append_bytes(
                &v->text,
                pl_str("TableName must be at least 3 characters long and at most 255 characters long"));
    } else if (check_bounds(v, path, "length", (int64_t)path->node->text.len, path->shape->max)) {
        report_arn(v, path, check_table_arn(v, path->node->text));
    }
}

static void check_table_name(struct violations *v, const struct path *path)
{
    struct pl_dynamo_name_rules rules = v->rules->table_name;
    struct pl_bytes name = path->node->text;
    int64_t length = length_of(name, rules.in_utf16);

    if (length == 0 && (rules.empty_is_newer || rules.only_presence)) {
        if (begin(v, path, rules.empty_is_newer ? NEWER_FORM : OLDER_FORM))
            pl_buf_append_bytes(&v->text, pl_str("Member must have length greater than or equal to 1"));
    } else if (rules.only_presence) {
        return;
    } else if (path->shape->max > PL_TABLE_NAME_MAX && pl_dynamo_arn_is(name)) {
        check_arn_as_name(v, path);
    } else if (!rules.length_first) {
        check_pattern(v, path);
        check_bounds(v, path, "length", length, PL_TABLE_NAME_MAX);
    } else if (check_bounds(v, path, "length", length, PL_TABLE_NAME_MAX) || !rules.first_alone) {
        check_pattern(v, path);
    }
}

static bool is_among(struct pl_bytes text, const char *const *words)
{
    while (*words != NULL && !pl_bytes_equal(text, pl_str(*words)))
        words++;
    return *words != NULL;
}

static void refuse_word(struct violations *v, const struct path *path)
{
    enum pl_dynamo_operator_rule rule = path->shape == &pl_dynamo_conditional_operator
                                            ? v->rules->conditional_operator
                                            : PL_DYNAMO_OPERATOR_AS_ENUM;
    const char *const *words = path->shape->words;

    if (rule == PL_DYNAMO_OPERATOR_OWN_TEXT) {
        /* DynamoDB's sentence has ALL for AND. */
        if (takes_more(v, OLDER_FORM))
            pl_buf_append_bytes(
                &v->text,
                pl_str("Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]"));
    } else if (rule == PL_DYNAMO_OPERATOR_ALONE) {
        if (begin(v, path, WHOLE_SENTENCE))
            pl_buf_append_bytes(&v->text, pl_str("Member must satisfy enum value set: [AND, OR]"));
    } else if (begin(v, path, OLDER_FORM)) {
        pl_buf_append_bytes(&v->text, pl_str("Member must satisfy enum value set: ["));
        for (uint32_t i = 0; words[i] != NULL; i++)
            pl_buf_append_format(&v->text, "%s%s", words[i], words[i + 1] != NULL ? ", " : "]");
    }
}

static void check_string(struct violations *v, const struct path *path)
{
    const struct pl_dynamo_shape *shape = path->shape;
    struct pl_bytes text = path->node->text;

    if (shape->table_name) {
        check_table_name(v, path);
    } else if (shape->words == NULL) {
        check_pattern(v, path);
        check_bounds(v, path, "length", shape->in_bytes ? (int64_t)text.len : length_of(text, false),
                     shape->max);
        if (shape->is_arn)
            check_other_arn(v, path);
    } else if (!is_among(text, shape->words)) {
        refuse_word(v, path);
    }
}

/* ---- lists, maps and structures --------------------------------------------------------------------- */

static void check(struct violations *v, const struct path *path);

static void check_member(struct violations *v, const struct pl_dynamo_node *structure, uint32_t i,
                         const struct path *outer)
{
    const struct pl_dynamo_member *member = &structure->shape->members[i];
    struct path here = {
        .outer = outer, .node = structure->members[i], .shape = member->shape, .name = pl_str(member->name)
    };

    if (here.node != NULL)
        check(v, &here);
    else if (member->required && begin(v, &here, OLDER_FORM))
        pl_buf_append_bytes(&v->text, pl_str("Member must not be null"));
}

static void check_members(struct violations *v, const struct pl_dynamo_node *structure,
                          const struct path *path)
{
    for (uint32_t i = 0; i < structure->shape->member_count; i++)
        if (structure->members[i] != NULL || structure->shape->members[i].required)
            check_member(v, structure, i, path);
}

static void check_elements(struct violations *v, const struct path *path)
{
    uint32_t index = 0;

    for (const struct pl_dynamo_node *at = path->node->first; at != NULL; at = at->next)
        check(v, &(struct path){ path, at, at->shape, at->name, ++index, .inside = true });
}

static void check_table_keys(struct violations *v, const struct path *path)
{
    const struct pl_dynamo_node *at = path->node->first;
    struct path shown;

    while (at != NULL && (pl_dynamo_arn_is(at->name) ? check_table_arn(v, at->name) == PL_DYNAMO_ARN_IS_RIGHT
                                                     : pl_table_name_is_valid(at->name)))
        at = at->next;
    if (at == NULL)
        return;
    shown = *path;
    shown.as_json = true;
    if (!begin(v, &shown, v->rules->table_keys_last ? LAST : OLDER_FORM))
        return;
    pl_buf_append_bytes(&v->text, pl_str("Map keys must satisfy constraint: "));
    if (pl_dynamo_arn_is(at->name))
        pl_buf_append_bytes(&v->text, pl_str("[Valid resource name or resource arn must be given. Valid "
                                             "resource arn format is " PL_DYNAMO_ARN_FORMAT "]"));
    else
        pl_buf_append_format(&v->text,
                             "[Member must have length less than or equal to %d, "
                             "Member must have length greater than or equal to %d, "
                             "Member must satisfy regular expression pattern: %s]",
                             PL_TABLE_NAME_MAX, PL_TABLE_NAME_MIN, pl_dynamo_table_name.pattern);
}

/* For the lists of a map there is one sentence, about the map. */
static void check_map_lists(struct violations *v, const struct path *path)
{
    const struct pl_dynamo_shape *list = path->shape->element;
    const struct pl_dynamo_node *at = path->node->first;

    while (at != NULL && at->count >= list->min && at->count <= list->max)
        at = at->next;
    if (at != NULL && begin(v, path, OLDER_FORM))
        pl_buf_append_format(&v->text,
                             "Map value must satisfy constraint: [Member must have length less than or "
                             "equal to %lld, Member must have length greater than or equal to %lld]",
                             (long long)list->max, (long long)list->min);
}

static void check(struct violations *v, const struct path *path)
{
    const struct pl_dynamo_shape *shape = path->shape;

    switch (shape->kind) {
    case PL_DYNAMO_STRING:
        check_string(v, path);
        break;
    case PL_DYNAMO_INTEGER:
    case PL_DYNAMO_LONG:
        check_bounds(v, path, "value", path->node->number, shape->max);
        break;
    case PL_DYNAMO_STRUCTURE:
        check_members(v, path->node, path);
        break;
    case PL_DYNAMO_LIST:
        if (shape->is_parameters && path->node->count == 0 &&
            pl_dynamo_leniency_accepts(v->request->context->leniency, PL_DYNAMO_EMPTY_PARAMETERS))
            break;
        if (!path->inside || path->name.data == NULL)
            check_bounds(v, path, "length", path->node->count, shape->max);
        check_elements(v, path);
        break;
    case PL_DYNAMO_MAP:
        check_bounds(v, path, "length", path->node->count, shape->max);
        if (shape->table_keys)
            check_table_keys(v, path);
        if (shape->element->kind == PL_DYNAMO_LIST)
            check_map_lists(v, path);
        check_elements(v, path);
        break;
    default:
        break;
    }
}

/* ---- the request ------------------------------------------------------------------------------------ */

static void check_named(struct violations *v, const struct pl_dynamo_node *input, const char *name)
{
    for (uint32_t i = 0; i < input->shape->member_count; i++)
        if (strcmp(input->shape->members[i].name, name) == 0)
            check_member(v, input, i, NULL);
}

/* The form of the table's name is checked in a second round, which is reached only if no member is wrong. */
static void check_as_older(struct violations *v, const struct pl_dynamo_node *input, const char *const *order)
{
    static const struct pl_dynamo_rules first_round = { .is_for_items = true,
                                                        .table_name.only_presence = true },
                                        second_round = { .is_for_items = true,
                                                         .table_name = { .in_utf16 = true,
                                                                         .length_first = true } };
    const struct pl_dynamo_shape *shape = input->shape;

    v->rules = &first_round;
    v->all_together = true;
    for (const char *const *name = order; *name != NULL; name++)
        check_named(v, input, *name);
    for (uint32_t i = 0; i < shape->member_count; i++)
        if (!is_among(pl_str(shape->members[i].name), order))
            check_member(v, input, i, NULL);
    v->rules = &second_round;
    if (v->count == 0)
        check_named(v, input, "TableName");
}

static int conclude(struct violations *v, struct pl_arena *arena, struct pl_bytes *out)
{
    struct pl_buf whole = { 0 };
    int rc;

    if (v->rank != WHOLE_SENTENCE)
        pl_buf_append_format(&whole, "%u validation error%s detected: ", v->count, v->count > 1 ? "s" : "");
    pl_buf_append_bytes(&whole, pl_buf_view(&v->text));
    *out = pl_arena_copy(arena, pl_buf_view(&whole));
    rc = pl_buf_status(&whole) != 0 || pl_buf_status(&v->text) != 0 || out->data == NULL ? PL_ENOMEM
                                                                                         : PL_EINVALID;
    pl_buf_deinit(&v->text);
    pl_buf_deinit(&whole);
    return rc;
}

int pl_dynamo_constraint_check(struct pl_dynamo_request *request)
{
    const struct pl_dynamo_node *input = request->input;
    struct violations v = { .request = request, .rules = pl_dynamo_rules_of(request->call), .rank = LAST };

    if (v.rules->table_name.absence_alone && pl_dynamo_get(input, "TableName") == NULL) {
        request->sentence =
            pl_str("The parameter 'TableName' is required but was not present in the request");
        return PL_EINVALID;
    }
    if (input->very_deep && v.rules->very_deep_order != NULL)
        check_as_older(&v, input, v.rules->very_deep_order);
    else if (v.rules->keyless_order != NULL && pl_dynamo_get(input, "Key") == NULL)
        check_as_older(&v, input, v.rules->keyless_order);
    else
        check_members(&v, input, NULL);
    return v.count > 0 ? conclude(&v, &request->arena, &request->sentence) : 0;
}
