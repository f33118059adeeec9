/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_METRICS_H
#define PL_NODE_METRICS_H

#include "node/node.h"

struct pl_host;

/**
 * The one list of metrics. STATS (stats.c) and /metrics (exposition.c) both follow from it, and docs/reference/metrics.md describes it.
 *
 * X(field, kind, scope, where, help)
 *
 * `field` is the name in STATS. Prometheus gets it with a prefix, in seconds instead of `_ms`, and with `_total` if it is a counter.
 */
#define PL_METRICS(X)                                                                                        \
    X(uptime_ms, GAUGE, NODE, ALWAYS, "Time since the start.")                                               \
    X(partitions, GAUGE, NODE, ALWAYS, "Partitions of the database.")                                        \
    X(tables, GAUGE, LARGEST, ALWAYS, "Tables in the catalog.")                                              \
    X(writes, COUNTER, SUM, ALWAYS, "Writes of clients.")                                                    \
    X(transactions, COUNTER, SUM, ALWAYS, "Transactions of clients.")                                        \
    X(conditions_failed, COUNTER, SUM, ALWAYS, "Writes whose condition failed.")                             \
    X(batches, COUNTER, SUM, ALWAYS, "Batches of writes.")                                                   \
    X(changes, COUNTER, SUM, ALWAYS, "Changes in those batches.")                                            \
    X(syncs, COUNTER, SUM, SERVER, "Writes to the journal, each with the flush that --sync asks for.")       \
    X(sync_ms, COUNTER, SUM, SERVER, "Time spent on writing and flushing the journal.")                      \
    X(checkpoints, COUNTER, SUM, ALWAYS, "Completed checkpoints.")                                           \
    X(checkpoint_ms, COUNTER, SUM, SERVER, "Time spent on checkpoints.")                                     \
    X(backpressure_ms, COUNTER, SUM, SERVER, "Time in which writes waited for a checkpoint to free memory.") \
    X(archive_lag_ms, GAUGE, LARGEST, SERVER, "Time since the moment up to which the archive is complete.")  \
    X(archive_kept_bytes, GAUGE, SUM, SERVER, "Journal that the archive does not have yet.")                 \
    X(unflushed_bytes, GAUGE, SUM, ALWAYS, "Memory of writes that no checkpoint has saved yet.")             \
    X(memory_budget_bytes, GAUGE, NODE, ALWAYS, "Limit of that memory, for all replicas together.")          \
    X(text_bytes, GAUGE, NODE, ALWAYS, "Memory of text indexes.")                                            \
    X(text_evictable_bytes, GAUGE, NODE, ALWAYS, "Part of it that idle tenants give up when it is needed.")  \
    X(text_budget_bytes, GAUGE, NODE, ALWAYS, "Limit of the memory of text indexes.")                        \
    X(search_bytes, GAUGE, NODE, SERVER, "Client memory that running searches hold.")                        \
    X(cold_requests, COUNTER, SUM, ALWAYS, "Requests that waited for items outside the page cache.")         \
    X(queued, GAUGE, SUM, ALWAYS, "Writes that wait to be evaluated.")                                       \
    X(inflight_keys, GAUGE, SUM, ALWAYS, "Keys with a write that is not durable yet.")                       \
    X(journal_start, GAUGE, META, ALWAYS, "Byte position of the start of the journal.")                      \
    X(journal_end, GAUGE, META, ALWAYS, "Byte position of the end of the journal.")                          \
    X(journal_durable, GAUGE, META, ALWAYS, "Byte position up to which the journal is flushed.")             \
    X(script_bytes, GAUGE, SUM, ALWAYS, "Memory of Lua modules.")                                            \
    X(chore_done, GAUGE, SUM, ALWAYS, "Records that the current background task has processed.")             \
    X(expired, COUNTER, SUM, ALWAYS, "Expired items that were deleted.")                                     \
    X(expiry_lag_ms, GAUGE, LARGEST, ALWAYS, "Time that the oldest expired item has waited for deletion.")   \
    X(chore, CHORE, LARGEST, ALWAYS, "1 for the current background task.")                                   \
    X(full, FLAG, LARGEST, ALWAYS, "1 while puts are rejected for lack of space.")                           \
    X(store_bytes, GAUGE, SUM, ALWAYS, "Disk space of the store.")                                           \
    X(compression_ratio, GAUGE, NODE, ALWAYS,                                                                \
      "Factor by which checkpoints have shrunk values since the start.")                                     \
    X(sorted_runs, GAUGE, LARGEST, ALWAYS, "Sorted runs of the store.")                                      \
    X(unmerged_bytes, GAUGE, SUM, ALWAYS, "Data that waits to be merged into the oldest run.")               \
    X(run_bytes_written, COUNTER, SUM, ALWAYS, "Data that checkpoints and merges have written into runs.")   \
    X(merge_stalls, COUNTER, SUM, ALWAYS,                                                                    \
      "Merge steps for which a checkpoint has waited, which slows writes.")                                  \
    X(disk_free_bytes, GAUGE, NODE, ALWAYS, "Free space on the disk of the data directory.")                 \
    X(disk_bytes, GAUGE, NODE, SERVER, "Size of the disk of the data directory.")                            \
    X(history_bytes, GAUGE, SUM, ALWAYS, "Size of the histories for point-in-time recovery in the replica.") \
    X(backup_bytes, GAUGE, SUM, ALWAYS, "Size of the backups in the replica, with their histories.")         \
    X(backups, GAUGE, LARGEST, ALWAYS, "Backups in the catalog.")                                            \
    X(restores, GAUGE, LARGEST, ALWAYS, "Tables and backups that are still being filled.")                   \
    X(readers, GAUGE, SUM, ALWAYS, "Readers of the store.")                                                  \
    X(oldest_reader_lag, GAUGE, LARGEST, ALWAYS, "Flushes that the slowest reader is behind.")               \
    X(role, ROLE, NODE, CLUSTER, "1 for the node's role in group g0.")                                       \
    X(has_leader, FLAG, NODE, CLUSTER, "1 if the node knows of a leader of group g0.")                       \
    X(groups_led, GAUGE, SUM, CLUSTER, "1 if the node leads the group.")                                     \
    X(term, GAUGE, META, CLUSTER, "Current Raft term.")                                                      \
    X(elections, COUNTER, META, CLUSTER, "Increase of the term since the replica was opened.")               \
    X(log_entries, COUNTER, SUM, CLUSTER, "Log entries that the node has appended as a leader.")             \
    X(raft_messages, COUNTER, SUM, CLUSTER, "Raft messages that the replica has sent.")                      \
    X(applied_entry, GAUGE, META, CLUSTER, "Last log entry that is visible to reads.")                       \
    X(lag_entries, GAUGE, SUM, CLUSTER, "Log entries that are received but not applied.")                    \
    X(lag_ms, GAUGE, LARGEST, CLUSTER, "Time that the oldest of those entries has waited.")                  \
    X(log_kept_bytes, GAUGE, SUM, CLUSTER, "Journal that is kept for restarts and lagging nodes.")           \
    X(copies_under_way, GAUGE, NODE, CLUSTER, "Nodes that are copying the data.")                            \
    X(clock_in_doubt, FLAG, NODE, SERVER, "1 while expiry and trimming are paused because of the clock.")    \
    X(damaged, FLAG, NODE, SERVER, "1 if the node has found a store or journal damaged.")                    \
    X(any_node_may_stop, FLAG, NODE, CLUSTER, "1 if writes would go on without any one node.")               \
    X(scrub_age_ms, GAUGE, NODE, SERVER, "Longest time since a replica was scrubbed or opened.")             \
    X(replicas, GAUGE, NODE, RING, "Replicas on the node.")                                                  \
    X(leaderless_partitions, GAUGE, NODE, RING, "Partitions for which the node knows of no leader.")         \
    X(moves_under_way, GAUGE, NODE, RING, "Partitions of the ring that are moving to another group.")        \
    X(moves, COUNTER, SUM, RING, "Partitions that the group has received while this node led it.")           \
    X(order_waits, COUNTER, NODE, RING, "Requests that waited for an earlier one of their connection.")      \
    X(misrouted_calls, COUNTER, NODE, RING, "Calls without a token that ran away from their key's group.")   \
    X(relayed_reads, COUNTER, NODE, RING, "Reads that Lua functions left to an I/O thread.")                 \
    X(index_queued, GAUGE, SUM, RING, "Changes of global indexes in outboxes.")                              \
    X(index_queued_bytes, GAUGE, SUM, RING, "Size of the changes in outboxes.")                              \
    X(index_lag_ms, GAUGE, LARGEST, RING, "Longest time for which an outbox has not advanced.")              \
    X(index_age_ms, GAUGE, LARGEST, RING, "Age of the oldest change in an outbox.")                          \
    X(locks, GAUGE, SUM, RING, "Locks of transactions across groups.")                                       \
    X(lock_waits, COUNTER, SUM, RING, "Requests that waited for a lock.")                                    \
    X(shared_adds, COUNTER, SUM, RING, "Updates that were prepared under a shared lock.")                    \
    X(commit_attempts, COUNTER, SUM, RING, "Attempts to commit a transaction across groups.")                \
    X(commit_retries, COUNTER, SUM, RING, "Those attempts that were repetitions.")                           \
    X(unresolved_commits, GAUGE, SUM, RING, "Committed transactions that may still hold locks.")             \
    /* Members of the objects in STATS and STATS table, which their own modules make. */                     \
    X(calls, COUNTER, PROCEDURE, ALWAYS, "Calls of procedures.")                                             \
    X(conflicts, COUNTER, PROCEDURE, ALWAYS, "Runs of procedures that conflicted with other writes.")        \
    X(direct_runs, COUNTER, PROCEDURE, ALWAYS, "Runs of procedures on the thread that evaluates writes.")    \
    X(eager_runs, COUNTER, PROCEDURE, ALWAYS,                                                                \
      "Direct runs that evaluated writes before their commit, and only once.")                               \
    X(abandoned_runs, COUNTER, PROCEDURE, ALWAYS, "Direct runs that had to start again on a worker.")        \
    X(limited_runs, COUNTER, PROCEDURE, ALWAYS, "Runs on the thread that is kept for short calls.")          \
    X(long_calls, COUNTER, PROCEDURE, ALWAYS, "Those runs that had to start again on another worker.")       \
    X(waiting, GAUGE, PROCEDURE, ALWAYS, "Calls that are parked by db:wait.")                                \
    X(wakeups, COUNTER, PROCEDURE, ALWAYS, "Times that a parked call was woken to run again.")               \
    X(scouting_runs, COUNTER, PROCEDURE, ALWAYS, "Runs that only found what a call will read.")              \
    X(fetched_reads, COUNTER, PROCEDURE, ALWAYS, "Reads of other groups that were fetched ahead.")           \
    X(fetched_bytes, GAUGE, PROCEDURE, ALWAYS, "Memory of the reads that calls have fetched ahead.")         \
    X(failures, COUNTER, PROCEDURE, ALWAYS, "Calls of procedures that failed.")                              \
    X(runs, COUNTER, JOB, ALWAYS, "Finished runs of the job.")                                               \
    X(failures, COUNTER, JOB, ALWAYS, "Failed runs of the job.")                                             \
    X(failing, FLAG, JOB, ALWAYS, "1 if the latest run of the job has failed, unless the job is paused.")    \
    X(items, GAUGE, TABLE, ALWAYS, "Items of the table in a group that the node leads.")                     \
    X(size_bytes, GAUGE, TABLE, ALWAYS, "Size of those items.")                                              \
    X(items, GAUGE, INDEX, ALWAYS, "Entries of the index in a group that the node leads.")                   \
    X(size_bytes, GAUGE, INDEX, ALWAYS, "Size of those entries.")                                            \
    X(has_duplicates, FLAG, INDEX, ALWAYS, "1 if items share a value of a unique index.")                    \
    X(units, GAUGE, THROUGHPUT, ALWAYS, "Provisioned capacity units per second.")                            \
    X(left, GAUGE, THROUGHPUT, ALWAYS, "Capacity units that are available now.")                             \
    X(throttled, COUNTER, THROUGHPUT, ALWAYS, "Requests that the node has throttled.")                       \
    X(runs, COUNTER, TRIGGER, ALWAYS, "Runs of the trigger.")                                                \
    X(records, COUNTER, TRIGGER, ALWAYS, "Records that the trigger has processed.")                          \
    X(failures, COUNTER, TRIGGER, ALWAYS, "Failed runs of the trigger.")                                     \
    X(conflicts, COUNTER, TRIGGER, ALWAYS, "Runs that conflicted with other writes.")                        \
    X(trimmed, COUNTER, TRIGGER, ALWAYS, "Always 0: records are kept until a trigger handles them.")         \
    X(paused, FLAG, TRIGGER, ALWAYS, "1 if the trigger is paused.")                                          \
    X(waiting, GAUGE, TRIGGER, ALWAYS, "Slots that wait to retry.")                                          \
    X(failing_ms, GAUGE, TRIGGER, ALWAYS, "Time for which every delivery has failed.")                       \
    X(dead_letters, GAUGE, TRIGGER, ALWAYS, "Stored dead letters.")                                          \
    X(lag_records, GAUGE, TRIGGER, ALWAYS, "Unprocessed records.")                                           \
    X(lag_ms, GAUGE, TRIGGER, ALWAYS, "Age of the oldest unprocessed record.")                               \
    X(tombstones, GAUGE, TABLE, ALWAYS, "Deletions that a global table keeps until all regions have them.")  \
    X(migration_errors, GAUGE, TABLE, ALWAYS, "Items at which the table's migration has stopped.")           \
    X(history_records, GAUGE, TABLE, ALWAYS, "Writes that the table's history can undo.")                    \
    X(history_bytes, GAUGE, TABLE, ALWAYS, "Size of the table's history.")                                   \
    X(lag_ms, GAUGE, REGION, ALWAYS, "Time since the node last had all writes of the other region.")         \
    X(received, COUNTER, REGION, ALWAYS, "Writes that the node has stored from the other region.")           \
    X(duplicates, COUNTER, REGION, ALWAYS, "Writes from the other region that were known or outdated.")      \
    X(conflicts, COUNTER, REGION, ALWAYS, "Local writes that lost to a write from the other region.")        \
    X(clock_ahead_ms, GAUGE, REGION, ALWAYS, "How far the other region's clock is ahead.")

/** A flag is 0 or 1. A role or a chore is the index of one of pl_metric_words(). */
enum pl_metric_kind { PL_METRIC_COUNTER, PL_METRIC_GAUGE, PL_METRIC_FLAG, PL_METRIC_ROLE, PL_METRIC_CHORE };

/** What a metric describes. */
enum pl_metric_scope {
    PL_METRIC_OF_NODE,
    /* A replica. Prometheus gets each one's value. STATS shows their sum, the largest, or that of group 0. */
    PL_METRIC_OF_SUM,
    PL_METRIC_OF_LARGEST,
    PL_METRIC_OF_META,
    /* A JSON object. */
    PL_METRIC_OF_PROCEDURE,
    PL_METRIC_OF_JOB,
    PL_METRIC_OF_TABLE,
    PL_METRIC_OF_INDEX,
    PL_METRIC_OF_THROUGHPUT,
    PL_METRIC_OF_TRIGGER,
    PL_METRIC_OF_REGION,
};

/** Which nodes have a metric. An embedded database is no server. */
enum pl_metric_where { PL_METRIC_IN_ALWAYS, PL_METRIC_IN_SERVER, PL_METRIC_IN_CLUSTER, PL_METRIC_IN_RING };

/** A metric's index, such as PL_METRIC_SUM_writes. */
enum {
#define PL_METRIC_INDEX(field, kind, scope, ...) PL_METRIC_##scope##_##field,
    PL_METRICS(PL_METRIC_INDEX)
#undef PL_METRIC_INDEX
        PL_METRIC_TOTAL
};

struct pl_metric {
    const char *field;
    enum pl_metric_kind kind;
    enum pl_metric_scope scope;
    enum pl_metric_where where;
    const char *help;
};

extern const struct pl_metric pl_metrics[PL_METRIC_TOTAL];

static inline bool pl_metric_is_of_replica(const struct pl_metric *metric)
{
    return metric->scope >= PL_METRIC_OF_SUM && metric->scope <= PL_METRIC_OF_META;
}

/** The values of a role or a chore, ended by NULL. NULL for other kinds. */
const char *const *pl_metric_words(const struct pl_metric *metric);

/** By index. NaN: the node has no such metric, or cannot read it now. */
struct pl_metric_values {
    double of[PL_METRIC_TOTAL];
};

/*
 * Each of these reads the metrics of its scope, and sets the others to NaN. Any thread.
 */

/** The caller holds `hosts`, which are all that the node has. */
struct pl_metric_values pl_metrics_of_node(struct pl_node *node, struct pl_host *const *hosts,
                                           uint32_t replica_count);

/** The caller holds `replica`. NULL gives the values of a node without one, which are mostly zeroes. */
struct pl_metric_values pl_metrics_of_replica(struct pl_node *node, struct pl_replica *replica);

#endif
