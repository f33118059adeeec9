/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/files.h"

#include "protocol/http/http.h"

#include <ctype.h>
#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>

#define OWN_ROOT "/perilune/"

struct pl_public_files {
    atomic_uint references;
    struct pl_buf
        list; /* struct pl_public_file, by path. One allocation has the path and the bytes of each */
};

static struct pl_public_file *list_of(const struct pl_public_files *files, size_t *count)
{
    *count = files->list.len / sizeof(struct pl_public_file);
    return (struct pl_public_file *)(void *)files->list.data;
}

struct pl_public_files *pl_public_files_ref(struct pl_public_files *files)
{
    atomic_fetch_add(&files->references, 1);
    return files;
}

void pl_public_files_unref(struct pl_public_files *files)
{
    struct pl_public_file *each;
    size_t count;

    if (files == NULL || atomic_fetch_sub(&files->references, 1) > 1)
        return;
    each = list_of(files, &count);
    for (size_t i = 0; i < count; i++)
        free(each[i].path);
    pl_buf_deinit(&files->list);
    free(files);
}

/* --- what is public --- */

/* The part of `path` below `root`, with its first slash. Both are real paths. NULL: it is elsewhere. */
static const char *below(const char *root, const char *path)
{
    size_t len = strcmp(root, "/") == 0 ? 0 : strlen(root);

    return strncmp(root, path, len) == 0 && (path[len] == '/' || path[len] == '\0') ? path + len : NULL;
}

bool pl_public_files_would_expose(const char *folder, const char *path)
{
    char root[PATH_MAX], real[PATH_MAX], copy[PATH_MAX], *existing = copy;

    if (realpath(folder, root) == NULL)
        return false;
    snprintf(copy, sizeof copy, "%s", path);
    while (realpath(existing, real) == NULL) {
        if (strcmp(existing, ".") == 0 || strcmp(existing, "/") == 0)
            return false;
        existing = dirname(existing);
    }
    return below(root, real) != NULL;
}

/* Kubernetes mounts each file as a link into a folder whose name begins with two dots. So a link's target may have such a name. */
static bool is_hidden(const char *path, bool is_target)
{
    static const char allowed[] = "/.well-known";

    for (const char *at = path; (at = strstr(at, "/.")) != NULL; at++)
        if (!(is_target && at[2] == '.') && below(allowed, at) == NULL)
            return true;
    return false;
}

/* --- walking --- */

struct walk {
    char root[PATH_MAX];
    struct pl_public_files *files; /* NULL: nothing is read */
    size_t bytes, count;
    uint64_t stamp;
    struct pl_reason *why;
};

static int cannot_read(const struct walk *walk, const char *path, int number)
{
    return pl_reason_set(walk->why, PL_ECONFIG, "gateway-files: cannot read %s: %s", path, strerror(number));
}

/* Add a file with room for `len` bytes, which the caller fills. NULL: no memory. */
static char *add_file(struct pl_public_files *files, const char *path, size_t len)
{
    size_t path_bytes = strlen(path) + 1;
    struct pl_public_file *file = (void *)pl_buf_reserve(&files->list, sizeof *file);

    if (file == NULL || (file->path = malloc(path_bytes + len)) == NULL)
        return NULL;
    memcpy(file->path, path, path_bytes);
    file->bytes = pl_bytes(file->path + path_bytes, len);
    file->type = pl_http_file_type(path, "application/octet-stream");
    files->list.len += sizeof *file;
    return file->path + path_bytes;
}

static int read_file(struct walk *walk, const char *path, const char *real, size_t len)
{
    char *bytes = add_file(walk->files, path, len);
    FILE *file;
    bool is_whole;

    if (bytes == NULL)
        return PL_ENOMEM;
    file = fopen(real, "rbe");
    if (file == NULL)
        return cannot_read(walk, real, errno);
    is_whole = fread(bytes, 1, len, file) == len && fgetc(file) == EOF;
    fclose(file);
    return is_whole ? 0
                    : pl_reason_set(walk->why, PL_ECONFIG, "gateway-files: %s has changed while it was read",
                                    real);
}

static int visit_file(struct walk *walk, const char *path, const char *real, const struct stat *about)
{
    int64_t facts[] = { about->st_size, about->st_ctim.tv_sec, about->st_ctim.tv_nsec,
                        (int64_t)about->st_ino };

    walk->stamp += XXH3_64bits_withSeed(path, strlen(path), XXH3_64bits(facts, sizeof facts));
    walk->bytes += (size_t)about->st_size;
    if (walk->bytes > (size_t)PL_PUBLIC_FILES_MB_MAX << 20)
        return pl_reason_set(walk->why, PL_ECONFIG,
                             "gateway-files: the files are kept in memory, and may have %d MB together",
                             PL_PUBLIC_FILES_MB_MAX);
    return walk->files == NULL ? 0 : read_file(walk, path, real, (size_t)about->st_size);
}

static int visit(struct walk *walk, FTS *tree, FTSENT *entry)
{
    const char *path = below(walk->root, entry->fts_path), *target = NULL;
    char real[PATH_MAX];

    if (entry->fts_info == FTS_DP)
        return 0;
    if (!is_hidden(path, false) && strncmp(path, OWN_ROOT, strlen(OWN_ROOT)) != 0 &&
        realpath(entry->fts_path, real) != NULL)
        target = below(walk->root, real);
    if (target == NULL || is_hidden(target, true)) {
        fts_set(tree, entry, FTS_SKIP);
        return 0;
    }
    if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS)
        return cannot_read(walk, entry->fts_path, entry->fts_errno);
    if (++walk->count > PL_PUBLIC_FILES_COUNT_MAX)
        return pl_reason_set(walk->why, PL_ECONFIG, "gateway-files: there are more than %d files and folders",
                             PL_PUBLIC_FILES_COUNT_MAX);
    return entry->fts_info == FTS_F ? visit_file(walk, path, real, entry->fts_statp) : 0;
}

static int walk_folder(struct walk *walk, const char *folder)
{
    struct stat about;
    FTSENT *entry;
    FTS *tree;
    int rc = 0;

    if (realpath(folder, walk->root) == NULL || stat(walk->root, &about) != 0)
        return cannot_read(walk, folder, errno);
    if (!S_ISDIR(about.st_mode))
        return cannot_read(walk, folder, ENOTDIR);
    tree = fts_open((char *[]){ walk->root, NULL }, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return cannot_read(walk, folder, errno);
    while (rc == 0 && (entry = fts_read(tree)) != NULL)
        rc = visit(walk, tree, entry);
    if (rc == 0 && errno != 0)
        rc = cannot_read(walk, folder, errno);
    fts_close(tree);
    return rc;
}

uint64_t pl_public_files_stamp(const char *folder)
{
    struct walk walk = { .stamp = 1 };

    return walk_folder(&walk, folder) == 0 ? walk.stamp : 0;
}

/* --- a set --- */

static int compare_paths(const void *first, const void *second)
{
    const struct pl_public_file *a = first, *b = second;

    return strcmp(a->path, b->path);
}

static int add_client(struct pl_public_files *files)
{
    for (const struct pl_client_source *source = pl_client_sources; source->path != NULL; source++) {
        struct pl_bytes text = pl_str(source->text);
        char *bytes = add_file(files, source->path, text.len);

        if (bytes == NULL)
            return PL_ENOMEM;
        memcpy(bytes, text.data, text.len);
    }
    return 0;
}

/* A tag depends only on the bytes, so all nodes agree on it. */
static void tag_and_sort(struct pl_public_files *files)
{
    size_t count;
    struct pl_public_file *each = list_of(files, &count);

    for (size_t i = 0; i < count; i++)
        snprintf(each[i].tag, sizeof each[i].tag, "\"%016" PRIx64 "\"",
                 (uint64_t)XXH3_64bits(each[i].bytes.data, each[i].bytes.len));
    qsort(each, count, sizeof *each, compare_paths);
}

int pl_public_files_read(const char *folder, struct pl_public_files **out, struct pl_reason *why)
{
    struct walk walk = { .files = calloc(1, sizeof *walk.files), .why = why };
    int rc;

    if (walk.files == NULL)
        return PL_ENOMEM;
    walk.files->references = 1;
    rc = add_client(walk.files);
    if (rc == 0 && folder != NULL)
        rc = walk_folder(&walk, folder);
    if (rc != 0) {
        pl_public_files_unref(walk.files);
        return rc;
    }
    tag_and_sort(walk.files);
    *out = walk.files;
    return 0;
}

/* --- finding --- */

/* False: no file can have this path. */
static bool decode_path(struct pl_bytes path, char out[PATH_MAX])
{
    static const char index_name[] = "index.html";
    size_t len = 0;

    for (size_t i = 0; i < path.len; i++, len++) {
        const unsigned char *at = (const unsigned char *)path.data + i;

        out[len] = (char)*at;
        if (*at == '%' && i + 2 < path.len && isxdigit(at[1]) && isxdigit(at[2])) {
            out[len] = (char)strtol((char[]){ (char)at[1], (char)at[2], '\0' }, NULL, 16);
            i += 2;
        }
        if (out[len] == '\0' || len + sizeof index_name == PATH_MAX)
            return false;
    }
    snprintf(out + len, PATH_MAX - len, "%s", len > 0 && out[len - 1] == '/' ? index_name : "");
    return true;
}

const struct pl_public_file *pl_public_files_find(const struct pl_public_files *files, struct pl_bytes path)
{
    char decoded[PATH_MAX];
    size_t count;
    const struct pl_public_file *each = list_of(files, &count);

    if (!decode_path(path, decoded))
        return NULL;
    return bsearch(&(struct pl_public_file){ .path = decoded }, each, count, sizeof *each, compare_paths);
}
