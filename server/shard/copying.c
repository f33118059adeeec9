/* SPDX-License-Identifier: MIT */
#include "shard/internal.h"

/*
 * What a copy goes through on the node that takes it. A checkpoint keeps all of it, so a start goes on from there:
 *
 *     no state ── heads, as of A ─▸ records come ── the last page ─▸ entries after A are applied ── the newest that a page shows ─▸ whole
 *                                   entries after A go into the journal only
 */
enum {
    ANSWER_MS = 1000, /* after which a request is lost */
    PAGE_BYTES = 1 << 20,
};

#define BYTES_PER_SECOND UINT64_C(67108864)
#define SECOND_NS        UINT64_C(1000000000)
#define CATCH_UP_NS      (SECOND_NS / 10)

static uint64_t or_default(uint64_t value, uint64_t fallback)
{
    return value == 0 ? fallback : value;
}

bool pl_shard_has_no_heads(const struct pl_shard *shard)
{
    return shard->copy.under_way && !shard->copy.has_heads;
}

bool pl_shard_lacks_records(const struct pl_shard *shard)
{
    return shard->copy.under_way && !shard->copy.has_pages;
}

void pl_shard_begin_copying(struct pl_shard *shard)
{
    if (pl_group_lacks_state(shard->group)) {
        pl_buf_deinit(&shard->copy.after);
        shard->copy = (struct pl_copy){ .under_way = true };
    }
    if (shard->copy.under_way)
        pl_group_resume_copying(shard->group);
}

/*
 * What a page may show was applied at a leader, and so is committed. That leader may be gone before it has told so, and the next one
 * may be unable to commit anything before this node is whole.
 */
void pl_shard_heed_copy(struct pl_shard *shard)
{
    if (shard->copy.under_way && shard->copy.has_pages)
        pl_group_learn_commit(shard->group, shard->copy.whole_at);
    if (!shard->copy.under_way || !shard->copy.has_pages || shard->applied_entry < shard->copy.whole_at)
        return;
    shard->copy.under_way = false;
    shard->copy_ended = true;
    shard->catalog_stale = true;
    pl_expiry_cursors_reset(&shard->reaper.cursors);
}

void pl_shard_freeze_copy(struct pl_shard *shard)
{
    shard->copy_end_frozen = !shard->copy.under_way;
    shard->copy_ended = false;
}

/* Only now could this node go on alone after a crash: it counts. */
void pl_shard_end_copy(struct pl_shard *shard)
{
    if (shard->member && shard->copy_end_frozen)
        pl_group_end_copying(shard->group);
}

/* ---- asking ----------------------------------------------------------------------------------------- */

/* Records that are not in the store yet take memory, and those that are need room on the disk. */
static bool has_room(const struct pl_shard *shard)
{
    size_t bytes = pl_state_active_bytes(shard->state);

    return !shard->full && shard->starved == 0 && shard->stuck == 0 &&
           (shard->checkpoint == CHECKPOINT_NONE || (bytes < shard->options.checkpoint_journal_bytes &&
                                                     bytes < pl_copy_checkpoint_bytes(&shard->copy)));
}

/* A new leader is asked at once: if it needs this node for its majority, it steps down sooner than a request counts as lost. */
static bool awaits_answer(const struct pl_shard *shard, uint64_t now)
{
    return shard->copy_asked_ns != 0 && shard->copy.asked_term == pl_group_source_term(shard->group) &&
           !pl_shard_passed_ms(now, shard->copy_asked_ns, ANSWER_MS);
}

uint16_t pl_shard_ask_copy(struct pl_shard *shard, struct pl_buf *request)
{
    struct pl_copy_request ask = { .kind = PL_COPY_HEADS,
                                   .bytes =
                                       (uint32_t)or_default(shard->options.copy_page_bytes, PAGE_BYTES) };
    uint64_t now = pl_shard_now_ns(shard);
    uint16_t from;

    if (!shard->member || shard->failed != 0 || now < shard->copy_due_ns || awaits_answer(shard, now))
        return 0;
    from = pl_group_copy_from(shard->group);
    if (from == 0 && shard->copy.has_heads && pl_shard_lacks_records(shard) && has_room(shard)) {
        from = pl_group_leader(shard->group);
        ask.kind = PL_COPY_PAGE;
        ask.after = pl_buf_view(&shard->copy.after);
    }
    if (from == 0)
        return 0;
    pl_copy_write_request(request, &ask);
    shard->copy_asked_ns = now;
    shard->copy.asked_term = pl_group_source_term(shard->group);
    return from;
}

/* ---- answering -------------------------------------------------------------------------------------- */

int pl_shard_read_copy(struct pl_snapshot *snapshot, struct pl_bytes request, struct pl_buf *answer)
{
    struct pl_copy_request ask;

    if (!pl_copy_read_request(request, &ask))
        return PL_EINVALID;
    if (ask.kind == PL_COPY_PAGE)
        return pl_copy_read_page(snapshot, &ask, pl_heads_is_in, answer);
    pl_copy_write_answer(answer, &(struct pl_copy_answer){ .kind = PL_COPY_HEADS });
    return pl_buf_status(answer);
}

static int add_heads(struct pl_shard *shard, struct pl_buf *answer)
{
    struct pl_group_head head = pl_group_head_at(shard->group, shard->applied_entry);
    struct pl_heads heads = pl_shard_heads(shard);
    uint8_t members[PL_MEMBERS_BYTES_MAX];

    pl_buf_clear(answer);
    pl_copy_write_answer(answer, &(struct pl_copy_answer){
                                     .kind = PL_COPY_HEADS,
                                     .index_term = head.term,
                                     .front = pl_bytes(members, pl_members_encode(&head.members, members)) });
    return pl_heads_pack(&heads, answer);
}

/* What is applied now is all that another thread's snapshot can have seen a moment ago. */
int pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer)
{
    uint64_t term = shard->member ? pl_group_lead_term(shard->group) : 0;
    struct pl_copy_answer read;
    int rc = 0;

    if (shard->failed != 0 || term == 0 || shard->applied_entry == 0 || shard->copy.under_way)
        return PL_ENOTLEADER;
    if (!pl_copy_read_answer(pl_buf_view(answer), &read))
        return PL_EINVALID;
    if (read.kind == PL_COPY_HEADS)
        rc = add_heads(shard, answer);
    if (rc == 0)
        pl_copy_stamp(answer, shard->partition_count, term, shard->applied_entry);
    return rc;
}

/* ---- taking ----------------------------------------------------------------------------------------- */

/*
 * From here on nobody reads what is there. When memory was short within a batch, a part of that is held back: it is shown, for pages
 * take its place, and the next checkpoint keeps them.
 */
static int drop_state(struct pl_shard *shard)
{
    struct pl_catalog empty;
    int rc = pl_catalog_init(&empty);

    if (rc != 0)
        return rc;
    pl_shard_drop_view(shard);
    pl_shard_show_catalog(shard, &empty);
    pl_sequences_suspend(&shard->sequences, true);
    pl_state_hold(shard->state);
    pl_state_publish(shard->state);
    shard->half_applied = false;
    pl_buf_deinit(&shard->copy.after);
    shard->copy = (struct pl_copy){ .under_way = true };
    shard->copy_ended = shard->copy_end_frozen = false;
    pl_group_drop_state(shard->group);
    pl_shard_tell_waiting(shard, PL_ENOTLEADER);
    return 0;
}

static int take_heads(struct pl_shard *shard, uint16_t from, const struct pl_copy_answer *answer)
{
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
    shard->copy.has_heads = true;
    shard->applied_entry = shard->copied_entry = shard->copy.whole_at = answer->index;
    shard->applied_position = pl_group_position(shard->group, answer->index);
    shard->checkpoint_changes = UINT64_MAX;
    return 0;
}

static int take_page(struct pl_shard *shard, const struct pl_copy_answer *page)
{
    struct pl_snapshot *snapshot = shard->evaluator.view.snapshot;
    struct pl_reason why = { 0 };
    int rc;

    /*
     * It may be late: then another page was taken since, or the copy has begun anew with a newer state. Or early: what is committed
     * in a term that this node has not heard of cannot be compared with its log.
     */
    if (!shard->copy.has_heads || !pl_shard_lacks_records(shard) || page->index < shard->applied_entry ||
        page->term > pl_group_term(shard->group) ||
        !pl_bytes_equal(page->front, pl_buf_view(&shard->copy.after)))
        return 0;
    if (!pl_copy_is_page(&shard->copy, page, pl_heads_is_in))
        return PL_EINVALID;
    rc = pl_copy_put_page(&shard->copy, shard->state, snapshot, page, pl_heads_is_in);
    shard->applied_changes++;
    if (rc != 0 && rc != PL_ENOMEM)
        pl_shard_fail(shard, rc, &why);
    return 0;
}

/* From the moment on when the last page was due: what an answer and the driver's ticks take is made up for. */
static void pace(struct pl_shard *shard, size_t bytes)
{
    uint64_t rate = or_default(shard->options.copy_bytes_per_second, BYTES_PER_SECOND);
    uint64_t now = pl_shard_now_ns(shard), earliest = now - (now < CATCH_UP_NS ? now : CATCH_UP_NS);

    if (shard->copy_due_ns < earliest)
        shard->copy_due_ns = earliest;
    shard->copy_due_ns += bytes * SECOND_NS / rate;
}

int pl_shard_take_copy(struct pl_shard *shard, uint16_t from, struct pl_bytes bytes, struct pl_reason *why)
{
    struct pl_copy_answer answer;
    int rc;

    if (!pl_copy_read_answer(bytes, &answer))
        return pl_reason_set(why, PL_EINVALID, "node %u answers with what is no part of a copy", from);
    if (!shard->member || shard->failed != 0)
        return 0;
    if (answer.partition_count != shard->partition_count)
        return pl_reason_set(why, PL_EINVALID, "node %u has %u partitions, and this one has %u", from,
                             answer.partition_count, shard->partition_count);
    shard->copy_asked_ns = 0;
    pace(shard, bytes.len);
    rc = answer.kind == PL_COPY_HEADS ? take_heads(shard, from, &answer) : take_page(shard, &answer);
    pl_shard_heed_group(shard);
    return rc == 0 ? 0 : pl_reason_set(why, rc, "node %u sends a copy that cannot be read", from);
}
