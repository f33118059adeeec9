/* SPDX-License-Identifier: MIT */
#include "daemon/membership/status_pace.h"

#include <stdlib.h>

enum { QUIET_MS = 650, ROUNDING_MS = 2 };

/* An answer to a roll call must follow a status. A node without a status here may have none from here either. */
static bool is_awaited(const struct pl_roster *roster)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->question_ms != 0 || node->links.is_answer_due || (node->connected && node->status_ms == 0))
            return true;
    return false;
}

static void describe(const struct pl_roster *roster, struct pl_status status, struct pl_bytes reports,
                     struct pl_instance instance, struct pl_buf *out)
{
    status.wall_ms = 0;
    status.disk_free_bytes = 0;
    for (int i = 0; i < status.heard_count; i++)
        status.heard[i].age_ms = 0;
    pl_status_encode(&status, &(struct pl_marks){ 0 }, out);
    pl_buf_append_bytes(out, reports);
    pl_fields_put(out, instance.start ^ instance.former, 8);
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        pl_fields_put(out, node->connected ? node->run : 0, 8);
}

bool pl_status_pace_is_for_all(struct pl_status_pace *pace, const struct pl_roster *roster,
                               struct pl_status status, struct pl_bytes reports, struct pl_instance instance)
{
    int64_t offset_ms = roster->each[0].clock_offset_ms;
    struct pl_buf now = { 0 };

    describe(roster, status, reports, instance, &now);
    if (roster->now_ms < pace->said_ms + QUIET_MS && !is_awaited(roster) &&
        llabs(offset_ms - pace->clock_offset_ms) <= ROUNDING_MS && pl_buf_status(&now) == 0 &&
        pl_bytes_equal(pl_buf_view(&now), pl_buf_view(&pace->said))) {
        pl_buf_deinit(&now);
        return false;
    }
    pl_buf_deinit(&pace->said);
    *pace = (struct pl_status_pace){ .said = now, .said_ms = roster->now_ms, .clock_offset_ms = offset_ms };
    return true;
}

bool pl_status_pace_is_near(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return !pl_roster_is_ring(roster) || node->is_partner || node->replica != 0;
}
