/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_ADDITIONS_H
#define PL_NODE_PROCEDURE_ADDITIONS_H

#include "engine/records/addition_mark.h"
#include "model/tables.h"
#include "model/transaction.h"

/**
 * Recognizes the additions that an earlier attempt at the same stream record has stored.
 *
 * An *addition* is an update that adds to a number or appends to a list. No condition proves that it is refused the
 * second time, because other writers can come between two attempts. So a run in autocommit mode stores a *mark* for
 * each addition that it makes, and a later attempt learns those marks before it begins.
 *
 * A retry can take another path, and its values can differ. So neither its position nor its amounts identify an
 * addition, and any addition to an item with marks is suspect. It is new only if the run has *met* all those marks, and
 * it has neither the guard nor the receipt of one. Otherwise it counts as marked.
 *
 *     guard     The request's token. Without one, the paths that the addition changes, and the request's guarding
 *               conditions with their keys and values.
 *     receipt   The item that the request creates under attribute_not_exists, if there is exactly one.
 *     met       The run has asked for an addition with the mark's guard or receipt, or has got that receipt by its key.
 *               A query does not count, because it also finds receipts with random keys, which guard nothing.
 *
 * A function that searches for a free receipt asks for such a new addition, just like one that books its next line. Only
 * its author can tell the two apart, so the addition is stored, and the trigger logs a warning.
 *
 * Ids are hashes of 64 bits.
 */
enum { PL_ADDITION_MARKS_MAX = 100000 }; /* of one record */

struct pl_additions {
    /* How many more marks the record may get. Further additions count as unconditional. */
    uint32_t room;
    bool has_earlier;    /* marks were learned */
    bool would_repeat;   /* the run was stopped because it would have stored a marked addition */
    bool has_added_more; /* the run has made a new addition to an item with earlier marks */
    /* The marks that the last request would need, for those of its additions that have none. */
    struct pl_addition_mark wanted[PL_TRANSACTION_CHILDREN_MAX];
    uint32_t wanted_count;
    uint64_t excused_ns; /* spent on marks, and not yet added to the time limit of a run */

    /* Private: a hash table of the learned ids, and of the run's marks. The run's time limit bounds it. */
    struct pl_addition_entry *entries;
    size_t entry_count, capacity;
    struct pl_buf earlier; /* private: the learned marks, in a list for each item */
};

/** What a request means for a retry of its run. */
struct pl_addition_check {
    bool adds;
    /* It has a token, or a condition that is meant to fail the second time. So it is worth a retry, and gets marks. */
    bool is_guarded;
    /* An earlier attempt may have stored one of its additions, and no token stops a repeat. It must not be stored. */
    bool is_marked;
    bool adds_more; /* it has a new addition to an item with earlier marks */
};

/** Forget everything, and free the memory. The result is ready for a run that may make no marks. */
void pl_additions_clear(struct pl_additions *additions);

/** Learn a mark of an earlier attempt. `state` is the additions, as for pl_addition_marks_each(). PL_ENOMEM. */
int pl_additions_learn(void *state, const struct pl_addition_mark *mark);

/**
 * Check an unprepared request. Call it once for each request of the run, in order. `appends` says for each of its parts whether
 * it appends by an index (appends.h). PL_ENOMEM.
 */
int pl_additions_check(struct pl_additions *additions, const struct pl_tables *tables,
                       struct pl_operation *request, const bool *appends, int64_t now_ms,
                       struct pl_addition_check *out);

/** The marks in `wanted` have been stored, or removed again. */
void pl_additions_note_marks(struct pl_additions *additions, bool are_stored);

/** Look for receipts among the items that a successful request has got. */
void pl_additions_note_reads(struct pl_additions *additions, struct pl_operation *request);

#endif
