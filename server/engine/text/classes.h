/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_CLASSES_H
#define PL_ENGINE_TEXT_CLASSES_H

#include "engine/text/name_set.h"
#include "model/table.h"

/** The items with one tenant and the same filter values. A search tests its condition once for each class of its tenant. */
struct pl_text_class {
    uint64_t total_length; /* of the live items */
    uint32_t item_count;
    uint32_t next_of_tenant; /* an earlier class, or PL_NO_NAME */
};

struct pl_text_classes {
    struct pl_name_set
        names; /* the tenant's number in four bytes, and the filters. Each has a struct pl_text_class */
    struct pl_name_set tenants; /* each with the number of its latest class */
    struct pl_text_grouping *groupings;
};

/**
 * A filter with many values, such as a time, gives nearly each item a class of its own. So for the searches that test only some
 * filters, a grouping merges the classes that agree in those. The first such search makes it, and writes keep it current.
 */
struct pl_text_grouping {
    struct pl_text_grouping *next;
    const struct pl_index *index;
    uint32_t filters;  /* a set, as in model/text/entry.h */
    bool is_abandoned; /* it has merged too little, or has not fitted. It is empty */
    struct pl_text_classes groups;
    uint32_t *group_of; /* for the first `class_count` classes */
    uint32_t class_count, capacity;
};

void pl_text_classes_init(struct pl_text_classes *classes);
void pl_text_classes_deinit(struct pl_text_classes *classes, struct pl_text_memory *memory);

/** Find the number of a class, and add the class if it is new. PL_ELIMIT, PL_ENOMEM. */
[[nodiscard]] int pl_text_classes_add(struct pl_text_classes *classes, struct pl_text_memory *memory,
                                      struct pl_bytes tenant, struct pl_bytes filters, uint32_t *out);

/** Count an item of that length in a class, or with a `sign` of -1 no longer. */
void pl_text_classes_count(struct pl_text_classes *classes, uint32_t class, int sign, uint32_t length);

/** A complete grouping that tells these filters apart. NULL: there is none. */
const struct pl_text_grouping *pl_text_classes_grouping(const struct pl_text_classes *classes,
                                                        uint32_t filters);

/** True if a search that tests only these filters should first call pl_text_classes_group(). */
bool pl_text_classes_need_grouping(const struct pl_text_classes *classes, uint32_t filters);

/** Begin the grouping for these filters of `index`, unless it exists. PL_ELIMIT, PL_ENOMEM. */
[[nodiscard]] int pl_text_classes_group(struct pl_text_classes *classes, struct pl_text_memory *memory,
                                        const struct pl_index *index, uint32_t filters);

/** Let each grouping take in up to `count` further classes. False: one was abandoned, and so must no longer be used. */
bool pl_text_classes_extend_groupings(struct pl_text_classes *classes, struct pl_text_memory *memory,
                                      uint32_t count);

static inline struct pl_text_class *pl_text_class_at(const struct pl_text_classes *classes, uint32_t number)
{
    return (struct pl_text_class *)classes->names.values + number;
}

/** PL_NO_NAME if the tenant has none. */
uint32_t pl_text_classes_latest(const struct pl_text_classes *classes, struct pl_bytes tenant);

struct pl_bytes pl_text_class_tenant(const struct pl_text_classes *classes, uint32_t number);
struct pl_bytes pl_text_class_filters(const struct pl_text_classes *classes, uint32_t number);

#endif
