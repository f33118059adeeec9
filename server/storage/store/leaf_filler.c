/* SPDX-License-Identifier: MIT */
#include "storage/store/leaf_filler.h"

#include "base/fields.h"
#include "storage/store/leaf_put.h"
#include "storage/store/store_internal.h"

static struct pl_bytes view_of(MDB_val val)
{
    return pl_bytes(val.mv_data, val.mv_size);
}

static MDB_val take_val(struct pl_fields *in)
{
    struct pl_bytes bytes = pl_fields_take_sized(in);

    return (MDB_val){ .mv_size = bytes.len, .mv_data = (void *)(uintptr_t)bytes.data };
}

static int write_taken(const struct pl_leaf_filler *filler, struct pl_txn *txn, bool deletes)
{
    struct pl_fields in = { .rest = pl_buf_view(&filler->taken) };
    MDB_cursor *cursor = NULL;
    int rc;

    pl_txn_close_cursor(txn);
    rc = deletes ? 0 : mdb_cursor_open(txn->mdb, txn->store->dbi, &cursor);
    while (in.rest.len > 0 && rc == 0) {
        MDB_val key = take_val(&in), value = take_val(&in);

        if (deletes)
            rc = mdb_del(txn->mdb, txn->store->dbi, &key, NULL);
        else if (pl_write_check_put(txn, view_of(key), value.mv_size) != 0)
            rc = MDB_CORRUPTED;
        else
            rc = pl_leaf_put(txn->store, cursor, &key, &value, 0);
    }
    if (cursor != NULL)
        mdb_cursor_close(cursor);
    return rc == 0 ? 0 : pl_txn_write_failed(txn, rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc);
}

int pl_leaf_filler_restore(struct pl_leaf_filler *filler, struct pl_txn *txn)
{
    int rc;

    if (filler->taken.len == 0)
        return 0;
    rc = write_taken(filler, txn, false);
    pl_buf_clear(&filler->taken);
    filler->put_bytes = txn->store->page_bytes; /* the next transaction may go on in this gap */
    return rc;
}

static int restore_up_to(struct pl_leaf_filler *filler, struct pl_txn *txn, struct pl_bytes key)
{
    return filler->taken.len > 0 && pl_bytes_compare(key, pl_buf_view(&filler->follower)) >= 0
               ? pl_leaf_filler_restore(filler, txn)
               : 0;
}

/*
 * LMDB does not tell where a leaf ends, so this goes by addresses. A wrong guess only costs some space or time. A damaged record stays
 * where it is.
 */
static bool step_in_leaf(struct pl_txn *txn, uintptr_t leaf, MDB_val *key, MDB_val *value)
{
    uint32_t page_bytes = txn->store->page_bytes;
    struct pl_bytes unused;

    return pl_write_check_step(txn, view_of(*key)) == 0 &&
           mdb_cursor_get(txn->putting, key, value, MDB_NEXT) == 0 && value->mv_size < page_bytes / 2 &&
           (uintptr_t)key->mv_data + page_bytes - leaf < 2 * (uintptr_t)page_bytes &&
           pl_store_verify(view_of(*key), view_of(*value), &unused) == 0;
}

/* If the same record follows as at the last look, all keys since then went into one gap. */
static int look_at_leaf(struct pl_leaf_filler *filler, struct pl_txn *txn)
{
    MDB_val key, value;
    uintptr_t leaf;

    if (mdb_cursor_get(txn->putting, &key, &value, MDB_GET_CURRENT) != 0)
        return 0;
    leaf = (uintptr_t)key.mv_data;
    if (!step_in_leaf(txn, leaf, &key, &value))
        return 0;
    if (!pl_bytes_equal(view_of(key), pl_buf_view(&filler->follower))) {
        pl_buf_clear(&filler->follower);
        pl_buf_append_bytes(&filler->follower, view_of(key));
        return pl_buf_status(&filler->follower);
    }
    do {
        if (pl_write_check_delete(txn, view_of(key)) != 0)
            break;
        pl_fields_put_sized(&filler->taken, view_of(key));
        pl_fields_put_sized(&filler->taken, view_of(value));
    } while (step_in_leaf(txn, leaf, &key, &value));
    return pl_buf_status(&filler->taken) != 0 ? PL_ENOMEM : write_taken(filler, txn, true);
}

int pl_leaf_filler_put(struct pl_leaf_filler *filler, struct pl_txn *txn, struct pl_bytes key,
                       struct pl_bytes value)
{
    int rc = restore_up_to(filler, txn, key);

    if (rc == 0)
        rc = pl_txn_put(txn, key, value);
    filler->put_bytes += key.len + value.len;
    if (rc != 0 || filler->put_bytes < txn->store->page_bytes || filler->taken.len > 0)
        return rc;
    filler->put_bytes = 0;
    return look_at_leaf(filler, txn);
}

int pl_leaf_filler_delete(struct pl_leaf_filler *filler, struct pl_txn *txn, struct pl_bytes key)
{
    int rc = restore_up_to(filler, txn, key);

    if (rc == 0)
        rc = pl_txn_delete(txn, key);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

void pl_leaf_filler_deinit(struct pl_leaf_filler *filler)
{
    pl_buf_deinit(&filler->follower);
    pl_buf_deinit(&filler->taken);
}
