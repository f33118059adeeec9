/* SPDX-License-Identifier: MIT */
#include "node/scripts.h"

#include "base/fields.h"
#include "engine/script/diagnostics/review.h"
#include "engine/script/modules/pack.h"
#include "model/json/tree.h"
#include "model/signature.h"
#include "node/internal.h"
#include "node/script_folder.h"

int pl_scripts_read(struct pl_scripts *scripts, const char *path, struct pl_reason *why)
{
    return pl_script_folder_pack(path, &scripts->packed, why);
}

int pl_node_read_script_settings(struct pl_node *node, struct pl_reason *why)
{
    return pl_script_settings_read(node->script_settings, node->options.settings.script_settings, why);
}

int pl_scripts_read_settings(struct pl_scripts *scripts, const struct pl_node *node, struct pl_reason *why)
{
    int rc = node->options.settings.script_settings == NULL ? 0 : pl_script_settings_new(&scripts->settings);

    return rc != 0 ? rc
                   : pl_script_settings_read(scripts->settings, node->options.settings.script_settings, why);
}

bool pl_node_script_setting(struct pl_node *node, struct pl_bytes name, struct pl_bytes *value)
{
    return pl_script_settings_get(node->script_settings, name, value);
}

static int name_tables(struct pl_scripts *scripts)
{
    for (uint32_t i = 0; i < pl_script_table_count(scripts->script); i++) {
        pl_buf_append_bytes(&scripts->tables, pl_script_definition(scripts->script, i)->name);
        pl_buf_append_byte(&scripts->tables, '\0');
    }
    return pl_buf_status(&scripts->tables);
}

static int describe_procedures(struct pl_scripts *scripts)
{
    const struct pl_routine *procedure;
    cJSON *all;

    if (pl_script_routine(scripts->script, PL_ROUTINE_PROCEDURE, 0) == NULL)
        return 0;
    all = cJSON_CreateObject();
    for (uint32_t i = 0; (procedure = pl_script_routine(scripts->script, PL_ROUTINE_PROCEDURE, i)) != NULL;
         i++) {
        cJSON *json = pl_json_add_object(all, procedure->name);

        pl_buf_append(&scripts->procedure_names, procedure->name, strlen(procedure->name) + 1);
        pl_json_add_text(json, "module", procedure->file);
        if (procedure->callers != PL_CALLERS_TRUSTED)
            pl_json_add_text(json, "callers", pl_callers_word(procedure->callers));
        if (pl_routine_is_route(procedure))
            pl_json_add_bytes(json, "route",
                              pl_bytes(procedure->route.method.data,
                                       procedure->route.method.len + 1 + procedure->route.path.len));
        if (procedure->args.all != NULL)
            pl_declared_types_describe(procedure->args, json, "args");
        if (pl_signature_is_detailed(procedure->signature)) {
            pl_value_type_add_schema(&procedure->signature->args, json, "args_schema");
            pl_value_type_add_schema(procedure->signature->result, json, "result_schema");
        }
    }
    if (pl_buf_status(&scripts->procedure_names) != 0)
        pl_json_fail(all);
    return pl_json_print_and_delete(all, &scripts->procedures);
}

bool pl_scripts_define(struct pl_bytes tables, struct pl_bytes table)
{
    while (tables.len > 0) {
        size_t len = strlen(tables.data);

        if (pl_bytes_equal(pl_bytes(tables.data, len), table))
            return true;
        tables = pl_bytes(tables.data + len + 1, tables.len - len - 1);
    }
    return false;
}

static int list_code_hashes(struct pl_scripts *scripts)
{
    for (uint32_t i = 0; i < pl_script_table_count(scripts->script); i++) {
        const struct pl_table_script *module =
            pl_script_table(scripts->script, pl_script_definition(scripts->script, i)->name);

        if (pl_table_script_full_hash(module) == pl_table_script_hash(module))
            continue;
        pl_fields_put(&scripts->code_hashes, pl_table_script_full_hash(module), 8);
        pl_fields_put(&scripts->code_hashes, pl_table_script_hash(module), 8);
    }
    return pl_buf_status(&scripts->code_hashes);
}

static uint64_t find_own_hash(struct pl_bytes code_hashes, uint64_t stored)
{
    for (struct pl_fields in = { .rest = code_hashes }; in.rest.len > 0;) {
        uint64_t full = pl_fields_take_u64(&in), own = pl_fields_take_u64(&in);

        if (full == stored)
            return own;
    }
    return stored;
}

uint64_t pl_node_own_code_hash(struct pl_node *node, uint64_t stored)
{
    struct pl_host *host = pl_host_hold(node);
    uint64_t own;

    if (host == NULL)
        return stored;
    pthread_mutex_lock(&host->lock);
    own = find_own_hash(pl_buf_view(&host->code_hashes), stored);
    pthread_mutex_unlock(&host->lock);
    pl_host_release(host);
    return own;
}

static int copy_findings(struct pl_scripts *scripts)
{
    pl_buf_append_bytes(&scripts->findings.all, pl_buf_view(&pl_script_findings(scripts->script)->all));
    return pl_script_find_null_comparisons(scripts->script, &scripts->findings);
}

static pl_feature_set features_of(const void *node)
{
    return pl_node_features(node);
}

int pl_scripts_load(struct pl_scripts *scripts, struct pl_host *host, struct pl_reason *why)
{
    const struct pl_node *node = host->node;
    struct pl_script_limits limits = { .time_ms = (uint32_t)node->options.settings.script_time_ms,
                                       .memory_bytes = node->options.settings.script_memory_bytes,
                                       .counts_cpu_time = true,
                                       .settings = scripts->settings != NULL ? scripts->settings
                                                                             : node->script_settings,
                                       .program = node->options.program,
                                       .features = { features_of, node } };
    int rc = pl_buf_status(&scripts->packed);

    if (rc == 0 && node->options.cluster != NULL && scripts->packed.len > PL_PACK_BYTES_MAX)
        rc = pl_reason_set(why, PL_ECONFIG,
                           "the Lua modules have %zu bytes together, and a cluster takes at most %d",
                           scripts->packed.len, (int)PL_PACK_BYTES_MAX);
    if (rc == 0)
        rc = pl_pack_load(pl_buf_view(&scripts->packed), &limits, node->options.clock,
                          scripts->log != NULL ? scripts->log : node->script_log, &scripts->script, why);
    if (rc == PL_ECONFIG && why != NULL && node->options.settings.scripts != NULL)
        pl_script_folder_explain(node->options.settings.scripts, why);
    if (rc == 0)
        rc = name_tables(scripts);
    if (rc == 0)
        rc = describe_procedures(scripts);
    if (rc == 0)
        rc = copy_findings(scripts);
    if (rc == 0)
        rc = list_code_hashes(scripts);
    if (rc == 0)
        rc = pl_tasks_load(host->tasks, scripts->script, &scripts->task_modules, why);
    if (rc == 0)
        rc = pl_procedures_load(host->procedures, scripts->script, &scripts->procedure_scripts, why);
    return rc != 0 ? rc : pl_triggers_load(host->triggers, scripts->script, &scripts->trigger_scripts, why);
}

void pl_scripts_switch(struct pl_scripts *scripts, struct pl_host *host)
{
    struct pl_buf before;

    scripts->script = NULL;
    pthread_mutex_lock(&host->lock);
    before = host->defined;
    host->defined = scripts->tables;
    pl_buf_deinit(&host->defined_procedures);
    host->defined_procedures = scripts->procedures;
    pl_buf_deinit(&host->procedure_names);
    host->procedure_names = scripts->procedure_names;
    pl_buf_deinit(&host->code_hashes);
    host->code_hashes = scripts->code_hashes;
    pl_buf_deinit(&host->findings.all);
    host->findings = scripts->findings;
    pthread_mutex_unlock(&host->lock);
    scripts->tables = before;
    scripts->findings = (struct pl_findings){ 0 };
    scripts->procedures = scripts->procedure_names = scripts->code_hashes = (struct pl_buf){ 0 };
    pl_tasks_switch(host->tasks, &scripts->task_modules);
    pl_procedures_switch(host->procedures, &scripts->procedure_scripts);
    pl_triggers_switch(host->triggers, &scripts->trigger_scripts);
}

int pl_scripts_install(struct pl_scripts *scripts, struct pl_host *host, struct pl_shard *shard,
                       struct pl_operation *op)
{
    int rc = pl_shard_load(shard, scripts->script, pl_buf_view(&scripts->packed), op);

    if (rc == 0)
        pl_scripts_switch(scripts, host);
    return rc;
}

void pl_scripts_deinit(struct pl_scripts *scripts)
{
    pl_buf_deinit(&scripts->packed);
    pl_script_free(scripts->script);
    pl_task_modules_deinit(&scripts->task_modules);
    pl_worker_scripts_deinit(&scripts->procedure_scripts);
    pl_worker_scripts_deinit(&scripts->trigger_scripts);
    pl_buf_deinit(&scripts->tables);
    pl_buf_deinit(&scripts->procedures);
    pl_buf_deinit(&scripts->procedure_names);
    pl_buf_deinit(&scripts->code_hashes);
    pl_buf_deinit(&scripts->findings.all);
    pl_script_settings_free(scripts->settings);
    *scripts = (struct pl_scripts){ 0 };
}
