/* SPDX-License-Identifier: MIT */
#include "node/router/router.h"

#include "engine/execute/dead_letter.h"
#include "engine/execute/migration_record.h"
#include "engine/execute/prepare.h"
#include "engine/execute/prepare_transaction.h"
#include "engine/execute/read.h"
#include "engine/execute/region_read.h"
#include "engine/execute/remote_reads.h"
#include "engine/records/ownership.h"
#include "model/token_home.h"
#include "node/router/describe.h"
#include "node/router/gather.h"
#include "node/router/parking.h"
#include "node/router/read_locks.h"
#include "node/router/records.h"
#include "node/router/still_there.h"

#include <stdlib.h>

struct pl_router {
    struct pl_router_options options;
    struct pl_router_replica replica; /* zeroes: none */
    struct pl_tables *tables;         /* NULL: at rest */
    struct pl_read_context read_context;
    struct pl_ownership ownership; /* as the snapshot had it at the last look, if `has_ownership` */
    bool has_ownership;
    bool keeps_snapshot;
    struct pl_hot_keys *hot_keys;
    struct pl_operation_queue deferred; /* GETs, prepared */
    struct pl_parking parking;
    struct pl_buf projected; /* scratch of pl_router_try_get() */
    uint32_t generation;     /* counts the changes of `replica` */
};

int pl_router_new(const struct pl_router_options *options, struct pl_router **out)
{
    struct pl_router *router = calloc(1, sizeof *router);

    if (router == NULL)
        return PL_ENOMEM;
    router->options = *options;
    router->read_context.partition_count = options->partition_count;
    router->read_context.clock = options->clock;
    router->read_context.logger = options->logger;
    router->hot_keys = pl_hot_keys_new(options->hot_keys, &options->clock);
    if (router->hot_keys == NULL) {
        free(router);
        return PL_ENOMEM;
    }
    *out = router;
    return 0;
}

int pl_router_set_replica(struct pl_router *router, const struct pl_router_replica *replica)
{
    int rc;

    PL_ASSERT(router->deferred.first == NULL);
    pl_router_release_snapshot(router);
    pl_snapshot_close(router->read_context.snapshot);
    router->read_context.snapshot = NULL;
    router->replica = (struct pl_router_replica){ 0 };
    router->generation++;
    if (replica == NULL)
        return 0;
    rc = pl_snapshot_open(replica->state, &router->read_context.snapshot);
    if (rc == 0)
        router->replica = *replica;
    return rc;
}

void pl_router_free(struct pl_router *router)
{
    if (router == NULL)
        return;
    pl_router_release_snapshot(router);
    pl_snapshot_close(router->read_context.snapshot);
    pl_read_context_deinit(&router->read_context);
    pl_hot_keys_free(router->hot_keys);
    pl_buf_deinit(&router->projected);
    free(router);
}

void pl_router_release_snapshot(struct pl_router *router)
{
    if (router->replica.state != NULL && !router->keeps_snapshot)
        pl_snapshot_reset(router->read_context.snapshot);
    router->has_ownership = false;
    pl_router_renew_tables(router);
}

struct pl_snapshot *pl_router_keep_snapshot(struct pl_router *router, bool keeps)
{
    router->keeps_snapshot = false;
    pl_router_release_snapshot(router);
    router->keeps_snapshot = keeps;
    return router->read_context.snapshot;
}

void pl_router_renew_tables(struct pl_router *router)
{
    pl_tables_unref(router->tables);
    router->tables = NULL;
}

const struct pl_tables *pl_router_tables(struct pl_router *router)
{
    if (router->tables == NULL)
        router->tables = router->options.callbacks.tables(router->options.callbacks.state);
    return router->tables;
}

static int refresh_snapshot(struct pl_router *router)
{
    if (pl_snapshot_is_current(router->read_context.snapshot) || router->keeps_snapshot)
        return 0;
    router->has_ownership = false;
    return pl_snapshot_renew(router->read_context.snapshot);
}

/*
 * Renew the snapshot before an operation. It must see all that was acknowledged on other threads since this
 * turn began. No operation keeps views from before, because its reply is written before the next one begins.
 */
static int take_snapshot(struct pl_router *router)
{
    pl_snapshot_release_values(router->read_context.snapshot);
    return refresh_snapshot(router);
}

/* ---- ownership ---------------------------------------------------------------------------------------- */

static bool may_lack_partitions(const struct pl_router *router)
{
    return router->replica.dir != NULL && atomic_load(router->replica.may_lack_partitions);
}

static bool is_in_ring(const struct pl_router *router)
{
    return may_lack_partitions(router) ||
           (router->replica.dir != NULL && (pl_datadir_features(router->replica.dir) & PL_FEATURE_RING) != 0);
}

static uint32_t asked_epoch(const struct pl_asked_run *run, uint32_t partition)
{
    size_t at = (size_t)(partition - run->first) * PL_RUN_EPOCH_BYTES;

    return partition >= run->first && at < run->epochs.len ? pl_get_le32(run->epochs.data + at) : 0;
}

/* `*epochs` gets their sum. A group never owns a partition in an older epoch again, so any move changes that. */
static int look_up_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                         uint64_t *epochs)
{
    int rc = router->has_ownership ? 0
                                   : pl_ownership_read(router->read_context.snapshot, router->replica.group,
                                                       &router->ownership);

    if (rc != 0)
        return rc;
    router->has_ownership = true;
    if (op->asked.run.epochs.len > 0 && span.first != op->asked.run.first)
        return PL_EMOVED;
    *epochs = 0;
    for (uint32_t p = span.first; p <= span.last; p++) {
        uint32_t epoch = pl_ownership_epoch(&router->ownership, p);

        if (epoch == 0 || epoch < asked_epoch(&op->asked.run, p))
            return PL_EMOVED;
        *epochs += epoch;
    }
    op->reply.epoch = pl_ownership_epoch(&router->ownership, span.first);
    return 0;
}

/* It is cheap to repeat a GET, so for that the look after the last read will do. */
static int check_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                       uint64_t *epochs)
{
    if (op->name == PL_OP_GET && router->has_ownership && look_up_owner(router, op, span, epochs) == 0)
        return 0;
    router->has_ownership = false;
    return look_up_owner(router, op, span, epochs);
}

/* A snapshot also sees what is applied later, so a partition may have been handed off and cleaned up during a read. */
static int check_same_owner(struct pl_router *router, struct pl_operation *op, struct pl_span span,
                            uint64_t before)
{
    uint64_t after;
    int rc;

    router->has_ownership = false;
    rc = look_up_owner(router, op, span, &after);
    return rc == 0 && after != before ? PL_EMOVED : rc;
}

/* ---- reads ------------------------------------------------------------------------------------------ */

/* Ask before the snapshot is taken: that may be from before this node led. */
static uint64_t begin_to_read(const struct pl_router *router)
{
    return router->replica.lease == NULL ? 0 : pl_lease_term(router->replica.lease);
}

static bool is_newest(const struct pl_router *router, uint64_t term)
{
    return router->replica.lease == NULL ||
           pl_lease_holds(router->replica.lease, term, &router->options.clock);
}

static int refuse_without_lead(struct pl_router *router, struct pl_operation *op)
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

static int read_span(struct pl_router *router, struct pl_operation *op)
{
    if (op->name == PL_OP_SEARCH)
        return op->reply.rc; /* see search() */
    if (op->name == PL_OP_REGION_READ)
        return read_for_region(router, op);
    if (op->name == PL_OP_RECORDS)
        return pl_records_read(router->read_context.snapshot, router->replica.sequences, op);
    if (op->name == PL_OP_DEAD_LETTERS)
        return pl_dead_letters_list(&router->read_context, op, pl_router_tables(router));
    return pl_read(&router->read_context, op);
}

static bool needs_lease(const struct pl_operation *op)
{
    return op->asked.consistent || op->asked.needs_lease || op->asked.waits_for_locks;
}

/* A lock that is gone by now was resolved, so a snapshot from now on has its writes. */
static int check_locks(struct pl_router *router, struct pl_operation *op)
{
    if (!pl_read_heeds_locks(router->replica.locks, op))
        return 0;
    if (pl_read_must_wait(router->replica.locks, op))
        return PL_ELOCKED;
    return refresh_snapshot(router);
}

/* Only PL_ENOTLEADER takes back the rows that were given. */
static int read_owned(struct pl_router *router, struct pl_operation *op, struct pl_span span)
{
    const struct pl_lock_table *locks = router->replica.locks;
    uint64_t epochs;
    int rc = check_owner(router, op, span, &epochs), owner_rc;

    if (rc == 0)
        rc = check_locks(router, op);
    if (rc == PL_ELOCKED && op->asked.run.epochs.len == 0)
        return refuse_without_lead(router, op); /* it is sent again */
    if (rc != 0)
        return rc;
    rc = read_span(router, op);
    owner_rc = check_same_owner(router, op, span, epochs);
    if (owner_rc == 0 && !(pl_read_heeds_locks(locks, op) && pl_read_must_repeat(locks, op)))
        return rc;
    op->reply.has_item = false;
    if (owner_rc == 0)
        return refuse_without_lead(router, op);
    if (owner_rc != PL_EMOVED || (op->name == PL_OP_GET && op->parent == NULL))
        return owner_rc;
    return refuse_without_lead(router, op);
}

/* Outside a ring. But a follower that catches up may apply the ring's first move during the read. */
static int read_alone(struct pl_router *router, struct pl_operation *op)
{
    int rc = read_span(router, op);

    if (!may_lack_partitions(router))
        return rc;
    op->reply.has_item = false;
    return refuse_without_lead(router, op);
}

/* Its node knows of one group only. When the data has just gathered there, a follower may not own all of it yet. */
static bool is_unrouted(const struct pl_operation *op, int rc)
{
    return rc == PL_EMOVED && op->asked.run.epochs.len == 0;
}

/* Look at the lease before, so that no rows are shown in vain, and afterwards, because only that proves anything. */
static int read_since(struct pl_router *router, struct pl_operation *op, uint64_t term)
{
    int rc;

    if (needs_lease(op) && !is_newest(router, term))
        return refuse_without_lead(router, op);
    rc = is_in_ring(router) ? read_owned(router, op, pl_read_span(op, router->options.partition_count))
                            : read_alone(router, op);
    if ((rc == PL_ECORRUPT || is_unrouted(op, rc)) && !is_newest(router, term))
        return refuse_without_lead(router, op); /* the leader has another copy */
    if (rc != 0 || !needs_lease(op) || is_newest(router, term))
        return rc;
    op->reply.has_item = false;
    return refuse_without_lead(router, op);
}

static int read_here(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = begin_to_read(router);
    int rc = take_snapshot(router);

    if (rc == 0)
        rc = read_since(router, op, term);
    op->reply.rc = rc;
    if (rc != PL_ELOCKED)
        pl_hot_keys_note(router->hot_keys, op);
    return rc;
}

static struct pl_keyspace_size size_of(struct pl_router *router, uint32_t id, struct pl_span span)
{
    struct pl_count count = pl_counters_sum(router->replica.counters, id, span.first, span.last);

    return (struct pl_keyspace_size){ .items = count.items, .size_bytes = count.size_bytes };
}

/* Counters are not part of a snapshot, so the partitions must be owned before and after. */
static int measure(struct pl_router *router, struct pl_operation *op, const struct pl_table *table)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_span span = pl_run_span(&op->asked.run, router->options.partition_count);
    struct pl_keyspace_size *sizes =
        pl_arena_zalloc(&op->arena, pl_describe_count_sizes(table), sizeof *sizes);
    bool has_owner = is_in_ring(router);
    int rc = sizes == NULL ? PL_ENOMEM : has_owner ? refresh_snapshot(router) : 0;
    uint64_t epochs = 0;

    if (rc == 0 && has_owner)
        rc = check_owner(router, op, span, &epochs);
    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i <= table->index_count; i++)
        sizes[i] = size_of(router, i == 0 ? table->id : table->indexes[i - 1].id, span);
    if (pl_table_migration_id(table) != 0)
        sizes[1 + table->index_count] = size_of(router, pl_table_migration_id(table), span);
    op->reply.keyspace_sizes = sizes;
    op->reply.keyspace_count = pl_describe_count_sizes(table);
    if (op->name == PL_OP_DESCRIBE && op->asked.run.epochs.len > 0 && op->asked.wants_metrics)
        rc = callbacks->metrics(callbacks->state, table->name, span, &op->bytes);
    if (rc == 0 && has_owner)
        rc = take_snapshot(router);
    return rc != 0 || !has_owner ? rc : check_same_owner(router, op, span, epochs);
}

static int describe_table(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_table *table = pl_tables_find_described(pl_router_tables(router), op->asked.table_name);
    struct pl_span span = pl_run_span(&op->asked.run, router->options.partition_count);
    struct pl_description description = { .table = table,
                                          .now_ms = pl_clock_wall_ms(&router->options.clock),
                                          .filled = callbacks->filled,
                                          .state = callbacks->state };
    int rc;

    if (table == NULL && pl_bytes_has_prefix(op->asked.table_name, pl_str(PL_BACKUP_PREFIX)))
        return PL_ENOBACKUP;
    if (table == NULL)
        return PL_ENOTABLE;
    pl_table_unref(op->plan.table);
    op->plan.table = pl_table_ref(table);
    rc = measure(router, op, table);
    description.sizes = op->reply.keyspace_sizes;
    if (pl_table_migration_id(table) != 0 && refresh_snapshot(router) == 0)
        description.migration_error = pl_migration_find_error(
            router->read_context.snapshot, pl_table_migration_id(table), span.first, span.last);
    description.lacks_space = table->origin.fill_id != 0 && !pl_state_has_spare_room(router->replica.state);
    if (rc == 0 && op->asked.run.epochs.len > 0 && !op->asked.wants_metrics) {
        pl_buf_append_bytes(&op->bytes, description.migration_error); /* for the node that adds up the runs */
        return pl_buf_status(&op->bytes);
    }
    if (rc != 0 || op->asked.run.epochs.len > 0 || op->asked.walk.select == PL_SELECT_COUNT)
        return rc; /* only the sizes are wanted */
    return pl_describe_table(&description, &op->bytes);
}

static int describe(struct pl_router *router, struct pl_operation *op)
{
    int rc;

    pl_buf_clear(&op->bytes);
    if (op->name == PL_OP_TABLES)
        rc = pl_describe_tables(pl_router_tables(router), &op->bytes);
    else if (op->name == PL_OP_BACKUPS)
        rc = pl_describe_backups(pl_router_tables(router), op->asked.table_name, &op->bytes);
    else
        rc = describe_table(router, op);
    if (rc == PL_ENOTABLE)
        return pl_operation_refuse(op, rc, "Requested resource not found: Table: %.*s not found",
                                   (int)op->asked.table_name.len, op->asked.table_name.data);
    op->reply.text = pl_buf_view(&op->bytes);
    return rc;
}

static bool put_off(struct pl_router *router, struct pl_operation *op)
{
    pl_operation_queue_push(&router->deferred, op);
    return false;
}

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

    while ((count = take_deferred(router, gets)) > 0) {
        uint64_t term = begin_to_read(router);
        int rc = take_snapshot(router);

        if (rc == 0 && count > 1)
            look_ahead(router, gets, count);
        for (size_t i = 0; i < count; i++) {
            gets[i]->reply.rc = rc != 0 ? rc : read_since(router, gets[i], term);
            pl_hot_keys_note(router->hot_keys, gets[i]);
            gets[i]->done(gets[i]);
        }
    }
}

static int read_records(struct pl_router *router, struct pl_operation *op)
{
    struct pl_table *table = pl_records_table(pl_router_tables(router), op);
    uint16_t partition = op->asked.records.partition;
    int rc;

    if (table == NULL)
        return PL_ENOTABLE;
    op->plan.table = pl_table_ref(table);
    rc = take_snapshot(router);
    if (rc == 0 && is_in_ring(router) && partition < router->options.partition_count)
        return read_owned(router, op, (struct pl_span){ partition, partition });
    return rc != 0 ? rc : read_alone(router, op);
}

static bool park_cold_pull(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_store_range ranges[PL_STORE_FETCH_MAX];
    uint32_t count = op->resume == NULL || callbacks->fetch == NULL
                         ? 0
                         : pl_region_find_cold(router->read_context.snapshot, pl_router_tables(router),
                                               router->options.partition_count, op, ranges);

    if (count == 0 || !pl_parking_add_ranges(&router->parking, op, ranges, count))
        return false;
    op->parked->generation = router->generation;
    callbacks->fetch(callbacks->state, op);
    return true;
}

/* It may park `op`. The tables of this turn may be from before the lease began. */
static int read_region(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = begin_to_read(router);
    struct pl_span span = { op->asked.region.partition, op->asked.region.partition };
    int rc;

    if (!is_newest(router, term))
        return refuse_without_lead(router, op);
    pl_router_renew_tables(router);
    rc = pl_region_prepare(op, pl_router_tables(router), router->options.partition_count);
    if (rc == 0)
        rc = take_snapshot(router);
    if (rc == 0 && park_cold_pull(router, op))
        return 0;
    if (rc == 0)
        rc = is_in_ring(router) ? read_owned(router, op, span) : read_alone(router, op);
    return is_newest(router, term) ? rc : refuse_without_lead(router, op);
}

/* ---- batches ---------------------------------------------------------------------------------------- */

/* A test has asked that the child stays unprocessed (daemon/local/faults.h). At least one of a batch is not. */
static bool is_skipped(const struct pl_operation *child)
{
    return child->reply.unprocessed != 0;
}

static int read_child(struct pl_router *router, struct pl_operation *batch, struct pl_operation *child,
                      uint64_t term, uint64_t *size_bytes)
{
    if (*size_bytes <= PL_BATCH_GET_BYTES_MAX && !is_skipped(child)) {
        child->reply.rc = read_since(router, child, term);
        pl_hot_keys_note(router->hot_keys, child);
    }
    return pl_gather_read(batch, child, size_bytes);
}

static int read_children(struct pl_router *router, struct pl_operation *batch)
{
    uint64_t term = begin_to_read(router), size_bytes = 0;
    int rc = take_snapshot(router);

    for (uint32_t i = 0; i < batch->child_count && rc == 0; i++)
        rc = read_child(router, batch, &batch->children[i], term, &size_bytes);
    batch->reply.rc = rc;
    pl_gather_end(batch);
    return batch->reply.rc;
}

/* All members are checked before any is run: a wrong one fails the whole batch. */
static int begin_batch(struct pl_router *router, struct pl_operation *batch)
{
    for (uint32_t i = 0; i < batch->child_count; i++) {
        batch->children[i].parent = batch;
        batch->children[i].owner = batch->owner;
    }
    return pl_prepare_batch(batch, pl_router_tables(router), router->options.partition_count);
}

static void submit(struct pl_router *router, struct pl_operation *op)
{
    router->options.callbacks.submit(router->options.callbacks.state,
                                     op->plan.partition % router->options.shard_count, op);
}

static bool write_children(struct pl_router *router, struct pl_operation *batch)
{
    if (batch->child_count == 0)
        return true;
    batch->pending = batch->child_count;
    for (uint32_t i = 0; i < batch->child_count; i++) {
        if (is_skipped(&batch->children[i]))
            batch->pending--;
        else
            submit(router, &batch->children[i]);
    }
    return false;
}

/* ---- running an operation --------------------------------------------------------------------------- */

static bool complete(struct pl_operation *op, int rc)
{
    op->reply.rc = rc;
    return true;
}

static bool read_or_wait(struct pl_router *router, struct pl_operation *op)
{
    if (read_here(router, op) != PL_ELOCKED)
        return true;
    op->reply.rc = 0;
    op->plan.has_waited = true;
    op->plan.partition = pl_read_span(op, router->options.partition_count).first;
    submit(router, op);
    return false;
}

int pl_router_ownership(struct pl_router *router, struct pl_ownership *out)
{
    int rc;

    *out = (struct pl_ownership){ .default_epoch = router->replica.group == 0 };
    if (router->replica.state == NULL)
        return PL_ENOTLEADER;
    if (!is_in_ring(router))
        return 0;
    rc = refresh_snapshot(router);
    router->has_ownership = false;
    return rc != 0 ? rc : pl_ownership_read(router->read_context.snapshot, router->replica.group, out);
}

/* While a read has waited, its table or index may have been dropped, and a part of its rows swept. */
static int check_after_wait(struct pl_router *router, struct pl_operation *op)
{
    pl_router_renew_tables(router);
    return op->reply.rc = pl_check_still_there(pl_router_tables(router), op);
}

void pl_router_read_after_wait(struct pl_router *router, struct pl_operation *op)
{
    bool has_passed = op->reply.rc == 0;

    if (op->reply.rc == 0 && router->replica.state == NULL)
        refuse_without_lead(router, op);
    else if (op->reply.rc == 0 && check_after_wait(router, op) == 0)
        read_here(router, op);
    if (has_passed && router->replica.locks != NULL)
        pl_lock_table_end_read(router->replica.locks, op->plan.shared_grants);
}

static int list_dead_letters(struct pl_router *router, struct pl_operation *op)
{
    int rc = take_snapshot(router);

    if (rc == 0 && is_in_ring(router))
        return read_owned(router, op, pl_run_span(&op->asked.run, router->options.partition_count));
    return rc != 0 ? rc : read_alone(router, op);
}

static bool call(struct pl_router *router, struct pl_operation *op)
{
    if (!router->options.callbacks.call(router->options.callbacks.state, op))
        return false;
    if (op->reply.rc == 0) {
        submit(router, op);
        return false;
    }
    if (op->reply.rc == PL_ENOTLEADER || is_unrouted(op, op->reply.rc))
        refuse_without_lead(router, op); /* the data may have spread while it ran: it is sent again */
    return true;
}

/* A replica that has begun a state transfer meanwhile has no tables, so only the leader can say that one is gone. */
static bool end_search(struct pl_router *router, struct pl_operation *op)
{
    if (router->replica.state == NULL || op->reply.rc == PL_ENOTLEADER)
        refuse_without_lead(router, op);
    else if (op->reply.rc != 0 || check_after_wait(router, op) == 0)
        read_here(router, op);
    else if (!is_newest(router, begin_to_read(router)))
        refuse_without_lead(router, op);
    return true;
}

/* A search runs elsewhere. read_here() checks the lease and the partitions' owner before and after it. */
static bool search(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;

    return read_here(router, op) != 0 || (callbacks->search(callbacks->state, op) && end_search(router, op));
}

static int prepare(struct pl_router *router, struct pl_operation *op)
{
    if ((op->name == PL_OP_LOCATE_TOKEN || (pl_operation_has_token(op) && op->asked.token_home != NULL)) &&
        pl_prepare_token_home(op, router->options.partition_count, &router->options.clock) != 0)
        return op->reply.rc;
    switch (op->name) {
    case PL_OP_GET:
    case PL_OP_QUERY:
    case PL_OP_SCAN:
    case PL_OP_SEARCH:
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        return pl_prepare(op, pl_router_tables(router), router->options.partition_count);
    case PL_OP_BATCH_GET:
    case PL_OP_BATCH_WRITE:
        return op->reply.rc = begin_batch(router, op);
    case PL_OP_TRANSACT_GET:
    case PL_OP_TRANSACT_WRITE:
        return op->reply.rc =
                   pl_prepare_transaction(op, pl_router_tables(router), router->options.partition_count);
    case PL_OP_REGION_WRITE:
        pl_router_renew_tables(router);
        return pl_region_prepare(op, pl_router_tables(router), router->options.partition_count);
    default:
        return 0;
    }
}

static bool start(struct pl_router *router, struct pl_operation *op)
{
    switch (op->name) {
    case PL_OP_GET:
        if (op->asked.deferrable)
            return put_off(router, op);
        return read_or_wait(router, op);
    case PL_OP_QUERY:
    case PL_OP_SCAN:
        return read_or_wait(router, op);
    case PL_OP_SEARCH:
        return search(router, op);
    case PL_OP_TABLES:
    case PL_OP_BACKUPS:
    case PL_OP_DESCRIBE:
        return complete(op, describe(router, op));
    case PL_OP_RECORDS:
        return complete(op, read_records(router, op));
    case PL_OP_REGION_READ:
        op->reply.rc = read_region(router, op);
        return op->parked == NULL;
    case PL_OP_BATCH_GET:
        return complete(op, read_children(router, op));
    case PL_OP_BATCH_WRITE:
        return write_children(router, op);
    case PL_OP_DEAD_LETTERS:
        return complete(op, list_dead_letters(router, op));
    case PL_OP_RUN_JOB:
    case PL_OP_REPLAY_DEAD_LETTERS:
    case PL_OP_PURGE_DEAD_LETTERS:
        router->options.callbacks.dead_letters(router->options.callbacks.state, op);
        return false;
    case PL_OP_CALL:
        return call(router, op);
    case PL_OP_COMMIT:
    case PL_OP_DRY_RUN:
    case PL_OP_UPDATE_JOB:
    case PL_OP_UPDATE_PROGRESS: /* a worker has prepared it, and knows the partition */
    case PL_OP_TRANSACT_GET:    /* the shard handles all children at the same moment */
    case PL_OP_TRANSACT_WRITE:
    case PL_OP_LOCATE_TOKEN:
    case PL_OP_REGION_WRITE:
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        submit(router, op);
        return false;
    default:
        op->plan.partition = 0; /* the catalog's */
        submit(router, op);
        return false;
    }
}

static bool park_or_start(struct pl_router *router, struct pl_operation *op)
{
    const struct pl_router_callbacks *callbacks = &router->options.callbacks;
    struct pl_snapshot *snapshot = refresh_snapshot(router) == 0 ? router->read_context.snapshot : NULL;
    int rc = pl_parking_add(&router->parking, snapshot, router->options.partition_count, op);

    if (rc != 0)
        return complete(op, rc);
    if (op->parked == NULL)
        return start(router, op);
    op->parked->generation = router->generation;
    if (op->parked->is_fetching)
        callbacks->fetch(callbacks->state, op);
    return false;
}

/* A replica that has replaced the one it was parked at may still be empty. */
static bool resume(struct pl_router *router, struct pl_operation *op)
{
    uint32_t generation = op->parked->generation;

    op->parked = NULL;
    if (generation != router->generation)
        return complete(op, refuse_without_lead(router, op));
    return check_after_wait(router, op) != 0 || start(router, op);
}

static bool run(struct pl_router *router, struct pl_operation *op)
{
    if (op->parked != NULL)
        return resume(router, op);
    if (router->replica.state == NULL)
        return complete(op, refuse_without_lead(router, op));
    if (prepare(router, op) != 0)
        return true;
    if (router->options.callbacks.fetch != NULL && pl_parking_is_due(&router->parking, op) &&
        op->name != PL_OP_REGION_READ)
        return park_or_start(router, op);
    return start(router, op);
}

/* A follower hears of a new table, index, region or state of a global table a moment after its leader. */
static bool misses_something(const struct pl_operation *op)
{
    return op->reply.rc == PL_ENOTABLE || op->reply.rc == PL_ENOBACKUP || op->reply.rc == PL_EREGION ||
           op->name == PL_OP_REGION_WRITE || is_unrouted(op, op->reply.rc) ||
           (op->reply.rc == PL_EINVALID && op->asked.walk.index_name.len > 0 && op->plan.index == NULL);
}

bool pl_router_run(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = begin_to_read(router);
    bool complete = run(router, op);

    if (complete && (op->reply.rc != 0 ? misses_something(op) : op->asked.needs_lease) &&
        !is_newest(router, term))
        refuse_without_lead(router, op);
    return complete;
}

static bool is_cold(struct pl_router *router, struct pl_operation *op)
{
    return router->options.callbacks.fetch != NULL &&
           pl_parking_is_cold(&router->parking, router->read_context.snapshot,
                              router->options.partition_count, op);
}

static int get_at_once(struct pl_router *router, struct pl_operation *op)
{
    uint64_t term = begin_to_read(router);
    int rc = router->replica.state == NULL ? PL_ENOTLEADER : prepare(router, op);

    if (rc == 0)
        rc = take_snapshot(router);
    if (rc != 0)
        return rc;
    return is_cold(router, op) ? PL_EOVERLOAD : read_since(router, op, term);
}

/* The key may lie in `op->bytes`, which a projection would make grow and move. So the projection gets another buffer. */
bool pl_router_try_get(struct pl_router *router, struct pl_operation *op)
{
    struct pl_plan plan = op->plan;
    struct pl_buf bytes = op->bytes;
    int rc;

    PL_ASSERT(op->name == PL_OP_GET && plan.table == NULL);
    op->bytes = router->projected;
    pl_buf_clear(&op->bytes);
    rc = get_at_once(router, op);
    router->projected = op->bytes;
    op->bytes = bytes;
    if (rc == 0 && op->reply.has_item) {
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

/* The reply to CREATE and ALTER describes the table in its new state. */
static void describe_result(struct pl_router *router, struct pl_operation *op)
{
    if (op->reply.rc != 0 || op->name != PL_OP_ALTER || router->replica.state == NULL)
        return;
    if (describe(router, op) != 0)
        op->reply.text = pl_bytes(NULL, 0); /* the table was altered all the same */
}

void pl_router_returned(struct pl_router *router, struct pl_operation *op)
{
    struct pl_operation *batch = op->parent;

    if (op->parked != NULL) {
        pl_parking_fetched(&router->parking, op);
        return;
    }
    /* The next read must see what was acknowledged. */
    pl_router_release_snapshot(router);
    if (op->reply.rc != 0 && op->name == PL_OP_CALL && !call(router, op))
        return;
    if (op->name == PL_OP_CALL && op->plan.commit != NULL)
        pl_remote_reads_clear(op->plan.commit->remote);
    if (op->name == PL_OP_SEARCH)
        end_search(router, op);
    else if (!op->plan.has_waited)
        pl_hot_keys_note_parts(router->hot_keys, op);
    if (op->reply.rc == PL_ENOTLEADER)
        refuse_without_lead(router, op);
    if (batch == NULL) {
        describe_result(router, op);
        op->done(op);
        return;
    }
    pl_gather_write(batch, op);
    if (--batch->pending > 0)
        return;
    pl_gather_end(batch);
    batch->done(batch);
}
