/* SPDX-License-Identifier: MIT */
#include "node/host.h"

#include "engine/shard/catalog_state.h"
#include "engine/shard/modules.h"
#include "node/discarded.h"
#include "node/internal.h"

#include <stdlib.h>

enum { SPARE_READERS = 16, MEMBER_FIRST_SEGMENT_BYTES = 16 << 20, SEGMENT_BYTES_MIN = 8 << 20 };

/* ---- what the shard tells ----------------------------------------------------------------------------- */

static void shard_changed(void *state)
{
    struct pl_host *host = state;

    if (atomic_load(&host->node->routing.is_ring)) {
        struct pl_tables *tables = pl_replica_tables(host->replica);

        if (tables != NULL && tables->catalog_version > pl_node_catalog_version(host->node))
            pl_node_copy_tables(host->node, tables);
        else
            pl_tables_unref(tables);
    }
    pl_watchers_notify(&host->node->watchers);
}

/* A member may get modules from its cluster at any time. */
static bool may_run_triggers(const struct pl_node_options *options)
{
    return !options->no_background_work && !options->settings.is_held &&
           (options->settings.scripts != NULL || options->cluster != NULL);
}

/* Workers that get their first trigger are woken for that, and then find these records. */
static void shard_streamed(void *state)
{
    struct pl_host *host = state;

    if (may_run_triggers(&host->node->options) && !pl_triggers_are_defined(host->triggers))
        pl_watchers_notify_except_workers(&host->node->watchers);
    else
        pl_watchers_notify(&host->node->watchers);
}

static void shard_invalidated(void *state)
{
    pl_watchers_notify_except_workers(&((struct pl_host *)state)->node->watchers);
}

/* A further group learns of a RELOAD from the catalog, and loads the modules only afterwards. */
static void follow_triggers(struct pl_host *host, struct pl_shard *shard)
{
    bool leads = pl_lead_term(pl_shard_lead(shard)) != 0;

    pl_triggers_await_modules(host->triggers, !pl_shard_has_modules(shard));
    if (leads &&
        (pl_triggers_are_defined(host->triggers) || pl_tables_have_schedule(pl_shard_catalog(shard)->tables)))
        (void)pl_host_start_triggers(host); /* the next turn tries again */
}

static void follow_procedures(struct pl_host *host, struct pl_shard *shard)
{
    bool has_modules = pl_shard_has_modules(shard);

    pl_procedures_await_modules(host->procedures, !has_modules);
    if (has_modules && pl_shard_catalog_is_applied(shard) && pl_shard_tables_are_taken(shard))
        pl_procedures_set_catalog_version(host->procedures, pl_shard_catalog(shard)->tables->catalog_version);
}

static void tables_changed(void *state, const struct pl_tables *before, const struct pl_tables *after)
{
    struct pl_host *host = state;

    if (host->replica != NULL)
        pl_host_log_discarded(host, before, after);
}

/* The newest tables are not the reload's if that was lost with the lead, but then the catalog has other modules too. */
static bool has_published_reload(struct pl_host *host, struct pl_shard *shard)
{
    struct pl_tables *visible = pl_replica_tables(host->replica), *newest = pl_shard_newest_tables(shard);
    bool is_published = visible == newest && pl_shard_has_modules(shard);

    pl_tables_unref(visible);
    pl_tables_unref(newest);
    return is_published;
}

static void shard_turned(void *state, struct pl_shard *shard)
{
    struct pl_host *host = state;

    if (host->reload_gate.is_closed && has_published_reload(host, shard))
        pl_reload_gate_open(&host->reload_gate);
    if (!host->node->options.no_background_work)
        pl_loader_turn(&host->loader, shard);
    if (host->group != PL_META_GROUP) /* that one leads only with its modules */
        follow_procedures(host, shard);
    if (host->group != PL_META_GROUP && host->triggers != NULL)
        follow_triggers(host, shard);
    if (atomic_load(&host->node->routing.is_ring))
        pl_host_serve_ring(host, shard);
    if (atomic_load(&host->node->pending_readers) > 0)
        pl_watchers_notify(&host->node->watchers);
}

static void shard_finished(void *state, struct pl_operation *first)
{
    struct pl_host *host = state;

    while (first != NULL) {
        struct pl_attachment *attachment = first->origin;
        struct pl_operation *last = first, *next;

        if (attachment == NULL) {
            next = first->next;
            pl_reload_gate_end(&host->reload_gate);
            pl_attachment_post(first->owner); /* a reload's */
            first = next;
            continue;
        }
        while (last->next != NULL && last->next->origin == attachment)
            last = last->next;
        next = last->next;
        pl_attachment_return(first, last);
        first = next;
    }
}

/* ---- opening ------------------------------------------------------------------------------------------ */

static struct pl_workers_options workers_options(struct pl_host *host)
{
    struct pl_node *node = host->node;

    return (struct pl_workers_options){ .attachments = &host->attachments,
                                        .settings = &node->options.settings,
                                        .threads = node->options.threads,
                                        .clock = node->options.clock,
                                        .trust = &node->trust,
                                        .random = node->options.random,
                                        .logger = node->options.logger,
                                        .script_log = node->script_log,
                                        .http = node->options.http,
                                        .errands = node->errands,
                                        .run_lock = &host->run_lock,
                                        .reload_gate = &host->reload_gate,
                                        .relay = &node->relay };
}

static int new_triggers(struct pl_host *host, struct pl_reason *why)
{
    struct pl_workers_options options = workers_options(host);
    int rc = pl_triggers_new(&options, &host->triggers);

    return rc != 0 ? rc
                   : pl_tasks_new(&options, host->triggers, host->group == PL_META_GROUP, &host->tasks, why);
}

static int new_workers(struct pl_host *host, struct pl_reason *why)
{
    struct pl_workers_options options = workers_options(host);
    int rc = pl_procedures_new(&options, &host->node->procedure_counts, &host->procedures);

    return rc != 0 || !may_run_triggers(&host->node->options) ? rc : new_triggers(host, why);
}

/* The workers must not be running. */
static void free_host(struct pl_host *host)
{
    pl_replica_free(host->replica);
    pl_loader_close(&host->loader);
    pl_tasks_free(host->tasks);
    pl_triggers_free(host->triggers);
    pl_procedures_free(host->procedures);
    pl_run_lock_deinit(&host->run_lock);
    pl_reload_gate_deinit(&host->reload_gate);
    pl_buf_deinit(&host->defined);
    pl_buf_deinit(&host->findings.all);
    pl_buf_deinit(&host->defined_procedures);
    pl_buf_deinit(&host->procedure_names);
    pl_buf_deinit(&host->code_hashes);
    pthread_mutex_destroy(&host->start_lock);
    pthread_mutex_destroy(&host->lock);
    free(host);
}

int pl_host_new(struct pl_node *node, uint16_t group, struct pl_host **out, struct pl_reason *why)
{
    struct pl_host *host = calloc(1, sizeof *host);
    int rc;

    if (host == NULL)
        return PL_ENOMEM;
    host->node = node;
    host->group = group;
    pthread_mutex_init(&host->start_lock, NULL);
    pthread_mutex_init(&host->lock, NULL);
    pl_run_lock_init(&host->run_lock);
    pl_reload_gate_init(&host->reload_gate);
    rc = new_workers(host, why);
    if (rc == 0)
        rc = pl_loader_open(&host->loader, host, why);
    if (rc != 0) {
        free_host(host);
        return rc;
    }
    *out = host;
    return 0;
}

/*
 * A new segment of the journal is filled with zeros, and a trimmed one is reused as it is. With little memory, checkpoints trim the
 * journal often, so a few small segments are enough. A member keeps its log for longer, because others may need it.
 */
static uint64_t segment_bytes(const struct pl_node *node, uint64_t bytes_max)
{
    uint64_t bytes = bytes_max;

    if (node->options.journal_segment_bytes != 0)
        return node->options.journal_segment_bytes;
    if (pl_datadir_facts(node->dir)->node != 0)
        return bytes;
    while (bytes > node->options.settings.memory_bytes && bytes > SEGMENT_BYTES_MIN)
        bytes /= 2;
    return bytes;
}

static struct pl_shard_options shard_options(struct pl_node *node, uint16_t member_id)
{
    const struct pl_datadir_facts *facts = pl_datadir_facts(node->dir);
    struct pl_shard_options options = { .disk = &node->disk,
                                        .dir = node->dir,
                                        .settings = node->options.settings,
                                        .checkpoint_interval_ms = node->options.checkpoint_interval_ms,
                                        .checkpoint_journal_bytes = node->options.checkpoint_journal_bytes,
                                        .shard_count = &node->shard_count,
                                        .upgrades_data =
                                            !node->options.keeps_format && !node->options.read_only,
                                        .has_regions = node->options.settings.regions != NULL,
                                        .purge_period_ms =
                                            (uint32_t)node->options.settings.tombstone_round_ms,
                                        .shrinks_journal = node->options.shrinks_journal,
                                        .clock = node->options.clock,
                                        .logger = node->options.logger,
                                        .trust = &node->trust,
                                        .pending_gaps = &node->pending_gaps,
                                        .fence = &node->fence,
                                        .text_keeper = &node->text_keeper,
                                        .founders = node->cluster.founders,
                                        .feature_check = node->cluster.feature_check,
                                        .copy_bytes_per_second = node->cluster.copy_bytes_per_second,
                                        .routing = &node->routing,
                                        .run = node->cluster.run,
                                        .is_admitted = node->cluster.is_admitted,
                                        .slack_ms = node->cluster.slack_ms,
                                        .vote_check = node->cluster.vote_check,
                                        .member_id = member_id,
                                        .joins = facts->joined || member_id != facts->node };

    options.settings.is_held |= node->options.fills_indexes;
    /* An attachment has two readers: for requests, and for the streams that it reads. */
    options.recovery.store.readers_max =
        2 * (node->options.reader_count + 3 * PL_WORKERS_MAX) + PL_SEARCH_THREADS_MAX + SPARE_READERS;
    options.recovery.store.map_bytes = node->options.map_bytes;
    options.recovery.store.logger = node->options.logger;
    options.recovery.store.read_only = node->options.read_only;
    options.recovery.rescue = node->options.rescue;
    options.recovery.journal.random = node->options.random;
    options.recovery.dirty_bytes_max = node->options.transaction_bytes_max;
    options.recovery.journal.segment_bytes = segment_bytes(node, PL_JOURNAL_SEGMENT_BYTES);
    options.recovery.logger = node->options.logger;
    /* A new cluster is often filled at once, and nobody should wait for a member that makes room. */
    if (facts->node != 0)
        options.recovery.journal.first_segment_bytes = MEMBER_FIRST_SEGMENT_BYTES;
    return options;
}

static int open_replica(struct pl_host *host, uint16_t member_id, bool founds, struct pl_reason *why)
{
    struct pl_node *node = host->node;
    struct pl_replica_options options = {
        .shard = shard_options(node, member_id),
        .transport = node->cluster.transport,
        .callbacks = { .finished = shard_finished,
                       .changed = shard_changed,
                       .streamed = shard_streamed,
                       .invalidated = shard_invalidated,
                       .turned = shard_turned,
                       .state = host },
        .role = pl_node_role_in(node, host->group),
        .routing = &node->routing,
        .requested_ns = &node->hot_keys.noted_ns,
        .threads = node->options.threads,
    };
    int rc;

    options.shard.table_observer.changed = tables_changed;
    options.shard.table_observer.state = host;
    if (node->options.cluster != NULL)
        options.shard.limiters = &node->limiters;
    if (host->group != PL_META_GROUP) {
        options.shard.number = host->group;
        options.shard.founders = (struct pl_members){ 0 };
        options.shard.joins = !founds;
        /* A node has several of these journals, and each fills its next segment with zeroes ahead of need. */
        options.shard.recovery.journal.segment_bytes = segment_bytes(node, MEMBER_FIRST_SEGMENT_BYTES);
    }
    rc = options.role == NULL ? PL_ENOMEM : pl_replica_open(&options, &host->replica, why);
    if (rc == 0)
        rc = pl_loader_start(&host->loader, pl_replica_shard(host->replica), why);
    if (rc != 0)
        return rc;
    if (node->options.no_background_work && !node->options.fills_indexes)
        pl_shard_stop_background_work(pl_replica_shard(host->replica));
    return pl_replica_start(host->replica, why);
}

int pl_host_start_triggers(struct pl_host *host)
{
    const struct pl_node *node = host->node;
    const struct pl_datadir_facts *facts = pl_datadir_facts(node->dir);
    int rc = 0;

    if (!atomic_load(&host->may_start))
        return 0;
    pthread_mutex_lock(&host->start_lock);
    if (atomic_load(&host->may_start)) {
        uint64_t database_id = pl_get_be64(facts->node != 0 ? facts->cluster : facts->id);

        rc = pl_triggers_start(host->triggers, database_id);
        if (rc == 0)
            rc = pl_tasks_start(host->tasks, database_id, &host->node->trust);
        atomic_store(&host->may_start, rc != 0);
    }
    pthread_mutex_unlock(&host->start_lock);
    return rc;
}

static int open_triggers(struct pl_host *host)
{
    int rc = pl_triggers_open(host->triggers);

    atomic_store(&host->may_start, rc == 0);
    return rc == 0 && host->group == PL_META_GROUP ? pl_host_start_triggers(host) : rc;
}

/* After a failure none is running. */
static int start_workers(struct pl_host *host)
{
    int rc;

    host->attachments = host->node->attachments;
    host->attachments.replica = host->replica;
    rc = host->triggers == NULL ? 0 : open_triggers(host);
    if (rc != 0)
        pl_host_stop_workers(host);
    return rc;
}

int pl_host_add_triggers(struct pl_host *host, struct pl_reason *why)
{
    int rc;

    if (host->triggers != NULL)
        return 0;
    rc = new_triggers(host, why);
    if (rc == 0)
        rc = open_triggers(host);
    if (rc == 0)
        return 0;
    atomic_store(&host->may_start, false);
    pl_tasks_stop(host->tasks);
    pl_triggers_stop(host->triggers);
    pl_tasks_free(host->tasks);
    pl_triggers_free(host->triggers);
    host->tasks = NULL;
    host->triggers = NULL;
    return rc;
}

int pl_host_open(struct pl_host *host, uint16_t member_id, bool founds, struct pl_reason *why)
{
    int rc = open_replica(host, member_id, founds, why);

    if (rc == 0)
        rc = start_workers(host);
    if (rc != 0) {
        pl_replica_free(host->replica);
        host->replica = NULL;
        return rc;
    }
    if (host->group == PL_META_GROUP)
        pl_host_warn_of_missing_modules(host);
    pl_replica_set_add(&host->node->replicas, host->replica);
    return 0;
}

/* ---- using and closing -------------------------------------------------------------------------------- */

struct pl_host *pl_host_hold_group(struct pl_node *node, uint16_t group)
{
    struct pl_replica *replica = pl_replica_set_get(&node->replicas, group);

    return replica == NULL ? NULL : replica->owner;
}

struct pl_host *pl_host_hold(struct pl_node *node)
{
    return pl_host_hold_group(node, PL_META_GROUP);
}

uint32_t pl_host_hold_all(struct pl_node *node, struct pl_host *out[PL_RING_HELD_MAX])
{
    struct pl_replica *replicas[PL_RING_HELD_MAX];
    uint32_t count = pl_replica_set_get_all(&node->replicas, replicas);

    for (uint32_t i = 0; i < count; i++)
        out[i] = replicas[i]->owner;
    return count;
}

void pl_host_release(struct pl_host *host)
{
    if (host != NULL)
        pl_replica_set_put(&host->node->replicas, host->replica);
}

void pl_host_stop_workers(struct pl_host *host)
{
    pthread_mutex_lock(&host->start_lock);
    atomic_store(&host->may_start, false);
    pthread_mutex_unlock(&host->start_lock);
    atomic_store(&host->loader.is_stopping, true);
    pl_procedures_stop(host->procedures);
    pl_tasks_stop(host->tasks);
    pl_triggers_stop(host->triggers);
}

static void close_replica(struct pl_host *host)
{
    struct pl_reason why = { 0 };
    int rc;

    pl_replica_set_remove(&host->node->replicas, host->replica);
    pl_host_stop_workers(host);
    rc = pl_replica_stop(host->replica, &why);
    if (rc != 0)
        pl_log(host->node->options.logger, PL_LOG_WARN, "no last checkpoint",
               "%s; the next start replays the journal", pl_reason_text(&why, rc));
}

void pl_host_close(struct pl_host *host)
{
    if (host == NULL)
        return;
    if (host->replica != NULL)
        close_replica(host);
    free_host(host);
}
