/* SPDX-License-Identifier: MIT */
#include "engine/text/copy.h"

#include "model/record.h"
#include "model/text/entry.h"

#include <search.h>
#include <stdlib.h>

enum { NOTE_HEAD_BYTES = 2, TREE_NODE_BYTES = 64 };

/* A note has only the store key. So for a shortened one, the copy remembers which full keys it has indexed. */
struct bucket {
    struct pl_text_copy *copy;
    struct pl_bytes store_key;
    struct pl_bytes full_keys; /* each: length u16 ▸ key */
};

/* The scratch memory of one slice. */
struct work {
    struct pl_text_copy *copy;
    struct pl_snapshot *snapshot;
    bool is_brief, has_stopped;
    struct pl_buf tenant, filters, full_keys;
};

static void end_work(struct work *work)
{
    pl_buf_deinit(&work->tenant);
    pl_buf_deinit(&work->filters);
    pl_buf_deinit(&work->full_keys);
}

void pl_text_copy_note(struct pl_buf *notes, struct pl_bytes store_key)
{
    char head[NOTE_HEAD_BYTES];

    pl_put_le16(head, (uint16_t)store_key.len);
    pl_buf_append(notes, head, sizeof head);
    pl_buf_append_bytes(notes, store_key);
}

static struct pl_bytes key_at(const char *notes, size_t *at)
{
    struct pl_bytes key = pl_bytes(notes + *at + NOTE_HEAD_BYTES, pl_get_le16(notes + *at));

    *at += NOTE_HEAD_BYTES + key.len;
    return key;
}

/* ---- shortened keys --------------------------------------------------------------------------------- */

static int compare_buckets(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct bucket *)a)->store_key, ((const struct bucket *)b)->store_key);
}

static int64_t cost_of(struct pl_bytes store_key, struct pl_bytes full_keys)
{
    return (int64_t)(sizeof(struct bucket) + store_key.len + full_keys.len + TREE_NODE_BYTES);
}

static void free_bucket(void *arg)
{
    struct bucket *bucket = arg;

    bucket->copy->budget.charge(bucket->copy->budget.context, -cost_of(bucket->store_key, bucket->full_keys));
    free(bucket);
}

static int remember_bucket(struct pl_text_copy *copy, struct pl_bytes store_key, struct pl_bytes full_keys)
{
    struct bucket *bucket = malloc(sizeof *bucket + store_key.len + full_keys.len);
    char *bytes;

    if (bucket == NULL)
        return PL_ENOMEM;
    if (!copy->budget.charge(copy->budget.context, cost_of(store_key, full_keys))) {
        free(bucket);
        return PL_ELIMIT;
    }
    bytes = (char *)(bucket + 1);
    memcpy(mempcpy(bytes, store_key.data, store_key.len), full_keys.data, full_keys.len);
    *bucket = (struct bucket){ copy, pl_bytes(bytes, store_key.len),
                               pl_bytes(bytes + store_key.len, full_keys.len) };
    if (tsearch(bucket, &copy->buckets, compare_buckets) != NULL)
        return 0;
    free_bucket(bucket);
    return PL_ENOMEM;
}

/* Remove the items of a shortened key that `record` no longer has. False: the copy knows no such key. */
static bool forget_bucket(struct pl_text_copy *copy, struct pl_bytes store_key, struct pl_bytes record)
{
    struct bucket wanted = { .store_key = store_key },
                  **found = tfind(&wanted, &copy->buckets, compare_buckets);
    struct bucket *bucket = found == NULL ? NULL : *found;
    struct pl_item item;

    if (bucket == NULL)
        return false;
    for (size_t at = 0; at < bucket->full_keys.len;) {
        struct pl_bytes key = key_at(bucket->full_keys.data, &at);

        if (record.len == 0 || !pl_record_find(record, key, &item))
            pl_inverted_remove(copy->inverted, key);
    }
    tdelete(bucket, &copy->buckets, compare_buckets);
    free_bucket(bucket);
    return true;
}

/* ---- records ---------------------------------------------------------------------------------------- */

static struct pl_bytes full_key_of(struct pl_bytes whole_key)
{
    return pl_bytes(whole_key.data + PL_KEY_HEAD_BYTES, whole_key.len - PL_KEY_HEAD_BYTES);
}

static int put_item(struct work *work, uint16_t partition, struct pl_bytes key, struct pl_item item)
{
    const struct pl_index *index = work->copy->index;
    struct pl_inverted_item entry = { .key = key, .item = item, .partition = partition };

    pl_buf_clear(&work->tenant);
    pl_buf_clear(&work->filters);
    if (!pl_text_entry_tenant(index, item, &work->tenant)) {
        pl_inverted_remove(work->copy->inverted, key);
        return 0;
    }
    if (index->text->filter_count > 0)
        pl_text_entry_filters(index, PL_TEXT_ALL_FILTERS, item, &work->filters);
    if (pl_buf_status(&work->tenant) != 0 || pl_buf_status(&work->filters) != 0)
        return PL_ENOMEM;
    entry.tenant = pl_buf_view(&work->tenant);
    entry.filters = pl_buf_view(&work->filters);
    return pl_inverted_put(work->copy->inverted, &index->text->fields, &entry);
}

static int put_record(struct work *work, struct pl_bytes store_key, struct pl_bytes record)
{
    uint16_t partition = pl_get_be16(store_key.data);
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc;

    if (pl_record_read_single(record, &entry.item))
        return put_item(work, partition, full_key_of(store_key), entry.item);
    forget_bucket(work->copy, store_key, record);
    pl_buf_clear(&work->full_keys);
    for (rc = pl_record_open(record, &cursor); rc == 0 && pl_record_next(&cursor, &entry);) {
        pl_text_copy_note(&work->full_keys, entry.full_key);
        rc = put_item(work, partition, entry.full_key, entry.item);
    }
    if (rc == 0)
        rc = pl_buf_status(&work->full_keys);
    return rc != 0 || work->full_keys.len == 0
               ? rc
               : remember_bucket(work->copy, store_key, pl_buf_view(&work->full_keys));
}

static int apply_note(struct work *work)
{
    size_t end = work->copy->notes_at;
    struct pl_bytes store_key = key_at(work->copy->notes.data, &end), record;
    int rc = pl_snapshot_get(work->snapshot, store_key, &record);

    work->has_stopped =
        rc == 0 && work->is_brief && !pl_inverted_puts_quickly(work->copy->inverted, record.len);
    if (!work->has_stopped)
        work->copy->notes_at = end;
    if (rc == 0 && !work->has_stopped)
        rc = put_record(work, store_key, record);
    else if (rc == PL_ENOTFOUND && !forget_bucket(work->copy, store_key, pl_str("")))
        pl_inverted_remove(work->copy->inverted, full_key_of(store_key));
    pl_snapshot_release_values(work->snapshot);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_text_copy_apply(struct pl_text_copy *copy, struct pl_snapshot *snapshot, const struct pl_clock *clock,
                       uint64_t until_ns, bool is_brief)
{
    struct work work = { .copy = copy, .snapshot = snapshot, .is_brief = is_brief };
    size_t from = copy->notes_at;
    int rc;

    do
        rc = apply_note(&work);
    while (rc == 0 && !work.has_stopped && copy->notes_at < copy->notes.len &&
           pl_clock_monotonic_ns(clock) < until_ns);
    end_work(&work);
    if (rc != 0)
        return rc;
    atomic_fetch_add(&copy->applied_bytes, copy->notes_at - from);
    if (copy->notes_at == copy->notes.len) {
        pl_buf_deinit(&copy->notes);
        copy->notes_at = 0;
    }
    return 0;
}

/* ---- the load --------------------------------------------------------------------------------------- */

static int set_position(struct pl_text_copy *copy, struct pl_bytes key)
{
    pl_buf_clear(&copy->position);
    pl_buf_append_bytes(&copy->position, key);
    return pl_buf_status(&copy->position);
}

static int go_to_partition(struct pl_text_copy *copy, uint16_t partition)
{
    struct pl_keyspace space = { PL_KIND_ITEM, copy->table->id, copy->partition_count };
    struct pl_key start;

    pl_key_partition_start(&start, &space, partition, copy->hash);
    return set_position(copy, pl_key_view(&start));
}

static int end_partition(struct pl_text_copy *copy)
{
    uint32_t next = pl_get_be16(copy->position.data) + 1U;

    if (!copy->is_of_tenant && next < copy->partition_count)
        return go_to_partition(copy, (uint16_t)next);
    pl_buf_deinit(&copy->position);
    atomic_store(&copy->is_loaded, true);
    return 0;
}

static int load_partition(struct work *work, const struct pl_clock *clock, uint64_t until_ns)
{
    struct pl_text_copy *copy = work->copy;
    struct pl_bytes prefix =
        pl_bytes(copy->position.data, copy->is_of_tenant ? PL_KEY_PREFIX_BYTES : PL_KEY_SPACE_BYTES);
    struct pl_bytes key, record;
    int rc = pl_snapshot_seek_in(work->snapshot, pl_buf_view(&copy->position), prefix.len, &key, &record);

    for (uint32_t count = 0; rc == 0 && pl_bytes_has_prefix(key, prefix); count++) {
        if (count > 0 && pl_clock_monotonic_ns(clock) >= until_ns)
            return set_position(copy, key);
        rc = put_record(work, key, record);
        pl_snapshot_release_step(work->snapshot);
        if (rc == 0)
            rc = pl_snapshot_next(work->snapshot, &key, &record);
    }
    return rc == 0 || rc == PL_ENOTFOUND ? end_partition(copy) : rc;
}

static int begin_load(struct pl_text_copy *copy)
{
    int rc = pl_inverted_new(copy->budget, &copy->inverted);

    return rc != 0 ? rc : go_to_partition(copy, pl_key_partition(copy->hash, copy->partition_count));
}

int pl_text_copy_load(struct pl_text_copy *copy, struct pl_snapshot *snapshot, const struct pl_clock *clock,
                      uint64_t until_ns)
{
    struct work work = { .copy = copy, .snapshot = snapshot };
    int rc = copy->inverted == NULL ? begin_load(copy) : 0;

    if (rc != 0)
        return rc;
    do
        rc = load_partition(&work, clock, until_ns);
    while (rc == 0 && !atomic_load(&copy->is_loaded) && pl_clock_monotonic_ns(clock) < until_ns);
    end_work(&work);
    return rc;
}

/* ---- the copy as a whole ---------------------------------------------------------------------------- */

int pl_text_copy_compact(struct pl_text_copy *copy)
{
    int rc = pl_inverted_compact(copy->inverted);

    atomic_store(&copy->is_compacting, rc > 0);
    return rc > 0 ? 0 : rc;
}

void pl_text_copy_init(struct pl_text_copy *copy)
{
    pthread_rwlock_init(&copy->lock, NULL);
}

void pl_text_copy_fail(struct pl_text_copy *copy, int rc)
{
    atomic_store(&copy->failure, rc);
    pl_inverted_free(copy->inverted);
    tdestroy(copy->buckets, free_bucket);
    pl_buf_deinit(&copy->position);
    pl_buf_deinit(&copy->notes);
    copy->inverted = NULL;
    copy->buckets = NULL;
}

void pl_text_copy_deinit(struct pl_text_copy *copy)
{
    pl_text_copy_fail(copy, PL_ECLOSED);
    pthread_rwlock_destroy(&copy->lock);
    pl_table_unref(copy->table);
}
