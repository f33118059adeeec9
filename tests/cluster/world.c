/* SPDX-License-Identifier: MIT */
#include "world.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { SYNC_US = 1000 }; /* a file system in memory takes no time, and so would hide races */

static struct surroundings *share(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void *mapped = MAP_FAILED;

    if (fd >= 0 && ftruncate(fd, sizeof(struct surroundings)) == 0)
        mapped = mmap(NULL, sizeof(struct surroundings), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (fd >= 0)
        close(fd);
    return mapped == MAP_FAILED ? NULL : mapped;
}

/* Of two variables of one name the first counts, but for the loader, which takes the last. */
static char **make_environment(struct world_node *node)
{
    size_t count = 0, kept = 3;
    char **all;

    while (environ[count] != NULL)
        count++;
    all = calloc(count + 4, sizeof *all);
    if (all == NULL)
        return NULL;
    all[0] = node->shared;
    all[1] = node->preload;
    all[2] = node->options;
    for (size_t i = 0; i < count; i++)
        if (strncmp(environ[i], "LD_PRELOAD=", strlen("LD_PRELOAD=")) != 0)
            all[kept++] = environ[i];
    return all;
}

/* The preloaded library takes no memory, so that it may come before the sanitizer's. */
static bool surround(struct world_node *node, struct served *served, const char *library)
{
    const char *options = getenv("ASAN_OPTIONS");

    snprintf(node->file, sizeof node->file, "%s/surroundings", served->home);
    snprintf(node->shared, sizeof node->shared, "PL_SURROUNDINGS=%s", node->file);
    snprintf(node->preload, sizeof node->preload, "LD_PRELOAD=%s", library);
    snprintf(node->options, sizeof node->options, "ASAN_OPTIONS=%s:verify_asan_link_order=0",
             options != NULL ? options : "");
    node->around = share(node->file);
    node->environment = make_environment(node);
    served->environment = node->environment;
    return node->around != NULL && node->environment != NULL;
}

bool world_open(struct world *world, struct trio *trio, const char *library)
{
    *world = (struct world){ 0 };
    for (int i = 0; i < trio->count; i++) {
        if (!surround(&world->nodes[i], &trio->nodes[i].served, library))
            return false;
        world->nodes[i].around->sync_us = SYNC_US;
    }
    return true;
}

bool world_lay_cables(struct world *world, const struct trio *trio)
{
    uint16_t ports[TRIO_NODES_MAX] = { 0 };

    for (int i = 0; i < trio->count; i++)
        ports[i] = trio->nodes[i].peer_port;
    world->cables = cables_open(ports);
    for (int i = 0; i < trio->count && world->cables != NULL; i++) {
        struct detour *detour = world->nodes[i].around->detours;

        for (int other = 0; other < trio->count; other++)
            if (other != i)
                *detour++ = (struct detour){ ports[other], cables_port(world->cables, i, other) };
    }
    return world->cables != NULL;
}

void world_close(struct world *world)
{
    cables_close(world->cables);
    for (int i = 0; i < TRIO_NODES_MAX; i++) {
        if (world->nodes[i].around != NULL)
            munmap(world->nodes[i].around, sizeof *world->nodes[i].around);
        free(world->nodes[i].environment);
    }
    *world = (struct world){ 0 };
}

void world_set_clock(struct world *world, int node, int64_t ahead_ms)
{
    atomic_store(&world->nodes[node].around->clock_ahead_ms, ahead_ms);
}

void world_hang_disk(struct world *world, int node, bool hangs)
{
    atomic_store(&world->nodes[node].around->disk_hangs, hangs);
}
