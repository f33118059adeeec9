/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/files.h"

#include "base/text.h"
#include "engine/script/library/stand_ins.h"
#include "engine/script/modules/source.h"

#include <stdlib.h>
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
    line = file->is_rock ? 0 : pl_text_line_of_other_encoding(file->text); /* not for its user to correct */
    if (line != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s:%u: the file is not UTF-8: please save it as UTF-8",
                             file->name, (unsigned)line);
    if (pl_bytes_has_prefix(file->text, pl_str("#")))
        for (size_t i = 0; i < file->text.len && text[i] != '\n'; i++)
            text[i] = ' ';
    return 0;
}

int pl_lua_file_check(const struct pl_lua_file *file, struct pl_reason *why)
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

static void append_name(void *names, struct pl_bytes name)
{
    pl_buf_append_bytes(names, name);
    pl_buf_append_byte(names, '\n');
}

bool pl_lua_file_take_name(struct pl_bytes *names, struct pl_bytes *out)
{
    const char *end = names->len > 0 ? memchr(names->data, '\n', names->len) : NULL;

    if (end == NULL)
        return false;
    *out = pl_bytes(names->data, (size_t)(end - names->data));
    *names = pl_bytes(end + 1, names->len - out->len - 1);
    return true;
}

static int scan_imports(struct pl_arena *arena, struct pl_lua_file *file)
{
    struct pl_buf names = { 0 };
    int rc;

    file->imports = pl_imports_scan(file->text, append_name, &names);
    file->may_use_terms = file->imports.names_terms;
    file->required_names = pl_bytes(copy_text(arena, pl_buf_view(&names)), names.len);
    rc = file->required_names.data != NULL ? pl_buf_status(&names) : PL_ENOMEM;
    pl_buf_deinit(&names);
    return rc;
}

static int prepare_file(struct pl_arena *arena, const struct pl_script_file *from, struct pl_lua_file *file)
{
    struct pl_reason why;

    file->name = copy_text(arena, from->name);
    file->text = pl_bytes(copy_text(arena, from->text), from->text.len);
    if (file->name == NULL || file->text.data == NULL)
        return PL_ENOMEM;
    file->is_top_level = strchr(file->name, '/') == NULL;
    file->is_rock = pl_bytes_has_prefix(from->name, pl_str(PL_ROCKS_FOLDER "/"));
    file->code_hash = file->text_hash = XXH3_64bits(from->text.data, from->text.len);
    if (clean_text(file, &why) != 0 || pl_lua_file_check(file, &why) != 0) {
        file->problem = copy_text(arena, pl_str(why.text));
        return file->problem != NULL ? 0 : PL_ENOMEM;
    }
    return scan_imports(arena, file);
}

/* ---- names ------------------------------------------------------------------------------------------- */

/* What follows in the file's path after `name`, whose dots stand for slashes. NULL if the path does not begin like that. */
static const char *after_name(const struct pl_lua_file *file, struct pl_bytes name)
{
    const char *path = file->name + (file->is_rock ? strlen(PL_ROCKS_FOLDER "/") : 0);

    for (size_t i = 0; i < name.len; i++)
        if (path[i] == '\0' || path[i] != (name.data[i] == '.' ? '/' : name.data[i]))
            return NULL;
    return path + name.len;
}

static const struct pl_lua_file *find(const struct pl_lua_files *files, bool is_rock, struct pl_bytes name)
{
    const struct pl_lua_file *init = NULL;

    for (uint32_t i = 0; i < files->count; i++) {
        const char *rest = files->all[i].is_rock == is_rock ? after_name(&files->all[i], name) : NULL;

        if (rest != NULL && strcmp(rest, ".lua") == 0)
            return &files->all[i];
        if (rest != NULL && strcmp(rest, "/init.lua") == 0)
            init = &files->all[i];
    }
    return init;
}

static bool requires_literally(const struct pl_lua_file *file, struct pl_bytes name)
{
    for (struct pl_bytes names = file->required_names, next; pl_lua_file_take_name(&names, &next);)
        if (pl_bytes_equal(next, name))
            return true;
    return false;
}

/* An own file may hide a standard library, but only from other own files. */
const struct pl_lua_file *pl_lua_files_find(const struct pl_lua_files *files, const struct pl_lua_file *rock,
                                            struct pl_bytes name)
{
    const struct pl_lua_file *own = find(files, false, name);

    if (own != NULL && rock == NULL)
        return own;
    if (pl_imports_is_standard(name) || pl_stand_ins_have_library(name))
        return NULL;
    return own != NULL && requires_literally(rock, name) ? own : find(files, true, name);
}

/* ---- dependencies ------------------------------------------------------------------------------------ */

/* A breadth-first search over the files that one module requires. Both arrays have an element for each file. */
struct search {
    const struct pl_lua_files *files;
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

static void reach_literals(struct search *search, const struct pl_lua_file *from)
{
    for (struct pl_bytes names = from->required_names, name; pl_lua_file_take_name(&names, &name);) {
        const struct pl_lua_file *file = pl_lua_files_find(search->files, from->is_rock ? from : NULL, name);

        if (file != NULL)
            reach(search, (uint32_t)(file - search->files->all));
    }
}

static void reach_rocks(struct search *search)
{
    for (uint32_t i = 0; i < search->files->count; i++)
        if (search->files->all[i].is_rock)
            reach(search, i);
}

static void reach_required(struct search *search, uint32_t module)
{
    const struct pl_lua_file *all = search->files->all;
    bool reaches_all = false;

    memset(search->reached, 0, search->files->count * sizeof *search->reached);
    search->queued = 0;
    reach(search, module);
    for (uint32_t i = 0; i < search->queued && !reaches_all; i++) {
        const struct pl_lua_file *file = &all[search->queue[i]];

        reach_literals(search, file);
        if (file->imports.computes_names && file->is_rock)
            reach_rocks(search);
        else
            reaches_all = file->imports.computes_names;
    }
    for (uint32_t i = 0; reaches_all && i < search->files->count; i++)
        reach(search, i);
}

int pl_lua_files_mark_required(const struct pl_lua_files *files, const struct pl_lua_file *module,
                               bool *marks)
{
    struct search search = { .files = files, .queue = calloc(files->count, sizeof *search.queue) };

    if (search.queue == NULL)
        return PL_ENOMEM;
    search.reached = marks;
    reach_required(&search, (uint32_t)(module - files->all));
    free(search.queue);
    return 0;
}

static void follow_requires(struct search *search, uint32_t module)
{
    struct pl_lua_file *all = search->files->all;

    reach_required(search, module);
    for (uint32_t i = 0; i < search->files->count; i++) {
        if (i == module || !search->reached[i])
            continue;
        all[i].is_required = true;
        all[module].may_use_terms |= all[i].imports.names_terms;
        all[module].code_hash =
            XXH3_64bits_withSeed(all[i].name, strlen(all[i].name), all[module].code_hash) ^ all[i].text_hash;
    }
}

/* ---- the set ----------------------------------------------------------------------------------------- */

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
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        rc = prepare_file(&files->arena, &from[i], &files->all[i]);
        files->has_rocks |= files->all[i].is_rock;
    }
    for (uint32_t i = 0; rc == 0 && i < count; i++)
        if (files->all[i].is_top_level && files->all[i].imports.requires_files)
            follow_requires(&search, i);
    return rc;
}

int pl_lua_files_copy(struct pl_lua_files *files, const struct pl_lua_files *from)
{
    struct pl_arena *arena = &files->arena;

    *files = *from;
    *arena = (struct pl_arena){ 0 };
    files->all = pl_arena_zalloc(arena, from->count, sizeof *files->all);
    if (files->all == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < from->count; i++) {
        struct pl_lua_file *file = &files->all[i];

        *file = from->all[i];
        file->name = copy_text(arena, pl_str(file->name));
        file->text.data = copy_text(arena, file->text);
        file->required_names.data = copy_text(arena, file->required_names);
        if (file->name == NULL || file->text.data == NULL || file->required_names.data == NULL)
            return PL_ENOMEM;
        if (file->problem != NULL && (file->problem = copy_text(arena, pl_str(file->problem))) == NULL)
            return PL_ENOMEM;
    }
    return 0;
}

void pl_lua_files_deinit(struct pl_lua_files *files)
{
    pl_arena_deinit(&files->arena);
    *files = (struct pl_lua_files){ 0 };
}
