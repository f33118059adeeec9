/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_WRITE_BUFFER_H
#define PL_NODE_PROCEDURE_WRITE_BUFFER_H

#include "model/blind_write.h"
#include "model/transaction.h"
#include "node/procedure/write_chains.h"

/** In a buffer with more writes than this, repeated updates of an item are combined. */
enum { PL_WRITE_BUFFER_UNCOMBINED_MAX = 100 };

/** What the writes in one chain of a buffer have in common. */
enum pl_write_scope {
    PL_WRITES_OF_ITEM,
    PL_WRITES_OF_PARTITION_KEY,
    PL_WRITES_OF_TABLE,
    PL_WRITE_SCOPE_COUNT
};

/** The writes of a function transaction, prepared and in order, until its commit. Zeroed memory is empty. */
struct pl_write_buffer {
    struct pl_operation *writes; /* they move when one is added */
    struct pl_write_note {
        uint32_t number; /* how many writes were added before it */
        bool is_update;  /* it was asked as an update with SET or ADD, even if it is a final PUT now */
        bool is_watched; /* it is final, and a loop may need its present image for a further page */
        struct pl_past_image *past;     /* watched images that combining has replaced, the newest first */
        struct pl_known_entry *entries; /* of the present image, in the local indexes that were queried */
    } *notes;
    struct pl_operation **found; /* room for the result of pl_write_buffer_find() */
    uint32_t count, capacity;
    uint32_t added_count;    /* including those that were combined */
    uint32_t distinct_count; /* so many at the front are known not to repeat an item */
    uint64_t size_bytes;     /* of all that were added */
    /* Only a search extends these, so a function that never reads its writes does not pay for them. */
    struct pl_write_chains chains[PL_WRITE_SCOPE_COUNT];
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

bool pl_write_buffer_has_item(struct pl_write_buffer *buffer, const struct pl_place *place);

/**
 * Find the writes that decide the state of the item at `place`: its last final write (engine/execute/commit.h) and
 * those after it. They go into `buffer->found` from position `first` on, after those of other items. Returns their end.
 */
uint32_t pl_write_buffer_find(struct pl_write_buffer *buffer, const struct pl_place *place, uint32_t first);

/** Whether one of the first `added_count` writes is of this table. */
bool pl_write_buffer_has_table(struct pl_write_buffer *buffer, struct pl_bytes name, uint32_t added_count);

/**
 * Among the first `added_count` writes, find the last one of each item with this encoded partition key. Their positions are
 * appended to `out` as uint32_t, the newest first. There may be writes of other keys among them.
 */
void pl_write_buffer_find_collection(struct pl_write_buffer *buffer, const struct pl_table *table,
                                     struct pl_bytes pk, uint32_t added_count, struct pl_buf *out);

/** The same for all writes so far, and for all items of a table. */
void pl_write_buffer_find_table(struct pl_write_buffer *buffer, const struct pl_table *table,
                                struct pl_buf *out);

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

/** Combine each update with the one of the same item before it, if `can_fold` accepts both and they only add. */
void pl_write_buffer_fold(struct pl_write_buffer *buffer, bool (*can_fold)(const struct pl_operation *write));

/** The image that the final write at `position` had after `added_count` writes, if it was watched since then. A delete has no bytes. */
struct pl_item pl_write_buffer_image(const struct pl_write_buffer *buffer, uint32_t position,
                                     uint32_t added_count);

/**
 * Remember where the final write at `position` has its entry in a local index. `tail` is the entry's encoded sort key, or empty if there
 * is no entry. `arena` is that of pl_write_buffer_add(). PL_ENOMEM.
 */
int pl_write_buffer_note_entry(struct pl_write_buffer *buffer, struct pl_arena *arena, uint32_t position,
                               uint32_t index_id, struct pl_bytes tail);

/** The remembered tail, or NULL if it is not known. */
const struct pl_bytes *pl_write_buffer_find_entry(const struct pl_write_buffer *buffer, uint32_t position,
                                                  uint32_t index_id);

#endif
