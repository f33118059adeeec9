/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TEXT_SEARCH_H
#define PL_ENGINE_TEXT_SEARCH_H

#include "engine/text/copies.h"
#include "model/operation.h"
#include "storage/store/cold_alert.h"

/**
 * One prepared SEARCH of a text index, on the partitions that it is sent for. It runs in slices, and holds no lock and no snapshot
 * between them.
 *
 *     hold a copy ─▸ let it catch up ─▸ rank ─▸ read the candidates, the best first, until the page is full
 *
 * An item may change after it was ranked. So the condition and the attributes come from the item, and a changed text is scored again.
 */
struct pl_text_search;

/** How long a search waits for a load before it fails with PL_EOVERLOAD. */
enum { PL_TEXT_WAIT_S = 10 };

/** The search uses `op` until it is freed. PL_ETHROUGHPUT with the reply's message; PL_ENOMEM. */
int pl_text_search_new(struct pl_text_copies *copies, struct pl_operation *op, struct pl_text_search **out);
/** NULL is allowed. */
void pl_text_search_free(struct pl_text_search *search);

/** About how much memory it holds between two slices. */
size_t pl_text_search_bytes(const struct pl_text_search *search);

/**
 * Work for about `time_ns`. Any thread may do the next slice. Returns an enum pl_text_progress. When it is done, the reply has its hits
 * (model/vector/hits.h) and its `text_page`. PL_ENOTLEADER: a partition has moved meanwhile, so it must be sent again. PL_EINVALID,
 * PL_ELIMIT and PL_EOVERLOAD with the reply's message; PL_ENOMEM, PL_EIO, PL_ECORRUPT.
 *
 * A thread that has other work passes its `alert`. That makes the slice brief, so it also stops before an item that is not cached,
 * or takes long to read.
 */
int pl_text_search_run(struct pl_text_search *search, uint64_t time_ns, struct pl_cold_alert *alert);

#endif
