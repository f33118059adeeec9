/* SPDX-License-Identifier: MIT */
#include "cli/copy/migrations.h"

static const cJSON *finished_names(const struct pl_copy_schema *schema)
{
    return pl_json_get(schema->description, "PeriluneMigrations");
}

static const char *first_unfinished(const struct pl_copy_schema *schema)
{
    return cJSON_GetStringValue(
        cJSON_GetArrayItem(pl_json_get(schema->description, "PeriluneUnfinishedMigrations"), 0));
}

/* 0.6.0 says only that a table has migrations. */
static bool hides_names(const struct pl_copy_schema *schema)
{
    return pl_json_contains(pl_json_get(schema->description, "PeriluneFields"), "migrations") &&
           finished_names(schema) == NULL && first_unfinished(schema) == NULL;
}

void pl_copy_migrations_define(const struct pl_copy_table *table, cJSON *request)
{
    const cJSON *names = finished_names(&table->sides[PL_COPY_SOURCE]);

    if (names != NULL)
        pl_json_add(request, "PeriluneMigrations", cJSON_Duplicate(names, true));
}

static int refuse_target(const struct pl_copy_schema *target, cJSON *missing, struct pl_reason *why)
{
    char *list = cJSON_PrintUnformatted(missing);
    int rc =
        list == NULL
            ? PL_ENOMEM
            : pl_reason_set(
                  why, PL_EINVALID,
                  "the target does not list all of the source's finished migrations, so they would run "
                  "again on the copied items. Upgrade its server if that is older than 0.7.0, and send it "
                  "this, or drop the table: ALTER %s {\"migrations\":%s}",
                  target->name, list);

    cJSON_free(list);
    return rc;
}

static int check_target(const struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_schema *target = &table->sides[PL_COPY_TARGET];
    const cJSON *names = finished_names(&table->sides[PL_COPY_SOURCE]), *name;
    cJSON *missing = cJSON_CreateArray();
    int rc = missing == NULL ? PL_ENOMEM : 0;

    cJSON_ArrayForEach(name, names)
    {
        cJSON *element;

        if (!cJSON_IsString(name) || pl_json_contains(finished_names(target), name->valuestring))
            continue;
        element = pl_json_add_object(missing, NULL);
        pl_json_add_text(element, "name", name->valuestring);
        rc = element == NULL ? PL_ENOMEM : rc;
    }
    if (rc == 0 && missing->child != NULL)
        rc = refuse_target(target, missing, why);
    cJSON_Delete(missing);
    return rc;
}

int pl_copy_migrations_check(const struct pl_copy_table *table, struct pl_reason *why)
{
    const struct pl_copy_schema *source = &table->sides[PL_COPY_SOURCE],
                                *target = &table->sides[PL_COPY_TARGET];

    if (!table->copy->options.writes)
        return 0;
    if (first_unfinished(source) != NULL)
        return pl_reason_set(
            why, PL_EINVALID,
            "the source's migration %s is unfinished, so its items have two shapes. Run the command "
            "again when it has finished",
            first_unfinished(source));
    if (!target->is_perilune)
        return 0;
    if (hides_names(source))
        return pl_reason_set(
            why, PL_EINVALID,
            "the source has migrations, but its release does not list them, so they would run again "
            "on the copied items. Upgrade the source first");
    return target->description == NULL ? 0 : check_target(table, why);
}
