/* SPDX-License-Identifier: MIT */
#include "engine/shard/health.h"

#include "base/timed_wait.h"
#include "engine/maintenance/scheduler.h"
#include "engine/shard/applier.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"
#include "storage/store/findings.h"
#include "storage/store/flush.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SPACE_INTERVAL_MS = 250,
    SPACE_INTERVAL_BYTES = 1 << 20,
    TIGHT_INTERVAL_BYTES = 32 << 10, /* of small writes, which can need a MiB of pages */
    CHECK_FILES_MS = 200,
    READ_ERROR_MS =
        10000, /* a follower rarely reads its journal, so it cannot tell when an error has passed */
};

struct pl_health {
    int failed; /* the first failure, or 0 */
    struct pl_reason failed_why;
    bool is_stuck;
    int starved; /* PL_EFULL, PL_ENOMEM, PL_ECORRUPT or 0 */
    bool is_full;
    uint64_t space_ns;       /* when a tick last measured the free space */
    uint64_t space_position; /* how much of the journal was applied at the last measurement */

    enum pl_shard_health disk;
    uint64_t read_failed_ns; /* when reading the journal last gave an I/O error; 0: never */
    uint64_t files_checked_ns;
    bool files_missing; /* the store or the journal was deleted while open */
    bool is_rejected;
    bool has_reported_damage;
    uint64_t refused_span; /* that the log has named last */
};

struct pl_health *pl_health_new(void)
{
    return calloc(1, sizeof(struct pl_health));
}

void pl_health_free(struct pl_health *health)
{
    free(health);
}

/* ---- failures ----------------------------------------------------------------------------------------- */

void pl_shard_fail(struct pl_shard *shard, int rc, const struct pl_reason *why)
{
    struct pl_health *health = shard->health;

    if (health->failed != 0)
        return;
    health->failed = rc;
    pl_reason_set(&health->failed_why, rc, "%s", pl_reason_text(why, rc));
    pl_log(shard->options.logger, PL_LOG_ERROR, "the shard has failed", "%s", health->failed_why.text);
    pl_shard_tell_flushed(shard, rc);
}

int pl_shard_failed(const struct pl_shard *shard, const char **sentence)
{
    if (sentence != NULL)
        *sentence = shard->health->failed_why.text;
    return shard->health->failed;
}

bool pl_shard_has_failed(const struct pl_shard *shard)
{
    return shard->health->failed != 0;
}

void pl_shard_set_stuck(struct pl_shard *shard, bool is_stuck)
{
    shard->health->is_stuck = is_stuck;
}

bool pl_shard_is_stuck(const struct pl_shard *shard)
{
    return shard->health->is_stuck;
}

int pl_shard_check_running(const struct pl_shard *shard)
{
    if (shard->health->failed != 0)
        return PL_EREADONLY;
    return shard->health->is_stuck ? PL_ENOMEM : 0;
}

/* Writers wait for a flush that is only slow. A starved flush may never end, so they are refused. */
int pl_shard_check_writable(const struct pl_shard *shard)
{
    int rc = pl_shard_check_running(shard);

    if (rc != 0 || shard->health->starved == 0)
        return rc;
    if (shard->health->starved == PL_ECORRUPT)
        return PL_EREADONLY;
    return pl_shard_memory_has_room(shard) ? 0 : shard->health->starved;
}

int pl_shard_check_writable_for(const struct pl_shard *shard, const struct pl_operation *op)
{
    if (pl_shard_is_stopped_by_damage(shard) && pl_shard_memory_has_room(shard) &&
        (op->name == PL_OP_DROP || op->name == PL_OP_ALTER ||
         (op->name == PL_OP_RECOVER && op->asked.recovery->action == PL_RECOVERY_DELETE_BACKUP)))
        return pl_shard_check_running(shard);
    return pl_shard_check_writable(shard);
}

/* ---- disk space --------------------------------------------------------------------------------------- */

static void log_space(struct pl_shard *shard, bool full, bool full_here, uint64_t free_bytes)
{
    struct pl_reason backlog = { .text = "" };

    if (full)
        pl_maintenance_name_backlog(shard->maintenance, pl_shard_catalog(shard)->tables, &backlog);
    pl_log(shard->options.logger, PL_LOG_WARN,
           !full                                 ? "there is room again: puts go on"
           : !full_here                          ? "other voters have no room: puts stop"
           : shard->health->starved == PL_ENOMEM ? "memory is short: puts stop"
                                                 : "the disk is full: puts stop",
           "%llu bytes free%s", (unsigned long long)free_bytes, backlog.text);
}

void pl_shard_measure_space(struct pl_shard *shard)
{
    struct pl_health *health = shard->health;
    struct pl_store_room room = { .low = true }; /* deleted files can keep nothing */
    uint64_t needed_bytes;
    bool full_here, full;

    health->space_position = pl_shard_applied(shard)->position;
    if (!health->files_missing && pl_store_room(shard->files.store, &room) != 0)
        return;
    pl_shard_set_memory_limits(shard, &room);
    needed_bytes = pl_shard_memory_disk_bytes(shard);
    pl_journal_leave_free(shard->files.journal, shard->memory_limits.has_runs ? 0 : needed_bytes);
    full_here = room.low || room.disk_free_bytes + room.headroom_bytes + room.reusable_bytes < needed_bytes ||
                pl_journal_full(shard->files.journal) || health->starved != 0;
    pl_group_set_full(shard->group, full_here);
    full = full_here || pl_group_majority_is_full(shard->group, pl_shard_now_ns(shard));
    if (full != health->is_full && health->starved != PL_ECORRUPT)
        log_space(shard, full, full_here, room.disk_free_bytes);
    health->is_full = full;
}

void pl_shard_watch_space(struct pl_shard *shard, uint64_t now_ns)
{
    if (!pl_timed_wait_passed(now_ns, shard->health->space_ns, SPACE_INTERVAL_MS))
        return;
    shard->health->space_ns = now_ns;
    pl_shard_measure_space(shard);
}

void pl_shard_watch_growth(struct pl_shard *shard)
{
    uint64_t bytes = pl_shard_applied(shard)->position - shard->health->space_position;

    if (bytes >= TIGHT_INTERVAL_BYTES &&
        (bytes >= SPACE_INTERVAL_BYTES || pl_shard_memory_outgrows_disk(shard)))
        pl_shard_measure_space(shard);
}

/* What has to be dropped to discard the keyspace `id`. False: nothing can. */
static bool name_owner(const struct pl_tables *tables, uint32_t id, struct pl_reason *out)
{
    const struct pl_table *table;

    for (uint32_t t = 0; id != 0 && (table = pl_tables_stored_at(tables, t)) != NULL; t++) {
        bool is_owner = id == table->id || id == table->expiry_id || id == table->collection_id ||
                        id == table->history.id || id == table->versions_id;

        if (is_owner)
            pl_reason_set(out, 0, "%s %.*s",
                          table->backup.kind == PL_BACKUP_NONE ? "drop the table" : "delete the backups of",
                          (int)table->name.len, table->name.data);
        for (uint32_t i = 0; i < table->index_count && !is_owner; i++) {
            const struct pl_index *index = &table->indexes[i];

            is_owner = id == index->id;
            if (is_owner)
                pl_reason_set(out, 0, "remove the index %.*s/%.*s", (int)table->name.len, table->name.data,
                              (int)index->name.len, index->name.data);
        }
        if (is_owner)
            return true;
    }
    return false;
}

/* CHECK needs a checkpoint, so only this message can tell the operator what to drop. */
static void log_stop_by_damage(struct pl_shard *shard)
{
    uint64_t span = pl_flush_refused_span(shard->files.store);
    struct pl_reason remedy = { .text = "" };
    bool has_owner;

    if (shard->health->starved == PL_ECORRUPT && shard->health->refused_span == span)
        return;
    shard->health->refused_span = span;
    has_owner = name_owner(pl_shard_catalog(shard)->tables, (uint32_t)span, &remedy);
    pl_log(
        shard->options.logger, PL_LOG_ERROR, "the store is damaged: writes stop",
        "a checkpoint needs a damaged page of %s: %s%ssave what is readable with perilune backup --salvage",
        pl_store_path(shard->files.store), remedy.text, has_owner ? ", or " : "");
}

void pl_shard_set_starved(struct pl_shard *shard, int rc)
{
    bool changed = (rc != 0) != (shard->health->starved != 0);

    if (rc == PL_ECORRUPT) {
        log_stop_by_damage(shard);
    } else if (rc == 0 && shard->health->starved == PL_ECORRUPT) {
        pl_log(shard->options.logger, PL_LOG_INFO, "the damage was dropped: writes go on", "file=%s",
               pl_store_path(shard->files.store));
        shard->health->is_full = false;
    }
    shard->health->starved = rc;
    if (changed)
        pl_shard_measure_space(shard);
}

bool pl_shard_is_stopped_by_damage(const struct pl_shard *shard)
{
    return shard->health->starved == PL_ECORRUPT;
}

bool pl_shard_is_starved(const struct pl_shard *shard)
{
    return shard->health->starved != 0;
}

int pl_shard_check_space(const struct pl_shard *shard)
{
    if (!shard->health->is_full)
        return 0;
    return shard->health->starved == PL_ENOMEM ? PL_ENOMEM : PL_EFULL;
}

/* ---- a member's disk ---------------------------------------------------------------------------------- */

bool pl_shard_cannot_extend_journal(const struct pl_shard *shard)
{
    int rc = pl_shard_prepare_error(shard);

    return shard->member && rc != 0 && rc != PL_EFULL && rc != PL_ENOMEM;
}

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Writes to deleted files succeed, so nothing else would notice until the next segment is needed. */
static void check_files(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_health *health = shard->health;

    if (!pl_timed_wait_passed(now_ns, health->files_checked_ns, CHECK_FILES_MS))
        return;
    health->files_checked_ns = now_ns;
    health->files_missing = is_missing(pl_datadir_store_path(shard->options.dir, shard->options.number)) ||
                            is_missing(pl_datadir_journal_path(shard->options.dir, shard->options.number));
}

/* `why` is set when a problem begins. */
static enum pl_shard_health diagnose(struct pl_shard *shard, uint64_t now_ns, struct pl_reason *why)
{
    struct pl_health *health = shard->health;
    int rc = pl_group_take_read_error(shard->group, why);

    check_files(shard, now_ns);
    if (pl_store_is_corrupt(shard->files.store))
        rc = pl_reason_set(why, PL_ECORRUPT, "%s has a damaged record or page",
                           pl_datadir_store_path(shard->options.dir, shard->options.number));
    else if (health->is_rejected)
        rc = pl_reason_set(why, PL_ECORRUPT, "%s differs from two other replicas that agree",
                           pl_datadir_store_path(shard->options.dir, shard->options.number));
    if (rc == PL_ECORRUPT || health->disk == PL_SHARD_CORRUPT)
        return PL_SHARD_CORRUPT;
    if (health->files_missing) {
        pl_reason_set(why, PL_EIO, "the files in %s were deleted or moved: the disk now counts as full",
                      pl_datadir_path(shard->options.dir));
        return PL_SHARD_FAILING;
    }
    if (rc != 0)
        health->read_failed_ns = now_ns;
    if (health->read_failed_ns != 0 && !pl_timed_wait_passed(now_ns, health->read_failed_ns, READ_ERROR_MS))
        return PL_SHARD_FAILING;
    if (!pl_shard_cannot_extend_journal(shard))
        return PL_SHARD_HEALTHY;
    pl_reason_set(why, PL_EIO, "the next journal segment cannot be created");
    return PL_SHARD_FAILING;
}

void pl_shard_watch_disk(struct pl_shard *shard, uint64_t now_ns)
{
    struct pl_reason why = { 0 };
    enum pl_shard_health health = diagnose(shard, now_ns, &why);

    if (health == shard->health->disk)
        return;
    shard->health->disk = health;
    pl_group_set_unhealthy(shard->group, health != PL_SHARD_HEALTHY);
    if (health == PL_SHARD_HEALTHY)
        pl_log(shard->options.logger, PL_LOG_INFO, "this node is healthy again", "%s", "");
    else
        pl_log(shard->options.logger, PL_LOG_ERROR, "this node is unhealthy", "%s", why.text);
}

void pl_shard_report_damage(struct pl_shard *shard)
{
    bool is_damaged = pl_store_has_findings(shard->files.store);

    if (shard->health->has_reported_damage == is_damaged)
        return;
    shard->health->has_reported_damage = is_damaged;
    if (!is_damaged) {
        pl_log(shard->options.logger, PL_LOG_INFO, "a scrub has found no more damage", "file=%s",
               pl_store_path(shard->files.store));
        return;
    }
    pl_log(shard->options.logger, PL_LOG_ERROR, "the store is damaged",
           "a read in %s failed its checksum: CHECK tells where, and a backup restores the data",
           pl_datadir_path(shard->options.dir));
    pl_log(shard->options.logger, PL_LOG_WARN, "the database may not open again", "%s",
           "before you stop it, make a backup, or DROP the damaged table and wait until CHECK passes. "
           "Afterwards, only perilune backup --salvage may be able to read it");
}

void pl_shard_reject_state(struct pl_shard *shard)
{
    shard->health->is_rejected = true;
}

enum pl_shard_health pl_shard_disk_health(const struct pl_shard *shard)
{
    return shard->health->disk;
}
