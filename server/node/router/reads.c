/* SPDX-License-Identifier: MIT */
/*
 * Reads from the replica on this node, on the router's own snapshot. A consistent read checks the leader's term, and a
 * read in a ring checks that the group owns its partitions. Both checks come before and after the read, because the
 * shard's thread goes on meanwhile:
 *
 *     (router.c: confirmation) ┄▸ term ─▸ owner ─▸ locks ─▸ read ─▸ same owner ─▸ same term
 */
#include "engine/execute/dead_letter.h"
#include "engine/execute/lookup.h"
#include "engine/execute/prepare.h"
#include "engine/execute/ranked_index.h"
#include "engine/execute/region_read.h"
#include "engine/execute/search_partitions.h"
#include "model/json/simple_key.h"
#include "node/router/gather.h"
#include "node/router/internal.h"
#include "node/router/read_locks.h"
#include "node/router/records.h"
#include "storage/store/space_version.h"

int pl_router_refresh_snapshot(struct pl_router *router)
{
    if (pl_snapshot_is_current(router->read_context.snapshot) || router->keeps_snapshot)
        return 0;
    router->has_ownership = false;
    return pl_snapshot_renew(router->read_context.snapshot);
}

int pl_router_take_snapshot(struct pl_router *router)
{
    pl_snapshot_release_values(router->read_context.snapshot);
    return pl_router_refresh_snapshot(router);
}

/* ---- ownership ---------------------------------------------------------------------------------------- */

static bool may_lack_partitions(const struct pl_router *router)
{
    return router->replica.dir != NULL && atomic_load(router->replica.may_lack_partitions);
}

bool pl_router_is_in_ring(const struct pl_router *router)
{
    return may_lack_partitions(router) ||
           (router->replica.dir != NULL && (pl_datadir_features(router->replica.dir) & PL_FEATURE_RING) != 0);
}

static uint32_t asked_epoch(const struct pl_asked_run *run, uint32_t partition)
{
    size_t at = (size_t)(partition - run->first) * PL_RUN_EPOCH_BYTES;

    return partition >= run->first && at < run->epochs.len ? pl_get_le32(run->epochs.data + at) : 0;
}

static int read_ownership(struct pl_router *router)
{
    int rc;

    router->ownership_change_count = pl_snapshot_change_count(router->read_context.snapshot);
    rc = pl_ownership_read(router->read_context.snapshot, router->replica.group, &router->ownership);
    router->has_ownership = rc == 0;
    return rc;
}

/* `*epochs` gets their sum. A group never owns a partition in an older epoch again, so any move changes that. */
static int look_up_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                         uint64_t *epochs)
{
    int rc = router->has_ownership ? 0 : read_ownership(router);

    if (rc != 0)
        return rc;
    if (op->asked.run.epochs.len > 0 && span.first != op->asked.run.first)
        return PL_EMOVED;
    *epochs = 0;
    for (uint32_t p = span.first; p <= span.last; p++) {
        uint32_t epoch = pl_ownership_epoch(&router->ownership, p);

        if (op->asked.text != NULL && !pl_search_covers(op, p))
            continue;
        if (epoch == 0 || epoch < asked_epoch(&op->asked.run, p))
            return PL_EMOVED;
        *epochs += epoch;
    }
    op->reply.epoch = pl_ownership_epoch(&router->ownership, span.first);
    return 0;
}

/* It is cheap to repeat a GET, so for that the look after the last read will do. */
int pl_router_check_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                          uint64_t *epochs)
{
    if (op->name == PL_OP_GET && router->has_ownership && look_up_owner(router, op, span, epochs) == 0)
        return 0;
    router->has_ownership = false;
    return look_up_owner(router, op, span, epochs);
}

int pl_router_check_same_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                               uint64_t before)
{
    uint64_t after;
    int rc;

    /* The look would cost as much as the GET itself. */
    if (op->name == PL_OP_GET && router->has_ownership &&
        router->ownership_change_count == pl_snapshot_change_count(router->read_context.snapshot))
        return 0;
    router->has_ownership = false;
    rc = look_up_owner(router, op, span, &after);
    return rc == 0 && after != before ? PL_EMOVED : rc;
}

int pl_router_ownership(struct pl_router *router, struct pl_ownership *out)
{
    int rc;

    *out = (struct pl_ownership){ .default_epoch = router->replica.group == 0 };
    if (router->replica.state == NULL)
        return PL_ENOTLEADER;
    if (!pl_router_is_in_ring(router))
        return 0;
    rc = pl_router_refresh_snapshot(router);
    router->has_ownership = false;
    return rc != 0 ? rc : pl_ownership_read(router->read_context.snapshot, router->replica.group, out);
}

/* ---- one read ------------------------------------------------------------------------------------------ */

bool pl_router_still_leads(const struct pl_router *router, uint64_t term)
{
    return router->replica.lead == NULL || pl_lead_lasts(router->replica.lead, term);
}

int pl_router_refuse_without_lead(struct pl_router *router, struct pl_operation *op)
{
    op->reply.why = NULL;
    router->options.callbacks.tell_leader(router->options.callbacks.state, pl_operation_why(op));
    return pl_operation_fail(op, PL_ENOTLEADER, NULL);
}

/* If the table has left its regions meanwhile, the read may have missed records that were cleaned up. */
static int read_for_region(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_region_source source = { router->read_context.snapshot, pl_router_tables(router),
                                       router->replica.sequences, router->replica.counters,
                                       pl_clock_wall_ms(&router->options.clock) };
    int rc = pl_region_read(&source, op), table_rc;
    struct pl_tables *newest = callbacks->tables(callbacks->state);
    const struct pl_table *table;

    table_rc = pl_region_find_table(op, newest, &table);
    pl_tables_unref(newest);
    return table_rc != 0 ? table_rc : rc;
}

static int pin_snapshot(struct pl_router *router)
{
    struct pl_snapshot *snapshot = router->read_context.snapshot;
    int rc = 0;

    pl_snapshot_pin(snapshot);
    while (rc == 0 && !pl_snapshot_is_current(snapshot)) {
        rc = pl_router_refresh_snapshot(router);
        pl_snapshot_pin(snapshot);
    }
    return rc;
}

/*
 * A consistent query shows the moment at which its snapshot is pinned. So writers need to wait only until then, however long the
 * query is, and however cold its pages are. `locks` is NULL if it need not heed any. PL_ELOCKED: it has read nothing.
 */
static int read_pinned(struct pl_router *router, struct pl_operation *op, const struct pl_lock_table *locks)
{
    int rc = router->keeps_snapshot ? 0 : pin_snapshot(router);

    if (rc == 0 && locks != NULL && pl_read_must_repeat(locks, op))
        rc = PL_ELOCKED;
    if (locks != NULL && op->plan.has_waited)
        pl_lock_table_end_read(locks, op->plan.shared_grants);
    if (rc == 0)
        rc = pl_read(&router->read_context, op);
    if (!router->keeps_snapshot)
        pl_snapshot_unpin(router->read_context.snapshot);
    return rc;
}

static int read_span(struct pl_router *router, struct pl_operation *op, const struct pl_lock_table *locks)
{
    if (op->name == PL_OP_QUERY && (op->asked.consistent || locks != NULL || pl_ranked_answers(op)))
        return read_pinned(router, op, locks);
    if (op->asked.walk.claims == PL_CLAIMS_READ_OWNER)
        return read_pinned(router, op, NULL); /* the item and its remembered entries are of one moment */
    if (op->name == PL_OP_SEARCH)
        return op->reply.rc; /* see search() in router.c */
    if (op->name == PL_OP_REGION_READ)
        return read_for_region(router, op);
    if (op->name == PL_OP_RECORDS)
        return pl_records_read(router->read_context.snapshot, router->replica.sequences, op);
    if (op->name == PL_OP_DEAD_LETTERS)
        return pl_dead_letters_list(&router->read_context, op, pl_router_tables(router));
    return pl_read(&router->read_context, op);
}

static bool needs_leader(const struct pl_operation *op)
{
    return op->asked.consistent || op->asked.needs_leader || op->asked.waits_for_locks;
}

/* The function's commit validates the read in this group, and is confirmed then. No commit validates a global index. */
static bool is_validated_later(const struct pl_operation *op)
{
    return op->asked.read_seed != 0 &&
           (op->name == PL_OP_GET ||
            (op->name == PL_OP_QUERY && (op->plan.index == NULL || !op->plan.index->global)));
}

/* The shard confirms what it evaluates, and a region's read is confirmed afterwards. */
bool pl_router_must_confirm(const struct pl_router *router, const struct pl_operation *op)
{
    bool needs = needs_leader(op);

    if (!pl_router_confirms(router) || pl_operation_kind(op->name) != PL_OPERATION_READ ||
        op->name == PL_OP_TRANSACT_GET || op->name == PL_OP_DRY_RUN || op->name == PL_OP_REGION_READ)
        return false;
    for (uint32_t i = 0; i < op->child_count && !needs; i++)
        needs = needs_leader(&op->children[i]);
    return needs && !is_validated_later(op);
}

/* A lock that is gone by now was resolved, so a snapshot from now on has its writes. */
static int check_locks(struct pl_router *router, struct pl_operation *op)
{
    if (pl_read_must_wait(router->replica.locks, op))
        return PL_ELOCKED;
    return pl_router_refresh_snapshot(router);
}

/* Only PL_ENOTLEADER takes back the rows that were given. */
static int read_owned(struct pl_router *router, struct pl_operation *op, struct pl_span span)
{
    const struct pl_lock_table *locks =
        pl_read_heeds_locks(router->replica.locks, op) ? router->replica.locks : NULL;
    uint64_t epochs;
    int rc = pl_router_check_owner(router, op, span, &epochs), owner_rc;

    if (rc == 0 && locks != NULL)
        rc = check_locks(router, op);
    if (rc != 0 && rc != PL_ELOCKED)
        return rc;
    if (rc == 0)
        rc = read_span(router, op, locks);
    if (rc == PL_ELOCKED && (op->asked.run.epochs.len == 0 || op->plan.has_waited))
        return pl_router_refuse_without_lead(router, op); /* it is sent again */
    if (rc == PL_ELOCKED)
        return rc;
    owner_rc = pl_router_check_same_owner(router, op, span, epochs);
    if (owner_rc == 0 && !(locks != NULL && op->name == PL_OP_GET && pl_read_must_repeat(locks, op)))
        return rc;
    op->reply.has_item = false;
    if (owner_rc == 0)
        return pl_router_refuse_without_lead(router, op);
    if (owner_rc != PL_EMOVED || (op->name == PL_OP_GET && op->parent == NULL))
        return owner_rc;
    return pl_router_refuse_without_lead(router, op);
}

/* Outside a ring. But a follower that catches up may apply the ring's first move during the read. */
static int read_alone(struct pl_router *router, struct pl_operation *op)
{
    int rc = read_span(router, op, NULL);

    if (!may_lack_partitions(router))
        return rc;
    op->reply.has_item = false;
    return pl_router_refuse_without_lead(router, op);
}

/* Look at the term before, so that no rows are shown in vain, and afterwards, because only that proves anything. */
static int read_in_term(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    int rc;

    if (needs_leader(op) && !pl_router_still_leads(router, term))
        return pl_router_refuse_without_lead(router, op);
    rc = pl_router_is_in_ring(router)
             ? read_owned(router, op, pl_read_span(op, router->options.partition_count))
             : read_alone(router, op);
    if ((rc == PL_ECORRUPT || pl_router_is_unrouted(op, rc)) && !pl_router_still_leads(router, term))
        return pl_router_refuse_without_lead(router, op); /* the leader has another copy */
    if (rc != 0 || !needs_leader(op) || pl_router_still_leads(router, term))
        return rc;
    op->reply.has_item = false;
    return pl_router_refuse_without_lead(router, op);
}

static int read_step(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    int rc = pl_prepare_keys(op, router->options.partition_count);

    if (rc == 0)
        rc = pl_router_refresh_snapshot(router);
    return rc != 0 ? rc : read_in_term(router, op, term);
}

/* Both steps of a lookup. A further try is needed only if a write was applied between them. */
static int look_up_value(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    enum { TRIES_MAX = 100 };
    int rc = PL_ECONFLICT;

    for (int i = 0; i < TRIES_MAX && rc == PL_ECONFLICT; i++) {
        op->asked.walk.claims = PL_CLAIMS_FIND_OWNER;
        rc = read_step(router, op, term);
        if (rc == 0 && op->reply.has_item && (rc = pl_lookup_follow(op)) == 0)
            rc = read_step(router, op, term);
    }
    op->asked.walk.claims = PL_CLAIMS_LOOKUP;
    return rc == PL_ECONFLICT ? pl_lookup_give_up(op) : rc;
}

static int read_since(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    return op->asked.walk.claims == PL_CLAIMS_LOOKUP ? look_up_value(router, op, term)
                                                     : read_in_term(router, op, term);
}

int pl_router_read(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = pl_router_lead_term(router);
    int rc = pl_router_take_snapshot(router);

    if (rc == 0)
        rc = read_since(router, op, term);
    op->reply.rc = rc;
    if (rc != PL_ELOCKED)
        pl_hot_keys_note(router->hot_keys, op);
    return rc;
}

/* ---- gets ---------------------------------------------------------------------------------------------- */

/* Take the next group to be looked up together off the list before any of them is done: `done` may defer new ones. */
static size_t take_deferred(struct pl_router *router, struct pl_operation *gets[PL_STORE_PREFETCH_MAX])
{
    size_t count = 0;

    while (router->deferred.first != NULL && count < PL_STORE_PREFETCH_MAX)
        gets[count++] = pl_operation_queue_pop(&router->deferred);
    return count;
}

static void look_ahead(struct pl_router *router, struct pl_operation *const *gets, size_t count)
{
    struct pl_bytes keys[PL_STORE_PREFETCH_MAX];

    for (size_t i = 0; i < count; i++)
        keys[i] = gets[i]->plan.place.key;
    pl_snapshot_prefetch(router->read_context.snapshot, keys, count);
}

void pl_router_flush(struct pl_router *router)
{
    struct pl_operation *gets[PL_STORE_PREFETCH_MAX];
    size_t count;

    if (router->options.callbacks.load != NULL)
        pl_cold_alert_poll();
    while ((count = take_deferred(router, gets)) > 0) {
        uint64_t term = pl_router_lead_term(router);
        int rc = pl_router_take_snapshot(router);

        if (rc == 0 && count > 1)
            look_ahead(router, gets, count);
        for (size_t i = 0; i < count; i++) {
            gets[i]->reply.rc = rc != 0 ? rc : read_since(router, gets[i], term);
            pl_hot_keys_note(router->hot_keys, gets[i]);
            gets[i]->done(gets[i]);
        }
    }
}

static bool is_cold(struct pl_router *router, struct pl_operation *op)
{
    return router->options.callbacks.load != NULL && router->disk_wait.note == NULL &&
           pl_cold_queue_is_cold(&router->cold_queue, router->read_context.snapshot,
                                 router->options.partition_count, op);
}

static int get_at_once(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = pl_router_lead_term(router);
    int rc = router->replica.state == NULL || pl_router_must_confirm(router, op)
                 ? PL_ENOTLEADER
                 : pl_prepare(op, pl_router_tables(router), router->options.partition_count);

    if (rc == 0)
        rc = pl_router_load_children(router, op);
    if (rc == 0)
        rc = pl_router_take_snapshot(router);
    if (rc != 0)
        return rc;
    return is_cold(router, op) ? PL_EOVERLOAD : read_since(router, op, term);
}

bool pl_router_try_get(struct pl_router *router, struct pl_operation *op)
{
    struct pl_plan plan = op->plan;
    int rc;

    PL_ASSERT(op->name == PL_OP_GET && plan.table == NULL);
    rc = get_at_once(router, op);
    if (rc == 0 && op->reply.has_item && op->plan.projection == NULL) {
        op->reply.item.bytes = pl_arena_copy(&op->arena, op->reply.item.bytes);
        rc = op->reply.item.bytes.data == NULL ? PL_ENOMEM : 0;
    }
    if (rc == 0 || rc == PL_ETHROUGHPUT) {
        op->reply.rc = rc;
        pl_hot_keys_note(router->hot_keys, op);
        return true;
    }
    pl_table_unref(op->plan.table);
    op->plan = plan;
    op->reply = (struct pl_reply){ 0 };
    return false;
}

static int read_child(struct pl_router *router, struct pl_operation *batch, struct pl_operation *child,
                      uint64_t term, uint64_t *size_bytes)
{
    if (*size_bytes <= PL_BATCH_GET_BYTES_MAX && !pl_router_is_skipped(child)) {
        child->reply.rc = read_since(router, child, term);
        pl_hot_keys_note(router->hot_keys, child);
    }
    return pl_gather_read(batch, child, size_bytes);
}

int pl_router_read_batch(struct pl_router *router, struct pl_operation *batch)
{
    uint64_t term = pl_router_lead_term(router), size_bytes = 0;
    int rc = pl_router_take_snapshot(router);

    for (uint32_t i = 0; i < batch->child_count && rc == 0; i++)
        rc = read_child(router, batch, &batch->children[i], term, &size_bytes);
    batch->reply.rc = rc;
    pl_gather_end(batch);
    return batch->reply.rc;
}

/* ---- simple gets --------------------------------------------------------------------------------------- */

/* Only the general path can set a read aside. While many are cold, it is cheaper to begin there. */
bool pl_router_begin_simple_gets(struct pl_router *router, struct pl_operation *op)
{
    return router->replica.state != NULL && router->cold_queue.alert.dense_left == 0 &&
           pl_prepare_table(op, pl_router_tables(router)) == 0 && pl_router_take_snapshot(router) == 0;
}

static struct pl_bytes store_key_of(const struct pl_encoded_key *key)
{
    return pl_bytes(key->bytes, (size_t)PL_KEY_HEAD_BYTES + key->pk_len + key->tail_len);
}

/*
 * The prefetch reads pages, so it must not come before the check: it would wait for the disk, and hide that they were
 * cold.
 */
size_t pl_router_prepare_simple_gets(struct pl_router *router, struct pl_operation *op,
                                     struct pl_encoded_key *keys, size_t count)
{
    struct pl_keyspace space = { PL_KIND_ITEM, op->plan.table->id, router->options.partition_count };
    struct pl_bytes store_keys[PL_STORE_PREFETCH_MAX];
    size_t warm = 0;

    for (; warm < count; warm++) {
        PL_ASSERT(pl_key_complete(keys[warm].bytes, &space, keys[warm].pk_len, keys[warm].tail_len));
        op->plan.place.key = store_keys[warm] = store_key_of(&keys[warm]);
        if (is_cold(router, op))
            break;
    }
    if (warm > 1)
        pl_snapshot_prefetch(router->read_context.snapshot, store_keys, warm);
    return warm;
}

bool pl_router_simple_get(struct pl_router *router, struct pl_operation *op, const struct pl_encoded_key *key)
{
    op->plan.place.key = store_key_of(key);
    op->plan.pk = pl_bytes(key->bytes + PL_KEY_HEAD_BYTES, key->pk_len);
    op->plan.tail = pl_bytes(op->plan.pk.data + key->pk_len, key->tail_len);
    op->plan.partition = pl_get_be16(key->bytes);
    op->reply.has_item = false;
    op->reply.capacity.table_halves = 0;
    op->reply.rc = read_since(router, op, 0); /* it is eventual, and so needs no term */
    if (op->reply.rc != 0 && op->reply.rc != PL_ETHROUGHPUT)
        return false;
    pl_hot_keys_note(router->hot_keys, op);
    return true;
}

/* ---- streams, regions and dead letters ----------------------------------------------------------------- */

int pl_router_read_records(struct pl_router *router, struct pl_operation *op)
{
    struct pl_table *table = pl_records_table(pl_router_tables(router), op);
    uint16_t partition = op->asked.records.partition;
    int rc;

    if (table == NULL)
        return PL_ENOTABLE;
    op->plan.table = pl_table_ref(table);
    rc = pl_router_take_snapshot(router);
    if (rc == 0 && pl_router_is_in_ring(router) && partition < router->options.partition_count)
        return read_owned(router, op, (struct pl_span){ partition, partition });
    return rc != 0 ? rc : read_alone(router, op);
}

static bool load_cold_pull(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_store_range ranges[PL_STORE_LOAD_MAX];
    uint32_t count = op->resume == NULL || callbacks->load == NULL
                         ? 0
                         : pl_region_find_cold(router->read_context.snapshot, pl_router_tables(router),
                                               router->options.partition_count, op, ranges);

    if (count == 0 || !pl_cold_queue_add_ranges(&router->cold_queue, op, ranges, count))
        return false;
    op->cold->generation = router->generation;
    callbacks->load(callbacks->state, op);
    return true;
}

/* The tables of this turn may be from before the lead began. */
int pl_router_read_region(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = pl_router_lead_term(router);
    struct pl_span span = { op->asked.region.partition, op->asked.region.partition };
    int rc;

    if (!pl_router_still_leads(router, term))
        return pl_router_refuse_without_lead(router, op);
    pl_router_renew_tables(router);
    rc = pl_region_prepare(op, pl_router_tables(router), router->options.partition_count);
    if (rc == 0)
        rc = pl_router_take_snapshot(router);
    if (rc == 0 && load_cold_pull(router, op))
        return 0;
    if (rc == 0)
        rc = pl_router_is_in_ring(router) ? read_owned(router, op, span) : read_alone(router, op);
    return pl_router_still_leads(router, term) ? rc : pl_router_refuse_without_lead(router, op);
}

int pl_router_list_dead_letters(struct pl_router *router, struct pl_operation *op)
{
    int rc = pl_router_take_snapshot(router);

    if (rc == 0 && pl_router_is_in_ring(router))
        return read_owned(router, op, pl_run_span(&op->asked.run, router->options.partition_count));
    return rc != 0 ? rc : read_alone(router, op);
}
