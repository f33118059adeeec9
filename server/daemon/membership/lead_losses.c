/* SPDX-License-Identifier: MIT */
#include "daemon/membership/lead_losses.h"

#include "daemon/membership/roll_call.h"

/*
 * A count of 0 is sent too, because the others may have taken an orderly stop for a loss. A home that leads again
 * sends its own losses, because a node that has restarted meanwhile would begin to count anew.
 */
void pl_lead_losses_encode(const struct pl_roster *roster, struct pl_buf *out)
{
    size_t begun = out->len;

    for (uint32_t i = 0; i < roster->board.group_count; i++) {
        const struct pl_board_group *group = &roster->board.groups[i];
        const struct pl_lead_record *record = &group->lead_record;
        int64_t age_ms = (int64_t)roster->now_ms - record->losses.last_ms;

        if (group->leader != roster->each[0].node || group->has_resigned || record->home == 0 ||
            (record->home_leads && (record->losses.count == 0 || age_ms >= PL_LEAD_FORGET_MS)))
            continue;
        if (out->len == begun)
            pl_fields_put(out, PL_ROLL_CALL_LEAD_LOSSES, 1);
        pl_fields_put(out, group->id, 2);
        pl_fields_put(out, record->term, 8);
        pl_fields_put(out, age_ms < PL_LEAD_FORGET_MS ? record->losses.count : 0, 2);
        pl_fields_put(out, age_ms > 0 && age_ms < PL_LEAD_FORGET_MS ? (uint64_t)age_ms : 0, 4);
    }
}

static void hear_losses(struct pl_board *board, uint16_t from, struct pl_fields in, uint64_t now_ms)
{
    while (in.rest.len > 0 && !in.failed) {
        struct pl_board_group *group = (struct pl_board_group *)pl_board_find(board, pl_fields_take_u16(&in));
        uint64_t term = pl_fields_take_u64(&in);
        struct pl_lead_losses losses = { .count = pl_fields_take_u16(&in) };

        losses.last_ms = (int64_t)now_ms - pl_fields_take_u32(&in);
        if (!in.failed && group != NULL && group->leader == from)
            pl_lead_record_confirm(&group->lead_record, term, losses);
    }
}

void pl_lead_losses_hear(struct pl_roster *roster, uint16_t from, struct pl_bytes payload, uint64_t now_ms)
{
    struct pl_fields in = { .rest = payload };
    uint64_t kind = pl_fields_take(&in, 1, UINT8_MAX);

    if (kind == PL_ROLL_CALL_LEAD_LOSSES)
        hear_losses(&roster->board, from, in, now_ms);
    for (uint32_t i = 0; kind == PL_ROLL_CALL_FAREWELL && i < roster->board.group_count; i++)
        pl_lead_record_hear_farewell(&roster->board.groups[i].lead_record, from);
}

struct pl_lead_wait pl_lead_losses_find_wait(const struct pl_roster *roster, uint16_t node)
{
    struct pl_lead_wait longest = { 0 };

    for (uint32_t i = 0; i < roster->board.group_count; i++) {
        const struct pl_lead_record *record = &roster->board.groups[i].lead_record;
        uint64_t left_ms = pl_lead_record_wait_ms(record, roster->replace_after_ms, roster->now_ms);

        if (record->home == node && left_ms > longest.left_ms)
            longest = (struct pl_lead_wait){ .left_ms = left_ms, .losses = record->losses.count };
    }
    return longest;
}
