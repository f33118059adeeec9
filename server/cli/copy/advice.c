/* SPDX-License-Identifier: MIT */
#include "cli/copy/advice.h"

#include "cli/copy/schema.h"
#include "cli/transfer/progress.h"

void pl_copy_append_word(struct pl_buf *command, const char *word)
{
    static const char plain[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_/:=+,";
    bool needs_quotes = word[strspn(word, plain)] != '\0';

    pl_buf_append(command, " '", 1 + needs_quotes);
    for (const char *at = word; *at != '\0'; at++)
        pl_buf_append_bytes(command, *at == '\'' ? pl_str("'\\''") : pl_bytes(at, 1));
    pl_buf_append(command, "'", needs_quotes);
}

/* Takes `flags`. `only` may be NULL. */
static void print_command(const struct pl_copy *copy, struct pl_buf *flags, const struct pl_copy_table *only)
{
    bool has_separator = false;

    for (const struct pl_copy_table *table = copy->tables; table < copy->tables + copy->table_count;
         table++) {
        const char *source = table->sides[PL_COPY_SOURCE].name, *target = table->sides[PL_COPY_TARGET].name;

        if (only != NULL && table != only)
            continue;
        if (source[0] == '-' && !has_separator)
            pl_copy_append_word(flags, "--");
        has_separator |= source[0] == '-';
        pl_copy_append_word(flags, source);
        if (strcmp(source, target) != 0)
            pl_buf_append_format(flags, "=%s", target);
    }
    if (!flags->failed && !copy->lasting_flags.failed)
        pl_progress_note("  perilune copy%.*s%.*s", (int)copy->lasting_flags.len, copy->lasting_flags.data,
                         (int)flags->len, flags->data);
    pl_buf_deinit(flags);
}

void pl_copy_advise_repair(const struct pl_copy *copy, const struct pl_copy_table *table, bool keeps_progress)
{
    const struct pl_copy_options *options = &copy->options;
    struct pl_buf flags = { 0 };
    bool follows = false;

    for (size_t i = 0; i < copy->table_count && options->follows; i++)
        follows |= pl_copy_schema_has_stream(&copy->tables[i]);
    if (keeps_progress && options->progress_path != NULL) {
        pl_copy_append_word(&flags, "--progress");
        pl_copy_append_word(&flags, options->progress_path);
    }
    if (follows && options->quiet_s != 0)
        pl_buf_append_format(&flags, " --until-quiet %u", options->quiet_s);
    pl_buf_append_bytes(&flags, pl_str(follows ? " --follow --repair" : " --repair"));
    print_command(copy, &flags, follows ? NULL : table);
}

void pl_copy_advise_verify(const struct pl_copy_table *table)
{
    struct pl_buf flags = { 0 };

    pl_copy_append_word(&flags, "--verify");
    print_command(table->copy, &flags, table);
}
