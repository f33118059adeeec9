/* SPDX-License-Identifier: MIT */
#include "daemon/membership/roll_call.h"

#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/lead_losses.h"
#include "daemon/membership/reach.h"
#include "model/matched_words.h"
#include "node/probe.h"

enum {
    TIME_BYTES = 1 + 8,
    DIAL_MS = 3000,    /* for a machine that neither accepts nor refuses a connection */
    ANSWER_MS = 10000, /* for a node that is connected */
};

static void post(struct pl_peers *peers, const struct pl_roster_node *to, struct pl_bytes payload)
{
    if (pl_roll_call_reaches(to))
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

void pl_roll_call_ask_links(const struct pl_roster *roster, struct pl_peers *peers, uint64_t since_ms)
{
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++)
        if (to->links.proven_ms < since_ms)
            post_time(peers, to, PL_ROLL_CALL_LINK_QUESTION, since_ms);
}

/* ---- the other node ----------------------------------------------------------------------------------- */

static void hear_unheard(const struct pl_roster *roster, struct pl_roster_node *from, struct pl_bytes numbers,
                         uint64_t now_ms)
{
    for (size_t at = 0; at + 2 <= numbers.len; at += 2)
        if (pl_reach_note_lost(from, pl_roster_find(roster, pl_get_le16(numbers.data + at)), now_ms))
            return;
}

static void hear_link_question(struct pl_roster *roster, struct pl_link_test *test, uint64_t asked_ms,
                               uint64_t now_ms)
{
    if (asked_ms > test->question_ms) {
        test->question_ms = asked_ms;
        test->received_ms = now_ms;
    }
    test->is_answer_due = true;
    pl_reach_want_tests(roster, test->received_ms);
}

/* A node that is missing here too is down, which other checks judge. */
static void hear_link_answer(const struct pl_roster *roster, struct pl_link_test *test, uint64_t asked_ms,
                             struct pl_bytes numbers)
{
    for (size_t at = 0; at + 2 <= numbers.len; at += 2) {
        const struct pl_roster_node *other = pl_roster_find(roster, pl_get_le16(numbers.data + at));

        if (other != NULL && pl_health_is_heard(roster, other)) {
            test->unproven = other->node;
            return;
        }
    }
    if (asked_ms > test->proven_ms)
        test->proven_ms = asked_ms;
}

bool pl_roll_call_hear(struct pl_roster *roster, struct pl_vote_guard *guard, struct pl_roster_node *from,
                       struct pl_bytes payload, uint64_t now_ms)
{
    int kind = payload.len == 0 ? -1 : (uint8_t)payload.data[0];
    uint64_t asked_ms;

    if (kind == PL_ROLL_CALL_UNHEARD)
        hear_unheard(roster, from, pl_bytes(payload.data + 1, payload.len - 1), now_ms);
    if (kind == PL_ROLL_CALL_DISK_HANGS)
        from->hang_ms = now_ms;
    pl_lead_losses_hear(roster, from->node, payload, now_ms);
    if (payload.len < TIME_BYTES)
        return false;
    asked_ms = pl_get_le64(payload.data + 1);
    /* A time in the future is that of a question from before this machine was restarted. */
    if (kind == PL_ROLL_CALL_ANSWER && asked_ms > from->answered_ms && asked_ms <= now_ms) {
        from->answered_ms = asked_ms;
        pl_vote_guard_hear(guard, from->node, pl_bytes(payload.data + TIME_BYTES, payload.len - TIME_BYTES));
    }
    if (kind == PL_ROLL_CALL_LINK_ANSWER && asked_ms <= now_ms)
        hear_link_answer(roster, &from->links, asked_ms,
                         pl_bytes(payload.data + TIME_BYTES, payload.len - TIME_BYTES));
    if (kind == PL_ROLL_CALL_LINK_QUESTION)
        hear_link_question(roster, &from->links, asked_ms, now_ms);
    if (kind != PL_ROLL_CALL_QUESTION && kind != PL_ROLL_CALL_PROBE)
        return kind == PL_ROLL_CALL_LINK_QUESTION;
    if (asked_ms > from->question_ms)
        from->question_ms = asked_ms;
    from->wants_probe = from->wants_probe || kind == PL_ROLL_CALL_PROBE;
    return true;
}

static void post_to_all(const struct pl_roster *roster, struct pl_peers *peers, struct pl_bytes payload)
{
    for (uint32_t i = 1; i < roster->count; i++)
        post(peers, &roster->each[i], payload);
}

void pl_roll_call_say_farewell(const struct pl_roster *roster, struct pl_peers *peers)
{
    static const char farewell = PL_ROLL_CALL_FAREWELL;

    post_to_all(roster, peers, pl_bytes(&farewell, 1));
}

void pl_roll_call_tell_losses(const struct pl_roster *roster, struct pl_peers *peers)
{
    struct pl_buf payload = { 0 };

    pl_lead_losses_encode(roster, &payload);
    if (payload.len > 0 && pl_buf_status(&payload) == 0)
        post_to_all(roster, peers, pl_buf_view(&payload));
    pl_buf_deinit(&payload);
}

static void send_unheard(const struct pl_roster *roster, struct pl_peers *peers)
{
    char payload[1 + 2 * PL_PEERS_MAX] = { PL_ROLL_CALL_UNHEARD };
    size_t len = 1;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        if (!pl_reach_is_lost(roster, node))
            continue;
        pl_put_le16(payload + len, node->node);
        len += 2;
    }
    if (len > 1)
        post_to_all(roster, peers, pl_bytes(payload, len));
}

static void answer_links(const struct pl_roster *roster, struct pl_peers *peers,
                         const struct pl_roster_node *to)
{
    char payload[TIME_BYTES + 2 * PL_PEERS_MAX] = { PL_ROLL_CALL_LINK_ANSWER };
    size_t len = TIME_BYTES;

    pl_put_le64(payload + 1, to->links.question_ms);
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        if (pl_reach_is_proven(roster, node, to->links.received_ms))
            continue;
        pl_put_le16(payload + len, node->node);
        len += 2;
    }
    post(peers, to, pl_bytes(payload, len));
}

bool pl_roll_call_is_due(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->question_ms != 0 && !node->is_forgetful &&
           pl_roster_judge(roster, node->node, node->run, node->start_entry) != PL_EXCLUDED_FORGETFUL;
}

static void answer(struct pl_peers *peers, const struct pl_roster_node *to, struct pl_node *node)
{
    char payload[TIME_BYTES + PL_RING_HELD_MAX * PL_VOTE_GUARD_LOG_BYTES] = { PL_ROLL_CALL_ANSWER };
    struct pl_testimony own[PL_RING_HELD_MAX];
    size_t len = pl_vote_guard_encode(own, pl_node_testimonies(node, own), payload + TIME_BYTES);

    pl_put_le64(payload + 1, to->question_ms);
    post(peers, to, pl_bytes(payload, TIME_BYTES + len));
}

void pl_roll_call_answer(const struct pl_roster *roster, struct pl_peers *peers, struct pl_node *node)
{
    static const char hangs = PL_ROLL_CALL_DISK_HANGS;
    bool probes = false;

    send_unheard(roster, peers);
    if (roster->each[0].hang_ms == roster->now_ms)
        post_to_all(roster, peers, pl_bytes(&hangs, 1));
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (to->links.is_answer_due)
            answer_links(roster, peers, to);
        if (!pl_roll_call_is_due(roster, to))
            continue;
        answer(peers, to, node);
        probes = probes || to->wants_probe;
    }
    if (probes)
        pl_node_probe_groups(node);
}

void pl_roll_call_clear(struct pl_roster *roster)
{
    for (struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++) {
        node->question_ms = 0;
        node->wants_probe = node->links.is_answer_due = false;
    }
}

/* ---- the answers -------------------------------------------------------------------------------------- */

bool pl_roll_call_has_answered(const struct pl_roster_node *node, uint64_t since_ms)
{
    return node->status_ms != 0 && node->answered_ms >= since_ms;
}

/* ---- admission ---------------------------------------------------------------------------------------- */

/*
 * An old copy also has old metadata. It creates the replicas that it has got since then as empty ones, and must first close those
 * that were retired, because nobody has their marks any more.
 */
static bool has_reported_all(const struct pl_roster *roster, const struct pl_replica_report *reports,
                             uint32_t report_count)
{
    for (uint32_t i = 0; i < report_count; i++)
        if (pl_board_find_replica(pl_board_find(&roster->board, reports[i].group), reports[i].id) == NULL)
            return false;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status.ring.version > roster->ring.version)
            return false;
    return report_count >= pl_ring_count_held(&roster->ring, roster->each[0].node);
}

static bool has_accepted(const struct pl_roster *roster, uint16_t number, uint64_t reported_ms)
{
    const struct pl_roster_node *node = pl_roster_find(roster, number);

    return node != NULL && reported_ms != 0 && pl_roll_call_has_answered(node, reported_ms);
}

/* A node with this one's name is its replacement, which it refuses, and which therefore never answers. */
static bool is_namesake(const struct pl_roster *roster, const struct pl_peer_status *link)
{
    struct pl_reason sentence;

    pl_reason_set(&sentence, 0, PL_WORDS_NAME_IN_USE, roster->each[0].name);
    return strcmp(link->trouble.text, sentence.text) == 0;
}

/* A node that finds this one forgetful closes the link without a word. It gives the reason only when it is dialled again. */
static bool is_awaited(const struct pl_roll_call_admission *admission, const struct pl_roster *roster,
                       const struct pl_peer_status *link)
{
    uint64_t waited_ms = roster->now_ms - admission->began_ms;

    if (!link->connected && !link->was_cut)
        return waited_ms < DIAL_MS &&
               (link->trouble.text[0] == '\0' || (link->was_refused && !is_namesake(roster, link)));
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

/* A node with other voters needs one of them anyway. */
bool pl_roll_call_is_listening(const struct pl_roll_call_admission *admission, const struct pl_roster *roster)
{
    if (roster->standing.members.voter_count != 1 || !pl_roster_votes(roster, roster->each))
        return false;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (has_accepted(roster, node->node, admission->reported_ms))
            return false;
    return roster->now_ms - admission->began_ms < admission->listen_ms;
}

bool pl_roll_call_admit(struct pl_roll_call_admission *admission, const struct pl_roster *roster,
                        const struct pl_replica_report *reports, uint32_t report_count,
                        const struct pl_peer_status *links, uint32_t link_count)
{
    if (admission->began_ms == 0)
        admission->began_ms = roster->now_ms;
    if (!has_reported_all(roster, reports, report_count))
        admission->reported_ms = 0;
    else if (admission->reported_ms == 0 || admission->ring_version != roster->ring.version)
        admission->reported_ms = roster->now_ms;
    admission->ring_version = roster->ring.version;
    for (const struct pl_peer_status *link = links; link < links + link_count; link++)
        if (is_awaited(admission, roster, link))
            return false;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->address[0] != '\0' && !is_dialled(node, links, link_count) &&
            roster->now_ms - admission->began_ms < DIAL_MS)
            return false;
    return roster->exclusion == PL_NOT_EXCLUDED && !pl_roll_call_is_listening(admission, roster);
}
