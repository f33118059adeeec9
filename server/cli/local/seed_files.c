/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_files.h"

#include "cli/format/file.h"
#include "cli/format/json_scan.h"
#include "cli/local/seed_items.h"
#include "cli/local/seed_tables.h"
#include "cli/local/seed_templates.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { CDK_DEPTH_MAX = 8, CDK_MANIFESTS_MAX = 1000 };

struct file {
    char path[PATH_MAX];
    const char *cdk_stack; /* the stack's name, if the file is a template in a cdk.out folder */
    enum pl_seed_kind kind;
    cJSON *json; /* kept for PL_SEED_MODEL and PL_SEED_BATCH */
    struct pl_document document;
    cJSON *plan; /* in the reader's `plans` */
    /* A failure is reported later, because the file may turn out to have items, or to be a part of another template. */
    int rc;
    struct pl_reason why;
    struct file *next;
};

struct reader {
    struct pl_local_seed *seed;
    struct pl_template_evaluator evaluator; /* whose arena has the files too */
    struct file *files, **end;
    unsigned manifest_count;
    cJSON *plans;
    struct pl_reason *why;
};

/* ---- finding the files ------------------------------------------------------------------------------ */

static int add_file(struct reader *r, const char *path, const char *cdk_stack)
{
    struct file *file = pl_arena_zalloc(&r->evaluator.arena, 1, sizeof *file);

    if (file == NULL)
        return PL_ENOMEM;
    *r->end = file;
    r->end = &file->next;
    file->cdk_stack = cdk_stack;
    return pl_path_format(file->path, r->why, "%s", path);
}

static bool is_cdk_folder(const char *path)
{
    return pl_folder_has(path, "manifest.json") &&
           (pl_folder_has(path, "tree.json") || strstr(basename(path), "cdk.out") != NULL ||
            (pl_folder_has(path, "cdk.out") && !pl_folder_has(path, "cdk.out/.")));
}

static int add_cdk_folder(struct reader *r, const char *folder, unsigned depth);

/* An artifact is a stack, the folder of a stage, or something without tables. */
static int add_cdk_artifact(struct reader *r, const char *folder, const struct pl_element *artifact,
                            unsigned depth)
{
    const struct pl_element *properties = pl_element_member(artifact, "properties");
    const struct pl_element *template = pl_element_member(properties, "templateFile");
    const struct pl_element *stage = pl_element_member(properties, "directoryName");
    const struct pl_element *name = pl_element_member(properties, "stackName");
    char path[PATH_MAX];
    int rc;

    if (template == NULL && stage == NULL)
        return 0;
    rc = pl_path_format(path, r->why, "%s/%s", folder, template != NULL ? template->text : stage->text);
    if (rc != 0)
        return rc;
    return template != NULL ? add_file(r, path, name != NULL ? name->text : artifact->name)
                            : add_cdk_folder(r, path, depth + 1);
}

/* The CDK leaves the templates of removed stacks in its folder, so the manifest decides what is read. */
static int add_cdk_folder(struct reader *r, const char *folder, unsigned depth)
{
    struct pl_document manifest = { 0 };
    struct file **end_before = r->end;
    char path[PATH_MAX];
    int rc = pl_path_format(path, r->why, "%s/manifest.json", folder);

    if (depth > CDK_DEPTH_MAX)
        return pl_reason_set(r->why, PL_ECONFIG, "%s: the stages are nested too deeply", folder);
    if (++r->manifest_count > CDK_MANIFESTS_MAX)
        return pl_reason_set(r->why, PL_ECONFIG, "%s: there are too many stages", folder);
    if (rc == 0)
        rc = pl_document_read(path, &r->evaluator.arena, &manifest, r->why);
    for (const struct pl_element *each = pl_element_first(pl_element_member(manifest.root, "artifacts"));
         each != NULL && rc == 0; each = each->next)
        rc = add_cdk_artifact(r, folder, each, depth);
    if (rc == 0 && depth == 0 && r->end == end_before)
        return pl_reason_set(r->why, PL_ECONFIG, "%s lists no stack: run cdk synth", path);
    return rc;
}

static int add_folder(struct reader *r, const char *folder)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names names = { 0 };
    char path[PATH_MAX];
    int rc = pl_disk_list(&disk, folder, &names, r->why);

    for (size_t i = 0; i < names.count && rc == 0; i++) {
        if (names.names[i][0] == '.' || pl_path_has_extension(names.names[i], ".md"))
            continue;
        rc = pl_path_format(path, r->why, "%s/%s", folder, names.names[i]);
        if (rc == 0)
            rc = is_cdk_folder(path) ? add_cdk_folder(r, path, 0) : add_file(r, path, NULL);
    }
    pl_names_deinit(&names);
    return rc;
}

static int find_files(struct reader *r, const char *path)
{
    if (pl_folder_has(path, "."))
        return is_cdk_folder(path) ? add_cdk_folder(r, path, 0) : add_folder(r, path);
    return access(path, R_OK) == 0 ? add_file(r, path, NULL) : pl_file_failed("read", path, r->why);
}

/* ---- tables ----------------------------------------------------------------------------------------- */

static uint64_t line_of(const char *text, const char *at)
{
    uint64_t line = 1;

    for (; text < at; text++)
        line += *text == '\n';
    return line;
}

static bool is_yaml(const char *path)
{
    return pl_path_has_extension(path, ".yaml") || pl_path_has_extension(path, ".yml");
}

static int plan_template(struct reader *r, struct file *file)
{
    struct pl_template_evaluator *evaluator = &r->evaluator;

    file->rc = pl_document_read(file->path, &evaluator->arena, &file->document, &file->why);
    file->kind = file->cdk_stack != NULL ? PL_SEED_TEMPLATE : PL_SEED_NO_TABLES;
    evaluator->rc = 0;
    evaluator->steps = 0;
    if (file->rc == 0 && pl_seed_templates_plan(evaluator, &file->document, file->cdk_stack, file->plan)) {
        file->kind = PL_SEED_TEMPLATE;
        file->rc = evaluator->rc;
        file->why = evaluator->why;
    }
    return file->rc == PL_ENOMEM ? PL_ENOMEM : 0;
}

/* A file that does not parse as one value may still have an item on each line. */
static int plan_json(struct reader *r, struct file *file, const char *text)
{
    const char *end = text;
    cJSON *json = cJSON_ParseWithOpts(text, &end, true);
    bool may_be_yaml = json == NULL && pl_path_has_extension(file->path, ".template") &&
                       !pl_json_begins_with(pl_json_skip_space(pl_str(text)), '{');

    if (json == NULL)
        file->rc =
            pl_reason_set(&file->why, PL_ECONFIG,
                          "%s:%" PRIu64 ": this is not valid JSON, and the file is not named after a table",
                          file->path, line_of(text, end));
    file->kind = pl_seed_tables_detect(json);
    if (file->kind == PL_SEED_NO_TABLES && json != NULL &&
        strcmp(basename(file->path), "serverless.json") == 0)
        file->kind = PL_SEED_TEMPLATE;
    if (file->kind == PL_SEED_REQUESTS || file->kind == PL_SEED_MODEL)
        pl_seed_tables_plan(json, file->path, file->plan);
    if (file->kind == PL_SEED_MODEL || file->kind == PL_SEED_BATCH)
        file->json = json;
    else
        cJSON_Delete(json);
    return file->kind == PL_SEED_TEMPLATE || may_be_yaml ? plan_template(r, file) : 0;
}

static int plan_file(struct reader *r, struct file *file)
{
    struct pl_buf text = { 0 };
    int rc;

    file->plan = pl_json_add_array(r->plans, NULL);
    if (file->cdk_stack != NULL || is_yaml(file->path))
        return plan_template(r, file);
    if ((!pl_path_has_extension(file->path, ".json") && !pl_path_has_extension(file->path, ".template")) ||
        pl_folder_has(file->path, "."))
        return 0;
    rc = pl_document_read_text(file->path, &text, r->why);
    if (rc == 0)
        rc = plan_json(r, file, text.data);
    pl_buf_deinit(&text);
    return rc == PL_ELIMIT ? 0 : rc;
}

static bool has_only_json_templates(const struct reader *r)
{
    for (const struct file *file = r->files; file != NULL; file = file->next)
        if (file->kind == PL_SEED_TEMPLATE && !file->document.is_json)
            return false;
    return true;
}

/*
 * Such a file does not count by itself as well. Version 0.1 read each template in JSON by itself, so in a seed without YAML
 * one that works in that way still counts. PL_ELIMIT may mean that two files include each other.
 */
static bool is_part_of_another(const struct reader *r, const struct file *file)
{
    const struct pl_included_file *included = pl_template_evaluator_find_file(&r->evaluator, file->path);

    return included != NULL && included->has_given_resources && file->rc != PL_ELIMIT &&
           (file->rc != 0 || !has_only_json_templates(r));
}

static int create_tables(struct reader *r, struct pl_local_session *session)
{
    int rc = 0;

    for (struct file *file = r->files; file != NULL && rc == 0; file = file->next)
        rc = plan_file(r, file);
    for (struct file *file = r->files; file != NULL && rc == 0; file = file->next) {
        if (is_part_of_another(r, file)) {
            cJSON_Delete(cJSON_DetachItemViaPointer(r->plans, file->plan));
            file->plan = NULL;
            file->rc = 0;
        } else if (file->kind == PL_SEED_TEMPLATE && file->rc != 0) {
            rc = pl_reason_set(r->why, PL_ECONFIG, "%s", file->why.text);
        }
    }
    for (const struct pl_template_variable *each = r->evaluator.variables; each != NULL && rc == 0;
         each = each->next)
        if (!each->is_used)
            pl_log(&r->seed->logger, PL_LOG_WARN, "a seed variable is unused", "no table depends on %s",
                   each->name);
    return rc != 0 ? rc : pl_seed_plans_run(r->plans, r->seed, session, r->why);
}

/* ---- items ------------------------------------------------------------------------------------------ */

static int read_each_table(struct reader *r, const struct file *file, const struct pl_tables *tables)
{
    int rc = 0;

    for (const cJSON *table = pl_seed_tables_with_items(file->json)->child; table != NULL && rc == 0;
         table = table->next) {
        const char *name =
            file->kind == PL_SEED_BATCH ? table->string : pl_json_get_text(table, "TableName", "");
        const struct pl_table *found = pl_tables_find(tables, pl_str(name));

        rc = found == NULL ? pl_reason_set(r->why, PL_ECONFIG, "%s: there is no table %s", file->path, name)
                           : pl_seed_items_add(r->seed, file->path, found, name, r->why);
    }
    return rc;
}

/* Names of tables may have dots, so the longest match counts: Users.2.csv is for Users.2 if that exists, else for Users. */
static const struct pl_table *table_of(const char *path, const struct pl_tables *tables)
{
    const char *name = basename(path);

    for (const char *end = name + strlen(name); end != NULL; end = memrchr(name, '.', (size_t)(end - name))) {
        const struct pl_table *table = pl_tables_find(tables, pl_bytes(name, (size_t)(end - name)));

        if (table != NULL)
            return table;
    }
    return NULL;
}

static bool has_included_file(const struct reader *r, const char *path)
{
    char real[PATH_MAX];
    size_t len;

    if (realpath(path, real) == NULL)
        return false;
    len = strlen(real);
    for (const struct pl_included_file *file = r->evaluator.included; file != NULL; file = file->next)
        if (strncmp(file->real_path, real, len) == 0 &&
            (file->real_path[len] == '\0' || file->real_path[len] == '/'))
            return true;
    return false;
}

/* A subfolder with files that a template includes is not read for items. */
static int warn_of_items_in(const struct reader *r, const char *folder, const struct pl_tables *tables)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names names = { 0 };
    char path[PATH_MAX];
    int rc = pl_disk_list(&disk, folder, &names, r->why);

    for (size_t i = 0; i < names.count && rc == 0; i++) {
        rc = pl_path_format(path, r->why, "%s/%s", folder, names.names[i]);
        if (rc == 0 && table_of(path, tables) != NULL && !has_included_file(r, path))
            pl_log(&r->seed->logger, PL_LOG_WARN, PL_SEED_WARNING,
                   "%s: skipped, because it is in a subfolder", path);
    }
    pl_names_deinit(&names);
    return rc;
}

static int read_file_items(struct reader *r, const struct file *file, const struct pl_tables *tables)
{
    const struct pl_table *table = table_of(file->path, tables);
    struct pl_reason said = { "" };
    int rc;

    if (file->kind == PL_SEED_REQUESTS || file->kind == PL_SEED_TEMPLATE)
        return 0;
    if (file->kind == PL_SEED_MODEL || (file->kind == PL_SEED_BATCH && table == NULL))
        return read_each_table(r, file, tables);
    if (has_included_file(r, file->path))
        return pl_folder_has(file->path, ".") ? warn_of_items_in(r, file->path, tables) : 0;
    if (table != NULL)
        rc = pl_seed_items_add(r->seed, file->path, table, NULL, &said);
    else
        rc = pl_reason_set(
            &said, PL_ECONFIG,
            "%s defines no table in JSON, and is not named after one, such as TABLE.csv or TABLE.jsonl",
            file->path);
    if (rc == 0)
        return 0;
    return pl_reason_set(r->why, rc, "%s%s", pl_reason_text(&said, rc),
                         is_yaml(file->path) ? ". In YAML, a seed reads templates and tables, but no items"
                                             : "");
}

static int put_items(struct reader *r, struct pl_local_session *session)
{
    struct pl_tables *tables = pl_node_tables(pl_attachment_node(session->attachment));
    int rc = 0;

    /* A definition with a syntax error comes first, because it is why other files have no table. */
    for (const struct file *file = r->files; file != NULL && rc == 0; file = file->next)
        if (file->rc != 0 && table_of(file->path, tables) == NULL)
            rc = pl_reason_set(r->why, PL_ECONFIG, "%s", file->why.text);
    for (const struct file *file = r->files; file != NULL && rc == 0; file = file->next)
        rc = read_file_items(r, file, tables);
    pl_tables_unref(tables);
    return rc != 0 ? rc : pl_seed_try(r->seed, session, r->why);
}

int pl_seed_files_read(struct pl_local_seed *seed, const char *path, struct pl_local_session *session,
                       struct pl_reason *why)
{
    struct reader r = { .seed = seed,
                        .evaluator = { .region = seed->context.region, .account = seed->context.account },
                        .end = &r.files,
                        .plans = cJSON_CreateArray(),
                        .why = why };
    int rc = pl_template_evaluator_set_variables(&r.evaluator, seed->variables, why);

    if (rc == 0)
        rc = find_files(&r, path);
    if (rc == 0)
        rc = create_tables(&r, session);
    if (rc == 0)
        rc = put_items(&r, session);
    for (struct file *file = r.files; file != NULL; file = file->next)
        cJSON_Delete(file->json);
    cJSON_Delete(r.plans);
    pl_arena_deinit(&r.evaluator.arena);
    return rc == 0 || rc == PL_ENOMEM || rc == PL_EFULL ? rc : PL_ECONFIG;
}
