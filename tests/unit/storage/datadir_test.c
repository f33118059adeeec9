/* SPDX-License-Identifier: MIT */
#include "storage/disk/datadir.h"

#include <sys/wait.h>

#include "fault_disk.h"
#include "scratch_tree.h"
#include "test.h"

static struct pl_disk disk;
static struct pl_reason why;

static int open_dir(const struct pl_disk *on, const char *path, struct pl_datadir_options options,
                    struct pl_datadir **dir)
{
    options.random = pl_random_system();
    why.text[0] = '\0';
    return pl_datadir_open(on, path, &options, dir, &why);
}

static int open_and_close(const char *path, struct pl_datadir_options options)
{
    struct pl_datadir *dir;
    int rc = open_dir(&disk, path, options, &dir);

    if (rc == 0)
        pl_datadir_close(dir);
    return rc;
}

static void a_new_directory_keeps_its_facts(void)
{
    const char *path = scratch_fresh("new");
    struct pl_datadir_facts first;
    struct pl_datadir *dir;

    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ .shard_count = 4, .partition_count = 256 },
                   &dir) == 0);
    first = *pl_datadir_facts(dir);
    CHECK(first.format == PL_DATADIR_FORMAT && first.shard_count == 4 && first.partition_count == 256);
    CHECK(strcmp(pl_datadir_path(dir), path) == 0);
    CHECK(access(pl_datadir_journal_path(dir, 3), F_OK) == 0);
    CHECK(strstr(pl_datadir_store_path(dir, 3), "/data/3.mdb") != NULL);
    CHECK(pl_datadir_sync(dir, &why) == 0);
    pl_datadir_close(dir);

    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ .shard_count = 2, .partition_count = 64 },
                   &dir) == 0);
    CHECK(memcmp(pl_datadir_facts(dir), &first, sizeof first) ==
          0); /* what is there counts, not what is asked */
    pl_datadir_close(dir);
}

static void two_directories_have_two_ids(void)
{
    struct pl_datadir *a, *b;

    CHECK(open_dir(&disk, scratch_fresh("a"), (struct pl_datadir_options){ 0 }, &a) == 0);
    CHECK(open_dir(&disk, scratch_fresh("b"), (struct pl_datadir_options){ 0 }, &b) == 0);
    CHECK(memcmp(pl_datadir_facts(a)->id, pl_datadir_facts(b)->id, PL_DATADIR_ID_BYTES) != 0);
    pl_datadir_close(a);
    pl_datadir_close(b);
}

static void impossible_counts_are_refused(void)
{
    const char *path = scratch_fresh("counts");

    CHECK(open_and_close(path, (struct pl_datadir_options){ .partition_count = 63 }) == PL_ECONFIG);
    CHECK(open_and_close(path, (struct pl_datadir_options){ .partition_count = 8192 }) == PL_ECONFIG);
    CHECK(open_and_close(path, (struct pl_datadir_options){ .shard_count = 65 }) == PL_ECONFIG);
    CHECK(open_and_close(path, (struct pl_datadir_options){ .shard_count = 8, .partition_count = 4 }) ==
          PL_ECONFIG);
    CHECK(strstr(why.text, "8 shards") != NULL);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0); /* and left nothing behind */
}

static void a_second_opening_is_told_who_has_it(void)
{
    const char *path = scratch_fresh("locked");
    struct pl_datadir *dir, *second;
    char holder[32];
    int status;
    pid_t child;

    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ 0 }, &dir) == 0);
    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ 0 }, &second) == PL_ELOCKED);
    CHECK(strstr(why.text, "this process") != NULL);
    child = fork();
    if (child == 0) {
        snprintf(holder, sizeof holder, "process %d", (int)getppid());
        status = open_dir(&disk, path, (struct pl_datadir_options){ 0 }, &second);
        _exit(status == PL_ELOCKED && strstr(why.text, holder) != NULL ? 0 : 1);
    }
    CHECK(waitpid(child, &status, 0) == child && WEXITSTATUS(status) == 0);
    pl_datadir_close(dir);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
}

static void a_killed_holder_holds_nothing(void)
{
    const char *path = scratch_fresh("killed");
    struct pl_datadir *dir;
    int status;
    pid_t child = fork();

    if (child == 0)
        _exit(open_dir(&disk, path, (struct pl_datadir_options){ 0 }, &dir) == 0 ? 0 : 1); /* never closed */
    CHECK(waitpid(child, &status, 0) == child && WEXITSTATUS(status) == 0);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
}

static void a_directory_that_must_exist_is_not_made(void)
{
    const char *path = scratch_fresh("absent");

    CHECK(open_and_close(path, (struct pl_datadir_options){ .must_exist = true }) == PL_ENOTFOUND);
    CHECK(access(path, F_OK) != 0);
    CHECK(mkdir(path, 0700) == 0);
    CHECK(open_and_close(path, (struct pl_datadir_options){ .must_exist = true }) == PL_ENOTFOUND);
    CHECK(strstr(why.text, path) != NULL);
}

static void a_directory_of_something_else_is_left_alone(void)
{
    const char *path = scratch_fresh("photos");

    CHECK(mkdir(path, 0700) == 0);
    scratch_write(scratch_path(path, "holiday.jpg"), "x", 1);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == PL_EFORMAT);
    CHECK(strstr(why.text, "holiday.jpg") != NULL);
    CHECK(access(scratch_path(path, "lock"), F_OK) != 0);
}

static void a_path_that_is_a_file_is_refused(void)
{
    const char *path = scratch_fresh("file");

    scratch_write(path, "x", 1);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) != 0);
    CHECK(why.text[0] != '\0');
}

static void data_without_a_format_is_refused(void)
{
    const char *path = scratch_fresh("formatless");

    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    CHECK(remove(scratch_path(path, "format")) == 0);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == PL_ECORRUPT);
    CHECK(strstr(why.text, "missing") != NULL);
}

static void a_newer_format_is_refused_with_an_explanation(void)
{
    const char *path = scratch_fresh("newer");
    const char text[] = "perilune data directory\nformat 5\nsomething never seen before\n";

    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    scratch_write(scratch_path(path, "format"), text, sizeof text - 1);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == PL_EFORMAT);
    CHECK(strstr(why.text, "newer version") != NULL && strstr(why.text, "format 5") != NULL);
}

static void a_format_from_before_the_first_release_is_refused(void)
{
    const char *path = scratch_fresh("older");
    const char text[] = "perilune data directory\nformat 1\nshards 1\npartitions 64\n";

    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    scratch_write(scratch_path(path, "format"), text, sizeof text - 1);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == PL_EFORMAT);
    CHECK(strstr(why.text, "before the first release") != NULL && strstr(why.text, "format 1") != NULL);
}

/* A flip may turn the format number itself into a newer one, and then says so. */
static void notice_every_damage(struct pl_datadir_options options)
{
    char path[PATH_MAX], format[PATH_MAX];
    unsigned char *bytes;
    size_t len;

    snprintf(path, sizeof path, "%s", scratch_fresh("damaged"));
    snprintf(format, sizeof format, "%s", scratch_path(path, "format"));
    CHECK(open_and_close(path, options) == 0);
    bytes = scratch_read(format, &len);
    for (size_t bit = 0; bit < len * 8; bit++) {
        int rc;

        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
        scratch_write(format, bytes, len);
        bytes[bit / 8] ^= (unsigned char)(1u << bit % 8);
        rc = open_and_close(path, options);
        CHECK_MSG(rc == PL_ECORRUPT || rc == PL_EFORMAT, "bit %zu: %s", bit, pl_error_name(rc));
    }
    for (size_t cut = 0; cut < len; cut++) {
        scratch_write(format, bytes, cut);
        CHECK(open_and_close(path, options) == PL_ECORRUPT);
    }
    scratch_write(format, bytes, len);
    CHECK(open_and_close(path, options) == 0);
    free(bytes);
}

static void every_damage_to_the_format_is_noticed(void)
{
    notice_every_damage((struct pl_datadir_options){ 0 });
    notice_every_damage((struct pl_datadir_options){ .node = 1 });
}

static void a_failing_disk_fails_the_opening_and_leaves_what_can_be_opened(void)
{
    struct fault_disk fault;
    struct pl_datadir *dir;
    int rc = PL_EIO;

    fault_disk_init(&fault, pl_disk_system());
    for (uint64_t n = 1; rc != 0; n++) {
        const char *path = scratch_fresh("failing");

        CHECK(n < 200);
        fault_disk_fail(&fault, FAULT_ANY, n, true, PL_EIO);
        rc = open_dir(&fault.disk, path, (struct pl_datadir_options){ 0 }, &dir);
        if (rc == 0)
            pl_datadir_close(dir);
        CHECK(fault.open_files == 0);
        CHECK_MSG(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0, "after call %d: %s", (int)n,
                  why.text);
    }
}

static void a_full_disk_does_not_keep_a_directory_from_being_opened(void)
{
    char path[PATH_MAX];
    struct fault_disk fault;
    struct pl_datadir *dir;

    snprintf(path, sizeof path, "%s", scratch_fresh("full"));
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    fault_disk_init(&fault, pl_disk_system());
    fault_disk_fail(&fault, FAULT_WRITE, 1, true, PL_EFULL);
    CHECK(open_dir(&fault.disk, path, (struct pl_datadir_options){ 0 }, &dir) == 0);
    pl_datadir_close(dir);
}

static const struct pl_datadir_options first_node = { .node = 1, .found = true };

static void a_database_becomes_a_members_only_when_that_is_asked_for(void)
{
    const char *path = scratch_fresh("member");
    struct pl_datadir_facts before, after;
    struct pl_datadir *dir;

    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ .partition_count = 16 }, &dir) == 0);
    before = *pl_datadir_facts(dir);
    pl_datadir_close(dir);
    CHECK(before.node == 0 && before.name[0] == '\0');
    CHECK(open_and_close(path, (struct pl_datadir_options){ .node = 1 }) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "With --found it becomes the first node of a cluster") != NULL, "%s",
              why.text);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    for (int i = 0; i < 2; i++) {
        CHECK(open_dir(&disk, path, first_node, &dir) == 0);
        after = *pl_datadir_facts(dir);
        pl_datadir_close(dir);
        CHECK(after.format == PL_DATADIR_FORMAT_MEMBER && after.node == 1 && after.partition_count == 16);
        CHECK(memcmp(before.id, after.id, sizeof after.id) == 0 && strcmp(after.name, "n1") == 0);
    }
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == PL_EFORMAT);
    CHECK_MSG(strstr(why.text, "belongs to node n1 of a cluster, and is no database by itself") != NULL, "%s",
              why.text);
}

static void a_member_keeps_its_number_its_name_and_its_cluster(void)
{
    static const uint8_t cluster[PL_DATADIR_ID_BYTES] = { 0xAB, 1 }, another[PL_DATADIR_ID_BYTES] = { 0xCD };
    struct pl_datadir_options options = { .node = 3, .name = pl_str("left-1.b_c"), .cluster = cluster };
    const char *path = scratch_fresh("named");
    struct pl_datadir *dir;

    CHECK(open_and_close(path, options) == 0);
    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ .node = PL_DATADIR_ANY_NODE }, &dir) == 0);
    CHECK(pl_datadir_facts(dir)->node == 3 && strcmp(pl_datadir_facts(dir)->name, "left-1.b_c") == 0);
    CHECK(memcmp(pl_datadir_facts(dir)->cluster, cluster, sizeof cluster) == 0);
    pl_datadir_close(dir);
    options.name = pl_str("left");
    CHECK(open_and_close(path, options) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "the node left-1.b_c of its cluster, not to a node left") != NULL, "%s",
              why.text);
    options.node = 2;
    CHECK(open_and_close(path, options) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "belongs to node 3 of its cluster, not to node 2") != NULL, "%s", why.text);
    options.cluster = another;
    CHECK(open_and_close(path, options) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "the cluster ab010000000000000000000000000000, not to the cluster cd0000") !=
                  NULL,
              "%s", why.text);
}

static void a_new_cluster_has_an_id_of_its_own_and_begins_with_node_1(void)
{
    struct pl_datadir_facts facts[2];
    struct pl_datadir *dir;

    for (int i = 0; i < 2; i++) {
        CHECK(open_dir(&disk, scratch_fresh("founder"),
                       (struct pl_datadir_options){ .node = PL_DATADIR_ANY_NODE }, &dir) == 0);
        facts[i] = *pl_datadir_facts(dir);
        pl_datadir_close(dir);
        CHECK(facts[i].node == 1 && strcmp(facts[i].name, "n1") == 0);
    }
    CHECK(memcmp(facts[0].cluster, facts[1].cluster, PL_DATADIR_ID_BYTES) != 0);
}

static void who_joins_a_cluster_says_so_until_its_end_and_has_no_data_of_its_own(void)
{
    static const uint8_t cluster[PL_DATADIR_ID_BYTES] = { 0xAB };
    struct pl_datadir_options options = { .node = 4, .cluster = cluster, .joins = true, .found = true };
    const char *path = scratch_fresh("joining");
    struct pl_datadir_facts facts;
    struct pl_datadir *dir;

    CHECK(pl_datadir_look(&disk, path, &facts, &why) == PL_ENOTFOUND);
    CHECK(open_and_close(path, options) == 0);
    CHECK(open_dir(&disk, path, (struct pl_datadir_options){ .node = PL_DATADIR_ANY_NODE }, &dir) == 0);
    CHECK(pl_datadir_facts(dir)->joined && pl_datadir_facts(dir)->node == 4);
    pl_datadir_close(dir);
    CHECK(pl_datadir_look(&disk, path, &facts, &why) == 0 && facts.joined && facts.node == 4);
    path = scratch_fresh("settled");
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
    CHECK(open_and_close(path, options) == PL_ECONFIG);
    CHECK_MSG(strstr(why.text, "a node that joins a cluster begins with an empty directory") != NULL, "%s",
              why.text);
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
}

static void a_rebuild_begins_beside_the_files_that_stay(void)
{
    static const uint8_t cluster[PL_DATADIR_ID_BYTES] = { 0xAB };
    const char *path = scratch_fresh("rebuilt");
    static const char *const names[] = { PL_DATADIR_DAX_NAMES, PL_DATADIR_FENCE, PL_DATADIR_FENCE ".new" };

    CHECK(pl_disk_make_dir(&disk, path, &why) == 0);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char name[PATH_MAX];
        FILE *file;

        snprintf(name, sizeof name, "%s/%s", path, names[i]);
        file = fopen(name, "w");
        CHECK(file != NULL && fclose(file) == 0);
    }
    CHECK(open_and_close(path, (struct pl_datadir_options){ .node = 4, .cluster = cluster, .joins = true }) ==
          0);
}

static void neighbours_are_kept_as_a_whole(void)
{
    const char *path = scratch_fresh("neighbours");
    struct fault_disk fault;
    struct pl_datadir *dir;
    struct pl_buf text = { 0 };
    int rc = PL_EIO;

    fault_disk_init(&fault, pl_disk_system());
    CHECK(open_dir(&fault.disk, path, first_node, &dir) == 0);
    CHECK(pl_datadir_neighbours(dir, &text, &why) == 0 && text.len == 0);
    CHECK(pl_datadir_keep_neighbours(dir, pl_str("one"), &why) == 0);
    for (uint64_t n = 1; rc != 0; n++) {
        fault_disk_fail(&fault, FAULT_ANY, n, true, PL_EIO);
        rc = pl_datadir_keep_neighbours(dir, pl_str("two, and three"), &why);
        fault_disk_heal(&fault);
        pl_buf_clear(&text);
        CHECK(n < 20 && pl_datadir_neighbours(dir, &text, &why) == 0);
        CHECK(pl_bytes_equal(pl_buf_view(&text), pl_str("two, and three")) ||
              (rc != 0 && pl_bytes_equal(pl_buf_view(&text), pl_str("one"))));
    }
    pl_buf_deinit(&text);
    pl_datadir_close(dir);
}

/* Nothing is left behind: the next attempt begins anew. */
static void an_impossible_name_is_refused(void)
{
    static const char *const names[] = {
        "a b",
        "a\nnode 2",
        "",
        "\xC3\xA4",
        "0123456789012345678901234567890123456789012345678901234567890123",
    };
    const char *path = scratch_fresh("misnamed");

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct pl_datadir_options options = { .node = 1, .name = pl_bytes(names[i], strlen(names[i])) };

        if (options.name.len == 0)
            options.name.len = 1; /* a byte 0 */
        CHECK(open_and_close(path, options) == PL_ECONFIG);
        CHECK_MSG(strstr(why.text, "cannot be a node's name") != NULL, "%s", why.text);
    }
    CHECK(open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
}

static void a_member_that_does_not_know_who_it_is_is_refused(void)
{
    static const char *const lines[] = {
        "",
        "cluster 00112233445566778899aabbccddeeff\n",
        "cluster 00112233445566778899aabbccddeeff\nnode 0\nname n0\n",
        "cluster 00112233\nnode 1\nname n1\n",
        "cluster 00112233445566778899aabbccddeeff\nnode 1\nname n/1\n",
    };
    const char *path = scratch_fresh("numberless");
    char text[512];

    CHECK(open_and_close(path, first_node) == 0);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        int len = snprintf(text, sizeof text,
                           "perilune data directory\nformat 3\nshards 1\npartitions 64\n"
                           "id 00112233445566778899aabbccddeeff\n%ssum 0123456789abcdef\n",
                           lines[i]);

        scratch_write(scratch_path(path, "format"), text, (size_t)len);
        CHECK(open_and_close(path, first_node) == PL_ECORRUPT);
        CHECK_MSG(strstr(why.text, "does not say which node of which cluster this is") != NULL, "%s",
                  why.text);
    }
}

/* It is the one or the other, whatever the disk does meanwhile. */
static void a_failing_disk_leaves_a_directory_as_it_was_or_a_members(void)
{
    struct fault_disk fault;
    struct pl_datadir *dir;
    int rc = PL_EIO;

    fault_disk_init(&fault, pl_disk_system());
    for (uint64_t n = 1; rc != 0; n++) {
        const char *path = scratch_fresh("becoming");

        CHECK(n < 200 && open_and_close(path, (struct pl_datadir_options){ 0 }) == 0);
        fault_disk_fail(&fault, FAULT_ANY, n, true, PL_EIO);
        rc = open_dir(&fault.disk, path, first_node, &dir);
        if (rc == 0)
            pl_datadir_close(dir);
        CHECK(fault.open_files == 0);
        CHECK_MSG(open_and_close(path, first_node) == 0, "after call %d: %s", (int)n, why.text);
    }
}

/* The folder around the data directory may let nobody look into it: then what is asked to last lasts all the same. */
static void a_folder_around_it_that_cannot_be_opened_is_no_hindrance(void)
{
    enum { PARENT = 4 }; /* the last of the directories that are opened */
    struct pl_datadir *dir;
    struct fault_disk fault;

    fault_disk_init(&fault, pl_disk_system());
    CHECK(open_dir(&fault.disk, scratch_fresh("closed"), (struct pl_datadir_options){ 0 }, &dir) == 0);
    fault_disk_fail(&fault, FAULT_OPEN_DIR, PARENT, false, PL_EIO);
    CHECK(pl_datadir_sync(dir, &why) == 0 && fault.failures == 1);
    fault_disk_fail(&fault, FAULT_OPEN_DIR, PARENT, true, PL_EIO);
    CHECK(pl_datadir_sync(dir, &why) == PL_EIO && fault.failures == 2);
    fault_disk_fail(&fault, FAULT_SYNC_DIR, PARENT, false, PL_EIO);
    CHECK(pl_datadir_sync(dir, &why) == PL_EIO && fault.failures == 1);
    pl_datadir_close(dir);
    CHECK(fault.open_files == 0);
}

/* In a child: whether the process may print into the data is its own affair. */
static void a_closed_standard_descriptor_is_none_of_its_files(void)
{
    const char *path = scratch_fresh("standard");
    struct stat at[3];
    int status;
    pid_t child = fork();

    if (child == 0) {
        struct pl_datadir *dir;
        bool apart = true;

        for (int fd = 0; fd < 3; fd++)
            close(fd);
        if (open_dir(&disk, path, (struct pl_datadir_options){ 0 }, &dir) != 0)
            _exit(2);
        for (int fd = 0; fd < 3; fd++)
            apart = apart && fstat(fd, &at[fd]) == 0 && S_ISCHR(at[fd].st_mode);
        _exit(apart ? 0 : 1);
    }
    CHECK(waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

int main(void)
{
    disk = pl_disk_system();
    RUN(a_new_directory_keeps_its_facts);
    RUN(two_directories_have_two_ids);
    RUN(impossible_counts_are_refused);
    RUN(a_second_opening_is_told_who_has_it);
    RUN(a_killed_holder_holds_nothing);
    RUN(a_directory_that_must_exist_is_not_made);
    RUN(a_directory_of_something_else_is_left_alone);
    RUN(a_path_that_is_a_file_is_refused);
    RUN(data_without_a_format_is_refused);
    RUN(a_newer_format_is_refused_with_an_explanation);
    RUN(a_format_from_before_the_first_release_is_refused);
    RUN(every_damage_to_the_format_is_noticed);
    RUN(a_failing_disk_fails_the_opening_and_leaves_what_can_be_opened);
    RUN(a_full_disk_does_not_keep_a_directory_from_being_opened);
    RUN(a_database_becomes_a_members_only_when_that_is_asked_for);
    RUN(a_member_keeps_its_number_its_name_and_its_cluster);
    RUN(a_new_cluster_has_an_id_of_its_own_and_begins_with_node_1);
    RUN(an_impossible_name_is_refused);
    RUN(who_joins_a_cluster_says_so_until_its_end_and_has_no_data_of_its_own);
    RUN(a_rebuild_begins_beside_the_files_that_stay);
    RUN(neighbours_are_kept_as_a_whole);
    RUN(a_member_that_does_not_know_who_it_is_is_refused);
    RUN(a_failing_disk_leaves_a_directory_as_it_was_or_a_members);
    RUN(a_closed_standard_descriptor_is_none_of_its_files);
    RUN(a_folder_around_it_that_cannot_be_opened_is_no_hindrance);
    return test_summary();
}
