/* SPDX-License-Identifier: MIT */
#include "cli/copy/compare.h"

#include "cli/copy/items.h"
#include "cli/copy/rejections.h"
#include "cli/copy/report.h"
#include "cli/copy/sample.h"
#include "cli/copy/scan.h"
#include "cli/copy/schema.h"
#include "cli/copy/write.h"
#include "cli/format/cancel.h"
#include "model/json/json.h"

#include <xxhash.h>

enum {
    EXPIRY_AGE_MAX_S = 5 * 365 * 24 * 3600, /* DynamoDB keeps an item whose time is older */
    CLOCK_ERROR_MS = 1000,
    RECHECK_PAUSE_MS = 500,
    LIVE_RECHECKS = 4,
    SUSPECTS_MAX = 20000,
};

/* ---- one item --------------------------------------------------------------------------------------- */

/* 0: it has none. */
static int64_t expiry_of(const struct pl_copy_table *table, int side, struct pl_item item)
{
    struct pl_number number;
    struct pl_value value;
    int64_t at_s;

    if (!pl_item_find(item, pl_str(table->sides[side].ttl_attribute), &value) || value.type != PL_TYPE_N)
        return 0;
    pl_value_number(value, &number);
    return pl_number_floor_int64(&number, &at_s) ? at_s : 0;
}

static bool is_expired(const struct pl_copy_table *table, int side, struct pl_item item)
{
    int64_t now_s = (pl_copy_expiry_now_ms(table->copy) + CLOCK_ERROR_MS) / 1000,
            at_s = expiry_of(table, side, item);

    return at_s <= now_s && at_s >= now_s - EXPIRY_AGE_MAX_S;
}

struct pl_copy_digest pl_copy_digest_of(const struct pl_copy_table *table, struct pl_bytes json)
{
    struct pl_copy_digest digest = { 0 };
    struct pl_arena scratch = { 0 };
    struct pl_buf buffer = { 0 };
    struct pl_item item = { .bytes = json };

    if (json.len == 0)
        return digest;
    if (pl_json_read_item(json, PL_JSON_TYPED, &scratch, &buffer, &item, NULL) == 0)
        digest.expiry_s = expiry_of(table, PL_COPY_SOURCE, item);
    digest.hash = XXH3_64bits(item.bytes.data, item.bytes.len) | 1;
    pl_buf_deinit(&buffer);
    pl_arena_deinit(&scratch);
    return digest;
}

struct comparison {
    const char *difference; /* NULL: none */
    uint64_t hashes[PL_COPY_SIDE_COUNT];
};

/* An item that cannot be encoded is compared as text. */
static struct comparison compare(const struct pl_copy_table *table, const struct pl_copy_row *row)
{
    struct pl_buf buffers[PL_COPY_SIDE_COUNT] = { 0 };
    struct pl_bytes forms[PL_COPY_SIDE_COUNT];
    bool exists[PL_COPY_SIDE_COUNT];
    struct pl_arena scratch = { 0 };
    struct comparison result = { 0 };

    if (pl_bytes_equal(row->items[PL_COPY_SOURCE], row->items[PL_COPY_TARGET]))
        return result;
    for (int side = 0; side < PL_COPY_SIDE_COUNT; side++) {
        struct pl_item item;

        forms[side] = row->items[side];
        exists[side] = forms[side].len > 0;
        if (exists[side] &&
            pl_json_read_item(forms[side], PL_JSON_TYPED, &scratch, &buffers[side], &item, NULL) == 0) {
            forms[side] = item.bytes;
            exists[side] = !is_expired(table, side, item);
        }
        result.hashes[side] = XXH3_64bits(forms[side].data, forms[side].len);
    }
    if ((exists[PL_COPY_SOURCE] || exists[PL_COPY_TARGET]) &&
        !pl_bytes_equal(forms[PL_COPY_SOURCE], forms[PL_COPY_TARGET]))
        result.difference = !exists[PL_COPY_TARGET]   ? "missing"
                            : !exists[PL_COPY_SOURCE] ? "extra"
                                                      : "changed";
    pl_buf_deinit(&buffers[PL_COPY_SOURCE]);
    pl_buf_deinit(&buffers[PL_COPY_TARGET]);
    pl_arena_deinit(&scratch);
    return result;
}

const char *pl_copy_compare_row(const struct pl_copy_table *table, const struct pl_copy_row *row)
{
    return compare(table, row).difference;
}

/* ---- the first look --------------------------------------------------------------------------------- */

static int suspect(struct pl_copy_table *table, const struct pl_copy_row *row,
                   const uint64_t hashes[PL_COPY_SIDE_COUNT])
{
    struct pl_copy_row kept = { .key = pl_arena_copy(&table->suspects.arena, row->key),
                                .canonical_key = pl_arena_copy(&table->suspects.arena, row->canonical_key),
                                .hashes = { hashes[0], hashes[1] } };

    return kept.key.data == NULL || kept.canonical_key.data == NULL
               ? PL_ENOMEM
               : pl_copy_rows_add(&table->suspects, &kept);
}

/* The rows come from a scan, so they have the items of one side. */
static int find_suspects(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                         struct pl_reason *why)
{
    bool is_of_target = rows[0].items[PL_COPY_SOURCE].len == 0;
    int rc = pl_copy_items_look_up(table, is_of_target ? PL_COPY_SOURCE : PL_COPY_TARGET, rows, count, why);
    size_t equal_count = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct comparison result;

        if (is_of_target && rows[i].items[PL_COPY_SOURCE].len > 0)
            continue; /* the scan of the source has compared it */
        result = compare(table, &rows[i]);
        if (result.difference != NULL)
            rc = suspect(table, &rows[i], result.hashes);
        else
            rows[equal_count++] = rows[i];
    }
    return rc == 0 && table->copy->options.writes ? pl_copy_sample_add(table, rows, equal_count) : rc;
}

static int look_at_scanned(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                           struct pl_reason *why)
{
    return pl_copy_items_slice(table, rows, count, find_suspects, why);
}

/* ---- later looks ------------------------------------------------------------------------------------ */

static int read_both(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                     struct pl_reason *why)
{
    int rc = pl_copy_items_look_up(table, PL_COPY_SOURCE, rows, count, why);

    return rc != 0 ? rc : pl_copy_items_look_up(table, PL_COPY_TARGET, rows, count, why);
}

static int keep_different(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                          struct pl_reason *why)
{
    int rc = read_both(table, rows, count, why);

    for (size_t i = 0; i < count && rc == 0; i++)
        if (compare(table, &rows[i]).difference != NULL)
            rc = suspect(table, &rows[i], rows[i].hashes);
    return rc;
}

static int report_different(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                            struct pl_reason *why)
{
    int rc = read_both(table, rows, count, why);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct comparison result = compare(table, &rows[i]);

        if (result.difference == NULL)
            continue;
        if (result.hashes[0] != rows[i].hashes[0] && result.hashes[1] != rows[i].hashes[1])
            table->unsettled_count++;
        else
            rc = pl_copy_report_difference(table, &rows[i], result.difference, why);
    }
    return rc;
}

static int replace(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, bool prints,
                   struct pl_reason *why)
{
    size_t different_count = 0;
    int rc = read_both(table, rows, count, why);

    for (size_t i = 0; i < count && rc == 0; i++) {
        const char *difference = compare(table, &rows[i]).difference;

        if (difference == NULL) {
            pl_copy_rejections_remove(table, rows[i].canonical_key);
            rc = pl_copy_sample_add(table, &rows[i], 1);
            continue;
        }
        rows[i].lacks_removal = false; /* a repair deletes all that the source lacks */
        if (prints)
            rc = pl_copy_report_difference(table, &rows[i], difference, why);
        if (rc == 0 && rows[i].items[PL_COPY_TARGET].len > 0)
            rc = pl_copy_report_replaced(table, &rows[i], difference, why);
        rows[different_count++] = rows[i];
    }
    if (rc == 0)
        rc = pl_copy_report_sync(table, why);
    return rc != 0 ? rc : pl_copy_write(table, rows, different_count, why);
}

static int repair(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count, struct pl_reason *why)
{
    return replace(table, rows, count, true, why);
}

int pl_copy_compare_refresh(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                            struct pl_reason *why)
{
    return replace(table, rows, count, false, why);
}

static int consume_suspects(struct pl_copy_table *table, pl_copy_rows_fn consume, struct pl_reason *why)
{
    struct pl_copy_rows suspects = table->suspects;
    int rc;

    table->suspects = (struct pl_copy_rows){ 0 };
    rc = pl_copy_items_slice(table, suspects.all, suspects.count, consume, why);
    pl_copy_rows_deinit(&suspects);
    return rc;
}

/* If the source has a stream, another command may be following it, and gets time to catch up. */
static int report_suspects(struct pl_copy_table *table, struct pl_reason *why)
{
    uint64_t last = pl_copy_schema_has_stream(table) ? LIVE_RECHECKS : 1;
    int rc = 0;

    for (uint64_t i = 1; i <= last && table->suspects.count > 0 && rc == 0; i++) {
        pl_cancel_sleep(i * RECHECK_PAUSE_MS);
        rc = consume_suspects(table, i < last ? keep_different : report_different, why);
    }
    return rc;
}

/* A report pauses before it reads suspects again, so it gathers many. A repair must be complete when its position is saved. */
int pl_copy_compare_pages(struct pl_copy_table *table, enum pl_copy_side side, bool repairs,
                          struct pl_reason *why)
{
    int rc = pl_copy_scan_pages(table, side, look_at_scanned, why);

    if (rc == 0 && repairs)
        return consume_suspects(table, repair, why);
    if (rc == 0 && (pl_copy_scan_is_complete(table) || table->suspects.count >= SUSPECTS_MAX))
        return report_suspects(table, why);
    return rc;
}

int pl_copy_compare_all(struct pl_copy_table *table, struct pl_reason *why)
{
    uint64_t known_count = table->different_count;
    int rc = 0;

    for (int side = 0; side < PL_COPY_SIDE_COUNT && rc == 0 && table->different_count == known_count;
         side++) {
        while (rc == 0 && !pl_copy_scan_is_complete(table))
            rc = pl_copy_compare_pages(table, side, false, why);
        pl_copy_scan_rewind(table);
    }
    return rc;
}
