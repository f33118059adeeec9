/* SPDX-License-Identifier: MIT */
#include "node/task/job.h"

#include "engine/records/change.h"
#include "test.h"

/*
 * Two nodes run an hourly job on a simulated clock. The linker replaces the store with a single record, and the
 * executor plays the shard. The job's function makes one write, during which a test can change the leader.
 */
enum { HOUR_S = 3600, NOON_S = 500004 * HOUR_S };

static struct node {
    struct pl_executor executor;
    struct pl_task task;
    struct pl_job job;
    bool leads;
} a, b, *leader;

static struct pl_buf stored;
static int64_t now_s;
static int runs, write_rc;
static bool is_full;
static void (*during_run)(void);
static struct pl_job_result result;

__typeof__(pl_snapshot_renew) __wrap_pl_snapshot_renew;
__typeof__(pl_snapshot_reset) __wrap_pl_snapshot_reset;
__typeof__(pl_snapshot_get) __wrap_pl_snapshot_get;
__typeof__(pl_write_view_get) __wrap_pl_write_view_get;

int __wrap_pl_snapshot_renew(struct pl_snapshot *snapshot)
{
    (void)snapshot;
    return 0;
}

void __wrap_pl_snapshot_reset(struct pl_snapshot *snapshot)
{
    (void)snapshot;
}

int __wrap_pl_snapshot_get(struct pl_snapshot *snapshot, struct pl_bytes key, struct pl_bytes *value)
{
    struct pl_bytes change = pl_buf_view(&stored);
    struct pl_effect effect;

    (void)snapshot;
    if (pl_change_take(&change, &effect) != 1 || !pl_bytes_equal(effect.key, key))
        return PL_ENOTFOUND;
    *value = effect.value;
    return 0;
}

int __wrap_pl_write_view_get(const struct pl_write_view *view, struct pl_bytes key, struct pl_bytes *value)
{
    (void)view;
    return __wrap_pl_snapshot_get(NULL, key, value);
}

static void submit(struct pl_executor *executor, struct pl_operation *op)
{
    void (*event)(void) = during_run;

    if (op->name == PL_OP_PUT) {
        runs++;
        during_run = NULL;
        if (event != NULL)
            event();
        op->reply.rc = executor == &leader->executor ? write_rc : PL_EUNSURE;
        return;
    }
    op->reply.rc = executor != &leader->executor ? PL_ENOTLEADER
                   : is_full                     ? PL_EFULL
                                                 : pl_job_update_check(op->asked.job_update, 0, NULL);
    if (op->reply.rc == 0) {
        pl_buf_clear(&stored);
        pl_job_update_append(op->asked.job_update, 0, &stored);
    }
}

static void wait_for_nothing(struct pl_executor *executor)
{
    (void)executor;
}

static int check_lead(void *node)
{
    return ((struct node *)node)->leads ? 0 : PL_ENOTLEADER;
}

static uint64_t monotonic_ns(void *state)
{
    (void)state;
    return 0;
}

static int64_t wall_ms(void *state)
{
    (void)state;
    return now_s * 1000;
}

static void load(struct node *node, const char *fields)
{
    static const struct pl_engine_settings settings = { .task_time_ms = 1000 };
    struct pl_task_options options = { .settings = &settings,
                                       .executor = &node->executor,
                                       .clock = { monotonic_ns, wall_ms },
                                       .check = check_lead,
                                       .state = node };
    struct pl_script_file file = { .name = pl_str("jobs.lua") };
    char text[200];

    snprintf(text, sizeof text,
             "return { jobs = { j = { %s, run = function(db) db:put('Runs', { Id = 1 }) end } } }", fields);
    file.text = pl_str(text);
    pl_script_free(node->job.script);
    *node = (struct node){ .executor = { .submit = submit, .wait = wait_for_nothing, .partition_count = 1 },
                           .job = { .task = &node->task, .node = node == &a ? "a" : "b" },
                           .leads = true };
    pl_task_init(&node->task, &options);
    CHECK(pl_script_load(&(struct pl_script_limits){ 0 }, options.clock, NULL, &file, 1, &node->job.script,
                         NULL) == 0);
    node->job.routine = pl_script_routine(node->job.script, PL_ROUTINE_JOB, 0);
}

static int step(struct node *node, int64_t at_s)
{
    now_s = at_s;
    result = (struct pl_job_result){ 0 };
    return pl_job_step(&node->job, &result, NULL);
}

static bool runs_for(struct node *node, int64_t at_s, int64_t due_s)
{
    return step(node, at_s) == 0 && result.ran && result.due_s == due_s;
}

static bool waits_until(struct node *node, int64_t at_s, int64_t next_s)
{
    return step(node, at_s) == 0 && !result.ran && result.next_ms == next_s * 1000;
}

/* The job is defined shortly before noon. */
static void begin(void)
{
    load(&a, "cron = '@hourly', retries = 2");
    load(&b, "cron = '@hourly', retries = 2");
    pl_buf_clear(&stored);
    leader = &a;
    runs = write_rc = 0;
    is_full = false;
    CHECK(waits_until(&a, NOON_S - 10, NOON_S));
}

static void missed_runs_are_made_up_once(void)
{
    begin();
    CHECK(runs_for(&a, NOON_S, NOON_S) && waits_until(&a, NOON_S, NOON_S + HOUR_S));
    leader = &b;
    CHECK(runs_for(&b, NOON_S + 5 * HOUR_S + 7, NOON_S + 5 * HOUR_S));
    CHECK(waits_until(&b, now_s, NOON_S + 6 * HOUR_S) && runs == 2);
}

static void a_failed_run_is_retried_with_growing_pauses(void)
{
    begin();
    write_rc = PL_EINVALID;
    CHECK(runs_for(&a, NOON_S, NOON_S) && waits_until(&a, NOON_S, NOON_S + 1));
    leader = &b;
    CHECK(runs_for(&b, NOON_S + 1, NOON_S) && waits_until(&b, NOON_S + 2, NOON_S + 3));
    CHECK(runs_for(&b, NOON_S + 3, NOON_S) && waits_until(&b, NOON_S + 4, NOON_S + HOUR_S));
    CHECK(runs_for(&b, NOON_S + HOUR_S, NOON_S + HOUR_S) && waits_until(&b, now_s, now_s + 1));
    CHECK(runs_for(&b, NOON_S + 2 * HOUR_S, NOON_S + 2 * HOUR_S));
}

static void a_new_schedule_has_missed_nothing_but_a_paused_job_has(void)
{
    begin();
    load(&a, "cron = '1 * * * *'");
    CHECK(waits_until(&a, NOON_S + 600, NOON_S + HOUR_S + 60));
    load(&a, "cron = '1 * * * *', paused = true");
    CHECK(step(&a, NOON_S + 2 * HOUR_S) == 0 && runs == 0 && result.next_ms == INT64_MAX);
    load(&a, "cron = '1 * * * *'");
    CHECK(runs_for(&a, now_s, NOON_S + HOUR_S + 60));
}

static void a_clock_that_goes_back_neither_repeats_nor_stalls_the_job(void)
{
    begin();
    CHECK(runs_for(&a, NOON_S, NOON_S) && waits_until(&a, NOON_S - 60, NOON_S + HOUR_S));
    CHECK(waits_until(&a, NOON_S - 100 * HOUR_S, NOON_S - 99 * HOUR_S));
}

static void a_follower_runs_nothing(void)
{
    begin();
    CHECK(step(&b, NOON_S) == PL_ENOTLEADER && runs == 0);
    b.leads = false;
    CHECK(pl_job_run(&b.job, NOON_S, &result, NULL) == 0);
    CHECK(result.rc == PL_ENOTLEADER && !result.ran && runs == 0);
}

static void elect_the_other(void)
{
    leader = leader == &a ? &b : &a;
}

static void an_interrupted_run_is_repeated_and_uses_no_retry(void)
{
    begin();
    for (int i = 0; i < 5; i++) {
        during_run = elect_the_other;
        CHECK(step(leader, NOON_S + i) == PL_EUNSURE);
    }
    CHECK(runs_for(leader, NOON_S + HOUR_S, NOON_S) && runs_for(leader, now_s, now_s));
}

/* b takes over, finishes noon's run and is deposed during the next one. Only then does a's old run return. */
static void overtake(void)
{
    leader = &b;
    CHECK(runs_for(&b, NOON_S, NOON_S));
    during_run = elect_the_other;
    CHECK(step(&b, NOON_S + HOUR_S) == PL_EUNSURE);
}

static void a_deposed_leader_cannot_store_done(void)
{
    begin();
    during_run = overtake;
    CHECK(step(&a, NOON_S) == PL_EINUSE);
    CHECK(runs_for(&a, NOON_S + 2 * HOUR_S, NOON_S + HOUR_S));
}

static void a_damaged_record_is_reported(void)
{
    begin();
    memset(stored.data + stored.len - 37, 0xff, 37); /* the value after its format byte */
    CHECK(step(&a, NOON_S) == PL_ECORRUPT && runs == 0);
}

static struct pl_job_latest latest_at(const struct node *node)
{
    struct pl_job_record record;

    CHECK(pl_job_record_get(NULL, 0, pl_str("j"), &record) == 0);
    return *pl_job_find_latest(&node->job.memory, &record);
}

static int request(struct node *node)
{
    result = (struct pl_job_result){ 0 };
    return pl_job_run(&node->job, now_s, &result, NULL);
}

static void failures_are_counted_across_leaders_and_requests(void)
{
    begin();
    write_rc = PL_EINVALID;
    CHECK(runs_for(&a, NOON_S, NOON_S));
    leader = &b;
    CHECK(request(&b) == 0 && waits_until(&b, NOON_S, NOON_S + 1));
    CHECK(latest_at(&a).failure_streak == 2 && strcmp(latest_at(&a).node, "b") == 0);
    CHECK(strcmp(latest_at(&a).error.text, latest_at(&b).error.text) == 0 &&
          latest_at(&a).error.text[0] != '\0');
    write_rc = 0;
    CHECK(runs_for(&b, NOON_S + 1, NOON_S) && latest_at(&a).exists && latest_at(&a).failure_streak == 0);
}

static void a_remembered_result_lasts_until_a_run_ends_elsewhere(void)
{
    begin();
    write_rc = PL_EINVALID;
    is_full = true;
    CHECK(request(&a) == PL_EFULL);
    is_full = false;
    leader = &b;
    CHECK(waits_until(&b, now_s, NOON_S) && latest_at(&a).failure_streak == 1 && !latest_at(&b).exists);
    write_rc = 0;
    CHECK(request(&b) == 0 && latest_at(&a).exists && latest_at(&a).failure_streak == 0);
}

static void a_result_that_is_only_remembered_is_stored_by_the_next_step(void)
{
    begin();
    write_rc = PL_EINVALID;
    is_full = true;
    CHECK(request(&a) == PL_EFULL);
    is_full = false;
    CHECK(waits_until(&a, now_s, NOON_S) && latest_at(&b).failure_streak == 1);
}

int main(void)
{
    RUN(missed_runs_are_made_up_once);
    RUN(a_failed_run_is_retried_with_growing_pauses);
    RUN(a_new_schedule_has_missed_nothing_but_a_paused_job_has);
    RUN(a_clock_that_goes_back_neither_repeats_nor_stalls_the_job);
    RUN(a_follower_runs_nothing);
    RUN(an_interrupted_run_is_repeated_and_uses_no_retry);
    RUN(a_deposed_leader_cannot_store_done);
    RUN(a_damaged_record_is_reported);
    RUN(failures_are_counted_across_leaders_and_requests);
    RUN(a_remembered_result_lasts_until_a_run_ends_elsewhere);
    RUN(a_result_that_is_only_remembered_is_stored_by_the_next_step);
    pl_script_free(a.job.script);
    pl_script_free(b.job.script);
    pl_buf_deinit(&stored);
    return test_summary();
}
