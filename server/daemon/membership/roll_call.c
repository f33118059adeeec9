/* SPDX-License-Identifier: MIT */
#include "daemon/membership/roll_call.h"

#include "daemon/membership/groups.h"
#include "node/probe.h"

enum {
    TIME_BYTES = 1 + 8,
    UNHEARD_MS = 3000, /* longer than a node that has started needs for its links */
    DIAL_MS = 3000,    /* for a machine that neither accepts nor refuses a connection */
    ANSWER_MS = 10000, /* for a node that is connected */
};

static void post(struct pl_peers *peers, const struct pl_roster_node *to, struct pl_bytes payload)
{
    if (to->connected && to->status.takes_roll_calls)
        (void)pl_peers_post(peers, to->node, PL_FRAME_ROLL_CALL, 0, payload);
}

static void post_time(struct pl_peers *peers, const struct pl_roster_node *to, enum pl_roll_call_kind kind,
                      uint64_t asked_ms)
{
    char payload[TIME_BYTES] = { (char)kind };

    pl_put_le64(payload + 1, asked_ms);
    post(peers, to, pl_bytes(payload, sizeof payload));
}

void pl_roll_call_ask(const struct pl_roster *roster, struct pl_peers *peers, enum pl_roll_call_kind kind,
                      uint64_t since_ms)
{
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++)
        if (to->answered_ms < since_ms)
            post_time(peers, to, kind, roster->now_ms);
}

/* ---- the other node ----------------------------------------------------------------------------------- */

/* A node that is missing here too is down. If it is heard here, only the link between the two is. */
static void hear_unheard(const struct pl_roster *roster, struct pl_roster_node *from, struct pl_bytes numbers,
                         uint64_t now_ms)
{
    for (size_t at = 0; at + 2 <= numbers.len; at += 2) {
        const struct pl_roster_node *other = pl_roster_find(roster, pl_get_le16(numbers.data + at));

        if (other != NULL && other->up_ms != 0 && other->up_ms + UNHEARD_MS <= now_ms) {
            from->cut_from = other->node;
            from->cut_ms = now_ms;
            return;
        }
    }
}

bool pl_roll_call_hear(struct pl_roster *roster, struct pl_roster_node *from, struct pl_bytes payload,
                       uint64_t now_ms)
{
    int kind = payload.len == 0 ? -1 : (uint8_t)payload.data[0];
    uint64_t asked_ms;

    if (kind == PL_ROLL_CALL_UNHEARD)
        hear_unheard(roster, from, pl_bytes(payload.data + 1, payload.len - 1), now_ms);
    if (payload.len < TIME_BYTES)
        return false;
    asked_ms = pl_get_le64(payload.data + 1);
    /* A time in the future is that of a question from before this machine was restarted. */
    if (kind == PL_ROLL_CALL_ANSWER && asked_ms > from->answered_ms && asked_ms <= now_ms)
        from->answered_ms = asked_ms;
    if (kind != PL_ROLL_CALL_QUESTION && kind != PL_ROLL_CALL_PROBE)
        return false;
    if (asked_ms > from->question_ms)
        from->question_ms = asked_ms;
    from->wants_probe = from->wants_probe || kind == PL_ROLL_CALL_PROBE;
    return true;
}

static void send_unheard(const struct pl_roster *roster, struct pl_peers *peers)
{
    char payload[1 + 2 * PL_PEERS_MAX] = { PL_ROLL_CALL_UNHEARD };
    size_t len = 1;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        if (!pl_roster_is_member(roster, node) || node->heard_ms + UNHEARD_MS > roster->now_ms)
            continue;
        pl_put_le16(payload + len, node->node);
        len += 2;
    }
    for (uint32_t i = 1; i < roster->count && len > 1; i++)
        post(peers, &roster->each[i], pl_bytes(payload, len));
}

void pl_roll_call_answer(const struct pl_roster *roster, struct pl_peers *peers, struct pl_node *node)
{
    bool probes = false;

    if (pl_groups_are_several(roster))
        send_unheard(roster, peers);
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (to->question_ms == 0 || to->is_forgetful)
            continue;
        post_time(peers, to, PL_ROLL_CALL_ANSWER, to->question_ms);
        probes = probes || to->wants_probe;
    }
    if (probes)
        pl_node_probe_groups(node);
}

void pl_roll_call_clear(struct pl_roster *roster)
{
    for (struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        node->question_ms = 0;
        node->wants_probe = false;
    }
}

/* ---- the answers -------------------------------------------------------------------------------------- */

bool pl_roll_call_has_answered(const struct pl_roster_node *node, uint64_t since_ms)
{
    return !node->status.takes_roll_calls || node->answered_ms >= since_ms;
}

/* ---- admission ---------------------------------------------------------------------------------------- */

/* An old copy also has old metadata, and creates the replicas that it has got since then as empty ones. */
static bool has_reported_all(const struct pl_roster *roster, uint32_t report_count)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status.ring.version > roster->ring.version)
            return false;
    return report_count >= pl_ring_count_held(&roster->ring, roster->each[0].node);
}

/* A node sends its status only after it has accepted the HELLO, which covers group 0. */
static bool has_accepted(const struct pl_roster *roster, uint16_t number, uint64_t reported_ms)
{
    const struct pl_roster_node *node = pl_roster_find(roster, number);

    return node != NULL && node->status_ms != 0 && reported_ms != 0 &&
           (!pl_groups_are_several(roster) || pl_roll_call_has_answered(node, reported_ms));
}

/* A node that finds this one forgetful closes the link without a word. It gives the reason only when it is dialled again. */
static bool is_awaited(const struct pl_roll_call_admission *admission, const struct pl_roster *roster,
                       const struct pl_peer_status *link)
{
    uint64_t waited_ms = roster->now_ms - admission->began_ms;

    if (!link->connected && !link->was_cut)
        return waited_ms < DIAL_MS && (link->trouble.text[0] == '\0' || link->was_refused);
    return waited_ms < ANSWER_MS && link->hello.node != 0 &&
           !has_accepted(roster, link->hello.node, admission->reported_ms);
}

/* The peers thread may not have taken the order to dial yet. */
static bool is_dialled(const struct pl_roster_node *node, const struct pl_peer_status *links, uint32_t count)
{
    char address[PL_ADDRESS_TEXT_MAX];

    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        pl_address_format(&link->address, address);
        if (link->hello.node == node->node || strcmp(address, node->address) == 0)
            return true;
    }
    return false;
}

bool pl_roll_call_admit(struct pl_roll_call_admission *admission, const struct pl_roster *roster,
                        uint32_t report_count, struct pl_peers *peers, const struct pl_peer_status *links,
                        uint32_t link_count)
{
    if (admission->began_ms == 0)
        admission->began_ms = roster->now_ms;
    if (!has_reported_all(roster, report_count))
        admission->reported_ms = 0;
    else if (admission->reported_ms == 0)
        admission->reported_ms = roster->now_ms;
    if (pl_groups_are_several(roster))
        pl_roll_call_ask(roster, peers, PL_ROLL_CALL_QUESTION, admission->reported_ms);
    for (const struct pl_peer_status *link = links; link < links + link_count; link++)
        if (is_awaited(admission, roster, link))
            return false;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->address[0] != '\0' && !is_dialled(node, links, link_count) &&
            roster->now_ms - admission->began_ms < DIAL_MS)
            return false;
    return roster->exclusion == PL_NOT_EXCLUDED;
}
