/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_ROUTINE_H
#define PL_ENGINE_SCRIPT_MODULES_ROUTINE_H

#include "model/cron.h"
#include "model/declared_types.h"
#include "model/global.h"
#include "model/route.h"
#include "model/tzdata.h"

struct cJSON;

struct pl_definition_reader;

/** A routine is a function of a module that belongs to no table. Its name is unique among all of its kind. */
enum pl_routine_kind { PL_ROUTINE_PROCEDURE, PL_ROUTINE_JOB };

enum { PL_ROUTINE_NAME_MAX = 64 };

/** Who may call a procedure. The gateway reaches all but the first. */
enum pl_callers { PL_CALLERS_TRUSTED, PL_CALLERS_SIGNED_IN, PL_CALLERS_ANYONE };

struct pl_routine {
    enum pl_routine_kind kind;
    char name[PL_ROUTINE_NAME_MAX + 1];
    struct pl_declared_types args;  /* of a procedure; `all` is NULL if it declares none */
    struct pl_signature *signature; /* NULL for a job or a plain function */
    enum pl_callers callers;
    struct pl_route_pattern route; /* empty unless the procedure is one */
    struct pl_cron cron;           /* the schedule of a job */
    bool has_schedule;
    char zone[PL_ZONE_NAME_MAX + 1];     /* of the schedule; empty: UTC. This machine may lack it */
    uint32_t retries;                    /* how often a job's failed run is repeated */
    bool paused;                         /* the job runs only on request */
    char region[PL_REGION_NAME_MAX + 1]; /* the only one in which the job is scheduled; empty: all */
    const char *file;                    /* the module's name, owned by the script */
    uint32_t line;
    int function; /* a reference in the registry of the module's Lua state */
    const struct pl_program_definition *definition; /* not NULL: the reference is that one's (program.h) */

    /* Only script.c uses these. */
    uint32_t module_index;
    int64_t undo_credit; /* what the script may still spend on preparing to undo its runs (variables.h) */
};

static inline bool pl_routine_is_route(const struct pl_routine *routine)
{
    return routine->route.method.len > 0;
}

/** Whether the arguments have the names and types that the procedure declares. Their ranges and members are not looked at. */
bool pl_routine_has_outline_of_args(const struct pl_routine *routine, struct pl_item args,
                                    struct pl_reason *why);

/** PL_EINVALID if the procedure would refuse these arguments for any reason, or PL_ENOMEM. */
[[nodiscard]] int pl_routine_check_args(const struct pl_routine *routine, struct pl_item args,
                                        struct pl_arena *arena, struct pl_reason *why);

/** The word of a definition for these callers, or NULL for trusted ones. */
const char *pl_callers_word(enum pl_callers callers);

/** The routines of one module. Zeroed memory is an empty list; the owner frees `all` and `arena`. */
struct pl_routines {
    struct pl_routine *all;
    uint32_t count;
    struct pl_arena arena; /* for their `args`, `signature` and `route` */
};

/** The field of a module that holds routines of this kind: "procedures" or "jobs". */
const char *pl_routine_field(enum pl_routine_kind kind);

/**
 * Remove the routines from a module's definition, and add them to `routines` without `file`, `line` and
 * `function`. PL_EINVALID with a message that begins with the field's path, or PL_ENOMEM.
 */
int pl_routines_take(const struct pl_definition_reader *l, struct cJSON *definition,
                     struct pl_routines *routines);

#endif
