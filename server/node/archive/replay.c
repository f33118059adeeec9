/* SPDX-License-Identifier: MIT */
#include "node/archive/replay.h"

#include "base/timestamp.h"
#include "engine/shard/archive/archive_replay.h"
#include "node/backup/offline_backup.h"

#include <stdlib.h>

enum { MEMORY_BYTES = 64 << 20, JOURNAL_SEGMENT_BYTES = 64 << 10 };

struct group {
    struct group *next;
    uint16_t id;
    struct pl_group_replay replay;
};

struct pl_archive_replay {
    const struct pl_disk *disk;
    struct pl_buf folder; /* with its NUL */
    int64_t at_ms;
    struct pl_datadir *dir; /* NULL until the first chunk */
    struct group *groups;
    uint32_t group_count;
    struct pl_offline_backup *backup;
};

int pl_archive_replay_open(const struct pl_disk *disk, const char *folder, int64_t at_ms,
                           struct pl_archive_replay **out, struct pl_reason *why)
{
    struct pl_archive_replay *replay = malloc(sizeof *replay);

    (void)why;
    if (replay == NULL)
        return PL_ENOMEM;
    *replay = (struct pl_archive_replay){ .disk = disk, .at_ms = at_ms };
    pl_buf_append(&replay->folder, folder, strlen(folder) + 1);
    if (pl_buf_status(&replay->folder) != 0) {
        pl_archive_replay_close(replay);
        return PL_ENOMEM;
    }
    *out = replay;
    return 0;
}

void pl_archive_replay_close(struct pl_archive_replay *replay)
{
    if (replay == NULL)
        return;
    pl_offline_backup_close(replay->backup);
    for (struct group *group; (group = replay->groups) != NULL; free(group)) {
        replay->groups = group->next;
        pl_shard_close(group->replay.shard, false, NULL);
    }
    pl_datadir_close(replay->dir);
    pl_buf_deinit(&replay->folder);
    free(replay);
}

/* ---- adding ------------------------------------------------------------------------------------------- */

/* For the shards, time stands still at the moment of the backup. */
static uint64_t monotonic_ns(void *replay)
{
    (void)replay;
    return 1;
}

static int64_t wall_ms(void *replay)
{
    return ((const struct pl_archive_replay *)replay)->at_ms;
}

static struct group *find_group(const struct pl_archive_replay *replay, uint16_t id)
{
    struct group *group = replay->groups;

    while (group != NULL && group->id != id)
        group = group->next;
    return group;
}

static int open_shard(struct pl_archive_replay *replay, uint16_t id, struct pl_shard **out,
                      struct pl_reason *why)
{
    struct pl_shard_options options = {
        .disk = replay->disk,
        .dir = replay->dir,
        .number = id,
        .recovery.journal = { .random = pl_random_system(), .first_segment_bytes = JOURNAL_SEGMENT_BYTES },
        .clock = { monotonic_ns, wall_ms, replay },
    };
    int rc = pl_datadir_add_shard(replay->dir, id, why);

    return rc != 0 ? rc : pl_shard_open(&options, out, why);
}

static int add_group(struct pl_archive_replay *replay, const struct pl_archive_chunk *chunk,
                     struct pl_reason *why)
{
    struct pl_datadir_options options = { .partition_count = chunk->partition_count,
                                          .random = pl_random_system() };
    struct group *group = malloc(sizeof *group);
    int rc = 0;

    if (group == NULL)
        return PL_ENOMEM;
    *group = (struct group){ .next = replay->groups, .id = chunk->group, .replay.at_ms = replay->at_ms };
    if (replay->dir == NULL)
        rc = pl_datadir_open(replay->disk, replay->folder.data, &options, &replay->dir, why);
    if (rc == 0)
        rc = open_shard(replay, chunk->group, &group->replay.shard, why);
    if (rc != 0) {
        free(group);
        return rc;
    }
    replay->groups = group;
    replay->group_count++;
    return 0;
}

static int limit_memory(struct pl_archive_replay *replay, struct pl_reason *why)
{
    struct group *largest = replay->groups;
    size_t total = 0;

    for (struct group *group = replay->groups; group != NULL; group = group->next) {
        size_t bytes = pl_group_replay_memory_bytes(&group->replay);

        total += bytes;
        if (bytes > pl_group_replay_memory_bytes(&largest->replay))
            largest = group;
    }
    return total > MEMORY_BYTES ? pl_group_replay_flush(&largest->replay, why) : 0;
}

/* Log of a group that was dissolved before the base is of no use. */
static bool begins_group(const struct pl_archive_chunk *chunk)
{
    return chunk->kind != PL_ARCHIVE_CHUNK_LOG ||
           (chunk->group != PL_META_GROUP && chunk->cursor.next == pl_archive_cursor_of_new_group().next);
}

int pl_archive_replay_add(struct pl_archive_replay *replay, struct pl_bytes data, struct pl_reason *why)
{
    struct pl_archive_chunk chunk;
    int rc = pl_archive_chunk_read(data, &chunk, why);

    if (rc != 0)
        return rc;
    if (replay->dir != NULL && chunk.partition_count != pl_datadir_facts(replay->dir)->partition_count)
        return pl_reason_set(why, PL_ECORRUPT, "the archive has parts of different databases");
    if (find_group(replay, chunk.group) == NULL) {
        if (!begins_group(&chunk))
            return 0;
        rc = add_group(replay, &chunk, why);
    }
    if (rc == 0)
        rc = pl_group_replay_add(&find_group(replay, chunk.group)->replay, &chunk, why);
    return rc != 0 ? rc : limit_memory(replay, why);
}

/* ---- the backup --------------------------------------------------------------------------------------- */

static int refuse_time(const struct pl_archive_replay *replay, const char *problem, uint16_t group,
                       struct pl_reason *why)
{
    char time[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(replay->at_ms, time);
    return pl_reason_set(why, PL_EINVALID, "%s cannot be restored: %s of group %u", time, problem, group);
}

static bool is_complete(const struct group *group)
{
    return group != NULL && pl_group_replay_is_complete(&group->replay);
}

/* A partition that was handed off is the newest copy only if its heir is known not to have gained it. */
static int finish_group(struct pl_archive_replay *replay, struct group *group, struct pl_reason *why)
{
    uint16_t heir;
    int rc;

    if (group->replay.base_ms > replay->at_ms)
        return refuse_time(replay, "it is before the end of the base", group->id, why);
    rc = pl_group_replay_finish(&group->replay, &heir, why);
    if (rc == 0 && !is_complete(find_group(replay, heir)))
        return refuse_time(replay, "the archive lacks the log", heir, why);
    return rc;
}

/* A group whose log ends earlier may have been dissolved. That does no harm if the others have all partitions. */
static int open_backup(struct pl_archive_replay *replay, struct pl_shard **shards, struct pl_bytes table,
                       struct pl_buf *manifest, struct pl_reason *why)
{
    struct pl_offline_cut cut = { .shards = shards,
                                  .partition_count = pl_datadir_facts(replay->dir)->partition_count };
    const struct group *incomplete = NULL;
    char time[PL_TIMESTAMP_BYTES];
    int rc = 0;

    for (struct group *group = replay->groups; group != NULL && rc == 0; group = group->next) {
        if (!is_complete(group)) {
            incomplete = group;
            continue;
        }
        rc = finish_group(replay, group, why);
        shards[cut.count++] = group->replay.shard;
    }
    if (rc == 0)
        rc = pl_offline_backup_open_cut(&cut, table, manifest, &replay->backup, why);
    if (rc != PL_EMOVED)
        return rc;
    if (incomplete != NULL)
        return refuse_time(replay, "the archive lacks the log", incomplete->id, why);
    pl_timestamp_format(replay->at_ms, time);
    return pl_reason_set(why, PL_EINVALID,
                         "%s cannot be restored: the archive has no copy of some partitions", time);
}

int pl_archive_replay_finish(struct pl_archive_replay *replay, struct pl_bytes table, struct pl_buf *manifest,
                             struct pl_reason *why)
{
    struct pl_shard **shards;
    int rc;

    if (find_group(replay, PL_META_GROUP) == NULL)
        return refuse_time(replay, "the archive lacks the base", PL_META_GROUP, why);
    shards = calloc(replay->group_count, sizeof(struct pl_shard *));
    rc = shards == NULL ? PL_ENOMEM : open_backup(replay, shards, table, manifest, why);
    free(shards);
    return rc;
}

int pl_archive_replay_read(struct pl_archive_replay *replay, struct pl_buf *block, bool *last)
{
    return pl_offline_backup_read_block(replay->backup, block, last);
}
