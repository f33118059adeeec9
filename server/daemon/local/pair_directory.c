/* SPDX-License-Identifier: MIT */
#include "daemon/local/pair_directory.h"

#include "base/folder.h"

#include <nettle/sha2.h>
#include <stdio.h>

void pl_pair_directory_name(struct pl_bytes pair, char out[PL_PAIR_DIRECTORY_NAME_BYTES])
{
    uint8_t hash[SHA256_DIGEST_SIZE];
    struct sha256_ctx context;

    sha256_init(&context);
    sha256_update(&context, pair.len, (const uint8_t *)pair.data);
    sha256_digest(&context, sizeof hash, hash);
    for (size_t i = 0; i < PL_PAIR_DIRECTORY_NAME_BYTES / 2; i++)
        snprintf(out + 2 * i, 3, "%02x", hash[i]);
}

int pl_pair_directory_label(const char *path, struct pl_bytes pair, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    char label[PATH_MAX], fresh[PATH_MAX];
    int rc = pl_path_format(label, why, "%s/pair", path);

    if (rc == 0)
        rc = pl_path_format(fresh, why, "%s.new", label);
    return rc != 0 ? rc : pl_disk_replace(&disk, path, fresh, label, pair, why);
}

static bool read_label(const char *folder, const char *directory, char pair[PL_LOCAL_PAIR_BYTES_MAX + 1])
{
    char path[PATH_MAX], expected[PL_PAIR_DIRECTORY_NAME_BYTES];
    FILE *file = pl_path_format(path, NULL, "%s/%s/pair", folder, directory) == 0 ? fopen(path, "re") : NULL;

    if (file == NULL)
        return false;
    pair[fread(pair, 1, PL_LOCAL_PAIR_BYTES_MAX, file)] = '\0';
    (void)fclose(file);
    pl_pair_directory_name(pl_str(pair), expected);
    return strcmp(directory, expected) == 0 && strchr(pair, '/') != NULL;
}

int pl_pair_directory_list(const char *folder, struct pl_names *pairs, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_names directories = { 0 };
    char pair[PL_LOCAL_PAIR_BYTES_MAX + 1];
    int rc = pl_disk_list(&disk, folder, &directories, why);

    for (size_t i = 0; rc == 0 && i < directories.count; i++)
        if (read_label(folder, directories.names[i], pair))
            rc = pl_names_add(pairs, pair);
    pl_names_deinit(&directories);
    pl_names_sort(pairs);
    return rc;
}
