/* SPDX-License-Identifier: MIT */
#include "cli/check.h"

#include "cli/transfer/backup_reader.h"
#include "daemon/membership/roster.h"
#include "model/json/tree.h"
#include "node/fence_file.h"
#include "node/node.h"
#include "storage/disk/datadir.h"
#include "storage/journal/journal.h"
#include "storage/ring/local.h"
#include "storage/store/recovery.h"
#include "storage/store/salvage.h"
#include "storage/store/store_verifier.h"

#include <stdlib.h>
#include <unistd.h>

/*
 * Each step is done only when the ones before it found no damage:
 *
 *     format ─▸ journal ─▸ pages of the store ─▸ recovery ─▸ items, indexes and counters
 *
 * The first three do not use LMDB. Recovery replays the journal in memory, so the directory stays exactly as it was. Only where that
 * is not enough, as after a crash during a checkpoint, it repairs the files as a start does.
 */
struct check {
    const char *path;
    struct pl_disk system, disk;
    bool read_only;
    bool member;     /* of a cluster */
    bool has_groups; /* it holds a replica of another group than 0 */
    cJSON *json;
    struct pl_reason *why; /* the first fault, or the failure */
    bool faulty;
    int contents_rc; /* of the last step */
};

static void add_format(cJSON *json, uint64_t format, pl_feature_set features)
{
    cJSON *list;

    pl_json_add_number(json, "format", format);
    list = features == 0 ? NULL : pl_json_add_array(json, "features");
    for (; list != NULL && features != 0; features &= features - 1)
        pl_json_add_text(list, NULL, pl_feature_word(features));
}

/* Damage is counted as a fault. Any other failure ends the check. */
static int found(struct check *check, cJSON *part, int rc)
{
    if (rc != PL_ECORRUPT)
        return rc;
    check->faulty = true;
    pl_json_add_text(part, "fault", pl_reason_text(check->why, rc));
    return 0;
}

/* ---- the journal ------------------------------------------------------------------------------------ */

/* The newest checkpoint: the database is the store at that moment, plus the journal after it. */
struct last_checkpoint {
    struct pl_checkpoint_facts facts;
    bool is_there;
    struct pl_reason *why;
};

static int visit(void *arg, const struct pl_journal_record *record)
{
    struct last_checkpoint *last = arg;
    int rc;

    if (record->kind != PL_JOURNAL_CHECKPOINT)
        return 0;
    rc = pl_checkpoint_read(record->payload, &last->facts, last->why);
    last->is_there = rc == 0;
    return rc;
}

static int check_journal(struct check *check, const char *dir, cJSON *shard, struct last_checkpoint *last)
{
    cJSON *part = pl_json_add_object(shard, "journal");
    struct pl_journal_extent extent;
    int rc = pl_journal_verify(&check->disk, dir, visit, last, &extent, check->why);

    if (rc == PL_ENOTFOUND)
        return 0; /* the making of the shard was interrupted: recovery makes it again */
    if (rc != 0)
        return found(check, part, rc);
    pl_json_add_number(part, "start", extent.start);
    pl_json_add_number(part, "end", extent.end);
    pl_json_add_number(part, "records", extent.records);
    pl_json_add_number(part, "torn_bytes", extent.tail.torn_bytes);
    if (extent.tail.lacks_durable_file)
        pl_json_add_bool(part, "end_unverified", true);
    return 0;
}

/* ---- the pages -------------------------------------------------------------------------------------- */

static int check_pages(struct check *check, const char *path, cJSON *shard,
                       const struct last_checkpoint *last)
{
    struct pl_store_verifier_report report;
    cJSON *part;
    int rc;

    if (!last->is_there)
        return 0;
    part = pl_json_add_object(shard, "store");
    rc = pl_store_verify_file(&check->disk, path, &last->facts, &report, check->why);
    if (rc == PL_ENOTFOUND)
        rc =
            pl_reason_set(check->why, PL_ECORRUPT, "the store %s is missing, but its journal is there", path);
    if (rc != 0)
        return found(check, part, rc);
    pl_json_add_number(part, "pages", report.page_count);
    pl_json_add_number(part, "branch_pages", report.branch_pages);
    pl_json_add_number(part, "leaf_pages", report.leaf_pages);
    pl_json_add_number(part, "overflow_pages", report.overflow_pages);
    pl_json_add_number(part, "free_pages", report.free_pages);
    pl_json_add_number(part, "lost_pages", report.lost_pages);
    pl_json_add_number(part, "entries", report.entry_count);
    pl_json_add_number(part, "value_bytes", report.value_bytes);
    return 0;
}

static int check_shard(struct check *check, const struct pl_datadir *dir, uint32_t number, cJSON *shards)
{
    struct last_checkpoint last = { .why = check->why };
    const char *journal = pl_datadir_journal_path(dir, number);
    cJSON *shard = pl_json_add_object(shards, NULL);
    struct pl_disk disk = pl_disk_system();
    int rc;

    if (pl_salvage_is_unfinished(&disk, journal))
        return pl_reason_set(check->why, PL_ECORRUPT,
                             "the cut of %s was interrupted: run perilune check --cut-journal again",
                             journal);
    if (check->has_groups)
        pl_json_add_number(shard, "group", number);
    rc = check_journal(check, journal, shard, &last);
    if (rc == 0 && !check->faulty)
        rc = check_pages(check, pl_datadir_store_path(dir, number), shard, &last);
    return rc;
}

/* As what it is: a one-node database, or a member's of a cluster. */
static int open_directory(const struct pl_disk *disk, const char *path, struct pl_datadir **out,
                          struct pl_reason *why)
{
    struct pl_datadir_options options = { .must_exist = true, .random = pl_random_system() };
    struct pl_datadir_facts facts;

    if (pl_datadir_look(disk, path, &facts, NULL) == 0)
        options.node = facts.node;
    return pl_datadir_open(disk, path, &options, out, why);
}

struct shard_list {
    uint32_t count;
    uint16_t numbers[2 * PL_RING_HELD_MAX];
    bool has_groups;
};

/* Files of a replica that is being deleted or replaced are left out, as a start would not open them. */
static int list_replicas(struct pl_datadir *dir, struct shard_list *out, struct pl_reason *why)
{
    struct pl_ring_local *local = calloc(1, sizeof *local);
    struct pl_ring_holding holdings[2 * PL_RING_HELD_MAX];
    int rc = local == NULL ? PL_ENOMEM : pl_ring_local_load(dir, local, why);
    uint32_t count = rc == 0 ? pl_ring_local_holdings(local, dir, holdings) : 0;

    for (const struct pl_ring_holding *holding = holdings; holding < holdings + count && rc == 0; holding++) {
        if (holding->held != holding->wanted)
            continue;
        out->numbers[out->count++] = holding->group;
        out->has_groups = out->has_groups || holding->group != PL_META_GROUP;
        rc = pl_datadir_name_shard(dir, holding->group);
    }
    free(local);
    return rc;
}

static int list_shards(struct pl_datadir *dir, struct shard_list *out, struct pl_reason *why)
{
    int rc = pl_datadir_facts(dir)->node == 0 ? 0 : list_replicas(dir, out, why);

    if (rc != 0 || out->has_groups)
        return rc;
    for (out->count = 0; out->count < pl_datadir_facts(dir)->shard_count; out->count++)
        out->numbers[out->count] = (uint16_t)out->count;
    return 0;
}

static int read_roster(const struct pl_datadir *dir, struct pl_roster *out, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    int rc = pl_datadir_neighbours(dir, &text, why);

    *out = (struct pl_roster){ .count = 1 };
    pl_roster_parse(out, pl_buf_view(&text));
    pl_buf_deinit(&text);
    return rc;
}

/* The journal's own message advises a cut, after which this node could not start: see exclude(). */
static void advise_member(struct check *check, const struct pl_datadir *dir)
{
    struct pl_reason fault = *check->why, advice;
    struct pl_roster roster;

    if (read_roster(dir, &roster, NULL) == 0 && roster.count == 1)
        return;
    pl_reason_set(
        &advice, 0,
        "This is a node of a cluster, so do not cut its journal: it could not start again. Start it, and "
        "it rebuilds itself from the other nodes. If it exits instead, replace it, using an empty "
        "directory, --join and --name %s",
        pl_datadir_facts(dir)->name);
    pl_json_add_text(check->json, "advice", advice.text);
    pl_reason_set(check->why, PL_ECORRUPT, "%s\n%s", fault.text, advice.text);
}

static int check_files(struct check *check)
{
    struct shard_list list = { 0 };
    struct pl_datadir *dir;
    cJSON *shards;
    int rc = open_directory(&check->disk, check->path, &dir, check->why);

    if (rc != 0)
        return found(check, check->json, rc);
    check->member = pl_datadir_facts(dir)->node != 0;
    add_format(check->json, pl_datadir_facts(dir)->format, pl_datadir_features(dir));
    pl_json_add_number(check->json, "partitions", pl_datadir_facts(dir)->partition_count);
    shards = pl_json_add_array(check->json, "shards");
    rc = shards == NULL ? PL_ENOMEM : found(check, check->json, list_shards(dir, &list, check->why));
    check->has_groups = list.has_groups;
    for (uint32_t i = 0; rc == 0 && i < list.count && !check->faulty; i++)
        rc = check_shard(check, dir, list.numbers[i], shards);
    if (rc == 0 && check->faulty && check->member)
        advise_member(check, dir);
    pl_datadir_close(dir);
    return rc;
}

/* ---- what is stored --------------------------------------------------------------------------------- */

static void take_report(void *state, int rc, struct pl_bytes report)
{
    struct check *check = state;
    cJSON *contents;

    check->contents_rc = rc;
    if (rc != 0)
        return;
    contents = pl_json_add(check->json, "contents", cJSON_ParseWithLength(report.data, report.len));
    if (contents == NULL) {
        check->contents_rc = PL_ENOMEM;
        return;
    }
    if (cJSON_IsTrue(pl_json_get(contents, "ok")))
        return;
    check->faulty = true;
    contents = cJSON_GetArrayItem(pl_json_get(contents, "faults"), 0);
    pl_reason_set(check->why, PL_ECORRUPT, "%s",
                  cJSON_IsString(contents) ? contents->valuestring : "what is stored does not agree");
}

static int look_inside(struct check *check, struct pl_node *node)
{
    struct pl_attachment *attachment;
    int rc = pl_node_attach(node, NULL, NULL, &attachment);

    if (rc != 0)
        return rc;
    rc = pl_node_check(attachment, take_report, check);
    pl_attachment_close(attachment);
    return rc != 0 ? rc : check->contents_rc;
}

/* Its contents are those of the entries that it knows to be committed. A part of a copy need not agree with itself. */
static int look_at_member(struct check *check, struct pl_node *node)
{
    struct pl_node_standing standing = pl_node_standing(node);
    cJSON *part = pl_json_add_object(check->json, "member");
    int rc;

    pl_json_add_text(part, "node", pl_node_facts(node)->name);
    pl_json_add_bool(part, "whole", standing.whole);
    pl_json_add_number(part, "applied", standing.applied_entry);
    rc = standing.whole || check->has_groups ? look_inside(check, node) : 0;
    return rc == PL_ENOTLEADER ? 0 : rc;
}

static int check_contents(struct check *check)
{
    static const struct pl_node_cluster without_links;
    struct pl_node_options options = { .settings.path = check->path,
                                       .cluster = check->member ? &without_links : NULL,
                                       .no_background_work = true,
                                       .keeps_format = true,
                                       .read_only = check->read_only,
                                       .clock = pl_clock_system(),
                                       .random = pl_random_system(),
                                       .disk = &check->disk };
    struct pl_node *node;
    int rc = pl_node_open(&options, &node, check->why);

    if (rc != 0)
        return found(check, check->json, rc);
    rc = check->member ? look_at_member(check, node) : look_inside(check, node);
    pl_node_close(node);
    return found(check, check->json, rc);
}

/* ---- a backup --------------------------------------------------------------------------------------- */

static int check_backup(struct check *check)
{
    cJSON *part = pl_json_add_object(check->json, "backup");
    struct pl_backup_reader reader;
    int rc = pl_backup_reader_open(&reader, check->path, check->why);

    if (rc == 0)
        rc = pl_backup_reader_verify(&reader, check->why);
    if (rc == 0) {
        add_format(part, reader.manifest.format, reader.manifest.features);
        pl_json_add_number(part, "at_ms", reader.manifest.at_ms);
        pl_json_add_number(part, "tables", reader.manifest.table_count);
        pl_json_add_number(part, "items", reader.item_count);
        pl_json_add_bool(part, "modules", reader.modules.len > 1); /* an empty set has one byte */
    }
    pl_backup_reader_close(&reader);
    return found(check, part, rc == PL_ENOTFOUND ? PL_ECORRUPT : rc); /* a missing file is damage too */
}

/* ---- the whole check -------------------------------------------------------------------------------- */

/* The read-only disk reports a file that recovery would change as full, and one that it would create as missing. */
static int check_with_least_change(struct check *check)
{
    int rc = check_contents(check);

    if ((rc != PL_EFULL && rc != PL_ENOTFOUND) || access(check->path, W_OK) != 0)
        return rc;
    check->read_only = false;
    check->disk = check->system;
    check->why->text[0] = '\0';
    cJSON_DeleteItemFromObject(check->json, "member");
    rc = check_contents(check);
    pl_json_add_if_true(check->json, "recovered", rc == 0 && !check->faulty);
    return rc;
}

static int write_report(struct check *check, struct pl_buf *report)
{
    pl_json_add_bool(check->json, "ok", !check->faulty);
    return pl_json_print(check->json, report);
}

int pl_check_directory(const char *data_path, struct pl_buf *report, struct pl_reason *why)
{
    struct check check = { .path = data_path,
                           .system = pl_disk_system(),
                           .read_only = true,
                           .json = cJSON_CreateObject(),
                           .why = why };
    bool is_backup = pl_backup_is_in(data_path);
    int rc;

    check.disk = pl_disk_read_only(&check.system);
    rc = is_backup ? check_backup(&check) : check_files(&check);
    if (rc == 0 && !check.faulty && !is_backup)
        rc = check_with_least_change(&check);
    if (rc == PL_ELOCKED)
        rc = pl_reason_set(
            why, rc, "a running server has %s open: ask that server itself, with the verb CHECK", data_path);
    if (rc == PL_ENOTFOUND)
        rc = pl_reason_set(why, rc, "there is no data directory at %s", data_path);
    if (rc == 0)
        rc = write_report(&check, report);
    cJSON_Delete(check.json);
    return rc == 0 && check.faulty ? PL_ECORRUPT : rc;
}

/* ---- cutting ---------------------------------------------------------------------------------------- */

/* What is cut may be a vote, or one of the two copies of a write. The other members cannot always tell, so the node itself must. */
static int exclude(const struct pl_datadir *dir, enum pl_exclusion *out, struct pl_reason *why)
{
    struct pl_roster roster;
    struct pl_buf text = { 0 };
    int rc = read_roster(dir, &roster, why);

    if (rc == 0 && roster.count > 1) {
        *out = roster.exclusion = PL_EXCLUDED_CUT;
        pl_roster_print(&roster, &text);
        rc = pl_buf_status(&text) != 0 ? PL_ENOMEM : pl_datadir_keep_neighbours(dir, pl_buf_view(&text), why);
    }
    pl_buf_deinit(&text);
    return rc;
}

static int check_cut(const struct pl_disk *disk, const char *journal, struct pl_reason *why)
{
    struct pl_checkpoint_facts newest;
    int rc = pl_salvage_would_tear(disk, journal, &newest, why);

    if (rc != 1)
        return rc;
    return pl_reason_set(why, PL_ECORRUPT,
                         "%s was not cut: the server stopped during a checkpoint, so a cut could leave parts "
                         "of transactions in the store. "
                         "Restore a backup, or save what is readable with perilune backup --salvage",
                         journal);
}

int pl_check_cut_journal(const char *data_path, uint64_t *end, struct pl_reason *why)
{
    enum pl_exclusion exclusion = PL_NOT_EXCLUDED;
    struct pl_disk disk = pl_disk_system();
    struct shard_list list = { 0 };
    struct pl_datadir *dir;
    int rc = open_directory(&disk, data_path, &dir, why);

    if (rc != 0)
        return rc;
    rc = list_shards(dir, &list, why);
    for (uint32_t i = 0; i < list.count && rc == 0; i++)
        rc = check_cut(&disk, pl_datadir_journal_path(dir, list.numbers[i]), why);
    for (uint32_t i = 0; i < list.count && rc == 0; i++) {
        const char *journal = pl_datadir_journal_path(dir, list.numbers[i]);
        struct pl_journal_extent extent;
        bool is_damaged = pl_journal_verify(&disk, journal, NULL, NULL, &extent, why) == PL_ECORRUPT;

        if (is_damaged && pl_datadir_facts(dir)->node != 0)
            rc = exclude(dir, &exclusion, why);
        if (rc == 0 && is_damaged && (pl_datadir_features(dir) & PL_FEATURE_GLOBAL_TABLES) != 0)
            rc = pl_fence_file_create(&disk, data_path, why);
        if (rc == 0)
            rc = pl_salvage(&disk, journal, end, why);
    }
    if (rc == 0 && pl_exclusion_explain(exclusion, pl_datadir_facts(dir)->name, why) == 0)
        pl_reason_set(why, 0, "%s", "");
    pl_datadir_close(dir);
    return rc;
}
