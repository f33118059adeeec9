/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PACER_H
#define PL_STORAGE_STORE_PACER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/**
 * Spreads the writes of flushes and merges over time, so that the journal's syncs do not queue behind them. The worker may write a few
 * bytes for each byte of journal that the shard applies, and never less than a fixed rate. A zeroed pacer never waits.
 */
struct pl_pacer {
    /* Set by the shard's thread. */
    atomic_bool is_on;
    _Atomic uint64_t applied_bytes; /* of the journal; only its growth counts */
    atomic_bool is_hurried; /* somebody waits for the worker: no pauses, and a merge ends its step early */

    /* The worker's. */
    bool lags;       /* merges have fallen behind, so the rate is doubled */
    double slowdown; /* the fixed rate is divided by one plus this */
    int64_t credit_bytes;
    uint64_t seen_bytes, seen_ns; /* at the last refill */
    uint64_t applied_ns;          /* when `applied_bytes` was last seen to grow */
};

/** The most disk space that one call gives back. A file system may tell the disk at once, and the journal's syncs wait for that. */
enum { PL_PACER_FREE_BYTES = 1 << 20 };

/** Worker: sleep until `bytes` more may be written. */
void pl_pacer_spend(struct pl_pacer *pacer, uint64_t bytes);

/**
 * The same for records that went into `cold_bytes` of pages, which may have come from the disk. Those pages lower the fixed rate,
 * but not the rate that follows the clients' writes.
 */
void pl_pacer_spend_cold(struct pl_pacer *pacer, uint64_t bytes, uint64_t cold_bytes);

/** Worker: add the credit that is due at `now_ns`. Only tests need to call it. */
void pl_pacer_refill(struct pl_pacer *pacer, uint64_t now_ns);

static inline bool pl_pacer_is_hurried(const struct pl_pacer *pacer)
{
    return atomic_load_explicit(&pacer->is_hurried, memory_order_relaxed);
}

#endif
