/* SPDX-License-Identifier: MIT */
#include "cli/project.h"

#include "cli/format/file.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int make_folder(const char *path, bool *is_new, struct pl_reason *why)
{
    *is_new = mkdir(path, 0777) == 0;
    return *is_new || errno == EEXIST ? 0 : pl_file_failed("create the folder", path, why);
}

/* Mode "x" refuses any existing name, even a dangling link. */
static int write_file(const char *path, const char *text, bool *is_new, struct pl_reason *why)
{
    FILE *file = fopen(path, "wx");
    bool is_written;

    *is_new = file != NULL;
    if (file == NULL && errno == EEXIST)
        return pl_reason_set(why, PL_EINUSE, "%s exists already, so nothing was written", path);
    if (file == NULL)
        return pl_file_failed("create", path, why);
    is_written = fputs(text, file) >= 0;
    return fclose(file) == 0 && is_written ? 0 : pl_file_failed("write", path, why);
}

/* Writes `file` and all that follow it. After a failure each call removes what it has created. */
static int write_files(const char *project, const struct pl_project_file *file, struct pl_reason *why)
{
    char folder[PATH_MAX], path[PATH_MAX];
    bool has_new_folder = false, has_new_file = false;
    const char *slash;
    int rc;

    if (file->name == NULL)
        return 0;
    slash = strchr(file->name, '/');
    rc = pl_path_format(path, why, "%s/%s", project, file->name);
    if (rc == 0 && slash != NULL) {
        snprintf(folder, sizeof folder, "%s/%.*s", project, (int)(slash - file->name), file->name);
        rc = make_folder(folder, &has_new_folder, why);
    }
    if (rc == 0)
        rc = write_file(path, file->text, &has_new_file, why);
    if (rc == 0)
        rc = write_files(project, file + 1, why);
    if (rc != 0 && has_new_file)
        unlink(path);
    if (rc != 0 && has_new_folder)
        rmdir(folder);
    return rc;
}

int pl_project_create(const char *path, const struct pl_project_file *files, struct pl_reason *why)
{
    bool is_new;
    int rc = make_folder(path, &is_new, why);

    if (rc == 0)
        rc = write_files(path, files, why);
    if (rc != 0 && is_new)
        rmdir(path);
    return rc;
}
