/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_TRANSLATION_H
#define PL_PROTOCOL_DAX_TRANSLATION_H

#include "protocol/dax/dax.h"
#include "protocol/dax/token.h"

/**
 * What the files of this codec share. The first failure is noted in the call. From then on every token is PL_CBOR_BAD
 * and every sequence is at its end, so the callers check only once, when they are finished.
 */

/** A batch or transaction has at most so many tables or items. */
enum { PL_DAX_PARTS_MAX = 100 };

struct pl_dax_table {
    struct pl_dax_table *next;
    struct pl_bytes name;
    struct pl_key_attribute keys[2];
    uint32_t key_count;
};

/** One step of a document path. */
struct pl_dax_step {
    struct pl_dax_step *next;
    struct pl_bytes name;
    bool is_index;
    uint32_t index;
};

struct pl_dax_path {
    struct pl_dax_path *next;
    struct pl_dax_step *steps; /* the first one is a name */
};

/** What the reply needs to know about a request, a table of a batch, or an item of a transaction. */
struct pl_dax_part {
    struct pl_dax_part *next;
    const struct pl_dax_table *table;
    struct pl_dax_path *projection; /* NULL: none */
};

/** The elements of an array, or the pairs of a map, that are still to be read. */
struct pl_dax_sequence {
    uint64_t left;
    bool is_indefinite;
    uint64_t taken; /* including the current one */
};

/** Note `rc`, unless it is 0 or there was a failure before. `message` may be NULL. */
void pl_dax_fail(struct pl_dax_call *call, int rc, const char *message);
/** Fail with "... expected WHAT". */
void pl_dax_unexpected(struct pl_dax_call *call, const char *what);
/** Fail if the JSON has outgrown the limit of a request. A byte of CBOR can become many. */
void pl_dax_limit_size(struct pl_dax_call *call);
/** The first failure, or the lack of memory in one of the buffers. */
int pl_dax_status(struct pl_dax_call *call);
/** Zeroed memory from `scratch`. NULL after a failure. */
void *pl_dax_allocate(struct pl_dax_call *call, size_t count, size_t size);

/* Each of these steps over what it reads at the front of `*in`. */

/** The parts of an indefinite string are joined. */
struct pl_cbor_token pl_dax_take(struct pl_dax_call *call, struct pl_bytes *in);
/** False, with nothing read, if something else comes. */
bool pl_dax_take_null(struct pl_bytes *in);
/** Text or bytes: clients use both for names. */
struct pl_bytes pl_dax_take_string(struct pl_dax_call *call, struct pl_bytes *in);
/** An integer from 0 to `max`, or a boolean as 0 or 1. */
uint64_t pl_dax_take_unsigned(struct pl_dax_call *call, struct pl_bytes *in, uint64_t max);
int64_t pl_dax_take_integer(struct pl_dax_call *call, struct pl_bytes *in);
/** Any complete value, as it is encoded. */
struct pl_bytes pl_dax_take_raw(struct pl_dax_call *call, struct pl_bytes *in);

/** `type` is PL_CBOR_ARRAY or PL_CBOR_MAP. */
struct pl_dax_sequence pl_dax_enter(struct pl_dax_call *call, struct pl_bytes *in, enum pl_cbor_type type);
bool pl_dax_next(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence);
/** Fail unless there is a next element. */
void pl_dax_require_next(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence);
/** Fail unless the sequence is at its end. */
void pl_dax_leave(struct pl_dax_call *call, struct pl_bytes *in, struct pl_dax_sequence *sequence);

/* Writing JSON. */

static inline void pl_dax_print(struct pl_buf *out, const char *text)
{
    pl_buf_append_bytes(out, pl_str(text));
}

/** A comma, unless this is the beginning of `out`, an object or an array. */
void pl_dax_print_comma(struct pl_buf *out);
/** The name of an object's member, with its comma and colon. */
void pl_dax_print_member(struct pl_buf *out, const char *name);
void pl_dax_print_unsigned(struct pl_buf *out, uint64_t number);
/** Fails unless `text` is UTF-8. */
void pl_dax_print_string(struct pl_dax_call *call, struct pl_buf *out, struct pl_bytes text);

/** NULL: the call has not met this table. */
const struct pl_dax_table *pl_dax_find_table(const struct pl_dax_call *call, struct pl_bytes name);
/** Copies the names. NULL after a failure. */
const struct pl_dax_table *pl_dax_add_table(struct pl_dax_call *call, struct pl_dax_table table);

#endif
