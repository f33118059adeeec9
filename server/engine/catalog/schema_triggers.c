/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_triggers.h"

#include <stdlib.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

static bool omits(const struct pl_table *definition, const struct pl_trigger *trigger)
{
    for (uint32_t i = 0; i < definition->trigger_count; i++)
        if (pl_bytes_equal(definition->triggers[i].name, trigger->name))
            return false;
    for (uint32_t i = 0; i < definition->dropped_trigger_count; i++)
        if (pl_bytes_equal(definition->dropped_triggers[i], trigger->name))
            return false;
    return true;
}

int pl_schema_check_omitted_triggers(const struct pl_table *current, const struct pl_table *definition,
                                     struct pl_reason *why)
{
    if (current == NULL || definition->is_attached || definition->stream != PL_STREAM_OFF)
        return 0;
    for (uint32_t i = 0; i < current->trigger_count; i++) {
        struct pl_bytes name = current->triggers[i].name;

        if (omits(definition, &current->triggers[i]))
            return pl_reason_set(
                why, PL_EINVALID,
                "stream: the trigger %.*s would lose its records: keep the stream, or discard them "
                "with triggers = { %.*s = \"drop\" }",
                NAME(name), NAME(name));
    }
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct pl_trigger *)a)->name, ((const struct pl_trigger *)b)->name);
}

int pl_schema_keep_omitted_triggers(const struct pl_table *current, const struct pl_table *definition,
                                    struct pl_arena *arena, struct pl_table *out)
{
    *out = *definition;
    if (current == NULL || current->trigger_count == 0)
        return 0;
    out->triggers =
        pl_arena_alloc(arena, (definition->trigger_count + current->trigger_count) * sizeof *out->triggers);
    if (out->triggers == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < definition->trigger_count; i++)
        out->triggers[i] = definition->triggers[i];
    for (uint32_t i = 0; i < current->trigger_count; i++) {
        struct pl_trigger kept = current->triggers[i];

        kept.paused = kept.is_omitted = true;
        if (omits(definition, &kept))
            out->triggers[out->trigger_count++] = kept;
    }
    qsort(out->triggers, out->trigger_count, sizeof *out->triggers, compare_names);
    /* A definition of db:define without functions has no module, but only a module's table can have triggers. */
    if (out->module.len == 0 && out->trigger_count > 0)
        out->module = current->module;
    return 0;
}
