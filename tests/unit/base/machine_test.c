/* SPDX-License-Identifier: MIT */
#include "base/machine.h"

#include "scratch_tree.h"
#include "test.h"

static void write_text(const char *name, const char *text)
{
    scratch_write(scratch_path(scratch(), name), text, strlen(text));
}

static uint64_t limit_of(const char *membership)
{
    write_text("cgroup", membership);
    return pl_machine_cgroup_limit_bytes(scratch_path(scratch(), "cgroup"), scratch());
}

static void the_lowest_limit_on_the_way_to_the_root_counts(void)
{
    CHECK(mkdir(scratch_path(scratch(), "slice"), 0700) == 0);
    CHECK(mkdir(scratch_path(scratch(), "slice/service"), 0700) == 0);
    write_text("slice/service/memory.max", "max\n");
    CHECK(limit_of("0::/slice/service\n") == UINT64_MAX);
    write_text("slice/memory.max", "2000\n");
    CHECK(limit_of("0::/slice/service\n") == 2000);
    write_text("slice/service/memory.max", "1000\n");
    CHECK(limit_of("0::/slice/service\n") == 1000);
    CHECK(limit_of("0::/slice\n") == 2000);
    write_text("slice/service/memory.high", "500\n");
    CHECK(limit_of("0::/slice/service\n") == 500);
}

static void a_container_of_version_1_has_its_group_as_the_root(void)
{
    CHECK(mkdir(scratch_path(scratch(), "memory"), 0700) == 0);
    write_text("memory/memory.limit_in_bytes", "536870912\n");
    CHECK(limit_of("5:cpu:/docker/1f\n4:memory:/docker/1f\n0::/\n") == 536870912);
    CHECK(limit_of("5:cpu:/docker/1f\n") == UINT64_MAX);
}

static uint64_t free_of(const char *membership)
{
    write_text("cgroup", membership);
    return pl_machine_cgroup_free_bytes(scratch_path(scratch(), "cgroup"), scratch());
}

static void cached_files_count_as_free_and_files_in_memory_do_not(void)
{
    CHECK(mkdir(scratch_path(scratch(), "tests"), 0700) == 0);
    write_text("tests/memory.max", "1000\n");
    write_text("tests/memory.stat", "anon 100\nfile 800\nshmem 200\nanon_thp 7\n");
    CHECK(free_of("0::/tests\n") == 700);
    write_text("tests/memory.stat", "anon 900\nshmem 200\n");
    CHECK(free_of("0::/tests\n") == 0);
    write_text("tests/memory.stat", "rss 1\nshmem 2\ntotal_rss 300\ntotal_shmem 100\n");
    CHECK(free_of("0::/tests\n") == 600);
}

static uint64_t cores_of(const char *membership)
{
    write_text("cgroup", membership);
    return pl_machine_cgroup_core_count(scratch_path(scratch(), "cgroup"), scratch());
}

static void the_lowest_cpu_quota_is_rounded_up_to_cores(void)
{
    CHECK(mkdir(scratch_path(scratch(), "pod"), 0700) == 0);
    CHECK(mkdir(scratch_path(scratch(), "pod/server"), 0700) == 0);
    write_text("pod/server/cpu.max", "max 100000\n");
    CHECK(cores_of("0::/pod/server\n") == UINT64_MAX);
    write_text("pod/cpu.max", "400000 100000\n");
    CHECK(cores_of("0::/pod/server\n") == 4);
    write_text("pod/server/cpu.max", "125000 50000\n");
    CHECK(cores_of("0::/pod/server\n") == 3);
    write_text("pod/server/cpu.max", "1000 100000\n");
    CHECK(cores_of("0::/pod/server\n") == 1);
    write_text("pod/server/cpu.max", "1000 0\n");
    CHECK(cores_of("0::/pod/server\nnonsense\n1:cpu\n") == 4);
}

static void version_1_has_the_cpu_quota_in_two_files(void)
{
    CHECK(mkdir(scratch_path(scratch(), "cpu"), 0700) == 0);
    write_text("cpu/cpu.cfs_period_us", "100000\n");
    write_text("cpu/cpu.cfs_quota_us", "-1\n");
    CHECK(cores_of("3:cpu,cpuacct:/docker/1f\n") == UINT64_MAX);
    write_text("cpu/cpu.cfs_quota_us", "150000\n");
    CHECK(cores_of("3:cpu,cpuacct:/docker/1f\n") == 2);
    CHECK(cores_of("3:cpuacct,cpu:/\n") == 2);
    CHECK(cores_of("2:cpuset:/docker/1f\n") == UINT64_MAX);
}

static void without_control_groups_the_machine_is_the_limit(void)
{
    CHECK(pl_machine_cgroup_limit_bytes(scratch_path(scratch(), "absent"), scratch()) == UINT64_MAX);
    CHECK(limit_of("") == UINT64_MAX);
    CHECK(pl_machine_memory_bytes() > 0 &&
          pl_machine_memory_bytes() <= (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)getpagesize());
}

int main(void)
{
    RUN(the_lowest_limit_on_the_way_to_the_root_counts);
    RUN(a_container_of_version_1_has_its_group_as_the_root);
    RUN(cached_files_count_as_free_and_files_in_memory_do_not);
    RUN(the_lowest_cpu_quota_is_rounded_up_to_cores);
    RUN(version_1_has_the_cpu_quota_in_two_files);
    RUN(without_control_groups_the_machine_is_the_limit);
    return test_summary();
}
