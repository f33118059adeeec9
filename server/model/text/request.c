/* SPDX-License-Identifier: MIT */
#include "model/text/request.h"

#include "model/base64.h"
#include "model/vector/condition.h"
#include "model/wire_format.h"

#include <math.h>
#include <xxhash.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

/* A cursor is base64 of: checksum u64 ▸ page ▸ the bits of the last score ▸ the last key. */
enum { CHECKSUM_BYTES = 8 };

/* ---- pages ------------------------------------------------------------------------------------------ */

void pl_text_page_put(struct pl_buf *out, const void *field)
{
    const struct pl_text_page *page = *(const struct pl_text_page *const *)field;

    pl_wire_put_number(out, page->request_hash);
    pl_wire_put_number(out, page->has_more);
    pl_wire_put_number(out, page->statistics.item_count);
    pl_wire_put_number(out, page->statistics.total_length);
    pl_wire_put_number(out, page->word_count);
    for (uint32_t i = 0; i < page->word_count; i++)
        pl_wire_put_number(out, page->statistics.matches[i]);
}

void pl_text_page_take(struct pl_wire_reader *r, void *field)
{
    struct pl_text_page *page = pl_wire_alloc(r, 1, sizeof *page);

    if (page == NULL)
        return;
    page->request_hash = pl_wire_take_number(r, UINT64_MAX);
    page->has_more = pl_wire_take_number(r, 1) != 0;
    page->statistics.item_count = pl_wire_take_number(r, UINT64_MAX);
    page->statistics.total_length = pl_wire_take_number(r, UINT64_MAX);
    page->word_count = pl_wire_take_count(r);
    page->statistics.matches = pl_wire_alloc(r, page->word_count + 1, sizeof(uint64_t));
    for (uint32_t i = 0; i < page->word_count && r->rc == 0; i++)
        page->statistics.matches[i] = pl_wire_take_number(r, UINT64_MAX);
    *(const struct pl_text_page **)field = page;
}

struct pl_text_page *pl_text_page_copy(const struct pl_text_page *page, struct pl_arena *arena)
{
    size_t size = page->word_count * sizeof(uint64_t);
    struct pl_text_page *copy = pl_arena_alloc(arena, sizeof *copy + size);

    if (copy == NULL)
        return NULL;
    *copy = *page;
    copy->statistics.matches = (uint64_t *)(copy + 1);
    if (size > 0)
        memcpy(copy->statistics.matches, page->statistics.matches, size);
    return copy;
}

/* ---- cursors ---------------------------------------------------------------------------------------- */

static uint64_t checksum_of(const char *cursor, size_t len)
{
    return XXH3_64bits(cursor + CHECKSUM_BYTES, len - CHECKSUM_BYTES);
}

void pl_text_cursor_write(const struct pl_reply *reply, struct pl_buf *out)
{
    struct pl_buf cursor = { 0 };
    struct pl_hit last = { 0 };
    uint64_t bits = 0;

    for (struct pl_bytes rest = reply->text; pl_hits_take(&rest, &last);)
        continue;
    pl_buf_append(&cursor, &bits, CHECKSUM_BYTES);
    pl_text_page_put(&cursor, &reply->text_page);
    memcpy(&bits, &last.score, sizeof bits);
    pl_wire_put_number(&cursor, bits);
    pl_wire_put_bytes(&cursor, last.key);
    if (pl_buf_status(&cursor) == 0) {
        pl_put_le64(cursor.data, checksum_of(cursor.data, cursor.len));
        pl_base64_write(out, pl_buf_view(&cursor));
    }
    out->failed |= cursor.failed;
    pl_buf_deinit(&cursor);
}

/* PL_ESYNTAX: it is damaged. */
static int read_cursor(struct pl_bytes text, struct pl_arena *arena, const struct pl_text_page **page,
                       struct pl_hit *last)
{
    struct pl_wire_reader r = { .arena = arena };
    char *cursor = pl_arena_alloc(arena, text.len + 1);
    uint64_t bits;
    size_t len;

    if (cursor == NULL)
        return PL_ENOMEM;
    if (!pl_base64_decode(text, cursor, &len) || len < CHECKSUM_BYTES ||
        pl_get_le64(cursor) != checksum_of(cursor, len))
        return PL_ESYNTAX;
    r.in = pl_bytes(cursor + CHECKSUM_BYTES, len - CHECKSUM_BYTES);
    pl_text_page_take(&r, page);
    bits = pl_wire_take_number(&r, UINT64_MAX);
    memcpy(&last->score, &bits, sizeof bits);
    last->rank = -last->score;
    last->key = pl_wire_take_bytes(&r);
    pl_wire_require(&r, isfinite(last->score) && last->key.len > 0, "it has no hit");
    return pl_wire_finish(&r, "cursor", NULL);
}

/* ---- requests --------------------------------------------------------------------------------------- */

int pl_text_request_begin(struct pl_operation *op, struct pl_bytes typed)
{
    struct pl_asked_text *text = op->asked.text = pl_arena_zalloc(&op->arena, 1, sizeof *text);

    return text == NULL ? PL_ENOMEM
                        : pl_text_query_divide(typed, &op->arena, &text->words, pl_operation_why(op));
}

int pl_text_request_add_snippet(struct pl_operation *op, struct pl_bytes name)
{
    struct pl_asked_text *text = op->asked.text;

    for (uint32_t i = 0; i < text->snippet_count; i++)
        if (pl_bytes_equal(text->snippets[i], name))
            return 0;
    if (text->snippet_count == PL_TEXT_FIELDS_MAX)
        return pl_operation_refuse(op, PL_EINVALID, "a search has snippets of at most %d attributes",
                                   PL_TEXT_FIELDS_MAX);
    text->snippets[text->snippet_count++] = name;
    return 0;
}

static int check_snippet(struct pl_operation *op, struct pl_bytes name)
{
    const struct pl_text_fields *fields = &op->plan.index->text->fields;

    for (uint8_t i = 0; i < fields->count; i++)
        if (pl_bytes_equal(fields->list[i].name, name))
            return 0;
    return pl_operation_refuse(
        op, PL_EINVALID, "there are no snippets of %.*s, because it is not in the text of index %.*s",
        NAME(pl_bytes_shortened(name, PL_KEY_ATTRIBUTE_NAME_MAX)), NAME(op->plan.index->name));
}

/* The limit, the projection and the snippets may differ from page to page. */
static uint64_t hash_request(const struct pl_operation *op)
{
    const struct pl_asked_text *text = op->asked.text;
    uint64_t hash =
        pl_text_index_digest(op->plan.index) + pl_search_condition_hash(op->plan.filter) + text->match_all;

    hash = XXH3_64bits_withSeed(op->plan.table->name.data, op->plan.table->name.len, hash);
    return XXH3_64bits_withSeed(text->words.data, text->words.len, hash);
}

static int take_statistics(struct pl_operation *op, struct pl_text_plan *plan)
{
    const struct pl_asked_text *text = op->asked.text;
    const struct pl_text_page *page = text->page;
    int rc = text->after.data == NULL ? 0 : read_cursor(text->after, &op->arena, &page, &plan->after);

    if (rc == PL_ESYNTAX)
        return pl_operation_refuse(op, PL_EINVALID,
                                   "the cursor is damaged: pass it on as the page before has returned it");
    if (rc != 0 || page == NULL)
        return rc;
    plan->statistics = &page->statistics;
    if (page->request_hash == plan->request_hash && page->word_count == plan->query.word_count)
        return 0;
    if (text->after.data == NULL)
        return pl_operation_refuse(op, PL_EOVERLOAD, PL_TEXT_INDEX_HAS_CHANGED);
    return pl_operation_refuse(
        op, PL_EINVALID,
        "the cursor belongs to another search, or the index has changed: begin with the first page");
}

int pl_text_request_prepare(struct pl_operation *op)
{
    const struct pl_asked_text *text = op->asked.text;
    struct pl_text_plan *plan = op->plan.text = pl_arena_zalloc(&op->arena, 1, sizeof *plan);
    int rc = plan == NULL ? PL_ENOMEM
                          : pl_text_query_open(text->words, &op->plan.index->text->fields, text->match_all,
                                               &op->arena, &plan->query);

    for (uint32_t i = 0; i < text->snippet_count && rc == 0; i++)
        rc = check_snippet(op, text->snippets[i]);
    if (rc != 0)
        return rc == PL_ECORRUPT
                   ? pl_operation_refuse(op, PL_EINVALID, "the words of the search are malformed")
                   : rc;
    plan->request_hash = hash_request(op);
    return take_statistics(op, plan);
}

void pl_text_request_put(struct pl_buf *out, const void *field)
{
    const struct pl_asked_text *text = *(struct pl_asked_text *const *)field;

    pl_wire_put_bytes(out, text->words);
    pl_wire_put_number(out, text->match_all);
    pl_wire_put_number(out, text->snippet_count);
    for (uint32_t i = 0; i < text->snippet_count; i++)
        pl_wire_put_bytes(out, text->snippets[i]);
    pl_wire_put_number(out, text->after.data != NULL);
    if (text->after.data != NULL)
        pl_wire_put_bytes(out, text->after);
    pl_wire_put_number(out, text->page != NULL);
    if (text->page != NULL)
        pl_text_page_put(out, &text->page);
}

void pl_text_request_take(struct pl_wire_reader *r, void *field)
{
    struct pl_asked_text *text = pl_wire_alloc(r, 1, sizeof *text);

    if (text == NULL)
        return;
    text->words = pl_wire_take_bytes(r);
    text->match_all = pl_wire_take_number(r, 1) != 0;
    text->snippet_count = (uint32_t)pl_wire_take_number(r, PL_TEXT_FIELDS_MAX);
    for (uint32_t i = 0; i < text->snippet_count; i++)
        text->snippets[i] = pl_wire_take_text(r);
    if (pl_wire_take_number(r, 1) != 0)
        text->after = pl_wire_take_bytes(r);
    if (pl_wire_take_number(r, 1) != 0)
        pl_text_page_take(r, &text->page);
    *(struct pl_asked_text **)field = text;
}
