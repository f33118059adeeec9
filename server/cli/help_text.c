/* SPDX-License-Identifier: MIT */
#include "cli/help_text.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

enum { COLUMNS_USUAL = 80, HANGING_INDENT = 6 };

/* The cursor is in column `at`. A word that is longer than a line stays whole. */
static void print_words(const char *words, int at, int indent, int columns, FILE *out)
{
    for (const char *word = words; *word != '\0'; word += strspn(word, " ")) {
        int len = (int)strcspn(word, " ");

        if (word != words && at + 1 + len > columns)
            at = fprintf(out, "\n%*s", indent, "") - 1;
        else if (word != words)
            at += fprintf(out, " ");
        at += fprintf(out, "%.*s", len, word);
        word += len;
    }
    fputc('\n', out);
}

/* If the flags take more than half of the width, their meanings go below them. */
static void print_line(char *line, int columns, FILE *out)
{
    int indent = (int)strspn(line, " ");
    char *gap = strstr(line + indent, "  ");
    int meaning_at = gap != NULL ? (int)(gap - line) + (int)strspn(gap, " ") : indent;

    if (meaning_at <= columns / 2) {
        fprintf(out, "%.*s", meaning_at, line);
        print_words(line + meaning_at, meaning_at, gap != NULL ? meaning_at : HANGING_INDENT, columns, out);
    } else {
        fprintf(out, "%.*s\n%*s", gap != NULL ? (int)(gap - line) : 0, line, HANGING_INDENT, "");
        print_words(line + meaning_at, HANGING_INDENT, HANGING_INDENT, columns, out);
    }
}

void pl_help_text_show(FILE *out, void (*print)(const void *subject, FILE *out), const void *subject)
{
    struct winsize size;
    char *text = NULL;
    size_t len;
    FILE *held = ioctl(fileno(out), TIOCGWINSZ, &size) == 0 ? open_memstream(&text, &len) : NULL;

    if (held != NULL)
        print(subject, held);
    if (held == NULL || fclose(held) != 0) {
        print(subject, out);
    } else {
        for (char *rest = text, *line = strsep(&rest, "\n"); rest != NULL; line = strsep(&rest, "\n"))
            print_line(line, size.ws_col > 0 ? size.ws_col : COLUMNS_USUAL, out);
    }
    free(text);
}
