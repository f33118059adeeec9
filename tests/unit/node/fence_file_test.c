/* SPDX-License-Identifier: MIT */
#include "node/fence_file.h"

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

enum { ADMITTED = 7, OTHER = 9 };

static struct fault_disk fault;

static const char *new_dir(void)
{
    const char *dir = scratch_fresh("fence_file");

    fault_disk_init(&fault, pl_disk_system());
    (void)pl_disk_make_dir(&fault.disk, dir, NULL);
    return dir;
}

static bool next_start_blocks(const char *dir, uint64_t incarnation)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_fence_file stored = { 0 };
    struct pl_fence fence = { 0 };
    bool blocks;

    pl_fence_init(&fence);
    CHECK(pl_fence_file_load(&stored, &disk, dir, &fence, NULL) == 0);
    blocks = pl_fence_blocks(&fence, incarnation);
    pl_fence_deinit(&fence);
    return blocks;
}

static void a_change_that_fails_keeps_the_fence_and_is_stored_later(void)
{
    const char *dir = new_dir();
    struct pl_fence_file stored = { 0 };
    struct pl_fence fence = { 0 };

    CHECK(!next_start_blocks(dir, OTHER));
    pl_fence_init(&fence);
    CHECK(pl_fence_file_create(&fault.disk, dir, NULL) == 0);
    CHECK(pl_fence_file_load(&stored, &fault.disk, dir, &fence, NULL) == 0);
    CHECK(pl_fence_admit(&fence, ADMITTED) == 0);
    fault_disk_fail(&fault, FAULT_WRITE, 1, true, PL_EFULL);
    pl_fence_file_update(&stored, &fault.disk, dir, &fence);
    CHECK(next_start_blocks(dir, ADMITTED));
    fault_disk_heal(&fault);
    pl_fence_file_update(&stored, &fault.disk, dir, &fence);
    CHECK(!next_start_blocks(dir, ADMITTED) && next_start_blocks(dir, OTHER));

    CHECK(pl_fence_file_create(&fault.disk, dir, NULL) == 0);
    CHECK(next_start_blocks(dir, ADMITTED));

    pl_fence_lower(&fence);
    fault_disk_fail(&fault, FAULT_REMOVE, 1, true, PL_EIO);
    pl_fence_file_update(&stored, &fault.disk, dir, &fence);
    CHECK(next_start_blocks(dir, OTHER));
    fault_disk_heal(&fault);
    pl_fence_file_update(&stored, &fault.disk, dir, &fence);
    CHECK(!next_start_blocks(dir, OTHER));
    pl_fence_deinit(&fence);
    scratch_remove(dir);
}

static void a_file_that_cannot_be_read_fails_the_start_and_stays(void)
{
    static const unsigned calls[] = { FAULT_OPEN, FAULT_READ };
    const char *dir = new_dir();

    CHECK(pl_fence_file_create(&fault.disk, dir, NULL) == 0);
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        struct pl_fence_file stored = { 0 };
        struct pl_fence fence = { 0 };

        pl_fence_init(&fence);
        fault_disk_fail(&fault, calls[i], 1, false, PL_EIO);
        CHECK(pl_fence_file_load(&stored, &fault.disk, dir, &fence, NULL) == PL_EIO);
        pl_fence_file_update(&stored, &fault.disk, dir, &fence);
        CHECK(next_start_blocks(dir, OTHER) && fault.open_files == 0);
        pl_fence_deinit(&fence);
    }
    scratch_remove(dir);
}

int main(void)
{
    RUN(a_change_that_fails_keeps_the_fence_and_is_stored_later);
    RUN(a_file_that_cannot_be_read_fails_the_start_and_stays);
    return test_summary();
}
