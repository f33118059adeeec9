/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_WRITE_BUFFER_H
#define PL_NODE_PROCEDURE_WRITE_BUFFER_H

#include "model/transaction.h"

/** The writes of a function transaction, prepared and in order, until its commit. Zeroed memory is empty. */
struct pl_write_buffer {
    struct pl_operation *writes; /* room for PL_TRANSACTION_CHILDREN_MAX, allocated when first needed */
    uint32_t count;
    uint64_t size_bytes;
};

void pl_write_buffer_clear(struct pl_write_buffer *buffer);
void pl_write_buffer_deinit(struct pl_write_buffer *buffer);

/** Whether `request` is a *blind* write or batch: one whose reply does not depend on stored data. */
bool pl_write_is_blind(const struct pl_operation *request);

bool pl_write_buffer_has_room(const struct pl_write_buffer *buffer, const struct pl_operation *write,
                              const struct pl_item *image);

/**
 * Add a prepared PUT, UPDATE or DELETE to the buffer, which must have room. With an `image` from a dry run, the
 * buffer gets a final write of that image instead. What is needed is copied to `arena`, which must live until
 * the commit. A blind UPDATE is moved, and left empty with the reply of a success. PL_ENOMEM.
 */
int pl_write_buffer_add(struct pl_write_buffer *buffer, struct pl_arena *arena, struct pl_operation *write,
                        const struct pl_item *image, struct pl_call_site site);

/**
 * Find the writes that decide the state of the item at `place`: its last final write (engine/execute/commit.h) and
 * those after it. Returns their number. `out` may be NULL, and otherwise has room for all writes of the item.
 */
uint32_t pl_write_buffer_find(const struct pl_write_buffer *buffer, const struct pl_place *place,
                              struct pl_operation **out);

#endif
