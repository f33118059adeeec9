/* SPDX-License-Identifier: MIT */
#include "node/worker/due_calls.h"

#include "base/hash_table.h"
#include "base/list.h"
#include "base/timed_wait.h"
#include "engine/execute/expiry.h"
#include "engine/script/modules/routine.h"
#include "model/caller.h"
#include "model/json/tree.h"
#include "model/record.h"
#include "model/schedule.h"
#include "node/procedure/call.h"

#include <stdlib.h>

#define REPLACING_PROCEDURE "/FAILED" /* no module can define it */

enum { LANE_FLIGHTS_MAX = 256, SLICE_ENTRIES = 32, PAUSE_MS = 1000 };
constexpr uint64_t NEVER = UINT64_MAX;

struct cursor {
    uint64_t next_ms;       /* no entry without a flight is earlier */
    struct pl_buf position; /* the last key that was taken; empty: the walk begins at `next_ms` */
};

struct lane {
    struct pl_hash_entry link; /* by id_of() */
    uint32_t expiry_id, flight_count;
    uint64_t first_slot;
    uint64_t next_ms; /* no cursor is earlier */
    struct cursor cursors[];
};

/* It lasts until its entry is gone, because a call that schedules its own key for the same time writes no new one. */
struct flight {
    struct pl_hash_entry link; /* by a hash of `key` */
    struct pl_list turn;       /* among the ready or the paused, unless it is under way */
    struct pl_due_calls *calls;
    struct lane *lane;
    uint64_t resume_ns;
    struct pl_operation op;
    struct pl_caller caller;
    struct pl_due_call due;
    struct pl_arena arena; /* of `due` */
    struct pl_buf replacement;
    struct counts *counts;
    struct pl_bytes key; /* of the entry. It follows in memory */
};

struct counts {
    atomic_uint_fast64_t runs, failures;
    _Atomic int64_t lag_ms;
};

struct pl_due_calls {
    struct pl_clock clock;
    bool is_serial;
    struct pl_due_source source;
    uint32_t under_way;
    uint64_t term;
    uint32_t expiry_ids[PL_SCHEDULES_MAX];
    struct pl_hash_table lanes, flights;
    struct pl_list ready, paused;
    struct pl_buf notes;

    /* For other threads. */
    _Atomic int64_t settled_ms;
    struct counts counts[PL_SCHEDULES_MAX];
};

/* PL_SCHEDULES_MAX: its table is gone. */
static uint32_t type_of(const struct pl_due_calls *calls, uint32_t expiry_id)
{
    uint32_t type = 0;

    while (type < PL_SCHEDULES_MAX && calls->expiry_ids[type] != expiry_id)
        type++;
    return type;
}

/* ---- lanes ------------------------------------------------------------------------------------------ */

static uint64_t id_of(struct pl_due_note note)
{
    return (note.slot & ~PL_SLOT_TIME_MASK) | note.expiry_id;
}

/* NULL: no memory. */
static struct lane *find_lane(struct pl_due_calls *calls, struct pl_due_note note)
{
    struct pl_hash_entry *found = pl_hash_table_find(&calls->lanes, id_of(note));
    struct lane *lane;

    if (found != NULL)
        return pl_container_of(found, struct lane, link);
    lane = calloc(1, sizeof *lane + calls->source.partition_count * sizeof *lane->cursors);
    if (lane == NULL)
        return NULL;
    lane->expiry_id = note.expiry_id;
    lane->first_slot = note.slot & ~PL_SLOT_TIME_MASK;
    lane->next_ms = NEVER;
    for (uint32_t i = 0; i < calls->source.partition_count; i++)
        lane->cursors[i].next_ms = NEVER;
    pl_hash_table_add(&calls->lanes, &lane->link, id_of(note));
    return lane;
}

static void free_lane(struct pl_due_calls *calls, struct lane *lane)
{
    for (uint32_t i = 0; i < calls->source.partition_count; i++)
        pl_buf_deinit(&lane->cursors[i].position);
    pl_hash_table_remove(&calls->lanes, &lane->link);
    free(lane);
}

static int note_entry(struct pl_due_calls *calls, struct pl_due_note note)
{
    struct lane *lane = find_lane(calls, note);
    uint64_t at_ms = note.slot & PL_SLOT_TIME_MASK;

    if (lane == NULL)
        return PL_ENOMEM;
    if (at_ms <= lane->cursors[note.partition].next_ms) {
        lane->cursors[note.partition].next_ms = at_ms;
        pl_buf_clear(&lane->cursors[note.partition].position);
    }
    if (at_ms < lane->next_ms)
        lane->next_ms = at_ms;
    return 0;
}

/* Note the first entry of each lane. */
static int survey_partition(struct pl_due_calls *calls, struct pl_snapshot *snapshot, struct pl_due_note note)
{
    struct pl_keyspace space = { PL_KIND_EXPIRY, note.expiry_id, calls->source.partition_count };
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    do {
        pl_key_partition_start(&start, &space, note.partition, note.slot);
        rc = pl_snapshot_seek_in(snapshot, pl_key_view(&start), PL_KEY_KIND_BYTES, &key, &record);
        if (rc != 0 || !pl_key_in_partition(key, &space, note.partition))
            return rc == PL_ENOTFOUND ? 0 : rc;
        note.slot = pl_expiry_key_second(key);
        rc = note_entry(calls, note);
        note.slot = (note.slot | PL_SLOT_TIME_MASK) + 1;
        pl_snapshot_release_values(snapshot);
    } while (rc == 0 && note.slot != 0);
    return rc;
}

static int survey(struct pl_due_calls *calls, struct pl_snapshot *snapshot)
{
    int rc = 0;

    for (uint32_t type = 0; type < PL_SCHEDULES_MAX; type++)
        for (uint32_t i = 0; rc == 0 && calls->expiry_ids[type] != 0 && i < calls->source.partition_count;
             i++)
            rc = survey_partition(
                calls, snapshot,
                (struct pl_due_note){ .expiry_id = calls->expiry_ids[type], .partition = (uint16_t)i });
    return rc;
}

/* ---- flights ---------------------------------------------------------------------------------------- */

static bool has_flight(struct pl_due_calls *calls, struct pl_bytes key)
{
    PL_HASH_TABLE_EACH_WITH (at, &calls->flights, pl_key_hash(key))
        if (pl_bytes_equal(pl_container_of(at, struct flight, link)->key, key))
            return true;
    return false;
}

static int add_flight(struct pl_due_calls *calls, struct lane *lane, struct pl_bytes key)
{
    struct flight *flight = calloc(1, sizeof *flight + key.len);

    if (flight == NULL)
        return PL_ENOMEM;
    flight->calls = calls;
    flight->lane = lane;
    flight->key = pl_bytes(memcpy(flight + 1, key.data, key.len), key.len);
    flight->caller.due = &flight->due;
    pl_operation_init(&flight->op, PL_OP_GET);
    pl_hash_table_add(&calls->flights, &flight->link, pl_key_hash(key));
    pl_list_append(&calls->ready, &flight->turn);
    lane->flight_count++;
    return 0;
}

/* It is in neither list. */
static void end_flight(struct flight *flight)
{
    flight->lane->flight_count--;
    pl_hash_table_remove(&flight->calls->flights, &flight->link);
    pl_operation_deinit(&flight->op);
    pl_arena_deinit(&flight->arena);
    pl_buf_deinit(&flight->replacement);
    free(flight);
}

static void end_flights_of(struct pl_list *list)
{
    PL_LIST_EACH (at, list) {
        pl_list_remove(at);
        end_flight(pl_container_of(at, struct flight, turn));
    }
}

static void pause_flight(struct flight *flight)
{
    flight->resume_ns = pl_clock_monotonic_ns(&flight->calls->clock) + PAUSE_MS * PL_MS_NS;
    pl_list_append(&flight->calls->paused, &flight->turn);
}

static void answered(struct pl_operation *op);

static void submit(struct flight *flight, struct pl_bytes procedure, struct pl_item args)
{
    struct pl_operation *op = &flight->op;

    pl_operation_reset(op, PL_OP_CALL);
    op->asked.procedure = procedure;
    op->asked.item = args;
    op->asked.caller = &flight->caller;
    op->done = answered;
    op->owner = flight;
    flight->calls->under_way++;
    if (pl_router_run(flight->calls->source.router, op))
        answered(op);
}

static void record_failure(struct flight *flight, const char *error, bool is_final)
{
    int64_t now_ms = pl_clock_wall_ms(&flight->calls->clock);

    pl_buf_clear(&flight->replacement);
    if (pl_schedule_after_failure(flight->due.item, error, is_final, now_ms, &flight->arena,
                                  &flight->replacement, &flight->due.replacement) == 0)
        submit(flight, pl_str(REPLACING_PROCEDURE), (struct pl_item){ .bytes = pl_str("") });
    else
        pause_flight(flight);
}

/* Its procedure has not failed, or not even run, so nobody else has logged this. */
static void log_failure(const struct flight *flight)
{
    const struct pl_operation *op = &flight->op;
    struct pl_bytes name = pl_bytes_shortened(op->asked.procedure, PL_ROUTINE_NAME_MAX);
    char function[sizeof "procedures." + PL_ROUTINE_NAME_MAX];

    snprintf(function, sizeof function, "procedures.%.*s", (int)name.len, name.data);
    pl_script_log_failure(flight->calls->source.log, PL_LOG_ERROR, "a procedure failed", pl_str(""),
                          pl_str(function), pl_reply_sentence(&op->reply));
}

/* A missing procedure is the call's own failure. */
static bool is_passing(int rc)
{
    return rc == PL_EUNSURE || rc == PL_ELOCKED || (rc != PL_ENOTFOUND && pl_runner_is_transient(rc));
}

static void answered(struct pl_operation *op)
{
    struct flight *flight = op->owner;
    bool has_replaced = flight->due.replacement.bytes.len > 0;
    int rc = op->reply.rc;

    flight->calls->under_way--;
    if (rc == 0) {
        atomic_fetch_add(&flight->counts->runs, !has_replaced && op->child_count > 0);
        atomic_fetch_add(&flight->counts->failures, has_replaced && op->child_count > 0);
        pl_list_append(&flight->calls->ready, &flight->turn);
    } else if (has_replaced || is_passing(rc) || flight->calls->term == 0) {
        pause_flight(flight);
    } else {
        bool has_refused = rc == PL_EREJECTED && pl_procedure_call_of(op)->has_refused;

        if (flight->calls->source.log != NULL && !has_refused &&
            (!pl_procedure_has_failed(op) || pl_procedure_call_of(op)->has_wrong_args))
            log_failure(flight);
        record_failure(flight, pl_reply_sentence(&op->reply), has_refused);
    }
}

static int copy_item(struct flight *flight, struct pl_item item, struct pl_item *out)
{
    *out = item;
    out->bytes = pl_arena_copy(&flight->arena, item.bytes);
    return out->bytes.data == NULL ? PL_ENOMEM : 0;
}

/* PL_ENOTFOUND: the entry is gone. Items with long keys may share one, and then run one after the other. */
static int read_entry(struct flight *flight, struct pl_snapshot *snapshot)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_bytes record;
    int rc = pl_snapshot_get(snapshot, flight->key, &record);

    pl_arena_reset(&flight->arena);
    flight->due = (struct pl_due_call){ 0 };
    if (rc == 0)
        rc = pl_record_open(record, &cursor);
    if (rc == 0)
        rc = pl_record_next(&cursor, &entry) ? copy_item(flight, entry.item, &flight->due.key) : PL_ECORRUPT;
    pl_snapshot_release_values(snapshot);
    return rc;
}

/* An item that has got another time meanwhile has another entry. */
static int take_item(struct flight *flight)
{
    const struct pl_reply *reply = &flight->op.reply;
    uint64_t slot;

    if (reply->rc != 0)
        return reply->rc;
    if (!reply->has_item || !pl_schedule_slot(reply->item, &slot) ||
        slot != pl_expiry_key_second(flight->key))
        return PL_EINUSE; /* look at the entry again, which other items may share */
    return copy_item(flight, reply->item, &flight->due.item);
}

/* A partition that has left is surveyed again when it comes back. */
static void go_on_with_item(struct flight *flight)
{
    struct pl_scheduled_call call;
    const char *problem;
    int rc = take_item(flight);

    if (rc == PL_EMOVED)
        flight->lane->cursors[pl_get_be16(flight->key.data)].next_ms = NEVER;
    if (rc == PL_ENOTFOUND || rc == PL_EMOVED)
        end_flight(flight);
    else if (rc != 0)
        pause_flight(flight);
    else if ((problem = pl_schedule_read(flight->due.item, &call)) != NULL)
        record_failure(flight, problem, true);
    else if (pl_item_check(call.args.bytes, &call.args) != 0)
        pause_flight(flight);
    else
        submit(flight, call.procedure, call.args);
}

/* In a ring, a get waits while a transaction across groups has locked its item. */
static void got_item(struct pl_operation *get)
{
    struct flight *flight = get->owner;

    flight->calls->under_way--;
    if (get->plan.has_waited)
        pl_router_read_after_wait(flight->calls->source.router, get);
    if (get->reply.rc == PL_EMOVED) /* the partition may be back, and its survey has skipped this */
        pl_list_append(&flight->calls->ready, &flight->turn);
    else
        go_on_with_item(flight);
}

/* Its entry was read. */
static void start(struct flight *flight)
{
    struct pl_due_calls *calls = flight->calls;
    uint32_t type = type_of(calls, flight->lane->expiry_id);
    const struct pl_table *table =
        type == PL_SCHEDULES_MAX ? NULL : pl_router_tables(calls->source.router)->schedules[type];
    struct pl_operation *get = &flight->op;

    if (table == NULL) {
        end_flight(flight);
        return;
    }
    flight->counts = &calls->counts[type];
    flight->due.table = pl_arena_copy(&flight->arena, table->name);
    if (flight->due.table.data == NULL) {
        pause_flight(flight);
        return;
    }
    pl_operation_reset(get, PL_OP_GET);
    get->asked.table_name = flight->due.table;
    get->asked.item = flight->due.key;
    get->done = got_item;
    get->owner = flight;
    if (pl_router_run(calls->source.router, get))
        go_on_with_item(flight);
    else
        calls->under_way++;
}

/* ---- walking ---------------------------------------------------------------------------------------- */

/* Give flights to a slice of the partition's due entries. */
static int walk(struct pl_due_calls *calls, struct pl_snapshot *snapshot, struct lane *lane,
                uint16_t partition, uint64_t now_ms, uint32_t flights_max)
{
    struct pl_keyspace space = { PL_KIND_EXPIRY, lane->expiry_id, calls->source.partition_count };
    struct cursor *cursor = &lane->cursors[partition];
    struct pl_bytes key, record, from = pl_buf_view(&cursor->position);
    struct pl_key first;
    int rc;

    pl_key_partition_start(&first, &space, partition, lane->first_slot | cursor->next_ms);
    rc = pl_snapshot_seek_in(snapshot, from.len > 0 ? from : pl_key_view(&first), PL_KEY_KIND_BYTES, &key,
                             &record);
    for (uint32_t taken = 0; rc == 0 && pl_key_in_partition(key, &space, partition) &&
                             (pl_expiry_key_second(key) & ~PL_SLOT_TIME_MASK) == lane->first_slot;) {
        cursor->next_ms = pl_expiry_key_second(key) & PL_SLOT_TIME_MASK;
        if (cursor->next_ms > now_ms || taken == SLICE_ENTRIES || lane->flight_count >= flights_max) {
            pl_buf_clear(&cursor->position);
            pl_buf_append_bytes(&cursor->position, key);
            return pl_buf_status(&cursor->position);
        }
        if (!has_flight(calls, key)) {
            rc = add_flight(calls, lane, key);
            taken++;
        }
        pl_snapshot_release_step(snapshot);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &record);
    }
    pl_buf_deinit(&cursor->position);
    cursor->next_ms = NEVER;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* The partition with the oldest entry comes first. */
static int serve_lane(struct pl_due_calls *calls, struct pl_snapshot *snapshot, struct lane *lane,
                      uint64_t now_ms)
{
    uint32_t flights_max = calls->is_serial ? lane->flight_count + 1 : LANE_FLIGHTS_MAX;
    int rc = 0;

    while (rc == 0 && lane->next_ms <= now_ms && lane->flight_count < flights_max &&
           lane->flight_count < LANE_FLIGHTS_MAX) {
        uint16_t oldest = 0;

        for (uint32_t i = 1; i < calls->source.partition_count; i++)
            if (lane->cursors[i].next_ms < lane->cursors[oldest].next_ms)
                oldest = (uint16_t)i;
        lane->next_ms = lane->cursors[oldest].next_ms;
        if (lane->next_ms <= now_ms)
            rc = walk(calls, snapshot, lane, oldest, now_ms, flights_max);
    }
    return rc;
}

/* ---- a turn ----------------------------------------------------------------------------------------- */

/* True if the schedules are others now. */
static bool follow_tables(struct pl_due_calls *calls)
{
    const struct pl_tables *tables;
    bool has_changed = false;

    pl_router_renew_tables(calls->source.router);
    tables = pl_router_tables(calls->source.router);
    for (uint32_t type = 0; type < PL_SCHEDULES_MAX; type++) {
        uint32_t id = tables->schedules[type] == NULL ? 0 : tables->schedules[type]->expiry_id;

        has_changed |= calls->expiry_ids[type] != id;
        calls->expiry_ids[type] = id;
    }
    return has_changed;
}

/* The snapshot must be newer than the notes, so that it has their entries. */
static int read_notes(struct pl_due_calls *calls, struct pl_snapshot *snapshot)
{
    bool are_whole = pl_due_notes_take(calls->source.notes, &calls->notes);
    int rc = pl_snapshot_renew(snapshot);

    for (size_t at = 0; rc == 0 && at < calls->notes.len; at += sizeof(struct pl_due_note)) {
        struct pl_due_note note;

        memcpy(&note, calls->notes.data + at, sizeof note);
        rc = note_entry(calls, note);
    }
    pl_buf_clear(&calls->notes);
    return rc != 0 || are_whole ? rc : survey(calls, snapshot);
}

/* Move the ready flights that still have their entries to `out`. */
static void read_entries(struct pl_due_calls *calls, struct pl_snapshot *snapshot, struct pl_list *out)
{
    PL_LIST_EACH (at, &calls->ready) {
        struct flight *flight = pl_container_of(at, struct flight, turn);
        int rc = read_entry(flight, snapshot);

        pl_list_remove(at);
        if (rc == 0)
            pl_list_append(out, at);
        else if (rc == PL_ENOTFOUND)
            end_flight(flight);
        else
            pause_flight(flight);
    }
}

static int find_due(struct pl_due_calls *calls, uint64_t now_ms, struct pl_list *out)
{
    struct pl_snapshot *snapshot = pl_router_keep_snapshot(calls->source.router, false);
    int rc = read_notes(calls, snapshot);

    if (rc == 0)
        read_entries(calls, snapshot, out);
    PL_HASH_TABLE_EACH (at, &calls->lanes)
        if (rc == 0)
            rc = serve_lane(calls, snapshot, pl_container_of(at, struct lane, link), now_ms);
    if (rc == 0)
        read_entries(calls, snapshot, out);
    pl_router_release_snapshot(calls->source.router);
    return rc;
}

/* Returns the milliseconds until the next pause ends. */
static uint64_t resume_flights(struct pl_due_calls *calls)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&calls->clock);

    PL_LIST_EACH (at, &calls->paused) {
        uint64_t resume_ns = pl_container_of(at, struct flight, turn)->resume_ns;

        if (resume_ns > now_ns)
            return (resume_ns - now_ns) / PL_MS_NS + 1;
        pl_list_remove(at);
        pl_list_append(&calls->ready, at);
    }
    return NEVER;
}

/* Free the lanes that are done, and publish the lags. Returns the milliseconds until a lane has work. A full one waits for a reply. */
static uint64_t review_lanes(struct pl_due_calls *calls, uint64_t now_ms)
{
    int64_t lags_ms[PL_SCHEDULES_MAX] = { 0 };
    uint64_t wait_ms = NEVER;

    PL_HASH_TABLE_EACH (at, &calls->lanes) {
        struct lane *lane = pl_container_of(at, struct lane, link);
        uint32_t type = type_of(calls, lane->expiry_id);
        uint64_t left_ms = lane->next_ms > now_ms ? lane->next_ms - now_ms : 0;

        if (type == PL_SCHEDULES_MAX)
            lane->next_ms = NEVER;
        if (lane->next_ms == NEVER && lane->flight_count == 0)
            free_lane(calls, lane);
        else if (lane->next_ms != NEVER && lane->flight_count < LANE_FLIGHTS_MAX)
            wait_ms = left_ms < wait_ms ? left_ms : wait_ms;
        else if (left_ms == 0 && lane->next_ms > 0 && lane->next_ms != NEVER &&
                 (int64_t)(now_ms - lane->next_ms) > lags_ms[type])
            lags_ms[type] = (int64_t)(now_ms - lane->next_ms);
    }
    for (uint32_t type = 0; type < PL_SCHEDULES_MAX; type++)
        atomic_store(&calls->counts[type].lag_ms, lags_ms[type]);
    return wait_ms;
}

static uint64_t submit_due(struct pl_due_calls *calls)
{
    int64_t wall_ms = pl_clock_wall_ms(&calls->clock);
    uint64_t now_ms = wall_ms > 0 ? (uint64_t)wall_ms : 0, wait_ms, pause_ms;
    struct pl_list due;
    int rc;

    pl_list_init(&due);
    (void)resume_flights(calls);
    rc = find_due(calls, now_ms, &due);
    PL_LIST_EACH (at, &due) {
        pl_list_remove(at);
        start(pl_container_of(at, struct flight, turn));
    }
    if (rc != 0) {
        pl_due_notes_lose(calls->source.notes);
        return PAUSE_MS;
    }
    wait_ms = review_lanes(calls, now_ms);
    pause_ms = resume_flights(calls);
    if (!pl_list_is_empty(&calls->ready))
        return 0;
    if (wait_ms > 0 && calls->under_way == 0)
        atomic_store(&calls->settled_ms, wall_ms);
    return pause_ms < wait_ms ? pause_ms : wait_ms;
}

uint64_t pl_due_calls_dispatch(struct pl_due_calls *calls, struct pl_due_source source, uint64_t term)
{
    atomic_store(&calls->settled_ms, INT64_MIN);
    calls->source = source;
    if (follow_tables(calls) || term != calls->term)
        pl_due_notes_lose(calls->source.notes);
    calls->term = term;
    if (term != 0)
        return submit_due(calls);
    end_flights_of(&calls->ready);
    end_flights_of(&calls->paused);
    pl_router_release_snapshot(source.router);
    return NEVER;
}

bool pl_due_calls_are_under_way(const struct pl_due_calls *calls)
{
    return calls->under_way > 0;
}

bool pl_due_calls_have_run(struct pl_due_calls *calls, int64_t wall_ms)
{
    return atomic_load(&calls->settled_ms) >= wall_ms;
}

int64_t pl_due_calls_count_dead(struct pl_counters *counters, const struct pl_table *table,
                                struct pl_span span)
{
    const struct pl_index *index =
        table->is_schedule ? pl_table_index(table, pl_str(PL_SCHEDULE_INDEX)) : NULL;

    return index == NULL ? 0 : pl_counters_sum(counters, index->id, span.first, span.last).items;
}

void pl_due_calls_stats(struct pl_due_calls *calls, struct pl_counters *counters,
                        const struct pl_table *table, struct pl_span span, cJSON *json)
{
    const struct counts *counts = &calls->counts[table->keys.partition[0].type - PL_TYPE_S];

    json = pl_json_add_object(json, "schedule");
    pl_json_add_number(json, "runs", (double)counts->runs);
    pl_json_add_number(json, "failures", (double)counts->failures);
    pl_json_add_number(json, "lag_ms", (double)counts->lag_ms);
    pl_json_add_number(json, "dead_letters", (double)pl_due_calls_count_dead(counters, table, span));
}

/* ---- beginning and ending ------------------------------------------------------------------------------ */

struct pl_due_calls *pl_due_calls_new(struct pl_clock clock, bool is_serial)
{
    struct pl_due_calls *calls = calloc(1, sizeof *calls);

    if (calls == NULL)
        return NULL;
    calls->clock = clock;
    calls->is_serial = is_serial;
    pl_list_init(&calls->ready);
    pl_list_init(&calls->paused);
    return calls;
}

void pl_due_calls_free(struct pl_due_calls *calls)
{
    if (calls == NULL)
        return;
    PL_HASH_TABLE_EACH (at, &calls->flights)
        end_flight(pl_container_of(at, struct flight, link));
    PL_HASH_TABLE_EACH (at, &calls->lanes)
        free_lane(calls, pl_container_of(at, struct lane, link));
    pl_hash_table_deinit(&calls->lanes);
    pl_hash_table_deinit(&calls->flights);
    pl_buf_deinit(&calls->notes);
    free(calls);
}
