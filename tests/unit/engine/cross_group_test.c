/* SPDX-License-Identifier: MIT */
/* What the simulator of the ring shows seldom, or is too small to show. Group 0 coordinates, and group 1 has the item. */
#include "engine/execute/region_read.h"
#include "engine/maintenance/restore.h"
#include "engine/records/history.h"
#include "engine/records/ownership.h"
#include "engine/records/progress.h"

#include "cross_group_rig.h"
#include "test.h"

/* As a partition key, the first falls into partition 1, and the second into partition 0. */
#define HERE          1
#define THERE         0
#define TEXT(number)  #number
#define SET_G(number) "SET G = " TEXT(number) " ADD V 1"

static struct rig coordinator, participant;
static struct pl_operation transaction;
static struct pl_buf messages, kept;

static void end(void)
{
    rig_close(&coordinator);
    rig_close(&participant);
    pl_operation_deinit(&transaction);
}

static void begin(void)
{
    end();
    rig_open(&coordinator, 0);
    rig_open(&participant, 1);
}

/* Returns whether there was anything to carry. `to` may be NULL: then it is lost. */
static bool carry(struct rig *from, struct rig *to)
{
    rig_take(from, &messages);
    if (to != NULL)
        rig_hear(to, pl_buf_view(&messages));
    return messages.len > 0;
}

static void exchange(void)
{
    for (int i = 0; i < 4; i++) {
        carry(&participant, &coordinator);
        carry(&coordinator, &participant);
    }
}

/* `kept` is the PREPARE afterwards. */
static void lock_the_item(const char *update)
{
    rig_begin(&coordinator, &transaction, HERE, update);
    rig_take(&coordinator, &kept);
    rig_hear(&participant, pl_buf_view(&kept));
}

static uint32_t locks(void)
{
    return pl_participant_stats(participant.participant).locks;
}

/* Returns the failure. `update` is NULL for a delete. */
static int write_item(const char *update)
{
    return rig_write(&participant, HERE, update);
}

static int count(struct rig *rig, uint8_t partition, enum pl_key_kind kind)
{
    uint8_t first[3] = { 0, partition, (uint8_t)kind };
    struct pl_snapshot *snapshot = rig->evaluator.view.snapshot;
    struct pl_bytes prefix = pl_bytes(first, sizeof first), key, value;
    int found = 0;

    for (int rc = pl_snapshot_seek(snapshot, prefix, &key, &value);
         rc == 0 && pl_bytes_has_prefix(key, prefix); rc = pl_snapshot_next(snapshot, &key, &value))
        found++;
    return found;
}

static bool has_item(void)
{
    return count(&participant, 1, PL_KIND_ITEM) == 1;
}

/* ---- the commit --------------------------------------------------------------------------------------- */

static void a_late_second_prepare_of_a_committed_attempt_is_aborted(void)
{
    begin();
    lock_the_item("ADD V 1");
    carry(&participant, &coordinator);
    carry(&coordinator, &participant);
    CHECK(has_item() && write_item(NULL) == 0);
    rig_hear(&participant, pl_buf_view(&kept));
    carry(&participant, NULL);
    CHECK(locks() == 1);
    rig_pass_ms(&participant, 1100);
    exchange();
    CHECK(locks() == 0 && !has_item());
}

static void nobody_hears_of_a_commit_that_is_still_in_flight(void)
{
    begin();
    lock_the_item("ADD V 1");
    coordinator.is_stalled = true;
    rig_pass_ms(&participant, 1100);
    exchange();
    CHECK(count(&coordinator, 0, PL_KIND_COMMIT) == 1 && locks() == 1 && !has_item());
    coordinator.is_stalled = false;
    exchange();
    CHECK(has_item() && coordinator.replies == 1 && transaction.reply.rc == 0);
}

static void a_prepare_is_answered_when_its_locks_are_committed(void)
{
    begin();
    participant.is_stalled = true;
    lock_the_item("ADD V 1");
    CHECK(locks() == 1 && !carry(&participant, NULL));
}

static void a_repeated_prepare_keeps_the_catalog_version_of_its_attempt(void)
{
    begin();
    rig_begin(&coordinator, &transaction, HERE, "ADD V 1");
    CHECK(carry(&coordinator, NULL));
    coordinator.catalog.tables->catalog_version++;
    participant.catalog.tables->catalog_version++;
    rig_pass_ms(&coordinator, 1100);
    CHECK(carry(&coordinator, &participant) && locks() == 0);
    for (int i = 0; i < 4 && coordinator.replies == 0; i++) {
        exchange();
        rig_pass_ms(&coordinator, 100);
    }
    CHECK(has_item() && coordinator.replies == 1 && transaction.reply.rc == 0);
}

static void a_lock_stays_while_its_attempt_runs(void)
{
    begin();
    lock_the_item("ADD V 1");
    carry(&participant, NULL);
    rig_pass_ms(&participant, 1100);
    exchange();
    CHECK(locks() == 1);
}

static void a_lock_stays_until_the_owner_of_its_coordinator_answers(void)
{
    begin();
    lock_the_item("ADD V 1");
    carry(&participant, NULL);
    for (int i = 0; i < 100; i++) {
        rig_pass_ms(&participant, 1100);
        CHECK(carry(&participant, &participant));
    }
    CHECK(locks() == 1);
}

static void a_prepared_attempt_does_not_commit_during_a_barrier(void)
{
    begin();
    lock_the_item("ADD V 1");
    coordinator.turn.is_blocked = true;
    exchange();
    CHECK(count(&coordinator, 0, PL_KIND_COMMIT) == 0);
    coordinator.turn.is_blocked = false;
    rig_pass_ms(&coordinator, 1);
    exchange();
    CHECK(has_item());
}

static void an_attempt_ends_with_its_term(void)
{
    begin();
    lock_the_item("ADD V 1");
    pl_coordinator_lose_lead(coordinator.coordinator);
    coordinator.turn.term++;
    exchange();
    CHECK(transaction.reply.rc == PL_ENOTLEADER && locks() == 0 && !has_item());
}

static void a_deposed_leader_answers_a_commit_after_its_resolves_or_in_the_end(void)
{
    struct pl_buf *change = &coordinator.evaluator.change;
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];

    begin();
    lock_the_item("ADD V 1");
    carry(&participant, &coordinator);
    pl_coordinator_lose_lead(coordinator.coordinator);
    /* Its successor hands the partition off, and cleans up. */
    pl_ownership_put(coordinator.epochs, RIG_PARTITIONS, 0, 0, change);
    pl_change_delete(change, pl_lock_record_key(key, PL_KIND_COMMIT, 0,
                                                (struct pl_lock_id){ .term = 1, .counter = 1, .retry = 1 }));
    CHECK(rig_append(&coordinator.turn.writer, 0, pl_buf_view(change), PL_JOURNAL_SHRINK) == 0);
    rig_pass_ms(&coordinator, 10);
    CHECK(count(&coordinator, 0, PL_KIND_COMMIT) == 0 && coordinator.replies == 0);
    rig_pass_ms(&coordinator, PL_RESOLVE_WAIT_MS);
    CHECK(coordinator.replies == 1 && transaction.reply.rc == PL_EUNSURE);
}

static void commit_without_resolves(void)
{
    lock_the_item("ADD V 1");
    carry(&participant, &coordinator);
    carry(&coordinator, NULL);
}

static void a_leader_that_stops_does_not_acknowledge_an_unresolved_commit(void)
{
    begin();
    commit_without_resolves();
    coordinator.turn.is_stopping = true;
    rig_pass_ms(&coordinator, 0);
    CHECK(coordinator.replies == 1 && transaction.reply.rc == PL_EUNSURE);
}

static void the_wait_for_resolves_begins_when_the_commit_is_applied(void)
{
    begin();
    commit_without_resolves();
    transaction.holds++; /* as its batch would */
    rig_pass_ms(&coordinator, 2 * PL_RESOLVE_WAIT_MS);
    rig_release(&coordinator, &transaction);
    rig_pass_ms(&coordinator, PL_CROSS_GROUP_WAIT_MS);
    exchange();
    CHECK(coordinator.replies == 1 && transaction.reply.rc == 0 && has_item());
}

static void a_transaction_succeeds_although_its_index_entries_are_late(void)
{
    begin();
    lock_the_item(SET_G(THERE));
    carry(&participant, &coordinator);
    carry(&coordinator, &participant);
    carry(&participant, NULL);
    rig_pass_ms(&coordinator, PL_CROSS_GROUP_WAIT_MS + 500);
    CHECK(coordinator.replies == 0 && has_item());
    rig_pass_ms(&participant, PL_CROSS_GROUP_WAIT_MS);
    carry(&participant, &coordinator);
    CHECK(coordinator.replies == 1 && transaction.reply.rc == 0);
}

static void a_trigger_is_not_made_to_repeat_an_unresolved_commit_but_a_replay_is_told(void)
{
    for (int is_replay = 0; is_replay <= 1; is_replay++) {
        struct pl_progress_update step = { .needs_letters = is_replay };

        begin();
        commit_without_resolves();
        transaction.name = PL_OP_UPDATE_PROGRESS;
        transaction.asked.progress_update = &step;
        rig_pass_ms(&coordinator, PL_RESOLVE_WAIT_MS);
        CHECK(coordinator.replies == 1 && transaction.reply.rc == (is_replay ? PL_EUNSURE : 0));
    }
}

/* Returns its result, after the longest wait. */
static int repeat_token(void)
{
    struct pl_operation again;
    int rc;

    coordinator.knows_token = true;
    rig_begin(&coordinator, &again, HERE, "ADD V 1");
    rig_pass_ms(&coordinator, PL_CROSS_GROUP_WAIT_MS);
    rc = again.reply.rc;
    pl_operation_deinit(&again);
    return rc;
}

static void a_repeated_token_succeeds_only_after_the_resolves_and_is_never_refused(void)
{
    begin();
    coordinator.token = pl_str("token");
    commit_without_resolves();
    CHECK(repeat_token() == PL_EUNSURE && coordinator.replies == 1);
    exchange();
    coordinator.turn.is_blocked = true;
    CHECK(repeat_token() == 0 && coordinator.replies == 3 && has_item());
}

static void an_attempt_ends_with_the_handoff_of_its_partition(void)
{
    begin();
    lock_the_item("ADD V 1");
    coordinator.epochs[0] = 0;
    pl_coordinator_drop(coordinator.coordinator, 0);
    exchange();
    CHECK(transaction.reply.rc == PL_EMOVED && locks() == 0 && !has_item());
}

static void a_group_that_has_handed_the_lock_off_does_not_end_the_commit(void)
{
    begin();
    lock_the_item("ADD V 1");
    carry(&participant, &coordinator);
    participant.epochs[1] = 0;
    pl_participant_drop(participant.participant, &participant.turn, 1);
    exchange();
    CHECK(pl_coordinator_stats(coordinator.coordinator).unresolved == 1);
}

static void a_resolve_waits_for_disk_space_with_its_lock(void)
{
    begin();
    lock_the_item("ADD V 1");
    participant.turn.space_error = PL_EFULL;
    exchange();
    rig_pass_ms(&coordinator, PL_RESOLVE_WAIT_MS);
    exchange();
    CHECK(coordinator.replies == 1 && transaction.reply.rc == PL_EUNSURE && locks() == 1 && !has_item());
    participant.turn.space_error = 0;
    rig_pass_ms(&coordinator, 1000);
    exchange();
    CHECK(locks() == 0 && has_item());
}

static void an_abort_needs_no_disk_space(void)
{
    begin();
    lock_the_item("ADD V 1");
    participant.turn.space_error = PL_EFULL;
    carry(&participant, NULL);
    rig_pass_ms(&coordinator, PL_CROSS_GROUP_WAIT_MS);
    exchange();
    CHECK(transaction.reply.rc == PL_ECLOSED && locks() == 0 && !has_item());
}

/* For how many seconds a request waits behind older transactions, each of which has the item for `hold_s`. */
static int wait_behind(int older_count, int hold_s, bool is_call)
{
    struct pl_operation *older = calloc((size_t)older_count, sizeof *older);
    int begun = 0, waited_s = 0;

    begin();
    rig_prepare(&participant, &transaction, HERE, "SET V = 0");
    transaction.name = is_call ? PL_OP_CALL : PL_OP_TRANSACT_WRITE;
    for (; participant.replies == 0; waited_s++) {
        if (waited_s % hold_s == 0) {
            carry(&participant, &coordinator);
            if (begun < older_count)
                rig_begin(&coordinator, &older[begun++], HERE, "SET V = 1");
            carry(&coordinator, &participant);
        }
        if (waited_s == 0)
            rig_require(pl_participant_admit(participant.participant, &participant.turn, &transaction,
                                             (struct pl_priority){ UINT64_MAX, UINT64_MAX }) == 1);
        rig_pass_ms(&participant, 1000);
    }
    rig_close(&coordinator);
    while (begun > 0)
        pl_operation_deinit(&older[--begun]);
    free(older);
    return waited_s;
}

static void a_call_keeps_its_place_in_a_queue_that_moves(void)
{
    CHECK(wait_behind(10, 1, true) == 11 && transaction.reply.rc == 0);
    CHECK(wait_behind(40, 1, true) == 30 && transaction.reply.rc == PL_ECLOSED);
    CHECK(wait_behind(1, 10, true) == 3 && transaction.reply.rc == PL_ECLOSED);
    CHECK(wait_behind(10, 1, false) == 3 && transaction.reply.rc == PL_ECLOSED);
}

static uint64_t checked_waiters;

/* The participant asks this while it checks a waiter whose lock is free. */
static bool count_check(const struct pl_leader_turn *turn)
{
    checked_waiters++;
    return rig_may_write(turn);
}

/* Checking a waiter takes 10 ms, and serving it takes 2 ms. */
static uint64_t time_of_waiters_ns(void *state)
{
    return rig_monotonic_ns(state) + (10 * checked_waiters + 2 * (uint64_t)participant.replies) * 1000000;
}

static void waiters_are_served_in_order_for_5_ms_however_long_their_checks_take(void)
{
    enum { WAITERS = 7, IN_A_TURN = 3 };
    struct pl_operation waiters[WAITERS];

    begin();
    lock_the_item("SET V = 1");
    for (uint64_t i = 0; i < WAITERS; i++) {
        rig_prepare(&participant, &waiters[i], HERE, "SET V = 0");
        waiters[i].reply.rc = PL_EINPROGRESS;
        CHECK(pl_participant_admit(participant.participant, &participant.turn, &waiters[i],
                                   (struct pl_priority){ UINT64_MAX, i }) == 1);
    }
    carry(&participant, &coordinator);
    carry(&coordinator, &participant);
    participant.turn.applied_batch = participant.batch;
    participant.turn.may_write = count_check;
    participant.evaluator.clock.monotonic_ns = time_of_waiters_ns;
    for (uint32_t served = IN_A_TURN; served < WAITERS; served += IN_A_TURN) {
        CHECK(pl_participant_step(participant.participant, &participant.turn));
        CHECK(participant.replies == served && waiters[served - 1].reply.rc == 0 &&
              waiters[served].reply.rc == PL_EINPROGRESS);
    }
    CHECK(!pl_participant_step(participant.participant, &participant.turn) && participant.replies == WAITERS);
    for (int i = 0; i < WAITERS; i++)
        pl_operation_deinit(&waiters[i]);
}

/* ---- the queues --------------------------------------------------------------------------------------- */

static int entries(struct rig *rig)
{
    return count(rig, 0, PL_KIND_GLOBAL_INDEX);
}

static void a_full_queue_throttles_neither_deletes_nor_resolves(void)
{
    static const uint64_t full[RIG_PARTITIONS] = { PL_OUTBOX_BYTES_MAX };

    begin();
    lock_the_item(SET_G(THERE));
    participant.routes.queued_bytes = full;
    exchange();
    CHECK(has_item() && entries(&coordinator) == 1);
    CHECK(write_item("ADD V 1") == PL_ETHROUGHPUT);
    CHECK(write_item(NULL) == 0);
}

static void a_direct_write_does_not_overtake_a_queued_one(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    participant.epochs[0] = 2;
    CHECK(write_item(NULL) == 0);
    rig_pass_ms(&participant, 10);
    CHECK(count(&participant, 1, PL_KIND_OUTBOX) == 1 && entries(&participant) == 0);
}

static void a_delivery_that_comes_again_changes_nothing(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    rig_take(&participant, &kept);
    rig_hear(&coordinator, pl_buf_view(&kept));
    CHECK(entries(&coordinator) == 1 && write_item(NULL) == 0);
    exchange();
    rig_hear(&coordinator, pl_buf_view(&kept));
    CHECK(entries(&coordinator) == 0);
}

static void a_delivery_is_acknowledged_when_it_is_committed(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    coordinator.is_stalled = true;
    carry(&participant, &coordinator);
    CHECK(entries(&coordinator) == 1 && !carry(&coordinator, NULL));
}

static void a_target_with_an_older_catalog_takes_nothing(void)
{
    begin();
    participant.catalog.tables->catalog_version++;
    CHECK(write_item(SET_G(THERE)) == 0);
    exchange();
    CHECK(count(&coordinator, 0, PL_KIND_INBOX) == 0 && pl_outbox_stats(participant.outbox).records == 1);
}

static void a_target_that_is_always_one_catalog_behind_takes_the_older_records(void)
{
    begin();
    for (uint32_t change = 0; change < 4; change++) {
        coordinator.catalog.tables->catalog_version = participant.catalog.tables->catalog_version++;
        CHECK(write_item(SET_G(THERE)) == 0);
        rig_pass_ms(&participant, 1000);
        exchange();
        CHECK(pl_outbox_stats(participant.outbox).records == 1);
        CHECK(!pl_outbox_stats(participant.outbox).is_lagging);
    }
}

static void an_entry_of_a_dropped_index_only_moves_the_number(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    CHECK(pl_catalog_forget_table(&coordinator.catalog, coordinator.catalog.tables->tables[0]->id) == 0);
    exchange();
    CHECK(entries(&coordinator) == 0 && pl_outbox_stats(participant.outbox).records == 0);
}

static void nobody_waits_for_a_queue_that_lags(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    rig_pass_ms(&participant, PL_CROSS_GROUP_WAIT_MS - 1);
    CHECK(pl_outbox_stats(participant.outbox).is_delivering);
    rig_pass_ms(&participant, 10);
    CHECK(!pl_outbox_stats(participant.outbox).is_delivering &&
          pl_outbox_stats(participant.outbox).is_lagging);
    CHECK(write_item("ADD V 1") == 0);
    CHECK(!pl_outbox_await(participant.outbox, &(struct pl_outbox_waiter){ 0 }, participant.turn.now_ns));
}

static void the_age_is_that_of_the_oldest_entry_that_has_not_arrived(void)
{
    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    rig_pass_ms(&participant, 20);
    carry(&participant, &coordinator);
    CHECK(write_item("ADD V 1") == 0);
    rig_pass_ms(&participant, 15);
    CHECK(pl_outbox_stats(participant.outbox).age_ms == 35);
    carry(&coordinator, &participant);
    rig_pass_ms(&participant, 10);
    CHECK(pl_outbox_stats(participant.outbox).records == 1 &&
          pl_outbox_stats(participant.outbox).age_ms == 25);
    exchange();
    CHECK(pl_outbox_stats(participant.outbox).age_ms == 0);
}

static void ignore_end(struct pl_outbox_waiter *waiter, const struct pl_leader_turn *turn)
{
    (void)waiter;
    (void)turn;
}

static void a_wait_with_a_limit_ends_alone_and_makes_no_queue_lag(void)
{
    struct pl_outbox_waiter patient = { .done = ignore_end },
                            limited = { .done = ignore_end, .limit_ms = 20 };

    begin();
    CHECK(write_item(SET_G(THERE)) == 0);
    pl_outbox_touch(participant.outbox, PL_OUTBOX_ALL);
    CHECK(pl_outbox_await(participant.outbox, &patient, participant.turn.now_ns));
    CHECK(pl_outbox_await(participant.outbox, &limited, participant.turn.now_ns));
    rig_pass_ms(&participant, 10);
    CHECK(limited.pending == 1);
    rig_pass_ms(&participant, 10);
    CHECK(limited.pending == 0 && patient.pending == 1 && !pl_outbox_stats(participant.outbox).is_lagging);
    exchange();
    CHECK(patient.pending == 0);
}

/* The rig has only one real pair of partitions, so the record for a second one is made up. */
static bool second_queue_is_awaited_after(uint32_t ms)
{
    struct pl_outbox_pair pair = { .source = 0, .target = 0 };
    struct pl_buf change = { 0 };
    uint8_t key[PL_OUTBOX_KEY_BYTES];

    pl_change_put(&change, pl_outbox_key(key, pair, 1), pl_str("x"));
    pl_outbox_put_head(&change, pair, &(struct pl_outbox_head){ .drawn = 1, .bytes = 1 });
    CHECK(pl_outbox_reserve(participant.outbox, NULL, pl_buf_view(&change)) == 0);
    CHECK(rig_append(&participant.turn.writer, 1, pl_buf_view(&change), PL_JOURNAL_GROW) == 0);
    pl_buf_deinit(&change);
    for (uint32_t passed = 0; passed < ms; passed += 10)
        rig_pass_ms(&participant, 10);
    return pl_outbox_stats(participant.outbox).is_delivering;
}

static void a_silent_group_is_awaited_only_once(void)
{
    static struct pl_routing_table to_group_0;

    for (int has_answered = 0; has_answered < 2; has_answered++) {
        begin();
        participant.rpcs.routing = &to_group_0;
        CHECK(write_item(SET_G(THERE)) == 0);
        for (int ms = 0; ms < PL_CROSS_GROUP_WAIT_MS + 1000; ms += 50)
            rig_pass_ms(&participant, 50);
        if (has_answered)
            exchange();
        CHECK(second_queue_is_awaited_after(100) == has_answered);
    }
}

/* ---- global tables ------------------------------------------------------------------------------------ */

static struct pl_sequences sequences;

/* Both groups get the catalog change. Incarnation 1 is theirs, and 2 another region's. */
static void make_global(void)
{
    static const struct pl_incarnation list[] = { { 1, { "us", 2 }, RIG_PARTITIONS }, { 2, { "eu", 2 }, 1 } };
    static struct pl_global global = { PL_GLOBAL_ACTIVE, 1, 1, list, 2 };
    struct rig *rigs[] = { &coordinator, &participant };

    pl_sequences_deinit(&sequences);
    CHECK(pl_sequences_init(&sequences, RIG_PARTITIONS) == 0);
    for (int i = 0; i < 2; i++) {
        rigs[i]->catalog.tables->tables[0]->global = &global;
        rigs[i]->catalog.tables->tables[0]->versions_id = 99;
        rigs[i]->evaluator.sequences = &sequences;
    }
}

static void prepare_region(struct pl_operation *op, struct pl_region_request request)
{
    request.table = pl_str("Items");
    request.partition = 1;
    pl_operation_init(op, PL_OP_GET);
    CHECK(pl_region_request_write(&request, op) == 0);
    CHECK(pl_region_prepare(op, participant.catalog.tables, RIG_PARTITIONS) == 0);
}

/* Whether the status names a lock among those with the ids `among`. */
static bool shows_lock(struct pl_bytes among)
{
    struct pl_region_source source = { participant.evaluator.view.snapshot, participant.catalog.tables,
                                       &sequences };
    struct pl_region_result status;
    struct pl_operation op;

    prepare_region(&op, (struct pl_region_request){ PL_REGION_STATUS, .locks = among });
    CHECK(pl_counters_new(&source.counters) == 0 && pl_region_read(&source, &op) == 0);
    CHECK(pl_region_result_read(&op, &status) == 0);
    pl_counters_free(source.counters);
    pl_operation_deinit(&op);
    return status.locks.len > 0;
}

static void a_write_gets_its_version_when_it_is_resolved_even_if_it_changes_nothing(void)
{
    uint64_t drawn;

    begin();
    lock_the_item("SET V = 1");
    make_global();
    CHECK(shows_lock(pl_str("")) && !shows_lock(pl_str("twenty other bytes..")));
    exchange();
    CHECK(!shows_lock(pl_str("")) && count(&participant, 1, PL_KIND_VERSION) == 1);
    pl_operation_deinit(&transaction);
    lock_the_item("SET V = 1");
    drawn = sequences.at[1].drawn;
    exchange();
    CHECK(sequences.at[1].drawn == drawn + 1 && count(&participant, 1, PL_KIND_CHANGED) == 1);
}

static void a_page_waits_for_the_locks_on_its_items(void)
{
    struct pl_version_row row = { .version.at = { 5, 2 } };
    struct pl_operation page;

    begin();
    make_global();
    lock_the_item("ADD V 1");
    row.item = transaction.children[0].asked.item;
    pl_buf_clear(&kept);
    pl_version_row_put(&kept, &row);
    prepare_region(&page, (struct pl_region_request){ PL_REGION_APPLY, .own = 1, .other = 2, .arc = { 1, 2 },
                                                      .rows = pl_buf_view(&kept) });
    CHECK(pl_participant_admit(participant.participant, &participant.turn, &page,
                               (struct pl_priority){ 9, 9 }) == 1);
    exchange();
    CHECK(participant.replies == 1 && page.reply.rc == 0);
    pl_operation_deinit(&page);
}

/* ---- histories ---------------------------------------------------------------------------------------- */

enum { HISTORY_ID = 98 };

static struct pl_table *items_of(struct rig *rig)
{
    return rig->catalog.tables->tables[0];
}

static void begin_history(void)
{
    struct pl_table *table = items_of(&participant);

    pl_sequences_deinit(&sequences);
    CHECK(pl_sequences_init(&sequences, RIG_PARTITIONS) == 0);
    participant.evaluator.sequences = &sequences;
    table->history = (struct pl_table_history){ HISTORY_ID, ++table->version };
}

static struct pl_history_record newest_record(void)
{
    struct pl_history_walk walk = { participant.evaluator.view.snapshot, HISTORY_ID, 1 };

    CHECK(pl_history_seek_before(&walk, UINT64_MAX) == 0);
    return walk.record;
}

static void a_resolve_has_the_time_of_its_commit_and_the_version_of_its_prepare(void)
{
    begin();
    begin_history();
    rig_pass_ms(&coordinator, 500);
    lock_the_item("ADD V 1");
    items_of(&participant)->version++;
    carry(&participant, &coordinator);
    carry(&coordinator, NULL);
    pl_coordinator_lose_lead(coordinator.coordinator);
    CHECK(pl_coordinator_load(coordinator.coordinator, &coordinator.turn, 0) == 0);
    exchange();
    CHECK(newest_record().committed.at_ms == 501 && newest_record().committed.version == 2);
    CHECK(newest_record().stored.version == 3);
    CHECK(write_item("ADD V 1") == 0 && newest_record().committed.at_ms == 501);
}

static void a_commit_is_not_older_than_the_writes_that_it_has_seen(void)
{
    begin();
    begin_history();
    pl_history_clock_raise(&participant.evaluator.history, 7000);
    lock_the_item("ADD V 1");
    carry(&participant, &coordinator);
    carry(&coordinator, NULL);
    rig_pass_ms(&participant, 9000); /* so it inquires */
    exchange();
    CHECK(newest_record().committed.at_ms == 7000);
}

static void a_transaction_from_before_the_history_has_no_record(void)
{
    begin();
    lock_the_item("ADD V 1");
    begin_history();
    exchange();
    CHECK(has_item() && count(&participant, 1, PL_KIND_HISTORY) == 0);
}

static void a_restore_waits_only_for_the_locks_from_before_its_cut(void)
{
    struct pl_table target = { .origin = { .fill_id = 97, .cut_version = 3 } };
    struct pl_walk walk = { .space.partition_count = RIG_PARTITIONS };

    begin();
    begin_history();
    lock_the_item("ADD V 1");
    target.origin.source_id = items_of(&participant)->id;
    CHECK(pl_restore_step(&walk, &target, &participant.turn.writer) == PL_STEP_IS_BLOCKED);
    target.origin.cut_version = 2;
    CHECK(pl_restore_step(&walk, &target, &participant.turn.writer) == 0 && pl_walk_is_over(&walk));
}

/* ---- the coordinator's own items ---------------------------------------------------------------------- */

/* Deliver what may leave to the group that it is for. Returns whether the other group got anything. */
static bool route(struct rig *from)
{
    enum { HEAD_BYTES = 3 };
    bool has_left = false;

    rig_pass_ms(from, 0);
    for (struct pl_group_rpc *rpc = pl_rpc_queue_take(&from->rpcs, from->turn.applied_batch), *next;
         rpc != NULL; rpc = next) {
        next = rpc->next;
        has_left = has_left || rpc->group != from->rpcs.group;
        rig_hear_from(rpc->group == 0 ? &coordinator : &participant, from->rpcs.group,
                      pl_bytes(rpc->bytes.data + HEAD_BYTES, rpc->bytes.len - HEAD_BYTES));
        pl_group_rpc_free(rpc);
    }
    return has_left;
}

static void route_all(void)
{
    for (int i = 0; i < 10; i++) {
        route(&coordinator);
        route(&participant);
    }
}

static struct pl_routing_table routing;

static void begin_with_routes(void)
{
    begin();
    atomic_store(&routing.owners[0], 1 << 16);
    atomic_store(&routing.owners[1], 1 << 16 | 1);
    coordinator.rpcs.routing = participant.rpcs.routing = &routing;
}

/* Each is an update of that group's item, or NULL for a check that the item does not exist. */
static void begin_pair(const char *own, const char *other)
{
    pl_operation_init(&transaction, PL_OP_TRANSACT_WRITE);
    transaction.children = pl_arena_alloc(&transaction.arena, 2 * sizeof *transaction.children);
    CHECK(transaction.children != NULL);
    for (; transaction.child_count < 2; transaction.child_count++) {
        struct pl_operation *child = &transaction.children[transaction.child_count];
        const char *update = transaction.child_count == 0 ? own : other;

        pl_operation_init(child, update != NULL ? PL_OP_UPDATE : PL_OP_CONDITION_CHECK);
        rig_ask(child, transaction.child_count == 0 ? THERE : HERE, update);
        if (update == NULL)
            child->asked.condition_text = pl_str("attribute_not_exists(P)");
    }
    CHECK(pl_prepare_transaction(&transaction, coordinator.catalog.tables, RIG_PARTITIONS) == 0);
    CHECK(pl_coordinator_begin(coordinator.coordinator, &coordinator.turn, &transaction) == 0);
}

/* Only the other group's answer is missing afterwards. */
static void lock_pair(const char *own, const char *other)
{
    begin_pair(own, other);
    route(&coordinator);
    route(&coordinator);
}

static bool has_succeeded(void)
{
    return coordinator.replies == 1 && transaction.reply.rc == 0;
}

static bool stops_own_readers(void)
{
    return pl_lock_table_may_block(coordinator.locks, pl_key_hash(transaction.children[0].plan.pk));
}

static void another_group_validates_only_when_the_own_reads_are_applied(void)
{
    begin_with_routes();
    coordinator.is_stalled = true;
    coordinator.batch++;
    lock_pair(NULL, NULL);
    for (int i = 0; i < 3; i++)
        route(&coordinator);
    CHECK(write_item("ADD V 1") == 0);
    coordinator.is_stalled = false;
    for (int i = 0; i < 3; i++) {
        route(&coordinator);
        route(&participant);
    }
    CHECK(coordinator.replies == 1 && transaction.reply.rc == PL_ECANCELLED);
}

static void own_items_are_written_with_the_commit_record_at_its_time(void)
{
    struct pl_history_walk walk;

    begin_with_routes();
    begin_history();
    coordinator.evaluator.sequences = &sequences;
    items_of(&coordinator)->history =
        (struct pl_table_history){ HISTORY_ID, ++items_of(&coordinator)->version };
    pl_history_clock_raise(&participant.evaluator.history, 7000);
    lock_pair("ADD V 1", "ADD V 1");
    CHECK(coordinator.batch == 0 && stops_own_readers() && count(&participant, 1, PL_KIND_LOCK) == 1);
    route_all();
    CHECK(has_succeeded() && coordinator.batch == 1 && count(&coordinator, 0, PL_KIND_COMMIT) == 1);
    walk = (struct pl_history_walk){ coordinator.evaluator.view.snapshot, HISTORY_ID, 0 };
    CHECK(pl_history_first(&walk) == 0 && walk.record.committed.at_ms == 7000 &&
          newest_record().committed.at_ms == 7000);
}

static void all_locks_last_until_a_commit_without_a_record_is_applied(void)
{
    begin_with_routes();
    lock_pair("ADD V 1", NULL);
    coordinator.is_stalled = true;
    rig_pass_ms(&participant, 1100);
    route_all();
    CHECK(count(&coordinator, 0, PL_KIND_ITEM) == 1 && count(&coordinator, 0, PL_KIND_COMMIT) == 0);
    CHECK(stops_own_readers() && count(&participant, 1, PL_KIND_LOCK) == 1);
    coordinator.is_stalled = false;
    route_all();
    CHECK(has_succeeded() && !stops_own_readers() && locks() == 0);
}

static void a_move_or_a_new_catalog_ends_an_attempt_with_own_locks(void)
{
    for (int has_moved = 0; has_moved < 2; has_moved++) {
        begin_with_routes();
        lock_pair("ADD V 1", "ADD V 1");
        if (has_moved)
            pl_participant_drop(coordinator.participant, &coordinator.turn, 0);
        else
            participant.catalog.tables->catalog_version = ++coordinator.catalog.tables->catalog_version;
        route(&participant);
        CHECK(coordinator.batch == 0);
        route_all();
        CHECK(has_succeeded() && has_item() && count(&coordinator, 0, PL_KIND_ITEM) == 1);
    }
}

static void a_reply_waits_for_the_index_entries_of_own_items(void)
{
    begin_with_routes();
    lock_pair(SET_G(HERE), "ADD V 1");
    route(&participant);
    coordinator.catalog.tables->catalog_version++; /* so the other group takes no entries */
    route_all();
    CHECK(has_item() && coordinator.replies == 0);
    participant.catalog.tables->catalog_version++;
    rig_pass_ms(&coordinator, 1000);
    route_all();
    CHECK(has_succeeded() && count(&participant, 1, PL_KIND_GLOBAL_INDEX) == 1);
}

static void a_reader_validates_in_one_other_group_after_it_has_its_own_locks(void)
{
    begin_with_routes();
    begin_pair(NULL, NULL);
    CHECK(!route(&coordinator) &&
          pl_lock_table_holds(coordinator.locks, &transaction.children[0].plan.place));
    route_all();
    CHECK(has_succeeded() && participant.batch == 0);
    CHECK(pl_lock_table_is_empty(coordinator.locks) && pl_lock_table_is_empty(participant.locks));
}

static void a_reader_of_two_other_groups_takes_locks(void)
{
    begin_with_routes();
    coordinator.epochs[0] = 0;
    atomic_store(&routing.owners[0], 1 << 16 | 2);
    begin_pair(NULL, NULL);
    route(&coordinator);
    CHECK(locks() == 1);
}

static void a_validation_with_own_locks_dies_at_an_older_writer(void)
{
    struct pl_operation older;

    begin_with_routes();
    rig_begin(&coordinator, &older, HERE, "ADD V 1");
    route(&coordinator);
    carry(&participant, NULL);
    begin_pair(NULL, NULL);
    route_all();
    CHECK(coordinator.replies == 0 && pl_lock_table_is_empty(coordinator.locks));
    pl_operation_deinit(&older);
}

static void own_locks_end_with_their_term(void)
{
    begin_with_routes();
    lock_pair("ADD V 1", "ADD V 1");
    pl_coordinator_lose_lead(coordinator.coordinator);
    pl_participant_lose_lead(coordinator.participant);
    coordinator.turn.term++;
    CHECK(!stops_own_readers());
    route_all();
    CHECK(transaction.reply.rc == PL_ENOTLEADER && coordinator.batch == 0 && !has_item());
}

static void an_own_read_keeps_a_younger_writer_away(void)
{
    struct pl_operation younger;

    begin_with_routes();
    lock_pair(NULL, "ADD V 1");
    rig_begin(&coordinator, &younger, THERE, "ADD V 1");
    for (int i = 0; i < 4; i++)
        route(&coordinator);
    CHECK(coordinator.replies == 0 && coordinator.batch == 0);
    route_all();
    CHECK(coordinator.replies == 2 && transaction.reply.rc == 0 && younger.reply.rc == 0);
    pl_operation_deinit(&younger);
}

static void an_own_item_whose_condition_fails_is_locked_until_all_reasons_are_known(void)
{
    begin_with_routes();
    CHECK(rig_write(&coordinator, THERE, "ADD V 1") == 0 && write_item("ADD V 1") == 0);
    lock_pair(NULL, NULL);
    CHECK(coordinator.replies == 0 &&
          pl_lock_table_holds(coordinator.locks, &transaction.children[0].plan.place));
    route_all();
    CHECK(transaction.reply.rc == PL_ECANCELLED && pl_lock_table_is_empty(coordinator.locks));
    CHECK(transaction.children[0].reply.rc == PL_ECONDITION &&
          transaction.children[1].reply.rc == PL_ECONDITION);
}

/* ---- a large prepare ---------------------------------------------------------------------------------- */

enum { LARGE_BYTES = 200000, LARGE_MS = 5000 }; /* and the time that it gets for them */

/* `kept` is the PREPARE afterwards. */
static void begin_large(struct pl_operation *op)
{
    static char text[LARGE_BYTES];
    struct pl_buf values = { 0 };

    memset(text, 'x', sizeof text - 1);
    rig_prepare(&coordinator, op, HERE, "SET T = \"x\"");
    pl_buf_append_format(&values, "{\"P\":%d,\"T\":\"%s\"}", HERE, text);
    pl_operation_deinit(op->children);
    pl_operation_init(op->children, PL_OP_PUT);
    op->children->asked.table_name = pl_str("Items");
    CHECK(pl_json_read_item(pl_buf_view(&values), PL_JSON_PLAIN, &op->children->arena, &op->children->bytes,
                            &op->children->asked.item, NULL) == 0);
    pl_buf_deinit(&values);
    CHECK(pl_prepare_transaction(op, coordinator.catalog.tables, RIG_PARTITIONS) == 0);
    op->plan.partition = 0;
    CHECK(pl_coordinator_begin(coordinator.coordinator, &coordinator.turn, op) == 0);
    rig_take(&coordinator, &kept);
    CHECK(kept.len > LARGE_BYTES);
}

/* What the coordinator sends meanwhile queues behind `kept`. */
static void queue_for_ms(int ms)
{
    for (; ms > 0; ms -= 100) {
        rig_pass_ms(&coordinator, 100);
        rig_take(&coordinator, &messages);
        pl_buf_append_bytes(&kept, pl_buf_view(&messages));
    }
}

static void a_large_prepare_crosses_a_slow_link_once_and_commits(void)
{
    begin();
    begin_large(&transaction);
    queue_for_ms(LARGE_MS + 2000);
    CHECK(coordinator.replies == 0 && kept.len < LARGE_BYTES + 2000);
    rig_hear(&participant, pl_buf_view(&kept));
    exchange();
    CHECK(coordinator.replies == 1 && transaction.reply.rc == 0 && has_item() && locks() == 0);
}

static void a_large_prepare_that_was_lost_is_sent_again_soon(void)
{
    begin();
    begin_large(&transaction);
    for (int ms = 0; ms < 1000; ms += 100) {
        rig_pass_ms(&coordinator, 100);
        exchange();
    }
    CHECK(coordinator.replies == 1 && transaction.reply.rc == 0 && has_item() && locks() == 0);
}

static void hear_only_prepares(void)
{
    for (struct pl_fields in = { .rest = pl_buf_view(&kept) }; pl_fields_remain(&in);) {
        uint64_t kind = pl_fields_take(&in, 1, UINT8_MAX);
        struct pl_bytes body = pl_fields_take_sized(&in);

        if (kind == PL_MESSAGE_PREPARE)
            pl_participant_hear(participant.participant, &participant.turn, 0, PL_MESSAGE_PREPARE, body);
    }
}

static void a_large_prepare_keeps_its_place_while_it_waits_for_a_lock(void)
{
    struct pl_operation large;

    begin();
    lock_the_item(SET_G(1));
    carry(&participant, &coordinator);
    carry(&coordinator, NULL); /* the RESOLVE */
    begin_large(&large);
    queue_for_ms(1000);
    hear_only_prepares();
    CHECK(pl_participant_stats(participant.participant).waiters == 1 && !carry(&participant, NULL));
    rig_pass_ms(&coordinator, 100);
    exchange();
    CHECK(coordinator.replies == 2 && large.reply.rc == 0);
    CHECK(pl_coordinator_stats(coordinator.coordinator).retries == 0);
    end();
    pl_operation_deinit(&large);
}

static void a_large_prepare_without_an_answer_still_ends(void)
{
    begin();
    begin_large(&transaction);
    queue_for_ms(LARGE_MS + PL_CROSS_GROUP_WAIT_MS + 200);
    CHECK(coordinator.replies == 1 && transaction.reply.rc == PL_ECLOSED);
}

int main(void)
{
    RUN(a_late_second_prepare_of_a_committed_attempt_is_aborted);
    RUN(nobody_hears_of_a_commit_that_is_still_in_flight);
    RUN(a_prepare_is_answered_when_its_locks_are_committed);
    RUN(a_repeated_prepare_keeps_the_catalog_version_of_its_attempt);
    RUN(a_lock_stays_while_its_attempt_runs);
    RUN(a_lock_stays_until_the_owner_of_its_coordinator_answers);
    RUN(a_prepared_attempt_does_not_commit_during_a_barrier);
    RUN(an_attempt_ends_with_its_term);
    RUN(a_deposed_leader_answers_a_commit_after_its_resolves_or_in_the_end);
    RUN(a_leader_that_stops_does_not_acknowledge_an_unresolved_commit);
    RUN(the_wait_for_resolves_begins_when_the_commit_is_applied);
    RUN(a_transaction_succeeds_although_its_index_entries_are_late);
    RUN(a_trigger_is_not_made_to_repeat_an_unresolved_commit_but_a_replay_is_told);
    RUN(a_repeated_token_succeeds_only_after_the_resolves_and_is_never_refused);
    RUN(an_attempt_ends_with_the_handoff_of_its_partition);
    RUN(a_group_that_has_handed_the_lock_off_does_not_end_the_commit);
    RUN(a_resolve_waits_for_disk_space_with_its_lock);
    RUN(an_abort_needs_no_disk_space);
    RUN(a_call_keeps_its_place_in_a_queue_that_moves);
    RUN(waiters_are_served_in_order_for_5_ms_however_long_their_checks_take);
    RUN(a_full_queue_throttles_neither_deletes_nor_resolves);
    RUN(a_direct_write_does_not_overtake_a_queued_one);
    RUN(a_delivery_that_comes_again_changes_nothing);
    RUN(a_delivery_is_acknowledged_when_it_is_committed);
    RUN(a_target_with_an_older_catalog_takes_nothing);
    RUN(a_target_that_is_always_one_catalog_behind_takes_the_older_records);
    RUN(an_entry_of_a_dropped_index_only_moves_the_number);
    RUN(nobody_waits_for_a_queue_that_lags);
    RUN(the_age_is_that_of_the_oldest_entry_that_has_not_arrived);
    RUN(a_wait_with_a_limit_ends_alone_and_makes_no_queue_lag);
    RUN(a_silent_group_is_awaited_only_once);
    RUN(a_write_gets_its_version_when_it_is_resolved_even_if_it_changes_nothing);
    RUN(a_page_waits_for_the_locks_on_its_items);
    RUN(a_resolve_has_the_time_of_its_commit_and_the_version_of_its_prepare);
    RUN(a_commit_is_not_older_than_the_writes_that_it_has_seen);
    RUN(a_transaction_from_before_the_history_has_no_record);
    RUN(a_restore_waits_only_for_the_locks_from_before_its_cut);
    RUN(another_group_validates_only_when_the_own_reads_are_applied);
    RUN(own_items_are_written_with_the_commit_record_at_its_time);
    RUN(all_locks_last_until_a_commit_without_a_record_is_applied);
    RUN(a_move_or_a_new_catalog_ends_an_attempt_with_own_locks);
    RUN(a_reply_waits_for_the_index_entries_of_own_items);
    RUN(a_reader_validates_in_one_other_group_after_it_has_its_own_locks);
    RUN(a_reader_of_two_other_groups_takes_locks);
    RUN(a_validation_with_own_locks_dies_at_an_older_writer);
    RUN(own_locks_end_with_their_term);
    RUN(an_own_read_keeps_a_younger_writer_away);
    RUN(an_own_item_whose_condition_fails_is_locked_until_all_reasons_are_known);
    RUN(a_large_prepare_crosses_a_slow_link_once_and_commits);
    RUN(a_large_prepare_that_was_lost_is_sent_again_soon);
    RUN(a_large_prepare_keeps_its_place_while_it_waits_for_a_lock);
    RUN(a_large_prepare_without_an_answer_still_ends);
    end();
    pl_sequences_deinit(&sequences);
    pl_buf_deinit(&messages);
    pl_buf_deinit(&kept);
    return test_summary();
}
