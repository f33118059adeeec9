/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_ALLOWANCE_H
#define PL_MODEL_ALLOWANCE_H

#include "base/bytes.h"
#include "base/error.h"

#include <stdatomic.h>

/**
 * What a provisioned table or global index may still use: a token bucket that fills at its rate and holds 300
 * seconds' worth. Nothing has to fill it. It stores one moment: the one at which the bucket is empty. The
 * units that gathered since then can be used, and using them moves that moment forward:
 *
 *     ────────●───────────────────────────▲──── time      ●  empty      ▲  now
 *             └─── so much is there ──────┘
 *
 * A request is admitted while there are any units. Its cost is taken afterwards, when it is known. So the
 * moment can lie in the future: that is debt, and no request is admitted before it.
 *
 * It begins full. It is not stored, so after a restart it is full again, whatever was used or owed before.
 *
 * Where the rate is only described, every request is admitted. What it used is taken all the same, so that it
 * can be shown, but makes no debt.
 *
 * Shared by all threads and by all versions of a table: one atomic word, no lock.
 *
 * It holds the table's whole rate. In a ring, the nodes also charge what the others have used (model/limiters.h).
 */
enum {
    PL_ALLOWANCE_BURST_S = 300,
    PL_ALLOWANCE_REMOTE_DEBT_S = 30, /* the most debt that the charges of other nodes can make */
};

struct pl_allowance {
    _Atomic uint64_t units;     /* a second; 0: none provided yet */
    _Atomic int64_t empty_ns;   /* monotonic */
    _Atomic uint64_t throttled; /* requests that were not admitted */
    atomic_bool described;      /* false: enforced */

    /* For reports to other nodes. */
    bool is_in_cluster;          /* set before other threads see it */
    _Atomic uint64_t unreported; /* half units */
    uint64_t reported_throttled;
    bool has_heard;
    int64_t heard_empty_ns; /* the latest that another node has reported since this one's last report */
};

/** Reads and writes have separate units and separate cache lines. Each holder has one reference. */
struct pl_allowances {
    atomic_uint references;
    struct pl_allowance read;
    char apart[64];
    struct pl_allowance write;
};

/** With one reference. NULL: no memory. */
struct pl_allowances *pl_allowances_new(void);
struct pl_allowances *pl_allowances_ref(struct pl_allowances *allowances);
void pl_allowances_unref(struct pl_allowances *allowances); /* NULL is allowed */

/**
 * Provide `units` a second from now on. The first time, the bucket is full. At another rate it keeps what it
 * held, up to the new maximum. One thread at a time.
 */
void pl_allowance_provision(struct pl_allowance *allowance, uint64_t units, uint64_t now_ns);

/** Set whether the rate is a limit; at first it is. This and all functions below may be called by any thread. */
void pl_allowance_enforce(struct pl_allowance *allowance, bool enforced);

/** Is there anything left for work that can wait? A false answer is not counted in `throttled`. */
bool pl_allowance_has_any(const struct pl_allowance *allowance, uint64_t now_ns);

/** True while there are any units. A false answer is counted in `throttled`. */
bool pl_allowance_admits(struct pl_allowance *allowance, uint64_t now_ns);

/** Take what a request cost, even if that makes debt. */
void pl_allowance_take(struct pl_allowance *allowance, uint64_t halves, uint64_t now_ns);

/** The half units that are left. Negative: debt. */
int64_t pl_allowance_left(const struct pl_allowance *allowance, uint64_t now_ns);

/* ---- between nodes: one thread at a time, also with pl_allowance_provision() ---- */

struct pl_allowance_report {
    uint64_t units;  /* the sender's rate */
    uint64_t halves; /* taken there since its last report */
    int64_t left_ns; /* what is left there, as time at that rate. Negative: debt */
};

/**
 * Make the next report. If another node has reported that it has less left, this allowance is lowered to that first. False:
 * the rate is only described, or nothing was taken or throttled since the last report.
 */
bool pl_allowance_report(struct pl_allowance *allowance, uint64_t now_ns, struct pl_allowance_report *out);

/** Take what another node has used. */
void pl_allowance_hear(struct pl_allowance *allowance, const struct pl_allowance_report *report,
                       uint64_t now_ns);

#endif
