/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_NET_LINK_BATCH_H
#define PL_PROTOCOL_NET_LINK_BATCH_H

#include "base/logger.h"
#include "protocol/net/link.h"

/**
 * Reads and sends for several links of one loop together.
 *
 *     poll     libuv reports the readable links         pl_link_batch_add(), from the event `readable`
 *     check    a batch of them is read                  pl_link_batch_receive()
 *              their replies are sent                   pl_link_batch_send(), pl_link_flush()
 *              the next batch is read, and so on
 *
 * With io_uring, a batch takes one system call in each direction. No transfer waits for its socket, so the kernel
 * holds no buffer or socket between two calls, and a link can be closed at any time.
 *
 * Without io_uring, or after it has failed, each link calls read() and write(). That still pays, because the first
 * clients prepare their next requests while the others are served.
 *
 * Only the loop's thread may call these functions, except for new and free.
 */
struct pl_link_batch;

enum { PL_LINK_BATCH_SIZE = 16 };

/** It begins with plain system calls. `logger` is lent, and is told if io_uring fails later. NULL: out of memory. */
struct pl_link_batch *pl_link_batch_new(const struct pl_logger *logger);
void pl_link_batch_free(struct pl_link_batch *batch);

/**
 * Use io_uring from now on, for batches of at least `links_min` links. This takes one file descriptor.
 * On failure, it returns an errno, and the plain calls remain. A seccomp filter may kill the caller instead.
 */
int pl_link_batch_open_uring(struct pl_link_batch *batch, size_t links_min);
bool pl_link_batch_has_uring(const struct pl_link_batch *batch);

/**
 * Read the link later in this turn. False: too many are waiting, so the caller reads it now.
 * The link's memory is used until pl_link_batch_receive() returns false, which must be before the loop's close callbacks.
 */
bool pl_link_batch_add(struct pl_link_batch *batch, struct pl_link *link);

/** Read the next batch of the added links, and call their events. True: more links are waiting. */
bool pl_link_batch_receive(struct pl_link_batch *batch);

/**
 * Send the output of up to PL_LINK_BATCH_SIZE different links, if io_uring can. Each link still needs pl_link_flush(),
 * which sends what is left and reports failures. No event is called.
 */
void pl_link_batch_send(struct pl_link_batch *batch, struct pl_link *const *links, size_t count);

#endif
