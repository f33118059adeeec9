/* SPDX-License-Identifier: MIT */
#include "base/sorter.h"

#include "scratch_dir.h"
#include "test.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>

static uint64_t next_random(uint64_t *state)
{
    *state = *state * 6364136223846793005 + 1442695040888963407;
    return *state >> 33;
}

/* Many records have equal keys. A value is the record's number, and some have long padding. */
static void add_numbered(struct pl_sorter *sorter, uint32_t number, uint64_t *random)
{
    static char value[100000];
    size_t len = sizeof number + (next_random(random) % 300 == 0 ? next_random(random) % 90000 : number % 40);
    struct pl_sorted record = { .order = next_random(random) % 50 << 58,
                                .key = pl_bytes("keys", next_random(random) % 5) };

    memset(value, (int)number, len);
    memcpy(value, &number, sizeof number);
    record.value = pl_bytes(value, len);
    CHECK(pl_sorter_add(sorter, record) == 0);
}

/* They must be the numbers from `first` up to `end`, each once. */
static void take_in_order(struct pl_sorter *sorter, uint32_t first, uint32_t end)
{
    uint64_t last_order = 0, sum = 0;
    uint32_t last_number = 0, count = 0, number;
    size_t last_len = 0;
    struct pl_sorted record;
    int rc;

    CHECK(pl_sorter_count(sorter) == end - first);
    for (; (rc = pl_sorter_take(sorter, &record)) == 1; count++) {
        memcpy(&number, record.value.data, sizeof number);
        CHECK(count == 0 || record.order > last_order ||
              (record.order == last_order &&
               (record.key.len > last_len || (record.key.len == last_len && number > last_number))));
        CHECK(record.value.len == sizeof number || record.value.data[record.value.len - 1] == (char)number);
        last_order = record.order;
        last_len = record.key.len;
        last_number = number;
        sum += number;
    }
    CHECK(rc == 0 && count == end - first && 2 * sum == (uint64_t)(first + end - 1) * (end - first));
    CHECK(pl_sorter_count(sorter) == 0 && !pl_sorter_is_full(sorter));
}

/* Returns the number of portions. */
static uint32_t sort_in_portions(struct pl_sorter_options options, uint32_t count)
{
    struct pl_sorter *sorter = pl_sorter_new(&options);
    uint64_t random = test_seed();
    uint32_t first = 0, portions = 0;

    for (uint32_t number = 0; number < count; number++) {
        add_numbered(sorter, number, &random);
        if (pl_sorter_is_full(sorter) || number + 1 == count) {
            take_in_order(sorter, first, number + 1);
            first = number + 1;
            portions++;
        }
    }
    CHECK(pl_sorter_take(sorter, &(struct pl_sorted){ 0 }) == 0);
    pl_sorter_free(sorter);
    return portions;
}

static void records_come_in_order_and_equal_ones_keep_theirs(void)
{
    struct scratch_dir dir = scratch_dir_make();

    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 1 << 30 }, 5000) == 1);
    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 20000 }, 20000) == 1);
    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 2 << 20 }, 200000) == 1); /* with threads */
    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 1 }, 5000) >
          1); /* too many runs for one merge */
    scratch_dir_remove(&dir);
}

static void without_room_it_sorts_what_fits_into_memory(void)
{
    struct scratch_dir dir = scratch_dir_make();
    struct rlimit before, small = { 300000, RLIM_INFINITY };

    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 20000, UINT64_MAX }, 5000) > 5);
    CHECK(sort_in_portions((struct pl_sorter_options){ "/no/such/folder", 20000 }, 5000) > 5);
    signal(SIGXFSZ, SIG_IGN);
    CHECK(getrlimit(RLIMIT_FSIZE, &before) == 0 && setrlimit(RLIMIT_FSIZE, &small) == 0);
    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 20000 }, 20000) > 1);
    CHECK(sort_in_portions((struct pl_sorter_options){ dir.path, 2 << 20 }, 200000) > 1);
    CHECK(setrlimit(RLIMIT_FSIZE, &before) == 0);
    scratch_dir_remove(&dir);
}

static void its_file_is_private_and_its_damage_is_found(void)
{
    struct scratch_dir dir = scratch_dir_make();
    struct pl_sorter *sorter = pl_sorter_new(&(struct pl_sorter_options){ dir.path, 1000 });
    int fd = dup(STDERR_FILENO), rc;
    uint64_t random = 1;
    struct stat file;

    close(fd); /* the sorter's file gets this number */
    for (uint32_t number = 0; number < 200; number++)
        add_numbered(sorter, number, &random);
    CHECK(fstat(fd, &file) == 0 && file.st_size > 0 && file.st_nlink == 0 && (file.st_mode & 0777) == 0600);
    CHECK(pwrite(fd, "damage", 6, file.st_size / 2) == 6);
    while ((rc = pl_sorter_take(sorter, &(struct pl_sorted){ 0 })) == 1)
        continue;
    CHECK(rc == PL_EIO);
    pl_sorter_free(sorter);
    CHECK(fstat(fd, &file) != 0);
    scratch_dir_remove(&dir);
}

int main(void)
{
    RUN(records_come_in_order_and_equal_ones_keep_theirs);
    RUN(without_room_it_sorts_what_fits_into_memory);
    RUN(its_file_is_private_and_its_damage_is_found);
    return test_summary();
}
