/* SPDX-License-Identifier: MIT */
#include "judge.h"

#include "falsify.h"
#include "search.h"
#include "test.h"

void tally_history(struct tally *tally, const struct history *history)
{
    tally->histories++;
    tally->calls += history->count;
    for (size_t i = 0; i < history->count; i++)
        tally->unknown += history->calls[i].outcome == CALL_UNKNOWN;
}

/* The first that has a place, beginning at a random one. */
static bool tell_a_lie(struct history *history, uint64_t *random, enum falsehood *falsehood)
{
    unsigned first = (unsigned)(test_random(random) % FALSEHOOD_TOTAL);

    for (unsigned i = 0; i < FALSEHOOD_TOTAL; i++) {
        *falsehood = (enum falsehood)((first + i) % FALSEHOOD_TOTAL);
        if (falsify(history, *falsehood, random))
            return true;
    }
    return false;
}

const char *judge_history(struct history *history, uint64_t *random, struct tally *tally)
{
    enum falsehood falsehood;
    enum verdict verdict = search_order(history);

    if (verdict != VERDICT_EXPLAINED)
        return verdict == VERDICT_REFUSED ? "no order explains this history"
                                          : "no order was found for this history in reasonable time";
    if (!tell_a_lie(history, random, &falsehood))
        return "there is no place for a falsehood in this history";
    verdict = search_order(history);
    if (verdict == VERDICT_EXPLAINED)
        return falsehood_sentence(falsehood);
    tally->lies += verdict == VERDICT_REFUSED; /* with many calls of unknown outcome, the search gives up */
    return NULL;
}
