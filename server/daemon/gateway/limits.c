/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/limits.h"

#include "base/error.h"
#include "base/hash_table.h"

#include <pthread.h>
#include <stdlib.h>
#include <xxhash.h>

enum { SET_COUNT = 16384, WAYS = 4, LOCK_COUNT = 64, ADDRESS_FACTOR = 5 };

constexpr uint64_t SECOND_NS = 1'000'000'000;
constexpr uint64_t BURST_NS = 2 * SECOND_NS;

/* A bucket is the time at which it is full again. Each request puts that off by one interval. */
struct bucket {
    uint64_t key;
    uint64_t full_ns;
};

struct holder {
    struct pl_hash_entry entry;
    uint64_t network;
    size_t amounts[PL_HOLDING_TOTAL];
};

struct pl_limits {
    uint64_t interval_ns; /* between two requests of a session; 0: no limit */
    uint64_t seed;
    pthread_mutex_t locks[LOCK_COUNT]; /* of the buckets, by key */
    struct bucket buckets[SET_COUNT][WAYS];
    pthread_mutex_t holders_lock;
    struct pl_hash_table holders;
};

static_assert(SET_COUNT % LOCK_COUNT == 0, "all keys of a set have the same lock");

struct pl_limits *pl_limits_new(uint64_t rate, uint64_t seed)
{
    struct pl_limits *limits = calloc(1, sizeof *limits);

    if (limits == NULL)
        return NULL;
    limits->interval_ns = rate == 0 ? 0 : SECOND_NS / rate;
    limits->seed = seed;
    for (int i = 0; i < LOCK_COUNT; i++)
        pthread_mutex_init(&limits->locks[i], NULL);
    pthread_mutex_init(&limits->holders_lock, NULL);
    return limits;
}

void pl_limits_free(struct pl_limits *limits)
{
    if (limits == NULL)
        return;
    for (int i = 0; i < LOCK_COUNT; i++)
        pthread_mutex_destroy(&limits->locks[i]);
    pthread_mutex_destroy(&limits->holders_lock);
    pl_hash_table_deinit(&limits->holders);
    free(limits);
}

/* --- keys --- */

enum key_kind { KEY_OF_ADDRESS, KEY_OF_STRANGERS, KEY_OF_SESSION };

static uint64_t key_of(const struct pl_limits *limits, enum key_kind kind, struct pl_bytes name)
{
    return XXH3_64bits_withSeed(name.data, name.len, limits->seed + kind) | UINT64_C(1) << 63;
}

struct pl_payer pl_limits_visitor(const struct pl_limits *limits, uint64_t network)
{
    return (struct pl_payer){ .address_key =
                                  key_of(limits, KEY_OF_ADDRESS, pl_bytes(&network, sizeof network)) };
}

struct pl_payer pl_limits_caller(const struct pl_limits *limits, uint64_t network, struct pl_bytes session)
{
    struct pl_payer payer = pl_limits_visitor(limits, network);

    payer.own_key = session.len > 0 ? key_of(limits, KEY_OF_SESSION, session)
                                    : key_of(limits, KEY_OF_STRANGERS, pl_bytes(&network, sizeof network));
    return payer;
}

/* --- rates --- */

static struct bucket *find_bucket(struct pl_limits *limits, uint64_t key)
{
    struct bucket *set = limits->buckets[key % SET_COUNT], *fullest = set;

    for (struct bucket *bucket = set; bucket < set + WAYS; bucket++) {
        if (bucket->key == key)
            return bucket;
        if (bucket->full_ns < fullest->full_ns)
            fullest = bucket;
    }
    *fullest = (struct bucket){ .key = key };
    return fullest;
}

enum spending { ONLY_LOOK, IF_AFFORDABLE, IN_ANY_CASE };

/* Returns how long it takes until the bucket can afford `cost_ns`. */
static uint64_t spend(struct pl_limits *limits, uint64_t key, uint64_t cost_ns, uint64_t now_ns,
                      enum spending spending)
{
    pthread_mutex_t *lock = &limits->locks[key % LOCK_COUNT];
    struct bucket *bucket;
    uint64_t full_ns, wait_ns;

    if (key == 0 || cost_ns == 0)
        return 0;
    pthread_mutex_lock(lock);
    bucket = find_bucket(limits, key);
    full_ns = (bucket->full_ns > now_ns ? bucket->full_ns : now_ns) + cost_ns;
    wait_ns = full_ns > now_ns + BURST_NS ? full_ns - now_ns - BURST_NS : 0;
    if (spending == IN_ANY_CASE || (spending == IF_AFFORDABLE && wait_ns == 0))
        bucket->full_ns = full_ns;
    pthread_mutex_unlock(lock);
    return wait_ns;
}

/* An address without room fills the table with no invented sessions, and a session without room costs its neighbours nothing. */
uint32_t pl_limits_take(struct pl_limits *limits, struct pl_payer payer, uint64_t now_ns)
{
    uint64_t address_ns = limits->interval_ns / ADDRESS_FACTOR;
    uint64_t wait_ns = spend(limits, payer.address_key, address_ns, now_ns, ONLY_LOOK);

    if (wait_ns == 0)
        wait_ns = spend(limits, payer.own_key, limits->interval_ns, now_ns, IF_AFFORDABLE);
    if (wait_ns == 0)
        (void)spend(limits, payer.address_key, address_ns, now_ns, IN_ANY_CASE);
    return (uint32_t)((wait_ns + SECOND_NS - 1) / SECOND_NS);
}

void pl_limits_charge(struct pl_limits *limits, struct pl_payer payer, uint64_t count, uint64_t now_ns)
{
    (void)spend(limits, payer.own_key, count * limits->interval_ns, now_ns, IN_ANY_CASE);
    (void)spend(limits, payer.address_key, count * limits->interval_ns / ADDRESS_FACTOR, now_ns, IN_ANY_CASE);
}

/* --- holdings --- */

/* NULL: no memory. */
static struct holder *find_or_add_holder(struct pl_limits *limits, uint64_t network)
{
    uint64_t hash = pl_limits_visitor(limits, network).address_key;
    struct holder *holder;

    PL_HASH_TABLE_EACH_WITH (at, &limits->holders, hash)
        if (pl_container_of(at, struct holder, entry)->network == network)
            return pl_container_of(at, struct holder, entry);
    holder = calloc(1, sizeof *holder);
    if (holder != NULL) {
        holder->network = network;
        pl_hash_table_add(&limits->holders, &holder->entry, hash);
    }
    return holder;
}

static void forget_if_empty(struct pl_limits *limits, struct holder *holder)
{
    if (holder->amounts[PL_HOLDING_CONNECTIONS] > 0 || holder->amounts[PL_HOLDING_WAITING_BYTES] > 0)
        return;
    pl_hash_table_remove(&limits->holders, &holder->entry);
    free(holder);
}

size_t pl_limits_hold(struct pl_limits *limits, uint64_t network, enum pl_holding what, size_t amount,
                      size_t most)
{
    struct holder *holder;
    size_t sum = 0;

    pthread_mutex_lock(&limits->holders_lock);
    holder = find_or_add_holder(limits, network);
    if (holder != NULL && holder->amounts[what] + amount <= most)
        sum = holder->amounts[what] += amount;
    else if (holder != NULL)
        forget_if_empty(limits, holder);
    pthread_mutex_unlock(&limits->holders_lock);
    return sum;
}

void pl_limits_release(struct pl_limits *limits, uint64_t network, enum pl_holding what, size_t amount)
{
    struct holder *holder;

    pthread_mutex_lock(&limits->holders_lock);
    holder = find_or_add_holder(limits, network);
    PL_ASSERT(holder != NULL && holder->amounts[what] >= amount);
    holder->amounts[what] -= amount;
    forget_if_empty(limits, holder);
    pthread_mutex_unlock(&limits->holders_lock);
}
