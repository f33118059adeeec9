/* SPDX-License-Identifier: MIT */
#ifndef PL_FORMAT_INPUT_H
#define PL_FORMAT_INPUT_H

#include "format/file.h"

#include <iconv.h>

/**
 * A text file, line by line:
 *
 *     file ─▸ gunzip, if it is gzip ─▸ to UTF-8, if it is UTF-16, UTF-32 or a named encoding ─▸ lines
 *
 * Lines end with LF, CR LF or CR. A byte-order mark is dropped. Text that is taken for UTF-8 is not checked.
 */
struct pl_input {
    const char *name; /* for sentences */
    uint64_t line;    /* the number of the last one that was given */

    struct pl_gunzip *file;
    const char *encoding; /* NULL: UTF-8 */
    iconv_t converter;    /* NULL: none */
    struct pl_buf raw, text;
    size_t taken_bytes; /* of `text` */
    bool ended;
};

enum { PL_INPUT_LINE_BYTES_MAX = 16 << 20 };

/**
 * `path` (NULL: standard input) and `encoding` (NULL: found out) are kept. With `rewinds`, a pipe is copied to a
 * temporary file first. Close it after a failure too.
 */
int pl_input_open(struct pl_input *input, const char *path, const char *encoding, bool rewinds,
                  struct pl_reason *why);
void pl_input_close(struct pl_input *input);

/** 1 and a line with its end, good until the next call; 0 at the end; or a failure. */
int pl_input_next(struct pl_input *input, struct pl_bytes *line, struct pl_reason *why);

int pl_input_rewind(struct pl_input *input, struct pl_reason *why);

struct pl_bytes pl_input_without_line_end(struct pl_bytes line);

#endif
