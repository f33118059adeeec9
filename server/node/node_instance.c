/* SPDX-License-Identifier: MIT */
#include "node/node_instance.h"

#include "base/timed_wait.h"
#include "node/internal.h"

#include <sys/stat.h>

static uint64_t now_ms(const struct pl_node *node)
{
    return pl_clock_monotonic_ns(&node->options.clock) / PL_MS_NS;
}

struct pl_instance pl_node_get_instance(struct pl_node *node)
{
    struct pl_instance instance;

    pthread_mutex_lock(&node->lock);
    instance = node->instance;
    instance.age_ms += now_ms(node) - node->instance_ms;
    pthread_mutex_unlock(&node->lock);
    return instance;
}

void pl_node_instance(struct pl_node *node, char out[PL_INSTANCE_TEXT_BYTES])
{
    enum pl_instance_host host = PL_INSTANCE_WITH_LEADER;

    if (pl_node_facts(node)->node == 0)
        host = PL_INSTANCE_OF_SERVER;
    else if (pl_role_is_isolated(&node->role))
        host = PL_INSTANCE_CUT_OFF;
    else if (pl_role_leader(&node->role).node == 0)
        host = PL_INSTANCE_WITHOUT_LEADER;
    pl_instance_format(pl_node_get_instance(node), host, out);
}

void pl_node_hear_instance(struct pl_node *node, struct pl_instance told, bool is_from_leader)
{
    pthread_mutex_lock(&node->lock);
    if (told.start != 0 && told.start != node->instance.start &&
        (is_from_leader || node->instance.start == 0)) {
        uint64_t former = node->instance.start;

        node->instance = told;
        node->instance.former = former;
        node->instance_ms = now_ms(node);
    }
    if (told.start == node->instance.start && told.former > node->instance.former)
        node->instance.former = told.former; /* all nodes choose the same */
    pthread_mutex_unlock(&node->lock);
}

struct pl_lineage pl_node_lineage(struct pl_node *node)
{
    uint64_t directory = pl_node_get_instance(node).directory;

    return (struct pl_lineage){ directory, directory == 0 ? 0 : node->inode };
}

/* The node's own random numbers may be repeatable. */
void pl_node_begin_instance(struct pl_node *node, struct pl_lineage stored)
{
    struct pl_random random = pl_random_system();
    struct pl_instance instance = { .directory = stored.directory };

    if (pl_node_get_instance(node).start != 0)
        return;
    instance.start = pl_random_next(&random) | 1;
    if (stored.directory == 0 || stored.inode != node->inode)
        instance.directory = node->device << 40 ^ node->inode;
    pl_node_hear_instance(node, instance, false);
}

/* A directory in memory has no inode. */
void pl_node_open_instance(struct pl_node *node)
{
    struct stat facts;

    if (stat(pl_datadir_path(node->dir), &facts) == 0) {
        node->device = facts.st_dev;
        node->inode = facts.st_ino;
    }
    if (pl_node_facts(node)->node == 0)
        pl_node_begin_instance(node, (struct pl_lineage){ 0 });
}
