/* SPDX-License-Identifier: MIT */
/* Any bytes are refused with a sentence, or are ring metadata that is written in the same bytes again. */
#include "storage/ring/board.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The same bytes as a replica's report: what is accepted can be passed on. */
static void read_report(struct pl_bytes bytes)
{
    struct pl_fields in = { .rest = bytes };
    struct pl_replica_report report, again;
    struct pl_buf written = { 0 };

    pl_replica_report_decode(&in, &report);
    if (in.failed)
        return;
    pl_replica_report_encode(&report, &written);
    in = (struct pl_fields){ .rest = pl_buf_view(&written) };
    pl_replica_report_decode(&in, &again);
    PL_ASSERT(!in.failed && in.rest.len == 0 && pl_group_report_equal(&report.lead, &again.lead));
    pl_buf_deinit(&written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_ring ring;
    struct pl_reason why = { { 0 } };
    struct pl_buf written = { 0 };

    read_report(pl_bytes(data, size));
    if (pl_ring_decode(pl_bytes(data, size), &ring, &why) != 0) {
        PL_ASSERT(why.text[0] != '\0');
        return 0;
    }
    pl_ring_encode(&ring, &written);
    PL_ASSERT(pl_bytes_equal(pl_buf_view(&written), pl_bytes(data, size)));
    PL_ASSERT(pl_ring_version_of(pl_buf_view(&written)) == ring.version);
    pl_buf_deinit(&written);
    return 0;
}
