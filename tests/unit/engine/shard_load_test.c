/* SPDX-License-Identifier: MIT */
/* Puts that are joined into one change. tests/lua/data/load_spec.lua compares their results with those of single puts. */
#include "engine/shard/pipeline.h"
#include "engine/shard/turn.h"

#include "shard_rig.h"

enum { PUTS = 6 };

static size_t journal_room_bytes;

int __real_pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                           enum pl_journal_use use, struct pl_reason *why);
int __wrap_pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                           enum pl_journal_use use, struct pl_reason *why);

int __wrap_pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                           enum pl_journal_use use, struct pl_reason *why)
{
    if (change.len > journal_room_bytes)
        return PL_EFULL;
    journal_room_bytes -= change.len;
    return __real_pl_shard_append(shard, partition, change, use, why);
}

/* Each put takes a little over 1,000 bytes. The first `stored` must succeed, in so many `changes`. */
static void check_load(size_t room_bytes, uint32_t stored, uint64_t changes)
{
    struct pl_operation puts[PUTS];
    struct pl_shard_stats before;
    struct rig r;

    journal_room_bytes = SIZE_MAX;
    start(&r);
    CHECK(schema(&r, PL_OP_CREATE, "", "{\"table\":\"Things\",\"partition_key\":\"P:N\"}") == 0);
    before = pl_shard_stats(r.shard);
    journal_room_bytes = room_bytes;
    for (uint32_t i = 0; i < PUTS; i++) {
        char json[1100];

        snprintf(json, sizeof json, "{\"P\":%u,\"V\":\"%01000d\"}", i, 0);
        prepare_put(&r, &puts[i], json);
        pl_shard_submit(r.shard, &puts[i]);
    }
    pl_shard_join_puts(r.shard, true);
    run_until_idle(&r);
    CHECK(drop_finished(&r) == PUTS);
    for (uint32_t i = 0; i < PUTS; i++) {
        CHECK(puts[i].reply.rc == (i < stored ? 0 : PL_EFULL));
        pl_operation_deinit(&puts[i]);
    }
    CHECK(pl_shard_stats(r.shard).changes == before.changes + changes);
    CHECK(pl_shard_stats(r.shard).writes == before.writes + PUTS);
    check_agreement(&r, stored);
    end(&r);
}

static void puts_become_one_change(void)
{
    check_load(SIZE_MAX, PUTS, 1);
}

static void a_journal_without_room_for_all_takes_the_first_puts(void)
{
    check_load(3900, 3, 3);
}

int main(void)
{
    RUN(puts_become_one_change);
    RUN(a_journal_without_room_for_all_takes_the_first_puts);
    return test_summary();
}
