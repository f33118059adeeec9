/* SPDX-License-Identifier: MIT */
#include "cli/openapi.h"

#include "cli/client/flag.h"
#include "engine/script/modules/pack.h"
#include "engine/script/script.h"
#include "engine/script/settings.h"
#include "model/signature.h"
#include "node/replica/driver.h"
#include "node/script_folder.h"

#include <stdlib.h>

enum { EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_CONFIG = 78 };

/* ---- the document ----------------------------------------------------------------------------------- */

#define JSON(...) #__VA_ARGS__

/* clang-format off */
static const char components[] = JSON({
    "parameters": {
        "Token": { "name": "Idempotency-Key", "in": "header", "schema": { "type": "string" },
                   "description": "A call that is repeated with the same key takes effect once." },
        "Seen": { "name": "Perilune-Seen", "in": "header", "schema": { "type": "string" },
                  "description": "The version that the client already has." },
        "Prefer": { "name": "Prefer", "in": "header", "schema": { "type": "string" },
                    "description": "With wait=25, the server waits up to 25 seconds for a change." }
    },
    "schemas": {
        "Refusal": { "type": "object",
                     "properties": { "code": { "type": "string" }, "message": { "type": "string" }, "data": {} } },
        "Error": { "type": "object", "required": ["code", "message"],
                   "properties": { "code": { "type": "string" }, "message": { "type": "string" },
                                   "refusal": { "$ref": "#/components/schemas/Refusal" },
                                   "duplicate": { "type": "object", "additionalProperties": {} } } }
    },
    "responses": {
        "Error": { "description": "The call was refused, or has failed.",
                   "content": { "application/json": { "schema": { "$ref": "#/components/schemas/Error" } } } }
    },
    "securitySchemes": {
        "AccessKey": { "type": "http", "scheme": "basic",
                       "description": "Only over TLS. AWS Signature Version 4 is accepted too." }
    }
});

static const char security[] = JSON([{}, { "AccessKey": [] }]);

static const char read_schema[] = JSON({
    "type": "object", "required": ["version"],
    "properties": { "version": { "type": "string" }, "refusal": { "$ref": "#/components/schemas/Refusal" } }
});
/* clang-format on */

static void add_reference(cJSON *to, const char *name, const char *target)
{
    pl_json_add_text(pl_json_add_object(to, name), "$ref", target);
}

static cJSON *add_content(cJSON *to)
{
    return pl_json_add_object(pl_json_add_object(to, "content"), "application/json");
}

static void add_responses(cJSON *responses, const struct pl_value_type *result, bool is_read)
{
    cJSON *success = pl_json_add_object(responses, "200"), *content = add_content(success);

    pl_json_add_text(success, "description",
                     is_read ? "The result or refusal, or only the version if nothing has changed."
                             : "The result.");
    if (is_read)
        pl_value_type_add_schema(
            result, pl_json_get(pl_json_add(content, "schema", cJSON_Parse(read_schema)), "properties"),
            "result");
    else
        pl_value_type_add_schema(result, content, "schema");
    add_reference(responses, "default", "#/components/responses/Error");
}

static void add_path(cJSON *paths, const struct pl_routine *procedure, bool is_read)
{
    static const struct pl_signature undeclared = { .args.declared.type = PL_TYPE_M };
    const struct pl_signature *signature = procedure->signature != NULL ? procedure->signature : &undeclared;
    const char *route = is_read ? "read" : "call";
    char text[sizeof "/call/" + PL_ROUTINE_NAME_MAX];
    cJSON *post, *parameters, *body;

    snprintf(text, sizeof text, "/%s/%s", route, procedure->name);
    post = pl_json_add_object(pl_json_add_object(paths, text), "post");
    snprintf(text, sizeof text, "%s_%s", route, procedure->name);
    pl_json_add_text(post, "operationId", text);
    parameters = pl_json_add_array(post, "parameters");
    add_reference(parameters, NULL,
                  is_read ? "#/components/parameters/Seen" : "#/components/parameters/Token");
    add_reference(parameters, NULL, "#/components/parameters/Prefer");
    body = pl_json_add_object(post, "requestBody");
    pl_json_add_bool(body, "required", true);
    pl_value_type_add_schema(&signature->args, add_content(body), "schema");
    add_responses(pl_json_add_object(post, "responses"), signature->result, is_read);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct pl_routine *)a)->name, ((const struct pl_routine *)b)->name);
}

/* They are sorted, so that the same modules always give the same document. */
static void add_paths(cJSON *paths, const struct pl_script *script)
{
    struct pl_routine *all;
    uint32_t count = 0;

    while (script != NULL && pl_script_routine(script, PL_ROUTINE_PROCEDURE, count) != NULL)
        count++;
    all = calloc(count + 1, sizeof *all);
    if (all == NULL) {
        pl_json_fail(paths);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        all[i] = *pl_script_routine(script, PL_ROUTINE_PROCEDURE, i);
    qsort(all, count, sizeof *all, compare_names);
    for (uint32_t i = 0; i < count; i++) {
        add_path(paths, &all[i], false);
        add_path(paths, &all[i], true);
    }
    free(all);
}

static int print_document(const struct pl_script *script, struct pl_reason *why)
{
    cJSON *document = cJSON_CreateObject(), *info;
    char *text;
    int rc = 0;

    pl_json_add_text(document, "openapi", "3.1.0");
    info = pl_json_add_object(document, "info");
    pl_json_add_text(info, "title", "Perilune procedures");
    pl_json_add_text(info, "version", "1");
    pl_json_add(document, "security", cJSON_Parse(security));
    add_paths(pl_json_add_object(document, "paths"), script);
    pl_json_add(document, "components", cJSON_Parse(components));
    text = pl_json_status(document) == 0 ? cJSON_Print(document) : NULL;
    if (text == NULL)
        rc = PL_ENOMEM;
    else if (puts(text) == EOF || fflush(stdout) != 0)
        rc = pl_reason_set(why, PL_EIO, "cannot write the document");
    cJSON_free(text);
    cJSON_Delete(document);
    return rc;
}

/* ---- the command ------------------------------------------------------------------------------------ */

enum { SCRIPTS, SETTINGS, FLAG_COUNT };

static const struct pl_flag flags[] = {
    [SCRIPTS] = { "--scripts", "DIR", "the folder of the Lua modules", 0 },
    [SETTINGS] = { "--script-settings", "FILE", "the settings that they read while loading", 0 },
    { 0 },
};

struct command {
    const char *paths[FLAG_COUNT]; /* NULL: the flag is absent */
    int rc;
    struct pl_reason why;
};

void pl_openapi_print_flags(FILE *out)
{
    pl_flag_print(flags, 0, 36, out);
}

static void *load_and_print(void *state)
{
    struct command *command = state;
    struct pl_script_limits limits = { .counts_cpu_time = true };
    struct pl_script *script = NULL;
    struct pl_buf packed = { 0 };
    int rc = pl_script_settings_new(&limits.settings);

    if (rc == 0)
        rc = pl_script_settings_read(limits.settings, command->paths[SETTINGS], &command->why);
    if (rc == 0)
        rc = pl_script_folder_pack(command->paths[SCRIPTS], &packed, &command->why);
    if (rc == 0)
        rc = pl_pack_load(pl_buf_view(&packed), &limits, pl_clock_system(), NULL, &script, &command->why);
    if (rc == PL_ECONFIG)
        pl_script_folder_explain(command->paths[SCRIPTS], &command->why);
    command->rc = rc != 0 ? rc : print_document(script, &command->why);
    pl_script_free(script);
    pl_script_settings_free(limits.settings);
    pl_buf_deinit(&packed);
    return NULL;
}

int pl_openapi_main(int count, char **args)
{
    struct pl_flag_reader reader = { .flags = flags, .count = count, .args = args };
    struct command command = { .rc = PL_ENOMEM };
    pthread_t thread;
    int i = 0;

    for (; i < count && pl_flag_read(&reader, &i, NULL) == 0; i++)
        command.paths[reader.row] = reader.value;
    if (i < count || command.paths[SCRIPTS] == NULL) {
        fputs("perilune openapi: expected --scripts DIR [--script-settings FILE]\n", stderr);
        return EXIT_USAGE;
    }
    /* The main thread's stack may be too small for Lua. */
    if (pl_driver_thread(&thread, "openapi", load_and_print, &command) == 0)
        pthread_join(thread, NULL);
    if (command.rc == 0)
        return 0;
    fprintf(stderr, "perilune openapi: %s\n", pl_reason_text(&command.why, command.rc));
    return command.rc == PL_ECONFIG ? EXIT_CONFIG : EXIT_FAILED;
}
