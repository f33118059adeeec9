/* SPDX-License-Identifier: MIT */
#include "storage/disk/disk_memory.h"

#include "base/clock.h"
#include "base/folder.h"
#include "base/machine.h"
#include "base/timed_wait.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* Only the names are kept here. An open file is a descriptor, which the functions of the machine's disk can use. */
struct entry {
    struct entry *next;
    char *path;
    int fd;
};

struct pl_disk_memory {
    pthread_mutex_t lock; /* of `entries` */
    struct entry *entries;
    bool is_visible;
    char root[PATH_MAX];
};

/* The link to the entry, or the end of the list. */
static struct entry **find(struct pl_disk_memory *memory, const char *path)
{
    struct entry **link = &memory->entries;

    while (*link != NULL && strcmp((*link)->path, path) != 0)
        link = &(*link)->next;
    return link;
}

static void drop(struct entry **link)
{
    struct entry *entry = *link;

    *link = entry->next;
    close(entry->fd);
    free(entry->path);
    free(entry);
}

static int missing(const char *path, struct pl_reason *why)
{
    pl_reason_set(why, 0, "there is no file %s in memory", path);
    return PL_ENOTFOUND;
}

static int failed(const char *path, struct pl_reason *why)
{
    int number = errno;

    pl_reason_set(why, 0, "keeping %s in memory: %s", path, strerror(number));
    return number == ENOMEM ? PL_ENOMEM : PL_EIO;
}

static int create(struct entry **end, const char *path, struct pl_reason *why)
{
    struct entry entry = { .fd = memfd_create("perilune", MFD_CLOEXEC) };

    if (entry.fd < 0)
        return failed(path, why);
    entry.path = strdup(path);
    *end = entry.path == NULL ? NULL : malloc(sizeof entry);
    if (*end == NULL) {
        free(entry.path);
        close(entry.fd);
        return PL_ENOMEM;
    }
    **end = entry;
    return 0;
}

/* ---- the disk's functions --------------------------------------------------------------------------- */

static int new_file(const char *path, struct pl_file **out)
{
    struct pl_file *file = malloc(sizeof *file);

    if (file == NULL)
        return PL_ENOMEM;
    *file = (struct pl_file){ .path = strdup(path), .fd = -1 };
    if (file->path == NULL) {
        free(file);
        return PL_ENOMEM;
    }
    *out = file;
    return 0;
}

static void memory_close(void *state, struct pl_file *file)
{
    (void)state;
    if (file->fd >= 0)
        close(file->fd);
    free(file->path);
    free(file);
}

static int open_entry(struct entry **link, const char *path, int flags, struct pl_file **out,
                      struct pl_reason *why)
{
    struct pl_file *file;
    int rc = 0;

    if (*link == NULL)
        rc = flags & PL_DISK_CREATE ? create(link, path, why) : missing(path, why);
    else if (flags & PL_DISK_EXCLUSIVE)
        rc = pl_reason_set(why, PL_EINUSE, "%s exists already", path);
    if (rc == 0)
        rc = new_file(path, &file);
    if (rc != 0)
        return rc;
    file->fd = fcntl((*link)->fd, F_DUPFD_CLOEXEC, 0);
    if (file->fd < 0) {
        rc = failed(path, why);
        memory_close(NULL, file);
        return rc;
    }
    *out = file;
    return 0;
}

static int memory_open(void *state, const char *path, int flags, struct pl_file **out, struct pl_reason *why)
{
    struct pl_disk_memory *memory = state;
    int rc;

    pthread_mutex_lock(&memory->lock);
    rc = open_entry(find(memory, path), path, flags, out, why);
    pthread_mutex_unlock(&memory->lock);
    return rc;
}

static int memory_open_dir(void *state, const char *path, struct pl_file **dir, struct pl_reason *why)
{
    (void)state, (void)why;
    return new_file(path, dir);
}

static int memory_sync(void *state, struct pl_file *file, struct pl_reason *why)
{
    (void)state, (void)file, (void)why;
    return 0;
}

/* A hole reads as zeros, and takes no memory until it is written. */
static int memory_allocate(void *state, struct pl_file *file, uint64_t from, uint64_t to, bool paced,
                           struct pl_reason *why)
{
    (void)state, (void)from, (void)paced;
    return ftruncate(file->fd, (off_t)to) == 0 ? 0 : failed(file->path, why);
}

static int remove_entry(struct pl_disk_memory *memory, const char *path, struct pl_reason *why)
{
    struct entry **link = find(memory, path);

    if (*link == NULL)
        return missing(path, why);
    drop(link);
    return 0;
}

static int memory_remove(void *state, const char *path, struct pl_reason *why)
{
    struct pl_disk_memory *memory = state;
    int rc;

    pthread_mutex_lock(&memory->lock);
    rc = remove_entry(memory, path, why);
    pthread_mutex_unlock(&memory->lock);
    return rc;
}

static int rename_entry(struct pl_disk_memory *memory, const char *from, const char *to,
                        struct pl_reason *why)
{
    struct entry *entry = *find(memory, from);
    char *path;

    if (entry == NULL)
        return missing(from, why);
    path = strdup(to);
    if (path == NULL)
        return PL_ENOMEM;
    (void)remove_entry(memory, to, NULL);
    free(entry->path);
    entry->path = path;
    return 0;
}

static int memory_rename(void *state, const char *from, const char *to, struct pl_reason *why)
{
    struct pl_disk_memory *memory = state;
    int rc;

    pthread_mutex_lock(&memory->lock);
    rc = rename_entry(memory, from, to, why);
    pthread_mutex_unlock(&memory->lock);
    return rc;
}

static int memory_list(void *state, const char *path, struct pl_names *names, struct pl_reason *why)
{
    struct pl_disk_memory *memory = state;
    struct pl_names found = { 0 };
    size_t len = strlen(path);
    int rc = 0;

    (void)why;
    pthread_mutex_lock(&memory->lock);
    for (const struct entry *entry = memory->entries; entry != NULL && rc == 0; entry = entry->next) {
        const char *slash = strrchr(entry->path, '/');

        if (slash == entry->path + len && memcmp(entry->path, path, len) == 0)
            rc = pl_names_add(&found, slash + 1);
    }
    pthread_mutex_unlock(&memory->lock);
    if (rc != 0) {
        pl_names_deinit(&found);
        return PL_ENOMEM;
    }
    pl_names_sort(&found);
    *names = found;
    return 0;
}

static int memory_free_bytes(void *state, const char *path, uint64_t *bytes, struct pl_reason *why)
{
    (void)state, (void)path, (void)why;
    *bytes = UINT64_MAX; /* a write finds out */
    return 0;
}

static int memory_expose(void *state, const char *path, struct pl_reason *why)
{
    struct pl_disk_memory *memory = state;
    char target[sizeof "/proc/self/fd/" + 16];
    struct entry **link;
    int rc;

    pthread_mutex_lock(&memory->lock);
    link = find(memory, path);
    rc = *link == NULL ? create(link, path, why) : 0;
    if (rc == 0)
        snprintf(target, sizeof target, "/proc/self/fd/%d", (*link)->fd);
    pthread_mutex_unlock(&memory->lock);
    if (rc != 0)
        return rc;
    return access(target, F_OK) == 0 && symlink(target, path) == 0
               ? 0
               : pl_reason_set(why, PL_EIO, "a database in memory needs /proc and symbolic links: %s",
                               strerror(errno));
}

struct pl_disk pl_disk_memory_functions(struct pl_disk_memory *memory)
{
    struct pl_disk disk = pl_disk_system();

    disk.open = memory_open;
    disk.close = memory_close;
    disk.open_dir = memory_open_dir;
    disk.sync = disk.sync_names = disk.sync_all = memory_sync;
    disk.allocate = memory_allocate;
    disk.rename = memory_rename;
    disk.remove = memory_remove;
    disk.list = memory_list;
    disk.free_bytes = memory_free_bytes;
    disk.expose = memory_expose;
    disk.state = memory;
    return disk;
}

bool pl_disk_is_memory(const struct pl_disk *disk)
{
    return disk->sync == memory_sync;
}

/* ---- new and free ----------------------------------------------------------------------------------- */

int pl_disk_memory_new(struct pl_disk_memory **out, struct pl_reason *why)
{
    const char *parents[] = { "/dev/shm", getenv("TMPDIR"), "/tmp" };
    struct pl_disk_memory *memory = calloc(1, sizeof *memory);

    if (memory == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < sizeof parents / sizeof parents[0] && !memory->is_visible; i++)
        memory->is_visible =
            parents[i] != NULL &&
            pl_path_format(memory->root, NULL, "%s/perilune-memory-XXXXXX", parents[i]) == 0 &&
            mkdtemp(memory->root) != NULL;
    if (!memory->is_visible) {
        free(memory);
        return pl_reason_set(why, PL_EIO,
                             "a database in memory needs a temporary directory while it is opened, and none "
                             "can be created in /dev/shm, $TMPDIR or /tmp");
    }
    pthread_mutex_init(&memory->lock, NULL);
    *out = memory;
    return 0;
}

const char *pl_disk_memory_path(const struct pl_disk_memory *memory)
{
    return memory->root;
}

void pl_disk_memory_hide(struct pl_disk_memory *memory)
{
    if (memory->is_visible)
        pl_folder_remove(memory->root);
    memory->is_visible = false;
}

void pl_disk_memory_free(struct pl_disk_memory *memory)
{
    if (memory == NULL)
        return;
    pl_disk_memory_hide(memory);
    while (memory->entries != NULL)
        drop(&memory->entries);
    pthread_mutex_destroy(&memory->lock);
    free(memory);
}

/* ---- room ------------------------------------------------------------------------------------------- */

enum { RESERVE_BYTES = 128 << 20, PLENTY_BYTES = 1 << 30, READING_MS = 250 };

static atomic_bool keeps_reserve;

/* Measuring reads several files, and each database asks several times a second. So all share a reading while it shows plenty. */
static struct {
    pthread_mutex_t lock;
    uint64_t total_bytes, free_bytes;
    uint64_t read_ns;
} machine = { .lock = PTHREAD_MUTEX_INITIALIZER };

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t without(uint64_t bytes, uint64_t part)
{
    return bytes - smaller(part, bytes);
}

void pl_disk_memory_keep_reserve(void)
{
    atomic_store(&keeps_reserve, true);
}

static uint64_t room_above_reserve(uint64_t file_bytes)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t now_ns, bytes;

    pthread_mutex_lock(&machine.lock);
    now_ns = pl_clock_monotonic_ns(&clock);
    if (machine.free_bytes < PLENTY_BYTES || pl_timed_wait_passed(now_ns, machine.read_ns, READING_MS)) {
        machine.total_bytes = pl_machine_memory_bytes();
        machine.free_bytes = pl_machine_free_memory_bytes();
        machine.read_ns = now_ns;
    }
    bytes = smaller(without(machine.total_bytes, file_bytes), machine.free_bytes);
    bytes = without(bytes, smaller(machine.total_bytes / 4, RESERVE_BYTES));
    pthread_mutex_unlock(&machine.lock);
    return bytes;
}

uint64_t pl_disk_memory_room(uint64_t file_bytes)
{
    return atomic_load(&keeps_reserve) ? room_above_reserve(file_bytes)
                                       : without(pl_machine_memory_bytes(), file_bytes);
}
