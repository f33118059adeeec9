/* SPDX-License-Identifier: MIT */
#include "node/loader.h"

#include "engine/script/modules/pack.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/upgrade.h"
#include "node/internal.h"

/* ---- the thread ------------------------------------------------------------------------------------- */

static void *load(void *arg)
{
    struct pl_loader *loader = arg;

    /* A set from the catalog may need settings that were added since the start. */
    loader->rc = loader->hash != 0 ? pl_node_read_script_settings(loader->host->node, &loader->why) : 0;
    if (loader->rc == 0)
        loader->rc = pl_scripts_load(&loader->scripts, loader->host, &loader->why);
    atomic_store(&loader->done, true);
    return NULL;
}

/* `rc` is the result of reading the set. After a failure the loading is done at once. */
static void begin_loading(struct pl_loader *loader, int rc)
{
    atomic_store(&loader->done, false);
    if (rc == 0)
        rc = pl_driver_thread(&loader->thread, "pl-scripts", load, loader);
    loader->running = rc == 0;
    if (rc != 0) {
        loader->rc = rc;
        atomic_store(&loader->done, true);
    }
}

static int end_loading(struct pl_loader *loader)
{
    if (loader->running)
        pthread_join(loader->thread, NULL);
    loader->running = false;
    atomic_store(&loader->done, false);
    return loader->rc;
}

static const char *failure(const struct pl_loader *loader)
{
    return pl_reason_text(&loader->why, loader->rc);
}

void pl_loader_close(struct pl_loader *loader)
{
    end_loading(loader);
    pl_scripts_deinit(&loader->scripts);
}

/* ---- the catalog's modules -------------------------------------------------------------------------- */

/* The group's writes wait for this, so the workers' Lua states are left to the workers. */
static void begin_stored(struct pl_loader *loader, struct pl_shard *shard)
{
    const struct pl_node_options *options = &loader->host->node->options;

    if (options->threads) {
        loader->scripts.trigger_scripts.lazy_count = (uint32_t)options->settings.trigger_threads;
        loader->scripts.procedure_scripts.lazy_count = pl_procedures_thread_count(&options->settings);
    }
    loader->hash = pl_shard_catalog_modules(shard);
    loader->why.text[0] = '\0';
    begin_loading(loader, pl_shard_read_modules(shard, &loader->scripts.packed));
}

static void end_stored(struct pl_loader *loader, struct pl_shard *shard)
{
    if (end_loading(loader) != 0)
        pl_shard_fail_modules(shard, loader->hash,
                              atomic_load(&loader->is_stopping) ? NULL : failure(loader));
    else if (pl_shard_take_modules(shard, loader->hash, loader->scripts.script))
        pl_scripts_switch(&loader->scripts, loader->host);
    pl_scripts_deinit(&loader->scripts);
}

static void warn_of_own(const struct pl_loader *loader, const char *sentence)
{
    pl_log(loader->host->node->options.logger, PL_LOG_WARN, "kept the cluster's Lua modules",
           "--scripts %s: %s", loader->host->node->options.settings.scripts, sentence);
}

/* Not before it has caught up: the cluster may have been given the same files while this node was down. */
static void compare_own(struct pl_loader *loader, const struct pl_shard *shard)
{
    struct pl_shard_stats stats = pl_shard_stats(shard);
    uint64_t stored = pl_shard_catalog_modules(shard);

    if (stored == 0 || (!stats.leads && stats.current_ns == 0))
        return;
    if (stored != loader->own_hash)
        warn_of_own(loader, "its files differ from them; RELOAD on this node makes these files the "
                            "cluster's, unless they are older");
    loader->own_hash = 0;
}

void pl_loader_turn(struct pl_loader *loader, struct pl_shard *shard)
{
    if (loader->own_hash != 0)
        compare_own(loader, shard);
    if (atomic_load(&loader->done))
        end_stored(loader, shard);
    else if (!loader->running && pl_shard_wants_modules(shard))
        begin_stored(loader, shard);
}

/* ---- starting --------------------------------------------------------------------------------------- */

/* Then it can do without its own files, and a mistake in them must not keep it out of its cluster. */
static bool may_have_stored(const struct pl_node *node)
{
    struct pl_datadir_facts facts;

    if (node->options.cluster == NULL)
        return false;
    return node->cluster.joins ||
           (pl_datadir_look(&node->disk, node->options.settings.path, &facts, NULL) == 0 && facts.node != 0);
}

/* A database without a directory has accepted no code. Its start must fail before it makes one. */
static int refuse_findings_if_new(struct pl_loader *loader)
{
    const struct pl_node *node = loader->host->node;
    const struct pl_findings *findings = pl_script_findings(loader->scripts.script);
    struct pl_datadir_facts facts;

    if (pl_findings_count(findings) == 0 || may_have_stored(node) ||
        pl_datadir_look(&node->disk, node->options.settings.path, &facts, NULL) == 0)
        return 0;
    loader->rc = pl_reason_set(&loader->why, PL_ECONFIG, "%s", pl_findings_at(findings, 0)->message.text);
    return loader->rc;
}

int pl_loader_open(struct pl_loader *loader, struct pl_host *host, struct pl_reason *why)
{
    const struct pl_node *node = host->node;
    const char *path = node->options.settings.scripts;
    int rc = 0;

    loader->host = host;
    if (host->group != PL_META_GROUP)
        return 0;
    if (path != NULL)
        rc = pl_scripts_read(&loader->scripts, path, &loader->why);
    else if (node->options.cluster != NULL && !node->options.no_background_work)
        pl_pack_begin(&loader->scripts.packed); /* a founder without modules decides that there are none */
    else
        return 0;
    begin_loading(loader, rc);
    rc = end_loading(loader);
    if (rc == 0)
        rc = refuse_findings_if_new(loader);
    if (rc == 0)
        return 0;
    if (rc == PL_ENOMEM || path == NULL || !may_have_stored(node))
        return pl_reason_set(why, rc, "%s", failure(loader));
    warn_of_own(loader, failure(loader));
    pl_scripts_deinit(&loader->scripts);
    return 0;
}

/* Turn the shard until `op` is finished. It is the only operation, and the shard has no driver yet. */
static int finish_load(struct pl_shard *shard, struct pl_operation *op, struct pl_reason *why)
{
    while (pl_shard_take(shard) == NULL) {
        int rc = 0;

        pl_shard_turn(shard);
        if (pl_shard_wants_sync(shard)) {
            rc = pl_shard_run_sync(shard, why);
            pl_shard_end_sync(shard, rc, why);
        }
        pl_shard_apply(shard);
        if (rc != 0)
            return rc;
        if (pl_shard_wants_apply(shard))
            return PL_ENOMEM;
    }
    return op->reply.rc == 0 ? 0 : pl_reason_set(why, op->reply.rc, "%s", pl_reply_sentence(&op->reply));
}

/* The definitions become tables before the shard does anything else. */
static int start_alone(struct pl_loader *loader, struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_ALTER);
    rc = pl_scripts_install(&loader->scripts, loader->host, shard, &op);
    if (rc == 0) {
        rc = finish_load(shard, &op, why);
    } else {
        pl_reason_set(why, rc, "%s", pl_reason_text(op.reply.why, rc));
        rc = rc == PL_EINVALID ? PL_ECONFIG : rc;
    }
    pl_operation_deinit(&op);
    pl_scripts_deinit(&loader->scripts);
    return rc;
}

/* The catalog may just have got the base, and nobody drives the shard yet. */
static int start_without_modules(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    if (pl_shard_catalog_is_applied(shard))
        return 0;
    pl_operation_init(&op, PL_OP_ALTER);
    pl_shard_finish_when_durable(shard, &op);
    rc = finish_load(shard, &op, why);
    pl_operation_deinit(&op);
    return rc;
}

static void start_member(struct pl_loader *loader, struct pl_shard *shard)
{
    if (loader->scripts.script != NULL) {
        if (!pl_pack_is_empty(pl_buf_view(&loader->scripts.packed)))
            loader->own_hash = pl_pack_hash(pl_buf_view(&loader->scripts.packed));
        atomic_store(&loader->host->node->files_hash, loader->own_hash);
        pl_shard_start_modules(shard, loader->scripts.script, &loader->scripts.packed);
        pl_scripts_switch(&loader->scripts, loader->host);
        pl_scripts_deinit(&loader->scripts);
    }
    if (pl_shard_wants_modules(shard)) {
        begin_stored(loader, shard);
        end_stored(loader, shard);
    }
}

int pl_loader_start(struct pl_loader *loader, struct pl_shard *shard, struct pl_reason *why)
{
    if (pl_shard_lead(shard) == NULL) {
        pl_shard_begin_with_base(shard);
        return loader->scripts.script == NULL ? start_without_modules(shard, why)
                                              : start_alone(loader, shard, why);
    }
    if (!loader->host->node->options.no_background_work)
        start_member(loader, shard);
    return 0;
}
