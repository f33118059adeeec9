/* SPDX-License-Identifier: MIT */
#include "node/router/records.h"

enum { PAGE_BYTES_MAX = 1 << 20 };

static int give(struct pl_operation *op, const struct pl_stream_record *stored, uint64_t *page_bytes)
{
    struct pl_reply_record record;
    int rc;

    pl_buf_clear(&op->reply_bytes);
    rc = pl_stream_record_to_reply(stored, &op->plan.table->keys, &op->reply_bytes, &record);
    if (rc != 0)
        return rc;
    *page_bytes += record.size_bytes;
    op->reply.count++;
    op->reply.position = stored->sequence;
    return op->record != NULL ? op->record(op, &record) : 0;
}

static int read_page(const struct pl_stream_walk *walk, struct pl_operation *op)
{
    struct pl_stream_record stored;
    uint64_t page_bytes = 0, gone;
    int rc;

    op->reply.position = op->asked.records.after;
    rc = pl_stream_seek(walk, op->asked.records.after + 1, &stored);
    while (rc == 0) {
        rc = give(op, &stored, &page_bytes);
        if (rc != 0)
            return rc;
        if (op->reply.count == op->asked.walk.limit || page_bytes >= PAGE_BYTES_MAX)
            break;
        rc = pl_stream_next(walk, &stored);
    }
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    rc = pl_stream_trimmed(walk, &gone);
    return rc == 0 && gone > op->asked.records.after ? PL_ETRIMMED : rc;
}

int pl_records_read(struct pl_snapshot *snapshot, const struct pl_sequences *sequences,
                    struct pl_operation *op)
{
    struct pl_stream_walk walk = { .snapshot = snapshot,
                                   .stream_id = op->asked.records.id,
                                   .partition = op->asked.records.partition };

    if (op->plan.table->stream_id != op->asked.records.id ||
        op->asked.records.partition >= sequences->partition_count)
        return PL_ENOTFOUND;
    switch (op->asked.records.from) {
    case PL_RECORDS_NEWEST:
        op->reply.position = pl_sequences_applied(sequences, op->asked.records.partition);
        return 0;
    case PL_RECORDS_LAST:
        return pl_stream_last(&walk, &op->reply.position);
    case PL_RECORDS_OLDEST:
        return pl_stream_trimmed(&walk, &op->reply.position);
    case PL_RECORDS_AFTER:
        break;
    }
    return read_page(&walk, op);
}

struct pl_table *pl_records_table(const struct pl_tables *tables, const struct pl_operation *op)
{
    const struct pl_closed_stream *closed = pl_tables_find_closed(tables, op->asked.records.id);

    return closed != NULL ? closed->table : pl_tables_find(tables, op->asked.table_name);
}
