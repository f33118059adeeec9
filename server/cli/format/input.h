/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_INPUT_H
#define PL_CLI_FORMAT_INPUT_H

#include "cli/format/file.h"

#include <iconv.h>

/**
 * A text file, read in lines or in pieces of any length:
 *
 *     file ─▸ gunzip, if it is gzip ─▸ to UTF-8, if another encoding is named ─▸ lines
 *
 * Lines end with LF, CR LF or CR. A byte-order mark is dropped. Text that is taken for UTF-8 is not checked.
 */
struct pl_input {
    const char *name; /* for sentences */
    uint64_t line;    /* how many lines were consumed */

    struct pl_gunzip *file;
    const char *encoding; /* NULL: UTF-8 */
    iconv_t converter;    /* NULL: none */
    struct pl_buf raw, text;
    size_t taken_bytes; /* of `text` */
    bool ended;         /* nothing follows `text` */
    bool is_pipe;
    FILE *copy; /* the text that a pipe has delivered so far; NULL unless it must be read again */
};

enum { PL_INPUT_LINE_BYTES_MAX = 16 << 20 };

#define PL_INPUT_NOT_UTF8                                                                                    \
    "the file is not UTF-8: save it as UTF-8, or name its encoding, such as --encoding UTF-16 or "           \
    "--encoding windows-1252"

/** `path` (NULL: standard input) and `encoding` (NULL: UTF-8) must outlive `input`. Close it after a failure too. */
int pl_input_open(struct pl_input *input, const char *path, const char *encoding, struct pl_reason *why);
void pl_input_close(struct pl_input *input);

/** 1 and a line with its end, good until the next call; 0 at the end; or a failure. PL_ELIMIT: the line is too long, and was not consumed. */
int pl_input_next(struct pl_input *input, struct pl_bytes *line, struct pl_reason *why);

/** Consume a line of any length without holding it in memory. */
int pl_input_skip_line(struct pl_input *input, struct pl_reason *why);

/** The text that was read ahead and is not consumed yet. The view is valid until more is read. */
struct pl_bytes pl_input_buffered(const struct pl_input *input);
/** Read further ahead. Not allowed once `ended` is set. */
int pl_input_fill(struct pl_input *input, struct pl_reason *why);
/** Consume `len` buffered bytes, and count their line ends. */
void pl_input_consume(struct pl_input *input, size_t len);

/** Call this before anything is consumed. A pipe is then copied to a temporary file while it is read. */
int pl_input_allow_rewind(struct pl_input *input, struct pl_reason *why);
int pl_input_rewind(struct pl_input *input, struct pl_reason *why);

struct pl_bytes pl_input_without_line_end(struct pl_bytes line);

/** `text` is the beginning of the input. PL_EINVALID: its first line has a zero byte, or bytes that are not UTF-8. */
int pl_input_check_first_line(const struct pl_input *input, struct pl_bytes text, struct pl_reason *why);

#endif
