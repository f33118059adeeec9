/* SPDX-License-Identifier: MIT */
#include "engine/shard/state_receiver.h"

#include "base/pace.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"

#include <stdlib.h>

enum {
    ANSWER_MS = 1000, /* at least, until a request is repeated */
    PAGE_BYTES = 1 << 20,
    BYTES_PER_SECOND = 64 << 20,
};

struct pl_state_receiver {
    struct pl_state_transfer transfer;
    uint64_t start_entry;
    struct pl_pace pace;
    bool needs_checkpoint;
    bool is_complete_in_checkpoint; /* the checkpoint under way has the complete state */
};

struct pl_state_receiver *pl_state_receiver_new(void)
{
    return calloc(1, sizeof(struct pl_state_receiver));
}

void pl_state_receiver_free(struct pl_state_receiver *receiver)
{
    if (receiver == NULL)
        return;
    pl_buf_deinit(&receiver->transfer.after);
    free(receiver);
}

struct pl_state_transfer *pl_shard_transfer(const struct pl_shard *shard)
{
    return &shard->receiver->transfer;
}

bool pl_shard_is_receiving(const struct pl_shard *shard)
{
    return shard->receiver->transfer.under_way;
}

uint64_t pl_shard_transfer_start_entry(const struct pl_shard *shard)
{
    return shard->receiver->start_entry;
}

bool pl_shard_transfer_needs_checkpoint(const struct pl_shard *shard)
{
    return shard->receiver->needs_checkpoint;
}

static uint64_t or_default(uint64_t value, uint64_t fallback)
{
    return value == 0 ? fallback : value;
}

bool pl_shard_has_no_heads(const struct pl_shard *shard)
{
    return shard->receiver->transfer.under_way && !shard->receiver->transfer.has_heads;
}

bool pl_shard_lacks_records(const struct pl_shard *shard)
{
    return shard->receiver->transfer.under_way && !shard->receiver->transfer.has_pages;
}

void pl_shard_begin_copying(struct pl_shard *shard)
{
    struct pl_state_receiver *receiver = shard->receiver;

    if (pl_group_lacks_state(shard->group)) {
        pl_buf_deinit(&receiver->transfer.after);
        receiver->transfer = (struct pl_state_transfer){ .under_way = true };
    }
    if (receiver->transfer.under_way)
        pl_group_resume_copying(shard->group);
}

/*
 * What a page may show was applied at a leader, and so is committed. That leader may be gone before it has told so, and the next one
 * may be unable to commit anything before this node is whole.
 */
void pl_shard_heed_copy(struct pl_shard *shard)
{
    struct pl_state_transfer *transfer = &shard->receiver->transfer;

    if (!transfer->under_way || !transfer->has_pages)
        return;
    pl_group_learn_commit(shard->group, transfer->whole_at);
    if (pl_shard_applied(shard)->entry < transfer->whole_at)
        return;
    transfer->under_way = false;
    shard->receiver->needs_checkpoint = true;
    pl_shard_invalidate_catalog(shard);
    pl_maintenance_reset(shard->maintenance);
}

void pl_shard_freeze_copy(struct pl_shard *shard)
{
    struct pl_state_receiver *receiver = shard->receiver;

    receiver->is_complete_in_checkpoint = !receiver->transfer.under_way;
    receiver->needs_checkpoint = false;
}

bool pl_shard_log_continues_store(const struct pl_shard *shard)
{
    return shard->receiver->is_complete_in_checkpoint;
}

/* Only now could this node go on alone after a crash: it counts. */
void pl_shard_end_copy(struct pl_shard *shard)
{
    if (shard->member && shard->receiver->is_complete_in_checkpoint)
        pl_group_end_copying(shard->group);
}

/* ---- asking ----------------------------------------------------------------------------------------- */

/* Records that are not in the store yet take memory, and those that are need room on the disk. */
static bool has_room(const struct pl_shard *shard)
{
    size_t bytes = pl_state_active_bytes(shard->state);

    return pl_shard_check_space(shard) == 0 && !pl_shard_is_starved(shard) && !pl_shard_is_stuck(shard) &&
           (!pl_shard_is_checkpointing(shard) ||
            (pl_shard_memory_has_room(shard) && bytes < shard->memory_limits.checkpoint_bytes &&
             bytes < pl_state_transfer_checkpoint_bytes(&shard->receiver->transfer)));
}

/* A new leader is asked at once: if it needs this node for its majority, it steps down sooner than a request counts as lost. */
static bool may_ask(struct pl_shard *shard, uint64_t now)
{
    struct pl_pace *pace = &shard->receiver->pace;

    pace->usual_bytes = (uint32_t)or_default(shard->options.copy_page_bytes, PAGE_BYTES);
    pace->bytes_per_second = or_default(shard->options.copy_bytes_per_second, BYTES_PER_SECOND);
    if (shard->receiver->transfer.asked_term != pl_group_source_term(shard->group))
        pl_pace_restart(pace);
    return pl_pace_is_due(pace, now) && !pl_pace_awaits(pace, now, ANSWER_MS);
}

static bool wants_page(const struct pl_shard *shard)
{
    return shard->receiver->transfer.has_heads && pl_shard_lacks_records(shard);
}

uint16_t pl_shard_ask_copy(struct pl_shard *shard, struct pl_buf *request)
{
    struct pl_state_receiver *receiver = shard->receiver;
    struct pl_state_transfer_request ask = { .kind = PL_STATE_TRANSFER_HEADS,
                                             .asks_if_idle = shard->options.copy_bytes_per_second == 0 };
    uint64_t now = pl_shard_now_ns(shard);
    uint16_t from;

    if (!shard->member || !pl_shard_is_admitted(shard) || pl_shard_has_failed(shard))
        return 0;
    from = pl_group_copy_from(shard->group);
    if (from == 0 && wants_page(shard) && has_room(shard)) {
        from = pl_group_leader(shard->group);
        ask.kind = PL_STATE_TRANSFER_PAGE;
        ask.after = pl_buf_view(&receiver->transfer.after);
    }
    if (from == 0 || !may_ask(shard, now))
        return 0;
    ask.bytes = pl_pace_is_waiting(&receiver->pace) ? 1 : pl_pace_page_bytes(&receiver->pace);
    pl_state_transfer_write_request(request, &ask);
    pl_pace_ask(&receiver->pace, now);
    receiver->transfer.asked_term = pl_group_source_term(shard->group);
    return from;
}

/* ---- taking ----------------------------------------------------------------------------------------- */

/*
 * From here on nobody reads what is there. When memory was short within a batch, a part of that is held back: it is shown, for pages
 * take its place, and the next checkpoint keeps them.
 */
static int drop_state(struct pl_shard *shard)
{
    struct pl_state_receiver *receiver = shard->receiver;
    int rc = pl_shard_clear_catalog(shard);

    if (rc != 0)
        return rc;
    pl_shard_drop_view(shard);
    pl_sequences_suspend(&shard->sequences, true);
    pl_shard_publish_partial_batch(shard);
    pl_vector_blocks_reset(shard->vector_blocks);
    pl_buf_deinit(&receiver->transfer.after);
    receiver->transfer = (struct pl_state_transfer){ .under_way = true };
    receiver->needs_checkpoint = receiver->is_complete_in_checkpoint = false;
    pl_group_drop_state(shard->group);
    pl_shard_tell_waiting(shard, PL_ENOTLEADER);
    return 0;
}

static int take_heads(struct pl_shard *shard, uint16_t from, const struct pl_state_transfer_answer *answer)
{
    struct pl_state_receiver *receiver = shard->receiver;
    struct pl_group_head head = { .known = true, .index = answer->index, .term = answer->index_term };
    struct pl_heads heads = pl_shard_heads(shard);
    int rc;

    if (!pl_members_decode(answer->front, &head.members))
        return PL_EINVALID;
    if (pl_group_copy_from(shard->group) != from || !pl_group_can_adopt(shard->group, answer->term, &head))
        return 0;
    rc = drop_state(shard);
    if (rc == 0)
        rc = pl_heads_unpack(&heads, answer->records);
    if (rc == PL_ECORRUPT)
        return PL_EINVALID;
    if (rc != 0 || !pl_group_adopt(shard->group, pl_shard_now_ns(shard), from, answer->term, &head))
        return 0; /* it is asked for again */
    receiver->transfer.has_heads = true;
    receiver->start_entry = receiver->transfer.whole_at = answer->index;
    pl_shard_set_applied(shard, answer->index);
    pl_shard_mark_dirty(shard);
    return 0;
}

static int take_page(struct pl_shard *shard, const struct pl_state_transfer_answer *page)
{
    struct pl_state_receiver *receiver = shard->receiver;
    struct pl_snapshot *snapshot = shard->evaluator.view.snapshot;
    uint64_t oldest = page->oldest != 0 ? page->oldest : page->index;
    struct pl_reason why = { 0 };
    int rc;

    /*
     * It may be late: then another page was taken since. It may be older than the heads, if the copy has begun anew or a new leader
     * had not applied them yet: the entries between would never come. Or early: what is committed in a term that this node has not
     * heard of cannot be compared with its log.
     */
    if (!receiver->transfer.has_heads || !pl_shard_lacks_records(shard) ||
        oldest < pl_shard_applied(shard)->entry || page->term > pl_group_term(shard->group) ||
        !pl_bytes_equal(page->front, pl_buf_view(&receiver->transfer.after)))
        return 0;
    if (!pl_state_transfer_is_page(&receiver->transfer, page, pl_heads_is_in))
        return PL_EINVALID;
    rc = pl_state_transfer_put_page(&receiver->transfer, shard->state, snapshot, page, pl_heads_is_in);
    pl_shard_count_applied_page(shard);
    pl_vector_blocks_reset(shard->vector_blocks);
    if (rc != 0 && rc != PL_ENOMEM)
        pl_shard_fail(shard, rc, &why);
    return 0;
}

/* Otherwise it answers a repeat of an earlier request. Taking it for the open one would put a second page on the link for good. */
static bool is_awaited(const struct pl_shard *shard, uint16_t from,
                       const struct pl_state_transfer_answer *answer)
{
    if (answer->kind == PL_STATE_TRANSFER_HEADS)
        return pl_group_copy_from(shard->group) == from;
    return wants_page(shard) && pl_bytes_equal(answer->front, pl_buf_view(&shard->receiver->transfer.after));
}

int pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes bytes, struct pl_reason *why)
{
    struct pl_state_transfer_answer answer;
    int rc;

    if (!pl_state_transfer_read_answer(bytes, &answer))
        return pl_reason_set(why, PL_EINVALID, "node %u answers with what is no part of a copy", from);
    /* Before its admission a node has asked for nothing, so this answers a request of an earlier run. */
    if (!shard->member || !pl_shard_is_admitted(shard) || pl_shard_has_failed(shard))
        return 0;
    if (answer.partition_count != shard->partition_count)
        return pl_reason_set(why, PL_EINVALID, "node %u has %u partitions, and this one has %u", from,
                             answer.partition_count, shard->partition_count);
    if (is_awaited(shard, from, &answer) && pl_pace_is_waiting(&shard->receiver->pace)) {
        pl_pace_answer(&shard->receiver->pace, pl_shard_now_ns(shard), bytes.len);
        pl_pace_spend(&shard->receiver->pace, pl_shard_now_ns(shard), answer.is_idle ? 0 : bytes.len);
    }
    rc =
        answer.kind == PL_STATE_TRANSFER_HEADS ? take_heads(shard, from, &answer) : take_page(shard, &answer);
    pl_shard_heed_group(shard);
    return rc == 0 ? 0 : pl_reason_set(why, rc, "node %u sends a copy that cannot be read", from);
}
