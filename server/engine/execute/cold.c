/* SPDX-License-Identifier: MIT */
#include "engine/execute/cold.h"

#include "engine/execute/ranked_index.h"
#include "engine/records/stream.h"
#include "engine/records/token.h"
#include "model/record.h"
#include "model/token_home.h"

enum { ITEMS_MAX = 32 }; /* behind a local index, that are loaded together */

enum { GO_ON = 0, END = 1, PAUSE = 2 };

/* One part of a rehearsal. */
struct walk {
    struct pl_snapshot *snapshot;
    const struct pl_operation *op;
    struct pl_rehearsal *rehearsal;
    uint32_t partition_count;
    struct pl_page_probe probe;
    struct pl_key end;      /* `probe` has views of it */
    size_t seek_prefix_len; /* as the real read gives it to the snapshot */
    uint64_t row_count_max;
    struct pl_arena arena;
    struct pl_store_range items[ITEMS_MAX]; /* that are cold, with keys in `arena` */
    size_t item_count;
};

static bool reads_stream(const struct pl_operation *op)
{
    return op->name == PL_OP_RECORDS && op->asked.records.from != PL_RECORDS_NEWEST;
}

/* A stream has the mark of its trimming under the sequence number 0. */
struct pl_bytes pl_cold_key(struct pl_operation *op, uint32_t partition_count)
{
    uint8_t key[PL_STREAM_KEY_BYTES];

    if (op->name == PL_OP_LOCATE_TOKEN)
        return pl_token_key(op->asked.token, op->plan.partition, &op->arena);
    if (pl_operation_has_token(op))
        return pl_token_key(op->asked.token, pl_token_partition(op, partition_count), &op->arena);
    if (pl_ranked_answers(op))
        return pl_ranked_cold_key(op, partition_count);
    if (!reads_stream(op))
        return op->plan.place.key;
    return pl_arena_copy(&op->arena,
                         pl_stream_key(key, op->asked.records.partition, op->asked.records.id, 0));
}

bool pl_rehearsal_is_needed(const struct pl_operation *op)
{
    return (op->name == PL_OP_QUERY && !pl_ranked_answers(op)) || op->name == PL_OP_SCAN ||
           (reads_stream(op) && op->asked.records.from != PL_RECORDS_OLDEST);
}

/* ---- counting what fills a page ---- */

static bool is_full(const struct walk *walk)
{
    return walk->rehearsal->row_count >= walk->row_count_max ||
           walk->rehearsal->size_bytes >= PL_READ_PAGE_BYTES_MAX;
}

static void update_probe(struct walk *walk)
{
    const struct pl_rehearsal *rehearsal = walk->rehearsal;

    walk->probe.rows_left = is_full(walk) ? 0 : (uint32_t)(walk->row_count_max - rehearsal->row_count);
    walk->probe.bytes_left = is_full(walk) ? 0 : (uint32_t)(PL_READ_PAGE_BYTES_MAX - rehearsal->size_bytes);
}

/* Of a bucket only the first item counts. A size that is too small only makes the rehearsal go further than the read. */
static uint32_t stored_item_bytes(struct walk *walk, struct pl_bytes key)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_bytes record;

    return pl_snapshot_get(walk->snapshot, key, &record) == 0 && pl_record_open(record, &cursor) == 0 &&
                   pl_record_next(&cursor, &entry)
               ? entry.item.size_bytes
               : 0;
}

static void load_items(struct walk *walk)
{
    if (walk->item_count > 0)
        pl_snapshot_load(walk->snapshot, walk->items, walk->item_count);
    for (size_t i = 0; i < walk->item_count; i++)
        walk->rehearsal->size_bytes += stored_item_bytes(walk, walk->items[i].key);
    walk->item_count = 0;
}

static int count_item_of(struct walk *walk, struct pl_item entry)
{
    struct pl_place place;
    int rc = pl_read_locate_item(walk->op->plan.table, walk->partition_count, entry, &walk->arena, &place);

    if (rc != 0)
        return rc;
    if (!pl_snapshot_is_cold(walk->snapshot, &(struct pl_store_range){ .key = place.key })) {
        walk->rehearsal->size_bytes += stored_item_bytes(walk, place.key);
        return GO_ON;
    }
    if (!walk->probe.starts_reads)
        return PL_EOVERLOAD;
    if (walk->item_count == ITEMS_MAX)
        load_items(walk);
    walk->items[walk->item_count++] = (struct pl_store_range){ .key = place.key };
    return GO_ON;
}

static int count_rows(struct walk *walk, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    if (walk->item_count == 0)
        pl_arena_reset(&walk->arena);
    while (rc == GO_ON && pl_record_next(&cursor, &entry)) {
        if (walk->op->plan.walk.fetches_item)
            rc = count_item_of(walk, entry.item);
        else
            walk->rehearsal->size_bytes += entry.item.size_bytes;
        walk->rehearsal->row_count += rc == GO_ON;
    }
    return rc;
}

/* A record may store images that its view does not show. */
static int count_stream_record(struct walk *walk, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_stream_record record;
    int rc = pl_stream_record_read(key, value, &record);

    if (rc != 0)
        return rc;
    walk->rehearsal->row_count++;
    if (record.view == PL_STREAM_NEW_IMAGE || record.view == PL_STREAM_NEW_AND_OLD_IMAGES)
        walk->rehearsal->size_bytes += record.new.size_bytes;
    if (record.view == PL_STREAM_OLD_IMAGE || record.view == PL_STREAM_NEW_AND_OLD_IMAGES)
        walk->rehearsal->size_bytes += record.old.size_bytes;
    return GO_ON;
}

/* ---- the records under one prefix ---- */

static void set_key(struct pl_key *out, struct pl_bytes key)
{
    memcpy(out->bytes, key.data, key.len);
    out->len = (uint16_t)key.len;
}

/* The sizes of cold items are not known yet. So it loads few of them at first, in case they are large. */
static int visit(struct walk *walk, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_rehearsal *rehearsal = walk->rehearsal;
    int rc;

    if (is_full(walk) || key.len > sizeof rehearsal->from.bytes)
        return END;
    rc = walk->op->name == PL_OP_RECORDS ? count_stream_record(walk, key, value) : count_rows(walk, value);
    if (rc != GO_ON)
        return rc;
    set_key(&rehearsal->from, key);
    rehearsal->has_passed_from = true;
    walk->probe.may_wait = false;
    update_probe(walk);
    if (is_full(walk) && !walk->op->asked.walk.looks_ahead)
        return END;
    return walk->item_count >= ITEMS_MAX || 2 * walk->item_count >= rehearsal->row_count + 4 ? PAUSE : GO_ON;
}

/* GO_ON: there are no more. */
static int walk_prefix(struct walk *walk)
{
    struct pl_snapshot *snapshot = walk->snapshot;
    struct pl_bytes from = pl_key_view(&walk->rehearsal->from), key, value;
    bool is_descending = walk->probe.is_descending;
    int rc = (is_descending ? pl_snapshot_seek_before_in
                            : pl_snapshot_seek_in)(snapshot, from, walk->seek_prefix_len, &key, &value);
    bool skips = rc == 0 && walk->rehearsal->has_passed_from && pl_bytes_equal(key, from);

    for (; rc == 0 && pl_page_probe_covers(&walk->probe, key); skips = false) {
        rc = skips ? GO_ON : visit(walk, key, value);
        pl_snapshot_release_step(snapshot);
        if (rc == GO_ON)
            rc = (is_descending ? pl_snapshot_prev : pl_snapshot_next)(snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? GO_ON : rc;
}

/* ---- the three kinds of walks, as read.c and node/router/records.c make them ---- */

/* A query downwards first looks at its upper bound, because a bucket there may have rows. */
static int begin_query_down(struct walk *walk, const struct pl_keyspace *space)
{
    const struct pl_operation *op = walk->op;
    struct pl_bytes bound = op->asked.walk.has_start_key ? op->plan.walk.start_tail : op->plan.walk.high;
    struct pl_key *from = &walk->rehearsal->from;
    struct pl_bytes key, value;
    uint16_t prefix_len;
    int rc;

    pl_key_seek(from, space, op->plan.pk, bound, &prefix_len);
    if (bound.len == 0) {
        memset(from->bytes + prefix_len, 0xff, sizeof from->bytes - prefix_len);
        from->len = sizeof from->bytes;
        return GO_ON;
    }
    rc = pl_snapshot_seek_in(walk->snapshot, pl_key_view(from), PL_KEY_PREFIX_BYTES, &key, &value);
    return rc == PL_ENOTFOUND ? GO_ON : rc;
}

static int walk_query(struct walk *walk)
{
    const struct pl_operation *op = walk->op;
    const struct pl_asked_walk *asked = &op->asked.walk;
    struct pl_keyspace space = pl_read_keyspace(op, walk->partition_count);
    struct pl_bytes end = asked->descending ? op->plan.walk.low : op->plan.walk.high;
    struct pl_rehearsal *rehearsal = walk->rehearsal;
    uint16_t prefix_len;
    int rc = GO_ON;

    pl_key_seek(&walk->end, &space, op->plan.pk, end, &prefix_len);
    walk->probe.prefix = pl_bytes(walk->end.bytes, prefix_len);
    walk->probe.end = pl_bytes(walk->end.bytes, end.len > 0 ? walk->end.len : 0);
    walk->probe.is_descending = asked->descending;
    walk->seek_prefix_len = PL_KEY_PREFIX_BYTES;
    if (!rehearsal->has_begun && asked->descending) {
        rc = begin_query_down(walk, &space);
    } else if (!rehearsal->has_begun) {
        pl_key_seek(&rehearsal->from, &space, op->plan.pk,
                    asked->has_start_key ? op->plan.walk.start_tail : op->plan.walk.low, &prefix_len);
        rehearsal->has_passed_from = asked->has_start_key;
        if (rehearsal->fronts != NULL &&
            pl_fronts_skip(rehearsal->fronts, walk->probe.prefix, &rehearsal->from))
            rehearsal->has_passed_from = false;
    }
    rehearsal->has_begun = rc == GO_ON;
    return rc != GO_ON ? rc : walk_prefix(walk);
}

static void begin_scan(struct walk *walk, const struct pl_keyspace *space, uint16_t partition, uint64_t hash)
{
    const struct pl_operation *op = walk->op;
    struct pl_rehearsal *rehearsal = walk->rehearsal;
    uint16_t prefix_len;

    rehearsal->has_begun = true;
    rehearsal->has_passed_from = op->asked.walk.has_start_key;
    if (op->asked.walk.has_start_key)
        pl_key_seek(&rehearsal->from, space, op->plan.walk.start_pk, op->plan.walk.start_tail, &prefix_len);
    else
        pl_key_partition_start(&rehearsal->from, space, partition, hash);
}

static int walk_scan(struct walk *walk)
{
    struct pl_keyspace space = pl_read_keyspace(walk->op, walk->partition_count);
    struct pl_span span = pl_read_span(walk->op, walk->partition_count);
    struct pl_rehearsal *rehearsal = walk->rehearsal;
    uint64_t first, last;
    int rc = GO_ON;

    pl_read_segment(&walk->op->asked.walk, &first, &last);
    if (!rehearsal->has_begun)
        begin_scan(walk, &space, span.first, first);
    walk->seek_prefix_len = PL_KEY_SPACE_BYTES;
    for (uint32_t p = pl_get_be16(rehearsal->from.bytes); rc == GO_ON && p <= span.last; p++) {
        if (p != pl_get_be16(rehearsal->from.bytes)) {
            pl_key_partition_start(&rehearsal->from, &space, (uint16_t)p, 0);
            rehearsal->has_passed_from = walk->probe.may_wait = false;
        }
        pl_key_partition_start(&walk->end, &space, (uint16_t)p, last + 1);
        walk->probe.prefix = pl_bytes(walk->end.bytes, PL_KEY_SPACE_BYTES);
        walk->probe.end = pl_bytes(walk->end.bytes, last < UINT64_MAX ? walk->end.len : 0);
        rc = walk_prefix(walk);
    }
    return rc;
}

static int walk_stream(struct walk *walk)
{
    uint16_t partition = walk->op->asked.records.partition;
    uint32_t id = walk->op->asked.records.id;
    bool is_last = walk->op->asked.records.from == PL_RECORDS_LAST;
    struct pl_rehearsal *rehearsal = walk->rehearsal;
    uint8_t key[PL_STREAM_KEY_BYTES];

    if (!rehearsal->has_begun)
        set_key(&rehearsal->from,
                pl_stream_key(key, partition, id, is_last ? UINT64_MAX : walk->op->asked.records.after + 1));
    rehearsal->has_begun = true;
    walk->probe.prefix = pl_bytes(pl_stream_key(walk->end.bytes, partition, id, 0).data, PL_KEY_SPACE_BYTES);
    walk->probe.is_descending = is_last;
    walk->seek_prefix_len = PL_KEY_KIND_BYTES;
    return walk_prefix(walk);
}

/* ---- the interface ---- */

static uint64_t row_count_max_of(const struct pl_operation *op)
{
    if (op->name == PL_OP_RECORDS && op->asked.records.from == PL_RECORDS_LAST)
        return 1;
    return op->asked.walk.limit > 0 ? op->asked.walk.limit : UINT32_MAX;
}

static bool go_on(struct pl_snapshot *snapshot, uint32_t partition_count, const struct pl_operation *op,
                  struct pl_rehearsal *rehearsal, bool starts_reads)
{
    struct walk walk = { .snapshot = snapshot,
                         .op = op,
                         .rehearsal = rehearsal,
                         .partition_count = partition_count,
                         .probe = { .starts_reads = starts_reads,
                                    .may_wait = rehearsal->has_started_reads,
                                    .started_leaves = rehearsal->started_leaves },
                         .row_count_max = row_count_max_of(op) };
    int rc;

    update_probe(&walk);
    pl_snapshot_set_probe(snapshot, &walk.probe);
    rc = op->name == PL_OP_QUERY  ? walk_query(&walk)
         : op->name == PL_OP_SCAN ? walk_scan(&walk)
                                  : walk_stream(&walk);
    pl_snapshot_set_probe(snapshot, NULL);
    load_items(&walk);
    pl_arena_deinit(&walk.arena);
    rehearsal->has_started_reads = starts_reads && rc == PL_EOVERLOAD;
    rehearsal->started_leaves = walk.probe.started_leaves;
    return rc == PL_EOVERLOAD || rc == PAUSE;
}

bool pl_rehearsal_begin(struct pl_snapshot *snapshot, uint32_t partition_count, const struct pl_operation *op,
                        struct pl_rehearsal *out)
{
    *out = (struct pl_rehearsal){ .size_bytes = op->asked.walk.page_bytes };
    return go_on(snapshot, partition_count, op, out, false);
}

bool pl_rehearsal_load(struct pl_snapshot *snapshot, uint32_t partition_count, const struct pl_operation *op,
                       struct pl_rehearsal *rehearsal)
{
    return go_on(snapshot, partition_count, op, rehearsal, true);
}

static size_t count_cold_reads(struct pl_snapshot *snapshot, struct pl_fronts *fronts,
                               uint32_t partition_count, struct pl_operation *op)
{
    struct pl_store_range range = { .key = pl_cold_key(op, partition_count) };
    struct pl_rehearsal rehearsal = { .size_bytes = op->asked.walk.page_bytes, .fronts = fronts };

    if (pl_rehearsal_is_needed(op) && go_on(snapshot, partition_count, op, &rehearsal, false))
        return PL_REHEARSAL_READS;
    return range.key.data != NULL && pl_snapshot_is_cold(snapshot, &range);
}

bool pl_cold_check(struct pl_cold_alert *alert, struct pl_snapshot *snapshot, struct pl_fronts *fronts,
                   uint32_t partition_count, struct pl_operation *op)
{
    size_t cold;

    if (!pl_cold_alert_is_due(alert))
        return false;
    cold = count_cold_reads(snapshot, fronts, partition_count, op);
    pl_cold_alert_note(alert, 1, cold);
    return cold > 0;
}
