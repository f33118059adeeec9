/* SPDX-License-Identifier: MIT */
#include "daemon/line/watch_reply.h"

#include "model/json/json.h"

enum { SCOPES_MAX = 16384, HEX_DIGITS = 16 };

static const char digits[] = "0123456789abcdef";

/* ---- the question ---- */

/* An empty text stands for zeroes. */
static int take_hex(struct pl_json_reader *r, uint64_t *numbers, size_t count, struct pl_reason *why)
{
    struct pl_bytes text;
    int rc = pl_json_take_string(r, &text, why);
    bool is_valid = rc == 0 && (text.len == 0 || text.len == count * HEX_DIGITS);

    for (size_t i = 0; is_valid && i < text.len; i++) {
        char c = text.data[i];

        is_valid = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
        numbers[i / HEX_DIGITS] = numbers[i / HEX_DIGITS] << 4 | (uint8_t)(c <= '9' ? c - '0' : c - 'a' + 10);
    }
    if (rc != 0 || is_valid)
        return rc;
    return pl_reason_set(why, PL_EINVALID,
                         "\"after\" and \"catalog\" must be empty, or come from a reply to WATCH");
}

static int take_group(struct pl_json_reader *r, uint16_t *out, struct pl_reason *why)
{
    struct pl_bytes text;
    uint32_t group = 0;
    int rc = pl_json_take_number_text(r, &text, why);

    for (size_t i = 0; rc == 0 && i < text.len; i++) {
        group = group * 10 + (uint8_t)(text.data[i] - '0');
        if (text.data[i] < '0' || text.data[i] > '9' || group > UINT16_MAX)
            return pl_reason_set(why, PL_EINVALID, "\"group\" must be the number of a group, such as 0");
    }
    *out = (uint16_t)group;
    return rc;
}

static int take_wait(struct pl_json_reader *r, bool *out, struct pl_reason *why)
{
    enum pl_json_kind kind = pl_json_peek(r);

    *out = kind == PL_JSON_TRUE;
    return *out || kind == PL_JSON_FALSE ? pl_json_take_literal(r, why)
                                         : pl_json_unexpected(r, "true or false", why);
}

static int take_names(struct pl_json_reader *r, struct pl_watch_question *out, struct pl_reason *why)
{
    size_t count_max = (size_t)(r->end - r->at) / strlen("\"\",") + 1;
    bool more = false;
    int rc;

    out->names = pl_arena_alloc(r->arena, count_max * sizeof *out->names);
    out->name_count = 0;
    rc = out->names == NULL ? PL_ENOMEM : pl_json_enter_array(r, &more, why);
    while (rc == 0 && more) {
        rc = pl_json_take_string(r, &out->names[out->name_count++], why);
        if (rc == 0)
            rc = pl_json_next(r, ']', &more, why);
    }
    return rc;
}

static int take_member(struct pl_json_reader *r, struct pl_watch_question *out, struct pl_reason *why)
{
    uint64_t after[2] = { 0 };
    struct pl_bytes name;
    int rc = pl_json_take_name(r, &name, why);

    if (rc != 0)
        return rc;
    if (pl_bytes_equal(name, pl_str("group")))
        return take_group(r, &out->group, why);
    if (pl_bytes_equal(name, pl_str("tables")))
        return take_names(r, out, why);
    if (pl_bytes_equal(name, pl_str("catalog")))
        return take_hex(r, &out->catalog, 1, why);
    if (pl_bytes_equal(name, pl_str("wait")))
        return take_wait(r, &out->waits, why);
    if (!pl_bytes_equal(name, pl_str("after")))
        return pl_reason_set(why, PL_EINVALID, "WATCH takes only group, after, catalog, wait and tables");
    rc = take_hex(r, after, 2, why);
    out->after = (struct pl_invalidations_position){ .buffer = after[0], .count = after[1] };
    return rc;
}

int pl_watch_question_read(struct pl_bytes json, struct pl_arena *arena, struct pl_watch_question *out,
                           struct pl_reason *why)
{
    struct pl_json_reader r;
    bool more;
    int rc;

    *out = (struct pl_watch_question){ .waits = true };
    pl_json_reader_init(&r, json, arena);
    rc = pl_json_enter_object(&r, &more, why);
    while (rc == 0 && more) {
        rc = take_member(&r, out, why);
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, why);
    }
    return rc != 0 ? rc : pl_json_take_end(&r, why);
}

/* ---- one look at the replica ---- */

struct look {
    const struct pl_watch_source *source;
    const struct pl_watch_question *question;
    uint64_t term, catalog;
    struct pl_tables *tables;
    struct pl_ownership ownership;
    struct pl_invalidations_read read;
    struct pl_buf ids, scopes;
};

static void add_id(struct look *look, uint32_t id, uint64_t state)
{
    uint64_t words[] = { look->catalog, id, state };

    pl_buf_append(&look->ids, &id, sizeof id);
    look->catalog = pl_key_hash(pl_bytes(words, sizeof words));
}

static void find_ids(struct look *look)
{
    look->catalog = 1;
    for (uint32_t i = 0; i < look->question->name_count; i++) {
        const struct pl_table *table = pl_tables_find(look->tables, look->question->names[i]);

        if (table == NULL)
            continue;
        add_id(look, table->id, table->version);
        for (uint32_t j = 0; j < table->index_count; j++)
            add_id(look, table->indexes[j].id, pl_index_fill_id(&table->indexes[j]));
    }
}

static bool is_named(const struct look *look, uint32_t id)
{
    for (size_t at = 0; at < look->ids.len; at += sizeof id)
        if (pl_get_le32(look->ids.data + at) == id)
            return true;
    return false;
}

/* A partition that is not owned is being copied or cleaned up. If it arrives, its new epoch voids what caches have of it. */
static void filter_scopes(struct look *look)
{
    size_t kept = 0;

    for (size_t at = 0; at < look->scopes.len; at += sizeof(struct pl_scope)) {
        struct pl_scope scope;
        uint16_t partition;

        memcpy(&scope, look->scopes.data + at, sizeof scope);
        partition = pl_key_partition(scope.pk_hash, look->source->partition_count);
        if (pl_ownership_epoch(&look->ownership, partition) == 0 || !is_named(look, scope.id))
            continue;
        memcpy(look->scopes.data + kept, &scope, sizeof scope);
        kept += sizeof scope;
    }
    look->scopes.len = kept;
}

static bool still_leads(const struct look *look)
{
    return look->source->lead == NULL || pl_lead_lasts(look->source->lead, look->term);
}

/* Ownership and the term are checked after the buffer is read, because only that proves that nobody else has written. */
static int read_replica(struct look *look)
{
    const struct pl_watch_source *source = look->source;
    int rc;

    if (!still_leads(look))
        return PL_ENOTLEADER;
    look->tables = source->tables(source->state);
    find_ids(look);
    rc = pl_buf_status(&look->ids);
    if (rc == 0)
        rc = pl_invalidations_read(source->invalidations, &look->read, &look->scopes);
    if (rc == 0)
        rc = source->ownership(source->state, &look->ownership);
    return rc != 0 || still_leads(look) ? rc : PL_ENOTLEADER;
}

/* ---- the reply ---- */

/* A reply may be due each millisecond, and printf() would be half of its cost. */
static void write_digits(struct pl_buf *out, const char *before, uint64_t number, unsigned base,
                         size_t len_min)
{
    char text[20];
    size_t at = sizeof text;

    for (; number > 0 || sizeof text - at < len_min; number /= base)
        text[--at] = digits[number % base];
    pl_buf_append_bytes(out, pl_str(before));
    pl_buf_append(out, text + at, sizeof text - at);
}

static void write_number(struct pl_buf *out, const char *before, uint64_t number)
{
    write_digits(out, before, number, 10, 1);
}

static void write_hex(struct pl_buf *out, const char *before, uint64_t number)
{
    write_digits(out, before, number, 16, HEX_DIGITS);
}

static void write_leads(const struct look *look, struct pl_buf *out)
{
    const char *opening = "[";

    for (uint32_t first = 0, end, count = look->source->partition_count; first < count; first = end) {
        uint32_t epoch = pl_ownership_epoch(&look->ownership, first);

        end = look->ownership.epochs.len == 0 ? count : first + 1;
        while (end < count && pl_ownership_epoch(&look->ownership, end) == epoch)
            end++;
        if (epoch == 0)
            continue;
        write_number(out, opening, first);
        write_number(out, ",", end - 1);
        write_number(out, ",", epoch);
        pl_buf_append_byte(out, ']');
        opening = ",[";
    }
}

static void write_tables(const struct look *look, struct pl_buf *out)
{
    size_t count = 0;

    pl_buf_append_bytes(out, pl_str("\"tables\":{"));
    for (uint32_t i = 0; i < look->question->name_count; i++) {
        const struct pl_table *table = pl_tables_find(look->tables, look->question->names[i]);

        if (table == NULL)
            continue;
        if (count++ > 0)
            pl_buf_append_byte(out, ',');
        pl_json_write_string(out, table->name);
        write_number(out, ":{\"version\":", table->version);
        write_number(out, ",\"ids\":[", table->id);
        for (uint32_t j = 0; j < table->index_count; j++)
            if (pl_index_unfinished_fill_id(&table->indexes[j]) == 0)
                write_number(out, ",", table->indexes[j].id);
        pl_buf_append_bytes(out, pl_str("]}"));
    }
    pl_buf_append_bytes(out, pl_str("},"));
}

static void write_reply(const struct look *look, struct pl_buf *out)
{
    pl_buf_append_bytes(out, pl_str("{\"database\":\""));
    pl_buf_append_bytes(out, pl_str(look->source->database));
    write_hex(out, "\",\"position\":\"", look->read.position.buffer);
    write_hex(out, "", look->read.position.count);
    write_number(out, "\",\"partitions\":", look->source->partition_count);
    write_number(out, ",\"term\":", look->term);
    pl_buf_append_bytes(out, pl_str(",\"leads\":["));
    write_leads(look, out);
    write_hex(out, "],\"catalog\":\"", look->catalog);
    pl_buf_append_bytes(out, pl_str("\","));
    if (look->catalog != look->question->catalog)
        write_tables(look, out);
    pl_buf_append_bytes(out, pl_str("\"invalidations\":\""));
    pl_base64_write(out, pl_buf_view(&look->scopes));
    pl_buf_append_bytes(out, pl_str(look->read.has_more ? "\",\"more\":true" : "\",\"more\":false"));
    pl_buf_append_bytes(out, pl_str(look->read.has_gap ? ",\"gap\":true}" : ",\"gap\":false}"));
}

static int conclude(struct look *look, struct pl_watch_question *question, struct pl_buf *out)
{
    bool is_idle = look->scopes.len == 0;

    filter_scopes(look);
    if (question->waits && look->scopes.len == 0 && !look->read.has_gap &&
        look->catalog == question->catalog) {
        question->after = look->read.position;
        return is_idle ? PL_WATCH_IDLE : PL_WATCH_SKIPPED;
    }
    write_reply(look, out);
    return pl_buf_status(out) != 0 ? PL_ENOMEM : PL_WATCH_ANSWERED;
}

int pl_watch_reply(const struct pl_watch_source *source, struct pl_watch_question *question,
                   struct pl_buf *out)
{
    struct look look = { .source = source,
                         .question = question,
                         .term = source->lead == NULL ? 1 : pl_lead_term(source->lead),
                         .read = { .position = question->after,
                                   .count_max = SCOPES_MAX,
                                   .now_ns = pl_clock_monotonic_ns(&source->clock),
                                   .random = &source->random,
                                   .wants_notice = question->waits } };
    int rc = read_replica(&look);

    if (rc == 0)
        rc = conclude(&look, question, out);
    pl_tables_unref(look.tables);
    pl_buf_deinit(&look.ids);
    pl_buf_deinit(&look.scopes);
    return rc;
}
