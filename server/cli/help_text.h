/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_HELP_TEXT_H
#define PL_CLI_HELP_TEXT_H

#include <stdio.h>

/**
 * Let `print` write a help text, which reaches `out` wrapped to the width of the terminal. If `out` is no terminal, the
 * text stays as it is, so that grep and the shells' completion find each flag with its meaning on one line.
 *
 * The text is ASCII. A line with a gap of two or more spaces is a row: a flag or a command, and then its meaning.
 */
void pl_help_text_show(FILE *out, void (*print)(const void *subject, FILE *out), const void *subject);

#endif
