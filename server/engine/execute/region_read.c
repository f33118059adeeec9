/* SPDX-License-Identifier: MIT */
#include "engine/execute/region_read.h"

#include "engine/execute/kept.h"
#include "engine/execute/lock.h"
#include "engine/records/region_record.h"
#include "engine/records/version.h"
#include "model/record.h"

enum {
    ORDER_AT = 2 + 1 + 4, /* from here on, a store key is the same for any partition count and table id */
    LOCK_ID_BYTES = PL_LOCK_RECORD_KEY_BYTES - ORDER_AT,
    SCAN_ROWS_MAX = 1024,
    ATTEMPTS_MAX = 64,
    KEPT_MAX = 4096,
    SAMPLE_ROWS = 8,
    LIST_LEAVES = 64,                       /* these have the entries of a full page, unless keys are long */
    GROUP_KEYS = PL_STORE_PREFETCH_MAX / 2, /* each has an item and a version */
};

struct reader {
    const struct pl_region_source *source;
    struct pl_operation *op;
    const struct pl_region_request *request;
    struct pl_version_work work; /* its arena is emptied for each group of a pull */
    struct pl_stream_walk list;
    struct pl_buf rows, locks, marks, scratch;
    char mark[PL_REGION_MARK_BYTES];
    struct pl_bytes order; /* of the last digest; in the arena */
    struct pl_region_result result;
};

/* ---- one key ------------------------------------------------------------------------------------------ */

/*
 * The item of the located key, which is zeroes if there is none, and its version. PL_ENOTFOUND: there is neither. A snapshot sees
 * later changes, so both belong together only if the version was the same before the item was read: that is `sequence`.
 */
static int read_key(struct reader *r, uint64_t sequence, struct pl_version_row *out)
{
    for (int i = 0; i < ATTEMPTS_MAX; i++) {
        struct pl_stored_version stored = { 0 };
        int rc;

        out->item = (struct pl_item){ 0 };
        rc = pl_place_get(&r->work.item_place, r->work.view, &out->item);
        if (rc == 0 || rc == PL_ENOTFOUND)
            rc = pl_version_get(&r->work, rc == 0, &stored);
        if (rc != 0)
            return rc;
        out->version = stored.version;
        if (stored.sequence == sequence)
            return stored.version.is_deleted == (out->item.bytes.data == NULL) ? 0 : PL_ECORRUPT;
        sequence = stored.sequence;
    }
    return PL_EOVERLOAD;
}

/* The key attributes of the located key, in `r->scratch`. */
static int decode_key(struct reader *r, struct pl_item *out)
{
    const struct pl_key_schema *keys = &r->work.table->keys;
    struct pl_bytes pk = r->work.pk, tail = r->work.tail;
    struct pl_builder b;
    int rc;

    pl_buf_clear(&r->scratch);
    pl_builder_init(&b, &r->scratch, r->work.arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, keys->partition[0].name);
    rc = pl_key_decode_component(&pk, keys->partition[0].type, &b, r->work.arena);
    if (rc == 0 && keys->sort_count > 0) {
        pl_builder_name(&b, keys->sort[0].name);
        rc = pl_key_decode_component(&tail, keys->sort[0].type, &b, r->work.arena);
    }
    if (rc != 0)
        return rc;
    pl_builder_end(&b);
    return pl_builder_finish_item(&b, out, NULL);
}

static int read_head(struct reader *r)
{
    struct pl_region_head head;
    int rc = pl_region_head_get(r->work.view, r->work.table, r->list.partition, &head);

    r->result.clock_floor_us = head.clock_floor_us;
    r->result.gc_horizon = head.gc_horizon;
    return rc;
}

/* ---- a pull ------------------------------------------------------------------------------------------- */

/* The next keys of the list that the other region needs. They lie anywhere in the store, so their pages are read together. */
struct group {
    struct pl_version_work keys[GROUP_KEYS];
    uint64_t sequences[GROUP_KEYS];
    size_t count;
    uint64_t to; /* the last entry that was looked at */
};

static bool is_wanted(const struct pl_region_request *request, const struct pl_changed *entry)
{
    return entry->source != request->other &&
           pl_key_partition(pl_key_hash(entry->pk), request->arc.count) == request->arc.index;
}

static int add_key(struct reader *r, const struct pl_changed *entry, struct group *group)
{
    group->to = entry->sequence;
    if (!is_wanted(r->request, entry))
        return 0;
    group->keys[group->count] = r->work;
    group->sequences[group->count] = entry->sequence;
    return pl_version_locate(&group->keys[group->count++], entry->pk, entry->tail);
}

static void prefetch(struct reader *r, const struct group *group)
{
    struct pl_bytes keys[2 * GROUP_KEYS];

    for (size_t i = 0; i < group->count; i++) {
        keys[2 * i] = group->keys[i].item_place.key;
        keys[2 * i + 1] = group->keys[i].place.key;
    }
    pl_snapshot_prefetch(r->source->snapshot, keys, 2 * group->count);
}

/* A key that has changed since the walk began is sent in its newer version, so a page that reaches the end lacks no key. */
static int add_version(struct reader *r, uint64_t sequence)
{
    struct pl_version_row row;
    int rc = read_key(r, sequence, &row);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc; /* a tombstone was purged meanwhile */
    if (row.version.at.incarnation == r->request->other && !row.version.at.is_expired)
        return 0; /* it was written there, and has come through a third region */
    rc = row.version.at.is_expired ? pl_image_get(&r->work, row.version.at, &row.item) : PL_ENOTFOUND;
    if (rc == PL_ENOTFOUND)
        rc = row.version.is_deleted ? decode_key(r, &row.item) : 0;
    if (rc == 0)
        pl_version_row_put(&r->rows, &row);
    r->result.row_count++;
    return rc;
}

static bool has_room(const struct reader *r)
{
    uint32_t rows_max = r->request->rows_max != 0 ? r->request->rows_max : PL_REGION_PAGE_ROWS_MAX;
    uint32_t bytes_max = r->request->bytes_max != 0 ? r->request->bytes_max : PL_REGION_PAGE_BYTES;

    return r->result.row_count < rows_max && r->rows.len < bytes_max;
}

static int walk_list(struct reader *r)
{
    struct pl_changed entry;
    int rc = pl_changed_seek(&r->list, r->request->after + 1, &entry);

    r->result.to = r->request->after;
    for (int left = PL_REGION_PAGE_ENTRIES_MAX; rc == 0 && left > 0 && has_room(r);) {
        struct group group = { 0 };

        pl_arena_reset(r->work.arena);
        for (; rc == 0 && left > 0 && group.count < GROUP_KEYS; left--) {
            rc = add_key(r, &entry, &group);
            if (rc == 0)
                rc = pl_changed_next(&r->list, &entry);
        }
        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
        prefetch(r, &group);
        for (size_t i = 0; i < group.count; i++) {
            int row_rc;

            if (!has_room(r))
                return 0;
            r->work = group.keys[i];
            row_rc = add_version(r, group.sequences[i]);
            if (row_rc != 0)
                return row_rc;
            r->result.to = group.sequences[i];
        }
        r->result.to = group.to;
    }
    r->result.is_at_end = rc == PL_ENOTFOUND;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* An entry is visible a moment before its number counts as applied. */
static int check_position(struct reader *r)
{
    struct pl_region_channel channel = { .other = r->request->other, .arc_index = r->request->arc.index };
    bool is_reached;
    uint64_t last;
    int rc = pl_region_mark_check(r->work.view, r->work.table, r->list.partition, channel,
                                  pl_region_mark_decode(r->request->mark), &is_reached);

    r->result.is_ahead = !is_reached;
    if (rc != 0 || !is_reached ||
        r->request->after <= pl_sequences_applied(r->source->sequences, r->list.partition))
        return rc;
    rc = pl_changed_last(&r->list, &last);
    r->result.is_ahead = r->request->after > last;
    return rc;
}

/* The mark and the clock floor are read last, so that they cover every row, and every tombstone that the walk has missed. */
static int pull(struct reader *r)
{
    const struct pl_table *table = r->work.table;
    struct pl_region_channel channel = { .other = r->request->other, .arc_index = r->request->arc.index };
    struct pl_region_mark mark = { 0 };
    int rc = check_position(r);

    if (rc == 0)
        rc = walk_list(r);
    if (rc == 0)
        rc = pl_region_mark_get(r->work.view, table, r->list.partition, &mark);
    r->result.mark = pl_region_mark_encode(mark, r->mark);
    if (rc == 0)
        rc = pl_region_channel_get(r->work.view, table, r->list.partition, &channel);
    r->result.acknowledged = channel.acknowledged;
    r->result.is_caught_up =
        r->result.is_at_end && !r->result.is_ahead && !table->versions_filling &&
        (table->global->state == PL_GLOBAL_ACTIVE || table->global->state == PL_GLOBAL_LEAVING);
    return rc != 0 ? rc : read_head(r);
}

/* ---- cold pages --------------------------------------------------------------------------------------- */

struct lookahead {
    struct pl_stream_walk list;
    struct pl_version_work work;
    const struct pl_region_request *request;
    struct pl_store_range *ranges;
    uint32_t range_count;
};

static void add_if_cold(struct lookahead *ahead, struct pl_store_range range)
{
    if (range.key.data != NULL && pl_snapshot_is_cold(ahead->list.snapshot, &range))
        ahead->ranges[ahead->range_count++] = range;
}

/* Check every `stride`th row, until `ranges_max` are cold. Returns the number of the last row that was looked at. */
static uint32_t look_at_rows(struct lookahead *ahead, uint32_t stride, uint32_t rows_max, uint32_t ranges_max)
{
    struct pl_changed entry;
    uint32_t row = 0;
    int rc = pl_changed_seek(&ahead->list, ahead->request->after + 1, &entry);

    ahead->range_count = 0;
    for (int left = PL_REGION_PAGE_ENTRIES_MAX; rc == 0 && left > 0 && row < rows_max;
         left--, rc = pl_changed_next(&ahead->list, &entry)) {
        if (!is_wanted(ahead->request, &entry) || row++ % stride != 0 ||
            pl_version_locate(&ahead->work, entry.pk, entry.tail) != 0)
            continue;
        add_if_cold(ahead, (struct pl_store_range){ .key = ahead->work.item_place.key });
        add_if_cold(ahead, (struct pl_store_range){ .key = ahead->work.place.key });
        if (ahead->range_count >= ranges_max)
            return row - 1;
    }
    return row;
}

static void find_scan_start(const struct pl_region_request *request, const struct pl_keyspace *space,
                            struct pl_key *out)
{
    struct pl_bytes from = request->start;

    if (from.len > PL_KEY_BYTES_MAX - ORDER_AT)
        from.len = PL_KEY_BYTES_MAX - ORDER_AT;
    pl_key_partition_start(out, space, request->partition, 0);
    if (from.len > 0) {
        memcpy(out->bytes + ORDER_AT, from.data, from.len);
        out->len = (uint16_t)(ORDER_AT + from.len);
    }
}

/* Only the walk itself can show whether its pages are cold, so it is always loaded. */
static void add_walk(struct lookahead *ahead, enum pl_key_kind kind, uint32_t id, uint16_t keys)
{
    struct pl_store_range range = { .prefix_len = ORDER_AT, .walked_keys = keys };
    struct pl_key start;

    find_scan_start(ahead->request, &(struct pl_keyspace){ kind, id, ahead->work.partition_count }, &start);
    range.key = pl_arena_copy(ahead->work.arena, pl_key_view(&start));
    if (range.key.data != NULL)
        ahead->ranges[ahead->range_count++] = range;
}

static uint32_t find_cold_digests(struct lookahead *ahead)
{
    struct pl_buf scratch = { 0 };

    if (ahead->request->kind == PL_REGION_SCAN) {
        add_walk(ahead, PL_KIND_ITEM, ahead->work.table->id, SCAN_ROWS_MAX + 2);
        /* Tombstones lie between the versions of the items. */
        add_walk(ahead, PL_KIND_VERSION, ahead->work.table->versions_id, 8 * SCAN_ROWS_MAX);
    } else if (pl_version_locate_item(&ahead->work, ahead->request->key, &scratch) == 0) {
        add_if_cold(ahead, (struct pl_store_range){ .key = ahead->work.item_place.key });
        add_if_cold(ahead, (struct pl_store_range){ .key = ahead->work.place.key });
    }
    pl_buf_deinit(&scratch);
    return ahead->range_count;
}

/* A slow link asks for small pages, and each must not look through the rows of a full one. */
static uint32_t rows_ahead(const struct pl_region_request *request)
{
    enum { SMALL_ROW_BYTES = 64 };
    uint32_t rows = request->rows_max != 0 ? request->rows_max : PL_REGION_PAGE_ROWS_MAX;
    uint32_t fitting = request->bytes_max / SMALL_ROW_BYTES + 1;

    return request->bytes_max != 0 && fitting < rows ? fitting : rows;
}

/* Each check is a system call, so only a sample of the rows is checked until one is cold. */
uint32_t pl_region_find_cold(struct pl_snapshot *snapshot, const struct pl_tables *tables,
                             uint32_t partition_count, struct pl_operation *op,
                             struct pl_store_range ranges[PL_STORE_LOAD_MAX])
{
    struct pl_region_plan *plan = op->asked.region.plan;
    struct pl_region_request *request = &plan->request;
    struct lookahead ahead = { { snapshot, plan->versions_id, request->partition },
                               { .table = pl_tables_find_id(tables, plan->table_id),
                                 .partition_count = partition_count,
                                 .arena = &op->arena },
                               request,
                               ranges };
    uint8_t key[PL_STREAM_KEY_BYTES];
    uint32_t warm_rows;

    if (request->kind != PL_REGION_PULL)
        return request->kind != PL_REGION_STATUS ? find_cold_digests(&ahead) : 0;
    add_if_cold(&ahead, (struct pl_store_range){
                            pl_arena_copy(&op->arena, pl_changed_key(key, request->partition,
                                                                     plan->versions_id, request->after + 1)),
                            ORDER_AT, LIST_LEAVES });
    if (ahead.range_count > 0)
        return ahead.range_count;
    warm_rows = look_at_rows(&ahead, SAMPLE_ROWS, rows_ahead(request), 1);
    if (ahead.range_count == 0)
        return 0;
    if (warm_rows > SAMPLE_ROWS) {
        request->rows_max = warm_rows - SAMPLE_ROWS + 1;
        return 0;
    }
    (void)look_at_rows(&ahead, 1, PL_STORE_LOAD_MAX / 2, PL_STORE_LOAD_MAX);
    return ahead.range_count;
}

/* ---- digests ------------------------------------------------------------------------------------------ */

static int make_order(struct reader *r, struct pl_bytes *out)
{
    const struct pl_place *place = &r->work.item_place;
    size_t len = place->key.len - ORDER_AT;
    char *order = pl_arena_alloc(r->work.arena, len + place->full.len);

    if (order == NULL)
        return PL_ENOMEM;
    memcpy(order, place->key.data + ORDER_AT, len);
    if (place->full.len > 0)
        memcpy(order + len, place->full.data, place->full.len);
    *out = pl_bytes(order, len + place->full.len);
    return 0;
}

/* `like` has the key. */
static int add_digest(struct reader *r, struct pl_item like, bool only_items)
{
    struct pl_region_digest digest = { 0 };
    struct pl_version_row row = { 0 };
    int rc;

    rc = pl_version_locate_item(&r->work, like, &r->scratch);
    if (rc == PL_EINVALID || (rc == 0 && r->work.partition != r->list.partition))
        return pl_operation_refuse(r->op, PL_EINVALID, "the key is not one of partition %u",
                                   r->list.partition);
    if (rc == 0)
        rc = read_key(r, 0, &row);
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    if (row.item.bytes.data == NULL && only_items)
        return 0;
    if (rc == 0)
        digest.at = row.version.at;
    if (row.item.bytes.data != NULL)
        digest.hash = pl_key_hash(row.item.bytes) | 1;
    rc = make_order(r, &digest.order);
    if (rc != 0 || pl_bytes_compare(digest.order, r->request->start) <= 0)
        return rc;
    r->order = digest.order;
    rc = decode_key(r, &digest.key);
    if (rc == 0)
        pl_region_digest_put(&r->rows, &digest);
    r->result.row_count++;
    return rc;
}

static int add_digests(struct reader *r, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry))
        rc = add_digest(r, entry.item, true);
    return rc;
}

static int scan(struct reader *r)
{
    struct pl_keyspace space = { PL_KIND_ITEM, r->work.table->id, r->work.partition_count };
    struct pl_bytes key, record;
    size_t read_bytes = 0;
    struct pl_key start;
    int rc;

    find_scan_start(r->request, &space, &start);
    rc = pl_snapshot_seek_in(r->source->snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, &key, &record);
    while (rc == 0 && pl_key_in_partition(key, &space, r->list.partition)) {
        if (r->result.row_count >= SCAN_ROWS_MAX ||
            (r->result.row_count > 0 && read_bytes + r->rows.len >= PL_REGION_PAGE_BYTES)) {
            r->result.next = r->order;
            return 0;
        }
        read_bytes += record.len;
        rc = add_digests(r, record);
        if (rc == 0)
            rc = pl_snapshot_next(r->source->snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- the status --------------------------------------------------------------------------------------- */

static bool is_among(struct pl_bytes ids, const char *id)
{
    for (size_t at = 0; at + LOCK_ID_BYTES <= ids.len; at += LOCK_ID_BYTES)
        if (memcmp(ids.data + at, id, LOCK_ID_BYTES) == 0)
            return true;
    return ids.len == 0;
}

static int add_lock(struct reader *r, struct pl_bytes key, struct pl_bytes value)
{
    struct pl_lock_record lock;
    struct pl_fields in = { 0 };
    struct pl_intent intent;
    int rc = pl_lock_record_read(key, value, &lock);

    if (rc != 0 || !is_among(r->request->locks, key.data + ORDER_AT))
        return rc;
    in.rest = lock.intents;
    while (pl_intent_take(&in, &intent))
        if (intent.table_id == r->work.table->id) {
            pl_buf_append(&r->locks, key.data + ORDER_AT, LOCK_ID_BYTES);
            return pl_buf_status(&r->locks);
        }
    return in.failed ? PL_ECORRUPT : 0;
}

static int find_locks(struct reader *r)
{
    uint8_t bytes[PL_LOCK_RECORD_KEY_BYTES];
    struct pl_bytes first =
        pl_lock_record_key(bytes, PL_KIND_LOCK, r->list.partition, (struct pl_lock_id){ 0 });
    struct pl_bytes key, value;
    int rc = pl_snapshot_seek_in(r->source->snapshot, first, PL_KEY_KIND_BYTES, &key, &value);

    while (rc == 0 && pl_bytes_has_prefix(key, pl_bytes(bytes, ORDER_AT))) {
        rc = add_lock(r, key, value);
        if (rc == 0)
            rc = pl_snapshot_next(r->source->snapshot, &key, &value);
    }
    r->result.locks = pl_buf_view(&r->locks);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static void add_channel(void *state, const struct pl_region_channel *channel)
{
    struct reader *r = state;

    if (channel->position == 0 && channel->acknowledged == 0 && channel->complete == 0)
        return;
    pl_region_channel_put(&r->rows, channel);
    r->result.row_count++;
}

static int add_marks(struct reader *r)
{
    struct pl_fields in = { .rest = pl_buf_view(&r->rows) };
    struct pl_region_channel_mark entry = { 0 };
    int rc = pl_region_mark_get(r->work.view, r->work.table, r->list.partition, &entry.mark);

    pl_region_marks_put(&r->marks, &entry);
    for (struct pl_region_channel channel; rc == 0 && pl_region_channel_take(&in, &channel);) {
        entry = (struct pl_region_channel_mark){ channel.other, channel.arc_index };
        rc = pl_region_channel_mark_get(r->work.view, r->work.table, r->list.partition, &entry);
        pl_region_marks_put(&r->marks, &entry);
    }
    r->result.marks = pl_buf_view(&r->marks);
    return rc != 0 ? rc : pl_buf_status(&r->marks);
}

static uint64_t count_of(const struct reader *r, uint32_t id)
{
    return (uint64_t)pl_counters_sum(r->source->counters, id, r->list.partition, r->list.partition).items;
}

/* Counters follow the data by a moment, and a table must not seem empty when it is not. */
static int count_items(struct reader *r)
{
    struct pl_keyspace space = { PL_KIND_ITEM, r->work.table->id, r->work.partition_count };
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    pl_key_partition_start(&start, &space, r->list.partition, 0);
    rc = pl_snapshot_seek_in(r->source->snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, &key, &record);
    r->result.items = count_of(r, space.id);
    if (rc == 0 && r->result.items == 0)
        r->result.items = pl_key_in_partition(key, &space, r->list.partition);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* With more records than this looks at, the answer is yes until the next round of the purge has deleted the outdated ones. */
static int find_kept(struct reader *r)
{
    struct pl_kept_walk walk = { 0 };
    struct pl_stored_version stored;
    struct pl_timestamp at;
    int fate = PL_KEPT_REPLACED;

    for (int i = 0; i < KEPT_MAX && fate >= 0 && fate != PL_KEPT_MISSED; i++) {
        int rc;

        pl_arena_reset(r->work.arena);
        rc = pl_kept_next(&walk, r->list.partition, &r->work, &at);
        if (rc != 0)
            return rc == PL_ENOTFOUND ? 0 : rc;
        fate = pl_kept_find_fate(&r->work, at, r->source->now_ms, &stored);
    }
    r->result.has_kept = 1;
    return fate < 0 ? fate : 0;
}

/* An item is kept before its channel advances, and is listed again when it is no longer kept. So this order misses none. */
static int status(struct reader *r)
{
    const struct pl_table *table = r->work.table;
    int rc = find_locks(r);

    r->result.table_id = table->id;
    r->result.table_version = table->version;
    if (rc == 0)
        rc = count_items(r);
    if (rc != 0 || table->global == NULL)
        return rc;
    r->result.tombstones = count_of(r, table->versions_id);
    rc = pl_region_each_channel(r->work.view, table, r->list.partition, r->work.partition_count, add_channel,
                                r);
    if (rc == 0 && r->request->finds_kept)
        rc = find_kept(r);
    if (rc == 0)
        rc = pl_changed_last(&r->list, &r->result.last_sequence);
    if (rc == 0)
        rc = add_marks(r);
    return rc != 0 ? rc : read_head(r);
}

/* ---- the interface ------------------------------------------------------------------------------------ */

static int run(struct reader *r)
{
    int rc;

    r->list =
        (struct pl_stream_walk){ r->source->snapshot, r->work.table->versions_id, r->request->partition };
    if (r->request->kind == PL_REGION_STATUS)
        rc = status(r);
    else if (r->request->kind == PL_REGION_PULL)
        rc = pull(r);
    else
        rc = r->request->kind == PL_REGION_SCAN ? scan(r) : add_digest(r, r->request->key, false);
    if (rc == 0)
        rc = pl_buf_status(&r->rows);
    r->result.rows = pl_buf_view(&r->rows);
    return rc != 0 ? rc : pl_region_result_write(&r->result, r->op);
}

int pl_region_read(const struct pl_region_source *source, struct pl_operation *op)
{
    struct pl_arena arena = { 0 };
    struct pl_inflight *nothing = NULL;
    struct pl_write_view view = { .snapshot = source->snapshot };
    struct reader r = {
        .source = source,
        .op = op,
        .request = &op->asked.region.plan->request,
        .work = { .view = &view, .partition_count = source->sequences->partition_count, .arena = &arena },
    };
    int rc = pl_region_find_table(op, source->tables, &r.work.table);

    if (rc == 0)
        rc = pl_inflight_new(0, &nothing);
    view.inflight = nothing;
    if (rc == 0)
        rc = run(&r);
    pl_inflight_free(nothing);
    pl_arena_deinit(&arena);
    pl_buf_deinit(&r.rows);
    pl_buf_deinit(&r.locks);
    pl_buf_deinit(&r.marks);
    pl_buf_deinit(&r.scratch);
    return op->reply.rc = rc;
}
