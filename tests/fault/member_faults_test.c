/* SPDX-License-Identifier: MIT */
/*
 * Every allocation and every call to the disk fails in turn, while a directory founds a cluster and its member leads, follows
 * another, leads again and ends. The test is node 2, which has all that it is sent. When all is well again, everything that
 * was acknowledged is there, and nothing that was refused.
 */
#include "failing_libraries.h"
#include "fault_disk.h"
#include "member_rig.h"

#include "engine/execute/read.h"

enum { ITEMS = 6, TABLE = ITEMS, OPERATIONS, STEPS_MAX = 150, CLOSE_TOGETHER = 300 };

enum fate { REFUSED, UNSURE, ACKNOWLEDGED };

struct life {
    struct fault_disk fault;
    struct rig rig;
    struct pl_operation ops[OPERATIONS]; /* a put of each item, and the table's */
    enum fate fates[OPERATIONS];
    uint64_t index, index_term; /* node 2's newest entry */
    uint64_t term;              /* the newest that node 2 has heard of; 0: there is no node 2 */
};

/* What the test itself allocates is no part of the sweep. */
static long pause_failures(void)
{
    long left = allocations_left;

    allocations_left = -1;
    return left;
}

static void resume_failures(long left)
{
    allocations_left = left;
}

/* ---- the others ------------------------------------------------------------------------------------- */

static void tell(struct rig *r, uint16_t from, struct pl_consensus_message head, struct pl_bytes entries)
{
    struct pl_group_message message = { .consensus = head };
    long left = pause_failures();

    message.consensus.from = from;
    message.consensus.to = 1;
    pl_buf_append_bytes(&message.entries, entries);
    resume_failures(left);
    CHECK(pl_shard_receive(r->shard, &message) == 0);
    pl_buf_deinit(&message.entries);
}

static void answer(struct life *life, const struct pl_consensus_message *asked)
{
    struct pl_consensus_message reply = { .term = asked->term, .granted = true };

    if (!asked->trial && asked->term > life->term)
        life->term = asked->term;
    if (asked->kind == PL_CONSENSUS_VOTE) {
        reply.kind = PL_CONSENSUS_VOTE_REPLY;
        reply.trial = asked->trial;
    } else if (asked->kind == PL_CONSENSUS_APPEND) {
        reply.kind = PL_CONSENSUS_APPEND_REPLY;
        reply.index = asked->index;
        reply.stored = asked->last;
        reply.clock_ns = asked->clock_ns;
        life->index = asked->last;
        life->index_term = asked->last > asked->index ? asked->entry_term : asked->index_term;
    } else {
        return;
    }
    tell(&life->rig, 2, reply, pl_str(""));
}

static void answer_messages(struct life *life)
{
    for (struct pl_group_message *message = pl_shard_take_messages(life->rig.shard), *next; message != NULL;
         message = next) {
        next = message->next;
        if (message->consensus.to == 2)
            answer(life, &message->consensus);
        pl_group_message_free(message);
    }
}

/* Node 3 has been elected by node 2. */
static void follow_another(struct life *life)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND,
                                           .index = life->index,
                                           .index_term = life->index_term };
    struct pl_buf entry = { 0 };
    struct pl_bytes bytes;
    long left;

    if (life->term == 0)
        return;
    left = pause_failures();
    append.last = append.commit = append.index + 1;
    append.term = append.entry_term = ++life->term;
    bytes = nothing_at(&entry, append.last, append.entry_term);
    resume_failures(left);
    tell(&life->rig, 3, append, bytes);
    pl_buf_deinit(&entry);
}

/* ---- a life ----------------------------------------------------------------------------------------- */

static void take_answers(struct life *life)
{
    for (struct pl_operation *op = pl_shard_take(life->rig.shard); op != NULL; op = op->next) {
        int rc = op->reply.rc;

        life->fates[op - life->ops] = rc == 0 ? ACKNOWLEDGED : rc == PL_EUNSURE ? UNSURE : REFUSED;
    }
}

static void step(struct life *life)
{
    turn_node(&life->rig);
    answer_messages(life);
    take_answers(life);
}

static bool lead(struct life *life)
{
    for (int i = 0; i < STEPS_MAX && !pl_shard_stats(life->rig.shard).leads; i++)
        step(life);
    return pl_shard_stats(life->rig.shard).leads;
}

static void ask(struct life *life, int number)
{
    struct pl_operation *op = &life->ops[number];
    long left = pause_failures();
    char json[32];
    bool ready = true;

    snprintf(json, sizeof json, "{\"P\":\"%d\"}", number);
    pl_operation_init(op, PL_OP_CREATE);
    op->asked.definition = pl_str(things);
    if (number != TABLE)
        ready = pl_tables_find(life->rig.tables, pl_str("Things")) != NULL &&
                prepare(&life->rig, op, PL_OP_PUT, json) == 0;
    resume_failures(left);
    if (!ready)
        return;
    life->fates[number] = UNSURE; /* until there is an answer */
    pl_shard_submit(life->rig.shard, op);
    step(life);
    step(life);
}

static bool begin(struct life *life)
{
    int rc = open_member(&life->rig, 1);

    CHECK_MSG(rc == 0 || rc == PL_ENOMEM || rc == PL_EIO || rc == PL_EFULL, "%s: %s", pl_error_name(rc),
              life->rig.why.text);
    return rc == 0;
}

static void live(struct life *life)
{
    if (!begin(life))
        return;
    lead(life);
    ask(life, TABLE);
    ask(life, 0);
    ask(life, 1);
    life->rig.now_ns += UINT64_C(6000000000); /* a checkpoint is due */
    step(life);
    lead(life);
    ask(life, 2);
    pl_shard_turn(life->rig.shard);
    follow_another(life);
    ask(life, 3);
    lead(life);
    ask(life, 4);
    stop_node(&life->rig, false);
    if (!begin(life))
        return;
    lead(life);
    ask(life, 5);
    stop_node(&life->rig, true);
}

static void begin_life(struct life *life, const char *origin, bool alone)
{
    *life = (struct life){ 0 };
    fault_disk_init(&life->fault, pl_disk_system());
    life->rig = (struct rig){ .disk = life->fault.disk, .now_ns = 1000000000, .wall_ms = 1 };
    snprintf(life->rig.path, PATH_MAX, "%s", scratch_fresh("life"));
    scratch_copy(origin, life->rig.path);
    life->rig.options = (struct pl_shard_options){
        .disk = &life->fault.disk,
        .clock = { .monotonic_ns = rig_now, .wall_ms = rig_wall, .state = &life->rig },
        .founders = { .voters = { 1, 2, 3 }, .voter_count = alone ? 1 : 3 },
        .checkpoint_journal_bytes = 100,
        .recovery.journal = { .random = pl_random_system(),
                              .first_segment_bytes = 64 << 10,
                              .segment_bytes = 256 << 10 },
    };
}

/* ---- afterwards ------------------------------------------------------------------------------------- */

static bool is_there(struct rig *r, int number)
{
    struct pl_read_context context = { .partition_count = 4, .clock = r->options.clock };
    struct pl_operation op;
    char json[32];
    bool there;

    snprintf(json, sizeof json, "{\"P\":\"%d\"}", number);
    CHECK(prepare(r, &op, PL_OP_GET, json) == 0);
    CHECK(pl_snapshot_open(pl_shard_state(r->shard), &context.snapshot) == 0);
    CHECK(pl_snapshot_renew(context.snapshot) == 0 && pl_read(&context, &op) == 0);
    there = op.reply.has_item;
    pl_snapshot_close(context.snapshot);
    pl_read_context_deinit(&context);
    pl_operation_deinit(&op);
    return there;
}

static void judge(struct life *life)
{
    struct rig *r = &life->rig;
    uint64_t count = 0;

    fault_disk_heal(&life->fault);
    CHECK_MSG(open_member(r, 1) == 0, "%s", r->why.text);
    CHECK(lead(life));
    CHECK(life->fates[TABLE] != ACKNOWLEDGED || pl_tables_find(r->tables, pl_str("Things")) != NULL);
    if (pl_tables_find(r->tables, pl_str("Things")) != NULL) {
        for (int i = 0; i < ITEMS; i++) {
            bool there = is_there(r, i);

            CHECK_MSG(life->fates[i] == UNSURE || there == (life->fates[i] == ACKNOWLEDGED),
                      "item %d: %d, but %d", i, (int)life->fates[i], there);
            count += there;
        }
        check_agreement(r, count);
    }
    stop_node(r, true);
    CHECK_MSG(life->fault.open_files == 0, "%lld files left open", (long long)life->fault.open_files);
    for (int i = 0; i < OPERATIONS; i++)
        pl_operation_deinit(&life->ops[i]);
    scratch_remove(r->path);
}

/* ---- the sweeps ------------------------------------------------------------------------------------- */

static const char *origin(void)
{
    static char path[PATH_MAX];
    struct rig r;

    if (path[0] == '\0') {
        start(&r);
        close_rig(&r, true);
        snprintf(path, sizeof path, "%s", r.path);
    }
    return path;
}

static void sweep_memory(bool alone, bool for_good)
{
    const char *from = origin();
    struct life life;
    long n = 0, rounds = 0;
    bool failed = true;

    for (; failed; n += test_count(7, 1) + n / CLOSE_TOGETHER * (n / CLOSE_TOGETHER), rounds++) {
        begin_life(&life, from, alone);
        allocation_has_failed = true;
        allocation_failing(n, for_good);
        live(&life);
        failed = allocation_failed();
        judge(&life);
    }
    allocation_has_failed = false;
    printf("%ld allocations, %ld rounds\n", n, rounds);
    for (int i = 0; i < OPERATIONS; i++)
        CHECK(life.fates[i] == ACKNOWLEDGED || i == 2 || i == 3);
    CHECK(__lsan_do_recoverable_leak_check == NULL || __lsan_do_recoverable_leak_check() == 0);
}

static void without_memory_a_member_loses_nothing(void)
{
    for (int i = 0; i < 4; i++)
        sweep_memory(i % 2 == 0, i / 2 == 0);
}

static void sweep_disk(int rc, bool for_good, bool half)
{
    const char *from = origin();
    struct life life;
    bool failed;
    uint64_t n = 0;

    do {
        begin_life(&life, from, false);
        life.fault.half = half;
        n += test_count(7, 1);
        fault_disk_fail(&life.fault, FAULT_ANY, n, for_good, rc);
        live(&life);
        failed = life.fault.failures > 0;
        judge(&life);
    } while (failed && n < 1000);
    printf("%llu calls to the disk\n", (unsigned long long)n - 1);
    CHECK(n > 20 && n < 1000);
}

static void with_a_failing_disk_a_member_loses_nothing(void)
{
    sweep_disk(PL_EIO, false, false);
    sweep_disk(PL_EIO, true, true);
    sweep_disk(PL_EFULL, false, false);
    sweep_disk(PL_EFULL, true, true);
}

/* The next leader's entries wait for a checkpoint, and a checkpoint must not hold a part of a batch. */
static void a_batch_that_memory_was_short_for_is_applied_before_the_next_checkpoint(void)
{
    struct life life;
    struct rig *r = &life.rig;
    static char large[200 << 10];
    uint64_t applied;

    snprintf(large, sizeof large, "{\"P\":\"1\",\"V\":\"%0*d\"}", (int)sizeof large - 100, 0);
    begin_life(&life, origin(), false);
    CHECK(begin(&life) && lead(&life));
    ask(&life, TABLE);
    applied = pl_shard_stats(r->shard).applied_entry;
    for (int i = 0; i < 2; i++) {
        prepare_put(r, &life.ops[i], i == 0 ? "{\"P\":\"0\"}" : large);
        pl_shard_submit(r->shard, &life.ops[i]);
        pl_shard_turn(r->shard);
        sync_once(r, 0);
    }
    answer_messages(&life);
    for (long n = 0; pl_shard_stats(r->shard).applied_entry == applied; n++) {
        allocation_failing(n, true);
        pl_shard_apply(r->shard);
        CHECK(allocation_failed() && pl_shard_is_stuck(r->shard));
    }
    follow_another(&life);
    CHECK(pl_shard_stats(r->shard).applied_entry == applied + 1 && !pl_shard_stats(r->shard).leads);
    for (int i = 0; i < 10; i++) /* each time a checkpoint is due */
        step(&life);
    CHECK(pl_shard_stats(r->shard).applied_entry > applied + 1);
    stop_node(r, true);
    judge(&life);
}

int main(void)
{
    failing_json();
    RUN(without_memory_a_member_loses_nothing);
    RUN(with_a_failing_disk_a_member_loses_nothing);
    RUN(a_batch_that_memory_was_short_for_is_applied_before_the_next_checkpoint);
    return test_summary();
}
