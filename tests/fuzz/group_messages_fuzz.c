/* SPDX-License-Identifier: MIT */
/* Any bytes as the messages between two groups, during a transaction and a delivery. The transaction is answered once. */
#include "../unit/support/cross_group_rig.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The same bytes as the stored records. */
static void read_records(struct pl_bytes bytes)
{
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];
    struct pl_bytes name = pl_lock_record_key(key, PL_KIND_LOCK, 0, (struct pl_lock_id){ 0 });
    struct pl_commit_record commit;
    struct pl_lock_record lock;
    struct pl_intent intent;

    (void)pl_commit_record_read(name, bytes, &commit);
    if (pl_lock_record_read(name, bytes, &lock) != 0)
        return;
    free(pl_lock_request_new(lock.keys, lock.priority));
    for (struct pl_fields in = { .rest = lock.intents }; pl_intent_take(&in, &intent);)
        PL_ASSERT(intent.pk.len + intent.tail.len < bytes.len);
}

/* The bytes come after each step of the transaction. The last rounds outlast its waits. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { ROUNDS = 8, QUICK_ROUNDS = 5 };
    static struct rig rigs[2];
    struct pl_operation transaction;
    struct pl_buf messages = { 0 };

    read_records(pl_bytes(data, size));
    rig_open(&rigs[0], 0);
    rig_open(&rigs[1], 1);
    rig_begin(&rigs[0], &transaction, 1, "SET G = 0");
    for (int round = 0; round < ROUNDS; round++) {
        struct rig *from = &rigs[round % 2], *to = &rigs[1 - round % 2];

        rig_take(from, &messages);
        rig_hear(to, pl_bytes(data, size));
        rig_hear(to, pl_buf_view(&messages));
        rig_pass_ms(to, round < QUICK_ROUNDS ? 1 : PL_RESOLVE_WAIT_MS);
    }
    PL_ASSERT(rigs[0].replies == 1);
    rig_close(&rigs[0]);
    rig_close(&rigs[1]);
    pl_operation_deinit(&transaction);
    pl_buf_deinit(&messages);
    return 0;
}
