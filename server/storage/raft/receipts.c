/* SPDX-License-Identifier: MIT */
#include "storage/raft/receipts.h"

/* A new member takes an unused place, or else that of the one that is furthest behind, which has left the group. */
static uint32_t find_place(struct pl_receipts *receipts, uint16_t member)
{
    uint32_t lowest = 0;

    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++) {
        if (receipts->each[i].member == member)
            return i;
        if (receipts->pending[i].stored.entry < receipts->pending[lowest].stored.entry)
            lowest = i;
    }
    receipts->each[lowest] = (struct pl_receipt){ .member = member };
    receipts->pending[lowest] = (struct pl_receipt_pending){ 0 };
    return lowest;
}

void pl_receipts_hear(struct pl_receipts *receipts, uint64_t lead_term,
                      const struct pl_consensus_message *message)
{
    struct pl_receipt_pending *pending;

    if (message->kind != PL_CONSENSUS_APPEND_REPLY || !message->granted || message->copying ||
        message->term != lead_term || message->index_term == 0)
        return;
    pending = &receipts->pending[find_place(receipts, message->from)];
    if (pending->term != lead_term)
        *pending = (struct pl_receipt_pending){ .term = lead_term };
    pl_mark_raise(&pending->stored, (struct pl_mark){ .run = message->index_term, .entry = message->stored });
}

/* An entry that was acknowledged in an earlier term may have been replaced since. */
void pl_receipts_commit(struct pl_receipts *receipts, uint64_t lead_term, uint64_t commit)
{
    for (uint32_t i = 0; i < PL_CONSENSUS_PEERS_MAX; i++) {
        struct pl_mark mark = receipts->pending[i].stored;

        if (receipts->pending[i].term != lead_term)
            continue;
        mark.entry = mark.entry < commit ? mark.entry : commit;
        pl_mark_raise(&receipts->each[i].mark, mark);
    }
}
