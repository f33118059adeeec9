/* SPDX-License-Identifier: MIT */
#include "base/owner.h"
#include "cli/format/file.h"
#include "cli/repository/repository.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* An object is written under a temporary name. link() then gives it its own name, unless that exists. */

#define UNFINISHED ".unfinished-"

enum { ABANDONED_S = 24 * 3600 };

/* The destination's parent is not created: if it is missing, a disk may not be mounted. */
static int make_folder(const char *path, struct pl_reason *why)
{
    if (mkdir(path, 0700) == 0) {
        pl_owner_inherit(path);
        return pl_file_sync_name(path, why);
    }
    if (errno == EEXIST)
        return 0;
    pl_file_failed("create the folder", path, why);
    return PL_EIO;
}

static int write_all(int fd, struct pl_bytes bytes, const char *path, struct pl_reason *why)
{
    for (size_t done = 0; done < bytes.len;) {
        ssize_t len = write(fd, bytes.data + done, bytes.len - done);

        if (len <= 0)
            return pl_file_failed("write", path, why);
        done += (size_t)len;
    }
    return fsync(fd) == 0 ? 0 : pl_file_failed("write", path, why);
}

static int publish(char *temporary, const char *path, struct pl_bytes bytes, struct pl_reason *why)
{
    int rc, fd = mkostemp(temporary, O_CLOEXEC);

    if (fd < 0)
        return pl_file_failed("write", path, why);
    pl_owner_inherit(temporary);
    rc = write_all(fd, bytes, path, why);
    if (close(fd) != 0 && rc == 0)
        rc = pl_file_failed("write", path, why);
    if (rc == 0 && link(temporary, path) != 0)
        rc = errno == EEXIST ? PL_EEXISTS : pl_file_failed("write", path, why);
    unlink(temporary);
    /* An existing name may be from an earlier try whose sync has failed. */
    if (rc == PL_EEXISTS && pl_file_sync_name(path, why) != 0)
        return PL_EIO;
    return rc == 0 ? pl_file_sync_name(path, why) : rc;
}

static int create(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                  struct pl_reason *why)
{
    const char *slash = strchr(name, '/');
    char path[PATH_MAX], folder[PATH_MAX], temporary[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", repository->destination, name);

    if (rc == 0)
        rc = pl_path_format(folder, why, "%s/%.*s", repository->destination,
                            slash == NULL ? 0 : (int)(slash - name), name);
    if (rc == 0)
        rc = pl_path_format(temporary, why, "%s/" UNFINISHED "XXXXXX", folder);
    if (rc == 0)
        rc = make_folder(slash == NULL ? repository->destination : folder, why);
    return rc != 0 ? rc : publish(temporary, path, bytes, why);
}

static int get(struct pl_repository *repository, const char *name, struct pl_buf *out, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", repository->destination, name);

    return rc != 0 ? rc : pl_file_read(path, PL_REPOSITORY_OBJECT_BYTES_MAX, out, why);
}

static int remove_object(struct pl_repository *repository, const char *name, struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", repository->destination, name);

    if (rc != 0)
        return rc;
    if (unlink(path) != 0)
        return pl_file_failed("delete", path, why);
    *strrchr(path, '/') = '\0';
    if (strchr(name, '/') != NULL)
        rmdir(path); /* as in S3, a folder ends with its last object */
    return 0;
}

/* It also removes what a killed process has left. */
static void visit_file(DIR *dir, const char *name, pl_repository_visit_fn visit, void *state)
{
    struct stat file;

    if (fstatat(dirfd(dir), name, &file, 0) != 0)
        return;
    if (pl_bytes_has_prefix(pl_str(name), pl_str(UNFINISHED)) && time(NULL) - file.st_mtime > ABANDONED_S)
        unlinkat(dirfd(dir), name, 0);
    if (name[0] != '.')
        visit(state, &(struct pl_repository_entry){ .name = name,
                                                    .is_folder = S_ISDIR(file.st_mode),
                                                    .modified_ms = file.st_mtim.tv_sec * 1000 +
                                                                   file.st_mtim.tv_nsec / 1000000 });
}

static int list(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                void *state, struct pl_reason *why)
{
    char path[PATH_MAX];
    DIR *dir;
    int rc = pl_path_format(path, why, "%s/%s", repository->destination, folder);

    if (rc != 0)
        return rc;
    dir = opendir(path);
    if (dir == NULL)
        return errno == ENOENT ? 0 : pl_file_failed("read", path, why);
    for (struct dirent *entry; errno = 0, (entry = readdir(dir)) != NULL;)
        visit_file(dir, entry->d_name, visit, state);
    rc = errno == 0 ? 0 : pl_file_failed("read", path, why);
    closedir(dir);
    return rc;
}

static void close_repository(struct pl_repository *repository)
{
    free(repository);
}

int pl_folder_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                              struct pl_reason *why)
{
    static const struct pl_repository_methods methods = { create, get, remove_object, list,
                                                          close_repository };
    struct pl_repository *repository;

    if (options->endpoint != NULL || options->region != NULL || options->credentials != NULL ||
        options->ca_file != NULL || options->proxy != NULL || options->uses_virtual_host ||
        options->encryption != NULL || options->kms_key != NULL)
        return pl_reason_set(why, PL_ECONFIG, "the --s3 flags need a destination such as s3://BUCKET/PREFIX");
    repository = malloc(sizeof *repository);
    if (repository == NULL)
        return PL_ENOMEM;
    *repository = (struct pl_repository){ .methods = &methods, .destination = options->destination };
    *out = repository;
    return 0;
}
