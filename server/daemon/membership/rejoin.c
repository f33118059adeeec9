/* SPDX-License-Identifier: MIT */
#include "daemon/membership/rejoin.h"

#include "base/folder.h"
#include "daemon/membership/discovery.h"
#include "storage/disk/quarantine.h"

#include <limits.h>

bool pl_rejoin_is_confirmed(const struct pl_roster *roster)
{
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);

    if (roster->exclusion != PL_NOT_EXCLUDED || !pl_roster_is_member(roster, roster->each))
        return false;
    return leader != NULL && leader->status_ms != 0 && leader->status.ring.version <= roster->ring.version;
}

int pl_rejoin_begin(const struct pl_cluster_options *options, struct pl_reason *why)
{
    const char *path = options->engine.path;
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts;
    struct pl_discovery discovery;
    int rc = pl_datadir_look(&disk, path, &facts, why);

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

int pl_rejoin_resume(const char *path, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_roster roster = { .count = 1 };
    struct pl_datadir_facts facts;
    struct pl_buf text = { 0 };
    char file[PATH_MAX];
    int rc;

    if (pl_datadir_look(&disk, path, &facts, NULL) != PL_ENOTFOUND)
        return 0;
    rc = pl_datadir_look_neighbours(&disk, path, &text, why);
    pl_roster_parse(&roster, pl_buf_view(&text));
    pl_buf_deinit(&text);
    if (rc != 0 || roster.exclusion != PL_EXCLUDED_REMOVED)
        return rc;
    rc = pl_path_format(file, why, "%s/" PL_DATADIR_NEIGHBOURS, path);
    if (rc == 0)
        rc = pl_disk_remove(&disk, file, why);
    return rc != 0 ? rc : pl_disk_sync_dir(&disk, path, why);
}
