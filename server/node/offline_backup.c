/* SPDX-License-Identifier: MIT */
#include "node/offline_backup.h"

#include "base/fields.h"
#include "node/internal.h"
#include "node/snapshot_sum.h"
#include "shard/backup.h"
#include "shard/backup_survey.h"

#include <stdlib.h>

enum { POSITION_BYTES = 2, NAMED_BYTES_MAX = 300 };

struct source {
    struct source *next;
    struct pl_host *host; /* held */
    struct pl_driver_job job;
    struct pl_shard *shard;
    struct pl_backup_survey survey;
    struct pl_buf epochs;   /* not 0 for the partitions that are read here */
    bool is_chosen;         /* for any */
    struct pl_backup *part; /* NULL: there is nothing more to read */
    uint16_t position;      /* see pl_backup_read_part() */
};

struct pl_offline_backup {
    struct source *sources;
    struct pl_buf prepares, records;
    uint64_t chain;
};

/* ---- choosing copies ---------------------------------------------------------------------------------- */

/* Without threads, the shard's thread is the caller's. */
static void take_shard(struct pl_shard *shard, struct pl_driver_job *job)
{
    pl_container_of(job, struct source, job)->shard = shard;
}

/* Takes `host`. */
static int add_source(struct pl_offline_backup *backup, struct pl_host *host)
{
    struct source *source = malloc(sizeof *source);

    if (source == NULL) {
        pl_host_release(host);
        return PL_ENOMEM;
    }
    *source = (struct source){ .next = backup->sources, .host = host, .job.body = take_shard };
    backup->sources = source;
    pl_driver_run(host->replica->driver, &source->job);
    return pl_backup_survey(source->shard, &backup->prepares, &source->survey);
}

static int add_node(struct pl_offline_backup *backup, struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);
    int rc = 0;

    for (uint32_t i = 0; i < count; i++)
        if (rc == 0)
            rc = add_source(backup, hosts[i]);
        else
            pl_host_release(hosts[i]);
    return rc;
}

static bool is_newer(const struct pl_backup_survey *a, const struct pl_backup_survey *b, uint32_t partition)
{
    return a->ranks[partition] != b->ranks[partition] ? a->ranks[partition] > b->ranks[partition]
                                                      : a->applied_entry > b->applied_entry;
}

/* False: there is no copy. */
static bool choose_copy(struct pl_offline_backup *backup, uint32_t partition)
{
    struct source *best = NULL;

    for (struct source *s = backup->sources; s != NULL; s = s->next)
        if (s->survey.ranks[partition] != 0 &&
            (best == NULL || is_newer(&s->survey, &best->survey, partition)))
            best = s;
    for (struct source *s = backup->sources; s != NULL; s = s->next) {
        pl_fields_put(&s->epochs, s == best, 4);
        s->is_chosen = s->is_chosen || s == best;
    }
    return best != NULL;
}

static void name_range(struct pl_buf *names, uint32_t first, uint32_t last)
{
    pl_buf_append_format(names, "%s%u", names->len > 0 ? ", " : "", first);
    if (last > first)
        pl_buf_append_format(names, "-%u", last);
}

static int choose_copies(struct pl_offline_backup *backup, const struct pl_node *node, struct pl_reason *why)
{
    uint32_t count = pl_node_partition_count(node), first = 0;
    struct pl_buf names = { 0 };
    int rc;

    for (uint32_t p = 0; p <= count; p++) {
        if (p < count && !choose_copy(backup, p))
            continue;
        if (first < p)
            name_range(&names, first, p - 1);
        first = p + 1;
    }
    rc = pl_buf_status(&names);
    if (rc == 0 && names.len > 0)
        rc = pl_reason_set(
            why, PL_EINVALID,
            "%s not hold every partition of the ring: no copy of %.*s%s was found. Start the nodes and "
            "use --connect, or give perilune backup a --data for each node that is left",
            node->options.companion_count > 0 ? "these directories do" : "this directory does",
            names.len > NAMED_BYTES_MAX ? NAMED_BYTES_MAX : (int)names.len, names.data,
            names.len > NAMED_BYTES_MAX ? "..." : "");
    pl_buf_deinit(&names);
    return rc;
}

/* ---- opening ------------------------------------------------------------------------------------------ */

/* Items may belong to any table of the newest catalog, so all parts use that one. */
static struct pl_backup_plan make_plan(const struct pl_offline_backup *backup, struct pl_bytes table)
{
    struct pl_backup_plan plan = { .table = table, .prepares = pl_buf_view(&backup->prepares) };
    const struct pl_backup_survey *newest = NULL;
    bool do_catalogs_differ = false;

    for (const struct source *s = backup->sources; s != NULL; s = s->next) {
        if (!s->is_chosen)
            continue;
        plan.is_mixed = newest != NULL;
        plan.rebuilds_indexes = plan.is_mixed || s->survey.has_queued || plan.prepares.len > 0;
        do_catalogs_differ |= newest != NULL && s->survey.catalog_version != newest->catalog_version;
        if (newest == NULL || s->survey.catalog_version > newest->catalog_version)
            newest = &s->survey;
    }
    if (do_catalogs_differ)
        plan.catalog = pl_buf_view(&newest->catalog);
    return plan;
}

static int open_parts(struct pl_offline_backup *backup, struct pl_bytes table, struct pl_buf *sum,
                      struct pl_reason *why)
{
    struct pl_backup_plan plan = make_plan(backup, table);
    struct pl_buf manifest = { 0 };
    int rc = 0;

    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next) {
        if (!s->is_chosen)
            continue;
        plan.epochs = pl_buf_view(&s->epochs);
        pl_buf_clear(&manifest);
        rc = s->epochs.failed ? PL_ENOMEM : pl_backup_open_part(s->shard, &plan, &manifest, &s->part, why);
        if (rc == 0)
            rc = pl_snapshot_sum_manifest(sum, pl_buf_view(&manifest));
    }
    pl_buf_deinit(&manifest);
    backup->chain = pl_snapshot_sum_chain(pl_buf_view(sum));
    return rc;
}

int pl_offline_backup_open(struct pl_node *node, struct pl_bytes table, struct pl_buf *manifest,
                           struct pl_offline_backup **out, struct pl_reason *why)
{
    struct pl_offline_backup *backup = calloc(1, sizeof *backup);
    int rc = backup == NULL ? PL_ENOMEM : add_node(backup, node);

    for (uint32_t i = 0; i < node->options.companion_count && rc == 0; i++)
        rc = add_node(backup, node->options.companions[i]);
    if (rc == 0)
        rc = choose_copies(backup, node, why);
    if (rc == 0)
        rc = open_parts(backup, table, manifest, why);
    if (rc != 0) {
        pl_offline_backup_close(backup);
        return rc;
    }
    *out = backup;
    return 0;
}

void pl_offline_backup_close(struct pl_offline_backup *backup)
{
    if (backup == NULL)
        return;
    for (struct source *source; (source = backup->sources) != NULL;) {
        backup->sources = source->next;
        pl_backup_close(source->part);
        pl_backup_survey_deinit(&source->survey);
        pl_buf_deinit(&source->epochs);
        pl_host_release(source->host);
        free(source);
    }
    pl_buf_deinit(&backup->prepares);
    pl_buf_deinit(&backup->records);
    free(backup);
}

/* ---- reading ------------------------------------------------------------------------------------------ */

static struct source *find_next(const struct pl_offline_backup *backup)
{
    struct source *next = NULL;

    for (struct source *s = backup->sources; s != NULL; s = s->next)
        if (s->part != NULL && (next == NULL || s->position < next->position))
            next = s;
    return next;
}

int pl_offline_backup_read(struct pl_offline_backup *backup, struct pl_buf *json, bool *last)
{
    struct pl_bytes records = pl_str("");

    for (struct source *source; records.len == 0 && (source = find_next(backup)) != NULL;) {
        bool is_over;
        int rc = pl_backup_read_part(source->part, &backup->records, &is_over);

        if (rc != 0)
            return rc;
        source->position = pl_get_le16(backup->records.data);
        records = pl_bytes(backup->records.data + POSITION_BYTES, backup->records.len - POSITION_BYTES);
        if (is_over) {
            pl_backup_close(source->part);
            source->part = NULL;
        }
    }
    *last = records.len == 0;
    return pl_snapshot_sum_block(records, &backup->chain, json);
}
