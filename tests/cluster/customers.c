/* SPDX-License-Identifier: MIT */
#include "customers.h"

#include "test.h"

#include <unistd.h>

enum { PATIENCE_MS = 5000, REST_US_MAX = 60000, READ_ONE_IN = 4 };

static bool is_excuse(const char *reply)
{
    return caller_is_unsure(reply) || caller_finds_no_leader(reply);
}

static bool is_excuse_of_ring(const char *reply)
{
    return is_excuse(reply) || caller_finds_no_owner(reply);
}

static bool visit(struct customer *customer)
{
    struct bank_client *client = &customer->client;

    if (customer->calls_procedure)
        return bank_share(client);
    if (test_random(&client->random) % READ_ONE_IN != 0)
        return bank_move(client);
    return bank_read(client, (unsigned)(test_random(&client->random) % BANKS));
}

static void *run(void *arg)
{
    struct customer *customer = arg;

    while (caller_connect(&customer->caller)) {
        if (visit(customer))
            caller_go_to(&customer->caller, customer->home);
        else
            caller_lose(&customer->caller);
        usleep((useconds_t)(test_random(&customer->client.random) % REST_US_MAX));
    }
    link_close(&customer->caller.link);
    return NULL;
}

bool customers_start(struct customers *customers, const struct trio *trio, bool is_ring, uint64_t seed)
{
    memset(customers, 0, sizeof *customers);
    customers->books.is_excuse = is_ring ? is_excuse_of_ring : is_excuse;
    for (; customers->started < 2 * TRIO_NODES; customers->started++) {
        struct customer *customer = &customers->each[customers->started];

        customer->home = customers->started % trio->count;
        customer->calls_procedure = is_ring && customers->started == 0;
        caller_init(&customer->caller, trio, PATIENCE_MS);
        customer->caller.gives_up = &customers->ends;
        customer->client = (struct bank_client){ .books = &customers->books,
                                                 .link = &customer->caller.link,
                                                 .random = test_random(&seed) };
        if (customers->started == 0 &&
            !(caller_connect(&customer->caller) && bank_open_accounts(&customer->client)))
            return false;
        if (pthread_create(&customer->thread, NULL, run, customer) != 0)
            return false;
    }
    return true;
}

void customers_stop(struct customers *customers)
{
    atomic_store(&customers->ends, true);
    while (customers->started > 0)
        pthread_join(customers->each[--customers->started].thread, NULL);
}
