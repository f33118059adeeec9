/* SPDX-License-Identifier: MIT */
#include "storage/store/findings.h"

#include "storage/store/run_list.h"
#include "storage/store/store_internal.h"

uint64_t pl_store_count_findings(const struct pl_store *store)
{
    return atomic_load(&store->finding_count);
}

bool pl_store_has_findings(const struct pl_store *store)
{
    return atomic_load(&store->finding_count) > atomic_load(&store->cleared_count);
}

void pl_store_clear_findings(struct pl_store *store, uint64_t count)
{
    if (!atomic_load(&store->is_unwritable) && !atomic_load(&store->broken))
        atomic_store(&store->cleared_count, count);
}

int pl_txn_verify_older_piece(struct pl_txn *txn, uint64_t *number, size_t *size_bytes)
{
    const struct pl_run_list *list = txn->runs;
    const struct pl_piece *next = NULL;

    for (uint32_t r = 0; list != NULL && r < list->count; r++) {
        for (uint32_t i = 0; i < list->runs[r].piece_count; i++) {
            const struct pl_piece *piece = list->runs[r].pieces[i];

            if (piece->facts.number < *number && (next == NULL || piece->facts.number > next->facts.number))
                next = piece;
        }
    }
    if (next == NULL)
        return PL_ENOTFOUND;
    *number = next->facts.number;
    *size_bytes = next->facts.file_bytes;
    return pl_piece_is_intact(next) ? 0 : pl_store_note_read(txn->store, PL_ECORRUPT);
}
