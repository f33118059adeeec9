/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_WIRE_FORMAT_H
#define PL_MODEL_WIRE_FORMAT_H

#include "model/operation.h"

/**
 * The parts of the wire form (wire.h).
 *
 *     number      base-128 varint of up to 64 bits, in its shortest form
 *     bytes       length ▸ bytes; a text is UTF-8, and an item has the form of item.h
 *     value       as in item.h
 *     structure   mask of the fields that are not zero ▸ these fields, in the order of its layout
 *
 * A structure that follows a similar one has a second mask, of the fields that it shares with that one.
 */

/** The first failure is kept. After it every read gives zeros, so a caller checks only before it uses what it has read. */
struct pl_wire_reader {
    struct pl_bytes in; /* results are views into it */
    struct pl_arena *arena;
    int rc;
    const char *problem; /* for PL_ESYNTAX */
};

/** Fail with `problem` unless `holds`. True while the reader has not failed. */
bool pl_wire_require(struct pl_wire_reader *r, bool holds, const char *problem);
/** The same for the result of a function that returns PL_ENOMEM or another error. */
bool pl_wire_require_ok(struct pl_wire_reader *r, int rc, const char *problem);
/** Fail for lack of memory if `memory` is NULL. Returns `memory`, or NULL when the reader has failed. */
void *pl_wire_allocated(struct pl_wire_reader *r, void *memory);
/** Zeroed memory in the arena. NULL when the reader has failed. */
void *pl_wire_alloc(struct pl_wire_reader *r, size_t count, size_t size);
/** Copy the rest of the input into the arena, so that later results live as long as that. */
void pl_wire_keep_rest(struct pl_wire_reader *r);
/** The input must end here. Returns the reader's result. `what` names the input in the sentence. */
int pl_wire_finish(struct pl_wire_reader *r, const char *what, struct pl_reason *why);

void pl_wire_put_number(struct pl_buf *out, uint64_t number);
uint64_t pl_wire_take_number(struct pl_wire_reader *r, uint64_t max);
/** A count of things that take at least one byte each, so that memory for them is bounded by the input. */
uint32_t pl_wire_take_count(struct pl_wire_reader *r);

void pl_wire_put_bytes(struct pl_buf *out, struct pl_bytes bytes);
struct pl_bytes pl_wire_take_bytes(struct pl_wire_reader *r);
struct pl_bytes pl_wire_take_text(struct pl_wire_reader *r);
/** Check bytes that were read as an item, and compute its size. */
struct pl_item pl_wire_check_item(struct pl_wire_reader *r, struct pl_bytes bytes);

void pl_wire_put_value(struct pl_buf *out, struct pl_value value);
/** Only its type and length are checked. */
struct pl_value pl_wire_take_unchecked_value(struct pl_wire_reader *r);
/** Check that an item could have `value` as an attribute. Returns `value`. */
struct pl_value pl_wire_check_value(struct pl_wire_reader *r, struct pl_value value);

/**
 * A member of a C struct, or a run of members that begins with a pointer. It is absent when it is zero or that pointer is
 * NULL. Without `put` and `take` it is an unsigned number. A number with a `max` of 1 is only its bit in the mask.
 */
struct pl_wire_field {
    uint16_t offset, size;
    uint64_t operations; /* the set of those that have it; 0: all */
    uint64_t max;
    void (*put)(struct pl_buf *out, const void *field);
    void (*take)(struct pl_wire_reader *r, void *field);
};

#define PL_WIRE_OPERATION(name) (UINT64_C(1) << PL_OP_##name)
#define PL_WIRE_DEAD_LETTERS                                                                                 \
    (PL_WIRE_OPERATION(DEAD_LETTERS) | PL_WIRE_OPERATION(REPLAY_DEAD_LETTERS) |                              \
     PL_WIRE_OPERATION(PURGE_DEAD_LETTERS))
#define PL_WIRE_REGIONS                                                                                      \
    (PL_WIRE_OPERATION(REGION_READ) | PL_WIRE_OPERATION(REGION_WRITE) | PL_WIRE_OPERATION(REGION_ALTER))
_Static_assert(PL_OP_COUNT <= 64, "a set of operations is a uint64_t");

/* Parts of a field's initializer. */
#define PL_WIRE_MEMBERS(type, first, last)                                                                   \
    .offset = offsetof(type, first),                                                                         \
    .size = offsetof(type, last) + sizeof(((type *)0)->last) - offsetof(type, first)
#define PL_WIRE_BYTES .put = pl_wire_put_bytes_field, .take = pl_wire_take_bytes_field
#define PL_WIRE_TEXT  .put = pl_wire_put_bytes_field, .take = pl_wire_take_text_field
#define PL_WIRE_ITEM  .put = pl_wire_put_bytes_field, .take = pl_wire_take_item_field
#define PL_WIRE_VALUE .put = pl_wire_put_value_field, .take = pl_wire_take_value_field /* a pointer to one */

void pl_wire_put_bytes_field(struct pl_buf *out, const void *field);
void pl_wire_take_bytes_field(struct pl_wire_reader *r, void *field);
void pl_wire_take_text_field(struct pl_wire_reader *r, void *field);
void pl_wire_take_item_field(struct pl_wire_reader *r, void *field);
void pl_wire_put_value_field(struct pl_buf *out, const void *field);
void pl_wire_take_value_field(struct pl_wire_reader *r, void *field);

/** A field's position is its bit in the masks, so new fields go at the end. There are at most 64. */
struct pl_wire_layout {
    const struct pl_wire_field *fields;
    uint32_t count;
};

/** `name` selects the fields. `previous` is the similar structure, or NULL. `to` is zeroed. */
void pl_wire_put_fields(struct pl_buf *out, const struct pl_wire_layout *layout, enum pl_operation_name name,
                        const void *from, const void *previous);
void pl_wire_take_fields(struct pl_wire_reader *r, const struct pl_wire_layout *layout,
                         enum pl_operation_name name, void *to, const void *previous);

#endif
