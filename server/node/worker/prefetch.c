/* SPDX-License-Identifier: MIT */
#include "node/worker/prefetch.h"

#include "model/attempt_deadline.h"
#include "model/live_read.h"
#include "model/wire.h"
#include "node/procedure/call.h"
#include "node/worker/relay.h"

enum {
    CONFLICTS_MAX = 3, /* then only reads that wait for locks will do */

    FULL_SCORE = 16,   /* so many scouting runs in a row may find nothing */
    WASTE_PENALTY = 4, /* for a round that the real run did not need */
    PAUSE_SCORE = -64, /* so many runs must miss before scouting is tried again */

    CONFLICT_PENALTY = 2, /* each first run earns 1 */
    RETRY_SCORE_MAX = 64,

    MISSES_MAX = 8, /* a worker makes so many reads one by one */
    PAUSED_MISSES_MAX = 128,

    KEPT_KEYS_MAX = 4, /* of a parked call */

    /* A scouting run that works much more than the real one has followed a wrong guess, or has filled a cache. */
    WASTE_FACTOR = 4,
    PAUSE_RUNS_MAX = 4096,

    /* In the units of engine/script/sandbox/run_budget.h. */
    SCOUT_FACTOR = 2,         /* times the work of the costliest real run, */
    SCOUT_WORK_MIN = 1 << 20, /* plus this, which covers about a hundred gets */
    KNOWN_WORK_MAX = 1 << 30,
    WORK_OF_MISS = 1 << 20, /* a round trip */
    RESET_CREDIT_MAX = 1 << 30,
    VAIN_RESET_FACTOR = 32,
};

void pl_prefetch_deinit(struct pl_prefetch *prefetch)
{
    pl_scout_deinit(&prefetch->scout);
    pl_buf_deinit(&prefetch->request);
    pl_hot_keys_free(prefetch->hot_keys);
}

/* ---- scores ------------------------------------------------------------------------------------------- */

static struct pl_remote_reads *reads_of(const struct pl_prefetch *prefetch)
{
    return prefetch->call == NULL ? NULL : prefetch->call->plan.commit->remote;
}

static size_t profile_of(const struct pl_prefetch *prefetch)
{
    return pl_key_hash(prefetch->call->asked.procedure) % PL_PREFETCH_PROFILES;
}

/* Threads may overwrite each other's changes of a score, which is harmless. */
static atomic_int *score_of(const struct pl_prefetch *prefetch, uint32_t round)
{
    return &prefetch->scores->all[profile_of(prefetch)][round];
}

/* NULL: the call gets no further round. */
static atomic_int *next_score(const struct pl_prefetch *prefetch)
{
    const struct pl_remote_reads *reads = reads_of(prefetch);

    if (prefetch->call == NULL ||
        (reads != NULL && (reads->has_failed || reads->rounds == PL_REMOTE_ROUNDS_MAX)))
        return NULL;
    return score_of(prefetch, reads == NULL ? 0 : reads->rounds);
}

/* A pause lasts for at least `pause_runs`. */
static void penalize(atomic_int *score, uint64_t pause_runs)
{
    int left = atomic_load(score) - WASTE_PENALTY;
    int pause = pause_runs < PAUSE_RUNS_MAX ? -(int)pause_runs : -PAUSE_RUNS_MAX;

    atomic_store(score, left > 0 ? left : pause < PAUSE_SCORE ? pause : PAUSE_SCORE);
}

static uint64_t costliest_work(const struct pl_prefetch *prefetch)
{
    return (uint64_t)atomic_load(&prefetch->scores->work[profile_of(prefetch)]);
}

void pl_prefetch_scores_forget_work(struct pl_prefetch_scores *scores)
{
    for (uint32_t i = 0; i < PL_PREFETCH_PROFILES; i++)
        atomic_store(&scores->work[i], 0);
}

/* ---- before the real run ------------------------------------------------------------------------------ */

/*
 * While most calls of a procedure conflict, their next runs begin with reads that wait for locks. So the calls for a hot item queue for
 * the workers, where they may wait much longer than for a lock. After an occasional conflict, scouting is cheaper.
 */
static bool begins_by_scouting(const struct pl_prefetch *prefetch)
{
    atomic_int *score = &prefetch->scores->retries[profile_of(prefetch)];
    uint32_t conflicts = pl_procedure_call_of(prefetch->call)->conflicts;
    int left = atomic_load(score) + (conflicts == 0 ? 1 : -CONFLICT_PENALTY);

    if (left >= -RETRY_SCORE_MAX && left <= RETRY_SCORE_MAX)
        atomic_store(score, left);
    return conflicts == 0 || (conflicts == 1 && left > 0);
}

/* One EVAL says nothing about the next. */
bool pl_prefetch_begin(struct pl_prefetch *prefetch, struct pl_operation *call)
{
    const struct pl_remote_reads *reads;
    const atomic_int *score;
    bool runs = call != NULL && pl_attempt_deadline_ms(call) != PL_DEADLINE_ONLY_ASKS;

    prefetch->call = runs && pl_procedure_call_of(call)->conflicts < CONFLICTS_MAX ? call : NULL;
    prefetch->used_rows = prefetch->misses = prefetch->used_answers = prefetch->used_rounds = 0;
    prefetch->is_interrupted = false;
    score = next_score(prefetch);
    if (score == NULL || atomic_load(score) <= 0)
        return false;
    reads = reads_of(prefetch);
    if (reads != NULL && (reads->is_complete || reads->rounds > 0))
        return !reads->is_complete;
    return !pl_operation_is_eval(prefetch->call) && begins_by_scouting(prefetch);
}

/* NULL: there is no memory, or the tables have changed since the first round. */
static struct pl_remote_reads *open_reads(struct pl_prefetch *prefetch, const struct pl_tables *tables)
{
    struct pl_remote_reads *reads = reads_of(prefetch);

    if (reads == NULL)
        reads = prefetch->call->plan.commit->remote =
            pl_arena_zalloc(&prefetch->call->arena, 1, sizeof *reads);
    if (reads == NULL)
        return NULL;
    reads->node_bytes = &prefetch->counts->fetched_bytes;
    reads->node_bytes_max = atomic_load(&prefetch->counts->fetched_bytes_max);
    if (reads->rounds == 0 && reads->wanted == NULL)
        reads->catalog_version = tables->catalog_version;
    return reads->catalog_version == tables->catalog_version ? reads : NULL;
}

/* After a reset the next run fills its caches again, which takes about the work of the costliest real run. */
void pl_prefetch_prepare_scout(struct pl_prefetch *prefetch, struct pl_script *script)
{
    int32_t *credit = &prefetch->reset_credits[profile_of(prefetch)];
    int64_t left = *credit - (int64_t)costliest_work(prefetch);

    if (*credit <= 0 || left < 0)
        return;
    left -= (int64_t)pl_script_reset_scout(script, prefetch->call->asked.procedure) * PL_WORK_OF_INSTRUCTION;
    *credit = left > -RESET_CREDIT_MAX ? (int32_t)left : -RESET_CREDIT_MAX;
    prefetch->has_reset = true;
}

/*
 * A real run that misses have interrupted may be longer than any before it. Then each new read earns the scouting run twice the
 * work that the real one has done for a read. A loop that reads nothing new still ends early.
 */
static void run_within_budget(struct pl_prefetch *prefetch, struct pl_remote_reads *reads,
                              struct pl_scout_source source)
{
    struct pl_run_budget *budget = source.budget;
    bool is_eval = pl_operation_is_eval(prefetch->call);
    uint64_t interrupted = prefetch->is_interrupted ? pl_procedure_call_of(prefetch->call)->work : 0;
    uint64_t known = is_eval ? reads->scouted_work : costliest_work(prefetch), spent;
    int64_t most = budget->work_left,
            allowed = SCOUT_WORK_MIN + SCOUT_FACTOR * (int64_t)(known > interrupted ? known : interrupted);

    if (allowed < most) {
        budget->work_left = allowed;
        source.extra_work_max = (uint64_t)(most - allowed);
        if (known == 0 || reads->was_cut_short)
            source.work_per_read =
                SCOUT_FACTOR * interrupted / (1 + prefetch->misses + prefetch->used_answers);
    }
    spent = pl_scout_run(&prefetch->scout, prefetch->call, &source);
    reads->follows_reset |= prefetch->has_reset;
    prefetch->has_reset = false;
    reads->was_cut_short = budget->work_left < 0;
    reads->scouted_rounds = reads->rounds + 1;
    if (spent > reads->scouted_work)
        reads->scouted_work = spent;
    if (allowed < most)
        budget->work_left = 0;
}

bool pl_prefetch_scout(struct pl_prefetch *prefetch, const struct pl_scout_source *source)
{
    struct pl_remote_reads *reads = open_reads(prefetch, source->tables);
    atomic_int *score = next_score(prefetch);

    if (reads == NULL || score == NULL) {
        pl_prefetch_begin(prefetch, NULL);
        return false;
    }
    if (!reads->is_foreseen || prefetch->is_interrupted) {
        run_within_budget(prefetch, reads, *source);
        atomic_fetch_add(&prefetch->counts->scouting_runs, 1);
    }
    reads->is_foreseen = false;
    reads->is_due = reads->wanted != NULL;
    reads->is_complete = !reads->is_due;
    if (reads->is_due) {
        pl_commit_discard(prefetch->call);
    } else if (prefetch->is_interrupted) {
        reads->has_failed = true;
        prefetch->is_interrupted = false;
        atomic_store(score, PAUSE_SCORE);
    } else if (atomic_load(score) > 0) {
        atomic_fetch_sub(score, 1);
    }
    return reads->is_due;
}

/* ---- the real run ------------------------------------------------------------------------------------- */

static const struct pl_item *use(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                                 const struct pl_place *place, bool is_query)
{
    const struct pl_remote_reads *reads = reads_of(prefetch);
    const struct pl_remote_read *read = reads == NULL ? NULL : pl_remote_reads_find(reads, place, is_query);

    if (read == NULL || !read->is_answered || reads->catalog_version != tables->catalog_version)
        return NULL;
    prefetch->used_answers++;
    if (read->round > prefetch->used_rounds)
        prefetch->used_rounds = read->round;
    return &read->answer;
}

const struct pl_item *pl_prefetch_find(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                                       const struct pl_operation *part)
{
    return use(prefetch, tables, &part->plan.place, false);
}

int pl_prefetch_answer_get(struct pl_prefetch *prefetch, struct pl_operation *get, struct pl_item item)
{
    const struct pl_workers_options *options = prefetch->scout.options;
    int rc = pl_read_fetched(get, item);

    if (prefetch->hot_keys == NULL)
        prefetch->hot_keys = pl_hot_keys_new(options->attachments->hot_keys, &options->clock);
    if (prefetch->hot_keys != NULL)
        pl_hot_keys_note(prefetch->hot_keys, get);
    return rc;
}

/* Older rows of a table could lack what was written before an item that the run has read since. A global index may lag anyway. */
bool pl_prefetch_answer_query(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                              struct pl_operation *query)
{
    const struct pl_table *table =
        reads_of(prefetch) == NULL ? NULL : pl_tables_find(tables, query->asked.table_name);
    const struct pl_index *index = table == NULL ? NULL : pl_table_index(table, query->asked.walk.index_name);
    const struct pl_item *answer;

    if (index == NULL || !index->global)
        return false;
    pl_buf_clear(&prefetch->request);
    pl_wire_write_request(query, &prefetch->request);
    if (pl_buf_status(&prefetch->request) != 0)
        return false;
    answer = use(prefetch, tables, &(struct pl_place){ .key = pl_buf_view(&prefetch->request) }, true);
    if (answer == NULL || pl_wire_read_reply(answer->bytes, tables, query, NULL) != 0)
        return false;
    prefetch->used_rows += query->reply.scanned;
    return true;
}

/* A miss speaks for a reset, unless one has just failed to prevent it. */
static void weigh_reset(struct pl_prefetch *prefetch, const struct pl_remote_reads *reads)
{
    int32_t *credit = &prefetch->reset_credits[profile_of(prefetch)];
    uint64_t debt = VAIN_RESET_FACTOR * costliest_work(prefetch);

    if (reads->follows_reset)
        *credit = debt < RESET_CREDIT_MAX ? -(int32_t)debt : -RESET_CREDIT_MAX;
    else if (*credit < RESET_CREDIT_MAX)
        *credit += WORK_OF_MISS;
}

void pl_prefetch_miss(struct pl_prefetch *prefetch, const struct pl_tables *tables,
                      const struct pl_operation *part)
{
    struct pl_remote_reads *reads = reads_of(prefetch);
    atomic_int *score = next_score(prefetch);

    if (score == NULL || !pl_remote_reads_allow(pl_tables_find(tables, part->asked.table_name)))
        return;
    if (reads != NULL && part->name != PL_OP_QUERY &&
        pl_remote_reads_find(reads, &part->plan.place, false) != NULL)
        return; /* its group would not answer it */
    if (reads != NULL)
        weigh_reset(prefetch, reads);
    if (prefetch->misses++ == 0 && atomic_load(score) <= 0)
        atomic_fetch_add(score, atomic_load(score) < 0 ? 1 : FULL_SCORE);
    if (prefetch->misses > (atomic_load(score) < 0 ? PAUSED_MISSES_MAX : MISSES_MAX))
        prefetch->is_interrupted = true;
}

/* Measured as a scouting run would spend it. */
static uint64_t note_real_work(const struct pl_prefetch *prefetch, const struct pl_read_set *read_set)
{
    uint64_t work = pl_procedure_call_of(prefetch->call)->work + read_set->size_bytes +
                    (read_set->item_count + prefetch->used_rows) * PL_WORK_OF_REQUEST;

    if (work > costliest_work(prefetch))
        atomic_store(&prefetch->scores->work[profile_of(prefetch)],
                     work < KNOWN_WORK_MAX ? (int)work : KNOWN_WORK_MAX);
    return work;
}

/* A round pays if the real run has used it, and scouting has not done much more work. The greater the waste, the longer a pause. */
static void score_rounds(const struct pl_prefetch *prefetch, const struct pl_remote_reads *reads,
                         uint64_t real_work)
{
    uint64_t fair_work = SCOUT_WORK_MIN + WASTE_FACTOR * real_work;
    bool is_wasteful = reads->scouted_work > fair_work;
    uint64_t pause_runs = FULL_SCORE * reads->scouted_work / fair_work;

    for (uint32_t round = 0; round < (is_wasteful ? reads->scouted_rounds : reads->rounds); round++)
        if (round < prefetch->used_rounds && !is_wasteful)
            atomic_store(score_of(prefetch, round), FULL_SCORE);
        else
            penalize(score_of(prefetch, round), pause_runs);
}

/* True if the run began by getting all that was fetched. Those keys then do not depend on the data that can wake it. */
static bool began_with_fetched(const struct pl_remote_reads *reads, struct pl_bytes entries)
{
    struct pl_read read;

    for (uint32_t i = 0; i < reads->count; i++)
        if (!pl_read_set_take(&entries, &read) || read.is_range ||
            pl_remote_reads_find(reads, &read.place, false) == NULL)
            return false;
    return true;
}

/*
 * The next run must see what the call has waited for, so no answer is kept. A live read keeps the keys that it will get
 * again, but parked calls leave most of the node's limit to running ones.
 */
static void clear_for_wait(const struct pl_prefetch *prefetch, struct pl_bytes entries)
{
    struct pl_remote_reads *reads = reads_of(prefetch);
    uint64_t catalog_version = reads->catalog_version;
    bool keeps_keys = pl_call_is_live(prefetch->call) && reads->rounds == 1 && prefetch->misses == 0 &&
                      reads->count <= KEPT_KEYS_MAX && began_with_fetched(reads, entries) &&
                      atomic_load(reads->node_bytes) < reads->node_bytes_max / 16;
    uint32_t count = keeps_keys ? reads->count : 0;
    struct pl_read read;

    pl_remote_reads_clear(reads);
    reads->catalog_version = catalog_version;
    for (; count > 0 && pl_read_set_take(&entries, &read); count--)
        if (pl_remote_reads_find(reads, &read.place, false) == NULL)
            reads->is_foreseen =
                pl_remote_reads_add(reads, &read.place, false, pl_get_be16(read.place.key.data));
}

void pl_prefetch_end(struct pl_prefetch *prefetch, const struct pl_read_set *read_set)
{
    struct pl_remote_reads *reads = reads_of(prefetch);
    uint64_t real_work = prefetch->call == NULL ? 0 : note_real_work(prefetch, read_set);

    if (reads == NULL)
        return;
    atomic_fetch_add(&prefetch->scout.options->relay->read_count, prefetch->used_answers);
    atomic_fetch_add(&prefetch->counts->fetched_reads, prefetch->used_answers);
    if (!reads->has_failed)
        score_rounds(prefetch, reads, real_work);
    if (prefetch->call->plan.commit->wait != NULL && prefetch->call->plan.commit->wait->is_wanted)
        clear_for_wait(prefetch, pl_buf_view(&read_set->entries));
}
