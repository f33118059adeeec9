/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_WORLD_H
#define PL_TESTS_CLUSTER_WORLD_H

#include "cables.h"
#include "surroundings.h"

/** What can happen to nodes besides their end: their links are cut, their disks hang, and their wall clocks jump. */
struct world {
    struct cables *cables;
    struct world_node {
        struct surroundings *around;
        char **environment;
        char file[96], shared[128], preload[512], options[512];
    } nodes[TRIO_NODES_MAX];
};

/** Between trio_init() and trio_found(). `library` is surroundings.c as it was built. */
bool world_open(struct world *world, struct trio *trio, const char *library);
/** Next, if links are to be cut. */
bool world_lay_cables(struct world *world, const struct trio *trio);
/** After the nodes have ended. */
void world_close(struct world *world);

void world_set_clock(struct world *world, int node, int64_t ahead_ms);
void world_hang_disk(struct world *world, int node, bool hangs);

#endif
