/* SPDX-License-Identifier: MIT */
#include "model/numeral.h"
#include "model/partiql/translate.h"

/* Literals are built like items from JSON, with the same checks. A sentence says where in the value it failed. */
struct literal {
    struct pl_partiql_parser *p;
    struct pl_builder builder;
    struct pl_buf bytes;
    struct pl_path_step steps[PL_NESTING_MAX]; /* from the root to what is being built */
    uint32_t step_count;
    bool in_item; /* of an INSERT: each attribute is a root of its own */
};

static void build(struct literal *l, const struct pl_partiql_term *term);

/* Fail with "<what><name><root>.a[1]", and with the position of `term` unless that is NULL. */
static void refuse_under(struct literal *l, const char *what, struct pl_bytes name, const char *root,
                         const struct pl_partiql_term *term)
{
    struct pl_buf text = { 0 };

    pl_buf_append_format(&text, "%s%.*s%s", what, PL_PARTIQL_SHOWN(name), root);
    for (uint32_t i = 0; i < l->step_count; i++)
        if (l->steps[i].is_index)
            pl_buf_append_format(&text, "[%u]", l->steps[i].index);
        else
            pl_buf_append_format(&text, ".%.*s", PL_PARTIQL_SHOWN(l->steps[i].name));
    if (pl_buf_status(&text) != 0)
        pl_partiql_allocated(l->p, NULL);
    else if (term != NULL)
        pl_partiql_fail_at(l->p, term->token, "%.*s", PL_PARTIQL_SHOWN(text));
    else
        pl_partiql_fail(l->p, "%.*s", PL_PARTIQL_SHOWN(text));
    pl_buf_deinit(&text);
}

static void refuse(struct literal *l, const char *what, struct pl_bytes name,
                   const struct pl_partiql_term *term)
{
    refuse_under(l, what, name, term != NULL ? " under key root" : " under root", term);
}

static bool has_any(struct pl_bytes text, const char *characters)
{
    while (*characters != '\0' && memchr(text.data, *characters, text.len) == NULL)
        characters++;
    return *characters != '\0';
}

/* ---- scalars ---------------------------------------------------------------------------------------- */

/* The number under any signs; NULL: there is something else. */
static const struct pl_partiql_term *digits_of(const struct pl_partiql_term *term)
{
    while (term->kind == PL_TERM_OPERATOR && term->child_count == 1 && has_any(term->text, "+-"))
        term = term->first;
    return term->kind == PL_TERM_NUMBER ? term : NULL;
}

static void build_number(struct literal *l, const struct pl_partiql_term *term,
                         void (*append)(struct pl_builder *b, const struct pl_number *number))
{
    struct pl_number number;
    struct pl_reason why;
    bool negative = false;

    for (; term->kind != PL_TERM_NUMBER; term = term->first)
        negative ^= pl_partiql_is(term->text, "-");
    if (pl_number_parse(term->text, &number, &why) != 0) {
        /* DynamoDB counts the magnitude in 32 bits, where the largest ones turn negative. */
        bool wraps = pl_numeral_measure(term->text).magnitude >= INT32_MAX;

        refuse(l, wraps ? PL_NUMERAL_UNDERFLOW : why.text, pl_str(""), NULL);
    } else if (negative && number.coefficient == 0 && has_any(term->text, ".eE")) {
        refuse(l, "Negative zero decimal is not supported", pl_str(""), term);
    } else {
        number.negative = negative && number.coefficient != 0;
        append(&l->builder, &number);
    }
}

/* A question mark may stand only in the outermost list or map. */
static void build_parameter(struct literal *l, const struct pl_partiql_term *term)
{
    struct pl_value value = l->p->source->parameters[term->parameter];

    if (l->step_count + l->in_item > 1)
        refuse(l, "Unsupported data type: ", pl_str(pl_partiql_term_name(term)), term);
    else if (pl_value_levels(value) > PL_NESTING_MAX)
        pl_partiql_fail(l->p, PL_NESTING_EXCEEDED);
    else
        pl_builder_value(&l->builder, value);
}

static const char *ion_type(struct pl_bytes text)
{
    struct pl_bytes first = pl_bytes_shortened(pl_bytes_trim(text), 1);

    if (has_any(first, "-0123456789"))
        return has_any(text, "eE") ? "FLOAT" : has_any(text, ".dD") ? "DECIMAL" : "INT";
    if (has_any(first, "{["))
        return has_any(first, "{") ? "STRUCT" : "LIST";
    return has_any(first, "\"") ? "STRING" : "SYMBOL";
}

/* ---- lists, maps, sets ------------------------------------------------------------------------------ */

static void end(struct literal *l)
{
    if (l->p->rc == 0)
        pl_builder_end(&l->builder);
}

static void build_below(struct literal *l, struct pl_path_step step, const struct pl_partiql_term *term)
{
    l->steps[l->step_count++] = step;
    if (l->step_count == PL_NESTING_MAX)
        refuse(l, PL_NESTING_EXCEEDED, pl_str(""), NULL);
    else
        build(l, term);
    l->step_count--;
}

static void build_list(struct literal *l, const struct pl_partiql_term *list)
{
    uint32_t index = 0;

    pl_builder_begin_list(&l->builder);
    for (const struct pl_partiql_term *at = list->first; at != NULL && l->p->rc == 0; at = at->next)
        build_below(l, (struct pl_path_step){ .is_index = true, .index = index++ }, at);
    end(l);
}

static const char *type_of_key(const struct pl_partiql_term *key)
{
    if (digits_of(key) != NULL)
        return ion_type(digits_of(key)->text);
    return key->kind == PL_TERM_NULL      ? "NULL"
           : key->kind == PL_TERM_BOOLEAN ? "BOOL"
                                          : pl_partiql_term_name(key);
}

/* False: the literal has failed. A CALL never goes to DynamoDB, so its argument may be written like JSON. */
static bool build_name(struct literal *l, const struct pl_partiql_term *name)
{
    bool is_quoted_name = name->kind == PL_TERM_NAME && name->token.data[0] == '"';

    if (name->kind != PL_TERM_STRING && !(is_quoted_name && l->p->syntax.verb == PL_PARTIQL_CALL))
        refuse_under(l, "Tuple keys must be of type String. Actual type: ", pl_str(type_of_key(name)),
                     " under root", name);
    if (l->p->rc == 0)
        pl_builder_name(&l->builder, name->text);
    return l->p->rc == 0;
}

static void build_map(struct literal *l, const struct pl_partiql_term *map)
{
    pl_builder_begin_map(&l->builder);
    for (const struct pl_partiql_term *at = map->first; at != NULL && build_name(l, at); at = at->next->next)
        build_below(l, (struct pl_path_step){ .name = at->text }, at->next);
    end(l);
}

/* The first element decides whether it is a set of strings or of numbers. */
static void build_set(struct literal *l, const struct pl_partiql_term *bag)
{
    bool strings = bag->first != NULL && bag->first->kind == PL_TERM_STRING;

    if (bag->first == NULL)
        pl_partiql_fail(l->p, "Empty bags are not supported");
    pl_builder_begin_set(&l->builder, strings ? PL_TYPE_SS : PL_TYPE_NS);
    for (const struct pl_partiql_term *at = bag->first; at != NULL && l->p->rc == 0; at = at->next)
        if (strings && at->kind == PL_TERM_STRING)
            pl_builder_set_string(&l->builder, at->text);
        else if (!strings && digits_of(at) != NULL)
            build_number(l, at, pl_builder_set_number);
        else if (at != bag->first && at->kind == PL_TERM_NAME)
            pl_partiql_fail_at(l->p, at->token, "Unsupported data type: %s under key root",
                               pl_partiql_term_name(at));
        else
            pl_partiql_fail_at(
                l->p, at->token,
                "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags");
    end(l);
}

static void build(struct literal *l, const struct pl_partiql_term *term)
{
    switch (digits_of(term) != NULL ? PL_TERM_NUMBER : term->kind) {
    case PL_TERM_NUMBER:
        build_number(l, term, pl_builder_number);
        break;
    case PL_TERM_STRING:
        pl_builder_string(&l->builder, term->text);
        break;
    case PL_TERM_BOOLEAN:
        pl_builder_bool(&l->builder, pl_partiql_is(term->text, "TRUE"));
        break;
    case PL_TERM_NULL:
        pl_builder_null(&l->builder);
        break;
    case PL_TERM_LIST:
        build_list(l, term);
        break;
    case PL_TERM_STRUCT:
        build_map(l, term);
        break;
    case PL_TERM_BAG:
        build_set(l, term);
        break;
    case PL_TERM_PARAMETER:
        build_parameter(l, term);
        break;
    case PL_TERM_ION:
        refuse(l, "Ion Literals are not supported: ", pl_str(ion_type(term->text)), term);
        break;
    default:
        refuse(l, "Unsupported data type: ",
               term->kind == PL_TERM_CALL || (term->kind == PL_TERM_NAME && l->step_count == 0)
                   ? term->text
                   : pl_str(pl_partiql_term_name(term)),
               term);
    }
}

/* ---- finished values -------------------------------------------------------------------------------- */

static void begin(struct literal *l, struct pl_partiql_parser *p, bool in_item)
{
    l->p = p;
    l->in_item = in_item;
    l->bytes = (struct pl_buf){ 0 };
    l->step_count = 0;
    pl_builder_init(&l->builder, &l->bytes, p->arena);
}

/* Move what was built into the arena. */
static struct pl_bytes keep(struct literal *l)
{
    struct pl_bytes copy = { 0 };

    if (l->p->rc == 0)
        copy = pl_arena_copy(l->p->arena, pl_buf_view(&l->bytes));
    pl_partiql_allocated(l->p, (void *)copy.data);
    l->p->failed_in_literal = l->p->rc != 0;
    pl_buf_deinit(&l->bytes);
    return copy;
}

bool pl_partiql_is_value(const struct pl_partiql_term *term)
{
    return (term->kind >= PL_TERM_STRING && term->kind <= PL_TERM_BAG) || digits_of(term) != NULL;
}

struct pl_expr_node *pl_partiql_value(struct pl_partiql_parser *p, const struct pl_partiql_term *term)
{
    struct pl_value value;
    struct pl_bytes bytes;
    struct literal l;

    if (term->kind == PL_TERM_PARAMETER)
        return pl_partiql_allocated(p, pl_tree_value(p->arena, p->source->parameters[term->parameter]));
    begin(&l, p, false);
    build(&l, term);
    if (p->rc == 0)
        p->rc = pl_builder_finish_value(&l.builder, &value, p->why);
    bytes = keep(&l);
    if (p->rc != 0 || !pl_value_take(&bytes, &value))
        return NULL;
    return pl_partiql_allocated(p, pl_tree_value(p->arena, value));
}

void pl_partiql_item(struct pl_partiql_parser *p, const struct pl_partiql_term *term, struct pl_item *out)
{
    struct literal l;

    begin(&l, p, true);
    pl_builder_begin_item(&l.builder);
    for (const struct pl_partiql_term *at = term->first; at != NULL && build_name(&l, at);
         at = at->next->next)
        build(&l, at->next);
    end(&l);
    if (p->rc == 0)
        p->rc = pl_builder_finish_item(&l.builder, out, p->why);
    out->bytes = keep(&l);
}
