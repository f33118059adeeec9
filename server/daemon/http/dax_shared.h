/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_HTTP_DAX_SHARED_H
#define PL_DAEMON_HTTP_DAX_SHARED_H

#include "protocol/dax/names.h"
#include "protocol/net/address.h"

#include <pthread.h>
#include <sys/socket.h>

/**
 * What the DAX connections of all loops share: the attribute lists, and the file that keeps those which clients have defined.
 *
 * The file has a heading, and then one list on each line. It needs no checksums: a list's number is its hash, so a damaged
 * line is a list that nobody asks for.
 */
struct pl_dax_shared {
    struct pl_dax_names *names;
    struct pl_address advertised;     /* no host: each client is told the address that it has reached */
    struct sockaddr_storage resolved; /* of `advertised` */
    pthread_mutex_t file_lock;
    int fd;
    bool ends_in_line; /* the file may end with an incomplete line */
    char *path;
};

/**
 * Read or create the file, and lock it. Without a `path` the lists are only in memory. PL_ELOCKED; PL_ECONFIG: it is another kind
 * of file, or the host is unknown.
 */
int pl_dax_shared_open(const char *path, const struct pl_address *advertised, struct pl_dax_shared **out,
                       struct pl_reason *why);

/** After the loops have ended. NULL is allowed. */
void pl_dax_shared_close(struct pl_dax_shared *shared);

/** Keep a list, durably. It waits for the disk, so call it on a worker. */
int pl_dax_shared_define(struct pl_dax_shared *shared, struct pl_bytes list, struct pl_reason *why);

#endif
