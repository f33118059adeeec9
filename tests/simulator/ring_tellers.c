/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/execute/leader_turn.h"
#include "model/transaction.h"

enum {
    RESERVATION_MS = 1000,
    PATIENCE_MS = 300, /* a reply that comes later still counts for the history */
    SENDS_MAX = 8,
    CALM_RUNS_MAX = 12,
    SLOW_THINK_MS = 700,
    NEW_ACCOUNT_MS = 600,
    WAIT_MS_MIN = 600, /* of a waiting call; up to twice as long */
    /* For so long after a request has begun, none of its waits can have run out, whatever the clocks' drift. */
    BEFORE_TIMEOUTS_MS = PL_CROSS_GROUP_WAIT_MS - 100,
};

/* The calls of a function that scans. Each round has one for each of its reads. */
enum { FIRST_ROUND, SCAN_ROUND, COUNT_ROUND, LAST_ROUND, ROUNDS };

void ring_tellers_deinit(struct ring *ring)
{
    for (int i = 0; i < RING_TELLERS; i++)
        pl_buf_deinit(&ring->tellers[i].read_set);
}

static struct ring_request *request_of(struct ring *ring, const struct ring_call *call)
{
    return &ring->history.requests[call->request];
}

static bool is_read(const struct ring_call *call)
{
    return call->name == PL_OP_GET || call->name == PL_OP_QUERY || call->name == PL_OP_SCAN;
}

static bool ends_request(struct ring *ring, const struct ring_call *call)
{
    return is_read(call) ? request_of(ring, call)->kind >= RING_GET : call->token.step != PL_TOKEN_ASKING;
}

/* ---- requests ----------------------------------------------------------------------------------------- */

/* Accounts are opened as time passes, so that queries meet phantoms. */
static uint16_t choose_account(struct ring *ring)
{
    uint64_t opened = 1 + ring->machines.now_ms / NEW_ACCOUNT_MS;
    uint64_t branch = ring_chance(ring, ring->hot_branches);

    opened = opened < RING_BRANCH_ACCOUNTS ? opened : RING_BRANCH_ACCOUNTS;
    return (uint16_t)(branch * RING_BRANCH_ACCOUNTS +
                      (ring_chance(ring, 4) != 0 ? opened - 1 : ring_chance(ring, opened)));
}

static void require_newest(struct ring *ring, struct ring_request *request, uint16_t reg)
{
    request->reads[reg] = ring->history.registers[reg].version;
}

static void draw_transaction(struct ring *ring, struct ring_request *request)
{
    for (uint64_t count = 2 + ring_chance(ring, 2); count > 0; count--) {
        uint16_t account = choose_account(ring);
        uint64_t way = ring_chance(ring, request->only_adds ? 16 : 6);

        request->writes[account] = request->kind == RING_TRANSACT_WRITE && way != 0;
        if (request->writes[account] == 0 || way == 1)
            require_newest(ring, request, account);
    }
}

/* It reads accounts of two to four branches, so that it needs several groups. */
static void draw_reader(struct ring *ring, struct ring_call *call, struct ring_request *request)
{
    uint64_t branch = ring_chance(ring, ring->hot_branches), count = 2 + ring_chance(ring, 3);

    call->read_count = 0;
    for (uint64_t i = 0; i < count && i < ring->hot_branches; i++) {
        uint16_t account = (uint16_t)((branch + i) % ring->hot_branches * RING_BRANCH_ACCOUNTS +
                                      choose_account(ring) % RING_BRANCH_ACCOUNTS);

        if (request->kind != RING_FUNCTION)
            require_newest(ring, request, account);
        else if (call->read_count < sizeof call->reads / sizeof call->reads[0])
            call->reads[call->read_count++] = (struct ring_read){ account, ring_chance(ring, 3) == 0 };
    }
}

/* Most are small enough for a run to have many. Only with a write of an account does the history know when one takes effect. */
static void draw_bulk(struct ring *ring, struct ring_request *request)
{
    unsigned count = 0;

    for (int a = 0; a < RING_ACCOUNTS; a++)
        count += request->writes[a];
    if (count > 0 && ring_chance(ring, 4) == 0)
        request->bulk = (uint16_t)(ring_chance(ring, 16) == 0 ? PL_TRANSACTION_WRITES_MAX - count
                                                              : 300 + ring_chance(ring, 700));
}

/* It may write nothing, or one account twice. */
static void draw_function(struct ring *ring, struct ring_teller *teller, struct ring_request *request)
{
    uint16_t partition = ring->branch_partitions[ring_chance(ring, 2)];

    teller->call.read_count = 0;
    for (uint64_t count = 1 + ring_chance(ring, 3), branches = 0; count > 0; count--) {
        uint16_t account = choose_account(ring);

        if ((branches >> (account / RING_BRANCH_ACCOUNTS) & 1) == 0)
            teller->call.reads[teller->call.read_count++] =
                (struct ring_read){ account, ring_chance(ring, 3) == 0 };
        branches |= UINT64_C(1) << (account / RING_BRANCH_ACCOUNTS);
    }
    if (request->only_adds && ring_chance(ring, 2) == 0)
        teller->call.read_count = 0;
    for (uint64_t count = ring_chance(ring, 4), left = 2; count > 0 && left > 0; count--, left--)
        request->writes[choose_account(ring)]++;
    if (ring->has_bulk)
        draw_bulk(ring, request);
    teller->call.is_direct = request->kind == RING_FUNCTION && ring_chance(ring, 3) == 0;
    if (teller->call.is_direct && teller->call.read_count > 1 && ring_chance(ring, 4) != 0)
        teller->call.read_count = 1; /* a direct run can read only its own group */
    if (request->kind != RING_STEP)
        return;
    request->writes[RING_ACCOUNTS + partition] = 1;
    require_newest(ring, request, RING_ACCOUNTS + partition);
}

static uint16_t partition_of_first_read(const struct ring *ring, const struct ring_call *call)
{
    return ring->branch_partitions[call->reads[0].account / RING_BRANCH_ACCOUNTS];
}

/* The next read of the request, or else its write. */
static void choose_call(struct ring *ring, struct ring_teller *teller)
{
    static const enum pl_operation_name names[] = {
        [RING_UPDATE] = PL_OP_UPDATE,
        [RING_TRANSACT_WRITE] = PL_OP_TRANSACT_WRITE,
        [RING_FUNCTION] = PL_OP_CALL,
        [RING_STEP] = PL_OP_UPDATE_PROGRESS,
        [RING_TRANSACT_GET] = PL_OP_TRANSACT_GET,
    };
    struct ring_call *call = &teller->call;

    teller->sends = 0;
    call->token = (struct pl_token_route){ 0 };
    call->uses_index = ring_chance(ring, 2) == 0 && !ring->has_shared_adds;
    if (call->scans) {
        call->name = PL_OP_SCAN;
        call->counts = teller->next_read / call->read_count == COUNT_ROUND;
        call->asks_version = teller->next_read / call->read_count != SCAN_ROUND && !call->counts;
        call->account = call->reads[teller->next_read % call->read_count].account;
        call->partition = ring->branch_partitions[call->account / RING_BRANCH_ACCOUNTS];
        return;
    }
    if (call->is_direct || teller->next_read == call->read_count) {
        call->name = names[request_of(ring, call)->kind];
        call->partition = call->is_direct && !request_of(ring, call)->has_token
                              ? partition_of_first_read(ring, call)
                              : ring_call_coordinator(ring, call->request);
        return;
    }
    call->name = call->reads[teller->next_read].is_range ? PL_OP_QUERY : PL_OP_GET;
    call->account = call->reads[teller->next_read].account;
    call->partition = ring->branch_partitions[call->account / RING_BRANCH_ACCOUNTS];
    call->waits_for_locks = call->history.conflicts > 0 || ring_chance(ring, 2) == 0;
    call->is_unvalidated = ring->has_scans && call->name == PL_OP_GET &&
                           request_of(ring, call)->kind == RING_FUNCTION && ring_chance(ring, 3) == 0;
}

static void adopt(struct ring *ring, struct ring_teller *teller, const struct ring_request *request)
{
    teller->call.request = (uint16_t)(request - ring->history.requests);
    teller->next_read = 0;
    pl_buf_clear(&teller->read_set);
    choose_call(ring, teller);
}

/* `account` is that of a request for one. */
static void clear(struct ring_teller *teller, const struct ring_request *request, uint16_t account)
{
    teller->call = (struct ring_call){ .account = account };
    teller->call.reads[0] = (struct ring_read){ account, request->kind == RING_QUERY };
    teller->call.read_count = request->kind == RING_GET || request->kind == RING_QUERY;
}

static enum ring_kind choose_kind(struct ring *ring, bool only_reads)
{
    static const enum ring_kind kinds[] = {
        RING_UPDATE,   RING_UPDATE,   RING_TRANSACT_WRITE, RING_TRANSACT_WRITE, RING_TRANSACT_WRITE,
        RING_FUNCTION, RING_FUNCTION, RING_STEP,           RING_TRANSACT_GET,   RING_GET,
        RING_GET,      RING_QUERY,    RING_QUERY
    };
    static const enum ring_kind readers[] = { RING_TRANSACT_GET, RING_TRANSACT_GET, RING_TRANSACT_WRITE,
                                              RING_FUNCTION };

    if (only_reads && ring->has_scans && ring_chance(ring, 2) == 0)
        return RING_FUNCTION;
    if (only_reads)
        return readers[ring_chance(ring, sizeof readers / sizeof readers[0])];
    if ((ring->has_shared_adds || ring->is_uneven) && ring_chance(ring, 2) == 0)
        return RING_TRANSACT_WRITE;
    return kinds[ring_chance(ring, sizeof kinds / sizeof kinds[0])];
}

static void begin(struct ring *ring, struct ring_teller *teller)
{
    bool only_reads = ring_chance(ring, 8) < ring->readers + 2U * ring->has_scans;
    struct ring_request *request = ring_history_begin(ring, choose_kind(ring, only_reads));

    if (request == NULL)
        return;
    clear(teller, request, choose_account(ring));
    request->writes[teller->call.account] = request->kind == RING_UPDATE;
    request->has_token =
        (request->kind == RING_TRANSACT_WRITE || request->kind == RING_FUNCTION) && ring_chance(ring, 2) == 0;
    request->only_adds = ring->has_shared_adds && ring_chance(ring, 8) != 0;
    if (only_reads)
        draw_reader(ring, &teller->call, request);
    else if (request->kind == RING_TRANSACT_WRITE || request->kind == RING_TRANSACT_GET)
        draw_transaction(ring, request);
    else if (request->kind == RING_FUNCTION || request->kind == RING_STEP)
        draw_function(ring, teller, request);
    teller->call.scans = ring->has_scans && only_reads && request->kind == RING_FUNCTION;
    request->has_token &= !teller->call.scans;
    adopt(ring, teller, request);
}

void ring_teller_ask(struct ring *ring, struct ring_teller *teller, enum ring_kind kind, uint16_t account)
{
    struct ring_request *request = ring_history_begin(ring, kind);

    if (request == NULL)
        return;
    clear(teller, request, account);
    request->writes[account] = kind == RING_UPDATE;
    request->only_adds = ring->has_shared_adds && ring_chance(ring, 2) == 0;
    adopt(ring, teller, request);
    teller->due_ms = 0;
}

/* Half of them then write the account, as a worker that takes a job does. */
void ring_teller_wait_for(struct ring *ring, struct ring_teller *teller, uint16_t account)
{
    struct ring_request *request = ring_history_begin(ring, RING_FUNCTION);
    struct ring_call *call = &teller->call;

    if (request == NULL)
        return;
    clear(teller, request, account);
    request->writes[account] = ring_chance(ring, 2) == 0;
    request->has_token = ring_chance(ring, 2) == 0;
    call->reads[0].is_range = ring_chance(ring, 3) == 0;
    call->read_count = 1;
    call->is_direct = true;
    call->wait_ms = WAIT_MS_MIN + (uint32_t)ring_chance(ring, WAIT_MS_MIN);
    call->awaited_version =
        (int16_t)(ring->history.registers[account].version + 1 + (int)ring_chance(ring, 2));
    adopt(ring, teller, request);
    teller->due_ms = 0;
}

/* The same function again, as a request of its own. */
static void run_again(struct ring *ring, struct ring_teller *teller)
{
    const struct ring_request *last = request_of(ring, &teller->call);
    struct ring_request *request = ring_history_begin(ring, last->kind);

    teller->call.request = 0;
    if (request == NULL)
        return;
    if (++teller->call.history.conflicts == CALM_RUNS_MAX && ring->calm_ms == 0)
        RING_FAIL(ring, "a function starves");
    memcpy(request->writes, last->writes, sizeof request->writes);
    memcpy(request->reads + RING_ACCOUNTS, last->reads + RING_ACCOUNTS,
           RING_PARTITIONS * sizeof request->reads[0]);
    request->has_token = last->has_token;
    request->only_adds = last->only_adds;
    request->bulk = last->bulk;
    adopt(ring, teller, request);
}

/* ---- sending ------------------------------------------------------------------------------------------ */

/* Little is to be found while one group has all the data. */
static void rest(struct ring *ring, struct ring_teller *teller)
{
    teller->call.request = 0;
    teller->due_ms = ring->machines.now_ms + 1 +
                     ring_chance(ring, ring_is_spread(ring) ? ring->teller_think_ms : SLOW_THINK_MS);
}

static void send_later(struct ring *ring, struct ring_teller *teller)
{
    teller->call.envelope.request = 0;
    teller->due_ms = ring->machines.now_ms + 1 + ring_chance(ring, 4 * teller->sends);
    if (teller->sends >= SENDS_MAX)
        rest(ring, teller);
}

/* Unlike a server's worker, a teller may give up, repeat a run or change its coordinator. Its reservation then lasts until it expires. */
static void abandon_reservation(struct ring *ring)
{
    ring->abandoned_ms[1] = ring->abandoned_ms[0];
    ring->abandoned_ms[0] = ring->machines.now_ms;
}

void ring_tellers_note_reply(struct ring *ring, const struct ring_call *call)
{
    const struct ring_call *awaited = &ring->tellers[call->envelope.client].call;

    if (call->rc == PL_ECONFLICT && call->history.reservation.term != 0 &&
        (call->sent_ms < ring->calm_ms || awaited->envelope.request != call->envelope.request))
        abandon_reservation(ring);
}

/* Each sender may propose another home, or none. Often it is the partition of an item. */
static void aim_token(struct ring *ring, struct ring_call *call, bool is_spread)
{
    uint16_t hashed = ring_call_coordinator(ring, call->request), proposal = hashed;
    uint64_t way = is_spread ? ring_chance(ring, 4) : 0;

    if (way > 0)
        proposal = (uint16_t)ring_chance(ring, RING_PARTITIONS);
    for (int a = 0; a < RING_ACCOUNTS && way > 1; a++)
        if (request_of(ring, call)->writes[a] > 0)
            proposal = ring->branch_partitions[a / RING_BRANCH_ACCOUNTS];
    if (call->is_direct && way > 1)
        proposal = partition_of_first_read(ring, call);
    call->partition = pl_token_route_aim(&call->token, hashed, proposal, ring->machines.now_ms);
}

/* The next sender knows nothing of the token's home. */
static void repeat_later(struct ring *ring, struct ring_teller *teller)
{
    teller->call.token = (struct pl_token_route){ 0 };
    send_later(ring, teller);
}

/* Without faults a reply is only late. The others stop reacting to a request when its teller gives it up. */
static uint64_t patience_ms(const struct ring *ring)
{
    return ring->machines.now_ms >= ring->calm_ms || !ring->has_faults ? 2 * PL_CROSS_GROUP_WAIT_MS
                                                                       : PATIENCE_MS;
}

static void send_call(struct ring *ring, struct ring_teller *teller)
{
    struct ring_call *call = &teller->call;
    const struct pl_routing_table *routing = &teller->home->machine->routing;
    struct pl_route route = { .group = PL_META_GROUP };
    struct pl_buf note = { 0 };
    struct pl_leader leader;

    if (request_of(ring, call)->has_token && !is_read(call))
        aim_token(ring, call, atomic_load(&routing->is_spread));
    if (atomic_load(&routing->is_spread))
        route = pl_routing_table_route(routing, call->partition, teller->sends);
    leader = pl_role_leader(&ring_port_of(teller->home, route.group)->role);
    teller->sends++;
    if (leader.node == 0) {
        send_later(ring, teller);
        return;
    }
    call->envelope = (struct ring_envelope){ .client = (uint32_t)(teller - ring->tellers),
                                             .group = route.group,
                                             .request = ++ring->requests,
                                             .term = leader.term };
    if (!is_read(call) && call->history.reservation.term != 0 &&
        call->history.reservation.group != route.group)
        abandon_reservation(ring);
    call->epoch = route.epoch;
    call->is_repeated = request_of(ring, call)->has_token && request_of(ring, call)->has_succeeded;
    call->sent_ms = ring->machines.now_ms;
    request_of(ring, call)->open_sends += ends_request(ring, call);
    teller->due_ms = call->sent_ms + call->wait_ms + patience_ms(ring);
    /* An impatient client sends a token again while its first attempt runs. */
    if (request_of(ring, call)->has_token && !is_read(call) && teller->sends == 1 &&
        ring_chance(ring, 6) == 0)
        teller->due_ms = call->sent_ms + 1 + ring_chance(ring, 20);
    pl_buf_append_byte(&note, RING_CALL);
    pl_buf_append(&note, call, sizeof *call);
    if (!is_read(call))
        pl_buf_append_bytes(&note, pl_buf_view(&teller->read_set));
    ring_node_send(teller->home, leader.node, &note);
    pl_buf_deinit(&note);
}

/* A token and a trigger's position make a second effect impossible. */
static void doubt(struct ring *ring, struct ring_teller *teller)
{
    const struct ring_request *request = request_of(ring, &teller->call);

    if (request->has_token || request->kind == RING_STEP)
        repeat_later(ring, teller);
    else
        rest(ring, teller);
}

/* ---- results ------------------------------------------------------------------------------------------ */

static bool is_refusal(int rc)
{
    return rc == PL_ENOTLEADER || rc == PL_EMOVED || rc == PL_ENOTABLE;
}

static bool is_expected(const struct ring *ring, const struct ring_call *call)
{
    if (call->is_interrupted)
        return call->wait_ms > 0;
    if ((call->rc == PL_ECLOSED || call->rc == PL_EINPROGRESS) && ring->abandoned_ms[1] != 0 &&
        ring->abandoned_ms[1] + RESERVATION_MS >= call->sent_ms)
        return true; /* it, or an earlier send of its token, may have waited for several in a row */
    if (call->rc == PL_EFULL || call->rc == PL_ECLOSED || call->rc == PL_EINPROGRESS)
        return call->sent_ms < ring->calm_ms;
    if (call->rc == 0 || is_refusal(call->rc) || call->rc == PL_EUNSURE)
        return true;
    if (call->is_repeated) /* but a direct run is abandoned before its token is looked up */
        return call->rc == PL_ECONFLICT && call->needs_worker;
    return (call->rc == PL_ECANCELLED && call->name == PL_OP_TRANSACT_WRITE) ||
           (call->rc == PL_EINUSE && call->name == PL_OP_UPDATE_PROGRESS) ||
           (call->rc == PL_ECONFLICT && (call->name == PL_OP_CALL || call->name == PL_OP_UPDATE_PROGRESS));
}

static void note_read(struct ring_request *request, struct ring_read read, const int16_t *versions)
{
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (read.is_range ? a / RING_BRANCH_ACCOUNTS == read.account / RING_BRANCH_ACCOUNTS
                          : a == read.account)
            request->reads[a] = versions[a];
}

static void note_reads(struct ring_request *request, const struct ring_call *call)
{
    if (is_read(call)) {
        note_read(request, (struct ring_read){ call->account, call->name == PL_OP_QUERY }, call->versions);
        return;
    }
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (request->reads[a] != RING_UNREAD)
            request->reads[a] = call->versions[a];
}

/* If it was sent twice, its token may have given the reply, and the reads are then not those of the run that has committed. */
static void note_direct_reads(struct ring_request *request, const struct ring_call *call)
{
    for (uint32_t i = 0; i < call->read_count && request->open_sends == 1; i++)
        note_read(request, call->reads[i], call->versions);
}

/* Of the call that ends a request. */
static void note_outcome(struct ring *ring, const struct ring_call *call)
{
    struct ring_request *request = request_of(ring, call);

    request->open_sends -= call->rc != 0 && call->rc != PL_EUNSURE;
    if (call->rc == PL_ECANCELLED)
        ring_history_cancel(ring, request, call->versions);
    ring->events[RING_INTERRUPTIONS] += call->is_interrupted;
    ring->events[RING_CANCELLED] += call->rc == PL_ECANCELLED;
    ring->events[RING_EXPIRED_WAITS] += call->rc == PL_ECLOSED;
    ring->events[RING_RESERVATIONS] += call->rc == PL_ECONFLICT && call->history.reservation.term != 0;
    ring->events[RING_HOME_COMMITS] += call->rc == 0 && call->token.step == PL_TOKEN_TO_HOME;
    ring->events[RING_MET_POINTERS] += call->rc == PL_EMOVED && call->token_home != 0;
    ring->events[RING_REPEATED_TOKENS] += call->rc == 0 && request->has_succeeded;
    if (call->rc != 0 || request->has_succeeded)
        return;
    request->has_succeeded = true;
    ring_history_decide(ring, request);
    if (request->kind >= RING_TRANSACT_GET)
        note_reads(request, call);
    if (call->is_direct)
        note_direct_reads(request, call);
    ring->events[RING_DIRECT_CALLS] += call->is_direct;
    ring->events[RING_ACCOUNT_READS] += request->kind >= RING_TRANSACT_GET;
    ring->events[RING_FUNCTIONS] += request->kind == RING_FUNCTION;
    ring->events[RING_STEPS] += request->kind == RING_STEP;
}

static void go_on_reading(struct ring *ring, struct ring_teller *teller, const struct ring_call *call,
                          struct pl_bytes read_set)
{
    if (!call->is_unvalidated) {
        note_reads(request_of(ring, call), call);
        pl_buf_append_bytes(&teller->read_set, read_set);
        teller->next_read++;
    } else {
        ring_history_show(ring, call->account, call->versions[call->account]);
    }
    choose_call(ring, teller);
    send_later(ring, teller);
}

/* As node/procedure/one_state.c does. */
static void go_on_scanning(struct ring *ring, struct ring_teller *teller, const struct ring_call *call)
{
    struct ring_request *request = request_of(ring, call);
    uint64_t *version = &teller->scan_versions[teller->next_read % call->read_count];
    int64_t *uncounted = &teller->uncounted_rows[teller->next_read % call->read_count];
    uint32_t round = teller->next_read++ / call->read_count;

    if (round == FIRST_ROUND)
        *version = call->scan_version;
    if (round == SCAN_ROUND) {
        note_read(request, (struct ring_read){ call->account, true }, call->versions);
        *uncounted = (int64_t)call->scan_version;
    }
    if (round == COUNT_ROUND)
        *uncounted -= (int64_t)call->scan_version;
    if (round == LAST_ROUND && (*version == 0 || *version != call->scan_version)) {
        ring->events[RING_OUTDATED_SCANS]++;
        rest(ring, teller);
    } else if (round == LAST_ROUND && *uncounted != 0) {
        RING_FAIL(ring, "request %u counts other items than it has scanned", call->request);
    } else if (teller->next_read < ROUNDS * call->read_count) {
        choose_call(ring, teller);
        send_later(ring, teller);
    } else {
        request->open_sends++;
        request->has_succeeded = true;
        ring_history_decide(ring, request);
        ring->events[RING_WHOLE_SCANS]++;
        rest(ring, teller);
    }
}

static void succeed(struct ring *ring, struct ring_teller *teller)
{
    if (request_of(ring, &teller->call)->has_token && ring_chance(ring, 4) == 0)
        repeat_later(ring, teller);
    else
        rest(ring, teller);
}

/* Now and then a function is given up, and its reservation must end by itself. */
static void meet_conflict(struct ring *ring, struct ring_teller *teller, const struct ring_call *call)
{
    teller->call.history = call->history;
    teller->call.is_direct = call->is_direct && !call->needs_worker && ring_chance(ring, 2) == 0;
    teller->call.wait_ms = 0;
    if (ring->machines.now_ms < ring->calm_ms && ring_chance(ring, 8) == 0) {
        rest(ring, teller);
        return;
    }
    run_again(ring, teller);
    send_later(ring, teller);
}

/* A server starts it again with the time that is left. */
static void wait_again(struct ring *ring, struct ring_teller *teller)
{
    teller->call.wait_ms = teller->call.wait_ms / 2 + 1;
    send_later(ring, teller);
}

static bool follow_pointer(struct ring *ring, struct ring_teller *teller, const struct ring_call *call)
{
    struct pl_reply reply = { .rc = call->rc, .token_home = call->token_home, .stamp_ms = call->stamp_ms };

    if (!request_of(ring, call)->has_token ||
        !pl_token_route_follow(&teller->call.token, ring_call_coordinator(ring, call->request), &reply))
        return false;
    teller->sends--;
    teller->call.envelope.request = 0;
    teller->due_ms = 0;
    return true;
}

void ring_tellers_take_result(struct ring *ring, const struct ring_call *call, struct pl_bytes read_set)
{
    struct ring_teller *teller = &ring->tellers[call->envelope.client];
    bool is_last = ends_request(ring, call);

    if (!is_expected(ring, call))
        RING_FAIL(ring, "request %u (kind %d) gets %s", call->request, request_of(ring, call)->kind,
                  pl_error_name(call->rc));
    if (is_last)
        note_outcome(ring, call);
    if (is_last && call->rc == 0)
        teller->acknowledged = call->request; /* even if the teller has stopped waiting for it */
    if (teller->call.request != call->request || teller->call.envelope.request != call->envelope.request)
        return;
    if (follow_pointer(ring, teller, call))
        return;
    if (call->rc == 0 && call->scans)
        go_on_scanning(ring, teller, call);
    else if (call->rc == 0 && !is_last)
        go_on_reading(ring, teller, call, read_set);
    else if (call->rc == 0)
        succeed(ring, teller);
    else if (call->rc == PL_ECONFLICT)
        meet_conflict(ring, teller, call);
    else if (call->is_interrupted)
        wait_again(ring, teller);
    else if (call->rc == PL_EUNSURE)
        doubt(ring, teller);
    else if (is_refusal(call->rc))
        send_later(ring, teller);
    else
        rest(ring, teller);
}

/* ---- time --------------------------------------------------------------------------------------------- */

/*
 * A reply waits for the resolves and for the index entries. That to a repeated token knows only the queues of its own group,
 * which may have moved. The logs are looked at only after the turn that has replied. The wait for entries can run out, and so can that
 * of a trigger. Nobody waits for a queue that a fault has stopped for that long.
 * But a scan, which passes locks, must find all items of any other request that has succeeded.
 */
static void check_acknowledged(struct ring *ring, uint16_t number)
{
    const struct ring_request *request = &ring->history.requests[number];
    bool is_early = ring->machines.now_ms - request->begun_ms < BEFORE_TIMEOUTS_MS;
    bool may_lag = ring->has_faults && ring->machines.now_ms >= BEFORE_TIMEOUTS_MS;
    bool awaits_entries =
        is_early && !may_lag && (request->open_sends == 1 || request->handoffs == ring->handoffs);

    for (uint16_t a = 0; a < RING_ACCOUNTS && (is_early || request->kind != RING_STEP); a++) {
        int16_t version;

        if (request->writes[a] == 0)
            continue;
        version = ring_history_version_of(ring, number, a);
        if (version == 0 || (awaits_entries && !ring_index_has(ring, ring->indexes.lasting_id, a, version)))
            RING_FAIL(ring, "request %u is acknowledged before account %u %s", number, a,
                      version == 0 ? "is written" : "is in its index");
    }
}

static void act(struct ring *ring, struct ring_teller *teller)
{
    if (teller->home == NULL || !machine_runs(teller->home->machine) || ring_chance(ring, 10) == 0)
        teller->home = ring_any_node(ring);
    if (teller->call.request != 0 && teller->call.envelope.request != 0) {
        doubt(ring, teller);
        return;
    }
    if (teller->call.request == 0 && !ring->is_resting)
        begin(ring, teller);
    if (teller->call.request != 0 && machine_runs(teller->home->machine))
        send_call(ring, teller);
}

void ring_tellers_pass_ms(struct ring *ring)
{
    for (struct ring_teller *teller = ring->tellers; teller < ring->tellers + RING_TELLERS; teller++) {
        if (teller->acknowledged != 0)
            check_acknowledged(ring, teller->acknowledged);
        teller->acknowledged = 0;
        if (teller->call.request == 0 && teller >= ring->tellers + RING_BUSY_TELLERS)
            continue;
        if (ring->schema.has_accounts && ring->machines.now_ms >= teller->due_ms)
            act(ring, teller);
    }
}
