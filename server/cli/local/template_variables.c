/* SPDX-License-Identifier: MIT */
#include "cli/format/file.h"
#include "cli/local/template.h"

#include <ctype.h>
#include <stdlib.h>

/*
 * The variables of the Serverless Framework. A variable lists alternatives, of which the first with a value counts. Each may
 * contain other variables:
 *
 *     ${opt:table, file(./${sls:stage}.yml):tables.orders, 'orders'}
 */

/* NULL if `text` does not begin with `prefix`. */
static const char *after(const char *text, const char *prefix)
{
    return pl_bytes_has_prefix(pl_str(text), pl_str(prefix)) ? text + strlen(prefix) : NULL;
}

/* The first of `stops` outside quotes and brackets, or else the end of the text. */
static const char *find_outside(const char *text, const char *stops)
{
    for (int depth = 0; *text != '\0' && (depth > 0 || strchr(stops, *text) == NULL); text++) {
        const char *closing = *text == '\'' || *text == '"' ? strchr(text + 1, *text) : NULL;

        if (closing != NULL)
            text = closing;
        depth += (*text == '{' || *text == '(') - (*text == '}' || *text == ')');
    }
    return text;
}

/* ${Stage} and ${AWS::Region} are left for Fn::Sub. */
static const char *find_variable(const char *text)
{
    for (; (text = strstr(text, "${")) != NULL; text += 2) {
        const char *end = text + 2 + strcspn(text + 2, ":(}$");

        if (text[2] != '!' && (*end == '(' || (*end == ':' && end[1] != ':') || text[2] == '$'))
            return text;
    }
    return NULL;
}

static const char *trimmed(const struct pl_template *t, const char *begin, const char *end)
{
    while (begin < end && isspace((unsigned char)*begin))
        begin++;
    while (end > begin && isspace((unsigned char)end[-1]))
        end--;
    return pl_template_format(t, "%.*s", (int)(end - begin), begin);
}

/* ---- sources: each returns NULL if it has no value --------------------------------------------------- */

/* `path` is such as custom.tables.0.name. */
static const struct pl_element *descend(const struct pl_template *t, const struct pl_element *value,
                                        const char *path)
{
    while (*path != '\0' && value != NULL) {
        const char *end = strchrnul(path, '.');

        if (value->kind == PL_ELEMENT_LIST && isdigit((unsigned char)*path)) {
            value = value->first;
            for (unsigned long left = strtoul(path, NULL, 10); left > 0 && value != NULL;
                 left--, t->evaluator->steps++)
                value = value->next;
            value = pl_template_evaluate(t, value);
        } else {
            value = pl_template_get(t, value, trimmed(t, path, end));
        }
        path = end + (*end == '.');
    }
    return value;
}

static const struct pl_element *from_self(const struct pl_template *t, const char *path)
{
    const struct pl_element *service;

    if (strcmp(path, "service") != 0 && strcmp(path, "service.name") != 0)
        return descend(t, t->root, path);
    service = pl_template_get(t, t->root, "service"); /* which older versions write as a map */
    return pl_element_is(service, PL_ELEMENT_MAP) ? pl_template_get(t, service, "name") : service;
}

static const struct pl_element *from_file(const struct pl_template *t, const struct pl_element *at,
                                          const char *rest)
{
    const char *close = find_outside(rest, ")"), *path = trimmed(t, rest, close);

    if ((path[0] == '\'' || path[0] == '"') && path[1] != '\0')
        path = trimmed(t, path + 1, path + strlen(path) - 1);
    if (!pl_path_has_extension(path, ".yml") && !pl_path_has_extension(path, ".yaml") &&
        !pl_path_has_extension(path, ".json"))
        return pl_template_fail(t, PL_ENOTFOUND, at,
                                "a seed reads only YAML and JSON, and not %s: add --seed-var 'file(%s=VALUE'",
                                path, rest);
    return descend(
        t, pl_template_evaluate(t, pl_template_include(t, after(path, "./") != NULL ? path + 2 : path)),
        close + strspn(close, "):"));
}

/* Version 4 has stages.STAGE.params, and version 3 params.STAGE. */
static const struct pl_element *from_parameters(const struct pl_template *t, const struct pl_element *at,
                                                const char *name)
{
    const char *stages[] = { pl_template_text(t, pl_template_expand(t, at, "${sls:stage}")), "default" };
    const struct pl_element *value = NULL;

    for (size_t i = 0; i < 2 && value == NULL; i++) {
        value = from_self(t, pl_template_format(t, "stages.%s.params.%s", stages[i], name));
        if (value == NULL)
            value = from_self(t, pl_template_format(t, "params.%s.%s", stages[i], name));
    }
    return value;
}

/* The name for --seed-var, in which opt:, env: and param: are optional. */
static const char *short_name(const char *source)
{
    return after(source, "opt:") != NULL || after(source, "env:") != NULL || after(source, "param:") != NULL
               ? strchr(source, ':') + 1
               : source;
}

static const struct pl_element *from_source(const struct pl_template *t, const struct pl_element *at,
                                            const char *source)
{
    const char *given = pl_template_given(t, source), *rest;
    struct pl_bytes account = t->evaluator->account;

    if (given != NULL || (given = pl_template_given(t, short_name(source))) != NULL)
        return pl_template_new_text(t, at, given);
    if ((rest = after(source, "self:")) != NULL)
        return from_self(t, rest);
    if ((rest = after(source, "file(")) != NULL)
        return from_file(t, at, rest);
    if ((rest = after(source, "env:")) != NULL)
        return pl_template_new_text(t, at, getenv(rest));
    if ((rest = after(source, "param:")) != NULL)
        return from_parameters(t, at, rest);
    if ((rest = after(source, "strToBool(")) != NULL)
        return pl_template_new_text(t, at, strpbrk(rest, "tT1") != NULL ? "true" : "false");
    if (strcmp(source, "sls:stage") == 0)
        return pl_template_expand(t, at, "${opt:stage, self:provider.stage}");
    if (strcmp(source, "aws:region") == 0)
        return pl_template_expand(t, at, "${opt:region, self:provider.region}");
    if (strcmp(source, "aws:accountId") == 0)
        return pl_template_new_text(t, at, pl_template_format(t, "%.*s", (int)account.len, account.data));
    return NULL;
}

/* ---- variables -------------------------------------------------------------------------------------- */

/* No alternative has a value, and `source` is the last one. */
static const struct pl_element *default_of(const struct pl_template *t, const struct pl_element *at,
                                           const char *source)
{
    struct pl_bytes region = t->evaluator->region;

    if (strcmp(source, "self:provider.stage") == 0)
        return pl_template_expand(t, at, "${opt:stage, 'dev'}");
    if (strcmp(source, "self:provider.region") == 0)
        return pl_template_expand(
            t, at, pl_template_format(t, "${opt:region, '%.*s'}", (int)region.len, region.data));
    return pl_template_fail(t, PL_ENOTFOUND, at, "${%s} has no value: add --seed-var '%s=VALUE'", source,
                            short_name(source));
}

/* `list` is what the braces contain. */
static const struct pl_element *first_value(const struct pl_template *t, const struct pl_element *at,
                                            const char *list, bool is_needed)
{
    const struct pl_element *value = NULL;

    if (!pl_template_enter(t, at))
        return NULL;
    for (bool is_last = false; value == NULL && !is_last && t->evaluator->rc == 0;) {
        const char *end = find_outside(list, ","), *text = trimmed(t, list, end);
        size_t len = strlen(text);

        is_last = *end == '\0';
        list = end + 1;
        if (len >= 2 && (text[0] == '\'' || text[0] == '"')) {
            value = pl_template_expand(t, at, pl_template_format(t, "%.*s", (int)len - 2, text + 1));
        } else if (after(text, "${") != NULL && find_outside(text + 2, "}") == text + len - 1) {
            value = first_value(t, at, trimmed(t, text + 2, text + len - 1), is_needed && is_last);
        } else if (strcmp(text, "null") != 0) {
            text = pl_template_text(t, pl_template_expand(t, at, text));
            value =
                strpbrk(text, ":(") == NULL ? pl_template_new_text(t, at, text) : from_source(t, at, text);
            if (value == NULL && is_needed && is_last)
                value = default_of(t, at, text);
        }
    }
    pl_template_leave(t);
    return value;
}

const struct pl_element *pl_template_expand(const struct pl_template *t, const struct pl_element *at,
                                            const char *text)
{
    const char *done = "", *rest = text, *open;

    while (t->evaluator->rc == 0 && (open = find_variable(rest)) != NULL) {
        const char *close = find_outside(open + 2, "}");
        const struct pl_element *value;

        if (*close == '\0')
            return pl_template_fail(t, PL_ECONFIG, at, "a variable has no closing brace: %s", open);
        value = first_value(t, at, trimmed(t, open + 2, close), true);
        if (open == text && close[1] == '\0')
            return value;
        done = pl_template_format(t, "%s%.*s%s", done, (int)(open - rest), rest, pl_template_text(t, value));
        rest = close + 1;
    }
    return pl_template_new_text(t, at, pl_template_format(t, "%s%s", done, rest));
}
