/* SPDX-License-Identifier: MIT */
#include "node/backup/offline_backup.h"

#include "base/fields.h"
#include "engine/shard/applier.h"
#include "engine/shard/backup/backup.h"
#include "engine/shard/backup/backup_survey.h"
#include "node/backup/snapshot_sum.h"
#include "node/internal.h"
#include "storage/disk/backup_block.h"

#include <stdlib.h>

enum { POSITION_BYTES = 2, NAMED_BYTES_MAX = 300 };

struct source {
    struct source *next;
    struct pl_host *host; /* held; NULL for the shard of a cut */
    struct pl_driver_job job;
    struct pl_shard *shard;
    struct pl_backup_log log;
    bool is_caught_up; /* `log` is that of another replica, which was applied here */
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
    bool is_cut;
};

/* ---- the replicas ------------------------------------------------------------------------------------- */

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
    source->log = pl_backup_survey_log(source->shard);
    return 0;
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

static bool is_in_group(const struct source *source, uint16_t group)
{
    return source->log.member_id != 0 && source->host->group == group;
}

/* Logs are compared as in an election. */
static bool has_newest_log(const struct pl_offline_backup *backup, const struct source *source)
{
    const struct pl_backup_log *own = &source->log;

    for (const struct source *s = backup->sources; s != NULL; s = s->next)
        if (is_in_group(s, source->host->group) &&
            (s->log.last_term != own->last_term ? s->log.last_term > own->last_term
                                                : s->log.last_entry > own->last_entry))
            return false;
    return own->member_id != 0;
}

static bool is_level_with(const struct source *source, const struct source *newest)
{
    return is_in_group(source, newest->host->group) &&
           pl_shard_applied(source->shard)->entry == newest->log.last_entry;
}

static bool has_intact_peer(const struct pl_offline_backup *backup, const struct source *newest)
{
    for (const struct source *s = backup->sources; s != NULL; s = s->next)
        if (is_level_with(s, newest) && !pl_shard_is_partial(s->shard))
            return true;
    return false;
}

/* Nodes seldom stop at the same entry. A replica that is a little behind can still replace what the newest one has lost. */
static int catch_up_with(struct pl_offline_backup *backup, const struct source *newest, struct pl_reason *why)
{
    int rc = 0;

    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next) {
        if (is_in_group(s, newest->host->group))
            rc = pl_shard_apply_log_of(s->shard, newest->shard, why);
        if (!is_level_with(s, newest) || has_newest_log(backup, s))
            continue;
        s->is_caught_up = true;
        s->log.last_term = newest->log.last_term;
        s->log.last_entry = newest->log.last_entry;
        if (newest->log.members.voter_count > 0)
            s->log.members = newest->log.members;
    }
    return rc;
}

static int complete_metadata(struct pl_offline_backup *backup, struct source *newest, struct pl_reason *why)
{
    for (const struct source *s = backup->sources; s != NULL; s = s->next) {
        if (!is_level_with(s, newest) || pl_shard_awaits_metadata(s->shard))
            continue;
        if (newest->log.members.voter_count == 0)
            newest->log.members = s->log.members;
        return pl_shard_copy_metadata(newest->shard, s->shard, why);
    }
    return pl_shard_check_losses(newest->shard, why);
}

/*
 * A write is acknowledged before the journal records its commit, so the newest log of each group is applied to its end. The
 * other logs may end with entries that a later leader has replaced.
 */
static int add_sources(struct pl_offline_backup *backup, struct pl_node *node, struct pl_reason *why)
{
    int rc = add_node(backup, node);

    for (uint32_t i = 0; i < node->options.companion_count && rc == 0; i++)
        rc = add_node(backup, node->options.companions[i]);
    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next)
        if (has_newest_log(backup, s))
            rc = pl_shard_apply_whole_log(s->shard, why);
    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next)
        if (has_newest_log(backup, s) && !s->is_caught_up && !has_intact_peer(backup, s))
            rc = catch_up_with(backup, s, why);
    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next) {
        if (has_newest_log(backup, s) && pl_shard_awaits_metadata(s->shard))
            rc = complete_metadata(backup, s, why);
        if (rc == 0)
            rc = pl_backup_survey(s->shard, &backup->prepares, &s->survey);
    }
    return rc;
}

/* ---- choosing copies ---------------------------------------------------------------------------------- */

/* An intact copy wins only if it is as new, because it would otherwise pass older values for the newest. */
static bool is_better(const struct pl_backup_survey *a, const struct pl_backup_survey *b, uint32_t partition)
{
    struct pl_remains of_a = a->remains[partition], of_b = b->remains[partition];

    if (a->ranks[partition] != b->ranks[partition])
        return a->ranks[partition] > b->ranks[partition];
    if (a->applied_entry != b->applied_entry)
        return a->applied_entry > b->applied_entry;
    if (of_a.item_records != of_b.item_records)
        return of_a.item_records > of_b.item_records;
    if (of_a.other_records != of_b.other_records)
        return of_a.other_records > of_b.other_records;
    return b->is_partial && !a->is_partial;
}

/* NULL: there is no copy. */
static const struct source *find_copy(const struct pl_offline_backup *backup, uint32_t partition)
{
    const struct source *best = NULL;

    for (const struct source *s = backup->sources; s != NULL; s = s->next)
        if (s->survey.ranks[partition] != 0 &&
            (best == NULL || is_better(&s->survey, &best->survey, partition)))
            best = s;
    return best;
}

/* False: there is no copy. */
static bool choose_copy(struct pl_offline_backup *backup, uint32_t partition)
{
    const struct source *best = find_copy(backup, partition);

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

/* ---- what may be missing ------------------------------------------------------------------------------ */

/* Then every majority includes one of the sources. */
static bool has_half_of(const struct pl_offline_backup *backup, uint16_t group, const uint16_t *voters,
                        uint32_t count)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct source *s = backup->sources;

        while (s != NULL && !(is_in_group(s, group) && s->log.member_id == voters[i]))
            s = s->next;
        found += s != NULL;
    }
    return 2 * found >= count;
}

static bool has_whole_log(const struct pl_offline_backup *backup, const struct source *source)
{
    const struct pl_members *members = &source->log.members;

    return has_newest_log(backup, source) &&
           has_half_of(backup, source->host->group, members->voters, members->voter_count) &&
           has_half_of(backup, source->host->group, members->old_voters, members->old_voter_count);
}

/* It does not own the partition yet, or its copy would have been chosen. So it has taken no write for it. */
static bool is_still_arriving(const struct pl_offline_backup *backup, struct pl_backup_move move)
{
    for (const struct source *s = backup->sources; s != NULL; s = s->next)
        if (is_in_group(s, move.other_group) && has_whole_log(backup, s) &&
            s->survey.last_move.epoch == move.epoch && s->survey.last_move.partition == move.partition)
            return true;
    return false;
}

static bool has_all_writes(const struct pl_offline_backup *backup, const struct source *source,
                           uint32_t partition)
{
    bool is_handed_off = source->survey.ranks[partition] % 2 == 1;

    return has_whole_log(backup, source) &&
           (!is_handed_off || is_still_arriving(backup, source->survey.last_move));
}

int pl_offline_backup_prepare(struct pl_node *node, bool *may_lack_writes, struct pl_reason *why)
{
    struct pl_offline_backup *backup = calloc(1, sizeof *backup);
    int rc = backup == NULL ? PL_ENOMEM : add_sources(backup, node, why);
    bool is_refused = false, is_complete = true;

    for (uint32_t p = 0; rc == 0 && p < pl_node_partition_count(node) && !is_refused; p++) {
        const struct source *source = find_copy(backup, p);

        is_refused = source == NULL;
        is_complete = is_complete && !is_refused && has_all_writes(backup, source, p);
    }
    *may_lack_writes = !is_complete && !is_refused;
    pl_offline_backup_close(backup);
    return rc;
}

/* ---- opening ------------------------------------------------------------------------------------------ */

static int accept_losses(const struct pl_offline_backup *backup)
{
    int rc = 0;

    for (const struct source *s = backup->sources; s != NULL && rc == 0; s = s->next) {
        struct pl_ownership taken = { .epochs = pl_buf_view(&s->epochs) };

        rc = s->epochs.failed ? PL_ENOMEM : pl_shard_accept_losses(s->shard, &taken);
    }
    return rc;
}

static bool have_same_state(const struct source *a, const struct source *b)
{
    return a->host->group == b->host->group && a->survey.applied_entry == b->survey.applied_entry;
}

/* Items may belong to any table of the newest catalog, so all parts use that one. */
static struct pl_backup_plan make_plan(const struct pl_offline_backup *backup, struct pl_bytes table)
{
    struct pl_backup_plan plan = { .table = table, .prepares = pl_buf_view(&backup->prepares) };
    const struct source *newest = NULL;
    bool do_catalogs_differ = false, is_lagging = plan.prepares.len > 0;

    for (const struct source *s = backup->sources; s != NULL; s = s->next) {
        if (!s->is_chosen)
            continue;
        plan.is_mixed |= newest != NULL && !backup->is_cut && !have_same_state(s, newest);
        is_lagging |= s->survey.has_queued;
        do_catalogs_differ |= newest != NULL && s->survey.catalog_version != newest->survey.catalog_version;
        if (newest == NULL || s->survey.catalog_version > newest->survey.catalog_version)
            newest = s;
    }
    plan.rebuilds_indexes = plan.is_mixed || is_lagging || do_catalogs_differ;
    if (do_catalogs_differ)
        plan.catalog = pl_buf_view(&newest->survey.catalog);
    return plan;
}

static int open_parts(struct pl_offline_backup *backup, struct pl_bytes table, struct pl_buf *sum,
                      struct pl_reason *why)
{
    struct pl_backup_plan plan = make_plan(backup, table);
    struct pl_buf manifest = { 0 };
    int rc = accept_losses(backup);

    for (struct source *s = backup->sources; s != NULL && rc == 0; s = s->next) {
        if (!s->is_chosen)
            continue;
        plan.epochs = pl_buf_view(&s->epochs);
        pl_buf_clear(&manifest);
        rc = pl_backup_open_part(s->shard, &plan, &manifest, &s->part, why);
        if (rc == 0)
            rc = pl_snapshot_sum_manifest(sum, pl_buf_view(&manifest));
    }
    pl_buf_deinit(&manifest);
    backup->chain = pl_snapshot_sum_chain(pl_buf_view(sum));
    return rc;
}

/* Takes `backup`. `rc` is the result of choosing its copies. */
static int finish_opening(struct pl_offline_backup *backup, int rc, struct pl_bytes table,
                          struct pl_buf *manifest, struct pl_offline_backup **out, struct pl_reason *why)
{
    if (rc == 0)
        rc = open_parts(backup, table, manifest, why);
    if (rc == 0)
        *out = backup;
    else
        pl_offline_backup_close(backup);
    return rc;
}

int pl_offline_backup_open(struct pl_node *node, struct pl_bytes table, struct pl_buf *manifest,
                           struct pl_offline_backup **out, struct pl_reason *why)
{
    struct pl_offline_backup *backup = calloc(1, sizeof *backup);
    int rc = backup == NULL ? PL_ENOMEM : add_sources(backup, node, why);

    if (rc == 0)
        rc = choose_copies(backup, node, why);
    return finish_opening(backup, rc, table, manifest, out, why);
}

static int add_cut(struct pl_offline_backup *backup, const struct pl_offline_cut *cut)
{
    int rc = 0;

    backup->is_cut = true;
    for (uint32_t i = 0; i < cut->count && rc == 0; i++) {
        struct source *source = malloc(sizeof *source);

        if (source == NULL)
            return PL_ENOMEM;
        *source = (struct source){ .next = backup->sources, .shard = cut->shards[i] };
        backup->sources = source;
        rc = pl_backup_survey(source->shard, &backup->prepares, &source->survey);
    }
    for (uint32_t p = 0; p < cut->partition_count && rc == 0; p++)
        rc = choose_copy(backup, p) ? 0 : PL_EMOVED;
    return rc;
}

int pl_offline_backup_open_cut(const struct pl_offline_cut *cut, struct pl_bytes table,
                               struct pl_buf *manifest, struct pl_offline_backup **out, struct pl_reason *why)
{
    struct pl_offline_backup *backup = calloc(1, sizeof *backup);
    int rc = backup == NULL ? PL_ENOMEM : add_cut(backup, cut);

    return finish_opening(backup, rc, table, manifest, out, why);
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

/* `out` is a view until the next call. */
static int read_records(struct pl_offline_backup *backup, struct pl_bytes *out, bool *last)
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
    *out = records;
    return 0;
}

int pl_offline_backup_read(struct pl_offline_backup *backup, struct pl_buf *json, bool *last)
{
    struct pl_bytes records;
    int rc = read_records(backup, &records, last);

    return rc != 0 ? rc : pl_snapshot_sum_block(records, &backup->chain, json);
}

int pl_offline_backup_read_block(struct pl_offline_backup *backup, struct pl_buf *block, bool *last)
{
    static const char header[PL_BACKUP_HEADER_BYTES];
    struct pl_bytes records;
    int rc = read_records(backup, &records, last);

    if (rc != 0)
        return rc;
    pl_buf_clear(block);
    pl_buf_append(block, header, sizeof header);
    pl_buf_append_bytes(block, records);
    if (pl_buf_status(block) == 0)
        pl_backup_block_seal(block, &backup->chain);
    return pl_buf_status(block);
}
