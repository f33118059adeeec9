/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_PROJECT_H
#define PL_CLI_PROJECT_H

#include "base/error.h"

/** `perilune new`: a small project with table modules, tests and editor settings. */
struct pl_project_file {
    const char *name; /* relative to the project, in at most one subfolder */
    const char *text;
};

/** Each list ends with a NULL name. cmake/project_files.cmake generates them. */
extern const struct pl_project_file pl_project_files[], pl_web_project_files[];

/**
 * Write the files into the folder `path`, which is created if its parent exists. It may hold other files. If one of the
 * project's names is taken (PL_EINUSE), or writing fails, all that was created is removed again, and `why` names the path.
 */
int pl_project_create(const char *path, const struct pl_project_file *files, struct pl_reason *why);

#endif
