/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/duplicates.h"

#include "base/timed_wait.h"
#include "engine/catalog/catalog.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/unique.h"
#include "model/record.h"

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum {
    WAITS = 2,
    STEP_RECORDS = 1024,
    STEP_BYTES = 4 << 20,
    REPORT_AGAIN_MS = 500,
    LOGGED_MAX = 100,
    KEY_BYTES_SHOWN = 300
};

struct step {
    struct pl_duplicate_search *search;
    struct pl_writer *writer;
    const struct pl_table *table;
    const struct pl_index *index;
    struct pl_left_out *list;
};

static int await_locks(struct pl_duplicate_search *search, const struct pl_lock_table *locks)
{
    for (; search->waits_done < WAITS; search->waits_done++) {
        if (!search->is_waiting)
            search->awaited = (struct pl_priority){ UINT64_MAX, UINT64_MAX };
        search->is_waiting = locks != NULL && pl_lock_table_find_writer(locks, &search->awaited);
        if (search->is_waiting)
            return PL_STEP_IS_BLOCKED;
    }
    return PL_STEP_AWAITS_BATCH;
}

static int await_queues(struct pl_duplicate_search *search, struct pl_writer *writer)
{
    if (search->has_awaited_queues)
        return PL_STEP_FINISHES;
    search->has_awaited_queues = true;
    writer->await_queues(writer);
    return PL_STEP_AWAITS_BATCH;
}

static void add_to_list(const struct step *s, const char *key, const char *value, uint64_t count)
{
    struct pl_reason text;

    if (s->search->found == 0 && !s->search->marks)
        pl_left_out_begin(s->list, s->index->id); /* the list is short, and duplicates matter most */
    pl_reason_set(&text, 0, "%llu items have %.*s", (unsigned long long)count,
                  NAME(pl_bytes_shortened(pl_str(value), KEY_BYTES_SHOWN)));
    if (!s->search->marks)
        (void)pl_left_out_add(s->list, s->index->id, key, text.text);
    if (s->search->found++ < LOGGED_MAX)
        pl_log(s->writer->evaluator->logger, PL_LOG_WARN, "a unique index has duplicates",
               "%.*s/%.*s, item %.*s: %s", NAME(s->table->name), NAME(s->index->name),
               NAME(pl_bytes_shortened(pl_str(key), KEY_BYTES_SHOWN)), text.text);
}

static int list_entry(const struct step *s, struct pl_item entry, uint64_t count)
{
    struct pl_buf key = { 0 }, value = { 0 };
    struct pl_arena arena = { 0 };
    int rc = pl_key_schema_write_json(&s->table->keys, entry, &arena, &key);

    if (rc == 0)
        rc = pl_key_schema_write_json(&s->index->keys, entry, &arena, &value);
    if (rc == 0)
        add_to_list(s, key.data, value.data, count);
    pl_buf_deinit(&key);
    pl_buf_deinit(&value);
    pl_arena_deinit(&arena);
    return rc;
}

static int mark(const struct step *s, struct pl_bytes count_key)
{
    struct pl_buf change = { 0 };
    int rc = pl_unique_mark(s->writer->view, count_key, &change);

    if (rc == 0)
        rc = pl_buf_status(&change);
    if (rc == 0 && change.len > 0)
        rc = s->writer->append(s->writer, (uint16_t)s->search->walk.partition, pl_buf_view(&change),
                               PL_JOURNAL_GROW);
    pl_buf_deinit(&change);
    return rc;
}

static int search_record(const struct step *s, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    int rc = pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        struct pl_key count_key;
        uint64_t count = 0;

        rc = pl_unique_key(s->index, &(struct pl_place){ key, entry.full_key }, &count_key);
        if (rc == 0)
            rc = pl_unique_get(s->writer->view, pl_key_view(&count_key), &count);
        if (count > 1)
            rc = list_entry(s, entry.item, count);
        if (rc == 0 && count > 1 && s->search->marks)
            rc = mark(s, pl_key_view(&count_key));
    }
    return rc != 0 ? rc : pl_walk_advance(&s->search->walk, key);
}

/* PL_ENOTFOUND: the partition has no more entries. */
static int search_partition(const struct step *s)
{
    const struct pl_walk *walk = &s->search->walk;
    struct pl_snapshot *snapshot = s->writer->view->snapshot;
    struct pl_bytes key, record;
    size_t size_bytes = 0;
    int rc = pl_walk_seek(walk, snapshot, &key, &record);

    for (int i = 0; rc == 0 && i < STEP_RECORDS && size_bytes < STEP_BYTES; i++) {
        if (!pl_walk_is_in_partition(walk, key))
            return PL_ENOTFOUND;
        size_bytes += record.len;
        rc = search_record(s, key, record);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &record);
    }
    return rc;
}

static int report(const struct step *s)
{
    uint64_t now_ns = pl_clock_monotonic_ns(s->writer->clock);

    if (now_ns < s->search->next_report_ns)
        return PL_STEP_IS_BLOCKED;
    s->search->next_report_ns = now_ns + REPORT_AGAIN_MS * PL_MS_NS;
    return s->writer->stop_fill(s->writer, pl_index_fill_id(s->index));
}

int pl_duplicate_search_step(struct pl_duplicate_search *search, struct pl_writer *writer,
                             const struct pl_table *table, const struct pl_index *index,
                             struct pl_left_out *list)
{
    struct step s = { search, writer, table, index, list };
    int rc;

    search->walk.space = (struct pl_keyspace){ PL_KIND_LOCAL_INDEX, index->id, writer->partition_count };
    if (search->waits_done < WAITS)
        return await_locks(search, writer->locks);
    if (index->has_claims)
        return await_queues(search, writer);
    if (search->found == 0)
        search->marks = (writer->catalog->features & PL_FEATURE_RELEASE_8) != 0;
    if (pl_walk_is_over(&search->walk))
        return search->found == 0 || search->marks ? PL_STEP_FINISHES : report(&s);
    rc = pl_writer_owns(writer, search->walk.partition) ? search_partition(&s) : PL_ENOTFOUND;
    if (rc != PL_ENOTFOUND)
        return rc;
    pl_walk_next_partition(&search->walk);
    return 0;
}
