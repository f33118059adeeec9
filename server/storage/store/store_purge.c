/* SPDX-License-Identifier: MIT */
#include "storage/store/store_internal.h"

#include "storage/store/memtable.h"
#include "storage/store/page.h"
#include "storage/store/runs.h"

/* Learns which keyspaces are discarded (discards.h), and deletes their records from the tree. */

enum {
    STEP_RECORDS = 16 << 10,
    MARGIN_RECORDS = 1024, /* more than two leaves have: a delete may move records from the next leaf */
    SEEK_COST_RECORDS = 16,
    STEP_DIRTY_BYTES = 4 << 20, /* an estimate: emptied pages are not written */
};

/* ---- markers ---- */

static void start_over(struct pl_store *store)
{
    store->purge_from = pl_discards_next(&store->discards, 0);
    store->is_unwritable = store->is_stranded; /* a flush may no longer need the damaged page */
    if (store->runs == NULL || store->runs->current == NULL)
        return;
    store->runs->has_damage = false; /* it may lie in what is discarded now */
    store->runs->damaged_count = 0;
    pl_runs_count_discarded(store->runs);
}

static int read_markers(struct pl_store *store, struct pl_cursor *cursor)
{
    struct pl_bytes key;
    int rc = pl_cursor_seek_tree(cursor, pl_bytes(PL_DISCARD_PREFIX, PL_DISCARD_PREFIX_BYTES), 1, &key, NULL);

    while (rc == 0 && pl_discard_is_marker(key)) {
        rc = pl_discards_set(&store->discards, key, false);
        if (rc == 0)
            rc = pl_cursor_step_tree(cursor, 1, &key, NULL);
    }
    return rc == PL_ENOMEM ? rc : 0; /* a marker that cannot be read only costs disk space */
}

int pl_store_load_discards(struct pl_store *store)
{
    struct pl_reader *reader = NULL;
    struct pl_cursor *cursor = NULL;
    struct pl_txn *txn;
    int rc = pl_reader_open(store, &reader);

    if (rc == 0)
        rc = pl_reader_renew(reader, &txn);
    if (rc == 0)
        rc = pl_cursor_open(txn, &cursor);
    if (rc == 0)
        rc = read_markers(store, cursor);
    pl_cursor_close(cursor);
    pl_reader_close(reader);
    start_over(store);
    return rc;
}

int pl_store_add_discards(struct pl_store *store, const struct pl_memtable *table)
{
    const struct pl_memtable_node *node =
        pl_memtable_seek(table, pl_bytes(PL_DISCARD_PREFIX, PL_DISCARD_PREFIX_BYTES));
    uint64_t version = store->discards.version;
    struct pl_memtable_entry entry;
    int rc = 0;

    for (; rc == 0 && node != NULL && pl_discard_is_marker(pl_memtable_key(node));
         node = pl_memtable_next(node)) {
        pl_memtable_read(node, &entry);
        rc = pl_discards_set(&store->discards, entry.key, entry.tombstone);
    }
    if (store->discards.version != version)
        start_over(store);
    return rc;
}

/*
 * ---- looking before deleting ----
 *
 * A table is often dropped because it is damaged. A wrong checksum does not matter to a delete, but LMDB trusts the structure of its
 * pages. So a reader checks that first, and the rest of a span with a bad page stays in the file.
 */

struct purge {
    struct pl_store *store;
    struct pl_txn *txn, *reading;
    MDB_cursor *scout;         /* of `reading` */
    const uint8_t *sound_leaf; /* that was checked last */
    uint64_t span;
    size_t count;       /* of its records that may be deleted */
    uint64_t next_span; /* the same if it has more */
};

/* A delete frees the pages that a header names, so a wrong number there would give another record's pages away. */
static bool is_in_place(const struct pl_store_tree *tree, const uint8_t *page)
{
    return pl_page_number(page) == (uint64_t)(page - tree->map) / tree->page_bytes;
}

/* True if the record's value is at a page whose number differs in one bit. Then the damage is in the leaf's pointer. */
static bool is_value_elsewhere(const struct pl_store_tree *tree, struct pl_bytes key, const uint8_t *page,
                               size_t len)
{
    for (uint64_t bit = 1; bit <= tree->last_page; bit *= 2) {
        uint64_t number = pl_page_number(page) ^ bit;

        if (number + pl_page_run(page) <= tree->last_page + 1 &&
            pl_store_verify(key, pl_bytes(tree->map + number * tree->page_bytes + PL_PAGE_HEADER_BYTES, len),
                            NULL) == 0)
            return true;
    }
    return false;
}

static bool is_long_value_sound(const struct pl_store_tree *tree, struct pl_bytes key, struct pl_bytes stored)
{
    const uint8_t *page = (const uint8_t *)stored.data - PL_PAGE_HEADER_BYTES;

    return pl_page_flags(page) == PL_PAGE_OVERFLOW && is_in_place(tree, page) &&
           pl_page_run(page) == (PL_PAGE_HEADER_BYTES - 1 + stored.len) / tree->page_bytes + 1 &&
           (pl_store_verify(key, stored, NULL) == 0 || !is_value_elsewhere(tree, key, page, stored.len));
}

static bool can_delete(struct purge *purge, struct pl_bytes key, struct pl_bytes stored)
{
    const struct pl_store_tree *tree = &purge->reading->tree;
    const uint8_t *leaf;

    if (tree->txn_id == 0) /* only LMDB can read the pages */
        return pl_store_verify(key, stored, NULL) == 0;
    leaf = (const uint8_t *)key.data - (size_t)((const uint8_t *)key.data - tree->map) % tree->page_bytes;
    if (leaf != purge->sound_leaf && !pl_write_check_page(tree, leaf, PL_PAGE_LEAF))
        return false;
    purge->sound_leaf = leaf;
    return stored.data == key.data + key.len || is_long_value_sound(tree, key, stored);
}

static int seek_span(MDB_cursor *cursor, uint64_t span, char room[PL_SPAN_BYTES + 1], MDB_val *k, MDB_val *v)
{
    *k = (MDB_val){ .mv_size = pl_span_start(span, room).len, .mv_data = room };
    return mdb_cursor_get(cursor, k, v, MDB_SET_RANGE);
}

static uint64_t span_of(MDB_val key)
{
    return pl_span_of(pl_bytes(key.mv_data, key.mv_size));
}

/* Sets `count` and `next_span`. PL_ECORRUPT. */
static int scout_span(void *arg)
{
    struct purge *purge = arg;
    char room[PL_SPAN_BYTES + 1];
    MDB_val k, v;
    int rc = seek_span(purge->scout, purge->span, room, &k, &v);

    for (purge->count = 0; rc == 0 && span_of(k) == purge->span;
         rc = mdb_cursor_get(purge->scout, &k, &v, MDB_NEXT)) {
        if (!can_delete(purge, pl_bytes(k.mv_data, k.mv_size), pl_bytes(v.mv_data, v.mv_size)))
            return PL_ECORRUPT;
        if (++purge->count == STEP_RECORDS + MARGIN_RECORDS) {
            purge->count = STEP_RECORDS;
            purge->next_span = purge->span;
            return 0;
        }
    }
    if (rc != 0 || pl_store_is_own_key(pl_bytes(k.mv_data, k.mv_size)))
        purge->next_span = PL_SPAN_NONE;
    else
        purge->next_span =
            span_of(k) > purge->span && span_of(k) != PL_SPAN_NONE ? span_of(k) : purge->span + 1;
    return rc == 0 || rc == MDB_NOTFOUND ? 0 : PL_ECORRUPT;
}

/* ---- deleting ---- */

static int delete_records(struct purge *purge)
{
    char room[PL_SPAN_BYTES + 1];
    MDB_cursor *cursor;
    MDB_val k, v;
    int rc = mdb_cursor_open(purge->txn->mdb, purge->store->dbi, &cursor);

    if (rc != 0)
        return rc;
    rc = seek_span(cursor, purge->span, room, &k, &v);
    for (size_t left = purge->count; rc == 0 && left > 0 && span_of(k) == purge->span; left--) {
        if (pl_write_check_delete(purge->txn, pl_bytes(k.mv_data, k.mv_size)) != 0) {
            purge->next_span = purge->span + 1;
            break;
        }
        rc = mdb_cursor_del(cursor, 0);
        rc = rc != 0 ? rc : mdb_cursor_get(cursor, &k, &v, MDB_NEXT);
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int purge_spans(struct purge *purge, bool *has_deleted)
{
    const struct pl_discards *discards = &purge->store->discards;

    for (size_t cost = 0; cost < STEP_RECORDS && purge->span != PL_SPAN_NONE;
         cost += SEEK_COST_RECORDS + purge->count) {
        int rc;

        if (pl_store_note_read(purge->store, pl_guard_run_lmdb(scout_span, purge)) != 0) {
            purge->span = pl_discards_next(discards, purge->span + 1);
            break; /* LMDB refuses further reads in that transaction */
        }
        rc = purge->count == 0 ? 0 : delete_records(purge);
        if (rc != 0)
            return pl_txn_write_failed(purge->txn, rc);
        *has_deleted = *has_deleted || purge->count > 0;
        purge->span = pl_discards_next(discards, purge->next_span);
    }
    return 0;
}

static int purge_with_reader(struct purge *purge, bool *has_deleted)
{
    struct pl_reader *reader;
    int rc = pl_reader_open(purge->store, &reader);

    if (rc != 0)
        return rc == PL_ELIMIT ? PL_ENOMEM : rc;
    rc = pl_reader_renew(reader, &purge->reading);
    if (rc == 0)
        rc = pl_store_error_from_mdb(mdb_cursor_open(purge->reading->mdb, purge->store->dbi, &purge->scout));
    if (rc == 0) {
        (void)pl_txn_find_tree(purge->reading);
        rc = purge_spans(purge, has_deleted);
        mdb_cursor_close(purge->scout);
    }
    pl_reader_close(reader);
    return rc;
}

int pl_store_purge(struct pl_store *store, bool *has_committed)
{
    struct purge purge = { .store = store, .span = store->purge_from };
    bool has_deleted = false;
    int rc = pl_txn_begin(store, &purge.txn);

    if (rc != 0)
        return rc;
    purge.txn->dirty_bytes = STEP_DIRTY_BYTES;
    rc = purge_with_reader(&purge, &has_deleted);
    if (rc == 0 && has_deleted)
        rc = pl_txn_commit(purge.txn);
    else
        pl_txn_abort(purge.txn);
    if (rc == 0)
        store->purge_from = purge.span;
    *has_committed = rc == 0 && has_deleted;
    return rc;
}
