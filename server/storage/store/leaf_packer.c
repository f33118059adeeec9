/* SPDX-License-Identifier: MIT */
#include "storage/store/leaf_packer.h"

#include "base/fields.h"
#include "storage/store/leaf_put.h"
#include "storage/store/page.h"
#include "storage/store/page_loader.h"
#include "storage/store/store_internal.h"

enum {
    WINDOW_LEAVES = 192,
    EDGE_LEAVES = 2,     /* the first and the last leaf of a window stay partly empty */
    FILL_PERCENT = 96,   /* so that a record can grow a little without a split */
    WORTH_PERCENT = 90,  /* of the changed leaves, which the packed ones may take at most */
    READ_FACTOR_MAX = 8, /* leaves that are read for each changed one */
    COPY_FACTOR_MAX = 3, /* times the bytes of the packed leaves, because long values are copied too */
    NODE_BYTES = PL_PAGE_NODE_HEADER_BYTES + 2, /* with its slot */
};

/* Deals ascending records to leaves. */
struct layout {
    int64_t room_bytes, used_bytes, leaves;
};

struct packing {
    struct pl_leaf_packer *packer;
    const struct pl_store *store;
    MDB_cursor *cursor;
    int64_t leaves_max;
};

static struct pl_bytes view_of(MDB_val val)
{
    return pl_bytes(val.mv_data, val.mv_size);
}

static MDB_val val_of(struct pl_bytes bytes)
{
    return (MDB_val){ .mv_size = bytes.len, .mv_data = (void *)(uintptr_t)bytes.data };
}

static int64_t room_of(const struct pl_store *store)
{
    return (int64_t)store->page_bytes - PL_PAGE_HEADER_BYTES - pl_leaf_put_margin_bytes(store);
}

static int64_t count_leaves(const struct pl_txn *txn)
{
    MDB_stat tree;

    return mdb_stat(txn->mdb, txn->store->dbi, &tree) == 0 ? (int64_t)tree.ms_leaf_pages : 0;
}

/* Returns true if the record begins a leaf. */
static bool lay_out(struct layout *layout, const struct pl_store *store, MDB_val key, MDB_val value)
{
    int64_t bytes = pl_write_check_node_bytes(store, key.mv_size, value.mv_size);
    bool is_first = layout->leaves == 0 || layout->used_bytes + bytes > layout->room_bytes ||
                    layout->used_bytes + bytes / 2 > layout->room_bytes * FILL_PERCENT / 100;

    layout->leaves += is_first;
    layout->used_bytes = bytes + (is_first ? 0 : layout->used_bytes);
    return is_first;
}

static int64_t copy_bytes_max(const struct packing *packing)
{
    return COPY_FACTOR_MAX * packing->leaves_max * room_of(packing->store);
}

/* Any failure means that the window stays as it is. A damaged key would go back to another place, so checksums are verified. */
static int copy_records(void *arg)
{
    const struct packing *packing = arg;
    struct pl_leaf_packer *packer = packing->packer;
    struct layout layout = { .room_bytes = room_of(packing->store) };
    size_t bytes_max = (size_t)copy_bytes_max(packing);
    MDB_val key = val_of(packer->first), value;
    struct pl_bytes unused;
    int rc = mdb_cursor_get(packing->cursor, &key, &value, MDB_SET_RANGE);

    pl_buf_clear(&packer->records);
    while (rc == 0 && pl_bytes_compare(view_of(key), packer->last) <= 0) {
        (void)lay_out(&layout, packing->store, key, value);
        if (layout.leaves > packing->leaves_max || packer->records.len + value.mv_size > bytes_max)
            return PL_ELIMIT;
        if (pl_store_verify(view_of(key), view_of(value), &unused) != 0)
            return PL_ECORRUPT;
        pl_fields_put_sized(&packer->records, view_of(key));
        pl_fields_put_sized(&packer->records, view_of(value));
        rc = mdb_cursor_get(packing->cursor, &key, &value, MDB_NEXT);
    }
    return rc == 0 || rc == MDB_NOTFOUND ? pl_buf_status(&packer->records) : PL_ECORRUPT;
}

/*
 * LMDB cannot be told where to split. But it leaves ascending records of half a page one to a leaf. So the first key of each planned leaf
 * goes in with such a placeholder, and then all records find their leaf ready.
 */
static int put_placeholder(const struct packing *packing, MDB_val key)
{
    MDB_val value = { .mv_size = (packing->store->page_bytes - PL_PAGE_HEADER_BYTES) / 2 - NODE_BYTES -
                                 key.mv_size };
    int rc = pl_leaf_put(packing->store, packing->cursor, &key, &value, MDB_RESERVE);

    if (rc == 0)
        memset(value.mv_data, 0, value.mv_size);
    return rc;
}

static int delete_record(const struct packing *packing, MDB_val key)
{
    MDB_val value;
    int rc = mdb_cursor_get(packing->cursor, &key, &value, MDB_SET);

    return rc != 0 ? rc : mdb_cursor_del(packing->cursor, 0);
}

enum pass { DELETE_RECORDS, PUT_PLACEHOLDERS, PUT_RECORDS, PASS_COUNT };

/* Returns LMDB's error. */
static int run_pass(const struct packing *packing, enum pass pass)
{
    struct pl_fields in = { .rest = pl_buf_view(&packing->packer->records) };
    struct layout layout = { .room_bytes = room_of(packing->store) };
    int rc = 0;

    while (in.rest.len > 0 && rc == 0) {
        MDB_val key = val_of(pl_fields_take_sized(&in)), value = val_of(pl_fields_take_sized(&in));

        if (pass == DELETE_RECORDS)
            rc = delete_record(packing, key);
        else if (pass == PUT_RECORDS)
            rc = pl_leaf_put(packing->store, packing->cursor, &key, &value, 0);
        else if (lay_out(&layout, packing->store, key, value))
            rc = put_placeholder(packing, key);
    }
    return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
}

/* It reads no page: the unchanged leaves of the window are taken to be as full as the changed ones. */
static bool seems_worthwhile(const struct packing *packing)
{
    const struct pl_write_totals *now = &packing->store->write_check.totals,
                                 *before = &packing->packer->before;
    int64_t leaves = now->leaves - before->leaves, bytes = now->leaf_bytes - before->leaf_bytes;
    int64_t skipped = now->skipped_leaves - before->skipped_leaves;

    if (leaves > 0)
        bytes += bytes / leaves * skipped;
    return packing->leaves_max > 0 && skipped < READ_FACTOR_MAX * packing->leaves_max &&
           bytes <= packing->leaves_max * room_of(packing->store) * FILL_PERCENT / 100;
}

/* The check sees the last commit, which still has the long values that the window's writes have replaced. */
static bool check_window(const struct packing *packing, struct pl_txn *txn, int64_t leaves_max, bool is_cold)
{
    const struct pl_leaf_packer *packer = packing->packer;
    const struct pl_write_totals *now = &txn->store->write_check.totals;

    if (is_cold && now->skipped_leaves > packer->before.skipped_leaves)
        pl_page_loader_request_range(txn, packer->first, packer->last, leaves_max);
    return pl_write_check_range(txn, packer->first, packer->last, leaves_max,
                                copy_bytes_max(packing) + now->value_bytes - packer->before.value_bytes);
}

static int pack(struct pl_leaf_packer *packer, struct pl_txn *txn, bool is_cold)
{
    int64_t old_leaves = txn->store->write_check.totals.leaves - packer->before.leaves;
    int64_t new_leaves = old_leaves + count_leaves(txn) - packer->leaves_before;
    struct packing packing = { .packer = packer,
                               .store = txn->store,
                               .leaves_max = (new_leaves - EDGE_LEAVES) * WORTH_PERCENT / 100 };
    int rc = 0;

    if (!seems_worthwhile(&packing) ||
        !check_window(&packing, txn, old_leaves + READ_FACTOR_MAX * new_leaves, is_cold) ||
        mdb_cursor_open(txn->mdb, txn->store->dbi, &packing.cursor) != 0)
        return 0;
    if (pl_guard_run_lmdb(copy_records, &packing) == 0) {
        pl_txn_close_cursor(txn);
        for (int pass = 0; pass < PASS_COUNT && rc == 0; pass++)
            rc = run_pass(&packing, (enum pass)pass);
    }
    mdb_cursor_close(packing.cursor);
    return rc == 0 ? 0 : pl_txn_write_failed(txn, rc);
}

/* ---- the interface ---- */

bool pl_leaf_packer_is_due(const struct pl_leaf_packer *packer, const struct pl_txn *txn, struct pl_bytes key)
{
    const struct pl_write_totals *now = &txn->store->write_check.totals;

    return packer->first.len > 0 &&
           (pl_span_of(key) != pl_span_of(packer->first) ||
            now->leaves - packer->before.leaves >= WINDOW_LEAVES ||
            now->leaf_bytes - packer->before.leaf_bytes >= WINDOW_LEAVES * room_of(txn->store));
}

void pl_leaf_packer_add(struct pl_leaf_packer *packer, struct pl_txn *txn, struct pl_bytes key)
{
    if (packer->first.len == 0) {
        packer->first = key;
        packer->before = txn->store->write_check.totals;
        packer->leaves_before = count_leaves(txn);
    } else if (packer->last.data == packer->first.data) {
        /* The leaves on the way to the first key are outside the window. */
        packer->before.skipped_leaves = txn->store->write_check.totals.skipped_leaves;
    }
    packer->last = key;
}

int pl_leaf_packer_pack(struct pl_leaf_packer *packer, struct pl_txn *txn, bool is_cold)
{
    int rc = packer->first.len == 0 ? 0 : pack(packer, txn, is_cold);

    packer->first.len = 0;
    return rc;
}

void pl_leaf_packer_deinit(struct pl_leaf_packer *packer)
{
    pl_buf_deinit(&packer->records);
}
