/* SPDX-License-Identifier: MIT */
#include "engine/records/due_notes.h"

constexpr size_t BYTES_MAX = 1 << 20;

void pl_due_notes_init(struct pl_due_notes *notes)
{
    *notes = (struct pl_due_notes){ .are_lost = true };
    pthread_mutex_init(&notes->lock, NULL);
}

void pl_due_notes_deinit(struct pl_due_notes *notes)
{
    pl_buf_deinit(&notes->all);
    pthread_mutex_destroy(&notes->lock);
}

bool pl_due_notes_add(struct pl_due_notes *notes, struct pl_due_note note)
{
    bool is_first;

    pthread_mutex_lock(&notes->lock);
    is_first = notes->all.len == 0 && !notes->are_lost;
    if (!notes->are_lost)
        pl_buf_append(&notes->all, &note, sizeof note);
    if (notes->all.len > BYTES_MAX || pl_buf_status(&notes->all) != 0) {
        pl_buf_deinit(&notes->all);
        notes->are_lost = true;
    }
    pthread_mutex_unlock(&notes->lock);
    return is_first;
}

void pl_due_notes_lose(struct pl_due_notes *notes)
{
    pthread_mutex_lock(&notes->lock);
    notes->are_lost = true;
    pthread_mutex_unlock(&notes->lock);
}

bool pl_due_notes_are_empty(struct pl_due_notes *notes)
{
    bool are_empty;

    pthread_mutex_lock(&notes->lock);
    are_empty = notes->all.len == 0 && !notes->are_lost;
    pthread_mutex_unlock(&notes->lock);
    return are_empty;
}

bool pl_due_notes_take(struct pl_due_notes *notes, struct pl_buf *out)
{
    struct pl_buf empty = *out;
    bool are_whole;

    pthread_mutex_lock(&notes->lock);
    *out = notes->all;
    notes->all = empty;
    are_whole = !notes->are_lost;
    notes->are_lost = false;
    pthread_mutex_unlock(&notes->lock);
    return are_whole;
}
