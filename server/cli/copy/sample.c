/* SPDX-License-Identifier: MIT */
#include "cli/copy/sample.h"

#include "cli/copy/advice.h"
#include "cli/copy/compare.h"
#include "cli/copy/definition.h"
#include "cli/copy/follow.h"
#include "cli/copy/items.h"
#include "cli/copy/schema.h"
#include "cli/transfer/progress.h"

#include <xxhash.h>

void pl_copy_demand_comparison(struct pl_copy_table *table, const char *cause)
{
    if (!table->must_compare)
        pl_progress_note("%s: warning: %s. All items will be compared before the copy ends",
                         table->sides[PL_COPY_SOURCE].name, cause);
    table->must_compare = table->copy->has_unsaved_progress = true;
}

/* The comparison may be days away, so the user gets the choice to act now. */
static void suspect_restore(struct pl_copy_table *table, const char *cause)
{
    bool is_news = !table->must_compare;

    pl_copy_demand_comparison(table, cause);
    if (!is_news || !pl_copy_follows(table) || table->is_stream_disabled)
        return;
    pl_progress_note("%s: to make the target equal to the source now, stop this copy and add "
                     "--repair. " PL_COPY_REPAIR_WARNING,
                     table->sides[PL_COPY_SOURCE].name);
    pl_copy_advise_repair(table->copy, table, true);
}

/* ---- keeping the sample ----------------------------------------------------------------------------- */

static uint64_t hash_key(const struct pl_copy_row *row)
{
    return XXH3_64bits(row->canonical_key.data, row->canonical_key.len);
}

static uint64_t count_outages(const struct pl_copy *copy)
{
    uint64_t count = 0;

    for (int side = 0; side < PL_COPY_ENDPOINT_COUNT; side++)
        count += copy->endpoints[side].outage_count;
    return count;
}

bool pl_copy_sample_is_check_due(const struct pl_copy_table *table)
{
    return table->wants_check || table->checked_outage_count != count_outages(table->copy);
}

struct pl_copy_sampled *pl_copy_sample_claim(struct pl_copy_table *table, const struct pl_copy_row *row)
{
    struct pl_copy_sampled *slot = &table->sample[hash_key(row) % PL_COPY_SAMPLE_SLOTS];

    slot->key_hash = hash_key(row);
    slot->is_unexplained = false;
    pl_buf_clear(&slot->key);
    pl_buf_append_bytes(&slot->key, row->key);
    return slot->key.failed ? NULL : slot;
}

/* Each slot takes only the last row that fits it, because a digest means parsing the item. */
int pl_copy_sample_add(struct pl_copy_table *table, const struct pl_copy_row *rows, size_t count)
{
    bool is_frozen = pl_copy_sample_is_check_due(table), is_taken[PL_COPY_SAMPLE_SLOTS] = { false };

    while (count-- > 0) {
        const struct pl_copy_row *row = &rows[count];
        size_t index = hash_key(row) % PL_COPY_SAMPLE_SLOTS;
        struct pl_copy_sampled *slot = &table->sample[index];
        bool keeps_key = slot->key.len > 0 && (is_frozen || slot->is_unexplained);

        if (is_taken[index] || row->is_refused || (keeps_key && slot->key_hash != hash_key(row)))
            continue;
        is_taken[index] = true;
        if (pl_copy_sample_claim(table, row) == NULL)
            return PL_ENOMEM;
        slot->digest = pl_copy_digest_of(table, row->items[PL_COPY_SOURCE]);
    }
    return 0;
}

/* ---- checking it ------------------------------------------------------------------------------------ */

static int list_keys(const struct pl_copy_table *table, struct pl_copy_rows *rows, struct pl_reason *why)
{
    /* The target expires an item by its own clock. */
    int64_t soon_s = (pl_copy_expiry_now_ms(table->copy) + PL_COPY_CLOCK_SKEW_MS_MAX) / 1000;
    int rc = 0;

    for (size_t i = 0; i < PL_COPY_SAMPLE_SLOTS && rc == 0; i++) {
        const struct pl_copy_sampled *slot = &table->sample[i];
        struct pl_copy_row row = { 0 };

        if (slot->key.len == 0 || slot->is_unexplained ||
            (slot->digest.expiry_s > 0 && slot->digest.expiry_s <= soon_s))
            continue;
        rc = pl_copy_row_set_key(&row, table, pl_buf_view(&slot->key), &rows->arena, why);
        if (rc == 0)
            rc = pl_copy_rows_add(rows, &row);
    }
    return rc;
}

static bool is_in_doubt(const struct pl_copy_table *table, const struct pl_copy_row *row)
{
    for (size_t i = 0; i < table->in_doubt.count; i++)
        if (pl_bytes_equal(table->in_doubt.all[i].canonical_key, row->canonical_key))
            return true;
    return false;
}

/* A target with before_write may store another item than it was sent, so only the item's presence counts there. */
static bool is_in_target(const struct pl_copy_table *table, uint64_t target_hash, uint64_t hash)
{
    return pl_copy_definition_rewrites_items(table) ? (target_hash == 0) == (hash == 0) : target_hash == hash;
}

static void judge(struct pl_copy_table *table, const struct pl_copy_row *row)
{
    struct pl_copy_sampled *slot = &table->sample[hash_key(row) % PL_COPY_SAMPLE_SLOTS];
    uint64_t source = pl_copy_digest_of(table, row->items[PL_COPY_SOURCE]).hash;
    uint64_t target = pl_copy_digest_of(table, row->items[PL_COPY_TARGET]).hash;
    bool is_lost = !is_in_target(table, target, slot->digest.hash) && !is_in_target(table, target, source) &&
                   !is_in_doubt(table, row);
    bool can_be_explained = pl_copy_follows(table) && table->phase != PL_COPY_FINISHED;

    if (is_lost && table->phase != PL_COPY_FINISHED && !(can_be_explained && table->may_have_unsaved_writes))
        suspect_restore(table, "the target has lost copied changes, as after a restore");
    else if (can_be_explained)
        slot->is_unexplained = is_lost || source != slot->digest.hash;
    else
        table->has_changed_unseen |= is_lost || source != slot->digest.hash;
}

int pl_copy_sample_check(struct pl_copy_table *table, struct pl_reason *why)
{
    struct pl_copy_rows rows = { 0 };
    bool has_records = true;
    int rc;

    table->wants_check = false;
    table->checked_outage_count = count_outages(table->copy);
    rc = pl_copy_schema_describe_both(table, why);
    if (rc == 0 && table->phase != PL_COPY_FINISHED)
        rc = pl_copy_follow_find_last_records(table, &has_records, why);
    if (rc == 0)
        rc = list_keys(table, &rows, why);
    for (int side = 0; side < PL_COPY_SIDE_COUNT && rc == 0; side++)
        rc = pl_copy_items_look_up(table, side, rows.all, rows.count, why);
    if (rc == 0 && !has_records)
        suspect_restore(table,
                        "the stream has lost records that were copied, as after a restore of the source");
    for (size_t i = 0; i < rows.count && rc == 0; i++)
        judge(table, &rows.all[i]);
    table->may_have_unsaved_writes = false;
    table->checked_ms = pl_progress_now_ms();
    pl_copy_rows_deinit(&rows);
    return rc;
}

bool pl_copy_sample_has_unexplained(const struct pl_copy_table *table)
{
    for (size_t i = 0; i < PL_COPY_SAMPLE_SLOTS; i++)
        if (table->sample[i].is_unexplained)
            return true;
    return false;
}

void pl_copy_sample_give_up(struct pl_copy_table *table)
{
    if (pl_copy_sample_has_unexplained(table))
        suspect_restore(table,
                        "copied items have changed without a record, as after a restore of either side");
    for (size_t i = 0; i < PL_COPY_SAMPLE_SLOTS; i++) {
        if (table->sample[i].is_unexplained)
            pl_buf_clear(&table->sample[i].key);
        table->sample[i].is_unexplained = false;
    }
}
