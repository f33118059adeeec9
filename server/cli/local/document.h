/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_DOCUMENT_H
#define PL_CLI_LOCAL_DOCUMENT_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/error.h"

/**
 * A file of YAML or JSON, as a tree whose elements know their lines. Numbers and booleans are text, because templates write
 * them both with and without quotes. CloudFormation's short tags are expanded: `!Sub x` becomes `{"Fn::Sub": x}`.
 *
 * An alias shares the children of its anchor, so a small file can be a huge tree. Whoever walks the tree must count its steps.
 */
struct pl_document {
    const char *path;
    bool is_json;
    const struct pl_element *root; /* NULL: the file is empty */
};

struct pl_element {
    enum pl_element_kind { PL_ELEMENT_NULL, PL_ELEMENT_TEXT, PL_ELEMENT_LIST, PL_ELEMENT_MAP } kind;
    uint32_t line;    /* from 1. For a member of a map, the line of its name */
    const char *name; /* empty unless it is a member of a map */
    const char *text; /* empty unless it is PL_ELEMENT_TEXT */
    const struct pl_element *first, *next;
    const struct pl_document *document;
};

enum { PL_DOCUMENT_BYTES_MAX = 64 << 20 };

/** Fill the empty `out` with a file's text, and a zero byte. Fails as pl_file_read(), or with PL_ECONFIG if the text has one. */
int pl_document_read_text(const char *path, struct pl_buf *out, struct pl_reason *why);

/**
 * Read a file. The tree and a copy of `path` are in `arena`, and the elements point to `out`. PL_ECONFIG: the message names
 * the file and, for a syntax error, the line. PL_ENOMEM.
 */
int pl_document_read(const char *path, struct pl_arena *arena, struct pl_document *out,
                     struct pl_reason *why);

/** The first member of that name, or NULL. `map` may be NULL or of another kind. */
const struct pl_element *pl_element_member(const struct pl_element *map, const char *name);

/** A copy that ends with a zero byte. NULL: no memory. */
char *pl_document_copy_text(struct pl_arena *arena, struct pl_bytes text);

/** `element` may be NULL. */
static inline bool pl_element_is(const struct pl_element *element, enum pl_element_kind kind)
{
    return element != NULL && element->kind == kind;
}

/** The first child, or NULL. `element` may be NULL. */
static inline const struct pl_element *pl_element_first(const struct pl_element *element)
{
    return element == NULL ? NULL : element->first;
}

#endif
