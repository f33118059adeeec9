/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/execute/ranked_index.h"
#include "engine/records/rank.h"
#include "model/record.h"

/* Entries come in the order of their numbers. So only the records for the prefixes of the last one are still incomplete. */
struct check {
    struct pl_verify *verify;
    const struct pl_index *index;
    struct pl_key last; /* an entry's key, up to the end of its digits */
    size_t shared_len;
    struct prefix {
        struct pl_buf record; /* without the count of the last entry's next byte */
        uint32_t count;       /* of that */
    } prefixes[PL_NUMBER_ENCODED_MAX];
    int64_t unmatched; /* the records that the entries need, less the stored ones */
    bool is_wrong;
};

static int compare_record(struct check *c, size_t len, struct pl_buf *expected)
{
    struct pl_bytes stored;
    struct pl_key key;
    int rc = pl_buf_status(expected);

    pl_rank_key(pl_key_view(&c->last), len, &key);
    if (rc == 0)
        rc = pl_snapshot_get(c->verify->snapshot, pl_key_view(&key), &stored);
    c->is_wrong |= rc != 0 || !pl_bytes_equal(stored, pl_buf_view(expected));
    c->unmatched++;
    pl_buf_clear(expected);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/*
 * The next entry shares `common` bytes with the last. The record for those stays open if it has further digits. A negative number may
 * have none, because it comes after the longer ones.
 */
static int end_prefixes(struct check *c, size_t common, bool is_continued)
{
    int rc = 0;

    for (size_t len = common > c->shared_len ? common : c->shared_len; len < c->last.len && rc == 0; len++) {
        struct prefix *prefix = &c->prefixes[len - c->shared_len];

        pl_rank_append_count(&prefix->record, c->last.bytes[len], prefix->count);
        prefix->count = 0;
        if (len > common || !is_continued)
            rc = compare_record(c, len, &prefix->record);
    }
    return rc;
}

static int visit_entries(struct check *c, struct pl_bytes key, struct pl_bytes record)
{
    size_t shared_len = pl_ranked_shared_len(c->index, key), common = 0;
    size_t end = shared_len == 0 ? 0 : pl_rank_digits_end(key, shared_len);
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    uint32_t count = 0;
    int rc =
        end == 0 || end - shared_len > PL_NUMBER_ENCODED_MAX ? PL_ECORRUPT : pl_record_open(record, &cursor);

    while (rc == 0 && pl_record_next(&cursor, &entry))
        count++;
    while (common < end && common < c->last.len && c->last.bytes[common] == (uint8_t)key.data[common])
        common++;
    if (rc == 0)
        rc = end_prefixes(c, common, common < end);
    if (rc != 0)
        return rc;
    memcpy(c->last.bytes, key.data, end);
    c->last.len = (uint16_t)end;
    c->shared_len = shared_len;
    for (size_t i = 0; i < end - shared_len; i++)
        c->prefixes[i].count += count;
    return 0;
}

static int walk(struct check *c, enum pl_key_kind kind, uint16_t partition)
{
    struct pl_keyspace space = { kind, c->index->id, c->verify->partition_count };
    struct pl_snapshot *snapshot = c->verify->snapshot;
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    pl_key_partition_start(&start, &space, partition, 0);
    for (rc = pl_snapshot_seek_in(snapshot, pl_key_view(&start), PL_KEY_SPACE_BYTES, &key, &record);
         rc == 0 && pl_key_in_partition(key, &space, partition);
         rc = pl_snapshot_next(snapshot, &key, &record)) {
        c->unmatched -= kind == PL_KIND_RANK;
        rc = kind == PL_KIND_RANK ? 0 : visit_entries(c, key, record);
        pl_snapshot_release_step(snapshot);
        if (rc != 0)
            return rc;
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_verify_ranks(struct pl_verify *verify, const struct pl_table *table, const struct pl_index *index)
{
    struct check c = { .verify = verify, .index = index };
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++) {
        if (pl_verify_owns(verify, p))
            rc = walk(&c, PL_KIND_LOCAL_INDEX, (uint16_t)p);
        if (pl_verify_owns(verify, p) && rc == 0)
            rc = walk(&c, PL_KIND_RANK, (uint16_t)p);
    }
    if (rc == 0)
        rc = end_prefixes(&c, 0, false);
    for (size_t i = 0; i < PL_NUMBER_ENCODED_MAX; i++)
        pl_buf_deinit(&c.prefixes[i].record);
    if (rc == PL_ECORRUPT || (rc == 0 && (c.is_wrong || c.unmatched != 0)))
        pl_verify_fault(verify, "%.*s/%.*s: its ranks do not match its entries", (int)table->name.len,
                        table->name.data, (int)index->name.len, index->name.data);
    return rc == PL_ECORRUPT ? 0 : rc;
}
