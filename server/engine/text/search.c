/* SPDX-License-Identifier: MIT */
#include "engine/text/search.h"

#include "base/timed_wait.h"
#include "engine/execute/admission.h"
#include "engine/execute/search_hit.h"
#include "engine/execute/search_partitions.h"
#include "engine/text/ranking.h"
#include "model/text/entry.h"
#include "model/text/request.h"

#include <stdlib.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

enum {
    RANKING_STEPS = 20000,             /* between two looks at the clock */
    BRIEF_STEPS_MAX = 200000,          /* more can take milliseconds */
    BRIEF_PHRASE_BYTES_MAX = 16 << 10, /* so can a larger item, if it is read for phrases */
    BRIEF_STEM_BYTES_MAX = 2 << 10,    /* or if its words are stemmed */
};

enum stage { HOLDING, CATCHING_UP, GROUPING, RANKING, CHOOSING, READING };

struct pl_text_search {
    struct pl_text_copies *copies;
    const struct pl_text_source *source;
    struct pl_operation *op;
    struct pl_search_slice slice;
    struct pl_cold_alert *alert; /* of the thread, in a brief slice */
    uint64_t began_ns;
    uint64_t epochs; /* see pl_search_add_up_epochs(); 0 before the first slice */
    bool only_counts, has_grouped;

    enum stage stage;
    struct pl_text_hold hold;
    struct pl_ranking *ranking;
    struct pl_ranked candidate;
    struct pl_buf key; /* the candidate's, which must outlast changes of the copy */
    uint64_t read_bytes;
    struct pl_best_hits best; /* one more than the page has, which shows that another page follows */
};

/* ---- the copy --------------------------------------------------------------------------------------- */

static void start_again(struct pl_text_search *search)
{
    pl_ranking_free(search->ranking);
    search->ranking = NULL;
    pl_text_copies_release(search->copies, &search->hold);
    pl_best_hits_clear(&search->best);
    search->stage = HOLDING;
    search->has_grouped = false;
}

static int hold_copy(struct pl_text_search *search)
{
    struct pl_operation *op = search->op;
    int rc =
        pl_text_copies_hold(search->copies, op->plan.table, op->plan.index, op->plan.tenant, &search->hold);

    if (rc == PL_ENOTFOUND)
        return pl_operation_refuse(op, PL_EOVERLOAD, PL_TEXT_INDEX_HAS_CHANGED);
    search->stage = CATCHING_UP;
    return rc != 0 ? rc : PL_TEXT_MORE;
}

/* Returns 0 with the read lock. PL_ECONFLICT: the copy has failed since. */
static int lock_copy(struct pl_text_search *search)
{
    struct pl_text_copy *copy = search->hold.copy;

    if ((search->slice.is_brief ? pthread_rwlock_tryrdlock(&copy->lock)
                                : pthread_rwlock_rdlock(&copy->lock)) != 0)
        return PL_TEXT_BLOCKED;
    if (copy->inverted != NULL)
        return 0;
    pthread_rwlock_unlock(&copy->lock);
    return PL_ECONFLICT;
}

/* ---- ranking ---------------------------------------------------------------------------------------- */

static bool accepts(void *context, struct pl_bytes filters)
{
    const struct pl_operation *op = context;

    return pl_condition_test(op->plan.filter, &(struct pl_item){ .bytes = filters });
}

static bool covers(void *context, uint16_t partition)
{
    return pl_search_covers(context, partition);
}

/* The copy of a partition key has only one partition. */
static bool is_for_some_partitions(const struct pl_text_search *search)
{
    const struct pl_operation *op = search->op;

    if (op->asked.run.epochs.len == 0 ||
        pl_key_schema_has(&op->plan.index->keys, op->plan.table->keys.partition[0].name))
        return false;
    for (uint32_t partition = 0; partition < search->source->partition_count; partition++)
        if (!pl_search_covers(op, partition))
            return true;
    return false;
}

static uint32_t tested_filters(const struct pl_operation *op)
{
    struct pl_path_list paths =
        op->plan.filter == NULL ? (struct pl_path_list){ 0 } : pl_condition_paths(op->plan.filter);
    uint32_t filters = 0;

    for (uint32_t i = 0; i < paths.count; i++)
        filters |= pl_text_entry_filter_named(op->plan.index, paths.paths[i]->steps[0].name);
    return filters;
}

static bool needs_grouping(const struct pl_text_search *search, const struct pl_inverted *inverted)
{
    uint32_t filters = tested_filters(search->op);

    return !search->has_grouped && __builtin_popcount(filters) < search->op->plan.index->text->filter_count &&
           pl_inverted_needs_grouping(inverted, filters);
}

static int begin_ranking(struct pl_text_search *search)
{
    struct pl_operation *op = search->op;
    const struct pl_text_plan *plan = op->plan.text;
    uint32_t filters = tested_filters(op);
    struct pl_ranking_request request = { .query = &plan->query,
                                          .tenant = op->plan.tenant,
                                          .accepts = filters != 0 ? accepts : NULL,
                                          .tested_filters = filters,
                                          .covers = is_for_some_partitions(search) ? covers : NULL,
                                          .context = op,
                                          .statistics = plan->statistics,
                                          .after_score = plan->after.score,
                                          .after_key = plan->after.key };
    struct pl_text_copy *copy = search->hold.copy;
    int rc = lock_copy(search);

    if (rc != 0)
        return rc;
    search->only_counts = request.only_counts = request.covers != NULL && request.statistics == NULL;
    search->stage = needs_grouping(search, copy->inverted) ? GROUPING : RANKING;
    if (search->stage == RANKING)
        rc = pl_ranking_new(copy->inverted, &request, &search->ranking);
    pthread_rwlock_unlock(&copy->lock);
    return rc != 0 ? rc : PL_TEXT_MORE;
}

/* If memory is short, the search goes on without a grouping. */
static int group(struct pl_text_search *search)
{
    struct pl_text_copy *copy = search->hold.copy;

    if (search->slice.is_brief)
        return PL_TEXT_BLOCKED;
    pthread_rwlock_wrlock(&copy->lock);
    search->has_grouped = copy->inverted == NULL || !needs_grouping(search, copy->inverted) ||
                          pl_inverted_group(copy->inverted, copy->index, tested_filters(search->op)) != 0;
    pthread_rwlock_unlock(&copy->lock);
    return search->has_grouped ? begin_ranking(search) : PL_TEXT_MORE;
}

static int catch_up(struct pl_text_search *search)
{
    int rc = pl_text_copies_catch_up(search->copies, &search->hold, &search->slice);

    if (rc == PL_ELIMIT)
        return pl_operation_refuse(
            search->op, rc,
            "the text index %.*s does not fit into its %llu MB of memory: raise --text-memory-mb",
            NAME(search->op->plan.index->name),
            (unsigned long long)(search->source->keeper->limit_bytes >> 20));
    return rc == PL_TEXT_DONE ? begin_ranking(search) : rc;
}

static int rank(struct pl_text_search *search)
{
    bool is_long = search->slice.is_brief && pl_ranking_undivided_steps(search->ranking) > BRIEF_STEPS_MAX;
    int rc = is_long ? PL_TEXT_BLOCKED : lock_copy(search);

    if (rc != 0)
        return rc;
    rc = pl_ranking_run(search->ranking, RANKING_STEPS);
    pthread_rwlock_unlock(&search->hold.copy->lock);
    if (rc != 0)
        return rc < 0 ? rc : PL_TEXT_MORE;
    search->stage = CHOOSING;
    return search->only_counts ? PL_TEXT_DONE : PL_TEXT_MORE;
}

/* ---- candidates ------------------------------------------------------------------------------------- */

static struct pl_hit hit_of_candidate(const struct pl_text_search *search)
{
    double score = search->candidate.score;

    return (struct pl_hit){ .score = score, .rank = -score, .key = pl_buf_view(&search->key) };
}

static int choose_candidate(struct pl_text_search *search)
{
    struct pl_hit hit;
    int rc = lock_copy(search);

    if (rc != 0)
        return rc;
    rc = pl_ranking_next(search->ranking, &search->candidate);
    pl_buf_clear(&search->key);
    if (rc > 0)
        pl_buf_append_bytes(&search->key, search->candidate.key);
    pthread_rwlock_unlock(&search->hold.copy->lock);
    if (rc <= 0 || pl_buf_status(&search->key) != 0)
        return rc <= 0 ? rc : PL_ENOMEM;
    hit = hit_of_candidate(search);
    search->stage = READING;
    return pl_best_hits_would_take(&search->best, &hit) ? PL_TEXT_MORE : PL_TEXT_DONE;
}

static bool is_candidate_cold(struct pl_text_search *search)
{
    struct pl_key key;
    bool is_cold;

    if (search->alert == NULL || !pl_cold_alert_is_due(search->alert))
        return false;
    pl_search_hit_store_key(search->op, search->source->partition_count, pl_buf_view(&search->key), &key);
    is_cold =
        pl_snapshot_is_cold(search->slice.snapshot, &(struct pl_store_range){ .key = pl_key_view(&key) });
    pl_cold_alert_note(search->alert, 1, is_cold);
    return is_cold;
}

static bool is_long_to_read(const struct pl_text_search *search, struct pl_item item, bool has_changed)
{
    const struct pl_operation *op = search->op;

    if (has_changed || op->asked.text->snippet_count > 0)
        return item.bytes.len > BRIEF_STEM_BYTES_MAX;
    return op->plan.text->query.phrases.count > 0 && item.bytes.len > BRIEF_PHRASE_BYTES_MAX;
}

static int offer_candidate(struct pl_text_search *search, struct pl_hit hit)
{
    struct pl_operation *op = search->op;
    const struct pl_text_statistics *statistics = pl_ranking_statistics(search->ranking);
    bool has_changed =
        pl_text_fields_hash(op->plan.text->query.fields, hit.item) != search->candidate.fields_hash;
    int rc;

    if (search->slice.is_brief && is_long_to_read(search, hit.item, has_changed))
        return PL_TEXT_BLOCKED;
    search->read_bytes += hit.item.size_bytes;
    rc = has_changed ? pl_search_hit_score_text(op, statistics, &hit)
                     : pl_search_hit_complete_text(op, statistics, search->candidate.units, &hit);
    if (rc > 0)
        rc = pl_best_hits_offer(&search->best, op, hit);
    return rc != 0 ? rc : PL_TEXT_MORE;
}

static int read_candidate(struct pl_text_search *search)
{
    struct pl_hit hit = hit_of_candidate(search);
    int rc;

    if (is_candidate_cold(search))
        return PL_TEXT_BLOCKED;
    rc = pl_search_hit_read(search->op, search->slice.snapshot, search->source->partition_count, &hit);
    if (rc == 0)
        rc = offer_candidate(search, hit);
    pl_snapshot_release_values(search->slice.snapshot);
    if (rc != PL_TEXT_BLOCKED)
        search->stage = CHOOSING;
    return rc == PL_ENOTFOUND ? PL_TEXT_MORE : rc;
}

/* ---- the whole search ------------------------------------------------------------------------------- */

static int step(struct pl_text_search *search)
{
    switch (search->stage) {
    case HOLDING:
        return search->op->plan.text->query.word_count == 0 ? PL_TEXT_DONE : hold_copy(search);
    case CATCHING_UP:
        return catch_up(search);
    case GROUPING:
        return group(search);
    case RANKING:
        return rank(search);
    case CHOOSING:
        return choose_candidate(search);
    default:
        return read_candidate(search);
    }
}

static int add_up_epochs(struct pl_text_search *search, uint64_t *out)
{
    return pl_search_add_up_epochs(search->op, search->slice.snapshot, search->source->group,
                                   search->source->partition_count, out);
}

/* A search costs as much as an eventually consistent query of the items that it has read. */
static void charge(const struct pl_text_search *search)
{
    struct pl_capacity used = { .table_halves = pl_capacity_read(search->read_bytes, false) };

    if (!search->only_counts)
        pl_admission_charge(search->op->plan.table, &used, &search->source->keeper->clock);
}

static int finish(struct pl_text_search *search)
{
    struct pl_operation *op = search->op;
    struct pl_text_page page = { .request_hash = op->plan.text->request_hash,
                                 .word_count = op->plan.text->query.word_count,
                                 .has_more = search->best.count == search->best.wanted };
    uint64_t epochs;
    int rc = add_up_epochs(search, &epochs);

    if (rc != 0 || epochs != search->epochs)
        return rc != 0 ? rc : PL_ENOTLEADER;
    charge(search);
    if (search->ranking != NULL)
        page.statistics = *pl_ranking_statistics(search->ranking);
    op->reply.text_page = pl_text_page_copy(&page, &op->arena);
    if (op->reply.text_page == NULL)
        return PL_ENOMEM;
    return pl_hits_set_reply(op, search->best.all, search->best.count - page.has_more);
}

static int run_steps(struct pl_text_search *search)
{
    int rc = search->epochs == 0 ? add_up_epochs(search, &search->epochs)
                                 : pl_snapshot_renew(search->slice.snapshot);

    if (rc != 0)
        return rc;
    do {
        rc = step(search);
        if (rc == PL_ECONFLICT) {
            start_again(search);
            rc = PL_TEXT_MORE;
        }
    } while (rc == PL_TEXT_MORE &&
             pl_clock_monotonic_ns(&search->source->keeper->clock) < search->slice.until_ns);
    return rc == PL_TEXT_DONE ? finish(search) : rc;
}

int pl_text_search_run(struct pl_text_search *search, uint64_t time_ns, struct pl_cold_alert *alert)
{
    const struct pl_text_keeper *keeper = search->source->keeper;
    uint64_t now_ns = pl_clock_monotonic_ns(&keeper->clock);
    int rc;

    if (search->epochs == 0)
        search->began_ns = now_ns;
    search->alert = alert;
    search->slice = (struct pl_search_slice){ .until_ns = now_ns + time_ns, .is_brief = alert != NULL };
    rc = pl_snapshot_open(search->source->state, &search->slice.snapshot);
    if (rc == 0)
        rc = run_steps(search);
    pl_snapshot_close(search->slice.snapshot);
    if (rc > 0 && search->stage <= CATCHING_UP && keeper->wake != NULL &&
        pl_timed_wait_passed(now_ns, search->began_ns, PL_TEXT_WAIT_S * UINT64_C(1000)))
        return pl_operation_refuse(search->op, PL_EOVERLOAD,
                                   "the text index %.*s is still being loaded: try again later",
                                   NAME(search->op->plan.index->name));
    return rc;
}

int pl_text_search_new(struct pl_text_copies *copies, struct pl_operation *op, struct pl_text_search **out)
{
    struct pl_text_search *search;
    struct pl_reason why;
    int rc = pl_admission_read(op->plan.table, NULL, &pl_text_copies_source(copies)->keeper->clock, &why);

    if (rc != 0)
        return pl_operation_fail(op, rc, &why);
    search = calloc(1, sizeof *search);
    if (search == NULL)
        return PL_ENOMEM;
    search->copies = copies;
    search->source = pl_text_copies_source(copies);
    search->op = op;
    search->best.wanted = pl_hits_wanted(op) + 1;
    *out = search;
    return 0;
}

size_t pl_text_search_bytes(const struct pl_text_search *search)
{
    return sizeof *search + pl_best_hits_bytes(&search->best) +
           (search->ranking == NULL ? 0 : pl_ranking_bytes(search->ranking));
}

void pl_text_search_free(struct pl_text_search *search)
{
    if (search == NULL)
        return;
    start_again(search);
    pl_buf_deinit(&search->key);
    free(search);
}
