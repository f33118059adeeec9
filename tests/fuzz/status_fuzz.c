/* SPDX-License-Identifier: MIT */
/* Any bytes, as another node's status and as the file of neighbours, leave a roster that can be judged and shown. */
#include "daemon/membership/clocks.h"
#include "daemon/membership/report.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Unknown flags are dropped: those in the first byte, and those of the ring's part. */
static void check_encoding(struct pl_status status, const struct pl_marks *marks, struct pl_bytes bytes)
{
    struct pl_buf out = { 0 };
    struct pl_marks ignored;
    struct pl_status again;
    struct pl_bytes reports;

    pl_status_encode(&status, marks, &out);
    if (!pl_status_decode(pl_buf_view(&out), &again, &ignored, &reports) ||
        again.has_runs != status.has_runs || again.ring.version != status.ring.version ||
        !pl_members_equal(&again.ring.members, &status.ring.members))
        abort();
    status.has_ring = status.has_runs = false;
    pl_buf_clear(&out);
    pl_status_encode(&status, marks, &out);
    if (out.len > bytes.len || memcmp(out.data + 1, bytes.data + 1, out.len - 1) != 0)
        abort();
    pl_buf_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_node_standing standing = { .members = { .voters = { 1, 2, 3 }, .voter_count = 3 },
                                         .whole = true };
    struct pl_roster roster = { .each = { { .node = 1, .name = "n1" },
                                          { .node = 2, .name = "n2", .connected = true, .status_ms = 1 } },
                                .count = 2 };
    struct pl_roster_node *other = &roster.each[1];
    struct pl_buf out = { 0 };
    struct pl_clocks clocks;
    struct pl_marks marks;
    struct pl_bytes reports;

    pl_clocks_init(&clocks, pl_clock_system());
    if (pl_status_decode(pl_bytes(data, size), &other->status, &marks, &reports)) {
        check_encoding(other->status, &marks, pl_bytes(data, size));
        pl_clocks_note(&clocks, other, other->status.wall_ms);
        pl_roster_raise_marks(&roster, &marks);
    }
    pl_roster_parse(&roster, pl_bytes(data, size));
    pl_roster_set_standing(&roster, &standing);
    pl_clocks_compare(&clocks, &roster);
    pl_roster_marks(&roster, &marks);
    pl_roster_print(&roster, &out);
    pl_report_nodes(&roster, &out);
    pl_report_part(&roster, &out);
    pl_buf_deinit(&out);
    return 0;
}
