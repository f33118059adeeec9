/* SPDX-License-Identifier: MIT */
/*
 * Every allocation fails in turn, on whichever thread, while the only member of a cluster takes a packed set of modules, starts
 * with those of its catalog, and waits for a stream. It does not lead until the test lets time pass. Making a Lua state counts as
 * one allocation here: allocation_test fails each of its own.
 */
#include "engine/script/modules/pack.h"
#include "node/stream_reader.h"
#include "rig.h"
#include "test.h"
#include "wrapped_allocation.h"

#include <unistd.h>

enum { WAITS_MAX = 30000 };

static atomic_long allocations_left = -1;
static _Thread_local bool in_lua;

static bool allocation_fails(void)
{
    return !in_lua && atomic_fetch_sub(&allocations_left, 1) == 0;
}

static void fail_allocation(long n)
{
    atomic_store(&allocations_left, n);
}

/* True when one has failed. */
static bool stop_failing(void)
{
    return atomic_exchange(&allocations_left, -1) < 0;
}

__typeof__(pl_script_load) __real_pl_script_load, __wrap_pl_script_load;
__typeof__(pl_script_clone) __real_pl_script_clone, __wrap_pl_script_clone;
__typeof__(pl_driver_thread) __real_pl_driver_thread, __wrap_pl_driver_thread;

static uint64_t standing_ns(void *state)
{
    (void)state;
    return 1;
}

/* The test's clock jumps, which must not use up the time that loading may take. */
int __wrap_pl_script_load(const struct pl_script_limits *limits, struct pl_clock clock,
                          struct pl_script_log *log, const struct pl_script_file *files, uint32_t file_count,
                          struct pl_script **out, struct pl_reason *why)
{
    int rc;

    if (allocation_fails())
        return PL_ENOMEM;
    clock.monotonic_ns = standing_ns;
    in_lua = true;
    rc = __real_pl_script_load(limits, clock, log, files, file_count, out, why);
    in_lua = false;
    return rc;
}

int __wrap_pl_script_clone(const struct pl_script *script, const struct pl_script_limits *limits,
                           struct pl_clock clock, struct pl_script **out, struct pl_reason *why)
{
    int rc;

    if (allocation_fails())
        return PL_ENOMEM;
    clock.monotonic_ns = standing_ns;
    in_lua = true;
    rc = __real_pl_script_clone(script, limits, clock, out, why);
    in_lua = false;
    return rc;
}

int __wrap_pl_driver_thread(pthread_t *thread, const char *name, void *(*body)(void *), void *arg)
{
    return allocation_fails() ? PL_ENOMEM : __real_pl_driver_thread(thread, name, body, arg);
}

/* ---- the member ------------------------------------------------------------------------------------- */

static void beat(void *state, uint16_t member, uint64_t lead_term)
{
    (void)member;
    (void)state;
    (void)lead_term;
}

static void init_member(struct rig *rig)
{
    static const struct pl_node_cluster alone = { .transport.beat = beat };

    rig_init(rig, NULL);
    rig->threads = true;
    rig->cluster = &alone;
}

static void win(struct rig *rig)
{
    for (int i = 0; !pl_node_standing(rig->node).leads; i++) {
        CHECK(i < WAITS_MAX);
        rig_pass_ms(rig, 100);
        usleep(2000);
    }
}

/* Until its tables are known. */
static void lead(struct rig *rig)
{
    win(rig);
    for (int i = 0; rig_ask(rig, "SCAN Things CONSISTENT") == PL_ENOTLEADER; i++) {
        CHECK(i < WAITS_MAX);
        usleep(2000);
    }
}

/* It refuses each write with its version. Good until the next call. */
static const char *module(long version)
{
    static char text[512];

    snprintf(text, sizeof text,
             "return { table = 'Things', partition_key = 'P:S', stream = 'keys_only',"
             " before_write = function() return nil, 'version %ld' end, triggers = { idle = { run = "
             "function() end } } }",
             version);
    return text;
}

static long version_in_force(struct rig *rig)
{
    const char *found;

    CHECK_MSG(rig_ask(rig, "PUT Things {\"P\":\"a\"}") == PL_EREJECTED, "%s",
              pl_reply_sentence(&rig->op.reply));
    found = strstr(pl_reply_sentence(&rig->op.reply), "version ");
    CHECK(found != NULL);
    return atol(found + strlen("version "));
}

static struct pl_bytes pack(struct pl_buf *packed, long version)
{
    pl_buf_clear(packed);
    pl_pack_begin(packed);
    pl_pack_add(packed,
                (struct pl_script_file){ .name = pl_str("things.lua"), .text = pl_str(module(version)) });
    return pl_buf_view(packed);
}

static void write_scripts(struct rig *rig, long version)
{
    char path[PATH_MAX + 16];
    FILE *file;

    rig->scripts = rig->home;
    snprintf(path, sizeof path, "%s/things.lua", rig->home);
    file = fopen(path, "w");
    CHECK(file != NULL && fputs(module(version), file) >= 0 && fclose(file) == 0);
}

struct answer {
    bool there;
    int rc;
    uint64_t hash; /* of the set for the leader */
};

static void take_answer(void *state, int rc, const struct pl_reason *why, struct pl_bytes modules)
{
    (void)why;
    *(struct answer *)state = (struct answer){ .there = true, .rc = rc, .hash = pl_pack_hash(modules) };
}

static struct answer reload(struct rig *rig, struct pl_bytes modules)
{
    struct answer answer = { 0 };

    answer.rc = pl_node_reload(rig->attachment, modules, take_answer, &answer);
    while (answer.rc == 0 && !answer.there) {
        sem_wait(&rig->woken);
        pl_attachment_deliver(rig->attachment);
    }
    return answer;
}

static void found(struct rig *rig, long version)
{
    init_member(rig);
    write_scripts(rig, version);
    CHECK_MSG(rig_open(rig) == 0, "%s", rig->why.text);
}

static void end(struct rig *rig)
{
    rig_close(rig);
    rig_deinit(rig);
}

/* ---- the tests -------------------------------------------------------------------------------------- */

static void a_follower_gives_the_whole_set_or_none(void)
{
    struct pl_buf packed = { 0 };
    bool failed = true;
    struct rig rig;

    found(&rig, 7);
    for (long n = 0; failed; n++) {
        struct answer answer;

        fail_allocation(n);
        answer = reload(&rig, pl_str(""));
        failed = stop_failing();
        CHECK(answer.rc == PL_ENOMEM
                  ? failed
                  : answer.rc == PL_ENOTLEADER && answer.hash == pl_pack_hash(pack(&packed, 7)));
    }
    pl_buf_deinit(&packed);
    end(&rig);
}

static void a_leader_has_the_old_modules_or_the_new_ones(void)
{
    struct pl_buf packed = { 0 };
    bool failed = true;
    long version = -1;
    struct rig rig;

    found(&rig, version);
    lead(&rig);
    for (long n = 0; failed; n++) {
        struct pl_bytes modules = pack(&packed, n);
        int rc;

        fail_allocation(n);
        rc = reload(&rig, modules).rc;
        failed = stop_failing();
        CHECK_MSG(rc == 0 || (rc == PL_ENOMEM && failed), "%ld: %s", n, pl_error_name(rc));
        version = rc == 0 ? n : version;
        CHECK(version_in_force(&rig) == version);
    }
    printf("%ld allocations\n", version);
    pl_buf_deinit(&packed);
    end(&rig);
}

static void a_founder_stores_its_modules_at_last(void)
{
    bool failed = true;
    struct rig rig;

    for (long n = 0; failed; n++) {
        found(&rig, n);
        fail_allocation(n);
        win(&rig);
        failed = stop_failing();
        lead(&rig);
        CHECK(version_in_force(&rig) == n);
        end(&rig);
    }
}

static void a_start_with_other_files_fails_or_leads_with_the_catalogs(void)
{
    bool failed = true;
    struct rig rig;
    long n;

    found(&rig, 1);
    lead(&rig);
    write_scripts(&rig, 2);
    for (n = 0; failed; n++) {
        int rc;

        rig_close(&rig);
        fail_allocation(n);
        rc = rig_open(&rig);
        failed = stop_failing();
        CHECK_MSG(rc == 0 || (rc == PL_ENOMEM && failed), "%ld: %s", n, rig.why.text);
        if (rc != 0)
            continue;
        lead(&rig);
        CHECK(version_in_force(&rig) == 1);
    }
    printf("%ld allocations\n", n);
    end(&rig);
}

static void what_is_no_set_of_modules_is_refused(void)
{
    struct pl_buf packed = { 0 };
    struct rig rig;

    found(&rig, 1);
    lead(&rig);
    pack(&packed, 2);
    for (size_t len = 2; len < packed.len; len++)
        CHECK(reload(&rig, pl_bytes(packed.data, len)).rc == PL_EINVALID);
    CHECK(reload(&rig, pl_str("\2")).rc == PL_EINVALID);
    CHECK(reload(&rig, pl_bytes("\1\0\0", 3)).rc == PL_EINVALID);
    CHECK(reload(&rig, pl_bytes("\1\1\0\0", 4)).rc == PL_EINVALID);
    pl_pack_add(&packed, (struct pl_script_file){ .name = pl_str("things.lua"), .text = pl_str("") });
    CHECK(reload(&rig, pl_buf_view(&packed)).rc == PL_EINVALID);
    CHECK(version_in_force(&rig) == 1);
    pl_buf_deinit(&packed);
    end(&rig);
}

static void a_reader_waits_for_its_stream_or_lacks_memory(void)
{
    struct pl_stream_reader_options options = { .table_name = pl_str("Things"), .from = pl_str("oldest") };
    struct pl_stream_reader_progress progress;
    struct pl_stream_reader *reader;
    struct rig rig;
    int rc = PL_ENOMEM;

    found(&rig, 1);
    for (long n = 0; rc != 0; n++) {
        fail_allocation(n);
        rc = pl_stream_reader_open(rig.attachment, &options, &reader, &rig.why);
        CHECK(stop_failing() ? rc == 0 || rc == PL_ENOMEM : rc == 0);
    }
    CHECK(pl_stream_reader_read(reader, NULL, NULL, &progress) == 0 && progress.pending);
    lead(&rig);
    for (long n = 0; progress.pending; n++) {
        fail_allocation(n);
        rc = pl_stream_reader_read(reader, NULL, NULL, &progress);
        CHECK(stop_failing() ? rc == 0 || rc == PL_ENOMEM : rc == 0 && !progress.pending);
    }
    pl_stream_reader_close(reader);
    end(&rig);
}

static void drop_messages(void *state, struct pl_group_message *first)
{
    (void)state;
    for (struct pl_group_message *next; first != NULL; first = next) {
        next = first->next;
        pl_group_message_free(first);
    }
}

static void a_reader_that_waits_for_a_leader_in_vain_is_told(void)
{
    static const struct pl_node_cluster cut_off = { .number = 1,
                                                    .founders = { .voters = { 1, 2, 3 }, .voter_count = 3 },
                                                    .transport.send = drop_messages,
                                                    .transport.beat = beat };
    struct pl_stream_reader_options options = { .table_name = pl_str("Things"), .from = pl_str("latest") };
    struct pl_stream_reader_progress progress;
    struct pl_stream_reader *reader;
    struct rig rig;

    init_member(&rig);
    rig.cluster = &cut_off;
    CHECK(rig_open(&rig) == 0 && pl_stream_reader_open(rig.attachment, &options, &reader, &rig.why) == 0);
    rig_pass_ms(&rig, 9999);
    CHECK(pl_stream_reader_read(reader, NULL, NULL, &progress) == 0 && progress.pending);
    rig_pass_ms(&rig, 1);
    CHECK(pl_stream_reader_read(reader, NULL, NULL, &progress) == PL_ECLOSED);
    CHECK(strstr(progress.sentence, "ask another node") != NULL);
    pl_stream_reader_close(reader);
    end(&rig);
}

/* The node of a test that has failed is still at work. */
static void run_alone(const char *name, void (*test)(void))
{
    test_run(name, test);
    if (test_fail_count > 0)
        rig_give_up();
}
#define RUN_ALONE(test) run_alone(#test, test)

int main(void)
{
    RUN_ALONE(a_follower_gives_the_whole_set_or_none);
    RUN_ALONE(a_leader_has_the_old_modules_or_the_new_ones);
    RUN_ALONE(a_founder_stores_its_modules_at_last);
    RUN_ALONE(a_start_with_other_files_fails_or_leads_with_the_catalogs);
    RUN_ALONE(what_is_no_set_of_modules_is_refused);
    RUN_ALONE(a_reader_waits_for_its_stream_or_lacks_memory);
    RUN_ALONE(a_reader_that_waits_for_a_leader_in_vain_is_told);
    return test_summary();
}
