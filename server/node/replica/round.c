/* SPDX-License-Identifier: MIT */
#include "node/replica/round.h"

#include "engine/shard/confirmation.h"
#include "engine/shard/pipeline.h"

enum {
    STUCK_MS_MAX = 5000, /* a durable write waits so long for memory */
    SYNC_TIMEOUTS = 5,   /* a leader hands over when a sync takes this many election time-outs */
};

void pl_round_init(struct pl_round *round, struct pl_shard *shard, const struct pl_round_callbacks *callbacks,
                   const struct pl_round_host *host)
{
    *round = (struct pl_round){ .shard = shard,
                                .callbacks = *callbacks,
                                .host = *host,
                                .is_member = pl_shard_lead(shard) != NULL,
                                .hands_over = true };
}

void pl_round_deinit(struct pl_round *round)
{
    pl_buf_deinit(&round->copy_request);
}

static uint64_t now_ms(const struct pl_round *round)
{
    return round->host.now_ms(round->host.state);
}

/* ---- tasks -------------------------------------------------------------------------------------------- */

void pl_round_run_task(struct pl_round *round, enum pl_disk_task task)
{
    static int (*const bodies[PL_DISK_TASKS])(struct pl_shard *, struct pl_reason *) = {
        [PL_DISK_SYNC] = pl_shard_run_sync,
        [PL_DISK_CHECKPOINT] = pl_shard_run_checkpoint,
        [PL_DISK_PREPARE] = pl_shard_run_prepare,
    };
    struct pl_round_task *result = &round->tasks[task];

    result->why.text[0] = '\0';
    result->rc = bodies[task](round->shard, &result->why);
}

bool pl_round_has_busy_task(const struct pl_round *round)
{
    return round->tasks[PL_DISK_SYNC].is_busy || round->tasks[PL_DISK_CHECKPOINT].is_busy ||
           round->tasks[PL_DISK_PREPARE].is_busy;
}

/* True if it is done already. */
static bool start(struct pl_round *round, enum pl_disk_task task)
{
    round->tasks[task].is_busy = !round->host.start(round->host.state, task);
    return !round->tasks[task].is_busy;
}

/* True if it has just ended. */
static bool collect(struct pl_round *round, enum pl_disk_task task)
{
    if (!round->tasks[task].is_busy || !round->host.collect(round->host.state, task))
        return false;
    round->tasks[task].is_busy = false;
    return true;
}

static void advance_sync(struct pl_round *round)
{
    const struct pl_round_task *sync = &round->tasks[PL_DISK_SYNC];

    if (collect(round, PL_DISK_SYNC)) {
        if (round->is_member && !pl_shard_is_elected(round->shard))
            round->follower_sync_ms = now_ms(round) - round->sync_ms;
        pl_shard_end_sync(round->shard, sync->rc, &sync->why);
    }
    while (!sync->is_busy && pl_shard_wants_sync(round->shard)) {
        round->sync_ms = now_ms(round);
        if (start(round, PL_DISK_SYNC))
            pl_shard_end_sync(round->shard, sync->rc, &sync->why);
    }
}

static void advance_checkpoint(struct pl_round *round)
{
    const struct pl_round_task *checkpoint = &round->tasks[PL_DISK_CHECKPOINT];

    if (collect(round, PL_DISK_CHECKPOINT))
        pl_shard_end_checkpoint(round->shard, checkpoint->rc, &checkpoint->why);
    if (!checkpoint->is_busy && pl_shard_wants_checkpoint(round->shard) && start(round, PL_DISK_CHECKPOINT))
        pl_shard_end_checkpoint(round->shard, checkpoint->rc, &checkpoint->why);
}

/* Beside a checkpoint, which may take long: writes wait when there is no segment to go on in. A failure is tried again. */
static void advance_prepare(struct pl_round *round)
{
    (void)collect(round, PL_DISK_PREPARE);
    if (!round->tasks[PL_DISK_PREPARE].is_busy && pl_shard_wants_prepare(round->shard))
        (void)start(round, PL_DISK_PREPARE);
}

/* If a node won its election with a slow disk, the other disks are no faster, and handing over would never end. */
static bool disk_hangs(const struct pl_round *round)
{
    return round->is_member && round->tasks[PL_DISK_SYNC].is_busy &&
           now_ms(round) - round->sync_ms >=
               SYNC_TIMEOUTS * pl_shard_election_timeout_ms(round->shard) + 2 * round->follower_sync_ms;
}

/* ---- what leaves the shard ---------------------------------------------------------------------------- */

static void publish_role(struct pl_round *round)
{
    struct pl_shard_role role = pl_shard_role(round->shard);

    round->applied_entry = role.applied_entry;
    role.disk_hangs = disk_hangs(round);
    round->callbacks.role(round->callbacks.state, &role);
}

void pl_round_hand_out(struct pl_round *round)
{
    const struct pl_round_callbacks *callbacks = &round->callbacks;
    struct pl_tables *tables = pl_shard_take_tables(round->shard);
    struct pl_operation *finished;
    const char *sentence;
    int rc = pl_shard_failed(round->shard, &sentence);

    if (tables != NULL)
        callbacks->tables(callbacks->state, tables);
    if (round->is_member)
        publish_role(round);
    /* Call this before any client gets a reply that shows the failure. */
    if (rc != 0 && !round->has_reported_failure) {
        round->has_reported_failure = true;
        callbacks->failed(callbacks->state, rc, sentence);
    }
    if (pl_shard_take_streamed(round->shard))
        callbacks->streamed(callbacks->state);
    if (pl_shard_take_invalidated(round->shard))
        callbacks->invalidated(callbacks->state);
    finished = pl_shard_take(round->shard);
    if (finished != NULL)
        callbacks->finished(callbacks->state, finished);
}

/* Messages to other members leave as early as they can: beside a sync, and before anything is applied. */
static void send_messages(struct pl_round *round)
{
    struct pl_group_message *first = round->is_member ? pl_shard_take_messages(round->shard) : NULL;

    for (const struct pl_group_message *message = first; message != NULL; message = message->next)
        round->sent_messages++;
    if (first != NULL)
        round->callbacks.messages(round->callbacks.state, first);
}

static void ask_copy(struct pl_round *round)
{
    uint16_t from;

    pl_buf_clear(&round->copy_request);
    from = pl_shard_ask_copy(round->shard, &round->copy_request);
    if (from != 0 && pl_buf_status(&round->copy_request) == 0)
        round->callbacks.ask_copy(round->callbacks.state, from, pl_buf_view(&round->copy_request));
}

/* ---- a round ------------------------------------------------------------------------------------------ */

/*
 * Before the tick: a timer must not run out on news that is already there. A follower that stops does not listen any more,
 * or a busy leader would keep it for ever.
 */
static void receive(struct pl_round *round, const struct pl_round_inbox *inbox)
{
    struct pl_group_message *message = inbox->messages;
    bool listens = !inbox->stops || pl_shard_stats(round->shard).leads;

    round->has_heard = message != NULL;
    while (message != NULL) {
        struct pl_group_message *next = message->next;

        round->callbacks.received(round->callbacks.state, message,
                                  listens ? pl_shard_receive(round->shard, message) : 0);
        message = next;
    }
    if (listens && inbox->commit.entry > round->applied_entry)
        pl_shard_learn_commit(round->shard, inbox->commit.term, inbox->commit.entry);
}

/* Timed work follows the clock, however busy the shard is. */
static void tick(struct pl_round *round)
{
    uint64_t now = now_ms(round);

    if (now - round->ticked_ms < (round->is_member ? PL_ROUND_MEMBER_TICK_MS : PL_ROUND_TICK_MS))
        return;
    round->ticked_ms = now;
    pl_shard_tick(round->shard);
}

/* The next sync starts before the batch that has just become durable is applied, so disk and processor work at the same time. */
void pl_round_begin(struct pl_round *round, const struct pl_round_inbox *inbox)
{
    receive(round, inbox);
    tick(round);
    if (inbox->leaves)
        round->hands_over = pl_shard_leave_for_good(round->shard);
    else if (disk_hangs(round))
        pl_shard_leave(round->shard);
    if (round->is_member) {
        round->callbacks.beat(round->callbacks.state, pl_shard_beat(round->shard));
        pl_shard_step_confirmations(round->shard);
    }
    advance_sync(round);
    send_messages(round);
}

bool pl_round_is_stuck_for_long(const struct pl_round *round)
{
    return round->stuck_ms != 0 && now_ms(round) - round->stuck_ms >= STUCK_MS_MAX;
}

/* Applying may have to wait for memory. When that takes too long, those who wait for it are told. */
static bool note_stuck(struct pl_round *round)
{
    if (!pl_shard_is_stuck(round->shard)) {
        round->stuck_ms = 0;
        return false;
    }
    if (round->stuck_ms == 0)
        round->stuck_ms = now_ms(round);
    if (pl_round_is_stuck_for_long(round)) {
        pl_shard_fail_waiting(round->shard);
        pl_round_hand_out(round);
    }
    return true;
}

bool pl_round_end(struct pl_round *round)
{
    bool has_more;

    pl_shard_apply(round->shard);
    pl_round_hand_out(round);
    has_more = pl_shard_turn(round->shard);
    advance_sync(round);
    send_messages(round);
    advance_checkpoint(round);
    advance_prepare(round);
    pl_round_hand_out(round);
    has_more = has_more || pl_shard_wants_apply(round->shard);
    if (round->is_member) {
        ask_copy(round);
        round->callbacks.turned(round->callbacks.state, round->shard);
    }
    return !note_stuck(round) && has_more;
}
