/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_FORMAT_GUNZIP_H
#define PL_CLI_FORMAT_GUNZIP_H

#include "cli/format/file.h"

/**
 * The bytes of a file, decompressed if it is gzip. zlib's gzread() ends without an error where a member is followed
 * by anything but another one, so rows that were appended, or lie behind a damaged header, would be lost.
 */
struct pl_gunzip;

/** Reads from where `fd` stands, and owns it on success. `name` is kept, for sentences. NULL: out of memory. */
struct pl_gunzip *pl_gunzip_open(int fd, const char *name);
void pl_gunzip_close(struct pl_gunzip *gunzip);

/** From now on call `pause` whenever the file has had nothing to read for a second. Its failure is that of the read. */
void pl_gunzip_report_pauses(struct pl_gunzip *gunzip, int (*pause)(void *state, struct pl_reason *why),
                             void *state);

/** Append `len` bytes, or fewer at the end of the file. PL_ECORRUPT: damaged gzip. */
int pl_gunzip_read(struct pl_gunzip *gunzip, unsigned len, struct pl_buf *out, struct pl_reason *why);

/** Back to where it was opened. Fails for a pipe. */
int pl_gunzip_rewind(struct pl_gunzip *gunzip, struct pl_reason *why);

#endif
