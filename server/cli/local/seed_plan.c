/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_plan.h"

void pl_seed_plan_add_table(cJSON *plan, cJSON *request, enum pl_seed_need need, const char *place)
{
    cJSON *step = pl_json_add_object(plan, NULL);

    pl_json_add(step, "request", request);
    pl_json_add_number(step, "need", need);
    pl_json_add_text(step, "place", place);
}

void pl_seed_plan_warn(cJSON *plan, const char *format, ...)
{
    struct pl_reason warning;
    va_list args;

    va_start(args, format);
    pl_reason_vset(&warning, 0, format, args);
    va_end(args);
    pl_json_add_text(plan, NULL, warning.text);
}

struct run {
    struct pl_local_seed *seed;
    struct pl_local_session *session;
    enum pl_seed_need need; /* of the tables whose turn it is */
    struct pl_reason *why;
};

/* Both calls ignore the members that they do not know, so they get the same body. Required tables are tried together, which is faster. */
static int add_call(const struct run *run, enum pl_seed_call call, const cJSON *request, const char *place)
{
    struct pl_buf body = { 0 };
    int rc = pl_json_print(request, &body);

    if (rc == 0)
        rc = pl_seed_add(run->seed, call, pl_buf_view(&body), place);
    pl_buf_deinit(&body);
    return rc != 0 || run->need == PL_SEED_REQUIRED ? rc : pl_seed_try(run->seed, run->session, run->why);
}

static bool is_defined(const struct run *run, const char *name)
{
    struct pl_tables *tables = pl_node_tables(pl_attachment_node(run->session->attachment));
    bool is_found = pl_tables_find(tables, pl_str(name)) != NULL;

    pl_tables_unref(tables);
    return is_found;
}

static int add_table(const struct run *run, const cJSON *request, const char *place)
{
    const char *name = pl_json_get_text(request, "TableName", "");
    int rc;

    if (run->need != PL_SEED_REQUIRED && is_defined(run, name)) {
        pl_log(&run->seed->logger, PL_LOG_WARN, PL_SEED_WARNING,
               "%s: skipped, because the table %s is defined already", place, name);
        return 0;
    }
    rc = add_call(run, PL_SEED_CREATE_TABLE, request, place);
    if (rc == 0 && cJSON_IsTrue(pl_json_get(pl_json_get(request, "TimeToLiveSpecification"), "Enabled")))
        rc = add_call(run, PL_SEED_TIME_TO_LIVE, request, place);
    if (rc != PL_ECONFIG || run->need != PL_SEED_IF_POSSIBLE)
        return rc;
    pl_log(&run->seed->logger, PL_LOG_WARN, PL_SEED_WARNING, "%s (skipped)", pl_reason_text(run->why, rc));
    pl_seed_remove_last(run->seed);
    return 0;
}

static int run_plan(const struct run *run, const cJSON *plan)
{
    int rc = 0;

    for (const cJSON *step = plan->child; step != NULL && rc == 0; step = step->next) {
        if (cJSON_IsString(step) && run->need == PL_SEED_REQUIRED)
            pl_log(&run->seed->logger, PL_LOG_WARN, PL_SEED_WARNING, "%s", step->valuestring);
        else if ((int)pl_json_get_number(step, "need", -1) == (int)run->need)
            rc = add_table(run, pl_json_get(step, "request"), pl_json_get_text(step, "place", ""));
    }
    return rc;
}

int pl_seed_plans_run(const cJSON *plans, struct pl_local_seed *seed, struct pl_local_session *session,
                      struct pl_reason *why)
{
    struct run run = { .seed = seed, .session = session, .need = PL_SEED_REQUIRED, .why = why };
    int rc = pl_json_status(plans);

    for (; run.need < PL_SEED_NEED_COUNT && rc == 0; run.need++) {
        for (const cJSON *plan = plans->child; plan != NULL && rc == 0; plan = plan->next)
            rc = run_plan(&run, plan);
        if (rc == 0 && run.need == PL_SEED_REQUIRED)
            rc = pl_seed_try(seed, session, why);
    }
    return rc;
}
