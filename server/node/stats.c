/* SPDX-License-Identifier: MIT */
#include "node/stats.h"

#include "node/internal.h"
#include "route/metrics_sum.h"
#include "route/table_stats.h"
#include "stream/feed.h"

#include <cjson/cJSON.h>

/* ---- the node ----------------------------------------------------------------------------------------- */

/* Of all replicas on the node: amounts are summed, and of delays the longest counts. Without a replica they are zeroes. */
struct totals {
    uint32_t replica_count;
    struct pl_shard_stats shard; /* positions in the log, its term and its lease are those of group 0 */
    uint64_t lag_entries, lag_ms, log_kept_bytes, cold_requests;
    uint64_t store_bytes, disk_free_bytes, readers, oldest_reader_lag;
    int room_rc; /* not 0: the sizes of store and disk are not known */
};

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void sum_cross_group(struct pl_cross_group_stats *sum, const struct pl_cross_group_stats *shard)
{
    sum->outbox.records += shard->outbox.records;
    sum->outbox.bytes += shard->outbox.bytes;
    sum->outbox.lag_ms = larger(sum->outbox.lag_ms, shard->outbox.lag_ms);
    sum->locks += shard->locks;
    sum->lock_waits += shard->lock_waits;
    sum->attempts += shard->attempts;
    sum->retries += shard->retries;
    sum->unresolved += shard->unresolved;
}

static void sum_shard(struct pl_shard_stats *sum, const struct pl_shard_stats *shard)
{
    sum->writes += shard->writes;
    sum->transactions += shard->transactions;
    sum->conditions_failed += shard->conditions_failed;
    sum->batches += shard->batches;
    sum->changes += shard->changes;
    sum->checkpoints += shard->checkpoints;
    sum->unflushed_bytes += shard->unflushed_bytes;
    sum->queued += shard->queued;
    sum->inflight_keys += shard->inflight_keys;
    sum->script_bytes += shard->script_bytes;
    sum->full = sum->full || shard->full;
    sum->maintenance.background_done += shard->maintenance.background_done;
    sum->maintenance.expired += shard->maintenance.expired;
    sum->maintenance.expiry_lag_ms = larger(sum->maintenance.expiry_lag_ms, shard->maintenance.expiry_lag_ms);
    if (sum->maintenance.background == PL_BACKGROUND_IDLE)
        sum->maintenance.background = shard->maintenance.background;
    sum_cross_group(&sum->cross_group, &shard->cross_group);
}

static void sum_store(struct totals *totals, struct pl_store *store)
{
    struct pl_store_room room = { 0 };
    struct pl_store_lag lag = { 0 };
    int rc = pl_store_room(store, &room);

    if (rc != 0)
        totals->room_rc = rc;
    totals->store_bytes += room.file_bytes;
    totals->disk_free_bytes = room.disk_free_bytes;
    pl_store_lag(store, &lag);
    totals->readers += lag.reader_count;
    totals->oldest_reader_lag = larger(totals->oldest_reader_lag, lag.last_txn_id - lag.oldest_txn_id);
}

static void sum_replica(struct totals *totals, struct pl_replica *replica, bool is_first)
{
    struct pl_shard_stats shard = pl_driver_stats(replica->driver);

    if (is_first)
        totals->shard = shard;
    else
        sum_shard(&totals->shard, &shard);
    totals->replica_count++;
    totals->cold_requests += pl_fetcher_count(replica->fetcher);
    totals->lag_entries += shard.last_entry - shard.applied_entry;
    totals->log_kept_bytes += shard.journal_end - shard.journal_start;
    if (replica->lease != NULL)
        totals->lag_ms = larger(totals->lag_ms, pl_driver_behind_ms(replica->driver));
    sum_store(totals, replica->store);
}

/* `meta` is the replica of group 0, or NULL. */
static struct totals totals_of(struct pl_node *node, struct pl_replica *meta)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    struct totals totals = { 0 };

    if (meta != NULL)
        sum_replica(&totals, meta, true);
    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        if (hosts[left]->group != PL_META_GROUP)
            sum_replica(&totals, hosts[left]->replica, false);
    if (totals.replica_count == 0)
        totals.room_rc =
            pl_disk_free_bytes(&node->disk, pl_datadir_path(node->dir), &totals.disk_free_bytes, NULL);
    return totals;
}

static void add_store_stats(cJSON *json, const struct totals *totals)
{
    if (totals->room_rc == 0) {
        cJSON_AddNumberToObject(json, "store_bytes", (double)totals->store_bytes);
        cJSON_AddNumberToObject(json, "disk_free_bytes", (double)totals->disk_free_bytes);
    }
    cJSON_AddNumberToObject(json, "readers", (double)totals->readers);
    cJSON_AddNumberToObject(json, "oldest_reader_lag", (double)totals->oldest_reader_lag);
}

static void add_stats(cJSON *json, struct pl_node *node, const struct totals *totals)
{
    struct pl_shard_stats shard = totals->shard;
    const struct {
        const char *name;
        double value;
    } stats[] = {
        { "uptime_ms", (double)(pl_clock_monotonic_ns(&node->options.clock) - node->opened_ns) / 1e6 },
        { "partitions", node->partition_count },
        { "writes", (double)shard.writes },
        { "transactions", (double)shard.transactions },
        { "conditions_failed", (double)shard.conditions_failed },
        { "batches", (double)shard.batches },
        { "changes", (double)shard.changes },
        { "checkpoints", (double)shard.checkpoints },
        { "unflushed_bytes", (double)shard.unflushed_bytes },
        { "memory_budget_bytes", (double)node->options.settings.memory_bytes },
        { "cold_requests", (double)totals->cold_requests },
        { "queued", (double)shard.queued },
        { "inflight_keys", (double)shard.inflight_keys },
        { "journal_start", (double)shard.journal_start },
        { "journal_end", (double)shard.journal_end },
        { "journal_durable", (double)shard.journal_durable },
        { "script_bytes", (double)shard.script_bytes },
        { "chore_done", (double)shard.maintenance.background_done },
        { "expired", (double)shard.maintenance.expired },
        { "expiry_lag_ms", (double)shard.maintenance.expiry_lag_ms },
    };

    for (size_t i = 0; i < sizeof stats / sizeof stats[0]; i++)
        cJSON_AddNumberToObject(json, stats[i].name, stats[i].value);
    cJSON_AddStringToObject(json, "chore",
                            shard.maintenance.background == PL_BACKGROUND_IDLE      ? "idle"
                            : shard.maintenance.background == PL_BACKGROUND_FILLING ? "backfill"
                                                                                    : "sweep");
    cJSON_AddBoolToObject(json, "full", shard.full);
    add_store_stats(json, totals);
}

/* -1: it has no end, because nobody else votes. */
static double lease_left_ms(const struct pl_node *node, uint64_t until_ns)
{
    uint64_t now_ns = pl_clock_monotonic_ns(&node->options.clock);

    return until_ns == UINT64_MAX ? -1 : until_ns > now_ns ? (double)((until_ns - now_ns) / 1000000) : 0;
}

static void add_cross_group_stats(cJSON *json, const struct pl_cross_group_stats *stats)
{
    cJSON_AddNumberToObject(json, "index_queued", (double)stats->outbox.records);
    cJSON_AddNumberToObject(json, "index_queued_bytes", (double)stats->outbox.bytes);
    cJSON_AddNumberToObject(json, "index_lag_ms", (double)stats->outbox.lag_ms);
    cJSON_AddNumberToObject(json, "locks", stats->locks);
    cJSON_AddNumberToObject(json, "lock_waits", (double)stats->lock_waits);
    cJSON_AddNumberToObject(json, "commit_attempts", (double)stats->attempts);
    cJSON_AddNumberToObject(json, "commit_retries", (double)stats->retries);
    cJSON_AddNumberToObject(json, "unresolved_commits", stats->unresolved);
}

static void add_member_stats(cJSON *json, struct pl_node *node, struct pl_replica *replica,
                             const struct totals *totals)
{
    const struct pl_node_roster *roster = &node->cluster.roster;
    struct pl_shard_stats shard = totals->shard;
    struct pl_leader leader = pl_role_leader(&node->role);

    cJSON_AddStringToObject(json, "role",
                            totals->replica_count == 0                 ? "spare"
                            : leader.node == pl_node_facts(node)->node ? "leader"
                                                                       : "follower");
    cJSON_AddBoolToObject(json, "has_leader", leader.node != 0);
    cJSON_AddNumberToObject(json, "term", (double)(replica == NULL ? leader.term : shard.term));
    cJSON_AddNumberToObject(json, "elections",
                            replica == NULL ? 0 : (double)(shard.term - replica->opened_term));
    cJSON_AddNumberToObject(json, "applied_entry", (double)shard.applied_entry);
    cJSON_AddNumberToObject(json, "lag_entries", (double)totals->lag_entries);
    cJSON_AddNumberToObject(json, "lag_ms", (double)totals->lag_ms);
    cJSON_AddNumberToObject(json, "lease_ms", lease_left_ms(node, shard.lease_ns));
    cJSON_AddNumberToObject(json, "log_kept_bytes", (double)totals->log_kept_bytes);
    if (roster->copies != NULL)
        cJSON_AddNumberToObject(json, "copies_under_way", roster->copies(roster->state));
    if (node->cluster.clock_in_doubt != NULL)
        cJSON_AddBoolToObject(json, "clock_in_doubt", atomic_load(node->cluster.clock_in_doubt));
    if (!pl_role_is_ring(&node->role))
        return;
    cJSON_AddNumberToObject(json, "replicas", totals->replica_count);
    cJSON_AddNumberToObject(json, "order_waits", (double)atomic_load(&node->order_waits));
    add_cross_group_stats(json, &shard.cross_group);
}

void pl_node_count_order_wait(struct pl_node *node)
{
    atomic_fetch_add_explicit(&node->order_waits, 1, memory_order_relaxed);
}

static int add_node_stats(cJSON *json, struct pl_node *node, struct pl_replica *replica)
{
    struct totals totals = totals_of(node, replica);
    struct pl_host *host = replica == NULL ? NULL : replica->owner;
    int rc;

    add_stats(json, node, &totals);
    if (node->options.cluster != NULL)
        add_member_stats(json, node, replica, &totals);
    rc = host == NULL ? 0 : pl_tasks_stats(host->tasks, json);
    return rc != 0 ? rc : pl_procedures_stats(&node->procedure_counts, json);
}

/* ---- a table ------------------------------------------------------------------------------------------ */

/* A list of JSON objects. Without memory, later ones are left out. */
struct list {
    cJSON *json;
    bool whole;
};

static void show_failure(void *state, const struct pl_script_failure *failure)
{
    struct list *list = state;
    cJSON *at = cJSON_CreateObject();

    list->whole = list->whole && at != NULL && cJSON_AddItemToArray(list->json, at) &&
                  cJSON_AddStringToObject(at, "function", failure->function) != NULL &&
                  cJSON_AddStringToObject(at, "event", failure->event) != NULL &&
                  cJSON_AddNumberToObject(at, "times", (double)failure->count) != NULL &&
                  cJSON_AddNumberToObject(at, "last_at", (double)failure->last_ms / 1000) != NULL &&
                  cJSON_AddStringToObject(at, "error", failure->sentence) != NULL;
}

/* Add the last errors of the table's functions since the start. Nothing is added when there were none. */
static int add_errors(cJSON *json, struct pl_node *node, struct pl_bytes table)
{
    struct list list = { .json = cJSON_CreateArray(), .whole = true };

    if (list.json == NULL)
        return PL_ENOMEM;
    pl_script_log_failures(node->script_log, table, show_failure, &list);
    if (cJSON_GetArraySize(list.json) > 0)
        cJSON_AddItemToObject(json, "errors", list.json);
    else
        cJSON_Delete(list.json);
    return list.whole ? 0 : PL_ENOMEM;
}

/* NULL: there is no memory for a snapshot, and the lag is left out. */
static struct pl_snapshot *stream_snapshot(struct pl_attachment *attachment)
{
    struct pl_feed_source source;

    return pl_attachment_feed_source(attachment, &source) == 0 ? source.snapshot : NULL;
}

static int add_table_stats(cJSON *json, struct pl_attachment *attachment, struct pl_host *host,
                           struct pl_bytes name, struct pl_span span)
{
    struct pl_replica *replica = host->replica;
    struct pl_node *node = host->node;
    struct pl_tables *tables = pl_replica_tables(replica);
    struct pl_table *table = pl_tables_find(tables, name);
    int rc = 0;

    if (table != NULL) {
        rc = pl_table_stats(table, replica->counters, span, replica->left_out, &node->hot_keys,
                            &node->options.clock, json);
        if (rc == 0)
            rc = pl_triggers_stats(host->triggers, table, replica->counters, span,
                                   stream_snapshot(attachment), json);
        if (rc == 0)
            rc = add_errors(json, node, name);
    }
    pl_tables_unref(tables);
    return rc;
}

/* ---- the reply ---------------------------------------------------------------------------------------- */

/* Frees `json`. */
static void print(cJSON *json, int rc, struct pl_buf *out)
{
    char *text = rc == 0 ? cJSON_PrintUnformatted(json) : NULL;

    if (text != NULL)
        pl_buf_append_bytes(out, pl_str(text));
    else
        out->failed = true;
    cJSON_free(text);
    cJSON_Delete(json);
}

void pl_node_stats(struct pl_attachment *attachment, struct pl_bytes name, struct pl_buf *out)
{
    struct pl_replica *replica = pl_attachment_replica(attachment);
    cJSON *json = cJSON_CreateObject();
    int rc = 0;

    if (name.len == 0)
        rc = add_node_stats(json, pl_attachment_node(attachment), replica);
    else if (replica != NULL)
        rc = add_table_stats(
            json, attachment, replica->owner, name,
            (struct pl_span){ 0, (uint16_t)(pl_attachment_node(attachment)->partition_count - 1) });
    print(json, rc, out);
}

int pl_node_metrics_part(struct pl_attachment *attachment, struct pl_bytes name, struct pl_span span,
                         struct pl_buf *out)
{
    struct pl_host *host = pl_attachment_replica(attachment)->owner;
    cJSON *json = cJSON_CreateObject();
    int rc = json == NULL ? PL_ENOMEM : add_table_stats(json, attachment, host, name, span);

    if (rc == 0)
        rc = pl_metrics_write_part(json, pl_node_facts(host->node)->node, out);
    cJSON_Delete(json);
    return rc;
}
