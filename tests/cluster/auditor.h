/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_AUDITOR_H
#define PL_TESTS_CLUSTER_AUDITOR_H

#include "trio.h"

/**
 * Checks the banks (bank.h) of a ring that serves the modules in tests/cluster/bank. The *books are right* if each bank has its
 * sum, both global indexes equal the table, and the trigger's total of each account equals that account.
 *
 * The auditor makes backups through random nodes all the time. A backup may fail during a fault. If it succeeds, it is restored
 * to a single server, whose books must be right. There is one auditor at a time.
 */
bool auditor_start(const struct trio *trio, const char *modules, uint64_t seed);

/** At any time, also twice. */
void auditor_stop(void);

unsigned auditor_backups(void);

/** How many backups were wrong. The reasons are on stderr. */
unsigned auditor_mistakes(void);

/**
 * Wait until the books at this port are right, and CHECK finds no fault, lock, commit record or queued index entry. Nobody may
 * write. False, with the reason on stderr: that does not happen.
 */
bool auditor_approves(uint16_t port);

#endif
