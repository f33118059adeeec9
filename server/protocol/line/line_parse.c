/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_parser.h"

#include "model/attempt_deadline.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

/*
 * A request's way through this file:
 *
 *     pl_line_read   tag, verb
 *     pl_line_parse  arguments of the verb, as pl_verbs lists them
 *                    clauses, in any order, each at most once (line_clauses.c)
 *                    checks that need the whole line (finish)
 *
 * Items are encoded into op->bytes while the line is read. That buffer may move when it grows, so every
 * function that appends to it calls moved() afterwards.
 */
bool pl_line_is_blank(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (!pl_line_is_space(text.data[i]))
            return false;
    return true;
}

const char *pl_line_found(const char *at, const char *end, char text[PL_LINE_FOUND_MAX])
{
    struct pl_bytes word = pl_line_word_at(at, end);
    int len = pl_line_quotable(word, 24);

    if (len == 0)
        return "the end of the line";
    snprintf(text, PL_LINE_FOUND_MAX, "'%.*s%s'", len, word.data, (size_t)len < word.len ? "..." : "");
    return text;
}

int pl_line_expected(struct pl_line_parser *p, const char *what)
{
    char text[PL_LINE_FOUND_MAX];

    return pl_reason_set(p->why, PL_ESYNTAX, "%s expected %s, found %s. The grammar is: %s", p->verb->word,
                         what, pl_line_found(p->at, p->end, text), p->verb->grammar);
}

/* --- tag and verb --- */

static int read_tag(struct pl_bytes *rest, struct pl_bytes *tag, struct pl_reason *why)
{
    struct pl_bytes word = pl_line_word_at(rest->data, rest->data + rest->len);

    if (word.len == 1)
        return pl_reason_set(why, PL_ESYNTAX, "expected a tag right after '#', such as #7");
    if (word.len > PL_LINE_TAG_MAX + 1)
        return pl_reason_set(why, PL_ESYNTAX, "a tag has at most %d bytes, found %zu", PL_LINE_TAG_MAX,
                             word.len - 1);
    *tag = word;
    rest->data += word.len;
    rest->len -= word.len;
    return 0;
}

static int unknown_verb(struct pl_bytes word, struct pl_reason *why)
{
    const struct pl_verb *guess = pl_verb_guess(word);
    char text[PL_LINE_FOUND_MAX];
    const char *name = pl_line_found(word.data, word.data + word.len, text);

    if (word.len == 0)
        return pl_reason_set(why, PL_ESYNTAX, "expected a verb after the tag, found the end of the line");
    if (guess != NULL)
        return pl_reason_set(why, PL_EUNKNOWN, "there is no verb %s: did you mean %s?", name, guess->word);
    return pl_reason_set(why, PL_EUNKNOWN, "there is no verb %s: HELP lists them all", name);
}

/* Nodes of 0.7.0 forward these verbs as `CALL /SEARCH` and `CALL /UPGRADE`. */
static const struct pl_verb *take_forwarded_verb(const char **at, const char *end)
{
    const struct pl_verb *verb;
    struct pl_bytes word;

    if (!pl_bytes_has_prefix(pl_bytes(*at, (size_t)(end - *at)), pl_str(" /")))
        return &pl_verbs[PL_VERB_CALL];
    word = pl_line_word_at(*at + 2, end);
    verb = pl_verb_find(word);
    if (verb != &pl_verbs[PL_VERB_SEARCH] && verb != &pl_verbs[PL_VERB_UPGRADE])
        return &pl_verbs[PL_VERB_CALL];
    *at = word.data + word.len;
    return verb;
}

int pl_line_read(struct pl_bytes text, struct pl_line *out, struct pl_reason *why)
{
    const char *end = text.data + text.len, *at = pl_line_skip_space(text.data, end);
    struct pl_bytes rest = pl_bytes(at, (size_t)(end - at)), word;
    int rc;

    *out = (struct pl_line){ .text = text };
    if (!pl_bytes_is_utf8(text))
        return pl_reason_set(why, PL_ESYNTAX, "the line is not well-formed UTF-8");
    if (rest.len > 0 && rest.data[0] == '#') {
        rc = read_tag(&rest, &out->tag, why);
        if (rc != 0)
            return rc;
        at = pl_line_skip_space(rest.data, end);
    }
    word = pl_line_word_at(at, end);
    out->verb = pl_verb_find(word);
    if (out->verb == NULL)
        return unknown_verb(word, why);
    at += word.len;
    if (out->verb == &pl_verbs[PL_VERB_CALL])
        out->verb = take_forwarded_verb(&at, end);
    out->rest = pl_bytes(at, (size_t)(end - at));
    return 0;
}

/* --- JSON on the line --- */

static void shift_item(struct pl_item *item, intptr_t by)
{
    if (item->bytes.data != NULL)
        item->bytes.data += by;
}

static void shift_value(struct pl_value *value, intptr_t by)
{
    if (value == NULL || value->whole.data == NULL)
        return;
    value->whole.data += by;
    value->payload.data += by;
}

/* op->bytes was at `before` and may have moved. Then the views into it are moved too. */
static void moved(struct pl_operation *op, uintptr_t before)
{
    intptr_t by = (intptr_t)((uintptr_t)op->bytes.data - before);

    if (by == 0 || before == 0)
        return;
    shift_item(&op->asked.item, by);
    shift_item(&op->asked.walk.start_key, by);
    shift_value(op->asked.condition_args, by);
    for (uint32_t i = 0; i < op->asked.params.value_count; i++)
        shift_value(&op->asked.params.values[i].value, by);
}

/* Offsets in the sentences of the JSON reader count from the beginning of the line. */
void pl_line_reader_at(struct pl_line_parser *p, struct pl_json_reader *r)
{
    pl_json_reader_init(r, p->line->text, &p->op->arena);
    r->at = p->at;
}

/* Add the argument's name to the sentence. Sentences about values (PL_EINVALID) are DynamoDB's, and stay unchanged. */
int pl_line_in_argument(struct pl_line_parser *p, const char *argument, int rc)
{
    struct pl_reason said;

    if (rc != PL_ESYNTAX || p->why == NULL)
        return rc;
    said = *p->why;
    return pl_reason_set(p->why, rc, "%s, in the %s: %s", p->verb->word, argument, said.text);
}

int pl_line_take_object(struct pl_line_parser *p, const char *argument, struct pl_item *out)
{
    uintptr_t before = (uintptr_t)p->op->bytes.data;
    struct pl_json_reader r;
    struct pl_item item;
    char what[64];
    int rc;

    if (p->at == p->end || *p->at != '{') {
        snprintf(what, sizeof what, "the %s as a JSON object {..}", argument);
        return pl_line_expected(p, what);
    }
    pl_line_reader_at(p, &r);
    rc = pl_json_take_item(&r, PL_JSON_PLAIN, &p->op->bytes, &item, p->why);
    if (rc != 0)
        return pl_line_in_argument(p, argument, rc);
    moved(p->op, before);
    *out = item;
    p->at = r.at;
    return 0;
}

int pl_line_take_value(struct pl_line_parser *p, struct pl_json_reader *r, const char *argument,
                       struct pl_value *out)
{
    uintptr_t before = (uintptr_t)p->op->bytes.data;
    struct pl_builder b;
    struct pl_value value;
    int rc;

    pl_builder_init(&b, &p->op->bytes, &p->op->arena);
    rc = pl_json_take_value(r, PL_JSON_PLAIN, &b, p->why);
    if (rc == 0)
        rc = pl_builder_finish_value(&b, &value, p->why);
    if (rc != 0)
        return pl_line_in_argument(p, argument, rc);
    moved(p->op, before);
    *out = value;
    return 0;
}

/* The text of an object, which must be valid JSON. It is read later. */
static int take_object_text(struct pl_line_parser *p, const char *argument, struct pl_bytes *out)
{
    struct pl_json_reader r;
    int rc;

    if (p->at == p->end || *p->at != '{')
        return pl_line_expected(p, "a JSON object {..}");
    pl_line_reader_at(p, &r);
    rc = pl_json_skip(&r, p->why);
    if (rc != 0)
        return pl_line_in_argument(p, argument, rc);
    *out = pl_bytes(p->at, (size_t)(r.at - p->at));
    p->at = r.at;
    return 0;
}

/* --- arguments --- */

static int take_table(struct pl_line_parser *p, struct pl_bytes *out)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);

    if (word.len == 0 || word.data[0] == '{')
        return pl_line_expected(p, "a table's name");
    *out = word;
    p->at += word.len;
    return 0;
}

static int take_source(struct pl_line_parser *p)
{
    struct pl_bytes word = { 0 };
    const char *slash;
    int rc;

    rc = take_table(p, &word);
    if (rc != 0)
        return rc;
    p->op->asked.table_name = word;
    slash = memchr(word.data, '/', word.len);
    if (slash == NULL)
        return 0;
    p->op->asked.table_name.len = (size_t)(slash - word.data);
    p->op->asked.walk.index_name = pl_bytes(slash + 1, word.len - p->op->asked.table_name.len - 1);
    if (p->op->asked.table_name.len > 0 && p->op->asked.walk.index_name.len > 0)
        return 0;
    p->at = word.data;
    return pl_line_expected(p, "table/index");
}

/* True when the definition has a member "table". */
static int names_itself(struct pl_line_parser *p, struct pl_bytes text, bool *out)
{
    struct pl_json_reader r;
    struct pl_bytes name;
    bool more, found_name = false;
    int rc;

    pl_json_reader_init(&r, text, &p->op->arena);
    rc = pl_json_enter_object(&r, &more, p->why);
    while (rc == 0 && more) {
        rc = pl_json_take_name(&r, &name, p->why);
        if (rc == 0) {
            found_name |= pl_bytes_equal(name, pl_str("table"));
            rc = pl_json_skip(&r, p->why);
        }
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, p->why);
    }
    if (rc == 0)
        *out = found_name;
    return rc;
}

/* `CREATE Carts {..}` is short for `CREATE {"table":"Carts",..}`. */
static int put_name_into_definition(struct pl_line_parser *p, struct pl_bytes name, struct pl_bytes text)
{
    static const char head[] = "{\"table\":\"";
    struct pl_bytes members = pl_bytes(text.data + 1, text.len - 1);
    bool empty = *pl_line_skip_space(members.data, members.data + members.len) == '}';
    size_t len = sizeof head - 1 + name.len + 2 + members.len;
    char *to = pl_arena_alloc(&p->op->arena, len);

    if (to == NULL)
        return PL_ENOMEM;
    p->op->asked.definition = pl_bytes(to, len - (empty ? 1 : 0));
    memcpy(to, head, sizeof head - 1);
    to += sizeof head - 1;
    memcpy(to, name.data, name.len);
    to += name.len;
    *to++ = '"';
    if (!empty)
        *to++ = ',';
    memcpy(to, members.data, members.len);
    return 0;
}

static int take_definition(struct pl_line_parser *p)
{
    struct pl_bytes name = { 0 }, text = { 0 };
    bool named = false;
    int rc = 0;

    if (p->at < p->end && *p->at != '{') {
        rc = take_table(p, &name);
        /* The name becomes part of a JSON text, so it must need no escaping. */
        if (rc == 0 && !pl_table_name_is_valid(name))
            return pl_reason_set(
                p->why, PL_EINVALID,
                "a table's name has 3 to 255 of the characters a-z A-Z 0-9 _ . -, found '%.*s'",
                pl_line_quotable(name, 300), name.data);
        p->at = pl_line_skip_space(p->at, p->end);
    }
    if (rc == 0)
        rc = take_object_text(p, "definition", &text);
    if (rc == 0)
        rc = names_itself(p, text, &named);
    if (rc != 0)
        return rc;
    if (name.len > 0 && named)
        return pl_reason_set(p->why, PL_ESYNTAX,
                             "the table is named twice: before the definition, and by \"table\" in it");
    p->op->asked.table_name = name;
    p->op->asked.definition = text;
    return name.len > 0 ? put_name_into_definition(p, name, text) : 0;
}

/* The clauses of a batch apply to each of its reads and writes. In a transaction each member has its own. */
static void tell_children(struct pl_operation *op)
{
    for (uint32_t i = 0;
         op->name == PL_OP_TRANSACT_WRITE && op->asked.actor == PL_ACTOR_RAW && i < op->child_count; i++) {
        op->children[i].asked.actor = PL_ACTOR_RAW;
        op->children[i].features = op->features;
    }
    if (op->name != PL_OP_BATCH_GET && op->name != PL_OP_BATCH_WRITE)
        return;
    for (uint32_t i = 0; i < op->child_count; i++) {
        struct pl_operation *child = &op->children[i];

        child->asked.consistent = op->asked.consistent;
        child->asked.is_fill = child->asked.waits_for_locks = op->asked.is_fill;
        child->asked.projection_text = op->asked.projection_text;
        child->asked.params = op->asked.params;
        child->asked.params.arena = &child->arena;
        child->asked.report = op->asked.report;
    }
}

static int take_word(struct pl_line_parser *p)
{
    p->line->word = pl_line_word_at(p->at, p->end);
    p->at += p->line->word.len;
    return 0;
}

static int take_from(struct pl_line_parser *p)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);

    if (word.len == 0)
        return 0;
    if (!pl_bytes_equal(word, pl_str("FROM")))
        return pl_line_expected(p, "FROM or the end of the line");
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    take_word(p);
    return p->line->word.len > 0 ? 0 : pl_line_expected(p, "oldest, latest or a position after FROM");
}

bool pl_line_take_keyword(struct pl_line_parser *p, const char *what)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);

    if (!pl_bytes_equal(word, pl_str(what)))
        return false;
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    return true;
}

/* Which dead letters, and whether to list, replay or purge them. */
static int take_dead_letters(struct pl_line_parser *p)
{
    struct pl_operation *op = p->op;
    bool from = false;

    if (op->asked.walk.index_name.len == 0) {
        p->at = op->asked.table_name.data;
        return pl_line_expected(p, "table/trigger");
    }
    if (pl_line_take_keyword(p, "REPLAY")) {
        op->name = PL_OP_REPLAY_DEAD_LETTERS;
    } else if (pl_line_take_keyword(p, "PURGE")) {
        op->name = PL_OP_PURGE_DEAD_LETTERS;
    } else {
        op->name = PL_OP_DEAD_LETTERS;
        from = pl_line_take_keyword(p, "FROM");
        if (!from)
            return 0;
    }
    if (from || !pl_line_take_keyword(p, "ALL")) {
        op->asked.dead_letter = pl_line_word_at(p->at, p->end);
        if (op->asked.dead_letter.len == 0)
            return pl_line_expected(p, from ? "a dead letter's id" : "a dead letter's id, or ALL");
        p->at = pl_line_skip_space(p->at + op->asked.dead_letter.len, p->end);
    }
    op->asked.is_forced = op->name == PL_OP_REPLAY_DEAD_LETTERS && pl_line_take_keyword(p, "FORCE");
    return op->asked.dead_letter.len > 0 || p->at == p->end ? 0 : pl_line_expected(p, "the end of the line");
}

static int take_node(struct pl_line_parser *p)
{
    p->line->lists_nodes = pl_line_take_keyword(p, "LIST");
    if (p->line->lists_nodes || pl_line_take_keyword(p, "CHECK"))
        return 0;
    p->line->confirms_clock = pl_line_take_keyword(p, "CONFIRM");
    if (p->line->confirms_clock)
        return pl_line_take_keyword(p, "CLOCK") ? 0 : pl_line_expected(p, "CLOCK");
    p->line->removes = pl_line_take_keyword(p, "REMOVE");
    if (!p->line->removes && !pl_line_take_keyword(p, "LEAD"))
        return pl_line_expected(p, "LEAD or REMOVE, or LIST, CHECK or CONFIRM CLOCK");
    take_word(p);
    return p->line->word.len > 0 ? 0 : pl_line_expected(p, "a node's name");
}

static int take_job(struct pl_line_parser *p)
{
    struct pl_bytes name = pl_line_word_at(p->at, p->end);

    if (name.len == 0)
        return pl_line_expected(p, "a job's name");
    p->at = pl_line_skip_space(p->at + name.len, p->end);
    p->op->asked.job = name;
    p->op->asked.stops_job = pl_line_take_keyword(p, "STOP");
    return 0;
}

static int take_order(struct pl_line_parser *p)
{
    if (pl_line_take_keyword(p, "KEY"))
        p->line->order = PL_LINE_ORDER_KEY;
    else if (pl_line_take_keyword(p, "ITEM"))
        p->line->order = PL_LINE_ORDER_ITEM;
    else if (pl_line_take_keyword(p, "ALL"))
        p->line->order = PL_LINE_ORDER_ALL;
    else
        return pl_line_expected(p, "ALL, KEY or ITEM");
    return 0;
}

static int take_clients(struct pl_line_parser *p)
{
    if (!pl_line_take_keyword(p, "CLOSE"))
        return p->at == p->end ? 0 : pl_line_expected(p, "CLOSE or the end of the line");
    take_word(p);
    return p->line->word.len > 0 ? 0 : pl_line_expected(p, "a connection's id");
}

static int take_config(struct pl_line_parser *p)
{
    if (!pl_line_take_keyword(p, "SET"))
        return p->at == p->end ? 0 : pl_line_expected(p, "SET or the end of the line");
    take_word(p);
    p->at = pl_line_skip_space(p->at, p->end);
    p->line->value = pl_line_word_at(p->at, p->end);
    p->at += p->line->value.len;
    return p->line->value.len > 0 ? 0 : pl_line_expected(p, "a setting's name and its value");
}

/* A word that is `prefix` and a number from `least` to 65535. */
static int take_number(struct pl_line_parser *p, const char *prefix, uint32_t least, const char *what,
                       uint16_t *out)
{
    struct pl_bytes word = pl_line_word_at(p->at, p->end);
    size_t at = strlen(prefix);
    uint32_t number = 0;

    if (word.len <= at || !pl_bytes_has_prefix(word, pl_str(prefix)))
        return pl_line_expected(p, what);
    for (; at < word.len && word.data[at] >= '0' && word.data[at] <= '9' && number <= UINT16_MAX; at++)
        number = 10 * number + (uint32_t)(word.data[at] - '0');
    if (at < word.len || number < least || number > UINT16_MAX)
        return pl_line_expected(p, what);
    *out = (uint16_t)number;
    p->at = pl_line_skip_space(p->at + word.len, p->end);
    return 0;
}

static int take_move(struct pl_line_parser *p)
{
    int rc = take_number(p, "", 0, "a partition's number", &p->line->ring.partition);

    return rc != 0 ? rc : take_number(p, "g", 0, "a group, such as g2", &p->line->ring.group);
}

static int take_where(struct pl_line_parser *p)
{
    int rc = take_table(p, &p->op->asked.table_name);

    p->op->name = PL_OP_GET;
    p->at = pl_line_skip_space(p->at, p->end);
    return rc != 0 ? rc : pl_line_take_object(p, "key", &p->op->asked.item);
}

static int take_ring(struct pl_line_parser *p)
{
    static const char *const words[] = {
        [PL_LINE_RING_WHERE] = "WHERE", [PL_LINE_RING_ON] = "ON",         [PL_LINE_RING_MOVE] = "MOVE",
        [PL_LINE_RING_PAUSE] = "PAUSE", [PL_LINE_RING_RESUME] = "RESUME", [PL_LINE_RING_GROUPS] = "GROUPS",
    };
    struct pl_line_ring *ring = &p->line->ring;

    if (pl_line_take_keyword(p, "LEADERS")) {
        ring->is_for_cache = true;
        return 0;
    }
    ring->action = PL_LINE_RING_GROUPS;
    while (ring->action != PL_LINE_RING_SHOW && !pl_line_take_keyword(p, words[ring->action]))
        ring->action--;
    if (ring->action == PL_LINE_RING_WHERE)
        return take_where(p);
    if (ring->action == PL_LINE_RING_MOVE)
        return take_move(p);
    if (ring->action == PL_LINE_RING_GROUPS && !pl_line_take_keyword(p, "AUTO"))
        return take_number(p, "", 1, "AUTO, or a number of groups from 1 on", &ring->count);
    return 0;
}

static int take_region(struct pl_line_parser *p)
{
    static const struct {
        const char *word;
        enum pl_line_region kind;
    } actions[] = {
        { "PULL", PL_LINE_REGION_REPLICATE },  { "SYNC", PL_LINE_REGION_REPLICATE },
        { "JOIN", PL_LINE_REGION_REPLICATE },  { "KNOW", PL_LINE_REGION_REPLICATE },
        { "LEAVE", PL_LINE_REGION_REPLICATE }, { "POSITIONS", PL_LINE_REGION_REPLICATE },
        { "FLUSH", PL_LINE_REGION_REPLICATE }, { "DIGESTS", PL_LINE_REGION_REPLICATE },
        { "HELLO", PL_LINE_REGION_HELLO },     { "LIST", PL_LINE_REGION_LIST },
        { "WAIT", PL_LINE_REGION_INSPECT },    { "VERIFY", PL_LINE_REGION_INSPECT },
        { "ADD", PL_LINE_REGION_CHANGE },      { "REMOVE", PL_LINE_REGION_CHANGE },
        { "REJOIN", PL_LINE_REGION_CHANGE },   { "KEEP", PL_LINE_REGION_CHANGE },
        { "PAUSE", PL_LINE_REGION_SWITCH },    { "RESUME", PL_LINE_REGION_SWITCH },
        { "NEWS", PL_LINE_REGION_REPLICATE },
    };
    size_t i = 0;

    while (!pl_line_take_keyword(p, actions[i].word))
        if (++i == sizeof actions / sizeof actions[0])
            return pl_line_expected(p, "what to do, such as LIST");
    p->line->region = actions[i].kind;
    p->line->word = pl_line_word_at(p->at, p->end);
    if (p->line->word.len == 0 && actions[i].kind > PL_LINE_REGION_LIST)
        return pl_line_expected(p, actions[i].kind == PL_LINE_REGION_SWITCH ? "a region's name"
                                                                            : "a table's name");
    p->at = p->end;
    return 0;
}

static int take_vector(struct pl_line_parser *p)
{
    struct pl_json_reader r;
    int rc;

    if (p->at < p->end && *p->at == '"')
        return pl_line_take_search_text(p);
    if (p->at == p->end || *p->at != '[')
        return pl_line_expected(p, "the vector as a JSON array [..], or a text in quotation marks");
    pl_line_reader_at(p, &r);
    rc = pl_line_take_condition_args(p, &r, "vector"); /* the two share their place in the operation */
    p->at = r.at;
    return rc;
}

static int take_argument(struct pl_line_parser *p, enum pl_argument argument)
{
    p->at = pl_line_skip_space(p->at, p->end);
    switch (argument) {
    case PL_ARGUMENT_TABLE:
        return take_table(p, &p->op->asked.table_name);
    case PL_ARGUMENT_SOURCE:
        return take_source(p);
    case PL_ARGUMENT_ITEM:
        return pl_line_take_object(p, "item", &p->op->asked.item);
    case PL_ARGUMENT_KEY:
        return pl_line_take_object(p, "key", &p->op->asked.item);
    case PL_ARGUMENT_VECTOR:
        return take_vector(p);
    case PL_ARGUMENT_DEFINITION:
        return take_definition(p);
    case PL_ARGUMENT_CHANGES:
        return take_object_text(p, "changes", &p->op->asked.definition);
    case PL_ARGUMENT_BATCH:
        return pl_line_take_batch(p);
    case PL_ARGUMENT_TRANSACTION:
        return pl_line_take_transaction(p);
    case PL_ARGUMENT_CALL:
        return pl_line_take_call(p);
    case PL_ARGUMENT_EVAL:
        return pl_line_take_eval(p);
    case PL_ARGUMENT_WORD:
        return take_word(p);
    case PL_ARGUMENT_FROM:
        return take_from(p);
    case PL_ARGUMENT_DEAD_LETTERS:
        return take_dead_letters(p);
    case PL_ARGUMENT_ACCESS_KEY:
        take_word(p);
        return p->line->word.len > 0 ? 0 : pl_line_expected(p, "an access key's id");
    case PL_ARGUMENT_JOB:
        return take_job(p);
    case PL_ARGUMENT_RELOAD:
        p->line->only_checks = pl_line_take_keyword(p, "CHECK");
        p->line->is_forced = !p->line->only_checks && pl_line_take_keyword(p, "FORCE");
        return p->line->only_checks || p->at == p->end
                   ? 0
                   : pl_line_expected(p, "CHECK, FORCE or the end of the line");
    case PL_ARGUMENT_ORDER:
        return take_order(p);
    case PL_ARGUMENT_RING:
        return take_ring(p);
    case PL_ARGUMENT_REGION:
        return take_region(p);
    case PL_ARGUMENT_RECOVERY:
        return pl_line_take_recovery(p);
    case PL_ARGUMENT_ARCHIVE:
        p->line->word = pl_line_word_at(p->at, p->end);
        p->at = p->end;
        return 0;
    case PL_ARGUMENT_WATCH:
        return take_object_text(p, "request", &p->line->word);
    case PL_ARGUMENT_NODE:
        return take_node(p);
    case PL_ARGUMENT_CLIENTS:
        return take_clients(p);
    case PL_ARGUMENT_CONFIG:
        return take_config(p);
    case PL_ARGUMENT_PROBLEMS:
        p->line->word = pl_str(pl_line_take_keyword(p, "LOG")    ? "LOG"
                               : pl_line_take_keyword(p, "JOBS") ? "JOBS"
                                                                 : "");
        return p->line->word.len > 0 || p->at == p->end
                   ? 0
                   : pl_line_expected(p, "JOBS, LOG or the end of the line");
    case PL_ARGUMENT_PROOF:
        p->line->proof = pl_line_word_at(p->at, p->end);
        p->at += p->line->proof.len;
        return 0;
    case PL_ARGUMENT_NONE:
        break;
    }
    return 0;
}

/* --- what only the whole line can tell --- */

static bool has(const struct pl_line_parser *p, enum pl_clause_name clause)
{
    return (p->seen >> clause & 1) != 0;
}

static int check_pair(struct pl_line_parser *p, enum pl_clause_name a, enum pl_clause_name b)
{
    if (!has(p, a) || !has(p, b))
        return 0;
    return pl_reason_set(p->why, PL_ESYNTAX, "%s takes %s or %s, not both", p->verb->word, pl_clauses[a].word,
                         pl_clauses[b].word);
}

static int finish(struct pl_line_parser *p)
{
    struct pl_operation *op = p->op;
    int rc;

    rc = check_pair(p, PL_CLAUSE_ASC, PL_CLAUSE_DESC);
    if (rc == 0)
        rc = check_pair(p, PL_CLAUSE_SELECT, PL_CLAUSE_COUNT);
    if (rc == 0)
        rc = check_pair(p, PL_CLAUSE_RETURN, PL_CLAUSE_COUNT);
    if (rc != 0)
        return rc;
    if (p->batch_write &&
        (p->seen & ~(UINT32_C(1) << PL_CLAUSE_CAPACITY | UINT32_C(1) << PL_CLAUSE_ELSE)) != 0)
        return pl_reason_set(p->why, PL_ESYNTAX, "BATCH WRITE takes no clause but CAPACITY");
    if (op->asked.return_old_on_failure && !has(p, PL_CLAUSE_IF))
        return pl_reason_set(p->why, PL_ESYNTAX,
                             "ELSE ALL_OLD needs an IF: it shows the item that a condition refused");
    if (op->name == PL_OP_TRANSACT_GET && has(p, PL_CLAUSE_RAW))
        return pl_reason_set(p->why, PL_ESYNTAX, "a TRANSACT that reads does not take RAW");
    if (op->name == PL_OP_QUERY && !has(p, PL_CLAUSE_WHERE))
        return pl_line_expected(p, "WHERE and a key condition");
    op->asked.walk.descending = has(p, PL_CLAUSE_DESC);
    op->asked.consistent = has(p, PL_CLAUSE_CONSISTENT);
    pl_operation_note_lookup(op);
    if (has(p, PL_CLAUSE_COUNT) || p->verb == &pl_verbs[PL_VERB_COUNT])
        op->asked.walk.select = PL_SELECT_COUNT;
    else if (op->asked.projection_text.len > 0)
        op->asked.walk.select = PL_SELECT_SPECIFIC;
    op->asked.params.arena = &op->arena;
    op->asked.params.literals = !has(p, PL_CLAUSE_DYNAMODB); /* the engine knows DynamoDB's API by that */
    tell_children(op);
    return 0;
}

static void choose_count(struct pl_line_parser *p)
{
    if (p->verb == &pl_verbs[PL_VERB_COUNT])
        p->op->name = has(p, PL_CLAUSE_WHERE) ? PL_OP_QUERY : PL_OP_SCAN;
}

/* FILL comes before the other clauses. So it ends no expression, and remains usable as an attribute's name. */
static void take_fill(struct pl_line_parser *p)
{
    if (*p->at == 'F' && (p->verb->clauses >> PL_CLAUSE_CONSISTENT & 1) != 0 && !p->batch_write)
        p->op->asked.is_fill = p->op->asked.waits_for_locks = pl_line_take_keyword(p, "FILL");
}

/* The same holds for this word. */
static void take_duplicates(struct pl_line_parser *p)
{
    if (p->verb == &pl_verbs[PL_VERB_SCAN] && pl_line_take_keyword(p, "DUPLICATES"))
        p->op->asked.walk.claims = PL_CLAIMS_DUPLICATES;
}

/* The last word of `text` is cut off, with the space after it. */
static struct pl_bytes cut_last_word(struct pl_bytes *text)
{
    size_t end;

    while (text->len > 0 && pl_line_is_space(text->data[text->len - 1]))
        text->len--;
    for (end = text->len; text->len > 0 && isalnum((unsigned char)text->data[text->len - 1]);)
        text->len--;
    return pl_bytes(text->data + text->len, end - text->len);
}

uint64_t pl_line_cut_deadline(struct pl_bytes *text)
{
    struct pl_bytes rest = *text;
    uint64_t deadline_ms = rest.len == 0 ? 0 : pl_attempt_deadline_parse(cut_last_word(&rest));

    if (deadline_ms == 0 || !pl_bytes_equal(cut_last_word(&rest), pl_str("DEADLINE")) || rest.len == 0 ||
        !pl_line_is_space(rest.data[rest.len - 1]))
        return 0;
    text->len = rest.len - 1;
    return deadline_ms;
}

static int take_deadline(struct pl_line_parser *p)
{
    struct pl_bytes before = p->line->rest;
    uint64_t deadline_ms = pl_line_cut_deadline(&before);

    if (deadline_ms == 0 || pl_line_skip_space(before.data + before.len, p->end) != p->at)
        return pl_reason_set(p->why, PL_ESYNTAX,
                             "DEADLINE must be the last clause, with a time in milliseconds since 1970");
    if (p->op->asked.token.data == NULL)
        return pl_reason_set(p->why, PL_EINVALID, "a deadline needs a token");
    p->op->asked.call.deadline_ms = deadline_ms;
    p->line->deadline_len = (uint32_t)(p->line->rest.len - before.len);
    p->at = p->end;
    return 0;
}

static bool is_at_deadline(const struct pl_line_parser *p)
{
    return (p->verb->operation == PL_OP_CALL || p->verb->operation == PL_OP_TRANSACT_WRITE) &&
           pl_bytes_equal(pl_line_word_at(p->at, p->end), pl_str("DEADLINE"));
}

int pl_line_parse(struct pl_line *line, struct pl_operation *op, struct pl_reason *why)
{
    struct pl_line_parser p = {
        .at = line->rest.data,
        .end = line->rest.data + line->rest.len,
        .verb = line->verb,
        .line = line,
        .op = op,
        .why = why,
    };
    int rc;

    op->name = line->verb->operation;
    for (int i = 0; i < PL_VERB_ARGUMENTS_MAX && p.verb->arguments[i] != PL_ARGUMENT_NONE; i++) {
        rc = take_argument(&p, p.verb->arguments[i]);
        if (rc != 0)
            return rc;
    }
    line->arguments_len = (uint32_t)(p.at - line->rest.data);
    p.at = pl_line_skip_space(p.at, p.end);
    if (p.at < p.end)
        take_fill(&p);
    take_duplicates(&p);
    while (p.at < p.end) {
        rc = is_at_deadline(&p) ? take_deadline(&p) : pl_line_take_clause(&p);
        if (rc != 0)
            return rc;
        p.at = pl_line_skip_space(p.at, p.end);
    }
    choose_count(&p);
    return finish(&p);
}
