/* SPDX-License-Identifier: MIT */
#include "storage/store/tree_writer.h"

#include "storage/store/leaf_filler.h"
#include "storage/store/write_behind.h"

#include <stdlib.h>

constexpr uint64_t DIRTY_BYTES_MAX = 4 << 20;

struct pl_tree_writer {
    struct pl_store *store;
    struct pl_txn *txn; /* NULL: all is committed */
    struct pl_leaf_filler filler;
    struct pl_buf last_key;
    struct pl_write_behind behind;
    bool is_finished;
};

struct pl_tree_writer *pl_tree_writer_new(struct pl_store *store)
{
    struct pl_tree_writer *writer = calloc(1, sizeof *writer);

    if (writer != NULL) {
        writer->store = store;
        pl_write_behind_init(&writer->behind, store);
    }
    return writer;
}

void pl_tree_writer_free(struct pl_tree_writer *writer)
{
    if (writer == NULL)
        return;
    pl_txn_abort(writer->txn);
    if (!writer->is_finished)
        (void)pl_write_behind_deinit(&writer->behind);
    pl_leaf_filler_deinit(&writer->filler);
    pl_buf_deinit(&writer->last_key);
    free(writer);
}

int pl_tree_writer_put(struct pl_tree_writer *writer, struct pl_bytes key, struct pl_bytes value)
{
    int rc = writer->txn == NULL ? pl_txn_begin(writer->store, &writer->txn) : 0;

    if (rc == 0 && pl_bytes_compare(key, pl_buf_view(&writer->last_key)) <= 0)
        rc = pl_leaf_filler_restore(&writer->filler, writer->txn);
    if (rc != 0)
        return rc;
    pl_buf_clear(&writer->last_key);
    pl_buf_append_bytes(&writer->last_key, key);
    rc = pl_buf_status(&writer->last_key);
    return rc != 0 ? rc : pl_leaf_filler_put(&writer->filler, writer->txn, key, value);
}

bool pl_tree_writer_is_due(const struct pl_tree_writer *writer)
{
    return writer->txn != NULL && pl_txn_dirty_bytes(writer->txn) >= DIRTY_BYTES_MAX;
}

int pl_tree_writer_commit(struct pl_tree_writer *writer)
{
    int rc = writer->txn == NULL ? 0 : pl_leaf_filler_restore(&writer->filler, writer->txn);

    if (rc != 0 || writer->txn == NULL)
        return rc;
    rc = pl_txn_commit(writer->txn);
    writer->txn = NULL;
    if (rc == 0)
        pl_write_behind_add(&writer->behind, false);
    return rc;
}

int pl_tree_writer_finish(struct pl_tree_writer *writer)
{
    int rc = pl_tree_writer_commit(writer);

    if (rc != 0)
        return rc;
    writer->is_finished = true;
    return pl_write_behind_deinit(&writer->behind);
}
