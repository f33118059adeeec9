/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/wrong_value.h"

#include "model/json/typed.h"
#include "model/numeral.h"
#include "protocol/dynamo/rules.h"
#include "protocol/dynamo/wording.h"

#include <stdlib.h>

#define P "One or more parameter values were invalid: "

static bool says(const struct pl_dynamo_node *node, const char *beginning)
{
    return pl_bytes_has_prefix(pl_str(node->why), pl_str(beginning));
}

/* ---- numbers ---------------------------------------------------------------------------------------- */

static int refuse_magnitude(struct pl_dynamo_request *request, const struct pl_dynamo_node *node, bool older)
{
    struct pl_bytes text = node->culprit->text, shown = pl_bytes_shortened(text, PL_REASON_MAX);
    struct pl_numeral numeral = pl_numeral_measure(text);

    if (!(older ? numeral.fits_32_bits : numeral.fits_64_bits))
        return pl_dynamo_invalid(request, PL_NUMERAL_INVALID ": %.*s", (int)shown.len, shown.data);
    /* The older validator counts the magnitude in 32 bits, where the largest ones turn negative. */
    return pl_dynamo_invalid(request, "%s",
                             older && numeral.magnitude > INT32_MAX ? PL_NUMERAL_UNDERFLOW : node->why);
}

/* ---- sets ------------------------------------------------------------------------------------------- */

struct element {
    struct pl_bytes bytes;
    size_t position;
};

static int by_position(const void *left, const void *right)
{
    const struct element *a = left, *b = right;

    return (a->position > b->position) - (a->position < b->position);
}

static int by_bytes(const void *left, const void *right)
{
    const struct element *a = left, *b = right;
    int order = pl_bytes_compare(a->bytes, b->bytes);

    return order != 0 ? order : by_position(a, b);
}

static bool is_binary(const struct pl_dynamo_node *set)
{
    return set->shape->element->kind == PL_DYNAMO_BLOB;
}

static int read_elements(const struct pl_dynamo_node *set, struct pl_arena *arena, struct element *elements)
{
    struct pl_json_reader r;
    bool more;
    int rc;

    pl_json_reader_init(&r, set->text, arena);
    rc = pl_json_enter_array(&r, &more, NULL);
    for (size_t i = 0; rc == 0 && i < set->count; i++) {
        elements[i].position = i;
        rc = (is_binary(set) ? pl_json_typed_blob : pl_json_typed_text)(&r, &elements[i].bytes, NULL);
        if (rc == 0)
            rc = pl_json_next(&r, ']', &more, NULL);
    }
    return rc;
}

/* The elements before the first repeat are shown in byte order, the others as they were sent. */
static void arrange(struct element *elements, size_t count)
{
    size_t repeat = count;

    qsort(elements, count, sizeof *elements, by_bytes);
    for (size_t i = 1; i < count; i++)
        if (elements[i].position < repeat && pl_bytes_equal(elements[i - 1].bytes, elements[i].bytes))
            repeat = elements[i].position;
    qsort(elements, count, sizeof *elements, by_position);
    qsort(elements, repeat, sizeof *elements, by_bytes);
}

static void write_elements(struct pl_buf *out, const struct pl_dynamo_node *set,
                           const struct element *elements)
{
    for (size_t i = 0; i < set->count && out->len < PL_REASON_MAX; i++) {
        struct pl_bytes shown = pl_bytes_shortened(elements[i].bytes, PL_REASON_MAX);

        if (is_binary(set)) {
            pl_buf_append_bytes(out, pl_str(i > 0 ? ",\"" : "\""));
            pl_base64_write(out, shown);
            pl_buf_append_byte(out, '"');
        } else {
            pl_buf_append_bytes(out, pl_str(i > 0 ? ", " : ""));
            pl_json_write_string(out, shown);
        }
    }
}

static int refuse_repeat(struct pl_dynamo_request *request, const struct pl_dynamo_node *set)
{
    struct element *elements = pl_arena_zalloc(&request->arena, set->count, sizeof *elements);
    struct pl_buf shown = { 0 };
    int rc = elements != NULL ? read_elements(set, &request->arena, elements) : PL_ENOMEM;

    if (rc != 0)
        return rc;
    arrange(elements, set->count);
    write_elements(&shown, set, elements);
    rc = pl_buf_status(&shown);
    if (rc == 0)
        rc = pl_dynamo_invalid(request, P "Input collection [%.*s]%s contains duplicates.", (int)shown.len,
                               shown.data, is_binary(set) ? "of type BS" : "");
    pl_buf_deinit(&shown);
    return rc;
}

/* ---- any value -------------------------------------------------------------------------------------- */

/* An item's empty name is reported first, wherever it stands. */
static int refuse_depth(struct pl_dynamo_request *request, const struct pl_dynamo_node *node)
{
    struct pl_json_reader r;
    struct pl_bytes name;
    bool more;
    int rc;

    pl_json_reader_init(&r, node->text, &request->arena);
    rc = pl_json_enter_object(&r, &more, NULL);
    while (rc == 0 && more && node->shape->kind == PL_DYNAMO_ITEM) {
        rc = pl_json_take_name(&r, &name, NULL);
        if (rc == 0 && name.len == 0)
            return pl_dynamo_invalid(request, P "Empty attribute name");
        if (rc == 0)
            rc = pl_json_skip_deep(&r, NULL);
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, NULL);
    }
    return rc != 0 ? rc : pl_dynamo_invalid(request, PL_DYNAMO_TOO_DEEP);
}

/* The reader of values has the older validator's sentences. */
static int refuse_as_newer(struct pl_dynamo_request *request, const struct pl_dynamo_node *node)
{
    if (says(node, P "Input collection ["))
        return refuse_repeat(request, node->culprit);
    if (says(node, "Input collection contains duplicates"))
        return pl_dynamo_invalid(request, P "%s.", node->why);
    return pl_dynamo_invalid(request, "%s%s", node->why,
                             strcmp(node->why, PL_NUMERAL_INVALID) == 0 ? ": " : "");
}

int pl_dynamo_refuse_value(struct pl_dynamo_request *request, const struct pl_dynamo_node *node)
{
    bool older = pl_dynamo_rules_of(request->call)->older_values;

    if (pl_dynamo_is_native_table(request))
        return pl_dynamo_invalid(request, "%s", node->why);
    if (says(node, PL_NESTING_EXCEEDED))
        return refuse_depth(request, node);
    if (says(node, PL_NUMERAL_OVERFLOW) || says(node, PL_NUMERAL_UNDERFLOW))
        return refuse_magnitude(request, node, older);
    return older ? pl_dynamo_invalid(request, "%s", node->why) : refuse_as_newer(request, node);
}

int pl_dynamo_refuse_placeholder(struct pl_dynamo_request *request, const struct pl_dynamo_node *node)
{
    bool is_native = pl_dynamo_is_native_table(request);
    bool names_deep = request->input->very_deep || pl_dynamo_rules_of(request->call)->names_deep_placeholder;

    if (!is_native && !(names_deep && says(node, PL_NESTING_EXCEEDED)))
        return pl_dynamo_refuse_value(request, node);
    return pl_dynamo_invalid(request, "ExpressionAttributeValues contains invalid value: %s for key %.*s",
                             is_native ? node->why : PL_DYNAMO_TOO_DEEP, (int)node->name.len,
                             node->name.data);
}

int pl_dynamo_refuse_start_key(struct pl_dynamo_request *request, const struct pl_dynamo_node *node)
{
    if (pl_dynamo_is_native_table(request) || says(node, "Supplied AttributeValue"))
        return pl_dynamo_invalid(request, PL_DYNAMO_BAD_START ": %s", node->why);
    if (says(node, PL_NESTING_EXCEEDED))
        return pl_dynamo_invalid(request, PL_DYNAMO_BAD_START ": " PL_DYNAMO_TOO_DEEP);
    return pl_dynamo_refuse_value(request, node);
}
