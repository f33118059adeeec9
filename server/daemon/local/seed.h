/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOCAL_SEED_H
#define PL_DAEMON_LOCAL_SEED_H

#include "daemon/local/session.h"
#include "protocol/dynamo/dynamo.h"

/**
 * What a new database begins with, as a list of calls of DynamoDB's API. The files are read once, at the start. The calls are
 * repeated for each new database and each reset. Items are written raw, without `before_write` and triggers, so that the
 * result is the same each time.
 *
 * An empty seed is zeroes, apart from its first three fields.
 */
struct pl_local_seed {
    struct pl_dynamo_context context; /* its region, account and leniency */
    const char *variables;            /* the text of --seed-var, or NULL; lent */
    struct pl_logger logger;          /* for what the files have, and the seed leaves out */
    struct pl_buf calls;
    struct pl_arena texts;
    size_t tried_count; /* see pl_seed_try() */
};

enum pl_seed_call { PL_SEED_CREATE_TABLE, PL_SEED_TIME_TO_LIVE, PL_SEED_PUT_ITEM, PL_SEED_DELETE_ITEM };

/** `place` says where the call comes from, such as "users.csv:7". Both texts are copied. 0 or PL_ENOMEM. */
int pl_seed_add(struct pl_local_seed *seed, enum pl_seed_call call, struct pl_bytes body, const char *place);

/** Run all calls. It stops at a failure, whose message begins with the call's place. Any thread. */
int pl_seed_apply(const struct pl_local_seed *seed, struct pl_local_session *session, struct pl_reason *why);

/** The same for the calls that were added since the last time. */
int pl_seed_try(struct pl_local_seed *seed, struct pl_local_session *session, struct pl_reason *why);

/** Take back the last call, which was tried and has failed. */
void pl_seed_remove_last(struct pl_local_seed *seed);

void pl_seed_deinit(struct pl_local_seed *seed);

/** Add what the files at `path` hold, and try all of it in the new database of `session`. */
typedef int (*pl_seed_read_fn)(struct pl_local_seed *seed, const char *path, struct pl_local_session *session,
                               struct pl_reason *why);

#endif
