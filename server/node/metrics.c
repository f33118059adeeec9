/* SPDX-License-Identifier: MIT */
#include "node/metrics.h"

#include "node/internal.h"
#include "node/node_clock.h"
#include "storage/store/findings.h"

#include <math.h>

const struct pl_metric pl_metrics[PL_METRIC_TOTAL] = {
#define ROW(field, kind, scope, where, help)                                                                 \
    { #field, PL_METRIC_##kind, PL_METRIC_OF_##scope, PL_METRIC_IN_##where, help },
    PL_METRICS(ROW)
#undef ROW
};

enum role { LEADER, FOLLOWER, SPARE };

const char *const *pl_metric_words(const struct pl_metric *metric)
{
    static const char *const roles[] = {
        [LEADER] = "leader", [FOLLOWER] = "follower", [SPARE] = "spare", NULL
    };
    static const char *const chores[] = { [PL_BACKGROUND_IDLE] = "idle",
                                          [PL_BACKGROUND_FILLING] = "backfill",
                                          [PL_BACKGROUND_SWEEPING] = "sweep",
                                          NULL };

    return metric->kind == PL_METRIC_ROLE ? roles : metric->kind == PL_METRIC_CHORE ? chores : NULL;
}

static bool node_has(struct pl_node *node, const struct pl_metric *metric)
{
    switch (metric->where) {
    case PL_METRIC_IN_SERVER:
        return node->options.threads;
    case PL_METRIC_IN_CLUSTER:
        return node->options.cluster != NULL;
    case PL_METRIC_IN_RING:
        return node->options.cluster != NULL && pl_role_is_ring(&node->role);
    default:
        return true;
    }
}

static void clear_others(struct pl_node *node, bool is_of_replica, double *values)
{
    for (int i = 0; i < PL_METRIC_TOTAL; i++) {
        const struct pl_metric *metric = &pl_metrics[i];

        if (!(is_of_replica ? pl_metric_is_of_replica(metric) : metric->scope == PL_METRIC_OF_NODE) ||
            !node_has(node, metric))
            values[i] = NAN;
    }
}

/* ---- the node ----------------------------------------------------------------------------------------- */

/* A store also knows the free space of a file system in memory. `store` may be NULL. */
static void read_disk(struct pl_node *node, struct pl_store *store, double *values)
{
    const char *path = pl_datadir_path(node->dir);
    uint64_t size_bytes = node->options.threads ? pl_disk_size_bytes(path) : 0;
    struct pl_store_room room = { 0 };
    int rc = store != NULL ? pl_store_room(store, &room)
                           : pl_disk_free_bytes(&node->disk, path, &room.disk_free_bytes, NULL);

    values[PL_METRIC_NODE_disk_free_bytes] = rc == 0 ? (double)room.disk_free_bytes : NAN;
    values[PL_METRIC_NODE_disk_bytes] = size_bytes > 0 ? (double)size_bytes : NAN;
}

static void read_membership(struct pl_node *node, uint32_t replica_count, double *values)
{
    const struct pl_node_cluster *cluster = &node->cluster;
    uint16_t leader = pl_role_leader(&node->role).node;

    values[PL_METRIC_NODE_role] = replica_count == 0                    ? SPARE
                                  : leader == pl_node_facts(node)->node ? LEADER
                                                                        : FOLLOWER;
    values[PL_METRIC_NODE_has_leader] = leader != 0;
    values[PL_METRIC_NODE_copies_under_way] =
        cluster->roster.copies == NULL ? NAN : (double)cluster->roster.copies(cluster->roster.state);
    values[PL_METRIC_NODE_any_node_may_stop] =
        cluster->any_node_may_stop == NULL ? NAN : (double)atomic_load(cluster->any_node_may_stop);
}

/* Only a member of a cluster has damage in its role. */
static bool is_damaged(struct pl_node *node, struct pl_host *const *hosts, uint32_t count)
{
    return pl_node_is_corrupt(node) || (count > 0 && pl_store_has_findings(hosts[0]->replica->store));
}

static double scrub_age_ms(const struct pl_node *node, struct pl_host *const *hosts, uint32_t count)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&node->options.clock), oldest_ns = now_ns;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t ns = atomic_load(&hosts[i]->scrubbed_ns);

        ns = ns != 0 ? ns : hosts[i]->replica->opened_ns;
        oldest_ns = ns < oldest_ns ? ns : oldest_ns;
    }
    return floor((double)(now_ns - oldest_ns) / 1e6);
}

static void read_ring(struct pl_node *node, uint32_t replica_count, double *values)
{
    const struct pl_role *role = &node->role;
    uint16_t group = PL_META_GROUP;

    values[PL_METRIC_NODE_replicas] = replica_count;
    values[PL_METRIC_NODE_order_waits] = (double)atomic_load(&node->order_waits);
    values[PL_METRIC_NODE_misrouted_calls] = (double)atomic_load(&node->misrouted_calls);
    values[PL_METRIC_NODE_relayed_reads] = (double)atomic_load(&node->relay.read_count);
    for (uint32_t p = 0; p < node->partition_count; p++) {
        struct pl_route route = pl_routing_table_route(&node->routing, (uint16_t)p, 0);

        if (route.group != group)
            role = pl_node_role_in(node, route.group);
        group = route.group;
        values[PL_METRIC_NODE_moves_under_way] += route.is_moving;
        values[PL_METRIC_NODE_leaderless_partitions] +=
            role != NULL && (pl_role_leader(role).node == 0 || pl_role_is_isolated(role));
    }
}

static double compression_ratio(struct pl_host *const *hosts, uint32_t count)
{
    double plain_bytes = 0, stored_bytes = 0;

    for (uint32_t i = 0; i < count; i++) {
        struct pl_compression_totals totals = pl_compression_totals(hosts[i]->replica->store);

        plain_bytes += (double)totals.plain_bytes;
        stored_bytes += (double)totals.stored_bytes;
    }
    return stored_bytes == 0 ? 1 : round(100 * plain_bytes / stored_bytes) / 100;
}

struct pl_metric_values pl_metrics_of_node(struct pl_node *node, struct pl_host *const *hosts,
                                           uint32_t replica_count)
{
    char problem[PL_CLOCK_EXPLANATION_BYTES];
    struct pl_metric_values values = { {
        [PL_METRIC_NODE_uptime_ms] =
            (double)(pl_clock_monotonic_ns(&node->options.clock) - node->opened_ns) / 1e6,
        [PL_METRIC_NODE_clock_in_doubt] = pl_node_explain_clock(node, problem) == PL_PAUSES_EXPIRY,
        [PL_METRIC_NODE_damaged] = is_damaged(node, hosts, replica_count),
        [PL_METRIC_NODE_scrub_age_ms] = scrub_age_ms(node, hosts, replica_count),
        [PL_METRIC_NODE_partitions] = node->partition_count,
        [PL_METRIC_NODE_search_bytes] = (double)pl_search_pool_held_bytes(&node->search_pool),
        [PL_METRIC_NODE_text_bytes] = (double)pl_text_keeper_bytes(&node->text_keeper),
        [PL_METRIC_NODE_text_evictable_bytes] = (double)pl_text_keeper_evictable_bytes(&node->text_keeper),
        [PL_METRIC_NODE_text_budget_bytes] = (double)node->options.settings.text_memory_bytes,
        [PL_METRIC_NODE_compression_ratio] = compression_ratio(hosts, replica_count),
        [PL_METRIC_NODE_memory_budget_bytes] = (double)node->options.settings.memory_bytes,
    } };

    read_disk(node, replica_count > 0 ? hosts[0]->replica->store : NULL, values.of);
    if (node->options.cluster != NULL)
        read_membership(node, replica_count, values.of);
    if (node->options.cluster != NULL && pl_role_is_ring(&node->role))
        read_ring(node, replica_count, values.of);
    clear_others(node, false, values.of);
    return values;
}

/* ---- a replica ---------------------------------------------------------------------------------------- */

static struct pl_metric_values of_shard(const struct pl_shard_stats *shard)
{
    const struct pl_cross_group_stats *across = &shard->cross_group;

    return (struct pl_metric_values){ {
        [PL_METRIC_SUM_writes] = (double)shard->writes,
        [PL_METRIC_SUM_transactions] = (double)shard->transactions,
        [PL_METRIC_SUM_conditions_failed] = (double)shard->conditions_failed,
        [PL_METRIC_SUM_batches] = (double)shard->batches,
        [PL_METRIC_SUM_changes] = (double)shard->changes,
        [PL_METRIC_SUM_checkpoints] = (double)shard->checkpoints,
        [PL_METRIC_LARGEST_archive_lag_ms] = (double)shard->archive_lag_ms,
        [PL_METRIC_SUM_archive_kept_bytes] = (double)shard->archive_kept_bytes,
        [PL_METRIC_SUM_unflushed_bytes] = (double)shard->unflushed_bytes,
        [PL_METRIC_SUM_queued] = (double)shard->queued,
        [PL_METRIC_SUM_inflight_keys] = (double)shard->inflight_keys,
        [PL_METRIC_META_journal_start] = (double)shard->journal_start,
        [PL_METRIC_META_journal_end] = (double)shard->journal_end,
        [PL_METRIC_META_journal_durable] = (double)shard->journal_durable,
        [PL_METRIC_SUM_script_bytes] = (double)shard->script_bytes,
        [PL_METRIC_SUM_chore_done] = (double)shard->maintenance.background_done,
        [PL_METRIC_SUM_expired] = (double)shard->maintenance.expired,
        [PL_METRIC_LARGEST_expiry_lag_ms] = (double)shard->maintenance.expiry_lag_ms,
        [PL_METRIC_LARGEST_chore] = shard->maintenance.background,
        [PL_METRIC_LARGEST_full] = shard->full,
        [PL_METRIC_SUM_groups_led] = shard->leads,
        [PL_METRIC_META_term] = (double)shard->term,
        [PL_METRIC_META_applied_entry] = (double)shard->applied_entry,
        [PL_METRIC_SUM_lag_entries] = (double)(shard->last_entry - shard->applied_entry),
        [PL_METRIC_SUM_log_kept_bytes] = (double)(shard->journal_end - shard->journal_start),
        [PL_METRIC_SUM_moves] = (double)shard->moves,
        [PL_METRIC_SUM_index_queued] = (double)across->outbox.records,
        [PL_METRIC_SUM_index_queued_bytes] = (double)across->outbox.bytes,
        [PL_METRIC_LARGEST_index_lag_ms] = (double)across->outbox.lag_ms,
        [PL_METRIC_LARGEST_index_age_ms] = (double)across->outbox.age_ms,
        [PL_METRIC_SUM_locks] = across->locks,
        [PL_METRIC_SUM_lock_waits] = (double)across->lock_waits,
        [PL_METRIC_SUM_shared_adds] = (double)across->shared_adds,
        [PL_METRIC_SUM_commit_attempts] = (double)across->attempts,
        [PL_METRIC_SUM_commit_retries] = (double)across->retries,
        [PL_METRIC_SUM_unresolved_commits] = across->unresolved,
    } };
}

static void read_threads(struct pl_replica *replica, double *values)
{
    struct pl_driver_times times = pl_driver_times(replica->driver);

    values[PL_METRIC_SUM_syncs] = (double)times.syncs.count;
    values[PL_METRIC_SUM_log_entries] = (double)times.log_entries;
    values[PL_METRIC_SUM_raft_messages] = (double)times.raft_messages;
    values[PL_METRIC_SUM_sync_ms] = (double)times.syncs.sum_ns / 1e6;
    values[PL_METRIC_SUM_checkpoint_ms] = (double)times.checkpoint_ns / 1e6;
    values[PL_METRIC_SUM_backpressure_ms] = (double)times.paced_ns / 1e6;
    values[PL_METRIC_SUM_cold_requests] = (double)pl_cold_loader_count(replica->loader);
    if (replica->lead != NULL)
        values[PL_METRIC_LARGEST_lag_ms] = (double)pl_driver_behind_ms(replica->driver);
}

static void read_recovery(const struct pl_tables *tables, struct pl_counters *counters, double *values)
{
    const struct pl_table *table;

    for (uint32_t i = 0; (table = pl_tables_stored_at(tables, i)) != NULL; i++) {
        enum pl_backup_kind kind = table->backup.kind;

        if (table->history.id != 0)
            values[kind == PL_BACKUP_NONE ? PL_METRIC_SUM_history_bytes : PL_METRIC_SUM_backup_bytes] +=
                (double)pl_counters_total(counters, table->history.id).size_bytes;
        if (kind != PL_BACKUP_NONE)
            values[PL_METRIC_SUM_backup_bytes] += (double)pl_counters_total(counters, table->id).size_bytes;
        values[PL_METRIC_LARGEST_backups] += kind == PL_BACKUP_USER || kind == PL_BACKUP_SYSTEM;
        values[PL_METRIC_LARGEST_restores] += table->origin.fill_id != 0;
    }
}

static void read_store(struct pl_replica *replica, double *values)
{
    struct pl_tables *tables = pl_replica_tables(replica);
    struct pl_store_room room = { 0 };
    struct pl_store_runs runs = pl_store_runs(replica->store);
    struct pl_store_lag lag = { 0 };

    values[PL_METRIC_LARGEST_tables] = tables->count;
    read_recovery(tables, replica->counters, values);
    pl_tables_unref(tables);
    values[PL_METRIC_SUM_store_bytes] =
        pl_store_room(replica->store, &room) == 0 ? (double)room.disk_bytes : NAN;
    values[PL_METRIC_LARGEST_sorted_runs] = runs.count;
    values[PL_METRIC_SUM_unmerged_bytes] = (double)runs.unmerged_bytes;
    values[PL_METRIC_SUM_run_bytes_written] = (double)runs.written_bytes;
    values[PL_METRIC_SUM_merge_stalls] = (double)runs.forced_steps;
    pl_store_lag(replica->store, &lag);
    values[PL_METRIC_SUM_readers] = lag.reader_count;
    values[PL_METRIC_LARGEST_oldest_reader_lag] = (double)(lag.last_txn_id - lag.oldest_txn_id);
}

struct pl_metric_values pl_metrics_of_replica(struct pl_node *node, struct pl_replica *replica)
{
    struct pl_shard_stats shard = replica != NULL
                                      ? pl_driver_stats(replica->driver)
                                      : (struct pl_shard_stats){ .term = pl_role_leader(&node->role).term };
    struct pl_metric_values values = of_shard(&shard);

    if (replica != NULL) {
        values.of[PL_METRIC_META_elections] = (double)(shard.term - replica->opened_term);
        read_threads(replica, values.of);
        read_store(replica, values.of);
    }
    clear_others(node, true, values.of);
    return values;
}
