/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/execute/lock.h"
#include "engine/records/outbox.h"

struct transit_walk {
    struct pl_verify *verify;
    struct pl_outbox_pair pair; /* of the last queue */
    struct pl_outbox_head left; /* of that queue: the records that have not come yet */
};

static void end_queue(struct transit_walk *walk)
{
    if (walk->left.removed != walk->left.drawn)
        pl_verify_fault(walk->verify,
                        "partition %u: its queue of index entries for partition %u lacks a record",
                        walk->pair.source, walk->pair.target);
    walk->left = (struct pl_outbox_head){ 0 };
}

static bool is_valid_record(struct pl_bytes record)
{
    struct pl_fields in = { .rest = record };
    struct pl_outbox_entry entry;

    (void)pl_fields_take_u32(&in);
    while (pl_outbox_take_entry(&in, &entry))
        continue;
    return !in.failed;
}

static bool is_valid_head(struct pl_bytes value, struct pl_outbox_head *left)
{
    if (pl_outbox_read_head(value, left) != 0)
        return false;
    if (left->record.len == 0)
        return true;
    left->removed++;
    return is_valid_record(left->record);
}

static bool is_valid_in_queue(struct transit_walk *walk, struct pl_bytes key, struct pl_bytes value)
{
    uint8_t next[PL_OUTBOX_KEY_BYTES];
    struct pl_outbox_pair pair;

    if (pl_outbox_read_head_key(key, &pair)) {
        end_queue(walk);
        walk->pair = pair;
        return is_valid_head(value, &walk->left);
    }
    return walk->left.removed != walk->left.drawn &&
           pl_bytes_equal(key, pl_outbox_key(next, walk->pair, ++walk->left.removed)) &&
           is_valid_record(value);
}

static bool is_valid_lock(struct pl_bytes key, struct pl_bytes value)
{
    struct pl_lock_record lock;
    struct pl_fields in = { 0 };
    struct pl_intent intent;

    if (pl_lock_record_read(key, value, &lock) != 0)
        return false;
    for (in.rest = lock.intents; pl_intent_take(&in, &intent);)
        pl_fields_require(&in, intent.partition == lock.partition);
    return !in.failed;
}

static int verify_record(void *state, struct pl_bytes key, struct pl_bytes value)
{
    struct transit_walk *walk = state;
    struct pl_commit_record commit;
    const char *what = NULL;

    if (key.data[2] == PL_KIND_OUTBOX && !is_valid_in_queue(walk, key, value))
        what = "a record in a queue of index entries";
    else if (key.data[2] == PL_KIND_INBOX && value.len != sizeof(uint64_t))
        what = "the count of delivered index entries";
    else if (key.data[2] == PL_KIND_LOCK && !is_valid_lock(key, value))
        what = "a transaction's lock";
    else if (key.data[2] == PL_KIND_COMMIT && pl_commit_record_read(key, value, &commit) != 0)
        what = "a transaction's commit record";
    if (what != NULL)
        pl_verify_fault(walk->verify, "partition %u: %s is malformed", pl_get_be16(key.data), what);
    return 0;
}

int pl_verify_transit(struct pl_verify *verify)
{
    struct transit_walk walk = { .verify = verify };
    int rc;

    if (verify->ownership == NULL)
        return 0;
    rc = pl_transit_count(verify->snapshot, verify->ownership, verify->partition_count, &verify->transit);
    if (rc == 0)
        rc = pl_transit_each(verify->snapshot, verify->ownership, verify->partition_count, verify_record,
                             &walk);
    end_queue(&walk);
    if (rc == PL_ECORRUPT)
        pl_verify_fault(verify, "a record of a queue or of a transaction failed its checksum");
    return rc == PL_ECORRUPT ? 0 : rc;
}
