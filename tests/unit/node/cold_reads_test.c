/* SPDX-License-Identifier: MIT */
/* Generated reads of a store whose pages were evicted. Page faults show whether a rehearsal has missed a page of the real read. */
#include "base/machine.h"
#include "node/node.h"
#include "node/replica/cold_loader.h"
#include "node/router/cold_queue.h"
#include "protocol/line/line.h"

#include "scratch_tree.h"
#include "test.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <semaphore.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/vfs.h>

enum { GROUPS = 24, GROUP_ITEMS = 200, PARTITIONS = 4, REQUESTS = 150, TEXT_BYTES_MAX = 40000 };

static struct {
    struct pl_node *node;
    struct pl_attachment *attachment;
    struct pl_router *router;
    char path[PATH_MAX];
    uint64_t random;
    struct pl_buf reply;
    bool evicts_after_wait;
    long faults_in_waits;
    uint32_t wait_count;
} world;

static uint32_t below(uint32_t count)
{
    return (uint32_t)(test_random(&world.random) % count);
}

static long count_faults(void)
{
    struct rusage usage;

    CHECK(getrusage(RUSAGE_THREAD, &usage) == 0);
    return usage.ru_majflt;
}

/* The filters and indexes of pieces are mapped from another offset than 0, and stay, as they do in a server. */
static void evict(void)
{
    FILE *maps = fopen("/proc/self/maps", "r");
    char line[PATH_MAX + 128], path[PATH_MAX];
    unsigned long from, to, offset;

    CHECK(maps != NULL);
    while (fgets(line, sizeof line, maps) != NULL) {
        char *end;
        int fd;

        if (strstr(line, world.path) == NULL || strstr(line, " r--s ") == NULL)
            continue;
        from = strtoul(line, &end, 16);
        to = strtoul(end + 1, &end, 16);
        offset = strtoul(end + strlen(" r--s "), NULL, 16);
        snprintf(path, sizeof path, "%.*s", (int)strcspn(strchr(line, '/'), "\n"), strchr(line, '/'));
        fd = offset == 0 ? open(path, O_RDONLY) : -1;
        if (fd >= 0)
            CHECK(madvise((void *)from, to - from, MADV_DONTNEED) == 0 &&
                  posix_fadvise(fd, 0, (off_t)(to - from), POSIX_FADV_DONTNEED) == 0 && close(fd) == 0);
    }
    fclose(maps);
}

static bool note_wait(void *context, bool begins)
{
    (void)context;
    world.faults_in_waits += begins ? -count_faults() : count_faults();
    world.wait_count += begins;
    if (!begins && world.evicts_after_wait)
        evict();
    return true;
}

/* ---- requests ---- */

static void ignore(struct pl_operation *op)
{
    (void)op;
}

static int keep_row(struct pl_operation *op, struct pl_item item)
{
    pl_line_write_row(&world.reply, pl_str(""), op, item);
    return 0;
}

static int keep_record(struct pl_operation *op, const struct pl_reply_record *record)
{
    pl_buf_append_format(&world.reply, "%llu", (unsigned long long)record->sequence);
    return keep_row(op, record->has_new ? record->new : record->keys);
}

static void run(struct pl_operation *op)
{
    op->done = ignore;
    op->row = keep_row;
    op->record = keep_record;
    for (uint32_t i = 0; i < op->child_count; i++)
        op->children[i].row = keep_row;
    pl_buf_clear(&world.reply);
    if (!pl_router_run(world.router, op))
        pl_attachment_flush(world.attachment);
}

/* "RECORDS partition after limit" is no line of the protocol. */
static void parse(const char *text, struct pl_operation *op)
{
    struct pl_reason why = { "" };
    struct pl_line line;
    char *end;

    pl_operation_init(op, PL_OP_RECORDS);
    if (strncmp(text, "RECORDS", strlen("RECORDS")) != 0) {
        CHECK_MSG(pl_line_read(pl_str(text), &line, &why) == 0 && pl_line_parse(&line, op, &why) == 0,
                  "%s: %.99s", why.text, text);
        return;
    }
    op->asked.table_name = pl_str("Things");
    op->asked.records.id = pl_tables_find(pl_router_tables(world.router), pl_str("Things"))->stream_id;
    op->asked.records.partition = (uint16_t)strtoul(text + strlen("RECORDS"), &end, 10);
    op->asked.records.after = strtoul(end, &end, 10);
    op->asked.walk.limit = (uint32_t)strtoul(end, NULL, 10);
    op->asked.records.from = op->asked.walk.limit == 0 ? PL_RECORDS_LAST : PL_RECORDS_AFTER;
}

/* The reply is in `world`. */
__attribute__((format(printf, 1, 2))) static void ask(const char *format, ...)
{
    static char text[TEXT_BYTES_MAX + 1024];
    struct pl_operation op;
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    parse(text, &op);
    run(&op);
    CHECK_MSG(op.reply.rc == 0, "%s: %.99s", pl_reply_sentence(&op.reply), text);
    if (op.name == PL_OP_RECORDS)
        pl_buf_append_format(&world.reply, "%llu", (unsigned long long)op.reply.position);
    else
        pl_line_write_reply(&world.reply, pl_str(""), &op);
    pl_operation_deinit(&op);
    pl_router_release_snapshot(world.router);
}

/* One group has only long values, and more than a page of results. In the others they are rare. */
static void put(uint32_t group, uint32_t n)
{
    static char text[TEXT_BYTES_MAX];
    uint32_t len = group == 0 || below(40) == 0 ? 3000 + below(group == 0 ? 9000 : 30000) : below(700);

    for (uint32_t i = 0; i < len; i++)
        text[i] = (char)('a' + below(4));
    ask("PUT Things {\"P\":%u,\"S\":%u,\"L\":%u,\"G\":%u,\"Text\":\"%.*s\"}", group, n, below(1000), n % 7,
        (int)len, text);
}

static void write_some(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = below(GROUPS), n = below(GROUP_ITEMS);

        put(group, n);
        for (uint32_t left = i % 20 == 0 ? 40 : 0; left > 0; left--)
            ask("DEL Things {\"P\":%u,\"S\":%u}", group, n + left);
    }
}

static void generate(char *text, size_t size)
{
    static const char *const bounds[] = { "<", "<=", ">", ">=" };
    uint32_t group = below(GROUPS), n = below(GROUP_ITEMS), limit = 1 + below(below(2) == 0 ? 20 : 400);
    const char *order = below(2) == 0 ? "ASC" : "DESC", *bound = bounds[below(4)];

    switch (below(10)) {
    case 0:
        snprintf(text, size, "QUERY Things WHERE P = %u %s", below(2) * group, order);
        break;
    case 1:
        snprintf(text, size, "QUERY Things WHERE P = %u AND S %s %u LIMIT %u %s CONSISTENT", group, bound, n,
                 limit, order);
        break;
    case 2:
        snprintf(text, size, "QUERY Things WHERE P = %u FILTER G = 1 LIMIT %u %s AFTER {\"P\":%u,\"S\":%u}",
                 group, limit, order, group, n);
        break;
    case 3:
        snprintf(text, size, "QUERY Things/ByL WHERE P = %u AND L %s %u SELECT Text LIMIT %u %s", group,
                 bound, below(1000), limit, order);
        break;
    case 4:
        snprintf(text, size, "QUERY Things/ByG WHERE G = %u AND S %s %u LIMIT %u %s", n % 7, bound, n, limit,
                 order);
        break;
    case 5:
        snprintf(text, size, "SCAN Things%s SEGMENT %u OF 9", below(2) == 0 ? "" : "/ByG", below(9));
        break;
    case 6:
        snprintf(text, size, "SCAN Things LIMIT %u AFTER {\"P\":%u,\"S\":%u}", 4 * limit, group, n);
        break;
    case 7:
        snprintf(text, size, "RECORDS %u %u %u", below(PARTITIONS), below(1000), below(5) == 0 ? 0 : limit);
        break;
    case 8:
        snprintf(text, size, "BATCH GET {\"Things\":[{\"P\":0,\"S\":%u},{\"P\":%u,\"S\":%u}]}", n, group,
                 n + 1);
        break;
    default:
        snprintf(text, size, "GET Things {\"P\":%u,\"S\":%u}", group, n);
    }
}

/* ---- the store ---- */

static void open_node(bool has_runs, bool compresses, uint32_t checkpoint_interval_ms)
{
    struct pl_node_options options = { .settings = { .path = world.path,
                                                     .sync.mode = PL_SYNC_NEVER,
                                                     .partitions = PARTITIONS,
                                                     .runs = has_runs ? PL_RUNS_ON : PL_RUNS_KEEP,
                                                     .runs_after_bytes = has_runs ? 1 << 20 : 0,
                                                     .compress = compresses },
                                       .checkpoint_interval_ms = checkpoint_interval_ms,
                                       .clock = pl_clock_system(),
                                       .random = pl_random_system() };
    struct pl_reason why = { "" };

    CHECK_MSG(pl_node_open(&options, &world.node, &why) == 0, "%s", why.text);
    CHECK(pl_node_attach(world.node, NULL, NULL, &world.attachment) == 0);
    world.router = pl_attachment_router(world.attachment);
}

static void close_node(void)
{
    pl_attachment_close(world.attachment);
    pl_node_close(world.node);
    pl_buf_deinit(&world.reply);
    world.reply = (struct pl_buf){ 0 };
}

static bool has_items_in_runs(void)
{
    struct pl_store_runs runs = pl_store_runs(pl_attachment_replica(world.attachment)->store);

    return runs.count > 0 && runs.live_bytes > 8 << 20;
}

/* It has two checkpoints, and then some writes that are only in memory. */
static void make_store(const char *name, bool has_runs, bool compresses)
{
    snprintf(world.path, sizeof world.path, "%s", scratch_path(scratch(), name));
    world.random = 120;
    open_node(has_runs, compresses, 50);
    ask("CREATE Things {\"partition_key\":\"P:N\",\"sort_key\":\"S:N\",\"stream\":\"new_image\",\"indexes\":{"
        "\"ByL\":{\"sort_key\":\"L:N\",\"project\":\"keys_only\"},"
        "\"ByG\":{\"partition_key\":\"G:N\",\"sort_key\":\"S:N\",\"project\":\"all\"}}}");
    for (uint32_t i = 0; i < GROUPS * GROUP_ITEMS; i++)
        put(i % GROUPS, i / GROUPS);
    for (int i = 0; i < 20000 && has_runs && !has_items_in_runs(); i++, usleep(1000))
        pl_attachment_tick(world.attachment);
    for (int round = 0; round < 2; round++) {
        close_node();
        open_node(has_runs, compresses, 3600 * 1000);
        write_some(200);
    }
    CHECK(has_items_in_runs() == has_runs);
}

/* Afterwards the root of the tree is cached again, and the faults for it have put the router on the alert. */
static void make_cold(void)
{
    evict();
    ask("GET Things {\"P\":-1,\"S\":0}");
    ask("RECORDS 0 0 1");
}

static void check_store(const char *name, bool has_runs, bool compresses)
{
    uint32_t waited_count = 0, misses_left = has_runs ? 3 : 0; /* for false positives of the filters */

    make_store(name, has_runs, compresses);
    pl_router_set_disk_wait(world.router, note_wait, NULL);
    make_cold();
    usleep(50 * 1000);
    for (uint32_t i = 0; i < REQUESTS; i++) {
        struct pl_buf cached = { 0 };
        char text[256];
        long faults;

        generate(text, sizeof text);
        ask("%s", text);
        pl_buf_append_bytes(&cached, pl_buf_view(&world.reply));
        make_cold();
        world.evicts_after_wait = i % 5 == 0;
        world.faults_in_waits = world.wait_count = 0;
        faults = count_faults();
        ask("%s", text);
        faults = count_faults() - faults - world.faults_in_waits;
        CHECK_MSG(pl_bytes_equal(pl_buf_view(&cached), pl_buf_view(&world.reply)), "%s: %s", name, text);
        CHECK_MSG(faults == 0 || world.evicts_after_wait || (faults <= 2 && misses_left-- > 0),
                  "%s: %ld faults in %s", name, faults, text);
        waited_count += world.wait_count;
        world.evicts_after_wait = false;
        pl_buf_deinit(&cached);
    }
    CHECK_MSG(waited_count > REQUESTS * 3 / 4, "%s: %u", name, waited_count);
    close_node();
}

static void a_cold_read_gives_the_cached_result_and_finds_all_its_pages_loaded(void)
{
    check_store("tree", false, false);
    check_store("runs", true, false);
    check_store("compressed", false, true);
}

/* ---- walks that are given up ---- */

static void post(void *state, struct pl_operation *first)
{
    (void)first;
    sem_post(state);
}

/* The node has no threads, so the test starts a loader. Returns what the scan fails with when it resumes. */
static int scan_through_loader(uint64_t deadline_ms, bool is_abandoned, char sentence[256])
{
    struct pl_rehearsal rehearsal = { 0 };
    struct pl_cold_state cold = { .generation = 1, .rehearsal = &rehearsal, .deadline_ms = deadline_ms };
    atomic_bool has_left = is_abandoned;
    struct pl_cold_loader *loader;
    struct pl_operation op;
    sem_t loaded;
    int rc;

    parse("SCAN Things LIMIT 500", &op);
    run(&op);
    op.reply = (struct pl_reply){ 0 };
    op.cold = &cold;
    op.is_abandoned = &has_left;
    make_cold();
    CHECK(sem_init(&loaded, 0, 0) == 0);
    CHECK(pl_cold_loader_start(pl_attachment_replica(world.attachment)->state, PARTITIONS, post, &loaded,
                               &loader) == 0);
    pl_cold_loader_submit(loader, &op, &op);
    CHECK(sem_wait(&loaded) == 0 && pl_cold_loader_count(loader) == 1);
    pl_cold_loader_stop(loader);
    run(&op);
    rc = op.reply.rc;
    CHECK(op.reply.count == (rc == 0 ? 500 : 0) && rehearsal.row_count == op.reply.count);
    snprintf(sentence, 256, "%s", rc == 0 ? "" : pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}

static void the_loader_gives_up_a_walk_after_its_deadline_or_without_its_client(void)
{
    char sentence[256];

    make_store("given-up", false, false);
    CHECK(scan_through_loader(UINT64_MAX, false, sentence) == 0);
    CHECK(scan_through_loader(UINT64_MAX, true, sentence) == PL_ECLOSED);
    CHECK(scan_through_loader(pl_machine_uptime_ms() - 1, false, sentence) == PL_EOVERLOAD);
    CHECK(strstr(sentence, "has waited 30 seconds for the disk") != NULL);
    close_node();
}

static void a_cold_write_that_is_refused_changes_nothing(void)
{
    struct pl_cold_state cold = { .generation = 1 };
    struct pl_operation op;

    snprintf(world.path, sizeof world.path, "%s", scratch_path(scratch(), "refused"));
    open_node(false, false, 0);
    ask("CREATE Things {\"partition_key\":\"P:N\"}");
    parse("PUT Things {\"P\":1}", &op);
    run(&op);
    ask("DEL Things {\"P\":1}");
    op.cold = &cold;
    pl_router_refuse_cold(&op);
    run(&op);
    CHECK(op.reply.rc == PL_ENOTLEADER);
    ask("GET Things {\"P\":1}");
    CHECK(memchr(world.reply.data, '{', world.reply.len) == NULL);
    pl_operation_deinit(&op);
    close_node();
}

/* ---- the alert ---- */

static uint32_t count_checks(struct pl_cold_alert *alert, uint32_t request_count, uint32_t cold_one_in)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < request_count; i++)
        if (pl_cold_alert_is_due(alert)) {
            pl_cold_alert_note(alert, 1, cold_one_in != 0 && i % cold_one_in == 0);
            count++;
        }
    return count;
}

static void rare_cold_requests_and_page_faults_have_all_requests_checked_for_a_while(void)
{
    struct pl_cold_alert alert = { .epoch = pl_cold_alert_epoch };

    CHECK(count_checks(&alert, 12700, 0) == 100);
    pl_cold_alert_epoch++;
    CHECK(count_checks(&alert, 30000, 300) == 30000 && alert.dense_left == 0);
    CHECK(count_checks(&alert, 100, 10) == 100 && alert.dense_left > 0);
    CHECK(count_checks(&alert, 100000, 0) < 5000);
}

#define NO_COLD_PAGES "pages do not stay cold under qemu-user"

int main(void)
{
    struct statfs system;

    RUN(rare_cold_requests_and_page_faults_have_all_requests_checked_for_a_while);
    setenv("TMPDIR", "/var/tmp", 1);
    RUN(the_loader_gives_up_a_walk_after_its_deadline_or_without_its_client);
    RUN(a_cold_write_that_is_refused_changes_nothing);
    if (statfs(scratch(), &system) != 0 || system.f_type == TMPFS_MAGIC || getpagesize() != 4096)
        puts("skipped: the other test needs /var/tmp on a disk, and pages of 4 KiB");
    else
        RUN_UNLESS_EMULATED(a_cold_read_gives_the_cached_result_and_finds_all_its_pages_loaded,
                            NO_COLD_PAGES);
    return test_summary();
}
