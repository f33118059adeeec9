/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "engine/records/stream.h"
#include "model/record.h"

/*
 * Every write of an account adds 1 to V and sets W to its request's number, and a trigger's step sets the position to that
 * number. So the groups' logs show the order of each register's writers. Reads are known only from their replies.
 *
 * With shared ADDs, a write adds its number to W instead, so the difference names the writer. Requests that only add may
 * reach a register in any order. A read of version V must still come after exactly its first V writers.
 */
enum { PRINTED_MAX = 40 };

static unsigned number_of(const struct ring *ring, const struct ring_request *request)
{
    return (unsigned)(request - ring->history.requests);
}

struct ring_request *ring_history_begin(struct ring *ring, enum ring_kind kind)
{
    struct ring_history *history = &ring->history;
    struct ring_request *request;

    if (history->count + 1 >= (kind == RING_SNAPSHOT ? RING_REQUESTS_MAX : RING_REQUESTS_MAX * 3 / 4))
        return NULL;
    request = &history->requests[++history->count];
    *request = (struct ring_request){ .kind = kind,
                                      .handoffs = ring->handoffs,
                                      .begun = ++history->moment,
                                      .begun_ms = ring->machines.now_ms };
    for (int r = 0; r < RING_REGISTERS; r++)
        request->reads[r] = RING_UNREAD;
    return request;
}

void ring_history_decide(struct ring *ring, struct ring_request *request)
{
    if (request->decided == 0)
        request->decided = ++ring->history.moment;
}

void ring_history_cancel(struct ring *ring, struct ring_request *request, const int16_t *versions)
{
    if (request->cancelled != 0)
        return;
    request->cancelled = ++ring->history.moment;
    memcpy(request->failed_at, versions, sizeof request->failed_at);
}

/* ---- what the logs show ------------------------------------------------------------------------------- */

uint16_t ring_account_of(struct pl_item item)
{
    if (ring_number_in(item, "W") == 0)
        return RING_ACCOUNTS;
    return (uint16_t)(ring_number_in(item, "P") * RING_BRANCH_ACCOUNTS + ring_number_in(item, "S"));
}

static int count_writes(const struct ring_register *reg, uint64_t request)
{
    int count = 0;

    for (int version = 1; version <= reg->version; version++)
        count += reg->writers[version] == request;
    return count;
}

int16_t ring_history_version_of(const struct ring *ring, uint16_t request, uint16_t reg)
{
    int16_t version = ring->history.registers[reg].version;

    while (version > 0 && ring->history.registers[reg].writers[version] != request)
        version--;
    return version;
}

static void add_version(struct ring *ring, unsigned r, uint64_t version, uint64_t writer)
{
    struct ring_register *reg = &ring->history.registers[r];
    struct ring_request *request = &ring->history.requests[writer % RING_REQUESTS_MAX];

    if (count_writes(reg, writer) >= request->writes[r]) {
        RING_FAIL(ring, "request %u takes effect twice in register %u", (unsigned)writer, r);
    } else if (version != (uint64_t)reg->version + 1) {
        RING_FAIL(ring, "request %u writes version %u of register %u over version %d", (unsigned)writer,
                  (unsigned)version, r, reg->version);
    } else {
        reg->writers[++reg->version] = (uint16_t)writer;
        reg->writer_sum += writer;
        request->has_effects = true;
        ring->events[RING_REORDERED_ADDS] +=
            request->decided != 0 &&
            ring->history.requests[reg->writers[reg->version - 1]].decided > request->decided;
    }
    if (r < RING_ACCOUNTS)
        ring->history.just_written |= UINT32_C(1) << r;
    /* From now on a replica may show it to a client. */
    if (request->decided == 0) {
        ring->history.half_written = (uint16_t)writer;
        ring_history_decide(ring, request);
    }
}

static void note_account(struct ring *ring, struct pl_item item)
{
    uint16_t account = ring_account_of(item);
    uint64_t before = ring->has_shared_adds ? ring->history.registers[account].writer_sum : 0;

    add_version(ring, account, ring_number_in(item, "V"), ring_number_in(item, "W") - before);
    ring->history.last_writer = (uint16_t)((ring_number_in(item, "W") - before) % RING_REQUESTS_MAX);
}

/* A stream record follows its item in the same change. */
static void check_images(struct ring *ring, const struct pl_stream_record *record)
{
    const struct ring_register *reg = &ring->history.registers[ring_account_of(record->new)];
    struct pl_item old = record->has_old ? record->old : (struct pl_item){ .bytes = pl_str("") };

    if (ring_number_in(record->new, "V") != (uint64_t)reg->version ||
        ring_number_in(record->new, "W") != reg->writer_sum ||
        ring_number_in(old, "V") + 1 != (uint64_t)reg->version ||
        ring_number_in(old, "W") + reg->writers[reg->version] != reg->writer_sum)
        RING_FAIL(ring, "the stream record of version %d of account %u has wrong images", reg->version,
                  ring_account_of(record->new));
}

void ring_history_note(struct ring *ring, struct pl_bytes key, struct pl_bytes value)
{
    unsigned slot = RING_ACCOUNTS + pl_get_be16(key.data);
    struct pl_stream_record record;
    struct pl_progress progress;
    struct pl_item item;

    if (key.data[2] == PL_KIND_TRIGGER && pl_progress_read(value, &progress) == 0)
        add_version(ring, slot, (uint64_t)ring->history.registers[slot].version + 1, progress.sequence);
    if (key.data[2] == PL_KIND_ITEM && pl_record_find(value, pl_str(""), &item) &&
        ring_account_of(item) < RING_ACCOUNTS)
        note_account(ring, item);
    if (ring->has_bulk && key.data[2] == PL_KIND_ITEM && pl_record_find(value, pl_str(""), &item) &&
        ring_number_in(item, "Bulk") != 0)
        ring->history.requests[ring_number_in(item, "Bulk")].stored_bulk++;
    if (key.data[2] == PL_KIND_STREAM && pl_stream_record_read(key, value, &record) == 0 && record.has_new &&
        ring_account_of(record.new) < RING_ACCOUNTS)
        check_images(ring, &record);
}

void ring_history_show(struct ring *ring, uint16_t account, int16_t version)
{
    struct ring_register *reg = &ring->history.registers[account];

    if (version > reg->shown_version)
        reg->shown_version = version;
}

void ring_history_check_shown(struct ring *ring)
{
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (ring->history.registers[a].shown_version > ring->history.registers[a].version)
            RING_FAIL(ring, "an unvalidated get shows a write of account %d that is not committed", a);
}

/* ---- each request by itself --------------------------------------------------------------------------- */

static bool has_happened(const struct ring_request *request)
{
    return request->has_effects || request->decided != 0;
}

static bool has_failed_condition(const struct ring_request *request)
{
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (request->reads[a] != RING_UNREAD && request->failed_at[a] > request->reads[a])
            return true;
    return false;
}

/* The reasons of a cancellation show the accounts whose conditions have failed, and that the other conditions hold. */
static void turn_into_read(struct ring_request *request)
{
    for (int a = 0; a < RING_ACCOUNTS; a++)
        if (request->reads[a] != RING_UNREAD && request->failed_at[a] != 0)
            request->reads[a] = request->failed_at[a];
    memset(request->writes, 0, sizeof request->writes);
    request->decided = request->cancelled;
}

static void check_request(struct ring *ring, const struct ring_request *request)
{
    unsigned number = number_of(ring, request);

    if (has_happened(request) && (request->open_sends == 0 || request->cancelled != 0))
        RING_FAIL(ring, "request %u (kind %d) was refused, and has taken effect", number, request->kind);
    if (request->cancelled != 0 && !has_failed_condition(request))
        RING_FAIL(ring, "request %u was cancelled, although its conditions hold", number);
    for (int r = 0; r < RING_REGISTERS && has_happened(request); r++)
        if (request->writes[r] > 0 && count_writes(&ring->history.registers[r], number) != request->writes[r])
            RING_FAIL(ring, "request %u (kind %d) lacks its write of register %d", number, request->kind, r);
    if (request->stored_bulk != (has_happened(request) ? request->bulk : 0))
        RING_FAIL(ring, "request %u has stored %u of its %u further items", number, request->stored_bulk,
                  request->bulk);
    ring->events[RING_LARGE_COMMITS] += request->stored_bulk > 0;
    ring->events[RING_COMMITTED] += request->has_effects;
    ring->events[RING_UNCONFIRMED] += request->has_effects && !request->has_succeeded;
}

/* ---- a serial order ----------------------------------------------------------------------------------- */

/* The requests are replayed. One that may come next never keeps another from it, so any choice will do. */
struct replay {
    int16_t versions[RING_REGISTERS];
    uint16_t readers[RING_REGISTERS][2 * RING_REQUESTS_MAX]; /* of each version, that are not replayed yet */
};

/* It may pass the earlier writers of an account that only add, but no other writer, and no reader that has not seen it. */
static bool may_add(const struct ring *ring, const struct replay *replay, const struct ring_request *request,
                    int r)
{
    const struct ring_register *reg = &ring->history.registers[r];

    for (int version = 0; version < reg->version; version++) {
        const struct ring_request *next = &ring->history.requests[reg->writers[version + 1]];

        if (replay->readers[r][version] > (request->reads[r] == version))
            return false;
        if (next == request)
            return true;
        if (!next->is_ordered && !next->only_adds)
            return false;
    }
    return false;
}

/* Returns the register that is in its way, or RING_REGISTERS. */
static int find_obstacle(const struct ring *ring, const struct replay *replay,
                         const struct ring_request *request)
{
    for (int r = 0; r < RING_REGISTERS; r++) {
        int version = replay->versions[r], reads = request->reads[r] != RING_UNREAD;

        if (reads && request->reads[r] != version)
            return r;
        if (request->only_adds && request->writes[r] > 0 && r < RING_ACCOUNTS) {
            if (!may_add(ring, replay, request, r))
                return r;
            continue;
        }
        for (int i = 1; i <= request->writes[r]; i++)
            if (ring->history.registers[r].writers[version + i] != number_of(ring, request) ||
                replay->readers[r][version] > reads)
                return r;
    }
    return RING_REGISTERS;
}

/* Only one that began before all others were decided. NULL: none. */
static struct ring_request *find_next(struct ring *ring, const struct replay *replay,
                                      struct ring_request *first)
{
    uint64_t first_end = UINT64_MAX;

    for (struct ring_request *request = first;
         number_of(ring, request) <= ring->history.count && request->begun < first_end; request++) {
        if (request->is_ordered)
            continue;
        if (find_obstacle(ring, replay, request) == RING_REGISTERS)
            return request;
        if (request->decided != 0 && request->decided < first_end)
            first_end = request->decided;
    }
    return NULL;
}

static void replay_one(struct replay *replay, struct ring_request *request)
{
    for (int r = 0; r < RING_REGISTERS; r++) {
        if (request->reads[r] != RING_UNREAD)
            replay->readers[r][request->reads[r]]--;
        replay->versions[r] = (int16_t)(replay->versions[r] + request->writes[r]);
    }
    request->is_ordered = true;
}

static void print_request(const struct ring *ring, const struct ring_request *request)
{
    uint16_t number = (uint16_t)number_of(ring, request);

    fprintf(stderr, "request %u (kind %d%s%s%s) at %llu ms, from moment %llu to %llu:", number, request->kind,
            request->has_token ? ", token" : "", request->only_adds ? ", adds" : "",
            request->cancelled != 0 ? ", cancelled" : "", (unsigned long long)request->begun_ms,
            (unsigned long long)request->begun, (unsigned long long)request->decided);
    for (unsigned r = 0; r < RING_REGISTERS; r++) {
        if (request->reads[r] != RING_UNREAD && request->kind != RING_SNAPSHOT)
            fprintf(stderr, " reads %u@%d", r, request->reads[r]);
        if (request->writes[r] > 0)
            fprintf(stderr, " writes %u@%d", r, ring_history_version_of(ring, number, r));
    }
    fputc('\n', stderr);
}

/* The cycle is among the first of those that have no place yet. */
static void print_unordered(const struct ring *ring, const struct ring_request *request)
{
    for (int left = PRINTED_MAX; left > 0 && number_of(ring, request) <= ring->history.count; request++)
        if (!request->is_ordered) {
            print_request(ring, request);
            left--;
        }
}

static void check_order(struct ring *ring, struct replay *replay)
{
    struct ring_request *first = ring->history.requests + 1, *next;

    while (number_of(ring, first) <= ring->history.count && !machines_failed(&ring->machines)) {
        if (first->is_ordered) {
            first++;
        } else if ((next = find_next(ring, replay, first)) != NULL) {
            replay_one(replay, next);
        } else {
            int r = find_obstacle(ring, replay, first);

            print_unordered(ring, first);
            RING_FAIL(ring,
                      "there is no serial order from request %u (kind %d) on, with version %d of register %d",
                      number_of(ring, first), first->kind, replay->versions[r], r);
        }
    }
}

void ring_history_check(struct ring *ring)
{
    struct replay *replay = calloc(1, sizeof *replay);

    if (replay == NULL)
        abort();
    for (uint16_t i = 1; i <= ring->history.count; i++) {
        struct ring_request *request = &ring->history.requests[i];

        check_request(ring, request);
        if (request->cancelled != 0)
            turn_into_read(request);
        request->is_ordered = !has_happened(request);
        for (int r = 0; r < RING_REGISTERS && has_happened(request); r++)
            if (request->reads[r] != RING_UNREAD)
                replay->readers[r][request->reads[r]]++;
    }
    check_order(ring, replay);
    free(replay);
}
