/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_LEAD_H
#define PL_STORAGE_RAFT_LEAD_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * The term in which a replica leads, as far as it knows. The shard's thread publishes it, and any thread may look.
 *
 * It does not prove that the replica's state is the newest, because another node may have been elected meanwhile. Only a
 * confirmation by a majority does (engine/shard/confirmation.h):
 *
 *     confirm ┄▸ term = pl_lead_term() ─▸ take a snapshot ─▸ read ─▸ pl_lead_lasts(term)?
 */
struct pl_lead {
    atomic_uint_fast64_t term; /* 0: it does not lead */
    atomic_bool is_sole;       /* it leads as the only voter, and so needs no confirmation */
};

/** With `term` 0 the lead ends. */
static inline void pl_lead_publish(struct pl_lead *lead, uint64_t term, bool is_sole)
{
    /* Readers keep the cache line as long as nothing is stored. */
    if (atomic_load(&lead->is_sole) != is_sole)
        atomic_store(&lead->is_sole, is_sole);
    if (atomic_load(&lead->term) != term)
        atomic_store(&lead->term, term);
}

static inline uint64_t pl_lead_term(const struct pl_lead *lead)
{
    return atomic_load(&lead->term);
}

/** True if the replica has led without a break since pl_lead_term() returned `term`. */
static inline bool pl_lead_lasts(const struct pl_lead *lead, uint64_t term)
{
    return term != 0 && pl_lead_term(lead) == term;
}

/** True if no other replica can have a newer state. `lead` is NULL on a single server. */
static inline bool pl_lead_is_sole(const struct pl_lead *lead)
{
    return lead == NULL || atomic_load(&lead->is_sole);
}

#endif
