/* SPDX-License-Identifier: MIT */
#include "storage/ring/lead_record.h"

/* Under load, a handover to a healthy node can fail too. So many failures in one term count as a first loss. */
enum { FAILED_OFFERS_MIN = 3 };

static uint64_t age_ms(const struct pl_lead_losses *losses, uint64_t now_ms)
{
    return (int64_t)now_ms > losses->last_ms ? (uint64_t)((int64_t)now_ms - losses->last_ms) : 0;
}

static uint16_t count_at(const struct pl_lead_losses *losses, uint64_t now_ms)
{
    return age_ms(losses, now_ms) < PL_LEAD_FORGET_MS ? losses->count : 0;
}

static uint64_t whole_wait_ms(uint16_t count)
{
    uint64_t ms = count == 0 ? 0 : PL_LEAD_WAIT_MS_MIN;

    for (uint16_t i = 1; i < count && ms < PL_LEAD_WAIT_MS_MAX; i++)
        ms *= 2;
    return ms < PL_LEAD_WAIT_MS_MAX ? ms : PL_LEAD_WAIT_MS_MAX;
}

/* A node that wins an election while it waits, and loses again, begins the same wait again: that is one bad spell. */
static void note_loss(struct pl_lead_record *record, bool was_handed_over, uint64_t now_ms)
{
    uint16_t count = count_at(&record->losses, now_ms);
    bool has_waited = age_ms(&record->losses, now_ms) >= whole_wait_ms(count);

    record->before_last = record->losses;
    record->was_handed_over = was_handed_over;
    record->losses.count = (uint16_t)(count + (has_waited && count < UINT16_MAX));
    record->losses.last_ms = (int64_t)now_ms;
}

static void exempt(struct pl_lead_record *record, uint64_t term)
{
    if (term > record->exempt_term)
        record->exempt_term = term;
}

void pl_lead_record_follow(struct pl_lead_record *record, const struct pl_ring *ring,
                           const struct pl_ring_group *group)
{
    const struct pl_ring_replica *replica = pl_ring_replica_on(group, group->home);
    bool returns = ring->group_count > 1 && !group->is_dissolving && replica != NULL && !replica->is_leaving;
    uint16_t home = returns ? group->home : 0;

    if (home != record->home)
        *record = (struct pl_lead_record){ .home = home, .term = record->term };
    if (group->guest == 0 || group->guest_term == record->guest_term)
        return;
    record->guest_term = group->guest_term;
    record->losses = record->before_last = (struct pl_lead_losses){ 0 };
    if (group->guest_term > 0)
        exempt(record, group->guest_term - 1);
}

/* Older releases say no farewell. But a node that hands over and comes back as a new process has stopped in order. */
static void hear_run(struct pl_lead_record *record, uint64_t run)
{
    if (run != record->run && record->was_handed_over) {
        record->losses = record->before_last;
        record->was_handed_over = false;
    }
    record->run = run;
}

/* If the home was told to stand in the last term, it has failed to win, or has led too briefly for a report. */
static void hear_new_leader(struct pl_lead_record *record, uint16_t node, uint64_t term, bool is_heir,
                            uint64_t now_ms)
{
    bool was_offered = record->offer_term != 0 && record->offer_term == record->term;

    if (node == record->home)
        record->was_handed_over = false;
    else if ((record->home_leads || was_offered) && record->term > record->exempt_term)
        note_loss(record, record->home_leads && is_heir, now_ms);
    record->term = term;
}

/* Writes pause during each handover, so one that fails must not be repeated at once for ever. */
static void hear_failed_offers(struct pl_lead_record *record, uint32_t count, uint64_t now_ms)
{
    if (count <= record->failed_offers)
        return;
    record->failed_offers = count;
    if (count >= FAILED_OFFERS_MIN || count_at(&record->losses, now_ms) > 0)
        note_loss(record, false, now_ms);
}

void pl_lead_record_hear(struct pl_lead_record *record, uint16_t node, uint64_t run, uint64_t lead_term,
                         const struct pl_lead_witness *witness, uint64_t now_ms)
{
    if (node == record->home && run != 0)
        hear_run(record, run);
    if (witness->offer_term > record->offer_term) {
        record->offer_term = witness->offer_term;
        record->failed_offers = 0;
    }
    if (lead_term == 0 || lead_term < record->term)
        return;
    if (lead_term > record->term)
        hear_new_leader(record, node, lead_term, witness->is_heir, now_ms);
    record->home_leads = node == record->home;
    if (witness->is_own)
        record->confirmed_term = lead_term;
    if (witness->offer_term == lead_term)
        hear_failed_offers(record, witness->ended_offers, now_ms);
}

void pl_lead_record_hear_farewell(struct pl_lead_record *record, uint16_t node)
{
    if (node == record->home && record->home_leads)
        exempt(record, record->term);
}

void pl_lead_record_confirm(struct pl_lead_record *record, uint64_t term, struct pl_lead_losses losses)
{
    if (term != record->term)
        return;
    record->confirmed_term = term;
    record->losses = losses;
    record->was_handed_over = false;
}

uint64_t pl_lead_record_wait_ms(const struct pl_lead_record *record, uint64_t replace_after_ms,
                                uint64_t now_ms)
{
    uint64_t whole_ms = whole_wait_ms(record->losses.count), passed_ms = age_ms(&record->losses, now_ms);

    if (record->home_leads || record->confirmed_term != record->term)
        return 0;
    if (whole_ms > replace_after_ms)
        whole_ms = replace_after_ms;
    return passed_ms < whole_ms ? whole_ms - passed_ms : 0;
}
