/* SPDX-License-Identifier: MIT */
#include "node/script_folder.h"

#include "engine/script/modules/imports.h"
#include "engine/script/modules/pack.h"
#include "engine/script/modules/require.h"
#include "engine/script/settings.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { READ_BYTES = 65536 };

/* Limits for the subdirectories, in case `--scripts` names the root of a large tree by mistake. */
enum { ENTRIES_MAX = 100000, TEXT_BYTES_MAX = 64 << 20 };

struct folder {
    const char *path;
    char real_path[PATH_MAX];
    struct pl_arena arena; /* names and texts */
    struct pl_buf files;   /* an array of struct pl_script_file */
    bool requires_files;
    size_t entries, text_bytes;
    struct pl_reason *why;
};

struct directory {
    const struct directory *parent;
    const char *path;
    struct stat status;
};

/* `name` is the entry's path relative to the folder, and `path` the one to open. */
typedef int (*visit_fn)(struct folder *folder, const struct directory *in, const char *name,
                        const char *path);

int pl_script_file_read(const char *path, size_t bytes_max, struct pl_buf *text, struct pl_reason *why)
{
    FILE *in = fopen(path, "rbe");
    int rc;

    if (in == NULL)
        return pl_reason_set(why, PL_EIO, "%s: %s", path, strerror(errno));
    while (text->len <= bytes_max && !feof(in) && !ferror(in) && pl_buf_reserve(text, READ_BYTES) != NULL)
        text->len += fread(text->data + text->len, 1, READ_BYTES, in);
    rc = ferror(in) ? pl_reason_set(why, PL_EIO, "%s: %s", path, strerror(errno)) : pl_buf_status(text);
    fclose(in);
    return rc;
}

static bool is_lua(const char *name)
{
    size_t len = strlen(name);

    return len > 4 && strcmp(name + len - 4, ".lua") == 0;
}

static int add_file(struct folder *folder, const char *name, const char *path)
{
    struct pl_script_file file;
    struct pl_buf text = { 0 };
    int rc = pl_script_file_read(path, PL_SCRIPT_TEXT_MAX, &text, folder->why);

    file.name = pl_arena_copy(&folder->arena, pl_str(name));
    file.text = pl_arena_copy(&folder->arena, pl_buf_view(&text));
    pl_buf_deinit(&text);
    if (rc != 0)
        return rc;
    if (file.name.data == NULL || file.text.data == NULL)
        return PL_ENOMEM;
    folder->text_bytes += file.text.len;
    folder->requires_files = folder->requires_files || pl_imports_scan(file.text, NULL, NULL).requires_files;
    pl_buf_append(&folder->files, &file, sizeof file);
    return pl_buf_status(&folder->files);
}

static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static int visit_entry(struct folder *folder, const struct directory *in, const char *entry, visit_fn visit)
{
    char path[PATH_MAX];

    if ((size_t)snprintf(path, sizeof path, "%s/%s", in->path, entry) >= sizeof path)
        return pl_reason_set(folder->why, PL_ECONFIG, "%s/%s: the path is too long", in->path, entry);
    return visit(folder, in, path + strlen(folder->path) + 1, path);
}

static int cannot_list(const struct folder *folder, const char *path)
{
    return pl_reason_set(folder->why, PL_ECONFIG, "the scripts directory %s: %s", path, strerror(errno));
}

static int visit_entries(struct folder *folder, const struct directory *directory, visit_fn visit)
{
    struct dirent **entries;
    int count = scandir(directory->path, &entries, is_visible, alphasort), rc = 0;

    if (count < 0 && errno == EACCES && directory->parent != NULL)
        return 0; /* such as lost+found */
    if (count < 0)
        return cannot_list(folder, directory->path);
    for (int i = 0; i < count; i++) {
        if (rc == 0)
            rc = visit_entry(folder, directory, entries[i]->d_name, visit);
        free(entries[i]);
    }
    free(entries);
    return rc;
}

static int add_module(struct folder *folder, const struct directory *in, const char *name, const char *path)
{
    (void)in;
    return is_lua(name) ? add_file(folder, name, path) : 0;
}

static bool is_inside(const struct folder *folder, const char *path)
{
    size_t len = strlen(folder->real_path);
    char real_path[PATH_MAX];

    return realpath(path, real_path) != NULL && strncmp(real_path, folder->real_path, len) == 0 &&
           real_path[len] == '/';
}

static bool is_own_ancestor(const struct directory *directory)
{
    for (const struct directory *above = directory->parent; above != NULL; above = above->parent)
        if (above->status.st_dev == directory->status.st_dev &&
            above->status.st_ino == directory->status.st_ino)
            return true;
    return false;
}

static int add_shared(struct folder *folder, const struct directory *in, const char *name, const char *path)
{
    struct directory entry = { .parent = in, .path = path };

    if (++folder->entries > ENTRIES_MAX || folder->text_bytes > TEXT_BYTES_MAX)
        return pl_reason_set(folder->why, PL_ECONFIG,
                             "the scripts directory %s contains more than %d files or %d MiB of Lua code",
                             folder->path, (int)ENTRIES_MAX, TEXT_BYTES_MAX >> 20);
    if (strlen(name) > NAME_MAX || !is_inside(folder, path) || stat(path, &entry.status) != 0)
        return 0;
    if (S_ISDIR(entry.status.st_mode))
        return is_own_ancestor(&entry) ? 0 : visit_entries(folder, &entry, add_shared);
    return in->parent != NULL && S_ISREG(entry.status.st_mode) && is_lua(name) ? add_file(folder, name, path)
                                                                               : 0;
}

static int compare_names(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct pl_script_file *)a)->name,
                            ((const struct pl_script_file *)b)->name);
}

static int pack_sorted(struct pl_script_file *files, size_t count, struct pl_buf *packed)
{
    if (count > 0)
        qsort(files, count, sizeof *files, compare_names);
    pl_pack_begin(packed);
    for (size_t i = 0; i < count; i++)
        pl_pack_add(packed, files[i]);
    return pl_buf_status(packed);
}

int pl_script_folder_pack(const char *path, struct pl_buf *packed, struct pl_reason *why)
{
    struct folder folder = { .path = path, .why = why };
    struct directory top = { .path = path };
    int rc = visit_entries(&folder, &top, add_module);

    if (rc == 0 && folder.requires_files)
        rc = realpath(path, folder.real_path) != NULL ? visit_entries(&folder, &top, add_shared)
                                                      : cannot_list(&folder, path);
    if (rc == 0)
        rc = pack_sorted((struct pl_script_file *)folder.files.data,
                         folder.files.len / sizeof(struct pl_script_file), packed);
    pl_buf_deinit(&folder.files);
    pl_arena_deinit(&folder.arena);
    return rc;
}

int64_t pl_script_folder_modified_ms(const char *path, struct pl_bytes packed)
{
    struct pl_script_file file;
    int64_t newest_ms = 0;

    for (size_t offset = 0; pl_pack_next(packed, &offset, &file);) {
        char file_path[PATH_MAX];
        struct stat status;
        int64_t ms;

        if ((size_t)snprintf(file_path, sizeof file_path, "%s/%.*s", path, (int)file.name.len,
                             file.name.data) >= sizeof file_path ||
            stat(file_path, &status) != 0)
            continue;
        ms = (int64_t)status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
        newest_ms = ms > newest_ms ? ms : newest_ms;
    }
    return newest_ms;
}

/* ---- why a file is missing --------------------------------------------------------------------------- */

#define FOR_OTHER_LUA "is for another version of Lua: install it with luarocks --lua-version 5.4"
#define C_LIBRARY     "is a C library, and the sandbox runs only Lua"

static const struct place {
    const char *before, *after; /* the required name */
    const char *problem;        /* of a file that is there. NULL: it would have been packed, but for a link */
} places[] = {
    { "", ".lua", NULL },
    { "", "/init.lua", NULL },
    { PL_ROCKS_FOLDER "/", ".lua", NULL },
    { PL_ROCKS_FOLDER "/", "/init.lua", NULL },
    { "", ".so", C_LIBRARY },
    { "lua_modules/lib/lua/5.4/", ".so", C_LIBRARY },
    { "lua_modules/share/lua/5.1/", ".lua", FOR_OTHER_LUA },
    { "lua_modules/share/lua/5.1/", "/init.lua", FOR_OTHER_LUA },
    { "lua_modules/share/lua/5.3/", ".lua", FOR_OTHER_LUA },
    { "lua_modules/share/lua/5.3/", "/init.lua", FOR_OTHER_LUA },
};

/* If a part of `path` is a link that is not followed, cut `path` after it. */
static bool cut_at_skipped_link(const struct folder *folder, char *path)
{
    for (char *end = path + strlen(folder->path); *end != '\0';) {
        struct stat status;
        char separator;

        end += 1 + strcspn(end + 1, "/");
        separator = *end;
        *end = '\0';
        if (lstat(path, &status) == 0 && S_ISLNK(status.st_mode) && !is_inside(folder, path))
            return true;
        *end = separator;
    }
    return false;
}

static const char *problem_at(const struct folder *folder, const struct place *place, char *path)
{
    struct stat status;

    if (place->problem != NULL)
        return lstat(path, &status) == 0 ? place->problem : NULL;
    return cut_at_skipped_link(folder, path)
               ? "is a link that does not lead into the directory: replace it by a copy"
               : NULL;
}

void pl_script_folder_explain(const char *path, struct pl_reason *why)
{
    struct pl_reason said = *why;
    struct pl_bytes missing = pl_require_missing_name(said.text);
    struct folder folder = { .path = path };
    char name[NAME_MAX + 1] = "", tried[PATH_MAX];

    if (missing.len == 0 || missing.len > NAME_MAX || realpath(path, folder.real_path) == NULL)
        return;
    memcpy(name, missing.data, missing.len);
    for (char *dot = name; (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
    for (const struct place *place = places; place < places + sizeof places / sizeof places[0]; place++) {
        int len = snprintf(tried, sizeof tried, "%s/%s%s%s", path, place->before, name, place->after);
        const char *problem = (size_t)len < sizeof tried ? problem_at(&folder, place, tried) : NULL;

        if (problem != NULL) {
            pl_reason_set(why, 0, "%s. %s %s", said.text, tried + strlen(path) + 1, problem);
            return;
        }
    }
}

int pl_script_settings_read(struct pl_script_settings *settings, const char *path, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    int rc;

    if (path == NULL)
        return 0;
    rc = pl_script_file_read(path, PL_SCRIPT_SETTINGS_BYTES_MAX, &text, why);
    if (rc == 0)
        rc = pl_script_settings_parse(settings, path, pl_buf_view(&text), why);
    pl_buf_deinit(&text);
    return rc == PL_EIO ? PL_ECONFIG : rc;
}
