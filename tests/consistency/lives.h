/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CONSISTENCY_LIVES_H
#define PL_TESTS_CONSISTENCY_LIVES_H

#include "recorder.h"

/**
 * One real server, which is killed and started again under its clients' hands. A client that was cut off knows the time by
 * which its call was done or never will be: when the process was gone.
 */
struct lives {
    struct recorder recorder;
    struct served served;
    struct lives_client {
        unsigned life; /* of the server that the link goes to */
        struct link link;
    } *clients;

    /* Under the recorder's lock: */
    unsigned life;    /* how often the server has become ready */
    uint16_t port;    /* of this life; 0: there is none */
    uint64_t gone_ns; /* when the last life had ended */
};

/** Starts the server and makes the table. False: it does not start. */
bool lives_open(struct lives *lives, const char *program, uint64_t random);

/**
 * Record a history of about `calls` calls of each client, with so many kills in it. False
 * when the server does not start again, or answers what we do not know; `lives->recorder.strange` says so.
 */
bool lives_record(struct lives *lives, const struct plan *plan, unsigned calls, unsigned kills,
                  struct history *out);

/** Look at everything stored (CHECK), and stop the server. False when anything is wrong with either. */
bool lives_close(struct lives *lives);

/** At any time, in place of lives_close(): kill it. */
void lives_abandon(struct lives *lives);

#endif
