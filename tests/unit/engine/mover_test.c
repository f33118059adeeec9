/* SPDX-License-Identifier: MIT */
/* What the simulator of the ring shows seldom, or is too small to show. */
#include "engine/move/mover.h"

#include "engine/catalog/catalog.h"
#include "engine/move/internal.h"
#include "test.h"

enum { SOURCE = 1, TARGET = 2, PARTITION = 3, EPOCH = 5 };

#define MS UINT64_C(1000000)

static struct pl_mover mover;
static struct pl_catalog catalog;
static bool is_journal_full;

static int renew_view(struct pl_writer *writer)
{
    (void)writer;
    return 0;
}

static int append(struct pl_writer *writer, uint16_t partition, struct pl_bytes change,
                  enum pl_journal_use use)
{
    (void)writer;
    (void)partition;
    (void)change;
    return is_journal_full && use == PL_JOURNAL_GROW ? PL_EFULL : 0;
}

static void take_step(void)
{
    struct pl_writer writer = { .catalog = &catalog, .renew_view = renew_view, .append = append };
    struct pl_mover_step step = {
        .writer = &writer, .now_ns = MS, .is_full = is_journal_full, .has_memory = true
    };

    pl_mover_step(&mover, &step);
    pl_buf_deinit(&step.rpc);
}

static void answer(uint64_t asked_index, uint64_t index, enum pl_move_result result)
{
    struct pl_move_answer sent = { .epoch = EPOCH,
                                   .asked = { .index = asked_index, .has_pages = asked_index != 0 },
                                   .cursor = { .index = index, .has_pages = true },
                                   .result = result,
                                   .is_current = true };
    struct pl_buf bytes = { 0 };

    pl_move_write_answer(&sent, SOURCE, &bytes);
    pl_mover_hear(&mover, PL_GROUP_RPC_ANSWER, SOURCE, pl_bytes(bytes.data + 3, bytes.len - 3), MS);
    pl_buf_deinit(&bytes);
    take_step();
}

/* The target has all pages as of entry 10, and asks for the handoff. */
static void begin(void)
{
    is_journal_full = false;
    CHECK(pl_mover_init(&mover, &(struct pl_mover_options){ .group = TARGET, .partition_count = 4 }) == 0);
    pl_mover_follow(&mover, &(struct pl_ring_move){ EPOCH, PARTITION, SOURCE, TARGET, PL_RING_MOVE_BEGUN });
    take_step();
    answer(0, 10, PL_MOVE_MORE);
    CHECK(mover.move.state == PL_MOVE_ASKING);
}

static void a_handoff_ends_on_a_full_disk(void)
{
    begin();
    is_journal_full = true;
    answer(10, 12, PL_MOVE_LAST);
    take_step();
    CHECK(mover.move.state == PL_MOVE_GAINED && mover.epochs[PARTITION] == EPOCH);
    pl_mover_deinit(&mover);
}

static void an_answer_to_another_cursor_is_ignored(void)
{
    begin();
    answer(11, 12, PL_MOVE_LAST);
    CHECK(mover.move.state == PL_MOVE_ASKING && mover.move.cursor.index == 10);
    pl_mover_deinit(&mover);
}

static void after_a_trimmed_log_the_target_wipes_what_it_has(void)
{
    begin();
    answer(10, 10, PL_MOVE_TRIMMED);
    CHECK(mover.move.must_wipe);
    pl_mover_deinit(&mover);
}

__typeof__(pl_group_position) __wrap_pl_group_position;

uint64_t __wrap_pl_group_position(const struct pl_group *group, uint64_t index)
{
    (void)group;
    return index;
}

static void ask_for_handoff(uint32_t epoch)
{
    struct pl_move_pull pull = { epoch, PARTITION, .wants_handoff = true, .cursor.has_pages = true };
    struct pl_buf bytes = { 0 };

    pl_move_write_pull(&pull, SOURCE, &bytes);
    pl_mover_hear(&mover, PL_GROUP_RPC_PULL, SOURCE, pl_bytes(bytes.data + 3, bytes.len - 3), MS);
    pl_buf_deinit(&bytes);
    take_step();
}

static void a_late_pull_of_an_earlier_move_causes_no_handoff(void)
{
    begin();
    answer(10, 12, PL_MOVE_LAST);
    take_step();
    ask_for_handoff(EPOCH - 1);
    CHECK(mover.move.state == PL_MOVE_GAINED && mover.epochs[PARTITION] == EPOCH);
    ask_for_handoff(EPOCH + 1);
    CHECK(mover.move.state == PL_MOVE_HANDED_OFF && mover.epochs[PARTITION] == 0);
    pl_mover_deinit(&mover);
}

static void writes_wait_for_a_target_that_lags_and_still_pulls(void)
{
    struct pl_mover source = { .answered_ns = 1000 * MS, .answered_position = 100 };

    CHECK(!pl_mover_throttles(&source, 100 + PL_MOVE_LAG_BYTES_MAX, 1001 * MS));
    CHECK(pl_mover_throttles(&source, 101 + PL_MOVE_LAG_BYTES_MAX, 1001 * MS));
    CHECK(!pl_mover_throttles(&source, 101 + PL_MOVE_LAG_BYTES_MAX, 2000 * MS));
}

int main(void)
{
    if (pl_catalog_init(&catalog) != 0)
        return 1;
    RUN(a_handoff_ends_on_a_full_disk);
    RUN(an_answer_to_another_cursor_is_ignored);
    RUN(after_a_trimmed_log_the_target_wipes_what_it_has);
    RUN(a_late_pull_of_an_earlier_move_causes_no_handoff);
    RUN(writes_wait_for_a_target_that_lags_and_still_pulls);
    pl_catalog_deinit(&catalog);
    return test_summary();
}
