/* SPDX-License-Identifier: MIT */
#include "storage/disk/datadir.h"

#include "base/descriptors.h"
#include "base/feature.h"
#include "base/owner.h"
#include "storage/disk/backup_block.h"
#include "storage/disk/datadir_flush.h"
#include "storage/disk/datadir_format.h"
#include "storage/disk/id_mark.h"
#include "storage/disk/quarantine.h"

#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SMALL_FILE_BYTES_MAX 65536
#define SHARDS_DEFAULT       1
#define PARTITIONS_DEFAULT   64

struct pl_datadir {
    const struct pl_disk *disk;
    struct pl_datadir_facts facts;
    _Atomic pl_feature_set added_features; /* kept apart from `facts`, which other threads read */
    pthread_mutex_t format_lock;
    struct pl_datadir_flushes flushes; /* under `format_lock` */
    bool has_unsaved_flushes;          /* the same: their last write has failed */
    struct pl_file *lock;
    bool takes_no_writes; /* its disk was full or read-only when it was locked */
    bool is_copy;
    char *path;
    char *parent_path;
    char *format_path;
    char *fresh_format_path;
    char *neighbours_path;
    char *fresh_neighbours_path;
    char *ring_path;
    char *fresh_ring_path;
    char *lock_path;
    char *journal_path;
    char *data_path;
    _Atomic(struct shard_paths *) shards; /* the list only grows, so it is read without a lock */
};

struct shard_paths {
    struct shard_paths *next;
    uint32_t number;
    char *journal, *store;
};

/* ---- the format file ---- */

static int format_read(const struct pl_disk *disk, const char *path, struct pl_datadir_facts *out,
                       struct pl_datadir_flushes *flushes, struct pl_reason *why)
{
    char text[PL_DATADIR_FORMAT_BYTES_MAX + 1] = "";
    struct pl_file *file;
    size_t got = 0;
    int rc;

    rc = pl_disk_open(disk, path, PL_DISK_READ, &file, why);
    if (rc != 0)
        return rc;
    rc = pl_disk_read(disk, file, text, PL_DATADIR_FORMAT_BYTES_MAX, 0, &got, why);
    pl_disk_close(disk, file);
    if (rc != 0)
        return rc;
    text[got] = '\0';
    return pl_datadir_format_parse(text, path, out, flushes, why);
}

static int format_write(const struct pl_datadir *dir, const struct pl_datadir_facts *facts,
                        struct pl_reason *why)
{
    char text[PL_DATADIR_FORMAT_BYTES_MAX];
    size_t len = pl_datadir_format_print(facts, &dir->flushes, text, sizeof text);

    return pl_disk_replace(dir->disk, dir->path, dir->fresh_format_path, dir->format_path,
                           pl_bytes(text, len), why);
}

pl_feature_set pl_datadir_features(const struct pl_datadir *dir)
{
    return dir->facts.features | atomic_load(&dir->added_features);
}

int pl_datadir_add_features(struct pl_datadir *dir, pl_feature_set features, struct pl_reason *why)
{
    struct pl_datadir_facts facts = dir->facts;
    int rc;

    PL_ASSERT((features & ~pl_features_supported()) == 0);
    if ((features & ~pl_datadir_features(dir)) == 0)
        return 0;
    pthread_mutex_lock(&dir->format_lock);
    facts.features = pl_datadir_features(dir) | features;
    rc = format_write(dir, &facts, why);
    if (rc == 0)
        atomic_fetch_or(&dir->added_features, features);
    pthread_mutex_unlock(&dir->format_lock);
    return rc;
}

/* ---- unfinished flushes ---- */

/* Returns `count` if the shard is not listed. */
static uint32_t find_flush(const struct pl_datadir_flushes *flushes, uint32_t shard)
{
    uint32_t at = 0;

    while (at < flushes->count && flushes->shards[at] != shard)
        at++;
    return at;
}

static int set_flushing(struct pl_datadir *dir, uint32_t shard, bool is_flushing, struct pl_reason *why)
{
    struct pl_datadir_facts facts = dir->facts;
    struct pl_datadir_flushes *flushes = &dir->flushes;
    uint32_t at = find_flush(flushes, shard);
    int rc;

    if (is_flushing && at == PL_DATADIR_FLUSHES_MAX)
        return PL_ELIMIT;
    if (is_flushing && at == flushes->count)
        flushes->shards[flushes->count++] = (uint16_t)shard;
    else if (!is_flushing && at < flushes->count)
        flushes->shards[at] = flushes->shards[--flushes->count];
    else if (!dir->has_unsaved_flushes)
        return 0;
    facts.features = pl_datadir_features(dir);
    rc = format_write(dir, &facts, why);
    dir->has_unsaved_flushes = rc != 0;
    return rc;
}

int pl_datadir_set_flushing(struct pl_datadir *dir, uint32_t shard, bool is_flushing, struct pl_reason *why)
{
    int rc;

    pthread_mutex_lock(&dir->format_lock);
    rc = set_flushing(dir, shard, is_flushing, why);
    pthread_mutex_unlock(&dir->format_lock);
    return rc;
}

bool pl_datadir_is_flushing(struct pl_datadir *dir, uint32_t shard)
{
    bool is_flushing;

    pthread_mutex_lock(&dir->format_lock);
    is_flushing = find_flush(&dir->flushes, shard) < dir->flushes.count;
    pthread_mutex_unlock(&dir->format_lock);
    return is_flushing;
}

/* ---- other nodes ---- */

static int read_small_file(const struct pl_datadir *dir, const char *path, struct pl_buf *out,
                           struct pl_reason *why)
{
    struct pl_file *file;
    size_t got = 0;
    char *room;
    int rc = pl_disk_open(dir->disk, path, PL_DISK_READ, &file, why);

    if (rc != 0)
        return rc;
    room = pl_buf_reserve(out, SMALL_FILE_BYTES_MAX);
    rc = room == NULL ? PL_ENOMEM : pl_disk_read(dir->disk, file, room, SMALL_FILE_BYTES_MAX, 0, &got, why);
    pl_disk_close(dir->disk, file);
    if (rc == 0)
        out->len += got;
    return rc;
}

int pl_datadir_keep_neighbours(const struct pl_datadir *dir, struct pl_bytes text, struct pl_reason *why)
{
    PL_ASSERT(text.len <= SMALL_FILE_BYTES_MAX);
    return pl_disk_replace(dir->disk, dir->path, dir->fresh_neighbours_path, dir->neighbours_path, text, why);
}

int pl_datadir_neighbours(const struct pl_datadir *dir, struct pl_buf *out, struct pl_reason *why)
{
    int rc = read_small_file(dir, dir->neighbours_path, out, why);

    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_datadir_keep_ring(const struct pl_datadir *dir, struct pl_bytes bytes, struct pl_reason *why)
{
    PL_ASSERT(bytes.len <= SMALL_FILE_BYTES_MAX);
    return pl_disk_replace(dir->disk, dir->path, dir->fresh_ring_path, dir->ring_path, bytes, why);
}

int pl_datadir_ring(const struct pl_datadir *dir, struct pl_buf *out, struct pl_reason *why)
{
    return read_small_file(dir, dir->ring_path, out, why);
}

/* ---- a shard's files ---- */

static int remove_files(const struct pl_disk *disk, const char *folder, const char *prefix,
                        struct pl_reason *why)
{
    struct pl_names names = { 0 };
    int rc = pl_disk_list(disk, folder, &names, why);

    for (size_t i = 0; i < names.count && rc == 0; i++) {
        char *path;

        if (!pl_bytes_has_prefix(pl_str(names.names[i]), pl_str(prefix)) ||
            strcmp(names.names[i], "lost+found") == 0)
            continue;
        path = pl_disk_join(folder, names.names[i]);
        rc = path == NULL ? PL_ENOMEM : pl_disk_remove(disk, path, why);
        free(path);
    }
    pl_names_deinit(&names);
    return rc != 0 ? rc : pl_disk_sync_dir(disk, folder, why);
}

static const struct shard_paths *find_paths(const struct pl_datadir *dir, uint32_t shard)
{
    const struct shard_paths *paths = dir->shards;

    while (paths != NULL && paths->number != shard)
        paths = paths->next;
    return paths;
}

static void free_paths(struct shard_paths *paths)
{
    free(paths->journal);
    free(paths->store);
    free(paths);
}

int pl_datadir_name_shard(struct pl_datadir *dir, uint32_t shard)
{
    struct shard_paths *paths;
    char name[32];

    if (find_paths(dir, shard) != NULL)
        return 0;
    paths = malloc(sizeof *paths);
    if (paths == NULL)
        return PL_ENOMEM;
    *paths = (struct shard_paths){ .next = dir->shards, .number = shard };
    snprintf(name, sizeof name, "%" PRIu32, shard);
    paths->journal = pl_disk_join(dir->journal_path, name);
    snprintf(name, sizeof name, "%" PRIu32 ".mdb", shard);
    paths->store = pl_disk_join(dir->data_path, name);
    if (paths->journal == NULL || paths->store == NULL) {
        free_paths(paths);
        return PL_ENOMEM;
    }
    dir->shards = paths;
    return 0;
}

static int make_dir(const struct pl_disk *disk, const char *path, struct pl_reason *why);

int pl_datadir_add_shard(struct pl_datadir *dir, uint32_t shard, struct pl_reason *why)
{
    int rc = pl_datadir_name_shard(dir, shard);

    return rc != 0 ? rc : make_dir(dir->disk, pl_datadir_journal_path(dir, shard), why);
}

int pl_datadir_remove_shard(struct pl_datadir *dir, uint32_t shard, struct pl_reason *why)
{
    int rc = pl_datadir_add_shard(dir, shard, why);

    if (rc == 0)
        rc = remove_files(dir->disk, pl_datadir_journal_path(dir, shard), "", why);
    if (rc == 0)
        rc =
            remove_files(dir->disk, dir->data_path, strrchr(pl_datadir_store_path(dir, shard), '/') + 1, why);
    if (rc == 0 && pl_datadir_is_flushing(dir, shard))
        rc = pl_datadir_set_flushing(dir, shard, false, why);
    /* An empty folder that stays does no harm. */
    if (rc == 0 && shard >= dir->facts.shard_count)
        (void)rmdir(pl_datadir_journal_path(dir, shard));
    return rc;
}

/* ---- names ---- */

static char *parent_of(const char *path)
{
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/')
        len--;
    while (len > 0 && path[len - 1] != '/')
        len--;
    while (len > 1 && path[len - 1] == '/')
        len--;
    return len == 0 ? strdup(".") : strndup(path, len);
}

static bool name_shards(struct pl_datadir *dir)
{
    for (uint32_t i = 0; i < dir->facts.shard_count; i++)
        if (pl_datadir_name_shard(dir, i) != 0)
            return false;
    return true;
}

static struct pl_datadir *new_datadir(const struct pl_disk *disk, const char *path)
{
    struct pl_datadir *dir = calloc(1, sizeof *dir);

    if (dir == NULL)
        return NULL;
    dir->disk = disk;
    pthread_mutex_init(&dir->format_lock, NULL);
    dir->path = strdup(path);
    dir->parent_path = parent_of(path);
    dir->format_path = pl_disk_join(path, "format");
    dir->fresh_format_path = pl_disk_join(path, "format.new");
    dir->neighbours_path = pl_disk_join(path, PL_DATADIR_NEIGHBOURS);
    dir->fresh_neighbours_path = pl_disk_join(path, PL_DATADIR_NEIGHBOURS ".new");
    dir->ring_path = pl_disk_join(path, "ring");
    dir->fresh_ring_path = pl_disk_join(path, "ring.new");
    dir->lock_path = pl_disk_join(path, "lock");
    dir->journal_path = pl_disk_join(path, "journal");
    dir->data_path = pl_disk_join(path, "data");
    if (dir->path == NULL || dir->parent_path == NULL || dir->format_path == NULL ||
        dir->fresh_format_path == NULL || dir->neighbours_path == NULL ||
        dir->fresh_neighbours_path == NULL || dir->ring_path == NULL || dir->fresh_ring_path == NULL ||
        dir->lock_path == NULL || dir->journal_path == NULL || dir->data_path == NULL) {
        pl_datadir_close(dir);
        return NULL;
    }
    return dir;
}

void pl_datadir_close(struct pl_datadir *dir)
{
    if (dir == NULL)
        return;
    pl_disk_close(dir->disk, dir->lock);
    for (struct shard_paths *paths = dir->shards, *next; paths != NULL; paths = next) {
        next = paths->next;
        free_paths(paths);
    }
    free(dir->data_path);
    free(dir->journal_path);
    free(dir->lock_path);
    free(dir->fresh_ring_path);
    free(dir->ring_path);
    free(dir->fresh_neighbours_path);
    free(dir->neighbours_path);
    free(dir->fresh_format_path);
    free(dir->format_path);
    free(dir->parent_path);
    free(dir->path);
    pthread_mutex_destroy(&dir->format_lock);
    free(dir);
}

/* ---- opening, in the order it happens ---- */

static int make_dir(const struct pl_disk *disk, const char *path, struct pl_reason *why)
{
    struct pl_reason ignored;
    int rc = pl_disk_make_dir(disk, path, &ignored);

    if (rc == PL_EINUSE)
        return 0;
    return rc == 0 ? 0 : pl_reason_set(why, rc, "%s", ignored.text);
}

static bool is_left_for_rebuild(const char *name)
{
    return strcmp(name, PL_DATADIR_DAMAGED) == 0 || strcmp(name, PL_DATADIR_NEIGHBOURS) == 0 ||
           strcmp(name, PL_DATADIR_NEIGHBOURS ".new") == 0 || strcmp(name, "ring.new") == 0 ||
           strcmp(name, PL_DATADIR_DAX_NAMES) == 0 || strcmp(name, PL_DATADIR_CLOCK) == 0 ||
           strcmp(name, PL_DATADIR_FENCE) == 0 || strcmp(name, PL_DATADIR_FENCE ".new") == 0 ||
           strcmp(name, PL_QUARANTINE_REMOVED) == 0 || strcmp(name, "scripts") == 0; /* from a restore */
}

/* What a directory without a `format` may hold: the files of a creation that was interrupted. */
static int refuse_strangers(const struct pl_datadir *dir, const struct pl_names *names,
                            const struct pl_datadir_options *options, struct pl_reason *why)
{
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->names[i];

        if (strcmp(name, "format") == 0)
            return 0;
    }
    for (size_t i = 0; i < names->count; i++)
        if (strcmp(names->names[i], PL_BACKUP_MANIFEST) == 0)
            return pl_reason_set(
                why, PL_EFORMAT,
                "%s is no data directory: it holds `" PL_BACKUP_MANIFEST
                "`. If it is a backup, make a data directory from it with `perilune restore`",
                dir->path);
    for (size_t i = 0; i < names->count; i++) {
        const char *name = names->names[i];

        if (strcmp(name, "journal") == 0 || strcmp(name, "data") == 0)
            return pl_reason_set(why, PL_ECORRUPT, "%s holds data, but its file `format` is missing",
                                 dir->path);
        if (strcmp(name, "lock") != 0 && strcmp(name, "inode") != 0 && strcmp(name, "format.new") != 0 &&
            strcmp(name, "lost+found") != 0 && !(options->joins && is_left_for_rebuild(name)))
            return pl_reason_set(why, PL_EFORMAT, "%s is no data directory: it holds `%s`", dir->path, name);
    }
    if (options->must_exist)
        return pl_reason_set(why, PL_ENOTFOUND, "there is no data directory at %s", dir->path);
    return 0;
}

static int look_inside(struct pl_datadir *dir, const struct pl_datadir_options *options,
                       struct pl_reason *why)
{
    struct pl_names names = { 0 };
    int rc;

    if (!options->must_exist) {
        rc = make_dir(dir->disk, dir->path, why);
        if (rc != 0)
            return rc;
    }
    rc = pl_disk_list(dir->disk, dir->path, &names, why);
    if (rc == PL_ENOTFOUND)
        return pl_reason_set(why, rc, "there is no data directory at %s", dir->path);
    if (rc != 0)
        return rc;
    rc = refuse_strangers(dir, &names, options, why);
    pl_names_deinit(&names);
    return rc;
}

static int say_who_has_it(struct pl_datadir *dir, struct pl_reason *why)
{
    char holder[32] = "";
    size_t got = 0;

    if (pl_disk_read(dir->disk, dir->lock, holder, sizeof holder - 1, 0, &got, NULL) != 0)
        got = 0;
    holder[got] = '\0';
    holder[strspn(holder, "0123456789")] = '\0';
    if (holder[0] == '\0')
        return pl_reason_set(why, PL_ELOCKED, "the data directory %s is in use by another process",
                             dir->path);
    if (strtol(holder, NULL, 10) == (long)getpid())
        return pl_reason_set(why, PL_ELOCKED, "the data directory %s is open in this process (%s) already",
                             dir->path, holder);
    return pl_reason_set(why, PL_ELOCKED, "the data directory %s is in use by process %s", dir->path, holder);
}

static int lock(struct pl_datadir *dir, struct pl_reason *why)
{
    const struct pl_disk *disk = dir->disk;
    char holder[32];
    int len, rc;

    rc = pl_disk_open(disk, dir->lock_path, PL_DISK_WRITE | PL_DISK_CREATE, &dir->lock, why);
    dir->takes_no_writes = rc == PL_ENOTFOUND;
    if (rc == PL_ENOTFOUND)
        return 0; /* a copy without it on a read-only disk: no other process can write there */
    if (rc != 0)
        return rc;
    rc = pl_disk_lock(disk, dir->lock, why);
    if (rc == PL_ELOCKED)
        return say_who_has_it(dir, why);
    if (rc != 0)
        return rc;
    len = snprintf(holder, sizeof holder, "%ld\n", (long)getpid());
    rc = pl_disk_truncate(disk, dir->lock, 0, why);
    if (rc == 0)
        rc = pl_disk_write(disk, dir->lock, holder, (size_t)len, 0, why);
    dir->takes_no_writes = rc == PL_EFULL;
    return rc == PL_EFULL ? 0 : rc; /* on a full disk the lock still works, but without the process id */
}

/*
 * The file `inode` holds its own inode number, which a copy does not keep. Only a real file system has those, so
 * this does not go through the disk's functions. A directory must open without the file, so failures are ignored.
 */
static FILE *open_inode_file(const struct pl_datadir *dir, const char *mode, uint64_t *inode)
{
    char path[PATH_MAX];
    struct stat facts;
    FILE *file = snprintf(path, sizeof path, "%s/inode", dir->path) < PATH_MAX ? fopen(path, mode) : NULL;

    if (file != NULL && mode[0] == 'w')
        pl_owner_inherit(path);
    *inode = file != NULL && fstat(fileno(file), &facts) == 0 ? facts.st_ino : 0;
    return file;
}

void pl_datadir_mark_verified(const struct pl_datadir *dir)
{
    uint64_t inode;
    FILE *file = dir->takes_no_writes ? NULL : open_inode_file(dir, "we", &inode);

    if (file == NULL)
        return;
    fchmod(fileno(file), 0600);
    fprintf(file, "%" PRIu64 "\n", inode);
    fclose(file);
}

static void detect_copy(struct pl_datadir *dir)
{
    uint64_t inode, marked;
    FILE *file = open_inode_file(dir, "re", &inode);

    if (file != NULL && fscanf(file, "%" SCNu64, &marked) == 1)
        dir->is_copy = marked != inode;
    else
        pl_datadir_mark_verified(dir);
    if (file != NULL)
        fclose(file);
}

bool pl_datadir_is_copy(const struct pl_datadir *dir)
{
    return dir->is_copy;
}

static void draw_id(const struct pl_random *random, uint8_t id[PL_DATADIR_ID_BYTES])
{
    uint64_t drawn[2] = { pl_random_next(random), pl_random_next(random) };

    memcpy(id, drawn, sizeof drawn);
}

/* The directory becomes a member's of a cluster. */
static int plan_member(const struct pl_datadir_options *options, struct pl_datadir_facts *facts,
                       struct pl_reason *why)
{
    facts->joined = options->joins;
    facts->features |= options->features;
    facts->node = options->node == PL_DATADIR_ANY_NODE ? 1 : options->node;
    facts->format = pl_datadir_format_of(facts);
    if (options->cluster != NULL)
        memcpy(facts->cluster, options->cluster, sizeof facts->cluster);
    else
        draw_id(&options->random, facts->cluster);
    if (options->cluster == NULL)
        pl_id_set_marks(facts->cluster, facts->id);
    if (options->name.len == 0)
        snprintf(facts->name, sizeof facts->name, "n%" PRIu16, facts->node);
    else if (pl_datadir_name_possible(options->name))
        memcpy(facts->name, options->name.data, options->name.len);
    else
        return pl_reason_set(
            why, PL_ECONFIG,
            "'%.*s' cannot be a node's name: it has up to %d letters, digits, '.', '_' and '-'",
            (int)pl_bytes_shortened(options->name, PL_DATADIR_NAME_MAX).len, options->name.data,
            PL_DATADIR_NAME_MAX - 1);
    return 0;
}

static int plan(const struct pl_datadir_options *options, struct pl_datadir_facts *facts,
                struct pl_reason *why)
{
    facts->features = options->joins ? 0 : options->first_features;
    facts->format = pl_datadir_format_of(facts);
    facts->shard_count = options->shard_count != 0 ? options->shard_count : SHARDS_DEFAULT;
    facts->partition_count = options->partition_count != 0 ? options->partition_count : PARTITIONS_DEFAULT;
    draw_id(&options->random, facts->id);
    pl_id_set_marks(facts->id, NULL);
    if (!pl_datadir_counts_possible(facts->shard_count, facts->partition_count))
        return pl_reason_set(why, PL_ECONFIG,
                             "%" PRIu32 " shards with %" PRIu32
                             " partitions cannot be: up to %d shards, and partitions a power of two from the "
                             "number of shards up to %d",
                             facts->shard_count, facts->partition_count, PL_DATADIR_SHARDS_MAX,
                             PL_DATADIR_PARTITIONS_MAX);
    return options->node == 0 ? 0 : plan_member(options, facts, why);
}

/* From here on no older version opens it. */
static int become_member(struct pl_datadir *dir, const struct pl_datadir_options *options,
                         struct pl_reason *why)
{
    int rc;

    if (options->joins)
        return pl_reason_set(
            why, PL_ECONFIG,
            "%s holds a database of its own: a node that joins a cluster begins with an empty "
            "directory. To create a cluster from this data, use --found without --join and "
            "--bootstrap-expect",
            dir->path);
    if (!options->found)
        return pl_reason_set(
            why, PL_ECONFIG,
            "%s holds a database of one node. With --found it becomes the first node of a cluster, and "
            "versions "
            "before clusters do not open it any more: to keep a way back, copy the directory first",
            dir->path);
    rc = plan_member(options, &dir->facts, why);
    return rc != 0 ? rc : format_write(dir, &dir->facts, why);
}

/* Is it the node that was asked for? */
static int check_member(const struct pl_datadir *dir, const struct pl_datadir_options *options,
                        struct pl_reason *why)
{
    const struct pl_datadir_facts *facts = &dir->facts;
    char id[PL_DATADIR_ID_TEXT_BYTES], asked[PL_DATADIR_ID_TEXT_BYTES];

    if (options->node == 0)
        return pl_reason_set(
            why, PL_EFORMAT,
            "%s belongs to node %s of a cluster, and is no database by itself: a server that is started with "
            "--peer opens it as that node, and programs connect to the cluster's servers",
            dir->path, facts->name);
    if (options->cluster != NULL && memcmp(options->cluster, facts->cluster, sizeof facts->cluster) != 0)
        return pl_reason_set(why, PL_ECONFIG, "%s belongs to the cluster %s, not to the cluster %s",
                             dir->path, pl_datadir_id_print(facts->cluster, id),
                             pl_datadir_id_print(options->cluster, asked));
    if (options->node != PL_DATADIR_ANY_NODE && options->node != facts->node)
        return pl_reason_set(why, PL_ECONFIG,
                             "%s belongs to node %" PRIu16 " of its cluster, not to node %" PRIu16, dir->path,
                             facts->node, options->node);
    if (options->name.len > 0 && !pl_bytes_equal(options->name, pl_str(facts->name)))
        return pl_reason_set(
            why, PL_ECONFIG, "%s belongs to the node %s of its cluster, not to a node %.*s", dir->path,
            facts->name, (int)pl_bytes_shortened(options->name, PL_DATADIR_NAME_MAX).len, options->name.data);
    return 0;
}

static int learn_format(struct pl_datadir *dir, const struct pl_datadir_options *options,
                        struct pl_reason *why)
{
    int rc = format_read(dir->disk, dir->format_path, &dir->facts, &dir->flushes, why);

    if (rc == 0 && dir->facts.node != 0)
        return check_member(dir, options, why);
    if (rc == 0 && options->node != 0)
        return become_member(dir, options, why);
    if (rc != PL_ENOTFOUND)
        return rc;
    rc = plan(options, &dir->facts, why);
    return rc != 0 ? rc : format_write(dir, &dir->facts, why);
}

static int make_folders(struct pl_datadir *dir, struct pl_reason *why)
{
    int rc = make_dir(dir->disk, dir->data_path, why);

    if (rc == 0)
        rc = make_dir(dir->disk, dir->journal_path, why);
    for (uint32_t i = 0; rc == 0 && i < dir->facts.shard_count; i++)
        rc = make_dir(dir->disk, pl_datadir_journal_path(dir, i), why);
    return rc;
}

static int open_steps(struct pl_datadir *dir, const struct pl_datadir_options *options, struct pl_reason *why)
{
    int rc = look_inside(dir, options, why);

    if (rc == 0)
        rc = lock(dir, why);
    if (rc == 0)
        rc = learn_format(dir, options, why);
    if (rc == 0 && !name_shards(dir))
        rc = PL_ENOMEM;
    if (rc == 0)
        rc = make_folders(dir, why);
    if (rc == 0)
        detect_copy(dir);
    return rc;
}

int pl_datadir_open(const struct pl_disk *disk, const char *path, const struct pl_datadir_options *options,
                    struct pl_datadir **out, struct pl_reason *why)
{
    struct pl_datadir *dir = new_datadir(disk, path);
    int rc;

    if (dir == NULL)
        return PL_ENOMEM;
    pl_descriptors_occupy_standard(); /* in a program that has closed its standard descriptors, printed text would go into our files */
    rc = open_steps(dir, options, why);
    if (rc != 0) {
        pl_datadir_close(dir);
        return rc;
    }
    *out = dir;
    return 0;
}

int pl_datadir_look(const struct pl_disk *disk, const char *path, struct pl_datadir_facts *out,
                    struct pl_reason *why)
{
    char *format_path = pl_disk_join(path, "format");
    int rc = format_path == NULL
                 ? PL_ENOMEM
                 : format_read(disk, format_path, out, &(struct pl_datadir_flushes){ 0 }, why);

    free(format_path);
    return rc;
}

int pl_datadir_look_neighbours(const struct pl_disk *disk, const char *path, struct pl_buf *out,
                               struct pl_reason *why)
{
    struct pl_datadir *dir = new_datadir(disk, path);
    int rc = dir == NULL ? PL_ENOMEM : pl_datadir_neighbours(dir, out, why);

    pl_datadir_close(dir);
    return rc;
}

/*
 * Make the name of the data directory itself durable. The folder around it may belong to another user, and
 * may allow us to pass through it but not to read it. Then everything on that file system is synced, once
 * when a shard is made.
 */
static int sync_own_name(const struct pl_datadir *dir, struct pl_reason *why)
{
    struct pl_file *opened;
    int rc;

    if (pl_disk_open_dir(dir->disk, dir->parent_path, &opened, NULL) == 0) {
        rc = pl_disk_sync_names(dir->disk, opened, why);
    } else {
        rc = pl_disk_open_dir(dir->disk, dir->path, &opened, why);
        if (rc != 0)
            return rc;
        rc = pl_disk_sync_all(dir->disk, opened, why);
    }
    pl_disk_close(dir->disk, opened);
    return rc;
}

int pl_datadir_sync(const struct pl_datadir *dir, struct pl_reason *why)
{
    int rc = pl_disk_sync_dir(dir->disk, dir->data_path, why);

    if (rc == 0)
        rc = pl_disk_sync_dir(dir->disk, dir->journal_path, why);
    if (rc == 0)
        rc = pl_disk_sync_dir(dir->disk, dir->path, why);
    if (rc == 0)
        rc = sync_own_name(dir, why);
    return rc;
}

const struct pl_datadir_facts *pl_datadir_facts(const struct pl_datadir *dir)
{
    return &dir->facts;
}

const char *pl_datadir_path(const struct pl_datadir *dir)
{
    return dir->path;
}

const char *pl_datadir_journal_path(const struct pl_datadir *dir, uint32_t shard)
{
    return find_paths(dir, shard)->journal;
}

const char *pl_datadir_store_path(const struct pl_datadir *dir, uint32_t shard)
{
    return find_paths(dir, shard)->store;
}
