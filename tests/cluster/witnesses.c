/* SPDX-License-Identifier: MIT */
#include "witnesses.h"

#include "caller.h"
#include "test.h"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

enum {
    WRITERS = TRIO_NODES_MAX,
    TAILS = 2,
    SCANNERS = 2,
    WITNESSES = WRITERS + TAILS + SCANNERS,
    KEYS = 8, /* of each writer */
    COUNTERS = WRITERS * KEYS,
    PIPELINE = 16,
    UNTOUCHED = 640,
    UNTOUCHED_BYTES = 8000,
    FILL_BATCH = 20, /* divides UNTOUCHED */
    TOUCHED = 64,
    PAGE_MAX = 100,
    REST_US = 100000,
    WATCH_DELAY_US = 20000,
    PATIENCE_MS = 20000,
    FINISH_MS = 60000,
    MISTAKES_TOLD = 20,
    LINE_BYTES = 2048,
};

struct witness {
    pthread_t thread;
    int number; /* among those of its kind */
    uint64_t random;
    struct caller caller;
    struct caller other; /* a writer's, at another node */
    char line[LINE_BYTES];
};

static struct {
    const struct trio *trio;
    struct witness each[WITNESSES];
    int started;
    atomic_long last[COUNTERS]; /* -1 until the writer has ended */
    atomic_ulong additions, own_reads, records, scans;
    atomic_uint mistakes, finished;
    atomic_bool ends, abandoned;
} all;

static void complain(const struct witness *witness, const char *what, const char *reply)
{
    if (!atomic_load(&all.abandoned) && atomic_fetch_add(&all.mistakes, 1) < MISTAKES_TOLD)
        fprintf(stderr, "%s: n%d says %.300s\n", what, witness->caller.node + 1, reply);
}

static unsigned choose(struct witness *witness, unsigned count)
{
    return (unsigned)(test_random(&witness->random) % count);
}

static bool begins(const char *line, const char *word)
{
    return line != NULL && strncmp(line, word, strlen(word)) == 0;
}

static bool is_refusal(const char *reply)
{
    return caller_finds_no_owner(reply) || caller_finds_no_leader(reply);
}

/* After a reply that is no success, or none. */
static void start_over(struct witness *witness, struct caller *caller, const char *reply)
{
    if (reply != NULL && !is_refusal(reply) && !caller_is_unsure(reply))
        complain(witness, "an error", reply);
    caller_lose(caller);
    usleep(choose(witness, REST_US));
}

/* ---- writers ---------------------------------------------------------------------------------------- */

/* What a writer knows of one counter. */
struct counter {
    long own;  /* acknowledged by its node, also before a restart */
    long most; /* additions that were sent, and not refused */
};

struct round {
    struct step {
        unsigned key;
        bool writes;
        long made; /* by an addition that was acknowledged; otherwise 0 */
    } steps[PIPELINE];
    /* The keys of the first steps, read backwards at another node while those are under way. -1: it failed. */
    long seen[KEYS];
};

static unsigned id_of(const struct witness *writer, unsigned key)
{
    return (unsigned)writer->number * KEYS + key;
}

/* A counter that does not exist is 0. */
static long value_in(const char *reply)
{
    long value = trio_number_after(reply, "\"N\":");

    return value == -1 ? 0 : value;
}

/* The first steps write to different keys, where only the order between partitions holds them back. */
static bool send_steps(struct witness *writer, struct counter *counters, struct round *round)
{
    unsigned first = choose(writer, KEYS);
    size_t len = 0;

    for (unsigned i = 0; i < PIPELINE; i++) {
        struct step *step = &round->steps[i];

        *step = (struct step){ .key = i < KEYS ? (first + i) % KEYS : choose(writer, KEYS) };
        step->writes = i < KEYS || choose(writer, 3) == 0;
        counters[step->key].most += step->writes;
        len += (size_t)snprintf(writer->line + len, LINE_BYTES - len, "%s Counters {\"K\":%u}%s\n",
                                step->writes ? "UPDATE" : "GET", id_of(writer, step->key),
                                step->writes ? " ADD N 1 RETURN UPDATED_NEW" : "");
    }
    return link_send(&writer->caller.link, writer->line);
}

static long read_consistently(struct witness *writer, unsigned key)
{
    const char *reply;

    snprintf(writer->line, LINE_BYTES, "GET Counters {\"K\":%u} CONSISTENT\n", id_of(writer, key));
    reply = caller_ask_once(&writer->other, writer->line);
    if (begins(reply, "OK"))
        return value_in(reply);
    start_over(writer, &writer->other, reply);
    return -1;
}

static void watch_steps(struct witness *writer, struct round *round, bool is_wanted)
{
    usleep(choose(writer, WATCH_DELAY_US));
    for (int i = KEYS - 1; i >= 0; i--) {
        round->seen[i] = is_wanted ? read_consistently(writer, round->steps[i].key) : -1;
        is_wanted = round->seen[i] != -1;
    }
}

static void take_reply(struct witness *writer, struct counter *counter, struct step *step, const char *reply)
{
    if (!begins(reply, "OK")) {
        if (is_refusal(reply))
            counter->most -= step->writes;
        else if (!step->writes || !caller_is_unsure(reply))
            complain(writer, "an error", reply);
        return;
    }
    if (value_in(reply) < counter->own + step->writes)
        complain(writer, step->writes ? "an addition is lost or early" : "an own write is not read", reply);
    if (value_in(reply) > counter->most)
        complain(writer, "an addition was done twice, or after its refusal", reply);
    if (step->writes)
        counter->own = step->made = value_in(reply);
    atomic_fetch_add(step->writes ? &all.additions : &all.own_reads, 1);
}

/* Once an addition has been seen, every later read must show the additions before it. */
static void check_order(struct witness *writer, const struct round *round)
{
    bool saw_later = false;

    for (int i = KEYS - 1; i >= 0; i--) {
        if (round->steps[i].made == 0 || round->seen[i] == -1)
            continue;
        if (saw_later && round->seen[i] < round->steps[i].made)
            complain(writer, "a write has overtaken an earlier one", "OK to both");
        saw_later = saw_later || round->seen[i] >= round->steps[i].made;
    }
}

static bool scan_own(struct witness *writer, const struct counter *counters)
{
    const char *reply = link_ask(&writer->caller.link, "SCAN Counters\n");
    long shown[COUNTERS] = { 0 };

    for (; begins(reply, "ROW "); reply = link_take(&writer->caller.link))
        shown[(unsigned long)trio_number_after(reply, "\"K\":") % COUNTERS] = value_in(reply);
    if (!begins(reply, "END ")) {
        start_over(writer, &writer->caller, reply);
        return false;
    }
    for (unsigned key = 0; key < KEYS; key++)
        if (shown[id_of(writer, key)] < counters[key].own)
            complain(writer, "an own write is not scanned", reply);
    return true;
}

static bool orders_by_key(const struct witness *writer)
{
    return writer->number % 2 == 1;
}

static bool go_home(struct witness *writer)
{
    caller_go_to(&writer->caller, writer->number % all.trio->count);
    if (writer->caller.link.fd >= 0)
        return true;
    return begins(caller_ask_once(&writer->caller, orders_by_key(writer) ? "ORDER KEY\n" : "PING\n"), "OK");
}

/* True: all its requests have succeeded. */
static bool write_round(struct witness *writer, struct counter *counters)
{
    struct round round;
    bool is_whole = true;

    if (!go_home(writer) || !send_steps(writer, counters, &round)) {
        start_over(writer, &writer->caller, NULL);
        return false;
    }
    watch_steps(writer, &round, !orders_by_key(writer));
    for (struct step *step = round.steps; step < round.steps + PIPELINE; step++) {
        const char *reply = link_take(&writer->caller.link);

        if (reply == NULL) {
            start_over(writer, &writer->caller, NULL);
            return false;
        }
        is_whole = is_whole && begins(reply, "OK");
        take_reply(writer, &counters[step->key], step, reply);
    }
    check_order(writer, &round);
    return scan_own(writer, counters) && is_whole;
}

static void run_writer(struct witness *writer)
{
    struct counter counters[KEYS] = { 0 };

    writer->other.node = (writer->number + 1) % all.trio->count;
    while (!(write_round(writer, counters) && atomic_load(&all.ends)) && !atomic_load(&all.abandoned))
        usleep(choose(writer, 2 * REST_US));
    for (unsigned key = 0; key < KEYS; key++) {
        long last = -1;

        while (last == -1 && !atomic_load(&all.abandoned))
            last = read_consistently(writer, key);
        if (last < counters[key].own || last > counters[key].most)
            complain(writer, "a counter has a wrong last value", writer->line);
        atomic_store(&all.last[id_of(writer, key)], last);
    }
}

/* ---- tails ------------------------------------------------------------------------------------------ */

struct progress {
    long values[COUNTERS];
    char position[LINE_BYTES / 2];
};

static bool has_all(const struct progress *progress)
{
    for (int i = 0; i < COUNTERS; i++)
        if (atomic_load(&all.last[i]) == -1 || progress->values[i] < atomic_load(&all.last[i]))
            return false;
    return true;
}

static void take_record(struct witness *tail, struct progress *progress, const char *row)
{
    long *value = &progress->values[(unsigned long)trio_number_after(row, "\"K\":") % COUNTERS];

    if (value_in(row) != *value + 1)
        complain(tail, value_in(row) > *value ? "a gap in a TAIL" : "a duplicate in a TAIL", row);
    *value = value_in(row);
    atomic_fetch_add(&all.records, 1);
}

/* NULL also when no more is needed. */
static const char *await_row(struct witness *tail, const struct progress *kept)
{
    struct link *link = &tail->caller.link;
    struct pollfd ready = { .fd = link->fd, .events = POLLIN };

    while (link->used == link->len && poll(&ready, 1, REST_US / 1000) == 0)
        if (has_all(kept) || atomic_load(&all.abandoned))
            return NULL;
    return link_take(link);
}

/* What came after the last position comes again. The first tail stays as long as it can, and the others change nodes. */
static void follow(struct witness *tail, struct progress *kept)
{
    struct progress now = *kept;
    const char *row;

    snprintf(tail->line, LINE_BYTES, "TAIL Counters FROM %s\n", kept->position);
    for (row = caller_ask_once(&tail->caller, tail->line); begins(row, "ROW "); row = await_row(tail, kept)) {
        if (sscanf(row, "ROW {\"position\":\"%1000[^\"]", now.position) != 1) {
            take_record(tail, &now, row);
            continue;
        }
        *kept = now;
        if (tail->number > 0 && choose(tail, 200) == 0)
            break;
    }
    /* A node that stops ends its tails in good order. */
    if (begins(row, "END ") && sscanf(row, "END {\"count\":%*d,\"position\":\"%1000[^\"]", now.position) == 1)
        *kept = now;
    start_over(tail, &tail->caller, begins(row, "ROW ") || begins(row, "END ") ? NULL : row);
}

static void run_tail(struct witness *tail)
{
    struct progress progress = { .position = "oldest" };

    while (!has_all(&progress) && !atomic_load(&all.abandoned))
        follow(tail, &progress);
}

/* ---- scanners --------------------------------------------------------------------------------------- */

struct pass {
    unsigned counts[UNTOUCHED + TOUCHED];
    char after[64];
};

static void touch(struct witness *scanner)
{
    const char *reply;

    snprintf(scanner->line, LINE_BYTES, "%s Ballast {\"K\":%u}\n", choose(scanner, 2) == 0 ? "PUT" : "DEL",
             UNTOUCHED + choose(scanner, TOUCHED));
    reply = caller_ask_once(&scanner->caller, scanner->line);
    if (!begins(reply, "OK"))
        start_over(scanner, &scanner->caller, reply);
}

/* A page that fails is read again. True: it was the last. */
static bool read_page(struct witness *scanner, struct pass *pass)
{
    struct pass next = *pass;
    const char *reply;

    snprintf(scanner->line, LINE_BYTES, "SCAN Ballast SELECT K LIMIT %u%s%s\n", 1 + choose(scanner, PAGE_MAX),
             pass->after, scanner->number % 2 == 0 ? " CONSISTENT" : "");
    for (reply = caller_ask_once(&scanner->caller, scanner->line); begins(reply, "ROW ");
         reply = link_take(&scanner->caller.link))
        next.counts[(unsigned long)trio_number_after(reply, "\"K\":") % (UNTOUCHED + TOUCHED)]++;
    if (!begins(reply, "END ")) {
        start_over(scanner, &scanner->caller, reply);
        return false;
    }
    snprintf(next.after, sizeof next.after, " AFTER {\"K\":%ld}",
             trio_number_after(reply, "\"next\":{\"K\":"));
    *pass = next;
    return strstr(reply, "\"next\":") == NULL;
}

static void scan(struct witness *scanner)
{
    struct pass pass = { 0 };

    caller_go_to(&scanner->caller, (int)choose(scanner, (unsigned)all.trio->count));
    while (!read_page(scanner, &pass) && !atomic_load(&all.abandoned)) {
        touch(scanner);
        usleep(choose(scanner, REST_US));
    }
    for (unsigned key = 0; key < UNTOUCHED + TOUCHED; key++) {
        snprintf(scanner->line, LINE_BYTES, "item %u %u times", key, pass.counts[key]);
        if (pass.counts[key] > 1 || (pass.counts[key] == 0 && key < UNTOUCHED))
            complain(scanner, "a wrong scan", scanner->line);
    }
    atomic_fetch_add(&all.scans, 1);
}

/* ---- all of them ------------------------------------------------------------------------------------ */

static void *run(void *arg)
{
    struct witness *witness = arg;

    if (witness < all.each + WRITERS)
        run_writer(witness);
    else if (witness < all.each + WRITERS + TAILS)
        run_tail(witness);
    else
        while (!atomic_load(&all.ends))
            scan(witness);
    link_close(&witness->caller.link);
    link_close(&witness->other.link);
    atomic_fetch_add(&all.finished, 1);
    return NULL;
}

static bool fill_ballast(const struct trio *trio)
{
    static char line[FILL_BATCH * (UNTOUCHED_BYTES + 64)];
    bool is_done = true;

    for (int key = 0; key < UNTOUCHED && is_done;) {
        size_t len = (size_t)snprintf(line, sizeof line, "TRANSACT ");

        for (int i = 0; i < FILL_BATCH; i++, key++)
            len += (size_t)snprintf(line + len, sizeof line - len,
                                    "%c{\"put\":\"Ballast\",\"item\":{\"K\":%d,\"V\":\"%0*d\"}}",
                                    i == 0 ? '[' : ',', key, UNTOUCHED_BYTES, key);
        snprintf(line + len, sizeof line - len, "]\n");
        is_done = caller_insist(trio, line);
    }
    return is_done;
}

bool witnesses_start(const struct trio *trio, uint64_t seed)
{
    memset(&all, 0, sizeof all);
    all.trio = trio;
    for (int i = 0; i < COUNTERS; i++)
        atomic_store(&all.last[i], -1);
    if (!caller_insist(trio, "CREATE Counters {\"partition_key\":\"K:N\",\"stream\":\"new_image\"}\n") ||
        !caller_insist(trio, "CREATE Ballast {\"partition_key\":\"K:N\"}\n") || !fill_ballast(trio))
        return false;
    for (; all.started < WITNESSES; all.started++) {
        struct witness *witness = &all.each[all.started];
        int i = all.started;

        witness->number = i < WRITERS ? i : i < WRITERS + TAILS ? i - WRITERS : i - WRITERS - TAILS;
        witness->random = test_random(&seed);
        caller_init(&witness->caller, trio, PATIENCE_MS);
        caller_init(&witness->other, trio, PATIENCE_MS);
        witness->caller.node = i % trio->count;
        witness->caller.gives_up = witness->other.gives_up = &all.abandoned;
        if (pthread_create(&witness->thread, NULL, run, witness) != 0)
            return false;
    }
    return true;
}

unsigned witnesses_mistakes(void)
{
    return atomic_load(&all.mistakes);
}

void witnesses_abandon(void)
{
    atomic_store(&all.abandoned, true);
    atomic_store(&all.ends, true);
    while (all.started > 0)
        pthread_join(all.each[--all.started].thread, NULL);
}

struct witness_tally witnesses_finish(void)
{
    atomic_store(&all.ends, true);
    for (int ms = 0; ms < FINISH_MS && atomic_load(&all.finished) < WITNESSES; ms += 10)
        usleep(10000);
    if (atomic_load(&all.finished) < WITNESSES) {
        fprintf(stderr, "only %u of %d witnesses finish\n", atomic_load(&all.finished), WITNESSES);
        atomic_fetch_add(&all.mistakes, 1);
    }
    witnesses_abandon();
    return (struct witness_tally){ all.additions, all.own_reads, all.records, all.scans };
}
