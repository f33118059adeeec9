/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_PAGES_H
#define PL_CLI_SHELL_PAGES_H

#include "protocol/line/line.h"

/**
 * The server answers a read a page at a time, and the END of a page tells where the next begins:
 *
 *     SCAN People                             END {"count":90,"scanned":90,"next":{"Name":"Ada"}}
 *     SCAN People AFTER {"Name":"Ada"}        END {"count":17,"scanned":17}
 *                                                 {"count":107,"scanned":107}   for both
 */

/** True for a read without LIMIT: then all pages are wanted. A search has a limit even without one. */
bool pl_pages_are_all_wanted(const struct pl_line *line);

/** True if the request asks for the number of rows, and not for the rows. */
bool pl_pages_are_only_counted(const struct pl_line *line);

/** Append the request for the page behind the key `next`. `line` is the request for any page of the same read. */
void pl_pages_ask(struct pl_buf *out, const struct pl_line *line, struct pl_bytes next);

/**
 * Add a page's END to `sum`, which is empty or the sum of earlier pages. The key of the next page is not
 * added: it becomes `next`, which is empty at the last page.
 */
void pl_pages_add(struct pl_buf *sum, struct pl_bytes end, struct pl_buf *next);

#endif
