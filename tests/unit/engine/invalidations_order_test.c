/* SPDX-License-Identifier: MIT */
#include "engine/execute/invalidations.h"
#include "node/embed/perilune.h"
#include "protocol/line/line.h"
#include "storage/store/state.h"

#include "test.h"

/* A cache's thread can come between any two steps of the shard, so the order of the steps themselves is checked. */
static bool is_unreported;
static int publish_count;

void __real_pl_state_publish(struct pl_state *state);
void __wrap_pl_state_publish(struct pl_state *state);
bool __real_pl_invalidations_begin(struct pl_invalidations *invalidations);
bool __wrap_pl_invalidations_begin(struct pl_invalidations *invalidations);

void __wrap_pl_state_publish(struct pl_state *state)
{
    is_unreported = true;
    publish_count++;
    __real_pl_state_publish(state);
}

bool __wrap_pl_invalidations_begin(struct pl_invalidations *invalidations)
{
    is_unreported = false;
    return __real_pl_invalidations_begin(invalidations);
}

static void run(struct pl_perilune *db, const char *text)
{
    struct pl_perilune_call *call = pl_perilune_begin(db, PL_OP_GET);
    struct pl_reason why;
    struct pl_line line;

    CHECK(pl_line_read(pl_str(text), &line, &why) == 0 && pl_line_parse(&line, &call->op, &why) == 0);
    CHECK(pl_perilune_run(call) == 0);
    pl_perilune_end(call);
}

static void a_write_is_reported_after_it_is_visible_and_before_it_is_acknowledged(void)
{
    struct pl_perilune *db;
    struct pl_reason why;

    CHECK(pl_perilune_open(&(struct pl_perilune_options){ .in_memory = true }, &db, &why) == 0);
    run(db, "CREATE Users {\"partition_key\":\"Id:S\"}");
    publish_count = 0;
    run(db, "PUT Users {\"Id\":\"a\"}");
    CHECK(publish_count > 0 && !is_unreported);
    pl_perilune_close(db);
}

int main(void)
{
    RUN(a_write_is_reported_after_it_is_visible_and_before_it_is_acknowledged);
    return test_summary();
}
