/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_MESSAGE_H
#define PL_ENGINE_REGION_MESSAGE_H

#include "model/item.h"

/**
 * The JSON objects that regions exchange. They are read as items are (model/json/json.h), so no digit or byte is lost.
 *
 * A member that is absent reads as zero or empty, and unknown ones are ignored, so releases can add members. A member of the
 * wrong type reads in the same way and sets `is_malformed`, which the caller checks once at the end.
 */
struct pl_region_message {
    struct pl_bytes members;
    bool is_malformed;
};

/** `out` is a view into `memory`, which must be empty. PL_ESYNTAX or PL_EINVALID with `why`; PL_ENOMEM. */
int pl_message_read(struct pl_bytes text, struct pl_buf *memory, struct pl_region_message *out,
                    struct pl_reason *why);

static inline void pl_message_require(struct pl_region_message *message, bool condition)
{
    message->is_malformed = message->is_malformed || !condition;
}

bool pl_message_has(const struct pl_region_message *message, const char *name);
bool pl_message_flag(struct pl_region_message *message, const char *name);
uint64_t pl_message_number(struct pl_region_message *message, const char *name, uint64_t most);
struct pl_bytes pl_message_text(struct pl_region_message *message, const char *name);
struct pl_bytes pl_message_binary(struct pl_region_message *message, const char *name);
struct pl_region_message pl_message_object(struct pl_region_message *message, struct pl_bytes name);

/** The elements of a list, for the two functions below. Those return false at its end, and at an element of another type. */
struct pl_bytes pl_message_list(struct pl_region_message *message, const char *name);
bool pl_message_take_object(struct pl_bytes *list, struct pl_region_message *out);
bool pl_message_take_number(struct pl_bytes *list, uint64_t *out);

/* Writers append a member, and a comma before it where one is needed. `name` is NULL in a list, and for the outermost object. */

/** `bracket` is '{' or '['. The caller appends the closing one. */
void pl_message_open(struct pl_buf *out, const char *name, char bracket);
/** A member whose value the caller appends. */
void pl_message_put_name(struct pl_buf *out, struct pl_bytes name);
void pl_message_put_flag(struct pl_buf *out, const char *name, bool flag);
void pl_message_put_number(struct pl_buf *out, const char *name, uint64_t number);
void pl_message_put_text(struct pl_buf *out, const char *name, struct pl_bytes text);
void pl_message_put_binary(struct pl_buf *out, const char *name, struct pl_bytes bytes);

#endif
