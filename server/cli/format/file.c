/* SPDX-License-Identifier: MIT */
#include "cli/format/file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINKS_MAX = 40 };

bool pl_path_has_extension(const char *path, const char *extension)
{
    size_t len = path == NULL ? 0 : strlen(path), wanted = strlen(extension), gz = strlen(".gz");

    if (len > gz && strcasecmp(path + len - gz, ".gz") == 0)
        len -= gz;
    return len > wanted && strncasecmp(path + len - wanted, extension, wanted) == 0;
}

bool pl_folder_has(const char *folder, const char *name)
{
    char path[PATH_MAX];

    return pl_path_format(path, NULL, "%s/%s", folder, name) == 0 && access(path, F_OK) == 0;
}

unsigned pl_folder_search(const char *parent, const char *name, char found[PATH_MAX])
{
    DIR *dir = opendir(parent);
    char path[PATH_MAX];
    unsigned count = 0;

    if (dir == NULL)
        return 0;
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        if (entry->d_name[0] == '.' || pl_path_format(path, NULL, "%s/%s", parent, entry->d_name) != 0 ||
            !pl_folder_has(path, name))
            continue;
        memcpy(found, path, sizeof path);
        count++;
    }
    closedir(dir);
    return count;
}

static bool follow_link(char path[PATH_MAX])
{
    char target[PATH_MAX] = "", link[PATH_MAX];

    if (readlink(path, target, sizeof target - 1) < 0)
        return false;
    if (target[0] == '/')
        return pl_path_format(path, NULL, "%s", target) == 0;
    memcpy(link, path, sizeof link);
    return pl_path_format(path, NULL, "%s/%s", dirname(link), target) == 0;
}

/* realpath() fails for a link whose target does not exist yet, and it follows the descriptors in /proc. */
bool pl_file_resolve(const char *path, char out[PATH_MAX])
{
    struct stat file, proc;
    bool has_proc = stat("/proc/self", &proc) == 0;

    if (pl_path_format(out, NULL, "%s", path) != 0)
        return false;
    for (int i = 0; i < LINKS_MAX; i++) {
        if (lstat(out, &file) != 0 || S_ISREG(file.st_mode))
            return true;
        if ((has_proc && file.st_dev == proc.st_dev) || !follow_link(out))
            return false;
    }
    return false;
}

int pl_file_read(const char *path, size_t bytes_max, struct pl_buf *out, struct pl_reason *why)
{
    FILE *file = fopen(path, "re");
    char chunk[BUFSIZ];
    size_t len, total = 0;
    int rc;

    if (file == NULL)
        return pl_file_failed("read", path, why);
    for (; total <= bytes_max && (len = fread(chunk, 1, sizeof chunk, file)) > 0; total += len)
        pl_buf_append(out, chunk, len);
    rc = ferror(file) ? pl_file_failed("read", path, why) : pl_buf_status(out);
    fclose(file);
    if (rc == 0 && total > bytes_max)
        return pl_reason_set(why, PL_ELIMIT, "%s has more than %zu bytes", path, bytes_max);
    return rc;
}

bool pl_path_can_be_read_again(const char *path)
{
    char resolved[PATH_MAX];
    struct stat file;

    return path != NULL && stat(path, &file) == 0 &&
           (S_ISDIR(file.st_mode) || (S_ISREG(file.st_mode) && pl_file_resolve(path, resolved)));
}

const char *pl_temporary_folder(void)
{
    const char *folder = getenv("TMPDIR");

    return folder != NULL && folder[0] != '\0' ? folder : "/var/tmp";
}

int pl_file_temporary_failed(struct pl_reason *why)
{
    return pl_reason_set(why, PL_EIO, "cannot keep a temporary file in %s: %s. TMPDIR names another folder",
                         pl_temporary_folder(), strerror(errno));
}

int pl_file_open_temporary(FILE **out, struct pl_reason *why)
{
    char path[PATH_MAX];
    int fd, rc = pl_path_format(path, why, "%s/perilune-XXXXXX", pl_temporary_folder());

    if (rc != 0)
        return rc;
    fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return pl_file_temporary_failed(why);
    unlink(path);
    *out = fdopen(fd, "w+");
    if (*out != NULL)
        return 0;
    close(fd);
    return PL_ENOMEM;
}

int pl_folder_make_temporary(char out[PATH_MAX], struct pl_reason *why)
{
    int rc = pl_path_format(out, why, "%s/perilune-XXXXXX", pl_temporary_folder());

    return rc != 0 || mkdtemp(out) != NULL ? rc : pl_file_temporary_failed(why);
}
