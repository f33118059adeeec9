/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/zones.h"

#include "engine/script/modules/source.h"
#include "model/tzdata.h"

enum { WARNINGS_MAX = 10 }; /* for each file, because the search for a likely name takes milliseconds */

static int check_job(const struct pl_routine *job, struct pl_reason *why)
{
    const struct pl_zone *zone;
    struct pl_reason problem;
    int rc = job->zone[0] == '\0' ? 0 : pl_tzdata_find(pl_str(job->zone), &zone, &problem);

    if (rc == 0)
        return 0;
    return pl_reason_set(why, rc == PL_ENOMEM ? rc : PL_ECONFIG, "%s:%u: jobs.%s.zone: %s", job->file,
                         (unsigned)job->line, job->name, problem.text);
}

int pl_zones_check_jobs(const struct pl_script *script, struct pl_reason *why)
{
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && script != NULL && pl_script_routine(script, PL_ROUTINE_JOB, i) != NULL;
         i++)
        rc = check_job(pl_script_routine(script, PL_ROUTINE_JOB, i), why);
    return rc;
}

static void warn(struct pl_script_log *log, const struct pl_reason *text)
{
    pl_script_log_failure(log, PL_LOG_WARN, "a module names a missing time zone", pl_str(""), pl_str("Lua"),
                          text->text);
}

static bool looks_like_zone(struct pl_bytes text)
{
    const char *slash = memchr(text.data, '/', text.len);

    return slash != NULL && text.data[text.len - 1] != '/' &&
           pl_source_is_among(
               pl_bytes(text.data, (size_t)(slash - text.data)),
               " Africa America Antarctica Asia Atlantic Australia Etc Europe Indian Pacific US ");
}

static void warn_of_strings(const struct pl_lua_file *file, struct pl_script_log *log)
{
    struct pl_source_scan scan = pl_source_scan_begin(file->text);
    struct pl_reason problem, text;
    const struct pl_zone *zone;
    struct pl_bytes name;

    for (int count = 0; count < WARNINGS_MAX && pl_source_scan_next(&scan);) {
        if (!pl_source_unquote(scan.token, &name) || !looks_like_zone(name) ||
            pl_tzdata_find(name, &zone, &problem) == 0)
            continue;
        pl_reason_set(&text, 0, "%s:%u: %s", file->name,
                      (unsigned)pl_source_line_at(file->text, (size_t)(name.data - file->text.data)),
                      problem.text);
        warn(log, &text);
        count++;
    }
}

void pl_zones_warn(const struct pl_script *script, const struct pl_lua_files *files,
                   struct pl_script_log *log)
{
    const struct pl_routine *job;
    struct pl_reason text;
    bool uses_time = false;

    for (uint32_t i = 0; (job = pl_script_routine(script, PL_ROUTINE_JOB, i)) != NULL; i++)
        if (check_job(job, &text) != 0)
            warn(log, &text);
    for (uint32_t i = 0; i < files->count; i++)
        uses_time |= files->all[i].imports.uses_time;
    for (const struct pl_lua_file *file = files->all; uses_time && file < files->all + files->count; file++)
        if ((file->is_top_level || file->is_required) && !file->is_rock && file->problem == NULL)
            warn_of_strings(file, log);
}
