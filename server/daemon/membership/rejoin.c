/* SPDX-License-Identifier: MIT */
#include "daemon/membership/rejoin.h"

#include "base/folder.h"
#include "daemon/membership/discovery.h"
#include "storage/disk/quarantine.h"

#include <limits.h>

#define ADVICE                                                                                               \
    "Delete that folder, unless the cluster has lost writes, for example by going back to a snapshot"

enum { RETAINED_MAX = 32 };

bool pl_rejoin_is_confirmed(const struct pl_roster *roster)
{
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);

    if (roster->exclusion != PL_NOT_EXCLUDED || !pl_roster_is_member(roster, roster->each))
        return false;
    return leader != NULL && leader->status_ms != 0 && leader->status.ring.version <= roster->ring.version;
}

static int read_removal(const char *path, bool *is_removed, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_roster roster = { .count = 1 };
    struct pl_buf text = { 0 };
    int rc = pl_datadir_look_neighbours(&disk, path, &text, why);

    pl_roster_parse(&roster, pl_buf_view(&text));
    pl_buf_deinit(&text);
    *is_removed = roster.exclusion == PL_EXCLUDED_REMOVED;
    return rc;
}

static size_t count_retained(const char *path)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names names = { 0 };
    char folder[PATH_MAX];
    size_t count;

    if (pl_path_format(folder, NULL, "%s/" PL_QUARANTINE_REMOVED, path) == 0)
        (void)pl_disk_list(&disk, folder, &names, NULL);
    count = names.count;
    pl_names_deinit(&names);
    return count;
}

static int check_directory(const char *path, struct pl_reason *why)
{
    bool is_removed;
    int rc = read_removal(path, &is_removed, why);

    if (rc != 0)
        return rc;
    if (!is_removed) /* the files would be deleted like those of a rebuild */
        return pl_reason_set(why, PL_EIO, "this node was removed, but cannot record that in %s", path);
    if (count_retained(path) >= RETAINED_MAX)
        return pl_reason_set(why, PL_ECONFIG,
                             "%s/" PL_QUARANTINE_REMOVED " already has the data of %d removals. " ADVICE,
                             path, RETAINED_MAX);
    return 0;
}

int pl_rejoin_begin(const struct pl_cluster_options *options, struct pl_reason *why)
{
    const char *path = options->engine.path;
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts;
    struct pl_discovery discovery;
    int rc = pl_datadir_look(&disk, path, &facts, why);

    if (rc == 0)
        rc = check_directory(path, why);
    if (rc == 0)
        rc = pl_cluster_find_member(options, &facts, &discovery, why);
    if (rc != 0)
        return rc;
    if (memcmp(discovery.cluster, facts.cluster, sizeof facts.cluster) != 0)
        return pl_reason_set(
            why, PL_ECONFIG,
            "%s was removed from another cluster than the one that --join leads to, so its files "
            "may be the only copy: start it with an empty directory",
            facts.name);
    rc = pl_quarantine_begin(&disk, path, why);
    if (rc == 0)
        pl_log(options->logger, PL_LOG_WARN, "joining again",
               "this node was removed. Its old files stay in %s/" PL_DATADIR_DAMAGED
               " until it is a member again",
               path);
    return rc;
}

/* The file `neighbours` records the removal. Among the files that are set aside, it tells a rejoin from a rebuild. */
int pl_rejoin_resume(const char *path, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts;
    char from[PATH_MAX], to[PATH_MAX];
    bool is_removed;
    int rc;

    if (pl_datadir_look(&disk, path, &facts, NULL) != PL_ENOTFOUND)
        return 0;
    rc = read_removal(path, &is_removed, why);
    if (rc != 0 || !is_removed)
        return rc;
    rc = pl_path_format(from, why, "%s/" PL_DATADIR_NEIGHBOURS, path);
    if (rc == 0)
        rc = pl_path_format(to, why, "%s/" PL_DATADIR_DAMAGED "/" PL_DATADIR_NEIGHBOURS, path);
    if (rc == 0)
        rc = pl_disk_rename(&disk, from, to, why);
    if (rc == 0)
        rc = pl_file_sync_name(to, why);
    return rc != 0 ? rc : pl_disk_sync_dir(&disk, path, why);
}

bool pl_rejoin_must_retain(const char *path)
{
    struct pl_disk disk = pl_disk_system();
    char folder[PATH_MAX];
    bool is_removed;

    if (pl_path_format(folder, NULL, "%s/" PL_DATADIR_DAMAGED, path) != 0 ||
        read_removal(folder, &is_removed, NULL) != 0)
        return true;
    return is_removed && pl_quarantine_has_replica(&disk, path);
}

void pl_rejoin_warn_of_retained(const char *path, const struct pl_logger *logger)
{
    if (count_retained(path) > 0)
        pl_log(logger, PL_LOG_WARN, "kept the files of a removed node",
               "%s/" PL_QUARANTINE_REMOVED " has this node's data from before its removal. " ADVICE, path);
}
