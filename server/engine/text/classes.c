/* SPDX-License-Identifier: MIT */
#include "engine/text/classes.h"

#include "model/text/entry.h"

enum {
    GROUPINGS_MAX = 16,
    FEW_CLASSES = 64, /* beyond one for each tenant. They are tested in microseconds */
};

void pl_text_classes_init(struct pl_text_classes *classes)
{
    *classes = (struct pl_text_classes){ .names.value_size = sizeof(struct pl_text_class),
                                         .tenants.value_size = sizeof(uint32_t) };
}

static void empty_grouping(struct pl_text_grouping *grouping, struct pl_text_memory *memory)
{
    pl_name_set_deinit(&grouping->groups.names, memory);
    pl_name_set_deinit(&grouping->groups.tenants, memory);
    pl_text_memory_free(memory, grouping->group_of, grouping->capacity * sizeof *grouping->group_of);
    *grouping = (struct pl_text_grouping){ .next = grouping->next,
                                           .filters = grouping->filters,
                                           .is_abandoned = true };
}

void pl_text_classes_deinit(struct pl_text_classes *classes, struct pl_text_memory *memory)
{
    for (struct pl_text_grouping *grouping = classes->groupings, *next; grouping != NULL; grouping = next) {
        next = grouping->next;
        empty_grouping(grouping, memory);
        pl_text_memory_free(memory, grouping, sizeof *grouping);
    }
    pl_name_set_deinit(&classes->names, memory);
    pl_name_set_deinit(&classes->tenants, memory);
}

static uint32_t *latest_of(const struct pl_text_classes *classes, uint32_t tenant)
{
    return (uint32_t *)classes->tenants.values + tenant;
}

uint32_t pl_text_classes_latest(const struct pl_text_classes *classes, struct pl_bytes tenant)
{
    uint32_t number = pl_name_set_find(&classes->tenants, tenant);

    return number == PL_NO_NAME ? PL_NO_NAME : *latest_of(classes, number);
}

struct pl_bytes pl_text_class_tenant(const struct pl_text_classes *classes, uint32_t number)
{
    return pl_name_set_at(&classes->tenants, pl_get_le32(pl_name_set_at(&classes->names, number).data));
}

struct pl_bytes pl_text_class_filters(const struct pl_text_classes *classes, uint32_t number)
{
    struct pl_bytes name = pl_name_set_at(&classes->names, number);

    return pl_bytes(name.data + sizeof(uint32_t), name.len - sizeof(uint32_t));
}

int pl_text_classes_add(struct pl_text_classes *classes, struct pl_text_memory *memory,
                        struct pl_bytes tenant, struct pl_bytes filters, uint32_t *out)
{
    const uint32_t no_class = PL_NO_NAME;
    uint32_t tenant_number, old_count = classes->names.count;
    struct pl_text_class class = { 0 };
    struct pl_buf name = { 0 };
    int rc = pl_name_set_find_or_add(&classes->tenants, memory, tenant, &no_class, &tenant_number);

    if (rc != 0)
        return rc;
    class.next_of_tenant = *latest_of(classes, tenant_number);
    pl_buf_append(&name, &tenant_number, sizeof tenant_number);
    pl_buf_append_bytes(&name, filters);
    rc = pl_buf_status(&name);
    if (rc == 0)
        rc = pl_name_set_find_or_add(&classes->names, memory, pl_buf_view(&name), &class, out);
    if (classes->names.count > old_count)
        *latest_of(classes, tenant_number) = old_count;
    pl_buf_deinit(&name);
    return rc;
}

static void add_to_class(struct pl_text_class *class, int64_t item_count, int64_t length)
{
    class->item_count += (uint32_t)item_count;
    class->total_length += (uint64_t)length;
}

void pl_text_classes_count(struct pl_text_classes *classes, uint32_t class, int sign, uint32_t length)
{
    add_to_class(pl_text_class_at(classes, class), sign, sign * (int64_t)length);
    for (struct pl_text_grouping *grouping = classes->groupings; grouping != NULL; grouping = grouping->next)
        if (class < grouping->class_count)
            add_to_class(pl_text_class_at(&grouping->groups, grouping->group_of[class]), sign,
                         sign * (int64_t)length);
}

/* ---- groupings -------------------------------------------------------------------------------------- */

const struct pl_text_grouping *pl_text_classes_grouping(const struct pl_text_classes *classes,
                                                        uint32_t filters)
{
    const struct pl_text_grouping *best = NULL;

    for (const struct pl_text_grouping *grouping = classes->groupings; grouping != NULL;
         grouping = grouping->next)
        if (!grouping->is_abandoned && grouping->class_count == classes->names.count &&
            (filters & ~grouping->filters) == 0 &&
            (best == NULL || grouping->groups.names.count < best->groups.names.count))
            best = grouping;
    return best;
}

bool pl_text_classes_need_grouping(const struct pl_text_classes *classes, uint32_t filters)
{
    uint32_t count = 0;

    for (const struct pl_text_grouping *grouping = classes->groupings; grouping != NULL;
         grouping = grouping->next, count++)
        if (grouping->filters == filters)
            return !grouping->is_abandoned && grouping->class_count < classes->names.count;
    return count < GROUPINGS_MAX && classes->names.count > classes->tenants.count + FEW_CLASSES;
}

int pl_text_classes_group(struct pl_text_classes *classes, struct pl_text_memory *memory,
                          const struct pl_index *index, uint32_t filters)
{
    struct pl_text_grouping *grouping = classes->groupings;
    int rc;

    for (; grouping != NULL; grouping = grouping->next)
        if (grouping->filters == filters)
            return 0;
    rc = pl_text_memory_resize(memory, &grouping, 0, sizeof *grouping);
    if (rc != 0)
        return rc;
    *grouping = (struct pl_text_grouping){ .next = classes->groupings, .index = index, .filters = filters };
    pl_text_classes_init(&grouping->groups);
    classes->groupings = grouping;
    return 0;
}

/* False if the grouping is not worth its memory. */
static bool take_in_class(const struct pl_text_classes *classes, struct pl_text_memory *memory,
                          struct pl_text_grouping *grouping, struct pl_buf *filters)
{
    uint32_t number = grouping->class_count, group;
    const struct pl_text_class *class = pl_text_class_at(classes, number);

    pl_buf_clear(filters);
    pl_text_entry_filters(grouping->index, grouping->filters,
                          (struct pl_item){ .bytes = pl_text_class_filters(classes, number) }, filters);
    if (pl_buf_status(filters) != 0 ||
        pl_text_memory_reserve(memory, &grouping->group_of, &grouping->capacity, number + 1, sizeof group) !=
            0 ||
        pl_text_classes_add(&grouping->groups, memory, pl_text_class_tenant(classes, number),
                            pl_buf_view(filters), &group) != 0)
        return false;
    grouping->group_of[grouping->class_count++] = group;
    add_to_class(pl_text_class_at(&grouping->groups, group), class->item_count, (int64_t)class->total_length);
    return grouping->groups.names.count <=
           grouping->groups.tenants.count + FEW_CLASSES + classes->names.count / 4;
}

bool pl_text_classes_extend_groupings(struct pl_text_classes *classes, struct pl_text_memory *memory,
                                      uint32_t count)
{
    struct pl_buf filters = { 0 };
    bool has_kept_all = true;

    for (struct pl_text_grouping *grouping = classes->groupings; grouping != NULL;
         grouping = grouping->next) {
        for (uint32_t i = 0;
             i < count && !grouping->is_abandoned && grouping->class_count < classes->names.count; i++) {
            if (!take_in_class(classes, memory, grouping, &filters)) {
                empty_grouping(grouping, memory);
                has_kept_all = false;
            }
        }
    }
    pl_buf_deinit(&filters);
    return has_kept_all;
}
