/* SPDX-License-Identifier: MIT */
#include "daemon/membership/clock_call.h"

#include "node/node_clock.h"

enum { HEAD_BYTES = 1 + 8, ANSWER_BYTES = HEAD_BYTES + 8 };

void pl_clock_call_ask(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_gap_list gaps = pl_node_pending_gaps(neighbours->node);
    uint8_t question[HEAD_BYTES + PL_GAP_LIST_BYTES_MAX] = { PL_ROLL_CALL_CLOCK_QUESTION };
    size_t len = HEAD_BYTES + pl_gap_list_encode(&gaps, question + HEAD_BYTES);

    pl_put_le64(question + 1, pl_clocks_now_ms(&neighbours->clocks));
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++)
        if (to->connected && to->status.takes_roll_calls)
            (void)pl_peers_post(neighbours->peers, to->node, PL_FRAME_ROLL_CALL, 0, pl_bytes(question, len));
}

/* A question that comes before the links are known here is repeated with the next status. */
static void answer(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes question)
{
    struct pl_gap_list gaps =
        pl_gap_list_decode(pl_bytes(question.data + HEAD_BYTES, question.len - HEAD_BYTES));
    struct pl_peers *peers = atomic_load(&neighbours->peers);
    uint8_t reply[ANSWER_BYTES] = { PL_ROLL_CALL_CLOCK_ANSWER };

    if (peers == NULL)
        return;
    memcpy(reply + 1, question.data + 1, 8);
    pl_put_le64(reply + HEAD_BYTES, (uint64_t)pl_clock_wall_ms(&neighbours->clocks.machine));
    (void)pl_peers_post(peers, from, PL_FRAME_ROLL_CALL, 0, pl_bytes(reply, sizeof reply));
    if (gaps.count > 0)
        pl_node_hear_gaps(neighbours->node, &gaps);
}

bool pl_clock_call_hear(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload)
{
    if (payload.len >= HEAD_BYTES && payload.data[0] == PL_ROLL_CALL_CLOCK_QUESTION) {
        answer(neighbours, from, payload);
        return true;
    }
    if (payload.len < ANSWER_BYTES || payload.data[0] != PL_ROLL_CALL_CLOCK_ANSWER)
        return false;
    pthread_mutex_lock(&neighbours->lock);
    pl_clocks_measure(&neighbours->clocks, from, (int64_t)pl_get_le64(payload.data + HEAD_BYTES),
                      pl_get_le64(payload.data + 1));
    pthread_mutex_unlock(&neighbours->lock);
    return true;
}
