/* SPDX-License-Identifier: MIT */
#include "node/worker/prefetch.h"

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

    /* A scouting run that reads much more than the real one has followed a wrong guess, or has filled a cache. */
    WASTE_FACTOR = 4,
    WASTE_ITEMS_MIN = 128,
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

static void penalize(atomic_int *score)
{
    int left = atomic_load(score) - WASTE_PENALTY;

    atomic_store(score, left > 0 ? left : PAUSE_SCORE);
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

    prefetch->call = call != NULL && pl_procedure_call_of(call)->conflicts < CONFLICTS_MAX ? call : NULL;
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

bool pl_prefetch_scout(struct pl_prefetch *prefetch, const struct pl_scout_source *source)
{
    struct pl_remote_reads *reads = open_reads(prefetch, source->tables);
    atomic_int *score = next_score(prefetch);

    if (reads == NULL || score == NULL) {
        pl_prefetch_begin(prefetch, NULL);
        return false;
    }
    pl_scout_run(&prefetch->scout, prefetch->call, source);
    atomic_fetch_add(&prefetch->counts->scouting_runs, 1);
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
    if (prefetch->misses++ == 0 && atomic_load(score) <= 0)
        atomic_fetch_add(score, atomic_load(score) < 0 ? 1 : FULL_SCORE);
    if (prefetch->misses > (atomic_load(score) < 0 ? PAUSED_MISSES_MAX : MISSES_MAX))
        prefetch->is_interrupted = true;
}

void pl_prefetch_end(struct pl_prefetch *prefetch, uint32_t item_count)
{
    struct pl_remote_reads *reads = reads_of(prefetch);
    bool is_wasteful;

    if (reads == NULL)
        return;
    atomic_fetch_add(&prefetch->scout.options->relay->read_count, prefetch->used_answers);
    atomic_fetch_add(&prefetch->counts->fetched_reads, prefetch->used_answers);
    is_wasteful =
        reads->scouted_items >
        WASTE_ITEMS_MIN + WASTE_FACTOR * (prefetch->used_rows + prefetch->used_answers + item_count);
    for (uint32_t round = 0; round < reads->rounds && !reads->has_failed; round++)
        if (round < prefetch->used_rounds && !is_wasteful)
            atomic_store(score_of(prefetch, round), FULL_SCORE);
        else
            penalize(score_of(prefetch, round));
    if (prefetch->call->plan.commit->wait != NULL && prefetch->call->plan.commit->wait->is_wanted)
        pl_remote_reads_clear(reads); /* the next run must see what the call has waited for */
}
