/* SPDX-License-Identifier: MIT */
#include "model/enforcement.h"

#include "model/json/tree.h"

static const char rate[] = "throughput", notes[] = "dynamodb", enforced[] = "enforced";

/* ---- reading ---------------------------------------------------------------------------------------- */

static bool is_marked(const cJSON *noted)
{
    const cJSON *mark = pl_json_get(noted, rate);

    return cJSON_IsString(mark) && strcmp(mark->valuestring, enforced) == 0;
}

int pl_enforcement_read(struct pl_table *table)
{
    struct pl_reason why = { 0 };
    cJSON *noted;

    if (!table->throughput.provisioned || table->dynamodb.len == 0 || pl_table_is_defined_by_module(table))
        return 0;
    if (pl_table_check_text(table->dynamodb, &why) != 0)
        return PL_ECORRUPT;
    noted = cJSON_ParseWithLength(table->dynamodb.data, table->dynamodb.len);
    if (noted == NULL)
        return PL_ENOMEM; /* it is sound JSON, so only memory can be missing */
    table->throughput.described = !is_marked(noted);
    for (uint32_t i = 0; i < table->index_count; i++)
        table->indexes[i].throughput.described =
            !is_marked(pl_json_find(pl_json_get(noted, "indexes"), table->indexes[i].name));
    cJSON_Delete(noted);
    return 0;
}

/* ---- changing --------------------------------------------------------------------------------------- */

static cJSON *object_in(cJSON *object, const char *name)
{
    cJSON *inner = pl_json_get(object, name);

    return inner != NULL ? inner : cJSON_AddObjectToObject(object, name);
}

static int mark(cJSON *noted)
{
    cJSON_DeleteItemFromObjectCaseSensitive(noted, rate);
    return cJSON_AddStringToObject(noted, rate, enforced) != NULL ? 0 : PL_ENOMEM;
}

/* Every rate in `rates`, a definition or a patch of one. */
static int mark_all(cJSON *definition, const cJSON *rates)
{
    const cJSON *index;
    int rc = 0;

    if (cJSON_IsObject(pl_json_get(rates, rate)))
        rc = mark(object_in(definition, notes));
    cJSON_ArrayForEach(index, pl_json_get(rates, "indexes"))
    {
        if (rc == 0 && cJSON_IsObject(pl_json_get(index, rate)))
            rc = mark(object_in(object_in(object_in(definition, notes), "indexes"), index->string));
    }
    return rc;
}

int pl_enforcement_patch(cJSON *definition, const cJSON *patch)
{
    bool is_noted = pl_json_get(definition, notes) != NULL, notes_come = pl_json_get(patch, notes) != NULL;

    if (is_noted == notes_come)
        return 0;
    return mark_all(definition, is_noted ? patch : definition);
}

static void forget_without(const cJSON *rated, cJSON *noted)
{
    if (pl_json_get(rated, rate) == NULL)
        cJSON_DeleteItemFromObjectCaseSensitive(noted, rate);
}

void pl_enforcement_forget(cJSON *definition)
{
    cJSON *noted = pl_json_get(definition, notes), *index;

    forget_without(definition, noted);
    cJSON_ArrayForEach(index, pl_json_get(noted, "indexes"))
    {
        forget_without(pl_json_get(pl_json_get(definition, "indexes"), index->string), index);
    }
}
