/* SPDX-License-Identifier: MIT */
#include "engine/execute/read.h"

#include "engine/execute/admission.h"
#include "engine/execute/filter_check.h"
#include "engine/execute/lookup.h"
#include "engine/execute/prepare.h"
#include "engine/execute/ranked_index.h"
#include "engine/execute/read_set.h"
#include "engine/execute/scan_version.h"
#include "engine/records/front.h"
#include "engine/records/place.h"
#include "model/expr/cost.h"
#include "model/filter_check.h"
#include "model/record.h"

#include <stdlib.h>

void pl_read_context_deinit(struct pl_read_context *context)
{
    pl_arena_deinit(&context->scratch);
    pl_buf_deinit(&context->row_bytes);
}

/* ---- one item --------------------------------------------------------------------------------------- */

static int get_overlaid(struct pl_read_context *context, struct pl_bytes key, struct pl_bytes *record)
{
    struct pl_read_overlay *overlay = context->overlay;
    enum pl_inflight_found found = pl_inflight_get(overlay->inflight, key, record);
    int rc = found == PL_INFLIGHT_TOMBSTONE ? PL_ENOTFOUND : 0;

    if (found == PL_INFLIGHT_UNKNOWN)
        rc = pl_snapshot_get(context->snapshot, key, record);
    else
        overlay->has_met_write = true;
    return rc != 0 || pl_run_budget_spend(overlay->budget, record->len) ? rc : PL_EOVERLOAD;
}

static inline int get_record(struct pl_read_context *context, struct pl_bytes key, struct pl_bytes *record)
{
    return context->overlay == NULL ? pl_snapshot_get(context->snapshot, key, record)
                                    : get_overlaid(context, key, record);
}

/* PL_ENOTFOUND when there is no such item. `read_set` may be NULL. */
static int look_up(struct pl_read_context *context, const struct pl_place *place,
                   struct pl_read_set *read_set, struct pl_item *out)
{
    struct pl_bytes record;
    int rc = get_record(context, place->key, &record);

    if (rc == 0 && !pl_record_find(record, place->full, out))
        rc = PL_ENOTFOUND;
    if (read_set != NULL && (rc == 0 || rc == PL_ENOTFOUND))
        pl_read_set_add_item(read_set, place, rc == 0 ? out : NULL);
    return rc;
}

static inline int answer_get(struct pl_operation *op, const struct pl_item *item)
{
    int rc = 0;

    op->reply.capacity.table_halves =
        pl_capacity_read(item != NULL ? item->size_bytes : 0, op->asked.consistent);
    if (item == NULL)
        return 0;
    if (op->plan.projection != NULL)
        rc = pl_projection_apply(op->plan.projection, *item, &op->arena, &op->reply_bytes, &op->reply.item);
    else
        op->reply.item = *item;
    op->reply.has_item = rc == 0;
    return rc;
}

static int read_one(struct pl_read_context *context, struct pl_operation *op)
{
    struct pl_item item, *found;
    int rc;

    if (pl_filter_check_question(op).len > 0)
        return pl_filter_check_answer(context->snapshot, op);
    rc = look_up(context, &op->plan.place, op->plan.read_set, &item);
    found = rc == 0 ? &item : NULL;
    if (rc == 0 || rc == PL_ENOTFOUND)
        rc = pl_operation_is_lookup(op) ? pl_lookup_conclude(context, op, found) : 0;
    return rc == 0 ? answer_get(op, found) : rc < 0 ? rc : 0;
}

int pl_read_fetched(struct pl_operation *get, struct pl_item item)
{
    const struct pl_item *found = item.bytes.data != NULL ? &item : NULL;

    if (get->plan.read_set != NULL)
        pl_read_set_add_item(get->plan.read_set, &get->plan.place, found);
    return get->reply.rc = answer_get(get, found);
}

/* ---- one row of a walk ------------------------------------------------------------------------------ */

/* A walk in progress. */
struct walk {
    struct pl_read_context *context;
    struct pl_operation *op;
    const struct pl_asked_walk *asked; /* the operation's */
    const struct pl_plan_walk *plan;
    struct pl_keyspace space;
    uint64_t size_bytes; /* evaluated so far, before the filter */
    uint64_t page_bytes; /* the same, plus the items that were fetched: this is what a page's limit counts */
    uint64_t fetched_halves;
    uint64_t filter_cost;          /* since the last look at the clock */
    uint64_t deadline_ns;          /* 0: there was no such look */
    bool full;                     /* the page is */
    bool checks_filter;            /* see check_filter() */
    struct pl_checked_entry entry; /* that is being visited */
    struct pl_buf questions;       /* for the sender: see model/filter_check.h */
};

enum { GO_ON = 0, STOP = 1 };
enum { QUESTIONS_BYTES_MAX = 2 << 20 }; /* they end a page too */

int pl_read_locate_item(const struct pl_table *table, uint32_t partition_count, struct pl_item entry,
                        struct pl_arena *arena, struct pl_place *out)
{
    struct pl_keyspace space = { PL_KIND_ITEM, table->id, partition_count };
    struct pl_buf pk = { 0 }, tail = { 0 };
    int rc = PL_ECORRUPT;

    if (pl_key_schema_encode(&table->keys, entry, &pk, &tail, NULL) == PL_KEY_WHOLE)
        rc = pl_buf_status(&pk) != 0 || pl_buf_status(&tail) != 0
                 ? PL_ENOMEM
                 : pl_place_make(out, &space, pl_buf_view(&pk), pl_buf_view(&tail), arena);
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/*
 * Fetch the item for a local index that does not hold all requested attributes. PL_ENOTFOUND: it was deleted
 * after the walk found its entry, because a snapshot reads the newest values.
 */
static int fetch_item(struct walk *walk, struct pl_item entry, struct pl_item *out)
{
    struct pl_operation *op = walk->op;
    struct pl_place place;
    int rc = pl_read_locate_item(op->plan.table, walk->space.partition_count, entry, &walk->context->scratch,
                                 &place);

    return rc != 0 ? rc : look_up(walk->context, &place, op->plan.read_set, out);
}

static void add_key_attributes(struct pl_builder *b, const struct pl_key_attribute *attributes,
                               uint32_t count, const struct pl_key_schema *but, struct pl_item item)
{
    for (uint32_t i = 0; i < count; i++) {
        struct pl_value value;

        if ((but != NULL && pl_key_schema_has(but, attributes[i].name)) ||
            !pl_item_find(item, attributes[i].name, &value))
            continue;
        pl_builder_name(b, attributes[i].name);
        pl_builder_value(b, value);
    }
}

/* As look_up(), but PL_EMOVED for an item of another group. The partition may move during the read. */
static int look_up_own(struct pl_read_context *context, const struct pl_place *place, struct pl_item *out)
{
    uint16_t partition = pl_get_be16(place->key.data);
    int owns = pl_filter_check_owns(context->snapshot, partition);
    int rc = owns == 1 ? look_up(context, place, NULL, out) : 0;

    if (rc == PL_ENOTFOUND)
        owns = pl_filter_check_owns(context->snapshot, partition);
    return owns == 1 ? rc : owns == 0 ? PL_EMOVED : owns;
}

static int check_filter(struct walk *walk, struct pl_item entry)
{
    struct pl_operation *op = walk->op;
    struct pl_read_row row = { .entry = entry };
    struct pl_bytes newest;
    struct pl_place place;
    int rc;

    if (pl_filter_check_find_unseen(op, entry, NULL) == NULL)
        return 0;
    walk->entry.item = entry;
    rc = pl_read_locate_item(op->plan.table, walk->space.partition_count, entry, &walk->context->scratch,
                             &place);
    if (rc == 0)
        rc = op->plan.index->global ? look_up_own(walk->context, &place, &row.item)
                                    : look_up(walk->context, &place, NULL, &row.item);
    if (rc == 0 && pl_filter_check_find_unseen(op, entry, &row.item) == NULL)
        return 0;
    if (rc == 0 && op->plan.index->global)
        rc = pl_filter_check_queue(walk->context, &walk->entry, &place);
    if (rc == PL_EMOVED)
        return pl_filter_check_ask(walk->context, op, &walk->entry, &place, &walk->questions);
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    /* The item may be newer than the walk, and then so is its entry. */
    rc = get_record(walk->context, walk->entry.place.key, &newest);
    if (rc != 0 || !pl_bytes_equal(newest, walk->entry.record))
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_read_check_filter(op, row);
}

/* Where the next page starts: the keys of the last item evaluated, the index's and the table's. */
static int remember_last(struct walk *walk, struct pl_item item)
{
    struct pl_operation *op = walk->op;
    const struct pl_key_schema *table = &op->plan.table->keys;
    struct pl_builder b;

    pl_buf_clear(&op->reply_bytes);
    pl_builder_init(&b, &op->reply_bytes, &op->arena);
    pl_builder_begin_item(&b);
    add_key_attributes(&b, table->partition, table->partition_count, NULL, item);
    add_key_attributes(&b, table->sort, table->sort_count, NULL, item);
    if (op->plan.index != NULL) {
        add_key_attributes(&b, op->plan.index->keys.partition, op->plan.index->keys.partition_count, table,
                           item);
        add_key_attributes(&b, op->plan.index->keys.sort, op->plan.index->keys.sort_count, table, item);
    }
    pl_builder_end(&b);
    op->reply.has_last_key = !walk->asked->looks_ahead;
    return pl_builder_finish_item(&b, &op->reply.last_key, pl_operation_why(op));
}

static inline int give_row(struct walk *walk, struct pl_item item)
{
    struct pl_operation *op = walk->op;
    struct pl_read_context *context = walk->context;
    int rc;

    if (walk->asked->claims != PL_CLAIMS_UNUSED &&
        (rc = pl_lookup_is_shared(context, op->plan.index, item)) != 1)
        return rc;
    op->reply.count++;
    if (walk->asked->select == PL_SELECT_COUNT || op->row == NULL)
        return 0;
    if (op->plan.projection != NULL) {
        pl_buf_clear(&context->row_bytes);
        rc = pl_projection_apply(op->plan.projection, item, &context->scratch, &context->row_bytes, &item);
        if (rc != 0)
            return rc;
    }
    return op->row(op, item);
}

/* A query of a table without sort keys has found all that there can be. */
static bool may_go_on(const struct pl_operation *op)
{
    return op->name != PL_OP_QUERY || op->plan.index != NULL || op->plan.table->keys.sort_count > 0;
}

/* The other clients of this thread wait while a page is read. See model/expr/cost.h. */
static bool has_filtered_too_long(struct walk *walk, struct pl_item item)
{
    uint64_t now_ns;

    walk->filter_cost += pl_condition_cost(walk->op->plan.filter, item.bytes.len);
    if (walk->filter_cost < PL_FILTER_COST_MAX)
        return false;
    walk->filter_cost = 0;
    now_ns = pl_clock_monotonic_ns(&walk->context->clock);
    if (walk->deadline_ns == 0)
        walk->deadline_ns = now_ns + PL_FILTER_TIME_MS_MAX * UINT64_C(1000000);
    return now_ns >= walk->deadline_ns;
}

/* One item that the walk came to: GO_ON, STOP, or a failure. */
static int visit(struct walk *walk, struct pl_item entry)
{
    struct pl_operation *op = walk->op;
    struct pl_item item = entry;
    int rc;

    pl_arena_reset(&walk->context->scratch);
    if (walk->plan->fetches_item) {
        rc = fetch_item(walk, entry, &item);
        if (rc != 0)
            return rc == PL_ENOTFOUND ? GO_ON : rc;
        walk->fetched_halves += pl_capacity_read(item.size_bytes, op->asked.consistent);
    }
    op->reply.scanned++;
    if (walk->checks_filter && (rc = check_filter(walk, entry)) != 0)
        return rc;
    walk->size_bytes += entry.size_bytes;
    walk->page_bytes += walk->plan->fetches_item ? item.size_bytes : entry.size_bytes;
    if (op->plan.filter == NULL ||
        pl_condition_test(op->plan.filter, walk->asked->filters_entries ? &entry : &item)) {
        rc = give_row(walk, item);
        if (rc != 0)
            return rc;
    }
    if ((walk->asked->limit > 0 && op->reply.scanned >= walk->asked->limit) ||
        walk->page_bytes >= PL_READ_PAGE_BYTES_MAX ||
        (op->plan.filter != NULL &&
         (walk->questions.len >= QUESTIONS_BYTES_MAX || has_filtered_too_long(walk, item)))) {
        walk->full = true;
        rc = may_go_on(op) ? remember_last(walk, entry) : STOP;
        return rc != 0 || walk->asked->looks_ahead ? rc : STOP;
    }
    return GO_ON;
}

int pl_read_offer(struct pl_read_context *context, struct pl_operation *op, struct pl_read_row row)
{
    struct walk walk = { .context = context, .op = op, .asked = &op->asked.walk, .plan = &op->plan.walk };
    int rc = 0;

    pl_arena_reset(&context->scratch);
    op->reply.scanned++;
    if (op->plan.filter == NULL || pl_condition_test(op->plan.filter, &row.item))
        rc = give_row(&walk, row.item);
    if (rc != 0 || op->reply.scanned != walk.asked->limit)
        return rc;
    rc = may_go_on(op) ? remember_last(&walk, row.entry) : 0;
    return rc != 0 ? rc : STOP;
}

/* ---- queries ---------------------------------------------------------------------------------------- */

/* Is `tail` in the range, past the page's start? STOP once the walk is beyond its end. */
static int judge_tail(const struct walk *walk, struct pl_bytes tail, bool *wanted)
{
    bool starts = walk->asked->has_start_key, descending = walk->asked->descending;
    bool below = walk->plan->low.len > 0 && pl_bytes_compare(tail, walk->plan->low) < 0;
    bool above = walk->plan->high.len > 0 && pl_bytes_compare(tail, walk->plan->high) >= 0;
    int from_start = starts ? pl_bytes_compare(tail, walk->plan->start_tail) : 0;

    *wanted = !below && !above && (!starts || (descending ? from_start < 0 : from_start > 0));
    return (descending ? below : above) ? STOP : GO_ON;
}

static int visit_tail(struct walk *walk, struct pl_bytes tail, struct pl_item item)
{
    bool wanted;
    int rc = judge_tail(walk, tail, &wanted);

    if (rc != GO_ON || !wanted)
        return rc;
    if (!walk->full)
        return visit(walk, item);
    walk->op->reply.has_last_key = true; /* the look ahead has found another row */
    return STOP;
}

/* A bucket holds few items. To go backwards, it is walked from its start for each of them. */
static int visit_bucket(struct walk *walk, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry, *entries;
    uint32_t count = 0, i;
    int rc;

    rc = pl_record_open(record, &cursor);
    if (rc != 0)
        return rc;
    while (pl_record_next(&cursor, &entry))
        count++;
    entries = malloc((count + 1) * sizeof *entries);
    if (entries == NULL)
        return PL_ENOMEM;
    pl_record_open(record, &cursor);
    for (i = 0; i < count; i++)
        pl_record_next(&cursor, &entries[i]);

    for (i = 0; i < count && rc == GO_ON; i++) {
        const struct pl_record_entry *at = &entries[walk->asked->descending ? count - 1 - i : i];

        walk->entry.place.full = at->full_key;
        /* The same bucket may hold another partition key with the same digest. */
        if (pl_bytes_has_prefix(at->full_key, walk->op->plan.pk))
            rc = visit_tail(
                walk,
                pl_bytes(at->full_key.data + walk->op->plan.pk.len, at->full_key.len - walk->op->plan.pk.len),
                at->item);
    }
    free(entries);
    return rc;
}

static inline int visit_record(struct walk *walk, struct pl_bytes key, struct pl_bytes record,
                               uint16_t prefix_len)
{
    struct pl_item item;

    walk->entry.place.key = key;
    walk->entry.record = record;
    if (!pl_record_read_single(record, &item))
        return visit_bucket(walk, record);
    return visit_tail(walk, pl_bytes(key.data + prefix_len, key.len - prefix_len), item);
}

/*
 * Going down, the walk starts at the last key before the upper bound. When there is a record at the bound's
 * own key, it starts there: the bucket of a shortened key may hold tails on both sides of the bound.
 */
static int seek_down(struct walk *walk, struct pl_bytes *key, struct pl_bytes *record, uint16_t *prefix_len)
{
    struct pl_operation *op = walk->op;
    struct pl_snapshot *snapshot = walk->context->snapshot;
    struct pl_bytes bound = walk->asked->has_start_key ? walk->plan->start_tail : walk->plan->high;
    struct pl_key at;
    struct pl_buf after = { 0 };
    int rc;

    pl_key_seek(&at, &walk->space, op->plan.pk, bound, prefix_len);
    if (bound.len > 0) {
        rc = pl_snapshot_seek_in(snapshot, pl_key_view(&at), PL_KEY_PREFIX_BYTES, key, record);
        if ((rc == 0 && pl_bytes_equal(*key, pl_key_view(&at))) || (rc != 0 && rc != PL_ENOTFOUND))
            return rc;
        return pl_snapshot_seek_before_in(snapshot, pl_key_view(&at), PL_KEY_PREFIX_BYTES, key, record);
    }
    if (!pl_key_successor(pl_bytes(at.bytes, *prefix_len), &after))
        return PL_ENOMEM; /* a partition number below FFFF always has a successor */
    rc = pl_buf_status(&after);
    if (rc == 0)
        rc = pl_snapshot_seek_before_in(snapshot, pl_buf_view(&after), PL_KEY_PREFIX_BYTES, key, record);
    pl_buf_deinit(&after);
    return rc;
}

static void find_start_up(const struct walk *walk, struct pl_key *out, uint16_t *prefix_len)
{
    pl_key_seek(out, &walk->space, walk->op->plan.pk,
                walk->asked->has_start_key ? walk->plan->start_tail : walk->plan->low, prefix_len);
}

static int seek_up(struct walk *walk, struct pl_bytes *key, struct pl_bytes *record, uint16_t *prefix_len)
{
    struct pl_key at;

    find_start_up(walk, &at, prefix_len);
    return pl_snapshot_seek_in(walk->context->snapshot, pl_key_view(&at), PL_KEY_PREFIX_BYTES, key, record);
}

/* ---- queries that see the writes in flight ---------------------------------------------------------- */

enum { WORK_OF_KEY = 64 }; /* in flight, for each query */

struct record {
    struct pl_bytes key, value;
};

/* The records under one prefix: those of the snapshot's walk, merged with those in flight. */
struct merge {
    struct pl_read_context *context;
    struct pl_bytes prefix;
    bool descending;
    int stored_rc; /* of the snapshot's last step */
    struct record stored;
    const struct record *low, *high; /* those in flight that are still to come, without `high` itself */
    bool is_sorted;                  /* `low` and `high` are set only when the walk may have reached one */
    struct pl_front *front;          /* of a walk upwards; may be NULL */
    bool seeks_first;                /* the next record at or after the front's `from` is its `first` */
};

static void collect(void *state, struct pl_bytes key, struct pl_bytes value)
{
    struct merge *merge = state;

    if (pl_bytes_has_prefix(key, merge->prefix))
        pl_buf_append(&merge->context->overlay->records, &(struct record){ key, value },
                      sizeof(struct record));
}

static int compare_records(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct record *)a)->key, ((const struct record *)b)->key);
}

static int sort_inflight(struct merge *merge)
{
    struct pl_read_overlay *overlay = merge->context->overlay;
    size_t count;

    if (!pl_run_budget_spend(overlay->budget, pl_inflight_count(overlay->inflight) * WORK_OF_KEY))
        return PL_EOVERLOAD;
    merge->is_sorted = true;
    pl_buf_clear(&overlay->records);
    pl_inflight_each(overlay->inflight, collect, merge);
    count = overlay->records.len / sizeof(struct record);
    if (pl_buf_status(&overlay->records) != 0)
        return pl_buf_status(&overlay->records);
    if (count > 0) {
        qsort(overlay->records.data, count, sizeof(struct record), compare_records);
        merge->low = (const void *)overlay->records.data;
        merge->high = merge->low + count;
    }
    if (merge->front != NULL)
        pl_front_set_lowest_put(merge->front, count > 0 ? &merge->low->key : NULL);
    return 0;
}

static bool has_stored(const struct merge *merge)
{
    return merge->stored_rc == 0 && pl_bytes_has_prefix(merge->stored.key, merge->prefix);
}

static void step_stored(struct merge *merge)
{
    struct pl_snapshot *snapshot = merge->context->snapshot;
    struct record *stored = &merge->stored;

    merge->stored_rc = merge->descending ? pl_snapshot_prev(snapshot, &stored->key, &stored->value)
                                         : pl_snapshot_next(snapshot, &stored->key, &stored->value);
}

static bool has_failed(const struct merge *merge)
{
    return merge->stored_rc != 0 && merge->stored_rc != PL_ENOTFOUND;
}

static bool must_sort(const struct merge *merge)
{
    return !merge->is_sorted && !has_failed(merge) &&
           (merge->front == NULL ||
            pl_front_may_have_put(merge->front, has_stored(merge) ? &merge->stored.key : NULL));
}

/* The next record, which is `&merge->stored` or one in flight. NULL at the end, and after a failure in `stored_rc`. */
static const struct record *peek(struct merge *merge)
{
    struct pl_read_overlay *overlay = merge->context->overlay;
    const struct record *next;
    struct pl_bytes unused;
    int rc;

    for (; has_stored(merge) &&
           pl_inflight_get(overlay->inflight, merge->stored.key, &unused) != PL_INFLIGHT_UNKNOWN;
         step_stored(merge))
        overlay->has_met_write = true;
    if (must_sort(merge) && (rc = sort_inflight(merge)) != 0)
        merge->stored_rc = rc;
    if (merge->low == merge->high || has_failed(merge))
        return has_stored(merge) ? &merge->stored : NULL;
    next = merge->descending ? merge->high - 1 : merge->low;
    return has_stored(merge) && (compare_records(&merge->stored, next) < 0) != merge->descending
               ? &merge->stored
               : next;
}

static void step_past(struct merge *merge, const struct record *record)
{
    if (record == &merge->stored)
        step_stored(merge);
    else if (merge->descending)
        merge->high--;
    else
        merge->low++;
}

/* A record in flight may lie before the page's start. visit_record() passes over it, and it costs little. */
static int visit_merged(struct walk *walk, struct merge *merge, const struct record *record)
{
    struct pl_read_overlay *overlay = walk->context->overlay;
    const struct pl_condition *filter = walk->op->plan.filter;
    uint64_t scanned = walk->op->reply.scanned, work = WORK_OF_KEY;
    int rc = visit_record(walk, record->key, record->value, (uint16_t)merge->prefix.len);

    if (walk->op->reply.scanned > scanned) {
        work = PL_WORK_OF_ROW + record->value.len +
               (filter == NULL ? 0 : pl_condition_cost(filter, record->value.len));
        overlay->has_met_write |= record != &merge->stored;
    }
    return pl_run_budget_spend(overlay->budget, work) ? rc : PL_EOVERLOAD;
}

static int seek_merged(struct walk *walk, struct merge *merge)
{
    struct pl_fronts *fronts = walk->context->overlay->fronts;
    struct record *stored = &merge->stored;
    struct pl_key start;
    uint16_t prefix_len;

    if (merge->descending)
        return seek_down(walk, &stored->key, &stored->value, &prefix_len);
    find_start_up(walk, &start, &prefix_len);
    merge->front = fronts == NULL ? NULL : pl_fronts_get(fronts, merge->prefix);
    merge->seeks_first = merge->front != NULL && pl_front_enter(merge->front, pl_key_view(&start));
    return pl_snapshot_seek_in(walk->context->snapshot,
                               pl_key_view(merge->seeks_first ? &merge->front->first : &start),
                               PL_KEY_PREFIX_BYTES, &stored->key, &stored->value);
}

/* `record` is what peek() has returned. */
static void note_first(struct merge *merge, const struct record *record)
{
    if (!merge->seeks_first || has_failed(merge) ||
        (record != NULL && pl_bytes_compare(record->key, pl_key_view(&merge->front->from)) < 0))
        return;
    pl_front_set_first(merge->front, record != NULL ? &record->key : NULL);
    merge->seeks_first = false;
}

static int query_merged(struct walk *walk, struct pl_read_range *range, struct merge *merge)
{
    int rc = GO_ON;

    merge->stored_rc = seek_merged(walk, merge);
    while (rc == GO_ON) {
        const struct record *record = peek(merge);

        note_first(merge, record);
        if (record == NULL)
            break;
        rc = visit_merged(walk, merge, record);
        if (range != NULL)
            pl_read_range_visit(range, record->key, record->value, rc == STOP);
        if (rc == GO_ON)
            step_past(merge, record);
    }
    if (rc == GO_ON)
        rc = merge->stored_rc;
    return rc == PL_ENOTFOUND || rc == STOP ? 0 : rc;
}

/* ---- a page of a query ------------------------------------------------------------------------------ */

enum { LEAF_RECORDS_MAX = 32 };

/* With link-time optimization, `flatten` would inline across the whole program. There the profile decides instead. */
#ifdef PL_PROFILE_GUIDED
#define INLINES_ITS_CALLS
#else
#define INLINES_ITS_CALLS __attribute__((flatten))
#endif

/*
 * The records that follow in the same leaf, which the store can give together. They are judged like all others. `below`
 * and the limit only keep the store from verifying those that the page cannot use.
 */
INLINES_ITS_CALLS static int visit_leaf(struct walk *walk, uint16_t prefix_len, struct pl_bytes below)
{
    struct pl_store_record records[LEAF_RECORDS_MAX];
    uint64_t left = walk->asked->limit > 0 ? walk->asked->limit - walk->op->reply.scanned : UINT64_MAX;
    size_t count = pl_snapshot_next_many(walk->context->snapshot, prefix_len, below, records,
                                         left < LEAF_RECORDS_MAX ? left : LEAF_RECORDS_MAX);
    int rc = GO_ON;

    for (size_t i = 0; i < count && rc == GO_ON; i++)
        rc = visit_record(walk, records[i].key, records[i].value, prefix_len);
    return rc;
}

/* `range` is NULL outside a function transaction. */
static int query(struct walk *walk, struct pl_read_range *range)
{
    struct pl_operation *op = walk->op;
    struct pl_snapshot *snapshot = walk->context->snapshot;
    struct pl_bytes key = { 0 }, record = { 0 };
    struct pl_key end; /* of the range, if it has one. It begins with the prefix of all records */
    uint16_t prefix_len;
    int rc;

    pl_key_seek(&end, &walk->space, op->plan.pk, walk->plan->high, &prefix_len);
    if (walk->context->overlay != NULL)
        return query_merged(walk, range,
                            &(struct merge){ .context = walk->context,
                                             .prefix = pl_bytes(end.bytes, prefix_len),
                                             .descending = walk->asked->descending });
    rc = walk->asked->descending ? seek_down(walk, &key, &record, &prefix_len)
                                 : seek_up(walk, &key, &record, &prefix_len);
    while (rc == 0 && pl_bytes_has_prefix(key, pl_bytes(end.bytes, prefix_len))) {
        rc = visit_record(walk, key, record, prefix_len);
        if (range != NULL)
            pl_read_range_visit(range, key, record, rc == STOP);
        else if (rc == GO_ON && !walk->asked->descending)
            rc = visit_leaf(walk, prefix_len, pl_bytes(end.bytes, walk->plan->high.len > 0 ? end.len : 0));
        if (rc != GO_ON)
            break;
        rc = walk->asked->descending ? pl_snapshot_prev(snapshot, &key, &record)
                                     : pl_snapshot_next(snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND || rc == STOP ? 0 : rc;
}

static int query_in_transaction(struct walk *walk)
{
    struct pl_read_range range;
    int rc;

    pl_read_range_begin(&range, walk->op, &walk->space);
    rc = query(walk, &range);
    if (walk->plan->fetches_item)
        range.record_count = 0; /* the fetched items have been counted */
    if (rc == 0)
        pl_read_range_end(&range);
    return rc;
}

/* ---- scans ------------------------------------------------------------------------------------------ */

void pl_read_segment(const struct pl_asked_walk *asked, uint64_t *first, uint64_t *last)
{
    unsigned __int128 whole = (unsigned __int128)1 << 64;

    *first = 0;
    *last = UINT64_MAX;
    if (!asked->has_segment)
        return;
    /* Rounded up, so that hash * count >> 64 is the segment of every hash in it. */
    *first = (uint64_t)((whole * asked->segment + asked->segment_count - 1) / asked->segment_count);
    if (asked->segment + 1 < asked->segment_count)
        *last =
            (uint64_t)((whole * (asked->segment + 1) + asked->segment_count - 1) / asked->segment_count) - 1;
}

static int scan_record(struct walk *walk, struct pl_bytes key, struct pl_bytes record,
                       const struct pl_place *start)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    bool at_start = pl_bytes_equal(key, start->key);
    int rc = pl_record_open(record, &cursor);

    walk->entry.place.key = key;
    walk->entry.record = record;
    while (rc == GO_ON && pl_record_next(&cursor, &entry)) {
        if (at_start && (!cursor.bucket || pl_bytes_compare(entry.full_key, start->full) <= 0))
            continue;
        if (cursor.bucket)
            walk->entry.place.full = entry.full_key;
        rc = visit(walk, entry.item);
    }
    return rc;
}

/* One partition's part of the scan, from `from` on. */
static int scan_partition(struct walk *walk, struct pl_bytes from, const struct pl_place *start,
                          uint64_t last)
{
    struct pl_snapshot *snapshot = walk->context->snapshot;
    struct pl_bytes key, record;
    uint16_t partition = pl_get_be16(from.data);
    uint64_t hash;
    int rc = pl_snapshot_seek_in(snapshot, from, PL_KEY_SPACE_BYTES, &key, &record);

    while (rc == 0 && pl_key_in_space(key, &walk->space, &hash) && pl_get_be16(key.data) == partition &&
           hash <= last) {
        rc = scan_record(walk, key, record, start);
        if (rc != GO_ON)
            return rc;
        rc = pl_snapshot_next(snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? GO_ON : rc;
}

struct pl_span pl_run_span(const struct pl_asked_run *run, uint32_t partition_count)
{
    size_t count = run->epochs.len > 0 ? run->epochs.len / PL_RUN_EPOCH_BYTES : partition_count;

    return (struct pl_span){ run->first, (uint16_t)(run->first + count - 1) };
}

struct pl_span pl_read_span(const struct pl_operation *op, uint32_t partition_count)
{
    const struct pl_asked_run *run = &op->asked.run;
    size_t run_count = run->epochs.len / PL_RUN_EPOCH_BYTES;
    struct pl_span span = { op->plan.partition, op->plan.partition };
    uint64_t first, last;

    if (op->name == PL_OP_QUERY)
        span.first = span.last = pl_key_partition(pl_key_hash(op->plan.pk), partition_count);
    if (op->name == PL_OP_SEARCH && pl_prepare_search_partition(op, partition_count, &span.first))
        return (struct pl_span){ span.first, span.first };
    if (op->name == PL_OP_SEARCH)
        return pl_run_span(run, partition_count);
    if (op->name != PL_OP_SCAN)
        return span;
    pl_read_segment(&op->asked.walk, &first, &last);
    if (op->asked.walk.has_start_key)
        first = pl_key_hash(op->plan.walk.start_pk);
    span =
        (struct pl_span){ pl_key_partition(first, partition_count), pl_key_partition(last, partition_count) };
    if (run_count > 0 && !op->asked.walk.has_start_key && run->first > span.first)
        span.first = run->first;
    if (run_count > 0 && run->first + run_count - 1 < span.last)
        span.last = (uint16_t)(run->first + run_count - 1);
    return span;
}

static int scan(struct walk *walk)
{
    uint32_t partition_count = walk->space.partition_count;
    struct pl_span span = pl_read_span(walk->op, partition_count);
    struct pl_place start = { 0 };
    struct pl_key begin;
    struct pl_bytes from;
    uint64_t first, last;
    int rc = GO_ON;

    pl_read_segment(walk->asked, &first, &last);
    pl_key_scan_start(&begin, &walk->space, first);
    from = pl_key_view(&begin);
    if (walk->asked->has_start_key) {
        rc = pl_place_make(&start, &walk->space, walk->plan->start_pk, walk->plan->start_tail,
                           &walk->op->arena);
        if (rc != 0)
            return rc;
        from = start.key;
    }
    for (uint32_t p = span.first; rc == GO_ON && p <= span.last; p++) {
        if (p != pl_get_be16(from.data)) {
            pl_key_scan_start(
                &begin, &walk->space,
                (uint64_t)((unsigned __int128)p * (((unsigned __int128)1 << 64) / partition_count)));
            from = pl_key_view(&begin);
        }
        rc = scan_partition(walk, from, &start, last);
    }
    return rc == STOP ? 0 : rc;
}

/* ---- the interface ---------------------------------------------------------------------------------- */

/* A scan over several groups is rounded up only once. */
static uint64_t halves_to_charge(const struct walk *walk)
{
    struct pl_operation *op = walk->op;
    uint64_t before = walk->asked->read_bytes == 0 ? 0 : walk->asked->read_bytes - 1;
    uint64_t charged = walk->asked->read_bytes == 0 ? 0 : pl_capacity_read(before, op->asked.consistent);

    if (op->name == PL_OP_SCAN && op->asked.run.epochs.len > 0)
        op->reply.read_bytes = (uint32_t)(1 + before + walk->size_bytes);
    return pl_capacity_read(before + walk->size_bytes, op->asked.consistent) - charged;
}

static int charge(struct walk *walk)
{
    struct pl_operation *op = walk->op;
    uint64_t halves = halves_to_charge(walk);
    struct pl_index_capacity *used;

    if (op->plan.index == NULL) {
        op->reply.capacity.table_halves = halves;
        return 0;
    }
    op->reply.capacity.table_halves = walk->fetched_halves;
    used = pl_arena_alloc(&op->arena, sizeof *used);
    if (used == NULL)
        return PL_ENOMEM;
    *used = (struct pl_index_capacity){ op->plan.index->name, op->plan.index->global, .halves = halves };
    op->reply.capacity.indexes = used;
    op->reply.capacity.index_count = 1;
    return 0;
}

struct pl_keyspace pl_read_keyspace(const struct pl_operation *op, uint32_t partition_count)
{
    const struct pl_index *index = op->plan.index;

    if (index == NULL)
        return (struct pl_keyspace){ PL_KIND_ITEM, op->plan.table->id, partition_count };
    return (struct pl_keyspace){ index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX, index->id,
                                 partition_count };
}

static int walk_pages(struct pl_read_context *context, struct pl_operation *op)
{
    struct walk walk = { .context = context, .op = op, .asked = &op->asked.walk, .plan = &op->plan.walk };
    int rc;

    walk.space = pl_read_keyspace(op, context->partition_count);
    walk.checks_filter = pl_read_filters_computed(op);
    walk.page_bytes = op->asked.walk.page_bytes;
    if (op->name == PL_OP_SCAN)
        rc = scan(&walk);
    else
        rc = op->plan.read_set == NULL ? query(&walk, NULL) : query_in_transaction(&walk);
    if (walk.checks_filter)
        rc = pl_filter_check_end(op, &walk.questions, rc);
    op->reply.page_bytes = (uint32_t)walk.page_bytes;
    return rc != 0 ? rc : charge(&walk);
}

int pl_read(struct pl_read_context *context, struct pl_operation *op)
{
    struct pl_reason why;
    /* A page is admitted once, by the first group that reads for it. */
    bool is_admitted = op->asked.is_free || (op->name == PL_OP_SCAN && op->asked.walk.read_bytes > 0);
    const struct pl_index *index = op->name == PL_OP_GET ? NULL : op->plan.index;
    int rc;

    if (pl_scan_version_is_asked(op))
        return op->reply.rc = pl_scan_version_answer(context, op);
    rc = is_admitted ? 0 : pl_admission_read(op->plan.table, index, &context->clock, &why);
    if (rc != 0)
        return pl_operation_fail(op, rc, &why);
    rc = op->name == PL_OP_GET ? read_one(context, op)
                               : (pl_ranked_answers(op) ? pl_ranked_count : walk_pages)(context, op);
    if (!op->asked.is_free)
        pl_admission_defer(op->plan.table, &op->reply.capacity, &context->clock, context->deferred);
    op->reply.rc = rc;
    return rc;
}
