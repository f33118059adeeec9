/* SPDX-License-Identifier: MIT */
#include "daemon/local/database.h"

#include "storage/disk/disk_memory.h"

#include <stdlib.h>

enum {
    MEMORY_SEGMENT_BYTES = 8 << 20
}; /* a journal keeps several, and each takes memory once it is written */

static int open_in_memory(struct pl_local_database *database, struct pl_node_options options,
                          struct pl_reason *why)
{
    struct pl_disk disk;
    int rc = pl_disk_memory_new(&database->memory, why);

    if (rc != 0)
        return rc;
    pl_disk_memory_keep_reserve();
    disk = pl_disk_memory_functions(database->memory);
    options.disk = &disk;
    options.has_movable_clock = true;
    options.settings.path = pl_disk_memory_path(database->memory);
    options.journal_segment_bytes = MEMORY_SEGMENT_BYTES;
    rc = pl_node_open(&options, &database->node, why);
    pl_disk_memory_hide(database->memory);
    return rc;
}

static int open_on_disk(struct pl_local_database *database, struct pl_node_options options, const char *path,
                        struct pl_reason *why)
{
    options.disk = NULL;
    options.settings.path = database->path = strdup(path);
    return database->path == NULL ? PL_ENOMEM : pl_node_open(&options, &database->node, why);
}

int pl_local_database_open(struct pl_local_database *database, struct pl_node_options options,
                           const char *path, struct pl_reason *why)
{
    int rc;

    *database = (struct pl_local_database){ 0 };
    rc = path == NULL ? open_in_memory(database, options, why) : open_on_disk(database, options, path, why);
    if (rc != 0)
        pl_local_database_close(database);
    return rc;
}

void pl_local_database_close(struct pl_local_database *database)
{
    pl_node_close(database->node);
    pl_disk_memory_free(database->memory);
    free(database->path);
    *database = (struct pl_local_database){ 0 };
}
