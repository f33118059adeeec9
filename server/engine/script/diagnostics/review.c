/* SPDX-License-Identifier: MIT */
#include "engine/script/diagnostics/review.h"

#include "engine/script/modules/source.h"
#include "engine/script/script_modules.h"
#include "model/expr/mistakes.h"

#include <stdlib.h>

/* Append the text of a string literal. False for any other token, and for escapes other than those of quotes. */
static bool read_string(struct pl_bytes token, struct pl_buf *out)
{
    if (token.len >= 4 && pl_bytes_has_prefix(token, pl_str("[["))) {
        pl_buf_append(out, token.data + 2, token.len - 4);
        return true;
    }
    if (token.len < 2 || strchr("\"'", token.data[0]) == NULL)
        return false;
    for (size_t i = 1; i < token.len - 1; i++) {
        if (token.data[i] == '\\' && strchr("\"'", token.data[++i]) == NULL)
            return false;
        pl_buf_append_byte(out, (uint8_t)token.data[i]);
    }
    return true;
}

/* The text does not show which table a condition is for. */
static bool is_attribute_of_any_table(void *script, struct pl_bytes name)
{
    struct pl_script_module each;

    for (uint32_t i = 0; pl_script_module(script, i, &each); i++)
        if (each.module->table != NULL && pl_table_knows_attribute(each.module->table, name))
            return true;
    return false;
}

static int find_wrong_conditions(const struct pl_script *script, const struct pl_lua_file *file,
                                 struct pl_findings *mistakes)
{
    struct pl_buf text = { 0 };
    struct pl_reason mistake;
    int rc = 0;

    for (struct pl_source_scan s = pl_source_scan_begin(file->text); rc >= 0 && pl_source_scan_next(&s);) {
        pl_buf_clear(&text);
        if (!pl_source_is_among(s.token, " condition filter ") || !pl_source_take(&s, PL_TOKENS(" = ")) ||
            !pl_source_scan_next(&s) || pl_source_is_among(s.after, " .. ") || !read_string(s.token, &text))
            continue;
        rc = pl_buf_status(&text);
        if (rc == 0)
            rc = pl_condition_find_mistake(
                pl_buf_view(&text), (struct pl_bare_name_test){ is_attribute_of_any_table, (void *)script },
                &mistake);
        if (rc == PL_CONDITION_MISTAKE)
            pl_findings_add(mistakes, 0, file->name,
                            pl_source_line_at(file->text, (size_t)(s.token.data - file->text.data)),
                            mistake.text);
    }
    pl_buf_deinit(&text);
    return rc < 0 ? rc : 0;
}

static int review_module(const struct pl_script *script, const struct pl_script_module *module,
                         struct pl_findings *mistakes)
{
    const struct pl_lua_files *files = module->files;
    bool *is_required = calloc(files->count, sizeof *is_required);
    int rc = is_required == NULL ? PL_ENOMEM : pl_lua_files_mark_required(files, module->file, is_required);

    for (uint32_t i = 0; rc == 0 && i < files->count; i++)
        if (is_required[i] && files->all[i].problem == NULL &&
            !pl_bytes_has_prefix(pl_str(files->all[i].name), pl_str("lua_modules/")))
            rc = find_wrong_conditions(script, &files->all[i], mistakes);
    free(is_required);
    return rc;
}

int pl_script_review(const struct pl_script *script, struct pl_findings *mistakes)
{
    struct pl_script_module module;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && pl_script_module(script, i, &module); i++)
        rc = review_module(script, &module, mistakes);
    return rc != 0 ? rc : pl_buf_status(&mistakes->all);
}

/* A file may have given it a local name. */
static bool is_null_compared(struct pl_source_scan s)
{
    if (!pl_source_is_among(s.token, " == ~= "))
        return false;
    if (pl_source_is_among(s.before, " null NULL "))
        return true;
    pl_source_take(&s, PL_TOKENS("", " . "));
    return pl_source_is_among(s.after, " null NULL ");
}

int pl_script_find_null_comparisons(const struct pl_script *script, struct pl_findings *out)
{
    const struct pl_lua_files *files = pl_script_files(script);

    for (const struct pl_lua_file *file = files->all; file < files->all + files->count; file++) {
        if (file->is_rock || file->problem != NULL)
            continue;
        for (struct pl_source_scan s = pl_source_scan_begin(file->text); pl_source_scan_next(&s);)
            if (is_null_compared(s))
                pl_findings_add(out, 0, file->name,
                                pl_source_line_at(file->text, (size_t)(s.token.data - file->text.data)),
                                "after perilune upgrade, an attribute that is null reads as nil: if this "
                                "compares an attribute, test it for nil too");
    }
    return pl_buf_status(&out->all);
}
