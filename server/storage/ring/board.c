/* SPDX-License-Identifier: MIT */
#include "storage/ring/board.h"

#include "storage/raft/entry.h"

enum { RECENT_MS = 1500, SAMPLE_MS = 2000 };

/* Older releases read only the first flag. With the second, the stamp and `awaits_archive` follow. */
enum { IS_MAINTAINED = 1, IS_STAMPED = 2 };

/* ---- reports ------------------------------------------------------------------------------------------ */

static void put_lead(struct pl_buf *out, const struct pl_group_report *lead)
{
    uint8_t members[PL_MEMBERS_BYTES_MAX];
    size_t len = lead->members.voter_count == 0 ? 0 : pl_members_encode(&lead->members, members);

    pl_fields_put(out, lead->version, 8);
    pl_fields_put(out, len, 1);
    pl_buf_append(out, members, len);
    for (int i = 0; i < PL_RING_REPLICAS_MAX; i++)
        pl_fields_put(out, lead->whole[i], 2);
    pl_fields_put(out, lead->catalog_version, 8);
    pl_fields_put(out, (lead->is_maintained ? IS_MAINTAINED : 0) | (lead->stamp_ms != 0 ? IS_STAMPED : 0), 1);
    if (lead->stamp_ms != 0) {
        pl_fields_put(out, (uint64_t)lead->stamp_ms, 8);
        pl_fields_put(out, lead->awaits_archive, 1);
    }
    pl_fields_put(out, lead->move_epoch, 4);
    pl_fields_put(out, lead->move_state, 1);
}

void pl_replica_report_encode(const struct pl_replica_report *report, struct pl_buf *out)
{
    pl_fields_put(out, report->id, 2);
    pl_fields_put(out, report->group, 2);
    pl_fields_put(out, report->health.is_whole, 1);
    pl_fields_put(out, report->health.is_fit, 1);
    pl_fields_put(out, report->health.lacks_modules, 1);
    pl_fields_put(out, report->health.copied_percent, 1);
    pl_fields_put(out, report->health.applied_entry, 8);
    pl_fields_put(out, report->health.store_bytes, 8);
    pl_fields_put(out, report->health.live_bytes, 8);
    pl_fields_put(out, report->health.run, 8);
    pl_fields_put(out, report->health.start_entry, 8);
    pl_fields_put(out, report->health.safe_entry, 8);
    pl_fields_put(out, report->lead.term, 8);
    if (report->lead.term == 0)
        return;
    put_lead(out, &report->lead);
    pl_fields_put(out, report->move_percent, 1);
    pl_fields_put(out, report->writes, 8);
    pl_usage_encode(&report->usage, out);
}

static void take_lead(struct pl_fields *in, struct pl_group_report *lead)
{
    struct pl_bytes members;
    uint64_t flags;

    lead->version = pl_fields_take_u64(in);
    members = pl_fields_take_bytes(in, pl_fields_take(in, 1, PL_MEMBERS_BYTES_MAX));
    pl_fields_require(in, members.len == 0 || pl_members_decode(members, &lead->members));
    for (int i = 0; i < PL_RING_REPLICAS_MAX; i++)
        lead->whole[i] = pl_fields_take_u16(in);
    lead->catalog_version = pl_fields_take_u64(in);
    flags = pl_fields_take(in, 1, IS_MAINTAINED | IS_STAMPED);
    lead->is_maintained = (flags & IS_MAINTAINED) != 0;
    if ((flags & IS_STAMPED) != 0) {
        lead->stamp_ms = (int64_t)pl_fields_take(in, 8, INT64_MAX / 2);
        lead->awaits_archive = pl_fields_take_bool(in);
        pl_fields_require(in, lead->stamp_ms != 0);
    }
    lead->move_epoch = pl_fields_take_u32(in);
    lead->move_state = (enum pl_move_state)pl_fields_take(in, 1, PL_MOVE_GIVEN);
}

void pl_replica_report_decode(struct pl_fields *in, struct pl_replica_report *out)
{
    *out = (struct pl_replica_report){ .id = pl_fields_take_u16(in) };
    out->group = pl_fields_take_u16(in);
    out->health.is_whole = pl_fields_take_bool(in);
    out->health.is_fit = pl_fields_take_bool(in);
    out->health.lacks_modules = pl_fields_take_bool(in);
    out->health.copied_percent = (uint8_t)pl_fields_take(in, 1, 100);
    out->health.applied_entry = pl_fields_take_u64(in);
    out->health.store_bytes = pl_fields_take_u64(in);
    out->health.live_bytes = pl_fields_take_u64(in);
    out->health.run = pl_fields_take_u64(in);
    out->health.start_entry = pl_fields_take_u64(in);
    out->health.safe_entry = pl_fields_take_u64(in);
    out->lead.term = pl_fields_take_u64(in);
    if (out->lead.term == 0)
        return;
    take_lead(in, &out->lead);
    out->move_percent = (uint8_t)pl_fields_take(in, 1, 100);
    out->writes = pl_fields_take_u64(in);
    pl_usage_decode(in, &out->usage);
}

bool pl_group_report_equal(const struct pl_group_report *a, const struct pl_group_report *b)
{
    return a->term == b->term && a->version == b->version && pl_members_equal(&a->members, &b->members) &&
           memcmp(a->whole, b->whole, sizeof a->whole) == 0 && a->catalog_version == b->catalog_version &&
           a->is_maintained == b->is_maintained && a->move_epoch == b->move_epoch &&
           a->move_state == b->move_state && a->awaits_archive == b->awaits_archive;
}

/* ---- the board ---------------------------------------------------------------------------------------- */

const struct pl_board_group *pl_board_find(const struct pl_board *board, uint16_t group)
{
    for (uint32_t i = 0; i < board->group_count; i++)
        if (board->groups[i].id == group)
            return &board->groups[i];
    return NULL;
}

const struct pl_board_replica *pl_board_find_replica(const struct pl_board_group *group, uint16_t id)
{
    for (uint32_t i = 0; group != NULL && i < group->replica_count; i++)
        if (group->replicas[i].id == id)
            return &group->replicas[i];
    return NULL;
}

bool pl_board_has_leader(const struct pl_board_group *group, uint64_t now_ms)
{
    return group != NULL && group->leader != 0 && !group->has_resigned && now_ms <= group->led_ms + RECENT_MS;
}

static void follow_replicas(struct pl_board_group *group, const struct pl_ring_group *listed)
{
    struct pl_board_group before = *group;

    group->replica_count = listed->replica_count;
    for (uint32_t i = 0; i < listed->replica_count; i++) {
        const struct pl_board_replica *known = pl_board_find_replica(&before, listed->replicas[i].id);

        group->replicas[i] =
            known != NULL ? *known : (struct pl_board_replica){ .id = listed->replicas[i].id };
    }
}

/* A new group has a higher id than all others, so an entry is never overwritten before it has been moved. */
void pl_board_follow(struct pl_board *board, const struct pl_ring *ring, uint64_t now_ms)
{
    for (uint32_t i = 0; i < ring->group_count; i++) {
        const struct pl_board_group *known = pl_board_find(board, ring->groups[i].id);
        struct pl_board_group group = { .id = ring->groups[i].id, .led_ms = now_ms };

        if (known != NULL)
            group = *known;
        follow_replicas(&group, &ring->groups[i]);
        pl_lead_record_follow(&group.lead_record, ring, &ring->groups[i]);
        board->groups[i] = group;
    }
    board->group_count = ring->group_count;
}

static void sample_writes(struct pl_board_group *group, const struct pl_replica_report *report,
                          uint64_t now_ms)
{
    bool continues = report->lead.term == group->report.term && report->writes >= group->writes;

    if (continues && now_ms < group->writes_ms + SAMPLE_MS)
        return;
    if (continues)
        group->writes_per_second =
            (uint32_t)((report->writes - group->writes) * 1000 / (now_ms - group->writes_ms));
    group->writes = report->writes;
    group->writes_ms = now_ms;
}

static enum pl_board_news hear_leader(struct pl_board_group *group, uint16_t node,
                                      const struct pl_replica_report *report, uint64_t now_ms)
{
    const struct pl_group_report *lead = &report->lead;
    enum pl_board_news news = PL_BOARD_NOTHING;

    if (lead->term != group->report.term || lead->catalog_version != group->report.catalog_version)
        news = PL_BOARD_FOR_ALL;
    else if (!pl_group_report_equal(lead, &group->report))
        news = PL_BOARD_FOR_PLANNER;
    sample_writes(group, report, now_ms);
    group->leader = node;
    group->report = *lead;
    group->led_ms = now_ms;
    group->has_resigned = false;
    group->move_percent = report->move_percent;
    group->usage = report->usage;
    return news;
}

bool pl_board_is_forgetful(const struct pl_board *board, const struct pl_replica_report *report)
{
    const struct pl_board_replica *known =
        pl_board_find_replica(pl_board_find(board, report->group), report->id);

    return known != NULL && pl_mark_rejects(known->mark, report->health.run, report->health.start_entry);
}

enum pl_board_news pl_board_hear(struct pl_board *board, uint16_t node,
                                 const struct pl_replica_report *report, uint64_t now_ms)
{
    struct pl_board_group *group = (struct pl_board_group *)pl_board_find(board, report->group);
    struct pl_board_replica *replica = (struct pl_board_replica *)pl_board_find_replica(group, report->id);

    if (replica == NULL)
        return PL_BOARD_NOTHING;
    replica->health = report->health;
    replica->heard_ms = now_ms;
    pl_mark_raise(&replica->mark, (struct pl_mark){ report->health.run, report->health.safe_entry });
    pl_lead_record_hear(&group->lead_record, node, report->health.run, report->lead.term, &report->witness,
                        now_ms);
    if (report->lead.term != 0 && report->lead.term >= group->report.term)
        return hear_leader(group, node, report, now_ms);
    if (node != group->leader || group->has_resigned)
        return PL_BOARD_NOTHING;
    group->has_resigned = true;
    return PL_BOARD_FOR_ALL;
}
