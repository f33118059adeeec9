/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_TEMPLATE_H
#define PL_CLI_LOCAL_TEMPLATE_H

#include "cli/local/document.h"

/**
 * Evaluates templates of CloudFormation (template_functions.c) and of the Serverless Framework (template_variables.c).
 *
 * Evaluation is lazy: an element is evaluated only when somebody asks for it. Most of a template is about other things than
 * tables, and refers to values that only AWS has.
 *
 * Like a pl_buf, the evaluator remembers its first failure. After it, the functions below return NULL or an empty text, and all
 * of them take NULL for an element. Everything that they return is in the evaluator's arena.
 */
struct pl_template_evaluator {
    struct pl_arena arena;
    struct pl_bytes region, account;
    struct pl_template_variable *variables; /* the last one given comes first */
    struct pl_included_file *included;
    const char *resource; /* the logical ID for messages, or NULL */
    size_t steps;
    unsigned depth;
    int rc; /* PL_ENOTFOUND: a value is not known here. PL_ELIMIT, PL_ECONFIG: the template is wrong. PL_ENOMEM */
    struct pl_reason why;
};

/** One NAME=VALUE of --seed-var. */
struct pl_template_variable {
    const char *name, *value;
    bool is_used;
    struct pl_template_variable *next;
};

/** A file that a template refers to. */
struct pl_included_file {
    struct pl_document document;
    const char *real_path;
    bool has_given_resources; /* they were read as a part of the other template */
    struct pl_included_file *next;
};

struct pl_template {
    struct pl_template_evaluator *evaluator;
    const struct pl_element *root;
    bool is_serverless;
    const struct pl_element *
        parts; /* a chain of the maps with Resources, Parameters and so on. Only serverless.yml has several */
    const char *stack_name;             /* NULL: not known */
    const struct pl_template *parent;   /* of a nested stack, or NULL */
    const struct pl_element *arguments; /* the Parameters that the parent passes */
};

/** Take the text of --seed-var, which may be NULL. PL_ECONFIG, PL_ENOMEM. */
int pl_template_evaluator_set_variables(struct pl_template_evaluator *evaluator, const char *list,
                                        struct pl_reason *why);

/** NULL if no template has read the file. */
struct pl_included_file *pl_template_evaluator_find_file(const struct pl_template_evaluator *evaluator,
                                                         const char *path);

/* ---- evaluating ---- */

/** The value of an element, whose children are not evaluated yet. NULL also for null and AWS::NoValue. */
const struct pl_element *pl_template_evaluate(const struct pl_template *t, const struct pl_element *element);

/** The value of a member of an evaluated map. */
const struct pl_element *pl_template_get(const struct pl_template *t, const struct pl_element *map,
                                         const char *name);

/** The text of an evaluated element, which must not be a list or a map. Empty for NULL. */
const char *pl_template_text(const struct pl_template *t, const struct pl_element *value);

/** As pl_template_text(), for a finished property. Dynamic references such as {{resolve:ssm:NAME}} are replaced. */
const char *pl_template_resolve(const struct pl_template *t, const struct pl_element *value);

/** Whether the condition holds whose name is the text of `name`. */
bool pl_template_holds(const struct pl_template *t, const struct pl_element *name);

/** The name of the table with that logical ID and those Properties. */
const char *pl_template_table_name(const struct pl_template *t, const char *id,
                                   const struct pl_element *properties);

/** The root of the file at `path`, which is relative to the template. NULL without a failure: there is no such file. */
const struct pl_element *pl_template_include(const struct pl_template *t, const char *path);

/** The file, the line and the resource, with which a message begins. */
const char *pl_template_place(const struct pl_template *t, const struct pl_element *at);

/** Record a failure, unless there is one already. Returns NULL. */
const struct pl_element *pl_template_fail(const struct pl_template *t, int rc, const struct pl_element *at,
                                          const char *format, ...) __attribute__((format(printf, 4, 5)));

/** Bounds a recursion. If it returns true, call pl_template_leave() afterwards. */
bool pl_template_enter(const struct pl_template *t, const struct pl_element *at);
void pl_template_leave(const struct pl_template *t);

/** A text in the arena, of at most 4 KiB. */
const char *pl_template_format(const struct pl_template *t, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/** A new element with the place of `at`. `text` is not copied. If it is NULL, so is the result. */
struct pl_element *pl_template_new_text(const struct pl_template *t, const struct pl_element *at,
                                        const char *text);

/* ---- between the evaluator's own files ---- */

/** The value that --seed-var gives, or NULL. */
const char *pl_template_given(const struct pl_template *t, const char *name);

/** Call the function that a map stands for. Any other map is returned as it is. */
const struct pl_element *pl_template_call(const struct pl_template *t, const struct pl_element *map);

/** Replace the Serverless Framework's variables in `text`. A text that is just one variable can give a list or a map. */
const struct pl_element *pl_template_expand(const struct pl_template *t, const struct pl_element *at,
                                            const char *text);

#endif
