/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/tokens.h"

#include "engine/records/token.h"

enum { SWEEP_PARTITIONS = 64 };

static uint64_t wall_ms(const struct pl_writer *writer)
{
    int64_t now = pl_clock_wall_ms(writer->clock);

    return now > 0 ? (uint64_t)now : 0;
}

/* 1: some were forgotten, and there may be more. */
static int forget_in(struct pl_token_sweeper *sweeper, struct pl_writer *writer, struct pl_buf *change)
{
    int rc = pl_token_sweep(writer->view, sweeper->partition, writer->trust, wall_ms(writer), change,
                            &sweeper->oldest_ms);

    if (rc != 0 || change->len == 0)
        return rc;
    rc = writer->append(writer, sweeper->partition, pl_buf_view(change), PL_JOURNAL_SHRINK);
    return rc != 0 ? rc : 1;
}

/*
 * After a round through all partitions there is nothing to forget until the oldest token that it has seen is due.
 * All that it has not seen, because they were in flight or came later, are no older than its beginning.
 */
static bool is_any_due(const struct pl_token_sweeper *sweeper, const struct pl_writer *writer)
{
    uint64_t now_ms = wall_ms(writer);

    return sweeper->partition != 0 || now_ms < sweeper->oldest_ms ||
           !pl_token_is_alive(writer->trust, sweeper->oldest_ms, now_ms);
}

/* A few partitions at a time, all of them in turn. A damaged partition does not affect the others. */
int pl_token_sweeper_step(struct pl_token_sweeper *sweeper, struct pl_writer *writer)
{
    struct pl_buf change = { 0 };
    int rc = 0, damage = 0;

    if (!is_any_due(sweeper, writer))
        return 0;
    if (sweeper->partition == 0)
        sweeper->oldest_ms = wall_ms(writer);
    for (int i = 0; i < SWEEP_PARTITIONS && rc == 0; i++) {
        pl_buf_clear(&change);
        rc = pl_writer_owns(writer, sweeper->partition) ? forget_in(sweeper, writer, &change) : 0;
        if (rc == PL_ECORRUPT) {
            damage = rc;
            rc = 0;
        }
        if (rc == 0)
            sweeper->partition = (uint16_t)((sweeper->partition + 1u) % writer->partition_count);
        if (sweeper->partition == 0)
            break;
    }
    if (rc != 0 || damage != 0)
        sweeper->oldest_ms = 0; /* whatever is left is due at once */
    pl_buf_deinit(&change);
    return rc != 0 ? rc : damage;
}

int pl_token_forget_all(struct pl_writer *writer)
{
    struct pl_buf next = { 0 }, change = { 0 };
    int rc = writer->renew_view(writer);

    for (uint32_t partition = 0; rc == 0 && partition < writer->partition_count;) {
        pl_buf_clear(&change);
        rc = pl_token_forget(writer->view, (uint16_t)partition, &next, &change);
        if (rc == 0 && change.len > 0)
            rc = writer->append(writer, (uint16_t)partition, pl_buf_view(&change), PL_JOURNAL_SHRINK);
        if (next.len == 0)
            partition++;
    }
    pl_buf_deinit(&next);
    pl_buf_deinit(&change);
    return rc;
}
