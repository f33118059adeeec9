/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_STREAM_LANE_H
#define PL_NODE_STREAM_LANE_H

#include "base/trusted_clock.h"
#include "engine/records/backlog.h"
#include "model/table.h"

/**
 * A lane is one slot of one partition as one trigger processes it. Records come in, in order. The lane
 * decides which of them to run next, and what to do when that fails. It has no clock, no snapshot and no
 * script. Its driver asks pl_lane_next() and reports the result, so a test needs neither threads nor waiting.
 *
 *        saved           position            looked
 *     ─────┼────────────────┼─ ■ ■ ■ ■ ■ ■ ─────┼──────▸ sequence numbers
 *          checkpoint       done, or not ours   read so far; the records between are held, at most a batch of them
 *
 * Failures: a failed window of several records is halved, and its halves run in order, until a single record
 * fails. That one is run again after a pause, which doubles each time. After `retries` times, or when it is
 * older than `max_age_s`, or has failed for as long as the stream's retention, it becomes a dead letter. Records
 * after it wait; other lanes do not.
 *
 *     8 fail ─▸ first 4 pass ─▸ next 2 fail ─▸ 1 passes ─▸ 1 fails, again, again ─▸ dead letter ─▸ last 2 pass
 */
enum {
    PL_LANE_BYTES_MAX = 4 << 20,  /* of held records, but one record is always taken */
    PL_LANE_SKIPPED_MAX = 10000,  /* after so many skipped records the checkpoint is moved just for them */
    PL_LANE_LOST_MAX = 100,       /* dead letters in one change */
    PL_LANE_PAUSE_FIRST_MS = 100, /* before the first retry; doubled for each one after it */
    PL_LANE_PAUSE_MAX_MS = 60 * 1000,
    PL_LANE_DEPTH_MAX = 16, /* of a cascade: triggers whose writes run other triggers */
    PL_LANE_ENDS_MAX = 64,
};

/** The error of a dead letter begins with this if a run of 0.6.0 or older has stored additions. Stored letters are recognized by it, so it cannot change. */
#define PL_LANE_PARTLY_APPLIED "partly applied, so a replay would repeat its additions: "
#define PL_LANE_INTERRUPTED    PL_LANE_PARTLY_APPLIED "the run was interrupted in autocommit mode"

/** Views into the lane's own memory, until it has passed them. */
struct pl_lane_record {
    struct pl_bytes value; /* as in the stream */
    struct pl_stream_record record;
    bool is_filtered; /* the filter has rejected it in its last run. The driver sets this */
};

struct pl_lane {
    const struct pl_trigger *rules; /* outlive the lane */
    struct pl_trusted_clock *trust; /* gives the ages of records; may be NULL */
    uint64_t saved, position, looked;
    bool must_save;   /* the checkpoint is moved for the skipped records, however few they are */
    uint64_t skipped; /* records since `saved` that were passed without being run */

    /* Held: records[first] up to records[count], in `arena`. */
    struct pl_arena arena;
    struct pl_lane_record *records;
    uint32_t first, count, room;
    size_t held_bytes;
    uint64_t window_end_ns; /* until then the first of them waits for more */

    uint32_t ends[PL_LANE_ENDS_MAX]; /* of the windows that a failed one was cut into, innermost last */
    uint32_t end_count;
    uint32_t attempts;        /* of the record alone at the front */
    int64_t failing_since_ms; /* when that record first failed, perhaps before a restart; 0: it has not */
    uint32_t pauses;          /* failures in a row: each pause is longer */
    uint64_t due_ns;          /* the error of the record at the front, or of the window; NULL: none */
    uint64_t partly_applied;  /* the sequence number of a record that must not run again; 0: none */
    uint32_t lost;            /* records at the front that become dead letters next */
    struct pl_reason *error;  /* ours: of the record at the front, or of the window; NULL: none */
};

enum pl_lane_step {
    PL_LANE_IDLE,        /* until more is applied than `looked`, or `must_save` is set */
    PL_LANE_WAIT,        /* until `due_ns`, whatever is applied meanwhile */
    PL_LANE_READ,        /* records after `looked`, while pl_lane_has_room() */
    PL_LANE_RUN,         /* records[first] up to pl_lane_end() */
    PL_LANE_DEAD_LETTER, /* records[first] up to pl_lane_end() become dead letters; pl_lane_error() says why */
    PL_LANE_SAVE, /* nothing to run, but a restart would have to read many records again: move the checkpoint to `position` */
};

/** Stands at `saved`, which the checkpoint says. */
void pl_lane_init(struct pl_lane *lane, const struct pl_trigger *rules, uint64_t saved);
void pl_lane_deinit(struct pl_lane *lane);

/** What to do now. `applied`: the last sequence number that can be read. With `wall_ms` 0, here and below, nothing is too old. */
enum pl_lane_step pl_lane_next(struct pl_lane *lane, uint64_t applied, uint64_t now_ns, int64_t wall_ms);

/** The trigger as it runs in `region`: without events if it belongs to another. Empty: the database is in no region. */
struct pl_trigger pl_lane_rules(const struct pl_trigger *trigger, struct pl_bytes region);

/** True if a restart would read records again that the lane has passed. */
bool pl_lane_has_unsaved(const struct pl_lane *lane);
bool pl_lane_has_room(const struct pl_lane *lane);
/** Hold a copy of the record, whose views are into `value`. PL_ENOMEM: it is not held. */
int pl_lane_hold(struct pl_lane *lane, const struct pl_stream_record *record, struct pl_bytes value,
                 uint64_t now_ns);
/** All records up to `sequence` were read; `skipped` of them are not for this trigger. */
void pl_lane_looked(struct pl_lane *lane, uint64_t sequence, uint64_t skipped);

/** The window of RUN or DEAD_LETTER: the place behind its last record. */
uint32_t pl_lane_end(const struct pl_lane *lane);
/** The checkpoint that passes the records before place `end`. */
uint64_t pl_lane_sequence(const struct pl_lane *lane, uint32_t end);

/**
 * The records from records[first] up to `end` are done, and the checkpoint is `saved`. For SAVE only the
 * checkpoint has moved.
 */
void pl_lane_done(struct pl_lane *lane, uint32_t end, uint64_t saved);
/** Why the records of DEAD_LETTER are not run (again). */
const char *pl_lane_error(const struct pl_lane *lane);
/**
 * Let the next window end before place `end`, which is within the present one. The records behind it go to
 * later windows.
 */
void pl_lane_shorten(struct pl_lane *lane, uint32_t end);
/** The records passed without writing anything, so the checkpoint may stay where it is for a while. */
void pl_lane_passed(struct pl_lane *lane, uint32_t end);
/**
 * The function failed on the window. `first`: it named the first record as the cause. A record that has failed for
 * `retention_ms` becomes a dead letter. `chance` is a random number.
 */
void pl_lane_failed(struct pl_lane *lane, bool first, const struct pl_reason *why, uint64_t now_ns,
                    int64_t wall_ms, int64_t retention_ms, uint64_t chance);
/**
 * Free the held records while the lane pauses. They are read again from the stream, behind `position`.
 * Attempts are remembered: the record that they belong to is then run alone. Not while records wait to become
 * dead letters.
 */
void pl_lane_give_back(struct pl_lane *lane);
/** There is no memory for reading: wait a little. */
void pl_lane_wait(struct pl_lane *lane, uint64_t now_ns);
/** The memory that its records take. */
size_t pl_lane_held_bytes(const struct pl_lane *lane);
/** The pause that follows `pauses` earlier ones in a row. */
uint64_t pl_lane_pause_ns(uint32_t pauses, uint64_t chance);
/** The only record that the lane holds has failed `attempts` times before: first at `since_ms`, and last with `error`. */
void pl_lane_resume(struct pl_lane *lane, uint32_t attempts, int64_t since_ms, struct pl_bytes error);
/** The function is not the cause (no room, no memory, throttled): do the same again after a pause. */
void pl_lane_troubled(struct pl_lane *lane, uint64_t now_ns, uint64_t chance);

#endif
