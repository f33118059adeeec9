/* SPDX-License-Identifier: MIT */
#include "runs_rig.h"

#include "storage/store/flush.h"
#include "storage/store/page.h"
#include "storage/store/rescue.h"
#include "storage/store/store_internal.h"
#include "storage/store/store_verifier.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

enum { SPAN = ROWS * COLLECTIONS };

static struct rig rig, *const r = &rig;

static void begin_with_items(bool has_runs)
{
    if (has_runs) {
        begin_with_runs(r, 0);
        return;
    }
    begin(r);
    set_all(r, false);
    flush(r);
}

/* Where a key's value is mapped. */
static const char *address_of(uint32_t n)
{
    struct pl_bytes value = { 0 };
    struct pl_reader *reader;
    struct pl_txn *txn;
    char key[KEY_BYTES];

    CHECK(pl_reader_open(r->store, &reader) == 0 && pl_reader_renew(reader, &txn) == 0);
    CHECK(pl_txn_get(txn, key_of(n, key), &value) == 0);
    pl_reader_close(reader);
    return value.data;
}

static char *page_of(const char *address)
{
    return (char *)((uintptr_t)address - (uintptr_t)address % (size_t)getpagesize());
}

/* A page beyond the end of its file gives SIGBUS, as a bad sector does. */
static void make_unreadable(const char *address)
{
    int fd = open(scratch_path(r->folder, "empty.mdb"), O_RDONLY | O_CREAT, 0600);

    CHECK(mmap(page_of(address), 1, PROT_READ, MAP_SHARED | MAP_FIXED, fd, 0) != MAP_FAILED &&
          close(fd) == 0);
}

/* In this process's map of a file. */
static void flip_bits(const char *address, char bits)
{
    static char copy[1 << 16];
    char *page = page_of(address);

    memcpy(copy, page, (size_t)getpagesize());
    copy[address - page] ^= bits;
    CHECK(mmap(page, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == page);
    memcpy(page, copy, (size_t)getpagesize());
}

/* ---- read errors ---- */

static void an_unreadable_page_fails_only_the_reads_that_need_it(void)
{
    for (int round = 0; round < 12; round++) {
        int damaged;

        begin_with_items(round % 2 == 1);
        make_unreadable(address_of(draw(r, KEYS)));
        damaged = compare_store(r, &r->model);
        CHECK(damaged > 0 && damaged < KEYS / 8 && pl_store_is_corrupt(r->store));
        end(r);
    }
}

/* ThreadSanitizer calls the handler in this way, and so may a host's own handler. */
static void read_errors_are_survived_if_the_handler_runs_with_all_signals_blocked(void)
{
    struct sigaction installed, blocking;
    sigset_t blocked;

    begin_with_items(false);
    CHECK(sigaction(SIGBUS, NULL, &installed) == 0);
    blocking = installed;
    CHECK(sigfillset(&blocking.sa_mask) == 0 && sigaction(SIGBUS, &blocking, NULL) == 0);
    make_unreadable(address_of(100));
    CHECK(compare_store(r, &r->model) > 0 && compare_store(r, &r->model) > 0);
    CHECK(pthread_sigmask(SIG_BLOCK, NULL, &blocked) == 0 && sigismember(&blocked, SIGTERM) == 0);
    CHECK(sigaction(SIGBUS, &installed, NULL) == 0);
    end(r);
}

static void a_merge_leaves_an_unreadable_piece_alone(void)
{
    begin_with_items(true);
    make_unreadable(address_of(100));
    set_all(r, true);
    flush(r);
    compact_all(r, true);
    CHECK(pl_store_is_corrupt(r->store) && compare_store(r, &r->model) > 0);
    end(r);
}

/* Returns the exit status. */
static int run_in_child(void (*body)(void))
{
    pid_t pid;
    int status;

    begin_with_items(false);
    close_store(r);
    fflush(NULL);
    pid = fork();
    if (pid == 0) {
        dup2(open(scratch_path(r->folder, "stderr"), O_WRONLY | O_CREAT, 0600), STDERR_FILENO);
        if (try_open(r) == 0)
            body();
        _exit(99);
    }
    CHECK(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void flush_into_unreadable_page(void)
{
    static struct model before;

    before = r->model;
    make_unreadable(address_of(100));
    set(r, 100, true);
    if (pl_state_freeze(r->state) != 0 || pl_state_flush(r->state) != PL_ECORRUPT)
        return;
    if (pl_state_flush(r->state) != PL_ECORRUPT || compare_store(r, &before) > KEYS / 8)
        return;
    close_store(r);
    _exit(0);
}

static void a_flush_that_needs_an_unreadable_page_leaves_the_store_readable(void)
{
    CHECK(run_in_child(flush_into_unreadable_page) == 0);
}

static void read_outside_a_guard(void)
{
    const char *address = address_of(100);

    make_unreadable(address);
    (void)*(const volatile char *)address;
}

static void a_page_that_fails_after_it_was_verified_ends_the_process_with_its_name(void)
{
    unsigned char *said;
    size_t len;

    CHECK(run_in_child(read_outside_a_guard) == 1);
    said = scratch_read(scratch_path(r->folder, "stderr"), &len);
    CHECK(memmem(said, len, "/empty.mdb", 10) != NULL);
    free(said);
}

/* ---- discarding damage ---- */

/* The last block of the keyspace also has records of the next one. */
static void a_merge_passes_damage_only_within_a_discarded_keyspace(void)
{
    for (uint32_t n = 0; n < SPAN; n += 29) {
        begin_with_items(true);
        flip_bits(address_of(n) - 1, 1);
        discard(r, 16);
        flush(r);
        compact_all(r, false);
        if (n < SPAN - 1) {
            CHECK_MSG(compare_store(r, &r->model) == 0, "key %u", n);
        } else {
            struct pl_snapshot *snapshot;
            struct pl_bytes value;
            char key[KEY_BYTES];

            CHECK(pl_snapshot_open(r->state, &snapshot) == 0 && pl_snapshot_renew(snapshot) == 0);
            CHECK(pl_snapshot_get(snapshot, key_of(2 * SPAN, key), &value) == PL_ECORRUPT);
            pl_snapshot_close(snapshot);
        }
        end(r);
    }
}

static void an_unreadable_leaf_of_a_discarded_keyspace_stops_no_write(void)
{
    begin_with_items(false);
    make_unreadable(address_of(SPAN + SPAN / 2));
    discard(r, 17);
    flush(r);
    compact_all(r, false);
    set_all(r, false);
    flush(r);
    end(r);
}

/* ---- destroyed pages ---- */

/* Overwrite the page with a key's value in the file, from byte `from` of the page on. */
static void destroy_page(uint32_t n, size_t from, int byte)
{
    static char bytes[1 << 16];
    size_t page_bytes = pl_store_page_bytes(r->store);
    uint64_t number = pl_page_number((const uint8_t *)page_of(address_of(n) - 1));
    int fd = open(scratch_path(r->folder, "0.mdb"), O_WRONLY);

    memset(bytes, byte, page_bytes);
    CHECK(pwrite(fd, bytes, page_bytes - from, (off_t)(number * page_bytes + from)) > 0 && close(fd) == 0);
}

static void a_destroyed_leaf_fails_no_other_read_of_its_transaction(void)
{
    int damaged;

    begin_with_items(false);
    destroy_page(100, 0, 0);
    damaged = compare_store(r, &r->model);
    CHECK(damaged > 0 && damaged < KEYS / 8);
    end(r);
}

static void a_node_that_claims_several_values_fails_only_its_own_reads(void)
{
    enum { FLAGS_BEFORE_VALUE = 4 + KEY_BYTES + PL_STORE_CHECKSUM_BYTES, HAS_SEVERAL_VALUES = 4 };
    int damaged;

    begin_with_items(false);
    flip_bits(address_of(100) - FLAGS_BEFORE_VALUE, HAS_SEVERAL_VALUES);
    damaged = compare_store(r, &r->model);
    CHECK(damaged > 0 && damaged < 16);
    end(r);
}

/* Nothing is really deleted here, so LMDB never meets the page. */
static void emptying_the_neighbour_of_a_destroyed_leaf_is_refused(void)
{
    char key[KEY_BYTES];
    struct pl_txn *txn;
    uint32_t n = 150;
    int rc = 0;

    begin_with_items(false);
    while (page_of(address_of(n)) == page_of(address_of(150)))
        n++;
    destroy_page(150, 0, 0);
    CHECK(pl_txn_begin(r->store, &txn) == 0);
    for (; n < KEYS && rc == 0; n++)
        rc = pl_write_check_delete(txn, key_of(n, key));
    pl_txn_abort(txn);
    CHECK(rc == PL_ECORRUPT);
    end(r);
}

/* Writes come nearer from one side, in flushes of random sizes, until one is refused. The last one is a put of the damaged key. */
static void write_towards(uint32_t damaged, int by, uint32_t deletes_in_ten)
{
    for (uint32_t n = damaged - 100 * (uint32_t)by, end = damaged + (uint32_t)by; n != end;) {
        int rc;

        for (uint32_t left = 1 + draw(r, 40); left > 0 && n != end; left--, n += (uint32_t)by)
            set(r, n, n != damaged && draw(r, 10) < deletes_in_ten);
        CHECK(pl_state_freeze(r->state) == 0);
        rc = pl_state_flush(r->state);
        if (rc != 0)
            return;
        pl_state_drop_frozen(r->state);
    }
}

static void writes_at_a_destroyed_leaf_stop_until_its_keyspace_is_discarded(void)
{
    for (int round = 0; round < test_count(36, 180); round++) {
        uint32_t damaged = SPAN + SPAN / 2 + (uint32_t)round % 3 * 7;
        char key[KEY_BYTES];

        begin_with_items(false);
        destroy_page(damaged, draw(r, 3) == 0 ? 512 : 0, draw(r, 2) == 0 ? 0 : 0x42);
        write_towards(damaged, round % 2 == 0 ? 1 : -1, round % 5 == 0 ? 0 : 8 + draw(r, 3));
        CHECK_MSG(pl_state_flush(r->state) == PL_ECORRUPT, "PL_SEED=%llu", (unsigned long long)test_seed());
        CHECK(!r->store->is_stranded && pl_store_usable(r->store) == 0);
        CHECK(pl_flush_refused_span(r->store) == pl_span_of(key_of(damaged, key)));
        CHECK(pl_store_verify_file(&r->fault.disk, pl_store_path(r->store), NULL, NULL, NULL) == PL_ECORRUPT);

        discard(r, 17);
        (void)pl_state_flush(r->state); /* this one finds the marker */
        CHECK(pl_state_flush(r->state) == 0);
        pl_state_drop_frozen(r->state);
        flush(r);
        compact_all(r, false);
        CHECK_MSG(pl_store_verify_file(&r->fault.disk, pl_store_path(r->store), NULL, NULL, &r->why) == 0,
                  "%s", r->why.text);
        end(r);
    }
}

static void deletes_that_leave_their_leaves_full_enough_need_no_neighbour(void)
{
    const char *page;

    begin_with_items(false);
    page = page_of(address_of(150));
    for (uint32_t n = 100; n < 200; n += 5)
        if (page_of(address_of(n)) != page)
            set(r, n, true);
    destroy_page(150, 0, 0);
    flush(r);
    end(r);
}

/* ---- salvage ---- */

static void spoil_file(const char *path, size_t from)
{
    size_t len, at;
    unsigned char *bytes = scratch_read(path, &len);

    at = from + draw(r, (uint32_t)(len - from));
    if (draw(r, 2) == 0)
        bytes[at] ^= (unsigned char)(1 << draw(r, 8));
    else
        memset(bytes + at, 0, len - at < 512 ? len - at : 512);
    scratch_write(path, bytes, len);
    free(bytes);
}

static void spoil_store(void)
{
    glob_t found = find_pieces(r);

    for (int i = 0; i < 3; i++)
        if (found.gl_pathc == 0)
            spoil_file(scratch_path(r->folder, "0.mdb"), 2 * (size_t)getpagesize());
        else if (i < 2)
            spoil_file(found.gl_pathv[draw(r, (uint32_t)found.gl_pathc)], 0);
        else
            CHECK(unlink(found.gl_pathv[draw(r, (uint32_t)found.gl_pathc)]) == 0);
    globfree(&found);
}

/* Returns the number of lost records. */
static int compare_copy(struct pl_store *copy, const struct pl_rescue *rescue)
{
    struct pl_bytes value;
    struct pl_txn *txn;
    char key[KEY_BYTES];
    int lost = 0;

    CHECK(pl_txn_begin(copy, &txn) == 0);
    for (uint32_t n = 0; n < KEYS; n++) {
        if (pl_txn_get(txn, key_of(n, key), &value) == 0) {
            CHECK(r->model.versions[n] != 0);
            expect_record(&r->model, n, key_of(n, key), value);
        } else if (r->model.versions[n] != 0) {
            CHECK_MSG(pl_rescue_may_lack(&rescue->sources->losses, key_of(n, key)), "key %u", n);
            lost++;
        }
    }
    pl_txn_abort(txn);
    return lost;
}

static void a_salvage_has_the_newest_value_of_a_key_or_reports_its_loss(void)
{
    int rounds = test_count(24, 240), lost = 0;

    for (int round = 0; round < rounds; round++) {
        struct pl_store_run_options options = { &r->fault.disk, pl_str("identity") };
        struct pl_rescue rescue = { 0 };
        struct pl_store *copy;

        begin_with_items(round % 3 == 0);
        if (round % 3 == 1)
            begin_runs(r);
        for (int i = 0; i < 3; i++) {
            set_some(r, 900);
            flush(r);
            for (uint32_t left = draw(r, 6); left > 0; left--)
                (void)compact_once(r, false);
        }
        close_store(r);
        spoil_store();
        CHECK(pl_store_open(scratch_path(r->folder, "copy"), &(struct pl_store_options){ .create = true },
                            &copy, NULL) == 0);
        CHECK(pl_rescue_copy(&rescue, scratch_path(r->folder, "0.mdb"), NULL, &options, copy, &r->why) == 0);
        lost += compare_copy(copy, &rescue);
        pl_store_close(copy);
        pl_rescue_deinit(&rescue);
        scratch_remove(r->folder);
    }
    CHECK_MSG(lost > 0 && lost < rounds * KEYS / 5, "%d", lost);
}

enum other_damage { NO_OTHER_DAMAGE, LEAF_TOO, FREE_LIST_TOO, OLD_LEAF_IN_USE, OTHER_DAMAGE_COUNT };

/* The page `depth` levels below the root, on a random path. */
static uint8_t *draw_page(uint8_t *file, struct pl_page_tree tree, uint32_t depth)
{
    uint8_t *page = file + tree.root * pl_meta_page_bytes(file);

    while (depth-- > 0) {
        uint32_t child = draw(r, (pl_page_lower(page) - PL_PAGE_HEADER_BYTES) / 2u);

        page = file + pl_page_node_child(page + pl_page_slot(page, child)) * pl_meta_page_bytes(file);
    }
    return page;
}

static struct pl_page_tree newest_tree(const uint8_t *file, size_t at)
{
    const uint8_t *second = file + pl_meta_page_bytes(file);

    return pl_meta_tree(pl_meta_txn_id(second) > pl_meta_txn_id(file) ? second : file, at);
}

static const uint8_t *first_key_of(const uint8_t *leaf)
{
    return leaf + pl_page_slot(leaf, 0) + PL_PAGE_NODE_HEADER_BYTES;
}

/* As after a lost write, the page keeps what it held before: old records from the middle of another partition. */
static void put_old_leaf(uint8_t *leaf, uint8_t *old)
{
    struct pl_page_tree tree = newest_tree(old, PL_META_MAIN_TREE);
    const uint8_t *other;

    do
        other = draw_page(old, tree, tree.depth - 1u);
    while (first_key_of(other)[1] == first_key_of(leaf)[1] || first_key_of(other)[2] != 17);
    memcpy(leaf + 8, other + 8, pl_meta_page_bytes(old) - 8);
}

/* `old` is an earlier state of the file. */
static void spoil_branch(enum other_damage other, uint8_t *old)
{
    size_t len;
    uint8_t *file = scratch_read(scratch_path(r->folder, "0.mdb"), &len);
    struct pl_page_tree tree = newest_tree(file, PL_META_MAIN_TREE);
    uint8_t *branch = draw_page(file, tree, other >= FREE_LIST_TOO ? 0 : draw(r, tree.depth - 1u));
    uint8_t *leaf = draw_page(file, tree, tree.depth - 1u);

    if (other == LEAF_TOO)
        memset(leaf, 0, 512);
    if (other == FREE_LIST_TOO)
        memset(draw_page(file, newest_tree(file, PL_META_FREE_TREE), 0), 0, 512);
    if (other == OLD_LEAF_IN_USE)
        put_old_leaf(leaf, old);
    if (other == NO_OTHER_DAMAGE && draw(r, 2) == 0)
        branch[pl_page_slot(branch, 1)] ^= (uint8_t)(1 << draw(r, 8)); /* a child's number */
    else
        memset(branch, 0, 512);
    scratch_write(scratch_path(r->folder, "0.mdb"), file, len);
    free(file);
}

static void a_salvage_takes_the_leaves_below_a_damaged_branch_only_if_they_are_current(void)
{
    for (int round = 0; round < test_count(16, 160); round++) {
        enum other_damage other = (enum other_damage)(round % OTHER_DAMAGE_COUNT);
        struct pl_store_run_options options = { &r->fault.disk, pl_str("identity") };
        struct pl_rescue rescue = { 0 };
        struct pl_store *copy;
        uint8_t *old;
        size_t len;
        int lost;

        begin_with_items(false);
        old = scratch_read(scratch_path(r->folder, "0.mdb"), &len);
        for (int i = 0; i < 3; i++) {
            set_some(r, 900);
            flush(r);
        }
        close_store(r);
        spoil_branch(other, old);
        CHECK(pl_store_open(scratch_path(r->folder, "copy"), &(struct pl_store_options){ .create = true },
                            &copy, NULL) == 0);
        CHECK(pl_rescue_copy(&rescue, scratch_path(r->folder, "0.mdb"), NULL, &options, copy, &r->why) == 0);
        lost = compare_copy(copy, &rescue);
        CHECK_MSG(other >= FREE_LIST_TOO ? lost > KEYS / 2 : lost < KEYS / 16, "round %d lost %d", round,
                  lost);
        CHECK(rescue.cause.text[0] != '\0' &&
              (rescue.sources->losses.len == 0) == (other == NO_OTHER_DAMAGE));
        pl_store_close(copy);
        pl_rescue_deinit(&rescue);
        scratch_remove(r->folder);
        free(old);
    }
}

int main(void)
{
    RUN(an_unreadable_page_fails_only_the_reads_that_need_it);
    RUN(read_errors_are_survived_if_the_handler_runs_with_all_signals_blocked);
    RUN(a_merge_leaves_an_unreadable_piece_alone);
    RUN(a_flush_that_needs_an_unreadable_page_leaves_the_store_readable);
    RUN_UNLESS_EMULATED(a_page_that_fails_after_it_was_verified_ends_the_process_with_its_name,
                        "with a reserved address space, qemu-user names the wrong file of a mapping");
    RUN(a_merge_passes_damage_only_within_a_discarded_keyspace);
    RUN(an_unreadable_leaf_of_a_discarded_keyspace_stops_no_write);
    RUN(a_destroyed_leaf_fails_no_other_read_of_its_transaction);
    RUN(a_node_that_claims_several_values_fails_only_its_own_reads);
    RUN(emptying_the_neighbour_of_a_destroyed_leaf_is_refused);
    RUN(writes_at_a_destroyed_leaf_stop_until_its_keyspace_is_discarded);
    RUN(deletes_that_leave_their_leaves_full_enough_need_no_neighbour);
    RUN(a_salvage_has_the_newest_value_of_a_key_or_reports_its_loss);
    RUN(a_salvage_takes_the_leaves_below_a_damaged_branch_only_if_they_are_current);
    return test_summary();
}
