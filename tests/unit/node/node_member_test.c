/* SPDX-License-Identifier: MIT */
/* Three nodes of a cluster in one process, with all their threads. Memory carries what they tell each other. */
#include "node/internal.h"
#include "rig.h"
#include "test.h"

#include <pthread.h>
#include <sys/stat.h>
#include <time.h>

enum { NODES = 3, PATIENCE_MS = 30000, ITEMS = 200 };

struct cluster;

struct member {
    struct cluster *cluster;
    struct rig rig;
    struct pl_node_cluster options;
    struct pl_disk below;
    atomic_bool dead;               /* its disk takes nothing any more, as after kill -9 */
    atomic_bool cut;                /* it hears nobody, and nobody hears it */
    atomic_uint_fast64_t lead_term; /* as it was told last */
    pthread_mutex_t lock;           /* of the next */
    struct pl_node *node;           /* which gets messages; NULL: it is down */
};

struct cluster {
    struct member members[NODES];
};

/* ---- a disk that dies ------------------------------------------------------------------------------- */

static int write_alive(void *state, struct pl_file *file, const void *from, size_t len, uint64_t offset,
                       struct pl_reason *why)
{
    struct member *m = state;

    return atomic_load(&m->dead) ? PL_EIO : pl_disk_write(&m->below, file, from, len, offset, why);
}

static int sync_alive(void *state, struct pl_file *file, struct pl_reason *why)
{
    struct member *m = state;

    return atomic_load(&m->dead) ? PL_EIO : pl_disk_sync(&m->below, file, why);
}

/* ---- links ------------------------------------------------------------------------------------------ */

static void carry(struct member *to, struct pl_group_message *message)
{
    message->node = message->consensus.from;
    pthread_mutex_lock(&to->lock);
    if (to->node != NULL && !atomic_load(&to->cut))
        pl_node_receive(to->node, message);
    else
        pl_group_message_free(message);
    pthread_mutex_unlock(&to->lock);
}

static void send(void *state, struct pl_group_message *first)
{
    struct member *from = state;

    while (first != NULL) {
        struct pl_group_message *next = first->next;

        first->next = NULL;
        if (atomic_load(&from->cut))
            pl_group_message_free(first);
        else
            carry(&from->cluster->members[first->consensus.to - 1], first);
        first = next;
    }
}

static void take_back(void *state, struct pl_group_message *message)
{
    (void)state;
    pl_group_message_free(message);
}

/* Called before each turn. */
static void beat(void *state, uint16_t member, uint64_t lead_term)
{
    (void)member;
    atomic_store(&((struct member *)state)->lead_term, lead_term);
}

static void address(void *state, uint16_t node, struct pl_buf *out)
{
    (void)state;
    pl_buf_append_format(out, "10.0.0.%u:7890", node);
}

/* ---- starts and ends -------------------------------------------------------------------------------- */

static void member_up(struct member *m)
{
    atomic_store(&m->dead, false);
    CHECK_MSG(rig_open(&m->rig) == 0, "node %u: %s", m->options.number, m->rig.why.text);
    pthread_mutex_lock(&m->lock);
    m->node = m->rig.node;
    pthread_mutex_unlock(&m->lock);
}

static void member_down(struct member *m)
{
    pthread_mutex_lock(&m->lock);
    m->node = NULL;
    pthread_mutex_unlock(&m->lock);
    rig_close(&m->rig);
}

static void member_kill(struct member *m)
{
    atomic_store(&m->cut, true);
    atomic_store(&m->dead, true);
    member_down(m);
    atomic_store(&m->cut, false);
}

static void member_init(struct cluster *c, uint16_t number, const char *scripts)
{
    static const uint8_t id[PL_DATADIR_ID_BYTES] = { 7 };
    struct member *m = &c->members[number - 1];

    m->cluster = c;
    m->below = rig_disk();
    pthread_mutex_init(&m->lock, NULL);
    rig_init(&m->rig, &m->below);
    m->rig.disk.write = write_alive;
    m->rig.disk.sync = sync_alive;
    m->rig.disk.state = m;
    m->rig.threads = m->rig.in_time = true;
    m->rig.scripts = scripts;
    m->options = (struct pl_node_cluster){
        .number = number,
        .id = id,
        .founders = { .voters = { 1, 2, 3 }, .voter_count = NODES },
        .transport = { .send = send, .take_back = take_back, .beat = beat, .state = m },
        .address = address,
    };
    m->rig.cluster = &m->options;
}

static void cluster_start(struct cluster *c, const char *scripts)
{
    *c = (struct cluster){ 0 };
    for (uint16_t i = 1; i <= NODES; i++)
        member_init(c, i, scripts);
    for (int i = 0; i < NODES; i++)
        member_up(&c->members[i]);
}

static void cluster_end(struct cluster *c)
{
    for (int i = 0; i < NODES; i++)
        member_down(&c->members[i]);
    for (int i = 0; i < NODES; i++) {
        rig_deinit(&c->members[i].rig);
        pthread_mutex_destroy(&c->members[i].lock);
    }
}

/* ---- clients ---------------------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct timespec at;

    clock_gettime(CLOCK_MONOTONIC, &at);
    return (uint64_t)at.tv_sec * 1000 + (uint64_t)at.tv_nsec / 1000000;
}

static void pause_ms(long ms)
{
    nanosleep(&(struct timespec){ .tv_nsec = ms * 1000000 }, NULL);
}

/* The one that the refusal names; NULL: nobody leads. */
static struct member *named_in(struct cluster *c, const char *sentence)
{
    unsigned node;

    if (sscanf(sentence, "10.0.0.%u:7890 leads: send it there", &node) == 1)
        return &c->members[node - 1];
    CHECK_MSG(strncmp(sentence, "- nobody leads", 14) == 0, "%s", sentence);
    return NULL;
}

/* Ask as a client does that follows refusals. Returns who has answered: with `rc`. */
static struct member *ask(struct cluster *c, const char *line, int *rc)
{
    uint64_t until = now_ms() + (uint64_t)test_patience_ms();
    struct member *at = NULL;

    for (uint32_t i = 0; now_ms() < until; i++) {
        if (at == NULL || at->rig.node == NULL) {
            pause_ms(5);
            at = &c->members[i % NODES];
            continue;
        }
        *rc = rig_ask(&at->rig, line);
        if (*rc != PL_ENOTLEADER)
            return at;
        at = named_in(c, pl_reply_sentence(&at->rig.op.reply));
    }
    CHECK_MSG(false, "nobody has answered %s", line);
    return NULL;
}

static struct member *must(struct cluster *c, const char *line)
{
    struct member *at;
    int rc;

    at = ask(c, line, &rc);
    CHECK_MSG(rc == 0, "%s: %s", line, pl_reply_sentence(&at->rig.op.reply));
    return at;
}

static struct member *create_things(struct cluster *c)
{
    return must(c, "CREATE Things {\"partition_key\":\"P:S\"}");
}

static bool holds(struct member *m, const char *key)
{
    char line[128];

    snprintf(line, sizeof line, "GET Things {\"P\":\"%s\"}", key);
    return rig_ask(&m->rig, line) == 0 && m->rig.op.reply.has_item;
}

static void wait_until_it_holds(struct member *m, const char *key)
{
    uint64_t until = now_ms() + (uint64_t)test_patience_ms();

    while (!holds(m, key)) {
        CHECK_MSG(now_ms() < until, "node %u has no %s", m->options.number, key);
        pause_ms(5);
    }
}

/* ---- leading and following -------------------------------------------------------------------------- */

/* It could be elected, and its entries be taken for the leader's. */
static void what_is_no_message_changes_nothing(void)
{
    struct pl_group_message *message = calloc(1, sizeof *message);
    struct pl_logger logger = { 0 };
    static struct cluster c;
    char *log = NULL;
    size_t len;

    c = (struct cluster){ 0 };
    for (uint16_t i = 1; i <= NODES; i++)
        member_init(&c, i, NULL);
    logger.out = open_memstream(&log, &len);
    CHECK(message != NULL && logger.out != NULL);
    c.members[0].rig.logger = &logger;
    for (int i = 0; i < NODES; i++)
        member_up(&c.members[i]);
    create_things(&c);
    message->consensus = (struct pl_consensus_message){
        .kind = PL_CONSENSUS_APPEND, .from = 2, .to = 1, .term = 1000, .last = 5
    };
    carry(&c.members[0], message);
    must(&c, "PUT Things {\"P\":\"a\"}");
    wait_until_it_holds(&c.members[0], "a");
    cluster_end(&c);
    fclose(logger.out);
    CHECK_MSG(strstr(log, "left out a message") != NULL && strstr(log, "node 2 of the cluster") != NULL, "%s",
              log);
    free(log);
}

/* Without the ring the shard makes no report, as before its first turn in a ring. */
static void a_replica_is_fit_before_its_first_report(void)
{
    struct pl_replica_report reports[PL_RING_HELD_MAX];
    static struct cluster c;

    cluster_start(&c, NULL);
    CHECK(pl_node_reports(create_things(&c)->node, reports) == 1);
    CHECK(reports[0].id != 0 && reports[0].health.is_fit && reports[0].health.is_whole);
    cluster_end(&c);
}

static void a_follower_reads_and_says_who_leads(void)
{
    static const char *const refused[] = {
        "PUT Things {\"P\":\"b\"}",
        "BATCH WRITE {\"Things\":{\"put\":[{\"P\":\"b\"}]}}",
        "GET Things {\"P\":\"a\"} CONSISTENT",
        "CREATE Others {\"partition_key\":\"P:S\"}",
        "TRANSACT [{\"put\":\"Things\",\"item\":{\"P\":\"b\"}}]",
        "PUT Others {\"P\":\"b\"}",
        "QUERY Things/ByP WHERE P = \"b\"",
    };
    struct member *leader;
    static struct cluster c;

    cluster_start(&c, NULL);
    create_things(&c);
    leader = must(&c, "PUT Things {\"P\":\"a\"}");
    for (int i = 0; i < NODES; i++) {
        struct member *m = &c.members[i];

        wait_until_it_holds(m, "a");
        if (m == leader)
            CHECK(atomic_load(&m->lead_term) > 0);
        for (size_t k = 0; m != leader && k < sizeof refused / sizeof refused[0]; k++) {
            CHECK_MSG(rig_ask(&m->rig, refused[k]) == PL_ENOTLEADER, "%s: %.*s", refused[k],
                      (int)m->rig.reply.len, m->rig.reply.data);
            named_in(&c, pl_reply_sentence(&m->rig.op.reply));
        }
    }
    leader = must(&c, "GET Things {\"P\":\"b\"} CONSISTENT");
    CHECK(!leader->rig.op.reply.has_item);
    cluster_end(&c);
}

static void nothing_acknowledged_is_lost_with_its_leader(void)
{
    bool acknowledged[ITEMS];
    struct member *leader;
    static struct cluster c;
    char line[128];

    cluster_start(&c, NULL);
    leader = create_things(&c);
    for (int i = 0; i < ITEMS; i++) {
        int rc;

        if (i % (ITEMS / 4) == ITEMS / 8) {
            member_kill(leader);
            must(&c, "GET Things {\"P\":\"0\"} CONSISTENT");
            member_up(leader);
        }
        snprintf(line, sizeof line, "PUT Things {\"P\":\"%d\"}", i);
        leader = ask(&c, line, &rc);
        acknowledged[i] = rc == 0;
        CHECK_MSG(rc == 0 || rc == PL_EUNSURE, "%s: %s", line, pl_error_name(rc));
    }
    for (int i = 0; i < ITEMS; i++) {
        snprintf(line, sizeof line, "GET Things {\"P\":\"%d\"} CONSISTENT", i);
        leader = must(&c, line);
        CHECK_MSG(!acknowledged[i] || leader->rig.op.reply.has_item, "%s", line);
    }
    must(&c, "PUT Things {\"P\":\"last\"}");
    for (int i = 0; i < NODES; i++) {
        wait_until_it_holds(&c.members[i], "last");
        CHECK(!acknowledged[0] || holds(&c.members[i], "0"));
        CHECK(rig_ask(&c.members[i].rig, "CHECK") == 0);
        pl_buf_append_byte(&c.members[i].rig.reply, '\0');
        CHECK_MSG(strstr(c.members[i].rig.reply.data, "\"ok\":true") != NULL, "%s",
                  c.members[i].rig.reply.data);
    }
    cluster_end(&c);
}

static void without_a_majority_only_eventual_reads_go_on(void)
{
    uint64_t began_ms;
    struct member *leader;
    static struct cluster c;
    int rc;

    cluster_start(&c, NULL);
    create_things(&c);
    leader = must(&c, "PUT Things {\"P\":\"a\"}");
    for (int i = 0; i < NODES; i++)
        if (&c.members[i] != leader)
            member_kill(&c.members[i]);
    rc = rig_ask(&leader->rig, "PUT Things {\"P\":\"b\"}");
    CHECK_MSG(rc == PL_EUNSURE || rc == PL_ENOTLEADER, "%s", pl_error_name(rc));
    while ((rc = rig_ask(&leader->rig, "PUT Things {\"P\":\"c\"}")) != PL_ENOTLEADER)
        CHECK_MSG(rc == PL_EUNSURE, "%s", pl_error_name(rc));
    CHECK(named_in(&c, pl_reply_sentence(&leader->rig.op.reply)) == NULL);
    CHECK(rig_ask(&leader->rig, "GET Things {\"P\":\"a\"} CONSISTENT") == PL_ENOTLEADER);
    CHECK(holds(leader, "a"));
    /* It does not wait for the others for ever when it is to end. */
    began_ms = now_ms();
    member_down(leader);
    CHECK(now_ms() - began_ms < PATIENCE_MS);
    for (int i = 0; i < NODES - 1; i++)
        member_up(&c.members[i]);
    must(&c, "PUT Things {\"P\":\"d\"}");
    cluster_end(&c);
}

static uint16_t leader_known_to(struct member *m)
{
    return pl_driver_stats(m->rig.node->host->replica->driver).leader;
}

static void who_ends_hands_over_first(void)
{
    struct member *leader, *other;
    static struct cluster c;
    uint64_t until;

    cluster_start(&c, NULL);
    leader = create_things(&c);
    other = &c.members[leader->options.number % NODES];
    until = now_ms() + (uint64_t)test_patience_ms();
    while (leader_known_to(other) != leader->options.number && now_ms() < until)
        pause_ms(5);
    pl_node_leave(leader->rig.node);
    CHECK_MSG(!pl_driver_stats(leader->rig.node->host->replica->driver).leads, "node %u still leads",
              leader->options.number);
    CHECK(atomic_load(&leader->lead_term) == 0);
    member_down(leader);
    must(&c, "PUT Things {\"P\":\"a\"}");
    cluster_end(&c);
}

static void who_is_alone_does_not_wait_for_an_heir(void)
{
    static struct cluster c = { 0 };
    struct member *m = &c.members[0];
    uint64_t until;

    member_init(&c, 1, NULL);
    m->options.founders = (struct pl_members){ .voters = { 1 }, .voter_count = 1 };
    member_up(m);
    while (rig_ask(&m->rig, "CREATE Things {\"partition_key\":\"P:S\"}") == PL_ENOTLEADER)
        pause_ms(5);
    until = now_ms() + (uint64_t)test_patience_ms();
    while (!pl_driver_leave(m->rig.node->host->replica->driver))
        CHECK_MSG(now_ms() < until, "it still waits for an heir");
    member_down(m);
    rig_deinit(&m->rig);
    pthread_mutex_destroy(&m->lock);
}

/* Else its links go on beating for it, and nobody takes over. */
static void a_leader_that_ends_says_that_it_leads_no_more(void)
{
    struct member *leader;
    static struct cluster c;

    cluster_start(&c, NULL);
    leader = create_things(&c);
    member_down(leader);
    CHECK(atomic_load(&leader->lead_term) == 0);
    must(&c, "PUT Things {\"P\":\"a\"}");
    cluster_end(&c);
}

/* ---- what follows the leader ------------------------------------------------------------------------ */

static int times_told(struct cluster *c, const char *id)
{
    struct member *at;
    char line[128], *found;
    int times = 0;

    snprintf(line, sizeof line, "GET Told {\"Id\":\"%s\"} CONSISTENT", id);
    at = must(c, line);
    pl_buf_append_byte(&at->rig.reply, '\0');
    found = strstr(at->rig.reply.data, "\"Times\":");
    if (found != NULL)
        times = atoi(found + 8);
    return times;
}

static void wait_until_told(struct cluster *c, const char *id)
{
    uint64_t until = now_ms() + (uint64_t)test_patience_ms();

    while (times_told(c, id) == 0) {
        CHECK_MSG(now_ms() < until, "the trigger has not seen %s", id);
        pause_ms(20);
    }
}

/* Each record is handled once, whoever led when it was written. */
static void triggers_go_on_at_the_next_leader(void)
{
    static const char *const ids[] = { "a", "b", "c" };
    static struct cluster c;
    struct member *leader;
    char line[64];

    cluster_start(&c, PL_TABLES);
    for (int i = 0; i < 3; i++) {
        snprintf(line, sizeof line, "PUT Orders {\"Id\":\"%s\"}", ids[i]);
        leader = must(&c, line);
        wait_until_told(&c, ids[i]);
        member_down(leader);
        member_up(leader);
    }
    for (int i = 0; i < 3; i++)
        CHECK(times_told(&c, ids[i]) == 1);
    cluster_end(&c);
}

/* ---- founding --------------------------------------------------------------------------------------- */

static void founding_changes_nothing_unless_it_can_be_done(void)
{
    struct member m = { .options = {
                            .transport = { .send = send, .take_back = take_back, .beat = beat, .state = &m },
                            .address = address } };
    char line[64];

    rig_init(&m.rig, NULL);
    m.rig.in_time = true;
    CHECK(rig_open(&m.rig) == 0);
    rig_must(&m.rig, "CREATE Things {\"partition_key\":\"P:S\"}");
    rig_must(&m.rig, "PUT Things {\"P\":\"a\"}");
    rig_close(&m.rig);
    m.rig.cluster = &m.options;
    m.rig.threads = true;
    CHECK(rig_open(&m.rig) == PL_ECONFIG);
    CHECK_MSG(strstr(m.rig.why.text, "holds a database of one node") != NULL, "%s", m.rig.why.text);
    m.options.found = true;
    m.rig.sync = PL_SYNC_NEVER;
    CHECK(rig_open(&m.rig) == PL_ECONFIG);
    CHECK_MSG(strstr(m.rig.why.text, "`--sync always`") != NULL, "%s", m.rig.why.text);
    m.rig.sync = PL_SYNC_ALWAYS;
    m.rig.cluster = NULL;
    CHECK_MSG(rig_open(&m.rig) == 0, "%s", m.rig.why.text); /* still of one node */
    rig_close(&m.rig);
    m.rig.cluster = &m.options;
    for (int i = 0; i < 2; i++) {
        CHECK_MSG(rig_open(&m.rig) == 0, "%s", m.rig.why.text);
        CHECK(holds(&m, "a"));
        snprintf(line, sizeof line, "PUT Things {\"P\":\"%d\"}", i);
        rig_must(&m.rig, line); /* waits until it leads */
        rig_close(&m.rig);
        m.options.found = false;
    }
    m.rig.cluster = NULL;
    CHECK(rig_open(&m.rig) == PL_EFORMAT);
    CHECK_MSG(strstr(m.rig.why.text, "programs connect to the cluster's servers") != NULL, "%s",
              m.rig.why.text);
    rig_deinit(&m.rig);
}

/* The nodes of a test that has failed are still at work. */
static void run_alone(const char *name, void (*test)(void))
{
    test_run(name, test);
    if (test_fail_count > 0)
        rig_give_up();
}
#define RUN_ALONE(test) run_alone(#test, test)

int main(void)
{
    RUN_ALONE(founding_changes_nothing_unless_it_can_be_done);
    RUN_ALONE(what_is_no_message_changes_nothing);
    RUN_ALONE(a_replica_is_fit_before_its_first_report);
    RUN_ALONE(a_follower_reads_and_says_who_leads);
    RUN_ALONE(nothing_acknowledged_is_lost_with_its_leader);
    RUN_ALONE(who_ends_hands_over_first);
    RUN_ALONE(who_is_alone_does_not_wait_for_an_heir);
    RUN_ALONE(a_leader_that_ends_says_that_it_leads_no_more);
    RUN_ALONE(triggers_go_on_at_the_next_leader);
    RUN_ALONE(without_a_majority_only_eventual_reads_go_on);
    return test_summary();
}
