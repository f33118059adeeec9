/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/routine.h"

#include "model/definition_reader.h"
#include "model/json/tree.h"
#include "model/signature.h"

#include <stdio.h>
#include <stdlib.h>

enum { JOB_RETRIES = 5, JOB_RETRIES_MAX = 10000 };

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"

const char *pl_routine_field(enum pl_routine_kind kind)
{
    return kind == PL_ROUTINE_PROCEDURE ? "procedures" : "jobs";
}

static bool is_function(const cJSON *value)
{
    return pl_json_get(value, "$function") != NULL;
}

/* Such a name needs no quotes in Lua, in the line protocol or in PartiQL. */
static bool is_identifier(const char *name)
{
    size_t len = strlen(name);

    return len <= PL_ROUTINE_NAME_MAX && strspn(name, LETTERS) > 0 &&
           strspn(name, LETTERS "0123456789") == len;
}

static int read_job_options(const struct pl_definition_reader *l, const cJSON *job, struct pl_routine *out)
{
    static const char *const known[] = { "cron", "run", "retries", "paused", "region", "zone", NULL };
    struct pl_definition_place jobs = { .name = "jobs" }, at = { .outer = &jobs, .name = job->string },
                               paused = { .outer = &at, .name = "paused" };
    int64_t retries = JOB_RETRIES;
    int rc = pl_definition_check_fields(l, &at, job, known);

    if (rc == 0)
        rc = pl_definition_take_integer(l, &at, job, "retries", 0, JOB_RETRIES_MAX, &retries);
    if (rc == 0)
        rc = pl_definition_take_bool(l, &paused, pl_json_get(job, "paused"), &out->paused);
    out->retries = (uint32_t)retries;
    return rc;
}

static int read_job_region(const cJSON *job, struct pl_routine *out, struct pl_reason *why)
{
    const cJSON *region = pl_json_get(job, "region");

    if (region == NULL)
        return 0;
    if (!cJSON_IsString(region) || !pl_region_name_is_valid(pl_str(region->valuestring)))
        return pl_reason_set(why, PL_EINVALID,
                             "jobs.%s.region: expected a region's name such as \"us-east-1\"", job->string);
    snprintf(out->region, sizeof out->region, "%s", region->valuestring);
    return 0;
}

static int read_job_zone(const cJSON *job, struct pl_routine *out, struct pl_reason *why)
{
    const cJSON *zone = pl_json_get(job, "zone");

    if (zone == NULL)
        return 0;
    if (!cJSON_IsString(zone) || zone->valuestring[0] == '\0' || strlen(zone->valuestring) > PL_ZONE_NAME_MAX)
        return pl_reason_set(why, PL_EINVALID, "jobs.%s.zone: expected a time zone such as \"Europe/Berlin\"",
                             job->string);
    if (pl_json_get(job, "cron") == NULL)
        return pl_reason_set(why, PL_EINVALID, "jobs.%s.zone: it applies to a schedule, so add cron",
                             job->string);
    snprintf(out->zone, sizeof out->zone, "%s", zone->valuestring);
    return 0;
}

static int read_job(const struct pl_definition_reader *l, const cJSON *job, struct pl_routine *out)
{
    struct pl_reason *why = l->why;
    const cJSON *cron = pl_json_get(job, "cron");
    struct pl_reason problem;

    if (!cJSON_IsObject(job) || is_function(job))
        return pl_reason_set(why, PL_EINVALID, "jobs.%s: expected a table with cron and run", job->string);
    if (read_job_options(l, job, out) != 0 || read_job_region(job, out, why) != 0 ||
        read_job_zone(job, out, why) != 0)
        return PL_EINVALID;
    if (!is_function(pl_json_get(job, "run")))
        return pl_reason_set(why, PL_EINVALID, "jobs.%s.run: expected a function", job->string);
    out->has_schedule = cron != NULL;
    if (cron == NULL)
        return 0;
    if (!cJSON_IsString(cron))
        return pl_reason_set(why, PL_EINVALID, "jobs.%s.cron: expected a schedule such as \"0 3 * * *\"",
                             job->string);
    if (pl_cron_parse(pl_str(cron->valuestring), &out->cron, &problem) != 0)
        return pl_reason_set(why, PL_EINVALID, "jobs.%s.cron: %s", job->string, problem.text);
    return 0;
}

const char *pl_callers_word(enum pl_callers callers)
{
    return (const char *[]){ [PL_CALLERS_SIGNED_IN] = "signed_in", [PL_CALLERS_ANYONE] = "anyone" }[callers];
}

static int read_callers(const struct pl_definition_reader *reader, const struct pl_definition_place *outer,
                        const cJSON *procedure, struct pl_routine *out)
{
    struct pl_definition_place at = { .outer = outer, .name = "callers" };
    const cJSON *callers = pl_json_get(procedure, "callers");
    bool is_route = pl_json_get(procedure, "route") != NULL;

    if (callers == NULL && !is_route)
        return 0;
    for (enum pl_callers each = PL_CALLERS_SIGNED_IN; each <= PL_CALLERS_ANYONE; each++)
        if (strcmp(pl_json_get_text(procedure, "callers", ""), pl_callers_word(each)) == 0)
            out->callers = each;
    if (out->callers == PL_CALLERS_TRUSTED)
        return pl_definition_expected(reader, &at, "\"anyone\" or \"signed_in\"", callers);
    if (!is_route && pl_json_get(procedure, "args") == NULL)
        return pl_definition_wrong(
            reader, &at,
            "a public procedure must declare its args, or a route: write args = {} if it has none");
    return 0;
}

static int read_route(const struct pl_definition_reader *reader, const struct pl_definition_place *outer,
                      const cJSON *procedure, struct pl_arena *arena, struct pl_routine *out)
{
    struct pl_definition_place at = { .outer = outer, .name = "route" };
    const cJSON *route = pl_json_get(procedure, "route");
    struct pl_bytes text = pl_arena_copy(arena, pl_str(cJSON_IsString(route) ? route->valuestring : ""));
    struct pl_reason problem;

    if (text.data == NULL)
        return PL_ENOMEM;
    if (pl_json_get(procedure, "args") != NULL || pl_json_get(procedure, "result") != NULL)
        return pl_definition_wrong(reader, &at,
                                   "a route gets a request and returns a response: remove args and result");
    return pl_route_parse(text, &out->route, &problem) == 0
               ? 0
               : pl_definition_wrong(reader, &at, "%s", problem.text);
}

static int read_procedure(const struct pl_definition_reader *l, const cJSON *procedure,
                          struct pl_arena *arena, struct pl_routine *out)
{
    static const char *const known[] = { "args", "run", "result", "callers", "route", NULL };
    struct pl_definition_place all = { .name = "procedures" }, at = { .outer = &all, .name = out->name },
                               run = { .outer = &at, .name = "run" };
    int rc;

    if (is_function(procedure))
        return 0;
    /* A table with a function that has no name is read as a list, without its other fields. */
    if (cJSON_IsArray(procedure) && is_function(procedure->child))
        return pl_definition_wrong(
            l, &at, "expected a function, or a table with args and run: write \"run =\" before the function");
    if (pl_json_get(procedure, "args") == NULL && pl_json_get(procedure, "result") == NULL &&
        pl_json_get(procedure, "callers") == NULL && pl_json_get(procedure, "route") == NULL &&
        (pl_json_get(procedure, "run") == NULL || cJSON_GetArraySize(procedure) > 1))
        return pl_definition_wrong(l, &at, "expected a function%s",
                                   cJSON_IsObject(procedure) ? ", or a table with args and run" : "");
    rc = pl_definition_check_fields(l, &at, procedure, known);
    if (rc == 0)
        rc = pl_definition_check_function(l, &run, pl_json_get(procedure, "run"));
    if (rc == 0)
        rc = read_callers(l, &at, procedure, out);
    if (rc != 0)
        return rc;
    if (pl_json_get(procedure, "route") != NULL)
        return read_route(l, &at, procedure, arena, out);
    out->signature = pl_arena_alloc(arena, sizeof *out->signature);
    if (out->signature == NULL)
        return PL_ENOMEM;
    return pl_signature_read(l, &at, procedure, arena, &out->args, out->signature);
}

static int read_routine(const struct pl_definition_reader *l, const cJSON *value, enum pl_routine_kind kind,
                        struct pl_arena *arena, struct pl_routine *out)
{
    *out = (struct pl_routine){ .kind = kind };
    if (!is_identifier(value->string))
        return pl_reason_set(
            l->why, PL_EINVALID,
            "%s.%s: expected a name of up to %d letters, digits and underscores that does not "
            "begin with a digit",
            pl_routine_field(kind), value->string, PL_ROUTINE_NAME_MAX);
    snprintf(out->name, sizeof out->name, "%s", value->string);
    return kind == PL_ROUTINE_JOB ? read_job(l, value, out) : read_procedure(l, value, arena, out);
}

static int take_kind(const struct pl_definition_reader *l, cJSON *definition, enum pl_routine_kind kind,
                     struct pl_routines *routines)
{
    const char *field = pl_routine_field(kind);
    const cJSON *named = pl_json_get(definition, field);
    struct pl_routine *all;
    int rc = 0;

    if (named == NULL)
        return 0;
    if (!cJSON_IsObject(named) || is_function(named))
        return pl_reason_set(l->why, PL_EINVALID, "%s: expected a table of %s by name", field, field);
    all = realloc(routines->all, (routines->count + (size_t)cJSON_GetArraySize(named) + 1) * sizeof *all);
    if (all == NULL)
        return PL_ENOMEM;
    routines->all = all;
    for (const cJSON *value = named->child; value != NULL && rc == 0; value = value->next)
        rc = read_routine(l, value, kind, &routines->arena, &all[routines->count++]);
    cJSON_DeleteItemFromObjectCaseSensitive(definition, field);
    return rc;
}

int pl_routines_take(const struct pl_definition_reader *l, cJSON *definition, struct pl_routines *routines)
{
    int rc = take_kind(l, definition, PL_ROUTINE_PROCEDURE, routines);

    return rc != 0 ? rc : take_kind(l, definition, PL_ROUTINE_JOB, routines);
}

/* ---- arguments ---------------------------------------------------------------------------------------- */

static int refuse_undeclared_args(const struct pl_routine *routine, struct pl_item args,
                                  struct pl_reason *why)
{
    struct pl_value value;
    struct pl_bytes name;

    while (pl_attribute_take(&args.bytes, &name, &value)) {
        if (pl_declared_types_find(routine->args, name) != NULL)
            continue;
        name = pl_bytes_shortened(name, PL_ROUTINE_NAME_MAX);
        return pl_reason_set(why, PL_EINVALID,
                             "the procedure %s has no argument %.*s: check the spelling, or add it to args",
                             routine->name, (int)name.len, name.data);
    }
    return 0;
}

bool pl_routine_has_outline_of_args(const struct pl_routine *routine, struct pl_item args,
                                    struct pl_reason *why)
{
    return (routine->args.count == 0 ||
            pl_declared_types_check_args(routine->args, pl_str(routine->name), args, why) == 0) &&
           (routine->args.all == NULL || refuse_undeclared_args(routine, args, why) == 0);
}

int pl_routine_check_args(const struct pl_routine *routine, struct pl_item args, struct pl_arena *arena,
                          struct pl_reason *why)
{
    struct pl_signature_check check = { .procedure = routine->name, .arena = arena, .why = why };

    if (!pl_routine_has_outline_of_args(routine, args, why))
        return PL_EINVALID;
    return routine->signature != NULL && routine->signature->refines_args
               ? pl_signature_check_args(routine->signature, &check, &args)
               : 0;
}
