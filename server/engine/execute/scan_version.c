/* SPDX-License-Identifier: MIT */
#include "engine/execute/scan_version.h"

#include "engine/execute/lock.h"
#include "storage/store/space_version.h"

#include <xxhash.h>

void pl_scan_version_ask(struct pl_operation *op, struct pl_bytes table_name, uint16_t partition,
                         uint32_t partition_count)
{
    op->asked.table_name = table_name;
    op->asked.read_seed = 1;
    op->asked.needs_leader = true;
    op->asked.walk = (struct pl_asked_walk){
        .has_segment = true, .segment = partition, .segment_count = partition_count, .select = PL_SELECT_COUNT
    };
}

/* 1 if the record has a write to the table. */
static int writes_table(struct pl_bytes key, struct pl_bytes value, uint32_t table_id)
{
    struct pl_lock_record record;
    struct pl_intent intent;
    int rc = pl_lock_record_read(key, value, &record);

    for (struct pl_fields in = { .rest = record.intents }; rc == 0 && pl_intent_take(&in, &intent);)
        rc = intent.table_id == table_id;
    return rc;
}

/* 1 if a transaction has prepared a write to the table's items in the partition. */
static int has_prepared_write(struct pl_read_context *context, uint32_t table_id, uint16_t partition)
{
    struct pl_keyspace space = { PL_KIND_LOCK, 0, context->partition_count };
    struct pl_bytes key, value;
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, partition, 0);
    rc = pl_snapshot_seek_in(context->snapshot, pl_key_view(&first), PL_KEY_KIND_BYTES, &key, &value);
    while (rc == 0 && pl_key_in_partition(key, &space, partition)) {
        rc = writes_table(key, value, table_id);
        if (rc == 0)
            rc = pl_snapshot_next(context->snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* The locks come first. One that is gone by then was resolved, which has changed the version. */
int pl_scan_version_answer(struct pl_read_context *context, struct pl_operation *op)
{
    struct pl_keyspace space = { PL_KIND_ITEM, op->plan.table->id, context->partition_count };
    uint16_t partition = pl_read_span(op, context->partition_count).first;
    int rc = has_prepared_write(context, space.id, partition);
    uint64_t version;
    struct pl_key key;

    if (rc != 0)
        return rc < 0 ? rc : 0;
    pl_key_partition_start(&key, &space, partition, 0);
    version = pl_snapshot_space_version(context->snapshot, pl_key_view(&key));
    if (version != 0)
        op->reply.count =
            XXH3_64bits_withSeed(&version, sizeof version, (uint64_t)op->reply.epoch << 32 | space.id) | 1;
    return 0;
}
