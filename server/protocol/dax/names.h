/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_DAX_NAMES_H
#define PL_PROTOCOL_DAX_NAMES_H

#include "base/arena.h"
#include "base/error.h"

/**
 * Attribute lists. DAX sends an item's values without their names, after a number that stands for the list of those
 * names. Clients remember the numbers across restarts of the server, so a number must never get another meaning: it is
 * 2^52 plus 52 bits of the list's SHA-256. Here a list is a JSON array without white space, such as ["colour","price"].
 *
 * A list that a client has defined is *kept* for ever. One that has only appeared in replies is forgotten when others
 * need its memory. Each kind has PL_DAX_NAMES_BYTES_MAX. Any thread may call these functions.
 */
struct pl_dax_names;

enum { PL_DAX_NAMES_BYTES_MAX = 16 * 1024 * 1024 };

/** `seed` is random. NULL: no memory. */
struct pl_dax_names *pl_dax_names_new(uint64_t seed);
/** NULL is allowed. */
void pl_dax_names_free(struct pl_dax_names *names);

/** The number of a list that is about to appear in a reply. PL_EINUSE: another list has that number. PL_ENOMEM. */
int pl_dax_names_mention(struct pl_dax_names *names, struct pl_bytes list, uint64_t *number,
                         struct pl_reason *why);

/** The number of a list that a client defines. 0: it is kept. PL_ENOTFOUND: it can be kept. PL_ELIMIT; PL_EINUSE. */
int pl_dax_names_check(struct pl_dax_names *names, struct pl_bytes list, uint64_t *number,
                       struct pl_reason *why);

/** Keep a list, whatever the limit says. PL_EINUSE; PL_ENOMEM. */
int pl_dax_names_keep(struct pl_dax_names *names, struct pl_bytes list, struct pl_reason *why);

/** Copy a list into `arena`. PL_EINVALID: the number is unknown. PL_ENOMEM. */
int pl_dax_names_find(struct pl_dax_names *names, uint64_t number, struct pl_arena *arena,
                      struct pl_bytes *list, struct pl_reason *why);

#endif
