/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_JOB_RECORD_H
#define PL_ENGINE_RECORDS_JOB_RECORD_H

#include "engine/records/write_view.h"

/**
 * The state of a job's latest run. It is stored in the partition that the job's name hashes to.
 *
 *     key     partition u16 ▸ JOB ▸ 0 u32 ▸ XXH3-128(name)                                     (big-endian)
 *     value   01 ▸ state u8 ▸ failures u32 ▸ version u64 ▸ schedule u64 ▸ due_s u64 ▸ retry_ms u64  (little-endian)
 *
 * With PL_FEATURE_JOB_RESULTS, the value begins with 02 once a run has finished, and goes on with the result:
 *
 *             failure_streak u64 ▸ due_s u64 ▸ ended_ms u64 ▸ length u32 ▸ node ▸ length u32 ▸ error
 */
enum pl_job_state {
    PL_JOB_DONE,     /* nothing is left to do for `due_s` */
    PL_JOB_STARTED,  /* the run for `due_s` is under way, or was interrupted */
    PL_JOB_RETRYING, /* the run for `due_s` failed, and is repeated at `retry_ms` */
};

enum { PL_JOB_NODE_BYTES = 64 }; /* of a node's name, with its NUL */

/** The result of the latest run that has finished, whether it was scheduled or requested. */
struct pl_job_latest {
    bool exists;
    uint64_t failure_streak;      /* failed runs in a row; 0: it has succeeded */
    int64_t due_s, ended_ms;      /* since 1970 */
    char node[PL_JOB_NODE_BYTES]; /* on which it ran; empty on a single server */
    struct pl_reason error;       /* empty after a success. The values of script settings are hidden */
};

struct pl_job_record {
    uint64_t version;  /* grows by one with every update; 0: the job has no record yet */
    uint64_t schedule; /* a hash of the cron schedule that `due_s` belongs to */
    enum pl_job_state state;
    uint32_t failures;       /* failed runs for `due_s` */
    int64_t due_s, retry_ms; /* since 1970 */
    struct pl_job_latest latest;
};

/** A compare-and-set: `record` is stored only if the stored version is the one before it. */
struct pl_job_update {
    struct pl_bytes name;
    struct pl_job_record record;
};

uint16_t pl_job_record_partition(struct pl_bytes name, uint32_t partition_count);

/** PL_ECORRUPT if `value` is not a job record. */
int pl_job_record_decode(struct pl_bytes value, struct pl_job_record *out);

/** Read the applied record. `out` is all zero if there is none. */
int pl_job_record_get(struct pl_snapshot *snapshot, uint16_t partition, struct pl_bytes name,
                      struct pl_job_record *out);

/** 0, PL_EINUSE if the record has changed since it was read, or an error of the store. */
int pl_job_update_check(const struct pl_job_update *update, uint16_t partition,
                        const struct pl_write_view *view);

void pl_job_update_append(const struct pl_job_update *update, uint16_t partition, struct pl_buf *change);

#endif
