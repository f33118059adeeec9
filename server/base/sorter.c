/* SPDX-License-Identifier: MIT */
#include "base/sorter.h"

#include "base/side_thread.h"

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
constexpr size_t THREAD_BYTES_MIN = 1 << 20; /* of a run that is worth a thread */
/* Of the file's end. More would only push other data out of the page cache. */
constexpr uint64_t CACHED_BYTES = 16 << 20;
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

/* Records in the order in which they were added. Sorting moves only their slots. */
struct batch {
    struct pl_buf records, slots;
    size_t largest_bytes;
};

/* A batch that is being sorted and written, while the next one is filled. */
struct spill {
    struct batch batch;
    struct run run;
    int fd;
    bool is_written;
    struct pl_side_thread writer;
};

struct pl_sorter {
    struct pl_sorter_options options;
    uint64_t count;
    bool is_full, is_merging;

    struct batch batch;
    struct spill spill;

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

static void free_batch(struct batch *batch)
{
    pl_buf_deinit(&batch->records);
    pl_buf_deinit(&batch->slots);
}

static void empty(struct pl_sorter *sorter)
{
    size_t count;
    struct run *runs = runs_of(sorter, &count);

    pl_side_thread_wait(&sorter->spill.writer);
    for (size_t i = 0; i < count; i++)
        pl_buf_deinit(&runs[i].buffer);
    pl_buf_deinit(&sorter->runs);
    free_batch(&sorter->batch);
    free_batch(&sorter->spill.batch);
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

static struct slot *slots_of(const struct batch *batch, size_t *count)
{
    *count = batch->slots.len / sizeof(struct slot);
    return (struct slot *)batch->slots.data;
}

static void sort_batch(struct batch *batch)
{
    size_t count;
    struct slot *slots = slots_of(batch, &count);

    if (count > 0)
        qsort_r(slots, count, sizeof *slots, compare_slots, batch->records.data);
}

static int add_to_batch(struct batch *batch, struct pl_sorted record)
{
    struct header header = { 0, (uint32_t)record.key.len, (uint32_t)record.value.len, record.order };
    struct slot slot = { record.order, batch->records.len };

    pl_buf_append(&batch->slots, &slot, sizeof slot);
    pl_buf_append(&batch->records, &header, sizeof header);
    pl_buf_append_bytes(&batch->records, record.key);
    pl_buf_append_bytes(&batch->records, record.value);
    batch->largest_bytes = MAX(batch->largest_bytes, size_of(record));
    return pl_buf_status(&batch->slots) != 0 ? PL_ENOMEM : pl_buf_status(&batch->records);
}

static void swap_batches(struct pl_sorter *sorter)
{
    struct batch batch = sorter->batch;

    sorter->batch = sorter->spill.batch;
    sorter->spill.batch = batch;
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
    return sorter->fd >= 0 && sorter->merge_bytes + sorter->batch.largest_bytes <= MERGE_BYTES_MAX &&
           sorter->file_bytes + sorter->batch.records.len <=
               (sorter->file_bytes + free_bytes(sorter)) / DISK_DIVISOR;
}

static bool write_out(struct spill *spill, struct pl_buf *pending)
{
    bool is_written = pl_buf_status(pending) == 0 && pwrite(spill->fd, pending->data, pending->len,
                                                            (off_t)spill->run.end) == (ssize_t)pending->len;

    spill->run.end += pending->len;
    pl_buf_clear(pending);
    return is_written;
}

static bool write_run(struct spill *spill)
{
    struct pl_buf pending = { 0 };
    char *records = spill->batch.records.data;
    size_t count;
    const struct slot *slots = slots_of(&spill->batch, &count);
    bool is_written = true;

    for (size_t i = 0; i < count && is_written; i++) {
        char *record = records + slots[i].offset;
        size_t len = size_of(record_at(record));

        __builtin_prefetch(records + slots[MIN(i + PREFETCH_AHEAD, count - 1)].offset);
        ((struct header *)record)->checksum = checksum_of(record, len);
        pl_buf_append(&pending, record, len);
        if (pending.len >= WRITE_BYTES || i + 1 == count)
            is_written = write_out(spill, &pending);
    }
    pl_buf_deinit(&pending);
    return is_written;
}

/* Pages that go out steadily hold up nobody's sync. Neither call waits, and their failures cost only time. */
static void write_behind(int fd, const struct run *run)
{
    (void)sync_file_range(fd, (off_t)run->at, (off_t)(run->end - run->at), SYNC_FILE_RANGE_WRITE);
    if (run->at > CACHED_BYTES)
        (void)posix_fadvise(fd, 0, (off_t)(run->at - CACHED_BYTES), POSIX_FADV_DONTNEED);
}

static void *run_spill(void *state)
{
    struct spill *spill = state;

    sort_batch(&spill->batch);
    spill->is_written = write_run(spill);
    if (spill->is_written)
        write_behind(spill->fd, &spill->run);
    return NULL;
}

static void begin_spill(struct pl_sorter *sorter)
{
    struct spill *spill = &sorter->spill;

    swap_batches(sorter);
    spill->fd = sorter->fd;
    spill->run = (struct run){ .at = sorter->file_bytes, .end = sorter->file_bytes };
    if (spill->batch.records.len >= THREAD_BYTES_MIN)
        pl_side_thread_start(&spill->writer, run_spill, spill);
    else
        run_spill(spill);
}

/* The records that could not be written stay in memory, before the later ones. */
static int take_back(struct pl_sorter *sorter)
{
    const struct pl_buf *later = &sorter->spill.batch.records;
    int rc = 0;

    swap_batches(sorter);
    for (size_t at = 0; at < later->len && rc == 0; at += size_of(record_at(later->data + at)))
        rc = add_to_batch(&sorter->batch, record_at(later->data + at));
    sorter->is_full = true;
    return rc;
}

static int end_spill(struct pl_sorter *sorter)
{
    struct spill *spill = &sorter->spill;
    int rc;

    if (spill->batch.records.len == 0)
        return 0;
    pl_side_thread_wait(&spill->writer);
    if (spill->is_written) {
        pl_buf_append(&sorter->runs, &spill->run, sizeof spill->run);
        sorter->file_bytes = spill->run.end;
        sorter->merge_bytes += MAX(spill->batch.largest_bytes, READ_BYTES_MIN);
    }
    rc = spill->is_written ? pl_buf_status(&sorter->runs) : take_back(sorter);
    spill->batch.records.len = spill->batch.slots.len = spill->batch.largest_bytes = 0;
    return rc;
}

int pl_sorter_add(struct pl_sorter *sorter, struct pl_sorted record)
{
    int rc;

    PL_ASSERT(!sorter->is_merging);
    rc = add_to_batch(&sorter->batch, record);
    sorter->count++;
    if (rc != 0 || sorter->is_full ||
        sorter->batch.records.len + sorter->batch.slots.len < sorter->options.memory_bytes)
        return rc;
    rc = end_spill(sorter);
    sorter->is_full = sorter->is_full || !has_room(sorter);
    if (rc == 0 && !sorter->is_full)
        begin_spill(sorter);
    return rc;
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
    const struct slot *slots = slots_of(&sorter->batch, &count);

    if (run != &sorter->last_run)
        return advance_in_file(sorter, run);
    if (run->taken == count)
        return 0;
    run->head = record_at(sorter->batch.records.data + slots[run->taken++].offset);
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
    int rc = end_spill(sorter);
    size_t count;
    struct run *runs = runs_of(sorter, &count);

    if (rc != 0)
        return rc;
    free_batch(&sorter->spill.batch);
    sorter->is_merging = true;
    sorter->heap = calloc(count + 1, sizeof(struct run *));
    if (sorter->heap == NULL)
        return PL_ENOMEM;
    sorter->read_bytes = MAX(MIN(sorter->options.memory_bytes / (count + 1), READ_BYTES_MAX), READ_BYTES_MIN);
    if (count > 0) /* the kernel would read far ahead in each run */
        (void)posix_fadvise(sorter->fd, 0, 0, POSIX_FADV_RANDOM);
    for (size_t i = 0; i < count; i++)
        read_ahead(sorter, &runs[i]);
    sort_batch(&sorter->batch);
    sorter->last_run.end = UINT64_MAX;
    for (size_t i = 0; i <= count; i++) {
        struct run *run = i < count ? &runs[i] : &sorter->last_run;

        rc = advance(sorter, run);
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
