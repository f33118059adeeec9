/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_REQUEST_H
#define PL_MODEL_TEXT_REQUEST_H

#include "model/text/score.h"
#include "model/vector/hits.h"

struct pl_wire_reader;

/** The parts of an operation that only the SEARCH of a text index has, and its cursor. All of them are in the operation's arena. */

#define PL_TEXT_INDEX_HAS_CHANGED "the index has changed during the search: try again"

/** What the hits of a page were scored with. */
struct pl_text_page {
    uint64_t request_hash; /* of all that decides the order of the hits */
    struct pl_text_statistics statistics;
    uint32_t word_count;
    bool has_more;
};

/**
 * A search for only some partitions of a ring needs `page` or `after`. Without both, its reply has the statistics of those
 * partitions and no hits.
 */
struct pl_asked_text {
    struct pl_bytes words; /* from pl_text_query_divide() */
    struct pl_bytes after; /* a cursor; data NULL: none */
    struct pl_bytes snippets[PL_TEXT_FIELDS_MAX];
    uint32_t snippet_count;
    bool match_all;
    const struct pl_text_page *page; /* with the statistics of the whole ring; may be NULL */
};

struct pl_text_plan {
    struct pl_text_query query;
    uint64_t request_hash;
    const struct pl_text_statistics *statistics; /* NULL: the search counts them */
    struct pl_hit after; /* the last hit of the page before; its key is empty on the first page */
};

/** Make `op` a search for what a user has typed. PL_EINVALID with the reply's message if that is too long, PL_ENOMEM. */
int pl_text_request_begin(struct pl_operation *op, struct pl_bytes typed);

/** `name` must live as long as the operation. A repeated one is ignored. PL_EINVALID with the reply's message. */
int pl_text_request_add_snippet(struct pl_operation *op, struct pl_bytes name);

/** Set `plan.text`, when the plan has the index and the condition. PL_EINVALID with the reply's message, PL_ENOMEM. */
int pl_text_request_prepare(struct pl_operation *op);

/** A copy of `page` in the arena. NULL: no memory. */
struct pl_text_page *pl_text_page_copy(const struct pl_text_page *page, struct pl_arena *arena);

/** False if the successful reply of a text search is its last page. */
static inline bool pl_text_has_cursor(const struct pl_reply *reply)
{
    return reply->text_page->has_more && reply->text.len > 0;
}

/** Append the cursor for the page after this reply, in base64. */
void pl_text_cursor_write(const struct pl_reply *reply, struct pl_buf *out);

/* For model/wire_format.h. The fields are pointers to a struct pl_asked_text, and to a struct pl_text_page. */
void pl_text_request_put(struct pl_buf *out, const void *field);
void pl_text_request_take(struct pl_wire_reader *r, void *field);
void pl_text_page_put(struct pl_buf *out, const void *field);
void pl_text_page_take(struct pl_wire_reader *r, void *field);

#endif
