/* SPDX-License-Identifier: MIT */
#include "engine/shard/checkpoint.h"
#include "engine/shard/memory.h"

#include "shard_rig.h"

enum { MIB = 1 << 20, BUDGET_BYTES = 8 * MIB, VALUE_BYTES = 20000 };

static void start_with_budget(struct rig *r, uint64_t bytes, atomic_uint *shard_count)
{
    start(r);
    close_rig(r, true);
    r->options.settings.memory_bytes = bytes;
    r->options.shard_count = shard_count;
    open_rig(r);
    CHECK(schema(r, PL_OP_CREATE, "", "{\"table\":\"Things\",\"partition_key\":\"P:S\"}") == 0);
}

static const char *new_item(void)
{
    static char json[VALUE_BYTES + 64];
    static unsigned number;

    snprintf(json, sizeof json, "{\"P\":\"%u\",\"V\":\"%0*d\"}", number++, VALUE_BYTES, 0);
    return json;
}

static void put_until_checkpoint(struct rig *r)
{
    for (int i = 0; i < 1000 && !pl_shard_wants_checkpoint(r->shard); i++) {
        put(r, new_item());
        pass_ms(r, 1);
    }
    CHECK(pl_shard_wants_checkpoint(r->shard));
}

static void put_until_paced(struct rig *r)
{
    for (int i = 0; i < 1000 && !pl_shard_is_paced(r->shard); i++)
        put(r, new_item());
    CHECK(pl_shard_is_paced(r->shard));
}

static bool is_about(uint64_t bytes, uint64_t wanted)
{
    return bytes >= wanted - wanted / 16 && bytes <= wanted + wanted / 16;
}

static uint64_t unflushed(struct rig *r)
{
    return pl_shard_stats(r->shard).unflushed_bytes;
}

static void writes_get_the_rest_of_the_budget_as_the_flush_advances(void)
{
    struct pl_operation op;
    struct rig r;
    int rc;

    start_with_budget(&r, BUDGET_BYTES, NULL);
    put_until_checkpoint(&r);
    CHECK(is_about(unflushed(&r), 5 * MIB));
    put_until_paced(&r);
    CHECK(is_about(pl_state_active_bytes(pl_shard_state(r.shard)), 3 * MIB / 4));
    prepare_put(&r, &op, new_item());
    pl_shard_submit(r.shard, &op);
    run_until_idle(&r);
    CHECK(pl_shard_take(r.shard) == NULL);

    rc = pl_shard_run_checkpoint(r.shard, &r.why);
    run_until_idle(&r);
    CHECK(pl_shard_take(r.shard) == &op && op.reply.rc == 0);
    pl_operation_deinit(&op);
    put_until_paced(&r);
    CHECK(is_about(unflushed(&r), BUDGET_BYTES));

    pl_shard_end_checkpoint(r.shard, rc, &r.why);
    run_until_idle(&r);
    CHECK(!pl_shard_is_paced(r.shard) && is_about(unflushed(&r), 3 * MIB));
    pass_ms(&r, 6000);
    checkpoint(&r);
    CHECK(unflushed(&r) == 0);
    end(&r);
}

static void the_shards_of_a_node_share_its_budget(void)
{
    atomic_uint shard_count = 0;
    struct rig first, second;

    start_with_budget(&first, BUDGET_BYTES, &shard_count);
    start_with_budget(&second, BUDGET_BYTES, &shard_count);
    pass_ms(&first, 300);
    put_until_checkpoint(&first);
    CHECK(is_about(unflushed(&first), 5 * MIB / 2));
    checkpoint(&first);
    end(&second);
    pass_ms(&first, 300);
    put_until_checkpoint(&first);
    CHECK(is_about(unflushed(&first), 5 * MIB));
    checkpoint(&first);
    end(&first);
    CHECK(shard_count == 0);
}

/*
 * A put each second, with the limits of a store of 3 GiB. A tick would measure the real store, so there is none.
 * Each MiB of puts measures it too, so the limits are set again.
 */
static uint32_t seconds_until_checkpoint(uint32_t busy_seconds, uint64_t disk_free_bytes)
{
    struct pl_store_room room = { .map_bytes_max = UINT64_C(1) << 40,
                                  .live_bytes = UINT64_C(3) << 30,
                                  .disk_free_bytes = disk_free_bytes };
    uint32_t seconds = 0;
    struct rig r;

    start_with_budget(&r, 1024 * MIB, NULL);
    for (; seconds < 1000 && !pl_shard_wants_checkpoint(r.shard); seconds++) {
        if (seconds < busy_seconds)
            put(&r, new_item());
        r.now_ns += 1000000000;
        pl_shard_set_memory_limits(r.shard, &room);
        pl_shard_begin_checkpoint(r.shard, r.now_ns);
    }
    checkpoint(&r);
    end(&r);
    return seconds;
}

static void a_large_store_waits_for_a_pause_unless_its_disk_is_nearly_full(void)
{
    CHECK(seconds_until_checkpoint(20, UINT64_C(100) << 30) == 25);
    CHECK(seconds_until_checkpoint(1000, UINT64_C(100) << 30) == 300);
    CHECK(seconds_until_checkpoint(1000, 500 * MIB) == 5);
}

static void a_full_run_is_flushed_without_waiting_for_a_tick(void)
{
    struct rig r;

    start_with_budget(&r, BUDGET_BYTES, NULL);
    close_rig(&r, true);
    r.options.settings.runs_after_bytes = 4 * MIB;
    open_rig(&r);
    for (int i = 0; i < 10 && !pl_store_runs(pl_shard_store(r.shard)).is_used; i++) {
        put_until_checkpoint(&r);
        checkpoint(&r);
    }
    for (pass_ms(&r, 300); pl_shard_wants_checkpoint(r.shard); pass_ms(&r, 300))
        checkpoint(&r);
    CHECK(pl_store_runs(pl_shard_store(r.shard)).is_used);

    for (int i = 0; i < 1000 && !pl_shard_wants_checkpoint(r.shard); i++)
        put(&r, new_item());
    CHECK(is_about(unflushed(&r), BUDGET_BYTES / 4));
    checkpoint(&r);
    end(&r);
}

int main(void)
{
    RUN(writes_get_the_rest_of_the_budget_as_the_flush_advances);
    RUN(the_shards_of_a_node_share_its_budget);
    RUN(a_large_store_waits_for_a_pause_unless_its_disk_is_nearly_full);
    RUN(a_full_run_is_flushed_without_waiting_for_a_tick);
    return test_summary();
}
