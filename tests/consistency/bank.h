/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CONSISTENCY_BANK_H
#define PL_TESTS_CONSISTENCY_BANK_H

#include "served.h"

#include <stdatomic.h>

/**
 * A thousand accounts in ten banks. Clients move money inside the banks, by transactions, and read all accounts of a bank in one
 * transaction: a bank never has more money or less.
 */
enum {
    BANKS = 10,
    BANK_ACCOUNTS = 100, /* of a bank: as many as a transaction takes */
    BANK_WORTH = 100000,
    BANK_LINE_BYTES = 20000,
};

/** Shared by all clients. */
struct bank_books {
    atomic_ulong moves, cancelled, reads;
    atomic_ulong wrong; /* sums, or replies that nobody knows; the first is told on stderr */
    /** A reply that counts as none: the server could not do it now. NULL: there is no such reply. */
    bool (*is_excuse)(const char *reply);
};

/** Of one thread. */
struct bank_client {
    struct bank_books *books;
    struct link *link;
    uint64_t random;
    char line[BANK_LINE_BYTES];
    size_t len;
};

/** Make the table `Accounts` unless a module has, and fill it. */
bool bank_open_accounts(struct bank_client *client);

/** One transaction each. False: there was no answer, and the link is of no more use. */
bool bank_move(struct bank_client *client);
bool bank_read(struct bank_client *client, unsigned bank);

/** The same with the procedure `share` of tests/cluster/bank. */
bool bank_share(struct bank_client *client);

#endif
