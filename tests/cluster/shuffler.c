/* SPDX-License-Identifier: MIT */
#include "shuffler.h"

#include "test.h"

#include <cjson/cJSON.h>
#include <pthread.h>
#include <unistd.h>

enum {
    REST_US = 60000,
    PATIENCE_MS = 1000,
    PAUSE_ONE_IN = 50,
    REGROUP_ONE_IN = 150,
    RESTORE_ONE_IN = 50,
    ARRIVAL_SLOTS = 64, /* ids of groups grow without end, and share these */
};

static struct {
    pthread_t thread;
    bool is_started;
    atomic_bool ends, is_wild;
    uint64_t random;
    struct caller caller;

    struct layout newest; /* under the lock */
    atomic_uint moves, arrivals[SHUFFLED_PARTITIONS][ARRIVAL_SLOTS];
} shuffler;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- looking ---------------------------------------------------------------------------------------- */

/* Of a name such as n3 or g0. -1: there is none. */
static int number_of(const cJSON *row, const char *member)
{
    const char *name = cJSON_GetStringValue(cJSON_GetObjectItem(row, member));

    return name == NULL ? -1 : atoi(name + 1);
}

static void read_group(const cJSON *row, struct layout *out)
{
    int id = number_of(row, "group"), leader = number_of(row, "leader");
    const cJSON *partition;

    out->groups[out->group_count++] = (struct layout_group){ id, leader == -1 ? -1 : leader - 1 };
    cJSON_ArrayForEach(partition, cJSON_GetObjectItem(row, "partitions"))
    {
        out->owners[partition->valueint % SHUFFLED_PARTITIONS] = id;
    }
}

static bool read_layout(const char *reply, struct layout *out)
{
    cJSON *ring = reply == NULL || strncmp(reply, "OK ", 3) != 0 ? NULL : cJSON_Parse(reply + 3);
    const cJSON *row;

    *out = (struct layout){ .version = trio_number_after(reply, "\"version\":"),
                            .is_balanced = cJSON_IsTrue(cJSON_GetObjectItem(ring, "balanced")) };
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(ring, "groups"))
    {
        if (out->group_count < SHUFFLED_GROUPS_MAX)
            read_group(row, out);
    }
    cJSON_ArrayForEach(row, cJSON_GetObjectItem(ring, "moves"))
    {
        if (out->move_count < SHUFFLED_GROUPS_MAX)
            out->moves[out->move_count++] =
                (struct layout_move){ (int)cJSON_GetNumberValue(cJSON_GetObjectItem(row, "partition")),
                                      number_of(row, "from"), number_of(row, "to") };
    }
    cJSON_Delete(ring);
    return out->group_count > 0;
}

static void count_moves(const struct layout *layout)
{
    for (int p = 0; p < SHUFFLED_PARTITIONS && shuffler.newest.version != 0; p++) {
        if (layout->owners[p] == shuffler.newest.owners[p])
            continue;
        atomic_fetch_add(&shuffler.moves, 1);
        atomic_fetch_add(&shuffler.arrivals[p][layout->owners[p] % ARRIVAL_SLOTS], 1);
    }
    shuffler.newest = *layout;
}

/* cJSON keeps the position of its last error in a global variable, so the lock covers it too. */
bool shuffler_look(struct caller *caller, struct layout *out)
{
    const char *reply = caller_ask_once(caller, "RING\n");
    bool is_read;

    pthread_mutex_lock(&lock);
    is_read = read_layout(reply, out);
    if (is_read && out->version > shuffler.newest.version)
        count_moves(out);
    pthread_mutex_unlock(&lock);
    if (!is_read)
        caller_lose(caller);
    return is_read;
}

int layout_leader(const struct layout *layout, int group)
{
    for (int i = 0; i < layout->group_count; i++)
        if (layout->groups[i].id == group)
            return layout->groups[i].leader;
    return -1;
}

unsigned shuffler_moves(void)
{
    return atomic_load(&shuffler.moves);
}

unsigned shuffler_arrivals(const struct layout_move *move)
{
    return atomic_load(&shuffler.arrivals[move->partition][move->to % ARRIVAL_SLOTS]);
}

/* ---- ordering --------------------------------------------------------------------------------------- */

static int choose(int count)
{
    return (int)(test_random(&shuffler.random) % (unsigned)count);
}

/* Refusals are usual: a node may be missing, or the ring may have begun a move of its own. */
static bool order(const char *line)
{
    const char *reply = caller_ask_once(&shuffler.caller, line);

    if (reply == NULL)
        caller_lose(&shuffler.caller);
    return reply != NULL && strncmp(reply, "OK", 2) == 0;
}

static bool is_free(const struct layout *layout, int group)
{
    for (int i = 0; i < layout->move_count; i++)
        if (layout->moves[i].from == group || layout->moves[i].to == group)
            return false;
    return true;
}

static void move_one(const struct layout *layout)
{
    int partition = 1 + choose(SHUFFLED_PARTITIONS - 1), to = layout->groups[choose(layout->group_count)].id;
    char line[64];

    snprintf(line, sizeof line, "RING MOVE %d g%d\n", partition, to);
    if (to != layout->owners[partition] && is_free(layout, to) && is_free(layout, layout->owners[partition]))
        (void)order(line);
}

static void be_wild(void)
{
    char line[64];

    if (choose(PAUSE_ONE_IN) == 0) {
        (void)order("RING PAUSE\n");
        while (!order("RING RESUME\n") && !atomic_load(&shuffler.ends))
            usleep(REST_US);
    } else if (choose(REGROUP_ONE_IN) == 0) {
        snprintf(line, sizeof line, "RING GROUPS %d\n", 1 + choose(SHUFFLED_PARTITIONS - 1));
        (void)order(line);
    } else if (choose(RESTORE_ONE_IN) == 0) {
        (void)order("RING GROUPS AUTO\n");
        (void)order("RING RESUME\n"); /* a PAUSE that was not answered may have been late */
    }
}

static void *run(void *arg)
{
    struct layout layout;

    while (!atomic_load(&shuffler.ends)) {
        if (shuffler_look(&shuffler.caller, &layout))
            move_one(&layout);
        if (atomic_load(&shuffler.is_wild))
            be_wild();
        usleep((useconds_t)choose(REST_US));
    }
    link_close(&shuffler.caller.link);
    return arg;
}

bool shuffler_start(const struct trio *trio, uint64_t seed)
{
    shuffler.random = seed;
    atomic_store(&shuffler.moves, 0);
    caller_init(&shuffler.caller, trio, PATIENCE_MS);
    shuffler.caller.gives_up = &shuffler.ends;
    shuffler.is_started = pthread_create(&shuffler.thread, NULL, run, NULL) == 0;
    return shuffler.is_started;
}

void shuffler_go_wild(void)
{
    atomic_store(&shuffler.is_wild, true);
}

void shuffler_stop(void)
{
    atomic_store(&shuffler.ends, true);
    if (shuffler.is_started)
        pthread_join(shuffler.thread, NULL);
    shuffler.is_started = false;
}
