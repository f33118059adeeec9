/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_LEAD_RECORD_H
#define PL_STORAGE_RING_LEAD_RECORD_H

#include "storage/ring/metadata.h"

/**
 * How often a group's home node has lost the lead, and how long it must wait before it is handed the lead again:
 *
 *     home leads ─ another node leads ─▸ home waits 30 s, 1, 2, 4, 8 or 10 min ─ handover ─▸ home leads
 *
 * Every node keeps such a record on its board, from the reports that it hears. Only the record of the group's leader
 * counts, because that node makes the handover, and knows most about the last one. It sends its losses to the others
 * (daemon/membership/lead_losses.h), so they can show them, and continue when they lead. Nothing is stored on disk.
 *
 * Times are monotonic. Zeroes are a record without a home.
 */
enum {
    PL_LEAD_WAIT_MS_MIN = 30 * 1000,
    PL_LEAD_WAIT_MS_MAX = 10 * 60 * 1000,
    PL_LEAD_FORGET_MS = 60 * 60 * 1000, /* after the last loss */
};

struct pl_lead_losses {
    uint16_t count;
    int64_t last_ms; /* negative if that was before this machine's start */
};

/** What a replica tells only its own node. Zeroes: the report came from another node. */
struct pl_lead_witness {
    bool is_own;
    bool is_heir;          /* its present term began with a handover to it */
    uint32_t ended_offers; /* in `offer_term`. They have all failed if it still leads in that term */
    uint64_t offer_term;   /* in which it last began a handover to the home; 0: never */
};

struct pl_lead_record {
    uint16_t home; /* the node; 0: none gets the lead back */
    bool home_leads;
    bool was_handed_over;    /* the home gave the lead away at its last loss, perhaps in order to stop */
    uint32_t failed_offers;  /* in `offer_term`, as far as they are counted */
    uint64_t term;           /* of the newest leader */
    uint64_t confirmed_term; /* `losses` are those that the leader of this term has */
    uint64_t exempt_term;    /* the leaders up to this term leave on purpose */
    uint64_t offer_term;
    uint64_t guest_term; /* of the last `node lead` */
    uint64_t run;        /* of the home */
    struct pl_lead_losses losses, before_last;
};

/** Follow the metadata. Another home begins with a clean record, and so does a group after `node lead`. */
void pl_lead_record_follow(struct pl_lead_record *record, const struct pl_ring *ring,
                           const struct pl_ring_group *group);

/** Take the report of a replica on `node`. `lead_term` is 0 unless it leads. `run` is 0 if it is not known. */
void pl_lead_record_hear(struct pl_lead_record *record, uint16_t node, uint64_t run, uint64_t lead_term,
                         const struct pl_lead_witness *witness, uint64_t now_ms);

/** `node` has said that it stops in order. */
void pl_lead_record_hear_farewell(struct pl_lead_record *record, uint16_t node);

/** Take the losses that the leader of `term` has counted. Those of another term than the newest are ignored. */
void pl_lead_record_confirm(struct pl_lead_record *record, uint64_t term, struct pl_lead_losses losses);

/**
 * How much longer the home must wait. No wait is longer than `replace_after_ms`. 0 also if the home leads, or if the
 * leader has not confirmed the losses, as one of an older release never does.
 */
uint64_t pl_lead_record_wait_ms(const struct pl_lead_record *record, uint64_t replace_after_ms,
                                uint64_t now_ms);

#endif
