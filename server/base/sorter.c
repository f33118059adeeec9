/* SPDX-License-Identifier: MIT */
#include "base/sorter.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <xxhash.h>

constexpr size_t WRITE_BYTES = 256 << 10;
constexpr size_t READ_BYTES_MIN = 32 << 10;
constexpr size_t READ_BYTES_MAX = 256 << 10;
constexpr size_t MERGE_BYTES_MAX = 64 << 20;
constexpr uint64_t CACHED_BYTES =
    16 << 20; /* of the file's end. More would only push other data out of the page cache */
constexpr uint64_t DISK_DIVISOR = 3;
constexpr size_t PREFETCH_AHEAD = 8;

/* Before each record's key and value, in memory and in the file. */
struct header {
    uint32_t checksum; /* of all that follows it. Only in the file */
    uint32_t key_len, value_len;
    uint64_t order;
} __attribute__((packed));

struct slot {
    uint64_t order;
    size_t offset;
};

struct run {
    uint64_t at, end; /* in the file: what was not read yet */
    struct pl_buf buffer;
    size_t taken; /* bytes of the buffer; in the last run, slots */
    struct pl_sorted head;
};

struct pl_sorter {
    struct pl_sorter_options options;
    uint64_t count;
    bool is_full, is_merging;

    struct pl_buf records, slots; /* of the run that is in memory */
    size_t largest_bytes;         /* of its records */

    int fd; /* -1: there is no file */
    uint64_t file_bytes;
    struct pl_buf runs;
    size_t merge_bytes; /* that they need to be read together */

    struct run last_run, **heap;
    size_t heap_count, read_bytes;
};

struct pl_sorter *pl_sorter_new(const struct pl_sorter_options *options)
{
    struct pl_sorter *sorter = malloc(sizeof *sorter);

    if (sorter != NULL)
        *sorter = (struct pl_sorter){ .options = *options, .fd = -1 };
    return sorter;
}

static struct run *runs_of(const struct pl_sorter *sorter, size_t *count)
{
    *count = sorter->runs.len / sizeof(struct run);
    return (struct run *)sorter->runs.data;
}

static void empty(struct pl_sorter *sorter)
{
    size_t count;
    struct run *runs = runs_of(sorter, &count);

    for (size_t i = 0; i < count; i++)
        pl_buf_deinit(&runs[i].buffer);
    pl_buf_deinit(&sorter->runs);
    pl_buf_deinit(&sorter->records);
    pl_buf_deinit(&sorter->slots);
    free(sorter->heap);
    if (sorter->fd >= 0)
        close(sorter->fd);
    *sorter = (struct pl_sorter){ .options = sorter->options, .fd = -1 };
}

void pl_sorter_free(struct pl_sorter *sorter)
{
    if (sorter != NULL)
        empty(sorter);
    free(sorter);
}

bool pl_sorter_is_full(const struct pl_sorter *sorter)
{
    return sorter->is_full;
}

uint64_t pl_sorter_count(const struct pl_sorter *sorter)
{
    return sorter->count;
}

/* ---- records ---------------------------------------------------------------------------------------- */

static struct pl_sorted record_at(const char *bytes)
{
    const struct header *header = (const struct header *)bytes;
    struct pl_bytes key = pl_bytes(bytes + sizeof *header, header->key_len);

    return (struct pl_sorted){ header->order, key, pl_bytes(key.data + key.len, header->value_len) };
}

static size_t size_of(struct pl_sorted record)
{
    return sizeof(struct header) + record.key.len + record.value.len;
}

static uint32_t checksum_of(const char *bytes, size_t len)
{
    return (uint32_t)XXH3_64bits(bytes + sizeof(uint32_t), len - sizeof(uint32_t));
}

static int compare_slots(const void *left, const void *right, void *state)
{
    const struct slot *a = left, *b = right;
    const char *records = state;
    int order;

    if (a->order != b->order)
        return a->order < b->order ? -1 : 1;
    order = pl_bytes_compare(record_at(records + a->offset).key, record_at(records + b->offset).key);
    return order != 0 ? order : a->offset < b->offset ? -1 : 1;
}

static struct slot *slots_of(const struct pl_sorter *sorter, size_t *count)
{
    *count = sorter->slots.len / sizeof(struct slot);
    return (struct slot *)sorter->slots.data;
}

static void sort_memory(struct pl_sorter *sorter)
{
    size_t count;
    struct slot *slots = slots_of(sorter, &count);

    if (count > 0)
        qsort_r(slots, count, sizeof *slots, compare_slots, sorter->records.data);
}

/* ---- writing runs ----------------------------------------------------------------------------------- */

static uint64_t free_bytes(const struct pl_sorter *sorter)
{
    struct statvfs disk;
    uint64_t bytes = fstatvfs(sorter->fd, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;

    return bytes - MIN(bytes, sorter->options.reserve_bytes);
}

bool pl_sorter_crowds_disk(const struct pl_sorter *sorter)
{
    return sorter->file_bytes > 0 && free_bytes(sorter) == 0;
}

static bool has_room(struct pl_sorter *sorter)
{
    if (sorter->fd < 0)
        sorter->fd = open(sorter->options.folder, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
    return sorter->fd >= 0 && sorter->merge_bytes + sorter->largest_bytes <= MERGE_BYTES_MAX &&
           sorter->file_bytes + sorter->records.len <=
               (sorter->file_bytes + free_bytes(sorter)) / DISK_DIVISOR;
}

static bool write_out(const struct pl_sorter *sorter, struct pl_buf *pending, struct run *run)
{
    bool is_written = pl_buf_status(pending) == 0 && pwrite(sorter->fd, pending->data, pending->len,
                                                            (off_t)run->end) == (ssize_t)pending->len;

    run->end += pending->len;
    pl_buf_clear(pending);
    return is_written;
}

static bool write_run(const struct pl_sorter *sorter, struct run *run)
{
    struct pl_buf pending = { 0 };
    size_t count;
    const struct slot *slots = slots_of(sorter, &count);
    bool is_written = true;

    for (size_t i = 0; i < count && is_written; i++) {
        char *record = sorter->records.data + slots[i].offset;
        size_t len = size_of(record_at(record));

        __builtin_prefetch(sorter->records.data + slots[MIN(i + PREFETCH_AHEAD, count - 1)].offset);
        ((struct header *)record)->checksum = checksum_of(record, len);
        pl_buf_append(&pending, record, len);
        if (pending.len >= WRITE_BYTES || i + 1 == count)
            is_written = write_out(sorter, &pending, run);
    }
    pl_buf_deinit(&pending);
    return is_written;
}

/* Pages that go out steadily hold up nobody's sync. Neither call waits, and their failures cost only time. */
static void write_behind(const struct pl_sorter *sorter, const struct run *run)
{
    (void)sync_file_range(sorter->fd, (off_t)run->at, (off_t)(run->end - run->at), SYNC_FILE_RANGE_WRITE);
    if (run->at > CACHED_BYTES)
        (void)posix_fadvise(sorter->fd, 0, (off_t)(run->at - CACHED_BYTES), POSIX_FADV_DONTNEED);
}

/* False: the records stay in memory. */
static bool spill(struct pl_sorter *sorter)
{
    struct run run = { .at = sorter->file_bytes, .end = sorter->file_bytes };

    if (!has_room(sorter) || pl_buf_reserve(&sorter->runs, sizeof run) == NULL)
        return false;
    sort_memory(sorter);
    if (!write_run(sorter, &run))
        return false;
    write_behind(sorter, &run);
    pl_buf_append(&sorter->runs, &run, sizeof run);
    sorter->file_bytes = run.end;
    sorter->merge_bytes += MAX(sorter->largest_bytes, READ_BYTES_MIN);
    sorter->records.len = sorter->slots.len = sorter->largest_bytes = 0;
    return true;
}

int pl_sorter_add(struct pl_sorter *sorter, struct pl_sorted record)
{
    struct header header = { 0, (uint32_t)record.key.len, (uint32_t)record.value.len, record.order };
    struct slot slot = { record.order, sorter->records.len };

    PL_ASSERT(!sorter->is_merging);
    pl_buf_append(&sorter->slots, &slot, sizeof slot);
    pl_buf_append(&sorter->records, &header, sizeof header);
    pl_buf_append_bytes(&sorter->records, record.key);
    pl_buf_append_bytes(&sorter->records, record.value);
    if (pl_buf_status(&sorter->slots) != 0 || pl_buf_status(&sorter->records) != 0)
        return PL_ENOMEM;
    sorter->count++;
    sorter->largest_bytes = MAX(sorter->largest_bytes, size_of(record));
    if (!sorter->is_full && sorter->records.len + sorter->slots.len >= sorter->options.memory_bytes)
        sorter->is_full = !spill(sorter);
    return 0;
}

/* ---- reading runs ----------------------------------------------------------------------------------- */

static void read_ahead(const struct pl_sorter *sorter, const struct run *run)
{
    if (run->at < run->end)
        (void)posix_fadvise(sorter->fd, (off_t)run->at, (off_t)MIN(sorter->read_bytes, run->end - run->at),
                            POSIX_FADV_WILLNEED);
}

/* Afterwards the buffer has at least `len` bytes that are not taken. */
static int fill_buffer(const struct pl_sorter *sorter, struct run *run, size_t len)
{
    size_t kept = run->buffer.len - run->taken, wanted;
    char *to;

    if (kept >= len)
        return 0;
    if (len - kept > run->end - run->at)
        return PL_EIO;
    wanted = MIN(MAX(len, sorter->read_bytes) - kept, run->end - run->at);
    if (run->taken > 0)
        pl_buf_consume(&run->buffer, run->taken);
    run->taken = 0;
    to = pl_buf_reserve(&run->buffer, wanted);
    if (to == NULL)
        return PL_ENOMEM;
    if (pread(sorter->fd, to, wanted, (off_t)run->at) != (ssize_t)wanted)
        return PL_EIO;
    (void)posix_fadvise(sorter->fd, (off_t)run->at, (off_t)wanted, POSIX_FADV_DONTNEED);
    run->buffer.len += wanted;
    run->at += wanted;
    read_ahead(sorter, run);
    return 0;
}

static int advance_in_file(const struct pl_sorter *sorter, struct run *run)
{
    const char *record;
    size_t len;
    int rc;

    if (run->taken == run->buffer.len && run->at == run->end)
        return 0;
    rc = fill_buffer(sorter, run, sizeof(struct header));
    if (rc != 0)
        return rc;
    len = size_of(record_at(run->buffer.data + run->taken));
    rc = fill_buffer(sorter, run, len);
    if (rc != 0)
        return rc;
    record = run->buffer.data + run->taken;
    run->head = record_at(record);
    run->taken += len;
    return ((const struct header *)record)->checksum == checksum_of(record, len) ? 1 : PL_EIO;
}

/* 1: the run has a new head. 0: it has ended. */
static int advance(struct pl_sorter *sorter, struct run *run)
{
    size_t count;
    const struct slot *slots = slots_of(sorter, &count);

    if (run != &sorter->last_run)
        return advance_in_file(sorter, run);
    if (run->taken == count)
        return 0;
    run->head = record_at(sorter->records.data + slots[run->taken++].offset);
    return 1;
}

/* ---- merging ---------------------------------------------------------------------------------------- */

/* Of equal records, that of the earlier run comes first. */
static bool is_before(const struct run *a, const struct run *b)
{
    int order;

    if (a->head.order != b->head.order)
        return a->head.order < b->head.order;
    order = pl_bytes_compare(a->head.key, b->head.key);
    return order != 0 ? order < 0 : a->end < b->end;
}

static void sift_down(struct pl_sorter *sorter, size_t at)
{
    struct run **heap = sorter->heap;

    for (size_t child; (child = 2 * at + 1) < sorter->heap_count; at = child) {
        struct run *parent = heap[at];

        child += child + 1 < sorter->heap_count && is_before(heap[child + 1], heap[child]);
        if (!is_before(heap[child], parent))
            return;
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

static int begin_merge(struct pl_sorter *sorter)
{
    size_t count;
    struct run *runs = runs_of(sorter, &count);

    sorter->is_merging = true;
    sorter->heap = calloc(count + 1, sizeof(struct run *));
    if (sorter->heap == NULL)
        return PL_ENOMEM;
    sorter->read_bytes = MAX(MIN(sorter->options.memory_bytes / (count + 1), READ_BYTES_MAX), READ_BYTES_MIN);
    if (count > 0) /* the kernel would read far ahead in each run */
        (void)posix_fadvise(sorter->fd, 0, 0, POSIX_FADV_RANDOM);
    for (size_t i = 0; i < count; i++)
        read_ahead(sorter, &runs[i]);
    sort_memory(sorter);
    sorter->last_run.end = UINT64_MAX;
    for (size_t i = 0; i <= count; i++) {
        struct run *run = i < count ? &runs[i] : &sorter->last_run;
        int rc = advance(sorter, run);

        if (rc < 0)
            return rc;
        if (rc == 1)
            sorter->heap[sorter->heap_count++] = run;
    }
    for (size_t i = sorter->heap_count; i-- > 0;)
        sift_down(sorter, i);
    return 0;
}

static int drop_least(struct pl_sorter *sorter)
{
    int rc = advance(sorter, sorter->heap[0]);

    if (rc < 0)
        return rc;
    if (rc == 0)
        sorter->heap[0] = sorter->heap[--sorter->heap_count];
    sift_down(sorter, 0);
    return 0;
}

int pl_sorter_take(struct pl_sorter *sorter, struct pl_sorted *out)
{
    int rc = sorter->is_merging ? drop_least(sorter) : begin_merge(sorter);

    if (rc != 0)
        return rc;
    if (sorter->heap_count == 0) {
        empty(sorter);
        return 0;
    }
    *out = sorter->heap[0]->head;
    return 1;
}
