/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_parser.h"

#include "model/call_wait.h"
#include "model/caller.h"
#include "model/live_read.h"
#include "model/transaction.h"
#include "protocol/line/line_public.h"

#include <stdio.h>

/*
 * TRANSACT: a JSON array with an object for each item. One member of it names the action and the table.
 *
 *     {"put":"Users","item":{..},"if":"attribute_not_exists(Id)"}
 *     {"update":"Users","key":{..},"set":"SET a = a + 1"}
 *     {"delete":"Users","key":{..},"if":"@owner","args":{..},"else":"ALL_OLD"}
 *     {"check":"Users","key":{..},"if":"a > :v","values":{":v":1}}
 *     {"get":"Users","key":{..},"project":"a, b"}
 *
 * X(NAME, name in JSON)
 */
#define MEMBER_MAP(X)                                                                                        \
    X(PUT, "put")                                                                                            \
    X(UPDATE, "update")                                                                                      \
    X(DELETE, "delete")                                                                                      \
    X(CHECK, "check")                                                                                        \
    X(GET, "get")                                                                                            \
    X(ITEM, "item")                                                                                          \
    X(KEY, "key")                                                                                            \
    X(SET, "set")                                                                                            \
    X(IF, "if")                                                                                              \
    X(ARGS, "args")                                                                                          \
    X(ELSE, "else")                                                                                          \
    X(PROJECT, "project")                                                                                    \
    X(NAMES, "names")                                                                                        \
    X(VALUES, "values")

enum member {
#define MEMBER_NAME(name, word) MEMBER_##name,
    MEMBER_MAP(MEMBER_NAME)
#undef MEMBER_NAME
        MEMBER_COUNT
};

#define BIT(name) (UINT32_C(1) << MEMBER_##name)
#define ACTIONS   (BIT(PUT) | BIT(UPDATE) | BIT(DELETE) | BIT(CHECK) | BIT(GET))
#define GUARDED   (BIT(IF) | BIT(ARGS) | BIT(ELSE) | BIT(NAMES) | BIT(VALUES))

static const char *const words[] = {
#define MEMBER_WORD(name, word) word,
    MEMBER_MAP(MEMBER_WORD)
#undef MEMBER_WORD
};

/* Each action: its operation, the members that it needs, and those that it may have. */
static const struct action {
    enum pl_operation_name name;
    uint32_t needs, takes;
} actions[] = {
    [MEMBER_PUT] = { PL_OP_PUT, BIT(ITEM), GUARDED },
    [MEMBER_UPDATE] = { PL_OP_UPDATE, BIT(KEY), BIT(SET) | GUARDED },
    [MEMBER_DELETE] = { PL_OP_DELETE, BIT(KEY), GUARDED },
    [MEMBER_CHECK] = { PL_OP_CONDITION_CHECK, BIT(KEY) | BIT(IF), GUARDED },
    [MEMBER_GET] = { PL_OP_GET, BIT(KEY), BIT(PROJECT) | BIT(NAMES) },
};

/* The object of the array that is being read. */
struct entry {
    struct pl_line_parser *p; /* of the line; its `op` is the transaction */
    struct pl_operation *child;
    struct pl_json_reader r;
    uint32_t number; /* from 1, for sentences */
    uint32_t seen;
};

/* ---- one member ------------------------------------------------------------------------------------- */

static enum member find_member(struct pl_bytes name)
{
    int i = 0;

    while (i < MEMBER_COUNT && !pl_bytes_equal(name, pl_str(words[i])))
        i++;
    return (enum member)i;
}

static int take_text(struct entry *e, enum member member, struct pl_bytes *out)
{
    if (pl_json_peek(&e->r) != PL_JSON_STRING) {
        char what[64];

        snprintf(what, sizeof what, "\"%s\" as a string", words[member]);
        e->p->at = e->r.at;
        return pl_line_expected(e->p, what);
    }
    return pl_line_in_argument(e->p, words[member], pl_json_take_string(&e->r, out, e->p->why));
}

static int take_condition(struct entry *e)
{
    struct pl_bytes text;
    int rc = take_text(e, MEMBER_IF, &text);

    if (rc != 0)
        return rc;
    if (text.len > 1 && text.data[0] == '@')
        e->child->asked.condition_name = pl_bytes(text.data + 1, text.len - 1);
    else
        e->child->asked.condition_text = text;
    return 0;
}

static int take_else(struct entry *e)
{
    struct pl_bytes text;
    int rc = take_text(e, MEMBER_ELSE, &text);

    if (rc != 0)
        return rc;
    if (!pl_bytes_equal(text, pl_str("ALL_OLD")))
        return pl_reason_set(e->p->why, PL_EINVALID,
                             "TRANSACT expected \"ALL_OLD\" as \"else\", found \"%.*s\"",
                             pl_line_quotable(text, 40), text.data);
    e->child->asked.return_old_on_failure = true;
    return 0;
}

/* Let the line's parser read into the child instead of the transaction. */
static int take_into_child(struct entry *e, enum member member)
{
    struct pl_line_parser p = *e->p;
    struct pl_expr_params *params = &e->child->asked.params;
    int rc;

    p.op = e->child;
    pl_json_peek(&e->r);
    p.at = e->r.at;
    switch (member) {
    case MEMBER_NAMES:
        rc = pl_line_take_placeholders(&p, "names", '#', &params->names, &params->name_count);
        break;
    case MEMBER_VALUES:
        rc = pl_line_take_placeholders(&p, "values", ':', &params->values, &params->value_count);
        break;
    default:
        rc = pl_line_take_object(&p, words[member], &e->child->asked.item);
    }
    e->r.at = p.at;
    return rc;
}

static int take_args(struct entry *e)
{
    struct pl_line_parser p = *e->p;

    p.op = e->child;
    return pl_line_take_condition_args(&p, &e->r, "args");
}

static int take_member(struct entry *e, enum member member)
{
    switch (member) {
    case MEMBER_ITEM:
    case MEMBER_KEY:
    case MEMBER_NAMES:
    case MEMBER_VALUES:
        return take_into_child(e, member);
    case MEMBER_SET:
        return take_text(e, member, &e->child->asked.update_text);
    case MEMBER_PROJECT:
        return take_text(e, member, &e->child->asked.projection_text);
    case MEMBER_IF:
        return take_condition(e);
    case MEMBER_ARGS:
        return take_args(e);
    case MEMBER_ELSE:
        return take_else(e);
    default: /* an action */
        e->child->name = actions[member].name;
        return take_text(e, member, &e->child->asked.table_name);
    }
}

/* ---- one object ------------------------------------------------------------------------------------- */

static int fail_entry(const struct entry *e, const char *what, const char *word)
{
    return pl_reason_set(e->p->why, PL_ESYNTAX,
                         "TRANSACT, item %u: %s \"%s\" (HELP TRANSACT shows the grammar)", e->number, what,
                         word);
}

static const char *first_word(uint32_t bits)
{
    return words[__builtin_ctz(bits)];
}

static int check_entry(struct entry *e)
{
    uint32_t acts = e->seen & ACTIONS, rest = e->seen & ~ACTIONS;
    const struct action *action;

    if (acts == 0)
        return pl_reason_set(
            e->p->why, PL_ESYNTAX,
            "TRANSACT, item %u: expected one of \"put\", \"update\", \"delete\", \"check\" or "
            "\"get\" and a table's name",
            e->number);
    if ((acts & (acts - 1)) != 0)
        return pl_reason_set(e->p->why, PL_EINVALID,
                             "TransactItems can only contain one of Check, Put, Update or Delete");
    action = &actions[__builtin_ctz(acts)];
    if ((rest & ~(action->needs | action->takes)) != 0)
        return fail_entry(e, "there can be no", first_word(rest & ~(action->needs | action->takes)));
    if ((action->needs & ~rest) != 0)
        return fail_entry(e, "expected", first_word(action->needs & ~rest));
    if ((rest & BIT(ELSE)) != 0 && (rest & BIT(IF)) == 0)
        return fail_entry(e, "without a condition there can be no", "else");
    if ((rest & BIT(ARGS)) != 0 && e->child->asked.condition_name.len == 0)
        return fail_entry(e, "without a condition \"@name\" there can be no", "args");
    return 0;
}

static int take_one_member(struct entry *e)
{
    struct pl_bytes name;
    enum member member;
    int rc = pl_line_in_argument(e->p, "transaction", pl_json_take_name(&e->r, &name, e->p->why));

    if (rc != 0)
        return rc;
    member = find_member(name);
    if (member == MEMBER_COUNT)
        return pl_reason_set(
            e->p->why, PL_ESYNTAX,
            "TRANSACT, item %u: there is no member \"%.*s\" (HELP TRANSACT shows the grammar)", e->number,
            pl_line_quotable(name, 40), name.data);
    if ((e->seen >> member & 1) != 0)
        return fail_entry(e, "twice there is", words[member]);
    e->seen |= UINT32_C(1) << member;
    return take_member(e, member);
}

static int take_entry(struct pl_line_parser *p, struct pl_json_reader *r, struct pl_operation *child,
                      uint32_t number)
{
    struct entry e = { .p = p, .child = child, .r = *r, .number = number };
    bool more;
    int rc;

    e.r.arena = &child->arena;
    rc = pl_line_in_argument(p, "transaction", pl_json_enter_object(&e.r, &more, p->why));
    while (rc == 0 && more) {
        rc = take_one_member(&e);
        if (rc == 0)
            rc = pl_line_in_argument(p, "transaction", pl_json_next(&e.r, '}', &more, p->why));
    }
    if (rc == 0)
        rc = check_entry(&e);
    child->asked.params.arena = &child->arena;
    child->asked.params.literals = true;
    r->at = e.r.at;
    return rc;
}

/* ---- the array -------------------------------------------------------------------------------------- */

static int count_entries(struct pl_line_parser *p, uint32_t *out)
{
    struct pl_json_reader r;
    uint32_t count = 0;
    bool more;
    int rc;

    pl_line_reader_at(p, &r);
    rc = pl_json_enter_array(&r, &more, p->why);
    while (rc == 0 && more) {
        rc = pl_json_skip(&r, p->why);
        if (rc == 0)
            rc = pl_json_next(&r, ']', &more, p->why);
        count++;
    }
    if (rc != 0)
        return pl_line_in_argument(p, "transaction", rc);
    *out = count;
    return pl_transaction_check_count(count, p->why);
}

static int take_entries(struct pl_line_parser *p, uint32_t count)
{
    struct pl_operation *op = p->op;
    struct pl_json_reader r;
    bool more;
    int rc;

    pl_line_reader_at(p, &r);
    rc = pl_json_enter_array(&r, &more, p->why);
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        pl_operation_init(&op->children[i], PL_OP_GET);
        op->child_count = i + 1;
        op->children[i].parent = op;
        rc = take_entry(p, &r, &op->children[i], i + 1);
        if (rc == 0)
            rc = pl_json_next(&r, ']', &more, p->why);
    }
    p->at = r.at;
    return rc;
}

/* The first item decides whether the transaction reads or writes. */
static int choose_name(struct pl_line_parser *p)
{
    struct pl_operation *op = p->op;
    bool reads = op->children[0].name == PL_OP_GET;

    op->name = reads ? PL_OP_TRANSACT_GET : PL_OP_TRANSACT_WRITE;
    for (uint32_t i = 1; i < op->child_count; i++)
        if ((op->children[i].name == PL_OP_GET) != reads)
            return pl_reason_set(p->why, PL_EINVALID, "TRANSACT reads or writes: \"get\" stands alone");
    if (reads && op->asked.token.data != NULL)
        return pl_reason_set(p->why, PL_EINVALID,
                             "TRANSACT with \"get\" takes no TOKEN: it may be asked again");
    return 0;
}

static int take_token(struct pl_line_parser *p)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);
    struct pl_json_reader r;
    int rc;

    if (!pl_bytes_equal(word, pl_str("TOKEN")))
        return 0;
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    pl_line_reader_at(p, &r);
    if (pl_json_peek(&r) != PL_JSON_STRING)
        return pl_line_expected(p, "a JSON string after TOKEN");
    rc = pl_line_in_argument(p, "token", pl_json_take_string(&r, &p->op->asked.token, p->why));
    p->at = pl_line_skip_space(r.at, p->end);
    return rc != 0 ? rc : pl_transaction_check_token(p->op->asked.token, p->why);
}

/* The text is read twice: a child is large, so the children are counted before memory for them is allocated. */
int pl_line_take_transaction(struct pl_line_parser *p)
{
    uint32_t count = 0;
    int rc = take_token(p);

    if (rc != 0)
        return rc;
    if (p->at == p->end || *p->at != '[')
        return pl_line_expected(p, "a JSON array [{..}, ..] with an object for each item");
    rc = count_entries(p, &count);
    if (rc != 0)
        return rc;
    p->op->children = pl_arena_zalloc(&p->op->arena, count, sizeof *p->op->children);
    if (p->op->children == NULL)
        return PL_ENOMEM;
    rc = take_entries(p, count);
    return rc != 0 ? rc : choose_name(p);
}

static bool is_at_wait(const struct pl_line_parser *p)
{
    return !pl_operation_is_eval(p->op) && pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("WAIT"));
}

/* The line's `word` gets the digits, so that a node can forward the call with the time that is left. */
static int take_wait(struct pl_line_parser *p)
{
    struct pl_bytes digits;
    uint32_t wait_ms = 0;
    int rc;

    p->at = pl_line_skip_space(p->at, p->end);
    if (!is_at_wait(p) || p->line->word.len > 0)
        return 0;
    p->at = pl_line_skip_space(p->at + strlen("WAIT"), p->end);
    digits = pl_line_word_at(p->at, p->end);
    rc = pl_call_wait_parse(digits, 1, &wait_ms);
    if (rc == PL_ESYNTAX)
        return pl_line_expected(p, "a number of milliseconds after WAIT");
    if (rc != 0)
        return pl_reason_set(p->why, PL_EINVALID, "a call can wait for at most %d ms", PL_WAIT_MS_MAX);
    p->op->asked.call.wait_ms = wait_ms;
    p->line->word = digits;
    p->at = pl_line_skip_space(p->at + digits.len, p->end);
    return 0;
}

static bool is_at_else(const struct pl_line_parser *p)
{
    return pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("ELSE"));
}

static int take_call_else(struct pl_line_parser *p)
{
    if (!is_at_else(p))
        return 0;
    p->at = pl_line_skip_space(p->at + strlen("ELSE"), p->end);
    p->op->asked.shows_duplicate = pl_line_take_keyword(p, "DUPLICATE") || pl_line_take_keyword(p, "REFUSAL");
    return p->op->asked.shows_duplicate ? 0 : pl_line_expected(p, "DUPLICATE after ELSE");
}

static bool is_at_seen(const struct pl_line_parser *p)
{
    return p->at < p->end && *p->at == 'S' && !pl_operation_is_eval(p->op) &&
           pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("SEEN"));
}

static int take_seen(struct pl_line_parser *p)
{
    struct pl_json_reader r;
    struct pl_bytes seen;
    int rc;

    p->at = pl_line_skip_space(p->at + strlen("SEEN"), p->end);
    pl_line_reader_at(p, &r);
    if (pl_json_peek(&r) != PL_JSON_STRING)
        return pl_line_expected(p, "a JSON string after SEEN");
    rc = pl_line_in_argument(p, "version", pl_json_take_string(&r, &seen, p->why));
    if (rc != 0)
        return rc;
    if (seen.len > PL_LIVE_VERSION_BYTES_MAX)
        return pl_reason_set(p->why, PL_EINVALID,
                             "the version that was seen must be empty, or come from an earlier reply");
    pl_live_read_set_seen(p->op, seen);
    p->at = r.at;
    rc = take_wait(p);
    if (rc == 0 && (p->op->asked.token.data != NULL || pl_line_take_keyword(p, "TOKEN")))
        return pl_reason_set(p->why, PL_EINVALID,
                             "a live read takes no token: it writes nothing, so it can always be repeated");
    return rc;
}

static bool is_at_caller(const struct pl_line_parser *p)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);

    return !pl_operation_is_eval(p->op) &&
           (pl_bytes_equal(word, pl_str("AS")) || pl_bytes_equal(word, pl_str("PUBLIC")));
}

static int take_caller_text(struct pl_line_parser *p, const char *what, struct pl_bytes *out)
{
    struct pl_json_reader r;
    int rc;

    pl_line_reader_at(p, &r);
    if (pl_json_peek(&r) != PL_JSON_STRING)
        return pl_line_expected(p, what);
    rc = pl_line_in_argument(p, "caller", pl_json_take_string(&r, out, p->why));
    p->at = pl_line_skip_space(r.at, p->end);
    return rc;
}

static int take_rate(struct pl_line_parser *p, uint32_t *out)
{
    struct pl_bytes digits = pl_line_word_at(p->at, p->end);
    uint64_t rate = 0;

    for (size_t i = 0; i < digits.len && rate <= UINT32_MAX; i++)
        rate = digits.data[i] >= '0' && digits.data[i] <= '9' ? 10 * rate + (uint64_t)(digits.data[i] - '0')
                                                              : UINT64_MAX;
    if (rate > UINT32_MAX)
        return pl_line_expected(p, "a rate after the address");
    *out = (uint32_t)rate;
    p->at = pl_line_skip_space(p->at + digits.len, p->end);
    return 0;
}

/* The token that may follow is the client's key, from which the real one is derived (line_public.h). */
static int take_public(struct pl_line_parser *p)
{
    struct pl_line_public client = { 0 };
    int rc = take_caller_text(p, "an address after PUBLIC", &client.address);

    if (rc == 0)
        rc = take_rate(p, &client.rate);
    if (rc == 0)
        rc = take_caller_text(p, "a session after the rate", &client.session);
    if (rc == 0)
        rc = take_wait(p);
    if (rc == 0)
        rc = take_token(p);
    return rc != 0 ? rc : pl_call_make_public(p->op, client.session, client.address, client.rate, p->why);
}

static int take_caller(struct pl_line_parser *p)
{
    struct pl_bytes id = { 0 };
    int rc;

    p->at = pl_line_skip_space(p->at, p->end);
    if (p->at == p->end || p->op->asked.caller != NULL || !is_at_caller(p))
        return 0;
    if (pl_line_take_keyword(p, "PUBLIC"))
        return p->op->asked.token.data == NULL ? take_public(p)
                                               : pl_line_expected(p, "no token before PUBLIC");
    pl_line_take_keyword(p, "AS");
    rc = take_caller_text(p, "the caller as a JSON string after AS", &id);
    return rc != 0 ? rc : pl_call_name_caller(p->op, id, p->why);
}

static int take_arguments(struct pl_line_parser *p)
{
    int rc = 0;

    /* An object without blanks is one long word, which is not worth reading for each keyword. */
    if (p->at < p->end &&
        (*p->at == '{' || (!pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("TOKEN")) &&
                           !is_at_wait(p) && !is_at_else(p) && !is_at_seen(p) && !is_at_caller(p))))
        rc = pl_line_take_object(p, "arguments", &p->op->asked.item);
    if (rc == 0)
        rc = take_caller(p);
    if (rc == 0)
        rc = take_wait(p);
    if (rc == 0 && !pl_call_is_public(p->op))
        rc = take_token(p);
    if (rc == 0)
        rc = take_caller(p);
    if (rc == 0)
        rc = take_wait(p);
    if (rc == 0 && is_at_seen(p))
        rc = take_seen(p);
    if (rc == 0)
        rc = take_call_else(p);
    return rc != 0 ? rc : take_wait(p); /* the Lua client appends the time that is left */
}

int pl_line_take_eval(struct pl_line_parser *p)
{
    struct pl_json_reader r;
    int rc;

    pl_line_reader_at(p, &r);
    if (pl_json_peek(&r) != PL_JSON_STRING)
        return pl_line_expected(p, "Lua source as a JSON string, such as \"return 1\"");
    rc = pl_line_in_argument(p, "source", pl_json_take_string(&r, &p->op->asked.lua_source, p->why));
    p->op->asked.procedure = pl_str(PL_EVAL_PROCEDURE);
    p->at = pl_line_skip_space(r.at, p->end);
    return rc != 0 ? rc : take_arguments(p);
}

/* Nodes of 0.7.0 forward an EVAL as `CALL EVAL "source"`. */
int pl_line_take_call(struct pl_line_parser *p)
{
    const char *name = p->at;

    while (p->at < p->end && !pl_line_is_space(*p->at) && *p->at != '{' && *p->at != '(')
        p->at++;
    if (p->at == name)
        return pl_line_expected(p, "a procedure's name");
    p->op->asked.procedure = pl_bytes(name, (size_t)(p->at - name));
    p->at = pl_line_skip_space(p->at, p->end);
    if (p->at < p->end && *p->at == '"' && pl_bytes_equal(p->op->asked.procedure, pl_str("EVAL")))
        return pl_line_take_eval(p);
    return take_arguments(p);
}
