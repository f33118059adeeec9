/* SPDX-License-Identifier: MIT */
#include "rivals.h"

#include "caller.h"
#include "test.h"

#include <inttypes.h>
#include <pthread.h>
#include <unistd.h>

enum {
    RIVALS = 64,
    ITEMS = 4,
    KEYS_TRIED = 1000,
    COMMITS_MIN = 3, /* of each rival */
    CONDITION_ONE_IN = 4,
    WAIT_MS = 60000,
    LINE_BYTES = 1024,
};

struct contest {
    int keys[ITEMS];
    atomic_long additions[ITEMS];
    atomic_uint commits, satisfied, errors;
    atomic_bool ends;
    struct rival {
        struct contest *contest;
        pthread_t thread;
        uint64_t random;
        struct caller caller;
    } rivals[RIVALS];
};

static bool choose_keys(struct contest *contest, struct caller *caller)
{
    long groups[ITEMS];
    int count = 0;

    for (int key = 0; key < KEYS_TRIED && count < ITEMS; key++) {
        char line[64];
        int same = 0;

        snprintf(line, sizeof line, "RING WHERE Hot {\"K\":%d}\n", key);
        groups[count] = trio_number_after(caller_ask_once(caller, line), "\"group\":\"g");
        while (groups[same] != groups[count])
            same++;
        if (same == count && groups[count] != -1)
            contest->keys[count++] = key;
    }
    if (count < ITEMS)
        fprintf(stderr, "the hot items lie in only %d groups\n", count);
    return count == ITEMS;
}

/* It adds to `count` items in a row. A condition holds in half of the cases. */
static void write_transaction(struct rival *rival, unsigned first, unsigned count, char *line)
{
    bool has_condition = test_random(&rival->random) % CONDITION_ONE_IN == 0;
    int len = snprintf(line, LINE_BYTES, "TRANSACT ");

    for (unsigned i = 0; i < count; i++)
        len += snprintf(line + len, (size_t)(LINE_BYTES - len),
                        "%c{\"update\":\"Hot\",\"key\":{\"K\":%d},\"set\":\"SET N = if_not_exists(N, 0) + 1, "
                        "Coin = %d\"%s}",
                        i == 0 ? '[' : ',', rival->contest->keys[(first + i) % ITEMS],
                        (int)(test_random(&rival->random) % 2),
                        has_condition && i == 0 ? ",\"if\":\"Coin = 1\"" : "");
    snprintf(line + len, (size_t)(LINE_BYTES - len), "]\n");
}

/* True: it has committed. */
static bool transact(struct rival *rival)
{
    unsigned first = (unsigned)(test_random(&rival->random) % ITEMS);
    unsigned count = 2 + (unsigned)(test_random(&rival->random) % (ITEMS - 1));
    char line[LINE_BYTES];
    const char *reply;

    write_transaction(rival, first, count, line);
    reply = caller_ask_once(&rival->caller, line);
    while (reply != NULL && strncmp(reply, "ROW ", 4) == 0)
        reply = link_take(&rival->caller.link);
    if (reply != NULL && strcmp(reply, "OK") == 0) {
        atomic_fetch_add(&rival->contest->commits, 1);
        for (unsigned i = 0; i < count; i++)
            atomic_fetch_add(&rival->contest->additions[(first + i) % ITEMS], 1);
        return true;
    }
    if ((reply == NULL || strstr(reply, "[ConditionalCheckFailed") == NULL) &&
        atomic_fetch_add(&rival->contest->errors, 1) == 0)
        fprintf(stderr, "a transaction on hot items: %s\n", reply != NULL ? reply : "no answer");
    return false;
}

static void *run(void *arg)
{
    struct rival *rival = arg;

    for (unsigned commits = 0; !atomic_load(&rival->contest->ends);)
        if (transact(rival) && ++commits == COMMITS_MIN)
            atomic_fetch_add(&rival->contest->satisfied, 1);
    link_close(&rival->caller.link);
    return NULL;
}

static bool compete(struct contest *contest, const struct trio *trio, uint64_t seed)
{
    uint64_t begun_ns = caller_now_ns();
    int started = 0;

    for (; started < RIVALS; started++) {
        struct rival *rival = &contest->rivals[started];

        rival->contest = contest;
        rival->random = test_random(&seed);
        caller_init(&rival->caller, trio, WAIT_MS);
        rival->caller.node = started % trio->count;
        if (pthread_create(&rival->thread, NULL, run, rival) != 0)
            break;
    }
    for (int ms = 0; ms < WAIT_MS && contest->satisfied < RIVALS && contest->errors == 0; ms += 10)
        usleep(10000);
    atomic_store(&contest->ends, true);
    while (started > 0)
        pthread_join(contest->rivals[--started].thread, NULL);
    printf("hot items: %u of %d clients made progress in %" PRIu64 " ms, with %u commits and %u errors\n",
           contest->satisfied, RIVALS, (caller_now_ns() - begun_ns) / 1000000, contest->commits,
           contest->errors);
    return contest->satisfied == RIVALS && contest->errors == 0;
}

static bool has_exact_counts(struct contest *contest, struct caller *caller)
{
    for (int i = 0; i < ITEMS; i++) {
        char line[64];
        long shown;

        snprintf(line, sizeof line, "GET Hot {\"K\":%d} CONSISTENT\n", contest->keys[i]);
        shown = trio_number_after(caller_ask_once(caller, line), "\"N\":");
        if (shown != contest->additions[i]) {
            fprintf(stderr, "a hot item shows %ld of %ld additions\n", shown, contest->additions[i]);
            return false;
        }
    }
    return true;
}

bool rivals_all_make_progress(const struct trio *trio, uint64_t seed)
{
    struct contest *contest = calloc(1, sizeof *contest);
    struct caller caller = { 0 };
    bool is_fair;

    caller_init(&caller, trio, WAIT_MS);
    is_fair = contest != NULL && caller_insist(trio, "CREATE Hot {\"partition_key\":\"K:N\"}\n") &&
              choose_keys(contest, &caller) && compete(contest, trio, seed) &&
              has_exact_counts(contest, &caller);
    link_close(&caller.link);
    free(contest);
    return is_fair;
}
