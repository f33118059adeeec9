/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_SEED_H
#define PL_TESTS_SIMULATOR_SEED_H

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char seed_message[64];

/* abort() ends the program when this returns. */
static void seed_print(int signal_number)
{
    (void)signal_number;
    (void)!write(STDERR_FILENO, seed_message, strlen(seed_message));
}

/** This seed runs now. If an assertion of the server ends the program, the seed is printed first. */
static inline void seed_announce(uint64_t seed)
{
    snprintf(seed_message, sizeof seed_message, "seed %llu: the program aborts\n", (unsigned long long)seed);
    signal(SIGABRT, seed_print);
}

#endif
