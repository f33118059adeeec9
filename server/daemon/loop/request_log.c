/* SPDX-License-Identifier: MIT */
#include "daemon/loop/request_log.h"

#include "base/timed_wait.h"
#include "daemon/loop/client.h"
#include "daemon/loop/tally_meter.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

enum { DETAILS_BYTES = 1280, ERROR_CODE_BYTES_MAX = 64 };

const char *pl_reply_class_name(enum pl_reply_class outcome)
{
    static const char *const names[PL_REPLY_CLASS_TOTAL] = { "ok",        "rejected",    "invalid", "denied",
                                                             "throttled", "unavailable", "error" };

    return names[outcome];
}

void pl_request_log_init(struct pl_request_log *log, const struct pl_logger *logger)
{
    *log = (struct pl_request_log){ .logger = logger, .lock = PTHREAD_MUTEX_INITIALIZER };
    for (int i = 0; i < PL_REPLY_CLASS_TOTAL; i++)
        log->rejected_quotas[i] = (struct pl_log_quota){ .lock = PTHREAD_MUTEX_INITIALIZER };
}

/* --- records --- */

static void copy_text(char *to, size_t size, struct pl_bytes text)
{
    text = pl_bytes_shortened(text, size - 1);
    if (text.len > 0)
        memcpy(to, text.data, text.len);
    to[text.len] = '\0';
}

static void make_record(const struct pl_logged_request *request, struct pl_request_record *out)
{
    const struct pl_client *client = request->client;

    *out = (struct pl_request_record){ .duration_ns = request->duration_ns,
                                       .ended_ns = uv_hrtime(),
                                       .connection = client->id,
                                       .protocol = client->kind->protocol,
                                       .operation = request->operation,
                                       .outcome = pl_reply_class_name(request->outcome),
                                       .kind = request->kind };
    copy_text(out->address, sizeof out->address, pl_str(client->remote.host));
    copy_text(out->request_id, sizeof out->request_id, client->request_id);
    copy_text(out->remote_table, sizeof out->remote_table, request->remote_table);
    if (pl_tally_is_name(request->name))
        copy_text(out->name, sizeof out->name, request->name);
    if (client->key != NULL)
        copy_text(out->key, sizeof out->key, client->key->id);
}

static const char *or_dash(const char *text)
{
    return text[0] != '\0' ? text : "-";
}

/* Returns `out`. */
static const char *details_of(const struct pl_request_record *record, char out[DETAILS_BYTES])
{
    snprintf(out, DETAILS_BYTES,
             "ms=%.1f protocol=%s operation=%s %s=%s outcome=%s address=%s key=%s connection=%" PRIu64
             " request_id=%s%s%s",
             (double)record->duration_ns / PL_MS_NS, record->protocol, record->operation,
             pl_tally_kind_name(record->kind), or_dash(record->name), record->outcome,
             or_dash(record->address), or_dash(record->key), record->connection, or_dash(record->request_id),
             record->remote_table[0] != '\0' ? " remote_reads=" : "", record->remote_table);
    return out;
}

/* --- slow requests --- */

/* The slot that has the same operation and name, or else the one with the shortest time. */
static struct pl_request_record *slot_for(struct pl_request_log *log, const struct pl_request_record *record)
{
    struct pl_request_record *shortest = &log->slowest[0];

    for (struct pl_request_record *slot = log->slowest; slot < log->slowest + PL_SLOWEST_COUNT; slot++) {
        if (slot->operation == record->operation && strcmp(slot->name, record->name) == 0)
            return slot;
        if (slot->duration_ns < shortest->duration_ns)
            shortest = slot;
    }
    return shortest;
}

static void keep_if_slowest(struct pl_request_log *log, const struct pl_request_record *record)
{
    struct pl_request_record *slot = slot_for(log, record);

    if (log->left_out++ == 0)
        log->first_left_out_ns = record->ended_ns;
    if (record->duration_ns > slot->duration_ns)
        *slot = *record;
}

void pl_request_log_slow(struct pl_request_log *log, const struct pl_logged_request *request)
{
    struct pl_request_record record;
    char details[DETAILS_BYTES];
    bool is_left_out;

    make_record(request, &record);
    is_left_out = pl_log_is_on(log->logger, PL_LOG_WARN) &&
                  !pl_log(log->logger, PL_LOG_WARN, "slow request", "%s", details_of(&record, details));
    pthread_mutex_lock(&log->lock);
    log->recent[log->slow_count++ % PL_RECENT_SLOW_COUNT] = record;
    if (is_left_out)
        keep_if_slowest(log, &record);
    pthread_mutex_unlock(&log->lock);
}

uint32_t pl_request_log_recent(struct pl_request_log *log, struct pl_request_record out[PL_RECENT_SLOW_COUNT])
{
    uint32_t count;

    pthread_mutex_lock(&log->lock);
    for (count = 0; count < PL_RECENT_SLOW_COUNT && count < log->slow_count; count++)
        out[count] = log->recent[(log->slow_count - 1 - count) % PL_RECENT_SLOW_COUNT];
    pthread_mutex_unlock(&log->lock);
    return count;
}

static int compare_durations(const void *first, const void *second)
{
    const struct pl_request_record *a = first, *b = second;

    return (a->duration_ns < b->duration_ns) - (a->duration_ns > b->duration_ns);
}

/* The lines are written without the lock, so that a slow reader of stderr does not hold up the I/O threads. */
static void log_slowest(struct pl_request_log *log, uint64_t after_ms)
{
    struct pl_request_record slowest[PL_SLOWEST_COUNT];
    char details[DETAILS_BYTES];
    uint64_t left_out = 0;

    pthread_mutex_lock(&log->lock);
    if (log->left_out > 0 && uv_hrtime() - log->first_left_out_ns >= after_ms * PL_MS_NS) {
        left_out = log->left_out;
        log->left_out = 0;
        memcpy(slowest, log->slowest, sizeof slowest);
        memset(log->slowest, 0, sizeof log->slowest);
    }
    pthread_mutex_unlock(&log->lock);
    if (left_out == 0)
        return;
    qsort(slowest, PL_SLOWEST_COUNT, sizeof slowest[0], compare_durations);
    for (int i = 0; i < PL_SLOWEST_COUNT && slowest[i].duration_ns > 0; i++)
        pl_log(log->logger, PL_LOG_WARN, "slowest request left out", "%s left_out=%" PRIu64,
               details_of(&slowest[i], details), left_out);
}

void pl_request_log_tick(struct pl_request_log *log)
{
    log_slowest(log, PL_LOG_PERIOD_MS);
}

void pl_request_log_deinit(struct pl_request_log *log)
{
    log_slowest(log, 0);
}

/* --- rejected requests --- */

void pl_request_log_rejected(struct pl_request_log *log, const struct pl_logged_request *request)
{
    struct pl_bytes code = request->error_code;
    struct pl_request_record record;
    char details[DETAILS_BYTES];
    struct pl_logger logger;
    int len = 0;

    if (!pl_log_is_on(log->logger, PL_LOG_WARN))
        return;
    while ((size_t)len < code.len && len < ERROR_CODE_BYTES_MAX && isalnum((unsigned char)code.data[len]))
        len++;
    make_record(request, &record);
    logger = *log->logger;
    logger.quota = &log->rejected_quotas[request->outcome];
    pl_log(&logger, PL_LOG_WARN, "rejected request", "%s error=%.*s", details_of(&record, details), len,
           code.data);
}
