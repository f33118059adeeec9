/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_RANKING_H
#define PL_ENGINE_TEXT_RANKING_H

#include "engine/text/inverted.h"
#include "model/text/score.h"

/**
 * One query on one inverted index:
 *
 *     pl_ranking_new() ─▸ pl_ranking_run() until it returns 0 ─▸ pl_ranking_statistics(), and pl_ranking_next() for each candidate
 *
 * It ranks the items that the index had at pl_ranking_new(). Between two calls items may be put and removed, and another thread
 * may take over. If the index is reorganized, as by a compaction, the calls return PL_ECONFLICT, and the caller starts again after it.
 */
struct pl_ranking;

/** It is copied, but all that it points to must outlive the ranking. */
struct pl_ranking_request {
    const struct pl_text_query *query;

    /* The items that count, for the statistics and as candidates. */
    struct pl_bytes tenant;
    bool (*accepts)(void *context, struct pl_bytes filters); /* NULL: all */
    uint32_t tested_filters; /* a set, as in model/text/entry.h. `accepts` may not get the others */
    bool (*covers)(void *context,
                   uint16_t partition); /* NULL: all. Leaving out an item costs a pass over all */
    void *context;

    bool only_counts;                            /* there will be statistics, but no candidates */
    const struct pl_text_statistics *statistics; /* to score with. NULL: those of this index */

    /* Unless the key is empty, only the candidates that can come after this one are returned. */
    double after_score;
    struct pl_bytes after_key;
};

/**
 * An item with the words that the query needs. The caller reads it, and completes its `units` with pl_text_check_phrases(). If
 * pl_text_fields_hash() differs, the item has changed since, and pl_text_score_item() decides instead.
 */
struct pl_ranked {
    double score;        /* the most that it can get */
    int64_t units;       /* of its score without any run */
    struct pl_bytes key; /* valid until the index changes */
    uint16_t partition;
    uint64_t fields_hash;
};

/** The index must outlive the ranking, except for pl_ranking_free(). PL_ECONFLICT, PL_ENOMEM. */
int pl_ranking_new(const struct pl_inverted *index, const struct pl_ranking_request *request,
                   struct pl_ranking **out);
/** NULL is allowed. */
void pl_ranking_free(struct pl_ranking *ranking);

/** The memory that it holds, about 5 bytes for each item of the index and 24 for each candidate. The budget is not charged for it. */
size_t pl_ranking_bytes(const struct pl_ranking *ranking);

/**
 * Do about `steps` of work. A step is one posting, and takes a few nanoseconds. The postings of one spelling are never divided.
 * Returns 1 if there is more to do, and 0 at the end. PL_ECONFLICT, PL_ENOMEM.
 */
int pl_ranking_run(struct pl_ranking *ranking, uint64_t steps);

/** About the most steps that the next run may have to do at once, however few it is asked for. */
uint64_t pl_ranking_undivided_steps(const struct pl_ranking *ranking);

/** The request's statistics, or else those that the run has counted. They are valid until the ranking is freed. */
const struct pl_text_statistics *pl_ranking_statistics(const struct pl_ranking *ranking);

/** The next candidate, by falling score and then by rising key. Returns 1, or 0 if none is left. PL_ECONFLICT, PL_ENOMEM. */
int pl_ranking_next(struct pl_ranking *ranking, struct pl_ranked *out);

#endif
