/* SPDX-License-Identifier: MIT */
#include "engine/outbox/receiver.h"

#include "engine/catalog/catalog.h"
#include "engine/records/bucket.h"
#include "engine/records/change.h"
#include "engine/records/claim.h"

enum { KIND_AT = 2, ID_AT = 3 };

/* NULL: it was dropped. */
static const struct pl_index *index_of(const struct pl_table *table, const struct pl_outbox_entry *entry)
{
    for (uint32_t i = 0; table != NULL && i < table->index_count; i++)
        if (table->indexes[i].id == pl_get_be32(entry->place.key.data + ID_AT))
            return &table->indexes[i];
    return NULL;
}

/* The source does not know what is here, so the counts are derived from that. */
static void count(struct pl_buf *change, uint16_t target, const struct pl_outbox_entry *entry,
                  const struct pl_item *old)
{
    pl_change_count(
        change, target, pl_get_be32(entry->place.key.data + ID_AT), entry->has_item - (old != NULL),
        (int64_t)(entry->has_item ? entry->item.size_bytes : 0) - (old != NULL ? old->size_bytes : 0));
}

static int change_claim(struct pl_writer *writer, const struct pl_table *table,
                        const struct pl_outbox_entry *entry, struct pl_buf *change)
{
    const struct pl_index *index = index_of(table, entry);
    struct pl_arena arena = { 0 };
    struct pl_claim_change owner;
    int rc;

    if (!index->has_claims)
        return 0; /* it is no longer unique */
    rc = pl_claim_change_of(table, index, &entry->place, entry->has_item, &arena, &owner);
    if (rc == 0)
        rc = pl_claim_apply(writer->view, &owner, &arena, change, NULL);
    pl_arena_deinit(&arena);
    return rc;
}

static int write_entry(struct pl_writer *writer, const struct pl_table *table, uint16_t target,
                       const struct pl_outbox_entry *entry, struct pl_buf *change)
{
    const struct pl_item *item = entry->has_item ? &entry->item : NULL;
    struct pl_item old = { 0 };
    int rc = pl_place_get(&entry->place, writer->view, &old);

    if (rc != 0 && (rc != PL_ENOTFOUND || item == NULL))
        return rc == PL_ENOTFOUND ? 0 : rc;
    count(change, target, entry, rc == 0 ? &old : NULL);
    rc =
        entry->changes_claim && entry->has_item != (rc == 0) ? change_claim(writer, table, entry, change) : 0;
    return rc != 0 ? rc
                   : pl_place_set(&entry->place, writer->view, item, &writer->evaluator->scratch, change);
}

/* An item may have a thousand entries in one bucket. So those that follow `entry` in `in` are taken too, and it is written once. */
static int write_bucket(struct pl_writer *writer, uint16_t target, struct pl_outbox_entry entry,
                        struct pl_fields *in, bool *grows, struct pl_buf *change)
{
    struct pl_fields ahead = *in;
    struct pl_bucket bucket;
    struct pl_item old;
    int rc = pl_bucket_open(&bucket, entry.place.key, writer->view, &writer->evaluator->scratch);

    if (rc != 0)
        return rc;
    do {
        bool had = pl_bucket_set(&bucket, &entry.place, entry.has_item ? &entry.item : NULL, &old);

        count(change, target, &entry, had ? &old : NULL);
        *grows = *grows || entry.has_item;
        *in = ahead;
    } while (pl_outbox_take_entry(&ahead, &entry) && pl_bucket_takes(&bucket, &entry.place));
    return pl_bucket_close(&bucket, change);
}

static int append(struct pl_leader_turn *turn, uint16_t target, bool grows, struct pl_buf *change)
{
    int rc = pl_buf_status(change);

    if (rc == 0 && grows)
        rc = turn->space_error;
    if (rc == 0 && change->len > 0)
        rc = turn->writer.append(&turn->writer, target, pl_buf_view(change),
                                 grows ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK);
    pl_buf_clear(change);
    return rc;
}

/* Entries may share a bucket, so each is appended before the next is made. They are still applied together. */
int pl_outbox_apply(struct pl_leader_turn *turn, struct pl_outbox_pair pair, uint64_t number,
                    struct pl_bytes record)
{
    struct pl_fields in = { .rest = record };
    const struct pl_table *table = pl_tables_find_id(turn->writer.catalog->tables, pl_fields_take_u32(&in));
    struct pl_buf *change = &turn->writer.evaluator->change;
    struct pl_outbox_entry entry;
    bool grows = false;
    int rc = 0;

    pl_buf_clear(change);
    while (rc == 0 && pl_outbox_take_entry(&in, &entry)) {
        const char *key = entry.place.key.data;

        pl_fields_require(&in, pl_get_be16(key) == pair.target && key[KIND_AT] == PL_KIND_GLOBAL_INDEX);
        if (in.failed || index_of(table, &entry) == NULL)
            continue;
        rc = append(turn, pair.target, grows, change);
        if (rc == 0)
            rc = entry.has_item ? turn->space_error : 0;
        grows = entry.has_item;
        if (rc == 0)
            rc = entry.place.full.len == 0 || entry.changes_claim
                     ? write_entry(&turn->writer, table, pair.target, &entry, change)
                     : write_bucket(&turn->writer, pair.target, entry, &in, &grows, change);
    }
    if (rc != 0 || in.failed)
        return rc != 0 ? rc : PL_ECORRUPT;
    pl_inbox_put(change, pair, number);
    return append(turn, pair.target, grows, change);
}

/* Returns the last number applied. */
static uint64_t apply_next(struct pl_leader_turn *turn, struct pl_outbox_pair pair, uint64_t last,
                           struct pl_fields *in)
{
    uint64_t catalog_version = pl_fields_take_u64(in);

    /* An index that is not known here yet must not be taken for a dropped one. */
    if (catalog_version > turn->writer.catalog->tables->catalog_version)
        return last;
    for (uint64_t number = pl_fields_take_u64(in); pl_fields_remain(in) && number <= last + 1; number++) {
        struct pl_bytes record = pl_fields_take_sized(in);

        if (number == last + 1 && !in->failed && pl_outbox_apply(turn, pair, number, record) == 0)
            last = number;
    }
    return last;
}

void pl_outbox_receive(struct pl_leader_turn *turn, struct pl_rpc_queue *rpcs, uint16_t from,
                       struct pl_bytes body)
{
    struct pl_fields in = { .rest = body };
    struct pl_outbox_pair pair;
    uint64_t last = 0;
    bool is_owner;

    pair.source = (uint16_t)pl_fields_take(&in, 2, turn->writer.partition_count - 1);
    pair.target = (uint16_t)pl_fields_take(&in, 2, turn->writer.partition_count - 1);
    is_owner = pl_writer_owns(&turn->writer, pair.target);
    if (in.failed || (is_owner && pl_inbox_get(turn->writer.view, pair, &last) != 0))
        return;
    if (is_owner)
        last = apply_next(turn, pair, last, &in);
    pl_fields_put(&rpcs->message, pair.source, 2);
    pl_fields_put(&rpcs->message, pair.target, 2);
    pl_fields_put(&rpcs->message, is_owner, 1);
    pl_fields_put(&rpcs->message, last, 8);
    pl_rpc_queue_send(rpcs, from, PL_MESSAGE_DELIVERED, is_owner ? turn->newest_batch(turn) : 0);
}
