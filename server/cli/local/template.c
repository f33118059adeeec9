/* SPDX-License-Identifier: MIT */
#include "cli/local/template.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* A step is about one byte of memory or one comparison. */
enum { DEPTH_MAX = 100, ELEMENT_STEPS = 64, STEPS_MAX = 64 << 20, TEXT_BYTES_MAX = 4096 };

/* ---- --seed-var ------------------------------------------------------------------------------------- */

static bool begins_variable(const char *text)
{
    size_t name_len = strcspn(text, ",=");

    return name_len > 0 && text[name_len] == '=';
}

/* A value may be a list itself, so it ends only at a comma that NAME= follows. */
int pl_template_evaluator_set_variables(struct pl_template_evaluator *evaluator, const char *list,
                                        struct pl_reason *why)
{
    if (list != NULL && !begins_variable(list))
        return pl_reason_set(why, PL_ECONFIG, "--seed-var expects NAME=VALUE");
    while (list != NULL) {
        struct pl_template_variable *variable = pl_arena_zalloc(&evaluator->arena, 1, sizeof *variable);
        const char *end = strchrnul(list, ',');
        char *text;

        while (*end != '\0' && !begins_variable(end + 1))
            end = strchrnul(end + 1, ',');
        text = pl_document_copy_text(&evaluator->arena, pl_bytes(list, (size_t)(end - list)));
        if (variable == NULL || text == NULL)
            return PL_ENOMEM;
        variable->name = strsep(&text, "=");
        variable->value = text;
        variable->next = evaluator->variables;
        evaluator->variables = variable;
        list = *end == '\0' ? NULL : end + 1;
    }
    return 0;
}

const char *pl_template_given(const struct pl_template *t, const char *name)
{
    const char *value = NULL;

    for (struct pl_template_variable *each = t->evaluator->variables; each != NULL; each = each->next) {
        if (strcmp(each->name, name) != 0)
            continue;
        each->is_used = true;
        if (value == NULL)
            value = each->value;
    }
    return value;
}

/* ---- failures and limits ---------------------------------------------------------------------------- */

static void *allocate(const struct pl_template *t, size_t len)
{
    void *memory = pl_arena_zalloc(&t->evaluator->arena, 1, len);

    t->evaluator->steps += len;
    if (memory == NULL)
        t->evaluator->rc = PL_ENOMEM;
    return memory;
}

static const char *keep(const struct pl_template *t, const char *text)
{
    char *copy = allocate(t, strlen(text) + 1);

    return copy == NULL ? "" : strcpy(copy, text);
}

const char *pl_template_place(const struct pl_template *t, const struct pl_element *at)
{
    const char *resource = t->evaluator->resource;
    struct pl_reason line, place;

    pl_reason_set(&line, 0, "%s:%" PRIu32, at->document->path, at->line);
    if (resource == NULL)
        return keep(t, line.text);
    pl_reason_set(&place, 0, "%s: %.255s", line.text, resource);
    return keep(t, place.text);
}

const struct pl_element *pl_template_fail(const struct pl_template *t, int rc, const struct pl_element *at,
                                          const char *format, ...)
{
    struct pl_reason problem;
    va_list args;

    if (t->evaluator->rc != 0)
        return NULL;
    va_start(args, format);
    t->evaluator->rc = pl_reason_vset(&problem, rc, format, args);
    va_end(args);
    pl_reason_set(&t->evaluator->why, rc, "%s: %s", pl_template_place(t, at), problem.text);
    return NULL;
}

static bool spend(const struct pl_template *t, const struct pl_element *at, size_t steps)
{
    t->evaluator->steps += steps;
    if (t->evaluator->steps > STEPS_MAX)
        pl_template_fail(t, PL_ELIMIT, at, "the aliases or references expand to too many values");
    return t->evaluator->rc == 0;
}

bool pl_template_enter(const struct pl_template *t, const struct pl_element *at)
{
    if (t->evaluator->depth == DEPTH_MAX)
        pl_template_fail(t, PL_ELIMIT, at,
                         "this value refers to itself, or is nested more than %d levels deep", DEPTH_MAX);
    if (!spend(t, at, ELEMENT_STEPS + strlen(at->text)))
        return false;
    t->evaluator->depth++;
    return true;
}

void pl_template_leave(const struct pl_template *t)
{
    t->evaluator->depth--;
}

/* ---- values ----------------------------------------------------------------------------------------- */

const char *pl_template_format(const struct pl_template *t, const char *format, ...)
{
    char text[TEXT_BYTES_MAX + 1];
    va_list args;
    int len;

    va_start(args, format);
    len = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (len < 0 || len > TEXT_BYTES_MAX)
        pl_template_fail(t, PL_ELIMIT, t->root, "a text expands to more than %d bytes", TEXT_BYTES_MAX);
    return spend(t, t->root, ELEMENT_STEPS) ? keep(t, text) : "";
}

struct pl_element *pl_template_new_text(const struct pl_template *t, const struct pl_element *at,
                                        const char *text)
{
    struct pl_element *element = text == NULL || t->evaluator->rc != 0 ? NULL : allocate(t, sizeof *element);

    if (element != NULL)
        *element = (struct pl_element){
            .kind = PL_ELEMENT_TEXT, .line = at->line, .name = "", .text = text, .document = at->document
        };
    return element;
}

/* Any YAML may be a part of a serverless.yml. In CloudFormation's own JSON, ${a:b} is only text. */
const struct pl_element *pl_template_evaluate(const struct pl_template *t, const struct pl_element *element)
{
    if (element == NULL || !pl_template_enter(t, element))
        return NULL;
    if (element->kind == PL_ELEMENT_MAP)
        element = pl_template_call(t, element);
    else if (strstr(element->text, "${") != NULL && (t->is_serverless || !element->document->is_json))
        element = pl_template_expand(t, element, element->text);
    pl_template_leave(t);
    return t->evaluator->rc != 0 || pl_element_is(element, PL_ELEMENT_NULL) ? NULL : element;
}

const struct pl_element *pl_template_get(const struct pl_template *t, const struct pl_element *map,
                                         const char *name)
{
    const struct pl_element *found = pl_element_member(map, name);

    for (const struct pl_element *other = pl_element_first(map); other != NULL && spend(t, map, 1);
         other = other->next)
        if (found != NULL && other != found && !other->document->is_json && strcmp(other->name, name) == 0)
            return pl_template_fail(t, PL_ECONFIG, other, "%s appears twice", name);
    return pl_template_evaluate(t, found);
}

const char *pl_template_text(const struct pl_template *t, const struct pl_element *value)
{
    if (value != NULL && value->kind != PL_ELEMENT_TEXT)
        pl_template_fail(t, PL_ECONFIG, value, "expected a text, found a %s",
                         value->kind == PL_ELEMENT_MAP ? "map" : "list");
    return value == NULL ? "" : value->text;
}

/* ---- other files ------------------------------------------------------------------------------------ */

struct pl_included_file *pl_template_evaluator_find_file(const struct pl_template_evaluator *evaluator,
                                                         const char *path)
{
    char real[PATH_MAX];
    struct pl_included_file *file = evaluator->included;

    if (file == NULL || realpath(path, real) == NULL)
        return NULL;
    while (file != NULL && strcmp(file->real_path, real) != 0)
        file = file->next;
    return file;
}

const struct pl_element *pl_template_include(const struct pl_template *t, const char *path)
{
    struct pl_template_evaluator *evaluator = t->evaluator;
    const char *own = t->root->document->path;
    struct pl_included_file *file;
    struct stat status;
    char real[PATH_MAX];

    if (path[0] != '/')
        path = pl_template_format(t, "%.*s%s", (int)(basename(own) - own), own, path);
    if (evaluator->rc != 0 || realpath(path, real) == NULL || stat(real, &status) != 0 ||
        !S_ISREG(status.st_mode))
        return NULL;
    file = pl_template_evaluator_find_file(evaluator, real);
    if (file != NULL)
        return file->document.root;
    file = allocate(t, sizeof *file);
    if (file == NULL)
        return NULL;
    evaluator->rc = pl_document_read(path, &evaluator->arena, &file->document, &evaluator->why);
    if (evaluator->rc != 0)
        return NULL;
    file->real_path = keep(t, real);
    file->next = evaluator->included;
    evaluator->included = file;
    return file->document.root;
}
