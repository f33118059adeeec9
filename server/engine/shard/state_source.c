/* SPDX-License-Identifier: MIT */
#include "engine/shard/applier.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/ring/ring.h"
#include "engine/shard/state_receiver.h"

/* The leader's side of a state transfer. It keeps nothing between two requests. */

int pl_shard_read_copy(struct pl_snapshot *snapshot, const struct pl_shard_stats *before,
                       struct pl_bytes request, struct pl_buf *answer)
{
    struct pl_state_transfer_request ask;

    if (!pl_state_transfer_read_request(request, &ask))
        return PL_EINVALID;
    if (!before->whole || before->applied_entry == 0)
        return PL_ENOTLEADER;
    if (ask.kind == PL_STATE_TRANSFER_PAGE)
        return pl_state_transfer_read_page(snapshot, &ask, before->applied_entry, pl_heads_is_in, answer);
    pl_state_transfer_write_answer(answer,
                                   &(struct pl_state_transfer_answer){ .kind = PL_STATE_TRANSFER_HEADS });
    return pl_buf_status(answer);
}

static int add_heads(struct pl_shard *shard, struct pl_buf *answer)
{
    struct pl_group_head head = pl_group_head_at(shard->group, pl_shard_applied(shard)->entry);
    struct pl_heads heads = pl_shard_heads(shard);
    uint8_t members[PL_MEMBERS_BYTES_MAX];

    pl_buf_clear(answer);
    pl_state_transfer_write_answer(
        answer, &(struct pl_state_transfer_answer){
                    .kind = PL_STATE_TRANSFER_HEADS,
                    .index_term = head.term,
                    .front = pl_bytes(members, pl_members_encode(&head.members, members)) });
    return pl_heads_pack(&heads, answer);
}

/*
 * Until its node has stored the ring's metadata, a leader takes replica ids for node numbers. So the node that asks for a
 * copy may not be a member.
 */
static bool lacks_routes(struct pl_shard *shard)
{
    return shard->options.routing != NULL && !atomic_load(&shard->options.routing->is_ring) &&
           pl_shard_may_have_ring(shard);
}

/* What is applied now is all that another thread's snapshot can have seen a moment ago. */
int pl_shard_complete_copy(struct pl_shard *shard, struct pl_buf *answer)
{
    uint64_t term = shard->member ? pl_group_lead_term(shard->group) : 0;
    struct pl_state_transfer_answer read;
    int rc = 0;

    if (pl_shard_has_failed(shard) || term == 0 || pl_shard_applied(shard)->entry == 0 ||
        pl_shard_is_receiving(shard) || lacks_routes(shard))
        return PL_ENOTLEADER;
    if (!pl_state_transfer_read_answer(pl_buf_view(answer), &read))
        return PL_EINVALID;
    if (read.kind == PL_STATE_TRANSFER_HEADS)
        rc = add_heads(shard, answer);
    if (rc == 0)
        pl_state_transfer_stamp(answer, shard->partition_count, term, pl_shard_applied(shard)->entry);
    return rc;
}
