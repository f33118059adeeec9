/* SPDX-License-Identifier: MIT */
#include "daemon/membership/clock_call.h"

#include "node/node_clock.h"
#include "node/node_instance.h"

enum { HEAD_BYTES = 1 + 8, ANSWER_BYTES = HEAD_BYTES + 2 * 8, NEWS_BYTES = HEAD_BYTES + 7 * 8 };

static bool is_due(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                   const struct pl_roster_node *to)
{
    bool is_measured;

    pthread_mutex_lock(&neighbours->lock);
    is_measured = pl_clocks_is_measured(&neighbours->clocks, to);
    pthread_mutex_unlock(&neighbours->lock);
    return !is_measured || to->is_partner || !pl_roster_is_ring(roster);
}

void pl_clock_call_ask(struct pl_neighbours *neighbours, const struct pl_roster *roster, bool is_for_all)
{
    struct pl_gap_list gaps = pl_node_pending_gaps(neighbours->node);
    struct pl_slow_spell spell = pl_node_slow_spell(neighbours->node);
    struct pl_instance instance = pl_node_get_instance(neighbours->node);
    struct pl_clock_leaps leaps = pl_trusted_clock_leaps(pl_node_trust(neighbours->node));
    const uint64_t numbers[] = { pl_clocks_now_ms(&neighbours->clocks),
                                 instance.directory,
                                 instance.start,
                                 instance.age_ms,
                                 instance.former,
                                 (uint64_t)spell.after_ms,
                                 (uint64_t)spell.until_ms,
                                 (uint64_t)spell.lag_ms };
    uint8_t question[NEWS_BYTES + PL_GAP_LIST_BYTES_MAX + PL_CLOCK_LEAPS_BYTES_MAX] = {
        PL_ROLL_CALL_CLOCK_QUESTION
    };
    size_t len = NEWS_BYTES + pl_gap_list_encode(&gaps, question + NEWS_BYTES);

    len += pl_clock_leaps_encode(&leaps, question + len);
    is_for_all = is_for_all || gaps.count > 0 || spell.until_ms != 0;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        pl_put_le64(question + 1 + 8 * i, numbers[i]);
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++)
        if (pl_roll_call_reaches(to) && (is_for_all || is_due(neighbours, roster, to)))
            (void)pl_peers_post(neighbours->peers, to->node, PL_FRAME_ROLL_CALL, 0, pl_bytes(question, len));
}

static void hear_leaps(struct pl_node *node, struct pl_bytes question, const struct pl_gap_list *gaps)
{
    uint8_t encoded[PL_GAP_LIST_BYTES_MAX];
    size_t at = NEWS_BYTES + pl_gap_list_encode(gaps, encoded);
    struct pl_clock_leaps leaps;

    if (question.len <= at)
        return;
    leaps = pl_clock_leaps_decode(pl_bytes(question.data + at, question.len - at));
    pl_trusted_clock_add_leaps(pl_node_trust(node), &leaps);
}

static void hear_news(struct pl_node *node, uint16_t from, struct pl_bytes question)
{
    struct pl_gap_list gaps =
        pl_gap_list_decode(pl_bytes(question.data + NEWS_BYTES, question.len - NEWS_BYTES));
    const char *at = question.data + HEAD_BYTES;
    struct pl_instance instance = { pl_get_le64(at), pl_get_le64(at + 8), pl_get_le64(at + 16),
                                    pl_get_le64(at + 24) };
    struct pl_slow_spell spell = { (int64_t)pl_get_le64(at + 32), (int64_t)pl_get_le64(at + 40),
                                   (int64_t)pl_get_le64(at + 48) };

    pl_node_hear_instance(node, instance, pl_role_leader(pl_node_role(node)).node == from);
    if (spell.until_ms != 0)
        pl_node_hear_slow_spell(node, spell);
    if (gaps.count > 0)
        pl_node_hear_gaps(node, &gaps);
    hear_leaps(node, question, &gaps);
}

/* A question that comes before the links are known here is repeated with the next status. */
static void answer(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes question)
{
    struct pl_peers *peers = atomic_load(&neighbours->peers);
    struct pl_trusted_clock *trust = pl_node_trust(neighbours->node);
    uint8_t reply[ANSWER_BYTES] = { PL_ROLL_CALL_CLOCK_ANSWER };

    if (peers == NULL)
        return;
    memcpy(reply + 1, question.data + 1, 8);
    if (!pl_trusted_clock_is_in_doubt(trust))
        pl_put_le64(reply + HEAD_BYTES + 8, (uint64_t)pl_trusted_clock_deadline_time_ms(trust));
    pl_put_le64(reply + HEAD_BYTES, (uint64_t)pl_clock_wall_ms(&neighbours->clocks.machine));
    (void)pl_peers_post(peers, from, PL_FRAME_ROLL_CALL, 0, pl_bytes(reply, sizeof reply));
    hear_news(neighbours->node, from, question);
}

bool pl_clock_call_hear(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload)
{
    if (payload.len >= NEWS_BYTES && payload.data[0] == PL_ROLL_CALL_CLOCK_QUESTION) {
        answer(neighbours, from, payload);
        return true;
    }
    if (payload.len < ANSWER_BYTES || payload.data[0] != PL_ROLL_CALL_CLOCK_ANSWER)
        return false;
    pthread_mutex_lock(&neighbours->lock);
    pl_clocks_measure(&neighbours->clocks, from, (int64_t)pl_get_le64(payload.data + HEAD_BYTES),
                      pl_get_le64(payload.data + 1));
    pthread_mutex_unlock(&neighbours->lock);
    pl_trusted_clock_hear_deadline_time(pl_node_trust(neighbours->node),
                                        (int64_t)pl_get_le64(payload.data + HEAD_BYTES + 8),
                                        (int64_t)pl_get_le64(payload.data + HEAD_BYTES));
    return true;
}
