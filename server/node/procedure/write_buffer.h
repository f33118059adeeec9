/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_WRITE_BUFFER_H
#define PL_NODE_PROCEDURE_WRITE_BUFFER_H

#include "model/blind_write.h"
#include "model/transaction.h"

/* One more than a commit takes, because a write is added before it is combined with an earlier one. */
enum { PL_WRITE_BUFFER_SLOTS = PL_TRANSACTION_CHILDREN_MAX + 1 };

/** The writes of a function transaction, prepared and in order, until its commit. Zeroed memory is empty. */
struct pl_write_buffer {
    struct pl_operation *writes; /* PL_WRITE_BUFFER_SLOTS of them, allocated when first needed */
    struct pl_write_note {
        uint32_t number; /* how many writes were added before it */
        bool is_update;  /* it was asked as an update with SET or ADD, even if it is a final PUT now */
        bool is_watched; /* it is final, and a loop may need its present image for a further page */
        struct pl_past_image *past; /* watched images that combining has replaced, the newest first */
    } notes[PL_WRITE_BUFFER_SLOTS];
    uint32_t count;
    uint32_t added_count;    /* including those that were combined */
    uint32_t distinct_count; /* so many at the front are known not to repeat an item */
    uint64_t size_bytes;     /* of all that were added */
};

void pl_write_buffer_clear(struct pl_write_buffer *buffer);
void pl_write_buffer_deinit(struct pl_write_buffer *buffer);

bool pl_write_buffer_has_room(const struct pl_write_buffer *buffer, const struct pl_operation *write,
                              const struct pl_item *image);

/** True if `write` may be added to a buffer that has no room, because pl_write_buffer_find_repeat() will then find a pair. */
bool pl_write_buffer_can_combine(struct pl_write_buffer *buffer, const struct pl_operation *write,
                                 const struct pl_item *image);

/**
 * Add a prepared PUT, UPDATE or DELETE to the buffer, which must have room or be able to combine. With an `image` from a dry run, the
 * buffer gets a final write of that image instead. What is needed is copied to `arena`, which must live until
 * the commit. A blind UPDATE may be moved, and is then left empty with the reply of a success. PL_ENOMEM.
 */
int pl_write_buffer_add(struct pl_write_buffer *buffer, struct pl_arena *arena, struct pl_operation *write,
                        const struct pl_item *image, struct pl_call_site site);

/**
 * Find the writes that decide the state of the item at `place`: its last final write (engine/execute/commit.h) and
 * those after it. Returns their number. `out` may be NULL, and otherwise has room for all writes of the item.
 */
uint32_t pl_write_buffer_find(const struct pl_write_buffer *buffer, const struct pl_place *place,
                              struct pl_operation **out);

/** The positions of an update, and of the write of the same item just before it. */
struct pl_write_repeat {
    uint32_t earlier, later;
};

bool pl_write_buffer_find_repeat(struct pl_write_buffer *buffer, struct pl_write_repeat *out);

/**
 * Turn the two writes into one, and return 1. 0 if that depends on the stored item: then a dry run must make them final first.
 * `arena` is that of pl_write_buffer_add(). PL_ENOMEM.
 */
int pl_write_buffer_combine(struct pl_write_buffer *buffer, struct pl_arena *arena,
                            struct pl_write_repeat repeat);

/** The image that the final write at `position` had after `added_count` writes, if it was watched since then. A delete has no bytes. */
struct pl_item pl_write_buffer_image(const struct pl_write_buffer *buffer, uint32_t position,
                                     uint32_t added_count);

#endif
