/* SPDX-License-Identifier: MIT */
/* A follower can apply a ring's first move before its node has stored that there is a ring, for example on a full disk. */
#include "node/router/router.h"

#include "base/folder.h"
#include "cross_group_rig.h"
#include "scratch_dir.h"
#include "storage/disk/datadir.h"
#include "test.h"

enum { KEY = 1 };

static struct rig rig;
static struct pl_datadir *dir; /* never has the ring's feature */
static struct pl_hot_keys_set hot_keys;
static atomic_bool has_applied_move;

/* Its group owns no partition, as if all had moved away. */
static struct pl_router *open_router(void)
{
    struct pl_router_options options = {
        .partition_count = RIG_PARTITIONS,
        .shard_count = 1,
        .clock = rig.evaluator.clock,
        .hot_keys = &hot_keys,
        .callbacks = { .tables = rig_tables, .tell_leader = rig_tell_leader, .state = &rig },
    };
    struct pl_router_replica replica = { .state = rig.state,
                                         .dir = dir,
                                         .group = 1,
                                         .locks = rig.locks,
                                         .may_lack_partitions = &has_applied_move };
    struct pl_router *router;

    has_applied_move = false;
    rig_require(pl_router_new(&options, &router) == 0 && pl_router_set_replica(router, &replica) == 0);
    return router;
}

static void a_get_checks_the_owner_once_the_shard_has_applied_a_move(void)
{
    struct pl_router *router = open_router();

    for (int has_moved = 0; has_moved < 2; has_moved++) {
        struct pl_operation get;

        has_applied_move = has_moved;
        pl_operation_init(&get, PL_OP_GET);
        rig_ask(&get, KEY, NULL);
        CHECK(pl_router_run(router, &get));
        CHECK(get.reply.rc == (has_moved ? PL_EMOVED : 0) && get.reply.has_item == !has_moved);
        pl_operation_deinit(&get);
    }
    pl_router_free(router);
}

static int apply_move(struct pl_operation *op, struct pl_item item)
{
    (void)op;
    (void)item;
    has_applied_move = true;
    return 0;
}

static void a_query_is_refused_if_the_first_move_is_applied_while_it_runs(void)
{
    struct pl_router *router = open_router();
    struct pl_operation query;

    pl_operation_init(&query, PL_OP_QUERY);
    query.asked.table_name = pl_str("Items");
    query.asked.params.literals = true;
    query.asked.key_condition_text = pl_str("P = 1");
    query.row = apply_move;
    CHECK(pl_router_run(router, &query) && has_applied_move && query.reply.rc == PL_ENOTLEADER);
    pl_operation_deinit(&query);
    pl_router_free(router);
}

int main(void)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_options options = { .random = pl_random_system() };
    struct scratch_dir folder = scratch_dir_make();

    rig_open(&rig, 1);
    rig_require(rig_write(&rig, KEY, "ADD V 1") == 0);
    pl_hot_keys_set_init(&hot_keys);
    rig_require(pl_datadir_open(&disk, folder.path, &options, &dir, NULL) == 0);
    RUN(a_get_checks_the_owner_once_the_shard_has_applied_a_move);
    RUN(a_query_is_refused_if_the_first_move_is_applied_while_it_runs);
    pl_datadir_close(dir);
    pl_folder_remove(folder.path);
    pl_hot_keys_set_deinit(&hot_keys);
    rig_close(&rig);
    return test_summary();
}
