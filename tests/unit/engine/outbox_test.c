/* SPDX-License-Identifier: MIT */
/* When the sender of index entries removes its records. Group 1 has the item, and group 0 its entry. */
#include "cross_group_rig.h"
#include "test.h"

static const struct pl_outbox_pair pair = { .source = 1, .target = 0 };
static struct rig target, source;
static struct pl_buf messages;

static void end(void)
{
    rig_close(&target);
    rig_close(&source);
    pl_buf_deinit(&messages);
}

static void begin(void)
{
    end();
    rig_open(&target, 0);
    rig_open(&source, 1);
}

static uint64_t nothing_acknowledged(void *state, struct pl_outbox_pair queue)
{
    (void)state, (void)queue;
    return 0;
}

/* No record replaces the one before it, as if each were written before that one had arrived. */
static void begin_with_overlapping_records(void)
{
    begin();
    source.routes.acknowledged = nothing_acknowledged;
}

static void carry(struct rig *from, struct rig *to)
{
    rig_take(from, &messages);
    rig_hear(to, pl_buf_view(&messages));
}

static void exchange(void)
{
    carry(&source, &target);
    carry(&target, &source);
}

static void write_item(void)
{
    rig_require(rig_write(&source, 1, "SET G = 0 ADD V 1") == 0);
}

static void write_every_10_ms(uint32_t ms)
{
    for (uint32_t passed = 0; passed < ms; passed += 10) {
        write_item();
        exchange();
        rig_pass_ms(&source, 10);
    }
}

static struct pl_outbox_head head(void)
{
    struct pl_outbox_head found;

    rig_require(pl_outbox_get_head(&source.evaluator.view, pair, &found) == 0);
    return found;
}

static uint64_t delivered(void)
{
    uint64_t last;

    rig_require(pl_inbox_get(&target.evaluator.view, pair, &last) == 0);
    return last;
}

static bool has_own_key(uint64_t number)
{
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    struct pl_bytes record;

    return pl_write_view_get(&source.evaluator.view, pl_outbox_key(key, pair, number), &record) == 0;
}

static void a_record_replaces_one_that_has_arrived(void)
{
    uint64_t changes;

    begin();
    changes = source.batch;
    write_every_10_ms(3000);
    CHECK(delivered() == 300 && source.batch == changes + 300);
    CHECK(head().removed == 299 && head().bytes == head().record.len && !has_own_key(300));
}

static void a_record_that_has_not_arrived_gets_its_own_key(void)
{
    begin();
    write_item();
    write_item();
    CHECK(head().removed == 0 && head().record.len == 0 && has_own_key(1) && has_own_key(2));
    exchange();
    CHECK(delivered() == 2);
    rig_pass_ms(&source, 50);
    rig_pass_ms(&source, 50);
    CHECK(head().removed == 2 && head().bytes == 0 && !has_own_key(1) && !has_own_key(2));
    write_item();
    CHECK(head().record.len > 0);
}

static void one_change_removes_many_overlapping_records(void)
{
    uint64_t changes;

    begin_with_overlapping_records();
    write_every_10_ms(1900);
    CHECK(delivered() == 190 && head().removed == 0 && pl_outbox_stats(source.outbox).records == 0);
    CHECK(head().record.len == 0 && has_own_key(1));
    changes = source.batch;
    write_every_10_ms(200);
    CHECK(head().removed >= 200 && source.batch == changes + 20 + 1);
}

static void all_records_go_soon_after_the_last_write(void)
{
    begin();
    write_every_10_ms(100);
    rig_pass_ms(&source, 50);
    rig_pass_ms(&source, 50);
    CHECK(head().removed == 10 && head().bytes == 0 && pl_outbox_stats(source.outbox).queues == 0);
}

static void acknowledged_records_never_throttle_writes(void)
{
    begin_with_overlapping_records();
    while (head().bytes < PL_OUTBOX_BYTES_MAX / 16) {
        write_item();
        exchange();
    }
    write_item();
    rig_pass_ms(&source, 50);
    CHECK(head().removed > 0 && head().bytes < PL_OUTBOX_BYTES_MAX / 16);
}

static void a_record_that_has_not_arrived_is_never_removed(void)
{
    begin();
    write_every_10_ms(100);
    write_item();
    for (int i = 0; i < 20; i++)
        rig_pass_ms(&source, 50);
    CHECK(head().removed == 10 && head().drawn == 11);
}

static void a_new_leader_removes_the_kept_records_at_once_although_writes_go_on(void)
{
    begin_with_overlapping_records();
    write_every_10_ms(100);
    pl_outbox_give_up(source.outbox, PL_OUTBOX_ALL);
    rig_pass_ms(&source, 0);
    CHECK(pl_outbox_stats(source.outbox).queues == 0 && pl_outbox_load(source.outbox, &source.turn, 1) == 0);
    write_every_10_ms(60);
    CHECK(head().removed >= 10 && delivered() == 16);
}

static void kept_records_go_at_once_when_the_group_gains_their_target(void)
{
    struct pl_buf change = { 0 };

    begin();
    write_every_10_ms(30);
    pl_inbox_put(&change, pair, delivered()); /* it moves with its partition */
    CHECK(rig_append(&source.turn.writer, 0, pl_buf_view(&change), PL_JOURNAL_GROW) == 0);
    pl_buf_deinit(&change);
    source.epochs[0] = 2;
    CHECK(pl_outbox_load(source.outbox, &source.turn, 0) == 0);
    rig_pass_ms(&source, 0);
    CHECK(head().removed == 3);
}

int main(void)
{
    RUN(a_record_replaces_one_that_has_arrived);
    RUN(a_record_that_has_not_arrived_gets_its_own_key);
    RUN(one_change_removes_many_overlapping_records);
    RUN(all_records_go_soon_after_the_last_write);
    RUN(acknowledged_records_never_throttle_writes);
    RUN(a_record_that_has_not_arrived_is_never_removed);
    RUN(a_new_leader_removes_the_kept_records_at_once_although_writes_go_on);
    RUN(kept_records_go_at_once_when_the_group_gains_their_target);
    end();
    return test_summary();
}
