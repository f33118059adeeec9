/* SPDX-License-Identifier: MIT */
#include "node/clock_file.h"

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

static void doubt_that_ends_on_a_full_disk_leaves_no_file(void)
{
    const char *dir = scratch_fresh("clock_file");
    struct pl_clock_file stored = { 0 }, none = { 0 }, step = { .suspicion.stepped_to_ms = 5000 };
    struct fault_disk fault;

    fault_disk_init(&fault, pl_disk_system());
    (void)pl_disk_make_dir(&fault.disk, dir, NULL);
    fault_disk_fail(&fault, FAULT_WRITE, 1, true, PL_EFULL);
    CHECK(pl_clock_file_update(&fault.disk, dir, &step, &stored) == PL_EFULL);
    CHECK(pl_clock_file_read(&fault.disk, dir).suspicion.stepped_to_ms != 0);
    CHECK(pl_clock_file_update(&fault.disk, dir, &none, &stored) == 0);
    CHECK(pl_clock_file_read(&fault.disk, dir).suspicion.stepped_to_ms == 0);

    CHECK(pl_clock_file_update(&fault.disk, dir, &step, &stored) == PL_EFULL);
    fault_disk_heal(&fault);
    CHECK(pl_clock_file_update(&fault.disk, dir, &step, &stored) == 0);
    CHECK(pl_clock_file_read(&fault.disk, dir).suspicion.stepped_to_ms == step.suspicion.stepped_to_ms);
    scratch_remove(dir);
}

int main(void)
{
    RUN(doubt_that_ends_on_a_full_disk_leaves_no_file);
    return test_summary();
}
