/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_DUE_NOTES_H
#define PL_ENGINE_RECORDS_DUE_NOTES_H

#include "base/bytes.h"

#include <pthread.h>

/** A shard's news of scheduled calls (model/schedule.h), for the thread that submits them. Any thread may use it. */
struct pl_due_note {
    uint64_t slot;
    uint32_t expiry_id;
    uint16_t partition;
};

struct pl_due_notes {
    pthread_mutex_t lock;
    struct pl_buf all; /* of struct pl_due_note */
    bool are_lost;     /* the reader must look everywhere */
};

void pl_due_notes_init(struct pl_due_notes *notes);
void pl_due_notes_deinit(struct pl_due_notes *notes);

/** An entry has become visible. True: it is the first news, so the reader must be woken. Too many notes are lost. */
bool pl_due_notes_add(struct pl_due_notes *notes, struct pl_due_note note);

/** Entries may have come without a note. */
void pl_due_notes_lose(struct pl_due_notes *notes);

bool pl_due_notes_are_empty(struct pl_due_notes *notes);

/** Exchange the notes for the empty `out`. False: some were lost. */
bool pl_due_notes_take(struct pl_due_notes *notes, struct pl_buf *out);

#endif
