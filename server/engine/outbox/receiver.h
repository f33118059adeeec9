/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_OUTBOX_RECEIVER_H
#define PL_ENGINE_OUTBOX_RECEIVER_H

#include "engine/execute/leader_turn.h"
#include "storage/ring/rpc.h"

/**
 * The target's side of a queue of index entries (engine/records/outbox.h). It takes only the next number, and keeps no state in memory.
 *
 *     DELIVER     source u16 ▸ target u16 ▸ catalog version u64 ▸ first number u64 ▸ for each record: length u32 ▸ record
 *     DELIVERED   source u16 ▸ target u16 ▸ is owner u8 ▸ the last number applied u64
 *
 * A DELIVER without records only asks for that number.
 */

/** Answer a DELIVER from group `from`. The turn must allow writes. What is malformed is dropped. */
void pl_outbox_receive(struct pl_leader_turn *turn, struct pl_rpc_queue *rpcs, uint16_t from,
                       struct pl_bytes body);

/**
 * Write the entries of the queue's next record, and its number. After a failure it may be called again. PL_ECORRUPT: the
 * record is malformed. Otherwise it fails as an append does.
 */
int pl_outbox_apply(struct pl_leader_turn *turn, struct pl_outbox_pair pair, uint64_t number,
                    struct pl_bytes record);

#endif
