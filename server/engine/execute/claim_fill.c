/* SPDX-License-Identifier: MIT */
#include "engine/execute/claim_fill.h"

#include "engine/execute/computed_index.h"
#include "model/matched_words.h"

enum { ADDS_VALUE = 1 };

/* An item that the index cannot take has no values. The write itself reports that. */
static int compute(const struct pl_index_work *work, const struct pl_index *index, const struct pl_item *item,
                   struct pl_computed_entries *out)
{
    struct pl_reason unheard = { 0 };
    int rc = pl_computed_entries_of(work, index, item, out, &unheard);

    return pl_index_cannot_take(rc) ? 0 : rc;
}

/* An item that the backfill has not reached has no remembered entries yet. */
static int compare_computed(const struct pl_index_work *work, const struct pl_index *index,
                            const struct pl_item *before, const struct pl_item *after)
{
    struct pl_computed_entries old = { 0 }, new = { 0 };
    uint32_t at;
    int rc;

    if (before != NULL && pl_computed_inputs_are_same(work->table, index, *before, *after))
        return 0;
    rc = compute(work, index, after, &new);
    if (rc == 0 && new.count > 0 && before != NULL)
        rc = pl_computed_index_recall(work, index, *before, &old);
    if (rc == 0 && new.count > 0 && before != NULL && old.count == 0)
        rc = compute(work, index, before, &old);
    for (uint32_t i = 0; i < new.count && rc == 0; i++)
        rc = old.count > 0 && pl_computed_entries_find(&old, new.all[i].key, &at) ? 0 : ADDS_VALUE;
    return rc;
}

static int compare_plain(const struct pl_index_work *work, const struct pl_index *index,
                         const struct pl_item *before, const struct pl_item *after)
{
    struct pl_reason unheard = { 0 };
    struct pl_index_entry old, new;
    int rc = pl_index_entry_of(work, index, after, &new, &unheard);

    if (rc != 0)
        return rc == PL_ENOTFOUND || pl_index_cannot_take(rc) ? 0 : rc;
    rc = before == NULL ? PL_ENOTFOUND : pl_index_entry_of(work, index, before, &old, &unheard);
    if (rc != 0)
        return rc == PL_ENOTFOUND || pl_index_cannot_take(rc) ? ADDS_VALUE : rc;
    return pl_place_equal(&old.place, &new.place) ? 0 : ADDS_VALUE;
}

int pl_claim_fill_admit(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *before, const struct pl_item *after, struct pl_reason *why)
{
    struct pl_index_work quiet = *work;
    int rc;

    quiet.warn = NULL;
    quiet.results = NULL;
    rc = index->projection == PL_PROJECT_FUNCTION ? compare_computed(&quiet, index, before, after)
                                                  : compare_plain(&quiet, index, before, after);
    if (rc != ADDS_VALUE)
        return rc;
    /* The fill cannot end without this correction. If its value is taken, that is a duplicate like those that the fill finds. */
    if (before != NULL && index->fill_mode != PL_FILL_SKIPS &&
        pl_computed_function_fails(work, index, *before))
        return 0;
    if (index->fill_mode == PL_FILL_IS_STOPPED)
        return pl_reason_set(
            why, PL_EOVERLOAD,
            "the unique index %.*s takes no new values, because its fill has stopped at an item: "
            "see STATS %.*s",
            (int)index->name.len, index->name.data, (int)work->table->name.len, work->table->name.data);
    return pl_reason_set(why, PL_EOVERLOAD, "the unique index %.*s" PL_WORDS_BEING_FILLED "the write",
                         (int)index->name.len, index->name.data);
}

bool pl_claim_fill_has_refused(const struct pl_reply *reply)
{
    return reply->rc == PL_EOVERLOAD && strstr(pl_reply_sentence(reply), PL_WORDS_BEING_FILLED) != NULL;
}
