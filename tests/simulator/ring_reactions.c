/* SPDX-License-Identifier: MIT */
#include "ring.h"

/*
 * A wrong order shows only if several requests meet within moments, which requests at random times seldom do. So the tellers after
 * the first RING_BUSY_TELLERS watch what the others do, and act at once.
 */
enum { WAITERS = 3, WAITER_PAUSE_MS = 150 };

static struct ring_teller *find_idle(struct ring *ring, int first, int end)
{
    for (struct ring_teller *teller = ring->tellers + first; teller < ring->tellers + end; teller++)
        if (teller->call.request == 0)
            return teller;
    return NULL;
}

static void ask_at_once(struct ring *ring, enum ring_kind kind, uint16_t account)
{
    struct ring_teller *teller = find_idle(ring, RING_BUSY_TELLERS, RING_TELLERS - WAITERS);

    if (teller != NULL)
        ring_teller_ask(ring, teller, kind, account);
}

/* The request has just had its first effect. Read an account that it has yet to write. */
static void read_other_half(struct ring *ring, uint16_t number)
{
    const struct ring_request *written = &ring->history.requests[number];
    uint16_t a = 0;

    while (a < RING_ACCOUNTS && (written->writes[a] == 0 || ring_history_version_of(ring, number, a) != 0))
        a++;
    if (a < RING_ACCOUNTS)
        ask_at_once(ring, ring_chance(ring, 3) == 0 ? RING_GET : RING_QUERY, a);
}

bool ring_branch_lacks_write(const struct ring *ring, uint16_t first)
{
    for (const struct ring_teller *teller = ring->tellers; teller < ring->tellers + RING_BUSY_TELLERS;
         teller++) {
        uint16_t number = teller->call.request;
        const struct ring_request *request = &ring->history.requests[number];

        for (uint16_t a = first; request->has_effects && a < first + RING_BRANCH_ACCOUNTS; a++)
            if (request->writes[a] > 0 && ring_history_version_of(ring, number, a) == 0)
                return true;
    }
    return false;
}

/* A bit for each account that its request reads or writes. */
static uint32_t accounts_of(const struct ring *ring, const struct ring_teller *teller)
{
    const struct ring_request *request = &ring->history.requests[teller->call.request];
    uint32_t accounts = 0;

    for (int a = 0; a < RING_ACCOUNTS; a++)
        accounts |= (uint32_t)(request->reads[a] != RING_UNREAD || request->writes[a] > 0) << a;
    for (uint32_t i = 0; teller->call.is_direct && i < teller->call.read_count; i++)
        accounts |= UINT32_C(1) << teller->call.reads[i].account;
    return accounts;
}

static uint16_t any_neighbour(struct ring *ring, uint16_t account)
{
    return (uint16_t)(account - account % RING_BRANCH_ACCOUNTS + ring_chance(ring, RING_BRANCH_ACCOUNTS));
}

/*
 * While a request is under way, one of its accounts is written or queried now and then, mostly early. As soon as one has a new
 * version, the others are read, or their neighbours are written.
 */
static void interfere(struct ring *ring, const struct ring_teller *teller, uint32_t written)
{
    const struct ring_request *request = &ring->history.requests[teller->call.request];
    uint64_t rarity = 3 * (ring->machines.now_ms - teller->call.sent_ms);
    uint32_t accounts = accounts_of(ring, teller);
    bool is_hit = (accounts & written) != 0;

    for (uint32_t left = accounts & ~written; left != 0; left &= left - 1) {
        uint16_t a = (uint16_t)__builtin_ctz(left);

        if (is_hit && (request->writes[a] == 0 || ring_chance(ring, 4) == 0))
            ask_at_once(ring, RING_GET, a);
        else if (is_hit)
            ask_at_once(ring, RING_UPDATE, any_neighbour(ring, a));
        else if (ring_chance(ring, rarity) == 0)
            ask_at_once(ring, request->writes[a] == 0 ? RING_UPDATE : RING_QUERY, a);
    }
}

/* For the next versions of an account that has just been written, because that one is in use. */
static void begin_wait(struct ring *ring, uint32_t written)
{
    struct ring_teller *teller = find_idle(ring, RING_TELLERS - WAITERS, RING_TELLERS);

    if (teller == NULL || ring->machines.now_ms < ring->next_wait_ms)
        return;
    ring->next_wait_ms = ring->machines.now_ms + ring_chance(ring, WAITER_PAUSE_MS);
    ring_teller_wait_for(ring, teller, (uint16_t)__builtin_ctz(written));
}

void ring_reactions_pass_ms(struct ring *ring)
{
    struct ring_history *history = &ring->history;

    if (history->half_written != 0)
        read_other_half(ring, history->half_written);
    if (history->just_written != 0 && !ring->machines.healed)
        begin_wait(ring, history->just_written);
    for (int i = 0; i < RING_BUSY_TELLERS && ring->is_uneven && !ring->machines.healed; i++)
        if (ring->tellers[i].call.request != 0 &&
            history->requests[ring->tellers[i].call.request].kind < RING_GET)
            interfere(ring, &ring->tellers[i], history->just_written);
    history->half_written = 0;
    history->just_written = 0;
}
