/* SPDX-License-Identifier: MIT */
#include "daemon/file_watch.h"

#include <sys/stat.h>
#include <xxhash.h>

enum { STABLE_MS = 1000 };

static uint64_t hash_file(const char *path, uint64_t seed)
{
    struct stat info;

    if (path != NULL && stat(path, &info) == 0) {
        uint64_t fields[] = { info.st_dev, info.st_ino, (uint64_t)info.st_size, (uint64_t)info.st_ctim.tv_sec,
                              (uint64_t)info.st_ctim.tv_nsec };

        return XXH3_64bits_withSeed(fields, sizeof fields, seed);
    }
    return seed;
}

static uint64_t hash_files(const struct pl_file_watch *watch)
{
    return hash_file(watch->paths[1], hash_file(watch->paths[0], 0));
}

void pl_file_watch_init(struct pl_file_watch *watch, const char *path, const char *other_path)
{
    *watch = (struct pl_file_watch){ .paths = { path, other_path } };
    watch->reported_hash = watch->seen_hash = hash_files(watch);
}

bool pl_file_watch_poll(struct pl_file_watch *watch, uint64_t now_ms)
{
    uint64_t hash = hash_files(watch);

    if (hash != watch->seen_hash) {
        watch->seen_hash = hash;
        watch->seen_ms = now_ms;
    }
    if (hash == watch->reported_hash || now_ms - watch->seen_ms < STABLE_MS)
        return false;
    watch->reported_hash = hash;
    return true;
}
