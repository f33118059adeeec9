/* SPDX-License-Identifier: MIT */
#include "engine/shard/tokens.h"

#include "base/timed_wait.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"
#include "model/attempt_deadline.h"
#include "model/matched_words.h"

#include <inttypes.h>

_Static_assert(PL_TOKEN_SEND_MS + PL_TOKEN_COMMIT_MS + PL_TOKEN_LIFE_MS < PL_TOKEN_POINTER_LIFE_MS,
               "a pointer must outlive its token");

static uint64_t wall_ms(const struct pl_shard *shard)
{
    int64_t now = pl_clock_wall_ms(&shard->options.clock);

    return now > 0 ? (uint64_t)now : 0;
}

/* The time from which a token or pointer ages. It must outlive every other attempt of its call, and those have similar deadlines. */
static uint64_t stamp_ms(const struct pl_shard *shard, const struct pl_operation *op)
{
    uint64_t now_ms = wall_ms(shard), deadline_ms = pl_attempt_deadline_ms(op);
    uint64_t latest_ms = now_ms + PL_CLOCK_DEADLINE_LEAD_MS_MAX + PL_DEADLINE_AHEAD_MS_MAX;

    if (deadline_ms > latest_ms)
        return latest_ms;
    return deadline_ms > now_ms ? deadline_ms : now_ms;
}

static bool is_remembered(struct pl_shard *shard, const struct pl_token *record)
{
    if (!record->known)
        return false;
    return pl_shard_doubts_clock(shard) ||
           pl_token_record_is_alive(shard->options.trust, record, wall_ms(shard));
}

/* Look into the operation's own partition, which has the token, a pointer, or neither. */
static int look_up(struct pl_shard *shard, const struct pl_operation *op, struct pl_token_lookup *out)
{
    int rc;

    *out = (struct pl_token_lookup){ .home = op->plan.partition };
    rc = pl_token_find(&shard->evaluator.view, op->asked.token, out->home, &out->token);
    out->is_remembered = rc == 0 && is_remembered(shard, &out->token);
    if (out->is_remembered && out->token.is_pointer)
        out->home = out->token.home;
    return out->home < shard->partition_count ? rc : PL_ECORRUPT;
}

/* A leader whose clock is behind must not shorten the life that an earlier one has given. */
static void put_pointer(const struct pl_shard *shard, const struct pl_operation *op, struct pl_token old,
                        uint16_t home, struct pl_buf *change)
{
    uint64_t time_ms = stamp_ms(shard, op);

    old.is_pointer = true;
    old.home = home;
    pl_token_set(op->asked.token, op->plan.partition, &old, NULL,
                 time_ms > old.time_ms ? time_ms : old.time_ms, change);
}

/* A call that may run for minutes would be sent back again and again. */
static bool accepts_proposals(const struct pl_shard *shard)
{
    return pl_shard_check_space(shard) == 0 &&
           shard->options.settings.trigger_time_ms <= PL_TOKEN_COMMIT_MS / 2;
}

/* A full disk gets no new pointers. The others are renewed in the journal's reserve, so that deletes still work. */
int pl_shard_locate_token(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_buf *change = &shard->transact.change;
    struct pl_token_lookup found;
    int rc = look_up(shard, op, &found);

    if (rc != 0)
        return rc;
    if (!found.is_remembered && accepts_proposals(shard))
        found.home = op->asked.token_home->partition;
    op->reply.token_home = (uint16_t)(1 + found.home);
    if (found.home == op->plan.partition)
        return 0;
    pl_buf_clear(change);
    put_pointer(shard, op, found.token, found.home, change);
    rc = pl_buf_status(change);
    if (rc == 0)
        rc = pl_shard_append(shard, op->plan.partition, pl_buf_view(change), PL_JOURNAL_SHRINK,
                             pl_operation_why(op));
    op->reply.stamp_ms = (uint64_t)pl_shard_stamp_ms(shard);
    return rc;
}

/* With one group, as after a restore, no sender asks for homes. */
int pl_shard_find_token(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *out)
{
    int rc = look_up(shard, op, out);

    if (rc != 0 || out->home == op->plan.partition)
        return rc;
    if (shard->is_spread) {
        op->reply.token_home = (uint16_t)(1 + out->home);
        return PL_EMOVED;
    }
    out->pointer = out->token;
    rc = pl_token_find(&shard->evaluator.view, op->asked.token, out->home, &out->token);
    out->is_remembered = rc == 0 && is_remembered(shard, &out->token);
    return rc;
}

bool pl_shard_is_token_used(struct pl_shard *shard, struct pl_operation *op)
{
    uint16_t token_home = op->reply.token_home;
    struct pl_token_lookup found;
    bool is_used =
        op->asked.token.data != NULL && (pl_shard_find_token(shard, op, &found) != 0 || found.is_remembered);

    op->reply.token_home = token_home;
    return is_used;
}

static uint64_t deadline_clock_ms(const struct pl_shard *shard)
{
    struct pl_trusted_clock *trust = shard->options.trust;

    return trust != NULL ? (uint64_t)pl_trusted_clock_deadline_time_ms(trust) : wall_ms(shard);
}

int pl_shard_check_deadline(struct pl_shard *shard, struct pl_operation *op)
{
    uint64_t deadline_ms = pl_attempt_deadline_ms(op), now_ms;

    if (deadline_ms == 0)
        return 0;
    now_ms = deadline_clock_ms(shard);
    if (now_ms <= deadline_ms && deadline_ms <= now_ms + PL_DEADLINE_AHEAD_MS_MAX)
        return 0;
    return pl_operation_refuse(op, PL_EDEADLINE,
                               "the deadline %s, and nothing was done: " PL_WORDS_DATABASE_TIME "%" PRIu64,
                               now_ms > deadline_ms ? "has passed" : "is more than 15 minutes ahead", now_ms);
}

/* A sender of 0.7.0 proposes no home until a reply has named one. */
int pl_shard_put_token(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found,
                       struct pl_buf *change)
{
    const struct pl_token_home *home = op->asked.token_home;

    if (home != NULL || shard->is_spread)
        op->reply.token_home = (uint16_t)(1 + found->home);
    if (home != NULL && pl_timed_wait_passed(pl_shard_now_ns(shard), home->arrived_ns, PL_TOKEN_COMMIT_MS))
        return PL_EMOVED;
    if (found->pointer.known)
        put_pointer(shard, op, found->pointer, found->home, change);
    found->token.is_pointer = false;
    found->token.result = op->reply.result != NULL ? op->reply.result->whole : pl_str("");
    pl_token_set(op->asked.token, found->home, &found->token, &op->plan.digest, stamp_ms(shard, op), change);
    return home != NULL ? pl_shard_hear_stamp(shard, (int64_t)home->stamp_ms) : 0;
}
