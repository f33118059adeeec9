/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SHARD_LEADERSHIP_H
#define PL_ENGINE_SHARD_LEADERSHIP_H

#include "engine/shard/shard.h"

/**
 * Whether this shard evaluates writes. A single server's always does. In a cluster:
 *
 *     follower ── elected ─▸ all up to its first entry is applied ─▸ leads ── another term ─▸ follower
 *
 * When a leader is deposed, each of its batches ends in one of three ways:
 *
 *     still gathering   it did not happen
 *     an entry          its outcome is known once the log is committed that far: that entry, or another leader's
 *     without changes   it may have read an outdated state, so its operations must be repeated elsewhere
 */
struct pl_leadership;

/** NULL: no memory. */
struct pl_leadership *pl_leadership_new(bool is_member);
/** NULL is allowed. */
void pl_leadership_free(struct pl_leadership *leadership);

/** True if this shard evaluates writes and runs maintenance. */
bool pl_shard_leads(const struct pl_shard *shard);

/** The term in which it last began to lead. */
uint64_t pl_shard_lead_term(const struct pl_shard *shard);

/** True if it is about to lead, so that operations should wait instead of being refused. */
bool pl_shard_will_lead(const struct pl_shard *shard);

/** True if it leads, and has told no other node to stand. This proves nothing to a reader: see confirmation.h. */
bool pl_shard_is_in_office(const struct pl_shard *shard);

/** False while this node may be an old copy of its directory, and must stay out of consensus. */
bool pl_shard_is_admitted(const struct pl_shard *shard);

/** Call this whenever the group may have given or taken the lead. */
void pl_shard_heed_group(struct pl_shard *shard);

/** Call this on each tick: a leader whose group has copied modules that do not load here hands over. */
void pl_shard_leave_without_modules(struct pl_shard *shard);

/** True if it is elected and has applied all older entries. It may then append a change, and must take the lead if it does. */
bool pl_shard_prepare_lead(struct pl_shard *shard);
void pl_shard_take_lead(struct pl_shard *shard);

/** The handover that has just begun is one to the group's home. */
void pl_shard_note_offer(struct pl_shard *shard);

/** pl_shard_leave() tries another voter before this one, if there is another. 0: all are equal. */
void pl_shard_set_last_heir(struct pl_shard *shard, uint16_t voter);
struct pl_lead_witness pl_shard_lead_witness(const struct pl_shard *shard);

/** The time until a member's next heartbeat or election. 0: it is due, or the group needs the usual ticks. */
uint64_t pl_shard_group_due_in_ms(const struct pl_shard *shard);

/** Fill in the fields that concern leadership and the cluster's log. */
void pl_shard_add_leadership_stats(const struct pl_shard *shard, struct pl_shard_stats *stats);

/** True if no change of the members is under way. */
bool pl_shard_members_are_settled(const struct pl_shard *shard);

#endif
