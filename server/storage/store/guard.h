/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_GUARD_H
#define PL_STORAGE_STORE_GUARD_H

/**
 * A read error in a mapped file arrives as SIGBUS. Every first read of a store's page runs under a *guard*, which turns that signal into
 * PL_ECORRUPT. Only a page that becomes unreadable after it was verified can fault outside a guard. The process then prints the file's
 * name, and exits with code 1. Any other SIGBUS goes to the handler that the program had before.
 */

/** Install the signal handler. Call it once. */
void pl_guard_install(void);

/**
 * Return `body(arg)`, or PL_ECORRUPT if a read error ends it early. So `body` must own no lock and no memory while it reads a map.
 * Guards may be nested. A call costs a setjmp(), and no system call.
 */
int pl_guard_run(int (*body)(void *arg), void *arg);

/**
 * The same for a read through LMDB, which follows a null pointer if a damaged node claims to have several values. That SIGSEGV becomes
 * PL_ECORRUPT too. Any other goes to the handler that the program had before.
 */
int pl_guard_run_lmdb(int (*body)(void *arg), void *arg);

/** Leave this thread's innermost guard as a read error would. Returns only if there is none. */
void pl_guard_escape(void);

#endif
