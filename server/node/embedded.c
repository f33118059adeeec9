/* SPDX-License-Identifier: MIT */
#include "node/embedded.h"

#include "base/folder.h"
#include "engine/script/modules/pack.h"
#include "engine/shard/backup/backup.h"
#include "engine/shard/maintain.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/turn.h"
#include "node/internal.h"
#include "node/node_clock.h"
#include "storage/disk/backup_block.h"

/* Without threads the shard is between two turns whenever the program runs, so it can be used directly. */
struct visit {
    struct pl_driver_job job;
    struct pl_shard *shard;
};

static void note_shard(struct pl_shard *shard, struct pl_driver_job *job)
{
    pl_container_of(job, struct visit, job)->shard = shard;
}

/* This also lets the shard finish what it can. */
struct pl_shard *pl_node_idle_shard(struct pl_node *node)
{
    struct visit visit = { .job.body = note_shard };

    PL_ASSERT(!node->options.threads && node->options.cluster == NULL);
    pl_driver_run(node->host->replica->driver, &visit.job);
    return visit.shard;
}

const struct pl_call_checker *pl_node_call_checker(struct pl_node *node)
{
    return pl_script_checker(pl_shard_script(pl_node_idle_shard(node)));
}

int pl_node_apply_program(struct pl_attachment *attachment, pl_node_done_fn done, void *state,
                          bool *has_switched, struct pl_reason *why)
{
    struct pl_node *node = pl_attachment_node(attachment);
    struct pl_shard *shard = pl_node_idle_shard(node);
    uintptr_t before = (uintptr_t)pl_shard_script(shard); /* the next one is made while this one exists */
    struct pl_buf packed = { 0 };
    int rc = pl_host_add_triggers(node->host, why);

    pl_buf_append_bytes(&packed, pl_shard_packed_modules(shard));
    if (packed.len == 0)
        pl_pack_begin(&packed);
    if (rc == 0)
        rc = pl_buf_status(&packed);
    if (rc == 0)
        rc = pl_node_reload(attachment, pl_buf_view(&packed), done, state);
    pl_buf_deinit(&packed);
    *has_switched = (uintptr_t)pl_shard_script(shard) != before;
    return rc;
}

/* ---- shared syncs ----------------------------------------------------------------------------------- */

void pl_node_flush_unsynced(struct pl_attachment *attachment)
{
    struct pl_shard *shard = pl_node_idle_shard(pl_attachment_node(attachment));

    pl_shard_defer_syncs(shard, true);
    pl_shard_join_puts(shard, true);
    pl_attachment_flush(attachment);
    pl_shard_join_puts(shard, false);
    pl_shard_defer_syncs(shard, false);
}

int pl_node_sync(struct pl_node *node)
{
    struct pl_shard_stats stats;

    pl_shard_force_sync(pl_node_idle_shard(node));
    stats = pl_shard_stats(pl_node_idle_shard(node));
    return stats.journal_durable >= stats.applied_position ? 0 : PL_EUNSURE;
}

/* ---- timed work ------------------------------------------------------------------------------------- */

bool pl_node_run_timed_work(struct pl_node *node)
{
    struct pl_shard *shard = pl_node_idle_shard(node);
    uint64_t changes = pl_shard_stats(shard).changes;

    pl_shard_hasten_timed_work(shard);
    return pl_shard_stats(pl_node_idle_shard(node)).changes != changes;
}

void pl_node_set_wait(struct pl_node *node, uint32_t wait_ms)
{
    pl_tasks_set_wait(node->host->tasks, wait_ms);
}

static bool has_ttl(struct pl_node *node)
{
    struct pl_tables *tables = pl_node_tables(node);
    bool found = false;

    for (uint32_t i = 0; i < tables->count; i++)
        found = found || tables->tables[i]->ttl_attribute.len > 0;
    pl_tables_unref(tables);
    return found;
}

void pl_node_delete_expired(struct pl_node *node)
{
    while (has_ttl(node) && pl_node_run_timed_work(node))
        continue;
}

void pl_node_store_clock_step(struct pl_node *node)
{
    if (!pl_trusted_clock_believes_steps(&node->trust) && pl_trusted_clock_step_ms(&node->trust) > 0)
        pl_node_write_clock_file(node);
}

uint64_t pl_node_expiry_period_ms(const struct pl_node *node)
{
    return node->options.settings.ttl_sweep_ms;
}

uint64_t pl_node_timed_work_ms(struct pl_node *node)
{
    const struct pl_engine_settings *settings = &node->options.settings;
    uint64_t due_ms = pl_shard_compaction_wait_ms(pl_node_idle_shard(node));
    struct pl_shard_stats stats = pl_driver_stats(node->host->replica->driver);

    if (has_ttl(node) && settings->ttl_sweep_ms < due_ms)
        due_ms = settings->ttl_sweep_ms;
    if (settings->sync.mode == PL_SYNC_INTERVAL && stats.journal_durable < stats.journal_end &&
        settings->sync.interval_ms < due_ms)
        return settings->sync.interval_ms;
    return due_ms;
}

/* ---- backups ---------------------------------------------------------------------------------------- */

/* The file gets `bytes`, and then the blocks of `source`, if there is one. `bytes` is their scratch memory. */
static int write_file(const char *folder, const char *name, struct pl_buf *bytes, struct pl_backup *source,
                      struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_file *file = NULL;
    bool is_last = source == NULL;
    uint64_t offset = 0;
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", folder, name);

    if (rc == 0)
        rc = pl_disk_open(&disk, path, PL_DISK_WRITE | PL_DISK_CREATE, &file, why);
    while (rc == 0) {
        rc = pl_disk_write(&disk, file, bytes->data, bytes->len, offset, why);
        offset += bytes->len;
        if (rc != 0 || is_last)
            break;
        rc = pl_backup_read(source, bytes, &is_last);
    }
    if (rc == 0)
        rc = pl_disk_sync(&disk, file, why);
    pl_disk_close(&disk, file);
    return rc;
}

static int fill(struct pl_node *node, const char *folder, struct pl_reason *why)
{
    struct pl_backup *source = NULL;
    struct pl_buf bytes = { 0 };
    int rc = pl_backup_open(pl_node_idle_shard(node), pl_str(""), &bytes, &source, why);

    if (rc == 0)
        rc = write_file(folder, PL_BACKUP_MANIFEST, &bytes, NULL, why);
    pl_buf_clear(&bytes);
    if (rc == 0)
        rc = write_file(folder, PL_BACKUP_BLOCKS, &bytes, source, why);
    pl_backup_close(source);
    pl_buf_deinit(&bytes);
    return rc;
}

int pl_node_write_backup(struct pl_node *node, const char *path, struct pl_reason *why)
{
    struct pl_new_folder folder;
    int rc = pl_new_folder_open(&folder, path, why);

    return rc != 0 ? rc
                   : pl_new_folder_close(&folder, fill(node, folder.staging, why), PL_BACKUP_MANIFEST, why);
}
