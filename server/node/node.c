/* SPDX-License-Identifier: MIT */
#include "node/internal.h"
#include "node/node_clock.h"
#include "node/node_instance.h"
#include "node/task/errands.h"

#include "base/feature.h"
#include "base/machine.h"
#include "node/space_meter.h"
#include "node/stats.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

/* ---- attachments -------------------------------------------------------------------------------------- */

static void handle_dead_letters(struct pl_replica *replica, struct pl_operation *op)
{
    struct pl_host *host = replica->owner;

    if (host->triggers == NULL)
        op->reply.rc = pl_operation_refuse(
            op, PL_EINVALID, "no %s are run here: %s", op->name == PL_OP_RUN_JOB ? "jobs" : "triggers",
            host->node->options.settings.is_held ? "the server was started with --hold"
                                                 : "there is no scripts directory");
    else
        op->reply.rc = pl_host_start_triggers(host);
    if (op->reply.rc == 0)
        pl_tasks_request(host->tasks, op);
    else
        pl_attachment_return(op, op);
}

static bool handle_call(struct pl_replica *replica, struct pl_operation *op)
{
    return pl_procedures_call(((struct pl_host *)replica->owner)->procedures, op);
}

static void prepare_attachments(struct pl_node *node)
{
    node->attachments = (struct pl_attachment_source){ .node = node,
                                                       .replicas = &node->replicas,
                                                       .watchers = &node->watchers,
                                                       .hot_keys = &node->hot_keys,
                                                       .search_pool = &node->search_pool,
                                                       .logger = node->options.logger,
                                                       .partition_count = node->partition_count,
                                                       .clock = node->options.clock,
                                                       .threads = node->options.threads,
                                                       .dead_letters = handle_dead_letters,
                                                       .metrics = pl_node_metrics_part,
                                                       .call = handle_call,
                                                       .tables = pl_node_tables,
                                                       .tell_leader = pl_node_tell_leader };
}

int pl_node_attach_to(struct pl_node *node, uint16_t group, void (*wake)(void *state), void *state,
                      struct pl_attachment **out)
{
    return pl_attachment_open(&node->attachments, group, wake, state, out);
}

int pl_node_attach(struct pl_node *node, void (*wake)(void *state), void *state, struct pl_attachment **out)
{
    return pl_node_attach_to(node, PL_META_GROUP, wake, state, out);
}

/* ---- opening ------------------------------------------------------------------------------------------ */

static int open_dir(struct pl_node *node, struct pl_reason *why)
{
    const struct pl_node_cluster *cluster = &node->cluster;
    struct pl_datadir_options options = { .random = node->options.random,
                                          .first_features = PL_FEATURES_BASE | PL_FEATURE_NEWEST,
                                          .partition_count = (uint32_t)node->options.settings.partitions };
    int rc = 0;

    /* All that can be refused is, before a directory is made or becomes a member's. */
    if (node->options.cluster != NULL) {
        rc = pl_shard_check_member_settings(&node->options.settings, why);
        options.node = cluster->number != 0 ? cluster->number : PL_DATADIR_ANY_NODE;
        options.name = cluster->name;
        options.cluster = cluster->id;
        options.found = cluster->found;
        options.joins = cluster->joins;
        options.features = cluster->features;
    }
    return rc != 0 ? rc
                   : pl_datadir_open(&node->disk, node->options.settings.path, &options, &node->dir, why);
}

static int open_script_settings(struct pl_node *node, struct pl_reason *why)
{
    int rc;

    if (node->options.settings.script_settings == NULL)
        return 0;
    rc = pl_script_settings_new(&node->script_settings);
    if (rc != 0)
        return rc;
    pl_script_log_hide(node->script_log, node->script_settings);
    return pl_node_read_script_settings(node, why);
}

static int open_parts(struct pl_node *node, struct pl_reason *why)
{
    const struct pl_node_options *options = &node->options;
    int rc = pl_script_log_new(options->script_logger != NULL ? options->script_logger : options->logger,
                               options->clock, &node->script_log);

    if (rc == 0)
        rc = open_script_settings(node, why);
    if (rc == 0)
        rc = pl_errands_new(&(struct pl_errands_options){ .settings = &options->settings,
                                                          .http = options->http,
                                                          .clock = options->clock,
                                                          .log = node->script_log },
                            &node->errands);
    if (rc == 0)
        rc = pl_host_new(node, PL_META_GROUP, &node->host, why);
    if (rc == 0)
        rc = open_dir(node, why);
    if (rc == 0)
        rc =
            pl_fence_file_load(&node->fence_file, &node->disk, pl_datadir_path(node->dir), &node->fence, why);
    if (rc != 0)
        return rc;
    node->partition_count = pl_datadir_facts(node->dir)->partition_count;
    pl_node_read_clock_file(node);
    prepare_attachments(node);
    if (options->cluster != NULL)
        return pl_placement_open(node, why);
    return pl_host_open(node->host, 0, false, why);
}

static bool founds_from_data(struct pl_node *node)
{
    struct pl_datadir_facts facts = { 0 };
    struct pl_reason unused;

    return node->cluster.found &&
           pl_datadir_look(&node->disk, node->options.settings.path, &facts, &unused) == 0 && facts.node == 0;
}

/* A record's id begins with that of its database, and a new cluster draws its own. */
static void warn_of_new_ids(struct pl_node *node)
{
    struct pl_tables *tables = pl_node_tables(node);
    /* Every webhook must be named. */
    struct pl_logger unlimited = pl_logger_without_quota(node->options.logger);

    for (uint32_t t = 0; tables != NULL && t < tables->count; t++) {
        const struct pl_table *table = tables->tables[t];

        for (uint32_t i = 0; i < table->trigger_count; i++)
            if (table->triggers[i].deliver)
                pl_log(&unlimited, PL_LOG_WARN, "a webhook gets new record ids",
                       "trigger %.*s/%.*s: its receiver cannot recognize a record that was first sent before "
                       "--found",
                       (int)table->name.len, table->name.data, (int)table->triggers[i].name.len,
                       table->triggers[i].name.data);
    }
    pl_tables_unref(tables);
}

/* Most of the memory is left to the page cache. Without threads the caller waits for each checkpoint, so they stay short. */
static uint64_t default_memory_bytes(const struct pl_node_options *options)
{
    uint64_t bytes = pl_machine_memory_bytes() / 8 >> 20 << 20;
    uint64_t most = options->threads ? PL_SHARD_MEMORY_BYTES_DEFAULT : PL_SHARD_MEMORY_BYTES_DEFAULT / 8;

    return bytes < most ? bytes : most;
}

static void init_searches(struct pl_node *node)
{
    node->text_keeper = (struct pl_text_keeper){ .limit_bytes = node->options.settings.text_memory_bytes,
                                                 .clock = node->options.clock,
                                                 .logger = node->options.logger,
                                                 .wake = node->options.threads ? pl_search_pool_wake : NULL,
                                                 .state = &node->search_pool };
    pl_text_keeper_init(&node->text_keeper);
    pl_search_pool_init(&node->search_pool, &node->text_keeper);
}

int pl_node_open(const struct pl_node_options *options, struct pl_node **out, struct pl_reason *why)
{
    struct pl_node *node = calloc(1, sizeof *node);
    bool changes_id;
    int rc;

    if (node == NULL)
        return PL_ENOMEM;
    node->options = *options;
    pl_engine_settings_complete(&node->options.settings);
    if (options->settings.memory_bytes == 0)
        node->options.settings.memory_bytes = default_memory_bytes(options);
    if (options->settings.trigger_threads == 0)
        node->options.settings.trigger_threads = pl_workers_default_count(pl_machine_core_count());
    if (options->settings.vector_memory_bytes == 0)
        node->options.settings.vector_memory_bytes = pl_machine_memory_bytes() / 8;
    if (options->settings.text_memory_bytes == 0)
        node->options.settings.text_memory_bytes = pl_machine_memory_bytes() / 4;
    if (options->cluster != NULL)
        node->cluster = *options->cluster;
    pl_node_init_clock(node);
    node->disk = options->disk != NULL ? *options->disk : pl_disk_system();
    node->opened_ns = pl_clock_monotonic_ns(&options->clock);
    pthread_mutex_init(&node->lock, NULL);
    pl_hot_keys_set_init(&node->hot_keys);
    init_searches(node);
    pl_node_limit_fetches(node, SIZE_MAX);
    pl_limiters_init(&node->limiters);
    pl_fence_init(&node->fence);
    pthread_mutex_init(&node->reloading, NULL);
    pl_watchers_init(&node->watchers);
    pl_replica_set_init(&node->replicas);
    pl_role_init(&node->role);
    pl_relay_init(&node->relay);
    changes_id = founds_from_data(node);
    rc = open_parts(node, why);
    if (rc != 0) {
        pl_node_close(node);
        return rc;
    }
    if (changes_id)
        warn_of_new_ids(node);
    pl_node_open_instance(node);
    pl_node_write_last_run(node, false);
    node->has_opened = true;
    *out = node;
    return 0;
}

/* ---- closing ------------------------------------------------------------------------------------------ */

void pl_node_end_triggers(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];

    pl_placement_stop(node->placement);
    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        pl_host_stop_workers(hosts[left]);
}

void pl_node_limit_fetches(struct pl_node *node, size_t bytes)
{
    atomic_store(&node->procedure_counts.fetched_bytes_max, bytes);
}

pl_feature_set pl_node_features(const struct pl_node *node)
{
    return pl_datadir_features(node->dir);
}

void pl_node_limit_searches(struct pl_node *node, size_t bytes)
{
    pl_search_pool_limit(&node->search_pool, bytes);
}

void pl_node_refuse_waiting_searches(struct pl_node *node)
{
    pl_search_pool_refuse_waiting(&node->search_pool);
}

void pl_node_close(struct pl_node *node)
{
    if (node == NULL)
        return;
    pl_space_meter_stop(node);
    if (!node->options.threads) /* it has no ticks that forget the gaps which are stored */
        pl_node_hear_gaps(node, &(struct pl_gap_list){ 0 });
    pl_placement_stop(node->placement);
    pl_host_close(node->host);
    if (node->dir != NULL) {
        pl_node_write_clock_file(node);
        pl_node_tick_fence(node);
    }
    if (node->has_opened)
        pl_node_write_last_run(node, true);
    /* This closes the other groups' hosts, whose text indexes use the pool and the keeper. */
    pl_placement_free(node->placement);
    pl_search_pool_deinit(&node->search_pool);
    pl_text_keeper_deinit(&node->text_keeper);
    pl_errands_free(node->errands);
    pl_script_log_free(node->script_log);
    pl_script_settings_free(node->script_settings);
    pl_datadir_close(node->dir);
    pl_tables_unref(node->copied_tables);
    pl_buf_deinit(&node->missing);
    pl_buf_deinit(&node->applied_ring);
    pl_hot_keys_set_deinit(&node->hot_keys);
    pl_limiters_deinit(&node->limiters);
    pl_fence_deinit(&node->fence);
    pthread_mutex_destroy(&node->lock);
    pthread_mutex_destroy(&node->reloading);
    pl_watchers_deinit(&node->watchers);
    pl_replica_set_deinit(&node->replicas);
    pl_role_deinit(&node->role);
    pl_relay_deinit(&node->relay);
    pl_trusted_clock_deinit(&node->trust);
    pl_pending_gaps_deinit(&node->pending_gaps);
    for (struct pl_group_role *role = node->roles, *next; role != NULL; role = next) {
        next = role->next;
        pl_role_deinit(&role->role);
        free(role);
    }
    free(node);
}

/* ---- while it is open --------------------------------------------------------------------------------- */

void pl_node_tick_log(struct pl_node *node)
{
    pl_script_log_tick(node->script_log);
}

struct pl_fence *pl_node_fence(struct pl_node *node)
{
    return &node->fence;
}

void pl_node_tick_fence(struct pl_node *node)
{
    pl_fence_file_update(&node->fence_file, &node->disk, pl_datadir_path(node->dir), &node->fence);
}

uint32_t pl_node_partition_count(const struct pl_node *node)
{
    return node->partition_count;
}

struct pl_relay *pl_node_relay(struct pl_node *node)
{
    return &node->relay;
}

int pl_node_failed(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    int rc = 0;

    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        rc = rc != 0 ? rc : pl_replica_failed(hosts[left]->replica);
    return rc;
}

struct pl_tables *pl_node_tables(struct pl_node *node)
{
    struct pl_host *host = pl_host_hold(node);
    struct pl_tables *tables;

    if (host != NULL) {
        tables = pl_replica_tables(host->replica);
        pl_host_release(host);
        return tables;
    }
    return pl_node_copied_tables(node);
}

int pl_node_executor(struct pl_node *node, struct pl_executor **out)
{
    return pl_procedures_executor(node->host->procedures, out);
}

uint64_t pl_node_run_triggers(struct pl_node *node, uint32_t time_ms)
{
    return node->host->triggers == NULL ? UINT64_MAX : pl_tasks_turn(node->host->tasks, time_ms);
}
