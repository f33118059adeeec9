/* SPDX-License-Identifier: MIT */
#include "storage/store/run_writer.h"

#include "storage/store/run_lookup.h"
#include "storage/store/store_internal.h"

enum { SAMPLE_ONE_IN = 16 };

void pl_run_writer_deinit(struct pl_run_writer *writer)
{
    pl_piece_writer_close(writer->piece);
    writer->piece = NULL;
    pl_run_deinit(&writer->finished, &writer->runs->folder);
}

static int finish_piece(struct pl_run_writer *writer, struct pl_reason *why)
{
    struct pl_piece *piece;
    int rc = pl_piece_writer_finish(writer->piece, &piece, why);

    pl_piece_writer_close(writer->piece);
    writer->piece = NULL;
    if (rc != 0 || pl_run_append(&writer->finished, piece) == 0)
        return rc;
    pl_piece_remove(&writer->runs->folder, piece->facts.number);
    pl_piece_free(piece);
    return PL_ENOMEM;
}

int pl_run_writer_finish(struct pl_run_writer *writer, struct pl_reason *why)
{
    return writer->piece == NULL ? 0 : finish_piece(writer, why);
}

/* A look into the older runs costs more than writing a small record. So after the first few of a span, one stands for several. */
static uint64_t estimate_dead_bytes(struct pl_run_writer *writer, const struct pl_run_record *record)
{
    const struct pl_run_list *list = writer->runs->current;

    if (record->value.len >= PL_PIECE_BLOCK_BYTES)
        return pl_run_lookup_hidden_bytes(list, writer->older, record);
    if (pl_span_of(record->key) != writer->span) {
        writer->span = pl_span_of(record->key);
        writer->span_count = 0;
    }
    if (++writer->span_count < SAMPLE_ONE_IN || writer->span_count % SAMPLE_ONE_IN == 0)
        writer->sampled_bytes = pl_run_lookup_hidden_bytes(list, writer->older, record);
    return writer->sampled_bytes + (record->is_tombstone ? pl_run_record_bytes(record) : 0);
}

static bool is_needed(const struct pl_run_writer *writer, const struct pl_run_record *record)
{
    if (pl_discards_have(&writer->runs->store->discards, pl_span_of(record->key)))
        return false;
    return !record->is_tombstone ||
           (!writer->takes_tree && pl_run_lookup_may_have(writer->runs->current, writer->older, record->key));
}

int pl_run_writer_add(struct pl_run_writer *writer, const struct pl_run_record *record, struct pl_reason *why)
{
    struct pl_runs *runs = writer->runs;
    int rc = 0;

    if (record->key.len > PL_STORE_KEY_MAX || record->value.len > PL_STORE_VALUE_MAX)
        return record->is_tombstone ? 0 : PL_EINVALID;
    if (!is_needed(writer, record))
        return 0;
    if (writer->piece == NULL)
        rc = pl_piece_writer_open(&runs->folder, runs->next_number++, &writer->piece, why);
    if (rc == 0)
        rc = pl_piece_writer_add(writer->piece, record, estimate_dead_bytes(writer, record), why);
    return rc == 0 && pl_piece_writer_is_full(writer->piece, writer->piece_bytes) ? finish_piece(writer, why)
                                                                                  : rc;
}

int pl_run_writer_move_to(struct pl_run_writer *writer, struct pl_run *run, struct pl_reason *why)
{
    int rc = pl_run_writer_finish(writer, why);

    for (uint32_t i = 0; i < writer->finished.piece_count && rc == 0; i++)
        rc = pl_run_append(run, writer->finished.pieces[i]);
    pl_run_writer_deinit(writer);
    return rc;
}

int pl_run_writer_commit(struct pl_run_writer *writer, struct pl_txn *txn, struct pl_reason *why)
{
    struct pl_runs *runs = writer->runs;
    struct pl_run_list *next;
    int rc;

    if (writer->piece == NULL && writer->finished.piece_count == 0)
        return txn == NULL ? 0 : pl_txn_commit(txn);
    next = pl_run_list_copy(runs->current);
    rc = next == NULL ? PL_ENOMEM : pl_run_list_insert(next, 0);
    if (rc == 0)
        rc = pl_run_writer_move_to(writer, &next->runs[0], why);
    if (rc == 0 && txn == NULL)
        rc = pl_txn_begin(runs->store, &txn);
    if (rc != 0) {
        pl_txn_abort(txn);
        pl_run_list_free(next, &runs->folder);
        return rc;
    }
    next->flush_count++;
    return pl_runs_commit(runs, txn, next, why);
}
