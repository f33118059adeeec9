/* SPDX-License-Identifier: MIT */
#include "node/procedure/live_read.h"

#include "base/machine.h"
#include "base/timed_wait.h"
#include "engine/script/diagnostics/sentence.h"
#include "model/caller.h"
#include "model/refusal.h"
#include "node/procedure/call.h"

#include <inttypes.h>
#include <stdio.h>
#include <xxhash.h>

enum { RESTLESS_RUNS = 10 }; /* so many new results in a row from the same data cause a warning */

/* What a run has answered. All are views. */
struct answer {
    bool is_refusal;
    struct pl_bytes message; /* of a refusal */
    struct pl_bytes encoded; /* the result, or the details of a refusal. May be empty */
};

uint64_t pl_live_read_seen_catalog(const struct pl_operation *call)
{
    struct pl_bytes seen = call->asked.call.seen;
    uint64_t number = 0;

    for (size_t i = PL_LIVE_HASH_DIGITS; i < seen.len; i++) {
        if (seen.data[i] < '0' || seen.data[i] > '9' || number >= UINT64_MAX / 10)
            return 0;
        number = 10 * number + (uint64_t)(seen.data[i] - '0');
    }
    return number;
}

bool pl_live_read_schedule(void *state, int64_t until_ms)
{
    struct pl_wait *wait = ((struct pl_runner *)state)->options.wait;

    if (wait != NULL && until_ms > wait->began_ms && (wait->until_ms == 0 || until_ms < wait->until_ms))
        wait->until_ms = until_ms;
    return false;
}

static uint64_t hash_after(uint64_t earlier, struct pl_bytes bytes)
{
    return XXH3_64bits_withSeed(bytes.data, bytes.len, earlier);
}

/*
 * A result that contains the time or a random value never waits, so its subscribers poll as fast as they can. One that only
 * changes now and then has equal runs in between. Unvalidated reads may have changed without a trace.
 */
static void warn_if_restless(const struct pl_operation *op, struct pl_runner *runner, uint64_t version)
{
    struct pl_bytes name = op->asked.procedure;
    struct pl_recent_result *recent;
    struct pl_reason message;
    uint64_t inputs;

    if (runner->options.wait == NULL || runner->options.wait->must_poll)
        return;
    inputs = hash_after(hash_after(runner->options.wait->reloads, name), op->asked.item.bytes);
    inputs = hash_after(inputs, pl_buf_view(&runner->reads.entries));
    if (op->asked.caller != NULL)
        inputs = hash_after(inputs, op->asked.caller->id);
    recent = &runner->recent_results[inputs % PL_RECENT_RESULTS];
    recent->changes = recent->inputs == inputs && recent->version != version ? recent->changes + 1 : 0;
    recent->inputs = inputs;
    recent->version = version;
    if (recent->changes != RESTLESS_RUNS)
        return;
    pl_reason_set(&message, 0,
                  "the result of %.*s keeps changing although its data does not: leave the time and random "
                  "values out of it",
                  (int)name.len, name.data);
    pl_script_log_once(runner->executor->script_log, "a live read never waits", name, message.text);
}

static void add_answer(struct pl_builder *b, const struct answer *answer)
{
    struct pl_bytes rest = answer->encoded, name;
    struct pl_value value;

    pl_builder_name(b, pl_str(answer->is_refusal ? "refusal" : "result"));
    if (answer->is_refusal) {
        pl_builder_begin_map(b);
        pl_builder_name(b, pl_str("message"));
        pl_builder_string(b, answer->message);
        while (pl_attribute_take(&rest, &name, &value)) {
            pl_builder_name(b, name);
            pl_builder_value(b, value);
        }
        pl_builder_end(b);
    } else if (pl_value_take(&rest, &value)) {
        pl_builder_value(b, value);
    } else {
        pl_builder_null(b);
    }
}

/* `answer` is NULL if the client has it already. */
static int set_update(struct pl_operation *op, struct pl_bytes version, const struct answer *answer,
                      struct pl_reason *why)
{
    struct pl_buf bytes = { 0 };
    struct pl_builder b;
    struct pl_value update;
    int rc;

    pl_builder_init(&b, &bytes, &op->arena);
    pl_builder_begin_map(&b);
    if (answer != NULL)
        add_answer(&b, answer);
    pl_builder_name(&b, pl_str("version"));
    pl_builder_string(&b, version);
    pl_builder_end(&b);
    why->text[0] = '\0';
    rc = pl_builder_finish_value(&b, &update, why);
    if (rc == 0)
        rc = pl_procedure_set_result(op, update.whole);
    pl_buf_deinit(&bytes);
    return rc;
}

int pl_live_read_conclude(struct pl_operation *op, struct pl_runner *runner, struct pl_bytes result, int rc,
                          char version[PL_LIVE_VERSION_BYTES_MAX + 1], struct pl_reason *why)
{
    const struct pl_wait *wait = runner->options.wait;
    struct answer answer = { .is_refusal = rc == PL_EREJECTED, .encoded = result };
    struct pl_item details;
    XXH128_hash_t hash;

    if (runner->failure != 0)
        return pl_live_read_fail(runner, (struct pl_live_timer){ 0 }, rc, why);
    if (answer.is_refusal) {
        answer.message = pl_str(pl_reason_text(why, rc));
        answer.encoded = pl_reason_details(why, rc, &details) ? details.bytes : pl_str("");
    }
    /* The encoding is canonical, so all nodes give equal results the same hash. */
    hash = XXH3_128bits_withSeed(answer.encoded.data, answer.encoded.len,
                                 hash_after(answer.is_refusal, answer.message));
    /* Outside a ring the catalog version is 0, for which "%.0" prints nothing. */
    snprintf(version, PL_LIVE_VERSION_BYTES_MAX + 1, "%016" PRIx64 "%016" PRIx64 "%.0" PRIu64, hash.high64,
             hash.low64, runner->executor->tables(runner->executor)->catalog_version);
    warn_if_restless(op, runner, hash.low64);
    if (!pl_bytes_equal(pl_live_read_seen_hash(op), pl_bytes(version, PL_LIVE_HASH_DIGITS)))
        return set_update(op, pl_str(version), &answer, why);
    if (wait != NULL && pl_runner_wait(runner, wait->until_ms))
        return PL_EINPROGRESS;
    return set_update(op, op->asked.call.seen, NULL, why);
}

/* ---- errors ----------------------------------------------------------------------------------------- */

struct pl_live_timer pl_live_timer_start(uint32_t limit_ms)
{
    struct pl_live_timer timer = { 0 };

    if (pl_machine_thread_cpu_ns(&timer.began_cpu_ns))
        timer.limit_ms = limit_ms;
    return timer;
}

/* As for another group's election, or for a core. */
static bool has_mostly_waited(struct pl_live_timer timer)
{
    uint64_t now_ns;

    return timer.limit_ms > 0 && pl_machine_thread_cpu_ns(&now_ns) &&
           now_ns - timer.began_cpu_ns < timer.limit_ms * PL_MS_NS / 2;
}

/* A request that only reads gets these errors from a migration, which has stopped or has no disk space. */
static bool is_of_migration(int rc)
{
    return rc == PL_ESCRIPT || rc == PL_EFULL;
}

/*
 * A scan or a global index may have shown items that another group has migrated for modules which this one still lacks.
 * Groups validate each other's reads only while they have the same catalog. So a read of nothing in every partition holds
 * the error back until this group has noticed such a reload, and then the call runs again.
 */
static void involve_all_groups(struct pl_runner *runner)
{
    struct pl_keyspace space = { .kind = PL_KIND_ITEM, .partition_count = runner->executor->partition_count };
    uint64_t arc = UINT64_MAX / space.partition_count + 1;
    struct pl_key key;

    for (uint32_t partition = 0; partition < space.partition_count; partition++) {
        pl_key_scan_start(&key, &space, partition * arc);
        pl_read_set_add_item(&runner->reads, &(struct pl_place){ .key = pl_key_view(&key) }, NULL);
    }
}

int pl_live_read_fail(struct pl_runner *runner, struct pl_live_timer timer, int rc, struct pl_reason *why)
{
    if (is_of_migration(runner->failure))
        runner->failure = PL_EOVERLOAD;
    if (runner->failure == 0 && rc == PL_ESCRIPT && strstr(why->text, PL_SENTENCE_TIME) != NULL &&
        has_mostly_waited(timer))
        return PL_EOVERLOAD;
    if (runner->has_unvalidated && rc == PL_ESCRIPT && !pl_runner_is_transient(runner->failure) &&
        runner->executor->is_spread(runner->executor))
        involve_all_groups(runner);
    return rc;
}

int pl_live_read_excuse_commit(struct pl_operation *op)
{
    if (pl_call_is_live(op) && is_of_migration(op->reply.rc) && op->plan.commit->failure != op->reply.rc)
        op->reply.rc = PL_EOVERLOAD;
    return op->reply.rc;
}
