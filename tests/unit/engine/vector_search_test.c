/* SPDX-License-Identifier: MIT */
#include "engine/vector/search.h"
#include "model/vector/hits.h"

#include "shard_rig.h"

/* Item i is the point (i, 0), and searches are for the origin. So the nearest items are those with the lowest numbers. */
enum { ITEMS = 600, WANTED = 3, MINUTE_MS = 60 * 1000 };

struct run {
    struct pl_operation op;
    struct pl_value origin;
    struct pl_search *search;
};

static void put_point(struct rig *r, int id, int x)
{
    char json[64];

    snprintf(json, sizeof json, "{\"P\":%d,\"V\":[%d,0]}", id, x);
    put(r, json);
}

static void start_with_points(struct rig *r, int count)
{
    start(r);
    close_rig(r, true);
    r->options.settings.vector_memory_bytes = 1 << 20;
    open_rig(r);
    CHECK(schema(r, PL_OP_CREATE, "",
                 "{\"table\":\"Things\",\"partition_key\":\"P:N\",\"indexes\":{\"Near\":{\"vector\":\"V\","
                 "\"dimensions\":2,"
                 "\"distance\":\"euclidean\"}}}") == 0);
    for (int i = 1; i <= count; i++)
        put_point(r, i, i);
}

static void begin_search(struct rig *r, struct pl_vector_blocks *blocks, struct run *run)
{
    struct pl_search_source source = {
        .state = pl_shard_state(r->shard), .blocks = blocks, .partition_count = 4, .clock = r->options.clock
    };
    struct pl_operation *op = &run->op;
    struct pl_item item;

    pl_operation_init(op, PL_OP_SEARCH);
    CHECK(pl_json_read_item(pl_str("{\"V\":[0,0]}"), PL_JSON_PLAIN, &op->arena, &op->bytes, &item, NULL) ==
          0);
    item.bytes = pl_arena_copy(&op->arena, item.bytes);
    CHECK(pl_item_find(item, pl_str("V"), &run->origin));
    op->asked.table_name = pl_str("Things");
    op->asked.walk.index_name = pl_str("Near");
    op->asked.walk.limit = WANTED;
    op->asked.vector = &run->origin;
    CHECK_MSG(pl_prepare(op, r->tables, 4) == 0, "%s", pl_reply_sentence(&op->reply));
    CHECK(pl_search_new(&source, op, &run->search) == 0);
}

/* Each slice is a single step. False: the search has ended before. */
static bool take_steps(struct run *run, int count)
{
    int rc = 1;

    for (int i = 0; i < count && rc == 1; i++)
        rc = pl_search_run(run->search, 0);
    CHECK(rc >= 0);
    return rc == 1;
}

static void end_search(struct run *run, double scores[WANTED])
{
    struct pl_bytes rest = run->op.reply.text;
    struct pl_hit hit;

    CHECK(run->op.reply.count == WANTED);
    for (int i = 0; pl_hits_take(&rest, &hit); i++)
        scores[i] = hit.score;
    pl_search_free(run->search);
    pl_operation_deinit(&run->op);
}

static bool finds(struct rig *r, struct pl_vector_blocks *blocks, int first, int second, int third)
{
    double scores[WANTED] = { 0 };
    struct run run;

    begin_search(r, blocks, &run);
    CHECK(!take_steps(&run, INT_MAX));
    end_search(&run, scores);
    return scores[0] == first && scores[1] == second && scores[2] == third;
}

/* The entries of the best items have made the search skip all others. Then those items move far away. */
static void a_search_is_complete_although_its_candidates_change_between_slices(void)
{
    bool is_running = true;
    struct rig r;

    start_with_points(&r, 40);
    for (int steps = 1; is_running; steps++) {
        double scores[WANTED];
        struct run run;

        begin_search(&r, pl_shard_vector_blocks(r.shard), &run);
        is_running = take_steps(&run, steps);
        for (int i = 1; i <= 10; i++)
            put_point(&r, i, 1000 + i);
        CHECK(!is_running || !take_steps(&run, INT_MAX));
        end_search(&run, scores);
        CHECK_MSG(scores[0] < scores[1] && scores[1] < scores[2] && scores[2] <= 13,
                  "after %d steps: %g %g %g", steps, scores[0], scores[1], scores[2]);
        for (int i = 1; i <= 10; i++)
            put_point(&r, i, i);
    }
    end(&r);
}

static void a_write_drops_only_its_block_and_idle_blocks_are_freed(void)
{
    struct pl_vector_blocks *blocks;
    uint64_t all_bytes;
    struct rig r;

    start_with_points(&r, ITEMS);
    blocks = pl_shard_vector_blocks(r.shard);
    CHECK(pl_vector_blocks_bytes(blocks) == 0 && finds(&r, blocks, 1, 2, 3));
    all_bytes = pl_vector_blocks_bytes(blocks);
    put(&r, "{\"P\":500,\"V\":[500,0],\"Other\":1}");
    CHECK(all_bytes > 0 && pl_vector_blocks_bytes(blocks) == all_bytes);

    put_point(&r, 500, 0);
    CHECK(pl_vector_blocks_bytes(blocks) < all_bytes && pl_vector_blocks_bytes(blocks) > all_bytes / 2);
    CHECK(finds(&r, blocks, 0, 1, 2) && pl_vector_blocks_bytes(blocks) == all_bytes);
    erase(&r, "{\"P\":1}");
    CHECK(finds(&r, blocks, 0, 2, 3));
    check_agreement(&r, ITEMS - 1);

    pass_ms(&r, 11 * (uint64_t)MINUTE_MS);
    CHECK(pl_vector_blocks_bytes(blocks) == 0 && finds(&r, blocks, 0, 2, 3));
    end(&r);
}

static void blocks_stay_within_their_limit(void)
{
    static const uint64_t limits[] = { 0, 1000, 20000 };
    struct rig r;

    start_with_points(&r, ITEMS);
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        struct pl_vector_blocks *blocks = pl_vector_blocks_new(limits[i], NULL);

        for (int round = 0; round < 3; round++) {
            CHECK(finds(&r, blocks, 1, 2, 3) && pl_vector_blocks_bytes(blocks) <= limits[i]);
            pass_ms(&r, 2 * (uint64_t)MINUTE_MS);
        }
        pl_vector_blocks_free(blocks);
    }
    end(&r);
}

int main(void)
{
    RUN(a_search_is_complete_although_its_candidates_change_between_slices);
    RUN(a_write_drops_only_its_block_and_idle_blocks_are_freed);
    RUN(blocks_stay_within_their_limit);
    return test_summary();
}
