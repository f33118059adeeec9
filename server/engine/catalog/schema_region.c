/* SPDX-License-Identifier: MIT */
#include "engine/catalog/schema_region.h"

#include "base/text.h"
#include "engine/catalog/schema.h"
#include "engine/catalog/schema_migration.h"
#include "engine/catalog/schema_recovery.h"
#include "model/region_request.h"

#include <stdlib.h>

#define NAME(bytes) (int)(bytes).len, (bytes).data

static bool is_founder(const struct pl_global *global)
{
    return global != NULL && global->own != 0 && global->own == global->founder;
}

/* An undecided table that was restored has all its items. */
bool pl_schema_lacks_copy(const struct pl_table *table)
{
    const struct pl_global *global = table->global;

    if (global == NULL || global->own == 0)
        return global != NULL && table->origin.source_id == 0;
    if (global->state == PL_GLOBAL_DETACHED)
        return pl_global_find(global, global->own)->state == PL_GLOBAL_COPYING;
    return global->state < PL_GLOBAL_ACTIVE;
}

int pl_schema_check_copied(const struct pl_table *table, struct pl_reason *why)
{
    if (!pl_schema_lacks_copy(table))
        return 0;
    return pl_reason_set(
        why, PL_EINUSE,
        "the global table %.*s is %s, and has no complete copy here: use another region, or see "
        "perilune region list",
        NAME(table->name), pl_global_state_name(table->global->state));
}

/* The state of the own entry has no other use, so it remembers that the copy was not complete. */
void pl_schema_detach(struct pl_table *table, bool lacks_copy)
{
    struct pl_incarnation *own = (struct pl_incarnation *)pl_global_find(table->global, table->global->own);

    table->global->state = PL_GLOBAL_DETACHED;
    if (own != NULL && lacks_copy)
        own->state = PL_GLOBAL_COPYING;
}

/* A founder lists the items that it had before. A table that has rejoined deletes those that its copy has not replaced. */
static bool fills_versions(const struct pl_table *current, const struct pl_global *global)
{
    const struct pl_global *before = current->global;

    if (before == NULL || global == NULL || before->own != global->own)
        return is_founder(global);
    return current->versions_filling || (before->has_old_items && !global->has_old_items);
}

/* `global` is NULL for a local table. Appends nothing if the table has that state. */
static int set_global(struct pl_catalog *next, const struct pl_table *current, const struct pl_global *global,
                      int64_t now_ms, struct pl_buf *change)
{
    bool keeps_versions = global != NULL && (current->global == NULL || current->global->own == 0 ||
                                             current->global->own == global->own);
    struct pl_table *table;
    bool is_same = true;
    int rc = pl_table_copy(current, &table);

    if (rc != 0)
        return rc;
    rc = pl_schema_copy_global(table, global);
    if (rc == 0 && global != NULL && global->state == PL_GLOBAL_DETACHED)
        pl_schema_detach(table, pl_schema_lacks_copy(current));
    if (rc == 0 && pl_schema_lacks_copy(current) && current->global->own != 0 && !pl_schema_lacks_copy(table))
        pl_schema_end_copy(&table->history, now_ms);
    if (global != NULL && global->has_old_items)
        pl_schema_begin_copy(&table->history, now_ms);
    if (!keeps_versions)
        table->versions_id = 0;
    if (global != NULL && table->versions_id == 0)
        table->versions_id = pl_catalog_draw_id(next, change);
    table->versions_filling = fills_versions(current, global);
    if (rc == 0)
        rc = pl_schema_compare(current, table, &is_same);
    if (rc == 0 && !keeps_versions && current->versions_id != 0)
        rc = pl_catalog_add_garbage(next, current->versions_id, PL_KIND_VERSION, change);
    table->version++;
    if (rc == 0 && !is_same)
        rc = pl_catalog_set_table(next, table, pl_catalog_code(next, table->id), change);
    pl_table_unref(table);
    return rc;
}

/* A table that has never been active has no writes of its own, so it leaves at once. */
int pl_schema_leave_regions(struct pl_catalog *next, const struct pl_table *table, struct pl_buf *change)
{
    struct pl_global global = *table->global;
    struct pl_incarnation *list = calloc(global.incarnation_count, sizeof *list);
    int rc;

    if (list == NULL)
        return PL_ENOMEM;
    global.state = global.state >= PL_GLOBAL_ACTIVE ? PL_GLOBAL_LEAVING : PL_GLOBAL_DETACHED;
    global.is_dropped = true;
    for (uint32_t i = 0; i < global.incarnation_count; i++) {
        list[i] = global.incarnations[i];
        if (list[i].id == global.own && global.state == PL_GLOBAL_DETACHED)
            list[i].is_removed = true;
    }
    global.incarnations = list;
    rc = set_global(next, table, &global, table->changed_ms, change);
    free(list);
    return rc;
}

static bool names_region(const struct pl_table *table, struct pl_bytes region)
{
    for (uint32_t i = 0; table != NULL && i < table->region_count; i++)
        if (pl_bytes_equal(table->regions[i], region))
            return true;
    return false;
}

/* `list` is the value of --regions. */
static struct pl_bytes closest_region(struct pl_bytes name, struct pl_bytes own, const char *list)
{
    struct pl_bytes closest = own;

    while (*list != '\0') {
        struct pl_bytes other = pl_bytes_trim(pl_bytes(list, strcspn(list, "=,")));

        if (pl_text_distance(name, other) < pl_text_distance(name, closest))
            closest = other;
        list += strcspn(list, ",");
        list += *list == ',';
    }
    return closest;
}

int pl_schema_check_region_name(struct pl_bytes place, struct pl_bytes name, struct pl_bytes own,
                                const char *list, struct pl_reason *why)
{
    struct pl_bytes closest = list != NULL ? closest_region(name, own, list) : name;

    if (pl_bytes_equal(name, closest))
        return 0;
    if (pl_text_distance(name, closest) > 2)
        return pl_reason_set(why, PL_EINVALID, "%.*s: there is no region %.*s in --regions", NAME(place),
                             NAME(name));
    return pl_reason_set(why, PL_EINVALID, "%.*s: there is no region %.*s in --regions: did you mean %.*s?",
                         NAME(place), NAME(name), NAME(closest));
}

static bool mentions_region(const struct pl_table *table, struct pl_bytes region)
{
    for (uint32_t i = 0; table != NULL && i < table->trigger_count; i++)
        if (pl_bytes_equal(table->triggers[i].region, region))
            return true;
    return names_region(table, region);
}

static int check_no_unique_index(const struct pl_table *table, struct pl_reason *why)
{
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].is_unique || table->indexes[i].has_claims)
            return pl_reason_set(why, PL_EINVALID,
                                 "indexes.%.*s.unique: %.*s cannot have both a unique index and regions, "
                                 "because two regions could accept the same value",
                                 NAME(table->indexes[i].name), NAME(table->name));
    return 0;
}

int pl_schema_check_may_be_global(const struct pl_table *table, struct pl_reason *why)
{
    if (pl_schema_check_migrated(table, "become global yet", why) != 0)
        return PL_EINVALID;
    return check_no_unique_index(table, why);
}

int pl_schema_check_regions(const struct pl_tables *before, const struct pl_tables *after,
                            struct pl_bytes own, const char *list, struct pl_reason *why)
{
    int rc = 0;

    for (uint32_t t = 0; t < after->count && rc == 0; t++)
        if (after->tables[t]->region_count > 0 || after->tables[t]->global != NULL)
            rc = check_no_unique_index(after->tables[t], why);
    for (uint32_t t = 0; list != NULL && t < after->count && rc == 0; t++) {
        const struct pl_table *table = after->tables[t], *old = pl_tables_find(before, table->name);

        for (uint32_t i = 0; i < table->region_count + table->trigger_count && rc == 0; i++) {
            struct pl_bytes name =
                i < table->region_count ? table->regions[i] : table->triggers[i - table->region_count].region;

            if (name.len > 0 && !(i < table->region_count ? names_region : mentions_region)(old, name))
                rc = pl_schema_check_region_name(table->module.len > 0 ? table->module : table->name, name,
                                                 own, list, why);
        }
    }
    return rc;
}

int pl_schema_await_regions(struct pl_catalog *next, uint32_t first_id, struct pl_bytes own,
                            struct pl_buf *change)
{
    static const struct pl_global undecided = { .state = PL_GLOBAL_JOINING };
    struct pl_tables *before = pl_tables_ref(next->tables);
    int rc = 0;

    for (uint32_t i = 0; i < before->count && rc == 0; i++) {
        const struct pl_table *table = before->tables[i];

        if (table->id >= first_id && names_region(table, own) && table->global == NULL)
            rc = set_global(next, table, &undecided, table->changed_ms, change);
    }
    pl_tables_unref(before);
    return rc;
}

/* ---- the requests ------------------------------------------------------------------------------------- */

struct alteration {
    struct pl_catalog *next;
    struct pl_region_request request;
    int64_t now_ms;
    struct pl_buf *change;
    struct pl_reason *why;
};

/* Gives the table in `next` the request's state. */
static int finish(struct alteration *a)
{
    struct pl_table *table = pl_table_ref(pl_tables_find(a->next->tables, a->request.table));
    int rc = set_global(a->next, table, a->request.global, a->now_ms, a->change);

    pl_table_unref(table);
    return rc;
}

static int check_name(struct alteration *a, const struct pl_table *definition)
{
    if (pl_bytes_equal(definition->name, a->request.table))
        return 0;
    return pl_reason_set(a->why, PL_EINVALID, "table: expected %.*s", NAME(a->request.table));
}

static int create(struct alteration *a)
{
    struct pl_table *definition;
    int rc = pl_schema_parse(a->request.definition, &definition, a->why);

    if (rc != 0)
        return rc;
    rc = check_name(a, definition);
    if (rc == 0)
        rc = pl_schema_create(a->next, definition, 0, a->now_ms, a->change, a->why);
    pl_table_unref(definition);
    return rc != 0 ? rc : finish(a);
}

static int patch(struct alteration *a, const struct pl_table *table)
{
    struct pl_table *definition;
    int rc;

    if (pl_table_is_defined_by_module(table))
        return pl_reason_set(a->why, PL_EINVALID, "the table %.*s is defined by %.*s", NAME(table->name),
                             NAME(table->module));
    rc = pl_schema_patch(table, a->request.definition, &definition, a->why);
    if (rc != 0)
        return rc;
    rc = check_name(a, definition);
    if (rc == 0)
        rc = pl_schema_alter(a->next, table, definition, pl_catalog_code(a->next, table->id), a->now_ms,
                             a->change, a->why);
    pl_table_unref(definition);
    return rc;
}

static int set(struct alteration *a, const struct pl_table *table)
{
    int rc;

    if (table->global != NULL && table->global->own != 0 && table->global->own != a->request.global->own)
        return pl_reason_set(a->why, PL_EINVALID, "%.*s must be emptied before it gets another incarnation",
                             NAME(table->name));
    rc = a->request.definition.len > 0 ? patch(a, table) : 0;
    return rc != 0 ? rc : finish(a);
}

/* Make a copy of a table the definition of a new one. pl_schema_create() draws all ids again. */
static void forget_data(struct pl_table *table)
{
    table->global = NULL;
    table->versions_id = 0;
    table->versions_filling = false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        table->indexes[i].state = PL_INDEX_ACTIVE;
        table->indexes[i].fill_mode = PL_FILL_SKIPS;
        table->indexes[i].rebuild_id = 0;
        table->indexes[i].is_rebuilding = false;
    }
}

static int empty(struct alteration *a, const struct pl_table *table)
{
    uint64_t code_hash = pl_catalog_code(a->next, table->id);
    struct pl_table *definition;
    int rc = pl_table_copy(table, &definition);

    if (rc != 0)
        return rc;
    forget_data(definition);
    rc = pl_schema_discard(a->next, table, a->now_ms, a->change);
    if (rc == 0)
        rc = pl_schema_create(a->next, definition, code_hash, a->now_ms, a->change, a->why);
    pl_table_unref(definition);
    return rc != 0 ? rc : finish(a);
}

int pl_schema_alter_region(struct pl_catalog *next, struct pl_operation *op, int64_t now_ms,
                           struct pl_buf *change)
{
    struct alteration a = { .next = next, .now_ms = now_ms, .change = change, .why = pl_operation_why(op) };
    const struct pl_table *table = pl_tables_find(next->tables, op->asked.table_name);
    int rc = pl_region_request_read(op, &a.request);

    if (rc != 0)
        return rc;
    if (a.request.global == NULL && a.request.kind <= PL_REGION_EMPTY)
        return pl_reason_set(a.why, PL_EINVALID, "the request has no global state");
    if (a.request.kind == PL_REGION_CREATE)
        return create(&a);
    if (table == NULL)
        return PL_ENOTABLE;
    if (table->id != a.request.table_id || table->version != a.request.table_version)
        return pl_reason_set(a.why, PL_EINUSE, "%.*s has changed meanwhile", NAME(table->name));
    if (pl_schema_check_restored(table, a.why) != 0)
        return PL_EINUSE;
    if (a.request.kind == PL_REGION_KEEP)
        return set_global(next, table, NULL, now_ms, change);
    if (a.request.kind == PL_REGION_DROP)
        return pl_schema_discard(next, table, now_ms, change);
    if (pl_schema_check_migrated(table, "become global yet", a.why) != 0)
        return PL_EINVALID;
    if (a.request.kind == PL_REGION_SET)
        return set(&a, table);
    return a.request.global != NULL && a.request.global->has_old_items ? finish(&a) : empty(&a, table);
}
