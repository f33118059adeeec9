/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_REQUEST_LOG_H
#define PL_DAEMON_LOOP_REQUEST_LOG_H

#include "base/logger.h"
#include "daemon/loop/tally.h"

struct pl_client;

/** What the metrics and the log call the outcome of a request. */
enum pl_reply_class {
    PL_CLASS_OK,
    PL_CLASS_REJECTED,
    PL_CLASS_INVALID,
    PL_CLASS_DENIED,
    PL_CLASS_THROTTLED,
    PL_CLASS_UNAVAILABLE,
    PL_CLASS_FAILED,
    PL_REPLY_CLASS_TOTAL
};

const char *pl_reply_class_name(enum pl_reply_class outcome);

/** All that the log says about a request. That includes no error message, because those can quote items. */
struct pl_logged_request {
    const struct pl_client *client;
    const char *operation; /* a literal */
    enum pl_tally_kind kind;
    struct pl_bytes name; /* of the table or procedure, as the client has sent it */
    enum pl_reply_class outcome;
    struct pl_bytes error_code; /* other text may follow it */
    uint64_t duration_ns;
    struct pl_bytes remote_table; /* a call has committed across groups only to validate its reads of this */
};

/** The same, copied so that it outlives the request. Each text is empty if there is none. */
struct pl_request_record {
    uint64_t duration_ns, ended_ns;
    uint64_t connection;
    const char *protocol, *operation, *outcome; /* literals */
    enum pl_tally_kind kind;
    char name[256], remote_table[256], address[64], key[129], request_id[64];
};

enum { PL_SLOWEST_COUNT = 5, PL_RECENT_SLOW_COUNT = 32 };

/**
 * Logs the slow and the rejected requests of all I/O threads. Any thread may call its functions.
 *
 * When a server is slow, so are many requests, and the logger's quota leaves most of them out. The slowest of those
 * are kept, one for each operation and name, and are logged at the end of the quota's period.
 */
struct pl_request_log {
    const struct pl_logger *logger;
    _Atomic uint64_t slow_ms; /* 0: no request is slow. It may be changed at any time, like the next field */
    atomic_bool logs_rejected;

    /* Each outcome has its own quota, so that routine failures of conditions do not hide other errors. */
    struct pl_log_quota rejected_quotas[PL_REPLY_CLASS_TOTAL];

    pthread_mutex_t lock;       /* of the fields below */
    uint64_t left_out;          /* slow requests, since the slowest were last logged */
    uint64_t first_left_out_ns; /* when the first of them ended */
    struct pl_request_record slowest[PL_SLOWEST_COUNT];    /* a free slot has no duration */
    uint64_t slow_count;                                   /* since the start */
    struct pl_request_record recent[PL_RECENT_SLOW_COUNT]; /* a ring, at `slow_count` */
};

/** `logger` is lent until pl_request_log_deinit(), which logs what is still kept. */
void pl_request_log_init(struct pl_request_log *log, const struct pl_logger *logger);
void pl_request_log_deinit(struct pl_request_log *log);

static inline bool pl_request_log_is_slow(const struct pl_request_log *log, uint64_t duration_ns)
{
    uint64_t slow_ms = atomic_load_explicit(&log->slow_ms, memory_order_relaxed);

    return slow_ms != 0 && duration_ns >= slow_ms * 1000000;
}

/* Call these two on the thread of the request's client. */
void pl_request_log_slow(struct pl_request_log *log, const struct pl_logged_request *request);
void pl_request_log_rejected(struct pl_request_log *log, const struct pl_logged_request *request);

/** Copy the latest slow requests, newest first, whether they were logged or not. Returns their number. */
uint32_t pl_request_log_recent(struct pl_request_log *log,
                               struct pl_request_record out[PL_RECENT_SLOW_COUNT]);

/** Call this at least once a second. */
void pl_request_log_tick(struct pl_request_log *log);

#endif
