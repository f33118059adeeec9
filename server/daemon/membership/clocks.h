/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_MEMBERSHIP_CLOCKS_H
#define PL_DAEMON_MEMBERSHIP_CLOCKS_H

#include "base/trusted_clock.h"
#include "daemon/membership/roster.h"

#include <stdatomic.h>

/**
 * The members' wall clocks, compared. One that is ahead would delete what is not due. One that is behind would give tokens and
 * stream records a time by which the next leader finds them old.
 *
 * The *agreed time* is the median, when most clocks are near it. It is carried on by the monotonic clock, so a jump of this
 * machine's wall clock shows at once, and not only with the next comparison.
 *
 * Histories need more than that, because a restore shows an error of milliseconds. So the nodes ask each other for the time
 * (clock_call.h). A clock was read between the question and the answer, which gives a span for it that no delay makes wrong. The
 * median lies between the median of the lower ends and that of the upper ends, and this machine's clock is used only if it does too.
 * Of two clocks the earlier one counts, because a restore lacks no write whose time is too early. But two clocks that were within half
 * a second keep their time until both have stepped.
 *
 * Until the answers have come, only statuses count, and this machine's clock is used within half a second of their median. Such
 * a reading is too low by the time that it has travelled, so the agreed time follows a lower median only if that lasts.
 */

/** Of a node's wall clock minus the monotonic clock here. */
struct pl_clock_span {
    uint16_t node;
    int64_t low_ms, high_ms;
    uint64_t measured_ms; /* monotonic */
};

struct pl_clocks {
    struct pl_clock machine;
    uint64_t began_ms;
    _Atomic int64_t agreed_offset_ms;         /* from the monotonic clock */
    _Atomic int64_t tolerance_ms;             /* this machine's clock is used while it is so near that */
    uint64_t lower_since_ms;                  /* since then all medians were below it; 0: the last was not */
    int agreeing;                             /* clocks that were near the median at the last comparison */
    unsigned confirmations;                   /* of an operator, as far as they were acted on */
    struct pl_clock_span spans[PL_PEERS_MAX]; /* kept while their nodes are missing; `node` 0: unused */
};

enum { PL_CLOCKS_WAIT_MS = 10000 }; /* after a start, for the clocks of members without a vote */

enum pl_clock_verdict {
    PL_CLOCK_UNCOMPARED, /* too few others have been heard since the start */
    PL_CLOCK_RIGHT,
    PL_CLOCK_WRONG,    /* most agree on another time */
    PL_CLOCK_DISPUTED, /* no time has a majority */
};

void pl_clocks_init(struct pl_clocks *clocks, struct pl_clock machine);

/** Monotonic. */
uint64_t pl_clocks_now_ms(const struct pl_clocks *clocks);

/** The node's clock shows this now. */
void pl_clocks_note(const struct pl_clocks *clocks, struct pl_roster_node *node, int64_t wall_ms);

/** The node's clock has shown this since `asked_ms`, which is monotonic. */
void pl_clocks_measure(struct pl_clocks *clocks, uint16_t node, int64_t wall_ms, uint64_t asked_ms);

/** True if the node's last status fits what was measured of its clock. A step or a delay makes it false. */
bool pl_clocks_is_measured(struct pl_clocks *clocks, const struct pl_roster_node *node);

/** Read this machine's clock, judge it, and renew the agreed time if there is one. One thread at a time. */
enum pl_clock_verdict pl_clocks_compare(struct pl_clocks *clocks, struct pl_roster *roster);

/** Like pl_clocks_compare(), and report the result to `trust`, whose source is pl_clocks_corrected(). */
enum pl_clock_verdict pl_clocks_report(struct pl_clocks *clocks, struct pl_roster *roster,
                                       struct pl_trusted_clock *trust);

/** The machine's clock while that is near the time that was agreed last, else that time. Any thread, as long as `clocks` lives. */
struct pl_clock pl_clocks_corrected(struct pl_clocks *clocks);

#endif
