/* SPDX-License-Identifier: MIT */
#include "cli/local/template.h"

#include <stdlib.h>

/* CloudFormation's intrinsic functions. Each gets its argument evaluated, but not the argument's children. */

static const char *text_of(const struct pl_template *t, const struct pl_element *element)
{
    return pl_template_text(t, pl_template_evaluate(t, element));
}

/* Version 0.1 could read such a template, so its results and the beginnings of its messages must stay. */
static bool is_plain_json(const struct pl_template *t)
{
    return t->root->document->is_json && !t->is_serverless && t->stack_name == NULL && t->parent == NULL;
}

static const struct pl_element *cannot_evaluate(const struct pl_template *t, int rc,
                                                const struct pl_element *at, const char *what,
                                                const char *reason)
{
    static const char supported[] =
        "only Ref, Fn::Join and Fn::Sub with a string are supported, "
        "along with the other functions in docs/reference/seeds.md. In this case, ";

    return pl_template_fail(t, rc, at, "cannot evaluate %s: %s%s", what, is_plain_json(t) ? supported : "",
                            reason);
}

/* An entry of Parameters, Mappings, Conditions or Resources. */
static const struct pl_element *declared(const struct pl_template *t, const char *section, const char *name)
{
    const struct pl_element *found = NULL;

    for (const struct pl_element *part = t->parts; part != NULL && found == NULL; part = part->next)
        found = pl_template_get(t, pl_template_get(t, part, section), name);
    return found;
}

static const struct pl_element *split_text(const struct pl_template *t, const struct pl_element *at,
                                           const char *text, const char *delimiter, bool trims)
{
    struct pl_element *list = pl_template_new_text(t, at, "");

    if (list == NULL)
        return NULL;
    list->kind = PL_ELEMENT_LIST;
    for (const struct pl_element **link = &list->first; text != NULL;) {
        const char *end = delimiter[0] == '\0' ? NULL : strstr(text, delimiter);
        struct pl_bytes piece = end == NULL ? pl_str(text) : pl_bytes(text, (size_t)(end - text));
        struct pl_element *element;

        if (trims)
            piece = pl_bytes_trim(piece);
        element = pl_template_new_text(t, at, pl_template_format(t, "%.*s", (int)piece.len, piece.data));
        if (element == NULL)
            return NULL;
        *link = element;
        link = &element->next;
        text = end == NULL ? NULL : end + strlen(delimiter);
    }
    return list;
}

static const char *join(const struct pl_template *t, const struct pl_element *list, const char *delimiter)
{
    const char *text = NULL;

    for (const struct pl_element *part = list->first; part != NULL; part = part->next) {
        const struct pl_element *value = pl_template_evaluate(t, part);

        if (value != NULL && value->kind != PL_ELEMENT_TEXT)
            cannot_evaluate(t, PL_ECONFIG, part, "a part of Fn::Join", "it is not a text");
        else if (value != NULL)
            text = text == NULL
                       ? pl_template_text(t, value)
                       : pl_template_format(t, "%s%s%s", text, delimiter, pl_template_text(t, value));
    }
    return text == NULL ? "" : text;
}

/* ---- references ------------------------------------------------------------------------------------- */

const char *pl_template_resolve(const struct pl_template *t, const struct pl_element *value)
{
    static const char opening[] = "{{resolve:";
    const char *text = pl_template_text(t, value), *rest = text, *done = "", *open, *close;

    while (t->evaluator->rc == 0 && (open = strstr(rest, opening)) != NULL &&
           (close = strstr(open, "}}")) != NULL) {
        const char *begin = open + strlen(opening);
        const char *name = pl_template_format(t, "%.*s", (int)(close - begin), begin);
        const char *given = pl_template_given(t, name);

        if (given == NULL && !is_plain_json(t))
            pl_template_fail(t, PL_ENOTFOUND, value,
                             "only AWS knows the value of %s: add --seed-var '%s=VALUE'", name, name);
        if (given == NULL)
            return text;
        done = pl_template_format(t, "%s%.*s%s", done, (int)(open - rest), rest, given);
        rest = close + 2;
    }
    return rest == text ? text : pl_template_format(t, "%s%s", done, rest);
}

const char *pl_template_table_name(const struct pl_template *t, const char *id,
                                   const struct pl_element *properties)
{
    const char *given = pl_template_given(t, id);
    const struct pl_element *name = given != NULL ? NULL : pl_template_get(t, properties, "TableName");

    return given != NULL ? given : name != NULL ? pl_template_resolve(t, name) : id;
}

static const struct pl_element *pseudo_parameter(const struct pl_template *t, const struct pl_element *at,
                                                 const char *name)
{
    if (strcmp(name, "AWS::Region") == 0)
        return pl_template_expand(t, at, "${aws:region}");
    if (strcmp(name, "AWS::AccountId") == 0)
        return pl_template_expand(t, at, "${aws:accountId}");
    if (strcmp(name, "AWS::Partition") == 0)
        return pl_template_new_text(t, at, "aws");
    if (strcmp(name, "AWS::URLSuffix") == 0)
        return pl_template_new_text(t, at, "amazonaws.com");
    if (strcmp(name, "AWS::StackName") != 0)
        return NULL;
    return t->is_serverless
               ? pl_template_expand(t, at, "${self:provider.stackName, '${self:service}-${sls:stage}'}")
               : pl_template_new_text(t, at, t->stack_name);
}

static const char *type_of_parameter(const struct pl_template *t, const char *name)
{
    return pl_template_text(t, pl_template_get(t, declared(t, "Parameters", name), "Type"));
}

/* The Default and the AllowedValues of such a parameter are keys in the Parameter Store, and not values. */
static bool is_in_parameter_store(const struct pl_template *t, const char *name)
{
    return strstr(type_of_parameter(t, name), "SSM::Parameter::Value") != NULL;
}

static bool has_text(const struct pl_template *t, const struct pl_element *list, const char *text)
{
    for (const struct pl_element *element = list->first; element != NULL; element = element->next)
        if (strcmp(text_of(t, element), text) == 0)
            return true;
    return false;
}

/* The value of --seed-var, or NULL. As in CloudFormation, each element of a list must be among the AllowedValues. */
static const struct pl_element *given_parameter(const struct pl_template *t, const struct pl_element *at,
                                                const char *name)
{
    const char *given = pl_template_given(t, name);
    const struct pl_element *allowed =
        given == NULL || is_in_parameter_store(t, name)
            ? NULL
            : pl_template_get(t, declared(t, "Parameters", name), "AllowedValues");
    const struct pl_element *parts = NULL;

    if (pl_element_is(allowed, PL_ELEMENT_LIST)) {
        bool is_list = strstr(type_of_parameter(t, name), "List") != NULL;

        parts = split_text(t, at, given, is_list ? "," : "", is_list);
    }
    for (const struct pl_element *part = pl_element_first(parts); part != NULL; part = part->next)
        if (!has_text(t, allowed, part->text))
            return pl_template_fail(t, PL_ECONFIG, allowed,
                                    "--seed-var gives %s the value \"%s\", but its AllowedValues are %s",
                                    name, part->text, join(t, allowed, ", "));
    return pl_template_new_text(t, at, given);
}

/* What the parent passes counts more than --seed-var, whose value may be meant for the parent's parameter of the same name. */
static const struct pl_element *look_up(const struct pl_template *t, const struct pl_element *at,
                                        const char *name)
{
    const struct pl_element *value =
                                t->parent == NULL ? NULL : pl_template_get(t->parent, t->arguments, name),
                            *properties;

    if (value == NULL)
        value = given_parameter(t, at, name);
    if (value == NULL && !is_plain_json(t) && is_in_parameter_store(t, name))
        return pl_template_fail(t, PL_ENOTFOUND, at,
                                "only AWS knows the value of %s: add --seed-var %s=VALUE", name, name);
    if (value == NULL)
        value = pl_template_get(t, declared(t, "Parameters", name), "Default");
    if (value == NULL)
        value = pseudo_parameter(t, at, name);
    if (value != NULL)
        return value;
    properties = pl_template_get(t, declared(t, "Resources", name), "Properties");
    if (pl_element_member(properties, "KeySchema") != NULL ||
        pl_element_member(properties, "PrimaryKey") != NULL)
        return pl_template_new_text(t, at, pl_template_table_name(t, name, properties));
    return pl_template_fail(t, PL_ENOTFOUND, at,
                            "%s is not a parameter with a Default: add --seed-var %s=VALUE", name, name);
}

static const struct pl_element *call_ref(const struct pl_template *t, const struct pl_element *argument)
{
    const char *name = pl_template_text(t, argument);
    const char *type = type_of_parameter(t, name);
    const struct pl_element *value = strcmp(name, "AWS::NoValue") == 0 ? NULL : look_up(t, argument, name);

    return pl_element_is(value, PL_ELEMENT_TEXT) && strstr(type, "List") != NULL
               ? split_text(t, argument, value->text, ",", true)
               : value;
}

/* A value that exists only after a deployment. */
static const struct pl_element *deployed(const struct pl_template *t, const char *function,
                                         const struct pl_element *argument)
{
    const char *name =
        argument->kind == PL_ELEMENT_LIST ? join(t, argument, ".") : pl_template_text(t, argument);
    const char *given = pl_template_given(t, name);

    if (given == NULL)
        return cannot_evaluate(
            t, PL_ENOTFOUND, argument, function,
            pl_template_format(t, "only AWS knows its value: add --seed-var %s=VALUE", name));
    return pl_template_new_text(t, argument, given);
}

static const struct pl_element *call_get_att(const struct pl_template *t, const struct pl_element *argument)
{
    return deployed(t, "Fn::GetAtt", argument);
}

static const struct pl_element *call_import_value(const struct pl_template *t,
                                                  const struct pl_element *argument)
{
    return deployed(t, "Fn::ImportValue", argument);
}

static const struct pl_element *call_find_in_map(const struct pl_template *t, const struct pl_element *list)
{
    const struct pl_element *third = list->first->next->next, *value;
    const char *map = text_of(t, list->first), *row = text_of(t, list->first->next),
               *column = text_of(t, third);

    value = pl_template_get(t, pl_template_get(t, declared(t, "Mappings", map), row), column);
    if (value != NULL || pl_element_member(third->next, "DefaultValue") != NULL)
        return value != NULL ? value : pl_template_get(t, third->next, "DefaultValue");
    return pl_template_fail(t, PL_ENOTFOUND, list, "Mappings has no %s.%s.%s", map, row, column);
}

/* ---- texts and lists -------------------------------------------------------------------------------- */

static const struct pl_element *call_sub(const struct pl_template *t, const struct pl_element *argument)
{
    const struct pl_element *pattern = argument->kind == PL_ELEMENT_LIST ? argument->first : NULL;
    const struct pl_element *own = pattern == NULL ? NULL : pl_template_evaluate(t, pattern->next);
    const char *rest = pattern == NULL ? pl_template_text(t, argument) : text_of(t, pattern), *done = "",
               *open, *close;

    while (t->evaluator->rc == 0 && (open = strstr(rest, "${")) != NULL &&
           (close = strchr(open, '}')) != NULL) {
        const char *name = pl_template_format(t, "%.*s", (int)(close - open - 2), open + 2), *value;

        if (name[0] == '!')
            value = pl_template_format(t, "${%s}", name + 1);
        else
            value = pl_template_text(t, pl_element_member(own, name) != NULL ? pl_template_get(t, own, name)
                                                                             : look_up(t, argument, name));
        done = pl_template_format(t, "%s%.*s%s", done, (int)(open - rest), rest, value);
        rest = close + 1;
    }
    return pl_template_new_text(t, argument, pl_template_format(t, "%s%s", done, rest));
}

static const struct pl_element *call_join(const struct pl_template *t, const struct pl_element *list)
{
    const struct pl_element *delimiter = pl_template_evaluate(t, list->first);
    const struct pl_element *parts = pl_template_evaluate(t, list->first->next);

    if (!pl_element_is(delimiter, PL_ELEMENT_TEXT) || !pl_element_is(parts, PL_ELEMENT_LIST))
        return cannot_evaluate(t, PL_ECONFIG, list, "Fn::Join", "it needs a text and a list");
    return pl_template_new_text(t, list, join(t, parts, delimiter->text));
}

static const struct pl_element *call_split(const struct pl_template *t, const struct pl_element *list)
{
    return split_text(t, list, text_of(t, list->first->next), text_of(t, list->first), false);
}

static const struct pl_element *call_select(const struct pl_template *t, const struct pl_element *list)
{
    const char *index = text_of(t, list->first);
    const struct pl_element *chosen = pl_element_first(pl_template_evaluate(t, list->first->next));
    char *end;

    for (unsigned long left = strtoul(index, &end, 10); left > 0 && chosen != NULL;
         left--, t->evaluator->steps++)
        chosen = chosen->next;
    if (chosen == NULL || end == index || *end != '\0')
        return pl_template_fail(t, PL_ECONFIG, list, "cannot evaluate Fn::Select: the list has no element %s",
                                index);
    return pl_template_evaluate(t, chosen);
}

/* ---- conditions ------------------------------------------------------------------------------------- */

static bool is_true(const char *text)
{
    return strcasecmp(text, "true") == 0;
}

static const struct pl_element *boolean(const struct pl_template *t, const struct pl_element *at, bool value)
{
    return pl_template_new_text(t, at, value ? "true" : "false");
}

bool pl_template_holds(const struct pl_template *t, const struct pl_element *name)
{
    const char *text = text_of(t, name), *given = pl_template_given(t, text);
    const struct pl_element *value;

    if (given != NULL && declared(t, "Parameters", text) == NULL)
        return is_true(given);
    value = declared(t, "Conditions", text);
    if (value == NULL)
        pl_template_fail(t, PL_ECONFIG, name, "Conditions has no %s", text);
    return is_true(pl_template_text(t, value));
}

static const struct pl_element *call_condition(const struct pl_template *t, const struct pl_element *name)
{
    return boolean(t, name, pl_template_holds(t, name));
}

static const struct pl_element *call_if(const struct pl_template *t, const struct pl_element *list)
{
    const struct pl_element *then = list->first->next;

    return pl_template_evaluate(t, pl_template_holds(t, list->first) ? then : then->next);
}

/* YAML spells its booleans in any case. */
static const struct pl_element *call_equals(const struct pl_template *t, const struct pl_element *list)
{
    const char *a = text_of(t, list->first), *b = text_of(t, list->first->next);

    return boolean(t, list,
                   is_true(a) || strcasecmp(a, "false") == 0 ? strcasecmp(a, b) == 0 : strcmp(a, b) == 0);
}

static bool is_any(const struct pl_template *t, const struct pl_element *list, bool wanted)
{
    for (const struct pl_element *each = list->first; each != NULL; each = each->next)
        if (is_true(text_of(t, each)) == wanted)
            return true;
    return false;
}

static const struct pl_element *call_and(const struct pl_template *t, const struct pl_element *list)
{
    return boolean(t, list, !is_any(t, list, false));
}

static const struct pl_element *call_or(const struct pl_template *t, const struct pl_element *list)
{
    return boolean(t, list, is_any(t, list, true));
}

static const struct pl_element *call_not(const struct pl_template *t, const struct pl_element *list)
{
    return boolean(t, list, !is_any(t, list, true));
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static const struct function {
    const char *name;
    unsigned list_len_min; /* 0: the argument need not be a list */
    const struct pl_element *(*call)(const struct pl_template *t, const struct pl_element *argument);
} functions[] = {
    { "Ref", 0, call_ref },
    { "Fn::GetAtt", 0, call_get_att },
    { "Fn::ImportValue", 0, call_import_value },
    { "Fn::FindInMap", 3, call_find_in_map },
    { "Fn::Sub", 0, call_sub },
    { "Fn::Join", 2, call_join },
    { "Fn::Split", 2, call_split },
    { "Fn::Select", 2, call_select },
    { "Condition", 0, call_condition },
    { "Fn::If", 3, call_if },
    { "Fn::Equals", 2, call_equals },
    { "Fn::And", 1, call_and },
    { "Fn::Or", 1, call_or },
    { "Fn::Not", 1, call_not },
};

static const struct pl_element *call_function(const struct pl_template *t, const struct function *function,
                                              const struct pl_element *member)
{
    const struct pl_element *argument = pl_template_evaluate(t, member);
    const struct pl_element *each = pl_element_is(argument, PL_ELEMENT_LIST) ? argument->first : NULL;

    if (argument == NULL)
        return cannot_evaluate(t, PL_ECONFIG, member, function->name, "it has no argument");
    if (argument->kind == PL_ELEMENT_MAP || (function->call == call_ref && argument->kind == PL_ELEMENT_LIST))
        return cannot_evaluate(t, PL_ECONFIG, member, function->name, "its argument has the wrong type");
    for (unsigned i = 0; i < function->list_len_min; i++, each = each->next)
        if (each == NULL)
            return cannot_evaluate(t, PL_ECONFIG, member, function->name,
                                   pl_template_format(t, "it needs a list of %u", function->list_len_min));
    return function->call(t, argument);
}

const struct pl_element *pl_template_call(const struct pl_template *t, const struct pl_element *map)
{
    const struct pl_element *member = map->first;

    if (member == NULL || member->next != NULL)
        return map;
    for (size_t i = 0; i < sizeof functions / sizeof functions[0]; i++)
        if (strcmp(member->name, functions[i].name) == 0)
            return call_function(t, &functions[i], member);
    if (strncmp(member->name, "Fn::", 4) == 0)
        return cannot_evaluate(t, PL_ENOTFOUND, member, member->name, "a seed does not support the function");
    return map;
}
