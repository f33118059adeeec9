/* SPDX-License-Identifier: MIT */
#include "engine/shard/leadership.h"

#include "base/timed_wait.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/ring/rebalance.h"
#include "engine/shard/state_receiver.h"
#include "engine/shard/upgrade.h"
#include "storage/raft/leader_clock.h"

#include <stdlib.h>

enum { DECLINE_PAUSE_MS = 300, DECLINE_AGAIN_MS = 3000 };

struct pl_leadership {
    bool leads;
    uint64_t lead_term;
    struct pl_lead lead;
    uint64_t declined_term; /* the last term in which it was elected but lacked the modules */
    uint64_t decline_ns;    /* when it starts to hand over in that term */
    uint32_t heir;          /* counts the voters to which pl_shard_leave() has offered the lead */
    uint32_t offers;        /* handovers to the group's home that it has begun in `offer_term` */
    uint64_t offer_term;
    uint16_t last_heir;  /* see pl_shard_set_last_heir() */
    uint64_t leave_term; /* the last in which pl_shard_leave() has begun a handover */
    struct pl_receipts receipts;

    /* How far a follower is behind its leader. */
    struct pl_leader_clock leader_clock;
    uint64_t told_commit; /* the oldest commit index from a leader that is not applied yet; 0: none */
    uint64_t told_term;   /* of that leader */
    uint64_t told_ns;     /* when the leader sent it */
    uint64_t current_ns;  /* see struct pl_shard_stats */
    uint64_t met_term;    /* of the last leader that it has heard before it was first current */
    uint64_t met_ns;      /* that leader's clock in its first message */
};

struct pl_leadership *pl_leadership_new(bool is_member)
{
    struct pl_leadership *leadership = calloc(1, sizeof *leadership);

    if (leadership != NULL)
        leadership->leads = !is_member;
    return leadership;
}

void pl_leadership_free(struct pl_leadership *leadership)
{
    free(leadership);
}

bool pl_shard_leads(const struct pl_shard *shard)
{
    return shard->leadership->leads;
}

uint64_t pl_shard_lead_term(const struct pl_shard *shard)
{
    return shard->leadership->lead_term;
}

bool pl_shard_is_admitted(const struct pl_shard *shard)
{
    return shard->options.is_admitted == NULL || atomic_load(shard->options.is_admitted);
}

/* ---- gaining and losing the lead ---------------------------------------------------------------------- */

static void lose_lead(struct pl_shard *shard)
{
    pl_lead_publish(&shard->leadership->lead, 0, false);
    shard->leadership->leads = false;
    pl_shard_invalidate_catalog(shard); /* it may have changes that did not happen */
    pl_maintenance_reset(shard->maintenance);
    pl_shard_drop_view(shard);
    pl_shard_lose_batches(shard);
    pl_shard_lose_cross_group(shard);
}

bool pl_shard_prepare_lead(struct pl_shard *shard)
{
    if (pl_group_lead_term(shard->group) == 0 ||
        pl_shard_applied(shard)->entry < pl_group_lead_index(shard->group) ||
        pl_shard_reload_catalog(shard, NULL) != 0 || pl_shard_load_ownership(shard) != 0 ||
        pl_shard_load_history_clock(shard) != 0 || pl_shard_load_stamps(shard) != 0 ||
        pl_shard_load_cross_group(shard) != 0)
        return false;
    for (uint32_t p = 0; p < shard->partition_count; p++)
        shard->heads[p].last = shard->heads[p].applied;
    pl_sequences_rewind(&shard->sequences);
    return true;
}

void pl_shard_take_lead(struct pl_shard *shard)
{
    shard->leadership->leads = true;
    shard->leadership->lead_term = pl_group_lead_term(shard->group);
    pl_maintenance_wake(shard->maintenance);
}

/* When the lead comes back soon, the others lack the modules too. Then each keeps it for a moment, in which it takes a RELOAD. */
static void decline_lead(struct pl_shard *shard, uint64_t term)
{
    struct pl_leadership *leadership = shard->leadership;
    uint64_t now = pl_shard_now_ns(shard);

    if (term != leadership->declined_term) {
        bool again =
            leadership->declined_term != 0 && now < leadership->decline_ns + DECLINE_AGAIN_MS * PL_MS_NS;

        leadership->declined_term = term;
        leadership->decline_ns = again ? now + DECLINE_PAUSE_MS * PL_MS_NS : now;
    }
    if (now >= leadership->decline_ns)
        pl_shard_leave(shard);
}

void pl_shard_leave_without_modules(struct pl_shard *shard)
{
    if (shard->leadership->leads && pl_shard_lacks_modules(shard))
        decline_lead(shard, shard->leadership->lead_term);
}

/*
 * Until it leads, each event tries again. A further group of a ring leads without the modules, because only a leader can
 * copy a catalog that replaces them. Its writes wait meanwhile.
 */
static void begin_to_lead(struct pl_shard *shard, uint64_t term)
{
    if (!pl_shard_prepare_lead(shard))
        return;
    pl_shard_define_first(shard);
    if (pl_shard_has_modules(shard) || !shard->is_meta) {
        pl_shard_take_lead(shard);
        pl_shard_begin_with_base(shard);
    } else if (pl_shard_lacks_modules(shard)) {
        decline_lead(shard, term);
    }
}

/* Until a leader has committed an entry of its own term, it may know of fewer commits than the one before it has made. */
static bool has_applied_told(const struct pl_shard *shard)
{
    const struct pl_leadership *leadership = shard->leadership;
    uint64_t applied = pl_shard_applied(shard)->entry;

    return leadership->told_commit != 0 && leadership->told_commit <= applied &&
           pl_consensus_term_of(pl_group_consensus(shard->group), applied) >= leadership->told_term;
}

/* What readers may rely on, once they know the tables as they are applied. */
static void note_readable(struct pl_shard *shard)
{
    struct pl_leadership *leadership = shard->leadership;

    if (pl_shard_is_receiving(shard) || pl_shard_catalog_is_stale(shard) || !pl_shard_tables_are_taken(shard))
        return;
    if (pl_sequences_are_suspended(&shard->sequences)) {
        pl_sequences_suspend(&shard->sequences, false);
        pl_shard_wake_stream_readers(shard);
    }
    /* An elected shard that lacks the modules does not lead, and hears no other leader either. */
    if (!leadership->leads && pl_shard_is_elected(shard) &&
        pl_shard_applied(shard)->entry >= pl_group_lead_index(shard->group))
        leadership->current_ns = pl_shard_now_ns(shard);
    if (has_applied_told(shard)) {
        leadership->current_ns = leadership->told_ns;
        leadership->told_commit = 0;
    }
}

/* Consistent reads must know the tables with which this node begins to lead. */
static bool tables_are_known(const struct pl_shard *shard)
{
    return pl_shard_tables_are_taken(shard) && pl_shard_catalog_is_applied(shard);
}

void pl_shard_heed_group(struct pl_shard *shard)
{
    struct pl_leadership *leadership = shard->leadership;
    uint64_t term = pl_group_lead_term(shard->group);

    if (term != 0)
        pl_receipts_commit(&leadership->receipts, term,
                           pl_consensus_commit(pl_group_consensus(shard->group)));
    if (leadership->leads && term != leadership->lead_term)
        lose_lead(shard);
    if (!leadership->leads)
        begin_to_lead(shard, term);
    pl_group_set_reluctant(shard->group,
                           pl_shard_lacks_modules(shard) || pl_shard_disk_health(shard) != PL_SHARD_HEALTHY);
    note_readable(shard);
    PL_ASSERT(!shard->member || !leadership->leads ||
              pl_shard_applied(shard)->entry >= pl_group_lead_index(shard->group));
    if (leadership->leads && (pl_lead_term(&leadership->lead) == term || tables_are_known(shard)))
        pl_lead_publish(&leadership->lead, term, !pl_shard_needs_confirmation(shard));
}

bool pl_shard_will_lead(const struct pl_shard *shard)
{
    return (pl_group_lead_term(shard->group) != 0 || pl_group_is_alone(shard->group)) &&
           !pl_shard_lacks_modules(shard);
}

bool pl_shard_is_in_office(const struct pl_shard *shard)
{
    return shard->leadership->leads &&
           (!shard->member || pl_consensus_is_in_office(pl_group_consensus(shard->group)));
}

/* ---- for who drives it ------------------------------------------------------------------------------ */

/*
 * Before a crash, this node may have acknowledged a write of a leader whose term it had not stored yet. A deposed leader lacks that
 * write. So the sender must have been the newest leader at some time since this start (rule 11 of storage/raft/consensus.c).
 */
static bool has_led_since_start(struct pl_leadership *leadership, const struct pl_consensus_message *append)
{
    if (append->term != leadership->met_term) {
        leadership->met_term = append->term;
        leadership->met_ns = append->clock_ns;
    }
    return append->stored == 0 || append->stored >= leadership->met_ns;
}

static void note_commit(struct pl_shard *shard, const struct pl_consensus_message *message)
{
    struct pl_leadership *leadership = shard->leadership;
    uint64_t sent_ns;

    if (message->kind != PL_CONSENSUS_APPEND || message->from != pl_group_leader(shard->group))
        return;
    sent_ns = pl_leader_clock_translate(&leadership->leader_clock, message->term, message->clock_ns,
                                        pl_shard_now_ns(shard));
    if (leadership->told_commit != 0 || sent_ns == 0)
        return;
    if (leadership->current_ns == 0 && !has_led_since_start(leadership, message))
        return;
    leadership->told_commit = message->commit;
    leadership->told_term = message->term;
    leadership->told_ns = sent_ns;
}

/* It learns who leads, so that it can forward requests. More entries would hide from the next start what it lacked. */
static int listen_only(struct pl_shard *shard, const struct pl_consensus_message *message)
{
    struct pl_group_message heartbeat = { .consensus = *message };

    if (message->kind != PL_CONSENSUS_APPEND)
        return 0;
    heartbeat.consensus.last = message->index;
    heartbeat.consensus.entry_term = message->index_term;
    heartbeat.consensus.has_members = false;
    return pl_group_receive(shard->group, pl_shard_now_ns(shard), &heartbeat);
}

/* A leader whose term is before another node's last entry was deposed, and this node may have forgotten that. */
static bool is_outdated(const struct pl_shard *shard, const struct pl_consensus_message *message)
{
    const struct pl_vote_check *check = &shard->options.vote_check;
    struct pl_log_end end = { .term = message->term, .index = UINT64_MAX };

    if (check->allows == NULL || message->kind == PL_CONSENSUS_VOTE_REPLY ||
        message->kind == PL_CONSENSUS_APPEND_REPLY)
        return false;
    if (message->kind == PL_CONSENSUS_VOTE)
        end = (struct pl_log_end){ .term = message->index_term, .index = message->index };
    return !check->allows(check->state, (uint16_t)shard->options.number, end);
}

int pl_shard_receive(struct pl_shard *shard, const struct pl_group_message *message)
{
    int rc = 0;

    pl_receipts_hear(&shard->leadership->receipts, pl_group_lead_term(shard->group), &message->consensus);
    if (pl_shard_has_failed(shard))
        rc = 0;
    else if (!pl_shard_is_admitted(shard))
        rc = listen_only(shard, &message->consensus);
    else if (!is_outdated(shard, &message->consensus))
        rc = pl_group_receive(shard->group, pl_shard_now_ns(shard), message);
    if (rc == 0)
        note_commit(shard, &message->consensus);
    if (shard->member)
        pl_shard_heed_group(shard);
    return rc;
}

/* A round begins as late as possible, so that it serves all tickets of the turn. */
struct pl_group_message *pl_shard_take_messages(struct pl_shard *shard)
{
    struct pl_group_message *first;

    if (pl_shard_has_failed(shard))
        return NULL;
    if (shard->member && pl_consensus_wants_round(pl_group_consensus(shard->group)))
        pl_group_begin_round(shard->group, pl_shard_now_ns(shard));
    first = pl_group_take_messages(shard->group);
    for (struct pl_group_message **link = &first; *link != NULL;) {
        struct pl_group_message *message = *link;
        struct pl_consensus_message *head = &message->consensus;

        if (!pl_shard_is_admitted(shard) || (head->kind == PL_CONSENSUS_VOTE && is_outdated(shard, head))) {
            *link = message->next;
            pl_group_message_free(message);
            continue;
        }
        PL_ASSERT(head->kind != PL_CONSENSUS_APPEND || head->commit <= pl_shard_applied(shard)->entry);
        if (head->kind == PL_CONSENSUS_APPEND_REPLY && head->granted)
            head->index_term = shard->options.run;
        link = &message->next;
    }
    return first;
}

bool pl_shard_is_whole(const struct pl_shard *shard, uint16_t node)
{
    return pl_group_is_whole(shard->group, node);
}

void pl_shard_forget_follower(struct pl_shard *shard, uint16_t node)
{
    pl_group_forget_follower(shard->group, node);
}

struct pl_members pl_shard_members(const struct pl_shard *shard)
{
    return pl_group_head_at(shard->group, pl_shard_applied(shard)->entry).members;
}

/* A change is made from pl_shard_members(). It would undo one that is committed and not yet applied. */
static bool are_members_applied(const struct pl_shard *shard)
{
    const struct pl_consensus *consensus = pl_group_consensus(shard->group);

    return shard->member && pl_members_equal(pl_consensus_members(consensus, pl_shard_applied(shard)->entry),
                                             pl_consensus_members(consensus, pl_consensus_last(consensus)));
}

bool pl_shard_members_are_settled(const struct pl_shard *shard)
{
    return are_members_applied(shard) && pl_shard_members(shard).old_voter_count == 0;
}

bool pl_shard_change_members(struct pl_shard *shard, const struct pl_members *to)
{
    bool begun = shard->leadership->leads && are_members_applied(shard) &&
                 pl_group_change_members(shard->group, pl_shard_now_ns(shard), to);

    if (shard->member)
        pl_shard_heed_group(shard);
    return begun;
}

bool pl_shard_give_lead(struct pl_shard *shard, uint16_t node)
{
    bool begun = pl_group_give(shard->group, pl_shard_now_ns(shard), node);

    if (shard->member)
        pl_shard_heed_group(shard);
    return begun;
}

void pl_shard_note_offer(struct pl_shard *shard)
{
    struct pl_leadership *leadership = shard->leadership;

    leadership->offers = leadership->offer_term == leadership->lead_term ? leadership->offers + 1 : 1;
    leadership->offer_term = leadership->lead_term;
}

struct pl_lead_witness pl_shard_lead_witness(const struct pl_shard *shard)
{
    const struct pl_leadership *leadership = shard->leadership;
    const struct pl_consensus *consensus = pl_group_consensus(shard->group);
    struct pl_lead_witness witness = { .is_own = true, .offer_term = leadership->offer_term };

    if (!shard->member)
        return witness;
    witness.is_heir = pl_consensus_is_heir(consensus);
    witness.ended_offers =
        leadership->offers - (leadership->offers > 0 && pl_consensus_hands_over(consensus));
    return witness;
}

static bool may_inherit(const struct pl_shard *shard, uint16_t voter)
{
    return voter != shard->options.member_id && !pl_group_is_stopping(shard->group, voter);
}

void pl_shard_set_last_heir(struct pl_shard *shard, uint16_t voter)
{
    shard->leadership->last_heir = voter;
}

/* Who does not take it in time is passed over: it may be down. */
bool pl_shard_leave(struct pl_shard *shard)
{
    struct pl_leadership *leadership = shard->leadership;
    struct pl_members members;
    uint64_t term = shard->member ? pl_group_lead_term(shard->group) : 0;
    uint32_t heir_count = 0;
    uint16_t heir;

    if (term == 0)
        return false;
    members = pl_shard_members(shard);
    for (uint32_t i = 0; i < members.voter_count; i++)
        heir_count += may_inherit(shard, members.voters[i]);
    if (members.voter_count < 2 || heir_count == 0)
        return false;
    heir = members.voters[leadership->heir % members.voter_count];
    if (!may_inherit(shard, heir) ||
        (heir == leadership->last_heir && heir_count > 1 && leadership->leave_term != term)) {
        leadership->heir++;
    } else if (pl_group_give(shard->group, pl_shard_now_ns(shard), heir)) {
        leadership->heir++;
        leadership->leave_term = term;
    }
    return true;
}

bool pl_shard_leave_for_good(struct pl_shard *shard)
{
    pl_group_set_stopping(shard->group);
    return pl_shard_leave(shard);
}

bool pl_shard_is_elected(const struct pl_shard *shard)
{
    return pl_group_lead_term(shard->group) != 0;
}

uint64_t pl_shard_group_due_in_ms(const struct pl_shard *shard)
{
    uint64_t due_ns = pl_consensus_due_ns(pl_group_consensus(shard->group)), now_ns = pl_shard_now_ns(shard);

    return due_ns > now_ns ? (due_ns - now_ns + PL_MS_NS - 1) / PL_MS_NS : 0;
}

uint64_t pl_shard_election_timeout_ms(const struct pl_shard *shard)
{
    return shard->options.settings.election_timeout_ms;
}

struct pl_shard_role pl_shard_role(const struct pl_shard *shard)
{
    const struct pl_leadership *leadership = shard->leadership;
    uint64_t current_ns = leadership->current_ns;
    uint64_t behind_ms = current_ns == 0 ? UINT64_MAX : (pl_shard_now_ns(shard) - current_ns) / 1000000;

    return (struct pl_shard_role){ .term = pl_group_term(shard->group),
                                   .leader = pl_group_leader(shard->group),
                                   .lead_term = pl_lead_term(&leadership->lead),
                                   .applied_entry = pl_shard_applied(shard)->entry,
                                   .behind_ms = leadership->leads ? 0 : behind_ms,
                                   .whole = !pl_shard_is_receiving(shard),
                                   .corrupt = pl_shard_disk_health(shard) == PL_SHARD_CORRUPT };
}

/* The leader of an earlier term may have other entries there. */
void pl_shard_learn_commit(struct pl_shard *shard, uint64_t term, uint64_t entry)
{
    bool follows = pl_group_leader(shard->group) != shard->options.member_id;

    if (!pl_shard_has_failed(shard) && follows && pl_group_term(shard->group) >= term)
        pl_group_learn_commit(shard->group, entry);
}

uint64_t pl_shard_beat(const struct pl_shard *shard)
{
    bool hands_over = !pl_consensus_is_in_office(pl_group_consensus(shard->group)) ||
                      pl_shard_disk_health(shard) == PL_SHARD_FAILING;

    return pl_shard_has_failed(shard) || hands_over ? 0 : pl_group_lead_term(shard->group);
}

const struct pl_lead *pl_shard_lead(const struct pl_shard *shard)
{
    return shard->member ? &shard->leadership->lead : NULL;
}

void pl_shard_add_leadership_stats(const struct pl_shard *shard, struct pl_shard_stats *stats)
{
    const struct pl_consensus *consensus = pl_group_consensus(shard->group);

    stats->leads = shard->leadership->leads;
    stats->leader = pl_group_leader(shard->group);
    if (!shard->member)
        return;
    stats->term = pl_consensus_term(consensus);
    stats->log = pl_consensus_log_status(consensus);
    stats->last_entry = pl_consensus_last(consensus);
    /* The start of a state transfer counts as applied before it is on disk. */
    stats->safe_entry = pl_consensus_promised(consensus) != UINT64_MAX ? 0 : pl_shard_applied(shard)->entry;
    stats->confirmed_ns = pl_consensus_confirmed(consensus);
    stats->forgetful = pl_consensus_forgetful(consensus);
    stats->forked = pl_consensus_forked(consensus);
    memcpy(stats->receipts, shard->leadership->receipts.each, sizeof stats->receipts);
    stats->members = pl_shard_members(shard);
    stats->current_ns = shard->leadership->current_ns;
}
