/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/identity.h"

#include "test.h"

enum { A = 0, B = 1, LINE = PL_IDENTITY_LINES, LATER_MS = 100000 };

static struct pl_identity identity;

static enum pl_identity_verdict answers(uint32_t address, const char *id, uint64_t now_ms)
{
    return pl_identity_check(&identity, address, pl_str(id), pl_str(""), now_ms);
}

static enum pl_identity_verdict runs(uint32_t address, const char *instance, uint64_t now_ms)
{
    return pl_identity_check(&identity, address, pl_str("old"), pl_str(instance), now_ms);
}

static void start(uint32_t address_count)
{
    identity = (struct pl_identity){ .address_count = address_count };
    CHECK(answers(A, "old", 1) == PL_IDENTITY_SAME);
}

static void two_databases_at_the_start_are_a_mistake(void)
{
    start(3);
    CHECK(answers(LINE, "old", 2) == PL_IDENTITY_SAME);
    CHECK(answers(B, "other", 3) == PL_IDENTITY_MISCONFIGURED);
}

static void an_address_that_comes_up_as_another_database_is_never_used(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(answers(B, "other", 10) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(B, "other", LATER_MS) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(PL_IDENTITY_UNLISTED, "old", LATER_MS) == PL_IDENTITY_SAME);
    CHECK(answers(PL_IDENTITY_UNLISTED, "other", LATER_MS) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(PL_IDENTITY_UNLISTED, "other", 2 * LATER_MS) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(B, "old", 2 * LATER_MS) == PL_IDENTITY_SAME);
}

static void an_address_that_changes_beside_the_origin_is_not_used_when_that_fails(void)
{
    start(2);
    CHECK(answers(B, "old", 2) == PL_IDENTITY_SAME);
    CHECK(answers(B, "other", 1000) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(A, "old", 2000) == PL_IDENTITY_SAME);
    CHECK(answers(B, "other", LATER_MS) == PL_IDENTITY_STILL_OTHER);
}

static void a_replaced_database_becomes_the_origin(void)
{
    start(2);
    CHECK(answers(LINE, "old", 2) == PL_IDENTITY_SAME);
    CHECK(answers(A, "new", 1000) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(A, "new", 2999) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(A, "new", 3000) == PL_IDENTITY_REPLACED);
    CHECK(answers(LINE, "old", 3001) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(LINE, "old", LATER_MS) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(LINE, "new", LATER_MS) == PL_IDENTITY_SAME);
}

static void a_late_reply_only_delays_the_replacement(void)
{
    start(2);
    CHECK(answers(A, "new", 1000) == PL_IDENTITY_NEWLY_OTHER);
    identity.heard_ms = 1100;
    CHECK(answers(A, "new", 3000) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(A, "new", 4999) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(A, "new", 5000) == PL_IDENTITY_REPLACED);
}

/* Each I/O thread tries the changed address once, and finds the origin at the other one at once. */
static void an_idle_cache_keeps_an_origin_that_answers(void)
{
    start(2);
    CHECK(answers(A, "other", 1000) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(answers(B, "old", 1001) == PL_IDENTITY_SAME);
    CHECK(answers(A, "other", LATER_MS) == PL_IDENTITY_STILL_OTHER);
    CHECK(answers(B, "old", LATER_MS) == PL_IDENTITY_SAME);
    CHECK(answers(A, "other", 2 * LATER_MS) == PL_IDENTITY_STILL_OTHER);
}

static void a_sole_address_is_believed_at_once(void)
{
    start(1);
    CHECK(answers(A, "new", 2) == PL_IDENTITY_REPLACED);
    CHECK(answers(A, "new", 3) == PL_IDENTITY_SAME);
}

static void a_copy_is_another_database(void)
{
    start(3);
    CHECK(runs(A, "d1-s1", 2) == PL_IDENTITY_SAME);
    CHECK(runs(LINE, "d1-s1", 2) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d2-s2", 3) == PL_IDENTITY_MISCONFIGURED);
    identity.addresses[B].was_tried = true;
    CHECK(runs(B, "d2-s2", 10) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(B, "d1-s3", LATER_MS) == PL_IDENTITY_STILL_OTHER); /* a cloned machine */
    CHECK(runs(A, "d2-s2", LATER_MS) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(A, "d2-s2", 2 * LATER_MS) == PL_IDENTITY_REPLACED);
}

static void a_restart_is_believed_at_once_where_the_origin_was(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(runs(A, "d1-s1", 2) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d1-s2", 3) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(A, "d1-s2", 4) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d1-s2", 5) == PL_IDENTITY_SAME);
}

static void a_cluster_that_ran_beside_the_origin_is_a_copy(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(runs(A, "d1-s1/5", 2) == PL_IDENTITY_SAME);
    CHECK(runs(A, "d1-s1/60003", LATER_MS) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d1-s2/1000", LATER_MS) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(A, "d1-s2/2000", LATER_MS + 1000) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(B, "d1-s2/61000", LATER_MS + 60000) == PL_IDENTITY_STILL_OTHER);
}

static void a_cluster_that_has_started_since_is_a_restart(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(runs(A, "d1-s1/5", 2) == PL_IDENTITY_SAME);
    CHECK(runs(A, "", 3) == PL_IDENTITY_SAME);
    CHECK(runs(A, "d1-s2/1000", LATER_MS) == PL_IDENTITY_SAME);
    /* Its first node never returns. */
    CHECK(runs(B, "d1-s3/1000", 2 * LATER_MS) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(B, "d1-s3/4000", 2 * LATER_MS + 3000) == PL_IDENTITY_REPLACED);
}

static void a_cluster_in_other_directories_is_a_copy(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(runs(A, "d1-s1/5", 2) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d10-s2/0", LATER_MS) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(B, "d10-s2/9000", 2 * LATER_MS) == PL_IDENTITY_STILL_OTHER);
}

static void a_cluster_stays_the_origin_when_two_instances_meet(void)
{
    start(2);
    identity.addresses[B].was_tried = true;
    CHECK(runs(A, "d1-00000000000000a1/5", 2) == PL_IDENTITY_SAME);
    CHECK(runs(B, "d2-00000000000000b1/9000/00000000000000c1", 3) == PL_IDENTITY_NEWLY_OTHER);
    CHECK(runs(B, "d2-00000000000000b1/9000/00000000000000a1", 3) == PL_IDENTITY_SAME);
}

int main(void)
{
    RUN(two_databases_at_the_start_are_a_mistake);
    RUN(an_address_that_comes_up_as_another_database_is_never_used);
    RUN(an_address_that_changes_beside_the_origin_is_not_used_when_that_fails);
    RUN(a_replaced_database_becomes_the_origin);
    RUN(a_late_reply_only_delays_the_replacement);
    RUN(an_idle_cache_keeps_an_origin_that_answers);
    RUN(a_sole_address_is_believed_at_once);
    RUN(a_copy_is_another_database);
    RUN(a_restart_is_believed_at_once_where_the_origin_was);
    RUN(a_cluster_that_ran_beside_the_origin_is_a_copy);
    RUN(a_cluster_that_has_started_since_is_a_restart);
    RUN(a_cluster_stays_the_origin_when_two_instances_meet);
    RUN(a_cluster_in_other_directories_is_a_copy);
    return test_summary();
}
