/* SPDX-License-Identifier: MIT */
#include "cli/transfer/import_swaps.h"

#include "base/fields.h"
#include "cli/client/json_member.h"
#include "cli/format/cancel.h"
#include "model/json/tree.h"
#include "model/json/writer.h"
#include "model/transaction.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum { CONFLICTS_MAX = 100 };

static int append_key(const struct pl_table *table, struct pl_item item, struct pl_buf *out)
{
    struct pl_buf sort_key = { 0 };

    (void)pl_key_schema_encode(&table->keys, item, out, &sort_key, NULL); /* the database has accepted it */
    pl_buf_append_bytes(out, pl_buf_view(&sort_key));
    out->failed |= sort_key.failed;
    pl_buf_deinit(&sort_key);
    return pl_buf_status(out);
}

/* ---- requests --------------------------------------------------------------------------------------- */

struct attempt {
    const struct pl_import_swaps *import;
    struct pl_swap_refusal *refusal;
    struct pl_arena arena;
    struct pl_buf request;
};

/* Send `request`, and read its whole reply. `*json` is the first row, or else the text after OK. It may be empty. */
static int ask(struct attempt *a, struct pl_bytes *json, struct pl_reason *why)
{
    struct pl_reply_line reply;
    int rc = pl_buf_status(&a->request);

    *json = pl_str("");
    if (rc == 0)
        rc = pl_database_ask(a->import->db, &reply, why, "%.*s", (int)a->request.len, a->request.data);
    if (rc != 0 || reply.kind == PL_REPLY_END)
        return rc;
    *json = pl_arena_copy(&a->arena, reply.text);
    while (rc == 0 && reply.kind == PL_REPLY_ROW)
        rc = pl_database_receive(a->import->db, &reply, why);
    return json->data == NULL ? PL_ENOMEM : rc;
}

/* Only the count of replaced items depends on this, so a key that may not read gets on without it. */
static void find_stored(struct attempt *a, struct pl_swap *swap)
{
    const struct pl_table *table = a->import->table;
    struct pl_reason ignored;
    struct pl_bytes item;

    pl_buf_append_format(&a->request, "GET %.*s ", NAME(table->name));
    if (pl_key_schema_write_json(&table->keys, (struct pl_item){ .bytes = swap->item }, &a->arena,
                                 &a->request) == 0) {
        a->request.len--; /* its NUL */
        pl_buf_append_bytes(&a->request, pl_str(" CONSISTENT"));
        swap->is_stored = ask(a, &item, &ignored) == 0 && item.len > 0;
    }
    pl_buf_clear(&a->request);
}

/* Append NAMES, or else VALUES, with the placeholders a and b for the two attributes of `key`. */
static void write_placeholders(struct pl_buf *out, struct pl_item key, bool has_names)
{
    struct pl_json_writer w = { .out = out };
    char placeholder[] = { has_names ? '#' : ':', 'a', '\0' };
    struct pl_bytes name;
    struct pl_value value;

    pl_buf_append_bytes(out, pl_str(has_names ? " NAMES " : " VALUES "));
    pl_json_begin_object(&w, NULL);
    for (; pl_attribute_take(&key.bytes, &name, &value); placeholder[1] = 'b')
        if (has_names)
            pl_json_put_bytes(&w, placeholder, name);
        else
            pl_json_write_value(pl_json_begin_value(&w, placeholder), PL_JSON_PLAIN, value);
    pl_json_end_object(&w);
}

/* `quoted` is the index's name in JSON, where it needs no escapes. NULL: the table has no such index. */
static const struct pl_index *find_index(const struct pl_table *table, struct pl_bytes quoted)
{
    return quoted.len > 2 ? pl_table_index(table, pl_bytes(quoted.data + 1, quoted.len - 2)) : NULL;
}

/* A global index has no consistent query, but a lookup. */
static bool write_query(struct attempt *a, struct pl_bytes duplicate)
{
    const struct pl_table *table = a->import->table;
    const struct pl_index *index = find_index(table, pl_json_member_find(duplicate, "index", &a->arena));
    struct pl_bytes value = pl_json_member_find(duplicate, "key", &a->arena);
    struct pl_buf bytes = { 0 };
    struct pl_item key;
    bool is_valid =
        index != NULL && pl_json_read_item(value, PL_JSON_PLAIN, &a->arena, &bytes, &key, NULL) == 0;

    pl_buf_clear(&a->request);
    if (is_valid && index->global) {
        pl_buf_append_format(&a->request, "GET %.*s/%.*s %.*s", NAME(table->name), NAME(index->name),
                             NAME(value));
    } else if (is_valid) {
        pl_buf_append_format(&a->request, "QUERY %.*s/%.*s WHERE #a = :a AND #b = :b CONSISTENT LIMIT 1",
                             NAME(table->name), NAME(index->name));
        write_placeholders(&a->request, key, true);
        write_placeholders(&a->request, key, false);
    }
    pl_buf_deinit(&bytes);
    return is_valid;
}

/* The holder stays unknown if the index cannot be read. The rows are then rejected, so nothing is lost. */
static void find_holder(struct attempt *a, struct pl_bytes duplicate)
{
    struct pl_buf bytes = { 0 };
    struct pl_reason ignored;
    struct pl_bytes row;
    struct pl_item entry;

    if (write_query(a, duplicate) && ask(a, &row, &ignored) == 0 &&
        pl_json_read_item(row, PL_JSON_PLAIN, &a->arena, &bytes, &entry, NULL) == 0)
        (void)append_key(a->import->table, entry, &a->refusal->holder);
    pl_buf_deinit(&bytes);
}

static bool has_code(const cJSON *reason, int rc)
{
    return pl_bytes_equal(pl_str(pl_json_get_text(reason, "code", "")), pl_transaction_reason_code(rc));
}

/* The first "duplicate" in a list of reasons, as it is written: a parser would round its numbers. */
static struct pl_bytes find_duplicate(struct attempt *a, struct pl_bytes row)
{
    struct pl_bytes list = pl_json_member_find(row, "reasons", &a->arena), reason, duplicate = pl_str("");

    while (duplicate.len == 0 && pl_json_element_take(&list, &reason))
        duplicate = pl_json_member_find(reason, "duplicate", &a->arena);
    return duplicate;
}

/* Returns PL_EREJECTED, or the transient failure that has cancelled the transaction. */
static int read_reasons(struct attempt *a, struct pl_bytes row, struct pl_reason *why)
{
    cJSON *json = cJSON_ParseWithLength(row.data, row.len);
    const cJSON *reason;
    int rc = json == NULL ? PL_ENOMEM : PL_EREJECTED;

    cJSON_ArrayForEach(reason, pl_json_get(json, "reasons"))
    {
        const char *message = pl_json_get_text(reason, "message", "");

        if (has_code(reason, PL_ECONFLICT) || has_code(reason, PL_ETHROUGHPUT))
            rc = pl_reason_set(why, has_code(reason, PL_ECONFLICT) ? PL_ECONFLICT : PL_ETHROUGHPUT, "%s",
                               message);
        else if (message[0] != '\0' && !pl_swaps_is_duplicate(message))
            pl_reason_set(&a->refusal->reason, 0, "%s", message);
    }
    cJSON_Delete(json);
    if (rc == PL_EREJECTED && a->refusal->reason.text[0] == '\0')
        find_holder(a, find_duplicate(a, row));
    return rc;
}

static int transact(struct attempt *a, struct pl_swap *const *items, size_t count, struct pl_reason *why)
{
    struct pl_json_writer w = { .out = &a->request };
    struct pl_bytes row;
    int rc;

    a->refusal->reason.text[0] = '\0';
    pl_buf_clear(&a->request);
    pl_buf_append_bytes(&a->request, pl_str("TRANSACT "));
    pl_json_begin_array(&w, NULL);
    for (size_t i = 0; i < count; i++) {
        pl_json_begin_object(&w, NULL);
        pl_json_put_bytes(&w, "put", a->import->table->name);
        pl_json_put_item(&w, "item", PL_JSON_PLAIN, (struct pl_item){ .bytes = items[i]->item });
        pl_json_end_object(&w);
    }
    pl_json_end_array(&w);
    pl_buf_append_bytes(&a->request, pl_str(a->import->is_raw ? " RAW" : ""));
    rc = ask(a, &row, why);
    if (rc != 0 && row.len > 0)
        return read_reasons(a, row, why);
    if (rc == PL_EINVALID)
        return pl_reason_set(&a->refusal->reason, PL_EREJECTED, "%s", why->text);
    return rc;
}

static int write_items(void *state, struct pl_swap *const *items, size_t count,
                       struct pl_swap_refusal *refusal, struct pl_reason *why)
{
    struct attempt a = { .import = state, .refusal = refusal };
    int rc = pl_cancel_check(why);

    if (rc == 0 && count == 1 && !items[0]->is_stored)
        find_stored(&a, items[0]);
    for (uint32_t conflicts = 0; rc == 0;) {
        rc = transact(&a, items, count, why);
        if ((rc != PL_ECONFLICT || ++conflicts > CONFLICTS_MAX) && rc != PL_ETHROUGHPUT)
            break;
        rc = pl_database_recover(a.import->db, rc, why);
        pl_arena_reset(&a.arena);
    }
    if (rc == PL_EREJECTED)
        why->text[0] = '\0';
    pl_buf_deinit(&a.request);
    pl_arena_deinit(&a.arena);
    return rc;
}

/* ---- rows ------------------------------------------------------------------------------------------- */

/* A note is: line u64 ▸ the file's name ▸ NUL ▸ the row's text. */
static int count_row(void *state, const struct pl_swap *swap, const char *reason, struct pl_reason *why)
{
    const struct pl_import_swaps *import = state;
    const char *file = swap->note.data + sizeof(uint64_t), *text = file + strlen(file) + 1;
    struct pl_row row = { .kind = reason == NULL ? PL_ROW_PUT : PL_ROW_REJECTED,
                          .reason = reason,
                          .file = file,
                          .line = pl_get_le64(swap->note.data),
                          .text = pl_bytes(text, (size_t)(swap->note.data + swap->note.len - text)),
                          .has_replaced = reason == NULL && swap->is_stored };

    return pl_import_state_add_deferred(import->state, &row, why);
}

static int set_aside(struct pl_import_swaps *import, const struct pl_row *row, struct pl_bytes key,
                     struct pl_reason *why)
{
    struct pl_buf note = { 0 };
    int rc;

    pl_fields_put(&note, row->line, sizeof(uint64_t));
    pl_buf_append(&note, row->file, strlen(row->file) + 1);
    pl_buf_append_bytes(&note, row->text);
    import->swaps.write = write_items;
    import->swaps.done = count_row;
    import->swaps.state = import;
    pl_import_state_defer(import->state);
    rc = pl_buf_status(&note);
    if (rc == 0)
        rc = pl_swaps_add(
            &import->swaps,
            &(struct pl_swap){
                .key = key, .item = row->item.bytes, .note = pl_buf_view(&note), .refusal = row->reason },
            why);
    pl_buf_deinit(&note);
    return rc;
}

int pl_import_swaps_add(struct pl_import_swaps *import, const struct pl_row *row, struct pl_reason *why)
{
    bool is_rejected = row->kind == PL_ROW_REJECTED;
    struct pl_buf key = { 0 };
    int rc;

    if (row->item.bytes.len == 0 ||
        (is_rejected ? !pl_swaps_is_duplicate(row->reason) : import->swaps.items.count == 0))
        return pl_import_state_add(import->state, row, why);
    rc = append_key(import->table, row->item, &key);
    if (rc == 0)
        rc = is_rejected ? set_aside(import, row, pl_buf_view(&key), why)
                         : pl_swaps_give_up(&import->swaps, pl_buf_view(&key), why);
    pl_buf_deinit(&key);
    return rc != 0 || is_rejected ? rc : pl_import_state_add(import->state, row, why);
}

int pl_import_swaps_flush(struct pl_import_swaps *import, int rc, struct pl_reason *why)
{
    struct pl_reason ignored;
    int ended;

    if (rc == 0)
        rc = pl_swaps_write(&import->swaps, why);
    ended = pl_swaps_end(&import->swaps, rc == 0 ? why : &ignored);
    return rc != 0 ? rc : ended;
}
