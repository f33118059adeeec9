/* SPDX-License-Identifier: MIT */
#include "cli/transfer/directory_fill.h"

#include "cli/transfer/progress.h"
#include "engine/shard/direct_fill.h"
#include "protocol/line/line.h"

#include <stdlib.h>

struct pl_directory_fill {
    struct pl_direct_fill *direct;
    struct pl_operation op;
    struct pl_buf reply;
};

static int explain(int rc, struct pl_reason *why)
{
    if (rc == PL_EFULL)
        return pl_reason_set(why, rc, "the disk of the data directory is full");
    return pl_reason_set(why, rc, "cannot write to the data directory: %s", pl_error_sentence(rc));
}

int pl_directory_fill_begin(struct pl_shard *shard, const char *table, struct pl_directory_fill **out,
                            struct pl_reason *why)
{
    struct pl_directory_fill *fill = calloc(1, sizeof *fill);
    int rc = fill == NULL ? PL_ENOMEM : pl_direct_fill_begin(shard, pl_str(table), &fill->direct, why);

    if (rc != 0) {
        free(fill);
        return rc == PL_EINUSE ? rc : explain(rc, why);
    }
    pl_operation_init(&fill->op, PL_OP_PUT);
    *out = fill;
    return 0;
}

void pl_directory_fill_free(struct pl_directory_fill *fill)
{
    if (fill == NULL)
        return;
    pl_operation_deinit(&fill->op);
    pl_direct_fill_free(fill->direct);
    pl_buf_deinit(&fill->reply);
    free(fill);
}

int pl_directory_fill_answer(struct pl_directory_fill *fill, struct pl_bytes request,
                             struct pl_reply_line *out, struct pl_reason *why)
{
    struct pl_line line;
    int rc;

    why->text[0] = '\0';
    pl_operation_reset(&fill->op, PL_OP_PUT);
    pl_buf_clear(&fill->reply);
    rc = pl_line_read(request, &line, why);
    if (rc == 0)
        rc = pl_line_parse(&line, &fill->op, why);
    if (rc != 0)
        pl_line_write_error(&fill->reply, pl_str(""), rc, why);
    else if ((rc = pl_direct_fill_write(fill->direct, &fill->op)) != 0)
        return explain(rc, why);
    else
        pl_line_write_reply(&fill->reply, pl_str(""), &fill->op);
    if (pl_buf_status(&fill->reply) != 0)
        return explain(PL_ENOMEM, why);
    *out = pl_reply_line_read_last(pl_buf_view(&fill->reply));
    return 0;
}

int pl_directory_fill_finish(struct pl_directory_fill *fill, struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("stored", pl_direct_fill_waiting_count(fill->direct));
    uint64_t count = 0;
    int rc;

    meter.unit = "index entries";
    while ((rc = pl_direct_fill_store_waiting(fill->direct)) == 1)
        if (pl_progress_show(&meter, ++count, why) != 0)
            return PL_ECANCELLED;
    if (rc == 0)
        rc = pl_direct_fill_finish(fill->direct, why);
    return rc == 0 ? 0 : explain(rc, why);
}
