/* SPDX-License-Identifier: MIT */
#include "node/task/password_limits.h"

#include "base/timed_wait.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <xxhash.h>

enum { SETS = 4096, WAYS = 8, DEFAULT_RATE = 200, MINUTE_MS = 60000 };

enum limit { OF_ADDRESS, OF_ACCOUNT_AND_ADDRESS, OF_ACCOUNT };

/* Each use moves `rested_ns` ahead by one interval, and it may be at most a minute ahead. */
struct bucket {
    uint64_t key;
    uint64_t rested_ns; /* from then on it is as good as new */
};

struct pl_password_limits {
    uint64_t seed;
    struct bucket sets[SETS][WAYS];
};

struct pl_password_limits *pl_password_limits_new(uint64_t seed)
{
    struct pl_password_limits *limits = calloc(1, sizeof *limits);

    if (limits != NULL)
        limits->seed = seed;
    return limits;
}

static uint64_t hash_address(struct pl_bytes address, uint64_t seed)
{
    char text[INET6_ADDRSTRLEN] = "";
    struct in6_addr ipv6;

    if (address.len > 0 && address.len < sizeof text)
        memcpy(text, address.data, address.len);
    if (inet_pton(AF_INET6, text, &ipv6) == 1 && !IN6_IS_ADDR_V4MAPPED(&ipv6))
        return XXH3_64bits_withSeed(&ipv6, sizeof ipv6 / 2, seed);
    return XXH3_64bits_withSeed(address.data, address.len, seed);
}

static struct bucket *find_bucket(struct pl_password_limits *limits, const struct pl_password_client *client,
                                  enum limit limit)
{
    uint64_t parts[] = { limit, limit == OF_ACCOUNT ? 0 : hash_address(client->address, limits->seed),
                         limit == OF_ADDRESS ? 0 : client->account };
    uint64_t key = XXH3_64bits_withSeed(parts, sizeof parts, limits->seed);
    struct bucket *set = limits->sets[key % SETS], *least = set;

    for (struct bucket *bucket = set; bucket < set + WAYS; bucket++) {
        if (bucket->key == key)
            return bucket;
        if (bucket->rested_ns < least->rested_ns)
            least = bucket;
    }
    *least = (struct bucket){ .key = key };
    return least;
}

static uint64_t interval_ns(const struct pl_password_client *client, enum limit limit)
{
    uint64_t count = (limit == OF_ACCOUNT_AND_ADDRESS ? 10 : 60) * (uint64_t)client->rate / DEFAULT_RATE;

    return MINUTE_MS * PL_MS_NS / (count > 0 ? count : 1);
}

static bool use(struct pl_password_limits *limits, const struct pl_password_client *client, enum limit limit,
                uint64_t now_ns)
{
    struct bucket *bucket = find_bucket(limits, client, limit);
    uint64_t rested_ns =
        (bucket->rested_ns > now_ns ? bucket->rested_ns : now_ns) + interval_ns(client, limit);

    if (rested_ns - now_ns > MINUTE_MS * PL_MS_NS)
        return false;
    bucket->rested_ns = rested_ns;
    return true;
}

static void give_back(struct pl_password_limits *limits, const struct pl_password_client *client,
                      enum limit limit)
{
    struct bucket *bucket = find_bucket(limits, client, limit);

    if (bucket->rested_ns >= interval_ns(client, limit))
        bucket->rested_ns -= interval_ns(client, limit);
}

bool pl_password_limits_admit(struct pl_password_limits *limits, const struct pl_password_client *client,
                              uint64_t now_ns)
{
    return client->rate == 0 || use(limits, client, OF_ADDRESS, now_ns);
}

bool pl_password_limits_guess(struct pl_password_limits *limits, const struct pl_password_client *client,
                              uint64_t now_ns)
{
    if (client->rate == 0)
        return true;
    if (!use(limits, client, OF_ACCOUNT_AND_ADDRESS, now_ns))
        return false;
    if (use(limits, client, OF_ACCOUNT, now_ns))
        return true;
    give_back(limits, client, OF_ACCOUNT_AND_ADDRESS);
    return false;
}

void pl_password_limits_forgive(struct pl_password_limits *limits, const struct pl_password_client *client)
{
    if (client->rate == 0)
        return;
    give_back(limits, client, OF_ACCOUNT_AND_ADDRESS);
    give_back(limits, client, OF_ACCOUNT);
}
