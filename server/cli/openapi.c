/* SPDX-License-Identifier: MIT */
#include "cli/openapi.h"

#include "cli/scripts_command.h"
#include "model/signature.h"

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
        if (pl_routine_is_route(&all[i]))
            continue;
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

int pl_openapi_main(int count, char **args)
{
    struct pl_reason why = { 0 };
    int rc = pl_scripts_command_run(count, args, print_document, &why);

    if (rc == PL_SCRIPTS_COMMAND_USAGE) {
        fputs("perilune openapi: expected --scripts DIR [--script-settings FILE]\n", stderr);
        return EXIT_USAGE;
    }
    if (rc == 0)
        return 0;
    fprintf(stderr, "perilune openapi: %s\n", pl_reason_text(&why, rc));
    return rc == PL_ECONFIG ? EXIT_CONFIG : EXIT_FAILED;
}
