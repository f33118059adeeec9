/* SPDX-License-Identifier: MIT */
#include "engine/script/files.h"

#include "base/text.h"
#include "engine/script/source.h"

#include <xxhash.h>

enum { CHAIN_STEPS_MAX = 1000 };

static char *copy_text(struct pl_arena *arena, struct pl_bytes text)
{
    char *copy = pl_arena_zalloc(arena, text.len + 1, 1);

    return copy == NULL || text.len == 0 ? copy : memcpy(copy, text.data, text.len);
}

/*
 * Do what Lua does when it opens a file: skip a byte-order mark, and a first line such as "#!/usr/bin/lua".
 * Line ends are made alike, so that line numbers are right.
 */
static int clean_text(struct pl_lua_file *file, struct pl_reason *why)
{
    char *text = (char *)file->text.data;
    struct pl_reason said;
    uint32_t line;

    if (file->text.len > PL_SCRIPT_TEXT_MAX)
        return pl_reason_set(why, PL_ECONFIG, "%s: the file has %zu bytes, at most %d are allowed",
                             file->name, file->text.len, (int)PL_SCRIPT_TEXT_MAX);
    if (pl_text_clean(text, &file->text.len, &said) != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s: %s", file->name, said.text);
    line = pl_text_line_of_other_encoding(file->text);
    if (line != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s:%u: the file is not UTF-8: please save it as UTF-8",
                             file->name, (unsigned)line);
    if (pl_bytes_has_prefix(file->text, pl_str("#")))
        for (size_t i = 0; i < file->text.len && text[i] != '\n'; i++)
            text[i] = ' ';
    return 0;
}

static int check_text(const struct pl_lua_file *file, struct pl_reason *why)
{
    /* Lua 5.4.4 miscompiles a constant _ENV, and then reads beyond its memory (CVE-2022-28805). */
    uint32_t line = pl_source_line_of_tokens(file->text, pl_str("_ENV"), pl_str("<"));

    if (line != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "%s:%u: a module may not name _ENV with an attribute such as <const>",
                             file->name, (unsigned)line);
    line = pl_source_line_of_chain(file->text, CHAIN_STEPS_MAX);
    if (line != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s:%u: an expression has more than %d fields of fields",
                             file->name, (unsigned)line, (int)CHAIN_STEPS_MAX);
    return 0;
}

static int prepare_file(struct pl_arena *arena, const struct pl_script_file *from, struct pl_lua_file *file)
{
    struct pl_reason why;

    file->name = copy_text(arena, from->name);
    file->text = pl_bytes(copy_text(arena, from->text), from->text.len);
    if (file->name == NULL || file->text.data == NULL)
        return PL_ENOMEM;
    file->is_top_level = strchr(file->name, '/') == NULL;
    file->code_hash = file->text_hash = XXH3_64bits(from->text.data, from->text.len);
    if (clean_text(file, &why) != 0 || check_text(file, &why) != 0) {
        file->problem = copy_text(arena, pl_str(why.text));
        return file->problem != NULL ? 0 : PL_ENOMEM;
    }
    file->imports = pl_imports_scan(file->text, NULL, NULL);
    file->may_use_terms = file->imports.names_terms;
    return 0;
}

/* ---- dependencies ------------------------------------------------------------------------------------ */

/* A breadth-first search over the files that one module requires. Both arrays have an element for each file. */
struct search {
    struct pl_lua_files *files;
    bool *reached;
    uint32_t *queue;
    uint32_t queued;
};

static void reach(struct search *search, uint32_t i)
{
    if (!search->reached[i])
        search->queue[search->queued++] = i;
    search->reached[i] = true;
}

static void reach_name(void *state, struct pl_bytes name)
{
    struct search *search = state;
    const struct pl_lua_file *file = pl_lua_files_find(search->files, name);

    if (file != NULL)
        reach(search, (uint32_t)(file - search->files->all));
}

static void follow_requires(struct search *search, uint32_t module)
{
    struct pl_lua_file *all = search->files->all;
    bool reaches_all = false;

    memset(search->reached, 0, search->files->count * sizeof *search->reached);
    search->queued = 0;
    reach(search, module);
    for (uint32_t i = 0; i < search->queued && !reaches_all; i++)
        if (all[search->queue[i]].imports.requires_files)
            reaches_all = pl_imports_scan(all[search->queue[i]].text, reach_name, search).computes_names;
    for (uint32_t i = 0; i < search->files->count; i++) {
        if (i == module || !(reaches_all || search->reached[i]))
            continue;
        all[i].is_required = true;
        all[module].may_use_terms |= all[i].imports.names_terms;
        all[module].code_hash =
            XXH3_64bits_withSeed(all[i].name, strlen(all[i].name), all[module].code_hash) ^ all[i].text_hash;
    }
}

int pl_lua_files_init(struct pl_lua_files *files, const struct pl_script_file *from, uint32_t count)
{
    struct search search = { .files = files,
                             .reached = pl_arena_zalloc(&files->arena, count, sizeof *search.reached),
                             .queue = pl_arena_zalloc(&files->arena, count, sizeof *search.queue) };
    int rc = 0;

    files->all = pl_arena_zalloc(&files->arena, count, sizeof *files->all);
    if (files->all == NULL || search.reached == NULL || search.queue == NULL)
        return PL_ENOMEM;
    files->count = count;
    for (uint32_t i = 0; rc == 0 && i < count; i++)
        rc = prepare_file(&files->arena, &from[i], &files->all[i]);
    for (uint32_t i = 0; rc == 0 && i < count; i++)
        if (files->all[i].is_top_level && files->all[i].imports.requires_files)
            follow_requires(&search, i);
    return rc;
}

void pl_lua_files_deinit(struct pl_lua_files *files)
{
    pl_arena_deinit(&files->arena);
    *files = (struct pl_lua_files){ 0 };
}

/* What follows in `path` after `name`, whose dots stand for slashes. NULL if `path` does not begin like that. */
static const char *after_name(const char *path, struct pl_bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (path[i] == '\0' || path[i] != (name.data[i] == '.' ? '/' : name.data[i]))
            return NULL;
    return path + name.len;
}

struct pl_lua_file *pl_lua_files_find(const struct pl_lua_files *files, struct pl_bytes name)
{
    struct pl_lua_file *init = NULL;

    for (uint32_t i = 0; i < files->count; i++) {
        const char *rest = after_name(files->all[i].name, name);

        if (rest != NULL && strcmp(rest, ".lua") == 0)
            return &files->all[i];
        if (rest != NULL && strcmp(rest, "/init.lua") == 0)
            init = &files->all[i];
    }
    return init;
}
