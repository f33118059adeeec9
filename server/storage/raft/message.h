/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_MESSAGE_H
#define PL_STORAGE_RAFT_MESSAGE_H

#include "storage/raft/group.h"

/**
 * A message between members, as it travels (the payload of a frame, protocol/peer/frame.h):
 *
 *     0 kind u8   1 flags u8   2 from u16   4 to u16   6 length u16 of the members
 *     8 term   16 index   24 index's term   32 last   40 entry's term   48 commit   56 stored   64 clock, u64 each
 *     72 members (entry.h), when the message is about them   then its entries, one behind the other
 */

/** Append it. Failures show in pl_buf_status(). */
void pl_group_message_encode(const struct pl_group_message *message, struct pl_buf *out);

/**
 * Read one: a new message, with a copy of its entries. PL_ESYNTAX, with a sentence: it is none, or says what no message of its
 * kind says. The entries are checked by pl_group_receive(). PL_ENOMEM.
 */
int pl_group_message_decode(struct pl_bytes payload, struct pl_group_message **out, struct pl_reason *why);

#endif
