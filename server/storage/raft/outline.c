/* SPDX-License-Identifier: MIT */
#include "storage/raft/outline.h"

#include <stdlib.h>
#include <string.h>

static int grow(void **array, uint32_t *capacity, size_t size)
{
    uint32_t wanted = *capacity == 0 ? 8 : *capacity * 2;
    void *grown = realloc(*array, wanted * size);

    if (grown == NULL)
        return PL_ENOMEM;
    *array = grown;
    *capacity = wanted;
    return 0;
}

int pl_outline_reserve(struct pl_outline *outline)
{
    int rc = 0;

    if (outline->run_count == outline->run_capacity)
        rc = grow((void **)&outline->runs, &outline->run_capacity, sizeof *outline->runs);
    if (rc == 0 && outline->configuration_count == outline->configuration_capacity)
        rc = grow((void **)&outline->configurations, &outline->configuration_capacity,
                  sizeof *outline->configurations);
    return rc;
}

int pl_outline_init(struct pl_outline *outline, uint64_t base_index, uint64_t base_term,
                    const struct pl_members *members)
{
    int rc;

    *outline = (struct pl_outline){ 0 };
    rc = pl_outline_reserve(outline);
    if (rc == 0)
        pl_outline_restart(outline, base_index, base_term, members);
    else
        pl_outline_deinit(outline);
    return rc;
}

void pl_outline_deinit(struct pl_outline *outline)
{
    free(outline->runs);
    free(outline->configurations);
    *outline = (struct pl_outline){ 0 };
}

void pl_outline_restart(struct pl_outline *outline, uint64_t index, uint64_t term,
                        const struct pl_members *members)
{
    outline->base_index = outline->last = index;
    outline->base_term = term;
    outline->run_count = 0;
    outline->configurations[0] = (struct pl_configuration){ .index = index, .members = *members };
    outline->configuration_count = 1;
}

void pl_outline_extend(struct pl_outline *outline, uint64_t last, uint64_t term,
                       const struct pl_members *members)
{
    PL_ASSERT(last > outline->last && term >= pl_outline_term(outline, outline->last));
    if (outline->run_count == 0 || outline->runs[outline->run_count - 1].term != term)
        outline->runs[outline->run_count++] =
            (struct pl_term_run){ .first = outline->last + 1, .term = term };
    outline->last = last;
    if (members != NULL)
        outline->configurations[outline->configuration_count++] =
            (struct pl_configuration){ .index = last, .members = *members };
}

void pl_outline_cut(struct pl_outline *outline, uint64_t first)
{
    PL_ASSERT(first > outline->base_index);
    if (first > outline->last)
        return;
    outline->last = first - 1;
    while (outline->run_count > 0 && outline->runs[outline->run_count - 1].first > outline->last)
        outline->run_count--;
    while (outline->configurations[outline->configuration_count - 1].index > outline->last)
        outline->configuration_count--;
}

/* How many elements stand before the last one that is not above `index`. */
static uint32_t runs_before(const struct pl_outline *outline, uint64_t index)
{
    uint32_t i = outline->run_count;

    while (i > 0 && outline->runs[i - 1].first > index)
        i--;
    return i == 0 ? 0 : i - 1;
}

void pl_outline_trim(struct pl_outline *outline, uint64_t index)
{
    uint64_t term = pl_outline_term(outline, index);
    uint32_t runs = runs_before(outline, index);
    uint32_t configurations = (uint32_t)(pl_outline_configuration(outline, index) - outline->configurations);

    outline->run_count -= runs;
    memmove(outline->runs, outline->runs + runs, outline->run_count * sizeof *outline->runs);
    outline->configuration_count -= configurations;
    memmove(outline->configurations, outline->configurations + configurations,
            outline->configuration_count * sizeof *outline->configurations);
    outline->base_index = index;
    outline->base_term = term;
}

uint64_t pl_outline_term(const struct pl_outline *outline, uint64_t index)
{
    PL_ASSERT(index >= outline->base_index && index <= outline->last);
    return index == outline->base_index ? outline->base_term
                                        : outline->runs[runs_before(outline, index)].term;
}

uint64_t pl_outline_last_of(const struct pl_outline *outline, uint64_t index, uint64_t term)
{
    uint32_t i = outline->run_count;

    while (i > 0 && (outline->runs[i - 1].first > index || outline->runs[i - 1].term > term)) {
        i--;
        if (outline->runs[i].first <= index)
            index = outline->runs[i].first - 1;
    }
    return index < outline->base_index ? outline->base_index : index;
}

const struct pl_configuration *pl_outline_configuration(const struct pl_outline *outline, uint64_t index)
{
    uint32_t i = outline->configuration_count - 1;

    while (i > 0 && outline->configurations[i].index > index)
        i--;
    return &outline->configurations[i];
}
