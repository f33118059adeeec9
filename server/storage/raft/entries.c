/* SPDX-License-Identifier: MIT */
#include "storage/raft/entries.h"

#include "storage/journal/journal_record.h"

#include <stdlib.h>

enum { KEPT_BYTES = 32 << 20, SCRATCH_KEPT_BYTES = 1 << 20 };

static void close_cursor(struct pl_entries *entries)
{
    pl_journal_cursor_close(entries->cursor);
    entries->cursor = NULL;
}

static void drop_bytes(struct pl_entries *entries, struct pl_entry *entry)
{
    entries->kept_bytes -= entry->len;
    free(entry->bytes);
    entry->bytes = NULL;
    entry->len = 0;
}

void pl_entries_deinit(struct pl_entries *entries)
{
    for (size_t i = 0; i < entries->count; i++)
        free(entries->at[i].bytes);
    free(entries->at);
    close_cursor(entries);
    pl_buf_deinit(&entries->scratch);
    *entries = (struct pl_entries){ 0 };
}

const struct pl_entry *pl_entries_find(const struct pl_entries *entries, uint64_t index)
{
    return index < entries->first || index > pl_entries_last(entries) ? NULL
                                                                      : &entries->at[index - entries->first];
}

int pl_entries_reserve(struct pl_entries *entries, size_t count)
{
    size_t capacity = entries->capacity == 0 ? 64 : entries->capacity * 2;
    struct pl_entry *grown;

    if (entries->count + count <= entries->capacity)
        return 0;
    if (capacity < entries->count + count)
        capacity = entries->count + count;
    grown = realloc(entries->at, capacity * sizeof *grown);
    if (grown == NULL)
        return PL_ENOMEM;
    entries->at = grown;
    entries->capacity = capacity;
    return 0;
}

void pl_entries_add(struct pl_entries *entries, const struct pl_entry *entry)
{
    PL_ASSERT(entries->count < entries->capacity);
    entries->at[entries->count++] = *entry;
    entries->kept_bytes += entry->len;
}

void pl_entries_cut(struct pl_entries *entries, uint64_t index)
{
    PL_ASSERT(index >= entries->first);
    while (entries->count > 0 && pl_entries_last(entries) >= index)
        drop_bytes(entries, &entries->at[--entries->count]);
    if (entries->forgotten > entries->count)
        entries->forgotten = entries->count;
    if (entries->read >= index)
        close_cursor(entries);
}

void pl_entries_restart(struct pl_entries *entries, uint64_t first)
{
    pl_entries_cut(entries, entries->first);
    close_cursor(entries);
    entries->first = first;
}

void pl_entries_trim(struct pl_entries *entries, uint64_t index)
{
    size_t gone;

    if (index < entries->first)
        return;
    gone = index - entries->first + 1;
    PL_ASSERT(gone <= entries->count);
    for (size_t i = 0; i < gone; i++)
        drop_bytes(entries, &entries->at[i]);
    entries->count -= gone;
    memmove(entries->at, entries->at + gone, entries->count * sizeof *entries->at);
    entries->first += gone;
    entries->forgotten -= entries->forgotten < gone ? entries->forgotten : gone;
}

void pl_entries_forget(struct pl_entries *entries, uint64_t written)
{
    while (entries->kept_bytes > KEPT_BYTES && entries->forgotten < entries->count &&
           entries->at[entries->forgotten].end <= written)
        drop_bytes(entries, &entries->at[entries->forgotten++]);
}

/* ---- from the journal ------------------------------------------------------------------------------- */

/* The cursor stands behind the last entry that was read. What follows there up to the next one may be trimmed. */
static int aim(struct pl_entries *entries, struct pl_journal *journal, uint64_t index, struct pl_reason *why)
{
    uint64_t begin = pl_entries_find(entries, index)->begin;

    if (entries->cursor != NULL && entries->read + 1 == index &&
        pl_journal_cursor_position(entries->cursor) <= begin &&
        pl_journal_cursor_position(entries->cursor) >= pl_journal_start(journal))
        return 0;
    close_cursor(entries);
    return pl_journal_cursor_open(journal, begin, &entries->cursor, why);
}

/* Other entries' ENTRY records may stand between; changes that stand before one about members are a later entry's. */
static int gather(struct pl_entries *entries, const struct pl_entry *entry, struct pl_reason *why)
{
    struct pl_journal_record record;
    struct pl_entry_end end;
    int rc;

    pl_buf_clear(&entries->scratch);
    do {
        rc = pl_journal_cursor_next(entries->cursor, &record, why);
        if (rc != 0)
            return rc;
        if (record.kind == PL_JOURNAL_CHANGE && record.position >= entry->begin)
            pl_entry_add_record(&entries->scratch, &record);
    } while (pl_journal_cursor_position(entries->cursor) < entry->end);
    if (record.kind != PL_JOURNAL_ENTRY || !pl_entry_end_decode(record.payload, &end))
        return PL_ECORRUPT;
    if (end.change_count == 0)
        pl_buf_clear(&entries->scratch);
    pl_entry_add_record(&entries->scratch, &record);
    return pl_buf_status(&entries->scratch);
}

int pl_entries_read(struct pl_entries *entries, struct pl_journal *journal, uint64_t index,
                    struct pl_bytes *out, struct pl_reason *why)
{
    const struct pl_entry *entry = pl_entries_find(entries, index);
    int rc;

    if (entry == NULL || (entry->bytes == NULL && entry->end > pl_journal_written(journal)))
        return PL_ENOTFOUND;
    if (entry->bytes != NULL) {
        *out = pl_bytes(entry->bytes, entry->len);
        return 0;
    }
    if (entries->scratch.capacity > SCRATCH_KEPT_BYTES)
        pl_buf_deinit(&entries->scratch);
    rc = aim(entries, journal, index, why);
    if (rc == 0)
        rc = gather(entries, entry, why);
    if (rc != 0) {
        close_cursor(entries);
        pl_buf_deinit(&entries->scratch);
        return rc == PL_ENOTFOUND ? PL_ECORRUPT : rc;
    }
    entries->read = index;
    *out = pl_buf_view(&entries->scratch);
    return 0;
}
