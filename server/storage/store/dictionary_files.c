/* SPDX-License-Identifier: MIT */
#include "storage/store/dictionary_files.h"

#include "storage/disk/disk_memory.h"
#include "storage/store/runs.h"
#include "storage/store/store_internal.h"

#include <stdio.h>

#define NAME_INFIX "-dictionary-"

enum { ID_BYTES = sizeof(struct pl_dictionary_id), FILE_BYTES_MAX = 64 << 10 };

const struct pl_piece_folder *pl_dictionary_files_folder(const struct pl_store *store)
{
    return store->runs == NULL || pl_disk_is_memory(store->runs->folder.disk) ? NULL : &store->runs->folder;
}

/* A path that is too long becomes empty, so that it names no other file. */
static const char *path_of(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                           char path[PATH_MAX])
{
    if (snprintf(path, PATH_MAX, "%s" NAME_INFIX "%02x%08x%08x", folder->store_path, id.keyspace[0],
                 pl_get_be32(id.keyspace + 1), pl_get_be32(id.number)) >= PATH_MAX)
        path[0] = '\0';
    return path;
}

static uint64_t checksum_of(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                            struct pl_bytes content)
{
    return pl_store_checksum(pl_bytes(&id, sizeof id), content) ^ folder->seed;
}

/* ---- one file ---- */

int pl_dictionary_file_read(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                            struct pl_buf *room, struct pl_bytes *out)
{
    char path[PATH_MAX], *bytes = pl_buf_reserve(room, FILE_BYTES_MAX);
    struct pl_bytes content;
    struct pl_file *file;
    size_t len = 0;
    int rc = bytes == NULL ? PL_ENOMEM
                           : pl_disk_open(folder->disk, path_of(folder, id, path), PL_DISK_READ, &file, NULL);

    if (rc == 0) {
        rc = pl_disk_read(folder->disk, file, bytes, FILE_BYTES_MAX, 0, &len, NULL);
        pl_disk_close(folder->disk, file);
    }
    if (rc != 0)
        return rc == PL_EIO ? PL_ECORRUPT : rc;
    if (len <= PL_STORE_CHECKSUM_BYTES)
        return PL_ECORRUPT;
    content = pl_bytes(bytes + PL_STORE_CHECKSUM_BYTES, len - PL_STORE_CHECKSUM_BYTES);
    if (pl_get_le64(bytes) != checksum_of(folder, id, content))
        return PL_ECORRUPT;
    *out = content;
    return 0;
}

/* An old file is removed first, because its sectors may be bad. */
static int write_file(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                      struct pl_bytes content, struct pl_reason *why)
{
    char path[PATH_MAX], checksum[PL_STORE_CHECKSUM_BYTES];
    struct pl_file *file;
    int rc;

    pl_put_le64(checksum, checksum_of(folder, id, content));
    (void)pl_disk_remove(folder->disk, path_of(folder, id, path), NULL);
    rc = pl_disk_open(folder->disk, path, PL_DISK_WRITE | PL_DISK_CREATE | PL_DISK_EXCLUSIVE, &file, why);
    if (rc != 0)
        return rc;
    rc = pl_disk_write(folder->disk, file, checksum, sizeof checksum, 0, why);
    if (rc == 0)
        rc = pl_disk_write(folder->disk, file, content.data, content.len, sizeof checksum, why);
    if (rc == 0)
        rc = pl_disk_sync(folder->disk, file, why);
    pl_disk_close(folder->disk, file);
    return rc;
}

int pl_dictionary_file_restore(struct pl_txn *txn, const struct pl_piece_folder *folder,
                               struct pl_dictionary_id id)
{
    struct pl_buf room = { 0 };
    struct pl_bytes content;
    int rc = pl_dictionary_read(txn, id, &content);

    if (rc != PL_ENOTFOUND)
        return rc;
    rc = pl_dictionary_file_read(folder, id, &room, &content);
    if (rc == 0)
        rc = pl_dictionary_write(txn, id, content);
    else if (rc == PL_ECORRUPT)
        rc = PL_ENOTFOUND;
    pl_buf_deinit(&room);
    return rc;
}

int pl_dictionary_file_write(struct pl_store *store, struct pl_dictionary_id id, struct pl_bytes content)
{
    const struct pl_piece_folder *folder = pl_dictionary_files_folder(store);
    struct pl_reason why = { 0 };
    int rc;

    if (folder == NULL)
        return 0;
    rc = write_file(folder, id, content, &why);
    if (rc == 0)
        rc = pl_disk_sync_dir(folder->disk, store->runs->folder_path, &why);
    if (rc == 0)
        return 0;
    pl_dictionary_file_remove(store, id);
    pl_log(store->logger, PL_LOG_WARN, "could not save a dictionary", "%s. A later checkpoint tries again",
           pl_reason_text(&why, rc));
    return rc == PL_ENOMEM ? rc : PL_EFULL;
}

void pl_dictionary_file_remove(struct pl_store *store, struct pl_dictionary_id id)
{
    const struct pl_piece_folder *folder = pl_dictionary_files_folder(store);
    char path[PATH_MAX];

    if (folder != NULL)
        (void)pl_disk_remove(folder->disk, path_of(folder, id, path), NULL);
}

/* ---- all files ---- */

/* As pl_dictionary_file_read(). A file with other contents counts as damaged. */
static int compare_file(const struct pl_piece_folder *folder, struct pl_dictionary_id id,
                        struct pl_bytes content)
{
    struct pl_buf room = { 0 };
    struct pl_bytes found = { 0 };
    int rc = pl_dictionary_file_read(folder, id, &room, &found);

    if (rc == 0 && !pl_bytes_equal(found, content))
        rc = PL_ECORRUPT;
    pl_buf_deinit(&room);
    return rc;
}

/* If the tree has lost a dictionary, its file is all that is left, and stays as it is. */
static bool compare_files(struct pl_txn *txn, struct pl_bytes list, bool repairs)
{
    const struct pl_piece_folder *folder = pl_dictionary_files_folder(txn->store);
    bool matches = true;

    for (size_t i = 0; i < list.len / ID_BYTES; i++) {
        struct pl_dictionary_id id = pl_dictionaries_id_at(list, i);
        struct pl_bytes content;
        char path[PATH_MAX];
        int rc = pl_dictionary_read(txn, id, &content) == 0 ? compare_file(folder, id, content) : 0;

        if (rc == PL_ECORRUPT && repairs)
            pl_log(txn->store->logger, PL_LOG_WARN, "replacing a damaged dictionary", "%s. Check the disk",
                   path_of(folder, id, path));
        if (repairs && (rc == PL_ENOTFOUND || rc == PL_ECORRUPT))
            rc = pl_dictionary_file_write(txn->store, id, content);
        matches = matches && rc == 0;
    }
    return matches;
}

bool pl_dictionary_files_match(struct pl_txn *txn)
{
    struct pl_bytes list;

    return pl_dictionary_files_folder(txn->store) == NULL || pl_dictionaries_read_list(txn, &list) != 0 ||
           compare_files(txn, list, false);
}

static bool parse_name(const char *name, const char *store_name, struct pl_dictionary_id *out)
{
    size_t len = strlen(store_name);
    unsigned kind, keyspace, number;
    int end = 0;

    /* NOLINTNEXTLINE(cert-err34-c): the widths allow no overflow */
    if (strncmp(name, store_name, len) != 0 ||
        sscanf(name + len, NAME_INFIX "%2x%8x%8x%n", &kind, &keyspace, &number, &end) != 3 ||
        name[len + (size_t)end] != '\0')
        return false;
    out->keyspace[0] = (uint8_t)kind;
    pl_put_be32(out->keyspace + 1, keyspace);
    pl_put_be32(out->number, number);
    return true;
}

/* A crash has undone their commit, or an older release has deleted their dictionaries. */
static void remove_unlisted(struct pl_store *store, struct pl_bytes list)
{
    const char *slash = strrchr(store->path, '/');
    struct pl_names names = { 0 };
    struct pl_dictionary_id id;

    (void)pl_disk_list(store->runs->folder.disk, store->runs->folder_path, &names, NULL);
    for (size_t i = 0; i < names.count; i++)
        if (parse_name(names.names[i], slash == NULL ? store->path : slash + 1, &id) &&
            !pl_dictionaries_have(list, id))
            pl_dictionary_file_remove(store, id);
    pl_names_deinit(&names);
}

bool pl_dictionary_files_repair(struct pl_txn *txn)
{
    struct pl_bytes list;

    if (pl_dictionary_files_folder(txn->store) == NULL || txn->store->read_only ||
        pl_dictionaries_read_list(txn, &list) != 0)
        return true;
    /* Damage can hide the list. Then the files may be needed. */
    if (!pl_store_is_corrupt(txn->store))
        remove_unlisted(txn->store, list);
    return compare_files(txn, list, true);
}
