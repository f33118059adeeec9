/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_SOURCE_H
#define PL_CLI_SHELL_SOURCE_H

#include "base/error.h"
#include "cli/shell/statement.h"

/**
 * Reads statements from a file, a pipe or an argument, one after the other. The memory does not grow with
 * their number.
 */
struct pl_source {
    const char *name; /* of the file, for errors; NULL: errors name no file */
    int fd;           /* -1: the whole text is in memory */
    struct pl_buf input;
    size_t taken_bytes; /* of the input */
    uint64_t line;      /* lines taken */
    bool after_return;  /* the last of them ended with a carriage return */
    bool at_end;
    struct pl_statement statement;
};

/** "-" is standard input. PL_EIO, with a sentence, when it cannot be opened. */
int pl_source_open(struct pl_source *source, const char *path, struct pl_reason *why);

/** A pipe at standard input. Errors do not say where a statement stands in it. */
void pl_source_open_pipe(struct pl_source *source);

/** The text of an argument, in which lines may have tags. */
void pl_source_open_text(struct pl_source *source, const char *text);

void pl_source_close(struct pl_source *source);

enum pl_source_state { PL_SOURCE_STATEMENT, PL_SOURCE_NOT_YET, PL_SOURCE_END, PL_SOURCE_FAILED };

/**
 * The next statement, in source->statement until the next call. Without `wait`, the result is NOT_YET when
 * this would have to wait for more text. FAILED, with a sentence, when the text cannot be read.
 */
enum pl_source_state pl_source_next(struct pl_source *source, bool wait, struct pl_reason *why);

#endif
