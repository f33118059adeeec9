/* SPDX-License-Identifier: MIT */
#include "model/exceeded.h"
#include "model/text/request.h"
#include "model/transaction.h"
#include "protocol/line/line_parser.h"

#include "model/json/writer.h"
#include "model/refusal.h"
static void write_tag(struct pl_buf *out, struct pl_bytes tag)
{
    pl_buf_append_bytes(out, tag);
    pl_buf_append_byte(out, ' ');
}

/* Inline, as each row begins with it: the compiler then knows the word's length. */
static inline void begin(struct pl_buf *out, struct pl_bytes tag, const char *word)
{
    if (tag.len > 0)
        write_tag(out, tag);
    pl_buf_append_bytes(out, pl_str(word));
}

static void end(struct pl_buf *out)
{
    pl_buf_append_byte(out, '\n');
}

void pl_line_write_ok(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json)
{
    begin(out, tag, "OK");
    if (json.len > 0) {
        pl_buf_append_byte(out, ' ');
        pl_buf_append_bytes(out, json);
    }
    end(out);
}

/* A sentence may quote what a client sent, so line breaks in it are replaced. */
static void write_sentence(struct pl_buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        unsigned char c = (unsigned char)*text;

        if (c == '\n')
            pl_buf_append_bytes(out, pl_str("\\n"));
        else if (c < ' ' || c == 0x7F)
            pl_buf_append_format(out, "\\u%04x", c);
        else
            pl_buf_append_byte(out, c);
    }
}

void pl_line_write_error(struct pl_buf *out, struct pl_bytes tag, int rc, const struct pl_reason *why)
{
    struct pl_reason room;

    begin(out, tag, "ERR ");
    pl_buf_append_bytes(out, pl_str(pl_error_code(rc)));
    pl_buf_append_byte(out, ' ');
    write_sentence(out, pl_exceeded_name_limit(rc, pl_reason_text(why, rc), &room));
    end(out);
}

void pl_line_write_row(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op,
                       struct pl_item item)
{
    begin(out, tag, "ROW ");
    if (op->parent != NULL) {
        pl_buf_append_bytes(out, pl_str("{\"table\":"));
        pl_json_write_string(out, op->asked.table_name);
        pl_buf_append_bytes(out, pl_str(",\"item\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, item);
        pl_buf_append_byte(out, '}');
    } else {
        pl_json_write_item(out, PL_JSON_PLAIN, item);
    }
    end(out);
}

/* Half units as a decimal: 3 halves are 1.5. */
static void write_units(struct pl_buf *out, uint64_t halves)
{
    pl_buf_append_format(out, halves % 2 == 0 ? "%llu" : "%llu.5", (unsigned long long)(halves / 2));
}

/* An object's members, without its braces. */
static void write_capacity_members(struct pl_buf *out, const struct pl_capacity *capacity,
                                   enum pl_capacity_report report)
{
    pl_buf_append_bytes(out, pl_str("\"total\":"));
    write_units(out, pl_capacity_total(capacity));
    if (report == PL_CAPACITY_INDEXES) {
        pl_buf_append_bytes(out, pl_str(",\"table\":"));
        write_units(out, capacity->table_halves);
        pl_buf_append_bytes(out, pl_str(",\"indexes\":{"));
        for (uint32_t i = 0; i < capacity->index_count; i++) {
            if (i > 0)
                pl_buf_append_byte(out, ',');
            pl_json_write_string(out, capacity->indexes[i].name);
            pl_buf_append_byte(out, ':');
            write_units(out, capacity->indexes[i].halves);
        }
        pl_buf_append_byte(out, '}');
    }
}

/* A transaction may use several tables, whose indexes may have the same names. So each table is listed separately. */
static void write_tables_capacity(struct pl_buf *out, const struct pl_operation *op)
{
    struct pl_index_capacity indexes[PL_CAPACITY_INDEXES_MAX];
    struct pl_capacity capacity;
    const char *before = "";

    pl_buf_append_bytes(out, pl_str("\"total\":"));
    write_units(out, pl_capacity_total(&op->reply.capacity));
    pl_buf_append_bytes(out, pl_str(",\"tables\":{"));
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (!pl_transaction_capacity(op, i, indexes, &capacity))
            continue;
        pl_buf_append_bytes(out, pl_str(before));
        pl_json_write_string(out, op->children[i].asked.table_name);
        pl_buf_append_bytes(out, pl_str(":{"));
        write_capacity_members(out, &capacity, op->asked.report);
        pl_buf_append_byte(out, '}');
        before = ",";
    }
    pl_buf_append_byte(out, '}');
}

static bool is_transaction(const struct pl_operation *op)
{
    return op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_TRANSACT_WRITE;
}

static void write_capacity(struct pl_buf *out, const struct pl_operation *op)
{
    pl_buf_append_bytes(out, pl_str("\"capacity\":{"));
    if (is_transaction(op))
        write_tables_capacity(out, op);
    else
        write_capacity_members(out, &op->reply.capacity, op->asked.report);
    pl_buf_append_byte(out, '}');
}

/* The next run of unprocessed children of one table. They are neighbours, in the order of the request. */
static uint32_t skip_processed(const struct pl_operation *batch, uint32_t from)
{
    while (from < batch->child_count && batch->children[from].reply.rc != PL_ETHROUGHPUT)
        from++;
    return from;
}

static bool is_first_of_table(const struct pl_operation *batch, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++)
        if (batch->children[i].reply.rc == PL_ETHROUGHPUT &&
            pl_bytes_equal(batch->children[i].asked.table_name, batch->children[at].asked.table_name))
            return false;
    return true;
}

/*
 * [{..},{..}]: the unprocessed items or keys of `table` with the operation `name`. False, and nothing
 * written, when there is none.
 */
static bool write_left_out(struct pl_buf *out, const struct pl_operation *batch, struct pl_bytes table,
                           enum pl_operation_name name, const char *before)
{
    bool any = false;

    for (uint32_t i = skip_processed(batch, 0); i < batch->child_count; i = skip_processed(batch, i + 1)) {
        const struct pl_operation *child = &batch->children[i];

        if (child->name != name || !pl_bytes_equal(child->asked.table_name, table))
            continue;
        pl_buf_append_bytes(out, any ? pl_str(",") : pl_str(before));
        pl_json_write_item(out, PL_JSON_PLAIN, child->asked.item);
        any = true;
    }
    if (any)
        pl_buf_append_byte(out, ']');
    return any;
}

/* In the form of a batch's argument, so that it can be sent again as it is. */
static void write_unprocessed(struct pl_buf *out, const struct pl_operation *batch)
{
    bool first = true, puts;

    pl_buf_append_bytes(out, pl_str("\"unprocessed\":{"));
    for (uint32_t i = skip_processed(batch, 0); i < batch->child_count; i = skip_processed(batch, i + 1)) {
        struct pl_bytes table = batch->children[i].asked.table_name;

        if (!is_first_of_table(batch, i))
            continue;
        if (!first)
            pl_buf_append_byte(out, ',');
        first = false;
        pl_json_write_string(out, table);
        if (batch->name == PL_OP_BATCH_GET) {
            write_left_out(out, batch, table, PL_OP_GET, ":[");
            continue;
        }
        pl_buf_append_bytes(out, pl_str(":{"));
        puts = write_left_out(out, batch, table, PL_OP_PUT, "\"put\":[");
        write_left_out(out, batch, table, PL_OP_DELETE, puts ? ",\"delete\":[" : "\"delete\":[");
        pl_buf_append_byte(out, '}');
    }
    pl_buf_append_byte(out, '}');
}

static bool is_paged(const struct pl_operation *op)
{
    return op->name == PL_OP_QUERY || op->name == PL_OP_SCAN;
}

static void write_end(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    const struct pl_reply *reply = &op->reply;
    bool first = true;

    begin(out, tag, "END {");
    if (is_paged(op) || (op->name == PL_OP_SEARCH && op->asked.text == NULL)) {
        pl_buf_append_format(out, "\"count\":%llu,\"scanned\":%llu", (unsigned long long)reply->count,
                             (unsigned long long)reply->scanned);
        first = false;
    } else if (op->name == PL_OP_BATCH_GET || op->name == PL_OP_TRANSACT_GET ||
               op->name == PL_OP_DEAD_LETTERS || op->name == PL_OP_SEARCH ||
               op->asked.walk.select == PL_SELECT_COUNT) {
        pl_buf_append_format(out, "\"count\":%llu", (unsigned long long)reply->count);
        first = false;
    }
    if (reply->has_last_key) {
        pl_buf_append_bytes(out, pl_str(",\"next\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, reply->last_key);
    }
    if (op->asked.text != NULL && pl_text_has_cursor(reply)) {
        pl_buf_append_bytes(out, pl_str(",\"next\":\""));
        pl_text_cursor_write(reply, out);
        pl_buf_append_byte(out, '"');
    }
    if (reply->unprocessed > 0) {
        if (!first)
            pl_buf_append_byte(out, ',');
        write_unprocessed(out, op);
        first = false;
    }
    if (op->asked.report != PL_CAPACITY_NONE) {
        if (!first)
            pl_buf_append_byte(out, ',');
        write_capacity(out, op);
    }
    pl_buf_append_byte(out, '}');
    end(out);
}

/* --- transactions --- */

static void write_reason(struct pl_buf *out, const struct pl_operation *child)
{
    const struct pl_reply *reply = &child->reply;
    struct pl_item details;

    pl_buf_append_bytes(out, pl_str("{\"code\":"));
    pl_json_write_string(out, pl_transaction_reason_code(reply->rc));
    if (reply->rc != 0) {
        struct pl_reason room;

        pl_buf_append_bytes(out, pl_str(",\"message\":"));
        pl_json_write_string(out, pl_str(pl_exceeded_name_limit(reply->rc, pl_reply_sentence(reply), &room)));
    }
    if (reply->rc != 0 && reply->has_item) {
        pl_buf_append_bytes(out, pl_str(",\"item\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, reply->item);
    }
    if (pl_reason_details(reply->why, reply->rc, &details)) {
        pl_buf_append_bytes(out, pl_str(",\"refusal\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, details);
    }
    if (pl_operation_duplicate(child) != NULL) {
        pl_buf_append_bytes(out, pl_str(",\"duplicate\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, *pl_operation_duplicate(child));
    }
    pl_buf_append_byte(out, '}');
}

static void write_cancellation(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    begin(out, tag, "ROW {\"reasons\":[");
    for (uint32_t i = 0; i < op->child_count; i++) {
        if (i > 0)
            pl_buf_append_byte(out, ',');
        write_reason(out, &op->children[i]);
    }
    pl_buf_append_bytes(out, pl_str("]}"));
    end(out);
    begin(out, tag, "ERR ");
    pl_buf_append_bytes(out, pl_str(pl_error_code(op->reply.rc)));
    pl_buf_append_byte(out, ' ');
    pl_transaction_write_sentence(out, op);
    end(out);
}

static void write_items(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++) {
        const struct pl_reply *reply = &op->children[i].reply;

        begin(out, tag, "ROW ");
        if (reply->has_item)
            pl_json_write_item(out, PL_JSON_PLAIN, reply->item);
        else
            pl_buf_append_bytes(out, pl_str("null"));
        end(out);
    }
    write_end(out, tag, op);
}

static void write_hits(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    struct pl_hit hit;

    for (struct pl_bytes rest = op->reply.text; pl_hits_take(&rest, &hit);) {
        begin(out, tag, "ROW {\"score\":");
        pl_hits_write_score(out, hit.score);
        pl_buf_append_bytes(out, pl_str(",\"item\":"));
        pl_json_write_item(out, PL_JSON_PLAIN, hit.item);
        if (hit.snippets.bytes.len > 0) {
            pl_buf_append_bytes(out, pl_str(",\"snippets\":"));
            pl_json_write_item(out, PL_JSON_PLAIN, hit.snippets);
        }
        pl_buf_append_byte(out, '}');
        end(out);
    }
    write_end(out, tag, op);
}

static void write_printed(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes text)
{
    for (const char *stop; text.len > 0 && (stop = memchr(text.data, '\n', text.len)) != NULL;) {
        size_t len = (size_t)(stop - text.data);

        begin(out, tag, "ROW {\"printed\":");
        pl_json_write_string(out, pl_bytes(text.data, len));
        pl_buf_append_byte(out, '}');
        end(out);
        text = pl_bytes(stop + 1, text.len - len - 1);
    }
}

static void write_refusal(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    struct pl_item details;

    if (pl_operation_duplicate(op) != NULL) {
        pl_line_write_row(out, tag, op, *pl_operation_duplicate(op));
    } else if (pl_reason_details(op->reply.why, op->reply.rc, &details)) {
        begin(out, tag, "ROW " PL_REFUSAL_ROW_START);
        pl_json_write_item(out, PL_JSON_PLAIN, details);
        pl_buf_append_byte(out, '}');
        end(out);
    }
}

void pl_line_write_reply(struct pl_buf *out, struct pl_bytes tag, const struct pl_operation *op)
{
    const struct pl_reply *reply = &op->reply;

    if (op->name == PL_OP_CALL)
        write_printed(out, tag, reply->text);
    if (reply->rc == PL_ECANCELLED) {
        write_cancellation(out, tag, op);
        return;
    }
    if (reply->rc != 0) {
        if (reply->has_item)
            pl_line_write_row(out, tag, op, reply->item);
        else if (op->asked.shows_duplicate)
            write_refusal(out, tag, op);
        pl_line_write_error(out, tag, reply->rc, reply->why);
        return;
    }
    if (op->name == PL_OP_TRANSACT_GET) {
        write_items(out, tag, op);
        return;
    }
    if (op->name == PL_OP_SEARCH) {
        write_hits(out, tag, op);
        return;
    }
    if (is_paged(op) || op->name == PL_OP_BATCH_GET || op->name == PL_OP_DEAD_LETTERS) {
        write_end(out, tag, op);
        return;
    }
    if (reply->text.len > 0 && op->name != PL_OP_CALL) {
        pl_line_write_ok(out, tag, reply->text);
        return;
    }
    if (op->asked.report != PL_CAPACITY_NONE || reply->unprocessed > 0) {
        if (reply->has_item)
            pl_line_write_row(out, tag, op, reply->item);
        write_end(out, tag, op);
        return;
    }
    begin(out, tag, "OK");
    if (reply->has_item) {
        pl_buf_append_byte(out, ' ');
        pl_json_write_item(out, PL_JSON_PLAIN, reply->item);
    } else if (op->asked.walk.select == PL_SELECT_COUNT) {
        pl_buf_append(out, reply->count > 0 ? " 1" : " 0", 2);
    } else if (reply->result != NULL) {
        pl_buf_append_byte(out, ' ');
        pl_json_write_value(out, PL_JSON_PLAIN, *reply->result);
    }
    end(out);
}

void pl_line_write_row_of(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json)
{
    begin(out, tag, "ROW ");
    pl_buf_append_bytes(out, json);
    end(out);
}

void pl_line_write_end_of(struct pl_buf *out, struct pl_bytes tag, struct pl_bytes json)
{
    begin(out, tag, "END ");
    pl_buf_append_bytes(out, json);
    end(out);
}

static void append_hex(struct pl_buf *out, struct pl_bytes bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        pl_buf_append_format(out, "%02x", (uint8_t)bytes.data[i]);
}

int pl_line_write_hello(struct pl_buf *out, const struct pl_line *line, struct pl_bytes database,
                        struct pl_bytes founded_from, const char *instance)
{
    struct pl_reason why = { .text = "this server speaks version 1 of the protocol: HELLO 1" };
    int protocol = pl_bytes_equal(line->word, pl_str("2")) ? 2 : 1;
    struct pl_buf json = { 0 };

    if (protocol == 1 && line->word.len > 0 && !pl_bytes_equal(line->word, pl_str("1"))) {
        pl_line_write_error(out, line->tag, PL_EINVALID, &why);
        return 0;
    }
    pl_buf_append_format(&json, "{\"server\":\"perilune\",\"version\":\"%s\",\"protocol\":%d,\"database\":\"",
                         PL_VERSION, protocol);
    append_hex(&json, database);
    if (founded_from.len > 0 && line->word.len > 0) {
        pl_buf_append_bytes(&json, pl_str("\",\"founded_from\":\""));
        append_hex(&json, founded_from);
    }
    if (instance[0] != '\0' && line->word.len > 0)
        pl_buf_append_format(&json, "\",\"instance\":\"%s", instance);
    pl_buf_append_bytes(&json, pl_str("\"}"));
    pl_line_write_ok(out, line->tag, pl_buf_view(&json));
    out->failed |= json.failed;
    pl_buf_deinit(&json);
    return protocol;
}

/* --- HELP --- */

static void write_verb(struct pl_buf *out, const struct pl_verb *verb, bool has_details)
{
    struct pl_json_writer w = { .out = out };

    pl_json_begin_object(&w, NULL);
    pl_json_put_text(&w, "verb", verb->word);
    pl_json_put_text(&w, "does", verb->summary);
    if (has_details) {
        pl_json_put_text(&w, "grammar", verb->grammar);
        pl_json_put_text(&w, "example", verb->example);
    }
    pl_json_end_object(&w);
}

static void write_all_verbs(struct pl_buf *out, struct pl_bytes tag)
{
    for (int i = 0; i < PL_VERB_TOTAL; i++) {
        begin(out, tag, "ROW ");
        write_verb(out, &pl_verbs[i], false);
        end(out);
    }
    begin(out, tag, "END ");
    pl_buf_append_format(out, "{\"count\":%d}", PL_VERB_TOTAL);
    end(out);
}

void pl_line_write_help(struct pl_buf *out, const struct pl_line *line)
{
    const struct pl_verb *verb;
    struct pl_reason why;

    if (line->word.len == 0) {
        write_all_verbs(out, line->tag);
        return;
    }
    verb = pl_verb_find(line->word);
    if (verb == NULL)
        verb = pl_verb_guess(line->word);
    if (verb == NULL) {
        pl_reason_set(&why, PL_EUNKNOWN, "there is no verb '%.*s': HELP lists them all",
                      pl_line_quotable(line->word, 64), line->word.data);
        pl_line_write_error(out, line->tag, PL_EUNKNOWN, &why);
        return;
    }
    begin(out, line->tag, "OK ");
    write_verb(out, verb, true);
    end(out);
}

/* --- tables --- */

static void write_key(struct pl_buf *out, const struct pl_key_attribute *attributes, uint8_t count)
{
    for (uint8_t i = 0; i < count; i++) {
        struct pl_buf text = { 0 };

        pl_buf_append_bytes(&text, attributes[i].name);
        pl_buf_append_format(&text, ":%s", pl_type_name(attributes[i].type));
        if (i > 0)
            pl_buf_append_byte(out, ',');
        pl_json_write_string(out, pl_buf_view(&text));
        if (pl_buf_status(&text) != 0)
            out->failed = true;
        pl_buf_deinit(&text);
    }
}

static void write_names(struct pl_buf *out, const struct pl_table *table)
{
    pl_buf_append_bytes(out, pl_str(",\"indexes\":["));
    for (uint32_t i = 0; pl_table_index_at(table, i) != NULL; i++) {
        if (i > 0)
            pl_buf_append_byte(out, ',');
        pl_json_write_string(out, pl_table_index_at(table, i)->name);
    }
    pl_buf_append_bytes(out, pl_str("],\"triggers\":["));
    for (uint32_t i = 0; i < table->trigger_count; i++) {
        if (i > 0)
            pl_buf_append_byte(out, ',');
        pl_json_write_string(out, table->triggers[i].name);
    }
    pl_buf_append_byte(out, ']');
}

void pl_line_write_tables(struct pl_buf *out, struct pl_bytes tag, const struct pl_tables *tables)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];

        begin(out, tag, "ROW {\"table\":");
        pl_json_write_string(out, table->name);
        pl_buf_append_bytes(out, pl_str(",\"partition_key\":"));
        write_key(out, table->keys.partition, table->keys.partition_count);
        if (table->keys.sort_count > 0) {
            pl_buf_append_bytes(out, pl_str(",\"sort_key\":"));
            write_key(out, table->keys.sort, table->keys.sort_count);
        }
        write_names(out, table);
        pl_buf_append_byte(out, '}');
        end(out);
    }
    begin(out, tag, "END ");
    pl_buf_append_format(out, "{\"count\":%u}", tables->count);
    end(out);
}
