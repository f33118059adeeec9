/* SPDX-License-Identifier: MIT */
#include "node/advance.h"

#include "base/timed_wait.h"
#include "engine/shard/maintain.h"
#include "node/internal.h"

#define TOTAL_MS_MAX (INT64_C(100) * 365 * 24 * 3600 * 1000)

struct step {
    struct pl_node *node;
    int64_t time_ms;
};

static int take_step(struct pl_shard *shard, void *state)
{
    const struct step *step = state;

    atomic_fetch_add(&step->node->advanced_ms, step->time_ms);
    pl_shard_accept_clock_step(shard, step->time_ms);
    return step->time_ms < 0 ? pl_shard_forget_times(shard) : 0;
}

static int move_clock(struct pl_node *node, int64_t time_ms)
{
    return time_ms == 0
               ? 0
               : pl_driver_call(node->host->replica->driver, take_step, &(struct step){ node, time_ms });
}

static int check_expiry(struct pl_shard *shard, void *due_ms)
{
    return pl_shard_expire_until(shard, *(const int64_t *)due_ms) ? 0 : PL_EINUSE;
}

/* Triggers are last, because the others give them records. */
static const char *find_work(struct pl_host *host, const struct pl_advance *advance)
{
    int64_t due_ms = advance->due_ms;

    if (host->tasks != NULL && !advance->holds_jobs && !pl_tasks_have_run_jobs(host->tasks, due_ms))
        return "a job";
    if (pl_driver_call(host->replica->driver, check_expiry, &due_ms) != 0)
        return "expiry";
    return host->triggers == NULL || pl_triggers_skip_time(host->triggers, 0) ? NULL : "a trigger";
}

static int begin(struct pl_node *node, struct pl_advance *advance, struct pl_reason *why)
{
    if (!node->options.has_movable_clock)
        return pl_reason_set(why, PL_EINVALID,
                             "only a server in memory can move its clock: start it with -inMemory");
    if (node->options.settings.regions != NULL)
        return pl_reason_set(why, PL_EINVALID, "a server with --regions cannot move its clock");
    if (pl_node_advanced_ms(node) + advance->time_ms > TOTAL_MS_MAX)
        return pl_reason_set(why, PL_EINVALID, "seconds: the clock can move by 100 years between two resets");
    if (node->host->tasks != NULL)
        pl_tasks_replan_jobs(node->host->tasks); /* a rewind may have deleted their records */
    advance->due_ms = pl_node_wall_ms(node);
    return 0;
}

static int move(struct pl_node *node, struct pl_advance *advance)
{
    int rc = move_clock(node, advance->time_ms);

    if (rc != 0)
        return rc;
    advance->has_moved = true;
    advance->due_ms = pl_node_wall_ms(node) + 1; /* an item expires only after its time */
    if (node->host->triggers != NULL)
        (void)pl_triggers_skip_time(node->host->triggers, (uint64_t)advance->time_ms * PL_MS_NS);
    return 0;
}

int pl_node_advance(struct pl_node *node, struct pl_advance *advance, struct pl_reason *why)
{
    struct pl_tasks *tasks = node->host->tasks;
    int rc = advance->due_ms == 0 ? begin(node, advance, why) : 0;
    const char *work = NULL;

    while (rc == 0 && (work = find_work(node->host, advance)) == NULL) {
        if (advance->holds_jobs) {
            pl_node_end_advance(node, advance);
        } else if (advance->has_moved) {
            return 0;
        } else if (tasks == NULL || pl_tasks_hold_jobs(tasks)) {
            advance->holds_jobs = tasks != NULL;
            rc = move(node, advance);
        }
    }
    return rc != 0 ? rc
                   : pl_reason_set(why, PL_EINUSE, "%s is still running, and the clock has %s", work,
                                   advance->has_moved ? "moved" : "not moved");
}

void pl_node_end_advance(struct pl_node *node, struct pl_advance *advance)
{
    if (advance->holds_jobs)
        pl_tasks_release_jobs(node->host->tasks);
    advance->holds_jobs = false;
}

int64_t pl_node_advanced_ms(const struct pl_node *node)
{
    return atomic_load(&node->advanced_ms);
}

int pl_node_rewind(struct pl_node *node)
{
    return move_clock(node, -pl_node_advanced_ms(node));
}
