/* SPDX-License-Identifier: MIT */
#include "engine/records/change.h"
#include "engine/shard/dispatch.h"
#include "engine/shard/pipeline.h"
#include "node/embed/perilune.h"
#include "node/stream/trigger_internal.h"
#include "protocol/line/line.h"

#include "scratch_tree.h"
#include "test.h"

#include <sys/wait.h>

/*
 * The marks of a trigger's additions, under faults that a spec cannot cause at an exact point. The trigger adds to two
 * counters in autocommit mode, each with a guard. With `token` it makes a transaction instead, which is cancelled while
 * the item "shut" exists. Then it fails, unless the item "open" exists.
 */
static const char orders[] =
    "return { table = 'Orders', partition_key = 'k:S', stream = 'new_image', triggers = { t = { retries = 0,"
    "  run = function(records, db)"
    "    if records[1].new.token then"
    "      db:transact({ { update = 'Out', key = { k = 'a' }, expression = 'ADD n 1' },"
    "        { check = 'Out', key = { k = 'shut' }, condition = 'attribute_not_exists(k)' } }, { token = 't' "
    "})"
    "    end"
    "    for _, k in ipairs(records[1].new.token and {} or { 'a', 'b' }) do"
    "      db:update('Out', { k = k }, 'ADD n 1 SET seen = true', { condition = 'attribute_not_exists(seen)' "
    "})"
    "    end"
    "    for i = 1, 101 do db:delete('Out', { k = 'none' .. i }) end"
    "    assert(db:get('Out', { k = 'open' }), 'closed')"
    "  end } } }";

/* ---- faults ----------------------------------------------------------------------------------------- */

static struct {
    int marks;         /* how many are stored */
    int appends_left;  /* in a child: it ends before the change that makes this 0 */
    bool conflicts;    /* an addition can never commit together with its mark */
    bool is_unsure;    /* the next such commit succeeds, but its outcome is unknown */
    bool loses_a_race; /* another worker makes the next such commit first */
    uint32_t room_max; /* for marks. 0: as it is */
} world;

__typeof__(pl_shard_append) __real_pl_shard_append, __wrap_pl_shard_append;
int __wrap_pl_shard_append(struct pl_shard *shard, uint16_t partition, struct pl_bytes change,
                           enum pl_journal_use use, struct pl_reason *why)
{
    struct pl_bytes rest = change;
    struct pl_effect effect;

    if (world.appends_left > 0 && --world.appends_left == 0)
        _exit(9);
    while (pl_change_take(&rest, &effect) == 1)
        if (effect.kind != PL_EFFECT_COUNT && effect.key.data[2] == PL_KIND_ADDITION_MARK)
            world.marks += effect.kind == PL_EFFECT_PUT ? 1 : -1;
    return __real_pl_shard_append(shard, partition, change, use, why);
}

__typeof__(pl_shard_update_progress) __real_pl_shard_update_progress, __wrap_pl_shard_update_progress;
int __wrap_pl_shard_update_progress(struct pl_shard *shard, struct pl_operation *op)
{
    bool is_unsure = world.is_unsure, loses_a_race = world.loses_a_race;
    int rc;

    if (!op->asked.progress_update->only_creates || op->child_count == 0)
        return __real_pl_shard_update_progress(shard, op);
    if (world.conflicts)
        return PL_ECONFLICT;
    world.is_unsure = world.loses_a_race = false;
    rc = __real_pl_shard_update_progress(shard, op);
    if (loses_a_race)
        return __real_pl_shard_update_progress(shard, op);
    return is_unsure ? PL_EUNSURE : rc;
}

__typeof__(pl_trigger_load_marks) __real_pl_trigger_load_marks, __wrap_pl_trigger_load_marks;
int __wrap_pl_trigger_load_marks(struct pl_trigger_run *run)
{
    int rc = __real_pl_trigger_load_marks(run);

    if (world.room_max > 0 && run->context->additions.room > world.room_max)
        run->context->additions.room = world.room_max;
    return rc;
}

/* ---- the database ----------------------------------------------------------------------------------- */

static char dir[PATH_MAX];
static struct pl_perilune *db;

static void write_module(const char *name, const char *text)
{
    FILE *file = fopen(scratch_path(dir, name), "wb");

    if (file == NULL || fputs(text, file) < 0 || fclose(file) != 0)
        abort();
}

static void open_database(void)
{
    struct pl_perilune_options options = { .settings.path = scratch_path(dir, "data"),
                                           .settings.scripts = dir,
                                           .settings.partitions = 1 };

    if (pl_perilune_open(&options, &db, &(struct pl_reason){ 0 }) != 0)
        abort();
}

static void close_database(void)
{
    if (db != NULL)
        pl_perilune_close(db);
    db = NULL;
}

static void begin(void)
{
    close_database();
    memset(&world, 0, sizeof world);
    snprintf(dir, sizeof dir, "%s", scratch_fresh("marks"));
    if (mkdir(dir, 0700) != 0)
        abort();
    write_module("orders.lua", orders);
    write_module("out.lua", "return { table = 'Out', partition_key = 'k:S' }");
    open_database();
}

/* Let the trigger come to rest, and then run a request that must succeed. Returns the item's `n`, or the count. */
static int64_t ask(const char *text)
{
    struct pl_perilune_call *call;
    struct pl_reason why = { .text = "" };
    struct pl_number number;
    struct pl_value value;
    struct pl_line line;
    int64_t result;

    while (pl_perilune_run_triggers(db) != UINT64_MAX)
        continue;
    call = pl_perilune_begin(db, PL_OP_GET);
    if (pl_line_read(pl_str(text), &line, &why) != 0 || pl_line_parse(&line, &call->op, &why) != 0)
        abort();
    pl_perilune_run(call);
    if (call->op.reply.rc != 0)
        abort();
    result = (int64_t)call->op.reply.count;
    if (call->op.reply.has_item && pl_item_find(call->op.reply.item, pl_str("n"), &value)) {
        pl_value_number(value, &number);
        pl_number_to_int64(&number, &result);
    }
    pl_perilune_end(call);
    return result;
}

#define OPEN    "PUT Out {\"k\":\"open\"}"
#define ORDER   "PUT Orders {\"k\":\"1\"}"
#define LETTERS "DEADLETTERS Orders/t"
#define GET_A   "GET Out {\"k\":\"a\"}"
#define GET_B   "GET Out {\"k\":\"b\"}"
#define UNGUARD "UPDATE Out {\"k\":\"a\"} REMOVE seen"

static bool has_added_once(void)
{
    return ask(GET_A) == 1 && ask(GET_B) == 1;
}

/* ---- the tests -------------------------------------------------------------------------------------- */

/* True if the child has handled the order without being ended. */
static bool run_child(int appends)
{
    int status = 0;
    pid_t child = fork();

    if (child == 0) {
        open_database();
        world.appends_left = appends;
        ask(ORDER);
        ask(LETTERS);
        _exit(0);
    }
    waitpid(child, &status, 0);
    if (!WIFEXITED(status) || (WEXITSTATUS(status) != 0 && WEXITSTATUS(status) != 9))
        abort();
    return WEXITSTATUS(status) == 0;
}

static void a_guard_keeps_its_retry_wherever_the_process_ends(void)
{
    bool is_complete = false;
    int appends = 0;

    while (!is_complete) {
        begin();
        ask(OPEN);
        close_database();
        is_complete = run_child(++appends);
        open_database();
        ask(ORDER); /* if it is stored already, this makes no record */
        CHECK_MSG(has_added_once() && ask(LETTERS) == 0, "ended before change %d", appends);
    }
    CHECK(appends > 4);
}

static void marks_stay_until_their_record_is_done(void)
{
    static const char *const endings[] = { LETTERS " REPLAY ALL", LETTERS " PURGE ALL" };

    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        begin();
        ask(ORDER);
        CHECK(ask(LETTERS) == 1 && world.marks == 2);
        ask(OPEN);
        CHECK(ask(endings[i]) == 1 && world.marks == 0 && has_added_once());
    }
    begin();
    ask(OPEN);
    ask(ORDER);
    CHECK(has_added_once() && world.marks == 0);
}

static void marks_are_deleted_with_their_trigger(void)
{
    begin();
    ask(ORDER);
    CHECK(ask(LETTERS) == 1 && world.marks == 2);
    write_module("orders.lua", "return { table = 'Orders', partition_key = 'k:S', stream = 'new_image' }");
    CHECK(pl_perilune_reload(db, NULL) == 0);
    for (int i = 0; i < 100 && world.marks > 0; i++)
        pl_perilune_run_due(db);
    CHECK(world.marks == 0);
}

static void only_a_replay_by_id_of_a_partly_applied_letter_adds_again(void)
{
    begin();
    ask(ORDER);
    ask(OPEN);
    ask(UNGUARD);
    CHECK(ask(LETTERS " REPLAY 0-1") == 0 && ask(LETTERS " REPLAY ALL") == 0 && has_added_once());
    CHECK(ask(LETTERS " REPLAY 0-1") == 1 && ask(GET_A) == 2 && ask(GET_B) == 1 && world.marks == 0);
}

static void an_addition_that_keeps_conflicting_gets_its_mark_first(void)
{
    begin();
    world.conflicts = true;
    ask(ORDER);
    CHECK(has_added_once() && world.marks == 2);
    ask(OPEN);
    ask(UNGUARD);
    CHECK(ask(LETTERS " REPLAY ALL") == 0 && has_added_once());
}

static void a_refusal_removes_the_mark_that_came_first(void)
{
    begin();
    ask("PUT Out {\"k\":\"shut\"}");
    ask("PUT Orders {\"k\":\"1\",\"token\":true}");
    CHECK(ask(LETTERS) == 1 && world.marks == 0 && ask(GET_A) == 0);
    ask("DEL Out {\"k\":\"shut\"}");
    CHECK(ask(LETTERS " REPLAY ALL") == 0 && world.marks == 1 && ask(GET_A) == 1);
    ask(OPEN);
    CHECK(ask(LETTERS " REPLAY ALL") == 1 && world.marks == 0 && ask(GET_A) == 1);
}

static void an_unknown_outcome_or_another_worker_costs_no_retry(void)
{
    for (int is_unsure = 0; is_unsure <= 1; is_unsure++) {
        begin();
        ask(OPEN);
        world.is_unsure = is_unsure;
        world.loses_a_race = !is_unsure;
        ask(ORDER);
        CHECK_MSG(has_added_once() && ask(LETTERS) == 0 && world.marks == 0, "unsure: %d", is_unsure);
    }
}

static void an_addition_beyond_the_bound_counts_as_unconditional(void)
{
    begin();
    world.room_max = 1;
    ask(ORDER);
    ask(OPEN);
    CHECK(world.marks == 1 && has_added_once());
    CHECK(ask(LETTERS " REPLAY ALL") == 0 && ask(LETTERS) == 1); /* it is partly applied, and so skipped */
}

int main(void)
{
    RUN(a_guard_keeps_its_retry_wherever_the_process_ends);
    RUN(marks_stay_until_their_record_is_done);
    RUN(marks_are_deleted_with_their_trigger);
    RUN(only_a_replay_by_id_of_a_partly_applied_letter_adds_again);
    RUN(an_addition_that_keeps_conflicting_gets_its_mark_first);
    RUN(a_refusal_removes_the_mark_that_came_first);
    RUN(an_unknown_outcome_or_another_worker_costs_no_retry);
    RUN(an_addition_beyond_the_bound_counts_as_unconditional);
    close_database();
    return test_summary();
}
