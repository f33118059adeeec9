/* SPDX-License-Identifier: MIT */
#include "cli/copy/duplicates.h"

#include "cli/client/json_member.h"
#include "cli/copy/compare.h"
#include "cli/copy/items.h"
#include "cli/copy/rejections.h"
#include "cli/copy/report.h"
#include "cli/copy/schema.h"
#include "model/json/writer.h"

enum { CONFLICTS_MAX = 10 };

/* A swap has the source's item, which is empty for a delete, and as its note the JSON of the key. */
struct job {
    struct pl_copy_table *table;
    struct pl_copy_row *rows;
    size_t count;
    struct pl_arena arena; /* emptied for each transaction */
};

/* ---- the holder of a value -------------------------------------------------------------------------- */

static struct pl_json_writer begin_read(const struct job *job, enum pl_copy_side side)
{
    struct pl_json_writer w = { .out = &pl_copy_client_of(job->table, side)->request };

    pl_json_begin_object(&w, NULL);
    pl_json_put_text(&w, "TableName", job->table->sides[side].name);
    pl_json_put_bool(&w, "ConsistentRead", true);
    return w;
}

static int get_item(struct job *job, enum pl_copy_side side, struct pl_copy_row *row, struct pl_reason *why)
{
    struct pl_copy_client *client = pl_copy_client_of(job->table, side);
    struct pl_json_writer w = begin_read(job, side);
    int rc;

    pl_json_put_raw(&w, "Key", row->key);
    pl_json_end_object(&w);
    rc = pl_copy_client_call(client, "GetItem", why);
    if (rc != 0)
        return rc;
    row->items[side] = pl_arena_copy(&job->arena, pl_copy_client_member(client, "Item"));
    return row->items[side].data != NULL ? 0 : PL_ENOMEM;
}

static void put_conditions(struct pl_json_writer *w, struct pl_item key)
{
    struct pl_bytes name;
    struct pl_value value;

    pl_json_begin_object(w, "KeyConditions");
    while (pl_attribute_take(&key.bytes, &name, &value)) {
        pl_json_put_name(w, name);
        pl_json_begin_object(w, NULL);
        pl_json_put_text(w, "ComparisonOperator", "EQ");
        pl_json_begin_array(w, "AttributeValueList");
        pl_json_write_value(pl_json_begin_value(w, NULL), PL_JSON_TYPED, value);
        pl_json_end_array(w);
        pl_json_end_object(w);
    }
    pl_json_end_object(w);
}

/* Sets the keys of `out`. PL_EREJECTED: the index cannot be read, or no longer has the value. */
static int find_holder(struct job *job, struct pl_bytes duplicate, struct pl_copy_row *out,
                       struct pl_reason *why)
{
    struct pl_copy_client *client = pl_copy_client_of(job->table, PL_COPY_TARGET);
    struct pl_bytes entries, entry;
    struct pl_buf bytes = { 0 };
    struct pl_json_writer w;
    struct pl_item key;
    int rc = pl_json_read_item(pl_json_member_find(duplicate, "Key", &job->arena), PL_JSON_TYPED, &job->arena,
                               &bytes, &key, NULL) == 0
                 ? 0
                 : PL_EREJECTED;

    if (rc == 0) {
        w = begin_read(job, PL_COPY_TARGET);
        pl_json_put_raw(&w, "IndexName", pl_json_member_find(duplicate, "IndexName", &job->arena));
        put_conditions(&w, key);
        pl_json_end_object(&w);
        rc = pl_copy_client_call(client, "Query", why);
    }
    pl_buf_deinit(&bytes);
    if (rc != 0)
        return rc == PL_EDENIED ? PL_EREJECTED : rc;
    entries = pl_copy_client_member(client, "Items");
    return pl_json_element_take(&entries, &entry)
               ? pl_copy_row_set_key(out, job->table, entry, &job->arena, why)
               : PL_EREJECTED;
}

/* As in any repair, the target's item is saved before it is replaced. */
static int report_repair(struct pl_copy_table *table, const struct pl_copy_row *row, const char *difference,
                         struct pl_reason *why)
{
    int rc = pl_copy_report_difference(table, row, difference, why);

    if (rc == 0)
        rc = pl_copy_report_replaced(table, row, difference, why);
    return rc != 0 ? rc : pl_copy_report_sync(table, why);
}

/* Only a repair deletes an item without a record of its removal. */
static int add_holder(struct job *job, struct pl_copy_row *row, const char *refusal, struct pl_reason *why)
{
    struct pl_copy_table *table = job->table;
    bool repairs = table->copy->options.compares;
    const char *difference;
    int rc = get_item(job, PL_COPY_SOURCE, row, why);

    if (rc == 0)
        rc = get_item(job, PL_COPY_TARGET, row, why);
    if (rc == 0)
        rc = pl_copy_schema_describe(table, PL_COPY_SOURCE, why); /* see pl_copy_write() */
    if (rc != 0 || (difference = pl_copy_compare_row(table, row)) == NULL ||
        (row->items[PL_COPY_SOURCE].len == 0 && !repairs))
        return rc;
    rc = repairs ? report_repair(table, row, difference, why) : 0;
    return rc != 0 ? rc
                   : pl_swaps_add(&table->duplicates,
                                  &(struct pl_swap){ row->canonical_key, row->items[PL_COPY_SOURCE], row->key,
                                                     refusal },
                                  why);
}

static int name_holder(struct job *job, struct pl_bytes duplicate, const char *message,
                       struct pl_swap_refusal *refusal, struct pl_reason *why)
{
    struct pl_copy_row holder = { 0 };
    int rc = find_holder(job, duplicate, &holder, why);

    if (rc == 0 && !pl_swaps_have_seen(&job->table->duplicates, holder.canonical_key))
        rc = add_holder(job, &holder, message, why);
    if (rc == 0)
        pl_buf_append_bytes(&refusal->holder, holder.canonical_key);
    return rc != 0 ? rc : PL_EREJECTED;
}

/* ---- transactions ----------------------------------------------------------------------------------- */

static void write_transaction(const struct job *job, struct pl_swap *const *items, size_t count)
{
    struct pl_json_writer w = { .out = &pl_copy_client_of(job->table, PL_COPY_TARGET)->request };

    pl_json_begin_object(&w, NULL);
    pl_json_begin_array(&w, "TransactItems");
    for (size_t i = 0; i < count; i++) {
        bool deletes = items[i]->item.len == 0;

        pl_json_begin_object(&w, NULL);
        pl_json_begin_object(&w, deletes ? "Delete" : "Put");
        pl_json_put_text(&w, "TableName", job->table->sides[PL_COPY_TARGET].name);
        pl_json_put_raw(&w, deletes ? "Key" : "Item", deletes ? items[i]->note : items[i]->item);
        pl_json_end_object(&w);
        pl_json_end_object(&w);
    }
    pl_json_end_array(&w);
    pl_json_end_object(&w);
}

/* The reasons of a transaction that was cancelled: the first duplicate, and whether another try may succeed. */
static bool read_reasons(struct job *job, struct pl_bytes reasons, struct pl_bytes *duplicate)
{
    struct pl_bytes reason;
    bool is_transient = false;

    while (pl_json_element_take(&reasons, &reason)) {
        struct pl_bytes code = pl_json_member_find(reason, "Code", &job->arena);

        is_transient |= pl_bytes_equal(code, pl_str("\"TransactionConflict\"")) ||
                        pl_bytes_equal(code, pl_str("\"ThrottlingError\"")) ||
                        pl_bytes_equal(code, pl_str("\"ProvisionedThroughputExceeded\""));
        if (duplicate->len == 0)
            *duplicate = pl_json_member_find(reason, "Duplicate", &job->arena);
    }
    return is_transient;
}

/* PL_EREJECTED: it was refused or cancelled. */
static int transact(struct job *job, struct pl_swap *const *items, size_t count, struct pl_bytes *duplicate,
                    struct pl_reason *why)
{
    struct pl_copy_client *client = pl_copy_client_of(job->table, PL_COPY_TARGET);

    for (unsigned retry_count = 0;; retry_count++) {
        struct pl_bytes reasons;
        int rc;

        pl_arena_reset(&job->arena);
        *duplicate = pl_str("");
        write_transaction(job, items, count);
        rc = pl_copy_client_call(client, "TransactWriteItems", why);
        if (rc != PL_EDENIED)
            return rc;
        reasons = pl_arena_copy(&job->arena, pl_copy_client_member(client, "CancellationReasons"));
        if (!read_reasons(job, reasons, duplicate) || retry_count == CONFLICTS_MAX)
            return PL_EREJECTED;
        rc = pl_copy_client_back_off(client, retry_count, "it cancels a transaction");
        if (rc != 0)
            return rc;
    }
}

static int write_items(void *state, struct pl_swap *const *items, size_t count,
                       struct pl_swap_refusal *refusal, struct pl_reason *why)
{
    struct job *job = state;
    struct pl_copy_client *client = pl_copy_client_of(job->table, PL_COPY_TARGET);
    struct pl_bytes duplicate;
    int rc;

    client->is_in_doubt = false;
    rc = transact(job, items, count, &duplicate, why);
    for (size_t i = 0; i < count && client->is_in_doubt; i++)
        if (pl_copy_items_doubt(job->table, items[i]->note, NULL) != 0)
            return PL_ENOMEM;
    if (rc == PL_EREJECTED && duplicate.len > 0)
        return name_holder(job, duplicate, items[0]->refusal, refusal, why);
    return rc;
}

/* ---- rows ------------------------------------------------------------------------------------------- */

static int report_row(void *state, const struct pl_swap *swap, const char *reason, struct pl_reason *why)
{
    const struct job *job = state;
    struct pl_copy_row row = { swap->note, swap->key, .items[PL_COPY_SOURCE] = swap->item };

    if (reason != NULL)
        return pl_copy_report_rejected(job->table, &row, reason, why);
    pl_copy_rejections_remove(job->table, swap->key);
    for (size_t i = 0; i < job->count; i++)
        if (job->rows[i].is_refused && pl_bytes_equal(job->rows[i].canonical_key, swap->key))
            job->rows[i].is_refused = false;
    return 0;
}

/* The message follows the error code. A key is added only once, because a second row would be reported under the lock. */
int pl_copy_duplicates_reject(struct pl_copy_table *table, const struct pl_copy_row *row, const char *refusal,
                              struct pl_reason *why)
{
    const char *code = strstr(refusal, pl_error_code(PL_EREJECTED));
    const char *code_end = code == NULL ? NULL : strstr(code, ": ");
    bool is_set_aside = code_end != NULL && pl_swaps_is_duplicate(code_end + 2);
    int rc = 0;

    pthread_mutex_lock(&table->copy->lock);
    is_set_aside = is_set_aside && !pl_swaps_have_seen(&table->duplicates, row->canonical_key);
    if (is_set_aside)
        rc = pl_swaps_add(
            &table->duplicates,
            &(struct pl_swap){ row->canonical_key, row->items[PL_COPY_SOURCE], row->key, refusal }, why);
    pthread_mutex_unlock(&table->copy->lock);
    return is_set_aside ? rc : pl_copy_report_rejected(table, row, refusal, why);
}

int pl_copy_duplicates_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, int rc,
                             struct pl_reason *why)
{
    struct job job = { table, rows, count };
    struct pl_reason ignored;
    int ended;

    table->duplicates.write = write_items;
    table->duplicates.done = report_row;
    table->duplicates.state = &job;
    if (rc == 0)
        rc = pl_swaps_write(&table->duplicates, why);
    ended = pl_swaps_end(&table->duplicates, rc == 0 ? why : &ignored);
    table->duplicates.state = NULL;
    pl_arena_deinit(&job.arena);
    return rc != 0 ? rc : ended;
}
